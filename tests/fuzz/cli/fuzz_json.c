// What people hand the command line: JSON, requests in it, times, formats. The first byte chooses the message.
#include <stdlib.h>
#include <string.h>

#include "tools/cli/format.h"
#include "proto/message_json.h"
#include "tools/cli/when.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void read_message(const struct json *j, uint8_t which, struct arena *a)
{
    char err[256];
    uint32_t n;
    const struct kp_message *all = kp_message_all(&n), *m = &all[which * 7u % n];
    void *msg = arena_zalloc(a, m->struct_size);
    m->init(msg);
    if (!message_read(j, kp_message_reflect(m), msg, m->max, a, err, sizeof(err)))
        return;
    struct sbuf b;
    sbuf_init(&b);
    message_print(&b, kp_message_reflect(m), msg, m->max);
    SL_ASSERT(json_parse(b.data, b.len, a, err, sizeof(err)));
    sbuf_free(&b);
    SL_ASSERT(m->size(msg, m->max) > INT64_MIN);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char err[256];
    struct arena a;
    struct when w;
    if (!size)
        return 0;
    arena_init(&a, 64 << 20);
    const char *text = (const char *)data + 1;
    const struct json *j = json_parse(text, size - 1, &a, err, sizeof(err));
    if (j)
        read_message(j, data[0], &a);
    char *line = arena_strndup(&a, text, size - 1);
    when_place(line, 1769860800000, data[0] & 1, &w);
    if (format_check(line, err, sizeof(err))) {
        struct reader_part part = {.topic = "t"};
        struct reader_record r = {.part = &part,
                                  .r = {.key = record_bytes_make(text, size - 1), .value = RECORD_NULL}};
        struct format f = {.text = line, .safe = data[0] & 2};
        struct sbuf b;
        sbuf_init(&b);
        if (size < 512)
            format_record(&b, &f, &r);
        sbuf_free(&b);
    }
    arena_free(&a);
    return 0;
}
