// The sizes of buffers for paths in a log directory, which has two levels: LOG_DIR/TOPIC-N[.SUFFIX]/FILE.
//
// store_open refuses a longer log directory, and the kernel a longer name. So no path of a file that can exist is truncated in these
// buffers, and a truncated one names no other file. They are smaller than PATH_MAX because they are on the stacks of fibers.
// A path that a user gives for anything else needs PATH_MAX.
#ifndef SLUICE_ENGINE_BASE_PATH_SIZES_H
#define SLUICE_ENGINE_BASE_PATH_SIZES_H

#include <assert.h>

enum {
    SL_LOG_DIR_MAX = 1000, // bytes of an entry of log.dirs, or of metadata.log.dir
    SL_NAME_MAX = 255,     // bytes of a file's or directory's name, with all suffixes

    SL_DIR_BYTES = 1280,  // a buffer for a log directory, or for a directory or file in it
    SL_PATH_BYTES = 1600, // a buffer for any path below a log directory
};

// Each level adds a slash and a name. More than the NUL is left, so that a name that is too long stays too long.
static_assert(SL_LOG_DIR_MAX + (1 + SL_NAME_MAX) + 1 < SL_DIR_BYTES, "a partition's directory fits");
static_assert(SL_DIR_BYTES + (1 + SL_NAME_MAX) < SL_PATH_BYTES, "a file in a partition's directory fits");

#endif
