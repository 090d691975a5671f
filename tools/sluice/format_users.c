#include "tools/sluice/format_users.h"

#include <stdlib.h>

#include "engine/auth/principal.h"
#include "engine/base/base64.h"
#include "proto/gen/user_scram_credential_record.h"
#include "tools/cli/commands/user.h"

enum part_key { NAME, PASSWORD, ITERATIONS, SALT, SALTED, PARTS };
static const char *const KEYS[PARTS] = {"name", "password", "iterations", "salt", "saltedpassword"};

struct parts {
    const char *values[PARTS];
    bool in_file; // the password
};

// key=value or key="value", with commas between; in place. False: it is not that.
static bool split(char *p, struct parts *out)
{
    while (p) {
        const char *key = strsep(&p, "=");
        enum part_key k = NAME;
        while (k < PARTS && strcmp(KEYS[k], key + strspn(key, " ")) != 0)
            k++;
        if (!p || k == PARTS)
            return false;
        bool quoted = *p == '"';
        if (k == PASSWORD)
            out->in_file = *p == '@';
        p += quoted;
        out->values[k] = strsep(&p, quoted ? "\"" : ",");
        if (quoted && (!p || *strsep(&p, ",")))
            return false;
    }
    return out->values[NAME] && (out->values[PASSWORD] || (out->values[SALT] && out->values[SALTED]));
}

static int set_salted(const struct parts *x, struct user_credential *u, char *err, size_t cap)
{
    const char *password = x->values[PASSWORD], *salted = x->values[SALTED];
    char *line = NULL;
    if (!password)
        return base64_get(BASE64_PADDED, salted, strlen(salted), u->salted, sizeof(u->salted)) ==
                       (ssize_t)scram_size(u->mechanism)
                   ? 0
                   : sasl_refuse(err, cap, "--add-scram: saltedpassword must be %zu bytes in base64",
                                 scram_size(u->mechanism));
    if (x->in_file && !(password = line = config_read_text(password + 1, err, cap)))
        return sasl_refuse(err, cap,
                           "--add-scram: the file named by password=@ cannot be read; a password that begins "
                           "with @ needs quotes");
    if (line)
        line[strcspn(line, "\r\n")] = 0;
    int rc = *password ? 0 : sasl_refuse(err, cap, "--add-scram: the password is empty");
    user_salt(u, password);
    free(line);
    return rc;
}

static struct raft_record record_of(const struct user_credential *u, struct arena *a)
{
    static const uint8_t head[] = {1, 11, 0}; // frame version, type, version: engine/meta/recs.c
    int32_t size = (int32_t)scram_size(u->mechanism);
    struct scram_keys keys;
    scram_keys_of(u->mechanism, u->salted, (size_t)size, &keys);
    struct kp_user_scram_credential_record r = {.name = kp_str_of(u->name),
                                                .mechanism = (int8_t)u->mechanism,
                                                .salt = {u->salt, (int32_t)u->salt_n},
                                                .stored_key = {keys.stored, size},
                                                .server_key = {keys.server, size},
                                                .iterations = u->iterations};
    size_t n = sizeof(head) + (size_t)kp_user_scram_credential_record_size(&r, 0);
    struct kp_writer w = {.buf = arena_alloc(a, n), .cap = n, .len = sizeof(head)};
    SL_ASSERT(w.buf && !kp_user_scram_credential_record_encode(&r, 0, &w));
    memcpy(w.buf, head, sizeof(head));
    return (struct raft_record){w.buf, (uint32_t)n};
}

int format_user(const char *text, struct arena *a, struct raft_record *out, char *err, size_t cap)
{
    size_t head = strcspn(text, "="), n = strlen(text);
    int m = sasl_find(text, head);
    struct parts x = {.values = {[ITERATIONS] = "4096"}};
    if (!sasl_is_scram(m) || strncmp(text + head, "=[", 2) != 0 || text[n - 1] != ']' ||
        !split(arena_strndup(a, text + head + 2, n - head - 3), &x))
        return sasl_refuse(
            err, cap,
            "--add-scram: must be SCRAM-SHA-256=[name=NAME,password=PASSWORD] or the same of SCRAM-SHA-512, "
            "perhaps with iterations, salt and saltedpassword; a value with a comma needs quotes");
    char *end;
    long iterations = strtol(x.values[ITERATIONS], &end, 10);
    struct user_credential u = {.mechanism = (enum sasl_mechanism)m, .iterations = (int32_t)iterations};
    ssize_t salt_n = x.values[SALT] ? base64_get(BASE64_PADDED, x.values[SALT], strlen(x.values[SALT]),
                                                 u.salt, sizeof(u.salt))
                                    : 0;
    if (*end || iterations < SCRAM_ITERATIONS_MIN || iterations > SCRAM_ITERATIONS_MAX || salt_n < 0)
        return sasl_refuse(
            err, cap,
            "--add-scram: iterations must be between 4096 and 16384, and salt at most 1024 bytes in base64");
    u.salt_n = (size_t)salt_n;
    if (set_salted(&x, &u, err, cap))
        return -EINVAL;
    u.name = x.values[NAME];
    if (!principal_name_ok(u.name, strlen(u.name)))
        return sasl_refuse(err, cap,
                           "--add-scram: a name must not be ANONYMOUS or *, be empty or over 1024 bytes, or "
                           "have control characters");
    *out = record_of(&u, a);
    return 0;
}
