// This file implements the commands of `sluice mirror`, except run.
#include "tools/cli/commands/mirror.h"

#include <errno.h>

#include "engine/auth/sasl/jaas.h"
#include "engine/base/machine.h"
#include "engine/base/sort.h"
#include "engine/base/text.h"
#include "engine/base/time_units.h"
#include "engine/client/properties.h"
#include "tools/mirror/plan.h"
#include "proto/gen/keys.h"
#include "tools/cli/conflicts.h"
#include "tools/cli/when.h"

enum { WAIT_MS = 60000, QUIET_MS = 10000, NOTES_APART_MS = 2000, JUDGED_BYTES = 128 << 20 };
#define GAP_MAX INT64_C(1000000000000)

const struct cli_option mirror_plan_options[] = {
    {"acls", 0, NULL, "Print only the commands that create the source's ACLs on the target", CLI_WORD}, {0}};
const struct cli_option mirror_status_options[] = {
    {"partitions", 'p', NULL, "Show each partition, with its offsets", CLI_WORD},
    {"groups", 'g', NULL, "Show each group's saved offsets, and those on the target", CLI_WORD},
    {0}};
const struct cli_option mirror_move_options[] = {
    {"wait", 'w', "TIME",
     "Wait up to this long for the group to stop and the mirror to reach it (default: 1m)", CLI_WORD},
    {"force", 0, NULL, "Do not contact the source: commit the offsets that the copier last saved", CLI_WORD},
    {0}};
const struct cli_option mirror_promote_options[] = {
    {"quiet-period", 0, "TIME", "For how long the source must have been without writes (default: 10s)",
     CLI_WORD},
    {"wait", 'w', "TIME", "Wait up to this much longer for the mirror to catch up (default: 1m)", CLI_WORD},
    {"force", 0, NULL, "Do not contact the source: promote what is copied", CLI_WORD},
    {"gap", 0, "N",
     "With --force, leave N offsets unused after the source's last known one (default: 1000000000)",
     CLI_WORD},
    {"yes", 'y', NULL, "Do not ask for confirmation of --force", CLI_WORD},
    {0}};
const struct cli_option mirror_transfer_options[] = {
    {"quiet-period", 0, "TIME",
     "For how long the cluster that is read must have been without writes (default: 10s)", CLI_WORD},
    {"wait", 'w', "TIME", "Go on copying up to this much longer for its producers to stop (default: 1m)",
     CLI_WORD},
    CONFLICTS_OPTION,
    {"yes", 'y', NULL, "Do not ask before --conflicts deletes keys, or leaves out new ones", CLI_WORD},
    {0}};

// ---- the file --------------------------------------------------------------------------------------------------------
// A line without a value is not named: it asks for nothing, or is the rest of a secret that lacks its line continuation.
static void warn_of_unapplied(const char *where, const struct link_security *s, bool of_mirror)
{
    struct sbuf keys = {0};
    for (const struct jaas_option *o = link_security_settings(s); o; o = o->next)
        if (o->value == link_security_get(s, o->key) && strcmp(o->value, "=") != 0 &&
            !link_security_applies(s, o->key) && !(of_mirror && mirror_config_applies(s, o->key)))
            sbuf_printf(&keys, "%s%s", keys.len ? ", " : "", o->key);
    if (keys.len)
        cli_warn("%s: the mirror does not apply these properties: %s", where, sbuf_cstr(&keys));
    sbuf_free(&keys);
}

static int with_properties(struct cli *c, struct link_security *properties, bool source,
                           int (*body)(struct cli *c, struct mirror_config *cfg))
{
    const char *path = c->args->rest[0];
    char err[1024];
    struct client_config common = {
        .id = "sluice-mirror", .timeout_ms = c->timeout_ms, .resolve = client_resolve};
    struct mirror_config cfg = {.source = common, .target = common};
    cfg.source.security = source ? properties : NULL;
    cfg.target.security = c->security;
    cfg.target.brokers = c->brokers;
    if (link_security_load(properties, path, err, sizeof(err)))
        return cli_wrong(c, "%s", err);
    int unresolved = link_security_resolve(properties, err, sizeof(err));
    if ((unresolved && source) || mirror_config_read(properties, &cfg, err, sizeof(err)))
        return cli_wrong(c, "%s: %s", path, err);
    if (!source)
        cfg.source.brokers = "unused";
    if (source && link_security_finish(properties, err, sizeof(err)))
        return cli_error(c, "%s: %s", path, err);
    if (link_security_finish(c->security, err, sizeof(err)))
        return cli_error(c, "%s", err);
    if (source)
        warn_of_unapplied(path, properties, true);
    warn_of_unapplied("target", c->security, false);
    return body(c, &cfg);
}

