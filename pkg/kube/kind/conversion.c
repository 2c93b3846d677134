/* See conversion.h. */
#include "kind/conversion.h"

#include "codec/json.h"
#include "kind/validate/validate_internal.h"
#include "object/encoding/decode.h"

#include <string.h>

/* The first that the webhook reads and there is; they differ by name alone. */
static const char *review_version(const struct crd *crd)
{
    static const char *const known[] = {"v1", "v1beta1", NULL};
    size_t i;
    json_t *version;
    json_array_foreach(json_object_get(crd->webhook, "conversionReviewVersions"), i, version)
    {
        if (is_one_of(json_or_empty_(version), known))
            return json_string_value(version);
    }
    return known[0];
}

json_t *conversion_review(const struct crd_version *to, const json_t *objects)
{
    return json_pack("{s:s,s:s+,s:{s:s++,s:o}}", "kind", "ConversionReview", "apiVersion", CRD_GROUP "/",
                     review_version(to->crd), "request", "desiredAPIVersion", to->kind.group, "/",
                     to->kind.version, "objects", json_deep_copy(objects));
}

static int check_identity(const struct crd_version *to, const json_t *object, const json_t *converted,
                          struct err *err)
{
    static const char *const fixed[] = {"name", "namespace", "uid", NULL};
    if (crd_version_of(to->crd, converted) != to)
        return err_set(err, ERR_CORRUPT, "invalid groupVersion (expected %s/%s, received %s)", to->kind.group,
                       to->kind.version, text_at(converted, "apiVersion"));
    if (strcmp(text_at(converted, "kind"), text_at(object, "kind")) != 0)
        return err_set(err, ERR_CORRUPT, "invalid kind (expected %s, received %s)", text_at(object, "kind"),
                       text_at(converted, "kind"));
    for (const char *const *name = fixed; *name; name++) {
        const char *asked = json_str_or_empty(object, "metadata", *name),
                   *got = json_str_or_empty(converted, "metadata", *name);
        if (strcmp(asked, got) != 0)
            return err_set(err, ERR_CORRUPT, "must have the same %s: %s != %s", *name, asked, got);
    }
    return 0;
}

static int check_labels_and_annotations(const struct crd_version *to, const json_t *converted,
                                        struct err *err)
{
    struct field_errors errors = {0};
    validate_texts(&to->kind, converted, NULL, &errors);
    check_template_metadata(&errors, AT(NULL, "metadata"), json_object_get(converted, "metadata"));
    int rc = errors.count
                 ? err_set(err, ERR_CORRUPT, "%s: %s", errors.items[0].field, errors.items[0].message)
                 : 0;
    field_errors_free(&errors);
    return rc;
}

static int take_one(struct crd_version *to, json_t *object, const json_t *returned, struct err *err)
{
    static const char *const theirs[] = {"labels", "annotations", NULL};
    json_auto_t *converted = NULL;
    if (check_identity(to, object, returned, err) ||
        decode_json(&to->message, returned, &converted, NULL, err) ||
        check_labels_and_annotations(to, converted, err))
        return ERR_CORRUPT;
    json_t *metadata = json_copy(json_object_ensure(object, "metadata"));
    for (const char *const *name = theirs; *name; name++) {
        json_object_del(metadata, *name);
        json_object_set(metadata, *name, json_at(converted, "metadata", *name));
    }
    json_object_clear(object);
    json_object_update(object, converted);
    json_object_set_new(object, "metadata", metadata);
    crd_prune(to, object);
    return 0;
}

int conversion_take(struct crd_version *to, json_t *objects, const json_t *response, struct err *err)
{
    const char *status = json_str_or_empty(response, "result", "status"),
               *message = json_str_or_empty(response, "result", "message");
    const json_t *returned = json_object_get(response, "convertedObjects");
    struct err why;
    if (strcmp(status, "Success") != 0)
        return *message ? err_set(err, ERR_CORRUPT, "%s", message)
                        : err_set(err, ERR_CORRUPT, "response.result.status was '%s', not 'Success'", status);
    if (json_array_size(returned) != json_array_size(objects))
        return err_set(err, ERR_CORRUPT, "returned %zu objects, expected %zu", json_array_size(returned),
                       json_array_size(objects));
    for (size_t i = 0; i < json_array_size(objects); i++)
        if (take_one(to, json_array_get(objects, i), json_array_get(returned, i), &why))
            return err_set(err, ERR_CORRUPT, "returned invalid converted object at index %zu: %s", i,
                           why.message);
    return 0;
}
