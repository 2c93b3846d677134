/* Pod isolation, a part of pod_config.h: users, namespaces, security profiles and masked paths. Pure. */
#include "kubelet/container/pod_config_internal.h"

#include "cgroup/pod_cgroup.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/node_features.h"
#include "volume/pod_user.h"
#include "volume/selinux.h"

#include <string.h>

static void append_strings(char ***array, size_t *count, const json_t *list)
{
    size_t i;
    json_t *item;
    json_array_foreach(list, i, item)
        APPEND(*array, *count, mem_strdup(json_string_value(item) ? json_string_value(item) : ""));
}

static Cri__Int64Value *new_int64(int64_t value)
{
    Cri__Int64Value *out = NEW(Cri__Int64Value, CRI__INT64_VALUE__INIT);
    out->value = value;
    return out;
}

void pod_config__map_ids(Cri__IDMapping ***list, size_t *count, int range)
{
    Cri__IDMapping *mapping = NEW(Cri__IDMapping, CRI__IDMAPPING__INIT);
    mapping->host_id = (uint32_t)range * USER_RANGE_SIZE;
    mapping->length = USER_RANGE_SIZE;
    APPEND(*list, *count, mapping);
}

static Cri__UserNamespace *new_users(int range)
{
    Cri__UserNamespace *users = NEW(Cri__UserNamespace, CRI__USER_NAMESPACE__INIT);
    users->mode = CRI__NAMESPACE_MODE__POD;
    pod_config__map_ids(&users->uids, &users->n_uids, range);
    pod_config__map_ids(&users->gids, &users->n_gids, range);
    return users;
}

static Cri__NamespaceOption *new_namespaces(const struct pod_config_context *context)
{
    const json_t *pod = context->pod;
    Cri__NamespaceOption *option = NEW(Cri__NamespaceOption, CRI__NAMESPACE_OPTION__INIT);
    if (json_bool_at(pod, "spec", "hostNetwork"))
        option->network = CRI__NAMESPACE_MODE__NODE;
    if (json_bool_at(pod, "spec", "hostIPC"))
        option->ipc = CRI__NAMESPACE_MODE__NODE;
    option->pid = CRI__NAMESPACE_MODE__CONTAINER;
    if (json_bool_at(pod, "spec", "hostPID"))
        option->pid = CRI__NAMESPACE_MODE__NODE;
    else if (json_bool_at(pod, "spec", "shareProcessNamespace"))
        option->pid = CRI__NAMESPACE_MODE__POD;
    if (context->user_range)
        option->userns_options = new_users(context->user_range);
    return option;
}

/* A member of the container's securityContext, else of the pod's. */
static const json_t *security(const json_t *pod, const json_t *container, const char *member)
{
    const json_t *value = json_at(container, "securityContext", member);
    return value ? value : json_at(pod, "spec", "securityContext", member);
}

bool pod_config_non_root(const json_t *pod, const json_t *container)
{
    return json_is_true(security(pod, container, "runAsNonRoot"));
}

static Cri__SecurityProfile *new_profile(Cri__SecurityProfile__ProfileType type)
{
    Cri__SecurityProfile *profile = NEW(Cri__SecurityProfile, CRI__SECURITY_PROFILE__INIT);
    profile->profile_type = type;
    return profile;
}

/* The profile of a seccompProfile; a name is that of a file below <data-dir>/seccomp. */
static Cri__SecurityProfile *new_seccomp(const struct pod_config_context *context, const json_t *wanted)
{
    const char *type = json_str_or_empty(wanted, "type");
    if (strcmp(type, "RuntimeDefault") == 0 || (!*type && context->seccomp_default))
        return new_profile(CRI__SECURITY_PROFILE__PROFILE_TYPE__RuntimeDefault);
    if (strcmp(type, "Localhost") != 0)
        return new_profile(CRI__SECURITY_PROFILE__PROFILE_TYPE__Unconfined);
    Cri__SecurityProfile *profile = new_profile(CRI__SECURITY_PROFILE__PROFILE_TYPE__Localhost);
    profile->localhost_ref =
        mem_printf("%s/seccomp/%s", context->data_dir, json_str_or_empty(wanted, "localhostProfile"));
    return profile;
}

/* The annotation is the older way to say it. NULL: the runtime's own profile, where the kernel has AppArmor.
 */
