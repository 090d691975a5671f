#include "engine/client/parts.h"

#include <stdlib.h>

#include "engine/base/kerr.h"
#include "engine/base/sort.h"
#include "engine/client/trim.h"
#include "proto/gen/delete_records_request.h"
#include "proto/gen/delete_records_response.h"
#include "proto/gen/keys.h"
#include "proto/gen/list_offsets_request.h"
#include "proto/gen/list_offsets_response.h"
#include "proto/gen/offset_for_leader_epoch_request.h"
#include "proto/gen/offset_for_leader_epoch_response.h"

// Asks one broker for sorted partitions of it; sets `error` and `over` of those that the answer names. 0 or -errno.
typedef int (*ask_fn)(struct client *c, int32_t node, struct client_part **p, uint32_t n, bool committed);

static int compare(const struct client_part *a, const struct client_part *b)
{
    int topics = strcmp(a->topic, b->topic);
    return topics ? topics : (a->partition > b->partition) - (a->partition < b->partition);
}

static int by_leader(const void *x, const void *y)
{
    const struct client_part *a = *(struct client_part *const *)x, *b = *(struct client_part *const *)y;
    return a->leader != b->leader ? (a->leader > b->leader) - (a->leader < b->leader) : compare(a, b);
}

static struct client_part *find(struct client_part **p, uint32_t n, struct kp_str topic, int32_t partition)
{
    uint32_t lo = 0, hi = n;
    while (lo < hi) {
        uint32_t mid = (lo + hi) / 2;
        size_t len = strlen(p[mid]->topic);
        int c = memcmp(p[mid]->topic, topic.p, SL_MIN(len, (size_t)topic.n));
        c = c ? c : (len > (size_t)topic.n) - (len < (size_t)topic.n);
        c = c ? c : (p[mid]->partition > partition) - (p[mid]->partition < partition);
        if (c == 0)
            return p[mid];
        if (c < 0)
            lo = mid + 1;
        else
            hi = mid;
    }
    return NULL;
}

static void answered(struct client_part *p, int16_t error)
{
    p->error = error;
    p->over = true;
}

static struct client_trim *trim_of(struct client_part *p)
{
    return SL_CONTAINER_OF(p, struct client_trim, part);
}

// ---- ListOffsets --------------------------------------------------------------------------------------------------
enum { CONSUMER = -1, DEBUGGING_REPLICA = -2 };

// `trims`: the partitions are members of client_trim.
static int ask_as(int32_t replica, bool trims, struct client *c, int32_t node, struct client_part **p,
                  uint32_t n, bool committed)
{
    struct arena a;
    struct kp_list_offsets_response resp;
    struct kp_list_offsets_request req = {.replica_id = replica, .isolation_level = committed};
    arena_init(&a, 0);
    req.topics = arena_array(&a, n, sizeof(*req.topics));
    struct kp_list_offsets_request_list_offsets_partition *parts = arena_array(&a, n, sizeof(*parts));
    SL_ASSERT(req.topics && parts);
    for (uint32_t i = 0; i < n; i++) {
        if (!i || strcmp(p[i]->topic, p[i - 1]->topic) != 0)
            req.topics[req.topics_n++] = (struct kp_list_offsets_request_list_offsets_topic){
                .name = kp_str_of(p[i]->topic), .partitions = &parts[i]};
        req.topics[req.topics_n - 1].partitions_n++;
        parts[i] = (struct kp_list_offsets_request_list_offsets_partition){
            .partition_index = p[i]->partition, .current_leader_epoch = -1, .timestamp = p[i]->time};
    }
    struct client_to to = {.route = CLIENT_LEADER, .node = node};
    int rc = client_ask(c, to, KEY_LIST_OFFSETS, &req, &resp, &a);
    for (int32_t t = 0; !rc && t < resp.topics_n; t++) {
        for (int32_t i = 0; i < resp.topics[t].partitions_n; i++) {
            const struct kp_list_offsets_response_list_offsets_partition_response *r =
                &resp.topics[t].partitions[i];
            struct client_part *part = find(p, n, resp.topics[t].name, r->partition_index);
            if (!part)
                continue;
            answered(part, r->error_code);
            if (r->error_code)
                continue;
            part->offset = r->offset;
            part->time = r->timestamp;
            if (trims)
                trim_of(part)->epoch = r->leader_epoch;
        }
    }
    arena_free(&a);
    return rc;
}

static int ask_offsets(struct client *c, int32_t node, struct client_part **p, uint32_t n, bool committed)
{
    return ask_as(CONSUMER, false, c, node, p, n, committed);
}

static int ask_log_offsets(struct client *c, int32_t node, struct client_part **p, uint32_t n, bool committed)
{
    return ask_as(DEBUGGING_REPLICA, false, c, node, p, n, committed);
}

static int ask_trim_ends(struct client *c, int32_t node, struct client_part **p, uint32_t n, bool committed)
{
    return ask_as(DEBUGGING_REPLICA, true, c, node, p, n, committed);
}

