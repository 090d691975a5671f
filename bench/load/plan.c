#include "bench/load/plan.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "bench/load/about.h"
#include "bench/load/bounds.h"
#include "bench/load/cost/sources.h"
#include "bench/load/input.h"
#include "engine/base/json_write.h"

enum kind { TEXT, COUNT, SIZE, REAL, FLAG, CHOICE };

struct key {
    const char *name;
    enum kind kind;
    size_t at; // in struct plan
    double min, max;
    const char *def;
    const char *choices; // CHOICE: "a|b|c", the value is the index
    const char *prose;
};

#define AT(f) offsetof(struct plan, f)
static const struct key KEYS[] = {
    {"name", TEXT, AT(name), 0, 0, "", NULL, "what the run is called in the report"},
    {"brokers", TEXT, AT(brokers), 0, 0, "localhost:9092", NULL,
     "bootstrap servers, as -b; without it, those of -X, SLUICE_BROKERS or the current profile"},
    {"topic", TEXT, AT(topic), 0, 0, "bench", NULL, "topic name; with topics above 1, a prefix"},
    {"topics", COUNT, AT(topics), 1, 10000, "1", NULL, "number of topics"},
    {"partitions", COUNT, AT(partitions), 1, 100000, "1", NULL, "partitions of each topic"},
    {"replication", COUNT, AT(replication), 1, 16, "1", NULL, "replication factor of each topic"},
    {"topic.config", TEXT, AT(topic_config), 0, 0, "", NULL, "settings of each topic: key=value,..."},
    {"create", FLAG, AT(create), 0, 1, "1", NULL, "make topics that are missing"},
    {"producers", COUNT, AT(producers), 0, 10000, "0", NULL,
     "producers in all, a connection per broker each"},
    {"consumers", COUNT, AT(consumers), 0, 10000, "0", NULL, "consumers of each subscription"},
    {"subscriptions", COUNT, AT(subscriptions), 1, 1000, "1", NULL, "how many times everything is read"},
    {"catchup", COUNT, AT(catchup), 0, 1000, "0", NULL,
     "further consumers that read everything from the beginning, again and again"},
    {"backlog", COUNT, AT(backlog), 0, 1e15, "0", NULL,
     "consumers start after the warm-up, this many records before what was the end of the topics"},
    {"group", TEXT, AT(group), 0, 0, "", NULL,
     "consumers are members of this group (of NAME-0, NAME-1, ... with several subscriptions); none: each "
     "has its "
     "share of the partitions from the start"},
    {"own.groups", FLAG, AT(own_groups), 0, 1, "0", NULL,
     "without group, backlog or from=earliest: each topic's consumers join new groups before the load, "
     "which are deleted after it"},
    {"group.protocol", CHOICE, AT(group_protocol), 0, 0, "classic", "classic|consumer",
     "classic: a member assigns, by range; consumer: the broker assigns (KIP-848)"},
    {"commit.ms", COUNT, AT(commit_ms), 0, 3600000, "5000", NULL,
     "members commit their offsets so often, and when they give partitions up; 0: never"},
    {"commit.records", COUNT, AT(commit_records), 0, 1e9, "0", NULL,
     "members also commit after each poll of up to so many records, without waiting; 0: they do not"},
    {"session.ms", COUNT, AT(session_ms), 100, 3600000, "45000", NULL,
     "classic: a member is out when the broker has not heard from it for so long"},
    {"heartbeat.ms", COUNT, AT(heartbeat_ms), 10, 3600000, "3000", NULL,
     "classic: how often a member says that it is there"},
    {"churn.s", REAL, AT(churn_s), 0, 86400, "0", NULL,
     "every so often one member of each group, in turn, leaves it for half of that time; 0: never"},
    {"committers", COUNT, AT(committers), 0, 10000, "0", NULL,
     "who commit offsets, a connection per coordinator each; not together with producers"},
    {"groups", COUNT, AT(groups), 1, 1000000, "1000", NULL, "groups that offsets are committed for, in turn"},
    {"commit.offsets", COUNT, AT(commit_offsets), 1, 10000, "1", NULL, "partitions of one commit"},
    {"transactors", COUNT, AT(transactors), 0, 10000, "0", NULL,
     "producers of transactions, one after another each; not together with others that write"},
    {"txn.partitions", COUNT, AT(txn_partitions), 1, 256, "1", NULL,
     "partitions that a transaction writes to"},
    {"txn.records", COUNT, AT(txn_records), 1, 1000000, "1", NULL,
     "records to each of them, no more than a batch holds"},
    {"threads", COUNT, AT(threads), 1, 16, "1", NULL, "threads of the generator"},
    {"generators", COUNT, AT(generators), 1, PLAN_GENERATORS_MAX, "1", NULL,
     "processes that share the load; all other keys describe the whole of it"},
    {"generator", COUNT, AT(generator), 0, PLAN_GENERATORS_MAX - 1, "0", NULL,
     "which of them this is, from 0"},
    {"start", TEXT, AT(start), 0, 0, "", NULL,
     "when the load begins, as in 2026-01-31T10:30:00Z or @1769855400"},
    {"rate", REAL, AT(rate), 0, 1e9, "0", NULL,
     "records a second, all producers together, or offsets or transactions; 0: as fast as possible"},
    {"arrival", CHOICE, AT(arrival), 0, 0, "constant", "constant|poisson",
     "how paced records are spread in time"},
    {"inflight", COUNT, AT(inflight), 1, 1000, "5", NULL, "unanswered requests on a connection"},
    {"batch.bytes", SIZE, AT(batch_bytes), 256, 64 << 20, "64k", NULL, "a batch is full at this size"},
    {"request.bytes", SIZE, AT(request_bytes), 1024, 64 << 20, "1m", NULL,
     "batches of one request, together"},
    {"buffer.bytes", SIZE, AT(buffer_bytes), 65536, 1ll << 40, "32m", NULL,
     "records a producer holds before it stops making more (their intended times stand)"},
    {"linger.ms", REAL, AT(linger_ms), 0, 60000, "0", NULL, "how long a paced batch waits to be full"},
    {"acks", CHOICE, AT(acks), 0, 0, "all", "all|1|0", "acks"},
    {"idempotence", FLAG, AT(idempotence), 0, 1, "1", NULL, "producer ids and sequences; needs acks=all"},
    {"compression", CHOICE, AT(compression), 0, 0, "none", "none|gzip|snappy|lz4|zstd", "codec of batches"},
    {"compressible", COUNT, AT(compressible), 0, 100, "50", NULL,
     "share of a value, in per cent, that repeats and so compresses well"},
    {"record.bytes", TEXT, AT(record_bytes), 0, 0, "1000", NULL,
     "value size: N, N-M (uniform), or N:weight,M:weight,..."},
    {"record.format", CHOICE, AT(record_format), 0, 0, "letters", "letters|json",
     "generated values: random letters and a repeated phrase, as compressible says, or JSON events"},
    {"pool", CHOICE, AT(pool), 0, 0, "auto", "0|1|auto",
     "compress 4 MiB of records once, and send them again and again; auto: unless keys, stamp or the topic "
     "need new records"},
    {"record.repeat", FLAG, AT(record_repeat), 0, 1, "0", NULL,
     "all generated values of one size are the same"},
    {"payload.file", TEXT, AT(payload_file), 0, 0, "", NULL,
     "values to send in turn: the lines of a text file, or the files of a directory; up to 256 MiB"},
    {"payload.delimiter", TEXT, AT(payload_delimiter), 0, 0, "", NULL,
     "what separates the values in that file, if not a line end; it may contain \\n and \\t"},
    {"key.bytes", TEXT, AT(key_bytes), 0, 0, "0", NULL,
     "key size, in the same forms; 0: no key; 16 if only keys is given"},
    {"keys", COUNT, AT(keys), 1, 1 << 30, "1000000", NULL,
     "distinct keys of each topic; a record gets one of its partition's share, at random"},
    {"spread", CHOICE, AT(spread), 0, 0, "round-robin", "round-robin|sticky|random|zipf|uniform-sticky",
     "which partition a record goes to, or without rate a full batch; sticky: a batch each, and the default "
     "without rate; "
     "zipf: partition k with weight 1/(k+1); uniform-sticky: batch.bytes each, at random, as Java's "
     "producer"},
    {"stamp", FLAG, AT(stamp), 0, 1, "0", NULL,
     "time and sequence inside each record, for end-to-end latency"},
    {"metrics", TEXT, AT(metrics), 0, 0, "", NULL,
     "host:port or URL of each broker's Prometheus endpoint (sluice.metrics.listener, or Kafka's JMX "
     "exporter), with commas: reports their CPU and memory, and the stages of a Sluice that comes first"},
    {"pids", TEXT, AT(pids), 0, 0, "", NULL,
     "process id of each broker on this machine, with commas: reports their CPU and memory"},
    {"from", CHOICE, AT(from), 0, 0, "latest", "latest|earliest", "where consumers begin"},
    {"fetch.min.bytes", SIZE, AT(fetch_min), 0, 1 << 30, "1", NULL, "a fetch waits for so much"},
    {"fetch.wait.ms", COUNT, AT(fetch_wait_ms), 0, 60000, "500", NULL, "but not longer"},
    {"fetch.bytes", SIZE, AT(fetch_bytes), 1024, 1 << 30, "8m", NULL, "most bytes of a fetch"},
    {"fetch.partition.bytes", SIZE, AT(fetch_partition_bytes), 1024, 1 << 30, "1m", NULL,
     "and of one partition in it"},
    {"fetch.session", FLAG, AT(fetch_session), 0, 1, "1", NULL,
     "fetches name only what changed since the last one (KIP-227); 0: all partitions, every time"},
    {"verify", CHOICE, AT(verify), 0, 0, "crc", "none|crc|records",
     "of what is read: offsets only, CRCs too, or every record parsed and stamps in sequence"},
    {"warmup.s", REAL, AT(warmup_s), 0, 86400, "0", NULL, "load before measuring begins"},
    {"duration.s", REAL, AT(duration_s), 0, 864000, "10", NULL,
     "measured time; 0: until `records`, or the end; 0 if only records is given"},
    {"records", COUNT, AT(records), 0, 1e15, "0", NULL,
     "records to send, all producers together; 0: no limit"},
    {"drain.s", REAL, AT(drain_s), 0, 3600, "10", NULL, "how long answers may come in after the end"},
    {"pause.every.s", REAL, AT(pause_every_s), 0, 86400, "0", NULL,
     "producers pause after so long; 0: never"},
    {"pause.s", REAL, AT(pause_s), 0, 86400, "0", NULL, "for so long"},
    {"timeout.ms", COUNT, AT(timeout_ms), 1, 3600000, "30000", NULL,
     "request timeout, and how long a broker may be away"},
    {"reconnect", FLAG, AT(reconnect), 0, 1, "1", NULL,
     "go on after lost connections (up to timeout.ms) and moved leaders; 0: the first one ends the run"},
    {"late.ms", REAL, AT(late_ms), 0, 60000, "1", NULL,
     "the generator says that it was late when its own p99 lateness is above it"},
    {"require", TEXT, AT(require), 0, 0, "", NULL,
     "bounds on the result, as --require; each use adds to them"},
    {"ramp.p99.ms", REAL, AT(ramp_p99_ms), 0, 60000, "50", NULL,
     "ramp: the bound on the p99 latency; end to end if there are consumers, except with ramp.steps"},
    {"ramp.from", REAL, AT(ramp_from), 1, 1e9, "10000", NULL,
     "ramp: the first rate; unless it is given, a search takes it from its warm-up"},
    {"ramp.to", REAL, AT(ramp_to), 1, 1e9, "10000000", NULL,
     "ramp: the highest rate, also of the warm-up; in a replay, the highest scale"},
    {"ramp.step.s", REAL, AT(ramp_step_s), 0.5, 3600, "10", NULL,
     "ramp: length of a step, its first fifth not measured; in a search, warmup.s replaces that fifth"},
    {"ramp.round.s", REAL, AT(ramp_round_s), 0.5, 3600, "15", NULL,
     "ramp: the same for a round that confirms the result; 1.5 steps unless it is given"},
    {"ramp.limit.s", REAL, AT(ramp_limit_s), 1, 864000, "900", NULL,
     "ramp: the search ends within this time; unless it is given, more for longer steps, and none for a "
     "replay"},
    {"ramp.kept.bytes", SIZE, AT(ramp_kept_bytes), 0, 1ll << 50, "0", NULL,
     "ramp: the most that retention leaves on a broker during a step; if that fits into half of the free "
     "space, the space limits no rate; 0: all records stay"},
    {"ramp.steps", COUNT, AT(ramp_steps), 0, 64, "0", NULL,
     "ramp: this many evenly spaced rates from ramp.from to ramp.to; 0: search for the highest rate"},
    {"scale", REAL, AT(scale), 0.01, 1000, "1", NULL,
     "replay: copies of every producer, shifted in time; a ramp's first step"},
    {"speed", REAL, AT(speed), 0.01, 1000, "1", NULL,
     "replay: how many times faster the recording is played"},
    {"share", REAL, AT(share), 0.00001, 1, "1", NULL, "replay: the share of the partitions that is played"},
    {"requests", CHOICE, AT(requests), 0, 0, "recorded", "recorded|single",
     "replay: batches share requests as inferred from the recording, or each has its own, as with "
     "librdkafka"},
    {"anonymous.producers", COUNT, AT(anonymous_producers), 1, 10000, "1", NULL,
     "replay: producers for each topic's batches without a producer id"},
    {"seed", COUNT, AT(seed), 0, 1e15, "1", NULL, "of keys, sizes and random spreads"},
};

