// Oracles for claims and for the descriptions of topics (T16, T20); see tiering.h.
#include "tests/sim/tier/tiering_private.h"

#include "engine/base/crc32c.h"
#include "engine/meta/tier/catalog.h"

static const char *below_area(const char *key)
{
    return strstr(key, "/writers/") + strlen("/writers/");
}

void catalog_check_put(struct tiering *t, struct object *o)
{
    struct catalog_entry e;
    struct tier_description d;
    const char *name = below_area(o->key);
    size_t n = strcspn(name, "/");
    if (!strcmp(name + n, "/claim") && catalog_owner_parse(name, n, &e.owner) && !o->bytes)
        o->kind = OBJECT_CLAIM;
    else if (!strncmp(name, "runs/", strlen("runs/")))
        o->kind = OBJECT_RUN;
    else if (catalog_entry_parse(name, o->bytes, &e) && e.crc == crc32c(0, o->data, o->bytes) &&
             !tier_description_decode(o->data, o->bytes, &d))
        o->kind = OBJECT_DESCRIPTION;
    else
        run_fail(t->r, "%s is neither a claim nor a description", o->key);
}

bool catalog_describes(const struct ledger *l, struct tier_description *out)
{
    const struct objects *s = &l->t->store;
    struct catalog_entry e, newest = {.sequence = -1};
    for (const struct object *o = s->v; o < s->v + s->n; o++) {
        if (o->kind != OBJECT_DESCRIPTION || !catalog_entry_parse(below_area(o->key), o->bytes, &e) ||
            !sl_uuid_eq(&e.id, &l->id))
            continue;
        if (e.sequence > newest.sequence || (e.sequence == newest.sequence && e.offset > newest.offset)) {
            newest = e;
            SL_ASSERT(!tier_description_decode(o->data, o->bytes, out));
        }
    }
    return newest.sequence >= 0;
}

const char *catalog_awaited(const struct ledger *l)
{
    struct tier_description d;
    bool described = catalog_describes(l, &d);
    if (l->deleted)
        return described ? "leaves its description behind" : NULL;
    if (!described)
        return l->cfg.tiered ? "has no description" : NULL;
    bool current = d.tiered == l->cfg.tiered && l->partition < d.partitions &&
                   d.retention_ms == l->cfg.retention_ms && d.retention_bytes == l->cfg.retention_bytes;
    return current ? NULL : "has an outdated description";
}
