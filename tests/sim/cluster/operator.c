// The operator of a simulated cluster, who goes on whatever its troubles are; see cluster.h.
#include "tests/sim/cluster/cluster.h"

#include <stdio.h>

#include "engine/base/canary.h"
#include "proto/gen/alter_partition_reassignments_request.h"
#include "proto/gen/alter_partition_reassignments_response.h"
#include "proto/gen/alter_replica_log_dirs_request.h"
#include "proto/gen/alter_replica_log_dirs_response.h"
#include "proto/gen/create_topics_request.h"
#include "proto/gen/create_topics_response.h"
#include "proto/gen/delete_records_request.h"
#include "proto/gen/delete_records_response.h"
#include "proto/gen/delete_topics_request.h"
#include "proto/gen/delete_topics_response.h"
#include "proto/gen/describe_quorum_request.h"
#include "proto/gen/describe_quorum_response.h"
#include "proto/gen/elect_leaders_request.h"
#include "proto/gen/elect_leaders_response.h"
#include "proto/gen/keys.h"
#include "tests/sim/cluster/divergence.h"
#include "tests/sim/cluster/setting.h"

static void create(struct visitor *v, const struct history *h)
{
    struct run *r = v->c->r;
    bool caches = h->cache.toggled && !v->c->standalone && run_chance(r, 3, 4);
    uint32_t ms = model_draw_flush_ms(r, (uint64_t)(h - v->c->parts));
    char bytes[16], flush_ms[24];
    snprintf(flush_ms, sizeof(flush_ms), "%lld", ms ? (long long)ms : (long long)INT64_MAX);
    snprintf(bytes, sizeof(bytes), "%u", r->tiering ? r->k.segment_bytes : 16384);
    struct kp_create_topics_request_creatable_topic_config configs[5 + TIERING_TOPIC_CONFIGS] = {
        {KP_STR_LIT("min.insync.replicas"), kp_str_of(run_chance(r, 1, 2) ? "1" : "2")},
        {KP_STR_LIT("internal.segment.bytes"), kp_str_of(bytes)},
        {KP_STR_LIT("unclean.leader.election.enable"), kp_str_of(h->unclean ? "true" : "false")},
        {KP_STR_LIT("write.caching"), kp_str_of(caches ? "true" : "false")},
        {KP_STR_LIT("flush.ms"), kp_str_of(flush_ms)}};
    int32_t n = h->cache.toggled ? 5 : 4;
    struct kp_create_topics_request_creatable_topic topic = {
        .name = kp_str_of(h->topic),
        .num_partitions = CLUSTER_PARTS,
        .replication_factor = (int16_t)SL_MIN(run_chance(r, 1, 4) ? 2u : 3u, v->c->n),
        .configs = configs,
        .configs_n = n + tiering_topic_configs(r->tiering, configs + n)};
    struct kp_create_topics_request request = {
        .topics = &topic, .topics_n = 1, .timeout_ms = CLUSTER_TIMEOUT_MS};
    struct kp_create_topics_response m;
    if (visitor_ask(v, KEY_CREATE_TOPICS, 7, &request, &m) && m.topics[0].error_code) {
        run_say(r, "  %s is not created: %s", h->topic, kerr_name(m.topics[0].error_code));
        visitor_move_on(v);
    }
}

// A second move would make the empty replicas of the first ordinary ones, and then only an unclean election gives the partition a leader.
static bool moves_without_eligible_replica(struct cluster *c, const char *name, int32_t partition)
{
    const struct meta_image *img = cluster_image(c);
    const struct meta_topic *t = img ? meta_find_topic(img, name, strlen(name)) : NULL;
    const struct meta_partition *p = t ? &t->partitions[partition] : NULL;
    return p && p->adding_n && !p->isr_n && !p->elr_n;
}

