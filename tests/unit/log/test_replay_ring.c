// What replay takes from a cache ring, against a model: seeded histories with laps, resets and checkpoints, of whose ring any blocks are
// lost. The model calls an entry present if the file has its very bytes, in blocks that can be read.
#include "tests/rig/log_journal.h"

#include "engine/base/file_names.h"
#include "engine/base/path_sizes.h"
#include "engine/log/journal/cache_ring_format.h"
#include "tests/unit/base/sample.h"

#define DIR "/journal"

enum { LOGS = 3, STEPS = 120, BATCH_MOST = 6000, RING_BYTES = 24 * IO_BLOCK, JOURNAL_BYTES = 2 << 20 };

struct batch {
    struct jentry e;
    uint8_t bytes[BATCH_MOST];
    uint8_t *encoded; // its ring entry; NULL: it has none
    uint32_t file, at, len, head_bytes;
    bool direct;
};

// Each batch has one offset, its index.
struct model_log {
    struct batch v[STEPS];
    int64_t end, journalled;
    int64_t described; // the end that its checkpoint or cut has
    bool known;        // to the journal, and not deleted
    int64_t seen;      // the end that replay has handed out
    bool seen_head;
};

struct model {
    struct sl_rand rand;
    struct sl_uuid life;
    struct model_log logs[LOGS];
    struct t_file journal;
    struct sbuf checkpoint;
    uint32_t resets;
    uint8_t ring[2][RING_BYTES], earlier[2][RING_BYTES]; // the second: as the disk had them at some time
    uint32_t ring_len[2], file, head;
    uint32_t bad_sector; // a position in the last file, or beyond its end
    struct t_life run;
    uint64_t memory;
};

static struct {
    uint64_t taken, gaps, torn_found, torn_missing, streamed;
} counts;

static uint32_t below(struct model *m, uint64_t n)
{
    return (uint32_t)sl_rand_below(&m->rand, n);
}

// The same for an offset after a reset, so that only the reset tells the old batch from the new one.
static uint32_t size_of(uint32_t log, int64_t offset)
{
    uint32_t mixed = (uint32_t)(offset * 7919) + log * 31;
    return BATCH_HEADER_SIZE + mixed % (offset % 9 == 4 ? BATCH_MOST - BATCH_HEADER_SIZE : 700);
}

static uint32_t position_of(const struct model_log *l, int64_t offset)
{
    return offset ? l->v[offset - 1].e.position + l->v[offset - 1].e.bytes : 0;
}

static void head_of(const struct model_log *l, int64_t offset, uint8_t *out)
{
    uint32_t to = position_of(l, offset), from = to - to % IO_BLOCK;
    for (const struct batch *b = l->v; b < l->v + offset; b++)
        for (uint32_t at = SL_MAX(from, b->e.position); at < b->e.position + b->e.bytes; at++)
            out[at - from] = b->bytes[at - b->e.position];
}

static struct ring_entry entry_of(const struct model *m, const struct batch *b)
{
    return (struct ring_entry){.topic_id = b->e.topic_id,
                               .previous_end = b->e.base_offset,
                               .position = b->e.position,
                               .generation = (uint32_t)m->journal.g.generation,
                               .resets = m->resets,
                               .bytes = b->e.bytes,
                               .batch = b->bytes};
}

// ---- the history --------------------------------------------------------------------------------------------------------
static void flush(struct model *m, struct model_log *l)
{
    bool direct = below(m, 2);
    for (; l->journalled < l->end; l->journalled++) {
        struct batch *b = &l->v[l->journalled];
        struct jentry e = b->e;
        b->direct = direct;
        e.flags = direct ? 0 : JE_INLINE;
        t_add(&m->journal, &e, b->bytes);
        l->known = true;
    }
}

// A value that holds the log's next entry with the right marker, as somebody could make it who lacks the rest of the run id.
static void forge(struct model *m, struct batch *b, uint32_t log)
{
    static struct batch next;
    struct sl_uuid guess = m->life;
    uint32_t at = SL_ALIGN_UP(b->head_bytes + BATCH_HEADER_SIZE, (uint32_t)RING_ALIGN) - b->head_bytes;
    if (at + ring_entry_size(0, BATCH_HEADER_SIZE) > b->e.bytes)
        return;
    guess.b[0] ^= 1;
    t_batch(&next.e, next.bytes, BATCH_HEADER_SIZE, log, 0, b->e.base_offset + 1, 0);
    next.e.position = b->e.position + b->e.bytes;
    const struct ring_entry e = entry_of(m, &next);
    ring_entry_encode(&e, &guess, b->bytes + at);
    batch_seal(b->bytes);
    b->e.crc = batch_crc(b->bytes);
}

