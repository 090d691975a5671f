// ListPartitionReassignments (key 46), version 0: those under way, from the image.
//
// Deviations from upstream 4.3: none known.
#include "net/api/common.h"

#include "proto/gen/list_partition_reassignments_request.h"
#include "proto/gen/list_partition_reassignments_response.h"

typedef struct kp_list_partition_reassignments_response response;
typedef struct kp_list_partition_reassignments_response_ongoing_partition_reassignment out_part;

// `which` NULL: the first n. The lists are the image's, and encoded within this turn.
static void add_topic(struct req *r, response *out, const struct meta_topic *t, const int32_t *which,
                      int32_t n)
{
    struct kp_list_partition_reassignments_response_ongoing_topic_reassignment *o =
        &out->topics[out->topics_n];
    for (int32_t i = 0; t && i < n; i++) {
        int32_t index = which ? which[i] : i;
        const struct meta_partition *p = (uint32_t)index < t->partitions_n ? &t->partitions[index] : NULL;
        if (!p || (!p->adding_n && !p->removing_n))
            continue;
        if (!o->partitions) {
            o->name = kp_str_of(t->name);
            o->partitions = req_alloc_array(r, (size_t)(n - i), sizeof(out_part));
            out->topics_n++;
        }
        o->partitions[o->partitions_n++] = (out_part){.partition_index = index,
                                                      .replicas = (int32_t *)p->replicas,
                                                      .replicas_n = (int32_t)p->replicas_n,
                                                      .adding_replicas = (int32_t *)p->adding,
                                                      .adding_replicas_n = (int32_t)p->adding_n,
                                                      .removing_replicas = (int32_t *)p->removing,
                                                      .removing_replicas_n = (int32_t)p->removing_n};
    }
}

static void start(struct req *r)
{
    struct kp_list_partition_reassignments_request m;
    struct kp_list_partition_reassignments_response out;
    if (!REQ_DECODE(r, &m, list_partition_reassignments_request))
        return;
    kp_list_partition_reassignments_response_init(&out);
    out.error_message = KP_STR_NULL;
    const struct meta_image *img = net_image(r->net);
    uint32_t all = img && m.topics_n < 0 ? img->topics_n : 0;
    out.topics = req_alloc_array(r, all + (size_t)SL_MAX(m.topics_n, 0), sizeof(*out.topics));
    for (uint32_t i = 0; i < all; i++)
        add_topic(r, &out, img->topics[i], NULL, (int32_t)img->topics[i]->partitions_n);
    for (int32_t i = 0; i < m.topics_n; i++)
        add_topic(r, &out, api_topic(r, m.topics[i].name), m.topics[i].partition_indexes,
                  m.topics[i].partition_indexes_n);
    REQ_RESPOND(r, &out, list_partition_reassignments_response);
}

const struct api_handler api_list_partition_reassignments = {.key = 46, .min = 0, .max = 0, .start = start};
