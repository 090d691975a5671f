// This part of kafka-reassign-partitions handles the replication throttles (KIP-73) that --execute sets, and
// --verify and --cancel remove.
#include <string.h>

#include "engine/base/sort.h"
#include "tools/cli/compat/kafka_reassign.h"

#define LEADER_RATE       "leader.replication.throttled.rate"
#define FOLLOWER_RATE     "follower.replication.throttled.rate"
#define DIRS_RATE         "replica.alter.log.dirs.io.max.bytes.per.second"
#define LEADER_REPLICAS   "leader.replication.throttled.replicas"
#define FOLLOWER_REPLICAS "follower.replication.throttled.replicas"

// A replica that takes part in a reassignment.
struct copy {
    const char *topic;
    char text[24]; // partition:broker
    int32_t broker;
    bool source;
};
struct copies {
    struct copy *v;
    size_t n;
};

static int by_topic(const void *a, const void *b)
{
    const struct copy *x = a, *y = b;
    int order = strcmp(x->topic, y->topic);
    return order ? order : strcmp(x->text, y->text);
}

static void add(struct copies *all, const struct partition_name *name, int32_t broker, bool source)
{
    struct copy *x = &all->v[all->n++];
    *x = (struct copy){.topic = name->topic, .broker = broker, .source = source};
    snprintf(x->text, sizeof(x->text), "%d:%d", name->partition, broker);
}

// `from`: a partition's replicas now; those that are still being added have nothing to send.
static void add_partition(struct copies *all, const struct assignment *from, struct broker_ids to)
{
    for (int32_t i = 0; i < from->replicas.n; i++)
        if (!reassign_has(from->adding, from->replicas.v[i]))
            add(all, &from->name, from->replicas.v[i], true);
    for (int32_t i = 0; i < to.n; i++)
        if (!reassign_has(from->replicas, to.v[i]) || reassign_has(from->adding, to.v[i]))
            add(all, &from->name, to.v[i], false);
}

static size_t count_replicas(const struct assignments *all)
{
    size_t n = 0;
    for (uint32_t i = 0; i < all->n; i++)
        n += (size_t)all->v[i].replicas.n + (size_t)all->v[i].adding.n;
    return n;
}

// Of the file's reassignments, and of those that are running already.
static struct copies copies_of(struct reassign *r)
{
    size_t most = count_replicas(&r->wanted) + count_replicas(&r->running) + count_replicas(&r->current);
    struct copies all = {compat_array(r->c, most, sizeof(struct copy)), 0};
    for (const struct assignment *a = r->running.v; a < r->running.v + r->running.n; a++)
        if (!reassign_find(&r->wanted, &a->name))
            add_partition(&all, a, a->adding);
    for (const struct assignment *a = r->wanted.v; a < r->wanted.v + r->wanted.n; a++) {
        const struct assignment *running = reassign_find(&r->running, &a->name);
        add_partition(&all, running ? running : reassign_find(&r->current, &a->name), a->replicas);
    }
    sl_sort(all.v, all.n, sizeof(*all.v), by_topic);
    return all;
}

static bool throttle_topics(struct cli *c, const struct copies *all)
{
    bool ok = true;
    for (size_t i = 0; ok && i < all->n;) {
        const char *topic = all->v[i].topic;
        struct sbuf leaders = {0}, followers = {0};
        for (; i < all->n && strcmp(all->v[i].topic, topic) == 0; i++) {
            struct sbuf *list = all->v[i].source ? &leaders : &followers;
            sbuf_printf(list, "%s%s", list->len ? "," : "", all->v[i].text);
        }
        const struct client_setting changes[] = {{LEADER_REPLICAS, sbuf_cstr(&leaders)},
                                                 {FOLLOWER_REPLICAS, sbuf_cstr(&followers)}};
        ok = topic_configure(c, RESOURCE_TOPIC, topic, changes, SL_ARRAY_LEN(changes));
        sbuf_free(&leaders);
        sbuf_free(&followers);
    }
    return ok;
}

