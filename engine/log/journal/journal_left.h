// How far a journal is from being full. The journal's reactor only.
#ifndef SLUICE_ENGINE_LOG_JOURNAL_JOURNAL_LEFT_H
#define SLUICE_ENGINE_LOG_JOURNAL_JOURNAL_LEFT_H

#include <stdint.h>

struct journal;

// About how many bytes batches can still add before they must wait for a checkpoint. UINT64_MAX while another file is free, or about to be.
uint64_t journal_bytes_left(const struct journal *j);

#endif
