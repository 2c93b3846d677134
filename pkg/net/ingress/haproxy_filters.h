/*
 * Renders filters (filter/filter.h) as rules of a haproxy backend. Pure. What haproxy's rules cannot do is in
 * haproxy_filters.lua, which is loaded only if a filter needs it.
 */
#ifndef KATENA_INGRESS_HAPROXY_FILTERS_H
#define KATENA_INGRESS_HAPROXY_FILTERS_H

#include "base/buf.h"
#include "ingress/filter/filter.h"
#include "ingress/plan.h"

#define HAPROXY_LUA "filters.lua"
#define HAPROXY_USERS "users.map" /* has passwords */

/* The rules read X-Real-Ip and X-Forwarded-Proto, txn.host, and the variables of haproxy_tls.h. */
void haproxy_put_filters(struct buf *out, const json_t *filters);

bool haproxy_uses_filter(const struct ingress_plan *plan, enum ingress_filter_type type);
bool haproxy_needs_lua(const struct ingress_plan *plan);

/* The sections that the rules of a plan refer to. socket_options: for a socket that only haproxy may use. */
void haproxy_put_filter_sections(struct buf *out, const struct ingress_plan *plan,
                                 const char *socket_options);

/* Adds the texts of the files that they read, by their names. */
void haproxy_add_filter_files(json_t *files, const struct ingress_plan *plan);

#endif
