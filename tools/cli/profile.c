#include "tools/cli/profile.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/auth/sasl/jaas.h"
#include "engine/config/config_env.h"
#include "engine/base/must.h"

enum { NAMES_MAX = 256, PATH_BYTES = 1024 };
#define SERVERS ".bootstrap.servers"

struct profiles {
    struct cli *c;
    struct {
        const char *name, *brokers;
    } all[NAMES_MAX];
    uint32_t n;
    const char *in_use;
};

// ---- the file ---------------------------------------------------------------------------------------------------------
static bool path_of(char out[PATH_BYTES])
{
    const char *base = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");
    if (base && *base == '/')
        return snprintf(out, PATH_BYTES, "%s/sluice/config", base) < PATH_BYTES;
    return home && *home && snprintf(out, PATH_BYTES, "%s/.config/sluice/config", home) < PATH_BYTES;
}

static const char *keep(struct profiles *p, const char *text, size_t n)
{
    return arena_strndup(&p->c->arena, text, n);
}

static int take(void *arg, char *key, char *value, unsigned line)
{
    struct profiles *p = arg;
    size_t n = strlen(key), tail = strlen(SERVERS);
    (void)line;
    if (strcmp(key, "profile") == 0)
        p->in_use = keep(p, value, strlen(value));
    if (strcmp(key, &SERVERS[1]) == 0)
        n = tail; // of a client's own file: a profile without a name
    else if (n <= tail || strcmp(key + n - tail, SERVERS) != 0)
        return 0;
    const char *name = keep(p, key, n - tail);
    uint32_t i = 0;
    while (i < p->n && strcmp(p->all[i].name, name) != 0)
        i++;
    if (i == NAMES_MAX)
        return 0;
    p->all[i].name = name;
    p->all[i].brokers = keep(p, value, strlen(value));
    p->n = SL_MAX(p->n, i + 1);
    return 0;
}

// A file that is not there has no profiles. False: told.
static bool load(struct profiles *p, struct cli *c)
{
    char path[PATH_BYTES], err[1024];
    *p = (struct profiles){.c = c};
    if (!path_of(path) || access(path, F_OK))
        return true;
    return !config_each_pair(path, take, p, err, sizeof(err)) || !cli_error(c, "%s", err);
}

static const char *find(const struct profiles *p, const char *name)
{
    for (uint32_t i = 0; i < p->n; i++)
        if (strcmp(p->all[i].name, name) == 0)
            return p->all[i].brokers;
    return NULL;
}

// Whether a value of sluice's -X is KEY=VALUE, as kcat takes it, and not the name of a file.
static bool is_property(const struct cli *c, const char *text)
{
    return c->command && text[strcspn(text, "/=")] == '=' && access(text, F_OK) != 0;
}

// ---- whom to ask --------------------------------------------------------------------------------------------------------
static bool from_client_file(struct cli *c, const char *path)
{
    struct profiles p = {.c = c};
    char err[1024];
    if (config_each_pair(path, take, &p, err, sizeof(err)))
        return !cli_error(c, "%s", err);
    const char *brokers = find(&p, "");
    if (brokers)
        c->brokers = brokers;
    if (!brokers || !strstr(brokers, "${"))
        return true;
    struct link_security *s = link_security_new();
    bool ok = !link_security_load(s, path, err, sizeof(err)) && !link_security_resolve(s, err, sizeof(err));
    if (ok && (brokers = link_security_get(s, &SERVERS[1])))
        c->brokers = keep(&p, brokers, strlen(brokers));
    link_security_free(s);
    return ok || !cli_error(c, "%s", err);
}

struct named {
    const char *name;
    struct link_security *security;
};

static int take_setting(void *arg, char *key, char *value, unsigned line)
{
    const struct named *x = arg;
    size_t n = strlen(x->name);
    (void)line;
    if (strncmp(key, x->name, n) == 0 && key[n] == '.')
        link_security_set(x->security, key + n + 1, value);
    return 0;
}

// What else the file says of a profile that is there. False: told.
static bool settings_of(struct cli *c, const char *name, struct link_security *security)
{
    char path[PATH_BYTES], err[1024] = "HOME is not set";
    return (path_of(path) &&
            !config_each_pair(path, take_setting, &(struct named){name, security}, err, sizeof(err))) ||
           !cli_error(c, "%s", err);
}

