/* Reports the errors in the CEL rules of a CustomResourceDefinition when it is written. */
#include "kind/custom/schema_rules_internal.h"

#include "base/mem.h"
#include "codec/json.h"

#define RULE_COST_MAX 10000000
#define SCHEMA_COST_MAX 100000000
#define DEAREST_TOLD 4
#define UNBOUNDED UINT64_MAX

struct check {
    struct field_errors *errors;
    struct cel_run defaults;
    uint64_t cost;
    struct dear {
        uint64_t cost;
        char *path;
    } dearest[DEAREST_TOLD]; /* in falling order */
};

/* What the lists and maps around a place mean for it. */
struct surroundings {
    uint64_t occurrences;          /* in one object, at most */
    const struct where *unmatched; /* the outermost list whose items have no old ones to be matched with */
};

static char *path_text(const struct where *at)
{
    struct buf text = BUF_INIT;
    where_append(&text, at);
    return buf_steal(&text);
}

static bool has_line_break(struct cel_value text)
{
    return memchr(text.text, '\n', text.len) || memchr(text.text, '\r', text.len);
}

static bool is_blank(const json_t *text)
{
    return json_string_length(text) && !cel_trim_json(text).len;
}

void check_rule_message(struct field_errors *errors, const struct where *at, const json_t *message)
{
    if (is_blank(message))
        error_invalid(errors, at, message, "must be non-empty if specified");
    else if (has_line_break(cel_trim_json(message)))
        error_invalid(errors, at, message, "must not contain line breaks");
}

static void check_form(struct field_errors *errors, const struct where *at, const struct rule *rule)
{
    static const char *const reasons[] = {"FieldValueDuplicate", "FieldValueForbidden", "FieldValueInvalid",
                                          "FieldValueRequired", NULL};
    const json_t *message = json_at(rule->source, "message"), *path = json_at(rule->source, "fieldPath");
    const char *reason = json_str(rule->source, "reason");
    struct cel_value test = cel_trim_json(json_at(rule->source, "rule"));
    if (!test.len)
        error_required(errors, AT(at, "rule"), "rule is not specified");
    else if (json_string_length(message))
        check_rule_message(errors, AT(at, "message"), message);
    else if (has_line_break(test))
        error_required(errors, AT(at, "message"), "message must be specified if rule contains line breaks");
    if (is_blank(json_at(rule->source, "messageExpression")))
        error_required(errors, AT(at, "messageExpression"),
                       "messageExpression must be non-empty if specified");
    if (reason && !is_one_of(reason, reasons))
        error_not_supported(errors, AT(at, "reason"), reason, reasons);
    if (strpbrk(json_or_empty_(path), "\r\n"))
        error_invalid(errors, AT(at, "fieldPath"), path, "must not contain line breaks");
    if (json_string_length(path) && !rule->field_path)
        error_invalid(errors, AT(at, "fieldPath"), path, "must be a valid path");
}

static void refuse_cost(struct field_errors *errors, const struct where *at, const char *what, double factor)
{
    mem_auto char *times =
        factor > 100 ? mem_strdup("more than 100") : mem_printf("%.*f", factor < 1.5 ? 6 : 1, factor);
    mem_auto char *detail =
        mem_printf("%s exceeds budget by factor of %sx (try simplifying the rule, or adding maxItems, "
                   "maxProperties, and maxLength where arrays, maps, and strings are declared)",
                   what, times);
    error_forbidden(errors, at, detail);
}

static void count_cost(struct check *check, const struct where *at, uint64_t cost)
{
    if (cost > RULE_COST_MAX) {
        mem_auto char *what = mem_printf("estimated %s cost", at->name);
        refuse_cost(check->errors, at, what, (double)cost / RULE_COST_MAX);
    }
    check->cost = cel_cost_sum(check->cost, cost);
    struct dear *place = &check->dearest[DEAREST_TOLD - 1];
    if (cost < SCHEMA_COST_MAX / 100 || cost <= place->cost)
        return;
    free(place->path);
    for (; place > check->dearest && place[-1].cost < cost; place--)
        *place = place[-1];
    *place = (struct dear){cost, path_text(at)};
}

