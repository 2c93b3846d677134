/* What the checks of findings.h share. */
#ifndef KATENA_IMPORT_FINDINGS_INTERNAL_H
#define KATENA_IMPORT_FINDINGS_INTERNAL_H

#include "client/kube.h"
#include "codec/json.h"
#include "import/findings.h"
#include "import/matches.h"

#include <string.h>

struct finder {
    const json_t *object;
    struct findings_cluster *cluster; /* may be NULL */
    json_t *messages;
};

#define finder_add(f, ...) json_array_append_new((f)->messages, json_sprintf(__VA_ARGS__))

/* Borrowed; NULL where there are none, or the cluster is not known. */
const json_t *finder_list(const struct finder *f, const char *resource);
const json_t *finder_get(const struct finder *f, const char *resource, const char *namespace,
                         const char *name);

/* The metadata and spec of a pod, or of the pods of a workload. */
const json_t *finder_pod(const json_t *object);
/* Whether one of its containers has an image that matches, apart from registry, tag and digest. */
bool finder_has_image(const json_t *object, const char *pattern);
/* Whether the cluster runs such an image, or is about to install it by a HelmChart of that name. */
bool finder_runs(const struct finder *f, const char *image, const char *chart);

typedef void finder_check(const struct finder *f);

/* findings_traefik.c */
finder_check find_traefik_kind, find_traefik_routes, find_traefik_class, find_traefik_gateway,
    find_traefik_values, find_traefik_annotations, find_traefik_selector, find_traefik_policy,
    find_ingress_annotations, find_blocked_service;

/* findings_workload.c */
finder_check find_node_labels, find_host_paths, find_bandwidth, find_second_provider;

/* findings_settings.c */
finder_check find_corefile, find_custom_dns, find_dns_selector, find_storage_config, find_storage_class,
    find_chart_fields, find_flannel_address, find_address_pool, find_addon, find_snapshot,
    find_snapshot_secret, find_upgrade_plan;

#endif
