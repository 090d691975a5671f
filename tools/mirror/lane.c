// A lane is one of the copier's connections to a broker of the source, with the fiber that fetches on it. It has partitions that this
// broker leads, or partitions that it serves as a follower. The fiber fetches its partitions, lets follow.c choose the batches to copy,
// and passes those to send.c. It sends the next fetch while the target is still appending, and pauses if too many appends are under way
// or the rate limit is reached.
//
// A distant broker's partitions are divided among several lanes. A single one would be limited by the TCP window and by the broker's
// largest response, and would leave the link idle between its fetches.
//
// If the connection or a whole fetch fails, all partitions leave the lane, and positions.c locates them again after a pause. An error in
// one partition does that to this partition alone. If a leader finds an offset out of range, the lane instead reads the source's log
// start and end, and follow.c decides what that means. A *probe* is a partition's entry in a request; a reset of the partition
// invalidates it.
#include "engine/base/kerr.h"
#include "engine/base/log.h"
#include "engine/base/must.h"
#include "engine/client/parts.h"
#include "engine/client/pipeline.h"
#include "tools/mirror/copier_private.h"
#include "proto/gen/api_versions_request.h"
#include "proto/gen/api_versions_response.h"
#include "proto/gen/keys.h"

enum {
    WAIT_MS = 500,              // how long a fetch waits for records
    BY_NAME_VERSION = 12,       // the last version of Fetch that names topics by name
    FLYING_FETCHES = 3,         // the bytes of this many full responses may wait for the target
    FLYING_MAX = 32,            // this many append requests may wait for the target
    SHARED_FETCHES = 4,         // the bytes of this many full responses are divided among the lanes
    SHARED_DISTANT_FETCHES = 2, // the same for the lanes whose fetches have grown with the distance
    BURST_MS = 100,             // with a rate limit, the lanes share the bytes of this time
    BURST_ROUND_TRIPS = 4,      // and each lane also gets the bytes of this many round trips
    FULL_FETCH_MS = 1000,       // a fetch names all of the lane's partitions this often
    DISTANT_MS = 20,            // a broker with at least this round trip gets several lanes
};

struct lane {
    struct list_node node; // in the copier's list of lanes
    struct mirror *m;
    int32_t broker;
    bool of_follower;       // the broker is fetched from as a follower
    int connection;         // index among the broker's lanes, below MIRROR_CONNECTIONS
    uint32_t divided;       // how many partitions this lane has assigned a connection to
    struct list_node parts; // its partitions, in the order in which the next fetch names them
    // NULL: not connected. A new connection may lead to another log, so one is opened only after a failure, which has reset all
    // partitions.
    struct link *link;
    int16_t version; // of Fetch
    struct fetch_size size;
    struct arena arena; // reset after each fetch
    // A broker looks up every partition of a fetch, also when the response is full already. So after a full response only the first
    // `width` partitions are named; 0: all. The others' ends are still read every FULL_FETCH_MS.
    uint32_t width;
    uint64_t full_fetch_ns; // when a fetch must name all partitions again, on the reactor's clock
};

// One fetch.
struct round {
    // The partitions that are fetched, and those among them whose offsets the source lacks.
    struct probes probes, out_of_range;
    struct load *loads; // the batches to append, by partition
    uint32_t loads_n;
    int64_t asked_ms; // when the fetch was sent, on the wall clock
    uint64_t bytes;   // of the records in the response
    uint32_t used;    // number of probes up to the last one that got records
    bool partial;     // some of the lane's partitions are not named
};

static void fail_all(struct lane *l, const char *why)
{
    l->link = NULL;
    while (!list_empty(&l->parts))
        mirror_part_fail(l->m, list_entry(list_first(&l->parts), struct part, in_lane), "source: %s", why);
}

// Under a rate limit, one fetch may ask for the bytes of this many ms.
static uint64_t burst_ms(const struct lane *l)
{
    return BURST_MS / l->m->lanes_n + 1 + BURST_ROUND_TRIPS * l->size.round_trip_ns / MS;
}

// Whether the lane is in use, and its distance has made its fetches larger than those from a nearby broker.
static bool has_grown(const struct lane *l)
{
    return l->size.bytes > MIRROR_FETCH_NEARBY && !list_empty(&l->parts);
}

static uint64_t grown_lanes(const struct mirror *m)
{
    uint64_t n = 0;
    list_foreach(at, &m->lanes) n += has_grown(list_entry(at, struct lane, node));
    return n;
}

