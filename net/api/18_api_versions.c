// ApiVersions (key 18), versions 0-5. A version above 5 gets a response in version 0 with UNSUPPORTED_VERSION,
// naming only ApiVersions itself, its body unread (KIP-511). Only what is served is named, and Sluice's own APIs only to its own client:
// others may not expect a key that Kafka lacks.
#include "net/net_private.h"

#include "engine/meta/features.h"
#include "engine/meta/capacity.h"
#include "engine/meta/replica_needs.h"
#include "net/cluster/cluster.h"
#include "proto/gen/api_versions_request.h"
#include "proto/gen/api_versions_response.h"
#include "proto/gen/keys.h"

#include <ctype.h>
#include <string.h>

typedef struct kp_api_versions_response_api_version entry_t;

static void add(struct req *r, struct kp_api_versions_response *out, const struct api_handler *const *all,
                uint32_t n, int32_t hidden_from)
{
    for (uint32_t i = 0; i < n; i++) {
        int16_t min = all[i]->min, max = all[i]->max;
        if (!api_announced(r->conn, all[i]->key, &min, &max) || all[i]->key >= hidden_from)
            continue;
        entry_t *e = &out->api_keys[out->api_keys_n++];
        kp_api_versions_response_api_version_init(e);
        e->api_key = all[i]->key;
        e->min_version = min;
        e->max_version = max;
    }
}

// These are in a registration only to inform the controller. They have no level that a client could set.
static bool is_for_controllers(const char *feature)
{
    return !strcmp(feature, META_FEATURE_MIRROR) || !strcmp(feature, META_FEATURE_LINKS) ||
           !strcmp(feature, META_FEATURE_BORROWS) || !strcmp(feature, META_FEATURE_HAND_OVER) ||
           !strncmp(feature, META_FEATURE_CAPACITY, strlen(META_FEATURE_CAPACITY)) ||
           meta_progress_parse(feature, strlen(feature)) >= 0;
}

// A node of a cluster may be asked to go to any level that it has registered.
static void registered_features(struct req *r, const struct meta_image *img,
                                struct kp_api_versions_response *out)
{
    const struct meta_broker *self = meta_find_broker(img, img->node_id);
    for (uint32_t i = 0; i < img->controllers_n && !self; i++)
        if (img->controllers[i].id == img->node_id)
            self = &img->controllers[i];
    if (!self)
        return;
    out->supported_features = req_alloc_array(r, self->features_n, sizeof(*out->supported_features));
    out->supported_features_n = 0;
    for (uint32_t i = 0; i < self->features_n; i++) {
        const struct meta_range *f = &self->features[i];
        if ((f->min > 0 || r->version >= 4) && !is_for_controllers(f->name))
            out->supported_features[out->supported_features_n++] =
                (struct kp_api_versions_response_supported_feature_key){
                    .name = kp_str_of(f->name), .min_version = f->min, .max_version = f->max};
    }
}

static void features(struct req *r, struct kp_api_versions_response *out)
{
    const struct meta_image *img = net_image(r->net);
    if (!img)
        return;
    out->finalized_features_epoch = img->features_epoch;
    out->supported_features = req_alloc_array(r, img->features_n, sizeof(*out->supported_features));
    out->finalized_features = req_alloc_array(r, img->features_n, sizeof(*out->finalized_features));
    out->finalized_features_n = (int32_t)img->features_n;
    for (uint32_t i = 0; i < img->features_n; i++) {
        const struct meta_feature *f = &img->features[i];
        const char *name = f->name; // encoded in this turn (I6)
        const struct meta_supported *range = features_find(kp_str_of(name));
        if (range->min > 0 || r->version >= 4) { // before version 4, clients cannot read a minimum of 0
            struct kp_api_versions_response_supported_feature_key *s =
                &out->supported_features[out->supported_features_n++];
            s->name = kp_str_of(name);
            s->min_version = range->min;
            s->max_version = SL_MAX(range->max, f->level);
        }
        out->finalized_features[i].name = kp_str_of(name);
        out->finalized_features[i].max_version_level = f->level;
        out->finalized_features[i].min_version_level = f->level;
    }
    if (img->clustered)
        registered_features(r, img, out);
}

