// __transaction_state has a record for each change of an id, and a tombstone when it has expired.
#include "engine/coord/txn/txns.h"

#include "engine/base/bytes.h"
#include "engine/coord/groups/group.h"
#include "proto/gen/transaction_log_key.h"
#include "proto/gen/transaction_log_value.h"

#include <errno.h>

enum { TXN_RECORD = 0 };

typedef struct kp_transaction_log_value_partitions_schema part_list;

void txns_emit(struct txn_entry *e)
{
    struct txns *ts = e->of;
    const struct txn_meta *m = &e->m;
    struct kp_transaction_log_key key = {.transactional_id = txn_id(e)};
    struct kp_transaction_log_value v;
    kp_transaction_log_value_init(&v);
    int16_t version = txns_version(ts) > 0;
    v.producer_id = m->pid;
    if (version) {
        v.previous_producer_id = m->prev_pid;
        v.next_producer_id = m->next_pid;
        v.client_transaction_version = (int16_t)m->version;
        v.has_fenced = m->has_fenced;
    }
    v.producer_epoch = m->epoch;
    v.transaction_timeout_ms = m->timeout_ms;
    v.transaction_status = (int8_t)m->state;
    v.transaction_last_update_timestamp_ms = m->updated_ms;
    v.transaction_start_timestamp_ms = m->start_ms;
    v.transaction_partitions_n = m->state == TXN_EMPTY ? -1 : m->topics_n;
    if (m->topics_n)
        v.transaction_partitions =
            arena_zalloc(&ts->x->sink.arena, (size_t)m->topics_n * sizeof(*v.transaction_partitions));
    if (m->topics_n && !v.transaction_partitions)
        sl_panic("coordinator: out of memory for a transaction's record");
    for (int32_t i = 0; i < m->topics_n; i++)
        v.transaction_partitions[i] = (part_list){.topic = {m->topics[i].name, m->topics[i].name_len},
                                                  .partition_ids = m->topics[i].parts,
                                                  .partition_ids_n = m->topics[i].n};
    coord_split(ts->x); // it is true by itself: in a batch of its own it may be of any size
    if (coord_emit_txn(ts->x, &e->mark, TXN_RECORD, &key, version, &v))
        sl_panic("coordinator: the record of a transactional id cannot be encoded");
}

// ---- replay ---------------------------------------------------------------------------------------------------------------
static int apply(struct txns *ts, struct kp_str id, const struct kp_transaction_log_value *v, int16_t version)
{
    struct txn_entry *e = txns_make(ts, id, v->producer_id);
    struct txn_meta *m = &e->m;
    if (v->transaction_status < 0 || v->transaction_status >= TXN_STATES || v->producer_id < 0)
        return -EBADMSG;
    txn_clear_parts(m);
    m->state = TXN_EMPTY;
    for (int32_t i = 0; i < v->transaction_partitions_n; i++) {
        const part_list *t = &v->transaction_partitions[i];
        for (int32_t k = 0; k < t->partition_ids_n && t->topic.n > 0; k++) {
            (void)txn_add(m, t->topic, t->partition_ids[k], 0, 0);
            m->state = TXN_ONGOING; // while they are added
        }
    }
    m->pid = v->producer_id;
    m->prev_pid = v->previous_producer_id;
    m->next_pid = v->next_producer_id;
    m->epoch = v->producer_epoch;
    m->last_epoch = -1; // not in the record
    m->timeout_ms = v->transaction_timeout_ms;
    m->state = (enum txn_state)v->transaction_status;
    m->version = (int8_t)v->client_transaction_version;
    m->start_ms = v->transaction_start_timestamp_ms;
    m->updated_ms = v->transaction_last_update_timestamp_ms;
    m->has_fenced = version ? v->has_fenced : !txn_used_once(m); // version 0 has no tagged fields
    // The log's order is that of the changes. One from the future counts from now; the load's end takes the busy ones out.
    txns_idle(e, ts->x->expiry_ms - SL_MIN(SL_MAX(m->updated_ms, INT64_C(0)), ts->x->expiry_ms));
    return 0;
}

void txns_emit_gone(struct txn_entry *e)
{
    struct kp_transaction_log_key key = {.transactional_id = txn_id(e)};
    coord_split(e->of->x);
    if (coord_emit_txn(e->of->x, &e->mark, TXN_RECORD, &key, 0, NULL))
        sl_panic("coordinator: a key that cannot be encoded");
}

int txns_replay(void *co, const struct coord_record *r)
{
    const struct kp_message *k = kp_message_find(KP_KIND_TXN_KEY, TXN_RECORD);
    const struct kp_message *v = kp_message_find(KP_KIND_TXN_VALUE, TXN_RECORD);
    struct kp_transaction_log_key key;
    struct kp_transaction_log_value value;
    struct txns *ts = co;
    struct arena a;
    if ((int16_t)be16_load(r->key.p) != TXN_RECORD) // of a later Kafka
        return 0;
    arena_init(&a, 0);
    int rc = k->decode(&key, r->key.p + 2, (size_t)r->key.n - 2, 0, &a) < 0 ? -EBADMSG : 0;
    if (!rc && r->value.n < 0) {
        struct txn_entry *e = txns_find(ts, key.transactional_id);
        if (e)
            txns_forget(e);
    } else if (!rc) {
        rc = r->value.n < 2 || v->decode(&value, r->value.p + 2, (size_t)r->value.n - 2,
                                         (int16_t)be16_load(r->value.p), &a) < 0
                 ? -EBADMSG
                 : 0;
        if (!rc && group_text_ok(key.transactional_id))
            rc = apply(ts, key.transactional_id, &value, (int16_t)be16_load(r->value.p));
    }
    arena_free(&a);
    return rc;
}
