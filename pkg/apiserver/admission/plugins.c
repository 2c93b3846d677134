/* See plugins.h. */
#include "admission/plugins.h"

#include "admission/admission.h"
#include "context/profile.h"

#include <string.h>

#define STEPS_MAX 3
#define COUNT(array) (sizeof(array) / sizeof(*(array)))

static const struct plugin {
    const char *name;
    unsigned bit;
    admission_step_fn steps[STEPS_MAX];
} plugins[] = {
    {"AlwaysPullImages", PLUGIN_ALWAYS_PULL, {0}},
    {"ClusterTrustBundleAttest", PLUGIN_TRUST_BUNDLE_ATTEST, {admission_trust_bundle_attest}},
    {"DefaultIngressClass", PLUGIN_INGRESS_CLASS, {admission_ingress}},
    {"DefaultStorageClass", PLUGIN_STORAGE_CLASS, {0}},
    {"DefaultTolerationSeconds", PLUGIN_TOLERATIONS, {0}},
    {"DenyServiceExternalIPs", PLUGIN_DENY_EXTERNAL_IPS, {0}},
    {"EventRateLimit", PLUGIN_EVENT_RATE, {0}},
    {"LimitRanger", PLUGIN_LIMIT_RANGER, {admission_limits, admission_limits_valid, admission_limits_claim}},
    {"MutatingAdmissionPolicy", PLUGIN_MUTATING_POLICIES, {0}},
    {"MutatingAdmissionWebhook", PLUGIN_MUTATING_WEBHOOKS, {0}},
    {"OwnerReferencesPermissionEnforcement", PLUGIN_OWNER_REFERENCES, {0}},
    {"PersistentVolumeClaimResize", PLUGIN_CLAIM_RESIZE, {admission_claim_size}},
    {"PodSecurity",
     PLUGIN_POD_SECURITY,
     {admission_security_namespace, admission_security_pod, admission_security_template}},
    {"PodTopologyLabels", PLUGIN_TOPOLOGY_LABELS, {0}},
    {"Priority", PLUGIN_PRIORITY, {admission_priority_class}},
    {"ResourceQuota", PLUGIN_QUOTA, {admission_quota}},
    {"RuntimeClass", PLUGIN_RUNTIME_CLASS, {0}},
    {"ServiceAccount", PLUGIN_SERVICE_ACCOUNT, {admission_service_account}},
    {"StorageObjectInUseProtection", PLUGIN_STORAGE_PROTECTION, {0}},
    {"TaintNodesByCondition", PLUGIN_NODE_TAINT, {admission_node}},
    {"ValidatingAdmissionPolicy", PLUGIN_POLICIES, {admission_policies}},
    {"ValidatingAdmissionWebhook", PLUGIN_VALIDATING_WEBHOOKS, {admission_webhooks_validate}},
};

static const char *const always_on[] = {"CertificateApproval", "CertificateSigning",
                                        "CertificateSubjectRestriction", "NamespaceLifecycle",
                                        "NodeRestriction"};

static const char *const absent[] = {"AlwaysDeny",
                                     "ExtendedResourceToleration",
                                     "ImagePolicyWebhook",
                                     "LimitPodHardAntiAffinityTopology",
                                     "NamespaceAutoProvision",
                                     "PodNodeSelector",
                                     "PodTolerationRestriction"};

/* These do nothing, do what NamespaceLifecycle does, or need a feature gate that is off. */
static const char *const without_effect[] = {"AlwaysAdmit", "NamespaceExists",
                                             "NodeDeclaredFeatureValidator"};

static bool has(const char *const *names, size_t count, const char *name)
{
    for (size_t i = 0; i < count; i++)
        if (!strcmp(names[i], name))
            return true;
    return false;
}

int admission_plugin_find(unsigned *bit, const char *name, bool on, struct err *err)
{
    *bit = 0;
    for (size_t i = 0; i < COUNT(plugins); i++)
        if (!strcmp(plugins[i].name, name))
            *bit = plugins[i].bit;
    if (*bit || has(without_effect, COUNT(without_effect), name))
        return 0;
    if (has(always_on, COUNT(always_on), name))
        return on ? 0 : err_set(err, ERR_INVALID, "katena cannot disable the admission plugin %s", name);
    if (has(absent, COUNT(absent), name))
        return on ? err_set(err, ERR_INVALID, "katena does not have the admission plugin %s", name) : 0;
    return err_set(err, ERR_INVALID, "the admission plugin \"%s\" is unknown", name);
}

bool admission_step_is_on(admission_step_fn step)
{
    unsigned on = api_profile()->plugins;
    if (step == admission_owner_references)
        return on & PLUGIN_OWNER_REFERENCES;
    if ((on & PLUGINS_DEFAULT) == PLUGINS_DEFAULT)
        return true;
    for (size_t i = 0; i < COUNT(plugins); i++)
        for (size_t k = 0; k < STEPS_MAX; k++)
            if (plugins[i].steps[k] == step)
                return on & plugins[i].bit;
    return true;
}
