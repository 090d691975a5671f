#include "tools/cli/cli.h"

#include <ctype.h>
#include <errno.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/must.h"
#include "engine/base/units.h"
#include "engine/client/program.h"
#include "tools/cli/commands.h"
#include "proto/gen/api_versions_request.h"
#include "proto/gen/keys.h"
#include "tools/cli/profile.h"
#include "tools/cli/progress.h"
#include "engine/base/text.h"
#include "tools/access/retention.h"
#include "tools/cli/vetting.h"
#include "tools/cli/when.h"

#define CLIENT_ID "sluice"

// ---- options --------------------------------------------------------------------------------------------------------
const char *cli_option(const struct cli *c, const char *name)
{
    return args_value(c->args, name);
}

bool cli_flag(const struct cli *c, const char *name)
{
    return args_value(c->args, name) != NULL;
}

bool cli_number(struct cli *c, const char *name, int64_t lo, int64_t hi, int64_t none, int64_t *out)
{
    const char *text = cli_option(c, name);
    char *end;
    *out = none;
    if (!text)
        return true;
    errno = 0;
    *out = strtoll(text, &end, 10);
    if (!errno && *text && !isspace((unsigned char)*text) && !*end && *out >= lo && *out <= hi)
        return true;
    cli_wrong(c, "--%s %s: must be a number from %lld to %lld", name, text, (long long)lo, (long long)hi);
    return false;
}

bool cli_bytes(struct cli *c, const char *name, int64_t *out)
{
    const char *given = cli_option(c, name),
               *text = given ? units_setting("rate.bytes", given, &c->arena) : "0";
    char *end;
    errno = 0;
    *out = strtoll(text, &end, 10);
    if (errno || *end || (given && *out < 1))
        return !cli_wrong(c, "--%s %s: must be a number of bytes, such as 50MiB", name, given);
    return true;
}

bool cli_pair(struct cli *c, const char *text, struct kp_str *key, struct kp_str *value)
{
    const char *eq = strchr(text, '=');
    if (!eq || eq == text)
        return false;
    *key = kp_str_of(arena_strndup(&c->arena, text, (size_t)(eq - text)));
    *value = kp_str_of(eq + 1);
    return true;
}

const char *cli_text(struct cli *c, struct kp_str s)
{
    return s.n < 0 ? NULL : arena_strndup(&c->arena, s.p, (size_t)s.n);
}

// ---- words ------------------------------------------------------------------------------------------------------------
static void say(const char *begin, const char *fmt, va_list ap)
{
    char text[2048];
    struct sbuf b;
    sbuf_init(&b);
    sbuf_puts(&b, begin);
    vsnprintf(text, sizeof(text), fmt, ap);
    text_show(&b, text, strlen(text), NULL);
    progress_end();
    fflush(stdout);
    fprintf(stderr, "%s\n", sbuf_cstr(&b));
    sbuf_free(&b);
}

int cli_error(struct cli *c, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    say("sluice: ", fmt, ap);
    va_end(ap);
    c->failures++;
    return CLI_FAILED;
}

void cli_warn(const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    say("sluice: warning: ", fmt, ap);
    va_end(ap);
}

void cli_note(const struct cli *c, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    if (!c->quiet)
        say("", fmt, ap);
    va_end(ap);
}

int cli_wrong(struct cli *c, const char *fmt, ...)
{
    va_list ap;
    va_start(ap, fmt);
    say("sluice: ", fmt, ap);
    va_end(ap);
    if (c->command)
        fprintf(stderr, "Run `sluice %s --help` for usage.\n", c->command->name);
    return CLI_WRONG;
}

// What a person can do about an error.
static const char *advice(int16_t error)
{
    switch (error) {
    case KERR_UNKNOWN_TOPIC_OR_PARTITION:
        return "`sluice topic list` lists the topics";
    case KERR_GROUP_ID_NOT_FOUND:
        return "`sluice group list` lists the groups";
    case KERR_TOPIC_ALREADY_EXISTS:
        return "use `sluice topic alter` to change it, or --if-missing to ignore this";
    case KERR_NON_EMPTY_GROUP:
        return "stop its consumers first; `sluice group describe` lists them";
    case KERR_CLUSTER_AUTHORIZATION_FAILED:
    case KERR_TOPIC_AUTHORIZATION_FAILED:
    case KERR_GROUP_AUTHORIZATION_FAILED:
        return "an administrator must add an ACL that allows it";
    case KERR_INVALID_REPLICATION_FACTOR:
        return "`sluice status` shows the number of brokers";
    default:
        return NULL;
    }
}

