/* See registries_render.h. */
#include "cri/registries_render.h"

#include "base/mem.h"
#include "codec/json.h"
#include "cri/registries.h"
#include "cri/toml.h"

#define HEADER "# Generated from " REGISTRIES_FILE "; changes are lost at the next start.\n"

static void put_setting(struct buf *out, const char *name, const char *value)
{
    if (!value)
        return;
    buf_printf(out, "%s = ", name);
    toml_put_string(out, value);
    buf_putc(out, '\n');
}

static const json_t *tls_of(const json_t *registries, const char *host)
{
    return json_at(registries_entry(registries, "configs", host), "tls");
}

static void put_tls(struct buf *out, const json_t *tls)
{
    put_setting(out, "ca", json_str(tls, "ca_file"));
    if (json_str(tls, "cert_file")) {
        buf_puts(out, "client = [[");
        toml_put_string(out, json_str(tls, "cert_file"));
        buf_puts(out, ", ");
        toml_put_string(out, json_str_or_empty(tls, "key_file"));
        buf_puts(out, "]]\n");
    }
    if (json_bool_at(tls, "insecure_skip_verify"))
        buf_puts(out, "skip_verify = true\n");
}

/* A file always ends with the registry itself, but containerd pulls nothing from a host that is only for
 * pushing. */
static void put_no_default(struct buf *out)
{
    buf_puts(out, "server = \"https://disabled.invalid\"\ncapabilities = [\"push\"]\n");
}

/* Without a server, containerd would use plain HTTP for the local host in spite of the TLS settings. */
static void put_default(struct buf *out, const json_t *registries, const char *name)
{
    if (json_object_size(json_at(registries, "configs", name, "tls")) && strcmp(name, REGISTRIES_ANY) != 0 &&
        strcmp(name, REGISTRIES_HUB) != 0)
        buf_printf(out, "server = \"https://%s\"\n", name);
    put_tls(out, tls_of(registries, name));
}

static void add_file(json_t *files, const char *name, struct buf *head, const json_t *registries,
                     const json_t *endpoints)
{
    buf_puts(head, "[host]\n");
    for (size_t i = 0; i < json_array_size(endpoints); i++) {
        const json_t *endpoint = json_array_get(endpoints, i);
        buf_printf(head, "[host.\"%s\"]\ncapabilities = [\"pull\", \"resolve\"]\n%s",
                   json_str_or_empty(endpoint, "url"),
                   json_bool_at(endpoint, "ownPath") ? "override_path = true\n" : "");
        put_tls(head, tls_of(registries, json_str_or_empty(endpoint, "host")));
    }
    json_object_set_new(files, strcmp(name, REGISTRIES_ANY) != 0 ? name : "_default",
                        json_sprintf(HEADER "%s", buf_str(head)));
}

/* A registry that has only a login needs no file, and so may have one that the user has written. */
static void add_registry(json_t *files, const json_t *registries, const char *name)
{
    const json_t *mirror = registries_entry(registries, "mirrors", name);
    buf_auto struct buf head = BUF_INIT;
    if (mirror && json_bool_at(registries, "noDefault"))
        put_no_default(&head);
    else
        put_default(&head, registries, name);
    if (head.len || mirror || json_at(registries, "configs", REGISTRIES_ANY))
        add_file(files, name, &head, registries,
                 json_at(mirror, "rewrite") ? NULL : json_at(mirror, "endpoints"));
}

json_t *registries_render_hosts(const json_t *registries)
{
    json_t *files = json_object(), *entry;
    const char *name;
    json_object_foreach(json_at(registries, "configs"), name, entry) add_registry(files, registries, name);
    json_object_foreach(json_at(registries, "mirrors"), name, entry)
    {
        add_registry(files, registries, name);
        if (!json_at(entry, "rewrite"))
            continue;
        mem_auto char *alias = registries_alias(name);
        buf_auto struct buf head = BUF_INIT;
        put_no_default(&head);
        add_file(files, alias, &head, registries, json_at(entry, "endpoints"));
    }
    return files;
}

void registries_render_logins(struct buf *out, const json_t *registries, const char *table)
{
    const char *host;
    json_t *config;
    json_object_foreach(json_at(registries, "configs"), host, config)
    {
        const json_t *auth = json_at(config, "auth");
        if (!json_object_size(auth))
            continue;
        buf_printf(out, "[%s.registry.configs.\"%s%s\".auth]\n", table,
                   strcmp(host, REGISTRIES_HUB) != 0 ? "" : "registry-1.", host);
        put_setting(out, "  username", json_str(auth, "username"));
        put_setting(out, "  password", json_str(auth, "password"));
        put_setting(out, "  auth", json_str(auth, "auth"));
        put_setting(out, "  identitytoken", json_str(auth, "identity_token"));
    }
}