_Static_assert(sizeof(KEYS) / sizeof(KEYS[0]) <= PLAN_KEYS_MAX, "plan.given is too short");

static const struct {
    const char *name;
    const char *pairs[5];
} MODES[] = {
    {"produce", {"producers=1"}},
    {"consume", {"consumers=1", "from=earliest", "duration.s=0", "create=0"}},
    {"e2e", {"producers=1", "consumers=1", "stamp=1", "rate=10000"}},
    {"mixed", {"producers=1", "consumers=1"}},
    {"commit", {"committers=100", "groups=1000", "rate=10000", "partitions=10"}},
    {"txn", {"transactors=16", "partitions=8", "txn.partitions=8"}},
    {"ramp", {"producers=1"}},
};

struct plan *plan_new(void)
{
    struct plan *p = calloc(1, sizeof(*p));
    char err[256];
    SL_ASSERT(p);
    for (size_t i = 0; i < SL_ARRAY_LEN(KEYS); i++)
        SL_ASSERT(plan_set(p, KEYS[i].name, KEYS[i].def, err, sizeof(err)) == 0);
    memset(p->given, 0, sizeof(p->given));
    return p;
}

static void own_text(char **at)
{
    if (!*at)
        return;
    *at = strdup(*at);
    SL_ASSERT(*at);
}

