/*
 * The routing model, into which Ingresses, IngressRoutes and the Gateway API are translated. Pure.
 * docs/internals/routing.md describes the steps that a request takes through it.
 *
 * A route is a host and a path (plan.h), which haproxy finds in a map.
 *
 * A condition is {"tests", "rank", "backend", "guarded"}, and wins over the routes and conditions of a later
 * rank. If it is "lenient", a pattern that reaches its limit of steps does not match; else the request is
 * refused.
 *
 * An override is the same with an "order" in place of the rank, which follows Traefik's priorities.
 *
 * The "backend" of these three is a target: the name of a backend, or of a split, which is
 * [{"backend", "below": its upper end in ROUTING_SPLIT_RANGE}].
 *
 * A test is {"type", "value" or "pattern"}, and may have "name" and "negated".
 */
#ifndef KATENA_INGRESS_ROUTING_H
#define KATENA_INGRESS_ROUTING_H

#include <jansson.h>

#define ROUTING_TESTS_MAX 40 /* of a condition: a line of haproxy has 64 words */
#define ROUTING_VALUE_MAX 4096

/* Every request may have to pass a rule of haproxy for each condition and each part of a split, so their time
 * counts like memory. */
#define ROUTING_RULE_BYTES (48 << 10)
#define ROUTING_PATTERN_BYTES (128 << 10)

#define ROUTING_SPLIT_PREFIX "split-"
#define ROUTING_SPLIT_RANGE 1000000000

/* Targets that are not backends of the plan. */
#define ROUTING_INVALID "invalid"     /* 500, or a closed connection */
#define ROUTING_TERMINATE "terminate" /* the connection is served as HTTPS */
#define ROUTING_DECRYPT "decrypt:"    /* before a target, which gets the stream without TLS */

/* In place of a server name: all connections that no server name routes, with or without TLS. */
#define ROUTING_PLAIN "+"

/* A value is not empty, except for a parameter. A pattern is one of filter/template.h, and is anchored. */
enum routing_test_type {
    TEST_SCHEME,    /* at the nodes' ports 80 and 443 */
    TEST_GROUP,     /* "/NUMBER/": see gateway/plan.h */
    TEST_NAMESPACE, /* of the route or condition that has won */
    TEST_HOST,
    TEST_DOMAIN, /* the host without its first label */
    TEST_ROUTE,  /* the path of a route */
    TEST_PREFIX, /* the first characters of the path, in normal form */
    TEST_PATH,   /* a pattern for the decoded path */
    TEST_METHOD,
    TEST_FIRST_HEADER,
    TEST_ANY_HEADER, /* with a pattern, a request that has several is refused */
    TEST_FIRST_PARAMETER,
    TEST_ANY_PARAMETER, /* likewise */
    TEST_PEER,          /* a network with the source address of the connection */
    TEST_TYPES,
};

/* New tests. The name may be NULL. The pattern is taken, and NULL gives NULL. */
json_t *routing_test(enum routing_test_type type, const char *name, const char *value);
json_t *routing_pattern_test(enum routing_test_type type, const char *name, json_t *pattern);

enum routing_test_type routing_test_type(const json_t *test);

/* A new array: the tests that stand for a route at port 80 or 443, followed by `others`, which may be NULL.
 */
json_t *routing_tests_of(const char *route, json_t *others);

#endif
