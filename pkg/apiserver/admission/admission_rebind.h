/* Steps of admission for what object/storage_rebind.h and object/storage_source.h name. */
#ifndef KATENA_ADMISSION_REBIND_H
#define KATENA_ADMISSION_REBIND_H

#include "context/call.h"

int admission_rebind_request(struct api_call *call, json_t *volume);
int admission_rebind_claim(struct api_call *call, json_t *claim);
int admission_source_finalizer(struct api_call *call, json_t *snapshot);

#endif
