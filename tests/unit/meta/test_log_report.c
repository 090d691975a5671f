// What log reports prove, against a model of replication that knows which records were committed.
#include "tests/unit/meta/rules_rig.h"

enum { REPLICAS = 4, RECORDS = LOG_REPORT_EPOCHS, HISTORIES = 3000, STEPS = 100 };

struct model_log {
    int32_t epochs[RECORDS];
    int64_t end, high_watermark;
    bool in_sync, fetched; // from the present leader
};
static struct model {
    struct model_log logs[REPLICAS], committed, *leader;
    int32_t epoch;
} w;
static uint64_t seed = 1;
static uint32_t later_is_wrong, diverged_and_proven, found_lacking;

static int64_t draw(int64_t n)
{
    return (int64_t)(sl_splitmix64(&seed) % (uint64_t)n);
}

static int64_t shared(const struct model_log *a, const struct model_log *b)
{
    int64_t n = 0;
    while (n < a->end && n < b->end && a->epochs[n] == b->epochs[n])
        n++;
    return n;
}

static void fetch(struct model_log *l)
{
    l->end = shared(l, w.leader);
    l->end += draw(w.leader->end - l->end + 1);
    memcpy(l->epochs, w.leader->epochs, sizeof(l->epochs));
    l->high_watermark = SL_MIN(l->end, w.leader->high_watermark);
    l->fetched = true;
    l->in_sync |= l->end == w.leader->end;
}

static void commit(void)
{
    int64_t end = w.leader->end;
    for (const struct model_log *l = w.logs; l < w.logs + REPLICAS; l++)
        if (l != w.leader && l->in_sync)
            end = l->fetched ? SL_MIN(end, l->end) : 0;
    w.leader->high_watermark = SL_MAX(w.leader->high_watermark, end);
    if (end > w.committed.end) {
        w.committed = *w.leader;
        w.committed.end = end;
    }
}

static void step(void)
{
    struct model_log *l = &w.logs[draw(REPLICAS)];
    int64_t what = draw(8);
    if (what == 0 && w.leader->end < RECORDS) {
        w.leader->epochs[w.leader->end++] = w.epoch;
    } else if (what == 1 && l->in_sync) {
        w.leader = l;
        w.epoch++;
        for (int i = 0; i < REPLICAS; i++)
            w.logs[i].fetched = false;
    } else if (what == 2 && l != w.leader) { // a crash, which may lose records
        l->in_sync = false;
        l->end = draw(4) ? l->end : draw(l->end + 1);
        l->high_watermark = draw(SL_MIN(l->high_watermark, l->end) + 1);
    } else if (what < 6 && l != w.leader) {
        fetch(l);
    } else {
        commit();
    }
    assert_int_equal(shared(w.leader, &w.committed), w.committed.end);
}

// As Sluice reports it, or Kafka, whose largest timestamp may be any record's.
static struct log_report report_of(const struct model_log *l)
{
    struct log_report r = {.leader_epoch = w.epoch + 1, .has_end = true};
    int32_t last = l->end ? l->epochs[l->end - 1] : -1;
    bool kafka = draw(2);
    r.by[BY_LAST_EPOCH] = (struct log_position){!kafka, kafka ? r.leader_epoch : last, l->end};
    r.by[BY_TIMESTAMP_EPOCH] = (struct log_position){true, l->end ? l->epochs[draw(l->end)] : -1, l->end};
    for (log_report_begin_epochs(&r); r.next_epoch >= 0;) {
        struct log_epoch_reply reply = {.epoch = r.next_epoch, .high_watermark = l->high_watermark};
        while (reply.end < l->end && l->epochs[reply.end] <= r.next_epoch)
            reply.epoch = l->epochs[reply.end++];
        log_report_take_epoch(&r, &reply);
    }
    assert_true(r.by[BY_LAST_EPOCH].known && r.by[BY_LAST_EPOCH].epoch == last);
    return r;
}

static void compare(const struct model_log *a, const struct model_log *b)
{
    struct log_report of_a = report_of(a), of_b = report_of(b);
    bool safe = shared(a, &w.committed) >= shared(b, &w.committed), continues = shared(a, b) == b->end;
    bool covers = log_report_covers(&of_a, &of_b), lacks = log_report_lacks_committed(&of_a, &of_b);
    assert_true(safe || !covers);
    assert_true(covers || !continues);
    assert_true(!safe || !lacks);
    later_is_wrong += !safe && of_a.by[BY_LAST_EPOCH].epoch > of_b.by[BY_LAST_EPOCH].epoch;
    diverged_and_proven += covers && !continues;
    found_lacking += lacks;
}

static void test_a_covering_log_has_all_committed_records_of_the_other(void **state)
{
    for (int history = 0; history < HISTORIES; history++) {
        w = (struct model){.leader = w.logs};
        for (int i = 0; i < REPLICAS; i++)
            w.logs[i].in_sync = true;
        for (int i = 0; i < STEPS; i++) {
            step();
            const struct model_log *a = &w.logs[draw(REPLICAS)];
            for (int k = 0; k < REPLICAS; k++)
                compare(a, &w.logs[k]);
        }
    }
    assert_true(later_is_wrong > 50 && diverged_and_proven > 50 && found_lacking > 50);
}

// After an unclean election both may have been committed.
static void test_two_committed_branches_prove_nothing(void **state)
{
    w.epoch = 5;
    struct log_report a = report_of(&(struct model_log){.epochs = {0, 2}, .end = 2, .high_watermark = 2});
    struct log_report b = report_of(&(struct model_log){.epochs = {0, 0}, .end = 2, .high_watermark = 2});
    assert_false(log_report_covers(&a, &b) || log_report_covers(&b, &a) ||
                 log_report_lacks_committed(&a, &b));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_covering_log_has_all_committed_records_of_the_other),
        cmocka_unit_test(test_two_committed_branches_prove_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
