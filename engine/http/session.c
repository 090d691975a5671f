#include "engine/http/session.h"

#include "engine/base/clock.h"
#include "engine/http/libcurl_private.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

enum { BUFFER_BYTES = 256 << 10, HEADER_MAX = 512, CONTINUE_MS = 1000 };

struct transfer {
    struct http_exchange *x;
    CURL *easy;
    uint64_t left;    // of the request's body
    int64_t heard_ms; // when a byte last moved; 0 before the request is sent
    curl_off_t sent;
    bool silent, refused;
    char detail[CURL_ERROR_SIZE];
};

static size_t on_read(char *dst, size_t size, size_t count, void *arg)
{
    struct transfer *t = arg;
    if (!t->left)
        return 0;
    size_t n = t->x->read(t->x->arg, dst, SL_MIN(size * count, t->left));
    t->left -= n;
    t->heard_ms = sl_monotonic_ms(); // waiting for the body is not the server's silence
    return n ? n : CURL_READFUNC_ABORT;
}

static int on_seek(void *arg, curl_off_t offset, int origin)
{
    struct transfer *t = arg;
    if (offset || origin != SEEK_SET || !t->x->rewind || !t->x->rewind(t->x->arg))
        return CURL_SEEKFUNC_FAIL;
    t->left = t->x->body_bytes;
    return CURL_SEEKFUNC_OK;
}

static size_t on_header(char *bytes, size_t size, size_t count, void *arg)
{
    struct transfer *t = arg;
    char line[HEADER_MAX];
    size_t n = SL_MIN(size * count, sizeof(line) - 1);
    long status = 0;
    t->heard_ms = sl_monotonic_ms();
    libcurl.easy_getinfo(t->easy, CURLINFO_RESPONSE_CODE, &status);
    t->x->continued |= status == 100;
    t->x->status = status >= 200 ? (int)status : 0;
    while (n && (unsigned char)bytes[n - 1] <= ' ')
        n--;
    memcpy(line, bytes, n);
    line[n] = 0;
    char *value = strchr(line, ':');
    if (value && t->x->status && t->x->on_header) {
        *value++ = 0;
        t->x->on_header(t->x->arg, line, value + strspn(value, " \t"));
    }
    return size * count;
}

static size_t on_body(char *bytes, size_t size, size_t count, void *arg)
{
    struct transfer *t = arg;
    t->refused = !t->x->on_body(t->x->arg, bytes, size * count);
    t->heard_ms = sl_monotonic_ms();
    return t->refused ? 0 : size * count;
}

static int on_progress(void *arg, curl_off_t down_total, curl_off_t down, curl_off_t up_total, curl_off_t up)
{
    struct transfer *t = arg;
    long requested = 0;
    if (!t->heard_ms)
        libcurl.easy_getinfo(t->easy, CURLINFO_REQUEST_SIZE, &requested);
    if (requested || up != t->sent)
        t->heard_ms = sl_monotonic_ms();
    t->sent = up;
    t->silent |= t->heard_ms && sl_monotonic_ms() - t->heard_ms >= t->x->silence_ms;
    return t->silent || (t->x->cancel && *t->x->cancel);
}

