/* Patch: JSON patch, merge patch, strategic merge patch, and server-side apply. */
#include "request/verbs.h"

#include "base/mem.h"
#include "base/timefmt.h"
#include "context/custom.h"
#include "kind/form.h"
#include "object/apply/apply.h"
#include "object/apply/field_check.h"
#include "object/go_value.h"
#include "object/patch/patch.h"
#include "object/quote.h"
#include "object/registry.h"

#define PATCH_JSON "application/json-patch+json"
#define PATCH_MERGE "application/merge-patch+json"

/* ---- Patches of the three kinds that change what is there ---- */

/* It is the patch that is invalid then, not the object, so nothing is named. Upstream shows what came out, or
 * of a strategic patch what went in. */
static int invalid_patch(struct api_call *call, const json_t *patch, const json_t *patched)
{
    buf_auto struct buf shown = BUF_INIT;
    if (content_is(call, PATCH_STRATEGIC))
        go_value_append(&shown, patch);
    else
        object_write_value(&shown, patched);
    buf_auto struct buf value = BUF_INIT;
    quote_append_n(&value, buf_str(&shown), shown.len);
    struct field_errors errors = {0};
    field_errors_add(&errors, "FieldValueInvalid", "patch", "Invalid value: %s: %s", buf_str(&value),
                     call->err.message);
    int rc = call_invalid_other(call, &errors, "", "", "");
    field_errors_free(&errors);
    return rc;
}

static int apply_patch(struct api_call *call, const struct schema_message *message, const json_t *object,
                       const json_t *patch, json_t **out)
{
    if (content_is(call, PATCH_JSON)) {
        int rc = patch_json(object, patch, out, &call->err);
        if (rc == ERR_INVALID) /* Kubernetes' words, which clients know a failed test by */
            err_set(&call->err, rc, "the server rejected our request due to an error in our request");
        if (rc == ERR_INVALID)
            call_about(call, "", "", "");
        return rc;
    }
    if (content_is(call, PATCH_MERGE))
        return patch_merge(object, patch, out, &call->err);
    if (content_is(call, PATCH_STRATEGIC) && !message->custom)
        return patch_strategic(message, object, patch, out, &call->err);
    return err_set(
        &call->err, ERR_MEDIA_TYPE,
        "the body of the request was in an unknown format - accepted media types include: " PATCH_JSON
        ", " PATCH_MERGE ", %s" PATCH_APPLY,
        message->custom ? "" : PATCH_STRATEGIC ", ");
}

/* What is wrong with the text of operations is told as theirs; so are members that say nothing. */
static void judge_operations(struct api_call *call, const json_t *operations)
{
    static const char *const known[] = {"op", "path", "from", "value"};
    json_t *faults = json_array(), *operation, *duplicate;
    size_t i;
    json_array_foreach(call->patch_faults, i, duplicate)
        json_array_append_new(faults, json_sprintf("json patch %s", json_string_value(duplicate)));
    json_array_foreach(operations, i, operation)
    {
        json_auto_t *others = json_copy(operation);
        const char *name;
        json_t *member;
        for (size_t n = 0; n < sizeof(known) / sizeof(*known); n++)
            json_object_del(others, known[n]);
        json_object_foreach(others, name, member)
        {
            buf_auto struct buf text = BUF_INIT;
            buf_printf(&text, "json patch unknown field \"[%zu].%s\"", i, name);
            json_note(faults, buf_str(&text), text.len);
        }
    }
    json_decref(call->patch_faults);
    call->patch_faults = faults;
}

int verbs_patch_apply(struct api_call *call, const struct call_shape *shape, const json_t *object,
                      const json_t *patch, json_t **out)
{
    json_auto_t *patched = NULL;
    int rc = apply_patch(call, shape->message, object, patch, &patched);
    if (rc)
        return rc;
    if (content_is(call, PATCH_JSON))
        judge_operations(call, patch);
    /* A strategic patch is merged into a known type; the others make a document that is read anew. */
    if (content_is(call, PATCH_STRATEGIC)) {
        json_object_del(patched, "kind");
        json_object_del(patched, "apiVersion");
    }
    return call_coerce(call, shape, patched, out) ? invalid_patch(call, patch, patched) : 0;
}

/* A patch is about the form in which the client knows the object. Field managers that it says nothing of are
 * left out, which means "as they are": they would be half of what is copied and decoded. */
static int patch_form(struct api_call *call, const json_t *patch, json_t **out)
{
    const struct schema_kind *form = call_form(call);
    struct call_shape shape = call_shape_of(form);
    bool about_managers = content_is(call, PATCH_JSON) || json_at(patch, "metadata", "managedFields");
    json_auto_t *live = about_managers ? json_incref(call->live) : apply_without_managers(call->live);
    json_auto_t *shown = form_show(form, live);
    int rc = verbs_patch_apply(call, &shape, shown, patch, out);
    if (!rc)
        form_store(form, out);
    return rc;
}

