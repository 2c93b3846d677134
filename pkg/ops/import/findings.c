/* See findings.h: the table of checks, and what they may ask about the cluster. */
#include "import/findings_internal.h"

#include "base/mem.h"

#define EVENTS_MAX 5 /* of one object */
#define WORKLOADS "@(pods|@(deployments|daemonsets|statefulsets).apps|@(jobs|cronjobs).batch)"
#define SYSTEM "kube-system"

enum channel {
    WATCHED,     /* the report of an import, and an Event however the object arrives */
    REPORT_ONLY, /* the component that reads the object records its own Event, or none is due */
};

static const struct check {
    const char *resources;
    const char *namespace; /* "": any */
    enum channel channel;
    finder_check *find;
} checks[] = {
    /* Traefik */
    {"*.@(traefik.io|traefik.containo.us)", "", WATCHED, find_traefik_kind},
    {"ingressroute?(tcp)s.@(traefik.io|traefik.containo.us)", "", REPORT_ONLY, find_traefik_routes},
    {"ingressclasses.networking.k8s.io", "", WATCHED, find_traefik_class},
    {"@(gateways|*routes).gateway.networking.k8s.io", "", WATCHED, find_traefik_gateway},
    {"helmchartconfigs.helm.cattle.io", SYSTEM, WATCHED, find_traefik_values},
    {"services", "", WATCHED, find_traefik_annotations},
    {"@(services|@(service|pod)monitors.monitoring.coreos.com)", "", WATCHED, find_traefik_selector},
    {"networkpolicies.networking.k8s.io", "", WATCHED, find_traefik_policy},
    {"ingresses.networking.k8s.io", "", REPORT_ONLY, find_ingress_annotations},
    {"services", "", REPORT_ONLY, find_blocked_service},
    /* CoreDNS */
    {"configmaps", SYSTEM, WATCHED, find_corefile},
    {"configmaps", SYSTEM, REPORT_ONLY, find_custom_dns},
    {"services", "", WATCHED, find_dns_selector},
    /* local-path-provisioner */
    {"configmaps", SYSTEM, WATCHED, find_storage_config},
    {"storageclasses.storage.k8s.io", "", WATCHED, find_storage_class},
    /* helm-controller */
    {"helmcharts.helm.cattle.io", "", WATCHED, find_chart_fields},
    /* ServiceLB, and what replaces it */
    {"ipaddresspools.metallb.io", "", WATCHED, find_address_pool},
    {"deployments.apps", "", REPORT_ONLY, find_second_provider},
    /* flannel and its CNI plugins */
    {"nodes", "", WATCHED, find_flannel_address},
    {WORKLOADS, "", WATCHED, find_bandwidth},
    /* k3s itself */
    {WORKLOADS, "", WATCHED, find_node_labels},
    {WORKLOADS, "", WATCHED, find_host_paths},
    {"addons.k3s.cattle.io", "", WATCHED, find_addon},
    {"etcdsnapshotfiles.k3s.cattle.io", "", WATCHED, find_snapshot},
    {"secrets", SYSTEM, WATCHED, find_snapshot_secret},
    {"plans.upgrade.cattle.io", "", WATCHED, find_upgrade_plan},
};
#define CHECKS (sizeof(checks) / sizeof(*checks))

struct findings findings_of(const char *resource, const json_t *object, struct findings_cluster *cluster)
{
    struct findings found = {json_array(), json_array()};
    struct finder f = {object, cluster, found.messages};
    for (const struct check *c = checks; c < checks + CHECKS; c++) {
        size_t i = json_array_size(found.messages);
        if ((*c->namespace && strcmp(c->namespace, kube_namespace(object)) != 0) ||
            (c->channel != WATCHED && !(cluster && cluster->source)) || !matches(resource, c->resources))
            continue;
        c->find(&f);
        for (; c->channel != REPORT_ONLY && json_array_size(found.events) < EVENTS_MAX; i++)
            if (json_array_append(found.events, json_array_get(found.messages, i)) != 0)
                break;
    }
    return found;
}

void findings_free(struct findings *findings)
{
    json_decref(findings->messages);
    json_decref(findings->events);
}

const char *findings_watched_in(const char *resource)
{
    const char *namespace = NULL;
    for (const struct check *c = checks; c < checks + CHECKS; c++)
        if (c->channel == WATCHED && matches(resource, c->resources))
    namespace = !namespace || !strcmp(namespace, c->namespace) ? c->namespace : "";
    return namespace;
}

/* ---- for the checks ---- */

const json_t *finder_list(const struct finder *f, const char *resource)
{
    struct findings_cluster *c = f->cluster;
    if (c && !json_at(c->cache, resource))
        json_object_set_new(c->cache, resource, c->list(c->arg, resource) ?: json_array());
    return c ? json_at(c->cache, resource) : NULL;
}

const json_t *finder_get(const struct finder *f, const char *resource, const char *namespace,
                         const char *name)
{
    const json_t *all = finder_list(f, resource), *each;
    size_t i;
    json_array_foreach(all, i, each)
    {
        if (!strcmp(kube_name(each), name) && !strcmp(kube_namespace(each), namespace))
            return each;
    }
    return NULL;
}

const json_t *finder_pod(const json_t *object)
{
    const json_t *outer = json_at(object, "spec", "jobTemplate") ?: object;
    return json_at(outer, "spec", "template") ?: outer;
}

bool finder_has_image(const json_t *object, const char *pattern)
{
    mem_auto char *whole = mem_printf("?(*/)%s?([:@]*)", pattern);
    const json_t *containers = json_at(finder_pod(object), "spec", "containers"), *container;
    size_t i;
    json_array_foreach(containers, i, container)
    {
        if (matches(json_str(container, "image"), whole))
            return true;
    }
    return false;
}

static bool has_workload(const struct finder *f, const char *resource, const char *image)
{
    const json_t *all = finder_list(f, resource), *each;
    size_t i;
    json_array_foreach(all, i, each)
    {
        if (finder_has_image(each, image))
            return true;
    }
    return false;
}

static bool has_chart(const struct finder *f, const char *name)
{
    mem_auto char *pattern = mem_printf("?(*/)%s?(-?(v)[0-9]*)", name);
    const json_t *all = finder_list(f, "helmcharts.helm.cattle.io"), *each;
    size_t i;
    json_array_foreach(all, i, each)
    {
        if (matches(json_str(each, "spec", "chart") ?: kube_name(each), pattern))
            return true;
    }
    return false;
}

bool finder_runs(const struct finder *f, const char *image, const char *chart)
{
    if (!f->cluster)
        return false;
    mem_auto char *key = mem_printf("runs %s", chart);
    if (!json_at(f->cluster->cache, key)) {
        bool runs = has_workload(f, "deployments.apps", image) || has_workload(f, "daemonsets.apps", image) ||
                    has_workload(f, "statefulsets.apps", image) || has_chart(f, chart);
        json_object_set_new(f->cluster->cache, key, json_boolean(runs));
    }
    return json_bool_at(f->cluster->cache, key);
}
