/* The JSON documents of openapi.h, written part by part. */
#include "object/openapi/openapi_internal.h"

#include "codec/json.h"
#include "katena_version.h"
#include "object/registry.h"

#include <stdio.h>
#include <string.h>

#define SECURITY                                                                                         \
    "{\"BearerToken\":{\"description\":\"A bearer token\",\"in\":\"header\",\"name\":\"authorization\"," \
    "\"type\":\"apiKey\"}}"
#define INFO "{\"title\":\"Kubernetes\",\"version\":\"unversioned\"}"

/* A JSON object that is being written member by member. */
struct writer {
    struct buf *out;
    enum openapi__dialect dialect;
    bool begun;
};

static void put_member(struct writer *writer, const char *name, const json_t *value)
{
    json_auto_t *key = json_string(name);
    if (writer->begun)
        buf_putc(writer->out, ',');
    writer->begun = true;
    json_dump_buf(writer->out, key);
    buf_putc(writer->out, ':');
    json_dump_buf(writer->out, value);
}

static void put_path(void *arg, const char *path, json_t *item)
{
    put_member(arg, path, item);
}

static void put_definition(void *arg, const struct schema_message *message)
{
    struct writer *writer = arg;
    json_auto_t *schema = openapi__message(message, writer->dialect);
    put_member(writer, message->name, schema);
}

static bool is_in(const struct schema_kind *kind, const char *group, const char *version)
{
    return !group || (strcmp(kind->group, group) == 0 && strcmp(kind->version, version) == 0);
}

static void put_paths(const struct kind_set *kinds, struct buf *out, enum openapi__dialect dialect,
                      const char *group, const char *version)
{
    struct writer writer = {out, dialect, false};
    buf_putc(out, '{');
    for (size_t i = 0; i < kind_set_count(kinds); i++)
        if (is_in(kind_set_at(kinds, i), group, version))
            openapi__paths(kinds, kind_set_at(kinds, i), dialect, put_path, &writer);
    buf_putc(out, '}');
}

static void put_definitions(const struct kind_set *kinds, struct buf *out, enum openapi__dialect dialect,
                            const char *group, const char *version)
{
    struct writer writer = {out, dialect, false};
    buf_putc(out, '{');
    openapi__messages(kinds, group, version, put_definition, &writer);
    for (size_t i = 0; i < kind_set_count(kinds); i++)
        if (is_in(kind_set_at(kinds, i), group, version))
            openapi__custom(kinds, kind_set_at(kinds, i), dialect, put_path, &writer);
    for (size_t i = 0; openapi__special_name(i); i++) {
        json_auto_t *schema = openapi__special(i, dialect);
        put_member(&writer, openapi__special_name(i), schema);
    }
    buf_putc(out, '}');
}

void openapi_v2(const struct kind_set *kinds, struct buf *out)
{
    buf_puts(out, "{\"swagger\":\"2.0\",\"info\":" INFO ",\"paths\":");
    put_paths(kinds, out, OPENAPI__V2, NULL, NULL);
    buf_puts(out, ",\"definitions\":");
    put_definitions(kinds, out, OPENAPI__V2, NULL, NULL);
    buf_puts(out, ",\"securityDefinitions\":" SECURITY ",\"security\":[{\"BearerToken\":[]}]}");
}

bool openapi_v3_has(const struct kind_set *kinds, const char *group, const char *version)
{
    for (size_t i = 0; i < kind_set_count(kinds); i++)
        if (is_in(kind_set_at(kinds, i), group, version))
            return true;
    return false;
}

bool openapi_v3(const struct kind_set *kinds, struct buf *out, const char *group, const char *version)
{
    if (!openapi_v3_has(kinds, group, version))
        return false;
    buf_puts(out, "{\"openapi\":\"3.0.0\",\"info\":" INFO ",\"paths\":");
    put_paths(kinds, out, OPENAPI__V3, group, version);
    buf_puts(out, ",\"components\":{\"schemas\":");
    put_definitions(kinds, out, OPENAPI__V3, group, version);
    buf_puts(out, ",\"securitySchemes\":" SECURITY "}}");
    return true;
}

/* That of the schemas, and of the program that writes the documents from them. */
void openapi_hash(const struct kind_set *kinds, struct buf *out)
{
    buf_printf(out, "%s-" KATENA_VERSION, kind_set_hash(kinds));
}

void openapi_v3_index(const struct kind_set *kinds, struct buf *out)
{
    buf_auto struct buf hash = BUF_INIT;
    openapi_hash(kinds, &hash);
    const struct schema_kind *before = NULL;
    buf_puts(out, "{\"paths\":{");
    for (size_t i = 0; i < kind_set_count(kinds); i++) {
        const struct schema_kind *kind = kind_set_at(kinds, i);
        if (before && is_in(kind, before->group, before->version))
            continue;
        char path[320], api_version[256];
        registry_api_version(api_version, sizeof(api_version), kind);
        snprintf(path, sizeof(path), "%s/%s", kind->group[0] ? "apis" : "api", api_version);
        buf_printf(out, "%s\"%s\":{\"serverRelativeURL\":\"/openapi/v3/%s?hash=%s\"}", before ? "," : "",
                   path, path, buf_str(&hash));
        before = kind;
    }
    buf_puts(out, "}}");
}
