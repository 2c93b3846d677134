/* Revises the steps whose outcome depends on other objects: namespaces, definitions, owners, Helm's records.
 */
#include "undo/undo_internal.h"

#include "kind/kind.h"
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

static void require_containers(struct undo *undo, struct step *step)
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
    else if (has_action(undo, &parent, STEP_CONFLICT) && undo_step_of(undo, &parent)->facts.deleted)
        overrule(step, STEP_CONFLICT, "another namespace has the name of its own");
    for (const struct write *write = write_log_newest(&undo->log, &parent); write && write > step->write;
         write = write->older)
        if (write->creates && !write_log_is_undo(write->session) && step->decision.action == STEP_CREATE)
            undo->warning =
                "a namespace was created again since, and its present users will get these objects";
}

/* The caller's; NULL if they cannot be listed. */
static json_t *list_owned(const struct undo *undo, const json_t *owner, const char *group,
                          const char *resource)
{
    json_t *items = NULL;
    struct err err;
    kube_list_owned(undo->system, &(struct client_resource){group, "v1", resource},
                    *kube_namespace(owner) ? kube_namespace(owner) : NULL, kube_uid(owner), &items, &err);
    return items;
}

static bool owns_any(const struct undo *undo, const json_t *owner, const char *resource)
{
    json_auto_t *items = list_owned(undo, owner, "", resource);
    return json_array_size(items);
}

static bool was_created_after(const struct undo *undo, const struct resource_key *key,
                              const struct write *since)
{
    for (const struct write *write = write_log_newest(&undo->log, key); write && write > since;
         write = write->older)
        if (write->creates)
            return true;
    return false;
}

/* Whether it owns something that existed before it, as after `kubectl delete --cascade=orphan`. */
static bool has_adopted(const struct undo *undo, const struct step *owner)
{
    static const char *const resources[][2] = {
        {"", "pods"}, {"", "persistentvolumeclaims"}, {"apps", "replicasets"}, {"batch", "jobs"}};
    for (size_t r = 0; r < sizeof(resources) / sizeof(*resources); r++) {
        json_auto_t *items = list_owned(undo, owner->facts.live, resources[r][0], resources[r][1]);
        for (size_t i = 0; i < json_array_size(items); i++) {
            const json_t *item = json_array_get(items, i);
            const struct resource_key key = {resources[r][0], resources[r][1], kube_namespace(item),
                                             kube_name(item)};
            if (!was_created_after(undo, &key, owner->write) && !has_action(undo, &key, STEP_DELETE))
                return true;
        }
    }
    return false;
}

static void delete_owner(const struct undo *undo, struct step *step)
{
    step->orphans = has_adopted(undo, step);
    if (step->orphans)
        step->decision.reason = "the objects that it owns stay, because it has adopted some that are older";
    else if (owns_any(undo, step->facts.live, "persistentvolumeclaims"))
        step->decision.reason = "with the claims that it owns";
}

/* Dependents that the garbage collector has yet to delete would be missing from the plan. */
static void await_dependents(const struct undo *undo, struct step *step)
{
    const json_t *owner = step->facts.deleted;
    if (owns_any(undo, owner, "persistentvolumeclaims") || owns_any(undo, owner, "secrets") ||
        owns_any(undo, owner, "configmaps"))
        overrule(step, STEP_WAIT, NULL);
}

/* An immutable field may differ, or a claim may have grown. */
static void require_valid_update(struct step *step)
{
    struct field_errors errors = {0};
    if (!step->facts.kind || step->facts.kind->custom)
        return;
    validate_object(step->facts.kind, step->decision.object, step->facts.live, &errors);
    if (errors.count) {
        overrule(
            step, STEP_CONFLICT,
            step->facts.deleted
                ? "its replacement cannot be changed back; delete that, and then undo this change by its ID"
                : "the API does not allow changing it back");
        json_array_append_new(step->decision.conflicts, json_string(errors.items[0].field));
    }
    field_errors_free(&errors);
}

static void collect_names(json_t *names, const char *namespace, json_t *value)
{
    mem_auto char *name =
        json_is_string(value) ? mem_printf("%s/%s", namespace, json_string_value(value)) : NULL;
    const char *key;
    json_t *member;
    size_t i;
    if (name)
        json_object_set_new(names, name, json_true());
    json_object_foreach(value, key, member) collect_names(names, namespace, member);
    json_array_foreach(value, i, member) collect_names(names, namespace, member);
}

/* A workload that stays must not lose the claim, Secret or account that was created with it. */
static void keep_referenced(const struct undo *undo)
{
    json_auto_t *names = json_object();
    struct step *step;
    undo_each_step(undo, step)
    {
        if (step->decision.action == STEP_CONFLICT)
            collect_names(names, step->write->key.namespace, json_at(step->facts.live, "spec"));
    }
    undo_each_step(undo, step)
    {
        mem_auto char *name = mem_printf("%s/%s", step->write->key.namespace, step->write->key.name);
        if (step->decision.action == STEP_DELETE && json_at(names, name))
            overrule(step, STEP_CONFLICT, "an object that stays refers to its name");
    }
}

/* In a namespace, the owner is judged by itself. */
static bool goes_with_owner(const struct undo *undo, const struct step *container, const json_t *object)
{
    const json_t *owner = kube_controller(object);
    struct resource_key key;
    return owner && (!strcmp(container->facts.resource, "namespaces") ||
                     (undo_owner_key(&key, undo, object, owner) && has_action(undo, &key, STEP_DELETE)));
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
        if (live && !kube_deleting(live) && !goes_with_owner(undo, container, live))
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
        if (step->decision.action == STEP_UPDATE)
            require_valid_update(step);
        if (step->decision.action == STEP_CREATE ||
            (step->decision.action == STEP_UPDATE && step->facts.deleted))
            require_containers(undo, step);
        else if (step->decision.action == STEP_CONFLICT || json_array_size(step->decision.conflicts))
            keep_records(undo, step);
    }
    keep_referenced(undo);
    undo_each_step(undo, step)
    {
        if (step->decision.action == STEP_DELETE && unit_is_container(step->write))
            delete_container(undo, step);
        else if (step->decision.action == STEP_DELETE)
            delete_owner(undo, step);
        else if (step->decision.action == STEP_CREATE && step->write->actor != HISTORY_CONTROLLER)
            await_dependents(undo, step);
    }
}
