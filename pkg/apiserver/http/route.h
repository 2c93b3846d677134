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
    ROUTE_CHAIN,            /* /katena/v1/chain, /katena/v1/chain/SUBCOMMAND (its name) */
    ROUTE_AGENT,            /* /katena/v1/agent/connect */
    ROUTE_NEIGHBOURS,       /* /katena/v1/neighbours/SERVICE (its name) */
    ROUTE_TX,               /* /katena/v1/tx, /katena/v1/tx/ID (its name) */
    ROUTE_WATCHES,          /* /katena/v1/ui/watch */
    ROUTE_ENDPOINT,         /* any other /katena/v1/WORD[/NAME]: extension.h */
};

struct route {
    enum route_what what;
    const char *group; /* strings are "" when absent, and live in storage */
    const char *version;
    const char *resource;
    const char *namespace;
    const char *name;
    const char *subresource;
    const char *word;  /* behind /katena/v1 */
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
