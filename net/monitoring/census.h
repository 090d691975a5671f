// The census notes who is connected and what they send, for DescribeActivity. All on the connection's reactor.
#ifndef SLUICE_NET_MONITORING_CENSUS_H
#define SLUICE_NET_MONITORING_CENSUS_H

#include "engine/base/slow.h"
#include "engine/base/uuid.h"

enum { CENSUS_ROWS = 4096, CENSUS_CLOSED = 32 }; // open connections of all services; closed ones of each

enum census_kind { CENSUS_PRODUCE, CENSUS_FETCH, CENSUS_LOOKUP, CENSUS_GREETING, CENSUS_OTHER, CENSUS_KINDS };

// What a connection's requests told. Text is the client's, cut short.
struct census_seen {
    uint64_t requests[CENSUS_KINDS];
    char client[SLOW_CLIENT], software[56];
    bool follower;        // its last Fetch was a follower's
    bool counted;         // in health.clients
    bool api_versions_v0; // it has sent that version
    bool refused;         // its authentication has failed, or it tried to do without
};
struct census_row {
    struct census_seen seen;
    char user[64], peer[48];
    const char *listener; // the configuration's
    uint64_t active;      // ns, monotonic
    bool open, throttled;
    bool authenticated; // or the listener has no authentication
    bool internal;      // of another node, a console or a schema registry
};
// What a request has moved.
struct census_moved {
    struct sl_uuid topic; // of its latest partitions, whose bytes are not counted yet
    uint32_t in, out;
    uint32_t batches, records;         // that those partitions have accepted
    uint32_t all_batches, all_records; // and all of its partitions
    // The partition that names it among the slow requests: the last to be replicated, else the largest. Without one the id is zero.
    struct sl_uuid main_topic;
    int32_t main_partition;
    uint32_t main_bytes : 31;
    bool awaited : 1; // it waited for followers,
    int32_t follower; // of which this broker was the last; -1: unknown
};

struct conn;
struct req;
// Copies r->client_id, which goes with the frame, to r->client. One that does not fit ends in "...".
void census_copy_client(struct req *r);
// A request starts.
void census_request(const struct req *r);
// A request has brought or will return so many bytes of a partition's records. Call it in the turn of the response.
void census_records(struct req *r, const struct sl_uuid *topic, int32_t partition, uint32_t in, uint32_t out);
// Right after census_records: those bytes were a batch of so many records, and the partition has accepted it.
void census_batch(struct req *r, uint32_t records);
// A request is done, and still has its client id.
void census_finished(struct req *r);
void census_closed(struct conn *c);
void census_describe(const struct conn *c, struct census_row *row);

#endif
