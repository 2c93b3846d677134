/* Validates Pods and pod templates, except for containers, volumes and scheduling. */
#include "kind/validate/validate_devices.h"
#include "kind/validate/validate_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/pod_resources.h"
#include "object/quantity.h"

#include <string.h>

#define DNS_SERVERS_MAX 3
#define DNS_SEARCHES_MAX 32
#define DNS_SEARCH_TEXT_MAX 2048

static void check_searches(struct field_errors *errors, const struct where *at, const json_t *searches)
{
    struct buf all buf_auto = BUF_INIT;
    size_t i;
    json_t *search;
    json_array_foreach(searches, i, search) buf_printf(&all, "%s%s", i ? " " : "", json_or_empty_(search));
    if (json_array_size(searches) > DNS_SEARCHES_MAX)
        error_invalid(errors, at, searches, "must not have more than 32 search paths");
    if (all.len > DNS_SEARCH_TEXT_MAX)
        error_invalid(errors, at, searches,
                      "must not have more than 2048 characters (including spaces) in the search list");
    json_array_foreach(searches, i, search)
    {
        const char *text = json_or_empty_(search);
        size_t len = strlen(text);
        mem_auto char *name = mem_strndup(text, len && text[len - 1] == '.' ? len - 1 : len);
        if (strcmp(text, ".") != 0)
            check_name(errors, AT_INDEX(at, i), name, name_check_dns_search);
    }
}

static void check_dns_config(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const json_t *config = json_object_get(spec, "dnsConfig");
    const json_t *servers = json_object_get(config, "nameservers");
    const struct where *servers_at = AT(at, "nameservers");
    const struct where *options = AT(at, "options");
    if (!strcmp(text_at(spec, "dnsPolicy"), "None") && !json_array_size(servers)) {
        error_required(errors, config ? servers_at : at,
                       config ? "must provide at least one DNS nameserver when `dnsPolicy` is None"
                              : "must provide `dnsConfig` when `dnsPolicy` is None");
        return;
    }
    if (json_array_size(servers) > DNS_SERVERS_MAX)
        error_invalid(errors, servers_at, servers, "must not have more than 3 nameservers");
    size_t i;
    json_t *item;
    json_array_foreach(servers, i, item) check_ip(errors, AT_INDEX(servers_at, i), json_or_empty_(item));
    check_searches(errors, AT(at, "searches"), json_object_get(config, "searches"));
    json_array_foreach(json_object_get(config, "options"), i, item) if (!*text_at(item, "name"))
        error_required(errors, AT_INDEX(options, i), "must not be empty");
}

static void check_host_aliases(struct field_errors *errors, const struct where *at, const json_t *aliases)
{
    size_t i;
    json_t *alias;
    json_array_foreach(aliases, i, alias)
    {
        const struct where *here = AT_INDEX(at, i);
        const struct where *names = AT(here, "hostnames");
        check_ip(errors, AT(here, "ip"), text_at(alias, "ip"));
        size_t n;
        json_t *name;
        json_array_foreach(json_object_get(alias, "hostnames"), n, name)
            check_name(errors, AT_INDEX(names, n), json_or_empty_(name), name_check_dns_subdomain);
    }
}

static void check_gates(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const struct where *scheduling = AT(at, "schedulingGates");
    const struct where *readiness = AT(at, "readinessGates");
    json_auto_t *seen = json_object();
    size_t i;
    json_t *gate;
    json_array_foreach(json_object_get(spec, "schedulingGates"), i, gate)
    {
        const char *name = text_at(gate, "name");
        check_name(errors, AT_INDEX(scheduling, i), name, name_check_label_key);
        if (json_object_get(seen, name))
            error_duplicate_text(errors, AT_INDEX(scheduling, i), name);
        json_object_set_new(seen, name, json_true());
    }
    json_array_foreach(json_object_get(spec, "readinessGates"), i, gate)
    {
        const struct where *here = AT_INDEX(readiness, i);
        check_name(errors, AT(here, "conditionType"), text_at(gate, "conditionType"), name_check_label_key);
    }
}

static void check_os(struct field_errors *errors, const struct where *at, const json_t *os)
{
    static const char *const systems[] = {"linux", "windows", NULL};
    if (os && !*text_at(os, "name"))
        error_required(errors, AT(at, "name"), "");
    else if (os && !is_one_of(text_at(os, "name"), systems))
        error_not_supported(errors, at, text_at(os, "name"), systems);
}

static const char *const shared_resources[] = {"cpu", "memory"};

/* A container's limit is within the Pod's. */
static void check_shared_limit(struct field_errors *errors, const struct where *at, const json_t *container,
                               const char *name, const char *shared)
{
    int64_t own_milli, shared_milli;
    const char *own = json_str(container, "resources", "limits", name);
    if (!own || !shared || !quantity_milli(own, &own_milli) || !quantity_milli(shared, &shared_milli) ||
        own_milli <= shared_milli)
        return;
    mem_auto char *detail = mem_printf("must be less than or equal to pod limits of %s", shared);
    const struct where *here = AT_KEY(at, name);
    error_invalid_text(errors, AT(here, "limits"), own, detail);
}

/* What the containers request together is within what the Pod does. */
static void check_shared_request(struct field_errors *errors, const struct where *at, const json_t *spec,
                                 const char *name)
{
    int64_t shared_milli, together = pod_resources_requested(spec, name);
    const char *shared = json_str(spec, "resources", "requests", name);
    char text[32];
    if (!shared || !quantity_milli(shared, &shared_milli) || together <= shared_milli)
        return;
    pod_resources_text(text, name, together);
    mem_auto char *detail =
        mem_printf("must be greater than or equal to aggregate container requests of %s", text);
    error_invalid_text(errors, AT_KEY(at, name), shared, detail);
}

