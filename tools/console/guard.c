// This file has the rules for changes. Pages do not offer what is refused here, but anybody with write access
// can send a request without a page.
#include "tools/console/console_private.h"

#include <ctype.h>
#include <errno.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/base/units.h"
#include "engine/client/admin.h"
#include "engine/client/reset.h"
#include "proto/gen/create_partitions_request.h"
#include "proto/gen/delete_acls_request.h"
#include "proto/gen/delete_records_request.h"
#include "proto/gen/delete_topics_request.h"
#include "proto/gen/incremental_alter_configs_request.h"
#include "proto/gen/keys.h"
#include "proto/gen/offset_commit_request.h"
#include "proto/internal_json.h"
#include "tools/access/retention.h"

static const char *text_of(struct exchange *x, struct kp_str s)
{
    return s.n > 0 ? must_have(arena_strndup(&x->arena, s.p, (size_t)s.n)) : "";
}

void x_ask(struct exchange *x, const char *text, const char *accept)
{
    x->status = 409;
    sbuf_reset(&x->out);
    sbuf_putc(&x->out, '{');
    json_put_text(&x->out, "error", text);
    json_put_text(&x->out, "accept", accept);
    sbuf_puts(&x->out, "}\n");
}

bool x_vetted(struct exchange *x, const struct vet *v, int rc)
{
    struct sbuf text = {0}, gist = {0};
    const char *accepted = x_text(x, "accepted");
    for (const struct vet_finding *f = v->first; f; f = f->next) {
        if (v->worst == VET_REFUSAL && f->level != VET_REFUSAL)
            continue;
        sbuf_printf(&text, "%s%s.", text.len ? "\n" : "", f->text);
        sbuf_printf(&gist, "%s%s.", gist.len ? "\n" : "", f->gist);
    }
    if (rc)
        x_lost(x);
    else if (v->worst == VET_REFUSAL)
        x_refuse(x, 400, "%s", sbuf_cstr(&text));
    else if (text.len && (!accepted || strcmp(accepted, sbuf_cstr(&gist)) != 0))
        x_ask(x, sbuf_cstr(&text), sbuf_cstr(&gist));
    sbuf_free(&text);
    sbuf_free(&gist);
    return x->status == 200;
}

bool x_confirmed(struct exchange *x)
{
    if (!x_flag(x, "confirmed"))
        x_refuse(
            x, 409,
            "Nothing was changed: this cannot be undone, and needs \"confirmed\":true. Reload the page.");
    return x->status == 200;
}

bool guard_topic(struct exchange *x, struct kp_str topic)
{
    const char *name = text_of(x, topic);
    bool internal = internal_is_topic(name) || !strcmp(name, "__cluster_metadata");
    if (internal)
        x_refuse(x, 403, "%s is an internal topic: the console only changes its settings.", name);
    return !internal;
}

// False: refused. A broker would say only that it is not a number.
static bool expand_units(struct exchange *x, struct kp_str name, struct kp_str *value)
{
    const char *key = text_of(x, name), *given = text_of(x, *value),
               *plain = units_setting(key, given, &x->arena);
    bool time = text_ends_with(key, ".ms"), size = text_ends_with(key, ".bytes");
    if (plain != given)
        *value = kp_str_of(plain);
    else if ((time || size) && isdigit((uint8_t)*given) && given[strspn(given, "0123456789 ")])
        x_refuse(x, 400, "%.200s=%.200s: must be %s.", key, given,
                 time ? "whole milliseconds, or a time such as 30d, without a blank, in ms, s, min, h, d or w"
                      : "whole bytes, or a size such as 10GiB or 500MB, without a blank");
    return x->status == 200;
}

static bool guard_create(struct exchange *x, struct kp_create_topics_request *q)
{
    for (int32_t i = 0; i < q->topics_n; i++) {
        if (!guard_topic(x, q->topics[i].name))
            return false;
        for (int32_t k = 0; k < q->topics[i].configs_n; k++)
            if (!expand_units(x, q->topics[i].configs[k].name, &q->topics[i].configs[k].value))
                return false;
    }
    return true;
}

// These are the operations of IncrementalAlterConfigs whose result does not depend on the old value.
enum { CONFIG_SET, CONFIG_DELETE };

