// See meta_image.h.
#include "tests/rig/meta_image.h"

#include "proto/gen/feature_level_record.h"
#include "proto/gen/partition_record.h"
#include "proto/gen/register_broker_record.h"
#include "proto/gen/remove_topic_record.h"
#include "proto/gen/topic_record.h"
#include "tests/unit/meta/bare.h"

struct played_agent {
    struct meta_agent agent;
    rig_controller_fn *controller;
    void *arg;
};

struct rig_meta {
    struct meta *m;
    struct meta_image *img;
    struct played_agent at[];
};

static void on_msg(struct service *svc, uint32_t from, const struct spsc_msg *m)
{
    struct played_agent *a = SL_CONTAINER_OF(svc, struct played_agent, agent.svc);
    SL_ASSERT(a->controller);
    a->controller(a->arg, from, m);
}

static void apply(struct rig_meta *x, enum meta_record type, const void *record)
{
    struct recs rs;
    char err[256] = "it cannot be encoded";
    recs_init(&rs);
    recs_add(&rs, type, 0, record);
    if (rs.rc || bare_apply(x->m, rs.v[0].p, rs.v[0].n, err, sizeof(err)))
        sl_panic("a record of type %d: %s", type, err);
    recs_free(&rs);
}

static void publish(struct rig_meta *x)
{
    const struct meta_image *made = bare_publish(x->m);
    x->img->topics = made->topics;
    x->img->topics_n = made->topics_n;
    x->img->brokers = made->brokers;
    x->img->brokers_n = made->brokers_n;
    x->img->features = made->features;
    x->img->features_n = made->features_n;
    x->img->index = made->index;
}

struct rig_meta *rig_meta_new(struct reactor_group *g, const struct config *cfg, struct meta_image *img,
                              rig_controller_fn *controller, void *arg)
{
    struct rig_meta *x = malloc(sizeof(*x) + reactor_group_size(g) * sizeof(x->at[0]));
    SL_ASSERT(x);
    x->m = bare_meta(cfg);
    x->img = img;
    for (uint32_t i = 0; i < reactor_group_size(g); i++) {
        x->at[i] = (struct played_agent){
            .agent = {.svc = {.kind = SVC_META, .name = "meta", .on_msg = on_msg}, .current = img},
            .controller = controller,
            .arg = arg};
        reactor_add_service(reactor_group_get(g, i), &x->at[i].agent.svc);
    }
    publish(x);
    return x;
}

void rig_meta_free(struct rig_meta *x)
{
    meta_destroy(x->m);
    free(x);
}

void rig_meta_broker(struct rig_meta *x, int32_t id, const char *host, uint16_t port, const char *rack)
{
    struct kp_register_broker_record_broker_endpoint at = {
        .name = KP_STR_LIT("PLAINTEXT"), .host = kp_str_of(host), .port = port};
    struct kp_register_broker_record r;
    kp_register_broker_record_init(&r);
    r.broker_id = id;
    r.end_points = &at;
    r.end_points_n = 1;
    r.rack = kp_str_of(rack);
    r.fenced = false;
    apply(x, REC_REGISTER_BROKER, &r);
    publish(x);
}

void rig_meta_feature(struct rig_meta *x, const char *name, int16_t level)
{
    apply(x, REC_FEATURE_LEVEL,
          &(struct kp_feature_level_record){.name = kp_str_of(name), .feature_level = level});
    publish(x);
}

struct meta_topic *rig_meta_topic(struct rig_meta *x, const char *name, struct sl_uuid id,
                                  const struct rig_leader *partitions, uint32_t n)
{
    apply(x, REC_TOPIC, &(struct kp_topic_record){.name = kp_str_of(name), .topic_id = id});
    for (uint32_t i = 0; i < n; i++) {
        struct kp_partition_record r;
        kp_partition_record_init(&r);
        r.topic_id = id;
        r.partition_id = (int32_t)i;
        r.leader = partitions[i].id;
        r.leader_epoch = partitions[i].epoch;
        r.partition_epoch = 0;
        r.replicas = r.isr = &r.leader;
        r.replicas_n = r.isr_n = 1;
        apply(x, REC_PARTITION, &r);
    }
    publish(x);
    return (struct meta_topic *)meta_find_topic_id(x->img, &id);
}

void rig_meta_remove(struct rig_meta *x, struct sl_uuid id)
{
    apply(x, REC_REMOVE_TOPIC, &(struct kp_remove_topic_record){.topic_id = id});
    publish(x);
}
