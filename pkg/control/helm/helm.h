/*
 * The Helm controller: applies k3s-compatible HelmCharts and HelmChartConfigs by running the `helm` binary on
 * one of the nodes (docs/workloads/manifests.md). It is not a controller of the manager, whose workers must
 * not block for minutes.
 */
#ifndef KATENA_HELM_HELM_H
#define KATENA_HELM_HELM_H

#include "client/node_component.h"

#define HELM_USER "system:katena:helm"

/* Its stop ends a Helm that is at work. */
extern const struct node_component helm_component;

#endif
