/*
 * Decides which problems (health/problem.h) a node has to send alerts for. Pure.
 *
 * All nodes compare what they find with one record of the alerts that were sent. A difference has to persist
 * for a while, and the later a node comes in the order of names, the longer it waits: so one node sends the
 * alert, and the next one only if that one cannot.
 */
#ifndef KATENA_ALERT_ALERT_PLAN_H
#define KATENA_ALERT_ALERT_PLAN_H

#include <jansson.h>
#include <stdint.h>

#define ALERT_TURN_US INT64_C(60000000) /* longer than looking and sending take */
#define ALERT_TOLD_MAX 100 /* of each reason, for troubles in namespaces: users can make any number */

struct alert_facts {
    const char *self;
    json_t *members; /* by name: whether it can be reached */
    json_t *found;   /* troubles */
    json_t *told;    /* the record: the data of a ConfigMap */
    int64_t after_us, now_us;
    uint64_t ignored; /* of struct alert_options */
};

/* NULL: nothing is to be told. Else the caller's {"alerts": […], "record": …}: the first as in
 * docs/operations/monitoring.md, the most severe first; the second is a merge patch for `told`. since is the
 * node's memory of when each difference began. */
json_t *alert_plan(const struct alert_facts *facts, json_t *since);

#endif
