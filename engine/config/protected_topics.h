// The entries of sluice.protected.topics are patterns of fnmatch(3), with commas between them. Pure.
#ifndef SLUICE_ENGINE_CONFIG_PROTECTED_TOPICS_H
#define SLUICE_ENGINE_CONFIG_PROTECTED_TOPICS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define PROTECTED_TOPICS_KEY "sluice.protected.topics"
enum { PROTECTED_TOPICS_TEXT_MAX = 384 };

// Whether `list` has an entry that no topic name can match, other than those of `known`. Either may be NULL. True comes with one line
// that names the key, the first such entry and the cure.
bool protected_topics_find_useless(const char *list, const char *known, char text[PROTECTED_TOPICS_TEXT_MAX]);
// Equal for the same entries in any order; 0 for none. Other releases compare it.
uint32_t protected_topics_digest(const char *list);

#endif
