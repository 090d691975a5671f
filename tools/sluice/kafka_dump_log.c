#include "tools/sluice/kafka_dump_log.h"

#include <errno.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/crc32c.h"
#include "engine/base/text.h"
#include "engine/batch/compress.h"
#include "engine/batch/legacy.h"
#include "engine/log/format/index.h"
#include "engine/log/format/timeindex.h"
#include "engine/log/format/txnindex.h"
#include "proto/gen/producer_snapshot.h"
#include "tools/sluice/log_command.h"
#include "tools/cli/log_decode.h"
#include "tools/cli/mapping.h"

enum { UNPACKED_MAX = 1 << 30, SNAPSHOT_CRC_FROM = 6 };

static const struct cli_option OPTIONS[] = {
    {"files", 0, "file1,file2", "REQUIRED: .log, .index, .timeindex, .txnindex, .snapshot, .checkpoint.",
     CLI_FILE},
    {"deep-iteration", 0, NULL, "A line for each record too.", CLI_WORD},
    {"print-data-log", 0, NULL, "And its key and value.", CLI_WORD},
    {"skip-record-metadata", 0, NULL, "Only its key and value.", CLI_WORD},
    {"offsets-decoder", 0, NULL, "Decode the records of __consumer_offsets.", CLI_WORD},
    {"transaction-log-decoder", 0, NULL, "Decode the records of __transaction_state.", CLI_WORD},
    {"share-group-state-decoder", 0, NULL, "Decode the records of __share_group_state.", CLI_WORD},
    {"cluster-metadata-decoder", 0, NULL, "Decode the records of the metadata log and its snapshots.",
     CLI_WORD},
    {"max-bytes", 0, "size", "Read only this much of a segment.", CLI_WORD},
    {"verify-index-only", 0, NULL, "Compare an index with its segment, and print only mismatches.", CLI_WORD},
    {"index-sanity-check", 0, NULL, "Check only an index's length and its last entry.", CLI_WORD},
    {"max-message-size", 0, "size", "Fail if an index entry points to a larger batch.", CLI_WORD},
    {"key-decoder-class", 0, "[class", "Only Kafka's StringDecoder.", CLI_WORD},
    {"value-decoder-class", 0, "[class", "Only Kafka's StringDecoder.", CLI_WORD},
    {"remote-log-metadata-decoder", 0, NULL, "Not supported: Sluice has no __remote_log_metadata.", CLI_WORD},
    {0}};

// What is printed on standard error after all files, in this order.
enum finding { INDEX_MISMATCH, TIME_MISMATCH, TIME_ORDER, TIME_NOT_FOUND, NOT_CONSECUTIVE, FINDINGS };

struct dump {
    struct cli *c;
    const char *path;
    bool deep, contents, metadata, terminal;
    enum log_decoder decoder;
    int64_t max_bytes, max_batch;
    int64_t last_offset, max_timestamp; // of the records that were visited
    struct sbuf findings[FINDINGS];
    bool found[FINDINGS]; // in this file
    struct sbuf line, key, value;
};

// A batch in a file; `records` is the same in format 2.
struct batch {
    const uint8_t *bytes;
    struct batch_info stored, records;
};

typedef void (*visit_fn)(struct dump *d, const struct batch *b, const struct record *r);

static struct sbuf *finding(struct dump *d, enum finding kind)
{
    static const char *const headings[] = {
        "Mismatches in :", "Found timestamp mismatch in :", "Found out of order timestamp in :",
        "The following indexed offsets are not found in :", "Non-consecutive offsets in "};
    char here[4096] = "";
    bool relative = !d->found[kind] && *d->path != '/' && getcwd(here, sizeof(here));
    if (!d->found[kind])
        sbuf_printf(&d->findings[kind], "%s%s%s%s\n", headings[kind], here, relative ? "/" : "", d->path);
    d->found[kind] = true;
    return &d->findings[kind];
}

static const char *boolean(bool v)
{
    return v ? "true" : "false";
}

static void print_optional(const char *label, bool present, int64_t v)
{
    printf(" %s: OptionalLong", label);
    if (present)
        printf("[%" PRId64 "]", v);
    else
        printf(".empty");
}

