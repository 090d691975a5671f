// This file tells the operator of clients that cannot get in: in the log, the metrics and the health report.
#include "net/login/login.h"

#include <stdio.h>

#include "engine/shard/health/recent_failures.h"

static void note(struct conn *c, enum recent_kind kind, const char *why)
{
    char cause[RECENT_CAUSE_MAX];
    (void)snprintf(cause, sizeof(cause), "came from %.64s on listener %.64s: %.240s", c->peer,
                   c->listener->name, why);
    recent_failures_add(c->net->cfg.health, kind, reactor_now(c->net->r), 1, cause);
}

void lockout_check_handshake(struct conn *c)
{
    const char *why = tls_take_failure(c->wire.tls);
    if (!why)
        return;
    reactor_count(c->net->r, METRIC_TLS_HANDSHAKES_FAILED, 1);
    note(c, RECENT_HANDSHAKES, why);
    SL_LOG_EVERY(1000, SL_WARN, "net", "TLS with %s on listener %s failed: %s", c->peer, c->listener->name,
                 tls_why(c->wire.tls)); // only the log may have a certificate's subject
}

void lockout_note_plaintext(struct conn *c)
{
    reactor_count(c->net->r, METRIC_TLS_HANDSHAKES_FAILED, 1);
    note(c, RECENT_HANDSHAKES,
         c->logs_in ? "the client speaks plaintext, and needs security.protocol=SASL_SSL"
                    : "the client speaks plaintext, and needs security.protocol=SSL");
    SL_LOG_EVERY(1000, SL_WARN, "net", "%s speaks plaintext on listener %s: it needs security.protocol=%s",
                 c->peer, c->listener->name, c->logs_in ? "SASL_SSL" : "SSL");
}

void lockout_note_authentication(struct conn *c, const char *remedy)
{
    c->seen.refused = true;
    note(c, RECENT_AUTHENTICATIONS, remedy);
}