struct plan *plan_copy(const struct plan *p)
{
    struct plan *copy = malloc(sizeof(*copy));
    SL_ASSERT(copy);
    *copy = *p;
    for (size_t i = 0; i < SL_ARRAY_LEN(KEYS); i++)
        if (KEYS[i].kind == TEXT)
            own_text((char **)((char *)copy + KEYS[i].at));
    own_text(&copy->set_by_mode);
    return copy;
}

void plan_free(struct plan *p)
{
    if (!p)
        return;
    for (size_t i = 0; i < SL_ARRAY_LEN(KEYS); i++)
        if (KEYS[i].kind == TEXT)
            free(*(char **)((char *)p + KEYS[i].at));
    free(p->set_by_mode);
    free(p);
}

// ---- values -------------------------------------------------------------------------------------------------------
bool plan_parse_size(const char *s, int64_t *out)
{
    char *end;
    errno = 0;
    long long v = strtoll(s, &end, 10);
    if (end == s || errno || v < 0)
        return false;
    int shift = 0;
    switch (tolower((unsigned char)*end)) {
    case 'k':
        shift = 10;
        break;
    case 'm':
        shift = 20;
        break;
    case 'g':
        shift = 30;
        break;
    default:
        break;
    }
    end += shift > 0;
    if (*end || v > (INT64_MAX >> shift))
        return false;
    *out = v << shift;
    return true;
}

