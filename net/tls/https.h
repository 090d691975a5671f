// These functions load the certificate of an HTTP port. The port has the settings of a listener of that name:
// ssl.*, under listener.name.NAME.ssl.*. As on a SASL_SSL listener, only the latter can ask for client
// certificates. Changed files are taken when a connection arrives, by the listeners' rules; dynamic configs
// do not apply. One thread at a time.
#ifndef SLUICE_NET_TLS_HTTPS_H
#define SLUICE_NET_TLS_HTTPS_H

#include "engine/config/config.h"
#include "net/httpd/server.h"

struct https;

// Reads the stores. `cfg` outlives it. NULL: `err` names the key at fault.
struct https *https_load(const struct config *cfg, const char *name, char *err, size_t cap);
// For a server that it outlives. NULL gives no TLS.
struct httpd_tls https_source(struct https *h);
void https_free(struct https *h); // NULL is allowed

#endif
