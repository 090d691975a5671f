// /api/call sends a request of Kafka's protocol, in the JSON that `sluice api` takes. Only those that the
// pages need: none that logs in, hands out secrets, speaks for somebody else, or waits.
#include "tools/console/console_private.h"

#include <stdio.h>
#include <string.h>

#include "engine/base/kerr.h"
#include "engine/client/trim.h"
#include "engine/config/config.h"
#include "proto/gen/describe_configs_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/metadata_request.h"

static const struct allowed {
    const char *name;
    enum console_right needs;
    enum client_route route; // unless a node is named
    int16_t below;           // later versions name topics by id
    enum destroys destroys;
    bool previewed; // guard_request finds what would be lost, and has only that confirmed
} ALLOWED[] = {
    {"Metadata", CONSOLE_READ, CLIENT_ANY, 0, DESTROYS_NOTHING},
    {"DescribeConfigs", CONSOLE_READ, CLIENT_ANY, 0, DESTROYS_NOTHING},
    {"DescribeQuorum", CONSOLE_READ, CLIENT_ANY, 0, DESTROYS_NOTHING},
    {"DescribeLogDirs", CONSOLE_READ, CLIENT_ANY, 0, DESTROYS_NOTHING},
    {"ListPartitionReassignments", CONSOLE_READ, CLIENT_CONTROLLER, 0, DESTROYS_NOTHING},
    {"DescribeClientQuotas", CONSOLE_READ, CLIENT_ANY, 0, DESTROYS_NOTHING},
    {"DescribeAcls", CONSOLE_READ, CLIENT_ANY, 0, DESTROYS_NOTHING},
    {"DescribeUserScramCredentials", CONSOLE_READ, CLIENT_ANY, 0, DESTROYS_NOTHING},
    {"DescribeGroups", CONSOLE_READ, CLIENT_ANY, 0, DESTROYS_NOTHING},
    {"ConsumerGroupDescribe", CONSOLE_READ, CLIENT_ANY, 0, DESTROYS_NOTHING},
    {"ShareGroupDescribe", CONSOLE_READ, CLIENT_ANY, 0, DESTROYS_NOTHING},
    {"StreamsGroupDescribe", CONSOLE_READ, CLIENT_ANY, 0, DESTROYS_NOTHING},
    {"DescribeShareGroupOffsets", CONSOLE_READ, CLIENT_ANY, 0, DESTROYS_NOTHING},
    {"CreateTopics", CONSOLE_WRITE, CLIENT_CONTROLLER, 0, DESTROYS_NOTHING},
    {"CreatePartitions", CONSOLE_WRITE, CLIENT_CONTROLLER, 0, DESTROYS_NOTHING},
    {"DeleteTopics", CONSOLE_WRITE, CLIENT_CONTROLLER, 6, DESTROYS_IF_CONFIRMED},
    {"DeleteRecords", CONSOLE_WRITE, CLIENT_ANY, 0, DESTROYS_IF_CONFIRMED},
    {"IncrementalAlterConfigs", CONSOLE_WRITE, CLIENT_ANY, 0, DESTROYS_IF_CONFIRMED, .previewed = true},
    {"OffsetCommit", CONSOLE_WRITE, CLIENT_ANY, 10, DESTROYS_IF_CONFIRMED},
    {"DeleteGroups", CONSOLE_WRITE, CLIENT_ANY, 0, DESTROYS_IF_CONFIRMED},
    {"AlterClientQuotas", CONSOLE_WRITE, CLIENT_ANY, 0, DESTROYS_AS_NAMED},
    {"DeleteAcls", CONSOLE_WRITE, CLIENT_ANY, 0, DESTROYS_IF_CONFIRMED},
};

static const struct allowed *find(const char *name, int16_t *key)
{
    uint32_t n;
    const struct kp_api *all = kp_api_all(&n);
    for (size_t i = 0; name && i < SL_ARRAY_LEN(ALLOWED); i++) {
        for (uint32_t j = 0; j < n && !strcmp(ALLOWED[i].name, name); j++) {
            *key = all[j].key;
            if (!strcmp(all[j].name, name))
                return &ALLOWED[i];
        }
    }
    return NULL;
}

// The first ErrorCode anywhere in an answer, with the ErrorMessage beside it; 0: there is none.
static int16_t first_error(const struct kp_struct_info *info, const uint8_t *s, struct kp_str *message)
{
    int16_t error = 0;
    *message = KP_STR_NULL;
    for (const struct kp_field_info *f = info->fields; f < info->fields + info->fields_n; f++) {
        if (f->type == KP_TYPE_INT16 && !strcmp(f->name, "ErrorCode"))
            memcpy(&error, s + f->offset, sizeof(error));
        if (f->type == KP_TYPE_STRING && !strcmp(f->name, "ErrorMessage"))
            memcpy(message, s + f->offset, sizeof(*message));
    }
    for (const struct kp_field_info *f = info->fields; f < info->fields + info->fields_n; f++) {
        int32_t n;
        const uint8_t *items;
        if (f->type != KP_TYPE_STRUCT || !f->array)
            continue;
        memcpy(&n, s + f->offset_n, sizeof(n));
        memcpy(&items, s + f->offset, sizeof(items));
        for (int32_t i = 0; i < n && !error; i++)
            error = first_error(f->sub, items + (size_t)i * f->sub->size, message);
    }
    return error;
}

