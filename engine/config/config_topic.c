/* Topic configuration: broker defaults through the synonyms of each row, overlaid with a topic's own values.
 */
#include "engine/config/config_private.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>

size_t topic_synonym_pick(const struct config *c, const struct topic_row *row)
{
    size_t i = 0;
    while (i < row->synonyms.count && !c->values[row->synonyms.at[i].key].text)
        i++;
    return i;
}

static int8_t codec_of(const char *word)
{
    static const struct {
        const char *word;
        int8_t codec;
    } codecs[] = {
        {"producer", CFG_COMPRESSION_PRODUCER}, {"uncompressed", CFG_COMPRESSION_NONE},
        {"gzip", CFG_COMPRESSION_GZIP},         {"snappy", CFG_COMPRESSION_SNAPPY},
        {"lz4", CFG_COMPRESSION_LZ4},           {"zstd", CFG_COMPRESSION_ZSTD},
    };
    for (size_t i = 0; i < SL_ARRAY_LEN(codecs); i++) {
        if (strcmp(codecs[i].word, word) == 0)
            return codecs[i].codec;
    }
    sl_panic("config: unknown codec %s", word); /* the row's check let only these through */
}

static uint8_t policy_of(const struct cfg_list *l)
{
    uint8_t bits = 0;
    for (size_t i = 0; i < l->count; i++)
        bits |= strcmp(l->items[i], "delete") == 0 ? CFG_CLEANUP_DELETE : CFG_CLEANUP_COMPACT;
    return bits;
}

/* A decimal number that `end` follows. */
static bool take_number(const char **p, char end, int64_t *out)
{
    size_t digits = strspn(*p, "0123456789");
    if (!digits || (*p)[digits] != end)
        return false;
    *out = strtoll(*p, NULL, 10);
    *p += digits + 1;
    return *out < INT64_MAX;
}

/* PARTITION:FIRST-LAST[:commit|:abort]. Anything else gives an empty range. */
static struct offset_range offsets_of(const char *p)
{
    int64_t partition, first, last;
    if (!p || !take_number(&p, ':', &partition) || !take_number(&p, '-', &first))
        return (struct offset_range){0};
    bool states = strchr(p, ':');
    if (!take_number(&p, states ? ':' : 0, &last) || first > last)
        return (struct offset_range){0};
    if (!states)
        return (struct offset_range){partition, first, last + 1, OUTCOME_UNSTATED};
    if (!strcasecmp(p, "commit"))
        return (struct offset_range){partition, first, last + 1, OUTCOME_COMMIT};
    if (!strcasecmp(p, "abort"))
        return (struct offset_range){partition, first, last + 1, OUTCOME_ABORT};
    return (struct offset_range){0};
}

/* PARTITION:LEADER_EPOCH:BROKER. Anything else is not set. */
static struct leader_choice leader_of(const char *p)
{
    int64_t partition, epoch, broker;
    if (p && take_number(&p, ':', &partition) && take_number(&p, ':', &epoch) &&
        take_number(&p, 0, &broker) && partition <= INT32_MAX && epoch <= INT32_MAX && broker <= INT32_MAX)
        return (struct leader_choice){true, (int32_t)partition, (int32_t)epoch, (int32_t)broker};
    return (struct leader_choice){0};
}

/* Stores a parsed value in its field; unit scales a number. */
static void store_field(struct topic_config *t, const struct topic_row *row, const struct cfg_value *v,
                        int64_t unit)
{
    void *field = (char *)t + row->field.offset;
    switch (row->field.kind) {
    case TOPIC_FIELD_NONE:
        break;
    case TOPIC_FIELD_NUMBER: {
        int64_t n = 0;
        if (v->text && __builtin_mul_overflow(v->number, unit, &n))
            n = INT64_MAX;
        *(int64_t *)field = n;
        break;
    }
    case TOPIC_FIELD_FLAG:
        *(bool *)field = v->number != 0;
        break;
    case TOPIC_FIELD_PRESENT:
        *(bool *)field = v->text != NULL;
        break;
    case TOPIC_FIELD_OFFSETS:
        *(struct offset_range *)field = offsets_of(v->text);
        break;
    case TOPIC_FIELD_LEADER:
        *(struct leader_choice *)field = leader_of(v->text);
        break;
    case TOPIC_FIELD_REAL:
        *(double *)field = v->real;
        break;
    case TOPIC_FIELD_POLICY:
        *(uint8_t *)field = policy_of(&v->list);
        break;
    case TOPIC_FIELD_CODEC:
        *(int8_t *)field = codec_of(v->text);
        break;
    case TOPIC_FIELD_STAMP:
        *(uint8_t *)field = strcmp(v->text, "LogAppendTime") == 0 ? CFG_LOG_APPEND_TIME : CFG_CREATE_TIME;
        break;
    }
}

