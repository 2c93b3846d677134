/* See references.h. */
#include "diagnosis/core/references.h"

#include "base/mem.h"
#include "object/quantity.h"

#include <ctype.h>

#define OBJECTS_MAX 256
#define HOSTS_MAX 16
#define WORD_BYTES "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_$"

const json_t *references_template(const json_t *object)
{
    if (json_is("Pod", object, "kind"))
        return object;
    return json_at(json_at(object, "spec", "jobTemplate") ?: object, "spec", "template");
}

const json_t *references_containers(struct graph *g, const json_t *pod)
{
    json_t *init = json_at(pod, "spec", "initContainers"), *regular = json_at(pod, "spec", "containers");
    if (!init || !graph_spend(g, json_array_size(init) + json_array_size(regular)))
        return regular;
    json_t *all = graph_keep(g, json_copy(init));
    json_array_extend(all, regular);
    return all;
}

const json_t *references_named(const json_t *list, const char *name)
{
    json_each (item, list)
        if (json_is(name, item, "name"))
            return item;
    return NULL;
}

static bool is_name_byte(char byte)
{
    return isalnum((unsigned char)byte) || byte == '-' || byte == '_';
}

bool references_mentions(const char *text, const char *name)
{
    for (const char *at = text; *name && (at = strcasestr(at, name)); at++)
        if ((at == text || !is_name_byte(at[-1])) && !is_name_byte(at[strlen(name)]))
            return true;
    return false;
}

/* ---- objects ---- */

static void add_key(json_t *all, const char *kind, const json_t *source, const char *key)
{
    const char *name = json_str(source, "secretName") ?: json_str(source, "claimName");
    if (source && json_array_size(all) < OBJECTS_MAX)
        json_array_append_new(all, json_pack("{ss ss ss* sb}", "kind", kind, "name",
                                             name ?: json_str_or_empty(source, "name"), "key", key,
                                             "optional", json_bool_at(source, "optional")));
}

static void add_source(json_t *all, const char *kind, const json_t *source)
{
    json_each (item, json_at(source, "items"))
        add_key(all, kind, source, json_str(item, "key"));
    if (!json_array_size(json_at(source, "items")))
        add_key(all, kind, source, json_str(source, "key"));
}

const json_t *references_objects(struct graph *g, const json_t *pod)
{
    json_t *all = graph_keep(g, json_array());
    json_each (volume, json_at(pod, "spec", "volumes")) {
        add_source(all, "PersistentVolumeClaim", json_at(volume, "persistentVolumeClaim"));
        add_source(all, "ConfigMap", json_at(volume, "configMap"));
        add_source(all, "Secret", json_at(volume, "secret"));
        json_each (source, json_at(volume, "projected", "sources")) {
            if (!json_is("kube-root-ca.crt", source, "configMap", "name"))
                add_source(all, "ConfigMap", json_at(source, "configMap"));
            add_source(all, "Secret", json_at(source, "secret"));
        }
    }
    for (size_t i = 0; i < json_array_size(all); i++)
        json_object_set_new(json_array_get(all, i), "mounted", json_true());
    json_each (container, references_containers(g, pod)) {
        json_each (variable, json_at(container, "env")) {
            add_source(all, "ConfigMap", json_at(variable, "valueFrom", "configMapKeyRef"));
            add_source(all, "Secret", json_at(variable, "valueFrom", "secretKeyRef"));
        }
        json_each (source, json_at(container, "envFrom")) {
            add_source(all, "ConfigMap", json_at(source, "configMapRef"));
            add_source(all, "Secret", json_at(source, "secretRef"));
        }
    }
    graph_spend(g, json_array_size(all) * BYTES_PER_COMPARISON);
    return all;
}

const json_t *references_backends(struct graph *g, const json_t *ingress)
{
    json_t *backends = graph_keep(g, json_array());
    json_array_append(backends, json_at(ingress, "spec", "defaultBackend", "service"));
    json_each (rule, json_at(ingress, "spec", "rules"))
        json_each (path, json_at(rule, "http", "paths"))
            json_array_append(backends, json_at(path, "backend", "service"));
    return backends;
}

/* ---- hosts ---- */

struct host_scan {
    struct graph *g;
    const char *namespace;
    json_t *hosts;
};

/* NAME, NAME.NAMESPACE of a known namespace, or NAME.NAMESPACE.svc and so on. */
static void add_host(struct host_scan *scan, const char *word, size_t len, long port)
{
    mem_auto char *copy = mem_strndup(word, len);
    char *rest = copy;
    const char *name = strsep(&rest, "."), *namespace = strsep(&rest, ".") ?: scan->namespace,
               *zone = strsep(&rest, ".");
    if (!islower((unsigned char)*name) || !strcmp(name, "localhost") || port > UINT16_MAX ||
        (zone ? strcmp(zone, "svc") != 0 : !graph_can_list(scan->g, "Service", namespace)))
        return;
    json_array_append_new(scan->hosts,
                          json_pack("{ss ss si}", "namespace", namespace, "name", name, "port", (int)port));
}

