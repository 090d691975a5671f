// Watches the remote store for a second broker that runs on a copy of this broker's log directory, and forbids all deletions from the
// store while there may be one (T24). A *run* is one process of a broker. Each run keeps overwriting a small object, its *sign*, which
// also names the runs whose signs it has seen change. runs.h has the layout and the reasoning.
//
// One fiber does this in every period:
//   1. `look` reads the signs of the directory's other runs. The *watch*, the time for which none has changed, grows or begins again.
//   2. `judge` forbids deletions until the watch has lasted WATCH_PERIODS periods. If another run proves to be alive before this run's
//      first watch is over, this run may be the copy. Its deletions are then *held*, also across restarts, until the operator ends that.
//   3. `put_sign` overwrites this run's sign, if the broker may write to the store.
//   4. When a watch ends, the signs of the other runs, which are dead, are deleted.
//
// A failed look restarts a watch that is under way, but does not forbid deletions that were allowed. Deletions stay forbidden while
// TIER_RUNS_FILE, which stores a hold or an unfinished first watch, cannot be read at startup. A live copy raises an alert.
#include "engine/meta/tier/runs.h"

#include "engine/base/bytes.h"
#include "engine/base/canary.h"
#include "engine/base/crc32c.h"
#include "engine/base/hash.h"
#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/base/time_units.h"
#include "engine/log/format/tier_name.h"
#include "engine/log/tier_holds.h"
#include "engine/meta/meta_private.h"
#include "engine/meta/tier/catalog.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>

#define HELD "held\n"
// A period is PERIOD_INTERVALS task intervals, and at most PERIOD_MAX_MS. The alert is logged again every REMIND_MS.
enum { PERIOD_INTERVALS = 2, PERIOD_MAX_MS = 60000, WATCH_PERIODS = 3, REMIND_MS = 3600 * 1000 };
// The byte positions in a sign, its size, and the greatest size of TIER_RUNS_FILE.
enum { AT_PERIOD = 4, AT_SEQUENCE = 8, AT_SEEN = 16, SIGN_BYTES = 128, FILE_MAX = 64 };

// Another run's id, and the CRC of its sign.
struct other {
    uint64_t run;
    uint32_t sum;
};

// What one listing has shown.
struct look {
    struct other *others;
    uint32_t n, cap;
    uint32_t period_ms; // the longest period of any run, this one included
    bool changed;       // some sign is new or has changed since the look before
    bool names_us;      // a sign that has changed names this run, so its writer is alive
};

struct tier_runs {
    struct meta *m;
    struct tier_host *host;
    struct bucket_port *port;
    char prefix[TIER_PREFIX_MAX + 48], path[SL_PATH_BYTES]; // of the signs' keys; of TIER_RUNS_FILE
    uint64_t run, sequence; // this run's random id, and how many signs it has written
    uint32_t period_ms;
    uint8_t sign[SIGN_BYTES]; // this run's object
    uint32_t sum;             // the CRC of the last sign that the store has accepted
    struct look last;         // the last successful look
    bool looked;              // there has been one
    // The time of the last look, in ns on the reactor's clock (0: it failed, or looking has paused), and the length of the watch so far.
    uint64_t looked_at, watched_ms;
    uint64_t left_digest, left_ms; // the unfinished watch that the run before has left in the file
    uint32_t unseen_changes;   // looks that found a change while this run had no sign that another could name
    bool loaded;               // the file has been read
    bool settled;              // this run's first watch is over
    bool held;                 // deletions are held until the operator removes the file
    bool hold_saved;           // the file has that hold
    bool forbids, alerts;      // deletions are forbidden now; the alert is raised
    uint64_t remind_at;        // when the alert is logged again, in ns on the reactor's clock
    struct fiber_cond changed; // wakes the fiber for a new tier_host.standing, or to stop
    struct fiber_wait running; // tier_runs_stop waits on this for the fiber's end
    struct bucket_why why;
};

// ---- the file -------------------------------------------------------------------------------------------------------------
static void file_path(const char *dir, char out[SL_PATH_BYTES])
{
    snprintf(out, SL_PATH_BYTES, "%s/" TIER_RUNS_FILE, dir);
}

// Returns 1 if the file has a hold, 0 if it has a watch or is missing, or -errno. Whatever does not parse as a watch counts as a hold.
static int read_file(const char *path, uint64_t *digest, uint64_t *ms)
{
    uint8_t *text = NULL;
    char *end;
    size_t n;
    int rc = fio_read_file(path, FILE_MAX, &text, &n);
    if (rc)
        return rc == -ENOENT ? 0 : rc;
    *digest = strtoull((const char *)text, &end, 10);
    *ms = strtoull(end, &end, 10);
    bool held = *end != '\n';
    free(text);
    return held;
}

