// Segments in the files of expired ones (engine/log/reuse.h): which files are taken, how long their bytes live, and that none of those
// is taken for a record (S19). All batches have one size, so an old one begins exactly at a reused segment's end.
#include "tests/rig/shard.h"

#include <linux/magic.h>
#include <sys/vfs.h>

#include "engine/base/file_names.h"
#include "engine/base/text.h"
#include "engine/io/space.h"
#include "engine/shard/space/disk_space.h"
#include "tests/rig/log_inside.h"
#include "tests/unit/shard/three_replicas.h"

enum { BATCH = 4096, VALUE = BATCH - 70, BATCHES = 16, SEGMENT = BATCHES * BATCH };
enum { FULL = 4 }; // segments that a test begins with
enum { DELAY_MS = 200, DEADLINE_MS = 60000, TICKS_MS = 3000, PATH_BYTES = 600 };

// The first segment, which expires.
static struct {
    uint64_t inode;
    int64_t max_timestamp;
    uint8_t tail[32]; // drawn bytes of its last value
} first;
static int64_t last_ms; // each batch gets a later timestamp
static int variant;

// ---- looking --------------------------------------------------------------------------------------------------------------
static struct log *the_log(struct broker *b)
{
    return t_log(b, 0, 0);
}

static struct log_segments segments(struct broker *b)
{
    struct log_segments x;
    log_get_segments(the_log(b), &x);
    return x;
}

static uint64_t reused(struct broker *b)
{
    return metrics_value(b->metrics, METRIC_SEGMENTS_REUSED);
}

static uint64_t waiting(struct broker *b)
{
    return metrics_value(b->metrics, METRIC_REUSE_WAITING_BYTES);
}

static void segment_file(struct broker *b, int64_t base, char path[PATH_BYTES])
{
    (void)snprintf(path, PATH_BYTES, "%s/replica-0/%020lld.log", b->dir, (long long)base);
}

static struct io_stat stat_of(struct broker *b, int64_t base)
{
    char path[PATH_BYTES];
    struct io_stat st;
    segment_file(b, base, path);
    assert_int_equal(fio_stat(path, &st), 0);
    return st;
}

// Of a simulated disk, without the journal.
struct survey {
    struct sim_host *host;
    uint32_t deleted, markers;
    uint32_t old; // files with the first segment's last bytes
};

static void survey_file(void *arg, const char *file, uint64_t size)
{
    static uint8_t bytes[2 * SEGMENT];
    struct survey *s = arg;
    if (strstr(file, "sluice.journal.d"))
        return;
    int64_t n = sim_disk_read(s->host, file, 0, bytes, sizeof(bytes));
    assert_true(n >= 0);
    s->deleted += text_ends_with(file, ".log.deleted");
    s->markers += text_ends_with(file, REUSED_SUFFIX);
    s->old += memmem(bytes, (size_t)n, first.tail, sizeof(first.tail)) != NULL;
}

static struct survey survey(struct broker *b)
{
    struct survey s = {.host = b->host};
    sim_disk_walk(b->host, b->dir, survey_file, &s);
    return s;
}

static void nothing_is_left(struct broker *b)
{
    struct survey s = survey(b);
    assert_int_equal(s.old, 0);
    assert_int_equal(s.deleted, 0);
    assert_int_equal(s.markers, 0);
}

// ---- writing --------------------------------------------------------------------------------------------------------------
static void wait_ms(uint64_t ms)
{
    fiber_sleep(ms * MS);
}

static struct t_spec spec_at(int64_t ms)
{
    return (struct t_spec){.records = 1, .value = VALUE, .timestamp = ms};
}

static int64_t next_ms(struct broker *b)
{
    last_ms = SL_MAX(last_ms + 1, reactor_wall_ms(b->r));
    return last_ms;
}

// A response of the leader.
static void feed(struct broker *b, const uint8_t *batch, uint32_t n, int64_t end, int64_t start)
{
    struct follower_position at;
    int rc;
    follower_append(part_of(b), batch, n, end, start);
    while ((rc = follower_position(part_of(b), &at)) == -EBUSY)
        wait_ms(1);
    assert_int_equal(rc, 0);
    assert_int_equal(at.offset, end);
}

