#include "bench/load/capacity/room.h"

#include <errno.h>
#include <math.h>

#include "bench/load/prep.h"
#include "bench/load/replay/replay.h"

static const double USABLE = 0.5; // of the free space
static const double STEP_SHARE =
    0.7; // of that, for one step; the rest is for what a broker keeps beside its logs
// Bytes beside keys and values. At a low rate each record has a batch of its own.
enum { RECORD_BYTES = 9 + BATCH_HEADER_SIZE, MARKER_BYTES = 80, COMMIT_BYTES = 250, TRANSACTION_BYTES = 600 };
enum { INTERNAL_REPLICAS = 3 };

// Of a key and a value, before compression.
static int record_size(const struct plan *p, double *bytes, char *err, size_t cap)
{
    struct prep_sizes values, keys;
    struct payloads payloads = {0};
    if (prep_parse_sizes(p->record_bytes, &values) || prep_parse_sizes(p->key_bytes, &keys))
        return sl_fail(err, cap, -EINVAL,
                       "record.bytes=%s key.bytes=%s: must be N, N-M, or N:weight,N-M:weight,... up to 16m",
                       p->record_bytes, p->key_bytes);
    int rc =
        p->payload_file[0] ? payloads_read(&payloads, p->payload_file, p->payload_delimiter, err, cap) : 0;
    if (!rc && payloads.n)
        values.mean = (double)payloads.bytes / payloads.n + PREP_STAMP_SIZE + sizeof(PREP_STAMP_HEADER);
    payloads_free(&payloads);
    *bytes = values.mean + keys.mean;
    return rc;
}

int room_init(struct room *r, const struct target *first, const struct plan *plan,
              const struct replay *replay, char *err, size_t cap)
{
    *r = (struct room){.first = *first};
    r->bounded = plan->ramp_kept_bytes && (double)plan->ramp_kept_bytes <= room_broker_bytes(r);
    if (replay) {
        r->bytes = replay_bytes(replay, plan, 1) / plan->scale;
        r->partition_bytes = replay_partition_bytes(replay, plan, 1) / plan->scale;
        return 0;
    }
    double size = 0, internal = fmin(first->brokers, INTERNAL_REPLICAS);
    int rc = record_size(plan, &size, err, cap);
    double one = size + RECORD_BYTES;
    if (plan->transactors)
        one = (double)plan->txn_partitions * ((double)plan->txn_records * one + MARKER_BYTES);
    if (plan->committers)
        one = COMMIT_BYTES;
    r->bytes = one * (plan->committers ? internal : (double)plan->replication) +
               (plan->transactors ? TRANSACTION_BYTES * internal : 0);
    double partitions = (double)(plan->topics * SL_MIN(plan->partitions, plan->keys));
    r->partition_bytes = one / (plan->spread == PLAN_ZIPF ? 1 + log(partitions) / 2 : partitions);
    return rc;
}

// The disks as if only the search's share of them were free.
static struct target share_of(const struct room *r, const struct target *now)
{
    struct target t = *now;
    double sharers = 1 + r->first.neighbours;
    if (r->first.free_bytes < 0 || now->free_bytes < 0) {
        double first = r->first.free_bytes < 0 ? ROOM_ASSUMED_FREE : r->first.dir_free_bytes;
        double kept = r->written + r->deleted;
        double used = target_broker_bytes(now, kept * r->bytes, kept * r->partition_bytes);
        t.free_bytes = t.dir_free_bytes = fmax(USABLE * first / sharers - used, 0);
        return t;
    }
    t.free_bytes = fmax(now->free_bytes - (1 - USABLE) * r->first.free_bytes, 0) / sharers;
    t.dir_free_bytes = fmax(now->dir_free_bytes - (1 - USABLE) * r->first.dir_free_bytes, 0) / sharers;
    return t;
}

double room_broker_bytes(const struct room *r)
{
    return USABLE * (r->first.free_bytes < 0 ? ROOM_ASSUMED_FREE : r->first.free_bytes) /
           (1 + r->first.neighbours);
}

double room_highest_rate(const struct room *r, double seconds)
{
    if (r->bounded)
        return INFINITY;
    struct room unused = *r;
    unused.written = unused.deleted = 0;
    struct target t = share_of(&unused, &r->first);
    return STEP_SHARE / seconds *
           fmin(t.free_bytes / target_broker_bytes(&t, r->bytes, r->partition_bytes),
                t.dir_free_bytes / r->partition_bytes);
}

bool room_fits(const struct room *r, const struct target *now, double rate, double seconds)
{
    struct target t = share_of(r, now);
    if (r->bounded) // if retention keeps more than it should, the room still runs out
        return now->free_bytes < 0 || t.free_bytes > 0;
    return target_has_room(&t, rate * seconds * r->bytes, rate * seconds * r->partition_bytes);
}