// ---- segments ---------------------------------------------------------------------------------------------------------
static const char *time_type(const struct batch_info *b)
{
    if (b->magic == 0)
        return "NoTimestampType";
    return b->attributes & BATCH_ATTR_LOG_APPEND_TIME ? "LogAppendTime" : "CreateTime";
}

static int64_t time_of(const struct batch *b, const struct record *r)
{
    return b->stored.attributes & BATCH_ATTR_LOG_APPEND_TIME
               ? b->stored.max_timestamp
               : (int64_t)((uint64_t)b->records.base_timestamp + (uint64_t)r->timestamp_delta);
}

// 0, or a negative error after the records that could be read.
static int each_record(struct dump *d, struct batch *b, visit_fn visit)
{
    struct decompress_ctx ctx = {0};
    const struct legacy_unpack u = {.ctx = &ctx, .limit = UNPACKED_MAX};
    uint8_t *converted = NULL, *plain = NULL;
    struct record_iter it;
    struct record r;
    size_t n = 0;
    int rc = b->stored.magic < BATCH_MAGIC_V2 ? legacy_to_batch(&u, b->bytes, &converted, &n) : 0;
    b->records = b->stored;
    if (!rc && converted)
        rc = batch_parse(converted, batch_size(converted), &b->records);
    if (!rc)
        rc = log_inflate(converted ? converted : b->bytes, &b->records, &plain, &n);
    if (!rc) {
        record_iter_init(&it, plain, n, b->records.record_count);
        while ((rc = record_iter_next(&it, &r)) == 1)
            visit(d, b, &r);
    }
    free(plain);
    free(converted);
    decompress_ctx_destroy(&ctx);
    return rc;
}

// A pipe gets the bytes as they are.
static void put_text(struct dump *d, const void *p, size_t n)
{
    if (d->terminal)
        text_show(&d->line, p, n, NULL);
    else
        sbuf_append(&d->line, p, n);
}

static void put_metadata(struct dump *d, const struct batch *b, const struct record *r)
{
    const struct batch_info *s = &b->stored;
    const uint8_t *at = r->headers;
    struct record_header h;
    sbuf_printf(&d->line, "| offset: %" PRId64 " %s: %" PRId64 " keySize: %d valueSize: %d", d->last_offset,
                time_type(s), time_of(b, r), r->key.len, r->value.len);
    if (s->magic < BATCH_MAGIC_V2) {
        if (batch_attr_codec(s->attributes) == BATCH_CODEC_NONE)
            sbuf_printf(&d->line, " isValid: %s crc: %u", boolean(legacy_crc_ok(b->bytes)), s->crc);
        return;
    }
    sbuf_printf(&d->line, " sequence: %d headerKeys: [",
                s->base_sequence < 0 ? -1 : batch_sequence_add(s->base_sequence, r->offset_delta));
    for (bool first = true; record_header_next(r, &at, &h); first = false) {
        sbuf_puts(&d->line, first ? "" : ",");
        put_text(d, h.key.p, (size_t)SL_MAX(h.key.len, 0));
    }
    sbuf_putc(&d->line, ']');
    if (batch_info_is_control(s))
        log_decode_control(&d->line, r);
}

static void put_contents(struct dump *d, const struct record *r)
{
    struct record_bytes parts[] = {r->key, r->value};
    if (d->decoder != LOG_DECODE_NONE) {
        sbuf_reset(&d->key);
        sbuf_reset(&d->value);
        log_decode(d->decoder, r, d->last_offset, &d->key, &d->value);
        parts[0] = d->key.len ? record_bytes_make(d->key.data, d->key.len) : RECORD_NULL;
        parts[1] = d->value.len ? record_bytes_make(d->value.data, d->value.len) : RECORD_NULL;
    }
    for (size_t i = 0; i < SL_ARRAY_LEN(parts); i++) {
        if (parts[i].len < 0)
            continue;
        sbuf_printf(&d->line, "%s %s: ", d->line.len ? "" : "|", i ? "payload" : "key");
        put_text(d, parts[i].p, (size_t)parts[i].len);
    }
}

