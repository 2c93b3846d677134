/* What anybody on a link may send: a short answer with an address, or none. */
#include "dns/mdns.h"
#include "dns/message.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct mdns_host host = {.name = "a.local"};
    ip_pair_parse(&host.addresses, "192.0.2.1,2001:db8::1");
    for (int plain = 0; plain < 2; plain++) {
        buf_auto struct buf out = BUF_INIT;
        message_auto ldns_pkt *reply = NULL;
        mdns_reply(&out, &host, data, size, plain);
        if (out.len && !mdns_mentions(host.name, data, size))
            abort();
        if (out.len && (out.len > MESSAGE_UDP_PLAIN ||
                        ldns_wire2pkt(&reply, (const uint8_t *)out.data, out.len) != LDNS_STATUS_OK ||
                        !ldns_pkt_qr(reply) || !ldns_pkt_ancount(reply)))
            abort();
    }
    return 0;
}
