// A node's *binding* is a small file in which it remembers its remote store, so that it notices a changed URL or a missing mount (T17).
// This header also finds the *embedded* store: the directory in a log directory that serves as the store if sluice.tier.url is empty.
//
// TIER_BINDING_FILE lies beside the metadata log's directory, and has these lines:
//   store=NAME      the store in which the node last found its records, as tier_store_name prints it
//   owner=OWNER     the name of the node's cluster in the store (catalog.h), or "unknown"
//   restored=true   only from `sluice tier restore` until the broker has found its topics in the store
// The file is a hint. Without it, a node with remote records accepts a store only if it finds some of them there (keeper.c).
#ifndef SLUICE_ENGINE_META_TIER_BINDING_H
#define SLUICE_ENGINE_META_TIER_BINDING_H

#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/meta/tier/catalog.h"

// Paths within a log directory: the embedded store, and the file that keeps a restored broker read-only (restore.h).
#define TIER_EMBEDDED TIER_OWN_DIR "/store"
#define TIER_RESTORED TIER_OWN_DIR "/restored"

enum { TIER_STORE_NAME_MAX = 1400 };

// The content of the file. Zeroed: the node remembers nothing.
struct tier_binding {
    char store[TIER_STORE_NAME_MAX];
    struct sl_uuid owner;
    bool restored;
};

// Prints the name by which a store is remembered: its URL, and its S3 endpoint if one is configured.
void tier_store_name(const struct config *cfg, const struct bucket *b, char out[TIER_STORE_NAME_MAX]);
// Pure. Unknown lines are ignored.
void tier_binding_parse(const char *text, struct tier_binding *out);

// All functions from here on run in fibers. A file that cannot be read counts as absent.
void tier_binding_load(const struct config *cfg, struct tier_binding *out);
int tier_binding_save(const struct config *cfg, const struct tier_binding *b); // 0 or -errno

// Looks for `name`, TIER_EMBEDDED or TIER_RESTORED, in all log directories. Returns how many have it, with the first path in `out`. If
// none has it, `out` is the path that it would have in the first directory. If none has it and a directory could not be searched, this
// returns -errno, with that directory's path in `out`.
int tier_own_find(const struct config *cfg, const char *name, char out[SL_PATH_BYTES]);
// Finds the path of the embedded store. The directory that the binding names wins if it has the store, or if it is offline and no other
// directory has one.
void tier_embedded_find(const struct config *cfg, char out[SL_PATH_BYTES]);

#endif
