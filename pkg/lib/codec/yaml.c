/* See yaml.h. Builds JSON values from the events of libyaml, with one recursive call per collection. */
#include "codec/yaml.h"

#include "base/mem.h"
#include "codec/json.h"
#include "codec/json_size.h"
#include "codec/utf8.h"
#include "codec/yaml_scalar.h"

#include <sodium.h>
#include <stdio.h>
#include <string.h>
#include <yaml.h>

#define TAG_PREFIX "tag:yaml.org,2002:"
#define PREFIX "error converting YAML to JSON: "

/* What aliases may add to one text. Honest documents stay far below; a "billion laughs" does not. */
#define ALIASED_VALUES_MAX 100000
#define ALIASED_TEXT_MAX ((size_t)8 << 20)
#define BYTES_PER_ITEM 32 /* a file that is larger than any request may have more list items */
#define TAG_LEN_MAX 1024  /* a %TAG directive repeats its prefix in each tag */

struct reader {
    yaml_parser_t parser;
    json_t *anchors;    /* name to value; null while the anchored value is being read */
    json_t *duplicates; /* NULL: nobody wants to hear of them */
    size_t aliased_values, aliased_text;
    size_t items, items_max; /* of the whole text: see JSON_ITEMS_MAX */
    unsigned depth;
    bool keeps_texts;
    struct err *err;
};

static json_t *read_value(struct reader *r, yaml_event_t *event);

static json_t *failed(struct reader *r, const yaml_event_t *event, const char *text)
{
    err_set(r->err, ERR_BAD_REQUEST, PREFIX "yaml: line %zu: %s", event->start_mark.line + 1, text);
    return NULL;
}

/* The library's own complaint, with the line that Go's port of it names. */
static int parser_failed(struct reader *r)
{
    const yaml_parser_t *p = &r->parser;
    const char *problem = p->problem ? p->problem : "unknown problem parsing YAML content";
    size_t line =
        p->problem_mark.line ? p->problem_mark.line + (p->error == YAML_SCANNER_ERROR) : p->context_mark.line;
    if (line)
        return err_set(r->err, ERR_BAD_REQUEST, PREFIX "yaml: line %zu: %s", line, problem);
    return err_set(r->err, ERR_BAD_REQUEST, PREFIX "yaml: %s", problem);
}

static int next_event(struct reader *r, yaml_event_t *event)
{
    return yaml_parser_parse(&r->parser, event) ? 0 : parser_failed(r);
}

static json_t *read_alias(struct reader *r, const yaml_event_t *event)
{
    const char *name = (const char *)event->data.alias.anchor;
    const json_t *value = json_object_get(r->anchors, name);
    char text[128];
    if (!value || json_is_false(value)) {
        snprintf(text, sizeof(text),
                 value ? "anchor '%.64s' value contains itself" : "unknown anchor '%.64s' referenced", name);
        err_set(r->err, ERR_BAD_REQUEST, PREFIX "yaml: %s", text);
        return NULL;
    }
    const json_t *anchored = json_array_get(value, 0);
    struct json_size size = json_size_of(anchored);
    r->aliased_values += size.values;
    r->aliased_text += size.text;
    if (r->aliased_values > ALIASED_VALUES_MAX || r->aliased_text > ALIASED_TEXT_MAX) {
        err_set(r->err, ERR_BAD_REQUEST, PREFIX "yaml: document contains excessive aliasing");
        return NULL;
    }
    if (r->depth - 1 + size.depth > JSON_DEPTH_MAX)
        return failed(r, event, "exceeded max depth");
    return json_deep_copy(anchored);
}

static json_t *text_of(const yaml_event_t *event)
{
    return json_stringn((const char *)event->data.scalar.value, event->data.scalar.length);
}

/* Go decodes it to bytes, and shows as text what is none. */
static json_t *binary_scalar(struct reader *r, const yaml_event_t *event)
{
    const char *text = (const char *)event->data.scalar.value;
    size_t len = event->data.scalar.length, got = 0;
    mem_auto char *bytes = mem_alloc(len + 1);
    if (sodium_base642bin((unsigned char *)bytes, len, text, len, "\r\n", &got, NULL,
                          sodium_base64_VARIANT_ORIGINAL))
        return failed(r, event, "!!binary value contains invalid base64 data");
    buf_auto struct buf out = BUF_INIT;
    utf8_append_mended(&out, bytes, got);
    return json_stringn(buf_str(&out), out.len);
}

