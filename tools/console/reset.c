// /api/reset previews an offset reset. The page then commits the offsets that it has shown.
#include "tools/console/console_private.h"

#include <errno.h>
#include <string.h>

#include "engine/base/must.h"
#include "engine/base/sort.h"
#include "engine/base/units.h"
#include "engine/client/reset.h"

static const char *const KINDS[] = {
    [RESET_START] = "start", [RESET_END] = "end", [RESET_OFFSET] = "offset", [RESET_TIME] = "time"};

bool x_placed(struct exchange *x, const struct reset *r, int rc)
{
    if (rc)
        x_refuse(x,
                 rc == -ERANGE   ? 400
                 : rc == -ENOENT ? 404
                                 : 502,
                 "Cannot reset: %s.", client_error(r->client));
    for (uint32_t i = 0; rc && i < r->parts_n; i++) { // invented names must not add up
        const struct client_topic *t = client_topic(r->client, r->parts[i].topic);
        if (t && t->error)
            client_forget_topic(r->client, r->parts[i].topic);
    }
    return !rc;
}

// A survey does not outlive a wait, so its offsets are copied. False: refused.
static bool take_group(struct exchange *x, struct reset *r, const char *topic)
{
    x->view->changed = io_now_ns(reactor_io(x->k->r)); // the members may have left, and committed, just now
    const struct survey *s = view_survey(x);
    const struct survey_group *g = s ? survey_group(s, x_string(x->in, "group")) : NULL;
    if (!s)
        return false;
    if (!g && s->groups_missing)
        x_refuse(x, 502, SURVEY_GROUP_AWAY);
    else if (!g || (topic && !survey_topic(s, kp_str_of(topic))))
        x_refuse(x, 404, "The %s does not exist, or you are not authorized to see it.",
                 g ? "topic" : "group");
    else if (g->share)
        x_refuse(x, 409,
                 "The console does not reset share groups. Use kafka-share-groups.sh --reset-offsets.");
    else if (!g->fetched)
        x_refuse(x, 502, "The offsets of the group cannot be read.");
    else if (!kp_str_eq(g->state, KP_STR_LIT("Empty")))
        x_refuse(x, 409, CONSOLE_HAS_MEMBERS);
    if (!g || x->status != 200)
        return false;
    struct client_part *parts = must_array(&x->arena, g->offsets_n, sizeof(*parts));
    for (uint32_t i = 0; i < g->offsets_n; i++) {
        const struct survey_offset *o = &g->offsets[i];
        const char *name =
            i && o->topic == o[-1].topic
                ? parts[i - 1].topic
                : must_have(arena_strndup(&x->arena, o->topic->name.p, (size_t)o->topic->name.n));
        parts[i] = (struct client_part){.topic = name, .partition = o->partition, .offset = o->offset};
    }
    sl_sort(parts, g->offsets_n, sizeof(*parts), reset_compare);
    r->committed = parts;
    r->committed_n = g->offsets_n;
    return true;
}

// "at" may be the text that a person has typed, which means what it does to `sluice group reset`. False: refused.
static bool read_typed_offset(struct exchange *x, size_t *kind, int64_t *at)
{
    const char *typed = x_text(x, "at");
    bool relative = false;
    if (*kind != RESET_OFFSET || !typed)
        return true;
    if (!units_offset(typed, at, &relative))
        x_refuse(x, 400, "%.100s: must be an offset, or +N or -N to count from the current one.", typed);
    *kind = relative ? RESET_SHIFT : RESET_OFFSET;
    return x->status == 200;
}

void serve_reset(struct exchange *x)
{
    struct reset r = {.client = x->view->client, .arena = &x->arena};
    const char *to = x_text(x, "to"), *topic = x_text(x, "topic");
    int64_t at = x_number(x->in, "at", 0, INT64_MAX, -1);
    struct client_part one = {.topic = topic,
                              .partition = (int32_t)x_number(x->in, "partition", 0, INT32_MAX, -1)};
    size_t kind = 0;
    while (to && kind < SL_ARRAY_LEN(KINDS) && strcmp(KINDS[kind], to) != 0)
        kind++;
    bool known = to && kind < SL_ARRAY_LEN(KINDS);
    if (!read_typed_offset(x, &kind, &at))
        return;
    if (!known || ((kind == RESET_OFFSET || kind == RESET_TIME) && at < 0) ||
        (!topic && json_member(x->in, "topic")) ||
        (json_member(x->in, "partition") && (one.partition < 0 || !topic))) {
        x_refuse(x, 400,
                 "A reset goes to start, end, or an offset or time in \"at\". It may name a topic, and a "
                 "partition of it.");
        return;
    }
    if (!take_group(x, &r, topic))
        return;
    r.parts = &one;
    r.parts_n = 1;
    int rc = one.partition < 0 ? reset_choose(&r, topic) : 0;
    if (!x_placed(x, &r, rc ? rc : reset_place(&r, (enum reset_kind)kind, at)))
        return;
    if (kind == RESET_SHIFT && !r.parts_n) {
        x_refuse(x, 400, "The group has no committed offset there to count from.");
        return;
    }
    json_open(&x->out, "moves", '[');
    for (uint32_t i = 0; i < r.parts_n; i++) {
        json_open(&x->out, NULL, '{');
        json_put_text(&x->out, "topic", r.parts[i].topic);
        put_count(&x->out, "partition", r.parts[i].partition);
        put_count(&x->out, "offset", reset_committed(&r, &r.parts[i]));
        put_count(&x->out, "to", r.parts[i].offset);
        put_count(&x->out, "begin", r.begins[i].offset);
        put_count(&x->out, "end", r.ends[i].offset);
        sbuf_putc(&x->out, '}');
    }
    sbuf_putc(&x->out, ']');
}