/* As in `nc db 5432` or `wget web`. */
static bool is_argument_of_client(const char *text, const char *word)
{
    static const char *const clients[] = {"curl ", "wget ", "nc ", "nslookup ", " -h ", "--host", NULL};
    if (word == text || !strchr(" =", word[-1]))
        return false;
    const char *command = word;
    while (command > text && word - command < BYTES_PER_COMPARISON && !strchr(";|&\n", command[-1]))
        command--;
    for (const char *const *client = clients; *client; client++)
        if (memmem(command, (size_t)(word - command), *client, strlen(*client)))
            return true;
    return false;
}

/* key: the name of the variable or entry whose value the text is. */
static void scan_text(struct host_scan *scan, const char *key, const char *text)
{
    bool names_host = strcasestr(key, "host") || strcasestr(key, "addr");
    if (!graph_spend(scan->g, strlen(text) / BYTES_PER_COMPARISON))
        return;
    for (const char *word = text;
         *(word += strcspn(word, WORD_BYTES)) && json_array_size(scan->hosts) < HOSTS_MAX;) {
        size_t len = strspn(word, WORD_BYTES), before = (size_t)(word - text);
        const char *end = word + len;
        long port = *end == ':' && isdigit((unsigned char)end[1]) ? strtol(end + 1, NULL, 10) : 0;
        bool in_url = before >= 3 && !memcmp(word - 3, "://", 3) && *end != '@' && *end != ':';
        if (in_url && before >= 7 && !memcmp(word - 7, "http", 4))
            port = 80;
        if (port || in_url || memmem(word, len, ".svc", 4) || (names_host && !before && !*end) ||
            is_argument_of_client(text, word))
            add_host(scan, word, len, port);
        word = end;
    }
}

static void scan_words(struct host_scan *scan, const json_t *words)
{
    buf_auto struct buf line = BUF_INIT;
    json_each (word, words)
        buf_printf(&line, " %s", json_or_empty_(word));
    scan_text(scan, "", buf_str(&line));
}

static void scan_config_map(struct host_scan *scan, const json_t *reference)
{
    json_t *data =
               json_at(graph_get(scan->g, "ConfigMap", scan->namespace, json_str_or_empty(reference, "name")),
                       "data"),
           *value;
    const char *key;
    if (!graph_spend(scan->g, json_object_size(data)))
        return;
    json_object_foreach(data, key, value)
    {
        if (!strcmp(key, json_str(reference, "key") ?: key))
            scan_text(scan, key, json_or_empty_(value));
    }
}

const json_t *references_hosts(struct graph *g, const json_t *pod)
{
    struct host_scan scan = {g, kube_namespace(pod), graph_keep(g, json_array())};
    json_each (container, references_containers(g, pod)) {
        scan_words(&scan, json_at(container, "command"));
        scan_words(&scan, json_at(container, "args"));
        scan_words(&scan, json_at(container, "readinessProbe", "exec", "command"));
        scan_words(&scan, json_at(container, "livenessProbe", "exec", "command"));
        json_each (variable, json_at(container, "env"))
            scan_text(&scan, json_str_or_empty(variable, "name"), json_str_or_empty(variable, "value"));
    }
    json_each (reference, references_objects(g, pod))
        if (json_is("ConfigMap", reference, "kind"))
            scan_config_map(&scan, reference);
    return scan.hosts;
}

/* ---- ports and resources ---- */

int references_port(struct graph *g, const json_t *pod, const json_t *port)
{
    if (!json_is_string(port))
        return (int)json_integer_value(port);
    json_each (container, references_containers(g, pod)) {
        const json_t *named = references_named(json_at(container, "ports"), json_string_value(port));
        if (named)
            return (int)json_int_or(0, named, "containerPort");
    }
    return 0;
}

int64_t references_resource(const json_t *pod, const char *which, const char *resource)
{
    int64_t sum = 0, milli;
    if (quantity_milli(json_str_or_empty(pod, "spec", "resources", which, resource), &milli))
        return milli;
    json_each (container, json_at(pod, "spec", "containers")) {
        if (quantity_milli(json_str_or_empty(container, "resources", which, resource), &milli))
            sum = quantity_sum(sum, milli);
        else if (!strcmp(which, "limits"))
            return 0;
    }
    return sum;
}
