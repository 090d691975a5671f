// This Kafka client for fibers finds the broker for a request, negotiates a version, and retries until the
// deadline after retriable errors, such as a broker's restart or a leader or coordinator that moved.
//
// Everything belongs to one reactor's thread; several fibers may use a client at once. It knows the addresses of `brokers`
// first, and those of the cluster's metadata afterwards. If one of those leads to another broker or cluster (KIP-1242), the connection
// fails with -EHOSTUNREACH, and the client fetches new metadata, from `brokers` again if need be.
#ifndef SLUICE_ENGINE_CLIENT_CLIENT_H
#define SLUICE_ENGINE_CLIENT_CLIENT_H

#include "engine/client/ask.h"

struct client;
struct kp_metadata_response;

// The numeric addresses of a name, in the order in which to try them. Their number; 0 or less: there are none.
enum { CLIENT_ADDRESSES = 8, CLIENT_HOST_MAX = 256 };
typedef int (*client_resolve_fn)(const char *host, char out[CLIENT_ADDRESSES][CLIENT_HOST_MAX]);
int client_resolve(const char *host, char out[CLIENT_ADDRESSES][CLIENT_HOST_MAX]); // the system's. Blocks

struct client_config {
    // A broker that is reached here whatever it advertises; lives as long as the client. NULL: none.
    const struct client_address *home;
    // host:port,host:port; [::1]:9092; without a port 9092, without a host localhost. Needed during client_create only
    const char *brokers;
    const char *id;            // of each request; at most LINK_ID_MAX bytes that live as long as the client
    uint32_t timeout_ms;       // of a request with all its tries; 0: 30000
    client_resolve_fn resolve; // client_resolve; NULL: the io's first address of a name
    struct link_security *security; // security.h, finished; NULL: plaintext
    // If set, the client also waits for brokers that have never responded, as Java's clients do; this is called once, before the first
    // wait. NULL: such a failure is final.
    void (*waiting)(const char *why);
};

// The client, or NULL with the reason in `err` when `brokers` cannot be read. Connects to nobody yet.
struct client *client_create(struct reactor *r, const struct client_config *cfg, char *err, size_t err_cap);
// Fiber. Closes all connections; no request may be under way.
void client_destroy(struct client *c);
// Requests that are under way fail now, and later ones at once.
void client_give_up(struct client *c);

// Replaces the timeout_ms of its configuration, for later requests.
void client_set_timeout(struct client *c, uint32_t ms);

// Whom a request is for.
enum client_route {
    CLIENT_ANY,        // any broker
    CLIENT_NODE,       // `node`
    CLIENT_CONTROLLER, // the controller, or who passes it on
    CLIENT_GROUP,      // the coordinator of group `key`
    CLIENT_TXN,        // the coordinator of transactional id `key`
    // `node`, for partitions that may move. Where another route would try again, the result is -EAGAIN: the caller looks the leaders
    // up anew, after client_pause.
    CLIENT_LEADER,
};
struct client_to {
    enum client_route route;
    int32_t node;
    const char *key;
    int16_t below;       // highest version to use, plus one; 0: the highest that both know
    bool once;           // not sent again when a connection broke and nobody knows whether it was done
    bool no_retry;       // one try only, for a caller that looks for another broker after a failure
    uint32_t timeout_ms; // in place of the client's; 0: that
};

// Fiber. Asks: `req` and `resp` are the structs of the API's messages, the answer lives in `a`, an initialised arena. Answers
// that say "not here" or "not yet" lead to another try elsewhere or later. 0, with whatever other errors the answer has
// inside; or -errno, with the reason in client_error. -EPROTONOSUPPORT: the broker has no version of the API that we know.
// Unless `no_retry` is set, the wait for a silent broker ends once the others no longer list it.
int client_ask(struct client *c, struct client_to to, int16_t api, const void *req, void *resp,
               struct arena *a);
// Fiber. The version that client_ask would use now, or -errno.
int client_version(struct client *c, struct client_to to, int16_t api);
// Fiber. For requests that are pipelined (ask.h): opens the connection to a broker that the client knows, unless it is open, in one try.
// The API's version there, or -errno. The link lives as long as the client, and is opened again only by a later call for that broker.
int client_connect(struct client *c, int32_t node, int16_t api, struct link **link);

// What the last failure was, in words for a person.
const char *client_error(const struct client *c);
// Sets it; returns rc.
__attribute__((format(printf, 3, 4))) int client_fail(struct client *c, int rc, const char *fmt, ...);

// ---- for who tries again himself -----------------------------------------------------------------------------------
// When a request that begins now has to end: ns of the reactor's clock.
uint64_t client_deadline(const struct client *c);
// Sets the timeout of later requests, and returns the one before.
uint32_t client_swap_timeout(struct client *c, uint32_t ms);
// Fiber. Waits before the next try, longer each time. False: the deadline comes first.
bool client_pause(struct client *c, uint32_t tries, uint64_t deadline);

// ---- what is known of the cluster ----------------------------------------------------------------------------------
struct client_address {
    int32_t id; // below 0: of `brokers`, its node id is not known
    uint16_t port;
    char host[256];
};
// Fiber. Asks for the brokers, unless they are known. 0 or -errno.
int client_learn_nodes(struct client *c);
// The cluster's brokers, as an answer of Metadata names them.
void client_nodes_take(struct client *c, const struct kp_metadata_response *m);
uint32_t client_nodes_n(const struct client *c);
const struct client_address *client_node(const struct client *c, uint32_t i); // i < client_nodes_n
int32_t client_controller(const struct client *c);                            // below 0: unknown
// The coordinator of the group that was asked for last, if it is this one; else NULL.
const struct client_address *client_coordinator(const struct client *c, const char *group);

struct client_topic {
    const char *name;
    struct kp_uuid id;
    int16_t error; // Kafka's: UNKNOWN_TOPIC_OR_PARTITION and so on
    int32_t parts_n;
    int32_t *leaders; // by partition; below 0: none now
};
// Fiber. Asks where these topics' partitions are. Topics that do not exist are not made. 0 or -errno.
int client_learn_topics(struct client *c, const char *const *names, uint32_t n);
// What was learnt, or NULL. Valid until the topic is asked for again.
const struct client_topic *client_topic(const struct client *c, const char *name);
void client_forget_topic(struct client *c, const char *name);

#endif
