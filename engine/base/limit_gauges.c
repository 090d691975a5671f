// See limit_gauges.h.
#include "engine/base/limit_gauges.h"

#include "engine/base/log.h"
#include "engine/base/state_budget.h"
#include "engine/base/time_units.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

static const uint64_t QUIET_NS = 10 * MINUTE;

struct advice {
    const char *name;
    bool refuses;
    const char *text;
};

static const struct advice ADVICE[] = {
    {"metadata_bytes", true,
     "New topics, partitions, ACLs, configs, quotas and users are refused at the limit: delete unused ones, "
     "or "
     "raise the node's memory limit or sluice.metadata.max.bytes"},
    {"segments", false,
     "At the limit, the partitions with the most segments fill them to 1 GiB, and those with the most leader "
     "epochs refuse reassignments and requested elections: raise their segment.ms and segment.bytes, lower "
     "their retention, or raise sluice.segments.max"},
    {"aborted_transactions", true,
     "At the limit, the partitions with the most refuse new transactions: delete their old records, or raise "
     "sluice.aborted.transactions.max"},
    {"producer_entries", false,
     "At the limit, idle producers are evicted, or new ones refused: make applications reuse their "
     "producers, or "
     "raise the memory limit or sluice.producer.entries.max"},
    {"groups_bytes", true,
     "New groups are refused at the limit: delete unused groups, or raise sluice.groups.max.bytes"},
    {"transactional_ids_bytes", false,
     "At the limit, idle ids are evicted, or new ones refused: raise sluice.transactional.ids.max.bytes"},
    {"group_record_bytes", false,
     "A larger write of a group fails: raise max.message.bytes of __consumer_offsets"},
    {"connections", false,
     "New connections wait at the limit: raise max.connections or ulimit -n. The memory limits them too, "
     "unless max.connections is set. If state_bytes is at its limit, raise the memory limit instead"},
    {"fetch_sessions", false,
     "At the limit, further clients send full fetch requests: raise "
     "max.incremental.fetch.session.cache.slots"},
    {"share_sessions", true,
     "New share sessions are refused at the limit: raise group.share.max.share.sessions"},
    {"share_partitions", true,
     "New share sessions are refused at the limit: delete unused share groups, or raise the memory limit"},
    {"share_session_partitions", true,
     "New share sessions are refused at the limit: stop unused consumers, or raise the memory limit"},
    {LIMIT_SCHEMAS, true,
     "New schemas are refused at the limit: delete unused ones permanently, or raise "
     "sluice.registry.memory.bytes on all of the registry's nodes"},
    {"state_bytes", false,
     "The other limits share this memory, so their defaults are lowered as it fills, and raising their keys "
     "risks an OOM kill: delete what is unused, or raise the node's memory limit"},
    {NULL, false, "See Limits in SIZING.md"},
};

static const struct advice *advice_for(const char *name)
{
    const struct advice *a = ADVICE;
    while (a->name && strcmp(a->name, name) != 0)
        a++;
    return a;
}

static enum limit_level level_of(uint64_t used, uint64_t max)
{
    if (!max || used < max - max / 5)
        return LIMIT_FAR;
    return used >= max - max / 100 ? LIMIT_REACHED : LIMIT_NEAR;
}

struct limit_gauge limit_gauge_make(const char *name, uint64_t used, uint64_t max)
{
    struct limit_gauge g = {
        .used = used, .max = max, .level = level_of(used, max), .refuses = advice_for(name)->refuses};
    (void)snprintf(g.name, sizeof(g.name), "%s", name);
    return g;
}

struct limit_gauge limit_gauge_of_state(const struct state_budget *b)
{
    struct limit_gauge g = limit_gauge_make("state_bytes", b ? state_budget_used(b) : 0, b ? b->max : 0);
    g.largest = b ? state_budget_largest(b) : NULL;
    return g;
}

