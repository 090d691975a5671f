// This file notices a mirror's wrong addresses before anything is written to either cluster. Each of these cases fails with -EXDEV, and a
// message that says which address is which: the target is not Sluice (it lacks AppendAt); source and target are the same cluster; or they
// seem swapped, because the source has this mirror's copy of a topic that is an ordinary topic on the target.
#include "tools/mirror/session_private.h"
#include "proto/gen/keys.h"

#define WHICH_IS_WHICH "bootstrap.servers in the file names the source, and -b or the profile the target"

int mirror_check_target(struct session *s)
{
    int rc = s->target_checked ? 0 : client_version(s->target, (struct client_to){0}, KEY_APPEND_AT);
    if (rc == -EPROTONOSUPPORT)
        return MIRROR_FAIL(s, -EXDEV, "target: %s: the target must be Sluice; " WHICH_IS_WHICH,
                           client_error(s->target));
    s->target_checked = rc >= 0;
    return rc < 0 ? mirror_of_target(s, rc) : 0;
}

// Container images give many clusters the same id, so a broker's address or a topic's id must be the same too.
static bool is_one_cluster(const struct catalog *all)
{
    const struct kp_metadata_response *x = &all->source, *y = &all->target;
    if (!kp_str_eq(x->cluster_id, y->cluster_id))
        return false;
    for (int32_t i = 0; i < x->brokers_n; i++)
        for (int32_t k = 0; k < y->brokers_n; k++)
            if (x->brokers[i].port == y->brokers[k].port && kp_str_eq(x->brokers[i].host, y->brokers[k].host))
                return true;
    for (const struct catalog_topic *t = all->topics; t < all->topics + all->topics_n; t++)
        if (t->source && t->target && !sl_uuid_is_zero(&t->source->topic_id) &&
            sl_uuid_eq(&t->source->topic_id, &t->target->topic_id))
            return true;
    return false;
}

int mirror_check_addresses(struct session *s, const struct catalog *all)
{
    if (is_one_cluster(all))
        return MIRROR_FAIL(s, -EXDEV, "source and target are the same cluster: " WHICH_IS_WHICH);
    // A target that has a state topic is not checked for a swap: it may be the last in a chain of mirrors.
    if (mirror_find_topic(&all->target, MIRROR_STATE_TOPIC))
        return 0;
    for (const struct catalog_topic *t = all->topics; t < all->topics + all->topics_n; t++) {
        const config_entry *v = mirror_find_setting(&t->source_settings, MIRROR_TOPIC_KEY);
        if (t->target && !t->mirrored && v && kp_str_eq(v->value, kp_str_of(s->cfg.name)))
            return MIRROR_FAIL(s, -EXDEV,
                               "source and target seem swapped, because topic %s is a copy at the source and "
                               "an ordinary topic on the target: " WHICH_IS_WHICH
                               ". If they are right, add it to topics.exclude",
                               t->name);
    }
    return 0;
}

const char *mirror_name_taken(const struct session *s, struct arena *a)
{
    return arena_text(
        a,
        "the target (%s) has a topic of this name that is not a copy by mirror %s, and stays as it "
        "is: check that source and target are not swapped, or add it to topics.exclude",
        s->cfg.target.brokers, s->cfg.name);
}
