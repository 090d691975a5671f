// This benchmark measures the check of batches that were read from disk (engine/log/check.h), by batch size. The reference is
// Crc/hardware. A small segment stays in the processor's caches, and a large one comes from memory.
#include <benchmark/benchmark.h>

#include "bench/micro/check_rig.h"

namespace
{

constexpr uint32_t kPiece = 256 << 10; // batches and headers straddle these

void BatchCheck(benchmark::State &state)
{
    auto batch_bytes = static_cast<uint32_t>(state.range(0));
    uint32_t bytes = static_cast<uint32_t>(state.range(1) << 20) / batch_bytes * batch_bytes;
    check_rig *rig = check_rig_create(bytes, batch_bytes);
    for (auto _ : state)
        check_rig_run(rig, kPiece);
    check_rig_destroy(rig);
    state.SetBytesProcessed(state.iterations() * bytes);
    state.counters["cpu_per_GB"] = benchmark::Counter(
        bytes / 1e9, benchmark::Counter::kIsIterationInvariantRate | benchmark::Counter::kInvert);
}

BENCHMARK(BatchCheck)->ArgNames({"batch", "MiB"})->ArgsProduct({{170, 1100, 16000, 1000000}, {1, 128}});

} // namespace