int tier_runs_held(const char *dir)
{
    char path[SL_PATH_BYTES];
    uint64_t digest, ms;
    file_path(dir, path);
    return read_file(path, &digest, &ms);
}

int tier_runs_release(const char *dir)
{
    char path[SL_PATH_BYTES];
    file_path(dir, path);
    int rc = fio_unlink(path, false);
    return rc == -ENOENT ? 0 : rc ? rc : fio_sync_parent(path);
}

static int file_failed(const struct tier_runs *x, int rc)
{
    if (rc < 0)
        SL_LOG_EVERY(60000, SL_WARN, "tier", "%s cannot be read or updated: %s", x->path, strerror(-rc));
    return rc;
}

// Reads the file. This is repeated in each period while the file has a hold, which ends when the operator removes the file.
static void load(struct tier_runs *x)
{
    int held = file_failed(x, read_file(x->path, &x->left_digest, &x->left_ms));
    if (held < 0)
        return;
    x->loaded = true;
    x->held = x->hold_saved = held && !SL_CANARY(TIER_TWIN_FORGOTTEN);
}

// Returns a hash of the signs that does not depend on their order.
static uint64_t digest_of(const struct look *k)
{
    uint64_t digest = 0;
    for (uint32_t i = 0; i < k->n; i++)
        digest += sl_hash_pair(k->others[i].run, k->others[i].sum);
    return digest;
}

// Saves the first watch for the next run, which will see this run's sign too. Errors are ignored: the next run then only watches longer.
static void save_watch(const struct tier_runs *x)
{
    char text[FILE_MAX];
    uint64_t digest = digest_of(&x->last) + (x->sequence ? sl_hash_pair(x->run, x->sum) : 0);
    int n = snprintf(text, sizeof(text), "%" PRIu64 " %" PRIu64 "\n", digest, x->watched_ms);
    (void)fio_write_file(x->path, text, (size_t)n);
}

// ---- the store ------------------------------------------------------------------------------------------------------------
static void key_of(const struct tier_runs *x, uint64_t run, char out[BUCKET_KEY_MAX])
{
    snprintf(out, BUCKET_KEY_MAX, "%s%016" PRIx64, x->prefix, run);
}

static uint32_t crc_of(const uint8_t sign[SIGN_BYTES])
{
    return crc32c(0, sign + AT_PERIOD, SIGN_BYTES - AT_PERIOD);
}

static bool names(const uint8_t sign[SIGN_BYTES], uint64_t run)
{
    for (size_t at = AT_SEEN; at < SIGN_BYTES; at += sizeof(run))
        if (be64_load(sign + at) == run)
            return true;
    return false;
}

// Names `run` in this run's sign, in place of the oldest entry.
static void note_seen(struct tier_runs *x, uint64_t run)
{
    if (names(x->sign, run))
        return;
    memmove(x->sign + AT_SEEN + sizeof(run), x->sign + AT_SEEN, SIGN_BYTES - AT_SEEN - sizeof(run));
    be64_store(x->sign + AT_SEEN, run);
}

static bool has_other(const struct look *k, const struct other *o)
{
    for (uint32_t i = 0; i < k->n; i++)
        if (k->others[i].run == o->run && k->others[i].sum == o->sum)
            return true;
    return false;
}

struct listing {
    struct tier_runs *x;
    struct look look;
    struct bucket_why why; // why a GET of a sign failed
};

// Reads one listed sign. A corrupt sign is watched for changes like any other, but its period and the runs that it names are ignored.
static int on_name(void *arg, const char *name, uint64_t bytes)
{
    struct listing *l = arg;
    struct tier_runs *x = l->x;
    struct look *k = &l->look;
    struct other o = {.run = strtoull(name, NULL, 16)};
    char key[BUCKET_KEY_MAX];
    uint8_t sign[SIGN_BYTES];
    key_of(x, o.run, key);
    if (o.run == x->run || bytes != SIGN_BYTES || strcmp(key + strlen(x->prefix), name) != 0)
        return 0;
    int rc = bucket_get(x->port, key, 0, sign, SIGN_BYTES, &l->why);
    if (rc)
        return rc == -ENOENT ? 0 : rc;
    o.sum = crc_of(sign);
    MUST_ROOM(k->others, k->n, k->cap);
    k->others[k->n++] = o;
    bool sound = o.sum == be32_load(sign), changed = x->looked && !has_other(&x->last, &o);
    if (sound)
        k->period_ms = SL_MAX(k->period_ms, SL_MIN(be32_load(sign + AT_PERIOD), (uint32_t)PERIOD_MAX_MS));
    if (changed)
        note_seen(x, o.run);
    k->changed |= changed;
    k->names_us |= changed && sound && (names(sign, x->run) || SL_CANARY(TIER_LATE_WRITE_HOLDS));
    return 0;
}

