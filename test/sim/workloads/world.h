/*
 * The workload simulator (docs/internals/testing.md). Each node is the product: ledger, API, replay,
 * controllers, scheduler, kubelet, local and replicated volumes. Each seed has a process of its own, and one
 * world in it.
 *
 *     fiber.h, system.h  what makes the product deterministic
 *     node.c             starts nodes, and cuts their power
 *     network.c          in the place of pkg/ledger/peer
 *     runtime.c          in the place of containerd
 *     binaries.c         what containers do
 *     user.c             requests to the API
 *     manifests.c        the objects of workloads
 *     schedule.c         a seed's cluster and faults, …
 *     actions.c          … and what users do meanwhile
 *     restarts.c         another schedule: shutdowns, boots and old disk images
 *     helm.c             the writes of Helm
 *     check.h            the invariants
 *     mutations.c        ways to break the product
 */
#ifndef KATENA_WORKLOADSIM_WORLD_H
#define KATENA_WORKLOADSIM_WORLD_H

#include "system.h"

#include "base/buf.h"
#include "context/request.h"
#include "helpers/partition/partition_rule.h"

#define NODES_MAX 4
#define NAME_SIZE 96
#define ANYWHERE NULL

/* A node notices a lost connection after three to four heartbeats. */
#define DETECTION_MIN_US (3 * SECOND)
#define DETECTION_MAX_US (4 * SECOND)
/* By then all its parts have heard of that. */
#define NOTICED_US (8 * SECOND)

struct sim_node {
    int index;
    char name[16], dir[32], address[16];
    struct host process, machine; /* of katena's fibers, and of the containers' */
    uint8_t key[TX_KEY_SIZE];
    bool autonomous, has_joined, has_image;
    struct ledger *ledger;  /* NULL: katena does not run */
    struct api_server *api; /* NULL: it does not serve yet */
    bool started;           /* all of it */
};

/* A time of partition or node loss, with the heal after it. Arrays are by the index of a node. */
struct episode {
    int64_t fork_us, heal_us; /* heal_us is NEVER until then */
    int side[NODES_MAX];
    bool off[NODES_MAX];        /* it has no power until the heal */
    bool witness[NODES_MAX];    /* it reaches the witness */
    bool lost_power[NODES_MAX]; /* during the fault or the heal */
    bool crashed[NODES_MAX];    /* katena has ended there, with or without the power */
    int64_t back_us[NODES_MAX]; /* when it was started again after that */
    bool interrupted;           /* a node was lost during the merge */
    unsigned sides_written;     /* a bit for each side that has accepted a user's write */
    /* A user on this side has tainted all other nodes as out of service. */
    int64_t tainted_us;
    int tainting_side;
};

/* Something that a user has done. */
struct act {
    int64_t at_us; /* 0: not done */
    const struct sim_node *node;
    const struct episode *episode; /* NULL: the network was whole */
};

/* One incarnation of a Namespace. */
struct space {
    char name[NAME_SIZE], uid[NAME_SIZE];
    enum partition_policy policy;
    struct act created, deleted;
};

enum workload_kind {
    WORKLOAD_DEPLOYMENT,
    WORKLOAD_RELEASE,  /* a Deployment that Helm manages, beside a ConfigMap */
    WORKLOAD_OPERATOR, /* a Deployment whose pods elect a leader */
    WORKLOAD_STATEFULSET,
    WORKLOAD_LOCAL_DATABASE, /* a StatefulSet with a local-path volume */
    WORKLOAD_KEPT_DATABASE,
    WORKLOAD_JOB,
    WORKLOAD_CRONJOB,
    WORKLOAD_POD,
    WORKLOAD_IRREVERSIBLE_POD,
    WORKLOAD_KINDS
};

struct workload {
    int number;
    char name[NAME_SIZE];
    enum workload_kind kind;
    struct space *space;
    int replicas;
    const struct sim_node *pinned; /* by a node selector */
    int version;                   /* of the last rollout */
    int rival_version;             /* of a rollout on another side; 0: none */
    int64_t run_us;                /* of a Job */
    int lease_factor;              /* of an operator: its timers are so many times client-go's */
    int backoff_limit;
    bool short_lived; /* a Job that is removed when it has finished */
    struct act created, changed, deleted;
    struct workload *next;
};

enum container_end { END_EXITED = 1, END_STOPPED, END_POWER_CUT };

/* One run of a container, as no partition hides it. Times are 0 until they have come. */
struct container {
    int number;
    struct sim_node *node;
    struct workload *workload;
    int version;
    char pod[NAME_SIZE], pod_uid[NAME_SIZE];
    char *volume; /* the directory that it has mounted; NULL: none */
    char *freezer;
    int64_t started_us, stop_asked_us, ended_us;
    enum container_end end;
    int exit_code;
    struct wait_queue changed;
    struct buf rows;                /* int64_t: when each was acknowledged */
    int64_t leads_us, led_until_us; /* a leader that loses its Lease exits */
    struct container *next;
};