// Returns the size of the lane's next fetch: what suits its link, within its share of the memory and of the rate limit. `grown` is the
// result of grown_lanes.
static uint32_t fetch_bytes(const struct lane *l, uint64_t grown)
{
    const struct mirror *m = l->m;
    uint64_t nearby = m->nearby_bytes, most = m->s.cfg.fetch_bytes, bytes = SL_MIN(l->size.bytes, most);
    uint64_t share = SL_MAX(nearby * SHARED_FETCHES / m->lanes_n, nearby / SHARED_FETCHES);
    if (grown && has_grown(l))
        share = SL_MAX(share, most * SHARED_DISTANT_FETCHES / grown);
    bytes = SL_MIN(bytes, share);
    if (m->s.cfg.rate)
        bytes = SL_MIN(bytes, m->s.cfg.rate / 1000 * burst_ms(l));
    return (uint32_t)SL_MAX(bytes, UINT64_C(1)); // a broker always returns the first batch whole
}

// Whether so many appends are under way that the lanes must pause. Each grown lane raises the limit by its fetch size, so that one large
// response does not hold back the next fetch.
static bool target_is_behind(const struct mirror *m)
{
    uint64_t usual = (uint64_t)m->nearby_bytes * FLYING_FETCHES, bytes = usual, grown = grown_lanes(m);
    list_foreach(at, &m->lanes)
    {
        const struct lane *l = list_entry(at, struct lane, node);
        bytes += has_grown(l) ? fetch_bytes(l, grown) : 0;
    }
    return m->flying_bytes >= bytes || m->flying >= FLYING_MAX * bytes / usual;
}

// Chooses the partitions and offsets of the next fetch. Returns whether all their topics have ids.
static bool begin_round(struct lane *l, struct round *r)
{
    uint32_t n = 0;
    bool ids = true;
    uint64_t now = reactor_now(l->m->s.r);
    list_foreach(at, &l->parts) n++;
    bool partial = l->width && l->width < n && now < l->full_fetch_ns;
    if (partial)
        n = l->width;
    else
        l->full_fetch_ns = now + FULL_FETCH_MS * MS;
    *r = (struct round){.probes = {.v = must_have(arena_array(&l->arena, n, sizeof(struct probe)))},
                        .out_of_range = {.v = must_have(arena_array(&l->arena, n, sizeof(struct probe)))},
                        .loads = must_have(arena_array(&l->arena, n, sizeof(struct load))),
                        .asked_ms = reactor_wall_ms(l->m->s.r),
                        .partial = partial};
    list_foreach(at, &l->parts)
    {
        if (r->probes.n == n)
            break;
        struct part *p = list_entry(at, struct part, in_lane);
        int64_t from = p->suspect.size ? batch_info_last_offset(&p->suspect) : p->next;
        r->probes.v[r->probes.n++] = (struct probe){.part = p, .attempt = p->attempt, .offset = from};
        ids &= !sl_uuid_is_zero(&p->topic->id[SIDE_SOURCE]);
    }
    return ids;
}

static void take_partition(struct lane *l, struct round *r, struct probe *probe,
                           struct kp_fetch_response_partition_data *response)
{
    struct part *p = probe->part;
    int64_t before = p->next;
    r->bytes += (uint64_t)SL_MAX(response->records.n, 0);
    if (response->records.n > 0)
        r->used = SL_MAX(r->used, (uint32_t)(probe - r->probes.v) + 1);
    if (!mirror_probe_valid(probe) || probe->error)
        return;
    probe->error = KERR_INVALID_REQUEST; // marks the probe as handled, in case the broker names it twice
    if (response->error_code && (l->of_follower || response->error_code != KERR_OFFSET_OUT_OF_RANGE)) {
        mirror_part_refused(l->m, p, "fetching from the source", response->error_code, KP_STR_NULL);
    } else if (response->error_code ||
               (p->step == PART_COMPARING && response->high_watermark < p->sent_end)) {
        r->out_of_range.v[r->out_of_range.n++] = *probe;
    } else if (l->of_follower && response->preferred_read_replica >= 0 && response->records.n <= 0) {
        mirror_part_reset(l->m, p); // the follower refers its consumers back to the leader
    } else {
        int64_t asked_ms = l->of_follower ? mirror_follower_correct(p, response) : r->asked_ms;
        mirror_follow(l->m, p, response, asked_ms, &l->arena, &r->loads[r->loads_n]);
        r->loads_n += r->loads[r->loads_n].batches_n > 0;
    }
    // A broker fills the response in the request's order, and exceeds the limits only for its first batch. So partitions take turns.
    if (mirror_probe_valid(probe) && p->next != before) {
        list_remove(&p->in_lane);
        list_push_back(&l->parts, &p->in_lane);
    }
}