// For an error without a message. Kafka's own text does not say what is wrong with these.
static const char *explain(int16_t api, int16_t error)
{
    if (api == KEY_DELETE_RECORDS && error == KERR_POLICY_VIOLATION)
        return CLIENT_TRIM_REFUSED;
    if (api == KEY_OFFSET_COMMIT && (error == KERR_UNKNOWN_MEMBER_ID || error == KERR_REBALANCE_IN_PROGRESS ||
                                     error == KERR_ILLEGAL_GENERATION || error == KERR_STALE_MEMBER_EPOCH))
        return CONSOLE_HAS_MEMBERS;
    if (error == KERR_NON_EMPTY_GROUP)
        return "The group has active members. Stop them first.";
    return kerr_text(error);
}

static void put_answer(struct sbuf *out, int16_t api, const struct kp_struct_info *info, const void *resp,
                       int16_t version)
{
    struct kp_str message;
    int16_t error = first_error(info, resp, &message);
    if (error) {
        json_put_text(out, "refused", kerr_name(error));
        put_text(out, "why", message.n > 0 ? message : kp_str_of(explain(api, error)));
    }
    json_put_name(out, "answer");
    message_print(out, info, resp, version);
}

// A Sluice broker calls the same keys dynamic as Kafka does, but reads some of them only at startup. Its own keys identify it.
static void mark_read_only(struct kp_describe_configs_response_describe_configs_result *r)
{
    bool sluice_broker = false;
    for (int32_t i = 0; i < r->configs_n; i++)
        sluice_broker |= kp_str_eq(r->configs[i].name, KP_STR_LIT("sluice.reactors"));
    for (int32_t i = 0; i < r->configs_n && sluice_broker; i++) {
        char key[256];
        snprintf(key, sizeof(key), "%.*s", r->configs[i].name.n, r->configs[i].name.p);
        r->configs[i].read_only |= !config_changes_at_runtime(key);
    }
}

// As client_ask. The reason of a failure is always that of the view's own client.
static int forward(struct exchange *x, struct client_to to, int16_t key, const void *req, void *resp)
{
    if (to.route != CLIENT_CONTROLLER)
        return client_ask(x->view->client, to, key, req, resp, &x->arena);
    struct client *c = view_controller_client(x->view);
    int rc = client_ask(c, to, key, req, resp, &x->arena);
    return rc ? client_fail(x->view->client, rc, "%s", client_error(c)) : 0;
}

void serve_call(struct exchange *x)
{
    char err[512];
    int16_t key = 0;
    const struct allowed *api = find(x_text(x, "api"), &key);
    const struct json *request = json_member(x->in, "request");
    if (!api) {
        x_refuse(x, 403, "The console does not forward this request; use `sluice api`.");
        return;
    }
    if (!x_may(x, api->needs) || (key == KEY_DELETE_ACLS && !x_is_signed_in(x)))
        return;
    int32_t node = (int32_t)x_number(x->in, "node", 0, INT32_MAX, -1);
    bool changes = api->needs == CONSOLE_WRITE;
    struct client_to to = {
        .route = node < 0 ? api->route : CLIENT_NODE, .node = node, .below = api->below, .once = changes};
    int version = client_version(x->view->client, to, key);
    if (version < 0) {
        x_lost(x);
        return;
    }
    const struct kp_message *q = kp_message_find(KP_KIND_REQUEST, key),
                            *r = kp_message_find(KP_KIND_RESPONSE, key);
    void *req = arena_zalloc(&x->arena, q->struct_size), *resp = arena_zalloc(&x->arena, r->struct_size);
    SL_ASSERT(req && resp);
    q->init(req);
    if (request &&
        !message_read(request, kp_message_reflect(q), req, (int16_t)version, &x->arena, err, sizeof(err))) {
        x_refuse(x, 400, "%s: %s", api->name, err);
        return;
    }
    SL_ASSERT(api->destroys != DESTROYS_UNSAID);
    if (!guard_request(x, key, req) ||
        (api->destroys == DESTROYS_IF_CONFIRMED && !api->previewed && !x_confirmed(x)))
        return;
    if (key == KEY_METADATA) // else who may only read makes topics
        ((struct kp_metadata_request *)req)->allow_auto_topic_creation = false;
    to.below = (int16_t)(version + 1);
    int rc = forward(x, to, key, req, resp);
    const struct kp_describe_configs_response *configs = !rc && key == KEY_DESCRIBE_CONFIGS ? resp : NULL;
    for (int32_t i = 0; configs && i < configs->results_n; i++)
        mark_read_only(&configs->results[i]);
    if (rc && changes)
        x_lost_change(x);
    else if (rc)
        x_lost(x);
    else
        put_answer(&x->out, key, kp_message_reflect(r), resp, (int16_t)version);
    if (changes)
        x_changed(x, api->name);
}
