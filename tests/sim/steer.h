// Steers a story to a situation: `--set NAME=NUMBER,...` fixes choices that the seed would make. `--help` lists their names.
// A process plays one seed, so the settings are global.
#ifndef SLUICE_TESTS_SIM_STEER_H
#define SLUICE_TESTS_SIM_STEER_H

#include "engine/base/err.h"

// The value that was set for `name`, a string literal, or else `drawn`, which is evaluated in either case.
#define CHOICE(name, drawn)                                                                                  \
    ({                                                                                                       \
        static const char *choice_ __attribute__((section("sim_choices"), used)) = (name);                   \
        (__typeof__(drawn))steer_choose(choice_, (uint64_t)(drawn));                                         \
    })
// The same for a variable that has its drawn value.
#define STEER(name, variable) ((variable) = CHOICE(name, variable))

uint64_t steer_choose(const char *name, uint64_t drawn);
// Replaces the settings. The last value for a name counts. False, with a message on stderr: the list is malformed.
bool steer_load(const char *list);
// Prints the names of all choices to stderr.
void steer_print_names(void);

// ---- also for script.c
// One NAME or NAME=NUMBER of a list.
struct steer_item {
    char name[48];
    uint64_t value;
    bool has_value;
};
enum { STEER_ITEMS = 32 };

// Splits a list at its commas. Returns the number of items, or -1 with a message on stderr.
int steer_split(const char *list, struct steer_item out[STEER_ITEMS]);
bool steer_is_among(const char *name, const char **begin, const char **end);
void steer_print_among(const char *title, const char **begin, const char **end);

#endif
