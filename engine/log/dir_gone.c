#include "engine/log/dir_gone.h"

#include "engine/base/log.h"
#include "engine/io/fiber.h"
#include "engine/log/journal/store.h"

#include <errno.h>

static bool is_missing(int rc)
{
    return rc == -ENOENT || rc == -ENOTDIR;
}

int dir_gone_error(const struct store *store, int rc)
{
    if (!is_missing(rc) || !store)
        return rc;
    struct io_stat st;
    int found = fio_stat(store_dir(store), &st);
    if (found ? !is_missing(found) : st.is_dir)
        return rc;
    SL_LOG_EVERY(1000, SL_ERROR, "log", "log directory no longer exists dir=%s", store_dir(store));
    return -EIO;
}