static bool configure_broker(struct cli *c, int32_t id, const struct client_setting *changes, uint32_t n)
{
    char name[16];
    snprintf(name, sizeof(name), "%d", id);
    return topic_configure(c, RESOURCE_BROKER, name, changes, n);
}

static bool throttle_brokers(struct reassign *r, const char *rate)
{
    const struct client_setting changes[] = {{LEADER_RATE, rate}, {FOLLOWER_RATE, rate}};
    const struct copies all = copies_of(r);
    bool ok = throttle_topics(r->c, &all);
    for (int32_t b = 0; ok && b < r->m.brokers_n; b++) {
        size_t i = 0;
        while (i < all.n && all.v[i].broker != r->m.brokers[b].node_id)
            i++;
        ok = i == all.n || configure_broker(r->c, all.v[i].broker, changes, SL_ARRAY_LEN(changes));
    }
    if (ok)
        printf("The inter-broker throttle limit was set to %s B/s\n", rate);
    return ok;
}

static bool moves_between_dirs(const struct assignments *wanted, int32_t broker)
{
    for (const struct assignment *a = wanted->v; a < wanted->v + wanted->n; a++)
        for (int32_t k = 0; k < a->replicas.n; k++)
            if (a->replicas.v[k] == broker && a->dirs[k])
                return true;
    return false;
}

static bool throttle_dirs(struct reassign *r, const char *rate)
{
    for (int32_t b = 0; b < r->m.brokers_n; b++)
        if (moves_between_dirs(&r->wanted, r->m.brokers[b].node_id) &&
            !configure_broker(r->c, r->m.brokers[b].node_id, &(struct client_setting){DIRS_RATE, rate}, 1))
            return false;
    printf("The replica-alter-dir throttle limit was set to %s B/s\n", rate);
    return true;
}

bool reassign_throttles_set(struct reassign *r, int64_t between_brokers, int64_t between_dirs)
{
    char brokers[24], dirs[24];
    snprintf(brokers, sizeof(brokers), "%lld", (long long)between_brokers);
    snprintf(dirs, sizeof(dirs), "%lld", (long long)between_dirs);
    if (between_brokers >= 0 || between_dirs >= 0)
        puts("Warning: You must run --verify periodically, until the reassignment completes, to ensure the "
             "throttle "
             "is removed.");
    return (between_brokers < 0 || throttle_brokers(r, brokers)) &&
           (between_dirs < 0 || throttle_dirs(r, dirs));
}

bool reassign_throttles_clear(struct reassign *r)
{
    static const struct client_setting of_brokers[] = {{LEADER_RATE, NULL},
                                                       {FOLLOWER_RATE, NULL},
                                                       {DIRS_RATE, NULL}},
                                       of_topics[] = {{LEADER_REPLICAS, NULL}, {FOLLOWER_REPLICAS, NULL}};
    printf("Clearing broker-level throttles on broker%s ", r->m.brokers_n == 1 ? "" : "s");
    for (int32_t b = 0; b < r->m.brokers_n; b++)
        printf("%s%d", b ? "," : "", r->m.brokers[b].node_id);
    printf("\nClearing topic-level throttles on topic%s ", r->m.topics_n == 1 ? "" : "s");
    for (int32_t t = 0; t < r->m.topics_n; t++)
        printf("%s%s", t ? "," : "", compat_str(r->c, r->m.topics[t].name));
    putchar('\n');
    for (int32_t b = 0; b < r->m.brokers_n; b++)
        configure_broker(r->c, r->m.brokers[b].node_id, of_brokers, SL_ARRAY_LEN(of_brokers));
    for (int32_t t = 0; t < r->m.topics_n; t++)
        topic_configure(r->c, RESOURCE_TOPIC, cli_text(r->c, r->m.topics[t].name), of_topics,
                        SL_ARRAY_LEN(of_topics));
    return !r->c->failures;
}
