#include "tools/zookeeper/znodes.h"

#include <stdio.h>

#include "engine/base/json_write.h"
#include "engine/raft/format.h"
#include "proto/gen/alter_partition_reassignments_request.h"
#include "proto/gen/elect_leaders_request.h"

enum { REQUEST_MS = 30000, TOPIC_NAME_MAX = 249 };

// ---- reading --------------------------------------------------------------------------------------------------------------
const struct json *znode_parse(const char *p, size_t n, struct arena *a)
{
    char err[200];
    const struct json *j = json_parse(p, n, a, err, sizeof(err));
    return j && j->type == JSON_OBJECT ? j : NULL;
}

static const struct json *member(const struct json *j, const char *name, enum json_type type)
{
    const struct json *m = j && j->type == JSON_OBJECT ? json_member(j, name) : NULL;
    return m && m->type == type ? m : NULL;
}

static int32_t natural(const struct json *j)
{
    int64_t v;
    return j && json_int(j, 0, INT32_MAX, &v) ? (int32_t)v : -1;
}

// Leaves `out` as it is unless the text fits, and is fit for a line of a file or of the log.
static void word(const struct json *j, const char *name, char *out, size_t cap)
{
    const struct json *m = member(j, name, JSON_STRING);
    if (!m || m->text_n >= cap)
        return;
    for (size_t i = 0; i < m->text_n; i++)
        if (m->text[i] <= ' ' || m->text[i] > '~' || m->text[i] == '\\')
            return;
    memcpy(out, m->text, m->text_n + 1);
}

struct znode_cluster znode_read_cluster(const struct json *j)
{
    const struct json *own = member(j, "sluice", JSON_OBJECT);
    struct znode_cluster c = {.founder = natural(member(own, "founder", JSON_NUMBER))};
    word(j, "id", c.id, sizeof(c.id));
    word(own, "lineage", c.lineage, sizeof(c.lineage));
    return c;
}

struct znode_broker znode_read_broker(const struct json *j)
{
    const struct json *own = member(j, "sluice", JSON_OBJECT), *peer = member(own, "peer", JSON_STRING);
    struct znode_broker b = {.place = ""};
    struct raft_node node;
    word(own, "place", b.place, sizeof(b.place));
    if (peer && raft_parse_node(peer->text, &node))
        b.peer = node.address;
    return b;
}

int32_t znode_read_controller(const struct json *j)
{
    return natural(member(j, "brokerid", JSON_NUMBER));
}

bool znode_read_ruling(const struct json *j, struct raft_ruling *out)
{
    const struct json *isr = member(j, "isr", JSON_ARRAY), *dirs = member(j, "directories", JSON_ARRAY);
    *out = (struct raft_ruling){.epoch = natural(member(j, "leader_epoch", JSON_NUMBER)),
                                .leader = natural(member(j, "leader", JSON_NUMBER))};
    if (natural(member(j, "version", JSON_NUMBER)) != 1 || out->epoch < 0 || !isr ||
        isr->items_n > RAFT_VOTERS_MAX || (dirs && dirs->items_n != isr->items_n))
        return false;
    for (; out->members_n < isr->items_n; out->members_n++) {
        struct raft_key *key = &out->members[out->members_n];
        const struct json *dir = dirs ? &dirs->items[out->members_n] : NULL;
        key->id = natural(&isr->items[out->members_n]);
        if (key->id < 0 ||
            (dir && (dir->type != JSON_STRING || sl_uuid_from_text(dir->text, dir->text_n, &key->dir))))
            return false;
    }
    return true;
}

static bool read_partition(const struct json *j, struct kp_str *topic, int32_t *partition)
{
    const struct json *name = member(j, "topic", JSON_STRING);
    if (!name || name->text_n > TOPIC_NAME_MAX)
        return false;
    *topic = (struct kp_str){name->text, (int32_t)name->text_n};
    *partition = natural(member(j, "partition", JSON_NUMBER));
    return *partition >= 0;
}

