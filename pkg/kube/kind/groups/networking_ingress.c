/* Ingresses and their classes. */
#include "kind/table/table_internal.h"
#include "kind/validate/validate_internal.h"

#include "base/mem.h"
#include "codec/json.h"

#include <ctype.h>
#include <string.h>

#define CLASS_ANNOTATION "kubernetes.io/ingress.class"
#define CONTROLLER_MAX 250
#define HOSTS_SHOWN 3

/* ---- Ingresses ---- */

static void check_reference(struct field_errors *errors, const struct where *at, const json_t *reference)
{
    if (json_str(reference, "apiGroup"))
        check_name(errors, AT(at, "apiGroup"), text_at(reference, "apiGroup"), name_check_dns_subdomain);
    check_required_name(errors, AT(at, "kind"), text_at(reference, "kind"), name_check_path_segment);
    check_required_name(errors, AT(at, "name"), text_at(reference, "name"), name_check_path_segment);
}

static void check_service(struct field_errors *errors, const struct where *backend, const json_t *service)
{
    const struct where *at = AT(backend, "service"), *port = AT(at, "port");
    const char *name = json_str_or_empty(service, "port", "name");
    int64_t number = json_int_or(0, service, "port", "number");
    check_required_name(errors, AT(at, "name"), text_at(service, "name"), name_check_dns_label);
    if (*name && number)
        error_invalid_text(errors, backend, "", "cannot set both port name & port number");
    else if (*name)
        check_name(errors, AT(port, "name"), name, name_check_port_name);
    else if (number)
        check_port(errors, AT(port, "number"), number);
    else
        error_required(errors, backend, "port name or number is required");
}

static void check_backend(struct field_errors *errors, const struct where *at, const json_t *backend)
{
    const json_t *resource = json_at(backend, "resource"), *service = json_at(backend, "service");
    if (resource && service)
        error_invalid_text(errors, at, "", "cannot set both resource and service backends");
    else if (resource)
        check_reference(errors, AT(at, "resource"), resource);
    else if (service)
        check_service(errors, at, service);
    else
        error_invalid_text(errors, at, "", "resource or service backend is required");
}

static void check_elements(struct field_errors *errors, const struct where *at, const char *path)
{
    static const char *const inside[] = {"//", "/./", "/../", "%2f", "%2F", NULL}, *const ends[] = {
                                                                                       "/..", "/.", NULL};
    const char *last = strrchr(path, '/');
    for (const char *const *part = inside; *part; part++) {
        if (!strstr(path, *part))
            continue;
        mem_auto char *detail = mem_printf("must not contain '%s'", *part);
        error_invalid_text(errors, at, path, detail);
    }
    if (last && is_one_of(last, ends)) {
        mem_auto char *detail = mem_printf("cannot end with '%s'", last);
        error_invalid_text(errors, at, path, detail);
    }
}

static void check_path(struct field_errors *errors, const struct where *at, const json_t *entry)
{
    static const char *const types[] = {"Exact", "ImplementationSpecific", "Prefix", NULL};
    const char *type = json_str(entry, "pathType"), *path = text_at(entry, "path");
    if (!type) {
        error_required(errors, AT(at, "pathType"), "pathType must be specified");
        return;
    }
    bool by_elements = !strcmp(type, "Exact") || !strcmp(type, "Prefix");
    if (!is_one_of(type, types))
        error_not_supported(errors, AT(at, "pathType"), type, types);
    else if (*path != '/' && (*path || by_elements))
        error_invalid_text(errors, AT(at, "path"), path, "must be an absolute path");
    if (by_elements)
        check_elements(errors, AT(at, "path"), path);
    check_backend(errors, AT(at, "backend"), json_at(entry, "backend"));
}

static void check_host(struct field_errors *errors, const struct where *at, const char *host)
{
    check_name(errors, at, host,
               strchr(host, '*') ? name_check_wildcard_subdomain : name_check_dns_subdomain);
}

static void check_no_address(struct field_errors *errors, const struct where *at, const char *host)
{
    if (is_ip(host))
        error_invalid_text(errors, at, host, "must be a DNS name, not an IP address");
}

