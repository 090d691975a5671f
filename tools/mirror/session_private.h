// A session has a client of each cluster and the state topic. The copier and each command have one.
//
// Functions that return an int suspend, and return 0, or -errno with the session's `error`. That is valid until the fiber suspends.
#ifndef SLUICE_TOOLS_MIRROR_SESSION_PRIVATE_H
#define SLUICE_TOOLS_MIRROR_SESSION_PRIVATE_H

#include "engine/client/parts.h"
#include "tools/mirror/admin_private.h"
#include "tools/mirror/mirror.h"
#include "tools/mirror/spans.h"
#include "tools/mirror/state_private.h"
#include "proto/gen/fetch_request.h"

enum { MIRROR_ERROR_MAX = 1024 };

struct session {
    struct reactor *r;
    struct mirror_config cfg;
    struct client *source, *target;
    struct state state;
    bool target_checked; // it is known to be Sluice
    char error[MIRROR_ERROR_MAX];
};

// ---- session.c -------------------------------------------------------------------------------------------------------
// Connects to nobody yet. mirror_session_close in any case.
int mirror_session_open(struct session *s, struct reactor *r, const struct mirror_config *cfg);
// Returns `rc`, and unless that is 0 copies the error to `err`.
int mirror_session_close(struct session *s, int rc, char *err, size_t cap);
// Return `rc`; unless that is 0, the error is that of the client, with the name of its cluster in front.
int mirror_of_source(struct session *s, int rc);
int mirror_of_target(struct session *s, int rc);
#define MIRROR_FAIL(s, rc, ...) sl_fail((s)->error, sizeof((s)->error), rc, __VA_ARGS__)

// ---- catalog.c -------------------------------------------------------------------------------------------------------
// A topic that the mirror's lists select, in either cluster.
struct catalog_topic {
    const char *name;
    const mirror_topic_metadata *source, *target; // NULL: that cluster has no such topic
    config_list source_settings, target_settings;
    bool mirrored; // the target's topic has this mirror's name
};
struct catalog {
    struct kp_metadata_response source, target;
    struct catalog_topic *topics; // by name
    uint32_t topics_n;
};
// Without `with_source` the source is not contacted, and seems to have no topics. -EXDEV: see addresses.c.
int mirror_catalog_read(struct session *s, bool with_source, struct arena *a, struct catalog *out);
bool mirror_selects_topic(const struct mirror_config *cfg, const char *name);

// Whether the source refuses for good to describe the topic's settings, unlike an error that passes.
bool mirror_settings_denied(const struct catalog_topic *t);
// The settings that the target's topic needs and does not have; all of them for a topic that is to be created, sluice.mirror included.
uint32_t mirror_settings_wanted(const struct mirror_config *cfg, const struct catalog_topic *t,
                                struct arena *a, struct client_setting **out);

// False: the target's topic has no pin yet.
bool mirror_pin_of(const struct session *s, const struct sl_uuid *id, struct arena *a,
                   struct mirror_pin *out);
// NULL if the source's cluster and `topic` (may be NULL) are the pinned ones; otherwise a message.
const char *mirror_pin_broken(const struct mirror_pin *pin, const struct kp_metadata_response *source,
                              const mirror_topic_metadata *topic, struct arena *a);

// ---- addresses.c -----------------------------------------------------------------------------------------------------
// -EXDEV: the target cannot hold a mirror.
int mirror_check_target(struct session *s);
// -EXDEV: source and target are the same, or swapped. It does not suspend.
int mirror_check_addresses(struct session *s, const struct catalog *all);
// The message of MIRROR_NAME_TAKEN. The target's topic may be the original, so it does not suggest deleting that.
const char *mirror_name_taken(const struct session *s, struct arena *a);

// ---- transaction.c ---------------------------------------------------------------------------------------------------
enum owner_ids { OWNER_UNKNOWN, OWNER_PRODUCER_ID, OWNER_BOTH_IDS };
struct mirror_owner {
    enum owner_ids known;
    const char *text; // for mirror_transaction_text; "" if the source does not tell
};
// Fiber. `stable` has a partition's leader and last stable offset. The ids of the transaction that is open there. No request is repeated.
struct mirror_owner mirror_transaction_owner(struct client *source, const struct client_part *stable,
                                             struct arena *a);
const char *mirror_transaction_text(const struct client_part *stable, const char *owner, struct arena *a);

