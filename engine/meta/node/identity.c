// Decides for each of this node's replicas which local copy is the replica, and whether it may be elected. verdict.h has the rule, whose
// result is the *verdict*. This file gathers its inputs and keeps its results, in memory (struct held_part) and in sluice.doubt
// (doubt_file.h), whose entries are *doubts*.
//
// 1. Recovery stores the losses that it finds in sluice.doubt, before it removes their evidence (node_note_doubts).
// 2. Before the broker registers, the replicas are reviewed. If one may be reported as lost, the broker takes a new epoch.
// 3. The first image after the registration turns the entries into the state of single replicas (identity_apply_notes).
// 4. For each image that changes a topic, reconcile.c calls identity_judge, and creates or removes logs by the result.
//    controller_requests.c sends the controller the directory that identity_wanted_place names.
// 5. sluice.doubt repeats each replica's state until the metadata shows it, so that a crash forgets nothing.
//
// A *place* is an index into the table of directory ids that can be assigned to a replica. A *pin* is a place that overrides the one in
// the metadata. A *marked* replica is assigned to its directory's unsynced id, so that no controller elects it. It *resumes* by naming
// the real directory again. A *stray* is a log that was renamed to -stray. If version_partition() < 1, metadata.version is below 3.7-IV2,
// and the metadata names no directories.
//
// If sluice.doubt cannot be written, even with the metadata log's reserve of space, the node stops.
#include "engine/meta/node/node_private.h"

#include "engine/shard/background/move.h"

// The most verdicts that are logged for one image.
enum { LOGGED_MAX = 100 };

// The directory id of a replica that waits for a stray to be put back. To controllers and older releases it is a missing directory, so
// the replica stays eligible but is not elected. As text it is straystraystraystray0A.
static const struct sl_uuid STRAY_DIR = {
    {0xb2, 0xda, 0xda, 0xca, 0xcb, 0x6b, 0x6b, 0x2b, 0x2d, 0xad, 0xac, 0xac, 0xb6, 0xb6, 0xb2, 0xd0}};

// ---- places -----------------------------------------------------------------------------------------------
void identity_init(struct node *n)
{
    struct identity *k = &n->identity;
    k->places[PLACE_LOST] = sl_uuid_make(0, DIR_LOST);
    k->places_n = PLACE_FIRST_DIR;
    for (uint32_t i = 0; i < n->m->id.dirs_n; i++)
        k->places[k->places_n++] = n->m->id.dirs[i].id;
}

// Returns the place of `id`, and adds it if it is new. Returns PLACE_NONE if the table is full.
static uint8_t place_of(struct node *n, const struct sl_uuid *id)
{
    struct identity *k = &n->identity;
    for (uint32_t i = PLACE_LOST; i < k->places_n; i++)
        if (sl_uuid_eq(&k->places[i], id))
            return (uint8_t)i;
    if (k->places_n == PLACES_MAX)
        return PLACE_NONE;
    k->places[k->places_n] = *id;
    return (uint8_t)k->places_n++;
}

static bool stands_for(const struct sl_uuid *unsynced, const struct sl_uuid *dir)
{
    struct sl_uuid id = meta_dir_unsynced(dir);
    return sl_uuid_eq(&id, unsynced);
}

// Returns the replica's directory id in the metadata. An unsynced id is resolved to the directory of this node that it stands for.
static const struct sl_uuid *assigned_id(const struct node *n, const struct meta_partition *p)
{
    for (uint32_t i = 0; i < n->m->id.dirs_n; i++)
        if (stands_for(&p->directory, &n->m->id.dirs[i].id))
            return &n->m->id.dirs[i].id;
    return &p->directory;
}

// Returns the directory id by which the replica is judged: its pin, unless the metadata says LOST, or else the assigned id.
static const struct sl_uuid *named_id(const struct node *n, const struct meta_partition *p,
                                      const struct held_part *x)
{
    // The replica was waiting for a stray, and the operator has put that log back.
    if (x && x->copies && !x->pin && sl_uuid_eq(&p->directory, &STRAY_DIR))
        return &n->m->id.dirs[x->dir].id;
    return x && x->pin && !dir_is(&p->directory, DIR_LOST) ? &n->identity.places[x->pin] : assigned_id(n, p);
}

// Returns the number of the online directory with that id, or NAMED_*.
static int named_dir(const struct meta *m, const struct sl_uuid *id)
{
    if (dir_is(id, DIR_LOST))
        return NAMED_LOST;
    if (dir_is(id, DIR_UNASSIGNED) || dir_is(id, DIR_MIGRATING))
        return NAMED_NOTHING;
    if (sl_uuid_eq(id, &STRAY_DIR)) // before 3.7-IV2 dirs_of finds a directory for any id
        return NAMED_MISSING;
    int dir = dirs_of(m, &(struct meta_partition){.directory = *id});
    return dir < 0 ? NAMED_MISSING : dir;
}

