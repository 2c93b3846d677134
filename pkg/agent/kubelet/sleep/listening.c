/* See listening.h. Reads the socket tables of the pod's network, so the application sees no connection. */
#include "kubelet/sleep/listening.h"

#include "base/clock.h"
#include "base/mem.h"
#include "cgroup/processes.h"
#include "codec/json.h"
#include "helpers/network.h"
#include "helpers/sleep.h"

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

/* A new object with members such as "TCP 8080". */
static json_t *wanted_ports(const struct turn *turn)
{
    json_auto_t *services = NULL;
    json_t *wanted = json_object(), *service, *port;
    char key[PORT_KEY_MAX];
    size_t i, k;
    client_list(turn->pod->kubelet->client, &kube_services, turn->pod->namespace, NULL, NULL, &services,
                NULL);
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
                json_object_set_new(wanted, key, json_true());
        }
    }
    return wanted;
}

static void remove_open_in(json_t *ports, long long pid, const char *table)
{
    mem_auto char *path = mem_printf("/proc/%lld/net/%s", pid, table);
    bool tcp = *table == 't';
    char line[256], port[8], state[4], key[PORT_KEY_MAX];
    FILE *file = json_object_size(ports) ? fopen(path, "re") : NULL;
    if (!file)
        return;
    for (int count = 0; count < SOCKETS_MAX && fgets(line, sizeof(line), file); count++) {
        if (sscanf(line, "%*s %*[0-9A-F]:%4s %*s %2s", port, state) != 2 ||
            (tcp && strtol(state, NULL, 16) != TCP_LISTEN))
            continue;
        snprintf(key, sizeof(key), "%s %ld", tcp ? "TCP" : "UDP", strtol(port, NULL, 16));
        json_object_del(ports, key);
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

static bool unprobed_container_is_down(const struct turn *turn)
{
    for (size_t i = 0; i < turn->pod->container_count; i++) {
        const struct kubelet_container *c = turn->pod->containers[i];
        if (c->kind == POD_CONTAINER_APP && c->now.state != POD_STATE_RUNNING &&
            !json_at(pod_container_spec(turn->object, c), "readinessProbe"))
            return true;
    }
    return false;
}

void listening_check(struct turn *turn)
{
    struct pod_sleep *state = &turn->pod->sleep;
    if (kube_annotation(turn->object, SLEEP_ON_DEMAND_POD) && unprobed_container_is_down(turn)) {
        state->awaits_ports = true;
        state->ports_since_us = 0;
        return;
    }
    if (!state->awaits_ports || !turn->pod->sandbox_id)
        return;
    int64_t now_us = clock_mono_us();
    if (!state->ports_since_us) {
        json_decref(state->ports);
        state->ports = wanted_ports(turn);
        state->ports_since_us = now_us;
        state->ports_until_us = now_us + FIRST_PORT_US;
    }
    size_t before = json_object_size(state->ports);
    remove_open(state->ports, turn);
    if (json_object_size(state->ports) < before)
        state->ports_until_us = now_us + OTHER_PORTS_US;
    state->awaits_ports = json_object_size(state->ports) && now_us < state->ports_until_us;
    int64_t pause_us = MAX((now_us - state->ports_since_us) / POLL_SHARE, POLL_MIN_US);
    if (state->awaits_ports)
        turn_wake(turn, clock_wall_us() + MIN(pause_us, POLL_MAX_US));
}
