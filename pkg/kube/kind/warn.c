/*
 * API warnings for what is valid in a Pod or a template but probably unintended. kubectl shows them as
 * `Warning: …` with the response. The rules follow the behaviour of Kubernetes' pkg/api/pod.
 */
#include "kind/semantics.h"
#include "kind/validate/validate_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/quantity.h"
#include "object/quote.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#define SECCOMP_POD "seccomp.security.alpha.kubernetes.io/pod"

struct warning {
    json_t *out;
    const struct where *spec; /* where the Pod's spec stands */
    const json_t *pod;        /* the spec */
};

void warn_at(json_t *out, const struct where *at, const char *format, ...)
{
    struct buf text buf_auto = BUF_INIT;
    char detail[1024];
    va_list args;
    va_start(args, format);
    vsnprintf(detail, sizeof(detail), format, args);
    va_end(args);
    where_append(&text, at);
    buf_printf(&text, "%s%s", text.len ? ": " : "", detail);
    json_note(out, buf_str(&text), text.len);
}

/* ---- Placement ---- */

static void warn_of_labels(const struct warning *w)
{
    static const char *const deprecated[][2] = {
        {"beta.kubernetes.io/arch", "deprecated since v1.14; use \"kubernetes.io/arch\" instead"},
        {"beta.kubernetes.io/os", "deprecated since v1.14; use \"kubernetes.io/os\" instead"},
        {"failure-domain.beta.kubernetes.io/region",
         "deprecated since v1.17; use \"topology.kubernetes.io/region\" instead"},
        {"failure-domain.beta.kubernetes.io/zone",
         "deprecated since v1.17; use \"topology.kubernetes.io/zone\" instead"},
        {"beta.kubernetes.io/instance-type",
         "deprecated since v1.17; use \"node.kubernetes.io/instance-type\" instead"},
        {"node-role.kubernetes.io/master", "use \"node-role.kubernetes.io/control-plane\" instead"},
    };
    const struct where *at = AT(w->spec, "nodeSelector");
    for (size_t i = 0; i < sizeof(deprecated) / sizeof(deprecated[0]); i++)
        if (json_at(w->pod, "nodeSelector", deprecated[i][0]))
            warn_at(w->out, AT_KEY(at, deprecated[i][0]), "%s", deprecated[i][1]);
}

static void warn_of_selector(const struct warning *w, const struct where *at, const json_t *term)
{
    if (!json_object_get(term, "labelSelector"))
        warn_at(w->out, AT(at, "labelSelector"), "a null labelSelector results in matching no pod");
}

static void warn_of_spread(const struct warning *w)
{
    const struct where *at = AT(w->spec, "topologySpreadConstraints");
    size_t i;
    json_t *constraint;
    json_array_foreach(json_object_get(w->pod, "topologySpreadConstraints"), i, constraint)
        warn_of_selector(w, AT_INDEX(at, i), constraint);
}

static void warn_of_affinity(const struct warning *w)
{
    static const char *const kinds[] = {"podAffinity", "podAntiAffinity"};
    const struct where *affinity = AT(w->spec, "affinity");
    for (size_t n = 0; n < 2; n++) {
        const struct where *at = AT(affinity, kinds[n]);
        const struct where *required = AT(at, "requiredDuringSchedulingIgnoredDuringExecution");
        const struct where *preferred = AT(at, "preferredDuringSchedulingIgnoredDuringExecution");
        const json_t *value = json_at(w->pod, "affinity", kinds[n]);
        size_t i;
        json_t *term;
        json_array_foreach(json_object_get(value, required->name), i, term)
            warn_of_selector(w, AT_INDEX(required, i), term);
        json_array_foreach(json_object_get(value, preferred->name), i, term)
        {
            const struct where *here = AT_INDEX(preferred, i);
            warn_of_selector(w, AT(here, "podAffinityTerm"), json_object_get(term, "podAffinityTerm"));
        }
    }
}

/* ---- Lists that may repeat a name ---- */

