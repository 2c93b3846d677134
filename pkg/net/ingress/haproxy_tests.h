/* Renders the tests of a condition or an override (routing.h) as ACLs. Pure. */
#ifndef KATENA_INGRESS_HAPROXY_TESTS_H
#define KATENA_INGRESS_HAPROXY_TESTS_H

#include "base/buf.h"

#include <jansson.h>
#include <stdbool.h>

/* Appends the ACLs that are not in the set `defined` of this frontend, and adds them to it. Then appends
 * rules that refuse a request for which a test cannot be decided. scope: ACLs for the requests that matter.
 */
void haproxy_prepare_tests(struct buf *out, const json_t *condition, const char *scope, json_t *defined);

/* Ends a rule with those ACLs. folded: see haproxy_put_folded_conditions. */
void haproxy_put_tests(struct buf *out, const json_t *condition, bool folded);

#endif
