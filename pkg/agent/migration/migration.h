/*
 * Live migration: pods that leave this node, or come to it, while they run
 * (docs/workloads/live-migration.md). It works on the tasks of the kubelet's pods, and begins and ends with
 * the kubelet.
 */
#ifndef KATENA_MIGRATION_H
#define KATENA_MIGRATION_H

/* For kubelet_options. Static; any thread. */
const struct migrator *migration_migrator(void);

#endif
