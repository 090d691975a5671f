// This file receives a request that a broker has forwarded. The struct req of the Envelope becomes the
// request inside it, with the client's identity, and turns back when that has its response: handlers need not
// know.
#include "net/cluster/cluster.h"

#include "net/api/common.h"
#include "net/auth/auth.h"
#include "net/cluster/encoded.h"
#include "proto/gen/default_principal_data.h"
#include "proto/gen/envelope_request.h"
#include "proto/gen/envelope_response.h"
#include "proto/gen/request_header.h"
#include "proto/gen/response_header.h"
#include "proto/reflect.h"

#include <arpa/inet.h>

struct envelope {
    int16_t version;
    int32_t correlation_id;
    struct acl_who who;
    char host[ACL_HOST_MAX];
};

static void answer(struct req *r, int16_t error, struct kp_bytes data)
{
    struct kp_envelope_response out = {.response_data = data, .error_code = error};
    req_respond(r, &out, (kp_size_fn)kp_envelope_response_size, (kp_encode_fn)kp_envelope_response_encode);
}

static int16_t take_client(struct req *r, const struct kp_envelope_request *m, struct envelope *e)
{
    struct kp_default_principal_data p;
    struct kp_bytes raw = m->request_principal, at = m->client_host_address;
    char address[INET6_ADDRSTRLEN];
    if (raw.n < 2 || kp_default_principal_data_decode(&p, raw.p + 2, (size_t)raw.n - 2,
                                                      (int16_t)be16_load(raw.p), &r->arena) < 0)
        return KERR_PRINCIPAL_DESERIALIZATION_FAILURE;
    if (!kp_str_eq(p.type, KP_STR_LIT("User")) || (p.name.n > 0 && memchr(p.name.p, 0, (size_t)p.name.n)))
        return KERR_PRINCIPAL_DESERIALIZATION_FAILURE;
    if ((at.n != 4 && at.n != 16) ||
        !inet_ntop(at.n == 4 ? AF_INET : AF_INET6, at.p, address, sizeof(address)))
        return KERR_INVALID_REQUEST;
    acl_host(address, e->host);
    e->who =
        (struct acl_who){.user = api_cstr(r, p.name), .host = e->host, .by_token = p.token_authenticated};
    return KERR_NONE;
}

static int16_t take_request(struct req *r, struct kp_bytes data)
{
    struct kp_request_header h;
    if (data.n < 4 || !api_forwardable((int16_t)be16_load(data.p)))
        return KERR_INVALID_REQUEST;
    const struct api_handler *api = api_find((int16_t)be16_load(data.p));
    int16_t version = (int16_t)be16_load(data.p + 2);
    if (!api || version < api->min || version > api->max)
        return KERR_UNSUPPORTED_VERSION;
    int64_t used = kp_request_header_decode(&h, data.p, (size_t)data.n,
                                            kp_request_header_version(api->key, version), &r->arena);
    if (used < 0)
        return KERR_INVALID_REQUEST;
    r->api = api;
    r->key = api->key;
    r->version = version;
    r->correlation_id = h.correlation_id;
    r->client_id = h.client_id;
    census_copy_client(r);
    r->body = data.p + used;
    r->body_len = (size_t)(data.n - used);
    return KERR_NONE;
}

void envelope_open(struct req *r)
{
    struct kp_envelope_request m;
    const struct meta_image *img = net_image(r->net);
    if (!REQ_DECODE(r, &m, envelope_request))
        return;
    struct envelope *e = req_alloc(r, sizeof(*e));
    e->version = r->version;
    e->correlation_id = r->correlation_id;
    int16_t error = take_client(r, &m, e);
    if (!error && (!img || img->controller_id != img->node_id))
        error = KERR_NOT_CONTROLLER;
    if (!error)
        error = take_request(r, m.request_data);
    if (error) {
        answer(r, error, KP_BYTES_NULL);
        return;
    }
    r->envelope = e;
    r->who = &e->who;
    auth_start(r);
}

static void turn_back(struct req *r)
{
    r->api = &api_envelope;
    r->key = api_envelope.key;
    r->version = r->envelope->version;
    r->correlation_id = r->envelope->correlation_id;
    r->envelope = NULL;
}

void envelope_refuse(struct req *r)
{
    turn_back(r);
    answer(r, KERR_INVALID_REQUEST, KP_BYTES_NULL);
}

// Whether any ErrorCode of a response says NOT_CONTROLLER.
// NOLINTNEXTLINE(misc-no-recursion): as deep as the message's definition
static bool says_not_controller(const struct kp_struct_info *s, const char *m)
{
    for (const struct kp_field_info *f = s->fields; f < s->fields + s->fields_n; f++) {
        const void *at = m + f->offset, *count = m + f->offset_n;
        if (f->type == KP_TYPE_INT16 && !strcmp(f->name, "ErrorCode") &&
            *(const int16_t *)at == KERR_NOT_CONTROLLER)
            return true;
        for (int32_t i = 0; f->type == KP_TYPE_STRUCT && f->array && i < *(const int32_t *)count; i++)
            if (says_not_controller(f->sub, *(const char *const *)at + (size_t)i * f->sub->size))
                return true;
    }
    return false;
}

// NOT_CONTROLLER is for the broker, which finds the active one, and not for its client.
void envelope_respond(struct req *r, const void *m, int16_t version, kp_size_fn size, kp_encode_fn encode)
{
    struct kp_response_header h = {.correlation_id = r->correlation_id};
    const struct kp_message *k = kp_message_find(KP_KIND_RESPONSE, r->key);
    struct kp_bytes head =
        ENCODED(r, ENCODED_NOTHING, &h, kp_response_header_version(r->key, r->version), response_header);
    struct kp_bytes data = encoded(r, head, m, version, size, encode);
    void *inner =
        req_alloc(r, k->struct_size); // `m` is whatever its encoder takes, not always the message's struct
    int16_t error = KERR_NONE;
    if (data.n < 0 || k->decode(inner, data.p + head.n, (size_t)(data.n - head.n), version, &r->arena) < 0)
        error = KERR_UNKNOWN_SERVER_ERROR;
    else if (says_not_controller(kp_message_reflect(k), inner))
        error = KERR_NOT_CONTROLLER;
    turn_back(r);
    answer(r, error, error ? KP_BYTES_NULL : data);
}
