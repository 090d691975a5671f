// What only the directory store has: its root, temporary files, folders, the order of syncs, and a file system that hangs.
#include "bucket_test.h"

#include "engine/bucket/bucket_private.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/syscall.h>

static char root[96];
static struct sbuf syncs; // what was synced or renamed, in order
static bool watching, syncs_fail;

// These two take the place of the C library's.
int fsync(int fd)
{
    char link[32], path[1024] = "";
    snprintf(link, sizeof(link), "/proc/self/fd/%d", fd);
    if (watching && readlink(link, path, sizeof(path) - 1) > 0)
        sbuf_printf(&syncs, "%s ", strchr(path, '~') ? "file" : strstr(path, "/root"));
    errno = EIO;
    return syncs_fail ? -1 : 0;
}

// NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name): the library's are reserved
int renameat(int from_at, const char *from, int to_at, const char *to)
{
    if (watching)
        sbuf_puts(&syncs, "rename ");
    return (int)syscall(SYS_renameat2, from_at, from, to_at, to, 0);
}

static bool exists(const char *name)
{
    return !access(text("%s/%s", root, name), F_OK);
}

static void make_file(const char *name, time_t age)
{
    int fd = creat(text("%s/%s", root, name), 0600);
    struct timespec when = {.tv_sec = time(NULL) - age};
    assert_int_equal(futimens(fd, (struct timespec[]){when, when}), 0);
    close(fd);
}

static void test_a_configured_root_is_never_created(void **state)
{
    assert_int_equal(rmdir(root), 0);
    assert_result(put("a/x", 1), -EACCES);
    assert_says(why.text, text("%s does not exist", root));
    assert_result(get("a/x", 0, 1), -EACCES);
    assert_result(bucket_delete(rig.port, "a/x", &why), -EACCES);
    assert_string_equal(listing("a/", ""), text("%d", -EACCES));
    assert_int_equal(mkdir(root, 0700), 0);
    assert_result(put("a/x", 1), 0);
}

static void test_the_embedded_root_comes_with_the_first_put(void **state)
{
    assert_int_equal(store_try("", text("%s/tier.d/store", root)), 0);
    assert_string_equal(bucket_name(rig.bucket), text("file://%s/tier.d/store", root));
    assert_result(get("a/x", 0, 1), -ENOENT);
    assert_result(bucket_delete(rig.port, "a/x", &why), 0);
    assert_string_equal(listing("", ""), "");
    assert_false(exists("tier.d"));
    assert_result(put("a/x", 1), 0);
    assert_true(exists("tier.d/store/a/x"));

    assert_int_equal(store_try("", text("%s/unmounted/tier.d/store", root)), 0);
    assert_result(put("a/x", 1), -EIO);
    assert_false(exists("unmounted"));
}

static void test_what_is_visible_is_synced(void **state)
{
    watching = true;
    assert_result(put("p/q/x", 1), 0);
    assert_string_equal(syncs.data, "file /root/p /root rename /root/p/q ");
    sbuf_reset(&syncs);
    assert_string_equal(listing("", ""), "p/q/x=1 ");
    assert_string_equal(syncs.data, "/root/p/q ");
    watching = false;
    sbuf_free(&syncs);

    syncs_fail = true;
    assert_result(put("p/r/x", 1), -EIO);
    assert_string_equal(listing("", ""), text("%d", -EIO));
    syncs_fail = false;
    assert_false(exists("p/r"));
}

static void test_a_large_object(void **state)
{
    assert_result(put("x", 10 * MIB + 3), 0);
    assert_result(get("x", 0, 10 * MIB + 3), 0);
}

static void test_folders_go_with_their_last_object(void **state)
{
    assert_result(put("a/b/c/x", 1), 0);
    assert_result(put("a/y", 1), 0);
    assert_result(bucket_delete(rig.port, "a/b/c/x", &why), 0);
    assert_true(exists("a/y") && !exists("a/b"));
    assert_result(bucket_delete(rig.port, "a/y", &why), 0);
    assert_true(exists("") && !exists("a"));
}

static void churn(void *arg)
{
    char key[32];
    snprintf(key, sizeof(key), "a/b/c/%p", arg);
    for (int i = 0; i < 200; i++) {
        assert_result(bucket_put_empty(rig.port, key, &why), 0);
        assert_result(bucket_delete(rig.port, key, &why), 0);
        assert_int_not_equal(*listing("", ""), '-');
    }
}

