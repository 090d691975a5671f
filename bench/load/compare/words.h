// These functions put numbers and loads into words for a reader who does not know the generator's keys. They are pure.
#ifndef SLUICE_BENCH_LOAD_COMPARE_WORDS_H
#define SLUICE_BENCH_LOAD_COMPARE_WORDS_H

#include "bench/load/plan.h"

// A short text that is returned by value, so that a call can be an argument of printf.
struct word {
    char text[64];
};

// The decimals with which a figure is shown.
int words_decimals(double value);
// A figure that is not negative, with those decimals and with commas between thousands: "2.50", "12,345".
struct word words_figure(double value);
// The same for a count or a rate, without zeros at the end of its decimals.
struct word words_amount(double value);
// A ratio with two digits, or with three below 1.2: "2.5", "1.08", "at least 3.1". A lower bound is rounded down.
struct word words_ratio(double ratio, bool at_least);
// "1 group", "1,000 groups".
struct word words_count(double n, const char *noun);

// Appends all that shapes a load, as lines of the form "Records: values of 100 bytes, ...". The plan must be complete.
// A replay gets one line, because its recording describes it.
void words_load(const struct plan *p, struct sbuf *out);

#endif
