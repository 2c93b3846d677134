/* The kubelet's tunable settings, by the names of its flags in Kubernetes. Pure. */
#ifndef KATENA_KUBELET_SETTINGS_H
#define KATENA_KUBELET_SETTINGS_H

#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>

#define KUBELET_PODS_MAX 110
#define KUBELET_LOG_BYTES (INT64_C(10) << 20)
#define KUBELET_LOG_FILES 5
#define KUBELET_IMAGE_GC_HIGH 85
#define KUBELET_IMAGE_GC_LOW 80

struct kubelet_reserved {
    int64_t cpu_milli, memory_bytes, storage_bytes;
};

/* 0 stands for the default. */
struct kubelet_settings {
    int64_t max_pods, log_bytes, log_files;
    int64_t image_gc_high, image_gc_low; /* percent of disk usage */
    struct kubelet_reserved system, kube;
    const char *soft_thresholds, *soft_periods; /* borrowed, for pressure_soft_parse; NULL: none */
    int64_t soft_pod_grace_s;                   /* the most that a pod gets in a soft eviction */
    int64_t pod_pids_max;                       /* negative: no limit either */
    bool seccomp_default;                       /* a container that names no profile gets the runtime's */
};

/* ERR_NOT_FOUND: the name is not that of a setting. value must outlive the settings. */
int kubelet_settings_set(struct kubelet_settings *settings, const char *name, const char *value,
                         struct err *err);
/* Whether the settings fit together, once all are set. */
int kubelet_settings_check(const struct kubelet_settings *settings, struct err *err);

/* Both reservations together. */
struct kubelet_reserved kubelet_settings_reserved(const struct kubelet_settings *settings);

#endif
