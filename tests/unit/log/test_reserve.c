// The files that keep disk space (engine/io/reserve.h), on a simulated disk.
#include "tests/rig/log_journal.h"

#include "engine/io/reserve.h"

enum { MIB = 1 << 20 };

static struct t_life run;

static void play(fiber_fn fn)
{
    struct sim_config sc;
    struct reserve r = {0};
    sim_config_default(&sc, 1);
    struct sim_world *w = sim_world_create(&sc);
    t_life_start(&run, w, sim_host_create(w));
    t_life_run(&run, fn, &r);
    t_life_end(&run);
    sim_world_destroy(w);
}

static void begin(struct reserve *r, enum reserve_kind kind)
{
    assert_int_equal(fio_mkdir("/d", 0700), 0);
    reserve_init(r, kind, "/d", "reserve");
    assert_true(reserve_try_lock(r));
}

static void assert_size(const struct reserve *r, uint64_t bytes)
{
    assert_int_equal(r->bytes, bytes);
    assert_int_equal(sim_disk_size(run.host, "/d/reserve"), bytes);
}

static void resize(void *arg)
{
    struct reserve *r = arg;
    uint64_t had;
    begin(r, RESERVE_OF_RUN);
    assert_int_equal(reserve_grow(r, MIB), 0);
    assert_int_equal(reserve_grow(r, IO_BLOCK), 0);
    assert_size(r, MIB);

    sim_disk_fill_drive(run.host, 0, 0);
    assert_int_equal(reserve_grow(r, MIB + IO_BLOCK), -ENOSPC);
    assert_int_equal(reserve_shrink(r, MIB / 2, &had), 0);
    assert_int_equal(had, MIB);
    assert_size(r, MIB / 2);
    assert_int_equal(fio_write_file("/d/note", "text", 4), 0);
    assert_int_equal(reserve_shrink(r, MIB, &had), 0);
    assert_int_equal(had, MIB / 2);
    assert_size(r, 0);

    assert_int_equal(reserve_grow(r, IO_BLOCK), 0);
    reserve_remove(r);
    assert_int_equal(r->bytes, 0);
    assert_int_equal(sim_disk_size(run.host, "/d/reserve"), -ENOENT);
}

static void its_space_serves_a_write_on_a_full_disk(void **state)
{
    play(resize);
}

static void take_over(void *arg)
{
    struct reserve *r = arg, next = {0};
    uint64_t had;
    begin(r, RESERVE_LASTING);
    assert_int_equal(reserve_grow(r, MIB), 0);

    reserve_init(&next, RESERVE_LASTING, "/d", "reserve");
    assert_true(reserve_try_lock(&next));
    assert_int_equal(reserve_shrink(&next, IO_BLOCK, &had), 0);
    assert_int_equal(had, MIB);
    assert_int_equal(sim_disk_size(run.host, "/d/reserve"), MIB - IO_BLOCK);

    assert_int_equal(fio_unlink("/d/reserve", false), 0);
    assert_int_equal(reserve_shrink(&next, IO_BLOCK, &had), -ENOENT);
    assert_int_equal(had, 0);
    assert_int_equal(reserve_grow(&next, MIB), 0);
    assert_size(&next, MIB);
}

static void a_lasting_one_goes_by_its_file(void **state)
{
    play(take_over);
}

// A copy of the directory may leave the file sparse, at its full size or shorter.
static void fill_holes(void *arg)
{
    assert_int_equal(fio_mkdir("/d", 0700), 0);
    for (uint64_t size = MIB / 2; size <= MIB; size += MIB / 2) {
        struct reserve r = {0};
        io_file f = fio_open("/d/reserve", IO_RDWR | IO_CREATE, 0600);
        assert_int_equal(fio_ftruncate(f, size), 0);
        assert_int_equal(fio_close(f), 0);
        uint64_t used = sim_disk_used(run.host);
        reserve_init(&r, RESERVE_LASTING, "/d", "reserve");
        assert_true(reserve_try_lock(&r));
        assert_int_equal(reserve_grow(&r, MIB), 0);
        assert_int_equal(sim_disk_used(run.host) - used, MIB);
        reserve_remove(&r);
    }
}

static void a_sparse_file_is_allocated(void **state)
{
    play(fill_holes);
}

static void unlock_later(void *reserve)
{
    fiber_sleep(SECOND / 10);
    reserve_unlock(reserve);
}

static void contend(void *arg)
{
    struct reserve *r = arg;
    begin(r, RESERVE_OF_RUN);
    assert_non_null(fiber_spawn(run.r, unlock_later, r, 0));
    assert_false(reserve_try_lock(r));
    assert_false(reserve_lock(r, SECOND / 20));
    assert_true(reserve_lock(r, SECOND));
    assert_false(reserve_try_lock(r));
}

static void the_lock_waits_for_as_long_as_asked(void **state)
{
    play(contend);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(its_space_serves_a_write_on_a_full_disk),
                                       cmocka_unit_test(a_lasting_one_goes_by_its_file),
                                       cmocka_unit_test(a_sparse_file_is_allocated),
                                       cmocka_unit_test(the_lock_waits_for_as_long_as_asked)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
