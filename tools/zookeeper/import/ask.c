// This file reads from ZooKeeper what a conversion needs; see import.h.
#include "tools/zookeeper/import/import.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/json.h"
#include "tools/zookeeper/session.h"

enum { LIMIT_MS = 5000, SESSION_MS = 15000 };

struct ask {
    struct import *im;
    struct zk_session *zk;
};

/* Says why a node could not be read; `rc` is ZooKeeper's. */
static bool failed(const struct ask *q, const char *path, int rc)
{
    return import_refuse(q->im, "ZooKeeper, %s: %s", path,
                         rc == ZNONODE ? "there is no such node; is a chroot missing, as in HOST:PORT/kafka?"
                         : rc == ZNOAUTH ? "cannot be read without authentication, and its content is needed"
                                         : zerror(rc));
}

/* The JSON at a node. *out NULL: there is no such node. False: refused. */
static bool json_at(const struct ask *q, const char *path, const struct json **out)
{
    struct zk_node node;
    char err[256];
    int rc = zk_get(q->zk, path, &node);
    *out = NULL;
    if (rc || !node.exists)
        return !rc || failed(q, path, rc);
    *out = json_parse(node.data, node.n, &q->im->a, err, sizeof(err));
    return *out || import_refuse(q->im, "ZooKeeper, %s: %s", path, err);
}

/* No node is no name. */
static bool names_at(const struct ask *q, const char *path, struct String_vector *out)
{
    int rc = zk_list(q->zk, path, out);
    return !rc || failed(q, path, rc);
}

/* ---- what must not be there ------------------------------------------------------------------------------- */
static bool check_cluster(const struct ask *q)
{
    const struct json *j, *id;
    struct String_vector alive;
    if (!json_at(q, "/cluster/id", &j))
        return false;
    id = j ? json_member(j, "id") : NULL;
    if (!id || id->type != JSON_STRING)
        return failed(q, "/cluster/id", ZNONODE);
    if (strcmp(id->text, q->im->cluster) != 0)
        return import_refuse(q->im, "ZooKeeper knows cluster %s, and %s is of %s", id->text, q->im->dir,
                             q->im->cluster);
    if (!names_at(q, "/brokers/ids", &alive))
        return false;
    q->im->passes = alive.count == 1 && strtol(alive.data[0], NULL, 10) == q->im->node;
    return !alive.count ||
           import_refuse(
               q->im,
               "broker %s of this cluster is running, or ended a few seconds ago; only a cluster of one "
               "broker, which is stopped, can be taken over",
               alive.data[0]);
}

/* /kafka-acl/TYPE/NAME */
static bool check_acls(const struct ask *q, const char *root)
{
    struct String_vector types, names;
    char path[512];
    if (!names_at(q, root, &types))
        return false;
    for (int32_t i = 0; i < types.count; i++) {
        snprintf(path, sizeof(path), "%.200s/%.200s", root, types.data[i]);
        if (!names_at(q, path, &names))
            return false;
        if (names.count)
            return import_refuse(q->im, "the cluster has ACLs (%s/%s), which would be lost", path,
                                 names.data[0]);
    }
    return true;
}

static bool check_extended_acls(const struct ask *q)
{
    struct String_vector patterns;
    char path[512];
    if (!names_at(q, "/kafka-acl-extended", &patterns))
        return false;
    for (int32_t i = 0; i < patterns.count; i++) {
        snprintf(path, sizeof(path), "/kafka-acl-extended/%.200s", patterns.data[i]);
        if (!check_acls(q, path))
            return false;
    }
    return true;
}

/* Users with passwords, quotas of users, clients and addresses, settings of brokers. */
static bool check_entities(const struct ask *q)
{
    static const char *const kinds[] = {"users", "clients", "ips", "brokers"};
    struct String_vector names;
    char path[1024];
    for (size_t k = 0; k < SL_ARRAY_LEN(kinds); k++) {
        snprintf(path, sizeof(path), "/config/%s", kinds[k]);
        if (!names_at(q, path, &names))
            return false;
        for (int32_t i = 0; i < names.count; i++) {
            const struct json *j, *config;
            snprintf(path, sizeof(path), "/config/%s/%.900s", kinds[k], names.data[i]);
            if (!json_at(q, path, &j))
                return false;
            config = j ? json_member(j, "config") : NULL;
            if (config && config->items_n && k == 0)
                return import_refuse(
                    q->im, "the cluster has settings of users (%s), passwords or quotas, which would be lost",
                    path);
            if (config && config->items_n &&
                q->im->unasked) /* a retention for all topics may be among them */
                return import_refuse(q->im, "the settings in %s would be lost", path);
            if (config && config->items_n)
                printf("%s is not taken over\n", path);
        }
    }
    return true;
}

