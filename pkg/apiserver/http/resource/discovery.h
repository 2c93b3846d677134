/*
 * API discovery: /api, /apis, /apis/G, /apis/G/V, each in the legacy form (APIVersions, APIGroupList,
 * APIGroup, APIResourceList) and, for the first two, aggregated (APIGroupDiscoveryList, KEP-3352). All of it
 * is generated from a kind set.
 */
#ifndef KATENA_HTTP_DISCOVERY_H
#define KATENA_HTTP_DISCOVERY_H

#include "base/buf.h"
#include "http/resource/negotiate.h"
#include "object/kind_set.h"

#include <stdbool.h>

/* The text of an aggregated document and its entity tag (quoted). as is NEGOTIATE_DISCOVERY_V2 or _V2BETA1.
 * They are made once for each set, since kubectl asks for them at nearly every command, and live as long as
 * it.
 */
struct discovery_document {
    struct buf text;
    char etag[67];
};
const struct discovery_document *discovery_aggregated(const struct kind_set *kinds, bool core,
                                                      enum negotiate_as as);
/* Its Content-Type. Static. */
const char *discovery_content_type(enum negotiate_as as);

/* The old forms; each appends the text. address is "HOST:PORT" as clients reach this server. */
void discovery_versions(const struct kind_set *kinds, struct buf *out, const char *address);
void discovery_groups(const struct kind_set *kinds, struct buf *out);
/* False when there is no such group (and version). */
bool discovery_group(const struct kind_set *kinds, struct buf *out, const char *group);
bool discovery_resources(const struct kind_set *kinds, struct buf *out, const char *group,
                         const char *version);

#endif
