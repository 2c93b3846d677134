/* ResourceQuota admission: a write is charged to the quotas in the same transaction. Any thread. */
#ifndef KATENA_ADMISSION_QUOTAS_H
#define KATENA_ADMISSION_QUOTAS_H

#include "context/call.h"

/* Of a create that also changes quotas, as the chain has it. */
#define QUOTA_SUBRESOURCE "quota"

struct api_quotas *quotas_new(void);
void quotas_free(struct api_quotas *quotas);
/* Whether it is the key of a ResourceQuota. */
bool quotas_is_key(const struct resource_key *key);
/* ledger_encode for a call with quota.names: the quotas become part of the transaction. ERR_FORBIDDEN when
 * one has too little left. */
int quotas_encode(struct api_call *call, struct tx *tx);
/* What became of it. */
void quotas_done(struct api_call *call, const struct ledger_result *result);

#endif
