/* See registries.h. */
#include "cri/registries.h"

#include "base/file.h"
#include "base/fingerprint.h"
#include "base/log.h"
#include "base/mem.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "codec/yaml.h"
#include "pattern/pattern.h"

#include <stdarg.h>
#include <strings.h>
#include <sys/stat.h>

#define FILE_BYTES_MAX (1 << 20)
#define HOST_MAX 255
#define ALIAS_DOMAIN ".mirror.katena.invalid"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789"

/* A place in the file, for messages. */
struct place {
    json_t *mistakes;
    const struct place *parent;
    const char *key; /* NULL: the document */
};
#define BELOW(at, name) (&(const struct place){(at)->mistakes, (at), (name)})

static void put_place(struct buf *out, const struct place *at)
{
    if (!at->key)
        return;
    put_place(out, at->parent);
    buf_printf(out, "%.100s: ", strchr(at->key, '@') ?: at->key); /* a URL may have a password */
}

__attribute__((format(printf, 2, 3))) static void mistake(const struct place *at, const char *format, ...)
{
    buf_auto struct buf text = BUF_INIT;
    char what[ERR_MESSAGE_MAX];
    va_list args;
    va_start(args, format);
    vsnprintf(what, sizeof(what), format, args);
    va_end(args);
    put_place(&text, at);
    buf_puts(&text, what);
    json_array_append_new(at->mistakes, json_string_nocheck(buf_str(&text)));
}

/* A key without a value is like none. known: the keys, with ", " between them; NULL: any. */
static json_t *map_of(const struct place *at, json_t *value, const char *known)
{
    const char *key;
    json_t *member;
    mem_auto char *list = mem_printf(" %s,", known ?: "");
    if (value && !json_is_null(value) && !json_is_object(value))
        mistake(at, "must be a map");
    json_object_foreach(value, key, member)
    {
        mem_auto char *word = mem_printf(" %s,", key);
        if (known && !strstr(list, word))
            mistake(BELOW(at, key), "unknown key; the keys here are %s", known);
    }
    return json_is_object(value) ? value : NULL;
}

/* NULL: it is empty, or a mistake. */
static const char *text_of(const struct place *at, const json_t *value)
{
    if (value && !json_is_null(value) && (!json_is_string(value) || json_has_nul(value)))
        mistake(at, "must be a string; put it in quotes");
    return *json_or_empty_(value) ? json_string_value(value) : NULL;
}

static const char *copy_text(json_t *to, const struct place *at, const json_t *from, const char *key)
{
    const char *text = text_of(BELOW(at, key), json_object_get(from, key));
    if (text)
        json_set_str(to, key, text);
    return text;
}

/* ---- hosts and URLs ---- */

static bool is_host(const char *host)
{
    size_t len =
        *host == '[' ? 1 + strspn(host + 1, "0123456789abcdefABCDEF:.") : strspn(host, LETTERS ".-_");
    if (!len || strchr(".-_", *host) || strlen(host) > HOST_MAX || (*host == '[' && host[len++] != ']'))
        return false;
    const char *port = host + len;
    return !*port || (*port++ == ':' && *port && !port[strspn(port, "0123456789")] &&
                      strtol(port, NULL, 10) <= UINT16_MAX);
}

static const char *after_scheme(const char *url)
{
    return !strncmp(url, "http://", 7) ? url + 7 : !strncmp(url, "https://", 8) ? url + 8 : url;
}

static const char *normal_host(const char *host)
{
    bool hub = !strcmp(host, "index." REGISTRIES_HUB) || !strcmp(host, "registry-1." REGISTRIES_HUB);
    return hub ? REGISTRIES_HUB : host;
}

static bool is_usual_path(const char *path)
{
    return !*path || !strcmp(path, "/") || !strcmp(path, "/v2") || !strcmp(path, "/v2/");
}

