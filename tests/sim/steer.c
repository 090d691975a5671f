// See steer.h.
#include "tests/sim/steer.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

// The linker defines the bounds of the section.
extern const char *choices_begin[] __asm__("__start_sim_choices");
extern const char *choices_end[] __asm__("__stop_sim_choices");

static struct steer_item settings[STEER_ITEMS];
static int settings_n;

// Returns where the item ends, or NULL.
static const char *read_item(const char *text, struct steer_item *out)
{
    size_t len = strcspn(text, "=,");
    char *end;
    if (len >= sizeof(out->name))
        return NULL;
    *out = (struct steer_item){.has_value = text[len] == '='};
    memcpy(out->name, text, len);
    if (!out->has_value)
        return text + len;
    out->value = strtoull(text + len + 1, &end, 10);
    return end > text + len + 1 && (!*end || *end == ',') ? end : NULL;
}

int steer_split(const char *list, struct steer_item out[STEER_ITEMS])
{
    int n = 0;
    for (const char *at = list; *at; at += *at == ',') {
        at = n < STEER_ITEMS ? read_item(at, &out[n++]) : NULL;
        if (!at) {
            fprintf(stderr, "%s: must be up to %d of NAME or NAME=NUMBER, with commas\n", list, STEER_ITEMS);
            return -1;
        }
    }
    return n;
}

bool steer_is_among(const char *name, const char **begin, const char **end)
{
    for (const char **at = begin; at != end; at++)
        if (!strcmp(*at, name))
            return true;
    return false;
}

void steer_print_among(const char *title, const char **begin, const char **end)
{
    fprintf(stderr, "%s:\n", title);
    for (const char **at = begin; at != end; at++)
        if (!steer_is_among(*at, begin, at))
            fprintf(stderr, "  %s\n", *at);
}

bool steer_load(const char *list)
{
    settings_n = steer_split(list, settings);
    for (int i = 0; i < settings_n; i++)
        if (!settings[i].has_value || !steer_is_among(settings[i].name, choices_begin, choices_end)) {
            fprintf(stderr, "--set %s: must be a choice that --help lists, with a number\n",
                    settings[i].name);
            return false;
        }
    return settings_n >= 0;
}

uint64_t steer_choose(const char *name, uint64_t drawn)
{
    for (int i = settings_n; i-- > 0;)
        if (!strcmp(settings[i].name, name))
            return settings[i].value;
    return drawn;
}

void steer_print_names(void)
{
    steer_print_among("choices of --set", choices_begin, choices_end);
}
