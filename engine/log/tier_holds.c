// Keeps the *holds* of tiered storage. A hold names a partition for which the remote store has, or may have, another broker's objects.
// While any hold is *shown* (the store has such objects), this broker may be a copy of that one, and deletes nothing in the store
// (tier_holds.h).
//
// The holds are a hash table under a mutex. Atomic counters beside it let tier_holds_forbid decide without the lock. The table is saved
// as a text file, which is replaced as a whole, and removed when no hold is left.
//
// Until the file has been loaded, or is known not to exist, all deletions are forbidden. A damaged line is ignored with a warning. After
// a failed save, the next call saves again.
#include "engine/log/tier_holds.h"

#include "engine/base/canary.h"
#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/base/table.h"
#include "engine/io/fiber.h"

#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

// The hash key is the beginning of a struct tier_hold: its topic id and partition.
enum { FILE_MAX = 1 << 30, KEY_BYTES = offsetof(struct tier_hold, partition) + sizeof(int32_t) };

struct row {
    UT_hash_handle hh;
    struct tier_hold is;
};

struct tier_holds {
    pthread_mutex_t lock;       // protects `rows` and `changed`
    struct row *rows;           // the hash table of holds
    bool changed;               // the file differs from `rows`
    _Atomic bool loaded;        // the file has been read, or does not exist
    _Atomic int shown, awaited; // the number of shown holds; the count of tier_holds_await
};

struct tier_holds *tier_holds_create(void)
{
    struct tier_holds *h = must_calloc(1, sizeof(*h));
    pthread_mutex_init(&h->lock, NULL);
    return h;
}

void tier_holds_destroy(struct tier_holds *h)
{
    if (!h)
        return;
    struct row *row = h->rows;
    HASH_CLEAR(hh, h->rows);
    for (struct row *next; row; row = next) {
        next = row->hh.next;
        free(row);
    }
    pthread_mutex_destroy(&h->lock);
    free(h);
}

static struct row *find(const struct tier_holds *h, const struct sl_uuid *topic_id, int32_t partition)
{
    const struct tier_hold key = {.topic_id = *topic_id, .partition = partition};
    struct row *row = NULL;
    HASH_FIND(hh, h->rows, &key, KEY_BYTES, row);
    return row;
}

static void put_locked(struct tier_holds *h, const struct tier_hold *hold)
{
    struct row *row = find(h, &hold->topic_id, hold->partition);
    if (row && row->is.shown && !hold->shown)
        return;
    h->shown += hold->shown && !(row && row->is.shown);
    if (row) {
        row->is = *hold;
        return;
    }
    row = must_calloc(1, sizeof(*row));
    row->is = *hold;
    HASH_ADD(hh, h->rows, is, KEY_BYTES, row);
}

void tier_holds_put(struct tier_holds *h, const struct tier_hold *hold)
{
    pthread_mutex_lock(&h->lock);
    put_locked(h, hold);
    h->changed = true;
    pthread_mutex_unlock(&h->lock);
}

void tier_holds_remove(struct tier_holds *h, const struct sl_uuid *topic_id, int32_t partition, bool open)
{
    pthread_mutex_lock(&h->lock);
    struct row *row = find(h, topic_id, partition);
    if (row && row->is.open == open) {
        h->shown -= row->is.shown;
        h->changed = true;
        HASH_DEL(h->rows, row);
        free(row);
    }
    pthread_mutex_unlock(&h->lock);
}

bool tier_holds_set_open(struct tier_holds *h, const struct sl_uuid *topic_id, int32_t partition, bool open)
{
    pthread_mutex_lock(&h->lock);
    struct row *row = find(h, topic_id, partition);
    bool shown = row && row->is.shown;
    if (shown)
        row->is.open = open;
    pthread_mutex_unlock(&h->lock);
    return shown;
}

struct tier_hold *tier_holds_copy(struct tier_holds *h, uint32_t *n)
{
    pthread_mutex_lock(&h->lock);
    struct tier_hold *all = must_calloc(HASH_COUNT(h->rows) + 1, sizeof(*all));
    *n = 0;
    for (const struct row *row = h->rows; row; row = row->hh.next)
        all[(*n)++] = row->is;
    pthread_mutex_unlock(&h->lock);
    return all;
}

