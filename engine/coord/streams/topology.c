// This file copies and validates a topology, and indexes its topics. See topology.h.
#include "engine/coord/streams/topology.h"

#include "engine/coord/modern/modern.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

bool topology_fail(struct topology *t, enum streams_status status, const char *format, ...)
{
    va_list ap;
    va_start(ap, format);
    vsnprintf(t->detail, sizeof(t->detail), format, ap);
    va_end(ap);
    t->status = status;
    return false;
}

SL_STATIC_ASSERT(offsetof(subtopology, subtopology_id) == 0 && offsetof(struct topology_topic, name) == 0,
                 "found by name");

struct topology_topic *topology_topic(const struct topology *t, struct kp_str name)
{
    return t->topics_n ? bsearch(&name, t->topics, t->topics_n, sizeof(*t->topics), kp_str_order) : NULL;
}

int32_t topology_node_of(const struct topology *t, struct kp_str id)
{
    const subtopology *all = t->value.subtopologies, *s = NULL;
    if (!t->malformed && t->value.subtopologies_n > 0)
        s = bsearch(&id, all, (size_t)t->value.subtopologies_n, sizeof(*s), kp_str_order);
    return s ? (int32_t)(s - all) : -1;
}

static bool all_below(const int16_t *v, int32_t n, int32_t limit)
{
    for (int32_t i = 0; i < n; i++)
        if (v[i] < 0 || v[i] >= limit)
            return false;
    return true;
}

static bool check_subtopology(struct topology *t, const subtopology *s)
{
    struct kp_str id = s->subtopology_id;
    if (id.n > STREAMS_ID_MAX)
        return topology_fail(t, STREAMS_INVALID, "A subtopology's id has more than %d bytes.",
                             STREAMS_ID_MAX);
    if (s > t->value.subtopologies && kp_str_eq(id, s[-1].subtopology_id))
        return topology_fail(t, STREAMS_INVALID, "Subtopology %.*s is defined twice.", id.n, id.p);
    if (s->source_topics_n + s->repartition_source_topics_n == 0)
        return topology_fail(t, STREAMS_INVALID, "No source topics found for subtopology %.*s", id.n, id.p);
    for (int32_t i = 0; i < s->state_changelog_topics_n; i++) {
        const internal_topic *c = &s->state_changelog_topics[i];
        if (c->partitions)
            return topology_fail(
                t, STREAMS_INVALID,
                "Changelog topic %.*s must have an undefined partition count, but it is set to %d.",
                c->name.n, c->name.p, c->partitions);
    }
    for (int32_t i = 0; i < s->repartition_source_topics_n; i++)
        if (s->repartition_source_topics[i].partitions < 0)
            return topology_fail(t, STREAMS_INVALID, "Subtopology %.*s asks for a negative partition count.",
                                 id.n, id.p);
    for (int32_t i = 0; i < s->copartition_groups_n; i++) {
        const struct kp_streams_group_topology_value_copartition_group *g = &s->copartition_groups[i];
        if (!all_below(g->source_topics, g->source_topics_n, s->source_topics_n) ||
            !all_below(g->repartition_source_topics, g->repartition_source_topics_n,
                       s->repartition_source_topics_n))
            return topology_fail(t, STREAMS_INVALID,
                                 "Subtopology %.*s copartitions a topic that it does not read.", id.n, id.p);
    }
    return true;
}

// *named: how often topics are named in it.
static bool check(struct topology *t, int64_t *named)
{
    if (t->value.subtopologies_n > STREAMS_SUBTOPOLOGIES_MAX)
        return topology_fail(t, STREAMS_INVALID, "The topology has more than %d subtopologies.",
                             STREAMS_SUBTOPOLOGIES_MAX);
    for (int32_t i = 0; i < t->value.subtopologies_n; i++) {
        const subtopology *s = &t->value.subtopologies[i];
        if (!check_subtopology(t, s))
            return false;
        *named += (int64_t)s->source_topics_n + s->repartition_source_topics_n +
                  s->repartition_sink_topics_n + s->state_changelog_topics_n;
    }
    return *named <= STREAMS_TOPICS_MAX ||
           topology_fail(t, STREAMS_INVALID, "The topology names more than %d topics.", STREAMS_TOPICS_MAX);
}

static void index_node(struct topology *t, const subtopology *s, struct topology_node *node)
{
    node->inputs_n = s->source_topics_n + s->repartition_source_topics_n;
    node->inputs = streams_array(&t->arena, node->inputs_n, sizeof(void *));
    for (int32_t i = 0; i < node->inputs_n; i++) {
        const internal_topic *r =
            i < s->source_topics_n ? NULL : &s->repartition_source_topics[i - s->source_topics_n];
        struct topology_topic *x = node->inputs[i] = topology_topic(t, r ? r->name : s->source_topics[i]);
        x->reader = s;
        x->source |= !r;
        x->internal = r ? r : x->internal;
    }
    for (int32_t i = 0; i < s->state_changelog_topics_n; i++)
        topology_topic(t, s->state_changelog_topics[i].name)->internal = &s->state_changelog_topics[i];
}

