// See shard.h.
#include "tests/rig/shard.h"
#include "tests/rig/io_lockstep.h"

#include "engine/shard/start.h"

int __lsan_is_turned_off(void)
{
    return 1;
}

const char *__asan_default_options(void)
{
    return "detect_leaks=0:handle_sigill=2";
}

static void t_defaults(struct broker *b)
{
    if (!getenv("SLUICE_TEST_VERBOSE"))
        sl_log_set_sink(t_sink, NULL);
    b->cfg = (struct shard_config){.shard = 0,
                                   .shards = 1,
                                   .tail_pool_bytes = 16 << 20,
                                   .read_pool_bytes = 16 << 20,
                                   .ring = {.bytes = 64 << 20},
                                   .dirty_bytes = 1 << 20,
                                   .writeback_age_ms = 50,
                                   .max_watches = 16,
                                   .fetch_window = 8 << 20};
    b->cfg.journal = (struct journal_config){.file_bytes = 8 << 20,
                                             .first_file_bytes = 1 << 20,
                                             .files = 3,
                                             .slots = 2,
                                             .max_group = 1 << 20,
                                             .late_us = 1000,
                                             .large_group = 256 << 10};
}

void t_sim(struct broker *b, uint64_t seed)
{
    struct sim_config c;
    memset(b, 0, sizeof(*b));
    t_defaults(b);
    sim_config_default(&c, seed);
    c.unstable_buffers = false;
    b->w = sim_world_create(&c);
    b->host = sim_host_create(b->w);
    snprintf(b->dir, sizeof(b->dir), "/data");
    sl_rand_seed(&b->rand, seed);
}

void t_uring(struct broker *b, uint64_t seed)
{
    const char *tmp = getenv("SLUICE_TEST_DIR");
    memset(b, 0, sizeof(*b));
    t_defaults(b);
    snprintf(b->dir, sizeof(b->dir), "%s/sluice-shard-XXXXXX", tmp ? tmp : "/var/tmp");
    assert_non_null(mkdtemp(b->dir));
    sl_rand_seed(&b->rand, seed);
}

void t_down(struct broker *b)
{
    for (int i = 0; i < T_TOPICS; i++)
        for (int k = 0; k < T_PARTS; k++)
            free(b->topics[i].parts[k].claims);
    if (b->w) {
        sim_world_destroy(b->w);
        return;
    }
    char cmd[400];
    snprintf(cmd, sizeof(cmd), "rm -rf '%s'", b->dir);
    assert_int_equal(system(cmd), 0);
}

struct log_config t_log_config(void)
{
    return (struct log_config){.segment_bytes = 64 << 20,
                               .segment_ms = INT64_MAX,
                               .index_interval_bytes = 4096,
                               .segment_index_bytes = 1 << 20,
                               .max_message_bytes = 8 << 20,
                               .timestamp_before_max_ms = INT64_MAX,
                               .timestamp_after_max_ms = INT64_MAX,
                               .producer_expiration_ms = INT64_MAX / 2,
                               .min_insync_replicas = 1,
                               .validate_records = true};
}

void t_set_caching(struct log_config *c, bool on)
{
    c->write_caching = c->flush_may_wait = on;
    c->flush_ns = on ? T_SECOND / 5 : 0;
    c->flush_messages = INT64_MAX;
}

// ---- running -----------------------------------------------------------------------------------------------------------
void t_entry(void *arg)
{
    struct broker *b = arg;
    b->fn(b);
    b->finished = true;
}

bool t_finished(void *arg)
{
    return ((struct broker *)arg)->finished;
}

void t_run(struct broker *b, void (*fn)(struct broker *b))
{
    b->fn = fn;
    b->finished = false;
    assert_non_null(fiber_spawn(b->r, t_entry, b, 512 << 10));
    if (b->w)
        assert_true(sim_run(b->w, 600 * T_SECOND, t_finished, b));
    else
        reactor_run_until(b->r, &b->finished);
}

