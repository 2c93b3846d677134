/*
 * The state of the kubelet and of its pods, and the operations on pods that live migration uses too. No other
 * component includes this.
 *
 * Threads: the runtime state in a pod (marked "task") belongs to the pod's task, which runs on one thread at
 * a time; what others touch is under pod->lock. The table of pods is under kubelet->lock. Order of locks:
 * kubelet->lock, then pod->lock. clang checks the members that are marked. No call to the API or the runtime
 * is made under a lock.
 */
#ifndef KATENA_KUBELET_STATE_H
#define KATENA_KUBELET_STATE_H

#include "base/lock_class.h"
#include "base/metric.h"
#include "base/thread_pool.h"
#include "base/watchdog.h"
#include "client/client.h"
#include "client/event.h"
#include "cri/encrypted_env.h"
#include "cri/runtime.h"
#include "helpers/node_features.h"
#include "kubelet/container/own_ports.h"
#include "kubelet/eviction/pressure_plan.h"
#include "kubelet/kubelet.h"
#include "kubelet/pod_plan.h"
#include "kubelet/pod_resize.h"
#include "volume/fields.h"
#include "volume/volume_host.h"

#include <jansson.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define LABEL_POD_NAME "io.kubernetes.pod.name"
#define LABEL_POD_NAMESPACE "io.kubernetes.pod.namespace"
#define LABEL_CONTAINER_NAME "io.kubernetes.container.name"
#define LABEL_DATA_DIR "io.katena.data-dir" /* of the node that has created a sandbox */
#define ANNOTATION_HASH "io.kubernetes.container.hash"
#define VANISH_US INT64_C(2000000) /* an object that vanished is looked for once more after so long */
#define ANNOTATION_RESTARTS "io.kubernetes.container.restartCount"
#define ANNOTATION_POD_RESTARTS "io.katena.pod.restartCount"

LOCK_CLASS(table_lock); /* kubelet->lock */
LOCK_CLASS(pod_locks);
#define UNDER_TABLE_LOCK GUARDED_BY(table_lock)
#define UNDER_POD_LOCK GUARDED_BY(pod_locks)

struct kubelet_pod;
struct kubelet_container;

/* The order in which pods end with their host; see shutdown.c. */
enum halt_step { HALT_ORDINARY, HALT_CRITICAL_USERS, HALT_DRIVERS, HALT_STEPS };

enum eviction_cause {
    EVICTION_HARD,
    EVICTION_SOFT,       /* no hard threshold is crossed, so the pod gets time to terminate */
    EVICTION_OVER_LIMIT, /* its own, so this is no disruption */
};

/* One run of a container, as the runtime knows it. Wall-clock microseconds. */
struct kubelet_instance {
    char *id; /* NULL: none */
    enum pod_container_state state;
    uint32_t attempt;
    int pod_restarts; /* the pod's `restarts` when it was created */
    int exit_code;
    int64_t started_us;
    int64_t finished_us;
    char *reason;
    char *message; /* UTF-8, in which U+0000 may stand */
    size_t message_len;
    char *image;
    char *image_ref;
    char *hash;        /* of the specification that it was made from */
    json_t *resources; /* that it runs with */
    json_t *user;      /* as the status shows it; NULL: the runtime does not tell */
    bool former;       /* it ran in a sandbox that another one has replaced */
    bool outgrown;     /* it has to start again to get those that are granted */
    bool slept;        /* it was ended because its pod fell asleep */
    bool interrupted;  /* the kubelet has begun to stop it; see pod_records.h */
};

enum probe_kind { PROBE_STARTUP, PROBE_LIVENESS, PROBE_READINESS, PROBE_KINDS };
enum probe_result { PROBE_SUCCESSFUL, PROBE_FAILED, PROBE_UNKNOWN, PROBE_RESULTS };

