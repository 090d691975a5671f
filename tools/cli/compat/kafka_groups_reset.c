// kafka-consumer-groups --reset-offsets.
#include <errno.h>
#include <stdlib.h>
#include <string.h>

#include "tools/cli/lines.h"
#include "engine/base/duration.h"
#include "tools/cli/compat/kafka_groups.h"
#include "tools/cli/commands/topic.h"
#include "tools/cli/when.h"
#include "engine/base/sort.h"

struct client_part *kafka_groups_reset_topics(struct cli *c, uint32_t *n)
{
    struct kp_metadata_response m;
    const char *text;
    uint32_t at = 0, kept = 0;
    if (!topic_metadata(c, NULL, 0, &m))
        return NULL;
    struct client_part *all = topic_parts(c, &m, n), *out = arena_array(&c->arena, *n + 1, sizeof(*out));
    while ((text = args_next(c->args, "topic", &at))) {
        const char *colon = strchr(text, ':');
        size_t len = colon ? (size_t)(colon - text) : strlen(text);
        bool any = false;
        for (uint32_t i = 0; i < *n; i++) {
            if (strlen(all[i].topic) != len || strncmp(all[i].topic, text, len) != 0)
                continue;
            bool wanted = !colon;
            for (const char *p = colon; p && *p && !wanted; p = strchr(p + 1, ','))
                wanted = strtol(p + 1, NULL, 10) == all[i].partition;
            if (wanted && !all[i].over) // each once, however often it is named
                out[kept++] = all[i];
            all[i].over |= wanted;
            any |= wanted;
        }
        if (!any) {
            kafka_groups_failed(c, KERR_UNKNOWN_TOPIC_OR_PARTITION, KP_STR_NULL);
            return NULL;
        }
    }
    *n = kept;
    if (kept)
        sl_sort(out, kept, sizeof(*out), group_by_part);
    return out;
}

// The one place of the options; WHEN_SHIFT 0: where it is. False: told.
static bool read_place(struct cli *c, struct when *to)
{
    const char *time = cli_option(c, "to-datetime"), *ago = cli_option(c, "by-duration");
    int64_t n, now = reactor_wall_ms(reactor_current());
    *to = (struct when){.kind = WHEN_SHIFT};
    if (cli_flag(c, "to-earliest"))
        to->kind = WHEN_START;
    else if (cli_flag(c, "to-latest"))
        to->kind = WHEN_END;
    else if (cli_flag(c, "to-offset"))
        to->kind = WHEN_OFFSET;
    else if (time || ago)
        to->kind = WHEN_TIME;
    else if (!cli_flag(c, "shift-by") && !cli_flag(c, "to-current") && !cli_flag(c, "from-file"))
        return !compat_usage(
            c,
            "Option '[reset-offsets]' requires one of the following scenarios: [to-offset], [to-datetime], "
            "[by-duration], [to-earliest], [to-latest], [shift-by], [from-file], [to-current]");
    if (!compat_number(c, to->kind == WHEN_OFFSET ? "to-offset" : "shift-by", 0, &to->n))
        return false;
    if (time && !when_moment(time, now, &to->n))
        return !compat_usage(c, "%s: must be 'YYYY-MM-DDThh:mm:ss.sss'", time);
    if (ago && !iso_duration_ms(ago, &n))
        return !compat_usage(c, "%s: must be 'PnDTnHnMnS'", ago);
    if (ago)
        to->n = now - n;
    return true;
}

// A whole field, with or without quotes. A spreadsheet's 1.2E+06 must not become offset 1.
static bool csv_number(const char *text, int64_t *out)
{
    char *end;
    text += strspn(text, " \t\"");
    errno = 0;
    *out = strtoll(text, &end, 10);
    if (end != text && *end == '.')
        end += 1 + strspn(end + 1, "0");
    return !errno && end != text && !end[strspn(end, " \t\"")];
}