static void warn_of_volumes(const struct warning *w)
{
    static const char *const gone[][2] = {
        {"photonPersistentDisk", "deprecated in v1.11, non-functional in v1.16+"},
        {"gitRepo", "deprecated in v1.11, and disabled by default in v1.33+"},
        {"scaleIO", "deprecated in v1.16, non-functional in v1.22+"},
        {"flocker", "deprecated in v1.22, non-functional in v1.25+"},
        {"storageos", "deprecated in v1.22, non-functional in v1.25+"},
        {"quobyte", "deprecated in v1.22, non-functional in v1.25+"},
        {"glusterfs", "deprecated in v1.25, non-functional in v1.26+"},
        {"cephfs", "deprecated in v1.28, non-functional in v1.31+"},
        {"rbd", "deprecated in v1.28, non-functional in v1.31+"},
    };
    const struct where *at = AT(w->spec, "volumes");
    size_t i;
    json_t *volume;
    json_array_foreach(json_object_get(w->pod, "volumes"), i, volume)
    {
        const struct where *here = AT_INDEX(at, i);
        for (size_t n = 0; n < sizeof(gone) / sizeof(gone[0]); n++)
            if (json_object_get(volume, gone[n][0]))
                warn_at(w->out, AT(here, gone[n][0]), "%s", gone[n][1]);
    }
}

/* Clients that merge lists by this member lose all but one of the same. */
static void warn_of_repeated(const struct warning *w, const char *list, const char *member)
{
    const struct where *at = AT(w->spec, list);
    json_auto_t *seen = json_object();
    size_t i;
    json_t *item;
    json_array_foreach(json_object_get(w->pod, list), i, item)
    {
        const struct where *here = AT_INDEX(at, i);
        mem_auto char *shown = quote_text(text_at(item, member));
        if (json_object_get(seen, text_at(item, member)))
            warn_at(w->out, AT(here, member), "duplicate %s %s", member, shown);
        json_object_set_new(seen, text_at(item, member), json_true());
    }
}

static void warn_of_pull_secrets(const struct warning *w)
{
    const struct where *at = AT(w->spec, "imagePullSecrets");
    warn_of_repeated(w, "imagePullSecrets", "name");
    size_t i;
    json_t *secret;
    json_array_foreach(json_object_get(w->pod, "imagePullSecrets"), i, secret)
    {
        const struct where *here = AT_INDEX(at, i);
        if (!*text_at(secret, "name"))
            warn_at(w->out, AT(here, "name"), "invalid empty name \"\"");
    }
}

/* ---- Containers ---- */

static void warn_of_amounts(const struct warning *w, const struct where *at, const json_t *container)
{
    static const char *const lists[][2] = {{"limits", "memory"},
                                           {"requests", "memory"},
                                           {"limits", "ephemeral-storage"},
                                           {"requests", "ephemeral-storage"}};
    const struct where *resources = AT(at, "resources");
    for (size_t i = 0; i < 4; i++) {
        const char *amount = json_str_or_empty(container, "resources", lists[i][0], lists[i][1]);
        const struct where *list = AT(resources, lists[i][0]);
        warn_of_fraction(w->out, AT_KEY(list, lists[i][1]), amount);
    }
}

/* A later variable of the same name is fine when it builds on the earlier one: PATH=$(PATH):/more. */
static void warn_of_env(const struct warning *w, const struct where *at, const json_t *container)
{
    const struct where *env = AT(at, "env");
    json_auto_t *seen = json_object();
    size_t i;
    json_t *variable;
    json_array_foreach(json_object_get(container, "env"), i, variable)
    {
        const char *name = text_at(variable, "name");
        const char *value = text_at(variable, "value");
        mem_auto char *reference = mem_printf("$(%s)", name);
        bool builds_on = !json_object_get(variable, "valueFrom") && strcmp(value, reference) != 0 &&
                         strstr(value, reference);
        if (json_object_get(seen, name) && !builds_on)
            warn_at(w->out, AT_INDEX(env, i),
                    "hides previous definition of \"%s\", which may be dropped when using apply", name);
        json_object_set_new(seen, name, json_true());
    }
}

/* What two definitions of the same port and protocol are to each other; NULL: fine. */
static const char *port_relation(const json_t *a, const json_t *b)
{
    int64_t a_port = int_at(a, "hostPort");
    int64_t b_port = int_at(b, "hostPort");
    const char *a_ip = text_at(a, "hostIP");
    const char *b_ip = text_at(b, "hostIP");
    if (a_port == b_port && !strcmp(a_ip, b_ip))
        return "duplicate";
    if (!a_port || !b_port)
        return "overlapping";
    return a_port == b_port && !*a_ip != !*b_ip ? "dangerously ambiguous" : NULL;
}

/* The ports before with the number and protocol of this one; with the same host port and address as well
 * where these are not NULL. */
static json_t *known_ports(json_t *all, const json_t *port, const int64_t *host_port, const char *host_ip)
{
    buf_auto struct buf key = BUF_INIT;
    buf_printf(&key, "%lld/%s", (long long)int_at(port, "containerPort"), text_at(port, "protocol"));
    if (host_port)
        buf_printf(&key, "/%lld", (long long)*host_port);
    if (host_ip)
        buf_printf(&key, "/%s", host_ip);
    return json_array_ensure(all, buf_str(&key));
}

