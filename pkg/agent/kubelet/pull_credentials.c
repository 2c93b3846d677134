/* See pull_credentials.h. */
#include "kubelet/pull_credentials.h"

#include "base/buf.h"
#include "base/mem.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "image/image_name.h"

#include <fnmatch.h>
#include <stdbool.h>
#include <string.h>

#define DOCKER_HUB "docker.io"

/* The registries of a Secret with what each wants; NULL: it has none. */
static json_t *registries_of(const json_t *secret)
{
    struct buf text buf_auto = BUF_INIT;
    const char *modern = json_str(secret, "data", ".dockerconfigjson");
    const char *old = json_str(secret, "data", ".dockercfg");
    if ((!modern && !old) || !base64_decode(&text, modern ? modern : old))
        return NULL;
    json_auto_t *config = json_parse(text.data, text.len, NULL);
    return json_incref(modern ? json_object_get(config, "auths") : config);
}

/* "https://index.docker.io/v1/" and "docker.io" are the same registry. The caller's. */
static char *normal_registry(const char *name)
{
    const char *start = strstr(name, "://") ? strstr(name, "://") + 3 : name;
    char *out = mem_strdup(start);
    char *path = strchr(out, '/');
    if (path && (strncmp(path, "/v1/", 4) == 0 || strncmp(path, "/v2/", 4) == 0))
        memmove(path, path + 3, strlen(path + 3) + 1);
    if (path && path[1] == '\0')
        *path = '\0';
    if (strcmp(out, "index." DOCKER_HUB) != 0)
        return out;
    free(out);
    return mem_strdup(DOCKER_HUB);
}

/* Whether a registry's name, perhaps with a path, is the beginning of a repository. */
static bool covers(const char *registry, const char *repository)
{
    size_t host = strcspn(registry, "/"), wanted = strcspn(repository, "/");
    char *pattern mem_auto = mem_strndup(registry, host), *name mem_auto = mem_strndup(repository, wanted);
    /* Dots are made to be what "*" does not match. */
    for (char *p = pattern; *p; p++)
        *p = *p == '.' ? '/' : *p;
    for (char *p = name; *p; p++)
        *p = *p == '.' ? '/' : *p;
    return fnmatch(pattern, name, FNM_PATHNAME) == 0 &&
           strncmp(registry + host, repository + wanted, strlen(registry + host)) == 0;
}

/* username and password, else both in "auth" as base64("username:password"). NULL: neither. */
static json_t *credentials_of(const char *registry, const json_t *entry)
{
    const char *user = json_str_or_empty(entry, "username"), *password = json_str_or_empty(entry, "password");
    struct buf both buf_auto = BUF_INIT;
    const char *auth = json_str_or_empty(entry, "auth");
    char *colon = *auth && base64_decode(&both, auth) ? strchr(buf_str(&both), ':') : NULL;
    if (colon) {
        *colon = '\0';
        user = both.data;
        password = colon + 1;
    }
    return *user || *password
               ? json_pack("{s:s, s:s, s:s}", "registry", registry, "username", user, "password", password)
               : NULL;
}

/* Keeps the array ordered, the last in byte order first: so a path comes before the host alone. */
static void insert(json_t *list, json_t *credentials)
{
    size_t at = 0;
    while (at < json_array_size(list) && strcmp(json_str_or_empty(json_array_get(list, at), "registry"),
                                                json_str_or_empty(credentials, "registry")) >= 0)
        at++;
    json_array_insert_new(list, at, credentials);
}

json_t *pull_credentials(const json_t *secrets, const char *image)
{
    json_t *out = json_array(), *secret, *entry;
    char *repository mem_auto = image_name_repository(image);
    size_t i;
    json_array_foreach(secrets, i, secret)
    {
        const char *name;
        json_auto_t *registries = registries_of(secret);
        json_object_foreach(registries, name, entry)
        {
            char *registry mem_auto = normal_registry(name);
            json_t *found = covers(registry, repository) ? credentials_of(registry, entry) : NULL;
            if (found && json_str(secret, "metadata", "uid"))
                json_set_str(found, "secret", json_str(secret, "metadata", "uid"));
            if (found)
                insert(out, found);
        }
    }
    return out;
}