static Cri__SecurityProfile *new_apparmor(const json_t *pod, const json_t *container)
{
    char *key mem_auto = mem_printf(NEEDS_APPARMOR_ANNOTATION "%s", json_str_or_empty(container, "name"));
    const json_t *wanted = json_at(container, "securityContext", "appArmorProfile");
    const char *old = wanted ? NULL : kube_annotation(pod, key), *name = "";
    if (!wanted && !old)
        wanted = json_at(pod, "spec", "securityContext", "appArmorProfile");
    if (!wanted && !old)
        return NULL;
    const char *type = old ? old : json_str_or_empty(wanted, "type");
    if (strcmp(type, "RuntimeDefault") == 0 || strcmp(type, "runtime/default") == 0)
        return new_profile(CRI__SECURITY_PROFILE__PROFILE_TYPE__RuntimeDefault);
    if (strcmp(type, "Unconfined") == 0 || strcmp(type, "unconfined") == 0)
        return new_profile(CRI__SECURITY_PROFILE__PROFILE_TYPE__Unconfined);
    name = old ? old + (strncmp(old, "localhost/", 10) == 0 ? 10 : 0)
               : json_str_or_empty(wanted, "localhostProfile");
    Cri__SecurityProfile *profile = new_profile(CRI__SECURITY_PROFILE__PROFILE_TYPE__Localhost);
    profile->localhost_ref = mem_strdup(name);
    return profile;
}

/* container NULL: of the sandbox. Without options the runtime draws a level for the pod. */
static Cri__SELinuxOption *new_selinux(const struct pod_config_context *context, const json_t *container)
{
    const json_t *wanted = context->selinux ? selinux_options(context->pod, container) : NULL;
    if (!wanted)
        return NULL;
    Cri__SELinuxOption *option = NEW(Cri__SELinuxOption, CRI__SELINUX_OPTION__INIT);
    option->user = mem_strdup(json_str_or_empty(wanted, "user"));
    option->role = mem_strdup(json_str_or_empty(wanted, "role"));
    option->type = mem_strdup(json_str_or_empty(wanted, "type"));
    option->level = mem_strdup(json_str_or_empty(wanted, "level"));
    return option;
}

/* The sandbox's own program needs nothing special, and might not run under a profile made for the pod's. */
static Cri__SecurityProfile *new_sandbox_seccomp(const json_t *pod)
{
    const char *type = json_str_or_empty(pod, "spec", "securityContext", "seccompProfile", "type");
    return new_profile(strcmp(type, "RuntimeDefault") == 0 || strcmp(type, "Localhost") == 0
                           ? CRI__SECURITY_PROFILE__PROFILE_TYPE__RuntimeDefault
                           : CRI__SECURITY_PROFILE__PROFILE_TYPE__Unconfined);
}

/* Strict: without those that the image's /etc/group gives to the user. */
static Cri__SupplementalGroupsPolicy groups_policy(const json_t *pod)
{
    const char *policy = json_str_or_empty(pod, "spec", "securityContext", "supplementalGroupsPolicy");
    return strcmp(policy, "Strict") == 0 ? CRI__SUPPLEMENTAL_GROUPS_POLICY__Strict
                                         : CRI__SUPPLEMENTAL_GROUPS_POLICY__Merge;
}

static void add_groups(int64_t **groups, size_t *count, const json_t *pod)
{
    size_t i;
    json_t *item;
    json_array_foreach(json_at(pod, "spec", "securityContext", "supplementalGroups"), i, item)
        APPEND(*groups, *count, json_integer_value(item));
    const json_t *fs_group = json_at(pod, "spec", "securityContext", "fsGroup");
    if (json_is_integer(fs_group))
        APPEND(*groups, *count, json_integer_value(fs_group));
}

bool pod_config_any_privileged(const json_t *pod)
{
    static const char *const lists[] = {"containers", "initContainers", "ephemeralContainers"};
    for (size_t l = 0; l < 3; l++) {
        size_t i;
        json_t *container;
        json_array_foreach(json_at(pod, "spec", lists[l]), i, container)
        {
            if (json_bool_at(container, "securityContext", "privileged"))
                return true;
        }
    }
    return false;
}

Cri__LinuxPodSandboxConfig *pod_config__sandbox(const struct pod_config_context *pod_context)
{
    const json_t *pod = pod_context->pod;
    Cri__LinuxPodSandboxConfig *out = NEW(Cri__LinuxPodSandboxConfig, CRI__LINUX_POD_SANDBOX_CONFIG__INIT);
    Cri__LinuxSandboxSecurityContext *context =
        NEW(Cri__LinuxSandboxSecurityContext, CRI__LINUX_SANDBOX_SECURITY_CONTEXT__INIT);
    out->cgroup_parent = pod_cgroup_path(pod);
    out->security_context = context;
    context->namespace_options = new_namespaces(pod_context);
    context->seccomp = new_sandbox_seccomp(pod);
    context->selinux_options = new_selinux(pod_context, NULL);
    context->privileged = pod_config_any_privileged(pod);
    context->supplemental_groups_policy = groups_policy(pod);
    int64_t user = pod_user_of(pod, NULL);
    if (user >= 0)
        context->run_as_user = new_int64(user);
    const json_t *group = security(pod, NULL, "runAsGroup");
    if (json_is_integer(group) && user >= 0)
        context->run_as_group = new_int64(json_integer_value(group));
    add_groups(&context->supplemental_groups, &context->n_supplemental_groups, pod);
    size_t i;
    json_t *sysctl;
    json_array_foreach(json_at(pod, "spec", "securityContext", "sysctls"), i, sysctl)
    {
        char *name mem_auto = needs_sysctl_name(json_str_or_empty(sysctl, "name"));
        APPEND(out->sysctls, out->n_sysctls, pod_config__pair(name, json_str_or_empty(sysctl, "value")));
    }
    return out;
}

