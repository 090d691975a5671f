#include "tests/sim/formats.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/bytes.h"
#include "tests/sim/life.h"

enum { CURRENT_FORMAT_AT = 10, CURRENT_LIFE_AT = 16 }; // store.h

// What each format brought, as it was released. A new entry type or flag needs a new row.
static const struct {
    uint8_t last_type, flags;
    bool small_direct; // a direct batch need not hold a whole block
} KNOWN[] = {[1] = {5, 0x3},       [2] = {7, 0x3},       [3] = {7, 0x7},
             [4] = {7, 0xf},       [6] = {7, 0xf, true}, [7] = {7, 0xf, true},
             [8] = {7, 0xf, true}, [9] = {7, 0xf, true}, [10] = {7, 0xf, true}};

struct check {
    struct run *r;
    uint16_t format;
    char prefix[16]; // of the files of that run
};

static int check_entry(void *arg, const struct jgroup *g, const struct jentry *e, const uint8_t *payload)
{
    const struct check *c = arg;
    if (e->type > KNOWN[c->format].last_type || e->flags & ~KNOWN[c->format].flags)
        run_fail(c->r, "an entry of type %u with flags %u is unknown to data format %u", e->type, e->flags,
                 c->format);
    if (e->type == JE_FENCE && e->attributes && c->format < 9)
        run_fail(c->r, "a fence with a summary is unknown to data format %u", c->format);
    if (e->reset && c->format < 10)
        run_fail(c->r, "a numbered reset is unknown to data format %u", c->format);
    uint32_t head, tail;
    if (e->flags & JE_EDGES && !KNOWN[c->format].small_direct &&
        jentry_edges(e->position, e->bytes, &head, &tail) && head + tail == e->bytes)
        run_fail(c->r, "a direct batch without a whole block is unknown to data format %u", c->format);
    return 0;
}

static void check_file(void *arg, const char *path, uint64_t size)
{
    const struct check *c = arg;
    if (strstr(path, ".producers") && strstr(path, c->prefix) && c->format < 8)
        run_fail(c->r, "a producer file is unknown to data format %u", c->format);
    if (strstr(path, ".ring") && strstr(path, c->prefix) && c->format < 10)
        run_fail(c->r, "a cache ring is unknown to data format %u", c->format);
    uint8_t *data = strstr(path, ".journal.d/") && size ? malloc(size) : NULL;
    uint64_t n = 0;
    struct jgroup g;
    while (data && n + JOURNAL_BLOCK <= size &&
           sim_disk_read(c->r->host, path, n, data + n, JOURNAL_BLOCK) == JOURNAL_BLOCK)
        n += JOURNAL_BLOCK; // up to a block that the power cut has left unreadable
    for (uint64_t at = 0; at < n && !jgroup_decode(&g, data + at, n - at, NULL, at); at += g.length)
        (void)jgroup_walk(&g, data + at, check_entry, arg);
    free(data);
}

void formats_check(struct run *r)
{
    uint8_t head[CURRENT_LIFE_AT + 4];
    if (sim_disk_read(r->host, LIFE_DIR "/sluice.journal.d/current", 0, head, sizeof(head)) != sizeof(head))
        return;
    struct check c = {.r = r, .format = le16_load(head + CURRENT_FORMAT_AT)};
    snprintf(c.prefix, sizeof(c.prefix), "/%08x-", be32_load(head + CURRENT_LIFE_AT));
    if (!c.format || c.format >= SL_ARRAY_LEN(KNOWN))
        run_fail(r, "data format %u has no row in the simulator's table", c.format);
    sim_disk_walk(r->host, LIFE_DIR, check_file, &c);
}
