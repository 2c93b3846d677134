/* Revises the steps whose outcome depends on other objects: namespaces, definitions, owners, Helm's records.
 */
#include "undo/undo_internal.h"

#include "object/custom/crd.h"

static void overrule(struct step *step, enum step_action action, const char *reason)
{
    step->decision.action = action;
    step->decision.reason = reason;
}

static bool has_action(const struct undo *undo, const struct resource_key *key, enum step_action action)
{
    const struct step *step = undo_step_of(undo, key);
    return step && step->decision.action == action;
}

static void require_containers(const struct undo *undo, struct step *step)
{
    const struct resource_key definition = {CRD_GROUP, CRD_RESOURCE, "", step->facts.resource};
    struct resource_key parent;
    if (!step->facts.kind && !has_action(undo, &definition, STEP_CREATE))
        overrule(step, STEP_CONFLICT, "its kind is not served in this API version any more");
    if (!key_parent(&parent, &step->write->key) || has_action(undo, &parent, STEP_CREATE))
        return;
    json_auto_t *namespace = undo_read_live(undo->caller->server, &parent);
    if (!namespace || kube_deleting(namespace))
        overrule(step, STEP_CONFLICT, "its namespace was deleted later; undo that first");
}

/* Dependents that the garbage collector has yet to delete would be missing from the plan. */
static void await_dependents(const struct undo *undo, struct step *step)
{
    static const struct client_resource with_state[] = {
        {"", "v1", "persistentvolumeclaims"}, {"", "v1", "secrets"}, {"", "v1", "configmaps"}};
    const char *namespace = *step->write->key.namespace ? step->write->key.namespace : NULL;
    for (size_t i = 0; i < sizeof(with_state) / sizeof(*with_state); i++) {
        json_auto_t *items = NULL;
        struct err err;
        kube_list_owned(undo->system, &with_state[i], namespace, kube_uid(step->facts.deleted), &items, &err);
        if (json_array_size(items))
            overrule(step, STEP_WAIT, NULL);
    }
}

/* Whether deleting a namespace or a definition would take an object with it that has to stay. */
static bool has_later_contents(const struct undo *undo, const struct step *container)
{
    const struct write *write;
    write_log_each(&undo->log, write)
    {
        if (write < container->write || write->selected || write->actor == HISTORY_CONTROLLER ||
            !unit_contains(container->write, write) || has_action(undo, &write->key, STEP_DELETE))
            continue;
        json_auto_t *live = undo_read_live(undo->caller->server, &write->key);
        if (live && !kube_deleting(live) && !kube_controller(live))
            return true;
    }
    return false;
}

static void delete_container(const struct undo *undo, struct step *container)
{
    struct step *step;
    if (has_later_contents(undo, container)) {
        overrule(container, STEP_CONFLICT, "it has objects that were added or changed later");
        return;
    }
    container->decision.reason = "with all its objects";
    undo_each_step(undo, step) step->implied |= unit_contains(container->write, step->write);
}

/* A release's records are reverted together or not at all, or two revisions would count as deployed. */
static void keep_records(const struct undo *undo, const struct step *conflicting)
{
    mem_auto char *release = unit_release_of_record(&conflicting->write->key);
    struct step *step;
    if (!release)
        return;
    undo_each_step(undo, step)
    {
        mem_auto char *other = unit_release_of_record(&step->write->key);
        if (other && !strcmp(other, release) && step->decision.action != STEP_NONE &&
            !strcmp(step->write->key.namespace, conflicting->write->key.namespace))
            overrule(step, STEP_CONFLICT, "the release has a later revision, so its history stays");
    }
}

void undo_relate_steps(struct undo *undo)
{
    struct step *step;
    undo_each_step(undo, step)
    {
        if (step->decision.action == STEP_CREATE)
            require_containers(undo, step);
        else if (step->decision.action == STEP_CONFLICT || json_array_size(step->decision.conflicts))
            keep_records(undo, step);
    }
    undo_each_step(undo, step)
    {
        if (step->decision.action == STEP_DELETE && unit_is_container(step->write))
            delete_container(undo, step);
        else if (step->decision.action == STEP_CREATE && step->write->actor != HISTORY_CONTROLLER)
            await_dependents(undo, step);
    }
}
