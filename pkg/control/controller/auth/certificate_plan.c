/* See certificate_plan.h, and docs/security/authentication.md for the reasons. */
#include "controller/auth/certificate_plan.h"

#include "client/kube.h"
#include "codec/json.h"

#define CLIENT "kubernetes.io/kube-apiserver-client"
#define KUBELET_CLIENT CLIENT "-kubelet"
#define KUBELET_SERVING "kubernetes.io/kubelet-serving"
#define NODE_PREFIX "system:node:"
#define HOUR_US 3600000000LL
#define LIFETIME_S_MAX (365LL * 24 * 3600)

static bool is_for(const json_t *request, const char *signer)
{
    return !strcmp(json_str_or_empty(request, "spec", "signerName"), signer);
}

/* The condition that has settled it; NULL: it is open. After a merge it may be both approved and denied. */
static const json_t *settlement(const json_t *request)
{
    const json_t *refusal = kube_condition(request, "Denied") ?: kube_condition(request, "Failed");
    return refusal || !*json_str_or_empty(request, "status", "certificate")
               ? refusal
               : kube_condition(request, "Approved");
}

enum certificate_step certificate_step(const json_t *request)
{
    if (settlement(request))
        return CERTIFICATE_WAIT;
    if (!kube_condition(request, "Approved"))
        return is_for(request, KUBELET_CLIENT) ? CERTIFICATE_APPROVE : CERTIFICATE_WAIT;
    bool ours =
        is_for(request, CLIENT) || is_for(request, KUBELET_CLIENT) || is_for(request, KUBELET_SERVING);
    return ours ? CERTIFICATE_SIGN : CERTIFICATE_WAIT;
}

const char *certificate_node(const json_t *subject)
{
    const char *user = json_str_or_empty(subject, "user");
    const json_t *groups = json_object_get(subject, "groups");
    size_t len = strlen(NODE_PREFIX);
    bool of_nodes =
        json_array_size(groups) == 1 && !strcmp(json_or_empty_(json_array_get(groups, 0)), "system:nodes");
    return of_nodes && !strncmp(user, NODE_PREFIX, len) && user[len] ? user + len : NULL;
}

static bool is_for_clients(const json_t *usages)
{
    bool client = false;
    for (size_t i = 0; i < json_array_size(usages); i++) {
        const char *usage = json_or_empty_(json_array_get(usages, i));
        if (!strcmp(usage, "client auth"))
            client = true;
        else if (strcmp(usage, "digital signature") != 0 && strcmp(usage, "key encipherment") != 0)
            return false;
    }
    return client;
}

static bool is_reserved(const json_t *name)
{
    return !strncmp(json_or_empty_(name), "system:", 7) &&
           strcmp(json_or_empty_(name), "system:authenticated") != 0;
}

/* Names reach other nodes and aggregated servers in headers, which would make another name of this one. */
static bool has_control(const json_t *name)
{
    for (const char *p = json_or_empty_(name); *p; p++)
        if ((unsigned char)*p < ' ' || *p == 0x7f)
            return true;
    return false;
}

static bool some_name(const json_t *subject, bool (*holds)(const json_t *name))
{
    const json_t *groups = json_object_get(subject, "groups");
    for (size_t i = 0; i < json_array_size(groups); i++)
        if (holds(json_array_get(groups, i)))
            return true;
    return holds(json_object_get(subject, "user"));
}

const char *certificate_refusal(const json_t *request, const json_t *subject)
{
    if (is_for(request, KUBELET_SERVING))
        return "server certificates are not issued, because one signed by the cluster's CA could impersonate "
               "a node";
    if (!is_for_clients(json_at(request, "spec", "usages")))
        return "usages must include client auth, and may also include only digital signature and key "
               "encipherment";
    if (json_bool_at(subject, "alternativeNames"))
        return "subjectAltNames are not allowed";
    if (some_name(subject, has_control))
        return "the subject must have no control characters";
    if (is_for(request, KUBELET_CLIENT))
        return certificate_node(subject) ? NULL
                                         : "the subject must be CN=" NODE_PREFIX "NAME, O=system:nodes";
    if (some_name(subject, is_reserved))
        return "users and groups that begin with system: are reserved for the cluster";
    return *json_str_or_empty(subject, "user") ? NULL : "the subject has no common name";
}

int64_t certificate_lifetime_s(const json_t *request)
{
    int64_t asked = json_int_or(LIFETIME_S_MAX, request, "spec", "expirationSeconds");
    return asked < LIFETIME_S_MAX ? asked : LIFETIME_S_MAX;
}

int64_t certificate_end_us(const json_t *request)
{
    int64_t settled_us = kube_time(json_str(settlement(request), "lastUpdateTime"));
    int64_t approved_us = kube_time(json_str(kube_condition(request, "Approved"), "lastUpdateTime"));
    return settled_us ? settled_us + HOUR_US : (approved_us ?: kube_created(request)) + 24 * HOUR_US;
}
