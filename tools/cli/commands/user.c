#include "tools/cli/commands/user.h"

#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "proto/gen/describe_user_scram_credentials_request.h"
#include "proto/gen/keys.h"
#include "tools/cli/vetting.h"

bool user_read_config(const char *text, struct user_credential *u)
{
    static const char iterations[] = "iterations=", password[] = "password=";
    long n = SCRAM_ITERATIONS_MIN;
    if (!strncmp(text, iterations, strlen(iterations))) {
        char *end;
        n = strtol(text + strlen(iterations), &end, 10);
        text = *end == ',' ? end + 1 : "";
    }
    if (n < SCRAM_ITERATIONS_MIN || n > SCRAM_ITERATIONS_MAX ||
        strncmp(text, password, strlen(password)) != 0 || !text[strlen(password)])
        return false;
    u->iterations = (int32_t)n;
    user_salt(u, text + strlen(password));
    return true;
}

const char *user_mechanism_name(int8_t mechanism)
{
    return sasl_is_scram(mechanism) ? sasl_name((enum sasl_mechanism)mechanism) : "UNKNOWN";
}

int user_alter(struct cli *c, const struct user_credential *u, struct kp_str *message)
{
    if (!cli_connect(c))
        return -1;
    int error = user_send(c->client, (struct client_to){0}, u, message, &c->arena);
    if (error < 0)
        cli_lost(c, error);
    return SL_MAX(error, -1);
}

bool user_describe(struct cli *c, const char *name, struct kp_describe_user_scram_credentials_response *out)
{
    struct kp_describe_user_scram_credentials_request_user_name one = {kp_str_of(name)};
    struct kp_describe_user_scram_credentials_request q = {.users = &one, .users_n = name ? 1 : -1};
    return cli_connect(c) &&
           cli_ask(c, (struct client_to){0}, KEY_DESCRIBE_USER_SCRAM_CREDENTIALS, &q, out) &&
           (!out->error_code ||
            !cli_refused(c, "user", name ? name : "list", out->error_code, out->error_message));
}

// ---- commands ----------------------------------------------------------------------------------------------------------
const struct cli_option user_set_options[] = {
    {"mechanism", 'm', "NAME", "SCRAM-SHA-256 or SCRAM-SHA-512 alone (both)", CLI_WORD},
    {"iterations", 0, "N", "SCRAM iteration count, 4096 to 16384 (default: 4096)", CLI_WORD},
    {0}};

int user_list(struct cli *c)
{
    struct kp_describe_user_scram_credentials_response m;
    if (!user_describe(c, NULL, &m))
        return CLI_FAILED;
    out_begin(&c->out, "user mechanism #iterations");
    for (int32_t i = 0; i < m.results_n; i++)
        for (int32_t k = 0; k < m.results[i].credential_infos_n; k++) {
            out_bytes(&c->out, m.results[i].user.p, m.results[i].user.n);
            out_text(&c->out, user_mechanism_name(m.results[i].credential_infos[k].mechanism));
            out_int(&c->out, m.results[i].credential_infos[k].iterations);
        }
    out_end(&c->out);
    if (m.results_n <= 0)
        out_say(&c->out, "no SCRAM users are stored; those in the brokers' configuration are not listed\n");
    return CLI_OK;
}

// Never from the command line, which everybody on the machine can read. NULL: there is none, or it is too long or has a NUL.
static const char *read_password(char line[USER_PASSWORD_MAX + 2])
{
    size_t n = 0;
    if (isatty(STDIN_FILENO))
        return EVP_read_pw_string_min(line, 1, USER_PASSWORD_MAX, "Password: ", 1) ? NULL : line;
    for (int one; (one = getchar()) != EOF && one != '\n' && one != '\r'; line[n++] = (char)one)
        if (!one || n == USER_PASSWORD_MAX)
            return NULL;
    line[n] = 0;
    line += strncmp(line, "\xef\xbb\xbf", 3) ? 0 : 3;
    return *line ? line : NULL;
}

int user_set(struct cli *c)
{
    const char *name = c->args->rest[0], *only = cli_option(c, "mechanism");
    char line[USER_PASSWORD_MAX + 2];
    int64_t iterations;
    if (!cli_number(c, "iterations", SCRAM_ITERATIONS_MIN, SCRAM_ITERATIONS_MAX, SCRAM_ITERATIONS_MIN,
                    &iterations))
        return CLI_WRONG;
    int chosen = 0;
    for (enum sasl_mechanism m = SASL_SCRAM_256; only && m <= SASL_SCRAM_512; m++)
        chosen = strcasecmp(only, sasl_name(m)) ? chosen : (int)m;
    if (only && !chosen)
        return cli_wrong(c, "--mechanism %s: must be SCRAM-SHA-256 or SCRAM-SHA-512", only);
    const char *password = read_password(line);
    if (!password)
        return cli_error(c,
                         "no password: it must be 1 to %d bytes of UTF-8, typed twice or on standard input",
                         USER_PASSWORD_MAX);
    struct vet v = {.arena = &c->arena};
    if (!cli_connect(c) || vetting_report(c, &v, vet_password(&v, c->client, name, chosen, false)))
        return CLI_FAILED;
    for (enum sasl_mechanism m = SASL_SCRAM_256; m <= SASL_SCRAM_512; m++) {
        struct user_credential u = {.name = name, .mechanism = m, .iterations = (int32_t)iterations};
        struct kp_str message;
        if (chosen && chosen != (int)m)
            continue;
        user_salt(&u, password);
        int error = user_alter(c, &u, &message);
        if (error)
            return error < 0 ? CLI_FAILED : cli_refused(c, "user", name, (int16_t)error, message);
    }
    cli_done(c, "user", name, "set");
    return CLI_OK;
}

int user_remove(struct cli *c, const char *name)
{
    bool found = false;
    for (enum sasl_mechanism m = SASL_SCRAM_256; m <= SASL_SCRAM_512; m++) {
        struct kp_str message;
        int error = user_alter(c, &(struct user_credential){.name = name, .mechanism = m}, &message);
        if (error > 0 && error != KERR_RESOURCE_NOT_FOUND)
            cli_refused(c, "user", name, (int16_t)error, message);
        if (error && error != KERR_RESOURCE_NOT_FOUND)
            return -1;
        found |= !error;
    }
    if (found)
        cli_done(c, "user", name, "deleted");
    return found;
}

int user_delete(struct cli *c)
{
    const char *name = c->args->rest[0];
    struct vet v = {.arena = &c->arena};
    if (!cli_sure(c, "user %s will be deleted", name) || !cli_connect(c) ||
        vetting_report(c, &v, vet_user_deletion(&v, c->client, name)))
        return CLI_FAILED;
    int found = user_remove(c, name);
    if (!found)
        return cli_error(
            c, "there is no user %s in the metadata log: `sluice user list` lists the SCRAM users", name);
    return found < 0 ? CLI_FAILED : CLI_OK;
}
