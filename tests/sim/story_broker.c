// The story of one seed with the whole broker: its lives come and go beneath clients that stay, over sockets.
#include "tests/sim/story.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/sim/broker_life.h"
#include "tests/sim/compactions.h"
#include "tests/sim/counters.h"
#include "tests/sim/dir_mistakes.h"
#include "tests/sim/members.h"
#include "tests/sim/movers.h"
#include "tests/sim/people.h"
#include "tests/sim/plots.h"
#include "tests/sim/progress/drawn.h"
#include "tests/sim/script.h"
#include "tests/sim/sharers.h"
#include "tests/sim/shortages.h"
#include "tests/sim/steer.h"
#include "tests/sim/stray.h"
#include "tests/sim/tier/tiering.h"
#include "tests/sim/wrong_clocks.h"

static void wait_or_fail(struct run *r, struct people *p, bool (*done)(void *), void *arg, const char *what)
{
    if (sim_run(r->w, 120 * SEC, done, arg))
        return;
    char text[200], more[800] = "";
    people_describe(p, text, sizeof(text));
    if (r->members)
        members_describe(r->members, more, sizeof(more));
    if (r->counters)
        counters_describe(r->counters, more, sizeof(more));
    run_fail(r, "%s does not end: %s%s %s", what, text, more, tiering_awaited(r->tiering));
}

// True: it serves. False: it ended while it started.
static bool boot(struct run *r, struct people *p, struct blife *l)
{
    const char *text = "";
    char kept[1024];
    // Where the journal's own blocks need space, the registration waits for it, and must go on once there is some.
    if (r->k.tight_disk && sim_disk_cow(r->host) && !sim_run(r->w, STORY_HELD, blife_up, l))
        sim_disk_set_capacity(r->host, 0);
    wait_or_fail(r, p, blife_up, l, "the start");
    int rc = blife_error(l, &text);
    if (!rc) {
        dir_mistakes_served(r->mistakes, l);
        return true;
    }
    snprintf(kept, sizeof(kept), "%s", text);
    run_say(r, "  start failed: %s", kept);
    blife_kill(l);
    if (dir_mistakes_refused(r->mistakes, rc, kept))
        return false;
    if (r->calm || !(r->k.faults || r->k.tight_disk || r->several))
        run_fail(r, "the start failed: %d %s", rc, kept);
    shortages_check_gave_up(r, rc, kept);
    return false;
}

// True: the life ended in the middle of its clean stop.
static bool cut_short(struct run *r, struct blife *l, bool (*done)(void *), uint64_t within)
{
    if (r->calm || !run_chance(r, 1, 2) ||
        sim_run(r->w, run_chance(r, 1, 2) ? run_skewed(r, 1000, within) : 1 + run_below(r, (uint32_t)within),
                done, l))
        return false;
    if (run_chance(r, 1, 2) || (r->without & WITHOUT_CUTS))
        blife_kill(l);
    else
        blife_power_cut(l);
    return true;
}

static void stop_run(struct run *r, struct people *p, struct blife *l, bool may_crash)
{
    blife_stop(l);
    if (may_crash && cut_short(r, l, blife_stopped, 60 * MS))
        return;
    wait_or_fail(r, p, blife_stopped, l, "the stop");
    blife_finish(l);
    if (may_crash && cut_short(r, l, blife_finished, 4 * MS))
        return;
    wait_or_fail(r, p, blife_finished, l, "the end of the stop");
    const char *text = "";
    int rc = blife_error(l, &text);
    if (rc && r->calm)
        run_fail(r, "the stop was not clean: %d %s", rc, text);
    if (rc) {
        shortages_check_gave_up(r, rc, text);
        blife_kill(l);
        return;
    }
    r->sum->clean_stops++;
    model_stopped(r->model, !r->calm && blife_has_offline_dir(l));
    blife_free(l);
}

static void stop(struct run *r, struct people *p, struct blife *l)
{
    stop_run(r, p, l, true);
}

static void kill_when_idle(struct run *r, struct people *p, struct blife *l)
{
    people_hush(p, true);
    movers_pause(r->movers, true);
    story_faults_off(r);
    r->calm = false;
    sim_run(r->w, 2 * SEC, NULL, NULL);
    dir_mistakes_idled(r->mistakes, l);
    blife_kill(l);
    people_hush(p, false);
    movers_pause(r->movers, false);
}

