// The console and the schema registry are clients of the broker that they run in. These functions find their way to it.
#ifndef SLUICE_TOOLS_SLUICED_REACH_H
#define SLUICE_TOOLS_SLUICED_REACH_H

#include "engine/client/client.h"
#include "engine/client/security.h"
#include "net/tls/tls.h"

// It may not be moved once it is filled.
struct reach {
    const char *brokers;
    const struct client_address *home; // as in client_config
    const char *mechanisms;            // that the listener offers; NULL: not known
    struct link_security *security;    // the caller frees it, also after a failure
    struct client_address address;
    char text[300];
    struct tls_borrower borrower;
};

// For signing users in: by a listener that takes passwords, if there is one. The client properties in the file that `file_key` names
// are laid over that, or say all if they have bootstrap.servers. `security` is not finished. False: `err` says why not.
bool reach_for_users(const struct config *cfg, enum cfg_key file_key, struct reach *out, char *err,
                     size_t cap);
// With the listener and the credentials by which brokers reach each other. `security` is finished, or NULL for plaintext.
bool reach_as_broker(const struct config *cfg, struct reach *out, char *err, size_t cap);

// Those of the above that use a listener's stores, for broker_set_tls_borrowers. They must outlive the broker.
const struct tls_borrower *reach_borrowers(void);

// Reads the file that `file_key` names, if any.
bool reach_load_file(const struct config *cfg, enum cfg_key file_key, struct link_security *to, char *err,
                     size_t cap);
// Trusts whom the listener trusts, by settings with that prefix. The broker's own key is not lent.
void reach_trust_as(const struct config *cfg, const char *listener, const char *prefix,
                    struct link_security *to);
// Whether any listener for clients has SASL, or asks for certificates.
bool reach_authenticates_clients(const struct config *cfg);
// The name by which this machine reaches a port that listens on `host`.
const char *reach_own_host(const char *host);

#endif
