/* Admission of DNSZones: each takes a thread on every node, and names in its certificate. */
#include "admission/admission.h"

#include "object/dns_zone.h"

int admission_dns_zone(struct api_call *call, json_t *zone)
{
    json_auto_t *zones = NULL;
    int rc = call_find_all(call, call->kind, &zones);
    if (rc || json_array_size(zones) < DNS_ZONES_MAX)
        return rc;
    return call_forbidden(call, admission_name(zone), "a cluster can have at most %d DNSZones",
                          DNS_ZONES_MAX);
}
