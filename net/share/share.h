// The rest of the net service uses share groups through these functions. docs/internals/share.md describes
// the design. Each on its service's own reactor.
#ifndef SLUICE_NET_SHARE_SHARE_H
#define SLUICE_NET_SHARE_SHARE_H

#include "net/monitoring/gauges.h"
#include "net/net_private.h"

enum { NET_SHARE = MSG_OP(SVC_NET, 220) }; // between net services; a request, replied at once

extern const struct api_handler api_share_group_heartbeat, api_share_group_describe, api_share_fetch,
    api_share_acknowledge, api_initialize_share_group_state, api_read_share_group_state,
    api_write_share_group_state, api_delete_share_group_state, api_read_share_group_state_summary,
    api_describe_share_group_offsets, api_alter_share_group_offsets, api_delete_share_group_offsets;

// Whether share groups are served: share.version is finalized.
bool share_served(const struct net *n);
// Why a group with these configs gets no dead letters in the topic that it names: static text. NULL: it does, or names none.
const char *share_letters_obstacle(const struct net *n, const struct meta_resource *group);
// Member ids are the clients' own UUIDs in text.
enum { SHARE_MEMBER_ID_MAX = 36 };
static inline bool share_member_id_ok(struct kp_str id)
{
    return id.n > 0 && id.n <= SHARE_MEMBER_ID_MAX;
}

// As groups_ask (net/api/groups.h), with the errors for an empty id and for share groups that are not served.
void share_ask_group(struct req *r, uint32_t i, struct kp_str id, const void *in);

void share_on_msg(struct net *n, uint32_t from, const struct spsc_msg *m);
// The connection has ended: so do the share sessions that it began. May be called again.
void share_conn_gone(struct conn *c);
// Counts the share partitions in the state budget, and takes their limit from it. From the service's tick.
void share_tick(struct net *n);
// The service stops: whatever waits here is answered.
void share_stop(struct net *n);
// Frees memory, also as a tear-down without I/O.
void share_destroy(struct net *n);

struct share_use {
    struct limit_use sessions, parts, links; // links: partitions in sessions
};
struct share_use share_use(const struct net *n); // zeros until a share group was met

#endif
