/*
 * Reads the network settings of API objects, for the components that have to agree on them: kubelet,
 * controllers and the service proxy. Pure; strings are borrowed from the object.
 */
#ifndef KATENA_HELPERS_NETWORK_H
#define KATENA_HELPERS_NETWORK_H

#include "base/ip.h"
#include "client/client.h"

/* Of a Node that takes traffic for Services of type LoadBalancer: the TCP ports that it needs itself, each
 * with what for, as "api=6443,peers=6444,kubelet=10250". */
#define NETWORK_BALANCER "katena.io/load-balancer"
/* Of a Node whose ingress listens: where, as "80,443". */
#define NETWORK_INGRESS_PORTS "katena.io/ingress-ports"
/* In the same form, the ports on which it serves Gateways. */
#define NETWORK_GATEWAY_PORTS "katena.io/gateway-ports"
/* Of a Node: the namespaces, with commas, whose pods have had one of the ingress' ports before it. Their next
 * pods may take such a port back, as after a rollout. */
#define NETWORK_INGRESS_YIELDS "katena.io/ingress-yields-to"
/* The label of a Service that only the nodes with the same label serve, and never an address pool. */
#define NETWORK_NODE_POOL "svccontroller.k3s.cattle.io/lbpool"
/* Of a Node that sends answers back through the node that a connection came by: its Ethernet address, or
 * that it has none. */
#define NETWORK_LINK "katena.io/link-address"
#define NETWORK_LINK_NONE "none"
/* Behind that address: it does so without any load balancer, too. An older program reads past it, and takes
 * it away when the node goes back to that. */
#define NETWORK_LINK_NODE_PORTS " node-ports"
/* In the same way: also for external IPs, and through the tunnel. */
#define NETWORK_LINK_ALL_WAYS " all-ways"
/* And for endpoints at its own address, or at one that it was lent. */
#define NETWORK_LINK_HOSTS " hosts"
/* And before its public key, in hexadecimal: its pods' traffic is encrypted. */
#define NETWORK_LINK_WIREGUARD " wireguard="
/* Of a Node: addresses of its network that pods may have on other nodes, "ADDRESS=UID" with commas. */
#define NETWORK_LENT "katena.io/lent-addresses"
/* Of a Service, "true": its pods see the address of a node in place of the client's. "false": not even those
 * in a host's network do, or those that have taken their address along. */
#define NETWORK_MASQUERADE "katena.io/masquerade"
/* The label of a Service that only one proxy serves, and the nodes' name in it. */
#define NETWORK_PROXY_NAME "service.kubernetes.io/service-proxy-name"
#define NETWORK_OWN_PROXY "katena"
/* The condition of a Node whose network has a fault, or has had one (netcheck/netcheck.h). */
#define NETWORK_FAULT "NetworkFault"
/* The condition of a Service whose load balancer the nodes are. */
#define NETWORK_BALANCED "katena.io/Balanced"

/* The label of a Node that serves no load balancers. */
#define NETWORK_EXCLUDE_BALANCERS "node.kubernetes.io/exclude-from-external-load-balancers"

/* The label of an IPAddress that stands for the address of a Service, and its value. */
#define NETWORK_MANAGED_BY "ipaddress.kubernetes.io/managed-by"
#define NETWORK_ALLOCATOR "ipallocator.k8s.io"
bool network_follows_service(const json_t *ip_address);

extern const struct client_resource kube_networkpolicies, kube_servicecidrs, kube_ipaddresses;

/* The address of a family; NULL: there is none. type: "InternalIP" or "ExternalIP". */
const char *network_pod_ip(const json_t *pod, enum ip_family family);
const char *network_service_ip(const json_t *service, enum ip_family family);
const char *network_node_ip(const json_t *node, const char *type, enum ip_family family);

/* The network of a family in a ServiceCIDR; false: it has none. */
bool network_range(struct ip *out, const json_t *service_cidr, enum ip_family family);

/* The families of a Service, the primary one first; returns how many. */
size_t network_service_families(enum ip_family out[IP_FAMILIES], const json_t *service);

/* Whether an endpoint of an EndpointSlice is ready, or still serves while it terminates. */
bool network_endpoint_serves(const json_t *endpoint);

/* The ports of a pod's containers and sidecars, in a new array. */
json_t *network_pod_ports(const json_t *pod);

/* The ports that a Node shows to be reserved (base/ports.h), besides those of its ingress and those that all
 * nodes reserve: a new array of {use, protocol, port}. */
json_t *network_node_ports(const json_t *node);

/* What a Node says about the ports of its ingress, for network_ingress_blocks: a new object, or NULL. */
json_t *network_ingress_ports(const json_t *node);
/* Whether a pod asks for a host port that this ingress has and does not give up to it. */
bool network_ingress_blocks(const json_t *ingress_ports, const json_t *pod);

/* The texts between commas, in a new array; list may be NULL. */
json_t *network_split(const char *list);

#endif
