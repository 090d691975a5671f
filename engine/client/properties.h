// Which of a client's properties the connection settings (security.h) apply.
#ifndef SLUICE_ENGINE_CLIENT_PROPERTIES_H
#define SLUICE_ENGINE_CLIENT_PROPERTIES_H

#include "engine/client/security.h"

// Whether connections do what this property of `s` asks for, given their protocol and mechanism. `s` is finished. Any thread.
bool link_security_applies(const struct link_security *s, const char *key);

#endif
