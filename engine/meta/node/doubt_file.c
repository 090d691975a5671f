// Reads and writes sluice.doubt, the text file in which a cluster node lists its *doubts*: mostly logs that may have lost records.
// doubt_file.h has the format.
//
// The file is always read and replaced whole, and is removed when the list is empty. If it is malformed or too large, the load logs a
// warning and assumes the worst, that every log may be short. I/O errors are returned to the caller.
#include "engine/meta/node/doubt_file.h"

#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/base/path_sizes.h"
#include "engine/io/fiber.h"
#include "engine/log/format/textfiles.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

// The longest line, the largest file, and the number of fields in a line.
enum { LINE_BYTES = 400, FILE_BYTES = 256 << 20, FIELDS = 4 };

// Indexed by enum doubt_kind.
static const char *const KINDS[DOUBT_KINDS] = {"short", "at", "give-up", "unsynced", "partial"};

void doubts_add(struct doubts *list, const struct doubt *d)
{
    MUST_ROOM(list->v, list->n, list->cap);
    list->v[list->n] = *d;
    list->v[list->n++].topic = d->topic ? must_have(strdup(d->topic)) : NULL;
}

void doubts_free(struct doubts *list)
{
    for (uint32_t i = 0; i < list->n; i++)
        free((char *)list->v[i].topic);
    free(list->v);
    *list = (struct doubts){0};
}

void doubts_print(const struct doubts *list, struct sbuf *out)
{
    sbuf_puts(out, "1\n");
    for (uint32_t i = 0; i < list->n; i++) {
        const struct doubt *d = &list->v[i];
        char dir[SL_UUID_TEXT_LEN + 1] = "*", id[SL_UUID_TEXT_LEN + 1];
        if (!sl_uuid_is_zero(&d->dir))
            sl_uuid_to_text(&d->dir, dir);
        sl_uuid_to_text(&d->topic_id, id);
        sbuf_printf(out, "%s %s ", KINDS[d->kind], dir);
        if (!sl_uuid_is_zero(&d->topic_id))
            sbuf_printf(out, "id:%s %d\n", id, d->partition);
        else if (d->topic)
            sbuf_printf(out, "name:%s %d\n", d->topic, d->partition);
        else
            sbuf_puts(out, "* 0\n");
    }
    if (out->failed)
        sl_panic("out of memory");
}

static bool parse_id(const char *text, struct sl_uuid *out)
{
    return !sl_uuid_from_text(text, strlen(text), out) && !sl_uuid_is_zero(out);
}

// Parses the TOPIC field. d->topic then points into `text`.
static bool parse_topic(const char *text, struct doubt *d)
{
    if (!strncmp(text, "id:", strlen("id:")))
        return parse_id(text + strlen("id:"), &d->topic_id);
    if (strncmp(text, "name:", strlen("name:")) != 0)
        return !strcmp(text, "*");
    d->topic = text + strlen("name:");
    return topic_name_ok(d->topic, strlen(d->topic));
}

// Splits `line` in place, and fills the zeroed `d`. Returns false if the line is malformed.
static bool parse_line(char *line, struct doubt *d)
{
    char *field[FIELDS], *end = NULL;
    for (int i = 0; i < FIELDS; i++) {
        field[i] = strsep(&line, " ");
        if (!field[i])
            return false;
    }
    while (d->kind < DOUBT_KINDS && strcmp(field[0], KINDS[d->kind]) != 0)
        d->kind++;
    long partition = strtol(field[3], &end, 10);
    if (line || d->kind == DOUBT_KINDS || end == field[3] || *end || partition < 0 || partition > INT32_MAX)
        return false;
    d->partition = (int32_t)partition;
    return (!strcmp(field[1], "*") || parse_id(field[1], &d->dir)) && parse_topic(field[2], d);
}

int doubts_parse(const char *text, struct doubts *list)
{
    if (strncmp(text, "1\n", 2) != 0)
        return -EBADMSG;
    for (const char *at = text + 2; *at;) {
        char line[LINE_BYTES];
        struct doubt d = {0};
        size_t n = strcspn(at, "\n");
        if (n >= sizeof(line) || !at[n])
            return -EBADMSG;
        memcpy(line, at, n);
        line[n] = 0;
        if (!parse_line(line, &d))
            return -EBADMSG;
        doubts_add(list, &d);
        at += n + 1;
    }
    return 0;
}

int doubts_load(const char *dir, struct doubts *list)
{
    char path[SL_PATH_BYTES];
    uint8_t *text = NULL;
    size_t n = 0;
    snprintf(path, sizeof(path), "%s/" DOUBT_FILE_NAME, dir);
    int rc = fio_read_file(path, FILE_BYTES, &text, &n);
    if (!rc)
        rc = strlen((const char *)text) == n ? doubts_parse((const char *)text, list) : -EBADMSG;
    free(text);
    if (rc != -EBADMSG && rc != -EFBIG)
        return rc == -ENOENT ? 0 : rc;
    sl_log(SL_WARN, "node", "%s is damaged: every replica on this node counts as incomplete", path);
    doubts_free(list);
    doubts_add(list, &(struct doubt){.kind = DOUBT_SHORT});
    return 0;
}

int doubts_store(const char *dir, const struct doubts *list)
{
    char path[SL_PATH_BYTES];
    snprintf(path, sizeof(path), "%s/" DOUBT_FILE_NAME, dir);
    if (!list->n) {
        int rc = fio_unlink(path, false);
        return rc && rc != -ENOENT ? rc : fio_sync_dir(dir);
    }
    struct sbuf text;
    sbuf_init(&text);
    doubts_print(list, &text);
    int rc = fio_write_file(path, text.data, text.len);
    sbuf_free(&text);
    return rc;
}
