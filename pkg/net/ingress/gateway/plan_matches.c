/*
 * The matches of HTTPRoutes and GRPCRoutes, and their precedence. See plan_internal.h. A match that has only
 * a path becomes a route of the plan. Any other becomes a condition, which overrules routes of a later rank.
 */
#include "ingress/gateway/plan_internal.h"

#include "base/mem.h"
#include "ingress/filter/filter.h"
#include "ingress/filter/template.h"
#include "ingress/path.h"

/* The weight of a prefix is twice its length. */
#define WEIGHT_OF_GRPC_METHOD 3 /* of any service: between no prefix and that of a service */
#define WEIGHT_OF_PATTERN (4 * INGRESS_ROUTE_MAX)
#define WEIGHT_OF_EXACT (WEIGHT_OF_PATTERN + 1)

/* What is decoded may have line breaks. */
static json_t *whole(const char *expression, struct err *err)
{
    return ingress_pattern("(?s)^", expression, "\\z", err);
}

/* ---- paths ---- */

static json_t *of_literal(const char *path, bool exact, struct err *err)
{
    buf_auto struct buf place = BUF_INIT;
    ingress_path_put_normal(&place, path, strlen(path));
    if (place.len > INGRESS_ROUTE_MAX) {
        err_set(err, ERR_INVALID, "the path is longer than %d bytes", INGRESS_ROUTE_MAX);
        return NULL;
    }
    if (exact || place.data[place.len - 1] != '/')
        buf_puts(&place, exact ? "/?" : "/");
    return json_pack("{ss si}", "path", place.data, "weight", exact ? WEIGHT_OF_EXACT : 2 * (int)place.len);
}

static json_t *of_pattern(const char *expression, int weight, struct err *err)
{
    return json_pack("{so si}", "pattern", whole(expression, err), "weight", weight);
}

static json_t *unknown_type(const char *type, struct err *err)
{
    err_set(err, ERR_INVALID, "the type %.60s is not supported", type);
    return NULL;
}

static json_t *read_path(const json_t *path, struct err *err)
{
    const char *type = json_str(path, "type") ?: "PathPrefix", *value = json_str(path, "value") ?: "/";
    if (!strcmp(type, "RegularExpression"))
        return of_pattern(value, WEIGHT_OF_PATTERN, err);
    if (strcmp(type, "Exact") != 0 && strcmp(type, "PathPrefix") != 0)
        return unknown_type(type, err);
    return of_literal(value, !strcmp(type, "Exact"), err);
}

/* A call has the path /SERVICE/METHOD. The name of a method has no character that is special in a pattern. */
static json_t *read_grpc_method(const json_t *spec, struct err *err)
{
    const char *type = json_str(spec, "type") ?: "Exact", *service = json_str_or_empty(spec, "service"),
               *method = json_str_or_empty(spec, "method");
    const bool exact = !strcmp(type, "Exact");
    if (!exact && strcmp(type, "RegularExpression") != 0)
        return unknown_type(type, err);
    if (exact && (*service || !*method)) {
        mem_auto char *path = mem_printf("/%s/%s", service, method);
        return of_literal(path, *method, err);
    }
    mem_auto char *both =
        mem_printf("/(?:%s)/(?:%s)", *service ? service : "[^/]+", *method ? method : "[^/]+");
    return of_pattern(both, exact ? WEIGHT_OF_GRPC_METHOD : WEIGHT_OF_PATTERN, err);
}

/* ---- headers and parameters ---- */

static json_t *read_value(enum routing_test_type test, const json_t *spec, struct err *err)
{
    const char *type = json_str(spec, "type") ?: "Exact";
    json_t *name = json_at(spec, "name"), *value = json_at(spec, "value");
    if (!ingress_is_token(name) || !json_string_length(value) ||
        json_string_length(value) > ROUTING_VALUE_MAX) {
        err_set(err, ERR_INVALID,
                "a header or parameter needs a value, and a name of letters, digits and -_.");
        return NULL;
    }
    if (!strcmp(type, "RegularExpression"))
        return routing_pattern_test(test, json_string_value(name), whole(json_string_value(value), err));
    return strcmp(type, "Exact") ? unknown_type(type, err)
                                 : routing_test(test, json_string_value(name), json_string_value(value));
}

/* Of entries with the same name, only the first counts. */
static int read_values(json_t *match, const char *member, const json_t *specs, enum routing_test_type test,
                       struct err *err)
{
    int (*compare)(const char *, const char *) = test == TEST_FIRST_HEADER ? strcasecmp : strcmp;
    const json_t *spec;
    size_t i;
    json_array_foreach(specs, i, spec)
    {
        size_t first = 0;
        while (compare(json_str_or_empty(json_array_get(specs, first), "name"),
                       json_str_or_empty(spec, "name")) != 0)
            first++;
        if (first == i &&
            json_array_append_new(json_array_ensure(match, member), read_value(test, spec, err)))
            return ERR_INVALID;
    }
    if (json_array_size(json_object_get(match, member)) > GATEWAY_VALUES_MAX)
        return err_set(err, ERR_INVALID, "it has more than %d %s", GATEWAY_VALUES_MAX, member);
    return 0;
}

