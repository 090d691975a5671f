// The count of what responses pin, and reading their records again (engine/shard/fetch/pins.h).
#include "tests/rig/shard.h"

#include "engine/log/cut/cut.h"
#include "engine/log/reread.h"
#include "engine/shard/fetch/pins.h"

enum { VALUE = 50000, BATCHES = 12, COPIED = 1000, DELAY_MS = 2000 };

struct response {
    struct shard_fetch f;
    struct shard_fetch_part part;
    struct t_call call;
    struct log_span span; // of its first piece
    uint8_t bytes[COPIED];
};

static void append(struct broker *b, int batches)
{
    int64_t offset = 0;
    for (int i = 0; i < batches; i++)
        assert_int_equal(t_produce(b, 0, 0, &(struct t_spec){.records = 1, .value = VALUE}, &offset), 0);
}

static struct log *fill(struct broker *b)
{
    struct log_config c = t_log_config();
    c.segment_bytes = 5 * VALUE;
    c.file_delete_delay_ms = DELAY_MS;
    assert_int_equal(t_open(b, 0, "t", 1, &c), 0);
    append(b, BATCHES);
    return t_log(b, 0, 0);
}

// One batch.
static void fetch(struct broker *b, struct response *x, int64_t offset)
{
    *x = (struct response){.part = {.topic_id = b->topics[0].id,
                                    .fetch_offset = offset,
                                    .max_bytes = 1,
                                    .current_leader_epoch = -1,
                                    .last_fetched_epoch = -1}};
    x->f =
        (struct shard_fetch){.parts = &x->part, .n = 1, .max_bytes = 1, .min_one = true, .owner = &x->call};
    t_ask(b, SHARD_FETCH, &x->f, &x->call);
    assert_true(x->part.pieces_n && x->part.pieces[0].len >= COPIED);
    x->span = log_span_of(x->part.pieces);
    memcpy(x->bytes, x->part.pieces[0].p, COPIED);
}

static int reread(struct log *l, const struct response *x, bool from_file)
{
    uint8_t got[COPIED] = {0};
    uint32_t n = COPIED;
    int rc = from_file ? log_reread_file(l, &x->span, got, n) : log_reread_memory(l, &x->span, got, &n);
    if (!rc)
        assert_memory_equal(got, x->bytes, COPIED);
    return rc;
}

static void count_extents(struct broker *b)
{
    struct response first, same, other;
    fill(b);
    fetch(b, &first, 0);
    uint64_t whole = first.part.pieces[0].ext->cap;
    assert_true(whole > first.part.bytes);
    b->s->cfg.tail_pool_bytes = 4 * whole;
    fetch(b, &same, 0);
    assert_int_equal(b->s->pinned_tail, whole);
    fetch(b, &other, BATCHES - 1);
    assert_true(!same.f.scarce && other.f.scarce);
    fetch_release(b->s, other.f.pins);
    fetch_release(b->s, first.f.pins);
    assert_int_equal(b->s->pinned_tail, whole);
    fetch_release(b->s, same.f.pins);
    assert_int_equal(b->s->pinned_tail, 0);
}

static void whole_extents_count_once(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, count_extents);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(whole_extents_count_once, 1)

static void change_files(struct broker *b)
{
    struct response oldest, middle, newest;
    struct log *l = fill(b);
    fetch(b, &oldest, 1);
    fetch(b, &middle, 5);
    fetch(b, &newest, BATCHES - 1);
    fetch_release(b->s, oldest.f.pins);
    fetch_release(b->s, middle.f.pins);
    fetch_release(b->s, newest.f.pins);
    assert_int_equal(reread(l, &newest, false), 0);
    t_cool(b, 0, 0);
    assert_int_equal(reread(l, &oldest, false), -EAGAIN);
    assert_int_equal(reread(l, &oldest, true), 0);

    assert_int_equal(t_delete_records(b, 4, NULL), 0);
    assert_true(log_retain(l) >= 0);
    assert_int_equal(reread(l, &oldest, false), -EAGAIN);
    assert_int_equal(reread(l, &oldest, true), 0);

    // Other bytes take the same position in a file of the same name.
    assert_int_equal(log_acquire(l, LOG_OP_TRUNCATE, UINT64_MAX), 0);
    assert_int_equal(log_cut(l, BATCHES - 1), 0);
    log_release(l, LOG_OP_TRUNCATE);
    b->topics[0].parts[0].n--;
    append(b, 1);
    assert_int_equal(reread(l, &newest, false), -ESTALE);
    assert_int_equal(reread(l, &newest, true), -ESTALE);
    assert_int_equal(reread(l, &middle, true), 0);
    assert_int_equal(reread(l, &oldest, true), -ESTALE); // although its file is still there
}

static void only_from_the_same_file(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, change_files);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(only_from_the_same_file, 2)

struct remover {
    struct log *l;
    bool done;
};

static void remove_expired(void *arg)
{
    struct remover *x = arg;
    assert_true(log_retain(x->l) >= 0);
    x->done = true;
}

static void expire_file(struct broker *b)
{
    struct response oldest;
    struct remover x = {.l = fill(b)};
    fetch(b, &oldest, 1);
    fetch_release(b->s, oldest.f.pins);
    t_cool(b, 0, 0);
    uint64_t sequence = 0;
    assert_int_equal(log_fence_start(x.l, 4, &sequence), 0);
    fiber_sleep(T_SECOND / 10);
    uint64_t due = reactor_now(b->r) + DELAY_MS * T_SECOND / 1000;
    assert_non_null(fiber_spawn(b->r, remove_expired, &x, 0));
    for (; !x.done; fiber_sleep(1000)) { // also while its files are being renamed
        int rc = reread(x.l, &oldest, true);
        assert_true(rc == 0 || rc == -EAGAIN);
    }
    upkeep_trash_later(b->s);
    fiber_sleep(due - T_SECOND / 10 - reactor_now(b->r));
    assert_int_equal(reread(x.l, &oldest, true), 0);
    fiber_sleep(T_SECOND);
    assert_int_equal(reread(x.l, &oldest, true), -ESTALE);
    assert_int_equal(reread(x.l, &oldest, false), -ESTALE);
}

static void old_file_serves_until_it_is_deleted(struct broker *b)
{
    t_boot_ok(b);
    t_run(b, expire_file);
    assert_int_equal(t_stop(b), 0);
}
T_SIM(old_file_serves_until_it_is_deleted, 3)

int main(void)
{
    const struct CMUnitTest tests[] = {T_SIM_ENTRY(whole_extents_count_once),
                                       T_SIM_ENTRY(only_from_the_same_file),
                                       T_SIM_ENTRY(old_file_serves_until_it_is_deleted)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
