// Prints and parses the keys of tiered storage in the remote store: those of objects, which hold records, and of *marks*, which record a
// log start offset. tier_name.h has the formats. A parser reads the numbers without checks, prints the name again, and accepts it only if
// both are equal. So any other key in the store is rejected.
#include "engine/log/format/tier_name.h"

#include "engine/log/format/tier_footer.h"

#include <ctype.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

enum { CLUSTER_ID_MAX = 63 };

void tier_area_print(char out[TIER_PREFIX_MAX], const char *cluster_id, const char *area)
{
    size_t n = 0;
    for (; cluster_id[n] && n < CLUSTER_ID_MAX; n++)
        out[n] = isalnum((unsigned char)cluster_id[n]) || cluster_id[n] == '-' ? cluster_id[n] : '_';
    snprintf(out + n, TIER_PREFIX_MAX - n, "/%s/", area);
}

void tier_prefix_print(char out[TIER_PREFIX_MAX], const char *cluster_id, const char *topic,
                       const struct sl_uuid *topic_id, int32_t partition)
{
    char id[SL_UUID_TEXT_LEN + 1];
    sl_uuid_to_text(topic_id, id);
    tier_area_print(out, cluster_id, "topics");
    size_t n = strlen(out);
    n += (size_t)snprintf(out + n, TIER_PREFIX_MAX - n, "%.249s/%s/", topic, id);
    if (partition >= 0)
        snprintf(out + n, TIER_PREFIX_MAX - n, "%d/", partition);
}

void tier_object_print(char out[TIER_NAME_MAX], const struct tier_object *o)
{
    char md5[2 * sizeof(o->md5) + 1];
    for (size_t i = 0; i < sizeof(o->md5); i++)
        snprintf(md5 + 2 * i, 3, "%02x", o->md5[i]);
    snprintf(out, TIER_NAME_MAX, "%020" PRId64 "-%020" PRId64 "-%d-%" PRId64 "-%u-%s.seg", o->end, o->base,
             o->epoch, o->newest_ms, o->bytes, md5);
}

void tier_mark_print(char out[TIER_NAME_MAX], const struct tier_mark *m)
{
    snprintf(out, TIER_NAME_MAX, "start-%020" PRId64 "-%010d", m->offset, m->epoch);
}

void tier_end_print(char out[TIER_NAME_MAX], int64_t end)
{
    snprintf(out, TIER_NAME_MAX, "%020" PRId64, end);
}

// Reads digits and skips the one character after them. Returns 0 for a number above `max`. Neither the number nor that character needs a
// check, because the parsers print what they have read and compare.
static int64_t take_number(const char **at, int64_t max)
{
    uint64_t v = 0;
    for (; isdigit((unsigned char)**at); ++*at)
        v = v * 10 + (uint64_t)(**at - '0');
    *at += **at != 0;
    return v > (uint64_t)max ? 0 : (int64_t)v;
}

bool tier_object_parse(const char *name, uint64_t size, struct tier_object *out)
{
    char again[TIER_NAME_MAX];
    const char *at = name;
    *out = (struct tier_object){0};
    out->end = take_number(&at, INT64_MAX);
    out->base = take_number(&at, INT64_MAX);
    out->epoch = (int32_t)take_number(&at, INT32_MAX);
    out->newest_ms = take_number(&at, INT64_MAX);
    out->bytes = (uint32_t)take_number(&at, INT32_MAX);
    for (size_t i = 0; i < sizeof(out->md5) && at[0] && at[1]; i++, at += 2)
        out->md5[i] = (uint8_t)strtoul((char[]){at[0], at[1], 0}, NULL, 16);
    tier_object_print(again, out);
    if (strcmp(again, name) != 0 || out->base >= out->end ||
        size < (uint64_t)out->bytes + TIER_FOOTER_HEADER || size - out->bytes > TIER_FOOTER_MAX)
        return false;
    out->footer_bytes = (uint32_t)(size - out->bytes);
    return true;
}

bool tier_mark_parse(const char *name, struct tier_mark *out)
{
    static const char START[] = "start-";
    char again[TIER_NAME_MAX];
    if (strncmp(name, START, sizeof(START) - 1) != 0)
        return false;
    const char *at = name + sizeof(START) - 1;
    out->offset = take_number(&at, INT64_MAX);
    out->epoch = (int32_t)take_number(&at, INT32_MAX);
    tier_mark_print(again, out);
    return strcmp(again, name) == 0;
}
