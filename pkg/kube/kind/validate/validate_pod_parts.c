/*
 * Validates the parts of a Pod's spec that may be invalid in stored objects: the claim templates of ephemeral
 * volumes, the volumes that environment variables refer to, projected certificates, disks, the hostname,
 * some optional fields, and Windows options. An object with such an error can still be labelled, scaled and
 * deleted.
 */
#include "kind/validate/validate_pod_parts.h"

#include "base/mem.h"
#include "codec/json.h"
#include "kind/validate/validate_certificates.h"
#include "kind/validate/validate_storage.h"

#include <string.h>

#define CREDENTIAL_SPEC_MAX (64 * 1024)
#define DOMAIN_MAX 255
#define HOSTNAME_MAX 64
#define USER_MAX 104

static void check_claim_templates(struct field_errors *errors, const struct where *at, const json_t *volumes,
                                  const char *pod)
{
    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const json_t *volume = json_array_get(volumes, i);
        const json_t *template = json_at(volume, "ephemeral", "volumeClaimTemplate");
        const struct where *volume_at = AT_INDEX(at, i);
        const struct where *here = AT(AT(volume_at, "ephemeral"), "volumeClaimTemplate");
        if (!template)
            continue;
        check_template_metadata(errors, AT(here, "metadata"), json_object_get(template, "metadata"));
        check_claim_spec(errors, AT(here, "spec"), json_object_get(template, "spec"));
        mem_auto char *claim = mem_printf("%s-%s", pod, text_at(volume, "name"));
        mem_auto char *detail = mem_printf("PVC name \"%s\": must be no more than 253 characters", claim);
        if (strlen(claim) > 253)
            error_invalid_text(errors, AT(volume_at, "name"), text_at(volume, "name"), detail);
    }
}

static void check_env_files(struct field_errors *errors, const struct where *at, const json_t *env,
                            const json_t *volumes)
{
    for (size_t i = 0; i < json_array_size(env); i++) {
        const char *name = json_str_or_empty(json_array_get(env, i), "valueFrom", "fileKeyRef", "volumeName");
        const struct where *here = AT(AT(AT(AT_INDEX(at, i), "valueFrom"), "fileKeyRef"), "volumeName");
        const json_t *volume = NULL;
        for (size_t j = 0; *name && !volume && j < json_array_size(volumes); j++)
            if (!strcmp(text_at(json_array_get(volumes, j), "name"), name))
                volume = json_array_get(volumes, j);
        if (*name && !volume)
            error_not_found(errors, here, name);
        else if (volume && !json_object_get(volume, "emptyDir"))
            error_invalid_text(errors, here, name, "referenced volume must be of type emptyDir");
    }
}

/* What is wrong with DOMAIN\USER or USER; NULL: nothing. */
static const char *user_name_fault(const char *name)
{
    const char *slash = strchr(name, '\\'), *user = slash ? slash + 1 : name;
    size_t domain = slash ? (size_t)(slash - name) : 0;
    if (!*name)
        return "runAsUserName cannot be an empty string";
    for (const char *c = name; *c; c++)
        if ((unsigned char)*c < ' ' || *c == 0x7f)
            return "runAsUserName cannot contain control characters";
    if (strchr(user, '\\'))
        return "runAsUserName cannot contain more than one backslash";
    if (domain > DOMAIN_MAX)
        return "runAsUserName's Domain length must be under 256 characters";
    if (slash && (*name == '.' || !domain || strcspn(name, "/:*?\"<>|") < domain))
        return "runAsUserName's Domain doesn't match the NetBios nor the DNS format";
    if (!*user)
        return "runAsUserName's User cannot be empty";
    if (strlen(user) > USER_MAX)
        return "runAsUserName's User length must not be longer than 104 characters";
    if (!user[strspn(user, ". ")])
        return "runAsUserName's User cannot contain only periods or spaces";
    if (strpbrk(user, "\"/:;|=,+*?<>@[]"))
        return "runAsUserName's User cannot contain the following characters: \"/\\:;|=,+*?<>@[]";
    return NULL;
}

