// The catalog is the part of the remote store that says which clusters write to a cluster id's folder, and describes their topics. A
// broker uploads only after its cluster has *claimed* the folder (T16), and a restore takes partition counts and settings from the
// *descriptions* (T20). The keys are:
//
//   CLUSTER/writers/OWNER/claim                                    empty: the cluster OWNER writes to this folder
//   CLUSTER/writers/unknown/claim                                  empty: a claim found topics that no known cluster has
//   CLUSTER/writers/OWNER/topics/NAME/TOPICID/SEQUENCE-OFFSET-CRC  a topic's description
//   CLUSTER/writers/runs/...                                       the brokers' runs: see runs.h
//
// OWNER tells clusters with one cluster id apart. It is the bitwise complement of the id of one of the cluster's first tiered topics, so
// it is random, and follows from the metadata log under any controller. Of a topic's descriptions, the one with the highest SEQUENCE
// counts, and among equals the one with the higher metadata OFFSET. Both have 20 digits. CRC is the CRC-32C of the content, in 8 hex
// digits.
// "writers" sorts after "deleted" and "topics", by which releases up to 0.2.0 recognize a cluster's folder.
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
// Functions that take a port block or suspend as the port does, and return 0 or a -errno with a sentence in `why`. The others are pure.
#ifndef SLUICE_ENGINE_META_TIER_CATALOG_H
#define SLUICE_ENGINE_META_TIER_CATALOG_H

#include "engine/meta/tombstones.h"

struct tier_description {
    bool tiered;
    int32_t partitions;
    int64_t retention_ms, retention_bytes; // the values in force, which may be the broker's defaults
    const char *settings;                  // the topic's own settings: key, NUL, value, NUL, and so on
    uint32_t settings_bytes;
};

// Appends the encoded description to `out`. out->failed reports a lack of memory.
void tier_description_encode(const struct tier_description *d, struct sbuf *out);
// out->settings points into `p`. Returns 0; -EBADMSG if the description is corrupt; -EPROTONOSUPPORT if a newer version wrote it.
int tier_description_decode(const uint8_t *p, size_t n, struct tier_description *out);

// The key of a description.
struct catalog_entry {
    struct sl_uuid owner, id; // `id` is the topic's
    int64_t sequence, offset; // `offset` is that of the metadata from which it was written
    uint32_t crc, bytes;      // the CRC-32C and the size of the content
    char topic[TEXT_TOPIC_MAX + 1];
};

// A listing of the catalog. Zeroed is empty.
struct tier_catalog {
    struct sl_uuid *claims;        // the owners that have a claim; the zero id stands for "unknown"
    struct catalog_entry *entries; // sorted by topic id, and for each topic the newest first
    uint32_t claims_n, claims_cap, entries_n, entries_cap;
};

enum { CATALOG_OWNER_MAX = SL_UUID_TEXT_LEN + 1 };
// Turns a topic id into an OWNER, and an OWNER back into the topic id.
struct sl_uuid catalog_owner_of(const struct sl_uuid *topic_id);
void catalog_owner_print(const struct sl_uuid *owner, char out[CATALOG_OWNER_MAX]);
bool catalog_owner_parse(const char *text, size_t n, struct sl_uuid *out);
void catalog_entry_key(char out[BUCKET_KEY_MAX], const char *cluster_id, const struct catalog_entry *e);
// `name` is what follows CLUSTER/writers/, and `bytes` the object's size. Returns false unless it is exactly the key of a description.
bool catalog_entry_parse(const char *name, uint64_t bytes, struct catalog_entry *out);

// Replaces *out, which is empty after an error.
int catalog_list(struct bucket_port *p, const char *cluster_id, struct tier_catalog *out,
                 struct bucket_why *why);
void catalog_free(struct tier_catalog *c);
bool catalog_has_claim(const struct tier_catalog *c, const struct sl_uuid *owner);
// Returns the description that counts for the topic `id`, or NULL if the topic has none.
const struct catalog_entry *catalog_find(const struct tier_catalog *c, const struct sl_uuid *id);

typedef bool (*catalog_has_topic_fn)(const void *arg, const struct sl_uuid *id);
// Returns the OWNER of the caller's cluster, or zero if the catalog has none. An owner with a claim or a description qualifies if it is
// `remembered`, or is derived from or has described a topic for which `has` returns true. Two brokers that claim a folder at the same time
// may choose different owners, so this returns the lowest, and all brokers move to that.
struct sl_uuid catalog_own(const struct tier_catalog *c, const struct sl_uuid *remembered,
                           catalog_has_topic_fn has, const void *arg);

int catalog_put_claim(struct bucket_port *p, const char *cluster_id, const struct sl_uuid *owner,
                      struct bucket_why *why);
int catalog_put_bytes(struct bucket_port *p, const char *key, const void *content, size_t n,
                      struct bucket_why *why);
// `content` has e->bytes bytes.
int catalog_put(struct bucket_port *p, const char *cluster_id, const struct catalog_entry *e,
                const void *content, struct bucket_why *why);
// Downloads a description and checks its CRC. out->settings points into `content`, which the caller frees. This may also return the
// errors of tier_description_decode.
int catalog_get(struct bucket_port *p, const char *cluster_id, const struct catalog_entry *e,
                struct sbuf *content, struct tier_description *out, struct bucket_why *why);
// Deletes the listed descriptions of a topic, the oldest first, but for the `keep` newest.
int catalog_delete(struct bucket_port *p, const char *cluster_id, const struct tier_catalog *c,
                   const struct sl_uuid *id, uint32_t keep, struct bucket_why *why);

#endif