// ---- life -----------------------------------------------------------------------------------------------------------------
static void t_fired(struct broker *b, struct shard_fired *f)
{
    struct shard_fetch *answer = f->keys[f->n - 1].push;
    b->fired += f->n;
    b->fired_key = f->keys[f->n - 1].key;
    b->pushed_n = b->pushed_bytes = 0;
    if (!answer)
        return;
    assert_true(answer->n <= T_PARTS);
    b->last_push = *answer;
    b->pushed_n = answer->n;
    b->pushed_bytes = answer->total;
    memcpy(b->pushed, answer->parts, answer->n * sizeof(b->pushed[0]));
    if (b->take_pins) {
        b->pushed_pins = answer->pins;
        answer->pins = NULL;
    }
}

void t_message(struct service *svc, uint32_t from, const struct spsc_msg *m)
{
    struct broker *b = SL_CONTAINER_OF(svc, struct broker, net);
    void *req = (void *)(uintptr_t)m->u[0];
    if (m->op == SHARD_FIRED) {
        t_fired(b, req);
        reactor_send(b->r, from, SHARD_FIRED_ACK)->u[0] = m->u[0];
        return;
    }
    struct t_call *c = m->op == SHARD_APPEND           ? ((struct shard_append *)req)->owner
                       : m->op == SHARD_FETCH          ? ((struct shard_fetch *)req)->owner
                       : m->op == SHARD_LIST_OFFSETS   ? ((struct shard_offsets *)req)->owner
                       : m->op == SHARD_EPOCH_END      ? ((struct shard_epochs *)req)->owner
                       : m->op == SHARD_DESCRIBE       ? ((struct shard_describe *)req)->owner
                       : m->op == SHARD_DELETE_RECORDS ? ((struct shard_trim *)req)->owner
                       : m->op == SHARD_TIMES          ? ((struct shard_times *)req)->owner
                       : m->op == SHARD_DELETE         ? ((struct shard_delete *)req)->owner
                                                       : ((struct shard_open *)req)->owner;
    b->in_flight--;
    assert_false(c->done); // an answer comes once
    c->done = true;
    if (c->f)
        fiber_wake(c->f);
}

void t_send(struct broker *b, uint16_t op, void *req, struct t_call *c)
{
    c->done = false;
    b->in_flight++;
    reactor_request(b->r, 0, op, SVC_NET)->u[0] = (uint64_t)(uintptr_t)req;
}

void t_ask(struct broker *b, uint16_t op, void *req, struct t_call *c)
{
    c->f = fiber_current();
    t_send(b, op, req, c);
    fiber_park_until(&c->done);
}

static void t_ready(void *arg, int err)
{
    struct broker *b = arg;
    b->rc = err;
    b->ready = true;
}

static int t_recover_topics(struct broker *b)
{
    struct start st;
    int rc = 0;
    start_begin(&st, b->store, 1, b->cfg.bulk_logs);
    for (struct t_topic *t = b->topics; t < b->topics + T_TOPICS; t++) {
        struct start_log x = {.shard = b->s, .topic = t->name, .topic_id = &t->id, .config = &t->config};
        for (; x.partition < (int32_t)t->parts_n && !rc; x.partition++)
            rc = start_recover(&st, &x, NULL, b->err, sizeof(b->err));
    }
    int ended = start_end(&st, rc != 0);
    return rc ? rc : ended;
}

void t_boot_fiber(struct broker *b)
{
    int rc = start_open(b->dir, &(struct start_options){0}, &b->store, b->err, sizeof(b->err));
    if (!b->store)
        fail_msg("store_open: %s %s", strerror(-rc), b->err);
    b->kind = store_kind(b->store);
    struct store_identity id = {.node_id = 1, .cluster_id = "AAAAAAAAAAAAAAAAAAAAAA"};
    rc = rc ? rc : store_mark_dirty(b->store);
    if (!rc && b->kind == STORE_EMPTY)
        rc = store_write_identity(b->store, &id);
    snprintf(b->cfg.dir, sizeof(b->cfg.dir), "%s", b->dir);
    snprintf(b->cfg.journal.dir, sizeof(b->cfg.journal.dir), "%s/sluice.journal.d", b->dir);
    b->s = shard_create(b->r, b->store, &b->cfg, t_ready, b);
    rc = rc ? rc : t_recover_topics(b);
    rc = rc ? rc : shards_begin_life(b->store, &b->s, 1, &b->cfg.journal, b->err, sizeof(b->err));
    b->rc = rc;
    if (rc)
        return;
    reactor_add_service(b->r, shard_service(b->s));
    shard_start(b->s);
    while (!b->ready)
        fiber_yield();
    for (int i = 0; i < T_TOPICS && !b->rc; i++) // a higher epoch, as a controller gives at each start
        for (uint32_t k = 0; k < b->topics[i].parts_n && !b->cfg.clustered; k++)
            log_set_leader_epoch(shard_find(b->s, &b->topics[i].id, (int32_t)k)->log, b->topics[i].epoch + 1);
    for (int i = 0; i < T_TOPICS; i++)
        b->topics[i].epoch++;
}

