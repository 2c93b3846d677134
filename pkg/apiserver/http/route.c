/* See route.h. */
#include "http/route.h"

#include "base/mem.h"

#include <string.h>

#define PARTS_MAX 16

struct parts {
    const char *items[PARTS_MAX];
    size_t count;
    bool too_many;
};

/* Cuts text at slashes, in place; an empty part (a double or trailing slash) makes no part. */
static void split(struct parts *parts, char *text)
{
    char *save = NULL;
    memset(parts, 0, sizeof(*parts));
    for (char *part = strtok_r(text, "/", &save); part; part = strtok_r(NULL, "/", &save)) {
        if (parts->count == PARTS_MAX) {
            parts->too_many = true;
            return;
        }
        parts->items[parts->count++] = part;
    }
}

static const char *part_at(const struct parts *parts, size_t i)
{
    return i < parts->count ? parts->items[i] : "";
}

/* The rest of a resource path, from its i-th part: [watch/] [namespaces/NS/] RESOURCE [/NAME [/SUBRESOURCE]].
 */
static void parse_resource(struct route *out, const struct parts *parts, size_t i)
{
    if (strcmp(part_at(parts, i), "watch") == 0) {
        out->watch = true;
        i++;
    }
    if (i >= parts->count) {
        out->what = out->watch ? ROUTE_NONE : ROUTE_GROUP_VERSION;
        return;
    }
    out->what = ROUTE_RESOURCE;
    /* A namespace's own subresources are not resources inside it. */
    if (strcmp(part_at(parts, i), "namespaces") == 0 && parts->count > i + 2 &&
        strcmp(part_at(parts, i + 2), "status") != 0 && strcmp(part_at(parts, i + 2), "finalize") != 0) {
        out->namespace = part_at(parts, i + 1);
        i += 2;
    }
    out->resource = part_at(parts, i);
    out->name = part_at(parts, i + 1);
    out->subresource = part_at(parts, i + 2);
    out->deep = parts->count > i + 3;
}

static void parse_openapi(struct route *out, const struct parts *parts)
{
    const char *form = part_at(parts, 1);
    if (strcmp(form, "v2") == 0 && parts->count == 2)
        out->what = ROUTE_OPENAPI_V2;
    else if (strcmp(form, "v3") == 0 && parts->count == 2)
        out->what = ROUTE_OPENAPI_V3_INDEX;
    else if (strcmp(form, "v3") == 0 && parts->count == 4 && strcmp(part_at(parts, 2), "api") == 0) {
        out->what = ROUTE_OPENAPI_V3;
        out->version = part_at(parts, 3);
    } else if (strcmp(form, "v3") == 0 && parts->count == 5 && strcmp(part_at(parts, 2), "apis") == 0) {
        out->what = ROUTE_OPENAPI_V3;
        out->group = part_at(parts, 3);
        out->version = part_at(parts, 4);
    }
}

static void parse_katena(struct route *out, const struct parts *parts)
{
    static const struct {
        const char *word, *name; /* NULL: any */
        enum route_what what;
    } own[] = {{"chain", NULL, ROUTE_CHAIN},
               {"agent", NULL, ROUTE_AGENT},
               {"tx", NULL, ROUTE_TX},
               {"neighbours", NULL, ROUTE_NEIGHBOURS},
               {"ui", "watch", ROUTE_WATCHES}};
    if (parts->count < 3 || parts->count > 4 || strcmp(part_at(parts, 1), "v1") != 0)
        return;
    out->what = ROUTE_ENDPOINT;
    out->word = part_at(parts, 2);
    out->name = part_at(parts, 3);
    for (size_t i = 0; i < sizeof(own) / sizeof(*own); i++)
        if (!strcmp(out->word, own[i].word) && !strcmp(out->name, own[i].name ?: out->name))
            out->what = own[i].what;
}

