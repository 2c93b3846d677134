/* Namespaces. */
#include "kind/validate/validate_storage.h"

#include "codec/json.h"

#include <string.h>

#define POLICY_LABEL "katena.io/partition-policy"

/* A value that an earlier release has stored may stay, and counts as no label. */
static void check_policy(struct field_errors *errors, const json_t *object, const json_t *old)
{
    static const char *const policies[] = {"Available", "Safe", "Strict", NULL};
    const json_t *label = json_at(object, "metadata", "labels", POLICY_LABEL);
    const struct where *metadata = AT(NULL, "metadata");
    const struct where *labels = AT(metadata, "labels");
    if (label && !is_one_of(json_or_empty_(label), policies) &&
        !json_equal(label, json_at(old, "metadata", "labels", POLICY_LABEL)))
        error_not_supported(errors, AT_KEY(labels, POLICY_LABEL), json_or_empty_(label), policies);
}

static void validate(struct field_errors *errors, const json_t *object, const json_t *old)
{
    check_policy(errors, object, old);
    check_trash_retention(errors, object, old);
    const struct where *spec = AT(NULL, "spec");
    const struct where *at = AT(spec, "finalizers");
    size_t i;
    json_t *finalizer;
    json_array_foreach(json_at(object, "spec", "finalizers"), i, finalizer)
    {
        const char *text = json_or_empty_(finalizer);
        check_name(errors, at, text, name_check_label_key);
        if (!strchr(text, '/') && strcmp(text, "kubernetes") != 0 && strcmp(text, "orphan") != 0 &&
            strcmp(text, "foregroundDeletion") != 0)
            error_invalid_text(errors, at, text,
                               "name is neither a standard finalizer name nor is it fully qualified");
    }
}

static void set_defaults(json_t *namespace)
{
    const char *name = json_str_or_empty(namespace, "metadata", "name");
    if (!*name)
        return;
    json_t *labels = json_object_ensure(json_object_ensure(namespace, "metadata"), "labels");
    json_set_str(labels, "kubernetes.io/metadata.name", name);
}

static const char *immortal(const json_t *object)
{
    static const char *const names[] = {"default", "kube-system", "kube-public", NULL};
    return is_one_of(json_str_or_empty(object, "metadata", "name"), names)
               ? "this namespace may not be deleted"
               : NULL;
}

/* What is in it goes first. */
static bool held(const json_t *object)
{
    return json_array_size(json_at(object, "spec", "finalizers")) > 0;
}

static void marked(json_t *object)
{
    json_set_str(json_object_ensure(object, "status"), "phase", "Terminating");
}

static void hold(json_t *object)
{
    json_t *finalizers = json_array_ensure(json_object_ensure(object, "spec"), "finalizers");
    for (size_t i = 0; i < json_array_size(finalizers); i++)
        if (!strcmp(json_or_empty_(json_array_get(finalizers, i)), "kubernetes"))
            return;
    json_array_append_new(finalizers, json_string("kubernetes"));
}

static void take_finalizers(json_t *object, const json_t *sent)
{
    json_t *spec = json_object_ensure(object, "spec");
    json_t *finalizers = json_at(sent, "spec", "finalizers");
    if (json_array_size(finalizers))
        json_object_set(spec, "finalizers", finalizers);
    else
        json_object_del(spec, "finalizers");
}

static const struct kind_part parts[] = {{"finalize", take_finalizers, NULL}, {NULL, NULL, NULL}};

static void create(json_t *object, int64_t now_us)
{
    (void)now_us;
    json_set_str(json_object_get(object, "status"), "phase", "Active");
    set_defaults(object); /* its name may have been chosen since */
}

/* Only its subresource changes what holds it. */
static void update(json_t *object, const json_t *live)
{
    take_finalizers(object, live);
}

/* It was empty there, and on the other side there may be something in it. Whoever has the controller's part
 * looks again, since the deletion itself comes back. */
static bool one_sided(const struct kind_change *change)
{
    return !strcmp(change->subresource, "finalize");
}

KIND_RULES(core_namespace) = {
    .name = name_check_dns_label,
    .defaults = set_defaults,
    .create = create,
    .update = update,
    .parts = parts,
    .validate = validate,
    .immortal = immortal,
    .held = held,
    .hold = hold,
    .marked = marked,
    .one_sided = one_sided,
};
