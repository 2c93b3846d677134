/* Compares the objects of a backup with those of the cluster, which gives the steps of a partial restore. */
#include "import/partial_internal.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/revive.h"

/* A custom resource is written in the version in which it was stored. */
static void add_resource(struct import *im, const char *resource, const char *api_version)
{
    json_object_set_new(
        im->resources, resource,
        json_pack("{so ss% sb}", "path",
                  json_sprintf("/%s/%s", strchr(api_version, '/') ? "apis" : "api", api_version), "plural",
                  resource, strcspn(resource, "."), "status", true));
}

/* An interrupted restore may not have reached the ServiceAccount that a new namespace gets by itself. */
static enum step_action action_for(const struct partial *p, const struct step *step)
{
    const struct item *item = &step->item;
    if (!step->existing)
        return STEP_CREATE;
    if (import_is_unfinished(&step->item, step->existing))
        return STEP_FINISH;
    if (partial_same(item->resource, item->wanted, step->existing))
        return STEP_UNCHANGED;
    if (p->options->overwrite)
        return STEP_OVERWRITE;
    bool automatic =
        !strcmp(item->resource, "serviceaccounts") && !strcmp(kube_name(item->wanted), "default");
    return p->resumed && automatic ? STEP_FINISH : STEP_KEEP;
}

/* What is only required is created if it is missing, and otherwise left alone. */
static int plan_object(struct partial *p, const char *resource, const json_t *object, bool required,
                       struct err *err)
{
    const char *skipped = required ? NULL : partial_skips(resource, object, &p->names);
    if (skipped && !*skipped)
        return 0;
    struct step *step = &p->steps[p->count++];
    *step = (struct step){.item = {.resource = resource,
                                   .object = object,
                                   .wanted = partial_object(resource, object, &p->names)},
                          .action = STEP_SKIP,
                          .note = json_string(skipped)};
    if (skipped)
        return 0;
    if (required && strcmp(resource, "namespaces") != 0)
        json_object_set_new(p->import.defined, kube_name(object), json_true());
    add_resource(&p->import, resource, json_str_or_empty(object, "apiVersion"));
    int rc = import_request(&p->import, "GET", &step->item, step->item.wanted, "", &step->existing, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    if (step->existing)
        json_set_str(p->import.uids, kube_uid(object), kube_uid(step->existing));
    if (kube_deleting(step->existing)) {
        step->action = STEP_BLOCKED;
        step->note = json_string("it is being deleted: wait until it is gone");
        return 0;
    }
    if (!strcmp(resource, PARTIAL_CLAIMS))
        return partial_plan_claim(p, step, err);
    step->action = required && step->existing ? STEP_UNCHANGED : action_for(p, step);
    if (step->action == STEP_CREATE)
        step->note = json_string(partial_caveat(resource, object, &p->names));
    if (step->action == STEP_KEEP)
        step->note = json_string("it differs from the backup: use --overwrite or --as");
    return 0;
}

/* The garbage collector looks an owner up by its name, and would delete the claims of a renamed StatefulSet.
 */
static void rename_owner(json_t *object, const struct partial_names *names)
{
    json_t *owner;
    size_t i;
    json_array_foreach(json_at(object, "metadata", "ownerReferences"), i, owner)
    {
        if (!strcmp(json_str_or_empty(owner, "uid"), kube_uid(names->root)))
            json_set_str(owner, "name", names->name);
    }
}

static int plan_rank(struct partial *p, int rank, bool required, struct err *err)
{
    json_t *source = json_object_get(p->backup, required ? "required" : "objects"), *objects;
    const char *resource;
    json_object_foreach(source, resource, objects)
    {
        size_t count = revive_rank(resource) == rank ? json_array_size(objects) : 0;
        p->steps = mem_reallocarray(p->steps, p->count + count + 1, sizeof(*p->steps));
        for (size_t i = 0; i < count; i++) {
            rename_owner(json_array_get(objects, i), &p->names);
            if (plan_object(p, resource, json_array_get(objects, i), required, err))
                return err->code;
        }
    }
    return 0;
}

/* Only the API server knows which names a kind may have. */
static void check_new_name(struct partial *p, struct step *step)
{
    const struct item *item = &step->item;
    struct err err;
    if (step->action != STEP_CREATE || !strcmp(kube_name(item->wanted), kube_name(item->object)) ||
        import_request(&p->import, "POST", item, item->wanted, "?dryRun=All", NULL, &err) != ERR_INVALID)
        return;
    json_decref(step->note);
    step->note = json_string(err.message);
    step->action = STEP_BLOCKED;
}

int partial_plan_steps(struct partial *p, struct err *err)
{
    add_resource(&p->import, PARTIAL_VOLUMES, "v1");
    for (int rank = 0; rank < REVIVE_RANKS; rank++)
        if (plan_rank(p, rank, true, err) || plan_rank(p, rank, false, err))
            return err->code;
    for (size_t i = 0; i < p->count; i++)
        check_new_name(p, &p->steps[i]);
    return 0;
}
