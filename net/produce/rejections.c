// See rejections.h.
#include "net/produce/rejections.h"

#include "engine/base/hash.h"
#include "engine/base/time_units.h"
#include "engine/shard/health/recent_failures.h"
#include "net/monitoring/log_quota.h"
#include "net/net_private.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { QUOTED_MAX = 320, TEXT_MAX = 4 * QUOTED_MAX + 256 }; // a legal topic name fits whole
SL_STATIC_ASSERT(TEXT_MAX + 128 < SL_LOG_LINE_MAX, "long names must not push other fields out of the line");

struct channel {
    enum sl_log_level level;
    struct log_quota quota;
    char text[TEXT_MAX]; // of the next line
    uint64_t conn;       // whose that is
};

struct rejections {
    struct channel routine, warnings;
    uint64_t uncounted; // batches that recent_failures does not have yet, and the error of the latest
    int16_t latest;
};

// Clients recover from these by themselves. Gaps in sequences follow any failed batch, and fencing any restart of an application.
static bool is_routine(int16_t error)
{
    if (error == KERR_CORRUPT_MESSAGE || error == KERR_KAFKA_STORAGE_ERROR)
        return false;
    return kerr_retriable(error) || error == KERR_OUT_OF_ORDER_SEQUENCE_NUMBER ||
           error == KERR_INVALID_PRODUCER_EPOCH;
}

static const char *quote(struct kp_str s, char out[QUOTED_MAX])
{
    static const char HEX[] = "0123456789abcdef";
    char *at = out;
    int32_t i = 0;
    *at++ = '"';
    for (; i < s.n && at < out + QUOTED_MAX - sizeof("\\xff...\""); i++) {
        uint8_t c = (uint8_t)s.p[i];
        if (c >= ' ' && c <= '~' && c != '"' && c != '\\') {
            *at++ = (char)c;
            continue;
        }
        *at++ = '\\';
        *at++ = 'x';
        *at++ = HEX[c >> 4];
        *at++ = HEX[c & 15];
    }
    (void)snprintf(at, (size_t)(out + QUOTED_MAX - at), "%s\"", i < s.n ? "..." : "");
    return out;
}

static void format(const struct req *r, const struct rejection *x, char text[TEXT_MAX])
{
    char cause[QUOTED_MAX], topic[QUOTED_MAX], client[QUOTED_MAX], user[QUOTED_MAX];
    if (x->topic.n < 0)
        sl_uuid_to_text(x->topic_id, topic);
    else
        quote(x->topic, topic);
    (void)snprintf(
        text, TEXT_MAX, "error=%s cause=%s %s=%s partition=%d bytes=%d client_id=%s user=%s address=%s",
        kerr_name(x->error), quote(x->cause.n > 0 ? x->cause : kp_str_of(kerr_text(x->error)), cause),
        x->topic.n < 0 ? "topic_id" : "topic", topic, x->partition, SL_MAX(x->bytes, 0),
        quote(kp_str_of(r->client), client), quote(kp_str_of(r->conn->user), user), r->conn->peer);
}

static void write_line(struct channel *ch)
{
    sl_log(ch->level, "net", "produce rejected %s suppressed=%llu", ch->text,
           (unsigned long long)ch->quota.suppressed);
    ch->quota.suppressed = 0;
}

static void note_line(struct conn *c, uint64_t now)
{
    c->rejected_since = now + LOG_QUOTA_YIELD_S * SECOND;
}

static struct log_event event_of(const struct req *r, const struct rejection *x)
{
    const struct conn *c = r->conn;
    uint64_t source = sl_hash64(c->user, strlen(c->user), sl_hash64(c->peer, strlen(c->peer), 0));
    uint64_t key = sl_hash64(r->client, strlen(r->client), sl_hash_pair(source, (uint16_t)x->error));
    key = x->topic.n < 0 ? sl_hash_pair(key, sl_uuid_hash(x->topic_id))
                         : sl_hash64(x->topic.p, (size_t)SL_MIN(x->topic.n, (int32_t)QUOTED_MAX), key);
    return (struct log_event){.key = key, .source = source, .waiting_since = c->rejected_since};
}

static void report_count(struct net *n)
{
    struct rejections *all = n->rejections;
    char cause[RECENT_CAUSE_MAX];
    if (!all->uncounted)
        return;
    (void)snprintf(
        cause, sizeof(cause),
        "got %s. Search the broker's log for `produce rejected`, which has the topic and the client",
        kerr_name(all->latest));
    recent_failures_add(n->cfg.health, RECENT_REJECTED_BATCHES, reactor_now(n->r), all->uncounted, cause);
    all->uncounted = 0;
}

void rejections_note(struct req *r, const struct rejection *x)
{
    struct net *n = r->net;
    uint64_t now = reactor_now(n->r);
    if (!n->rejections) {
        n->rejections = calloc(1, sizeof(*n->rejections));
        if (!n->rejections)
            return;
        n->rejections->routine.level = SL_INFO;
        n->rejections->warnings.level = SL_WARN;
    }
    struct rejections *all = n->rejections;
    struct channel *ch = is_routine(x->error) || (x->error == KERR_MESSAGE_TOO_LARGE && x->may_be_split)
                             ? &all->routine
                             : &all->warnings;
    if (ch == &all->warnings && x->error != KERR_KAFKA_STORAGE_ERROR) { // refused_writes.h reports that
        all->uncounted++;
        all->latest = x->error;
    }
    if (!sl_log_enabled(ch->level))
        return;
    if (!r->conn->rejected_since)
        r->conn->rejected_since = now;
    const struct log_event e = event_of(r, x);
    enum log_quota_result result = log_quota_offer(&ch->quota, &e, now);
    if (result == LOG_QUOTA_DROP)
        return;
    format(r, x, ch->text);
    ch->conn = r->conn->id;
    if (result == LOG_QUOTA_KEEP)
        return;
    write_line(ch);
    note_line(r->conn, now);
    report_count(n);
}

static void write_candidate(struct net *n, struct channel *ch)
{
    if (!log_quota_candidate_is_due(&ch->quota, reactor_now(n->r)))
        return;
    write_line(ch);
    list_foreach(node, &n->conns)
    {
        struct conn *c = list_entry(node, struct conn, node);
        if (c->id == ch->conn)
            note_line(c, reactor_now(n->r));
    }
}

void rejections_tick(struct net *n)
{
    if (!n->rejections)
        return;
    write_candidate(n, &n->rejections->routine);
    write_candidate(n, &n->rejections->warnings);
    report_count(n);
}

void rejections_destroy(struct net *n)
{
    free(n->rejections);
}
