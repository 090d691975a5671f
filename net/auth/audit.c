// See audit.h.
#include "net/auth/audit.h"

#include "engine/base/hash.h"
#include "net/auth/auth_private.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { REMEMBERED = 1024, QUIET_S = 10, LINES_PER_S = 100, VALUE_MAX = 400 };
// Beyond LINES_PER_S, so many users can each have so many further denials written.
enum { LATE_USERS = 100, LATE_LINES = 10 };

struct audit {
    bool denied, allowed; // which decisions are told
    uint32_t dropped;
    struct quota {
        uint64_t second; // of the reactor's clock, in which these lines were written
        uint32_t allowed, denied, late_n;
        struct {
            uint64_t user; // a hash
            uint32_t lines;
        } late[LATE_USERS];
    } quota;
    struct seen {
        uint64_t hash, until; // in seconds
        uint32_t repeats;
    } seen[REMEMBERED];
};

struct line {
    size_t n;
    char text[SL_LOG_LINE_MAX];
};
struct audit_note {
    struct line line;
    bool allowed;
    uint64_t user; // a hash of the name
    // hash of the last decision: one that is asked again, for the next partition, does not count
    uint64_t last;
    uint32_t count; // of decisions
};

struct audit *audit_create(const struct config *cfg)
{
    struct audit *a = calloc(1, sizeof(*a));
    if (a) {
        a->denied = strcmp(cfg_str(cfg, CFG_SLUICE_AUDIT), "off") != 0;
        a->allowed = strcmp(cfg_str(cfg, CFG_SLUICE_AUDIT), "all") == 0;
    }
    return a;
}

// ---- lines -----------------------------------------------------------------------------------------------------------
static void put(struct line *l, const char *s)
{
    size_t n = SL_MIN(strlen(s), sizeof(l->text) - 1 - l->n);
    memcpy(l->text + l->n, s, n);
    l->n += n;
    l->text[l->n] = 0;
}

static bool is_plain(unsigned char c)
{
    return c > ' ' && c != '"' && c != '\\' && c != 0x7f;
}

// " key=value", or with a type " key=type:value". A long value is cut, so that it cannot push the other fields out.
static void put_field(struct line *l, const char *key, const char *type, struct kp_str v)
{
    bool quoted = v.n <= 0;
    for (int32_t i = 0; i < v.n && !quoted; i++)
        quoted = !is_plain((unsigned char)v.p[i]);
    put(l, " ");
    put(l, key);
    put(l, quoted ? "=\"" : "=");
    if (type) {
        put(l, type);
        put(l, ":");
    }
    int32_t i = 0;
    for (size_t end = l->n + VALUE_MAX; i < v.n && l->n < end; i++) {
        unsigned char c = (unsigned char)v.p[i];
        char one[8] = {(char)c};
        if (c == '"' || c == '\\')
            snprintf(one, sizeof(one), "\\%c", c);
        else if (!is_plain(c) && c != ' ')
            snprintf(one, sizeof(one), "\\x%02x", c);
        put(l, one);
    }
    put(l, i < v.n ? "..." : "");
    put(l, quoted ? "\"" : "");
}

static void put_word(struct line *l, const char *key, const char *value)
{
    put_field(l, key, NULL, kp_str_of(value));
}

static void begin(struct line *l, const struct req *r, const char *verb)
{
    struct acl_who who = auth_who(r);
    l->n = 0;
    put(l, verb);
    put_field(l, "principal", "User", kp_str_of(who.user));
    put_word(l, "host", who.host);
    put_word(l, "login",
             who.by_token    ? "token"
             : who.mechanism ? who.mechanism
             : r->who        ? "forwarded"
                             : "none");
    put_word(l, "api", kp_api_find(r->key) ? kp_api_find(r->key)->name : "unknown");
    put_word(l, "client", r->client);
}

static void put_acl(struct line *l, const char *key, const struct acl *a)
{
    char text[VALUE_MAX + 2];
    snprintf(text, sizeof(text), "%s %.*s from %.*s %s on %s:%s:%.*s",
             acl_word(ACL_KIND_PERMISSION, a->permission), a->principal.n, a->principal.p, a->host.n,
             a->host.p, acl_word(ACL_KIND_OPERATION, a->operation), acl_word(ACL_KIND_RESOURCE, a->resource),
             acl_word(ACL_KIND_PATTERN, a->pattern), a->name.n, a->name.p);
    put_word(l, key, text);
}

