/* The admission steps (admission.h) of links between clusters: nobody gains rights through one. */
#ifndef KATENA_ADMISSION_ADMISSION_LINKS_H
#define KATENA_ADMISSION_ADMISSION_LINKS_H

#include "admission/admission.h"

int admission_cluster_link(struct api_call *call, json_t *link);
int admission_link_export(struct api_call *call, json_t *export);
int admission_link_subscription(struct api_call *call, json_t *subscription);

#endif
