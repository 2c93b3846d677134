/* See record.h. A record is JSON, compressed with gzip, whose member "manifest" has the objects as YAML
 * documents. */
#include "helm/record.h"

#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "codec/json_cursor.h"
#include "codec/yaml.h"

#define ZLIB_CONST
#include <zlib.h>

#define RECORD_MAX (32 << 20)
#define DOCUMENT_MAX (3 << 20) /* the API has taken no larger object */
#define GZIP_WINDOW (MAX_WBITS + 16)
#define SEPARATOR "\n---"

/* ---- one record ---- */

/* step is inflate or deflate. */
static bool pump(z_stream *z, int (*step)(z_stream *, int), struct buf *out, const struct buf *in)
{
    uint8_t block[16384];
    int rc;
    z->next_in = (const uint8_t *)buf_str(in);
    z->avail_in = (uInt)in->len;
    do {
        z->next_out = block;
        z->avail_out = sizeof(block);
        rc = step(z, Z_FINISH);
        buf_append(out, block, sizeof(block) - z->avail_out);
    } while (rc != Z_STREAM_END && !z->avail_out && out->len <= RECORD_MAX);
    return rc == Z_STREAM_END;
}

static bool unpack(struct buf *json, const char *record)
{
    buf_auto struct buf packed = BUF_INIT;
    z_stream z = {.next_in = NULL};
    if (!base64_decode(&packed, record) || inflateInit2(&z, GZIP_WINDOW) != Z_OK)
        return false;
    bool good = pump(&z, inflate, json, &packed);
    inflateEnd(&z);
    return good && json_is_stored(buf_str(json), json->len, NULL);
}

static bool pack(struct buf *record, const struct buf *json)
{
    buf_auto struct buf packed = BUF_INIT;
    z_stream z = {.next_in = NULL};
    if (deflateInit2(&z, Z_BEST_COMPRESSION, Z_DEFLATED, GZIP_WINDOW, MAX_MEM_LEVEL, Z_DEFAULT_STRATEGY) !=
        Z_OK)
        return false;
    bool good = pump(&z, deflate, &packed, json);
    deflateEnd(&z);
    if (good)
        base64_encode(record, packed.data, packed.len);
    return good;
}

/* Returns whether what it has appended differs. */
static bool migrate_document(struct buf *out, const char *text, size_t len, helm_served_fn *served, void *arg)
{
    json_auto_t *object = len <= DOCUMENT_MAX ? yaml_parse(text, len, NULL) : NULL;
    const char *version = json_str(object, "apiVersion"), *kind = json_str(object, "kind");
    const bool is_object = version && kind && *kube_name(object);
    mem_auto char *successor = is_object ? served(arg, version, kind) : NULL;
    if (!is_object || (successor && !strcmp(successor, version))) {
        buf_append(out, text, len);
        return false;
    }
    if (successor) {
        json_set_str(object, "apiVersion", successor);
        buf_puts(out, "---\n");
        yaml_dump(out, object);
    }
    return true;
}

bool helm_record_migrate(struct buf *out, const char *record, helm_served_fn *served, void *arg)
{
    buf_auto struct buf json = BUF_INIT, manifest = BUF_INIT, changed = BUF_INIT;
    bool differs = false;
    if (!unpack(&json, record))
        return false;
    struct json_cursor member = json_cursor_member(json_cursor_of(json.data, json.len), "manifest");
    if (!json_cursor_is(&member, '"'))
        return false;
    const struct json_text written = json_cursor_pass(&member);
    json_auto_t *before = json_parse_stored(written.bytes, written.len, NULL);
    for (const char *at = json_or_empty_(before), *end; *at; at = end) {
        end = strstr(at, SEPARATOR);
        end = end ? end + 1 : at + strlen(at);
        differs |= migrate_document(&manifest, at, (size_t)(end - at), served, arg);
    }
    if (!differs)
        return false;
    json_auto_t *after = json_stringn_nocheck(buf_str(&manifest), manifest.len);
    buf_append(&changed, json.data, (size_t)(written.bytes - json.data));
    json_dump_buf(&changed, after);
    buf_puts(&changed, written.bytes + written.len);
    return pack(out, &changed);
}

static json_t *parse_member(struct json_cursor object, const char *name)
{
    struct json_cursor member = json_cursor_member(object, name);
    const struct json_text text = json_cursor_pass(&member);
    return text.len ? json_parse_stored(text.bytes, text.len, NULL) : NULL;
}

