// The functions behind `sluice recover-quorum`, which makes one surviving controller the only voter after the metadata quorum has
// permanently lost its majority. They take a quorum from raft_open that is never started, and run in the fiber that opened it.
#ifndef SLUICE_ENGINE_RAFT_RECOVER_H
#define SLUICE_ENGINE_RAFT_RECOVER_H

#include "engine/raft/raft.h"

// Returns the epoch of the last record, or 0 if the log is empty. Of two logs, the newer has the higher epoch, or else the higher end.
int32_t raft_last_epoch(const struct raft *q);
// Whether this node is already the only voter and can elect itself, so that it needs no recovery.
bool raft_is_only_voter(const struct raft *q);
// Makes this controller the only voter, and commits every record that it has. The change is durable, and atomic under a crash. The log
// must not be empty. Returns 0, -ERANGE when the epochs are used up, or another -errno.
int raft_recover(struct raft *q);
// Closes the files and frees the log.
void raft_close(struct raft *q);

#endif
