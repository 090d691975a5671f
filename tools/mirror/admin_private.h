// These are the administrative requests that the mirror sends to either cluster: metadata, topic settings, and creating, growing and
// deleting topics. The functions that send a request suspend, and return 0, or -errno with client_error.
#ifndef SLUICE_TOOLS_MIRROR_ADMIN_PRIVATE_H
#define SLUICE_TOOLS_MIRROR_ADMIN_PRIVATE_H

#include "engine/client/admin.h"
#include "engine/client/replicas.h"
#include "engine/config/mirror_setting.h"
#include "proto/gen/metadata_response.h"

typedef struct kp_metadata_response_metadata_response_topic mirror_topic_metadata;

// Turns a Kafka error code into an errno, and sets client_error to "DOING NAME: ERROR: ...". Returns -ENOENT for an unknown topic,
// -EEXIST for an existing one, -EACCES for a missing right, -EAGAIN for another retriable error, or else -EPROTO.
int mirror_refused(struct client *c, const char *doing, const char *name, int16_t error,
                   struct kp_str message);

// The topics that a request is about.
struct mirror_names {
    const char **v;
    uint32_t n;
    bool all;    // all topics, instead of `v`
    bool rights; // asks for the operations that are authorized
};
// Sends Metadata. It sorts the response's topics by name, and their partitions by index.
int mirror_metadata(struct client *c, struct client_to to, const struct mirror_names *names,
                    struct kp_metadata_response *out, struct arena *a);
// Returns NULL if the topic is not listed, or is listed as unknown. A topic that is returned may have another error. Pure.
const mirror_topic_metadata *mirror_find_topic(const struct kp_metadata_response *m, const char *name);

// Reads the settings of names->v[i] into out[i], which has its own error code. Other vendors' values are translated into Kafka's.
int mirror_describe(struct client *c, const struct mirror_names *names, config_list *out, struct arena *a);
// Returns NULL if the key is not listed or has no value, or if the topic's settings could not be read. Pure.
const config_entry *mirror_find_setting(const config_list *s, const char *key);
// Whether cleanup.policy is known and includes `compact`. Pure.
bool mirror_is_compacted(const config_list *s);
// Whether the value is the topic's own, and not inherited from its brokers. Pure.
bool mirror_setting_is_own(const config_entry *v);

struct mirror_new_topic {
    const char *name;
    int32_t partitions;
    int16_t replicas; // 0: the cluster's default; creation stores the actual number here
    const struct client_setting *settings;
    uint32_t settings_n;
};
int mirror_create_topic(struct client *c, struct mirror_new_topic *t, bool dry_run);
int mirror_add_partitions(struct client *c, const char *topic, int32_t count);
int mirror_alter_topic(struct client *c, const char *topic, const struct client_setting *v, uint32_t n);
// Deletes a topic by its id, so that a repeated request cannot delete a later topic of that name. An unknown id counts as success.
int mirror_delete_topic(struct client *c, const char *topic, const struct sl_uuid *id);

#endif
