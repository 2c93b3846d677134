/*
 * Live migration of running pods from and to this node (docs/workloads/live-migration.md). It runs on the
 * tasks of the kubelet's pods, and starts and stops with the kubelet.
 */
#ifndef KATENA_MIGRATION_H
#define KATENA_MIGRATION_H

/* For kubelet_options. Static; any thread. */
const struct migrator *migration_migrator(void);

#endif