static void replicate(struct broker *b, int64_t offset, int64_t ms)
{
    struct t_spec s = spec_at(ms);
    uint32_t n;
    uint8_t *batch = t_batch(b, &s, &n);
    batch_set_base_offset(batch, offset);
    batch_set_leader_epoch(batch, role.leader_epoch);
    feed(b, batch, n, offset + 1, ends_of(b).log_start);
    t_claim(b, &(struct t_append){.part.base_offset = offset, .records = 1, .hash = t_hash(batch, n)});
    free(batch);
}

static void append_at_ms(struct broker *b, int64_t ms)
{
    struct t_spec s = spec_at(ms);
    if (b->cfg.clustered)
        replicate(b, ends_of(b).appended_end, ms);
    else
        assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
}

static void append(struct broker *b, uint32_t batches)
{
    while (batches--)
        append_at_ms(b, next_ms(b));
}

// A follower has to lead to be read.
static void lead_alone(struct broker *b)
{
    role.leader_epoch++;
    in_sync(b, false, false);
    wait_ms(DELAY_MS);
}

static void verify(struct broker *b)
{
    if (b->cfg.clustered)
        lead_alone(b);
    t_verify_all(b, false);
    if (b->cfg.clustered)
        replica_follow(part_of(b), ++role.leader_epoch);
}

static void write_back(struct broker *b)
{
    assert_int_equal(log_write_back(the_log(b), true), 0);
}

static void configure(struct broker *b, struct log_config c)
{
    log_set_config(the_log(b), &c);
    b->topics[0].config = c;
}

// FULL segments, of which the last is the active one: the next batch rolls.
static void fill(struct broker *b)
{
    struct log_config c = t_log_config();
    char path[PATH_BYTES];
    uint8_t *bytes;
    size_t n;
    c.segment_bytes = SEGMENT;
    c.retention_ms = c.retention_bytes = -1;
    c.deletes = true;
    c.file_delete_delay_ms = DELAY_MS;
    if (b->cfg.clustered) {
        begin(b);
        configure(b, c);
        replica_follow(part_of(b), role.leader_epoch);
    } else {
        assert_int_equal(t_open(b, 0, "replica", 1, &c), 0);
    }
    last_ms = 0;
    append(b, BATCHES);
    first.max_timestamp = last_ms;
    wait_ms(b->w ? 1000 : 0);
    append(b, (FULL - 1) * BATCHES);
    write_back(b);
    assert_int_equal(log_size_bytes(the_log(b)), FULL * SEGMENT);
    first.inode = stat_of(b, 0).inode;
    segment_file(b, 0, path);
    assert_int_equal(fio_read_file(path, SEGMENT, &bytes, &n), 0);
    memcpy(first.tail, bytes + n - 2 * sizeof(first.tail), sizeof(first.tail));
    free(bytes);
}

// One check of retention with these limits, as the shard's own. It has to remove `n` segments.
static void retain(struct broker *b, int64_t ms, int64_t bytes, uint32_t n)
{
    struct log_config before = b->topics[0].config;
    uint32_t had = segments(b).n;
    t_log_assume_retention(the_log(b), ms, bytes);
    assert_true((b->cfg.clustered ? log_retain_following : log_retain)(the_log(b)) >= 0);
    assert_int_equal(segments(b).n, had - n);
    t_log_assume_retention(the_log(b), before.retention_ms, before.retention_bytes);
    t_forget(b, 0, 0, ends_of(b).log_start);
    upkeep_trash_later(b->s);
}

static void expire(struct broker *b, uint32_t n)
{
    retain(b, -1, (int64_t)log_size_bytes(the_log(b)) - n * SEGMENT, n);
}

static void pass_delay(struct broker *b)
{
    wait_ms(b->w ? TICKS_MS : 2 * DELAY_MS);
}

