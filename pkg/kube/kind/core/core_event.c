/* Events. */
#include "kind/validate/validate_internal.h"

#include "codec/json.h"

#include <string.h>

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    (void)old;
    const char *namespace = json_str_or_empty(object, "metadata", "namespace");
    const char *involved = json_str_or_empty(object, "involvedObject", "namespace");
    const struct where *at = AT(NULL, "involvedObject");
    bool is_new = json_is_string(json_object_get(object, "eventTime"));
    bool allowed = !strcmp(namespace, "default") || (is_new && !strcmp(namespace, "kube-system"));
    bool mismatch = *involved ? !is_new && strcmp(involved, namespace) != 0 : *namespace && !allowed;
    if (mismatch)
        error_invalid_text(errors, AT(at, "namespace"), involved, "does not match event.namespace");
    if (!is_new)
        return;
    const char *component = text_at(object, "reportingComponent");
    if (!*component)
        error_required(errors, AT(NULL, "reportingController"), "");
    check_name(errors, AT(NULL, "reportingController"), component, name_check_label_key);
    static const struct {
        const char *name;
        size_t max;
        const char *detail;
    } texts[] = {
        {"reportingInstance", 128, "can have at most 128 characters"},
        {"action", 128, "can have at most 128 characters"},
        {"reason", 128, "can have at most 128 characters"},
        {"message", 1024, "can have at most 1024 characters"},
    };
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        const char *text = text_at(object, texts[i].name);
        if (!*text && strcmp(texts[i].name, "message") != 0)
            error_required(errors, AT(NULL, texts[i].name), "");
        if (strlen(text) > texts[i].max)
            error_invalid_text(errors, AT(NULL, texts[i].name), "", texts[i].detail);
    }
}

KIND_RULES(core_event) = {
    .name = name_check_path_segment,
    .uncollected = true,
    .any_finalizers = true,
    .validate = validate,
    .free_of_quota = true, /* they tell of refusals, too */
};
