// A node remembers its remote store (T17). This header also says where the embedded store is.
//
// TIER_BINDING_FILE lies beside the metadata log's directory, and has these lines:
//   store=NAME      where the node last found its records: tier_store_name
//   owner=OWNER     its cluster's name in the store (catalog.h), or "unknown"
//   restored=true   only from a restore until the broker has found its topics in the store
// The file is a hint: without it the store has to show the node's topics.
#ifndef SLUICE_ENGINE_META_TIER_BINDING_H
#define SLUICE_ENGINE_META_TIER_BINDING_H

#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/meta/tier/catalog.h"

#define TIER_EMBEDDED TIER_OWN_DIR "/store"
#define TIER_RESTORED TIER_OWN_DIR "/restored"

enum { TIER_STORE_NAME_MAX = 1400 };

// Zeroed: the node remembers nothing.
struct tier_binding {
    char store[TIER_STORE_NAME_MAX];
    struct sl_uuid owner;
    bool restored;
};

// The store's URL, and its endpoint if it has one.
void tier_store_name(const struct config *cfg, const struct bucket *b, char out[TIER_STORE_NAME_MAX]);
// Pure. Lines that it does not know are ignored.
void tier_binding_parse(const char *text, struct tier_binding *out);

// Fibers, all that follow. A file that cannot be read counts as absent.
void tier_binding_load(const struct config *cfg, struct tier_binding *out);
int tier_binding_save(const struct config *cfg, const struct tier_binding *b); // 0 or -errno

// Looks for `name`, TIER_EMBEDDED or TIER_RESTORED, in all log directories. Returns how many have it, with the first in `out`; if
// none has, its path in the first directory. -errno, with that path in `out`: a directory could not be searched, and no other has it.
int tier_own_find(const struct config *cfg, const char *name, char out[SL_PATH_BYTES]);
// The path of the embedded store. It stays in the directory that the node remembers, also while that one is offline.
void tier_embedded_find(const struct config *cfg, char out[SL_PATH_BYTES]);

#endif
