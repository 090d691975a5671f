// Calls whose response may be so large that the caller wants to decide when it takes memory, and to have that back. See link.h.
#ifndef SLUICE_ENGINE_CLIENT_LINK_LARGE_H
#define SLUICE_ENGINE_CLIENT_LINK_LARGE_H

#include "engine/client/link.h"

struct link_large_call {
    struct link_call call; // without `done`
    void (*done)(struct link_call *c, int rc, const uint8_t *body, uint32_t n);
    // Runs at most once, when the link has the length of a response above `ordinary`, and not yet all of it. The link is held then,
    // and needs link_resume even if it breaks meanwhile. After that it takes the memory for the whole response.
    void (*announce)(struct link_large_call *c);
    uint32_t ordinary;  // bytes
    uint32_t announced; // bytes of that response; 0 before
};

// As link_send.
void link_send_large(struct link *l, struct link_large_call *c);
// As link_resume after `done`, but first frees the receive buffer, unless another response has begun in it. Not from within `done`.
void link_resume_and_free(struct link *l);

#endif
