/* See target.h. */
#include "target.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/registry.h"

struct search {
    struct remote *remote;
    const char *word;
    const char *group, *version; /* NULL: any */
    const char *namespace, *name;
    json_t *found;
};

static bool is_in(const struct search *s, const char *group, const char *version)
{
    return !s->found && (!s->group || !strcmp(s->group, group)) &&
           (!s->version || !strcmp(s->version, version));
}

static void take(struct search *s, const struct schema_kind *kind)
{
    s->found = json_pack("{ss ss ss ss ss ss}", "group", kind->group, "version", kind->version, "resource",
                         kind->plural, "kind", kind->kind, "namespace",
                         kind->namespaced ? remote_namespace(s->remote, s->namespace) : "", "name", s->name);
}

static void try_kind(struct search *s, const struct schema_kind *kind)
{
    if (is_in(s, kind->group, kind->version) &&
        (!strcasecmp(s->word, kind->plural) || !strcasecmp(s->word, kind->kind) ||
         schema_has_text(kind->short_names, s->word)))
        take(s, s->version ? kind : schema_stored(kind));
}

static void try_resource(struct search *s, const char *group, const char *version, const json_t *resource)
{
    const json_t *short_names = json_at(resource, "shortNames");
    mem_auto const char **names = mem_calloc(json_array_size(short_names) + 2, sizeof(*names));
    names[0] = json_str_or_empty(resource, "singularName");
    for (size_t i = 0; i < json_array_size(short_names); i++)
        names[i + 1] = json_string_value(json_array_get(short_names, i));
    const struct schema_kind kind = {.group = group,
                                     .version = version,
                                     .plural = json_str_or_empty(resource, "name"),
                                     .kind = json_str_or_empty(resource, "kind"),
                                     .short_names = names,
                                     .namespaced = json_bool_at(resource, "namespaced")};
    if (s->found || strchr(kind.plural, '/'))
        return;
    try_kind(s, &kind);
    if (s->found && strcasecmp(s->word, kind.plural) != 0 && strcasecmp(s->word, kind.kind) != 0)
        json_set_str(s->found, "shortName", s->word);
}

/* A group that does not answer, such as that of a dead aggregated server, must not hide the others. */
static void try_group(struct search *s, const json_t *group)
{
    const json_t *entry, *resource;
    size_t i, k;
    json_array_foreach(json_at(group, "versions"), i, entry)
    {
        const char *name = json_str_or_empty(group, "name"), *version = json_str_or_empty(entry, "version");
        mem_auto char *path = mem_printf("/apis/%s/%s", name, version);
        json_auto_t *list = NULL;
        struct err err;
        if (is_in(s, name, version))
            remote_ask(s->remote, "GET", path, NULL, TARGET_TIMEOUT_S, &list, &err);
        json_array_foreach(json_at(list, "resources"), k, resource) try_resource(s, name, version, resource);
    }
}

static int find(json_t **out, struct search *s, struct err *err)
{
    json_auto_t *list = NULL;
    for (size_t i = 0; i < registry_count(); i++)
        try_kind(s, registry_at(i));
    if (!s->found && remote_ask(s->remote, "GET", "/apis", NULL, TARGET_TIMEOUT_S, &list, err))
        return err->code;
    for (size_t i = 0; i < json_array_size(json_at(list, "groups")); i++)
        try_group(s, json_array_get(json_at(list, "groups"), i));
    *out = s->found;
    return *out ? 0
                : err_set(err, ERR_BAD_REQUEST, "the server doesn't have a resource type \"%s\"", s->word);
}

int target_of_words(json_t **out, struct remote *remote, const char *namespace, int count, char **words,
                    struct err *err)
{
    mem_auto char *copy = mem_strdup(count ? words[0] : "");
    char *name = copy, *group = strsep(&name, "/");
    if (count != (name ? 1 : 2) || !*copy || !*(name ?: words[1]))
        return err_set(err, ERR_BAD_REQUEST,
                       "specify one object, such as deploy/web or deployments.apps web");
    strsep(&group, ".");
    return find(out, &(struct search){remote, copy, group, NULL, namespace, name ?: words[1], NULL}, err);
}

int target_of_manifest(json_t **out, struct remote *remote, const char *namespace, const json_t *manifest,
                       struct err *err)
{
    mem_auto char *copy = mem_strdup(json_str_or_empty(manifest, "apiVersion"));
    const char *kind = json_str_or_empty(manifest, "kind"),
               *name = json_str_or_empty(manifest, "metadata", "name"),
               *own = json_str_or_empty(manifest, "metadata", "namespace");
    if (!*copy || !*kind || !*name)
        return err_set(err, ERR_BAD_REQUEST, "%s: Required value",
                       !*copy   ? "apiVersion"
                       : !*kind ? "kind"
                                : "metadata.name");
    if (*own && namespace && strcmp(own, namespace) != 0)
        return err_set(err, ERR_BAD_REQUEST, "metadata.namespace: \"%s\" does not match --namespace", own);
    char *version = copy;
    const char *group = strchr(copy, '/') ? strsep(&version, "/") : "";
    return find(out, &(struct search){remote, kind, group, version, *own ? own : namespace, name, NULL}, err);
}

struct resource_key target_key(const json_t *target)
{
    return (struct resource_key){json_str_or_empty(target, "group"), json_str_or_empty(target, "resource"),
                                 json_str_or_empty(target, "namespace"), json_str_or_empty(target, "name")};
}

int target_ask(struct remote *remote, const json_t *target, const char *method, const char *const *parameters,
               const json_t *body, json_t **out, struct err *err)
{
    const struct resource_key key = target_key(target);
    const char *const segments[] = {*key.group ? "apis" : "api",
                                    key.group,
                                    json_str_or_empty(target, "version"),
                                    *key.namespace ? "namespaces" : "",
                                    key.namespace,
                                    key.resource,
                                    !strcmp(method, "POST") ? "" : key.name};
    buf_auto struct buf url = BUF_INIT;
    for (size_t i = 0; i < sizeof(segments) / sizeof(*segments); i++) {
        mem_auto char *segment = remote_segment(segments[i]);
        if (*segment)
            buf_printf(&url, "/%s", segment);
    }
    for (; parameters && *parameters; parameters += 2)
        https_url_add(&url, parameters[0], parameters[1]);
    if (body)
        https_url_add(&url, "fieldValidation", "Strict");
    return remote_ask(remote, method, url.data, body, TARGET_TIMEOUT_S, out, err);
}