bool profile_is_connection_key(const char *key)
{
    static const char *const used[] = {"security.",        "ssl.",    "sasl.",    "enable.ssl.",
                                       "config.providers", "sluice.", &SERVERS[1]};
    for (size_t i = 0; i < SL_ARRAY_LEN(used); i++)
        if (strncmp(key, used[i], strlen(used[i])) == 0)
            return true;
    return false;
}

static bool is_used(const char *key)
{
    return profile_is_connection_key(key) || !strncmp(key, "schema.", 7) || !strncmp(key, "basic.auth.", 11);
}

// Each file of the option in turn. False: reported.
static bool given_files(struct cli *c, const char *option, struct link_security *to)
{
    char err[1024];
    const char *text;
    for (uint32_t at = 0; (text = args_next(c->args, option, &at));)
        if (!is_property(c, text) && link_security_load(to, text, err, sizeof(err)))
            return !cli_error(c, "%s", err);
    return true;
}

static void given_properties(struct cli *c)
{
    struct kp_str key, value;
    const char *text;
    for (uint32_t at = 0; (text = args_next(c->args, "command-config", &at));) {
        if (!is_property(c, text) || !cli_pair(c, text, &key, &value))
            continue;
        if (!is_used(key.p))
            cli_warn("-X %s has no effect: only bootstrap.servers, security.protocol, ssl.*, sasl.* and the "
                     "settings for schemas are used",
                     key.p);
        link_security_set(c->security, key.p, value.p);
    }
}

// Files and single properties, under all the names that Kafka's tools have for them.
static const char *const FILE_OPTIONS[] = {"command-config", "producer.config", "consumer.config"};
static const char *const PAIR_OPTIONS[] = {"command-property", "producer-property", "consumer-property",
                                           "producer-props"};

// False: reported.
static bool given_settings(struct cli *c)
{
    char *jaas = config_jaas_file_of(getenv("KAFKA_OPTS"));
    struct kp_str key, value;
    const char *text;
    if (jaas)
        link_security_set(c->security, "sluice.jaas.file", jaas);
    free(jaas);
    for (size_t i = 0; i < SL_ARRAY_LEN(FILE_OPTIONS); i++)
        if (!given_files(c, FILE_OPTIONS[i], c->security))
            return false;
    for (size_t i = 0; i < SL_ARRAY_LEN(PAIR_OPTIONS); i++)
        for (uint32_t at = 0; (text = args_next(c->args, PAIR_OPTIONS[i], &at));)
            if (cli_pair(c, text, &key, &value))
                link_security_set(c->security, cli_text(c, key), cli_text(c, value));
    given_properties(c);
    return true;
}

// Whether each item of a list with commas is in the other one.
static bool is_subset(const char *items, const char *list)
{
    for (size_t n; (n = strcspn(items += strspn(items, ", "), ", ")); items += n) {
        bool found = false;
        const char *p = list;
        for (size_t k; (k = strcspn(p += strspn(p, ", "), ", ")); p += k)
            found |= k == n && strncasecmp(p, items, n) == 0;
        if (!found)
            return false;
    }
    return true;
}

// Whether the options of one of Kafka's tools say how to connect.
static bool has_own_settings(struct cli *c)
{
    const char *text;
    for (size_t i = 0; i < SL_ARRAY_LEN(FILE_OPTIONS); i++)
        if (cli_option(c, FILE_OPTIONS[i]))
            return true;
    for (size_t i = 0; i < SL_ARRAY_LEN(PAIR_OPTIONS); i++)
        for (uint32_t at = 0; (text = args_next(c->args, PAIR_OPTIONS[i], &at));)
            if (profile_is_connection_key(text) && strncmp(text, &SERVERS[1], strlen(SERVERS) - 1) != 0)
                return true;
    return false;
}

