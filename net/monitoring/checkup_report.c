#include "net/monitoring/checkup_report.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>

#include "engine/base/cpu_throttle.h"
#include "engine/base/limit_gauges.h"
#include "engine/coord/share/state.h"
#include "engine/io/descriptors.h"
#include "engine/io/expiry_clock.h"
#include "engine/config/memory_plan.h"
#include "engine/meta/caching.h"
#include "engine/meta/capacity.h"
#include "engine/meta/cordons.h"
#include "engine/meta/guard_rails.h"
#include "engine/meta/node_flags.h"
#include "engine/shard/health/recent_failures.h"
#include "engine/shard/health/slow_brokers.h"
#include "net/api/common.h"
#include "net/share/share.h"
#include "proto/checkup.h"

enum { ENTRIES_MAX = 64, FINDING_MAX = 1024, FILES_PER_REPLICA = 4, FILES_FOR_CONNECTIONS = 1024 };

struct report {
    struct req *r;
    struct kp_describe_configs_response_describe_configs_result *out;
    int32_t entries_max;
};

static struct report begin(struct req *r, struct kp_describe_configs_response_describe_configs_result *out)
{
    out->configs = req_alloc_array(r, ENTRIES_MAX, sizeof(*out->configs));
    return (struct report){r, out, ENTRIES_MAX};
}

// `level` is a KP_FINDING_, or empty for an entry that is no finding. A report that is full has enough to say.
__attribute__((format(printf, 4, 5))) static void add(struct report rep, const char *level, const char *check,
                                                      const char *fmt, ...)
{
    char text[FINDING_MAX];
    va_list ap;
    if (rep.out->configs_n == rep.entries_max)
        return;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    struct kp_describe_configs_response_describe_configs_resource_result *e =
        &rep.out->configs[rep.out->configs_n++];
    kp_describe_configs_response_describe_configs_resource_result_init(e);
    e->name = api_text(rep.r, "%s%s", level, check);
    e->value = api_copy(rep.r, text);
    e->read_only = true;
}

uint64_t report_metric(const struct net *n, enum metric_id id)
{
    uint64_t sum = 0;
    for (uint32_t i = 0; i < n->cfg.metrics_n; i++)
        sum += metric_get(&n->cfg.metrics[i], id);
    return sum;
}

// ---- health -----------------------------------------------------------------------------------------------------------
// Each is reported while its metric is not 0.
static const struct {
    enum metric_id metric;
    const char *level, *check, *counted, *remedy;
} FINDINGS[] = {
    {METRIC_OFFLINE_DIRS, KP_FINDING_PROBLEM, "log directories", "offline log directories",
     "Repair or replace the disk, and restart the broker"},
    {METRIC_SEGMENTS_UNREPAIRED, KP_FINDING_PROBLEM, "damage", "damaged segments that are not repaired",
     "Start all replicas. If none has a valid copy, the broker's log names the command that gives the "
     "records up"},
    {METRIC_SEGMENTS_DAMAGED, KP_FINDING_WARNING, "damage", "damaged segments found since the start",
     "The broker's log names them. Check the drive"},
    {METRIC_LOGS_INCOMPLETE, KP_FINDING_WARNING, "missing records",
     "partitions that lacked records at the start", "Search the broker's log for `records are missing`"},
    {METRIC_STRAY_LOGS, KP_FINDING_WARNING, "stray partitions", "directories named *-stray in log.dirs",
     "They take disk space, but one may be the only copy of its records: see \"Stray partitions\" in "
     "RECOVERY.md"},
    {METRIC_COMPACTION_BEHIND, KP_FINDING_WARNING, "compaction",
     "partitions whose compaction is over an hour behind",
     "Raise log.cleaner.io.max.bytes.per.second or log.cleaner.dedupe.buffer.size, or give the disk more "
     "throughput"},
    {METRIC_TLS_REJECTED, KP_FINDING_WARNING, "certificates",
     "listeners whose new key store or trust store was rejected",
     "Correct the files before a restart, which would use them"},
    {METRIC_SCRUB_FOUND_AUXILIARY, KP_FINDING_WARNING, "damage",
     "damaged indexes and other auxiliary files that the scrubber found since the start",
     "No record is affected. Check the drive"},
    {METRIC_SCRUB_FOUND_METADATA, KP_FINDING_WARNING, "damage",
     "times that a damaged metadata file was found",
     "Check the drive, and before a restart search the broker's log for `written again from memory`"},
};

