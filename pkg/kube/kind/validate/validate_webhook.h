/* Validation that admission webhooks share with conversion webhooks and with policies. */
#ifndef KATENA_KIND_VALIDATE_WEBHOOK_H
#define KATENA_KIND_VALIDATE_WEBHOOK_H

#include "kind/validate/validate_internal.h"

void check_client_config(struct field_errors *errors, const struct where *at, const json_t *config);
void check_service_reference(struct field_errors *errors, const struct where *at, const json_t *service);
/* admissionReviewVersions, conversionReviewVersions */
void check_review_versions(struct field_errors *errors, const struct where *at, const json_t *versions);
/* operations, apiGroups, apiVersions, resources and scope */
void check_admission_rule(struct field_errors *errors, const struct where *at, const json_t *rule);

#endif
