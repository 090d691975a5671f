// See deletions.h.
#include "tests/sim/cluster/plots/deletions.h"

#include <errno.h>
#include <stdio.h>

#include "engine/base/bytes.h"
#include "engine/base/must.h"
#include "engine/base/point.h"
#include "engine/log/format/removed_file.h"
#include "proto/gen/delete_topics_request.h"
#include "proto/gen/delete_topics_response.h"

#define JOURNAL_PATH "/data/sluice.journal.d"
enum { PATH_BYTES = 200, TOPICS = 4 };
static const char *const NAMES[TOPICS] = {"t", "u", "v", "w"};

// Records stay in the journal, and deleted topics on the disk.
static const char *const KEEPING[] = {"sluice.writeback.age.ms", "600000", "log.segment.delete.delay.ms",
                                      "3600000", NULL};

// ---- the operator, and crashes ------------------------------------------------------------------------------------------------
// Of the first `n` of NAMES, in one request.
static struct stage_call *begin_deletion(struct stage *s, int32_t node, int32_t n)
{
    struct kp_delete_topics_request *request = must_array(&s->arena, 1, sizeof(*request));
    *request =
        (struct kp_delete_topics_request){.topic_names = must_array(&s->arena, TOPICS, sizeof(struct kp_str)),
                                          .topic_names_n = n,
                                          .timeout_ms = 2000};
    for (int32_t i = 0; i < n; i++)
        request->topic_names[i] = kp_str_of(NAMES[i]);
    return stage_begin_ask(s, node, KEY_DELETE_TOPICS, 5, request,
                           must_array(&s->arena, 1, sizeof(struct kp_delete_topics_response)));
}

static void delete_first(struct stage *s, int32_t node)
{
    (void)stage_await_answer(begin_deletion(s, node, 1));
    STAGE_AWAIT(s, !stage_topic(s, "t"), "t is not deleted");
}

static struct {
    const char *name;
    uint32_t left;
} awaited;

static void on_point(const char *name)
{
    awaited.left -= awaited.left && !strcmp(name, awaited.name);
}

static bool has_passed(void *arg)
{
    (void)arg;
    return !awaited.left;
}

static void run_to_point(struct stage *s, const char *name, uint32_t times)
{
    awaited.name = name;
    awaited.left = times;
    sl_point_hook = on_point;
    if (!sim_run(s->r->w, 300 * SEC, has_passed, NULL))
        run_fail(s->r, "%s is not reached", name);
    sl_point_hook = NULL;
}

static void crash(struct stage *s)
{
    (run_below(s->r, 2) ? stage_kill : stage_power_cut)(s, 1);
}

// ---- node 1's files -----------------------------------------------------------------------------------------------------------
struct search {
    struct sim_host *host;
    const char *suffix;
    uint8_t crc[4]; // as a batch has it
    bool found;
};

static void search_file(void *arg, const char *file, uint64_t size)
{
    struct search *x = arg;
    if (!strstr(file, x->suffix))
        return;
    uint8_t *bytes = must_calloc(size, 1);
    int64_t n = sim_disk_read(x->host, file, 0, bytes, size);
    x->found |= n > 0 && memmem(bytes, (size_t)n, x->crc, sizeof(x->crc));
    free(bytes);
}

// How many of the topic's acknowledged batches the files with that suffix have.
static uint32_t count_batches(struct stage *s, const char *dir, const char *suffix, const char *topic)
{
    uint32_t count = 0;
    for (const struct stage_ack *a = s->acks; a < s->acks + s->acks_n; a++) {
        struct search x = {.host = stage_node(s, 1)->host, .suffix = suffix};
        be32_store(x.crc, a->crc);
        if (!strcmp(a->topic, topic))
            sim_disk_walk(x.host, dir, search_file, &x);
        count += x.found;
    }
    return count;
}

