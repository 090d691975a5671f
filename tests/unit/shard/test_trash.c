// Deleted topics on their way off the disk, behind the answer (trash.h).
#include "tests/rig/shard.h"

#include <unistd.h>

#include "engine/batch/legacy.h"
#include "engine/log/format/removed_file.h"

static void make(struct broker *b)
{
    struct log_config c = t_log_config();
    struct t_spec s = {.records = 10, .value = 300, .timestamp = 1000};
    assert_int_equal(t_open(b, 0, "trash", 1, &c), 0);
    b->s->env.trash_step = 4096;
    for (int i = 0; i < 12; i++)
        assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
    assert_int_equal(log_write_back(t_log(b, 0, 0), true), 0);
}

static int count_gone(void *arg, const struct io_dirent *e)
{
    *(int *)arg += strstr(e->name, "-delete") != NULL;
    return 0;
}

static int gone_dirs(struct broker *b)
{
    int n = 0;
    assert_int_equal(io_listdir(reactor_io(b->r), b->dir, count_gone, &n), 0);
    return n;
}

static void wait_for_none(struct broker *b)
{
    for (int i = 0; i < 1000 && gone_dirs(b); i++)
        fiber_sleep(10ull * 1000 * 1000);
    assert_int_equal(gone_dirs(b), 0);
}

// The answer does not wait for it.
static void topic_part(struct broker *b)
{
    make(b);
    assert_int_equal(t_delete(b, 0), 0);
    assert_int_equal(gone_dirs(b), 1);
    wait_for_none(b);
}

static void topics_go_behind_the_answer(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, topic_part);
    assert_int_equal(t_stop(b), 0);
}
T_BOTH(topics_go_behind_the_answer, 64)

// In a lower layer of an overlayfs a directory cannot be renamed. The topic can be deleted all the same, and made again.
static void delete_lower(struct broker *b)
{
    struct log_config c = t_log_config();
    struct t_spec s = {.records = 10, .value = 300, .timestamp = 1000};
    struct io_stat st;
    char path[400];
    snprintf(path, sizeof(path), "%s/trash-0", b->dir);
    assert_int_equal(t_delete(b, 0), 0);
    assert_int_equal(fio_stat(path, &st), -ENOENT);
    assert_int_equal(t_open(b, 0, "trash", 1, &c), 0);
    assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
    t_verify_all(b, false);
}

static void lower_layers(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, make);
    assert_int_equal(t_stop(b), 0);
    sim_disk_set_lower(b->host);
    t_boot_ok(b);
    t_run(b, delete_lower);
    t_crash(b, true);
    t_boot_ok(b);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(lower_layers, 70)

static void leave_part(struct broker *b)
{
    make(b);
    assert_int_equal(t_delete(b, 0), 0);
    assert_int_equal(gone_dirs(b), 1);
}

static void none_gone(struct broker *b)
{
    assert_int_equal(gone_dirs(b), 0);
}

// A stop takes what is left with it.
static void stops_leave_nothing(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, leave_part);
    assert_int_equal(t_stop(b), 0);
    t_between_lives(b, none_gone);
}
T_SIM(stops_leave_nothing, 65)

// A start takes what a crash left.
static void starts_remove(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, leave_part);
    t_crash(b, true);
    t_boot_ok(b);
    t_run(b, wait_for_none);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(starts_remove, 66)

// Removed segments that are long do not hold up a start: they go beside serving, as others do.
static int count_removed(void *arg, const struct io_dirent *e)
{
    *(int *)arg += strstr(e->name, ".log.deleted") != NULL;
    return 0;
}

static int removed_files(struct broker *b)
{
    char dir[600];
    int n = 0;
    snprintf(dir, sizeof(dir), "%s/long-0", b->dir);
    assert_int_equal(io_listdir(reactor_io(b->r), dir, count_removed, &n), 0);
    return n;
}

