/*
 * x-kubernetes-validations: the CEL rules in the schema of a custom resource. A schema here is the
 * openAPIV3Schema of one version, known to be structural. Pure; compiled rules serve any number of threads.
 */
#ifndef KATENA_KIND_SCHEMA_RULES_H
#define KATENA_KIND_SCHEMA_RULES_H

#include "kind/validate/validate_internal.h"

struct schema_rules;

/* For a definition that is written: finds rules that are malformed, do not compile or may cost too much, and
 * defaults that break a rule. at is the schema. */
void schema_rules_check(struct field_errors *errors, const struct where *at, const json_t *schema);

/* NULL when it has no rules, which the functions below take. Keeps a reference to the schema. */
struct schema_rules *schema_rules_compile(const json_t *schema);
void schema_rules_free(struct schema_rules *rules);

/* Holds an object against the rules; old is NULL on create. errors has what the schema itself has found:
 * after a finding that rules cannot cope with, as a wrong type, they are not run. A rule that is broken by a
 * value which the update leaves as it was adds to warnings instead, a JSON array or NULL. */
void schema_rules_validate(struct field_errors *errors, json_t *warnings, const struct schema_rules *rules,
                           const json_t *object, const json_t *old);

/* The message of a rule, or of a validation of a policy: none, or one line. */
void check_rule_message(struct field_errors *errors, const struct where *at, const json_t *message);

#endif
