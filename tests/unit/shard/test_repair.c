// A damaged segment is found, and repaired from another copy of the log.
#include "engine/batch/filler.h"
#include "engine/log/aborted.h"
#include "engine/log/clean/repair.h"
#include "tests/rig/shard.h"
#include "tests/unit/base/sample.h"

enum { BATCHES = 60, RECORDS = 4, SEGMENT_BATCHES = 24, STRAY_ABORT = 200 };

// The log as it was written, and where it is damaged.
static uint8_t *copy[BATCHES + 1];
static uint32_t batch_bytes;
static struct flip {
    uint32_t batch, byte;
    uint8_t mask;
} flip;
static enum { SOUND, SAME_DAMAGE, OTHER_EPOCH, LACKS_IT } source_is;
static uint32_t fetched;

static int fetch(struct repair_source *from, int64_t offset, int32_t last_epoch, const uint8_t **p,
                 uint32_t *n)
{
    static uint8_t response[4096];
    uint32_t i = (uint32_t)(offset / RECORDS);
    i += source_is == LACKS_IT && i == flip.batch;
    memcpy(response, copy[i], batch_bytes);
    if (source_is == SAME_DAMAGE && i == flip.batch)
        response[flip.byte] ^= flip.mask;
    if (source_is == OTHER_EPOCH)
        batch_set_leader_epoch(response, batch_leader_epoch(response) + 1);
    fetched++;
    *p = response;
    *n = batch_bytes;
    return 0;
}

static void write_log(struct broker *b)
{
    struct t_spec s = {.records = RECORDS, .value = 100, .timestamp = 1000};
    struct log_config c = t_log_config();
    struct shard_fetch_part fp;
    free(t_batch(b, &s, &batch_bytes));
    c.segment_bytes = SEGMENT_BATCHES * batch_bytes;
    c.index_interval_bytes = 3 * batch_bytes;
    assert_int_equal(t_open(b, 0, "rot", 1, &c), 0);
    for (int i = 0; i < BATCHES; i++) {
        assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
        free(copy[i]);
        copy[i] = t_fetch(b, 0, 0, (int64_t)i * RECORDS, 1 << 20, 0, &fp);
    }
}

static void damage_disk(struct broker *b)
{
    char path[400];
    uint32_t place = flip.batch % SEGMENT_BATCHES;
    uint8_t byte = copy[flip.batch][flip.byte] ^ flip.mask;
    snprintf(path, sizeof(path), "%s/rot-0/%020u.log", b->dir, (flip.batch - place) * RECORDS);
    assert_int_equal(sim_disk_poke(b->host, path, place * batch_bytes + flip.byte, &byte, 1), 0);
}

// The first damaged segment, after a check of all; or NULL.
static struct segment *find_damage(struct broker *b)
{
    struct log *l = t_log(b, 0, 0);
    int64_t bounds[16];
    for (uint32_t n = log_segment_bounds(l, INT64_MAX, bounds, SL_ARRAY_LEN(bounds)); n-- > 1;)
        assert_in_range(log_check_segment(log_segment_at(l, bounds[n])), 0, 1);
    return log_doubted_segment(l, -1);
}

static int repair_segment(struct broker *b, const struct segment *s, struct repair_source from)
{
    struct compactor *c = compactor_create(b->r, &(struct compactor_config){.bytes_per_second = 1e300});
    fetched = 0;
    int rc = log_repair(t_log(b, 0, 0), s->base_offset, c, &from);
    compactor_destroy(c);
    return rc;
}

static int repair(struct broker *b)
{
    const struct segment *s = find_damage(b);
    assert_non_null(s);
    assert_int_equal(s->base_offset, flip.batch / SEGMENT_BATCHES * SEGMENT_BATCHES * RECORDS);
    if (flip.byte / 4 != BATCH_LEADER_EPOCH / 4)
        assert_int_equal(s->damage.ranges->position, flip.batch % SEGMENT_BATCHES * batch_bytes);
    return repair_segment(b, s, (struct repair_source){.fetch = fetch});
}

static void expect_whole(struct broker *b)
{
    assert_null(find_damage(b));
    t_verify_all(b, false);
}

