/*
 * The scale subresource: autoscaling/v1 Scale over spec.replicas, or over the equivalent field of a custom
 * resource.
 */
#include "request/verbs.h"

#include "admission/admission.h"
#include "base/timefmt.h"
#include "codec/json_clone.h"
#include "object/apply/apply.h"
#include "object/apply/apply_scale.h"
#include "object/custom/crd.h"
#include "object/custom/jsonpath.h"
#include "object/registry.h"
#include "object/selector/selector.h"
#include "watch/list_past.h"

#define SCALE_MESSAGE "io.k8s.api.autoscaling.v1.Scale"

static const char *replicas_path(const struct schema_kind *kind)
{
    return kind->custom ? kind->custom->spec_replicas : ".spec.replicas";
}

static void set_replicas(const struct schema_kind *kind, json_t *object, const json_t *scale)
{
    jsonpath_set(object, replicas_path(kind), json_integer(json_int_or(0, scale, "spec", "replicas")));
}

static json_t *status_of(const struct crd_version *custom, const json_t *object)
{
    json_t *status = json_object();
    json_set_int(
        status, "replicas",
        json_integer_value(jsonpath_get(object, custom ? custom->status_replicas : ".status.replicas")));
    buf_auto struct buf selector = BUF_INIT;
    if (!custom)
        selector_write(&selector, json_at(object, "spec", "selector"));
    else if (custom->label_selector)
        buf_puts(&selector, json_or_empty_(jsonpath_get(object, custom->label_selector)));
    if (selector.len > 0)
        json_set_str(status, "selector", buf_str(&selector));
    return status;
}

static json_t *scale_of(const struct schema_kind *kind, const json_t *object)
{
    static const char *const kept[] = {"name", "namespace", "uid", "resourceVersion", "creationTimestamp"};
    json_t *metadata = json_object();
    for (size_t i = 0; i < sizeof(kept) / sizeof(*kept); i++) {
        json_t *value = json_at(object, "metadata", kept[i]);
        if (value)
            json_object_set_new(metadata, kept[i], json_clone(value));
    }
    json_t *spec = json_object(), *status = status_of(kind->custom, object);
    int64_t replicas = json_integer_value(jsonpath_get(object, replicas_path(kind)));
    if (replicas)
        json_set_int(spec, "replicas", replicas);
    return json_pack("{s:s, s:s, s:o, s:o, s:o}", "kind", "Scale", "apiVersion", "autoscaling/v1", "metadata",
                     metadata, "spec", spec, "status", status);
}

static struct call_shape scale_shape(void)
{
    return (struct call_shape){registry_message(SCALE_MESSAGE), "autoscaling", "v1", "Scale", false};
}

static int invalid_replicas(struct api_call *call, json_int_t replicas)
{
    struct field_errors errors = {0};
    field_errors_add(&errors, "FieldValueInvalid", "spec.replicas",
                     "Invalid value: %lld: must be greater than or equal to 0", (long long)replicas);
    int rc = call_invalid_other(call, &errors, "autoscaling", "Scale", call->request->name);
    field_errors_free(&errors);
    return rc;
}

/* What any Scale of a client must be: of this object, of its version if it names one, and not negative. */
static int check_scale(struct api_call *call, json_t *scale, bool *strict)
{
    int rc = call_check_identity(call, scale, false);
    if (!rc)
        rc = call_check_version(call, scale, strict);
    json_int_t replicas = json_integer_value(json_at(scale, "spec", "replicas"));
    return !rc && replicas < 0 ? invalid_replicas(call, replicas) : rc;
}

/* Admission is about the Scale, and may choose another number for object. */
static int scale_to(struct api_call *call, json_t *object, struct call_write *write)
{
    json_auto_t *old = scale_of(call->kind, call->live), *scale = scale_of(call->kind, object);
    int rc = admission_of_action(call, ADMISSION_UPDATE, scale, old);
    if (rc)
        return rc;
    if (call->admission.changes) {
        json_object_set_new(object, "spec", json_clone(json_object_get(object, "spec")));
        set_replicas(call->kind, object, scale);
    }
    write->reply = scale_of(call->kind, object);
    return call_update_to(call, object, write);
}

/* ---- Owners (object/apply/apply_scale.h) ---- */

static struct schema_kind scale_kind(void)
{
    return (struct schema_kind){
        .group = "autoscaling", .version = "v1", .kind = "Scale", .message = registry_message(SCALE_MESSAGE)};
}

static struct apply_manager manager_of(const struct api_call *call, char now[TIMEFMT_MAX])
{
    timefmt_seconds(now, call->now_us / 1000000);
    return (struct apply_manager){
        .name = call->manager, .api_version = SCALE_API_VERSION, .subresource = "scale", .time = now};
}

static bool is_tracked(const json_t *object)
{
    return json_array_size(json_at(object, "metadata", "managedFields")) > 0;
}

/* The replicas of call->live and their owners, as a Scale. */
static json_t *owned_scale(const struct api_call *call)
{
    json_t *scale = scale_of(call->kind, call->live);
    json_object_del(scale, "status");
    apply_scale_lend(call->kind, call->live, scale);
    return scale;
}