static json_t *tagged_scalar(struct reader *r, const yaml_event_t *event, const char *tag, const char *text)
{
    static const struct {
        const char *tag;
        json_type types[2];
    } kinds[] = {
        {"int", {JSON_INTEGER, JSON_INTEGER}},
        {"float", {JSON_REAL, JSON_INTEGER}},
        {"bool", {JSON_TRUE, JSON_FALSE}},
        {"null", {JSON_NULL, JSON_NULL}},
    };
    bool known = strncmp(tag, TAG_PREFIX, strlen(TAG_PREFIX)) == 0;
    const char *name = known ? tag + strlen(TAG_PREFIX) : "";
    if (!strcmp(name, "binary"))
        return binary_scalar(r, event);
    for (size_t i = 0; i < sizeof(kinds) / sizeof(kinds[0]); i++) {
        if (strcmp(name, kinds[i].tag) != 0)
            continue;
        json_t *value = yaml__resolve(text);
        if (value && (json_typeof(value) == kinds[i].types[0] || json_typeof(value) == kinds[i].types[1]))
            return value;
        json_decref(value);
        char message[160];
        snprintf(message, sizeof(message), "cannot decode `%.64s` as a !!%s", text, name);
        return failed(r, event, message);
    }
    return text_of(event);
}

static json_t *read_scalar(struct reader *r, const yaml_event_t *event)
{
    const char *text = (const char *)event->data.scalar.value;
    const char *tag = (const char *)event->data.scalar.tag;
    json_t *value;
    if (tag && strcmp(tag, "!") != 0)
        value = tagged_scalar(r, event, tag, text);
    else if (!tag && event->data.scalar.plain_implicit)
        value = yaml__resolve(text);
    else
        value = text_of(event);
    if (r->keeps_texts && !tag && !json_is_null(value)) {
        json_decref(value);
        value = text_of(event);
    }
    if (!value && !(r->err && r->err->code))
        failed(r, event, "json: unsupported value");
    return value;
}

static json_t *read_sequence(struct reader *r)
{
    json_t *out = json_array();
    for (;;) {
        yaml_event_t event;
        if (next_event(r, &event) < 0)
            break;
        if (event.type == YAML_SEQUENCE_END_EVENT) {
            yaml_event_delete(&event);
            return out;
        }
        r->items += event.type == YAML_MAPPING_START_EVENT || event.type == YAML_SEQUENCE_START_EVENT;
        json_t *item =
            r->items > r->items_max ? failed(r, &event, JSON_ITEMS_EXCEEDED) : read_value(r, &event);
        yaml_event_delete(&event);
        if (!item)
            break;
        json_array_append_new(out, item);
    }
    json_decref(out);
    return NULL;
}

/* A key as text: YAML's keys may be numbers and booleans. */
static char *key_text(struct reader *r, const yaml_event_t *event, const json_t *key)
{
    if (json_has_nul(key)) {
        failed(r, event, "a key has the control character U+0000");
        return NULL;
    }
    if (json_is_string(key))
        return mem_strdup(json_string_value(key));
    if (json_is_boolean(key))
        return mem_strdup(json_is_true(key) ? "true" : "false");
    if (json_is_integer(key))
        return mem_printf("%lld", (long long)json_integer_value(key));
    if (json_is_real(key))
        return mem_printf("%g", json_real_value(key));
    failed(r, event, "unsupported map key");
    return NULL;
}

/* The value counts, whatever the key had. */
static int set_member(struct reader *r, json_t *object, const yaml_event_t *at, const char *name,
                      json_t *value)
{
    if (r->duplicates && !json_notes_full(r->duplicates) && json_object_get(object, name)) {
        buf_auto struct buf text = BUF_INIT;
        buf_printf(&text, "line %zu: key \"%s\" already set in map", at->start_mark.line + 1, name);
        json_note(r->duplicates, buf_str(&text), text.len);
    }
    return json_object_set(object, name, value);
}

