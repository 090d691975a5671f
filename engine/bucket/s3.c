// The S3 driver uses PutObject, GetObject with a range, ListObjectsV2 and DeleteObject. Each thread has its
// own connection.
//
// The payload is not signed, but its Content-MD5 is: all servers check that, and not all check a SHA-256. A get that breaks off goes on
// where it was, since objects never change. A put is repeated only while its first piece is still in memory.
#include "engine/base/base64.h"
#include "engine/base/log.h"
#include "engine/bucket/s3.h"
#include "engine/http/session.h"

#include <errno.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <time.h>

#define PAYLOAD "UNSIGNED-PAYLOAD"

enum {
    ATTEMPTS = 4,
    TIMEOUTS = 3,
    CONNECT_MS = 10000,
    HEADERS_MAX = 12,
    ERROR_MAX = 64 << 10,
    LISTING_MAX = 16 << 20
};

static const struct {
    const char *method, *name;
    uint32_t silence_s; // doubled after each timeout
} operations[] = {
    [JOB_GET] = {"GET", "get", 2},
    [JOB_PUT] = {"PUT", "put", 60},
    [JOB_LIST] = {"GET", "list", 0}, // a setting
    [JOB_DELETE] = {"DELETE", "delete", 4},
};

// A job, over all its attempts.
struct call {
    struct s3 *s3;
    struct job *job;
    struct http_session *session;
    struct sbuf path, query, url;
    struct s3_keys keys;
    uint64_t delivered;
    uint32_t timeouts;
};

struct attempt {
    struct call *call;
    struct http_exchange x;
    struct sbuf lines[HEADERS_MAX];
    const char *headers[HEADERS_MAX + 1];
    size_t header_count;
    const uint8_t *piece; // what is left of it
    size_t piece_n;
    bool expects_continue;
    // Of the response.
    enum { RANGE_MISSING, RANGE_RIGHT, RANGE_SHORT, RANGE_WRONG } range;
    bool too_long;
    char region[S3_REGION_MAX];
    struct sbuf body; // unless it is the object's
};

// ---- the request --------------------------------------------------------------------------------------------------------
static bool make_url(struct call *c)
{
    const struct s3_address *a = &c->s3->address;
    const struct job *j = c->job;
    bool list = j->kind == JOB_LIST;
    sbuf_printf(&c->path, "%s%s", a->path, list && *a->path ? "" : "/");
    if (list && j->cursor.len) {
        sbuf_puts(&c->query, "continuation-token=");
        s3_encode(&c->query, j->cursor.data, false);
        sbuf_putc(&c->query, '&');
    }
    if (list) // encoded, since somebody else's key may have characters that XML forbids
        sbuf_puts(&c->query, "encoding-type=url&list-type=2&prefix=");
    s3_encode(list ? &c->query : &c->path, a->prefix, !list);
    s3_encode(list ? &c->query : &c->path, j->key, !list);
    if (list && !j->cursor.len && *j->after) {
        sbuf_puts(&c->query, "&start-after=");
        s3_encode(&c->query, a->prefix, false);
        s3_encode(&c->query, j->key, false);
        s3_encode(&c->query, j->after, false);
    }
    sbuf_printf(&c->url, "%s://%s%s%s%s", a->scheme, a->host, sbuf_cstr(&c->path), list ? "?" : "",
                sbuf_cstr(&c->query));
    return !c->path.failed && !c->query.failed && !c->url.failed;
}

static struct sbuf *new_header(struct attempt *t)
{
    SL_ASSERT(t->header_count < HEADERS_MAX);
    return &t->lines[t->header_count++];
}

static bool list_headers(struct attempt *t)
{
    bool ok = true;
    for (size_t i = 0; i < t->header_count; i++) {
        t->headers[i] = t->lines[i].data;
        ok &= !t->lines[i].failed;
    }
    return ok;
}