int mirror_with_file(struct cli *c, bool source, int (*body)(struct cli *c, struct mirror_config *cfg))
{
    struct link_security *properties = link_security_new();
    int status = with_properties(c, properties, source, body);
    link_security_free(properties);
    return status;
}

// ---- plan ------------------------------------------------------------------------------------------------------------
// `settings` has blanks between its KEY=VALUE pairs.
static bool has_setting(const char *settings, const char *pair, size_t n)
{
    for (const char *p = settings; *(p += strspn(p, " ")); p += strcspn(p, " "))
        if (strcspn(p, " ") == n && !memcmp(p, pair, n))
            return true;
    return false;
}

// A topic that is not copied has no settings.
static bool all_have_setting(const struct mirror_plan *plan, const char *pair, size_t n)
{
    for (uint32_t i = 0; i < plan->topics_n; i++)
        if (*plan->topics[i].settings && !has_setting(plan->topics[i].settings, pair, n))
            return false;
    return true;
}

static void print_pairs(struct out *o, const char *topic, const char *settings, const char *except)
{
    for (const char *p = settings; *(p += strspn(p, " ")); p += strcspn(p, " ")) {
        if (has_setting(except, p, strcspn(p, " ")))
            continue;
        out_text(o, topic);
        out_bytes(o, p, (int32_t)strcspn(p, " "));
    }
}

// A topic's settings do not fit into one line of a terminal. Most are inherited from the source's brokers, and are shown once.
static void print_settings(struct out *o, const struct mirror_plan *plan)
{
    struct sbuf shared = {0};
    const char *first = "";
    for (uint32_t i = 0; i < plan->topics_n && !*first; i++)
        first = plan->topics[i].settings;
    for (const char *p = first; *(p += strspn(p, " ")); p += strcspn(p, " "))
        if (all_have_setting(plan, p, strcspn(p, " ")))
            sbuf_printf(&shared, "%.*s ", (int)strcspn(p, " "), p);
    out_say(o, "\n");
    out_begin(o, "topic setting");
    print_pairs(o, "(all)", sbuf_cstr(&shared), "");
    for (uint32_t i = 0; i < plan->topics_n; i++)
        print_pairs(o, plan->topics[i].name, plan->topics[i].settings, sbuf_cstr(&shared));
    out_end(o);
    sbuf_free(&shared);
}

static void print_plan(struct cli *c, const struct mirror_plan *p)
{
    struct out *o = &c->out;
    bool table = o->form == OUT_TABLE;
    out_begin(
        o,
        table
            ? "topic action #partitions #offsets #size #missing #source_replicas #target_replicas"
            : "topic action #partitions #offsets #size settings #missing #source_replicas #target_replicas");
    for (const struct mirror_plan_topic *t = p->topics; t < p->topics + p->topics_n; t++) {
        out_text(o, t->name);
        out_text(o, t->action);
        out_int(o, t->partitions);
        out_known(o, t->offsets, out_int);
        out_known(o, t->bytes, out_size);
        if (!table)
            out_text(o, t->settings);
        out_known(o, t->missing, out_int);
        out_known(o, t->source_replicas ? t->source_replicas : -1, out_int);
        out_known(o, t->target_replicas ? t->target_replicas : -1, out_int);
    }
    out_end(o);
    if (table)
        print_settings(o, p);
    out_say(o, "\n");
    out_begin(o, "group");
    for (uint32_t i = 0; i < p->groups_n; i++)
        out_text(o, p->groups[i]);
    out_end(o);
    out_say(o, "\n");
    out_begin(o, "#disk_needed #disk_free");
    out_known(o, p->needed_bytes, out_size);
    out_known(o, p->free_bytes, out_size);
    out_end(o);
}

