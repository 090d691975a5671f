// See restore_offsets.h.
#include "tools/cli/commands/restore_offsets.h"

#include <inttypes.h>

#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/client/parts.h"
#include "engine/config/mirror_setting.h"
#include "tools/mirror/append.h"
#include "tools/mirror/batches.h"
#include "tools/mirror/records.h"
#include "proto/gen/keys.h"
#include "tools/cli/progress.h"

#define NAME_PREFIX "restore."
enum { REQUEST_BYTES = 1 << 20, REQUEST_BATCHES = 1024 };

typedef struct kp_append_at_request_batch entry;
typedef struct kp_append_at_response_partition response;

// ---- the topic ------------------------------------------------------------------------------------------------------------
const char *restore_mirror_name(struct cli *c)
{
    return arena_text(&c->arena, NAME_PREFIX "%" PRId64, reactor_wall_ms(reactor_current()));
}

static int promote(const struct restore_mirror *m, bool validate_only, alter_result *out)
{
    const struct client_setting setting = {MIRROR_TOPIC_KEY,
                                           arena_text(&m->c->arena, MIRROR_PROMOTE "%s", m->name)};
    const struct config_change change = {
        {.route = CLIENT_CONTROLLER}, RESOURCE_TOPIC, m->topic, &setting, 1, validate_only};
    return client_alter_configs(m->c->client, change, out, &m->c->arena);
}

const char *restore_mirror_obstacle(const struct restore_mirror *m, new_topic planned)
{
    struct cli *c = m->c;
    created_topic created;
    alter_result altered;
    if (client_version(c->client, (struct client_to){0}, KEY_APPEND_AT) == -EPROTONOSUPPORT)
        return "the brokers cannot append at given offsets";
    if (client_create_topic(c->client, planned, CLIENT_CREATE_TIMEOUT_MS, true, &created, &c->arena) ||
        promote(m, true, &altered))
        return cli_text(c, kp_str_of(client_error(c->client)));
    if (created.error_code)
        return arena_text(&c->arena, "the controller refuses a topic with " MIRROR_TOPIC_KEY " (%s)",
                          created.error_message.n > 0 ? cli_text(c, created.error_message)
                                                      : kerr_name(created.error_code));
    if (altered.error_code == KERR_TOPIC_AUTHORIZATION_FAILED)
        return "that needs AlterConfigs on the topic";
    return NULL;
}

// Without the delay the topic leaves no directories, which would have the same names as the original's but for the id.
void restore_mirror_say_unfinished(const struct restore_mirror *m)
{
    cli_error(
        m->c,
        "topic %s is an unfinished restore, which refuses producers and cannot be continued. "
        "The original's directories expire in a log directory: move them to rescue/ first. If all are "
        "there, and no restore is running, delete the topic "
        "with `sluice topic alter %s file.delete.delay.ms=0 && sluice topic delete %s`, and begin anew. "
        "To keep what it has instead, see docs/RECOVERY.md",
        m->topic, m->topic, m->topic);
}

bool restore_mirror_check_existing(const struct restore_mirror *m)
{
    struct cli *c = m->c;
    const struct config_query q = {
        .type = RESOURCE_TOPIC, .name = m->topic, .keys = CONFIG_KEYS(MIRROR_TOPIC_KEY)};
    config_list list;
    if (client_describe_configs(c->client, q, &list, &c->arena))
        return !cli_error(c, "%s", client_error(c->client));
    const char *name = cli_text(c, config_list_value(&list, MIRROR_TOPIC_KEY));
    if (!name || strncmp(name, NAME_PREFIX, strlen(NAME_PREFIX)) != 0)
        return true;
    restore_mirror_say_unfinished(m);
    return false;
}

// ---- requests -------------------------------------------------------------------------------------------------------------
// A broker that has yet to hear of the creation or the promotion sees another setting.
static bool may_pass(int16_t error)
{
    return kerr_retriable(error) || error == KERR_POLICY_VIOLATION;
}