// A client that is locked out retries, whereas a few failures are mistyped passwords and port scans.
enum { LOCKED_OUT = 10 };

static void warn_of_recent_failures(struct report rep)
{
    static const struct {
        const char *check, *counted;
        uint64_t least;
    } KINDS[RECENT_KINDS] = {
        [RECENT_HANDSHAKES] = {"TLS handshakes", "failed TLS handshakes", LOCKED_OUT},
        [RECENT_MEMORY_WAITS] = {"request memory", "requests that waited over 2 s for memory", 1},
        [RECENT_AUTHENTICATIONS] = {"authentication", "failed authentications", LOCKED_OUT},
        [RECENT_DROPPED_LETTERS] = {"dead letters", "records archived without a dead letter", 1},
        [RECENT_DELAYED_LETTERS] = {"dead letters", "failed attempts to write dead letters", 1},
        [RECENT_EXPIRED_RECORDS] = {"timestamps", "records that arrived already expired", 1},
        [RECENT_REJECTED_BATCHES] = {"rejected records", "batches that were rejected", 1},
    };
    const struct net *n = rep.r->net;
    char cause[RECENT_CAUSE_MAX];
    for (enum recent_kind i = 0; i < RECENT_KINDS; i++) {
        uint64_t count = recent_failures_read(n->cfg.health, i, reactor_now(n->r), cause);
        if (KINDS[i].check && count >= KINDS[i].least)
            add(rep, KP_FINDING_WARNING, KINDS[i].check,
                "%s in the last %d minutes: %" PRIu64 ". The latest %s", KINDS[i].counted, RECENT_MINUTES,
                count, cause);
    }
}

static void warn_of_failed_compaction(struct report rep)
{
    const struct net *n = rep.r->net;
    char cause[RECENT_CAUSE_MAX];
    uint64_t count = report_metric(n, METRIC_COMPACTION_FAILED);
    (void)recent_failures_read(n->cfg.health, RECENT_COMPACTIONS, reactor_now(n->r), cause);
    if (count)
        add(rep, KP_FINDING_WARNING, "compaction",
            "partitions whose compaction has failed: %" PRIu64 ". They grow meanwhile. The latest cause: %s. "
            "Search the broker's log for `compact`, which names them",
            count, cause);
}

// One finding for each reason.
static void warn_of_dead_letter_topics(struct report rep)
{
    const struct meta_image *img = net_image(rep.r->net);
    struct {
        const char *why, *example;
        uint32_t groups;
    } found[8] = {0};
    for (const struct meta_resource *g = img->resources; g < img->resources + img->resources_n; g++) {
        const char *why = g->type == META_RES_GROUP ? share_letters_obstacle(rep.r->net, g) : NULL;
        size_t i = 0;
        if (!why)
            continue;
        while (i + 1 < SL_ARRAY_LEN(found) && found[i].why && found[i].why != why)
            i++;
        found[i].why = why;
        found[i].groups++;
        if (!found[i].example && auth_sees(rep.r, ACL_DESCRIBE, ACL_GROUP, kp_str_of(g->name)))
            found[i].example = g->name;
    }
    for (size_t i = 0; i < SL_ARRAY_LEN(found) && found[i].why; i++)
        add(rep, KP_FINDING_SHARED, "dead letters",
            "groups that get no dead letters in their errors.deadletterqueue.topic.name: %u%s%.255s; %s",
            found[i].groups, found[i].example ? ", such as " : "", found[i].example ?: "", found[i].why);
}

static void warn_of_internal_topics(struct report rep)
{
    const struct meta_image *img = net_image(rep.r->net);
    for (uint32_t i = 0; i < img->topics_n; i++) {
        const struct meta_topic *t = img->topics[i];
        if (!t->internal || !(t->config->cleanup_policy & CFG_CLEANUP_DELETE) ||
            (t->config->retention_ms < 0 && t->config->retention_bytes < 0))
            continue;
        add(rep, KP_FINDING_SHARED, "internal topics",
            "retention can delete records of %s that its coordinator still needs: run `sluice topic alter %s "
            "%s`",
            t->name, t->name,
            strcmp(t->name, COORD_SHARE_TOPIC) != 0 ? "cleanup.policy=compact"
                                                    : "retention.ms=-1 retention.bytes=-1");
    }
}