// The next segment gets a quarter of its batches.
static void expect_reuse(struct broker *b)
{
    uint64_t before = waiting(b);
    append(b, BATCHES / 4);
    write_back(b);
    assert_int_equal(reused(b), 1);
    assert_int_equal(waiting(b), before - SEGMENT);
    assert_int_equal(stat_of(b, segments(b).base).inode, first.inode);
    assert_int_equal(stat_of(b, segments(b).base).size, SEGMENT);
    assert_true(!b->w || (survey(b).markers == 1 && survey(b).old == 1));
    t_cool(b, 0, 0);
    verify(b);
}

static void expect_no_reuse(struct broker *b)
{
    uint32_t had = segments(b).n;
    append(b, 1);
    assert_int_equal(segments(b).n, had + 1);
    assert_int_equal(reused(b), 0);
    verify(b);
}

static void leave_waiting(struct broker *b, uint32_t n)
{
    fill(b);
    expire(b, n);
    pass_delay(b);
    assert_int_equal(waiting(b), n * SEGMENT);
}

static void half_overwrite(struct broker *b)
{
    leave_waiting(b, 1);
    expect_reuse(b);
}

// ---- lives ----------------------------------------------------------------------------------------------------------------
static const struct reuse_config AMPLE = {.bytes = FULL * SEGMENT, .ns = (uint64_t)DEADLINE_MS * MS};

static struct broker *up(void (*world)(struct broker *, uint64_t), struct reuse_config reuse, bool follows)
{
    struct broker *b = malloc(sizeof(*b));
    world(b, 1 + (uint64_t)variant);
    b->cfg.reuse = reuse;
    b->cfg.clustered = b->cfg.journal.clustered = follows;
    t_boot_ok(b);
    return b;
}

static void down(struct broker *b)
{
    assert_int_equal(t_stop(b), 0);
    if (b->w)
        nothing_is_left(b);
    t_down(b);
    free(b);
}

// The records outlast a crash.
static void play_on(struct broker *b, void (*fn)(struct broker *b))
{
    t_run(b, fn);
    t_crash(b, true);
    t_boot_ok(b);
    t_run(b, verify);
    down(b);
}

static void play(void (*fn)(struct broker *b))
{
    play_on(up(t_sim, AMPLE, false), fn);
}

// ---- which files ----------------------------------------------------------------------------------------------------------
static void by_size(struct broker *b)
{
    half_overwrite(b);
    int64_t base = segments(b).base;
    append(b, BATCHES / 4);
    assert_int_equal(t_log_roll(the_log(b)), 0);
    write_back(b);
    pass_delay(b);
    assert_int_equal(stat_of(b, base).size, SEGMENT / 2);
    assert_int_equal(metrics_value(b->metrics, METRIC_SEGMENTS_REUSED), 1);
    if (b->w)
        nothing_is_left(b);
}

static void by_time(struct broker *b)
{
    fill(b);
    retain(b, reactor_wall_ms(b->r) - first.max_timestamp - 1, -1, 1);
    pass_delay(b);
    assert_int_equal(waiting(b), SEGMENT);
    expect_reuse(b);
}

static void expired_file_is_reused(void **state)
{
    play(by_size);
    play(by_time);
    struct broker *b = up(t_sim, AMPLE, false);
    t_run(b, half_overwrite);
    down(b); // a clean stop truncates it
}

static void none_waits(struct broker *b)
{
    pass_delay(b);
    assert_int_equal(waiting(b), 0);
    nothing_is_left(b);
    expect_no_reuse(b);
}

static void deleted_on_request(struct broker *b)
{
    fill(b);
    t_log_assume_retention(the_log(b), DEADLINE_MS, FULL * SEGMENT);
    assert_int_equal(t_delete_records(b, BATCHES, NULL), 0);
    assert_true(log_retain(the_log(b)) >= 0);
    upkeep_trash_later(b->s);
    t_forget(b, 0, 0, BATCHES);
    none_waits(b);
}

static void compacted(struct broker *b)
{
    fill(b);
    struct log_config c = b->topics[0].config;
    c.compacted = true;
    configure(b, c);
    expire(b, 1);
    pass_delay(b);
    c.compacted = false; // these records have no keys
    configure(b, c);
    none_waits(b);
}

