// This file checks passwords by authenticating to the cluster with them. Each user's last accepted and last rejected password are
// remembered, so that a read costs no hashing, and a client with a wrong password keeps nobody else waiting.
//
// Users are checked side by side, since the cluster delays each rejection. A user has one check at a time, which limits guessing.
#include "tools/registry/server_private.h"

#include <errno.h>
#include <openssl/crypto.h>

#include "engine/base/log.h"
#include "engine/base/must.h"

#define RECHECK_NS   (10 * SECOND)
#define REJECTED_NS  SECOND
#define UNCHECKED_NS (60 * SECOND) // an accepted password counts this long while the cluster cannot be asked
enum { USERS_MAX = 1024, CHECK_MS = 10000 };
enum { RETRIES_MAX = 4 }; // a rejected password is tried again early only beside fewer checks than this

static const char *const MECHANISMS[] = {"SCRAM-SHA-512", "SCRAM-SHA-256", "PLAIN"};

struct attempt {
    char *password; // NULL: none
    uint64_t at;    // ns
};

struct registry_login {
    struct attempt accepted, rejected;
    uint64_t tried;   // ns; when the accepted password was last tried
    size_t mechanism; // with which it was accepted
    UT_hash_handle hh;
    char user[];
};

static bool is_recent(const struct attempt *a, const char *password, uint64_t now, uint64_t age)
{
    size_t n = strlen(password);
    return a->password && now - a->at < age && strlen(a->password) == n &&
           !CRYPTO_memcmp(a->password, password, n);
}

static void remember(struct attempt *a, const char *password, uint64_t now)
{
    if (a->password)
        OPENSSL_cleanse(a->password, strlen(a->password));
    free(a->password);
    *a = (struct attempt){password ? must_have(strdup(password)) : NULL, now};
}

static void forget(struct registry_logins *l, struct registry_login *login)
{
    HASH_DELETE(hh, l->users, login);
    remember(&login->accepted, NULL, 0);
    remember(&login->rejected, NULL, 0);
    free(login);
}

void registry_logins_expire(struct registry_logins *l, uint64_t now)
{
    for (struct registry_login *login = l->users, *next; login; login = next) {
        next = login->hh.next;
        if ((!login->accepted.password || now - login->accepted.at >= UNCHECKED_NS) &&
            now - login->rejected.at >= RECHECK_NS)
            forget(l, login);
    }
}

static struct registry_login *find(const struct registry_logins *l, const char *user)
{
    struct registry_login *login;
    HASH_FIND(hh, l->users, user, strlen(user), login);
    return login;
}

static struct registry_login *find_or_add(struct registry_logins *l, const char *user)
{
    struct registry_login *login = find(l, user);
    size_t n = strlen(user);
    if (login)
        return login;
    if (HASH_COUNT(l->users) == USERS_MAX)
        forget(l, l->users);
    login = must_calloc(1, sizeof(*login) + n + 1);
    memcpy(login->user, user, n + 1);
    HASH_ADD_KEYPTR(hh, l->users, login->user, n, login);
    return login;
}

// ---- asking the cluster ----------------------------------------------------------------------------------------------
static int try_mechanism(struct registry_server *s, const char *mechanism, struct password_check *k,
                         const char *password)
{
    char err[1024];
    struct client_config cfg = s->cfg.logins;
    cfg.timeout_ms = CHECK_MS;
    cfg.security = link_security_as(s->cfg.logins.security, mechanism, k->user, password, err, sizeof(err));
    struct client *c = k->client = cfg.security ? client_create(s->r, &cfg, err, sizeof(err)) : NULL;
    int rc = c ? client_learn_nodes(c) : -EINVAL;
    if (rc && rc != -EACCES && !s->stopping)
        SL_LOG_EVERY(1000, SL_WARN, "registry", "a password cannot be checked: %s",
                     c ? client_error(c) : err);
    k->client = NULL;
    if (c)
        client_destroy(c);
    link_security_free(cfg.security);
    return rc;
}

// *mechanism: the one to begin with, and afterwards the last one tried.
static int try_password(struct registry_server *s, struct password_check *k, const char *password,
                        size_t *mechanism)
{
    const char *offered =
        s->cfg.mechanisms ? s->cfg.mechanisms : link_security_get(s->cfg.logins.security, "sasl.mechanism");
    int rc = -EACCES;
    for (size_t i = 0, first = *mechanism; i < SL_ARRAY_LEN(MECHANISMS) && rc == -EACCES; i++) {
        *mechanism = (first + i) % SL_ARRAY_LEN(MECHANISMS);
        if (!offered || strcasestr(offered, MECHANISMS[*mechanism]))
            rc = s->stopping ? -ECANCELED : try_mechanism(s, MECHANISMS[*mechanism], k, password);
    }
    return rc;
}

// An entry may be forgotten whenever the fiber waits.
static int check(struct registry_server *s, const char *user, const char *password)
{
    struct registry_login *login = find(&s->logins, user);
    size_t mechanism = login ? login->mechanism : 0;
    struct password_check *k = s->logins.checks;
    while (k->user)
        k++;
    k->user = user;
    int rc = try_password(s, k, password, &mechanism);
    k->user = NULL;
    fiber_cond_broadcast(&s->logins.ended);
    uint64_t now = reactor_now(s->r);
    login = find_or_add(&s->logins, user);
    if (!rc) {
        remember(&login->accepted, password, now);
        login->mechanism = mechanism;
        if (is_recent(&login->rejected, password, now, UINT64_MAX))
            remember(&login->rejected, NULL, 0);
    } else if (rc == -EACCES) {
        remember(&login->rejected, password, now);
    }
    if (!is_recent(&login->accepted, password, now, UNCHECKED_NS))
        return rc;
    login->tried = now;
    if (rc == -EACCES)
        remember(&login->accepted, NULL, 0);
    return rc == -EACCES ? rc : 0;
}

// Whether fewer than `most` checks are under way, and none of this user.
static bool may_check(const struct registry_logins *l, const char *user, size_t most)
{
    size_t n = 0;
    for (const struct password_check *k = l->checks; k < l->checks + CHECKS_MAX; k++) {
        if (k->user && !strcmp(k->user, user))
            return false;
        n += k->user != NULL;
    }
    return n < most;
}

// -EAGAIN: the cluster has to be asked. An earlier result counts for longer if a new one would have to wait.
static int recall(struct registry_server *s, const char *user, const char *password)
{
    const struct registry_login *login = find(&s->logins, user);
    uint64_t now = reactor_now(s->r);
    if (!login)
        return -EAGAIN;
    if (is_recent(&login->accepted, password, now, UNCHECKED_NS) &&
        (now - login->tried < RECHECK_NS || !may_check(&s->logins, user, CHECKS_MAX)))
        return 0;
    uint64_t age = may_check(&s->logins, user, RETRIES_MAX) ? REJECTED_NS : RECHECK_NS;
    return is_recent(&login->rejected, password, now, age) ? -EACCES : -EAGAIN;
}

int registry_login(struct registry_server *s, const char *user, const char *password)
{
    int rc;
    while ((rc = recall(s, user, password)) == -EAGAIN && !may_check(&s->logins, user, CHECKS_MAX))
        (void)fiber_cond_wait(&s->logins.ended, UINT64_MAX);
    return rc == -EAGAIN ? check(s, user, password) : rc;
}