static bool is_demoted(const struct meta_image *img, const struct meta_broker *b)
{
    return node_flag_is_set(img, b->id, NODE_FLAG_DEMOTED);
}

// As the controller sees it, which learns of cordoned.log.dirs from heartbeats.
static bool is_cordoned(const struct meta_image *img, const struct meta_broker *b)
{
    return node_flag_is_set(img, b->id, NODE_FLAG_LEAVING) || (b->dirs_n && b->cordoned_n >= b->dirs_n);
}

static void report_brokers(struct report rep, const char *name,
                           bool (*matches)(const struct meta_image *img, const struct meta_broker *b))
{
    const struct meta_image *img = net_image(rep.r->net);
    char ids[FINDING_MAX] = "";
    size_t n = 0;
    for (uint32_t i = 0; i < img->brokers_n && n + sizeof(",-2147483648") <= sizeof(ids); i++)
        if (matches(img, &img->brokers[i]))
            n += (size_t)snprintf(ids + n, sizeof(ids) - n, "%s%d", n ? "," : "", img->brokers[i].id);
    add(rep, "", name, "%s", ids);
}

static void warn_of_cordoned_dirs(struct report rep)
{
    const struct meta_image *img = net_image(rep.r->net);
    const struct meta_broker *self = meta_find_broker(img, img->node_id);
    uint32_t all = 0, cordoned = 0;
    for (const struct meta_dir *d = img->dirs; d < img->dirs + img->dirs_n; d++) {
        all += d->data;
        cordoned += d->data && cfg_dir_cordoned(net_config(rep.r->net), d->path);
    }
    if (cordons_need_level(img, net_config(rep.r->net)))
        add(rep, KP_FINDING_WARNING, "cordon", CORDONS_KEY ": " CORDONS_NEED_LEVEL, img->node_id);
    else if (cordoned && !(self && is_cordoned(img, self)))
        add(rep, KP_FINDING_WARNING, "cordon",
            "cordoned.log.dirs keeps new partitions off %u of its %u log directories", cordoned, all);
}

static void warn_of_slow_follower(struct report rep)
{
    const struct net *n = rep.r->net;
    struct slow_request kept[2 * SLOW_KEEP], worst = {0};
    int64_t since_ms = reactor_wall_ms(n->r) - (int64_t)(SLOW_WINDOW_NS / 1000000);
    for (uint32_t i = 0; i < n->cfg.metrics_n; i++)
        for (uint32_t k = 0, count = slow_read(&n->cfg.metrics[i].slow, kept); k < count; k++)
            if ((int64_t)kept[k].wall_ms >= since_ms && kept[k].follower >= 0 &&
                kept[k].stage_ns[REQ_REPLICATED] > worst.stage_ns[REQ_REPLICATED])
                worst = kept[k];
    uint64_t ms = worst.stage_ns[REQ_REPLICATED] / 1000000;
    if (ms >= SLOW_FOLLOWER_MS)
        add(rep, KP_FINDING_WARNING, "slow follower",
            "a write waited %" PRIu64 " ms for the follower on broker %" PRId64
            " in the last minute. See `sluice slow`",
            ms, worst.follower);
}

static void report_slow_brokers(struct report rep)
{
    struct slow_brokers all;
    char name[32], text[SLOW_BROKER_TEXT_MAX];
    slow_brokers_read(rep.r->net->cfg.health, &all);
    for (uint32_t i = 0; i < all.n; i++) {
        (void)snprintf(name, sizeof(name), KP_SLOW_BROKER "%d", all.v[i].id);
        slow_broker_print(&all.v[i], text);
        add(rep, "", name, "%s", text);
    }
}

