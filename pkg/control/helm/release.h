/*
 * Runs Helm as a cluster administrator, in an in-memory directory that exists only during the run. The calls
 * block.
 */
#ifndef KATENA_HELM_RELEASE_H
#define KATENA_HELM_RELEASE_H

#include "helm/plan.h"

/* One run is ended after so many of the chart's timeouts: for hooks before, the objects, and hooks after. */
#define HELM_STEPS 3

/* Installs or upgrades the release of a chart; without a plan, uninstalls it. It is broken off when cancel_fd
 * can be read. */
int helm_release(const char *program, const struct helm_input *in, const struct helm_plan *plan,
                 int cancel_fd, struct err *err);

#endif
