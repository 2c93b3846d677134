/*
 * Serves Kubernetes' VolumeSnapshots for volumes of the built-in classes, by ClaimSnapshots
 * (docs/storage/snapshots.md). It does for them what the snapshot controller and a driver's sidecar would,
 * and leaves those of other drivers alone. One server acts. It watches nothing until the kinds are defined.
 */
#ifndef KATENA_VOLUME_SNAPSHOT_SNAPSHOTTER_H
#define KATENA_VOLUME_SNAPSHOT_SNAPSHOTTER_H

#include "client/node_component.h"

extern const struct node_component volume_snapshots_component;

#endif