static void report_own_slowness(struct report rep)
{
    const struct net *n = rep.r->net;
    struct slow_kept kept = {0};
    uint32_t throttled = cpu_throttle_percent();
    if (throttled)
        add(rep, "", KP_CPU_THROTTLED, "%u", throttled);
    if (n->cfg.health)
        slow_kept_read(n->cfg.health, reactor_now(n->r), &kept);
    if (kept.topics)
        add(rep, "", KP_SLOW_KEPT, "%u %s %s %s", kept.topics,
            kept.no_acks ? KP_KEPT_NO_ACKS : KP_KEPT_KAFKAJS, kept.topic, kept.client);
}

// Of partitions without a log, those count that this broker is to lead.
static void count_led(const struct meta_image *img, struct refused_writes *w)
{
    const struct meta_topic *t = img ? meta_find_topic_id(img, &w->topic_id) : NULL;
    uint32_t led = 0;
    for (const int32_t *p = w->unopened; t && p < w->unopened + w->unopened_n; p++)
        if ((uint32_t)*p < t->partitions_n && t->partitions[*p].leader == img->node_id && !led++)
            w->partition = *p;
    w->partitions = (uint32_t)((uint64_t)w->partitions * led / w->unopened_n);
}

void report_sum_refused_writes(const struct net *n, struct refused_writes *sum)
{
    struct refused_writes w;
    *sum = (struct refused_writes){0};
    for (uint32_t i = 0; n->cfg.health && i < REACTOR_MAX; i++) {
        refused_writes_read(n->cfg.health, i, &w);
        if (w.unopened_n)
            count_led(net_image(n), &w);
        if (!w.partitions)
            continue;
        w.partitions += sum->partitions;
        *sum = w;
    }
}

static void report_refused_writes(struct report rep)
{
    struct refused_writes w;
    report_sum_refused_writes(rep.r->net, &w);
    if (!w.partitions)
        return;
    const struct meta_topic *t = meta_find_topic_id(net_image(rep.r->net), &w.topic_id);
    add(rep, "", KP_REFUSING, "%u", w.partitions);
    add(rep, KP_FINDING_PROBLEM, KP_CHECK_WRITES, "it refuses writes to %u partition%s (%s%s-%d): %s",
        w.partitions, w.partitions == 1 ? "" : "s", w.partitions == 1 ? "" : "such as ",
        t ? t->name : "a deleted topic", w.partition, w.cause);
}

static void report_scrubber(struct report rep)
{
    struct net *n = rep.r->net;
    uint64_t pass = report_metric(n, METRIC_SCRUB_PASS_BYTES), age_s = 0;
    uint64_t done = pass - SL_MIN(report_metric(n, METRIC_SCRUB_REMAINING), pass);
    bool overdue = report_metric(n, METRIC_SCRUB_OVERDUE);
    if (!cfg_int(net_config(n), CFG_SLUICE_SCRUB_INTERVAL_MS)) {
        add(rep, KP_FINDING_OK, "scrubber", "off: sluice.scrub.interval.ms=0");
        return;
    }
    for (uint32_t i = 0; i < n->cfg.metrics_n; i++)
        age_s = SL_MAX(age_s, metric_get(&n->cfg.metrics[i], METRIC_SCRUB_AGE));
    add(rep, overdue ? KP_FINDING_WARNING : KP_FINDING_OK, "scrubber",
        "its pass is at %" PRIu64 " %%; data is unchecked for up to %.1f h; damaged files found: %" PRIu64
        "%s",
        pass ? 100 * done / pass : 100, (double)age_s / 3600,
        report_metric(n, METRIC_SCRUB_FOUND_SEGMENT) + report_metric(n, METRIC_SCRUB_FOUND_AUXILIARY) +
            report_metric(n, METRIC_SCRUB_FOUND_METADATA),
        overdue ? ". It is overdue. After downtime or a leap of the clock it catches up by itself; otherwise "
                  "give the disk more throughput, or raise sluice.scrub.interval.ms"
                : "");
}

// No warning: they go by themselves.
static void report_deleted_topics(struct report rep)
{
    uint64_t bytes = report_metric(rep.r->net, METRIC_KEPT_BYTES);
    if (bytes)
        add(rep, KP_FINDING_OK, "deleted topics",
            "their files take %.1f MiB until the delete delay ends, or space is short. To free it now, "
            "remove the directories *-delete from log.dirs",
            (double)bytes / (1 << 20));
}

