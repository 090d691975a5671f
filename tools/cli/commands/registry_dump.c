#include "tools/cli/commands/registry_dump.h"

#include <ctype.h>
#include <string.h>

#include "engine/base/json_write.h"
#include "engine/base/must.h"
#include "tools/registry/store/names.h"
#include "tools/registry/store/settings.h"
#include "tools/cli/commands/schema.h"
#include "tools/cli/lines.h"

enum { PAGE = 500 }; // elements of a list in one response

// ---- entries ------------------------------------------------------------------------------------------------------------
static const char *keep(struct dump *d, const char *text, size_t n)
{
    return must_have(arena_strndup(&d->arena, text, n));
}

// `body` lives as long as the dump.
static struct dump_entry *add(struct dump *d, const char *subject, const char *body)
{
    MUST_ROOM(d->entries, d->n, d->cap);
    d->entries[d->n] = (struct dump_entry){.subject = keep(d, subject, strlen(subject)), .body = body};
    return &d->entries[d->n++];
}

static void put_member(struct sbuf *body, const char *name, const struct json *value)
{
    if (!value || value->type == JSON_NULL)
        return;
    json_put_name(body, name);
    schema_put_json(body, value);
}

// Both may be NULL. IMPORT is the state of a move, and no setting to keep.
static void add_settings(struct dump *d, const char *subject, const struct json *config, const char *mode)
{
    const char *body = schema_config_request(config, true, &d->arena);
    if (mode && (!strcmp(mode, "IMPORT") || (!*subject && !strcmp(mode, "READWRITE"))))
        mode = NULL;
    if (!body && !mode)
        return;
    struct dump_entry *e = add(d, subject, body ? body : "{}");
    e->config = must_have((void *)registry_parse(e->body, &d->arena));
    e->mode = mode ? keep(d, mode, strlen(mode)) : NULL;
}

// False: it lacks something.
static bool add_version(struct dump *d, const char *subject, const struct json *j, bool deleted)
{
    static const char *const members[] = {"version", "id",         "guid",     "schemaType",
                                          "schema",  "references", "metadata", "ruleSet"};
    char err[100];
    struct sbuf body = {0};
    const struct json *references = json_member(j, "references");
    if (!rest_subject_ok(subject) || rest_number(j, "version") < 1 || rest_number(j, "id") < 0 ||
        !rest_text(j, "schema"))
        return false;
    references = references && references->type == JSON_ARRAY && references->items_n ? references : NULL;
    json_open(&body, NULL, '{');
    for (size_t i = 0; i < SL_ARRAY_LEN(members); i++)
        put_member(&body, members[i],
                   strcmp(members[i], "references") ? json_member(j, members[i]) : references);
    sbuf_putc(&body, '}');
    struct dump_entry *e = add(d, subject, keep(d, sbuf_cstr(&body), body.len));
    sbuf_free(&body);
    e->version = (int32_t)rest_number(j, "version");
    e->id = (int32_t)rest_number(j, "id");
    e->deleted = deleted;
    if (references)
        e->references = json_parse(keep(d, references->source, references->source_n), references->source_n,
                                   &d->arena, err, sizeof(err));
    return true;
}

static int by_name(const void *a, const void *b)
{
    const struct dump_entry *x = a, *y = b;
    int order = strcmp(x->subject, y->subject);
    return order ? order : (x->version > y->version) - (x->version < y->version);
}

static void sort(struct dump *d)
{
    if (d->n)
        qsort(d->entries, d->n, sizeof(*d->entries), by_name);
}

struct dump_entry *dump_find(const struct dump *d, const char *subject, int32_t version)
{
    const struct dump_entry wanted = {.subject = subject, .version = version};
    return d->n ? bsearch(&wanted, d->entries, d->n, sizeof(wanted), by_name) : NULL;
}

bool dump_is_alias(const struct dump *d, const char *subject)
{
    const struct dump_entry *e = dump_find(d, subject, 0);
    const char *alias = e ? rest_text(e->config, "alias") : NULL;
    return alias && *alias;
}

void dump_free(struct dump *d)
{
    arena_free(&d->arena);
    free(d->entries);
}

// ---- a registry ---------------------------------------------------------------------------------------------------------
static bool is_listed(const struct json *versions, int64_t version)
{
    int64_t n;
    for (uint32_t i = 0; versions && i < versions->items_n; i++)
        if (json_int(&versions->items[i], version, version, &n))
            return true;
    return false;
}

// What is not found has been deleted meanwhile.
static bool is_known(const struct registry_link *l, const struct json *response)
{
    return response || l->status == 404;
}

