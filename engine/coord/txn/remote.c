// See remote.h.
#include "engine/coord/txn/remote.h"

#include "proto/gen/keys.h"

enum { MARKERS_MS = 30000 };

void remote_begin(struct remote_markers *m, int32_t broker, const struct coord_txn *t, uint32_t room,
                  struct arena *a)
{
    *m = (struct remote_markers){.call = {.node = broker,
                                          .api = KEY_WRITE_TXN_MARKERS,
                                          .req = &m->request,
                                          .resp = &m->response,
                                          .arena = a,
                                          .timeout_ms = MARKERS_MS},
                                 .request = {.markers = &m->marker, .markers_n = 1},
                                 .marker = {.producer_id = t->producer_id,
                                            .producer_epoch = t->epoch,
                                            .transaction_result = t->kind == COORD_TXN_COMMIT,
                                            .coordinator_epoch = t->coordinator_epoch,
                                            .transaction_version = t->version}};
    m->marker.topics = arena_zalloc(a, room * sizeof(*m->marker.topics));
    m->next = arena_array(a, room, sizeof(*m->next));
    if (!m->marker.topics || !m->next)
        sl_panic("coordinator: out of memory for a transaction's markers");
}

void remote_add(struct remote_markers *m, struct kp_str topic, int32_t partition)
{
    struct kp_write_txn_markers_request_writable_txn_marker *k = &m->marker;
    if (!k->topics_n || !kp_str_eq(k->topics[k->topics_n - 1].name, topic)) {
        k->topics[k->topics_n].name = topic;
        k->topics[k->topics_n++].partition_indexes = m->next;
    }
    k->topics[k->topics_n - 1].partition_indexes_n++;
    *m->next++ = partition;
}

int16_t remote_error(const struct remote_markers *m, struct kp_str topic, int32_t partition)
{
    const struct kp_write_txn_markers_response_writable_txn_marker_result *got = m->response.markers;
    if (m->call.err || m->response.markers_n != 1)
        return KERR_NETWORK_EXCEPTION;
    for (int32_t i = 0; i < got->topics_n; i++) {
        if (!kp_str_eq(got->topics[i].name, topic))
            continue;
        for (int32_t k = 0; k < got->topics[i].partitions_n; k++)
            if (got->topics[i].partitions[k].partition_index == partition)
                return got->topics[i].partitions[k].error_code;
    }
    return KERR_UNKNOWN_SERVER_ERROR;
}