void operator_reassign(struct visitor *v, const char *name, int32_t partition)
{
    struct cluster *c = v->c;
    int32_t to[3], first = (int32_t)run_below(c->r, c->n);
    if (moves_without_eligible_replica(c, name, partition))
        return;
    for (int32_t i = 0; i < 3; i++)
        to[i] = (first + i) % (int32_t)c->n + 1;
    struct kp_alter_partition_reassignments_request_reassignable_partition part = {
        .partition_index = partition,
        .replicas = to,
        .replicas_n = c->n < 3 || run_chance(c->r, 1, 3) ? 2 : 3};
    struct kp_alter_partition_reassignments_request_reassignable_topic topic = {
        .name = kp_str_of(name), .partitions = &part, .partitions_n = 1};
    struct kp_alter_partition_reassignments_request request = {.timeout_ms = CLUSTER_TIMEOUT_MS,
                                                               .allow_replication_factor_change = true,
                                                               .topics = &topic,
                                                               .topics_n = 1};
    struct kp_alter_partition_reassignments_response m;
    if (run_chance(c->r, 1, 6)) {
        part.replicas_n = -1;
        run_say(c->r, "%s-%d is to stay where it was", name, partition);
    } else {
        run_say(c->r, "%s-%d is to move to %d nodes from %d on", name, partition, part.replicas_n, to[0]);
    }
    (void)visitor_ask(v, KEY_ALTER_PARTITION_REASSIGNMENTS, 1, &request, &m);
}

static void delete_records(struct visitor *v, struct history *h)
{
    if (h->cache.losses &&
        h->deleted > SL_MIN(h->committed, h->retained)) // those offsets have other records now
        return;
    h->deleted = SL_MAX(h->deleted, SL_MIN(h->committed - (int64_t)run_skewed(v->c->r, 0, 200), h->retained));
    struct kp_delete_records_request_delete_records_partition part = {.partition_index = h->partition,
                                                                      .offset = h->deleted};
    struct kp_delete_records_request_delete_records_topic topic = {
        .name = kp_str_of(h->topic), .partitions = &part, .partitions_n = 1};
    struct kp_delete_records_request request = {.topics = &topic, .topics_n = 1, .timeout_ms = 500};
    struct kp_delete_records_response m;
    run_say(v->c->r, "%s-%d is to start at %lld", h->topic, h->partition, (long long)h->deleted);
    visitor_move_to(v, h->leader);
    v->c->r->sum->trims +=
        visitor_ask(v, KEY_DELETE_RECORDS, 2, &request, &m) && !m.topics[0].partitions[0].error_code;
}

static void change_setting(struct visitor *v, const char *topic, const char *key, const char *to)
{
    struct setting_change c;
    setting_change_init(&c, topic, key, to);
    run_say(v->c->r, "%s is to have %s=%s", topic, key, to);
    (void)visitor_ask(v, KEY_INCREMENTAL_ALTER_CONFIGS, 1, &c.request, &c.response);
}

// A node that was away finds another topic under the name. Nothing is asked of its records; its replicas have to come in sync.
static void make_anew(struct visitor *v)
{
    struct history h = {.c = v->c, .topic = "x"};
    struct kp_str name = kp_str_of(h.topic);
    struct kp_delete_topics_request request = {
        .topic_names = &name, .topic_names_n = 1, .timeout_ms = CLUSTER_TIMEOUT_MS};
    struct kp_delete_topics_response m;
    run_say(v->c->r, "%s is to be deleted and made anew", h.topic);
    v->c->r->sum->deletes += visitor_ask(v, KEY_DELETE_TOPICS, 5, &request, &m) && !m.responses[0].error_code;
    create(v, &h);
    (void)visitor_fill(v, (struct stamp){0}, &BATCH_OPTIONS_DEFAULT);
    for (uint32_t tries = v->c->n; tries && visitor_produce(v, &h, 1, NULL);)
        tries--;
}

static void move_between_directories(struct visitor *v, const struct history *h)
{
    struct cluster *c = v->c;
    const struct machine *m = cluster_victim(c);
    int32_t partition = h->partition;
    uint32_t dir = run_below(c->r, CLUSTER_DIRS);
    while (!(machine_dirs(m) >> dir & 1))
        dir--;
    struct kp_alter_replica_log_dirs_request_alter_replica_log_dir_topic topic = {kp_str_of(h->topic),
                                                                                  &partition, 1};
    struct kp_alter_replica_log_dirs_request_alter_replica_log_dir to = {kp_str_of(disks_paths[dir]), &topic,
                                                                         1};
    struct kp_alter_replica_log_dirs_response response;
    run_say(c->r, "node %d is to move %s-%d to %s", m->id, h->topic, partition, disks_paths[dir]);
    visitor_move_to(v, m->id);
    (void)visitor_ask(v, KEY_ALTER_REPLICA_LOG_DIRS, 2, &(struct kp_alter_replica_log_dirs_request){&to, 1},
                      &response);
}

