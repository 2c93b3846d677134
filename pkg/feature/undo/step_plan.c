/* See step_plan.h. */
#include "undo/step_plan.h"

#include "client/kube.h"
#include "codec/json.h"
#include "helpers/revive.h"
#include "history/history.h"
#include "object/storage.h"
#include "object/storage_rebind.h"
#include "replay/replay.h"

#include <string.h>

static void conclude(struct step_decision *out, enum step_action action, const char *reason)
{
    out->action = action;
    out->reason = reason;
}

static bool has_own_status(const struct step_facts *facts)
{
    return !facts->kind || schema_subresource_find(facts->kind, "status");
}

/* The live object may be a successor with another UID, and an undo writes no status subresource. The API
 * server counts a DaemonSet's templates itself. */
static json_t *merge_side(const struct step_facts *facts, const json_t *object)
{
    json_t *copy = json_deep_copy(object);
    json_object_del(json_at(copy, "metadata"), "uid");
    json_object_del(json_at(copy, "metadata", "annotations"), "deprecated.daemonset.template.generation");
    if (has_own_status(facts))
        json_object_del(copy, "status");
    return copy;
}

/* Makes the change between two versions in *object. Adds the fields that have a third value to conflicts. */
static void merge(const struct step_facts *facts, json_t **object, const json_t *from, const json_t *to,
                  json_t *conflicts)
{
    json_auto_t *base = merge_side(facts, from), *wanted = merge_side(facts, to);
    const struct replay_case change = {
        .kind = facts->kind, .verb = REPLAY_CHANGE, .base = base, .orphan = wanted, .current = *object};
    struct replay_decision result;
    replay_decide(&result, &change);
    for (size_t i = 0; conflicts && i < result.loss_count; i++)
        json_note(conflicts, result.losses[i].path + 1, strlen(result.losses[i].path + 1));
    if (result.outcome == REPLAY_PUT) {
        json_decref(*object);
        *object = json_incref(result.merged);
    }
    replay_decision_free(&result);
}

static json_t *without_edits(const struct step_facts *facts, json_t *object, json_t *conflicts)
{
    json_t *result = json_incref(object);
    for (size_t i = json_array_size(facts->edits); i-- > 0;) {
        const json_t *edit = json_array_get(facts->edits, i);
        merge(facts, &result, json_at(edit, "after"), json_at(edit, "before"), conflicts);
    }
    return result;
}

/* Whether two versions, or two objects of one name, say the same. */
static bool is_equivalent(const struct step_facts *facts, const json_t *a, const json_t *b)
{
    json_auto_t *first = revive_object(facts->resource, a, NULL),
                *second = revive_object(facts->resource, b, NULL);
    history_strip(first, !has_own_status(facts));
    history_strip(second, !has_own_status(facts));
    json_object_del(json_at(first, "metadata"), "finalizers");
    json_object_del(json_at(second, "metadata"), "finalizers");
    return json_equal(first, second);
}

/* Apart from field managers and kubectl's annotation. */
static bool is_equal(const json_t *a, const json_t *b)
{
    json_auto_t *first = json_deep_copy(a), *second = json_deep_copy(b);
    history_strip(first, true);
    history_strip(second, true);
    return json_equal(first, second);
}

static bool has_live_version(const struct step_facts *facts, const json_t *object)
{
    return json_equal(json_at(object, "apiVersion"), json_at(facts->live, "apiVersion"));
}

/* A swap gives a restored claim the volume that the application had until then. */
static bool has_swapped_volume(const struct step_facts *facts)
{
    return kube_annotation(facts->live, STORAGE_RESTORED_FOR) &&
           kube_annotation(facts->live, REBIND_FORMER_VOLUME) &&
           !json_equal(json_at(facts->live, "spec", "volumeName"),
                       json_at(facts->created, "spec", "volumeName"));
}

static void undo_creation(struct step_decision *out, const struct step_facts *facts)
{
    bool same = facts->revived || !strcmp(kube_uid(facts->live), kube_uid(facts->created));
    if (!facts->live || !same || kube_deleting(facts->live))
        return;
    if (has_swapped_volume(facts))
        conclude(out, STEP_CONFLICT,
                 "it has the data of another claim now; `katena volume swap` with its name swaps them back");
    else if (facts->changed_later && !is_equivalent(facts, facts->created, facts->live))
        conclude(out, STEP_CONFLICT, "it was changed later");
    else
        out->action = STEP_DELETE;
}

/* Whether the edits could all be made again. After several edits of one field, reverting the last one would
 * take the original value for a conflict. */
static bool is_reverted(const struct step_facts *facts)
{
    json_auto_t *redone = json_incref(facts->live), *conflicts = json_array();
    const json_t *edit;
    size_t i;
    json_array_foreach(facts->edits, i, edit)
        merge(facts, &redone, json_at(edit, "before"), json_at(edit, "after"), conflicts);
    json_auto_t *undone = without_edits(facts, redone, conflicts);
    return !json_array_size(conflicts) && is_equal(undone, facts->live);
}

/* While a swap or a conversion is still running, reverting its request cancels it. */
static bool has_finished_rebinding(const struct step_facts *facts)
{
    const json_t *edit = json_array_get(facts->edits, 0);
    return !kube_annotation(json_at(edit, "before"), REBIND_RECORD) &&
           kube_annotation(json_at(edit, "after"), REBIND_RECORD) &&
           !kube_annotation(facts->live, REBIND_RECORD) && !kube_annotation(facts->live, REBIND_ERROR);
}

