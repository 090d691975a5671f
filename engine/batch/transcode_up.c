// A produced message set becomes one record batch. Its offsets are not used: records are numbered from 0, in their order.
#include "engine/batch/transcode_private.h"

#include "engine/base/crc32c.h"
#include "engine/base/varint.h"

#include <errno.h>

struct up {
    struct transcoder *t;
    const struct transcode_up *to;
    struct legacy_message first; // of the set: the wrapper, if there is one
    int64_t base_timestamp, max_timestamp, last_offset;
    int32_t count;
};

// Checks the outer messages, and cuts *n down to the whole ones.
static int check_set(struct up *u, const uint8_t *p, size_t *n)
{
    const uint8_t *at = p, *end = p + *n;
    bool mixed = false;
    while (end - at >= BATCH_LOG_OVERHEAD) {
        struct legacy_message m;
        if (batch_length(at) < LEGACY_MIN_LENGTH_V0)
            return -EBADMSG;
        if (batch_size(at) > (size_t)(end - at))
            break;
        if (batch_size(at) > u->to->max_bytes)
            return -EFBIG;
        if (batch_magic(at) == BATCH_MAGIC_V2)
            return -EINVAL;
        int rc = legacy_take_message(&at, end, &m);
        if (!rc)
            rc = transcode_check_message(u->t, m.p);
        if (rc)
            return rc;
        if (m.p == p)
            u->first = m;
        else
            mixed |= m.magic != u->first.magic || m.codec || u->first.codec;
    }
    *n = (size_t)(at - p);
    if (!*n)
        return -EBADMSG;
    return mixed || u->first.codec > BATCH_CODEC_LZ4 || (u->first.codec && u->first.value_n < 0) ? -EINVAL
                                                                                                 : 0;
}

static int put_record(struct up *u, const struct legacy_message *m, int64_t timestamp)
{
    uint8_t head[1 + SL_VARINT64_MAX + 2 * SL_VARINT32_MAX] = {0}, length[SL_VARINT32_MAX],
                                           value[SL_VARINT32_MAX];
    size_t n = 1, key_n = (size_t)SL_MAX(m->key_n, 0), value_n = (size_t)SL_MAX(m->value_n, 0);
    n += (size_t)sl_varint64_put(head + n, (int64_t)((uint64_t)timestamp - (uint64_t)u->base_timestamp));
    n += (size_t)sl_varint32_put(head + n, u->count);
    n += (size_t)sl_varint32_put(head + n, m->key_n);
    size_t k = (size_t)sl_varint32_put(value, m->value_n), size = n + key_n + k + value_n + 1;
    if (size > INT32_MAX)
        return -EFBIG;
    const struct {
        const void *p;
        size_t n;
    } pieces[] = {{length, (size_t)sl_varint32_put(length, (int32_t)size)},
                  {head, n},
                  {m->key, key_n},
                  {value, k},
                  {m->value, value_n},
                  {"", 1}}; // no headers
    int rc = 0;
    for (size_t i = 0; i < SL_ARRAY_LEN(pieces) && !rc; i++)
        rc = transcode_write(u->t, pieces[i].p, pieces[i].n);
    return rc;
}

static int add_message(struct up *u, const struct legacy_message *m)
{
    bool inner = u->first.codec;
    int64_t timestamp = inner && u->first.append_time ? u->first.timestamp : m->timestamp;
    if (m->codec || m->magic != u->first.magic)
        return -EINVAL;
    int rc = inner ? transcode_check_message(u->t, m->p) : 0;
    if (rc)
        return rc;
    if (timestamp < BATCH_NO_TIMESTAMP)
        return -ERANGE;
    if (!u->count)
        u->base_timestamp = timestamp;
    u->max_timestamp = SL_MAX(u->max_timestamp, timestamp);
    u->last_offset = m->offset;
    rc = put_record(u, m, timestamp);
    if (!rc && (++u->count == INT32_MAX || u->t->out.len > u->to->max_bytes))
        return -EFBIG;
    return rc;
}

static int seal(struct up *u, unsigned codec)
{
    uint8_t *p = u->t->out.p;
    size_t n = u->t->out.len;
    uint32_t crc = 0;
    // Validation refuses a producer's LogAppendTime where Kafka does. The flag gives all records of a batch one timestamp.
    bool append_time = u->first.append_time && u->base_timestamp == u->max_timestamp;
    if (n > u->to->max_bytes)
        return -EFBIG;
    batch_set_base_offset(p, 0);
    batch_set_length(p, (int32_t)(n - BATCH_LOG_OVERHEAD));
    batch_set_leader_epoch(p, BATCH_NO_LEADER_EPOCH);
    batch_set_magic(p, BATCH_MAGIC_V2);
    batch_set_attributes(p, (uint16_t)(codec | (append_time ? BATCH_ATTR_LOG_APPEND_TIME : 0)));
    batch_set_last_offset_delta(p, u->count - 1);
    batch_set_base_timestamp(p, u->base_timestamp);
    batch_set_max_timestamp(p, u->max_timestamp);
    batch_set_producer_id(p, BATCH_NO_PRODUCER_ID);
    batch_set_producer_epoch(p, BATCH_NO_PRODUCER_EPOCH);
    batch_set_base_sequence(p, BATCH_NO_SEQUENCE);
    batch_set_record_count(p, u->count);
    int rc = transcode_crc(u->t, crc32c, p + BATCH_ATTRIBUTES, n - BATCH_ATTRIBUTES, &crc);
    batch_set_crc(p, crc);
    return rc;
}

static int open_set(struct up *u, uint8_t *p, size_t n)
{
    const struct legacy_message *w = &u->first;
    if (!w->codec)
        return transcode_read_begin(u->t, BATCH_CODEC_NONE, p, n);
    if (w->magic == 0 && w->codec == BATCH_CODEC_LZ4)
        legacy_lz4_set_checksum(p + (w->value - p), (size_t)w->value_n, false);
    return transcode_read_begin(u->t, w->codec, w->value, (size_t)w->value_n);
}

// The inner offsets of format 1 count up to the wrapper's, which some clients leave at 0.
static bool wrapper_sound(const struct up *u)
{
    const struct legacy_message *w = &u->first;
    return u->count && (!w->codec || !w->magic || !w->offset || w->offset >= u->last_offset);
}

int transcode_up(struct transcoder *t, const struct transcode_up *to, uint8_t *p, size_t n)
{
    struct up u = {.t = t, .to = to, .max_timestamp = BATCH_NO_TIMESTAMP};
    struct legacy_message m;
    t->out.len = 0;
    int rc = check_set(&u, p, &n);
    unsigned codec = to->codec == TRANSCODE_SAME_CODEC ? u.first.codec : (unsigned)to->codec;
    if (!rc)
        rc = open_set(&u, p, n);
    if (!rc)
        rc = transcode_write_begin(t, BATCH_HEADER_SIZE, codec, to->level);
    while (!rc && (rc = transcode_read_message(t, &m)) > 0)
        rc = add_message(&u, &m);
    if (!rc)
        rc = wrapper_sound(&u) ? transcode_write_end(t) : -EINVAL;
    if (!rc)
        rc = seal(&u, codec);
    transcode_close(t);
    t->records += rc ? 0 : (uint64_t)u.count;
    return rc;
}
