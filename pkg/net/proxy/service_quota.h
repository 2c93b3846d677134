/*
 * Limits the rules of Services. Ports multiply with addresses, source ranges and endpoints, so a small object
 * can ask for millions. Each namespace has a quota, and so has the node. The smallest Services are admitted
 * first; one that does not fit gets no rules at all. Pure.
 */
#ifndef KATENA_PROXY_SERVICE_QUOTA_H
#define KATENA_PROXY_SERVICE_QUOTA_H

#include "proxy/model.h"

/* In about what an element of a map costs. */
#define SERVICE_QUOTA_NAMESPACE 50000
#define SERVICE_QUOTA_NODE 100000

/* Brings m->refused up to date if a Service is stale, and makes those stale for which that changes. */
void service_quota_follow(struct proxy_model *m);

#endif