static bool make_headers(struct attempt *t)
{
    const struct call *c = t->call;
    const struct job *j = c->job;
    char now[20];
    struct tm tm;
    strftime(now, sizeof(now), "%Y%m%dT%H%M%SZ", gmtime_r(&(time_t){time(NULL)}, &tm));
    if (j->kind == JOB_PUT) {
        struct sbuf *line = new_header(t);
        sbuf_puts(line, "content-md5:");
        base64_put(line, j->md5, sizeof(j->md5));
    }
    sbuf_printf(new_header(t), "host:%s", c->s3->address.host);
    sbuf_puts(new_header(t), "x-amz-content-sha256:" PAYLOAD);
    sbuf_printf(new_header(t), "x-amz-date:%s", now);
    if (*c->keys.token)
        sbuf_printf(new_header(t), "x-amz-security-token:%s", c->keys.token);
    if (j->kind == JOB_PUT && *c->s3->address.sse)
        sbuf_printf(new_header(t), "x-amz-server-side-encryption:%s", c->s3->address.sse);
    if (j->kind == JOB_PUT && *c->s3->address.kms_key)
        sbuf_printf(new_header(t), "x-amz-server-side-encryption-aws-kms-key-id:%s", c->s3->address.kms_key);
    struct s3_signed q = {t->x.method, c->path.data, sbuf_cstr(&c->query), t->headers,
                          PAYLOAD,     now,          c->s3->address.region};
    if (!list_headers(t) || !s3_sign(&q, &c->keys, new_header(t)))
        return false;
    if (j->kind == JOB_GET)
        sbuf_printf(new_header(t), "range:bytes=%" PRIu64 "-%" PRIu64, j->pos + c->delivered,
                    j->pos + j->bytes - 1);
    // A refusal or a closed connection should show before the first piece is gone.
    t->expects_continue = j->kind == JOB_PUT && j->bytes > j->piece_bytes && !c->s3->never_continues;
    if (j->kind == JOB_PUT)
        sbuf_puts(new_header(t), t->expects_continue ? "Expect: 100-continue" : "Expect:");
    return list_headers(t);
}

static size_t read_body(void *arg, void *dst, size_t cap)
{
    struct attempt *t = arg;
    if (!t->piece_n && !(t->piece = job_next_piece(t->call->job, &t->piece_n)))
        return 0;
    size_t n = SL_MIN(cap, t->piece_n);
    memcpy(dst, t->piece, n);
    t->piece += n;
    t->piece_n -= n;
    return n;
}

static bool rewind_body(void *arg)
{
    struct attempt *t = arg;
    t->piece_n = 0;
    return job_rewind(t->call->job);
}

// ---- the response -------------------------------------------------------------------------------------------------------
static void check_range(struct attempt *t, const char *value)
{
    const struct job *j = t->call->job;
    char start[40], *end = NULL;
    int n = snprintf(start, sizeof(start), "bytes %" PRIu64 "-", j->pos + t->call->delivered);
    uint64_t last = strncasecmp(value, start, (size_t)n) != 0 ? 0 : strtoull(value + n, &end, 10);
    t->range = RANGE_WRONG;
    if (!end || end == value + n || *end != '/')
        return;
    if (last == j->pos + j->bytes - 1)
        t->range = RANGE_RIGHT;
    else if (last < j->pos + j->bytes - 1 && strtoull(end + 1, NULL, 10) == last + 1)
        t->range = RANGE_SHORT;
}

// Status 200 comes with the whole object. Backblaze responds so to a range that covers the object.
static void check_whole_object(struct attempt *t, const char *length)
{
    const struct job *j = t->call->job;
    char *end;
    uint64_t bytes = strtoull(length, &end, 10);
    if (!j->pos && !t->call->delivered && end != length && !*end && bytes && bytes <= j->bytes)
        t->range = bytes == j->bytes ? RANGE_RIGHT : RANGE_SHORT;
}

static void on_header(void *arg, const char *name, const char *value)
{
    struct attempt *t = arg;
    bool reads = t->call->job->kind == JOB_GET;
    if (!strcasecmp(name, "content-range") && reads && t->range != RANGE_WRONG)
        check_range(t, value);
    else if (!strcasecmp(name, "content-length") && reads && !t->range && t->x.status == 200)
        check_whole_object(t, value);
    else if (!strcasecmp(name, "x-amz-bucket-region"))
        s3_copy_printable(t->region, sizeof(t->region), value);
}

