// A session has a client of each cluster, and the loaded state topic. The copier and each command have one. This header also declares the
// helpers that they share, by file.
//
// Terms: a *pin* is the saved cluster id and topic id of a copy's source. A *cut* is the offset at which a promoted partition's copied
// records end. *Spans* (spans.h) map records that were copied after a promotion. A *filler* is a marker that covers unused offsets.
//
// Functions that return an int suspend, and return 0, or -errno with a message in the session's `error`. Fibers share that buffer, so the
// message is valid only until the fiber suspends.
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
    bool target_checked; // the target is known to be Sluice
    char error[MIRROR_ERROR_MAX];
};

// ---- session.c -------------------------------------------------------------------------------------------------------
// Creates the clients, without connecting. The caller must call mirror_session_close, also after a failure.
int mirror_session_open(struct session *s, struct reactor *r, const struct mirror_config *cfg);
// Frees the session. Returns `rc`, and unless that is 0 copies the session's error to `err`.
int mirror_session_close(struct session *s, int rc, char *err, size_t cap);
// These return `rc`. Unless it is 0, they set the session's error to the client's, with "source: " or "target: " in front.
int mirror_of_source(struct session *s, int rc);
int mirror_of_target(struct session *s, int rc);
// Sets the session's error, and returns `rc`.
#define MIRROR_FAIL(s, rc, ...) sl_fail((s)->error, sizeof((s)->error), rc, __VA_ARGS__)

// ---- catalog.c -------------------------------------------------------------------------------------------------------
// A topic that the mirror's lists select, in either cluster.
struct catalog_topic {
    const char *name;
    const mirror_topic_metadata *source, *target; // NULL: that cluster has no such topic
    config_list source_settings, target_settings;
    bool mirrored; // the target's topic has sluice.mirror set to this mirror's name
};
// The metadata of both clusters, and the mirror's topics in them.
struct catalog {
    struct kp_metadata_response source, target;
    struct catalog_topic *topics; // sorted by name
    uint32_t topics_n;
};
// Reads the catalog. Without `with_source` the source is not contacted, and seems to have no topics. Returns -EXDEV if the target is not
// Sluice, or if the two clusters are the same or swapped.
int mirror_catalog_read(struct session *s, bool with_source, struct arena *a, struct catalog *out);
bool mirror_selects_topic(const struct mirror_config *cfg, const char *name);

// Whether the source permanently refuses to describe the topic's settings, as opposed to a transient error.
bool mirror_settings_denied(const struct catalog_topic *t);
// Sets *out to the settings that the target's topic needs and does not have, and returns their number. A topic that is still to be
// created needs all of them, sluice.mirror included.
uint32_t mirror_settings_wanted(const struct mirror_config *cfg, const struct catalog_topic *t,
                                struct arena *a, struct client_setting **out);

// Reads the pin of the target's topic `id` from the loaded state. Returns false if there is none yet.
bool mirror_pin_of(const struct session *s, const struct sl_uuid *id, struct arena *a,
                   struct mirror_pin *out);
// Returns NULL if the source's cluster and `topic` (may be NULL) are the pinned ones; otherwise a message for the operator.
const char *mirror_pin_broken(const struct mirror_pin *pin, const struct kp_metadata_response *source,
                              const mirror_topic_metadata *topic, struct arena *a);

// ---- addresses.c -----------------------------------------------------------------------------------------------------
// Returns -EXDEV if the target does not support AppendAt, and so is not Sluice.
int mirror_check_target(struct session *s);
// Returns -EXDEV if source and target are the same cluster, or are swapped. It does not suspend.
int mirror_check_addresses(struct session *s, const struct catalog *all);
// The message of MIRROR_NAME_TAKEN. The target's topic may be the original, so it does not suggest deleting that.
const char *mirror_name_taken(const struct session *s, struct arena *a);

// ---- transaction.c ---------------------------------------------------------------------------------------------------
enum owner_ids { OWNER_UNKNOWN, OWNER_PRODUCER_ID, OWNER_BOTH_IDS };
// The producer that an open transaction belongs to.
struct mirror_owner {
    enum owner_ids known; // which of producer id and transactional id were found
    const char *text;     // those ids, for mirror_transaction_text; "" if none was found
};
// Fiber. Looks up the owner of the transaction that is open at a partition's last stable offset. `stable` has that offset and the
// partition's leader. No request is retried.
struct mirror_owner mirror_transaction_owner(struct client *source, const struct client_part *stable,
                                             struct arena *a);
