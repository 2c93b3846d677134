/* Functions shared by the files of the kubelet. state.h has the structures, threads and locks. */
#ifndef KATENA_KUBELET_INTERNAL_H
#define KATENA_KUBELET_INTERNAL_H

#include "kubelet/state.h"

struct pod_listing;

/* kubelet.c: the table of pods */
/* For a pod that the runtime or the disk has, and the API may not. */
REQUIRES(table_lock)
struct kubelet_pod *kubelet_pod_add_found(struct kubelet *k, const char *uid, const char *namespace,
                                          const char *name);
bool kubelet_pod_is_namesake(const struct kubelet_pod *a, const struct kubelet_pod *b); /* not the same */
void kubelet_pod_unlink(struct kubelet *k, struct kubelet_pod *pod);
void kubelet_wake_pods(struct kubelet *k); /* all: what they wait for may have come */
void kubelet_watch_configs(struct kubelet *k);
void kubelet_watch_trust_bundles(struct kubelet *k);
json_t *kubelet_active_pods(struct kubelet *k); /* the objects of those that have not ended; a new list */

/* usage.c: the working sets of all containers in bytes, by their ids; *out is the caller's, also on failure
 */
int usage_memory(struct kubelet *k, json_t **out, struct err *err);
int64_t usage_node_memory(void);

/* admit.c: 0 for a pod that is taken, or has been ended; else when to ask again, wall clock */
int64_t pod_admit(struct kubelet_pod *pod, const json_t *object);

/* kubelet_volumes.c: complete except for wakeups, which start later */
struct volume_host kubelet_volume_host(struct kubelet *k);

/* features.c */
int kubelet_find_abilities(struct kubelet *k, struct err *err);
const struct need *kubelet_unmet(const struct kubelet *k, const json_t *pod);
/* The text for it. */
#define UNMET_FORMAT "The pod is not started, since its node does not support %s"

/* user_range.c: the ids that the users of a pod with hostUsers: false have on the host */
int user_range_take(struct kubelet_pod *pod, struct err *err);
int user_range_read(const struct kubelet_pod *pod); /* that it has from before; 0: none */

/* pod_observe.c. *again_us: when to list again, wall clock; INT64_MAX: only after an event. After a failure,
 * the pod has its last known state. object NULL: only its sandbox is read. */
#define POD_OBSERVE_RETRY_US INT64_C(1000000)
int pod_observe(struct kubelet_pod *pod, const json_t *object, int64_t *again_us);

/* pleg.c */
void *kubelet_pleg(void *kubelet);
/* Adds the pods that only the runtime has to the table, and wakes those that have changed there. */
int pleg_relist(struct kubelet *k, bool is_first, struct err *err);
/* Returns the microseconds after which to list again, since an exit event is ahead of this listing; 0: none
 * is. */
int64_t pleg_note_listing(struct kubelet_pod *pod, const struct pod_listing *listing);
/* Whether the wall clock has moved against the monotonic one since the last call, whose difference is kept in
 * *offset_us: it was set, or the host slept. */
bool pleg_clock_moved(int64_t *offset_us, int64_t wall_us, int64_t mono_us);

/* pod_sync.c */
int64_t pod_sync(struct task *task);
void pod_release(struct task *task);
bool pod_any_running(const struct kubelet_pod *pod);
const char *pod_status_list(enum pod_container_kind kind); /* "containerStatuses", … */
void pod_cancel_hooks(struct kubelet_pod *pod);            /* and probes; on its task, or under k->lock */
void pod_containers_add(struct kubelet_pod *pod,
                        const json_t *object); /* those of the object that are missing */
/* Whether its newest run is not what the pod wants, and is followed by another however it ends. */
bool pod_container_changed(const struct kubelet_container *c, const json_t *object);
/* Whether it starts again after its exit, unless its pod is over. */
bool pod_container_restarts(const struct kubelet_container *c, const json_t *object);
struct kubelet_container *pod_container_find(struct kubelet_pod *pod, const char *name);

/* pod_start.c: sandboxes and containers */
struct fields_context pod_fields(const struct kubelet_pod *pod, const json_t *object); /* borrows both */
int pod_create_sandbox(struct kubelet_pod *pod, const json_t *object);
void pod_take_sandbox(struct kubelet_pod *pod, const char *id, uint32_t attempt); /* as its current one */
int pod_make_dirs(const struct kubelet_pod *pod, struct err *err);
/* Continues after the runtime has started the instance, or has failed to: with its hook, or its probes. */
void pod_container_started(struct kubelet_container *c, const json_t *object);
/* Sets why the container waits, tells it, and when to try again. */
void container_start_failed(struct kubelet_container *c, const json_t *object, const char *reason,
                            const char *message, int64_t retry_us);
/* The time of the next attempt after so many failures: the delay doubles from the first to the greatest. */
int64_t retry_time_us(int failures, int64_t first_us, int64_t max_us);

/* pod_kill.c */
void pod_kill_container(struct kubelet_pod *pod, const json_t *object, struct kubelet_container *c,
                        int64_t grace_s, const char *message);