static const char *kept_path(const char *topic, const struct sl_uuid *id, char out[PATH_BYTES])
{
    char text[SL_UUID_TEXT_LEN + 1];
    sl_uuid_to_text(id, text);
    (void)snprintf(out, PATH_BYTES, "/data/%s-0.%s-delete", topic, text);
    return out;
}

// `sluice topic restore` would find all its records. Returns the note.
static struct removed_file expect_kept(struct stage *s, const char *topic, const struct sl_uuid *id,
                                       uint32_t records)
{
    char dir[PATH_BYTES];
    char path[2 * PATH_BYTES];
    char text[REMOVED_FILE_MAX];
    struct removed_file note = {0};
    struct sim_host *host = stage_node(s, 1)->host;
    (void)snprintf(path, sizeof(path), "/data/%s-0", topic);
    STAGE_AWAIT(s, sim_disk_size(host, path) == -ENOENT, "%s stays", path);
    (void)snprintf(path, sizeof(path), "%s/" DELETED_FILE, kept_path(topic, id, dir));
    int64_t n = sim_disk_read(host, path, 0, text, sizeof(text));
    if (n < 0 || removed_file_parse(text, (size_t)n, &note) || note.partitions != 1)
        run_fail(s->r, "%s is missing or wrong", path);
    uint32_t stored = count_batches(s, dir, ".log", topic);
    if (note.high_watermark != records || stored != records)
        run_fail(s->r, "%s has %u of %u records, and the high watermark %lld", dir, stored, records,
                 (long long)note.high_watermark);
    return note;
}

// ---- a crash ------------------------------------------------------------------------------------------------------------------
// It comes between the fence of one log and its new name, when others have not been reached. The next start may crash too.
static void crash_in_deletion(struct stage *s, const char *nodes)
{
    struct sl_uuid ids[TOPICS];
    s->settings = KEEPING;
    stage_up(s, nodes);
    for (int i = 0; i < TOPICS; i++) {
        stage_create(s, NAMES[i], "1", "1");
        stage_write(s, NAMES[i]);
        ids[i] = stage_topic(s, NAMES[i])->id;
    }
    SL_ASSERT(
        !sim_disk_create(stage_node(s, 1)->host, "/data/w-0/" DELETED_FILE)); // as from an earlier deletion
    struct stage_call *call = begin_deletion(s, 1, TOPICS);
    run_to_point(s, "deletion-fenced", 1 + run_below(s->r, 2));
    if (run_below(s->r, 3) == 2) // or in the middle of the next log
        sim_run(s->r->w, run_below(s->r, 1500) * (MS / 1000), NULL, NULL);
    crash(s);
    (void)stage_await_answer(call);
    for (uint32_t n = run_below(s->r, 3); n; n--) {
        stage_start(s, 1);
        sim_run(s->r->w, run_below(s->r, 20000) * (MS / 1000), NULL, NULL);
        crash(s);
    }
    stage_up(s, "1");
    for (int i = 0; i < TOPICS; i++)
        (void)expect_kept(s, NAMES[i], &ids[i], 2);
}

void plot_crash_in_deletion(struct stage *s)
{
    s->c.standalone = true;
    crash_in_deletion(s, "1");
}

void plot_node_crashes_in_deletion(struct stage *s)
{
    crash_in_deletion(s, "41");
}

// The operator kills the broker and gives a deleted topic's directory its old name, to keep it from being removed.
void plot_deleted_directory_returns(struct stage *s)
{
    char dir[PATH_BYTES];
    s->c.standalone = true;
    s->settings = KEEPING;
    stage_up(s, "1");
    stage_create(s, "t", "1", "1");
    (void)kept_path("t", &stage_topic(s, "t")->id, dir);
    delete_first(s, 1);
    stage_pass(s, SEC);
    stage_kill(s, 1);
    SL_ASSERT(!sim_disk_rename(stage_node(s, 1)->host, dir, "/data/t-0"));
    stage_up(s, "1");
    stage_pass(s, SEC);
    if (sim_disk_size(stage_node(s, 1)->host, "/data/t-0") < 0)
        run_fail(s->r, "a directory of no topic is deleted");
}

