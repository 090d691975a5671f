// What the quorum reads from its disk and from a leader: batches, voter sets, snapshots, the tail. The input is read as it is, and as
// the value of a KRaftVoters record in a sound snapshot.
#include "engine/base/crc32c.h"
#include "engine/raft/format.h"
#include "tests/unit/raft/rig.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n);

static void as_voters(const uint8_t *data, size_t n)
{
    static const uint8_t key[] = {0, 0, 0, RECORD_CONTROL_KRAFT_VOTERS};
    struct batch_builder b = {0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    struct voter_set set, again;
    struct sbuf snapshot = {0};
    const uint8_t *batch;
    o.control = true;
    SL_ASSERT(!batch_builder_append(&b, 0, record_bytes_make(key, sizeof(key)), record_bytes_make(data, n),
                                    NULL, 0));
    SL_ASSERT(!batch_builder_finish(&b, &o, NULL, &batch, &n));
    if (voters_parse(batch, "C", &set) == 1) {
        SL_ASSERT(!raft_snapshot_encode(&snapshot, 0, 0, &set, NULL, 0));
        SL_ASSERT(raft_snapshot_check((const uint8_t *)snapshot.data, snapshot.len, "C", &again) == 1 &&
                  again.n == set.n);
        for (uint32_t i = 0; i < set.n; i++)
            SL_ASSERT(voters_have(&again, &set.v[i].key) &&
                      raft_address_eq(&set.v[i].address, &again.v[i].address));
    }
    sbuf_free(&snapshot);
    batch_builder_destroy(&b);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t n)
{
    uint8_t slot[RLOG_SLOT] = "SLUICEQT", *copy = malloc(n + 1);
    struct rlog_tail tail;
    struct batch_info b;
    struct voter_set set;
    struct raft_node node;
    SL_ASSERT(copy);
    memcpy(copy, data, n);
    copy[n] = 0;
    (void)raft_parse_node((const char *)copy, &node);
    for (size_t at = 0; !batch_parse(copy + at, n - at, &b); at += b.size)
        batch_seal(copy + at);
    SL_ASSERT(rlog_sound(copy, n, (struct rlog_point){0}, 100) <= n);
    (void)raft_snapshot_check(copy, n, "C", &set);
    memcpy(slot + 12, data, SL_MIN(n, sizeof(slot) - 12));
    be32_store(slot + 8, crc32c(0, slot + 12, 36 + be64_load(slot + 32) % IO_BLOCK));
    (void)rlog_tail_parse(slot, &tail);
    as_voters(data, n);
    free(copy);
    return 0;
}
