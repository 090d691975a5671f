// A standalone broker records in its metadata log which log directory has each partition. It appends such records:
//   - when a partition is created, if more than one directory is usable;
//   - at startup, if recovery has found a partition in another directory, or has found it lost;
//   - when a directory goes offline: its partitions lose their leader, and the broker's registration loses the directory;
//   - when a partition is moved. That record is the one durable step that decides the move (S15).
//
// Kafka's controller leaves a new partition UNASSIGNED, and the broker reports its choice later. This broker has both roles, so it
// appends the same records together.
//
// If the records for an offline directory cannot be appended, as on a full disk, a timer tries again. A move whose record fails gets an
// error.
#include "engine/meta/standalone/standalone_private.h"

#include "engine/base/must.h"
#include "engine/base/vec.h"
#include "engine/shard/background/move.h"
#include "proto/gen/broker_registration_change_record.h"
#include "proto/gen/partition_change_record.h"

#include <errno.h>

static const uint64_t RETRY_NS = 1000ull * 1000 * 1000;

// Adds the record that assigns the partition's only replica to the directory with index `dir`, or to LOST if that is negative.
static void add_directory(struct meta *m, struct recs *rs, const struct sl_uuid *topic, int32_t partition,
                          int dir)
{
    struct kp_partition_change_record r;
    struct sl_uuid id = dir < 0 ? sl_uuid_make(0, DIR_LOST) : m->id.dirs[dir].id;
    kp_partition_change_record_init(&r);
    r.partition_id = partition;
    r.topic_id = *topic;
    r.directories = &id;
    r.directories_n = 1;
    recs_add(rs, REC_PARTITION_CHANGE, version_partition(m), &r);
}

void dirs_add_choice(struct meta *m, struct recs *rs, struct placing *pl, const struct sl_uuid *topic,
                     struct kp_str name, int32_t partition)
{
    if (dirs_usable_count(m) < 2)
        return;
    add_directory(m, rs, topic, partition, dirs_place(m, pl, name, partition));
}

// ---- a start ------------------------------------------------------------------------------------------------
int meta_dir_for(struct meta *m, const struct meta_partition *p, bool anywhere)
{
    int dir = dirs_of(m, p);
    if (dir < 0 ? !anywhere : meta_names_dir(p))
        return dir;
    if (!m->standalone->boot_counted)
        dirs_count(m, &m->standalone->boot_placing);
    m->standalone->boot_counted = true;
    return dirs_choose(m, &m->standalone->boot_placing);
}

// Notes a partition for dirs_add_found. `dir` is -1 for a lost one.
static void note_place(struct meta *m, const struct meta_topic *t, int32_t partition, int dir)
{
    if (!VEC_ROOM(m->standalone->found, m->standalone->found_n, m->standalone->found_cap))
        sl_panic("meta: out of memory for partitions that were found");
    m->standalone->found[m->standalone->found_n++] =
        (struct found_part){.topic = t->id,
                            .partition = partition,
                            .dir = dir,
                            .alone = t->partitions[partition].replicas_n == 1};
}

void dirs_note_found(struct meta *m, const struct meta_topic *t, int32_t partition, uint32_t dir)
{
    const struct meta_partition *p = &t->partitions[partition];
    if (version_partition(m) >= 1 && !sl_uuid_eq(&p->directory, &m->id.dirs[dir].id))
        note_place(m, t, partition, (int)dir);
}

void meta_lost(struct meta *m, const struct meta_topic *t, int32_t partition)
{
    note_place(m, t, partition, -1);
}

static int found_cmp(const void *a, const void *b)
{
    const struct found_part *x = a, *y = b;
    int c = sl_uuid_cmp(&x->topic, &y->topic);
    return c ? c : x->partition < y->partition ? -1 : x->partition > y->partition;
}

void dirs_add_found(struct meta *m, struct recs *rs, bool lost)
{
    if (m->standalone->found_n)
        qsort(m->standalone->found, m->standalone->found_n, sizeof(*m->standalone->found), found_cmp);
    for (uint32_t i = 0; i < m->standalone->found_n; i++) {
        const struct found_part *f = &m->standalone->found[i];
        // Partitions with several replicas are left out: the record would have to name the directories of the other brokers' replicas
        // too.
        if (f->alone && lost == (f->dir < 0))
            add_directory(m, rs, &f->topic, f->partition, f->dir);
    }
}