// Sends `what` to the partition's leader until it succeeds or conflicts. A repetition of what was stored conflicts.
static bool ask(const struct restore_mirror *m, struct mirror_append what, response *out, struct arena *a)
{
    struct client *client = m->c->client;
    int32_t index = what.partition.index;
    uint64_t deadline = client_deadline(client);
    int rc = 0;
    for (uint32_t tries = 0;; tries++) {
        rc = tries || !client_topic(client, m->topic) ? client_learn_topics(client, &m->topic, 1) : 0;
        const struct client_topic *t = rc ? NULL : client_topic(client, m->topic);
        *out = (response){.error_code = KERR_LEADER_NOT_AVAILABLE, .error_message = KP_STR_NULL};
        if (t && !t->error && index < t->parts_n && t->leaders[index] >= 0) {
            what.topic_id = t->id;
            what.leader = t->leaders[index];
            rc = mirror_append_at(client, what, out, a);
        }
        if (!out->error_code || out->error_code == KERR_OFFSET_OUT_OF_RANGE)
            return true;
        if (!may_pass(out->error_code) || !client_pause(client, tries, deadline))
            break;
    }
    progress_end();
    if (rc)
        return !cli_error(m->c, "partition %d: %s", index, client_error(client));
    return !cli_refused(m->c, "partition", arena_text(a, "%s-%d", m->topic, index), out->error_code,
                        out->error_message);
}

// ---- one partition --------------------------------------------------------------------------------------------------------
struct filling {
    const struct restore_mirror *m;
    const struct deleted_log *l;
    int64_t end;       // of the target's log, as last heard
    int64_t committed; // there
    uint64_t records;
    bool failed;
    // The batches that are not acknowledged yet, in `arena`.
    struct kp_records batches[REQUEST_BATCHES];
    uint32_t batches_n;
    size_t bytes;
    struct arena arena;
    struct mirror_scratch scratch;
};

static int64_t end_of(struct kp_records batch)
{
    return batch_base_offset(batch.p) + batch_last_offset_delta(batch.p) + 1;
}

// The entries that take the log from where it ends to `upto`. If it is there already, one entry waits until that is committed.
static struct kp_append_at_request_partition entries_for(struct filling *f, int64_t upto)
{
    entry *v = must_array(&f->arena, (size_t)f->batches_n + 1, sizeof(*v));
    int64_t at = f->end;
    int32_t n = 0;
    for (uint32_t i = 0; i < f->batches_n; i++) {
        if (end_of(f->batches[i]) <= at)
            continue;
        v[n++] = (entry){.expected_end = at, .records = f->batches[i], .skip_to = -1};
        at = end_of(f->batches[i]);
    }
    if (!n || at < upto)
        v[n++] = (entry){.expected_end = at, .records = {.n = -1}, .skip_to = SL_MAX(at, upto)};
    return (struct kp_append_at_request_partition){.index = f->l->partition, .batches = v, .batches_n = n};
}

// The end that a conflict reports may not be committed, so the batches stay until a request has succeeded.
static bool flush(struct filling *f, int64_t upto)
{
    struct cli *c = f->m->c;
    uint64_t deadline = client_deadline(c->client);
    for (uint32_t tries = 0;; tries++) {
        response r;
        struct mirror_append what = {.mirror = f->m->name, .partition = entries_for(f, upto)};
        if (!ask(f->m, what, &r, &f->arena))
            return false;
        f->end = r.end_offset;
        if (!r.error_code)
            break;
        if (f->end < f->committed || (tries > 1 && !client_pause(c->client, tries, deadline)))
            return !cli_error(c, "partition %d: the log's end has moved to offset %" PRId64 " unexpectedly",
                              f->l->partition, f->end);
    }
    f->committed = upto;
    for (uint32_t i = 0; i < f->batches_n; i++)
        f->records += (uint64_t)batch_record_count(f->batches[i].p);
    progress_show(c, f->records, 0);
    f->batches_n = 0;
    f->bytes = 0;
    arena_free(&f->arena);
    arena_init(&f->arena, 0);
    return true;
}

