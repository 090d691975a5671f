// DescribeGroups, ListGroups and DeleteGroups.
#include "engine/client/assign.h"
#include "engine/coord/classic/classic.h"
#include "engine/coord/groups/group.h"
#include "engine/coord/modern/modern.h"
#include "engine/coord/share/share.h"

#include "proto/gen/describe_groups_response.h"
#include "proto/gen/list_groups_request.h"
#include "proto/gen/list_groups_response.h"

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

typedef struct kp_describe_groups_response_described_group described;

void groups_describe(struct groups *gs, struct coord_req *q)
{
    struct group *g = groups_find(gs, q->group);
    described *out = req_zalloc(q, sizeof(*out));
    kp_describe_groups_response_described_group_init(out);
    out->group_id = q->group;
    q->out = out;
    if (g && (!g->type || g->type->kind == GROUP_CLASSIC)) {
        classic_describe(g, q, out);
    } else {
        char text[512];
        out->group_state = KP_STR_LIT("Dead");
        if (q->version >= 6) {
            snprintf(text, sizeof(text), g ? "Group %.*s is not a classic group." : "Group %.*s not found.",
                     q->group.n, q->group.p);
            out->error_code = KERR_GROUP_ID_NOT_FOUND;
            out->error_message = req_str(q, kp_str_of(text));
        }
    }
    coord_answer(gs->x, q);
}

// ---- list ------------------------------------------------------------------------------------------------------------------
static struct kp_str trimmed(struct kp_str s)
{
    while (s.n > 0 && isspace((unsigned char)s.p[0]))
        s = (struct kp_str){s.p + 1, s.n - 1};
    while (s.n > 0 && isspace((unsigned char)s.p[s.n - 1]))
        s.n--;
    return s;
}

static bool same_nocase(struct kp_str a, const char *b)
{
    return a.n == (int32_t)strlen(b) && !strncasecmp(a.p, b, (size_t)a.n);
}

// A filter of a request may be long, so it is searched once for each name of a state or a type, not for each group.
enum { FILTER_NAMES = 32 };
struct filter {
    const struct kp_str *v;
    int32_t n;
    bool trims;
    uint32_t known;
    struct {
        const char *name;
        bool passes;
    } names[FILTER_NAMES];
};

static bool passes(struct filter *f, const char *name)
{
    bool found = f->n <= 0;
    for (uint32_t i = 0; i < f->known; i++)
        if (f->names[i].name == name)
            return f->names[i].passes;
    for (int32_t i = 0; i < f->n && !found; i++)
        found = same_nocase(f->trims ? trimmed(f->v[i]) : f->v[i], name);
    if (f->known < FILTER_NAMES) {
        f->names[f->known].name = name;
        f->names[f->known++].passes = found;
    }
    return found;
}

void groups_list(struct groups *gs, struct coord_req *q)
{
    struct group *g, *tmp;
    const struct kp_list_groups_request *in = q->in;
    struct filter states = {.v = in->states_filter, .n = in->states_filter_n, .trims = true};
    struct filter types = {.v = in->types_filter, .n = in->types_filter_n};
    struct kp_list_groups_response *out = req_zalloc(q, sizeof(*out));
    kp_list_groups_response_init(out);
    out->groups = req_zalloc(q, HASH_COUNT(gs->table) * sizeof(*out->groups));
    coord_see_gone(gs->x);
    HASH_ITER(hh, gs->table, g, tmp)
    {
        const struct group_type *rules = group_rules(g);
        coord_see(gs->x, g->mark);
        if (!passes(&states, rules->state_name(g)) || !passes(&types, rules->name))
            continue;
        out->groups[out->groups_n++] = (struct kp_list_groups_response_listed_group){
            .group_id = req_str(q, group_id(g)),
            .protocol_type = req_str(q, rules->protocol_type(g)),
            .group_state = kp_str_of(rules->state_name(g)),
            .group_type = kp_str_of(rules->name)};
    }
    q->out = out;
    coord_answer(gs->x, q);
}