/* A probe of a container; its task exists while the container is in the specification. */
struct kubelet_probe {
    struct task task;
    struct kubelet_container *container;
    enum probe_kind kind;
    bool active UNDER_POD_LOCK;      /* the container runs and the probe applies */
    uint32_t attempt UNDER_POD_LOCK; /* of the instance that is probed */
    int successes UNDER_POD_LOCK, failures UNDER_POD_LOCK;
    /* Not before: the start of the instance plus initialDelaySeconds, monotonic. */
    int64_t first_us UNDER_POD_LOCK;
    uint64_t results[PROBE_RESULTS] UNDER_POD_LOCK; /* of all instances, as is the next */
    struct metric_histogram durations;
};

/* What is known of an instance that has run before this kubelet probes it. */
struct probe_history {
    int64_t ran_us; /* counts towards the initial delays */
    bool started, ready;
};

enum post_start { POST_START_NONE, POST_START_RUNNING, POST_START_SUCCEEDED, POST_START_FAILED };

struct kubelet_container {
    struct kubelet_pod *pod;
    char *name;
    enum pod_container_kind kind;
    size_t index; /* in its list of the spec */
    /* task: */
    /* Others read id, state, attempt and started_us, so those are set under pod->lock. */
    struct kubelet_instance now, last;
    json_t *granted; /* the resources that the node has for it: see pod_resize.h */
    int restarts;
    int crashes;
    char *wait_reason, *wait_message; /* why it does not run; NULL: the usual */
    int pull_failures;
    bool lacks_image;       /* at the last attempt, … */
    uint64_t image_changes; /* … when the kubelet had counted so many */
    int64_t pull_failed_us; /* when the last one failed, … */
    char *pull_failed;      /* … and of which image: its own, or that of a volume */
    int start_failures;     /* in a row */
    int64_t retry_us;
    bool backoff_reported;
    size_t env_bytes;      /* pod_env_size of the instance that was created last */
    bool in_post_start;    /* the result of that hook has not been collected yet */
    bool hook_failed;      /* so the instance has to be stopped */
    atomic_bool cancelled; /* its hooks and probes end: the instance has exited, or the kubelet stops */
    /* shared: */
    enum post_start post_start UNDER_POD_LOCK;
    char *post_start_error UNDER_POD_LOCK;
    struct task post_start_task;
    bool started UNDER_POD_LOCK, ready UNDER_POD_LOCK, unhealthy UNDER_POD_LOCK;
    bool killing UNDER_POD_LOCK;
    bool killed UNDER_POD_LOCK; /* kill_task is done, and the next listing shows that */
    char *kill_id;              /* what kill_task stops */
    char *kill_message;         /* for the event */
    int64_t kill_grace_s UNDER_POD_LOCK;
    int64_t kill_began_us UNDER_POD_LOCK; /* when its preStop hook began; monotonic, 0: that has not ended */
    bool kill_waits UNDER_POD_LOCK;       /* for the containers that have to stop before it */
    struct task kill_task;
    struct kubelet_probe probes[PROBE_KINDS];
};

/* See pod_suspicion.h. */
struct pod_suspicion {
    bool created_apart;     /* its object was created during a partition, on this side */
    bool twin;              /* that has lost its name to a pod of the other side */
    int64_t absent_us;      /* since when it runs on without an object; monotonic, 0: it has one */
    bool deleted;           /* when it was last seen without an eviction, it was being deleted */
    bool given_up;          /* the eviction takes its course */
    bool revoked, reported; /* that was recorded in an Event; a failure to do so was logged */
};

/* See fence.h. */
struct pod_fence {
    bool enlisted; /* it is fenced when the node loses the majority */
    bool held;     /* it must not run now */
    bool ended;    /* by that */
};

/* See hibernate.h and listening.h. */
struct pod_sleep {
    bool recovered;    /* what an earlier kubelet left has been read */
    bool saved;        /* the checkpoint was taken or has failed; what still runs is stopped */
    bool awaits_ports; /* it is not ready before it listens */
    json_t *ports;     /* at which it does not yet */
    int64_t ports_since_us, ports_until_us; /* of that wait; monotonic */
};

