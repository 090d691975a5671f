// Writes the first records of a new metadata log, as one metadata transaction. They finalize the feature levels: those that Kafka's
// format tool left in the directory, or else the initial levels of features.c. In the latter case a cluster also gets eligible leader
// replicas. Whenever that feature is on, a cluster-wide min.insync.replicas is written too.
//
// An error of the append is returned to the caller, as -errno.
#include "engine/meta/meta_private.h"

#include "proto/gen/begin_transaction_record.h"
#include "proto/gen/config_record.h"
#include "proto/gen/end_transaction_record.h"
#include "proto/gen/feature_level_record.h"

#include <stdio.h>

static void add_feature(struct recs *rs, const struct meta_supported *s)
{
    struct kp_feature_level_record r = {.name = kp_str_of(s->name), .feature_level = s->initial};
    if (s->initial)
        recs_add(rs, REC_FEATURE_LEVEL, 0, &r);
}

// metadata.version comes first, as in Kafka: it says how all following records are to be read.
void meta_add_own_features(struct recs *rs)
{
    for (int others = 0; others < 2; others++)
        for (uint32_t i = 0; i < meta_supported_n; i++)
            if ((strcmp(meta_supported[i].name, "metadata.version") != 0) == (others != 0))
                add_feature(rs, &meta_supported[i]);
}

// Returns the level at which the records finalize a feature, or 0. Each value has three bytes before its message: frame version, record
// type and record version.
static int16_t level_in(const struct recs *rs, const char *name)
{
    struct arena a;
    int16_t level = 0;
    arena_init(&a, 0);
    for (uint32_t i = 0; i < rs->n; i++) {
        struct kp_feature_level_record r;
        const struct raft_record *x = &rs->v[i];
        if (x->n > 3 && x->p[1] == REC_FEATURE_LEVEL &&
            kp_feature_level_record_decode(&r, x->p + 3, x->n - 3, 0, &a) >= 0 &&
            kp_str_eq(r.name, kp_str_of(name)))
            level = r.feature_level;
    }
    arena_free(&a);
    return level;
}

// With eligible leader replicas, Kafka pins the cluster's min.insync.replicas when it starts a new log.
static void add_min_isr(struct meta *m, struct recs *rs)
{
    char value[24];
    snprintf(value, sizeof(value), "%lld", (long long)m->base.min_insync_replicas);
    struct kp_config_record c = {.resource_type = META_RES_BROKER,
                                 .resource_name = KP_STR_LIT(""),
                                 .name = KP_STR_LIT("min.insync.replicas"),
                                 .value = kp_str_of(value)};
    recs_add(rs, REC_CONFIG, 0, &c);
}

int meta_append_bootstrap(struct meta *m)
{
    struct kp_begin_transaction_record begin = {.name = KP_STR_LIT("Bootstrap records")};
    struct kp_end_transaction_record end;
    struct recs rs;
    recs_init(&rs);
    kp_end_transaction_record_init(&end);
    recs_add(&rs, REC_BEGIN_TRANSACTION, 0, &begin);
    if (!m->has_bootstrap)
        meta_add_own_features(&rs);
    if (!m->has_bootstrap && m->backend->clustered)
        recs_add(&rs, REC_FEATURE_LEVEL, 0,
                 &(struct kp_feature_level_record){KP_STR_LIT("eligible.leader.replicas.version"), 1});
    for (uint32_t i = 0; i < m->bootstrap.n && !rs.rc; i++)
        rs.rc = recs_add_raw(&rs, m->bootstrap.v[i].p, m->bootstrap.v[i].n);
    if (level_in(&rs, "eligible.leader.replicas.version") > 0)
        add_min_isr(m, &rs);
    recs_add(&rs, REC_END_TRANSACTION, 0, &end);
    int rc = meta_append(m, &rs, false);
    recs_free(&rs);
    return rc;
}
