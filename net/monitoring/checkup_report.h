// A broker's reports for `sluice status`, `cluster`, `may-stop`, `doctor` and the console: what only the
// broker knows. proto/checkup.h has the protocol. These run on the request's reactor, with an image.
#ifndef SLUICE_NET_MONITORING_CHECKUP_REPORT_H
#define SLUICE_NET_MONITORING_CHECKUP_REPORT_H

#include "engine/shard/health/refused_writes.h"
#include "net/net_private.h"
#include "proto/gen/describe_configs_response.h"

// These fill the configs of `out`, from the request's arena. The caller has checked the permission.
void report_health(struct req *r, struct kp_describe_configs_response_describe_configs_result *out);
void report_clock(struct req *r, struct kp_describe_configs_response_describe_configs_result *out);
void report_checklist(struct req *r, struct kp_describe_configs_response_describe_configs_result *out);
// Adds to the settings that `out` has.
void report_topic(struct req *r, const struct meta_topic *t,
                  struct kp_describe_configs_response_describe_configs_result *out);

// The partitions that this broker leads and refuses writes to, over all reactors.
void report_sum_refused_writes(const struct net *n, struct refused_writes *sum);
// A counter or gauge, summed over all reactors.
uint64_t report_metric(const struct net *n, enum metric_id id);

#endif
