// Reads and writes sluice.incarnation, and decides from it how a restarted broker registers. incarnation.h has the format and the terms.
//
// The decision compares the stored *place* (the directory's inode and device, and the kernel's boot id) with the present one:
// - Same directory and no reboot: the broker may keep its incarnation id, and then need not wait for its old session to expire.
// - Same directory after a reboot: it takes a new id, but names its last broker epoch, which tells the controller that no record is lost.
// - A copied directory: it takes a new id, and names a previous epoch only after a clean shutdown.
//
// If the file is corrupt, or records a loss, the broker names no previous epoch, and so registers as one that may have lost records. I/O
// errors on the file are returned to the caller.
#include "engine/meta/node/incarnation.h"

#include "engine/base/canary.h"
#include "engine/base/file_names.h"
#include "engine/base/log.h"
#include "engine/base/path_sizes.h"
#include "engine/io/fiber.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#define BOOT_ID_LETTERS "0123456789abcdef-"
// The random bytes at the start of an id. The rest may be inherited from the predecessor.
enum { OWN_BYTES = 4 };

size_t incarnation_print(const struct incarnation *x, char out[INCARNATION_TEXT_MAX])
{
    char id[SL_UUID_TEXT_LEN + 1];
    sl_uuid_to_text(&x->id, id);
    return (size_t)snprintf(out, INCARNATION_TEXT_MAX, "1 %s %" PRId64 " %d %" PRIu64 " %" PRIu64 " %s\n", id,
                            x->previous_epoch, x->whole, x->place.inode, x->place.device, x->place.boot);
}

static void take_boot_id(struct incarnation_place *p, const char *text)
{
    size_t n = SL_MIN(strspn(text, BOOT_ID_LETTERS), sizeof(p->boot) - 1);
    memset(p->boot, 0, sizeof(p->boot));
    memcpy(p->boot, n ? text : "-", n ? n : 1);
}

// The text is valid only if printing the parsed values gives exactly the same text.
int incarnation_parse(const char *text, struct incarnation *out)
{
    char again[INCARNATION_TEXT_MAX], *at;
    if (strlen(text) < 2 + SL_UUID_TEXT_LEN || sl_uuid_from_text(text + 2, SL_UUID_TEXT_LEN, &out->id))
        return -EBADMSG;
    out->previous_epoch = strtoll(text + 2 + SL_UUID_TEXT_LEN, &at, 10);
    out->whole = strtol(at, &at, 10) != 0;
    out->place.inode = strtoull(at, &at, 10);
    out->place.device = strtoull(at, &at, 10);
    take_boot_id(&out->place, at + (*at == ' '));
    incarnation_print(out, again);
    return strcmp(text, again) == 0 ? 0 : -EBADMSG;
}

// Returns whether this directory has every record of the incarnation `last`. A directory with another inode is a copy, which may have
// been taken at any time: only the record of a clean shutdown vouches for a copy.
static bool has_all_of(const struct incarnation *last, const struct incarnation_place *here)
{
    return last->whole && !sl_uuid_is_zero(&last->id) && last->place.inode == here->inode;
}

void incarnation_inherit(struct incarnation *next, const struct incarnation *last)
{
    if (has_all_of(last, &next->place))
        memcpy(next->id.b + OWN_BYTES, last->id.b, sizeof(last->id.b) - OWN_BYTES);
}

bool incarnation_descends(const struct sl_uuid *id, const struct sl_uuid *from)
{
    for (size_t at = OWN_BYTES; at < sizeof(id->b) && !SL_CANARY(LATE_LIFE_UNKNOWN); at += OWN_BYTES)
        if (!memcmp(id->b + at, from->b, sizeof(id->b) - at))
            return !sl_uuid_eq(id, from);
    return false;
}

struct incarnation incarnation_next(const struct incarnation *last, const struct incarnation_place *here,
                                    const struct meta_broker *registered, int64_t clean_epoch)
{
    struct incarnation next = {
        .previous_epoch = last->whole ? clean_epoch : -1, .whole = true, .place = *here};
    // Without an id, the file only holds the epoch that incarnation_keep_clean_epoch has saved.
    if (last->whole && sl_uuid_is_zero(&last->id) && last->place.inode == here->inode)
        next.previous_epoch = SL_MAX(clean_epoch, last->previous_epoch);
    if (!has_all_of(last, here))
        return next;
    if (!registered || (!sl_uuid_eq(&registered->incarnation, &last->id) && !SL_CANARY(OLD_RUN_TRUSTED))) {
        next.previous_epoch = SL_MAX(clean_epoch, last->previous_epoch);
        return next;
    }
    next.previous_epoch = registered->epoch;
    // On the same running kernel, holding the directory's lock proves that the last run is over. A cloned machine has no such proof.
    bool same_kernel = last->place.device == here->device && !strcmp(last->place.boot, here->boot);
    if ((same_kernel || SL_CANARY(CLONE_REGISTERS)) && !registered->shutting_down)
        next.id = last->id;
    return next;
}

static int find_place(const char *dir, struct incarnation_place *here)
{
    struct io_stat st = {0};
    char text[sizeof(here->boot)] = "";
    io_file f = fio_open("/proc/sys/kernel/random/boot_id", IO_RDONLY, 0);
    if (f >= 0) {
        (void)fio_read_once(f, text, sizeof(text) - 1, 0);
        (void)fio_close(f);
    }
    take_boot_id(here, text);
    int rc = fio_stat(dir, &st);
    here->inode = st.inode;
    here->device = st.device;
    return rc;
}

int incarnation_load(const char *dir, struct incarnation *last, struct incarnation_place *here)
{
    char path[SL_PATH_BYTES];
    uint8_t *text = NULL;
    size_t n;
    int rc = find_place(dir, here);
    if (rc)
        return rc;
    snprintf(path, sizeof(path), "%s/" INCARNATION_FILE, dir);
    rc = fio_read_file(path, INCARNATION_TEXT_MAX, &text, &n);
    if (!rc)
        rc = incarnation_parse((const char *)text, last);
    free(text);
    if (rc != -ENOENT && rc != -EBADMSG && rc != -EFBIG)
        return rc;
    if (rc != -ENOENT)
        sl_log(SL_WARN, "node", "%s is damaged: the broker registers as one that may have lost records",
               path);
    *last = (struct incarnation){.previous_epoch = -1, .whole = rc == -ENOENT, .place = *here};
    return 0;
}

int incarnation_store(const char *dir, const struct incarnation *x)
{
    char path[SL_PATH_BYTES], text[INCARNATION_TEXT_MAX];
    snprintf(path, sizeof(path), "%s/" INCARNATION_FILE, dir);
    size_t n = incarnation_print(x, text);
    return fio_write_file(path, text, n);
}

void incarnation_keep_clean_epoch(const char *dir, int64_t clean_epoch)
{
    struct incarnation last;
    struct incarnation_place here;
    if (clean_epoch < 0 || incarnation_load(dir, &last, &here) || !last.whole || !sl_uuid_is_zero(&last.id))
        return;
    last.previous_epoch = clean_epoch;
    last.place = here;
    (void)incarnation_store(dir, &last); // after a failure, a crash only makes the replicas catch up
}
