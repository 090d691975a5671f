// The files of this folder share these declarations.
//
// An operation's state lives in io_op.priv (struct th_op). Between reactor and threads it passes twice: into a lane (pool.c),
// and back through the io's stack `done` (loop.c). Everything about sockets belongs to the reactor's thread alone.
#ifndef SLUICE_ENGINE_IO_THREADS_PRIVATE_H
#define SLUICE_ENGINE_IO_THREADS_PRIVATE_H

#include <pthread.h>
#include <stdatomic.h>

#include "engine/base/err.h"
#include "engine/io/sys/fifo.h"
#include "engine/io/sys/sys.h"
#include "engine/io/threads/threads.h"

enum th_kind {
    TK_NONE, // not with us, or complete
    // by a thread
    TK_OPEN,
    TK_CLOSE,
    TK_READ,
    TK_WRITE,
    TK_WRITEV,
    TK_FSYNC,
    TK_FDATASYNC,
    TK_SYNCFS,
    TK_FALLOCATE,
    TK_FTRUNCATE,
    TK_CHECK_IN_PLACE,
    TK_MKDIR,
    TK_RENAME,
    TK_UNLINK,
    TK_RMDIR,
    TK_STAT,
    // by the reactor
    TK_ACCEPT,
    TK_CONNECT,
    TK_RECV,
    TK_RECV_ALL,
    TK_RECV_MULTI,
    TK_SEND,
};
enum th_state {
    TS_QUEUED,  // in a lane's queue (under the lane's lock)
    TS_RUNNING, // a thread's; also a close that waits for the file's last operation
    TS_WAITING, // in a socket's queue
    TS_STARVED, // a multishot receive that waits for a provided buffer
};

// The implementation's view of io_op.priv. Which lane it is in stands in io_op.buf.
struct th_op {
    struct io_op *next; // in a queue
    struct th_io *io;
    uint64_t addr; // buffer, iovec, path
    uint64_t off;  // position, length, second path; on sockets: bytes that went already
    uint32_t len;  // bytes, pieces, mode
    int32_t fd;
    union {
        uint32_t flags; // of open(2), or RWF_*
        int32_t res;    // once it has ended
    };
    uint8_t kind;
    uint8_t state;
};
_Static_assert(sizeof(struct th_op) <= sizeof(((struct io_op *)0)->priv), "th_op fits into io_op.priv");
_Static_assert(offsetof(struct th_op, next) == 0, "sys_fifo links through the start of io_op.priv");

// ---- lanes (pool.c), directories and files (dir.c) ---------------------------------------------------------------------

enum th_lane_kind { TL_READ, TL_WRITE, TL_COMMIT, TL_COUNT };

// A queue and its threads. `lock` guards everything in it, and the state of operations in its queue.
struct th_lane {
    pthread_mutex_t lock;
    struct sys_fifo q;
    struct th_worker *idle; // the one that worked last is first
    uint32_t threads;
    enum th_lane_kind kind;
    struct th_dir *dir; // whose it is
};

// A directory that was locked, or (path "") all the others. Never freed.
struct th_dir {
    struct th_dir *next;
    atomic_int error;                // -errno of the first write or sync that failed since it was locked
    _Atomic(const char *) shared_by; // the file system's name, if it is FUSE or 9P (lock.c)
    struct th_lane lanes[TL_COUNT];
    size_t path_len;
    char path[];
};

// An open file, by its descriptor.
struct th_file {
    atomic_uint jobs;      // operations on it that have not ended; TF_CLOSING
    struct io_op *closing; // the close that waits for them
    struct th_dir *dir;
    bool direct;
    bool commits;
    pthread_mutex_t sync; // held during a sync
};
#define TF_CLOSING (1u << 31)

// ---- sockets (sock.c) --------------------------------------------------------------------------------------------------

struct th_sock {
    struct th_sock *next; // on `run`, or free
    int32_t fd;
    uint32_t generation; // events of another one are not its
    uint32_t ops;        // in its queues, or starved
    bool queued;         // on `run`
    bool busy;           // its operations are being run
    bool closing;        // to be closed when it has no operation left
    bool ended;          // the peer or we shut it down: a short receive is no sign that nothing follows
    bool in_ready;       // worth a try; until EAGAIN
    bool out_ready;
    struct sys_fifo in;  // receives, or an accept
    struct sys_fifo out; // sends, or a connect
};