static void within_delay(struct broker *b)
{
    fill(b);
    struct log_config c = b->topics[0].config;
    c.file_delete_delay_ms = 2 * TICKS_MS;
    configure(b, c);
    expire(b, 1);
    wait_ms(TICKS_MS);
    assert_int_equal(waiting(b), 0);
    expect_no_reuse(b);
    append(b, BATCHES - 1);
    wait_ms(2 * TICKS_MS);
    expect_reuse(b);
}

static void expires_for_good(struct broker *b)
{
    fill(b);
    expire(b, 1);
    none_waits(b);
}

static void beside_reader(struct broker *b)
{
    fill(b);
    struct segment *held = t_log_hold_first(the_log(b));
    expire(b, 1);
    none_waits(b);
    t_log_release(held);
}

static void copy_on_write(struct broker *b)
{
    sim_disk_never_in_place(b->host);
    expires_for_good(b);
}

static void only_expired_files(void **state)
{
    play(copy_on_write);
    play(deleted_on_request);
    play(compacted);
    play(within_delay);
    play(beside_reader);
    play_on(up(t_sim, (struct reuse_config){.ns = AMPLE.ns}, false), expires_for_good);
}

// Sets a retention that deletes nothing yet.
static void lower_retention(struct broker *b)
{
    enum { BY_TIME, BY_SIZE, BY_POLICY };
    struct log_config c = b->topics[0].config;
    c.retention_ms = variant == BY_TIME ? 100 * DEADLINE_MS : -1;
    c.retention_bytes = variant == BY_SIZE ? 100 * SEGMENT : -1;
    c.deletes = variant != BY_POLICY;
    configure(b, c);
    c.deletes = true;
    configure(b, c);
}

static void expect_waiting_after_expiry(struct broker *b, uint32_t files)
{
    expire(b, 1);
    pass_delay(b);
    assert_int_equal(waiting(b), files * SEGMENT);
    assert_int_equal(survey(b).deleted, files);
}

static void purged_in_steps(struct broker *b)
{
    leave_waiting(b, 1);
    lower_retention(b);
    expect_waiting_after_expiry(b, 0);
    expect_waiting_after_expiry(b, 0);
    append(b, BATCHES);
    wait_ms(DEADLINE_MS);
    expect_waiting_after_expiry(b, 1);
}

static void only_second_removal_is_kept(struct broker *b)
{
    expect_waiting_after_expiry(b, 0);
    expect_waiting_after_expiry(b, 1);
}

static void retention_raised(struct broker *b)
{
    fill(b);
    struct log_config c = b->topics[0].config;
    t_log_assume_retention(the_log(b), DEADLINE_MS, FULL * SEGMENT);
    c.retention_ms = 2 * DEADLINE_MS;
    configure(b, c);
    expect_waiting_after_expiry(b, 1);
}

static void purge_keeps_no_file(void **state)
{
    for (variant = 2; variant >= 0; variant--)
        play(purged_in_steps);
    variant = 0;
    play(retention_raised);
    struct broker *b = up(t_sim, AMPLE, false);
    t_run(b, fill);
    t_crash(b, false);
    t_boot_ok(b);
    play_on(b, only_second_removal_is_kept);
}

static void second_link(struct broker *b)
{
    char path[PATH_BYTES];
    char backup[PATH_BYTES];
    uint8_t *bytes;
    size_t n;
    fill(b);
    segment_file(b, 0, path);
    (void)snprintf(backup, sizeof(backup), "%s/backup", b->dir);
    assert_int_equal(link(path, backup), 0);
    expire(b, 1);
    pass_delay(b);
    expect_no_reuse(b);
    write_back(b);
    assert_int_equal(fio_read_file(backup, SEGMENT, &bytes, &n), 0);
    assert_int_equal(n, SEGMENT);
    assert_int_equal(batch_base_offset(bytes), 0);
    free(bytes);
    assert_int_equal(fio_unlink(backup, false), 0);
}

static void skip_unless_files_are_reused(void)
{
    const char *dir = getenv("SLUICE_TEST_DIR") ? getenv("SLUICE_TEST_DIR") : "/var/tmp";
    struct statfs fs;
    uint64_t total;
    uint64_t usable;
    assert_int_equal(statfs(dir, &fs), 0);
    assert_int_equal(io_space(dir, &total, &usable), 0);
    if ((fs.f_type != EXT4_SUPER_MAGIC && fs.f_type != XFS_SUPER_MAGIC) ||
        usable < disk_watch_keeping_mark(total))
        skip();
}

