// A mirror copies topics from any Kafka cluster (the source) to a Sluice cluster (the target), with the same offsets.
// docs/internals/mirror.md has the rules.
//
// The *copier* runs continuously and fills the target's *mirror topics*, which refuse producers. A *cut-over* moves clients to the
// target: a promotion turns mirror topics into ordinary ones, and a move commits one group's offsets there. After a promotion, a
// *transfer* copies records that only one cluster has to the other. All state is kept in the target's topic _sluice_mirror.
//
// Everything here is a client of both clusters. It runs in fibers of one reactor, takes all time from that reactor, starts no
// thread and touches no file. Any call may be abandoned at any point, and repeated later or from another machine.
#ifndef SLUICE_TOOLS_MIRROR_MIRROR_H
#define SLUICE_TOOLS_MIRROR_MIRROR_H

#include "engine/client/client.h"
#include "engine/client/conflicts.h"
#include "tools/mirror/spans.h"
#include "tools/mirror/status.h"

// The offsets that a forced promotion leaves unused, unless it is given another number.
#define MIRROR_GAP INT64_C(1000000000)

// A mirror's configuration. Its strings and security settings must outlive whatever it is passed to. A *list* is a string of
// comma-separated patterns, in which `*` stands for any text; NULL is the empty list.
struct mirror_config {
    const char *name; // the value of sluice.mirror on the target's topics
    struct client_config source, target;
    const char *topics, *topics_exclude; // lists
    const char *groups, *groups_exclude; // lists
    const char *settings_exclude;        // list of topic settings that do not follow the source
    const char *topics_purge;            // list of topics whose log start follows the source's
    uint32_t retention_delay_ms;         // delay before a shorter retention is copied; 0: none
    int16_t replicas;                    // replication factor of new topics; 0: the target's default
    uint64_t rate;                       // bytes per second that are fetched; 0: no limit
    uint32_t topics_ms;                  // interval of the search for topics and settings; 0: 30000
    uint32_t groups_ms;                  // interval of reading the groups' offsets; 0: 1000
    uint32_t report_ms;                  // interval of leader checks and of progress reports; 0: 5000
    uint32_t fetch_bytes;                // largest size of a fetch response; 0: 64 MiB
    const char *rack;                    // client.rack, for fetching from followers; NULL: only from leaders
};

// Fills `cfg` from the properties of a mirror's file, which must outlive `cfg`. Returns 0, or -EINVAL with a message in `err`.
int mirror_config_read(const struct link_security *properties, struct mirror_config *cfg, char *err,
                       size_t cap);
// Whether mirror_config_read uses this property. It ignores a client property whose value it cannot use.
bool mirror_config_applies(const struct link_security *properties, const char *key);

// Takes the next pattern off `*list`, without the blanks around it. Returns false at the end of the list.
bool mirror_list_next(const char **list, const char **begin, const char **end);
// Whether one of a list's patterns matches the whole name.
bool mirror_list_has(const char *list, const char *name);
// Refuses a list that looks like regular expressions or, with `topics`, that cannot match topic names. Returns 0, or -EINVAL with a
// message in `err` that begins with `key`.
int mirror_list_check(const char *key, const char *list, bool topics, char *err, size_t cap);

// ---- the copier ------------------------------------------------------------------------------------------------------
struct mirror;

// Starts the copier's fibers. The copier retries every failure until it is stopped, and logs what it does. Returns NULL, with a message
// in `err`, if a list of brokers cannot be parsed.
struct mirror *mirror_start(struct reactor *r, const struct mirror_config *cfg, char *err, size_t cap);
// Fiber. Closes all connections at once, as the death of the process would, waits for the copier's fibers and frees the copier.
void mirror_stop(struct mirror *m);
// Returns why the copier refuses to begin, or NULL: the target is not Sluice, or is the source, or the two are swapped. The caller should
// then stop the copier.
const char *mirror_refusal(const struct mirror *m);
// Returns the copier's current status, allocated in `a`. It does not suspend.
void mirror_snapshot(struct mirror *m, struct arena *a, struct mirror_status *out);

