/* The claims of a partial restore. One that had a volume always names one, so it never gets an empty one. */
#include "import/partial_internal.h"

#include "base/rand.h"
#include "client/kube.h"
#include "cluster/backups.h"
#include "codec/json.h"
#include "helpers/revive.h"

#define STAYS_PENDING "the claim and its pods stay Pending"

static const json_t *find_volume(const struct partial *p, const json_t *claim)
{
    const json_t *volume;
    size_t i;
    json_array_foreach(json_at(p->backup, "volumes"), i, volume)
    {
        if (!strcmp(json_str_or_empty(volume, "claim"), kube_name(claim)))
            return volume;
    }
    return NULL;
}

/* The volumes of a lost node all go to the same other one, since a pod may use several. */
static const char *choose_node(const json_t *states, const char *original)
{
    const char *other = NULL;
    const json_t *state;
    size_t i;
    json_array_foreach(json_at(states, "items"), i, state)
    {
        const char *node = json_bool_at(state, "hasVolumes") ? json_str(state, "node") : NULL;
        if (node && !strcmp(node, original))
            return node;
        if (node && (!other || json_bool_at(state, "self")))
            other = node;
    }
    return other ?: original;
}

static int ask_for_volume(const struct partial *p, const struct step *step, bool dry_run, struct err *err)
{
    const json_t *claim = step->item.wanted;
    json_auto_t *question =
        json_pack("{ss ss ss sb sO*}", "action", "volume", "namespace", kube_namespace(claim), "claim",
                  kube_name(claim), "dryRun", dry_run, "source", p->options->source.vault_options);
    json_object_update_missing(question, (json_t *)step->volume);
    return partial_ask_node(&p->options->source, step->node, question, NULL, err);
}

static int plan_copy(struct partial *p, struct step *step, struct err *err)
{
    const char *agent = json_str(step->volume, "copy", "agent");
    const char *original = agent ?: json_str_or_empty(step->volume, "node");
    struct err why;
    if (!p->nodes && import_ask(&p->options->source.cluster, "GET", BACKUPS_PATH, NULL, &p->nodes, err))
        return err->code;
    step->node = p->options->to_node ?: agent;
    /* The states are those of servers, so no agent gets another node's data unless it is named. */
    if (!step->node || (!p->options->to_node && ask_for_volume(p, step, true, &why)))
        step->node = choose_node(p->nodes, original);
    if (ask_for_volume(p, step, true, &why)) {
        step->action = STEP_BLOCKED;
        step->note = json_sprintf("%s; --to-node chooses another node", why.message);
        return 0;
    }
    bool moves = strcmp(step->node, original) != 0;
    step->note = json_sprintf(
        "with the data of %.19sZ, on node %s%s%s%s", json_str_or_empty(step->volume, "time"), step->node,
        moves ? " instead of " : "", moves ? original : "",
        json_bool_at(step->volume, "copy", "commandFailed")
            ? "; its backup command had failed, so a dump may be incomplete: --at chooses an earlier copy"
            : "");
    return 0;
}

static int get_named_volume(const struct partial *p, const json_t *claim, json_t **volume, struct err *err)
{
    return partial_get(&p->options->source, PARTIAL_VOLUMES, "",
                       json_str_or_empty(claim, "spec", "volumeName"), volume, err);
}

static void plan_without_data(const struct partial *p, struct step *step, const char *why,
                              const char *otherwise)
{
    bool allowed = p->options->allow_missing_data;
    step->action = allowed ? step->action : STEP_BLOCKED;
    step->note = json_sprintf("%s; %s%s", why, allowed ? "" : "with --allow-missing-data, ", otherwise);
}

