/*
 * Merges the resources of aggregated API servers into the discovery documents. Pure.
 *
 * An offer is {"spec": of its APIService, "resources": of its APIResourceList}; without resources the server
 * is unavailable. It replaces the API server's own entry for that group version. Groups and versions are
 * ordered by their priorities.
 */
#ifndef KATENA_AGGREGATOR_OFFERS_H
#define KATENA_AGGREGATOR_OFFERS_H

#include <jansson.h>

enum offers_document {
    OFFERS_GROUP_LIST,     /* APIGroupList */
    OFFERS_DISCOVERY_LIST, /* APIGroupDiscoveryList */
    OFFERS_OPENAPI_INDEX,  /* /openapi/v3 */
};
void offers_add(json_t *document, enum offers_document type, const json_t *offers);

#endif
