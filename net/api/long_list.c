// See long_list.h.
#include "net/api/long_list.h"

#include "engine/base/bytes.h"
#include "engine/base/varint.h"

enum {
    SLICE_ELEMENTS = 128,
    SLICE_BYTES = 256 << 10,
    COPIED_MAX = 1 << 20, // bytes; a longer list is sent from where it is
    THROTTLE_SIZE = 4,
};

struct long_list {
    struct ready resume;
    struct req *r;
    long_list_fn element;
    uint32_t next, n;
    bool has_throttle, flexible;
    int error;                // of an encoder
    struct log_piece *pieces; // one for each element that was added
    struct splice_bytes all;  // the same
    size_t bytes;
    uint8_t head[16]; // what comes before them
    size_t head_n;
};

void long_list_add(struct long_list *l, const void *m, kp_size_fn size, kp_encode_fn encode)
{
    int64_t n = size(m, l->r->version);
    SL_ASSERT(l->all.n < l->next);
    if (n < 0 || l->bytes + (size_t)n > INT32_MAX) {
        l->error = n < 0 ? (int)n : -EMSGSIZE;
        return;
    }
    struct kp_writer w = {.buf = req_alloc(l->r, (size_t)n), .cap = (size_t)n};
    l->error = encode(m, l->r->version, &w);
    if (l->error)
        return;
    size_t front = (l->has_throttle ? THROTTLE_SIZE : 0U) + (l->flexible ? 1U : 4U);
    SL_ASSERT(w.buf[front - 1] == 1 + l->flexible); // the count of one element
    size_t len = w.len - front - l->flexible;
    l->pieces[l->all.n++] = (struct log_piece){.p = w.buf + front, .len = (uint32_t)len};
    l->bytes += len;
}

// ---- the whole response -------------------------------------------------------------------------------------------------
static bool is_copied(const struct long_list *l)
{
    return l->bytes <= COPIED_MAX || l->r->envelope;
}

static int64_t whole_size(const void *m, int16_t version)
{
    const struct long_list *l = m;
    return l->error ? l->error : (int64_t)(l->head_n + (is_copied(l) ? l->bytes : 0) + l->flexible);
}

static void put(struct kp_writer *w, const void *p, size_t n)
{
    SL_ASSERT(n <= w->cap - w->len);
    memcpy(w->buf + w->len, p, n);
    w->len += n;
}

static int whole_encode(const void *m, int16_t version, struct kp_writer *w)
{
    const struct long_list *l = m;
    put(w, l->head, l->head_n);
    if (is_copied(l)) {
        for (uint32_t i = 0; i < l->all.n; i++)
            put(w, l->pieces[i].p, l->pieces[i].len);
    } else {
        SL_ASSERT(w->splices_n < w->splices_cap);
        w->splices[w->splices_n++] = (struct kp_splice){w->len, (void *)&l->all, (int32_t)l->bytes};
    }
    put(w, "", l->flexible); // no tagged fields
    return 0;
}

static void finish(struct long_list *l)
{
    struct req *r = l->r;
    if (r->on_free) // the response may stay unread for long
        r->on_free(r);
    r->on_free = NULL;
    r->lent_bytes = 0;
    be32_store(l->head, req_throttle(r));
    l->head_n = l->has_throttle ? THROTTLE_SIZE : 0;
    if (l->flexible) {
        l->head_n += (size_t)sl_uvarint32_put(l->head + l->head_n, l->all.n + 1);
    } else {
        be32_store(l->head + l->head_n, l->all.n);
        l->head_n += 4;
    }
    req_respond(r, l, whole_size, whole_encode);
}

// ---- turns --------------------------------------------------------------------------------------------------------------
static void run_slice(void *arg)
{
    struct long_list *l = arg;
    struct req *r = l->r;
    struct io *io = reactor_io(r->net->r);
    bool timed = quota_any(r->net) && r->net->busy != r; // a handler's start is timed anyway
    uint64_t began = timed ? io_now_ns(io) : 0;
    uint32_t end = SL_MIN(l->n, l->next + SLICE_ELEMENTS);
    for (size_t full = l->bytes + SLICE_BYTES; l->next < end && l->bytes < full && !l->error;)
        l->element(r, l, l->next++);
    if (timed)
        r->busy_ns += io_now_ns(io) - began;
    if (l->next == l->n || l->error || r->conn->muted) {
        finish(l);
        return;
    }
    req_commit(r);
    ready_push(r->net->r, &l->resume);
}

static void resume(struct ready *w)
{
    struct long_list *l = SL_CONTAINER_OF(w, struct long_list, resume);
    struct req *r = l->r;
    if (!arena_try(&r->arena, run_slice, l))
        req_no_room(r, true);
}

void long_list_respond(struct req *r, uint32_t n, bool has_throttle, long_list_fn element)
{
    struct long_list *l = req_alloc(r, sizeof(*l));
    *l = (struct long_list){.resume.run = resume,
                            .r = r,
                            .element = element,
                            .n = n,
                            .has_throttle = has_throttle,
                            .flexible = r->version >= kp_api_find(r->key)->flexible_from};
    l->all.pieces = l->pieces = req_alloc_array(r, n, sizeof(*l->pieces));
    list_init(&l->resume.node);
    run_slice(l);
}
