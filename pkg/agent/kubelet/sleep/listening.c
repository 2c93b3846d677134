/* See listening.h. Reads the socket tables of the pod's network, so the application sees no connection. */
#include "kubelet/sleep/listening.h"

#include "base/clock.h"
#include "base/mem.h"
#include "cgroup/processes.h"
#include "codec/json.h"
#include "helpers/network.h"
#include "helpers/sleep.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#define FIRST_PORT_US (SLEEP_HOLD_S * INT64_C(1000000))
#define OTHER_PORTS_US 2000000 /* a Service may have ports that the application never opens */
#define POLL_MIN_US 5000
#define POLL_MAX_US 250000
#define POLL_SHARE 50    /* of the time that has passed */
#define SOCKETS_MAX 4096 /* of a table; listeners come first */
#define PORT_KEY_MAX 32

/* 0: the pod has no port of that name. */
static long target_port(const json_t *object, const json_t *target)
{
    json_auto_t *ports = network_pod_ports(object);
    const json_t *port;
    size_t i;
    json_array_foreach(ports, i, port)
    {
        if (json_equal(json_at(port, "name"), target))
            return (long)json_int_or(0, port, "containerPort");
    }
    return (long)json_integer_value(target);
}

/* The name of the app container that declares a port; JSON null: none does. */
static json_t *declared_by(const json_t *object, long number)
{
    const json_t *container, *port;
    size_t i, k;
    json_array_foreach(json_at(object, "spec", "containers"), i, container)
    {
        json_array_foreach(json_at(container, "ports"), k, port)
        {
            if (json_int_or(0, port, "containerPort") == number)
                return json_string(json_str_or_empty(container, "name"));
        }
    }
    return json_null();
}

/* A new object from keys such as "TCP 8080" to declared_by; NULL: the Services cannot be read. */
static json_t *wanted_ports(const struct turn *turn)
{
    json_auto_t *services = NULL;
    json_t *service, *port;
    char key[PORT_KEY_MAX];
    size_t i, k;
    if (client_list(turn->pod->kubelet->client, &kube_services, turn->pod->namespace, NULL, NULL, &services,
                    NULL))
        return NULL;
    json_t *wanted = json_object();
    json_array_foreach(services, i, service)
    {
        if (!sleep_service_is_on_demand(service) || !sleep_service_selects(service, turn->object))
            continue;
        json_array_foreach(json_at(service, "spec", "ports"), k, port)
        {
            const char *protocol = json_str_or_empty(port, "protocol");
            long number = target_port(turn->object, json_at(port, "targetPort"));
            snprintf(key, sizeof(key), "%s %ld", protocol, number);
            if (number && strcmp(protocol, "SCTP") != 0)
                json_object_set_new(wanted, key, declared_by(turn->object, number));
        }
    }
    return wanted;
}

/* Its container has started up, so the other ports of that container lose its name. */
static void remove_port(json_t *ports, const char *key)
{
    json_auto_t *container = json_incref(json_object_get(ports, key));
    json_object_del(ports, key);
    for (void *at = json_object_iter(ports); container && at; at = json_object_iter_next(ports, at))
        if (json_equal(json_object_iter_value(at), container))
            json_object_iter_set_new(ports, at, json_null());
}

static bool awaits_container(json_t *ports)
{
    const json_t *container;
    const char *key;
    json_object_foreach(ports, key, container)
    {
        if (json_is_string(container))
            return true;
    }
    return false;
}

/* The tables print an address as 32-bit words in the host's byte order. */
static bool is_loopback(const char *hex)
{
    struct in6_addr address = {0};
    char word[9] = "";
    size_t words = strlen(hex) / 8;
    for (size_t i = 0; i < words; i++)
        address.s6_addr32[4 - words + i] = (uint32_t)strtoul(memcpy(word, hex + (8 * i), 8), NULL, 16);
    if (words == 1 || IN6_IS_ADDR_V4MAPPED(&address))
        return address.s6_addr[12] == IN_LOOPBACKNET;
    return IN6_IS_ADDR_LOOPBACK(&address);
}

static void remove_open_in(json_t *ports, long long pid, const char *table)
{
    mem_auto char *path = mem_printf("/proc/%lld/net/%s", pid, table);
    bool tcp = *table == 't';
    char line[256], address[33], port[8], state[4], key[PORT_KEY_MAX];
    FILE *file = json_object_size(ports) ? fopen(path, "re") : NULL;
    if (!file)
        return;
    for (int count = 0; count < SOCKETS_MAX && fgets(line, sizeof(line), file); count++) {
        if (sscanf(line, "%*s %32[0-9A-F]:%4s %*s %2s", address, port, state) != 3 || is_loopback(address) ||
            (tcp && strtol(state, NULL, 16) != TCP_LISTEN))
            continue;
        snprintf(key, sizeof(key), "%s %ld", tcp ? "TCP" : "UDP", strtol(port, NULL, 16));
        remove_port(ports, key);
    }
    fclose(file);
}

/* All count as open if the pod's sockets cannot be seen, as in a virtual machine. */
static void remove_open(json_t *ports, const struct turn *turn)
{
    static const char *const tables[] = {"tcp", "tcp6", "udp", "udp6"};
    json_auto_t *pids = NULL;
    struct err err;
    if (turn->pod->other_handler || processes_list(turn->object, turn->pod->sandbox_id, &pids, &err) ||
        json_array_size(pids) == 0)
        json_object_clear(ports);
    for (size_t i = 0; i < sizeof(tables) / sizeof(*tables); i++)
        remove_open_in(ports, json_integer_value(json_array_get(pids, 0)), tables[i]);
}

static bool has_unprobed_container(const struct turn *turn, bool running)
{
    for (size_t i = 0; i < turn->pod->container_count; i++) {
        const struct kubelet_container *c = turn->pod->containers[i];
        if (c->kind == POD_CONTAINER_APP && (c->now.state == POD_STATE_RUNNING) == running &&
            !json_at(pod_container_spec(turn->object, c), "readinessProbe"))
            return true;
    }
    return false;
}

void listening_check(struct turn *turn)
{
    struct pod_sleep *state = &turn->pod->sleep;
    bool on_demand = kube_annotation(turn->object, SLEEP_ON_DEMAND_POD) != NULL;
    if (on_demand && has_unprobed_container(turn, false)) {
        state->awaits_ports = true;
        state->ports_since_us = 0;
        return;
    }
    if (on_demand && !state->ports && !kube_pod_ready(turn->object)) /* the kubelet has restarted */
        state->awaits_ports |= has_unprobed_container(turn, true);
    if (!state->awaits_ports || !turn->pod->sandbox_id)
        return;
    int64_t now_us = clock_mono_us();
    if (!state->ports_since_us) {
        json_decref(state->ports);
        state->ports = wanted_ports(turn);
        if (!state->ports) {
            turn_wake(turn, clock_wall_us() + POLL_MAX_US);
            return;
        }
        state->ports_since_us = now_us;
        state->ports_until_us = now_us + FIRST_PORT_US;
    }
    size_t before = json_object_size(state->ports);
    remove_open(state->ports, turn);
    if (json_object_size(state->ports) < before && !awaits_container(state->ports))
        state->ports_until_us = now_us + OTHER_PORTS_US;
    state->awaits_ports = json_object_size(state->ports) && now_us < state->ports_until_us;
    int64_t pause_us = MAX((now_us - state->ports_since_us) / POLL_SHARE, POLL_MIN_US);
    if (state->awaits_ports)
        turn_wake(turn, clock_wall_us() + MIN(pause_us, POLL_MAX_US));
}