// Downtime looks like a leap, so after a start a clock that is ahead is no more than a warning.
static void judge_clock(struct report rep)
{
    struct clock_status s = expiry_clock_status(rep.r->net->r);
    const char *level = s.suspect ? KP_FINDING_WARNING : KP_FINDING_OK;
    char text[CLOCK_TEXT_MAX];
    if (s.state == CLOCK_LEAPED || s.state == CLOCK_DISAGREES)
        level = KP_FINDING_PROBLEM;
    clock_status_print(&s, text);
    if (s.suspect || s.state == CLOCK_RESUMED)
        add(rep, level, "clock", "%s", text);
}

static void report_limit(struct report rep, const char *prefix, const struct limit_gauge *g)
{
    char text[LIMIT_TEXT_MAX];
    if (g->level == LIMIT_FAR)
        return;
    limit_gauge_print(g, text);
    add(rep, g->level == LIMIT_REACHED && g->refuses ? KP_FINDING_PROBLEM : KP_FINDING_WARNING, "limits",
        "%s%s", prefix, text);
}

// No client asks a dedicated controller, so the first broker that serves speaks for them.
static void report_limits_of_controllers(struct report rep)
{
    const struct meta_image *img = net_image(rep.r->net);
    const struct meta_broker *first = img->brokers;
    bool any = false;
    struct arena a;
    for (uint32_t i = 0; i < img->controllers_n; i++)
        any |= !meta_find_broker(img, img->controllers[i].id);
    while (first < img->brokers + img->brokers_n && first->fenced)
        first++;
    if (!any || first != meta_find_broker(img, img->node_id))
        return;
    struct capacity_node fullest = {0};
    arena_init(&a, 0);
    const struct capacity *c = capacity_count(img, &a);
    for (const struct capacity_node *n = c->nodes + c->brokers_n; n < c->nodes + c->nodes_n; n++)
        if (n->max && (!fullest.max || n->max < fullest.max))
            fullest = *n;
    arena_free(&a);
    char prefix[40];
    struct limit_gauge g = limit_gauge_make("metadata_bytes", fullest.used, fullest.max);
    (void)snprintf(prefix, sizeof(prefix), "on controller %d, ", fullest.id);
    report_limit(rep, prefix, &g);
}

static void report_limits(struct report rep)
{
    const struct net *n = rep.r->net;
    struct limit_gauge gauges[LIMIT_GAUGES_MAX];
    for (uint32_t i = 0, count = limit_gauges_read(n->cfg.metrics, n->cfg.metrics_n, gauges); i < count; i++)
        report_limit(rep, "", &gauges[i]);
    const struct limit_gauge schemas = limit_gauge_of_schemas();
    report_limit(rep, "", &schemas);
    const struct limit_gauge state = limit_gauge_of_state(memory_plan_state(n->cfg.cfg));
    report_limit(rep, "", &state);
    report_limits_of_controllers(rep);
}

static void add_guard_rail_finding(void *rep, const char *text)
{
    add(*(struct report *)rep, KP_FINDING_SHARED, "guard rails", "%s", text);
}

static void warn_of_guard_rails(struct report rep)
{
    char gap[META_MESSAGE_MAX];
    if (guard_rails_have_gap(net_image(rep.r->net), gap, sizeof(gap)))
        add(rep, KP_FINDING_WARNING, "guard rails", "%s", gap);
    guard_rails_review(net_image(rep.r->net), add_guard_rail_finding, &rep);
}

void report_clock(struct req *r, struct kp_describe_configs_response_describe_configs_result *out)
{
    struct report rep = begin(r, out);
    struct clock_status s = expiry_clock_status(r->net->r);
    add(rep, "", KP_CLOCK_WALL, "%" PRId64, reactor_wall_ms(r->net->r));
    add(rep, "", KP_CLOCK_STEADY, "%" PRId64, s.steady_ms);
    add(rep, "", KP_CLOCK_STATE, "%s", clock_state_name(s.state));
}

