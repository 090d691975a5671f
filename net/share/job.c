// The connection's service validates a job, sends it to its home, and orders the results for the response.
// See job.h.
#include "net/share/share_private.h"

#include "engine/base/sort.h"
#include "engine/base/time_units.h"

enum { ITEM_RESPONSE_BYTES = 256 }; // what the response needs for a partition, at most

static void release_records(struct req *r)
{
    const struct share_job *j = r->state;
    for (const struct share_item *it = j->found; it; it = it->next)
        if (it->pins)
            net_settle(r->net,
                       net_shard_reactor(r->net, net_shard_of(r->net, &it->key.id, it->key.partition)),
                       it->pins, 0);
}

struct share_job *share_job_new(struct req *r, void (*answer)(struct share_job *j))
{
    struct share_job *j = req_alloc(r, sizeof(*j));
    *j = (struct share_job){
        .r = r, .answer = answer, .named_end = &j->named, .from = reactor_id(r->net->r), .conn = r->conn->id};
    r->state = j;
    r->on_free = release_records;
    return j;
}

struct share_item *share_job_name(struct share_job *j, const struct sl_uuid *topic, int32_t partition,
                                  int32_t acks)
{
    struct share_item *it = req_alloc(j->r, sizeof(*it));
    *it = (struct share_item){.key = {*topic, partition},
                              .job = j,
                              .acks = req_alloc_array(j->r, (size_t)acks, sizeof(*it->acks)),
                              .acks_n = (uint32_t)acks};
    *j->named_end = it;
    j->named_end = &it->next;
    return it;
}

// ---- there and back --------------------------------------------------------------------------------------------------
static int16_t check_request(struct share_job *j)
{
    if (!share_served(j->r->net))
        return KERR_UNSUPPORTED_VERSION;
    if (j->group.n <= 0 || !group_text_ok(j->group))
        return KERR_INVALID_REQUEST;
    if (auth_group(j->r, j->group))
        return KERR_GROUP_AUTHORIZATION_FAILED;
    return share_member_id_ok(j->member) ? j->error : KERR_INVALID_REQUEST;
}

static int16_t check_item(struct share_job *j, const struct share_item *it)
{
    const struct meta_topic *t = api_topic_by_id(j->r, &it->key.id);
    if (!t)
        return KERR_UNKNOWN_TOPIC_ID;
    if (!auth_may(j->r, ACL_READ, ACL_TOPIC, kp_str_of(t->name)))
        return KERR_TOPIC_AUTHORIZATION_FAILED;
    if (!share_acks_valid(it->acks, it->acks_n, j->renew ? SHARE_RENEW : SHARE_REJECT))
        return KERR_INVALID_REQUEST;
    return api_check_leader(j->r, t, it->key.partition);
}

void share_job_send(struct share_job *j)
{
    struct net *n = j->r->net;
    const struct placement *pl = n->cfg.placement;
    j->error = check_request(j);
    if (j->error) {
        j->answer(j);
        return;
    }
    size_t named = 0;
    for (struct share_item *it = j->named; it; it = it->next, named++) {
        int16_t error = check_item(j, it); // of every one, for the audit
        it->ack_error = it->acks_n || !j->is_fetch ? error : KERR_NONE;
    }
    req_expect(j->r, named * ITEM_RESPONSE_BYTES);
    req_commit(j->r);
    if (auth_enabled(n))
        j->who = auth_who(j->r);
    uint32_t home = pl->net_reactor[sl_hash64(j->group.p, (size_t)j->group.n, 0) % pl->nets];
    j->r->conn->share_homes |= 1ull << home;
    j->r->conn->on_close = share_conn_gone;
    share_post(n, home, share_job_arrived, (uintptr_t)j);
}

static void came_back(struct net *n, uint32_t from, uint64_t job)
{
    struct share_job *j = (struct share_job *)(uintptr_t)job;
    j->r->conn->on_close = NULL;
    j->r->pins = j->pins;
    if (j->deadline && j->max_wait_ms > 0) { // it looked for records
        uint64_t allowed = (uint64_t)j->max_wait_ms * MS;
        req_waited_as_asked(j->r, j->deadline - allowed);
        j->r->waits.asked_ns = SL_MIN(j->r->waits.asked_ns, allowed);
    }
    if (j->storing_ns)
        req_waited_for(j->r, REQ_COORDINATOR, j->coordinator, reactor_now(n->r) - j->storing_ns);
    j->answer(j);
}

void share_job_let_go(struct share_job *j)
{
    SL_ASSERT(j->holds > 0);
    if (--j->holds == 0)
        share_post(j->home, j->from, came_back, (uintptr_t)j);
}

// ---- the answer ------------------------------------------------------------------------------------------------------
// Of equal partitions the one that was found comes first.
static int compare_items(const void *pa, const void *pb)
{
    const struct share_item *a = *(struct share_item *const *)pa, *b = *(struct share_item *const *)pb;
    int by_topic = sl_uuid_cmp(&a->key.id, &b->key.id);
    if (by_topic || a->key.partition != b->key.partition)
        return by_topic ? by_topic : a->key.partition < b->key.partition ? -1 : 1;
    return (b->error || b->bytes) - (a->error || a->bytes);
}

static void tell_leader(struct share_job *j, struct share_told *told, uint32_t i)
{
    const struct share_item *it = told->items[i];
    const struct meta_endpoint *ep;
    if (it->error != KERR_NOT_LEADER_OR_FOLLOWER && it->ack_error != KERR_NOT_LEADER_OR_FOLLOWER)
        return;
    const struct meta_topic *t = api_topic_by_id(j->r, &it->key.id);
    const struct meta_partition *p =
        t && (uint32_t)it->key.partition < t->partitions_n ? &t->partitions[it->key.partition] : NULL;
    const struct meta_broker *b = p ? api_live_broker(j->r, p->leader, &ep) : NULL;
    told->leaders[i] = b ? (struct share_leader){b->id, p->leader_epoch} : (struct share_leader){-1, -1};
    for (uint32_t k = 0; k < told->brokers_n; k++)
        if (told->brokers[k] == b)
            return;
    if (b)
        told->brokers[told->brokers_n++] = b;
}

struct share_told share_job_told(struct share_job *j)
{
    struct share_told told = {0};
    uint32_t n = 0;
    if (j->error)
        return told;
    *j->named_end = j->found;
    for (const struct share_item *it = j->named; it; it = it->next)
        n++;
    told.items = req_alloc_array(j->r, n, sizeof(*told.items));
    told.leaders = req_alloc_array(j->r, n, sizeof(*told.leaders));
    told.brokers = req_alloc_array(j->r, n, sizeof(*told.brokers));
    n = 0;
    for (struct share_item *it = j->named; it; it = it->next)
        told.items[n++] = it;
    sl_sort(told.items, n, sizeof(*told.items), compare_items);
    for (uint32_t i = 0; i < n; i++) {
        struct share_item *it = told.items[i], *before = told.n ? told.items[told.n - 1] : NULL;
        if (!before || memcmp(&before->key, &it->key, sizeof(it->key))) {
            told.items[told.n++] = it;
        } else if (it->ack_error) {
            before->ack_error = it->ack_error;
            before->ack_message = it->ack_message;
        }
    }
    for (uint32_t i = 0; i < told.n; i++)
        tell_leader(j, &told, i);
    return told;
}
