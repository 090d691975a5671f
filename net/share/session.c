// This file keeps share sessions, and begins a job when it reaches its home.
#include "net/share/share_private.h"

enum {
    UNKNOWN_MAX = 16
}; // partitions that a session may name though they do not exist: they take room from all groups

// ---- links -----------------------------------------------------------------------------------------------------------
static struct share_link *link_find(struct share_session *s, const struct api_part_key *key)
{
    struct share_link *l = NULL;
    HASH_FIND(hh, s->links, key, sizeof(*key), l);
    return l;
}

// Also to a partition that this broker does not know or lead: its metadata may be behind the client's, which names it only once.
static bool link_add(struct share_session *s, const struct api_part_key *key)
{
    struct share_home *h = s->group->net->share;
    if (link_find(s, key))
        return true;
    const struct meta_topic *t = meta_find_topic_id(net_image(s->group->net), &key->id);
    if ((!t || (uint32_t)key->partition >= t->partitions_n) && ++s->unknown > UNKNOWN_MAX)
        return false;
    struct share_part *p =
        h->links_n < h->links_max ? share_part_find(s->group, key, h->parts_n < h->parts_max) : NULL;
    if (!p)
        return false;
    struct share_link *l = must_calloc(1, sizeof(*l));
    l->session = s;
    l->part = p;
    HASH_ADD_KEYPTR(hh, s->links, &p->key, sizeof(p->key), l);
    list_push_back(&p->links, &l->at_part);
    if (++h->links_n % 64 == 0) // the homes borrow the same memory
        share_tick(s->group->net);
    share_part_refresh(p);
    return true;
}

static void link_free(struct share_link *l)
{
    struct share_session *s = l->session;
    if (s->cursor == l)
        s->cursor = l->hh.next;
    HASH_DEL(s->links, l);
    list_remove(&l->at_part);
    s->group->net->share->links_n--;
    free(l);
}

// False: the home has no room for them.
static bool update_links(struct share_session *s, const struct share_job *j)
{
    for (const struct share_item *it = j->named; it; it = it->next)
        if (!link_add(s, &it->key))
            return false;
    for (uint32_t i = 0; i < j->forgotten_n; i++) {
        struct share_link *l = link_find(s, &j->forgotten[i]);
        if (l) {
            share_part_touch(l->part);
            link_free(l);
        }
    }
    return true;
}

// ---- sessions --------------------------------------------------------------------------------------------------------
static struct share_session *session_new(struct share_group *g, const struct share_job *j)
{
    struct share_home *h = g->net->share;
    share_tick(g->net);
    if (h->sessions_n >= cfg_int(net_config(g->net), CFG_GROUP_SHARE_MAX_SHARE_SESSIONS) ||
        (h->parts_n > h->parts_max && !g->sessions && !g->parts))
        return NULL;
    struct share_session *s = must_calloc(1, sizeof(*s));
    *s = (struct share_session){.group = g, .holder = ++h->serial, .from = j->from, .conn = j->conn};
    memcpy(s->member, j->member.p, (size_t)j->member.n);
    HASH_ADD_KEYPTR(hh, g->sessions, s->member, (unsigned)j->member.n, s);
    h->sessions_n++;
    reactor_count(g->net->r, METRIC_SHARE_SESSIONS, 1);
    return s;
}

void share_session_free(struct share_session *s)
{
    struct net *n = s->group->net;
    while (s->links)
        link_free(s->links);
    timer_cancel(n->r, &s->timer);
    HASH_DEL(s->group->sessions, s);
    n->share->sessions_n--;
    reactor_count(n->r, METRIC_SHARE_SESSIONS, UINT64_MAX); // -1
    free(s);
}

// It may hold records of partitions that it has forgotten.
void share_session_end(struct share_session *s)
{
    share_fetch_end(s);
    for (struct share_part *p = s->group->parts; p; p = p->hh.next) {
        share_window_release(&p->window, s->holder, 0);
        share_part_touch(p);
    }
    share_session_free(s);
}

// ---- a job -----------------------------------------------------------------------------------------------------------
static int16_t check_epoch(const struct share_session *s, const struct share_job *j)
{
    if (j->epoch != SHARE_FIRST_EPOCH && !s)
        return KERR_SHARE_SESSION_NOT_FOUND;
    if (j->epoch != SHARE_FIRST_EPOCH)
        return j->epoch == s->epoch || j->epoch == SHARE_FINAL_EPOCH ? KERR_NONE
                                                                     : KERR_INVALID_SHARE_SESSION_EPOCH;
    if (!j->is_fetch)
        return KERR_INVALID_SHARE_SESSION_EPOCH;
    for (const struct share_item *it = j->named; it; it = it->next)
        if (it->acks_n)
            return KERR_INVALID_REQUEST;
    return KERR_NONE;
}

static void acknowledge(struct share_session *s, struct share_job *j)
{
    for (struct share_item *it = j->named; it; it = it->next) {
        if (!it->acks_n || it->ack_error)
            continue;
        struct share_part *p = share_part_find(s->group, &it->key, false);
        if (p)
            share_part_ack(p, s->holder, it);
        else
            it->ack_error = KERR_INVALID_RECORD_STATE;
    }
}

static int16_t run(struct share_group *g, struct share_job *j)
{
    struct share_session *s = NULL;
    HASH_FIND(hh, g->sessions, j->member.p, (unsigned)j->member.n, s);
    int16_t error = check_epoch(s, j);
    if (error)
        return error;
    if (s && j->epoch == SHARE_FIRST_EPOCH)
        share_session_end(s);
    s = j->epoch == SHARE_FIRST_EPOCH ? session_new(g, j) : s;
    if (!s)
        return KERR_SHARE_SESSION_LIMIT_REACHED;
    if (j->is_fetch && j->epoch != SHARE_FINAL_EPOCH) {
        share_fetch_end(s); // an earlier one, over another connection
        if (!update_links(s, j)) {
            share_session_end(s);
            return KERR_SHARE_SESSION_LIMIT_REACHED;
        }
    }
    s->epoch = s->epoch == INT32_MAX ? 1 : s->epoch + 1;
    j->lock_ms = share_settings(g)->lock_ms;
    acknowledge(s, j);
    if (j->epoch == SHARE_FINAL_EPOCH)
        share_session_end(s);
    else if (j->grant.left > 0)
        share_fetch_begin(s, j);
    return KERR_NONE;
}

void share_job_arrived(struct net *n, uint32_t from, uint64_t job)
{
    struct share_job *j = (struct share_job *)(uintptr_t)job;
    struct share_group *g = share_group_get(n, j->group);
    j->home = n;
    j->holds = 1;
    j->error = n->stopping ? KERR_SHARE_SESSION_NOT_FOUND : run(g, j);
    share_group_collect(g);
    share_job_let_go(j);
}
