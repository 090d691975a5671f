// `sluice registry export | import | copy` move schemas between registries with their ids, which records contain. The target is put into
// IMPORT mode and left there: until the source has stopped, ids that the target gave out itself could clash with the source's.
#include <stdarg.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/base/time_units.h"
#include "engine/http/client.h"
#include "tools/registry/store/names.h"
#include "tools/registry/store/portable.h"
#include "tools/registry/store/registry.h"
#include "tools/cli/commands/registry_dump.h"
#include "tools/cli/commands/schema.h"
#include "tools/cli/when.h"

enum { REFERENCES_DEEP_MAX = 200 };
enum mark { UNSEEN, VISITING, STORED, FAILED };

static const char PARTIAL[] = "the source cannot list names without versions: their settings are left out, "
                              "except for the aliases that it reports";

#define FORCE                                                                                                \
    {                                                                                                        \
        "force", 0, NULL, "Put the target into IMPORT mode although it has schemas", CLI_WORD                \
    }

const struct cli_option registry_import_options[] = {
    REGISTRY_OPTION,
    FORCE,
    {"allow-invalid", 0, NULL, "Also import schemas that are empty or do not parse", CLI_WORD},
    {0}};
const struct cli_option registry_copy_options[] = {
    REGISTRY_OPTION,
    FORCE,
    {"source-config", 0, "FILE",
     "Client properties for the source: basic.auth.user.info and schema.registry.ssl.*", CLI_FILE},
    {"every", 0, "TIME", "Copy again at this interval, until the target leaves IMPORT mode", CLI_WORD},
    {0}};

// Hashes of the warnings so far, so that a copy does not repeat them in every round.
struct warnings {
    uint64_t *v;
    uint32_t n, cap;
};

struct importing {
    struct warnings *warnings;
    bool from_file;
    struct registry_link *to;
    struct dump *source, target;
    bool first;  // the command may still change the target's mode
    bool began;  // the target is in IMPORT mode
    bool halted; // no further request can succeed
    uint32_t added, present, deleted, settings;
};

__attribute__((format(printf, 2, 3))) static void warn_once(struct warnings *w, const char *fmt, ...)
{
    char text[4096];
    va_list ap;
    va_start(ap, fmt);
    (void)vsnprintf(text, sizeof(text), fmt, ap);
    va_end(ap);
    uint64_t hash = sl_hash64(text, strlen(text), 0);
    for (uint32_t i = 0; i < w->n; i++)
        if (w->v[i] == hash)
            return;
    MUST_ROOM(w->v, w->n, w->cap);
    w->v[w->n++] = hash;
    cli_warn("%s", text);
}

static const char *owner_of(const struct dump_entry *e)
{
    return *e->subject ? e->subject : "the registry";
}

// ---- importing ----------------------------------------------------------------------------------------------------------
static bool refused(struct importing *m, const struct dump_entry *e)
{
    struct registry_link *l = m->to;
    m->halted |= l->status < 0 || l->status == 401 || l->status >= 500;
    if (e->version)
        return !cli_error(l->c, "version %d of subject %s: %s", e->version, e->subject, l->why);
    return !cli_error(l->c, "settings of %s: %s", owner_of(e), l->why);
}

// 1 or 0; -1: l->why says why that is not known.
static int is_importing(struct registry_link *l)
{
    const char *mode = rest_text(registry_try(l, "GET", NULL, NULL, "mode"), "mode");
    return l->status != 200 ? -1 : mode && !strcmp(mode, "IMPORT");
}

static bool has_versions(const struct dump *d)
{
    for (uint32_t i = 0; i < d->n; i++)
        if (d->entries[i].version)
            return true;
    return false;
}

// Comes before every change. A target that has schemas and is not in IMPORT mode is in use: a copy that is started again after the
// cut-over must not stop its registrations, or undo its settings.
static bool begin(struct importing *m)
{
    struct registry_link *l = m->to;
    arena_reset(&l->arena);
    if (m->began || m->halted)
        return !m->halted;
    int importing = is_importing(l);
    if (!importing && (!m->first || (has_versions(&m->target) && !cli_flag(l->c, "force"))))
        cli_error(l->c, "the target is in use: it is not in IMPORT mode, and nothing was changed; --force "
                        "changes its mode");
    else if (!(m->began =
                   importing > 0 ||
                   (!importing && registry_try(l, "PUT", NULL, "{\"mode\":\"IMPORT\"}", "mode?force=true"))))
        cli_error(l->c, "the target cannot be put into IMPORT mode: %s", l->why);
    m->halted = !m->began;
    return m->began;
}

