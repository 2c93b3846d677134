/* See partial.h. */
#include "import/partial_internal.h"

#include "base/fingerprint.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/revive.h"

#define CONFLICTS_MAX 20

/* ---- resuming ---- */

static void fingerprint_command(char out[FINGERPRINT_MAX], const struct partial_options *o)
{
    mem_auto char *text = mem_printf("%s/%s/%s/%s/%s", o->namespace, o->kind ?: "", o->name ?: "",
                                     o->as ?: "", o->at_typed ?: "");
    fingerprint(out, text, strlen(text));
}

static int read_backup(struct partial *p, struct err *err)
{
    const struct partial_options *o = p->options;
    json_auto_t *namespace = NULL;
    char command[FINGERPRINT_MAX];
    p->names.namespace = o->to_namespace ?: (o->kind ? NULL : o->as) ?: o->namespace;
    if (partial_get(&o->source, "namespaces", "", p->names.namespace, &namespace, err))
        return err->code;
    const char *marker = kube_annotation(namespace, PARTIAL_UNFINISHED) ?: "";
    fingerprint_command(command, o);
    p->resumed = !strncmp(marker, command, strlen(command)) && marker[strlen(command)] == ' ';
    if (partial_read(o, p->resumed ? marker + strlen(command) + 1 : o->at, &p->backup, err))
        return p->resumed ? err_wrap(err, "cannot continue the interrupted restore (to start anew, remove "
                                          "the annotation " PARTIAL_UNFINISHED " from the namespace)")
                          : err->code;
    p->names.root =
        json_array_get(json_object_get(json_at(p->backup, "objects"), json_str(p->backup, "resource")), 0);
    p->names.name = o->kind ? o->as ?: o->name : p->names.namespace;
    if (o->kind && o->to_namespace && !*kube_namespace(p->names.root))
        return err_set(err, ERR_INVALID, "--to-namespace does not apply to %s",
                       json_str_or_empty(p->backup, "resource"));
    return 0;
}

static void copy_marker(const struct import *im, const struct item *item, json_t *namespace)
{
    json_t *annotations = json_object_ensure(json_at(namespace, "metadata"), "annotations");
    (void)im;
    json_object_del(annotations, PARTIAL_UNFINISHED);
    json_object_set(annotations, PARTIAL_UNFINISHED,
                    json_at(item->wanted, "metadata", "annotations", PARTIAL_UNFINISHED));
}

/* One object without data needs no marker, since one request creates it. */
static void mark_unfinished(struct partial *p, bool unfinished)
{
    char command[FINGERPRINT_MAX];
    if (p->options->kind && !json_array_size(json_at(p->backup, "volumes")))
        return;
    fingerprint_command(command, p->options);
    for (const struct step *step = p->steps; step < p->steps + p->count; step++) {
        if (strcmp(step->item.resource, "namespaces") != 0)
            continue;
        json_t *annotations = json_object_ensure(json_at(step->item.wanted, "metadata"), "annotations");
        json_object_del(annotations, PARTIAL_UNFINISHED);
        if (unfinished)
            json_object_set_new(annotations, PARTIAL_UNFINISHED,
                                json_sprintf("%s %s", command, json_str_or_empty(p->backup, "time")));
        import_update(&p->import, &step->item, "", copy_marker);
    }
}

/* ---- writing ---- */

static int try_overwrite(struct import *im, const struct step *step, struct err *err)
{
    const struct item *item = &step->item;
    json_auto_t *now = NULL;
    if (import_request(im, "GET", item, item->wanted, "", &now, err))
        return err->code;
    if (!partial_same(item->resource, step->existing, now))
        return err_set(err, ERR_STALE, "it was changed after the plan was made");
    json_auto_t *update = partial_replacement(item->resource, item->wanted, now);
    return import_request(im, "PUT", item, update, "?fieldManager=" IMPORT_MANAGER, NULL, err);
}

static void overwrite(struct import *im, struct step *step)
{
    struct err err;
    int rc = ERR_CONFLICT;
    for (int tries = 0; rc == ERR_CONFLICT && tries < CONFLICTS_MAX; tries++)
        rc = try_overwrite(im, step, &err);
    if (rc)
        import_failed(im, &step->item, &err);
    step->item.unrelated = !rc;
}

