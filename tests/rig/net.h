// What the tests of the net service share: the real service over the simulator's sockets, shards that answer
// by script, a metadata image made of records, and clients.
#ifndef SLUICE_TESTS_RIG_NET_H
#define SLUICE_TESTS_RIG_NET_H

#include <errno.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "engine/base/bytes.h"
#include "engine/base/rand.h"
#include "engine/io/sim/sim.h"
#include "engine/auth/sasl/realm.h"
#include "net/login/failures.h"
#include "net/net_private.h"
#include "engine/batch/validate.h"
#include "proto/gen/api_versions_request.h"
#include "proto/gen/api_versions_response.h"
#include "proto/gen/fetch_request.h"
#include "proto/gen/fetch_response.h"
#include "proto/gen/produce_request.h"
#include "proto/gen/produce_response.h"
#include "proto/gen/request_header.h"
#include "proto/gen/response_header.h"
#include "tests/rig/meta_image.h"

#define MSEC  1000000ull
#define SEC   1000000000ull
#define PORT  19092
#define PARTS 4

// ---- the image -----------------------------------------------------------------------------------------------------------
enum { TOPICS = 3 };
extern struct meta_image image;

// ---- shards ---------------------------------------------------------------------------------------------------------------
struct rig;
struct fake_shard {
    struct service svc;
    struct reactor *r;
    struct rig *rig;
    struct list_node pending; // struct pending
};
struct pending {
    struct list_node node;
    struct fake_shard *s;
    struct timer timer;
    struct spsc_msg m;
    uint32_t from;
};

// ---- the rig --------------------------------------------------------------------------------------------------------------
enum { REACTORS = 2, CLIENTS_MAX = 2048, FETCH_DATA = 1 << 20 };
struct client;
struct rig {
    struct rig_meta *meta;
    struct sim_world *w;
    struct sim_process *sp, *cp;
    struct io *ios[REACTORS], *cio;
    struct reactor_group *g, *cg;
    struct config *cfg;
    struct placement pl;
    struct net *nets[REACTORS];
    struct net_limits *limits;
    struct net_budget budget;
    struct lender shared; // request memory beyond each service's own
    struct sasl_realm *realms;
    struct login_failures *failures;
    struct fake_shard shards[REACTORS];
    struct service csvc;
    struct metrics *metrics;
    struct client *clients[CLIENTS_MAX];
    uint32_t clients_n;
    // the script
    uint64_t delay_min, delay_max; // of a shard's answer
    bool hold;                     // shards do not answer at all
    bool no_followers;             // appends with acks=all are stored, and get no reply
    int16_t append_error;
    bool scarce, reread_misses; // what fetches and SHARD_REREAD report
    int reread_error;
    uint64_t reread;                                 // bytes
    uint32_t fetch_max;                              // of the last fetch
    uint32_t appends, fetches, pins;                 // pins: given out and not yet back
    uint32_t fetch_pieces;                           // pieces of FETCH_DATA bytes that a fetch brings
    uint32_t last_seq[CLIENTS_MAX * TOPICS * PARTS]; // of the batches that a client sent to a partition
    struct shard_append_part last_part;
    struct shard_append last_append;
    uint64_t stop_at;
};
extern uint8_t fetch_data[FETCH_DATA];

struct rig_opts {
    uint64_t seed, pool, shared, budget, memory;
    uint32_t slots, recv_buffers, recv_size, sock_buffer;
    struct sim_faults faults;
    const char *const *cfg; // key=value, NULL at the end
};

// A test batch: client, sequence, length, then bytes that follow from them. The shard checks it.
enum { BATCH_HEAD = 12 };
void batch_fill(uint8_t *b, uint32_t n, uint32_t client, uint32_t seq);
void shard_on_msg(struct service *svc, uint32_t from, const struct spsc_msg *m);
// What was held back is answered from now on.
void rig_release(struct rig *g);
struct config *rig_config(const char *const *pairs);
void rig_up(struct rig *g, const struct rig_opts *o);
bool rig_stopped(void *arg);

// An orderly stop, which must take less than a second, and leave nothing.
void rig_down(struct rig *g);

// ---- clients --------------------------------------------------------------------------------------------------------------
struct client_send {
    struct list_node node;
    struct io_op op;
    struct client *c;
    struct iovec v;
    size_t left;
    uint8_t buf[];
};
struct client {
    struct rig *g;
    uint32_t id;
    io_sock s;
    struct io_op connect_op, recv_op, close_op;
    struct list_node sends;
    bool connected, refused, reading, receiving, ended, reset, closed;
    uint8_t *in;
    size_t in_n, in_cap, taken;
    uint32_t frames; // whole ones received so far
    size_t frames_at;
    uint32_t seq, sent, next_corr;
};

void client_read(struct client *c);
struct client *client_new_at(struct rig *g, uint16_t port);
struct client *client_new(struct rig *g);
bool client_is_up(void *arg);
struct client *client_up(struct rig *g);
void client_send(struct client *c, const void *b, size_t n);
static inline void client_closed(struct io_op *op, int32_t res) {}

void client_close(struct client *c);
struct want_frames {
    struct client *c;
    uint32_t n;
};
bool client_wait(struct client *c, uint32_t frames, uint64_t ns);
bool has_ended(void *arg);
bool client_wait_end(struct client *c, uint64_t ns);
// The next answer that was not taken yet.
const uint8_t *client_take(struct client *c, uint32_t *n);
int32_t client_take_corr(struct client *c);
void rig_free(struct rig *g);

// ---- requests -------------------------------------------------------------------------------------------------------------
// A frame with its length. The caller frees it.
uint8_t *frame_of(int16_t key, int16_t version, int32_t corr, const char *client_id, const void *m,
                  kp_size_fn size, kp_encode_fn encode, size_t *len);
#define FRAME_OF(key, version, corr, m, message, len)                                                        \
    frame_of(key, version, corr, "tester", m, (kp_size_fn)kp_##message##_size,                               \
             (kp_encode_fn)kp_##message##_encode, len)

uint8_t *frame_api_versions(int16_t version, int32_t corr, size_t *len);
uint8_t *frame_produce(int16_t version, int32_t corr, int16_t acks, const char *topic, int32_t partition,
                       const uint8_t *records, int32_t n, size_t *len);
// The client's next batch, of `bytes`, as a whole request.
uint8_t *client_batch(struct client *c, int16_t acks, int32_t partition, uint32_t bytes, size_t *len);
void client_produce(struct client *c, int16_t acks, int32_t partition, uint32_t bytes);
void client_ask_versions(struct client *c);
// A fetch of one partition that is answered at once.
void client_fetch(struct client *c, int32_t partition);
// Answers so far are those of requests from, from + 1, ...
void client_check_order(struct client *c, uint32_t from);

#endif
