/* What any client may send: an answer within the limit that is a message again, or none. */
#include "dns/answer.h"

#include "dns_zone.h"

#include <stdint.h>
#include <stdlib.h>

#define SERVICE(name, spec) \
    "{\"metadata\":{\"namespace\":\"default\",\"name\":\"" name "\"},\"spec\":{" spec "}}"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct zone *get_zone(void)
{
    static const char *const services[] = {
        SERVICE("web", "\"clusterIP\":\"10.43.0.5\",\"ports\":[{\"name\":\"http\",\"port\":80}]"),
        SERVICE("inner", "\"type\":\"ExternalName\",\"externalName\":\"web.default.svc.cluster.local\""),
        SERVICE("outer", "\"type\":\"ExternalName\",\"externalName\":\"www.example.com\"")};
    static struct zone zone;
    if (zone.names)
        return &zone;
    zone_init(&zone);
    zone_add_network(&zone, "10.43.0.0/16");
    for (size_t i = 0; i < sizeof(services) / sizeof(*services); i++) {
        json_t *service = json_loads(services[i], 0, NULL);
        zone_set(&zone, ZONE_SERVICE, service);
        json_decref(service);
    }
    return &zone;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    ldns_pkt *query message_auto = NULL, *reply message_auto = NULL, *again message_auto = NULL;
    struct buf out buf_auto = BUF_INIT;
    if (!message_read_query(&query, &reply, data, size))
        return 0;
    size_t max = message_udp_size(query);
    struct answer_options options = {.records_max = max / 16 + 1, .turn = size ? data[0] : 0};
    if (query)
        ldns_rdf_deep_free(answer_from_zone(reply, get_zone(), &options));
    message_write(&out, reply, max);
    if (out.len < MESSAGE_HEADER_SIZE || out.len > max ||
        ldns_wire2pkt(&again, (const uint8_t *)out.data, out.len) != LDNS_STATUS_OK)
        abort();
    return 0;
}
