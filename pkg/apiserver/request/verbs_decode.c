/*
 * Decodes a request body into an object: by content type, then by the schema. The error messages are
 * kube-apiserver's, since clients and people match on them.
 */
#include "request/verbs.h"

#include "base/hex.h"
#include "codec/yaml.h"
#include "kind/form.h"
#include "object/encoding/decode.h"
#include "object/registry.h"

#include <stdio.h>

#define MEDIA_JSON "application/json"
#define MEDIA_YAML "application/yaml"

bool content_is(const struct api_call *call, const char *type)
{
    return call->request->content_type && !strcasecmp(call->request->content_type, type);
}

static bool content_json(const struct api_call *call)
{
    const char *type = call->request->content_type;
    return !type || !*type || !strcasecmp(type, MEDIA_JSON);
}

static bool content_yaml(const struct api_call *call)
{
    return content_is(call, MEDIA_YAML) || content_is(call, "application/x-yaml") ||
           content_is(call, "text/yaml");
}

static int unknown_format(struct api_call *call, bool in_protobuf)
{
    return err_set(&call->err, ERR_MEDIA_TYPE,
                   "the body of the request was in an unknown format - accepted media types include: "
                   "application/json, application/yaml%s",
                   in_protobuf ? ", " PROTOBUF_MEDIA_TYPE : "");
}

/* The beginning of a body that is nothing known, for the message. */
static void summarize(char *out, size_t size, const uint8_t *body, size_t len)
{
    enum { shown_max = 30 };
    size_t shown = len < shown_max ? len : shown_max;
    const char *more = len > shown_max ? " ..." : "";
    if (!len) {
        snprintf(out, size, "<empty>");
    } else if (body[0] == '{') {
        snprintf(out, size, "%.*s%s", (int)shown, (const char *)body, more);
    } else {
        char hex[2 * shown_max + 1];
        hex_encode(hex, body, shown);
        snprintf(out, size, "%s%s", hex, more);
    }
}

/* The body was no object at all. Puts the standard words around the decoder's, which for JSON looks for the
 * type first. */
static int unrecognized(struct api_call *call, const struct call_shape *expected)
{
    char inner[ERR_MESSAGE_MAX];
    snprintf(inner, sizeof(inner), "%s", call->err.message);
    char summary[128];
    summarize(summary, sizeof(summary), call->request->body, call->request->body_len);
    return err_set(&call->err, ERR_BAD_REQUEST,
                   "the object provided is unrecognized (must be of type %s): %s%s (%s)", expected->kind,
                   content_json(call) ? "couldn't get version/kind; json parse error: " : "", inner, summary);
}

/* `Deployment in version "v1" cannot be handled as a Pod: why`. */
static int cannot_handle(struct api_call *call, const struct call_shape *expected, const char *version,
                         const char *kind, const char *why)
{
    return err_set(&call->err, ERR_BAD_REQUEST, "%s in version \"%s\" cannot be handled as a %s: %s", kind,
                   version, expected->kind, why);
}

static void format_api_version(char *out, size_t size, const char *group, const char *version)
{
    if (*group)
        snprintf(out, size, "%s/%s", group, version);
    else
        snprintf(out, size, "%s", version);
}

/* "core" types are internal.Pod in the words of a failed conversion. */
static int wrong_kind(struct api_call *call, const struct call_shape *expected, const char *group,
                      const char *version, const char *kind)
{
    char why[512];
    if (kind_set_by_kind(call->kinds, group, version, kind)) {
        snprintf(why, sizeof(why), "converting (%s.%s) to (%s.%s): unknown conversion", version, kind,
                 *expected->group ? expected->group : "core", expected->kind);
    } else {
        char api_version[256];
        format_api_version(api_version, sizeof(api_version), group, version);
        snprintf(why, sizeof(why),
                 "no kind \"%s\" is registered for version \"%s\" in scheme "
                 "\"pkg/api/legacyscheme/scheme.go:30\"",
                 kind, api_version);
    }
    return cannot_handle(call, expected, version, kind, why);
}

/* What clients of older releases send in another version, and is the same. */
static bool is_older(const char *api_version, const char *kind)
{
    static const struct {
        const char *api_version, *kind;
    } older[] = {{"policy/v1beta1", "Eviction"}};
    for (size_t i = 0; i < sizeof(older) / sizeof(*older); i++)
        if (!strcmp(older[i].api_version, api_version) && !strcmp(older[i].kind, kind))
            return true;
    return false;
}

