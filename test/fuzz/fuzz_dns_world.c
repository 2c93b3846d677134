/* What a server of the world may send: it is kept, aged and cut without harm. */
#include "dns/cache.h"
#include "dns/message.h"

#include <stdint.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void write_within(ldns_pkt *answer, size_t max)
{
    struct buf out buf_auto = BUF_INIT;
    message_write(&out, answer, max);
    if (out.len > max)
        abort();
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct cache *cache;
    ldns_pkt *answer message_auto = message_parse_datagram(data, size);
    if (!answer)
        return 0;
    if (!cache)
        cache = cache_new();
    ldns_pkt *query message_auto =
        ldns_pkt_query_new(ldns_dname_new_frm_str("www.example."), LDNS_RR_TYPE_A, LDNS_RR_CLASS_IN, LDNS_RD);
    cache_keep(cache, query, answer, 0);
    ldns_pkt *kept message_auto = cache_find(cache, query, 1000000);
    if (kept)
        write_within(kept, MESSAGE_MAX);
    write_within(answer, MESSAGE_UDP_PLAIN);
    cache_clear(cache);
    return 0;
}
