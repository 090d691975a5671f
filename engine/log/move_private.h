// The two halves of a move share these declarations; see move.h.
#ifndef SLUICE_ENGINE_LOG_MOVE_PRIVATE_H
#define SLUICE_ENGINE_LOG_MOVE_PRIVATE_H

#include "engine/log/log_private.h"
#include "engine/log/move.h"

struct copied_file;

struct log_move {
    struct log *l;
    struct log_env *from, *to;
    const char *to_dir;
    struct log_move_pace pace;
    char *future;
    bool hopeless;
    // move_copy.c
    struct copied_file *files; // hash, by name
    uint32_t round;
    bool reads_all; // a file was unreadable, so each round also tries those that still change
    uint8_t *buf;   // during a round
    // move_switch.c
    bool journalled, named;
    int64_t high_watermark; // in the entry
    uint64_t fence;         // its group in the old journal
    char *old_dir;
};

static inline bool move_is_switching(const struct log_move *m)
{
    return m->l->gate.op == LOG_OP_SWITCH;
}

// The result of a write in that directory; returns it.
int move_wrote(struct log_env *env, int rc);
int move_wrote_target(struct log_move *m, int rc);

#endif
