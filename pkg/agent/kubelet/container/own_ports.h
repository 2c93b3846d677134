/* Keeps a pod's hostPort from taking a port at which the node itself listens. Pure. */
#ifndef KATENA_KUBELET_OWN_PORTS_H
#define KATENA_KUBELET_OWN_PORTS_H

#include "base/err.h"
#include "base/ip.h"
#include "base/ports.h"

#include <jansson.h>

struct own_ports {
    struct ports_node ports;
    char address[IP_TEXT_MAX]; /* at which it listens; may be that for all */
};

/* ERR_CONFLICT if the rules of one of the pod's hostPorts would take the node's connections. */
int own_ports_check(const struct own_ports *own, const json_t *pod, struct err *err);

#endif
