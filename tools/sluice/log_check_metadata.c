/* The metadata log and its snapshots. The verdict is the start's own, so the two cannot differ. */
#include <errno.h>
#include <stdio.h>
#include <string.h>

#include "engine/base/file_names.h"
#include "engine/io/fiber.h"
#include "engine/log/recover/sizes.h"
#include "engine/meta/meta.h"
#include "engine/meta/standalone/survey.h"
#include "engine/raft/survey.h"
#include "tools/sluice/log_check.h"

enum { TEXT_BYTES = 3000 };

static bool has(const struct store *s, const char *name)
{
    char path[SL_PATH_BYTES];
    struct io_stat st;
    (void)snprintf(path, sizeof(path), "%s/%s", store_dir(s), name);
    return fio_stat(path, &st) == 0;
}

static bool was_stopped_standalone(const struct store *s)
{
    struct points sizes = {0};
    (void)points_load(&sizes, store_dir(s), LOG_SIZES_FILE);
    bool noted = log_sizes_end(&sizes, &meta_topic_uuid, 0) >= 0;
    points_free(&sizes);
    return noted;
}

enum metadata_owner check_metadata_owner(struct store *s)
{
    if (store_find_log(s, &meta_topic_uuid, 0))
        return METADATA_STANDALONE;
    /* A node removes this file of a standalone broker or of Kafka. */
    bool foreign = has(s, META_TOPIC_NAME "-0/leader-epoch-checkpoint");
    bool was_node = has(s, RESERVE_FILE) || has(s, MEMBERSHIP_FILE);
    if (!foreign && ((was_node && !was_stopped_standalone(s)) || has(s, META_TOPIC_NAME "-0/" RLOG_TAIL)))
        return METADATA_CLUSTER;
    return has(s, LOG_SIZES_FILE) || has(s, META_TOPIC_NAME "-0") ? METADATA_STANDALONE : METADATA_NONE;
}

static bool is_snapshot(void *arg, const struct io_dirent *e)
{
    return file_parse_snapshot(e->name, &(int64_t){0}, &(int32_t){0});
}

static void check_snapshots(struct check *c, const char *dir)
{
    char path[SL_PATH_BYTES];
    struct sbuf names = {0};
    (void)fio_names(dir, is_snapshot, NULL, &names);
    for (size_t at = 0; at < names.len; at += strlen(names.data + at) + 1) {
        (void)snprintf(path, sizeof(path), "%s/%.60s", dir, names.data + at);
        int rc = meta_survey_snapshot(path);
        if (rc)
            check_problem(c, path, "%s",
                          rc == -EBADMSG ? "the snapshot is damaged or incomplete" : strerror(-rc));
    }
    sbuf_free(&names);
}

static void judge_standalone(struct check *c, const char *dir)
{
    char err[TEXT_BYTES];
    struct quorum_state quorum;
    struct meta_survey s = {.store = c->store, .accepts_loss = meta_is_given_up(c->dir)};
    if (meta_survey_quorum(c->dir, &quorum, err, sizeof(err)) || meta_survey(&s, err, sizeof(err)))
        check_problem(c, dir, "a standalone broker refuses to start: %s", err);
    else if (s.gaps)
        check_problem(c, dir,
                      "committed metadata is lost, and was given up: the next start continues without it");
}

/* A node that can fetch what it has lost starts, but its directory is no sound backup. */
static void judge_node(struct check *c, const char *dir)
{
    struct store_identity id = {0};
    struct raft_survey s;
    (void)store_get_identity(c->store, &id);
    if (raft_survey(c->dir, id.node_id, RAFT_COMPANY_UNKNOWN, &s) || s.verdict == RAFT_START_REFUSED)
        check_problem(c, dir, "the node refuses to start: %s; %s", s.finding, s.remedy);
    else if (s.verdict == RAFT_START_REJOINS)
        check_problem(c, dir, "%s; %s", s.finding, s.remedy);
    else if (s.verdict == RAFT_START_REPAIRS)
        check_note(c, dir, "%s; %s", s.finding, s.remedy);
}

void check_metadata(struct check *c)
{
    char dir[SL_DIR_BYTES];
    enum metadata_owner owner = check_metadata_owner(c->store);
    const struct check before = *c;
    (void)snprintf(dir, sizeof(dir), "%s/" META_TOPIC_NAME "-0", c->dir);
    if (owner == METADATA_STANDALONE)
        judge_standalone(c, dir);
    else if (owner == METADATA_CLUSTER)
        judge_node(c, dir);
    if (!has(c->store, META_TOPIC_NAME "-0"))
        return;
    c->covered = c->problems == before.problems;
    check_snapshots(c, dir);
    check_partition(c, META_TOPIC_NAME "-0", 0);
    if (c->covered) /* what was repaired counts as a problem, like elsewhere */
        c->problems += c->repaired - before.repaired;
    c->covered = false;
}
