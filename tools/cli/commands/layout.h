// A layout is one reading of where a cluster's replicas are, how large they are, and which are being reassigned. The commands that move
// replicas decide each step from a new reading, so they can be interrupted and run again. The command's fiber.
#ifndef SLUICE_TOOLS_CLI_COMMANDS_LAYOUT_H
#define SLUICE_TOOLS_CLI_COMMANDS_LAYOUT_H

#include "tools/access/lookup.h"
#include "tools/cli/commands/topic.h"

struct layout_broker {
    int32_t id;
    struct kp_str rack;
    bool fenced;   // says DescribeCluster
    bool up;       // it is not fenced, and responds
    bool cordoned; // none of its log directories takes new partitions
    int64_t space; // bytes that it can take, after a reserve
};

struct layout_part {
    const char *topic; // the same pointer for all partitions of a topic
    int32_t index, leader;
    struct id_list replicas, isr, offline, adding, removing;
    int64_t bytes;  // of its largest replica that is up
    int64_t copied; // bytes that the replicas in `adding` have
    // These are the caller's, and are zero after a reading.
    bool chosen;
    struct id_list target;
};

struct layout {
    struct cli *c;
    struct id_list named; // the nodes that the command removes or demotes; requests avoid them
    struct client_to
        via; // the broker that is queried. It stays the same while it is up, so the command sees its own changes
    struct arena arena;            // everything below; the next reading resets it
    struct layout_broker *brokers; // by id
    struct layout_part *parts;     // by topic and index
    uint32_t brokers_n, parts_n;
    uint32_t moving;   // partitions that are being reassigned
    bool hidden;       // ACLs may hide topics
    bool spares_named; // the caller's: readings may lack sizes, and do not wait for those nodes
    bool has_waited;   // in vain, for a named node to respond or be fenced
    bool ordered;      // one broker has reported the registrations, and then the partitions
};

bool id_list_equal(struct id_list a, struct id_list b); // also in their order
// Appends the ids of "4" or "4,5" that are new, in the command's arena. False: reported with cli_wrong.
bool id_list_parse(struct cli *c, const char *text, struct id_list *list);
// The same for all of the command's arguments.
bool id_list_of_arguments(struct cli *c, struct id_list *list);

void layout_init(struct layout *l, struct cli *c, struct id_list named);
void layout_free(struct layout *l);
// Runs a command whose arguments are node ids, on a layout that has not been read yet. Returns the exit status.
int layout_run_on_nodes(struct cli *c, void (*run)(struct layout *l));
// Connects if necessary, and reads. Until the timeout, it waits for a broker that does not respond to be fenced. False: reported.
bool layout_read(struct layout *l);
// Sends a request to l->via, or to any broker if that fails. The response lives until the next reading. False: reported.
bool layout_ask(struct layout *l, int16_t api, const void *req, void *resp);
// The same for a caller that sends to l->via itself, and passes the result. True: it failed, and l->via now leads to any broker.
// A final failure is reported.
bool layout_ask_again(struct layout *l, int rc);
// Sends a request for the controller, by way of l->via if nodes are named. `error` points to the top-level error code in `resp`, which
// lives until the next reading. False: reported.
bool layout_ask_controller(struct layout *l, int16_t api, const void *req, void *resp, const int16_t *error);
// NULL: it is neither registered nor a replica.
struct layout_broker *layout_broker(const struct layout *l, int32_t id);
// NULL: it does not exist, or is hidden.
struct layout_part *layout_part(const struct layout *l, struct kp_str topic, int32_t index);
// False: reported, with the ids that exist.
bool layout_require_broker(const struct layout *l, int32_t id);
// False: reported that topics may be hidden.
bool layout_require_all_topics(const struct layout *l);
// Returns the first of these ids that is in l->named, or -1.
int32_t layout_first_named(const struct layout *l, struct id_list list);

static inline bool layout_is_moving(const struct layout_part *p)
{
    return p->adding.n > 0 || p->removing.n > 0;
}

#endif
