/*
 * The Helm controller: applies k3s-compatible HelmCharts and HelmChartConfigs by running the `helm` binary on
 * one of the nodes (docs/workloads/manifests.md). It is not a controller of the manager, whose workers must
 * not block for minutes.
 */
#ifndef KATENA_HELM_HELM_H
#define KATENA_HELM_HELM_H

#include "client/client.h"

#define HELM_USER "system:katena:helm"

struct helm;

struct helm_options {
    struct client *client; /* borrowed until the stop, and nobody else's */
    const char *data_dir;
    const char *node_name;
};

struct helm *helm_start(const struct helm_options *options);
void helm_stop(struct helm *h); /* ends a Helm that is at work; NULL is fine */

#endif
