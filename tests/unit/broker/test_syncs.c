// What /proc and /sys say of syncs, in a tree of the test's own.
#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/sysmacros.h>

#include <cmocka.h>

#include "tools/broker/syncs.h"

static char root[] = "/tmp/sluice-syncs-XXXXXX";

static void in_root(const char *script)
{
    char command[1024];
    snprintf(command, sizeof(command), "set -e; cd %s; %s", root, script);
    assert_int_equal(system(command), 0);
}

static void expect(const char *path, unsigned partition, const char *word)
{
    const char *why = syncs_doubt(path, makedev(8, partition), root);
    assert_true(word ? why && strstr(why, word) : !why);
}

static void test_doubts(void **state)
{
    assert_non_null(mkdtemp(root));
    expect("/data", 0, NULL);
    in_root(
        "mkdir -p proc/self; printf '%s 0 0\\n' 'overlay / overlay rw,volatile' 'a /data ext4 rw,nobarrier' "
        "'b /data/safe xfs rw' 'c /my\\040disk ext4 rw' 'd /my\\040disk tmpfs rw' >proc/self/mounts");
    expect("/database", 0, "volatile");
    expect("/data", 0, "nobarrier");
    expect("/data/safe/logs", 0, NULL);
    expect("/my disk/logs", 0, "memory");
    in_root("mkdir -p sys/dev/block sda/sda1 sda/queue sda/device/scsi_disk/0; ln -s $PWD/sda/sda1 "
            "sys/dev/block/8:1;"
            "echo write through | tee sda/queue/write_cache >sda/device/scsi_disk/0/cache_type");
    expect("/data/safe", 1, NULL);
    in_root("echo write back >sda/device/scsi_disk/0/cache_type");
    expect("/data/safe", 1, "write cache");
    in_root("echo write back >sda/queue/write_cache");
    expect("/data/safe", 1, NULL);
    in_root("rm -r proc sys sda");
    assert_int_equal(remove(root), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_doubts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
