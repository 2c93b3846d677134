/*
 * Restores data into the volumes of this node. A restored claim names its volume before that exists, so
 * nothing is provisioned for it, and its pods wait. The PersistentVolume is created when all data is on the
 * disk.
 */
#include "backup/service_internal.h"

#include "backup/copy.h"
#include "backup/relay.h"
#include "backup/restore_file.h"
#include "backup/volumes_plan.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/tree_remove.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/node_features.h"
#include "object/storage.h"
#include "volume/claim_volume.h"
#include "volume/cow/cow.h"
#include "volume/local/image_demand.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/path_link.h"
#include "volume/local/size_limit.h"
#include "volume/local/storage_disk.h"

#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#define UNFINISHED ".restoring" /* a file beside a volume's directory */

static const struct client_resource volumes = {"", "v1", "persistentvolumes"};
static const struct client_resource classes = {"storage.k8s.io", "v1", "storageclasses"};

/* *volume stays NULL if it does not exist. */
static int find_claim(const struct service_request *r, json_t **claim, json_t **volume, struct err *err)
{
    struct client *client = r->service->setup.client;
    if (client_get(client, &claim_volume_claims, json_str_or_empty(r->question, "namespace"),
                   json_str_or_empty(r->question, "claim"), claim, err))
        return err->code;
    const char *name = json_str_or_empty(*claim, "spec", "volumeName");
    if (!*name || kube_deleting(*claim))
        return err_set(err, ERR_CONFLICT, "the claim %s names no volume, or is being deleted",
                       kube_name(*claim));
    int rc = client_get(client, &volumes, NULL, name, volume, err);
    if (!rc && !storage_is_for(*volume, *claim))
        return err_set(err, ERR_CONFLICT, "the volume %s belongs to another claim", name);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int check_copy(struct service_request *r, struct err *err)
{
    if (chunks_check(&r->vault, json_str_or_empty(r->question, "copy", "pack"), err))
        return err_wrap(err, "node %s cannot read the backup of %s", r->service->setup.node_name,
                        r->vault.node);
    return 0;
}

/* A volume with a size limit may fill up, but the disk that it is on may not. */
static void watch_disk(struct service_request *r, const json_t *volume)
{
    const char *path = local_volume_path(volume);
    free(r->destination);
    r->destination = mem_strdup(path);
    if (local_volume_has_own_directory(volume))
        r->destination[strrchr(path, '/') - path + 1] = '\0';
}

/* ---- on an agent ---- */

static const char *destination(const struct service_request *r)
{
    return json_str(r->question, "agent") ?: r->service->setup.node_name;
}

/* Takes the question. With `reads`, the agent may read the request's copy meanwhile. */
static int ask_agent(struct service_request *r, json_t *taken, bool reads, json_t **answer, struct err *err)
{
    const struct backup_setup *s = &r->service->setup;
    json_auto_t *question = taken, *chunks = json_object();
    struct backup_grant grant = {.agent = destination(r), .vault = &r->vault, .chunks = chunks};
    struct peer_rpc_call *call = NULL;
    if (reads && copy_folder_mark(&r->vault, json_at(r->question, "copy"), chunks, err))
        return err->code;
    json_object_update_missing(question, (json_t *)r->question);
    json_object_del(question, "source"); /* it has the target's keys */
    backup_grant_open(s->relay, &grant, question);
    int rc = backup_ask_agent(s->rpc, grant.agent, question, &call, err);
    rc = rc ?: peer_rpc_read_json(peer_rpc_source(call), answer, err) ?: peer_rpc_finish(call, err);
    peer_rpc_hang_up(call);
    backup_grant_close(s->relay, &grant);
    return rc;
}

/* The server creates the volume, so it takes no more from the agent than these two annotations. */
static int fill_on_agent(struct service_request *r, json_t *volume, const char *limit, struct err *err)
{
    json_auto_t *answer = NULL;
    json_t *annotations = json_at(volume, "metadata", "annotations");
    if (ask_agent(r, json_pack("{ss sO ss*}", "action", "fill", "target", volume, "limit", limit), true,
                  &answer, err))
        return err->code;
    if (json_str(answer, "annotations", STORAGE_LIMITED_BY))
        json_set_str(annotations, STORAGE_LIMITED_BY, json_str(answer, "annotations", STORAGE_LIMITED_BY));
    if (!json_at(answer, "annotations", PATH_LINK))
        json_object_del(annotations, PATH_LINK);
    return 0;
}

/* ---- a whole volume ---- */

/* An interrupted attempt may have unpacked another copy. The directory itself carries the size limit. */
static int remove_contents(const char *path, struct err *err)
{
    DIR *dir = opendir(path);
    if (!dir)
        return err_set_errno(err, "cannot open %s", path);
    int rc = 0;
    for (const struct dirent *entry; !rc && (entry = readdir(dir));)
        if (strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
            tree_remove_at(dirfd(dir), entry->d_name, SIZE_MAX) != 0)
            rc = err_set_errno(err, "cannot empty %s", path);
    closedir(dir);
    return rc;
}

/* A directory that has no marker is complete, and pods may have used it. */
static int fill(struct service_request *r, json_t *volume, const char *limit, struct err *err)
{
    const char *path = local_volume_path(volume);
    mem_auto char *marker = mem_printf("%s" UNFINISHED, path);
    if (!faccessat(AT_FDCWD, path, F_OK, AT_SYMLINK_NOFOLLOW) && access(marker, F_OK) != 0)
        return size_limit_make(volume, limit, err);
    watch_disk(r, volume);
    int rc = access(r->destination, F_OK) != 0 ? volume_make_dirs(r->destination, 0700, err) : 0;
    rc = rc ?: file_replace_durably(marker, "", 0, err);
    rc = rc ?: size_limit_make(volume, limit, err) ?: size_limit_open(volume, err);
    rc = rc ?: remove_contents(path, err) ?: copy_folder_back(&r->vault, json_at(r->question, "copy"), path, err);
    /* The code is the same if the node's disk is nearly full. */
    if (rc == ERR_TOO_LARGE && !service_keep_going(r, err) && cow_replace_full_image(volume))
        rc = copy_folder_back(&r->vault, json_at(r->question, "copy"), path, err);
    if (rc && (size_limit_end(volume, &(struct err){0}) || tree_remove(path) != 0))
        return rc;
    return (!unlink(marker) && flow_sync(r->destination)) || rc
               ? rc
               : err_set_errno(err, "cannot remove %s", marker);
}

int service_fill_volume(struct service_request *r, json_t *volume, const char *limit, struct err *err)
{
    mem_auto char *parent = local_volume_parent(volume);
    int rc = storage_disk_check(r->service->setup.data_dir, parent, err) ?: fill(r, volume, limit, err);
    if (!rc && path_link_make(volume, &(struct err){0})) /* a retained original may still have that path */
        json_object_del(json_at(volume, "metadata", "annotations"), PATH_LINK);
    return rc;
}

char *service_storage_root(const struct backup_service *s, const json_t *original)
{
    return s->storage_path && !storage_is_replicated(original) ? mem_strdup(s->storage_path)
                                                               : mem_printf("%s/storage", s->setup.data_dir);
}

static int find_root(struct service_request *r, char **root, struct err *err)
{
    const json_t *original = json_at(r->question, "volume");
    bool on_agent = json_at(r->question, "agent");
    json_auto_t *answer = NULL, *node = NULL;
    if ((on_agent || storage_is_mirrored(original)) &&
        client_get(r->service->setup.client, &kube_nodes, NULL, destination(r), &node, err))
        return err->code;
    if (on_agent && storage_is_kept(original) && !needs_copies_met(node))
        return err_set(err, ERR_INVALID, "the agent %s cannot have replicated volumes", destination(r));
    if (storage_is_mirrored(original) && !needs_mirrors_met(node))
        return err_set(err, ERR_INVALID, "node %s lacks DRBD or WireGuard for mirrored volumes",
                       destination(r));
    if (on_agent && ask_agent(r, json_pack("{ss}", "action", "root"), false, &answer, err))
        return err->code;
    if (on_agent ? !json_bool_at(answer, "hasVolumes") : !r->service->has_volumes)
        return err_set(err, ERR_INVALID, "node %s runs no pods, or has storage disabled", destination(r));
    *root =
        on_agent ? mem_strdup(json_str_or_empty(answer, "path")) : service_storage_root(r->service, original);
    return 0;
}

static void add_demand(void *demand, const struct pack_listed *entry)
{
    image_demand_add(demand, entry->path, entry->mode, entry->size, !entry->first_name);
}

/* The original may have had more than its capacity, if its node could not enforce that. False: the files fit
 * into the present one. */
static bool raise_capacity(struct service_request *r, json_t *volume)
{
    struct image_demand demand = {0};
    struct err err;
    json_t *capacity = json_at(volume, "spec", "capacity");
    if (copy_folder_list(&r->vault, json_at(r->question, "copy"), add_demand, &demand, &err))
        return false;
    int64_t needed = image_demand_capacity(
        &demand, storage_is_shared(volume) ? IMAGE_COPY_ON_WRITE : IMAGE_SIZE_LIMIT, storage_size(capacity));
    if (needed <= storage_size(capacity))
        return false;
    log_warn("backup", "volume %s is restored with a capacity of %jdMi, which its files need",
             kube_name(volume), (intmax_t)(needed >> 20));
    json_object_set_new(json_at(volume, "spec"), "capacity",
                        json_pack("{so}", "storage", json_sprintf("%jdMi", (intmax_t)(needed >> 20))));
    return true;
}

static int fill_where_asked(struct service_request *r, json_t *volume, const char *limit, struct err *err)
{
    return (json_at(r->question, "agent") ? fill_on_agent : service_fill_volume)(r, volume, limit, err);
}

static int provision(struct service_request *r, const json_t *claim, const char *root, struct err *err)
{
    const struct backup_service *s = r->service;
    const json_t *original = json_at(r->question, "volume");
    json_auto_t *present = NULL;
    int rc = *storage_class(claim)
                 ? client_get(s->setup.client, &classes, NULL, storage_class(claim), &present, err)
                 : 0;
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    json_auto_t *class = backup_restored_class(original, present);
    json_auto_t *volume = backup_restored_volume(original, claim, class, root, destination(r), err);
    if (!volume)
        return err->code;
    const char *limit = local_volume_limit(class);
    rc = fill_where_asked(r, volume, limit, err);
    bool may_be_limited = storage_is_shared(volume) || strcmp(limit, LOCAL_LIMIT_NEVER) != 0;
    if (rc == ERR_TOO_LARGE && may_be_limited && raise_capacity(r, volume))
        rc = fill_where_asked(r, volume, limit, err);
    return rc ?: client_create(s->setup.client, &volumes, NULL, volume, NULL, err);
}

int service_restore_volume(struct service_request *r, json_t *answer, struct err *err)
{
    json_auto_t *claim = NULL, *volume = NULL;
    mem_auto char *root = NULL;
    json_set_str(answer, "node", destination(r));
    int rc = find_root(r, &root, err) ?: check_copy(r, err);
    if (rc || json_bool_at(r->question, "dryRun"))
        return rc;
    rc = find_claim(r, &claim, &volume, err);
    return rc || volume ? rc : provision(r, claim, root, err);
}

/* ---- a file ---- */

int service_write_file(struct service_request *r, const json_t *volume, json_t *answer, struct err *err)
{
    if (size_limit_open(volume, err))
        return err->code;
    watch_disk(r, volume);
    return restore_file(&r->vault, r->question, local_volume_path(volume), answer, err);
}

int service_restore_file(struct service_request *r, json_t *answer, struct err *err)
{
    json_auto_t *claim = NULL, *volume = NULL, *node = NULL, *result = NULL;
    if (find_claim(r, &claim, &volume, err) ||
        client_get(r->service->setup.client, &kube_nodes, NULL, destination(r), &node, err))
        return err->code;
    if (!backup_volume_is_on(volume, node))
        return err_set(err, ERR_CONFLICT, "the volume of the claim %s is not on node %s", kube_name(claim),
                       destination(r));
    if (check_copy(r, err))
        return err->code;
    if (!json_at(r->question, "agent"))
        return service_write_file(r, volume, answer, err);
    int rc = ask_agent(r, json_pack("{sO}", "target", volume), true, &result, err);
    json_object_update(answer, result);
    return rc;
}
