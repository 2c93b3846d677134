/* What Jobs and the templates of Jobs share. */
#ifndef KATENA_KIND_BATCH_JOB_H
#define KATENA_KIND_BATCH_JOB_H

#include "kind/validate/validate_internal.h"

/* The spec of a Job, but for its selector; at is the spec. */
void check_job_spec(struct field_errors *errors, const struct where *at, const json_t *spec);

/* What a Job makes of the ends of its pods. */
void check_failure_policy(struct field_errors *errors, const struct where *at, const json_t *spec);
void check_success_policy(struct field_errors *errors, const struct where *at, const json_t *spec);

#endif
