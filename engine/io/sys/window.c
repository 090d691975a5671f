// This file asks TCP how much its peer will acknowledge. It is apart from sock.c because glibc's struct tcp_info lacks the fields.
#include "engine/io/sys/sys.h"

#include "engine/base/err.h"

#include <linux/tcp.h>
#include <netinet/in.h>

enum { ROUND_TRIPS = 8 }; // a slow link with a large receive window must not take long either

uint32_t sys_send_window(struct io *io, io_sock s)
{
    struct tcp_info info = {0};
    socklen_t len = sizeof(info);
    if (getsockopt(s, IPPROTO_TCP, TCP_INFO, &info, &len))
        return 0;
    uint64_t segment = info.tcpi_snd_mss;
    uint64_t window = SL_MIN((uint64_t)info.tcpi_snd_wnd, segment * info.tcpi_snd_cwnd * ROUND_TRIPS);
    uint64_t queued = segment * info.tcpi_unacked + info.tcpi_notsent_bytes;
    return window > queued ? (uint32_t)(window - queued) : 0;
}