static void parse_other(struct route *out, const struct parts *parts)
{
    static const struct {
        const char *first, *second;
        enum route_what what;
    } fixed[] = {
        {"version", "", ROUTE_VERSION},
        {"metrics", "", ROUTE_METRICS},
        {"metrics", "slis", ROUTE_SLIS},
        {".well-known", "openid-configuration", ROUTE_OPENID},
    };
    const char *first = part_at(parts, 0);
    for (size_t i = 0; i < sizeof(fixed) / sizeof(*fixed); i++)
        if (parts->count <= 2 && strcmp(first, fixed[i].first) == 0 &&
            strcmp(part_at(parts, 1), fixed[i].second) == 0)
            out->what = fixed[i].what;
    if (strcmp(first, "openid") == 0 && parts->count == 3 && strcmp(part_at(parts, 1), "v1") == 0 &&
        strcmp(part_at(parts, 2), "jwks") == 0)
        out->what = ROUTE_JWKS;
    if (parts->count <= 2 &&
        (strcmp(first, "healthz") == 0 || strcmp(first, "livez") == 0 || strcmp(first, "readyz") == 0)) {
        out->what = ROUTE_HEALTH;
        out->name = first;
        out->check = part_at(parts, 1);
    }
    if (parts->count <= 2 && strcmp(first, "ui") == 0) {
        out->what = ROUTE_PAGE;
        out->name = part_at(parts, 1);
    }
    if (strcmp(first, "openapi") == 0)
        parse_openapi(out, parts);
    if (strcmp(first, "katena") == 0)
        parse_katena(out, parts);
}

void route_parse(struct route *out, const char *path)
{
    *out = (struct route){
        .what = ROUTE_NONE,
        .group = "",
        .version = "",
        .resource = "",
        .namespace = "",
        .name = "",
        .subresource = "",
        .word = "",
        .check = "",
        .storage = mem_strdup(path),
    };
    struct parts parts;
    split(&parts, out->storage);
    /* Behind a proxy, of a node or in a namespace, a path is as deep as its server likes. */
    if (parts.too_many && strcmp(part_at(&parts, 4), "proxy") != 0 &&
        strcmp(part_at(&parts, 6), "proxy") != 0)
        return;
    const char *first = part_at(&parts, 0);
    if (parts.count == 0) {
        out->what = ROUTE_INDEX;
    } else if (strcmp(first, "api") == 0) {
        out->version = part_at(&parts, 1);
        if (parts.count == 1)
            out->what = ROUTE_API_VERSIONS;
        else
            parse_resource(out, &parts, 2);
    } else if (strcmp(first, "apis") == 0) {
        out->group = part_at(&parts, 1);
        out->version = part_at(&parts, 2);
        if (parts.count == 1)
            out->what = ROUTE_GROUPS;
        else if (parts.count == 2)
            out->what = ROUTE_GROUP;
        else
            parse_resource(out, &parts, 3);
    } else {
        parse_other(out, &parts);
    }
}

void route_free(struct route *route)
{
    free(route->storage);
    route->storage = NULL;
}

bool route_verb(const struct route *route, const char *method, bool watching, enum api_verb *verb)
{
    bool named = *route->name;
    if (strcmp(method, "GET") == 0 || strcmp(method, "HEAD") == 0)
        *verb = (watching && !*route->subresource) || route->watch ? API_WATCH : named ? API_GET : API_LIST;
    else if (strcmp(method, "OPTIONS") == 0 && strcmp(route->subresource, "proxy") == 0)
        *verb = API_GET;
    else if (strcmp(method, "POST") == 0)
        *verb = API_CREATE;
    else if (strcmp(method, "PUT") == 0)
        *verb = API_UPDATE;
    else if (strcmp(method, "PATCH") == 0)
        *verb = API_PATCH;
    else if (strcmp(method, "DELETE") == 0)
        *verb = named ? API_DELETE : API_DELETE_COLLECTION;
    else
        return false;
    return true;
}

bool route_allows(const struct schema_kind *kind, const char *subresource, enum api_verb verb)
{
    const struct schema_subresource *sub = schema_subresource_find(kind, subresource);
    const char *const *verbs = *subresource ? (sub ? sub->verbs : NULL) : kind->verbs;
    return schema_has_text(verbs, api_verb_name(verb));
}
