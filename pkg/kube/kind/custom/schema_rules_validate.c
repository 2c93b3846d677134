/*
 * Validates an object against compiled rules, traversing it together with the old object. A value is matched
 * with an old value by member names and by the keys of map-type lists. Transition rules need such a match.
 * Other rules ignore failures in what an update leaves unchanged ("ratcheting"); within a list whose items
 * cannot be matched, the whole list has to be unchanged.
 */
#include "kind/custom/schema_rules_internal.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/quote.h"

#define ROOT AT(NULL, "<nil>")
#define NO_FURTHER "no further validation rules will be run"

struct walk {
    struct field_errors *errors;
    json_t *warnings;
    struct cel_run *run;
    bool ratchets;
};

struct visit {
    const struct rule_place *place;
    const struct where *at;
    const json_t *value, *old;
    struct visit *outer;
    enum { NOT_COMPARED, UNCHANGED, CHANGED } change;
};

static bool is_unchanged(struct visit *visit)
{
    while (!visit->old && visit->outer)
        visit = visit->outer;
    if (visit->change == NOT_COMPARED)
        visit->change = json_equal(visit->value, visit->old) ? UNCHANGED : CHANGED;
    return visit->change == UNCHANGED;
}

static bool has_ended(const struct walk *walk)
{
    return walk->run->cancelled || walk->run->cost > CEL_BUDGET || walk->errors->more;
}

/* Its message, or else its text. */
static char *name_of(const struct rule *rule)
{
    struct cel_value name =
        cel_trim_json(json_at(rule->source, *text_at(rule->source, "message") ? "message" : "rule"));
    return mem_strndup(name.text, cel_shorten(name, CEL_MESSAGE_MAX).len);
}

/* For a rule that could not be evaluated; takes the detail. */
static void report_failure(struct walk *walk, const struct visit *visit, char *detail)
{
    error_invalid_text(walk->errors, visit->at ? visit->at : ROOT, text_at(visit->place->schema, "type"),
                       detail);
    free(detail);
}

static char *explain_error(const struct cel_run *run, const struct rule *rule, const char *error)
{
    mem_auto char *name = name_of(rule);
    if (run->cancelled)
        return mem_printf("'%s': " NO_FURTHER " due to call cost exceeds limit for rule: %s", error, name);
    if (!strncmp(error, "no such overload", strlen("no such overload")))
        return mem_printf("'%s': call arguments did not match a supported operator, function or macro "
                          "signature for rule: %s",
                          error, name);
    return mem_printf("%s evaluating rule: %s", error, name);
}

/* Lists and objects are too long to be shown. */
static void add_finding(struct field_errors *errors, const struct visit *visit, const struct rule *rule,
                        const char *detail)
{
    const struct where *at = rule->field_path ? AT(visit->at, rule->field_path)
                             : visit->at      ? visit->at
                                              : ROOT;
    const char *reason = text_at(rule->source, "reason");
    bool duplicate = !strcmp(reason, "FieldValueDuplicate");
    if (!strcmp(reason, "FieldValueForbidden")) {
        error_forbidden(errors, at, detail);
    } else if (!strcmp(reason, "FieldValueRequired")) {
        error_required(errors, at, detail);
    } else if (json_is_object(visit->value) || json_is_array(visit->value)) {
        struct buf field buf_auto = BUF_INIT;
        where_append(&field, at);
        if (duplicate)
            field_errors_add(errors, "FieldValueDuplicate", buf_str(&field), "Duplicate value");
        else
            field_errors_add(errors, "FieldValueInvalid", buf_str(&field), "Invalid value: %s", detail);
    } else if (duplicate) {
        error_duplicate(errors, at, visit->value);
    } else {
        error_invalid(errors, at, visit->value, detail);
    }
}

static void report_breach(struct walk *walk, struct visit *visit, const struct rule *rule,
                          const struct cel_value *values)
{
    mem_auto char *detail =
        rule->message.program ? cel_message(cel_evaluate(walk->run, rule->message.program, values)) : NULL;
    if (has_ended(walk)) {
        mem_auto char *source = quote_text(text_at(rule->source, "messageExpression"));
        report_failure(
            walk, visit,
            walk->run->cost > CEL_BUDGET
                ? mem_strdup(
                      "messageExpression evaluation failed due to running out of cost budget, " NO_FURTHER)
                : mem_printf(NO_FURTHER " due to call cost exceeds limit for messageExpression: %s", source));
        return;
    }
    if (!detail) {
        mem_auto char *name = name_of(rule);
        detail = mem_printf("%s%s", *text_at(rule->source, "message") ? "" : "failed rule: ", name);
    }
    if (!walk->ratchets || rule->is_transition || !is_unchanged(visit)) {
        add_finding(walk->errors, visit, rule, detail);
    } else if (walk->warnings && !json_notes_full(walk->warnings)) {
        struct field_errors forgiven = {0};
        add_finding(&forgiven, visit, rule, detail);
        mem_auto char *warning = mem_printf("%s: %s", forgiven.items->field, forgiven.items->message);
        json_note(walk->warnings, warning, strlen(warning));
        field_errors_free(&forgiven);
    }
}

