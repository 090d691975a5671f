// For Fetch 0-3 the records of the last round are down-converted to message sets in the request's memory: of
// format 0 up to version 1, and otherwise of format 1. The shards' pins are not needed afterwards.
//
// Transaction markers, and batches that compaction has emptied, have no equivalent in these formats. A consumer that got only
// those would ask for the same offset for ever, so such a partition is read again from behind them. The same is done for fillers
// in kafka-go's fetches, at the end of this file.
//
// Deviations from Kafka 3.9:
// - There that consumer gets a truncated message, and fails.
// - A response ends with a whole message, and is not padded to the size of the stored batches.
// - The first message is returned whole even above the limits, as from version 3 on; there versions 0-2 get nothing.
#include "net/fetch/fetch.h"

#include "engine/batch/filler.h"
#include "engine/batch/legacy.h"
#include "net/conversion.h"

#include <errno.h>

enum { FORMAT_1_SINCE = 2, READS_MAX = 64, STARVED_PAUSE_MS = 250 };

struct converted { // of a partition
    struct shard_fetch_part in;
    struct log_piece piece;
    bool done; // `in` is its response
};

struct fetch_conversion {
    struct conversion job;
    struct fetch_state *st;
    void (*done)(struct fetch_state *st, enum fetch_next next);
    struct converted *parts;
    size_t total;
    uint32_t reads;
    bool skipped, failed; // some partition, in this round
};

// A position in the pieces of a partition.
struct cursor {
    const struct log_piece *piece;
    size_t at, left;
};

// Moves on by n <= left bytes, and copies them unless `to` is NULL.
static void cursor_take(struct cursor *c, uint8_t *to, size_t n)
{
    c->left -= n;
    for (size_t done = 0, k; done < n; done += k) {
        if (c->at == c->piece->len) {
            c->piece++;
            c->at = 0;
        }
        k = SL_MIN(n - done, c->piece->len - c->at);
        if (to)
            memcpy(to + done, c->piece->p + c->at, k);
        c->at += k;
    }
}

// The next batch in one piece. -ENOENT: there is no whole one.
static int next_batch(struct transcoder *t, struct cursor *c, const uint8_t **batch)
{
    uint8_t head[BATCH_LOG_OVERHEAD], *copy = NULL;
    struct cursor ahead = *c;
    if (c->left < sizeof(head))
        return -ENOENT;
    cursor_take(&ahead, head, sizeof(head));
    if (batch_length(head) < LEGACY_MIN_LENGTH_V0)
        return -EBADMSG;
    size_t n = batch_size(head);
    if (n > c->left)
        return -ENOENT;
    int rc = n > c->piece->len - c->at ? transcode_input(t, n, &copy) : 0;
    *batch = copy ? copy : c->piece->p + c->at;
    for (size_t at = 0; at < n && !rc; at += TRANSCODE_SLICE) {
        cursor_take(c, copy ? copy + at : NULL, SL_MIN(n - at, (size_t)TRANSCODE_SLICE));
        rc = t->host.pause(t->host.arg);
    }
    return rc;
}

// Into t->out. *next: the offset that was asked for, which in->fetch_offset is not if a watch brought the records; it moves behind
// the batches that are dealt with.
static int convert_batches(struct fetch_conversion *x, struct transcoder *t,
                           const struct shard_fetch_part *in, size_t room, int64_t *next)
{
    struct transcode_down to = {.magic = x->st->r->version >= FORMAT_1_SINCE,
                                .offset = *next,
                                .limit = SL_MIN((size_t)SL_MAX(in->max_bytes, 0), room)};
    struct cursor c = {.piece = in->pieces, .left = in->bytes};
    const uint8_t *batch = NULL;
    struct batch_info b;
    int rc;
    while (!(rc = next_batch(t, &c, &batch))) {
        rc = stored_parse(batch, batch_size(batch), &b) ? -EBADMSG : transcode_down(t, &to, batch);
        if (rc)
            break;
        *next = SL_MAX(*next, batch_info_last_offset(&b) + 1);
        x->job.wait = !x->total && !t->out.len;
    }
    return rc;
}

// The error of a partition of which nothing could be converted.
static int16_t error_of(const struct req *r, int rc)
{
    switch (rc) {
    case -EOPNOTSUPP:
        req_note_unsupported(r, "records compressed with zstd cannot be down-converted; upgrade the client");
        return KERR_UNSUPPORTED_COMPRESSION_TYPE;
    case -EBADMSG:
        return KERR_CORRUPT_MESSAGE;
    case -EFBIG:
    case -EIO:
        return KERR_UNKNOWN_SERVER_ERROR;
    default: // the consumer comes again
        return KERR_NONE;
    }
}