// Calls `take` for each element of a list. `path` ends where a parameter can follow.
static bool fetch_pages(struct dump *d, struct registry_link *l, const char *path, const char *subject,
                        void (*take)(struct dump *d, const char *subject, const struct json *element))
{
    uint64_t previous = 0;
    for (uint32_t offset = 0, limit = PAGE;;) {
        arena_reset(&l->arena);
        const struct json *page =
            registry_try(l, "GET", subject, NULL, "%soffset=%u&limit=%u", path, offset, limit);
        if (l->status == 413 && limit > 1) {
            limit /= 2;
            continue;
        }
        if (!page || page->type != JSON_ARRAY)
            return page &&
                   sl_fail(l->why, sizeof(l->why), false, "schema registry: the response is not a list");
        uint64_t hash = sl_hash64(page->source, page->source_n, 0);
        if (hash == previous) // the registry ignores the offset
            return true;
        for (uint32_t i = 0; i < page->items_n; i++)
            take(d, subject, &page->items[i]);
        if (page->items_n != limit)
            return true;
        previous = hash;
        offset += limit;
    }
}

// An entry can arrive twice, if a list grows between two pages. A live version replaces its deleted twin.
static void sort_unique(struct dump *d)
{
    uint32_t n = 0;
    sort(d);
    for (uint32_t i = 0; i < d->n; i++)
        if (n && !by_name(&d->entries[n - 1], &d->entries[i]))
            d->entries[n - 1].deleted &= d->entries[i].deleted;
        else
            d->entries[n++] = d->entries[i];
    d->n = n;
}

// The full list is read first, so that a version registered between the two requests does not seem deleted.
static bool fetch_subject(struct dump *d, struct registry_link *l, const char *subject)
{
    const struct json *all = registry_try(l, "GET", subject, NULL, "subjects/*/versions?deleted=true"),
                      *live = NULL, *j;
    if (!is_known(l, all) ||
        !is_known(l, live = registry_try(l, "GET", subject, NULL, "subjects/*/versions")))
        return false;
    for (uint32_t i = 0; all && i < all->items_n; i++) {
        int64_t n = 0;
        (void)json_int(&all->items[i], 1, INT32_MAX, &n);
        if (!is_known(
                l, j = registry_try(l, "GET", subject, NULL, "subjects/*/versions/%d?deleted=true", (int)n)))
            return false;
        const char *owner = rest_text(j, "subject");
        // It was deleted or became an alias just now, and another subject has responded.
        if (owner && strcmp(owner, subject) != 0)
            return sl_fail(l->why, sizeof(l->why), false,
                           "schema registry: subject %.300s changed while it was read; try again", subject);
        if (j && !add_version(d, subject, j, !is_listed(live, n)))
            return sl_fail(l->why, sizeof(l->why), false,
                           "schema registry: version %d of %.300s lacks its id or schema", (int)n, subject);
    }
    return true;
}

static void take_as_deleted(struct dump *d, const char *subject, const struct json *element)
{
    if (registry_same_text(subject, rest_text(element, "subject")))
        (void)add_version(d, subject, element, true);
}

static void take_as_live(struct dump *d, const char *subject, const struct json *element)
{
    if (registry_same_text(subject, rest_text(element, "subject")))
        (void)add_version(d, subject, element, false);
}

// Only the list of schemas shows the versions that a subject had before it became an alias. Records still have their ids.
static bool fetch_hidden_subject(struct dump *d, struct registry_link *l, const char *subject)
{
    return fetch_pages(d, l, "schemas?subjectPrefix=*&deleted=true&", subject, take_as_deleted) &&
           fetch_pages(d, l, "schemas?subjectPrefix=*&", subject, take_as_live);
}

static void take_settings(struct dump *d, const char *unused, const struct json *element)
{
    const char *subject = rest_text(element, "subject");
    if (subject)
        add_settings(d, subject, json_member(element, "config"), rest_text(element, "mode"));
}

// `names` is a dump whose entries have only a subject.
static void add_names(struct dump *names, const struct json *list)
{
    for (uint32_t i = 0; list && i < list->items_n; i++)
        add(names, list->items[i].text ? list->items[i].text : "", NULL);
}

static void take_aliases(struct dump *names, const char *unused, const struct json *element)
{
    add_names(names, registry_member(element, "aliases"));
}

// Registries refuse what they do not have with various codes: modes, contexts, or the list of schemas.
static bool has_responded(const struct registry_link *l)
{
    return l->status > 0 && l->status < 500;
}

// A context gets the configuration in force, because registries differ in what it inherits.
static bool fetch_settings_of(struct dump *d, struct registry_link *l, const char *name)
{
    const char *subject = *name ? name : NULL, *tail = subject ? "/*" : "";
    bool global = !strcmp(name, REGISTRY_GLOBAL_CONTEXT),
         inherits = registry_name_is_context(name) && !global;
    arena_reset(&l->arena);
    const struct json *config =
        registry_try(l, "GET", subject, NULL, "config%s%s", tail, inherits ? "?defaultToGlobal=true" : "");
    if (global ? !has_responded(l) : !is_known(l, config))
        return false;
    const char *mode = rest_text(registry_try(l, "GET", subject, NULL, "mode%s", tail), "mode");
    // Some registries report this mode for every name.
    add_settings(d, name, config, registry_same_text(mode, "READWRITE") ? NULL : mode);
    return has_responded(l);
}