void report_health(struct req *r, struct kp_describe_configs_response_describe_configs_result *out)
{
    struct report rep = begin(r, out);
    add(rep, "", KP_VERSION, SLUICE_VERSION);
    add(rep, "", KP_METADATA_END, "%" PRId64, net_image(r->net)->offset + 1);
    report_brokers(rep, KP_DEMOTED, is_demoted);
    report_brokers(rep, KP_CORDONED, is_cordoned);
    report_refused_writes(rep);
    report_slow_brokers(rep);
    report_own_slowness(rep);
    warn_of_cordoned_dirs(rep);
    warn_of_slow_follower(rep);
    judge_clock(rep);
    warn_of_recent_failures(rep);
    warn_of_dead_letter_topics(rep);
    warn_of_internal_topics(rep);
    report_limits(rep);
    warn_of_guard_rails(rep);
    for (size_t i = 0; i < SL_ARRAY_LEN(FINDINGS); i++) {
        uint64_t n = report_metric(r->net, FINDINGS[i].metric);
        if (n)
            add(rep, FINDINGS[i].level, FINDINGS[i].check, "%s: %" PRIu64 ". %s", FINDINGS[i].counted, n,
                FINDINGS[i].remedy);
    }
    warn_of_failed_compaction(rep);
    report_scrubber(rep);
    report_deleted_topics(rep);
}

// ---- a topic ----------------------------------------------------------------------------------------------------------
static void report_unsynced(struct report rep, const struct meta_partition *p, uint32_t index)
{
    char name[sizeof(KP_UNSYNCED "4294967295")], ids[FINDING_MAX];
    size_t n = 0;
    for (uint32_t i = 0; p->leader < 0 && i < p->replicas_n && n + sizeof(",-2147483648") <= sizeof(ids); i++)
        if (meta_dir_is_unsynced(&p->directories[i]))
            n += (size_t)snprintf(ids + n, sizeof(ids) - n, "%s%d", n ? "," : "", p->replicas[i]);
    if (!n)
        return;
    (void)snprintf(name, sizeof(name), KP_UNSYNCED "%u", index);
    add(rep, "", name, "%s", ids);
}

// Of the other brokers' directories nothing is known here.
static const char *caching_obstacle(const struct req *r, const struct meta_topic *t)
{
    const struct meta_image *img = net_image(r->net);
    const char *why = meta_caching_obstacle(img, t);
    if (why || img->brokers_n > 1 ||
        report_metric(r->net, METRIC_UNCACHED_DIRS) < cfg_list(img->config, CFG_LOG_DIRS)->count)
        return why;
    return "it needs a log directory on ext4 or XFS, and sluice.cache.ring.bytes must not be 0";
}

void report_topic(struct req *r, const struct meta_topic *t,
                  struct kp_describe_configs_response_describe_configs_result *out)
{
    const char *obstacle = caching_obstacle(r, t);
    struct report rep = {r, out, out->configs_n + (obstacle != NULL)};
    for (uint32_t i = 0; i < t->partitions_n; i++)
        rep.entries_max += t->partitions[i].leader < 0;
    if (rep.entries_max == out->configs_n)
        return;
    void *room = req_alloc_array(r, (size_t)rep.entries_max, sizeof(*out->configs));
    out->configs = memcpy(room, out->configs, (size_t)out->configs_n * sizeof(*out->configs));
    if (obstacle)
        add(rep, "", KP_UNCACHED, "%s", obstacle);
    for (uint32_t i = 0; i < t->partitions_n; i++)
        report_unsynced(rep, &t->partitions[i], i);
}

// ---- the checklist of docs/DEPLOY.md ------------------------------------------------------------------------------
static void warn_if(struct report rep, const char *check, bool so, const char *text)
{
    if (so)
        add(rep, KP_FINDING_WARNING, check, "%s", text);
}

static void warn_of_topics(struct report rep, const char *check, bool (*matches)(const struct meta_topic *t),
                           const char *which)
{
    const struct meta_image *img = net_image(rep.r->net);
    const char *example = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; i < img->topics_n; i++) {
        const struct meta_topic *t = img->topics[i];
        if (t->internal || !matches(t))
            continue;
        count++;
        if (!example && auth_sees(rep.r, ACL_DESCRIBE, ACL_TOPIC, api_topic_name(t)))
            example = t->name;
    }
    if (count)
        add(rep, KP_FINDING_WARNING, check, "topics %s: %u%s%s", which, count, example ? ", such as " : "",
            example ? example : "");
}

