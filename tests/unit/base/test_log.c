/* log.h: the line format, levels, cutting, control characters, rate limit, and stderr itself. */
#include "death.h"

#include <errno.h>
#include <stdio.h>

#include "engine/base/log.h"

static uint64_t now_us;
static char lines[8][SL_LOG_LINE_MAX + 1];
static enum sl_log_level levels[8];
static size_t count;

static uint64_t fake_clock(void *ctx)
{
    assert_ptr_equal(ctx, &now_us);
    return now_us;
}

static void keep(void *ctx, enum sl_log_level level, const char *line, size_t len)
{
    assert_ptr_equal(ctx, lines);
    assert_true(count < SL_ARRAY_LEN(lines));
    assert_int_equal(strlen(line), len);
    assert_int_equal(line[len - 1], 10);
    levels[count] = level;
    memcpy(lines[count++], line, len + 1);
}

static int setup(void **state)
{
    count = 0;
    /* 2024-02-29 12:34:56.000789 UTC */
    now_us = 1709210096000789ull;
    sl_log_set_clock(fake_clock, &now_us);
    sl_log_set_sink(keep, lines);
    sl_log_set_level(SL_INFO);
    return 0;
}

static void test_format(void **state)
{
    errno = ENOENT;
    sl_log(SL_INFO, "shard", "recovered partition=%s-%d bytes=%u", "orders", 3, 17u);
    assert_int_equal(errno, ENOENT);
    sl_log(SL_ERROR, "log", "write failed errno=%d", 5);
    assert_int_equal(count, 2);
    assert_string_equal(lines[0],
                        "2024-02-29T12:34:56.000789Z INFO  shard recovered partition=orders-3 bytes=17\n");
    assert_string_equal(lines[1], "2024-02-29T12:34:56.000789Z ERROR log write failed errno=5\n");
    assert_int_equal(levels[1], SL_ERROR);
}

static void test_levels(void **state)
{
    sl_log(SL_DEBUG, "m", "hidden");
    assert_int_equal(count, 0);
    assert_false(sl_log_enabled(SL_DEBUG));
    sl_log_set_level(SL_DEBUG);
    sl_log(SL_DEBUG, "m", "shown");
    assert_int_equal(count, 1);
    sl_log_set_level(SL_ERROR);
    sl_log(SL_WARN, "m", "hidden");
    assert_int_equal(count, 1);
}

static void test_forged_and_long(void **state)
{
    sl_log(SL_INFO, "net", "client id=%s", "a\nERROR b\033[1m\x7f");
    assert_non_null(strstr(lines[0], "client id=a.ERROR b.[1m.\n"));
    char big[3 * SL_LOG_LINE_MAX];
    memset(big, 120, sizeof(big) - 1);
    big[sizeof(big) - 1] = 0;
    sl_log(SL_INFO, "net", "%s", big);
    assert_int_equal(strlen(lines[1]), SL_LOG_LINE_MAX);
    assert_string_equal(lines[1] + SL_LOG_LINE_MAX - 3, "xx\n");
}

static void log_often(int i)
{
    SL_LOG_EVERY(1000, SL_WARN, "net", "dropped i=%d", i);
}

static void test_every(void **state)
{
    for (int i = 0; i < 100; i++)
        log_often(i);
    assert_int_equal(count, 1);
    assert_non_null(strstr(lines[0], "dropped i=0 suppressed=0\n"));
    now_us += 1000000;
    log_often(100);
    assert_int_equal(count, 2);
    assert_non_null(strstr(lines[1], "dropped i=100 suppressed=99\n"));
    now_us += 999999;
    log_often(101);
    assert_int_equal(count, 2);
    /* A clock set back by an hour does not silence the line for an hour. */
    now_us -= 3600ull * 1000000;
    log_often(102);
    assert_int_equal(count, 3);
    assert_non_null(strstr(lines[2], "suppressed=1\n"));
    /* Hidden levels are neither written nor counted. */
    sl_log_set_level(SL_ERROR);
    now_us += 5000000;
    log_often(103);
    assert_int_equal(count, 3);
}

static void log_plain(void *arg)
{
    sl_log_set_clock(NULL, NULL);
    sl_log_set_sink(NULL, NULL);
    sl_log(SL_WARN, "main", "hello pid=%d", 1);
}

static void test_stderr(void **state)
{
    char text[4096];
    assert_int_equal(death_run(log_plain, NULL, text, sizeof(text)), 0);
    assert_non_null(strstr(text, "Z WARN  main hello pid=1\n"));
    int year = 0;
    assert_int_equal(sscanf(text, "%d-", &year), 1);
    assert_in_range(year, 2024, 2200);
}

/* stderr is a pipe that nobody reads: whoever logs goes on, and in the end each line was written or counted. The last test:
 * the thread stays. */
static void test_nobody_reads(void **state)
{
    enum { LINES = 8000 };
    int p[2], old = dup(STDERR_FILENO);
    char pad[200], line[SL_LOG_LINE_MAX + 1];
    uint32_t written = 0;
    unsigned long long dropped = 0, n;
    memset(pad, 'x', sizeof(pad) - 1);
    pad[sizeof(pad) - 1] = 0;
    assert_int_equal(pipe(p), 0);
    assert_true(old >= 0 && dup2(p[1], STDERR_FILENO) >= 0);
    sl_log_set_sink(NULL, NULL);
    assert_int_equal(sl_log_start(), 0);
    for (uint32_t i = 0; i < LINES; i++)
        sl_log(SL_INFO, "m", "line=%u %s", i, pad);
    FILE *in = fdopen(p[0], "r");
    while (written + dropped < LINES && fgets(line, sizeof(line), in)) {
        const char *told = strstr(line, "lines=");
        if (told && sscanf(told, "lines=%llu", &n) == 1)
            dropped += n;
        else
            written += strstr(line, pad) != NULL;
    }
    assert_int_equal(written + dropped, LINES);
    assert_in_range(written, SL_LOG_QUEUE / 300, LINES - 1);
    sl_log(SL_INFO, "m", "the last one");
    sl_log_drain(10000);
    assert_non_null(fgets(line, sizeof(line), in));
    assert_non_null(strstr(line, "the last one"));
    static char recent[SL_LOG_QUEUE + 1];
    size_t len = sl_log_recent(recent);
    assert_in_range(len, SL_LOG_QUEUE - SL_LOG_LINE_MAX, SL_LOG_QUEUE);
    assert_memory_equal(recent + strlen("2025-01-31T09:30:00.123456"), "Z ",
                        2); /* it begins with a whole line */
    assert_memory_equal(recent + len - strlen(line), line, strlen(line));
    assert_true(dup2(old, STDERR_FILENO) >= 0);
    close(old);
    close(p[1]);
    fclose(in);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(test_format, setup),          cmocka_unit_test_setup(test_levels, setup),
        cmocka_unit_test_setup(test_forged_and_long, setup), cmocka_unit_test_setup(test_every, setup),
        cmocka_unit_test_setup(test_stderr, setup),          cmocka_unit_test_setup(test_nobody_reads, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
