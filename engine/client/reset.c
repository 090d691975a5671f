#include "engine/client/reset.h"

#include <errno.h>
#include <string.h>

#include "engine/base/kerr.h"
#include "engine/base/must.h"
#include "engine/base/sort.h"

int reset_compare(const void *x, const void *y)
{
    const struct client_part *a = x, *b = y;
    int c = strcmp(a->topic, b->topic);
    return c ? c : (a->partition > b->partition) - (a->partition < b->partition);
}

int64_t reset_committed(const struct reset *r, const struct client_part *p)
{
    const struct client_part *found =
        r->committed_n ? bsearch(p, r->committed, r->committed_n, sizeof(*p), reset_compare) : NULL;
    return found && found->offset >= 0 ? found->offset : -1;
}

static int refused(struct reset *r, const char *topic, int32_t partition, int16_t error)
{
    return client_fail(r->client, error == KERR_UNKNOWN_TOPIC_OR_PARTITION ? -ENOENT : -EPROTO,
                       "partition %d of topic %s: %s: %s", partition, topic, kerr_name(error),
                       kerr_text(error));
}

int reset_choose(struct reset *r, const char *topic)
{
    const char **names = must_array(r->arena, r->committed_n + 1, sizeof(*names));
    uint32_t n = 0;
    size_t all = 0;
    if (topic)
        names[n++] = topic;
    for (uint32_t i = 0; !topic && i < r->committed_n; i++)
        if (!n || strcmp(names[n - 1], r->committed[i].topic) != 0)
            names[n++] = r->committed[i].topic;
    int rc = n ? client_learn_topics(r->client, names, n) : 0;
    for (uint32_t i = 0; i < n && !rc; i++) {
        const struct client_topic *t = client_topic(r->client, names[i]);
        if (!t || t->error)
            rc = refused(r, names[i], 0, t ? t->error : KERR_UNKNOWN_TOPIC_OR_PARTITION);
        else
            all += (size_t)t->parts_n;
    }
    r->parts = must_array(r->arena, all, sizeof(*r->parts));
    r->parts_n = 0;
    for (uint32_t i = 0; i < n && !rc; i++)
        for (int32_t p = 0, count = client_topic(r->client, names[i])->parts_n; p < count; p++)
            r->parts[r->parts_n++] = (struct client_part){.topic = names[i], .partition = p};
    return rc;
}

// *out: the partitions with their offsets at that time.
static int list(struct reset *r, int64_t time, struct client_part **out)
{
    struct client_part *p = *out = must_array(r->arena, r->parts_n, sizeof(*p));
    for (uint32_t i = 0; i < r->parts_n; i++)
        p[i] = (struct client_part){
            .topic = r->parts[i].topic, .partition = r->parts[i].partition, .time = time};
    int rc = client_list_offsets(r->client, p, r->parts_n, false);
    for (uint32_t i = 0; i < r->parts_n && !rc; i++)
        if (p[i].error)
            rc = refused(r, p[i].topic, p[i].partition, p[i].error);
    return rc;
}

static int check_range(struct reset *r, enum reset_kind kind, int64_t n, const struct client_part *end)
{
    int64_t highest = 0;
    for (uint32_t i = 0; i < r->parts_n; i++) {
        highest = SL_MAX(highest, end[i].offset);
        if (kind == RESET_EACH && r->parts[i].offset > end[i].offset)
            return client_fail(
                r->client, -ERANGE, "offset %lld is beyond the end of partition %d of %s, which is %lld",
                (long long)r->parts[i].offset, end[i].partition, end[i].topic, (long long)end[i].offset);
    }
    if (kind != RESET_OFFSET || n <= highest)
        return 0;
    return client_fail(r->client, -ERANGE,
                       "this offset is beyond the end of every partition (the highest end offset is %lld)",
                       (long long)highest);
}

static void keep_committed(struct reset *r)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < r->parts_n; i++)
        if (reset_committed(r, &r->parts[i]) >= 0)
            r->parts[kept++] = r->parts[i];
    r->parts_n = kept;
}

int reset_place(struct reset *r, enum reset_kind kind, int64_t n)
{
    struct client_part *begin = NULL, *end = NULL, *timed = NULL;
    if (kind == RESET_SHIFT)
        keep_committed(r);
    if (!r->parts_n)
        return 0;
    sl_sort(r->parts, r->parts_n, sizeof(*r->parts), reset_compare);
    // The end comes before the time, so that a record which is written between the two requests is not skipped.
    int rc = list(r, CLIENT_EARLIEST, &begin);
    rc = rc ? rc : list(r, CLIENT_LATEST, &end);
    r->begins = begin;
    r->ends = end;
    rc = rc || r->adjusted ? rc : check_range(r, kind, n, end);
    rc = rc || kind != RESET_TIME ? rc : list(r, n, &timed);
    for (uint32_t i = 0; i < r->parts_n && !rc; i++) {
        struct client_part *p = &r->parts[i];
        int64_t wanted = end[i].offset, was = reset_committed(r, p);
        if (kind == RESET_START)
            wanted = begin[i].offset;
        else if (kind == RESET_OFFSET)
            wanted = n;
        else if (kind == RESET_EACH)
            wanted = p->offset;
        else if (kind == RESET_SHIFT)
            wanted = was + SL_MIN(n, INT64_MAX - was);
        else if (timed)
            wanted = SL_MIN(timed[i].offset, end[i].offset);
        int64_t at = timed && wanted < 0 ? end[i].offset : SL_MAX(wanted, begin[i].offset);
        p->offset = SL_MIN(at, end[i].offset);
        if (kind == RESET_CURRENT && was >= 0)
            p->offset = was;
        else if (r->adjusted && p->offset != wanted)
            r->adjusted(r, p, wanted);
    }
    return rc;
}
