/* See admission_config.h. A misspelled field would leave pods unrestricted, so none is skipped. */
#include "admission/admission_config.h"

#include "admission/pod_security.h"
#include "base/file.h"
#include "base/mem.h"
#include "codec/json.h"
#include "codec/yaml.h"

#include <libgen.h>
#include <string.h>

#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

static bool is_one_of(const char *text, const char *const *words)
{
    while (*words && strcmp(*words, text) != 0)
        words++;
    return *words;
}

/* NULL and null stand for an empty object. */
static int check_members(json_t *object, const char *what, const char *const *known, struct err *err)
{
    const char *key;
    json_t *value;
    if (object && !json_is_null(object) && !json_is_object(object))
        return err_set(err, ERR_INVALID, "%s is not an object", what);
    json_object_foreach(object, key, value)
    {
        if (!is_one_of(key, known))
            return err_set(err, ERR_INVALID, "%s has the unknown field \"%s\"", what, key);
    }
    return 0;
}

static json_t *read_yaml(const char *path, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    if (file_read(&text, path, err)) {
        err->code = ERR_IO;
        return NULL;
    }
    json_t *value = yaml_parse(buf_str(&text), text.len, err);
    if (!value)
        err_wrap(err, "%s", path);
    return value;
}

/* ---- the plugins ---- */

static int check_exemptions(json_t *exemptions, struct err *err)
{
    const char *key;
    json_t *list;
    json_object_foreach(exemptions, key, list)
    {
        bool has_names = json_is_array(list) || json_is_null(list);
        for (size_t i = 0; i < json_array_size(list); i++)
            has_names &= json_string_length(json_array_get(list, i)) > 0;
        if (!has_names)
            return err_set(err, ERR_INVALID, "exemptions.%s is not a list of names", key);
    }
    return check_members(exemptions, "exemptions", WORDS("usernames", "runtimeClasses", "namespaces"), err);
}

static int take_pod_security(json_t *config, struct err *err)
{
    json_auto_t *labels = json_object();
    json_t *defaults = json_at(config, "defaults"), *value;
    const char *key;
    if (check_members(config, "it", WORDS("apiVersion", "kind", "defaults", "exemptions"), err) ||
        check_members(defaults, "defaults",
                      WORDS("enforce", "enforce-version", "audit", "audit-version", "warn", "warn-version"),
                      err) ||
        check_exemptions(json_at(config, "exemptions"), err))
        return err->code;
    json_object_foreach(defaults, key, value)
    {
        const char *text = json_or_empty_(value);
        mem_auto char *label = mem_printf(POD_SECURITY_LABEL "%s", key);
        if (strchr(key, '-') ? !pod_security_version_is_valid(text)
                             : !pod_security_parse(text, &(enum pod_security){0}))
            return err_set(err, ERR_INVALID, "defaults.%s cannot be \"%s\"", key, text);
        json_object_set(labels, label, value);
    }
    json_object_set(config, "defaults", labels);
    return 0;
}

static int take_event_rate_limit(json_t *config, struct err *err)
{
    json_t *limits = json_at(config, "limits"), *limit;
    size_t i;
    if (!json_array_size(limits))
        return err_set(err, ERR_INVALID, "it has no limits");
    json_array_foreach(limits, i, limit)
    {
        if (check_members(limit, "a limit", WORDS("type", "qps", "burst", "cacheSize"), err))
            return err->code;
        if (!is_one_of(json_str_or_empty(limit, "type"),
                       WORDS("Server", "Namespace", "User", "SourceAndObject")))
            return err_set(err, ERR_INVALID,
                           "the type of a limit is Server, Namespace, User or SourceAndObject");
        if (json_int_or(0, limit, "qps") <= 0 || json_int_or(0, limit, "burst") <= 0 ||
            json_int_or(0, limit, "cacheSize") < 0)
            return err_set(err, ERR_INVALID, "a limit needs a qps and a burst above 0");
    }
    return check_members(config, "it", WORDS("apiVersion", "kind", "limits"), err);
}

/* A relative path begins at the directory of the file. */
static int take_plugin(json_t *out, json_t *plugin, const char *file, struct err *err)
{
    const char *name = json_str_or_empty(plugin, "name"), *path = json_str_or_empty(plugin, "path");
    mem_auto char *copy = mem_strdup(file);
    mem_auto char *whole = *path == '/' ? mem_strdup(path) : mem_printf("%s/%s", dirname(copy), path);
    if (check_members(plugin, "a plugin", WORDS("name", "path", "configuration"), err))
        return err->code;
    if (!is_one_of(name, WORDS("PodSecurity", "EventRateLimit")))
        return err_set(err, ERR_INVALID,
                       "only PodSecurity and EventRateLimit can be configured, and not \"%s\"", name);
    json_t *embedded = json_at(plugin, "configuration");
    json_auto_t *config = json_is_object(embedded) || !*path ? json_incref(embedded) : read_yaml(whole, err);
    if (!config && *path)
        return err->code;
    if (!json_is_object(config) || json_at(out, name))
        return err_set(err, ERR_INVALID, "the plugin %s needs exactly one configuration", name);
    json_object_set(out, name, config);
    int rc =
        !strcmp(name, "PodSecurity") ? take_pod_security(config, err) : take_event_rate_limit(config, err);
    return rc ? err_wrap(err, "the configuration of %s", name) : 0;
}

json_t *admission_config_read(const char *path, struct err *err)
{
    json_auto_t *config = read_yaml(path, err), *plugins = json_object();
    json_t *list = json_at(config, "plugins");
    if (!config || check_members(config, path, WORDS("apiVersion", "kind", "plugins"), err))
        return NULL;
    int rc =
        strcmp(json_str_or_empty(config, "kind"), "AdmissionConfiguration") != 0 ||
                (list && !json_is_array(list))
            ? err_set(err, ERR_INVALID, "%s is not an AdmissionConfiguration with a list of plugins", path)
            : 0;
    for (size_t i = 0; !rc && i < json_array_size(list); i++)
        rc = take_plugin(plugins, json_array_get(list, i), path, err);
    return rc ? NULL : json_incref(plugins);
}
