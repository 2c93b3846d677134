/* Pods. Their spec is validated in validate_pod.c, like that of templates. */
#include "codec/json_clone.h"
#include "kind/table/table_internal.h"
#include "kind/validate/validate_internal.h"

#include "codec/json.h"
#include "kind/claim.h"
#include "kind/core/core_pod.h"
#include "kind/pod_update.h"
#include "object/condition.h"
#include "object/patch/places.h"
#include "object/pod_resources.h"
#include "object/quantity.h"

#include <string.h>

#define GRACE_DEFAULT_S 30
/* So that the time is one that clients can read, before the year 10000. */
#define GRACE_MAX_S INT32_MAX
#define TOKEN_VOLUME "kube-api-access-"
#define TOKEN_PATH "/var/run/secrets/kubernetes.io/serviceaccount"

/* ---- Defaults ---- */

static void requests_from_limits(json_t *container)
{
    json_t *limits = json_at(container, "resources", "limits");
    if (!json_object_size(limits))
        return;
    json_t *requests = json_object_ensure(json_object_get(container, "resources"), "requests");
    json_object_update_missing(requests, limits);
}

/* A Pod with limits as a whole requests what its containers do together, else as much as its limits. Of
 * huge pages it always requests the limit. */
static void shared_requests(json_t *spec)
{
    static const char *const names[] = {"cpu", "memory"};
    json_t *resources = json_object_get(spec, "resources");
    json_t *limits = json_object_get(resources, "limits"), *amount;
    const char *name;
    json_object_foreach(limits, name, amount)
    {
        if (!strncmp(name, "hugepages-", strlen("hugepages-")) && !json_at(resources, "requests", name))
            json_object_set(json_object_ensure(resources, "requests"), name, amount);
    }
    for (size_t i = 0; i < 2 && json_object_size(limits); i++) {
        char text[32];
        int64_t together = pod_resources_requested(spec, names[i]);
        json_t *requests = json_object_ensure(resources, "requests");
        if (json_object_get(requests, names[i]))
            continue;
        if (together >= 0) {
            pod_resources_text(text, names[i], together);
            json_set_str(requests, names[i], text);
        } else if (json_object_get(limits, names[i])) {
            json_object_set(requests, names[i], json_object_get(limits, names[i]));
        }
    }
}

static void host_ports(json_t *container)
{
    size_t i;
    json_t *port;
    json_array_foreach(json_object_get(container, "ports"), i,
                       port) if (!json_int_or(0, port, "hostPort") && json_object_get(port, "containerPort"))
        json_object_set(port, "hostPort", json_object_get(port, "containerPort"));
}

/* What is set in Pods but not in the templates of others. */
static void set_defaults(json_t *pod)
{
    json_t *spec = json_object_ensure(pod, "spec");
    static const char *const lists[] = {"initContainers", "containers"};
    for (size_t n = 0; n < 2; n++) {
        size_t i;
        json_t *container;
        json_array_foreach(json_object_get(spec, lists[n]), i, container)
        {
            requests_from_limits(container);
            if (json_bool_at(spec, "hostNetwork"))
                host_ports(container);
        }
    }
    shared_requests(spec);
    if (int_at(spec, "terminationGracePeriodSeconds") < 0)
        json_set_int(spec, "terminationGracePeriodSeconds", 1);
    if (!json_object_get(spec, "enableServiceLinks"))
        json_object_set_new(spec, "enableServiceLinks", json_true());
}

/* ---- New Pods ---- */

struct qos {
    bool any;        /* some request or limit */
    bool guaranteed; /* all containers limit cpu and memory, and request just that */
};

static void weigh(const json_t *container, struct qos *qos)
{
    static const char *const resources[] = {"cpu", "memory"};
    for (size_t i = 0; i < sizeof(resources) / sizeof(*resources); i++) {
        const char *request = json_str(container, "resources", "requests", resources[i]);
        const char *limit = json_str(container, "resources", "limits", resources[i]);
        int64_t requested = 0, limited = 0;
        if (request)
            quantity_milli(request, &requested);
        if (limit)
            quantity_milli(limit, &limited);
        qos->any |= requested > 0 || limited > 0;
        if (!limited || (request && requested != limited))
            qos->guaranteed = false;
    }
}

