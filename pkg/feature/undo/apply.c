/*
 * Carries out the steps, as ordinary requests of the caller: RBAC, admission and the partition policy apply.
 *
 * Deletions come first, since they free quota and ports. The other writes follow rank by rank, and owner
 * references last. So a claim or a Secret is back before the controller of its owner could make a new one.
 */
#include "undo/undo_internal.h"

#include "base/clock.h"
#include "base/hex.h"
#include "helpers/revive.h"
#include "object/storage.h"
#include "request/handle.h"
#include "request/local.h"

#include <stdio.h>

#define BATCH_MAX 128 /* writes that share a block */
#define TRIES_MAX 8
#define REQUEST_US 60000000
#define FINALIZED_US 30000000
#define SERVED_US 30000000 /* until a definition that was just created is established */

/* One kind of write. */
struct phase {
    /* The verb and the body, which is the caller's. NULL: there is nothing to write. */
    json_t *(*prepare)(struct undo *undo, struct step *step, enum api_verb *verb);
    /* After a refusal, with the live object read again: whether to try once more. */
    bool (*recover)(struct undo *undo, struct step *step, const struct err *refusal);
};

static void fail(struct step *step, const char *message)
{
    free(step->error);
    step->error = mem_strdup(message);
    step->queued = false;
}

static void read_live(const struct undo *undo, struct step *step)
{
    json_decref(step->facts.live);
    step->facts.live = undo_read_live(undo->caller->server, &step->write->key);
}

/* ---- the decided writes ---- */

static json_t *prepare_decision(struct undo *undo, struct step *step, enum api_verb *verb)
{
    (void)undo;
    if (step->decision.action == STEP_DELETE) {
        *verb = API_DELETE;
        return json_pack("{ss s{ss}}", "propagationPolicy", step->orphans ? "Orphan" : "Background",
                         "preconditions", "uid", kube_uid(step->facts.live));
    }
    *verb = step->facts.live ? API_UPDATE : API_CREATE;
    return json_incref(step->decision.object);
}

/* A controller has written the object since the plan. The plan holds if that causes no new conflict. */
static bool decide_again(const struct undo *undo, struct step *step)
{
    struct step_decision again;
    bool automatic =
        !strcmp(step->facts.resource, "serviceaccounts") && !strcmp(step->write->key.name, "default");
    if (step->decision.action == STEP_CREATE) {
        step->facts.changed_later = !automatic;
        step->facts.revived = false;
    }
    step_decide(&again, &step->facts, undo->uids);
    bool holds = again.action == STEP_NONE ||
                 (again.action == STEP_UPDATE && json_equal(again.conflicts, step->decision.conflicts));
    if (holds) {
        json_decref(step->decision.object);
        step->decision.object = again.action == STEP_UPDATE ? json_incref(again.object) : NULL;
    }
    step_decision_free(&again);
    return holds;
}

static bool recover_decision(struct undo *undo, struct step *step, const struct err *refusal)
{
    if (step->decision.action == STEP_DELETE)
        return false;
    if (refusal->code == ERR_CONFLICT || refusal->code == ERR_EXISTS)
        return decide_again(undo, step);
    if (refusal->code != ERR_INVALID || step->facts.live || strcmp(step->facts.resource, "services") != 0)
        return false;
    const char *released = revive_release_allocation(step->decision.object, refusal->message);
    if (released) {
        mem_auto char *earlier = step->note;
        step->note = mem_printf("%s%sits %s was taken, so it has a new one", earlier ?: "",
                                earlier ? "; " : "", released);
    }
    return released;
}

static const struct phase decisions = {prepare_decision, recover_decision};

/* ---- owner references ---- */

/* The reference to an owner that still exists or has come back; NULL for any other. */
static json_t *new_reference(const struct undo *undo, const struct step *step, const json_t *old)
{
    struct resource_key key;
    if (!undo_owner_key(&key, undo, step->facts.deleted, old))
        return NULL;
    json_auto_t *owner = undo_read_live(undo->caller->server, &key);
    bool same = !strcmp(kube_uid(owner), json_str_or_empty(old, "uid"));
    if (!owner || kube_deleting(owner) || (!same && !json_at(undo->uids, json_str_or_empty(old, "uid"))))
        return NULL;
    json_t *reference = json_deep_copy(old);
    json_set_str(reference, "uid", kube_uid(owner));
    return reference;
}

static json_t *prepare_owners(struct undo *undo, struct step *step, enum api_verb *verb)
{
    json_auto_t *owners = json_array();
    const json_t *old;
    size_t i;
    json_array_foreach(json_at(step->facts.deleted, "metadata", "ownerReferences"), i, old)
        json_array_append_new(owners, new_reference(undo, step, old));
    if (!json_array_size(owners) || !step->facts.live ||
        json_array_size(json_at(step->facts.live, "metadata", "ownerReferences")))
        return NULL;
    json_t *object = json_deep_copy(step->facts.live);
    json_object_set(json_at(object, "metadata"), "ownerReferences", owners);
    *verb = API_UPDATE;
    return object;
}