static void convert_part(struct fetch_conversion *x, struct transcoder *t, struct fetch_part *p,
                         struct converted *c)
{
    size_t max = SL_MIN((size_t)x->st->max_bytes, conversion_output_max(x->st->r->net));
    int64_t next = p->want.offset;
    uint8_t *kept = NULL;
    t->out.len = 0;
    x->job.wait = !x->total;
    int rc = x->total && x->total >= max ? -ENOSPC : convert_batches(x, t, &c->in, max - x->total, &next);
    c->in.bytes = c->in.pieces_n = 0;
    x->job.wait = !x->total;
    if (t->out.len)
        rc = conversion_keep(&x->job, t, &kept);
    if (t->out.len && !rc) {
        c->piece = (struct log_piece){.p = kept, .len = (uint32_t)t->out.len};
        c->in.pieces = &c->piece;
        c->in.pieces_n = 1;
        c->in.bytes = c->piece.len;
        c->in.max_bytes = INT32_MAX; // the stored batch was within the limit
        x->total += t->out.len;
    } else if (rc == -ENOENT && next > p->want.offset && !x->st->who.follower) {
        p->want.offset = next;
        c->done = false;
        x->skipped = true;
    } else if (rc != -EFBIG || !x->total) { // alone it may fit
        c->in.error = error_of(x->st->r, rc);
    }
}

// What the topic's configuration forbids, whether or not there are records.
static int16_t check_topic(const struct fetch_state *st, const struct fetch_part *p)
{
    const struct meta_topic *t = api_topic_by_id(st->r, &p->want.id);
    if (t && t->config->compression_type == CFG_COMPRESSION_ZSTD)
        return error_of(st->r, -EOPNOTSUPP);
    if (!t || t->config->downconversion || st->who.follower)
        return KERR_NONE;
    req_note_unsupported(st->r, "the topic has message.downconversion.enable=false; upgrade the client");
    return KERR_UNSUPPORTED_VERSION;
}

static void run(struct conversion *job, struct transcoder *t)
{
    struct fetch_conversion *x = SL_CONTAINER_OF(job, struct fetch_conversion, job);
    for (uint32_t i = 0; i < x->st->parts_n; i++) {
        struct converted *c = &x->parts[i];
        if (!x->st->parts[i].in || c->done)
            continue;
        c->done = c->in.bytes && !c->in.error;
        if (c->done)
            convert_part(x, t, &x->st->parts[i], c);
        x->failed |= c->in.error != KERR_NONE;
    }
}

static void converted(struct conversion *job)
{
    struct fetch_conversion *x = SL_CONTAINER_OF(job, struct fetch_conversion, job);
    struct fetch_state *st = x->st;
    for (uint32_t i = 0; job->starved && i < st->parts_n; i++)
        if (!x->parts[i].done)
            x->parts[i].in.bytes = x->parts[i].in.pieces_n = 0;
    if (job->starved && !x->total) // the consumer would come again at once
        conn_throttle(st->r->conn, STARVED_PAUSE_MS);
    if (job->starved || !x->skipped || ++x->reads == READS_MAX || st->r->conn->closing) {
        x->done(st, FETCH_RESPOND);
        return;
    }
    for (uint32_t i = 0; i < st->parts_n; i++) // an error keeps a partition out of the next round
        if (x->parts[i].done && !st->parts[i].error)
            st->parts[i].error = FETCH_PART_CONVERTED;
    x->done(st, x->total || x->failed ? FETCH_READ_AGAIN : FETCH_WAIT_AGAIN);
}

void fetch_convert(struct fetch_state *st, void (*done)(struct fetch_state *st, enum fetch_next next))
{
    struct req *r = st->r;
    struct fetch_conversion *x = st->conversion;
    bool records = false;
    if (!x) {
        x = st->conversion = req_alloc(r, sizeof(*x));
        *x = (struct fetch_conversion){
            .job = {.r = r, .run = run, .done = converted, .pins = true}, .st = st, .done = done};
        x->parts = req_alloc_array(r, st->parts_n, sizeof(*x->parts));
    }
    x->skipped = false;
    for (uint32_t i = 0; i < st->parts_n; i++) {
        struct fetch_part *p = &st->parts[i];
        struct shard_fetch_part *in = &x->parts[i].in;
        if (p->error == FETCH_PART_CONVERTED)
            p->error = KERR_NONE;
        if (!p->in || x->parts[i].done)
            continue;
        *in = *p->in; // the connection's watches may overwrite that from now on
        p->in = in;
        int16_t refused = check_topic(st, p);
        if (refused || in->error == KERR_KAFKA_STORAGE_ERROR) // which these clients do not know
            in->error = refused ? refused : (int16_t)KERR_NOT_LEADER_OR_FOLLOWER;
        if (in->error)
            in->bytes = 0;
        records |= in->bytes > 0;
    }
    if (records)
        conversion_submit(&x->job);
    else
        done(st, FETCH_RESPOND);
}

