// Reads from ZooKeeper what Kafka kept there before KRaft. One thread, blocking, with time limits: for commands that do one thing.
#ifndef SLUICE_TOOLS_ZOOKEEPER_IMPORT_WIRE_H
#define SLUICE_TOOLS_ZOOKEEPER_IMPORT_WIRE_H

#include "engine/base/arena.h"

struct zk;

// Connects to the first that answers of "host:port,.../chroot", each within 5 s. NULL with a message in err. zk_close frees it and
// ends the session.
struct zk *zk_open(const char *servers, char *err, size_t cap);
void zk_close(struct zk *z);

// What the node at `path` holds, with a NUL behind its *n bytes; the arena's. -ENOENT: there is no such node; -EACCES: it may not be
// read; -EIO: the connection is of no more use; -EBADMSG, -ENOMEM.
int zk_data(struct zk *z, const char *path, struct arena *a, const char **data, size_t *n);

struct zk_names {
    const char **v;
    uint32_t n;
};
// The names below `path`, in no order. Returns the same.
int zk_children(struct zk *z, const char *path, struct arena *a, struct zk_names *out);

// The same from the bytes of an answer, behind its length. Pure.
int zk_read_data(const uint8_t *p, size_t n, int32_t xid, struct arena *a, const char **data, size_t *data_n);
int zk_read_children(const uint8_t *p, size_t n, int32_t xid, struct arena *a, struct zk_names *out);

#endif
