// Encodes, lists, reads and writes the *catalog*: the objects under CLUSTER/writers/ in the remote store. They are *claims*, each of
// which says that a cluster (an *owner*) writes to this folder, and *descriptions* of topics, from which a restore takes partition counts
// and settings. catalog.h has the keys and the layout; keeper.c decides what to write.
//
// A description's key has its sequence number and its CRC, so one listing shows which description counts and whether it is current. A key
// is accepted only if printing its parsed fields gives the same text, and other keys are ignored. A failed listing leaves the catalog
// empty. Content that does not match the CRC in its key is returned as -EBADMSG.
#include "engine/meta/tier/catalog.h"

#include "engine/base/bytes.h"
#include "engine/base/crc32c.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/bucket/backend.h"
#include "engine/log/format/tier_name.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>

#define MAGIC   "SLUICETD"
#define AREA    "writers"
#define UNKNOWN "unknown"
// HEADER and DESCRIPTION_MAX are sizes in bytes. TAIL_MAX is the size of a key's last part, /SEQUENCE-OFFSET-CRC, with its NUL.
enum { HEADER = 32, VERSION = 1, FLAG_TIERED = 1, DESCRIPTION_MAX = 16 << 20, TAIL_MAX = 52 };

// ---- a description --------------------------------------------------------------------------------------------------------
void tier_description_encode(const struct tier_description *d, struct sbuf *out)
{
    uint8_t header[HEADER] = MAGIC;
    be16_store(header + 8, VERSION);
    be16_store(header + 10, d->tiered ? FLAG_TIERED : 0);
    be32_store(header + 12, (uint32_t)d->partitions);
    be64_store(header + 16, (uint64_t)d->retention_ms);
    be64_store(header + 24, (uint64_t)d->retention_bytes);
    (void)sbuf_append(out, header, sizeof(header));
    if (d->settings_bytes)
        (void)sbuf_append(out, d->settings, d->settings_bytes);
}

int tier_description_decode(const uint8_t *p, size_t n, struct tier_description *out)
{
    size_t ends = 0; // the NULs in the settings: one after each key, and one after each value
    if (n < HEADER || n > DESCRIPTION_MAX || memcmp(p, MAGIC, strlen(MAGIC)) != 0)
        return -EBADMSG;
    if (be16_load(p + 8) != VERSION)
        return -EPROTONOSUPPORT;
    *out = (struct tier_description){.tiered = be16_load(p + 10) & FLAG_TIERED,
                                     .partitions = (int32_t)be32_load(p + 12),
                                     .retention_ms = (int64_t)be64_load(p + 16),
                                     .retention_bytes = (int64_t)be64_load(p + 24),
                                     .settings = (const char *)p + HEADER,
                                     .settings_bytes = (uint32_t)(n - HEADER)};
    for (size_t i = HEADER; i < n; i++)
        ends += !p[i];
    return out->partitions < 1 || ends % 2 || (n > HEADER && p[n - 1]) ? -EBADMSG : 0;
}

// ---- keys -----------------------------------------------------------------------------------------------------------------
struct sl_uuid catalog_owner_of(const struct sl_uuid *topic_id)
{
    return sl_uuid_make(~sl_uuid_msb(topic_id), ~sl_uuid_lsb(topic_id));
}

void catalog_owner_print(const struct sl_uuid *owner, char out[CATALOG_OWNER_MAX])
{
    if (sl_uuid_is_zero(owner))
        snprintf(out, CATALOG_OWNER_MAX, UNKNOWN);
    else
        sl_uuid_to_text(owner, out);
}

bool catalog_owner_parse(const char *text, size_t n, struct sl_uuid *out)
{
    char again[CATALOG_OWNER_MAX];
    if (sl_uuid_from_text(text, n, out))
        *out = (struct sl_uuid){0};
    catalog_owner_print(out, again);
    return n == strlen(again) && !memcmp(text, again, n);
}

static void print_tail(char out[TAIL_MAX], const struct catalog_entry *e)
{
    snprintf(out, TAIL_MAX, "/%020" PRId64 "-%020" PRId64 "-%08" PRIx32, e->sequence, e->offset, e->crc);
}