static bool recover_owners(struct undo *undo, struct step *step, const struct err *refusal)
{
    (void)undo, (void)step;
    return refusal->code == ERR_CONFLICT || refusal->code == ERR_NOT_FOUND;
}

static const struct phase owners = {prepare_owners, recover_owners};

/* ---- requests ---- */

struct batch {
    struct step *steps[BATCH_MAX];
    json_t *bodies[BATCH_MAX];
    struct api_request requests[BATCH_MAX];
    struct api_response *responses[BATCH_MAX];
    size_t count;
};

static struct api_request request_of(const struct undo *undo, enum api_verb verb,
                                     const struct schema_kind *kind, const struct resource_key *key,
                                     json_t *body)
{
    return (struct api_request){.user = undo->caller->user,
                                .verb = verb,
                                .kinds = undo->kinds,
                                .kind = kind,
                                .subresource = "",
                                .namespace = key->namespace,
                                .name = verb == API_CREATE ? "" : key->name,
                                .body_value = body,
                                .grace_period_s = -1,
                                .field_manager = UNDO_MANAGER,
                                .session = undo->session,
                                .restores = true,
                                .left = undo->caller->left,
                                .until_us = clock_mono_us() + REQUEST_US};
}

static int send_one(struct undo *undo, struct api_request *request, struct err *err)
{
    struct api_response *response;
    api_handle_all(undo->caller->server, request, &response, 1);
    undo->caller->audit(undo->caller->audit_arg, request, response);
    int rc = api_response_error(response, err);
    if (!rc && response->height && request->verb == API_CREATE)
        hex_encode(undo->transaction, response->tx_id, TX_ID_SIZE);
    api_response_free(response);
    return rc;
}

int undo_delete_pod(struct undo *undo, const json_t *pod, struct err *err)
{
    const struct resource_key key = {"", "pods", kube_namespace(pod), kube_name(pod)};
    json_auto_t *options = json_pack("{s{ss}}", "preconditions", "uid", kube_uid(pod));
    struct api_request request = request_of(undo, API_DELETE, undo_kind_of(undo, pod), &key, options);
    int rc = send_one(undo, &request, err);
    return rc == ERR_NOT_FOUND || rc == ERR_CONFLICT ? 0 : rc;
}

static void add_request(struct undo *undo, struct batch *batch, struct step *step, const struct phase *phase)
{
    enum api_verb verb = API_UPDATE;
    json_auto_t *body = phase->prepare(undo, step, &verb);
    const struct schema_kind *kind = undo_kind_of(undo, verb == API_DELETE ? step->facts.live : body);
    if (!body || !kind) {
        fail(step, body ? "its kind is not served" : NULL);
        return;
    }
    struct api_request *request = &batch->requests[batch->count];
    *request = request_of(undo, verb, kind, &step->write->key, body);
    if (verb == API_CREATE)
        snprintf(request->drawn.uid, sizeof(request->drawn.uid), "%s",
                 json_str_or_empty(undo->uids, kube_uid(step->facts.deleted)));
    batch->bodies[batch->count] = json_incref(body);
    batch->steps[batch->count++] = step;
}

static void take_response(struct undo *undo, struct step *step, const struct api_response *response,
                          const struct phase *phase, bool last_try)
{
    struct err refusal;
    int rc = api_response_error(response, &refusal);
    read_live(undo, step);
    if (!rc && response->height)
        hex_encode(undo->transaction, response->tx_id, TX_ID_SIZE);
    if (!rc || (rc == ERR_NOT_FOUND && step->decision.action == STEP_DELETE))
        step->queued = false;
    else if (last_try || !phase->recover(undo, step, &refusal))
        fail(step, refusal.message);
}

static void send_batch(struct undo *undo, struct batch *batch, const struct phase *phase, bool last_try)
{
    const struct undo_caller *caller = undo->caller;
    if (batch->count)
        api_handle_all(caller->server, batch->requests, batch->responses, batch->count);
    for (size_t i = 0; i < batch->count; i++) {
        caller->audit(caller->audit_arg, &batch->requests[i], batch->responses[i]);
        take_response(undo, batch->steps[i], batch->responses[i], phase, last_try);
        api_response_free(batch->responses[i]);
        json_decref(batch->bodies[i]);
    }
    batch->count = 0;
}

static void write_queued(struct undo *undo, const struct phase *phase)
{
    mem_auto struct batch *batch = mem_zalloc(sizeof(*batch));
    struct step *step;
    for (int attempt = 1; attempt <= TRIES_MAX; attempt++) {
        undo_each_step(undo, step)
        {
            if (step->queued)
                add_request(undo, batch, step, phase);
            if (batch->count == BATCH_MAX)
                send_batch(undo, batch, phase, attempt == TRIES_MAX);
        }
        send_batch(undo, batch, phase, attempt == TRIES_MAX);
    }
}

/* ---- volumes ---- */

