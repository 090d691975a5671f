// The controller's rules for BrokerRegistration and ControllerRegistration.
//
// Each process of a broker registers with an incarnation id. A new incarnation starts fenced, and its broker epoch is the offset of its
// record. Unless it proves that it has all records of the previous one, it also leaves the eligible leader replicas (ELR) of its
// partitions. The same incarnation may register again to update its registration, and keeps its epoch.
//
// A broker is refused for a wrong cluster id, a malformed or outdated request, a node id or directory id that is in use, or a feature
// level that it does not support. The response has an error code and no text, so the reason goes to the controller's log.
#include "engine/meta/control/control_private.h"

#include "engine/meta/node/incarnation.h"
#include "engine/meta/replica_needs.h"
#include "proto/gen/broker_registration_request.h"
#include "proto/gen/broker_registration_response.h"
#include "proto/gen/controller_registration_request.h"
#include "proto/gen/register_broker_record.h"
#include "proto/gen/register_controller_record.h"

typedef struct kp_broker_registration_request registration;

// The longest list in a request; Kafka's reserved directory ids; Kafka's security protocols.
enum { LIST_MAX = 1024, RESERVED_DIRS = 100, PROTOCOLS = 4 };

static int16_t refuse(const registration *in, int16_t error, const char *why, const char *what)
{
    SL_LOG_EVERY(5000, SL_WARN, "controller", "broker %d may not register: %s%s", in->broker_id, why, what);
    return error;
}

static int16_t check_dirs(const struct decision *d, const registration *in)
{
    if (in->log_dirs_n <= 0)
        return refuse(in, KERR_INVALID_REGISTRATION, "it names no log directory", "");
    for (int32_t i = 0; i < in->log_dirs_n; i++) {
        const struct sl_uuid *dir = &in->log_dirs[i];
        bool taken =
            dirs_have(in->log_dirs, i, dir) || (!sl_uuid_msb(dir) && be64_load(dir->b + 8) < RESERVED_DIRS);
        for (uint32_t k = 0; k < d->img->brokers_n; k++) {
            const struct meta_broker *b = &d->img->brokers[k];
            taken |= b->id != in->broker_id && dirs_have(b->dirs, b->dirs_n, dir);
        }
        if (taken)
            return refuse(in, KERR_INVALID_REGISTRATION,
                          "a directory.id is reserved, duplicated or another broker's", "");
    }
    return KERR_NONE;
}

static int16_t check_feature(const registration *in, const char *name, int16_t level)
{
    int32_t i = 0;
    while (i < in->features_n && !kp_str_eq(in->features[i].name, kp_str_of(name)))
        i++;
    if (i == in->features_n && !strcmp(name, "metadata.version"))
        return refuse(in, KERR_INVALID_REGISTRATION, "it does not name ", name);
    bool supported = i < in->features_n ? in->features[i].min_supported_version <= level &&
                                              level <= in->features[i].max_supported_version
                                        : level == 0;
    if (!supported)
        return refuse(in, KERR_UNSUPPORTED_VERSION, "it does not support the cluster's level of ", name);
    return KERR_NONE;
}

// Every node reads what is recorded, and Kafka's nodes stop at a security protocol that they do not know.
static bool well_formed(const registration *in)
{
    bool ok = in->broker_id >= 0 && in->listeners_n <= LIST_MAX && in->features_n <= LIST_MAX &&
              in->log_dirs_n <= LIST_MAX;
    for (int32_t i = 0; i < in->listeners_n; i++)
        ok &= in->listeners[i].name.n > 0 && (uint16_t)in->listeners[i].security_protocol < PROTOCOLS;
    return ok;
}

// Whether the new incarnation has all records that `old` had. It shows that by naming the old broker epoch. It cannot know the epoch of
// a run that ended during its registration, so an incarnation id that descends from the old one counts too.
static bool is_successor(const struct meta_broker *old, const registration *in)
{
    return in->previous_broker_epoch == old->epoch ||
           (in->previous_broker_epoch >= 0 && incarnation_descends(&in->incarnation_id, &old->incarnation));
}

