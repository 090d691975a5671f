// Requests come through the shard of the first log directory. What follows from them is for the directory where the log lies.
#include "tests/rig/meta.h"

static void create(struct rig *r, void *name)
{
    assert_int_equal(rig_create(r, name, 2, NULL), KERR_NONE);
}

static void remove_topic(struct rig *r, void *name)
{
    assert_int_equal(rig_delete(r, name), KERR_NONE);
}

static void count_deleted(void *n, const char *path, uint64_t size)
{
    *(uint32_t *)n += strstr(path, "delete") && !strstr(path, ".spare.");
}

static uint32_t deleted_in(struct rig *r, const char *dir)
{
    uint32_t n = 0;
    sim_disk_walk(r->h, dir, count_deleted, &n);
    return n;
}

static bool is_renamed(void *r)
{
    return deleted_in(r, "/second") > 0;
}

static void test_a_drive_breaks_under_a_deletion(void **state)
{
    struct rig r;
    rig_new_with(&r, 1, (const char *const[]){"log.dirs", "/data,/second", NULL});
    uint32_t drive = sim_disk_mount(r.h, "/second");
    assert_int_equal(rig_start(&r), 0);
    rig_do(&r, create, (char[]){"gone"});
    rig_launch(&r, remove_topic, (char[]){"gone"});
    assert_true(sim_run(r.w, 10 * RIG_SEC, is_renamed, &r)); // the directory's sync is still to come
    sim_disk_break_drive(r.h, drive, true);
    (void)sim_run(r.w, RIG_SEC, NULL, NULL);
    assert_int_equal(rig_error(&r), 0);
    const struct meta_dir *dirs = meta_image_get(reactor_group_get(r.g, 0))->dirs;
    assert_true(dirs[0].online && !dirs[1].online);
    rig_do(&r, create, (char[]){"next"});
    rig_stop(&r);
    rig_end(&r);
}

static void test_a_metadata_directory_is_emptied(void **state)
{
    static const char *const settings[] = {"metadata.log.dir",
                                           "/second",
                                           "metadata.log.max.record.bytes.between.snapshots",
                                           "400",
                                           "internal.metadata.log.segment.bytes",
                                           "4096",
                                           "internal.metadata.delete.delay.millis",
                                           "1000",
                                           "metadata.max.retention.bytes",
                                           "1",
                                           NULL};
    struct rig r;
    rig_new_with(&r, 2, settings);
    assert_int_equal(rig_start(&r), 0);
    for (int i = 0; i < 25; i++) {
        rig_do(&r, create, (char[]){"t"});
        rig_do(&r, remove_topic, (char[]){"t"});
    }
    assert_true(deleted_in(&r, "/second") > 0);
    (void)sim_run(r.w, 5 * RIG_SEC, NULL, NULL);
    assert_int_equal(deleted_in(&r, "/second"), 0);
    rig_stop(&r);
    rig_end(&r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_drive_breaks_under_a_deletion),
        cmocka_unit_test(test_a_metadata_directory_is_emptied),
    };
    sl_log_set_sink(rig_quiet, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
