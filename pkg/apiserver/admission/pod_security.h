/*
 * The Pod Security Standards of Kubernetes: what a pod may request from its node, at the levels "baseline"
 * (no known way to escape from the pod) and "restricted" (hardened). Pure.
 *
 * The rules are those of the newest version of the standards, whichever version a namespace names. They are
 * not relaxed for pods with hostUsers=false, since not every node can give them a user namespace.
 */
#ifndef KATENA_ADMISSION_POD_SECURITY_H
#define KATENA_ADMISSION_POD_SECURITY_H

#include "base/buf.h"

#include <jansson.h>
#include <stdbool.h>

enum pod_security { POD_SECURITY_PRIVILEGED, POD_SECURITY_BASELINE, POD_SECURITY_RESTRICTED };

/* "privileged", "baseline" or "restricted"; false for anything else. */
bool pod_security_parse(const char *text, enum pod_security *out);
const char *pod_security_name(enum pod_security level);
bool pod_security_version_is_valid(const char *text); /* "latest", or "v1.x" */

/* Writes to out, which is empty, which rules of the level a pod or template breaks, and with detail also by
 * what: `host namespaces (hostNetwork=true), privileged (container "a" must not set …)`. Nothing when it
 * keeps all.
 */
void pod_security_check(struct buf *out, enum pod_security level, const json_t *pod, bool detail);

#endif
