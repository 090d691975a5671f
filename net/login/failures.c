#include "net/login/failures.h"

#include "engine/base/table.h"
#include "engine/base/time_units.h"

#include <inttypes.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#define BURST_NS (10 * SECOND)
enum { KEY_MAX = 160, SOURCES_MAX = 20000 };

struct source {
    UT_hash_handle hh; // the one that failed longest ago comes first
    uint64_t clear_at; // when all its failures are forgotten
    char key[KEY_MAX];
};

struct login_failures {
    pthread_mutex_t lock;
    uint64_t each_ns;
    struct source *sources;
};

struct login_failures *login_failures_create(uint32_t rate)
{
    if (!rate)
        return NULL;
    struct login_failures *f = malloc(sizeof(*f));
    SL_ASSERT(f);
    *f = (struct login_failures){.lock = PTHREAD_MUTEX_INITIALIZER, .each_ns = SECOND / rate};
    return f;
}

void login_failures_destroy(struct login_failures *f)
{
    if (!f)
        return;
    struct source *s = f->sources;
    HASH_CLEAR(hh, f->sources);
    while (s) {
        struct source *next = s->hh.next;
        free(s);
        s = next;
    }
    free(f);
}

static struct source *find(struct login_failures *f, struct login_source from, char key[KEY_MAX])
{
    struct source *s = NULL;
    snprintf(key, KEY_MAX, "%" PRIx64 " %s %s", from.name, from.peer, from.listener);
    HASH_FIND_STR(f->sources, key, s);
    return s;
}

uint64_t login_failures_turn(struct login_failures *f, struct login_source from, uint64_t now)
{
    char key[KEY_MAX];
    if (!f)
        return 0;
    pthread_mutex_lock(&f->lock);
    struct source *s = find(f, from, key);
    uint64_t wait = s && s->clear_at > now + BURST_NS ? s->clear_at - now - BURST_NS : 0;
    if (wait > LOGIN_WAIT_MAX_NS)
        wait = LOGIN_NO_TURN;
    else if (wait)
        s->clear_at += f->each_ns;
    pthread_mutex_unlock(&f->lock);
    return wait;
}

// A new source takes the place of the oldest, if that is forgotten or the table is full. Returns its clear_at.
static uint64_t count(struct login_failures *f, struct source *s, const char key[KEY_MAX], uint64_t now)
{
    // An address that was not made to wait can fail without bound, and must not owe for that for hours.
    uint64_t clear_at =
        SL_MIN((s ? SL_MAX(s->clear_at, now) : now), now + BURST_NS + LOGIN_WAIT_MAX_NS) + f->each_ns;
    if (!s && f->sources && (f->sources->clear_at <= now || HASH_COUNT(f->sources) >= SOURCES_MAX))
        s = f->sources;
    if (s)
        HASH_DEL(f->sources, s);
    else if (!(s = malloc(sizeof(*s))))
        return clear_at;
    *s = (struct source){.clear_at = clear_at};
    memcpy(s->key, key, strlen(key) + 1);
    HASH_ADD_STR(f->sources, key, s);
    return clear_at;
}

bool login_failures_add(struct login_failures *f, struct login_source from, uint64_t now)
{
    char key[KEY_MAX];
    if (!f)
        return true;
    pthread_mutex_lock(&f->lock);
    uint64_t clear_at = count(f, find(f, from, key), key, now);
    pthread_mutex_unlock(&f->lock);
    return clear_at <= now + BURST_NS + f->each_ns;
}

void login_failures_give_back(struct login_failures *f, struct login_source from)
{
    char key[KEY_MAX];
    if (!f)
        return;
    pthread_mutex_lock(&f->lock);
    struct source *s = find(f, from, key);
    if (s)
        s->clear_at -= SL_MIN(s->clear_at, f->each_ns);
    pthread_mutex_unlock(&f->lock);
}
