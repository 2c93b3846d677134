/* See undo.h; undo_internal.h lists the stages. */
#include "undo/undo_internal.h"

#include "base/clock.h"
#include "client/event.h"
#include "client/event_once.h"
#include "client/merge_gate.h"
#include "request/handle.h"
#include "request/local.h"

#include <unistd.h>

#define PAUSE_US 50000

static const char *const system_groups[] = {"system:masters"};

bool undo_pause(const struct undo *undo, int64_t deadline_us)
{
    if (*undo->caller->left || clock_mono_us() >= deadline_us)
        return false;
    usleep(PAUSE_US);
    return true;
}

bool undo_is_waiting(const struct undo *undo)
{
    const struct step *step;
    undo_each_step(undo, step)
    {
        if (step->decision.action == STEP_WAIT)
            return true;
    }
    return false;
}

static void undo_close(struct undo *undo)
{
    undo_free_steps(undo);
    write_log_free(&undo->log);
    history_entry_free(undo->anchor);
    history_close(undo->history);
    kind_set_release(undo->kinds);
    api_local_client_free(undo->system);
    json_decref(undo->pod_steps);
    json_decref(undo->scratch_pods);
    free(undo->namespace);
    free(undo->session);
}

/* Decides the steps. undo_close follows in any case. */
static int undo_open(struct undo *undo, const struct undo_caller *caller, const json_t *input,
                     struct err *err)
{
    *undo = (struct undo){.caller = caller,
                          .history = history_open(caller->server),
                          .system = api_local_client(caller->server, UNDO_SYSTEM_USER, system_groups, 1)};
    merge_gate_await(undo->system, GATE_ALL, caller->left);
    undo->kinds = client_kinds(undo->system);
    undo->read_us = clock_wall_us();
    int rc = undo_select_target(undo, input, err) ?: undo_make_steps(undo, err);
    if (!rc)
        undo_relate_steps(undo);
    return rc;
}

static int complete_plan(struct undo *undo, struct err *err)
{
    return undo_is_waiting(undo) ? 0 : undo_find_volumes(undo, err) ?: undo_plan_pods(undo, err);
}

int undo_plan(const struct undo_caller *caller, const json_t *input, json_t **out, struct err *err)
{
    struct undo undo;
    int rc = undo_open(&undo, caller, input, err) ?: complete_plan(&undo, err);
    *out = rc ? NULL : undo_describe(&undo);
    undo_close(&undo);
    return rc;
}

/* Pods may have become stale since the plan was shown, but the user has agreed only to its losses. */
static void take_consent(struct undo *undo, const json_t *input)
{
    json_decref(undo->scratch_pods);
    undo->scratch_pods = json_incref(json_at(input, "scratchPods"));
}

static int check_current(const struct undo *undo, const json_t *input, struct err *err)
{
    char digest[FINGERPRINT_MAX];
    undo_fingerprint(digest, undo);
    if (undo_is_waiting(undo) || strcmp(digest, json_str_or_empty(input, "fingerprint")) != 0)
        return err_set(
            err, ERR_CONFLICT,
            "the plan is out of date, because its objects have changed. Nothing was written; repeat "
            "the undo to get a new plan");
    return 0;
}

/* After a failed step, or without the data of a claim, the result already says why waiting is useless. */
static bool can_recover(const struct undo *undo)
{
    const struct step *step;
    undo_each_step(undo, step)
    {
        if (step->error || (!step->beside && step_lacks_data(step) && !undo->replaces_pods))
            return false;
    }
    return true;
}

int undo_apply(const struct undo_caller *caller, const json_t *input, json_t **out, struct err *err)
{
    struct undo undo;
    int rc = undo_open(&undo, caller, input, err) ?: complete_plan(&undo, err) ?: check_current(&undo, input, err);
    *out = NULL;
    if (!rc) {
        take_consent(&undo, input);
        undo_write_steps(&undo);
        *out = undo_describe(&undo);
        json_set_str(*out, "transaction", undo.transaction);
        json_set_str(*out, "session", undo.session);
        json_object_set_new(*out, "recovering",
                            json_boolean(can_recover(&undo) && undo_has_workloads(&undo)));
    }
    undo_close(&undo);
    return rc;
}

int undo_recover(const struct undo_caller *caller, const json_t *input, json_t **out, struct err *err)
{
    struct undo undo;
    *out = NULL;
    if (!json_str(input, "fingerprint"))
        return err_set(err, ERR_BAD_REQUEST, "the input must be the `request` of a plan");
    int rc = undo_open(&undo, caller, input, err);
    take_consent(&undo, input);
    rc = rc ?: undo_recover_workloads(&undo, out, err);
    undo_close(&undo);
    return rc;
}

/* ---- finishing ---- */

struct own_write {
    const char *user, *session;
    bool found;
};

static bool find_own_write(void *arg, const struct history_entry *entry)
{
    struct own_write *search = arg;
    json_auto_t *intent = strcmp(entry->tx->user, search->user) != 0 ? NULL : write_log_intent(entry->tx);
    search->found = !strcmp(json_str_or_empty(intent, "session"), search->session);
    return !search->found;
}

/* The mark is the session of an Event's transaction, which stays in the history after the Event expires. */
static int record_finish(const struct undo_caller *caller, const char *session, struct err *err)
{
    json_auto_t *subject = json_pack("{s{ss ss}}", "metadata", "name", "undo", "namespace", "kube-system");
    mem_auto char *message = mem_printf("%s was completed by %s", session, caller->user.name);
    const struct event_once about = {UNDO_MANAGER, "Undone", "katena.io/v1", "Transaction", subject};
    json_auto_t *event = event_once_new(&about, message, clock_wall_us());
    json_set_str(event, "type", EVENT_NORMAL);
    struct api_request request = {.user = {UNDO_SYSTEM_USER, "", system_groups, 1, NULL, NULL},
                                  .verb = API_CREATE,
                                  .kind = kind_set_by_resource(kind_set_built_in(), "", "v1", "events"),
                                  .subresource = "",
                                  .namespace = kube_namespace(event),
                                  .name = "",
                                  .body_value = event,
                                  .in_process = true,
                                  .field_manager = UNDO_MANAGER,
                                  .session = session};
    struct api_response *response;
    api_handle_all(caller->server, &request, &response, 1);
    int rc = api_response_error(response, err);
    api_response_free(response);
    return rc == ERR_EXISTS ? 0 : rc;
}

int undo_finish(const struct undo_caller *caller, const json_t *input, json_t **out, struct err *err)
{
    struct own_write search = {caller->user.name, json_str_or_empty(input, "session"), false};
    history_auto struct history *history = history_open(caller->server);
    int rc = write_log_is_undo(search.session)
                 ? history_walk(history, HISTORY_ALL, find_own_write, &search, err)
                 : err_set(err, ERR_BAD_REQUEST, "`session` is not that of an undo");
    if (search.found)
        rc = record_finish(caller, search.session, err);
    else if (rc == ERR_EXPIRED || rc == ERR_UNAVAILABLE) /* it has only bound a volume */
        rc = 0;
    *out = rc ? NULL : json_object();
    return rc;
}
