/* Restores one file or directory of a claim: into a claim of the cluster, or into a directory of this host.
 */
#include "import/partial_internal.h"

#include "backup/restore_file.h"
#include "backup/volumes_plan.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"

/* The node that has the volume of the request's claim now; the caller frees it. */
static char *find_node(const struct partial_source *source, const json_t *request, struct err *err)
{
    const char *namespace = json_str_or_empty(request, "namespace"),
               *name = json_str_or_empty(request, "claim");
    json_auto_t *claim = NULL, *volume = NULL, *nodes = NULL;
    const json_t *node, *found = NULL;
    size_t i, count = 0;
    if (partial_get(source, PARTIAL_CLAIMS, namespace, name, &claim, err) ||
        partial_get(source, PARTIAL_VOLUMES, "", json_str_or_empty(claim, "spec", "volumeName"), &volume,
                    err) ||
        import_ask(&source->cluster, "GET", "/api/v1/nodes", NULL, &nodes, err))
        return NULL;
    json_array_foreach(json_at(nodes, "items"), i, node)
    {
        if (backup_volume_is_on(volume, node) && !count++)
            found = node;
    }
    if (count == 1)
        return mem_strdup(kube_name(found));
    err_set(err, ERR_NOT_FOUND, "the claim %s/%s %s: restore the whole claim, or use --to-claim or --to-dir",
            namespace, name, claim ? "has no volume that is a directory on one node" : "does not exist");
    return NULL;
}

/* node NULL: on this host. *outcome is the caller's. */
static int send_request(const struct partial_options *o, const char *node, const json_t *request,
                        json_t **outcome, struct err *err)
{
    if (node)
        return partial_ask_node(&o->source, node, request, outcome, err);
    struct repository vault = *o->source.vault;
    vault.node = json_str_or_empty(request, "node");
    *outcome = json_object();
    return restore_file(&vault, request, o->to_dir, *outcome, err);
}

static json_t *describe(const struct partial_options *o, const json_t *request, const json_t *outcome)
{
    bool exists = json_bool_at(outcome, "exists");
    long long files = json_int_or(0, outcome, "files"), bytes = json_int_or(0, outcome, "bytes");
    mem_auto char *claim = mem_printf("the claim %s/%s", json_str_or_empty(request, "namespace"),
                                      json_str_or_empty(request, "claim"));
    json_t *note = json_sprintf("in %s, %lld file%s with %lld bytes%s", o->to_dir ?: claim, files,
                                files == 1 ? "" : "s", bytes, exists ? "; the present one is renamed" : "");
    return json_pack("{ss ss si s[{ss ss ss ss so}]}", "node", json_str_or_empty(request, "node"), "time",
                     json_str_or_empty(request, "time"), "changes", 1, "steps", "action",
                     exists ? "overwrite" : "create", "resource", "file", "namespace", "", "name",
                     json_str_or_empty(outcome, "path"), "note", note);
}

int partial_restore_file(const struct partial_options *o, json_t *result, struct err *err)
{
    json_auto_t *backup = NULL, *planned = NULL, *outcome = NULL;
    if (partial_read(o, o->at, &backup, err))
        return err->code;
    json_t *volume = json_array_get(json_at(backup, "volumes"), 0);
    if (strcmp(json_str_or_empty(backup, "resource"), PARTIAL_CLAIMS) != 0)
        return err_set(err, ERR_INVALID, "only a claim has files: name one as pvc/NAME");
    if (!json_at(volume, "copy"))
        return err_set(err, ERR_NOT_FOUND, "claim %s: %s", o->name,
                       json_str(volume, "missing") ?: "it had no volume at that time");
    json_auto_t *request = json_pack("{ss ss ss* ss* ss* sb sb sO*}", "action", "file", "path", o->file, "as",
                                     o->as, "namespace", o->to_namespace, "claim", o->to_claim, "overwrite",
                                     o->overwrite, "dryRun", true, "source", o->source.vault_options);
    json_object_update_missing(request, volume);
    mem_auto char *node = o->to_dir ? NULL : find_node(&o->source, request, err);
    if ((!node && !o->to_dir) || send_request(o, node, request, &planned, err))
        return err->code;
    json_object_update_new(result, describe(o, request, planned));
    json_object_set(result, "warning", json_at(backup, "warning"));
    bool approved = o->approves(o->arg, result);
    json_object_del(request, "dryRun");
    int rc = approved ? send_request(o, node, request, &outcome, err) : 0;
    json_object_set(result, "previous", json_at(outcome, "previous"));
    json_object_set_new(result, "done", json_boolean(approved && !rc));
    return rc;
}
