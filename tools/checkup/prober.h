// A prober takes checkups of one cluster. It asks all brokers at once, fenced ones too, so that those that
// hang cost one timeout together. It keeps a connection to each until it is destroyed.
//
// It belongs to one reactor, and takes one checkup at a time.
#ifndef SLUICE_TOOLS_CHECKUP_PROBER_H
#define SLUICE_TOOLS_CHECKUP_PROBER_H

#include "engine/client/client.h"
#include "proto/gen/describe_cluster_response.h"
#include "proto/gen/describe_quorum_response.h"
#include "tools/checkup/checkup.h"

struct prober;

// It begins with the addresses that `bootstrap` knows now, and connects as `cfg` says, whose `brokers` it ignores.
// cfg->timeout_ms is the time that a node has to respond; 0: 5 s.
struct prober *prober_create(const struct client *bootstrap, const struct client_config *cfg);
void prober_destroy(struct prober *c); // Fiber
// Requests that are under way fail now, and later ones at once.
void prober_give_up(struct prober *c);

// Fiber. Fills *k from the arena `a`, and judges it. `thorough`, which checkup_may_stop needs, also reads every topic's
// min.insync.replicas, and takes a second to see dedicated controllers fetch.
// Returns 0, or -errno if no broker gave the metadata; prober_error then has the reason.
int prober_run(struct prober *c, bool thorough, struct arena *a, struct checkup *k);
const char *prober_error(const struct prober *c);

// ---- pure steps of prober_run
// Takes a response without an error into `k`. A voter that is none of the brokers in `cluster` is silent unless it has fetched
// since `since`, in ms of the leader's clock.
void prober_take_quorum(struct checkup *k, const struct kp_describe_cluster_response *cluster,
                        const struct kp_describe_quorum_response *resp, int64_t since);
// Reads the name of an entry in a broker's report (proto/checkup.h). False: the entry is no finding.
bool prober_read_finding(struct kp_str name, enum checkup_level *level, struct kp_str *check);

#endif
