/* What any host may send to the probe of a witness: no packet counts that lacks the nonce, or the address. */
#include "cluster/witness_probe.h"

#include <assert.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const struct ip witness = ip_from_bytes(IP_V4, (const uint8_t[]){192, 0, 2, 1});
    uint64_t nonce;
    memcpy(&nonce, "a nonce.", sizeof(nonce));
    if (witness_is_icmp_reply(data, size, IP_V4, nonce))
        assert(memmem(data, size, &nonce, sizeof(nonce)));
    witness_is_icmp_reply(data, size, IP_V6, nonce);
    if (witness_is_arp_reply(data, size, &witness))
        assert(memmem(data, size, witness.bytes, 4));
    return 0;
}
