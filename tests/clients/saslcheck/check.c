// Holds our JAAS parser and SCRAM server to what upstream's classes said (tests/clients/java/SaslCases.java): sasl-check COUNT.
//
// Lines of standard input; each word is x and its bytes in hex:
//   jaas  TEXT { MODULE NUMBER-OF-OPTIONS { KEY VALUE } }       without a module: refused
//   user  MECHANISM NAME PASSWORD SALT ITERATIONS
//   scram MECHANISM NONCE-SEED FIRST CHALLENGE LAST END USER    an empty answer: refused
//   kerberos RULES PRINCIPAL [USER]                             without a user: refused
#include "engine/auth/principal.h"
#include "engine/auth/sasl/server.h"

#include <openssl/crypto.h>
#include <stdlib.h>
#include <string.h>

enum { WORDS_MAX = 1024, USERS_MAX = 64, SHOWN_MAX = 5 };

struct word {
    char *p;
    size_t n;
};
struct tally {
    long taken, refused, differ;
};

static struct scram_user users[USERS_MAX];
static struct credentials credentials = {.users = users};

static size_t words_of(const char *line, struct arena *a, struct word *w)
{
    size_t n = 0;
    for (; n < WORDS_MAX && (line = strstr(line, " x")); n++) {
        line += 2;
        w[n].n = strcspn(line, " \n") / 2;
        w[n].p = arena_zalloc(a, w[n].n + 1);
        for (size_t i = 0; i < w[n].n; i++)
            w[n].p[i] = (char)(OPENSSL_hexchar2int((uint8_t)line[2 * i]) * 16 +
                               OPENSSL_hexchar2int((uint8_t)line[2 * i + 1]));
    }
    return n;
}

static long distinct_keys(const struct jaas_option *o)
{
    long n = 0;
    for (; o; o = o->next)
        n += !jaas_find(o->next, "", o->key);
    return n;
}

static bool jaas_agrees(const struct word *w, size_t n, struct arena *a)
{
    const struct jaas_module *m;
    char err[256];
    size_t at = 1;
    if (jaas_parse(w[0].p, a, &m, err, sizeof(err)))
        return n == 1;
    for (; m && at + 1 < n; m = m->next) {
        long options = strtol(w[at + 1].p, NULL, 10);
        if (strcmp(m->name, w[at].p) != 0 || options != distinct_keys(m->options))
            return false;
        for (at += 2; options-- && at + 1 < n; at += 2) {
            const char *value = jaas_find(m->options, "", w[at].p);
            if (!value || strcmp(value, w[at + 1].p) != 0)
                return false;
        }
    }
    return !m && at == n;
}

static void add_user(const struct word *w)
{
    struct scram_user *u = &users[credentials.users_n++];
    struct scram_salting s;
    *u = (struct scram_user){.mechanism = (enum sasl_mechanism)sasl_find(w[0].p, w[0].n),
                             .name = strdup(w[1].p),
                             .salt = (uint8_t *)strdup(w[3].p),
                             .salt_n = (uint32_t)w[3].n,
                             .iterations = (int32_t)strtol(w[4].p, NULL, 10)};
    scram_salting_begin(&s, u->mechanism, w[2].p, u->salt, u->salt_n, u->iterations);
    while (!scram_salting_slice(&s))
        ;
    scram_keys_of(u->mechanism, s.salted, s.size, &u->keys);
    scram_salting_end(&s);
    credentials_seal(&credentials);
}

// We may refuse a message later than upstream: an unknown user gets a challenge.
static bool scram_agrees(const struct word *w)
{
    static const struct sasl_realm realm;
    struct sasl_world world = {.credentials = &credentials, .cluster_id = "cluster"};
    struct sasl_server s;
    sasl_server_init(&s, &realm, (enum sasl_mechanism)sasl_find(w[0].p, w[0].n));
    s.nonce_seed = (const uint8_t *)w[1].p;
    enum sasl_step step = sasl_server_step(&s, &world, w[2].p, w[2].n);
    bool same = !w[3].n || !strcmp(s.out.data, w[3].p);
    if (step == SASL_MORE)
        step = sasl_server_step(&s, &world, w[4].p, w[4].n);
    same &= w[5].n ? step == SASL_DONE && !strcmp(s.out.data, w[5].p) && !strcmp(s.user.data, w[6].p)
                   : step == SASL_FAILED;
    sasl_server_free(&s);
    return same;
}

static bool kerberos_agrees(const struct word *w, size_t n)
{
    char err[512];
    struct sbuf user = {0};
    struct kerberos_rules *rules = kerberos_rules_parse(w[0].p, err, sizeof(err));
    bool taken = rules && !kerberos_rules_apply(rules, "EX.ORG", w[1].p, &user);
    bool same = n == 2 ? !taken : taken && !strcmp(sbuf_cstr(&user), w[2].p);
    sbuf_free(&user);
    kerberos_rules_free(rules);
    return same;
}

static void count(struct tally *t, bool agrees, bool taken, const struct word *w, size_t n)
{
    ++*(!agrees ? &t->differ : taken ? &t->taken : &t->refused);
    for (size_t i = 0; !agrees && t->differ <= SHOWN_MAX && i < n; i++)
        printf("[%s]%c", w[i].p, i + 1 < n ? ' ' : '\n');
}

// Cases that are nearly all taken, or all refused, would show little.
static int report(const char *what, const struct tally *t, long all)
{
    bool ok = t->taken + t->refused == all && t->taken > all / 10 && t->refused > all / 10;
    printf("%s  %s: both take %ld, both refuse %ld, they differ in %ld\n", ok ? "ok  " : "FAIL", what,
           t->taken, t->refused, t->differ);
    return ok;
}

int main(int argc, char **argv)
{
    static struct word w[WORDS_MAX];
    struct tally jaas = {0}, scram = {0}, kerberos = {0};
    struct arena a;
    char *line = NULL;
    size_t cap = 0;
    arena_init(&a, 0);
    while (getline(&line, &cap, stdin) > 0) {
        size_t n = words_of(line, &a, w);
        if (line[0] == 'j' && n)
            count(&jaas, jaas_agrees(w, n, &a), n > 1, w, n);
        else if (line[0] == 's' && n == 7)
            count(&scram, scram_agrees(w), w[5].n, w + 2, n - 2);
        else if (line[0] == 'k' && n >= 2)
            count(&kerberos, kerberos_agrees(w, n), n > 2, w, n);
        else if (line[0] == 'u' && n == 5 && credentials.users_n < USERS_MAX)
            add_user(w);
        arena_reset(&a);
    }
    free(line);
    arena_free(&a);
    long all = argc > 1 ? strtol(argv[1], NULL, 10) : 0;
    int passed = report("JAAS texts", &jaas, all);
    passed += report("SCRAM exchanges", &scram, all);
    passed += report("Kerberos name rules", &kerberos, all);
    printf("%d passed, %d failed\n", passed, 3 - passed);
    return passed != 3;
}