static int patch_live(struct api_call *call)
{
    json_auto_t *patch = NULL, *object = NULL;
    int rc = call_decode_value(call, &patch);
    if (!rc)
        rc = call_live(call);
    if (!rc)
        rc = patch_form(call, patch, &object);
    if (!rc)
        rc = call_check_identity(call, object, false);
    struct call_write write = {
        .verb = "patch", .subresource = call->request->subresource, .status = 200, .patch = patch};
    if (!rc)
        rc = call_check_version(call, object, &write.strict);
    if (rc)
        return rc;
    /* The patched object carries the live version; only a patch that names one is strict about it. */
    write.strict = json_at(patch, "metadata", "resourceVersion") != NULL;
    return call_update_to(call, object, &write);
}

/* ---- Server-side apply ---- */

int verbs_apply_read(struct api_call *call, const struct call_shape *shape, json_t **out)
{
    json_auto_t *config = NULL;
    int rc = call_decode_value(call, &config);
    if (rc)
        return rc;
    if (!json_is_object(config) && !json_is_null(config))
        return err_set(&call->err, ERR_BAD_REQUEST,
                       "error decoding YAML: error unmarshaling JSON: while decoding JSON: json: cannot "
                       "unmarshal %s into Go value of type map[string]interface {}",
                       json_kind_name(config));
    char wanted[256];
    snprintf(wanted, sizeof(wanted), "%s%s%s", shape->group, *shape->group ? "/" : "", shape->version);
    const char *version = json_str_or_empty(config, "apiVersion");
    const char *kind = json_str_or_empty(config, "kind");
    if (strcmp(wanted, version) != 0 || strcmp(kind, shape->kind) != 0)
        return err_set(&call->err, ERR_BAD_REQUEST, "invalid object type: %s%.200s, Kind=%.200s",
                       strchr(version, '/') ? "" : "/", version, kind);
    if (json_is_array(json_at(config, "metadata", "managedFields")))
        return err_set(&call->err, ERR_BAD_REQUEST, "metadata.managedFields must be nil");
    *out = json_incref(config);
    return 0;
}

/* The manifests folder and HelmCharts apply texts that were written for client-side apply. */
static bool is_lenient(const struct api_call *call)
{
    const char *user = call->request->user.name ?: "";
    return !strcmp(user, "system:katena:manifests") || !strcmp(user, "system:katena:helm");
}

static int apply_config(struct api_call *call, const json_t *config, json_t **out)
{
    char api_version[256], now[TIMEFMT_MAX];
    registry_api_version(api_version, sizeof(api_version), call->kind);
    timefmt_seconds(now, call->now_us / 1000000);
    struct apply_manager manager = {call->manager,          api_version, call->request->subresource, now,
                                    custom_converter(call), call};
    int rc = (is_lenient(call) ? apply_leniently : apply_server_side)(
        call->kind, call->live, config, &manager, call->request->force, out, &call->causes, &call->err);
    if (rc == ERR_CONFLICT)
        call_about(call, "", "", "");
    call->applied = true;
    return rc;
}

static int apply_to(struct api_call *call, const json_t *config, const struct call_write *plan)
{
    struct call_write write = *plan;
    json_auto_t *object = NULL;
    int rc = apply_config(call, config, &object);
    const char *uid = json_str_or_empty(object, "metadata", "uid");
    if (!rc && !call->live && *uid) {
        char why[256];
        snprintf(why, sizeof(why),
                 "uid mismatch: the provided object specified uid %.64s, and no existing object was found",
                 uid);
        rc = call_conflict(call, call->request->name, why);
    }
    if (!rc)
        rc = call_check_identity(call, object, false);
    if (rc)
        return rc;
    if (call->live)
        return call_update_to(call, object, &write);
    write.object = object;
    write.status = 201;
    return call_create_from(call, object, &write);
}

/* Fields of the stored form are none of the client's, where that is another one. */
static int read_form(struct api_call *call, json_t **out)
{
    const struct schema_kind *form = call_form(call);
    struct call_shape shape = call_shape_of(form);
    int rc = verbs_apply_read(call, &shape, out);
    if (!rc && form->stored)
        rc = (is_lenient(call) ? field_check_leniently : field_check)(form->message, *out, &call->err);
    if (!rc)
        form_store_part(form, out);
    return rc;
}

static int patch_config(struct api_call *call)
{
    json_auto_t *config = NULL;
    int rc = read_form(call, &config);
    if (rc)
        return rc;
    rc = call_live(call);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    struct call_write write = {
        .verb = "apply", .subresource = call->request->subresource, .status = 200, .patch = config};
    if (!rc)
        rc = call_check_version(call, config, &write.strict);
    else if (!*call->request->subresource)
        rc = call_may_create(call);
    if (rc)
        return rc;
    json_object_del(json_object_get(config, "metadata"), "resourceVersion");
    return apply_to(call, config, &write);
}

bool verbs_patch_is_apply(const struct api_call *call)
{
    return content_is(call, PATCH_APPLY);
}

int verbs_patch(struct api_call *call)
{
    return verbs_patch_is_apply(call) ? patch_config(call) : patch_live(call);
}