// Upstream's rule for names and versions of client software: [a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?
static bool software_ok(struct kp_str s)
{
    if (s.n <= 0 || !isalnum((unsigned char)s.p[0]) || !isalnum((unsigned char)s.p[s.n - 1]))
        return false;
    for (int32_t i = 0; i < s.n; i++)
        if (!isalnum((unsigned char)s.p[i]) && s.p[i] != '-' && s.p[i] != '.')
            return false;
    return true;
}

static bool is_sluice(const struct kp_api_versions_request *m)
{
    return kp_str_eq(m->client_software_name, KP_STR_LIT("sluice"));
}

// KIP-1242: the address that the client has for one broker leads to another. As in Kafka, a connection that has yet to
// authenticate is not checked. Nor is one to a controller listener, unless it is Sluice's own (engine/client/identity.h).
static bool is_misrouted(const struct req *r, const struct kp_api_versions_request *m)
{
    const struct meta_image *img = net_image(r->net);
    if (m->cluster_id.n < 0 || !img || (r->conn->listener->controller && !is_sluice(m)) || r->conn->logs_in)
        return false;
    bool same_cluster = kp_str_eq(m->cluster_id, kp_str_of(img->cluster_id));
    if (same_cluster && m->node_id == img->node_id)
        return false;
    SL_LOG_EVERY(10000, SL_WARN, "net",
                 "misrouted connection: the client wants broker %d of %s cluster; if this repeats, check "
                 "advertised.listeners, DNS and load balancers; peer=%s listener=%s client=%s",
                 m->node_id, same_cluster ? "this" : "another", r->conn->peer, r->conn->listener->name,
                 r->client);
    return true;
}

static bool is_valid(const struct req *r, const struct kp_api_versions_request *m)
{
    return r->version < 3 ||
           (software_ok(m->client_software_name) && software_ok(m->client_software_version) &&
            (m->cluster_id.n < 0) == (m->node_id == -1));
}

// The api_versions() of kafka-python's admin client raises an exception for a key that it does not know. Version 5 of this request
// is as new as the keys of Kafka 4.4.
static int32_t first_hidden_key(const struct req *r, const struct kp_api_versions_request *m)
{
    if (is_sluice(m))
        return INT32_MAX;
    if (kp_str_eq(m->client_software_name, KP_STR_LIT("kafka-python")) && r->version < 5)
        return KEY_STREAMS_GROUP_TOPOLOGY_DESCRIPTION_UPDATE;
    return api_append_at.key;
}

static void start(struct req *r)
{
    struct kp_api_versions_request m;
    struct kp_api_versions_response out;
    uint32_t n;
    const struct api_handler *const *all = api_all(&n);
    const struct api_handler *self = &api_api_versions;
    kp_api_versions_response_init(&out);
    out.api_keys = req_alloc_array(r, n, sizeof(entry_t));
    if (r->version > self->max || r->version < self->min) {
        out.error_code = KERR_UNSUPPORTED_VERSION;
        add(r, &out, &self, 1, INT32_MAX);
        req_respond_as(r, &out, 0, (kp_size_fn)kp_api_versions_response_size,
                       (kp_encode_fn)kp_api_versions_response_encode);
        return;
    }
    if (!REQ_DECODE(r, &m, api_versions_request))
        return;
    if (!is_valid(r, &m)) {
        out.error_code = KERR_INVALID_REQUEST;
    } else if (is_misrouted(r, &m)) {
        out.error_code = KERR_REBOOTSTRAP_REQUIRED;
    } else {
        if (r->version >= 3)
            snprintf(r->conn->seen.software, sizeof(r->conn->seen.software), "%.*s %.*s",
                     m.client_software_name.n, m.client_software_name.p, m.client_software_version.n,
                     m.client_software_version.p);
        add(r, &out, all, n, first_hidden_key(r, &m));
        if (r->version >= 3)
            features(r, &out);
    }
    r->conn->seen.api_versions_v0 |= r->version == 0;
    REQ_RESPOND(r, &out, api_versions_response);
}

const struct api_handler api_api_versions = {.key = 18, .min = 0, .max = 5, .start = start};
