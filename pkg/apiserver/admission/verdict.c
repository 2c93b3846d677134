/* See verdict.h. */
#include "admission/verdict.h"

#include "codec/base64.h"
#include "codec/json.h"
#include "object/encoding/decode.h"
#include "object/registry.h"

#define WARNINGS_MAX 256

static int invalid(struct err *err, const char *why)
{
    return err_set(err, ERR_CORRUPT, "received invalid webhook response: %s", why);
}

/* NULL for null, too. */
static json_t *given(const json_t *response, const char *name)
{
    json_t *value = json_object_get(response, name);
    return json_is_null(value) ? NULL : value;
}

static const char *find_fault(const struct verdict_source *source, const json_t *response)
{
    const json_t *allowed = given(response, "allowed"), *patch = given(response, "patch"),
                 *type = given(response, "patchType");
    bool patches = json_string_length(patch) > 0;
    if (allowed && !json_is_boolean(allowed))
        return "response.allowed is neither true nor false";
    if (patch && (!json_is_string(patch) || json_has_nul(patch)))
        return "response.patch is not base64";
    if (source->beta)
        return NULL;
    if (!source->mutating && (patches || type))
        return patches ? "validating webhook may not return response.patch"
                       : "validating webhook may not return response.patchType";
    if (patches != (type != NULL))
        return patches ? "webhook returned response.patch but not response.patchType"
                       : "webhook returned response.patchType but not response.patch";
    return type && strcmp(json_or_empty_(type), "JSONPatch") != 0 ? "response.patchType is not JSONPatch"
                                                                  : NULL;
}

static int read_patch(struct verdict *out, const char *encoded, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    if (!base64_decode(&text, encoded))
        return invalid(err, "response.patch is not base64");
    json_auto_t *patch = text.len ? json_parse(text.data, text.len, NULL) : json_null();
    if (!json_is_array(patch) && !json_is_null(patch))
        return invalid(err, "response.patch is not a JSON patch");
    out->patch = json_array_size(patch) ? json_incref(patch) : NULL;
    return 0;
}

/* A no stays a no, however badly its reasons are given. */
static json_t *read_refusal(const char *name, const json_t *sent)
{
    json_t *status = NULL;
    struct err err;
    if (!json_is_object(sent) || decode_json(registry_message("io.k8s.apimachinery.pkg.apis.meta.v1.Status"),
                                             sent, &status, NULL, &err))
        status = json_pack("{s:{}}", "metadata");
    const char *why = json_str_or_empty(status, "message");
    int64_t code = json_int_or(0, status, "code");
    if (!*why)
        why = json_str_or_empty(status, "reason");
    json_object_set_new(status, "message",
                        json_sprintf("admission webhook \"%s\" denied the request%s%s", name,
                                     *why ? ": " : " without explanation", why));
    json_set_str(status, "kind", "Status");
    json_set_str(status, "apiVersion", "v1");
    json_set_str(status, "status", "Failure");
    json_set_int(status, "code", code >= 400 && code < 600 ? code : 400);
    return status;
}

static bool is_printable(const char *text, size_t len)
{
    for (size_t i = 0; i < len; i++)
        if ((unsigned char)text[i] < ' ' || text[i] == 0x7f)
            return false;
    return len > 0;
}

static json_t *read_warnings(const json_t *sent)
{
    json_t *warnings = json_array(), *warning;
    size_t i;
    json_array_foreach(sent, i, warning)
    {
        if (i < WARNINGS_MAX && is_printable(json_or_empty_(warning), json_string_length(warning)))
            json_array_append(warnings, warning);
    }
    return warnings;
}

int verdict_read(struct verdict *out, const struct verdict_source *source, const json_t *response,
                 struct err *err)
{
    const char *fault = find_fault(source, response);
    *out = (struct verdict){0};
    if (fault)
        return invalid(err, fault);
    out->annotations = json_object_get(response, "auditAnnotations");
    out->warnings = read_warnings(json_object_get(response, "warnings"));
    if (!json_bool_at(response, "allowed"))
        out->refusal = read_refusal(source->name, json_object_get(response, "status"));
    return source->mutating && !out->refusal ? read_patch(out, json_str_or_empty(response, "patch"), err) : 0;
}

void verdict_free(struct verdict *verdict)
{
    json_decref(verdict->refusal);
    json_decref(verdict->patch);
    json_decref(verdict->warnings);
}