static int plan(struct cli *c, struct mirror_config *cfg)
{
    struct mirror_plan p;
    char err[1024];
    if (mirror_plan(reactor_current(), cfg, &c->arena, &p, err, sizeof(err)))
        return cli_error(c, "%s", err);
    if (cli_flag(c, "acls"))
        return mirror_print_acls(c, cfg, &p, true);
    print_plan(c, &p);
    mirror_print_acls(c, cfg, &p, false);
    for (const struct mirror_plan_note *n = p.notes; n; n = n->next) {
        if (n->fatal)
            cli_error(c, "%s", n->text);
        else
            cli_warn("%s", n->text);
    }
    return cli_status(c);
}

int mirror_plan_command(struct cli *c)
{
    return mirror_with_file(c, true, plan);
}

// ---- status ----------------------------------------------------------------------------------------------------------
// `ms` 0: never.
static void print_age(struct out *o, int64_t ms)
{
    if (ms)
        out_double(o, (double)SL_MAX(reactor_wall_ms(reactor_current()) - ms, INT64_C(0)) / 1000);
    else
        out_text(o, NULL);
}

static void print_topic(struct out *o, const struct mirror_status *s, const struct mirror_topic_status *t)
{
    out_text(o, s->name);
    out_text(o, t->name);
    out_text(o, mirror_topic_state(t));
    if (mirror_topic_has_lag(t)) {
        out_int(o, t->lag);
        out_double(o, (double)t->lag_ms / 1000);
    } else {
        out_text(o, NULL);
        out_text(o, NULL);
    }
    out_text(o, t->problem ? mirror_problem_name(t->problem) : NULL);
    out_text(o, t->problem ? t->message : NULL);
    int64_t seen_ms = t->partitions_n ? INT64_MAX : 0;
    for (int32_t i = 0; i < t->partitions_n; i++)
        seen_ms = SL_MIN(seen_ms, t->partitions[i].seen_ms);
    print_age(o, seen_ms);
    print_age(o, t->partitions_n ? s->groups_ms : 0);
}

static void print_partitions(struct out *o, const struct mirror_status *s,
                             const struct mirror_topic_status *t)
{
    for (int32_t i = 0; i < t->partitions_n; i++) {
        const struct mirror_partition_status *p = &t->partitions[i];
        enum mirror_problem problem = t->problem == MIRROR_NOT_RUNNING ? t->problem : p->problem;
        out_text(o, s->name);
        out_text(o, t->name);
        out_int(o, i);
        out_text(o, mirror_topic_state(&(struct mirror_topic_status){
                        .problem = problem, .partitions = &t->partitions[i], .partitions_n = 1}));
        out_known(o, p->source_end, out_int);
        out_known(o, p->copied_end, out_int);
        out_int(o, p->lag);
        out_double(o, (double)p->lag_ms / 1000);
        out_int(o, p->missed);
        out_text(o, problem ? mirror_problem_name(problem) : NULL);
        print_age(o, p->seen_ms);
    }
}

static void print_groups(struct out *o, const struct mirror_status *s, const struct mirror_topic_status *t)
{
    static const char *const STATES[] = {[MIRROR_POSITION_MISSING] = "saved",
                                         [MIRROR_POSITION_MOVED] = "moved",
                                         [MIRROR_POSITION_OUTDATED] = "outdated",
                                         [MIRROR_POSITION_CONFLICT] = "conflict",
                                         [MIRROR_POSITION_UNKNOWN] = "unknown"};
    for (const struct mirror_group_position *p = s->positions; p < s->positions + s->positions_n; p++) {
        if (strcmp(p->topic, t->name) != 0)
            continue;
        out_text(o, s->name);
        out_text(o, t->name);
        out_text(o, p->group);
        out_int(o, p->partition);
        out_text(o, STATES[p->state]);
        out_known(o, p->source, out_int);
        out_known(o, p->target, out_int);
        print_age(o, t->promoted ? 0 : s->groups_ms);
    }
}

