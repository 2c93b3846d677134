/* What a name server may send: nothing passes without the key, and any records can be planned with. */
#include "extdns/name_plan.h"
#include "extdns/wire.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void plan_with(const ldns_pkt *response)
{
    rrset_auto struct rrset texts = wire_rrset(response, "a", "TXT"), v4 = wire_rrset(response, "a", "A"),
                            v6 = wire_rrset(response, "a", "AAAA"),
                            alias = wire_rrset(response, "a", "CNAME");
    json_auto_t *index = json_object(), *addresses = json_pack("{sb}", "192.0.2.1", true);
    const struct zone_view view = {.tags = {"0", "1"},
                                   .domain = "a",
                                   .cluster_name = "a",
                                   .node = "n",
                                   .addresses = addresses,
                                   .coordinates = true,
                                   .quorum = true,
                                   .stable = true};
    name_index_read(index, "a", 0, texts.records);
    name_plan_auto struct name_plan plan =
        name_plan(&view, &(struct name_state){"a", texts, {v4, v6}, alias}, index);
    ldns_pkt_free(wire_update("a", &plan.update));
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const struct tsig_key key = {"k", "hmac-sha256", "c2VjcmV0"};
    message_auto ldns_pkt *request = wire_query("a", "TXT"), *verified = NULL,
                          *response = message_parse(data, size);
    buf_auto struct buf sent = BUF_INIT;
    if (!wire_sign(&sent, request, &key))
        abort();
    ldns_pkt_set_id(request, 0);
    if (wire_verify(&verified, data, size, request, &key) == WIRE_VERIFIED)
        abort();
    if (response)
        plan_with(response);
    return 0;
}
