/* See pod_env.h. */
#include "kubelet/container/pod_env.h"

#include "base/ip.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "codec/utf8.h"
#include "kubelet/container/env_file.h"
#include "volume/volume.h"

#include <ctype.h>
#include <sodium.h>
#include <stdio.h>
#include <string.h>

/* What Linux lets variables and arguments take together, with the usual stack limit of 8 MiB. */
#define EXEC_BYTES_MAX ((size_t)2 << 20)
#define ENTRY_BYTES (sizeof(char *) + 1) /* of each beside its text */

/* An environment that is being built. */
struct variables {
    json_t *values;
    size_t bytes;
};

static int too_long(const char *what, const char *name, struct err *err)
{
    return err_set(err, ERR_TOO_LARGE, "%s%.100s is longer than %zu KiB, the limit for a process", what, name,
                   FIELDS_TEXT_MAX >> 10);
}

static int too_large(const char *what, const char *advice, struct err *err)
{
    return err_set(err, ERR_TOO_LARGE, "%s take more than %zu MiB, the limit for a process%s", what,
                   EXEC_BYTES_MAX >> 20, advice);
}

static size_t variable_bytes(const char *name, const json_t *value)
{
    return value ? strlen(name) + 1 + json_string_length(value) + ENTRY_BYTES : 0;
}

/* The OCI configuration is JSON, which has only UTF-8. containerd, too, writes U+FFFD for any other byte. */
static int set_variable(struct variables *env, const char *name, const char *text, size_t len,
                        struct err *err)
{
    buf_auto struct buf valid = BUF_INIT;
    utf8_append_mended(&valid, text, len);
    json_t *value = json_stringn_nocheck(buf_str(&valid), valid.len);
    env->bytes += variable_bytes(name, value) - variable_bytes(name, json_object_get(env->values, name));
    json_object_set_new(env->values, name, value);
    return env->bytes > EXEC_BYTES_MAX ? too_large("the environment variables", "", err) : 0;
}

static void set_format(json_t *env, const char *prefix, const char *suffix, const char *value)
{
    char *name mem_auto = mem_printf("%s%s", prefix, suffix);
    json_object_set_new(env, name, json_string(value));
}

/* A service's or port's name in capitals, "-" as "_". */
static char *env_name(const char *name)
{
    char *out = mem_strdup(name);
    for (char *p = out; *p; p++)
        *p = *p == '-' ? '_' : (char)toupper((unsigned char)*p);
    return out;
}

/* {SVC}_SERVICE_HOST and _PORT, and the older "link" variables {SVC}_PORT_80_TCP_ADDR, … */
void pod_env_service(json_t *env, const json_t *service)
{
    const char *ip = json_str(service, "spec", "clusterIP");
    if (!ip || !*ip || strcmp(ip, "None") == 0)
        return;
    char *prefix mem_auto = env_name(kube_name(service));
    set_format(env, prefix, "_SERVICE_HOST", ip);
    size_t i;
    json_t *port;
    json_array_foreach(json_at(service, "spec", "ports"), i, port)
    {
        char number[16], url[128], link[96];
        const char *protocol = json_str(port, "protocol");
        if (!protocol)
            protocol = "TCP";
        snprintf(number, sizeof(number), "%lld", (long long)json_int_or(0, port, "port"));
        char *lower mem_auto = mem_strdup(protocol);
        for (char *p = lower; *p; p++)
            *p = (char)tolower((unsigned char)*p);
        char *address mem_auto = ip_with_port(ip, (int)json_int_or(0, port, "port"));
        snprintf(url, sizeof(url), "%s://%s", lower, address);
        if (i == 0) {
            set_format(env, prefix, "_SERVICE_PORT", number);
            set_format(env, prefix, "_PORT", url);
        }
        if (json_str(port, "name")) {
            char *name mem_auto = env_name(json_str(port, "name"));
            char *suffix mem_auto = mem_printf("_SERVICE_PORT_%s", name);
            set_format(env, prefix, suffix, number);
        }
        snprintf(link, sizeof(link), "_PORT_%s_%s", number, protocol);
        char *base mem_auto = mem_printf("%s%s", prefix, link);
        set_format(env, base, "", url);
        set_format(env, base, "_PROTO", lower);
        set_format(env, base, "_PORT", number);
        set_format(env, base, "_ADDR", ip);
    }
}

static int add_links(struct variables *env, const json_t *service, struct err *err)
{
    json_auto_t *links = json_object();
    const char *name;
    json_t *value;
    pod_env_service(links, service);
    json_object_foreach(links, name, value)
    {
        if (set_variable(env, name, json_string_value(value), json_string_length(value), NULL))
            return too_large("the variables of the namespace's Services", "; set enableServiceLinks: false",
                             err);
    }
    return 0;
}