static int request_failed(const struct tier_runs *x, int rc, const char *what)
{
    if (rc && rc != -ECANCELED)
        SL_LOG_EVERY(60000, SL_WARN, "tier", "%s failed: %s store=%s", what, x->why.text,
                     bucket_name(x->host->bucket));
    return rc;
}

// Step 1. Only the time between two successful looks in a row counts towards the watch, and at most one period of it: an outage of the
// store keeps the other runs from writing too.
static int look(struct tier_runs *x)
{
    struct listing l = {.x = x, .look.period_ms = x->period_ms};
    uint64_t waited_ms = SL_MIN((reactor_now(x->m->r) - x->looked_at) / MS, (uint64_t)x->period_ms);
    int rc = bucket_list(x->port, x->prefix, "", on_name, &l, &x->why);
    if (l.why.text[0])
        x->why = l.why;
    if (rc) {
        free(l.look.others);
        x->looked_at = 0;
        x->watched_ms = x->forbids ? 0 : x->watched_ms;
        return request_failed(x, rc,
                              x->forbids ? "nothing is deleted until all objects below writers/runs/ can be "
                                           "read: looking for a copy of this broker"
                                         : "looking below writers/runs/ for a copy of this broker");
    }
    if (!x->looked && digest_of(&l.look) == x->left_digest && !SL_CANARY(TIER_WATCH_RESTARTS))
        x->watched_ms = SL_MIN(x->left_ms, (uint64_t)(WATCH_PERIODS - 1) * l.look.period_ms);
    else if (l.look.changed)
        x->watched_ms = 0;
    else if (x->looked_at)
        x->watched_ms += waited_ms;
    free(x->last.others);
    x->last = l.look;
    x->looked = true;
    x->looked_at = reactor_now(x->m->r);
    return 0;
}

static bool may_write(const struct tier_runs *x)
{
    return x->host->standing == TIER_STORE_OWNED;
}

static void put_sign(struct tier_runs *x)
{
    char key[BUCKET_KEY_MAX];
    key_of(x, x->run, key);
    be32_store(x->sign + AT_PERIOD, x->period_ms);
    be64_store(x->sign + AT_SEQUENCE, x->sequence + 1);
    be32_store(x->sign, crc_of(x->sign));
    int rc = catalog_put_bytes(x->port, key, x->sign, SIGN_BYTES, &x->why);
    if (request_failed(x, rc, "showing that this broker runs"))
        return;
    x->sequence++;
    x->sum = be32_load(x->sign);
}

// Step 4. It is tried only once after each watch, since a store may refuse deletions. A run that is alive after all writes its sign
// again.
static void delete_dead(struct tier_runs *x)
{
    char key[BUCKET_KEY_MAX];
    int rc = 0;
    for (uint32_t i = 0; i < x->last.n && !rc && !tier_holds_forbid(x->host->holds); i++) {
        key_of(x, x->last.others[i].run, key);
        rc = bucket_delete(x->port, key, &x->why);
    }
}

// ---- rounds ---------------------------------------------------------------------------------------------------------------
static void set_forbids(struct tier_runs *x, bool forbids)
{
    if (forbids != x->forbids && !SL_CANARY(TIER_RUNS_UNWATCHED))
        tier_holds_await(x->host->holds, forbids ? 1 : -1);
    x->forbids = forbids;
}

static void set_alerts(struct tier_runs *x, bool alerts)
{
    uint64_t now = reactor_now(x->m->r);
    reactor_count(x->m->r, METRIC_TIER_HALTED, (uint64_t)alerts - (uint64_t)x->alerts);
    if (!alerts && x->alerts)
        sl_log(SL_INFO, "tier", "the copy of this broker no longer holds up deletions store=%s",
               bucket_name(x->host->bucket));
    if (alerts && (!x->alerts || now >= x->remind_at)) {
        x->remind_at = now + REMIND_MS * MS;
        sl_log(SL_ERROR, "tier",
               "nothing is deleted from the remote store: %s. See \"A copy is running\" in docs/TIERED.md "
               "store=%s",
               x->held
                   ? "another broker with this log directory was running when this one started, so this one "
                     "may be a copy"
                   : "a copy of this broker is running",
               bucket_name(x->host->bucket));
    }
    x->alerts = alerts;
}