static int merge_map(struct reader *r, const yaml_event_t *event, json_t *object, json_t *map)
{
    const char *name;
    json_t *value;
    json_object_foreach(map, name, value) if (set_member(r, object, event, name, value)) return -1;
    return 0;
}

/* What "<<" brings: a mapping, or a list of mappings of which the first wins. */
static int merge_into(struct reader *r, const yaml_event_t *event, json_t *object, json_t *value)
{
    size_t i;
    json_t *item;
    bool maps = json_is_object(value) || json_is_array(value);
    json_array_foreach(value, i, item) maps = maps && json_is_object(item);
    if (!maps) {
        failed(r, event, "map merge requires map or sequence of maps as the value");
        return -1;
    }
    if (json_is_object(value))
        return merge_map(r, event, object, value);
    for (i = json_array_size(value); i > 0; i--)
        if (merge_map(r, event, object, json_array_get(value, i - 1)))
            return -1;
    return 0;
}

/* The value behind a key, put into object, and its members behind "<<". */
static int read_member(struct reader *r, json_t *object, const yaml_event_t *key, bool merge,
                       const char *name)
{
    yaml_event_t event;
    if (next_event(r, &event) < 0)
        return -1;
    json_auto_t *value = read_value(r, &event);
    int rc = !value  ? -1
             : merge ? merge_into(r, key, object, value)
                     : set_member(r, object, &event, name, value);
    yaml_event_delete(&event);
    return rc;
}

static int read_entry(struct reader *r, json_t *object, yaml_event_t *event)
{
    json_auto_t *key = read_value(r, event);
    if (!key)
        return -1;
    mem_auto char *name = key_text(r, event, key);
    if (!name)
        return -1;
    bool merge =
        event->type == YAML_SCALAR_EVENT && event->data.scalar.plain_implicit && yaml__is_merge(name);
    return read_member(r, object, event, merge, name);
}

static json_t *read_mapping(struct reader *r)
{
    json_t *out = json_object();
    for (;;) {
        yaml_event_t event;
        if (next_event(r, &event) < 0)
            break;
        if (event.type == YAML_MAPPING_END_EVENT) {
            yaml_event_delete(&event);
            return out;
        }
        int rc = read_entry(r, out, &event);
        yaml_event_delete(&event);
        if (rc < 0)
            break;
    }
    json_decref(out);
    return NULL;
}

static const char *anchor_of(const yaml_event_t *event)
{
    switch (event->type) {
    case YAML_SCALAR_EVENT:
        return (const char *)event->data.scalar.anchor;
    case YAML_SEQUENCE_START_EVENT:
        return (const char *)event->data.sequence_start.anchor;
    case YAML_MAPPING_START_EVENT:
        return (const char *)event->data.mapping_start.anchor;
    default:
        return NULL;
    }
}

static bool has_long_tag(const yaml_event_t *event)
{
    const yaml_char_t *tag = event->type == YAML_SCALAR_EVENT           ? event->data.scalar.tag
                             : event->type == YAML_SEQUENCE_START_EVENT ? event->data.sequence_start.tag
                             : event->type == YAML_MAPPING_START_EVENT  ? event->data.mapping_start.tag
                                                                        : NULL;
    return tag && strlen((const char *)tag) > TAG_LEN_MAX;
}

/* Reads the value that event begins. The anchors map holds false while the value is incomplete, then a list
 * of the one value, so that an anchored null or false is told apart from that. */
static json_t *read_value(struct reader *r, yaml_event_t *event)
{
    const char *anchor = anchor_of(event);
    json_t *value = NULL;
    if (r->depth >= JSON_DEPTH_MAX)
        return failed(r, event, "exceeded max depth");
    if (has_long_tag(event))
        return failed(r, event, "a tag is too long");
    if (anchor)
        json_object_set_new(r->anchors, anchor, json_false());
    r->depth++;
    if (event->type == YAML_ALIAS_EVENT)
        value = read_alias(r, event);
    else if (event->type == YAML_SCALAR_EVENT)
        value = read_scalar(r, event);
    else if (event->type == YAML_SEQUENCE_START_EVENT)
        value = read_sequence(r);
    else if (event->type == YAML_MAPPING_START_EVENT)
        value = read_mapping(r);
    else
        failed(r, event, "did not find expected node content");
    r->depth--;
    if (value && anchor)
        json_object_set_new(r->anchors, anchor, json_pack("[O]", value));
    return value;
}