// As it is served. NULL: it has none.
static const char *text_of(const struct dump_entry *e, struct arena *a)
{
    const struct json *body = registry_parse(e->body, a);
    struct registry_content content;
    return registry_content_read(body, a, &content) ? rest_text(body, "schema")
                                                    : registry_content_portable(&content, a).text;
}

// Two registries that began empty both have a version 1 with id 1, so equal numbers prove nothing. Their formatting may differ.
static bool is_present(struct importing *m, const struct dump_entry *e, const struct dump_entry *there)
{
    struct registry_link *l = m->to;
    arena_reset(&l->arena);
    bool same = there->id == e->id && !strcmp(there->body, e->body);
    if (there->id == e->id && !same && dump_is_alias(&m->target, e->subject)) { // it cannot be looked up
        same = registry_same_text(text_of(e, &l->arena), text_of(there, &l->arena));
    } else if (there->id == e->id && !same) {
        const struct json *found = registry_try(l, "POST", e->subject, e->body, "subjects/*?deleted=true");
        if (l->status != 200 && l->status != 404)
            return refused(m, e);
        // The same id in another context is no match.
        same =
            rest_number(found, "id") == e->id && registry_same_text(rest_text(found, "subject"), e->subject);
    }
    m->present += same;
    return same || !cli_error(l->c,
                              "version %d of subject %s has id %d in the source, but is another schema or "
                              "has another id (%d) in the "
                              "target: its records would be misread",
                              e->version, e->subject, e->id, there->id);
}

// A registry imports text without parsing it, and a file may be damaged. A check against a subject without versions only parses.
static bool is_valid(struct importing *m, const struct dump_entry *e)
{
    struct registry_link *l = m->to;
    if (!m->from_file || cli_flag(l->c, "allow-invalid"))
        return true;
    if (e->references && !begin(m)) // only an import may refer to soft-deleted versions
        return false;
    arena_reset(&l->arena);
    const char *text = text_of(e, &l->arena);
    bool empty = !text || !text[strspn(text, " \t\r\n")];
    if (!empty && registry_try(l, "POST", registry_name_beside(e->subject, "sluice:import-check", &l->arena),
                               e->body, "compatibility/subjects/*/versions"))
        return true;
    if (empty || l->error == REGISTRY_INVALID_SCHEMA)
        return !cli_error(l->c, "version %d of subject %s is left out (--allow-invalid imports it): %s",
                          e->version, e->subject, empty ? "the schema is empty" : l->why);
    warn_once(m->warnings, "schemas are imported unchecked: %s", l->why);
    return true;
}

// A request for an alias would change another subject.
static bool is_reachable(struct importing *m, const struct dump_entry *e)
{
    return !dump_is_alias(&m->target, e->subject) ||
           !cli_error(m->to->c,
                      "version %d of subject %s: the name is an alias in the target; run `sluice schema "
                      "alias %s --unset` first",
                      e->version, e->subject, e->subject);
}

// Two schemas can be served with one text, for which the target has only one GUID.
static void check_guid(struct importing *m, const struct dump_entry *e, const char *issued)
{
    const char *guid = rest_text(registry_parse(e->body, &m->to->arena), "guid");
    if (guid && issued && strcmp(guid, issued) != 0 &&
        !registry_try(m->to, "GET", guid, NULL, "schemas/guids/*"))
        warn_once(m->warnings,
                  "version %d of subject %s has another GUID in the target: records that name it as %s "
                  "cannot be read there",
                  e->version, e->subject, guid);
}

static bool store(struct importing *m, const struct dump_entry *e)
{
    const struct dump_entry *there = dump_find(&m->target, e->subject, e->version);
    if (there)
        return is_present(m, e, there);
    if (!is_reachable(m, e) || !is_valid(m, e) || !begin(m))
        return false;
    const struct json *said = registry_try(m->to, "POST", e->subject, e->body, "subjects/*/versions");
    int64_t id = rest_number(said, "id"), version = rest_number(said, "version");
    if (!said)
        return refused(m, e);
    if (id != e->id || (version >= 0 && version != e->version))
        return !cli_error(m->to->c,
                          "version %d of subject %s has id %d, but the target has stored it with another id "
                          "(%lld) or version",
                          e->version, e->subject, e->id, (long long)id);
    check_guid(m, e, rest_text(said, "guid"));
    m->added++;
    return true;
}

