// The schema registry's server (docs/REGISTRY.md) offers the REST API of Confluent's registry on top of tools/registry/store.
// It is a client of the cluster, also inside sluiced, so none of its work runs on a broker's reactors.
//
// Everything belongs to one reactor's thread, which it may block while names are resolved and passwords are hashed.
#ifndef SLUICE_TOOLS_REGISTRY_SERVER_H
#define SLUICE_TOOLS_REGISTRY_SERVER_H

#include "engine/client/security.h"
#include "net/httpd/server.h"
#include "tools/registry/store/registry.h"

struct limit_gauge;
struct registry_server;

// All that it points to outlives the server.
struct registry_server_config {
    const char *listen; // host:port; without a host every address
    struct httpd_tls tls;
    const char *topic;
    int16_t replicas;            // as in registry_config
    const char *compatibility;   // the level while none is stored
    size_t memory;               // bytes for schemas and requests together
    struct client_config client; // for the topic and the ACLs, with the registry's own credentials
    // Where users' passwords are tried. Its `security` need not be finished; without SASL nobody can sign in.
    struct client_config logins;
    const char
        *mechanisms; // that passwords are tried with, with commas; NULL: that of logins.security, else all
    const char *anonymous; // what requests without credentials may do: none, read, write or auto
    bool guarded;          // the cluster authenticates or authorizes its clients: `auto` is none
    bool no_authorizer;    // it is known to have none; otherwise it is asked
    bool plaintext_passwords;
    void (*report)(const struct limit_gauge *schemas); // called every second; may be NULL
};

// Fiber. Takes the port. NULL: `err` says why not.
struct registry_server *registry_server_open(struct reactor *r, const struct registry_server_config *cfg,
                                             char *err, size_t cap);
// Begins to load the topic and to serve.
void registry_server_start(struct registry_server *s);
// Fiber. Ends all that is under way, and frees it. NULL is allowed.
void registry_server_close(struct registry_server *s);

#endif
