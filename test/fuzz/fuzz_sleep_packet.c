/* Any bytes as the beginning of a queued packet: refused, or charged with at least their size. */
#include "sleep/packet.h"

#include <assert.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct conntrack_flow flow;
    size_t whole = packet_parse(&flow, data, size);
    assert(whole == 0 || (whole >= size && !packet_route(NULL, &flow)));
    return 0;
}
