// What one run of the load generator does: a table of keys with type, range, default and prose.
//
// A workload file holds lines `key = value`; blank lines and lines that begin with # are skipped. The same
// pairs may stand on the command line, where they win over the file. An unknown key, or a value out of range,
// is an error that names what is allowed. Cold code; one thread.
#ifndef SLUICE_BENCH_LOAD_PLAN_H
#define SLUICE_BENCH_LOAD_PLAN_H

#include "engine/base/err.h"
#include "engine/base/sbuf.h"

#include <stdio.h>

enum plan_acks { PLAN_ACKS_ALL, PLAN_ACKS_ONE, PLAN_ACKS_NONE };
enum plan_spread { PLAN_ROUND_ROBIN, PLAN_STICKY, PLAN_RANDOM, PLAN_ZIPF, PLAN_UNIFORM_STICKY };
enum plan_protocol { PLAN_CLASSIC, PLAN_CONSUMER };
enum plan_verify { PLAN_VERIFY_NONE, PLAN_VERIFY_CRC, PLAN_VERIFY_RECORDS };
enum plan_format { PLAN_LETTERS, PLAN_JSON };
enum plan_pool { PLAN_POOL_OFF, PLAN_POOL_ON, PLAN_POOL_AUTO };
enum plan_requests { PLAN_REQUESTS_RECORDED, PLAN_REQUESTS_SINGLE };
enum { PLAN_KEYS_MAX = 96, PLAN_GENERATORS_MAX = 1000 };

// Times are in the unit of the key's name; sizes in bytes; rates in records
// (committers: offsets) per second over all of them.
struct plan {
    char *name, *brokers, *topic, *topic_config, *record_bytes, *key_bytes, *metrics, *group;
    int64_t topics, partitions, replication, create;
    int64_t producers, consumers, subscriptions, catchup, backlog, threads;
    int64_t committers, groups, commit_offsets;
    int64_t transactors, txn_partitions, txn_records;
    int64_t group_protocol, commit_ms, session_ms, heartbeat_ms, fetch_session, reconnect;
    int64_t own_groups, commit_records;
    double churn_s;
    double rate;
    int64_t arrival, inflight, batch_bytes, request_bytes, buffer_bytes, acks, idempotence, compression,
        spread;
    double linger_ms;
    int64_t keys, stamp, compressible, record_repeat, record_format, pool;
    int64_t fetch_min, fetch_wait_ms, fetch_bytes, fetch_partition_bytes, from, verify;
    double warmup_s, duration_s, drain_s, pause_every_s, pause_s;
    int64_t records, timeout_ms, seed;
    int64_t ramp_steps, ramp_kept_bytes;
    double ramp_p99_ms, ramp_from, ramp_to, ramp_step_s, ramp_round_s, ramp_limit_s, late_ms;
    double scale, speed, share;
    int64_t requests, anonymous_producers;
    char *payload_file, *payload_delimiter, *require, *start, *pids;
    int64_t generators, generator;
    int64_t start_ms;    // `start` in ms of the epoch, set by the command; 0: at once
    char *set_by_mode;   // the mode's name, for the summary; `ramp` only if there is no other
    uint32_t run_id;     // random, set for each run: in the names of its own groups
    uint64_t groups_tag; // if not 0, in the names of the committers' groups, which are then ours to delete
    bool ramp;           // it has that mode, perhaps beside another
    bool from_workload;
    bool builtin_batch;              // batch.bytes is a built-in workload's, and not the user's
    bool recorded;                   // it replays a recording
    bool given[PLAN_KEYS_MAX];       // by the key's place in the table
    bool of_workload[PLAN_KEYS_MAX]; // likewise; a later mode overrides such a value
};

// The files of bench/workloads, built in. A NULL name ends the list.
struct plan_workload {
    const char *name, *text;
};
extern const struct plan_workload plan_workloads[];

// Every key at its default.
struct plan *plan_new(void);
struct plan *plan_copy(const struct plan *p);
void plan_free(struct plan *p);

// Defaults of a mode: "produce", "consume", "e2e", "mixed", "commit", "txn" or "ramp". Given keys stay.
// 0, or -EINVAL with `err` filled.
int plan_set_mode(struct plan *p, const char *mode, char *err, size_t cap);

// One key; `require` adds to its earlier values. 0, or -EINVAL with `err` saying what is allowed.
int plan_set(struct plan *p, const char *key, const char *value, char *err, size_t cap);

// Whether the user set this key, on the command line or in a workload. Defaults and modes do not count.
bool plan_given(const struct plan *p, const char *key);

// Sets a key, to a valid value, unless it was given.
void plan_default(struct plan *p, const char *key, const char *value);

// `key=value`, blanks around both allowed. As plan_set.
int plan_set_pair(struct plan *p, const char *pair, char *err, size_t cap);

// Whether a word is a mode, or begins with a key and =.
bool plan_is_argument(const char *word);

// A workload file, or else the built-in workload of that name. 0, -EINVAL, or -errno; `err` names file and line.
int plan_load(struct plan *p, const char *path, char *err, size_t cap);

// Rules between keys; call it last. 0, or -EINVAL with `err` filled.
int plan_check(const struct plan *p, char *err, size_t cap);

// Whether the keys that were given suit a recording, or the lack of one. Call it on the user's plan. As plan_check.
int plan_check_given(const struct plan *p, char *err, size_t cap);

// Refuses the keys of a ramp in a plan that is none. As plan_check.
int plan_check_ramp_keys(const struct plan *p, char *err, size_t cap);

// The first key that was given and is none of `allowed` ("a|b|c"), or NULL.
const char *plan_given_besides(const struct plan *p, const char *allowed);

// The first key in which two plans differ and that is none of `ignored` ("a|b|c"), or NULL.
const char *plan_difference(const struct plan *a, const struct plan *b, const char *ignored);

// Whether this generator runs the client, or the group, that has this number in the whole load.
bool plan_runs(const struct plan *p, uint32_t number);

// Whether anything is written: records or offsets.
bool plan_writes(const struct plan *p);

// Sets the defaults that depend on other keys, once all those are final.
void plan_complete(struct plan *p);

// Whether consumers are members of groups.
bool plan_has_groups(const struct plan *p);

// Whether these groups are new for each run, and for each topic. A group runs in one generator, so there are none if another
// generator would be left without a client.
bool plan_has_own_groups(const struct plan *p);

// Into how many groups the consumers of a subscription are divided, if they are in groups.
uint32_t plan_groups_per_subscription(const struct plan *p);

// Whether the run looks for the highest rate.
bool plan_is_ramp(const struct plan *p);

// Whether a replay looks for the highest scale.
bool plan_is_scale_ramp(const struct plan *p);

// Whether either ramp searches, and has no fixed steps.
bool plan_is_search(const struct plan *p);

// Whether it has a mode other than ramp.
bool plan_has_other_mode(const struct plan *p);

// The name of topic `index` of the plan's `topics`.
void plan_topic_name(const struct plan *p, uint32_t index, char *out, size_t cap);

// "all", "1" or "0".
const char *plan_acks_text(const struct plan *p);

// The built-in workloads with their keys.
void plan_print_workloads(FILE *out);

// All keys with defaults and prose, for --help-keys.
void plan_print_keys(FILE *out);

// Appends the plan as a JSON object.
void plan_json(const struct plan *p, struct sbuf *out);

// A size as text has it: digits with an optional k, m or g (powers of 1024). False: not one.
bool plan_parse_size(const char *s, int64_t *out);

#endif
