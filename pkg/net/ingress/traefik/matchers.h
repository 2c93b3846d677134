/* The functions in Traefik's rules, such as Host and PathPrefix. Pure. */
#ifndef KATENA_INGRESS_TRAEFIK_MATCHERS_H
#define KATENA_INGRESS_TRAEFIK_MATCHERS_H

#include "ingress/traefik/rule.h"

struct traefik_call {
    const char *name;
    const json_t *arguments; /* strings */
    struct traefik_syntax syntax;
    int *patterns;  /* counts those that the rule has compiled */
    json_t *tests;  /* the caller's array, for the result */
    bool needs_all; /* a result: else one of the tests is enough */
};

/* ERR_INVALID: Traefik refuses the call too. ERR_NOT_ACCEPTABLE: it may accept it. The test for a path
 * pattern may have a "path" with which all that it matches begins. */
int traefik_matcher_read(struct traefik_call *call, struct err *err);

#endif
