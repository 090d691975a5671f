// Before a throttle is set, what it replaces is saved in the cluster, as a dynamic config of all brokers with the key
//
//   sluice.saved.throttle/(broker|topic)/NAME/VALUE/PREVIOUS OF THE LEADER/PREVIOUS OF THE FOLLOWER      ("-": not set)
//
// The data is in the key because brokers, Kafka's too, store unknown keys but hide their values. It is removed after the restore, and
// counts only while VALUE is in force, so the command may be killed between any two requests.
#include "tools/cli/commands/throttle.h"

#include "engine/base/must.h"
#include "tools/cli/commands/overrides.h"

#define PREFIX "sluice.saved.throttle"
#define UNSET  "-"
enum { SIDES = 2, FIELDS = 6 };

struct saved_list {
    struct saved_throttle *v;
    uint32_t n;
};

static const char *key_of(int8_t type, int side)
{
    static const char *const rates[] = {"leader.replication.throttled.rate",
                                        "follower.replication.throttled.rate"};
    static const char *const lists[] = {"leader.replication.throttled.replicas",
                                        "follower.replication.throttled.replicas"};
    return type == RESOURCE_TOPIC ? lists[side] : rates[side];
}

static const char *kind_of(int8_t type)
{
    return type == RESOURCE_TOPIC ? "topic" : "broker";
}

static bool same_value(const char *a, const char *b)
{
    return kp_str_eq(kp_str_of(a), kp_str_of(b));
}

bool throttle_parse_saved(char *key, struct saved_throttle *out)
{
    const char *field[FIELDS];
    for (int i = 0; i < FIELDS; i++) {
        field[i] = strsep(&key, "/");
        if (!field[i])
            return false;
    }
    *out = (struct saved_throttle){.type = same_value(field[1], "topic") ? RESOURCE_TOPIC : RESOURCE_BROKER,
                                   .name = field[2],
                                   .value = field[3]};
    for (int side = 0; side < SIDES; side++)
        out->previous[side] = same_value(field[4 + side], UNSET) ? NULL : field[4 + side];
    return !key && same_value(field[0], PREFIX) && same_value(field[1], kind_of(out->type)) && *out->name;
}

static bool put_saved(struct layout *l, const struct saved_throttle *s, bool present)
{
    struct sbuf key = {0};
    sbuf_printf(&key, PREFIX "/%s/%s/%s", kind_of(s->type), s->name, s->value);
    for (int side = 0; side < SIDES; side++)
        sbuf_printf(&key, "/%s", s->previous[side] ? s->previous[side] : UNSET);
    bool ok = overrides_put_key(l, sbuf_cstr(&key), present);
    sbuf_free(&key);
    return ok;
}

static bool read_saved(struct layout *l, struct saved_list *out)
{
    const config_list *all = overrides_read(l, RESOURCE_BROKER, "");
    if (!all)
        return false;
    *out = (struct saved_list){must_array(&l->arena, (size_t)all->configs_n, sizeof(*out->v)), 0};
    for (int32_t i = 0; i < all->configs_n; i++) {
        struct kp_str key = all->configs[i].name;
        out->n +=
            throttle_parse_saved(must_have(arena_strndup(&l->arena, key.p, (size_t)key.n)), &out->v[out->n]);
    }
    return true;
}

// Reads the resource's own values. False: reported.
static bool read_values(struct layout *l, const struct saved_throttle *s, const char *values[SIDES],
                        bool *exists)
{
    const config_list *list = overrides_read(l, s->type, s->name);
    if (!list)
        return false;
    *exists = list->error_code != KERR_UNKNOWN_TOPIC_OR_PARTITION;
    for (int side = 0; side < SIDES; side++)
        values[side] = overrides_own_value(l->c, list, key_of(s->type, side));
    if (*exists && list->error_code)
        return !cli_refused(l->c, kind_of(s->type), s->name, list->error_code, list->error_message);
    return true;
}

