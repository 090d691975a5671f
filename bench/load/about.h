// What a report says about its origin: the command, the generator's machine and the brokers' product.
#ifndef SLUICE_BENCH_LOAD_ABOUT_H
#define SLUICE_BENCH_LOAD_ABOUT_H

#include "engine/base/arena.h"
#include "engine/base/sbuf.h"

struct client;

// Appends `word` with *** for a URL's credentials and query, and for all that follows a key that names a secret. Pure.
void about_hide_secrets(const char *word, struct sbuf *out);

// Appends a shell command's first word, and *** for the rest: any argument could be a secret. Pure.
void about_script(const char *script, struct sbuf *out);

// Appends the command, without secrets and quoted for a shell. argv[0] stays as it is. Pure.
// `scripts` point at shell commands within argv, which are shown as by about_script. A NULL ends them.
void about_command(int argc, char *const *argv, const char *const *scripts, struct sbuf *out);

// This machine's processor, memory and kernel. It blocks.
void about_machine(char *out, size_t cap);

// Fiber. What the broker `node` reveals of its product and version, or an empty text. The protocol has no request for either.
void about_product(struct client *client, int32_t node, struct arena *arena, char *out, size_t cap);

#endif
