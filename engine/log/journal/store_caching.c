// Writes and reads a shard's *caching flags* (data format 7). They name the logs for which a cluster node may acknowledge records that are
// not on its disk yet (write.caching). After a crash the next start reads them, and reports that those replicas may lack records, so that
// they are not elected ahead of complete ones. A missing file means no flags. A corrupt one gives -EBADMSG.
//
// The file <life8>-s<shard>.caching, where <life8> is the start of the id of the broker's run, is replaced durably as a whole. It is
// removed with the other files of that run. Little-endian:
//   0 u64 magic "SLUICEWC"; 8 u32 crc32c of everything after byte 12; 12 u32 count; then for each log: 16B topic id, i32 partition
#include "engine/log/journal/store_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "engine/base/crc32c.h"
#include "engine/base/path_sizes.h"

#define CACHING_MAGIC 0x4357454349554c53ull

enum { AT_CRC = 8, AT_COUNT = 12, HEADER = 16, AT_PARTITION = 16, ENTRY = 20, FILE_MAX = 64 << 20 };

int store_write_caching(struct store *s, uint32_t shard, const struct store_log_id *logs, uint32_t n)
{
    char path[SL_PATH_BYTES];
    size_t size = HEADER + (size_t)n * ENTRY;
    uint8_t *image = malloc(size);
    if (!image)
        return -ENOMEM;
    le64_store(image, CACHING_MAGIC);
    le32_store(image + AT_COUNT, n);
    for (uint32_t i = 0; i < n; i++) {
        uint8_t *entry = image + HEADER + (size_t)i * ENTRY;
        memcpy(entry, logs[i].topic_id.b, sizeof(logs[i].topic_id.b));
        le32_store(entry + AT_PARTITION, (uint32_t)logs[i].partition);
    }
    le32_store(image + AT_CRC, crc32c(0, image + AT_COUNT, size - AT_COUNT));
    store_shard_path(s, &s->life, shard, "caching", path, sizeof(path));
    int rc = fio_write_file(path, image, size);
    free(image);
    return rc;
}

int store_parse_caching(const uint8_t *image, size_t size, store_log_id_fn each, void *arg)
{
    if (size < HEADER || le64_load(image) != CACHING_MAGIC ||
        size != HEADER + (uint64_t)le32_load(image + AT_COUNT) * ENTRY ||
        le32_load(image + AT_CRC) != crc32c(0, image + AT_COUNT, size - AT_COUNT))
        return -EBADMSG;
    for (const uint8_t *entry = image + HEADER; entry < image + size; entry += ENTRY) {
        struct store_log_id id = {.partition = (int32_t)le32_load(entry + AT_PARTITION)};
        memcpy(id.topic_id.b, entry, sizeof(id.topic_id.b));
        if (id.partition < 0)
            return -EBADMSG;
        each(arg, &id);
    }
    return 0;
}

int store_read_caching(struct store *s, store_log_id_fn each, void *arg)
{
    int rc = 0;
    for (uint32_t shard = 0; s->has_life && shard < s->shards && !rc; shard++) {
        char path[SL_PATH_BYTES];
        uint8_t *image = NULL;
        size_t size = 0;
        store_shard_path(s, &s->life, shard, "caching", path, sizeof(path));
        rc = fio_read_file(path, FILE_MAX, &image, &size);
        rc = rc == -ENOENT ? 0 : rc ? rc : store_parse_caching(image, size, each, arg);
        free(image);
    }
    return rc;
}