static void print_record(struct dump *d, const struct batch *b, const struct record *r)
{
    int64_t offset = (int64_t)((uint64_t)b->records.base_offset + (uint64_t)r->offset_delta);
    if ((uint64_t)offset != (uint64_t)d->last_offset + 1)
        sbuf_printf(finding(d, NOT_CONSECUTIVE), "  %" PRId64 " is followed by %" PRId64 "\n", d->last_offset,
                    offset);
    d->last_offset = offset;
    sbuf_reset(&d->line);
    if (d->metadata)
        put_metadata(d, b, r);
    if (d->contents && !batch_info_is_control(&b->stored))
        put_contents(d, r);
    sbuf_putc(&d->line, '\n');
    (void)fwrite(sbuf_cstr(&d->line), 1, d->line.len, stdout);
}

static void print_batch(const struct batch *batch, size_t at)
{
    const struct batch_info *b = &batch->stored;
    const char *codec = batch_codec_name(batch_attr_codec(b->attributes));
    bool old = b->magic < BATCH_MAGIC_V2;
    if (old) {
        printf("offset: %" PRId64, batch_info_last_offset(b));
    } else {
        printf("baseOffset: %" PRId64 " lastOffset: %" PRId64 " count: %d baseSequence: %d lastSequence: %d "
               "producerId: %" PRId64 " producerEpoch: %d partitionLeaderEpoch: %d isTransactional: %s "
               "isControl: %s",
               b->base_offset, batch_info_last_offset(b), b->record_count, b->base_sequence,
               b->base_sequence < 0 ? -1 : batch_info_last_sequence(b), b->producer_id, b->producer_epoch,
               b->leader_epoch, boolean(batch_info_is_transactional(b)), boolean(batch_info_is_control(b)));
        print_optional("deleteHorizonMs", b->attributes & BATCH_ATTR_DELETE_HORIZON, b->base_timestamp);
    }
    printf(" position: %zu %s: %" PRId64 " size: %u magic: %d compresscodec: %s crc: %u isvalid: %s\n", at,
           time_type(b), b->max_timestamp, b->size, b->magic, codec ? codec : "unknown", b->crc,
           boolean(old ? legacy_crc_ok(batch->bytes) : batch_crc_ok(batch->bytes)));
}

// The whole batch at position `at` of the first `len` bytes. 0, -EAGAIN if they end in it, or another error.
static int batch_at(const struct logfile *f, size_t len, size_t at, struct batch *out)
{
    if (at >= len)
        return -EAGAIN;
    out->bytes = f->data + at;
    return stored_parse(out->bytes, len - at, &out->stored);
}

static void print_start(const struct logfile *f, const char *name)
{
    char *end;
    long long offset = strtoll(name, &end, 10);
    if (strcmp(name, "bootstrap.checkpoint") == 0)
        puts("KRaft bootstrap snapshot");
    else if (strstr(name, ".checkpoint") && *end == '-')
        printf("Snapshot end offset: %lld, epoch: %ld\n", offset, strtol(end + 1, NULL, 10));
    else if (f->base_offset >= 0)
        printf("Log starting offset: %" PRId64 "\n", f->base_offset);
}

static int dump_segment(struct dump *d, const struct logfile *f)
{
    const char *name = basename(f->path);
    size_t len = SL_MIN(f->len, (size_t)d->max_bytes), at = 0;
    struct batch b;
    int rc, status = 0;
    print_start(f, name);
    d->last_offset = -1;
    for (; !(rc = batch_at(f, len, at, &b)); at += b.stored.size) {
        print_batch(&b, at);
        bool may_be_old = f->old_bytes && !stored_crc_ok(b.bytes);
        if (d->deep && (may_be_old || each_record(d, &b, print_record)))
            status = compat_fail(d->c, stderr, "%s: cannot read the records at position %zu", f->path, at);
    }
    if (at == f->len && f->old_bytes)
        printf("Found %zu preallocated bytes at the end of %s\n", f->old_bytes, name);
    if (at == len || (rc == -EAGAIN && len < f->len))
        return status;
    if (!f->data[at] && memcmp(f->data + at, f->data + at + 1, len - at - 1) == 0) {
        printf("Found %zu preallocated bytes at the end of %s\n", len - at, name);
        return status;
    }
    printf("Found %zu invalid bytes at the end of %s\n", len - at, name);
    return status || rc != -EAGAIN;
}

