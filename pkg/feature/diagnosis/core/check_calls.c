/*
 * Checks of what a pod calls: the Services that it names or is seen connecting to, and the API. See checks.h.
 *
 * An address in a configuration may be unused. So a fault there counts only if the pod fails, or logs that it
 * cannot resolve the name, or if the fault began after the workload was created.
 */
#include "diagnosis/core/checks.h"

#include "codec/json_texts.h"

#define CALLS_MAX 2

/* ---- Services ---- */

/* A recent log line that says that a name could not be resolved. name NULL: any. */
static const char *resolver_error(const struct graph *g, const json_t *pod, const char *name, bool failing)
{
    static const char *const errors[] = {"bad address",
                                         "not resolve",
                                         "can't resolve",
                                         "name resolution",
                                         "no such host",
                                         "host not found",
                                         "not translate host",
                                         "service not known",
                                         "NXDOMAIN",
                                         "getaddrinfo",
                                         "UnknownHost",
                                         "no servers could be reached",
                                         ":53: ",
                                         NULL};
    for (const char *const *error = errors; *error; error++) {
        const char *line = check_logged(g, pod, *error, failing ? 0 : g->facts->now_us - MINUTE_US);
        if (line && (!name || references_mentions(line, name)))
            return line;
    }
    return NULL;
}

static const json_t *service_of(struct graph *g, const json_t *host)
{
    return graph_ref(g, "Service", json_str_or_empty(host, "namespace"), json_str_or_empty(host, "name"));
}

static bool has_host(struct graph *g, const json_t *workload, const void *wanted)
{
    json_auto_t *pod = json_pack("{sO* sO*}", "metadata", json_at(workload, "metadata"), "spec",
                                 json_at(references_template(workload), "spec"));
    json_each (host, references_hosts(g, pod))
        if (json_equal(host, wanted))
            return true;
    return false;
}

static bool check_host(struct finding *f, const json_t *pod, const json_t *host, bool failing)
{
    const json_t *service = service_of(f->g, host), *workload = graph_workload(f->g, pod);
    const json_t *port = json_int_or(0, host, "port") ? json_at(host, "port") : NULL;
    const json_t *selector = json_at(service, "spec", "selector");
    struct finding found = finding_fresh(f);
    found.calls++;
    if (!strcmp(kube_namespace(service), kube_namespace(pod)) && graph_selects(f->g, selector, pod))
        return false;
    if (!(selector && check_policy_to_dns(&found, pod)) && !check_backend(&found, service, port) &&
        !check_policy_between(&found, pod, service, port))
        return false;
    const char *unresolved = resolver_error(f->g, pod, kube_name(service), failing);
    if (!found.since_us && (unresolved || selector) &&
        blame_fault(&found, workload, has_host, host, BLAME_ANY_UPDATE))
        found.since_us = blame_time(found.change);
    bool in_use = unresolved || (failing && selector) || found.since_us > kube_created(workload);
    if (!in_use || (!failing && graph_age(f->g, found.since_us ?: kube_created(pod)) < SETTLE_US))
        return false;
    *f = found;
    f->calls--;
    f->output = f->output ?: unresolved;
    return finding_effect(f, pod, "cannot reach %s", graph_label(f->g, service));
}

bool check_awaits_service(struct graph *g, const json_t *pod)
{
    json_each (host, references_hosts(g, pod))
        json_each (server, graph_selected_pods(g, service_of(g, host)))
            if (graph_workload(g, server) != graph_workload(g, pod) &&
                graph_age(g, kube_created(server)) < START_US &&
                (!kube_pod_ready(server) ||
                 json_time(kube_condition(server, "Ready"), "lastTransitionTime") > kube_created(pod)))
                return true;
    return false;
}

/* attempt: a connection that gets no answer. */
static bool check_attempt(struct finding *f, const json_t *pod, const json_t *attempt)
{
    json_each (service, graph_list(f->g, "Service", NULL))
        if (graph_spend(f->g, 1) &&
            json_has_text(json_at(service, "spec", "clusterIPs"), json_str_or_empty(attempt, "ip")))
            return check_policy_between(f, pod, service, json_at(attempt, "port")) &&
                   finding_effect(f, pod, "cannot reach %s", graph_label(f->g, service));
    return false;
}

static bool check_dns(struct finding *f, const json_t *pod, bool failing)
{
    const char *error = resolver_error(f->g, pod, NULL, failing);
    if (!error)
        return false;
    if (!check_policy_to_dns(f, pod)) {
        if (json_is("ClusterFirst", pod, "spec", "dnsPolicy") ||
            !blame_pod_spec(f, pod, "dnsPolicy dnsConfig", blame_updates_before(kube_created(pod))))
            return false;
        f->since_us = blame_time(f->change);
        finding_cause(f, "BadPodSpec", graph_workload(f->g, pod),
                      "was changed (%s), and its DNS queries fail", f->fields);
    }
    f->output = error;
    return finding_effect(f, pod, "cannot resolve names");
}

