// A shard's part in the broker's limit of producer entries, each of which is the state of one idempotent producer in one partition
// (engine/log/format/producer_budget.h). The shard evicts idle entries of its partitions, makes new producers retry while there is no
// room, and reports metrics and warnings. Nothing happens without shard_config.producers. For the shard's thread only.
#ifndef SLUICE_ENGINE_SHARD_PRODUCE_PRODUCER_LIMIT_H
#define SLUICE_ENGINE_SHARD_PRODUCE_PRODUCER_LIMIT_H

#include "engine/shard/shard.h"

struct part;

// Call it on the boot reactor, when all log directories are recovered. Ends the budget's loading, and reports what that has evicted.
void producer_limit_loaded(struct reactor *r, struct producer_budget *b);

// These set up, start and stop the timer that checks the limit once a second.
void producer_limit_init(struct shard *s);
void producer_limit_start(struct shard *s);
void producer_limit_stop(struct shard *s);

// Whether a client's valid batch would overtake one that was refused, and so has to be sent again too. A log takes any sequence from a
// producer that it does not know, and would then reject the earlier batch for good.
bool producer_limit_holds_back(struct part *p, const struct batch_info *b);
// Whether a leader may append this valid batch or marker now. If not, its sender has to try again. Sets ap->crowds if the batch needs a
// new entry near the limit.
bool producer_limit_admits(struct part *p, struct shard_append_part *ap, const struct batch_info *b);
// The same for a follower, which then fetches the batch again later.
bool producer_limit_follows(struct part *p, const struct batch_info *b);

#endif
