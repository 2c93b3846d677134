/*
 * The audit log of a node: one Event of audit.k8s.io/v1 per line. A full file is rotated to a name with the
 * time (audit-2026-01-02T03-04-05.000.log), and the oldest rotated files are deleted. Any thread.
 */
#ifndef KATENA_AUDIT_AUDIT_H
#define KATENA_AUDIT_AUDIT_H

#include "base/err.h"

#include <jansson.h>

/* As kube-apiserver's options, and as they were written. NULL: not given. */
struct audit_options {
    const char *policy_file;
    const char *path;       /* "-": standard output */
    const char *max_size;   /* of a file, in MiB; 100 */
    const char *max_backup; /* files beside it; 10, or 100 with max_age. 0: any number */
    const char *max_age;    /* of those, in days; 0: any */
};

struct audit;

/* Validates options that have a policy and a path, and writes nothing. ERR_IO: the policy is unreadable. */
int audit_check(const struct audit_options *options, struct err *err);
/* Whether this process could create the log, or append to it. It writes nothing either. */
int audit_check_writable(const struct audit_options *options, struct err *err);

/* *out is the caller's, also after a failure; it stays NULL when no option is given. */
int audit_open(struct audit **out, const struct audit_options *options, struct err *err);
void audit_close(struct audit *audit); /* NULL is fine */

const json_t *audit_policy(const struct audit *audit); /* see policy.h */

/* What cannot be written is lost, and the node's log says so: requests go on. */
void audit_write(struct audit *audit, const json_t *event);

#endif
