// Shared by producer_state.c, producer_table.c, producer_budget.c and producer_state_snapshot.c.
#ifndef SLUICE_ENGINE_LOG_FORMAT_PRODUCER_STATE_PRIVATE_H
#define SLUICE_ENGINE_LOG_FORMAT_PRODUCER_STATE_PRIVATE_H

#include "engine/log/format/producer_state.h"

/* Room for one more producer, and if txn for a transaction of it to begin and to complete. 0 or -ENOMEM. */
int producer_state_reserve(struct producer_state *s, bool txn);

/* A new entry of which nothing is known, in reserved room. */
struct producer_entry *producer_state_add(struct producer_state *s, int64_t producer_id);

/* Room for one more entry. 0 or -ENOMEM; after 0 it cannot fail until an entry is added or removed. */
int producer_table_reserve(struct producer_state *s);

/* The entry's index, or s->count. */
uint32_t producer_table_find(const struct producer_state *s, int64_t producer_id);

/* The entry, which the caller is about to change. A new one is added in reserved room. */
struct producer_entry *producer_table_change(struct producer_state *s, int64_t producer_id);

/* The last entry takes its place. */
void producer_table_remove(struct producer_state *s, uint32_t index);

void producer_table_free(struct producer_state *s);

/* A state of the budget, which may be NULL, has gone from so many entries to so many. */
void producer_budget_count(struct producer_budget *b, uint64_t from, uint64_t to);

/* Before an entry is added. While the budget, which may be NULL, is loading, this may remove entries of any of its states. */
void producer_budget_make_room(struct producer_budget *b);

/* Of a state without entries. */
void producer_budget_leave(struct producer_state *s);

void producer_entry_encode(const struct producer_entry *e, uint8_t *p);

/* Keeps the order by first offset, in reserved room. */
void producer_txns_insert(struct producer_txns *x, struct producer_txn t);

/* Adds the newest batch; drops the oldest of five. */
void producer_entry_add_batch(struct producer_entry *e, struct producer_batch b);

bool producer_entry_expired(const struct producer_entry *e, int64_t now_ms, int64_t expiration_ms);

#endif
