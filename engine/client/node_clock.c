#include "engine/client/node_clock.h"

#include "engine/base/steady_clock.h"
#include "engine/client/admin.h"
#include "proto/checkup.h"

#include <stdio.h>

void node_clock_query_init(struct node_clock_query *q, int32_t node)
{
    *q = (struct node_clock_query){.key = KP_STR_LIT(KP_CLOCK),
                                   .request = {.resources = &q->resource, .resources_n = 1}};
    (void)snprintf(q->name, sizeof(q->name), "%d", node);
    q->resource = (struct kp_describe_configs_request_describe_configs_resource){
        RESOURCE_BROKER, kp_str_of(q->name), &q->key, 1};
}

// -1: it is no time.
static int64_t time_of(struct kp_str text)
{
    int64_t ms = 0;
    for (int32_t i = 0; i < text.n; i++) {
        ms = 10 * ms + (text.p[i] - '0');
        if (text.p[i] < '0' || text.p[i] > '9' || ms > STEADY_TIME_MAX)
            return -1;
    }
    return text.n > 0 ? ms : -1;
}

bool node_clock_take(const struct kp_describe_configs_response *m, struct node_clock *out)
{
    *out = (struct node_clock){-1, -1, KP_STR_NULL};
    for (int32_t i = 0; m->results_n == 1 && !m->results->error_code && i < m->results->configs_n; i++) {
        struct kp_str name = m->results->configs[i].name, value = m->results->configs[i].value;
        if (kp_str_eq(name, KP_STR_LIT(KP_CLOCK_WALL)))
            out->wall_ms = time_of(value);
        else if (kp_str_eq(name, KP_STR_LIT(KP_CLOCK_STEADY)))
            out->steady_ms = time_of(value);
        else if (kp_str_eq(name, KP_STR_LIT(KP_CLOCK_STATE)))
            out->state = value;
    }
    return out->wall_ms >= 0 && out->steady_ms >= 0 && out->state.n > 0;
}