int cli_refused(struct cli *c, const char *kind, const char *name, int16_t error, struct kp_str message)
{
    const char *what = advice(error);
    const char *text = message.n > 0 ? cli_text(c, message) : kerr_text(error);
    size_t n = strlen(text);
    bool ended = n && text[n - 1] == '.';
    return cli_error(c, "%s%s%s: %s: %.*s%s%s", kind, *kind && *name ? " " : "", name, kerr_name(error),
                     (int)(n - ended), text, what ? ": " : "", what ? what : "");
}

void cli_done(struct cli *c, const char *kind, const char *name, const char *done)
{
    char columns[64];
    struct sbuf shown;
    if (c->quiet)
        return;
    if (c->out.form == OUT_TABLE) {
        sbuf_init(&shown);
        text_show(&shown, name, strlen(name), NULL);
        printf("%s %s %s\n", done, kind, sbuf_cstr(&shown));
        sbuf_free(&shown);
        return;
    }
    snprintf(columns, sizeof(columns), "%s done", kind);
    out_begin(&c->out, columns);
    out_text(&c->out, name);
    out_text(&c->out, done);
    out_end(&c->out);
}

struct cli_pin {
    struct cli_pin *next;
    const char *name;
    struct sl_uuid id;
};

void cli_pin_topic(struct cli *c, const char *name, const struct sl_uuid *id)
{
    struct cli_pin *pin = must_array(&c->arena, 1, sizeof(*pin));
    *pin = (struct cli_pin){c->pins, name, *id};
    c->pins = pin;
}

static bool pins_hold(struct cli *c)
{
    struct vet v = {.arena = &c->arena};
    int rc = 0;
    for (const struct cli_pin *pin = c->pins; pin && !rc; pin = pin->next)
        rc = vet_same_topic(&v, c->client, pin->name, &pin->id);
    return vetting_report(c, &v, rc) == CLI_OK;
}

bool cli_sure(struct cli *c, const char *fmt, ...)
{
    char answer[16] = "";
    va_list ap;
    if (cli_flag(c, "yes"))
        return true;
    va_start(ap, fmt);
    say("", fmt, ap); // a script's log, too, shows what --yes would accept
    va_end(ap);
    if (!isatty(STDIN_FILENO) || !isatty(STDERR_FILENO)) {
        cli_error(c, "nothing was changed: cannot ask for confirmation without a terminal: pass --yes");
        return false;
    }
    fputs("Continue? [y/N] ", stderr);
    if (!fgets(answer, sizeof(answer), stdin) || (answer[0] != 'y' && answer[0] != 'Y')) {
        fputs("cancelled; nothing was changed\n", stderr);
        c->failures++;
        return false;
    }
    return pins_hold(c);
}

// ---- the cluster ----------------------------------------------------------------------------------------------------
bool cli_connect(struct cli *c)
{
    struct client_config cfg = {.brokers = c->brokers,
                                .id = CLIENT_ID,
                                .timeout_ms = c->timeout_ms,
                                .resolve = client_resolve,
                                .security = c->security};
    char err[512];
    if (c->client)
        return true;
    if (!c->security || !link_security_finish(c->security, err, sizeof(err)))
        c->client = client_create(reactor_current(), &cfg, err, sizeof(err));
    if (!c->client)
        cli_error(c, "%s", err);
    return c->client != NULL;
}

void cli_lost(struct cli *c, int rc)
{
    const char *what = "";
    if (rc == -ECONNREFUSED)
        what = ": start the broker, or specify another one with -b HOST:PORT";
    else if (rc == -EHOSTUNREACH || rc == -ETIMEDOUT || rc == -ENETUNREACH)
        what = ": run `sluice doctor` to find the cause";
    else if (rc == -EPROTONOSUPPORT && !strstr(client_error(c->client), "controller listener"))
        what = ": this requires a newer broker";
    cli_error(c, "%s%s", client_error(c->client), what);
}

bool cli_ask(struct cli *c, struct client_to to, int16_t api, const void *req, void *resp)
{
    if (!cli_connect(c))
        return false;
    int rc = client_ask(c->client, to, api, req, resp, &c->arena);
    if (rc)
        cli_lost(c, rc);
    return rc == 0;
}

