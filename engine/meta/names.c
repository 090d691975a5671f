// Upstream's rules for topic names, replicas and assignments, with its words (they reach users through every
// client).
#include "engine/base/sort.h"
#include "engine/meta/meta_private.h"

#include "engine/log/format/textfiles.h"

#include "engine/meta/replica_needs.h"
#include "proto/gen/partition_record.h"

#include <stdio.h>
#include <stdlib.h>

// Topics in the order of their names.
struct topic_range {
    const struct meta_topic *const *v;
    uint32_t n;
};

// Of topics that agree in their first `at` bytes, those that go on with these n.
static struct topic_range narrow(struct topic_range r, size_t at, const char *text, size_t n)
{
    uint32_t from = SL_LOWER_BOUND(uint32_t, i, r.n, strncmp(r.v[i]->name + at, text, n) < 0);
    uint32_t to = SL_LOWER_BOUND(uint32_t, i, r.n, strncmp(r.v[i]->name + at, text, n) <= 0);
    return (struct topic_range){r.v + from, to - from};
}

// The first topic by name that differs from `name` in '.' and '_' only, from byte `at` on. It follows only prefixes that exist.
static const struct meta_topic *find_collision(struct topic_range r, const char *name, size_t at, size_t n)
{
    size_t end = at;
    if (!r.n)
        return NULL;
    while (end < n && name[end] != '.' && name[end] != '_')
        end++;
    r = narrow(r, at, name + at, end - at);
    if (end == n)
        return r.n && r.v[0]->name_len == n ? r.v[0] : NULL;
    const struct meta_topic *t = find_collision(narrow(r, end, ".", 1), name, end + 1, n);
    return t ? t : find_collision(narrow(r, end, "_", 1), name, end + 1, n);
}

int16_t topic_name_form(const char *name, int32_t len, char *msg, size_t cap)
{
    return topic_name_legal(name, (size_t)len, msg, cap) ? KERR_NONE : KERR_INVALID_TOPIC_EXCEPTION;
}

int16_t topic_name_check(const struct meta *m, const char *name, int32_t len, char *msg, size_t cap)
{
    if (!name || len < 0) {
        snprintf(msg, cap, "Invalid null topic name.");
        return KERR_INVALID_TOPIC_EXCEPTION;
    }
    int16_t error = topic_name_form(name, len, msg, cap);
    if (error || (!memchr(name, '.', (size_t)len) && !memchr(name, '_', (size_t)len)))
        return error;
    const struct meta_topic *t =
        find_collision((struct topic_range){m->sorted, m->sorted_n}, name, 0, (size_t)len);
    if (!t)
        return KERR_NONE;
    snprintf(msg, cap, "Topic '%.*s' collides with existing topic: %s", len, name, t->name);
    return KERR_INVALID_TOPIC_EXCEPTION;
}

static bool serves(const struct broker_state *b)
{
    return b && !b->b.fenced && !b->b.shutting_down;
}

// Fenced brokers of a cluster count: a topic can be made while one of its brokers restarts.
int16_t replication_check(struct meta *m, int16_t factor, unsigned needs, char *msg, size_t cap)
{
    int32_t untiered = -1, too_old = -1;
    uint32_t n = 0, leaders = 0;
    bool in_cluster = m->backend->clustered;
    for (uint32_t i = 0; i < m->brokers_n; i++) {
        const struct meta_broker *b = &m->brokers[i].b;
        bool takes =
            in_cluster ? place_takes(&m->image->pub, b) : b->id == m->id.node_id && !dirs_all_cordoned(m);
        unsigned lacks = takes && in_cluster ? meta_broker_lacks(b, needs) : 0;
        if (lacks) {
            *(lacks & NEEDS_TIER ? &untiered : &too_old) = b->id;
            continue;
        }
        n += takes;
        leaders += takes && !b->fenced;
    }
    if ((leaders == 0 || (uint32_t)factor > n) && untiered >= 0)
        snprintf(
            msg, cap,
            "Unable to replicate the partition %d time(s): Too few brokers have tiered storage. Broker "
            "%d, for one, must run Sluice with remote.log.storage.system.enable=true and sluice.tier.url.",
            factor, untiered);
    else if ((leaders == 0 || (uint32_t)factor > n) && too_old >= 0)
        snprintf(msg, cap,
                 "Unable to replicate the partition %d time(s): Too few brokers support mirror and schema "
                 "registry topics. "
                 "Broker %d, for one, must run Sluice.",
                 factor, too_old);
    else if (leaders == 0)
        snprintf(msg, cap,
                 "Unable to replicate the partition %d time(s): All brokers are currently fenced, or have "
                 "all their log "
                 "directories cordoned.",
                 factor);
    else if ((uint32_t)factor > n)
        snprintf(msg, cap,
                 "Unable to replicate the partition %d time(s): The target replication factor of %d cannot "
                 "be reached "
                 "because only %u broker(s) are registered or some brokers have all their log directories "
                 "cordoned.",
                 factor, factor, n);
    else
        return KERR_NONE;
    return KERR_INVALID_REPLICATION_FACTOR;
}

