/* The volumes of Pods. */
#include "kind/validate/validate_storage.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/quantity.h"

#include <string.h>

#define MODE_MAX 0777
#define MODE_FAULT "must be a number between 0 and 0777 (octal), both inclusive"

static void check_mode(struct field_errors *errors, const struct where *at, const json_t *mode)
{
    if (mode && (json_integer_value(mode) < 0 || json_integer_value(mode) > MODE_MAX))
        error_invalid(errors, at, mode, MODE_FAULT);
}

bool steps_back(const char *path)
{
    for (const char *part = path;; part++) {
        size_t len = strcspn(part, "/");
        if (len == 2 && !memcmp(part, "..", 2))
            return true;
        part += len;
        if (!*part)
            return false;
    }
}

void check_relative_path(struct field_errors *errors, const struct where *at, const char *path)
{
    if (*path == '/')
        error_invalid_text(errors, at, path, "must be a relative path");
    if (steps_back(path))
        error_invalid_text(errors, at, path, "must not contain '..'");
}

void check_file_path(struct field_errors *errors, const struct where *at, const char *path)
{
    if (!*path)
        error_required(errors, at, "");
    check_relative_path(errors, at, path);
    if (!strncmp(path, "..", 2) && path[2] != '/')
        error_invalid_text(errors, at, path, "must not start with '..'");
}

static void check_items(struct field_errors *errors, const struct where *at, const json_t *items)
{
    size_t i;
    json_t *item;
    json_array_foreach(items, i, item)
    {
        const struct where *here = AT_INDEX(at, i);
        if (!*text_at(item, "key"))
            error_required(errors, AT(here, "key"), "");
        check_file_path(errors, AT(here, "path"), text_at(item, "path"));
        check_mode(errors, AT(here, "mode"), json_object_get(item, "mode"));
    }
}

static void check_host_path(struct field_errors *errors, const struct where *at, const json_t *source)
{
    static const char *const types[] = {
        "",     "BlockDevice",  "CharDevice", "Directory", "DirectoryOrCreate",
        "File", "FileOrCreate", "Socket",     NULL};
    const char *path = text_at(source, "path");
    if (!*path) {
        error_required(errors, AT(at, "path"), "");
        return;
    }
    if (steps_back(path))
        error_invalid_text(errors, AT(at, "path"), path, "must not contain '..'");
    if (!is_one_of(text_at(source, "type"), types))
        error_not_supported(errors, AT(at, "type"), text_at(source, "type"), types);
}

static void check_named(struct field_errors *errors, const struct where *at, const json_t *source,
                        const char *name)
{
    if (!*text_at(source, name))
        error_required(errors, AT(at, name), "");
    check_mode(errors, AT(at, "defaultMode"), json_object_get(source, "defaultMode"));
    check_items(errors, AT(at, "items"), json_object_get(source, "items"));
}

static void check_secret(struct field_errors *errors, const struct where *at, const json_t *source)
{
    check_named(errors, at, source, "secretName");
}

static void check_config_map(struct field_errors *errors, const struct where *at, const json_t *source)
{
    check_named(errors, at, source, "name");
}

static void check_claim(struct field_errors *errors, const struct where *at, const json_t *source)
{
    if (!*text_at(source, "claimName"))
        error_required(errors, AT(at, "claimName"), "");
}

static void check_downward_file(struct field_errors *errors, const struct where *at, const json_t *file)
{
    check_file_path(errors, AT(at, "path"), text_at(file, "path"));
    const json_t *field = json_object_get(file, "fieldRef");
    const json_t *resource = json_object_get(file, "resourceFieldRef");
    if (field) {
        check_field_ref(errors, AT(at, "fieldRef"), field, true);
        if (resource)
            error_invalid_text(errors, at, "resource",
                               "fieldRef and resourceFieldRef can not be specified simultaneously");
    } else if (resource) {
        check_resource_field_ref(errors, AT(at, "resourceFieldRef"), resource, true);
    } else {
        error_required(errors, at, "one of fieldRef and resourceFieldRef is required");
    }
    check_mode(errors, AT(at, "mode"), json_object_get(file, "mode"));
}

static void check_downward(struct field_errors *errors, const struct where *at, const json_t *source)
{
    check_mode(errors, AT(at, "defaultMode"), json_object_get(source, "defaultMode"));
    size_t i;
    json_t *file;
    json_array_foreach(json_object_get(source, "items"), i, file) check_downward_file(errors, at, file);
}

