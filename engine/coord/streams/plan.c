// This file computes the plan of a topology (topology.h). Partition counts flow from the source topics
// through the repartition topics, topics that are joined are made alike, and a changelog has a partition for
// each task. Each step returns false once it has set a status.
#include "engine/coord/streams/topology.h"

#include "engine/base/sbuf.h"

typedef struct kp_streams_group_topology_value_copartition_group copartition;

static int32_t partitions_of(const struct topology_topic *x)
{
    return x->found ? x->found : x->planned;
}

static int32_t fixed_partitions(const struct topology_topic *x)
{
    return x->internal ? x->internal->partitions : 0;
}

static bool none_missing(struct topology *t, enum streams_status status)
{
    enum { SHOWN = 3 };
    bool sources = status == STREAMS_MISSING_SOURCES;
    struct sbuf names;
    int n = 0;
    sbuf_init(&names);
    for (uint32_t i = 0; i < t->topics_n; i++) {
        const struct topology_topic *x = &t->topics[i];
        if (!x->found && (sources ? x->source : x->internal != NULL) && ++n <= SHOWN)
            sbuf_printf(&names, "%s%.*s", n > 1 ? ", " : "", x->name.n, x->name.p);
    }
    if (n > SHOWN)
        sbuf_printf(&names, " and %d additional topics", n - SHOWN);
    if (n)
        topology_fail(t, status,
                      sources ? "Source topics %s are missing." : "Internal topics are missing: %s",
                      sbuf_cstr(&names));
    sbuf_free(&names);
    return !n;
}

// The first subtopology that knows any of its inputs decides for a repartition topic, as upstream's does: topics that upstream
// made for an application must fit here. True if this one has just become known.
static bool flow_through(struct topology *t, const subtopology *s, struct topology_node *node)
{
    if (node->tasks)
        return false;
    for (int32_t i = 0; i < node->inputs_n; i++)
        node->tasks =
            SL_MAX(node->tasks, i < s->source_topics_n ? node->inputs[i]->found : node->inputs[i]->planned);
    for (int32_t i = 0; node->tasks && i < s->repartition_sink_topics_n; i++) {
        struct topology_topic *x = topology_topic(t, s->repartition_sink_topics[i]);
        x->planned = x->planned ? x->planned : node->tasks;
    }
    return node->tasks > 0;
}

static bool plan_repartitions(struct topology *t)
{
    for (bool more = true; more;) {
        more = false;
        for (int32_t i = 0; i < t->value.subtopologies_n; i++)
            more |= flow_through(t, &t->value.subtopologies[i], &t->nodes[i]);
    }
    for (uint32_t i = 0; i < t->topics_n; i++) {
        const struct topology_topic *x = &t->topics[i];
        if (x->reader && !x->source && !x->planned)
            return topology_fail(t, STREAMS_INVALID,
                                 "Nothing flows from a source topic into repartition topic %.*s.", x->name.n,
                                 x->name.p);
    }
    return true;
}

static bool wrong_fixed_count(struct topology *t, const struct topology_topic *x,
                              const struct topology_topic *other, int32_t partitions)
{
    return topology_fail(t, STREAMS_WRONG_PARTITIONS,
                         "The topology asks for %d partitions for repartition topic %.*s, but joins it with "
                         "%.*s, which has %d. "
                         "Ask for the same number, or for none.",
                         fixed_partitions(x), x->name.n, x->name.p, other->name.n, other->name.p, partitions);
}

static bool plan_copartition(struct topology *t, const subtopology *s, const struct topology_node *node,
                             const copartition *g)
{
    struct topology_topic *const *repartitions = node->inputs + s->source_topics_n;
    const struct topology_topic *first = NULL; // of those whose count is given
    int32_t given = 0, most = 0;
    for (int32_t i = 0; i < g->source_topics_n + g->repartition_source_topics_n; i++) {
        int32_t k = i - g->source_topics_n;
        const struct topology_topic *x =
            k < 0 ? node->inputs[g->source_topics[i]] : repartitions[g->repartition_source_topics[k]];
        int32_t own = k < 0 ? x->found : fixed_partitions(x);
        most = SL_MAX(most, partitions_of(x));
        if (own && first && own != given && k >= 0)
            return wrong_fixed_count(t, x, first, given);
        if (own && first && own != given)
            return topology_fail(
                t, STREAMS_WRONG_PARTITIONS,
                "Following topics do not have the same number of partitions: [{%.*s=%d, %.*s=%d}]",
                first->name.n, first->name.p, given, x->name.n, x->name.p, own);
        if (own && !first) {
            first = x;
            given = own;
        }
    }
    for (int32_t i = 0; i < g->repartition_source_topics_n; i++)
        repartitions[g->repartition_source_topics[i]]->planned = given ? given : most;
    return true;
}

static bool plan_copartitions(struct topology *t)
{
    for (int32_t i = 0; i < t->value.subtopologies_n; i++) {
        const subtopology *s = &t->value.subtopologies[i];
        for (int32_t k = 0; k < s->copartition_groups_n; k++)
            if (!plan_copartition(t, s, &t->nodes[i], &s->copartition_groups[k]))
                return false;
    }
    return true;
}

static bool plan_tasks(struct topology *t)
{
    int64_t all = 0;
    for (int32_t i = 0; i < t->value.subtopologies_n; i++) {
        const subtopology *s = &t->value.subtopologies[i];
        struct topology_node *node = &t->nodes[i];
        node->tasks = 0;
        for (int32_t k = 0; k < node->inputs_n; k++)
            node->tasks = SL_MAX(node->tasks, partitions_of(node->inputs[k]));
        for (int32_t k = 0; k < s->state_changelog_topics_n; k++)
            topology_topic(t, s->state_changelog_topics[k].name)->planned = node->tasks;
        all += node->tasks;
    }
    return all <= STREAMS_TASKS_MAX ||
           topology_fail(t, STREAMS_INVALID, "The topology has more than %d tasks.", STREAMS_TASKS_MAX);
}

static bool existing_fit(struct topology *t)
{
    for (uint32_t i = 0; i < t->topics_n; i++) {
        const struct topology_topic *x = &t->topics[i];
        if (x->internal && x->found && x->found != x->planned)
            return topology_fail(
                t, STREAMS_WRONG_PARTITIONS,
                "Existing topic %.*s has different number of partitions: expected %d, found %d", x->name.n,
                x->name.p, x->planned, x->found);
    }
    return true;
}

void topology_plan(struct topology *t, const struct groups_env *env)
{
    uint64_t image = env->topics->version(env->r);
    if (t->malformed || t->image == image)
        return;
    t->image = image;
    t->hash = groups_hash_topics(env, t->required, t->required_n);
    for (uint32_t i = 0; i < t->topics_n; i++) {
        struct topology_topic *x = &t->topics[i];
        struct coord_topic found;
        x->found = env->topics->by_name(env->r, x->name.p, (size_t)x->name.n, &found) ? found.partitions : 0;
        x->planned = fixed_partitions(x);
    }
    for (int32_t i = 0; i < t->value.subtopologies_n; i++)
        t->nodes[i].tasks = 0;
    if (none_missing(t, STREAMS_MISSING_SOURCES) && plan_repartitions(t) && plan_copartitions(t) &&
        plan_tasks(t) && existing_fit(t) && none_missing(t, STREAMS_MISSING_INTERNAL))
        t->status = STREAMS_READY;
}
