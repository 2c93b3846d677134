/* Compiles the CEL rules of a schema. Errors are kept for schema_rules_check.c to report. */
#include "kind/custom/schema_rules_internal.h"

#include "codec/json.h"

/* Reads .name or ['name'], and returns the rest; NULL when neither is there. */
static const char *read_step(struct buf *name, const char *path)
{
    static const char letters[] = "abfnrtv'\\", meanings[] = "\a\b\f\n\r\t\v'\\";
    buf_clear(name);
    if (*path == '.') {
        buf_append(name, path + 1, strcspn(path + 1, ".[]"));
        return name->len ? path + 1 + name->len : NULL;
    }
    if (strncmp(path, "['", 2) != 0)
        return NULL;
    for (path += 2; *path && *path != '\''; path++) {
        const char *letter = NULL;
        if (*path == '\\' && !(letter = memchr(letters, *++path, sizeof(letters) - 1)))
            return NULL;
        buf_putc(name, letter ? meanings[letter - letters] : *path);
    }
    return !strncmp(path, "']", 2) ? path + 2 : NULL;
}

static const char *compile_path(struct cel_unit *unit, const json_t *schema, const char *path)
{
    struct buf shown buf_auto = BUF_INIT, name buf_auto = BUF_INIT;
    while (*path && schema) {
        if (!(path = read_step(&name, path)))
            return NULL;
        const json_t *properties = json_at(schema, "properties");
        schema = properties ? json_at(properties, buf_str(&name)) : json_at(schema, "additionalProperties");
        where_append(&shown, properties ? AT(NULL, buf_str(&name)) : AT_KEY(NULL, buf_str(&name)));
    }
    return schema && shown.len ? cel_unit_strdup(unit, buf_str(&shown)) : NULL;
}

static struct rule_expression compile_expression(struct cel_unit *unit, const struct cel_env *env,
                                                 const json_t *source, enum cel_kind result)
{
    if (!cel_trim_json(source).len)
        return (struct rule_expression){0};
    struct err err;
    const struct cel_program *program =
        cel_compile(unit, env, json_string_value(source), json_string_length(source), &err);
    if (!program)
        return (struct rule_expression){.fault = cel_unit_strdup(unit, err.message)};
    if (program->type->kind != result)
        return (struct rule_expression){.fault = result == CEL_BOOL ? "cel expression must evaluate to a bool"
                                                                    : "must evaluate to a string"};
    return (struct rule_expression){.program = program};
}

/* Kept out of the recursion, whose frames have to be small. */
__attribute__((noinline)) static void compile_rule(struct cel_unit *unit, struct rule *rule,
                                                   const struct rule_place *place, const json_t *source)
{
    rule->source = source;
    rule->old_is_optional = json_bool_at(source, "optionalOldSelf");
    rule->field_path = compile_path(unit, place->schema, text_at(source, "fieldPath"));
    if (!place->type) {
        rule->test.fault = "unable to convert structural schema to CEL declarations";
        return;
    }
    const struct cel_variable variables[] = {
        [RULE_SELF] = {"self", place->type},
        [RULE_OLD_SELF] = {"oldSelf", rule->old_is_optional
                                          ? cel_type_new(unit, CEL_OPTIONAL, NULL, place->type)
                                          : place->type},
    };
    const struct cel_env env = {.variables = variables, .count = RULE_VARIABLES, .sizes = place->type};
    rule->test = compile_expression(unit, &env, json_at(source, "rule"), CEL_BOOL);
    if (!rule->test.program)
        return;
    rule->is_transition = rule->test.program->uses & 1U << RULE_OLD_SELF;
    rule->message = compile_expression(unit, &env, json_at(source, "messageExpression"), CEL_STRING);
}

static const struct cel_type *type_within(const struct cel_type *whole, const char *name)
{
    if (!whole || !name)
        return whole ? whole->item : NULL;
    const struct cel_field *field = cel_type_field(whole, name, strlen(name));
    return field ? field->type : NULL;
}

/* NULL when there are no rules here or below. */
static struct rule_place *compile_place(struct cel_unit *unit, const struct rule_place *parent,
                                        const char *name, const json_t *schema)
{
    if (!json_is_object(schema))
        return NULL;
    const json_t *sources = json_at(schema, RULES_MEMBER), *items = json_at(schema, "items");
    struct rule_place place = {name, schema, parent ? type_within(parent->type, name) : NULL,
                               .rule_count = json_array_size(sources)};
    if (place.rule_count && !place.type)
        place.type = cel_type_of_schema(unit, schema, "selfType",
                                        !parent || json_bool_at(schema, "x-kubernetes-embedded-resource"));
    struct rule *rules = cel_unit_alloc(unit, place.rule_count * sizeof(*rules));
    for (size_t i = 0; i < place.rule_count; i++)
        compile_rule(unit, &rules[i], &place, json_array_get(sources, i));
    place.rules = rules;

    struct rule_place **last = &place.children;
    json_t *properties = json_at(schema, "properties"), *property;
    const char *key;
    json_object_foreach(properties, key, property)
    {
        if ((*last = compile_place(unit, &place, key, property)))
            last = &(*last)->sibling;
    }
    *last = compile_place(unit, &place, NULL, items ? items : json_at(schema, "additionalProperties"));
    return place.rule_count || place.children
               ? memcpy(cel_unit_alloc(unit, sizeof(place)), &place, sizeof(place))
               : NULL;
}

struct schema_rules *schema_rules_compile(const json_t *schema)
{
    struct cel_unit *unit = cel_unit_new();
    struct schema_rules *rules = cel_unit_alloc(unit, sizeof(*rules));
    *rules = (struct schema_rules){unit, compile_place(unit, NULL, NULL, schema)};
    if (!rules->root) {
        cel_unit_free(unit);
        return NULL;
    }
    json_incref((json_t *)schema);
    return rules;
}

void schema_rules_free(struct schema_rules *rules)
{
    if (!rules)
        return;
    json_decref((json_t *)rules->root->schema);
    cel_unit_free(rules->unit);
}