void catalog_entry_key(char out[BUCKET_KEY_MAX], const char *cluster_id, const struct catalog_entry *e)
{
    char area[TIER_PREFIX_MAX], owner[CATALOG_OWNER_MAX], id[SL_UUID_TEXT_LEN + 1], tail[TAIL_MAX];
    tier_area_print(area, cluster_id, AREA);
    catalog_owner_print(&e->owner, owner);
    sl_uuid_to_text(&e->id, id);
    print_tail(tail, e);
    snprintf(out, BUCKET_KEY_MAX, "%.100s%s/topics/%s/%s%s", area, owner, e->topic, id, tail);
}

bool catalog_entry_parse(const char *name, uint64_t bytes, struct catalog_entry *out)
{
    static const char TOPICS[] = "/topics/";
    char again[TAIL_MAX];
    size_t n = strcspn(name, "/");
    *out = (struct catalog_entry){.bytes = (uint32_t)bytes};
    if (!catalog_owner_parse(name, n, &out->owner) || sl_uuid_is_zero(&out->owner) ||
        strncmp(name + n, TOPICS, strlen(TOPICS)) != 0 || bytes < HEADER || bytes > DESCRIPTION_MAX)
        return false;
    const char *tail = tier_topic_parse(name + n + strlen(TOPICS), out->topic, &out->id);
    if (!tail || strlen(tail) != TAIL_MAX - 1)
        return false;
    out->sequence = strtoll(tail + 1, NULL, 10);
    out->offset = strtoll(tail + 22, NULL, 10);
    out->crc = (uint32_t)strtoul(tail + 43, NULL, 16);
    print_tail(again, out);
    return !strcmp(again, tail) && out->sequence >= 0 && out->sequence < INT64_MAX && out->offset >= 0;
}

// ---- the listing ----------------------------------------------------------------------------------------------------------
static int on_name(void *arg, const char *name, uint64_t bytes)
{
    struct tier_catalog *c = arg;
    struct catalog_entry e;
    size_t n = strcspn(name, "/");
    if (catalog_entry_parse(name, bytes, &e)) {
        MUST_ROOM(c->entries, c->entries_n, c->entries_cap);
        c->entries[c->entries_n++] = e;
    } else if (!strcmp(name + n, "/claim") && catalog_owner_parse(name, n, &e.owner)) {
        MUST_ROOM(c->claims, c->claims_n, c->claims_cap);
        c->claims[c->claims_n++] = e.owner;
    }
    return 0;
}

// Sorts by topic id, and then the newest first. The order is total, so that all brokers keep the same description when they delete the
// others.
static int by_topic_and_age(const void *a, const void *b)
{
    const struct catalog_entry *x = a, *y = b;
    if (!sl_uuid_eq(&x->id, &y->id))
        return sl_uuid_cmp(&x->id, &y->id);
    if (x->sequence != y->sequence)
        return x->sequence > y->sequence ? -1 : 1;
    if (x->offset != y->offset)
        return x->offset > y->offset ? -1 : 1;
    if (x->crc != y->crc)
        return x->crc < y->crc ? -1 : 1;
    return sl_uuid_cmp(&x->owner, &y->owner);
}

int catalog_list(struct bucket_port *p, const char *cluster_id, struct tier_catalog *out,
                 struct bucket_why *why)
{
    char area[TIER_PREFIX_MAX];
    tier_area_print(area, cluster_id, AREA);
    catalog_free(out);
    int rc = bucket_list(p, area, "", on_name, out, why);
    if (rc)
        catalog_free(out);
    sl_sort(out->entries, out->entries_n, sizeof(*out->entries), by_topic_and_age);
    return rc;
}

void catalog_free(struct tier_catalog *c)
{
    free(c->claims);
    free(c->entries);
    *c = (struct tier_catalog){0};
}

bool catalog_has_claim(const struct tier_catalog *c, const struct sl_uuid *owner)
{
    for (uint32_t i = 0; i < c->claims_n; i++)
        if (sl_uuid_eq(&c->claims[i], owner))
            return true;
    return false;
}

