// A log can keep the files of expired segments, to overwrite them with new ones (reuse.h). This header has the pauses in which it keeps
// none. The main reason is a *purge*: an operator who lowers a retention wants the records gone, and not lingering in a kept file.
// The functions run on the log's reactor, and none suspends.
#ifndef SLUICE_ENGINE_LOG_REUSE_PAUSE_H
#define SLUICE_ENGINE_LOG_REUSE_PAUSE_H

#include <stdbool.h>

struct log;
struct log_config;

bool reuse_is_paused(const struct log *l);
// Gives up the files that the log has kept, and keeps none for sluice.segment.reuse.ms.
void reuse_pause(struct log *l);
// Call it before the log gets the settings `next`. Pauses if they lower its retention.
void reuse_pause_if_lowered(struct log *l, const struct log_config *next);
// Call it after recovery. The retention may have been lowered across the restart, so a log with records pauses until reuse_note_removal.
void reuse_pause_after_start(struct log *l);
// Call it when segments have been removed, and none is left below the log start. Ends the pause that began at startup.
void reuse_note_removal(struct log *l);

#endif
