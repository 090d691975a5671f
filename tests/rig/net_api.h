// What the handlers' tests share: a net service without sockets on a hand-wound clock, shards and a controller that are
// played here, and an image made of records. A request goes into its handler, and the answer is taken from the connection's
// output, decoded.
#ifndef SLUICE_TESTS_RIG_NET_API_H
#define SLUICE_TESTS_RIG_NET_API_H

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "engine/base/rand.h"
#include "engine/io/reactor.h"
#include "engine/shard/producers.h"
#include "net/api/common.h"
#include "net/net_private.h"
#include "proto/gen/all.h"
#include "tests/rig/meta_image.h"

enum { RIG_SHARDS = 2, RIG_TOPICS = 4, RIG_PARTS = 8, RIG_CONNS = 64, RIG_BYTES = 1 << 20, RIG_NODE = 1 };

struct rig;

// ---- io: a clock and nothing else ------------------------------------------------------------------------------------
struct rig_io {
    struct io io;
    struct rig *rig;
};

// ---- a played shard ----------------------------------------------------------------------------------------------------
struct shard_pins {
    struct rig_shard *s;
    uint32_t n;
    struct log_piece pieces[];
};
struct rig_watch {
    uint64_t key;
    int64_t need;
    bool alive;
    struct shard_fetch f; // its question
    struct shard_fetch_part parts[RIG_PARTS];
};
struct rig_shard {
    struct service svc;
    struct reactor *r;
    struct rig *rig;
    uint32_t index;
    struct rig_watch watches[64];
    uint32_t pins, fetches, pushes, unwatches;
    uint32_t changes, resumes;
    bool offers_resume;  // for a watch that waits, and behind a push
    uint64_t not_before; // for replies with records
    struct shard_fired_key fired_keys[64];
    struct shard_fired fired;
    bool fired_out;
};
// A partition as its shard has it: offsets [start, end), each a batch of batch_bytes.
struct rig_part {
    struct meta_topic *t;
    int32_t partition;
    int64_t start, end;
    uint32_t batch_bytes;
    int32_t epoch;
    int16_t error;
    uint32_t dir; // where it lies
};

struct rig {
    uint64_t now;
    struct rig_io ios[RIG_SHARDS];
    struct reactor_group *g;
    struct metrics *m;
    struct config *cfg;
    struct placement pl;
    struct net n;
    struct cfg_listener listener;
    struct rig_shard shards[RIG_SHARDS];
    struct rig_meta *meta;
    struct meta_image img;
    struct meta_dir dirs[4];
    uint32_t altered; // resources that the controller was last asked to alter
    bool altered_incremental;
    struct meta_topic *topics[RIG_TOPICS]; // in the order of their making
    struct meta_partition *mparts[RIG_TOPICS];
    struct rig_part parts[RIG_TOPICS * RIG_PARTS];
    uint32_t parts_n;
    struct conn conns[RIG_CONNS];
    void *bodies[256];
    uint32_t bodies_n;
    struct arena arena;
    struct sl_rand rand;
    uint8_t *bytes;
    int64_t next_pid;
    uint32_t creates, pid_blocks; // requests that the controller saw
    uint32_t create_configs;      // of the topics that it was last asked to make
    int16_t controller_error;
};

// ---- the image ----------------------------------------------------------------------------------------------------
// Adds a topic to the image and its partitions to the shards.
struct meta_topic *rig_topic(struct rig *t, const char *name, uint32_t parts);
// Removes all but the first `keep` again.
void rig_remove_topics(struct rig *t, uint32_t keep);
// This one, to be changed; until a topic comes or goes.
struct meta_broker *rig_broker(struct rig *t);
struct rig_part *rig_part(struct rig *t, const struct sl_uuid *id, int32_t partition);

// ---- io ------------------------------------------------------------------------------------------------------------------
extern const struct io_vtable rig_vt;

// ---- the played shard ------------------------------------------------------------------------------------------------------
void rig_describe(struct rig_shard *s, struct shard_describe *q);
// Something happened to a partition of the shard: its watches that need `bytes` or less fire.
void rig_fire(struct rig_shard *s, int64_t bytes);
// `n` records more in a partition.
void rig_append(struct rig *t, const struct meta_topic *mt, int32_t partition, int64_t n);
uint32_t rig_watches(const struct rig *t);
uint32_t rig_pins(const struct rig *t);

// ---- the played controller -------------------------------------------------------------------------------------------------
void rig_create(struct rig *t, struct meta_create *q);

// ---- set-up ----------------------------------------------------------------------------------------------------------------
void rig_conn(struct rig *t, struct conn *c);
struct rig *rig_new_with(uint32_t slots, const char *const *pairs);
struct rig *rig_new(void);
// Turns until nothing moves.
void rig_turns(struct rig *t);
void rig_pass(struct rig *t, uint64_t ms);
// Drops answers that nobody took, and what they hold.
void rig_drop(struct rig *t, struct conn *c);
// Everything is home once connections have gone: nothing pinned or watched, no call under way.
void rig_quiet(struct rig *t);
void rig_free(struct rig *t);

// ---- requests and answers ----------------------------------------------------------------------------------------------
// Starts a request from its body's bytes, which are copied.
void rig_start(struct rig *t, struct conn *c, const struct api_handler *api, int16_t version,
               const void *body, size_t len);
void rig_send(struct rig *t, struct conn *c, const struct api_handler *api, int16_t version, const void *m,
              kp_size_fn size, kp_encode_fn encode);
#define RIG_SEND(t, c, api, version, m, message)                                                             \
    rig_send((t), (c), (api), (version), (m), (kp_size_fn)kp_##message##_size,                               \
             (kp_encode_fn)kp_##message##_encode)

// True if an answer waits on the connection.
bool rig_answered(const struct conn *c);
// Decodes the first answer into `m`; it stays on the connection (and what it pins) until rig_drop. False: there is none.
bool rig_peek(struct rig *t, struct conn *c, int16_t version, void *m, kp_decode_fn decode);
#define RIG_PEEK(t, c, version, m, message)                                                                  \
    rig_peek((t), (c), (version), (m), (kp_decode_fn)kp_##message##_decode)

#endif