// ---- indexes ----------------------------------------------------------------------------------------------------------
static int64_t entry_offset(const struct logfile *f, const uint8_t *relative)
{
    return (int64_t)((uint64_t)f->base_offset + (uint64_t)(int32_t)be32_load(relative));
}

static int check_sanity(struct dump *d, const struct logfile *f, size_t size)
{
    const uint8_t *last = f->len >= size ? f->data + (f->len / size - 1) * size : NULL;
    bool times = f->kind == LOGFILE_TIMEINDEX;
    if (f->len % size)
        return compat_fail(d->c, stderr, "%s is corrupt: %zu bytes is not a multiple of %zu", f->path, f->len,
                           size);
    if (last && (entry_offset(f, last + (times ? 8 : 0)) < f->base_offset ||
                 (times && (int64_t)be64_load(last) < (int64_t)be64_load(f->data))))
        return compat_fail(d->c, stderr, "%s is corrupt: its last entry is before its first", f->path);
    printf("%s passed sanity check.\n", d->path);
    return 0;
}

static int dump_offsets(struct dump *d, const struct logfile *f, const struct logfile *log)
{
    for (size_t at = 0; at + OFFSET_INDEX_ENTRY_SIZE <= f->len; at += OFFSET_INDEX_ENTRY_SIZE) {
        int64_t offset = entry_offset(f, f->data + at);
        uint32_t position = be32_load(f->data + at + 4);
        struct batch b;
        if (at && offset == f->base_offset) // preallocated
            break;
        if (batch_at(log, log->len, position, &b))
            return compat_fail(d->c, stderr, "%s: there is no batch at position %u", log->path, position);
        if (b.stored.size > d->max_batch)
            return compat_fail(d->c, stderr, "%s: the batch at position %u is larger than --max-message-size",
                               log->path, position);
        if (batch_info_last_offset(&b.stored) != offset)
            sbuf_printf(finding(d, INDEX_MISMATCH), "  Index offset: %" PRId64 ", log offset: %" PRId64 "\n",
                        offset, batch_info_last_offset(&b.stored));
        if (!cli_flag(d->c, "verify-index-only"))
            printf("offset: %" PRId64 " position: %u\n", offset, position);
    }
    return 0;
}

static void note_time(struct dump *d, const struct batch *b, const struct record *r)
{
    d->max_timestamp = SL_MAX(d->max_timestamp, time_of(b, r));
}

static int dump_times(struct dump *d, const struct logfile *f, const struct logfile *log)
{
    int64_t last_time = -1, last_offset = -1;
    size_t position = 0;
    for (size_t at = 0; at + TIME_INDEX_ENTRY_SIZE <= f->len; at += TIME_INDEX_ENTRY_SIZE) {
        int64_t time = (int64_t)be64_load(f->data + at), offset = entry_offset(f, f->data + at + 8);
        struct batch b;
        int rc;
        if (at && offset == f->base_offset) // preallocated
            break;
        position = offset < last_offset ? 0 : position;
        while (!(rc = batch_at(log, log->len, position, &b)) && batch_info_last_offset(&b.stored) < offset)
            position += b.stored.size;
        int64_t found = rc ? -1 : batch_info_last_offset(&b.stored);
        d->max_timestamp = -1;
        if (rc || found != offset)
            sbuf_printf(finding(d, TIME_NOT_FOUND),
                        "Indexed offset: %" PRId64 ", found log offset: %" PRId64 "\n", offset, found);
        else if (each_record(d, &b, note_time) || d->max_timestamp != time)
            sbuf_printf(finding(d, TIME_MISMATCH),
                        "  Index timestamp: %" PRId64 ", log timestamp: %" PRId64 "\n", time,
                        d->max_timestamp);
        if (found == offset && last_time >= time)
            sbuf_printf(finding(d, TIME_ORDER),
                        "  Index timestamp: %" PRId64 ", Previously indexed timestamp: %" PRId64 "\n", time,
                        last_time);
        if (!cli_flag(d->c, "verify-index-only"))
            printf("timestamp: %" PRId64 " offset: %" PRId64 "\n", time, offset);
        last_time = time;
        last_offset = offset;
    }
    return 0;
}

