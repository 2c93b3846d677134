/* The schema of a version: compressed until it is used. See crd.h. */
#include "object/custom/crd.h"

#include "base/mem.h"
#include "codec/json.h"

#include <assert.h>
#include <string.h>
#include <zstd.h>

#define PACK_LEVEL 3 /* leaves a tenth of real schemas; 6 takes three times as long, and saves 8 % */

void crd__schema_keep(struct crd_version *version, const json_t *schema)
{
    buf_auto struct buf text = BUF_INIT;
    if (json_is_object(schema))
        json_dump_buf(&text, schema);
    else
        buf_puts(&text, "{\"" X_PRESERVE "\":true}");
    size_t room = ZSTD_compressBound(text.len);
    mem_auto char *packed = mem_alloc(room);
    size_t len = ZSTD_compress(packed, room, text.data, text.len, PACK_LEVEL);
    assert(!ZSTD_isError(len));
    version->_packed = mem_dup(packed, len);
    version->_packed_len = len;
    version->_text_len = text.len;
}

void crd__schema_free(struct crd_version *version)
{
    if (version->_rules)
        atomic_load(&version->_rules_type)->free(version->_rules);
    structural_free(atomic_load(&version->_tree));
    free(version->_packed);
}

json_t *crd_source(const struct crd_version *version)
{
    mem_auto char *text = mem_alloc(version->_text_len);
    size_t len = ZSTD_decompress(text, version->_text_len, version->_packed, version->_packed_len);
    assert(len == version->_text_len);
    return json_parse_stored(text, len, NULL);
}

const struct structural *crd_schema(struct crd_version *version)
{
    if (!atomic_load(&version->_tree)) {
        pthread_mutex_lock(&version->crd->_lock);
        if (!atomic_load(&version->_tree)) {
            json_auto_t *source = crd_source(version);
            atomic_store(&version->_tree, structural_new(source));
        }
        pthread_mutex_unlock(&version->crd->_lock);
    }
    return atomic_load(&version->_tree);
}

const void *crd_rules(struct crd_version *version, const struct crd_rules_type *type)
{
    if (!atomic_load(&version->_rules_type)) {
        pthread_mutex_lock(&version->crd->_lock);
        if (!atomic_load(&version->_rules_type)) {
            json_t *source = crd_source(version);
            version->_rules = type->make(source);
            json_decref(source);
            atomic_store(&version->_rules_type, type);
        }
        pthread_mutex_unlock(&version->crd->_lock);
    }
    assert(atomic_load(&version->_rules_type) == type);
    return version->_rules;
}

bool crd_is_compiled(const struct crd_version *version)
{
    return atomic_load(&version->_tree) && atomic_load(&version->_rules_type);
}

bool crd_prune(struct crd_version *version, json_t *object)
{
    const struct schema_kind *kind = &version->kind;
    const struct structural *schema = crd_schema(version);
    bool changed = crd_version_of(version->crd, object) != version ||
                   strcmp(json_str_or_empty(object, "kind"), kind->kind) != 0;
    if (changed) {
        json_set_str(object, "kind", kind->kind);
        json_object_set_new(object, "apiVersion", json_sprintf("%s/%s", kind->group, kind->version));
    }
    changed |= structural_prune(schema, object, STRUCTURAL_STORED, NULL, NULL) > 0;
    return changed;
}

bool crd_fit(struct crd_version *version, json_t *object)
{
    bool changed = crd_prune(version, object);
    return structural_default(crd_schema(version), object) || changed;
}