// For an address without a profile's name or settings. `warns`: the command has -P.
// A file of profiles that cannot be read is no obstacle then. False: reported.
static bool consider_current_profile(struct cli *c, bool warns)
{
    char path[PATH_BYTES], err[1024];
    struct profiles p = {.c = c};
    if (!path_of(path) || config_each_pair(path, take, &p, err, sizeof(err)) || !p.in_use ||
        !find(&p, p.in_use))
        return true;
    if (is_subset(c->brokers, find(&p, p.in_use)))
        return settings_of(c, p.in_use, c->security);
    if (!warns)
        return true;
    struct link_security *unused = link_security_new();
    bool ok = settings_of(c, p.in_use, unused);
    const char *protocol = link_security_get(unused, "security.protocol");
    if (protocol && strcasecmp(protocol, "PLAINTEXT") != 0)
        cli_warn("connecting without TLS or SASL, since %s is not an address of the current profile: add -P "
                 "%s to use its settings",
                 c->brokers, p.in_use);
    link_security_free(unused);
    return ok;
}

// The password of the profile in use goes to its own brokers only; that of one that is named, to those that are given too.
static bool find_brokers(struct cli *c)
{
    const char *file, *name = cli_option(c, "profile"), *set = getenv("SLUICE_BROKERS");
    struct profiles p;
    c->brokers = NULL;
    if ((file = cli_option(c, "producer.config")) && !from_client_file(c, file))
        return false;
    for (uint32_t at = 0; (file = args_next(c->args, "command-config", &at));)
        if (!is_property(c, file) && !from_client_file(c, file))
            return false;
    static const char *const properties[] = {"command-config", "command-property", "producer-props"};
    const char *text, *key = &SERVERS[1];
    for (size_t i = 0; i < SL_ARRAY_LEN(properties); i++)
        for (uint32_t at = 0; (text = args_next(c->args, properties[i], &at));)
            if (strncmp(text, key, strlen(key)) == 0 && text[strlen(key)] == '=')
                c->brokers = text + strlen(key) + 1;
    const char *brokers = cli_option(c, "brokers");
    brokers = brokers ? brokers : cli_option(c, "bootstrap-server"); // of upstream's names
    if (brokers)
        c->brokers = brokers;
    if (!c->brokers && !name && set && *set)
        c->brokers = set;
    bool script = !c->command && !cli_option(c, "brokers"); // one of Kafka's tools, or bench without -b
    if (c->brokers && !name)
        return !brokers || has_own_settings(c) || consider_current_profile(c, !script);
    if (!load(&p, c))
        return false;
    name = name ? name : p.in_use;
    if (!c->brokers)
        c->brokers = name ? find(&p, name) : "localhost:9092";
    if (name && find(&p, name))
        return settings_of(c, name, c->security);
    return c->brokers ||
           !cli_error(c, "there is no profile %s: `sluice profile list` lists the profiles", name);
}

bool profile_brokers(struct cli *c)
{
    c->security = link_security_new();
    return find_brokers(c) && given_settings(c);
}

const char *cli_brokers_of(struct cli *c, const char *text, struct link_security *security)
{
    struct profiles p;
    if (!load(&p, c))
        return NULL;
    const char *brokers = find(&p, text);
    if (brokers && !settings_of(c, text, security))
        return NULL;
    return brokers ? brokers : text;
}

bool profile_each(struct cli *c, void (*each)(void *arg, const char *name, const char *brokers, bool in_use),
                  void *arg)
{
    struct profiles p;
    if (!load(&p, c))
        return false;
    for (uint32_t i = 0; i < p.n; i++)
        each(arg, p.all[i].name, p.all[i].brokers, p.in_use && strcmp(p.in_use, p.all[i].name) == 0);
    return true;
}

// ---- commands -----------------------------------------------------------------------------------------------------------
static void row(void *arg, const char *name, const char *brokers, bool in_use)
{
    struct cli *c = arg;
    out_text(&c->out, name);
    out_text(&c->out, brokers);
    out_bool(&c->out, in_use);
}

int profile_list(struct cli *c)
{
    out_begin(&c->out, "profile brokers in_use");
    profile_each(c, row, c);
    out_end(&c->out);
    return cli_status(c);
}

static bool make_parents(char *path)
{
    for (char *p = strchr(path + 1, '/'); p; p = strchr(p + 1, '/')) {
        *p = 0;
        bool ok = mkdir(path, 0700) == 0 || errno == EEXIST;
        *p = '/';
        if (!ok)
            return false;
    }
    return true;
}