static bool is_electable(const struct node *n, const struct meta_partition *p)
{
    int32_t self = n->m->id.node_id;
    return p->replicas_n == 1 || meta_ids_have(p->isr, p->isr_n, self) ||
           meta_ids_have(p->elr, p->elr_n, self);
}

static bool led_last(const struct node *n, const struct meta_partition *p)
{
    return meta_ids_have(p->last_known_elr, p->last_known_elr_n, n->m->id.node_id);
}

// Returns whether a reassignment is still adding all other replicas.
static bool is_only_original(const struct node *n, const struct meta_partition *p)
{
    return p->replicas_n - p->adding_n == 1 && !meta_ids_have(p->adding, p->adding_n, n->m->id.node_id) &&
           !SL_CANARY(ADDED_REPLACES_ORIGINAL);
}

// Returns whether this replica may have records that no other replica has.
static bool is_needed(const struct node *n, const struct meta_partition *p)
{
    return is_electable(n, p) || led_last(n, p) || is_only_original(n, p);
}

// Returns whether a compacted log may be left over from an earlier assignment. The other replicas may have removed tombstones and
// transaction markers while this copy was not a replica.
static bool predates_assignment(const struct node *n, const struct meta_topic *t,
                                const struct meta_partition *p, const struct held_part *x)
{
    return x->copies && !x->fresh && t->config->cleanup_policy & CFG_CLEANUP_COMPACT &&
           meta_ids_have(p->adding, p->adding_n, n->m->id.node_id) && !is_electable(n, p) &&
           !SL_CANARY(STALE_COPY_REJOINS);
}

// ---- the file ---------------------------------------------------------------------------------------------
static int store_list(struct node *n, const struct doubts *list)
{
    int rc;
    do
        rc = SL_CANARY(DOUBT_NOT_STORED) ? 0 : doubts_store(n->m->dir, list);
    while (raft_free_space(n->raft, rc, 0));
    return rc;
}

// Adds the entries of sluice.doubt that describe one replica.
static void list_part(const struct node *n, const struct held *h, uint32_t index, struct doubts *list)
{
    const struct held_part *x = &h->parts[index];
    struct doubt d = {.topic_id = h->id, .partition = (int32_t)index};
    const bool has[DOUBT_KINDS] = {[DOUBT_SHORT] = x->is_short,
                                   [DOUBT_AT] = x->pin && x->pin_stored,
                                   [DOUBT_GIVE_UP] = x->given_up,
                                   [DOUBT_UNSYNCED] = x->unsynced,
                                   [DOUBT_PARTIAL] = x->partial != PLACE_NONE};
    for (d.kind = 0; d.kind < DOUBT_KINDS; d.kind++) {
        d.dir = n->identity.places[d.kind == DOUBT_AT        ? x->pin
                                   : d.kind == DOUBT_PARTIAL ? x->partial
                                                             : PLACE_NONE];
        if (has[d.kind])
            doubts_add(list, &d);
    }
}

bool identity_store(struct node *n)
{
    struct identity *k = &n->identity;
    struct doubts list = {0};
    if (!k->changed)
        return true;
    for (uint32_t i = 0; i < k->noted.n; i++)
        doubts_add(&list, &k->noted.v[i]);
    for (const struct held *h = n->held; h; h = h->hh.next)
        for (uint32_t i = 0; i < h->parts_n; i++)
            list_part(n, h, i, &list);
    int rc = store_list(n, &list);
    doubts_free(&list);
    k->changed = rc != 0;
    if (rc)
        node_fail(n, rc, "%s/" DOUBT_FILE_NAME ": %s", n->m->dir, strerror(-rc));
    return !rc;
}

static bool same_doubt(const struct doubt *a, const struct doubt *b)
{
    return a->kind == b->kind && sl_uuid_eq(&a->dir, &b->dir) && sl_uuid_eq(&a->topic_id, &b->topic_id) &&
           a->partition == b->partition && !strcmp(a->topic ? a->topic : "", b->topic ? b->topic : "");
}

int node_note_doubts(struct meta *m, const struct doubts *found, char *err, size_t cap)
{
    struct doubts *noted = &m->node->identity.noted;
    uint32_t before = noted->n;
    // Skips duplicates. A failed startup has noted the same entries in the same order, so the search begins at the same index.
    for (uint32_t i = 0; i < found->n; i++) {
        uint32_t at = 0;
        while (at < before && !same_doubt(&noted->v[(i + at) % before], &found->v[i]))
            at++;
        if (at == before)
            doubts_add(noted, &found->v[i]);
    }
    int rc = noted->n > before && !SL_CANARY(MISSING_IS_WHOLE) ? store_list(m->node, noted) : 0;
    if (SL_CANARY(MISSING_IS_WHOLE))
        doubts_free(noted);
    return rc ? sl_fail(err, cap, rc, "%s/" DOUBT_FILE_NAME ": %s", m->dir, strerror(-rc)) : 0;
}