// Asks for the settings of every name that Confluent's API can list. Those of a context belong to the subject ":.NAME:".
static bool search_settings(struct dump *d, struct registry_link *l, const struct dump *subjects)
{
    struct dump names = {0};
    struct sbuf name = {0};
    arena_init(&names.arena, 0);
    add(&names, "", NULL);
    for (uint32_t i = 0; i < subjects->n; i++)
        add(&names, subjects->entries[i].subject, NULL);
    const struct json *contexts = registry_try(l, "GET", NULL, NULL, "contexts");
    bool ok = is_known(l, contexts);
    if (contexts)
        add(&names, REGISTRY_GLOBAL_CONTEXT, NULL);
    for (uint32_t i = 0; contexts && i < contexts->items_n; i++) {
        sbuf_reset(&name);
        sbuf_printf(&name, ":%s:", contexts->items[i].text ? contexts->items[i].text : ".");
        add(&names, registry_name_normalize(sbuf_cstr(&name), &names.arena), NULL);
    }
    ok = ok && (fetch_pages(&names, l, "schemas?subjectPrefix=*&aliases=true&latestOnly=true&",
                            ":*:", take_aliases) ||
                has_responded(l));
    sort_unique(&names);
    for (uint32_t i = 0; ok && i < names.n; i++)
        ok = fetch_settings_of(d, l, names.entries[i].subject);
    sbuf_free(&name);
    dump_free(&names);
    return ok;
}

static bool fetch_all(struct dump *d, struct registry_link *l, struct dump *subjects)
{
    const struct json *list = registry_try(l, "GET", NULL, NULL, "subjects?deleted=true");
    if (!list)
        return false;
    add_names(subjects, list);
    d->partial = !fetch_pages(d, l, "sluice/settings?", NULL, take_settings);
    if (d->partial && (d->n || !has_responded(l) || !search_settings(d, l, subjects)))
        return false;
    sort_unique(d);
    for (uint32_t i = 0; i < subjects->n; i++)
        subjects->entries[i].mark = dump_is_alias(d, subjects->entries[i].subject);
    for (uint32_t i = 0; i < subjects->n; i++) {
        arena_reset(&l->arena);
        if (!(subjects->entries[i].mark ? fetch_hidden_subject : fetch_subject)(d, l,
                                                                                subjects->entries[i].subject))
            return false;
    }
    sort_unique(d);
    return true;
}

bool dump_fetch(struct dump *d, struct registry_link *l)
{
    struct dump subjects = {0};
    *d = (struct dump){0};
    arena_init(&d->arena, 0);
    arena_init(&subjects.arena, 0);
    bool ok = fetch_all(d, l, &subjects);
    dump_free(&subjects);
    return ok || !registry_failed(l);
}

// ---- a file -------------------------------------------------------------------------------------------------------------
void dump_print(struct sbuf *out, const struct dump_entry *e)
{
    sbuf_putc(out, '{');
    if (*e->subject)
        json_put_text(out, "subject", e->subject);
    if (e->mode)
        json_put_text(out, "mode", e->mode);
    json_put_name(out, NULL);
    if (e->version)
        sbuf_printf(out, "%.*s,\"deleted\":%s}\n", (int)strlen(e->body) - 2, e->body + 1,
                    e->deleted ? "true" : "false");
    else
        sbuf_printf(out, "\"config\":%s}\n", e->body);
}

static bool load_line(struct dump *d, const struct json *j)
{
    const struct json *config = json_member(j, "config"), *deleted = json_member(j, "deleted");
    const char *subject = rest_text(j, "subject");
    if (!config)
        return add_version(d, subject, j, deleted && deleted->type == JSON_TRUE);
    add_settings(d, subject ? subject : "", config, rest_text(j, "mode"));
    return config->type == JSON_OBJECT && (!subject || rest_subject_ok(subject));
}

bool dump_load(struct dump *d, struct cli *c, const char *path)
{
    char err[200];
    struct lines in;
    struct arena a;
    const char *line;
    size_t n;
    *d = (struct dump){0};
    arena_init(&d->arena, 0);
    int rc = lines_open(&in, path, false);
    if (rc)
        return !cli_error(c, "%s: %s", path, strerror(-rc));
    arena_init(&a, 0);
    for (uint32_t number = 1; !c->failures && lines_next(&in, &line, &n); number++) {
        arena_reset(&a);
        while (n && isspace((uint8_t)line[n - 1]))
            n--;
        const struct json *j = n ? json_parse(line, n, &a, err, sizeof(err)) : NULL;
        if (n && (!j || !load_line(d, j)))
            cli_error(c, "%s: line %u: %s", path, number,
                      j ? "must have subject, version, id and schema, or config, as `sluice registry export` "
                          "writes it"
                        : err);
    }
    if (in.error)
        cli_error(c, "%s: %s", path, in.error);
    if (!d->n && !c->failures)
        cli_error(c, "%s: it has no schemas or settings; the export may have failed", path);
    lines_close(&in);
    arena_free(&a);
    sort(d);
    for (uint32_t i = 1; i < d->n && !c->failures; i++)
        if (!by_name(&d->entries[i - 1], &d->entries[i]))
            cli_error(c, "%s: it has version %d of subject %s twice", path, d->entries[i].version,
                      d->entries[i].subject);
    return !c->failures;
}
