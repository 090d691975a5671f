// See producer_flood.h. A majority vote (Boyer and Moore) finds the client without a table that a flood could fill. Where several
// flood alike, the lines name them in turn.
#include "net/produce/producer_flood.h"

#include "engine/base/hash.h"
#include "engine/base/log.h"
#include "net/net_private.h"

#include <string.h>

enum { VOTES_LEAST = 64, LEAD_MOST = 1024, WARN_MS = 60 * 1000 };

// Libraries number their producers' client ids, so digits do not tell clients apart.
static uint64_t client_of(const struct req *r)
{
    const struct conn *c = r->conn;
    uint64_t hash = sl_hash64(c->user, strlen(c->user), sl_hash64(c->peer, strlen(c->peer), 0));
    for (const char *at = r->client; *at; at++)
        hash = *at >= '0' && *at <= '9' ? hash : sl_hash_pair(hash, (uint8_t)*at);
    return hash;
}

void producer_flood_note(const struct req *r)
{
    struct net *n = r->net;
    uint64_t client = client_of(r);
    n->flood.votes++;
    if (n->flood.lead && n->flood.client != client) {
        n->flood.lead--;
        return;
    }
    n->flood.client = client;
    n->flood.lead = SL_MIN(n->flood.lead + 1, (uint32_t)LEAD_MOST);
    if (n->flood.votes < VOTES_LEAST)
        return;
    n->flood.votes = 0;
    SL_LOG_EVERY(
        WARN_MS, SL_WARN, "net",
        "a client creates many producers, whose entries are near their limit client_id=%s user=%s address=%s",
        r->client, r->conn->user, r->conn->peer);
}