json_t *helm_record_summary(const char *resource, const json_t *holder)
{
    buf_auto struct buf decoded = BUF_INIT, json = BUF_INIT;
    const bool secret = !strcmp(resource, kube_secrets.resource);
    const char *text = json_str_or_empty(holder, "data", "release");
    if ((secret && !base64_decode(&decoded, text)) || !unpack(&json, secret ? buf_str(&decoded) : text))
        return NULL;
    const struct json_cursor root = json_cursor_of(json.data, json.len);
    json_auto_t *chart = parse_member(json_cursor_member(root, "chart"), "metadata");
    json_auto_t *hooks = parse_member(root, "hooks");
    json_auto_t *deployed = parse_member(json_cursor_member(root, "info"), "last_deployed");
    json_t *names = json_object();
    for (size_t i = 0; i < json_array_size(hooks); i++) {
        const json_t *hook = json_array_get(hooks, i);
        mem_auto char *name =
            mem_printf("%s/%s", json_str_or_empty(hook, "kind"), json_str_or_empty(hook, "name"));
        json_object_set_new(names, name, json_true());
    }
    return json_pack("{ss ss sI so}", "chart", json_str_or_empty(chart, "name"), "version",
                     json_str_or_empty(chart, "version"), "deployed",
                     (json_int_t)kube_time(json_or_empty_(deployed)), "hooks", names);
}

/* ---- those that are stored ---- */

/* Its kinds are another server's, and not known here. */
static bool is_aggregated(struct client *client, const char *group, const char *version)
{
    static const struct client_resource services = {"apiregistration.k8s.io", "v1", "apiservices"};
    mem_auto char *name = mem_printf("%s.%s", version, group);
    json_auto_t *service = NULL;
    struct err err;
    int rc = client_get(client, &services, NULL, name, &service, &err);
    return rc ? rc != ERR_NOT_FOUND : json_at(service, "spec", "service") != NULL;
}

/* The kinds of the former group "extensions" went to two others. */
static bool succeeds(const struct schema_kind *kind, const char *group)
{
    return !strcmp(kind->group, group) ||
           (!strcmp(group, "extensions") &&
            (!strcmp(kind->group, "apps") || !strcmp(kind->group, "networking.k8s.io")));
}

static char *served_as(void *client, const char *api_version, const char *name)
{
    kind_set_auto const struct kind_set *all = client_kinds(client);
    const struct kind_set *kinds = kind_set_served(all);
    const char *slash = strchr(api_version, '/');
    mem_auto char *group = mem_strndup(api_version, slash ? (size_t)(slash - api_version) : 0);
    if (!slash || kind_set_by_api_version(kinds, api_version, name) ||
        is_aggregated(client, group, slash + 1))
        return mem_strdup(api_version);
    for (size_t i = 0; i < kind_set_count(kinds); i++) {
        const struct schema_kind *kind = kind_set_at(kinds, i);
        if (!strcmp(kind->kind, name) && succeeds(kind, group))
            return mem_printf("%s/%s", kind->group, kind->version);
    }
    return NULL;
}

/* A Secret has the record in base64 once more. */
static int migrate_stored(struct client *client, const struct client_resource *resource,
                          const char *namespace, const char *name, struct err *err)
{
    const bool secret = resource == &kube_secrets;
    buf_auto struct buf decoded = BUF_INIT, record = BUF_INIT, encoded = BUF_INIT;
    json_auto_t *holder = NULL;
    int rc = client_get(client, resource, namespace, name, &holder, err);
    const char *text = json_str_or_empty(holder, "data", "release");
    if (secret)
        base64_decode(&decoded, text);
    if (rc || !helm_record_migrate(&record, secret ? buf_str(&decoded) : text, served_as, client))
        return rc;
    if (secret)
        base64_encode(&encoded, record.data, record.len);
    log_info("helm", "%s/%s has objects in APIs that are not served: migrating the record", namespace, name);
    json_auto_t *change = json_pack("{s{sO} s{ss}}", "metadata", "resourceVersion",
                                    json_at(holder, "metadata", "resourceVersion"), "data", "release",
                                    secret ? encoded.data : record.data);
    return client_patch(client, resource, NULL, namespace, name, CLIENT_PATCH_MERGE, change, NULL, err);
}

static json_t *pick_name(void *arg, json_t *object)
{
    (void)arg;
    return json_string(kube_name(object));
}

void helm_records_migrate(struct client *client, const json_t *chart)
{
    const struct client_resource *resource =
        !strcmp(json_str_or_empty(chart, "spec", "driver"), "configmap") ? &kube_configmaps : &kube_secrets;
    mem_auto char *selector = mem_printf("owner=helm,name=%s,status!=superseded", kube_name(chart));
    const struct client_request request = {.verb = CLIENT_LIST,
                                           .resource = *resource,
                                           .namespace = json_str(chart, "spec", "targetNamespace")
                                                            ?: kube_namespace(chart),
                                           .label_selector = selector,
                                           .pick = pick_name};
    json_auto_t *list = NULL;
    struct err err;
    int rc = client_do(client, &request, &list, &err);
    const json_t *names = json_at(list, "items");
    for (size_t i = 0; !rc && i < json_array_size(names); i++)
        rc = migrate_stored(client, resource, request.namespace, json_or_empty_(json_array_get(names, i)),
                            &err);
    if (rc)
        log_warn("helm", "%s: cannot migrate the records of its release: %s", kube_name(chart), err.message);
}
