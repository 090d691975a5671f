// These functions each send one administrative request. They suspend, and return 0, or -errno with client_error.
#ifndef SLUICE_TOOLS_MIRROR_ADMIN_PRIVATE_H
#define SLUICE_TOOLS_MIRROR_ADMIN_PRIVATE_H

#include "engine/client/admin.h"
#include "engine/client/replicas.h"
#include "engine/config/mirror_setting.h"
#include "proto/gen/metadata_response.h"

typedef struct kp_metadata_response_metadata_response_topic mirror_topic_metadata;

// Sets client_error to "DOING NAME: ERROR: ...". Returns -ENOENT, -EEXIST, -EACCES, -EAGAIN for a retriable error, or -EPROTO.
int mirror_refused(struct client *c, const char *doing, const char *name, int16_t error,
                   struct kp_str message);

struct mirror_names {
    const char **v;
    uint32_t n;
    bool all;    // instead of `v`
    bool rights; // asks for the operations that are authorized
};
// Sorts the response's topics by name, and their partitions by index.
int mirror_metadata(struct client *c, struct client_to to, const struct mirror_names *names,
                    struct kp_metadata_response *out, struct arena *a);
// NULL: the topic is not listed, or listed as unknown. It may have another error. Pure.
const mirror_topic_metadata *mirror_find_topic(const struct kp_metadata_response *m, const char *name);

// Fills out[i] for names->v[i]; each has its own error. Other vendors' values are translated into Kafka's.
int mirror_describe(struct client *c, const struct mirror_names *names, config_list *out, struct arena *a);
// NULL: the key is not listed, or has no value. Pure.
const config_entry *mirror_find_setting(const config_list *s, const char *key);
// Whether the value is the topic's own, and not inherited from its brokers. Pure.
bool mirror_setting_is_own(const config_entry *v);

struct mirror_new_topic {
    const char *name;
    int32_t partitions;
    int16_t replicas; // 0: the cluster's default, which it is set to
    const struct client_setting *settings;
    uint32_t settings_n;
};
int mirror_create_topic(struct client *c, struct mirror_new_topic *t, bool dry_run);
int mirror_add_partitions(struct client *c, const char *topic, int32_t count);
int mirror_alter_topic(struct client *c, const char *topic, const struct client_setting *v, uint32_t n);
// By its id, so that a repeated request cannot delete a successor.
int mirror_delete_topic(struct client *c, const char *topic, const struct sl_uuid *id);

#endif
