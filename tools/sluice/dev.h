// `sluice dev` runs real brokers for tests and development. dev.c has the command and its processes, dev_nodes.c the nodes'
// directories, ports and settings, and dev_ready.c the wait until clients can use them. Everything runs on the main thread.
#ifndef SLUICE_TOOLS_SLUICE_DEV_H
#define SLUICE_TOOLS_SLUICE_DEV_H

#include <signal.h>
#include <stdint.h>

#include "engine/base/arena_text.h"
#include "engine/config/declared_topics.h"
#include "tools/sluice/launcher.h"

#define DEV_HOST "127.0.0.1"
enum { DEV_NODES_MAX = 9, DEV_SETTINGS_MAX = 128 };

// A port that was asked for. With the number 0, dev_plan reserves a free one.
struct dev_port {
    bool wanted;
    uint16_t number;
};

struct dev_node {
    struct dev_port port, controller_port;
    const char *log;                        // the file with its output
    const char *settings[DEV_SETTINGS_MAX]; // KEY=VALUE, each key once
    size_t settings_n;
    struct launched process;
};

struct dev {
    struct arena arena; // owns all texts that are not the program's arguments
    // The options.
    int nodes_n;
    uint16_t first_port;               // of node 1, which the others follow; 0: free ports
    struct dev_port registry, console; // node 1 serves both
    const char *kept_dir;              // NULL: a temporary directory
    const char **sets;                 // KEY=VALUE
    size_t sets_n;
    struct declared_topic *topics;
    bool json, print_settings;
    char **command; // NULL: none
    // The state.
    sigset_t stop_signals; // they are blocked, and taken with sigwaitinfo
    const char *dir;       // holds the nodes' data and logs; NULL until it exists
    const char *brokers;   // HOST:PORT,...
    struct dev_node nodes[DEV_NODES_MAX];
};

// Prints "sluice dev: " and a line to standard error. Returns false.
__attribute__((format(printf, 1, 2))) bool dev_error(const char *fmt, ...);

// ---- dev_nodes.c. A function that returns false has printed the reason. -------------------------------------------------
// Creates the directory, reserves the ports, and composes each node's settings.
bool dev_plan(struct dev *d);
// Removes the directory if it is a temporary one. No node may run.
bool dev_remove_dir(struct dev *d);
// Prints how a node has ended, and the last lines of its log unless a signal from outside has ended it.
void dev_report_end(const struct dev *d, int node);

// ---- dev_ready.c --------------------------------------------------------------------------------------------------------
// Waits until every node serves and knows all others, and creates the topics. False: that failed, and the reason is printed; or a stop
// signal is pending.
bool dev_await_ready(struct dev *d);

#endif
