#include "engine/log/summary.h"

#include "engine/log/log_private.h"

void log_note_compaction(struct log *l)
{
    l->was_compacted = true;
}

bool log_raise_first_dirty(struct log *l, int64_t offset, uint64_t rewrites)
{
    if (rewrites != l->rewrites)
        return false;
    l->first_dirty = SL_MAX(l->first_dirty, offset);
    l->was_compacted = true;
    return true;
}

void log_lower_first_dirty(struct log *l, int64_t offset)
{
    l->first_dirty = SL_MIN(l->first_dirty, offset);
    l->rewrites++;
}

int64_t log_first_dirty(const struct log *l)
{
    return SL_MAX(l->first_dirty, (int64_t)l->was_compacted);
}

void log_set_first_dirty(struct log *l, int64_t offset)
{
    l->rewrites += offset < l->first_dirty;
    l->first_dirty = SL_MAX(offset, (int64_t)0);
    l->was_compacted = offset > 0;
}