static const struct status_view {
    const char *columns;
    void (*print)(struct out *o, const struct mirror_status *s, const struct mirror_topic_status *t);
} TOPICS = {"mirror topic state #lag #lag_seconds problem message #age_seconds #groups_age_seconds",
            print_topic},
  PARTITIONS =
      {"mirror topic #partition state #source_end #copied_end #lag #lag_seconds #missed problem #age_seconds",
       print_partitions},
  GROUPS = {"mirror topic group #partition state #source_offset #target_offset #age_seconds", print_groups};

static bool is_named(const struct cli *c, const char *topic)
{
    for (uint32_t i = 0; i < c->args->rest_n; i++)
        if (mirror_list_has(c->args->rest[i], topic))
            return true;
    return !c->args->rest_n;
}

// The table shows the lag, and the topics' own problems.
static void print_findings(struct cli *c, const struct mirror_status *s)
{
    for (const struct mirror_finding *f = s->findings; f; f = f->next) {
        const struct mirror_topic_status *t =
            f->topic ? bsearch(&f->topic, s->topics, s->topics_n, sizeof(*t), sl_compare_text) : NULL;
        if (t && (t->problem || !is_named(c, t->name)))
            continue;
        if (f->kind >= MIRROR_FOUND_UNSEEN)
            cli_error(c, "mirror %s: %s", s->name, f->text);
        else if (f->kind == MIRROR_FOUND_NOTE)
            cli_warn("mirror %s: %s", s->name, f->text);
    }
}

static bool shows_mirror(const struct cli *c, const struct mirror_status *s)
{
    for (uint32_t i = 0; i < s->topics_n; i++)
        if (is_named(c, s->topics[i].name))
            return true;
    return false;
}

int mirror_status_command(struct cli *c)
{
    struct mirror_status *all;
    uint32_t n, shown = 0;
    bool partitions = cli_flag(c, "partitions"), groups = cli_flag(c, "groups"), healthy = true;
    const struct status_view *view = groups ? &GROUPS : partitions ? &PARTITIONS : &TOPICS;
    if (groups && partitions)
        return cli_wrong(c, "--groups and --partitions exclude each other");
    if (!cli_connect(c))
        return CLI_FAILED;
    int rc = mirror_status_compare(c->client, groups, &c->arena, &all, &n);
    if (rc) {
        cli_lost(c, rc);
        return CLI_FAILED;
    }
    out_begin(&c->out, view->columns);
    for (const struct mirror_status *s = all; s < all + n; s++) {
        for (const struct mirror_topic_status *t = s->topics; t < s->topics + s->topics_n; t++) {
            if (!is_named(c, t->name))
                continue;
            view->print(&c->out, s, t);
            if (groups && t->problem)
                cli_warn("topic %s: %s", t->name, t->message);
            healthy &= !t->problem;
            shown++;
        }
    }
    out_end(&c->out);
    for (const struct mirror_status *s = all; s < all + n; s++) {
        if (shows_mirror(c, s))
            print_findings(c, s);
        if (s->running && *s->error)
            cli_error(c, "mirror %s: %s", s->name, s->error);
    }
    if (!shown && client_version(c->client, (struct client_to){0}, KEY_APPEND_AT) == -EPROTONOSUPPORT)
        cli_error(c, "no mirror can write to this cluster: name the mirror's target, which runs Sluice, with "
                     "-b or a profile");
    else if (!shown)
        cli_error(c, c->args->rest_n ? "no mirror has reported such a topic"
                                     : "no mirror has reported a topic; `sluice mirror run` starts one");
    return healthy ? cli_status(c) : CLI_FAILED;
}

// ---- cut-over --------------------------------------------------------------------------------------------------------
struct telling {
    struct cli *c;
    uint64_t next_note_ns;
    uint32_t done;
    enum conflicts_choice conflicts;
    struct conflicts_sides sides;
    struct conflicts settled; // those that were shown last
};

static void on_done(void *arg, const char *kind, const char *name, const char *what)
{
    struct telling *t = arg;
    t->done++;
    cli_done(t->c, kind, name, what);
}

