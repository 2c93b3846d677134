/*
 * The control plane behind the stand-in for kube-apiserver: a ledger without peers, the API server, and the
 * chosen controllers. Unlike a node it opens one port, starts no process, and writes only to its data
 * directory and the audit log.
 *
 * A process has at most one, since it sets the API profile (context/profile.h). Main thread.
 */
#ifndef KATENA_ENVTEST_CONTROL_PLANE_H
#define KATENA_ENVTEST_CONTROL_PLANE_H

#include "envtest/settings.h"

struct control_plane;

/* Returns when the API answers. data_dir exists, and may have the data of an earlier start. It and the
 * settings outlive the control plane. After a failure nothing runs. */
int control_plane_start(struct control_plane **out, const struct envtest_settings *settings,
                        const char *data_dir, struct err *err);
void control_plane_stop(struct control_plane *plane);

#endif
