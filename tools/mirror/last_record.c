// This file finds the last record within a range of a mirror topic's offsets on the target. The range may end in *fillers*, the markers
// that cover unused offsets, so the log end does not show where the copied records end.
//
// A log can be read only forwards, and the range may hold days of records or thousands of fillers. So the search bisects: it reads from
// the middle until it meets a record, which raises the lower bound, or reaches the upper bound, which then drops to the middle. Offsets
// that were deleted meanwhile are passed over. Any other error, or a fetch that makes no progress, fails the search.
#include "engine/base/kerr.h"
#include "engine/client/parts.h"
#include "tools/mirror/batches.h"
#include "tools/mirror/session_private.h"
#include "proto/gen/keys.h"

enum { FETCH_BYTES = 256 << 10 };

struct search {
    struct client *client;
    const struct mirror_range *range;
    struct arena arena; // of one response
    struct mirror_scratch scratch;
    int64_t end; // the offset after the last record seen so far; at first the range's start
};

static int refused(struct search *s, int16_t error)
{
    return mirror_refused(s->client, "reading the last records of topic", s->range->topic, error,
                          KP_STR_NULL);
}

// Fetches from `offset`. An empty response is retried with a wait, since the records may be in the remote store.
static int fetch(struct search *s, int64_t offset, struct kp_fetch_response_partition_data *out)
{
    struct client_to leader = {.route = CLIENT_NODE, .node = s->range->leader, .no_retry = true};
    struct kp_fetch_request_fetch_partition part;
    struct kp_fetch_request_fetch_topic topic = {.topic = kp_str_of(s->range->topic),
                                                 .topic_id = s->range->id,
                                                 .partitions = &part,
                                                 .partitions_n = 1};
    struct kp_fetch_request req;
    struct kp_fetch_response resp;
    kp_fetch_request_fetch_partition_init(&part);
    part.partition = s->range->partition;
    part.fetch_offset = offset;
    part.partition_max_bytes = FETCH_BYTES;
    kp_fetch_request_init(&req);
    req.topics = &topic;
    req.topics_n = 1;
    for (int tries = 0; tries < MIRROR_LOOKUP_TRIES; tries++) {
        arena_reset(&s->arena);
        if (client_ask(s->client, leader, KEY_FETCH, &req, &resp, &s->arena))
            return -EAGAIN;
        if (resp.responses_n != 1 || resp.responses->partitions_n != 1)
            return refused(s, KERR_REQUEST_TIMED_OUT);
        *out = *resp.responses->partitions;
        if (out->error_code || out->records.n > 0)
            break;
        mirror_lookup_wait(&req);
    }
    return 0;
}

// Records below the log start are gone, so the search continues there.
static int pass_deleted(struct search *s, int64_t *at)
{
    struct client_part start = {
        .topic = s->range->topic, .partition = s->range->partition, .time = CLIENT_EARLIEST};
    int rc = client_list_offsets(s->client, &start, 1, false);
    if (rc || start.error || start.offset <= *at)
        return rc ? rc : refused(s, KERR_OFFSET_NOT_AVAILABLE);
    *at = start.offset;
    return 0;
}

// Reads one response from offset *at on, and advances *at past its batches.
static int read_some(struct search *s, int64_t *at)
{
    struct kp_fetch_response_partition_data response = {0};
    struct mirror_walk w = {.response = &response, .scratch = &s->scratch, .arena = &s->arena};
    int64_t before = *at;
    int rc = fetch(s, *at, &response);
    if (rc)
        return rc;
    if (response.error_code)
        return response.error_code == KERR_OFFSET_OUT_OF_RANGE ? pass_deleted(s, at)
                                                               : refused(s, response.error_code);
    while (*at < s->range->until && mirror_walk_next(&w) == 1) {
        *at = SL_MAX(*at, batch_info_last_offset(&w.info) + 1);
        if (mirror_walk_visible(&w) && w.info.base_offset < s->range->until)
            s->end = SL_MIN(*at, s->range->until);
    }
    return *at > before ? 0 : refused(s, KERR_OFFSET_NOT_AVAILABLE);
}

int mirror_records_end(struct session *session, const struct mirror_range *range, int64_t *end)
{
    struct search s = {.client = session->target, .range = range, .end = range->from};
    int64_t none_from = range->until; // no record has this offset, or a later one
    int rc = 0;
    arena_init(&s.arena, 0);
    // The first read begins at the start, because most ranges are short or have only fillers.
    for (int64_t from = s.end; !rc && s.end < none_from; from = s.end + (none_from - s.end) / 2) {
        int64_t at = from;
        while (!rc && at < none_from && s.end <= from)
            rc = read_some(&s, &at);
        if (at >= none_from)
            none_from = SL_MAX(from, s.end);
    }
    arena_free(&s.arena);
    mirror_scratch_free(&s.scratch);
    *end = s.end;
    return mirror_of_target(session, rc);
}
