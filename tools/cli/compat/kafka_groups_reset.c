// This file implements --reset-offsets of kafka-consumer-groups and kafka-share-groups. The new offsets of all
// groups are computed before any is committed.
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "engine/base/sort.h"
#include "engine/client/reset.h"
#include "tools/cli/commands/topic.h"
#include "tools/cli/compat/kafka_groups.h"
#include "tools/cli/offsets_file.h"

struct request {
    struct reset reset; // of one group
    struct cli *c;
    enum reset_kind kind;
    int64_t n;                      // the offset, shift or time
    const struct offsets_row *rows; // of --from-file
    uint32_t rows_n;
    int status; // to exit with after a failure
};

// ---- which partitions ---------------------------------------------------------------------------------------------------
// Sorts them, and keeps the last of equal ones. Returns their number.
static uint32_t keep_distinct(struct client_part *p, uint32_t n)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < n; i++)
        p[i].time = i;
    sl_sort(p, n, sizeof(*p), reset_compare);
    for (uint32_t i = 0; i < n; i++) {
        if (!kept || reset_compare(&p[kept - 1], &p[i]) != 0)
            p[kept++] = p[i];
        else if (p[i].time > p[kept - 1].time)
            p[kept - 1] = p[i];
    }
    return kept;
}

// Appends the partitions of "topic" or "topic:1,2" to `out`. `all` are those of the cluster, sorted. False: reported.
static bool add_topic(struct cli *c, const char *text, const struct client_part *all, uint32_t all_n,
                      struct sbuf *out)
{
    char *list = arena_strndup(&c->arena, text, strlen(text));
    struct client_part p = {
        .topic = strsep(&list, ":"), .partition = -1, .error = KERR_UNKNOWN_TOPIC_OR_PARTITION};
    size_t before = out->len;
    uint32_t n;
    int64_t number;
    if (!compat_is_topic_name(p.topic))
        p.error = KERR_INVALID_TOPIC_EXCEPTION;
    for (uint32_t i = 0; !list && i < all_n; i++)
        if (strcmp(all[i].topic, p.topic) == 0)
            sbuf_append(out, &all[i], sizeof(p));
    if (!list)
        return out->len > before || !sbuf_append(out, &p, sizeof(p));
    for (char **word = java_split(&c->arena, list, ',', &n); *word || !n; word++) {
        if (!n || !java_integer(*word, INT32_MAX, &number) || number < 0)
            return !compat_usage(c, "Invalid topic arg '%s', expected topic name and partitions", text);
        p.partition = (int32_t)number;
        const struct client_part *known = bsearch(&p, all, all_n, sizeof(p), reset_compare);
        sbuf_append(out, known ? known : &p, sizeof(p));
    }
    return true;
}

struct client_part *kafka_groups_topics(struct cli *c, uint32_t *n)
{
    struct kp_metadata_response m;
    struct sbuf found = {0};
    const char *text;
    bool ok = true;
    if (!topic_metadata(c, NULL, 0, &m))
        return NULL;
    struct client_part *all = topic_parts(c, &m, n);
    sl_sort(all, *n, sizeof(*all), reset_compare);
    for (uint32_t at = 0; ok && (text = args_next(c->args, "topic", &at));)
        ok = add_topic(c, text, all, *n, &found);
    SL_ASSERT(!found.failed);
    struct client_part *p =
        memcpy(compat_array(c, found.len / sizeof(*p), sizeof(*p)), sbuf_cstr(&found), found.len);
    *n = keep_distinct(p, (uint32_t)(found.len / sizeof(*p)));
    sbuf_free(&found);
    return ok ? p : NULL;
}

// False: reported, with kafka_groups_failed.
static bool all_exist(struct cli *c, const struct client_part *p, uint32_t n)
{
    char text[512];
    for (uint32_t i = 0; i < n; i++) {
        if (!p[i].error)
            continue;
        (void)snprintf(text, sizeof(text), "The partitions \"%s-%d\" do not exist", p[i].topic,
                       p[i].partition);
        kafka_groups_failed(c, p[i].error, p[i].partition < 0 ? KP_STR_NULL : kp_str_of(text));
        return false;
    }
    return true;
}

// Only the file of a single --group has no column for it.
static bool is_single(const struct cli *c)
{
    uint32_t at = 0;
    return args_next(c->args, "group", &at) && !args_next(c->args, "group", &at);
}

static bool read_file(struct request *r)
{
    unsigned flags = OFFSETS_QUOTED | (is_single(r->c) ? 0 : OFFSETS_GROUPED);
    r->rows = offsets_file_rows(r->c, cli_option(r->c, "from-file"), flags, &r->rows_n);
    return r->rows;
}

