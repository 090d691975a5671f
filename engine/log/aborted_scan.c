// The aborted transactions of a log, read off its batches: what a damaged or missing .txnindex file would tell.
#include "engine/base/table.h"
#include "engine/log/log_private.h"
#include "engine/batch/record.h"

#include <errno.h>
#include <stdlib.h>

// A transaction that is being walked through.
struct open_txn {
    UT_hash_handle hh; // by producer id
    int64_t producer_id, first;
};
struct aborted_walk {
    struct log *l;
    struct open_txn *open; // hash
    bool over;
};

static struct open_txn *find(const struct aborted_walk *sc, int64_t pid)
{
    struct open_txn *o = NULL;
    HASH_FIND(hh, sc->open, &pid, sizeof(pid), o);
    return o;
}

static int begin(struct aborted_walk *sc, int64_t producer_id, int64_t first)
{
    struct open_txn *o = calloc(1, sizeof(*o));
    if (!o)
        return -ENOMEM;
    o->producer_id = producer_id;
    o->first = first;
    HASH_ADD(hh, sc->open, producer_id, sizeof(o->producer_id), o);
    return 0;
}

// It has left the table. What is stable behind its marker: up to the first offset of those still open.
static void aborted(struct aborted_walk *sc, const struct open_txn *done, int64_t last)
{
    int64_t stable = last + 1;
    struct open_txn *o, *tmp;
    HASH_ITER(hh, sc->open, o, tmp)
    {
        stable = SL_MIN(stable, o->first);
    }
    log_aborted_add(sc->l, &(struct producer_completed){.producer_id = done->producer_id,
                                                        .first_offset = done->first,
                                                        .last_offset = last,
                                                        .last_stable_offset = stable,
                                                        .aborted = true});
}

static int end(struct aborted_walk *sc, struct open_txn *o, struct segment *s, uint32_t pos,
               const struct batch_info *b)
{
    uint8_t *raw = malloc(b->size);
    int rc = raw ? segment_read_bytes(s, pos, raw, b->size) : -ENOMEM;
    int type = rc ? -1 : record_control_of(raw, b);
    free(raw);
    if (type != RECORD_CONTROL_ABORT && type != RECORD_CONTROL_COMMIT)
        return rc;
    HASH_DEL(sc->open, o);
    if (type == RECORD_CONTROL_ABORT)
        aborted(sc, o, batch_info_last_offset(b));
    free(o);
    return 0;
}

static int scan_batch(struct aborted_walk *sc, struct segment *s, uint32_t pos, const struct batch_info *b)
{
    if (b->base_offset >= sc->l->visible.offset) {
        sc->over = true;
        return 0;
    }
    if (!batch_info_is_transactional(b) || b->producer_id < 0)
        return 0;
    struct open_txn *o = find(sc, b->producer_id);
    if (batch_info_is_control(b))
        return o ? end(sc, o, s, pos, b) : 0;
    return o ? 0 : begin(sc, b->producer_id, b->base_offset);
}

static int scan_segment(struct aborted_walk *sc, struct segment *s)
{
    struct segment_scan hs = {.seg = s};
    struct batch_info b;
    int rc = 0;
    for (uint32_t pos = 0; pos < s->size && !rc && !sc->over; pos += b.size) {
        rc = segment_scan_header(&hs, pos, &b);
        if (!rc)
            rc = scan_batch(sc, s, pos, &b);
        if (reactor_turn_spent(sc->l->env->r))
            fiber_yield();
    }
    free(hs.buf);
    return rc;
}

// Their records may be in the remote store, and the footers of the next objects have to list them (T1).
static int begin_earlier(struct aborted_walk *sc, int64_t base)
{
    struct producer_state state;
    producer_state_init(&state, 0);
    int rc = log_read_snapshot(sc->l, base, &state);
    for (uint32_t i = 0; !rc && i < state.ongoing.count; i++)
        rc = begin(sc, state.ongoing.t[i].producer_id, state.ongoing.t[i].first_offset);
    producer_state_destroy(&state);
    return rc == -ENOENT || rc == -EBADMSG ? 0 : rc;
}

int log_aborted_scan(struct log *l)
{
    struct aborted_walk sc = {.l = l};
    struct segment *s = l->segments_n ? l->segments[0] : NULL, *next;
    struct open_txn *o, *tmp;
    int rc = s && s->base_offset && !SL_CANARY(TIER_SCAN_FORGETS) ? begin_earlier(&sc, s->base_offset) : 0;
    aborted_list_free(&l->aborted);
    for (; s && !rc && !sc.over; s = next) {
        segment_hold(s);
        rc = scan_segment(&sc, s);
        next = log_segment_behind(l, s->base_offset);
        segment_release(s);
    }
    HASH_ITER(hh, sc.open, o, tmp)
    {
        HASH_DEL(sc.open, o);
        free(o);
    }
    return rc;
}
