#include "engine/config/free_ports.h"

#include <string.h>

#include "engine/config/config_private.h"

static void advertise_port(const struct cfg_listener *listener, struct cfg_listener *addresses, size_t n)
{
    for (struct cfg_listener *a = addresses; a < addresses + n; a++)
        if (!a->port && strcmp(a->name, listener->name) == 0)
            a->port = listener->port;
}

int config_choose_free_ports(struct config *c, int (*reserve)(uint16_t *port))
{
    SL_ASSERT(c->finished && !c->below);
    for (struct cfg_listener *l = c->listeners; l < c->listeners + c->listener_count; l++) {
        if (l->port)
            continue;
        int rc = reserve(&l->port);
        if (rc)
            return rc;
        advertise_port(l, c->advertised, c->advertised_count);
        advertise_port(l, c->further_controllers, c->further_controller_count);
        advertise_port(l, &c->controller, 1);
    }
    return 0;
}
