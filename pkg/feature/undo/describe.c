/* A plan and its result as JSON (docs/internals/undo.md). It has no values of Secrets. */
#include "undo/undo_internal.h"

#include "base/hex.h"
#include "base/timefmt.h"

static const char *const actions[] = {
    [STEP_NONE] = "bind", /* only shown for a claim that lacks its volume */
    [STEP_CREATE] = "create",   [STEP_UPDATE] = "revert", [STEP_DELETE] = "delete",
    [STEP_DERIVED] = "derived", [STEP_WAIT] = "wait",     [STEP_CONFLICT] = "conflict",
    [STEP_LOST] = "lost",
};

static const struct {
    const char *name, *text;
} volume_states[] = {
    [VOLUME_RELEASED] = {"released", "with its volume, which was retained"},
    [VOLUME_IN_TRASH] = {"trash", "with its data from the trash"},
    [VOLUME_UNKNOWN] = {"unknown", "its volume is still being deleted, or its node is unreachable. The claim "
                                   "stays Pending until you repeat the undo"},
    [VOLUME_GONE] = {"gone", "its data is gone, so the claim stays Pending. Fill it from a backup with "
                             "`katena restore pvc/NAME`, or delete it to begin with an empty volume"},
    [VOLUME_DELETED] = {"deleted", NULL},
    [VOLUME_RETAINED] = {"retained", NULL},
    [VOLUME_BESIDE] = {"restored", NULL},
};

json_t *undo_describe_key(const struct resource_key *key)
{
    return json_pack("{ss ss ss ss}", "group", key->group, "resource", key->resource, "namespace",
                     key->namespace, "name", key->name)
               ?: json_object();
}

json_t *undo_describe_change(const struct undo_caller *caller, struct history *history,
                             const struct history_entry *entry, size_t output)
{
    char id[2 * TX_ID_SIZE + 1], time[TIMEFMT_MAX];
    const struct tx *tx = entry->tx;
    json_t *change = undo_describe_key(&tx->outputs[output].key);
    json_auto_t *intent = write_log_intent(tx);
    hex_encode(id, tx->id, TX_ID_SIZE);
    timefmt_seconds(time, entry->time_us / 1000000);
    json_set_str(change, "transaction", id);
    json_set_str(change, "time", time);
    json_set_str(change, "verb", write_log_is_undo(json_str_or_empty(intent, "session")) ? "undo" : tx->verb);
    if (!strcmp(tx->user, caller->user.name) || history_may_see_users(history, &caller->user))
        json_set_str(change, "user", tx->user);
    return change;
}

static void add_clause(struct buf *text, const char *clause)
{
    if (clause)
        buf_printf(text, "%s%s", text->len ? "; " : "", clause);
}

static void add_list(struct buf *text, const char *title, const json_t *list)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        if (!i)
            add_clause(text, title);
        buf_printf(text, "%s%s", i ? ", " : " ", json_or_empty_(json_array_get(list, i)));
    }
}

char *undo_advise_swap(const struct step *step)
{
    return mem_printf("its data is in the claim %s. To put it into use, run `katena volume swap %s/%s`",
                      step->beside, step->write->key.namespace, step->beside);
}

static char *describe_data_beside(const struct step *step)
{
    if (step->volume_state == VOLUME_BESIDE)
        return undo_advise_swap(step);
    if (step->volume_state == VOLUME_GONE)
        return mem_strdup("the data of the deleted one is gone; see `katena restore --help` for the backup");
    if (step->volume_state == VOLUME_UNKNOWN)
        return mem_strdup("its volume is still being deleted, or its node is unreachable; repeat the undo");
    return mem_printf("its data comes back in a second claim, %s", step->beside);
}

/* A claim cannot change the volume that it names. */
static char *describe_retained_data(const struct step *step)
{
    const char *name = kube_name(step->volume);
    bool names_another =
        !step->beside && strcmp(name, json_str_or_empty(step->facts.deleted, "spec", "volumeName")) != 0;
    return mem_printf(
        "its node was disconnected during the deletion, and has retained the data. To put it into use, "
        "%srun `katena volume swap %s`",
        names_another ? "delete the claim again, and " : "", name);
}

/* What the table of states has no fixed text for, the caller's; or NULL. */
static char *describe_data(const struct step *step)
{
    if (step->volume_state == VOLUME_RETAINED)
        return describe_retained_data(step);
    if (step->volume_state == VOLUME_DELETED)
        return mem_printf(
            "its PersistentVolume was deleted too, but not the data. Run `katena undo pv/%s`, and then "
            "repeat this undo",
            kube_name(step->volume));
    return step->beside ? describe_data_beside(step) : NULL;
}

