// The header and the blocks of a recording's file; recording.h has their layout. Any thread; all calls block.
#ifndef SLUICE_BENCH_LOAD_RECORDING_BLOCK_H
#define SLUICE_BENCH_LOAD_RECORDING_BLOCK_H

#include "engine/base/err.h"

enum { BLOCK_FIRST = 28 }; // the first block's position
enum { BLOCK_OLDEST_VERSION = 1, BLOCK_VERSION = 2 };

struct block_header {
    uint32_t version;
    uint64_t file_bytes;
};

// 0, -EBADMSG if the file does not begin as a recording does, or -errno.
int block_read_header(int fd, struct block_header *out);
// 0 or -errno.
int block_write_header(int fd, uint64_t file_bytes);

// The plain bytes of the block at `position`. -EBADMSG if it is damaged or has none or more than `cap`; or -errno.
int block_size(int fd, uint64_t position, uint32_t cap);
// The same, but it fills `plain` and moves `*position` behind the block.
int block_read(int fd, uint64_t *position, uint8_t *plain, uint32_t cap);
// Moves `*position` behind the block. 0 or -errno.
int block_write(int fd, uint64_t *position, const void *plain, uint32_t n);

#endif
