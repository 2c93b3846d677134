/* Admission of DNSZones: each takes a thread on every node, and names in its certificate. */
#include "admission/admission.h"

#include "codec/json.h"
#include "object/dns_zone.h"

static const char *domain_of(const json_t *zone)
{
    const char *domain = json_str_or_empty(zone, "spec", "domain");
    return *domain ? domain : json_str_or_empty(zone, "spec", "zone");
}

/* Each would delete the other's records. The server is not compared, because it can be changed later. */
static bool shares_records(const json_t *zone, const json_t *other)
{
    const json_t *id = json_at(zone, "spec", "ownerID");
    return !json_equal(json_at(zone, "metadata", "name"), json_at(other, "metadata", "name")) &&
           !strcmp(domain_of(zone), domain_of(other)) && json_string_length(id) &&
           (json_equal(id, json_at(other, "spec", "ownerID")) ||
            json_equal(id, json_at(other, "status", "ownerID")));
}

int admission_dns_zone(struct api_call *call, json_t *zone)
{
    json_auto_t *zones = NULL;
    int rc = call_find_all(call, call->kind, &zones);
    for (size_t i = 0; i < json_array_size(zones); i++)
        if (shares_records(zone, json_array_get(zones, i)))
            return call_forbidden(call, admission_name(zone),
                                  "spec.ownerID: another DNSZone has the same owner ID and domain");
    if (rc || json_array_size(zones) < DNS_ZONES_MAX)
        return rc;
    return call_forbidden(call, admission_name(zone), "a cluster can have at most %d DNSZones",
                          DNS_ZONES_MAX);
}