static void repair_soundly(struct broker *b)
{
    source_is = SOUND;
    assert_int_equal(repair(b), 1);
    assert_in_range(fetched, 0, 5); // up to the next index entry at most
    expect_whole(b);
    assert_int_equal(t_produce(b, 0, 0, &(struct t_spec){.records = 1, .value = 10, .timestamp = 1000}, NULL),
                     0);
}

static void play(struct flip f, void (*fn)(struct broker *b))
{
    static struct broker b;
    flip = f;
    t_sim(&b, 1 + f.byte);
    b.cfg.compactor.bytes_per_second = 1e300;
    t_boot_ok(&b);
    t_run(&b, write_log);
    assert_int_equal(t_stop(&b), 0);
    damage_disk(&b);
    t_boot_ok(&b);
    t_run(&b, fn);
    t_crash(&b, true);
    t_boot_ok(&b);
    t_run(&b, expect_whole);
    assert_int_equal(t_stop(&b), 0);
    t_down(&b);
}

static void repairs_any_byte(void **state)
{
    for (uint32_t byte = 0; byte < BATCH_HEADER_SIZE + 2; byte += sample_of(4, 1))
        play((struct flip){.batch = 1 + byte % 40, .byte = byte, .mask = 0x10}, repair_soundly);
    play((struct flip){.batch = 23, .byte = 200, .mask = 1}, repair_soundly); // the last of its segment
    play((struct flip){.batch = 24, .byte = 200, .mask = 1}, repair_soundly); // the first
    play((struct flip){.batch = 50, .byte = 200, .mask = 1}, repair_soundly); // in the active one
}

static void refuse_bad_copies(struct broker *b)
{
    uint64_t size = log_size_bytes(t_log(b, 0, 0));
    for (source_is = SAME_DAMAGE; source_is <= LACKS_IT; source_is++) {
        assert_int_equal(repair(b), -ENODATA);
        assert_int_equal(log_size_bytes(t_log(b, 0, 0)), size);
    }
    repair_soundly(b);
}

static void takes_only_sound_copies(void **state)
{
    play((struct flip){.batch = 9, .byte = 200, .mask = 1}, refuse_bad_copies);
}

static void read_at_damage(struct broker *b)
{
    struct shard_fetch_part fp;
    free(t_fetch(b, 0, 0, (int64_t)flip.batch * RECORDS, 1 << 20, 0, &fp));
    assert_int_equal(fp.error, KERR_KAFKA_STORAGE_ERROR);
    fiber_sleep(T_SECOND);
    assert_int_equal(metrics_value(b->metrics, METRIC_SEGMENTS_DAMAGED), 1);
    repair_soundly(b);
}

// A batch whose base offset has become lower must not be passed over.
static void readers_notice(void **state)
{
    play((struct flip){.batch = 9, .byte = 200, .mask = 1}, read_at_damage);
    play((struct flip){.batch = 9, .byte = 7, .mask = 0x20}, read_at_damage);
    play((struct flip){.batch = 9, .byte = BATCH_MAGIC, .mask = 0x40}, read_at_damage);
}

// The source lacks a batch that only the length of a fetched one leads to.
static void repair_beside_other_damage(struct broker *b)
{
    uint8_t noise[BATCH_HEADER_SIZE];
    char path[400];
    memset(noise, 0xa5, sizeof(noise));
    snprintf(path, sizeof(path), "%s/rot-0/%020d.log", b->dir, 0);
    for (uint64_t batch = 9; batch <= 11; batch += 2)
        assert_int_equal(sim_disk_poke(b->host, path, batch * batch_bytes, noise, sizeof(noise)), 0);
    const struct segment *s = find_damage(b);
    flip = (struct flip){.batch = 10, .byte = 200, .mask = 1};
    source_is = SAME_DAMAGE;
    assert_true(s->damage.ranges->upto > (int64_t)flip.batch * RECORDS);
    assert_int_equal(repair_segment(b, s, (struct repair_source){.fetch = fetch}), 1);
}

static void neighbours_on_two_replicas(void **state)
{
    play((struct flip){.batch = 9, .byte = BATCH_MAGIC, .mask = 0x40}, repair_beside_other_damage);
}

