// The controller's rules for registered brokers: BrokerHeartbeat, fencing, unregistration and AllocateProducerIds. A rule only adds
// metadata records to a decision, which control.c commits. Heartbeats take a broker through these states (KIP-631):
//
//   fenced ──caught up──► serving ──WantShutDown──► shutting down ──the others know its successors──► fenced
//      ▲─────────────────────┘ WantFence, or an expired session
//
// Each change of state also updates the leaders and ISRs of the broker's partitions (change.c). A heartbeat extends the session, and
// reports offline and cordoned log directories. A broker whose directories are all offline is fenced. A request whose broker epoch is
// not the registered one gets STALE_BROKER_EPOCH.
#include "engine/meta/control/control_private.h"

#include "engine/meta/node_flags.h"
#include "proto/gen/allocate_producer_ids_request.h"
#include "proto/gen/allocate_producer_ids_response.h"
#include "proto/gen/broker_heartbeat_request.h"
#include "proto/gen/broker_heartbeat_response.h"
#include "proto/gen/broker_registration_change_record.h"
#include "proto/gen/config_record.h"
#include "proto/gen/producer_ids_record.h"
#include "proto/gen/unregister_broker_record.h"

typedef struct kp_broker_heartbeat_request heartbeat;
typedef struct kp_broker_registration_change_record registration_change;

// Versions of BrokerRegistrationChangeRecord, by the field that each brought.
enum { WITH_FENCED, WITH_SHUTDOWN, WITH_DIRS, WITH_CORDONS };

bool dirs_have(const struct sl_uuid *dirs, int64_t n, const struct sl_uuid *dir)
{
    for (int64_t i = 0; i < n; i++)
        if (sl_uuid_eq(&dirs[i], dir))
            return true;
    return false;
}

struct meta_broker *broker_edit(struct decision *d, int32_t id)
{
    if (!d->broker) {
        const struct meta_broker *was = meta_find_broker(d->img, id);
        d->broker = control_array(&d->rs.arena, 1, sizeof(*d->broker));
        *d->broker = was ? *was : (struct meta_broker){.id = id, .fenced = true};
    }
    SL_ASSERT(d->broker->id == id);
    return d->broker;
}

void broker_review(struct decision *d, bool lost)
{
    for (uint32_t i = 0; i < d->img->topics_n; i++) {
        const struct meta_topic *t = d->img->topics[i];
        for (uint32_t k = 0; k < t->partitions_n; k++) {
            struct change c;
            if (meta_role_of(&t->partitions[k], d->broker->id) == META_ABSENT)
                continue;
            change_begin(&c, d, t, (int32_t)k);
            c.lost = lost ? d->broker->id : -1;
            change_settle(&c);
            change_record(&c);
        }
    }
}

static registration_change change_of(const struct meta_broker *b)
{
    registration_change r;
    kp_broker_registration_change_record_init(&r);
    r.broker_id = b->id;
    r.broker_epoch = b->epoch;
    return r;
}

// The partitions' records come first, so that nobody sees a fenced broker lead if the decision takes several batches. `lingers`: the
// broker is shutting down but still responds to clients for a moment, so the others keep listing it in Metadata responses.
static void fence_broker(struct decision *d, int32_t id, bool lingers)
{
    struct meta_broker *b = broker_edit(d, id);
    registration_change r = change_of(b);
    if (b->fenced)
        return;
    b->fenced = true;
    r.fenced = 1;
    r.lingers = lingers && !SL_CANARY_OLD_CONTROLLER && !SL_CANARY(STOP_UNLISTED);
    broker_review(d, false);
    recs_add(&d->rs, REC_BROKER_REGISTRATION_CHANGE, WITH_FENCED, &r);
}

void rule_fence(struct decision *d, int32_t id)
{
    fence_broker(d, id, false);
}

static void unfence(struct decision *d, struct meta_broker *b)
{
    registration_change r = change_of(b);
    b->fenced = false;
    r.fenced = -1;
    session_of(d->sessions, b->id)->serving_since = d->now;
    recs_add(&d->rs, REC_BROKER_REGISTRATION_CHANGE, WITH_FENCED, &r);
    broker_review(d, false);
    session_of(d->sessions, b->id)->expected_until = 0;
}

