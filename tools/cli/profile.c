#include "tools/cli/profile.h"

#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/config_env.h"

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

// The last file of this option, or NULL.
static const char *file_of(const struct cli *c, const char *option)
{
    const char *file = NULL, *text;
    for (uint32_t at = 0; (text = args_next(c->args, option, &at));)
        file = is_property(c, text) ? file : text;
    return file;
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

static void given_properties(struct cli *c)
{
    struct kp_str key, value;
    const char *text;
    for (uint32_t at = 0; (text = args_next(c->args, "command-config", &at));) {
        if (!is_property(c, text) || !cli_pair(c, text, &key, &value))
            continue;
        if (!profile_is_connection_key(key.p))
            cli_warn(
                "-X %s has no effect: only bootstrap.servers, security.protocol, ssl.* and sasl.* are used",
                key.p);
        link_security_set(c->security, key.p, value.p);
    }
}

// Files and single properties, under all the names that upstream's tools have for them. False: told.
static bool given_settings(struct cli *c)
{
    static const char *const files[] = {"command-config", "producer.config", "consumer.config"};
    static const char *const pairs[] = {"command-property", "producer-property", "consumer-property",
                                        "producer-props"};
    char err[1024], *jaas = config_jaas_file_of(getenv("KAFKA_OPTS"));
    struct kp_str key, value;
    const char *text;
    if (jaas)
        link_security_set(c->security, "sluice.jaas.file", jaas);
    free(jaas);
    for (size_t i = 0; i < SL_ARRAY_LEN(files); i++)
        if ((text = file_of(c, files[i])) && link_security_load(c->security, text, err, sizeof(err)))
            return !cli_error(c, "%s", err);
    for (size_t i = 0; i < SL_ARRAY_LEN(pairs); i++)
        for (uint32_t at = 0; (text = args_next(c->args, pairs[i], &at));)
            if (cli_pair(c, text, &key, &value))
                link_security_set(c->security, cli_text(c, key), cli_text(c, value));
    given_properties(c);
    return true;
}

// The password of the profile in use goes to its own brokers only; that of one that is named, to those that are given too.
static bool find_brokers(struct cli *c)
{
    const char *file = file_of(c, "command-config"), *name = cli_option(c, "profile"),
               *set = getenv("SLUICE_BROKERS");
    struct profiles p;
    c->brokers = NULL;
    file = file ? file : cli_option(c, "producer.config");
    if (file && !from_client_file(c, file))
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
    if (c->brokers && !name)
        return true;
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

// Puts a line into the file in place of that with the same key; everything else stays as it is. False: it
// could not be read to its end.
static bool copy_with(FILE *in, FILE *out, const char *key, const char *value)
{
    char *line = NULL;
    size_t cap = 0, n = strlen(key);
    bool ended = true; // the last line may have no end
    while (in && getline(&line, &cap, in) > 0)
        if (strncmp(line, key, n) != 0 || (line[n] != '=' && line[n] != ' ')) {
            fputs(line, out);
            ended = strchr(line, '\n');
        }
    free(line);
    fprintf(out, "%s%s=%s\n", ended ? "" : "\n", key, value);
    return !in || !ferror(in);
}

static int set(struct cli *c, const char *key, const char *value)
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
    bool whole = out && copy_with(in, out, key, value);
    if (in)
        fclose(in);
    if (!out || fclose(out) || !whole || rename(fresh, path)) {
        int rc = errno;
        unlink(fresh);
        return cli_error(c, "%s: %s", path, strerror(rc));
    }
    return CLI_OK;
}

int profile_add(struct cli *c)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-";
    const char *name = c->args->rest[0], *brokers = c->args->rest[1];
    char key[256], err[512];
    struct client_config cfg = {.brokers = brokers, .id = "sluice"};
    if (!*name || name[strspn(name, plain)] || strlen(name) > 64)
        return cli_wrong(c, "%s: a profile name must consist of at most 64 letters, digits, - and _", name);
    struct client *k = client_create(reactor_current(), &cfg, err, sizeof(err));
    if (!k)
        return cli_wrong(c, "%s", err);
    client_destroy(k);
    snprintf(key, sizeof(key), "%s" SERVERS, name);
    int status = set(c, key, brokers);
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
    int status = set(c, "profile", name);
    if (!status)
        cli_done(c, "profile", name, "using");
    return status;
}