/* As in containerd, a port of the local host other than 443 means plain HTTP. */
static const char *usual_scheme(const char *host)
{
    bool local = !strncmp(host, "localhost:", 10) || !strncmp(host, "[::1]:", 6) ||
                 (!strncmp(host, "127.", 4) && host[strspn(host, "0123456789.")] == ':');
    return local && strcmp(strrchr(host, ':'), ":443") != 0 ? "http://" : "https://";
}

/* NULL: it is no such URL. */
static json_t *endpoint_of(const char *url)
{
    const char *start = after_scheme(url), *path = start + strcspn(start, "/");
    mem_auto char *written = mem_strndup(start, (size_t)(path - start));
    if (!is_host(written) || path[strspn(path, LETTERS "/._~-")])
        return NULL;
    mem_auto char *scheme =
        start > url ? mem_strndup(url, (size_t)(start - url)) : mem_strdup(usual_scheme(written));
    const char *host = normal_host(written);
    const char *server = strcmp(host, REGISTRIES_HUB) != 0 ? host : "registry-1." REGISTRIES_HUB;
    bool own_path = !is_usual_path(path);
    return json_pack("{ss++ ss sb}", "url", scheme, server, own_path ? path : "/v2", "host", host, "ownPath",
                     own_path);
}

/* ---- mirrors ---- */

static json_t *parse_endpoints(const struct place *at, const json_t *list)
{
    json_t *endpoints = json_array();
    json_auto_t *seen = json_object();
    if (list && !json_is_null(list) && !json_is_array(list))
        mistake(at, "must be a list of URLs");
    for (size_t i = 0; i < json_array_size(list); i++) {
        json_auto_t *endpoint = endpoint_of(json_or_empty_(json_array_get(list, i)));
        const char *url = json_str(endpoint, "url");
        if (!url) {
            mistake(at, "entry %zu must have the form [http[s]://]HOST[:PORT][/PATH]", i + 1);
        } else if (!json_object_get(seen, url)) {
            json_object_set_new(seen, url, json_true());
            json_array_append(endpoints, endpoint);
        }
    }
    return endpoints;
}

static void check_rewrite(const struct place *at, const char *source, const json_t *replacement)
{
    struct err err;
    const char *text = text_of(at, replacement);
    struct pattern *pattern = pattern_compile_capturing(source, strlen(source), &err);
    if (!pattern)
        mistake(at, "%s", err.message);
    else if (text && pattern_check_replacement(pattern, text, &err))
        log_warn("cri", REGISTRIES_FILE ": the rewrite of \"%.100s\" inserts nothing for a group: %s", source,
                 err.message);
    pattern_free(pattern);
}

static json_t *parse_mirror(const struct place *at, json_t *value)
{
    json_t *mirror = map_of(at, value, "endpoint, rewrite"), *replacement;
    json_t *endpoints = parse_endpoints(BELOW(at, "endpoint"), json_object_get(mirror, "endpoint"));
    const struct place *rules = BELOW(at, "rewrite");
    json_t *rewrite = map_of(rules, json_object_get(mirror, "rewrite"), NULL);
    const char *source;
    json_object_foreach(rewrite, source, replacement)
    {
        check_rewrite(BELOW(rules, source), source, replacement);
    }
    if (json_object_size(rewrite) && !json_array_size(json_object_get(mirror, "endpoint")))
        mistake(rules, "needs an endpoint, because the registry itself is asked for the original name");
    return json_pack("{so sO*}", "endpoints", endpoints, "rewrite",
                     json_object_size(rewrite) ? rewrite : NULL);
}

/* ---- logins and TLS ---- */