// ---- from entries to replicas -----------------------------------------------------------------------------
// Returns whether the entry applies to the replica. An entry about one directory says nothing about a replica that is in another.
static bool concerns(const struct node *n, const struct doubt *d, const struct meta_partition *p,
                     const struct held_part *x)
{
    const struct sl_uuid *id = named_id(n, p, x);
    int named = named_dir(n->m, id), dir = named_dir(n->m, &d->dir);
    if (sl_uuid_is_zero(&d->dir) || sl_uuid_eq(&d->dir, id))
        return true;
    // The replica is pinned to a missing directory on suspicion only. Its log may just as well have been removed from this one.
    if (named == NAMED_MISSING && sl_uuid_eq(&d->dir, assigned_id(n, p)) && !SL_CANARY(REMOVED_IS_MOVED))
        return true;
    if (d->kind == DOUBT_GIVE_UP || (named >= 0 && x->copies >> named & 1))
        return false;
    return named != NAMED_MISSING && dir >= 0 &&
           (x->copies >> dir & 1 || (dir_is(id, DIR_MIGRATING) && !x->copies));
}

// Returns whether a caching flag, which says that the log may have had records only in memory, counts. Outside of canaries it always
// does. The topic's settings cannot excuse it, because caching may have been turned off before the records were written. Nor can the ISR,
// because a proposal to add the replica may still be in flight.
static bool flag_counts(const struct node *n, const struct meta_topic *t, uint32_t index)
{
    return (!SL_CANARY(CACHING_BY_SETTINGS) || t->config->write_caching) &&
           (!SL_CANARY(UNSYNCED_ONLY_IF_IN_SYNC) || is_electable(n, &t->partitions[index]));
}

// Applies an entry about a log that lacks segments. Normally the repair fills the gap in place. Three kinds of log are replaced instead:
// a compacted one, where that would bring deleted keys back; a tiered one, which needs few local records; and one that has also lost its
// end, and may have rebuilt its producer state across the gap.
static void apply_partial(struct node *n, const struct doubt *d, const struct meta_topic *t, uint32_t index,
                          struct held_part *x)
{
    const struct meta_partition *p = &t->partitions[index];
    if (SL_CANARY(PARTIAL_COPY_REJOINS))
        return;
    x->unsynced |= concerns(n, d, p, x);
    if (t->config->cleanup_policy & CFG_CLEANUP_COMPACT || t->config->remote_storage_enable || x->is_short ||
        dir_is(&p->directory, DIR_LOST))
        x->partial = place_of(n, &d->dir);
}

static bool gap_is_loss(const struct meta_topic *t, const struct held_part *x)
{
    return x->gap && !(t->config->cleanup_policy & CFG_CLEANUP_COMPACT);
}

static void apply_to(struct node *n, const struct doubt *d, const struct meta_topic *t, uint32_t index)
{
    if (!reconcile_is_ours(n, t, index))
        return;
    struct held_part *x = &reconcile_topic(n, t)->parts[index];
    if (d->kind == DOUBT_AT) {
        x->pin = place_of(n, &d->dir);
        x->pin_stored = true;
    } else if (version_partition(n->m) < 1 && d->kind != DOUBT_GIVE_UP) {
        // This metadata.version cannot express a doubt. A replica that waits for a stray is stored as unsynced.
        x->lost_its_id |= d->kind == DOUBT_SHORT || d->kind == DOUBT_UNSYNCED;
    } else if (d->kind == DOUBT_PARTIAL) {
        apply_partial(n, d, t, index, x);
    } else if (concerns(n, d, &t->partitions[index], x)) {
        x->is_short |= d->kind == DOUBT_SHORT;
        x->given_up |= d->kind == DOUBT_GIVE_UP;
        x->unsynced |= d->kind == DOUBT_UNSYNCED && flag_counts(n, t, index);
    }
}

// Applies an entry to each replica that it names.
static void apply(struct node *n, const struct meta_image *img, const struct doubt *d)
{
    if (!sl_uuid_is_zero(&d->topic_id))
        apply_to(n, d, meta_find_topic_id(img, &d->topic_id), (uint32_t)d->partition);
    else if (d->topic)
        apply_to(n, d, meta_find_topic(img, d->topic, strlen(d->topic)), (uint32_t)d->partition);
    else
        for (uint32_t i = 0; i < img->topics_n; i++)
            for (uint32_t k = 0; k < img->topics[i]->partitions_n; k++)
                apply_to(n, d, img->topics[i], k);
}