static int dump_index(struct dump *d, const struct logfile *f)
{
    bool times = f->kind == LOGFILE_TIMEINDEX;
    char path[sizeof(f->path)];
    struct logfile log;
    if (f->base_offset < 0)
        return compat_fail(d->c, stderr, "%s: an index must be named by its base offset, in 20 digits",
                           f->path);
    if (!times && f->len < OFFSET_INDEX_ENTRY_SIZE) {
        printf("%s is empty.\n", d->path);
        return 0;
    }
    if (cli_flag(d->c, "index-sanity-check"))
        return check_sanity(d, f, times ? TIME_INDEX_ENTRY_SIZE : OFFSET_INDEX_ENTRY_SIZE);
    (void)snprintf(path, sizeof(path), "%.*s.log", (int)(strrchr(f->path, '.') - f->path), f->path);
    int rc = logfile_open(&log, path);
    if (rc)
        return compat_fail(d->c, stderr, "%s: %s", path, strerror(-rc));
    rc = times ? dump_times(d, f, &log) : dump_offsets(d, f, &log);
    logfile_close(&log);
    return rc;
}

static int dump_aborted(struct dump *d, const struct logfile *f)
{
    for (size_t at = 0; at + TXN_INDEX_ENTRY_SIZE <= f->len; at += TXN_INDEX_ENTRY_SIZE) {
        struct aborted_txn t;
        if (aborted_txn_decode(f->data + at, &t))
            return compat_fail(d->c, stderr, "%s: the entry at position %zu is corrupt", f->path, at);
        printf("version: 0 producerId: %" PRId64 " firstOffset: %" PRId64 " lastOffset: %" PRId64
               " lastStableOffset: %" PRId64 "\n",
               t.producer_id, t.first_offset, t.last_offset, t.last_stable_offset);
    }
    return 0;
}

static int dump_producers(struct dump *d, const struct logfile *f)
{
    struct kp_producer_snapshot s;
    if (f->len < SNAPSHOT_CRC_FROM || be16_load(f->data) != 1 ||
        kp_producer_snapshot_decode(&s, f->data + 2, f->len - 2, 1, &d->c->arena) < 0 ||
        s.crc != crc32c(0, f->data + SNAPSHOT_CRC_FROM, f->len - SNAPSHOT_CRC_FROM))
        return compat_fail(d->c, stderr, "%s: Snapshot is corrupt", f->path);
    for (int32_t i = 0; i < s.producer_entries_n; i++) {
        const struct kp_producer_snapshot_producer_entry *e = &s.producer_entries[i];
        printf("producerId: %" PRId64 " producerEpoch: %d coordinatorEpoch: %d", e->producer_id, e->epoch,
               e->coordinator_epoch);
        print_optional("currentTxnFirstOffset", e->current_txn_first_offset >= 0,
                       e->current_txn_first_offset);
        printf(" lastTimestamp: %" PRId64, e->timestamp);
        if (e->last_offset >= 0)
            printf(" firstSequence: %u lastSequence: %d lastOffset: %" PRId64
                   " offsetDelta: %d timestamp: %" PRId64,
                   ((uint32_t)e->last_sequence - (uint32_t)e->offset_delta) & INT32_MAX, e->last_sequence,
                   e->last_offset, e->offset_delta, e->timestamp);
        putchar('\n');
    }
    return 0;
}

