/* Admission of Jobs. On the request's thread. */
#ifndef KATENA_ADMISSION_JOBS_H
#define KATENA_ADMISSION_JOBS_H

#include "admission/admission.h"

/* Both sides of a partition may create a CronJob's Job for one minute. With one uid, a UUID of version 8,
 * they are one Job after the merge, which has the pods of both. Refuses nothing. */
int admission_job_uid(struct api_call *call, json_t *job);

#endif