// The version that a reference of `e` names, in the context of `e` unless it has its own. NULL: the source lacks it.
static struct dump_entry *referenced(const struct importing *m, const struct dump_entry *e,
                                     const struct json *reference)
{
    const char *subject = rest_text(reference, "subject");
    int64_t version = rest_number(reference, "version");
    if (!subject || version < 1)
        return NULL;
    return dump_find(m->source, registry_name_beside(e->subject, subject, &m->source->arena),
                     (int32_t)version);
}

// Stores a version after those that it refers to, and appends it to `order`.
// NOLINTNEXTLINE(misc-no-recursion): REFERENCES_DEEP_MAX
static void store_with_references(struct importing *m, struct dump_entry *e, int depth,
                                  struct dump_entry ***order)
{
    if (!e || e->mark != UNSEEN || depth > REFERENCES_DEEP_MAX || m->halted)
        return;
    e->mark = VISITING;
    for (uint32_t i = 0; e->references && i < e->references->items_n; i++)
        store_with_references(m, referenced(m, e, &e->references->items[i]), depth + 1, order);
    e->mark = !m->halted && store(m, e) ? STORED : FAILED;
    *(*order)++ = e;
}

static void soft_delete(struct importing *m, const struct dump_entry *e)
{
    const struct dump_entry *there = dump_find(&m->target, e->subject, e->version);
    if (e->mark != STORED || !e->deleted || (there && there->deleted) || !is_reachable(m, e) || !begin(m))
        return;
    m->deleted += registry_try(m->to, "DELETE", e->subject, NULL, "subjects/*/versions/%d", e->version) ||
                  refused(m, e);
}

static bool has_settings(const struct dump_entry *there, const struct dump_entry *e, struct arena *a)
{
    const struct json *has = there ? there->config : NULL;
    return registry_same_text(registry_print(has, a),
                              registry_print(registry_merge(has, e->config, 1, a), a));
}

// A registry may accept a setting that it does not know, and forget it.
static void verify_settings(struct importing *m, const struct dump_entry *e, const struct json *kept)
{
    const struct json *unsupported = registry_member(kept, "unsupported");
    for (uint32_t i = 0; i < e->config->items_n; i++) {
        const struct json *wanted = &e->config->items[i];
        if (strcmp(wanted->name, "compatibility") != 0 && registry_setting_is_on(wanted) &&
            !registry_member(kept, wanted->name))
            cli_error(m->to->c, "setting %s of %s is not supported by the target, which has dropped it",
                      wanted->name, owner_of(e));
    }
    for (uint32_t i = 0; unsupported && i < unsupported->items_n; i++)
        if (unsupported->items[i].text)
            warn_once(m->warnings, "setting %s of %s is stored, but not supported",
                      unsupported->items[i].text, owner_of(e));
}

// A mode would stop the next round, and the source is often read-only just for the move.
static void configure(struct importing *m, const struct dump_entry *e)
{
    struct registry_link *l = m->to;
    const struct dump_entry *there = dump_find(&m->target, e->subject, 0);
    const char *subject = *e->subject ? e->subject : NULL, *tail = subject ? "/*" : "";
    arena_reset(&l->arena);
    if (e->mode && !(there && registry_same_text(there->mode, e->mode)))
        warn_once(m->warnings,
                  "mode %s of %s is not copied: set it with `sluice schema mode` after the take-over",
                  e->mode, owner_of(e));
    if (has_settings(there, e, &l->arena) || !begin(m))
        return;
    const struct json *kept = registry_try(l, "PUT", subject, e->body, "config%s", tail)
                                  ? registry_try(l, "GET", subject, NULL, "config%s", tail)
                                  : NULL;
    m->settings += kept || refused(m, e);
    if (kept)
        verify_settings(m, e, kept);
}

// The source may have lost a setting since an earlier copy, or the target's operator may have chosen it.
static void warn_of_extra_settings(struct importing *m, const struct dump_entry *there)
{
    const struct dump_entry *e = dump_find(m->source, there->subject, 0);
    for (uint32_t i = 0; there->config && i < there->config->items_n; i++) {
        const struct json *has = &there->config->items[i];
        bool is_default =
            !*there->subject && !strcmp(has->name, "compatibility"); // every registry reports one
        if (!is_default && registry_setting_is_on(has) && !(e && registry_member(e->config, has->name)))
            warn_once(m->warnings, "setting %s of %s stays in the target, although the source lacks it",
                      has->name, owner_of(there));
    }
}

