// A net service has the keystores and truststores reloaded (net/tls/tls.h) when this broker's dynamic configs
// change, and every sluice.tls.reload.ms in case their files did. Own reactor; the reading is another
// thread's.
#ifndef SLUICE_NET_TLS_RENEW_H
#define SLUICE_NET_TLS_RENEW_H

#include "net/net_private.h"

// Before a listener opens: puts the dynamic configs in force, on this thread.
void renew_first(struct net *n);
void renew_tick(struct net *n);

// Whether the change is one of this broker's stores.
bool renew_concerns(const struct net *n, const struct meta_alter_resource *change);
// Tries the stores as they would be after the change. `done` gets NULL, or why they are no good: valid during the call.
void renew_check(struct req *r, const struct meta_alter_resource *change, bool incremental,
                 void (*done)(struct req *r, const char *why));
// Puts them in force as this turn's image has them.
void renew_now(struct req *r, void (*done)(struct req *r, const char *why));

#endif
