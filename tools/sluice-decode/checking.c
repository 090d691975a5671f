#include "tools/sluice-decode/checking.h"

#include <stdio.h>
#include <string.h>
#include <sys/time.h>

#include "engine/base/must.h"
#include "tools/schema/schema.h"
#include "tools/sluice-decode/confine.h"

// The allocator keeps what a large schema has needed, and that would count against the next one.
enum { GROWN_ARENA_BYTES = 8 << 20, GROWN_TEXT_BYTES = 256 << 10 };

#define SAME(a, b) SL_STATIC_ASSERT((int)(a) == (int)(b), "they are converted by a cast")
SAME(CHECKER_PROTOBUF, SCHEMA_FORMAT_PROTOBUF);
SAME(CHECKER_JSON, SCHEMA_FORMAT_JSON);
SAME(CHECKER_NORMALIZED, SCHEMA_NORMALIZED);
SAME(CHECKER_SERIALIZED, SCHEMA_SERIALIZED);
SAME(CHECKER_RESOLVED, SCHEMA_RESOLVED);
SAME(CHECKER_KEY, SCHEMA_KEY);
SAME(CHECKER_NORMALIZED_KEY, SCHEMA_NORMALIZED_KEY);
SAME(CHECKER_STRIPPED, SCHEMA_STRIPPED);
SAME(CHECKER_VALIDATED, SCHEMA_VALIDATED);
SAME(CHECKER_UNIFORM, SCHEMA_UNIFORM);
SAME(CHECKER_INCOMPATIBLE, SCHEMA_INCOMPATIBLE);
SAME(CHECKER_INVALID, SCHEMA_INVALID);
SAME(CHECKER_TOO_COSTLY, SCHEMA_TOO_COSTLY);

static struct {
    struct schema_work work; // of the schema that is being received
    struct schema_text texts[CHECKER_REFERENCES_MAX + 1];
    uint32_t texts_n;
    size_t text_bytes;
    struct schema_work kept; // of `new`
    const struct parsed_schema *new;
    uint32_t compared; // earlier versions
    struct checking_status status;
} the;

static void add_text(const struct sbuf *name, const struct sbuf *text)
{
    SL_ASSERT(the.texts_n < SL_ARRAY_LEN(the.texts));
    the.texts[the.texts_n++] =
        (struct schema_text){must_have(arena_strndup(&the.work.arena, name->data, name->len)),
                             must_have(arena_strndup(&the.work.arena, text->data, text->len)), text->len};
    the.text_bytes += text->len;
}

// Returns what was left of the limit before, in microseconds.
static int64_t limit_cpu(int64_t us)
{
    struct itimerval before;
    SL_ASSERT(
        !setitimer(ITIMER_PROF, &(struct itimerval){.it_value = {us / 1000000, us % 1000000}}, &before));
    return before.it_value.tv_sec * 1000000 + before.it_value.tv_usec;
}

// A subject's long history is no fault of the new schema. So each version after the first brings a microsecond for each of its bytes.
static void allow_for_version(void)
{
    const int64_t most = CHECKING_CPU_MS * 1000;
    if (the.compared++)
        limit_cpu(SL_MIN(limit_cpu(most) + (int64_t)the.text_bytes, most));
}

static void compare(const struct parsed_schema *earlier, const struct checking_request *r)
{
    struct schema_work *w = &the.work;
    w->lenient = r->lenient;
    if (!earlier && w->outcome == SCHEMA_INVALID) {
        const char *why = schema_printf(w, "%s", sbuf_cstr(&w->reasons));
        w->outcome = SCHEMA_OK;
        schema_refuse(w, SCHEMA_INCOMPATIBLE, "version %d cannot be parsed: %s", r->version, why);
    }
    if (earlier && (r->direction & CHECKER_BACKWARD))
        schema_reads(
            w, the.new, earlier,
            schema_printf(w, "the new schema (reader) cannot read data of version %d (writer)", r->version));
    if (earlier && (r->direction & CHECKER_FORWARD))
        schema_reads(
            w, earlier, the.new,
            schema_printf(w, "version %d (reader) cannot read data of the new schema (writer)", r->version));
}

static bool send_response(const struct sbuf *text)
{
    const struct pipe_head head = {PIPE_RESPONSE, {sizeof(the.status), 0, (uint32_t)text->len}};
    return fwrite(&head, sizeof(head), 1, stdout) == 1 &&
           fwrite(&the.status, sizeof(the.status), 1, stdout) == 1 &&
           fwrite(sbuf_cstr(text), 1, text->len, stdout) == text->len && !fflush(stdout);
}

static bool respond(enum checking_kind kind, const struct sbuf *request)
{
    struct schema_work *w = &the.work;
    struct checking_request r;
    struct sbuf text = {0};
    SL_ASSERT(request->len == sizeof(r));
    memcpy(&r, request->data, sizeof(r));
    if (kind == CHECKING_EARLIER)
        allow_for_version();
    const struct parsed_schema *s = schema_parse(w, r.type, the.texts, the.texts_n);
    if (kind == CHECKING_EARLIER)
        compare(s, &r);
    else if (s && kind == CHECKING_PRINT)
        schema_print(w, s, r.form, &text);
    the.status.result = w->outcome;
    the.status.grown |= w->arena.reserved > GROWN_ARENA_BYTES || the.text_bytes > GROWN_TEXT_BYTES;
    bool sent = send_response(w->outcome ? &w->reasons : &text);
    sbuf_free(&text);
    if (kind == CHECKING_NEW) {
        the.new = s;
        the.kept = *w;
        schema_work_init(w);
    }
    schema_work_free(w);
    the.text_bytes = the.texts_n = 0;
    return sent;
}

void checking_serve(bool (*read_request)(struct pipe_head *head, struct sbuf parts[PIPE_PARTS]))
{
    struct sbuf parts[PIPE_PARTS] = {0};
    struct pipe_head head;
    schema_work_init(&the.work);
    the.status.filtered = confine_self();
    for (bool ok = true; ok && read_request(&head, parts);) {
        if (head.kind == CHECKING_BEGIN) {
            schema_work_free(&the.kept);
            the.compared = 0;
            limit_cpu(CHECKING_CPU_MS * 1000);
        } else {
            add_text(&parts[1], &parts[2]);
            ok = head.kind == CHECKING_REFERENCE || respond(head.kind, &parts[0]);
        }
    }
}
