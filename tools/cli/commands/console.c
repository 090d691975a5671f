// This file implements `sluice console serve` and `sluice console link`.
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "tools/cli/cli.h"
#include "tools/cli/commands.h"
#include "tools/cli/serving.h"
#include "tools/console/console.h"
#include "tools/console/token.h"

static const char *option_or(const struct cli *c, const char *name, const char *none)
{
    const char *value = cli_option(c, name);
    return value ? value : none;
}

// The code stands behind '#', which browsers send to nobody.
static void print_link(const char *url, const char *token)
{
    char code[CONSOLE_SECRET];
    console_link_code(token, io_wall_ms(reactor_io(reactor_current())), code);
    printf("%s%s#/enter?code=%s\n", url, *url && url[strlen(url) - 1] == '/' ? "" : "/", code);
}

// The link is for a person at a terminal: in a log it would be everybody's.
static void greet(const struct console *k, const struct console_config *cfg, const char *token,
                  const char *file)
{
    char url[300];
    snprintf(url, sizeof(url), "%s:%s%.270s", cfg->tls.context ? "https" : "http",
             *cfg->listen == ':' ? "//localhost" : "//", cfg->listen);
    printf("The console is at %s; rights of visitors: %s.\n", url, console_anonymous(k));
    if (isatty(STDOUT_FILENO)) {
        printf("To sign in, once: ");
        print_link(url, token);
    } else if (file) {
        printf("To sign in: sluice console link %s --url %s\n", file, url);
    } else {
        puts("--anonymous changes these rights; --token-file lets an operator sign in.");
    }
    fflush(stdout);
}

static int serve(struct cli *c, struct httpd_tls tls)
{
    char err[1024], token[CONSOLE_SECRET];
    const char *file = cli_option(c, "token-file");
    const struct console_config cfg = {.listen = option_or(c, "listen", "127.0.0.1:8080"),
                                       .tls = tls,
                                       .plaintext_passwords = cli_flag(c, "plaintext-passwords"),
                                       .hosts = cli_option(c, "hosts"),
                                       .anonymous = option_or(c, "anonymous", "auto"),
                                       .registry = cli_option(c, "registry"),
                                       .brokers = c->brokers,
                                       .security = c->security};
    console_secret_new(token);
    if (file && !console_token_load(file, true, token, err, sizeof(err)))
        return cli_error(c, "%s", err);
    struct console *k = console_open(reactor_current(), &cfg, err, sizeof(err));
    if (!k)
        return cli_error(c, "%s", err);
    serving_catch_signals();
    console_start(k, token);
    greet(k, &cfg, token, file);
    serving_wait();
    console_close(k);
    return CLI_OK;
}

int console_serve_command(struct cli *c)
{
    return serving_with_tls(c, serve);
}

// In a container's first log directory, or where brokers have their data by default.
static bool find_token(char *path, size_t cap)
{
    const char *dirs[] = {getenv("KAFKA_LOG_DIRS"), getenv("KAFKA_CFG_LOG_DIRS"), "data",
                          "/var/lib/sluice",        "/var/lib/kafka/data",        "/bitnami/kafka/data"};
    for (size_t i = 0; i < SL_ARRAY_LEN(dirs); i++)
        if (dirs[i] &&
            snprintf(path, cap, "%.*s/" CONSOLE_TOKEN_FILE, (int)strcspn(dirs[i], ","), dirs[i]) < (int)cap &&
            !access(path, F_OK))
            return true;
    return false;
}

int console_link_command(struct cli *c)
{
    char err[1024], token[CONSOLE_SECRET], found[4096], url[CONSOLE_URL_MAX];
    if (!c->args->rest_n && !find_token(found, sizeof(found)))
        return cli_error(c, "cannot find or access " CONSOLE_TOKEN_FILE
                            ": specify the file, which is in the broker's first log directory");
    const char *file = c->args->rest_n ? c->args->rest[0] : found;
    if (!console_token_load(file, false, token, err, sizeof(err)))
        return cli_error(c, "%s", err);
    console_url_load(file, url);
    print_link(option_or(c, "url", url), token);
    return CLI_OK;
}
