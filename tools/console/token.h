// These functions manage the console's token, and derive the codes of links from it. Any thread.
//
// The file is one line: 32 to 128 visible ASCII characters. A code is TIME.MAC: ms of the epoch, and the HMAC-SHA-256 of these digits under
// the token, in hex. So who can read the file makes a link without asking the console, and the link does not give the token away.
#ifndef SLUICE_TOOLS_CONSOLE_TOKEN_H
#define SLUICE_TOOLS_CONSOLE_TOKEN_H

#include "engine/base/err.h"
#include "engine/base/file_names.h"

enum { CONSOLE_SECRET = 132, CONSOLE_LINK_MS = 600000, CONSOLE_URL_MAX = 300 };

// 256 random bits in hex.
void console_secret_new(char out[CONSOLE_SECRET]);
// In a time that does not tell where they differ. Nothing equals an empty secret.
bool console_secret_is(const char *secret, const char *given);

// Reads the token; `make`: a missing file is made, for its owner alone. Blocks. False: `err` says why, and `out` is empty.
bool console_token_load(const char *path, bool make, char out[CONSOLE_SECRET], char *err, size_t cap);

// The console's URL is one line in CONSOLE_URL_FILE, beside the token's file at `token_path`. Without that file, which is also the
// result of a failed write, it is http://localhost:8080. Both block.
void console_url_save(const char *token_path, const char *url);
void console_url_load(const char *token_path, char out[CONSOLE_URL_MAX]);

void console_link_code(const char *token, int64_t now_ms, char out[CONSOLE_SECRET]);
// The times of the codes that were used. No code up to `floor_ms` is accepted; it rises when one has to be forgotten.
struct console_links {
    int64_t floor_ms, spent[64];
};
// Whether a code is the token's, at most CONSOLE_LINK_MS old, and not used yet. It then is.
bool console_link_spend(const char *token, const char *code, int64_t now_ms, struct console_links *links);

#endif