static void check_token(struct field_errors *errors, const struct where *at, const json_t *token)
{
    const json_t *seconds = json_object_get(token, "expirationSeconds");
    if (seconds && json_integer_value(seconds) < 600)
        error_invalid(errors, AT(at, "expirationSeconds"), seconds,
                      "may not specify a duration less than 10 minutes");
    if (seconds && json_integer_value(seconds) > (int64_t)1 << 32)
        error_invalid(errors, AT(at, "expirationSeconds"), seconds,
                      "may not specify a duration larger than 2^32 seconds");
    if (!*text_at(token, "path"))
        error_required(errors, AT(at, "path"), "");
    else
        check_file_path(errors, AT(at, "path"), text_at(token, "path"));
}

static void check_projected(struct field_errors *errors, const struct where *at, const json_t *projected)
{
    check_mode(errors, AT(at, "defaultMode"), json_object_get(projected, "defaultMode"));
    const struct where *sources_at = AT(at, "sources");
    size_t i;
    json_t *source;
    json_array_foreach(json_object_get(projected, "sources"), i, source)
    {
        const struct where *here = AT_INDEX(sources_at, i);
        const json_t *secret = json_object_get(source, "secret");
        const json_t *map = json_object_get(source, "configMap");
        const json_t *token = json_object_get(source, "serviceAccountToken");
        if (json_object_size(source) > 1)
            error_forbidden(errors, here, "may not specify more than 1 volume type per source");
        if (secret)
            check_named(errors, AT(here, "secret"), secret, "name");
        if (map)
            check_named(errors, AT(here, "configMap"), map, "name");
        if (token)
            check_token(errors, AT(here, "serviceAccountToken"), token);
        if (json_object_get(source, "downwardAPI"))
            check_downward(errors, AT(here, "downwardAPI"), json_object_get(source, "downwardAPI"));
    }
}

static void check_empty_dir(struct field_errors *errors, const struct where *at, const json_t *source)
{
    int64_t milli = 0;
    if (quantity_milli(text_at(source, "sizeLimit"), &milli) && milli < 0)
        error_forbidden(errors, AT(at, "sizeLimit"), "SizeLimit field must be a valid resource quantity");
}

static void check_local(struct field_errors *errors, const struct where *at, const json_t *source)
{
    if (steps_back(text_at(source, "path")))
        error_invalid_text(errors, AT(at, "path"), text_at(source, "path"), "must not contain '..'");
}

static void check_nfs(struct field_errors *errors, const struct where *at, const json_t *source)
{
    if (*text_at(source, "path") != '/')
        error_invalid_text(errors, AT(at, "path"), text_at(source, "path"), "must be an absolute path");
}

static void check_image(struct field_errors *errors, const struct where *at, const json_t *source)
{
    static const char *const policies[] = {"Always", "IfNotPresent", "Never", NULL};
    check_enum(errors, AT(at, "pullPolicy"), text_at(source, "pullPolicy"), policies);
}

/* In upstream's order, since the first one is the one that counts. Of the sources that katena cannot mount
 * only what must be given is checked. */
struct source {
    const char *name;
    void (*check)(struct field_errors *errors, const struct where *at, const json_t *source); /* or NULL */
    const char *needed[4];
    const char *shown; /* in findings; NULL: name */
};

static const struct source pod_sources[] = {
    {"emptyDir", check_empty_dir, {NULL}, NULL},
    {"hostPath", check_host_path, {NULL}, NULL},
    {"gitRepo", NULL, {"repository"}, NULL},
    {"gcePersistentDisk", NULL, {"pdName"}, "persistentDisk"},
    {"awsElasticBlockStore", NULL, {"volumeID"}, NULL},
    {"secret", check_secret, {NULL}, NULL},
    {"nfs", check_nfs, {"server", "path"}, NULL},
    {"iscsi", NULL, {"targetPortal", "iqn"}, NULL},
    {"glusterfs", NULL, {"endpoints", "path"}, NULL},
    {"flocker", NULL, {NULL}, NULL},
    {"persistentVolumeClaim", check_claim, {NULL}, NULL},
    {"rbd", NULL, {"monitors", "image"}, NULL},
    {"cinder", NULL, {"volumeID"}, NULL},
    {"cephfs", NULL, {"monitors"}, NULL},
    {"quobyte", NULL, {"registry", "volume"}, NULL},
    {"downwardAPI", check_downward, {NULL}, NULL},
    {"fc", NULL, {NULL}, NULL},
    {"flexVolume", NULL, {"driver"}, NULL},
    {"configMap", check_config_map, {NULL}, NULL},
    {"azureFile", NULL, {"secretName", "shareName"}, NULL},
    {"vsphereVolume", NULL, {"volumePath"}, NULL},
    {"photonPersistentDisk", NULL, {"pdID"}, NULL},
    {"portworxVolume", NULL, {"volumeID"}, NULL},
    {"azureDisk", NULL, {"diskName", "diskURI"}, NULL},
    {"storageos", NULL, {NULL}, NULL},
    {"projected", check_projected, {NULL}, NULL},
    {"scaleIO", NULL, {"gateway", "system", "volumeName"}, NULL},
    {"csi", NULL, {"driver"}, NULL},
    {"ephemeral", NULL, {"volumeClaimTemplate"}, NULL},
    {"image", check_image, {"reference"}, NULL},
    {NULL, NULL, {NULL}, NULL},
};