static void take_response(struct lane *l, struct round *r, struct kp_fetch_response *resp)
{
    for (int32_t t = 0; t < resp->responses_n; t++) {
        struct kp_fetch_response_fetchable_topic_response *topic = &resp->responses[t];
        for (int32_t i = 0; i < topic->partitions_n; i++) {
            struct probe *probe = mirror_probes_find(&r->probes, topic->topic, &topic->topic_id,
                                                     topic->partitions[i].partition_index);
            if (probe)
                take_partition(l, r, probe, &topic->partitions[i]);
        }
    }
}

// Reads the source's log start and end for partitions whose offsets it lacks, and passes them to follow.c.
static void resolve_out_of_range(struct lane *l, struct probes *starts)
{
    struct mirror *m = l->m;
    struct probes ends = mirror_probes_copy(starts, &l->arena);
    if (mirror_probes_list(m, l->broker, starts, CLIENT_EARLIEST, &l->arena) ||
        mirror_probes_list(m, l->broker, &ends, CLIENT_LATEST, &l->arena))
        mirror_probes_fail(m, starts, m->s.error);
    for (uint32_t i = 0; i < starts->n; i++) {
        int16_t error = (int16_t)(starts->v[i].error ? starts->v[i].error : ends.v[i].error);
        if (!mirror_probe_valid(&starts->v[i]))
            continue;
        if (error)
            mirror_part_refused(m, starts->v[i].part, "reading the source's offsets", error, KP_STR_NULL);
        else
            mirror_follow_range(m, starts->v[i].part, starts->v[i].offset, ends.v[i].offset);
    }
}

// Charges fetched bytes to the rate limit, by postponing the next fetch of all lanes.
static void pace(const struct lane *l, uint64_t bytes)
{
    struct mirror *m = l->m;
    uint64_t now = reactor_now(m->s.r), slack = SL_MAX(burst_ms(l), (uint64_t)BURST_MS) * MS;
    if (m->s.cfg.rate)
        m->paced_ns = SL_MAX(m->paced_ns, now - SL_MIN(now, slack)) + bytes * 1000 * MS / m->s.cfg.rate;
}

static void fetch(struct lane *l)
{
    struct mirror *m = l->m;
    struct kp_fetch_request req;
    struct kp_fetch_response resp;
    struct round r;
    struct ask ask;
    uint32_t bytes = fetch_bytes(l, grown_lanes(m));
    struct idle_limit limit;
    int16_t version =
        (int16_t)(begin_round(l, &r) ? l->version : SL_MIN((int)l->version, (int)BY_NAME_VERSION));
    mirror_probes_fetch(&r.probes, bytes, &l->arena, &req);
    req.min_bytes = 1;
    req.max_wait_ms = r.partial ? 0 : WAIT_MS;
    if (l->of_follower)
        req.rack_id = kp_str_of(m->s.cfg.rack);
    idle_limit_begin(&limit, l->link, m->fetch_timeout_ms + WAIT_MS);
    uint64_t began_ns = reactor_now(m->s.r);
    int rc = ask_borrow(l->link, &ask, KEY_FETCH, version, &req, &resp, &l->arena, 0);
    uint64_t took_ns = reactor_now(m->s.r) - began_ns;
    idle_limit_end(&limit);
    if (rc || resp.error_code) {
        fail_all(l, arena_text(&l->arena, "fetching from broker %d: %s", l->broker,
                               rc ? link_strerror(rc) : kerr_name(resp.error_code)));
    } else {
        take_response(l, &r, &resp);
        l->width = r.bytes > bytes / 2 ? 2 * r.used : 0;
        mirror_fetch_size_learn(&l->size, bytes, r.bytes, took_ns);
        pace(l, r.bytes);
        mirror_send(m, r.loads, r.loads_n, &l->arena);
    }
    ask_free(&ask);
    if (r.out_of_range.n)
        resolve_out_of_range(l, &r.out_of_range);
}

