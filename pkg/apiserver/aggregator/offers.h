/*
 * What other servers offer, put into the documents of discovery. Pure.
 *
 * An offer is {"spec": of its APIService, "resources": of its APIResourceList}; without resources the server
 * is not available. It takes the place of what the API itself has of that group version. Groups and
 * versions stand where their priorities say.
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
