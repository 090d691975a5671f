// A search matches records by text anywhere in them, and by a filter on their fields. Both ignore case. One
// thread.
//
//   filter     condition [and condition]...
//   condition  path [operator literal]         without them: the field exists and is not null
//   path       [value|key|header] { .name | ["name"] | [index] }     value if none of the three is named
//   operator   = != < <= > >= ~                ~: contains; != holds where = does not
//   literal    "a JSON string" | a word or number
//
// A condition on an array holds if it holds for any element. A number is compared as one, also with a string of digits.
// But strings such as 01234 equal only the same text, and no number is above or below a word. An amount such as 1,000 or $5 is refused
// after < <= > >=, and so are other operators and curly quotes. Blanks around the text of a search are ignored.
// A binary key of four or eight bytes also counts as its big-endian integer.
#ifndef SLUICE_TOOLS_CONSOLE_SEARCH_H
#define SLUICE_TOOLS_CONSOLE_SEARCH_H

#include "engine/batch/record.h"
#include "proto/codec.h"

enum { SEARCH_BYTES_MAX = 4096 }; // of the text, and of the filter
// SEARCH_UNKNOWN: the result depends on a key or value that is not decoded, or is too large to parse.
enum search_verdict { SEARCH_NO, SEARCH_YES, SEARCH_UNKNOWN };

// The parts of a record that should have been decoded, and are still their bytes.
struct search_undecoded {
    bool key, value;
};

struct search;

// Either text may be empty or null. NULL: `err` says what is wrong.
struct search *search_new(struct kp_str text, struct kp_str filter, char *err, size_t cap);
void search_free(struct search *s);
bool search_takes_all(const struct search *s);
// `r` has its key and value as they are shown: decoded, if they can be.
enum search_verdict search_judge(struct search *s, const struct record *r, struct search_undecoded undecoded);

#endif
