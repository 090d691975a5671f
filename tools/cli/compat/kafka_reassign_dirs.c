// This part of kafka-reassign-partitions handles the "log_dirs" of a reassignment file (KIP-113).
#include <string.h>

#include "engine/base/sort.h"
#include "proto/gen/alter_replica_log_dirs_request.h"
#include "proto/gen/alter_replica_log_dirs_response.h"
#include "tools/cli/commands/topic.h"
#include "tools/cli/compat/kafka_reassign.h"

enum { RETRY_NS = 100 * 1000 * 1000, TIMEOUT_MS = 10000 };

struct dir_move {
    struct partition_name name;
    int32_t broker;
    const char *dir;
};

static const log_dirs *dirs_of(struct reassign *r, int32_t broker)
{
    for (int32_t i = 0; i < r->m.brokers_n; i++) {
        if (r->m.brokers[i].node_id != broker)
            continue;
        if (r->dirs[i])
            return r->dirs[i];
        r->dirs[i] = compat_array(r->c, 0, sizeof(*r->dirs[i]));
        const struct client_to to = {.route = CLIENT_NODE, .node = broker};
        if (topic_responded(r->c,
                            client_describe_log_dirs(r->c->client, to, true, r->dirs[i], &r->c->arena)) &&
            r->dirs[i]->error_code)
            cli_refused(r->c, "log directories of", r->c->brokers, r->dirs[i]->error_code, KP_STR_NULL);
        return r->dirs[i];
    }
    return NULL;
}

static bool holds(const log_dir *dir, const struct partition_name *name, bool future)
{
    struct kp_str topic = kp_str_of(name->topic);
    for (int32_t t = 0; t < dir->topics_n; t++) {
        if (!kp_str_eq(dir->topics[t].name, topic))
            continue;
        for (int32_t i = 0; i < dir->topics[t].partitions_n; i++)
            if (dir->topics[t].partitions[i].partition_index == name->partition &&
                dir->topics[t].partitions[i].is_future_key == future)
                return true;
    }
    return false;
}

const char *reassign_dir_of(struct reassign *r, int32_t broker, const struct partition_name *name,
                            bool future)
{
    const log_dirs *all = dirs_of(r, broker);
    for (int32_t d = 0; all && d < all->results_n; d++)
        if (holds(&all->results[d], name, future))
            return cli_text(r->c, all->results[d].log_dir);
    return NULL;
}

static int by_broker(const void *a, const void *b)
{
    const struct dir_move *x = a, *y = b;
    return x->broker != y->broker ? (x->broker > y->broker) - (x->broker < y->broker)
                                  : partition_name_compare(a, b);
}

static struct dir_move *moves_of(struct reassign *r, size_t *n)
{
    size_t most = 0;
    for (uint32_t i = 0; i < r->wanted.n; i++)
        most += (size_t)r->wanted.v[i].replicas.n;
    struct dir_move *v = compat_array(r->c, most, sizeof(*v));
    *n = 0;
    for (const struct assignment *a = r->wanted.v; a < r->wanted.v + r->wanted.n; a++)
        for (int32_t k = 0; k < a->replicas.n; k++)
            if (a->dirs[k])
                v[(*n)++] = (struct dir_move){a->name, a->replicas.v[k], a->dirs[k]};
    sl_sort(v, *n, sizeof(*v), by_broker);
    return v;
}

// Kafka's error code; UNKNOWN_SERVER_ERROR without a response.
static int16_t request_move(struct cli *c, struct dir_move *m)
{
    struct kp_alter_replica_log_dirs_request_alter_replica_log_dir_topic topic = {kp_str_of(m->name.topic),
                                                                                  &m->name.partition, 1};
    struct kp_alter_replica_log_dirs_request_alter_replica_log_dir dir = {kp_str_of(m->dir), &topic, 1};
    const struct kp_alter_replica_log_dirs_request req = {&dir, 1};
    struct kp_alter_replica_log_dirs_response resp;
    if (!compat_ask(c, (struct client_to){.route = CLIENT_NODE, .node = m->broker},
                    KEY_ALTER_REPLICA_LOG_DIRS, &req, &resp))
        return KERR_UNKNOWN_SERVER_ERROR;
    if (resp.results_n < 1 || resp.results[0].partitions_n < 1)
        return KERR_UNKNOWN_SERVER_ERROR;
    return resp.results[0].partitions[0].error_code;
}