static int64_t choice_of(const char *choices, const char *value)
{
    int64_t i = 0;
    size_t n = strlen(value);
    for (const char *p = choices; p; i++) {
        size_t len = strcspn(p, "|");
        if (len == n && memcmp(p, value, n) == 0)
            return i;
        p = p[len] ? p + len + 1 : NULL;
    }
    return -1;
}

static int set_text(char **at, const char *value)
{
    char *copy = strdup(value);
    SL_ASSERT(copy);
    free(*at);
    *at = copy;
    return 0;
}

// A later bound does not replace an earlier one, and an empty one is refused: a check would vanish unnoticed.
static int add_bounds(struct plan *p, const char *list, char *err, size_t cap)
{
    char *all;
    if (bounds_validate(list, err, cap))
        return -EINVAL;
    SL_ASSERT(asprintf(&all, "%s%s%s", p->require, p->require[0] ? "," : "", list) > 0);
    free(p->require);
    p->require = all;
    return 0;
}

static int set_number(const struct key *k, void *at, const char *value, char *err, size_t cap)
{
    char *end = NULL;
    int64_t whole = 0;
    double v = 0;
    bool ok;
    if (k->kind == REAL) {
        v = strtod(value, &end);
        ok = end != value && !*end && isfinite(v);
    } else {
        ok = plan_parse_size(value, &whole) &&
             (k->kind == SIZE || isdigit((unsigned char)value[strlen(value) - 1]));
        v = (double)whole;
    }
    if (!ok || v < k->min || v > k->max) {
        snprintf(err, cap, "%s=%s: must be a%s number from %.15g to %.15g%s", k->name, value,
                 k->kind == REAL ? "" : " whole", k->min, k->max,
                 k->kind == SIZE ? ", k, m or g may follow" : "");
        return -EINVAL;
    }
    if (k->kind == REAL)
        *(double *)at = v;
    else
        *(int64_t *)at = whole;
    return 0;
}

static const struct key *key_find(const char *name)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(KEYS); i++)
        if (!strcmp(KEYS[i].name, name))
            return &KEYS[i];
    return NULL;
}

static int no_such_key(const char *name, char *err, size_t cap)
{
    size_t n = (size_t)snprintf(err, cap, "%s: no such key; allowed are", name);
    for (size_t i = 0; i < SL_ARRAY_LEN(KEYS) && n < cap; i++)
        n += (size_t)snprintf(err + n, cap - n, "%s %s", i ? "," : "", KEYS[i].name);
    return -EINVAL;
}

