// This file opens and closes a session: the clients of the source and the target, and the in-memory copy of the state topic, which the
// copier and each mirror command work with. It also turns a client's error into the session's, with the cluster's name in front.
//
// Opening makes no connection, and fails with -EINVAL if a list of brokers cannot be parsed. session_private.h has the interface.
#include "tools/mirror/session_private.h"

#include <errno.h>

#include "engine/client/pipeline.h"

int mirror_session_open(struct session *s, struct reactor *r, const struct mirror_config *cfg)
{
    char why[512];
    *s = (struct session){.r = r, .cfg = *cfg};
    s->source = client_create(r, &cfg->source, why, sizeof(why));
    s->target = s->source ? client_create(r, &cfg->target, why, sizeof(why)) : NULL;
    mirror_state_init(&s->state, s->target);
    if (!s->target)
        return MIRROR_FAIL(s, -EINVAL, "%s: %s", s->source ? "target" : "source", why);
    // A timeout counts only the time without a received byte, so that a large response can cross a slow link.
    client_limit_idle_time(s->source);
    client_limit_idle_time(s->target);
    return 0;
}

int mirror_session_close(struct session *s, int rc, char *err, size_t cap)
{
    mirror_state_free(&s->state);
    if (s->source)
        client_destroy(s->source);
    if (s->target)
        client_destroy(s->target);
    return rc ? sl_fail(err, cap, rc, "%s", s->error) : 0;
}

int mirror_of_source(struct session *s, int rc)
{
    return rc ? MIRROR_FAIL(s, rc, "source: %s", client_error(s->source)) : 0;
}

int mirror_of_target(struct session *s, int rc)
{
    return rc ? MIRROR_FAIL(s, rc, "target: %s", client_error(s->target)) : 0;
}