json_t *gateway_read_match(enum ingress_kind kind, const json_t *spec, struct err *err)
{
    const bool grpc = kind == INGRESS_GRPC_ROUTES;
    json_t *method = grpc ? NULL : json_at(spec, "method");
    json_auto_t *match =
        grpc ? read_grpc_method(json_at(spec, "method"), err) : read_path(json_at(spec, "path"), err);
    if (!match || read_values(match, "headers", json_at(spec, "headers"), TEST_FIRST_HEADER, err) ||
        read_values(match, "queryParams", json_at(spec, "queryParams"), TEST_FIRST_PARAMETER, err))
        return NULL;
    if (method && !ingress_is_token(method)) {
        err_set(err, ERR_INVALID, "the method is not valid");
        return NULL;
    }
    json_object_set(match, "method", method);
    return json_incref(match);
}

static int64_t count_patterns(const json_t *specs)
{
    int64_t count = 0;
    for (size_t i = 0; i < json_array_size(specs); i++)
        count += !strcmp(json_str_or_empty(json_array_get(specs, i), "type"), "RegularExpression");
    return count;
}

/* The path of a gRPC call is a pattern unless it has a service and is exact. */
int64_t gateway_match_patterns(const json_t *spec)
{
    const json_t *call = json_at(spec, "method"), *path = json_is_object(call) ? call : json_at(spec, "path");
    const bool of_path = !strcmp(json_str_or_empty(path, "type"), "RegularExpression") ||
                         (json_is_object(call) && !json_at(call, "service"));
    return of_path + count_patterns(json_at(spec, "headers")) + count_patterns(json_at(spec, "queryParams"));
}

json_t *gateway_read_path(enum ingress_kind kind, const json_t *spec)
{
    struct err err;
    json_auto_t *only =
        json_pack("{sO*}", kind == INGRESS_GRPC_ROUTES ? "method" : "path",
                  kind == INGRESS_GRPC_ROUTES ? json_at(spec, "method") : json_at(spec, "path"));
    return gateway_match_patterns(only) ? NULL : gateway_read_match(kind, only, &err);
}

bool gateway_match_is_conditional(const json_t *match)
{
    return json_at(match, "pattern") || json_at(match, "method") || json_at(match, "headers") ||
           json_at(match, "queryParams");
}

/* ---- precedence ---- */

static json_t *tests_of(const json_t *match)
{
    mem_auto char *group = mem_printf("/%d/", (int)json_int_or(0, match, "group"));
    const char *path = json_str(match, "path"), *method = json_str(match, "method");
    json_t *tests =
        json_pack("[o o o*]", routing_test(TEST_GROUP, NULL, group),
                  path ? routing_test(TEST_ROUTE, NULL, path)
                       : routing_pattern_test(TEST_PATH, NULL, json_incref(json_at(match, "pattern"))),
                  method ? routing_test(TEST_METHOD, NULL, method) : NULL);
    json_array_extend(tests, json_at(match, "headers"));
    json_array_extend(tests, json_at(match, "queryParams"));
    return tests;
}

/* The matches were added by the age of their routes, and in the order of their rules. */
void gateway_finish_matches(struct gateway_planning *g)
{
    const size_t count = json_array_size(g->matches);
    mem_auto struct planning_ranked *all = mem_calloc(count + 1, sizeof(*all));
    json_t *routes = g->base->plan->routes, *match;
    size_t i;
    json_array_foreach(g->matches, i, match)
    {
        all[i] = (struct planning_ranked){
            match,
            {hostname_precedence(json_str_or_empty(match, "hostname")), json_int_or(0, match, "weight"),
             json_at(match, "method") != NULL, (int64_t)json_array_size(json_at(match, "headers")),
             (int64_t)json_array_size(json_at(match, "queryParams")), -(int64_t)i}};
    }
    planning_rank(all, count, "rank");
    for (i = 0; i < count; i++) {
        match = all[i].item;
        mem_auto char *route = mem_printf(GATEWAY_ROUTE_PREFIX "%d%s", (int)json_int_or(0, match, "group"),
                                          json_str_or_empty(match, "path"));
        if (gateway_match_is_conditional(match)) {
            json_object_set_new(match, "tests", tests_of(match));
            json_object_set_new(match, "lenient", json_boolean(!json_bool_at(match, "guarded")));
            json_array_append(g->base->plan->conditions, match);
        } else if (!json_object_get(routes, route)) {
            json_object_set(routes, route, match);
        }
    }
}
