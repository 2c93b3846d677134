/* VolumeAttachments. */
#include "kind/validate/validate_storage.h"

#include "codec/json.h"

#define ONE_SOURCE "must specify exactly one of inlineVolumeSpec and persistentVolumeName"
#define ERROR_MESSAGE_MAX 1024

static void check_volume(struct field_errors *errors, const struct where *at, const json_t *source)
{
    const json_t *spec = json_object_get(source, "inlineVolumeSpec");
    const char *name = json_str(source, "persistentVolumeName");
    if (!spec && !name)
        error_required(errors, at, ONE_SOURCE);
    else if (spec && name)
        error_forbidden(errors, at, ONE_SOURCE);
    else if (spec)
        check_persistent_source(errors, AT(at, "inlineVolumeSpec"), spec);
    else
        check_required_name(errors, AT(at, "persistentVolumeName"), name, name_check_dns_subdomain);
}

static void validate(struct field_errors *errors, const json_t *attachment, const json_t *old)
{
    const struct where *at = AT(NULL, "spec");
    const json_t *spec = json_object_get(attachment, "spec");
    check_driver_name(errors, AT(at, "attacher"), text_at(spec, "attacher"));
    check_volume(errors, AT(at, "source"), json_object_get(spec, "source"));
    if (!old)
        check_disk(errors, AT(AT(at, "source"), "inlineVolumeSpec"),
                   json_at(spec, "source", "inlineVolumeSpec"));
    check_name(errors, AT(at, "nodeName"), text_at(spec, "nodeName"), name_check_dns_subdomain);
}

static void validate_status(struct field_errors *errors, const json_t *attachment, const json_t *old)
{
    (void)old;
    static const char *const names[] = {"attachError", "detachError"};
    for (size_t i = 0; i < sizeof(names) / sizeof(*names); i++) {
        const struct where *at = AT(AT(NULL, "status"), names[i]);
        const json_t *error = json_at(attachment, "status", names[i]);
        if (json_string_length(json_object_get(error, "message")) > ERROR_MESSAGE_MAX)
            error_too_long(errors, AT(at, "message"), ERROR_MESSAGE_MAX);
        check_range(errors, AT(at, "errorCode"), int_at(error, "errorCode"), 0, INT32_MAX);
    }
}

static void create(json_t *attachment, int64_t now_us)
{
    (void)now_us;
    json_object_set_new(attachment, "status", json_pack("{sb}", "attached", false));
}

KIND_RULES(storage_volume_attachment) = {
    .name = name_check_dns_subdomain,
    .create = create,
    .validate = validate,
    .status = validate_status,
};
