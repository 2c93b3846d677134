/* See cdi.h. */
#include "kubelet/device/cdi.h"

#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "codec/yaml.h"
#include "helpers/csi.h"

#include <glob.h>
#include <string.h>

json_t *cdi_read_specs(void)
{
    json_t *specs = json_array();
    glob_t found = {0};
    glob("{/etc,/var/run}/cdi/*.{json,yaml}", GLOB_BRACE, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        buf_auto struct buf text = BUF_INIT;
        struct err err;
        if (file_read(&text, found.gl_pathv[i], &err) ||
            json_array_append_new(specs, yaml_parse(buf_str(&text), text.len, &err)))
            log_warn("kubelet", "%s: %s", found.gl_pathv[i], err.message);
    }
    globfree(&found);
    return specs;
}

/* The adders return what they cannot do, or NULL. */
static const char *add_variable(json_t *allocation, const json_t *variable)
{
    const char *text = json_or_empty_(variable), *equals = strchr(text, '=');
    if (!equals)
        return "a variable without a value";
    json_object_setn_new(json_object_ensure(allocation, "envs"), text, equals - text,
                         json_string(equals + 1));
    return NULL;
}

static const char *add_node(json_t *allocation, const json_t *node)
{
    const char *path = json_str_or_empty(node, "path");
    json_array_append_new(json_array_ensure(allocation, "devices"),
                          json_pack("{ss ss ss}", "container_path", path, "host_path",
                                    json_str(node, "hostPath") ?: path, "permissions",
                                    json_str(node, "permissions") ?: "rwm"));
    return json_int_or(0, node, "uid") || json_int_or(0, node, "gid") ? "an owner for a device file" : NULL;
}

static const char *add_mount(json_t *allocation, const json_t *mount)
{
    const char *type = json_str_or_empty(mount, "type");
    json_array_append_new(json_array_ensure(allocation, "mounts"),
                          json_pack("{ss ss sb}", "container_path", json_str_or_empty(mount, "containerPath"),
                                    "host_path", json_str_or_empty(mount, "hostPath"), "read_only",
                                    csi_lists(json_at(mount, "options"), "ro")));
    return *type && strcmp(type, "bind") != 0 && strcmp(type, "none") != 0
               ? "a mount that is not a bind mount"
               : NULL;
}

static const char *add_edits(json_t *allocation, json_t *edits)
{
    const char *what, *lacking = NULL;
    json_t *list;
    json_object_foreach(edits, what, list)
    {
        const char *(*add)(json_t *, const json_t *) = !strcmp(what, "env")           ? add_variable
                                                       : !strcmp(what, "deviceNodes") ? add_node
                                                       : !strcmp(what, "mounts")      ? add_mount
                                                                                      : NULL;
        if (!add && !kube_equal(list, NULL))
            return what;
        for (size_t i = 0; add && !lacking && i < json_array_size(list); i++)
            lacking = add(allocation, json_array_get(list, i));
    }
    return lacking;
}

static const json_t *find_device(const json_t *spec, const char *name)
{
    size_t i;
    json_t *device;
    json_array_foreach(json_at(spec, "devices"), i, device)
    {
        mem_auto char *full =
            mem_printf("%s=%s", json_str_or_empty(spec, "kind"), json_str_or_empty(device, "name"));
        if (!strcmp(full, name))
            return device;
    }
    return NULL;
}

int cdi_resolve(json_t *allocation, const json_t *specs, const char *device, struct err *err)
{
    for (size_t i = json_array_size(specs); i-- > 0;) {
        const json_t *spec = json_array_get(specs, i), *found = find_device(spec, device);
        if (!found)
            continue;
        const char *lacking = add_edits(allocation, json_at(spec, "containerEdits"))
                                  ?: add_edits(allocation, json_at(found, "containerEdits"));
        return lacking ? err_set(err, ERR_INVALID,
                                 "the CDI device %s has %s, for which it needs containerd 1.7 or later",
                                 device, lacking)
                       : 0;
    }
    return err_set(err, ERR_NOT_FOUND, "unresolvable CDI devices %s", device);
}
