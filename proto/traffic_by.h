// The values of DescribeActivity's field TrafficBy.
#ifndef SLUICE_PROTO_TRAFFIC_BY_H
#define SLUICE_PROTO_TRAFFIC_BY_H

#include <stdbool.h>

// A client is a client id together with its user.
enum traffic_by {
    TRAFFIC_BY_USER,
    TRAFFIC_BY_CLIENT,
    TRAFFIC_BY_TOPIC,
    TRAFFIC_BY_CLIENT_TOPIC,
    TRAFFIC_GROUPINGS
};
enum { TRAFFIC_NONE = -1 };

static inline bool traffic_has_user(enum traffic_by by)
{
    return by != TRAFFIC_BY_TOPIC;
}

static inline bool traffic_has_client(enum traffic_by by)
{
    return by == TRAFFIC_BY_CLIENT || by == TRAFFIC_BY_CLIENT_TOPIC;
}

static inline bool traffic_has_topic(enum traffic_by by)
{
    return by == TRAFFIC_BY_TOPIC || by == TRAFFIC_BY_CLIENT_TOPIC;
}

#endif
