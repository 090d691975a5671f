#include "engine/io/sys/names.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "engine/base/log.h"
#include "engine/io/sys/sys.h"

enum { NAMES_MAX = 1024, ADDRESSES_MAX = 8, FRESH_NS = 500000000, RETRIES = 20 };

struct name {
    char host[256], addresses[ADDRESSES_MAX][SYS_ADDRESS_MAX];
    int result; // how many addresses, or -errno
    char preferred[SYS_ADDRESS_MAX];
    bool looking, failing;
    uint64_t looked_at;
};

static struct name names[NAMES_MAX];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static bool in_background;

void sys_names_in_background(void)
{
    in_background = true;
}

static int index_of(char addresses[][SYS_ADDRESS_MAX], int count, const char *address)
{
    for (int i = 0; i < count; i++)
        if (!strcmp(addresses[i], address))
            return i;
    return -1;
}

// A failure changes no address: a name server that is broken also says that names do not exist. True: the addresses are stale.
static bool refresh(struct name *n)
{
    struct addrinfo *list = NULL;
    char addresses[ADDRESSES_MAX][SYS_ADDRESS_MAX] = {0};
    int rc = getaddrinfo(n->host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &list), count = 0;
    for (const struct addrinfo *a = rc ? NULL : list; a && count < ADDRESSES_MAX; a = a->ai_next)
        if (!getnameinfo(a->ai_addr, a->ai_addrlen, addresses[count], SYS_ADDRESS_MAX, NULL, 0,
                         NI_NUMERICHOST))
            count += index_of(addresses, count, addresses[count]) < 0;
    if (!rc)
        freeaddrinfo(list);
    pthread_mutex_lock(&lock);
    if (rc && !n->failing)
        sl_log(SL_WARN, "net", "host name does not resolve host=%s error=\"%s\"", n->host, gai_strerror(rc));
    if (count)
        memcpy(n->addresses, addresses, sizeof(addresses));
    if (count || n->result < 0)
        n->result = count ? count : -ENXIO;
    n->failing = !count;
    bool stale = n->failing && n->result > 0;
    pthread_mutex_unlock(&lock);
    return stale;
}

// A connection to a stale address may take seconds to fail. The new address is to be known by then.
static void *look_up(void *arg)
{
    struct name *n = arg;
    for (int i = 0; refresh(n) && i < RETRIES; i++)
        (void)nanosleep(&(struct timespec){.tv_nsec = FRESH_NS}, NULL);
    pthread_mutex_lock(&lock);
    n->looking = false;
    n->looked_at = sys_now_ns(NULL);
    pthread_mutex_unlock(&lock);
    return NULL;
}

// The name's entry; for a new name an unused one, or the oldest. NULL: all are being looked up.
static struct name *entry(const char *host)
{
    struct name *oldest = NULL;
    for (struct name *n = names; n < names + NAMES_MAX; n++) {
        if (!strcmp(n->host, host))
            return n;
        if (!n->looking && (!oldest || n->looked_at < oldest->looked_at))
            oldest = n;
        if (!n->host[0])
            break;
    }
    if (oldest) {
        *oldest = (struct name){.result = -EAGAIN};
        memcpy(oldest->host, host, strlen(host) + 1);
    }
    return oldest;
}

int sys_name_cached(const char *host, char address[SYS_ADDRESS_MAX])
{
    struct in6_addr literal;
    pthread_t thread;
    if (!in_background || !host || !*host || strchr(host, ':') || inet_pton(AF_INET, host, &literal) == 1)
        return 0;
    if (strlen(host) >= sizeof(names[0].host))
        return -ENXIO;
    pthread_mutex_lock(&lock);
    struct name *n = entry(host);
    int rc = n ? n->result : -EAGAIN;
    if (rc > 0) {
        int at = *address ? (index_of(n->addresses, rc, address) + 1) % rc
                          : index_of(n->addresses, rc, n->preferred);
        memcpy(address, n->addresses[SL_MAX(at, 0)], SYS_ADDRESS_MAX);
    }
    if (n && !n->looking && sys_now_ns(NULL) - n->looked_at > FRESH_NS &&
        !pthread_create(&thread, NULL, look_up, n)) {
        n->looking = true;
        pthread_detach(thread);
    }
    pthread_mutex_unlock(&lock);
    return rc;
}

void sys_name_prefer(const char *host, const char address[SYS_ADDRESS_MAX])
{
    pthread_mutex_lock(&lock);
    struct name *n = entry(host);
    if (n)
        memcpy(n->preferred, address, SYS_ADDRESS_MAX);
    pthread_mutex_unlock(&lock);
}
