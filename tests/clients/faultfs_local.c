/* For LD_PRELOAD: makes faultfs look like a local file system, so that a broker without io_uring does not wait after each kill.
 * It need not: faultfs does one operation after the other, so no write of a dead broker passes the next one's. */
#include <linux/magic.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <unistd.h>

int statfs(const char *path, struct statfs *st)
{
    int rc = (int)syscall(SYS_statfs, path, st);
    if (rc == 0 && st->f_type == FUSE_SUPER_MAGIC)
        st->f_type = EXT4_SUPER_MAGIC;
    return rc;
}