/* ---- topics ----------------------------------------------------------------------------------------------- */
static bool check_partition(const struct ask *q, struct import_topic *t, const struct json *replicas)
{
    int64_t partition, node, epoch;
    char path[512];
    const struct json *state;
    if (!json_int(&(struct json){.type = JSON_NUMBER, .text = replicas->name, .text_n = replicas->name_n}, 0,
                  INT32_MAX, &partition) ||
        replicas->type != JSON_ARRAY)
        return import_refuse(q->im, "ZooKeeper, /brokers/topics/%s: malformed", t->name);
    if (replicas->items_n != 1 || !json_int(&replicas->items[0], 0, INT32_MAX, &node) || node != q->im->node)
        return import_refuse(
            q->im, "%s-%s has replicas on other brokers; only a cluster of one broker can be taken over",
            t->name, replicas->name);
    if (partition >= t->partitions || t->epochs[partition] < 0)
        return import_refuse(q->im, "%s-%s is not in %s: does the broker have several log.dirs?", t->name,
                             replicas->name, q->im->dir);
    snprintf(path, sizeof(path), "/brokers/topics/%s/partitions/%s/state", t->name, replicas->name);
    if (!json_at(q, path, &state))
        return false;
    if (state && json_int(json_member(state, "leader_epoch"), 0, INT32_MAX - 1, &epoch))
        t->epochs[partition] = SL_MAX(t->epochs[partition], (int32_t)epoch);
    return true;
}

static bool take_settings(const struct ask *q, struct import_topic *t)
{
    char path[512];
    const struct json *j, *config;
    snprintf(path, sizeof(path), "/config/topics/%s", t->name);
    if (!json_at(q, path, &j))
        return false;
    config = j ? json_member(j, "config") : NULL;
    if (!config || config->type != JSON_OBJECT)
        return import_refuse(
            q->im, "ZooKeeper, %s: has no settings, and without them records could be deleted", path);
    t->settings = arena_array(&q->im->a, config->items_n + 1, sizeof(*t->settings));
    for (uint32_t i = 0; i < config->items_n && t->settings; i++) {
        const struct json *value = &config->items[i];
        if (value->type != JSON_STRING && value->type != JSON_NUMBER)
            return import_refuse(q->im, "ZooKeeper, %s: %s is malformed", path, value->name);
        if (strcmp(value->name, "remote.storage.enable") == 0 && strpbrk(value->text, "tT"))
            return import_refuse(
                q->im,
                "topic %s is tiered, and Sluice cannot read what Kafka's plugin wrote: with "
                "Apache Kafka running, create a topic without tiering but with the same "
                "partitions and retention, copy the records there (`sluice copy`), and delete the tiered one",
                t->name);
        if (topic_key_find(value->name) >= 0)
            t->settings[t->settings_n++] = (struct cfg_pair){value->name, value->text};
        else
            printf("%s of %s is no longer a setting\n", value->name, t->name);
    }
    if (t->settings)
        t->settings_n = (uint32_t)topic_config_to_stored(t->settings, t->settings_n);
    return t->settings || import_refuse(q->im, "out of memory");
}

static bool take_topic(const struct ask *q, struct import_topic *t)
{
    char path[512];
    const struct json *j, *partitions, *id;
    struct sl_uuid known;
    snprintf(path, sizeof(path), "/brokers/topics/%s", t->name);
    if (!json_at(q, path, &j))
        return false;
    id = j ? json_member(j, "topic_id") : NULL;
    bool has_id = id && id->type == JSON_STRING && sl_uuid_from_text(id->text, id->text_n, &known) == 0;
    t->gone = !j || (has_id && !sl_uuid_is_zero(&t->id) && !sl_uuid_eq(&known, &t->id));
    if (t->gone)
        return true;
    t->id = has_id ? known : t->id;
    partitions = json_member(j, "partitions");
    if (!partitions || partitions->type != JSON_OBJECT || !partitions->items_n)
        return import_refuse(q->im, "ZooKeeper, %s: malformed", path);
    for (uint32_t i = 0; i < partitions->items_n; i++)
        if (!check_partition(q, t, &partitions->items[i]))
            return false;
    t->partitions = (int32_t)partitions->items_n;
    return take_settings(q, t);
}

/* A topic that only ZooKeeper knows lies in another directory, or on another broker. */
static bool check_elsewhere(const struct ask *q)
{
    struct String_vector names;
    if (!names_at(q, "/brokers/topics", &names))
        return false;
    for (int32_t i = 0; i < names.count; i++) {
        uint32_t k = 0;
        while (k < q->im->topics_n &&
               (q->im->topics[k].gone || strcmp(q->im->topics[k].name, names.data[i]) != 0))
            k++;
        if (k == q->im->topics_n)
            return import_refuse(q->im, "topic %s is not in %s: does the broker have several log.dirs?",
                                 names.data[i], q->im->dir);
    }
    return true;
}

bool import_ask(struct import *im, const char *servers)
{
    struct zk_session session = {.connect = servers, .timeout_ms = SESSION_MS, .bell = -1};
    struct ask q = {.im = im, .zk = &session};
    int count = 1;
    for (const char *p = servers; *p; p++)
        count += *p == ',';
    if (!zk_connect(&session, LIMIT_MS * count)) {
        im->passes = true;
        return import_refuse(im, "ZooKeeper does not respond at %s", servers);
    }
    arena_init(&session.arena, 0);
    im->passes = false;
    bool ok =
        check_cluster(&q) && check_acls(&q, "/kafka-acl") && check_extended_acls(&q) && check_entities(&q);
    for (uint32_t i = 0; i < im->topics_n && ok; i++)
        ok = take_topic(&q, &im->topics[i]);
    ok = ok && check_elsewhere(&q);
    zk_disconnect(&session);
    arena_free(&session.arena);
    return ok;
}