/* Warns of the ports in three lists, in the order in which they stand in the object. */
static void warn_of_collisions(const struct warning *w, const struct where *at, const json_t *port,
                               const json_t *const lists[3])
{
    size_t next[3] = {0};
    while (!json_notes_full(w->out)) {
        const json_t *first = NULL;
        size_t from = 0;
        for (size_t i = 0; i < 3; i++) {
            const json_t *other = json_array_get(lists[i], next[i]);
            if (!other || (first && int_at(first, "order") < int_at(other, "order")))
                continue;
            first = other;
            from = i;
        }
        if (!first)
            return;
        next[from]++;
        warn_at(w->out, at, "%s port definition with %s", port_relation(port, first),
                text_at(first, "place"));
    }
}

/* all has the ports before. Only those are looked at that have something to do with one another. */
static void warn_of_port(const struct warning *w, const struct where *at, const json_t *port, json_t *all)
{
    const int64_t host_port = int_at(port, "hostPort"), none = 0;
    const char *host_ip = text_at(port, "hostIP");
    json_t *group = known_ports(all, port, NULL, NULL);
    const json_t *lists[3] = {group};
    if (host_port) {
        lists[0] = known_ports(all, port, &none, NULL);
        lists[1] = known_ports(all, port, &host_port, *host_ip ? host_ip : NULL);
        lists[2] = *host_ip ? known_ports(all, port, &host_port, "") : NULL;
    }
    warn_of_collisions(w, at, port, lists);
    struct buf place buf_auto = BUF_INIT;
    where_append(&place, at);
    json_auto_t *known = json_copy((json_t *)port);
    json_set_str(known, "place", buf_str(&place));
    json_set_int(known, "order", (int64_t)json_array_size(group));
    json_array_append(group, known);
    json_array_append(known_ports(all, port, &host_port, NULL), known);
    json_array_append(known_ports(all, port, &host_port, host_ip), known);
}

static void warn_of_ports(const struct warning *w, const struct where *at, const json_t *container,
                          json_t *all)
{
    const struct where *ports = AT(at, "ports");
    size_t i;
    json_t *port;
    json_array_foreach(json_object_get(container, "ports"), i, port)
        warn_of_port(w, AT_INDEX(ports, i), port, all);
}

static void warn_of_port_names(const struct warning *w, const struct where *at, const json_t *container,
                               json_t *names)
{
    const struct where *ports = AT(at, "ports");
    size_t i;
    json_t *port;
    json_array_foreach(json_object_get(container, "ports"), i, port)
    {
        const char *name = text_at(port, "name");
        const char *first = json_str(names, name);
        struct buf place buf_auto = BUF_INIT;
        if (first)
            warn_at(
                w->out, AT_INDEX(ports, i),
                "duplicate port name \"%s\" with %s, services and probes that select ports by name will use "
                "%s",
                name, first, first);
        where_append(&place, AT_INDEX(ports, i));
        if (*name && !first)
            json_set_str(names, name, buf_str(&place));
    }
}

#define NO_EFFECT "has no effect, as in Kubernetes 1.37 without the feature gate %s"

static void warn_of_containers(const struct warning *w)
{
    static const char *const lists[] = {"initContainers", "containers"};
    json_auto_t *ports = json_object();
    json_auto_t *names = json_object();
    for (int pass = 0; pass < 3; pass++) {
        for (size_t n = 0; n < 2; n++) {
            const struct where *list = AT(w->spec, lists[n]);
            size_t i;
            json_t *container;
            json_array_foreach(json_object_get(w->pod, lists[n]), i, container)
            {
                const struct where *here = AT_INDEX(list, i);
                if (pass == 0) {
                    warn_of_amounts(w, here, container);
                    warn_of_env(w, here, container);
                    if (json_at(container, "lifecycle", "stopSignal"))
                        warn_at(w->out, AT(here, "lifecycle.stopSignal"), NO_EFFECT, "ContainerStopSignals");
                } else if (pass == 1) {
                    warn_of_ports(w, here, container, ports);
                } else {
                    warn_of_port_names(w, here, container, names);
                }
            }
        }
    }
}

/* Annotations that were made fields. at: the Pod or template; a Pod's AppArmor becomes a field when it is
 * made. */