enum election { PREFERRED, UNCLEAN };

static void elect(struct visitor *v, const char *name, int32_t partition, enum election type)
{
    struct kp_elect_leaders_request_topic_partitions topic = {kp_str_of(name), &partition, 1};
    struct kp_elect_leaders_request request = {.election_type = (int8_t)type,
                                               .topic_partitions = &topic,
                                               .topic_partitions_n = 1,
                                               .timeout_ms = CLUSTER_TIMEOUT_MS};
    struct kp_elect_leaders_response m;
    run_say(v->c->r, "%s-%d is to have %s election", name, partition,
            type == UNCLEAN ? "an unclean" : "a preferred");
    (void)visitor_ask(v, KEY_ELECT_LEADERS, 2, &request, &m);
}

static bool may_delete_records(const struct cluster *c, const struct history *h)
{
    return h >= c->parts + CLUSTER_PARTS && !h->unclean && h->leader > 0 && !c->r->tiering;
}

static void act(struct visitor *v, bool moves)
{
    struct cluster *c = v->c;
    struct history *h = &c->parts[run_below(c->r, SL_ARRAY_LEN(c->parts))];
    uint32_t what = run_below(c->r, 12);
    for (uint32_t i = CLUSTER_PARTS; c->r->k.reuses_often && i < SL_ARRAY_LEN(c->parts); i++)
        if (may_delete_records(c, &c->parts[i]))
            delete_records(v, &c->parts[i]);
    if (c->erring && run_chance(c->r, 1, 3))
        move_between_directories(v, h);
    else if (what < 5 && moves)
        operator_reassign(v, h->topic, h->partition);
    else if (what == 5 && moves)
        operator_reassign(v, h->partition ? "__consumer_offsets" : "__transaction_state", 0);
    else if (what == 6)
        change_setting(v, h->topic, "min.insync.replicas", run_chance(c->r, 1, 2) ? "1" : "2");
    else if ((what == 7 || (what < 2 && !moves)) && h->cache.toggled && !c->standalone)
        change_setting(v, h->topic, "write.caching", h->cache.configured ? "false" : "true");
    else if (what == 8 && !c->standalone && run_chance(c->r, 2, 3))
        elect(v, h->topic, h->partition, PREFERRED);
    else if (what > 8 && c->remakes)
        make_anew(v);
    else if (may_delete_records(c, h))
        delete_records(v, h);
}

// ---- what the story waits for -----------------------------------------------------------------------------------------------
// An election would pass over its replicas, although it is about to return.
static bool has_fenced_broker(struct cluster *c, const struct meta_image *img)
{
    cluster_each_node(m, c)
    {
        const struct meta_broker *b = meta_find_broker(img, m->id);
        if (b && b->fenced)
            return true;
    }
    return false;
}

// Such a partition resumes by itself.
static bool has_unsynced_member(const struct meta_partition *p)
{
    for (uint32_t i = 0; i < p->replicas_n; i++)
        if (meta_dir_is_unsynced(&p->directories[i]) && (meta_ids_have(p->isr, p->isr_n, p->replicas[i]) ||
                                                         meta_ids_have(p->elr, p->elr_n, p->replicas[i])))
            return true;
    return false;
}

// Such a topic may never have had a second in-sync replica.
static bool was_created_in_outage(const struct cluster *c, const struct meta_topic *t)
{
    for (uint32_t i = 0; i < c->replicated_n; i++)
        if (sl_uuid_eq(&c->replicated[i], &t->id))
            return false;
    return cluster_is_backdrop(c->r) && c->replicated_n;
}

// Raising min.insync.replicas makes no second replica eligible.
static bool had_single_copy(const struct cluster *c, const struct meta_topic *t, uint32_t index)
{
    for (const struct history *h = c->parts; h < c->parts + SL_ARRAY_LEN(c->parts); h++)
        if (h->single_copy && h->partition == (int32_t)index && !strcmp(h->topic, t->name))
            return true;
    return t->config->min_insync_replicas < 2;
}

