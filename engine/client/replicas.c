// See replicas.h.
#include "engine/client/replicas.h"

int16_t client_replicas_of(const struct kp_metadata_response_metadata_response_topic *t)
{
    int32_t least = 0; // a partition has more while it is reassigned
    for (int32_t i = 0; t && i < t->partitions_n; i++)
        least = i ? SL_MIN(least, t->partitions[i].replica_nodes_n) : t->partitions[i].replica_nodes_n;
    return (int16_t)least;
}

int16_t client_min_insync_of(const config_list *settings, int16_t replicas)
{
    struct kp_str value = settings->error_code ? KP_STR_NULL : config_list_value(settings, CLIENT_MIN_INSYNC);
    int32_t n = 0;
    for (int32_t i = 0; i < value.n; i++) {
        if (value.p[i] < '0' || value.p[i] > '9')
            return 0;
        n = SL_MIN(n * 10 + (value.p[i] - '0'), (int32_t)replicas);
    }
    return (int16_t)n;
}

int16_t client_min_insync_for_copy(int16_t min_insync, int16_t source_replicas, int16_t replicas)
{
    int most = source_replicas == min_insync ? replicas : SL_MAX(replicas - 1, 1);
    return (int16_t)SL_MIN((int)min_insync, most);
}
