// A mirror copies topics from any Kafka cluster (the source) to a Sluice cluster (the target), with the same offsets.
// docs/internals/mirror.md has the rules.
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

// Its texts and security settings must outlive whatever it is passed to. A list has patterns with commas between them, in which `*`
// stands for any text; NULL is the empty list.
struct mirror_config {
    const char *name; // the value of sluice.mirror on the target's topics
    struct client_config source, target;
    const char *topics, *topics_exclude; // lists
    const char *groups, *groups_exclude; // lists
    const char *settings_exclude;        // list of topic settings that do not follow the source
    const char *topics_purge;            // list of topics whose log start follows the source's
    uint32_t retention_delay_ms;         // before a shorter retention is copied; 0: at once
    int16_t replicas;                    // of the topics that are created; 0: the target's default
    uint64_t rate;                       // bytes per second that are fetched; 0: no limit
    uint32_t topics_ms;                  // between two searches for topics, partitions and settings; 0: 30000
    uint32_t groups_ms;                  // between two reads of the groups' offsets; 0: 1000
    uint32_t report_ms;   // between two checks of the leaders, and two reports of progress; 0: 5000
    uint32_t fetch_bytes; // of a fetch response, at most; 0: 64 MiB
    const char *rack;     // of the source's replicas that are preferred; NULL: only leaders are fetched from
};

// Sets what is given in the properties of a mirror's file, which must outlive
// `cfg`. 0, or -EINVAL with `err`.
int mirror_config_read(const struct link_security *properties, struct mirror_config *cfg, char *err,
                       size_t cap);
// Whether it applies this property. It passes over a client's property whose value it cannot use.
bool mirror_config_applies(const struct link_security *properties, const char *key);

// Takes the next pattern off `*list`, without the blanks around it. False: there is none.
bool mirror_list_next(const char **list, const char **begin, const char **end);
// Whether one of a list's patterns matches the whole name.
bool mirror_list_has(const char *list, const char *name);
// Refuses a list that looks like regular expressions, or with `topics` cannot match topic names. 0, or -EINVAL with `err`, which begins
// with `key`.
int mirror_list_check(const char *key, const char *list, bool topics, char *err, size_t cap);

// ---- the copier ------------------------------------------------------------------------------------------------------
struct mirror;

// Starts the copier's fibers. It retries every failure until it is stopped, and logs what it does. NULL, with `err`: a list of brokers
// cannot be read.
struct mirror *mirror_start(struct reactor *r, const struct mirror_config *cfg, char *err, size_t cap);
// Fiber. Closes all connections at once, as the death of its process would, waits for its fibers and frees it.
void mirror_stop(struct mirror *m);
// Why the copier does not begin, and should be stopped: the target is not Sluice, or is the source, or they are swapped. Otherwise NULL.
const char *mirror_refusal(const struct mirror *m);
// What the copier knows now; it lives in `a`. It does not suspend.
void mirror_snapshot(struct mirror *m, struct arena *a, struct mirror_status *out);

// ---- cut-over --------------------------------------------------------------------------------------------------------
struct mirror_cutover {
    // Does not contact the source, skips all checks, and takes the groups' offsets that the copier last saved.
    bool force;
    const char *topics; // list: only these of the mirror's topics; NULL: all
    int64_t
        gap; // mirror_promote with `force`: unused offsets after the last known one of the source; 0: none
    uint32_t quiet_ms; // mirror_promote without `force`: for how long the source's ends must not have moved
    uint32_t wait_ms;  // how long to wait, beyond that, for the conditions to hold
    // Called for each step, as ("topic", NAME, "promoted") or ("group", NAME, "moved"). May be NULL.
    void (*done)(void *arg, const char *kind, const char *name, const char *what);
    // Called with what it waits for whenever that changes, and with warnings. May be NULL.
    void (*note)(void *arg, bool warning, const char *text);
    enum conflicts_choice conflicts; // mirror_transfer
    // mirror_transfer: the memory for the keys that it compares in one reading of a partition, and for those that it must remember
    // while it copies. 0: any. Beyond the second it fails with -E2BIG.
    uint64_t judged_bytes, kept_bytes;
    // mirror_transfer calls it with the conflicts that it has found, before it writes. False: it must not. May be NULL.
    bool (*confirm)(void *arg, const struct conflicts *found);
    void *arg;
};

// Fiber. Commits the groups' offsets on the target, and makes the mirror's topics ordinary ones. Without `force` that needs a running
// copier to have caught up with a source that is no longer written to. 0, also if all are promoted already; or -errno with `err`.
// -EBUSY: a condition did not hold in time. -ESTALE: all are promoted, but the source has been written to since.
int mirror_promote(struct reactor *r, const struct mirror_config *cfg, const struct mirror_cutover *how,
                   char *err, size_t cap);

// Fiber. Commits one group's offsets on the target, also in promoted topics. A promotion does not change them again, and a second call
// only while the group has not committed there. Without `force` the group must have no members at the source, and the mirror must
// have reached its offsets. As above.
int mirror_move_group(struct reactor *r, const struct mirror_config *cfg, const struct mirror_cutover *how,
                      const char *group, char *err, size_t cap);

// How many records of a topic a call has copied.
struct mirror_copied {
    struct mirror_copied *next;
    const char *topic;
    int64_t records;
};
// Fiber. Copies the records that promoted topics have gained in one cluster to the other, each once, and none back to where it came
// from. MIRROR_RETURNED then commits the target's groups at the source. `force` and `gap` do not apply. 0 if the origin was quiet and
// nothing was left at the end; or -errno with `err`. In both cases `out` is a list in `a`. -ECANCELED: keys of a compacted
// topic conflict, and `conflicts` or `confirm` has refused them.
int mirror_transfer(struct reactor *r, const struct mirror_config *cfg, const struct mirror_cutover *how,
                    enum mirror_direction direction, struct arena *a, struct mirror_copied **out, char *err,
                    size_t cap);

// Fiber. Replaces a mirror topic of the target by an empty one, with a new topic id, which the copier then fills. 0, or -errno with
// client_error. -EINVAL: it is not a mirror topic. Of a promoted topic that was deleted it forgets the promotion, to the same effect.
int mirror_restart(struct client *target, const char *topic);

// Fiber. The *offsets that a topic has missed so far are no longer a problem. 0, or -errno with client_error.
int mirror_acknowledge(struct client *target, const char *topic, int64_t *offsets);

#endif
