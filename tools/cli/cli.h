// A running command has this context: its arguments, the cluster, and its output. One fiber.
#ifndef SLUICE_TOOLS_CLI_CLI_H
#define SLUICE_TOOLS_CLI_CLI_H

#include "engine/client/client.h"
#include "engine/client/security.h"
#include "engine/base/kerr.h"
#include "engine/io/fiber.h"
#include "proto/gen/api_versions_response.h"
#include "tools/cli/args.h"
#include "tools/cli/out.h"

// Exit statuses.
enum { CLI_OK = 0, CLI_FAILED = 1, CLI_WRONG = 2 };

struct cli {
    const struct cli_command *command;
    struct args *args;
    struct out out;
    struct arena arena;             // until the command ends
    struct client *client;          // after cli_connect
    const char *brokers;            // where to begin
    const char *client_id;          // of Kafka's scripts, after compat_connect
    struct link_security *security; // the client's settings; finished by cli_connect
    struct link_security
        *registry; // those for the cluster's own schema registry, once it is found; else NULL
    uint32_t timeout_ms;
    bool quiet;
    uint32_t failures;    // cli_error was called
    struct cli_pin *pins; // of cli_pin_topic
    const struct cli_program *programs;
    size_t programs_n;
    int argc; // the words of the command line, where somebody wants them as they are
    char **argv;
};

// ---- options --------------------------------------------------------------------------------------------------------
const char *cli_option(const struct cli *c, const char *name); // as args_value
bool cli_flag(const struct cli *c, const char *name);
// An option's integer in [lo, hi], or `none` without the option. False: told, and the command ends with CLI_WRONG.
bool cli_number(struct cli *c, const char *name, int64_t lo, int64_t hi, int64_t none, int64_t *out);
// The same for a positive number of bytes, which may have a unit, as in 50MiB; 0 without the option.
bool cli_bytes(struct cli *c, const char *name, int64_t *out);
// "key=value" into its halves, copied to the arena. False if there is no '='.
bool cli_pair(struct cli *c, const char *text, struct kp_str *key, struct kp_str *value);

// ---- the cluster ----------------------------------------------------------------------------------------------------
// Makes c->client. False: told.
bool cli_connect(struct cli *c);
// Asks; false: told why, and what can be done. The answer lives in the arena.
bool cli_ask(struct cli *c, struct client_to to, int16_t api, const void *req, void *resp);
// Requests a node's API versions and features, after cli_connect. 0, or -errno with client_error; nothing is reported.
int cli_api_versions(struct cli *c, struct client_to to, struct kp_api_versions_response *out);
// The finalized level of a feature in that response; 0: it is off.
int cli_feature_level(const struct kp_api_versions_response *r, struct kp_str feature);
// What client_error says, with what to do.
void cli_lost(struct cli *c, int rc);

// The addresses behind a profile's name; what is none is taken as addresses. A profile's other settings go into `security`.
// NULL: told.
const char *cli_brokers_of(struct cli *c, const char *text, struct link_security *security);

// ---- words ------------------------------------------------------------------------------------------------------------
// A failure: "sluice: ..." on standard error. Returns CLI_FAILED. Text of users in `fmt`'s arguments is made safe.
__attribute__((format(printf, 2, 3))) int cli_error(struct cli *c, const char *fmt, ...);
// "sluice: warning: ..." on standard error; the command continues.
__attribute__((format(printf, 1, 2))) void cli_warn(const char *fmt, ...);
// A line about the progress of long work, on standard error; nothing with --quiet.
__attribute__((format(printf, 2, 3))) void cli_note(const struct cli *c, const char *fmt, ...);
// An error that the cluster answered for something: its name, its text or `message`, and what to do.
int cli_refused(struct cli *c, const char *kind, const char *name, int16_t error, struct kp_str message);
// The command was called wrongly; returns CLI_WRONG.
__attribute__((format(printf, 2, 3))) int cli_wrong(struct cli *c, const char *fmt, ...);
// Something was done: "created topic orders", a row of `kind` and `done` for programs.
void cli_done(struct cli *c, const char *kind, const char *name, const char *done);
// Notes a topic that the command's prompt may be about. The name must be in the arena.
void cli_pin_topic(struct cli *c, const char *name, const struct sl_uuid *id);
// States what is at stake and asks the person, unless --yes was given. False: reported; the person declined, there is no terminal,
// or a pinned topic was deleted or created anew while the prompt waited.
// Call it before the command changes anything, and only from a command that has the option --yes.
__attribute__((format(printf, 2, 3))) bool cli_sure(struct cli *c, const char *fmt, ...);

// CLI_OK, or CLI_FAILED after a failure.
static inline int cli_status(const struct cli *c)
{
    return c->failures ? CLI_FAILED : CLI_OK;
}

// A C string of a message's string, in the arena; NULL for null.
const char *cli_text(struct cli *c, struct kp_str s);

#endif
