/*
 * Renders a plan as haproxy configuration. Pure. Paths are relative to the directory in which haproxy is
 * started.
 */
#ifndef KATENA_INGRESS_HAPROXY_CONFIG_H
#define KATENA_INGRESS_HAPROXY_CONFIG_H

#include "base/fingerprint.h"
#include "ingress/plan.h"

#define HAPROXY_CONFIG "haproxy.cfg"
#define HAPROXY_DEFAULT_PEM "default.pem"
#define HAPROXY_ROOT "root"            /* an empty directory, which is all that it sees once it runs */
#define HAPROXY_LOG_SOCKET "/log.sock" /* in that directory */
#define HAPROXY_TLS_SOCKET \
    "/tls-%d.sock" /* likewise, for the connections of a port that are not passed through */
#define HAPROXY_TCP "  mode tcp\n  retry-on conn-failure\n" /* of a backend */

struct haproxy_ports {
    bool http, https;
    /* The sockets of the plan that it has, as "80,31234". */
    char gateways[(GATEWAY_SOCKETS_MAX + INGRESS_ENTRY_POINTS_MAX) * sizeof("65535")];
};

bool haproxy_has_socket(const struct haproxy_ports *ports, int socket);

struct haproxy_setup {
    const struct ingress_plan *plan;
    struct haproxy_ports ports;
    bool ipv6;       /* the host has it */
    bool as_nobody;  /* the host has no user haproxy */
    uint64_t memory; /* of the host, in bytes */
};

/* The options of a bind line for a socket that only haproxy may use. */
const char *haproxy_private_socket(const struct haproxy_setup *setup);

/* What a process tells of itself. */
struct haproxy_info {
    int pid; /* 0: there is none */
    struct haproxy_ports ports;
    char digest[FINGERPRINT_MAX];
};

/* Differs where setups do in anything but their servers, which are changed while it runs. */
void haproxy_config_digest(char out[FINGERPRINT_MAX], const struct haproxy_setup *setup);

/* The texts of its files by their names, the caller's; those with keys end in .pem, and passwords are in
 * HAPROXY_USERS. It takes commands at the socket `admin`. */
json_t *haproxy_config_files(const struct haproxy_setup *setup, const char *admin);

/* Reads the answer to "show info"; false when it is none. */
bool haproxy_config_info(struct haproxy_info *out, const char *answer);

/* The commands, the caller's, that lead from the answer to "show servers state" to the plan's servers. */
json_t *haproxy_config_commands(const struct ingress_plan *plan, const char *answer);

#endif
