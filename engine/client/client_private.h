// A client consists of brokers with their connections (node.c), topics and leaders (topics.c), and routing
// (client.c).
#ifndef SLUICE_ENGINE_CLIENT_CLIENT_PRIVATE_H
#define SLUICE_ENGINE_CLIENT_CLIENT_PRIVATE_H

#include "engine/client/client.h"
#include "engine/io/fiber.h"
#include "proto/gen/keys.h"

enum { CLIENT_KEYS = 128, CLIENT_PORT = 9092 };

// A broker. Lives as long as the client.
struct client_node {
    struct client *c;
    struct client_address at;
    struct link link;              // link.r NULL: never opened
    char reached[CLIENT_HOST_MAX]; // the address that last worked; empty: none has
    bool greeted;
    bool misrouted;          // its address led to another broker at the last attempt
    struct fiber_mutex lock; // of who opens it
    int16_t min[CLIENT_KEYS], max[CLIENT_KEYS];
};

struct client_known; // a topic, in topics.c

struct client {
    struct reactor *r;
    const char *id;
    struct link_security *security;
    uint32_t timeout_ms;
    client_resolve_fn resolve;
    char *bootstrap;            // `brokers` of its configuration
    char cluster_id[128];       // of the last metadata; empty: unknown
    struct client_node **nodes; // those of `brokers` first
    uint32_t nodes_n, last;     // last: the one that served CLIENT_ANY
    bool worked;                // some broker answered: from now on failures pass
    bool served;                // ...with more than ApiVersions
    uint32_t shut_out;          // until then: connections that were closed right behind it
    bool learnt;                // the nodes are the cluster's
    bool given_up;
    bool limits_idle_time; // pipeline.h
    void (*waiting)(const char *why);
    bool resolved, waited; // some broker's name has an address; `waiting` was called
    const struct client_address *home;
    int32_t controller;
    struct { // the coordinator that was asked for last
        enum client_route route;
        char *key; // NULL: none
        int32_t node;
    } coordinator;
    struct client_known *topics;
    char error[768];
};

// ---- node.c ----------------------------------------------------------------------------------------------------------
// Adds the bootstrap addresses, as nodes without an id, unless they are there. 0, or -EINVAL with the error set.
int client_nodes_bootstrap(struct client *c);
struct client_node *client_node_add(struct client *c, int32_t id, const char *host, size_t host_n,
                                    uint16_t port);
struct client_node *client_node_find(struct client *c, int32_t id);
// Fiber. A connection that was greeted. 0 or -errno with the error set.
int client_node_open(struct client_node *n, uint64_t deadline);
// The version for an API, or -EPROTONOSUPPORT with the error set.
int client_node_version(struct client_node *n, int16_t api, int16_t below);
// Fiber. One try on an open connection. 0 or -errno with the error set.
int client_node_ask(struct client_node *n, int16_t api, int16_t version, const void *req, void *resp,
                    struct arena *a, uint64_t deadline);
// Sets the error to what the -errno of the broker's link means, and returns that.
int client_node_failed(struct client_node *n, int rc);
void client_node_free(struct client_node *n); // Fiber

// ---- pipeline.c ------------------------------------------------------------------------------------------------------
// A client with the settings of `c` that knows only this address. NULL: it is not a valid one.
struct client *client_clone_at(const struct client *c, const struct client_address *at, uint32_t timeout_ms);

// ---- watch.c ---------------------------------------------------------------------------------------------------------
// Breaks the connection that a request waits on, with -ENOLINK, once its broker has left the cluster.
struct client_watch {
    struct client_node *node; // set by the caller before each wait; may be NULL
    struct client *c, *prober;
    struct client_node *suspect; // `node` when the check began
    uint32_t witness;            // the index of the node that was asked about it last
    bool over;
    struct timer timer;
    struct fiber_wait checking;
};
void client_watch_begin(struct client_watch *w, struct client *c, bool wanted);
void client_watch_end(struct client_watch *w); // Fiber

// ---- topics.c --------------------------------------------------------------------------------------------------------
void client_topics_free(struct client *c);

#endif
