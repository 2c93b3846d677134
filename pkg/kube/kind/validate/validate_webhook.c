/* See validate_webhook.h. */
#include "kind/validate/validate_webhook.h"

#include "base/mem.h"
#include "codec/json.h"

#include <strings.h>

#define URL_FORM "; desired format: https://host[/path]"

/* ---- where a webhook is ---- */

/* Ends text at a mark, and returns what follows; NULL: it has none. */
static char *cut(char *text, const char *mark)
{
    char *at = strstr(text, mark);
    if (!at)
        return NULL;
    *at = '\0';
    return at + strlen(mark);
}

static void check_url(struct field_errors *errors, const struct where *at, const char *url)
{
    for (const char *p = url; *p; p++) {
        if ((unsigned char)*p <= ' ') {
            error_required(errors, at,
                           "url must be a valid URL: it has a space or a control character" URL_FORM);
            return;
        }
    }
    mem_auto char *scheme = mem_strdup(url);
    const char *fragment = cut(scheme, "#"), *query = cut(scheme, "?");
    char *host = cut(scheme, "://");
    if (host)
        cut(host, "/");
    if (!host || strcasecmp(scheme, "https") != 0)
        error_invalid_text(errors, at, host ? scheme : "", "'https' is the only allowed URL scheme" URL_FORM);
    if (!host || !*host)
        error_invalid_text(errors, at, "", "host must be specified" URL_FORM);
    else if (cut(host, "@"))
        error_invalid_text(errors, at, host, "user information is not permitted in the URL");
    if (fragment)
        error_invalid_text(errors, at, fragment, "fragments are not permitted in the URL");
    if (query)
        error_invalid_text(errors, at, query, "query parameters are not permitted in the URL");
}

static void check_path(struct field_errors *errors, const struct where *at, const char *path)
{
    if (*path != '/')
        error_invalid_text(errors, at, path, "must start with a '/'");
    mem_auto char *copy = mem_strdup(path + (*path == '/'));
    char *rest = copy;
    for (int i = 0; rest && *rest; i++) {
        const char *segment = strsep(&rest, "/");
        struct name_faults faults = {0};
        if (name_check_dns_subdomain(&faults, segment))
            continue;
        mem_auto char *detail = *segment ? mem_printf("segment[%d]: %s", i, faults.texts[0])
                                         : mem_printf("segment[%d] may not be empty", i);
        error_invalid_text(errors, at, path, detail);
        return;
    }
}

void check_service_reference(struct field_errors *errors, const struct where *at, const json_t *service)
{
    int64_t port = json_int_or(443, service, "port");
    if (!*text_at(service, "name"))
        error_required(errors, AT(at, "name"), "");
    if (!*text_at(service, "namespace"))
        error_required(errors, AT(at, "namespace"), "");
    if (port < 1 || port > 65535)
        error_invalid_int(errors, AT(at, "port"), port,
                          "port is not valid: must be between 1 and 65535, inclusive");
    if (*text_at(service, "path"))
        check_path(errors, AT(at, "path"), text_at(service, "path"));
}

void check_client_config(struct field_errors *errors, const struct where *at, const json_t *config)
{
    const char *url = json_str(config, "url");
    const json_t *service = json_object_get(config, "service");
    if (!url == !service)
        error_required(errors, at, "exactly one of url or service is required");
    else if (url)
        check_url(errors, AT(at, "url"), url);
    else
        check_service_reference(errors, AT(at, "service"), service);
}

void check_review_versions(struct field_errors *errors, const struct where *at, const json_t *versions)
{
    json_auto_t *seen = json_object();
    size_t i;
    const json_t *version;
    json_array_foreach(versions, i, version)
    {
        if (pair_occurs(seen, json_or_empty_(version), ""))
            error_invalid(errors, AT_INDEX(at, i), version, "duplicate version");
        else
            check_name(errors, AT_INDEX(at, i), json_or_empty_(version), name_check_dns1035_label);
    }
    if (!json_array_size(versions))
        error_required(errors, at, "must specify one of v1, v1beta1");
    else if (!pair_occurs(seen, "v1", "") && !pair_occurs(seen, "v1beta1", ""))
        error_invalid(errors, at, versions, "must include at least one of v1, v1beta1");
}

/* ---- what it is asked about ---- */

/* Something, and a star alone. */
static void check_choice(struct field_errors *errors, const struct where *at, const json_t *list,
                         const char *star, const char *what)
{
    size_t count = json_array_size(list), i = 0;
    while (i < count && strcmp(json_or_empty_(json_array_get(list, i)), star) != 0)
        i++;
    if (!count)
        error_required(errors, at, "");
    if (count < 2 || i == count)
        return;
    mem_auto char *detail = mem_printf("if '%s' is present, must not specify other %s", star, what);
    error_invalid(errors, at, list, detail);
}

static void check_none_empty(struct field_errors *errors, const struct where *at, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!json_string_length(json_array_get(list, i)))
            error_required(errors, AT_INDEX(at, i), "");
}

static void check_uncovered(struct field_errors *errors, const struct where *at, const json_t *seen,
                            const char *wider, const char *resource)
{
    if (!json_object_get(seen, wider))
        return;
    mem_auto char *detail = mem_printf("if '%s' is present, must not specify %s", wider, resource);
    error_invalid_text(errors, at, resource, detail);
}

static void check_rule_resources(struct field_errors *errors, const struct where *at, const json_t *list)
{
    json_auto_t *seen = json_object();
    const char *last_whole = "*";
    check_none_empty(errors, at, list);
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *resource = json_or_empty_(json_array_get(list, i)), *slash = strchr(resource, '/');
        if (slash) {
            mem_auto char *all_parts = mem_printf("%.*s/*", (int)(slash - resource), resource),
                          *of_all = mem_printf("*%s", slash);
            check_uncovered(errors, AT_INDEX(at, i), seen, all_parts, resource);
            check_uncovered(errors, AT_INDEX(at, i), seen, of_all, resource);
        } else {
            last_whole = resource;
        }
        json_object_set_new(seen, resource, json_true());
    }
    check_choice(errors, at, list, "*/*", "resources");
    /* Kubernetes lets a star pass that comes last. */
    if (json_object_get(seen, "*") && strcmp(last_whole, "*") != 0)
        error_invalid(errors, at, list,
                      "if '*' is present, must not specify other resources without subresources");
}

void check_admission_rule(struct field_errors *errors, const struct where *at, const json_t *rule)
{
    static const char *const known[] = {"*", "CONNECT", "CREATE", "DELETE", "UPDATE", NULL};
    static const char *const scopes[] = {"*", "Cluster", "Namespaced", NULL};
    const json_t *operations = json_object_get(rule, "operations"),
                 *versions = json_object_get(rule, "apiVersions");
    check_choice(errors, AT(at, "operations"), operations, "*", "operations");
    for (size_t i = 0; i < json_array_size(operations); i++)
        check_enum(errors, AT_INDEX(AT(at, "operations"), i), json_or_empty_(json_array_get(operations, i)),
                   known);
    check_choice(errors, AT(at, "apiGroups"), json_object_get(rule, "apiGroups"), "*", "API groups");
    check_choice(errors, AT(at, "apiVersions"), versions, "*", "API versions");
    check_none_empty(errors, AT(at, "apiVersions"), versions);
    check_rule_resources(errors, AT(at, "resources"), json_object_get(rule, "resources"));
    check_enum(errors, AT(at, "scope"), text_at(rule, "scope"), scopes);
}
