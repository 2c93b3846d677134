/* The steps of admission.c for pods/status that depend on who writes. */
#ifndef KATENA_ADMISSION_POD_STATUS_H
#define KATENA_ADMISSION_POD_STATUS_H

#include "admission/admission.h"

int admission_pod_status(struct api_call *call, json_t *pod);
int admission_pod_status_valid(struct api_call *call, json_t *pod);

#endif