static void on_note(void *arg, bool warning, const char *text)
{
    struct telling *t = arg;
    struct sbuf shown = {0};
    uint64_t now = reactor_now(reactor_current());
    if (warning)
        cli_warn("%s", text);
    if (warning || t->c->quiet || now < t->next_note_ns)
        return;
    t->next_note_ns = now + NOTES_APART_MS * MS;
    text_show(&shown, text, strlen(text), NULL);
    (void)fprintf(stderr, "waiting: %s\n", sbuf_cstr(&shown));
    sbuf_free(&shown);
}

// False: reported.
static bool read_duration(struct cli *c, const char *option, uint32_t usual, uint32_t *out)
{
    const char *text = cli_option(c, option);
    int64_t ms = usual;
    if (text && (!when_duration(text, &ms) || ms < 0 || ms > INT32_MAX))
        return !cli_wrong(c, "--%s %s: must be a duration such as 30s or 2m", option, text);
    *out = (uint32_t)ms;
    return true;
}

static int ended(struct cli *c, int rc, const char *err)
{
    bool unreachable = rc == -ECONNREFUSED || rc == -EHOSTUNREACH || rc == -ENETUNREACH || rc == -ETIMEDOUT;
    if (!rc)
        return CLI_OK;
    return cli_error(c, "%s%s", err,
                     unreachable && strncmp(err, "source: ", strlen("source: ")) == 0
                         ? "; if it is lost, use --force"
                         : "");
}

static int move(struct cli *c, struct mirror_config *cfg)
{
    char err[1024];
    struct telling telling = {.c = c};
    struct mirror_cutover how = {
        .force = cli_flag(c, "force"), .done = on_done, .note = on_note, .arg = &telling};
    if (!read_duration(c, "wait", WAIT_MS, &how.wait_ms))
        return CLI_WRONG;
    return ended(c, mirror_move_group(reactor_current(), cfg, &how, c->args->rest[1], err, sizeof(err)), err);
}

int mirror_move_command(struct cli *c)
{
    return mirror_with_file(c, !cli_flag(c, "force"), move);
}

static int promote_topics(struct cli *c, const struct mirror_config *cfg, const char *topics)
{
    char err[1024];
    struct telling telling = {.c = c};
    struct mirror_cutover how = {
        .force = cli_flag(c, "force"), .topics = topics, .done = on_done, .note = on_note, .arg = &telling};
    if (!read_duration(c, "wait", WAIT_MS, &how.wait_ms) ||
        !read_duration(c, "quiet-period", QUIET_MS, &how.quiet_ms) ||
        !cli_number(c, "gap", 0, GAP_MAX, MIRROR_GAP, &how.gap))
        return CLI_WRONG;
    if (!how.force && cli_option(c, "gap"))
        return cli_wrong(c, "--gap needs --force; otherwise the next record follows the source's last one");
    if (mirror_list_check("PATTERN", topics, true, err, sizeof(err)))
        return cli_wrong(c, "%s", err);
    if (how.force &&
        !cli_sure(
            c, "The topics %s of mirror %s will stop following the source, and lack what is not copied yet.",
            topics ? topics : cfg->topics, cfg->name))
        return CLI_FAILED;
    int rc = mirror_promote(reactor_current(), cfg, &how, err, sizeof(err));
    if (!rc && !telling.done)
        out_say(&c->out, "these topics are promoted already\n");
    return ended(c, rc, err);
}

// The arguments after FILE as a list; NULL without any.
static const char *patterns_of(struct cli *c)
{
    const char *list = NULL;
    for (uint32_t i = 1; i < c->args->rest_n; i++)
        list = list ? arena_text(&c->arena, "%s,%s", list, c->args->rest[i]) : c->args->rest[i];
    return list;
}

static int promote(struct cli *c, struct mirror_config *cfg)
{
    return promote_topics(c, cfg, patterns_of(c));
}

int mirror_promote_command(struct cli *c)
{
    return mirror_with_file(c, !cli_flag(c, "force"), promote);
}