int t_boot(struct broker *b)
{
    struct io_made made = {0};
    if (b->w) {
        b->p = sim_process_create(b->w, b->host);
        b->io = sim_io_create(b->p);
    } else {
        (void)io_make(&(struct io_config){.entries = 64, .recv_buffers = 1, .recv_size = 4096}, &b->io, 1,
                      &made);
    }
    if (!b->io)
        fail_msg("no io: %s", made.err);
    if (!b->w)
        lockstep_attach(b->io);
    b->metrics = metrics_create(1);
    b->g = reactor_group_create(1, &b->io, 64, b->metrics);
    b->r = reactor_group_get(b->g, 0);
    b->net = (struct service){.kind = SVC_NET, .name = "test", .on_msg = t_message};
    reactor_add_service(b->r, &b->net);
    b->ready = false;
    b->err[0] = 0;
    if (b->w)
        sim_attach(b->p, b->g);
    t_run(b, t_boot_fiber);
    return b->rc;
}

void t_boot_ok(struct broker *b)
{
    int rc = t_boot(b);
    if (rc)
        fail_msg("the start failed: %s %s", strerror(-rc), b->err);
}

// What the process held in memory is given back without a word to the disk.
static void t_free_life(struct broker *b)
{
    fiber_abandon_all(b->r);
    io_destroy(b->io);
    shard_destroy(b->s);
    reactor_group_destroy(b->g);
    metrics_destroy(b->metrics);
    if (b->p)
        sim_process_free(b->p);
    b->p = NULL;
    b->in_flight = 0;
}

// The store needs the I/O, which ends before the shard is freed. So the shard's segments must not report to it any more.
static void t_close_store(struct broker *b)
{
    shard_env(b->s)->store = NULL;
    store_close(b->store);
}

void t_crash(struct broker *b, bool power)
{
    if (!b->w) {
        for (int i = 0; i < 3; i++) // what readers gave back comes home: a pool is not freed under them
            reactor_turn(b->r, 0);
        t_close_store(b); // the lock goes with the process
        t_free_life(b);
        return;
    }
    if (power)
        sim_power_cut(b->host);
    else
        sim_process_kill(b->p);
    sim_detach(b->p);
    b->p = NULL;
    b->in_flight = 0;
}

bool t_stopped(void *arg)
{
    return reactor_group_stopped(((struct broker *)arg)->g);
}

static void t_end_clean(struct broker *b)
{
    b->rc = shards_end_life(b->store, &b->s, 1, NULL, 1);
    t_close_store(b);
}

int t_stop(struct broker *b)
{
    reactor_group_stop(b->g);
    if (b->w)
        assert_true(sim_run(b->w, 600 * T_SECOND, t_stopped, b));
    else
        while (!t_stopped(b))
            reactor_turn(b->r, 1000000);
    struct buf_pool_stats read;
    t_run(b, t_end_clean);
    assert_int_equal(b->s->env.cache->pinned, 0); // pins are home
    buf_pool_get_stats(b->s->env.read_pool, &read);
    assert_int_equal(read.in_use, b->s->env.cache->held);
    int rc = b->rc;
    if (b->w)
        sim_detach(b->p);
    t_free_life(b);
    return rc;
}

// ---- between lives ----------------------------------------------------------------------------------------------------------
void t_unlink_clean(struct broker *b)
{
    char path[600], text[400];
    int n =
        snprintf(text, sizeof(text), "0\n1\n%s 0 %lld\n", b->topics[0].name, (long long)b->recovery_point);
    snprintf(path, sizeof(path), "%s/recovery-point-offset-checkpoint", b->dir);
    assert_int_equal(fio_write_file(path, text, (size_t)n), 0);
    snprintf(path, sizeof(path), "%s/.kafka_cleanshutdown", b->dir);
    assert_int_equal(fio_unlink(path, false), 0);
    assert_int_equal(fio_sync_dir(b->dir), 0);
}

