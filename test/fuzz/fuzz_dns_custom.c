/* Any text in coredns-custom gives a configuration with a bounded number of problems, and valid names. */
#include "base/buf.h"
#include "codec/utf8.h"
#include "dns/custom.h"
#include "dns/message.h"

#include <stdint.h>
#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void answer(const struct custom_route *route)
{
    ldns_pkt *reply message_auto =
        ldns_pkt_query_new(ldns_dname_new_frm_str("a."), LDNS_RR_TYPE_A, LDNS_RR_CLASS_IN, 0);
    struct buf bytes buf_auto = BUF_INIT;
    custom_template_answer(reply, route, ldns_rr_owner(message_question(reply)));
    message_write(&bytes, reply, MESSAGE_UDP_PLAIN);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const names[] = {"", "pump.farm.test", "web.default.svc.cluster.local",
                                        "1.0.0.10.in-addr.arpa"};
    struct buf text buf_auto = BUF_INIT;
    utf8_append_mended(&text, (const char *)data, size);
    json_auto_t *value = json_stringn(buf_str(&text), text.len);
    json_auto_t *configmap =
        json_pack("{s{sO sO sO}}", "data", "a.server", value, "a.override", value, "list", value);
    struct custom *first = custom_read(configmap, "10.43.0.10", NULL);
    struct custom *custom = custom_read(configmap, "10.43.0.10", first);
    if (json_array_size(custom_problems(custom)) > CUSTOM_PROBLEMS_MAX + 1 ||
        !json_equal(custom_problems(custom), custom_problems(first)))
        abort();
    custom_free(first);
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        struct custom_route route;
        char again[NAME_MAX_SIZE];
        custom_route(&route, custom, names[i], LDNS_RR_TYPE_A);
        if (route.template)
            answer(&route);
        if (!route.fails && *route.name && !name_parse(again, route.name))
            abort();
    }
    custom_free(custom);
    return 0;
}
