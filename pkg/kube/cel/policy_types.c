/*
 * Type checking of a policy. A policy runs on objects of any type, so a misspelt field would show only when a
 * request arrives. Here its validations are compiled again for each kind that its rules name without a
 * wildcard.
 */
#include "cel/policy.h"

#include "base/mem.h"
#include "cel/admission_internal.h"
#include "codec/json_texts.h"
#include "object/custom/crd.h"

#define KINDS_MAX 10
#define WARNINGS_MAX 50 /* so that the status fits into an object */

struct types {
    struct cel_unit *unit;
    const struct kind_set *kinds;
    struct cel_type **of_messages; /* by their places in the set; messages may contain themselves */
    json_t *schemas;               /* that types borrow from */
};

static const struct cel_type *message_type(struct types *types, const struct schema_message *message);

static const struct cel_type *single_type(struct types *types, const struct schema_field *field)
{
    switch (field->type) {
    case SCHEMA_MESSAGE:
        return message_type(types, field->message);
    case SCHEMA_STRING:
        return CEL_T(STRING);
    case SCHEMA_INT32:
    case SCHEMA_INT64:
        return CEL_T(INT);
    case SCHEMA_BOOL:
        return CEL_T(BOOL);
    default:
        return CEL_T(DYN);
    }
}

static const struct cel_type *message_type(struct types *types, const struct schema_message *message)
{
    struct cel_type **type = &types->of_messages[kind_set_message_place(types->kinds, message)];
    if (*type)
        return *type;
    *type = cel_type_new_object(types->unit, message->name, message->member_count);
    for (size_t i = 0; i < message->member_count; i++) {
        const struct schema_field *field = message->members[i].field;
        const struct cel_type *member = single_type(types, field);
        if (field->shape == SCHEMA_LIST)
            member = cel_type_new(types->unit, CEL_LIST, NULL, member);
        else if (field->shape == SCHEMA_MAP)
            member = cel_type_new(types->unit, CEL_MAP, CEL_T(STRING), member);
        cel_type_add_field(*type, message->members[i].name, member);
    }
    return *type;
}

/* Unlike the rules of its schema, a policy sees all of a custom object's metadata. */
static const struct cel_type *kind_type(struct types *types, const struct schema_kind *kind)
{
    if (!kind || !kind->custom)
        return kind ? message_type(types, kind->message) : CEL_T(DYN);
    json_t *schema = crd_source(kind->custom);
    json_array_append_new(types->schemas, schema);
    const struct cel_type *own = cel_type_of_schema(types->unit, schema, kind->kind, false);
    if (!own || !own->field_count)
        return CEL_T(DYN);
    struct cel_type *type = cel_type_new_object(types->unit, kind->kind, own->field_count + 3);
    for (size_t i = 0; i < own->field_count; i++)
        cel_type_add_field(type, own->fields[i].name, own->fields[i].type);
    cel_type_add_field(type, "apiVersion", CEL_T(STRING));
    cel_type_add_field(type, "kind", CEL_T(STRING));
    cel_type_add_field(
        type, "metadata",
        message_type(types,
                     kind_set_message(types->kinds, "io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta")));
    return type;
}

static bool is_named(const json_t *rules, const struct schema_kind *kind)
{
    for (size_t i = 0; i < json_array_size(rules); i++) {
        const json_t *rule = json_array_get(rules, i);
        if (json_has_text(json_at(rule, "resources"), kind->plural) &&
            json_has_text(json_at(rule, "apiGroups"), kind->group) &&
            json_has_text(json_at(rule, "apiVersions"), kind->version))
            return true;
    }
    return false;
}

struct subjects {
    const struct schema_kind *kinds[KINDS_MAX];
    struct cel__scope scopes[KINDS_MAX];
    size_t count;
};

static void check_member(json_t *out, const struct subjects *subjects, const json_t *validations,
                         size_t index, const char *member)
{
    struct buf warning buf_auto = BUF_INIT;
    for (size_t i = 0; i < subjects->count; i++) {
        const struct schema_kind *kind = subjects->kinds[i];
        const char *fault = cel__expression(&subjects->scopes[i],
                                            json_at(json_array_get(validations, index), member), WANT_ANY)
                                .fault;
        if (fault) /* without its "compilation failed" */
            buf_printf(&warning, "%s%s/%s, Kind=%s%s\n", warning.len ? "\n" : "", kind->group, kind->version,
                       kind->kind, fault + strcspn(fault, ":"));
    }
    if (warning.len)
        json_array_append_new(json_array_ensure(out, "expressionWarnings"),
                              json_pack("{so ss}", "fieldRef",
                                        json_sprintf("spec.validations[%zu].%s", index, member), "warning",
                                        warning.data));
}

json_t *cel_policy_check_types(const json_t *spec, const struct kind_set *kinds)
{
    json_auto_t *schemas = json_array();
    mem_auto struct cel_type **of_messages = mem_calloc(kind_set_message_count(kinds), sizeof(*of_messages));
    struct types types = {cel_unit_new(), kinds, of_messages, schemas};
    const struct cel_type *params = kind_type(&types, cel_policy_param_kind(spec, kinds));
    struct subjects subjects = {0};
    for (size_t i = 0; i < kind_set_count(kinds) && subjects.count < KINDS_MAX; i++) {
        const struct schema_kind *kind = kind_set_at(kinds, i);
        if (!is_named(json_at(spec, "matchConstraints", "resourceRules"), kind))
            continue;
        subjects.kinds[subjects.count] = kind;
        subjects.scopes[subjects.count] = cel__scope(types.unit, kind_type(&types, kind), params);
        cel__declare_variables(&subjects.scopes[subjects.count++], json_at(spec, "variables"));
    }
    json_t *result = json_object();
    const json_t *validations = json_at(spec, "validations");
    for (size_t i = 0; i < json_array_size(validations) &&
                       json_array_size(json_at(result, "expressionWarnings")) < WARNINGS_MAX;
         i++) {
        check_member(result, &subjects, validations, i, "expression");
        check_member(result, &subjects, validations, i, "messageExpression");
    }
    cel_unit_free(types.unit);
    return result;
}
