/* See tenant.h. */
#include "context/tenant.h"

#include "base/mem.h"

#include <string.h>

/* Where the name of a service account begins; NULL for other users. */
static const char *account_name(const char *user)
{
    size_t len = strlen(TENANT_ACCOUNT_PREFIX);
    const char *colon = strncmp(user, TENANT_ACCOUNT_PREFIX, len) ? NULL : strchr(user + len, ':');
    return colon ? colon + 1 : NULL;
}

char *tenant_of(const char *user)
{
    const char *name = account_name(user);
    return name ? mem_strndup(user, (size_t)(name - user)) : mem_strdup(user);
}

bool tenant_is_namespace(const char *user)
{
    return account_name(user) != NULL;
}