static void report(const struct importing *m)
{
    struct cli *c = m->to->c;
    if (c->quiet)
        return;
    out_begin(&c->out, "#added #present #deleted #settings");
    out_int(&c->out, m->added);
    out_int(&c->out, m->present);
    out_int(&c->out, m->deleted);
    out_int(&c->out, m->settings);
    out_end(&c->out);
    if (m->began) // only another vendor's registry cannot list its settings
        out_say(&c->out, "The target is in IMPORT mode. When the source takes no more schemas, run %s.\n",
                m->target.partial ? "`sluice schema mode --set readwrite` on the target"
                                  : "`sluice registry take-over`");
    (void)fflush(c->out.to);
}

// A referenced version cannot be deleted, so deletions come last, and in the reverse order.
static void import_dump(struct registry_link *to, struct dump *source, bool first, struct warnings *warnings)
{
    struct importing m = {.to = to,
                          .source = source,
                          .first = first,
                          .warnings = warnings,
                          .from_file = to->c->command->run == registry_import_command};
    struct dump_entry **order = must_array(&source->arena, source->n, sizeof(void *)), **end = order;
    if (dump_fetch(&m.target, to) && (!first || !cli_flag(to->c, "every") || begin(&m))) {
        for (uint32_t i = 0; i < source->n; i++)
            if (source->entries[i].version)
                store_with_references(&m, &source->entries[i], 0, &end);
        while (end > order)
            soft_delete(&m, *--end);
        for (uint32_t i = 0; i < source->n; i++)
            if (!source->entries[i].version)
                configure(&m, &source->entries[i]);
        for (uint32_t i = 0; i < m.target.n && !m.from_file && !m.halted; i++)
            warn_of_extra_settings(&m, &m.target.entries[i]);
        if (source->partial)
            warn_once(warnings, "%s", PARTIAL);
        report(&m);
    }
    dump_free(&m.target);
}

// ---- commands -----------------------------------------------------------------------------------------------------------
static int export_all(struct registry_link *l)
{
    struct dump d;
    struct sbuf line = {0};
    bool ok = dump_fetch(&d, l);
    if (ok && d.partial)
        cli_warn("%s", PARTIAL);
    for (uint32_t i = 0; ok && i < d.n; i++) {
        dump_print(&line, &d.entries[i]);
        ok = out_write(&line);
    }
    sbuf_free(&line);
    dump_free(&d);
    return cli_status(l->c);
}

static int import_file(struct registry_link *l)
{
    struct dump d;
    struct warnings warnings = {0};
    if (dump_load(&d, l->c, l->c->args->rest[0]))
        import_dump(l, &d, true, &warnings);
    free(warnings.v);
    dump_free(&d);
    return cli_status(l->c);
}

// With an interval it goes on while the target is in IMPORT mode, or cannot be asked. The last round decides the exit status.
static void copy_rounds(struct registry_link *from, struct registry_link *to, int64_t ms)
{
    struct warnings warnings = {0};
    for (bool first = true; first || (ms && !out_error() && is_importing(to)); first = false) {
        struct dump d;
        to->c->failures = 0;
        if (dump_fetch(&d, from))
            import_dump(to, &d, first, &warnings);
        dump_free(&d);
        fiber_sleep((uint64_t)ms * MS);
    }
    free(warnings.v);
}

// The source gets none of the target's credentials.
static int copy_all(struct registry_link *to)
{
    struct cli *c = to->c;
    char err[1024];
    const char *file = cli_option(c, "source-config"), *every = cli_option(c, "every");
    int64_t ms = 0;
    if (every && (!when_duration(every, &ms) || ms < 1 || ms > INT32_MAX))
        return cli_wrong(c, "--every %s: must be a duration such as 30s or 2m", every);
    struct link_security *settings = link_security_new();
    if (file && link_security_load(settings, file, err, sizeof(err))) {
        cli_error(c, "%s", err);
    } else {
        struct registry_link from;
        if (registry_link_open(&from, c, settings, c->args->rest[0]))
            copy_rounds(&from, to, ms);
        registry_link_close(&from);
    }
    link_security_free(settings);
    return cli_status(c);
}

int registry_export_command(struct cli *c)
{
    return schema_with_registry(c, export_all);
}

int registry_import_command(struct cli *c)
{
    return schema_with_registry(c, import_file);
}

int registry_copy_command(struct cli *c)
{
    if (!http_url_ok(c->args->rest[0]))
        return cli_wrong(c, "the source must be a URL that begins with http:// or https://");
    return schema_with_registry(c, copy_all);
}