// Whether another process may still be running with this node id. A successor, which has the old broker's disks, need not wait for the
// session to expire once that broker is fenced.
static bool id_in_use(struct decision *d, const struct meta_broker *old, const registration *in)
{
    if (!old || sl_uuid_eq(&old->incarnation, &in->incarnation_id) || SL_CANARY_KAFKA3_CONTROLLER)
        return false;
    return !old->fenced || (session_of(d->sessions, old->id)->deadline > d->now && !is_successor(old, in));
}

// A running broker registers again and again, with a rising *progress* counter (engine/meta/node/progress.c). A delayed request has a
// lower one, and must not bring back old listeners or an old incarnation.
static bool is_outdated(const struct decision *d, const registration *in)
{
    const struct broker_state *old = state_broker((struct meta *)d->state, in->broker_id);
    int64_t progress = 0;
    for (int32_t i = 0; i < in->features_n; i++) {
        struct kp_str name = in->features[i].name;
        progress = SL_MAX(progress, meta_progress_parse(name.p, (size_t)SL_MAX(name.n, 0)));
    }
    // NOLINTBEGIN(misc-redundant-expression): canaries are constants outside the simulator
    return old && progress && progress < meta_broker_progress(&old->b) && in->previous_broker_epoch >= 0 &&
           !SL_CANARY(PROGRESS_FALLS) && !SL_CANARY(PROGRESS_IGNORED);
    // NOLINTEND(misc-redundant-expression)
}

static int16_t check(struct decision *d, const struct meta_broker *old, const registration *in)
{
    int16_t error = KERR_NONE;
    if (!kp_str_eq(in->cluster_id, kp_str_of(d->img->cluster_id)))
        return refuse(in, KERR_INCONSISTENT_CLUSTER_ID, "its cluster id is not ", d->img->cluster_id);
    if (!well_formed(in))
        return refuse(in, KERR_INVALID_REGISTRATION, "its id, listeners or lists are out of range", "");
    if (old && incarnation_descends(&old->incarnation, &in->incarnation_id))
        return refuse(in, KERR_DUPLICATE_BROKER_REGISTRATION, "a later incarnation of it has registered", "");
    if (is_outdated(d, in))
        return refuse(in, KERR_DUPLICATE_BROKER_REGISTRATION, "it has registered with a later state", "");
    if (id_in_use(d, old, in))
        return refuse(in, KERR_DUPLICATE_BROKER_REGISTRATION,
                      "the session of the last process with its node.id has not expired", "");
    if (in->is_migrating_zk_broker)
        return refuse(in, KERR_BROKER_ID_NOT_REGISTERED, "it is migrating from ZooKeeper", "");
    if (d->level >= MV_DIRECTORIES)
        error = check_dirs(d, in);
    if (!error)
        error = check_feature(in, "metadata.version", d->level);
    for (uint32_t i = 0; i < d->img->features_n && !error; i++)
        error = check_feature(in, d->img->features[i].name, d->img->features[i].level);
    return error;
}

// Copies listeners and features from a request into a record. It is a macro because each message has its own types for them.
#define COPY_LISTS(d, r, in)                                                                                 \
    do {                                                                                                     \
        (r).end_points_n = (in)->listeners_n;                                                                \
        (r).end_points = control_array(&(d)->rs.arena, (r).end_points_n, sizeof(*(r).end_points));           \
        for (int32_t i = 0; i < (r).end_points_n; i++) {                                                     \
            (r).end_points[i].name = (in)->listeners[i].name;                                                \
            (r).end_points[i].host = (in)->listeners[i].host;                                                \
            (r).end_points[i].port = (in)->listeners[i].port;                                                \
            (r).end_points[i].security_protocol = (in)->listeners[i].security_protocol;                      \
        }                                                                                                    \
        (r).features_n = (in)->features_n;                                                                   \
        (r).features = control_array(&(d)->rs.arena, (r).features_n, sizeof(*(r).features));                 \
        for (int32_t i = 0; i < (r).features_n; i++) {                                                       \
            (r).features[i].name = (in)->features[i].name;                                                   \
            (r).features[i].min_supported_version = (in)->features[i].min_supported_version;                 \
            (r).features[i].max_supported_version = (in)->features[i].max_supported_version;                 \
        }                                                                                                    \
    } while (0)