static int add_services(struct variables *env, struct client *client, const json_t *pod, struct err *err)
{
    json_t *links = json_at(pod, "spec", "enableServiceLinks");
    bool all = !json_is_false(links);
    json_t *service = NULL;
    if (client_get(client, &kube_services, "default", "kubernetes", &service, NULL) == 0) {
        add_links(env, service, NULL);
        json_decref(service);
    }
    if (!all)
        return 0;
    json_auto_t *items = NULL;
    int rc = client_list(client, &kube_services, kube_namespace(pod), NULL, NULL, &items, err);
    for (size_t i = 0; !rc && i < json_array_size(items); i++)
        rc = add_links(env, json_array_get(items, i), err);
    return rc;
}

/* Gets a config map or secret; with optional set, *object is NULL when there is none. */
static int get_source(struct client *client, bool secret, const char *namespace, const char *name,
                      bool optional, json_t **object, struct err *err)
{
    struct err why = {0};
    *object = NULL;
    int rc = client_get(client, secret ? &kube_secrets : &kube_configmaps, namespace, name, object, &why);
    if (rc == ERR_NOT_FOUND && optional)
        return 0;
    if (rc == ERR_NOT_FOUND)
        return err_set(err, rc, "%s \"%s\" not found", secret ? "secret" : "configmap", name);
    return rc ? err_set(err, rc, "%s", why.message) : 0;
}

/* The text of a member; a secret's is base64. False: no such member, or not text. */
static bool source_text(struct buf *out, bool secret, const json_t *object, const char *key)
{
    const json_t *value = json_at(object, "data", key);
    const char *text = json_string_value(value);
    size_t len = json_string_length(value), got = 0;
    if (!text)
        return false;
    if (!secret) {
        buf_append(out, text, len);
        return true;
    }
    buf_reserve(out, len);
    if (sodium_base642bin((unsigned char *)out->data + out->len, len, text, len, "\r\n", &got, NULL,
                          sodium_base64_VARIANT_ORIGINAL) != 0)
        return false;
    out->len += got;
    out->data[out->len] = '\0';
    return true;
}

/* Kubernetes takes all that is printable in a name. */
static bool env_name_valid(const char *name)
{
    if (!*name)
        return false;
    for (; *name; name++)
        if (!isascii((unsigned char)*name) || !isprint((unsigned char)*name) || *name == '=')
            return false;
    return true;
}

static int add_env_from(struct variables *env, struct client *client, const json_t *pod, const json_t *from,
                        struct err *err)
{
    bool secret = json_object_get(from, "secretRef") != NULL;
    const json_t *ref = json_object_get(from, secret ? "secretRef" : "configMapRef");
    json_auto_t *object = NULL;
    int rc = get_source(client, secret, kube_namespace(pod), json_str_or_empty(ref, "name"),
                        json_bool_at(ref, "optional"), &object, err);
    if (rc || !object)
        return rc;
    const char *key;
    json_t *value;
    json_object_foreach(json_object_get(object, "data"), key, value)
    {
        struct buf text buf_auto = BUF_INIT;
        char *name mem_auto = mem_printf("%s%s", json_str_or_empty(from, "prefix"), key);
        if (env_name_valid(name) && source_text(&text, secret, object, key))
            rc = set_variable(env, name, buf_str(&text), text.len, err);
        if (rc)
            return rc;
    }
    return 0;
}

static int add_key_ref(struct buf *out, bool *present, struct client *client, const json_t *pod,
                       const json_t *ref, bool secret, struct err *err)
{
    const char *name = json_str_or_empty(ref, "name"), *key = json_str_or_empty(ref, "key");
    bool optional = json_bool_at(ref, "optional");
    json_auto_t *object = NULL;
    int rc = get_source(client, secret, kube_namespace(pod), name, optional, &object, err);
    if (rc)
        return rc;
    *present = object && source_text(out, secret, object, key);
    if (!*present && !optional)
        return err_set(err, ERR_NOT_FOUND, "couldn't find key %s in %s %s/%s", key,
                       secret ? "Secret" : "ConfigMap", kube_namespace(pod), name);
    return 0;
}

static int add_file_ref(struct buf *out, bool *present, const struct fields_context *context,
                        const json_t *ref, struct err *err)
{
    const char *name = json_str_or_empty(ref, "volumeName"), *path = json_str_or_empty(ref, "path"),
               *key = json_str_or_empty(ref, "key");
    mem_auto char *dir = NULL;
    size_t i;
    json_t *volume;
    json_array_foreach(json_at(context->pod, "spec", "volumes"), i, volume)
    {
        if (!dir && !strcmp(json_str_or_empty(volume, "name"), name))
            dir = volume_empty_dir(context->pod_dir, volume);
    }
    if (!dir)
        return err_set(err, ERR_INVALID, "cannot find the emptyDir \"%s\" referenced by FileKeyRef", name);
    int rc = env_file_read(out, dir, path, key, err);
    *present = out->len > 0;
    if (json_bool_at(ref, "optional"))
        return rc == ERR_NOT_FOUND ? 0 : rc;
    if (rc || *present)
        return rc;
    return err_set(err, ERR_NOT_FOUND, "environment variable key \"%s\" not found in file \"%s\"", key, path);
}

