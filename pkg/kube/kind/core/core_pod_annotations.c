/* The annotations of a Pod that Kubernetes' components obey: their values, and which may not change. */
#include "kind/pod_update.h"

#include "base/mem.h"
#include "codec/json.h"
#include "kind/core/core_pod.h"
#include "kind/validate/validate_internal.h"
#include "object/encoding/decode.h"
#include "object/registry.h"

#include <ctype.h>
#include <string.h>

#define APPARMOR "container.apparmor.security.beta.kubernetes.io/"
#define DELETION_COST "controller.kubernetes.io/pod-deletion-cost"
#define SECCOMP_OF_POD "seccomp.security.alpha.kubernetes.io/pod"
#define SECCOMP_OF_CONTAINER "container.seccomp.security.alpha.kubernetes.io/"
#define TOLERATIONS "scheduler.alpha.kubernetes.io/tolerations"
#define LOCALHOST "localhost/"

/* NULL: the text does not begin with the prefix. */
static const char *after(const char *prefix, const char *text)
{
    return strncmp(text, prefix, strlen(prefix)) ? NULL : text + strlen(prefix);
}

/* Without a plus sign or leading zeros. */
static bool is_cost(const char *text)
{
    char *end;
    long long cost = strtoll(text, &end, 10);
    bool begins_well = *text == '-' || (isdigit((unsigned char)*text) && (*text != '0' || !text[1]));
    return begins_well && !*end && cost >= INT32_MIN && cost <= INT32_MAX;
}

static void check_seccomp(struct field_errors *errors, const struct where *at, const char *profile)
{
    if (after(LOCALHOST, profile))
        check_relative_path(errors, at, after(LOCALHOST, profile));
    else if (!is_one_of(profile, (const char *[]){"runtime/default", "docker/default", "unconfined", NULL}))
        error_invalid_text(errors, at, profile, "must be a valid seccomp profile");
}

static void check_apparmor(struct field_errors *errors, const struct where *at, const json_t *pod,
                           const char *profile)
{
    const char *name = after(APPARMOR, at->key);
    mem_auto char *detail = mem_printf("invalid AppArmor profile name: \"%s\"", profile);
    if (!core_pod__container(pod, name) &&
        !core_pod__named(json_at(pod, "spec", "ephemeralContainers"), name))
        error_invalid_text(errors, at, name, "container not found");
    if (!after(LOCALHOST, profile) &&
        !is_one_of(profile, (const char *[]){"", "runtime/default", "unconfined", NULL}))
        error_invalid_text(errors, at, profile, detail);
}

static void check_toleration_text(struct field_errors *errors, const struct where *at, const char *text)
{
    struct err err;
    json_t *list = json_parse(text, strlen(text), &err);
    json_auto_t *sent = list ? json_pack("{so}", "tolerations", list) : NULL, *spec = NULL;
    if (!sent || decode_json(registry_message("io.k8s.api.core.v1.PodSpec"), sent, &spec, NULL, &err))
        error_invalid_text(errors, at, TOLERATIONS, err.message);
    else
        check_tolerations(errors, AT(at, TOLERATIONS), json_object_get(spec, "tolerations"));
}

static void check_values(struct field_errors *errors, const json_t *pod, const json_t *old)
{
    const struct where *at = AT(AT(NULL, "metadata"), "annotations");
    const char *key;
    json_t *value;
    (void)old;
    json_object_foreach(json_at(pod, "metadata", "annotations"), key, value)
    {
        const char *text = json_or_empty_(value);
        if (!strcmp(key, POD_MIRROR_ANNOTATION) && !*json_str_or_empty(pod, "spec", "nodeName"))
            error_invalid_text(errors, AT_KEY(at, key), text,
                               "must set spec.nodeName if mirror pod annotation is set");
        else if (!strcmp(key, DELETION_COST) && !is_cost(text))
            error_invalid_text(errors, AT_KEY(at, key), text, "must be a 32bit integer");
        else if (!strcmp(key, TOLERATIONS) && *text)
            check_toleration_text(errors, at, text);
        else if (!strcmp(key, SECCOMP_OF_POD) || after(SECCOMP_OF_CONTAINER, key))
            check_seccomp(errors, AT(at, key), text);
        else if (after(APPARMOR, key))
            check_apparmor(errors, AT_KEY(at, key), pod, text);
    }
}

/* Reports the annotations of `from` that the kubelet obeys, and that `to` lacks, or has with another value.
 */
static void check_kept(struct field_errors *errors, const json_t *from, const json_t *to, bool adds)
{
    const struct where *metadata = AT(NULL, "metadata"), *at = AT(metadata, "annotations");
    const char *key;
    json_t *value;
    json_object_foreach(json_at(from, "metadata", "annotations"), key, value)
    {
        const json_t *other = json_at(to, "metadata", "annotations", key);
        if (adds ? other != NULL : json_equal(value, other))
            continue;
        if (after(APPARMOR, key))
            error_forbidden(errors, AT_KEY(at, key),
                            adds ? "may not add AppArmor annotations"
                                 : "may not remove or update AppArmor annotations");
        else if (!strcmp(key, POD_MIRROR_ANNOTATION))
            error_forbidden(errors, AT_KEY(at, key),
                            adds ? "may not add mirror pod annotation"
                                 : "may not remove or update mirror pod annotation");
    }
}

void pod_update_check_annotations(struct field_errors *errors, const json_t *pod, const json_t *old)
{
    if (!old) {
        /* A template may have any values, and its owner goes on making pods. */
        if (!json_array_size(json_at(pod, "metadata", "ownerReferences")))
            check_values(errors, pod, NULL);
        return;
    }
    check_kept(errors, old, pod, false);
    check_kept(errors, pod, old, true);
    core_pod__ratchet(errors, check_values, pod, old);
}