/* Compares kind and apiVersion in the data (either may be empty: then it is taken as expected). */
static int check_type(struct api_call *call, const struct call_shape *expected, const char *api_version,
                      const char *kind)
{
    const char *slash = strchr(api_version, '/');
    char group[256] = "";
    if (slash)
        snprintf(group, sizeof(group), "%.*s", (int)(slash - api_version), api_version);
    const char *version = slash ? slash + 1 : api_version;
    if (*kind && strcmp(kind, expected->kind) != 0)
        return wrong_kind(call, expected, *api_version ? group : expected->group,
                          *api_version ? version : expected->version, kind);
    if (!*api_version || expected->any_version)
        return 0;
    char wanted[256];
    format_api_version(wanted, sizeof(wanted), expected->group, expected->version);
    if (!strcmp(wanted, api_version) || is_older(api_version, expected->kind))
        return 0;
    if (kind_set_by_kind(call->kinds, group, version, expected->kind))
        return err_set(&call->err, ERR_BAD_REQUEST,
                       "the API version in the data (%s) does not match the expected API version (%s)",
                       api_version, wanted);
    return wrong_kind(call, expected, group, version, expected->kind);
}

/* "yaml: unmarshal errors:" and a line for each. */
static void put_yaml_errors(struct buf *out, const json_t *duplicates)
{
    size_t i;
    json_t *duplicate;
    buf_puts(out, "yaml: unmarshal errors:");
    json_array_foreach(duplicates, i, duplicate) buf_printf(out, "\n  %s", json_or_empty_(duplicate));
}

/* Unknown and duplicate fields: refused, told, or forgotten. */
static int judge_unknown(struct api_call *call, const json_t *unknown, struct err *err)
{
    size_t count = json_array_size(unknown);
    if (!count || call->request->field_validation == API_FIELDS_IGNORE)
        return 0;
    if (call->request->field_validation == API_FIELDS_WARN) {
        for (size_t i = 0; i < count; i++)
            call_warn(call, "%s", json_string_value(json_array_get(unknown, i)));
        return 0;
    }
    buf_auto struct buf text = BUF_INIT;
    for (size_t i = 0; i < count; i++)
        buf_printf(&text, "%s%s", i ? ", " : "", json_string_value(json_array_get(unknown, i)));
    return err_set(err, ERR_BAD_REQUEST, "strict decoding error: %s", buf_str(&text));
}

/* All findings as upstream lists them: those of YAML come first, as one when it is an error, and those of a
 * patch before what is wrong with its result. */
static json_t *join_findings(const struct api_call *call, json_t *unknown, json_t *duplicates)
{
    json_t *all = json_array();
    bool yaml = content_yaml(call), first = yaml || call->patch_faults;
    if (yaml && json_array_size(duplicates) && call->request->field_validation == API_FIELDS_STRICT) {
        buf_auto struct buf text = BUF_INIT;
        put_yaml_errors(&text, duplicates);
        json_array_append_new(all, json_stringn(buf_str(&text), text.len));
    } else if (first) {
        json_array_extend(all, duplicates);
    }
    json_array_extend(all, unknown);
    if (!first)
        json_array_extend(all, duplicates);
    return all;
}

/* duplicates (may be NULL) are what the text had twice. */
static int coerce(struct api_call *call, const struct call_shape *expected, const json_t *value,
                  json_t *duplicates, json_t **out)
{
    json_auto_t *unknown = call->request->field_validation == API_FIELDS_IGNORE ? NULL : json_array();
    int rc = content_is(call, PATCH_STRATEGIC)
                 ? decode_merged(expected->message, value, out, unknown, &call->err)
                 : decode_json(expected->message, value, out, unknown, &call->err);
    if (!rc) {
        json_auto_t *findings = unknown ? join_findings(call, unknown, duplicates) : NULL;
        rc = judge_unknown(call, findings, &call->err);
        if (rc) {
            json_decref(*out);
            *out = NULL;
        }
    }
    return rc;
}

