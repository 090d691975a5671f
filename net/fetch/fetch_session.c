// See fetch_session.h. Eviction follows upstream: the least recently used session goes for a newcomer if it was idle for
// two minutes; else the smallest that is old enough to go, if the newcomer is larger. Followers' sessions go for
// followers' only, until they are idle. Without room in the budget a client gets no session, and sends full requests.
#include "net/fetch/fetch_session.h"

#include <stdlib.h>
#include <string.h>

#include "engine/base/hash.h"

struct fetch_sessions {
    struct fetch_sessions_config cfg;
    struct fetch_session *by_id;
    struct list_node lru;
};

struct fetch_sessions *fetch_sessions_create(const struct fetch_sessions_config *cfg)
{
    struct fetch_sessions *fs = calloc(1, sizeof(*fs));
    if (!fs)
        sl_panic("out of memory for fetch sessions");
    fs->cfg = *cfg;
    fs->cfg.homes = SL_MAX(cfg->homes, 1u);
    list_init(&fs->lru);
    return fs;
}

uint32_t fetch_sessions_count(const struct fetch_sessions *fs)
{
    return HASH_COUNT(fs->by_id);
}

// ---- partitions of a session -------------------------------------------------------------------------------------------
// A key is the partition number and then the topic's id or name; it lies behind the structure.
struct part_key {
    const uint8_t *p;
    uint32_t n;
};
enum { KEY_INLINE = 4 + 512 };

static uint32_t key_len(bool by_id, const struct fetch_want *w)
{
    return 4 + (by_id ? (uint32_t)sizeof(w->id) : (uint32_t)SL_MAX(w->name.n, 0));
}

static void key_write(bool by_id, const struct fetch_want *w, uint8_t *out)
{
    memcpy(out, &w->partition, 4);
    if (by_id)
        memcpy(out + 4, w->id.b, sizeof(w->id));
    else if (w->name.n > 0)
        memcpy(out + 4, w->name.p, (size_t)w->name.n);
}

static struct fetch_session_part *part_find(const struct fetch_session *s, const struct fetch_want *w)
{
    uint8_t small[KEY_INLINE], *key = small;
    uint32_t n = key_len(s->by_id, w);
    struct fetch_session_part *p = NULL;
    if (n > sizeof(small))
        return NULL; // no topic has so long a name, and none is kept
    key_write(s->by_id, w, key);
    HASH_FIND(hh, s->index, key, n, p);
    return p;
}

static uint64_t part_bytes(uint32_t key_bytes)
{
    return sizeof(struct fetch_session_part) + key_bytes + 32; // with malloc's rounding and a bucket
}

static bool charge(struct fetch_session *s, uint64_t bytes)
{
    if (!s->budget || bytes <= s->charged)
        return true;
    if (!budget_take(s->budget, s->charged, bytes - s->charged))
        return false;
    s->charged = bytes;
    return true;
}

static void part_remove(struct fetch_session *s, struct fetch_session_part *p)
{
    HASH_DELETE(hh, s->index, p);
    list_remove(&p->node);
    s->n--;
    s->stamp = 0;
    s->bytes -= part_bytes(key_len(s->by_id, &p->want));
    free(p);
}

// To the front, where those are that have gone longest without records. Returns whether it was parked.
bool fetch_session_unpark(struct fetch_session *s, struct fetch_session_part *p)
{
    if (p->parked_in != s->generation)
        return false;
    p->parked_in = 0;
    list_remove(&p->node);
    list_push_front(&s->parts, &p->node);
    s->unparked = true;
    return true;
}

static void unpark_all(struct fetch_session *s)
{
    list_splice_back(&s->parked, &s->parts);
    list_splice_back(&s->parts, &s->parked);
    s->generation++;
}