bool znode_read_moves(const struct json *j, struct arena *a,
                      struct kp_alter_partition_reassignments_request *out)
{
    const struct json *list = member(j, "partitions", JSON_ARRAY);
    kp_alter_partition_reassignments_request_init(out);
    out->timeout_ms = REQUEST_MS;
    if (!list || !(out->topics = arena_array(a, list->items_n, sizeof(*out->topics))))
        return false;
    for (uint32_t i = 0; i < list->items_n; i++) {
        const struct json *replicas = member(&list->items[i], "replicas", JSON_ARRAY);
        struct kp_alter_partition_reassignments_request_reassignable_topic *t = &out->topics[out->topics_n++];
        t->partitions = arena_zalloc(a, sizeof(*t->partitions));
        t->partitions_n = 1;
        if (!t->partitions || !replicas ||
            !read_partition(&list->items[i], &t->name, &t->partitions->partition_index) ||
            !(t->partitions->replicas = arena_array(a, replicas->items_n, sizeof(int32_t))))
            return false;
        for (uint32_t k = 0; k < replicas->items_n; k++)
            t->partitions->replicas[t->partitions->replicas_n++] = natural(&replicas->items[k]);
    }
    return true;
}

bool znode_read_elections(const struct json *j, struct arena *a, struct kp_elect_leaders_request *out)
{
    const struct json *list = member(j, "partitions", JSON_ARRAY);
    *out = (struct kp_elect_leaders_request){.timeout_ms = REQUEST_MS};
    if (!list || !(out->topic_partitions = arena_array(a, list->items_n, sizeof(*out->topic_partitions))))
        return false;
    for (uint32_t i = 0; i < list->items_n; i++) {
        struct kp_elect_leaders_request_topic_partitions *t =
            &out->topic_partitions[out->topic_partitions_n++];
        t->partitions = arena_alloc(a, sizeof(int32_t));
        t->partitions_n = 1;
        if (!t->partitions || !read_partition(&list->items[i], &t->topic, t->partitions))
            return false;
    }
    return true;
}

// ---- printing -------------------------------------------------------------------------------------------------------------
// `before`, then `text` as a string. Unlike json_put_text, it keeps bytes that are not UTF-8.
static void put_text(struct sbuf *out, const char *before, const char *text)
{
    sbuf_printf(out, "%s\"", before);
    for (const unsigned char *p = (const unsigned char *)text; *p; p++)
        sbuf_printf(out, *p < ' ' || *p == '"' || *p == '\\' ? "\\u%04x" : "%c", *p);
    sbuf_putc(out, '"');
}

static void put_address(struct sbuf *out, const char *before, const struct cfg_listener *l, bool named)
{
    char text[sizeof(l->name) + sizeof(l->host) + 16];
    snprintf(text, sizeof(text), strchr(l->host, ':') ? "%s%s[%s]:%u" : "%s%s%s:%u", named ? l->name : "",
             named ? "://" : "", l->host, l->port);
    put_text(out, before, text);
}

void znode_print_cluster(struct sbuf *out, const struct znode_cluster *c)
{
    put_text(out, "{\"version\":\"1\",\"id\":", c->id);
    put_text(out, ",\"sluice\":{\"lineage\":", c->lineage);
    sbuf_printf(out, ",\"founder\":%d}}", c->founder);
}

