// This file implements `sluice topic trim`.
//
// It has to work when disks are full. Then a high watermark may stand still, and a new leader does not even report it. So the
// command goes by the ends of the leaders' logs. DeleteRecords refuses an offset above the high watermark: such a partition is
// trimmed as far as possible, which frees its followers, and further once they have caught up. A partition that fails stops no other.
// An election may truncate the records above the high watermark. Those that get their offsets next are not meant (client/trim.h).
#include "tools/cli/commands/topic.h"

#include "engine/base/time_units.h"
#include "engine/client/trim.h"
#include "tools/cli/commands/trim_space.h"
#include "tools/cli/when.h"

enum { LEADER_WAIT_MS = 5000 };

struct trim {
    struct cli *c;
    const char *topic;
    struct trim_part {
        int32_t partition;
        bool failed;        // and that was reported
        int64_t was, start; // the log start at first, and now
        int64_t end, goal;
        int32_t epoch;   // of the leader that stated the end
        int64_t refused; // the lowest offset that was above the high watermark
    } * parts;
    uint32_t n;
    struct client_part *asked; // for one request: some of `parts`, in their order
    struct trim_part **of;     // which ones
    struct client_trim *trims; // the same, for ask_with_epochs
    uint32_t asked_n;
};

static void fail(struct trim *t, struct trim_part *p, const char *what, int16_t error)
{
    p->failed = true;
    cli_error(t->c, "%s-%d: cannot %s: %s: %s", t->topic, p->partition, what, kerr_name(error),
              kerr_text(error));
}

static struct client_part *include(struct trim *t, struct trim_part *p)
{
    t->of[t->asked_n] = p;
    t->asked[t->asked_n] =
        (struct client_part){.topic = t->topic, .partition = p->partition, .error = KERR_REQUEST_TIMED_OUT};
    return &t->asked[t->asked_n++];
}

static int ask_with_epochs(struct trim *t,
                           int (*ask)(struct client *c, struct client_trim *trims, uint32_t n))
{
    for (uint32_t i = 0; i < t->asked_n; i++)
        t->trims[i] = (struct client_trim){t->asked[i], t->of[i]->epoch, t->of[i]->goal};
    int rc = ask(t->c->client, t->trims, t->asked_n);
    for (uint32_t i = 0; i < t->asked_n; i++) {
        t->asked[i] = t->trims[i].part;
        t->of[i]->epoch = t->trims[i].epoch;
        t->of[i]->goal = t->trims[i].goal;
    }
    return rc;
}

// ---- the plan -------------------------------------------------------------------------------------------------------------
static bool has_leader(const struct client_topic *known, int32_t partition)
{
    return known && !known->error && partition < known->parts_n && known->leaders[partition] >= 0;
}

// An election is waited for, but an offline partition must not hold up the others for the whole timeout.
static void skip_offline(struct trim *t)
{
    struct client *k = t->c->client;
    uint64_t deadline = SL_MIN(client_deadline(k), reactor_now(reactor_current()) + LEADER_WAIT_MS * MS);
    uint32_t led = 0;
    for (uint32_t tries = 0; led < t->n && (!tries || client_pause(k, tries, deadline)); tries++) {
        if (client_learn_topics(k, &t->topic, 1))
            return;
        led = 0;
        for (uint32_t i = 0; i < t->n; i++)
            led += has_leader(client_topic(k, t->topic), t->parts[i].partition);
    }
    for (uint32_t i = 0; i < t->n && led; i++)
        if (!has_leader(client_topic(k, t->topic), t->parts[i].partition))
            fail(t, &t->parts[i], "list offsets", KERR_LEADER_NOT_AVAILABLE);
}

// Leaves the offsets in `asked`. A partition without one has failed.
static void list_offsets(struct trim *t, int64_t time)
{
    t->asked_n = 0;
    for (uint32_t i = 0; i < t->n; i++)
        if (!t->parts[i].failed)
            include(t, &t->parts[i])->time = time;
    // Only a leader may state the start: a replica that is behind has a lower one.
    int rc = time == CLIENT_EARLIEST ? client_list_offsets(t->c->client, t->asked, t->asked_n, false)
             : time == CLIENT_LATEST ? ask_with_epochs(t, client_trim_list_ends)
                                     : client_list_log_offsets(t->c->client, t->asked, t->asked_n);
    if (rc)
        cli_lost(t->c, rc);
    for (uint32_t i = 0; i < t->asked_n; i++)
        if (t->asked[i].error)
            fail(t, t->of[i], "list offsets", t->asked[i].error);
}

// False: the offset is beyond every partition, and that was reported.
static bool plan(struct trim *t, const struct when *to)
{
    skip_offline(t);
    list_offsets(t, CLIENT_EARLIEST);
    for (uint32_t i = 0; i < t->asked_n; i++)
        t->of[i]->was = t->of[i]->start = t->asked[i].offset;
    list_offsets(t, CLIENT_LATEST);
    bool has_records = false;
    for (uint32_t i = 0; i < t->asked_n; i++) {
        struct trim_part *p = t->of[i];
        p->end = p->goal = t->asked[i].offset;
        has_records |= !p->failed && p->end > p->start;
        if (to->kind == WHEN_OFFSET)
            p->goal = SL_MIN(to->n, p->end);
        else if (to->kind == WHEN_BACK)
            p->goal = SL_MAX(p->end - to->n, 0);
    }
    if (to->kind == WHEN_OFFSET)
        return !has_records || topic_has_offset(t->c, "before", to->n, t->asked, t->asked_n);
    if (to->kind != WHEN_TIME)
        return true;
    list_offsets(t, to->n);
    for (uint32_t i = 0; i < t->asked_n; i++)
        if (t->asked[i].offset >= 0) // otherwise all are older
            t->of[i]->goal = SL_MIN(t->asked[i].offset, t->of[i]->end);
    return true;
}