static bool t_is_snapshot(void *arg, const struct io_dirent *e)
{
    return strstr(e->name, ".snapshot") != NULL;
}

void t_drop_snapshots(struct broker *b)
{
    char dir[600], path[900];
    struct sbuf names;
    sbuf_init(&names);
    snprintf(dir, sizeof(dir), "%s/%s-0", b->dir, b->topics[0].name);
    assert_int_equal(fio_names(dir, t_is_snapshot, NULL, &names), 0);
    for (size_t at = 0; at < names.len; at += strlen(names.data + at) + 1) {
        snprintf(path, sizeof(path), "%s/%s", dir, names.data + at);
        assert_int_equal(fio_unlink(path, false), 0);
    }
    sbuf_free(&names);
}

void t_between_lives(struct broker *b, void (*fn)(struct broker *b))
{
    b->p = sim_process_create(b->w, b->host);
    b->io = sim_io_create(b->p);
    b->metrics = metrics_create(1);
    b->g = reactor_group_create(1, &b->io, 64, b->metrics);
    b->r = reactor_group_get(b->g, 0);
    sim_attach(b->p, b->g);
    t_run(b, fn);
    t_crash(b, false);
}

// ---- requests (fibers) ------------------------------------------------------------------------------------------------------
int16_t t_open(struct broker *b, int at, const char *name, uint32_t parts, const struct log_config *c)
{
    struct t_topic *t = &b->topics[at];
    int32_t list[T_PARTS];
    struct t_call call;
    for (uint32_t i = 0; i < parts; i++)
        list[i] = (int32_t)i;
    if (!t->parts_n) {
        snprintf(t->name, sizeof(t->name), "%s", name);
        sl_rand_bytes(&b->rand, t->id.b, sizeof(t->id.b));
        t->parts_n = parts;
        t->epoch = 0;
    }
    t->config = *c;
    struct shard_open o = {.topic = t->name,
                           .topic_id = t->id,
                           .partitions = list,
                           .n = parts,
                           .leader_epoch = t->epoch,
                           .config = *c,
                           .owner = &call};
    t_ask(b, SHARD_OPEN, &o, &call);
    return o.error;
}

int16_t t_delete_records(struct broker *b, int64_t offset, int64_t *low)
{
    struct t_call call;
    struct shard_trim_part p = {.topic_id = b->topics[0].id, .offset = offset};
    struct shard_trim t = {.parts = &p, .n = 1, .owner = &call};
    t_ask(b, SHARD_DELETE_RECORDS, &t, &call);
    if (low)
        *low = p.low_watermark;
    return p.error;
}

int16_t t_delete(struct broker *b, int at)
{
    struct t_topic *t = &b->topics[at];
    int32_t list[T_PARTS];
    struct t_call call;
    for (uint32_t i = 0; i < t->parts_n; i++)
        list[i] = (int32_t)i;
    struct shard_delete d = {.topic_id = t->id, .partitions = list, .n = t->parts_n, .owner = &call};
    for (uint32_t i = 0; i < t->parts_n; i++)
        t->parts[i].start = t->parts[i].n = 0;
    t_ask(b, SHARD_DELETE, &d, &call);
    t->parts_n = 0;
    return d.error;
}

uint8_t *t_batch(struct broker *b, const struct t_spec *s, uint32_t *bytes)
{
    static struct compress_ctx ctx; // one for all tests of a program
    struct batch_builder bb = {.limit = 0};
    struct batch_options o = BATCH_OPTIONS_DEFAULT;
    uint8_t *value = malloc(s->value + 1);
    const uint8_t *out;
    size_t n;
    for (uint32_t i = 0; i < s->records; i++) {
        memset(value, 'v', s->value);
        if (!s->flat)
            sl_rand_bytes(&b->rand, value, s->value);
        assert_int_equal(batch_builder_append(&bb, s->timestamp + i, RECORD_NULL,
                                              record_bytes_make(value, s->value), NULL, 0),
                         0);
    }
    if (s->pid) {
        o.producer_id = s->pid;
        o.producer_epoch = s->pid_epoch;
        o.base_sequence = s->sequence;
    }
    o.codec = s->codec;
    assert_int_equal(batch_builder_finish(&bb, &o, &ctx, &out, &n), 0);
    uint8_t *copy = malloc(n);
    memcpy(copy, out, n);
    if (s->bad_crc)
        copy[n - 1] ^= 1;
    batch_builder_destroy(&bb);
    free(value);
    *bytes = (uint32_t)n;
    return copy;
}

