// Memory the kernel knows: provided buffers for multishot receive.

#include "engine/io/uring/uring_private.h"

#include <errno.h>
#include <sys/mman.h>

enum { UP_BUF_GROUP = 0 };

static void *map_pages(size_t len)
{
    void *p = mmap(NULL, len, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    return p == MAP_FAILED ? NULL : p;
}

int up_buffers_create(struct uring *u, uint32_t n, uint32_t size)
{
    SL_ASSERT(size > 0);
    u->br_bytes = (size_t)n * sizeof(struct io_uring_buf);
    u->bufs_bytes = (size_t)n * size;
    u->br = map_pages(u->br_bytes);
    u->bufs = map_pages(u->bufs_bytes);
    if (!u->br || !u->bufs)
        return -ENOMEM;
    struct io_uring_buf_reg reg = {
        .ring_addr = (uint64_t)(uintptr_t)u->br, .ring_entries = n, .bgid = UP_BUF_GROUP};
    int rc = io_uring_register_buf_ring(&u->ring, &reg, 0);
    if (rc < 0)
        return rc;
    u->buf_n = n;
    u->buf_size = size;
    io_uring_buf_ring_init(u->br);
    for (uint32_t i = 0; i < n; i++)
        io_uring_buf_ring_add(u->br, u->bufs + (size_t)i * size, size, (unsigned short)i,
                              io_uring_buf_ring_mask(n), (int)i);
    io_uring_buf_ring_advance(u->br, (int)n);
    return 0;
}

// After the ring is gone.
void up_buffers_destroy(struct uring *u)
{
    if (u->br)
        munmap(u->br, u->br_bytes);
    if (u->bufs)
        munmap(u->bufs, u->bufs_bytes);
}

void up_buf_return(struct io *io, uint32_t buf_id)
{
    struct uring *u = up_ring(io);
    SL_ASSERT(buf_id < u->buf_n && u->buf_out > 0);
    io_uring_buf_ring_add(u->br, u->bufs + (size_t)buf_id * u->buf_size, u->buf_size, (unsigned short)buf_id,
                          io_uring_buf_ring_mask(u->buf_n), 0);
    io_uring_buf_ring_advance(u->br, 1);
    u->buf_out--;
}
