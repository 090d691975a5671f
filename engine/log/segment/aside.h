// These functions rename the directories of logs that give up their name. Normally that is one rename. A
// directory that comes from a lower layer of an overlayfs, as those of a container's image do, cannot be
// renamed (-EXDEV: "redirect_dir" in the kernel's Documentation/filesystems/overlayfs.rst); what is in it
// can. Then `partition.metadata` is the last file to go, so that after a crash half-way the rest still says
// which topic it belongs to.
#ifndef SLUICE_ENGINE_LOG_SEGMENT_ASIDE_H
#define SLUICE_ENGINE_LOG_SEGMENT_ASIDE_H

// Fibers. 0 or -errno; the caller syncs the directory above.

// `from` is called `to` afterwards.
int aside_move(const char *from, const char *to);
// The same for one that is to be removed. One that cannot be renamed is gone then.
int aside_delete(const char *from, const char *to);

// A log that is set aside gets the fence of a deletion (S3), for which recovery would empty its directory: after a crash before the
// rename, or when the operator has renamed it back. So an empty file, durable before that fence, says that it is to be kept.
// Like Kafka, recovery removes that file from a log that it opens.
int aside_mark_kept(const char *dir);
int aside_is_kept(const char *dir); // 1: it has that file

#endif
