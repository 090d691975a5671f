// Any bytes as a recording. Checksums would stop nearly every input, so the bytes are also the plain content of valid blocks: a byte
// with the description's length, the description, and events. What opens must be shown and prepared for a replay without a fault.
#include <sys/mman.h>
#include <unistd.h>

#include "bench/load/recording/block.h"
#include "bench/load/recording/description.h"
#include "bench/load/recording/recording.h"
#include "bench/load/recording/show.h"
#include "bench/load/replay/replay.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void prepare(const struct recording *file, struct sbuf *text)
{
    struct plan *plan = plan_new();
    char err[256];
    plan->recorded = true;
    plan->share = file->start_ms % 2 ? 0.5 : 1;
    struct replay *replay = replay_new(file, plan, err, sizeof(err));
    if (replay) {
        replay_default_times(replay, plan);
        replay_size_plan(replay, plan, 1);
        replay_notes(replay, plan, text);
        for (uint32_t i = 0; i < replay->topics_n; i++)
            replay_topic_config(replay, plan, i, true, text);
        classes_free(classes_make(file, replay->places, 2048, 1));
    }
    replay_free(replay);
    plan_free(plan);
}

static void use(int fd)
{
    char err[256];
    struct recording *file = recording_read(fd, err, sizeof(err));
    if (!file)
        return;
    struct summary *summary = summary_make(file);
    struct sbuf text;
    SL_ASSERT(summary && summary->all.batches + summary->commits + summary->aborts == file->events);
    sbuf_init(&text);
    show_text(summary, &text);
    show_json(summary, &text);
    prepare(file, &text);
    description_write(file, &text);
    sbuf_free(&text);
    summary_free(summary);
    recording_free(file);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    int fd = memfd_create("raw", 0);
    SL_ASSERT(write(fd, data, size) == (ssize_t)size);
    use(fd);
    if (!size || data[0] >= size)
        return 0;
    uint64_t position = BLOCK_FIRST;
    uint32_t events = (uint32_t)(size - 1 - data[0]);
    fd = memfd_create("framed", 0);
    SL_ASSERT(block_write(fd, &position, data + 1, data[0]) == 0);
    SL_ASSERT(!events || block_write(fd, &position, data + 1 + data[0], events) == 0);
    SL_ASSERT(block_write_header(fd, position) == 0);
    use(fd);
    return 0;
}
