#include "tools/sluiced/console.h"

#include <arpa/inet.h>
#include <sched.h>
#include <string.h>
#include <sys/resource.h>
#include <unistd.h>

#include "engine/base/log.h"
#include "net/tls/https.h"
#include "tools/console/console.h"
#include "tools/console/token.h"
#include "tools/schema/client/rest.h"
#include "tools/sluiced/reach.h"
#include "tools/sluiced/side.h"

enum { NICE = 10 };

static struct {
    const struct config *cfg;
    struct console_config config;
    struct reach way;
    struct console *console;
    struct https *https;
    struct side *side;
    struct sbuf hosts;
    char registry[300], err[1024];
} the;

// ---- the console's thread -------------------------------------------------------------------------------------------------
static void open_fiber(void *arg)
{
    the.console = console_open(reactor_current(), &the.config, the.err, sizeof(the.err));
}

// A certificate has the names of the broker, and rarely its addresses.
static void browser_url(char *url, size_t cap)
{
    char host[256];
    uint16_t port = 0;
    struct in6_addr any;
    bool tls = the.config.tls.context;
    (void)httpd_address(the.config.listen, host, &port);
    bool named = *host && inet_pton(AF_INET, host, &any) != 1 && inet_pton(AF_INET6, host, &any) != 1;
    const char *first = the.config.hosts + strspn(the.config.hosts, ", ");
    if (tls && !named && !httpd_is_loopback(host) && *first)
        snprintf(host, sizeof(host), "%.*s", (int)strcspn(first, ", "), first);
    const char *shown = !tls && !strcmp(host, "127.0.0.1") ? "localhost" : reach_own_host(host);
    snprintf(url, cap, strchr(shown, ':') ? "%s://[%s]:%u" : "%s://%s:%u", tls ? "https" : "http", shown,
             port);
}

// Without its token, as on a full disk, the console serves those who need none.
static void start_fiber(void *arg)
{
    char path[4200], token[CONSOLE_SECRET], url[CONSOLE_URL_MAX], err[1024];
    snprintf(path, sizeof(path), "%.4096s/" CONSOLE_TOKEN_FILE, cfg_list(the.cfg, CFG_LOG_DIRS)->items[0]);
    if (!console_token_load(path, true, token, err, sizeof(err)))
        sl_log(SL_WARN, "console", "token sign-in is unavailable: %s", err);
    browser_url(url, sizeof(url));
    console_url_save(path, url);
    console_start(the.console, token);
    sl_log(SL_INFO, "console", "open; `sluice console link` signs in: address=%s anonymous=%s token_file=%s",
           the.config.listen, console_anonymous(the.console), path);
    // A batch thread that wakes does not take the core from a reactor (sched(7)).
    sched_setscheduler(0, SCHED_BATCH, &(struct sched_param){0});
    setpriority(PRIO_PROCESS, (id_t)gettid(), getpriority(PRIO_PROCESS, 0) + NICE);
}

static void close_fiber(void *arg)
{
    console_close(the.console);
}

// ---- the main thread ------------------------------------------------------------------------------------------------------
static bool find_way(const struct config *cfg)
{
    bool found = reach_for_users(cfg, CFG_SLUICE_CONSOLE_CLIENT_CONFIG, &the.way, the.err, sizeof(the.err));
    the.config.brokers = the.way.brokers;
    the.config.home = the.way.home;
    the.config.mechanisms = the.way.mechanisms;
    the.config.security = the.way.security;
    return found;
}

