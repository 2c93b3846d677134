/* See values.h. The chart has changed its layout several times, and each of them is read. */
#include "ingress/traefik/values.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json_texts.h"
#include "codec/yaml.h"
#include "ingress/filter/filter.h"
#include "ingress/traefik/entry_points.h"

#include <ctype.h>
#include <strings.h>

const char *const traefik_entry_points[2] = {"web", "websecure"};

static void block(json_t *out, size_t first, const char *why)
{
    if (!first)
        json_set_str(out, "blocked", why);
    for (size_t i = first; i < 2; i++)
        json_set_str(json_object_ensure(out, traefik_entry_points[i]), "blocked", why);
}

/* A value that is no text gives a reference that leads nowhere, and so blocks. */
static void add_middlewares(json_t *entry, const json_t *value)
{
    json_auto_t *words = ingress_words(json_is_string(value) ? json_string_value(value) : "?");
    json_t *list = json_array_ensure(entry, "middlewares");
    for (size_t i = 0; i < json_array_size(words); i++)
        if (!json_has_text(list, json_or_empty_(json_array_get(words, i))))
            json_array_append(list, json_array_get(words, i));
}

static bool is_given(const json_t *value)
{
    return !kube_equal(value, NULL);
}

/* As Go reads a boolean. */
static bool means_true(const char *text)
{
    return !strcasecmp(text, "true") || !strcasecmp(text, "t") || !strcmp(text, "1");
}

/* ---- the values of the chart ---- */

static void read_port(json_t *entry, const json_t *port, bool on_host)
{
    const json_t *places[] = {port, json_at(port, "http")};
    for (size_t i = 0; i < sizeof(places) / sizeof(*places); i++) {
        const json_t *middlewares = json_at(places[i], "middlewares");
        json_t *options = json_at(places[i], "tls", "options");
        if (is_given(middlewares) && !json_is_array(middlewares))
            add_middlewares(entry, middlewares);
        for (size_t k = 0; k < json_array_size(middlewares); k++)
            add_middlewares(entry, json_array_get(middlewares, k));
        if (is_given(options))
            json_set_str(entry, "options", json_string_value(options) ?: "?");
        if (is_given(json_at(places[i], "redirectTo")) ||
            is_given(json_at(places[i], "redirections", "entryPoint", "to")))
            json_object_set_new(entry, "redirects", json_true());
    }
    if (json_bool_at(port, "asDefault"))
        json_object_set_new(entry, "asDefault", json_true());
    if (!traefik_port_is_exposed(port, on_host))
        json_object_set_new(entry, "hidden", json_true());
}

static void read_source_ranges(json_t *out, const json_t *service)
{
    const json_t *ranges = json_at(service, "spec", "loadBalancerSourceRanges");
    ranges = is_given(ranges) ? ranges : json_at(service, "loadBalancerSourceRanges");
    if (is_given(ranges) && json_object_set_new(out, "networks", ingress_networks(ranges)))
        block(out, 0, "loadBalancerSourceRanges is not a list of at most 1000 networks");
}

static bool mentions(const json_t *value, const char *word)
{
    mem_auto char *text = value ? json_dumps(value, JSON_ENCODE_ANY) : NULL;
    return text && strcasestr(text, word);
}

/* ---- Traefik's own options ---- */

/* A flag without a value is the last argument, or is followed by the next flag. */
static bool is_on(const json_t *value)
{
    return !value || *json_or_empty_(value) == '-' || means_true(json_or_empty_(value));
}

