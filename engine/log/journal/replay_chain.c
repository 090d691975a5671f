// One shard's chain of groups: walked, and judged where it breaks. Pure; see replay.h.
#include "engine/log/journal/replay.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/canary.h"
#include "engine/base/point.h"

// Where the chain stands: what the next group must say of itself.
struct cursor {
    struct replay_chain *c;
    bool known; // sequence and crc are: the chain has begun
    uint64_t sequence;
    uint32_t crc;
};

// How far into a file that is not the chain's last one headers are looked for.
enum { BEHIND_OTHERS = 1024 * 1024 };

// Whether [at, upto) of the file is there. The caller goes on up to `most` at the furthest.
static bool there(struct replay_chain *c, struct replay_file *f, uint64_t at, uint64_t upto, uint64_t most)
{
    upto = SL_MIN(upto, f->len);
    if (!c->load || (f->from <= at && f->loaded >= upto))
        return true;
    if (!c->failed)
        c->failed = c->load(c->load_arg, f, at, upto, most);
    return !c->failed;
}

static const uint8_t *bytes_at(const struct replay_file *f, uint64_t at)
{
    return f->data + (at - f->from);
}

// Whether all of [at, upto) could be read. If not, the break is there.
static bool readable(struct replay_chain *c, const struct replay_file *f, uint64_t at, uint64_t upto)
{
    for (uint64_t i = at; f->unread && i < SL_MIN(upto, f->len); i += JOURNAL_BLOCK)
        if (f->unread[i / JOURNAL_BLOCK]) {
            snprintf(c->break_file, sizeof(c->break_file), "%s", f->name);
            c->break_position = i;
            return false;
        }
    return true;
}

static int header_at(struct replay_chain *c, struct replay_file *f, uint64_t position, uint64_t most,
                     struct jgroup *g)
{
    if (position >= f->len || !there(c, f, position, position + JOURNAL_BLOCK, most))
        return -EBADMSG;
    const struct sl_uuid *life = SL_CANARY(REPLAY_WITHOUT_LIFE_ID) ? NULL : &c->life;
    int rc = jgroup_decode(g, bytes_at(f, position), f->len - position, life, position);
    return rc == 0 && g->shard != c->shard ? -EBADMSG : rc;
}

// Walks a file's groups of `generation` from position 0 until one does not continue the chain.
static int walk_file(struct cursor *cur, struct replay_file *f, uint64_t generation, jentry_fn fn, void *arg)
{
    uint64_t at = 0;
    while (at < f->len) {
        struct jgroup g;
        int bad = header_at(cur->c, f, at, f->len, &g);
        if (!readable(cur->c, f, at, at + JOURNAL_BLOCK))
            return -EIO;
        if (bad || g.generation != generation)
            break;
        if (cur->known && (g.sequence != cur->sequence || g.prev_crc != cur->crc))
            break;
        bool loaded = there(cur->c, f, at, at + g.length, f->len);
        if (!readable(cur->c, f, at, at + g.length))
            return -EIO;
        if (!loaded || jgroup_walk(&g, bytes_at(f, at), NULL, NULL))
            break;
        int rc = fn ? jgroup_each(&g, bytes_at(f, at), fn, arg) : 0;
        if (rc)
            return rc;
        cur->known = true;
        cur->sequence = g.sequence + 1;
        cur->crc = g.crc;
        at += g.length;
        cur->c->groups += fn != NULL;
    }
    f->walked = at;
    return 0;
}

// How far a file's own groups go. One that cannot be read may go furthest.
static uint64_t reach(struct replay_chain *c, struct replay_file *f)
{
    uint64_t walked =
        walk_file(&(struct cursor){.c = c}, f, f->generation, NULL, NULL) ? UINT64_MAX : f->walked;
    f->walked = 0;
    return walked;
}

// The file in use for a generation. With `cur`, it must begin with the group that the chain expects. A copy that somebody left in
// the directory begins the same, and may end earlier.
static struct replay_file *file_of(struct replay_chain *c, uint64_t generation, const struct cursor *cur)
{
    struct replay_file *best = NULL;
    for (struct replay_file *f = c->files; f < c->files + c->n; f++) {
        struct jgroup g;
        if (f->generation != generation ||
            (cur && cur->known && (header_at(c, f, 0, JOURNAL_BLOCK, &g) || g.sequence != cur->sequence)))
            continue;
        if (!best || reach(c, f) > reach(c, best))
            best = f;
    }
    return best;
}

static void set_break(struct replay_chain *c, const struct replay_file *f)
{
    snprintf(c->break_file, sizeof(c->break_file), "%s", f ? f->name : "");
    c->break_position = f ? f->walked : 0;
}

