/*
 * Undo: reverts a unit of change with new writes (docs/operations/undo.md).
 *
 * It keeps no state. Each call computes its plan from the history and the present objects, so any node can
 * finish an undo that another has begun. The calls block, and must not run on an HTTP thread. They check the
 * caller's permissions themselves. *out is the caller's, and NULL after an error.
 */
#ifndef KATENA_UNDO_UNDO_H
#define KATENA_UNDO_UNDO_H

#include "context/shared.h"

struct undo_caller {
    struct api_server *server;
    struct api_user user;
    const atomic_bool *left; /* becomes true when nobody waits for the result any more */
    /* Called after each write that was attempted in the user's name. */
    void (*audit)(void *arg, const struct api_request *request, const struct api_response *response);
    void *audit_arg;
};

/* The input names a target: {} for the caller's last change, {transaction}, {namespace, to}, or {object:
 * {group, resource, namespace, name}} for the last change that a person made to it. Writes nothing. */
int undo_plan(const struct undo_caller *caller, const json_t *input, json_t **out, struct err *err);

/* The input is the `request` of a plan. ERR_CONFLICT, with nothing written: the plan would be another one
 * now. A step that fails is no error of the call: it has an `error` in the result. */
int undo_apply(const struct undo_caller *caller, const json_t *input, json_t **out, struct err *err);

/* The input is the same. Deletes the stale pods whose turn it is, and reports the workloads that have not
 * recovered. The client calls it for as long as the last result has `recovering`. */
int undo_recover(const struct undo_caller *caller, const json_t *input, json_t **out, struct err *err);

/* The input is {session} of a result. Records that the caller has seen the undo succeed. Until then, undoing
 * the caller's last change continues this undo instead of reverting it. */
int undo_finish(const struct undo_caller *caller, const json_t *input, json_t **out, struct err *err);

/* {items, truncated}, newest first: the changes that users have made, and the objects that they have deleted
 * and that are still missing. The input may have a namespace. */
int undo_list_changes(const struct undo_caller *caller, const json_t *input, json_t **out, struct err *err);
int undo_list_deleted(const struct undo_caller *caller, const json_t *input, json_t **out, struct err *err);

#endif
