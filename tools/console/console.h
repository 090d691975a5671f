// The web console (docs/CONSOLE.md) is an HTTP server whose pages show and change a Kafka cluster. It is a
// client of that cluster, also inside of sluiced, so brokers decide on each of its requests as on anybody's,
// and none of its work runs on their reactors.
//
// Everything belongs to one reactor's thread, which it may block (names are resolved, records unpacked).
#ifndef SLUICE_TOOLS_CONSOLE_CONSOLE_H
#define SLUICE_TOOLS_CONSOLE_CONSOLE_H

#include "engine/client/client.h"
#include "engine/client/security.h"
#include "engine/base/metrics.h"
#include "net/httpd/server.h"

struct console;

enum console_right { CONSOLE_NONE, CONSOLE_READ, CONSOLE_WRITE };

// All that it points to outlives the console.
struct console_config {
    const char *listen; // host:port; without a host every address
    struct httpd_tls tls;
    bool plaintext_passwords; // without `tls`, passwords and tokens are also taken from other machines
    // names that browsers may call it by, with commas, beside localhost and addresses; may be NULL
    const char *hosts;
    // what a visitor may do: none, read, write; auto: read on loopback unless `guarded`
    const char *anonymous;
    bool guarded;       // the cluster checks rights; always taken so with TLS or SASL
    bool authenticates; // some listener authenticates its clients, though perhaps not the console's
    const char *brokers;
    // Not finished yet. With SASL people sign in as users of the cluster; without a login in it nobody else gets in.
    struct link_security *security;
    const char *mechanisms; // that passwords are tried with, with commas; NULL: that of `security`, else all
    const struct client_address *home; // as client_config's
    const char *registry;              // a schema registry's URL; NULL: as the settings in `security` say
    // The broker that it runs in; metrics NULL: none.
    const struct metrics *metrics;
    uint32_t reactors;
    int32_t node;
};

// Fiber. Takes the port. NULL: `err` says why not.
struct console *console_open(struct reactor *r, const struct console_config *cfg, char *err, size_t cap);
// Begins to serve. `token`: of token.h; "": nobody has one.
void console_start(struct console *k, const char *token);
// What a visitor may do: none, read or write.
const char *console_anonymous(const struct console *k);
// Fiber. Ends all that is under way, and frees it.
void console_close(struct console *k);

#endif
