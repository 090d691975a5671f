// These functions set a partition's directory *aside*: they rename it when its log gives up its name, for example to *-delete or *-stray.
// Normally that is one rename. A directory that comes from a lower layer of an overlayfs, as those of a container's image do, cannot be
// renamed (-EXDEV: "redirect_dir" in the kernel's Documentation/filesystems/overlayfs.rst), but its files can. Then they are moved one by
// one, with `partition.metadata` last, so that after a crash the rest still says which topic it belongs to.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_ASIDE_H
#define SLUICE_ENGINE_LOG_SEGMENT_ASIDE_H

#include <stdbool.h>

// Functions with I/O run in a fiber, and return 0 or -errno. After a rename the caller syncs the parent directory.

// Renames the directory `from` to `to`.
int aside_move(const char *from, const char *to);
// The same for a directory that is to be deleted. If it cannot be renamed (overlayfs, or a full disk), it is removed at once.
int aside_delete(const char *from, const char *to);

// Marks a directory whose files are to be kept. A log that is set aside gets the same journal entry as a deleted one, a *fence* (S3).
// Because of that fence, recovery would empty the directory: after a crash before the rename, or when the operator has renamed it back. So
// this mark has to be durable before the fence. Recovery removes the mark from a log that it opens.
int aside_mark_kept(const char *dir);
int aside_is_kept(const char *dir); // returns 1 if the directory has that mark
// Whether `name` is that of one of that mark's files. No I/O.
bool aside_is_mark(const char *name);

// A *mark* is two empty files in a partition's directory, and either counts. `mark` is the name that ends in .deleted, which releases up to
// 0.8.0 read. The other name lacks that ending, so it outlasts an operator's removal of *.deleted.
int dir_mark_create(const char *dir, const char *mark);     // syncs `dir`
int dir_mark_exists(const char *dir, const char *mark);     // returns 1 if it exists
int dir_mark_remove(const char *dir, const char *mark);     // the caller syncs `dir`
bool dir_mark_has_name(const char *mark, const char *name); // no I/O

#endif
