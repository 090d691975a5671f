// A *survey* is what the `sluice tier` commands learn about a remote store by listing it, without a broker: its topics, their partitions,
// and the objects and marks of each. An object holds a range of records, and a *mark* says that the records below an offset have expired
// (engine/log/format/tier_name.h). Nothing here writes to the store.
//
// Functions that take a port block or suspend as the port does. Errors are a -errno with a sentence in `why`.
#ifndef SLUICE_ENGINE_META_TIER_SURVEY_H
#define SLUICE_ENGINE_META_TIER_SURVEY_H

#include "engine/log/format/tier_footer.h"
#include "engine/meta/tier/catalog.h"

struct survey_partition {
    int32_t partition;
    struct tier_object *objects; // sorted by END
    struct tier_mark *marks;
    uint32_t objects_n, objects_cap, marks_n, marks_cap;
};

struct survey_topic {
    char name[TEXT_TOPIC_MAX + 1];
    struct sl_uuid id;
    bool deleted;                          // it has a tombstone, the object that announces a topic's deletion
    const struct catalog_entry *described; // its newest description (catalog.h); NULL: it has none
    // Which of the clusters with this cluster id wrote it (T16); zero: unknown. A topic without a description gets the owner that has
    // claimed the folder, if there is only one.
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

// Finds the id of the only cluster in the store. Returns -ENOENT if there is none, and -EEXIST if there are several.
int tier_survey_cluster(struct bucket_port *p, char out[TEXT_CLUSTER_ID_MAX + 1], struct bucket_why *why);
// Lists a cluster's topics, or with `topic` only those of that name. Call tier_survey_free afterwards, also after an error.
int tier_survey_list(struct bucket_port *p, const char *cluster_id, const char *topic,
                     struct tier_survey *out, struct bucket_why *why);
void tier_survey_free(struct tier_survey *s);
// Whether one of `names` is the topic's name or id. An empty list names all topics.
bool survey_topic_named(const struct survey_topic *t, const char *const *names, size_t n);

// Lists one partition, whose keys begin with `prefix`. Call survey_partition_free afterwards, also after an error.
int survey_partition_list(struct bucket_port *p, const char *prefix, struct survey_partition *out,
                          struct bucket_why *why);
void survey_partition_free(struct survey_partition *x);
// Whether a mark of the partition has expired all records of the object.
bool survey_expired(const struct survey_partition *x, const struct tier_object *o);
// Whether the object belongs to a log with these epochs: the epoch of its last record must be the same in both (T4).
bool survey_fits(const struct epoch_cache *epochs, const struct tier_object *o);

void survey_object_key(char out[BUCKET_KEY_MAX], const char *prefix, const struct tier_object *o);
// Downloads an object's footer. Besides the errors of bucket_get, it returns -EBADMSG if the footer is corrupt, and -EPROTONOSUPPORT if a
// newer version wrote it.
int survey_footer(struct bucket_port *p, const char *prefix, const struct tier_object *o,
                  struct tier_footer *out, struct bucket_why *why);
// Downloads the footer of the partition's latest history: of the unexpired objects with an intact footer, the one with the greatest
// (EPOCH, END). Returns 1; 0 if there is none, and `out` is empty; or -errno.
int survey_head(struct bucket_port *p, const char *prefix, const struct survey_partition *x,
                struct tier_footer *out, struct bucket_why *why);
// Returns the log start offset according to the marks and the footer `head`, which may be empty.
int64_t survey_log_start(const struct survey_partition *x, const struct tier_footer *head);

// Fiber. Reads the ids of the existing topics from the metadata log in the log directory `dir`, into an array that the caller frees. *end
// is the metadata offset at which the log's files end; the journal may have more. Changes no file. Returns 0, or -errno without a
// sentence.
int tier_survey_live(const char *dir, struct sl_uuid **ids, uint32_t *n, int64_t *end);

#endif
