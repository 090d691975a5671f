// A sample shows whether a topic holds records with schema ids, whose consumers would fail on plain text.
// Fibers; see engine/client/client.h.
#ifndef SLUICE_TOOLS_SCHEMA_CLIENT_SAMPLE_H
#define SLUICE_TOOLS_SCHEMA_CLIENT_SAMPLE_H

#include "engine/client/client.h"

struct schema_use {
    bool keys, values;
    bool plain_keys, plain_values; // some are not null, and have no schema id
};

// Reads the last records of a few partitions, among them `partition` if that is not below 0. It finds nothing in an empty topic, in one
// that the client may not read, and after any error.
struct schema_use schema_use_sample(struct client *c, const char *topic, int32_t partition);

#endif
