#include "tools/console/token.h"

#include <ctype.h>
#include <errno.h>
#include <fcntl.h>
#include <openssl/crypto.h>
#include <openssl/hmac.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/random.h>
#include <unistd.h>

enum { BYTES = 32, TOKEN_MIN = 32, TOKEN_MAX = 128, CLOCKS_APART_MS = 30000 };

static void hex(const uint8_t bytes[BYTES], char *out)
{
    for (size_t i = 0; i < BYTES; i++)
        snprintf(out + 2 * i, 3, "%02x", bytes[i]);
}

void console_secret_new(char out[CONSOLE_SECRET])
{
    uint8_t bytes[BYTES];
    SL_ASSERT(getrandom(bytes, BYTES, 0) == BYTES);
    hex(bytes, out);
}

bool console_secret_is(const char *secret, const char *given)
{
    size_t n = strlen(secret);
    return n && n == strlen(given) && !CRYPTO_memcmp(secret, given, n);
}

// Under another name first: a crash leaves no half token. 0 or errno.
static int make_file(const char *path)
{
    char token[CONSOLE_SECRET], half[4200];
    snprintf(half, sizeof(half), "%.4096s.tmp", path);
    unlink(half);
    int f = open(half, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (f < 0)
        return errno;
    console_secret_new(token);
    int rc = dprintf(f, "%s\n", token) < 0 || fsync(f) || rename(half, path) ? errno : 0;
    close(f);
    if (rc)
        unlink(half);
    return rc;
}

static bool take_line(const char *text, size_t n, char out[CONSOLE_SECRET])
{
    size_t from = n >= 3 && !memcmp(text, "\xef\xbb\xbf", 3) ? 3 : 0;
    while (n > from && isspace((uint8_t)text[n - 1]))
        n--;
    for (size_t i = from; i < n; i++)
        if (text[i] <= ' ' || text[i] > '~')
            return false;
    if (n - from < TOKEN_MIN || n - from > TOKEN_MAX)
        return false;
    memcpy(out, text + from, n - from);
    out[n - from] = 0;
    return true;
}

bool console_token_load(const char *path, bool make, char out[CONSOLE_SECRET], char *err, size_t cap)
{
    char text[2 * TOKEN_MAX];
    int rc = make && access(path, F_OK) && errno == ENOENT ? make_file(path) : 0;
    FILE *f = rc ? NULL : fopen(path, "re");
    *out = 0;
    if (!f) {
        snprintf(err, cap, "%s: %s", path, strerror(rc ? rc : errno));
        return false;
    }
    bool ok = take_line(text, fread(text, 1, sizeof(text), f), out);
    fclose(f);
    if (!ok)
        snprintf(err, cap, "%s: a token is one line of %d to %d ASCII characters without spaces", path,
                 TOKEN_MIN, TOKEN_MAX);
    return ok;
}

#define DEFAULT_URL "http://localhost:8080"

static void url_path(const char *token_path, char *out, size_t cap)
{
    const char *slash = strrchr(token_path, '/');
    snprintf(out, cap, "%.*s" CONSOLE_URL_FILE, slash ? (int)(slash + 1 - token_path) : 0, token_path);
}

void console_url_save(const char *token_path, const char *url)
{
    char path[4200];
    url_path(token_path, path, sizeof(path));
    unlink(path);
    int f = strcmp(url, DEFAULT_URL) != 0 ? open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644) : -1;
    if (f < 0)
        return;
    if (dprintf(f, "%s\n", url) < 0)
        unlink(path);
    close(f);
}

void console_url_load(const char *token_path, char out[CONSOLE_URL_MAX])
{
    char path[4200];
    url_path(token_path, path, sizeof(path));
    FILE *f = fopen(path, "re");
    size_t n = 0;
    bool read = f && fgets(out, CONSOLE_URL_MAX, f);
    if (f)
        (void)fclose(f);
    while (read && isgraph((uint8_t)out[n]))
        n++;
    if (n && out[n] == '\n')
        out[n] = 0;
    else
        snprintf(out, CONSOLE_URL_MAX, DEFAULT_URL);
}

void console_link_code(const char *token, int64_t now_ms, char out[CONSOLE_SECRET])
{
    uint8_t mac[BYTES];
    int n = snprintf(out, CONSOLE_SECRET, "%lld.", (long long)now_ms);
    SL_ASSERT(HMAC(EVP_sha256(), token, (int)strlen(token), (const uint8_t *)out, (size_t)n - 1, mac, NULL));
    hex(mac, out + n);
}

bool console_link_spend(const char *token, const char *code, int64_t now_ms, struct console_links *links)
{
    char right[CONSOLE_SECRET];
    int64_t made = strtoll(code, NULL, 10);
    if (!*token || made <= links->floor_ms || made < now_ms - CONSOLE_LINK_MS ||
        made > now_ms + CLOCKS_APART_MS)
        return false;
    console_link_code(token, made, right);
    if (!console_secret_is(right, code))
        return false;
    int64_t *oldest = links->spent;
    for (int64_t *s = links->spent; s < links->spent + SL_ARRAY_LEN(links->spent); s++) {
        if (*s == made)
            return false;
        oldest = *s < *oldest ? s : oldest;
    }
    links->floor_ms = SL_MAX(links->floor_ms, *oldest);
    *oldest = made;
    return true;
}
