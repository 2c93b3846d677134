/*
 * The stand-in for etcd. It stores nothing: it answers envtest's health check, and gives its data directory
 * to the stand-in for kube-apiserver. So the objects live exactly as long as they would in etcd: they outlast
 * a restart of the API server, and envtest removes them. Main thread.
 */
#ifndef KATENA_ENVTEST_ETCD_H
#define KATENA_ENVTEST_ETCD_H

#include "base/err.h"

#include <stdbool.h>

struct etcd_stand_in;

/* Returns when it listens. arguments are etcd's flags, NULL-terminated; ignored_flags is as in flags.h.
 * Neither is kept. ERR_INVALID says what katena cannot provide. */
int etcd_start(struct etcd_stand_in **out, const char *const *arguments, const char *ignored_flags,
               struct err *err);
/* With abandoned, it then waits for the API server's end, and calls lifetime_remove_temporary. */
void etcd_stop(struct etcd_stand_in *etcd, bool abandoned);

/* Asks the stand-in at url for a directory, which the caller frees. No other process gets it until this one
 * ends. */
int etcd_claim_directory(char **out, const char *url, struct err *err);

#endif