static void set_type(json_t *object, const struct call_shape *expected)
{
    char api_version[256];
    format_api_version(api_version, sizeof(api_version), expected->group, expected->version);
    if (strcmp(json_str_or_empty(object, "kind"), expected->kind) != 0)
        json_set_str(object, "kind", expected->kind);
    if (strcmp(json_str_or_empty(object, "apiVersion"), api_version) != 0)
        json_set_str(object, "apiVersion", api_version);
}

static int decode_value(struct api_call *call, const struct call_shape *expected, const json_t *value,
                        json_t *duplicates, json_t **out)
{
    if (!json_is_object(value)) {
        err_set(&call->err, ERR_BAD_REQUEST,
                "json: cannot unmarshal %s into Go value of type struct { APIVersion string "
                "\"json:\\\"apiVersion,omitempty\\\"\"; Kind string \"json:\\\"kind,omitempty\\\"\" }",
                json_is_array(value)    ? "array"
                : json_is_string(value) ? "string"
                                        : "value");
        return unrecognized(call, expected);
    }
    const char *kind = json_str_or_empty(value, "kind");
    int rc = check_type(call, expected, json_str_or_empty(value, "apiVersion"), kind);
    if (rc)
        return rc;
    rc = coerce(call, expected, value, duplicates, out);
    if (rc) {
        char inner[ERR_MESSAGE_MAX];
        snprintf(inner, sizeof(inner), "%s", call->err.message);
        return cannot_handle(call, expected, expected->version, expected->kind, inner);
    }
    set_type(*out, expected);
    return 0;
}

static int decode_protobuf(struct api_call *call, const struct call_shape *expected, json_t **out)
{
    char api_version[256], kind[256];
    const uint8_t *raw = NULL;
    size_t raw_len = 0;
    int rc = protobuf_open(call->request->body, call->request->body_len, api_version, sizeof(api_version),
                           kind, sizeof(kind), &raw, &raw_len, &call->err);
    if (rc)
        return unrecognized(call, expected);
    rc = check_type(call, expected, api_version, kind);
    if (rc)
        return rc;
    rc = protobuf_decode(expected->message, raw, raw_len, out, &call->err);
    if (rc) {
        char inner[ERR_MESSAGE_MAX];
        snprintf(inner, sizeof(inner), "%s", call->err.message);
        return cannot_handle(call, expected, expected->version, expected->kind, inner);
    }
    set_type(*out, expected);
    return 0;
}

/* The body as a value, whatever text format it is in. Duplicate members are told in duplicates. */
static json_t *parse_text(struct api_call *call, bool yaml, json_t *duplicates)
{
    const struct api_request *request = call->request;
    if (yaml)
        return yaml_parse_reporting(request->body, request->body_len, duplicates, &call->err);
    return json_parse_reporting(request->body ? request->body : "", request->body_len, duplicates,
                                &call->err);
}

static int decode_text(struct api_call *call, const struct call_shape *expected, json_t **out)
{
    json_auto_t *duplicates = json_array();
    json_auto_t *value = parse_text(call, content_yaml(call), duplicates);
    return value ? decode_value(call, expected, value, duplicates, out) : unrecognized(call, expected);
}

static int decode_body(struct api_call *call, const struct call_shape *expected, json_t **out)
{
    *out = NULL;
    if (!expected->message)
        return err_set(&call->err, ERR_INTERNAL, "no schema for %s", expected->kind);
    if (call->request->body_value)
        return decode_value(call, expected, call->request->body_value, NULL, out);
    bool in_protobuf = schema_in_protobuf(expected->message);
    if (in_protobuf && content_is(call, PROTOBUF_MEDIA_TYPE))
        return decode_protobuf(call, expected, out);
    if (!content_json(call) && !content_yaml(call))
        return unknown_format(call, in_protobuf);
    return decode_text(call, expected, out);
}

struct call_shape call_shape_of(const struct schema_kind *kind)
{
    return (struct call_shape){kind->message, kind->group, kind->version, kind->kind, false};
}

int call_decode_object(struct api_call *call, json_t **out)
{
    struct call_shape shape = call_shape_of(call_form(call));
    int rc = decode_body(call, &shape, out);
    if (!rc)
        form_store(call_form(call), out);
    return rc;
}

/* Options and the like are used up at once, text by text. */
static int check_texts(struct api_call *call, const json_t *value)
{
    struct field_errors errors = {0};
    validate_texts(NULL, value, NULL, &errors);
    int rc = errors.count ? err_set(&call->err, ERR_BAD_REQUEST, "%s: %s", errors.items[0].field,
                                    errors.items[0].message)
                          : 0;
    field_errors_free(&errors);
    return rc;
}

