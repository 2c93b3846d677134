/* See profile.h. */
#include "context/profile.h"

#include "context/shared.h"

#include <string.h>

static const struct api_profile of_node = {.plugins = PLUGINS_DEFAULT,
                                           .issuers = (const char *const[]){API_TOKEN_ISSUER, NULL},
                                           .audiences = (const char *const[]){API_TOKEN_AUDIENCE, NULL}};
static const struct api_profile *current = &of_node;

const struct api_profile *api_profile(void)
{
    return current;
}

void api_profile_set(const struct api_profile *profile)
{
    current = profile ?: &of_node;
}

static bool has(const char *const *list, const char *text)
{
    while (*list && strcmp(*list, text) != 0)
        list++;
    return *list;
}

bool api_profile_has_issuer(const char *issuer)
{
    return has(current->issuers, issuer);
}

bool api_profile_has_audience(const char *audience)
{
    return has(current->audiences, audience);
}
