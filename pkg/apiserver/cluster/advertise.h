/*
 * The endpoint reconciler of the kubernetes Service, through which pods reach the API. A node adds its
 * address at startup (bootstrap.c). From then on a thread, which sleeps while nothing changes, keeps the
 * endpoints correct:
 *
 *   - Each node restores its own address, which the other side of a partition may have removed.
 *   - The address of a node that has been unreachable for some seconds is removed by one of the remaining
 *     nodes, so pods find the API on each side of a partition.
 */
#ifndef KATENA_CLUSTER_ADVERTISE_H
#define KATENA_CLUSTER_ADVERTISE_H

#include "context/shared.h"

struct api_advertise;

/* After the bootstrap. */
void advertise_start(struct api_server *server);
void advertise_stop(struct api_server *server); /* before the verbs are stopped; takes a server without any */

#endif
