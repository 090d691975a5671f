// These checks keep a node of a cluster from running standalone by mistake, and a standalone broker's metadata out of an existing
// quorum. Such a broker is the only voter of its own log, so it would elect itself, and the quorum's nodes would follow it and exit.
//
// Fiber of the first reactor, with the directories locked and before anything is written, so that a refusal repeats at every start.
// Both return 0, or -errno with b->text.
#ifndef SLUICE_TOOLS_BROKER_QUORUM_CHECK_H
#define SLUICE_TOOLS_BROKER_QUORUM_CHECK_H

#include "tools/broker/broker_private.h"

// As Kafka does, refuses process.roles and controller.listener.names without a quorum. A standalone broker's directory still starts.
int quorum_check_named(struct broker *b);

// For a cluster node. If its directory was a standalone broker's, it waits until a majority of the configured controllers, itself
// included, has no quorum, and refuses if one of them has. It listens on no port meanwhile.
int quorum_check_history(struct broker *b);

#endif