static json_t *parse_auth(const struct place *at, json_t *value)
{
    json_t *from = map_of(at, value, "username, password, auth, identity_token"), *auth = json_object();
    size_t before = json_array_size(at->mistakes);
    const char *user = copy_text(auth, at, from, "username"),
               *password = copy_text(auth, at, from, "password");
    const char *both = copy_text(auth, at, from, "auth");
    buf_auto struct buf decoded = BUF_INIT;
    copy_text(auth, at, from, "identity_token");
    if (password && !user && json_array_size(at->mistakes) == before)
        mistake(at, "has a password, but no username");
    if (both && (!base64_decode(&decoded, both) || !strchr(buf_str(&decoded), ':')))
        mistake(BELOW(at, "auth"), "must be USERNAME:PASSWORD in base64");
    if (json_object_size(auth) && !strcmp(at->parent->key, REGISTRIES_ANY))
        mistake(at, "would send the login to every registry that a pod names; put it under one host");
    return auth;
}

static bool copy_pem_file(json_t *tls, const struct place *at, const json_t *from, const char *key,
                          const char *label)
{
    const char *path = copy_text(tls, at, from, key);
    buf_auto struct buf text = BUF_INIT;
    struct stat st;
    if (!path)
        return false;
    if (*path != '/')
        mistake(BELOW(at, key), "must be an absolute path");
    else if (stat(path, &st) != 0 || !S_ISREG(st.st_mode) || st.st_size > FILE_BYTES_MAX ||
             file_read(&text, path, NULL))
        mistake(BELOW(at, key), "%s is not a readable file of at most 1 MiB", path);
    else if (!strstr(buf_str(&text), label))
        mistake(BELOW(at, key), "%s has no %s in PEM format", path, label);
    return true;
}

static json_t *parse_tls(const struct place *at, json_t *value)
{
    json_t *from = map_of(at, value, "ca_file, cert_file, key_file, insecure_skip_verify");
    json_t *tls = json_object(), *skip = json_object_get(from, "insecure_skip_verify");
    copy_pem_file(tls, at, from, "ca_file", "CERTIFICATE");
    bool has_certificate = copy_pem_file(tls, at, from, "cert_file", "CERTIFICATE");
    if (copy_pem_file(tls, at, from, "key_file", "PRIVATE KEY") != has_certificate)
        mistake(at, "needs both cert_file and key_file, or neither");
    if (json_is_true(skip))
        json_object_set(tls, "insecure_skip_verify", skip);
    else if (skip && !json_is_false(skip) && !json_is_null(skip))
        mistake(BELOW(at, "insecure_skip_verify"), "must be true or false, without quotes");
    return tls;
}

static json_t *parse_config(const struct place *at, json_t *value)
{
    json_t *config = map_of(at, value, "auth, tls");
    json_t *auth = parse_auth(BELOW(at, "auth"), json_object_get(config, "auth"));
    return json_pack("{so so}", "auth", auth, "tls",
                     parse_tls(BELOW(at, "tls"), json_object_get(config, "tls")));
}

/* ---- the file ---- */

/* Docker Hub has several names, and is often listed under more than one. */
static json_t *parse_section(const struct place *at, json_t *section,
                             json_t *(*parse)(const struct place *, json_t *))
{
    json_t *entries = json_object(), *map = map_of(at, section, NULL), *value;
    const char *key;
    json_object_foreach(map, key, value)
    {
        json_auto_t *endpoint = endpoint_of(key), *entry = parse(BELOW(at, key), value);
        const char *name = !strcmp(key, REGISTRIES_ANY) ? key : json_str(endpoint, "host");
        if (!name || json_bool_at(endpoint, "ownPath"))
            mistake(BELOW(at, key), "the name must be HOST, HOST:PORT or \"*\"");
        else if (json_object_get(entries, name) && !json_equal(json_object_get(entries, name), entry))
            mistake(BELOW(at, key), "an earlier entry has other settings for %s", name);
        else
            json_object_set(entries, name, entry);
    }
    return entries;
}

/* A password may look like a number, and is the text that was written. */
static void take_as_written(json_t *map, const json_t *texts, const char *name)
{
    const char *key;
    json_t *value;
    void *next;
    json_object_foreach_safe(map, next, key, value)
    {
        json_t *text = json_object_get(texts, key);
        if (json_is_object(value))
            take_as_written(value, text, key);
        else if (json_is_string(text) && (!strcmp(name, "auth") || !strcmp(name, "rewrite")))
            json_object_set(map, key, text);
    }
}

