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
    bool *hides;      // by part: the last search met more than the records of open transactions
    bool *settled;    // by part: an earlier search met nothing else, so it is not read again
    int64_t *written; // by part: the high watermark at the beginning
    int64_t *wanted;  // by part: the records below it count; at most `written`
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

// Sets `ends` to the last stable offsets, at most `wanted`, and searches what lies above them in the unsettled partitions. The search goes
// up to `written`, since a wanted record's marker may lie beyond `wanted`. Returns how many partitions hide records, or -errno.
static int find_hidden(struct cli *c, struct search *s, struct client_part *ends)
{
    uint32_t n = s->reader.parts_n;
    int hiding = 0;
    int rc = client_list_offsets(c->client, ends, n, true);
    if (rc)
        return rc;
    for (uint32_t i = 0; i < n; i++) {
        bool known = s->settled[i] || ends[i].error || ends[i].offset >= s->wanted[i];
        ends[i].offset = SL_MIN(ends[i].offset, s->wanted[i]);
        s->reader.parts[i] = (struct reader_part){.topic = ends[i].topic,
                                                  .partition = ends[i].partition,
                                                  .at = ends[i].offset,
                                                  .until = known ? ends[i].offset : s->written[i]};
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

// Notes where the partitions end. That comes first: what is written before the stable offsets are listed must not look hidden.
static int begin_search(struct cli *c, struct search *s, struct client_part *ends, uint32_t n)
{
    *s = (struct search){.hides = must_array(&c->arena, n, sizeof(*s->hides)),
                         .settled = must_array(&c->arena, n, sizeof(*s->settled)),
                         .written = must_array(&c->arena, n, sizeof(*s->written)),
                         .wanted = must_array(&c->arena, n, sizeof(*s->wanted))};
    s->reader = (struct reader){.client = c->client,
                                .parts = must_array(&c->arena, n, sizeof(*s->reader.parts)),
                                .parts_n = n,
                                .take_batch = note_batch,
                                .arg = s,
                                .deleted = stop_at_hidden,
                                .deleted_arg = s};
    for (uint32_t i = 0; i < n; i++)
        ends[i].time = CLIENT_LATEST;
    int rc = client_list_offsets(c->client, ends, n, false);
    for (uint32_t i = 0; i < n; i++)
        s->wanted[i] = s->written[i] = ends[i].offset;
    return rc;
}

// Waits until nothing is hidden, or reports what is. `stop` ends the wait without a report.
static int await_transactions(struct cli *c, struct search *s, struct client_part *ends, const bool *stop)
{
    uint64_t deadline = client_deadline(c->client);
    int rc;
    for (uint32_t tries = 0; (rc = find_hidden(c, s, ends)) > 0; tries++) {
        if (*stop)
            return 0;
        if (!client_pause(c->client, tries, deadline))
            break;
        if (!tries)
            cli_note(c, "waiting for open transactions to end, for up to --timeout");
    }
    for (uint32_t i = 0; i < s->reader.parts_n && rc > 0; i++)
        if (s->hides[i])
            report(c, true, ends[i].topic, ends[i].partition, ends[i].offset, s->wanted[i],
                   "an open transaction begins there, and hides the committed records after it; `sluice "
                   "transaction list` shows it");
    return SL_MIN(rc, 0);
}

static const struct client_part *first_refused(const struct client_part *ends, uint32_t n)
{
    for (uint32_t i = 0; i < n; i++)
        if (ends[i].error)
            return &ends[i];
    return NULL;
}

int omissions_committed_ends(struct cli *c, struct client_part *ends, uint32_t n)
{
    struct search s;
    int rc = begin_search(c, &s, ends, n);
    return rc || first_refused(ends, n) ? rc : await_transactions(c, &s, ends, &(bool){false});
}

static int check_listed(struct cli *c, int rc, const struct client_part *ends, uint32_t n)
{
    const struct client_part *p = rc ? NULL : first_refused(ends, n);
    return p ? client_fail(c->client, -EPROTO, "%s-%d: %s: %s", p->topic, p->partition, kerr_name(p->error),
                           kerr_text(p->error))
             : rc;
}

int omissions_read_to_ends(struct cli *c, struct reader *r)
{
    uint32_t n = r->parts_n;
    struct search s;
    bool held = false;
    if (!r->committed)
        return reader_run(r);
    struct client_part *ends = must_array(&c->arena, n, sizeof(*ends));
    for (uint32_t i = 0; i < n; i++)
        ends[i] = (struct client_part){.topic = r->parts[i].topic, .partition = r->parts[i].partition};
    int rc = check_listed(c, begin_search(c, &s, ends, n), ends, n);
    rc = rc ? rc : check_listed(c, client_list_offsets(c->client, ends, n, true), ends, n);
    for (uint32_t i = 0; i < n && !rc; i++) {
        struct reader_part *p = &r->parts[i];
        int64_t stable = SL_MAX(ends[i].offset, p->at);
        // An end that is not written yet is waited for, as without transactions.
        bool behind = stable < p->until && p->until <= s.written[i];
        s.wanted[i] = behind ? p->until : 0;
        p->until = behind ? stable : p->until;
        held |= behind;
    }
    // What is stable comes first: it may be all that the reader wants.
    rc = rc ? rc : reader_run(r);
    if (rc || r->stop || !held)
        return rc;
    rc = check_listed(c, await_transactions(c, &s, ends, &r->stop), ends, n);
    for (uint32_t i = 0; i < n && !rc; i++) {
        struct reader_part *p = &r->parts[i];
        p->at = SL_MIN(p->at, p->until); // the last batch may have led beyond it
        p->until = SL_MAX(p->until, ends[i].offset);
    }
    return rc ? rc : reader_run(r);
}