static int recompress(struct mirror_walk *w, unsigned codec)
{
    struct record_iter it;
    int rc = mirror_walk_records(w, &it);
    if (rc)
        return rc;
    size_t n = (size_t)(it.end - it.p);
    size_t cap = compress_bound(codec, n);
    uint8_t *out = must_have(arena_alloc(w->arena, BATCH_HEADER_SIZE + cap));
    memcpy(out, w->batch, BATCH_HEADER_SIZE);
    ssize_t size =
        compress_all(&w->scratch->pack, codec, COMPRESS_LEVEL_DEFAULT, it.p, n, out + BATCH_RECORDS, cap);
    if (size < 0)
        return (int)size;
    batch_set_attributes(out, (uint16_t)((w->info.attributes & ~BATCH_ATTR_CODEC_MASK) | codec));
    batch_set_length(out, (int32_t)size + BATCH_MIN_LENGTH);
    batch_seal(out);
    w->batch = out;
    return batch_parse(out, batch_size(out), &w->info);
}

static bool take_batch(void *arg, const uint8_t *batch, const struct batch_info *b)
{
    struct filling *f = arg;
    int codec = f->m->codec;
    if (f->batches_n == REQUEST_BATCHES || (f->batches_n && f->bytes + b->size > REQUEST_BYTES))
        f->failed = !flush(f, end_of(f->batches[f->batches_n - 1]));
    if (f->failed)
        return false;
    struct mirror_walk w = {.scratch = &f->scratch, .arena = &f->arena, .info = *b};
    w.batch = memcpy(must_have(arena_alloc(&f->arena, b->size)), batch, b->size);
    int rc = b->base_offset < f->l->note.log_start ? mirror_walk_trim(&w, f->l->note.log_start) : 0;
    if (!rc && codec >= 0 && (unsigned)codec != batch_attr_codec(b->attributes))
        rc = recompress(&w, (unsigned)codec);
    if (rc) {
        f->failed = true;
        return !cli_error(f->m->c, "partition %d: rewriting the batch at offset %" PRId64 ": %s",
                          f->l->partition, b->base_offset, strerror(-rc));
    }
    mirror_batch_detach(w.batch);
    f->batches[f->batches_n++] = (struct kp_records){.p = w.batch, .n = (int32_t)w.info.size};
    f->bytes += w.info.size;
    return true;
}

// There are only fillers below the start, so no record depends on this. A topic that is only compacted refuses it.
static void trim(const struct restore_mirror *m, const struct deleted_log *l)
{
    struct client_part p = {.topic = m->topic, .partition = l->partition, .offset = l->note.log_start};
    int rc = p.offset ? client_delete_records(m->c->client, &p, 1) : 0;
    if (rc || (p.error && p.error != KERR_POLICY_VIOLATION))
        cli_warn("partition %d starts with unused offsets below %" PRId64 ", which could not be deleted: %s",
                 l->partition, l->note.log_start, rc ? client_error(m->c->client) : kerr_name(p.error));
}

bool restore_mirror_fill(const struct restore_mirror *m, const struct deleted_log *l,
                         struct deleted_counts *counts)
{
    struct filling *f = must_calloc(1, sizeof(*f));
    f->m = m;
    f->l = l;
    arena_init(&f->arena, 0);
    *counts = deleted_log_read_batches(m->c, l, take_batch, f);
    bool filled = !f->failed && flush(f, deleted_log_end(l));
    progress_end();
    if (filled)
        trim(m, l);
    counts->committed = f->records;
    arena_free(&f->arena);
    mirror_scratch_free(&f->scratch);
    free(f);
    return filled;
}

// Producers do not retry the error of a leader that has not heard of the promotion yet.
bool restore_mirror_promote(const struct restore_mirror *m, int32_t partitions)
{
    struct cli *c = m->c;
    alter_result altered;
    if (promote(m, false, &altered))
        return !cli_error(c, "%s", client_error(c->client));
    if (altered.error_code)
        return !cli_refused(c, "topic", m->topic, altered.error_code, altered.error_message);
    entry read_end = {.expected_end = -1, .records = {.n = -1}, .skip_to = -1};
    bool open = true;
    for (int32_t i = 0; i < partitions && open; i++) {
        response r;
        struct mirror_append what = {.partition = {.index = i, .batches = &read_end, .batches_n = 1}};
        open = ask(m, what, &r, &c->arena);
    }
    return open;
}
