/* What the rules of APIServices share with the aggregator. Pure. */
#ifndef KATENA_KIND_API_SERVICE_H
#define KATENA_KIND_API_SERVICE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* groupPriorityMinimum of the groups that the API serves itself. */
#define API_SERVICE_BUILT_IN_PRIORITY 18000
#define API_SERVICE_CUSTOM_PRIORITY 1000
/* Their versionPriority. */
#define API_SERVICE_BUILT_IN_VERSION_PRIORITY 15
#define API_SERVICE_CUSTOM_VERSION_PRIORITY 100

/* Whether it is the one built-in group that another server may take over. */
bool api_service_may_take_over(const char *group);
/* Whether no APIService can send a group version elsewhere. */
bool api_service_stays_local(const char *group, const char *version);

/* Status, reason and message of the condition Available of a local one; the caller's. */
json_t *api_service_local(void);
/* Sets that condition, unless it has this reason already: messages differ with each try. Whether it did. */
bool api_service_set_available(json_t *service, json_t *condition, int64_t now_us);

#endif
