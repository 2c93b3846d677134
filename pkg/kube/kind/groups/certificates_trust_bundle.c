/* ClusterTrustBundles. Admission checks their certificates, and who may write those of a signer. */
#include "kind/validate/validate_certificates.h"

#include "base/mem.h"
#include "codec/json.h"

#define BUNDLE_MAX (1024 * 1024)

static void check_prefix(struct field_errors *errors, const char *name, const char *signer)
{
    const struct where *at = AT(AT(NULL, "metadata"), "name");
    const char *colon = strrchr(name, ':');
    mem_auto char *prefix = mem_printf("%s%s", signer, *signer ? ":" : "");
    for (char *slash; (slash = strchr(prefix, '/'));)
        *slash = ':';
    size_t len = colon ? (size_t)(colon + 1 - name) : 0;
    if (len == strlen(prefix) && !strncmp(name, prefix, len))
        return;
    mem_auto char *detail =
        *signer
            ? mem_printf("ClusterTrustBundle for signerName %s must be named with prefix %s", signer, prefix)
            : mem_strdup("ClusterTrustBundle without signer name must not have \":\" in its name");
    error_invalid_text(errors, at, name, detail);
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const struct where *at = AT(NULL, "spec");
    const char *signer = json_str_or_empty(object, "spec", "signerName");
    check_prefix(errors, json_str_or_empty(object, "metadata", "name"), signer);
    if (*signer)
        check_signer_name(errors, AT(at, "signerName"), signer);
    if (json_string_length(json_at(object, "spec", "trustBundle")) > (size_t)BUNDLE_MAX)
        error_too_long(errors, AT(at, "trustBundle"), BUNDLE_MAX);
}

KIND_RULES(certificates_trust_bundle) = {
    .name = name_check_trust_bundle,
    .validate = validate,
};