static int add_value_from(struct buf *out, bool *present, struct client *client,
                          const struct fields_context *context, const json_t *container, const json_t *from,
                          struct err *err)
{
    const json_t *ref;
    *present = true;
    if ((ref = json_object_get(from, "fieldRef")))
        return fields_value(out, context, json_str_or_empty(ref, "fieldPath"), err);
    if ((ref = json_object_get(from, "resourceFieldRef")))
        return fields_resource(out, context, container, ref, err);
    if ((ref = json_object_get(from, "configMapKeyRef")))
        return add_key_ref(out, present, client, context->pod, ref, false, err);
    if ((ref = json_object_get(from, "secretKeyRef")))
        return add_key_ref(out, present, client, context->pod, ref, true, err);
    if ((ref = json_object_get(from, "fileKeyRef")))
        return add_file_ref(out, present, context, ref, err);
    return err_set(err, ERR_INVALID, "unsupported source of an environment variable");
}

/* No process can be given a text with a NUL, whether it comes from the pod, a ConfigMap or a Secret. */
static int refuse_nul(const json_t *value, const char *what, const char *name, struct err *err)
{
    if (!json_has_nul(value))
        return 0;
    return err_set(err, ERR_INVALID, "%s%s has a NUL byte, which cannot be passed to a process", what, name);
}

static int check_texts(const json_t *env, const json_t *container, struct err *err)
{
    const char *name;
    json_t *value;
    size_t i;
    int rc = 0;
    json_object_foreach((json_t *)env, name, value) rc =
        rc ? rc : refuse_nul(value, "environment variable ", name, err);
    json_array_foreach(json_object_get(container, "env"), i, value) rc =
        rc ? rc
           : refuse_nul(json_at(value, "value"), "environment variable ", json_str_or_empty(value, "name"),
                        err);
    json_array_foreach(json_object_get(container, "command"), i, value) rc =
        rc ? rc : refuse_nul(value, "the command", "", err);
    json_array_foreach(json_object_get(container, "args"), i, value) rc =
        rc ? rc : refuse_nul(value, "an argument", "", err);
    return rc;
}

/* Adds the bytes of command and args, until they are too many. False: one of them is too long. */
static bool measure_arguments(size_t *bytes, const json_t *env, const json_t *container)
{
    static const char *const lists[] = {"command", "args"};
    for (size_t l = 0; l < 2; l++) {
        const json_t *list = json_object_get(container, lists[l]);
        for (size_t i = 0; i < json_array_size(list) && *bytes <= EXEC_BYTES_MAX; i++) {
            struct buf text buf_auto = BUF_INIT;
            if (!fields_expand(&text, json_or_empty_(json_array_get(list, i)), env))
                return false;
            *bytes += text.len + ENTRY_BYTES;
        }
    }
    return true;
}

size_t pod_env_size(const json_t *env, const json_t *container)
{
    size_t bytes = 0;
    const char *name;
    json_t *value;
    json_object_foreach((json_t *)env, name, value) bytes += variable_bytes(name, value);
    measure_arguments(&bytes, env, container);
    return bytes;
}

/* Only now: a long value from envFrom may have been replaced. */
static int check_sizes(const struct variables *env, const json_t *container, struct err *err)
{
    size_t bytes = env->bytes;
    const char *name;
    json_t *value;
    json_object_foreach(env->values, name, value)
    {
        if (strlen(name) + 1 + json_string_length(value) >= FIELDS_TEXT_MAX)
            return too_long("environment variable ", name, err);
    }
    if (!measure_arguments(&bytes, env->values, container))
        return too_long("an item of command or args", "", err);
    return bytes > EXEC_BYTES_MAX ? too_large("environment variables, command and args", "", err) : 0;
}

static int add_variable(struct variables *env, struct client *client, const struct fields_context *context,
                        const json_t *container, const json_t *item, struct err *err)
{
    struct buf text buf_auto = BUF_INIT;
    const char *name = json_str_or_empty(item, "name");
    const json_t *from = json_object_get(item, "valueFrom");
    bool present = true;
    if (!from && !fields_expand(&text, json_str_or_empty(item, "value"), env->values))
        return too_long("environment variable ", name, err);
    int rc = from ? add_value_from(&text, &present, client, context, container, from, err) : 0;
    return rc || !present ? rc : set_variable(env, name, buf_str(&text), text.len, err);
}

/* The services come first: all else replaces their variables, and a reference sees what stands before it. */
int pod_env(json_t **env, struct client *client, const struct fields_context *context,
            const json_t *container, struct err *err)
{
    json_auto_t *values = json_object();
    struct variables out = {.values = values};
    const json_t *sources = json_object_get(container, "envFrom"), *items = json_object_get(container, "env");
    int rc = add_services(&out, client, context->pod, err);
    for (size_t i = 0; !rc && i < json_array_size(sources); i++)
        rc = add_env_from(&out, client, context->pod, json_array_get(sources, i), err);
    for (size_t i = 0; !rc && i < json_array_size(items); i++)
        rc = add_variable(&out, client, context, container, json_array_get(items, i), err);
    if (rc == 0)
        rc = check_texts(values, container, err);
    if (rc == 0)
        rc = check_sizes(&out, container, err);
    if (rc == 0)
        *env = json_incref(values);
    return rc;
}
