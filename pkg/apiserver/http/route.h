/*
 * Request routing: parses a method and a path (the URL layout of the Kubernetes API: /api/v1/…,
 * /apis/GROUP/V/…, and the non-resource paths). Pure.
 */
#ifndef KATENA_HTTP_ROUTE_H
#define KATENA_HTTP_ROUTE_H

#include "context/request.h"

enum route_what {
    ROUTE_NONE,             /* nothing is there: 404 */
    ROUTE_RESOURCE,         /* objects */
    ROUTE_API_VERSIONS,     /* /api */
    ROUTE_GROUPS,           /* /apis */
    ROUTE_GROUP,            /* /apis/GROUP */
    ROUTE_GROUP_VERSION,    /* /api/v1, /apis/GROUP/VERSION */
    ROUTE_INDEX,            /* / */
    ROUTE_VERSION,          /* /version */
    ROUTE_HEALTH,           /* /healthz, /livez, /readyz (the name), and one check below them */
    ROUTE_SLIS,             /* /metrics/slis */
    ROUTE_METRICS,          /* /metrics */
    ROUTE_OPENAPI_V2,       /* /openapi/v2 */
    ROUTE_OPENAPI_V3_INDEX, /* /openapi/v3 */
    ROUTE_OPENAPI_V3,       /* /openapi/v3/api/v1, /openapi/v3/apis/GROUP/VERSION */
    ROUTE_JWKS,             /* /openid/v1/jwks */
    ROUTE_OPENID,           /* /.well-known/openid-configuration */
    ROUTE_PAGE,             /* /ui, /ui/FILE (its name) */
    ROUTE_UNDO,             /* /katena/v1/undo/NAME */
    ROUTE_PAGE_VIEW,        /* /katena/v1/ui/NAME */
    ROUTE_CHAIN,            /* /katena/v1/chain, /katena/v1/chain/SUBCOMMAND (its name) */
    ROUTE_HISTORY,          /* /katena/v1/history/NAME */
    ROUTE_LOCKS,            /* /katena/v1/locks */
    ROUTE_BILLING,          /* /katena/v1/billing/NAME */
    ROUTE_CA,               /* /katena/v1/ca */
    ROUTE_JOIN,             /* /katena/v1/join */
    ROUTE_LINK,             /* /katena/v1/link */
    ROUTE_LINKS,            /* /katena/v1/links/NAME */
    ROUTE_STATUS,           /* /katena/v1/status */
    ROUTE_NODES,            /* /katena/v1/nodes, /katena/v1/nodes/NAME */
    ROUTE_AGENT,            /* /katena/v1/agent/connect */
    ROUTE_NEIGHBOURS,       /* /katena/v1/neighbours/SERVICE (its name) */
    ROUTE_USAGE,            /* /katena/v1/usage */
    ROUTE_COMMITTEE,        /* /katena/v1/committee */
    ROUTE_PARTITION,        /* /katena/v1/partition */
    ROUTE_BACKUPS,          /* /katena/v1/backups, /katena/v1/backups/NODE */
    ROUTE_VOLUMES,          /* /katena/v1/volumes/NAME */
    ROUTE_TRASH,            /* /katena/v1/trash */
    ROUTE_VOIDINGS,         /* /katena/v1/voidings */
    ROUTE_REVOCATIONS,      /* /katena/v1/revocations */
    ROUTE_POD_RANGES,       /* /katena/v1/podranges */
    ROUTE_EXPOSURE,         /* /katena/v1/exposure/NODE */
    ROUTE_IMAGES,           /* /katena/v1/images, /katena/v1/images/NODE */
    ROUTE_UPGRADE,          /* /katena/v1/upgrade */
    ROUTE_TX,               /* /katena/v1/tx, /katena/v1/tx/ID (its name) */
};

struct route {
    enum route_what what;
    const char *group; /* strings are "" when absent, and live in storage */
    const char *version;
    const char *resource;
    const char *namespace;
    const char *name;
    const char *subresource;
    const char *check; /* of ROUTE_HEALTH: the one check asked for */
    bool watch;        /* the old form, /api/v1/watch/… */
    bool deep;         /* more path behind the subresource: for proxies only */
    char *storage;
};

/* Splits a path whose percent-escapes are decoded. Always fills *out; release it with route_free. */
void route_parse(struct route *out, const char *path);
void route_free(struct route *route);

/* The verb of a request for a resource: watching says that the query has watch=true. False for a method that
 * means nothing here. */
bool route_verb(const struct route *route, const char *method, bool watching, enum api_verb *verb);

/* Whether kind (or its subresource) answers this verb. */
bool route_allows(const struct schema_kind *kind, const char *subresource, enum api_verb verb);

#endif