/* What Docker has hidden since its beginning, and the kubelet after it (procMount: Default). */
static const char *const masked_paths[] = {
    "/proc/asound",      "/proc/acpi",          "/proc/interrupts", "/proc/kcore",
    "/proc/keys",        "/proc/latency_stats", "/proc/timer_list", "/proc/timer_stats",
    "/proc/sched_debug", "/proc/scsi",          "/sys/firmware",    "/sys/devices/virtual/powercap"};
static const char *const readonly_paths[] = {"/proc/bus", "/proc/fs", "/proc/irq", "/proc/sys",
                                             "/proc/sysrq-trigger"};

/* The user is always told, the image's where the pod names none: the runtime takes a group only with a user,
 * and gives one that it was not told the further groups of root. An image may name a group, too
 * ("1000:2000"). */
static void set_user(Cri__LinuxContainerSecurityContext *out, const json_t *pod, const json_t *container,
                     const Cri__Image *image, const char *image_user)
{
    int64_t user = pod_user_of(pod, container);
    const json_t *group = security(pod, container, "runAsGroup");
    if (json_is_integer(group))
        out->run_as_group = new_int64(json_integer_value(group));
    if (user >= 0)
        out->run_as_user = new_int64(user);
    else if (!out->run_as_group && strchr(image_user, ':'))
        out->run_as_username = mem_strdup(image_user);
    else if (*image->username)
        out->run_as_username = mem_strdup(image->username);
    else
        out->run_as_user = new_int64(image->uid ? image->uid->value : 0);
}

static void add_hidden_paths(Cri__LinuxContainerSecurityContext *out, int cpus)
{
    for (size_t i = 0; i < sizeof(masked_paths) / sizeof(masked_paths[0]); i++)
        APPEND(out->masked_paths, out->n_masked_paths, mem_strdup(masked_paths[i]));
    for (int i = 0; i < cpus; i++)
        APPEND(out->masked_paths, out->n_masked_paths,
               mem_printf("/sys/devices/system/cpu/cpu%d/thermal_throttle", i));
    for (size_t i = 0; i < sizeof(readonly_paths) / sizeof(readonly_paths[0]); i++)
        APPEND(out->readonly_paths, out->n_readonly_paths, mem_strdup(readonly_paths[i]));
}

Cri__LinuxContainerSecurityContext *pod_config__security(const struct pod_config_context *context,
                                                         const struct pod_config_container *spec)
{
    Cri__LinuxContainerSecurityContext *out =
        NEW(Cri__LinuxContainerSecurityContext, CRI__LINUX_CONTAINER_SECURITY_CONTEXT__INIT);
    const json_t *pod = context->pod, *container = spec->spec;
    out->privileged = json_bool_at(container, "securityContext", "privileged");
    out->readonly_rootfs = json_bool_at(container, "securityContext", "readOnlyRootFilesystem");
    out->no_new_privs = json_is_false(json_at(container, "securityContext", "allowPrivilegeEscalation"));
    out->namespace_options = new_namespaces(context);
    out->seccomp = new_seccomp(context, security(pod, container, "seccompProfile"));
    out->apparmor = new_apparmor(pod, container);
    out->selinux_options = new_selinux(context, container);
    out->supplemental_groups_policy = groups_policy(pod);
    const json_t *capabilities = json_at(container, "securityContext", "capabilities");
    if (capabilities) {
        Cri__Capability *c = out->capabilities = NEW(Cri__Capability, CRI__CAPABILITY__INIT);
        append_strings(&c->add_capabilities, &c->n_add_capabilities, json_object_get(capabilities, "add"));
        append_strings(&c->drop_capabilities, &c->n_drop_capabilities, json_object_get(capabilities, "drop"));
    }
    set_user(out, pod, container, spec->image, spec->image_user);
    add_groups(&out->supplemental_groups, &out->n_supplemental_groups, pod);
    const char *proc_mount = json_str_or_empty(container, "securityContext", "procMount");
    if (!out->privileged && strcmp(proc_mount, "Unmasked") != 0)
        add_hidden_paths(out, context->cpus);
    return out;
}
