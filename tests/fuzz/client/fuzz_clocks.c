// Whatever sluice.clock and another node's report hold, no sum overflows, and expiry does not pass the wall clock.
#include "engine/base/bytes.h"
#include "engine/base/crc32c.h"
#include "engine/base/steady_clock.h"
#include "engine/client/node_clock.h"
#include "proto/checkup.h"

#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void take_report(struct steady_clock *c, struct kp_str text)
{
    struct kp_describe_configs_response_describe_configs_resource_result entries[] = {
        {.name = KP_STR_LIT(KP_CLOCK_WALL), .value = text},
        {.name = KP_STR_LIT(KP_CLOCK_STEADY), .value = text},
        {.name = KP_STR_LIT(KP_CLOCK_STATE), .value = text}};
    struct kp_describe_configs_response_describe_configs_result result = {.configs = entries, .configs_n = 3};
    struct node_clock k;
    if (node_clock_take(&(struct kp_describe_configs_response){.results = &result, .results_n = 1}, &k))
        steady_compare(c, &(struct clock_peer){k.steady_ms, k.wall_ms}, 1, 1);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct clock_reading now = {1000, 1800000000000};
    struct steady_clock c;
    uint8_t file[STEADY_FILE_BYTES];
    steady_init(&c, now, 60000, 86400000);
    if (steady_resume(&c, data, size) || size < sizeof(file))
        return 0;
    memcpy(file, data, sizeof(file));
    be32_store(file, crc32c(0, file + 4, sizeof(file) - 4));
    (void)steady_resume(&c, file, sizeof(file));
    take_report(&c, (struct kp_str){(const char *)data + sizeof(file), (int32_t)(size - sizeof(file))});
    steady_tick(&c, now);
    SL_ASSERT(clock_range_expiry(steady_range(&c), now) <= now.wall);
    SL_ASSERT(clock_range_stamp(steady_range(&c), now) >= now.wall);
    return 0;
}
