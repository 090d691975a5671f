// This file names the clients that hold a service's request memory. It adds them up by address, as a slow link is shared that way.
#include "net/memory/sender.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/shard/health/recent_failures.h"
#include "net/net_private.h"

enum { NAMED = 3, WARN_MS = 60 * 1000 };

struct holder {
    const struct conn *conn; // the one that holds most
    uint64_t bytes;
    uint32_t connections, slow;
};

static int by_bytes(const void *a, const void *b)
{
    const struct holder *x = a, *y = b;
    return (x->bytes < y->bytes) - (x->bytes > y->bytes);
}

static int by_address(const void *a, const void *b)
{
    const struct holder *x = a, *y = b;
    return strcmp(x->conn->peer, y->conn->peer) ?: by_bytes(a, b);
}

// Returns the number of addresses, the largest first. `all` has room for every connection.
static uint32_t find_holders(const struct net *n, struct holder *all)
{
    uint32_t count = 0, addresses = 0;
    list_foreach(node, &n->conns)
    {
        const struct conn *c = list_entry(node, struct conn, node);
        if (c->frame_bytes || c->in_len > c->in_at)
            all[count++] =
                (struct holder){c, c->frame_bytes + c->in_cap, 1, c->sender.late || c->sender.slow_bytes};
    }
    qsort(all, count, sizeof(*all), by_address);
    for (uint32_t i = 0; i < count; i++) {
        if (!addresses || strcmp(all[addresses - 1].conn->peer, all[i].conn->peer) != 0) {
            all[addresses++] = all[i];
            continue;
        }
        all[addresses - 1].bytes += all[i].bytes;
        all[addresses - 1].slow += all[i].slow;
        all[addresses - 1].connections++;
    }
    qsort(all, addresses, sizeof(*all), by_bytes);
    return addresses;
}

void senders_report(const struct net *n, uint32_t count)
{
    static const char INTRO[] = "found it held by";
    char cause[RECENT_CAUSE_MAX];
    struct holder *all = must_calloc(n->conns_n, sizeof(*all));
    uint32_t addresses = find_holders(n, all);
    size_t at = (size_t)snprintf(cause, sizeof(cause), "%s", INTRO);
    for (uint32_t i = 0; i < SL_MIN(addresses, (uint32_t)NAMED) && at < sizeof(cause); i++)
        at += (size_t)snprintf(cause + at, sizeof(cause) - at,
                               "%s client_id=%s address=%s connections=%u slow=%u bytes=%" PRIu64,
                               i ? ";" : "", all[i].conn->seen.client, all[i].conn->peer, all[i].connections,
                               all[i].slow, all[i].bytes);
    free(all);
    for (char *p = cause; *p; p++) // a client id is the client's text, and may be cut inside a character
        if (*p < ' ' || *p > '~')
            *p = '?';
    recent_failures_add(n->cfg.health, RECENT_MEMORY_WAITS, reactor_now(n->r), count, cause);
    SL_LOG_EVERY(WARN_MS, SL_WARN, "net", "requests wait for memory that these clients hold%s",
                 cause + strlen(INTRO));
}
