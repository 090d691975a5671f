// The records that kafka-dump-log decodes. The first byte says how long the key is; the value is the rest.
#include "tools/cli/log_decode.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!size)
        return 0;
    const size_t n = SL_MIN((size_t)data[0], size - 1);
    const struct record r = {.key = record_bytes_make(data + 1, n),
                             .value = record_bytes_make(data + 1 + n, size - 1 - n)};
    for (int decoder = LOG_DECODE_OFFSETS; decoder <= LOG_DECODE_METADATA; decoder++) {
        struct sbuf key = {0}, value = {0};
        log_decode((enum log_decoder)decoder, &r, 0, &key, &value);
        SL_ASSERT(key.len || value.len);
        log_decode_control(&value, &r);
        sbuf_free(&key);
        sbuf_free(&value);
    }
    return 0;
}