struct kubelet_pod {
    struct task task;
    struct kubelet *kubelet;
    struct kubelet_pod *next UNDER_TABLE_LOCK; /* in the table */
    char *uid, *name, *namespace;
    int64_t seen_us; /* when it was added to the table; monotonic */
    pthread_mutex_t lock;
    /* shared: */
    json_t *object UNDER_POD_LOCK; /* the newest from the API; NULL: known only from the runtime */
    bool gone UNDER_POD_LOCK;      /* the API object is deleted */
    /* When to look whether the object, which was not deleted as pods are, is really gone; monotonic, 0: it is
     * there. While two parts of a cut cluster become one, an object may be away for a moment. */
    int64_t vanish_due_us UNDER_POD_LOCK;
    bool volumes_dirty UNDER_POD_LOCK; /* a config map or secret changed, or the clock moved */
    char *eviction UNDER_POD_LOCK;     /* why the pod has to go; NULL: it may stay */
    enum eviction_cause eviction_cause UNDER_POD_LOCK;
    bool clear UNDER_POD_LOCK; /* nothing of the ended pod is to stay on the disk */
    /* By the ID in an exit event: how many listings have not shown it yet. May be NULL. */
    json_t *exits UNDER_POD_LOCK;
    _Atomic uint64_t checksum;         /* of the last listing */
    atomic_bool has_unread_containers; /* the runtime has some, and the pod has not been synced yet */
    /* task: */
    bool observed;                         /* its containers have been listed once */
    struct kubelet_container **containers; /* ephemeral ones are added while the pod runs */
    size_t container_count;
    char *sandbox_id;
    _Atomic(enum pod_sandbox_state) sandbox; /* read by others too */
    uint32_t sandbox_attempt, next_sandbox_attempt;
    char *surplus_sandbox; /* the ID of a second ready one; NULL: none */
    bool has_addresses;    /* ip and ips are those of sandbox_id */
    bool other_handler;    /* a RuntimeClass has given the sandbox to something else than runc */
    int sandbox_failures;
    int64_t sandbox_retry_us;
    char *ip, *ips; /* the primary one; all, with a comma. Set under lock, since others read them */
    bool volumes_ready, volumes_outdated;
    int volume_failures;
    unsigned volume_wakes;   /* the kubelet's wakes at the last of these */
    int64_t volume_retry_us; /* when the back-off ends, before which no further failure counts; monotonic */
    int claim_failures;
    int64_t claim_lost_us;  /* since when a claim lacks its devices; monotonic, 0: none does */
    int64_t volumes_due_us; /* when a token wants to be made anew; wall clock, 0: never */
    bool ended;
    bool told; /* a former kubelet has said how it ended */
    bool evicted;
    bool is_disrupted;       /* it was ended through no fault of its own */
    int64_t evicted_grace_s; /* the most that it gets then; 0: a second */
    atomic_bool admitted;    /* read by others too */
    bool refusal_told;
    atomic_bool removed; /* read by others too */
    atomic_bool halted;  /* for good, since the host goes down */
    int user_range;      /* under kubelet->lock; see user_range.c */
    bool initialized;
    int restarts;                   /* of all its containers at once, by a restart rule */
    char *end_reason, *end_message; /* "DeadlineExceeded", … */
    const struct need *unmet;       /* why it is not started here; NULL: it may be */
    int64_t start_us;
    uint8_t status_hash[32]; /* of the last status written, … */
    int64_t status_until_us; /* … which the watch will have shown by then; monotonic */
    int write_failures;
    struct pod_resize resize;
    struct pod_suspicion suspicion;
    struct pod_fence fence;
    struct pod_sleep sleep;
    struct pod_move *move; /* NULL: it has never moved */
};

