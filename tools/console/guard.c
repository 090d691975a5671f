// This file has the rules for changes. Pages do not offer what is refused here, but anybody with write access
// can send a request without a page.
#include "tools/console/console_private.h"

#include <errno.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/base/units.h"
#include "engine/client/admin.h"
#include "engine/client/reset.h"
#include "proto/gen/create_acls_request.h"
#include "proto/gen/create_partitions_request.h"
#include "proto/gen/delete_acls_request.h"
#include "proto/gen/delete_records_request.h"
#include "proto/gen/delete_topics_request.h"
#include "proto/gen/incremental_alter_configs_request.h"
#include "proto/gen/keys.h"
#include "proto/gen/offset_commit_request.h"
#include "proto/internal_json.h"

enum { ACL_ANY = 1, PATTERN_LITERAL = 3, PATTERN_PREFIXED = 4 };

static const char *text_of(struct exchange *x, struct kp_str s)
{
    return s.n > 0 ? must_have(arena_strndup(&x->arena, s.p, (size_t)s.n)) : "";
}

bool guard_topic(struct exchange *x, struct kp_str topic)
{
    const char *name = text_of(x, topic);
    bool internal = internal_is_topic(name) || !strcmp(name, "__cluster_metadata");
    if (internal)
        x_refuse(x, 403, "%s is an internal topic: the console only changes its settings.", name);
    return !internal;
}

static void expand_units(struct exchange *x, struct kp_str key, struct kp_str *value)
{
    const char *given = text_of(x, *value), *plain = units_setting(text_of(x, key), given, &x->arena);
    if (plain != given)
        *value = kp_str_of(plain);
}

static bool guard_create(struct exchange *x, struct kp_create_topics_request *q)
{
    for (int32_t i = 0; i < q->topics_n; i++) {
        if (!guard_topic(x, q->topics[i].name))
            return false;
        for (int32_t k = 0; k < q->topics[i].configs_n; k++)
            expand_units(x, q->topics[i].configs[k].name, &q->topics[i].configs[k].value);
    }
    return true;
}

static bool guard_configs(struct exchange *x, struct kp_incremental_alter_configs_request *q)
{
    for (int32_t i = 0; i < q->resources_n; i++) {
        if (q->resources[i].resource_type != RESOURCE_TOPIC &&
            q->resources[i].resource_type != RESOURCE_BROKER) {
            x_refuse(x, 403,
                     "The console changes only the settings of topics and brokers; use `sluice config set`.");
            return false;
        }
        for (int32_t k = 0; k < q->resources[i].configs_n; k++)
            expand_units(x, q->resources[i].configs[k].name, &q->resources[i].configs[k].value);
    }
    return true;
}

// Without a member's id the broker refuses the commit while the group has members.
static bool guard_commit(struct exchange *x, const struct kp_offset_commit_request *q)
{
    struct reset r = {.client = x->view->client, .arena = &x->arena};
    size_t all = 0;
    bool negative = false;
    if (q->generation_id_or_member_epoch != -1 || q->member_id.n > 0 || q->group_instance_id.n >= 0) {
        x_refuse(x, 403, "The console does not commit in the name of a group's member.");
        return false;
    }
    for (int32_t i = 0; i < q->topics_n; i++)
        all += (size_t)SL_MAX(q->topics[i].partitions_n, 0);
    r.parts = must_array(&x->arena, all, sizeof(*r.parts));
    for (int32_t i = 0; i < q->topics_n; i++) {
        const char *topic = text_of(x, q->topics[i].name);
        for (int32_t k = 0; k < q->topics[i].partitions_n; k++) {
            r.parts[r.parts_n] = (struct client_part){.topic = topic,
                                                      .partition = q->topics[i].partitions[k].partition_index,
                                                      .offset = q->topics[i].partitions[k].committed_offset};
            negative |= r.parts[r.parts_n++].offset < 0;
        }
    }
    if (negative)
        x_refuse(x, 400, "An offset must not be negative.");
    return !negative && x_placed(x, &r, reset_place(&r, RESET_EACH, 0));
}

static bool guard_new_acls(struct exchange *x, const struct kp_create_acls_request *q)
{
    for (int32_t i = 0; i < q->creations_n; i++) {
        struct kp_str name = q->creations[i].resource_name;
        if (q->creations[i].resource_pattern_type == PATTERN_PREFIXED && name.n > 0 &&
            name.p[name.n - 1] == '*') {
            x_refuse(x, 400, "A prefix has no wildcard: leave out the *.");
            return false;
        }
    }
    return true;
}

static bool guard_acl_filters(struct exchange *x, const struct kp_delete_acls_request *q)
{
    for (int32_t i = 0; i < q->filters_n; i++) {
        const struct kp_delete_acls_request_delete_acls_filter *f = &q->filters[i];
        if (f->resource_type_filter == ACL_ANY || f->operation == ACL_ANY || f->permission_type == ACL_ANY ||
            f->pattern_type_filter < PATTERN_LITERAL || f->resource_name_filter.n < 0 ||
            f->principal_filter.n < 0 || f->host_filter.n < 0) {
            x_refuse(x, 403,
                     "The console removes ACLs one by one: a filter must name every field. Use `sluice acl "
                     "remove`.");
            return false;
        }
    }
    return true;
}

bool guard_request(struct exchange *x, int16_t api, void *req)
{
    const struct kp_create_partitions_request *grow = req;
    const struct kp_delete_topics_request *drop = req;
    const struct kp_delete_records_request *trim = req;
    bool ok = true;
    switch (api) {
    case KEY_CREATE_PARTITIONS:
        for (int32_t i = 0; ok && i < grow->topics_n; i++)
            ok = guard_topic(x, grow->topics[i].name);
        return ok;
    case KEY_DELETE_TOPICS:
        for (int32_t i = 0; ok && i < drop->topic_names_n; i++)
            ok = guard_topic(x, drop->topic_names[i]);
        return ok;
    case KEY_DELETE_RECORDS:
        for (int32_t i = 0; ok && i < trim->topics_n; i++)
            ok = guard_topic(x, trim->topics[i].name);
        return ok;
    case KEY_CREATE_TOPICS:
        return guard_create(x, req);
    case KEY_INCREMENTAL_ALTER_CONFIGS:
        return guard_configs(x, req);
    case KEY_OFFSET_COMMIT:
        return guard_commit(x, req);
    case KEY_CREATE_ACLS:
        return guard_new_acls(x, req);
    case KEY_DELETE_ACLS:
        return guard_acl_filters(x, req);
    default:
        return true;
    }
}