static struct client_part *rows_of(const struct request *r, const char *group, uint32_t *n)
{
    struct client_part *p = compat_array(r->c, r->rows_n, sizeof(*p));
    *n = 0;
    for (const struct offsets_row *row = r->rows; row < r->rows + r->rows_n; row++)
        if (!row->group || strcmp(row->group, group) == 0)
            p[(*n)++] =
                (struct client_part){.topic = row->topic, .partition = row->partition, .offset = row->offset};
    if (!*n)
        printf("\nError: No reset plan for group %s found.\n", compat_safe(r->c, group));
    *n = keep_distinct(p, *n);
    return p;
}

// ---- which offsets ------------------------------------------------------------------------------------------------------
static const struct {
    const char *option;
    enum reset_kind kind;
} TARGETS[] = {{"to-earliest", RESET_START}, {"to-current", RESET_CURRENT}, {"to-offset", RESET_OFFSET},
               {"shift-by", RESET_SHIFT},    {"to-datetime", RESET_TIME},   {"by-duration", RESET_TIME},
               {"from-file", RESET_EACH}};

static bool read_target(struct request *r)
{
    const char *time = cli_option(r->c, "to-datetime"), *ago = cli_option(r->c, "by-duration");
    int64_t ms = 0;
    if (time && !java_datetime(time, &ms))
        return !compat_usage(
            r->c,
            "--to-datetime %s: must be YYYY-MM-DDThh:mm:ss.sss, in UTC or followed by a zone such as +01:00",
            time);
    if (ago && !java_duration(ago, &ms))
        return !compat_usage(
            r->c, "--by-duration %s: must be PnDTnHnMnS, with a fraction only of the seconds", ago);
    r->kind = RESET_END;
    for (size_t i = 0; i < SL_ARRAY_LEN(TARGETS); i++)
        if (cli_flag(r->c, TARGETS[i].option))
            r->kind = TARGETS[i].kind;
    if (r->kind == RESET_TIME) // negative times have other meanings in ListOffsets
        r->n = SL_MAX(ago ? reactor_wall_ms(reactor_current()) - ms : ms, 0);
    else
        r->n = compat_number(r->c, r->kind == RESET_SHIFT ? "shift-by" : "to-offset", 0);
    return r->kind != RESET_EACH || read_file(r);
}

// Kafka's script adjusts an offset outside of the log too, and reports it in these words.
static void report_adjusted(const struct reset *reset, const struct client_part *p, int64_t wanted)
{
    const struct request *r = SL_CONTAINER_OF(reset, struct request, reset);
    if (r->kind == RESET_TIME && wanted < 0)
        (void)fprintf(cli_flag(r->c, "export") ? stderr : stdout, // the warning would spoil the file
                      "\nWarn: Partition %d from topic %s is empty. Falling back to latest known offset.\n",
                      p->partition, compat_safe(r->c, p->topic));
    else
        (void)fprintf(
            stderr,
            "WARN New offset (%lld) is %s offset for topic partition %s-%d. Value will be set to %lld.\n",
            (long long)wanted, wanted > p->offset ? "higher than latest" : "lower than earliest",
            compat_safe(r->c, p->topic), p->partition, (long long)p->offset);
}

// Sets each offset. False: reported.
static bool place(struct request *r, struct client_part *p, uint32_t n)
{
    struct cli *c = r->c;
    for (uint32_t i = 0; r->kind == RESET_SHIFT && i < n; i++)
        if (reset_committed(&r->reset, &p[i]) < 0)
            return !compat_usage(
                c, "Cannot shift offset for partition %s-%d since there is no current committed offset",
                p[i].topic, p[i].partition);
    r->reset.client = c->client;
    r->reset.arena = &c->arena;
    r->reset.parts = p;
    r->reset.parts_n = n;
    r->reset.adjusted = report_adjusted;
    int rc = reset_place(&r->reset, r->kind, r->n);
    if (rc)
        cli_lost(c, rc);
    return !rc;
}

// The new offsets of the partitions of --from-file, or else of the *n in `all`, or without those of --topic. NULL: reported.
static struct client_part *place_chosen(struct request *r, const char *group, struct client_part *all,
                                        uint32_t *n)
{
    struct client_part *p = all;
    if (r->kind == RESET_EACH) {
        p = rows_of(r, group, n);
    } else if (!all && (p = kafka_groups_topics(r->c, n)) && !all_exist(r->c, p, *n)) {
        r->status = 0; // as Kafka's script
        return NULL;
    }
    return p && place(r, p, *n) ? p : NULL;
}