// ---- DeleteRecords --------------------------------------------------------------------------------------------------
static int ask_delete(struct client *c, int32_t node, struct client_part **p, uint32_t n, bool committed)
{
    struct arena a;
    struct kp_delete_records_response resp;
    struct kp_delete_records_request req = {.timeout_ms = 30000};
    arena_init(&a, 0);
    req.topics = arena_array(&a, n, sizeof(*req.topics));
    struct kp_delete_records_request_delete_records_partition *parts = arena_array(&a, n, sizeof(*parts));
    SL_ASSERT(req.topics && parts);
    for (uint32_t i = 0; i < n; i++) {
        if (!i || strcmp(p[i]->topic, p[i - 1]->topic) != 0)
            req.topics[req.topics_n++] = (struct kp_delete_records_request_delete_records_topic){
                .name = kp_str_of(p[i]->topic), .partitions = &parts[i]};
        req.topics[req.topics_n - 1].partitions_n++;
        parts[i] = (struct kp_delete_records_request_delete_records_partition){
            .partition_index = p[i]->partition, .offset = p[i]->offset};
    }
    struct client_to to = {.route = CLIENT_LEADER, .node = node};
    int rc = client_ask(c, to, KEY_DELETE_RECORDS, &req, &resp, &a);
    for (int32_t t = 0; !rc && t < resp.topics_n; t++) {
        for (int32_t i = 0; i < resp.topics[t].partitions_n; i++) {
            const struct kp_delete_records_response_delete_records_partition_result *r =
                &resp.topics[t].partitions[i];
            struct client_part *part = find(p, n, resp.topics[t].name, r->partition_index);
            if (!part)
                continue;
            answered(part, r->error_code);
            if (!r->error_code)
                part->offset = r->low_watermark;
        }
    }
    arena_free(&a);
    return rc;
}

// An end of -1 means that the leader knows no later epoch, and so has no later records.
static int ask_epoch_ends(struct client *c, int32_t node, struct client_part **p, uint32_t n)
{
    struct arena a;
    struct kp_offset_for_leader_epoch_response resp;
    struct kp_offset_for_leader_epoch_request req = {.replica_id = CONSUMER};
    arena_init(&a, 0);
    req.topics = arena_array(&a, n, sizeof(*req.topics));
    struct kp_offset_for_leader_epoch_request_offset_for_leader_partition *parts =
        arena_array(&a, n, sizeof(*parts));
    SL_ASSERT(req.topics && parts);
    for (uint32_t i = 0; i < n; i++) {
        if (!i || strcmp(p[i]->topic, p[i - 1]->topic) != 0)
            req.topics[req.topics_n++] = (struct kp_offset_for_leader_epoch_request_offset_for_leader_topic){
                .topic = kp_str_of(p[i]->topic), .partitions = &parts[i]};
        req.topics[req.topics_n - 1].partitions_n++;
        parts[i] = (struct kp_offset_for_leader_epoch_request_offset_for_leader_partition){
            .partition = p[i]->partition, .current_leader_epoch = -1, .leader_epoch = trim_of(p[i])->epoch};
    }
    struct client_to to = {.route = CLIENT_LEADER, .node = node};
    int rc = client_ask(c, to, KEY_OFFSET_FOR_LEADER_EPOCH, &req, &resp, &a);
    for (int32_t t = 0; !rc && t < resp.topics_n; t++) {
        for (int32_t i = 0; i < resp.topics[t].partitions_n; i++) {
            const struct kp_offset_for_leader_epoch_response_epoch_end_offset *r =
                &resp.topics[t].partitions[i];
            struct client_part *part = find(p, n, resp.topics[t].topic, r->partition);
            if (!part)
                continue;
            answered(part, r->error_code);
            if (r->error_code || r->end_offset < 0)
                continue;
            trim_of(part)->goal = SL_MIN(trim_of(part)->goal, r->end_offset);
            part->offset = SL_MIN(part->offset, r->end_offset);
        }
    }
    arena_free(&a);
    return rc;
}

// DeleteRecords has no leader epoch, so it goes only to a leader that has just stated where the epoch ends.
static int ask_trim(struct client *c, int32_t node, struct client_part **p, uint32_t n, bool committed)
{
    bool has_epochs = false;
    for (uint32_t i = 0; i < n; i++)
        has_epochs |= trim_of(p[i])->epoch >= 0;
    if (!has_epochs)
        return ask_delete(c, node, p, n, committed);
    int rc = ask_epoch_ends(c, node, p, n);
    uint32_t checked = 0;
    for (uint32_t i = 0; i < n; i++) { // they move to the front, in their order
        struct client_part *one = p[i];
        if (!one->over || one->error)
            continue;
        one->over = false;
        one->error = KERR_REQUEST_TIMED_OUT;
        p[i] = p[checked];
        p[checked++] = one;
    }
    return rc || !checked ? rc : ask_delete(c, node, p, checked, committed);
}

