// See full_disks.h. Topic "t" has one segment, and the retention check and the delete delay take longer than any plot.
#include "tests/sim/cluster/plots/full_disks.h"

#include <stdio.h>

#include "proto/gen/delete_records_request.h"
#include "proto/gen/delete_records_response.h"

static const char *const SETTINGS[] = {"log.retention.check.interval.ms", "3600000",
                                       "log.segment.delete.delay.ms", "3600000", NULL};

// A clock that is behind would take the records for too young.
static void prepare(struct stage *s)
{
    s->settings = SETTINGS;
    s->c.lag_ms = 60000;
    for (int32_t id = 1; id <= STAGE_CONTROLLER; id++) {
        stage_node(s, id)->metadata_drive = true;
        sim_host_clock(stage_node(s, id)->host, 0, 0);
    }
}

static void begin(struct stage *s)
{
    prepare(s);
    stage_up(s, "4123");
    stage_create(s, "t", "123", "2");
    for (uint32_t n = run_below(s->r, 4); n; n--)
        stage_write(s, "t");
}

// Logs have space allocated ahead, so a new one is what finds a disk full.
static void fill(struct stage *s, int32_t id)
{
    char node[] = {(char)('0' + id), 0};
    char topic[16];
    snprintf(topic, sizeof(topic), "new-%s", node);
    disks_fill(&s->c, stage_node(s, id), DISK_DATA, true);
    if (!stage_create_at(s, "1", topic, node, "1"))
        run_fail(s->r, "%s is not created", topic);
}

static void add_size(void *bytes, const char *path, uint64_t size)
{
    if (strstr(path, "/t-0/") && strstr(path, ".log"))
        *(uint64_t *)bytes += size;
}

static uint64_t segment_bytes(struct stage *s, int32_t id)
{
    uint64_t bytes = 0;
    sim_disk_walk(stage_node(s, id)->host, "/data", add_size, &bytes);
    return bytes;
}

// A real segment would have left enough space for the node to recover.
static void await_freed(struct stage *s, int32_t id)
{
    STAGE_AWAIT(s, !segment_bytes(s, id), "node %d keeps deleted records on its full disk", id);
    disks_fill(&s->c, stage_node(s, id), DISK_DATA, false);
}

static void trim_all(struct stage *s)
{
    struct kp_delete_records_request_delete_records_partition part = {.offset = -1};
    struct kp_delete_records_request_delete_records_topic topic = {
        .name = KP_STR_LIT("t"), .partitions = &part, .partitions_n = 1};
    struct kp_delete_records_request request = {.topics = &topic, .topics_n = 1, .timeout_ms = 2500};
    struct kp_delete_records_response m;
    STAGE_AWAIT(s,
                stage_ask(s, stage_leader(s, "t"), KEY_DELETE_RECORDS, 2, &request, &m) &&
                    !m.topics[0].partitions[0].error_code,
                "DeleteRecords fails");
}

static void await_whole(struct stage *s)
{
    stage_set_config(s, "t", "retention.ms", "-1");
    stage_await_sets(s, "t", "123", "");
    s->acks_n = 0;
    stage_verify(s, "t");
}

// Node 3 gets a record that it does not know to be committed, because node 2 lacks it.
static void fill_above_high_watermark(struct stage *s)
{
    stage_outrun(s, "t");
    int64_t end = stage_ends(s, 1, "t").appended_end;
    STAGE_AWAIT(s, stage_ends(s, 3, "t").durable_end == end, "node 3 does not fetch");
    fill(s, 3);
    stage_await_sets(s, "t", "12", "");
    SL_ASSERT(stage_ends(s, 3, "t").high_watermark < end);
}

void plot_full_follower_is_behind(struct stage *s)
{
    begin(s);
    fill_above_high_watermark(s);
    stage_cut(s, 1, "2", false);
    int64_t end = stage_ends(s, 1, "t").appended_end;
    STAGE_AWAIT(s, stage_ends(s, 1, "t").high_watermark == end, "node 2 does not catch up");
    for (uint32_t n = run_below(s->r, 3); n; n--)
        stage_write(s, "t");
    trim_all(s);
    await_freed(s, 3);
    await_whole(s);
}

void plot_retention_for_full_follower(struct stage *s)
{
    begin(s);
    fill(s, 3);
    stage_await_sets(s, "t", "12", "");
    stage_set_config(s, "t", "retention.ms", "1");
    await_freed(s, 3);
    await_whole(s);
}

void plot_retention_on_full_disk(struct stage *s)
{
    prepare(s);
    stage_up(s, "41");
    stage_create(s, "t", "1", "1");
    fill(s, 1);
    if (run_chance(s->r, 1, 2))
        trim_all(s);
    else
        stage_set_config(s, "t", "retention.ms", "1");
    await_freed(s, 1);
    stage_set_config(s, "t", "retention.ms", "-1");
    stage_write(s, "t");
}

// The high watermark stands still below the ends of nodes 1 and 3, and node 2 gets no space before node 3 has.
void plot_all_full_with_tails(struct stage *s)
{
    begin(s);
    fill_above_high_watermark(s);
    fill(s, 2);
    stage_await_sets(s, "t", "1", "2");
    stage_cut(s, 1, "2", false);
    fill(s, 1);
    stage_pass(s, STAGE_SESSION_MS * MS);
    stage_set_config(s, "t", "retention.ms", "1");
    await_freed(s, 3);
    await_freed(s, 2);
    await_freed(s, 1);
    await_whole(s);
}