// Adds at the end, or updates in place. False: too many partitions.
static struct fetch_session_part *part_put(struct fetch_session *s, const struct fetch_want *w)
{
    struct fetch_session_part *p = part_find(s, w);
    uint32_t n = key_len(s->by_id, w);
    if (n > KEY_INLINE || (!p && s->n >= FETCH_SESSION_PARTS_MAX))
        return NULL;
    if (!p) {
        p = charge(s, s->bytes + part_bytes(n)) ? calloc(1, sizeof(*p) + n) : NULL;
        if (!p)
            return NULL;
        s->bytes += part_bytes(n);
        uint8_t *key = (uint8_t *)(p + 1);
        key_write(s->by_id, w, key);
        p->high_watermark = p->log_start = -1;
        p->want.name = s->by_id ? KP_STR_NULL : (struct kp_str){(const char *)key + 4, (int32_t)n - 4};
        p->want.id = w->id;
        p->want.partition = w->partition;
        HASH_ADD_KEYPTR(hh, s->index, key, n, p);
        list_push_back(&s->parts, &p->node);
        s->n++;
        s->stamp = 0;
    }
    p->quiet = 0;
    fetch_session_unpark(s, p);
    p->want.max_bytes = w->max_bytes;
    p->want.offset = w->offset;
    p->want.log_start = w->log_start;
    p->want.current_leader_epoch = w->current_leader_epoch;
    p->want.last_fetched_epoch = w->last_fetched_epoch;
    return p;
}

// ---- life --------------------------------------------------------------------------------------------------------------
void fetch_session_unref(struct fetch_session *s)
{
    SL_ASSERT(s->refs > 0);
    if (--s->refs)
        return;
    budget_release(s->budget, s->charged);
    HASH_CLEAR(hh, s->index);
    unpark_all(s);
    list_foreach_safe(node, &s->parts)
    {
        free(list_entry(node, struct fetch_session_part, node));
    }
    free(s);
}

static struct fetch_session *session_find(struct fetch_sessions *fs, int32_t id)
{
    struct fetch_session *s = NULL;
    HASH_FIND(hh, fs->by_id, &id, sizeof(id), s);
    return s;
}

static void session_remove(struct fetch_sessions *fs, struct fetch_session *s)
{
    HASH_DELETE(hh, fs->by_id, s);
    list_remove(&s->lru);
    fetch_session_unref(s);
}

void fetch_sessions_free(struct fetch_sessions *fs)
{
    struct list_node *n;
    while ((n = list_first(&fs->lru)))
        session_remove(fs, list_entry(n, struct fetch_session, lru));
    free(fs);
}

static void session_touch(struct fetch_sessions *fs, struct fetch_session *s, uint64_t now_ms)
{
    s->used_ms = now_ms;
    list_remove(&s->lru);
    list_push_back(&fs->lru, &s->lru);
}

static int32_t next_epoch(int32_t e)
{
    return e == INT32_MAX ? 1 : e + 1;
}

// ---- eviction ----------------------------------------------------------------------------------------------------------
static bool may_go(const struct fetch_session *s, bool for_privileged, uint64_t now_ms)
{
    return now_ms - s->created_ms > FETCH_SESSION_EVICT_MS || (for_privileged && !s->privileged);
}

// The order in which sessions are worth keeping.
static bool worth_less(const struct fetch_session *a, const struct fetch_session *b)
{
    if (a->privileged != b->privileged)
        return b->privileged;
    return a->n != b->n ? a->n < b->n : a->id < b->id;
}

static bool make_room(struct fetch_sessions *fs, bool privileged, uint32_t parts, uint64_t now_ms)
{
    struct list_node *first = list_first(&fs->lru);
    if (HASH_COUNT(fs->by_id) < fs->cfg.slots)
        return true;
    if (!first)
        return false;
    struct fetch_session *least = list_entry(first, struct fetch_session, lru);
    if (now_ms - least->used_ms <= FETCH_SESSION_EVICT_MS) {
        least = NULL;
        list_foreach(n, &fs->lru)
        {
            struct fetch_session *s = list_entry(n, struct fetch_session, lru);
            if (may_go(s, privileged, now_ms) && (!least || worth_less(s, least)))
                least = s;
        }
        if (!least || (least->privileged && !privileged))
            return false;
        // The newcomer counts with id 0, the least of its size.
        if (least->privileged == privileged && parts <= least->n)
            return false;
    }
    session_remove(fs, least);
    return true;
}

struct limit_use fetch_sessions_use(const struct fetch_sessions *fs, uint64_t now_ms)
{
    struct limit_use u = {HASH_COUNT(fs->by_id), fs->cfg.slots};
    list_foreach(n, &fs->lru)
    {
        if (now_ms - list_entry(n, struct fetch_session, lru)->used_ms <= FETCH_SESSION_EVICT_MS)
            break;
        u.used--;
    }
    return u;
}

// Idle sessions give their memory to a new one.
static bool charge_new(struct fetch_sessions *fs, struct fetch_session *s, uint64_t bytes, uint64_t now_ms)
{
    while (!charge(s, bytes)) {
        struct list_node *first = list_first(&fs->lru);
        struct fetch_session *oldest = first ? list_entry(first, struct fetch_session, lru) : NULL;
        if (!oldest || now_ms - oldest->used_ms <= FETCH_SESSION_EVICT_MS)
            return false;
        session_remove(fs, oldest);
    }
    return true;
}