/* owner is the spec or a container. Returns its hostProcess, or NULL. */
static const json_t *check_windows_options(struct field_errors *errors, const struct where *owner_at,
                                           const json_t *owner)
{
    const json_t *options = json_at(owner, "securityContext", "windowsOptions");
    const struct where *at = AT(AT(owner_at, "securityContext"), "windowsOptions");
    const char *name = json_string_value(json_object_get(options, "gmsaCredentialSpecName"));
    const char *spec = json_string_value(json_object_get(options, "gmsaCredentialSpec"));
    const char *user = json_string_value(json_object_get(options, "runAsUserName"));
    if (name)
        check_name(errors, AT(at, "gmsaCredentialSpecName"), name, name_check_dns_subdomain);
    if (spec && (!*spec || strlen(spec) > (size_t)CREDENTIAL_SPEC_MAX))
        error_invalid_text(errors, AT(at, "gmsaCredentialSpec"), spec,
                           *spec ? "gmsaCredentialSpec size must be under 64 KiB"
                                 : "gmsaCredentialSpec cannot be an empty string");
    if (user && user_name_fault(user))
        error_invalid_text(errors, AT(at, "runAsUserName"), user, user_name_fault(user));
    return json_object_get(options, "hostProcess");
}

static void check_each_container(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    static const char *const lists[] = {"initContainers", "containers", "ephemeralContainers", NULL};
    const json_t *of_pod = check_windows_options(errors, at, spec);
    size_t count = 0, on_host = 0;
    for (const char *const *list = lists; *list; list++) {
        const json_t *containers = json_object_get(spec, *list);
        for (size_t i = 0; i < json_array_size(containers); i++, count++) {
            const struct where *here = AT_INDEX(AT(at, *list), i);
            check_env_files(errors, AT(here, "env"), json_at(json_array_get(containers, i), "env"),
                            json_at(spec, "volumes"));
            const json_t *own = check_windows_options(errors, here, json_array_get(containers, i));
            if (own && of_pod && !json_equal(own, of_pod))
                error_invalid(
                    errors, AT(AT(AT(here, "securityContext"), "windowsOptions"), "hostProcess"), own,
                    json_is_true(of_pod)
                        ? "pod hostProcess value must be identical if both are specified, was true"
                        : "pod hostProcess value must be identical if both are specified, was false");
            on_host += json_is_true(own ? own : of_pod);
        }
    }
    if (on_host && on_host != count)
        error_invalid_text(
            errors, at, "",
            "If pod contains any hostProcess containers then all containers must be HostProcess containers");
    if (on_host && !json_bool_at(spec, "hostNetwork"))
        error_invalid(errors, AT(at, "hostNetwork"), json_false(),
                      "hostNetwork must be true if pod contains any hostProcess containers");
}

static void check_hostname(struct field_errors *errors, const struct where *spec_at, const json_t *spec)
{
    const struct where *at = AT(spec_at, "hostnameOverride");
    const char *name = json_str(spec, "hostnameOverride");
    if (name && json_bool_at(spec, "setHostnameAsFQDN"))
        error_forbidden(errors, at, "may not be specified when setHostnameAsFQDN is true");
    if (name && json_bool_at(spec, "hostNetwork"))
        error_forbidden(errors, at, "may not be specified when hostNetwork is true");
    if (name && strlen(name) > HOSTNAME_MAX)
        error_too_long(errors, at, HOSTNAME_MAX);
}

/* Without a selector they would have no effect. */
static void check_label_keys(struct field_errors *errors, const struct where *at, const json_t *term)
{
    static const char *const lists[] = {"matchLabelKeys", "mismatchLabelKeys", NULL};
    for (const char *const *list = lists; *list; list++)
        if (json_array_size(json_at(term, *list)) && !json_at(term, "labelSelector"))
            error_forbidden(errors, AT(at, *list), "must not be specified when labelSelector is not set");
}

static void check_affinity_keys(struct field_errors *errors, const struct where *at, const json_t *affinity)
{
    const char *required = "requiredDuringSchedulingIgnoredDuringExecution";
    const char *preferred = "preferredDuringSchedulingIgnoredDuringExecution";
    const json_t *term;
    size_t i;
    json_array_foreach(json_at(affinity, required), i, term)
        check_label_keys(errors, AT_INDEX(AT(at, required), i), term);
    json_array_foreach(json_at(affinity, preferred), i, term) check_label_keys(
        errors, AT(AT_INDEX(AT(at, preferred), i), "podAffinityTerm"), json_at(term, "podAffinityTerm"));
}

