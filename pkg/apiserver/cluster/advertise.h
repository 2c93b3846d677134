/*
 * Where pods reach the API: the endpoints of the kubernetes Service. A start of this node puts its address
 * there (bootstrap.c); this keeps them right from then on, by a thread that sleeps while nothing changes:
 *
 *   - Each node sees to its own address, which the other side of a cut may have taken out.
 *   - What belongs to a node that is gone for some seconds is taken out by one of those that are left; so on
 *     each side of a cut, pods find the API.
 */
#ifndef KATENA_CLUSTER_ADVERTISE_H
#define KATENA_CLUSTER_ADVERTISE_H

#include "context/shared.h"

struct api_advertise;

/* After the bootstrap. */
int advertise_start(struct api_server *server, struct err *err);
void advertise_stop(struct api_server *server); /* before the verbs are stopped; takes a server without any */

#endif