// A disk that can be repaired has to be back before the operator decides an election.
static bool all_are_back(struct cluster *c, const struct meta_image *img)
{
    cluster_each_node(m, c)
    {
        if (m->state != MACHINE_UP || !broker_serving(m->b) || mistakes_pending(m) || m->ails ||
            disks_need_restart(c, m))
            return false;
    }
    return !c->erring && !has_fenced_broker(c, img);
}

// Without the ELR the controller has to find the complete log by itself, unless the logs have diverged.
static bool is_left_to_controller(struct cluster *c, const struct meta_topic *t, uint32_t index)
{
    const struct meta_partition *p = &t->partitions[index];
    uint32_t empty = 0;
    for (uint32_t i = 0; i < p->replicas_n; i++)
        empty += !inside_ends(&c->nodes[p->replicas[i] - 1], t->name, (int32_t)index).appended_end;
    return c->replicated_n && !sl_canary_old_controller && !p->isr_n && empty < 2;
}

static bool needs_choice(struct cluster *c, const struct meta_image *img, const struct meta_topic *t,
                         uint32_t i)
{
    const struct meta_partition *p = &t->partitions[i];
    return !p->isr_n && !p->elr_n && !p->last_known_elr_n && all_are_back(c, img) &&
           divergence_exists(c, t, (int32_t)i);
}

// The operator knows what the story's clients saw committed. For other topics it takes the controller's guess.
static void choose_leader(struct visitor *v, const char *name, int32_t index)
{
    char value[48];
    cluster_each_part(h, v->c)
    {
        cluster_each_node(m, v->c)
        {
            if (strcmp(h->topic, name) != 0 || h->partition != index || !(h->replicas >> m->id & 1) ||
                h->committed_epoch < 0 ||
                divergence_epoch_at(m, name, index, h->committed - 1) != h->committed_epoch)
                continue;
            snprintf(value, sizeof(value), "%d:%d:%d", index, h->leader_epoch, m->id);
            change_setting(v, name, "sluice.unclean.leader", value);
            return;
        }
    }
    elect(v, name, index, UNCLEAN);
}

// The runbook's step for a partition whose only eligible replica has lost its disk. It must not lose what another replica has. With ELR
// and min.insync.replicas=2 there is always another eligible one, unless that has lost its disk too.
static bool needs_unclean_election(struct cluster *c, const struct meta_image *img,
                                   const struct meta_topic *t, uint32_t i)
{
    return t->partitions[i].leader < 0 && all_are_back(c, img) &&
           (had_single_copy(c, t, i) || c->two_disks || was_created_in_outage(c, t) ||
            (!meta_feature_level(img, "eligible.leader.replicas.version") &&
             !is_left_to_controller(c, t, i)));
}

// Kafka's controllers keep LOST replicas eligible, and elect none. If all are, `sluice cluster` asks for `sluice log give-up`.
static void end_outage(struct visitor *v, const char *name, uint32_t index, const struct meta_partition *p)
{
    struct machine *longest = NULL;
    int64_t end = -1;
    bool all_lost = sl_canary_old_controller;
    for (uint32_t i = 0; i < p->replicas_n && all_lost; i++) {
        struct machine *m = &v->c->nodes[p->replicas[i] - 1];
        int64_t own = inside_ends(m, name, (int32_t)index).appended_end;
        all_lost = meta_dir_is_lost(&p->directories[i]) && meta_ids_have(p->elr, p->elr_n, m->id);
        longest = own > end ? m : longest;
        end = SL_MAX(end, own);
    }
    if (all_lost && longest)
        snprintf(longest->gives_up, sizeof(longest->gives_up), "name:%s %u", name, index);
    elect(v, name, (int32_t)index, UNCLEAN);
}

// Sends one request, if a partition needs any. One of a standalone broker gets more replicas, as by `sluice spread`.
static bool tend_partitions(struct visitor *v)
{
    struct cluster *c = v->c;
    const struct meta_image *img = c->standalone ? NULL : cluster_image(c);
    char name[32];
    for (uint32_t k = 0; img && k < img->topics_n; k++) {
        const struct meta_topic *t = img->topics[k];
        snprintf(name, sizeof(name), "%s", t->name);
        for (uint32_t i = 0; i < t->partitions_n; i++) {
            if (t->partitions[i].replicas_n == 1)
                operator_reassign(v, name, (int32_t)i);
            else if (c->raises_min_isr && t->config->min_insync_replicas < 2)
                change_setting(v, name, "min.insync.replicas", "2");
            else if (needs_choice(c, img, t, i))
                choose_leader(v, name, (int32_t)i);
            else if (c->elects_unclean && !has_unsynced_member(&t->partitions[i]) &&
                     needs_unclean_election(c, img, t, i))
                end_outage(v, name, i, &t->partitions[i]);
            else
                continue;
            return true;
        }
    }
    return false;
}