// ---- decisions -------------------------------------------------------------------------------------------------------
static void describe(struct line *l, const struct req *r, const struct audit_event *e)
{
    begin(l, r, e->allowed ? "allowed" : "denied");
    put_word(l, "op", acl_word(ACL_KIND_OPERATION, (int)e->op));
    put_field(l, "resource", acl_word(ACL_KIND_RESOURCE, (int)e->resource), e->name);
    if (e->by)
        put_acl(l, "rule", e->by);
    else
        put_word(l, "rule", "none");
    if (e->remark)
        put_word(l, "note", e->remark);
}

void audit_note(struct req *r, const struct audit_event *e)
{
    struct audit_note *n = r->audit;
    if (e->allowed && (!r->net->auth->audit->allowed || (n && !n->allowed)))
        return;
    uint64_t hash = sl_hash64(e->name.p, (size_t)SL_MAX(e->name.n, 0), (uint64_t)e->op << 8 | e->resource);
    if (n && n->allowed == e->allowed) {
        n->count += hash != n->last;
    } else {
        n = r->audit = req_alloc(r, sizeof(*n));
        const char *user = auth_who(r).user;
        n->allowed = e->allowed;
        n->user = sl_hash64(user, strlen(user), 0);
        n->count = 1;
        describe(&n->line, r, e);
    }
    n->last = hash;
}

static void put_count(struct line *l, const char *key, uint32_t n)
{
    char text[16];
    snprintf(text, sizeof(text), "%u", n);
    if (n)
        put_word(l, key, text);
}

// Whether the line may be written. Neither allowed requests nor another user's denials can use up a user's share.
static bool take_line(struct quota *q, const struct audit_note *n, uint64_t now)
{
    if (q->second != now)
        *q = (struct quota){.second = now};
    if (n->allowed)
        return q->allowed++ < LINES_PER_S;
    if (q->denied++ < LINES_PER_S)
        return true;
    uint32_t i = 0;
    while (i < q->late_n && q->late[i].user != n->user)
        i++;
    if (i == LATE_USERS)
        return false;
    q->late_n += i == q->late_n;
    q->late[i].user = n->user;
    return q->late[i].lines++ < LATE_LINES;
}

void audit_finish(struct req *r)
{
    struct audit *a = r->net->auth->audit;
    struct line *l = &r->audit->line;
    uint64_t now = reactor_now(r->net->r) / 1000000000, hash = sl_hash64(l->text, l->n, 0);
    struct seen *s = &a->seen[hash % REMEMBERED];
    reactor_count(r->net->r, METRIC_DENIED_REQUESTS, !r->audit->allowed);
    if (!a->denied)
        return;
    if (s->hash == hash && now < s->until) {
        s->repeats++;
        return;
    }
    if (!take_line(&a->quota, r->audit, now)) {
        a->dropped++;
        return;
    }
    put_count(l, "more", r->audit->count - 1);
    put_count(l, "repeated", s->hash == hash ? s->repeats : 0);
    put_count(l, "dropped", a->dropped + (s->hash == hash ? 0 : s->repeats));
    sl_log(SL_INFO, "audit", "%s", l->text);
    *s = (struct seen){.hash = hash, .until = now + QUIET_S};
    a->dropped = 0;
}

// ---- changes ---------------------------------------------------------------------------------------------------------
void audit_change(struct req *r, const char *what, struct kp_str name, const char *how)
{
    if (auth_enabled(r->net))
        audit_credential(r, what, name, how);
}

void audit_credential(struct req *r, const char *what, struct kp_str name, const char *how)
{
    struct line l;
    begin(&l, r, "changed");
    put_field(&l, what, NULL, name);
    put_word(&l, "how", how);
    sl_log(SL_INFO, "audit", "%s", l.text);
}

void audit_acl(struct req *r, const struct acl *a, const char *how)
{
    struct line l;
    begin(&l, r, "changed");
    put_acl(&l, "acl", a);
    put_word(&l, "how", how);
    sl_log(SL_INFO, "audit", "%s", l.text);
}
