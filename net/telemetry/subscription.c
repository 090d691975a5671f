// This file finds which metrics are wanted of a client, by this turn's image. See telemetry.h.
#include "net/telemetry/telemetry.h"

#include "engine/base/crc32c.h"
#include "engine/coord/modern/modern.h"
#include "engine/coord/modern/regex.h"

#include <stdlib.h>

enum { INTERVAL_DEFAULT_MS = 300000, INTERVAL_MIN_MS = 100 };

// What stands before the next `separator`, trimmed; *rest goes on behind it.
static struct kp_str cut(struct kp_str *rest, char separator)
{
    const char *at = rest->n > 0 ? memchr(rest->p, separator, (size_t)rest->n) : NULL;
    struct kp_str s = {rest->p, at ? (int32_t)(at - rest->p) : rest->n};
    *rest = at ? (struct kp_str){at + 1, rest->n - s.n - 1} : KP_STR_LIT("");
    while (s.n > 0 && s.p[0] == ' ')
        s = (struct kp_str){s.p + 1, s.n - 1};
    while (s.n > 0 && s.p[s.n - 1] == ' ')
        s.n--;
    return s;
}

static struct kp_str selected(struct req *r, const struct sl_uuid *instance, struct kp_str selector)
{
    struct kp_str version = kp_str_of(r->conn->seen.software), name = cut(&version, ' ');
    char text[NET_PEER_MAX];
    uint16_t port = 0;
    if (kp_str_eq(selector, KP_STR_LIT("client_id")))
        return r->client_id;
    if (kp_str_eq(selector, KP_STR_LIT("client_software_name")))
        return name;
    if (kp_str_eq(selector, KP_STR_LIT("client_software_version")))
        return version;
    if (kp_str_eq(selector, KP_STR_LIT("client_source_address")))
        return kp_str_of(r->conn->peer);
    if (kp_str_eq(selector, KP_STR_LIT("client_source_port")))
        return io_sock_name(reactor_io(r->net->r), r->conn->wire.sock, true, text, sizeof(text), &port)
                   ? KP_STR_NULL
                   : api_text(r, "%u", port);
    sl_uuid_to_text(instance, text);
    return api_copy(r, text);
}

// `match`: selector=pattern, ...; each must hold.
static bool matches(struct req *r, const struct sl_uuid *instance, struct kp_str match)
{
    bool all = true;
    while (all && match.n > 0) {
        struct kp_str item = cut(&match, ',');
        if (!item.n)
            continue;
        struct kp_str value = selected(r, instance, cut(&item, '=')), pattern = cut(&item, '=');
        const char *why;
        struct cg_regex *re = cg_regex_compile(pattern.p, (size_t)pattern.n, &why);
        all = re && value.n >= 0 && cg_regex_matches(re, value.p, (size_t)value.n);
        cg_regex_free(re);
    }
    return all;
}

static void set_prefixes(struct req *r, struct kp_str list, struct telemetry_subscription *out)
{
    uint32_t n = 0;
    out->prefixes = req_alloc_array(r, (size_t)list.n / 2 + 1, sizeof(*out->prefixes));
    while (list.n > 0) {
        out->prefixes[n] = cut(&list, ',');
        n += out->prefixes[n].n > 0;
    }
    n = cg_str_sort(out->prefixes, n);
    if (cg_str_find(out->prefixes, n, KP_STR_LIT("*"))) {
        out->prefixes[0] = KP_STR_LIT("*");
        n = 1;
    }
    out->prefixes_n = (int32_t)n;
}

bool telemetry_has_subscriptions(struct net *n)
{
    const struct meta_image *img = net_image(n);
    for (uint32_t i = 0; img && i < img->resources_n && img->resources[i].type <= META_RES_METRICS; i++)
        if (img->resources[i].type == META_RES_METRICS)
            return true;
    return false;
}

void telemetry_subscription(struct req *r, const struct sl_uuid *instance, struct telemetry_subscription *out)
{
    const struct meta_image *img = net_image(r->net);
    struct sbuf list;
    long interval = INTERVAL_DEFAULT_MS;
    sbuf_init(&list);
    for (uint32_t i = 0; img && i < img->resources_n && img->resources[i].type <= META_RES_METRICS; i++) {
        const struct meta_resource *s = &img->resources[i];
        if (s->type != META_RES_METRICS || !matches(r, instance, kp_str_of(meta_resource_config(s, "match"))))
            continue;
        const char *metrics = meta_resource_config(s, "metrics"),
                   *every = meta_resource_config(s, "interval.ms");
        if (metrics)
            sbuf_printf(&list, "%s,", metrics);
        if (every)
            interval = SL_MIN(interval, strtol(every, NULL, 10));
    }
    out->interval_ms = (int32_t)SL_MAX(interval, (long)INTERVAL_MIN_MS);
    // The same on every broker, and another whenever the client has to do something else.
    out->id = (int32_t)(crc32c((uint32_t)out->interval_ms, sbuf_cstr(&list), list.len) ^
                        (uint32_t)sl_uuid_hash(instance));
    set_prefixes(r, api_copy(r, sbuf_cstr(&list)), out);
    sbuf_free(&list);
}