static void expired_file_is_reused_kernel(void **state)
{
    skip_unless_files_are_reused();
    play_on(up(t_uring, AMPLE, false), by_size);
}

// The simulated disk has no links.
static void only_expired_files_kernel(void **state)
{
    skip_unless_files_are_reused();
    play_on(up(t_uring, AMPLE, false), second_link);
}

static void beyond_limit(struct broker *b)
{
    uint64_t fit = b->cfg.reuse.bytes / SEGMENT;
    fill(b);
    for (uint64_t round = 1; round <= 3; round++) { // what a roll takes makes room again
        expire(b, FULL - 1);
        pass_delay(b);
        assert_int_equal(waiting(b), fit * SEGMENT);
        assert_int_equal(survey(b).deleted, fit);
        append(b, (FULL - 1) * BATCHES);
        write_back(b);
        assert_int_equal(reused(b), round * fit);
        assert_int_equal(waiting(b), 0);
    }
}

static void bytes_are_bounded(void **state)
{
    static const uint64_t limits[] = {SEGMENT - 1, SEGMENT, 3 * SEGMENT - 1};
    for (size_t i = 0; i < SL_ARRAY_LEN(limits); i++)
        play_on(up(t_sim, (struct reuse_config){.bytes = limits[i], .ns = AMPLE.ns}, false), beyond_limit);
}

// ---- batches that could pass for old ones ---------------------------------------------------------------------------------
static void expect_finished(struct broker *b, int64_t base, uint64_t bytes)
{
    write_back(b);
    pass_delay(b);
    assert_int_equal(stat_of(b, base).size, bytes);
    nothing_is_left(b);
}

static void late_timestamp(struct broker *b)
{
    half_overwrite(b);
    int64_t base = segments(b).base;
    append_at_ms(b, first.max_timestamp + 1);
    struct log_segments before = segments(b);
    assert_int_equal(before.base, base);
    append_at_ms(b, variant ? BATCH_NO_TIMESTAMP : first.max_timestamp);
    assert_int_equal(segments(b).n, before.n + 1);
    expect_finished(b, base, before.size);
}

static void late_at_the_roll(struct broker *b)
{
    leave_waiting(b, 1);
    append_at_ms(b, first.max_timestamp);
    assert_int_equal(reused(b), 0);
    wait_ms(TICKS_MS);
    assert_int_equal(waiting(b), 0); // or files with timestamps in the future would fill the disk's limit
}

// The roll comes before the check of the CRC.
static void late_in_empty_segment(struct broker *b)
{
    leave_waiting(b, 1);
    struct t_spec s = spec_at(next_ms(b));
    struct t_append x;
    uint32_t n;
    uint8_t *batch = t_batch(b, &s, &n);
    batch[n / 2] ^= 1;
    t_append_start(b, &x, 0, 0, batch, n, 1, -1);
    assert_int_equal(t_append_end(b, &x), KERR_CORRUPT_MESSAGE);
    struct log_segments before = segments(b);
    assert_int_equal(reused(b), 1);
    assert_int_equal(before.size, 0);
    append_at_ms(b, first.max_timestamp);
    assert_int_equal(segments(b).n, before.n);
    nothing_is_left(b);
}

// With `variant` the batch behind the gap is the one that rolls.
static void gap(struct broker *b)
{
    struct shard_fetch_part fp;
    leave_waiting(b, 1);
    if (!variant)
        expect_reuse(b);
    int64_t offset = ends_of(b).appended_end + 5;
    replicate(b, offset, next_ms(b));
    assert_int_equal(segments(b).size, BATCH);
    write_back(b);
    pass_delay(b);
    assert_int_equal(survey(b).markers, 0);
    t_cool(b, 0, 0);
    lead_alone(b);
    uint8_t *batch = t_fetch(b, 0, 0, offset, BATCH, 0, &fp);
    assert_int_equal(fp.bytes, BATCH);
    assert_int_equal(batch_base_offset(batch), offset);
    free(batch);
}