static int plan_existing(struct partial *p, struct step *step, struct err *err)
{
    json_auto_t *volume = NULL;
    step->action = import_is_unfinished(&step->item, step->existing) ? STEP_FINISH
                   : step->volume                                    ? STEP_KEEP
                                                                     : STEP_UNCHANGED;
    if (!step->volume)
        return 0;
    if (!*json_str_or_empty(step->existing, "spec", "volumeName")) {
        plan_without_data(p, step,
                          "a new claim has its name: scale down what creates it, and delete it first",
                          "it stays and gets an empty volume");
        return 0;
    }
    if (get_named_volume(p, step->existing, &volume, err))
        return err->code;
    if (!volume && json_at(step->volume, "copy")) {
        step->action = STEP_FINISH;
        return plan_copy(p, step, err);
    }
    if (!volume)
        plan_without_data(p, step, json_str_or_empty(step->volume, "missing"), STAYS_PENDING);
    else if (step->action == STEP_FINISH)
        step->note = json_string("it keeps the data that an earlier restore gave it");
    else
        step->note =
            json_string("its data is never overwritten: use --as or --file, or delete the claim first");
    return 0;
}

static bool is_retained_for(const json_t *volume, const json_t *claim)
{
    const json_t *ref = json_at(volume, "spec", "claimRef");
    return !kube_deleting(volume) &&
           !strcmp(json_str_or_empty(volume, "spec", "persistentVolumeReclaimPolicy"), "Retain") &&
           !strcmp(json_str_or_empty(ref, "namespace"), kube_namespace(claim)) &&
           !strcmp(json_str_or_empty(ref, "name"), kube_name(claim));
}

static void mention_retained(struct step *step, const json_t *volume)
{
    json_auto_t *note = step->note;
    step->note = json_sprintf("%s; the retained volume %s still exists, and may have newer data",
                              json_string_value(note), kube_name(volume));
}

int partial_plan_claim(struct partial *p, struct step *step, struct err *err)
{
    json_t *claim = step->item.wanted, *spec = json_at(claim, "spec");
    json_auto_t *volume = NULL;
    char uuid[RAND_UUID_MAX];
    step->volume = find_volume(p, step->item.object);
    step->action = STEP_CREATE;
    if (step->existing || !step->volume)
        return step->existing ? plan_existing(p, step, err) : 0;
    revive_withdraw_expansion(step->item.resource, claim, step->item.object);
    if (get_named_volume(p, claim, &volume, err))
        return err->code;
    step->rebinds = is_retained_for(volume, claim) && !json_at(step->volume, "copy");
    if (step->rebinds) {
        step->note = json_sprintf("the backup has no copy, so it gets the retained volume %s as that is now",
                                  kube_name(volume));
        return 0;
    }
    rand_uuid(uuid);
    json_object_set_new(spec, "volumeName", json_sprintf("pvc-%s", uuid));
    if (!json_at(step->volume, "copy"))
        plan_without_data(p, step, json_str_or_empty(step->volume, "missing"), STAYS_PENDING);
    else if (plan_copy(p, step, err))
        return err->code;
    if (is_retained_for(volume, claim))
        mention_retained(step, volume);
    return 0;
}

static void reserve_by_name(const struct import *im, const struct item *item, json_t *volume)
{
    (void)im;
    if (!is_retained_for(volume, item->object))
        return;
    json_object_del(json_at(volume, "spec", "claimRef"), "uid");
    json_object_del(json_at(volume, "spec", "claimRef"), "resourceVersion");
}

void partial_create_claim(struct partial *p, struct step *step)
{
    const json_t *claim = step->item.wanted;
    json_auto_t *volume =
        json_pack("{s{ss}}", "metadata", "name", json_str_or_empty(claim, "spec", "volumeName"));
    size_t failed = p->import.failed;
    if (step->rebinds)
        import_update(&p->import,
                      &(struct item){.resource = PARTIAL_VOLUMES, .object = claim, .wanted = volume}, "",
                      reserve_by_name);
    if (p->import.failed == failed)
        import_create(&p->import, &step->item);
    if (p->import.failed == failed && !step->item.unrelated && step->volume)
        import_failed(
            &p->import, &step->item,
            &(struct err){ERR_CONFLICT, "another claim of this name was created after the plan was made"});
}

void partial_fill_claim(struct partial *p, const struct step *step)
{
    struct err err;
    if (step->node && ask_for_volume(p, step, false, &err))
        import_failed(&p->import, &step->item, &err);
}
