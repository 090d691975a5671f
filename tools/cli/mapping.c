#include "tools/cli/mapping.h"

#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "engine/base/must.h"

struct mapping {
    struct mapping *next;
    uint8_t *data;
    size_t bytes;
    bool reported;
    char path[];
};

static struct mapping *volatile mappings;
static volatile sig_atomic_t continues, found_unreadable;

// The signal interrupts only code that reads a mapping, which holds no lock that dprintf takes.
static void on_fault(int sig, siginfo_t *info, void *context)
{
    uintptr_t address = (uintptr_t)info->si_addr;
    struct mapping *m = mappings;
    struct stat st;
    while (m && address - (uintptr_t)m->data >= m->bytes)
        m = m->next;
    if (!m) {
        (void)signal(SIGBUS, SIG_DFL);
        (void)raise(SIGBUS);
        return;
    }
    size_t page = (size_t)getpagesize(), at = SL_ALIGN_DOWN(address - (uintptr_t)m->data, page);
    bool truncated = stat(m->path, &st) || (size_t)st.st_size <= at;
    if (!m->reported)
        (void)dprintf(STDERR_FILENO, "%s: %s position %zu%s\n", m->path,
                      truncated ? "truncated while it was read, before" : "I/O error at", at,
                      continues ? "; what is missing is read as zeros" : "");
    m->reported = true;
    found_unreadable |= !truncated;
    if (!continues || mmap(m->data + at, truncated ? m->bytes - at : page, PROT_READ,
                           MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) == MAP_FAILED)
        _exit(2);
}

const uint8_t *mapping_open(int fd, size_t bytes, const char *path)
{
    void *data = mmap(NULL, bytes, PROT_READ, MAP_PRIVATE, fd, 0);
    if (data == MAP_FAILED)
        return NULL;
    struct mapping *m = must_calloc(1, sizeof(*m) + strlen(path) + 1);
    *m = (struct mapping){.next = mappings, .data = data, .bytes = bytes};
    memcpy(m->path, path, strlen(path) + 1);
    mappings = m;
    sigaction(SIGBUS, &(struct sigaction){.sa_sigaction = on_fault, .sa_flags = SA_SIGINFO}, NULL);
    return data;
}

void mapping_close(const uint8_t *data)
{
    struct mapping *volatile *link = &mappings;
    while (*link && (*link)->data != data)
        link = &(*link)->next;
    struct mapping *m = *link;
    SL_ASSERT(m);
    *link = m->next;
    munmap(m->data, m->bytes);
    free(m);
}

void mapping_continue_with_zeros(void)
{
    continues = true;
}

bool mapping_found_unreadable(void)
{
    return found_unreadable;
}
