// Reads and writes the *binding*, the text file in which a node remembers its remote store and its cluster's name there. binding.h has
// the format. This file also searches the log directories for the embedded store, which is used if sluice.tier.url is empty.
//
// The binding is only a hint, so a file that cannot be read counts as empty, and lines that cannot be parsed are ignored.
#include "engine/meta/tier/binding.h"

#include "engine/base/path_sizes.h"
#include "engine/io/fiber.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum { FILE_MAX = 64 << 10 };

// Trailing slashes are dropped, so that they do not make a store look new. Line breaks are replaced, so that the name fits in one line.
void tier_store_name(const struct config *cfg, const struct bucket *b, char out[TIER_STORE_NAME_MAX])
{
    const char *url = bucket_name(b), *endpoint = cfg_str(cfg, CFG_SLUICE_TIER_S3_ENDPOINT);
    bool at = *endpoint && !strncasecmp(url, "s3:", 3);
    size_t n = strlen(url);
    while (n > strlen("file:///") && url[n - 1] == '/')
        n--;
    snprintf(out, TIER_STORE_NAME_MAX, "%.*s%s%s", (int)n, url, at ? " at " : "", at ? endpoint : "");
    for (char *c = out; (c = strpbrk(c, "\r\n"));)
        *c = '?';
}

// If the line of *n bytes begins with `key`, returns the rest, and sets *n to the length of that. Otherwise returns NULL.
static const char *value_of(const char *line, const char *key, size_t *n)
{
    if (strncmp(line, key, strlen(key)) != 0)
        return NULL;
    *n -= strlen(key);
    return line + strlen(key);
}

void tier_binding_parse(const char *text, struct tier_binding *out)
{
    *out = (struct tier_binding){0};
    for (; *text; text += strspn(text, "\r\n")) {
        const char *line = text, *value;
        size_t n = strcspn(line, "\r\n");
        text += n;
        if ((value = value_of(line, "store=", &n)))
            snprintf(out->store, sizeof(out->store), "%.*s", (int)n, value);
        else if ((value = value_of(line, "owner=", &n)) && !catalog_owner_parse(value, n, &out->owner))
            out->owner = (struct sl_uuid){0};
        else if (value_of(line, "restored=true", &n))
            out->restored = true;
    }
}

static void file_path(const struct config *cfg, char out[SL_PATH_BYTES])
{
    snprintf(out, SL_PATH_BYTES, "%s/" TIER_BINDING_FILE, cfg_str(cfg, CFG_METADATA_LOG_DIR));
}

void tier_binding_load(const struct config *cfg, struct tier_binding *out)
{
    char path[SL_PATH_BYTES];
    uint8_t *text = NULL;
    size_t n;
    file_path(cfg, path);
    tier_binding_parse(fio_read_file(path, FILE_MAX, &text, &n) ? "" : (const char *)text, out);
    free(text);
}

int tier_binding_save(const struct config *cfg, const struct tier_binding *b)
{
    char path[SL_PATH_BYTES], owner[CATALOG_OWNER_MAX], text[TIER_STORE_NAME_MAX + 100];
    file_path(cfg, path);
    catalog_owner_print(&b->owner, owner);
    int n = snprintf(text, sizeof(text), "store=%s\nowner=%s\n%s", b->store, owner,
                     b->restored ? "restored=true\n" : "");
    return fio_write_file(path, text, (size_t)n);
}

// Prints dir/name to `path`. Returns 0 if that exists, or -errno.
static int look_for(const char *dir, const char *name, char path[SL_PATH_BYTES])
{
    struct io_stat st;
    size_t n = strlen(dir);
    while (n > 1 && dir[n - 1] == '/')
        n--;
    snprintf(path, SL_PATH_BYTES, "%.*s/%s", (int)n, dir, name);
    return fio_stat(path, &st);
}

int tier_own_find(const struct config *cfg, const char *name, char out[SL_PATH_BYTES])
{
    const struct cfg_list *dirs = cfg_list(cfg, CFG_LOG_DIRS);
    char path[SL_PATH_BYTES];
    int found = 0, failure = 0;
    for (size_t i = 0; i < dirs->count; i++) {
        int rc = look_for(dirs->items[i], name, path);
        bool fails = rc && rc != -ENOENT && rc != -ENOTDIR && !failure;
        if (!i || (!found && (!rc || fails)))
            memcpy(out, path, sizeof(path));
        found += !rc;
        failure = fails ? rc : failure;
    }
    return found ? found : failure;
}

// While the remembered directory is offline the path stays there, so that no second, empty store is begun in another directory.
void tier_embedded_find(const struct config *cfg, char out[SL_PATH_BYTES])
{
    const struct cfg_list *dirs = cfg_list(cfg, CFG_LOG_DIRS);
    struct tier_binding known;
    char path[SL_PATH_BYTES];
    tier_binding_load(cfg, &known);
    bool found = tier_own_find(cfg, TIER_EMBEDDED, out) > 0;
    for (size_t i = 0; i < dirs->count && !strncmp(known.store, "file://", strlen("file://")); i++) {
        bool online = !look_for(dirs->items[i], "meta.properties", path);
        bool has = !look_for(dirs->items[i], TIER_EMBEDDED, path);
        if (!strcmp(known.store + strlen("file://"), path) && (has || (!online && !found)))
            memcpy(out, path, sizeof(path));
    }
}