// Each with the disk that it has now.
static bool all_controllers_vote(struct visitor *v)
{
    struct kp_describe_quorum_request_partition_data part = {0};
    struct kp_describe_quorum_request_topic_data topic = {KP_STR_LIT(META_TOPIC_NAME), &part, 1};
    struct kp_describe_quorum_response m;
    if (!visitor_ask(v, KEY_DESCRIBE_QUORUM, 2, &(struct kp_describe_quorum_request){&topic, 1}, &m) ||
        m.error_code || m.topics->partitions->error_code)
        return false;
    const struct kp_describe_quorum_response_partition_data *quorum = m.topics->partitions;
    for (int32_t i = 0; i < quorum->current_voters_n; i++) {
        const struct kp_describe_quorum_response_replica_state *voter = &quorum->current_voters[i];
        const struct machine *node = &v->c->nodes[voter->replica_id - 1];
        if (inside_metadata_offset(node) < 0 || voter->log_end_offset < quorum->high_watermark)
            return false;
        const struct meta_image *img = meta_image_get(reactor_group_get(broker_group(node->b), 0));
        if (!sl_uuid_is_zero(&voter->replica_directory_id) &&
            !sl_uuid_eq(&voter->replica_directory_id, &img->directory_id))
            return false;
    }
    return (uint32_t)quorum->current_voters_n == (cluster_has_zookeeper(v->c) ? v->c->n : CLUSTER_VOTERS);
}

// By a move if two replicas remain, else by an election.
static void relieve(struct visitor *v, const struct history *h)
{
    int32_t to[CLUSTER_NODES], n = 0;
    cluster_each_node(m, v->c)
    {
        if (h->replicas >> m->id & 1 && m->id != h->leader)
            to[n++] = m->id;
    }
    bool elects = n < 2;
    if (elects)
        to[n++] = h->leader;
    struct kp_alter_partition_reassignments_request_reassignable_partition part = {h->partition, to, n};
    struct kp_alter_partition_reassignments_request_reassignable_topic topic = {kp_str_of(h->topic), &part,
                                                                                1};
    struct kp_alter_partition_reassignments_request request = {.timeout_ms = CLUSTER_TIMEOUT_MS,
                                                               .allow_replication_factor_change = true,
                                                               .topics = &topic,
                                                               .topics_n = 1};
    struct kp_alter_partition_reassignments_response m;
    if (visitor_ask(v, KEY_ALTER_PARTITION_REASSIGNMENTS, 1, &request, &m) && elects)
        elect(v, h->topic, h->partition, PREFERRED);
}

static void tend(struct visitor *v)
{
    if (v->c->relieves && v->c->parts->leader == v->c->muted)
        relieve(v, v->c->parts);
    while (!v->c->ending && tend_partitions(v))
        fiber_sleep(run_below(v->c->r, 100) * MS);
    if (v->c->awaits_voters && all_controllers_vote(v))
        v->c->awaits_voters = false;
}

void operator_work(void *arg)
{
    struct cluster *c = arg;
    struct run *r = c->r;
    struct visitor v;
    visitor_init(&v, c);
    cluster_each_part(h, c)
    {
        while (!h->replicas)
            create(&v, h);
        clients_attend(h);
    }
    for (uint32_t n = c->kafka_3_9 || cluster_is_backdrop(r) ? 0 : run_below(r, 3); n; n--)
        clients_spawn(c, txns_writer, c);
    if (!cluster_is_backdrop(r) && run_chance(r, 1, 2))
        clients_spawn(c, groups_client, c);
    c->created = true;
    for (bool moves = run_chance(r, 2, 3); !c->ending;
         fiber_sleep(run_below(r, c->hushed ? 200 : 600) * MS)) {
        tend(&v);
        if (!c->hushed)
            act(&v, moves);
    }
    visitor_end(&v);
    c->clients--;
}
