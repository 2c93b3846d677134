/* The decisions of a rotation of the cluster's keys (docs/internals/key-rotation.md). Pure. */
#ifndef KATENA_CLUSTER_CA_ROTATION_PLAN_H
#define KATENA_CLUSTER_CA_ROTATION_PLAN_H

#include "context/cluster_keys.h"

#define CA_ROTATION_OVERLAP_S (30LL * 24 * 3600)
#define CA_ROTATION_OVERLAP_MAX_S (365LL * 24 * 3600)

/* The cluster as one node sees it. */
struct ca_rotation_view {
    struct cluster_keys chain;
    json_t *members; /* the items of nodes_list */
    size_t quorum, encryption_keys;
    uint32_t generation, compromised_generation; /* of this node's keys */
};

bool ca_rotation_has_quorum(const struct ca_rotation_view *view);
const json_t *ca_rotation_member(const struct ca_rotation_view *view, const char *name); /* NULL: none */
/* Whether the current rotation was requested for this node. */
bool ca_rotation_names(const struct ca_rotation_view *view, const char *name);

/* A request is {"compromised": BOOL, "nodes": [NAME], "force": BOOL, "overlapSeconds": N, "sinceMicros": N},
 * each optional. */
int ca_rotation_check_request(const json_t *request, struct err *err);

/* The new content of `current` for a valid request, the caller's; NULL if the request repeats the current
 * rotation, unless this node takes it over. ERR_CONFLICT: it is refused. The quorum is not checked. */
int ca_rotation_declare(json_t **out, const struct ca_rotation_view *view, const json_t *request,
                        int64_t now_us, struct err *err);

enum ca_rotation_action {
    CA_ROTATION_NONE,
    CA_ROTATION_WAIT,
    CA_ROTATION_REMOVE,
    CA_ROTATION_ISSUE,
    CA_ROTATION_ENFORCE,
    CA_ROTATION_FINISH,
};

struct ca_rotation_step {
    enum ca_rotation_action action;
    const char *text; /* for users; static */
    const char *node; /* to remove; borrowed from the view */
};
struct ca_rotation_step ca_rotation_next(const struct ca_rotation_view *view);

/* Whether this node takes the steps: the one that took the request, or else the first reachable member that
 * stays. If two do for a moment, the chain accepts the writes of one. */
bool ca_rotation_is_driver(const struct ca_rotation_view *view);

/* {KEY: NAME} of the members that get the keys, the caller's. */
json_t *ca_rotation_recipients(const struct ca_rotation_view *view);

#endif