// ---- fillers ------------------------------------------------------------------------------------------------------------
// kafka-go's Reader ignores that a batch is a control batch, and would deliver each filler as a record. No stored form helps: it takes
// every record at or after its offset, and at a batch without records it goes back to offset 1. So its responses have no fillers. It
// needs none, since it takes its position from the records.
enum { KAFKA_GO_VERSION = 10 };

// Its client id is the application's. But other consumers send -1 as their log start offset, or a lower limit for each partition.
bool fetch_must_hide_fillers(const struct req *r, const struct kp_fetch_request *m)
{
    if (r->version != KAFKA_GO_VERSION || m->replica_id != -1 || m->session_id || m->session_epoch != -1 ||
        m->topics_n != 1 || m->topics->partitions_n != 1)
        return false;
    const struct kp_fetch_request_fetch_partition *p = m->topics->partitions;
    return !p->log_start_offset && p->partition_max_bytes == m->max_bytes;
}

static bool is_filler(const uint8_t *head)
{
    return batch_magic(head) == BATCH_MAGIC_V2 && batch_producer_id(head) == FILLER_PRODUCER_ID &&
           batch_attributes(head) & BATCH_ATTR_CONTROL;
}

// The records without the fillers. While `pieces` is NULL they are only counted.
struct kept {
    struct log_piece *pieces;
    uint32_t pieces_n, bytes;
    const uint8_t *end; // of the last piece
};

static void keep_bytes(struct cursor *c, size_t n, struct kept *to)
{
    to->bytes += (uint32_t)n;
    for (size_t k; n; n -= k) {
        const struct log_piece *from = c->piece + (c->at == c->piece->len);
        const uint8_t *p = from->p + (from == c->piece ? c->at : 0);
        k = SL_MIN(n, (size_t)(from->p + from->len - p));
        bool goes_on = p == to->end && p != from->p;
        to->pieces_n += !goes_on;
        if (to->pieces && !goes_on)
            to->pieces[to->pieces_n - 1] = (struct log_piece){.ext = from->ext, .p = p};
        if (to->pieces)
            to->pieces[to->pieces_n - 1].len += (uint32_t)k;
        to->end = p + k;
        cursor_take(c, NULL, k);
    }
}

// Returns the offset behind the last filler, or -1 without any.
static int64_t leave_out_fillers(const struct shard_fetch_part *from, struct kept *to)
{
    struct cursor c = {.piece = from->pieces, .left = from->bytes};
    uint8_t head[BATCH_HEADER_SIZE];
    int64_t behind = -1;
    while (c.left >= sizeof(head)) {
        struct cursor ahead = c;
        cursor_take(&ahead, head, sizeof(head));
        // A filler may have been the one batch that comes whole. The stump of the next would be all that each fetch brings.
        if (batch_length(head) < 0 || batch_size(head) > c.left)
            break;
        size_t n = batch_size(head);
        if (is_filler(head)) {
            behind = batch_base_offset(head) + batch_last_offset_delta(head) + 1;
            cursor_take(&c, NULL, n);
        } else {
            keep_bytes(&c, n, to);
        }
    }
    return behind;
}

// The connection's watches and the shard keep their own view of the part.
static struct shard_fetch_part *own_view(struct req *r, struct fetch_part *p)
{
    struct shard_fetch_part *in = req_alloc(r, sizeof(*in));
    *in = *p->in;
    p->in = in;
    return in;
}

bool fetch_hide_fillers(struct fetch_state *st)
{
    struct fetch_part *p = st->parts;
    struct kept kept = {0};
    if (!st->parts_n || !p->in || p->in->error)
        return false;
    int64_t behind = leave_out_fillers(p->in, &kept);
    if (behind >= 0 && !kept.bytes) {
        st->hidden += behind - p->want.offset;
        p->want.offset = behind;
        return true;
    }
    if (behind >= 0) {
        kept = (struct kept){.pieces = req_alloc_array(st->r, kept.pieces_n, sizeof(*kept.pieces))};
        (void)leave_out_fillers(p->in, &kept);
        struct shard_fetch_part *in = own_view(st->r, p);
        in->pieces = kept.pieces;
        in->pieces_n = kept.pieces_n;
        in->bytes = kept.bytes;
    }
    // It closes its connection after an empty response, unless the high watermark is its own offset.
    if (st->hidden && !p->in->bytes)
        own_view(st->r, p)->high_watermark = p->want.offset - st->hidden;
    return false;
}
