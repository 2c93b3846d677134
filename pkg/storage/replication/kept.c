/* One reconcile pass over a replicated volume: this node reads its state and acts according to its role. */
#include "replication/replication_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/printable.h"
#include "base/worker.h"
#include "client/agent_node.h"
#include "client/merge_gate.h"
#include "helpers/partition/eviction.h"
#include "replication/kept_placement_plan.h"
#include "replication/kept_toleration_plan.h"
#include "replication/retained_plan.h"
#include "volume/claim_volume.h"
#include "volume/cow/cow.h"
#include "volume/local/storage_disk.h"

#include <errno.h>
#include <sys/param.h>
#include <unistd.h>

#define RETRY_MIN_US REPLICATION_SECOND
#define RETRY_MAX_US (120 * REPLICATION_SECOND)
#define OFFLINE_LOOK_US (10 * REPLICATION_SECOND)

bool kept_waited(struct kept_pass *p, int64_t *since_us, int64_t us)
{
    int64_t now = clock_mono_us();
    *since_us = *since_us ?: now;
    if (now < *since_us + us && *since_us + us < p->due_us)
        p->due_us = *since_us + us;
    return now >= *since_us + us;
}

int replication_write(struct kept_pass *p, struct err *err)
{
    json_t *written = NULL;
    int rc = client_update(p->keep->client, &keep_volumes, NULL, p->view.volume, &written, err);
    if (!rc) {
        json_decref(p->view.volume);
        p->view.volume = written;
    }
    return rc;
}

int kept_write(struct kept_pass *p, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, p->view.state);
    json_set_str(json_at(p->view.volume, "metadata", "annotations"), STORAGE_COPIES, buf_str(&text));
    return replication_write(p, err);
}

/* At the claim, where its user looks. */
void replication_event(struct replication *k, const char *name, const json_t *volume, const char *type,
                       const char *reason, const char *message)
{
    json_t *ref = json_at(volume, "spec", "claimRef");
    json_auto_t *claim = ref ? json_pack("{sO}", "metadata", ref) : NULL;
    log_write(strcmp(type, EVENT_WARNING) != 0 ? LOG_LEVEL_INFO : LOG_LEVEL_WARN, "storage", "%s: %s", name,
              message);
    if (claim)
        event_record_kind(k->events, "v1", "PersistentVolumeClaim", claim, type, reason, "%s", message);
}

void kept_tell(struct kept_pass *p, const char *type, const char *reason, const char *message)
{
    replication_event(p->keep, p->kept->name, p->view.volume, type, reason, message);
}

int kept_delete_pod(struct replication *k, const json_t *pod, struct err *err)
{
    if (kube_deleting(pod) && !pod_evicted_as_unreachable(pod)) /* an eviction would be revoked */
        return 0;
    json_auto_t *options = json_pack("{s{ss}}", "preconditions", "uid", kube_uid(pod));
    int rc = client_delete(k->client, &kube_pods, kube_namespace(pod), kube_name(pod), options, err);
    return rc == ERR_NOT_FOUND || rc == ERR_CONFLICT ? 0 : rc;
}

static void note_liveness(struct kept_pass *p, const char *node)
{
    if (!strcmp(node, p->keep->node) || client_liveness(p->keep->watcher, node) == CLIENT_LIVE)
        json_object_set_new(p->view.live, node, json_true());
}

static int find_placement(struct kept_pass *p, struct err *err)
{
    struct kept_view *v = &p->view;
    json_auto_t *siblings = json_object();
    const char *name;
    json_t *each;
    size_t i;
    int rc = replication_siblings(p->keep, v->volume, v->pods, siblings, err);
    if (!json_array_size(v->pods) || rc == ERR_FORBIDDEN || storage_is_shared(v->volume)) {
        v->placement = json_incref(json_object_get(v->state, "placement")) ?: kept_placement_default();
        v->siblings = json_incref(json_object_get(v->state, "siblings"));
        return 0;
    }
    v->siblings = kept_sibling_names(siblings);
    v->placement = json_array();
    json_array_foreach(v->pods, i, each) kept_placement_add_pod(v->placement, each);
    json_object_foreach(siblings, name, each) kept_placement_add_volume(v->placement, each);
    return rc;
}

