/* Parses the `match` of Traefik's IngressRoutes and IngressRouteTCPs into the tests of ingress/routing.h.
 * Pure. */
#ifndef KATENA_INGRESS_TRAEFIK_RULE_H
#define KATENA_INGRESS_TRAEFIK_RULE_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#define TRAEFIK_RULE_BYTES_MAX 16384
#define TRAEFIK_ALTERNATIVES_MAX 256
#define TRAEFIK_MATCHERS_MAX 32 /* of one alternative */
#define TRAEFIK_PATTERNS_MAX 32

struct traefik_syntax {
    bool v2;  /* that of Traefik 2 */
    bool tcp; /* of an IngressRouteTCP */
};

/*
 * Returns the alternatives of a rule, [[test]], the caller's. Adds the work to *cost, in bytes.
 *
 * If err->code is set afterwards, the rule must not be served. The alternatives then include all that Traefik
 * might match; there are none if no version of Traefik accepts the rule.
 */
json_t *traefik_rule_parse(const char *text, struct traefik_syntax syntax, int64_t *cost, struct err *err);

/* Removes from an alternative the tests that a route (ingress/plan.h) can express, and returns that route
 * without its scheme. The caller frees it. */
char *traefik_rule_take_place(json_t *tests);

#endif
