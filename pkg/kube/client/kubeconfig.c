/* See kubeconfig.h. */
#include "client/kubeconfig.h"

#include "base/mem.h"
#include "base/url.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "codec/yaml.h"

#include <sodium.h>
#include <string.h>

/* An entry of clusters, contexts or users, and the file that it is from. */
struct entry {
    const json_t *value;
    const char *path;
};

static bool find_entry(struct entry *out, json_t *const *files, const struct kubeconfig_source *sources,
                       size_t count, const char *list, const char *member, const char *name)
{
    for (size_t i = 0; i < count; i++) {
        size_t j;
        json_t *item;
        json_array_foreach(json_object_get(files[i], list), j, item)
        {
            if (strcmp(json_str_or_empty(item, "name"), name) != 0)
                continue;
            *out = (struct entry){json_object_get(item, member), sources[i].path};
            return true;
        }
    }
    return false;
}

/* A file named in a kubeconfig: relative to the folder that this one is in. */
static char *beside(const char *path, const char *file)
{
    const char *slash = strrchr(path, '/');
    if (*file == '/' || !slash)
        return mem_strdup(file);
    return mem_printf("%.*s/%s", (int)(slash - path), path, file);
}

static char *decode_base64(const char *text)
{
    size_t len = strlen(text), decoded = 0;
    char *out = mem_alloc(len + 1);
    const char *end = NULL;
    int rc = sodium_base642bin((unsigned char *)out, len, text, len, " \r\n", &decoded, &end,
                               sodium_base64_VARIANT_ORIGINAL);
    if (rc != 0 || end != text + len) {
        free(out);
        return NULL;
    }
    out[decoded] = '\0';
    return out;
}

/* NAME-data, else NAME. */
static int read_pair(const struct entry *entry, const char *name, char **data, char **file, struct err *err)
{
    mem_auto char *data_name = mem_printf("%s-data", name);
    const char *encoded = json_str_or_empty(entry->value, data_name);
    const char *path = json_str_or_empty(entry->value, name);
    if (*encoded && !(*data = decode_base64(encoded)))
        return err_set(err, ERR_BAD_REQUEST, "%s: %s is not valid base64", entry->path, data_name);
    if (!*encoded && *path)
        *file = beside(entry->path, path);
    return 0;
}

/* NULL: it is not set. The caller frees it. */
static char *copy_field(const struct entry *entry, const char *name)
{
    const char *text = json_str_or_empty(entry->value, name);
    return *text ? mem_strdup(text) : NULL;
}