// Names as many as the user may see, and as fit in a row.
static void list_cached_topics(struct report rep, const char *check)
{
    const struct meta_image *img = net_image(rep.r->net);
    char names[FINDING_MAX / 2] = "";
    uint32_t count = 0, named = 0;
    size_t n = 0;
    for (uint32_t i = 0; i < img->topics_n; i++) {
        const struct meta_topic *t = img->topics[i];
        if (!meta_caching_applies(img, t))
            continue;
        count++;
        if (n + t->name_len + sizeof(", ") <= sizeof(names) &&
            auth_sees(rep.r, ACL_DESCRIBE, ACL_TOPIC, api_topic_name(t)))
            n += (size_t)snprintf(names + n, sizeof(names) - n, "%s%s", named++ ? ", " : "", t->name);
    }
    if (count)
        add(rep, KP_FINDING_OK, check,
            "topics with write.caching, whose newest records a power failure can lose: %u%s%s%s", count,
            !named          ? ""
            : named < count ? " (such as "
                            : " (",
            names, named ? ")" : "");
    warn_if(rep, check, count && report_metric(rep.r->net, METRIC_UNCACHED_DIRS),
            "topics with write.caching sync in a log directory that is not on ext4 or XFS, or in all if "
            "sluice.cache.ring.bytes is 0. The broker's log names it");
}

static bool elects_uncleanly(const struct meta_topic *t)
{
    return t->config->unclean_leader_election_enable;
}

static bool grows_forever(const struct meta_topic *t)
{
    const struct topic_config *c = t->config;
    if (c->cleanup_policy & CFG_CLEANUP_COMPACT)
        return false;
    if (c->remote_storage_enable && (c->local_retention_ms >= 0 || c->local_retention_bytes >= 0))
        return false;
    return !(c->cleanup_policy & CFG_CLEANUP_DELETE) || (c->retention_ms < 0 && c->retention_bytes < 0);
}

static void check_durability(struct report rep, const char *check)
{
    warn_if(rep, check, report_metric(rep.r->net, METRIC_UNSYNCED_DIRS),
            "a log directory ignores syncs, so a power failure can lose acknowledged records. The broker's "
            "log names it at startup");
    warn_of_topics(rep, check, elects_uncleanly,
                   "with unclean.leader.election.enable=true, which can lose records");
}

static void warn_of_denied_caching(struct report rep, const char *check)
{
    const struct meta_image *img = net_image(rep.r->net);
    char example[FINDING_MAX] = "";
    uint32_t count = 0;
    for (uint32_t i = 0; i < img->topics_n; i++) {
        const struct meta_topic *t = img->topics[i];
        const char *why = t->internal ? NULL : meta_caching_denied(img, t);
        count += why != NULL;
        if (why && !*example && auth_sees(rep.r, ACL_DESCRIBE, ACL_TOPIC, api_topic_name(t)))
            (void)snprintf(example, sizeof(example), ", such as %s: %s", t->name, why);
    }
    if (count)
        add(rep, KP_FINDING_WARNING, check, "topics on which write.caching has no effect: %u%s", count,
            example);
}

static void check_settings(struct report rep, const char *check)
{
    uint32_t count = 0;
    bool warning;
    warn_of_denied_caching(rep, check);
    for (size_t i = 0; config_notice(rep.r->net->cfg.cfg, i, &warning); i++)
        count += warning;
    if (count)
        add(rep, KP_FINDING_WARNING, check,
            "settings that may not do what was meant: %u. `sluiced --config FILE --print-config` and the "
            "broker's log name them",
            count);
}

static void check_machine(struct report rep, const char *check)
{
    const struct meta_image *img = net_image(rep.r->net);
    uint64_t files = FILES_FOR_CONNECTIONS;
    for (uint32_t t = 0; t < img->topics_n; t++)
        for (uint32_t i = 0; i < img->topics[t]->partitions_n; i++)
            if (meta_role_of(&img->topics[t]->partitions[i], img->node_id) != META_ABSENT)
                files += FILES_PER_REPLICA;
    warn_if(rep, check, report_metric(rep.r->net, METRIC_IO_THREADS),
            "io_uring is not in use, which costs CPU time. The broker's log has the reason at startup");
    if (descriptors_limit() < files)
        add(rep, KP_FINDING_WARNING, check,
            "the limit of open files (ulimit -n) is %u: raise it to at least %" PRIu64, descriptors_limit(),
            files);
}