static bool is_replaced(const char *line, const struct cfg_pair *pairs, size_t n)
{
    line += strspn(line, " \t");
    size_t length = strcspn(line, "=: \t\r\n");
    for (size_t i = 0; i < n; i++)
        if (strlen(pairs[i].key) == length && strncmp(line, pairs[i].key, length) == 0)
            return true;
    return false;
}

// Whether the next line belongs to this one, as in a long sasl.jaas.config.
static bool continues(const char *line)
{
    size_t end = strcspn(line, "\r\n"), n = 0;
    while (n < end && line[end - n - 1] == '\\')
        n++;
    return n % 2;
}

// As a properties file has it; `special` are the characters that would end it.
static void put_escaped(FILE *out, const char *text, const char *special)
{
    for (const char *p = text; *p; p++) {
        if ((unsigned char)*p < ' ' || (*p == ' ' && (p == text || !p[1])))
            fprintf(out, "\\u%04x", *p);
        else
            fprintf(out, "%s%c", strchr(special, *p) ? "\\" : "", *p);
    }
}

// Puts lines into the file in place of those with the same keys; everything else stays as it is. False: it could not be read to its end.
static bool copy_with(FILE *in, FILE *out, const struct cfg_pair *pairs, size_t n)
{
    char *line = NULL;
    size_t cap = 0;
    bool ended = true, joined = false, dropped = false; // the last line may have no end
    while (in && getline(&line, &cap, in) > 0) {
        dropped = joined ? dropped : is_replaced(line, pairs, n);
        joined = (joined || !strchr("#!", line[strspn(line, " \t")])) && continues(line);
        if (!dropped) {
            fputs(line, out);
            ended = strchr(line, '\n');
        }
    }
    free(line);
    fprintf(out, "%s%s", ended ? "" : "\n", joined ? "\n" : "");
    for (size_t i = 0; i < n; i++) {
        put_escaped(out, pairs[i].key, "\\=: ");
        fputc('=', out);
        put_escaped(out, pairs[i].value, "\\");
        fputc('\n', out);
    }
    return !in || !ferror(in);
}

static int set(struct cli *c, const struct cfg_pair *pairs, size_t n)
{
    char named[PATH_BYTES], real[PATH_MAX], fresh[PATH_MAX + 16];
    if (!path_of(named))
        return cli_error(c, "cannot store profiles: HOME is not set");
    if (!make_parents(named))
        return cli_error(c, "%s: %s", named, strerror(errno));
    const char *path = realpath(named, real) ? real : named; // a link stays one
    snprintf(fresh, sizeof(fresh), "%s.%d", path, (int)getpid());
    FILE *in = fopen(path, "re");
    if (!in && errno != ENOENT) // what is in it would be lost
        return cli_error(c, "%s: %s", path, strerror(errno));
    mode_t mask = umask(077); // it may have passwords
    FILE *out = fopen(fresh, "wxe");
    umask(mask);
    bool whole = out && copy_with(in, out, pairs, n);
    if (in)
        fclose(in);
    if (!out || fclose(out) || !whole || rename(fresh, path)) {
        int rc = errno;
        unlink(fresh);
        return cli_error(c, "%s: %s", path, strerror(rc));
    }
    return CLI_OK;
}

static const char *joined(struct cli *c, const char *first, char between, const char *second)
{
    size_t cap = strlen(first) + strlen(second) + 2;
    char *text = must_array(&c->arena, cap, 1);
    snprintf(text, cap, "%s%c%s", first, between, second);
    return text;
}

