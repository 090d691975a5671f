// MD5 is a checksum here. OpenSSL's old interface needs no provider, so it cannot fail, and works where only FIPS algorithms are on.
#define OPENSSL_SUPPRESS_DEPRECATED
#include "engine/bucket/bucket_private.h"

#include <errno.h>
#include <openssl/md5.h>
#include <stdlib.h>

enum { INLINE_MAX = 4096 }; // takes less time than waking a thread

struct bucket_md5 {
    MD5_CTX ctx;
};

struct bucket_md5 *bucket_md5_begin(void)
{
    struct bucket_md5 *m = malloc(sizeof(*m));
    if (m)
        MD5_Init(&m->ctx);
    return m;
}

void bucket_md5_update(struct bucket_md5 *m, const void *data, size_t n)
{
    MD5_Update(&m->ctx, data, n);
}

int bucket_md5_add(struct bucket_port *p, struct bucket_md5 *m, const void *data, size_t n)
{
    if (p->cancelled)
        return -ECANCELED;
    if (p->bucket->workers && n > INLINE_MAX)
        return calls_md5(p, m, data, n);
    bucket_md5_update(m, data, n);
    return 0;
}

void bucket_md5_end(struct bucket_md5 *m, uint8_t out[BUCKET_MD5_SIZE])
{
    MD5_Final(out, &m->ctx);
    free(m);
}

void bucket_md5_of(const void *data, size_t n, uint8_t out[BUCKET_MD5_SIZE])
{
    MD5_CTX ctx;
    MD5_Init(&ctx);
    MD5_Update(&ctx, data, n);
    MD5_Final(out, &ctx);
}