// "topic,partition,offset" a line, as --export prints it; a group may stand in front. NULL: told.
static struct client_part *read_file(struct cli *c, uint32_t *n)
{
    struct lines in;
    const char *s, *path = cli_option(c, "from-file");
    size_t len, cap = 0, number = 0;
    struct client_part *p = NULL;
    int rc = lines_open(&in, path, false);
    *n = 0;
    while (!rc && lines_next(&in, &s, &len)) {
        char *line = arena_strndup(&c->arena, s, len), *last = strrchr(line, ',');
        number++;
        if (!line[strspn(line, " \t")])
            continue;
        char *middle = NULL, *first;
        if (last) {
            *last = 0;
            middle = strrchr(line, ',');
        }
        int64_t partition, offset;
        if (!middle || !csv_number(middle + 1, &partition) || !csv_number(last + 1, &offset) ||
            partition != (int32_t)partition) {
            rc = -EINVAL;
            break;
        }
        *middle = 0;
        first = strrchr(line, ',') ? strrchr(line, ',') + 1 : line;
        first += *first == '"';
        first[strcspn(first, "\"")] = 0;
        if (*n == cap) {
            struct client_part *grown = arena_array(&c->arena, cap * 2 + 16, sizeof(*grown));
            memcpy(grown, p ? p : grown, *n * sizeof(*grown));
            p = grown;
            cap = cap * 2 + 16;
        }
        p[(*n)++] = (struct client_part){.topic = first, .partition = (int32_t)partition, .offset = offset};
    }
    const char *unread = in.error;
    lines_close(&in);
    if (rc == -EINVAL)
        cli_error(c, "%s: line %zu must be topic,partition,offset, with whole numbers", path, number);
    else if (rc || unread || !*n)
        cli_error(c, "%s: %s", path,
                  rc       ? strerror(-rc)
                  : unread ? unread
                           : "has no lines of topic,partition,offset");
    if (rc || unread || !*n)
        return NULL;
    sl_sort(p, *n, sizeof(*p), group_by_part);
    return p;
}

// Sets each offset. False: told.
static bool place(struct cli *c, const struct group_state *g, const struct when *to, struct client_part *p,
                  uint32_t n)
{
    struct client_part *begin = arena_array(&c->arena, n + 1, sizeof(*begin)),
                       *end = arena_array(&c->arena, n + 1, sizeof(*end));
    memcpy(begin, p, n * sizeof(*p));
    memcpy(end, p, n * sizeof(*p));
    int rc = topic_ends(c->client, begin, end, n);
    for (uint32_t i = 0; i < n; i++)
        p[i].time = to->n;
    if (!rc && to->kind == WHEN_TIME)
        rc = client_list_offsets(c->client, p, n, false);
    if (rc)
        cli_lost(c, rc);
    if (rc || !topic_known(c, begin, n) || !topic_known(c, end, n) ||
        (to->kind == WHEN_TIME && !topic_known(c, p, n)))
        return false;
    for (uint32_t i = 0; i < n; i++) {
        int64_t was = -1, at;
        for (uint32_t k = 0; k < g->parts_n; k++)
            if (g->parts[k].partition == p[i].partition && strcmp(g->parts[k].topic, p[i].topic) == 0)
                was = g->parts[k].committed;
        if (cli_flag(c, "from-file"))
            at = p[i].offset;
        else if (to->kind == WHEN_START)
            at = begin[i].offset;
        else if (to->kind == WHEN_OFFSET)
            at = to->n;
        else if (to->kind == WHEN_SHIFT && was >= 0)
            at = was + SL_MIN(to->n, INT64_MAX - was);
        else
            at = to->kind == WHEN_TIME && p[i].offset >= 0 ? p[i].offset : end[i].offset;
        p[i].offset = SL_MIN(SL_MAX(at, begin[i].offset), end[i].offset);
        if (at != p[i].offset) // Kafka's tool adjusts it too, and logs this
            fprintf(
                stderr,
                "WARN New offset (%lld) is %s offset for topic partition %s-%d. Value will be set to %lld\n",
                (long long)at, at > p[i].offset ? "higher than latest" : "lower than earliest",
                compat_safe(c, p[i].topic), p[i].partition, (long long)p[i].offset);
    }
    return true;
}

static void print(struct cli *c, const char *group, const struct client_part *p, uint32_t n, int width,
                  int topics, bool several)
{
    for (uint32_t i = 0; i < n; i++) {
        if (!cli_flag(c, "export"))
            printf("\n%-*s %-*s %-10d %lld", width, compat_safe(c, group), topics, compat_safe(c, p[i].topic),
                   p[i].partition, (long long)p[i].offset);
        else
            printf("%s%s%s,%d,%lld\n", several ? compat_safe(c, group) : "", several ? "," : "",
                   compat_safe(c, p[i].topic), p[i].partition, (long long)p[i].offset);
    }
}

