/*
 * Finds the Ingresses, Gateways and routes for which haproxy rejects a configuration, so that they are
 * blocked and all others are served. The planner should refuse such objects itself; this is for what it does
 * not know of haproxy. Pure, apart from the check that it is given.
 */
#ifndef KATENA_INGRESS_REJECTION_H
#define KATENA_INGRESS_REJECTION_H

#include "base/err.h"
#include "ingress/haproxy_config.h"

struct ingress_rejections {
    /* ERR_INVALID: haproxy rejects the setup. Any other error: it could not be asked. */
    int (*check)(void *arg, const struct haproxy_setup *setup, struct err *err);
    void *arg;
    bool suspected;               /* the caller's to set: haproxy has failed to start */
    json_t *objects;              /* subject (subject.h): why; the caller's to release, and NULL at first */
    char digest[FINGERPRINT_MAX]; /* of the configuration with all objects, in which these were found */
};

/* As ingress_plan_make, with the rejected objects blocked. They are searched whenever the configuration
 * changes while there are some or some are suspected. Otherwise nothing is checked. */
void ingress_plan_make_accepted(struct ingress_plan *plan, struct ingress_world *world,
                                struct ingress_rejections *rejections);

#endif