/* A copy of call->live whose replicas belong to those who own them in scale. */
static json_t *with_owners_of(struct api_call *call, const json_t *scale)
{
    json_t *object = json_clone(call->live);
    apply_scale_return(call->kind, object, scale);
    call->applied = true;
    return object;
}

/* A copy of call->live with the owners that it has after an update to wanted. */
static json_t *track_update(struct api_call *call, const json_t *wanted)
{
    struct schema_kind kind = scale_kind();
    char now[TIMEFMT_MAX];
    struct apply_manager manager = manager_of(call, now);
    json_auto_t *live = owned_scale(call), *scale = json_clone(live);
    if (json_int_or(0, wanted, "spec", "replicas"))
        set_replicas(&kind, scale, wanted);
    else
        json_object_del(json_object_get(scale, "spec"), "replicas");
    apply_track_update(&kind, live, scale, &manager);
    return with_owners_of(call, scale);
}

/* ---- Updates and patches ---- */

static int wanted_scale(struct api_call *call, json_t **out)
{
    struct call_shape shape = scale_shape();
    if (call->request->verb == API_UPDATE)
        return call_decode_message(call, SCALE_MESSAGE, shape.group, shape.version, shape.kind, out);
    json_auto_t *patch = NULL;
    int rc = call_decode_value(call, &patch);
    if (rc)
        return rc;
    json_auto_t *live = scale_of(call->kind, call->live);
    return verbs_patch_apply(call, &shape, live, patch, out);
}

static int write_scale(struct api_call *call)
{
    bool patched = call->request->verb == API_PATCH;
    struct call_write write = {.verb = patched ? "patch" : "update", .subresource = "scale", .status = 200};
    json_auto_t *scale = NULL;
    int rc = wanted_scale(call, &scale);
    if (!rc)
        rc = check_scale(call, scale, &write.strict);
    if (rc)
        return rc;
    write.strict = write.strict && !patched;
    json_auto_t *object = track_update(call, scale);
    set_replicas(call->kind, object, scale);
    return scale_to(call, object, &write);
}

/* ---- Server-side apply ---- */

/* An object of the kind with nothing but the replicas of an applied Scale. */
static json_t *config_of(const struct api_call *call, const struct schema_kind *kind, const json_t *scale)
{
    char api_version[256];
    registry_api_version(api_version, sizeof(api_version), kind);
    json_t *config = json_pack("{s:s, s:s, s:{s:s}}", "apiVersion", api_version, "kind", kind->kind,
                               "metadata", "name", call->request->name);
    json_t *replicas = json_at(scale, "spec", "replicas");
    if (replicas)
        jsonpath_set(config, replicas_path(kind), json_incref(replicas));
    return config;
}

/* *out is the Scale of call->live with the replicas of sent applied. */
static int apply_replicas(struct api_call *call, const json_t *sent, json_t **out)
{
    struct schema_kind kind = scale_kind();
    char now[TIMEFMT_MAX];
    struct apply_manager manager = manager_of(call, now);
    json_auto_t *live = owned_scale(call), *config = config_of(call, &kind, sent);
    /* Where owners are tracked and none has the replicas, there is nobody to conflict with. */
    bool unowned = is_tracked(call->live) && !is_tracked(live);
    int rc = apply_server_side(&kind, live, config, &manager, call->request->force || unowned, out,
                               &call->causes, &call->err);
    if (rc == ERR_CONFLICT)
        call_about(call, "", "", "");
    return rc;
}

static int apply_scale(struct api_call *call)
{
    struct call_shape shape = scale_shape();
    struct call_write write = {.verb = "apply", .subresource = "scale", .status = 200};
    json_auto_t *sent = NULL, *scale = NULL;
    int rc = verbs_apply_read(call, &shape, &sent);
    /* An apply is merged into the live Scale, which has its name. client-go's generated Scale() sends none.
     */
    if (!rc && !*json_str_or_empty(sent, "metadata", "name"))
        json_set_str(json_object_ensure(sent, "metadata"), "name", call->request->name);
    if (!rc)
        rc = check_scale(call, sent, &write.strict);
    if (!rc)
        rc = apply_replicas(call, sent, &scale);
    if (rc)
        return rc;
    json_auto_t *config = config_of(call, call->kind, sent), *object = with_owners_of(call, scale);
    /* As in Kubernetes: an empty spec leaves the number, and none takes it back with its last owner. */
    bool taken_back = !json_at(sent, "spec") && jsonpath_get(object, replicas_path(call->kind));
    if (taken_back || json_is_number(json_at(sent, "spec", "replicas")))
        set_replicas(call->kind, object, scale);
    write.patch = config;
    return scale_to(call, object, &write);
}

int verbs_scale(struct api_call *call)
{
    enum api_verb verb = call->request->verb;
    int rc = verb == API_GET ? call_check_placed(call) : 0;
    if (!rc)
        rc = call_live(call);
    if (rc)
        return rc;
    if (verb == API_GET) {
        call_reply_object(call, 200, scale_of(call->kind, call->live));
        return 0;
    }
    if (verb == API_PATCH && verbs_patch_is_apply(call))
        return apply_scale(call);
    if (verb == API_UPDATE || verb == API_PATCH)
        return write_scale(call);
    return err_set(&call->err, ERR_METHOD, "the server does not allow this method on the requested resource");
}
