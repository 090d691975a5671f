// A member is a header of 512 bytes with numbers in octal, and its data padded to that size. Two blocks of zeros end the archive.
#include "tools/cli/tarball.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <time.h>
#include <zlib.h>

#include "engine/base/must.h"

enum { BLOCK = 512 };

struct header {
    char name[100], mode[8], uid[8], gid[8], size[12], mtime[12], checksum[8];
    char type, link[100], magic[6], version[2], unused[247];
};
SL_STATIC_ASSERT(sizeof(struct header) == BLOCK, "ustar");

static const char ZEROS[2 * BLOCK];

int tarball_create(struct tarball *t, const char *path)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return -errno;
    *t = (struct tarball){.gz = must_have(gzdopen(fd, "wb"))};
    return 0;
}

static void put(struct tarball *t, const void *data, size_t n)
{
    if (!t->error && gzfwrite(data, 1, n, t->gz) != n)
        t->error = errno ? -errno : -EIO;
}

void tarball_add(struct tarball *t, const char *name, const void *data, size_t n)
{
    struct header h = {.mode = "0000600",
                       .uid = "0000000",
                       .gid = "0000000",
                       .type = '0',
                       .magic = "ustar",
                       .version = {'0', '0'}};
    uint16_t sum = 0;
    SL_ASSERT(strlen(name) < sizeof(h.name) && n <= UINT32_MAX);
    memcpy(h.name, name, strlen(name) + 1);
    snprintf(h.size, sizeof(h.size), "%011o", (uint32_t)n);
    snprintf(h.mtime, sizeof(h.mtime), "%011o", (uint32_t)time(NULL));
    memset(h.checksum, ' ', sizeof(h.checksum));
    for (size_t i = 0; i < sizeof(h); i++)
        sum += ((const uint8_t *)&h)[i];
    snprintf(h.checksum, sizeof(h.checksum), "%06o", sum);
    put(t, &h, sizeof(h));
    put(t, data, n);
    put(t, ZEROS, (BLOCK - n % BLOCK) % BLOCK);
}

int tarball_close(struct tarball *t)
{
    put(t, ZEROS, sizeof(ZEROS));
    if (gzclose(t->gz) != Z_OK && !t->error)
        t->error = errno ? -errno : -EIO;
    return t->error;
}