// The second batch of each segment is late. Only the first such batch may end a reused file, and no file waits in vain.
static void late_producer(struct broker *b)
{
    int64_t late_ms = variant ? 86400000 : 3 * TICKS_MS;
    leave_waiting(b, 2);
    expect_reuse(b);
    append_at_ms(b, next_ms(b) - late_ms);
    for (int round = 0; round < DEADLINE_MS / TICKS_MS / 2; round++) {
        append(b, BATCHES - segments(b).size / BATCH);
        retain(b, -1, 1, segments(b).n - 1);
        pass_delay(b);
        assert_int_equal(waiting(b), 0);
        append(b, 1);
        append_at_ms(b, next_ms(b) - late_ms);
        assert_int_equal(segments(b).size, 2 * BATCH);
    }
    assert_int_equal(reused(b), 1);
    verify(b);
}

static void lateness_is_forgotten(struct broker *b)
{
    half_overwrite(b);
    append_at_ms(b, BATCH_NO_TIMESTAMP);
    wait_ms(DEADLINE_MS);
    append(b, 2 * BATCHES - 1);
    expire(b, 1);
    pass_delay(b);
    append(b, 1);
    assert_int_equal(reused(b), 2);
}

// A mirror fills the gaps of its source, such as transaction markers, with empty batches.
static void filler(struct broker *b)
{
    struct t_call call;
    half_overwrite(b);
    struct log_segments before = segments(b);
    int64_t end = ends_of(b).appended_end;
    struct shard_condition at = {.expected_end = end, .skip_to = end + 1, .skips = true, .mirror = true};
    struct shard_append_part part = {.topic_id = b->topics[0].id, .at = &at};
    struct shard_append a = {.parts = &part, .n = 1, .acks = -1, .api_version = 13, .owner = &call};
    b->topics[0].config.mirror = true;
    part_configure(log_user(the_log(b)), &b->topics[0].config);
    t_ask(b, SHARD_APPEND, &a, &call);
    assert_int_equal(part.error, 0);
    assert_int_equal(ends_of(b).appended_end, end + 1);
    assert_int_equal(segments(b).base, before.base);
    struct shard_fetch_part fp;
    uint8_t *batch = t_fetch(b, 0, 0, end, BATCH, 0, &fp);
    t_claim(b, &(struct t_append){.part.base_offset = end, .records = 1, .hash = t_hash(batch, fp.bytes)});
    free(batch);
}

static void late_batch_rolls(void **state)
{
    play(lateness_is_forgotten);
    play(filler);
    play(late_at_the_roll);
    play(late_in_empty_segment);
    for (variant = 1; variant >= 0; variant--) {
        play(late_timestamp);
        play(late_producer);
        struct broker *b = up(t_sim, AMPLE, true);
        t_run(b, gap);
        down(b);
    }
    variant = 0;
}

// ---- deadlines ------------------------------------------------------------------------------------------------------------
static void goes_soon(struct broker *b)
{
    wait_ms(TICKS_MS);
    nothing_is_left(b);
    assert_int_equal(waiting(b), 0);
    verify(b);
}

// The segment was deleted TICKS_MS ago, and a little more.
static void goes_at_deadline(struct broker *b)
{
    wait_ms(DEADLINE_MS - 2 * TICKS_MS);
    assert_int_equal(survey(b).old, 1);
    wait_ms(TICKS_MS);
    goes_soon(b);
}

static void files_wait(struct broker *b)
{
    leave_waiting(b, 2);
    goes_at_deadline(b);
    expect_no_reuse(b);
}

static void quiet_log(struct broker *b)
{
    half_overwrite(b);
    b->s->env.trash_step = 2 * BATCH;
    goes_at_deadline(b);
    append(b, 1);
}

// One file waits, and one is half overwritten.
static void leave_both(struct broker *b)
{
    leave_waiting(b, 2);
    expect_reuse(b);
}

