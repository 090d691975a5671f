// See omissions.h.
#include "tools/cli/omissions.h"

#include <errno.h>
#include <inttypes.h>

#include "engine/base/must.h"

static void report(struct cli *c, bool fails, const char *topic, int32_t partition, int64_t from,
                   int64_t next, const char *why)
{
    char text[512];
    (void)snprintf(text, sizeof(text), "%s-%d: offsets %" PRId64 " to %" PRId64 " are left out: %s", topic,
                   partition, from, next - 1, why);
    if (fails)
        cli_error(c, "%s", text);
    else
        cli_warn("%s", text);
}

// ---- deleted records ------------------------------------------------------------------------------------------------------
#define DELETED "retention or a trim deleted them before they were read"

static void fail_deleted(void *arg, const struct reader_part *p, int64_t next)
{
    report(arg, true, p->topic, p->partition, p->at, next, DELETED);
}

static void warn_deleted(void *arg, const struct reader_part *p, int64_t next)
{
    report(arg, false, p->topic, p->partition, p->at, next, DELETED);
}

void omissions_watch(struct cli *c, struct reader *r, bool fails)
{
    r->deleted = fails ? fail_deleted : warn_deleted;
    r->deleted_arg = c;
}

// ---- open transactions ----------------------------------------------------------------------------------------------------
struct search {
    struct reader reader;
    bool *hides;   // by part: the last search met more than the records of open transactions
    bool *settled; // by part: an earlier search met nothing else, so it is not read again
};

// One record that may be committed is enough, so the partition's search ends.
static void stop_at_hidden(void *arg, const struct reader_part *p, int64_t next)
{
    struct search *s = arg;
    struct reader_part *part = &s->reader.parts[p - s->reader.parts];
    (void)next;
    s->hides[p - s->reader.parts] = true;
    part->until = part->at;
}

static bool note_batch(void *arg, const struct reader_part *p, const uint8_t *batch,
                       const struct batch_info *b)
{
    (void)batch;
    if (b->base_offset < p->until && (!batch_info_is_transactional(b) || batch_info_is_control(b)))
        stop_at_hidden(arg, p, 0);
    return false;
}

// Lowers `ends` to the last stable offsets, and searches what lies above them in the unsettled partitions. Returns how many partitions
// hide records, or -errno.
static int find_hidden(struct cli *c, struct search *s, struct client_part *ends, const int64_t *written)
{
    uint32_t n = s->reader.parts_n;
    int hiding = 0;
    int rc = client_list_offsets(c->client, ends, n, true);
    if (rc)
        return rc;
    for (uint32_t i = 0; i < n; i++) {
        ends[i].offset = SL_MIN(ends[i].offset, written[i]);
        s->reader.parts[i] =
            (struct reader_part){.topic = ends[i].topic,
                                 .partition = ends[i].partition,
                                 .at = ends[i].offset,
                                 .until = s->settled[i] || ends[i].error ? ends[i].offset : written[i]};
        s->hides[i] = false;
    }
    rc = reader_run(&s->reader);
    for (uint32_t i = 0; i < n; i++) {
        s->hides[i] |= s->reader.parts[i].at < s->reader.parts[i].until; // it could not be read
        s->settled[i] = !s->hides[i];
        hiding += s->hides[i];
    }
    return rc && rc != -EBADMSG ? rc : hiding;
}

int omissions_committed_ends(struct cli *c, struct client_part *ends, uint32_t n, bool fails)
{
    int64_t *written = must_array(&c->arena, n, sizeof(*written));
    struct search s = {.hides = must_array(&c->arena, n, sizeof(*s.hides)),
                       .settled = must_array(&c->arena, n, sizeof(*s.settled))};
    s.reader = (struct reader){.client = c->client,
                               .parts = must_array(&c->arena, n, sizeof(*s.reader.parts)),
                               .parts_n = n,
                               .take_batch = note_batch,
                               .arg = &s,
                               .deleted = stop_at_hidden,
                               .deleted_arg = &s};
    for (uint32_t i = 0; i < n; i++)
        ends[i].time = CLIENT_LATEST;
    // This end first: what is written between the two requests must not look hidden.
    int rc = client_list_offsets(c->client, ends, n, false);
    for (uint32_t i = 0; i < n && !rc; i++) {
        if (ends[i].error)
            return 0;
        written[i] = ends[i].offset;
    }
    uint64_t deadline = client_deadline(c->client);
    for (uint32_t tries = 0; !rc && (rc = find_hidden(c, &s, ends, written)) > 0; tries++) {
        if (!fails || !client_pause(c->client, tries, deadline))
            break;
        if (!tries)
            cli_note(c, "waiting for open transactions to end, for up to --timeout");
        rc = 0;
    }
    for (uint32_t i = 0; i < n && rc > 0; i++)
        if (s.hides[i])
            report(c, fails, ends[i].topic, ends[i].partition, ends[i].offset, written[i],
                   "an open transaction begins there, and hides the committed records after it; `sluice "
                   "transaction list` shows it");
    return SL_MIN(rc, 0);
}