static int read_route(struct kubeconfig *out, const struct entry *cluster, struct err *err)
{
    static const char host[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_.:";
    const char *name = out->tls_server_name = copy_field(cluster, "tls-server-name");
    const char *proxy = out->proxy_url = copy_field(cluster, "proxy-url");
    if (name && name[strspn(name, host)])
        return err_set(err, ERR_BAD_REQUEST, "%s: tls-server-name \"%s\" is not a host name", cluster->path,
                       name);
    if (proxy && strncmp(proxy, "http://", 7) != 0 && strncmp(proxy, "https://", 8) != 0 &&
        strncmp(proxy, "socks5://", 9) != 0)
        return err_set(err, ERR_BAD_REQUEST, "%s: proxy-url has to begin with http://, https:// or socks5://",
                       cluster->path);
    return 0;
}

static int read_cluster(struct kubeconfig *out, const struct entry *cluster, struct err *err)
{
    const char *server = json_str_or_empty(cluster->value, "server");
    if (strncmp(server, "https://", 8) != 0)
        return err_set(err, ERR_BAD_REQUEST, "%s: the server \"%s\" is not an https URL", cluster->path,
                       server);
    size_t len = strlen(server);
    while (len > 8 && server[len - 1] == '/')
        len--;
    out->server = mem_strndup(server, len);
    out->insecure = json_bool_at(cluster->value, "insecure-skip-tls-verify");
    return read_route(out, cluster, err)
               ?: read_pair(cluster, "certificate-authority", &out->ca_data, &out->ca_file, err);
}

/* value is a text or a list of them; NULL: none. False: it is something else, or no header can have it. */
static bool add_headers(json_t *headers, const char *name, const json_t *value)
{
    size_t count = json_is_array(value) ? json_array_size(value) : value && !json_is_null(value);
    for (size_t i = 0; i < count; i++) {
        const char *text = json_string_value(json_is_array(value) ? json_array_get(value, i) : value);
        if (!text || strpbrk(text, "\r\n"))
            return false;
        if (*text)
            json_array_append_new(headers, json_sprintf("%s: %s", name, text));
    }
    return true;
}

static int read_impersonation(struct kubeconfig *out, const struct entry *user, struct err *err)
{
    static const char *const fields[][2] = {
        {"as", "Impersonate-User"}, {"as-uid", "Impersonate-Uid"}, {"as-groups", "Impersonate-Group"}};
    const char *key;
    json_t *values;
    out->as = copy_field(user, "as");
    for (size_t i = 0; i < sizeof(fields) / sizeof(*fields); i++)
        if (!add_headers(out->headers, fields[i][1], json_at(user->value, fields[i][0])))
            return err_set(err, ERR_BAD_REQUEST, "%s: %s must not contain line breaks", user->path,
                           fields[i][0]);
    json_object_foreach(json_at(user->value, "as-user-extra"), key, values)
    {
        buf_auto struct buf name = BUF_INIT;
        buf_puts(&name, "Impersonate-Extra-");
        url_put_encoded(&name, key);
        if (!add_headers(out->headers, name.data, values))
            return err_set(err, ERR_BAD_REQUEST, "%s: as-user-extra must not contain line breaks",
                           user->path);
    }
    if (json_array_size(out->headers) && !out->as)
        return err_set(err, ERR_BAD_REQUEST, "%s: as-uid, as-groups and as-user-extra need a user in `as`",
                       user->path);
    return 0;
}

/* False: the user has none. */
static bool read_password(struct kubeconfig *out, const struct entry *user)
{
    const char *name = json_str_or_empty(user->value, "username");
    if (!*name)
        return false;
    mem_auto char *login = mem_printf("%s:%s", name, json_str_or_empty(user->value, "password"));
    buf_auto struct buf encoded = BUF_INIT;
    base64_encode(&encoded, login, strlen(login));
    json_array_append_new(out->headers, json_sprintf("Authorization: Basic %s", encoded.data));
    return true;
}

static int read_user(struct kubeconfig *out, const struct entry *user, struct err *err)
{
    const char *token = json_str_or_empty(user->value, "token");
    const char *token_file = json_str_or_empty(user->value, "tokenFile");
    if (*token_file)
        out->token_file = beside(user->path, token_file);
    else if (*token)
        out->token = mem_strdup(token);
    out->headers = json_array();
    int code = read_impersonation(out, user, err)
                   ?: read_pair(user, "client-certificate", &out->cert_data, &out->cert_file, err);
    if (!code)
        code = read_pair(user, "client-key", &out->key_data, &out->key_file, err);
    if (code)
        return code;
    bool cert = out->cert_data || out->cert_file, key = out->key_data || out->key_file;
    if (cert != key)
        return err_set(err, ERR_BAD_REQUEST, "%s: a client certificate and its key must be given together",
                       user->path);
    if (!cert && !out->token && !out->token_file && !read_password(out, user))
        return err_set(err, ERR_BAD_REQUEST,
                       "%s: the user has neither a client certificate nor a token, and exec and "
                       "auth-provider are not supported",
                       user->path);
    return 0;
}

static int read_context(struct kubeconfig *out, json_t *const *files, const struct kubeconfig_source *sources,
                        size_t count, struct err *err)
{
    const char *name = "";
    struct entry context, cluster, user;
    for (size_t i = 0; i < count && !*name; i++)
        name = json_str_or_empty(files[i], "current-context");
    if (!*name)
        return err_set(err, ERR_NOT_FOUND, "%s: no current-context is set", count ? sources[0].path : "");
    if (!find_entry(&context, files, sources, count, "contexts", "context", name))
        return err_set(err, ERR_NOT_FOUND, "the current context \"%s\" is not defined in any kubeconfig",
                       name);
    const char *cluster_name = json_str_or_empty(context.value, "cluster");
    const char *user_name = json_str_or_empty(context.value, "user");
    if (!find_entry(&cluster, files, sources, count, "clusters", "cluster", cluster_name))
        return err_set(err, ERR_NOT_FOUND,
                       "%s: context \"%s\" refers to the cluster \"%s\", which is not defined", context.path,
                       name, cluster_name);
    if (!find_entry(&user, files, sources, count, "users", "user", user_name))
        return err_set(err, ERR_NOT_FOUND,
                       "%s: context \"%s\" refers to the user \"%s\", which is not defined", context.path,
                       name, user_name);
    out->namespace = copy_field(&context, "namespace");
    int code = read_cluster(out, &cluster, err);
    return code ? code : read_user(out, &user, err);
}

int kubeconfig_read(struct kubeconfig *out, const struct kubeconfig_source *sources, size_t count,
                    struct err *err)
{
    *out = (struct kubeconfig){.server = NULL};
    json_t **files = mem_calloc(count + 1, sizeof(*files));
    int code = 0;
    for (size_t i = 0; i < count && !code; i++) {
        files[i] = yaml_parse(sources[i].text, sources[i].len, err);
        if (!files[i])
            code = err_wrap(err, "%s", sources[i].path);
    }
    if (!code)
        code = read_context(out, files, sources, count, err);
    for (size_t i = 0; i < count; i++)
        json_decref(files[i]);
    free(files);
    return code;
}

void kubeconfig_free(struct kubeconfig *config)
{
    char *const strings[] = {config->server,     config->ca_data,  config->ca_file,         config->cert_data,
                             config->cert_file,  config->key_data, config->key_file,        config->token,
                             config->token_file, config->as,       config->tls_server_name, config->proxy_url,
                             config->namespace};
    for (size_t i = 0; i < sizeof(strings) / sizeof(*strings); i++)
        free(strings[i]);
    json_decref(config->headers);
    *config = (struct kubeconfig){.server = NULL};
}