// One group's new offsets. NULL: reported.
static struct client_part *plan(struct request *r, const char *name, uint32_t *n)
{
    struct cli *c = r->c;
    struct group_state g;
    int16_t error = group_find(c, name, false, &g);
    if (error == KERR_GROUP_ID_NOT_FOUND)
        g = (struct group_state){.name = name, .state = "Dead"};
    else if (error > 0)
        r->status = kafka_groups_failed(c, error, KP_STR_NULL);
    if (error && error != KERR_GROUP_ID_NOT_FOUND)
        return NULL;
    if (g.members_n) {
        printf("\nError: Assignments can only be reset if the group '%s' is inactive, but the current state "
               "is %s.\n",
               compat_safe(c, name), g.state);
        return compat_array(c, 0, sizeof(struct client_part));
    }
    r->reset.committed = group_offsets(c, &g, false, &r->reset.committed_n);
    return place_chosen(r, name, cli_flag(c, "all-topics") ? group_offsets(c, &g, true, n) : NULL, n);
}

// ---- the result ---------------------------------------------------------------------------------------------------------
static void print_csv(struct cli *c, const char *group, const struct client_part *p)
{
    struct sbuf line = {0};
    offsets_row_write(&line,
                      &(struct offsets_row){is_single(c) ? NULL : group, p->topic, p->partition, p->offset});
    puts(isatty(STDOUT_FILENO) ? compat_safe(c, sbuf_cstr(&line)) : sbuf_cstr(&line));
    sbuf_free(&line);
}

// Group i has counts[i] partitions at parts[i].
static void print_result(struct cli *c, const char *const *groups, struct client_part *const *parts,
                         const uint32_t *counts, uint32_t n)
{
    int width = 15, topics = 15;
    bool csv = cli_flag(c, "export");
    for (uint32_t i = 0; i < n; i++) {
        width = SL_MAX(width, (int)strlen(groups[i]));
        for (uint32_t k = 0; k < counts[i]; k++)
            topics = SL_MAX(topics, (int)strlen(parts[i][k].topic));
    }
    if (n && !csv)
        printf("\n%-*s %-*s %-10s %s", width, "GROUP", topics, "TOPIC", "PARTITION", "NEW-OFFSET");
    for (uint32_t i = 0; i < n; i++)
        for (const struct client_part *p = parts[i]; p < parts[i] + counts[i]; p++) {
            if (csv)
                print_csv(c, groups[i], p);
            else
                printf("\n%-*s %-*s %-10d %lld", width, compat_safe(c, groups[i]), topics,
                       compat_safe(c, p->topic), p->partition, (long long)p->offset);
        }
    putchar('\n');
}

static int commit_failed(struct cli *c, int rc)
{
    return rc < 0 ? compat_lost(c, rc) : kafka_groups_failed(c, (int16_t)rc, KP_STR_NULL);
}

static int reset_groups(struct request *r, const char *const *names, uint32_t n)
{
    struct cli *c = r->c;
    struct client_part **all = compat_array(c, n, sizeof(void *));
    uint32_t *counts = compat_array(c, n, sizeof(*counts));
    for (uint32_t i = 0; i < n; i++)
        if (!(all[i] = plan(r, names[i], &counts[i])))
            return r->status;
    for (uint32_t i = 0; i < n && cli_flag(c, "execute"); i++) {
        int rc = counts[i] ? group_commit(c, names[i], all[i], counts[i]) : 0;
        if (rc)
            return commit_failed(c, rc);
    }
    print_result(c, names, all, counts, n);
    return 0;
}

int kafka_groups_reset(struct cli *c)
{
    struct request r = {.c = c, .status = 1};
    const char **names;
    uint32_t n;
    if (!cli_flag(c, "dry-run") && !cli_flag(c, "execute"))
        (void)fputs(
            "WARN: No action will be performed as the --execute option is missing. In version 5.0, this "
            "command will require either "
            "--dry-run or --execute to be specified. You should add the --dry-run option explicitly if you "
            "are scripting this "
            "command and want to keep the current default behavior without prompting.\n",
            stderr);
    bool ok = read_target(&r) && kafka_groups_chosen(c, &names, &n);
    int status = ok ? reset_groups(&r, names, n) : 1;
    return status;
}

int kafka_groups_reset_share(struct cli *c, const char *group, const struct client_part *starts,
                             uint32_t starts_n)
{
    struct request r = {.c = c, .status = 1, .reset = {.committed = starts, .committed_n = starts_n}};
    uint32_t n = starts_n;
    struct client_part *all = memcpy(compat_array(c, n, sizeof(*all)), starts, n * sizeof(*all));
    struct client_part *p =
        read_target(&r) ? place_chosen(&r, group, cli_flag(c, "topic") ? NULL : all, &n) : NULL;
    if (!p)
        return r.status;
    int rc = cli_flag(c, "execute") ? group_commit_share(c, group, p, n) : 0;
    if (rc < 0 || (rc && n)) // Kafka's script reports a broker's error only for a partition
        return commit_failed(c, rc);
    print_result(c, &group, &p, &n, n > 0); // without partitions, Kafka's script prints no heading
    return 0;
}
