/* Builds the kinds of a CustomResourceDefinition. See crd.h. */
#include "object/custom/crd.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/names.h"

#include <sodium.h>
#include <string.h>

static const char *const verbs[] = {"delete", "deletecollection", "get",   "list", "patch",
                                    "create", "update",           "watch", NULL};
static const char *const part_verbs[] = {"get", "patch", "update", NULL};
static const char *const all_metadata[] = {"labels", "annotations", NULL};

/* A member's text, for as long as the definition lives; "" where there is none. */
static const char *keep(struct crd *crd, const json_t *object, const char *name)
{
    return field_arena_text(&crd->_arena, json_str_or_empty(object, name));
}

/* ---- the parts of a version ---- */

/* Crate of example.com/v1 is com.example.v1.Crate. */
static struct schema_message make_message(struct crd_version *version, const char *name)
{
    const struct schema_kind *kind = &version->kind;
    buf_auto struct buf full = BUF_INIT;
    mem_auto char *group = mem_strdup(kind->group);
    for (char *dot; (dot = strrchr(group, '.')); *dot = '\0')
        buf_printf(&full, "%s.", dot + 1);
    buf_printf(&full, "%s.%s.%s", group, kind->version, name);
    return (struct schema_message){.name = field_arena_text(&version->crd->_arena, buf_str(&full)),
                                   .description = "",
                                   .group = kind->group,
                                   .version = kind->version,
                                   .kind = name};
}

static void take_subresources(struct crd_version *version, const json_t *facts)
{
    struct crd *crd = version->crd;
    struct schema_kind *kind = &version->kind;
    struct schema_subresource *list = field_arena_alloc(&crd->_arena, 2 * sizeof(*list));
    const json_t *scale = json_object_get(facts, "scale");
    kind->subresources = list;
    if (json_object_get(facts, "status"))
        list[kind->subresource_count++] =
            (struct schema_subresource){"status", kind->kind, NULL, NULL, part_verbs};
    if (!scale)
        return;
    list[kind->subresource_count++] =
        (struct schema_subresource){"scale", "Scale", "autoscaling", "v1", part_verbs};
    version->spec_replicas = keep(crd, scale, "specReplicasPath");
    version->status_replicas = keep(crd, scale, "statusReplicasPath");
    if (*json_str_or_empty(scale, "labelSelectorPath"))
        version->label_selector = keep(crd, scale, "labelSelectorPath");
}

static void take_columns(struct crd_version *version, const json_t *list)
{
    struct crd *crd = version->crd;
    size_t count = json_array_size(list) ? 1 + json_array_size(list) : 2, i;
    struct schema_column *columns = field_arena_alloc(&crd->_arena, count * sizeof(*columns));
    json_t *facts;
    columns[0] =
        (struct schema_column){"Name", "string", "name", "The name of the object.", 0, ".metadata.name"};
    columns[1] = (struct schema_column){
        "Age", "date", "", "How long ago it was created.", 0, ".metadata.creationTimestamp"};
    json_array_foreach(list, i, facts)
    {
        columns[i + 1] = (struct schema_column){.name = keep(crd, facts, "name"),
                                                .type = keep(crd, facts, "type"),
                                                .format = keep(crd, facts, "format"),
                                                .description = keep(crd, facts, "description"),
                                                .priority = (int)json_int_or(0, facts, "priority"),
                                                .expression = keep(crd, facts, "jsonPath")};
    }
    version->kind.columns = columns;
    version->kind.column_count = count;
}

static const char *const *make_selectors(struct crd *crd, const json_t *fields)
{
    json_auto_t *names = json_array();
    size_t i;
    json_t *field;
    json_array_foreach(fields, i, field)
    {
        const char *path = json_str_or_empty(field, "jsonPath");
        json_array_append_new(names, json_string(path + (*path == '.')));
    }
    return field_arena_texts(&crd->_arena, names);
}

/* Unless the definition has words of its own: with the best version that is later and not deprecated. */
static const char *make_warning(struct crd_version *version, const json_t *facts, const json_t *all)
{
    const struct schema_kind *kind = &version->kind;
    const char *best = kind->version;
    size_t i;
    json_t *other;
    if (json_str(facts, "deprecationWarning"))
        return keep(version->crd, facts, "deprecationWarning");
    json_array_foreach(all, i, other)
    {
        const char *name = json_str_or_empty(other, "name");
        if (json_bool_at(other, "served") && !json_bool_at(other, "deprecated") &&
            schema_version_order(name, best) < 0)
            best = name;
    }
    buf_auto struct buf text = BUF_INIT;
    buf_printf(&text, "%s/%s %s is deprecated", kind->group, kind->version, kind->kind);
    if (best != kind->version)
        buf_printf(&text, "; use %s/%s %s", kind->group, best, kind->kind);
    return field_arena_text(&version->crd->_arena, buf_str(&text));
}