static bool guard_configs(struct exchange *x, struct kp_incremental_alter_configs_request *q)
{
    struct kp_incremental_alter_configs_request_alter_configs_resource *r = q->resources;
    struct vet v = {.arena = &x->arena};
    if (q->resources_n != 1 || (r->resource_type != RESOURCE_TOPIC && r->resource_type != RESOURCE_BROKER)) {
        x_refuse(x, 403,
                 "The console changes only the settings of one topic or broker at a time; use `sluice config "
                 "set`.");
        return false;
    }
    uint32_t n = (uint32_t)SL_MAX(r->configs_n, 0);
    struct client_setting *settings = must_array(&x->arena, n, sizeof(*settings));
    for (uint32_t i = 0; i < n; i++) {
        int8_t operation = r->configs[i].config_operation;
        if (operation != CONFIG_SET && operation != CONFIG_DELETE) {
            x_refuse(x, 403, "The console only sets or resets a value as a whole.");
            return false;
        }
        if (!expand_units(x, r->configs[i].name, &r->configs[i].value))
            return false;
        settings[i] = (struct client_setting){
            text_of(x, r->configs[i].name), operation == CONFIG_SET ? text_of(x, r->configs[i].value) : NULL};
    }
    const struct config_change change = {.type = r->resource_type,
                                         .name = text_of(x, r->resource_name),
                                         .settings = settings,
                                         .settings_n = n};
    return q->validate_only ||
           x_vetted(x, &v, vet_settings(&v, x->view->client, change, (struct vet_patience){0}));
}

// A dialog may stay open for long, so its request has the id of the topic that it has shown.
static bool guard_shown_topic(struct exchange *x, const struct kp_str *first, int32_t n)
{
    struct vet v = {.arena = &x->arena};
    const char *text = x_text(x, "topicId");
    struct sl_uuid id;
    if (n != 1 || !text || sl_uuid_from_text(text, strlen(text), &id)) {
        x_refuse(x, 400,
                 "The console deletes from one topic at a time, whose id must be in \"topicId\". Reload the "
                 "page.");
        return false;
    }
    return x_vetted(x, &v, vet_same_topic(&v, x->view->client, text_of(x, *first), &id));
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

static bool guard_quotas(struct exchange *x, const struct kp_alter_client_quotas_request *q)
{
    struct vet v = {.arena = &x->arena};
    if (q->entries_n != 1) {
        x_refuse(x, 400, "The console changes one quota at a time.");
        return false;
    }
    const struct json *values = json_member(x->in, "typed"); // as a person wrote them, by key
    for (int32_t i = 0; values && i < q->entries->ops_n; i++) {
        const char *key = text_of(x, q->entries->ops[i].key);
        struct kp_str typed = x_string(values, key);
        if (typed.n > 0 && !units_quota(key, text_of(x, typed), &x->arena, &q->entries->ops[i].value))
            vet_add(&v, VET_REFUSAL, "%.100s=%.100s: must be a number, or for bytes a size such as 10MiB",
                    key, typed.p);
    }
    return x_vetted(x, &v, vet_quota(&v, x->view->client, q->entries, x_flag(x, "new")));
}

static bool guard_acl_filters(struct exchange *x, const struct kp_delete_acls_request *q)
{
    for (int32_t i = 0; i < q->filters_n; i++) {
        const struct kp_delete_acls_request_delete_acls_filter *f = &q->filters[i];
        if (f->resource_type_filter == ACL_ANY || f->operation == ACL_ANY || f->permission_type == ACL_ANY ||
            f->pattern_type_filter < ACL_LITERAL || f->resource_name_filter.n < 0 ||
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
        return ok && guard_shown_topic(x, drop->topic_names, drop->topic_names_n);
    case KEY_DELETE_RECORDS:
        for (int32_t i = 0; ok && i < trim->topics_n; i++)
            ok = guard_topic(x, trim->topics[i].name);
        return ok && guard_shown_topic(x, trim->topics_n > 0 ? &trim->topics->name : NULL, trim->topics_n);
    case KEY_CREATE_TOPICS:
        return guard_create(x, req);
    case KEY_INCREMENTAL_ALTER_CONFIGS:
        return guard_configs(x, req);
    case KEY_OFFSET_COMMIT:
        return guard_commit(x, req);
    case KEY_ALTER_CLIENT_QUOTAS:
        return guard_quotas(x, req);
    case KEY_DELETE_ACLS:
        return guard_acl_filters(x, req);
    default:
        return true;
    }
}
