/* The files of a KubeletConfiguration; see component_flags.h. */
#include "component_flags.h"

#include "base/file.h"
#include "base/mem.h"
#include "codec/json.h"
#include "codec/yaml.h"

#include <dirent.h>
#include <fnmatch.h>
#include <string.h>

#define GROUP "kubelet.config.k8s.io/"

/* These are structures. Other objects are maps, which a flag takes as a list. */
static bool has_fields(const char *field)
{
    static const char *const structures[] = {"authentication*",  "authorization*", "logging",
                                             "logging.options*", "memorySwap",     "crashLoopBackOff",
                                             "userNamespaces",   "tracing"};
    for (size_t i = 0; i < sizeof(structures) / sizeof(*structures); i++)
        if (!fnmatch(structures[i], field, 0))
            return true;
    return false;
}

/* A later file adds to a map, and replaces anything else. */
static void merge(json_t *fields, const char *prefix, json_t *object, const char *path)
{
    const char *key;
    json_t *value;
    json_object_foreach(object, key, value)
    {
        mem_auto char *field = mem_printf("%s%s%s", prefix, *prefix ? "." : "", key);
        if (json_is_object(value) && has_fields(field)) {
            merge(fields, field, value, path);
            continue;
        }
        json_object_update_missing(value, json_at(fields, field, "value"));
        json_object_set_new(fields, field,
                            json_pack("{sO so}", "value", value, "where", json_string_nocheck(path)));
    }
}

static int read_file(json_t *fields, const char *path, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    if (file_read(&text, path, err))
        return err->code = ERR_IO;
    json_auto_t *config = yaml_parse(buf_str(&text), text.len, err);
    if (!config)
        return err_wrap(err, "%s", path);
    if (strcmp(json_str_or_empty(config, "kind"), "KubeletConfiguration") != 0 ||
        strncmp(json_str_or_empty(config, "apiVersion"), GROUP, strlen(GROUP)) != 0)
        return err_set(err, ERR_INVALID, "%s is not a KubeletConfiguration of " GROUP "v1beta1", path);
    json_object_del(config, "kind");
    json_object_del(config, "apiVersion");
    merge(fields, "", config, path);
    return 0;
}

static int is_drop_in(const struct dirent *entry)
{
    return !fnmatch("*.conf", entry->d_name, 0);
}

int kubelet_config_read(json_t *fields, const char *path, bool is_dir, struct err *err)
{
    if (!is_dir)
        return read_file(fields, path, err);
    mem_auto struct dirent **entries = NULL;
    int count = scandir(path, &entries, is_drop_in, alphasort), rc = 0;
    if (count < 0) {
        err_set_errno(err, "cannot list %s", path);
        return err->code = ERR_IO;
    }
    for (int i = 0; i < count; i++) {
        mem_auto char *file = mem_printf("%s/%s", path, entries[i]->d_name);
        rc = rc ?: read_file(fields, file, err);
        free(entries[i]);
    }
    return rc;
}

/* ---- values ---- */

static void put_value(struct buf *out, const json_t *value)
{
    if (json_is_string(value))
        buf_puts(out, json_string_value(value));
    else if (json_str(value, "effect")) /* a taint */
        buf_printf(out, "%s%s%s:%s", json_str_or_empty(value, "key"), json_at(value, "value") ? "=" : "",
                   json_str_or_empty(value, "value"), json_str(value, "effect"));
    else if (!json_is_null(value))
        json_dump_buf(out, value);
}

char *kubelet_config_text(const char *field, const json_t *value)
{
    bool has_thresholds = !strcmp(field, "evictionHard") || !strcmp(field, "evictionSoft");
    struct buf text = BUF_INIT;
    const char *key;
    json_t *item;
    json_object_foreach((json_t *)value, key, item)
    {
        buf_printf(&text, "%s%s%c", text.len ? "," : "", key, has_thresholds ? '<' : '=');
        put_value(&text, item);
    }
    for (size_t i = 0; i < json_array_size(value); i++) {
        buf_puts(&text, i ? "," : "");
        put_value(&text, json_array_get(value, i));
    }
    if (!json_is_object(value) && !json_is_array(value))
        put_value(&text, value);
    return buf_steal(&text) ?: mem_strdup("");
}
