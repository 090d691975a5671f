// The clients of the target's mirror topics; see mirroring.h.
#include "tests/sim/mirror/mirroring_private.h"

#include <inttypes.h>
#include <stdio.h>

#include "tests/sim/cluster/setting.h"
#include "tests/sim/steer.h"

bool actor_set(struct actor *a, const char *topic, const char *key, const char *value)
{
    struct setting_change c;
    setting_change_init(&c, topic, key, value);
    return actor_ask(a, (struct client_to){.route = CLIENT_ANY}, KEY_INCREMENTAL_ALTER_CONFIGS, 1, &c.request,
                     &c.response) &&
           !c.response.responses->error_code;
}

// It follows all partitions, begins again at times, and at others is far ahead. reading_fetch judges what it gets.
static void reader(void *mirroring)
{
    struct mirroring *x = mirroring;
    int64_t offsets[PARTS] = {0};
    struct actor a;
    actor_init(&a, x, false);
    for (uint32_t part = 0; !x->done; part = (part + 1) % PARTS) {
        int64_t ahead = INT64_C(1) << 55;
        uint32_t what = run_below(x->r, 10);
        offsets[part] = what < 2 ? 0 : offsets[part];
        if (reading_fetch(&a, part, what == 2 ? &ahead : &offsets[part], NULL))
            actor_retry(&a);
        else if (
            what ==
            3) // as a copier whose earlier requests were lost; it writes nothing even if the log ends there
            (void)actor_skip(&a, part, offsets[part] + 20, offsets[part] + 20, &ahead);
        fiber_sleep(run_below(x->r, 150) * MS);
    }
    actor_end(&a);
}

// A producer that was pointed at the target too early, with transactions or without. It ends them all the same.
static void early_producer(void *mirroring)
{
    struct mirroring *x = mirroring;
    struct actor a;
    actor_init(&a, x, false);
    for (; x->writing; fiber_sleep(run_below(x->r, 1500) * MS)) {
        struct batch_options as = BATCH_OPTIONS_DEFAULT;
        const char *id = !x->c->kafka_3_9 && run_chance(x->r, 1, 2) ? "early" : NULL;
        uint32_t part = run_below(x->r, PARTS);
        int64_t end;
        if (!(x->reached & 1u << part) || (id && !actor_begin_transactions(&a, id, &as)))
            continue;
        int16_t error = actor_produce(&a, part, &as, id, (struct label){.local = true}, &end);
        if (!error && !x->promoting)
            PART_FAIL(x, part, "a Produce is accepted, and ends at offset %" PRId64, end);
        if (id)
            (void)actor_end_transaction(&a, id, &as, false);
        if (error != KERR_POLICY_VIOLATION)
            actor_retry(&a);
    }
    actor_end(&a);
}

// The settings that make a topic's logs roll, be compacted and be tiered within a story, and the target's limits. NULL: it has all.
static const char *missing_setting(struct mirroring *x, const char *topic, const char **value)
{
    static const char *const OWN[][2] = {{"internal.segment.bytes", "2048"},
                                         {"max.message.bytes", TARGET_BATCH_BYTES},
                                         {"message.timestamp.before.max.ms", TARGET_AGE_MS},
                                         {"remote.storage.enable", "true"}};
    const struct meta_image *img = cluster_image(x->c);
    const struct meta_topic *t = img ? meta_find_topic(img, topic, strlen(topic)) : NULL;
    bool tiered = x->r->tiering && !strcmp(topic, PLAIN_TOPIC);
    for (size_t i = 0; t && i < SL_ARRAY_LEN(OWN) - !tiered; i++) {
        uint32_t k = 0;
        while (k < t->configs_n && strcmp(t->configs[k].key, OWN[i][0]) != 0)
            k++;
        *value = OWN[i][1];
        if (k == t->configs_n)
            return OWN[i][0];
    }
    return NULL;
}

static void operator_of_mirrors(void *mirroring)
{
    struct mirroring *x = mirroring;
    struct visitor v;
    struct actor a;
    actor_init(&a, x, false);
    visitor_init(&v, x->c);
    for (uint32_t part = 0; !x->done; part = (part + 1) % PARTS, fiber_sleep(run_below(x->r, 200) * MS)) {
        const char *value = NULL, *key = missing_setting(x, topic_of(part), &value);
        if (key && !actor_set(&a, topic_of(part), key, value))
            actor_retry(&a);
        // As a tool that removes the settings which it does not know.
        if (!key && run_chance(x->r, 1, 10) && actor_set(&a, topic_of(part), MIRROR_TOPIC_KEY, NULL) &&
            !x->promoting)
            PART_FAIL(x, part, "the setting %s is deleted", MIRROR_TOPIC_KEY);
        if (!x->c->hushed && (x->reached & 1u << part) && run_chance(x->r, 1, 15))
            operator_reassign(&v, topic_of(part), index_of(part));
    }
    visitor_end(&v);
    actor_end(&a);
}

// The target's topic is older, and must not get the other's second partition.
static void owner_of_namesake(void *mirroring)
{
    struct mirroring *x = mirroring;
    struct actor source, target;
    actor_init(&source, x, true);
    actor_init(&target, x, false);
    actor_create_topic(&target, TAKEN_TOPIC, 1);
    actor_create_topic(&source, TAKEN_TOPIC, 2);
    for (; !x->done; fiber_sleep(200 * MS)) {
        const struct meta_image *img = cluster_image(x->c);
        const struct meta_topic *t = img ? meta_find_topic(img, TAKEN_TOPIC, strlen(TAKEN_TOPIC)) : NULL;
        if (t && t->partitions_n > 1)
            run_fail(x->r, "the target's own topic %s has got a partition", TAKEN_TOPIC);
    }
    actor_end(&source);
    actor_end(&target);
}

void target_start_clients(struct mirroring *x)
{
    mirroring_spawn(x, reader, x);
    mirroring_spawn(x, operator_of_mirrors, x);
    if (CHOICE("early-producer", run_chance(x->r, 1, 2)))
        mirroring_spawn(x, early_producer, x);
    if (x->namesake)
        mirroring_spawn(x, owner_of_namesake, x);
}