// The high watermark that its start finds is older than its last records.
void plot_only_replica_misses_deletion(struct stage *s)
{
    s->settings = KEEPING;
    stage_up(s, "412");
    stage_create(s, "t", "1", "1");
    stage_write(s, "t");
    const struct sl_uuid id = stage_topic(s, "t")->id;
    crash(s);
    delete_first(s, 2);
    stage_up(s, "1");
    if (!expect_kept(s, "t", &id, 2).leader)
        run_fail(s->r, "the only replica's end is not verified");
}

// ---- the journal --------------------------------------------------------------------------------------------------------------
static void begin_quiet_broker(struct stage *s)
{
    static const char *const SETTINGS[] = {"sluice.writeback.age.ms", "600000",
                                           "log.retention.check.interval.ms", "5000", NULL};
    s->settings = SETTINGS;
    s->c.standalone = s->one_reactor = true;
    stage_up(s, "1");
    stage_create(s, "u", "1", "1");
    stage_create(s, "t", "1", "1");
}

static void expect_erased(struct stage *s)
{
    if (!count_batches(s, JOURNAL_PATH, ".journal", "t"))
        run_fail(s->r, "the records were never in the journal");
    stage_pass(s, 290 * SEC);
    if (count_batches(s, JOURNAL_PATH, "", "t"))
        run_fail(s->r, "the journal's directory has removed records");
}

// The records first expire, and later ones are deleted with their topic. Then the disk rests, and the other topic outlasts a crash.
void plot_journal_forgets(struct stage *s)
{
    begin_quiet_broker(s);
    if (run_below(s->r, 2))
        stage_set_config(s, "t", "write.caching", "true");
    for (uint32_t n = run_below(s->r, 40); n; n--) // up to a few files
        stage_write(s, "t");
    stage_pass(s, SEC);
    stage_write(s, "u");
    stage_set_config(s, "t", "retention.bytes", "0");
    STAGE_AWAIT(s, stage_ends(s, 1, "t").log_start == s->acks_n - 2, "nothing expires");
    stage_set_config(s, "t", "retention.bytes", "-1");
    expect_erased(s);
    stage_write(s, "t");
    stage_write(s, "u");
    delete_first(s, 1);
    expect_erased(s);
    uint64_t commits = stage_metric(s, 1, METRIC_COMMIT_GROUPS);
    uint64_t written = sim_world_stats(s->r->w)->bytes_written;
    stage_pass(s, 400 * SEC);
    if (commits != stage_metric(s, 1, METRIC_COMMIT_GROUPS) ||
        sim_world_stats(s->r->w)->bytes_written - written >= 64 << 10)
        run_fail(s->r, "an idle broker does not come to rest");
    stage_write(s, "u");
    crash(s);
    stage_up(s, "1");
    stage_verify(s, "u");
}

void plot_full_disk_forgets(struct stage *s)
{
    begin_quiet_broker(s);
    delete_first(s, 1);
    stage_pass(s, 5 * SEC);
    sim_disk_fill_drive(stage_node(s, 1)->host, 0, 0);
    expect_erased(s);
    crash(s);
    sim_disk_fill_drive(stage_node(s, 1)->host, 0, UINT64_MAX);
    stage_up(s, "1");
    stage_verify(s, "u");
}

// The other topic's records were only in the file that is being erased.
void plot_crash_in_erasure(struct stage *s)
{
    begin_quiet_broker(s);
    delete_first(s, 1);
    stage_pass(s, 170 * SEC);
    stage_write(s, "u");
    run_to_point(s, "journal-erasing", 1);
    sim_run(s->r->w, run_below(s->r, 2000) * (MS / 1000), NULL, NULL);
    crash(s);
    stage_up(s, "1");
    stage_verify(s, "u");
}
