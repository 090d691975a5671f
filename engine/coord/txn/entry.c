#include "engine/coord/txn/entry.h"

#include "engine/base/canary.h"

#include <stdlib.h>
#include <string.h>

#include "engine/base/hash.h"
#include "engine/base/sort.h"
#include "engine/base/vec.h"

enum { TOPICS_FEW = 32 };

const char *txn_state_name(enum txn_state s)
{
    static const char *const names[TXN_STATES] = {"Empty",        "Ongoing",        "PrepareCommit",
                                                  "PrepareAbort", "CompleteCommit", "CompleteAbort"};
    return s < TXN_STATES ? names[s] : "Dead";
}

// ---- partitions ---------------------------------------------------------------------------------------------------------
static bool is_named(const struct txn_topic *t, struct kp_str name)
{
    return t->name_len == name.n && !memcmp(t->name, name.p, (size_t)name.n);
}

// Where the topic's place stands in by_name, or would.
static int32_t *slot_of(const struct txn_meta *m, struct kp_str name)
{
    uint32_t mask = m->by_name_cap - 1, i = (uint32_t)sl_hash64(name.p, (size_t)name.n, 0) & mask;
    while (m->by_name[i] >= 0 && !is_named(&m->topics[m->by_name[i]], name))
        i = (i + 1) & mask;
    return &m->by_name[i];
}

static struct txn_topic *topic_find(const struct txn_meta *m, struct kp_str name)
{
    int32_t i = 0;
    if (m->by_name)
        i = *slot_of(m, name);
    else
        while (i < m->topics_n && !is_named(&m->topics[i], name))
            i++;
    return i >= 0 && i < m->topics_n ? &m->topics[i] : NULL;
}

// The last topic is new.
static void by_name_add(struct txn_meta *m)
{
    int32_t from = m->topics_n - 1;
    if (m->topics_n <= TOPICS_FEW)
        return;
    if ((uint32_t)m->topics_n * 2 > m->by_name_cap) {
        m->by_name_cap = SL_MAX(m->by_name_cap * 4, 4u * TOPICS_FEW);
        free(m->by_name);
        m->by_name = malloc(m->by_name_cap * sizeof(*m->by_name));
        if (!m->by_name)
            sl_panic("coordinator: out of memory for a transaction's topics");
        memset(m->by_name, 0xff, m->by_name_cap * sizeof(*m->by_name));
        from = 0;
    }
    for (int32_t i = from; i < m->topics_n; i++)
        *slot_of(m, (struct kp_str){m->topics[i].name, m->topics[i].name_len}) = i;
}

static int32_t part_at(const struct txn_topic *t, int32_t partition)
{
    return SL_LOWER_BOUND(int32_t, i, t->n, t->parts[i] < partition);
}

bool txn_has(const struct txn_meta *m, struct kp_str topic, int32_t partition)
{
    const struct txn_topic *t = topic_find(m, topic);
    int32_t i = t ? part_at(t, partition) : 0;
    return t && i < t->n && t->parts[i] == partition;
}

static struct txn_topic *topic_make(struct txn_meta *m, struct kp_str name)
{
    struct txn_topic *t = topic_find(m, name);
    if (t)
        return t;
    if (!VEC_ROOM(m->topics, m->topics_n, m->topics_cap))
        sl_panic("coordinator: out of memory for a transaction's topics");
    t = &m->topics[m->topics_n++];
    *t = (struct txn_topic){.name = malloc((size_t)name.n + 1), .name_len = name.n};
    if (!t->name)
        sl_panic("coordinator: out of memory for a topic's name");
    memcpy(t->name, name.p, (size_t)name.n);
    t->name[name.n] = 0;
    by_name_add(m);
    return t;
}

static void part_add(struct txn_meta *m, struct kp_str topic, int32_t partition)
{
    struct txn_topic *t = topic_make(m, topic);
    int32_t i = part_at(t, partition);
    if (!VEC_ROOM(t->parts, t->n, t->cap))
        sl_panic("coordinator: out of memory for a transaction's partitions");
    memmove(&t->parts[i + 1], &t->parts[i], (size_t)(t->n - i) * sizeof(*t->parts));
    t->parts[i] = partition;
    t->n++;
}

void txn_clear_parts(struct txn_meta *m)
{
    for (int32_t i = 0; i < m->topics_n; i++) {
        free(m->topics[i].name);
        free(m->topics[i].parts);
    }
    free(m->topics);
    free(m->by_name);
    m->topics = NULL;
    m->by_name = NULL;
    m->topics_n = m->topics_cap = 0;
    m->by_name_cap = 0;
}

// ---- life ---------------------------------------------------------------------------------------------------------------
void txn_new(struct txn_meta *m, int64_t pid)
{
    *m = (struct txn_meta){
        .pid = pid, .prev_pid = -1, .next_pid = -1, .epoch = -1, .last_epoch = -1, .start_ms = -1};
}