/* name: such as entrypoints.web.http.middlewares, in any case and with any separator. */
static void read_option(json_t *out, const char *name, const json_t *value)
{
    mem_auto char *plain = mem_strdup(name);
    for (char *at = plain; *at; at++)
        *at = isalnum((unsigned char)*at) ? (char)tolower((unsigned char)*at) : '.';
    if (!strcmp(plain, "providers.kubernetescrd.allowcrossnamespace"))
        json_object_set_new(out, "allowCrossNamespace", json_boolean(is_on(value)));
    if (!strcmp(plain, "serverstransport.insecureskipverify"))
        json_object_set_new(out, "insecureSkipVerify", json_boolean(is_on(value)));
    if (!strcmp(plain, "core.defaultrulesyntax"))
        json_set_str(out, "syntax", json_or_empty_(value));
    if (!strncmp(plain, "entrypoints.", strlen("entrypoints.")))
        traefik_entry_points_set(json_at(out, "entryPoints"), name + strlen("entrypoints."),
                                 json_or_empty_(value), is_on(value));
    for (size_t i = 0; i < 2; i++) {
        mem_auto char *prefix = mem_printf("entrypoints.%s.", traefik_entry_points[i]);
        if (strncmp(plain, prefix, strlen(prefix)) != 0)
            continue;
        const char *option = plain + strlen(prefix), *text = json_string_value(value);
        json_t *entry = json_object_ensure(out, traefik_entry_points[i]);
        if (!strncmp(option, "http.middlewares", strlen("http.middlewares")))
            add_middlewares(entry, value);
        else if (!strcmp(option, "http.tls.options"))
            json_set_str(entry, "options", text ?: "?");
        else if (!strcmp(option, "http.redirections.entrypoint.to"))
            json_object_set_new(entry, "redirects", json_true());
        else if (!strcmp(option, "asdefault"))
            json_object_set_new(entry, "asDefault", json_boolean(strcasecmp(text ?: "", "false") != 0));
    }
}

/* The value follows an equals sign, or is the next argument. */
static void read_arguments(json_t *out, const json_t *arguments)
{
    for (size_t i = 0; i < json_array_size(arguments); i++) {
        const char *text = json_or_empty_(json_array_get(arguments, i));
        text += strspn(text, "-");
        const size_t len = strcspn(text, "=");
        mem_auto char *name = mem_strndup(text, len);
        json_auto_t *value =
            text[len] ? json_string(text + len + 1) : json_incref(json_array_get(arguments, i + 1));
        read_option(out, name, value);
    }
}

static void read_environment(json_t *out, const json_t *variables)
{
    for (size_t i = 0; i < json_array_size(variables); i++) {
        const json_t *variable = json_array_get(variables, i);
        const char *name = json_str_or_empty(variable, "name");
        if (!strncasecmp(name, "TRAEFIK_", strlen("TRAEFIK_")))
            read_option(out, name + strlen("TRAEFIK_"), json_at(variable, "value") ?: json_null());
    }
}

json_t *traefik_values_read(const json_t *config)
{
    json_t *out = json_object();
    const char *content = json_str_or_empty(config, "spec", "valuesContent");
    struct err err;
    json_auto_t *values = *content ? yaml_parse(content, strlen(content), &err) : json_object();
    if (json_is_null(values))
        values = json_object();
    if (!json_is_object(values)) {
        block(out, 0, "valuesContent is not a YAML object");
        return out;
    }
    json_object_update_recursive(values, json_at(config, "spec", "values"));
    for (size_t i = 0; i < 2; i++)
        read_port(json_object_ensure(out, traefik_entry_points[i]),
                  json_at(values, "ports", traefik_entry_points[i]), json_bool_at(values, "hostNetwork"));
    json_object_set_new(out, "entryPoints", traefik_entry_points_read(values));
    read_source_ranges(out, json_at(values, "service"));
    const json_t *crosses = json_at(values, "providers", "kubernetesCRD", "allowCrossNamespace");
    json_object_set_new(out, "allowCrossNamespace",
                        json_boolean(json_is_true(crosses) || means_true(json_or_empty_(crosses))));
    json_object_set(out, "syntax", json_at(values, "core", "defaultRuleSyntax"));
    json_object_set(out, "tlsStore", json_at(values, "tlsStore", TRAEFIK_STORE));
    read_arguments(out, json_at(values, "globalArguments"));
    read_arguments(out, json_at(values, "additionalArguments"));
    read_environment(out, json_at(values, "env"));
    json_object_set(out, "tlsOptions", json_at(values, "tlsOptions"));
    if (mentions(json_at(values, "extraObjects"), "clientAuth") ||
        mentions(json_at(values, "providers", "file"), "clientAuth"))
        block(out, 1, "extraObjects or providers.file has clientAuth: create a TLSOption instead");
    if (json_array_size(json_at(config, "spec", "valuesSecrets")))
        block(out, 0, "valuesSecrets may restrict access: copy what does to valuesContent, and remove it");
    return out;
}
