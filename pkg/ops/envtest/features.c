/* See features.h. */
#include "envtest/features.h"

#include "base/log.h"
#include "base/mem.h"
#include "envtest/flags.h"
#include "object/registry.h"

#include <string.h>

/* Gates that users set, by how katena behaves. */
static const char *const gates_on[] = {"AnyVolumeDataSource",
                                       "CRDValidationRatcheting",
                                       "ContainerRestartRules",
                                       "CustomResourceFieldSelectors",
                                       "DRAAdminAccess",
                                       "DRAPrioritizedList",
                                       "DRAResourceClaimDeviceStatus",
                                       "DeploymentReplicaSetTerminatingReplicas",
                                       "DynamicResourceAllocation",
                                       "EnvFiles",
                                       "GracefulNodeShutdown",
                                       "HPAConfigurableTolerance",
                                       "HostnameOverride",
                                       "ImageVolume",
                                       "InPlacePodVerticalScaling",
                                       "JobBackoffLimitPerIndex",
                                       "JobManagedBy",
                                       "JobPodReplacementPolicy",
                                       "JobSuccessPolicy",
                                       "MatchLabelKeysInPodAffinity",
                                       "MatchLabelKeysInPodTopologySpread",
                                       "MaxUnavailableStatefulSet",
                                       "MultiCIDRServiceAllocator",
                                       "MutablePodResourcesForSuspendedJobs",
                                       "MutableSchedulingDirectivesForSuspendedJobs",
                                       "PodLevelResources",
                                       "PodLifecycleSleepAction",
                                       "PodSchedulingReadiness",
                                       "PodTopologyLabelsAdmission",
                                       "ProcMountType",
                                       "RecursiveReadOnlyMounts",
                                       "RotateKubeletServerCertificate",
                                       "ServiceAccountTokenJTI",
                                       "ServiceAccountTokenPodNodeInfo",
                                       "ServiceTrafficDistribution",
                                       "SidecarContainers",
                                       "SupplementalGroupsPolicy",
                                       "UserNamespacesSupport",
                                       "VolumeAttributesClass",
                                       "WatchList",
                                       NULL};

static const char *const gates_off[] = {"APIServerIdentity",
                                        "AllAlpha",
                                        "CBORServingAndStorage",
                                        "ConstrainedImpersonation",
                                        "CoordinatedLeaderElection",
                                        "StorageVersionAPI",
                                        "TaintTolerationComparisonOperators",
                                        NULL};

/* On, but releases before 0.10.0 accepted only "false", and suites that say so have to go on working. */
static const char *const gates_once_off[] = {"ClusterTrustBundle",
                                             "ClusterTrustBundleProjection",
                                             "DRAConsumableCapacity",
                                             "DRADeviceBindingConditions",
                                             "DRADeviceTaintRules",
                                             "DRADeviceTaints",
                                             "DRAPartitionableDevices",
                                             "HPAScaleToZero",
                                             "MutatingAdmissionPolicy",
                                             "PodCertificateRequest",
                                             "RelaxedServiceNameValidation",
                                             "StorageVersionMigrator",
                                             NULL};

static bool has(const char *const *names, const char *name)
{
    while (*names && strcmp(*names, name) != 0)
        names++;
    return *names;
}

int features_check_gate(const char *item, struct err *err)
{
    const char *equals = strchr(item, '=');
    bool wanted;
    if (!equals)
        return err_set(err, ERR_INVALID, "\"%s\" lacks =true or =false", item);
    if (flag_parse_bool(&wanted, equals + 1, err))
        return ERR_INVALID;
    mem_auto char *name = mem_strndup(item, (size_t)(equals - item));
    if (!wanted && has(gates_once_off, name))
        log_warn("envtest", "%s is always on in katena", name);
    if (has(wanted ? gates_on : gates_off, name) || has(gates_once_off, name))
        return 0;
    if (has(wanted ? gates_off : gates_on, name))
        return err_set(err, ERR_INVALID, "%s is always %s in katena", name, wanted ? "off" : "on");
    return err_set(err, ERR_INVALID, "katena does not know the feature gate %s", name);
}

static bool is_served(const char *name)
{
    if (!strcmp(name, "api/v1") || !strcmp(name, "/v1") || !strcmp(name, "api/ga"))
        return true;
    for (size_t i = 0; i < registry_count(); i++) {
        const struct schema_kind *kind = registry_at(i);
        char version[256];
        registry_api_version(version, sizeof(version), kind);
        mem_auto char *resource = mem_printf("%s/%s", version, kind->plural);
        if (!strcmp(name, version) || !strcmp(name, resource))
            return true;
    }
    return false;
}

int features_check_api(const char *item, struct err *err)
{
    const char *equals = strchr(item, '=');
    bool wanted = true;
    if (equals && equals[1] && flag_parse_bool(&wanted, equals + 1, err))
        return ERR_INVALID;
    mem_auto char *name = mem_strndup(item, strcspn(item, "="));
    if (!strcmp(name, "api/all"))
        return err_set(err, ERR_INVALID, "katena always serves the stable APIs of Kubernetes, and no others");
    if (is_served(name) == wanted)
        return 0;
    return err_set(err, ERR_INVALID, "katena %s %s", wanted ? "does not serve" : "always serves", name);
}