void pod_order_kills(struct kubelet_pod *pod, size_t stop_from); /* as in struct pod_plan */
int64_t pod_kill_task(struct task *task);
void pod_collect_kill(struct kubelet_container *c); /* before a listing */
/* SIGTERM, and SIGKILL after the grace period, which is never shorter than Kubernetes' two seconds. */
int pod_stop_container(struct kubelet *k, const char *id, int64_t grace_s, struct err *err);
int pod_stop_sandbox(struct kubelet *k, const char *id, struct err *err);

/* instance.c */
#define INSTANCE_LOST_REASON "ContainerStatusUnknown"
#define INSTANCE_LOST_MESSAGE "The container could not be located when the pod was terminated"
/* What a program or the runtime says, whatever bytes that are. */
void instance_set_message(struct kubelet_instance *instance, const char *text, size_t len);
/* Takes the message of an exited instance of c from its terminationMessagePath, or from the end of its log
 * where the policy says so. */
void instance_read_message(const struct kubelet_container *c, struct kubelet_instance *instance,
                           const json_t *spec);
int instance_refresh(struct kubelet_container *c);         /* reads the status of c->now again */
void instance_set_lost(struct kubelet_instance *instance); /* the runtime does not know how it has ended */
/* Takes it over as c->now. The former one becomes c->last, if it was started. */
void container_take_instance(struct kubelet_container *c, struct kubelet_instance instance);
void instance_from_status(struct kubelet_instance *out, const Cri__ContainerStatus *status);
/* Ensures that an exited container has no processes. When a shim dies, containerd 2 may report its containers
 * as exited and leave them running, beside their replacements. */
void instance_kill_remaining(const struct kubelet_pod *pod, const struct kubelet_instance *instance);
void container_set_wait(struct kubelet_container *c, const char *reason, const char *message);

/* hook.c. ERR_UNAVAILABLE: the runtime was, so the hook has no result. */
int hook_run(const struct kubelet_container *c, const json_t *spec, const json_t *hook, const char *id,
             int64_t limit_s, struct err *err);
/* postStart runs as a task of its own, which wakes the pod. The probes begin when its result is collected. */
void hook_begin_post_start(struct kubelet_container *c);
int64_t hook_post_start_task(struct task *task);
void hook_collect_post_start(struct kubelet_container *c, const json_t *object);

/* probe.c */
int64_t probe_task(struct task *task);

/* node.c */
int kubelet_register_node(struct kubelet *k, struct err *err);
int64_t kubelet_node_task(struct task *task);
int64_t kubelet_storage_bytes(const struct kubelet *k); /* of the file system with the pods' data */
/* Watches the own Node object: whoever finds it not ready is told better. */
void kubelet_watch_node(struct kubelet *k);

/* node_images.c: status.images of the Node; NULL: the runtime does not answer */
json_t *kubelet_node_images(struct kubelet *k, struct err *err);

/* container_gc.c: removes in a while what newer sandboxes and runs of containers have left behind in the
 * runtime, and frees leaked pod IPs */
void kubelet_sweep_later(struct kubelet *k);
int64_t kubelet_sweep(struct task *task);

/* shutdown.c: by when a pod has to have ended since the host goes down, monotonic; 0: it may run */
int64_t shutdown_deadline_us(const struct kubelet *k, const json_t *pod);

/* log_rotate.c */
int64_t kubelet_rotate_logs(struct task *task);
/* Removes the logs, rotated or not, and the termination messages of all runs before that one. */
void container_remove_logs(const struct kubelet_container *c, uint32_t attempt);

/* host_health.c */
void kubelet_probe_disk(struct kubelet *k); /* on the disk task, for as long as the disk stalls */
int64_t kubelet_note_stall(struct task *task);
struct disk_fault {
    const char *message; /* "": there is none */
    bool lasts;          /* if not, the node task is scheduled for when it does */
};
struct disk_fault kubelet_disk_fault(struct kubelet *k);
char *kubelet_host_defects(void); /* with their remedies, the caller's; NULL: none */

/* disk_pressure.c */
int64_t kubelet_check_disk(struct task *task);
/* Has the pod's next sync evict it. Takes the message over. */
void kubelet_evict(struct kubelet *k, const json_t *object, enum eviction_cause cause, char *message);

/* memory_pressure.c: a look that costs little, and the task that it wakes when memory or process ids are
 * short */
void kubelet_check_pressure(struct kubelet *k);
int64_t kubelet_relieve(struct task *task);

/* probe.c: what a program wrote, 1 KiB of it at most, with U+FFFD for U+0000; the caller's. */
char *probe_output(const Cri__ExecSyncResponse *response);

/* image_gc.c: notes that an image is needed; removes those that are not, until there is enough room. Returns
 * how many. */
void image_used(struct kubelet *k, const char *id);
/* Which unused images may go; each includes those before it. */
enum image_scope { IMAGES_OLD, IMAGES_NEW, IMAGES_ON_DEMAND };
int image_collect(struct kubelet *k, enum image_scope scope, bool (*enough)(struct kubelet *));

/* The caller frees. */
char *kubelet_pod_log_dir(const struct kubelet_pod *pod); /* <data-dir>/pods-logs/<ns>_<name>_<uid> */

#endif