void znode_print_broker(struct sbuf *out, const struct config *cfg, const char *place, int64_t now_ms)
{
    static const char *const protocols[] = {"PLAINTEXT", "SSL", "SASL_PLAINTEXT", "SASL_SSL"};
    size_t n;
    const struct cfg_listener *all = cfg_advertised(cfg, &n), *plain = NULL;
    sbuf_puts(out, "{\"listener_security_protocol_map\":{");
    for (size_t i = 0; i < n; i++) {
        put_text(out, i ? "," : "", all[i].name);
        put_text(out, ":", protocols[all[i].protocol]);
        if (!plain && all[i].protocol == CFG_PLAINTEXT)
            plain = &all[i];
    }
    for (size_t i = 0; i < n; i++)
        put_address(out, i ? "," : "},\"endpoints\":[", &all[i], true);
    if (plain)
        put_text(out, "],\"host\":", plain->host);
    else
        sbuf_puts(out, "],\"host\":null");
    if (cfg_str(cfg, CFG_BROKER_RACK))
        put_text(out, ",\"rack\":", cfg_str(cfg, CFG_BROKER_RACK));
    sbuf_printf(out, ",\"port\":%d,\"jmx_port\":-1,\"features\":{},\"timestamp\":\"%lld\",\"version\":5",
                plain ? plain->port : -1, (long long)now_ms);
    put_text(out, ",\"sluice\":{\"place\":", place);
    if (cfg_inter_broker(cfg))
        put_address(out, ",\"peer\":", cfg_inter_broker(cfg), false);
    sbuf_puts(out, "}}");
}

void znode_print_controller(struct sbuf *out, int32_t id, int64_t now_ms)
{
    sbuf_printf(out, "{\"version\":2,\"brokerid\":%d,\"timestamp\":\"%lld\",\"kraftControllerEpoch\":-1}", id,
                (long long)now_ms);
}

void znode_print_ruling(struct sbuf *out, const struct raft_ruling *r)
{
    sbuf_printf(out, "{\"version\":1,\"leader\":%d,\"leader_epoch\":%d,\"isr\":[", r->leader, r->epoch);
    for (uint32_t i = 0; i < r->members_n; i++)
        json_put_int(out, NULL, r->members[i].id);
    sbuf_puts(out, "],\"directories\":[");
    for (uint32_t i = 0; i < r->members_n; i++)
        json_put_uuid(out, NULL, &r->members[i].dir);
    sbuf_puts(out, "]}");
}

static void put_assignment(struct sbuf *out, const struct meta_topic *t)
{
    static const char *const names[] = {"partitions", "adding_replicas", "removing_replicas"};
    sbuf_puts(out, "{\"version\":3");
    json_put_uuid(out, "topic_id", &t->id);
    for (size_t k = 0; k < SL_ARRAY_LEN(names); k++) {
        json_open(out, names[k], '{');
        for (uint32_t i = 0, printed = 0; i < t->partitions_n; i++) {
            const struct meta_partition *p = &t->partitions[i];
            const int32_t *ids[] = {p->replicas, p->adding, p->removing};
            const uint32_t counts[] = {p->replicas_n, p->adding_n, p->removing_n};
            if (!counts[k])
                continue;
            sbuf_printf(out, "%s\"%u\":", printed++ ? "," : "", i);
            json_put_ints(out, NULL, ids[k], counts[k]);
        }
        sbuf_putc(out, '}');
    }
    sbuf_printf(out, "}%c", 0);
}

void znode_print_topic(struct sbuf *out, const struct meta_topic *t, int32_t controller_epoch)
{
    sbuf_printf(out, "/config/topics/%s%c{\"version\":1,\"config\":{", t->name, 0);
    for (uint32_t i = 0; i < t->configs_n; i++) {
        put_text(out, i ? "," : "", t->configs[i].key);
        put_text(out, ":", t->configs[i].value);
    }
    sbuf_printf(out, "}}%c/brokers/topics/%s%c", 0, t->name, 0);
    put_assignment(out, t);
    sbuf_printf(out, "/brokers/topics/%s/partitions%c%c", t->name, 0, 0);
    for (uint32_t i = 0; i < t->partitions_n; i++) {
        const struct meta_partition *p = &t->partitions[i];
        sbuf_printf(out, "/brokers/topics/%s/partitions/%u%c%c", t->name, i, 0, 0);
        sbuf_printf(out, "/brokers/topics/%s/partitions/%u/state%c", t->name, i, 0);
        sbuf_printf(out, "{\"controller_epoch\":%d,\"leader\":%d,\"version\":1,\"leader_epoch\":%d,\"isr\":",
                    controller_epoch, p->leader, p->leader_epoch);
        json_put_ints(out, NULL, p->isr, p->isr_n);
        sbuf_printf(out, "}%c", 0);
    }
}