int cli_api_versions(struct cli *c, struct client_to to, struct kp_api_versions_response *out)
{
    struct kp_api_versions_request req;
    kp_api_versions_request_init(&req);
    req.client_software_name = KP_STR_LIT("sluice");
    req.client_software_version = KP_STR_LIT(SLUICE_VERSION);
    int rc = client_ask(c->client, to, KEY_API_VERSIONS, &req, out, &c->arena);
    return rc || !out->error_code
               ? rc
               : client_fail(c->client, -EPROTO, "ApiVersions: %s", kerr_name(out->error_code));
}

int cli_feature_level(const struct kp_api_versions_response *r, struct kp_str feature)
{
    for (int32_t i = 0; i < r->finalized_features_n; i++)
        if (kp_str_eq(r->finalized_features[i].name, feature))
            return r->finalized_features[i].max_version_level;
    return 0;
}

// ---- the program ------------------------------------------------------------------------------------------------------
static int run(void *arg)
{
    struct cli *c = arg;
    int status = c->command ? c->command->run(c) : complete_words(c, c->argc, c->argv);
    if (c->client)
        client_destroy(c->client);
    return status;
}

// What every command takes. False: told.
static bool take_common(struct cli *c)
{
    const char *timeout = cli_option(c, "timeout");
    int64_t ms = 0;
    c->out.to = stdout;
    c->out.form = cli_flag(c, "json") ? OUT_JSON : isatty(STDOUT_FILENO) ? OUT_TABLE : OUT_TABS;
    c->quiet = cli_flag(c, "quiet");
    if (!profile_brokers(c))
        return false;
    if (timeout && (!when_duration(timeout, &ms) || ms < 1 || ms > INT32_MAX)) {
        cli_wrong(c, "--timeout %s: must be a duration such as 500ms, 30s or 2m", timeout);
        return false;
    }
    c->timeout_ms = (uint32_t)ms;
    if (timeout)
        link_security_set_patience(c->timeout_ms);
    return true;
}

static int run_command(struct cli *c)
{
    char err[512];
    const struct cli_command *k = c->command;
    SL_ASSERT(k->destroys != DESTROYS_UNSAID);
    if (!take_common(c))
        return CLI_WRONG;
    if ((int)c->args->rest_n < k->least)
        return cli_wrong(c, "%s needs %s", k->name, k->args);
    if (k->most >= 0 && (int)c->args->rest_n > k->most)
        return cli_wrong(c, "%s: unexpected argument", c->args->rest[k->most]);
    int status = client_program(run, c, err, sizeof(err));
    if (status < 0)
        return cli_error(c, "%s", err);
    return status;
}

// The word that nobody knows, and the one that may have been meant.
static int unknown(struct cli *c, const char *word)
{
    const char *near = NULL;
    uint32_t best = 3;
    for (const struct cli_command *k = cli_commands; k->name; k++) {
        char first[32];
        snprintf(first, sizeof(first), "%.*s", (int)strcspn(k->name, " "), k->name);
        uint32_t d = text_distance(word, first, best);
        if (d < best) {
            best = d;
            near = k->name;
        }
    }
    if (near)
        return cli_wrong(c, "%s: unknown command; did you mean %.*s? `sluice --help` lists the commands",
                         word, (int)strcspn(near, " "), near);
    return cli_wrong(c, "%s: unknown command; `sluice --help` lists the commands", word);
}

// The first word has commands below it, and the second is none of them.
static int incomplete(struct cli *c, const char *first, const char *second)
{
    size_t n = strlen(first);
    bool any = false, asked = strcmp(second, "--help") == 0 || strcmp(second, "-h") == 0;
    for (const struct cli_command *k = cli_commands; k->name; k++)
        any |= strncmp(k->name, first, n) == 0 && k->name[n] == ' ';
    if (!any)
        return unknown(c, first);
    if (*second && *second != '-')
        cli_wrong(c, "%s %s: unknown command; available commands:", first, second);
    for (const struct cli_command *k = cli_commands; k->name; k++)
        if (strncmp(k->name, first, n) == 0 && k->name[n] == ' ')
            fprintf(asked ? stdout : stderr, "  sluice %-20s %s\n", k->name, k->doc);
    return asked ? CLI_OK : CLI_WRONG;
}