static uint64_t value_of(const struct metrics *each, uint32_t reactors, enum metric_id id)
{
    bool peak = metric_describe(id)->kind == METRIC_PEAK;
    uint64_t all = 0;
    for (uint32_t i = 0; i < reactors; i++)
        all = peak ? SL_MAX(all, metric_get(&each[i], id)) : all + metric_get(&each[i], id);
    return all;
}

static enum metric_id max_row_of(enum metric_id used)
{
    for (enum metric_id id = used; id < METRIC_COUNT; id++)
        if (!strcmp(metric_describe(id)->labels, metric_describe(used)->labels) &&
            !strcmp(metric_describe(id)->name, "sluice_limit_max"))
            return id;
    sl_panic("sluice_limit_max lacks %s", metric_describe(used)->labels);
}

uint32_t limit_gauges_read(const struct metrics *each, uint32_t reactors,
                           struct limit_gauge out[LIMIT_GAUGES_MAX])
{
    uint32_t n = 0;
    for (enum metric_id id = 0; id < METRIC_COUNT; id++) {
        if (strcmp(metric_describe(id)->name, "sluice_limit_used") != 0)
            continue;
        const char *label = metric_describe(id)->labels + strlen("limit=\"");
        char name[sizeof(out->name)];
        (void)snprintf(name, sizeof(name), "%.*s", (int)strcspn(label, "\""), label);
        SL_ASSERT(n < LIMIT_GAUGES_MAX);
        out[n++] =
            limit_gauge_make(name, value_of(each, reactors, id), value_of(each, reactors, max_row_of(id)));
    }
    return n;
}

void limit_gauge_print(const struct limit_gauge *g, char out[LIMIT_TEXT_MAX])
{
    SL_ASSERT(g->max);
    (void)snprintf(out, LIMIT_TEXT_MAX, "%s is at %.0f %% of its limit (%" PRIu64 " of %" PRIu64 ")%s%s. %s",
                   g->name, 100.0 * (double)g->used / (double)g->max, g->used, g->max,
                   g->largest ? ", mostly for " : "", g->largest ? g->largest : "",
                   advice_for(g->name)->text);
}

// The sampler and the code that admits things see the same event, and only the first logs it.
static void log_once(const struct limit_gauge *g, const char *module)
{
    static struct sl_log_every logged[SL_ARRAY_LEN(ADVICE)][LIMIT_REACHED + 1];
    const struct advice *a = advice_for(g->name);
    char text[LIMIT_TEXT_MAX];
    uint64_t suppressed;
    if (a->name && !sl_log_every_due(&logged[a - ADVICE][g->level], QUIET_NS / MS, &suppressed))
        return;
    limit_gauge_print(g, text);
    sl_log(SL_WARN, module, "a limit is %s: %s", g->level == LIMIT_NEAR ? "near" : "reached", text);
}

void limit_warn_early(const char *module, const char *name, uint64_t used, uint64_t max)
{
    if (level_of(used, max) == LIMIT_FAR)
        return;
    SL_ASSERT(advice_for(name)->name); // else every call would log
    const struct limit_gauge g = limit_gauge_make(name, used, max);
    log_once(&g, module);
}

void limit_gauge_warn(const struct limit_gauge *g, const char *module, struct limit_warning *said,
                      uint64_t now)
{
    if (g->level < said->level && now >= said->quiet_until)
        said->level = g->level;
    if (g->level <= said->level)
        return;
    *said = (struct limit_warning){.level = g->level, .quiet_until = now + QUIET_NS};
    log_once(g, module);
}

static _Atomic uint64_t schemas_used, schemas_max;

void limit_gauge_set_schemas(const struct limit_gauge *g)
{
    schemas_used = g->used;
    schemas_max = g->max;
}

struct limit_gauge limit_gauge_of_schemas(void)
{
    return limit_gauge_make(LIMIT_SCHEMAS, schemas_used, schemas_max);
}
