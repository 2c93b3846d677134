/*
 * Content negotiation (RFC 9110, 12.5.1, with Kubernetes' media type parameters): JSON, YAML or protobuf; the
 * object itself, a Table, or its metadata alone. Pure.
 */
#ifndef KATENA_HTTP_NEGOTIATE_H
#define KATENA_HTTP_NEGOTIATE_H

#include <stdbool.h>
#include <stddef.h>

enum negotiate_media {
    NEGOTIATE_JSON = 1,
    NEGOTIATE_YAML = 2,
    NEGOTIATE_PROTOBUF = 4,
    NEGOTIATE_OPENAPI_PROTOBUF = 8,  /* of /openapi/v2 */
    NEGOTIATE_PARTIAL_PROTOBUF = 16, /* an offer, never a result: protobuf for metadata alone */
};

enum negotiate_as {
    NEGOTIATE_OBJECT = 1,
    NEGOTIATE_TABLE = 2,
    NEGOTIATE_PARTIAL = 4,       /* PartialObjectMetadata */
    NEGOTIATE_PARTIAL_LIST = 8,  /* PartialObjectMetadataList */
    NEGOTIATE_DISCOVERY_V2 = 16, /* APIGroupDiscoveryList, g=apidiscovery.k8s.io */
    NEGOTIATE_DISCOVERY_V2BETA1 = 32,
};

struct negotiate_result {
    enum negotiate_media media;
    enum negotiate_as as;
    bool v1beta1; /* meta.k8s.io/v1beta1 was asked for */
};

/* The best of what an Accept header (NULL or "": anything) and the server agree on; ties go to a type before
 * a wildcard, then to the earlier clause. A wildcard gets JSON. media and as are the sets on offer. False:
 * nothing (406). */
bool negotiate(const char *accept, unsigned media, unsigned as, struct negotiate_result *out);

/* The media types on offer, "application/json, application/yaml, …", for the message of a 406. */
void negotiate_offers(char *out, size_t size, unsigned media);

#endif
