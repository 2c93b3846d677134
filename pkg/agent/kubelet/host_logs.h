/*
 * Publishes container logs where log shippers expect them, below the host's log directory (/var/log):
 *
 *     pods/                                        a read-only bind mount of <data-dir>/pods-logs
 *     containers/POD_NAMESPACE_CONTAINER-ID.log    a symbolic link into pods/, for each run that has a log
 *
 * A link in place of the mount would dangle in a pod that mounts only /var/log. Both outlive the kubelet, as
 * containers do; <data-dir>/host-logs records the directory. Failures are logged, and stop no pod.
 *
 * Threads: the functions of a pod run on its task, or before the tasks have started.
 */
#ifndef KATENA_KUBELET_HOST_LOGS_H
#define KATENA_KUBELET_HOST_LOGS_H

#include <stdbool.h>
#include <stdint.h>

#define HOST_LOGS_DIR "/var/log"

struct kubelet_instance;
struct kubelet_pod;

/* Publishes them in dir, and no longer in another directory. False: dir is NULL, or cannot be used. */
bool host_logs_publish(const char *data_dir, const char *dir);
/* Removes the mount and the node's links. The logs stay in the data directory. */
void host_logs_withdraw(const char *data_dir);

void host_logs_link(const struct kubelet_pod *pod, const char *container, const struct kubelet_instance *run);
/* Removes the links of a container's runs before that attempt; with container NULL, all links of the pod. */
void host_logs_unlink(const struct kubelet_pod *pod, const char *container, uint32_t attempt);

#endif