static bool write_values(struct layout *l, const struct saved_throttle *s, const char *leader,
                         const char *follower)
{
    const struct client_setting changes[] = {{key_of(s->type, 0), leader}, {key_of(s->type, 1), follower}};
    return topic_configure(l->c, s->type, s->name, changes, SIDES);
}

static bool same_resource(const struct saved_throttle *a, const struct saved_throttle *b)
{
    return a->type == b->type && same_value(a->name, b->name);
}

// Replaces the values that a saved throttle has set by those that the operator had.
static void find_originals(struct saved_list saved, const struct saved_throttle *of,
                           const char *values[SIDES])
{
    for (int side = 0; side < SIDES; side++) {
        for (uint32_t i = 0; i < saved.n; i++) {
            if (same_resource(&saved.v[i], of) && same_value(saved.v[i].value, values[side])) {
                values[side] = saved.v[i].previous[side];
                break;
            }
        }
    }
}

static bool apply_one(struct layout *l, struct saved_list saved, struct saved_throttle s)
{
    bool exists = false;
    if (!read_values(l, &s, s.previous, &exists))
        return false;
    if (!exists || (same_value(s.previous[0], s.value) && same_value(s.previous[1], s.value)))
        return true;
    find_originals(saved, &s, s.previous);
    bool ok = put_saved(l, &s, true) && write_values(l, &s, s.value, s.value);
    for (const struct saved_throttle *old = saved.v; ok && old < saved.v + saved.n; old++) {
        bool same_key = same_value(old->value, s.value) && same_value(old->previous[0], s.previous[0]) &&
                        same_value(old->previous[1], s.previous[1]);
        if (same_resource(old, &s) && !same_key)
            ok = put_saved(l, old, false);
    }
    return ok;
}

// Replicas that are in sync are never throttled, so a topic's lists may name all.
bool throttle_apply(struct layout *l, int64_t rate)
{
    struct saved_list saved;
    char text[24];
    const char *topic = NULL;
    if (!rate)
        return true;
    snprintf(text, sizeof(text), "%lld", (long long)rate);
    bool ok = read_saved(l, &saved);
    for (const struct layout_broker *b = l->brokers; ok && b < l->brokers + l->brokers_n; b++)
        if (b->up)
            ok = apply_one(l, saved,
                           (struct saved_throttle){.type = RESOURCE_BROKER,
                                                   .name = overrides_broker_name(l->c, b->id),
                                                   .value = text});
    for (const struct layout_part *p = l->parts; ok && p < l->parts + l->parts_n; p++) {
        if (p->topic == topic || !(p->chosen || layout_is_moving(p)))
            continue;
        topic = p->topic;
        ok =
            apply_one(l, saved, (struct saved_throttle){.type = RESOURCE_TOPIC, .name = topic, .value = "*"});
    }
    return ok;
}

// Only a broker itself takes its configs.
static bool is_reachable(const struct layout *l, const struct saved_throttle *s)
{
    if (s->type == RESOURCE_TOPIC)
        return true;
    const struct layout_broker *b = layout_broker(l, (int32_t)strtol(s->name, NULL, 10));
    if (b && !b->up && !id_list_has(l->named, b->id))
        cli_warn("broker %d is down and keeps its throttle: run `sluice spread --cancel` when it is back",
                 b->id);
    return b && b->up;
}

bool throttle_restore(struct layout *l)
{
    struct saved_list saved;
    if (l->moving)
        return true;
    if (!read_saved(l, &saved))
        return false;
    for (const struct saved_throttle *s = saved.v; s < saved.v + saved.n; s++) {
        const char *values[SIDES];
        bool exists = false;
        if (!is_reachable(l, s))
            continue;
        if (!read_values(l, s, values, &exists))
            return false;
        find_originals(saved, s, values);
        if ((exists && !write_values(l, s, values[0], values[1])) || !put_saved(l, s, false))
            return false;
    }
    return true;
}