const struct catalog_entry *catalog_find(const struct tier_catalog *c, const struct sl_uuid *id)
{
    uint32_t low = SL_LOWER_BOUND(uint32_t, i, c->entries_n, sl_uuid_cmp(&c->entries[i].id, id) < 0);
    return low < c->entries_n && sl_uuid_eq(&c->entries[low].id, id) ? &c->entries[low] : NULL;
}

static void take_lower(struct sl_uuid *own, const struct sl_uuid *other)
{
    if (!sl_uuid_is_zero(other) && (sl_uuid_is_zero(own) || sl_uuid_cmp(other, own) < 0))
        *own = *other;
}

struct sl_uuid catalog_own(const struct tier_catalog *c, const struct sl_uuid *remembered,
                           catalog_has_topic_fn has, const void *arg)
{
    struct sl_uuid own = {0};
    for (uint32_t i = 0; i < c->claims_n; i++) {
        struct sl_uuid topic_id = catalog_owner_of(&c->claims[i]);
        if (sl_uuid_eq(&c->claims[i], remembered) || has(arg, &topic_id))
            take_lower(&own, &c->claims[i]);
    }
    for (uint32_t i = 0; i < c->entries_n; i++)
        if (sl_uuid_eq(&c->entries[i].owner, remembered) || has(arg, &c->entries[i].id))
            take_lower(&own, &c->entries[i].owner);
    return own;
}

// ---- objects --------------------------------------------------------------------------------------------------------------
int catalog_put_claim(struct bucket_port *p, const char *cluster_id, const struct sl_uuid *owner,
                      struct bucket_why *why)
{
    char area[TIER_PREFIX_MAX], text[CATALOG_OWNER_MAX], key[BUCKET_KEY_MAX];
    tier_area_print(area, cluster_id, AREA);
    catalog_owner_print(owner, text);
    snprintf(key, sizeof(key), "%s%s/claim", area, text);
    return bucket_put_empty(p, key, why);
}

static int read_content(void *arg, uint8_t *dst, size_t n)
{
    const uint8_t **at = arg;
    memcpy(dst, *at, n);
    *at += n;
    return 0;
}

int catalog_put_bytes(struct bucket_port *p, const char *key, const void *content, size_t n,
                      struct bucket_why *why)
{
    const uint8_t *at = content;
    struct bucket_source source = {.bytes = n, .read = read_content, .arg = &at};
    bucket_md5_of(content, n, source.md5);
    return bucket_put(p, key, &source, why);
}

int catalog_put(struct bucket_port *p, const char *cluster_id, const struct catalog_entry *e,
                const void *content, struct bucket_why *why)
{
    char key[BUCKET_KEY_MAX];
    catalog_entry_key(key, cluster_id, e);
    return catalog_put_bytes(p, key, content, e->bytes, why);
}

int catalog_get(struct bucket_port *p, const char *cluster_id, const struct catalog_entry *e,
                struct sbuf *content, struct tier_description *out, struct bucket_why *why)
{
    char key[BUCKET_KEY_MAX];
    catalog_entry_key(key, cluster_id, e);
    sbuf_reset(content);
    if (sbuf_reserve(content, e->bytes))
        return bucket_fail(why, -ENOMEM, "out of memory for %s", key);
    int rc = bucket_get(p, key, 0, content->data, e->bytes, why);
    if (rc)
        return rc;
    rc = crc32c(0, content->data, e->bytes) != e->crc
             ? -EBADMSG
             : tier_description_decode((const uint8_t *)content->data, e->bytes, out);
    if (rc)
        bucket_fail(why, rc, "%s: %s",
                    rc == -EBADMSG ? "damaged description" : "a newer version of Sluice wrote this object",
                    key);
    return rc;
}

int catalog_delete(struct bucket_port *p, const char *cluster_id, const struct tier_catalog *c,
                   const struct sl_uuid *id, uint32_t keep, struct bucket_why *why)
{
    const struct catalog_entry *first = catalog_find(c, id);
    char key[BUCKET_KEY_MAX];
    uint32_t n = 0;
    int rc = 0;
    while (first && first + n < c->entries + c->entries_n && sl_uuid_eq(&first[n].id, id))
        n++;
    while (n > keep && !rc) {
        catalog_entry_key(key, cluster_id, &first[--n]);
        rc = bucket_delete(p, key, why);
    }
    return rc;
}
