// A recording (FILE.load) holds the sizes, counts and times of a cluster's batches, and no keys or values.
//
// The file is a series of zstd frames, so `zstd -dc` shows all that it holds. Skippable frames carry the structure, little-endian:
//
//   header   u32 0x184D2A5C | u32 20 | "SLUICELD" | u32 version (2; 1 lacks the topics' sync settings) | u64 bytes of the file
//   block    u32 0x184D2A5D | u32 12 | u32 compressed bytes | u32 plain bytes | u32 CRC-32C of the compressed bytes | a zstd frame
//
// The first block is the description: the fields of struct recording as unsigned varints, in the order of description.c. The
// others hold the events in the order of time, as unsigned varints:
//
//   event    microseconds since the block's previous event, or since the start | stream | kind + 4 * more + 8 * codec
//            and for a batch: | records | bytes
//
// An open recording is constant, and any thread may read it through a cursor of its own. All calls block.
#ifndef SLUICE_BENCH_LOAD_RECORDING_RECORDING_H
#define SLUICE_BENCH_LOAD_RECORDING_RECORDING_H

#include "engine/base/arena.h"

enum {
    RECORDING_TOPICS_MAX = 10000,
    RECORDING_PARTITIONS_MAX = 100000, // of all topics
    RECORDING_IDS_MAX = 10000,         // producers with an id; each topic can have one more, without
    RECORDING_STREAMS_MAX = 1000000,
    RECORDING_GROUPS_MAX = 1000,
    RECORDING_MEMBERS_MAX = 10000, // of one group
    RECORDING_BROKERS_MAX = 10000,
    RECORDING_REPLICAS_MAX = 16,
    RECORDING_NAME_MAX = 255,
    RECORDING_BATCH_MAX = 64 << 20,  // bytes
    RECORDING_RECORDS_MAX = 1 << 22, // of one batch
    RECORDING_HEADERS_MAX = 1000,    // of one record
    RECORDING_RATIO_MAX = 100000,    // per cent
    RECORDING_LENGTH_MAX = 86400000, // ms
    RECORDING_EVENTS_MAX = 2000000000,
    RECORDING_BLOCK = 32 << 10, // plain bytes of a block of events
};

enum { RECORDING_DELETE = 1, RECORDING_COMPACT = 2 };

struct recording_topic {
    const char *name; // "" without --names
    uint32_t partitions, replicas;
    uint32_t first_partition; // not stored: its place in recording.partitions
    // Its settings. All are 0 if they could not be read.
    uint32_t min_isr;
    uint32_t policy;                   // RECORDING_DELETE, RECORDING_COMPACT or both
    uint32_t compression;              // 0: producer; else 1 + the codec
    uint32_t write_caching;            // 1: it is true
    uint64_t flush_messages, flush_ms; // 0: not set; else 1 + the value
    // Means of a sample of its records.
    uint32_t key_bytes, value_bytes, headers, header_bytes;
    uint32_t ratio;   // plain bytes for 100 stored ones, of its compressed batches
    uint32_t repeats; // of 1,000 records, those with the key of an earlier one; compacted topics only
};

struct recording_partition {
    uint32_t topic;   // not stored
    uint32_t broker;  // its leader, counted from 0
    uint32_t skipped; // 1: it was left out, to keep within the recorder's rate
};

enum {
    RECORDING_HAS_ID = 1, // otherwise it stands for all producers of one topic that have none
    RECORDING_TRANSACTIONAL = 2,
    RECORDING_BUMPS_EPOCH = 4, // transaction.version 2
    RECORDING_SINGLE = 8,      // each batch is a request of its own, as with librdkafka
};

// The batches of one producer for one partition.
struct recording_stream {
    uint32_t producer, partition;
};

struct recording_group {
    const char *name; // "" without --names
    uint32_t members;
    uint32_t kip848;    // 1: the consumer protocol; 0: classic
    uint32_t commit_ms; // between two changes of its offsets; 0: too few were seen
    uint32_t *topics;   // ascending
    uint32_t topics_n;
};

