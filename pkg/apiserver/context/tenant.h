/*
 * Tenants, between which a node's resources are shared. A tenant is a user, or all service accounts of one
 * namespace, since whoever may edit a namespace can create any number of them. Pure.
 */
#ifndef KATENA_CONTEXT_TENANT_H
#define KATENA_CONTEXT_TENANT_H

#include <stdbool.h>

#define TENANT_ACCOUNT_PREFIX "system:serviceaccount:" /* NAMESPACE:NAME follows */

/* The name of a user's tenant, which the caller frees. */
char *tenant_of(const char *user);
/* Whether the user is a service account. */
bool tenant_is_namespace(const char *user);

#endif