uint64_t t_hash(const uint8_t *batch, uint32_t n)
{
    return sl_hash64(batch + BATCH_ATTRIBUTES, n - BATCH_ATTRIBUTES, 1);
}

void t_append_start(struct broker *b, struct t_append *x, int topic, int32_t part, uint8_t *batch, uint32_t n,
                    uint32_t records, int16_t acks)
{
    *x = (struct t_append){.topic = topic, .records = records, .hash = t_hash(batch, n)};
    x->part = (struct shard_append_part){
        .topic_id = b->topics[topic].id, .partition = part, .records = batch, .bytes = (int32_t)n};
    x->a =
        (struct shard_append){.parts = &x->part, .n = 1, .acks = acks, .api_version = 9, .owner = &x->call};
    t_send(b, SHARD_APPEND, &x->a, &x->call);
}

void t_claim(struct broker *b, const struct t_append *x)
{
    struct t_part *p = &b->topics[x->topic].parts[x->part.partition];
    for (uint32_t i = p->n; i-- > 0;)
        if (p->claims[i].offset == x->part.base_offset) { // a duplicate's answer
            assert_int_equal(p->claims[i].hash, x->hash);
            return;
        }
    if (p->n == p->cap) {
        p->cap = p->cap ? p->cap * 2 : 64;
        p->claims = realloc(p->claims, p->cap * sizeof(*p->claims));
    }
    uint32_t at = p->n++;
    for (; at && p->claims[at - 1].offset > x->part.base_offset; at--)
        p->claims[at] = p->claims[at - 1];
    p->claims[at] = (struct t_claim){.offset = x->part.base_offset,
                                     .records = x->records,
                                     .bytes = (uint32_t)x->part.bytes,
                                     .hash = x->hash};
}

int16_t t_append_end(struct broker *b, struct t_append *x)
{
    x->call.f = fiber_current();
    fiber_park_until(&x->call.done);
    if (!x->part.error)
        t_claim(b, x);
    free(x->part.records);
    return x->part.error;
}

int16_t t_produce(struct broker *b, int topic, int32_t part, const struct t_spec *s, int64_t *offset)
{
    struct t_append x;
    uint32_t n;
    uint8_t *batch = t_batch(b, s, &n);
    t_append_start(b, &x, topic, part, batch, n, s->records, -1);
    int16_t error = t_append_end(b, &x);
    if (offset)
        *offset = x.part.base_offset;
    return error;
}

void t_settle(struct broker *b, struct shard_pins *pins, uint64_t key)
{
    struct t_call behind = {0}; // its reply shows that the notice was handled
    struct shard_describe nothing = {.owner = &behind};
    shard_settle(reactor_request(b->r, 0, SHARD_SETTLE, SVC_NET), pins, key);
    t_send(b, SHARD_DESCRIBE, &nothing, &behind);
    while (!behind.done)
        fiber_yield();
}

void t_watch(struct broker *b, int topic, int32_t n, const int64_t *offsets, uint64_t key, bool committed)
{
    struct t_call call;
    struct shard_fetch_part parts[T_PARTS];
    struct shard_fetch f = {.parts = parts,
                            .n = (uint32_t)n,
                            .max_bytes = 1 << 20,
                            .read_committed = committed,
                            .min_one = true,
                            .watch_key = key,
                            .watch_bytes = 1,
                            .push = true,
                            .owner = &call};
    for (int32_t i = 0; i < n; i++)
        parts[i] = (struct shard_fetch_part){.topic_id = b->topics[topic].id,
                                             .partition = i,
                                             .fetch_offset = offsets[i],
                                             .max_bytes = 1 << 20,
                                             .current_leader_epoch = -1,
                                             .last_fetched_epoch = -1};
    t_ask(b, SHARD_FETCH, &f, &call);
    assert_int_equal(f.total, 0);
    assert_null(f.pins);
}

