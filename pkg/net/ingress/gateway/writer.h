/*
 * Writes what the Gateway API needs into the cluster: the class, the Gateways' Services, and all statuses.
 * Only for the publisher's thread. Each function that writes returns false if a write has failed, and should
 * be tried again.
 */
#ifndef KATENA_INGRESS_GATEWAY_WRITER_H
#define KATENA_INGRESS_GATEWAY_WRITER_H

#include "client/client.h"
#include "ingress/plan.h"

/* Whether gateway_write_classes has nothing to do. Pure; needs only the kinds that are always watched. */
bool gateway_classes_are_current(const struct ingress_world *world);

bool gateway_write_classes(struct client *client, const struct ingress_world *world);

/* Takes our status from the Gateways that have gone to another class. `held` is the caller's memory of those
 * that may have one, at first empty. */
bool gateway_release(struct client *client, const struct ingress_world *world, json_t *held);

/* Does nothing unless `node` is the first that serves Gateways, or there is none, or no socket is
 * needed any more. */
bool gateway_write_all(struct client *client, const struct ingress_world *world,
                       const struct gateway_plan *plan, const char *node);

#endif