struct kubelet {
    struct client *client;
    struct cri_runtime *rt;
    struct cri_runtime *api_rt; /* for what the API asks, which goes on when rt is aborted */
    struct event_recorder *events;
    struct pool *pool;
    struct wakeups *wakeups;
    const struct migrator *migrator; /* NULL: pods do not migrate */
    struct moves *moves;             /* the migrator's state */
    char *plugin_dir;
    struct plugin_calls *plugin_calls;
    struct volume_host volume_host;
    struct volume_records *volume_records;
    struct csi *csi;
    struct devices *devices;
    struct dra *dra;
    struct fence *fence;
    struct static_pods *static_pods;
    struct volume_stats *volume_stats;
    const char *sandbox_image;
    char *host_log_dir; /* see host_logs.h; NULL: the logs are not published */
    char *data_dir, *node_name, *node_address, *pod_cidr, *api_endpoint;
    char *node_addresses, *external_addresses; /* with a comma; node_address is the first */
    int daemon_port;
    struct own_ports own_ports;
    json_t *features; /* as in kubelet_options */
    json_t *annotations;
    bool agent, own_containerd; /* see kubelet.h */
    char *labels, *taints;      /* see registration.h */
    struct kubelet_settings settings;
    struct kubelet_guard guard;
    bool seals; /* seal_key is set */
    uint8_t seal_key[ENCRYPTED_ENV_KEY_SIZE];
    pthread_mutex_t lock;
    struct watchdog_probe probe; /* of the lock; its holders also take those of the pods and of the pool */
    struct kubelet_pod *pods UNDER_TABLE_LOCK;
    size_t pod_count UNDER_TABLE_LOCK;
    atomic_uint pod_removals;                                               /* from the table */
    int64_t refused_us UNDER_TABLE_LOCK, refusal_pause_us UNDER_TABLE_LOCK; /* see admit.c */
    bool synced UNDER_TABLE_LOCK; /* all pods of the API have been seen once */
    struct client_watch *watch, *configmap_watch, *secret_watch, *trust_bundle_watch, *node_watch;
    atomic_uint room_changes;        /* how often pods may have left room; see pod_resize.h */
    _Atomic int64_t room_changed_us; /* monotonic */
    struct slots *sandbox_slots, *container_slots, *teardown_slots;
    struct shim_groups *shim_groups;
    struct task sweep_task;
    atomic_bool network_ready; /* the runtime has said so, and no sandbox has failed since */
    atomic_int starting;       /* sandboxes and containers that the runtime is busy with */
    struct task rotate_task;
    struct task disk_task;
    struct deadline *disk_deadline;
    char *image_dir;        /* disk task: where the runtime keeps images */
    int64_t starved_us;     /* disk task: when the disk was last too full, monotonic */
    int64_t measure_due_us; /* disk task: when to look again what pods take, monotonic */
    atomic_bool disk_pressure;
    struct task stall_task;        /* due while a probe of the disk runs */
    atomic_int disk_error;         /* an errno; ETIMEDOUT: it stalls */
    _Atomic int64_t disk_error_us; /* since when, monotonic */
    char *host_defects;            /* NULL: none */
    struct pressure_threshold thresholds[PRESSURE_SIGNALS];
    struct pressure_soft soft; /* since_us: of the task that checks the signal */
    struct pressure_threshold
        disk_least[PRESSURE_SIGNALS]; /* disk task: the hard one, or an overdue soft one */
    struct task pressure_task;
    int64_t short_us[PRESSURE_KINDS]; /* pressure task: when there was last too little, monotonic */
    char *victim;                     /* pressure task: the uid of the pod that it evicted last, … */
    int64_t victim_us;                /* … and when */
    atomic_bool pressure[PRESSURE_KINDS];
    struct images *images;                /* image/images.h */
    atomic_bool started;                  /* kubelet_start has returned */
    struct image_watch *image_watch;      /* NULL: none */
    _Atomic uint64_t image_changes;       /* counts imports and removals */
    json_t *images_used UNDER_TABLE_LOCK; /* id to when it was last needed, wall clock */
    json_t *images_seen;                  /* the disk's task: id to when it was first seen, monotonic clock */
    json_t *images_told UNDER_TABLE_LOCK; /* the ids of those that the Node was last told of, as members */
    char *snapshotter;                    /* NULL: images cannot be volumes */
    struct task node_task;                /* registers the node again */
    pthread_t pleg_thread;
    bool pleg_running;
    atomic_bool stopping;
    atomic_bool interrupted;
    atomic_bool halts_drivers; /* some of the pods that end with the host are those of a CSI driver */
    atomic_uint wakes;         /* calls of kubelet_wake_pods */
    atomic_int readers;        /* of logs and of usage, on threads of others */
    _Atomic int64_t halt_us[HALT_STEPS]; /* see shutdown_deadline_us */
    int64_t memory_bytes;                /* of the host */
    json_t *huge_pages;                  /* of the host; see huge_pages.h */
    int64_t pod_memory_bytes;            /* without those, and what is reserved */
    int64_t pod_cpu_milli;               /* without what is reserved */
    int cpus, cpus_max;                  /* online; that it can have */
    bool cgroup2;
    char *unsafe_sysctls; /* that pods may set; NULL: none */
    char *cluster_dns;    /* addresses with commas; NULL: none */
    json_t *abilities;    /* set at the start, as is the next */
    char *selinux_label;  /* of the files of containers; NULL: the node uses no SELinux */
    bool read_only_trees; /* the runtime can mount them */
};