// ---- all of them ------------------------------------------------------------------------------------------------------
// Learns the topics of sorted partitions, and each one's leader.
static int find_leaders(struct client *c, struct client_part **p, uint32_t n)
{
    const char **names = calloc(n + 1, sizeof(*names));
    uint32_t names_n = 0;
    SL_ASSERT(names);
    for (uint32_t i = 0; i < n; i++)
        if (!i || strcmp(p[i]->topic, p[i - 1]->topic) != 0)
            names[names_n++] = p[i]->topic;
    int rc = client_learn_topics(c, names, names_n);
    free(names);
    for (uint32_t i = 0; i < n && !rc; i++) {
        const struct client_topic *t = client_topic(c, p[i]->topic);
        bool there = t && !t->error && p[i]->partition >= 0 && p[i]->partition < t->parts_n;
        p[i]->leader = there ? t->leaders[p[i]->partition] : -1;
        if (!there)
            answered(p[i], t && t->error ? t->error : KERR_UNKNOWN_TOPIC_OR_PARTITION);
        else if (p[i]->leader < 0)
            answered(p[i], KERR_LEADER_NOT_AVAILABLE);
        else {
            p[i]->over = false;
            p[i]->error = KERR_REQUEST_TIMED_OUT; // unless an answer names it
        }
    }
    return rc;
}

static bool passes(int16_t error)
{
    return kerr_retriable(error) && error != KERR_UNKNOWN_TOPIC_OR_PARTITION;
}

// Moves what is left to do to the front: how many there are.
static uint32_t keep_open(struct client_part **p, uint32_t n, bool await_leaders)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < n; i++)
        if (!p[i]->over || (passes(p[i]->error) && (await_leaders || p[i]->leader >= 0)))
            p[kept++] = p[i];
    return kept;
}

// -EAGAIN: some leader was lost, and the others have responded.
static int ask_all(struct client *c, struct client_part **p, uint32_t n, ask_fn ask, bool committed)
{
    int lost = 0;
    sl_sort(p, n, sizeof(*p), by_leader);
    for (uint32_t i = 0, k; i < n; i = k) {
        for (k = i + 1; k < n && p[k]->leader == p[i]->leader;)
            k++;
        int rc = ask(c, p[i]->leader, p + i, k - i, committed);
        if (rc == -EAGAIN)
            lost = rc;
        else if (rc)
            return rc;
    }
    return lost;
}

enum { COMMITTED = 1, SKIP_OFFLINE = 2 };

// `parts`: n structs of `size` bytes, each of which begins with a client_part.
static int run(struct client *c, void *parts, size_t size, uint32_t n, ask_fn ask, unsigned flags)
{
    struct client_part **p = calloc(n + 1, sizeof(*p));
    uint64_t deadline = client_deadline(c);
    uint32_t left = n;
    int rc = 0;
    SL_ASSERT(p);
    for (uint32_t i = 0; i < n; i++) {
        p[i] = (struct client_part *)((char *)parts + i * size);
        p[i]->leader = -1;
        p[i]->over = false;
    }
    for (uint32_t tries = 0; left; tries++) {
        for (uint32_t i = 0; i < left; i++)
            p[i]->leader = -1;
        sl_sort(p, left, sizeof(*p), by_leader); // by topic
        rc = find_leaders(c, p, left);
        uint32_t asked = 0;
        for (uint32_t i = 0; i < left && !rc; i++) { // those with a leader first
            if (p[i]->over)
                continue;
            struct client_part *one = p[i];
            p[i] = p[asked];
            p[asked++] = one;
        }
        rc = rc ? rc : ask_all(c, p, asked, ask, flags & COMMITTED);
        left = keep_open(p, left, !(flags & SKIP_OFFLINE));
        if ((rc && rc != -EAGAIN) || (left && !client_pause(c, tries, deadline)))
            break;
    }
    free(p);
    return rc == -EAGAIN ? -ETIMEDOUT : rc;
}

int client_list_offsets(struct client *c, struct client_part *parts, uint32_t n, bool committed)
{
    return run(c, parts, sizeof(*parts), n, ask_offsets, committed ? COMMITTED : 0);
}

int client_peek_offsets(struct client *c, struct client_part *parts, uint32_t n)
{
    return run(c, parts, sizeof(*parts), n, ask_offsets, SKIP_OFFLINE);
}

int client_list_log_offsets(struct client *c, struct client_part *parts, uint32_t n)
{
    return run(c, parts, sizeof(*parts), n, ask_log_offsets, 0);
}

int client_delete_records(struct client *c, struct client_part *parts, uint32_t n)
{
    return run(c, parts, sizeof(*parts), n, ask_delete, 0);
}

int client_trim_list_ends(struct client *c, struct client_trim *trims, uint32_t n)
{
    return run(c, trims, sizeof(*trims), n, ask_trim_ends, 0);
}

int client_trim_delete(struct client *c, struct client_trim *trims, uint32_t n)
{
    return run(c, trims, sizeof(*trims), n, ask_trim, 0);
}