static void set_options(struct transfer *t)
{
    const struct http_exchange *x = t->x;
    CURL *easy = t->easy;
    libcurl.easy_setopt(easy, CURLOPT_URL, x->url);
    libcurl.easy_setopt(easy, CURLOPT_CUSTOMREQUEST, x->method);
    libcurl.easy_setopt(easy, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1);
    libcurl.easy_setopt(easy, CURLOPT_SSLVERSION, (long)CURL_SSLVERSION_TLSv1_2);
    libcurl.easy_setopt(easy, CURLOPT_PROXY, x->proxy ? x->proxy : "");
    libcurl.easy_setopt(easy, CURLOPT_NOPROXY, "");
    libcurl.easy_setopt(easy, CURLOPT_SUPPRESS_CONNECT_HEADERS, 1L);
    libcurl.easy_setopt(easy, CURLOPT_CONNECTTIMEOUT_MS, (long)x->connect_ms);
    libcurl.easy_setopt(easy, CURLOPT_BUFFERSIZE, (long)BUFFER_BYTES);
    libcurl.easy_setopt(easy, CURLOPT_UPLOAD_BUFFERSIZE, (long)BUFFER_BYTES);
    libcurl.easy_setopt(easy, CURLOPT_HEADERFUNCTION, on_header);
    libcurl.easy_setopt(easy, CURLOPT_HEADERDATA, t);
    libcurl.easy_setopt(easy, CURLOPT_WRITEFUNCTION, on_body);
    libcurl.easy_setopt(easy, CURLOPT_WRITEDATA, t);
    libcurl.easy_setopt(easy, CURLOPT_XFERINFOFUNCTION, on_progress);
    libcurl.easy_setopt(easy, CURLOPT_XFERINFODATA, t);
    libcurl.easy_setopt(easy, CURLOPT_NOPROGRESS, 0L);
    if (x->ca_file && *x->ca_file) {
        libcurl.easy_setopt(easy, CURLOPT_CAINFO, x->ca_file);
        libcurl.easy_setopt(easy, CURLOPT_CAPATH, (char *)NULL);
    }
    if (!x->read)
        return;
    libcurl.easy_setopt(easy, CURLOPT_UPLOAD, 1L);
    libcurl.easy_setopt(easy, CURLOPT_INFILESIZE_LARGE, (curl_off_t)x->body_bytes);
    libcurl.easy_setopt(easy, CURLOPT_EXPECT_100_TIMEOUT_MS, (long)CONTINUE_MS);
    libcurl.easy_setopt(easy, CURLOPT_READFUNCTION, on_read);
    libcurl.easy_setopt(easy, CURLOPT_READDATA, t);
    libcurl.easy_setopt(easy, CURLOPT_SEEKFUNCTION, on_seek);
    libcurl.easy_setopt(easy, CURLOPT_SEEKDATA, t);
}

static int failure(const struct transfer *t, CURLcode code, char *err, size_t cap)
{
    const char *detail = *t->detail ? t->detail : libcurl.easy_strerror(code);
    if (t->silent) {
        snprintf(err, cap, "no response for %u ms", t->x->silence_ms);
        return -ETIMEDOUT;
    }
    if (libcurl_quotes_proxy(detail))
        detail = "the proxy's URL is malformed: percent-encode special characters in a password";
    if (code == CURLE_SEND_FAIL_REWIND)
        detail = "the connection was closed during the upload";
    if (code == CURLE_SSL_CACERT_BADFILE)
        code = CURLE_PEER_FAILED_VERIFICATION;
    return libcurl_failure(t->refused ? CURLE_ABORTED_BY_CALLBACK : code, detail, err, cap);
}

int http_session_send(struct http_session *s, struct http_exchange *x, char *err, size_t cap)
{
    struct curl_slist *headers = NULL;
    CURLcode code = CURLE_OUT_OF_MEMORY;
    x->status = 0;
    int rc = s->easy ? 0 : libcurl_load(err, cap);
    if (rc)
        return rc;
    if (!s->easy)
        s->easy = libcurl.easy_init();
    struct transfer t = {.x = x, .easy = s->easy, .left = x->body_bytes};
    if (t.easy && libcurl_prepare(t.easy, x->headers, &headers, t.detail)) {
        set_options(&t);
        code = libcurl.easy_perform(t.easy);
        libcurl.easy_reset(t.easy); // which keeps the connection, and no pointer to this stack
    }
    libcurl.slist_free_all(headers);
    if (!code && !x->status)
        code = CURLE_WEIRD_SERVER_REPLY;
    return code ? failure(&t, code, err, cap) : 0;
}

void http_session_close(struct http_session *s)
{
    if (s->easy)
        libcurl.easy_cleanup(s->easy);
    s->easy = NULL;
}