static void put_aside(struct broker *b, bool stray)
{
    struct t_call call;
    int32_t partition = 0;
    leave_both(b);
    struct log_config c = b->topics[0].config;
    c.file_delete_delay_ms = 10 * DEADLINE_MS;
    configure(b, c);
    struct shard_delete d = {.topic_id = b->topics[0].id,
                             .partitions = &partition,
                             .n = 1,
                             .stray = stray,
                             .topic_deleted = !stray,
                             .owner = &call};
    t_ask(b, SHARD_DELETE, &d, &call);
    assert_int_equal(d.error, 0);
    b->topics[0].parts[0].n = b->topics[0].parts_n = 0;
}

static void becomes_stray(struct broker *b)
{
    put_aside(b, true);
}

static void becomes_kept(struct broker *b)
{
    put_aside(b, false);
}

static void add_size(void *sum, const char *file, uint64_t size)
{
    *(uint64_t *)sum += text_ends_with(file, ".log") ? size : 0;
}

static void only_records_stay(struct broker *b)
{
    uint64_t bytes = 0;
    goes_soon(b);
    sim_disk_walk(b->host, b->dir, add_size, &bytes);
    assert_int_equal(bytes, (FULL - 2) * SEGMENT + SEGMENT / 4);
}

static void old_bytes_meet_their_deadline(void **state)
{
    enum { RUNS_ON, KILLED, POWER_CUT, KEY_OFF, ENDINGS };
    static void (*const stories[])(struct broker *) = {leave_both, becomes_stray, becomes_kept};
    play(files_wait);
    play(quiet_log);
    for (size_t i = 0; i < SL_ARRAY_LEN(stories); i++)
        for (int ending = i ? RUNS_ON : KILLED; ending < ENDINGS; ending++) {
            struct broker *b = up(t_sim, AMPLE, false);
            t_run(b, stories[i]);
            if (ending != RUNS_ON) {
                t_crash(b, ending == POWER_CUT);
                b->cfg.reuse.bytes = ending == KEY_OFF ? 0 : AMPLE.bytes;
                t_boot_ok(b);
            }
            t_run(b, only_records_stay);
            down(b);
        }
}

// ---- files that an operator removes ---------------------------------------------------------------------------------------
static bool is_removed(void *arg, const struct io_dirent *e)
{
    static const char *const suffixes[] = {".log.deleted", REUSED_SUFFIX, ".deleted"};
    return text_ends_with(e->name, suffixes[variant]);
}

static void removed_before_its_name(struct broker *b)
{
    char dir[PATH_BYTES / 2], path[PATH_BYTES];
    struct sbuf names;
    leave_waiting(b, 1);
    b->s->env.names.most = b->s->env.seals.most = 0;
    append(b, 1);
    assert_true(reused(b) == 1 && !segments(b).named);
    (void)snprintf(dir, sizeof(dir), "%.200s/replica-0", b->dir);
    sbuf_init(&names);
    assert_int_equal(fio_names(dir, is_removed, NULL, &names), 0);
    assert_true(names.len > 0);
    for (size_t at = 0; at < names.len; at += strlen(names.data + at) + 1) {
        (void)snprintf(path, sizeof(path), "%s/%s", dir, names.data + at);
        assert_int_equal(fio_unlink(path, false), 0);
    }
    sbuf_free(&names);
    write_back(b);
    append(b, 1);
    pass_delay(b);
    assert_int_equal(survey(b).old, 0);
    t_cool(b, 0, 0);
    verify(b);
}

static void taken_file_is_removed(void **state)
{
    for (variant = 0; variant < 3; variant++)
        play(removed_before_its_name);
    variant = 0;
}

// ---- without the journal --------------------------------------------------------------------------------------------------
static bool is_file(void *arg, const struct io_dirent *e)
{
    return !e->is_dir;
}

static void lose_journal(struct broker *b)
{
    char path[sizeof(b->cfg.journal.dir) + PATH_BYTES];
    struct sbuf names = {0};
    assert_int_equal(fio_names(b->cfg.journal.dir, is_file, NULL, &names), 0);
    for (size_t at = 0; at < names.len; at += strlen(names.data + at) + 1) {
        (void)snprintf(path, sizeof(path), "%s/%s", b->cfg.journal.dir, names.data + at);
        assert_int_equal(fio_unlink(path, false), 0);
    }
    sbuf_free(&names);
    assert_int_equal(fio_unlink(b->cfg.journal.dir, true), 0);
}