int plan_set(struct plan *p, const char *key, const char *value, char *err, size_t cap)
{
    const struct key *k = key_find(key);
    SL_ASSERT(p && value);
    if (!k)
        return no_such_key(key, err, cap);
    void *at = (char *)p + k->at;
    p->given[k - KEYS] = true;
    p->of_workload[k - KEYS] = false;
    p->builtin_batch &= at != &p->batch_bytes;
    if (at == &p->require && p->require)
        return add_bounds(p, value, err, cap);
    if ((at == &p->metrics || at == &p->pids) && sources_check(value, at == &p->pids, err, cap))
        return -EINVAL;
    if (k->kind == TEXT)
        return set_text(at, value);
    if (k->kind != CHOICE)
        return set_number(k, at, value, err, cap);
    int64_t i = choice_of(k->choices, value);
    if (i < 0) {
        snprintf(err, cap, "%s=%s: must be one of %s", key, value, k->choices);
        return -EINVAL;
    }
    *(int64_t *)at = i;
    return 0;
}

bool plan_given(const struct plan *p, const char *key)
{
    const struct key *k = key_find(key);
    SL_ASSERT(k);
    return p->given[k - KEYS];
}

void plan_default(struct plan *p, const char *key, const char *value)
{
    char err[256];
    if (plan_given(p, key))
        return;
    SL_ASSERT(plan_set(p, key, value, err, sizeof(err)) == 0);
    p->given[key_find(key) - KEYS] = false;
}

void plan_complete(struct plan *p)
{
    if (plan_given(p, "records") && p->records && p->producers + p->transactors && !plan_is_ramp(p))
        plan_default(p, "duration.s", "0");
    if (plan_given(p, "keys"))
        plan_default(p, "key.bytes", "16");
    if (p->producers && p->rate == 0 && !plan_is_ramp(p) && !p->recorded && p->spread == PLAN_ROUND_ROBIN)
        plan_default(p, "spread", "sticky");
    if (p->builtin_batch)
        p->batch_bytes = SL_MIN(p->batch_bytes, p->request_bytes);
}

// Cuts blanks off both ends, in place.
static char *trim(char *s)
{
    while (isspace((unsigned char)*s))
        s++;
    size_t n = strlen(s);
    while (n && isspace((unsigned char)s[n - 1]))
        s[--n] = 0;
    return s;
}

int plan_set_pair(struct plan *p, const char *pair, char *err, size_t cap)
{
    char *copy = strdup(pair);
    SL_ASSERT(copy);
    char *eq = strchr(copy, '=');
    int rc = -EINVAL;
    if (!eq) {
        snprintf(err, cap, "%s: must be key=value", pair);
    } else {
        *eq = 0;
        rc = plan_set(p, trim(copy), trim(eq + 1), err, cap);
    }
    free(copy);
    return rc;
}

int plan_set_mode(struct plan *p, const char *mode, char *err, size_t cap)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(MODES); i++) {
        if (strcmp(MODES[i].name, mode))
            continue;
        bool ramp = !strcmp(mode, "ramp");
        for (size_t k = 0; k < SL_ARRAY_LEN(MODES[i].pairs) && MODES[i].pairs[k]; k++) {
            char key[32];
            const char *pair = MODES[i].pairs[k], *value = strchr(pair, '=') + 1;
            snprintf(key, sizeof(key), "%.*s", (int)(value - 1 - pair), pair);
            if (!ramp && p->of_workload[key_find(key) - KEYS])
                SL_ASSERT(plan_set(p, key, value, err, cap) == 0);
            plan_default(p, key, value);
        }
        p->ramp |= ramp;
        return ramp && p->set_by_mode ? 0 : set_text(&p->set_by_mode, mode);
    }
    snprintf(err, cap, "%s: no such mode; allowed are produce, consume, e2e, mixed, commit, txn, ramp", mode);
    return -EINVAL;
}

// ---- files --------------------------------------------------------------------------------------------------------
static int load_line(struct plan *p, char *line, char *err, size_t cap)
{
    line = trim(line);
    if (!*line || *line == '#')
        return 0;
    if (!strncmp(line, "mode", 4) && strchr(" \t=", line[4]) && strchr(line, '='))
        return plan_set_mode(p, trim(strchr(line, '=') + 1), err, cap);
    return plan_set_pair(p, line, err, cap);
}

// NULL if there is no such workload, or a file has its name.
static const char *builtin_text(const char *path)
{
    struct stat st;
    bool is_file = stat(path, &st) == 0 && !S_ISDIR(st.st_mode);
    for (const struct plan_workload *w = plan_workloads; w->name && !is_file; w++)
        if (!strcmp(w->name, path))
            return w->text;
    return NULL;
}

