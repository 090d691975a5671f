// How a simulated cluster came to be; see cluster.h. Its origin decides its quorum and its features, and so which rules protect it.
#include "tests/sim/cluster/cluster.h"

#include <stdio.h>

#include "engine/base/canary_table.h"
#include "engine/io/fiber.h"
#include "engine/log/journal/store.h"
#include "engine/raft/format.h"
#include "proto/gen/feature_level_record.h"

enum { FEATURE_LEVEL_RECORD = 12, KAFKA_3_9 = 21, KAFKA_4_0 = 25, RECORD_BYTES = 64 };

const char *const origin_names[ORIGINS] = {"formed",    "formatted",       "grown", "grown-without-elr",
                                           "zookeeper", "zookeeper-grown", "kafka"};

static bool begins_standalone(const struct cluster *c)
{
    return c->origin == ORIGIN_GROWN || c->origin == ORIGIN_GROWN_WITHOUT_ELR || cluster_has_zookeeper(c);
}

void origin_choose(struct cluster *c)
{
    struct run *r = c->r;
    c->origin = (enum origin)(r->origin ? r->origin - 1 : run_below(r, ORIGINS));
    c->kafka_3_9 = c->origin == ORIGIN_KAFKA && run_chance(r, 1, 2);
    if (cluster_has_zookeeper(c))
        c->n = run_chance(r, 1, 8) ? CLUSTER_NODES : 2 + run_below(r, 2);
    r->sum->origins[c->origin]++;
    run_say(r, "origin: %s%s, %u nodes", origin_names[c->origin], c->kafka_3_9 ? " 3.9" : "", c->n);
}

// ---- settings ---------------------------------------------------------------------------------------------------------------
void origin_configure(const struct cluster *c, const struct machine *m, struct config *cfg)
{
    bool votes = m->id <= CLUSTER_VOTERS;
    machine_set(cfg, "listeners", "PLAINTEXT://10.0.0.%d:%d", m->id, CLUSTER_PORT);
    if (cluster_has_zookeeper(c))
        machine_set(cfg, "zookeeper.connect", "10.0.0.15:2181");
    if (cluster_has_zookeeper(c) || c->standalone)
        return;
    machine_set(cfg, "controller.listener.names", "CONTROLLER");
    machine_set(cfg, "process.roles", "broker%s", votes ? ",controller" : "");
    if (votes)
        machine_set(cfg, "listeners", "PLAINTEXT://10.0.0.%d:%d,CONTROLLER://10.0.0.%d:%d", m->id,
                    CLUSTER_PORT, m->id, CLUSTER_CONTROLLER_PORT);
    if (c->origin == ORIGIN_FORMED || c->origin == ORIGIN_KAFKA) {
        machine_set(cfg, "controller.quorum.voters", "1@10.0.0.1:9093,2@10.0.0.2:9093,3@10.0.0.3:9093");
    } else {
        machine_set(cfg, "controller.quorum.bootstrap.servers", "10.0.0.1:9093,10.0.0.2:9093,10.0.0.3:9093");
        machine_set(cfg, "controller.quorum.auto.join.enable", "%s", votes ? "true" : "false");
    }
}

// ---- formatting -------------------------------------------------------------------------------------------------------------
struct formatting {
    const struct machine *m;
    const struct raft_format *quorum;
    struct sl_uuid directory;
    bool done;
};

static void format_fiber(void *arg)
{
    struct formatting *f = arg;
    const char *dir = f->m->metadata_drive ? DISKS_METADATA_PATH : disks_paths[0];
    struct store_identity id = {.node_id = f->m->id, .cluster_id = CLUSTER_ID, .directory_id = f->directory};
    struct sbuf bytes = {0};
    char path[128], err[512];
    int rc = 0;
    struct store *store = store_open(reactor_current(), dir, 0, err, sizeof(err), &rc);
    if (!store)
        sl_panic("sim: %s", err);
    snprintf(path, sizeof(path), "%s/" META_TOPIC_NAME "-0", dir);
    if (f->quorum->voters_n)
        rc = fio_mkdir(path, 0700);
    snprintf(path, sizeof(path), "%s/%s", dir,
             f->quorum->voters_n ? RAFT_FIRST_SNAPSHOT : "bootstrap.checkpoint");
    rc = rc ? rc : raft_format_snapshot(f->quorum, &bytes);
    rc = rc ? rc : fio_write_file(path, bytes.data, bytes.len);
    rc = rc ? rc : store_write_identity(store, &id);
    SL_ASSERT(!rc);
    sbuf_free(&bytes);
    store_close(store);
    f->done = true;
}

static bool is_formatted(void *formatting)
{
    return ((struct formatting *)formatting)->done;
}