// A header behind the break, if the block at `at` is one that may be believed.
static bool later_header(struct replay_chain *c, struct replay_file *f, uint64_t at, uint64_t most,
                         struct jgroup *g)
{
    return header_at(c, f, at, most, g) == 0 && g->generation >= c->first_generation &&
           g->durable_through < g->sequence && g->sequence - g->durable_through <= JOURNAL_SLOTS_MAX;
}

// What the headers behind the break say together.
struct behind {
    uint64_t lowest, generation; // sequence of the first one, and the latest generation
};

static void look_behind(struct replay_chain *c, struct replay_file *f, uint64_t upto, struct behind *b)
{
    for (uint64_t at = f->walked; at < upto; at += JOURNAL_BLOCK) {
        struct jgroup g;
        if (!later_header(c, f, at, upto, &g))
            continue;
        c->durable_through = SL_MAX(c->durable_through, g.durable_through);
        b->lowest = SL_MIN(b->lowest, g.sequence);
        b->generation = SL_MAX(b->generation, g.generation);
    }
}

// -EUCLEAN if the group that is expected at the break was durable once.
static int judge_break(struct replay_chain *c, const struct cursor *cur, struct replay_file *last)
{
    struct behind b = {.lowest = UINT64_MAX};
    if (last)
        look_behind(c, last, last->len, &b);
    for (uint32_t i = 0; i < c->n; i++)
        if (last != &c->files[i])
            look_behind(c, &c->files[i], SL_MIN(c->files[i].len, (uint64_t)BEHIND_OTHERS), &b);
    if (c->failed)
        return c->failed;
    if (b.lowest == UINT64_MAX)
        return 0;
    if (cur->known)
        return c->durable_through >= cur->sequence ? -EUCLEAN : 0;
    // Not even the first sequence is known. It is below the lowest that is there: refused if that one's predecessor was
    // durable, or when there is a later generation.
    return c->durable_through + 1 >= b.lowest || b.generation > c->first_generation ? -EUCLEAN : 0;
}

static void find_generations(struct replay_chain *c)
{
    for (uint32_t i = 0; i < c->n; i++) {
        struct jgroup g;
        SL_ASSERT(c->files[i].len % JOURNAL_BLOCK == 0);
        c->files[i].walked = 0;
        c->files[i].generation = header_at(c, &c->files[i], 0, JOURNAL_BLOCK, &g) == 0 ? g.generation : 0;
    }
}

// Learns what the first needed generation begins with, without handing out an entry.
static int learn_start(struct cursor *cur, struct replay_file **before)
{
    struct replay_chain *c = cur->c;
    *before = NULL;
    if (c->first_generation == 1) {
        cur->known = true;
        cur->sequence = 1;
        return 0;
    }
    struct jgroup g;
    struct replay_file *f = file_of(c, c->first_generation, NULL);
    if (f && header_at(c, f, 0, JOURNAL_BLOCK, &g) == 0) {
        // It is there: its own first header says it, be the group whole or not.
        cur->known = true;
        cur->sequence = g.sequence;
        cur->crc = g.prev_crc;
        return 0;
    }
    *before = file_of(c, c->first_generation - 1, NULL);
    return *before ? walk_file(cur, *before, c->first_generation - 1, NULL, NULL) : 0;
}

// A file whose first block cannot be read may be the one with which the chain goes on.
static int unread_heads(struct replay_chain *c)
{
    for (uint32_t i = 0; i < c->n; i++)
        if (!readable(c, &c->files[i], 0, JOURNAL_BLOCK))
            return -EIO;
    return 0;
}

int replay_chain(struct replay_chain *c)
{
    struct cursor cur = {.c = c};
    struct replay_file *last;
    SL_ASSERT(c->first_generation >= 1 && c->fn);
    c->groups = c->durable_through = 0;
    c->failed = 0;
    find_generations(c);
    int rc = unread_heads(c);
    rc = rc ? rc : learn_start(&cur, &last);
    if (rc)
        return rc;
    uint64_t generation = c->first_generation;
    struct replay_file *f;
    while ((f = file_of(c, generation, &cur))) {
        last = f;
        rc = walk_file(&cur, f, generation, c->fn, c->arg);
        if (rc)
            return rc;
        if (f->walked == 0)
            break;
        SL_POINT("journal-file-replayed");
        c->last_generation = generation++;
    }
    rc = SL_CANARY(REREAD_ENDS_JOURNAL) ? 0 : unread_heads(c); // the walk has read them again
    if (rc)
        return rc;
    c->last_sequence = cur.known ? cur.sequence - 1 : 0;
    if (!last && c->n > 0)
        last = &c->files[0];
    set_break(c, last);
    rc = c->failed ? c->failed : judge_break(c, &cur, last);
    SL_POINT("journal-replayed");
    return rc;
}
