// `sluice tier` surveys a remote store by listing it, without a broker. Calls block or suspend as their
// port's do. Errors are a -errno with a sentence in `why`.
#ifndef SLUICE_ENGINE_META_TIER_SURVEY_H
#define SLUICE_ENGINE_META_TIER_SURVEY_H

#include "engine/log/format/tier_footer.h"
#include "engine/meta/tier/catalog.h"

struct survey_partition {
    int32_t partition;
    struct tier_object *objects; // by END
    struct tier_mark *marks;
    uint32_t objects_n, objects_cap, marks_n, marks_cap;
};

struct survey_topic {
    char name[TEXT_TOPIC_MAX + 1];
    struct sl_uuid id;
    bool deleted;                          // it has a tombstone
    const struct catalog_entry *described; // NULL: the store has no description of it
    // Its cluster. Zero: unknown. Without a description it is that of the folder's claim, if there is only one (T16).
    struct sl_uuid owner;
    struct survey_partition *parts; // those that have an object or a mark, in rising order
    uint32_t parts_n, parts_cap;
};

// Zeroed is empty.
struct tier_survey {
    struct survey_topic *topics; // those with an object, a mark or a description, by name
    uint32_t topics_n, topics_cap;
    struct tier_catalog catalog;
    struct sbuf strays; // keys that no broker writes, without CLUSTER/topics/, each with its NUL
};

// The id of the only cluster in the store. -ENOENT: there is none; -EEXIST: several.
int tier_survey_cluster(struct bucket_port *p, char out[TEXT_CLUSTER_ID_MAX + 1], struct bucket_why *why);
// Lists a cluster's topics, or with `topic` those of that name. tier_survey_free follows in any case.
int tier_survey_list(struct bucket_port *p, const char *cluster_id, const char *topic,
                     struct tier_survey *out, struct bucket_why *why);
void tier_survey_free(struct tier_survey *s);
// Whether a command line's topics, each a name or an id, include this one. None include all.
bool survey_topic_named(const struct survey_topic *t, const char *const *names, size_t n);

// Lists one partition, whose keys begin with `prefix`. survey_partition_free follows in any case.
int survey_partition_list(struct bucket_port *p, const char *prefix, struct survey_partition *out,
                          struct bucket_why *why);
void survey_partition_free(struct survey_partition *x);
bool survey_expired(const struct survey_partition *x, const struct tier_object *o); // a mark covers it
bool survey_fits(const struct epoch_cache *epochs, const struct tier_object *o);    // T4

void survey_object_key(char out[BUCKET_KEY_MAX], const char *prefix, const struct tier_object *o);
// Besides the errors of bucket_get: -EBADMSG, the footer is damaged; -EPROTONOSUPPORT, a newer version wrote it.
int survey_footer(struct bucket_port *p, const char *prefix, const struct tier_object *o,
                  struct tier_footer *out, struct bucket_why *why);
// The footer that tells a partition's latest history: of the unexpired objects whose footer is sound, that with the greatest
// (EPOCH, END). 1; 0: there is none, and `out` is empty; -errno.
int survey_head(struct bucket_port *p, const char *prefix, const struct survey_partition *x,
                struct tier_footer *out, struct bucket_why *why);
// The log start by the marks and that footer, which may be empty.
int64_t survey_log_start(const struct survey_partition *x, const struct tier_footer *head);

// Fiber. The ids of the topics in the metadata log of the log directory `dir`, as far as its files have them; *ids is on malloc.
// *end: the metadata offset where they end; the journal may have more. Only reads. 0, or -errno without a sentence.
int tier_survey_live(const char *dir, struct sl_uuid **ids, uint32_t *n, int64_t *end);

#endif