// The value of a record whose header is lost holds a valid batch, which would fit in.
static void ignore_embedded_batch(struct broker *b)
{
    uint8_t bytes[BATCH_HEADER_SIZE + 8 + FILLER_BYTES_MAX] = {0};
    char path[400];
    filler_make(bytes + BATCH_HEADER_SIZE + 8, (int64_t)flip.batch * RECORDS + 1, RECORDS - 1, 1000);
    snprintf(path, sizeof(path), "%s/rot-0/%020d.log", b->dir, 0);
    assert_int_equal(sim_disk_poke(b->host, path, (uint64_t)flip.batch * batch_bytes, bytes, sizeof(bytes)),
                     0);
    assert_int_equal(find_damage(b)->damage.ranges->end, (flip.batch + 1) * batch_bytes);
    repair_soundly(b);
}

static void a_value_is_no_batch(void **state)
{
    play((struct flip){.batch = 9}, ignore_embedded_batch);
}

// The source's log differs from the batch after the first damaged one on.
static int fetch_diverged(struct repair_source *from, int64_t offset, int32_t last_epoch, const uint8_t **p,
                          uint32_t *n)
{
    int64_t divergence = (int64_t)(flip.batch + 1) * RECORDS;
    source_is = offset < divergence ? SOUND : OTHER_EPOCH;
    return offset > divergence ? -ESTALE : fetch(from, offset, last_epoch, p, n);
}

// No truncation follows, because a replica that has those records becomes the leader.
static void repair_under_two_leaders(struct broker *b)
{
    struct shard_fetch_part fp;
    struct repair_source diverged = {.fetch = fetch_diverged};
    assert_int_equal(repair_segment(b, find_damage(b), diverged), 1);
    for (uint32_t i = 0; i < 2; i++) {
        free(t_fetch(b, 0, 0, (int64_t)(flip.batch + i) * RECORDS, 1, 0, &fp));
        assert_int_equal(fp.error != 0, i);
    }
    assert_int_equal(repair_segment(b, find_damage(b), diverged), -ESTALE);
    flip.batch++;
    repair_soundly(b);
}

static void damage_next_and_repair(struct broker *b)
{
    flip.batch++;
    damage_disk(b);
    flip.batch--;
    repair_under_two_leaders(b);
}

static void diverged_offsets_stay_damaged(void **state)
{
    play((struct flip){.batch = 9, .byte = BATCH_MAGIC, .mask = 0x40}, damage_next_and_repair);
}

// The log's epochs are wrong for the first segment's last batches, beside real damage.
static void serve_despite_epochs(struct broker *b)
{
    struct shard_fetch_part fp;
    struct epoch_cache *epochs = log_epochs(t_log(b, 0, 0));
    assert_int_equal(epoch_cache_assign(epochs, epoch_cache_latest(epochs), 80), 1);
    for (int i = 0; i < 2; i++) {
        free(t_fetch(b, 0, 0, 80, 1, 0, &fp));
        assert_int_equal(fp.error, i ? 0 : KERR_KAFKA_STORAGE_ERROR);
        fiber_sleep(T_SECOND);
    }
    assert_int_equal(find_damage(b)->damage.ranges_n, 1);
    repair_soundly(b);
}

static void wrong_epochs_cost_no_records(void **state)
{
    play((struct flip){.batch = 9, .byte = 200, .mask = 1}, serve_despite_epochs);
}

// ---- drawn damage -------------------------------------------------------------------------------------------------------------
static void segment_file(const struct broker *b, uint32_t number, char path[400])
{
    (void)snprintf(path, 400, "%s/rot-0/%020u.log", b->dir, number * SEGMENT_BATCHES * RECORDS);
}

