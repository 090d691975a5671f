// A checkup is gathered in three steps: from every broker (contacts.c), from the active controller
// (quorum.c), and from the broker with the newest metadata (topics.c). prober.c runs them.
#ifndef SLUICE_TOOLS_CHECKUP_PROBER_PRIVATE_H
#define SLUICE_TOOLS_CHECKUP_PROBER_PRIVATE_H

#include "engine/client/admin.h"
#include "engine/io/fiber.h"
#include "proto/gen/keys.h"
#include "tools/checkup/prober.h"

typedef struct kp_describe_cluster_response_describe_cluster_broker listed_broker;

// An address, with a client that knows no other.
struct contact {
    struct prober *prober;
    struct contact *next;
    char address[CLIENT_HOST_MAX + 16];
    struct client *client; // NULL: the address is not valid
    bool bootstrap;
    int32_t id;  // of the broker that was last listed with this address; -1: none
    bool fenced; // it was then
    // What the present checkup has learned.
    struct visit {
        int rc;
        const char *error; // NULL: it responds
        struct kp_describe_cluster_response cluster;
        config_list report;
        const char *version;  // NULL: not known
        int64_t metadata_end; // 0: it gave no report
        bool listed;
    } visit;
};

struct prober {
    struct client_config cfg;
    struct contact *contacts;
    struct checkup *k; // the present one
    struct fiber_wait visits;
    bool given_up;
    char error[768];
};

// ---- contacts.c; all but contact_of need a fiber
// The contact at a broker's address; NULL: there is none.
struct contact *contact_of(const struct prober *c, const listed_broker *b);
// Visits every contact, and every broker that one of them lists.
void contacts_visit(struct prober *c);
// Forgets the brokers that nobody has listed.
void contacts_prune(struct prober *c);
// One try, with the response in the checkup's arena. 0, or -errno with the reason in client_error.
int contact_ask(struct contact *to, int16_t api, const void *req, void *resp);

// Fiber. Sets the checkup's quorum, and what the active controller knows of each node.
void prober_ask_quorum(struct contact *via, bool thorough);
// Fiber. Sets the checkup's metadata, moves, `complete` and min_isr, once it has the listed brokers. 0 or -errno, as contact_ask.
int prober_ask_topics(struct contact *source, bool thorough);

#endif