void identity_apply_notes(struct node *n, const struct meta_image *img)
{
    struct identity *k = &n->identity;
    k->changed |= k->noted.n > 0;
    for (uint32_t i = 0; i < k->noted.n; i++)
        if (k->noted.v[i].kind != DOUBT_AT)
            apply(n, img, &k->noted.v[i]);
    doubts_free(&k->noted);
}

// A stray without a topic id may be from an earlier topic of that name, so it counts only if this replica's log is missing. A stray with
// the id counts unless a later log has gone missing, as after a replacement, and other replicas may have more.
bool identity_await_stray(struct node *n, const struct meta_topic *t, uint32_t index, bool has_id)
{
    if (!reconcile_is_ours(n, t, index) || SL_CANARY(ONLY_COPY_SET_ASIDE))
        return false;
    const struct meta_partition *p = &t->partitions[index];
    struct held_part *x = &reconcile_topic(n, t)->parts[index];
    int named = named_dir(n->m, named_id(n, p, x));
    bool waits = sl_uuid_eq(named_id(n, p, x), &STRAY_DIR);
    bool may_be_only = is_needed(n, p) && (has_id || x->is_short);
    // Without directories in the metadata, no log counts as short.
    if ((has_id && x->is_short) || version_partition(n->m) < 1)
        may_be_only = is_only_original(n, p) && (has_id || x->lost_its_id);
    if (x->copies || x->given_up || p->leader != NO_LEADER ||
        (!waits && (!may_be_only || named == NAMED_MISSING || named == NAMED_LOST)))
        return false;
    x->pin = place_of(n, &STRAY_DIR);
    x->lost_its_id |= !has_id;
    // If the stray is put back, eligible replicas that may be complete are elected first.
    x->unsynced = n->identity.changed = true;
    return true;
}

// ---- before the registration ------------------------------------------------------------------------------
// Returns a directory of the last registration that is not online now, or NULL.
static const struct sl_uuid *missing_dir(const struct node *n, const struct meta_broker *registered)
{
    for (uint32_t i = 0; registered && i < registered->dirs_n; i++)
        if (named_dir(n->m, &registered->dirs[i]) == NAMED_MISSING)
            return &registered->dirs[i];
    return NULL;
}

// Turns the file's `at` entries into pins. They are out of date, and dropped, if another run has registered since they were written.
static void take_pins(struct node *n, const struct meta_broker *registered)
{
    struct doubts *noted = &n->identity.noted, rest = {0};
    bool current = registered && (sl_uuid_eq(&registered->incarnation, &n->self.id) ||
                                  incarnation_descends(&n->self.id, &registered->incarnation));
    for (uint32_t i = 0; i < noted->n; i++) {
        if (noted->v[i].kind != DOUBT_AT)
            doubts_add(&rest, &noted->v[i]);
        else if (current)
            apply(n, &n->m->image->pub, &noted->v[i]);
    }
    n->identity.changed |= rest.n != noted->n;
    doubts_free(noted);
    *noted = rest;
}

// Returns whether the replica may be reported as lost. A replica that is not where the metadata says may have been moved to the directory
// `missing`. The new registration is about to drop that directory, so the replica is pinned to it.
static bool review(struct node *n, const struct meta_topic *t, uint32_t index, const struct sl_uuid *missing)
{
    const struct meta_partition *p = &t->partitions[index];
    struct held_part *x = &reconcile_topic(n, t)->parts[index];
    const struct sl_uuid *id = named_id(n, p, x);
    int named = named_dir(n->m, id);
    bool displaced = named >= 0 ? !(x->copies >> named & 1) : dir_is(id, DIR_MIGRATING) && !x->copies;
    if (displaced && missing && is_needed(n, p) && !SL_CANARY(MOVED_IS_NEW)) {
        x->pin = place_of(n, missing);
        x->pin_stored = n->identity.changed = true;
        return true;
    }
    if (meta_dir_is_unsynced(&p->directory) || sl_uuid_eq(&p->directory, &STRAY_DIR) || gap_is_loss(t, x))
        return true;
    if (named == NAMED_MISSING)
        return !dirs_missing(n->m) || x->pin;
    return x->pin || named == NAMED_LOST || (displaced && x->copies) || predates_assignment(n, t, p, x);
}

bool identity_before_registration(struct node *n, const struct meta_broker *registered)
{
    const struct meta_image *img = &n->m->image->pub;
    const struct sl_uuid *missing = missing_dir(n, registered);
    bool in_doubt = false;
    if (n->identity.reviewed)
        return false;
    n->identity.reviewed = true;
    take_pins(n, registered);
    // A metadata.version without directories cannot report one replica as LOST, so the whole broker counts as having lost records.
    for (uint32_t i = 0; i < n->identity.noted.n; i++)
        n->self.whole &= version_partition(n->m) >= 1 || n->identity.noted.v[i].kind != DOUBT_SHORT;
    if (SL_CANARY(CACHING_LOSES_BROKER) && n->identity.noted.n)
        n->self.whole = false;
    for (uint32_t i = 0; i < img->topics_n; i++)
        for (uint32_t k = 0; k < img->topics[i]->partitions_n; k++)
            if (reconcile_is_ours(n, img->topics[i], k))
                in_doubt |= review(n, img->topics[i], k, missing);
    (void)identity_store(n);
    return in_doubt || (n->identity.noted.n && !SL_CANARY(UNSYNCED_ONLY_IF_IN_SYNC));
}