static void check_rule(struct field_errors *errors, const struct where *at, const json_t *rule)
{
    const struct where *list = AT(AT(at, "http"), "paths");
    const json_t *paths = json_at(rule, "http", "paths"), *path;
    const char *host = text_at(rule, "host");
    size_t i;
    check_no_address(errors, AT(at, "host"), host);
    if (*host)
        check_host(errors, AT(at, "host"), host);
    if (json_at(rule, "http") && !json_array_size(paths))
        error_required(errors, list, "");
    json_array_foreach(paths, i, path) check_path(errors, AT_INDEX(list, i), path);
}

static void check_tls(struct field_errors *errors, const struct where *at, const json_t *tls)
{
    size_t i;
    const json_t *host;
    json_array_foreach(json_at(tls, "hosts"), i, host)
        check_host(errors, AT_INDEX(AT(at, "hosts"), i), json_or_empty_(host));
    if (*text_at(tls, "secretName"))
        check_name(errors, AT(at, "secretName"), text_at(tls, "secretName"), name_check_dns_subdomain);
}

static void validate(struct field_errors *errors, const json_t *ingress, const json_t *old)
{
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_at(ingress, "spec"), *item;
    const char *class = json_str(spec, "ingressClassName");
    const char *annotated = json_str(ingress, "metadata", "annotations", CLASS_ANNOTATION);
    size_t i;
    if (json_at(spec, "defaultBackend"))
        check_backend(errors, AT(at, "defaultBackend"), json_at(spec, "defaultBackend"));
    else if (!json_array_size(json_at(spec, "rules")))
        error_invalid(errors, at, json_null(), "either `defaultBackend` or `rules` must be specified");
    json_array_foreach(json_at(spec, "rules"), i, item)
        check_rule(errors, AT_INDEX(AT(at, "rules"), i), item);
    json_array_foreach(json_at(spec, "tls"), i, item) check_tls(errors, AT_INDEX(AT(at, "tls"), i), item);
    if (class)
        check_name(errors, AT(at, "ingressClassName"), class, name_check_dns_subdomain);
    if (!old && class && annotated && strcmp(class, annotated) != 0)
        error_invalid_text(errors, AT(AT(NULL, "annotations"), CLASS_ANNOTATION), annotated,
                           "must match `ingressClassName` when both are specified");
}

static void validate_status(struct field_errors *errors, const json_t *ingress, const json_t *old)
{
    const struct where *list = AT(AT(AT(NULL, "status"), "loadBalancer"), "ingress");
    size_t i;
    const json_t *item;
    (void)old;
    json_array_foreach(json_at(ingress, "status", "loadBalancer", "ingress"), i, item)
    {
        const struct where *at = AT_INDEX(list, i);
        const char *ip = text_at(item, "ip"), *host = text_at(item, "hostname");
        if (*ip)
            check_ip(errors, AT(at, "ip"), ip);
        if (*host)
            check_name(errors, AT(at, "hostname"), host, name_check_dns_subdomain);
        check_no_address(errors, AT(at, "hostname"), host);
    }
}

static void create(json_t *ingress, int64_t now_us)
{
    (void)now_us;
    json_object_ensure(json_object_ensure(ingress, "status"), "loadBalancer");
}

static void warn(json_t *out, const json_t *ingress, const json_t *old)
{
    if (!old && json_at(ingress, "metadata", "annotations", CLASS_ANNOTATION) &&
        !json_at(ingress, "spec", "ingressClassName"))
        warn_at(out, NULL, "annotation \"%s\" is deprecated, please use 'spec.ingressClassName' instead",
                CLASS_ANNOTATION);
}

static json_t *cell_hosts(const struct table__call *call)
{
    const json_t *rules = json_at(call->object, "spec", "rules");
    buf_auto struct buf text = BUF_INIT;
    size_t i = 0;
    for (size_t shown = 0; i < json_array_size(rules) && shown < HOSTS_SHOWN; i++) {
        const char *host = text_at(json_array_get(rules, i), "host");
        if (*host)
            buf_printf(&text, "%s%s", shown++ ? "," : "", host);
    }
    if (i < json_array_size(rules))
        buf_printf(&text, " + %zu more...", json_array_size(rules) - HOSTS_SHOWN);
    return text.len ? table__text(&text) : json_string("*");
}

