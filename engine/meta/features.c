// The table of supported feature levels, and the checks that refuse metadata from a Kafka release that is too old or too new.
// features.h has the contracts.
//
// features_check_dir only reads: it looks at the newest snapshot and the log after it, or at the bootstrap file if those finalize no
// feature. An unsupported level gives -EPROTONOSUPPORT, with a message that says how to upgrade or downgrade.
#include "engine/meta/features.h"

#include "engine/base/path_sizes.h"
#include "engine/meta/meta_private.h"
#include "engine/raft/format.h"
#include "proto/gen/feature_level_record.h"

#include <stdio.h>

#define KAFKA_LATEST "4.4" // the release whose levels the table has
#define KAFKA_NEXT   "4.5"
#define MANUAL       "; see \"Feature levels\" in UPGRADING.md"
#define RAISE_IT                                                                                             \
    "upgrade to Kafka 3.9, run `kafka-features.sh --bootstrap-server HOST:PORT upgrade --metadata 3.9` "     \
    "and wait for the next metadata snapshot" MANUAL

enum { RECORD_HEAD = 3 }; // frame version, type and version: one byte each for the types that are read here
enum { NAME_SHOWN = 64 };

// Name, min, max, known, initial.
const struct meta_supported meta_supported[] = {
    {"eligible.leader.replicas.version", 0, 0, 1, 0},
    {"group.version", 0, 1, 1, 1},
    {"kraft.version", 0, 1, 1, 0},
    {"metadata.version", MV_MIN, MV_LATEST, MV_LATEST, MV_INITIAL},
    {"share.version", 0, 2, 2, 1},
    {"streams.version", 0, 1, 1, 1},
    {"transaction.version", 0, 2, 2, 2},
};
const uint32_t meta_supported_n = SL_ARRAY_LEN(meta_supported);

const struct meta_supported *features_find(struct kp_str name)
{
    for (uint32_t i = 0; i < meta_supported_n; i++)
        if (kp_str_eq(kp_str_of(meta_supported[i].name), name))
            return &meta_supported[i];
    return NULL;
}

int features_check_level(struct kp_str name, int16_t level, char *err, size_t cap)
{
    static const char *const TOO_OLD[MV_MIN - 1] = {"3.0-IV1", "3.1-IV0", "3.2-IV0",
                                                    "3.3-IV0", "3.3-IV1", "3.3-IV2"};
    const struct meta_supported *s = features_find(name);
    char supported[32] = "not that feature";
    if (level <= 0 || (s && level >= s->min && level <= s->known))
        return 0;
    if (s && level < s->min)
        return sl_fail(
            err, cap, -EPROTONOSUPPORT,
            "metadata.version=%d is from Kafka %s, and Sluice needs at least %d (3.3-IV3): " RAISE_IT, level,
            TOO_OLD[level - 1], MV_MIN);
    if (s)
        snprintf(supported, sizeof(supported), "levels up to %d", s->known);
    return sl_fail(
        err, cap, -EPROTONOSUPPORT,
        "%.*s=%d is from Kafka " KAFKA_NEXT
        " or later, and this release of Sluice supports Kafka " KAFKA_LATEST
        " (%s): use a newer Sluice, lower the level with `kafka-features.sh --bootstrap-server HOST:PORT "
        "downgrade --feature NAME=LEVEL` if Kafka allows that, or copy the topics with `sluice "
        "mirror`" MANUAL,
        SL_MIN(name.n, (int32_t)NAME_SHOWN), name.p, level, supported);
}

int features_check_record(const uint8_t *p, size_t n, char *err, size_t cap)
{
    struct kp_feature_level_record r;
    struct arena a;
    if (n <= RECORD_HEAD || p[1] != REC_FEATURE_LEVEL)
        return 0;
    arena_init(&a, 0);
    bool decoded = kp_feature_level_record_decode(&r, p + RECORD_HEAD, n - RECORD_HEAD, p[2], &a) >= 0;
    int rc = decoded ? features_check_level(r.name, r.feature_level, err, cap) : 0;
    arena_free(&a);
    return rc;
}

// What features_check_dir has seen in the records.
struct findings {
    bool has_level;             // a FeatureLevelRecord
    bool has_old_broker;        // a registration in the version from before 3.3-IV3
    char why[META_MESSAGE_MAX]; // the error message; empty: none
};

static int on_record(void *arg, const uint8_t *p, size_t n)
{
    struct findings *f = arg;
    if (n <= RECORD_HEAD)
        return 0;
    f->has_level |= p[1] == REC_FEATURE_LEVEL;
    f->has_old_broker |= p[1] == REC_REGISTER_BROKER && p[2] == 0;
    return features_check_record(p, n, f->why, sizeof(f->why));
}

int features_check_dir(const char *log_dir, char *err, size_t cap)
{
    char path[SL_PATH_BYTES];
    struct findings f = {0};
    struct replay_peek peek = {.visit = on_record, .arg = &f};
    (void)replay_peek(log_dir, &peek);
    if (!f.has_level && f.has_old_broker)
        return sl_fail(
            err, cap, -EPROTONOSUPPORT,
            "%s: the metadata is from Kafka 3.2 or earlier, and has no metadata.version: " RAISE_IT, log_dir);
    snprintf(path, sizeof(path), "%s/" RAFT_BOOTSTRAP_FILE, log_dir);
    if (!f.has_level)
        (void)replay_peek_file(path, &peek);
    if (!f.why[0] &&
        !features_check_level(KP_STR_LIT("kraft.version"), peek.kraft_version, f.why, sizeof(f.why)))
        return 0;
    return sl_fail(err, cap, -EPROTONOSUPPORT, "%s: %s", log_dir, f.why);
}