// The write of the next batch has ended `variant` bytes into its header.
static void join_header(struct broker *b)
{
    char path[PATH_BYTES];
    uint8_t batch[BATCH];
    segment_file(b, FULL * BATCHES, path);
    assert_int_equal(sim_disk_read(b->host, path, SEGMENT / 4, batch, BATCH), BATCH);
    assert_int_equal(batch_base_offset(batch), BATCHES / 4);
    assert_true(batch_crc_ok(batch));
    batch_set_base_offset(batch, FULL * BATCHES + BATCHES / 4);
    if (variant)
        assert_int_equal(sim_disk_poke(b->host, path, SEGMENT / 4, batch, (size_t)variant), 0);
}

static void ends_before_old_batch(struct broker *b)
{
    assert_int_equal(ends_of(b).appended_end, FULL * BATCHES + BATCHES / 4);
    append(b, 1);
    goes_soon(b);
}

static void joined_header_is_no_record(void **state)
{
    static const int cuts[] = {BATCH_LENGTH, BATCH_CRC, 0};
    for (size_t i = 0; i < SL_ARRAY_LEN(cuts); i++) {
        variant = cuts[i];
        struct broker *b = up(t_sim, AMPLE, false);
        t_run(b, half_overwrite);
        t_crash(b, false);
        join_header(b);
        t_between_lives(b, lose_journal);
        t_boot_ok(b);
        play_on(b, ends_before_old_batch);
    }
}

// ---- a full disk, a follower ----------------------------------------------------------------------------------------------
static void disk_fills(struct broker *b)
{
    struct log_config c = t_log_config();
    leave_both(b);
    sim_disk_fill_drive(b->host, 0, 0);
    assert_int_equal(t_open(b, 1, "other", 1, &c), KERR_KAFKA_STORAGE_ERROR);
    b->topics[1].parts_n = 0;
    wait_ms(TICKS_MS);
    assert_int_equal(waiting(b), 0);
    assert_int_equal(survey(b).deleted, 0);
    sim_disk_fill_drive(b->host, 0, UINT64_MAX);
    goes_soon(b);
    wait_ms(DEADLINE_MS); // the lack of space is forgotten
    expire(b, 1);
    pass_delay(b);
    assert_int_equal(waiting(b), SEGMENT);
}

static void short_disk_takes_them_first(void **state)
{
    play(disk_fills);
}

// The leader's log start moves first. With `variant` that is before this replica's own rules would delete.
static void follows_start(struct broker *b)
{
    fill(b);
    t_log_assume_retention(the_log(b), variant ? DEADLINE_MS : 1, -1);
    feed(b, NULL, 0, FULL * BATCHES, BATCHES);
    wait_ms(DELAY_MS);
    assert_true(log_retain_following(the_log(b)) >= 0);
    upkeep_trash_later(b->s);
    assert_int_equal(segments(b).n, FULL - 1);
    t_forget(b, 0, 0, BATCHES);
    pass_delay(b);
    (variant ? none_waits : expect_reuse)(b);
}

static void follower_reuses(void **state)
{
    for (variant = 0; variant < 2; variant++) {
        struct broker *b = up(t_sim, AMPLE, true);
        t_run(b, follows_start);
        down(b);
    }
    variant = 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(expired_file_is_reused),
        cmocka_unit_test(expired_file_is_reused_kernel),
        cmocka_unit_test(only_expired_files),
        cmocka_unit_test(only_expired_files_kernel),
        cmocka_unit_test(purge_keeps_no_file),
        cmocka_unit_test(bytes_are_bounded),
        cmocka_unit_test(late_batch_rolls),
        cmocka_unit_test(old_bytes_meet_their_deadline),
        cmocka_unit_test(taken_file_is_removed),
        cmocka_unit_test(joined_header_is_no_record),
        cmocka_unit_test(short_disk_takes_them_first),
        cmocka_unit_test(follower_reuses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