/* Kubernetes' "Pod Quality of Service Classes". */
const char *core_pod__qos_class(const json_t *pod)
{
    static const char *const lists[] = {"containers", "initContainers"};
    struct qos qos = {.guaranteed = true};
    /* What a Pod needs as a whole counts instead of what its containers do. */
    const json_t *spec = json_object_get(pod, "spec");
    bool whole = json_object_get(spec, "resources") != NULL;
    if (whole)
        weigh(spec, &qos);
    for (size_t l = 0; l < sizeof(lists) / sizeof(*lists) && !whole; l++) {
        size_t i;
        const json_t *container;
        json_array_foreach(json_at(pod, "spec", lists[l]), i, container) weigh(container, &qos);
    }
    return !qos.any ? "BestEffort" : qos.guaranteed ? "Guaranteed" : "Burstable";
}

/* One with scheduling gates says why nobody places it. */
static json_t *gated_conditions(int64_t now_us)
{
    const struct condition gated = {"PodScheduled", false, "SchedulingGated",
                                    "Scheduling is blocked due to non-empty scheduling gates"};
    json_t *condition = condition_new(NULL, &gated, now_us);
    json_object_set_new(condition, "lastProbeTime", json_null());
    return json_pack("[o]", condition);
}

static void create(json_t *object, int64_t now_us)
{
    json_t *status = json_object_get(object, "status");
    json_set_str(status, "phase", "Pending");
    json_set_str(status, "qosClass", core_pod__qos_class(object));
    if (json_array_size(json_at(object, "spec", "schedulingGates")) > 0)
        json_object_set_new(status, "conditions", gated_conditions(now_us));
}

static void warn(json_t *out, const json_t *object, const json_t *old)
{
    if (!old)
        warn_of_new_pod(out, object);
}

/* ---- Updates ---- */

static const char changed_text[] =
    "pod updates may not change fields other than `spec.containers[*].image`,`spec.initContainers[*].image`,"
    "`spec.activeDeadlineSeconds`,`spec.tolerations` (only additions to existing tolerations),"
    "`spec.terminationGracePeriodSeconds` (allow it to be set to 1 if it was previously negative)";

/* False when there is no use in looking further. */
static bool check_images(struct field_errors *errors, const struct where *at, const json_t *now,
                         const json_t *before)
{
    if (json_array_size(now) != json_array_size(before)) {
        error_forbidden(errors, at, "pod updates may not add or remove containers");
        return false;
    }
    return true;
}

static void check_image_text(struct field_errors *errors, const struct where *at, const json_t *containers)
{
    size_t i;
    json_t *container;
    json_array_foreach(containers, i, container)
    {
        const struct where *here = AT_INDEX(at, i);
        const char *image = text_at(container, "image");
        size_t len = strlen(image);
        if (len && (strchr(" \t\r\n", image[0]) || strchr(" \t\r\n", image[len - 1])))
            error_invalid_text(errors, AT(here, "image"), image,
                               "must not have leading or trailing whitespace");
    }
}

static void check_deadline(struct field_errors *errors, const struct where *at, const json_t *now,
                           const json_t *before)
{
    if (!now && before)
        error_invalid(errors, at, NULL, "must not update from a positive integer to nil value");
    else if (now && before && json_integer_value(now) > json_integer_value(before))
        error_invalid(errors, at, now, "must be less than or equal to previous value");
}

static json_t *without_seconds(const json_t *tolerations)
{
    json_t *out = json_array(), *toleration;
    size_t i;
    json_array_foreach(tolerations, i, toleration)
    {
        json_t *copy = json_copy(toleration);
        json_object_del(copy, "tolerationSeconds");
        json_array_append_new(out, copy);
    }
    return out;
}

/* Tolerations may be added, and of those that are there only the seconds may change. */
static bool tolerations_kept(const json_t *now, const json_t *before)
{
    json_auto_t *kept = without_seconds(now), *gone = without_seconds(before);
    places_subtract(gone, kept, NULL);
    return !json_array_size(gone);
}

static void check_gates_update(struct field_errors *errors, const struct where *at, const json_t *now,
                               const json_t *before)
{
    size_t i;
    json_t *gate;
    struct places known;
    places_of(&known, before, "name");
    json_array_foreach(now, i, gate)
    {
        const struct where *here = AT_INDEX(at, i);
        if (places_find(&known, gate) >= 0)
            continue;
        struct buf detail buf_auto = BUF_INIT;
        buf_printf(&detail, "only deletion is allowed, but found new scheduling gate '%s'",
                   text_at(gate, "name"));
        error_forbidden(errors, AT(here, "name"), buf_str(&detail));
    }
    places_free(&known);
}

