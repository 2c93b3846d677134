/* The security contexts of Pods and of containers. */
#include "kind/validate/validate_internal.h"

#include "base/mem.h"
#include "codec/json.h"

#include <regex.h>
#include <string.h>

#define PROFILE_PATH_MAX 4095
#define SYSCTL_REGEX "^([a-z0-9]([-_a-z0-9]*[a-z0-9])?[\\./])*[a-z0-9]([-_a-z0-9]*[a-z0-9])?$"
#define SYSCTL_MAX 253

static const char *const profile_types[] = {"Localhost", "RuntimeDefault", "Unconfined", NULL};

static void check_seccomp(struct field_errors *errors, const struct where *at, const json_t *profile)
{
    const char *type = text_at(profile, "type");
    const json_t *local = json_object_get(profile, "localhostProfile");
    const struct where *local_at = AT(at, "localhostProfile");
    if (!profile)
        return;
    if (!*type)
        error_required(errors, AT(at, "type"), "type is required when seccompProfile is set");
    else if (!is_one_of(type, profile_types))
        error_not_supported(errors, AT(at, "type"), type, profile_types);
    if (strcmp(type, "Localhost") != 0) {
        json_auto_t *shown = json_pack("{s:s,s:O?}", "Type", type, "LocalhostProfile", local);
        if (local)
            error_invalid(errors, local_at, shown, "can only be set when seccomp type is Localhost");
    } else if (!local) {
        error_required(errors, local_at, "must be set when seccomp type is Localhost");
    } else {
        check_relative_path(errors, local_at, json_or_empty_(local));
    }
}

static bool is_padded(const char *text)
{
    size_t len = strlen(text);
    return len && (strchr(" \t\r\n", text[0]) || strchr(" \t\r\n", text[len - 1]));
}

static void check_app_armor(struct field_errors *errors, const struct where *at, const json_t *profile)
{
    const char *type = text_at(profile, "type");
    const json_t *local = json_object_get(profile, "localhostProfile");
    const char *text = json_or_empty_(local);
    const struct where *local_at = AT(at, "localhostProfile");
    if (!profile)
        return;
    if (!*type) {
        error_required(errors, AT(at, "type"), "type is required when appArmorProfile is set");
    } else if (!is_one_of(type, profile_types)) {
        error_not_supported(errors, AT(at, "type"), type, profile_types);
    } else if (strcmp(type, "Localhost") != 0) {
        if (local)
            error_invalid(errors, local_at, local, "can only be set when AppArmor type is Localhost");
    } else if (is_padded(text)) {
        error_invalid_text(errors, local_at, text, "must not be padded with whitespace");
    } else if (!*text) {
        error_required(errors, local_at, "must be set when AppArmor type is Localhost");
    } else if (strlen(text) > PROFILE_PATH_MAX) {
        error_too_long(errors, local_at, PROFILE_PATH_MAX);
    }
}

static void check_ids(struct field_errors *errors, const struct where *at, const json_t *context)
{
    static const char *const ids[] = {"fsGroup", "runAsUser", "runAsGroup"};
    for (size_t i = 0; i < 3; i++)
        if (json_object_get(context, ids[i]))
            check_range(errors, AT(at, ids[i]), int_at(context, ids[i]), 0, INT32_MAX);
}

static bool is_sysctl(const char *name)
{
    regex_t regex;
    if (strlen(name) > SYSCTL_MAX || regcomp(&regex, SYSCTL_REGEX, REG_EXTENDED | REG_NOSUB))
        return false;
    bool fine = !regexec(&regex, name, 0, NULL, 0);
    regfree(&regex);
    return fine;
}

/* The namespace of the host that the Pod has and the sysctl would change; NULL: none. */
static const char *shared_namespace(const json_t *spec, const char *name)
{
    static const char *const ipc[] = {"kernel.shm", "kernel.msg", "kernel.sem", "fs.mqueue."};
    if (json_bool_at(spec, "hostNetwork") && !strncmp(name, "net", 3) && name[3] && strchr("./", name[3]))
        return "hostNetwork";
    for (size_t i = 0; i < sizeof(ipc) / sizeof(ipc[0]) && json_bool_at(spec, "hostIPC"); i++)
        if (!strncmp(name, ipc[i], strlen(ipc[i])))
            return "hostIPC";
    return NULL;
}

static void check_sysctls(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const json_t *sysctls = json_at(spec, "securityContext", "sysctls");
    json_auto_t *seen = json_object();
    size_t i;
    json_t *sysctl;
    json_array_foreach(sysctls, i, sysctl)
    {
        const struct where *here = AT_INDEX(at, i);
        const char *name = text_at(sysctl, "name");
        if (!*name)
            error_required(errors, AT(here, "name"), "");
        else if (!is_sysctl(name))
            error_invalid_text(errors, AT(here, "name"), name,
                               "must have at most 253 characters and match regex " SYSCTL_REGEX);
        else if (json_object_get(seen, name))
            error_duplicate_text(errors, AT(here, "name"), name);
        const char *shared = shared_namespace(spec, name);
        mem_auto char *detail = shared ? mem_printf("may not be specified when '%s' is true", shared) : NULL;
        if (shared)
            error_invalid_text(errors, AT(here, "name"), name, detail);
        json_object_set_new(seen, name, json_true());
    }
}

void check_pod_security(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    const json_t *context = json_object_get(spec, "securityContext");
    const struct where *groups = AT(at, "supplementalGroups");
    check_ids(errors, at, context);
    size_t i;
    json_t *group;
    json_array_foreach(json_object_get(context, "supplementalGroups"), i, group)
        check_range(errors, AT_INDEX(groups, i), json_integer_value(group), 0, INT32_MAX);
    if (json_bool_at(spec, "shareProcessNamespace") && json_bool_at(spec, "hostPID"))
        error_invalid(errors, AT(at, "shareProcessNamespace"), json_object_get(spec, "shareProcessNamespace"),
                      "ShareProcessNamespace and HostPID cannot both be enabled");
    check_sysctls(errors, AT(at, "sysctls"), spec);
    check_seccomp(errors, AT(at, "seccompProfile"), json_object_get(context, "seccompProfile"));
    check_app_armor(errors, AT(at, "appArmorProfile"), json_object_get(context, "appArmorProfile"));
}

void check_container_security(struct field_errors *errors, const struct where *at, const json_t *context,
                              bool host_users)
{
    static const char *const proc_mounts[] = {"Default", "Unmasked", NULL};
    const json_t *proc_mount = json_object_get(context, "procMount");
    check_ids(errors, at, context);
    if (proc_mount && !is_one_of(json_or_empty_(proc_mount), proc_mounts))
        error_not_supported(errors, AT(at, "procMount"), json_or_empty_(proc_mount), proc_mounts);
    if (host_users && !strcmp(json_or_empty_(proc_mount), "Unmasked"))
        error_invalid(errors, AT(at, "procMount"), proc_mount, "`hostUsers` must be false to use `Unmasked`");
    check_seccomp(errors, AT(at, "seccompProfile"), json_object_get(context, "seccompProfile"));
    if (json_is_false(json_object_get(context, "allowPrivilegeEscalation")) &&
        json_bool_at(context, "privileged"))
        error_invalid(errors, at, context,
                      "cannot set `allowPrivilegeEscalation` to false and `privileged` to true");
    check_app_armor(errors, AT(at, "appArmorProfile"), json_object_get(context, "appArmorProfile"));
}