int kept_look(struct kept_pass *p, struct err *err)
{
    struct replication *k = p->keep;
    struct kept_view *v = &p->view;
    json_auto_t *nodes = NULL;
    size_t i;
    json_t *node;
    int rc = client_get(k->client, &keep_volumes, NULL, p->kept->name, &v->volume, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    v->state = kept_state(v->volume);
    client_partition(k->watcher, json_str(v->volume, "spec", "claimRef", "namespace"), &v->partition);
    rc = local_volume_keeping(v->volume, &p->keeping, err);
    rc = rc ?: claim_volume_pods(k->client, v->volume, NULL, &v->pods, err);
    rc = rc ?: find_placement(p, err);
    rc = rc ?: client_list(k->client, &kube_nodes, NULL, NULL, NULL, &nodes, err);
    json_array_foreach(nodes, i, node)
    {
        json_object_set(v->nodes, kube_name(node), node);
        note_liveness(p, kube_name(node));
    }
    note_liveness(p, local_volume_node(v->volume));
    return rc;
}

bool kept_is_over(const json_t *volume)
{
    return local_volume_end(volume, NULL, local_volume_node(volume)) != LOCAL_VOLUME_STAYS;
}

/* An image that cannot be mounted counts as lost, and is retained when the volume has been restored. */
static bool has_directory(const json_t *volume)
{
    const char *path = local_volume_path(volume);
    return access(path, F_OK) == 0 || errno != ENOENT ||
           (!cow_open(path, &(struct err){0}) && access(path, F_OK) == 0);
}

static bool goes_on(const json_t *volume)
{
    return storage_is_kept(volume) && local_volume_has_own_directory(volume) && !kept_is_over(volume);
}

bool kept_is_primary(const struct kept_pass *p)
{
    const json_t *volume = p->view.volume;
    return goes_on(volume) && local_volume_is_here(volume, p->keep->node) &&
           !storage_disk_has_failed(p->keep->root) && has_directory(volume);
}

static int play_part(struct kept_pass *p, struct err *err)
{
    struct kept *kept = p->kept;
    const json_t *volume = p->view.volume;
    bool over = volume ? kept_is_over(volume) : kept->over;
    if (atomic_exchange(&kept->replaced, false)) {
        kept->copied_us = kept->copy_retry_us = 0;
        *kept->problem = '\0';
    }
    if (kept_is_primary(p)) {
        kept->lost_since_us = kept->spare_since_us = 0;
        kept_release_space(kept);
        return kept_hold(p, err);
    }
    copy_forget(&kept->memory);
    kept->copied_us = 0;
    kept->at_rest = false;
    deadline_set(kept->deadline, DEADLINE_NONE);
    kept_flush_skip(p);
    if (goes_on(volume)) {
        int rc = kept_end_pods_left_behind(p, err) ?: kept_mind_copy(p, err) ?: kept_use_backup(p, err);
        return rc ?: kept_check_space(p, err) ?: kept_take_over(p, err);
    }
    kept_release_space(kept);
    if (!over)
        return kept_mind_copy(p, err);
    if (!volume) { /* until then its holder may retain it */
        kept_drop_copies(p);
        kept_delete_from_agents(p);
    }
    return 0;
}

/* An agent may write neither the pods of other nodes nor claims and Conflicts. */
static int act_for_agent(struct kept_pass *p, struct err *err)
{
    const json_t *volume = p->view.volume;
    if (!node_is_agent(json_object_get(p->view.nodes, local_volume_node(volume))) ||
        !client_owns(p->keep->watcher, &keep_volumes, p->kept->name, strlen(p->kept->name)))
        return 0;
    int rc = storage_is_kept(volume) ? kept_end_lost_pods(p, err) : 0;
    return rc || !retained_is(volume) ? rc : retained_mind_objects(p, err);
}

static int64_t longest_failover_us(struct kept_pass *p, const json_t *pod)
{
    json_auto_t *volumes = json_array();
    struct local_keeping keeping;
    struct err err;
    int64_t longest_us = p->keeping.failover_us;
    if (pod_kept_volumes(p->keep->client, pod, volumes, &err))
        return -1;
    for (size_t i = 0; i < json_array_size(volumes); i++)
        if (!local_volume_keeping(json_array_get(volumes, i), &keeping, &err))
            longest_us = MAX(longest_us, keeping.failover_us);
    return longest_us;
}

/* One server does it, also when the primary is lost already. A pod that refuses keeps its toleration. */
static void adjust_tolerations(struct kept_pass *p)
{
    struct replication *k = p->keep;
    struct err err;
    json_t *pod;
    size_t i;
    if (k->role == REPLICATION_AGENT || !storage_is_kept(p->view.volume) ||
        !client_owns(k->watcher, &keep_volumes, p->kept->name, strlen(p->kept->name)))
        return;
    json_array_foreach(p->view.pods, i, pod)
    {
        json_auto_t *alone = kept_toleration_patch(pod, p->keeping.failover_us);
        int64_t failover_us = alone ? longest_failover_us(p, pod) : -1;
        json_auto_t *patch = failover_us < 0 ? NULL : kept_toleration_patch(pod, failover_us);
        int rc = patch ? client_patch(k->failover, &kube_pods, NULL, kube_namespace(pod), kube_name(pod),
                                      CLIENT_PATCH_MERGE, patch, NULL, &err)
                       : 0;
        if (rc && rc != ERR_CONFLICT && rc != ERR_NOT_FOUND)
            log_warn("storage", "pod %s/%s keeps its toleration, which delays a failover: %s",
                     kube_namespace(pod), kube_name(pod), err.message);
    }
}

/* The volume may fail over meanwhile, and the later comparison has to know whether its pods have run here. */
static int observe_offline(struct kept_pass *p, struct err *err)
{
    deadline_set(p->kept->deadline, DEADLINE_NONE);
    if (p->flush)
        kept_flush_end(p, "the agent has no connection to a server", false);
    client_get(p->keep->client, &keep_volumes, NULL, p->kept->name, &p->view.volume, &(struct err){0});
    if (!storage_is_kept(p->view.volume) || !local_volume_is_here(p->view.volume, p->keep->node))
        return 0;
    const char *path = local_volume_path(p->view.volume);
    bool used = claim_volume_used(p->keep->data_dir, path) && kept_directory_is_mounted(path);
    if (!used) /* no event announces that a container starts */
        kept_waited(p, &(int64_t){0}, OFFLINE_LOOK_US);
    return kept_record_service(p, used, err);
}

/* The names of a pod's files may be any bytes. */
static void note_outcome(struct kept_pass *p, int rc, struct err *err)
{
    struct kept *kept = p->kept;
    kept->retry_us = rc ? worker_backoff(kept->retry_us, RETRY_MIN_US, RETRY_MAX_US) : 0;
    kept->failed_us = 0;
    if (!rc)
        return;
    kept_waited(p, &kept->failed_us, kept->retry_us);
    make_printable(err->message);
    if (kept->retry_us > 2 * RETRY_MIN_US && !p->keep->stopping) /* it is more than a race that was lost */
        kept_tell(p, EVENT_WARNING, "VolumeNotKept", err->message);
}

void kept_pass_init(struct kept_pass *p, struct kept *kept)
{
    struct replication *k = kept->keep;
    *p = (struct kept_pass){.keep = k,
                            .kept = kept,
                            .place = {.blobs = k->blobs, .shelf = kept->shelf, .stopping = &k->stopping},
                            .view = {.nodes = json_object(), .live = json_object()},
                            .flush = kept_flush_is_wanted(kept),
                            .due_us = RECONCILE_NEVER};
}

void kept_pass_clear(struct kept_pass *p)
{
    const struct kept_view *v = &p->view;
    json_t *const held[] = {v->volume,   v->state,    v->pods,  v->placement,
                            v->siblings, v->matching, v->nodes, v->live};
    for (size_t i = 0; i < sizeof(held) / sizeof(*held); i++)
        json_decref(held[i]);
}

int64_t kept_pass(struct kept *kept)
{
    struct replication *k = kept->keep;
    if (!replication_take_shelf(k, kept->shelf)) {
        kept->spare_since_us = 0;
        return clock_mono_us() + REPLICATION_SECOND;
    }
    struct kept_pass p;
    kept_pass_init(&p, kept);
    if (atomic_exchange(&kept->touched, false)) /* a pod may have come and gone between two passes */
        kept->at_rest = false;
    struct err err = {0};
    bool offline = replication_members(k).offline;
    bool stores = !offline && k->role != REPLICATION_DISKLESS_SERVER;
    int rc = offline ? observe_offline(&p, &err) : kept_look(&p, &err);
    if (!rc && !offline)
        adjust_tolerations(&p);
    if (!rc && !offline)
        rc = kept_gather(&p, &err);
    if (!rc && stores)
        rc = play_part(&p, &err);
    replication_leave_shelf(k, kept->shelf);
    rc = rc ?: act_for_agent(&p, &err);
    if (!rc && stores)
        rc = kept_convert(&p, &err) ?: retained_mind(&p, &err) ?: kept_mind_strays(&p, &err);
    if (!rc && stores)
        rc = kept_drop_backup(&p, &err);
    note_outcome(&p, rc, &err);
    bool gone = !offline && !p.view.volume && p.due_us == RECONCILE_NEVER;
    kept_pass_clear(&p);
    return gone ? KEPT_GONE : p.due_us;
}
