#include "engine/meta/node/stored_topics.h"

#include "engine/base/must.h"
#include "engine/base/varint.h"
#include "engine/log/format/textfiles.h"
#include "engine/meta/node/node_private.h"
#include "engine/raft/peek.h"

// A TopicRecord has its header, the name as a compact string, and the id.
static void on_record(void *arg, const uint8_t *p, size_t n)
{
    static const uint8_t HEADER[] = {1, REC_TOPIC, 0};
    struct stored_topics *all = arg;
    char name[TEXT_TOPIC_MAX + 1] = "";
    uint32_t size = 0; // of the name, plus one
    if (n < sizeof(HEADER) || memcmp(p, HEADER, sizeof(HEADER)) != 0)
        return;
    const uint8_t *at = p + sizeof(HEADER), *end = p + n;
    if (sl_uvarint32_get(&at, end, &size) || !size || size > sizeof(name) ||
        (size_t)(end - at) < size - 1 + sizeof(struct sl_uuid))
        return;
    memcpy(name, at, size - 1);
    MUST_ROOM(all->ids, all->n, all->cap);
    memcpy(&all->ids[all->n], at + size - 1, sizeof(struct sl_uuid));
    points_set(&all->places, name, 0, all->n++);
}

int stored_topics_find(struct stored_topics *all, struct meta *m, const char *name, struct sl_uuid *id)
{
    if (!all->loaded)
        all->error = raft_peek(m->node->raft, on_record, all);
    all->loaded = true;
    int64_t at = all->error ? -1 : points_find(&all->places, name, 0);
    *id = at < 0 ? (struct sl_uuid){0} : all->ids[at];
    return all->error;
}

void stored_topics_free(struct stored_topics *all)
{
    points_free(&all->places);
    free(all->ids);
    *all = (struct stored_topics){0};
}
