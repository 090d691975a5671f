// This module logs the batches that Produce rejects, with their topic, client and cause, within a log quota (log_quota.h):
//
//   produce rejected error=NAME cause="..." topic="..." partition=N bytes=N client_id="..." user="..." address=... suppressed=N
//
// Errors of ordinary operation, such as a change of leader, are INFO and have a quota of their own. The others are WARN, and
// `sluice doctor` counts those that retries do not cure. In quoted text every byte that is not printable ASCII is \xNN, and so are quotes
// and backslashes. All functions run on the net service's reactor.
#ifndef SLUICE_NET_PRODUCE_REJECTIONS_H
#define SLUICE_NET_PRODUCE_REJECTIONS_H

#include "engine/base/uuid.h"
#include "proto/codec.h"

struct net;
struct req;

// Its strings are borrowed for the call.
struct rejection {
    int16_t error;                  // as in the response
    struct kp_str cause;            // empty: the error says all
    struct kp_str topic;            // any bytes; null: only its id is known
    const struct sl_uuid *topic_id; // needed only then
    int32_t partition, bytes;
    bool may_be_split; // Java's producer does that after MESSAGE_TOO_LARGE, and loses nothing
};

// Before the request is done. Without memory nothing is logged.
void rejections_note(struct req *r, const struct rejection *x);
void rejections_tick(struct net *n); // from the service's tick
void rejections_destroy(struct net *n);

#endif