static void remove_long(struct broker *b)
{
    struct log_config c = t_log_config();
    struct t_spec s = {.records = 1, .value = 500000, .timestamp = 1000};
    c.segment_bytes = 6 << 20;
    c.retention_ms = c.retention_bytes = -1;
    c.deletes = true;
    c.file_delete_delay_ms = 3600 * 1000;
    assert_int_equal(t_open(b, 0, "long", 1, &c), 0);
    for (int i = 0; i < 40; i++)
        assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
    c.retention_bytes = 1 << 20;
    log_set_config(t_log(b, 0, 0), &c);
    b->topics[0].config = c;
    assert_true(log_retain(t_log(b, 0, 0)) > 1);
    assert_true(removed_files(b) > 1);
}

static void still_there_then_gone(struct broker *b)
{
    int n = removed_files(b);
    assert_true(n > 1);
    assert_true(shard_env(b->s)->trash_no >= (uint64_t)n); // those that are given now are other ones
    for (int i = 0; i < 1000 && removed_files(b); i++)
        fiber_sleep(100ull * 1000 * 1000);
    assert_int_equal(removed_files(b), 0);
    struct t_spec spec = {.records = 1, .value = 100, .timestamp = 1000};
    assert_int_equal(t_produce(b, 0, 0, &spec, NULL), 0);
}

static void starts_do_not_wait(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, remove_long);
    t_crash(b, false);
    t_boot_ok(b);
    t_run(b, still_there_then_gone);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(starts_do_not_wait, 70)

// A file that has a name elsewhere, as a copy by hard links has, keeps its bytes.
static char copy_path[700];

static int first_log(void *arg, const struct io_dirent *e)
{
    char *name = arg;
    if (!*name && strstr(e->name, ".log"))
        snprintf(name, 64, "%.60s", e->name);
    return 0;
}

static void linked_part(struct broker *b)
{
    char dir[600], name[64] = "", path[700];
    struct io_stat before, after;
    make(b);
    snprintf(dir, sizeof(dir), "%s/trash-0", b->dir);
    assert_int_equal(io_listdir(reactor_io(b->r), dir, first_log, name), 0);
    snprintf(path, sizeof(path), "%s/%s", dir, name);
    snprintf(copy_path, sizeof(copy_path), "%s/copy", b->dir);
    assert_int_equal(link(path, copy_path), 0);
    assert_int_equal(fio_stat(copy_path, &before), 0);
    assert_int_equal(t_delete(b, 0), 0);
    wait_for_none(b);
    assert_int_equal(fio_stat(copy_path, &after), 0);
    assert_int_equal(after.size, before.size);
    assert_true(after.size > 2 * 4096 && after.links == 1);
    assert_int_equal(fio_unlink(copy_path, false), 0);
}

static void links_keep_their_bytes(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, linked_part);
    assert_int_equal(t_stop(b), 0);
}
T_KERNEL(links_keep_their_bytes, 67)

// ---- the delete delay -------------------------------------------------------------------------------------------------------
enum { DELAY_S = 30, IN_FLIGHT = 6 };

static int64_t acknowledged; // records

// Some appends are under way when the deletion comes, and the last records are not in a segment yet.
static void delete_with_delay(struct broker *b)
{
    struct log_config c = t_log_config();
    struct t_spec s = {.records = 10, .value = 300, .timestamp = 1000};
    struct t_append appends[IN_FLIGHT];
    struct t_call call = {0};
    int32_t partition = 0;
    c.segment_bytes = 8192u << sl_rand_below(&b->rand, 5);
    c.file_delete_delay_ms = DELAY_S * 1000;
    assert_int_equal(t_open(b, 0, "trash", 1, &c), 0);
    for (acknowledged = 0; acknowledged < 50; acknowledged += s.records)
        assert_int_equal(t_produce(b, 0, 0, &s, NULL), 0);
    struct shard_delete d = {.topic_id = b->topics[0].id,
                             .partitions = &partition,
                             .n = 1,
                             .topic_deleted = true,
                             .topic_partitions = 7,
                             .owner = &call};
    for (int i = 0; i < IN_FLIGHT; i++) {
        uint32_t bytes;
        uint8_t *batch = t_batch(b, &s, &bytes);
        if (i == IN_FLIGHT / 2)
            t_send(b, SHARD_DELETE, &d, &call);
        t_append_start(b, &appends[i], 0, 0, batch, bytes, s.records, -1);
        fiber_sleep(sl_rand_below(&b->rand, 300000));
    }
    for (int i = 0; i < IN_FLIGHT; i++)
        acknowledged += t_append_end(b, &appends[i]) ? 0 : s.records;
    call.f = fiber_current();
    fiber_park_until(&call.done);
    assert_int_equal(d.error, 0);
    b->topics[0].parts[0].n = b->topics[0].parts_n = 0;
}

