// An existing topic is checked against the options that were given, because a run must not report settings
// that it did not have. Pure.
#ifndef SLUICE_BENCH_LOAD_EXISTING_H
#define SLUICE_BENCH_LOAD_EXISTING_H

#include "bench/load/plan.h"
#include "engine/client/admin.h"

// Both return 0, or -EINVAL with `err` naming the key, what the topic has, and the remedy.
int existing_check_size(const struct plan *p, const char *topic, uint32_t partitions, uint32_t replicas,
                        char *err, size_t cap);
int existing_check_configs(const struct plan *p, const char *topic, const config_list *found, char *err,
                           size_t cap);

// Appends "key=value,..." of the topic's own settings, and of those that decide what an acknowledgement means.
void existing_settings(const config_list *found, struct sbuf *out);

// Whether a broker syncs a record to disk before it acknowledges it, as far as the topic's settings say.
enum existing_sync { SYNC_UNKNOWN, SYNC_YES, SYNC_NO, SYNC_PARTLY };
enum existing_sync existing_sync(const config_list *found);

// The same for all topics of a load. It begins as zeros.
struct existing_syncs {
    enum existing_sync all;
    uint32_t topics;
    char which[256]; // the writes that are synced, as "a, the transactions of b"; a long list ends in "..."
};
// `sync` is SYNC_PARTLY if only the topic's transactions are synced.
void existing_syncs_add(struct existing_syncs *s, const char *topic, enum existing_sync sync);

// Whether retention or compaction can remove records that are up to so old.
bool existing_may_expire(const config_list *found, int64_t age_ms);

bool existing_compacts(const config_list *found);
bool existing_replaces_timestamps(const config_list *found);

// Appends the settings of `common` whose keys `own` lacks, then those of `own`. Both are "key=value,...", or empty.
void existing_merge(const char *common, const char *own, struct sbuf *out);

#endif