static void check_expressions(struct check *check, const struct where *at, const struct rule *rule,
                              struct surroundings around)
{
    if (rule->test.fault)
        error_invalid(check->errors, AT(at, "rule"), rule->source, rule->test.fault);
    if (!rule->test.program)
        return;
    count_cost(check, AT(at, "rule"), cel_cost_product(rule->test.program->estimate, around.occurrences));
    if (rule->message.program)
        count_cost(check, AT(at, "messageExpression"), rule->message.program->estimate);
    if (rule->message.fault) {
        mem_auto char *detail = mem_printf("messageExpression %s", rule->message.fault);
        error_invalid(check->errors, AT(at, "messageExpression"), rule->source, detail);
    }
    if (rule->is_transition && around.unmatched) {
        mem_auto char *list = path_text(around.unmatched);
        mem_auto char *detail =
            mem_printf("oldSelf cannot be used on the uncorrelatable portion of the schema within %s", list);
        error_invalid(check->errors, AT(at, "rule"), json_at(rule->source, "rule"), detail);
    }
    const json_t *optional = json_at(rule->source, "optionalOldSelf");
    if (!rule->is_transition && json_is_boolean(optional))
        error_invalid(check->errors, AT(at, "optionalOldSelf"), optional,
                      "may not be set if oldSelf is not used in rule");
}

static struct surroundings within(struct surroundings around, const struct where *at, const json_t *schema)
{
    bool is_list = json_at(schema, "items");
    if (!is_list && !json_at(schema, "additionalProperties"))
        return around;
    int64_t most = json_int_or(-1, schema, is_list ? "maxItems" : "maxProperties");
    around.occurrences = most < 0 ? UNBOUNDED : cel_cost_product(around.occurrences, most);
    if (is_list && !around.unmatched && strcmp(text_at(schema, "x-kubernetes-list-type"), "map") != 0)
        around.unmatched = at;
    return around;
}

static void check_place(struct check *check, const struct where *at, const struct rule_place *place,
                        struct surroundings around)
{
    size_t found_before = check->errors->count;
    const char *of_all = json_at(place->schema, "items") ? "items" : "additionalProperties";
    for (const struct rule_place *child = place->children; child; child = child->sibling)
        check_place(check, child->name ? AT_KEY(AT(at, "properties"), child->name) : AT(at, of_all), child,
                    within(around, at, place->schema));

    if (around.occurrences == UNBOUNDED && place->type)
        around.occurrences = CEL_REQUEST_MAX / (place->type->json_len_min + 1);
    for (size_t i = 0; i < place->rule_count; i++) {
        const struct where *here = AT_INDEX(AT(at, RULES_MEMBER), i);
        check_form(check->errors, here, &place->rules[i]);
        check_expressions(check, here, &place->rules[i], around);
    }
    if (check->errors->count == found_before)
        schema_rules__validate_default(check->errors, &check->defaults, AT(at, "default"), place);
}

void schema_rules_check(struct field_errors *errors, const struct where *at, const json_t *schema)
{
    struct schema_rules *rules = schema_rules_compile(schema);
    if (!rules)
        return;
    struct check check = {.errors = errors};
    check_place(&check, at, rules->root, (struct surroundings){.occurrences = 1});
    for (struct dear *dear = check.dearest; dear < check.dearest + DEAREST_TOLD && dear->path; dear++) {
        if (check.cost > SCHEMA_COST_MAX)
            error_forbidden(
                errors, AT(NULL, dear->path),
                "contributed to estimated rule cost total exceeding cost limit for entire OpenAPIv3 schema");
        free(dear->path);
    }
    if (check.cost > SCHEMA_COST_MAX)
        refuse_cost(errors, at, RULES_MEMBER " estimated rule cost total for entire OpenAPIv3 schema",
                    (double)check.cost / SCHEMA_COST_MAX);
    schema_rules_free(rules);
}