struct recording {
    uint64_t cluster;  // recording_cluster_hash of the source
    uint64_t start_ms; // since the epoch
    uint64_t events;
    uint64_t offsets,
        missed; // that the recorded partitions advanced by; of those, without a record in the file
    uint32_t length_ms;
    uint32_t brokers;
    uint32_t past;          // 1: it was read with --from
    uint32_t trimmed;       // partitions whose log began after the start
    uint64_t retimed;       // batches whose timestamps were not usable
    uint64_t folded;        // batches whose producer ids were beyond the limits, and count as without one
    uint32_t groups_unseen; // 1: some groups could not be listed or described, or were beyond the limit
    struct recording_topic *topics;
    struct recording_partition *partitions; // by topic, then index
    uint32_t *producers;                    // their RECORDING_* flags
    struct recording_stream *streams;
    struct recording_group *groups;
    uint32_t topics_n, partitions_n, producers_n, streams_n, groups_n;
    struct arena arena; // owns the arrays and names
    // Of an open file.
    int fd;
    struct recording_block {
        uint64_t position, first_us;
    } * blocks;
    uint32_t blocks_n, blocks_cap;
};

enum recording_kind { RECORDING_BATCH, RECORDING_COMMIT, RECORDING_ABORT };

struct recording_event {
    uint64_t time_us; // since the start, below the length
    uint32_t stream;  // of a commit or abort: any stream of its producer
    enum recording_kind kind;
    bool more; // the next event is a batch that its producer sent at the same time
    uint8_t codec;
    uint32_t records, bytes; // bytes: as stored, with the header
};

// An empty recording, for a recorder to fill. recording_free ends it, and closes its file.
struct recording *recording_new(void);
void recording_free(struct recording *r);

// Never 0, except for a cluster without an id.
uint64_t recording_cluster_hash(const char *id, size_t n);

// The topic's compression.type. Static storage.
const char *recording_compression_name(const struct recording_topic *t);

// Whether records are missing: more than 1 % of the offsets, or the start of a log.
bool recording_is_incomplete(const struct recording *r);

// ---- reading --------------------------------------------------------------------------------------------------------
// Whether `path` is meant to be a recording and not a workload: a regular file that begins as one, or is named *.load and is no text.
bool recording_is_meant(const char *path);

// Checks the whole file, in constant memory. NULL, with the reason in `err`, if it is unreadable, damaged, beyond the limits or of a
// newer version. recording_read takes over `fd` in either case.
struct recording *recording_open(const char *path, char *err, size_t cap);
struct recording *recording_read(int fd, char *err, size_t cap);

struct recording_cursor {
    const struct recording *file;
    uint32_t block; // the next one to read
    uint32_t at, size;
    uint64_t time_us, from_us;
    uint8_t plain[RECORDING_BLOCK];
};

// Places the cursor before the first event that is not earlier than `from_us`.
void recording_seek(struct recording_cursor *c, const struct recording *r, uint64_t from_us);

// 1 and the event; 0 at the end; -EBADMSG or -EIO if the file has changed or failed since it was opened.
int recording_next(struct recording_cursor *c, struct recording_event *out);

// ---- writing --------------------------------------------------------------------------------------------------------
struct recording_writer {
    int fd, rc;
    uint64_t position, time_us;
    uint32_t size;
    uint8_t plain[RECORDING_BLOCK];
};

// Writes the description into the empty file `fd`, which stays the caller's. Exactly r->events events must follow, in the order of
// time. recording_write_end returns 0, or the first -errno of any of these calls.
void recording_write_begin(struct recording_writer *w, const struct recording *r, int fd);
void recording_write(struct recording_writer *w, const struct recording_event *e);
int recording_write_end(struct recording_writer *w);

#endif
