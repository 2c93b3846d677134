/*
 * The endpoints of the kubernetes Service, through which pods reach the API. Each node adds its own address
 * to the Endpoints "kubernetes" and to an EndpointSlice.
 *
 * A subset of Endpoints, and a whole EndpointSlice, has one port for all its addresses. Nodes whose APIs use
 * another port get their own list: a further subset, and the slice "kubernetes-PORT". The slice "kubernetes"
 * keeps its port for as long as it has any address: a node that does not know of further slices reads only
 * this one, and only the addresses with its own port, and writes nothing when it is among them.
 */
#ifndef KATENA_CLUSTER_ENDPOINTS_H
#define KATENA_CLUSTER_ENDPOINTS_H

#include "context/shared.h"

#include <jansson.h>

/* Which of the addresses stay: all, those of the cluster's nodes, of those that live. */
enum endpoints_rule { ENDPOINTS_ALL, ENDPOINTS_MEMBERS, ENDPOINTS_LIVE };

/* Leaves out the others, and adds this node's. Blocks; writes only what is not so yet. */
int endpoints_refresh(struct api_server *server, enum endpoints_rule rule, struct err *err);

/* Of this node's API. */
int endpoints_port(const struct api_server *server);

/* What the slice of a port is called that does not have the name of the Service. */
#define ENDPOINTS_SLICE "kubernetes-%d"

/* ---- endpoints_plan.c: how the lists are to be ---- */

/* The own address, "" for a node that others cannot reach, and what says which others stay. */
struct endpoints_view {
    const char *ip;
    int port;
    bool (*stays)(void *arg, const char *ip, int port);
    void *arg;
};

/* Lists are an array of {"name", "port", "ips"}, and so is the result, which is new: without what does not
 * stay, without empty lists, with the own address. Each address is in the first list of its port that had it.
 */
json_t *endpoints_plan(const json_t *lists, const struct endpoints_view *view);

#endif