static int32_t fresh_id(struct fetch_sessions *fs)
{
    uint32_t homes = fs->cfg.homes;
    int32_t id;
    do
        id = (int32_t)(fs->cfg.random(fs->cfg.arg) % (INT32_MAX / homes) * homes + fs->cfg.home);
    while (id == FETCH_SESSION_NONE || session_find(fs, id));
    return id;
}

// ---- sessions that nobody will use again -------------------------------------------------------------------------------
uint32_t fetch_session_home(const struct fetch_sessions *fs, int32_t id)
{
    return (uint32_t)id % fs->cfg.homes;
}

uint64_t fetch_session_user_hash(const char *user)
{
    return sl_hash64(user ? user : "", user ? strlen(user) : 0, 0);
}

void fetch_session_end(struct fetch_sessions *fs, int32_t id, uint64_t user_hash)
{
    struct fetch_session *s = session_find(fs, id);
    if (s && fetch_session_user_hash(s->user) == user_hash)
        session_remove(fs, s);
}

void fetch_session_bind(struct fetch_sessions *fs, int32_t id, uint64_t connection)
{
    struct fetch_session *s = session_find(fs, id);
    if (s)
        s->connection = connection;
}

void fetch_sessions_disconnect(struct fetch_sessions *fs, uint64_t connection)
{
    list_foreach_safe(n, &fs->lru)
    {
        struct fetch_session *s = list_entry(n, struct fetch_session, lru);
        if (s->connection == connection)
            session_remove(fs, s);
    }
}

void fetch_sessions_expire(struct fetch_sessions *fs, uint64_t now_ms)
{
    list_foreach_safe(n, &fs->lru)
    {
        struct fetch_session *s = list_entry(n, struct fetch_session, lru);
        if (now_ms - s->used_ms <= FETCH_SESSION_IDLE_MS)
            break;
        if (s->refs == 1)
            session_remove(fs, s);
    }
}

// ---- requests and responses ----------------------------------------------------------------------------------------------
static struct fetch_session *session_of(struct fetch_sessions *fs, const struct fetch_begin *b)
{
    struct fetch_session *s = session_find(fs, b->session_id);
    return s && strcmp(s->user, b->user ? b->user : "") == 0 ? s : NULL;
}

uint32_t fetch_session_size(struct fetch_sessions *fs, const struct fetch_begin *b)
{
    const struct fetch_session *s =
        b->epoch > 0 || b->epoch < FETCH_EPOCH_FINAL ? session_find(fs, b->session_id) : NULL;
    return s ? s->n : 0;
}

static void begin_full(struct fetch_sessions *fs, struct fetch_begin *b)
{
    struct fetch_session *s = b->session_id == FETCH_SESSION_NONE ? NULL : session_of(fs, b);
    if (s)
        session_remove(fs, s);
    b->kind = b->epoch == FETCH_EPOCH_FINAL ? FETCH_SESSIONLESS : FETCH_FULL;
}

static bool session_update(struct fetch_session *s, const struct fetch_begin *b)
{
    for (uint32_t i = 0; i < b->wants_n; i++)
        if (!part_put(s, &b->wants[i]))
            return false;
    for (uint32_t i = 0; i < b->forgotten_n; i++) {
        struct fetch_session_part *p = part_find(s, &b->forgotten[i]);
        if (p)
            part_remove(s, p);
    }
    return true;
}

int16_t fetch_session_begin(struct fetch_sessions *fs, struct fetch_begin *b)
{
    b->session = NULL;
    b->expect_epoch = 0;
    if (b->epoch == FETCH_EPOCH_INITIAL || b->epoch == FETCH_EPOCH_FINAL) {
        begin_full(fs, b);
        return KERR_NONE;
    }
    struct fetch_session *s = session_of(fs, b);
    if (!s)
        return KERR_FETCH_SESSION_ID_NOT_FOUND;
    if (s->epoch != b->epoch)
        return KERR_INVALID_FETCH_SESSION_EPOCH;
    if (s->by_id != b->by_id)
        return KERR_FETCH_SESSION_TOPIC_ID_ERROR;
    s->epoch = next_epoch(
        s->epoch); // from here on, a request that still holds the session must not touch its partitions
    if (!session_update(s, b)) { // over its limit: the client begins anew
        session_remove(fs, s);
        return KERR_FETCH_SESSION_ID_NOT_FOUND;
    }
    if (s->n == 0) {
        session_remove(fs, s);
        b->kind = FETCH_SESSIONLESS;
        return KERR_NONE;
    }
    session_touch(fs, s, b->now_ms);
    s->refs++;
    b->kind = FETCH_INCREMENTAL;
    b->session = s;
    b->expect_epoch = s->epoch;
    return KERR_NONE;
}