/* Its kind has what all versions share. */
static void fill_version(struct crd_version *version, const json_t *facts, const json_t *all)
{
    struct crd *crd = version->crd;
    struct schema_kind *kind = &version->kind;
    kind->custom = version;
    kind->version = keep(crd, facts, "name");
    kind->hidden = !crd->established || !json_bool_at(facts, "served");
    kind->field_selectors = make_selectors(crd, json_object_get(facts, "selectableFields"));
    kind->deprecated = json_bool_at(facts, "deprecated") ? make_warning(version, facts, all) : NULL;
    kind->message = &version->message;
    kind->list_message = &version->list_message;
    version->message = make_message(version, kind->kind);
    version->message.custom = version;
    version->list_message = make_message(version, kind->list_kind);
    take_subresources(version, json_object_get(facts, "subresources"));
    take_columns(version, json_object_get(facts, "additionalPrinterColumns"));
    randombytes_buf(version->secret, sizeof(version->secret));
    crd__schema_keep(version, json_at(facts, "schema", "openAPIV3Schema"));
    if (json_bool_at(facts, "storage"))
        crd->storage = version;
}

/* ---- the whole ---- */

static const json_t *names_of(const json_t *object, bool established)
{
    return established ? json_at(object, "status", "acceptedNames") : json_at(object, "spec", "names");
}

static struct schema_kind make_common(struct crd *crd, const json_t *spec, const json_t *names)
{
    return (struct schema_kind){
        .group = keep(crd, spec, "group"),
        .plural = keep(crd, json_object_get(spec, "names"), "plural"),
        .singular = keep(crd, names, "singular"),
        .kind = keep(crd, names, "kind"),
        .list_kind = keep(crd, names, "listKind"),
        .short_names = field_arena_texts(&crd->_arena, json_object_get(names, "shortNames")),
        .categories = field_arena_texts(&crd->_arena, json_object_get(names, "categories")),
        .namespaced = !strcmp(json_str_or_empty(spec, "scope"), "Namespaced"),
        .verbs = verbs,
        .has_generation = true,
        .conditional = true,
        .status_keeps = all_metadata,
    };
}

/* Names go into paths and texts unescaped. */
static bool is_sound(const struct crd *crd)
{
    if (!crd->storage)
        return false;
    const struct schema_kind *kind = &crd->storage->kind;
    struct name_faults faults = {0};
    mem_auto char *name = mem_printf("%s.%s", kind->plural, kind->group);
    for (size_t i = 0; i < crd->version_count; i++)
        if (!name_check_dns1035_label(&faults, crd->versions[i].kind.version))
            return false;
    return !strcmp(name, crd->name) && name_check_dns_subdomain(&faults, name) &&
           name_check_kind(&faults, kind->kind) && name_check_kind(&faults, kind->list_kind);
}

void crd_hash(unsigned char out[CRD_HASH_SIZE], const json_t *object, bool established)
{
    const json_t *parts[] = {json_at(object, "metadata", "uid"), json_object_get(object, "spec"),
                             names_of(object, established), json_boolean(established)};
    buf_auto struct buf text = BUF_INIT;
    for (size_t i = 0; i < sizeof(parts) / sizeof(parts[0]); i++)
        json_dump_buf(&text, parts[i] ? parts[i] : json_null());
    crypto_generichash(out, CRD_HASH_SIZE, (const unsigned char *)text.data, text.len, NULL, 0);
}

struct crd *crd_new(const json_t *object, bool established)
{
    const json_t *spec = json_object_get(object, "spec"), *versions = json_object_get(spec, "versions");
    struct crd *crd = mem_zalloc(sizeof(*crd));
    atomic_init(&crd->_references, 1);
    pthread_mutex_init(&crd->_lock, NULL);
    crd->name = keep(crd, json_object_get(object, "metadata"), "name");
    crd->established = established;
    if (!strcmp(json_str_or_empty(spec, "conversion", "strategy"), "Webhook"))
        crd->webhook = json_deep_copy(json_at(spec, "conversion", "webhook"));
    crd->version_count = json_array_size(versions);
    crd->versions = field_arena_alloc(&crd->_arena, crd->version_count * sizeof(*crd->versions));
    crd_hash(crd->hash, object, established);
    struct schema_kind common = make_common(crd, spec, names_of(object, established));
    for (size_t i = 0; i < crd->version_count; i++) {
        crd->versions[i].crd = crd;
        crd->versions[i].kind = common;
        fill_version(&crd->versions[i], json_array_get(versions, i), versions);
    }
    if (is_sound(crd))
        return crd;
    crd_release(crd);
    return NULL;
}

struct crd *crd_hold(struct crd *crd)
{
    atomic_fetch_add(&crd->_references, 1);
    return crd;
}

void crd_release(struct crd *crd)
{
    if (!crd || atomic_fetch_sub(&crd->_references, 1) != 1)
        return;
    for (size_t i = 0; i < crd->version_count; i++)
        crd__schema_free(&crd->versions[i]);
    json_decref((json_t *)crd->webhook);
    field_arena_free(&crd->_arena);
    pthread_mutex_destroy(&crd->_lock);
    free(crd);
}

struct crd_version *crd_version_of(const struct crd *crd, const json_t *object)
{
    const char *api_version = json_str_or_empty(object, "apiVersion"), *group = crd->storage->kind.group;
    size_t len = strlen(group);
    if (strncmp(api_version, group, len) != 0 || api_version[len] != '/')
        return NULL;
    for (size_t i = 0; i < crd->version_count; i++)
        if (!strcmp(crd->versions[i].kind.version, api_version + len + 1))
            return &crd->versions[i];
    return NULL;
}
