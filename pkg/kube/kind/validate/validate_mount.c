/* Validates how containers use the volumes of their Pod: as mounts, and as block devices. */
#include "kind/validate/validate_internal.h"

#include "codec/json.h"

#include <string.h>

/* What a container has of the other way to use a volume: neither its name nor its path may be in both. */
static json_t *used_in(const json_t *list, const char *member)
{
    json_t *used = json_object(), *item;
    size_t i;
    json_array_foreach(list, i, item) json_object_set_new(used, text_at(item, member), json_true());
    return used;
}

static void check_recursive(struct field_errors *errors, const struct where *at, const json_t *mount)
{
    static const char *const modes[] = {"Disabled", "Enabled", "IfPossible", NULL};
    const json_t *mode = json_object_get(mount, "recursiveReadOnly");
    const char *propagation = text_at(mount, "mountPropagation");
    if (!mode || !strcmp(json_or_empty_(mode), "Disabled"))
        return;
    if (!is_one_of(json_or_empty_(mode), modes)) {
        error_not_supported(errors, at, json_or_empty_(mode), modes);
        return;
    }
    if (!json_bool_at(mount, "readOnly"))
        error_forbidden(errors, at, "may only be specified when readOnly is true");
    if (*propagation && strcmp(propagation, "None") != 0)
        error_forbidden(errors, at, "may only be specified when mountPropagation is None or not specified");
}

/* Paths within volumes are reported at the list, as upstream does. */
static void check_within(struct field_errors *errors, const struct where *at, const struct where *list,
                         const json_t *container, const json_t *mount)
{
    static const char *const propagations[] = {"Bidirectional", "HostToContainer", "None", NULL};
    const char *sub = text_at(mount, "subPath");
    const char *expression = text_at(mount, "subPathExpr");
    const json_t *propagation = json_object_get(mount, "mountPropagation");
    if (*sub)
        check_relative_path(errors, AT(list, "subPath"), sub);
    if (*expression && *sub)
        error_invalid_text(errors, AT(at, "subPathExpr"), expression,
                           "subPathExpr and subPath are mutually exclusive");
    if (*expression)
        check_relative_path(errors, AT(list, "subPathExpr"), expression);
    if (propagation && !is_one_of(json_or_empty_(propagation), propagations))
        error_not_supported(errors, AT(list, "mountPropagation"), json_or_empty_(propagation), propagations);
    if (!strcmp(json_or_empty_(propagation), "Bidirectional") &&
        !json_bool_at(container, "securityContext", "privileged"))
        error_forbidden(errors, AT(list, "mountPropagation"),
                        "Bidirectional mount propagation is available only to privileged containers");
    check_recursive(errors, AT(list, "recursiveReadOnly"), mount);
}

void check_mounts(struct field_errors *errors, const struct where *at, const json_t *container,
                  const json_t *volumes)
{
    json_auto_t *seen = json_object();
    const json_t *devices = json_object_get(container, "volumeDevices");
    json_auto_t *device_names = used_in(devices, "name"), *device_paths = used_in(devices, "devicePath");
    size_t i;
    json_t *mount;
    json_array_foreach(json_object_get(container, "volumeMounts"), i, mount)
    {
        const struct where *here = AT_INDEX(at, i);
        const char *name = text_at(mount, "name");
        const char *path = text_at(mount, "mountPath");
        if (!*name)
            error_required(errors, AT(here, "name"), "");
        if (!json_object_get(volumes, name))
            error_not_found(errors, AT(here, "name"), name);
        if (!*path)
            error_required(errors, AT(here, "mountPath"), "");
        if (json_object_get(seen, path))
            error_invalid_text(errors, AT(here, "mountPath"), path, "must be unique");
        json_object_set_new(seen, path, json_true());
        if (json_object_get(device_names, name))
            error_invalid_text(errors, AT(here, "name"), name, "must not already exist in volumeDevices");
        if (json_object_get(device_paths, path))
            error_invalid_text(errors, AT(here, "mountPath"), path,
                               "must not already exist as a path in volumeDevices");
        check_within(errors, here, at, container, mount);
    }
}

static void check_device_name(struct field_errors *errors, const struct where *at, const char *name,
                              const json_t *volumes, const json_t *seen)
{
    const json_t *volume = json_object_get(volumes, name);
    if (!*name)
        error_required(errors, at, "");
    if (json_object_get(seen, name))
        error_invalid_text(errors, at, name, "must be unique");
    if (!volume)
        error_not_found(errors, at, name);
    else if (!json_object_get(volume, "persistentVolumeClaim") && !json_object_get(volume, "ephemeral"))
        error_invalid_text(
            errors, at, name,
            "can only use volume source type of PersistentVolumeClaim or Ephemeral for block mode");
}

void check_devices(struct field_errors *errors, const struct where *at, const json_t *container,
                   const json_t *volumes)
{
    if (!json_array_size(json_object_get(container, "volumeDevices")))
        return;
    json_auto_t *names = json_object();
    json_auto_t *paths = json_object();
    const json_t *mounts = json_object_get(container, "volumeMounts");
    json_auto_t *mount_names = used_in(mounts, "name"), *mount_paths = used_in(mounts, "mountPath");
    size_t i;
    json_t *device;
    json_array_foreach(json_object_get(container, "volumeDevices"), i, device)
    {
        const struct where *here = AT_INDEX(at, i);
        const char *name = text_at(device, "name");
        const char *path = text_at(device, "devicePath");
        check_device_name(errors, AT(here, "name"), name, volumes, names);
        if (!*path)
            error_required(errors, AT(here, "devicePath"), "");
        if (json_object_get(paths, path))
            error_invalid_text(errors, AT(here, "devicePath"), path, "must be unique");
        if (steps_back(path))
            error_invalid_text(errors, AT(here, "devicePath"), path, "can not contain backsteps ('..')");
        if (json_object_get(mount_names, name))
            error_invalid_text(errors, AT(here, "name"), name, "must not already exist in volumeMounts");
        if (json_object_get(mount_paths, path))
            error_invalid_text(errors, AT(here, "devicePath"), path,
                               "must not already exist as a path in volumeMounts");
        json_object_set_new(names, name, json_true());
        json_object_set_new(paths, path, json_true());
    }
}
