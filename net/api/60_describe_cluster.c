// DescribeCluster (key 60), versions 0-2: cluster id, controller, brokers; from version 1 the kind of endpoint is checked,
// from version 2 fenced brokers may be asked for.
//
// A controller's listener names the controllers instead.
//
// Deviations from upstream 4.3: a broker names itself as the controller, where upstream names a random live broker.
// A node that is not healthy says why in ErrorMessage, with ErrorCode NONE: `sluice cluster` and `sluice ready` read that, other
// clients ignore it.
#include "net/api/common.h"

#include "engine/meta/features.h"
#include "engine/shard/health/health.h"
#include "net/monitoring/http_pages.h"
#include "proto/gen/describe_cluster_request.h"
#include "proto/gen/describe_cluster_response.h"

enum { ENDPOINT_BROKERS = 1, ENDPOINT_CONTROLLERS = 2 };

static void add_brokers(struct req *r, const struct meta_image *img, bool fenced,
                        struct kp_describe_cluster_response *out)
{
    bool controllers = r->conn->listener->controller;
    uint32_t n = controllers ? img->controllers_n : img->brokers_n;
    out->brokers = req_alloc_array(r, n, sizeof(*out->brokers));
    for (uint32_t i = 0; i < n; i++) {
        const struct meta_broker *b = controllers ? &img->controllers[i] : &img->brokers[i];
        const struct meta_endpoint *ep = conn_endpoint(r->conn, b);
        bool is_fenced =
            b->fenced || (!controllers && b->id == img->node_id && health_suspended(r->net->cfg.health));
        if (!ep || (is_fenced && !fenced))
            continue;
        out->brokers[out->brokers_n++] =
            (struct kp_describe_cluster_response_describe_cluster_broker){.broker_id = b->id,
                                                                          .host = kp_str_of(ep->host),
                                                                          .port = ep->port,
                                                                          .rack = kp_str_of(b->rack),
                                                                          .is_fenced = is_fenced};
    }
}

static int16_t check_endpoint(struct req *r, int8_t type, int8_t own, struct kp_str *why)
{
    static const char *const names[] = {[ENDPOINT_BROKERS] = "BROKER", [ENDPOINT_CONTROLLERS] = "CONTROLLER"};
    if (type == own)
        return KERR_NONE;
    if (type != ENDPOINT_BROKERS && type != ENDPOINT_CONTROLLERS) {
        *why = api_text(r, "Unsupported endpoint type %d", type);
        return KERR_UNSUPPORTED_ENDPOINT_TYPE;
    }
    *why = api_text(r, "The request was sent to an endpoint of type %s, but we wanted an endpoint of type %s",
                    names[own], names[type]);
    return r->version ? KERR_MISMATCHED_ENDPOINT_TYPE : KERR_INVALID_REQUEST;
}

// Java's Admin would wait for a controller to appear in the list. Sluice's commands need no list.
static int16_t check_level(struct req *r, const struct meta_image *img, struct kp_str *why)
{
    int16_t level = meta_feature_level(img, "metadata.version");
    if (!level || level >= MV_REGISTRATION || !strncmp(r->conn->seen.software, "sluice ", strlen("sluice ")))
        return KERR_NONE;
    *why =
        KP_STR_LIT("Controllers cannot be listed below metadata.version 3.7-IV0: use bootstrap.servers, or "
                   "raise that level");
    return KERR_UNSUPPORTED_VERSION;
}

static struct kp_str trouble(struct req *r)
{
    char text[sizeof(HEALTH_NOT_READY) + HEALTH_TEXT_MAX] = HEALTH_NOT_READY, *reason = text + strlen(text);
    bool paths = auth_sees(r, ACL_DESCRIBE, AUTH_CLUSTER); // as for DescribeLogDirs
    enum health_verdict verdict = health_describe(r->net->cfg.health, paths, reason);
    struct sbuf why = {0};
    bool sync = kp_str_eq(r->client_id, KP_STR_LIT(HEALTH_IN_SYNC_CLIENT));
    if (verdict != HEALTH_UNREADY &&
        (http_not_ready(r->net, &why) || (sync && http_not_in_sync(r->net, &why)))) {
        size_t n = strlen(reason);
        snprintf(reason + n, HEALTH_TEXT_MAX - n, "%s%s", n && why.len ? "; " : "", sbuf_cstr(&why));
        verdict = HEALTH_UNREADY;
    }
    sbuf_free(&why);
    if (sync && verdict != HEALTH_UNREADY)
        return KP_STR_LIT(HEALTH_IN_SYNC);
    return verdict == HEALTH_GOOD ? KP_STR_NULL : api_copy(r, verdict == HEALTH_UNREADY ? text : reason);
}

static void start(struct req *r)
{
    struct kp_describe_cluster_request m;
    struct kp_describe_cluster_response out;
    if (!REQ_DECODE(r, &m, describe_cluster_request))
        return;
    const struct meta_image *img = api_require_image(r);
    if (!img)
        return;
    kp_describe_cluster_response_init(&out);
    int8_t own = r->conn->listener->controller ? ENDPOINT_CONTROLLERS : ENDPOINT_BROKERS;
    out.error_code = check_endpoint(r, m.endpoint_type, own, &out.error_message);
    if (!out.error_code && own == ENDPOINT_CONTROLLERS)
        out.error_code = check_level(r, img, &out.error_message);
    if (!out.error_code) {
        out.error_message = trouble(r);
        out.endpoint_type = own;
        out.cluster_id = kp_str_of(img->cluster_id);
        out.controller_id = own == ENDPOINT_BROKERS ? api_controller_id(r) : img->controller_id;
        add_brokers(r, img, r->version >= 2 && m.include_fenced_brokers, &out);
        if (m.include_cluster_authorized_operations)
            out.cluster_authorized_operations = auth_operations(r, AUTH_CLUSTER);
    }
    REQ_RESPOND(r, &out, describe_cluster_response);
}

const struct api_handler api_describe_cluster = {.key = 60, .min = 0, .max = 2, .start = start};