// Without another registry the console uses this broker's, which knows the users who sign in.
static bool find_registry(const struct config *cfg)
{
    char listen[256];
    uint16_t port;
    bool tls = cfg_bool(cfg, CFG_SLUICE_REGISTRY_SSL_ENABLE);
    if ((the.config.registry && *the.config.registry) ||
        link_security_get(the.config.security, REST_PREFIX "url") ||
        !httpd_address(cfg_str(cfg, CFG_SLUICE_REGISTRY_LISTENER), listen, &port) || !port)
        return true;
    const char *host = reach_own_host(listen);
    snprintf(the.registry, sizeof(the.registry), strchr(host, ':') ? "%s://[%s]:%u" : "%s://%s:%u",
             tls ? "https" : "http", host, port);
    the.config.registry = the.registry;
    link_security_set(the.config.security, REST_LOGIN_SOURCE, REST_LOGIN_INHERITED);
    if (tls) { // the port is this process's own, whatever names its certificate has
        reach_trust_as(cfg, "REGISTRY", REST_PREFIX, the.config.security);
        link_security_set(the.config.security, REST_PREFIX "ssl.endpoint.identification.algorithm", "");
    }
    return reach_load_file(cfg, CFG_SLUICE_CONSOLE_CLIENT_CONFIG, the.config.security, the.err,
                           sizeof(the.err));
}

// The operator has given the broker all these names, so no foreign page can make a browser use one.
static const char *allowed_hosts(const struct config *cfg)
{
    char host[256];
    uint16_t port;
    size_t n;
    const struct cfg_listener *advertised = cfg_advertised(cfg, &n);
    const char *given = cfg_str(cfg, CFG_SLUICE_CONSOLE_HOSTS),
               *listen = cfg_str(cfg, CFG_SLUICE_CONSOLE_LISTENER);
    sbuf_puts(&the.hosts, given ? given : "");
    for (size_t i = 0; i < n; i++)
        sbuf_printf(&the.hosts, ",%s", advertised[i].host);
    if (listen && httpd_address(listen, host, &port))
        sbuf_printf(&the.hosts, ",%s", strcmp(reach_own_host(host), host) ? "" : host);
    return sbuf_cstr(&the.hosts);
}

static bool start_thread(void)
{
    if (cfg_bool(the.cfg, CFG_SLUICE_CONSOLE_SSL_ENABLE) &&
        !(the.https = https_load(the.cfg, "CONSOLE", the.err, sizeof(the.err))))
        return false;
    the.config.tls = https_source(the.https);
    the.side = side_start(the.cfg, "console", the.err, sizeof(the.err));
    if (the.side)
        side_call(the.side, open_fiber, NULL);
    return the.console;
}

bool daemon_console_open(const struct config *cfg, const struct metrics *metrics, uint32_t reactors)
{
    const char *authorizer = cfg_str(cfg, CFG_AUTHORIZER_CLASS_NAME);
    the.cfg = cfg;
    the.config =
        (struct console_config){.listen = cfg_str(cfg, CFG_SLUICE_CONSOLE_LISTENER),
                                .hosts = allowed_hosts(cfg),
                                .anonymous = cfg_str(cfg, CFG_SLUICE_CONSOLE_ANONYMOUS),
                                .registry = cfg_str(cfg, CFG_SLUICE_CONSOLE_SCHEMA_REGISTRY_URL),
                                .plaintext_passwords = cfg_bool(cfg, CFG_SLUICE_CONSOLE_PLAINTEXT_PASSWORDS),
                                .guarded = authorizer && *authorizer,
                                .authenticates = reach_authenticates_clients(cfg),
                                .metrics = metrics,
                                .reactors = reactors,
                                .node = (int32_t)cfg_int(cfg, CFG_NODE_ID)};
    if (!the.config.listen || !*the.config.listen || (find_way(cfg) && find_registry(cfg) && start_thread()))
        return true;
    sl_log_plain("sluiced: sluice.console.listener: %s", the.err);
    return false;
}

void daemon_console_start(void)
{
    if (the.console)
        side_call(the.side, start_fiber, NULL);
}

void daemon_console_close(void)
{
    if (the.console)
        side_call(the.side, close_fiber, NULL);
    if (the.side)
        side_stop(the.side);
    https_free(the.https);
    sbuf_free(&the.hosts);
    link_security_free(the.config.security);
}
