// `sluice copy` copies the records of a topic to another cluster or another topic.
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/commands.h"
#include "engine/base/must.h"
#include "engine/client/reader.h"
#include "engine/client/replicas.h"
#include "engine/config/mirror_setting.h"
#include "engine/config/registry_setting.h"
#include "tools/cli/commands/copy_target.h"
#include "tools/cli/conflicts.h"
#include "tools/cli/omissions.h"
#include "tools/cli/progress.h"

struct copying {
    struct cli *c;
    struct client *to;
    struct copy_target target;
    config_list settings; // the source's
    new_topic made;
    struct fiber_mutex lock;   // of the target: several leaders may bring records
    struct reader_part *parts; // of the source
    bool *removed;             // for each of them: an offset so far has lost its record
};

static bool note_removals(void *arg, const struct reader_part *p, const uint8_t *batch,
                          const struct batch_info *b)
{
    struct copying *x = arg;
    (void)batch;
    x->removed[p - x->parts] |= b->base_offset > p->at || b->record_count <= b->last_offset_delta;
    return true;
}

static void note_deleted(void *arg, const struct reader_part *p, int64_t next)
{
    struct copying *x = arg;
    x->removed[p - x->parts] |= next > p->at;
}

static bool take(void *arg, const struct reader_record *r)
{
    struct copying *x = arg;
    fiber_lock(&x->lock);
    bool more =
        copy_target_take(&x->target, (struct copy_record){r->part->partition, r->codec, r->timestamp, &r->r,
                                                          r->offset, x->removed[r->part - x->parts]});
    fiber_unlock(&x->lock);
    return more;
}

// ---- settings -----------------------------------------------------------------------------------------------------------
// These decide which records a topic takes and keeps. copy_replicas.c decides its replicas.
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

