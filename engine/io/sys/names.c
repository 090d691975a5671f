#include "engine/io/sys/names.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netdb.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "engine/io/sys/sys.h"

enum { NAMES_MAX = 1024, FRESH_NS = 500000000 };

struct name {
    char host[256], address[SYS_ADDRESS_MAX];
    int result;
    bool looking;
    uint64_t looked_at;
};

static struct name names[NAMES_MAX];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static bool in_background;

void sys_names_in_background(void)
{
    in_background = true;
}

static void *look_up(void *arg)
{
    struct name *n = arg;
    struct addrinfo *list = NULL;
    char address[SYS_ADDRESS_MAX];
    int rc = getaddrinfo(n->host, NULL, &(struct addrinfo){.ai_socktype = SOCK_STREAM}, &list);
    if (!rc) {
        rc = getnameinfo(list->ai_addr, list->ai_addrlen, address, sizeof(address), NULL, 0, NI_NUMERICHOST);
        freeaddrinfo(list);
    }
    pthread_mutex_lock(&lock);
    if (!rc)
        memcpy(n->address, address, sizeof(address));
    if (rc != EAI_AGAIN || n->result < 0) // a name server that is away changes no address
        n->result = rc ? -EADDRNOTAVAIL : 1;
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

int sys_name_cached(const char *host, char out[SYS_ADDRESS_MAX])
{
    struct in6_addr literal;
    pthread_t thread;
    if (!in_background || !host || !*host || strchr(host, ':') || inet_pton(AF_INET, host, &literal) == 1)
        return 0;
    if (strlen(host) >= sizeof(names[0].host))
        return -EADDRNOTAVAIL;
    pthread_mutex_lock(&lock);
    struct name *n = entry(host);
    int rc = n ? n->result : -EAGAIN;
    if (rc > 0)
        memcpy(out, n->address, SYS_ADDRESS_MAX);
    if (n && !n->looking && sys_now_ns(NULL) - n->looked_at > FRESH_NS &&
        !pthread_create(&thread, NULL, look_up, n)) {
        n->looking = true;
        pthread_detach(thread);
    }
    pthread_mutex_unlock(&lock);
    return rc;
}