// Step 2: decides from the last look whether deletions are forbidden or held, and whether to alert.
static void judge(struct tier_runs *x)
{
    bool watching = x->watched_ms < (uint64_t)WATCH_PERIODS * x->last.period_ms;
    x->unseen_changes += x->last.changed && !x->sequence;
    x->held |= (x->last.names_us || x->unseen_changes >= WATCH_PERIODS) && !x->settled;
    if (x->held && !x->hold_saved)
        x->hold_saved = !file_failed(x, fio_write_file(x->path, HELD, strlen(HELD)));
    if (x->held)
        x->watched_ms = 0;
    set_forbids(x, watching || x->held);
    set_alerts(x, x->held || (watching && (x->alerts || x->last.names_us)));
}

static void run_round(struct tier_runs *x)
{
    bool forbade = x->forbids;
    if (!x->loaded || x->hold_saved)
        load(x);
    int rc = x->loaded ? look(x) : -EAGAIN;
    if (!rc)
        judge(x);
    if (may_write(x))
        put_sign(x);
    if (!rc && !x->settled && !x->held && x->forbids && x->watched_ms)
        save_watch(x);
    if (!forbade || x->forbids)
        return;
    x->settled = true;
    (void)fio_unlink(x->path, false); // if a crash brings the file back, its digest is out of date
    delete_dead(x);
}

// Nothing is watched until the store is known to be this broker's, since another store would show no copy (T17). A broker that has not
// claimed the store writes nothing there, so after its watch it makes no requests.
static bool has_work(const struct tier_runs *x)
{
    return x->host->standing > TIER_STORE_CHANGED && (x->forbids || may_write(x));
}

static void run(void *arg)
{
    struct tier_runs *x = arg;
    while (!x->m->stopping) {
        enum tier_standing was = x->host->standing;
        if (has_work(x))
            run_round(x);
        else
            x->looked_at = 0;
        if (!x->m->stopping && was == x->host->standing)
            (void)fiber_cond_wait(&x->changed,
                                  has_work(x) ? reactor_now(x->m->r) + x->period_ms * MS : UINT64_MAX);
    }
    fiber_wait_done(&x->running);
}

// ---- start and stop -------------------------------------------------------------------------------------------------------
// Two kinds of broker need no watch. A read-only broker deletes nothing. The embedded store lies in the log directory, so a copy of the
// broker has a store of its own.
struct tier_runs *tier_runs_create(struct meta *m, struct tier_host *h)
{
    char area[TIER_PREFIX_MAX], directory[SL_UUID_TEXT_LEN + 1];
    if (h->read_only || h->embedded)
        return NULL;
    struct tier_runs *x = must_calloc(1, sizeof(*x));
    x->m = m;
    x->host = h;
    x->period_ms = (uint32_t)SL_MIN(PERIOD_INTERVALS * h->interval_ns / MS, (uint64_t)PERIOD_MAX_MS);
    io_random(reactor_io(reactor_current()), &x->run, sizeof(x->run));
    x->run |= 1;
    tier_area_print(area, h->cluster_id, "writers");
    sl_uuid_to_text(&m->id.directory_id, directory);
    snprintf(x->prefix, sizeof(x->prefix), "%sruns/%d-%s/", area, m->id.node_id, directory);
    file_path(m->dir, x->path);
    fiber_cond_init(&x->changed);
    set_forbids(x, true);
    return x;
}

int tier_runs_start(struct tier_runs *x, struct bucket_port *port)
{
    if (!x)
        return 0;
    x->port = port;
    if (!fiber_spawn(x->m->r, run, x, 0))
        return -ENOMEM;
    fiber_wait_add(&x->running, 1);
    return 0;
}

void tier_runs_wake(struct tier_runs *x)
{
    if (x)
        fiber_cond_broadcast(&x->changed);
}

void tier_runs_stop(struct tier_runs *x)
{
    tier_runs_wake(x);
    if (x)
        fiber_wait(&x->running);
}

void tier_runs_destroy(struct tier_runs *x)
{
    if (!x)
        return;
    fiber_cond_destroy(&x->changed);
    free(x->last.others);
    free(x);
}