static int wrong_option(struct cli *c)
{
    const struct args *a = c->args;
    const struct cli_option *lists[] = {a->own, a->common}, *near = NULL;
    char name[64];
    uint32_t best = 3;
    if (!a->unknown)
        return cli_wrong(c, "%s", a->err);
    snprintf(name, sizeof(name), "%.*s", (int)strcspn(a->unknown, "="), a->unknown);
    if (strcasestr(c->command->args, name) && (!strcmp(name, "topic") || !strcmp(name, "group")))
        return cli_wrong(c, "%s; the %s is an argument: sluice %s %s", a->err, name, c->command->name,
                         c->command->args);
    for (size_t i = 0; i < SL_ARRAY_LEN(lists); i++) {
        for (const struct cli_option *o = lists[i]; o && o->name; o++) {
            size_t n = strlen(o->name); // --to-earliest begins with --to
            uint32_t d =
                !strncmp(name, o->name, n) && name[n] == '-' ? 2 : text_distance(name, o->name, best);
            near = d < best ? o : near;
            best = SL_MIN(best, d);
        }
    }
    if (!near)
        return cli_wrong(c, "%s", a->err);
    return cli_wrong(c, "%s; did you mean --%s%s%s?", a->err, near->name, near->arg ? " " : "",
                     near->arg ? near->arg : "");
}

// The last value of an option counts, which lets an alias be overridden. But -p 0 -p 1 looks as if it meant both.
static void warn_of_repeats(const struct args *a)
{
    for (uint32_t i = 0; i < a->given_n; i++) {
        const struct cli_option *o = a->given[i].option;
        if (!strstr(o->doc, "repeatable") && strcmp(a->given[i].value, args_value(a, o->name)) != 0)
            cli_warn("--%s is given more than once; only its last value is used", o->name);
    }
}

static int choose(struct cli *c, int argc, char **argv)
{
    struct args *a = c->args;
    bool two = false;
    a->common = cli_common;
    a->first = true;
    if (!args_read(a, argc, argv))
        return cli_wrong(c, "%s", a->err);
    argc -= a->used;
    argv += a->used;
    const char *second = argc > 1 ? argv[1] : "";
    if (!argc) {
        bool asked = cli_flag(c, "help");
        cli_help(asked ? stdout : stderr, NULL, c->programs, c->programs_n);
        return asked ? CLI_OK : CLI_WRONG;
    }
    c->command = cli_find(argv[0], second, &two);
    if (!c->command)
        return incomplete(c, argv[0], second);
    a->first = false;
    a->own = c->command->options;
    if (!args_read(a, argc - 1 - two, argv + 1 + two))
        return wrong_option(c);
    if (cli_flag(c, "help")) {
        cli_help(stdout, c->command, NULL, 0);
        return CLI_OK;
    }
    warn_of_repeats(a);
    arena_init(&c->arena, 0);
    int status = run_command(c);
    arena_free(&c->arena);
    return status;
}

// The shell waits: what is not there at once is not offered.
static int complete(struct cli *c, int argc, char **argv)
{
    char err[512];
    c->args->common = cli_common;
    arena_init(&c->arena, 0);
    take_common(c);
    for (int i = 0; i + 1 < argc; i++)
        if (strcmp(argv[i], "-b") == 0 || strcmp(argv[i], "--brokers") == 0 ||
            strcmp(argv[i], "--bootstrap-server") == 0) {
            c->brokers = argv[i + 1];
            link_security_free(c->security); // a profile's password is for its own cluster
            c->security = NULL;
        }
    c->timeout_ms = 1500;
    c->argc = argc;
    c->argv = argv;
    int status = client_program(run, c, err, sizeof(err));
    arena_free(&c->arena);
    return status;
}

int cli_main(int argc, char **argv, const struct cli_program *programs, size_t programs_n)
{
    struct args *a = calloc(1, sizeof(*a));
    struct cli c = {.args = a, .programs = programs, .programs_n = programs_n};
    SL_ASSERT(a);
    bool words = argc > 1 && strcmp(argv[1], "__complete") == 0;
    int status = words ? complete(&c, argc - 2, argv + 2) : choose(&c, argc - 1, argv + 1);
    link_security_free(c.security);
    link_security_free(c.registry);
    free(a);
    return status;
}