// ---- with each image --------------------------------------------------------------------------------------
static uint32_t online_dirs(const struct meta *m)
{
    uint32_t bits = 0;
    for (uint32_t i = 0; i < m->id.dirs_n; i++)
        bits |= (uint32_t)m->id.dirs[i].online << i;
    return bits;
}

static bool has_named_copy(const struct replica_facts *f)
{
    return f->named >= 0 && f->copies >> f->named & 1;
}

static struct replica_facts facts_of(const struct node *n, const struct meta_partition *p,
                                     const struct held_part *x)
{
    int32_t self = n->m->id.node_id;
    struct replica_facts f = {.named = named_dir(n->m, named_id(n, p, x)),
                              .copies = x->copies & online_dirs(n->m),
                              .dir_offline =
                                  dirs_missing(n->m) > 0 && !sl_uuid_eq(named_id(n, p, x), &STRAY_DIR),
                              .is_short = x->is_short,
                              .unsynced = x->unsynced,
                              .marked = stands_for(&p->directory, named_id(n, p, x)),
                              .given_up = x->given_up,
                              .caught_up = x->caught_up,
                              .has_leader = p->leader != NO_LEADER && p->leader != self,
                              .sole = p->replicas_n == 1,
                              .only_original = is_only_original(n, p),
                              .electable = is_electable(n, p),
                              .in_sync = meta_ids_have(p->isr, p->isr_n, self),
                              .led_last = led_last(n, p)};
    // A copy in an offline directory must not be created again elsewhere.
    if (!f.copies && f.named == NAMED_NOTHING)
        f.copies = x->copies;
    f.longest = f.copies >> x->dir & 1 || !f.copies ? x->dir : __builtin_ctz(f.copies);
    return f;
}

// Returns whether the replica at that index may have all records. A broker that is back without the replica's disk is not waited for.
static bool may_be_complete(const struct node *n, const struct meta_partition *p, uint32_t replica)
{
    const struct meta_broker *b = meta_find_broker(&n->m->image->pub, p->replicas[replica]);
    return !meta_dir_is_lost(&p->directories[replica]) && b &&
           (b->fenced || meta_dir_online(b, &p->directories[replica]));
}

// Returns how many marked replicas are to resume before this one: the last known leader first, then in the order of the replicas. Returns
// -1 if an electable replica may be complete, so that none is to resume.
static int place_in_line(const struct node *n, const struct meta_partition *p)
{
    int ahead = 0;
    bool passed_self = false;
    for (uint32_t i = 0; i < p->replicas_n; i++) {
        int32_t id = p->replicas[i];
        passed_self |= id == n->m->id.node_id;
        if (id == n->m->id.node_id ||
            (!meta_ids_have(p->isr, p->isr_n, id) && !meta_ids_have(p->elr, p->elr_n, id)))
            continue;
        if (may_be_complete(n, p, i) && !SL_CANARY(UNSYNCED_RESUMES_EARLY))
            return -1;
        bool precedes =
            meta_ids_have(p->last_known_elr, p->last_known_elr_n, id) || (!passed_self && !led_last(n, p));
        ahead += precedes && meta_dir_is_unsynced(&p->directories[i]);
    }
    return ahead;
}

// Counts the replicas whose broker is unfenced.
static uint8_t serving_replicas(const struct node *n, const struct meta_partition *p)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < p->replicas_n; i++) {
        const struct meta_broker *b = meta_find_broker(&n->m->image->pub, p->replicas[i]);
        count += b && !b->fenced;
    }
    return (uint8_t)SL_MIN(count, (uint32_t)UINT8_MAX);
}