// ---- cut-over --------------------------------------------------------------------------------------------------------
// The options of a promotion, a group's move or a transfer.
struct mirror_cutover {
    // Does not contact the source, skips all checks, and takes the groups' offsets that the copier last saved.
    bool force;
    const char *topics; // list: only these of the mirror's topics; NULL: all
    // For mirror_promote with `force`: how many offsets are left unused after the source's last known offset. 0: none.
    int64_t gap;
    // For mirror_promote without `force`, and mirror_transfer: how long the cluster that is read must have had no writes.
    uint32_t quiet_ms;
    uint32_t wait_ms; // how long to wait, beyond that, for the conditions to hold
    // Called for each step, as ("topic", NAME, "promoted") or ("group", NAME, "moved"). May be NULL.
    void (*done)(void *arg, const char *kind, const char *name, const char *what);
    // Called with the reason for waiting whenever that changes, and with warnings. May be NULL.
    void (*note)(void *arg, bool warning, const char *text);
    enum conflicts_choice conflicts; // for mirror_transfer: which side wins a conflicting key
    // For mirror_transfer: the memory limits for the keys that one pass over a partition compares, and for the keys that must be
    // remembered during the copy. 0: no limit. Beyond `kept_bytes` the transfer fails with -E2BIG.
    uint64_t judged_bytes, kept_bytes;
    // mirror_transfer calls this with the conflicts that it has found, before it writes. If it returns false, the transfer stops. May be
    // NULL.
    bool (*confirm)(void *arg, const struct conflicts *found);
    void *arg;
};

// Fiber. Commits the groups' offsets on the target, and makes the mirror's topics ordinary ones. Without `force`, a running copier must
// have caught up with a source that is no longer written to. Returns 0, also if all topics are promoted already; or -errno with `err`.
// -EBUSY: a condition did not hold in time. -ESTALE: all topics are promoted, but the source has been written to since.
int mirror_promote(struct reactor *r, const struct mirror_config *cfg, const struct mirror_cutover *how,
                   char *err, size_t cap);

// Fiber. Commits one group's offsets on the target, also in promoted topics. A later promotion does not change these offsets, and a
// second call does so only while the group has not committed on the target. Without `force` the group must have no members at the source,
// and the copy must have reached the group's offsets. Returns 0, or -errno with `err`; -EBUSY as for mirror_promote.
int mirror_move_group(struct reactor *r, const struct mirror_config *cfg, const struct mirror_cutover *how,
                      const char *group, char *err, size_t cap);

// How many records of a topic a call has copied.
struct mirror_copied {
    struct mirror_copied *next;
    const char *topic;
    int64_t records;
};
// Fiber. Copies the records that promoted topics have gained in one cluster (the origin) to the other, each once, and none back to where
// it came from. MIRROR_RETURNED then commits the target's groups at the source. `force` and `gap` do not apply. Returns 0 if the origin
// was quiet and nothing was left at the end; or -errno with `err`. In both cases `out` is a list in `a`. -ECANCELED: keys of a compacted
// topic conflict, and `conflicts` or `confirm` has refused them.
int mirror_transfer(struct reactor *r, const struct mirror_config *cfg, const struct mirror_cutover *how,
                    enum mirror_direction direction, struct arena *a, struct mirror_copied **out, char *err,
                    size_t cap);

// Fiber. Replaces a mirror topic of the target by an empty one, with a new topic id, which the copier then fills. For a promoted topic
// that was deleted, it forgets the promotion, so that the copier creates the topic again. Returns 0, or -errno with client_error; -EINVAL
// if the topic is not a mirror topic.
int mirror_restart(struct client *target, const char *topic);

// Fiber. Accepts the offsets that a topic has missed so far (the source deleted them before they were copied), so that the status no
// longer shows them as a problem. Sets *offsets to their number. Returns 0, or -errno with client_error.
int mirror_acknowledge(struct client *target, const char *topic, int64_t *offsets);

#endif
