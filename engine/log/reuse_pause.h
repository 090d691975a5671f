// The times in which a log keeps no deleted file for reuse (reuse.h), mostly because its retention may be purging records: who lowers
// a retention wants them gone. The log's reactor only; nothing suspends.
#ifndef SLUICE_ENGINE_LOG_REUSE_PAUSE_H
#define SLUICE_ENGINE_LOG_REUSE_PAUSE_H

#include <stdbool.h>

struct log;
struct log_config;

bool reuse_is_paused(const struct log *l);
// Drops the log's files, and keeps none for sluice.segment.reuse.ms.
void reuse_pause(struct log *l);
// The log is about to get these settings. Pauses if they lower its retention.
void reuse_pause_if_lowered(struct log *l, const struct log_config *next);
// The log has been recovered. The last run's retention is not known, so it pauses until reuse_note_removal.
void reuse_pause_after_start(struct log *l);
// Segments have been removed, and none is left below the log start.
void reuse_note_removal(struct log *l);

#endif