static const char *explain_deletion(const struct step_facts *facts)
{
    return !strcmp(facts->resource, "persistentvolumes")
               ? "it was deleted later; `katena volume trash list` shows whether its data is still there"
               : "it was deleted later";
}

static void undo_edits(struct step_decision *out, const struct step_facts *facts)
{
    const json_t *original = json_at(json_array_get(facts->edits, 0), "before");
    if (has_finished_rebinding(facts)) {
        conclude(out, STEP_CONFLICT,
                 "its claim has got another volume; only another `katena volume swap` or `katena volume "
                 "convert` reverses that");
    } else if (!facts->live || kube_deleting(facts->live)) {
        if (!revive_is_derived(facts->resource, original))
            conclude(out, STEP_CONFLICT, explain_deletion(facts));
    } else if (!facts->revived && strcmp(kube_uid(facts->live), kube_uid(original)) != 0) {
        if (!revive_is_derived(facts->resource, original))
            conclude(out, STEP_CONFLICT, "it was replaced later");
    } else if (!has_live_version(facts, original)) {
        conclude(out, STEP_CONFLICT, "it has been converted to another API version");
    } else if (!is_reverted(facts)) {
        out->object = without_edits(facts, facts->live, out->conflicts);
        out->action = !is_equal(out->object, facts->live) ? STEP_UPDATE
                      : json_array_size(out->conflicts)   ? STEP_CONFLICT
                                                          : STEP_NONE;
    }
}

/* The data of a claim and the work of a pod or Job cannot be put into another one. */
static bool can_overwrite(const struct step_facts *facts, const json_t *wanted)
{
    if (!strcmp(facts->resource, "persistentvolumeclaims"))
        return kube_equal(json_at(wanted, "spec", "volumeName"), json_at(facts->live, "spec", "volumeName"));
    return strcmp(facts->resource, "pods") != 0 && strcmp(facts->resource, "jobs.batch") != 0 &&
           has_live_version(facts, wanted);
}

/* Deleting a claim would not help: its StatefulSet creates it again. volumes.c restores the data beside it.
 */
static const char *advice_for_taken_name(const struct step_facts *facts)
{
    return !strcmp(facts->resource, "persistentvolumeclaims")
               ? "another claim has its name"
               : "another object has its name; delete that one, and then undo this change by its ID";
}

/* Another object has the name. It is overwritten only if the unit itself or a controller has made it. */
static void undo_replacement(struct step_decision *out, const struct step_facts *facts, json_t *wanted)
{
    static const char *const allocated[] = {"clusterIP", "clusterIPs"};
    for (size_t i = 0; !strcmp(facts->resource, "services") && i < sizeof(allocated) / sizeof(*allocated);
         i++)
        json_object_set(json_at(wanted, "spec"), allocated[i], json_at(facts->live, "spec", allocated[i]));
    if (facts->revived || is_equivalent(facts, wanted, facts->live))
        return;
    if (facts->changed_later || !can_overwrite(facts, wanted)) {
        if (!kube_annotation(wanted, "helm.sh/hook"))
            conclude(out, STEP_CONFLICT, advice_for_taken_name(facts));
        return;
    }
    json_auto_t *present = revive_object(facts->resource, facts->live, NULL);
    out->object = json_incref(facts->live);
    merge(facts, &out->object, present, wanted, NULL);
    out->action = out->object == facts->live ? STEP_NONE : STEP_UPDATE;
}

static const char *caveat_of(const struct step_facts *facts, const json_t *wanted)
{
    if (!strcmp(facts->resource, "jobs.batch") && !json_at(wanted, "status"))
        return "it had not finished, and starts from the beginning";
    if (!strcmp(facts->resource, "deployments.apps") && json_bool_at(wanted, "spec", "paused"))
        return "it is paused, so it gets no pods until `kubectl rollout resume`";
    return NULL;
}

static void undo_deletion(struct step_decision *out, const struct step_facts *facts, const json_t *uids)
{
    const char *obstacle = revive_obstacle(facts->resource, facts->deleted);
    if (revive_is_derived(facts->resource, facts->deleted)) {
        out->action = STEP_DERIVED;
    } else if (facts->terminating || kube_deleting(facts->live)) {
        out->action = STEP_WAIT;
    } else if (obstacle) {
        if (!facts->live)
            conclude(out, STEP_LOST, obstacle);
    } else {
        json_auto_t *original = without_edits(facts, facts->deleted, NULL);
        json_auto_t *wanted = revive_object(facts->resource, original, uids);
        revive_withdraw_expansion(facts->resource, wanted, original);
        if (facts->live) {
            undo_replacement(out, facts, wanted);
            return;
        }
        conclude(out, STEP_CREATE, caveat_of(facts, wanted));
        out->object = json_incref(wanted);
    }
}

void step_decide(struct step_decision *out, const struct step_facts *facts, const json_t *uids)
{
    *out = (struct step_decision){.conflicts = json_array()};
    if (facts->created)
        undo_creation(out, facts);
    else if (facts->deleted)
        undo_deletion(out, facts, uids);
    else if (json_array_size(facts->edits))
        undo_edits(out, facts);
}

void step_decision_free(struct step_decision *decision)
{
    json_decref(decision->object);
    json_decref(decision->conflicts);
    *decision = (struct step_decision){0};
}
