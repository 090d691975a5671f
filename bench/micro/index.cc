// These benchmarks measure a segment's offset index while its chunks are in memory. The reference is a binary
// search of the standard library.
#include <algorithm>
#include <cstdlib>
#include <vector>

#include <benchmark/benchmark.h>

// In C a function may have the name of a struct, as io_stat has.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wshadow"
extern "C" {
#include "engine/io/threads/threads.h"
#include "engine/log/segment/index_table.h"
}
#pragma GCC diagnostic pop

namespace
{

constexpr int64_t kInterval = 16;            // records for each entry
constexpr uint32_t kSegmentEntries = 250000; // about 1 GiB

// The cache counts its bytes in a reactor, which need not run for that.
struct Index {
    io *backend = nullptr;
    reactor_group *group = nullptr;
    index_cache cache;
    index_table table;

    Index()
    {
        io_config config = {};
        config.entries = 64;
        config.sharing = 1;
        char why[256];
        if (threads_create(&config, &backend, why, sizeof(why)))
            abort();
        group = reactor_group_create(1, &backend, 16, nullptr);
        if (!group)
            abort();
        index_cache_init(&cache, reactor_group_get(group, 0), nullptr);
        index_table_init(&table, &cache, INDEX_OF_OFFSETS);
    }

    ~Index()
    {
        index_table_clear(&table);
        reactor_group_destroy(group);
        io_destroy(backend);
    }

    void Append()
    {
        if (index_table_append(&table, {table.last.offset + kInterval, table.last.value + 4096}))
            abort();
    }
};

void IndexLookup(benchmark::State &state)
{
    Index x;
    int64_t n = state.range(0);
    uint64_t v = 1;
    for (int64_t i = 0; i < n; i++)
        x.Append();
    index_table_set_written(&x.table, x.table.count);
    for (auto _ : state) {
        v = v * 6364136223846793005u + 1442695040888963407u;
        index_search q = {};
        q.by = INDEX_BY_OFFSET;
        q.key = static_cast<int64_t>((v >> 33) % static_cast<uint64_t>(n * kInterval));
        if (!index_table_peek(&x.table, &q) || q.found.offset != q.key - q.key % kInterval)
            abort();
    }
}
BENCHMARK(IndexLookup)->Arg(100)->Arg(10000)->Arg(kSegmentEntries);

void IndexUpperBound(benchmark::State &state)
{
    std::vector<std::pair<uint32_t, uint32_t>> x;
    int64_t n = state.range(0);
    uint64_t v = 1;
    for (int64_t i = 1; i <= n; i++)
        x.emplace_back(static_cast<uint32_t>(i * kInterval), static_cast<uint32_t>(i * 4096));
    for (auto _ : state) {
        v = v * 6364136223846793005u + 1442695040888963407u;
        uint32_t target = static_cast<uint32_t>((v >> 33) % static_cast<uint64_t>(n * kInterval));
        benchmark::DoNotOptimize(std::upper_bound(x.begin(), x.end(), std::make_pair(target, UINT32_MAX)));
    }
}
BENCHMARK(IndexUpperBound)->Arg(100)->Arg(10000)->Arg(kSegmentEntries);

void IndexAppend(benchmark::State &state)
{
    Index x;
    for (auto _ : state) {
        if (x.table.count == kSegmentEntries)
            index_table_clear(&x.table);
        x.Append();
    }
}
BENCHMARK(IndexAppend);

} // namespace
