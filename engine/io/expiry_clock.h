// The time by which stored data expires, for all reactors of a node. engine/base/steady_clock.h has the rules.
//
// Whatever removes data for its age compares with expiry_now_ms, and whatever stores a time for such a comparison takes
// expiry_stamp_ms. Both are reactor_wall_ms while that is trusted, and in programs that never call expiry_clock_publish.
#ifndef SLUICE_ENGINE_IO_EXPIRY_CLOCK_H
#define SLUICE_ENGINE_IO_EXPIRY_CLOCK_H

#include "engine/base/steady_clock.h"
#include "engine/io/reactor.h"

// ---- on any reactor's thread. Times are ms since 1970, as of this turn
int64_t expiry_now_ms(const struct reactor *r); // never later than the wall clock; 0 while nothing may expire
int64_t expiry_stamp_ms(const struct reactor *r); // never earlier than the wall clock

// As of the last expiry_clock_publish.
struct clock_status {
    enum clock_state state;
    bool suspect;          // an operator should look at it
    int64_t difference_ms; // clock_range_difference
    int64_t wait_ms;       // steady_wait_left
    int64_t steady_ms;     // the steady clock's time now
};
struct clock_status expiry_clock_status(const struct reactor *r);
const char *clock_state_name(enum clock_state state);
// A sentence for the operator, with the remedy.
enum { CLOCK_TEXT_MAX = 512 };
void clock_status_print(const struct clock_status *s, char out[CLOCK_TEXT_MAX]);
// Both of the machine's clocks, read now.
struct clock_reading expiry_clock_read(struct reactor *r);

// ---- during the boot, and then only on the reactor of the metadata log
struct steady_clock *expiry_clock_rules(struct reactor *r);
// Ticks the rules, shows the result to all reactors, and logs a change.
void expiry_clock_publish(struct reactor *r);

#endif
