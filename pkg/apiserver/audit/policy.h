/* The audit policy (a Policy of audit.k8s.io/v1): what is recorded for which request. Pure. */
#ifndef KATENA_AUDIT_POLICY_H
#define KATENA_AUDIT_POLICY_H

#include "base/err.h"
#include "validator/rbac.h"

#include <jansson.h>

enum audit_level { AUDIT_NONE, AUDIT_METADATA, AUDIT_REQUEST, AUDIT_REQUEST_RESPONSE };
enum audit_stage { AUDIT_RECEIVED, AUDIT_STARTED, AUDIT_COMPLETE };
/* Their names, up to a NULL. */
extern const char *const audit_levels[];
extern const char *const audit_stages[];

/* ERR_INVALID also for a member that is not known: a rule that is misspelt would match more than is meant. */
int audit_policy_check(const json_t *policy, struct err *err);

struct audit_verdict {
    enum audit_level level;
    unsigned omitted; /* 1 << stage */
    bool omits_managed_fields;
};
/* By the first rule that matches. */
struct audit_verdict audit_policy_judge(const json_t *policy, const struct rbac_attributes *request);

#endif
