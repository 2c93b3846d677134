/* Reconciles the Service and the Deployment that a ComponentNetwork names. See component_internal.h. */
#include "leader_election/component_internal.h"

#include <ctype.h>

/* Named "tcp-80": the names that containers give them need not differ. */
static json_t *ports_of(const json_t *pod)
{
    json_t *ports = json_array(), *container, *port;
    size_t i, k;
    json_array_foreach(json_at(pod, "spec", "containers"), i, container)
    {
        json_array_foreach(json_at(container, "ports"), k, port)
        {
            const char *protocol = json_str_or_empty(port, "protocol");
            int number = (int)json_int_or(0, port, "containerPort");
            mem_auto char *name = mem_printf("%s-%d", protocol, number);
            for (char *p = name; *p; p++)
                *p = (char)tolower((unsigned char)*p);
            if (!plan_find(ports, "name", name))
                json_array_append_new(
                    ports, json_pack("{ss ss si}", "name", name, "protocol", protocol, "port", number));
        }
    }
    return ports;
}

/* Returns whether ports differ from those that there are. One that stays keeps what it has got, such as its
 * node port. */
static bool take_over(json_t *ports, const json_t *there)
{
    for (size_t i = 0; i < json_array_size(ports); i++) {
        json_t *same = plan_find(there, "name", json_str_or_empty(json_array_get(ports, i), "name"));
        if (same)
            json_array_set(ports, i, same);
    }
    return !json_equal(ports, there);
}

static int put_service(struct client *client, const json_t *network, const char *name, json_t *ports,
                       struct err *err)
{
    json_auto_t *service = NULL;
    int rc = client_get(client, &kube_services, kube_namespace(network), name, &service, err);
    if (rc == ERR_NOT_FOUND) {
        service = json_pack("{s{ss s[o]} s{s{ss} sO}}", "metadata", "name", name, "ownerReferences",
                            kube_controller_ref(COMPONENT_VERSION, "ComponentNetwork", network), "spec",
                            "selector", COMPONENT_LEADER, kube_name(network), "ports", ports);
        return client_create(client, &kube_services, kube_namespace(network), service, NULL, err);
    }
    if (!rc && !kube_controlled_by(service, kube_uid(network)))
        return err_set(err, ERR_INVALID,
                       "Service %s is not managed by this ComponentNetwork: choose another name, or let it "
                       "select " COMPONENT_LEADER "=%s",
                       name, kube_name(network));
    if (rc || !take_over(ports, json_at(service, "spec", "ports")))
        return rc;
    json_object_set(json_at(service, "spec"), "ports", ports);
    return client_update(client, &kube_services, NULL, service, NULL, err);
}

int owned_objects_service(struct client *client, const json_t *network, const json_t *leader, struct err *err)
{
    const char *name = json_str_or_empty(network, "spec", "leaderService");
    json_auto_t *owned = NULL, *ports = ports_of(leader);
    int rc = kube_list_owned(client, &kube_services, kube_namespace(network), kube_uid(network), &owned, err);
    for (size_t i = 0; !rc && i < json_array_size(owned); i++) {
        const json_t *service = json_array_get(owned, i);
        if (strcmp(kube_name(service), name) != 0 && kube_controlled_by(service, kube_uid(network)) &&
            !kube_deleting(service))
            rc =
                client_delete(client, &kube_services, kube_namespace(service), kube_name(service), NULL, err);
    }
    if (rc || !*name || !leader)
        return rc;
    if (!json_array_size(ports))
        return err_set(err, ERR_INVALID, "the leader's containers declare no ports for Service %s", name);
    return put_service(client, network, name, ports, err);
}

/* Two controllers that scale one Deployment would undo each other's writes for ever. */
static int check_alone(struct client *client, const json_t *network, const json_t *networks, const char *name,
                       struct err *err)
{
    json_auto_t *autoscalers = NULL;
    const json_t *other;
    for (size_t i = 0; (other = json_array_get(networks, i)) != network; i++)
        if (!strcmp(kube_namespace(other), kube_namespace(network)) &&
            plan_says(name, other, "spec", "scale"))
            return err_set(err, ERR_INVALID, "Deployment %s is already scaled by network %s", name,
                           kube_name(other));
    int rc =
        client_list(client, &component_autoscalers, kube_namespace(network), NULL, NULL, &autoscalers, err);
    for (size_t i = 0; (other = json_array_get(autoscalers, i)); i++) {
        const json_t *target = json_at(other, "spec", "scaleTargetRef");
        if (plan_says("Deployment", target, "kind") && plan_says(name, target, "name"))
            return err_set(err, ERR_INVALID, "Deployment %s is already scaled by autoscaler %s", name,
                           kube_name(other));
    }
    return rc;
}

int owned_objects_scale(struct client *client, const json_t *network, const json_t *networks, struct err *err)
{
    const char *name = json_str_or_empty(network, "spec", "scale");
    json_auto_t *deployment = NULL;
    if (!*name)
        return 0;
    int rc = client_get(client, &kube_deployments, kube_namespace(network), name, &deployment, err);
    if (rc == ERR_NOT_FOUND)
        return err_set(err, ERR_INVALID, "there is no Deployment %s to scale", name);
    if (rc || (rc = check_alone(client, network, networks, name, err)))
        return rc;
    json_auto_t *pod = json_pack("{s{ss sO*}}", "metadata", "namespace", kube_namespace(network), "labels",
                                 json_at(deployment, "spec", "template", "metadata", "labels"));
    if (network_of(networks, pod) != network)
        return err_set(err, ERR_INVALID, "the pods of Deployment %s do not belong to this network", name);
    if (json_int_or(0, deployment, "spec", "replicas") == network_size(network))
        return 0;
    json_auto_t *patch = json_pack("{s{sI}}", "spec", "replicas", (json_int_t)network_size(network));
    return client_patch(client, &kube_deployments, "scale", kube_namespace(network), name, CLIENT_PATCH_MERGE,
                        patch, NULL, err);
}
