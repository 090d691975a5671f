// Failed logins by address and listener, over all net services. An address may fail `rate` times a second, after ten seconds' worth
// at once. Beyond that each of its new connections gets a turn, 1/rate after the one before, and waits for it by itself: no other
// address stands behind it. A turn that ends without a failure is given back, so the good clients behind one NAT are slowed down by
// the bad ones and do not add to it.
//
// IPv6 addresses count one by one. Any thread; times are monotonic ns. A NULL table has no limit.
#ifndef SLUICE_NET_LOGIN_FAILURES_H
#define SLUICE_NET_LOGIN_FAILURES_H

#include "engine/base/err.h"

struct login_failures;

#define LOGIN_WAIT_MAX_NS (5 * 1000000000ull)
#define LOGIN_NO_TURN     UINT64_MAX

struct login_failures *login_failures_create(uint32_t rate); // NULL for rate 0
void login_failures_destroy(struct login_failures *f);

// A new connection. 0: it goes on. Else it has taken a turn, and waits so long; or LOGIN_NO_TURN: that would be more than
// LOGIN_WAIT_MAX_NS.
uint64_t login_failures_turn(struct login_failures *f, const char *peer, const char *listener, uint64_t now);
// +1: a login without a turn has failed. -1: a turn is given back.
void login_failures_add(struct login_failures *f, const char *peer, const char *listener, uint64_t now,
                        int n);

#endif