static void warn_of_profiles(json_t *out, const struct where *at, const json_t *owner, bool is_template)
{
    static const char seccomp[] = "non-functional in v1.27+; use the \"seccompProfile\" field instead";
    static const char apparmor[] = "deprecated since v1.30; use the \"appArmorProfile\" field instead";
    const struct where *metadata = AT(at, "metadata");
    const struct where *annotations = AT(metadata, "annotations");
    const json_t *spec = json_object_get(owner, "spec"), *given = json_at(owner, "metadata", "annotations");
    if (json_object_get(given, SECCOMP_POD) && !json_at(spec, "securityContext", "seccompProfile"))
        warn_at(out, AT_KEY(annotations, SECCOMP_POD), "%s", seccomp);
    size_t i;
    json_t *container;
    json_array_foreach(json_object_get(spec, "containers"), i, container)
    {
        mem_auto char *old =
            mem_printf("container.seccomp.security.alpha.kubernetes.io/%s", text_at(container, "name"));
        mem_auto char *key =
            mem_printf("container.apparmor.security.beta.kubernetes.io/%s", text_at(container, "name"));
        if (json_object_get(given, old) && !json_at(container, "securityContext", "seccompProfile"))
            warn_at(out, AT_KEY(annotations, old), "%s", seccomp);
        if (is_template && json_object_get(given, key) &&
            !json_at(container, "securityContext", "appArmorProfile"))
            warn_at(out, AT_KEY(annotations, key), "%s", apparmor);
    }
}

static void warn_of_pod(json_t *out, const struct where *at, const json_t *spec)
{
    struct warning w = {out, at, spec};
    warn_of_labels(&w);
    warn_of_spread(&w);
    warn_of_volumes(&w);
    warn_of_repeated(&w, "hostAliases", "ip");
    warn_of_pull_secrets(&w);
    warn_of_containers(&w);
    if (int_at(spec, "terminationGracePeriodSeconds") < 0)
        warn_at(out, AT(at, "terminationGracePeriodSeconds"),
                "must be >= 0; negative values are invalid and will be treated as 1");
    warn_of_affinity(&w);
    if (json_object_get(spec, "workloadRef"))
        warn_at(out, AT(at, "workloadRef"), NO_EFFECT, "GenericWorkload");
}

/* ---- Kinds ---- */

void warn_of_fraction(json_t *out, const struct where *at, const char *amount)
{
    int64_t milli = 0;
    if (quantity_milli(amount, &milli) && milli % 1000 && milli != INT64_MAX)
        warn_at(out, at, "fractional byte value \"%s\" is invalid, must be an integer", amount);
}

static void warn_of_name(json_t *out, const json_t *object, const char *use)
{
    struct name_faults faults = {0};
    struct buf list buf_auto = BUF_INIT;
    const struct where *metadata = AT(NULL, "metadata");
    if (name_check_dns_label(&faults, json_str_or_empty(object, "metadata", "name")))
        return;
    name_faults_join(&list, &faults, " ");
    warn_at(out, AT(metadata, "name"),
            "this is used in %s, which can result in surprising behavior; a DNS label is recommended: [%s]",
            use, buf_str(&list));
}

void warn_of_new_pod(json_t *out, const json_t *pod)
{
    warn_of_name(out, pod, "the Pod's hostname");
    warn_of_pod(out, AT(NULL, "spec"), json_object_get(pod, "spec"));
    warn_of_profiles(out, NULL, pod, false);
}

void warn_of_template_at(json_t *out, const struct where *at, const json_t *template)
{
    warn_of_pod(out, AT(at, "spec"), json_object_get(template, "spec"));
    warn_of_profiles(out, at, template, true);
}

static bool has_new_spec(const json_t *object, const json_t *old)
{
    return !old ||
           json_int_or(0, object, "metadata", "generation") != json_int_or(0, old, "metadata", "generation");
}

void warn_of_template_alone(json_t *out, const json_t *object, const json_t *old)
{
    if (has_new_spec(object, old))
        warn_of_template_at(out, AT(AT(NULL, "spec"), "template"), json_at(object, "spec", "template"));
}

void warn_of_template(json_t *out, const json_t *object, const json_t *old)
{
    if (!old)
        warn_of_name(out, object, "Pod names and hostnames");
    warn_of_template_alone(out, object, old);
}

void warn_of_job_template(json_t *out, const json_t *object, const json_t *old)
{
    if (!old)
        warn_of_name(out, object, "Pod names and hostnames");
    if (has_new_spec(object, old))
        warn_of_template_at(out, AT(NULL, "spec.jobTemplate.spec.template"),
                            json_at(object, "spec", "jobTemplate", "spec", "template"));
}

void warnings_collect(const struct schema_kind *kind, const json_t *object, const json_t *old, json_t *out)
{
    const struct kind_rules *rules = kind_rules(kind);
    if (rules->warn)
        rules->warn(out, object, old);
}