static void apply_rule(struct walk *walk, struct visit *visit, const struct rule *rule)
{
    if (rule->test.fault)
        report_failure(walk, visit, mem_printf("rule compile error: %s", rule->test.fault));
    if (!rule->test.program || (rule->is_transition && !visit->old && !rule->old_is_optional))
        return;
    struct cel_value old = cel_from_json(walk->run, visit->old, visit->place->type);
    struct cel_value values[] = {
        [RULE_SELF] = cel_from_json(walk->run, visit->value, visit->place->type), [RULE_OLD_SELF] = old};
    if (rule->old_is_optional)
        values[RULE_OLD_SELF] = (struct cel_value){.kind = CEL_OPTIONAL, .inner = visit->old ? &old : NULL};

    struct cel_value result = cel_evaluate(walk->run, rule->test.program, values);
    if (walk->run->cost > CEL_BUDGET)
        report_failure(walk, visit, mem_strdup(CEL_BUDGET_SPENT));
    else if (result.kind == CEL_ERROR)
        report_failure(walk, visit, explain_error(walk->run, rule, result.text));
    else if (!cel_is_true(result))
        report_breach(walk, visit, rule, values);
    cel_run_clear(walk->run);
}

static void visit_value(struct walk *walk, struct visit visit);

static void put_key(struct buf *out, const json_t *keys, const json_t *item)
{
    buf_clear(out);
    for (size_t i = 0; i < json_array_size(keys); i++) {
        json_put_identity(out, json_object_get(item, json_string_value(json_array_get(keys, i))));
        buf_putc(out, ',');
    }
}

static void visit_items(struct walk *walk, struct visit *list, const struct rule_place *place)
{
    const json_t *keys = json_at(list->place->schema, "x-kubernetes-list-map-keys");
    json_auto_t *old_by_key = json_array_size(keys) && list->old ? json_object() : NULL;
    struct buf key buf_auto = BUF_INIT;
    for (size_t i = old_by_key ? json_array_size(list->old) : 0; i--;) {
        put_key(&key, keys, json_array_get(list->old, i));
        json_object_setn_nocheck(old_by_key, key.data, key.len, json_array_get(list->old, i));
    }
    for (size_t i = 0; i < json_array_size(list->value); i++) {
        const json_t *item = json_array_get(list->value, i), *old = NULL;
        if (old_by_key) {
            put_key(&key, keys, item);
            old = json_object_getn(old_by_key, key.data, key.len);
        }
        visit_value(walk, (struct visit){place, AT_INDEX(list->at, i), item, old, .outer = list});
    }
}

static void visit_members(struct walk *walk, struct visit *object, const struct rule_place *place)
{
    const char *name = place->name;
    if (name) {
        visit_value(walk, (struct visit){place, AT(object->at, name), json_object_get(object->value, name),
                                         json_object_get(object->old, name), .outer = object});
        return;
    }
    json_t *value;
    json_object_foreach((json_t *)object->value, name, value)
    {
        visit_value(walk, (struct visit){place, AT_KEY(object->at, name), value,
                                         json_object_get(object->old, name), .outer = object});
    }
}

static void visit_value(struct walk *walk, struct visit visit)
{
    if (!visit.value || json_is_null(visit.value))
        return;
    if (json_is_null(visit.old))
        visit.old = NULL;
    for (size_t i = 0; i < visit.place->rule_count && !has_ended(walk); i++)
        apply_rule(walk, &visit, &visit.place->rules[i]);
    for (const struct rule_place *child = visit.place->children; child && !has_ended(walk);
         child = child->sibling) {
        if (!child->name && json_is_array(visit.value))
            visit_items(walk, &visit, child);
        else
            visit_members(walk, &visit, child);
    }
}

/* Rules count on types, required fields and bounds. */
static bool is_unfit_for_rules(const struct field_errors *errors)
{
    static const char *const reasons[] = {"FieldValueNotSupported", "FieldValueRequired",
                                          "FieldValueTooLong",      "FieldValueTooMany",
                                          "FieldValueTypeInvalid",  NULL};
    for (size_t i = 0; i < errors->count; i++)
        if (is_one_of(errors->items[i].reason, reasons))
            return true;
    return false;
}

void schema_rules_validate(struct field_errors *errors, json_t *warnings, const struct schema_rules *rules,
                           const json_t *object, const json_t *old)
{
    if (!rules)
        return;
    if (is_unfit_for_rules(errors)) {
        error_invalid(errors, ROOT, NULL,
                      "some validation rules were not checked because the object was invalid; correct the "
                      "existing errors to complete validation");
        return;
    }
    struct walk walk = {errors, warnings, &(struct cel_run){0}, .ratchets = true};
    visit_value(&walk, (struct visit){rules->root, .value = object, .old = old});
}

/* It has to pass where it stays, and where it is new. */
void schema_rules__validate_default(struct field_errors *errors, struct cel_run *run, const struct where *at,
                                    const struct rule_place *place)
{
    const json_t *value = json_at(place->schema, "default");
    struct walk walk = {errors, .run = run};
    size_t found_before = errors->count;
    visit_value(&walk, (struct visit){place, at, value, .old = value});
    if (errors->count == found_before)
        visit_value(&walk, (struct visit){place, at, value, .old = NULL});
}