static void draw_damage(struct broker *b)
{
    static const uint8_t ZEROS[1500];
    char path[400];
    uint32_t batch = (uint32_t)sl_rand_below(&b->rand, BATCHES), kind = (uint32_t)sl_rand_below(&b->rand, 8);
    uint32_t byte = (uint32_t)sl_rand_below(&b->rand, kind < 3 ? BATCH_CRC : batch_bytes);
    byte = kind == 0 ? 7 : byte; // an offset that stays plausible
    uint64_t pos = (uint64_t)(batch % SEGMENT_BATCHES) * batch_bytes + byte;
    uint8_t flipped = copy[batch][byte] ^ (uint8_t)(1 << sl_rand_below(&b->rand, 8));
    segment_file(b, batch / SEGMENT_BATCHES, path);
    if (kind < 4) {
        assert_int_equal(sim_disk_poke(b->host, path, pos, &flipped, 1), 0);
    } else if (kind == 4) {
        uint64_t n =
            SL_MIN(sl_rand_below(&b->rand, sizeof(ZEROS)) + 1, (uint64_t)sim_disk_size(b->host, path) - pos);
        assert_int_equal(sim_disk_poke(b->host, path, pos, ZEROS, n), 0);
    } else if (kind == 5) {
        assert_int_equal(sim_disk_break(b->host, path, pos), 0);
    } else if (kind == 6) {
        io_file file = fio_open(path, IO_RDWR, 0);
        assert_int_equal(fio_ftruncate(file, pos), 0);
        fio_close(file);
    } else {
        assert_int_equal(fio_unlink(path, false), 0);
    }
}

static bool is_named(struct broker *b, int64_t offset)
{
    const struct segment_damage *d = &log_segment_at(t_log(b, 0, 0), offset)->damage;
    return d->ranges_n && d->ranges->from <= offset && offset < d->ranges[d->ranges_n - 1].upto;
}

// Each fetch fails, or returns the batches as they were written. After a check, only those fail that the broker names.
static void fetch_each(struct broker *b, bool checked)
{
    uint32_t first = (uint32_t)sl_rand_below(&b->rand, BATCHES);
    for (uint32_t k = 0; k < BATCHES; k++) {
        struct shard_fetch_part fp;
        uint32_t i = (first + k) % BATCHES;
        int64_t offset = (int64_t)i * RECORDS + (int64_t)sl_rand_below(&b->rand, 2);
        uint8_t *got = t_fetch(b, 0, 0, offset, 1 + (uint32_t)sl_rand_below(&b->rand, 2000), 0, &fp);
        assert_true(fp.error ? !checked || is_named(b, offset) : fp.bytes >= batch_bytes);
        struct batch_info info;
        int rc = 0;
        for (uint32_t at = 0; at < fp.bytes && !(rc = stored_parse(got + at, fp.bytes - at, &info));
             at += info.size)
            assert_memory_equal(got + at, copy[i++], batch_bytes);
        assert_int_not_equal(rc, -EBADMSG); // clients drop an incomplete last batch
        free(got);
    }
}

static void append_one(struct broker *b)
{
    static uint8_t stored[1024];
    struct t_append x;
    uint8_t *batch =
        t_batch(b, &(struct t_spec){.records = RECORDS, .value = 100, .timestamp = 1000}, &batch_bytes);
    copy[BATCHES] = memcpy(stored, batch, batch_bytes);
    t_append_start(b, &x, 0, 0, batch, batch_bytes, RECORDS, -1);
    assert_int_equal(t_append_end(b, &x), 0);
    batch_set_base_offset(stored, (int64_t)BATCHES * RECORDS);
    batch_set_leader_epoch(stored, epoch_cache_latest(log_epochs(t_log(b, 0, 0))));
}

static void survive_damage(struct broker *b)
{
    draw_damage(b);
    if (sl_rand_below(&b->rand, 2))
        fetch_each(b, false);
    append_one(b);
    fetch_each(b, false);
    fiber_sleep(T_SECOND);
    fetch_each(b, true);
    source_is = SOUND;
    const struct segment *s = find_damage(b);
    if (s)
        assert_int_equal(repair_segment(b, s, (struct repair_source){.fetch = fetch}), 1);
    fetch_each(b, true);
    fiber_sleep(T_SECOND);
    assert_int_equal(metrics_value(b->metrics, METRIC_SEGMENTS_UNREPAIRED), 0);
}

static void drawn_damage(void **state)
{
    for (uint32_t seed = 0; seed < sample_of(60, 400); seed++)
        play((struct flip){.byte = seed}, survive_damage);
}