void t_until_fired(struct broker *b, uint32_t n)
{
    while (b->fired < n)
        fiber_yield();
    assert_int_equal(b->fired, n);
}

uint8_t *t_fetch(struct broker *b, int topic, int32_t part, int64_t offset, uint32_t max, uint64_t key,
                 struct shard_fetch_part *fp)
{
    struct t_call call;
    *fp = (struct shard_fetch_part){.topic_id = b->topics[topic].id,
                                    .partition = part,
                                    .fetch_offset = offset,
                                    .max_bytes = (int32_t)max,
                                    .current_leader_epoch = -1,
                                    .last_fetched_epoch = -1};
    struct shard_fetch f = {.parts = fp,
                            .n = 1,
                            .max_bytes = max,
                            .min_one = true,
                            .watch_key = key,
                            .watch_bytes = 1,
                            .owner = &call};
    t_ask(b, SHARD_FETCH, &f, &call);
    uint8_t *out = malloc(fp->bytes + 1);
    uint32_t n = 0;
    for (uint32_t i = 0; i < fp->pieces_n; i++) {
        memcpy(out + n, fp->pieces[i].p, fp->pieces[i].len);
        n += fp->pieces[i].len;
    }
    assert_int_equal(n, fp->bytes);
    if (f.pins) {
        shard_settle(reactor_send(b->r, 0, SHARD_SETTLE), f.pins, 0);
    }
    return out;
}

void t_verify(struct broker *b, int topic, int32_t part, uint32_t max, bool more)
{
    const struct t_part *p = &b->topics[topic].parts[part];
    struct shard_fetch_part fp;
    int64_t next = p->start, hw = 0;
    bool first = true;
    uint32_t seen = 0;
    do {
        uint8_t *bytes = t_fetch(b, topic, part, next, max, 0, &fp);
        assert_int_equal(fp.error, 0);
        hw = fp.high_watermark;
        uint32_t at = 0, whole = 0;
        for (; fp.bytes - at >= BATCH_HEADER_SIZE && batch_size(bytes + at) <= fp.bytes - at; whole++) {
            struct batch_info i;
            assert_int_equal(batch_parse(bytes + at, fp.bytes - at, &i), 0);
            assert_true(first ? i.base_offset <= next : i.base_offset == next);
            assert_true(batch_crc_ok(bytes + at));
            next = i.base_offset;
            first = false;
            while (seen < p->n && p->claims[seen].offset < next)
                fail_msg("offset %lld was acknowledged and is gone", (long long)p->claims[seen].offset);
            if (seen < p->n && p->claims[seen].offset == next) {
                assert_int_equal(p->claims[seen].hash, t_hash(bytes + at, i.size));
                seen++;
            } else {
                assert_true(more);
            }
            next = i.base_offset + i.last_offset_delta + 1;
            at += i.size;
        }
        free(bytes);
        assert_true(whole > 0 || next >= hw);
    } while (next < hw);
    assert_int_equal(seen, p->n);
    assert_int_equal(next, hw);
}

void t_forget(struct broker *b, int topic, int32_t part, int64_t start)
{
    struct t_part *p = &b->topics[topic].parts[part];
    uint32_t gone = 0;
    while (gone < p->n && p->claims[gone].offset + p->claims[gone].records <= start)
        gone++;
    p->n -= gone;
    memmove(p->claims, p->claims + gone, p->n * sizeof(*p->claims));
    p->start = start;
}

void t_verify_all(struct broker *b, bool more)
{
    for (int i = 0; i < T_TOPICS; i++)
        for (uint32_t k = 0; k < b->topics[i].parts_n; k++)
            t_verify(b, i, (int32_t)k, 1 << 20, more);
}

struct log *t_log(struct broker *b, int topic, int32_t part)
{
    return shard_find(b->s, &b->topics[topic].id, part)->log;
}

void t_cool(struct broker *b, int topic, int32_t part)
{
    struct log *l = t_log(b, topic, part);
    assert_int_equal(log_write_back(l, true), 0);
    log_env_reclaim(&b->s->env, UINT64_MAX);
    assert_int_equal(log_memory_bytes(l), 0);
}
