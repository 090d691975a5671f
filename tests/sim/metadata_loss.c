// See metadata_loss.h.
#include "tests/sim/metadata_loss.h"

#include "engine/base/must.h"
#include "engine/base/text.h"
#include "tests/sim/steer.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

enum { FLIP, ZERO, TRUNCATE, REMOVE, UNREADABLE, WAYS };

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
    if (sim_disk_size(host, path) != -ENOENT)
        take_away(host, path);
    sim_disk_settle(host);
}

// A standalone broker's active segment ends in allocated zeros.
static uint32_t draw_position(const struct pick *p, struct sim_host *host)
{
    for (uint32_t within = run_chance(p->r, 1, 4) ? SL_MIN(p->size, 27u) : p->size; within; within /= 2) {
        uint64_t bytes = 0;
        uint32_t at = run_below(p->r, within);
        if (sim_disk_read(host, p->path, at, &bytes, sizeof(bytes)) > 0 && bytes)
            return at;
    }
    return 0;
}

// In place, since a running node has the file open.
static void spoil(struct sim_host *host, const struct pick *p, uint32_t how)
{
    uint32_t at = draw_position(p, host);
    uint8_t *bytes = must_have(calloc(1, p->size));
    run_say(p->r, "%s is damaged in way %u at %u of %u", p->path, how, at, p->size);
    if (how == FLIP) {
        (void)sim_disk_read(host, p->path, at, bytes, 1);
        *bytes ^= (uint8_t)(1u << run_below(p->r, 8));
    }
    if (how == FLIP || how == ZERO)
        (void)sim_disk_poke(host, p->path, at, bytes, how == FLIP ? 1 : 1 + run_below(p->r, p->size - at));
    else if (how == TRUNCATE)
        (void)sim_disk_truncate(host, p->path, at);
    else if (how == UNREADABLE)
        (void)sim_disk_break(host, p->path, at);
    else
        take_away(host, p->path);
    free(bytes);
}

static void spoil_one(struct run *r, struct sim_host *host, const char *dir, const char *suffix, uint32_t how)
{
    static const char *const kinds[] = {".log", ".log", ".checkpoint", "/quorum-state", "/sluice.tail"};
    struct pick p = {.r = r, .suffix = suffix ? suffix : kinds[run_below(r, SL_ARRAY_LEN(kinds))]};
    char path[200];
    (void)snprintf(path, sizeof(path), "%s/__cluster_metadata-0", dir);
    sim_disk_walk(host, path, consider, &p);
    if (p.size)
        spoil(host, &p, how);
    sim_disk_settle(host);
}

void metadata_loss_strike(struct run *r, struct sim_host *host, const char *dir, const char *suffix)
{
    spoil_one(r, host, dir, suffix, CHOICE("metadata-damage", run_below(r, WAYS)));
}

void metadata_loss_draw(struct run *r, struct sim_host *host, const char *dir)
{
    uint32_t files = run_below(r, 4);
    if (!files)
        metadata_loss_remove(r, host, dir, "");
    while (files--)
        spoil_one(r, host, dir, NULL, run_below(r, UNREADABLE));
}
