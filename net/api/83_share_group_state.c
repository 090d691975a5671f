// Other brokers send the share coordinator (engine/coord/share/state.h) these requests:
// InitializeShareGroupState (key 83), ReadShareGroupState (84), WriteShareGroupState (85, versions 0-1),
// DeleteShareGroupState (86) and ReadShareGroupStateSummary (87, versions 0-1). Each partition is handled
// for itself.
#include "net/api/groups.h"
#include "net/share/state_call.h"
#include "net/share/state_messages.h"

struct state {
    struct share_ask *asks;
    uint32_t n;
};

// False: the connection is closed.
static bool make_room(struct req *r, struct state *st, size_t n)
{
    if (n > GROUP_ASKS_MAX || !net_image(r->net)) {
        req_close(r, "too many share partitions in a request");
        return false;
    }
    st->asks = req_alloc_array(r, n, sizeof(*st->asks));
    r->state = st;
    return true;
}

// A handler's two halves. The statements run for each partition `p` of the message, with `s` its struct share_state.
#define ASK(r, name, answer, ...)                                                                            \
    struct state *st = req_alloc(r, sizeof(*st));                                                            \
    struct kp_##name##_request m;                                                                            \
    size_t n = 0;                                                                                            \
    if (!REQ_DECODE(r, &m, name##_request))                                                                  \
        return;                                                                                              \
    for (int32_t i = 0; i < m.topics_n; i++)                                                                 \
        n += (size_t)m.topics[i].partitions_n;                                                               \
    if (!make_room(r, st, n))                                                                                \
        return;                                                                                              \
    for (int32_t i = 0; i < m.topics_n && m.group_id.n; i++)                                                 \
        for (int32_t k = 0; k < m.topics[i].partitions_n; k++) {                                             \
            __auto_type p = &m.topics[i].partitions[k];                                                      \
            struct share_state s = {.topic = m.topics[i].topic_id, .partition = p->partition};               \
            __VA_ARGS__;                                                                                     \
            st->asks[st->n++] = (struct share_ask){.api = r->key, .group = m.group_id, .in = s};             \
        }                                                                                                    \
    share_ask_all(r, st->asks, st->n, true, answer)

#define ANSWER(r, name, ...)                                                                                 \
    const struct state *st = r->state;                                                                       \
    struct kp_##name##_response out = {.results = req_alloc_array(r, st->n, sizeof(*out.results))};          \
    __typeof__(out.results->partitions) p = req_alloc_array(r, st->n, sizeof(*p));                           \
    for (uint32_t i = 0; i < st->n; i++, p++) {                                                              \
        const struct share_ask *a = &st->asks[i];                                                            \
        __attribute__((unused)) const struct share_state s = a->error ? (struct share_state){0} : a->out;    \
        if (!i || !sl_uuid_eq(&a->in.topic, &a[-1].in.topic))                                                \
            out.results[out.results_n++] =                                                                   \
                (__typeof__(*out.results)){.topic_id = a->in.topic, .partitions = p};                        \
        out.results[out.results_n - 1].partitions_n++;                                                       \
        p->partition = a->in.partition;                                                                      \
        p->error_code = a->error;                                                                            \
        p->error_message = kp_str_of(a->error && !a->message ? kerr_text(a->error) : a->message);            \
        __VA_ARGS__;                                                                                         \
    }                                                                                                        \
    REQ_RESPOND(r, &out, name##_response)

static void initialized(struct req *r)
{
    ANSWER(r, initialize_share_group_state, {});
}

static void start_initialize(struct req *r)
{
    ASK(r, initialize_share_group_state, initialized, {
        s.state_epoch = p->state_epoch;
        s.start = p->start_offset;
    });
}

static void was_read(struct req *r)
{
    ANSWER(r, read_share_group_state, {
        p->state_epoch = s.state_epoch;
        p->start_offset = s.start;
        p->state_batches_n = (int32_t)s.batches_n;
        SHARE_BATCHES_COPY(&r->arena, p->state_batches, s.batches, s.batches_n);
    });
}

static void start_read(struct req *r)
{
    ASK(r, read_share_group_state, was_read, {
        s.leader_epoch = p->leader_epoch;
        s.previous = ((struct share_previous){p->previous_epoch >= 0, p->previous_epoch, p->previous_end});
    });
}

static void written(struct req *r)
{
    ANSWER(r, write_share_group_state, {});
}

static void start_write(struct req *r)
{
    ASK(r, write_share_group_state, written, {
        s.state_epoch = p->state_epoch;
        s.leader_epoch = p->leader_epoch;
        s.start = p->start_offset;
        s.complete = p->delivery_complete_count;
        s.batches_n = (uint32_t)p->state_batches_n;
        SHARE_BATCHES_COPY(&r->arena, s.batches, p->state_batches, s.batches_n);
    });
}

static void deleted(struct req *r)
{
    ANSWER(r, delete_share_group_state, {});
}

static void start_delete(struct req *r)
{
    ASK(r, delete_share_group_state, deleted, {});
}

static void summed_up(struct req *r)
{
    ANSWER(r, read_share_group_state_summary, {
        p->state_epoch = s.state_epoch;
        p->leader_epoch = s.leader_epoch;
        p->start_offset = s.start;
        p->delivery_complete_count = p->error_code ? -1 : s.complete;
    });
}

static void start_summary(struct req *r)
{
    ASK(r, read_share_group_state_summary, summed_up, {});
}

const struct api_handler api_initialize_share_group_state = {.key = 83, .start = start_initialize};
const struct api_handler api_read_share_group_state = {.key = 84, .start = start_read};
const struct api_handler api_write_share_group_state = {.key = 85, .max = 1, .start = start_write};
const struct api_handler api_delete_share_group_state = {.key = 86, .start = start_delete};
const struct api_handler api_read_share_group_state_summary = {.key = 87, .max = 1, .start = start_summary};
