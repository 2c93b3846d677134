/* Translates the filters and timeouts of HTTPRoutes and GRPCRoutes into those of filter.h. Pure. */
#ifndef KATENA_INGRESS_FILTER_ROUTE_H
#define KATENA_INGRESS_FILTER_ROUTE_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>

/* How a request has come to a rule. */
struct route_context {
    const char *path; /* the prefix that it has matched, in normal form and with a final slash */
    int port;         /* of the listener */
    bool secure;
    /* Appends the filters of a Middleware beside the route. */
    int (*add_middleware)(void *arg, json_t *filters, const char *name, struct err *err);
    void *arg;
};

/* These append to `filters`. ERR_INVALID: something is not supported. */
int ingress_route_read_rule(json_t *filters, const json_t *rule, const struct route_context *context,
                            struct err *err);
int ingress_route_read_filters(json_t *filters, const json_t *list, const struct route_context *context,
                               struct err *err);

#endif