static void end_life(struct run *r, struct people *p, struct blife *l)
{
    uint32_t how = run_below(r, 8);
    bool up = blife_serving(l);
    enum run_ending ending = up ? dir_mistakes_ending(r->mistakes) : ENDING_ANY;
    if (ending == ENDING_IDLE_KILL)
        kill_when_idle(r, p, l);
    else if (up && (tiering_wants_stop(r->tiering, 1) || ending == ENDING_CLEAN))
        stop_run(r, p, l, ending != ENDING_CLEAN);
    else if (how < 3 && !(r->without & WITHOUT_KILLS))
        blife_kill(l);
    else if ((how < 6 || !up) && !(r->without & WITHOUT_CUTS))
        blife_power_cut(l);
    else if (!up)
        blife_kill(l);
    else
        stop(r, p, l);
}

struct acks_wait {
    struct people *p;
    uint64_t want;
};

static bool acks_came(void *arg)
{
    struct acks_wait *w = arg;
    return people_acks(w->p) >= w->want;
}

static bool nothing_held(void *arg)
{
    return people_shots(arg) == 0;
}

// See scenario.c. Here the partitions that could not be opened for lack of space are opened, too.
static void heal(struct run *r, struct people *p)
{
    run_say(r, "  the disk has space again");
    people_hush(p, true);
    if (!sim_run(r->w, STORY_HELD, nothing_held, p))
        run_fail(r, "%u produce requests are without an answer after %llu s", people_shots(p),
                 (unsigned long long)(STORY_HELD / SEC));
    shortages_outlast(r);
    story_faults_off(r);
    sim_run(r->w, STORY_HEALED, NULL, NULL);
    people_hush(p, false);
    struct acks_wait w = {p, people_acks(p) + 1};
    if (!sim_run(r->w, STORY_HELD, acks_came, &w) && people_write(p))
        run_fail(r, "nothing is acknowledged though the disk has space again");
    sim_run(r->w, run_skewed(r, 1000, SEC), NULL, NULL);
    r->sum->heals++;
}

// What a stop leaves of the metadata log: its segments follow each other, and if they do not begin at 0, a snapshot holds what
// was before.
struct meta_files {
    int64_t first, newest;
};

static void see_meta(void *arg, const char *path, uint64_t size)
{
    struct meta_files *f = arg;
    const char *name = strrchr(path, '/') + 1;
    int64_t offset = strtoll(name, NULL, 10);
    size_t n = strlen(name);
    (void)size;
    if (n > 4 && !strcmp(name + n - 4, ".log"))
        f->first = f->first < 0 ? offset : SL_MIN(f->first, offset);
    if (n > 11 && !strcmp(name + n - 11, ".checkpoint"))
        f->newest = SL_MAX(f->newest, offset);
}

static void check_metadata(struct run *r)
{
    struct meta_files f = {-1, -1};
    sim_disk_walk(r->host, r->meta_apart ? "/meta/__cluster_metadata-0" : "/data/__cluster_metadata-0",
                  see_meta, &f);
    if (f.first > 0 && f.newest < f.first)
        run_fail(r, "the metadata log begins at %lld, its newest snapshot is of %lld", (long long)f.first,
                 (long long)f.newest);
    r->sum->meta_trims += f.first > 0;
}

// Some drive breaks, mostly after a while; those that broke before are repaired, mostly. What lies on the others is served on,
// and what was acknowledged is there when the drive is. (A tight disk's promises are of all that is written.)
static void break_drive(void *arg)
{
    struct run *r = arg;
    uint32_t i = run_below(r, r->dirs);
    if (r->calm || !r->drives[i])
        return;
    run_say(r, "  the drive of %s breaks", run_dirs[i]);
    sim_disk_break_drive(r->host, r->drives[i], true);
    r->sum->drives_broken++;
}

static void repair_drives(struct run *r)
{
    for (uint32_t i = 0; i < r->dirs; i++)
        if (r->drives[i])
            sim_disk_break_drive(r->host, r->drives[i], false);
}

static void follow_script(struct run *r, struct people *p, struct blife *l)
{
    enum script_request how = script_run(120 * SEC, blife_up, l);
    if (!how && boot(r, p, l))
        how = script_serve();
    if (how == SCRIPT_STOP && blife_serving(l))
        stop_run(r, p, l, false);
    else if (how)
        (how == SCRIPT_POWER_CUT ? blife_power_cut : blife_kill)(l);
    script_heal();
}

// A start has only sluice.clock to compare with, so the clock stays wrong only where no fault takes that file.
static void clock_before_start(struct run *r)
{
    if (wrong_clocks_on(r) &&
        (r->k.faults || r->k.tight_disk || r->several || shortages_on(r) || run_chance(r, 1, 3)))
        wrong_clocks_set(r, r->host, 1, 0);
}