static int workload_read(const char *path, struct sbuf *text, char *err, size_t cap)
{
    char why[1024];
    int rc = input_read(path, text, why, sizeof(why));
    if (rc)
        return sl_fail(err, cap, rc, "%s; --list-workloads lists the built-in workloads", why);
    const char *fault = input_decode(text);
    return fault ? sl_fail(err, cap, -EINVAL, "%s: is not a recording, and %s", path, fault) : 0;
}

int plan_load(struct plan *p, const char *path, char *err, size_t cap)
{
    char why[1024];
    struct sbuf text = {0};
    const char *builtin = builtin_text(path);
    int rc = builtin ? sbuf_puts(&text, builtin) : workload_read(path, &text, err, cap), number = 0;
    if (!rc && strstr(sbuf_cstr(&text), "\npartitionsPerTopic:"))
        rc = sl_fail(err, cap, -EINVAL,
                     "%s: is a file of the OpenMessaging Benchmark: use one of the omb-* workloads of "
                     "--list-workloads, and add your key=value",
                     path);
    p->from_workload |= !rc;
    const struct plan before = *p;
    for (char *rest = text.data, *line; !rc && (line = strsep(&rest, "\n"));) {
        number++;
        rc = load_line(p, line, why, sizeof(why));
        if (rc)
            snprintf(err, cap, "%s:%d: %s", path, number, why);
        for (size_t i = 0; i < SL_ARRAY_LEN(KEYS); i++)
            p->of_workload[i] = before.of_workload[i] || (p->given[i] && !before.given[i]);
    }
    p->builtin_batch |= builtin && strstr(builtin, "\nbatch.bytes");
    sbuf_free(&text);
    return rc;
}

bool plan_is_argument(const char *word)
{
    size_t n = strcspn(word, "=");
    for (size_t i = 0; i < SL_ARRAY_LEN(MODES); i++)
        if (!strcmp(MODES[i].name, word))
            return true;
    for (size_t i = 0; i < SL_ARRAY_LEN(KEYS) && word[n]; i++)
        if (strlen(KEYS[i].name) == n && !strncmp(KEYS[i].name, word, n))
            return true;
    return false;
}

bool plan_writes(const struct plan *p)
{
    return p->producers + p->committers + p->transactors > 0;
}

bool plan_has_groups(const struct plan *p)
{
    return (p->group[0] && p->consumers) || plan_has_own_groups(p);
}

// `readers` counts groups, or consumers that are in none.
static bool occupies_generators(const struct plan *p, int64_t readers)
{
    return p->generators <=
           SL_MAX(p->producers + p->committers + p->transactors, SL_MAX(readers, p->catchup));
}

bool plan_has_own_groups(const struct plan *p)
{
    return p->own_groups && p->consumers && !p->group[0] && !p->backlog && !p->from &&
           occupies_generators(p, p->subscriptions * SL_MIN(p->topics, p->consumers));
}

uint32_t plan_groups_per_subscription(const struct plan *p)
{
    return plan_has_own_groups(p) ? (uint32_t)SL_MIN(p->topics, p->consumers) : 1;
}

bool plan_has_other_mode(const struct plan *p)
{
    return p->set_by_mode && strcmp(p->set_by_mode, "ramp");
}

bool plan_is_ramp(const struct plan *p)
{
    return !p->recorded && p->ramp;
}

bool plan_is_scale_ramp(const struct plan *p)
{
    return p->recorded && (p->ramp || plan_given(p, "ramp.p99.ms"));
}

bool plan_is_search(const struct plan *p)
{
    return plan_is_scale_ramp(p) || (plan_is_ramp(p) && !p->ramp_steps);
}

int plan_check_ramp_keys(const struct plan *p, char *err, size_t cap)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(KEYS) && !plan_is_ramp(p) && !plan_is_scale_ramp(p); i++)
        if (p->given[i] && !strncmp(KEYS[i].name, "ramp.", 5))
            return sl_fail(err, cap, -EINVAL,
                           "%s has no effect without the mode ramp: add `ramp` to search for the highest "
                           "rate of this load",
                           KEYS[i].name);
    return 0;
}

#define REPLAY_ONLY_KEYS "scale|speed|share|requests|anonymous.producers"
static const char REPLAY_KEYS[] = REPLAY_ONLY_KEYS
    "|name|brokers|topic|replication|topic.config|consumers|group.protocol|commit.ms|session.ms|heartbeat.ms|"
    "threads|inflight|request.bytes|acks|idempotence|metrics|pids|fetch.min.bytes|fetch.wait.ms|"
    "fetch.bytes|fetch.partition.bytes|fetch.session|verify|warmup.s|duration.s|drain.s|timeout.ms|reconnect|"
    "late.ms|"
    "ramp.p99.ms|ramp.to|ramp.limit.s|seed|require";

const char *plan_given_besides(const struct plan *p, const char *allowed)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(KEYS); i++)
        if (p->given[i] && choice_of(allowed, KEYS[i].name) < 0)
            return KEYS[i].name;
    return NULL;
}