/* It has no labels or annotations of the first, so that no operator and no release takes it for its own. */
static int create_second_claim(struct undo *undo, const struct step *step, const struct resource_key *key,
                               struct err *err)
{
    json_auto_t *claim = revive_object(step->facts.resource, step->facts.deleted, NULL);
    revive_withdraw_expansion(step->facts.resource, claim, step->facts.deleted);
    json_object_set_new(claim, "metadata",
                        json_pack("{ss s{ss}}", "name", key->name, "annotations", STORAGE_RESTORED_FOR,
                                  step->write->key.name));
    struct api_request request = request_of(undo, API_CREATE, step->facts.kind, key, claim);
    int rc = send_one(undo, &request, err);
    return rc == ERR_EXISTS ? 0 : rc;
}

static int restore_beside(struct undo *undo, struct step *step, struct err *err)
{
    struct resource_key key = step->write->key;
    key.name = step->beside;
    if (step->volume_state != VOLUME_IN_TRASH && step->volume_state != VOLUME_RELEASED)
        return 0;
    if (create_second_claim(undo, step, &key, err))
        return err->code;
    json_auto_t *claim = undo_read_live(undo->caller->server, &key);
    if (kube_deleting(claim) ||
        strcmp(json_str_or_empty(claim, "spec", "volumeName"), kube_name(step->volume)) != 0)
        return err_set(err, ERR_CONFLICT, "another claim has the name %s too", key.name);
    if (undo_bind_volume(undo, step, claim, err))
        return err->code;
    step->note = undo_advise_swap(step);
    return 0;
}

static int restore_data(struct undo *undo, struct step *step, struct err *err)
{
    return step->beside ? restore_beside(undo, step, err)
                        : undo_bind_volume(undo, step, step->facts.live, err);
}

/* ---- their order ---- */

/* Takes the present kinds, until they have those of the definitions that this undo has created. */
static void await_kinds(struct undo *undo)
{
    int64_t deadline_us = clock_mono_us() + SERVED_US;
    struct step *step;
    bool missing;
    do {
        kind_set_release(undo->kinds);
        undo->kinds = client_kinds(undo->system);
        missing = false;
        undo_each_step(undo, step)
        {
            step->facts.kind = undo_kind_of(undo, step_sample(step));
            missing |= step->queued && !step->facts.kind;
        }
    } while (missing && undo_pause(undo, deadline_us));
}

/* Without its claim or its generated password, a workload or an operator would make a new one. */
static bool is_prerequisite(const struct step *step)
{
    return unit_is_container(step->write) || kube_controller(step->facts.deleted) ||
           step->write->by_operator || step_is_claim(step);
}

/* It may be what has refused a prerequisite. */
static bool reverts_limit(const struct step *step)
{
    return step->decision.action == STEP_UPDATE &&
           (!strcmp(step->facts.resource, "resourcequotas") || !strcmp(step->facts.resource, "limitranges"));
}

/* Returns false if the later ranks must not follow. */
static bool write_rank(struct undo *undo, int rank, bool proceed)
{
    struct step *step;
    struct err err;
    undo_each_step(undo, step)
    {
        step->queued = step->rank == rank && !step->implied &&
                       (step->decision.action == STEP_CREATE || step->decision.action == STEP_UPDATE);
        if (step->queued && !proceed && !reverts_limit(step))
            fail(step, "not attempted, because an object that it may need could not be created");
    }
    await_kinds(undo);
    write_queued(undo, &decisions);
    undo_each_step(undo, step)
    {
        if (step->rank != rank)
            continue;
        if (step->error && step->decision.action == STEP_CREATE && is_prerequisite(step))
            proceed = false;
        if (!step->error && restore_data(undo, step, &err))
            fail(step, err.message);
    }
    return proceed;
}

static bool is_revived(const struct step *step)
{
    enum step_action action = step->decision.action;
    return action == STEP_CREATE || ((action == STEP_NONE || action == STEP_UPDATE) && step->facts.deleted &&
                                     !step->hidden && !step->facts.changed_later);
}

static bool deletes_custom(const struct step *step)
{
    return step->decision.action == STEP_DELETE && step->facts.kind && step->facts.kind->custom;
}

/* Custom resources go first: their finalizers need the operator, which may be among the other objects. */
static void write_deletions(struct undo *undo)
{
    struct step *step;
    undo_each_step(undo, step) step->queued = deletes_custom(step);
    write_queued(undo, &decisions);
    int64_t deadline_us = clock_mono_us() + FINALIZED_US;
    undo_each_step(undo, step)
    {
        while (deletes_custom(step) && kube_deleting(step->facts.live) && undo_pause(undo, deadline_us))
            read_live(undo, step);
        if (deletes_custom(step) && kube_deleting(step->facts.live))
            step->note = mem_strdup("its finalizers have not finished");
    }
    for (int rank = REVIVE_RANKS; rank-- > 0;) {
        undo_each_step(undo, step) step->queued = step->rank == rank &&
                                                  step->decision.action == STEP_DELETE && !step->implied &&
                                                  !deletes_custom(step);
        write_queued(undo, &decisions);
    }
}

void undo_write_steps(struct undo *undo)
{
    struct step *step;
    bool proceed = true;
    write_deletions(undo);
    for (int rank = 0; rank < REVIVE_RANKS; rank++)
        proceed = write_rank(undo, rank, proceed);
    undo_each_step(undo, step) step->queued = !step->error && is_revived(step);
    write_queued(undo, &owners);
}