static void clear_flag(struct decision *d, int32_t id, enum node_flag flag)
{
    char key[NODE_FLAG_KEY_MAX];
    struct kp_config_record r = {.resource_type = META_RES_BROKER,
                                 .resource_name = KP_STR_LIT(""),
                                 .name = kp_str_of(node_flag_key(id, flag, key)),
                                 .value = KP_STR_NULL};
    if (node_flag_is_set(d->img, id, flag))
        recs_add(&d->rs, REC_CONFIG, 0, &r);
}

// The next broker with this id starts without a cordon or a demotion, unless a decommission keeps the id out.
void rule_unregister(struct decision *d, int32_t id)
{
    struct meta_broker *b = broker_edit(d, id);
    struct kp_unregister_broker_record r = {.broker_id = id, .broker_epoch = b->epoch};
    b->fenced = true;
    broker_review(d, true);
    recs_add(&d->rs, REC_UNREGISTER_BROKER, 0, &r);
    clear_flag(d, id, NODE_FLAG_DEMOTED);
    if (!node_flag_is_set(d->img, id, NODE_FLAG_REMOVED))
        clear_flag(d, id, NODE_FLAG_LEAVING);
}

// ---- heartbeats ---------------------------------------------------------------------------------------------------------
static bool leads_any(const struct meta_image *img, int32_t id)
{
    for (uint32_t i = 0; i < img->topics_n; i++)
        for (uint32_t k = 0; k < img->topics[i]->partitions_n; k++)
            if (img->topics[i]->partitions[k].leader == id)
                return true;
    return false;
}

// Whether all unfenced brokers that are not shutting down have applied the metadata up to `offset`.
static bool others_applied(struct decision *d, int64_t offset)
{
    for (uint32_t i = 0; i < d->img->brokers_n; i++)
        if (broker_serves(&d->img->brokers[i]) &&
            session_of(d->sessions, d->img->brokers[i].id)->applied < offset)
            return false;
    return true;
}

// One step of a controlled shutdown: moves the broker's leaderships away. Returns true when the broker may stop, because all others
// know the new leaders and send no clients to it.
static bool shut_down(struct decision *d, struct meta_broker *b)
{
    registration_change r = change_of(b);
    if (leads_any(d->img, b->id)) {
        b->shutting_down = true;
        r.in_controlled_shutdown = 1;
        recs_add(&d->rs, REC_BROKER_REGISTRATION_CHANGE, WITH_SHUTDOWN, &r);
        broker_review(d, false);
        session_of(d->sessions, b->id)->moved_at = d->offset + d->rs.n - 1;
        return false;
    }
    struct session *s = session_of(d->sessions, b->id);
    if (b->shutting_down && !s->moved_at) // the shutdown began under another controller
        s->moved_at = d->img->offset;
    return !b->shutting_down || others_applied(d, s->moved_at);
}

// Removes the offline log directories from the registration. Returns false if none would be left, which no record can express.
static bool take_offline_dirs(struct decision *d, struct meta_broker *b, const heartbeat *in)
{
    registration_change r = change_of(b);
    r.log_dirs = control_array(&d->rs.arena, b->dirs_n, sizeof(*r.log_dirs));
    for (uint32_t i = 0; i < b->dirs_n; i++)
        if (!dirs_have(in->offline_log_dirs, in->offline_log_dirs_n, &b->dirs[i]))
            r.log_dirs[r.log_dirs_n++] = b->dirs[i];
    if ((uint32_t)r.log_dirs_n == b->dirs_n)
        return true;
    if (!r.log_dirs_n)
        return false;
    b->dirs = r.log_dirs;
    b->dirs_n = (uint32_t)r.log_dirs_n;
    broker_review(d, false);
    recs_add(&d->rs, REC_BROKER_REGISTRATION_CHANGE, WITH_DIRS, &r);
    return true;
}

