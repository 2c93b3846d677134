/*
 * Decides what an agent may write into the objects that concern it. Pure. Each check returns 0, or
 * ERR_FORBIDDEN with a text that continues "the agent is not allowed to".
 */
#ifndef KATENA_ADMISSION_AGENT_WRITE_PLAN_H
#define KATENA_ADMISSION_AGENT_WRITE_PLAN_H

#include "base/err.h"

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* Of any object; old may be NULL. A finalizer would outlast the agent, and keep a namespace from ending. It
 * removes only that of a volume's data. */
int agent_check_finalizers(const json_t *object, const json_t *old, bool is_volume, struct err *err);

int agent_check_event(const json_t *event, const char *node, struct err *err);
/* An Event from the future would not expire. */
void agent_clamp_event_times(json_t *event, int64_t now_us);

/* A change of its own Node, except for the addresses. */
int agent_check_node(const json_t *node, const json_t *old, struct err *err);

/* The addresses that others have. */
struct agent_addresses {
    const json_t *nodes;    /* all Nodes, and in their form the servers */
    const json_t *ranges;   /* the CIDRs of pods and Services, as strings */
    const json_t *floating; /* the ConfigMap of helpers/cluster_addresses.h, or NULL */
};
/* The addresses that its Node gains. */
int agent_check_addresses(const json_t *node, const json_t *old, const struct agent_addresses *taken,
                          struct err *err);

/* A change of one of its pods; old NULL: a new mirror pod. */
int agent_check_pod(const json_t *pod, const json_t *old, const json_t *node, struct err *err);

/* Whether the built-in provisioner of a node has made a PersistentVolume. */
bool agent_owns_volume(const json_t *volume, const char *node);
/* claim is the one that the volume names, or NULL. */
int agent_check_new_volume(const json_t *volume, const json_t *claim, const char *node, struct err *err);
/* A retained volume for one of its directories. claim is the one that it names, or NULL. */
int agent_check_retained_volume(const json_t *volume, const json_t *claim, const char *node, struct err *err);
/* A change of one that is neither replicated nor retained. */
int agent_check_volume(const json_t *volume, const json_t *old, struct err *err);

/* An annotation with AGENT_ANNOTATION_PREFIX that differs, borrowed; NULL: none. old may be NULL. */
const char *agent_registration_change(const json_t *node, const json_t *old, bool ignore_removals);

#endif