// Returns the operator's message about that transaction.
const char *mirror_transaction_text(const struct client_part *stable, const char *owner, struct arena *a);

// ---- retention.c -----------------------------------------------------------------------------------------------------
// Changes `v` and `n`, a result of mirror_settings_wanted, so that the copy removes no record sooner than it does now. Returns the
// settings that are held back, as "KEY=VALUE KEY=VALUE"; NULL if there are none, or retention.delay.ms is 0.
const char *mirror_settings_hold(const struct mirror_config *cfg, const struct catalog_topic *t,
                                 struct arena *a, struct client_setting *v, uint32_t *n);
// Returns a warning about a topic for `sluice mirror plan`, or NULL. `bytes` is the size of all topics to be copied; -1: not known.
const char *mirror_topic_advice(const struct mirror_config *cfg, const struct catalog_topic *t, int64_t bytes,
                                struct arena *a);

// ---- promotion.c -----------------------------------------------------------------------------------------------------
// These functions read only the loaded state, and do not suspend.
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
// Loads a partition's spans in both directions. Returns false if a record is corrupt; `out` then has the spans before that record.
bool mirror_spans_load(const struct session *s, const struct mirror_promotion *p, int32_t partition,
                       struct arena *a, struct mirror_spans out[MIRROR_DIRECTIONS]);
// Counts the source's offsets after the cut that were neither fetched to the target nor copied back from it.
int64_t mirror_late_offsets(const struct session *s, const struct mirror_promotion *p, int32_t partition,
                            int64_t source_end, struct arena *a);

// ---- last_record.c ---------------------------------------------------------------------------------------------------
// A fetch that looks up the target's records is first sent without a wait. Such a fetch does not wait for the remote store either, and
// may return nothing. It is then changed by mirror_lookup_wait and repeated, up to MIRROR_LOOKUP_TRIES times in all.
enum { MIRROR_LOOKUP_TRIES = 7 };
static inline void mirror_lookup_wait(struct kp_fetch_request *req)
{
    req->min_bytes = 1;
    req->max_wait_ms = 500;
}

// A range of committed offsets in a partition of the target. `until` is exclusive.
struct mirror_range {
    const char *topic;
    struct sl_uuid id;
    int32_t partition, leader;
    int64_t from, until;
};
// Sets *end to the offset after the range's last record, or to `from` if the range has only fillers. An empty range costs no request.
int mirror_records_end(struct session *s, const struct mirror_range *range, int64_t *end);

// ---- groups.c --------------------------------------------------------------------------------------------------------
struct mirror_group {
    const char *name;
    int32_t coordinator; // broker id in the cluster that listed the group; -1: not known
    bool active;         // the group has members
};
struct mirror_groups {
    struct mirror_group *v; // sorted by name, without duplicates
    uint32_t n, cap;
};
bool mirror_selects_group(const struct mirror_config *cfg, const char *name);
// Inserts a group, with a copy of its name, unless the set has it already.
void mirror_groups_add(struct mirror_groups *groups, struct mirror_group g, struct arena *a);
// Adds the selected groups that a cluster's brokers list, and those that `cfg` names without a `*`, which need not exist. `active` is
// reliable only with `members`. A failure sets client_error; `groups` then still has the groups of the brokers that responded.
int mirror_groups_of(struct client *c, const struct mirror_config *cfg, bool members,
                     struct mirror_groups *groups, struct arena *a);

// A mirror topic whose groups' offsets are saved.
struct mirror_saved_topic {
    const char *name;
    struct sl_uuid id; // on the target
};
struct mirror_saving {
    const struct mirror_saved_topic *topics; // sorted by name
    uint32_t topics_n;
};
// Adds the selected groups that have saved offsets in these topics.
void mirror_groups_saved(struct session *s, const struct mirror_saving *what, struct mirror_groups *groups,
                         struct arena *a);
// Copies the groups' offsets from the source to the state topic. One group's failure does not hold the others back.
int mirror_groups_save(struct session *s, const struct mirror_saving *what,
                       const struct mirror_groups *groups, struct arena *a);

#endif