static void write_step(struct partial *p, struct step *step)
{
    bool claim = !strcmp(step->item.resource, PARTIAL_CLAIMS);
    if (step->action == STEP_OVERWRITE)
        overwrite(&p->import, step);
    else if (step->action == STEP_FINISH && (claim || import_is_unfinished(&step->item, step->existing)))
        step->item.unrelated = import_is_unfinished(&step->item, step->existing);
    else if (step->action == STEP_CREATE && claim)
        partial_create_claim(p, step);
    else if (step->action == STEP_CREATE || step->action == STEP_FINISH)
        import_create(&p->import, &step->item);
}

static void write_rank(struct partial *p, int rank)
{
    for (struct step *step = p->steps; step < p->steps + p->count && !p->import.unreachable; step++)
        if (revive_rank(step->item.resource) == rank)
            write_step(p, step);
}

/* Workloads are created only when all claims have their data: a StatefulSet would replace a missing claim
 * with an empty one. */
static int carry_out(struct partial *p, struct err *err)
{
    struct import *im = &p->import;
    int rank = 0;
    mark_unfinished(p, true);
    while (!im->failed && rank <= revive_rank(PARTIAL_CLAIMS))
        write_rank(p, rank++);
    for (size_t i = 0; !im->failed && i < p->count; i++)
        partial_fill_claim(p, &p->steps[i]);
    for (bool has_data = !im->failed; has_data && rank < REVIVE_RANKS; rank++)
        write_rank(p, rank);
    for (size_t i = 0; !im->failed && i < p->count; i++)
        import_finish(im, &p->steps[i].item);
    if (!im->failed)
        mark_unfinished(p, false);
    return im->failed ? err_set(err, ERR_INVALID,
                                "the restore is incomplete: fix the errors above, and repeat the command")
                      : 0;
}

/* ---- the plan ---- */

/* A command that names one object fails if that object is not restored. */
static void describe(const struct partial *p, json_t *plan)
{
    static const char *const actions[] = {
        [STEP_CREATE] = "create",       [STEP_FINISH] = "finish", [STEP_OVERWRITE] = "overwrite",
        [STEP_UNCHANGED] = "unchanged", [STEP_KEEP] = "keep",     [STEP_SKIP] = "skip",
        [STEP_BLOCKED] = "blocked"};
    json_t *steps = json_array();
    bool blocked = false;
    int changes = 0;
    for (const struct step *step = p->steps; step < p->steps + p->count; step++) {
        bool named = p->options->kind && step->item.object == p->names.root && !p->resumed;
        enum step_action action =
            named && (step->action == STEP_KEEP || step->action == STEP_SKIP) ? STEP_BLOCKED : step->action;
        blocked |= action == STEP_BLOCKED;
        changes += action == STEP_CREATE || action == STEP_FINISH || action == STEP_OVERWRITE;
        json_array_append_new(steps,
                              json_pack("{ss ss ss ss sO*}", "action", actions[action], "resource",
                                        step->item.resource, "namespace", kube_namespace(step->item.wanted),
                                        "name", kube_name(step->item.wanted), "note", step->note));
    }
    json_object_update_new(
        plan, json_pack("{ss ss sb sb si sb so}", "node", json_str_or_empty(p->backup, "node"), "time",
                        json_str_or_empty(p->backup, "time"), "deleted", json_bool_at(p->backup, "deleted"),
                        "resumed", p->resumed, "changes", changes, "blocked", blocked, "steps", steps));
}

static int run(struct partial *p, json_t *result, struct err *err)
{
    if (read_backup(p, err) || partial_plan_steps(p, err))
        return err->code;
    describe(p, result);
    json_object_set(result, "warning", json_at(p->backup, "warning"));
    bool approved = p->options->approves(p->options->arg, result);
    if (json_bool_at(result, "blocked"))
        return err_set(err, ERR_CONFLICT, "nothing was restored, because the plan has blocked steps");
    int rc = approved ? carry_out(p, err) : 0;
    json_object_set_new(result, "done", json_boolean(approved && !rc));
    return rc;
}

int partial_restore(const struct partial_options *options, json_t *result, struct err *err)
{
    const struct import_options writing = {.to = options->source.cluster, .result = result};
    json_auto_t *resources = json_object(), *uids = json_object(), *defined = json_object();
    struct partial p = {
        .options = options,
        .import = {
            .options = &writing, .resources = resources, .uids = uids, .defined = defined, .restores = true}};
    int rc = run(&p, result, err);
    for (size_t i = 0; i < p.count; i++) {
        json_decref(p.steps[i].item.wanted);
        json_decref(p.steps[i].existing);
        json_decref(p.steps[i].note);
    }
    free(p.steps);
    json_decref(p.backup);
    json_decref(p.nodes);
    return rc;
}
