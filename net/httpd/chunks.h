// This decoder reads a body in the chunked transfer coding (RFC 9112, section 7.1), in pieces of any size. Like the head, it is parsed
// strictly. Extensions and trailers are skipped. Pure.
#ifndef SLUICE_NET_HTTPD_CHUNKS_H
#define SLUICE_NET_HTTPD_CHUNKS_H

#include "engine/base/sbuf.h"

// The caller sets `body_max`, and zeroes the rest.
struct httpd_chunks {
    size_t body_max; // bytes
    int status;      // 400 or 413 once the body is refused
    bool done;
    uint8_t state;
    size_t left;    // of the chunk
    size_t skipped; // bytes of extensions, trailers and leading zeros
};

// Appends the data to `body`. Returns how many of the n bytes it took: all, unless `done` or `status` is set.
size_t httpd_chunks_feed(struct httpd_chunks *c, const char *bytes, size_t n, struct sbuf *body);

#endif