// ---- missing and given up -----------------------------------------------------------------------------------------------------
static void empty_two_segments(struct broker *b)
{
    char path[400];
    segment_file(b, 0, path);
    assert_int_equal(fio_write_file(path, copy[0], batch_bytes), 0);
    segment_file(b, 1, path);
    assert_int_equal(fio_unlink(path, false), 0);
}

// The list of aborted transactions has an entry that only a scan of the batches removes.
static void fill_first_segment(struct broker *b)
{
    struct log *l = t_log(b, 0, 0);
    log_aborted_add(
        l, &(struct producer_completed){.producer_id = 7, .last_offset = STRAY_ABORT, .aborted = true});
    assert_int_equal(log_aborted_rewrite_active(l), 0);
    log_segment_at(l, 0)->damage.lacks_end = true;
    struct log_config c = *log_get_config(l), expiring = c;
    expiring.deletes = true;
    expiring.retention_bytes = -1;
    expiring.retention_ms = 60000;
    struct segment *young = log_segment_at(l, INT64_MAX);
    int64_t newest = young->max_timestamp;
    young->max_timestamp = reactor_wall_ms(b->r);
    log_set_config(l, &expiring);
    assert_int_equal(log_retain(l), 0); // the missing records may be as young as those after them
    log_set_config(l, &c);
    young->max_timestamp = newest;
    source_is = SOUND;
    assert_int_equal(repair_segment(b, find_damage(b), (struct repair_source){.fetch = fetch}), 1);
    assert_non_null(log_aborted_at(l, STRAY_ABORT));
}

static void fill_gap(struct broker *b)
{
    struct shard_fetch_part fp;
    struct log *l = t_log(b, 0, 0);
    int64_t gap = (int64_t)SEGMENT_BATCHES * RECORDS;
    assert_null(log_aborted_at(l, STRAY_ABORT));
    log_segment_at(l, gap)->damage.lacks_end = true;
    free(t_fetch(b, 0, 0, gap, 1 << 20, 0, &fp));
    assert_int_equal(fp.error, KERR_KAFKA_STORAGE_ERROR);
    source_is = SOUND;
    for (const struct segment *s; (s = find_damage(b));)
        assert_int_equal(repair_segment(b, s, (struct repair_source){.fetch = fetch}), 1);
    assert_int_equal(log_segment_count(l), 3);
}

static void a_gap_of_several_segments(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, write_log);
    assert_int_equal(t_stop(b), 0);
    t_between_lives(b, empty_two_segments);
    t_boot_ok(b);
    t_run(b, fill_first_segment);
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b);
    t_run(b, fill_gap);
    t_crash(b, true);
    t_boot_ok(b);
    t_run(b, expect_whole);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(a_gap_of_several_segments, 1)

static int16_t fetch_committed(struct broker *b)
{
    struct t_call call;
    struct shard_fetch_part fp = {
        .topic_id = b->topics[0].id, .max_bytes = 1, .current_leader_epoch = -1, .last_fetched_epoch = -1};
    struct shard_fetch f = {
        .parts = &fp, .n = 1, .max_bytes = 1, .min_one = true, .read_committed = true, .owner = &call};
    t_ask(b, SHARD_FETCH, &f, &call);
    if (f.pins)
        t_settle(b, f.pins, 0);
    return fp.error;
}

// The known entries stay, because giving up a marker needs its entry.
static void refuse_committed(struct broker *b)
{
    struct shard_fetch_part fp;
    assert_int_equal(fetch_committed(b), KERR_KAFKA_STORAGE_ERROR);
    fiber_sleep(30 * T_SECOND);
    assert_int_equal(fetch_committed(b), KERR_KAFKA_STORAGE_ERROR);
    assert_int_equal(metrics_value(b->metrics, METRIC_SEGMENTS_UNREPAIRED), 1);
    assert_non_null(log_aborted_at(t_log(b, 0, 0), STRAY_ABORT));
    free(t_fetch(b, 0, 0, 0, 1, 0, &fp));
    assert_int_equal(fp.error, 0);
}

