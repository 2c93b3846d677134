/* See settings.h. */
#include "ingress/settings.h"

#include "base/mem.h"
#include "base/trim.h"
#include "codec/json_texts.h"
#include "ingress/filter/filter.h"
#include "ingress/filter/template.h"

#include <strings.h>

#define LABEL "abcdefghijklmnopqrstuvwxyz0123456789-"
#define KEYS_MAX 100
#define PROBLEMS_MAX 20

/* Each parser returns a new value, or NULL. */

static json_t *parse_boolean(const char *text)
{
    return !strcasecmp(text, "true") ? json_true() : !strcasecmp(text, "false") ? json_false() : NULL;
}

static json_t *parse_networks(const char *text)
{
    json_auto_t *words = ingress_words(text);
    return ingress_networks(words);
}

static bool is_key(const char *text, bool wildcard)
{
    const size_t len = strspn(text, LABEL);
    if (!len || len > 63 || text[len] != '/')
        return false;
    const char *name = text + len + 1;
    return (wildcard && !strcmp(name, "*")) ||
           (*name && strlen(name) <= 253 && !name[strspn(name, LABEL ".")]);
}

static json_t *parse_key(const char *text)
{
    return is_key(text, false) ? json_string(text) : NULL;
}

static json_t *parse_keys(const char *text)
{
    json_auto_t *words = ingress_words(text);
    for (size_t i = 0; i < json_array_size(words); i++)
        if (i == KEYS_MAX || !is_key(json_or_empty_(json_array_get(words, i)), true))
            return NULL;
    return json_incref(words);
}

static json_t *parse_namespaces(const char *text)
{
    json_auto_t *words = ingress_words(text);
    for (size_t i = 0; i < json_array_size(words); i++) {
        const char *name = json_or_empty_(json_array_get(words, i));
        if (i == KEYS_MAX || name[strspn(name, LABEL)])
            return NULL;
    }
    return json_incref(words);
}

static json_t *parse_email(const char *text)
{
    const char *at = strchr(text, '@');
    const bool plain = !text[strspn(text, LABEL "ABCDEFGHIJKLMNOPQRSTUVWXYZ._+@")];
    return plain && at && at > text && *text != '-' && strchr(at, '.') && strlen(text) < 255
               ? json_string(text)
               : NULL;
}

static json_t *parse_url(const char *text)
{
    json_auto_t *parts = ingress_template_url(text, false, NULL);
    return !strcmp(json_str_or_empty(parts, "scheme"), "https") ? json_string(text) : NULL;
}

static const struct setting {
    const char *name;
    json_t *(*parse)(const char *text);
    const char *expected;
} all[] = {
    {SETTING_ACCESS_LOG, parse_boolean, "true or false"},
    {SETTING_PROXY_PROTOCOL, parse_boolean, "true or false"},
    {SETTING_SSL_REDIRECT, parse_boolean, "true or false"},
    {SETTING_TRUSTED_PROXIES, parse_networks, "at most 1000 addresses and networks"},
    {SETTING_DEFAULT_CERTIFICATE, parse_key, "NAMESPACE/NAME of a Secret"},
    {SETTING_SHARED_SERVICES, parse_keys, "at most 100 of NAMESPACE/NAME or NAMESPACE/*"},
    {SETTING_SHARED_MIDDLEWARES, parse_keys, "at most 100 of NAMESPACE/NAME or NAMESPACE/*"},
    {SETTING_ADMIN_NAMESPACES, parse_namespaces, "at most 100 names of namespaces"},
    {SETTING_ACME_EMAIL, parse_email, "an email address"},
    {SETTING_ACME_SERVER, parse_url, "the https URL of an ACME directory"},
};

/* Returns a new message, or NULL. */
static json_t *read_one(json_t *settings, const char *name, const char *text)
{
    for (const struct setting *s = all; s < all + sizeof(all) / sizeof(*all); s++) {
        if (strcmp(s->name, name) != 0)
            continue;
        if (*text && json_object_set_new(settings, name, s->parse(text)))
            return json_sprintf("%s is ignored: it takes %s", name, s->expected);
        return NULL;
    }
    return json_sprintf("%s is not a setting of the ingress", name);
}

json_t *ingress_settings_read(const json_t *configmap, json_t *problems)
{
    json_t *settings = json_object(), *value;
    const char *name;
    json_object_foreach(json_at(configmap, "data"), name, value)
    {
        mem_auto char *text = mem_strdup(json_or_empty_(value));
        json_auto_t *problem = read_one(settings, name, trim(text));
        if (json_array_size(problems) < PROBLEMS_MAX)
            json_array_append(problems, problem);
    }
    if (json_bool_at(settings, SETTING_PROXY_PROTOCOL) && !json_at(settings, SETTING_TRUSTED_PROXIES))
        json_array_append_new(
            problems, json_string(SETTING_PROXY_PROTOCOL " has no effect without " SETTING_TRUSTED_PROXIES));
    return settings;
}

bool ingress_setting_lists(const json_t *settings, const char *setting, const char *namespace,
                           const char *name)
{
    mem_auto char *key = mem_printf("%s/%s", namespace, name), *any = mem_printf("%s/*", namespace);
    const json_t *keys = json_object_get(settings, setting);
    return json_has_text(keys, key) || json_has_text(keys, any);
}

bool ingress_is_admin_namespace(const json_t *settings, const char *namespace)
{
    return !strcmp(namespace, INGRESS_SETTINGS_NAMESPACE) ||
           json_has_text(json_object_get(settings, SETTING_ADMIN_NAMESPACES), namespace);
}
