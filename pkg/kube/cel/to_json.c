/* Converts a value to JSON; see value_internal.h. */
#include "cel/value_internal.h"

#include "codec/base64.h"
#include "codec/json.h"

#include <math.h>

/* Lists can share their items, so a small value can stand for a huge document. */
struct conversion {
    struct cel_run *run;
    size_t size; /* at most that of the JSON text so far */
    struct err *err;
};

static json_t *refuse(const struct conversion *c, const char *why)
{
    err_set(c->err, ERR_INVALID, "the result cannot be converted to JSON: %s", why);
    return NULL;
}

static json_t *convert(struct conversion *c, struct cel_value value, unsigned depth);

static json_t *convert_container(struct conversion *c, struct cel_value value, unsigned depth)
{
    json_auto_t *out = value.kind == CEL_LIST ? json_array() : json_object();
    if (depth == JSON_DEPTH_MAX)
        return refuse(c, "it is nested too deeply");
    for (struct cel__cursor at = {.of = value}; cel__next(c->run, &at);) {
        if (value.kind == CEL_MAP && at.key.kind != CEL_STRING)
            return refuse(c, "the key of a map is not a string");
        c->size += value.kind == CEL_MAP ? at.key.len : 0;
        json_t *part = convert(c, at.value, depth + 1);
        if (!part)
            return NULL;
        if (value.kind == CEL_LIST)
            json_array_append_new(out, part);
        else
            json_object_setn_new_nocheck(out, at.key.text, at.key.len, part);
    }
    return json_incref(out);
}

static json_t *convert_bytes(struct cel_value bytes)
{
    buf_auto struct buf text = BUF_INIT;
    base64_encode(&text, bytes.text, bytes.len);
    return json_string(buf_str(&text));
}

static json_t *convert(struct conversion *c, struct cel_value value, unsigned depth)
{
    c->size += 2 + (cel__is_text(value.kind) ? value.len : 0);
    if (c->size > CEL_REQUEST_MAX)
        return refuse(c, "it is larger than a request may be");
    switch (value.kind) {
    case CEL_NULL:
        return json_null();
    case CEL_BOOL:
        return json_boolean(value.truth);
    case CEL_INT:
        return json_integer(value.integer);
    case CEL_UINT:
        return value.integer >= 0 ? json_integer(value.integer) : refuse(c, "an integer is too large");
    case CEL_DOUBLE:
        return isfinite(value.real) ? json_real(value.real) : refuse(c, "a number is not finite");
    case CEL_STRING:
        return json_stringn_nocheck(value.len ? value.text : "", value.len);
    case CEL_BYTES:
        return convert_bytes(value);
    case CEL_DURATION:
    case CEL_TIMESTAMP:
        return convert(c, cel__to_string(c->run, value), depth);
    case CEL_LIST:
    case CEL_MAP:
        return convert_container(c, value, depth);
    default:
        return refuse(c, cel__printf(c->run, "it has a value of type %s", cel__kind_name(value.kind)));
    }
}

json_t *cel__to_json(struct cel_run *run, struct cel_value value, struct err *err)
{
    return convert(&(struct conversion){.run = run, .err = err}, value, 0);
}
