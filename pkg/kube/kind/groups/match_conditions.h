/* matchConditions, which webhooks and admission policies have. */
#ifndef KATENA_KIND_MATCH_CONDITIONS_H
#define KATENA_KIND_MATCH_CONDITIONS_H

#include "kind/validate/validate_internal.h"

/* at is the list; with_params: the expressions may name `params`. */
void check_match_conditions(struct field_errors *errors, const struct where *at, const json_t *list,
                            bool with_params);

#endif
