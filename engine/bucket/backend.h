// A backend is a table of operations that implements a bucket. They run in the caller's fiber, and may
// suspend it. Such a bucket has no thread, and computes MD5 in the caller: the simulator's store is one.
#ifndef SLUICE_ENGINE_BUCKET_BACKEND_H
#define SLUICE_ENGINE_BUCKET_BACKEND_H

#include "engine/bucket/bucket.h"

// Arguments and results are those of the functions in bucket.h, which check keys, refuse calls on a cancelled port, and count metrics.
// They hold no memory during a call, so its fiber may be killed. A put must compare the MD5 itself.
struct bucket_ops {
    int (*get)(void *store, struct bucket_port *p, const char *key, uint64_t pos, void *dst, size_t n,
               struct bucket_why *why);
    int (*put)(void *store, struct bucket_port *p, const char *key, const struct bucket_source *source,
               struct bucket_why *why);
    int (*list)(void *store, struct bucket_port *p, const char *prefix, const char *after, bucket_list_fn fn,
                void *arg, struct bucket_why *why);
    int (*remove)(void *store, struct bucket_port *p, const char *key, struct bucket_why *why);
    // The port was cancelled: its calls are to end with -ECANCELED. May be NULL, if they look at bucket_port_cancelled often enough.
    void (*cancel)(void *store, struct bucket_port *p);
    void (*close)(void *store); // from bucket_close; may be NULL
};

// `name` is copied, and `ops` outlives the bucket. NULL on lack of memory.
struct bucket *bucket_from_ops(const char *name, const struct bucket_ops *ops, void *store);

bool bucket_port_cancelled(const struct bucket_port *p);

// Writes the sentence, and returns `rc`.
#define bucket_fail(why, rc, ...) sl_fail((why)->text, sizeof((why)->text), rc, __VA_ARGS__)
// In the calling thread.
void bucket_md5_update(struct bucket_md5 *m, const void *data, size_t n);
void bucket_md5_of(const void *data, size_t n, uint8_t out[BUCKET_MD5_SIZE]);

#endif