// Returns whether this marked replica may resume, in a partition where no electable replica is known to be complete. Sluice's controller
// elects the longest of the marked logs within a session timeout. Other controllers do not, so the replicas take turns, one session
// timeout apart. All count from the last return of a replica, which they see together; otherwise two turns could coincide. A broker that
// has lost the controller cannot know that nobody has resumed, so its count begins again.
static bool is_its_turn(const struct node *n, const struct meta_partition *p, const struct replica_facts *f,
                        struct held_part *x)
{
    int ahead = f->marked && f->named >= 0 && p->leader == NO_LEADER ? place_in_line(n, p) : -1;
    uint8_t serving = ahead < 0 ? 0 : serving_replicas(n, p);
    bool one_returned = serving > x->serving && !SL_CANARY(TURNS_IGNORE_RETURN);
    x->serving = serving;
    bool was_cut_off = !contact_has_lasted(n, x->in_line_since) && !SL_CANARY(TURN_WHILE_CUT_OFF);
    if (ahead < 0 || !x->in_line_since || one_returned || was_cut_off)
        x->in_line_since = ahead < 0 ? 0 : reactor_now(n->m->r);
    return ahead >= 0 && node_past(n, x->in_line_since + (uint64_t)(ahead + 1) * node_session_ns(n)) &&
           !SL_CANARY(UNSYNCED_NEVER_RESUMES);
}

// Updates `unsynced`, and so its entry in sluice.doubt. The entry is not needed while the metadata shows the mark or LOST. It is needed
// again if the mark goes while the log may still be incomplete: the replica is assigned to a missing directory, or it has resumed and
// another replica was elected.
static void keep_unsynced(struct node *n, const struct meta_partition *p, struct replica_facts *f,
                          struct held_part *x)
{
    bool is_beaten = f->has_leader && f->electable && !f->in_sync && !f->caught_up;
    x->resumed &= p->leader == NO_LEADER || (is_beaten && !SL_CANARY(RESUMED_STAYS_ELIGIBLE));
    if (f->marked || f->named == NAMED_LOST)
        f->unsynced = false;
    else if (meta_dir_is_unsynced(&p->directory) || (x->resumed && is_beaten))
        f->unsynced = true;
    n->identity.changed |= x->unsynced != f->unsynced;
    x->unsynced = f->unsynced;
}

static void log_verdict(struct node *n, const struct meta_topic *t, uint32_t index, const struct held_part *x,
                        const struct replica_facts *f, enum verdict_action action)
{
    char id[SL_UUID_TEXT_LEN + 1];
    bool loses = f->sole && (f->is_short || f->named == NAMED_MISSING);
    if ((x->judged && action == x->action) || action == VERDICT_CATCH_UP ||
        (action == VERDICT_SERVE && !loses) || n->identity.logged++ >= LOGGED_MAX)
        return;
    sl_uuid_to_text(named_id(n, &t->partitions[index], x), id);
    if (action == VERDICT_WAIT)
        sl_log(SL_ERROR, "node",
               "replica is offline until its log directory returns partition=%s-%u directory.id=%s; to give "
               "that copy up, stop the node and run `sluice log give-up %s %s-%u`",
               t->name, index, id, n->m->dir, t->name, index);
    else if (action == VERDICT_REPORT_LOST && f->unsynced && !f->is_short)
        sl_log(SL_INFO, "node", "replica may have lost cached records, and has to catch up partition=%s-%u",
               t->name, index);
    else if (action == VERDICT_REPORT_LOST)
        sl_log(SL_WARN, "node", "replica may have lost records, and has to catch up partition=%s-%u", t->name,
               index);
    else
        sl_log(SL_ERROR, "node",
               "the only replica may have lost records, and continues with what is left partition=%s-%u",
               t->name, index);
}

// Returns whether the copy is a compacted log of unknown history. It may have missed tombstones and transaction markers that no other
// replica has any more.
static bool is_unusable(const struct meta_topic *t, const struct held_part *x, const struct replica_facts *f)
{
    bool own = x->own_history || has_named_copy(f);
    return f->copies && !own && f->has_leader && t->config->cleanup_policy & CFG_CLEANUP_COMPACT &&
           !SL_CANARY(STALE_COPY_REJOINS);
}

// Drops the replica's doubts and its pin.
static void forget(struct node *n, struct held_part *x)
{
    n->identity.changed |=
        x->is_short || x->unsynced || x->given_up || x->partial || (x->pin && x->pin_stored);
    x->is_short = x->unsynced = x->given_up = x->pin_stored = x->moved_back = x->caught_up = false;
    x->pin = x->partial = PLACE_NONE;
}

void identity_forget(struct node *n, struct held_part *x)
{
    forget(n, x);
    *x = (struct held_part){0};
}

// An assignment of an earlier run may still reach the controller, so a replica that waits is pinned to its directory.
static void wait_for_directory(struct node *n, const struct meta_partition *p, struct held_part *x)
{
    if (!x->pin && !dir_is(&p->directory, DIR_LOST))
        x->pin = place_of(n, &p->directory);
    // The metadata now shows that the log is missing. If it stayed short, it could not lead when it is put back.
    if (x->lost_its_id && x->is_short && sl_uuid_eq(&p->directory, &STRAY_DIR)) {
        x->is_short = false;
        n->identity.changed = true;
    }
    if (x->pin_stored && sl_uuid_eq(&p->directory, &n->identity.places[x->pin])) {
        x->pin_stored = false;
        n->identity.changed = true;
    }
}

