/* The rules for updates of a Pod that the API server applies itself, depending on the request. Pure. */
#ifndef KATENA_KIND_POD_UPDATE_H
#define KATENA_KIND_POD_UPDATE_H

#include "kind/kind.h"

/* Completes the status of an update: keeps the fields that older clients omit, and makes podIP and podIPs
 * agree. merges: the writer may have merged its addresses into the stored ones. The status is replaced by a
 * copy, so it may be shared with old. */
void pod_update_complete_status(json_t *pod, const json_t *old, bool merges);

/* What a kubelet reports: the states, users and devices of containers, and the QoS class. */
validate_kind pod_update_check_report;

/* The annotations that Kubernetes' components obey. old may be NULL. */
validate_kind pod_update_check_annotations;

#endif