static bool report_failure(struct cli *c, const struct dir_move *m, int16_t error)
{
    compat_fail(c, stdout, "Error: Failed to alter dir for %s-%d-%d", m->name.topic, m->name.partition,
                m->broker);
    compat_fail(c, stdout, "Caused by: %s: %s", compat_class(c, error), compat_text(c, error, KP_STR_NULL));
    return false;
}

// A broker that has only just been given the replica does not know it yet. Kafka notes the directory all the same, so every move is
// requested once before any is waited for.
static bool start_all(struct cli *c, struct dir_move *v, size_t n)
{
    int64_t timeout_ms = compat_number(c, "timeout", TIMEOUT_MS), began = reactor_wall_ms(reactor_current());
    while (n) {
        size_t left = 0;
        for (struct dir_move *m = v; m < v + n; m++) {
            int16_t error = request_move(c, m);
            if (error == KERR_REPLICA_NOT_AVAILABLE)
                v[left++] = *m;
            else if (error)
                return report_failure(c, m, error);
            else
                printf("Successfully started moving log directory to %s for replica %s-%d with broker %d \n",
                       compat_safe(c, m->dir), compat_safe(c, m->name.topic), m->name.partition, m->broker);
        }
        n = left;
        if (n && reactor_wall_ms(reactor_current()) - began >= timeout_ms)
            break;
        if (n)
            fiber_sleep(RETRY_NS);
    }
    if (n)
        printf("Timed out before log directory move%s could be started for: ", n == 1 ? "" : "s");
    for (size_t i = 0; i < n; i++)
        printf("%s-%d-%d%c", compat_safe(c, v[i].name.topic), v[i].name.partition, v[i].broker,
               i + 1 < n ? ',' : '\n');
    return n == 0;
}

bool reassign_dirs_start(struct reassign *r, bool cancel)
{
    size_t n, running = 0;
    struct dir_move *v = moves_of(r, &n);
    if (!cancel)
        return start_all(r->c, v, n);
    for (struct dir_move *m = v; m < v + n; m++)
        if (reassign_dir_of(r, m->broker, &m->name, true) &&
            (m->dir = reassign_dir_of(r, m->broker, &m->name, false)))
            v[running++] = *m;
    if (!running && !r->c->failures)
        fputs("None of the specified partition moves are active.", stdout); // Kafka ends no line here
    return !r->c->failures && start_all(r->c, v, running);
}

// Whether the move has ended.
static bool print_state(struct reassign *r, const struct dir_move *m)
{
    const char *now = reassign_dir_of(r, m->broker, &m->name, false),
               *topic = compat_safe(r->c, m->name.topic),
               *future = reassign_dir_of(r, m->broker, &m->name, true);
    int32_t partition = m->name.partition;
    if (!now)
        printf(
            "Partition %s-%d is not found in any live log dir on broker %d. There is likely an offline log "
            "directory on the broker.\n",
            topic, partition, m->broker);
    else if (strcmp(future ? future : now, m->dir) == 0)
        printf("Reassignment of replica %s-%d-%d %s.\n", topic, partition, m->broker,
               future ? "is still in progress" : "completed successfully");
    else if (future)
        printf("Partition %s-%d on broker %d is being moved to log dir %s instead of %s.\n", topic, partition,
               m->broker, compat_safe(r->c, future), compat_safe(r->c, m->dir));
    else
        printf("Partition %s-%d on broker %d is not being moved from log dir %s to %s.\n", topic, partition,
               m->broker, compat_safe(r->c, now), compat_safe(r->c, m->dir));
    return now && !future;
}

bool reassign_dirs_verify(struct reassign *r)
{
    size_t n;
    const struct dir_move *v = moves_of(r, &n);
    bool ended = true;
    for (size_t i = 0; i < n; i++)
        ended &= print_state(r, &v[i]);
    if (!n)
        putchar('\n');
    return ended;
}
