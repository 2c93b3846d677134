/* See represent.h. */
#include "http/represent.h"

#include "codec/json.h"
#include "codec/yaml.h"
#include "kind/form.h"
#include "kind/table.h"
#include "object/decode.h"
#include "object/registry.h"

#include <assert.h>
#include <stdio.h>
#include <string.h>

#define API_VERSION_MAX 256

const char *represent_content_type(const struct represent *represent)
{
    switch (represent->form.media) {
    case NEGOTIATE_YAML:
        return "application/yaml";
    case NEGOTIATE_PROTOBUF:
        return PROTOBUF_MEDIA_TYPE;
    default:
        return "application/json";
    }
}

const char *represent_watch_content_type(const struct represent *represent)
{
    return represent->form.media == NEGOTIATE_PROTOBUF ? PROTOBUF_MEDIA_TYPE ";stream=watch"
                                                       : "application/json";
}

bool represent_is_plain(const struct represent *represent)
{
    return represent->form.media == NEGOTIATE_JSON && represent->form.as == NEGOTIATE_OBJECT &&
           !(represent->kind && represent->kind->stored);
}

/* The object in the form of the kind that was asked for: a new reference. */
static json_t *shown(const struct represent *represent, json_t *object)
{
    return represent->kind ? form_show(represent->kind, object) : json_incref(object);
}

static const char *meta_version(const struct represent *represent)
{
    return represent->form.v1beta1 ? "meta.k8s.io/v1beta1" : "meta.k8s.io/v1";
}

/* ---- forms as values ---- */

static json_t *partial_of(const struct represent *represent, const json_t *object)
{
    json_t *out = json_object();
    json_set_str(out, "kind", "PartialObjectMetadata");
    json_set_str(out, "apiVersion", meta_version(represent));
    json_t *metadata = json_at(object, "metadata");
    json_object_set(out, "metadata", metadata ? metadata : json_null());
    return out;
}

static json_t *row_of(const struct represent *represent, json_t *object)
{
    json_t *row = json_object();
    json_object_set_new(row, "cells", table_cells(represent->kind, object, represent->now_us));
    if (strcmp(represent->include_object, "Object") == 0)
        json_object_set_new(row, "object", shown(represent, object));
    else if (strcmp(represent->include_object, "None") != 0)
        json_object_set_new(row, "object", partial_of(represent, object));
    else
        json_object_set_new(row, "object", json_null());
    return row;
}

static json_t *table_new(const struct represent *represent, bool with_columns)
{
    json_t *table = json_object();
    json_set_str(table, "kind", "Table");
    json_set_str(table, "apiVersion", meta_version(represent));
    json_object_set_new(table, "metadata", json_object());
    json_object_set_new(table, "columnDefinitions",
                        with_columns ? table_columns(represent->kind) : json_array());
    return table;
}

static json_t *table_of(const struct represent *represent, json_t *object, bool with_columns)
{
    json_t *table = table_new(represent, with_columns);
    const char *rv = json_str(object, "metadata", "resourceVersion");
    if (rv)
        json_set_str(json_at(table, "metadata"), "resourceVersion", rv);
    json_t *rows = json_array();
    json_t *items =
        represent->kind->virtual_ ? json_object_get(object, "items") : NULL; /* such lists come whole */
    for (size_t i = 0; i < (items ? json_array_size(items) : 1); i++)
        json_array_append_new(rows, row_of(represent, items ? json_array_get(items, i) : object));
    json_object_set_new(table, "rows", rows);
    return table;
}

static bool is_status(const json_t *object)
{
    return strcmp(json_str_or_empty(object, "kind"), "Status") == 0 &&
           strcmp(json_str_or_empty(object, "apiVersion"), "v1") == 0;
}

/* What the form makes of an object: a new reference. */
static json_t *form_of(const struct represent *represent, json_t *object, bool with_columns)
{
    if (!is_status(object) && represent->form.as == NEGOTIATE_TABLE && represent->kind)
        return table_of(represent, object, with_columns);
    if (!is_status(object) && represent->form.as == NEGOTIATE_PARTIAL)
        return partial_of(represent, object);
    return shown(represent, object);
}

/* ---- protobuf ---- */

static const struct schema_message *message_of(const struct represent *represent, const char *api_version,
                                               const char *kind)
{
    const struct kind_set *kinds = represent->kinds ? represent->kinds : kind_set_built_in();
    char group[API_VERSION_MAX] = "";
    const char *version = api_version;
    const char *slash = strchr(api_version, '/');
    if (slash) {
        snprintf(group, sizeof(group), "%.*s", (int)(slash - api_version), api_version);
        version = slash + 1;
    }
    const struct schema_message *message = kind_set_message_by_kind(kinds, group, version, kind);
    if (message)
        return message;
    /* Status, Table, PartialObjectMetadata, APIResourceList, … go by any group version. */
    char name[API_VERSION_MAX];
    snprintf(name, sizeof(name), "io.k8s.apimachinery.pkg.apis.meta.v1.%s", kind);
    return registry_message(name);
}