static void retry_after_repair(struct broker *b)
{
    refuse_committed(b);
    assert_int_equal(repair(b), 1);
    fiber_sleep(100 * T_SECOND);
    assert_null(log_aborted_at(t_log(b, 0, 0), STRAY_ABORT));
    assert_int_equal(fetch_committed(b), 0);
}

// A damaged header keeps the aborted transactions of a filled gap from being read, also at a start.
static void unread_aborts_outlast_restarts(struct broker *b)
{
    flip = (struct flip){.batch = 9, .byte = BATCH_MAGIC, .mask = 0x40};
    t_boot_ok(b);
    t_run(b, write_log);
    assert_int_equal(t_stop(b), 0);
    t_between_lives(b, empty_two_segments);
    t_boot_ok(b);
    t_run(b, fill_first_segment);
    assert_int_equal(t_stop(b), 0);
    damage_disk(b);
    t_boot_ok(b);
    t_run(b, refuse_committed);
    t_crash(b, true);
    t_boot_ok(b);
    t_run(b, retry_after_repair);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(unread_aborts_outlast_restarts, 1)

static int give_up(struct broker *b, int64_t from, int64_t upto)
{
    struct log_config c = *log_get_config(t_log(b, 0, 0));
    c.give_up = (struct offset_range){.from = from, .upto = upto};
    log_set_config(t_log(b, 0, 0), &c);
    return repair_segment(b, find_damage(b), (struct repair_source){0});
}

static void drop_given_up(struct broker *b)
{
    struct shard_fetch_part fp;
    struct producer_marker marker;
    int64_t offset = (int64_t)flip.batch * RECORDS;
    assert_int_equal(give_up(b, offset + 1, offset + RECORDS), -ENODATA);
    log_aborted_add(t_log(b, 0, 0),
                    &(struct producer_completed){.producer_id = 7, .last_offset = offset, .aborted = true});
    assert_int_equal(give_up(b, offset, offset + RECORDS), 1);
    assert_null(find_damage(b));
    uint8_t *got = t_fetch(b, 0, 0, offset, 1 << 20, 0, &fp);
    assert_int_equal(producer_marker_parse(got, fp.bytes, &marker), 1);
    assert_true(marker.producer_id == 7 && !marker.commit && log_aborted_at(t_log(b, 0, 0), offset));
    assert_int_equal(batch_producer_id(got + batch_size(got)), FILLER_PRODUCER_ID);
    free(got);
}

static void fillers_keep_aborts(struct broker *b)
{
    flip = (struct flip){.batch = 9, .byte = 200, .mask = 1};
    t_boot_ok(b);
    t_run(b, write_log);
    assert_int_equal(t_stop(b), 0);
    damage_disk(b);
    t_boot_ok(b);
    t_run(b, drop_given_up);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(fillers_keep_aborts, 1)

static char advice[2048];

static void keep_advice(void *ctx, enum sl_log_level level, const char *line, size_t len)
{
    if (!strstr(advice, "a metadata file is damaged"))
        snprintf(advice, sizeof(advice), "%.*s", (int)len, line);
}

static void write_metadata(struct broker *b)
{
    struct log_config c = t_log_config();
    assert_int_equal(t_open(b, 0, "__cluster_metadata", 1, &c), 0);
    assert_int_equal(t_produce(b, 0, 0, &(struct t_spec){.records = RECORDS, .value = 100}, NULL), 0);
}

static void read_damaged_metadata(struct broker *b)
{
    char path[400];
    struct shard_fetch_part fp;
    snprintf(path, sizeof(path), "%s/__cluster_metadata-0/%020d.log", b->dir, 0);
    assert_int_equal(sim_disk_poke(b->host, path, 200, "damage", 6), 0);
    sl_log_set_sink(keep_advice, NULL);
    free(t_fetch(b, 0, 0, 0, 1 << 20, 0, &fp));
    fiber_sleep(UINT64_C(1000000000));
    sl_log_set_sink(t_sink, NULL);
}

static void metadata_cannot_be_given_up(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, write_metadata);
    assert_int_equal(t_stop(b), 0);
    t_boot_ok(b);
    t_run(b, read_damaged_metadata);
    assert_int_equal(t_stop(b), 0);
    assert_null(strstr(advice, "give.up"));
    assert_non_null(strstr(advice, "replaced from memory"));
}
T_SIM(metadata_cannot_be_given_up, 1)

// ---- a log with gaps ----------------------------------------------------------------------------------------------------------
// A mirror of a compacted topic, whose batches begin STRIDE offsets apart. It is damaged after its policy has become `delete`.
enum { STRIDE = 10, SPARSE = 8 };

static int fetch_sparse(struct repair_source *from, int64_t offset, int32_t last_epoch, const uint8_t **p,
                        uint32_t *n)
{
    static uint8_t response[SPARSE * 1024];
    *p = response;
    *n = 0;
    for (uint32_t i = 0; i < SPARSE; i++) {
        if (i * STRIDE + RECORDS <= offset || (source_is == LACKS_IT && i == flip.batch))
            continue;
        memcpy(response + *n, copy[i], batch_bytes);
        *n += batch_bytes;
    }
    return 0;
}

static void write_sparse(struct broker *b)
{
    struct t_spec s = {.records = RECORDS, .value = 100, .timestamp = 1000};
    struct log_config c = t_log_config();
    c.mirror = c.compacted = true;
    c.max_compaction_lag_ms = INT64_MAX;
    assert_int_equal(t_open(b, 0, "rot", 1, &c), 0);
    for (int64_t i = 0; i < SPARSE; i++) {
        struct t_call call;
        free(copy[i]);
        copy[i] = t_batch(b, &s, &batch_bytes);
        batch_set_base_offset(copy[i], i * STRIDE);
        struct shard_condition at = {.expected_end = i ? (i - 1) * STRIDE + RECORDS : 0, .mirror = true};
        struct shard_append_part part = {
            .topic_id = b->topics[0].id, .records = copy[i], .bytes = (int32_t)batch_bytes, .at = &at};
        struct shard_append a = {.parts = &part, .n = 1, .acks = -1, .api_version = 13, .owner = &call};
        t_ask(b, SHARD_APPEND, &a, &call);
        assert_int_equal(part.error, 0);
    }
    b->topics[0].config.compacted = false;
}

static void repair_sparse(struct broker *b)
{
    struct log *l = t_log(b, 0, 0);
    struct repair_source from = {.fetch = fetch_sparse};
    struct compactor *c = compactor_create(b->r, &(struct compactor_config){.bytes_per_second = 1e300});
    log_set_first_dirty(l, 0); // as after a crash, or on a replica that was added later
    assert_non_null(find_damage(b));
    source_is = LACKS_IT;
    assert_int_equal(log_repair(l, 0, c, &from), -ENODATA);
    source_is = SOUND;
    assert_int_equal(log_repair(l, 0, c, &from), 1);
    assert_null(find_damage(b));
    assert_int_equal(log_size_bytes(l), SPARSE * batch_bytes);
    compactor_destroy(c);
}

static void repairs_between_gaps(void **state)
{
    static struct broker b;
    for (uint32_t i = 0; i < SPARSE; i += 3 + (i > 0)) { // the first, one in the middle, and the last
        flip = (struct flip){.batch = i, .byte = 200, .mask = 1};
        t_sim(&b, 1 + i);
        t_boot_ok(&b);
        t_run(&b, write_sparse);
        assert_int_equal(t_stop(&b), 0);
        damage_disk(&b);
        t_boot_ok(&b);
        t_run(&b, repair_sparse);
        assert_int_equal(t_stop(&b), 0);
        t_down(&b);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(repairs_any_byte),
        cmocka_unit_test(takes_only_sound_copies),
        cmocka_unit_test(readers_notice),
        cmocka_unit_test(wrong_epochs_cost_no_records),
        cmocka_unit_test(neighbours_on_two_replicas),
        cmocka_unit_test(a_value_is_no_batch),
        cmocka_unit_test(diverged_offsets_stay_damaged),
        cmocka_unit_test(drawn_damage),
        T_SIM_ENTRY(a_gap_of_several_segments),
        T_SIM_ENTRY(unread_aborts_outlast_restarts),
        T_SIM_ENTRY(fillers_keep_aborts),
        T_SIM_ENTRY(metadata_cannot_be_given_up),
        cmocka_unit_test(repairs_between_gaps),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