// An existing topic is not changed.
static void compare_settings(struct copying *x, const char *name)
{
    const config_list from = x->settings, to = x->target.settings;
    for (int32_t i = 0; i < from.configs_n; i++)
        for (int32_t k = 0; is_keeping(from.configs[i].name) && k < to.configs_n; k++)
            if (kp_str_eq(from.configs[i].name, to.configs[k].name) && from.configs[i].value.n >= 0 &&
                to.configs[k].value.n >= 0 && !kp_str_eq(from.configs[i].value, to.configs[k].value) &&
                !copy_settings_is_deferred(&x->target, to.configs[k].name))
                cli_warn("target topic %s has %s=%s, but the source has %s", name,
                         cli_text(x->c, to.configs[k].name), cli_text(x->c, to.configs[k].value),
                         cli_text(x->c, from.configs[i].value));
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

// The target topic, with the source's settings.
static new_topic plan(struct copying *x, const char *name, int32_t partitions)
{
    struct cli *c = x->c;
    const config_list from = x->settings;
    new_topic made = {.name = kp_str_of(name), .num_partitions = partitions, .replication_factor = -1};
    created_topic r;
    if (from.error_code)
        cli_warn("cannot read the configuration of the source topic (%s): the copy gets the default "
                 "retention and cleanup policy",
                 kerr_name(from.error_code));
    made.configs = arena_array(&c->arena, (size_t)from.configs_n + 1, sizeof(*made.configs));
    for (int32_t i = 0; i < from.configs_n; i++)
        if (from.configs[i].config_source == SOURCE_TOPIC &&
            !kp_str_eq(from.configs[i].name, KP_STR_LIT("internal.segment.bytes")) && // Kafka 3 refuses it
            !kp_str_eq(from.configs[i].name, KP_STR_LIT(REGISTRY_TOPIC_KEY)) &&
            !kp_str_eq(from.configs[i].name, KP_STR_LIT(MIRROR_TOPIC_KEY))) // the copy is written by Produce
            made.configs[made.configs_n++] = (new_topic_config){from.configs[i].name, from.configs[i].value};
    add_inherited(x, &from, &made);
    (void)client_create_topic(x->to, made, CLIENT_CREATE_TIMEOUT_MS, true, &r, &c->arena);
    if (r.error_code == KERR_INVALID_CONFIG && drop_tiering(&made))
        cli_warn("the target cluster rejects the topic's configuration: retrying without tiered storage");
    return made;
}

// ---- copying ------------------------------------------------------------------------------------------------------------
// The target's partitions; 0: it does not exist. -1: reported.
static int32_t count_partitions(struct copying *x, const char *name)
{
    uint64_t deadline = client_deadline(x->to);
    for (uint32_t tries = 0; !client_learn_topics(x->to, &name, 1); tries++) {
        const struct client_topic *there = client_topic(x->to, name);
        if (!there || there->error == KERR_UNKNOWN_TOPIC_OR_PARTITION)
            return 0;
        if (!there->error)
            return there->parts_n;
        int16_t error = there->error;
        if (!kerr_retriable(error) || !client_pause(x->to, tries, deadline)) {
            cli_refused(x->c, "topic", name, error, KP_STR_NULL);
            return -1;
        }
    }
    cli_error(x->c, "%s", client_error(x->to));
    return -1;
}

// False: reported.
static bool open_target(struct copying *x, const struct kp_metadata_response_metadata_response_topic *source,
                        const char *name)
{
    struct copy_target *t = &x->target;
    int32_t partitions = count_partitions(x, name);
    if (source->partitions_n <= 0)
        return !cli_error(x->c, "the source topic has no partitions yet");
    if (partitions < 0 || !describe(x->c, x->c->client, source->name, &x->settings))
        return false;
    if (!partitions) {
        x->made = plan(x, name, source->partitions_n);
        t->missing = &x->made;
    }
    t->client = x->to;
    t->topic = name;
    t->source = &x->settings;
    t->source_partitions = source->partitions_n;
    t->source_replicas = client_replicas_of(source);
    t->source_min_insync = client_min_insync_of(&x->settings, t->source_replicas);
    t->partitions = partitions ? partitions : source->partitions_n;
    t->keeps_partitions = t->partitions == t->source_partitions;
    t->advice = "--as NAME for another topic";
    if (client_version(x->c->client, (struct client_to){0}, KEY_APPEND_AT) >= 0) // Kafka holds no mirror
        t->advice =
            "--as NAME for another topic; after a mirror's promotion, `sluice mirror failback` copies "
            "only what is new";
    if (!copy_target_open(t))
        return false;
    if (partitions)
        compare_settings(x, name);
    return true;
}

static int read_source(struct copying *x, const struct client_part *begin, const struct client_part *end,
                       uint32_t n)
{
    struct reader r = {.client = x->c->client,
                       .parts_n = n,
                       .committed = true,
                       .take = take,
                       .take_batch = note_removals,
                       .arg = x,
                       .deleted = note_deleted,
                       .deleted_arg = x};
    r.parts = x->parts = must_array(&x->c->arena, n, sizeof(*r.parts));
    x->removed = must_array(&x->c->arena, n, sizeof(*x->removed));
    for (uint32_t i = 0; i < n; i++) {
        x->removed[i] = begin[i].offset > 0;
        r.parts[i] = (struct reader_part){.topic = begin[i].topic,
                                          .partition = begin[i].partition,
                                          .at = begin[i].offset,
                                          .until = end[i].offset};
    }
    if (x->target.writing) // what the survey has missed, this pass misses too
        omissions_watch(x->c, &r, true);
    int rc = reader_run(&r);
    progress_end();
    return rc;
}

static bool take_later(void *target, const struct reader_record *r)
{
    copy_keys_note_later(target, r->part->partition, &r->r);
    return true;
}

// During the survey compaction may have replaced a key's record by one beyond `end`. Such a key is not absent.
static int read_later(struct copying *x, const struct client_part *end, uint32_t n)
{
    struct client_part *now = must_array(&x->c->arena, n, sizeof(*now));
    struct reader r = {
        .client = x->c->client, .parts = x->parts, .parts_n = n, .take = take_later, .arg = &x->target};
    for (uint32_t i = 0; i < n; i++)
        now[i] =
            (struct client_part){.topic = end[i].topic, .partition = end[i].partition, .time = CLIENT_LATEST};
    int rc = client_list_offsets(r.client, now, n, false);
    for (uint32_t i = 0; i < n && !rc; i++) {
        x->target.keys.source_partial |= now[i].error != 0;
        r.parts[i].at = end[i].offset;
        r.parts[i].until = now[i].error ? 0 : now[i].offset;
    }
    return rc ? rc : reader_run(&r);
}

static int copy_all(struct copying *x, const char *name)
{
    struct cli *c = x->c;
    struct kp_metadata_response m;
    uint32_t n;
    if (!topic_existing(c, c->args->rest, 1, &m))
        return CLI_FAILED;
    x->target.keys.mark = copy_keys_mark_of(m.cluster_id, m.topics[0].name, &m.topics[0].topic_id);
    if (!open_target(x, &m.topics[0], name))
        return CLI_FAILED;
    struct client_part *begin = topic_parts(c, &m, &n), *end = topic_parts(c, &m, &n);
    int rc = topic_ends(c->client, begin, end, n);
    rc = rc ? rc : omissions_committed_ends(c, end, n);
    if (!topic_responded(c, rc) || !topic_known(c, begin, n) || !topic_known(c, end, n))
        return CLI_FAILED;
    // What precedes a corrupt batch is still copied, and the second pass reports the batch.
    rc = read_source(x, begin, end, n);
    if (!rc && copy_keys_any_absent(&x->target))
        rc = read_later(x, end, n);
    x->target.keys.source_partial |= rc || c->failures;
    if ((rc != -EBADMSG && !topic_responded(c, rc)) || !copy_target_begin(&x->target, false))
        return CLI_FAILED;
    bool complete = topic_responded(c, read_source(x, begin, end, n));
    copy_target_end(&x->target, complete);
    if (!complete || x->target.rc)
        return CLI_FAILED;
    out_begin(&c->out, "topic copied_to #records");
    out_text(&c->out, c->args->rest[0]);
    out_text(&c->out, name);
    out_int(&c->out, (int64_t)x->target.w.records);
    out_end(&c->out);
    return cli_status(c);
}

// `theirs`: for the other cluster, which never gets this one's password.
static int copy_with(struct cli *c, struct link_security *theirs)
{
    const char *to = cli_option(c, "to"), *name = cli_option(c, "as");
    struct copying x = {.c = c, .target.c = c};
    char err[512];
    if (!to && !name)
        return cli_wrong(c, "specify a target: --to HOST:PORT or a profile, --as NAME, or both");
    if (!copy_target_options(&x.target) || !conflicts_read_option(c, &x.target.keys.choice))
        return CLI_WRONG;
    if (cli_option(c, "conflicts") && !cli_flag(c, "skip-existing"))
        return cli_wrong(c, "--conflicts needs --skip-existing");
    if (!cli_connect(c))
        return CLI_FAILED;
    const char *brokers = to ? cli_brokers_of(c, to, theirs) : c->brokers;
    if (!brokers)
        return CLI_FAILED;
    if (to)
        (void)snprintf(x.target.where, sizeof(x.target.where), " -%c %s", brokers == to ? 'b' : 'P', to);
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
    copy_target_close(&x.target);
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