// ---- the tool ---------------------------------------------------------------------------------------------------------
static int dump_file(struct dump *d, const char *path)
{
    struct logfile f;
    d->path = compat_safe(d->c, path);
    memset(d->found, 0, sizeof(d->found));
    printf("Dumping %s\n", d->path);
    int rc = logfile_open(&f, path);
    if (rc)
        return compat_fail(d->c, stderr, "%s: %s", path, strerror(-rc));
    if (f.kind == LOGFILE_SEGMENT)
        rc = dump_segment(d, &f);
    else if (f.kind == LOGFILE_INDEX || f.kind == LOGFILE_TIMEINDEX)
        rc = dump_index(d, &f);
    else if (f.kind == LOGFILE_TXNINDEX)
        rc = dump_aborted(d, &f);
    else if (f.kind == LOGFILE_PRODUCERS)
        rc = dump_producers(d, &f);
    else
        compat_fail(d->c, stderr, "Ignoring unknown file %s%s", path,
                    f.kind == LOGFILE_JOURNAL || f.kind == LOGFILE_SHARD || f.kind == LOGFILE_RING
                        ? ": use `sluice log dump`"
                        : "");
    logfile_close(&f);
    return rc;
}

static bool read_options(struct dump *d)
{
    static const char *const decoders[] = {[LOG_DECODE_OFFSETS] = "offsets-decoder",
                                           [LOG_DECODE_TRANSACTIONS] = "transaction-log-decoder",
                                           [LOG_DECODE_SHARE_STATE] = "share-group-state-decoder",
                                           [LOG_DECODE_METADATA] = "cluster-metadata-decoder"};
    static const char *const classes[] = {"key-decoder-class", "value-decoder-class"};
    struct cli *c = d->c;
    if (c->args->rest_n)
        return !compat_usage(c, "%s: separate the files of --files with commas", c->args->rest[0]);
    for (size_t i = 1; i < SL_ARRAY_LEN(decoders); i++)
        d->decoder = cli_flag(c, decoders[i]) ? (enum log_decoder)i : d->decoder;
    d->contents = d->decoder || cli_flag(c, "print-data-log");
    for (size_t i = 0; i < SL_ARRAY_LEN(classes); i++) {
        const char *name = cli_option(c, classes[i]);
        if (name && *name && strcmp(name, "org.apache.kafka.tools.api.StringDecoder") != 0)
            return !compat_fail(c, stderr, "--%s %s is not supported: Java classes cannot be loaded",
                                classes[i], name);
        d->contents |= name != NULL;
    }
    d->deep = d->contents || cli_flag(c, "deep-iteration");
    d->metadata = !cli_flag(c, "skip-record-metadata");
    return compat_range(c, "max-bytes", 0, INT64_MAX, INT64_MAX, &d->max_bytes) &&
           compat_range(c, "max-message-size", 0, INT64_MAX, INT64_MAX, &d->max_batch);
}

static int run(struct cli *c)
{
    struct dump d = {.c = c, .terminal = isatty(STDOUT_FILENO)};
    int status = 0;
    if (!read_options(&d))
        return 1;
    mapping_continue_with_zeros();
    for (const char *p = cli_option(c, "files"); *(p += strspn(p, ",")); p += strcspn(p, ","))
        status |= dump_file(&d, arena_strndup(&c->arena, p, strcspn(p, ",")));
    (void)fflush(stdout);
    for (int i = 0; i < FINDINGS; i++) {
        (void)fputs(sbuf_cstr(&d.findings[i]), stderr);
        sbuf_free(&d.findings[i]);
    }
    sbuf_free(&d.line);
    sbuf_free(&d.key);
    sbuf_free(&d.value);
    return status | mapping_found_unreadable();
}

#define DECODERS "offsets-decoder transaction-log-decoder share-group-state-decoder cluster-metadata-decoder"

static const struct script_action ACTIONS[] = {{"", run, .needs = "files", .offline = true}, {0}};
static const struct script_rule RULES[] = {
    {RULE_ONE_OF, .options = DECODERS},
    {RULE_OVERRIDES, DECODERS, .others = "key-decoder-class value-decoder-class"},
    {0}};

const struct script kafka_dump_log = {"kafka-dump-log",
                                      "This tool prints the files of a log directory.",
                                      OPTIONS,
                                      ACTIONS,
                                      RULES,
                                      .longs = "max-bytes max-message-size",
                                      .unsupported = "remote-log-metadata-decoder"};
