// Subjects are named "orders-value" in the default context, and ":.NAME:orders-value" in the context ".NAME". A context's own settings
// belong to the subject ":.NAME:", and the global ones to "". Pure.
#ifndef SLUICE_TOOLS_REGISTRY_STORE_NAMES_H
#define SLUICE_TOOLS_REGISTRY_STORE_NAMES_H

#include "engine/base/arena.h"

enum { REGISTRY_NAME_MAX = 1024 }; // bytes of a new subject

// Its settings apply to all contexts. It has no subjects.
#define REGISTRY_GLOBAL_CONTEXT ":.__GLOBAL:"

// The length of a subject's ":.NAME:"; 0 in the default context.
size_t registry_prefix_length(const char *subject);
// The one spelling of a subject: without ":.:", and with the last colon of ":.NAME:". It lives in `subject` or in `a`.
const char *registry_name_normalize(const char *subject, struct arena *a);
// The subject that `name` means in the context of `from`: a name with a context of its own keeps it.
const char *registry_name_beside(const char *from, const char *name, struct arena *a);
// Whether it names a context, and no subject in it.
bool registry_name_is_context(const char *subject);
// Whether a subject, or a context, of this name may be created.
bool registry_name_is_valid(const char *subject);

#endif
