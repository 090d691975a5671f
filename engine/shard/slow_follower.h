// A follower is called slow, in the log, the metrics and the health checks, when a write has waited this long for it.
#ifndef SLUICE_ENGINE_SHARD_SLOW_FOLLOWER_H
#define SLUICE_ENGINE_SHARD_SLOW_FOLLOWER_H

enum { SLOW_FOLLOWER_MS = 500 };

#endif