// Drops the doubts of a replica that serves, but only once the metadata names the log's directory. Until then a restart has to find the
// same entries, to come to the same verdict.
static void keep_serving(struct node *n, const struct meta_partition *p, struct held_part *x)
{
    const struct sl_uuid *own = &n->m->id.dirs[x->dir].id;
    if (!x->moved_back && !(x->partial && p->leader == NO_LEADER) &&
        (sl_uuid_eq(&p->directory, own) || version_partition(n->m) < 1))
        forget(n, x);
}

static uint8_t place_of_mark(struct node *n, int dir)
{
    struct sl_uuid id = meta_dir_unsynced(&n->m->id.dirs[dir].id);
    return place_of(n, &id);
}

// Computes the verdict, stores it in `x`, and returns what has to happen to the copies on the disks.
static struct identity_plan judge_anew(struct node *n, const struct meta_topic *t, uint32_t index,
                                       struct held_part *x)
{
    const struct meta_partition *p = &t->partitions[index];
    // The replica may have been reassigned away and back, so its pin is out of date.
    if (x->pin && !is_needed(n, p) && x->judged) {
        n->identity.changed |= x->pin_stored;
        x->pin = PLACE_NONE;
        x->pin_stored = false;
    }
    if (gap_is_loss(t, x)) {
        sl_log(SL_WARN, "node", "records are missing partition=%s-%u finding=gap", t->name, index);
        reactor_count(n->m->r, METRIC_LOGS_INCOMPLETE, 1);
        apply_partial(n, &(struct doubt){.kind = DOUBT_PARTIAL, .dir = n->identity.places[x->gap]}, t, index,
                      x);
    }
    x->gap = PLACE_NONE;
    struct replica_facts f = facts_of(n, p, x);
    bool is_replaced =
        f.has_leader && f.copies && x->partial == PLACE_FIRST_DIR + f.longest && f.named != NAMED_NOTHING;
    f.is_short = x->is_short |= is_replaced;
    // A topic that allows unclean elections prefers any leader to waiting, so whatever this node has competes in the election.
    f.given_up |= t->config->unclean_leader_election_enable && !f.only_original && !f.dir_offline;
    keep_unsynced(n, p, &f, x);
    f.resumes = is_its_turn(n, p, &f, x);
    struct verdict v = verdict_of(&f);
    struct identity_plan plan = {.dir = v.dir};
    log_verdict(n, t, index, x, &f, v.action);
    if (v.action != VERDICT_WAIT && !v.marks && (v.action != VERDICT_SERVE || f.named == NAMED_LOST)) {
        plan.set_aside = is_unusable(t, x, &f) || is_replaced;
        n->identity.changed |= plan.set_aside && x->partial;
        x->partial = plan.set_aside ? PLACE_NONE : x->partial;
        plan.dir = plan.set_aside ? VERDICT_ANY_DIR : plan.dir;
        x->own_history |= f.has_leader || has_named_copy(&f);
        x->dir = has_named_copy(&f) ? (uint8_t)f.named : x->dir;
    }
    x->judged = true;
    x->action = (uint8_t)v.action;
    x->mark = v.marks ? place_of_mark(n, v.dir) : PLACE_NONE;
    x->resumed |= v.marks && v.action == VERDICT_SERVE && p->leader == NO_LEADER && is_needed(n, p);
    x->forced |= f.named == NAMED_LOST && v.action == VERDICT_SERVE && p->leader == NO_LEADER &&
                 f.electable && !f.sole;
    if (v.action == VERDICT_WAIT)
        wait_for_directory(n, p, x);
    // Once the metadata shows LOST or the mark, sluice.doubt need not keep the loss.
    if ((f.named == NAMED_LOST || (f.marked && v.marks)) && (x->is_short || x->pin)) {
        x->is_short = x->pin_stored = false;
        x->pin = PLACE_NONE;
        n->identity.changed = true;
    }
    return plan;
}

// A `forced` replica has left LOST without catching up, so that the partition gets a leader. If another replica was elected, this one
// must not stay in the ELR, and is reported as lost again.
static void end_forcing(struct node *n, const struct meta_partition *p, struct held_part *x)
{
    if (!x->forced || p->leader == NO_LEADER || dir_is(&p->directory, DIR_LOST) ||
        SL_CANARY(GIVEN_UP_STAYS_ELIGIBLE))
        return;
    x->forced = false;
    if (!meta_ids_have(p->elr, p->elr_n, n->m->id.node_id))
        return;
    x->is_short = n->identity.changed = true;
    x->judged = false;
}

