/* Validates a custom object that a merge has combined from two versions. Pure; arguments are borrowed. */
#ifndef KATENA_MERGE_REPLAYER_CUSTOM_H
#define KATENA_MERGE_REPLAYER_CUSTOM_H

#include "merge/replayer_internal.h"

/* Adds the errors that an update from current to merged would get. If the part's own write gets all of them
 * too, it adds none: then the schema has changed since, and replayer_misfit.c reports the object. */
void orphan_custom_validate(struct field_errors *errors, const struct orphan_part *part, const json_t *merged,
                            const json_t *current);

#endif
