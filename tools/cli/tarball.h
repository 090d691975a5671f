// Writes a .tar.gz of regular files, in POSIX's ustar format. One thread; the calls block.
#ifndef SLUICE_TOOLS_CLI_TARBALL_H
#define SLUICE_TOOLS_CLI_TARBALL_H

#include <stddef.h>

struct tarball {
    struct gzFile_s *gz;
    int error; // the first -errno; nothing is written after it
};

// Creates a new file that only its owner may read. 0 or -errno.
int tarball_create(struct tarball *t, const char *path);
// `name` has fewer than 100 bytes.
void tarball_add(struct tarball *t, const char *name, const void *data, size_t n);
// 0, or the first -errno of any write.
int tarball_close(struct tarball *t);

#endif