void tier_holds_await(struct tier_holds *h, int change)
{
    h->awaited += change;
}

// A leader adds its hold before it lowers `awaited`. So `awaited` is read before `shown`, or both could be seen as 0.
bool tier_holds_forbid(const struct tier_holds *h)
{
    return (!h->loaded || h->awaited > 0 || h->shown > 0) && !SL_CANARY(TIER_COPY_DELETES);
}

// ---- the file -----------------------------------------------------------------------------------------------------------
static bool parse_number(const char *text, int32_t *out)
{
    char *end;
    long long value = strtoll(text, &end, 10);
    *out = (int32_t)value;
    return !*end && value >= -1 && value <= INT32_MAX;
}

bool tier_hold_parse(char *line, struct tier_hold *out)
{
    char *rest;
    const char *state = strtok_r(line, " ", &rest), *epoch = strtok_r(NULL, " ", &rest),
               *id = strtok_r(NULL, " ", &rest), *partition = strtok_r(NULL, " ", &rest),
               *topic = strtok_r(NULL, " ", &rest);
    if (!topic || !topic_name_ok(topic, strlen(topic)))
        return false;
    *out = (struct tier_hold){.shown = strcmp(state, "u") != 0};
    snprintf(out->topic, sizeof(out->topic), "%s", topic);
    return parse_number(epoch, &out->epoch) && parse_number(partition, &out->partition) &&
           !sl_uuid_from_text(id, strlen(id), &out->topic_id);
}

static void add_lines(struct tier_holds *h, char *text, const char *path)
{
    char *rest;
    pthread_mutex_lock(&h->lock);
    for (char *line = strtok_r(text, "\r\n", &rest); line; line = strtok_r(NULL, "\r\n", &rest)) {
        struct tier_hold hold;
        if (!tier_hold_parse(line, &hold))
            SL_LOG_EVERY(60000, SL_WARN, "tier", "a damaged line of %s is ignored", path);
        else if (!find(h, &hold.topic_id, hold.partition) && !SL_CANARY(TIER_HOLD_FORGOTTEN))
            put_locked(h, &hold);
    }
    pthread_mutex_unlock(&h->lock);
}

int tier_holds_load(struct tier_holds *h, const char *dir)
{
    char path[SL_PATH_BYTES];
    uint8_t *text = NULL;
    size_t n;
    snprintf(path, sizeof(path), "%s/" TIER_HOLDS_FILE, dir);
    int rc = fio_read_file(path, FILE_MAX, &text, &n);
    if (!rc)
        add_lines(h, (char *)text, path);
    free(text);
    h->loaded = !rc || rc == -ENOENT;
    return h->loaded ? 0 : rc;
}

// Returns whether the file has to change. If so, it prints all holds into `text`.
static bool take_changes(struct tier_holds *h, struct sbuf *text)
{
    char id[SL_UUID_TEXT_LEN + 1];
    pthread_mutex_lock(&h->lock);
    bool changed = h->changed;
    for (const struct row *row = h->rows; row && changed; row = row->hh.next) {
        sl_uuid_to_text(&row->is.topic_id, id);
        (void)sbuf_printf(text, "%c %d %s %d %s\n", row->is.shown ? 's' : 'u', row->is.epoch, id,
                          row->is.partition, row->is.topic);
    }
    h->changed = false;
    pthread_mutex_unlock(&h->lock);
    return changed;
}

static int replace_file(const char *dir, const struct sbuf *text)
{
    char path[SL_PATH_BYTES];
    snprintf(path, sizeof(path), "%s/" TIER_HOLDS_FILE, dir);
    if (text->failed || text->len)
        return text->failed ? -ENOMEM : fio_write_file(path, text->data, text->len);
    int rc = fio_unlink(path, false); // not synced: a hold that a crash brings back just ends again
    return rc == -ENOENT ? 0 : rc;
}

int tier_holds_save(struct tier_holds *h, const char *dir)
{
    struct sbuf text = {0};
    int rc = h->loaded ? 0 : tier_holds_load(h, dir);
    if (!rc && take_changes(h, &text) && (rc = replace_file(dir, &text))) {
        pthread_mutex_lock(&h->lock);
        h->changed = true;
        pthread_mutex_unlock(&h->lock);
    }
    sbuf_free(&text);
    return rc;
}