/* A copy of the spec without what an update may change. */
static json_t *fixed_part(const json_t *spec, bool gated, bool any_grace)
{
    json_t *copy = json_clone(spec);
    static const char *const lists[] = {"containers", "initContainers"};
    for (size_t n = 0; n < 2; n++) {
        size_t i;
        json_t *container;
        json_array_foreach(json_object_get(copy, lists[n]), i, container) json_object_del(container, "image");
    }
    json_object_del(copy, "activeDeadlineSeconds");
    json_object_del(copy, "tolerations");
    json_object_del(copy, "schedulingGates");
    if (any_grace)
        json_object_del(copy, "terminationGracePeriodSeconds");
    if (gated) {
        json_object_del(copy, "nodeSelector");
        json_t *affinity = json_object_get(copy, "affinity");
        json_object_del(affinity, "nodeAffinity");
        if (!json_object_size(affinity))
            json_object_del(copy, "affinity");
    }
    return copy;
}

static void check_fixed(struct field_errors *errors, const struct where *at, const json_t *now,
                        const json_t *before)
{
    bool gated = json_array_size(json_object_get(before, "schedulingGates"));
    bool any_grace = int_at(before, "terminationGracePeriodSeconds") < 0 &&
                     int_at(now, "terminationGracePeriodSeconds") == 1;
    json_auto_t *a = fixed_part(now, gated, any_grace);
    json_auto_t *b = fixed_part(before, gated, any_grace);
    /* What defaults have added since the Pod was made is no change. */
    if (!json_at(b, "resources", "requests"))
        json_object_del(json_object_get(a, "resources"), "requests");
    if (json_equal(a, b))
        return;
    error_changed(errors, at, changed_text, a, b);
}

static void check_update(struct field_errors *errors, const struct where *at, const json_t *now,
                         const json_t *before)
{
    static const char *const lists[] = {"containers", "initContainers"};
    for (size_t i = 0; i < 2; i++)
        if (!check_images(errors, AT(at, lists[i]), json_object_get(now, lists[i]),
                          json_object_get(before, lists[i])))
            return;
    check_deadline(errors, AT(at, "activeDeadlineSeconds"), json_object_get(now, "activeDeadlineSeconds"),
                   json_object_get(before, "activeDeadlineSeconds"));
    if (!tolerations_kept(json_object_get(now, "tolerations"), json_object_get(before, "tolerations")))
        error_forbidden(errors, AT(at, "tolerations"),
                        "existing toleration can not be modified except its tolerationSeconds");
    check_gates_update(errors, AT(at, "schedulingGates"), json_object_get(now, "schedulingGates"),
                       json_object_get(before, "schedulingGates"));
    check_fixed(errors, at, now, before);
}

/* Clients from before pod-level resources omit them. */
static void update(json_t *object, const json_t *live)
{
    json_t *resources = json_at(live, "spec", "resources");
    if (resources && !json_at(object, "spec", "resources"))
        json_object_set_new(json_object_ensure(object, "spec"), "resources", json_deep_copy(resources));
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const json_t *spec = json_object_get(object, "spec");
    const struct where *at = AT(NULL, "spec");
    check_pod_spec(errors, at, spec, true);
    check_image_text(errors, AT(at, "containers"), json_object_get(spec, "containers"));
    check_image_text(errors, AT(at, "initContainers"), json_object_get(spec, "initContainers"));
    pod_update_check_annotations(errors, object, old);
    if (old) {
        core_pod__validate_gated(errors, object, old);
        check_update(errors, at, spec, json_object_get(old, "spec"));
        return;
    }
    if (json_array_size(json_object_get(spec, "ephemeralContainers")))
        error_forbidden(errors, AT(at, "ephemeralContainers"), "cannot be set on create");
    if (*text_at(spec, "nodeName") && json_array_size(json_object_get(spec, "schedulingGates")))
        error_forbidden(errors, AT(at, "nodeName"),
                        "cannot be set until all schedulingGates have been cleared");
}

/* ---- Ephemeral containers ---- */