static json_t *describe_step(const struct step *step)
{
    const struct step_decision *decision = &step->decision;
    bool is_claim = step_is_claim(step);
    mem_auto char *data = describe_data(step);
    json_t *item = undo_describe_key(&step->write->key);
    buf_auto struct buf text = BUF_INIT;
    if (decision->action == STEP_UPDATE)
        history_summarize(&text, step->facts.live, decision->object);
    if (decision->action == STEP_DELETE && is_claim)
        add_clause(&text, "its volume and data are deleted too, unless the reclaim policy is Retain");
    if (decision->action == STEP_WAIT) {
        add_clause(&text,
                   is_claim ? "its deletion waits for the pods that use it" : "it is still being deleted");
        add_list(&text, "finalizers:", json_at(step->facts.live, "metadata", "finalizers"));
    }
    if (step->write->is_effect && step_writes(step))
        add_clause(&text, "this reverts a controller's reaction to the change");
    if (step->write->by_operator && step_writes(step))
        add_clause(&text, "an operator has deleted it because of the change");
    add_clause(&text, decision->reason);
    add_list(&text, decision->reason ? "fields:" : "changed later, and kept:", decision->conflicts);
    add_clause(&text, step->volume_error);
    add_clause(&text, data ?: volume_states[step->volume_state].text);
    add_clause(&text, step->earlier_data);
    json_set_str(item, "kind", json_str_or_empty(step_sample(step), "kind"));
    json_object_update_new(item, json_pack("{ss ss* sO* ss* ss*}", "action", actions[decision->action],
                                           "volume", volume_states[step->volume_state].name, "conflicts",
                                           json_array_size(decision->conflicts) ? decision->conflicts : NULL,
                                           "note", step->note, "restoredAs", step->beside));
    json_object_set_new(item, "message", json_string(buf_str(&text)));
    if (step->error)
        json_object_set_new(item, "error", json_string(step->error) ?: json_string("it was refused"));
    return item;
}

static bool is_shown(const struct step *step)
{
    return step->error || step->volume_state ||
           (step->decision.action != STEP_NONE && step->decision.action != STEP_DERIVED);
}

/* It changes with each step's outcome and with each user's write of its object, but not with a status. */
void undo_fingerprint(char out[FINGERPRINT_MAX], const struct undo *undo)
{
    buf_auto struct buf text = BUF_INIT;
    const struct step *step;
    undo_each_step(undo, step)
    {
        const struct write *last = write_log_newest(&undo->log, &step->write->key);
        if (!is_shown(step))
            continue;
        while (last > step->write && last->actor == HISTORY_CONTROLLER)
            last = last->older;
        buf_printf(&text, "%d %d %zu %u ", step->decision.action, step->volume_state,
                   json_array_size(step->decision.conflicts), last->output);
        buf_append(&text, last->tx_id, TX_ID_SIZE);
    }
    fingerprint(out, buf_str(&text), text.len);
}

static void add_target(json_t *plan, const struct undo *undo)
{
    char time[TIMEFMT_MAX], digest[FINGERPRINT_MAX];
    json_t *request = json_object_ensure(plan, "request");
    if (undo->anchor) {
        json_object_set_new(plan, "change",
                            undo_describe_change(undo->caller, undo->history, undo->anchor, 0));
        json_object_set(request, "transaction", json_at(plan, "change", "transaction"));
    } else {
        timefmt_micro(time, undo->to_us);
        json_set_str(request, "namespace", undo->namespace);
        json_set_str(request, "to", time);
    }
    undo_fingerprint(digest, undo);
    json_set_str(request, "fingerprint", digest);
    if (json_array_size(undo->scratch_pods))
        json_object_set(request, "scratchPods", undo->scratch_pods);
}

json_t *undo_describe(const struct undo *undo)
{
    json_t *steps = json_array(), *derived = json_object();
    bool waiting = undo_is_waiting(undo), complete = !undo->leaves_effects,
         writes = undo->resumed || undo->replaces_pods;
    const struct step *step;
    undo_each_step(undo, step)
    {
        enum step_action action = step->decision.action;
        const char *kind = json_str_or_empty(step_sample(step), "kind");
        if (waiting ? action == STEP_WAIT : is_shown(step))
            json_array_append_new(steps, describe_step(step));
        if (action == STEP_DERIVED)
            json_set_int(derived, kind, json_int_or(0, derived, kind) + 1);
        writes |= step_writes(step) || step->volume_state == VOLUME_RELEASED ||
                  step->volume_state == VOLUME_IN_TRASH;
        complete &= action != STEP_CONFLICT && !json_array_size(step->decision.conflicts) && !step->error &&
                    !step_lacks_data(step) &&
                    (action != STEP_LOST || step->write->actor == HISTORY_CONTROLLER);
    }
    complete &= writes || !json_array_size(undo->pod_steps); /* after writes, the recovery judges the pods */
    json_t *plan =
        json_pack("{so so sb sb sb sb}", "steps", steps, "derived", derived, "resumed", undo->resumed,
                  "waiting", waiting, "writes", writes && !waiting, "complete", complete && !waiting);
    json_object_set_new(plan, "pods", json_incref(undo->pod_steps) ?: json_array());
    if (undo->warning)
        json_set_str(plan, "warning", undo->warning);
    add_target(plan, undo);
    return plan;
}