/* Those of PersistentVolumes. */
static const struct source persistent_sources[] = {
    {"hostPath", check_host_path, {NULL}, NULL},
    {"gcePersistentDisk", NULL, {"pdName"}, "persistentDisk"},
    {"awsElasticBlockStore", NULL, {"volumeID"}, NULL},
    {"glusterfs", NULL, {"endpoints", "path"}, NULL},
    {"flocker", NULL, {NULL}, NULL},
    {"nfs", check_nfs, {"server", "path"}, NULL},
    {"rbd", NULL, {"monitors", "image"}, NULL},
    {"quobyte", NULL, {"registry", "volume"}, NULL},
    {"cephfs", NULL, {"monitors"}, NULL},
    {"iscsi", NULL, {"targetPortal", "iqn"}, NULL},
    {"cinder", NULL, {"volumeID"}, NULL},
    {"fc", NULL, {NULL}, NULL},
    {"flexVolume", NULL, {"driver"}, NULL},
    {"azureFile", NULL, {"secretName", "shareName"}, NULL},
    {"vsphereVolume", NULL, {"volumePath"}, NULL},
    {"photonPersistentDisk", NULL, {"pdID"}, NULL},
    {"portworxVolume", NULL, {"volumeID"}, NULL},
    {"azureDisk", NULL, {"diskName", "diskURI"}, NULL},
    {"scaleIO", NULL, {"gateway", "system", "volumeName"}, NULL},
    {"local", check_local, {"path"}, NULL},
    {"storageos", NULL, {NULL}, NULL},
    {"csi", NULL, {"driver", "volumeHandle"}, NULL},
    {NULL, NULL, {NULL}, NULL},
};

static bool is_given(const json_t *value)
{
    return json_is_array(value) ? json_array_size(value) > 0
                                : json_is_object(value) || *json_or_empty_(value);
}

static void check_one_source(struct field_errors *errors, const struct where *at, const struct source *source,
                             const json_t *value)
{
    const struct where *here = AT(at, source->shown ? source->shown : source->name);
    for (size_t i = 0; i < sizeof(source->needed) / sizeof(source->needed[0]) && source->needed[i]; i++)
        if (!is_given(json_object_get(value, source->needed[i])))
            error_required(errors, AT(here, source->needed[i]), "");
    if (source->check)
        source->check(errors, here, value);
}

/* There is one source, and no second one. */
static void check_source(struct field_errors *errors, const struct where *at, const struct source *sources,
                         const json_t *volume)
{
    size_t count = 0;
    for (const struct source *source = sources; source->name; source++) {
        const json_t *value = json_object_get(volume, source->name);
        if (!value)
            continue;
        if (count++)
            error_forbidden(errors, AT(at, source->name), "may not specify more than 1 volume type");
        else
            check_one_source(errors, at, source, value);
    }
    if (!count)
        error_required(errors, at, "must specify a volume type");
}

void check_persistent_source(struct field_errors *errors, const struct where *at, const json_t *spec)
{
    check_source(errors, at, persistent_sources, spec);
}

json_t *check_volumes(struct field_errors *errors, const struct where *at, const json_t *volumes)
{
    json_t *fine = json_object();
    size_t i;
    json_t *volume;
    json_array_foreach(volumes, i, volume)
    {
        const struct where *here = AT_INDEX(at, i);
        const char *name = text_at(volume, "name");
        size_t before = errors->count;
        check_source(errors, here, pod_sources, volume);
        check_required_name(errors, AT(here, "name"), name, name_check_dns_label);
        if (json_object_get(fine, name))
            error_duplicate_text(errors, AT(here, "name"), name);
        if (errors->count == before)
            json_object_set(fine, name, volume);
    }
    return fine;
}
