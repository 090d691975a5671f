#include "engine/http/client.h"

#define CURL_DISABLE_DEPRECATION // the library at run time may be older than CURLOPT_PROTOCOLS_STR
#include <arpa/inet.h>
#include <curl/curl.h>
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/mman.h>
#include <unistd.h>

#define FAIL(t, rc, ...) (snprintf((t)->err, (t)->cap, __VA_ARGS__), (rc))

// clang-format off
#define FUNCTIONS(X) \
    X(global_init) X(easy_init) X(easy_setopt) X(easy_perform) X(easy_getinfo) X(easy_cleanup) X(easy_strerror) \
    X(slist_append) X(slist_free_all) X(url) X(url_set) X(url_get) X(url_cleanup) X(free)
// clang-format on

static struct {
#define X(name) __typeof__(curl_##name) *(name);
    FUNCTIONS(X)
#undef X
} curl;

struct origin {
    char scheme[8], host[256], port[8];
};

// A file without a name, which libcurl opens by its path. (PEM in memory needs libcurl 7.77, which RHEL 9 lacks.)
struct pem_file {
    int fd;
    char path[32];
};

struct transfer {
    const struct http_request *q;
    CURL *easy;
    struct curl_slist *headers;
    struct pem_file authorities, identity;
    struct sbuf *body;
    size_t body_at; // its length before the request
    bool too_long;
    char detail[CURL_ERROR_SIZE];
    char *err;
    size_t cap;
};