struct world {
    struct dice plan; /* for the schedule, which so stays alike when the product changes */
    int node_count;
    struct sim_node nodes[NODES_MAX];
    enum partition_policy policy;
    bool has_witness;
    bool only_losses; /* --lost */
    bool restarts;    /* --restarts */
    int64_t latency_us;
    struct space *spaces[2];
    struct workload *release; /* NULL: none */
    struct space *shop;       /* the namespace that is deleted; NULL: it is gone */
    struct workload *workloads;
    struct container *containers;
    struct episode *episode; /* NULL between episodes */
    bool partitioned;
};

extern struct world world;

#define each_node(n) for (struct sim_node *n = world.nodes; n < world.nodes + world.node_count; n++)
#define each_workload(w) for (struct workload *w = world.workloads; w; w = w->next)
#define each_container(c) for (struct container *c = world.containers; c; c = c->next)
#define each_container_of(c, w) each_container(c) if (c->workload == (w))

/* ---- trace.c ---- */

/* All lines go into the hash by which two runs of a seed are compared. */
void trace(const char *format, ...) __attribute__((format(printf, 1, 2)));
void trace_set_level(int level); /* 0: silent; 1: events and logs; 2: also each write */
uint64_t trace_hash(void);
/* The simulator itself cannot go on. */
_Noreturn void give_up(const char *format, ...) __attribute__((format(printf, 1, 2)));

/* ---- node.c ---- */

void nodes_found_cluster(void);
void node_power_on(struct sim_node *node);
void node_power_off(struct sim_node *node);
void node_crash(struct sim_node *node); /* its containers run on */
/* It records its orderly stop for the partition policy, and then loses power. */
void node_stop_in_order(struct sim_node *node);
/* Of the disk of a node that is off. Restoring uses the image up. */
void node_save_image(struct sim_node *node);
void node_restore_image(struct sim_node *node);
struct sim_node *node_named(const char *name);
struct sim_node *node_here(void); /* on which the calling fiber runs; NULL: on none */

/* ---- network.c ---- */

void network_attach(struct sim_node *node); /* its ledger */
/* Opens and closes links, after a change of sides or of the nodes that run. */
void network_update(void);
bool network_is_connected(const struct sim_node *node); /* to any other, as it believes */

/* ---- runtime.c ---- */

void runtime_container_ended(struct container *c, enum container_end end, int exit_code);
void runtime_power_off(const struct sim_node *node);

/* ---- binaries.c ---- */

#define ROWS_FILE "rows"
#define ROW_SIZE 32 /* "CONTAINER ROW", padded */

void program_start(struct container *c);

/* ---- user.c ---- */

struct answer {
    int status;   /* 0: none in time */
    json_t *body; /* of a list, the array of its items */
    bool warned;
};
void answer_free(struct answer *answer);
#define answer_auto __attribute__((cleanup(answer_free)))
bool answer_ok(const struct answer *answer);

struct question {
    enum api_verb verb;
    const char *resource, *namespace, *name; /* the last two may be NULL */
    json_t *body;                            /* taken over; a merge patch for API_PATCH */
    const char *agent;                       /* NULL: kubectl */
    int64_t timeout_us;                      /* 0: a minute */
    bool program;                            /* the user is in the group katena:programs */
};
struct answer ask(struct sim_node *node, struct question question);
/* The object, or the items; the caller's. NULL: there is none. */
json_t *user_get(struct sim_node *node, const char *resource, const char *namespace, const char *name);
json_t *user_list(struct sim_node *node, const char *resource, const char *namespace);
/* A user's write, whose answer is checked against the policy. False: it was refused. */
bool user_write(struct sim_node *node, const struct space *space, struct question question);
struct act act_now(const struct sim_node *node);

/* ---- manifests.c ---- */

const char *workload_resource(const struct workload *w);
json_t *workload_manifest(const struct workload *w);
json_t *workload_command(const struct workload *w, int version);
bool workload_is_stateful_set(const struct workload *w);
bool workload_has_volume(const struct workload *w);
bool workload_is_batch(const struct workload *w);

/* ---- helm.c ---- */

#define HELM_VERSION_LABEL "app-version" /* of a release's records: what the revision runs */

json_t *helm_annotations(const struct workload *w);
json_t *helm_records(struct sim_node *node, const struct workload *w); /* those that Helm lists */
/* Installs the release, or upgrades it to a version. False: it was refused. */
bool helm_deploy(struct sim_node *node, const struct workload *w, int version);

/* ---- actions.c, restarts.c, schedule.c ---- */

struct sim_node *draw_node(void); /* one that serves */
/* NULL: it was refused. */
struct space *space_create(struct sim_node *node, const char *name, enum partition_policy policy);
struct workload *workload_create(struct sim_node *node, struct space *space, enum workload_kind kind,
                                 const struct sim_node *pinned);
void shop_install(struct sim_node *node);
void act_randomly(void);
void restarts_play(void);

/* nodes 0, policy -1: by the seed. */
void schedule_play(uint64_t seed, int nodes, int policy);

#endif