/* ---- the API ---- */

static bool does_not_bind(struct graph *g, const json_t *binding, const void *account)
{
    graph_spend(g, json_array_size(json_at(binding, "subjects")));
    json_each (subject, json_at(binding, "subjects"))
        if (json_is("ServiceAccount", subject, "kind") && json_is(kube_name(account), subject, "name") &&
            !strcmp(kube_namespace(account), json_str(subject, "namespace") ?: kube_namespace(binding)))
            return false;
    return true;
}

static bool rule_covers(struct graph *g, const json_t *rule, const json_t *other)
{
    static const char *const lists[] = {"apiGroups", "resources", "verbs", "nonResourceURLs", NULL};
    for (const char *const *list = lists; *list; list++)
        json_each (item, json_at(other, *list))
            if (graph_spend(g, json_array_size(json_at(rule, *list))) &&
                !json_has_text(json_at(rule, *list), json_or_empty_(item)) &&
                !json_has_text(json_at(rule, *list), "*"))
                return false;
    return !json_at(rule, "resourceNames") ||
           json_equal(json_at(rule, "resourceNames"), json_at(other, "resourceNames"));
}

static bool grants_less(struct graph *g, const json_t *role, const json_t *earlier)
{
    json_each (old, json_at(earlier, "rules")) {
        bool covered = !graph_spend(g, json_array_size(json_at(role, "rules")));
        json_each (rule, covered ? NULL : json_at(role, "rules"))
            covered = covered || rule_covers(g, rule, old);
        if (!covered)
            return true;
    }
    return false;
}

static void blame_bindings(struct finding *f, const json_t *account, const char *kind, const char *namespace)
{
    blame_fault(f, graph_ref(f->g, kind, namespace, ""), does_not_bind, account, BLAME_ANY_UPDATE);
    json_each (binding, graph_list(f->g, kind, namespace)) {
        if (!graph_spend(f->g, 1) || does_not_bind(f->g, binding, account))
            continue;
        const char *role_kind = json_str_or_empty(binding, "roleRef", "kind"),
                   *name = json_str_or_empty(binding, "roleRef", "name");
        const char *in = !strcmp(role_kind, "Role") ? namespace : "";
        blame_fields(f, binding, "roleRef", BLAME_ANY_UPDATE);
        json_each (change, blame_changes(f->g, role_kind, in, name))
            if (grants_less(f->g, json_at(change, "after"), json_at(change, "before")) &&
                grants_less(f->g, graph_get(f->g, role_kind, in, name), json_at(change, "before")))
                blame_take(f, change);
    }
}

/* Two of three signs are needed: the pod fails, it logs a refusal, and its account has just lost a right. */
static bool check_permissions(struct finding *f, const json_t *pod, bool failing)
{
    const json_t *account = graph_ref(f->g, "ServiceAccount", kube_namespace(pod),
                                      json_str_or_empty(pod, "spec", "serviceAccountName"));
    struct finding found = finding_fresh(f);
    found.output = check_logged(f->g, pod, "forbidden", failing ? 0 : f->g->facts->now_us - MINUTE_US);
    if (!found.output && !failing)
        return false;
    blame_bindings(&found, account, "RoleBinding", kube_namespace(pod));
    blame_bindings(&found, account, "ClusterRoleBinding", "");
    found.since_us = blame_time(found.change);
    bool just_before =
        found.change && f->since_us >= found.since_us - SECOND_US && f->since_us - found.since_us < MINUTE_US;
    bool refused =
        found.output && (found.change || (failing && strstr(found.output, "system:serviceaccount:")));
    if (!refused && !(just_before && strcmp(kube_name(account), "default") != 0))
        return false;
    *f = found;
    if (f->change)
        finding_cause(f, "Forbidden", account, "has lost RBAC permissions that %s gave it",
                      graph_label(f->g, blame_object(f->change)));
    else
        finding_cause(f, "Forbidden", account, "lacks an RBAC permission");
    return !refused || finding_effect(f, pod, "is refused by the API");
}

bool check_calls(struct finding *f, const json_t *pod, bool failing)
{
    if (f->calls == CALLS_MAX || !graph_spend(f->g, 1))
        return false;
    json_each (attempt, json_at(graph_observed(f->g, pod), "connecting"))
        if (check_attempt(f, pod, attempt))
            return true;
    json_each (host, references_hosts(f->g, pod))
        if (check_host(f, pod, host, failing))
            return true;
    return check_dns(f, pod, failing) || check_permissions(f, pod, failing);
}
