/* Compiled rules: the tree of a schema, without the branches that have no rules. All lives in one unit. */
#ifndef KATENA_KIND_SCHEMA_RULES_INTERNAL_H
#define KATENA_KIND_SCHEMA_RULES_INTERNAL_H

#include "cel/cel.h"
#include "kind/custom/schema_rules.h"

#define RULES_MEMBER "x-kubernetes-validations"

enum { RULE_SELF, RULE_OLD_SELF, RULE_VARIABLES };

struct rule_expression {
    const struct cel_program *program;
    const char *fault; /* why there is no program; NULL also where the expression is not given */
};

struct rule {
    const json_t *source;
    struct rule_expression test, message;
    const char *field_path; /* as findings show it; NULL: none, or no valid one */
    bool is_transition;     /* it names oldSelf */
    bool old_is_optional;
};

struct rule_place {
    const char *name; /* of a property; NULL for all items of a list, or all values of a map */
    const json_t *schema;
    const struct cel_type *type; /* NULL above the first rules, and where the schema gives none */
    const struct rule *rules;
    size_t rule_count;
    struct rule_place *children, *sibling;
};

struct schema_rules {
    struct cel_unit *unit;
    const struct rule_place *root;
};

/* Holds the default of a place against the rules there and below. The run has the budget of all defaults. */
void schema_rules__validate_default(struct field_errors *errors, struct cel_run *run, const struct where *at,
                                    const struct rule_place *place);

#endif
