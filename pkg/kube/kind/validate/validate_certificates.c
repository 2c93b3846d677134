/* See validate_certificates.h. */
#include "kind/validate/validate_certificates.h"

#include "base/mem.h"
#include "codec/json.h"

#include <ctype.h>
#include <inttypes.h>

#define SIGNER_MAX 571      /* a domain, and the namespace and name of an object */
#define CERTIFICATES_MAX 32 /* of a pod: each is a key to make, and requests to store */
#define HOUR_S INT64_C(3600)
#define DAY_S (24 * HOUR_S)
#define USER_ANNOTATIONS_MAX (256 * 1024)

/* Each part between two dots, up to the first that is bad. */
static bool check_parts(struct field_errors *errors, const struct where *at, const char *text,
                        name_check *check)
{
    mem_auto char *copy = mem_strdup(text);
    for (char *rest = copy, *part; (part = strsep(&rest, "."));)
        if (!check_name(errors, at, part, check))
            return false;
    return true;
}

void check_signer_name(struct field_errors *errors, const struct where *at, const char *name)
{
    const char *slash = strchr(name, '/');
    if (!*name) {
        error_required(errors, at, "");
    } else if (!strcmp(name, "kubernetes.io/legacy-unknown")) {
        error_invalid_text(errors, at, name, "the legacy signerName is not allowed via this API version");
    } else if (!slash || strchr(slash + 1, '/')) {
        error_invalid_text(errors, at, name,
                           "must be a fully qualified domain and path of the form 'example.com/signer-name'");
    } else {
        mem_auto char *domain = mem_strndup(name, (size_t)(slash - name));
        if (check_name(errors, at, domain, name_check_dns_subdomain) &&
            check_parts(errors, at, domain, name_check_dns_label) && !strchr(domain, '.'))
            error_invalid_text(errors, at, domain,
                               "should be a domain with at least two segments separated by dots");
        check_parts(errors, at, slash + 1, name_check_dns_subdomain);
        if (strlen(name) > SIGNER_MAX)
            error_too_long(errors, at, SIGNER_MAX);
    }
}

bool name_check_trust_bundle(struct name_faults *faults, const char *value)
{
    const char *colon = strrchr(value, ':');
    return name_check_path_segment(faults, value) &&
           name_check_dns_subdomain(faults, colon ? colon + 1 : value);
}

static bool is_signer_of_kubernetes(const char *name)
{
    mem_auto char *domain = mem_printf(".%.*s/", (int)strcspn(name, "/"), name);
    return strstr(domain, ".kubernetes.io/");
}

static void check_user_annotations(struct field_errors *errors, const struct where *at, json_t *annotations)
{
    size_t size = 0;
    const char *key;
    json_t *value;
    json_object_foreach(annotations, key, value)
    {
        mem_auto char *lower = mem_strdup(key);
        for (char *c = lower; *c; c++)
            *c = (char)tolower((unsigned char)*c);
        if (check_name(errors, at, lower, name_check_label_key) && !strchr(key, '/'))
            error_invalid_text(errors, at, key, "must be a domain-prefixed key (such as \"acme.io/foo\")");
        size += strlen(key) + json_string_length(value);
    }
    if (size > USER_ANNOTATIONS_MAX)
        error_too_long(errors, at, USER_ANNOTATIONS_MAX);
}

void check_pod_certificate(struct field_errors *errors, const struct where *at, const json_t *spec,
                           const char *annotations)
{
    int64_t seconds = json_int_or(HOUR_S, spec, "maxExpirationSeconds");
    int64_t most = is_signer_of_kubernetes(text_at(spec, "signerName")) ? DAY_S : 91 * DAY_S;
    mem_auto char *detail = mem_printf("if provided, maxExpirationSeconds must be %s %" PRId64,
                                       seconds < HOUR_S ? ">=" : "<=", seconds < HOUR_S ? HOUR_S : most);
    check_signer_name(errors, AT(at, "signerName"), text_at(spec, "signerName"));
    check_user_annotations(errors, AT(at, annotations), json_object_get(spec, annotations));
    if (seconds < HOUR_S || seconds > most)
        error_invalid_int(errors, AT(at, "maxExpirationSeconds"), seconds, detail);
}