/* The next document: 1 with *out, 0 at the end of the text, negative on error. */
static int read_document(struct reader *r, json_t **out)
{
    for (;;) {
        yaml_event_t event;
        if (next_event(r, &event) < 0)
            return -1;
        yaml_event_type_t type = event.type;
        bool boundary = type == YAML_STREAM_START_EVENT || type == YAML_DOCUMENT_START_EVENT ||
                        type == YAML_DOCUMENT_END_EVENT;
        if (type == YAML_DOCUMENT_START_EVENT)
            json_object_clear(r->anchors);
        if (!boundary && type != YAML_STREAM_END_EVENT && type != YAML_NO_EVENT)
            *out = read_value(r, &event);
        yaml_event_delete(&event);
        if (type == YAML_STREAM_END_EVENT || type == YAML_NO_EVENT)
            return 0;
        if (!boundary)
            return *out ? 1 : -1;
    }
}

enum reading { FIRST, FIRST_AS_TEXTS, ALL };

static json_t *parse(const void *text, size_t len, enum reading how, json_t *duplicates, struct err *err)
{
    struct err local = {0};
    bool all = how == ALL;
    size_t items_max = len / BYTES_PER_ITEM > JSON_ITEMS_MAX ? len / BYTES_PER_ITEM : JSON_ITEMS_MAX;
    struct reader r = {.err = &local,
                       .duplicates = duplicates,
                       .items_max = items_max,
                       .keeps_texts = how == FIRST_AS_TEXTS};
    json_t *documents = json_array(), *document = NULL;
    if (!yaml_parser_initialize(&r.parser))
        abort();
    r.anchors = json_object();
    yaml_parser_set_input_string(&r.parser, len ? text : (const unsigned char *)"", len);
    int rc;
    while ((rc = read_document(&r, &document)) > 0) {
        if (!json_is_null(document) || !all)
            json_array_append(documents, document);
        json_decref(document);
        if (!all)
            break;
    }
    yaml_parser_delete(&r.parser);
    json_decref(r.anchors);
    if (rc >= 0)
        return documents;
    json_decref(documents);
    err_set(err, local.code, "%s", local.message);
    return NULL;
}

json_t *yaml_parse(const void *text, size_t len, struct err *err)
{
    return yaml_parse_reporting(text, len, NULL, err);
}

/* Programs send JSON, which our own reader takes ten times as fast. Both read it alike where it is one line
 * of printable ASCII without surrogates. NULL: it is something else, or has duplicates. */
static json_t *parse_as_json(const char *text, size_t len)
{
    if (!len || *text != '{')
        return NULL;
    len -= text[len - 1] == '\n';
    for (size_t i = 0; i < len; i++)
        if ((unsigned char)text[i] < ' ' || (unsigned char)text[i] > '~')
            return NULL;
    if (memmem(text, len, "\\ud", 3) || memmem(text, len, "\\uD", 3))
        return NULL;
    return json_parse_reporting(text, len, NULL, NULL);
}

/* Takes the documents, which may be NULL. */
static json_t *first_of(json_t *documents)
{
    json_auto_t *owned = documents;
    return json_array_size(owned) ? json_incref(json_array_get(owned, 0)) : owned ? json_null() : NULL;
}

json_t *yaml_parse_reporting(const void *text, size_t len, json_t *duplicates, struct err *err)
{
    return parse_as_json(text, len) ?: first_of(parse(text, len, FIRST, duplicates, err));
}

json_t *yaml_parse_texts(const void *text, size_t len, json_t *duplicates, struct err *err)
{
    return first_of(parse(text, len, FIRST_AS_TEXTS, duplicates, err));
}

json_t *yaml_parse_all(const void *text, size_t len, struct err *err)
{
    return parse(text, len, ALL, NULL, err);
}
