/*
 * `katena volume diff`: the node of the retained volume compares it with the one that its claim has now. The
 * same services measure the files of any volume, before a conversion.
 */
#include "replication/replication_internal.h"

#include "base/mem.h"
#include "replication/diff.h"
#include "replication/retained_plan.h"
#include "volume/cow/subvolume.h"
#include "volume/local/size_limit.h"

#define PATIENCE_S 60

static int measure(const json_t *volume, struct progress *progress, struct sink answer, struct err *err)
{
    struct image_demand demand = {0};
    mem_auto char *parent = local_volume_parent(volume);
    if (size_limit_open(volume, err) || baseline_demand(local_volume_path(volume), progress, &demand, err))
        return err->code;
    json_auto_t *result = json_pack("{sI sI sb}", "bytes", (json_int_t)demand.bytes, "inodes",
                                    (json_int_t)demand.inodes, "onBtrfs", subvolume_can_create(parent));
    return peer_rpc_write_json(answer, result, err);
}

/* Only katena's own directories are read: who writes a volume by hand could name any. With "probe" the
 * listing is empty. */
int retained_serve_listing(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct replication *k = arg;
    const char *name = json_str_or_empty(question, "volume");
    json_auto_t *volume = NULL;
    if (client_get(k->client, &keep_volumes, NULL, name, &volume, err))
        return err->code;
    if (!local_volume_is_here(volume, k->node) || !local_volume_has_own_directory(volume))
        return err_set(err, ERR_BAD_REQUEST, "%s is not a local volume of node %s", name, k->node);
    if (json_bool_at(question, "probe"))
        return answer.write(answer.arg, &(uint64_t){0}, sizeof(uint64_t), err);
    struct progress progress = {.stopping = &k->stopping, .waiting = &answer};
    if (json_bool_at(question, "measure"))
        return measure(volume, &progress, answer, err);
    return size_limit_open(volume, err) ?: diff_list(local_volume_path(volume), &progress, answer, err);
}

static int ask_listing(struct replication *k, const json_t *volume, bool probe, struct peer_rpc_call **call,
                       struct err *err)
{
    const char *node = local_volume_node(volume);
    json_auto_t *question = json_pack("{ss sb}", "volume", kube_name(volume), "probe", probe);
    if (!local_volume_is_here(volume, node))
        return err_set(err, ERR_BAD_REQUEST,
                       "%s is not a local volume of katena: mount it in a pod to see its files",
                       kube_name(volume));
    int rc = peer_rpc_ask(k->neighbours, node, REPLICATION_LISTING_SERVICE, question, PATIENCE_S, call, err);
    if (rc == ERR_METHOD)
        return err_set(err, ERR_BAD_REQUEST, "node %s, which has %s, runs an earlier release", node,
                       kube_name(volume));
    return rc ? err_wrap(err, "node %s, which has %s", node, kube_name(volume)) : 0;
}

static int compare(struct replication *k, const json_t *retained, const json_t *volume, bool probe,
                   struct sink answer, struct err *err)
{
    struct peer_rpc_call *ours = NULL, *theirs = NULL;
    json_auto_t *result = NULL;
    int rc = ask_listing(k, retained, probe, &ours, err)
                 ?: volume ? ask_listing(k, volume, probe, &theirs, err)
                           : 0;
    if (!rc) {
        struct source a = peer_rpc_source(theirs ?: ours), b = peer_rpc_source(ours);
        rc = diff_compare(theirs ? &a : NULL, &b,
                          &(struct progress){.stopping = &k->stopping, .waiting = &answer}, &result, err);
    }
    peer_rpc_hang_up(ours);
    peer_rpc_hang_up(theirs);
    return rc ?: peer_rpc_write_json(answer, result, err);
}

static int forward(struct replication *k, const json_t *volume, const json_t *question, struct sink answer,
                   struct err *err)
{
    json_auto_t *result = NULL;
    return peer_rpc_ask_json(k->neighbours, local_volume_node(volume), REPLICATION_LISTING_SERVICE, question,
                             PATIENCE_S, &result, err)
               ?: peer_rpc_write_json(answer, result, err);
}

int retained_serve_diff(void *arg, const json_t *question, struct sink answer, struct err *err)
{
    struct replication *k = arg;
    const char *name = json_str_or_empty(question, "volume");
    json_auto_t *retained = NULL, *volume = NULL;
    if (client_get(k->client, &keep_volumes, NULL, name, &retained, err))
        return err->code;
    if (json_bool_at(question, "measure"))
        return forward(k, retained, question, answer, err);
    if (!retained_is(retained))
        return err_set(err, ERR_BAD_REQUEST, "%s is not retained", name);
    json_auto_t *record = retained_record(retained);
    if (replication_volume_of(k, json_str_or_empty(retained, "spec", "claimRef", "namespace"),
                              json_str_or_empty(record, "claim"), &volume, err))
        return err->code;
    bool other = volume && strcmp(kube_name(volume), name) != 0;
    return compare(k, retained, other ? volume : NULL, json_bool_at(question, "probe"), answer, err);
}