static json_t *cell_addresses(const struct table__call *call)
{
    json_auto_t *all = json_object();
    buf_auto struct buf text = BUF_INIT;
    size_t i, count;
    const json_t *item;
    json_array_foreach(json_at(call->object, "status", "loadBalancer", "ingress"), i, item)
        json_object_set_new(all, json_str(item, "ip") ?: text_at(item, "hostname"), json_true());
    mem_auto const char **sorted = json_sorted_keys(all, &count);
    for (i = 0; i < count; i++) {
        table__put_separator(&text, ",");
        buf_puts(&text, sorted[i]);
    }
    return table__text(&text);
}

static json_t *cell_ports(const struct table__call *call)
{
    return json_string(json_array_size(json_at(call->object, "spec", "tls")) ? "80, 443" : "80");
}

static const struct table__function cells[] = {
    {"hosts", cell_hosts}, {"addresses", cell_addresses}, {"ports", cell_ports}, {NULL, NULL}};

KIND_RULES(networking_ingress) = {
    .name = name_check_dns_subdomain,
    .create = create,
    .validate = validate,
    .enumerates = true,
    .status = validate_status,
    .warn = warn,
    .cells = cells,
};

/* ---- IngressClasses ---- */

static void check_controller(struct field_errors *errors, const struct where *at, const char *controller)
{
    mem_auto char *domain = mem_strdup(controller);
    char *path = strchr(domain, '/');
    if (strlen(controller) > CONTROLLER_MAX)
        error_too_long(errors, at, CONTROLLER_MAX);
    if (!*controller) {
        error_required(errors, at, "");
        return;
    }
    if (!path || path == domain || !path[1]) {
        error_invalid_text(errors, at, controller,
                           "must be a domain-prefixed path (such as \"acme.io/foo\")");
        return;
    }
    *path++ = '\0';
    check_name(errors, at, domain, name_check_dns_subdomain);
    const char *p = path;
    while (*p && (isalnum((unsigned char)*p) || strchr("/-._~%!$&'()*+,;=:", *p)))
        p++;
    if (*p)
        error_invalid_text(errors, at, path,
                           "Invalid path (regex used for validation is '[A-Za-z0-9/\\-._~%!$&'()*+,;=:]+')");
}

static void check_parameters(struct field_errors *errors, const struct where *at, const json_t *parameters)
{
    static const char *const scopes[] = {"Cluster", "Namespace", NULL};
    const char *scope = text_at(parameters, "scope"), *namespace = json_str(parameters, "namespace");
    check_reference(errors, at, parameters);
    if (!is_one_of(scope, scopes))
        error_not_supported(errors, AT(at, "scope"), scope, scopes);
    else if (!strcmp(scope, "Cluster") && namespace)
        error_forbidden(errors, AT(at, "namespace"), "`parameters.scope` is set to 'Cluster'");
    else if (namespace)
        check_name(errors, AT(at, "namespace"), namespace, name_check_dns_label);
    else if (!strcmp(scope, "Namespace"))
        error_required(errors, AT(at, "namespace"), "`parameters.scope` is set to 'Namespace'");
}

static void validate_class(struct field_errors *errors, const json_t *class, const json_t *old)
{
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_at(class, "spec");
    if (old)
        check_immutable(errors, AT(at, "controller"), json_at(spec, "controller"),
                        json_at(old, "spec", "controller"), "field is immutable");
    check_controller(errors, AT(at, "controller"), text_at(spec, "controller"));
    if (json_at(spec, "parameters"))
        check_parameters(errors, AT(at, "parameters"), json_at(spec, "parameters"));
}

static json_t *cell_parameters(const struct table__call *call)
{
    const json_t *parameters = json_at(call->object, "spec", "parameters");
    const char *group = text_at(parameters, "apiGroup");
    if (!parameters)
        return json_string("<none>");
    return json_sprintf("%s%s%s/%s", text_at(parameters, "kind"), *group ? "." : "", group,
                        text_at(parameters, "name"));
}

static const struct table__function class_cells[] = {{"parameters", cell_parameters}, {NULL, NULL}};

KIND_RULES(networking_ingress_class) = {
    .name = name_check_dns_subdomain,
    .validate = validate_class,
    .enumerates = true,
    .cells = class_cells,
};
