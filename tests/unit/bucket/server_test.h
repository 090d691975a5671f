// An S3 server of tests/clients/lib as a child process, on loopback.
#ifndef SLUICE_TESTS_UNIT_BUCKET_SERVER_TEST_H
#define SLUICE_TESTS_UNIT_BUCKET_SERVER_TEST_H

#include "bucket_test.h"

#include <fcntl.h>
#include <sys/wait.h>

#define SECRET "dummy/s3cret+key" // each secret of the mock contains "s3cret"

static struct {
    pid_t pid;
    FILE *to, *from;
    char endpoint[64];
} server;

static inline const char *server_line(void)
{
    char line[2048];
    assert_non_null(fgets(line, sizeof(line), server.from));
    return text("%.*s", (int)strcspn(line, "\n"), line);
}

static inline void server_start(const char *module, const char *first, const char *second)
{
    int in[2], out[2];
    assert_int_equal(pipe2(in, O_CLOEXEC) | pipe2(out, O_CLOEXEC), 0);
    server.pid = fork();
    if (!server.pid) {
        if (dup2(in[0], 0) == 0 && dup2(out[1], 1) == 1 && !chdir(SLUICE_GOLDEN_DIR "/../clients"))
            execlp("python3", "python3", "-m", module, first, second, (char *)NULL);
        _exit(127);
    }
    close(in[0]);
    close(out[1]);
    server.to = fdopen(in[1], "w");
    server.from = fdopen(out[0], "r");
    snprintf(server.endpoint, sizeof(server.endpoint), "%.63s", server_line());
}

static inline void server_stop(void)
{
    int status = -1;
    fclose(server.to);
    assert_int_equal(waitpid(server.pid, &status, 0), server.pid);
    fclose(server.from);
    assert_int_equal(status, 0);
}

static inline const char *server_settings(void)
{
    SL_ASSERT(strstr(server.endpoint, "://127.0.0.1:")); // an empty one would mean AWS
    return text("sluice.tier.url=s3://tier\nsluice.tier.s3.endpoint=%s\nsluice.tier.s3.region=us-east-1\n"
                "sluice.tier.s3.access.key=dummykey\nsluice.tier.s3.secret.key=" SECRET,
                server.endpoint);
}

// Has the mock evaluate a line of Python, and returns the result.
static inline const char *tell(const char *python)
{
    fprintf(server.to, "%s\n", python);
    fflush(server.to);
    return server_line();
}

static inline long number(const char *python)
{
    return strtol(tell(python), NULL, 10);
}

static inline void await(const char *python)
{
    for (int i = 0; strcmp(tell(python), "True") != 0; i++) {
        assert_true(i < 12000);
        if (rig.r && !fiber_current())
            reactor_turn(rig.r, 10000000);
        else
            usleep(10000);
    }
}

#define assert_fails(call, expected, cause)                                                                  \
    do {                                                                                                     \
        assert_result(call, expected);                                                                       \
        assert_says(why.text, cause);                                                                        \
        assert_null(strstr(why.text, "s3cret"));                                                             \
    } while (0)

#endif