static void check_trust_bundle_projection(struct field_errors *errors, const struct where *at,
                                          const json_t *source)
{
    const char *name = json_str(source, "name"), *signer = json_str(source, "signerName");
    const json_t *selector = json_at(source, "labelSelector");
    if (name && signer) {
        error_forbidden(errors, at, "only one of name and signerName may be used");
    } else if (name) {
        check_required_name(errors, AT(at, "name"), name, name_check_trust_bundle);
        if (selector)
            error_forbidden(errors, AT(at, "labelSelector"),
                            "labelSelector must be unset if name is specified");
    } else if (signer) {
        check_signer_name(errors, AT(at, "signerName"), signer);
        check_label_selector(errors, AT(at, "labelSelector"), selector);
    } else {
        error_required(errors, at, "either name or signerName must be specified");
    }
}

static void check_certificate_projection(struct field_errors *errors, const struct where *at,
                                         const json_t *source)
{
    static const char *const key_types[] = {"RSA3072",   "RSA4096", "ECDSAP256", "ECDSAP384",
                                            "ECDSAP521", "ED25519", NULL};
    check_pod_certificate(errors, at, source, "userAnnotations");
    check_enum(errors, AT(at, "keyType"), text_at(source, "keyType"), key_types);
}

/* at is a member of the source; seen has the paths of such sources before it. */
static void check_own_path(struct field_errors *errors, const struct where *at, const json_t *source,
                           json_t *seen)
{
    const char *path = text_at(source, at->name);
    check_file_path(errors, at, path);
    if (pair_occurs(seen, path, ""))
        error_invalid_text(errors, at, path, "conflicting duplicate paths");
}

static void check_projection(struct field_errors *errors, const struct where *at, const json_t *source,
                             json_t *seen)
{
    static const char *const paths[] = {"credentialBundlePath", "keyPath", "certificateChainPath"};
    const struct where *at_bundle = AT(at, "clusterTrustBundle"), *at_certificate = AT(at, "podCertificate");
    const json_t *bundle = json_at(source, "clusterTrustBundle"),
                 *certificate = json_at(source, "podCertificate");
    bool has_path = false;
    if (bundle) {
        check_trust_bundle_projection(errors, at_bundle, bundle);
        check_own_path(errors, AT(at_bundle, "path"), bundle, seen);
    }
    if (!certificate)
        return;
    check_certificate_projection(errors, at_certificate, certificate);
    for (size_t i = 0; i < sizeof(paths) / sizeof(*paths); i++) {
        if (!*text_at(certificate, paths[i]))
            continue;
        has_path = true;
        check_own_path(errors, AT(at_certificate, paths[i]), certificate, seen);
    }
    if (!has_path)
        error_required(errors, at_certificate,
                       "specify at least one of credentialBundlePath, keyPath, and certificateChainPath");
}

void check_certificate_volumes(struct field_errors *errors, const struct where *at, const json_t *volumes)
{
    size_t count = 0, i, k;
    json_t *volume, *source;
    json_array_foreach(volumes, i, volume)
    {
        json_auto_t *paths = json_object();
        const struct where *sources_at = AT(AT(AT_INDEX(at, i), "projected"), "sources");
        json_array_foreach(json_at(volume, "projected", "sources"), k, source)
        {
            check_projection(errors, AT_INDEX(sources_at, k), source, paths);
            count += json_at(source, "podCertificate") != NULL;
        }
    }
    if (count > CERTIFICATES_MAX)
        error_invalid_int(errors, at, (int64_t)count, "a pod may have at most 32 podCertificate projections");
}