static void validate_ephemeral(struct field_errors *errors, const json_t *object, const json_t *old)
{
    const json_t *spec = json_object_get(object, "spec");
    const json_t *now = json_object_get(spec, "ephemeralContainers");
    const struct where *at = AT(NULL, "spec");
    const struct where *list = AT(at, "ephemeralContainers");
    if (json_at(old, "metadata", "annotations", POD_MIRROR_ANNOTATION)) {
        error_forbidden(errors, at, "static pods do not support ephemeral containers");
        return;
    }
    json_auto_t *volumes = check_volumes(errors, AT(at, "volumes"), json_object_get(spec, "volumes"));
    size_t i;
    json_t *container;
    struct places places;
    check_containers(errors, at, spec, volumes);
    places_of(&places, now, "name");
    json_array_foreach(json_at(old, "spec", "ephemeralContainers"), i, container)
    {
        long place = places_find(&places, container);
        const json_t *same = place < 0 ? NULL : json_array_get(now, (size_t)place);
        struct buf detail buf_auto = BUF_INIT;
        if (same && json_equal(same, container))
            continue;
        buf_printf(&detail, "existing ephemeral containers \"%s\" may not be %s\n",
                   text_at(container, "name"), same ? "changed" : "removed");
        error_forbidden(errors, list, buf_str(&detail));
    }
    places_free(&places);
}

/* kubectl debug: a running Pod gets further containers, and nothing else of it changes. */
static void take_ephemeral(json_t *object, const json_t *sent)
{
    json_t *spec = json_object_ensure(object, "spec");
    json_t *containers = json_at(sent, "spec", "ephemeralContainers");
    if (containers)
        json_object_set(spec, "ephemeralContainers", containers);
    else
        json_object_del(spec, "ephemeralContainers");
}

static const struct kind_part parts[] = {
    {"ephemeralcontainers", take_ephemeral, validate_ephemeral},
    {"resize", core_pod__take_size, core_pod__validate_size},
    {NULL, NULL, NULL},
};

/* ---- Their end, and where they are ---- */

static bool has_ended(const json_t *object)
{
    const char *phase = json_str_or_empty(object, "status", "phase");
    return !strcmp(phase, "Failed") || !strcmp(phase, "Succeeded");
}

/* A kubelet has to end it, unless it has no node or has ended by itself. */
static int64_t grace_s(const json_t *object, int64_t asked)
{
    if (!*json_str_or_empty(object, "spec", "nodeName") || has_ended(object))
        return 0;
    if (asked < 0)
        asked = json_int_or(GRACE_DEFAULT_S, object, "spec", "terminationGracePeriodSeconds");
    return asked < 0 ? 1 : asked > GRACE_MAX_S ? GRACE_MAX_S : asked;
}

static void terms(struct kind_terms *out, const json_t *object)
{
    kind_terms_add(out, "node", json_str_or_empty(object, "spec", "nodeName"));
}

/* ---- After a partition ---- */

/* Pods that were evicted from nodes that could not be reached or from tainted devices, or removed because
 * nobody confirmed their end: on the other side they may run well. */
static bool is_doubtful_end(const struct kind_change *change)
{
    const json_t *last = change->after ? change->after : change->before;
    const json_t *condition = table__condition(last, "DisruptionTarget");
    return is_one_of(text_at(condition, "reason"),
                     (const char *[]){"DeletionByTaintManager", "DeletionByDeviceTaintManager", NULL}) ||
           (!change->after && *json_str_or_empty(last, "spec", "nodeName") && !has_ended(last));
}

static bool one_sided(const struct kind_change *change)
{
    return change->deletes ? is_doubtful_end(change) : !strcmp(change->subresource, "status");
}

static void strip_items(json_t *list, const char *member, const char *prefix)
{
    for (size_t i = json_array_size(list); i-- > 0;)
        if (!strncmp(json_str_or_empty(json_array_get(list, i), member), prefix, strlen(prefix)))
            json_array_remove(list, i);
}

static void strip_mounts(json_t *containers)
{
    for (size_t i = 0; i < json_array_size(containers); i++)
        strip_items(json_object_get(json_array_get(containers, i), "volumeMounts"), "mountPath", TOKEN_PATH);
}

/* What admission put into it, so that two Pods of one name differ only in what was asked for. */
static void forget_given(json_t *object)
{
    json_t *spec = json_object_get(object, "spec");
    strip_items(json_object_get(spec, "volumes"), "name", TOKEN_VOLUME);
    strip_mounts(json_object_get(spec, "containers"));
    strip_mounts(json_object_get(spec, "initContainers"));
}

KIND_RULES(core_pod) = {
    .name = name_check_dns_subdomain,
    .defaults = set_defaults,
    .create = create,
    .update = update,
    .parts = parts,
    .validate = validate,
    .status = core_pod__validate_status,
    .warn = warn,
    .cells = table__pod_functions,
    .grace_s = grace_s,
    .terms = terms,
    .indexed = {"spec.nodeName", "node"},
    .claim = pod_claim,
    .takes = pod_takes,
    .one_sided = one_sided,
    .forget_given = forget_given,
    .stay_apart = true, /* a Pod is its containers */
};