json_t *registries_parse(const char *text, size_t len, bool no_default, json_t *mistakes)
{
    const struct place top = {.mistakes = mistakes};
    struct err err;
    json_auto_t *duplicates = json_array(), *document = yaml_parse_reporting(text, len, duplicates, &err);
    if (!document)
        mistake(&top, "%s", strstr(err.message, "line ") ?: err.message);
    json_array_extend(mistakes, duplicates);
    json_auto_t *texts = yaml_parse_texts(text, len, NULL, &err);
    json_t *file = map_of(&top, document, "mirrors, configs");
    take_as_written(file, texts, "");
    json_t *mirrors = parse_section(BELOW(&top, "mirrors"), json_object_get(file, "mirrors"), parse_mirror);
    json_t *configs = parse_section(BELOW(&top, "configs"), json_object_get(file, "configs"), parse_config);
    return json_pack("{so so sb}", "mirrors", mirrors, "configs", configs, "noDefault", no_default);
}

json_t *registries_read(const char *path, bool no_default, json_t *mistakes)
{
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *own = json_array();
    const struct place top = {.mistakes = mistakes};
    struct stat st;
    struct err err;
    if (stat(path, &st) == 0 && (!S_ISREG(st.st_mode) || st.st_size > FILE_BYTES_MAX))
        mistake(&top, "%s is not a regular file of at most 1 MiB", path);
    else if (file_read(&text, path, &err))
        mistake(&top, "%s", err.message);
    json_t *registries = registries_parse(buf_str(&text), text.len, no_default, own);
    for (size_t i = 0; i < json_array_size(own); i++)
        mistake(&top, "%s: %s", path, json_string_value(json_array_get(own, i)));
    return registries;
}

/* ---- questions ---- */

json_t *registries_entry(const json_t *registries, const char *section, const char *name)
{
    return json_at(registries, section, name) ?: json_at(registries, section, REGISTRIES_ANY);
}

char *registries_alias(const char *key)
{
    char hash[FINGERPRINT_MAX];
    fingerprint(hash, key, strlen(key));
    return mem_printf("%.8s" ALIAS_DOMAIN, hash);
}

bool registries_is_alias(const char *image)
{
    size_t host = strcspn(image, "/"), len = strlen(ALIAS_DOMAIN);
    return host > len && !strncasecmp(image + host - len, ALIAS_DOMAIN, len);
}

/* The first rule that matches counts. */
static void put_rewritten(struct buf *out, json_t *rewrite, const char *path)
{
    const char *source;
    json_t *replacement;
    json_object_foreach(rewrite, source, replacement)
    {
        struct pattern *pattern = pattern_compile_capturing(source, strlen(source), NULL);
        mem_auto char *rewritten =
            pattern ? pattern_replace(pattern, path, json_or_empty_(replacement)) : NULL;
        pattern_free(pattern);
        if (rewritten && *rewritten) {
            buf_puts(out, rewritten);
            return;
        }
    }
    buf_puts(out, path);
}

struct registry_route registries_route(const json_t *registries, const char *repository)
{
    size_t len = strcspn(repository, "/");
    mem_auto char *registry = mem_strndup(repository, len);
    const char *key = json_at(registries, "mirrors", registry) ? registry : REGISTRIES_ANY;
    const json_t *mirror = json_at(registries, "mirrors", key);
    json_t *rewrite = json_object_get(mirror, "rewrite");
    bool asks_registry = !mirror || !json_bool_at(registries, "noDefault");
    if (!rewrite || !repository[len])
        return (struct registry_route){NULL, asks_registry || json_array_size(json_at(mirror, "endpoints"))};
    mem_auto char *alias = registries_alias(key);
    struct buf name = BUF_INIT;
    buf_printf(&name, "%s/", alias);
    put_rewritten(&name, rewrite, repository + len + 1);
    return (struct registry_route){buf_steal(&name), asks_registry};
}
