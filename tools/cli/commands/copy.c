// `sluice copy` copies the records of a topic to another cluster or another topic.
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/commands.h"
#include "engine/client/reader.h"
#include "engine/config/mirror_setting.h"
#include "engine/config/registry_setting.h"
#include "tools/cli/progress.h"
#include "tools/cli/commands/topic.h"
#include "engine/client/writer.h"

struct copying {
    struct cli *c;
    struct client *to;
    struct writer w;
    struct fiber_mutex lock; // of the writer: several leaders may bring records
    uint64_t total;
    bool same_parts;
    int rc;
};

static bool take(void *arg, const struct reader_record *r)
{
    struct copying *x = arg;
    struct record_header *h = calloc((size_t)r->r.header_count + 1, sizeof(*h));
    const uint8_t *at = r->r.headers;
    size_t n = 0;
    SL_ASSERT(h);
    while (record_header_next(&r->r, &at, &h[n]))
        n++;
    fiber_lock(&x->lock);
    if (!x->rc)
        x->rc = writer_add(&x->w, x->same_parts ? r->part->partition : -1, r->timestamp, r->r.key, r->r.value,
                           h, n);
    fiber_unlock(&x->lock);
    free(h);
    progress_show(x->c, x->w.records, x->total);
    return x->rc == 0;
}

// ---- settings -----------------------------------------------------------------------------------------------------------
// These decide which records a topic takes and keeps. Others, such as min.insync.replicas, are each cluster's own matter.
static const char *const KEEPING[] = {"cleanup.policy",
                                      "retention.ms",
                                      "retention.bytes",
                                      "delete.retention.ms",
                                      "min.compaction.lag.ms",
                                      "max.compaction.lag.ms",
                                      "max.message.bytes",
                                      "message.timestamp.type",
                                      "message.timestamp.before.max.ms",
                                      "message.timestamp.after.max.ms"};

static bool is_keeping(struct kp_str name)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(KEEPING); i++)
        if (kp_str_eq(name, kp_str_of(KEEPING[i])))
            return true;
    return false;
}

// Without any setting if the broker refuses. False: reported.
static bool describe(struct cli *c, struct client *k, struct kp_str topic, config_list *out)
{
    if (client_describe_configs(k, (struct config_query){.type = RESOURCE_TOPIC, .name = cli_text(c, topic)},
                                out, &c->arena))
        return !cli_error(c, "%s", client_error(k));
    out->configs_n = out->error_code ? 0 : SL_MAX(out->configs_n, 0);
    return true;
}

// An existing topic is not changed. False: reported.
static bool compare_settings(struct copying *x, struct kp_str source, const char *name)
{
    config_list from, to;
    if (!describe(x->c, x->c->client, source, &from) || !describe(x->c, x->to, kp_str_of(name), &to))
        return false;
    for (int32_t i = 0; i < from.configs_n; i++)
        for (int32_t k = 0; is_keeping(from.configs[i].name) && k < to.configs_n; k++)
            if (kp_str_eq(from.configs[i].name, to.configs[k].name) && from.configs[i].value.n >= 0 &&
                to.configs[k].value.n >= 0 && !kp_str_eq(from.configs[i].value, to.configs[k].value))
                cli_warn("target topic %s has %s=%s, but the source has %s", name,
                         cli_text(x->c, to.configs[k].name), cli_text(x->c, to.configs[k].value),
                         cli_text(x->c, from.configs[i].value));
    return true;
}

// Adds what the source inherits from its brokers, where the target's would give another value. A dry run of the creation reports theirs;
// from a broker that does not, the topic gets all.
static void add_inherited(struct copying *x, const config_list *from, new_topic *made)
{
    new_topic bare = *made;
    created_topic m;
    bare.configs_n = 0;
    (void)client_create_topic(x->to, bare, CLIENT_CREATE_TIMEOUT_MS, true, &m, &x->c->arena);
    int32_t n = m.configs_n;
    for (int32_t i = 0; i < from->configs_n; i++) {
        struct kp_str name = from->configs[i].name, value = from->configs[i].value;
        bool differs = n <= 0; // a key that the target does not list is unknown there
        for (int32_t k = 0; k < n; k++)
            differs |= kp_str_eq(m.configs[k].name, name) && !kp_str_eq(m.configs[k].value, value);
        if (differs && from->configs[i].config_source != SOURCE_TOPIC && value.n >= 0 && is_keeping(name))
            made->configs[made->configs_n++] = (new_topic_config){name, value};
    }
}