static bool on_body(void *arg, const void *data, size_t n)
{
    struct attempt *t = arg;
    struct call *c = t->call;
    bool good = t->x.status < 300;
    if (!good || c->job->kind != JOB_GET) {
        t->too_long = t->body.len + n > (good ? LISTING_MAX : ERROR_MAX);
        return !t->too_long && !sbuf_append(&t->body, data, n);
    }
    t->too_long = n > c->job->bytes - c->delivered;
    if (t->range != RANGE_RIGHT || t->too_long || !job_deliver(c->job, c->delivered, data, n))
        return false;
    c->delivered += n;
    return true;
}

static int judge_transport(struct call *c, int rc, const char *err, enum s3_verdict *verdict)
{
    const struct s3_address *a = &c->s3->address;
    struct bucket_why *why = &c->job->why;
    if (rc == -ENOPKG)
        return bucket_fail(why, -EACCES, "%s", err);
    if (rc == -EKEYREJECTED)
        return bucket_fail(why, -EACCES, "%s: %s: check sluice.tier.s3.ca.file and sluice.tier.s3.endpoint",
                           a->host, err);
    *verdict = S3_AGAIN;
    if (rc == -ETIMEDOUT) { // the caller hears of it only after the last attempt
        job_timed_out(c->job);
        SL_LOG_EVERY(30000, SL_WARN, "tier", "the remote store does not respond: %s host=%s request=%s", err,
                     a->host, operations[c->job->kind].name);
    }
    c->timeouts += rc != -ETIMEDOUT ? 0 : c->job->kind == JOB_PUT ? TIMEOUTS : 1;
    bool slow_listing = rc == -ETIMEDOUT && c->job->kind == JOB_LIST;
    return bucket_fail(why, -EIO, "%s %s%s: %s%s", rc == -ETIMEDOUT ? "timeout at" : "no connection to",
                       a->host, *a->proxy ? " through sluice.tier.s3.proxy" : "", err,
                       slow_listing ? "; if only listings are slow, raise sluice.tier.s3.list.timeout.seconds"
                                    : "");
}

// `rc` and `err` are those of the transfer.
static int judge(struct attempt *t, int rc, const char *err, enum s3_verdict *verdict)
{
    struct call *c = t->call;
    struct job *j = c->job;
    int status = t->x.status;
    struct s3_error e = {0};
    if (status >= 300)
        s3_parse_error(sbuf_cstr(&t->body), t->body.len, &e);
    // A server that refuses an upload may close the connection behind its response.
    if (status >= 300 && (!rc || *e.code || t->too_long)) {
        if (!*e.region)
            memcpy(e.region, t->region, sizeof(e.region));
        s3_error_hide(&e, c->keys.secret);
        s3_error_hide(&e, c->keys.token);
        return s3_judge(&c->s3->address, j->kind, status, &e, verdict, &j->why);
    }
    if (status && status < 300 && j->kind == JOB_GET && t->range == RANGE_SHORT)
        return bucket_fail(&j->why, -ERANGE, "the object is shorter than the requested range");
    if (status && status < 300 && j->kind == JOB_GET && t->range != RANGE_RIGHT && (!rc || rc == -ECANCELED))
        return bucket_fail(&j->why, -EIO, "the response lacks the requested Content-Range (HTTP %d)", status);
    if (t->too_long)
        return bucket_fail(&j->why, -EIO, "the response is too long");
    if (j->kind == JOB_GET && c->delivered == j->bytes)
        return 0;
    if (rc || j->kind == JOB_GET)
        return judge_transport(c, rc, rc ? err : "the response is incomplete", verdict);
    const char *wrong = j->kind == JOB_LIST
                            ? s3_parse_listing(sbuf_cstr(&t->body), t->body.len, c->s3->address.prefix, j)
                            : NULL;
    *verdict = wrong ? S3_AGAIN : S3_FINAL;
    return wrong ? bucket_fail(&j->why, -EIO, "the store's listing %s", wrong) : 0;
}