int call_decode_message(struct api_call *call, const char *message, const char *group, const char *version,
                        const char *kind, json_t **out)
{
    struct call_shape shape = {registry_message(message), group, version, kind, !*version};
    int rc = decode_body(call, &shape, out);
    if (!rc)
        rc = check_texts(call, *out);
    if (rc) {
        json_decref(*out);
        *out = NULL;
    }
    return rc;
}

/* Keys that an applied document has twice. */
static int judge_applied(struct api_call *call, const json_t *duplicates)
{
    if (call->request->field_validation != API_FIELDS_STRICT || !json_array_size(duplicates))
        return judge_unknown(call, duplicates, &call->err);
    buf_auto struct buf text = BUF_INIT;
    put_yaml_errors(&text, duplicates);
    return err_set(&call->err, ERR_BAD_REQUEST,
                   "error strict decoding YAML: error converting YAML to JSON: %s", buf_str(&text));
}

int call_decode_value(struct api_call *call, json_t **out)
{
    if (call->request->body_value) {
        *out = json_incref((json_t *)call->request->body_value);
        return 0;
    }
    bool yaml = content_is(call, PATCH_APPLY);
    json_auto_t *duplicates = json_array();
    *out = parse_text(call, yaml, duplicates);
    if (*out) {
        int rc = yaml ? judge_applied(call, duplicates) : 0;
        json_decref(call->patch_faults); /* of a try before */
        call->patch_faults = yaml ? NULL : json_incref(duplicates);
        if (rc) {
            json_decref(*out);
            *out = NULL;
        }
        return rc;
    }
    char inner[ERR_MESSAGE_MAX];
    snprintf(inner, sizeof(inner), "%s", call->err.message);
    return err_set(&call->err, ERR_BAD_REQUEST, yaml ? "error decoding YAML: %s" : "error decoding patch: %s",
                   inner);
}

static bool deeper_than(const json_t *value, int levels)
{
    const char *key;
    json_t *member;
    size_t i;
    if (!json_is_object(value) && !json_is_array(value))
        return false;
    if (levels == 0)
        return true;
    json_object_foreach((json_t *)value, key, member) if (deeper_than(member, levels - 1)) return true;
    json_array_foreach(value, i, member) if (deeper_than(member, levels - 1)) return true;
    return false;
}

int call_coerce(struct api_call *call, const struct call_shape *shape, const json_t *value, json_t **out)
{
    /* One patch after the other could build what no reader would parse. */
    if (deeper_than(value, JSON_DEPTH_MAX))
        return err_set(&call->err, ERR_BAD_REQUEST, "exceeded max depth");
    int rc =
        check_type(call, shape, json_str_or_empty(value, "apiVersion"), json_str_or_empty(value, "kind"));
    if (!rc)
        rc = coerce(call, shape, value, call->patch_faults, out);
    if (!rc)
        set_type(*out, shape);
    return rc;
}

int call_check_identity(struct api_call *call, json_t *object, bool create)
{
    const struct api_request *request = call->request;
    json_t *metadata = json_object_ensure(object, "metadata");
    const char *name = json_str_or_empty(metadata, "name");
    if (!create && strcmp(name, request->name) != 0) {
        if (*name)
            return err_set(&call->err, ERR_BAD_REQUEST,
                           "the name of the object (%s) does not match the name on the URL (%s)", name,
                           request->name);
        return err_set(&call->err, ERR_BAD_REQUEST,
                       "the name of the object (%s based on URL) was undeterminable: "
                       "name must be provided",
                       request->name);
    }
    const char *namespace = json_str_or_empty(metadata, "namespace");
    if (!call->kind->namespaced) {
        json_object_del(metadata, "namespace");
        return 0;
    }
    if (!*request->namespace)
        return err_set(&call->err, ERR_BAD_REQUEST, "an empty namespace may not be set during creation");
    if (*namespace && strcmp(namespace, request->namespace) != 0)
        return err_set(
            &call->err, ERR_BAD_REQUEST,
            "the namespace of the provided object does not match the namespace sent on the request");
    if (!*namespace)
        json_set_str(metadata, "namespace", request->namespace);
    return 0;
}
