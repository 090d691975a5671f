// A stream reads and writes a connection's bytes on its fiber, with or without TLS.
#ifndef SLUICE_NET_HTTPD_STREAM_PRIVATE_H
#define SLUICE_NET_HTTPD_STREAM_PRIVATE_H

#include "engine/io/reactor.h"

#include <openssl/ssl.h>

struct httpd_stream {
    struct io *io;
    io_sock sock;
    SSL *ssl; // NULL: plaintext
    bool cut;
    bool resets;  // a cut resets the connection, since the client would take a close for the end of the body
    bool waiting; // for the socket, since `since`
    bool suspected;  // the server's; cleared when a wait ends
    bool heard;      // the client has sent something
    uint64_t since;  // ns; until `heard`, when it was accepted
    uint64_t waited; // ns of earlier waits, in which `moved` bytes passed
    size_t moved;
};

// From now on the bytes are those of TLS, of which `first` were received already. False: out of memory.
bool httpd_stream_secure(struct httpd_stream *s, SSL_CTX *ctx, const char *first, size_t n);
// Some of the bytes. 0: the connection has ended.
size_t httpd_stream_read(struct httpd_stream *s, char *bytes, size_t n);
size_t httpd_stream_write(struct httpd_stream *s, const char *bytes, size_t n);
// How long the client has kept the server waiting since it last moved 16 KiB, in ns. 0: the server does not wait for it now.
uint64_t httpd_stream_delay(const struct httpd_stream *s);
// Also from outside of the fiber: ends whatever it waits for.
void httpd_stream_cut(struct httpd_stream *s);
// Ends TLS and frees its state. The socket stays open.
void httpd_stream_end(struct httpd_stream *s);

#endif