struct th_io {
    struct io io;
    int ep;
    int efd;
    bool self_wake;    // a doorbell to ourselves: the next poll does not wait
    uint64_t asked_ns; // when the kernel was asked last
    struct sys_fifo local;
    struct sys_fifo starved;
    // sockets by descriptor, and those that are worth a try
    struct th_sock **socks;
    uint32_t socks_n;
    uint32_t generation;
    struct th_sock *run_first;
    struct th_sock *run_last;
    struct th_sock *sock_free;
    // provided buffers
    uint8_t *bufs;
    uint16_t *free_bufs;
    uint32_t free_n;
    uint32_t buf_n;
    uint32_t buf_size;
    uint64_t ctr[IO_CTR_COUNT];
    // Touched by other threads, so on a line of their own.
    _Alignas(64) _Atomic(struct io_op *) done; // ended by threads, the last one first
    atomic_uint jobs;   // operations that threads have or had and may still touch this for
    atomic_bool asleep; // in epoll, or about to be: whoever has news rings
    atomic_bool belled;
};

static inline struct th_op *th_of(struct io_op *op)
{
    return (struct th_op *)(void *)op->priv;
}
static inline struct th_io *th_io_of(struct io *io)
{
    return (struct th_io *)(void *)io;
}
static inline void th_count(struct th_io *t, uint32_t which)
{
    // One writer; other threads may read.
    __atomic_store_n(&t->ctr[which], t->ctr[which] + 1, __ATOMIC_RELAXED);
}

// loop.c
struct th_op *th_prep(struct th_io *t, struct io_op *op, enum th_kind kind, int fd, const void *addr,
                      uint32_t len, uint64_t off, uint32_t flags);
void th_local(struct th_io *t, struct io_op *op, int32_t res); // completes in the next poll
void th_publish(struct io_op *op, int32_t res);                // by a thread: completes in a poll to come

// pool.c
void th_pool_start(void); // by threads_create
void th_lane_init(struct th_lane *l, enum th_lane_kind kind, struct th_dir *d);
void th_lane_push(struct th_lane *l, struct io_op *op);
bool th_lane_cancel(struct io_op *op); // true: it had not begun, and is the caller's again

// dir.c
struct th_dir *th_dir_of(const char *path);
struct th_dir *th_dir_get(const char *path, size_t len); // of exactly that name; NULL on lack of memory
int th_dir_lock(struct io *, const char *path, bool java_lock, uint32_t wait_ms);
void th_dir_unlock(struct io *, int lock);
struct th_file *th_file_of(int fd); // NULL on lack of memory
void th_dirs_forget(void);          // in a child of fork(2), which has none of the threads

// file.c
int32_t th_run(struct io_op *op);         // by a thread: makes the call, returns its result
void th_file_cancelled(struct io_op *op); // th_lane_cancel took it back
void th_open(struct io *, struct io_op *, const char *path, uint32_t flags, uint32_t mode);
void th_close(struct io *, struct io_op *, io_file f);
void th_read(struct io *, struct io_op *, io_file f, void *buf, uint32_t len, uint64_t pos);
void th_write(struct io *, struct io_op *, io_file f, const void *buf, uint32_t len, uint64_t pos,
              uint32_t fl);
void th_writev(struct io *, struct io_op *, io_file f, const struct iovec *iov, uint32_t n, uint64_t pos,
               uint32_t fl);
void th_fsync(struct io *, struct io_op *, io_file f, bool datasync);
void th_syncfs(struct io *, struct io_op *, io_file f);
void th_fallocate(struct io *, struct io_op *, io_file f, uint64_t pos, uint64_t len);
void th_check_in_place(struct io *, struct io_op *, io_file f);
void th_ftruncate(struct io *, struct io_op *, io_file f, uint64_t len);
void th_mkdir(struct io *, struct io_op *, const char *path, uint32_t mode);
void th_rename(struct io *, struct io_op *, const char *from, const char *to);
void th_unlink(struct io *, struct io_op *, const char *path, bool is_dir);
void th_stat(struct io *, struct io_op *, const char *path, struct io_stat *out);

// sock.c
int th_socks_run(struct th_io *t); // tries what is worth it; returns the completions that ran
int th_sock_event(struct th_io *t, uint64_t data, uint32_t events);
void th_sock_cancel(struct th_io *t, struct io_op *op);
bool th_starved_drain(struct th_io *t); // true if some wait although there are buffers
int th_buffers_create(struct th_io *t, uint32_t n, uint32_t size);
void th_socks_destroy(struct th_io *t);
void th_accept(struct io *, struct io_op *, io_sock s);
void th_connect(struct io *, struct io_op *, const char *host, uint16_t port);
void th_recv(struct io *, struct io_op *, io_sock s, void *buf, uint32_t len, bool all);
void th_recv_multi(struct io *, struct io_op *, io_sock s);
void th_buf_return(struct io *, uint32_t buf_id);
void th_send(struct io *, struct io_op *, io_sock s, const struct iovec *iov, uint32_t n, uint32_t fl);
void th_shutdown(struct io *, io_sock s);
void th_abort(struct io *, io_sock s);
void th_close_sock(struct io *, struct io_op *, io_sock s);

#endif