static void add_record(struct decision *d, const struct meta_broker *b, const registration *in)
{
    struct kp_register_broker_record r;
    kp_register_broker_record_init(&r);
    r.broker_id = b->id;
    r.broker_epoch = b->epoch;
    r.incarnation_id = in->incarnation_id;
    r.rack = in->rack;
    r.fenced = b->fenced;
    r.in_controlled_shutdown = b->shutting_down;
    r.log_dirs = in->log_dirs;
    r.log_dirs_n = (int32_t)b->dirs_n;
    if (d->amends && b->cordoned_known) {
        r.cordoned_log_dirs = (struct sl_uuid *)b->cordoned;
        r.cordoned_log_dirs_n = (int32_t)b->cordoned_n;
    }
    COPY_LISTS(d, r, in);
    recs_add(&d->rs, REC_REGISTER_BROKER, version_register_broker_at(d->level), &r);
}

int16_t rule_register_broker(struct decision *d, struct meta_control *c)
{
    const registration *in = c->request;
    const struct meta_broker *old = meta_find_broker(d->img, in->broker_id);
    int16_t error = check(d, old, in);
    if (error)
        return error;
    bool again = old && sl_uuid_eq(&old->incarnation, &in->incarnation_id);
    bool whole = again || (old && is_successor(old, in)); // the broker has lost no records
    d->amends = again && !old->fenced && d->level >= MV_DIRECTORIES &&
                (int32_t)old->dirs_n == in->log_dirs_n &&
                !memcmp(old->dirs, in->log_dirs, old->dirs_n * sizeof(*old->dirs));
    struct meta_broker *b = broker_edit(d, in->broker_id);
    b->dirs = in->log_dirs;
    b->dirs_n = d->level >= MV_DIRECTORIES ? (uint32_t)in->log_dirs_n : 0;
    if (SL_CANARY_KAFKA3_CONTROLLER && !d->amends)
        b->fenced = true;
    else if (!d->amends)
        broker_review(d, !whole);
    if (!again) {
        b->epoch = d->offset + d->rs.n;
        b->shutting_down = false;
        struct session *s = session_of(d->sessions, b->id);
        *s = (struct session){
            .id = b->id, .applied = -1, .expected_until = s->expected_until, .comeback = s->comeback};
    }
    add_record(d, b, in);
    ((struct kp_broker_registration_response *)c->response)->broker_epoch = b->epoch;
    return KERR_NONE;
}

int16_t rule_register_controller(struct decision *d, struct meta_control *c)
{
    const struct kp_controller_registration_request *in = c->request;
    struct kp_register_controller_record r = {.controller_id = in->controller_id,
                                              .incarnation_id = in->incarnation_id};
    bool ok = in->controller_id >= 0 && in->listeners_n <= LIST_MAX && in->features_n <= LIST_MAX;
    if (d->level < MV_REGISTRATION)
        return KERR_UNSUPPORTED_VERSION;
    for (int32_t i = 0; i < in->listeners_n; i++)
        ok &= (uint16_t)in->listeners[i].security_protocol < PROTOCOLS;
    if (!ok)
        return KERR_INVALID_REGISTRATION;
    COPY_LISTS(d, r, in);
    recs_add(&d->rs, REC_REGISTER_CONTROLLER, 0, &r);
    return KERR_NONE;
}