bool kafka_groups_reset_place(struct cli *c, struct client_part *p, uint32_t n)
{
    struct when to;
    if (!read_place(c, &to) || !place(c, &(struct group_state){0}, &to, p, n))
        return false;
    for (uint32_t i = 0; to.kind == WHEN_TIME && i < n; i++)
        if (p[i].time < 0)
            printf("\nWarn: Partition %d from topic %s is empty. Falling back to latest known offset.\n",
                   p[i].partition, compat_safe(c, p[i].topic));
    return true;
}

void kafka_groups_reset_print(struct cli *c, const char *const *groups, struct client_part *const *parts,
                              const uint32_t *counts, uint32_t n)
{
    int width = 15, topics = 15;
    for (uint32_t i = 0; i < n; i++) {
        width = SL_MAX(width, (int)strlen(groups[i]));
        for (uint32_t k = 0; k < counts[i]; k++)
            topics = SL_MAX(topics, (int)strlen(parts[i][k].topic));
    }
    if (!cli_flag(c, "export"))
        printf("\n%-*s %-*s %-10s %s", width, "GROUP", topics, "TOPIC", "PARTITION", "NEW-OFFSET");
    for (uint32_t i = 0; i < n; i++)
        print(c, groups[i], parts[i], counts[i], width, topics, n > 1);
    putchar('\n');
}

// One group's new offsets, committed with --execute. NULL: told.
static struct client_part *reset(struct cli *c, const char *name, const struct when *to, uint32_t *n)
{
    struct group_state g;
    int16_t error = group_find(c, name, false, &g);
    if (error == KERR_GROUP_ID_NOT_FOUND)
        g = (struct group_state){.name = name, .state = "Dead"};
    else if (error)
        return NULL;
    *n = 0;
    if (g.members_n) {
        printf("\nError: Assignments can only be reset if the group '%s' is inactive, but the current state "
               "is %s.\n",
               compat_safe(c, name), g.state);
        return arena_alloc(&c->arena, 1);
    }
    struct client_part *p;
    if (cli_flag(c, "from-file")) {
        p = read_file(c, n);
    } else if (cli_flag(c, "all-topics")) {
        p = arena_zalloc(&c->arena, (g.parts_n + 1) * sizeof(*p));
        for (; *n < g.parts_n; (*n)++)
            p[*n] = (struct client_part){.topic = g.parts[*n].topic, .partition = g.parts[*n].partition};
    } else {
        p = kafka_groups_reset_topics(c, n);
    }
    if (!p || !place(c, &g, to, p, *n))
        return NULL;
    int rc = *n && cli_flag(c, "execute") ? group_commit(c, name, p, *n) : 0;
    if (rc < 0)
        cli_lost(c, rc);
    else if (rc)
        kafka_groups_failed(c, (int16_t)rc, KP_STR_NULL);
    return rc ? NULL : p;
}

int kafka_groups_reset(struct cli *c)
{
    const char **names;
    struct when to;
    uint32_t n;
    if (cli_flag(c, "dry-run") && cli_flag(c, "execute"))
        return compat_usage(c, "Option [reset-offsets] only accepts one of [execute] and [dry-run]");
    if (!cli_flag(c, "dry-run") && !cli_flag(c, "execute"))
        fputs("WARN: No action will be performed as the --execute option is missing. In version 5.0, this "
              "command will require either "
              "--dry-run or --execute to be specified. You should add the --dry-run option explicitly if you "
              "are scripting this "
              "command and want to keep the current default behavior without prompting.\n",
              stderr);
    if (!cli_flag(c, "topic") && !cli_flag(c, "all-topics") && !cli_flag(c, "from-file"))
        return compat_usage(c, "One of the reset scopes should be defined: --all-topics, --topic.");
    if (!read_place(c, &to) || !kafka_groups_chosen(c, &names, &n))
        return 1;
    struct client_part **all = arena_zalloc(&c->arena, (n + 1) * sizeof(*all));
    uint32_t *counts = arena_zalloc(&c->arena, (n + 1) * sizeof(*counts));
    for (uint32_t i = 0; i < n; i++) {
        all[i] = reset(c, names[i], &to, &counts[i]);
        if (!all[i])
            return c->failures ? 1 : 0;
    }
    kafka_groups_reset_print(c, names, all, counts, n);
    return 0;
}
