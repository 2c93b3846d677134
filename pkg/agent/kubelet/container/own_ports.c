/* See own_ports.h. */
#include "kubelet/container/own_ports.h"

#include "codec/json.h"

#include <string.h>
#include <strings.h>

static bool shares_address(const struct own_ports *own, const char *address)
{
    return !*address || ip_is_any(address) || ip_is_any(own->address) || !strcmp(own->address, address);
}

static int check_port(const struct own_ports *own, const json_t *port, struct err *err)
{
    struct port_use uses[PORTS_MAX];
    size_t count = ports_of(uses, &own->ports);
    int number = (int)json_int_or(0, port, "hostPort");
    for (const struct port_use *use = uses; use < uses + count; use++)
        if (use->flags & PORT_RESERVED && number >= use->first && number <= use->last &&
            !strcasecmp(json_str(port, "protocol") ?: "TCP", use->protocol) &&
            shares_address(own, json_str_or_empty(port, "hostIP")))
            return err_set(err, ERR_CONFLICT,
                           "the hostPort %d is katena's %s port on this node: choose another", number,
                           use->name);
    return 0;
}

static int check_containers(const struct own_ports *own, const json_t *containers, struct err *err)
{
    int rc = 0;
    for (size_t i = 0; i < json_array_size(containers); i++) {
        const json_t *ports = json_at(json_array_get(containers, i), "ports");
        for (size_t k = 0; !rc && k < json_array_size(ports); k++)
            rc = check_port(own, json_array_get(ports, k), err);
    }
    return rc;
}

/* A pod in the host's network gets no rules, and cannot bind a port that is in use. */
int own_ports_check(const struct own_ports *own, const json_t *pod, struct err *err)
{
    if (json_bool_at(pod, "spec", "hostNetwork"))
        return 0;
    return check_containers(own, json_at(pod, "spec", "containers"), err)
               ?: check_containers(own, json_at(pod, "spec", "initContainers"), err);
}