static void ring_add(struct model *m, const struct model_log *l, struct batch *b)
{
    uint8_t head[IO_BLOCK];
    struct ring_entry e = entry_of(m, b);
    uint32_t size = (uint32_t)ring_entry_size(b->head_bytes, e.bytes);
    head_of(l, b->e.base_offset, head);
    e.head = head;
    e.head_bytes = b->head_bytes;
    m->head = m->head + size > RING_BYTES ? 0 : m->head;
    b->encoded = malloc(size);
    b->file = m->file;
    b->at = m->head;
    b->len = RING_ENTRY_HEADER + e.head_bytes + e.bytes;
    ring_entry_encode(&e, &m->life, b->encoded);
    memcpy(m->ring[m->file] + m->head, b->encoded, size);
    m->head += size;
    m->ring_len[m->file] = SL_MAX(m->ring_len[m->file], m->head);
}

static void append(struct model *m, uint32_t log)
{
    struct model_log *l = &m->logs[log];
    struct batch *b = &l->v[l->end];
    free(b->encoded);
    *b = (struct batch){0};
    t_batch(&b->e, b->bytes, size_of(log, l->end), log, 0, l->end, below(m, UINT32_MAX));
    b->e.position = position_of(l, l->end);
    b->head_bytes = below(m, 3) ? 0 : b->e.position % IO_BLOCK;
    if (below(m, 2)) {
        forge(m, b, log);
    } else if (below(m, 2)) { // A reader must not take an unreadable block for these zeros.
        memset(b->bytes + BATCH_HEADER_SIZE, 0, b->e.bytes - BATCH_HEADER_SIZE);
        batch_seal(b->bytes);
        b->e.crc = batch_crc(b->bytes);
    }
    if (l->end++ && below(m, 40))
        ring_add(m, l, b);
}

static struct ckpt_log describe(struct model_log *l, uint32_t log)
{
    l->described = l->end;
    return (struct ckpt_log){
        .topic_id = t_uuid(log), .end_offset = l->end, .end_position = position_of(l, l->end)};
}

static void cut(struct model *m, uint32_t log)
{
    struct model_log *l = &m->logs[log];
    struct sbuf part;
    flush(m, l);
    l->journalled = l->end -= below(m, (uint64_t)SL_MIN(l->end, 5) + 1);
    l->known = true;
    const struct ckpt_log state = describe(l, log);
    sbuf_init(&part);
    assert_int_equal(ckpt_part_encode(&part, &state), 0);
    const struct jentry e = {.type = JE_CUT,
                             .flags = JE_INLINE,
                             .topic_id = state.topic_id,
                             .bytes = (uint32_t)part.len,
                             .crc = crc32c(0, part.data, part.len),
                             .reset = ++m->resets};
    t_add(&m->journal, &e, part.data);
    sbuf_free(&part);
}

static void remove_log(struct model *m, uint32_t log)
{
    struct model_log *l = &m->logs[log];
    struct jentry e = t_fence(log, 0, INT64_MAX, INT64_MAX);
    flush(m, l);
    e.reset = ++m->resets;
    t_add(&m->journal, &e, NULL);
    l->end = l->journalled = l->described = 0;
    l->known = false;
}

// The journal's earlier files are gone with it.
static void checkpoint(struct model *m)
{
    uint64_t generation = m->journal.g.generation + 1;
    sbuf_free(&m->checkpoint);
    sbuf_init(&m->checkpoint);
    assert_int_equal(ckpt_begin(&m->checkpoint, &m->life, 0, generation), 0);
    for (uint32_t log = 0; log < LOGS; log++) {
        flush(m, &m->logs[log]);
        const struct ckpt_log state = describe(&m->logs[log], log);
        assert_true(!m->logs[log].known || ckpt_add(&m->checkpoint, &state) == 0);
    }
    assert_int_equal(ckpt_finish(&m->checkpoint), 0);
    free(m->journal.data);
    t_file_init(&m->journal, JOURNAL_BYTES, &m->life, generation);
}

static void step(struct model *m)
{
    uint32_t log = below(m, LOGS), what = below(m, 100);
    if (what < 80) {
        append(m, log);
    } else if (what < 89) {
        flush(m, &m->logs[log]);
    } else if (what < 94) {
        cut(m, log);
    } else if (what < 95) {
        remove_log(m, log);
    } else if (what < 97) {
        checkpoint(m);
    } else if (what < 99) {
        memcpy(m->earlier, m->ring, sizeof(m->ring));
    } else if (!m->file) {
        m->file = 1;
        m->head = 0;
    }
}