// ---- the library --------------------------------------------------------------------------------------------------------
static const char *open_library(void)
{
    void *lib = dlopen("libcurl.so.4", RTLD_NOW | RTLD_LOCAL);
    if (!lib)
        return dlerror();
#define X(name)                                                                                              \
    if (!(curl.name = (__typeof__(curl.name))dlsym(lib, "curl_" #name)))                                     \
        return "it is older than 7.62";
    FUNCTIONS(X)
#undef X
    return curl.global_init(CURL_GLOBAL_DEFAULT) ? "its initialization failed" : NULL;
}

static int load(struct transfer *t)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static bool loaded;
    pthread_mutex_lock(&lock);
    const char *why = loaded ? NULL : open_library();
    loaded = !why;
    pthread_mutex_unlock(&lock);
    return why ? FAIL(t, -ENOPKG,
                      "cannot load libcurl (%s): install the package libcurl4 (Debian, Ubuntu) or libcurl "
                      "(RHEL, Fedora)",
                      why)
               : 0;
}

// ---- URLs ---------------------------------------------------------------------------------------------------------------
bool http_url_ok(const char *url)
{
    const char *rest = strncasecmp(url, "http", 4) ? "" : url + 4;
    rest += *rest == 's' || *rest == 'S';
    for (const char *p = url; *p; p++)
        if (*p <= ' ' || *p > '~')
            return false;
    return !strncmp(rest, "://", 3) && strcspn(rest + 3, ":/?#") > 0;
}

static bool url_part(CURLU *url, CURLUPart part, char *out, size_t cap)
{
    char *text = NULL;
    bool ok =
        !curl.url_get(url, part, &text, CURLU_DEFAULT_PORT) && snprintf(out, cap, "%s", text) < (int)cap;
    curl.free(text);
    return ok;
}

// By libcurl's own parser, so that this is where the request will go.
static bool origin_of(const char *text, struct origin *o)
{
    CURLU *url = curl.url();
    bool ok = url && !curl.url_set(url, CURLUPART_URL, text, 0) &&
              url_part(url, CURLUPART_SCHEME, o->scheme, sizeof(o->scheme)) &&
              url_part(url, CURLUPART_HOST, o->host, sizeof(o->host)) &&
              url_part(url, CURLUPART_PORT, o->port, sizeof(o->port));
    curl.url_cleanup(url);
    return ok && (!strcmp(o->scheme, "http") || !strcmp(o->scheme, "https"));
}

static bool same_origin(const struct origin *a, const struct origin *b)
{
    return !strcmp(a->scheme, b->scheme) && !strcasecmp(a->host, b->host) && !strcmp(a->port, b->port);
}

static bool is_loopback(const char *host)
{
    struct in_addr a;
    return !strcasecmp(host, "localhost") || !strcmp(host, "[::1]") ||
           (inet_pton(AF_INET, host, &a) == 1 && ntohl(a.s_addr) >> 24 == IN_LOOPBACKNET);
}

// ---- options ------------------------------------------------------------------------------------------------------------
static size_t on_body(char *bytes, size_t size, size_t count, void *arg)
{
    struct transfer *t = arg;
    size_t n = size * count;
    t->too_long = n > t->q->response_max - (t->body->len - t->body_at);
    return t->too_long || sbuf_append(t->body, bytes, n) ? 0 : n;
}

static int on_progress(void *arg, curl_off_t down_total, curl_off_t down, curl_off_t up_total, curl_off_t up)
{
    const struct transfer *t = arg;
    return t->q->cancel && *t->q->cancel;
}

static int pem_open(struct transfer *t, struct pem_file *f, const char *text)
{
    f->fd = memfd_create("pem", MFD_CLOEXEC);
    snprintf(f->path, sizeof(f->path), "/proc/self/fd/%d", f->fd);
    if (f->fd < 0 || write(f->fd, text, strlen(text)) != (ssize_t)strlen(text) || access(f->path, R_OK))
        return FAIL(t, -EIO, "cannot pass certificates to libcurl through /proc/self/fd: %s",
                    strerror(errno));
    return 0;
}

static int set_tls(struct transfer *t)
{
    const struct http_tls *tls = &t->q->tls;
    long versions = tls->no_tls12 ? CURL_SSLVERSION_TLSv1_3 : CURL_SSLVERSION_TLSv1_2;
    int rc = tls->authorities ? pem_open(t, &t->authorities, tls->authorities) : 0;
    if (!rc && tls->identity)
        rc = pem_open(t, &t->identity, tls->identity);
    if (tls->authorities || tls->authorities_dir) {
        curl.easy_setopt(t->easy, CURLOPT_CAINFO, tls->authorities ? t->authorities.path : NULL);
        curl.easy_setopt(t->easy, CURLOPT_CAPATH, tls->authorities_dir);
    }
    curl.easy_setopt(t->easy, CURLOPT_SSL_VERIFYHOST, tls->any_host_name ? 0L : 2L);
    curl.easy_setopt(t->easy, CURLOPT_SSLVERSION,
                     versions | (tls->no_tls13 ? CURL_SSLVERSION_MAX_TLSv1_2 : 0));
    return rc;
}

static int prepare(struct transfer *t)
{
    const struct http_request *q = t->q;
    t->easy = curl.easy_init();
    if (!t->easy)
        return FAIL(t, -EIO, "out of memory");
    for (const char *const *h = q->headers; h && *h; h++) {
        struct curl_slist *longer = curl.slist_append(t->headers, *h);
        if (!longer)
            return FAIL(t, -EIO, "out of memory");
        t->headers = longer;
    }
    curl.easy_setopt(t->easy, CURLOPT_PROTOCOLS, (long)(CURLPROTO_HTTP | CURLPROTO_HTTPS));
    curl.easy_setopt(t->easy, CURLOPT_NOSIGNAL, 1L);
    curl.easy_setopt(t->easy, CURLOPT_USERAGENT, "sluice");
    curl.easy_setopt(t->easy, CURLOPT_HTTPHEADER, t->headers);
    curl.easy_setopt(t->easy, CURLOPT_ERRORBUFFER, t->detail);
    curl.easy_setopt(t->easy, CURLOPT_WRITEFUNCTION, on_body);
    curl.easy_setopt(t->easy, CURLOPT_WRITEDATA, t);
    curl.easy_setopt(t->easy, CURLOPT_XFERINFOFUNCTION, on_progress);
    curl.easy_setopt(t->easy, CURLOPT_XFERINFODATA, t);
    curl.easy_setopt(t->easy, CURLOPT_NOPROGRESS, 0L);
    curl.easy_setopt(t->easy, CURLOPT_CONNECTTIMEOUT_MS, (long)q->connect_ms);
    if (q->body) {
        curl.easy_setopt(t->easy, CURLOPT_POSTFIELDSIZE_LARGE, (curl_off_t)q->body_n);
        curl.easy_setopt(t->easy, CURLOPT_POSTFIELDS, q->body);
    }
    return set_tls(t);
}

// ---- requests -----------------------------------------------------------------------------------------------------------
static int failure(struct transfer *t, CURLcode code)
{
    const char *detail = *t->detail ? t->detail : curl.easy_strerror(code);
    // libcurl quotes a proxy URL that it cannot use, password included, and may cut it anywhere.
    if (strcasestr(detail, "proxy") && strpbrk(detail, "'@"))
        return FAIL(
            t, -EIO,
            "the proxy URL is malformed or its scheme is not supported: check https_proxy, http_proxy and "
            "all_proxy, and percent-encode special characters in a password");
    if (t->too_long)
        return FAIL(t, -EFBIG, "the response exceeds %zu KiB", t->q->response_max >> 10);
    if (code == CURLE_OPERATION_TIMEDOUT)
        return FAIL(t, -ETIMEDOUT, "no response in time (%s)", detail);
    if (code == CURLE_PEER_FAILED_VERIFICATION)
        return FAIL(t, -EKEYREJECTED, "its certificate is not trusted (%s)", detail);
    return FAIL(t, code == CURLE_ABORTED_BY_CALLBACK ? -ECANCELED : -EIO, "%s", detail);
}

// One request, without its redirects. Takes its time off *left_ms.
static int perform(struct transfer *t, const char *url, const struct origin *at, bool home, int64_t *left_ms)
{
    long status = 0;
    curl_off_t took_us = 0;
    t->body->len = t->body_at;
    if (t->body->data)
        t->body->data[t->body->len] = 0;
    curl.easy_setopt(t->easy, CURLOPT_URL, url);
    curl.easy_setopt(t->easy, CURLOPT_PROXY, is_loopback(at->host) ? "" : t->q->proxy);
    curl.easy_setopt(t->easy, CURLOPT_SSLCERT, home && t->q->tls.identity ? t->identity.path : NULL);
    curl.easy_setopt(t->easy, CURLOPT_TIMEOUT_MS, (long)SL_MAX(*left_ms, INT64_C(1)));
    CURLcode code = curl.easy_perform(t->easy);
    if (code)
        return failure(t, code);
    curl.easy_getinfo(t->easy, CURLINFO_RESPONSE_CODE, &status);
    curl.easy_getinfo(t->easy, CURLINFO_TOTAL_TIME_T, &took_us);
    *left_ms -= took_us / 1000;
    return status > 0 ? (int)status : FAIL(t, -EIO, "the response is not HTTP");
}

// libcurl can follow redirects itself, but would then take a posted body and a client certificate along to any host.
static int follow(struct transfer *t)
{
    const struct http_request *q = t->q;
    struct origin home, at, next;
    char *url = NULL; // the library's; it copies an option before it frees the last response's
    int64_t left_ms = q->total_ms;
    if (!origin_of(q->url, &home))
        return FAIL(t, -EIO, "it is not an http:// or https:// URL");
    at = home;
    for (int redirects = 0; redirects <= HTTP_REDIRECTS_MAX; redirects++) {
        int status = perform(t, url ? url : q->url, &at, same_origin(&at, &home), &left_ms);
        if (status < 300 || status > 308 || curl.easy_getinfo(t->easy, CURLINFO_REDIRECT_URL, &url) || !url)
            return status;
        if (!origin_of(url, &next))
            return FAIL(t, -EPERM, "it redirects to a URL that is not http:// or https://");
        if (!strcmp(at.scheme, "https") && !strcmp(next.scheme, "http"))
            return FAIL(t, -EPERM, "it redirects from https to http://%s:%s, which has no TLS", next.host,
                        next.port);
        if ((q->headers || q->body) && !same_origin(&next, &home))
            return FAIL(t, -EPERM,
                        "it redirects to %s://%s:%s, and credentials are not sent to another host: configure "
                        "the final URL",
                        next.scheme, next.host, next.port);
        if (status == 303)
            curl.easy_setopt(t->easy, CURLOPT_HTTPGET, 1L);
        at = next;
    }
    return FAIL(t, -EPERM, "it redirects more than %d times", HTTP_REDIRECTS_MAX);
}

int http_send(const struct http_request *q, struct sbuf *body, char *err, size_t cap)
{
    struct transfer t = {.q = q,
                         .authorities.fd = -1,
                         .identity.fd = -1,
                         .body = body,
                         .body_at = body->len,
                         .err = err,
                         .cap = cap};
    int rc = load(&t);
    if (rc)
        return rc;
    rc = prepare(&t);
    if (!rc)
        rc = follow(&t);
    curl.easy_cleanup(t.easy);
    curl.slist_free_all(t.headers);
    if (t.authorities.fd >= 0)
        close(t.authorities.fd);
    if (t.identity.fd >= 0)
        close(t.identity.fd);
    return rc;
}
