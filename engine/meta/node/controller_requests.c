// Builds the requests that a node sends to the active controller besides the broker's registration, heartbeats and ISR changes:
// - AssignReplicasToDirs (KIP-858), for replicas whose directory in the metadata is not the one that identity.c wants there;
// - ControllerRegistration (KIP-919), if this node is a controller;
// - AllocateProducerIds (KIP-730), when a caller needs a block of ids.
//
// One fiber sends the first two. It ignores the responses, and repeats the requests until the metadata image shows their effect, with
// pauses from 100 ms to 5 s. AllocateProducerIds returns its error to the caller.
#include "engine/meta/node/node_private.h"

#include "engine/base/backoff.h"
#include "engine/config/controller_listeners.h"
#include "engine/meta/capacity.h"
#include "engine/meta/guard_rails.h"
#include "engine/meta/node_flags.h"
#include "engine/meta/replica_needs.h"
#include "proto/gen/allocate_producer_ids_request.h"
#include "proto/gen/allocate_producer_ids_response.h"
#include "proto/gen/assign_replicas_to_dirs_request.h"
#include "proto/gen/assign_replicas_to_dirs_response.h"
#include "proto/gen/controller_registration_request.h"
#include "proto/gen/controller_registration_response.h"
#include "proto/gen/keys.h"

#include <stdlib.h>

enum { ASK_MS = 5000, PAUSE_MIN_MS = 100, PAUSE_MAX_MS = 5000, IDLE_MS = 60000 };
// The most partitions in one request that Kafka's controller accepts.
enum { ASSIGNMENTS_MAX = 2250 };

void requests_alloc_pids(struct node *n, struct meta_pids *p)
{
    const struct kp_allocate_producer_ids_request r = {.broker_id = n->m->id.node_id,
                                                       .broker_epoch = n->m->broker_epoch};
    struct kp_allocate_producer_ids_response out = {0};
    p->error =
        channel_ask(n, KEY_ALLOCATE_PRODUCER_IDS, &r, &out, ASK_MS) ? KERR_REQUEST_TIMED_OUT : out.error_code;
    if (!p->error && (out.producer_id_start < 0 || out.producer_id_len < 1 ||
                      out.producer_id_start > INT64_MAX - out.producer_id_len))
        p->error = KERR_UNKNOWN_SERVER_ERROR;
    p->first = p->error ? -1 : out.producer_id_start;
    p->count = p->error ? 0 : out.producer_id_len;
}

// ---- directories ------------------------------------------------------------------------------------------
// The arrays of one AssignReplicasToDirs request.
struct assignments {
    struct kp_assign_replicas_to_dirs_request_directory_data dirs[PLACES_MAX];
    struct kp_assign_replicas_to_dirs_request_topic_data topics[ASSIGNMENTS_MAX];
    struct kp_assign_replicas_to_dirs_request_partition_data parts[ASSIGNMENTS_MAX];
    int32_t dirs_n, topics_n, parts_n;
};

// Adds the topic's partitions that have to be assigned to `place`, which is an index into identity.places, the table of directory ids.
static void add_topic(struct node *n, struct assignments *a, const struct meta_topic *t, uint32_t place)
{
    const struct held *h = reconcile_topic(n, t);
    int32_t first = a->parts_n;
    for (uint32_t i = 0; i < t->partitions_n && a->parts_n < ASSIGNMENTS_MAX; i++)
        if (identity_wanted_place(&h->parts[i]) == place &&
            (!sl_uuid_eq(&t->partitions[i].directory, &n->identity.places[place]) ||
             identity_repeats(&t->partitions[i], &h->parts[i])))
            a->parts[a->parts_n++].partition_index = (int32_t)i;
    if (a->parts_n > first)
        a->topics[a->topics_n++] = (struct kp_assign_replicas_to_dirs_request_topic_data){
            .topic_id = t->id, .partitions = &a->parts[first], .partitions_n = a->parts_n - first};
}

// Returns whether there was something to send. Nothing is sent while an image is being prepared or sluice.doubt is out of date.
static bool send_assignments(struct node *n)
{
    const struct meta *m = n->m;
    const struct meta_image *img = &m->image->pub;
    struct kp_assign_replicas_to_dirs_response out;
    if (!n->misplaced || m->next_image || n->identity.changed || version_partition(m) < 1)
        return false;
    struct assignments *a = calloc(1, sizeof(*a));
    if (!a)
        return true;
    for (uint32_t place = PLACE_LOST; place < n->identity.places_n; place++) {
        int32_t first = a->topics_n;
        for (uint32_t i = 0; i < img->topics_n; i++)
            add_topic(n, a, img->topics[i], place);
        if (a->topics_n > first)
            a->dirs[a->dirs_n++] =
                (struct kp_assign_replicas_to_dirs_request_directory_data){.id = n->identity.places[place],
                                                                           .topics = &a->topics[first],
                                                                           .topics_n = a->topics_n - first};
    }
    const struct kp_assign_replicas_to_dirs_request r = {.broker_id = m->id.node_id,
                                                         .broker_epoch = m->broker_epoch,
                                                         .directories = a->dirs,
                                                         .directories_n = a->dirs_n};
    n->misplaced = a->dirs_n > 0;
    if (n->misplaced)
        (void)channel_ask(n, KEY_ASSIGN_REPLICAS_TO_DIRS, &r, &out, ASK_MS);
    else
        sl_log(SL_INFO, "node", "the metadata has the directories of all replicas");
    free(a);
    return n->misplaced;
}