void topic_config_init(struct topic_config *t, const struct config *c)
{
    SL_ASSERT(c->finished);
    memset(t, 0, sizeof(*t));
    t->timestamp_difference_max_ms = -1;
    t->downconversion = true;
    t->timestamp_after_set = c->values[CFG_LOG_MESSAGE_TIMESTAMP_AFTER_MAX_MS].from != CFG_FROM_DEFAULT;
    t->topic_delete_delay_ms = c->values[CFG_SLUICE_TOPIC_DELETE_DELAY_MS].number;
    t->producer_expiration_ms = c->values[CFG_PRODUCER_ID_EXPIRATION_MS].number;
    for (int i = 0; i < TOPIC_KEY_COUNT; i++) {
        const struct topic_row *row = &topic_rows[i];
        size_t s = topic_synonym_pick(c, row);
        if (s < row->synonyms.count) {
            store_field(t, row, &c->values[row->synonyms.at[s].key], row->synonyms.at[s].unit);
        } else if (row->spec.fallback) {
            char err[256];
            struct cfg_value v;
            if (config_value_parse(&row->spec, row->spec.fallback, &v, err, sizeof(err)))
                sl_panic("config: default of %s", err);
            store_field(t, row, &v, 1);
            config_value_clear(&v);
        }
    }
    if (t->retention_ms < 0) /* the broker's keys say "for ever" with any negative number */
        t->retention_ms = -1;
}

int topic_config_set(struct topic_config *t, const char *key, const char *value, char *err, size_t err_len)
{
    int i = topic_key_find(key);
    if (i < 0) {
        config_fail(err, err_len, "Unknown topic config name: %s", key);
        return -ENOENT;
    }
    const struct topic_row *row = &topic_rows[i];
    struct cfg_value v;
    int rc = config_value_read(&row->spec, value, &v, err, err_len);
    if (rc)
        return rc;
    if (row->field.kind == TOPIC_FIELD_OFFSETS && v.text && !offsets_of(v.text).upto) {
        config_value_clear(&v);
        return config_fail(
            err, err_len,
            "%s=%s: must be PARTITION:FIRST-LAST, such as 0:500-509, and may end in :commit or :abort", key,
            value);
    }
    if (row->field.kind == TOPIC_FIELD_LEADER && v.text && !leader_of(v.text).is_set) {
        config_value_clear(&v);
        return config_fail(err, err_len, "%s=%s: must be PARTITION:LEADER_EPOCH:BROKER, such as 0:7:1", key,
                           value);
    }
    store_field(t, row, &v, 1);
    t->overridden |= UINT64_C(1) << i;
    t->timestamp_after_set |= i == TOPIC_MESSAGE_TIMESTAMP_AFTER_MAX_MS;
    if (i == TOPIC_FILE_DELETE_DELAY_MS && !t->file_delete_delay_ms) /* how benchmarks get their space back */
        t->topic_delete_delay_ms = 0;
    if (t->internal_segment_bytes > 0)
        t->segment_bytes = t->internal_segment_bytes;
    config_value_clear(&v);
    return 0;
}

int topic_config_check(const struct topic_config *t, char *err, size_t err_len)
{
    if (t->min_compaction_lag_ms > t->max_compaction_lag_ms)
        return config_fail(err, err_len,
                           "conflict topic config setting min.compaction.lag.ms (%lld) > "
                           "max.compaction.lag.ms (%lld)",
                           (long long)t->min_compaction_lag_ms, (long long)t->max_compaction_lag_ms);
    return 0;
}