// A power failure leaves of each block the new bytes, earlier ones or none, and any length. A kill may cut a write short anywhere.
static void damage(struct model *m)
{
    uint32_t how = below(m, 4), file = m->file;
    for (uint32_t at = 0; how == 0 && at < sizeof(m->ring); at += IO_BLOCK)
        if (!below(m, 10))
            memcpy((uint8_t *)m->ring + at, (uint8_t *)m->earlier + at, IO_BLOCK);
    if (how == 1)
        m->ring_len[file] = below(m, m->ring_len[file] + 1);
    for (uint32_t i = 0; how == 2 && i < 4; i++)
        m->ring[file][below(m, m->ring_len[file] + 1) % RING_BYTES] ^= 1;
    m->bad_sector = below(m, RING_BYTES / 512 * 2) * 512;
}

static bool is_present(const struct model *m, const struct batch *b)
{
    uint32_t bad = m->bad_sector / IO_BLOCK;
    if (b->file == m->file && m->bad_sector < m->ring_len[m->file] && b->at / IO_BLOCK <= bad &&
        bad <= (b->at + b->len - 1) / IO_BLOCK)
        return false;
    return b->encoded && SL_ALIGN_UP(b->at + b->len, (uint32_t)RING_ALIGN) <= m->ring_len[b->file] &&
           memcmp(m->ring[b->file] + b->at, b->encoded, b->len) == 0;
}

// ---- replay -------------------------------------------------------------------------------------------------------------
static void write_files(void *arg)
{
    struct model *m = arg;
    struct journal_config cfg = {.dir = DIR, .life = m->life};
    char path[SL_PATH_BYTES];
    const uint8_t *id = m->life.b;
    assert_int_equal(fio_mkdir(DIR, 0700), 0);
    // Replay only checks that it can be read.
    assert_int_equal(fio_write_file(DIR "/" JOURNAL_CURRENT_FILE, id, sizeof(m->life.b)), 0);
    (void)t_end(&m->journal, 0);
    journal_file_path(&cfg, 0, path, sizeof(path));
    assert_int_equal(fio_write_file(path, m->journal.data, m->journal.at), 0);
    (void)snprintf(path, sizeof(path), DIR "/%02x%02x%02x%02x-s0.checkpoint", id[0], id[1], id[2], id[3]);
    assert_int_equal(fio_write_file(path, m->checkpoint.data, m->checkpoint.len), 0);
    for (uint32_t file = 0; file <= m->file; file++) {
        ring_file_path(DIR, &m->life, 0, 9 + file, path, sizeof(path));
        assert_int_equal(fio_write_file(path, m->ring[file], m->ring_len[file]), 0);
    }
    if (m->bad_sector < m->ring_len[m->file])
        assert_int_equal(sim_disk_break(m->run.host, path, m->bad_sector), 0);
}

static void consume(struct store_log *sl)
{
    struct model_log *l = sl->consumer;
    uint8_t head[IO_BLOCK];
    for (uint32_t i = 0; i < sl->entries_n; i++) {
        const struct store_entry *se = &sl->entries[i];
        if (se->e.type != JE_BATCH && se->e.type != JE_PREFIX)
            continue;
        assert_true(l->seen < l->end);
        const struct batch *b = &l->v[l->seen];
        if (se->e.type == JE_PREFIX) {
            head_of(l, l->seen, head);
            assert_int_equal(se->e.position, b->e.position - b->head_bytes);
            assert_int_equal(se->e.bytes, b->head_bytes);
            assert_memory_equal(se->payload, head, b->head_bytes);
            l->seen_head = true;
            continue;
        }
        assert_int_equal(l->seen_head, l->seen >= l->journalled && b->head_bytes);
        assert_int_equal(se->e.position, b->e.position);
        assert_true(jentry_batch_ok(&se->e, b->bytes) && se->e.last_offset == l->seen);
        if (l->seen >= l->journalled)
            assert_memory_equal(se->payload, b->bytes, b->e.bytes);
        l->seen++;
        l->seen_head = false;
    }
}

static void check_direct(const struct model *m, struct replay *r, const struct replay_source *from,
                         const struct batch *b)
{
    uint8_t *bytes = NULL;
    struct jentry other = b->e;
    other.crc++;
    assert_int_equal(replay_ring_batch(r, from, &other, &bytes), -ENOENT);
    assert_int_equal(replay_ring_batch(r, from, &b->e, &bytes), is_present(m, b) ? 0 : -ENOENT);
    if (bytes)
        assert_memory_equal(bytes, b->bytes, b->e.bytes);
    ++*(bytes ? &counts.torn_found : &counts.torn_missing);
    free(bytes);
}