// The steps of `sluice format` or, without voters, of kafka-storage.sh, in a process on that machine.
static void format(struct cluster *c, const struct machine *m, const struct raft_format *quorum,
                   struct sl_uuid directory)
{
    struct formatting f = {.m = m, .quorum = quorum, .directory = directory};
    struct sim_process *p = sim_process_create(c->r->w, m->host);
    struct io *io = sim_io_create(p);
    struct reactor_group *g = reactor_group_create(1, &io, 16, NULL);
    SL_ASSERT(g && fiber_spawn(reactor_group_get(g, 0), format_fiber, &f, 0));
    sim_attach(p, g);
    SL_ASSERT(sim_run(c->r->w, 10 * SEC, is_formatted, &f));
    sim_detach(p);
    reactor_group_destroy(g);
    io_destroy(io);
    sim_process_free(p);
}

static struct sl_uuid random_directory(struct cluster *c)
{
    struct sl_uuid id;
    sl_rand_bytes(c->r->rng, id.b, sizeof(id.b));
    return id;
}

// With --initial-controllers, or with --standalone for node 1, which the others join.
static void format_voters(struct cluster *c)
{
    struct raft_format quorum = {.listener = "CONTROLLER",
                                 .voters_n = run_chance(c->r, 1, 3) ? 1 : CLUSTER_VOTERS};
    for (uint32_t i = 0; i < quorum.voters_n; i++) {
        struct raft_node *v = &quorum.voters[i];
        *v = (struct raft_node){.id = c->nodes[i].id, .address.port = CLUSTER_CONTROLLER_PORT};
        snprintf(v->address.host, sizeof(v->address.host), "10.0.0.%d", v->id);
        quorum.directories[i] = random_directory(c);
    }
    for (uint32_t i = 0; i < quorum.voters_n; i++)
        format(c, &c->nodes[i], &quorum, quorum.directories[i]);
}

static struct raft_record feature_record(uint8_t out[RECORD_BYTES], const char *name, int16_t level)
{
    struct kp_feature_level_record record = {.name = kp_str_of(name), .feature_level = level};
    const uint8_t head[] = {1, FEATURE_LEVEL_RECORD, 0}; // frame version, type, version
    memcpy(out, head, sizeof(head));
    struct kp_writer w = {.buf = out + sizeof(head), .cap = RECORD_BYTES - sizeof(head)};
    int64_t n = kp_feature_level_record_size(&record, 0);
    SL_ASSERT(!kp_feature_level_record_encode(&record, 0, &w));
    return (struct raft_record){out, (uint32_t)((size_t)n + sizeof(head))};
}

// Fixed voters (kraft.version 0), and the features that Kafka 3.9 or 4.0 finalizes by default. ELR is not among them.
static void format_as_kafka(struct cluster *c)
{
    uint8_t bytes[3][RECORD_BYTES];
    const struct raft_record records[] = {
        feature_record(bytes[0], "metadata.version", c->kafka_3_9 ? KAFKA_3_9 : KAFKA_4_0),
        feature_record(bytes[1], "group.version", 1), feature_record(bytes[2], "transaction.version", 2)};
    const struct raft_format quorum = {.records = records,
                                       .records_n = c->kafka_3_9 ? 1 : SL_ARRAY_LEN(records)};
    for (uint32_t i = 0; i < CLUSTER_VOTERS; i++)
        format(c, &c->nodes[i], &quorum, random_directory(c));
}

// ---- growing ----------------------------------------------------------------------------------------------------------------
static bool first_serves(struct cluster *c)
{
    return c->nodes->state == MACHINE_UP && broker_serving(c->nodes->b);
}

static bool first_is_down(struct cluster *c)
{
    return c->nodes->state == MACHINE_DOWN;
}

static bool has_records(struct cluster *c)
{
    cluster_each_part(h, c)
    {
        if (!h->acks)
            return false;
    }
    return true;
}

// With ZooKeeper the first broker always begins alone. With sluice.cluster.enable it restarts as a node before any client comes.
static void grow(struct cluster *c)
{
    uint32_t n = c->n;
    bool used = c->origin != ORIGIN_ZOOKEEPER;
    c->n = 1;
    c->standalone = c->hushed = true;
    if (c->origin == ORIGIN_GROWN_WITHOUT_ELR && sl_canary_active == SL_CANARY_NONE) {
        sl_canary_active = SL_CANARY_GROWN_WITHOUT_ELR;
        c->before_upgrade = true;
    }
    if (used)
        clients_start(c);
    cluster_await(c, used ? has_records : first_serves, "the standalone broker serves");
    if (used)
        cluster_pass(c, run_below(c->r, 300) * MS);
    c->closing = true;
    machine_stop(c, c->nodes);
    cluster_await(c, first_is_down, "the standalone broker has stopped");
    run_say(c->r, "it grows to %u nodes", n);
    c->n = n;
    c->standalone = c->hushed = c->closing = false;
    if (!used)
        clients_start(c);
}

void origin_upgrade(struct cluster *c)
{
    if (!c->before_upgrade)
        return;
    run_say(c->r, "the controllers are upgraded");
    c->before_upgrade = false;
    sl_canary_active = SL_CANARY_NONE;
}

void origin_begin(struct cluster *c)
{
    if (c->origin == ORIGIN_FORMATTED)
        format_voters(c);
    if (c->origin == ORIGIN_KAFKA)
        format_as_kafka(c);
    if (begins_standalone(c))
        grow(c);
    else
        clients_start(c);
}
