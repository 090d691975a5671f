// ShareAcknowledge (key 79), versions 1-2, acknowledges acquired records (KIP-932; 2: renewed locks).
// net/share does the work.
//
// Deviation from Kafka 4.4, here and in ShareFetch: acknowledging a record below the start offset is INVALID_RECORD_STATE.
// Upstream answers NONE, also to a member whose lock ran out and whose record another one has accepted since.
#include "net/share/job.h"

#include "proto/gen/share_acknowledge_request.h"
#include "proto/gen/share_acknowledge_response.h"

static void fill(const struct share_item *it, struct kp_share_acknowledge_response_partition_data *p)
{
    p->error_code = it->ack_error;
    p->error_message = kp_str_of(it->ack_message);
}

static void answer(struct share_job *j)
{
    struct kp_share_acknowledge_response out = {0};
    SHARE_JOB_TELL(j, &out, fill);
    REQ_RESPOND(j->r, &out, share_acknowledge_response);
}

static void start(struct req *r)
{
    struct kp_share_acknowledge_request m;
    if (!REQ_DECODE(r, &m, share_acknowledge_request))
        return;
    struct share_job *j = share_job_new(r, answer);
    SHARE_JOB_FILL(j, &m);
    share_job_send(j);
}

const struct api_handler api_share_acknowledge = {.key = 79, .min = 1, .max = 2, .start = start};
