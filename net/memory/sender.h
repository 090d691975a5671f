// How fast a connection sends its requests. A frame holds memory from its first byte on, so those who are not known to be fast
// share only a part of it (frame.c; docs/internals/resources.md). All on the connection's reactor; times are its clock's, in ns.
#ifndef SLUICE_NET_MEMORY_SENDER_H
#define SLUICE_NET_MEMORY_SENDER_H

#include <stdbool.h>
#include <stdint.h>

enum sender_speed {
    SENDER_FAST,    // it has just delivered as many bytes in time as it now asks memory for
    SENDER_UNKNOWN, // it is new, or has been idle
    SENDER_SLOW,    // its latest frame of about this size was late
    SENDER_SPEEDS
};

// Begins as zeros.
struct sender {
    uint64_t window;       // the latest in which it completed a frame in time; one lasts about a second
    uint64_t delivered[2]; // bytes of such frames, in that window and the one before it
    uint64_t resumed_at;   // when the broker last went on reading it
    uint64_t queued_at;    // when it last waited for memory beside slow senders
    uint64_t trial_until;  // see sender_on_trial; 0 after a late frame
    uint64_t progress_at;  // of a late frame: when another few KiB of it had arrived,
    uint32_t progress;     // and how many bytes it had then
    uint32_t slow_bytes;   // the length of its latest late frame; 0: it has made up for that
    bool late;             // the frame in assembly is
    bool paused;           // the broker does not read it, which is not held against it
};

struct conn;
struct net;

// For a frame of `bytes`. The result does not change while the connection waits for memory.
enum sender_speed sender_speed(const struct conn *c, uint32_t bytes);
// What has piled up in a socket during a wait arrives at once over any link. So after such a frame a connection keeps its turn for
// a moment, in which it shows its real speed.
bool sender_on_trial(const struct conn *c);
// Looks at the frame in assembly, which is being read. True: it is late, and that is new.
bool sender_check(struct conn *c);
// The frame in assembly, of `bytes`, is whole.
void sender_completed(struct conn *c, uint32_t bytes);
// Whether the service has seen a late frame in the last few seconds.
bool senders_are_late(const struct net *n);
// Tells the log and the health report that `count` more requests have waited long for memory, and which clients hold it.
void senders_report(const struct net *n, uint32_t count);

#endif
