// Any bytes as the records of a source's fetch response. The first batch gets a correct CRC, so that its records are reached.
#include "engine/base/must.h"
#include "tools/mirror/batches.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void visit(struct mirror_walk *w)
{
    struct record_iter it;
    struct record r;
    int64_t last = batch_info_last_offset(&w->info);
    struct batch_info following;
    (void)mirror_walk_peek(w, &following);
    if (!mirror_walk_visible(w) || mirror_walk_records(w, &it))
        return;
    while (record_iter_next(&it, &r) == 1)
        (void)mirror_record_hash(&w->info, &r);
    if (w->info.last_offset_delta && !mirror_walk_trim(w, last - w->info.last_offset_delta / 2))
        SL_ASSERT(batch_info_last_offset(&w->info) == last);
    mirror_batch_detach(w->batch);
    SL_ASSERT(batch_crc_ok(w->batch));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct kp_fetch_response_aborted_transaction aborted[] = {{1, 0}, {1, 5}, {2, 3}};
    struct mirror_scratch scratch = {0};
    struct batch_info first;
    struct arena a;
    if (!size)
        return 0;
    uint8_t *copy = memcpy(must_calloc(size, 1), data, size);
    if (!batch_parse(copy, size, &first))
        batch_seal(copy);
    struct kp_fetch_response_partition_data response = {.records = {.p = copy, .n = (int32_t)size},
                                                        .aborted_transactions = aborted,
                                                        .aborted_transactions_n = SL_ARRAY_LEN(aborted)};
    struct mirror_walk w = {.response = &response, .scratch = &scratch, .arena = &a};
    arena_init(&a, 0);
    while (mirror_walk_next(&w) == 1)
        visit(&w);
    arena_free(&a);
    mirror_scratch_free(&scratch);
    free(copy);
    return 0;
}