static void check_listener(struct report rep, const char *check, const struct cfg_listener *l, bool anonymous)
{
    bool tls = l->protocol == CFG_SSL || l->protocol == CFG_SASL_SSL;
    if (!tls || anonymous)
        add(rep, KP_FINDING_WARNING, check, "listener %s has %s", l->name,
            tls         ? "no authentication"
            : anonymous ? "neither TLS nor authentication"
                        : "no TLS");
}

static void check_security(struct report rep, const char *check)
{
    const struct config *cfg = net_config(rep.r->net);
    const char *console = cfg_str(cfg, CFG_SLUICE_CONSOLE_ANONYMOUS);
    size_t n;
    const struct cfg_listener *l = cfg_listeners(cfg, &n);
    for (size_t i = 0; i < n; i++)
        if (!l[i].controller)
            check_listener(rep, check, &l[i], cfg_admits_anonymous(cfg, &l[i]));
    if (cfg_clustered(cfg) &&
        !cfg_uses_zookeeper(cfg)) { // of dedicated controllers only the protocol is known
        l = cfg_controller(cfg);
        check_listener(rep, check, l,
                       cfg_is_controller(cfg) ? cfg_admits_anonymous(cfg, l) : l->protocol == CFG_PLAINTEXT);
    }
    warn_if(rep, check, !auth_enabled(rep.r->net), "ACLs are off: set authorizer.class.name");
    warn_if(rep, check, auth_enabled(rep.r->net) && cfg_bool(cfg, CFG_ALLOW_EVERYONE_IF_NO_ACL_FOUND),
            "allow.everyone.if.no.acl.found=true opens every resource that has no ACL");
    warn_if(rep, check,
            *cfg_str(cfg, CFG_SLUICE_CONSOLE_LISTENER) &&
                (!strcmp(console, "read") || !strcmp(console, "write")),
            "the console needs no sign-in: set sluice.console.anonymous=none");
}

static void check_space(struct report rep, const char *check)
{
    const struct meta_image *img = net_image(rep.r->net);
    bool limited = false;
    for (uint32_t i = 0; i < img->quotas_n; i++)
        limited |= img->quotas[i].set & (1u << META_QUOTA_PRODUCE);
    warn_of_topics(rep, check, grows_forever, "without retention or compaction");
    warn_if(rep, check, !limited,
            "no quota limits producers: set producer_byte_rate with `sluice quota set`");
}

static void check_monitoring(struct report rep, const char *check)
{
    warn_if(rep, check, !report_metric(rep.r->net, METRIC_SCRAPES),
            *cfg_str(net_config(rep.r->net), CFG_SLUICE_METRICS_LISTENER)
                ? "nothing has scraped /metrics since the start"
                : "there is no metrics endpoint: set sluice.metrics.listener");
}

void report_checklist(struct req *r, struct kp_describe_configs_response_describe_configs_result *out)
{
    static const struct {
        const char *name, *passed;
        void (*run)(struct report rep, const char *check);
    } CHECKS[] = {
        {"durability", "no disk is known to ignore syncs, and unclean elections are off", check_durability},
        {"caching", "every topic syncs before it acknowledges", list_cached_topics},
        {"settings", "the configuration causes no warning", check_settings},
        {"machine", "io_uring is in use, and the limit of open files suffices", check_machine},
        {"disk space", "every topic has retention or compaction, and there is a quota for producers",
         check_space},
        {"monitoring", "/metrics has been scraped", check_monitoring},
        {"security", "every listener has TLS and authentication, and ACLs are on", check_security},
    };
    struct report rep = begin(r, out);
    for (size_t i = 0; i < SL_ARRAY_LEN(CHECKS); i++) {
        int32_t before = out->configs_n;
        CHECKS[i].run(rep, CHECKS[i].name);
        if (out->configs_n == before)
            add(rep, KP_FINDING_OK, CHECKS[i].name, "%s", CHECKS[i].passed);
    }
}