// ---- deleting -------------------------------------------------------------------------------------------------------------
static bool is_open(const struct trim_part *p)
{
    return !p->failed && p->start < p->goal;
}

// Asks for each goal or, with `halfway`, for the middle between the start and the offset that was refused. The offset -1 would find
// the high watermark at once, but that may have passed the goal by then. Returns how many partitions it has asked for.
static uint32_t delete_records(struct trim *t, bool halfway)
{
    t->asked_n = 0;
    for (struct trim_part *p = t->parts; p < t->parts + t->n; p++)
        if (is_open(p) && (!halfway || p->refused - p->start > 1))
            include(t, p)->offset = halfway ? p->start + (p->refused - p->start) / 2 : p->goal;
    int rc = t->asked_n ? ask_with_epochs(t, client_trim_delete) : 0;
    if (rc)
        cli_lost(t->c, rc);
    for (uint32_t i = 0; i < t->asked_n; i++) {
        const struct client_part *a = &t->asked[i];
        struct trim_part *p = t->of[i];
        p->refused = SL_MIN(p->refused, p->goal + 1);
        if (a->error == KERR_OFFSET_OUT_OF_RANGE) {
            p->refused = SL_MIN(p->refused, a->offset);
        } else if (a->error) {
            p->failed = true;
            cli_refused(t->c, "topic", t->topic, a->error,
                        a->error == KERR_POLICY_VIOLATION ? KP_STR_LIT(CLIENT_TRIM_REFUSED) : KP_STR_NULL);
        } else {
            p->start = SL_MAX(p->start, a->offset);
        }
    }
    return t->asked_n;
}

static bool any_open(const struct trim *t)
{
    for (uint32_t i = 0; i < t->n; i++)
        if (is_open(&t->parts[i]))
            return true;
    return false;
}

// A high watermark may move only a part of the way, so each round searches for it again.
static void delete_all(struct trim *t)
{
    uint64_t deadline = client_deadline(t->c->client);
    for (uint32_t tries = 0;; tries++) {
        for (uint32_t i = 0; i < t->n; i++)
            t->parts[i].refused = t->parts[i].goal;
        (void)delete_records(t, false);
        while (delete_records(t, true) && reactor_now(reactor_current()) < deadline)
            (void)delete_records(t, false); // it is usually just a moment behind
        if (!any_open(t) || !client_pause(t->c->client, tries, deadline))
            return;
    }
}

static void report(struct trim *t)
{
    struct cli *c = t->c;
    out_begin(&c->out, "topic #partition #start");
    for (const struct trim_part *p = t->parts; p < t->parts + t->n; p++) {
        if (p->start == p->was)
            continue;
        out_text(&c->out, t->topic);
        out_int(&c->out, p->partition);
        out_int(&c->out, p->start);
    }
    out_end(&c->out);
    for (const struct trim_part *p = t->parts; p < t->parts + t->n; p++)
        if (is_open(p))
            cli_error(c,
                      "%s-%d: offsets %lld to %lld stay, because they are above the high watermark. Run the "
                      "command again when its replicas are in sync, or lower the topic's min.insync.replicas",
                      t->topic, p->partition, (long long)p->start, (long long)p->goal - 1);
}

int topic_trim(struct cli *c)
{
    struct kp_metadata_response m;
    struct when to;
    const char *before = cli_option(c, "before");
    if (!before || !when_place(before, reactor_wall_ms(reactor_current()), false, &to) ||
        to.kind == WHEN_START)
        return cli_wrong(c,
                         "--before %s: must be an offset, a time (2h ago: 2h; 2026-01-31T10:00), -N or end",
                         before ? before : "is missing");
    if (!topic_existing(c, c->args->rest, 1, &m))
        return CLI_FAILED;
    struct trim t = {.c = c, .topic = c->args->rest[0]};
    t.asked = topic_parts(c, &m, &t.n);
    if (to.kind == WHEN_OFFSET && t.n > 1 && !cli_flag(c, "partition"))
        return cli_wrong(
            c, "--before %s: an offset belongs to one partition, and topic %s has %u: add --partition N",
            before, t.topic, t.n);
    if (!topic_keep_partitions(c, cli_option(c, "partition"), t.asked, &t.n))
        return c->failures ? CLI_FAILED : CLI_WRONG;
    t.parts = arena_array(&c->arena, t.n + 1, sizeof(*t.parts));
    t.trims = arena_array(&c->arena, t.n + 1, sizeof(*t.trims));
    t.of = arena_array(&c->arena, t.n + 1, sizeof(struct trim_part *));
    for (uint32_t i = 0; i < t.n; i++)
        t.parts[i] = (struct trim_part){.partition = t.asked[i].partition};
    if (!plan(&t, &to))
        return CLI_WRONG;
    int64_t records = 0;
    t.asked_n = 0;
    for (struct trim_part *p = t.parts; p < t.parts + t.n; p++) {
        if (!is_open(p))
            continue;
        records += p->goal - p->start;
        include(&t, p)->offset = p->goal;
    }
    uint32_t partitions = t.asked_n;
    if (!partitions && !c->failures)
        out_say(&c->out, "no records to delete\n");
    if (!partitions)
        return cli_status(c);
    if (!trim_space_check(c, &m, t.asked, partitions) ||
        !cli_sure(c, "%lld records in %u partitions of %s will be deleted", (long long)records, partitions,
                  t.topic))
        return CLI_FAILED;
    delete_all(&t);
    report(&t);
    return cli_status(c);
}
