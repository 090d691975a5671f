// This file serves what concerns the registry as a whole. The probes and the metrics need no credentials, and name no subject.
#include "tools/registry/server_private.h"

#include "engine/base/version.h"

// Unit tests do not link it, so that a new commit does not relink them.
#pragma weak sl_commit

#define TEXT "text/plain; version=0.0.4; charset=utf-8"

int registry_serve_root(struct exchange *x)
{
    sbuf_puts(&x->out, "{}");
    return REGISTRY_OK;
}

// It needs no credentials, so that a client can check whose registry this is before it sends a password.
int registry_serve_cluster_id(struct exchange *x)
{
    const char *id = registry_status(x->call.registry).cluster_id;
    if (!id || !*id)
        return X_REFUSE(x, 503, "Not ready: the cluster has not responded yet.");
    sbuf_puts(&x->out, "{\"scope\":{\"path\":[],\"clusters\":{\"kafka-cluster\":");
    json_put_text(&x->out, NULL, id);
    sbuf_puts(&x->out, ",\"schema-registry-cluster\":\"schema-registry\"}}}");
    return REGISTRY_OK;
}

int registry_serve_release(struct exchange *x)
{
    sbuf_puts(&x->out, "{\"version\":\"" SLUICE_VERSION "\",\"commitId\":");
    json_put_text(&x->out, NULL, sl_commit ? sl_commit : "unknown");
    sbuf_putc(&x->out, '}');
    return REGISTRY_OK;
}

int registry_serve_health(struct exchange *x)
{
    x->type = TEXT;
    sbuf_puts(&x->out, "ok\n");
    return REGISTRY_OK;
}

// R2. A registry that has loaded stays ready: while the cluster is down, consumers still get their schemas from it.
int registry_serve_ready(struct exchange *x)
{
    struct registry_status status = registry_status(x->call.registry);
    if (!status.loaded)
        return X_REFUSE(x, 503, "Not ready: %s.",
                        status.unreadable ? status.unreadable : "the schemas are being loaded again");
    x->type = TEXT;
    sbuf_printf(&x->out, "ready%s\n",
                status.unreadable  ? ", but cannot read its topic"
                : status.read_only ? ", but read-only"
                                   : "");
    return REGISTRY_OK;
}

static void put_family(struct sbuf *out, const char *name, const char *help)
{
    size_t n = strlen(name);
    bool counter = n > 6 && !strcmp(name + n - 6, "_total");
    sbuf_printf(out, "# HELP sluice_registry_%s %s\n# TYPE sluice_registry_%s %s\n", name, help, name,
                counter ? "counter" : "gauge");
}

static void put_metric(struct sbuf *out, const char *name, uint64_t value, const char *help)
{
    put_family(out, name, help);
    sbuf_printf(out, "sluice_registry_%s %llu\n", name, (unsigned long long)value);
}

static void put_suspect_records(struct sbuf *out, const struct registry_store *store)
{
    const struct {
        const char *kind;
        uint64_t n;
    } kinds[] = {
        {"unreadable", store->unreadable}, {"ignored", store->ignored}, {"ambiguous", store->ambiguous}};
    put_family(out, "suspect_records",
               "Records of the topic that are unreadable, have lost a race, or give an id a second schema.");
    for (size_t i = 0; i < SL_ARRAY_LEN(kinds); i++)
        sbuf_printf(out, "sluice_registry_suspect_records{kind=\"%s\"} %llu\n", kinds[i].kind,
                    (unsigned long long)kinds[i].n);
}

int registry_serve_metrics(struct exchange *x)
{
    const struct registry_store *store = registry_store(x->call.registry);
    struct registry_status status = registry_status(x->call.registry);
    struct sbuf *out = &x->out;
    x->type = TEXT;
    put_metric(out, "loaded", status.loaded, "Whether the whole topic has been read.");
    put_metric(out, "topic_readable", !status.unreadable,
               "Whether the last attempt to read the topic succeeded.");
    put_metric(out, "topic_lost", status.lost, "Whether the topic was deleted, created again or truncated.");
    put_metric(out, "read_only", status.read_only != NULL,
               "Whether the topic allows no changes, as before a take-over.");
    put_metric(out, "offset", (uint64_t)status.offset, "Offset up to which the topic has been read.");
    put_metric(out, "versions", store->versions, "Versions of all subjects, with the softly deleted ones.");
    put_metric(out, "schemas", HASH_CNT(by_content, store->by_content), "Different schemas.");
    put_metric(out, "memory_bytes", store->bytes, "Memory that the schemas take.");
    put_metric(out, "memory_limit_bytes", registry_memory_for_new(x->server->store_max),
               "Memory at which new schemas are refused.");
    put_metric(out, "changes_total", status.changes, "Changes that this node has written.");
    put_metric(out, "conflicts_total", status.conflicts,
               "Appends that were repeated because another node came first.");
    put_suspect_records(out, store);
    put_family(out, "responses_total", "HTTP responses, by the class of their status.");
    for (int digit = 2; digit < STATUS_CLASSES; digit++)
        if (digit != 3)
            sbuf_printf(out, "sluice_registry_responses_total{status=\"%dxx\"} %llu\n", digit,
                        (unsigned long long)x->server->responses[digit]);
    return REGISTRY_OK;
}
