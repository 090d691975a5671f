// The files of this module share these declarations. bucket.c checks and counts calls, and passes them to a
// backend (backend.h). For real stores that table is calls.c, which turns each call into a job for a thread
// of workers.c. There a driver (dir.c, s3.c) does it with system calls that block.
//
// A caller never waits for a thread that hangs: it abandons the job, which the thread then frees. So a job owns all that its driver reads,
// and a driver writes to the caller's memory only through job_deliver.
#ifndef SLUICE_ENGINE_BUCKET_BUCKET_PRIVATE_H
#define SLUICE_ENGINE_BUCKET_BUCKET_PRIVATE_H

#include "engine/base/sbuf.h"
#include "engine/bucket/backend.h"

#include <pthread.h>
#include <stdatomic.h>

enum { PIECE_BYTES = 1 << 20 };

struct workers;

struct bucket {
    const struct bucket_ops *ops;
    void *store;
    struct workers *workers; // NULL: it has no threads
    bool read_only;
    char name[];
};

struct bucket_port {
    struct bucket *bucket;
    struct reactor *r;
    atomic_bool cancelled;
    atomic_bool has_news;
    atomic_uint ringing;   // threads that are about to wake the reactor
    struct list_node jobs; // these two under the workers' lock
    struct list_node news; // jobs whose fiber is to be woken
};

// Whether the first `n` bytes are a key: shorter than BUCKET_KEY_MAX, of the allowed characters, and with no part that is "", "." or "..".
bool bucket_key_ok(const char *key, size_t n);
void port_count(struct bucket_port *p, enum metric_id id, uint64_t n);

// ---- drivers ------------------------------------------------------------------------------------------------------------
enum job_kind { JOB_GET, JOB_PUT, JOB_LIST, JOB_DELETE, JOB_MD5 };

// A part of a listing.
struct page {
    struct sbuf entries; // each is a uint64_t size, the name and a NUL
    uint32_t count;
    struct sbuf next; // the driver's note of where to go on; empty: this is the last page
};
void page_add(struct page *p, const char *name, uint64_t bytes);
// The entry at *at, which begins as 0 and is advanced. NULL behind the last.
const char *page_entry(const struct page *p, size_t *at, uint64_t *bytes);
void page_free(struct page *p);

struct job {
    enum job_kind kind;
    char key[BUCKET_KEY_MAX]; // of a listing: the prefix
    uint64_t pos, bytes;      // the range of a get; the size of a put
    uint32_t piece_bytes;     // of a put: PIECE_BYTES at most
    uint8_t md5[BUCKET_MD5_SIZE];
    char after[BUCKET_KEY_MAX];
    struct sbuf cursor;    // `next` of the page before; empty for the first
    atomic_bool abandoned; // nobody waits for it any more
    // Results.
    struct page page;
    uint32_t retries;
    struct bucket_why why;
};

struct driver {
    // Does a job other than JOB_MD5, with the results of bucket.h. *local is the thread's own, and NULL at first.
    int (*run)(void *store, void **local, struct job *j);
    void (*free_local)(void *local);
    void (*close)(void *store);
};

// Copies bytes of a get to their place, `at` bytes into the range. False: the job is abandoned.
bool job_deliver(struct job *j, uint64_t at, const void *data, size_t n);
// Gives back the last piece of a put, and waits for the next, which must exist. NULL: the job is abandoned.
const uint8_t *job_next_piece(struct job *j, size_t *n);
// Makes job_next_piece begin anew. False: the first piece is gone.
bool job_rewind(struct job *j);
// The store has responded to something.
void job_progress(struct job *j);
// An attempt got no response. The store counts as failing from now on, though the job may go on.
void job_timed_out(struct job *j);

void bucket_cond_init(pthread_cond_t *cond); // for the clock of sl_monotonic_ms
// Waits for `cond`, but briefly. False: the job is abandoned, or `until_ms` has come.
bool job_wait(const struct job *j, pthread_cond_t *cond, pthread_mutex_t *lock, int64_t until_ms);

// A driver with its store. It keeps no pointer into the configuration, since a thread that hangs outlives that.
struct store {
    const struct driver *driver;
    void *state;
    uint32_t
        stall_ms; // a call fails after one to two times this without job_progress; 0: the driver has its own timeouts
};
// `embedded`: the first put creates the root. 0 or -ENOMEM.
int dir_open(const char *root, bool embedded, bool read_only, struct store *out);

// Takes the store, also if it fails. NULL on lack of memory.
struct bucket *bucket_from_store(const char *name, const struct store *s, uint32_t threads);
int calls_md5(struct bucket_port *p, struct bucket_md5 *m, const void *data, size_t n);

#endif