// Whether a path begins at `p`, a place in the value of `key`.
static bool begins_path(const char *key, const char *value, const char *p, bool placeholders)
{
    static const char keytab[] = "keyTab=\"";
    const char *last = strrchr(key, '.') ? strrchr(key, '.') : key;
    size_t before = (size_t)(p - value);
    if (strstr(key, ".param.allowed.paths")) {
        while (before && value[before - 1] == ' ')
            before--;
        return !strchr(", ", *p) && (!before || value[before - 1] == ',');
    }
    if (!before)
        return strcmp(value, "probe") != 0 && (!strcmp(last, ".location") || !strcmp(last, ".keytab") ||
                                               !strcmp(last, ".file") || !strncmp(key, "schema.file.", 12));
    if (!strcmp(key, "sasl.jaas.config") && before >= strlen(keytab) &&
        !strncmp(p - strlen(keytab), keytab, strlen(keytab)))
        return p[strcspn(p, ":\"")] != ':'; // not FILE:/path
    const char *open =
        placeholders && p[-1] == ':' ? memrchr(value, '$', before) : NULL; // ${provider:PATH:KEY}
    return open && open[1] == '{' && open + strcspn(open, ":}") == p - 1 && p[strcspn(p, ":}")] == ':' &&
           strchr(p, '}');
}

// A profile is used from any directory, so the files that it names get their whole path.
static const char *lasting_value(struct cli *c, const char *key, const char *value, bool placeholders)
{
    char here[PATH_MAX];
    struct sbuf out = {0};
    for (const char *p = value; *p; p++) {
        if (*p != '/' && *p != '$' && begins_path(key, value, p, placeholders) && getcwd(here, sizeof(here)))
            sbuf_printf(&out, "%s/", here);
        sbuf_putc(&out, *p);
    }
    const char *kept = arena_strndup(&c->arena, sbuf_cstr(&out), out.len);
    sbuf_free(&out);
    return kept;
}

// Whether placeholders will be resolved, by the new properties or by those that the profile keeps.
static bool has_providers(struct cli *c, const char *name, const struct link_security *given)
{
    struct link_security *kept = link_security_new();
    bool has = link_security_get(given, "config.providers") ||
               (cli_brokers_of(c, name, kept) && link_security_get(kept, "config.providers"));
    link_security_free(kept);
    return has;
}

// Saves the address, and the properties of -X that have an effect. c->security will not do: it has those of the current profile too.
static int save(struct cli *c, const char *name, const char *brokers, struct link_security *given)
{
    struct kp_str key, value;
    const char *text;
    size_t n = 1;
    if (!given_files(c, "command-config", given))
        return CLI_FAILED;
    for (uint32_t at = 0; (text = args_next(c->args, "command-config", &at));)
        if (is_property(c, text) && cli_pair(c, text, &key, &value))
            link_security_set(given, key.p, value.p);
    link_security_set(given, &SERVERS[1], brokers);
    for (const struct jaas_option *o = link_security_settings(given); o; o = o->next)
        n++;
    struct cfg_pair *pairs = must_array(&c->arena, n, sizeof(*pairs));
    bool placeholders = has_providers(c, name, given);
    n = 0;
    for (const struct jaas_option *o = link_security_settings(given); o; o = o->next)
        if (is_used(o->key) && o->value &&
            o->value == link_security_get(given, o->key)) // of one key the latest
            pairs[n++] = (struct cfg_pair){.key = joined(c, name, '.', o->key),
                                           .value = lasting_value(c, o->key, o->value, placeholders)};
    return set(c, pairs, n);
}

int profile_add(struct cli *c)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";
    const char *name = c->args->rest[0], *brokers = c->args->rest[1];
    char err[512];
    struct client_config cfg = {.brokers = brokers, .id = "sluice"};
    if (!*name || name[strspn(name, plain)] || strlen(name) > 64)
        return cli_wrong(c, "%s: a profile name must consist of at most 64 letters, digits, - and _", name);
    struct client *k = client_create(reactor_current(), &cfg, err, sizeof(err));
    if (!k)
        return cli_wrong(c, "%s", err);
    client_destroy(k);
    struct link_security *given = link_security_new();
    int status = save(c, name, brokers, given);
    link_security_free(given);
    if (!status)
        cli_done(c, "profile", name, "added");
    return status;
}

int profile_use(struct cli *c)
{
    struct profiles p;
    const char *name = c->args->rest[0];
    if (!load(&p, c))
        return CLI_FAILED;
    if (!find(&p, name))
        return cli_error(c, "there is no profile %s: create it with `sluice profile add`", name);
    int status = set(c, &(struct cfg_pair){.key = "profile", .value = name}, 1);
    if (!status)
        cli_done(c, "profile", name, "using");
    return status;
}
