// A *decision* is one run of a controller's rule, which turns a request into metadata records and a response. This file selects the
// rule for each API, and gives the decision its view of the metadata: the committed image, overlaid with the partitions and the one
// broker registration that it has changed so far. control.c commits the records; control_private.h has the contracts.
//
// A decision's memory is one arena, which decision_end frees. Lack of memory is a panic.
#include "engine/meta/control/control_private.h"

#include "engine/base/must.h"
#include "proto/gen/allocate_producer_ids_response.h"
#include "proto/gen/alter_partition_reassignments_response.h"
#include "proto/gen/alter_partition_response.h"
#include "proto/gen/assign_replicas_to_dirs_response.h"
#include "proto/gen/broker_heartbeat_response.h"
#include "proto/gen/broker_registration_response.h"
#include "proto/gen/controller_registration_response.h"
#include "proto/gen/elect_leaders_response.h"
#include "proto/gen/keys.h"

#include <stdarg.h>
#include <stdio.h>

// A partition that the decision has changed.
struct changed {
    UT_hash_handle hh;
    const void *of;                   // the key: the partition's address in the image
    const struct meta_partition *now; // its new state
};

void *control_array(struct arena *a, int64_t n, size_t size)
{
    return must_array(a, (size_t)SL_MAX(n, (int64_t)0), size);
}

struct kp_str control_text(struct arena *a, const char *fmt, ...)
{
    char text[META_MESSAGE_MAX];
    va_list ap;
    va_start(ap, fmt);
    vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    size_t n = strlen(text) + 1;
    return kp_str_of(memcpy(control_array(a, 1, n), text, n));
}

void decision_begin(struct decision *d, const struct meta *m, struct sessions *s, uint64_t now)
{
    *d = (struct decision){.img = &m->image->pub,
                           .state = m,
                           .sessions = s,
                           .now = now,
                           .offset = m->next_offset,
                           .next_pid = m->next_pid,
                           .level = state_feature(m, "metadata.version"),
                           .elr = state_feature(m, "eligible.leader.replicas.version") > 0};
    d->elr &= d->level >= MV_ELR;
    recs_init(&d->rs);
    if (s)
        sessions_note_silence(s, now);
}

void decision_end(struct decision *d)
{
    HASH_CLEAR(hh, d->changed);
    recs_free(&d->rs);
}

const struct meta_broker *decision_broker(const struct decision *d, int32_t id)
{
    return d->broker && d->broker->id == id ? d->broker : meta_find_broker(d->img, id);
}

bool decision_knows(const struct decision *d, int32_t broker, int64_t epoch)
{
    const struct meta_broker *b = decision_broker(d, broker);
    return b && b->epoch == epoch;
}

static struct changed *find_changed(const struct decision *d, const void *of)
{
    struct changed *c = NULL;
    HASH_FIND_PTR(d->changed, &of, c);
    return c;
}

const struct meta_partition *decision_partition(const struct decision *d, const struct meta_topic *t,
                                                int32_t index)
{
    if (!t || index < 0 || (uint32_t)index >= t->partitions_n)
        return NULL;
    const struct changed *c = find_changed(d, &t->partitions[index]);
    return c ? c->now : &t->partitions[index];
}

void decision_note(struct decision *d, const struct meta_topic *t, int32_t index,
                   const struct meta_partition *p)
{
    struct changed *c = find_changed(d, &t->partitions[index]);
    if (!c) {
        c = control_array(&d->rs.arena, 1, sizeof(*c));
        c->of = &t->partitions[index];
        HASH_ADD_PTR(d->changed, of, c);
    }
    c->now = memcpy(control_array(&d->rs.arena, 1, sizeof(*p)), p, sizeof(*p));
}

// ---- requests -----------------------------------------------------------------------------------------------------------
struct rule {
    int16_t api;
    int16_t (*decide)(struct decision *d, struct meta_control *c);
    size_t error_at; // the byte offset of error_code in the response struct
};
#define ERROR_OF(message) offsetof(struct kp_##message##_response, error_code)
static const struct rule RULES[] = {
    {KEY_ELECT_LEADERS, rule_elect_leaders, ERROR_OF(elect_leaders)},
    {KEY_ALTER_PARTITION_REASSIGNMENTS, rule_reassign, ERROR_OF(alter_partition_reassignments)},
    {KEY_ALTER_PARTITION, rule_alter_partition, ERROR_OF(alter_partition)},
    {KEY_BROKER_REGISTRATION, rule_register_broker, ERROR_OF(broker_registration)},
    {KEY_BROKER_HEARTBEAT, rule_heartbeat, ERROR_OF(broker_heartbeat)},
    {KEY_ALLOCATE_PRODUCER_IDS, rule_producer_ids, ERROR_OF(allocate_producer_ids)},
    {KEY_CONTROLLER_REGISTRATION, rule_register_controller, ERROR_OF(controller_registration)},
    {KEY_ASSIGN_REPLICAS_TO_DIRS, rule_assign_dirs, ERROR_OF(assign_replicas_to_dirs)},
};

// Returns the rule for the request's API, and resets the response to its defaults.
static const struct rule *rule_of(struct meta_control *c)
{
    size_t i = 0;
    while (i < SL_ARRAY_LEN(RULES) && RULES[i].api != c->api)
        i++;
    SL_ASSERT(i < SL_ARRAY_LEN(RULES));
    kp_message_find(KP_KIND_RESPONSE, c->api)->init(c->response);
    return &RULES[i];
}

int16_t decision_make(struct decision *d, struct meta_control *c)
{
    return rule_of(c)->decide(d, c);
}

void decision_refuse(struct meta_control *c, int16_t error)
{
    size_t at = rule_of(c)->error_at;
    memcpy((char *)c->response + at, &error, sizeof(error));
}
