/*
 * The CRI messages for a pod's sandbox and its containers, made from the pod object. Every member is
 * allocated, so cri_free frees the whole.
 */
#ifndef KATENA_KUBELET_POD_CONFIG_H
#define KATENA_KUBELET_POD_CONFIG_H

#include "cri/runtime.h"
#include "volume/pod_mounts.h"

#include <jansson.h>
#include <stdint.h>

#define USER_RANGE_SIZE 65536u

struct pod_config_context {
    const json_t *pod;
    const char *log_directory;
    const char *data_dir; /* the node's */
    int64_t node_memory_bytes;
    const json_t *huge_pages; /* of the node; see huge_pages.h */
    int cpus;                 /* that the host can have */
    bool cgroup2;             /* it has version 2 of cgroups */
    bool read_only_trees;     /* the runtime can mount them */
    bool selinux;             /* it gives labels */
    bool seccomp_default;     /* see kubelet_settings */
    int user_range; /* of the host's ids, that the pod's users are: the first one by USER_RANGE_SIZE; 0: the
                       host's */
};

/* Adds what device plugins want a container to have, but for the paths and variables that it has already. */
void pod_config_add_allocations(struct pod_mounts *mounts, json_t *env, const json_t *allocations);

Cri__PodSandboxConfig *pod_config_sandbox(const struct pod_config_context *context, uint32_t attempt);

struct pod_config_container {
    const json_t *spec;
    const Cri__Image *image; /* present, and checked */
    const char *image_user;  /* its USER, which may name a group, too: "1000:2000"; "": none */
    const json_t *env;       /* object of strings */
    const struct pod_mounts *mounts;
    const json_t *allocations; /* of device plugins; may be NULL */
    uint32_t attempt;
    int restarts, pod_restarts;
    const char *target_id;   /* the container whose processes it sees; NULL: none */
    const char *log_path;    /* relative to the log directory */
    const uint8_t *seal_key; /* NULL: nothing is sealed */
};
Cri__ContainerConfig *pod_config_container(const struct pod_config_context *context,
                                           const struct pod_config_container *container);

/* Whether a container takes variables from Secrets; and whether any of a pod does. */
bool pod_config_takes_secrets(const json_t *container);
bool pod_config_any_takes_secrets(const json_t *pod);

bool pod_config_any_privileged(const json_t *pod); /* of its containers */

/* What decides whether a running container is still the one the specification wants. */
void pod_config_hash(char out[17], const json_t *container);

bool pod_config_non_root(const json_t *pod, const json_t *container);

/* oom_score_adj by quality of service: the less a pod's memory was promised, the sooner it goes. */
int pod_config_oom_score(const json_t *pod, const json_t *container, int64_t node_memory_bytes);

#endif