// ---- a controller's registration --------------------------------------------------------------------------
static struct kp_controller_registration_request_listener listener_at(const struct cfg_listener *l,
                                                                      const char *host, uint16_t port)
{
    return (struct kp_controller_registration_request_listener){.name = kp_str_of(l->name),
                                                                .host = kp_str_of(host),
                                                                .port = port,
                                                                .security_protocol = (int16_t)l->protocol};
}

// The listener that nodes use comes first. DescribeCluster on any other listener names the controllers that have registered that one.
static uint32_t fill_listeners(const struct config *cfg,
                               struct kp_controller_registration_request_listener *out)
{
    size_t count;
    const struct cfg_listener *first = cfg_controller(cfg), *all = cfg_listeners(cfg, &count);
    uint32_t n = 0;
    out[n++] = listener_at(first, first->host, first->port);
    for (const struct cfg_listener *l = all; l < all + count; l++) {
        uint16_t port;
        const char *host = cfg_controller_address(cfg, l, &port);
        if (l->controller && port && strcmp(l->name, first->name) != 0)
            out[n++] = listener_at(l, host, port);
    }
    return n;
}

// Registers this run of the controller, unless the image has it already. Returns whether a request was sent.
static bool register_controller(struct node *n)
{
    const struct meta *m = n->m;
    const struct meta_image *img = &m->image->pub;
    struct kp_controller_registration_request_listener listeners[CFG_CONTROLLER_LISTENERS_MAX];
    struct kp_controller_registration_request_feature features[NODE_FEATURES_MAX];
    struct kp_controller_registration_response out;
    char capacity[CAPACITY_FEATURE_MAX], rails[GUARD_RAILS_FEATURE_MAX];
    if (!cfg_is_controller(m->cfg) || !n->status->caught_up ||
        meta_feature_level(img, "metadata.version") < MV_REGISTRATION)
        return false;
    if (!n->status->voter && node_flag_is_set(img, m->id.node_id, NODE_FLAG_REMOVED))
        return false;
    for (uint32_t i = 0; i < img->controllers_n; i++)
        if (sl_uuid_eq(&img->controllers[i].incarnation, &m->incarnation))
            return false;
    struct kp_controller_registration_request r = {.controller_id = m->id.node_id,
                                                   .incarnation_id = m->incarnation,
                                                   .listeners = listeners,
                                                   .listeners_n = fill_listeners(m->cfg, listeners)};
    NODE_FILL_FEATURES(&r, features);
    features[r.features_n++] = (struct kp_controller_registration_request_feature){
        .name = KP_STR_LIT(META_FEATURE_PROGRESS "1"), .max_supported_version = 1};
    features[r.features_n++] = (struct kp_controller_registration_request_feature){
        .name = KP_STR_LIT(META_FEATURE_LINKS), .max_supported_version = 1};
    features[r.features_n++] = (struct kp_controller_registration_request_feature){
        .name = kp_str_of(capacity_feature(m->cfg, capacity)), .max_supported_version = 1};
    features[r.features_n++] = (struct kp_controller_registration_request_feature){
        .name = kp_str_of(guard_rails_feature(m->cfg, rails)), .max_supported_version = 1};
    (void)channel_ask(n, KEY_CONTROLLER_REGISTRATION, &r, &out, ASK_MS);
    return true;
}

void requests_fiber(void *node)
{
    struct node *n = node;
    uint32_t pause = PAUSE_MIN_MS;
    meta_random_id(n->m, &n->m->incarnation);
    while (!node_leaving(n)) {
        int64_t published = n->published;
        bool sent = register_controller(n);
        sent |= send_assignments(n);
        if (sent)
            node_pause(n, pause);
        else
            fiber_cond_wait(&n->changed, node_in(n, IDLE_MS));
        // New replicas wait for their assignment, so the pause grows only while the metadata does not advance.
        pause = sent && published == n->published ? backoff_next(pause, PAUSE_MIN_MS, PAUSE_MAX_MS)
                                                  : PAUSE_MIN_MS;
    }
    fiber_wait_done(&n->fibers);
}