static bool failed(const struct fetch_news *n)
{
    return n->error != KERR_NONE || n->diverging || n->redirected;
}

int32_t fetch_session_add(struct fetch_sessions *fs, const char *user, bool by_id, bool privileged,
                          const struct fetch_want *wants, const struct fetch_news *news, uint32_t n,
                          uint64_t now_ms)
{
    if (n > FETCH_SESSION_PARTS_MAX || !make_room(fs, privileged, n, now_ms))
        return FETCH_SESSION_NONE;
    struct fetch_session *s = calloc(1, sizeof(*s) + strlen(user) + 1);
    if (!s)
        sl_panic("out of memory for a fetch session");
    *s = (struct fetch_session){.by_id = by_id,
                                .privileged = privileged,
                                .refs = 1,
                                .budget = fs->cfg.budget,
                                .generation = 1,
                                .unparked_ms = now_ms,
                                .epoch = next_epoch(FETCH_EPOCH_INITIAL),
                                .created_ms = now_ms};
    memcpy(s->user, user, strlen(user) + 1);
    list_init(&s->parts);
    list_init(&s->parked);
    list_init(&s->lru);
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < n; i++)
        bytes += part_bytes(key_len(by_id, &wants[i]));
    if (!charge_new(fs, s, bytes, now_ms)) {
        fetch_session_unref(s);
        return FETCH_SESSION_NONE;
    }
    for (uint32_t i = 0; i < n; i++) {
        struct fetch_session_part *p = part_put(s, &wants[i]);
        if (!p) {
            fetch_session_unref(s);
            return FETCH_SESSION_NONE;
        }
        p->high_watermark = failed(&news[i]) ? -1 : news[i].high_watermark;
        p->log_start = news[i].log_start;
    }
    s->id = fresh_id(fs);
    HASH_ADD(hh, fs->by_id, id, sizeof(s->id), s);
    session_touch(fs, s, now_ms);
    return s->id;
}

bool fetch_session_tell(struct fetch_session *s, struct fetch_session_part *p, const struct fetch_news *news)
{
    bool told = news->bytes > 0 || failed(news) || p->high_watermark != news->high_watermark ||
                p->log_start != news->log_start;
    p->high_watermark = failed(news) ? -1 : news->high_watermark; // -1: told again when the error is gone
    p->log_start = news->log_start;
    if (news->bytes > 0) {
        list_remove(&p->node);
        list_push_back(&s->parts, &p->node);
    }
    // A change that was reported while the request was under way has reset `quiet`.
    if (news->parked && (s->stamp ? !news->bytes && !failed(news) : !told && p->quiet == FETCH_PARK_AFTER)) {
        p->parked_in = s->generation;
        list_remove(&p->node);
        list_push_back(&s->parked, &p->node);
    }
    p->quiet = told ? 0 : SL_MIN(p->quiet + 1, (uint32_t)FETCH_PARK_AFTER);
    return told;
}

uint32_t fetch_session_select(struct fetch_session *s, uint64_t now_ms, uint64_t refresh_ms)
{
    uint32_t n = 0;
    if (now_ms - s->unparked_ms >= refresh_ms) {
        s->unparked_ms = now_ms;
        unpark_all(s);
    }
    if (list_empty(&s->parts)) // a fetch of nothing would not wait
        fetch_session_unpark(s, list_entry(s->parked.next, struct fetch_session_part, node));
    s->unparked = false;
    if (list_empty(&s->parked))
        return s->n;
    list_foreach(node, &s->parts)
    {
        n++;
    }
    return n;
}

struct fetch_session *fetch_session_changed(struct fetch_sessions *fs, int32_t id, const struct fetch_want *w)
{
    struct fetch_session *s = session_find(fs, id);
    struct fetch_session_part *p = s && s->by_id && !s->stamp ? part_find(s, w) : NULL;
    if (!p)
        return NULL;
    p->quiet = 0;
    return fetch_session_unpark(s, p) ? s : NULL;
}
