// Authentication has three parts: the limits on connections that have not finished TLS and SASL
// (preauth_limits.c), the order of SASL requests and the session that follows (login.c), and the salting of
// passwords between other work (salter.c).
//
// conn->login is NULL on a PLAINTEXT listener, and on an SSL listener after the handshake. All on the connection's reactor.
#ifndef SLUICE_NET_LOGIN_LOGIN_H
#define SLUICE_NET_LOGIN_LOGIN_H

#include "net/monitoring/gauges.h"
#include "net/net_private.h"

// ---- preauth_limits.c -------------------------------------------------------------------------------------------------------
// Whether the listener has room for another stranger, which it may make. If not, *until is when to ask again.
bool login_room(struct listener *l, uint64_t *until);
// A new connection, before anything is read. It may be made to wait, or closed.
void login_open(struct conn *c, struct listener *l);
// Its TLS handshake is over. The time for SASL begins.
void login_secured(struct conn *c);
// With conn->login, before frames are taken: whether what was received is within a stranger's limits. False: the connection ends.
bool login_may_receive(struct conn *c);
// Its handshake or its login has failed: counts against its address, once. False: that fails more often than it may.
bool login_failed(struct conn *c);
struct limit_use login_unauthenticated(const struct net *n); // of the fullest listener
void login_free(struct conn *c);

// ---- login.c -----------------------------------------------------------------------------------------------------------
// With conn->login: whether the request may start. False: it was ended, and its connection with it.
bool login_admits(struct req *r);
// The next frame is a bare SASL message, as after SaslHandshake 0.
bool login_is_bare(const struct conn *c);
// Each second, with conn->login: closes it if its delegation token or its user has gone.
void login_tick(struct conn *c);
// The two APIs. They answer the request, now or later.
void login_handshake(struct req *r, struct kp_str mechanism);
void login_authenticate(struct req *r, struct kp_bytes message);

// ---- lockout.c ---------------------------------------------------------------------------------------------------------
// These tell the operator of clients that cannot get in.
// With TLS, whenever it is not computing: counts and logs its handshake, once, if that has ended in an error.
void lockout_check_handshake(struct conn *c);
// It speaks plaintext on a listener with TLS.
void lockout_note_plaintext(struct conn *c);
// For the health report, beside the caller's own log line. `remedy` holds no text of the client's.
void lockout_note_authentication(struct conn *c, const char *remedy);

// ---- salter.c ----------------------------------------------------------------------------------------------------------
void login_salter_destroy(struct net *n); // after the connections

#endif
