/* See registry_hosts.h. The format is that of containerd's hosts.toml. */
#include "cri/registry_hosts.h"

#include "base/file.h"
#include "base/mem.h"
#include "codec/json.h"
#include "cri/registries.h"
#include "cri/registries_render.h"
#include "cri/toml.h"

#include <dirent.h>
#include <fnmatch.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#define HOSTS_FILE "hosts.toml"
#define FILE_BYTES_MAX (1 << 20)
#define COUNT(array) (sizeof(array) / sizeof(*(array)))

/* ---- values; dir is that of the file. Each returns what is wrong, or NULL ---- */

static const char *check_text(const json_t *value, const char *dir)
{
    (void)dir;
    return json_is_string(value) ? NULL : "takes a string";
}

static const char *check_boolean(const json_t *value, const char *dir)
{
    (void)dir;
    return json_is_boolean(value) ? NULL : "takes true or false, without quotes";
}

static const char *check_table(const json_t *value, const char *dir)
{
    (void)dir;
    return json_is_object(value) ? NULL : "has to be a table";
}

static const char *check_capabilities(const json_t *value, const char *dir)
{
    static const char fault[] = "takes a list of \"pull\", \"resolve\", \"push\" and \"referrers\"";
    static const char *const known[] = {"pull", "resolve", "push", "referrers"};
    (void)dir;
    for (size_t i = 0; i < json_array_size(value); i++) {
        size_t k = 0;
        while (k < COUNT(known) && strcasecmp(known[k], json_or_empty_(json_array_get(value, i))) != 0)
            k++;
        if (k == COUNT(known))
            return fault;
    }
    return json_is_array(value) ? NULL : fault;
}

/* A path, a list of them, or a list of pairs of a certificate and its key, which may be "". */
static const char *check_files(const json_t *value, const char *dir)
{
    const char *name = json_string_value(value), *fault = NULL;
    if (name) {
        mem_auto char *path = *name == '/' ? mem_strdup(name) : mem_printf("%s/%s", dir, name);
        return access(path, R_OK) == 0 ? NULL : "names a file that cannot be read";
    }
    for (size_t i = 0; !fault && i < json_array_size(value); i++)
        fault = check_files(json_array_get(value, i), dir);
    return json_is_array(value) ? fault : "takes a path or a list of paths";
}

static const struct {
    const char *name;
    const char *(*check)(const json_t *value, const char *dir);
    bool top_only;
} keys[] = {
    {"server", check_text, true},
    {"host", check_table, true},
    {"capabilities", check_capabilities, false},
    {"ca", check_files, false},
    {"client", check_files, false},
    {"skip_verify", check_boolean, false},
    {"override_path", check_boolean, false},
    {"header", check_table, false},
    {"dial_timeout", check_text, false},
};

static int check_keys(json_t *table, bool top, const char *dir, struct err *err)
{
    const char *name;
    json_t *value;
    json_object_foreach(table, name, value)
    {
        size_t i = 0;
        while (i < COUNT(keys) && (strcasecmp(keys[i].name, name) != 0 || (keys[i].top_only && !top)))
            i++;
        const char *fault = i < COUNT(keys) ? keys[i].check(value, dir)
                            : top           ? "is unknown, and has no effect"
                                            : "is unknown in a [host.\"URL\"] table, and has no effect";
        if (fault)
            return err_set(err, ERR_INVALID, "the key \"%.60s\" %s", name, fault);
    }
    return 0;
}

static int check_document(json_t *document, const char *dir, struct err *err)
{
    const char *url;
    json_t *host, *hosts = json_object_get(document, "host");
    int rc = check_keys(document, true, dir, err);
    json_object_foreach(hosts, url, host)
    {
        if (!rc && !json_is_object(host))
            rc = err_set(err, ERR_INVALID, "each mirror has to be a table [host.\"URL\"]");
        rc = rc ?: check_keys(host, false, dir, err);
    }
    if (!rc && !hosts && json_object_size(document))
        return err_set(
            err, ERR_INVALID,
            "it has no table [host], without which containerd 1.6 ignores it: add that line at its end");
    return rc;
}

/* ---- files ---- */

static int check_file(const char *dir, const char *path, const struct stat *st, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    if (!S_ISREG(st->st_mode) || st->st_size > FILE_BYTES_MAX)
        return err_set(err, ERR_INVALID, "it is not a regular file of at most 1 MiB");
    if (file_read(&text, path, err))
        return err->code;
    json_auto_t *document = toml_parse(buf_str(&text), err);
    return document ? check_document(document, dir, err) : err->code;
}