static void one_life(struct run *r, struct people *p)
{
    clock_before_start(r);
    story_faults_on(r);
    if (r->several && run_chance(r, 3, 4))
        repair_drives(r);
    if (r->several && !r->k.tight_disk && !shortages_on(r) && CHOICE("drive-breaks", run_chance(r, 1, 2)))
        sim_at(r->w, run_chance(r, 1, 8) ? 0 : run_skewed(r, MS, SEC), break_drive, r);
    struct blife *l = blife_start(r);
    if (script_is_playing()) {
        follow_script(r, p, l);
        return;
    }
    if (run_chance(r, 1, 4) && !sim_run(r->w, run_skewed(r, 1000, 60 * MS), blife_up, l)) {
        end_life(r, p, l);
        return;
    }
    if (!boot(r, p, l))
        return;
    if (wrong_clocks_on(r) && run_chance(r, 1, 2))
        wrong_clocks_draw(r, r->host, 1);
    if (run_chance(r, 1, 6)) { // right behind the start
        sim_run(r->w, run_skewed(r, 1, MS), NULL, NULL);
    } else if (r->k.follow_cut) {
        struct acks_wait w = {p, people_acks(p) + run_skewed(r, 1, 300)};
        sim_run(r->w, SEC, acks_came, &w);
        if (run_chance(r, 1, 2))
            sim_run(r->w, run_skewed(r, 1, MS), NULL, NULL);
    } else {
        sim_run(r->w, run_skewed(r, 1000, SEC), NULL, NULL);
    }
    if (r->tiering) // several steps of tiering take longer than most lives
        sim_run(r->w, run_below(r, 500) * MS, NULL, NULL);
    if (story_may_heal(r) && !dir_mistakes_pending(r->mistakes) && (!r->several || shortages_on(r)) &&
        (!r->tiering || r->seed % 16 == 1)) // a drive that broke is not healed by space
        heal(r, p);
    if ((r->groups || r->shares) && run_chance(r, 1, 6))
        sim_run(r->w, run_skewed(r, SEC, 4 * SEC), NULL, NULL); // long enough for time-outs
    uint64_t longer = r->several ? 0 : story_outlast_flush(r);
    if (longer) {
        people_hush(p, run_chance(r, 3, 4));
        sim_run(r->w, longer, NULL, NULL);
        people_hush(p, false);
    }
    if (r->shares && run_chance(r, 1, 2))
        sharers_run_to_news(r->sharers, r->life_no % 2);
    if (r->movers && run_chance(r, 2, 3))
        movers_run_to_step(r->movers);
    wrong_clocks_check(r, l->b, 1);
    end_life(r, p, l);
    if (run_chance(r, 1, 4))
        sim_run(r->w, run_skewed(r, 1, SEC), NULL, NULL); // nobody serves for a while
}

static uint64_t verify(struct run *r, struct people *p)
{
    people_verify(p);
    wait_or_fail(r, p, people_verified, p, "verification");
    uint64_t content = people_content(p);
    if (r->members) {
        members_verify(r->members);
        wait_or_fail(r, p, members_verified, r->members, "verification of offsets");
        content ^= members_content(r->members);
    }
    if (r->counters) {
        counters_verify(r->counters);
        wait_or_fail(r, p, counters_verified, r->counters, "verification of transactions");
        content ^= counters_content(r->counters);
        if (!r->tiering)
            plots_play(r);
    }
    if (r->sharers) {
        sharers_verify(r->sharers);
        wait_or_fail(r, p, sharers_verified, r->sharers, "the work of share groups");
    }
    return content;
}

// There are no faults, so a start fails only for a mistake, which the operator then corrects.
static struct blife *start_for_good(struct run *r, struct people *p)
{
    struct blife *l = blife_start(r);
    while (!boot(r, p, l))
        l = blife_start(r);
    return l;
}

static uint64_t look(struct run *r, struct people *p, struct blife **l)
{
    *l = start_for_good(r, p);
    return verify(r, p);
}

static void same(struct run *r, uint64_t a, uint64_t b, const char *what)
{
    if (a != b)
        run_fail(r, "the logs are not the same %s", what);
}

static bool is_probed(void *tiering)
{
    return tiering_probed(tiering);
}

static bool is_finished(void *tiering)
{
    return tiering_finished(tiering);
}

static bool is_expendable(const char *topic)
{
    return topic[0] == 't';
}

// Stops, starts, writes and local reads go on. Only an empty log may wait for the store.
static struct blife *freeze_store(struct run *r, struct people *p, struct blife *l)
{
    tiering_freeze(r->tiering, true);
    wait_or_fail(r, p, is_probed, r->tiering, "reading with a frozen store");
    if (run_chance(r, 1, 2)) {
        stop(r, p, l);
        l = blife_start(r);
        boot(r, p, l);
    }
    struct acks_wait w = {p, people_acks(p) + 1};
    for (uint32_t waits = 0; tiering_has_records(r->tiering) && !sim_run(r->w, 100 * MS, acks_came, &w);
         waits++)
        if (waits == 100)
            run_fail(r, "nothing is acknowledged while the store is frozen");
    tiering_freeze(r->tiering, false);
    return l;
}