const char *plan_difference(const struct plan *a, const struct plan *b, const char *ignored)
{
    for (const struct key *k = KEYS; k < KEYS + SL_ARRAY_LEN(KEYS); k++) {
        const void *x = (const char *)a + k->at, *y = (const char *)b + k->at;
        bool differs =
            k->kind == TEXT ? strcmp(*(char *const *)x, *(char *const *)y) : memcmp(x, y, sizeof(int64_t));
        if (differs && choice_of(ignored, k->name) < 0)
            return k->name;
    }
    return NULL;
}

bool plan_runs(const struct plan *p, uint32_t number)
{
    return number % p->generators == p->generator;
}

static const char *generators_check(const struct plan *p)
{
    int64_t readers =
        p->subscriptions * (plan_has_groups(p) ? plan_groups_per_subscription(p) : p->consumers);
    if (p->generator >= p->generators)
        return "generator counts from 0, and must be below generators";
    if (p->generators == 1)
        return NULL;
    if (!plan_given(p, "generator") || !p->start[0])
        return "each of several generators needs its own generator=I, and the same start=TIME";
    if (plan_is_ramp(p))
        return "several generators cannot share a ramp: make one run for each rate";
    if (p->require[0])
        return "a generator sees only its share of the load: give the bounds to `sluice bench merge`";
    if (p->records && p->consumers + p->catchup)
        return "consumers cannot tell when other generators have sent their records: use duration.s in place "
               "of records";
    if (!occupies_generators(p, readers))
        return "a generator would have no client: producers and consumers count those of all generators "
               "together";
    return NULL;
}

static const char *payloads_check(const struct plan *p)
{
    if (p->payload_file[0])
        return NULL;
    if (plan_given(p, "payload.file"))
        return "payload.file is empty: name a file or a directory";
    return p->payload_delimiter[0] ? "payload.delimiter needs payload.file" : NULL;
}

int plan_check_given(const struct plan *p, char *err, size_t cap)
{
    if (p->recorded && plan_has_other_mode(p))
        return sl_fail(err, cap, -EINVAL, "%s: a recording is the load, and its only mode is ramp",
                       p->set_by_mode);
    for (size_t i = 0; i < SL_ARRAY_LEN(KEYS); i++) {
        if (p->given[i] && p->recorded && choice_of(REPLAY_KEYS, KEYS[i].name) < 0)
            return sl_fail(err, cap, -EINVAL, "%s has no effect on a recording; allowed are %s", KEYS[i].name,
                           REPLAY_KEYS);
        if (p->given[i] && !p->recorded && choice_of(REPLAY_ONLY_KEYS, KEYS[i].name) >= 0)
            return sl_fail(err, cap, -EINVAL, "%s needs a recording: -w FILE.load", KEYS[i].name);
    }
    if (p->recorded && p->duration_s == 0)
        return sl_fail(err, cap, -EINVAL, "a replay needs a duration.s above 0");
    const char *why = generators_check(p);
    why = why ? why : payloads_check(p);
    return why ? sl_fail(err, cap, -EINVAL, "%s", why) : 0;
}

static const char *committers_check(const struct plan *p)
{
    if (p->producers)
        return "committers and producers do not go together";
    if (p->committers > p->groups)
        return "committers is above groups";
    if (p->commit_offsets > p->topics * p->partitions)
        return "commit.offsets is above the number of partitions";
    return p->duration_s == 0 && !plan_is_ramp(p) ? "committers need duration.s" : NULL;
}

static const char *transactors_check(const struct plan *p)
{
    if (p->producers || p->committers)
        return "transactors go without producers and committers";
    if (p->topics > 1 || p->txn_partitions > p->partitions)
        return "transactors write to one topic, and txn.partitions is at most partitions";
    if (p->acks != PLAN_ACKS_ALL || p->pause_s > 0)
        return "transactors always use acks=all, and do not pause: remove acks and pause.s";
    if (p->stamp || p->compression)
        return "transactors neither stamp nor compress";
    return p->duration_s == 0 && !p->records ? "transactors need duration.s or records" : NULL;
}

static const char *ramp_check(const struct plan *p)
{
    if (!plan_writes(p))
        return "a ramp needs producers, committers or transactors";
    if (p->records)
        return "a ramp cannot end after a count: remove records, and limit it with ramp.to or ramp.steps";
    if (p->ramp_steps && p->committers + p->transactors)
        return "ramp.steps needs producers: remove it to search for the highest rate of commits or "
               "transactions";
    if (!p->ramp_steps && (p->backlog || p->from))
        return "the consumers of a ramp begin at the end: remove backlog, from=earliest and the mode consume";
    if (p->ramp_from > p->ramp_to && (p->ramp_steps || plan_given(p, "ramp.from")))
        return "ramp.from is above ramp.to";
    return NULL;
}

