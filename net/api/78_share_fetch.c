// ShareFetch (key 78), versions 1-2, acquires records for a share group (KIP-932; 2: a strict limit of
// records, KIP-1206, and renewed locks, KIP-1222). net/share does the work.
#include "net/api/groups.h"
#include "net/share/job.h"

#include "proto/gen/share_fetch_request.h"
#include "proto/gen/share_fetch_response.h"

enum { BATCH_OPTIMIZED = 0, RECORD_LIMIT = 1 }; // ShareAcquireMode
enum { MIN_BYTES_MAX = 1 << 20, FULL_PAUSE_MAX_MS = 5000 };

static void fill(struct share_item *it, struct kp_share_fetch_response_partition_data *p)
{
    census_records(it->job->r, &it->key.id, it->key.partition, 0, it->bytes);
    reactor_count(it->job->r->net->r, METRIC_FETCH_BYTES, it->bytes);
    p->error_code = it->error;
    p->error_message = KP_STR_NULL;
    p->acknowledge_error_code = it->ack_error;
    p->acknowledge_error_message = kp_str_of(it->ack_message);
    p->records = (struct kp_records){.n = (int32_t)it->bytes, .ext = it->bytes ? &it->records : NULL};
    p->acquired_records = req_alloc_array(it->job->r, it->acquired_n, sizeof(*p->acquired_records));
    for (uint32_t i = 0; i < it->acquired_n; i++)
        p->acquired_records[p->acquired_records_n++] = (struct kp_share_fetch_response_acquired_records){
            it->acquired[i].first_offset, it->acquired[i].last_offset, it->acquired[i].delivery_count};
}

// Records are sent also to a client that is over its quota: they are acquired, and would wait for their locks to run out.
static void answer(struct share_job *j)
{
    struct req *r = j->r;
    struct kp_share_fetch_response out = {0};
    SHARE_JOB_TELL(j, &out, fill);
    if (quota_any(r->net))
        r->throttle_ms = quota_record(r, META_QUOTA_CONSUME, (double)j->bytes);
    if (j->error == KERR_SHARE_SESSION_LIMIT_REACHED && j->max_wait_ms > 0) // clients come again at once
        conn_throttle(r->conn, (uint32_t)SL_MIN(j->max_wait_ms, FULL_PAUSE_MAX_MS));
    REQ_RESPOND(r, &out, share_fetch_response);
}

static void read_forgotten(struct share_job *j, const struct kp_share_fetch_request *m)
{
    const struct kp_share_fetch_request_forgotten_topic *t = m->forgotten_topics_data;
    size_t n = 0;
    for (int32_t i = 0; i < m->forgotten_topics_data_n; i++)
        n += (size_t)t[i].partitions_n;
    j->forgotten = req_alloc_array(j->r, n, sizeof(*j->forgotten));
    for (int32_t i = 0; i < m->forgotten_topics_data_n; i++)
        for (int32_t k = 0; k < t[i].partitions_n; k++)
            j->forgotten[j->forgotten_n++] = (struct api_part_key){t[i].topic_id, t[i].partitions[k]};
}

static void read_limits(struct share_job *j, const struct kp_share_fetch_request *m)
{
    int64_t most = SL_MIN((int64_t)SL_MAX(m->max_bytes, 0), cfg_int(j->r->net->cfg.cfg, CFG_FETCH_MAX_BYTES));
    j->max_bytes = SL_MIN((uint32_t)most, quota_window_bytes(j->r, META_QUOTA_CONSUME));
    j->min_bytes = SL_MIN((uint32_t)SL_MIN(SL_MAX(m->min_bytes, 0), MIN_BYTES_MAX), j->max_bytes);
    j->max_wait_ms = m->max_wait_ms;
    j->grant = (struct share_grant){
        .left = m->max_records, .batch_size = m->batch_size, .strict = m->share_acquire_mode == RECORD_LIMIT};
    if (!m->max_bytes || !m->max_records) { // it only acknowledges, and does not wait
        j->grant.left = 0;
        j->max_wait_ms = 0;
    }
    if (m->is_renew_ack && (m->max_bytes || m->min_bytes || m->max_records || m->max_wait_ms))
        j->error = KERR_INVALID_REQUEST;
    if (m->share_acquire_mode != BATCH_OPTIMIZED && m->share_acquire_mode != RECORD_LIMIT)
        j->error = KERR_INVALID_REQUEST;
}

static void start(struct req *r)
{
    struct kp_share_fetch_request m;
    if (!groups_decode_kept(r, &m, (kp_decode_fn)kp_share_fetch_request_decode))
        return;
    struct share_job *j = share_job_new(r, answer);
    j->is_fetch = true;
    SHARE_JOB_FILL(j, &m);
    read_forgotten(j, &m);
    read_limits(j, &m);
    share_job_send(j);
}

const struct api_handler api_share_fetch = {.key = 78, .min = 1, .max = 2, .start = start};