// Times an ApiVersions request. A fetch cannot measure the distance, since it may also wait for a slow disk or for records.
static void measure_round_trip(struct lane *l)
{
    struct kp_api_versions_request req = {0};
    struct kp_api_versions_response resp;
    struct ask ask;
    uint64_t began_ns = reactor_now(l->m->s.r);
    int rc = ask_wait(l->link, &ask, KEY_API_VERSIONS, 0, &req, &resp, l->m->fetch_timeout_ms);
    ask_free(&ask);
    l->size = (struct fetch_size){reactor_now(l->m->s.r) - began_ns, MIRROR_FETCH_FIRST};
    if (rc)
        fail_all(l, arena_text(&l->arena, "connecting to broker %d: %s", l->broker, link_strerror(rc)));
}

static void connect_lane(struct lane *l)
{
    int nth = l->of_follower * MIRROR_CONNECTIONS + l->connection;
    struct client *c = nth ? l->m->fetchers[nth - 1] : l->m->cluster[SIDE_SOURCE].data;
    int version = client_connect(c, l->broker, KEY_FETCH, &l->link);
    l->version = (int16_t)version;
    if (version < 0)
        fail_all(l, client_error(c));
    else
        measure_round_trip(l);
}

static int32_t broker_of(const struct part *p)
{
    return p->follower.chosen ? p->follower.node : p->leader[SIDE_SOURCE].node;
}

static bool belongs_to(const struct part *p, const struct lane *l)
{
    return l->broker == broker_of(p) && l->of_follower == p->follower.chosen &&
           l->connection == SL_MAX(p->connection, 0);
}

static void enter_lane(struct mirror *m, struct part *p);

// Assigns connections to new partitions, and moves those that belong to another lane. Partitions change lanes only between two fetches,
// which keeps their appends in order. They get their connection before the first fetch, so that they are compared on it.
static void hand_over(struct lane *l)
{
    uint32_t connections = l->size.round_trip_ns >= DISTANT_MS * MS ? MIRROR_CONNECTIONS : 1;
    for (struct list_node *at = l->parts.next, *next; at != &l->parts; at = next) {
        struct part *p = list_entry(at, struct part, in_lane);
        next = at->next;
        if (p->connection < 0)
            p->connection = (int)(l->divided++ % connections);
        if (belongs_to(p, l))
            continue;
        list_remove(at);
        p->suspect.size = 0; // each replica compacts by itself, so another may have other batches
        enter_lane(l->m, p);
    }
}

static void lane_fiber(void *arg)
{
    struct lane *l = arg;
    struct mirror *m = l->m;
    while (!m->stopping) {
        if (l->link)
            hand_over(l);
        if (list_empty(&l->parts) || target_is_behind(m))
            fiber_cond_wait(&m->work, UINT64_MAX);
        else if (reactor_now(m->s.r) < m->paced_ns)
            fiber_cond_wait(&m->work, m->paced_ns);
        else if (!l->link)
            connect_lane(l);
        else
            fetch(l);
        arena_reset(&l->arena);
    }
    fiber_wait_done(&m->fibers);
}

// Finds the lane that a partition belongs to, or starts one.
static struct lane *lane_of(struct mirror *m, const struct part *p)
{
    list_foreach(at, &m->lanes)
    {
        struct lane *l = list_entry(at, struct lane, node);
        if (belongs_to(p, l))
            return l;
    }
    struct lane *l = must_calloc(1, sizeof(*l));
    l->m = m;
    l->broker = broker_of(p);
    l->of_follower = p->follower.chosen;
    l->connection = SL_MAX(p->connection, 0);
    list_init(&l->parts);
    arena_init(&l->arena, 0);
    list_push_back(&m->lanes, &l->node);
    m->lanes_n++;
    mirror_spawn(m, lane_fiber, l);
    return l;
}

static void enter_lane(struct mirror *m, struct part *p)
{
    list_push_back(&lane_of(m, p)->parts, &p->in_lane);
    fiber_cond_broadcast(&m->work);
}

void mirror_lane_join(struct mirror *m, struct part *p)
{
    SL_ASSERT(p->step == PART_LOCATING);
    p->step = PART_COMPARING;
    p->connection = -1;
    if (p->follower.chosen) {
        sl_log(SL_INFO, "mirror", "fetching from the leader again partition=%s-%d", p->topic->name, p->index);
        mirror_follower_leave(m, p);
    }
    enter_lane(m, p);
}

void mirror_lanes_free(struct mirror *m)
{
    for (struct list_node *at; (at = list_pop_front(&m->lanes));) {
        struct lane *l = list_entry(at, struct lane, node);
        arena_free(&l->arena);
        free(l);
    }
}