const int32_t *replicas_choose(struct meta *m, struct recs *rs, struct placer **pl,
                               const struct meta_topic *t, uint32_t n, uint32_t factor, unsigned needs)
{
    uint64_t seed;
    if (!m->backend->clustered) {
        int32_t *all = arena_array(&rs->arena, n, sizeof(*all));
        if (!all)
            sl_panic("meta: out of memory for new partitions");
        for (uint32_t i = 0; i < n; i++)
            all[i] = m->id.node_id;
        return all;
    }
    if (!*pl) {
        io_random(reactor_io(m->r), &seed, sizeof(seed));
        *pl = placer_make(&m->image->pub, &rs->arena, seed);
    }
    placer_restrict(*pl, needs);
    return placer_place(*pl, &rs->arena, t, n, factor);
}

int16_t assignment_form(const struct meta_image *img, const int32_t *ids, int32_t n, char *msg, size_t cap)
{
    if (n <= 0) {
        snprintf(msg, cap, "The manual partition assignment includes an empty replica list.");
        return KERR_INVALID_REPLICA_ASSIGNMENT;
    }
    int32_t *sorted = malloc((size_t)n * sizeof(*sorted));
    if (!sorted)
        return KERR_UNKNOWN_SERVER_ERROR;
    memcpy(sorted, ids, (size_t)n * sizeof(*sorted));
    qsort(sorted, (size_t)n, sizeof(*sorted), sl_compare_i32);
    msg[0] = 0;
    for (int32_t i = 0; i < n && !msg[0]; i++) {
        if (!meta_find_broker(img, sorted[i]))
            snprintf(msg, cap,
                     "The manual partition assignment includes broker %d, but no such broker is registered.",
                     sorted[i]);
        else if (i && sorted[i] == sorted[i - 1])
            snprintf(msg, cap, "The manual partition assignment includes the broker %d more than once.",
                     sorted[i]);
    }
    free(sorted);
    return msg[0] ? KERR_INVALID_REPLICA_ASSIGNMENT : KERR_NONE;
}

int16_t assignment_check(struct meta *m, const int32_t *ids, int32_t n, int32_t expected, int32_t partition,
                         unsigned needs, char *msg, size_t cap)
{
    bool usable = false;
    int16_t error = assignment_form(&m->image->pub, ids, n, msg, cap);
    if (error)
        return error;
    if (!replica_needs_met(&m->image->pub, needs, ids, (uint32_t)n, msg, cap))
        return KERR_INVALID_REPLICA_ASSIGNMENT;
    for (int32_t i = 0; i < n; i++)
        usable |= serves(state_broker(m, ids[i]));
    if (expected >= 0 && n != expected)
        snprintf(msg, cap,
                 "The manual partition assignment includes a partition with %d replica(s), but this is not "
                 "consistent with "
                 "previous partitions, which have %d replica(s).",
                 n, expected);
    if (!msg[0] && !usable)
        snprintf(msg, cap,
                 "All brokers specified in the manual partition assignment for partition %d are fenced or in "
                 "controlled "
                 "shutdown.",
                 partition);
    return msg[0] ? KERR_INVALID_REPLICA_ASSIGNMENT : KERR_NONE;
}

// ---- records ----------------------------------------------------------------------------------------------
int16_t version_partition(const struct meta *m)
{
    return version_partition_at(state_feature(m, "metadata.version"));
}

int16_t version_partition_at(int16_t level)
{
    return level >= MV_ELR ? 2 : level >= MV_DIRECTORIES ? 1 : 0;
}

int16_t version_register_broker(const struct meta *m)
{
    return version_register_broker_at(state_feature(m, "metadata.version"));
}

int16_t version_register_broker_at(int16_t level)
{
    return level >= MV_CORDONS ? 4 : level >= MV_DIRECTORIES ? 3 : level >= MV_MIGRATION ? 2 : 1;
}

void recs_add_partition(struct meta *m, struct recs *rs, const struct sl_uuid *topic, int32_t partition,
                        const int32_t *replicas, int32_t n)
{
    struct kp_partition_record r;
    int32_t *isr = arena_array(&rs->arena, (size_t)n, sizeof(*isr));
    struct sl_uuid *dirs = arena_array(&rs->arena, (size_t)n, sizeof(*dirs));
    if (!isr || !dirs) {
        rs->rc = -ENOMEM;
        return;
    }
    kp_partition_record_init(&r);
    r.partition_id = partition;
    r.topic_id = *topic;
    r.replicas = (int32_t *)replicas;
    r.replicas_n = n;
    r.isr = isr;
    for (int32_t i = 0; i < n; i++) {
        struct broker_state *b = state_broker(m, replicas[i]);
        if (m->backend->clustered)
            dirs[i] = place_directory(b ? &b->b : NULL);
        else
            dirs[i] = replicas[i] == m->id.node_id ? dirs_default(m) : (struct sl_uuid){0};
        if (serves(b))
            isr[r.isr_n++] = replicas[i];
    }
    SL_ASSERT(r.isr_n > 0);
    r.leader = isr[0];
    r.leader_epoch = 0;
    r.partition_epoch = 0;
    int16_t version = version_partition(m);
    if (version >= 1) {
        r.directories = dirs;
        r.directories_n = n;
    }
    recs_add(rs, REC_PARTITION, version, &r);
}
