// See conflicts.h.
#include "tools/cli/conflicts.h"

#include <inttypes.h>
#include <string.h>

#include "engine/base/text.h"

bool conflicts_read_option(struct cli *c, enum conflicts_choice *out)
{
    const char *word = cli_option(c, "conflicts");
    if (!word)
        *out = CONFLICTS_REFUSE;
    else if (strcmp(word, "keep") == 0)
        *out = CONFLICTS_KEEP;
    else if (strcmp(word, "source") == 0)
        *out = CONFLICTS_SOURCE;
    else if (strcmp(word, "add") == 0)
        *out = CONFLICTS_ADD;
    else
        return !cli_wrong(c, "--conflicts %s: must be keep, add or source", word);
    return true;
}

static void show_examples(const struct conflicts_of_kind *kind)
{
    struct sbuf b = {0};
    for (const struct conflict_example *e = kind->examples; e < kind->examples + kind->examples_n; e++) {
        sbuf_puts(&b, "  ");
        text_show(&b, e->topic, strlen(e->topic), NULL);
        sbuf_printf(&b, "-%d  ", e->partition);
        text_show(&b, e->key, SL_MIN((size_t)e->key_len, sizeof(e->key)), NULL);
        sbuf_puts(&b, e->key_len > CONFLICT_KEY_BYTES ? "...\n" : "\n");
    }
    (void)fputs(sbuf_cstr(&b), stderr);
    sbuf_free(&b);
}

static void show(const struct conflicts *all, struct conflicts_sides sides)
{
    static const char *const WORDS[CONFLICT_KINDS][2] = {
        [CONFLICT_DIFFERS] = {"have one value in", "and another in"},
        [CONFLICT_ORIGIN_LACKS] = {"have a value in", "but are deleted or absent in"},
        [CONFLICT_DELETED] = {"were deleted in", "but have a value in"},
        [CONFLICT_PERHAPS_DELETED] = {"may have had a tombstone that expired in", "or be new in"},
        [CONFLICT_PERHAPS_NEW] = {"may be new in", "or have had a tombstone that expired in"}};
    for (int kind = 0; kind < CONFLICT_KINDS; kind++) {
        if (!all->of[kind].count)
            continue;
        cli_warn("%" PRIu64 " keys %s %s, %s %s, such as:", all->of[kind].count, WORDS[kind][0],
                 sides.destination, WORDS[kind][1], sides.origin);
        show_examples(&all->of[kind]);
    }
}

bool conflicts_settle(struct cli *c, const struct conflicts *all, enum conflicts_choice choice,
                      struct conflicts_sides sides)
{
    uint64_t n = conflicts_count(all), missing = all->of[CONFLICT_PERHAPS_DELETED].count;
    uint64_t deleted = all->of[CONFLICT_ORIGIN_LACKS].count;
    if (!n)
        return true;
    show(all, sides);
    if (choice == CONFLICTS_REFUSE)
        return !cli_error(
            c,
            "%" PRIu64 " keys conflict, and the records do not show which side is right. Check "
            "some, and choose: --conflicts keep leaves them as they are in %s%s; --conflicts "
            "source makes them as in %s, for good%s",
            n, sides.destination,
            missing ? ", so new ones stay missing; --conflicts add copies only the missing ones" : "",
            sides.origin,
            all->of[CONFLICT_PERHAPS_NEW].count ? ", but only after `sluice mirror fetch-late`" : "");
    if (choice == CONFLICTS_SOURCE && deleted &&
        !cli_sure(c, "%" PRIu64 " keys will be deleted in %s, by tombstones.", deleted, sides.destination))
        return false;
    if (choice == CONFLICTS_KEEP && missing &&
        !cli_sure(c, "%" PRIu64 " keys that may be new will %s be copied to %s; --conflicts add copies them.",
                  missing, sides.final ? "never" : "not", sides.destination))
        return false;
    uint64_t written = choice == CONFLICTS_SOURCE ? n : choice == CONFLICTS_ADD ? missing : 0;
    if (written)
        cli_note(c, "%" PRIu64 " conflicting keys will be written in %s", written, sides.destination);
    if (written < n)
        cli_note(c, "%" PRIu64 " conflicting keys stay as they are in %s", n - written, sides.destination);
    return true;
}