ACQUIRES(table_lock) EXCLUDES(pod_locks) static inline void kubelet_lock(struct kubelet *k)
{
    pthread_mutex_lock(&k->lock);
}

RELEASES(table_lock) static inline void kubelet_unlock(struct kubelet *k)
{
    pthread_mutex_unlock(&k->lock);
}

ACQUIRES(pod_locks) static inline void pod_lock(struct kubelet_pod *pod)
{
    pthread_mutex_lock(&pod->lock);
}

RELEASES(pod_locks) static inline void pod_unlock(struct kubelet_pod *pod)
{
    pthread_mutex_unlock(&pod->lock);
}

REQUIRES(table_lock) struct kubelet_pod *kubelet_pod_find(struct kubelet *k, const char *uid);
REQUIRES(table_lock)
struct kubelet_pod *kubelet_pod_add(struct kubelet *k, const char *uid, const char *namespace,
                                    const char *name);
json_t *kubelet_pod_object(struct kubelet_pod *pod);             /* a new reference; NULL: none */
char *kubelet_pod_dir(const struct kubelet_pod *pod);            /* <data-dir>/pods/<uid>; the caller frees */
bool pod_prepare(struct kubelet_pod *pod, const json_t *object); /* volumes and sandbox; false: not now */
const char *pod_container_list(enum pod_container_kind kind);    /* "containers", … */
const json_t *pod_container_spec(const json_t *object, const struct kubelet_container *c);
/* Creates an instance, unless there is one that has not been started, and starts it. */
void pod_start_container(struct kubelet_pod *pod, const json_t *object, struct kubelet_container *c);
int pod_ask_guard(const struct kubelet_pod *pod, const json_t *object, struct err *err);
int pod_sandbox_refresh(struct kubelet_pod *pod);
/* Stops a container with its hook and the pod's grace period, if it still runs; waits for that. */
int pod_end_container(struct kubelet_container *c, const json_t *object, const char *id, struct err *err);
/* With keeps_record, the record of its end stays in its otherwise empty directories. */
int pod_remove_all(struct kubelet_pod *pod, const json_t *object, bool keeps_record);
void instance_clear(struct kubelet_instance *instance);
void probe_container_resumed(struct kubelet_container *c, const json_t *spec, struct probe_history history);
void probe_container_ended(struct kubelet_container *c);

/* Whether its instance is from before the last restart of all containers. */
static inline bool container_is_superseded(const struct kubelet_container *c)
{
    return c->now.id && c->kind != POD_CONTAINER_EPHEMERAL && c->now.pod_restarts < c->pod->restarts;
}

/* Events about a container: the field path says which. */
#define container_event(c, object, type, reason, ...)                                            \
    do {                                                                                         \
        char path_[320];                                                                         \
        snprintf(path_, sizeof(path_), "spec.%s{%s}", pod_container_list((c)->kind), (c)->name); \
        event_record_field((c)->pod->kubelet->events, object, path_, type, reason, __VA_ARGS__); \
    } while (0)

#endif