// False: the topic is not tiered.
static bool drop_tiering(new_topic *t)
{
    for (int32_t i = 0; i < t->configs_n; i++) {
        if (kp_str_eq(t->configs[i].name, KP_STR_LIT("remote.storage.enable"))) {
            t->configs[i] = t->configs[--t->configs_n];
            return true;
        }
    }
    return false;
}

// Creates the target topic with the source's settings. False: reported.
static bool create(struct copying *x, const struct kp_metadata_response_metadata_response_topic *t,
                   const char *name)
{
    struct cli *c = x->c;
    config_list from;
    new_topic made = {.name = kp_str_of(name), .num_partitions = t->partitions_n, .replication_factor = -1};
    created_topic r;
    if (!describe(c, c->client, t->name, &from))
        return false;
    if (from.error_code)
        cli_warn("cannot read the configuration of the source topic (%s): the copy gets the default "
                 "retention and cleanup policy",
                 kerr_name(from.error_code));
    made.configs = arena_array(&c->arena, (size_t)from.configs_n + 1, sizeof(*made.configs));
    for (int32_t i = 0; i < from.configs_n; i++)
        if (from.configs[i].config_source == SOURCE_TOPIC &&
            !kp_str_eq(from.configs[i].name, KP_STR_LIT(REGISTRY_TOPIC_KEY)) &&
            !kp_str_eq(from.configs[i].name, KP_STR_LIT(MIRROR_TOPIC_KEY))) // the copy is written by Produce
            made.configs[made.configs_n++] = (new_topic_config){from.configs[i].name, from.configs[i].value};
    add_inherited(x, &from, &made);
    int rc = client_create_topic(x->to, made, CLIENT_CREATE_TIMEOUT_MS, false, &r, &c->arena);
    if (r.error_code == KERR_INVALID_CONFIG && drop_tiering(&made)) {
        cli_warn("the target cluster rejects the topic's configuration: retrying without tiered storage");
        rc = client_create_topic(x->to, made, CLIENT_CREATE_TIMEOUT_MS, false, &r, &c->arena);
    }
    if (rc)
        return !cli_error(c, "%s", client_error(x->to));
    if (r.error_code)
        return !cli_refused(c, "topic", name, r.error_code, r.error_message);
    return true;
}

// Refuses to add to records that are there, unless it was asked for. False: told.
static bool check_empty(struct copying *x, const char *name)
{
    const struct client_topic *t = client_topic(x->to, name);
    int64_t records = 0;
    uint32_t n = (uint32_t)t->parts_n;
    struct client_part *begin = arena_zalloc(&x->c->arena, n * sizeof(*begin)), *end;
    for (uint32_t i = 0; i < n; i++)
        begin[i] = (struct client_part){.topic = name, .partition = (int32_t)i};
    end = arena_array(&x->c->arena, n, sizeof(*end));
    memcpy(end, begin, n * sizeof(*end));
    if (topic_ends(x->to, begin, end, n))
        return !cli_error(x->c, "%s", client_error(x->to));
    if (!topic_known(x->c, begin, n) || !topic_known(x->c, end, n))
        return false;
    for (uint32_t i = 0; i < n; i++)
        records += end[i].offset - begin[i].offset;
    if (records && !cli_flag(x->c, "append"))
        return !cli_error(x->c,
                          "target topic %s already has %lld records: use --append to add to them, or --as "
                          "NAME for another topic; after a mirror's promotion, `sluice mirror failback` "
                          "copies only what is new",
                          name, (long long)records);
    return true;
}