struct identity_plan identity_judge(struct node *n, const struct meta_topic *t, uint32_t index,
                                    struct held_part *x)
{
    const struct meta_partition *p = &t->partitions[index];
    bool discard = predates_assignment(n, t, p, x) && p->leader != NO_LEADER;
    // An electable copy belongs to this assignment. It may catch up, and be proposed for the ISR, before it leaves the ELR.
    x->fresh |= is_electable(n, p) && !SL_CANARY(ELIGIBLE_COPY_DISCARDED);
    x->fresh &= meta_ids_have(p->adding, p->adding_n, n->m->id.node_id);
    if (discard) {
        sl_log(SL_INFO, "node", "deleting a copy that may be from an earlier assignment partition=%s-%u",
               t->name, index);
        forget(n, x);
        x->judged = false;
        return (struct identity_plan){.discard = true};
    }
    end_forcing(n, p, x);
    if (x->judged && x->action == VERDICT_SERVE && x->copies && !x->resumed && !x->partial) {
        keep_serving(n, p, x);
        return (struct identity_plan){.dir = x->dir};
    }
    return judge_anew(n, t, index, x);
}

void identity_log_chosen(struct node *n, const struct meta_partition *p, struct held_part *x)
{
    if (x->action != VERDICT_SERVE)
        return;
    if (x->pin && x->pin != PLACE_FIRST_DIR + x->dir) {
        x->pin = (uint8_t)(PLACE_FIRST_DIR + x->dir);
        n->identity.changed |= x->pin_stored;
    }
    keep_serving(n, p, x);
}

uint8_t identity_wanted_place(const struct held_part *x)
{
    if (!x->judged)
        return PLACE_NONE;
    if (x->action == VERDICT_SERVE)
        return x->copies ? (uint8_t)(PLACE_FIRST_DIR + x->dir) : PLACE_NONE;
    return x->action == VERDICT_WAIT ? x->pin : x->mark ? x->mark : PLACE_LOST;
}

bool identity_repeats(const struct meta_partition *p, const struct held_part *x)
{
    return x->resumed && x->action == VERDICT_SERVE && p->leader == NO_LEADER;
}

// ---- at runtime -------------------------------------------------------------------------------------------
// A move between log directories has switched, or was undone (a->back). Returns -EINPROGRESS if the assignment will be sent, or -EAGAIN.
// The assignment of an undone move can still be committed, and the node may crash before it has corrected that. So the real directory is
// pinned in sluice.doubt.
int node_assign_dir(struct meta *m, const struct move_assignment *a)
{
    struct node *n = m->node;
    struct held_part *x = reconcile_find(n, &a->topic_id, (uint32_t)a->partition);
    if (!x || x->dir != a->from || !x->judged || x->action != VERDICT_SERVE || x->copies != 1u << a->from)
        return -EAGAIN;
    forget(n, x);
    x->dir = (uint8_t)a->to;
    x->copies = 1u << a->to;
    if (a->back && !SL_CANARY(UNDONE_MOVE_FORGOTTEN)) {
        x->pin = (uint8_t)(PLACE_FIRST_DIR + a->to);
        x->pin_stored = x->moved_back = n->identity.changed = true;
    }
    int rc = identity_store(n) ? -EINPROGRESS : -EAGAIN;
    n->misplaced = true;
    fiber_cond_broadcast(&n->changed);
    return rc;
}

void identity_caught_up(struct node *n, const struct node_doubt *d)
{
    const struct meta_topic *t = meta_find_topic_id(&n->m->image->pub, &d->topic_id);
    struct held_part *x = reconcile_find(n, &d->topic_id, (uint32_t)d->partition);
    if (!t || !x || x->action != VERDICT_CATCH_UP ||
        t->partitions[d->partition].partition_epoch != d->partition_epoch)
        return;
    x->caught_up = true;
    reconcile_topic(n, t)->caught_up = true;
    loader_republish(n);
}

static bool may_lack_records(const struct node *n)
{
    for (uint32_t i = 0; i < n->identity.noted.n; i++)
        if (n->identity.noted.v[i].kind == DOUBT_SHORT || n->identity.noted.v[i].kind == DOUBT_UNSYNCED)
            return true;
    for (const struct held *h = n->held; h; h = h->hh.next)
        for (const struct held_part *x = h->parts; x < h->parts + h->parts_n; x++)
            if (x->is_short || x->unsynced ||
                (x->judged && (x->action == VERDICT_REPORT_LOST || x->action == VERDICT_CATCH_UP)))
                return true;
    return false;
}

// Returns the broker epoch to record for a clean shutdown, or -1 if a replica may lack records. Kafka does not read sluice.doubt, but
// without a clean shutdown a Kafka broker that takes over the directory leaves every ELR.
int64_t node_clean_epoch(const struct meta *m)
{
    return may_lack_records(m->node) && !SL_CANARY(DOUBT_STOPS_CLEAN) ? -1 : m->broker_epoch;
}
