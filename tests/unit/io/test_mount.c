// What is known of the working directory's file system. tests/arm64/guest also runs this on a real 9P mount of an ext4 folder.
#include "io_test.h"

#include <fcntl.h>
#include <limits.h>
#include <mntent.h>
#include <sys/stat.h>

#include "engine/io/sys/sys.h"

// By names of mount points, where the code goes by device numbers.
static bool mounted_as_9p(const char *path)
{
    FILE *f = setmntent("/proc/self/mounts", "r");
    size_t deepest = 0;
    bool is = false;
    assert_non_null(f);
    for (struct mntent *m; (m = getmntent(f));) {
        size_t n = strcmp(m->mnt_dir, "/") != 0 ? strlen(m->mnt_dir) : 0;
        if (n >= deepest && !strncmp(path, m->mnt_dir, n) && (!path[n] || path[n] == '/')) {
            deepest = n;
            is = !strcmp(m->mnt_type, "9p");
        }
    }
    endmntent(f);
    return is;
}

static void test_9p_is_not_its_servers_file_system(void **state)
{
    char path[PATH_MAX];
    struct stat st;
    assert_non_null(getcwd(path, sizeof(path)));
    bool shared = mounted_as_9p(path);
    int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    assert_int_equal(fstat(fd, &st), 0);
    assert_int_equal(sys_is_9p(st.st_dev), shared);
    assert_false(shared && sys_can_syncfs(NULL, fd));
    close(fd);
    assert_int_equal(stat("/proc", &st), 0); // no block device either
    assert_int_equal(sys_is_9p(st.st_dev), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_9p_is_not_its_servers_file_system)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