// The other side's topic, ready to be written to. False: told.
static bool open_target(struct copying *x, const struct kp_metadata_response_metadata_response_topic *t,
                        const char *name)
{
    int rc = client_learn_topics(x->to, &name, 1);
    const struct client_topic *there = rc ? NULL : client_topic(x->to, name);
    if (rc)
        return !cli_error(x->c, "%s", client_error(x->to));
    bool missing = !there || there->error == KERR_UNKNOWN_TOPIC_OR_PARTITION;
    if (missing && !create(x, t, name))
        return false;
    uint64_t deadline = client_deadline(x->to);
    for (uint32_t tries = 0; !there || there->error || !there->parts_n; tries++) {
        if (client_learn_topics(x->to, &name, 1) || !client_pause(x->to, tries, deadline))
            return !cli_error(x->c, "target topic %s was created, but has no leader yet", name);
        there = client_topic(x->to, name);
    }
    x->same_parts = there->parts_n == t->partitions_n;
    if (!check_empty(x, name) || (!missing && !compare_settings(x, t->name, name)))
        return false;
    rc = writer_open(&x->w, x->to, name, BATCH_CODEC_ZSTD, -1);
    return !rc || !cli_error(x->c, "%s", client_error(x->to));
}

static int copy_all(struct copying *x, const char *name)
{
    struct cli *c = x->c;
    struct kp_metadata_response m;
    uint32_t n;
    if (!topic_existing(c, c->args->rest, 1, &m) || !open_target(x, &m.topics[0], name))
        return CLI_FAILED;
    struct client_part *begin = topic_parts(c, &m, &n), *end = topic_parts(c, &m, &n);
    int rc = topic_ends(c->client, begin, end, n);
    rc = rc ? rc : client_list_offsets(c->client, end, n, true);
    if (!rc && (!topic_known(c, begin, n) || !topic_known(c, end, n)))
        return CLI_FAILED;
    struct reader r = {.client = c->client, .parts_n = n, .committed = true, .take = take, .arg = x};
    r.parts = arena_zalloc(&c->arena, n * sizeof(*r.parts));
    for (uint32_t i = 0; i < n; i++)
        r.parts[i] = (struct reader_part){.topic = begin[i].topic,
                                          .partition = begin[i].partition,
                                          .at = begin[i].offset,
                                          .until = end[i].offset};
    for (uint32_t i = 0; i < n; i++)
        x->total += (uint64_t)(end[i].offset - begin[i].offset);
    rc = rc ? rc : reader_run(&r);
    progress_end();
    if (rc)
        cli_lost(c, rc);
    if (!x->rc)
        x->rc = writer_flush(&x->w);
    if (x->rc)
        cli_error(c, "%s", client_error(x->to));
    if (c->failures)
        return cli_error(c, "%llu records were copied before the error", (unsigned long long)x->w.records);
    out_begin(&c->out, "topic copied_to #records");
    out_text(&c->out, c->args->rest[0]);
    out_text(&c->out, name);
    out_int(&c->out, (int64_t)x->w.records);
    out_end(&c->out);
    return CLI_OK;
}

// `theirs`: for the other cluster, which never gets this one's password.
static int copy_with(struct cli *c, struct link_security *theirs)
{
    const char *to = cli_option(c, "to"), *name = cli_option(c, "as");
    struct copying x = {.c = c};
    char err[512];
    if (!to && !name)
        return cli_wrong(c, "specify a target: --to HOST:PORT or a profile, --as NAME, or both");
    if (!cli_connect(c))
        return CLI_FAILED;
    const char *brokers = to ? cli_brokers_of(c, to, theirs) : c->brokers;
    if (!brokers)
        return CLI_FAILED;
    struct client_config cfg = {.brokers = brokers,
                                .id = "sluice",
                                .timeout_ms = c->timeout_ms,
                                .resolve = client_resolve,
                                .security = to ? theirs : c->security};
    fiber_mutex_init(&x.lock);
    if (!link_security_finish(theirs, err, sizeof(err)))
        x.to = client_create(reactor_current(), &cfg, err, sizeof(err));
    if (!x.to)
        return cli_error(c, "--to %s: %s", to, err);
    int status = copy_all(&x, name ? name : c->args->rest[0]);
    writer_close(&x.w);
    client_destroy(x.to);
    return status;
}

int copy(struct cli *c)
{
    struct link_security *theirs = link_security_new();
    int status = copy_with(c, theirs);
    link_security_free(theirs);
    return status;
}