// Records which log directories are cordoned (closed to new partitions), if that has changed.
static void take_cordons(struct decision *d, const struct meta_broker *b, const heartbeat *in)
{
    registration_change r = change_of(b);
    bool same = b->cordoned_known;
    if (d->level < MV_CORDONS || in->cordoned_log_dirs_n < 0)
        return;
    r.cordoned_log_dirs = control_array(&d->rs.arena, b->dirs_n, sizeof(*r.cordoned_log_dirs));
    r.cordoned_log_dirs_n = 0;
    for (uint32_t i = 0; i < b->dirs_n; i++) {
        bool cordoned = dirs_have(in->cordoned_log_dirs, in->cordoned_log_dirs_n, &b->dirs[i]);
        same &= cordoned == dirs_have(b->cordoned, b->cordoned_n, &b->dirs[i]);
        if (cordoned)
            r.cordoned_log_dirs[r.cordoned_log_dirs_n++] = b->dirs[i];
    }
    if (!same)
        recs_add(&d->rs, REC_BROKER_REGISTRATION_CHANGE, WITH_CORDONS, &r);
}

// A broker that was silent and now asks to be fenced has restarted. The partitions that it led last wait for it, since it may have
// records that the others lack. They wait only until its old session would have expired, as they would have without the restart.
static void note_restart(struct session *s, const struct meta_broker *b, const heartbeat *in)
{
    if (s->silent && !b->fenced && in->want_fence && !SL_CANARY(LAST_LEADER_NOT_AWAITED))
        s->expected_until = s->deadline;
}

int16_t rule_heartbeat(struct decision *d, struct meta_control *c)
{
    const heartbeat *in = c->request;
    struct kp_broker_heartbeat_response *out = c->response;
    if (!decision_knows(d, in->broker_id, in->broker_epoch))
        return KERR_STALE_BROKER_EPOCH;
    struct meta_broker *b = broker_edit(d, in->broker_id);
    // A heartbeat that has waited behind a slow commit extends the session, but does not prove that its broker is still alive.
    bool is_alive = d->waited < d->sessions->term / 2 || SL_CANARY(STALE_HEARTBEAT_UNFENCES);
    bool was_silent = is_alive && session_of(d->sessions, b->id)->silent;
    note_restart(session_of(d->sessions, b->id), b, in);
    session_of(d->sessions, b->id)->silent &= !is_alive;
    bool fence = !take_offline_dirs(d, b, in) || in->want_fence;
    take_cordons(d, b, in);
    out->is_caught_up = in->current_metadata_offset >= b->registered_at;
    out->should_shut_down = in->want_shut_down && (b->fenced || fence || shut_down(d, b));
    if (fence || out->should_shut_down)
        fence_broker(d, b->id, in->lingers);
    else if (b->fenced && out->is_caught_up && is_alive)
        unfence(d, b);
    else if (!b->fenced && was_silent) // elections may have waited for this heartbeat
        broker_review(d, false);
    out->is_fenced = b->fenced;
    struct session *s = session_of(d->sessions, b->id);
    s->applied = in->current_metadata_offset;
    s->excess_epoch = in->excess_leader_epoch;
    s->lowered_capacity = (uint64_t)SL_MAX(in->lowered_metadata_bytes, INT64_C(0));
    // After a shutdown the next run need not wait for the session to expire.
    s->deadline = out->should_shut_down ? 0 : d->now + d->sessions->term;
    return KERR_NONE;
}

// ---- producer ids -------------------------------------------------------------------------------------------------------
int16_t rule_producer_ids(struct decision *d, struct meta_control *c)
{
    const struct kp_allocate_producer_ids_request *in = c->request;
    struct kp_allocate_producer_ids_response *out = c->response;
    if (!decision_knows(d, in->broker_id, in->broker_epoch))
        return KERR_STALE_BROKER_EPOCH;
    if (d->next_pid > INT64_MAX - PID_BLOCK)
        return KERR_UNKNOWN_SERVER_ERROR;
    struct kp_producer_ids_record r = {.broker_id = in->broker_id,
                                       .broker_epoch = in->broker_epoch,
                                       .next_producer_id = d->next_pid + PID_BLOCK};
    recs_add(&d->rs, REC_PRODUCER_IDS, 0, &r);
    out->producer_id_start = d->next_pid;
    out->producer_id_len = PID_BLOCK;
    return KERR_NONE;
}