static void index_topics(struct topology *t, int64_t named)
{
    struct kp_str *names = STREAMS_ARRAY(&t->arena, t->required, named);
    uint32_t n = 0;
    for (int32_t i = 0; i < t->value.subtopologies_n; i++) {
        const subtopology *s = &t->value.subtopologies[i];
        for (int32_t k = 0; k < s->source_topics_n; k++)
            names[n++] = s->source_topics[k];
        for (int32_t k = 0; k < s->repartition_sink_topics_n; k++)
            names[n++] = s->repartition_sink_topics[k];
        for (int32_t k = 0; k < s->repartition_source_topics_n; k++)
            names[n++] = s->repartition_source_topics[k].name;
        for (int32_t k = 0; k < s->state_changelog_topics_n; k++)
            names[n++] = s->state_changelog_topics[k].name;
    }
    t->topics_n = cg_str_sort(names, n);
    STREAMS_ARRAY(&t->arena, t->topics, t->topics_n);
    for (uint32_t i = 0; i < t->topics_n; i++)
        t->topics[i].name = names[i];
    STREAMS_ARRAY(&t->arena, t->nodes, t->value.subtopologies_n);
    for (int32_t i = 0; i < t->value.subtopologies_n; i++)
        index_node(t, &t->value.subtopologies[i], &t->nodes[i]);
    for (uint32_t i = 0; i < t->topics_n; i++)
        if (t->topics[i].source || t->topics[i].internal)
            t->required[t->required_n++] = t->topics[i].name;
}

struct topology *topology_new(const struct kp_streams_group_topology_value *v)
{
    struct topology *t = calloc(1, sizeof(*t));
    struct kp_streams_group_topology_value sorted = *v;
    int64_t named = 0;
    if (!t)
        sl_panic("coordinator: out of memory for a topology");
    arena_init(&t->arena, 0);
    STREAMS_ARRAY(&t->arena, sorted.subtopologies, v->subtopologies_n);
    for (int32_t i = 0; i < v->subtopologies_n; i++)
        sorted.subtopologies[i] = v->subtopologies[i];
    qsort(sorted.subtopologies, (size_t)v->subtopologies_n, sizeof(subtopology), kp_str_order);

    int64_t size = kp_streams_group_topology_value_size(&sorted, 0);
    struct kp_writer w = {.buf = streams_array(&t->arena, size, 1), .cap = (size_t)size};
    if (size < 0 || kp_streams_group_topology_value_encode(&sorted, 0, &w) ||
        kp_streams_group_topology_value_decode(&t->value, w.buf, w.len, 0, &t->arena) < 0) {
        kp_streams_group_topology_value_init(&t->value);
        t->malformed = !topology_fail(t, STREAMS_INVALID, "The topology cannot be stored.");
        return t;
    }
    t->bytes = (struct kp_bytes){w.buf, (int32_t)w.len};
    t->image = UINT64_MAX;
    t->malformed = !check(t, &named);
    if (!t->malformed)
        index_topics(t, named);
    return t;
}

void topology_free(struct topology *t)
{
    if (t)
        arena_free(&t->arena);
    free(t);
}

// ---- from a request, whose types have the same fields ----------------------------------------------------------------------
#define BORROW(to, from, list) ((to)->list = (from)->list, (to)->list##_n = (from)->list##_n)

static internal_topic *internal_topics(const struct kp_streams_group_heartbeat_request_topic_info *in,
                                       int32_t n, struct arena *a)
{
    internal_topic *out = streams_array(a, n, sizeof(*out));
    for (int32_t i = 0; i < n; i++) {
        out[i] = (internal_topic){.name = in[i].name,
                                  .partitions = in[i].partitions,
                                  .replication_factor = in[i].replication_factor};
        PAIRS_COPY(out[i].topic_configs, in[i].topic_configs, a);
    }
    return out;
}

struct topology *topology_of_request(const struct kp_streams_group_heartbeat_request_topology *m)
{
    struct kp_streams_group_topology_value v = {.epoch = m->epoch, .subtopologies_n = m->subtopologies_n};
    struct arena a;
    arena_init(&a, 0);
    STREAMS_ARRAY(&a, v.subtopologies, v.subtopologies_n);
    for (int32_t i = 0; i < v.subtopologies_n; i++) {
        const struct kp_streams_group_heartbeat_request_subtopology *in = &m->subtopologies[i];
        subtopology *s = &v.subtopologies[i];
        s->subtopology_id = in->subtopology_id;
        BORROW(s, in, source_topics);
        BORROW(s, in, repartition_sink_topics);
        s->state_changelog_topics_n = in->state_changelog_topics_n;
        s->state_changelog_topics =
            internal_topics(in->state_changelog_topics, in->state_changelog_topics_n, &a);
        s->repartition_source_topics_n = in->repartition_source_topics_n;
        s->repartition_source_topics =
            internal_topics(in->repartition_source_topics, in->repartition_source_topics_n, &a);
        s->copartition_groups_n = in->copartition_groups_n;
        STREAMS_ARRAY(&a, s->copartition_groups, s->copartition_groups_n);
        for (int32_t k = 0; k < s->copartition_groups_n; k++) {
            BORROW(&s->copartition_groups[k], &in->copartition_groups[k], source_topics);
            BORROW(&s->copartition_groups[k], &in->copartition_groups[k], repartition_source_topics);
        }
    }
    struct topology *t = topology_new(&v);
    arena_free(&a);
    return t;
}