static int looks_like_hosts_file(const struct dirent *entry)
{
    return fnmatch("*.toml", entry->d_name, FNM_PERIOD | FNM_CASEFOLD) == 0 ||
           fnmatch("host*", entry->d_name, FNM_CASEFOLD) == 0;
}

/* A directory without the file is fine: it may have certificates in Docker's layout. */
static int check_directory(const char *dir, struct err *err)
{
    mem_auto char *path = mem_printf("%s/" HOSTS_FILE, dir);
    struct stat st;
    if (stat(path, &st) == 0)
        return check_file(dir, path, &st, err) ? err_wrap(err, "%s", path) : 0;
    struct dirent **entries = NULL;
    int count = scandir(dir, &entries, looks_like_hosts_file, alphasort), rc = 0;
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        if (!rc && fnmatch("*.@(crt|cert|key)", name, FNM_EXTMATCH) != 0)
            rc = err_set(err, ERR_INVALID, "%s/%s is ignored: it has to be named " HOSTS_FILE, dir, name);
        free(entries[i]);
    }
    free(entries);
    return rc;
}

/* The first directory that exists counts. A port may be written as HOST_PORT_. */
int registry_hosts_check(const char *data_dir, const char *registry, struct err *err)
{
    mem_auto char *own = mem_printf("%s" REGISTRY_HOSTS_OWN, data_dir);
    mem_auto char *generated = mem_printf("%s" REGISTRY_HOSTS_GENERATED, data_dir);
    const char *colon = strrchr(registry, ':');
    mem_auto char *portable =
        colon ? mem_printf("%.*s_%s_", (int)(colon - registry), registry, colon + 1) : mem_strdup(registry);
    const char *const roots[] = {generated, own, REGISTRY_HOSTS_SHARED}, *const names[] = {portable, registry,
                                                                                           "_default"};
    for (size_t i = 0; i < COUNT(roots) * COUNT(names); i++) {
        mem_auto char *dir = mem_printf("%s/%s", roots[i / COUNT(names)], names[i % COUNT(names)]);
        if (access(dir, F_OK) == 0)
            return check_directory(dir, err);
    }
    return 0;
}

static bool is_hidden(const json_t *generated, const char *name)
{
    mem_auto char *registry = mem_strdup(name);
    size_t len = strlen(registry);
    if (fnmatch("*_[0-9]*_", name, 0) == 0) {
        registry[len - 1] = '\0';
        *strrchr(registry, '_') = ':';
    }
    return json_object_get(generated, registry) || json_object_get(generated, "_default");
}

static int check_entry(const char *root, const char *name, const json_t *generated, struct err *err)
{
    mem_auto char *path = mem_printf("%s/%s", root, name);
    struct stat st;
    if (*name == '.' || stat(path, &st) != 0)
        return 0;
    if (S_ISDIR(st.st_mode) && is_hidden(generated, name))
        return err_set(err, ERR_INVALID, "%s is ignored: " REGISTRIES_FILE " covers this registry", path);
    if (S_ISDIR(st.st_mode))
        return check_directory(path, err);
    if (fnmatch("*.@(toml|yaml|yml|json)", name, FNM_EXTMATCH) != 0)
        return 0; /* such as a certificate that several of them name */
    return err_set(err, ERR_INVALID, "%s is ignored: the expected location is %s/REGISTRY/" HOSTS_FILE, path,
                   root);
}

static void add_mistakes(json_t *mistakes, const char *root, const json_t *generated)
{
    struct dirent **entries = NULL;
    int count = scandir(root, &entries, NULL, alphasort);
    for (int i = 0; i < count; i++) {
        struct err err;
        if (check_entry(root, entries[i]->d_name, generated, &err))
            json_array_append_new(mistakes, json_string_nocheck(err.message));
        free(entries[i]);
    }
    free(entries);
}

json_t *registry_hosts_mistakes(const char *data_dir, const json_t *registries)
{
    mem_auto char *own = mem_printf("%s" REGISTRY_HOSTS_OWN, data_dir);
    json_t *mistakes = json_array();
    json_auto_t *generated = registries_render_hosts(registries);
    add_mistakes(mistakes, own, generated);
    add_mistakes(mistakes, REGISTRY_HOSTS_SHARED, generated);
    return mistakes;
}
