/* See documents.h. */
#include "manifest/documents.h"

#include "codec/json.h"
#include "codec/json_cursor.h"
#include "codec/utf8.h"
#include "codec/yaml.h"

#define BOM "\xef\xbb\xbf"
#define BOM_LEN (sizeof(BOM) - 1)
#define WHOLE_MAX 0x1p53
#define SPACE " \t\r\n"

/* ---- encodings ---- */

static uint32_t unit_at(const char *at, bool big_endian)
{
    return (uint32_t)(uint8_t)at[!big_endian] << 8 | (uint8_t)at[big_endian];
}

static void put_utf16(struct buf *out, const char *at, const char *end, bool big_endian)
{
    for (; end - at >= 2; at += 2) {
        uint32_t code = unit_at(at, big_endian), low = end - at >= 4 ? unit_at(at + 2, big_endian) : 0;
        if (code >= 0xd800 && code < 0xdc00 && low >= 0xdc00 && low < 0xe000) {
            code = 0x10000 + ((code - 0xd800) << 10) + (low - 0xdc00);
            at += 2;
        }
        utf8_append(out, code >= 0xd800 && code < 0xe000 ? 0xfffd : code);
    }
}

/* Files that were joined have one at the beginning of each document. */
static void drop_byte_order_marks(struct buf *text)
{
    size_t kept = 0;
    bool at_document = true;
    for (const char *line = buf_str(text), *end = line + text->len; line < end;) {
        if (at_document && !strncmp(line, BOM, BOM_LEN))
            line += BOM_LEN;
        const char *feed = memchr(line, '\n', (size_t)(end - line));
        const size_t len = (size_t)((feed ? feed + 1 : end) - line);
        at_document = !strncmp(line, "---", 3);
        memmove(text->data + kept, line, len);
        kept += len;
        line += len;
    }
    text->len = kept;
    buf_puts(text, "");
}

/* What is no character becomes U+FFFD, so a comment in Latin-1 does no harm. */
static void decode(struct buf *text, const struct buf *bytes)
{
    const char *start = buf_str(bytes);
    const bool big_endian = !strncmp(start, "\xfe\xff", 2);
    if (big_endian || !strncmp(start, "\xff\xfe", 2))
        put_utf16(text, start, start + bytes->len, big_endian);
    else
        utf8_append_mended(text, start, bytes->len);
    drop_byte_order_marks(text);
}

/* ---- documents ---- */

/* Appends the JSON objects with which text begins, and blanks them there, so that the lines of the rest keep
 * their numbers. Returns the error of one that follows and is not JSON, or 0. */
static int take_json(json_t *documents, struct buf *text, struct err *err)
{
    json_auto_t *duplicates = json_array();
    for (size_t at = strspn(text->data, SPACE), blank = 0; text->data[at] == '{';) {
        struct json_cursor cursor = json_cursor_of(text->data + at, text->len - at);
        const size_t len = json_cursor_pass(&cursor).len;
        json_t *document = json_parse_reporting(text->data + at, len, duplicates, err);
        if (!document)
            return err_wrap(err, "JSON object %zu", json_array_size(documents) + 1);
        json_array_append_new(documents, document);
        for (at += len + strspn(text->data + at + len, SPACE); blank < at; blank++)
            text->data[blank] = text->data[blank] == '\n' ? '\n' : ' ';
    }
    return 0;
}

static bool is_whole(const json_t *value)
{
    const double number = json_real_value(value);
    return json_is_real(value) && number > -WHOLE_MAX && number < WHOLE_MAX &&
           number == (double)(json_int_t)number;
}

/* In place. kubectl sends 80.0 as 80. */
static void make_integers(json_t *value)
{
    const char *name;
    json_t *part;
    size_t i;
    json_object_foreach(value, name, part)
    {
        if (is_whole(part))
            json_object_set_new(value, name, json_integer((json_int_t)json_real_value(part)));
        else
            make_integers(part);
    }
    json_array_foreach(value, i, part)
    {
        if (is_whole(part))
            json_array_set_new(value, i, json_integer((json_int_t)json_real_value(part)));
        else
            make_integers(part);
    }
}

static bool is_list(const json_t *document)
{
    const json_t *items = json_at(document, "items");
    return (json_is_array(items) || json_is_null(items)) &&
           (!*json_str_or_empty(document, "metadata", "name") ||
            !strcmp(json_str_or_empty(document, "kind"), "List"));
}

/* The items of a list such as the API's ConfigMapList do not name their kind. */
static void add_objects(json_t *objects, json_t *document)
{
    const char *kind = json_str_or_empty(document, "kind");
    const size_t len = strlen(kind), suffix = strlen("List");
    size_t i;
    json_t *item;
    if (!is_list(document)) {
        json_array_append(objects, document);
        return;
    }
    json_array_foreach(json_at(document, "items"), i, item)
    {
        json_auto_t *named = json_copy(item);
        if (len > suffix && !strcmp(kind + len - suffix, "List") && !json_at(item, "kind") &&
            !json_at(item, "apiVersion")) {
            json_object_set_new(named, "kind", json_stringn(kind, len - suffix));
            json_object_set(named, "apiVersion", json_at(document, "apiVersion"));
        }
        add_objects(objects, named);
    }
}

json_t *manifest_documents(const struct buf *bytes, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *documents = json_array();
    struct err json_err;
    size_t i;
    json_t *one;
    decode(&text, bytes);
    const bool broken_json = take_json(documents, &text, &json_err) && json_array_size(documents);
    json_auto_t *rest = yaml_parse_all(buf_str(&text), text.len, err);
    if (!rest && broken_json)
        err_set(err, json_err.code, "%s", json_err.message);
    if (!rest)
        return NULL;
    json_t *objects = json_array();
    json_array_extend(documents, rest);
    make_integers(documents);
    json_array_foreach(documents, i, one) add_objects(objects, one);
    return objects;
}