void txn_free(struct txn_meta *m)
{
    txn_clear_parts(m);
}

bool txn_used_once(const struct txn_meta *m)
{
    bool ended = m->state == TXN_COMPLETE_COMMIT || m->state == TXN_COMPLETE_ABORT;
    bool changed_over = m->prev_pid >= 0 && m->prev_pid != m->pid;
    return !changed_over && m->epoch <= (ended && m->version >= 2 ? 1 : 0);
}

// Every change takes note of the producer id that was in force before it.
static void turn_to(struct txn_meta *m, enum txn_state s, int64_t now)
{
    m->prev_pid = m->pid;
    m->state = s;
    m->updated_ms = SL_MAX(now, m->updated_ms);
}

static struct txn_step refused(int16_t error)
{
    return (struct txn_step){.error = error};
}

// ---- InitProducerId -------------------------------------------------------------------------------------------------------
// Whether the producer is the one that the entry knows: by its present id, or by the one before if its epochs were used up and
// it has not heard the answer. A new entry knows nobody, and believes any claim (KIP-360); see idle.c.
static bool known(const struct txn_meta *m, const struct txn_claim *c)
{
    return c->pid < 0 || m->epoch < 0 || c->pid == m->pid ||
           (c->pid == m->prev_pid && c->epoch >= TXN_LAST_EPOCH);
}

static struct txn_step initialized(struct txn_meta *m, int32_t timeout_ms, int64_t now)
{
    turn_to(m, TXN_EMPTY, now);
    m->timeout_ms = timeout_ms;
    m->start_ms = -1;
    m->next_pid = -1;
    txn_clear_parts(m);
    return (struct txn_step){.write = true};
}

struct txn_step txn_init(struct txn_meta *m, const struct txn_claim *c, int32_t timeout_ms, int64_t fresh,
                         int64_t now)
{
    bool claims = c->pid >= 0, same = c->epoch == m->epoch;
    bool retry = claims && c->epoch == m->last_epoch && m->state != TXN_ONGOING;
    SL_ASSERT(!txn_undecided(m) && fresh >= 0);
    if (!known(m, c) || (claims && m->epoch >= 0 && !same && !retry))
        return refused(KERR_PRODUCER_FENCED);
    m->has_fenced |= !claims && m->epoch >= 0;
    if (m->state == TXN_ONGOING)
        return refused(KERR_CONCURRENT_TRANSACTIONS);
    if (m->epoch >= TXN_LAST_EPOCH) {
        int16_t last = claims ? m->epoch : -1;
        struct txn_step s = initialized(m, timeout_ms, now);
        m->pid = fresh;
        m->epoch = 0;
        m->last_epoch = last;
        return s;
    }
    if (claims && m->epoch >= 0 && !same) // again: the first answer was lost
        return initialized(m, timeout_ms, now);
    m->last_epoch = claims ? m->epoch : -1;
    m->epoch = m->epoch < 0 ? SL_CANARY_FIRST_EPOCH : (int16_t)(m->epoch + 1);
    return initialized(m, timeout_ms, now);
}

// ---- partitions are added ---------------------------------------------------------------------------------------------------
int16_t txn_may_add(const struct txn_meta *m, const struct txn_claim *c)
{
    SL_ASSERT(!txn_undecided(m));
    if (c->pid != m->pid)
        return KERR_INVALID_PRODUCER_ID_MAPPING;
    return c->epoch == m->epoch ? KERR_NONE : KERR_PRODUCER_FENCED;
}

bool txn_add(struct txn_meta *m, struct kp_str topic, int32_t partition, int8_t version, int64_t now)
{
    SL_ASSERT(!txn_undecided(m));
    if (m->state == TXN_ONGOING && txn_has(m, topic, partition))
        return false;
    if (m->state != TXN_ONGOING) {
        SL_ASSERT(!m->topics_n);
        turn_to(m, TXN_ONGOING, now);
        m->start_ms = m->updated_ms;
    } else {
        turn_to(m, TXN_ONGOING, now);
    }
    m->version = version;
    part_add(m, topic, partition);
    return true;
}

int16_t txn_verify(const struct txn_meta *m, const struct txn_claim *c, struct kp_str topic,
                   int32_t partition)
{
    if (txn_undecided(m))
        return KERR_CONCURRENT_TRANSACTIONS;
    int16_t e = txn_may_add(m, c);
    if (e)
        return e;
    return m->state == TXN_ONGOING && txn_has(m, topic, partition) ? KERR_NONE : KERR_TRANSACTION_ABORTABLE;
}

bool txn_note_refusal(struct txn_meta *m, const struct txn_claim *c, int64_t now)
{
    return m->state == TXN_ONGOING && !txn_may_add(m, c) &&
           txn_add(m, KP_STR_LIT(TXN_REFUSAL_TOPIC), TXN_REFUSAL_PARTITION, m->version, now);
}