int plan_check(const struct plan *p, char *err, size_t cap)
{
    const char *why = NULL;
    if (p->producers + p->consumers + p->catchup + p->committers + p->transactors == 0)
        why = "producers, consumers, catchup, committers and transactors are all 0: nothing to do";
    else if (plan_is_ramp(p) && ramp_check(p))
        why = ramp_check(p);
    else if (p->transactors)
        why = transactors_check(p);
    else if (p->committers)
        why = committers_check(p);
    else if (p->idempotence && p->acks != PLAN_ACKS_ALL)
        why = "idempotence=1 needs acks=all; set idempotence=0";
    else if (p->idempotence && p->inflight > 5)
        why = "idempotence=1 allows inflight up to 5";
    else if (p->batch_bytes > p->request_bytes && !p->recorded)
        why = "batch.bytes is above request.bytes: lower the first, or raise the second";
    else if (p->producers && p->duration_s == 0 && p->records == 0 && !plan_is_ramp(p))
        why = "producers without an end: set duration.s or records";
    else if ((p->pause_every_s > 0) != (p->pause_s > 0))
        why = "pause.every.s and pause.s go together";
    else if (p->pause_s > 0 && p->rate == 0 && !plan_is_ramp(p))
        why = "pauses need a rate";
    else if (p->group[0] && !p->consumers)
        why = "a group needs consumers";
    else if (strlen(p->group) > 200)
        why = "group is longer than 200 bytes";
    else if (p->backlog && (!p->consumers || p->group[0] || p->stamp || p->from))
        why = "backlog needs consumers, and cannot be combined with group, stamp or from=earliest";
    else if (p->churn_s > 0 && !p->group[0])
        why = "churn.s needs a group";
    else if (p->commit_records && !p->group[0] && !p->own_groups && !p->from_workload)
        why = "commit.records needs group=NAME or own.groups=1";
    if (!why)
        return 0;
    snprintf(err, cap, "%s", why);
    return -EINVAL;
}

// ---- printing -----------------------------------------------------------------------------------------------------
void plan_topic_name(const struct plan *p, uint32_t index, char *out, size_t cap)
{
    if (p->topics == 1)
        snprintf(out, cap, "%.240s", p->topic);
    else
        snprintf(out, cap, "%.240s-%u", p->topic, index);
}

const char *plan_acks_text(const struct plan *p)
{
    return p->acks == PLAN_ACKS_ALL ? "all" : p->acks == PLAN_ACKS_ONE ? "1" : "0";
}

void plan_print_workloads(FILE *out)
{
    for (const struct plan_workload *w = plan_workloads; w->name; w++) {
        fprintf(out, "%s\n   ", w->name);
        for (const char *line = w->text; *line; line += *line == '\n') {
            bool shown = *line != '#' && *line != '\n' && strncmp(line, "name ", 5) != 0;
            fputs(shown ? " " : "", out);
            for (; *line && *line != '\n'; line++)
                if (shown && *line != ' ')
                    fputc(*line, out);
        }
        fputc('\n', out);
    }
}

void plan_print_keys(FILE *out)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(KEYS); i++) {
        const struct key *k = &KEYS[i];
        fprintf(out, "  %-22s %s%s%s%s\n", k->name, k->prose, k->choices ? " (" : "",
                k->choices ? k->choices : "", k->choices ? ")" : "");
        fprintf(out, "  %-22s default: %s\n", "", k->def[0] ? k->def : "none");
    }
}

static void choice_json(const struct key *k, int64_t i, struct sbuf *out)
{
    const char *p = k->choices;
    for (; i > 0; i--)
        p = strchr(p, '|') + 1;
    json_put_bytes(out, k->name, p, (int64_t)strcspn(p, "|"));
}

static void url_json(const char *name, const char *url, struct sbuf *out)
{
    struct sbuf shown = {0};
    about_hide_secrets(url, &shown);
    json_put_text(out, name, sbuf_cstr(&shown));
    sbuf_free(&shown);
}

void plan_json(const struct plan *p, struct sbuf *out)
{
    size_t start = out->len;
    sbuf_putc(out, '{');
    for (const struct key *k = KEYS; k < KEYS + SL_ARRAY_LEN(KEYS); k++) {
        const void *at = (const char *)p + k->at;
        if (at == &p->metrics)
            url_json(k->name, p->metrics, out);
        else if (k->kind == TEXT)
            json_put_text(out, k->name, *(char *const *)at);
        else if (k->kind == CHOICE)
            choice_json(k, *(const int64_t *)at, out);
        else if (k->kind == REAL)
            json_put_real(out, k->name, *(const double *)at, 15);
        else
            json_put_int(out, k->name, *(const int64_t *)at);
    }
    sbuf_putc(out, '}');
    json_space(out, start);
}