// ---- overview ---------------------------------------------------------------------------------------------------------------
static void overview_classic(struct coord_req *q, const struct classic *c, struct coord_group *out)
{
    struct classic_member *m, *tmp;
    if (c->state != CLASSIC_STABLE || !classic_is_consumer(c))
        return;
    HASH_ITER(hh, c->members, m, tmp)
    {
        struct kp_consumer_protocol_assignment a;
        if (assign_read(req_bytes(q, (struct kp_bytes){m->assignment, (int32_t)m->assignment_len}), &a,
                        req_arena(q)))
            continue;
        for (int32_t i = 0; i < a.assigned_partitions_n; i++) {
            if (a.assigned_partitions[i].partitions_n <= 0)
                continue;
            struct coord_assigned *one = req_zalloc(q, sizeof(*one));
            *one =
                (struct coord_assigned){a.assigned_partitions[i].topic, a.assigned_partitions[i].partitions,
                                        (uint32_t)a.assigned_partitions[i].partitions_n, out->assigned};
            out->assigned = one;
        }
    }
}

static void overview_of(struct groups *gs, struct coord_req *q, const struct group *g,
                        struct coord_group *out)
{
    struct offset_topic *t, *tmp;
    *out = (struct coord_group){.id = req_str(q, group_id(g)), .members = group_rules(g)->size(g)};
    out->offsets = req_zalloc(q, (g->offsets.n + 1) * sizeof(*out->offsets));
    HASH_ITER(hh, g->offsets.topics, t, tmp)
    {
        struct kp_str topic = req_str(q, (struct kp_str){t->name, (int32_t)t->name_len});
        for (uint32_t i = 0; i < t->n; i++)
            if (t->parts[i].set)
                out->offsets[out->offsets_n++] = (struct coord_committed){
                    .topic = topic, .partition = t->parts[i].partition, .offset = t->parts[i].v.offset};
    }
    SL_ASSERT(out->offsets_n <= g->offsets.n);
    if (group_kind(g) == GROUP_CLASSIC)
        overview_classic(q, classic_of(g), out);
    else if (group_kind(g) == GROUP_CONSUMER)
        cg_overview(gs, q, cg_of(g), out);
}

// Groups that are created meanwhile are left out, so that no name comes twice. It does not wait for commits that are being
// written: its reader asks many times in a row.
void groups_overview(struct groups *gs, struct coord_req *q)
{
    enum { GROUPS_MAX = 256, BYTES_MAX = 256 << 10 };
    struct coord_groups *out = req_zalloc(q, sizeof(*out));
    size_t before = req_arena(q)->reserved;
    out->v = req_zalloc(q, GROUPS_MAX * sizeof(*out->v));
    if (!q->in) {
        gs->overview_next = gs->table;
        gs->overview_last = gs->table ? ELMT_FROM_HH(gs->table->hh.tbl, gs->table->hh.tbl->tail) : NULL;
    }
    while (gs->overview_next && out->n < GROUPS_MAX &&
           (!out->n || req_arena(q)->reserved - before < BYTES_MAX)) {
        struct group *g = gs->overview_next;
        overview_of(gs, q, g, &out->v[out->n++]);
        gs->overview_next = g == gs->overview_last ? NULL : g->hh.next;
    }
    out->more = gs->overview_next;
    q->out = out;
    coord_answer(gs->x, q);
}

// ---- delete ----------------------------------------------------------------------------------------------------------------
void groups_delete(struct groups *gs, struct coord_req *q)
{
    struct group *g = groups_find(gs, q->group);
    if (g && group_kind(g) == GROUP_SHARE) { // its state goes first
        sg_delete(gs, q);
        return;
    }
    q->error = g ? group_rules(g)->check_delete(g) : KERR_GROUP_ID_NOT_FOUND;
    if (!q->error)
        groups_drop(gs, g);
    coord_answer(gs->x, q);
}