int dirs_at_start(struct meta *m, const struct meta_topic *t, uint32_t partition)
{
    struct found_part key = {.topic = t->id, .partition = (int32_t)partition};
    const struct found_part *f =
        m->standalone->found_n
            ? bsearch(&key, m->standalone->found, m->standalone->found_n, sizeof(key), found_cmp)
            : NULL;
    if (f)
        return f->dir >= 0 && dirs_usable(m, (uint32_t)f->dir) ? f->dir : -1;
    return dirs_of(m, &t->partitions[partition]);
}

// ---- going offline ------------------------------------------------------------------------------------------
void dirs_note_offline(struct meta *m, uint32_t dir)
{
    if (m->id.dirs[dir].online)
        m->standalone->dirs_due |= 1ull << dir;
}

// Adds a record without a leader for each partition that this broker leads in the directory.
static void add_offline(struct meta *m, struct recs *rs, const struct sl_uuid *dir)
{
    struct kp_partition_change_record r;
    for (uint32_t i = 0; i < m->sorted_n; i++)
        for (uint32_t k = 0; k < m->sorted[i]->partitions_n; k++) {
            const struct meta_partition *p = &m->sorted[i]->partitions[k];
            if (p->leader != m->id.node_id || !sl_uuid_eq(&p->directory, dir))
                continue;
            kp_partition_change_record_init(&r);
            r.partition_id = (int32_t)k;
            r.topic_id = m->sorted[i]->id;
            r.leader = NO_LEADER;
            recs_add(rs, REC_PARTITION_CHANGE, version_partition(m), &r);
        }
}

// Adds the record that limits the broker's registration to the directories that are still online.
static void add_remaining(struct meta *m, struct recs *rs)
{
    struct kp_broker_registration_change_record r;
    struct sl_uuid dirs[SHARD_DIRS_MAX];
    kp_broker_registration_change_record_init(&r);
    r.broker_id = m->id.node_id;
    r.broker_epoch = m->broker_epoch;
    r.log_dirs_n = (int32_t)dirs_online(m, dirs);
    r.log_dirs = dirs;
    recs_add(rs, REC_BROKER_REGISTRATION_CHANGE, 2, &r);
}

void dirs_offline(struct meta *m)
{
    uint64_t due = m->standalone->dirs_due;
    struct recs rs;
    m->standalone->dirs_due = 0;
    if (m->stopping)
        return;
    for (uint32_t i = 0; i < m->id.dirs_n; i++)
        if (due >> i & 1)
            m->id.dirs[i].online = false;
    recs_init(&rs);
    for (uint32_t i = 0; i < m->id.dirs_n; i++)
        if (due >> i & 1)
            add_offline(m, &rs, &m->id.dirs[i].id);
    add_remaining(m, &rs);
    int rc = meta_append(m, &rs, true);
    recs_free(&rs);
    if (rc && !m->broken) { // the append was refused, as on a full disk, and can be repeated
        m->standalone->dirs_due |= due;
        m->standalone->dirs_waiting = true;
        if (!m->standalone->reopen.armed)
            timer_set(m->r, &m->standalone->reopen, reactor_now(m->r) + RETRY_NS);
    }
    meta_publish(m);
}

// ---- moves --------------------------------------------------------------------------------------------------
// Appends and publishes the record that assigns this broker's replica to the directory a->to.
static int record(struct meta *m, const struct move_assignment *a, const struct meta_partition *p)
{
    struct kp_partition_change_record r;
    struct recs rs;
    struct sl_uuid *dirs = must_calloc(p->replicas_n, sizeof(*dirs));
    for (uint32_t i = 0; i < p->replicas_n; i++)
        dirs[i] = p->replicas[i] == m->id.node_id ? m->id.dirs[a->to].id : p->directories[i];
    kp_partition_change_record_init(&r);
    r.topic_id = a->topic_id;
    r.partition_id = a->partition;
    r.directories = dirs;
    r.directories_n = (int32_t)p->replicas_n;
    recs_init(&rs);
    recs_add(&rs, REC_PARTITION_CHANGE, version_partition(m), &r);
    free(dirs);
    int rc = meta_append(m, &rs, true);
    recs_free(&rs);
    if (!rc)
        meta_publish(m);
    return !rc ? 0 : m->broken ? -EIO : -EAGAIN;
}

int dirs_assign(struct meta *m, const struct move_assignment *a)
{
    const struct meta_topic *t = meta_find_topic_id(&m->image->pub, &a->topic_id);
    if (!t || (uint32_t)a->partition >= t->partitions_n || m->broken || !m->id.dirs[a->to].online)
        return -EAGAIN;
    const struct meta_partition *p = &t->partitions[a->partition];
    return dirs_of(m, p) == (int)a->from ? record(m, a, p) : -EAGAIN;
}