int mirror_restart_command(struct cli *c)
{
    const char *topic = c->args->rest[0];
    if (!cli_connect(c) ||
        !cli_sure(c, "The copy of topic %s will be deleted, with the offsets of the groups that have moved.",
                  topic))
        return CLI_FAILED;
    int rc = mirror_restart(c->client, topic);
    if (rc)
        cli_lost(c, rc);
    else
        cli_done(c, "topic", topic, "restarted");
    return cli_status(c);
}

int mirror_acknowledge_command(struct cli *c)
{
    int64_t offsets;
    if (!cli_connect(c))
        return CLI_FAILED;
    int rc = mirror_acknowledge(c->client, c->args->rest[0], &offsets);
    if (rc) {
        cli_lost(c, rc);
        return CLI_FAILED;
    }
    out_begin(&c->out, "topic #acknowledged");
    out_text(&c->out, c->args->rest[0]);
    out_int(&c->out, offsets);
    out_end(&c->out);
    return CLI_OK;
}

// ---- after the promotion ---------------------------------------------------------------------------------------------
static bool on_conflicts(void *arg, const struct conflicts *found)
{
    struct telling *t = arg;
    // Each attempt finds them again. A refusal ends the command.
    // NOLINTNEXTLINE(bugprone-suspicious-memory-comparison): padding that differs only repeats the report
    if (memcmp(found, &t->settled, sizeof(*found)) == 0)
        return true;
    memcpy(&t->settled, found, sizeof(*found));
    return conflicts_settle(t->c, found, t->conflicts, t->sides);
}

// In a failback `--conflicts source` means the mirror's target, so the clusters are named by their addresses.
static struct conflicts_sides sides_of(struct cli *c, const struct mirror_config *cfg,
                                       enum mirror_direction direction)
{
    const char *old = arena_text(&c->arena, "the original cluster (%s)", cfg->source.brokers);
    const char *promoted = arena_text(&c->arena, "the promoted cluster (%s)", cfg->target.brokers);
    return direction == MIRROR_FETCHED ? (struct conflicts_sides){old, promoted, true}
                                       : (struct conflicts_sides){promoted, old, true};
}

static int transfer(struct cli *c, const struct mirror_config *cfg, enum mirror_direction direction)
{
    char err[1024];
    struct telling telling = {.c = c, .sides = sides_of(c, cfg, direction)};
    struct mirror_cutover how = {
        .topics = patterns_of(c), .done = on_done, .note = on_note, .confirm = on_conflicts, .arg = &telling};
    struct mirror_copied *copied;
    struct machine machine;
    if (!read_duration(c, "wait", WAIT_MS, &how.wait_ms) ||
        !read_duration(c, "quiet-period", QUIET_MS, &how.quiet_ms) ||
        !conflicts_read_option(c, &how.conflicts))
        return CLI_WRONG;
    telling.conflicts = how.conflicts;
    machine_read(&machine, "");
    how.kept_bytes = machine.memory / 4;
    how.judged_bytes = machine.memory ? SL_MIN(machine.memory / 8, (uint64_t)JUDGED_BYTES) : JUDGED_BYTES;
    if (mirror_list_check("PATTERN", how.topics, true, err, sizeof(err)))
        return cli_wrong(c, "%s", err);
    int rc = mirror_transfer(reactor_current(), cfg, &how, direction, &c->arena, &copied, err, sizeof(err));
    if (copied) {
        out_begin(&c->out, "topic #records");
        for (; copied; copied = copied->next) {
            out_text(&c->out, copied->topic);
            out_int(&c->out, copied->records);
        }
        out_end(&c->out);
    }
    if (rc == -ECANCELED && c->failures) // on_conflicts has said why
        return CLI_FAILED;
    return rc ? cli_error(c, "%s", err) : CLI_OK;
}

static int fetch_late(struct cli *c, struct mirror_config *cfg)
{
    return transfer(c, cfg, MIRROR_FETCHED);
}

int mirror_fetch_late_command(struct cli *c)
{
    return mirror_with_file(c, true, fetch_late);
}

static int failback(struct cli *c, struct mirror_config *cfg)
{
    return transfer(c, cfg, MIRROR_RETURNED);
}

int mirror_failback_command(struct cli *c)
{
    return mirror_with_file(c, true, failback);
}