// ---- the end ------------------------------------------------------------------------------------------------------------------
// The decision. With version 2 it raises the epoch: markers carry the new one.
static struct txn_step prepare(struct txn_meta *m, bool commit, int8_t version, int64_t fresh, int64_t now)
{
    if (version >= 2) {
        m->last_epoch = m->epoch;
        m->next_pid = m->epoch >= TXN_LAST_EPOCH ? fresh : -1;
        m->epoch = (int16_t)SL_MIN(m->epoch + 1, INT16_MAX);
    }
    m->version = version;
    turn_to(m, commit ? TXN_PREPARE_COMMIT : TXN_PREPARE_ABORT, now);
    if (m->start_ms < 0)
        m->start_ms = m->updated_ms;
    return (struct txn_step){.write = true};
}

// A client may not abort after its commit has failed, and read_committed consumers would wait for the timeout.
static struct txn_step end_open(struct txn_meta *m, bool commit, int8_t version, int64_t fresh, int64_t now)
{
    bool denied = commit && txn_has(m, KP_STR_LIT(TXN_REFUSAL_TOPIC), TXN_REFUSAL_PARTITION);
    struct txn_step s = prepare(m, commit && !denied, version, fresh, now);
    s.error = denied ? KERR_TRANSACTION_ABORTABLE : KERR_NONE;
    return s;
}

static struct txn_step end_v1(struct txn_meta *m, const struct txn_claim *c, bool commit, int8_t version,
                              int64_t now)
{
    int16_t e = txn_may_add(m, c);
    if (e)
        return refused(e);
    if (m->state == TXN_ONGOING)
        return end_open(m, commit, version, -1, now);
    bool again = m->state == (commit ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT);
    return refused(again ? KERR_NONE : KERR_INVALID_TXN_STATE);
}

// The coordinator aborted at the last epoch, when no request had brought a producer id (KAFKA-20090). Its producer's abort does.
static struct txn_step change_over(struct txn_meta *m, int64_t fresh, int64_t now)
{
    turn_to(m, m->state, now);
    m->pid = fresh;
    m->epoch = 0;
    return (struct txn_step){.write = true};
}

// Version 2. The epoch tells a retry, which is one behind, from the end of another transaction. An abort of nothing succeeds.
static struct txn_step end_v2(struct txn_meta *m, const struct txn_claim *c, bool commit, int64_t fresh,
                              int64_t now)
{
    bool turned = c->pid == m->prev_pid && c->pid != m->pid && c->epoch >= TXN_LAST_EPOCH && !m->epoch;
    bool complete = m->state == TXN_COMPLETE_COMMIT || m->state == TXN_COMPLETE_ABORT;
    bool retry = complete && (turned || c->epoch == m->epoch - 1);
    if (c->pid != m->pid && !turned)
        return refused(KERR_INVALID_PRODUCER_ID_MAPPING);
    if (!retry && (turned || c->epoch != m->epoch))
        return refused(KERR_PRODUCER_FENCED);
    if (retry && commit && m->state == TXN_COMPLETE_ABORT)
        return refused(
            KERR_TRANSACTION_ABORTABLE); // a timeout ended it: its producer may go on after an abort
    if (retry && !commit && m->state == TXN_COMPLETE_ABORT && m->epoch > TXN_LAST_EPOCH && fresh >= 0)
        return change_over(m, fresh, now);
    if (retry)
        return refused(commit == (m->state == TXN_COMPLETE_COMMIT) ? KERR_NONE : KERR_INVALID_TXN_STATE);
    if (m->state == TXN_ONGOING)
        return end_open(m, commit, 2, fresh, now);
    if (commit)
        return refused(KERR_INVALID_TXN_STATE);
    m->start_ms = -1; // no partition was added: the transaction begins and ends now
    return prepare(m, false, 2, fresh, now);
}

struct txn_step txn_end(struct txn_meta *m, const struct txn_claim *c, bool commit, int8_t version,
                        int64_t fresh, int64_t now)
{
    SL_ASSERT(!txn_undecided(m));
    return version >= 2 ? end_v2(m, c, commit, fresh, now) : end_v1(m, c, commit, version, now);
}

void txn_fence(struct txn_meta *m, int8_t version, int64_t now)
{
    SL_ASSERT(m->state == TXN_ONGOING);
    if (version < 2) {
        m->epoch = (int16_t)SL_MIN(m->epoch + 1, INT16_MAX);
        m->last_epoch = -1;
    }
    (void)prepare(m, false, version, -1, now);
}

void txn_complete(struct txn_meta *m, int64_t now)
{
    SL_ASSERT(txn_undecided(m));
    turn_to(m, m->state == TXN_PREPARE_COMMIT ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT, now);
    if (m->next_pid >= 0) {
        m->pid = m->next_pid;
        m->epoch = 0;
    }
    m->next_pid = -1;
    txn_clear_parts(m);
}