static void test_puts_race_with_the_removal_of_their_folders(void **state)
{
    struct spawned callers[3];
    reactor_make();
    store_open(text("sluice.tier.url=file://%s", root));
    for (size_t i = 0; i < SL_ARRAY_LEN(callers); i++)
        spawn(&callers[i], churn, &callers[i]);
    for (size_t i = 0; i < SL_ARRAY_LEN(callers); i++)
        join(&callers[i]);
    store_close();
    reactor_remove();
    assert_false(exists("a"));
}

static void test_temporary_files_go_after_a_day(void **state)
{
    const char *old = "old/~00112233445566778899aabbccddeeff", *young = "~ffeeddccbbaa99887766554433221100";
    mkdir(text("%s/old", root), 0700);
    mkdir(text("%s/lost+found", root), 0);
    make_file(old, 25 * 3600L);
    make_file(young, 23 * 3600L);
    make_file("~notes", 25 * 3600L);
    store_open(text("sluice.tier.url=file://%s\nsluice.tier.read.only=true", root));
    assert_string_equal(listing("", ""), "");
    assert_true(exists(old));
    store_open(text("sluice.tier.url=FILE://%s/", root));
    assert_string_equal(listing("", ""), "");
    assert_true(!exists("old") && exists(young) && exists("~notes"));
    chmod(text("%s/lost+found", root), 0700);
}

static int expect_next(void *arg, const char *name, uint64_t bytes)
{
    int i = (*(int *)arg)++;
    assert_string_equal(name, text("%d/%05d", i / 6000, i));
    return 0;
}

static void test_more_than_a_page(void **state)
{
    int seen = 0;
    mkdir(text("%s/0", root), 0700);
    mkdir(text("%s/1", root), 0700);
    make_file("0/00000", 0);
    for (int i = 1; i < 10010; i++)
        assert_int_equal(link(text("%s/0/00000", root), text("%s/%d/%05d", root, i / 6000, i)), 0);
    assert_result(bucket_list(rig.port, "", "", expect_next, &seen, &why), 0);
    assert_int_equal(seen, 10010);
}

// Opening a FIFO blocks, as everything does on a file system whose server is gone.
static void test_a_hanging_file_system_holds_up_neither_a_call_nor_a_stop(void **state)
{
    struct store store;
    char fifo[128];
    snprintf(fifo, sizeof(fifo), "%s/x", root);
    assert_int_equal(mkfifo(fifo, 0600), 0);
    store_close();
    assert_int_equal(dir_open(root, false, false, &store), 0);
    store.stall_ms = 100;
    rig.bucket = bucket_from_store("the store", &store, 1);
    rig.port = bucket_port_create(rig.bucket, NULL);
    for (int i = 0; i < 3; i++) {
        assert_result(get("x", 0, 1), -EIO);
        assert_says(why.text, "the file system of the store hangs");
    }
    store_close();
    close(open(fifo, O_RDWR));
}

static void test_other_urls_are_refused(void **state)
{
    static const char *const urls[] = {"",           "/mnt/store", "file://mnt/store",
                                       "file:store", "gs://tier",  "ftp://a:s3cret@b"};
    for (size_t i = 0; i < SL_ARRAY_LEN(urls); i++) {
        assert_int_equal(store_try(text("sluice.tier.url=%s", urls[i]), NULL), -EINVAL);
        assert_says(rig.err, "sluice.tier.url: must be file:///path");
        assert_null(strstr(rig.err, "s3cret"));
    }
}

static int make_root(void **state)
{
    scratch_make();
    snprintf(root, sizeof(root), "%s/root", rig.folder);
    store_open(text("sluice.tier.url=file://%s", root));
    return mkdir(root, 0700);
}

static int remove_root(void **state)
{
    store_close();
    scratch_remove();
    return 0;
}

int main(void)
{
#define TEST(fn) cmocka_unit_test_setup_teardown(fn, make_root, remove_root)
    const struct CMUnitTest tests[] = {
        TEST(test_a_hanging_file_system_holds_up_neither_a_call_nor_a_stop),
        TEST(test_a_configured_root_is_never_created),
        TEST(test_the_embedded_root_comes_with_the_first_put),
        TEST(test_what_is_visible_is_synced),
        TEST(test_a_large_object),
        TEST(test_folders_go_with_their_last_object),
        TEST(test_puts_race_with_the_removal_of_their_folders),
        TEST(test_temporary_files_go_after_a_day),
        TEST(test_more_than_a_page),
        TEST(test_other_urls_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