// ---- retention.c -----------------------------------------------------------------------------------------------------
// Changes a result of mirror_settings_wanted so that the copy removes no record sooner than now. Returns the settings that it holds
// back, as "KEY=VALUE KEY=VALUE"; NULL if there are none, or no delay.
const char *mirror_settings_hold(const struct mirror_config *cfg, const struct catalog_topic *t,
                                 struct arena *a, struct client_setting *v, uint32_t *n);
// A plan's warning about a topic, or NULL. `bytes`: of all topics that are to be copied; -1: not known.
const char *mirror_topic_advice(const struct mirror_config *cfg, const struct catalog_topic *t, int64_t bytes,
                                struct arena *a);

// ---- promotion.c -----------------------------------------------------------------------------------------------------
// These read only the state that is loaded.
struct mirror_promotion {
    struct sl_uuid id; // of the topic that was promoted
    struct mirror_cut cut;
    bool deleted; // the target has no topic of that name now, or another one
};
// Whether the source's topic was promoted. The target must have described its topic, if it has one, without an error.
bool mirror_promotion_of(const struct session *s, const struct catalog *all, const struct catalog_topic *t,
                         struct arena *a, struct mirror_promotion *out);
const char *mirror_span_key(struct arena *a, const struct sl_uuid *id, int32_t partition,
                            enum mirror_direction d, uint32_t index);
// False: a record is damaged, and `out` has the spans before it.
bool mirror_spans_load(const struct session *s, const struct mirror_promotion *p, int32_t partition,
                       struct arena *a, struct mirror_spans out[MIRROR_DIRECTIONS]);
// The source's offsets after the cut that were neither fetched nor copied back to it.
int64_t mirror_late_offsets(const struct session *s, const struct mirror_promotion *p, int32_t partition,
                            int64_t source_end, struct arena *a);

// ---- last_record.c ---------------------------------------------------------------------------------------------------
// A fetch of the target's records is first sent as a lookup, which waits for no records. That does not wait for the
// remote store either. So after an empty response it is repeated as one that waits, up to MIRROR_LOOKUP_TRIES in all.
enum { MIRROR_LOOKUP_TRIES = 7 };
static inline void mirror_lookup_wait(struct kp_fetch_request *req)
{
    req->min_bytes = 1;
    req->max_wait_ms = 500;
}

// Committed offsets of a partition of the target: `from` and those after it, without `until`.
struct mirror_range {
    const char *topic;
    struct sl_uuid id;
    int32_t partition, leader;
    int64_t from, until;
};
// *end: the offset behind the range's last record; `from` if it has only fillers. An empty range costs no request.
int mirror_records_end(struct session *s, const struct mirror_range *range, int64_t *end);

// ---- groups.c --------------------------------------------------------------------------------------------------------
struct mirror_group {
    const char *name;
    int32_t coordinator; // at the source; -1: not known
    bool active;         // it has members
};
struct mirror_groups {
    struct mirror_group *v; // by name, each once
    uint32_t n, cap;
};
bool mirror_selects_group(const struct mirror_config *cfg, const char *name);
void mirror_groups_add(struct mirror_groups *groups, struct mirror_group g, struct arena *a);
// Adds the selected groups that a cluster's brokers list, and those that `cfg` names without a `*`, which need not exist. `active` is
// reliable only with `members`. After a failure, which sets client_error, it has the groups of the other brokers.
int mirror_groups_of(struct client *c, const struct mirror_config *cfg, bool members,
                     struct mirror_groups *groups, struct arena *a);
// The same for the source, with `members`.
int mirror_groups_list(struct session *s, struct mirror_groups *groups, struct arena *a);

// A mirror topic whose groups' offsets are saved.
struct mirror_saved_topic {
    const char *name;
    struct sl_uuid id; // on the target
};
struct mirror_saving {
    const struct mirror_saved_topic *topics; // by name
    uint32_t topics_n;
    bool stable; // fails while a transaction has offsets pending
};
// Adds the selected groups that have saved offsets in these topics.
void mirror_groups_saved(struct session *s, const struct mirror_saving *what, struct mirror_groups *groups,
                         struct arena *a);
// Copies the groups' offsets from the source to the state topic. One group's failure does not hold the others back.
int mirror_groups_save(struct session *s, const struct mirror_saving *what,
                       const struct mirror_groups *groups, struct arena *a);

#endif
