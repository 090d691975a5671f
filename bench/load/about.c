#include "bench/load/about.h"

#include <sched.h>
#include <stdio.h>
#include <string.h>
#include <sys/utsname.h>
#include <unistd.h>

#include "engine/client/admin.h"
#include "proto/checkup.h"
#include "proto/gen/api_versions_request.h"
#include "proto/gen/api_versions_response.h"
#include "proto/gen/keys.h"

// ---- the command ----------------------------------------------------------------------------------------------------
// Where the first secret value begins, or NULL. It may have commas, so its end is unknown.
static const char *secret_value(const char *word)
{
    static const char *const NAMES[] = {"password",   "secret", "token",    "jaas",
                                        "credential", ".key=",  "user.info"};
    for (const char *p = word; *p; p++) {
        const char *end = p + strcspn(p, "=,");
        if (*p == '?' && strstr(word, "://"))
            return p + 1;
        for (size_t i = 0; i < SL_ARRAY_LEN(NAMES) && *end == '='; i++)
            if (strncasecmp(p, NAMES[i], strlen(NAMES[i])) == 0)
                return end + 1;
    }
    return NULL;
}

void about_hide_secrets(const char *word, struct sbuf *out)
{
    const char *secret = secret_value(word), *end = secret ? secret : word + strlen(word);
    const char *scheme = strstr(word, "://"), *equals = strchr(word, '='), *at = strrchr(word, '@');
    if (scheme &&
        memchr(word, '@', (size_t)(scheme - word))) // An earlier address of a list has a password too.
        scheme = NULL;
    const char *user = scheme ? scheme + 3 : equals ? equals + 1 : word;
    if (at && user < at && user < end && (scheme || memchr(user, ':', (size_t)(at - user)))) {
        sbuf_printf(out, "%.*s***", (int)(user - word), word);
        word = at;
    }
    if (word < end)
        sbuf_printf(out, "%.*s%s", (int)(end - word), word, secret ? "***" : "");
}

static void quote(const char *word, struct sbuf *out)
{
    bool plain = *word && !strpbrk(word, " \t\n!\"#$&'()*;<>?[\\]^`{|}~");
    sbuf_puts(out, plain ? " " : " '");
    for (const char *p = word; *p; p++) {
        sbuf_putc(out, *p);
        sbuf_puts(out, *p == '\'' ? "\\''" : "");
    }
    sbuf_puts(out, plain ? "" : "'");
}

// `script` points into `word`, or at its end.
static void hide_arguments(const char *word, const char *script, struct sbuf *out)
{
    struct sbuf shown = {0};
    script += strspn(script, " \t\n");
    script += strcspn(script, " \t\n=");
    sbuf_printf(&shown, "%.*s%s", (int)(script - word), word, *script ? " ***" : "");
    about_hide_secrets(sbuf_cstr(&shown), out);
    sbuf_free(&shown);
}

void about_script(const char *script, struct sbuf *out)
{
    hide_arguments(script, script, out);
}

static bool is_script(const char *at, const char *const *scripts)
{
    while (*scripts && *scripts != at)
        scripts++;
    return *scripts != NULL;
}

void about_command(int argc, char *const *argv, const char *const *scripts, struct sbuf *out)
{
    struct sbuf word = {0};
    sbuf_puts(out, argv[0]);
    for (int i = 1; i < argc; i++) {
        const char *script = argv[i];
        while (*script && !is_script(script, scripts))
            script++;
        sbuf_reset(&word);
        hide_arguments(argv[i], script, &word);
        quote(sbuf_cstr(&word), out);
    }
    sbuf_free(&word);
}

// ---- the machine ----------------------------------------------------------------------------------------------------
void about_machine(char *out, size_t cap)
{
    char line[256], model[128] = ""; // arm64 names none
    struct utsname system = {0};
    cpu_set_t allowed;
    FILE *f = fopen("/proc/cpuinfo", "re");
    while (f && fgets(line, sizeof(line), f))
        if (sscanf(line, "model name : %127[^\n]", model) == 1)
            break;
    if (f)
        fclose(f);
    uname(&system);
    long cpus =
        sched_getaffinity(0, sizeof(allowed), &allowed) ? sysconf(_SC_NPROCESSORS_ONLN) : CPU_COUNT(&allowed);
    snprintf(out, cap, "%s%s%ld CPU%s, %.1f GiB of memory, %s %s %s", model, model[0] ? ", " : "", cpus,
             cpus == 1 ? "" : "s",
             (double)sysconf(_SC_PHYS_PAGES) * (double)sysconf(_SC_PAGESIZE) / (1 << 30), system.sysname,
             system.release, system.machine);
}

// ---- the product ----------------------------------------------------------------------------------------------------
static bool name_sluice(struct client *client, struct client_to broker, struct arena *arena, char *out,
                        size_t cap)
{
    struct config_query query = {.to = broker, .type = RESOURCE_BROKER, .keys = CONFIG_KEYS(KP_HEALTH)};
    config_list found;
    if (client_describe_configs(client, query, &found, arena))
        return false;
    struct kp_str version = config_list_value(&found, KP_VERSION);
    if (version.n > 0)
        snprintf(out, cap, "Sluice %.*s", version.n, version.p);
    return out[0] != 0;
}

// The Kafka release whose highest metadata.version this is.
static const char *release_of(int level)
{
    static const struct {
        int level;
        const char *name;
    } RELEASES[] = {{7, "3.3"},  {8, "3.4"},  {11, "3.5"}, {14, "3.6"}, {19, "3.7"}, {20, "3.8"},
                    {21, "3.9"}, {25, "4.0"}, {27, "4.1"}, {29, "4.2"}, {30, "4.3"}, {33, "4.4"}};
    for (size_t i = 0; i < SL_ARRAY_LEN(RELEASES); i++)
        if (level <= RELEASES[i].level)
            return RELEASES[i].name;
    return "newer than 4.4";
}

void about_product(struct client *client, int32_t node, struct arena *arena, char *out, size_t cap)
{
    struct client_to broker = {.route = CLIENT_NODE, .node = node};
    struct kp_api_versions_request request;
    struct kp_api_versions_response response;
    kp_api_versions_request_init(&request);
    request.client_software_name = KP_STR_LIT("sluice");
    request.client_software_version = KP_STR_LIT(SLUICE_VERSION);
    out[0] = 0;
    if (name_sluice(client, broker, arena, out, cap) ||
        client_ask(client, broker, KEY_API_VERSIONS, &request, &response, arena))
        return;
    for (int32_t i = 0; i < response.supported_features_n; i++)
        if (kp_str_eq(response.supported_features[i].name, KP_STR_LIT("metadata.version")))
            snprintf(out, cap, "Kafka %s or compatible",
                     release_of(response.supported_features[i].max_version));
}