// ---- attempts -----------------------------------------------------------------------------------------------------------
static int send_once(struct call *c, enum s3_verdict *verdict)
{
    struct job *j = c->job;
    char err[300] = "out of memory";
    struct attempt t = {.call = c};
    uint32_t silence_s = j->kind == JOB_LIST ? c->s3->list_silence_s : operations[j->kind].silence_s;
    t.x = (struct http_exchange){.method = operations[j->kind].method,
                                 .url = c->url.data,
                                 .headers = t.headers,
                                 .proxy = c->s3->address.proxy,
                                 .ca_file = c->s3->address.ca_file,
                                 .connect_ms = c->s3->connect_ms,
                                 .silence_ms = silence_s * c->s3->second_ms << c->timeouts,
                                 .cancel = &j->abandoned,
                                 .body_bytes = j->kind == JOB_PUT ? j->bytes : 0,
                                 .read = j->kind == JOB_PUT ? read_body : NULL,
                                 .rewind = rewind_body,
                                 .on_header = on_header,
                                 .on_body = on_body,
                                 .arg = &t};
    int rc = make_headers(&t) ? http_session_send(c->session, &t.x, err, sizeof(err)) : -EIO;
    rc = j->abandoned ? -ECANCELED : judge(&t, rc, err, verdict);
    if (!rc && t.expects_continue &&
        !t.x.continued) // Cloudflare's R2 sends none, and each upload would wait for it.
        c->s3->never_continues = true;
    for (size_t i = 0; i < t.header_count; i++)
        sbuf_free(&t.lines[i]);
    sbuf_free(&t.body);
    return rc;
}

static int attempt(struct call *c, enum s3_verdict *verdict)
{
    struct s3 *s3 = c->s3;
    int rc = s3_credentials_get(s3->credentials, c->job, &c->keys);
    *verdict = S3_FINAL;
    if (rc)
        return rc;
    int64_t entered_ms = s3_pace_enter(&s3->pace, c->job);
    if (!entered_ms)
        return -ECANCELED;
    rc = send_once(c, verdict);
    s3_pace_leave(&s3->pace, c->job, entered_ms, *verdict, !rc || rc == -ENOENT || rc == -ERANGE);
    if (*verdict == S3_RENEW && !s3_credentials_expired(s3->credentials, &c->keys))
        *verdict = S3_FINAL;
    return rc;
}

static int persevere(struct call *c)
{
    struct job *j = c->job;
    for (;;) {
        enum s3_verdict verdict;
        int rc = attempt(c, &verdict);
        if (verdict == S3_FINAL || j->retries + 1 == ATTEMPTS || c->timeouts >= TIMEOUTS || !job_rewind(j))
            return rc;
        s3_pace_pause(&c->s3->pace, j, ++j->retries);
    }
}

static int s3_run(void *store, void **local, struct job *j)
{
    if (!*local)
        *local = calloc(1, sizeof(struct http_session));
    struct call c = {.s3 = store, .job = j, .session = *local};
    int rc = xml_load(&j->why);
    if (!rc)
        rc = c.session && make_url(&c) ? persevere(&c) : bucket_fail(&j->why, -EIO, "out of memory");
    sbuf_free(&c.path);
    sbuf_free(&c.query);
    sbuf_free(&c.url);
    if (!rc)
        return 0;
    // The cause comes first, so that a long key cannot cut it off.
    struct bucket_why cause = j->why;
    int n = (int)strlen(cause.text);
    while (n && strchr(" .", cause.text[n - 1]))
        n--;
    return bucket_fail(&j->why, rc, "%.*s; %s s3://%s/%s%s", n, cause.text, operations[j->kind].name,
                       c.s3->address.bucket, c.s3->address.prefix, j->key);
}

static void free_session(void *local)
{
    http_session_close(local);
    free(local);
}

static void s3_close(void *store)
{
    struct s3 *s3 = store;
    s3_credentials_close(s3->credentials);
    s3_pace_destroy(&s3->pace);
    free(s3);
}

int s3_open(const struct config *cfg, struct store *out, char *err, size_t cap)
{
    static const struct driver driver = {s3_run, free_session, s3_close};
    struct s3 *s3 = calloc(1, sizeof(*s3));
    int rc = s3 ? s3_address_of(cfg, &s3->address, err, cap) : -ENOMEM;
    if (!rc)
        rc = s3_credentials_open(cfg, &s3->address, &s3->credentials, err, cap);
    if (rc) {
        free(s3);
        return rc;
    }
    s3_pace_init(&s3->pace);
    s3->second_ms = 1000;
    s3->connect_ms = CONNECT_MS;
    s3->list_silence_s = (uint32_t)cfg_int(cfg, CFG_SLUICE_TIER_S3_LIST_TIMEOUT_SECONDS);
    *out = (struct store){&driver, s3, 0};
    return 0;
}