static bool is_gone(void *arg, const struct io_dirent *e)
{
    return strstr(e->name, "-delete") != NULL;
}

// The segments have exactly the batches up to the noted end.
static void all_is_kept(struct broker *b)
{
    char path[700];
    struct sbuf dirs = {0};
    struct removed_file f;
    uint8_t *p;
    size_t n;
    assert_int_equal(gone_dirs(b), 1);
    assert_int_equal(fio_names(b->dir, is_gone, NULL, &dirs), 0);
    snprintf(path, sizeof(path), "%s/%s/" DELETED_FILE, b->dir, dirs.data);
    assert_int_equal(fio_read_file(path, REMOVED_FILE_MAX, &p, &n), 0);
    assert_int_equal(removed_file_parse((const char *)p, n, &f), 0);
    assert_int_equal(removed_file_parse((const char *)p, n - 1, &(struct removed_file){0}), -EBADMSG);
    free(p);
    assert_true(f.high_watermark >= acknowledged && f.partitions == 7);
    for (int64_t next = 0; next < f.log_end; free(p)) {
        struct batch_info info;
        snprintf(path, sizeof(path), "%s/%s/%020lld.log", b->dir, dirs.data, (long long)next);
        assert_int_equal(fio_read_file(path, 1 << 20, &p, &n), 0);
        assert_true(n > 0);
        for (size_t at = 0; at < n; at += info.size, next += info.record_count) {
            assert_int_equal(stored_parse(p + at, n - at, &info), 0);
            assert_true(stored_crc_ok(p + at) && info.base_offset == next);
        }
        f.bytes -= (int64_t)n;
    }
    assert_int_equal(f.bytes, 0);
    sbuf_free(&dirs);
}

static void kept_until_the_delay_ends(struct broker *b)
{
    fiber_sleep((DELAY_S - 1) * T_SECOND);
    all_is_kept(b);
    wait_for_none(b);
}

static void deleted_topics_stay(void **state)
{
    for (uint64_t seed = 0; seed < 12; seed++) {
        struct broker *b = malloc(sizeof(*b));
        t_sim(b, 100 + seed);
        t_boot_ok(b);
        t_run(b, delete_with_delay);
        if (seed % 3 == 1)
            t_crash(b, true);
        if (seed % 3 == 2)
            assert_int_equal(t_stop(b), 0);
        if (seed % 3)
            t_boot_ok(b);
        t_run(b, kept_until_the_delay_ends);
        assert_int_equal(t_stop(b), 0);
        t_down(b);
        free(b);
    }
}

static void fill_beside_deleted(struct broker *b)
{
    struct log_config c = t_log_config();
    delete_with_delay(b);
    fiber_sleep(2 * T_SECOND);
    assert_int_equal(gone_dirs(b), 1);
    sim_disk_fill_drive(b->host, 0, 0);
    assert_int_equal(t_open(b, 1, "other", 1, &c), KERR_KAFKA_STORAGE_ERROR);
    b->topics[1].parts_n = 0;
    wait_for_none(b);
    sim_disk_fill_drive(b->host, 0, UINT64_MAX);
}

static void a_full_disk_ends_the_delay(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, fill_beside_deleted);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(a_full_disk_ends_the_delay, 71)

int main(void)
{
    const struct CMUnitTest tests[] = {
        T_BOTH_ENTRIES(topics_go_behind_the_answer),
        T_SIM_ENTRY(lower_layers),
        T_SIM_ENTRY(stops_leave_nothing),
        T_SIM_ENTRY(starts_remove),
        T_SIM_ENTRY(starts_do_not_wait),
        T_KERNEL_ENTRY(links_keep_their_bytes),
        cmocka_unit_test(deleted_topics_stay),
        T_SIM_ENTRY(a_full_disk_ends_the_delay),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
