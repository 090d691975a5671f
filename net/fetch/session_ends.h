// A net service ends the fetch sessions that nobody will use again; see fetch_session.h. Its own thread only.
#ifndef SLUICE_NET_FETCH_SESSION_ENDS_H
#define SLUICE_NET_FETCH_SESSION_ENDS_H

#include "engine/io/reactor.h"

struct conn;
struct net;

// To the net service that has a session, without a reply. u[0]: its id; u[1]: fetch_session_user_hash of the client that replaces it.
enum { NET_END_SESSION = MSG_OP(SVC_NET, 240) };

void fetch_sessions_on_msg(struct net *n, const struct spsc_msg *m);
void fetch_sessions_on_close(const struct conn *c);
void fetch_sessions_tick(struct net *n);

#endif
