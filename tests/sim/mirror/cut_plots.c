// Plots in which a copier appends a record just before its topic is promoted, and the target's follower lacks that record for a while.
// The *cut*, the saved end of the copied records, must cover it, or `fetch-late` would copy it again. See stage.h.
#include "tests/sim/cluster/plots/stage.h"
#include "tests/sim/mirror/mirroring_private.h"

#include <errno.h>

// A client waits longer than the 15 s for which a promotion lets the leader wait for its followers.
enum { CLIENT_TIMEOUT_MS = 30000, LAG_SECONDS = 17 };

static const struct mirror_config CONFIG = {
    .name = MIRROR_NAME,
    .source = {.brokers = "10.0.0.6", .id = "plot", .timeout_ms = CLIENT_TIMEOUT_MS},
    .target = {.brokers = "10.0.0.1,10.0.0.2", .id = "plot", .timeout_ms = CLIENT_TIMEOUT_MS},
    .topics = "t",
    .replicas = 1, // so that the state topic has no follower to wait for
    .report_ms = 500};

struct command {
    struct stage *s;
    struct mirror_cutover how;
    struct mirror_copied *copied; // by fetch-late
    int rc;
    bool over;
    char err[600];
};

static void run_copier(void *command)
{
    struct command *k = command;
    SL_ASSERT(mirror_start(k->s->c.people, &CONFIG, k->err, sizeof(k->err)));
}

static void run_promote(void *command)
{
    struct command *k = command;
    k->rc = mirror_promote(k->s->c.people, &CONFIG, &k->how, k->err, sizeof(k->err));
    k->over = true;
}

static void run_fetch_late(void *command)
{
    struct command *k = command;
    k->rc = mirror_transfer(k->s->c.people, &CONFIG, &k->how, MIRROR_FETCHED, &k->s->arena, &k->copied,
                            k->err, sizeof(k->err));
    k->over = true;
}

static struct command *begin_command(struct stage *s, fiber_fn run, bool force)
{
    struct command *k = arena_alloc(&s->arena, sizeof(*k));
    *k = (struct command){.s = s, .how = {.force = force, .wait_ms = 2 * LAG_SECONDS * 1000}};
    SL_ASSERT(fiber_spawn(s->c.people, run, k, 0));
    io_doorbell(NULL, reactor_io(s->c.people));
    return k;
}

static void await_command(struct stage *s, const struct command *k)
{
    STAGE_AWAIT(s, k->over, "a mirror's command does not end");
    if (k->rc && k->rc != -ESTALE)
        run_fail(s->r, "a mirror's command fails: %s", k->err);
}

static void write_to_source(struct stage *s)
{
    STAGE_AWAIT(s, stage_try_write_at(s, SOURCE_PLACE, "t", 1), "the source takes no writes");
}

// Nodes 1 and 2 get a copy of the source's topic "t", with one record.
static void begin_mirror(struct stage *s)
{
    static const char *const SETTINGS[] = {"sluice.slow.replica.removal", "false", NULL};
    static struct mirroring x;
    s->settings = SETTINGS;
    s->c.lag_ms = 60000;
    x = (struct mirroring){.c = &s->c, .r = s->r, .source.host = sim_host_create(s->r->w)};
    sim_host_place(x.source.host, SOURCE_PLACE);
    mirroring_start_source(&x);
    stage_up(s, "412");
    STAGE_AWAIT(s, stage_create_at(s, (char[]){'0' + SOURCE_PLACE, 0}, "t", "1", "1"),
                "the source has no topic");
    write_to_source(s);
    (void)begin_command(s, run_copier, false);
    (void)stage_partition(s, "t");
    stage_move(s, "t", "12");
    stage_await_sets(s, "t", "12", "");
    STAGE_AWAIT(s, stage_ends(s, 2, "t").high_watermark == 1, "nothing is copied");
    stage_pass(s, SEC); // for the copier's report
}

// Returns a promotion whose request to open the topic has arrived just after a copied record that the follower lacks.
static struct command *promote_beside_laggard(struct stage *s, bool force)
{
    begin_mirror(s);
    sim_hold_request(s->r->w, 0, SIM_PLACES, KEY_INCREMENTAL_ALTER_CONFIGS);
    struct command *k = begin_command(s, run_promote, force);
    STAGE_AWAIT(s, !sim_hold_pending(s->r->w), "the promotion does not open the topic: %s", k->err);
    stage_cut(s, 1, "2", true);
    write_to_source(s);
    STAGE_AWAIT(s, stage_ends(s, stage_leader(s, "t"), "t").appended_end == 2,
                "the late record is not copied");
    sim_release_requests(s->r->w);
    return k;
}

// The follower catches up. The operator repeats the promotion, as a forced one asks for if its cut is unverified.
static void expect_no_duplicate(struct stage *s, const struct command *promotion)
{
    stage_cut(s, 1, "2", false);
    await_command(s, promotion);
    await_command(s, begin_command(s, run_promote, false));
    const struct command *k = begin_command(s, run_fetch_late, false);
    await_command(s, k);
    if (k->copied && k->copied->records)
        run_fail(s->r, "fetch-late copies a record that the target has");
}

// The leader's wait for its follower times out.
void plot_cut_beside_laggard(struct stage *s)
{
    const struct command *k = promote_beside_laggard(s, false);
    for (int i = 0; i < LAG_SECONDS; i++)
        stage_pass(s, SEC);
    expect_no_duplicate(s, k);
}

// A producer appends between any two requests of the promotion, so the leader does not wait at all.
void plot_cut_beside_producer(struct stage *s)
{
    const struct command *k = promote_beside_laggard(s, false);
    sim_link_delay(s->r->w, 0, (uint32_t)stage_leader(s, "t"), 50 * MS);
    for (int i = 0; i < 100; i++) {
        stage_begin_write(s, "t");
        stage_pass(s, 20 * MS);
    }
    expect_no_duplicate(s, k);
}

// There is no gap, so only an unchanged log would prove the cut.
void plot_forced_cut_beside_laggard(struct stage *s)
{
    const struct command *k = promote_beside_laggard(s, true);
    await_command(s, k);
    expect_no_duplicate(s, k);
}

// A producer's committed record proves where the copies end, so the promotion does not wait for the records behind it.
void plot_cut_before_uncommitted_writes(struct stage *s)
{
    const struct command *k = promote_beside_laggard(s, true);
    stage_cut(s, 1, "2", false);
    await_command(s, k);
    write_to_source(s);
    write_to_source(s);
    STAGE_AWAIT(s, stage_try_write_at(s, stage_leader(s, "t"), "t", -1), "the target takes no writes");
    stage_cut(s, 1, "2", true);
    stage_begin_write(s, "t");
    await_command(s, begin_command(s, run_promote, false));
}
