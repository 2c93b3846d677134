/*
 * Exec, attach, port-forward and proxy pass admission before anything is connected: as the operation CONNECT,
 * whose object is the options in the URL.
 */
#include "http/http_internal.h"

#include "base/mem.h"
#include "codec/json.h"

#include <strings.h>

struct reader {
    const struct schema_message *message;
    json_t *options;
};

/* A command may have bytes that are no UTF-8; they must not hide the rest of it. */
static json_t *printable(const char *text)
{
    json_t *value = json_string(text);
    if (value)
        return value;
    mem_auto char *plain = mem_strdup(text);
    for (char *p = plain; *p; p++)
        if ((unsigned char)*p >= 0x80)
            *p = '?';
    return json_string(plain);
}

static void add_numbers(json_t *list, const char *text)
{
    for (char *end; *text; text = end + (*end != '\0'))
        json_array_append_new(list, json_integer(strtol(text, &end, 10)));
}

/* Of several values the first one counts, as for those who connect. */
static enum MHD_Result read_option(void *cls, enum MHD_ValueKind kind, const char *name, const char *value)
{
    struct reader *reader = cls;
    const struct schema_field *field = NULL;
    const char *text = value ? value : "";
    (void)kind;
    for (size_t i = 0; i < reader->message->field_count; i++)
        if (*name && !strcmp(reader->message->fields[i].name, name))
            field = &reader->message->fields[i];
    if (!field || (field->shape != SCHEMA_LIST && json_object_get(reader->options, name)))
        return MHD_YES;
    if (field->type == SCHEMA_BOOL)
        json_object_set_new(reader->options, name,
                            json_boolean(strcasecmp(text, "false") != 0 && strcmp(text, "0") != 0));
    else if (field->type == SCHEMA_INT32)
        add_numbers(json_array_ensure(reader->options, name), text);
    else if (field->shape == SCHEMA_LIST)
        json_array_append_new(json_array_ensure(reader->options, name), printable(text));
    else
        json_object_set_new(reader->options, name, printable(text));
    return MHD_YES;
}

/* What follows /api/v1/[namespaces/NAMESPACE/]RESOURCE/NAME/proxy. */
static json_t *proxied_path(const struct http_request *request)
{
    mem_auto char *path = mem_strndup(request->uri, strcspn(request->uri, "?"));
    char *rest = path;
    for (int segments = request->kind->namespaced ? 7 : 5; segments && *rest; segments--)
        rest += 1 + strcspn(rest + 1, "/");
    MHD_http_unescape(rest);
    return printable(rest);
}

json_t *http_connect_options(struct http_request *request)
{
    const struct schema_kind *kind = request->kind;
    const struct schema_subresource *sub = schema_subresource_find(kind, request->route.subresource);
    if (!sub || kind->group[0] || !strstr(sub->kind, "Options"))
        return NULL;
    struct reader reader = {kind_set_message_by_kind(request->kinds, kind->group, kind->version, sub->kind),
                            json_pack("{s:s, s:s}", "kind", sub->kind, "apiVersion", kind->version)};
    if (http_proxy_handles(request)) {
        json_object_set_new(reader.options, "path", proxied_path(request));
        return reader.options;
    }
    MHD_get_connection_values(request->mhd, MHD_GET_ARGUMENT_KIND, read_option, &reader);
    /* libmicrohttpd finds it under any spelling for who connects, and that one must be judged. */
    const char *container = http_argument(request, "container");
    if (container)
        json_object_set_new(reader.options, "container", printable(container));
    return reader.options;
}
