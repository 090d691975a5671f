// These functions rename the directories of logs that give up their name. Normally that is one rename. A
// directory that comes from a lower layer of an overlayfs, as those of a container's image do, cannot be
// renamed (-EXDEV: "redirect_dir" in the kernel's Documentation/filesystems/overlayfs.rst); what is in it
// can. Then `partition.metadata` is the last file to go, so that after a crash half-way the rest still says
// which topic it belongs to.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_ASIDE_H
#define SLUICE_ENGINE_LOG_SEGMENT_ASIDE_H

#include <stdbool.h>

// Fibers. 0 or -errno; the caller syncs the directory above.

// `from` is called `to` afterwards.
int aside_move(const char *from, const char *to);
// The same for one that is to be removed. One that cannot be renamed is gone then.
int aside_delete(const char *from, const char *to);

// A log that is set aside gets the fence of a deletion (S3), for which recovery would empty its directory: after a crash before the
// rename, or when the operator has renamed it back. So a mark, durable before that fence, says that it is to be kept.
// Recovery removes the mark from a log that it opens.
int aside_mark_kept(const char *dir);
int aside_is_kept(const char *dir); // 1: it has the mark
// Whether a file's name is one of that mark. No I/O.
bool aside_is_mark(const char *name);

// A mark is two empty files in a partition's directory, and either counts. `mark` is the name that ends in .deleted, which releases up to
// 0.8.0 read. The other lacks that ending, so it outlasts an operator's removal of *.deleted.
int dir_mark_create(const char *dir, const char *mark);     // syncs `dir`
int dir_mark_exists(const char *dir, const char *mark);     // 1: it does
int dir_mark_remove(const char *dir, const char *mark);     // the caller syncs `dir`
bool dir_mark_has_name(const char *mark, const char *name); // no I/O

#endif