/* False when the type has no protobuf form. */
static bool put_protobuf(struct buf *out, const struct represent *represent, const json_t *value)
{
    const char *api_version = json_str_or_empty(value, "apiVersion");
    const char *kind = json_str_or_empty(value, "kind");
    const struct schema_message *message = message_of(represent, api_version, kind);
    if (!message)
        return false;
    buf_auto struct buf raw = BUF_INIT;
    protobuf_encode(&raw, message, value);
    protobuf_seal(out, api_version, kind, raw.data, raw.len);
    return true;
}

/* ---- one object ---- */

void represent_object(struct buf *out, const struct represent *represent, const char *json, size_t len)
{
    if (represent_is_plain(represent)) {
        buf_append(out, json, len);
        return;
    }
    json_auto_t *object = json_parse_stored(json, len, NULL);
    assert(object); /* the verbs write it */
    json_auto_t *value = form_of(represent, object, true);
    if (represent->form.media == NEGOTIATE_YAML)
        yaml_dump(out, value);
    else if (represent->form.media != NEGOTIATE_PROTOBUF || !put_protobuf(out, represent, value))
        json_dump_buf(out, value);
}

/* ---- lists ---- */

/* The apiVersion and kind of the whole. */
static void list_names(const struct represent *represent, char *api_version, size_t size, const char **kind)
{
    *kind = represent->kind->list_kind;
    registry_api_version(api_version, size, represent->kind);
    if (represent->form.as == NEGOTIATE_OBJECT)
        return;
    snprintf(api_version, size, "%s", meta_version(represent));
    *kind = represent->form.as == NEGOTIATE_TABLE ? "Table" : "PartialObjectMetadataList";
}

static const char *items_name(const struct represent *represent)
{
    return represent->form.as == NEGOTIATE_TABLE ? "rows" : "items";
}

/* The members before the items, which are sorted in YAML. */
static void head_yaml(struct buf *out, const struct represent *represent, const char *api_version)
{
    json_auto_t *head = json_object();
    json_set_str(head, "apiVersion", api_version);
    if (represent->form.as == NEGOTIATE_TABLE)
        json_object_set_new(head, "columnDefinitions", table_columns(represent->kind));
    yaml_dump(out, head);
}

static void head_json(struct buf *out, const struct represent *represent, const char *api_version,
                      const char *kind)
{
    buf_printf(out, "{\"kind\":\"%s\",\"apiVersion\":\"%s\",", kind, api_version);
    if (represent->form.as == NEGOTIATE_TABLE) {
        json_auto_t *columns = table_columns(represent->kind);
        buf_puts(out, "\"columnDefinitions\":");
        json_dump_buf(out, columns);
        buf_putc(out, ',');
    }
    buf_printf(out, "\"%s\":[", items_name(represent));
}

void represent_list_head(struct buf *out, struct represent_list *list, const struct represent *represent)
{
    char api_version[API_VERSION_MAX];
    const char *kind;
    *list = (struct represent_list){.represent = represent};
    list_names(represent, api_version, sizeof(api_version), &kind);
    if (represent->form.media == NEGOTIATE_YAML)
        head_yaml(out, represent, api_version);
    else if (represent->form.media == NEGOTIATE_JSON)
        head_json(out, represent, api_version, kind);
}

static json_t *item_of(const struct represent *represent, json_t *object)
{
    switch (represent->form.as) {
    case NEGOTIATE_TABLE:
        return row_of(represent, object);
    case NEGOTIATE_PARTIAL_LIST:
    case NEGOTIATE_PARTIAL:
        return partial_of(represent, object);
    default:
        return shown(represent, object);
    }
}

static void item_protobuf(struct buf *out, const struct represent *represent, const json_t *item)
{
    const struct schema_message *message =
        represent->form.as == NEGOTIATE_OBJECT
            ? represent->kind->message
            : message_of(represent, "meta.k8s.io/v1", "PartialObjectMetadata");
    buf_auto struct buf raw = BUF_INIT;
    protobuf_encode(&raw, message, item);
    protobuf_put_message(out, 2, raw.data, raw.len);
}

/* One item as a list of its own, without the name of the list but for the first. */
static void item_yaml(struct buf *out, const struct represent *represent, bool first, json_t *item)
{
    json_auto_t *alone = json_pack("{s:[O]}", items_name(represent), item);
    buf_auto struct buf text = BUF_INIT;
    yaml_dump(&text, alone);
    size_t name = first ? 0 : strlen(items_name(represent)) + 2;
    buf_append(out, text.data + name, text.len - name);
}