static void check_shares(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const struct where *containers = AT(at, "containers"), *requests = AT(at, "requests");
    for (size_t n = 0; n < 2; n++)
        check_shared_request(errors, requests, spec, shared_resources[n]);
    size_t i;
    json_t *container;
    json_array_foreach(json_object_get(spec, "containers"), i, container)
    {
        for (size_t n = 0; n < 2; n++)
            check_shared_limit(errors, AT_INDEX(containers, i), container, shared_resources[n],
                               json_str(spec, "resources", "limits", shared_resources[n]));
    }
}

/* With users of its own, a Pod shares no other namespace with the host. */
static void check_host_users(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    static const char *const shared[][2] = {
        {"hostNetwork", "hostNetwork"}, {"hostPID", "HostPID"}, {"hostIPC", "HostIPC"}};
    for (size_t i = 0; i < 3 && json_is_false(json_object_get(spec, "hostUsers")); i++)
        if (json_bool_at(spec, shared[i][0]))
            error_forbidden(errors, AT(at, shared[i][1]), "when `hostUsers` is false");
}

/* What the Pod needs as a whole, and beside its containers. */
static void check_pod_resources(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const json_t *resources = json_object_get(spec, "resources");
    const struct where *resources_at = AT(at, "resources");
    if (json_object_get(resources, "claims"))
        error_forbidden(errors, AT(resources_at, "claims"),
                        "claims may not be set for Resources at pod-level");
    check_resources(errors, resources_at, resources, false);
    if (resources)
        check_shares(errors, resources_at, spec);
}

static void check_overhead(struct field_errors *errors, const struct where *at, const json_t *overhead)
{
    json_auto_t *as_limits = json_pack("{s:O?}", "limits", overhead);
    if (overhead)
        check_resources(errors, at, as_limits, true);
}

static const struct {
    const char *name;
    name_check *check;
} named_members[] = {
    {"serviceAccountName", name_check_dns_subdomain},
    {"nodeName", name_check_dns_subdomain},
    {"hostname", name_check_dns_label},
    {"hostnameOverride", name_check_dns_subdomain},
    {"subdomain", name_check_dns_label},
    {"priorityClassName", name_check_dns_subdomain},
    {"runtimeClassName", name_check_dns_subdomain},
};

void check_pod_spec(struct field_errors *errors, const struct where *at, const json_t *spec, bool is_pod)
{
    static const char *const restarts[] = {"Always", "OnFailure", "Never", NULL};
    static const char *const dns[] = {"ClusterFirstWithHostNet", "ClusterFirst", "Default", "None", NULL};
    if (!json_object_get(spec, "terminationGracePeriodSeconds"))
        error_required(errors, AT(at, "terminationGracePeriodSeconds"), "");
    json_auto_t *volumes = check_volumes(errors, AT(at, "volumes"), json_object_get(spec, "volumes"));
    check_containers(errors, at, spec, volumes);
    check_pod_resources(errors, at, spec);
    check_pod_claims(errors, at, spec);
    check_host_users(errors, at, spec);
    check_host_ports(errors, at, spec, is_pod);
    check_enum(errors, AT(at, "restartPolicy"), text_at(spec, "restartPolicy"), restarts);
    check_enum(errors, AT(at, "dnsPolicy"), text_at(spec, "dnsPolicy"), dns);
    check_labels(errors, AT(at, "nodeSelector"), json_object_get(spec, "nodeSelector"));
    check_pod_security(errors, AT(at, "securityContext"), spec);
    check_affinity(errors, AT(at, "affinity"), json_object_get(spec, "affinity"));
    check_dns_config(errors, AT(at, "dnsConfig"), spec);
    check_gates(errors, at, spec);
    check_spread(errors, AT(at, "topologySpreadConstraints"),
                 json_object_get(spec, "topologySpreadConstraints"));
    for (size_t i = 0; i < sizeof(named_members) / sizeof(named_members[0]); i++)
        if (*text_at(spec, named_members[i].name))
            check_name(errors, AT(at, named_members[i].name), text_at(spec, named_members[i].name),
                       named_members[i].check);
    if (json_object_get(spec, "activeDeadlineSeconds"))
        check_range(errors, AT(at, "activeDeadlineSeconds"), int_at(spec, "activeDeadlineSeconds"), 1,
                    INT32_MAX);
    check_tolerations(errors, AT(at, "tolerations"), json_object_get(spec, "tolerations"));
    check_host_aliases(errors, AT(at, "hostAliases"), json_object_get(spec, "hostAliases"));
    static const char *const preemption[] = {"PreemptLowerPriority", "Never", NULL};
    if (json_object_get(spec, "preemptionPolicy"))
        check_enum(errors, AT(at, "preemptionPolicy"), text_at(spec, "preemptionPolicy"), preemption);
    check_overhead(errors, AT(at, "overhead"), json_object_get(spec, "overhead"));
    check_os(errors, AT(at, "os"), json_object_get(spec, "os"));
}

void check_pod_template(struct field_errors *errors, const struct where *at, const json_t *template)
{
    const json_t *spec = json_object_get(template, "spec");
    const struct where *spec_at = AT(at, "spec");
    check_template_metadata(errors, at, json_object_get(template, "metadata"));
    check_pod_spec(errors, spec_at, spec, false);
    if (json_array_size(json_object_get(spec, "ephemeralContainers")))
        error_forbidden(errors, AT(spec_at, "ephemeralContainers"),
                        "ephemeral containers not allowed in pod template");
}
