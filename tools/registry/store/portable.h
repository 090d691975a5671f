// Java's clients parse .proto text with Square's Wire, which is stricter than protoc. The portable spelling is one that both read:
//
//   anywhere                 1e+20 -> 1e20    (a).b.(c) -> (a).b .(c)
//   in an option's braces    - 5 -> -5        [ a . b ] -> [ a.b ]       a < > -> a { }       a [ ] -> a: [ ]
//
// All other bytes stay, and so does the meaning. It takes one pass over the tokens, so that reads need no parser (R11). Pure.
#ifndef SLUICE_TOOLS_REGISTRY_STORE_PORTABLE_H
#define SLUICE_TOOLS_REGISTRY_STORE_PORTABLE_H

#include "tools/registry/store/content.h"

// The content with its text in that spelling. A changed text lives in `a`; all else points into `c`. Other formats, descriptors in base64
// and texts whose brackets do not match are returned as they are.
struct registry_content registry_content_portable(const struct registry_content *c, struct arena *a);

#endif