void represent_list_item(struct buf *out, struct represent_list *list, const char *json, size_t len)
{
    const struct represent *represent = list->represent;
    bool first = !list->any;
    list->any = true;
    if (represent->form.media == NEGOTIATE_JSON && !first)
        buf_putc(out, ',');
    if (represent_is_plain(represent)) {
        buf_append(out, json, len);
        return;
    }
    json_auto_t *object = json_parse_stored(json, len, NULL);
    assert(object);
    json_auto_t *item = item_of(represent, object);
    if (represent->form.media == NEGOTIATE_JSON)
        json_dump_buf(out, item);
    else if (represent->form.media == NEGOTIATE_YAML)
        item_yaml(out, represent, first, item);
    else
        item_protobuf(out, represent, item);
}

static json_t *list_metadata(const struct represent_list_end *end)
{
    char digits[24];
    json_t *metadata = json_object();
    snprintf(digits, sizeof(digits), "%llu", (unsigned long long)end->rv);
    json_set_str(metadata, "resourceVersion", digits);
    if (*end->continue_token) {
        json_set_str(metadata, "continue", end->continue_token);
        if (end->remaining >= 0)
            json_set_int(metadata, "remainingItemCount", end->remaining);
    }
    return metadata;
}

static void tail_yaml(struct buf *out, const struct represent_list *list, json_t *metadata)
{
    char api_version[API_VERSION_MAX];
    const char *kind;
    list_names(list->represent, api_version, sizeof(api_version), &kind);
    if (!list->any)
        buf_printf(out, "%s: []\n", items_name(list->represent));
    json_auto_t *tail = json_pack("{s:s, s:O}", "kind", kind, "metadata", metadata);
    yaml_dump(out, tail);
}

void represent_list_tail(struct buf *out, struct represent_list *list, const struct represent_list_end *end)
{
    json_auto_t *metadata = list_metadata(end);
    switch (list->represent->form.media) {
    case NEGOTIATE_YAML:
        tail_yaml(out, list, metadata);
        break;
    case NEGOTIATE_PROTOBUF:
        protobuf_seal_end(out);
        break;
    default:
        buf_puts(out, "],\"metadata\":");
        json_dump_buf(out, metadata);
        buf_puts(out, "}\n");
    }
}

bool represent_list_measured(const struct represent *represent)
{
    return represent->form.media == NEGOTIATE_PROTOBUF;
}

void represent_list_measured_head(struct buf *out, const struct represent *represent,
                                  const struct represent_list_end *end, size_t items_len)
{
    char api_version[API_VERSION_MAX];
    const char *kind;
    json_auto_t *metadata = list_metadata(end);
    buf_auto struct buf raw = BUF_INIT, field = BUF_INIT;
    list_names(represent, api_version, sizeof(api_version), &kind);
    protobuf_encode(&raw, registry_message("io.k8s.apimachinery.pkg.apis.meta.v1.ListMeta"), metadata);
    protobuf_put_message(&field, 1, raw.data, raw.len);
    protobuf_seal_begin(out, api_version, kind, field.len + items_len);
    buf_append(out, field.data, field.len);
}

/* ---- watch events ---- */

/* Four bytes of length, then a bare WatchEvent {type = 1, object = 2 {raw = 1}} whose raw bytes are the
 * object in the envelope. */
static void event_protobuf(struct buf *out, const struct represent *represent, const char *type,
                           const json_t *value)
{
    buf_auto struct buf object = BUF_INIT;
    buf_auto struct buf extension = BUF_INIT;
    buf_auto struct buf event = BUF_INIT;
    put_protobuf(&object, represent, value);
    protobuf_put_message(&extension, 1, object.data, object.len);
    protobuf_put_message(&event, 1, type, strlen(type));
    protobuf_put_message(&event, 2, extension.data, extension.len);
    const char length[4] = {(char)(event.len >> 24), (char)(event.len >> 16), (char)(event.len >> 8),
                            (char)event.len};
    buf_append(out, length, sizeof(length));
    buf_append(out, event.data, event.len);
}

void represent_event(struct buf *out, const struct represent *represent, bool first, const char *type,
                     const char *json, size_t len)
{
    bool protobuf = represent->form.media == NEGOTIATE_PROTOBUF;
    if (!protobuf)
        buf_printf(out, "{\"type\":\"%s\",\"object\":", type);
    if (represent_is_plain(represent)) {
        buf_append(out, json, len);
    } else {
        json_auto_t *object = json_parse_stored(json, len, NULL);
        assert(object);
        json_auto_t *value = form_of(represent, object, first);
        if (protobuf)
            event_protobuf(out, represent, type, value);
        else
            json_dump_buf(out, value);
    }
    if (!protobuf)
        buf_puts(out, "}\n");
}
