// See config_groups.h.
#include "engine/base/config_groups.h"

#include "engine/base/config_private.h"

#include <string.h>

const char *cfg_assignor_name(const char *item)
{
    static const struct {
        const char *name, *class_name;
    } known[] = {{"uniform", "org.apache.kafka.coordinator.group.assignor.UniformAssignor"},
                 {"range", "org.apache.kafka.coordinator.group.assignor.RangeAssignor"}};
    for (size_t i = 0; i < SL_ARRAY_LEN(known); i++)
        if (!strcmp(item, known[i].name) || !strcmp(item, known[i].class_name))
            return known[i].name;
    return NULL;
}

static void note_codec(struct config *c, enum cfg_key key)
{
    enum { ZSTD = 4 };
    if (c->values[key].number < 0 || c->values[key].number > ZSTD)
        config_note(c, true,
                    "%s=%s is no codec, so the topic is not compressed: use 0 (none), 1 (gzip), 2 (snappy), "
                    "3 (lz4) or 4 (zstd)",
                    cfg_rows[key].spec.name, c->values[key].text);
}

void config_note_groups(struct config *c)
{
    const struct cfg_list *l = &c->values[CFG_GROUP_CONSUMER_ASSIGNORS].list;
    for (size_t i = 0; i < l->count; i++)
        if (!cfg_assignor_name(l->items[i]))
            config_note(c, true,
                        "group.consumer.assignors: %s is left out, since only uniform and range are built "
                        "in; consumers "
                        "that ask for it get UNSUPPORTED_ASSIGNOR",
                        l->items[i]);
    note_codec(c, CFG_OFFSETS_TOPIC_COMPRESSION_CODEC);
    note_codec(c, CFG_SHARE_COORDINATOR_STATE_TOPIC_COMPRESSION_CODEC);
}
