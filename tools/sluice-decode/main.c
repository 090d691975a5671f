// sluice-decode turns Avro, Protobuf and JSON Schema records into JSON and back for `sluice` and the console,
// which start it (tools/schema/client/pipe.h). It is expendable: a record that exhausts its memory, stack or time
// ends it, and its parent starts another.
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/time.h>
#include <unistd.h>

#include "engine/auth/sasl/jaas.h"
#include "engine/base/machine.h"
#include "engine/base/must.h"
#include "tools/schema/client/pipe.h"
#include "tools/schema/client/rest.h"
#include "tools/sluice-decode/checking.h"
#include "tools/sluice-decode/schema.h"

enum { LOADS_MAX = 1000, STACK_BYTES = 8 << 20 };

static struct {
    const struct jaas_option *settings;
    struct arena arena;
} the;

static void take_settings(const struct sbuf *text)
{
    const struct jaas_option **last = &the.settings;
    const char *at = must_have(arena_strndup(&the.arena, text->data, text->len)), *end = at + text->len;
    while (at < end && at + strlen(at) < end) {
        struct jaas_option *o = must_array(&the.arena, 1, sizeof(*o));
        *o = (struct jaas_option){.key = at, .value = at + strlen(at) + 1};
        at = o->value + strlen(o->value) + 1;
        *last = o;
        last = &o->next;
    }
}

static bool read_request(struct pipe_head *head, struct sbuf parts[PIPE_PARTS])
{
    if (fread(head, sizeof(*head), 1, stdin) != 1)
        return false;
    for (int i = 0; i < PIPE_PARTS; i++) {
        sbuf_reset(&parts[i]);
        if (head->n[i] > PIPE_PART_MAX || sbuf_reserve(&parts[i], head->n[i]) ||
            fread(parts[i].data, 1, head->n[i], stdin) != head->n[i])
            return false;
        parts[i].len = head->n[i];
        parts[i].data[parts[i].len] = 0;
    }
    return true;
}

// The text behind the i-th NUL of a part; "" if it has fewer.
static const char *field(const struct sbuf *part, int i)
{
    const char *at = part->data, *end = at + part->len;
    for (; i && at < end; i--)
        at += strlen(at) + (at + strlen(at) < end);
    return at;
}

static struct span span_of(const struct sbuf *part)
{
    return (struct span){(const uint8_t *)part->data, part->len};
}

static bool serve(enum pipe_kind kind, const struct sbuf parts[PIPE_PARTS], struct response *r)
{
    const char *first = field(parts, 0);
    struct schema_key key = {.settings = the.settings, .subject = field(parts, 1), .login = field(parts, 2)};
    if (kind == PIPE_REGISTRY)
        return registry_forward(the.settings,
                                &(struct rest_request){first, field(parts, 1), parts[2].data, key.login}, r);
    if (kind == PIPE_ENCODE)
        return records_encode(key, (uint32_t)strtoul(first, NULL, 10), parts[1].data, span_of(&parts[2]), r);
    key.file = *first || kind == PIPE_CHECK ? first : NULL;
    if (kind == PIPE_CHECK)
        return schema_fail(r->problem, "%s", cache_get(&key)->problem);
    return records_decode(key, span_of(&parts[1]), span_of(&parts[2]), r);
}

static bool respond(enum pipe_kind kind, const struct sbuf parts[PIPE_PARTS])
{
    struct response r = {0};
    setitimer(ITIMER_PROF, &(struct itimerval){.it_value.tv_sec = PIPE_CPU_SECONDS}, NULL);
    bool ok = serve(kind, parts, &r);
    if (ok && (r.data.failed || r.data.len > PIPE_PART_MAX))
        ok = schema_fail(r.problem, "its %s is larger than %d MiB", kind == PIPE_ENCODE ? "encoding" : "JSON",
                         PIPE_PART_MAX >> 20);
    const struct pipe_head head = {
        cache_loads() < LOADS_MAX ? PIPE_RESPONSE : PIPE_LAST,
        {ok ? (uint32_t)strlen(r.format) : 0, (uint32_t)strlen(r.problem), ok ? (uint32_t)r.data.len : 0}};
    const char *const texts[PIPE_PARTS] = {r.format, r.problem, sbuf_cstr(&r.data)};
    bool sent = fwrite(&head, sizeof(head), 1, stdout) == 1;
    for (int i = 0; i < PIPE_PARTS && sent; i++)
        sent = fwrite(texts[i], 1, head.n[i], stdout) == head.n[i];
    sbuf_free(&r.data);
    return sent && !fflush(stdout);
}

static bool lower(int resource, rlim_t most)
{
    struct rlimit limit;
    if (getrlimit(resource, &limit))
        return false;
    limit.rlim_cur = limit.rlim_max = SL_MIN(limit.rlim_cur, most);
    return !setrlimit(resource, &limit);
}

// With memory.oom.group, which Kubernetes sets, the kernel kills all processes of the control group together with its victim.
static bool dies_with_its_group(void)
{
    struct machine m;
    char path[sizeof(m.group) + 32];
    bool together = false;
    machine_read(&m, "");
    for (size_t n = strlen(m.group); n && n >= m.group_top && !together; n--) {
        if (m.group[n] && m.group[n] != '/')
            continue;
        (void)snprintf(path, sizeof(path), "%.*s/memory.oom.group", (int)n, m.group);
        FILE *file = fopen(path, "re");
        if (file) {
            together = fgetc(file) == '1';
            (void)fclose(file);
        }
    }
    return together;
}

// Where memory is short, as in a container, the kernel is to end this process and not the broker. If that would end the broker too,
// a raised score would only make it the first victim of the whole machine.
static bool limit_self(void)
{
    FILE *score = dies_with_its_group() ? NULL : fopen("/proc/self/oom_score_adj", "we");
    if (score) {
        (void)fputs("1000", score);
        (void)fclose(score);
    }
    (void)signal(SIGPIPE, SIG_IGN);
    (void)signal(SIGPROF, SIG_DFL);
    // The parsers recurse as deep as their input is nested, and the limit on data does not count the stack.
    return lower(RLIMIT_CORE, 0) && lower(RLIMIT_DATA, PIPE_MEMORY) && lower(RLIMIT_STACK, STACK_BYTES);
}

int main(int argc, char **argv)
{
    struct pipe_head head;
    struct sbuf parts[PIPE_PARTS] = {0};
    bool checks = argc == 2 && !strcmp(argv[1], CHECKING_ARGUMENT);
    if (!checks && (argc != 2 || strcmp(argv[1], PIPE_ARGUMENT) != 0)) {
        (void)fputs(PIPE_PROGRAM " " SLUICE_VERSION
                                 " is started by `sluice consume` and the console of the same version.\n",
                    stderr);
        return 2;
    }
    if (!limit_self())
        return 1;
    if (checks) {
        checking_serve(read_request);
        return 0;
    }
    arena_init(&the.arena, 0);
    while (read_request(&head, parts)) {
        if (head.kind == PIPE_SETTINGS)
            take_settings(&parts[0]);
        else if (!respond((enum pipe_kind)head.kind, parts))
            break;
    }
    return 0;
}
