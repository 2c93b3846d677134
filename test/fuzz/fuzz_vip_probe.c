/* What any host of the link may send to a probe: ARP replies and neighbor advertisements. */
#include "vip/vip_probe.h"

#include <assert.h>
#include <sys/socket.h>
#include <unistd.h>

#define PACKET_MAX 1500

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    for (enum ip_family family = IP_V4; family <= IP_V6; family++) {
        struct vip_probe probe = VIP_PROBE_INIT;
        struct vip_probe_reply reply;
        int link[2];
        assert(!socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, link));
        assert(send(link[0], data, size < PACKET_MAX ? size : PACKET_MAX, 0) >= 0);
        probe.fds[family] = link[1];
        assert(!vip_probe_receive(&probe, &reply) || reply.address.family == family);
        assert(!vip_probe_receive(&probe, &reply));
        vip_probe_close(&probe);
        close(link[0]);
    }
    return 0;
}