static void check_spread_options(struct field_errors *errors, const struct where *at,
                                 const json_t *constraint)
{
    const char *action = text_at(constraint, "whenUnsatisfiable");
    mem_auto char *detail =
        mem_printf("can only use minDomains if whenUnsatisfiable=DoNotSchedule, not %s", action);
    if (json_at(constraint, "minDomains") && strcmp(action, "DoNotSchedule") != 0)
        error_invalid(errors, AT(at, "minDomains"), json_at(constraint, "minDomains"), detail);
    check_label_keys(errors, at, constraint);
}

static void check_optional_fields(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    static const char *const names[] = {"runtimeClassName", "hostnameOverride", NULL};
    static const char *const policies[] = {"MountOption", "Recursive", NULL};
    static const char *const affinities[] = {"podAffinity", "podAntiAffinity", NULL};
    const char *policy = json_str(spec, "securityContext", "seLinuxChangePolicy");
    const json_t *constraints = json_at(spec, "topologySpreadConstraints");
    for (const char *const *name = names; *name; name++)
        if (json_at(spec, *name) && !*text_at(spec, *name))
            check_name(errors, AT(at, *name), "", name_check_dns_subdomain);
    if (policy && !is_one_of(policy, policies))
        error_not_supported(errors, AT(AT(at, "securityContext"), "seLinuxChangePolicy"), policy, policies);
    for (size_t i = 0; i < json_array_size(constraints); i++)
        check_spread_options(errors, AT_INDEX(AT(at, "topologySpreadConstraints"), i),
                             json_array_get(constraints, i));
    for (const char *const *kind = affinities; *kind; kind++)
        check_affinity_keys(errors, AT(AT(at, "affinity"), *kind), json_at(spec, "affinity", *kind));
}

/* Goes down from value to the spec of a Pod, by the members that lead there in any kind. Name and owners are
 * object's. */
static void check_below(struct field_errors *errors, const struct where *at, const json_t *value,
                        const json_t *object)
{
    static const char *const ways[] = {"spec", "template", "jobTemplate", NULL};
    static const char *const replacements[] = {"Failed", "TerminatingOrFailed", NULL};
    /* An owner that is stored with one of the faults that this skips goes on making objects, which may well
     * run. */
    bool is_owned = json_array_size(json_at(object, "metadata", "ownerReferences"));
    if (!is_owned && json_at(value, "podReplacementPolicy") && !*text_at(value, "podReplacementPolicy"))
        error_not_supported(errors, AT(at, "podReplacementPolicy"), "", replacements);
    if (!json_object_get(value, "containers")) {
        for (const char *const *way = ways; *way; way++)
            if (json_object_get(value, *way))
                check_below(errors, AT(at, *way), json_object_get(value, *way), object);
        return;
    }
    const char *pod =
        json_at(object, "spec", "containers") ? json_str_or_empty(object, "metadata", "name") : "";
    check_claim_templates(errors, AT(at, "volumes"), json_object_get(value, "volumes"), pod);
    check_certificate_volumes(errors, AT(at, "volumes"), json_object_get(value, "volumes"));
    check_each_container(errors, at, value);
    if (is_owned)
        return;
    check_optional_fields(errors, at, value);
    check_hostname(errors, at, value);
    const json_t *volumes = json_object_get(value, "volumes");
    for (size_t i = 0; i < json_array_size(volumes); i++) {
        const json_t *volume = json_array_get(volumes, i);
        const struct where *here = AT_INDEX(AT(at, "volumes"), i);
        check_disk(errors, here, volume);
        check_new_claim_spec(errors, AT(AT(AT(here, "ephemeral"), "volumeClaimTemplate"), "spec"),
                             json_at(volume, "ephemeral", "volumeClaimTemplate", "spec"));
    }
}

static size_t count_faults(const json_t *value, const json_t *object)
{
    struct field_errors found = {0};
    check_below(&found, NULL, value, object);
    size_t count = found.count + found.more;
    field_errors_free(&found);
    return count;
}

/* An object may keep the faults with which an earlier release has stored it, but not get more. */
void check_pod_parts(struct field_errors *errors, const json_t *object, const json_t *old)
{
    size_t stored = old ? count_faults(old, object) : 0;
    if (!stored || count_faults(object, object) > stored)
        check_below(errors, NULL, object, object);
}