static void check_log(const struct model *m, struct replay *r, const struct replay_source *from,
                      const struct model_log *l)
{
    int64_t end = l->journalled;
    while (l->known && end < l->end && is_present(m, &l->v[end]))
        end++;
    assert_int_equal(l->seen, end);
    counts.taken += (uint64_t)(end - l->journalled);
    counts.gaps += end + 1 < l->end && is_present(m, &l->v[end + 1]);
    for (int64_t i = l->described; i < l->journalled; i++)
        if (l->v[i].direct)
            check_direct(m, r, from, &l->v[i]);
}

static void replay(void *arg)
{
    struct model *m = arg;
    char err[900] = "";
    uint64_t first_generation = 0;
    const struct store_memory memory = store_memory_divide(m->memory);
    const struct replay_source from = {DIR, &m->life, 1, false, &memory, &first_generation};
    struct replay *r = replay_create(memory.entries, &m->life);
    if (replay_read_life(r, &from, err, sizeof(err)))
        fail_msg("%s", err);
    for (uint32_t log = 0; log < LOGS; log++) {
        const struct sl_uuid id = t_uuid(log);
        struct store_log *sl = replay_find(r, &id, 0);
        m->logs[log].seen = m->logs[log].described;
        assert_int_equal(sl && !sl->deleted, m->logs[log].known);
        if (!sl)
            continue;
        counts.streamed += sl->streamed;
        sl->consumer = &m->logs[log];
        consume(sl);
    }
    assert_int_equal(replay_stream(r, &from, consume, err, sizeof(err)), 0);
    for (uint32_t log = 0; log < LOGS; log++)
        check_log(m, r, &from, &m->logs[log]);
    assert_true(!m->memory || replay_peak(r) <= memory.entries + 2 * BATCH_MOST);
    replay_destroy(r);
}

static void run_seed(uint64_t seed)
{
    struct sim_config sc;
    struct model *m = calloc(1, sizeof(*m));
    sl_rand_seed(&m->rand, seed);
    sl_rand_bytes(&m->rand, m->life.b, sizeof(m->life.b));
    checkpoint(m);
    for (uint32_t steps = below(m, STEPS); steps; steps--)
        step(m);
    damage(m);
    sim_config_default(&sc, seed);
    struct sim_world *w = sim_world_create(&sc);
    t_life_start(&m->run, w, sim_host_create(w));
    t_life_run(&m->run, write_files, m);
    t_life_run(&m->run, replay, m);
    m->memory = 2 * IO_BLOCK + below(m, 1 << 16);
    t_life_run(&m->run, replay, m);
    t_life_end(&m->run);
    sim_world_destroy(w);
    for (uint32_t i = 0; i < LOGS * STEPS; i++)
        free(m->logs[i / STEPS].v[i % STEPS].encoded);
    sbuf_free(&m->checkpoint);
    free(m->journal.data);
    free(m);
}

static void replay_takes_what_continues_each_log(void **state)
{
    for (uint64_t seed = 1; seed <= sample_of(200, 5000); seed++)
        run_seed(seed);
    assert_true(counts.taken && counts.gaps && counts.torn_found && counts.torn_missing && counts.streamed);
}

// ---- single entries -----------------------------------------------------------------------------------------------------
static void every_byte_of_an_entry_counts(void **state)
{
    enum { BYTES = 99, HEAD = 13, LEN = RING_ENTRY_HEADER + HEAD + BYTES };
    uint8_t batch[BYTES], p[LEN];
    struct jentry j;
    struct ring_entry found;
    const struct sl_uuid life = t_uuid(7);
    t_batch(&j, batch, BYTES, 1, 0, 5, 1);
    const struct ring_entry e = {.previous_end = 4,
                                 .position = IO_BLOCK + HEAD,
                                 .head_bytes = HEAD,
                                 .bytes = BYTES,
                                 .head = (const uint8_t *)"earlier bytes",
                                 .batch = batch};
    assert_int_equal(ring_entry_size(HEAD, BYTES), LEN);
    ring_entry_encode(&e, &life, p);
    assert_int_equal(ring_entry_decode(&found, &life, p, LEN), LEN);
    for (size_t n = 0; n < LEN; n++)
        assert_in_range(ring_entry_decode(&found, &life, p, n), n + 1, LEN);
    for (size_t bit = 0; bit < (size_t)LEN * 8; bit++) {
        p[bit / 8] ^= (uint8_t)(1 << bit % 8);
        assert_int_equal(ring_entry_decode(&found, &life, p, LEN), 0);
        p[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_byte_of_an_entry_counts),
        cmocka_unit_test(replay_takes_what_continues_each_log),
    };
    t_quiet();
    return cmocka_run_group_tests(tests, NULL, NULL);
}