static void finish_compactions(struct run *r, struct people *p)
{
    r->compacts_in_calm = true;
    struct blife *l = start_for_good(r, p);
    compactions_await(r, l->metrics, l->n);
    (void)verify(r, p);
    stop(r, p, l);
    r->compacts_in_calm = false;
}

static void calm_end(struct run *r, struct people *p)
{
    wrong_clocks_set(r, r->host, 1, 0);
    run_say(r, "calm");
    story_faults_off(r);
    repair_drives(r);
    if (dir_mistakes_try_all_disks(r->mistakes)) {
        r->calm = false;
        blife_kill(start_for_good(r, p));
        story_faults_off(r);
    }
    dir_mistakes_before_start(r->mistakes);
    struct blife *l = start_for_good(r, p);
    sim_run(r->w, run_skewed(r, MS, SEC), NULL, NULL);
    tiering_calm(r->tiering);
    if (r->tiering && run_chance(r, 1, 4))
        l = freeze_store(r, p, l);
    if (r->members) {
        wait_or_fail(r, p, members_settled, r->members, "settling the groups");
        members_stop(r->members);
        wait_or_fail(r, p, members_gone, r->members, "draining the members");
    }
    if (r->counters) {
        wait_or_fail(r, p, counters_settled, r->counters, "going on with transactions");
        counters_stop(r->counters);
        wait_or_fail(r, p, counters_gone, r->counters, "draining producers of transactions");
    }
    if (r->movers) {
        movers_drain(r->movers);
        sim_run(r->w, 200 * MS, movers_gone, r->movers);
    }
    drawn_idlers_stop(r);
    people_stop(p);
    wait_or_fail(r, p, people_gone, p, "draining the clients");
    if (r->movers)
        wait_or_fail(r, p, movers_gone, r->movers, "draining a log directory");
    story_await_durable(r); // also what clients that went away had sent
    if (r->tiering) {
        tiering_finish(r->tiering);
        wait_or_fail(r, p, is_finished, r->tiering, "the work on the remote store");
    }
    uint64_t first = verify(r, p);
    if (run_chance(r, 1, 2) || (r->without & WITHOUT_CUTS))
        blife_kill(l);
    else
        blife_power_cut(l);
    uint64_t again = look(r, p, &l);
    same(r, first, again, "after a recovery");
    if (!r->tiering) {
        blife_kill(l);
        same(r, again, look(r, p, &l), "after a second recovery");
    }
    stop(r, p, l);
    story_check_files(r);
    if (!r->tiering || r->seed % 4 == 0) {
        same(r, again, look(r, p, &l), "after a clean stop");
        stop(r, p, l);
        story_check_files(r);
    }
    if (r->k.keyed)
        finish_compactions(r, p);
    check_metadata(r);
    if (r->movers)
        movers_check_files(r->movers);
    tiering_restore(r->tiering);
}

void story_broker(struct run *r)
{
    if (r->shares) { // the others' traffic is only its background
        r->k.producers = r->k.consumers = 1;
        r->k.pause_us = SL_MAX(r->k.pause_us, 100000u);
    }
    if (r->txns && r->seed % 8) // likewise, but for some in which transactions compete with it
        r->k.pause_us = SL_MAX(r->k.pause_us, 20000u);
    if (r->tiered)
        r->tiering = tiering_create(r, r->k.max_batch, false);
    tiering_start(r->tiering, is_expendable);
    struct people *p = people_create(r);
    people_start(p);
    struct crowd_target target = {.arg = r, .image = blife_image, .port = BROKER_PORT, .loopback = true};
    drawn_idlers_start(r, &target);
    if (r->groups) {
        r->members = members_create(r);
        members_start(r->members);
    }
    if (r->txns) {
        r->counters = counters_create(r);
        counters_start(r->counters);
    }
    if (r->shares)
        r->sharers = sharers_start(r, &target);
    if (r->several)
        r->movers = movers_start(r);
    r->mistakes = dir_mistakes_create(r);
    for (uint32_t k = 0; k < r->k.lives; k++) {
        dir_mistakes_before_start(r->mistakes);
        stray_plant(r);
        one_life(r, p);
        stray_keep(r);
        tiering_before_start(r->tiering, 1, r->host);
    }
    calm_end(r, p);
}
