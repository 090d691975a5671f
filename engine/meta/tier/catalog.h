// The catalog says who owns a cluster's folder in the remote store, and describes its topics (T16, T20):
//
//   CLUSTER/writers/OWNER/claim                                    empty: the cluster OWNER writes to this folder
//   CLUSTER/writers/unknown/claim                                  empty: a claim found topics that no known cluster has
//   CLUSTER/writers/OWNER/topics/NAME/TOPICID/SEQUENCE-OFFSET-CRC  a topic's description
//   CLUSTER/writers/runs/...                                       the brokers' runs: see runs.h
//
// OWNER tells clusters with one cluster id apart. It is the complement of the id of one of its first tiered topics, so it is random, and
// comes from the metadata log under any controller. Of a topic's descriptions that with the highest SEQUENCE counts, and among equals
// that of the later metadata OFFSET. Both have 20 digits. CRC is the CRC-32C of the content, in 8 hex digits.
// "writers" sorts behind "deleted" and "topics", by which releases up to 0.2.0 recognize a cluster's folder.
//
// A description, big-endian:
//    0  8  magic "SLUICETD"
//    8  2  version, 1
//   10  2  flags: 1 the topic is tiered
//   12  4  partitions
//   16  8  retention.ms in force, which may be the broker's default
//   24  8  retention.bytes, likewise
//   32     the topic's own settings: key, NUL, value, NUL, and so on
//
// Calls with a port block or suspend as it does, and return 0 or a -errno with a sentence in `why`. The others are pure.
#ifndef SLUICE_ENGINE_META_TIER_CATALOG_H
#define SLUICE_ENGINE_META_TIER_CATALOG_H

#include "engine/meta/tombstones.h"

struct tier_description {
    bool tiered;
    int32_t partitions;
    int64_t retention_ms, retention_bytes;
    const char *settings;
    uint32_t settings_bytes;
};

// Appends it; out->failed reports a lack of memory.
void tier_description_encode(const struct tier_description *d, struct sbuf *out);
// out->settings points into `p`. 0; -EBADMSG: it is damaged; -EPROTONOSUPPORT: a newer version wrote it.
int tier_description_decode(const uint8_t *p, size_t n, struct tier_description *out);

// The key of a description.
struct catalog_entry {
    struct sl_uuid owner, id;
    int64_t sequence, offset;
    uint32_t crc, bytes;
    char topic[TEXT_TOPIC_MAX + 1];
};

// Zeroed is empty.
struct tier_catalog {
    struct sl_uuid *claims;        // the zero id stands for "unknown"
    struct catalog_entry *entries; // by topic id, and for each the newest first
    uint32_t claims_n, claims_cap, entries_n, entries_cap;
};

enum { CATALOG_OWNER_MAX = SL_UUID_TEXT_LEN + 1 };
struct sl_uuid catalog_owner_of(const struct sl_uuid *topic_id); // its own inverse
void catalog_owner_print(const struct sl_uuid *owner, char out[CATALOG_OWNER_MAX]);
bool catalog_owner_parse(const char *text, size_t n, struct sl_uuid *out);
void catalog_entry_key(char out[BUCKET_KEY_MAX], const char *cluster_id, const struct catalog_entry *e);
// `name` is what follows CLUSTER/writers/. False: it is not exactly the key of a description.
bool catalog_entry_parse(const char *name, uint64_t bytes, struct catalog_entry *out);

// Replaces *out, which is empty after an error.
int catalog_list(struct bucket_port *p, const char *cluster_id, struct tier_catalog *out,
                 struct bucket_why *why);
void catalog_free(struct tier_catalog *c);
bool catalog_has_claim(const struct tier_catalog *c, const struct sl_uuid *owner);
// The description that counts; NULL: the topic has none.
const struct catalog_entry *catalog_find(const struct tier_catalog *c, const struct sl_uuid *id);

typedef bool (*catalog_has_topic_fn)(const void *arg, const struct sl_uuid *id);
// The lowest owner that is the cluster of these topics, or is `remembered` and has a claim. Zero: there is none. Two brokers that
// claim a folder at the same time may choose different names; all of them move to the lowest.
struct sl_uuid catalog_own(const struct tier_catalog *c, const struct sl_uuid *remembered,
                           catalog_has_topic_fn has, const void *arg);

int catalog_put_claim(struct bucket_port *p, const char *cluster_id, const struct sl_uuid *owner,
                      struct bucket_why *why);
int catalog_put_bytes(struct bucket_port *p, const char *key, const void *content, size_t n,
                      struct bucket_why *why);
// `content` has e->bytes bytes.
int catalog_put(struct bucket_port *p, const char *cluster_id, const struct catalog_entry *e,
                const void *content, struct bucket_why *why);
// out->settings points into `content`, which the caller frees. Also the errors of tier_description_decode.
int catalog_get(struct bucket_port *p, const char *cluster_id, const struct catalog_entry *e,
                struct sbuf *content, struct tier_description *out, struct bucket_why *why);
// Deletes the listed descriptions of a topic, the oldest first, but for the `keep` newest.
int catalog_delete(struct bucket_port *p, const char *cluster_id, const struct tier_catalog *c,
                   const struct sl_uuid *id, uint32_t keep, struct bucket_why *why);

#endif
