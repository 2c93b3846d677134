/* A list of a CustomResourceDefinition and an object. A definition that is valid makes kinds; and none that
 * makes kinds, valid or not, may crash what works with its objects. */
#include "codec/json.h"
#include "kind/custom/custom.h"
#include "kind/table/table.h"
#include "object/apply/apply.h"
#include "object/encoding/decode.h"
#include "object/openapi/openapi.h"
#include "object/registry.h"

#include <stdlib.h>

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* NULL when it cannot be decoded. */
static json_t *take(const struct schema_kind *kind, const json_t *sent, bool *valid)
{
    struct field_errors errors = {0};
    json_t *object = NULL;
    if (!sent || decode_json(kind->message, sent, &object, NULL, NULL))
        return NULL;
    defaults_apply(kind, object);
    validate_object(kind, object, NULL, &errors);
    *valid = !errors.count;
    field_errors_free(&errors);
    return object;
}

static void use(struct crd *crd, const json_t *sent)
{
    const struct schema_kind *kind = &crd->storage->kind;
    const struct apply_manager manager = {"fuzz", "example.com/v1", "", "2026-01-01T00:00:00Z", NULL, NULL};
    kind_set_auto const struct kind_set *set = kind_set_new(&crd, 1);
    buf_auto struct buf document = BUF_INIT;
    bool valid;
    if (!openapi_v3(set, &document, kind->group, kind->version))
        abort();
    json_auto_t *object = take(kind, sent, &valid), *applied = NULL;
    if (!object)
        return;
    json_decref(table_cells(kind, object, 0));
    apply_server_side(kind, object, sent, &manager, true, &applied, NULL, NULL);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    bool valid = false;
    json_auto_t *both = json_parse(data, size, NULL);
    json_auto_t *definition =
        take(registry_by_resource(CRD_GROUP, "v1", CRD_RESOURCE), json_array_get(both, 0), &valid);
    struct crd *crd = crd_new(definition, false);
    if (valid && !crd)
        abort();
    if (crd)
        use(crd, json_array_get(both, 1));
    crd_release(crd);
    return 0;
}
