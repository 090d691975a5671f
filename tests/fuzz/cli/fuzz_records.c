// What reads records and searches outside of sluice-decode's libraries. The input is a search or filter, a newline, and a value.
#include <stdlib.h>
#include <string.h>

#include "engine/base/json.h"
#include "proto/internal_json.h"
#include "tools/console/search.h"
#include "tools/schema/client/frame.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

// False: it is refused.
static bool judge(struct kp_str text, struct kp_str filter, struct record_bytes value,
                  enum search_verdict *out)
{
    char err[256];
    struct search *s = search_new(text, filter, err, sizeof(err));
    if (!s)
        return false;
    *out =
        search_judge(s, &(struct record){.key = RECORD_NULL, .value = value}, (struct search_undecoded){0});
    search_free(s);
    return true;
}

static void print_internal(struct kp_bytes key, struct kp_bytes value, struct arena *a)
{
    static const char *const topics[] = {"__consumer_offsets", "__transaction_state", "__share_group_state"};
    char err[100];
    struct sbuf out = {0};
    for (size_t i = 0; i < 2 * SL_ARRAY_LEN(topics); i++) {
        sbuf_reset(&out);
        const char *why = i % 2 ? internal_print_value(&out, topics[i / 2], key, value, a)
                                : internal_print_key(&out, topics[i / 2], key, a);
        SL_ASSERT(why ? !out.len : json_parse(out.data, out.len, a, err, sizeof(err)) != NULL);
    }
    sbuf_free(&out);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char path[FRAME_PATH_MAX];
    struct frame_indexes indexes;
    struct arena a;
    enum search_verdict verdict;
    const uint8_t *end = size ? memchr(data, '\n', size) : NULL;
    if (!end)
        return 0;
    const struct kp_str first = {(const char *)data, (int32_t)(end - data)};
    const struct record_bytes value = record_bytes_make(end + 1, size - (size_t)first.n - 1);
    (void)judge(first, KP_STR_NULL, value, &verdict);
    (void)judge(KP_STR_NULL, first, value, &verdict);
    if (judge(first, KP_STR_NULL, record_bytes_make(data, size), &verdict))
        SL_ASSERT(verdict == SEARCH_YES); // it contains the text
    SL_ASSERT(frame_read_id(data, size, path) <= size && frame_read_indexes(data, size, &indexes) <= size);
    arena_init(&a, 0);
    print_internal((struct kp_bytes){data, first.n}, (struct kp_bytes){value.p, value.len}, &a);
    arena_free(&a);
    return 0;
}
