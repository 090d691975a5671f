#include "proto/internal_json.h"

#include "engine/base/bytes.h"
#include "proto/message_json.h"

static const struct internal {
    const char *topic;
    enum kp_kind key, value;
} TOPICS[] = {{"__consumer_offsets", KP_KIND_GROUP_KEY, KP_KIND_GROUP_VALUE},
              {"__transaction_state", KP_KIND_TXN_KEY, KP_KIND_TXN_VALUE},
              {"__share_group_state", KP_KIND_SHARE_KEY, KP_KIND_SHARE_VALUE}};

static const struct internal *find(const char *topic)
{
    for (size_t i = 0; i < SL_ARRAY_LEN(TOPICS); i++)
        if (!strcmp(TOPICS[i].topic, topic))
            return &TOPICS[i];
    return NULL;
}

bool internal_is_topic(const char *topic)
{
    return find(topic);
}

static const char *print(struct sbuf *out, enum kp_kind kind, bool is_key, struct kp_bytes key,
                         struct kp_bytes b, struct arena *a)
{
    if (key.n < 2 || b.n < 2)
        return "too short for a record of this topic";
    const struct kp_message *m = kp_message_find(kind, (int16_t)be16_load(key.p));
    if (!m)
        return "unknown record type";
    int16_t version = (int16_t)(is_key ? 0 : be16_load(b.p));
    void *s = arena_zalloc(a, m->struct_size);
    int64_t rc = s ? m->decode(s, b.p + 2, (size_t)b.n - 2, version, a) : -ENOMEM;
    if (rc < 0)
        return rc == -EPROTONOSUPPORT ? "unknown record version"
               : rc == -ENOMEM        ? "too large to decode"
                                      : "malformed record";
    if (is_key)
        sbuf_printf(out, "{\"type\":%d,\"name\":\"%s\",\"data\":", m->key, m->name);
    else
        sbuf_printf(out, "{\"version\":%d,\"data\":", version);
    message_print(out, kp_message_reflect(m), s, version);
    sbuf_putc(out, '}');
    return NULL;
}

const char *internal_print_key(struct sbuf *out, const char *topic, struct kp_bytes key, struct arena *a)
{
    return print(out, find(topic)->key, true, key, key, a);
}

const char *internal_print_value(struct sbuf *out, const char *topic, struct kp_bytes key,
                                 struct kp_bytes value, struct arena *a)
{
    return print(out, find(topic)->value, false, key, value, a);
}
