// See metadata_loss.h.
#include "tests/sim/metadata_loss.h"

#include "engine/base/must.h"
#include "engine/base/text.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

struct pick {
    struct run *r;
    const char *suffix;
    char path[200];
    uint32_t size;
};

// Later files are likelier, as they matter more.
static void consider(void *arg, const char *file, uint64_t size)
{
    struct pick *p = arg;
    if (!size || !text_ends_with(file, p->suffix) || (p->size && run_chance(p->r, 1, 2)))
        return;
    (void)snprintf(p->path, sizeof(p->path), "%s", file);
    p->size = (uint32_t)size;
}

static void take_away(struct sim_host *host, const char *path)
{
    static uint32_t count;
    char to[64];
    (void)snprintf(to, sizeof(to), "/removed-metadata-%u", count++);
    SL_ASSERT(!sim_disk_rename(host, path, to));
}

void metadata_loss_remove(struct run *r, struct sim_host *host, const char *dir, const char *name)
{
    char path[200];
    (void)snprintf(path, sizeof(path), "%s/__cluster_metadata-0%s", dir, name);
    run_say(r, "%s is removed", path);
    take_away(host, path);
    sim_disk_settle(host);
}

static void spoil(struct sim_host *host, const struct pick *p)
{
    enum { FLIP, ZERO, TRUNCATE, REMOVE, WAYS };
    uint32_t how = run_below(p->r, WAYS), at = run_below(p->r, p->size);
    uint8_t *bytes = must_have(calloc(1, p->size));
    if (sim_disk_read(host, p->path, 0, bytes, p->size) != p->size)
        how = REMOVE;
    run_say(p->r, "%s is damaged in way %u at %u of %u", p->path, how, at, p->size);
    if (how == FLIP)
        bytes[at] ^= (uint8_t)(1u << run_below(p->r, 8));
    else if (how == ZERO)
        memset(bytes + at, 0, 1 + run_below(p->r, p->size - at));
    else
        take_away(host, p->path);
    SL_ASSERT(how != TRUNCATE || !sim_disk_create(host, p->path));
    uint32_t left = how == REMOVE ? 0 : how == TRUNCATE ? at : p->size;
    SL_ASSERT(!left || !sim_disk_poke(host, p->path, 0, bytes, left));
    free(bytes);
}

void metadata_loss_draw(struct run *r, struct sim_host *host, const char *dir)
{
    static const char *const kinds[] = {".log", ".log", ".checkpoint", "/quorum-state", "/sluice.tail"};
    char path[200];
    uint32_t files = run_below(r, 4);
    (void)snprintf(path, sizeof(path), "%s/__cluster_metadata-0", dir);
    if (!files)
        metadata_loss_remove(r, host, dir, "");
    while (files--) {
        struct pick p = {.r = r, .suffix = kinds[run_below(r, SL_ARRAY_LEN(kinds))]};
        sim_disk_walk(host, path, consider, &p);
        if (p.size)
            spoil(host, &p);
    }
    sim_disk_settle(host);
}
