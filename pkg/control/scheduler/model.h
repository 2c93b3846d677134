/*
 * The scheduler's cache of the cluster: nodes with their allocatable and used resources, and a compact
 * summary of every pod. Pure; the owner does the locking. JSON values are shared with their source objects
 * (reference counted) and never modified.
 */
#ifndef KATENA_SCHEDULER_MODEL_H
#define KATENA_SCHEDULER_MODEL_H

#include <jansson.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct sched_resources {
    int64_t cpu_milli;
    int64_t memory;
    int64_t ephemeral;
    json_t *extended; /* name to integer; NULL: none. Owned */
};

/* A pod: on a node, or waiting for one. */
struct sched_pod {
    struct sched_pod *chain;
    char *key;            /* "namespace/name" */
    size_t namespace_len; /* of the key's first part */
    char *uid;
    char *node;                  /* NULL: waiting */
    struct sched_node *at;       /* that node, while the model has both */
    struct sched_entry *entries; /* index.h */
    bool assumed;                /* the binding is under way */
    bool deleting;               /* it is on its way out */
    bool preempted;              /* … to make room for a pod of higher priority */
    int priority;
    int64_t started_us; /* when its node took it over; 0: it has not yet */
    json_t *labels;     /* NULL: none. Owned */
    json_t *affinity; /* {podAffinity, podAntiAffinity, …}; NULL: it does not speak of other pods. Owned */
    json_t *ports;    /* array of "protocol address port"; NULL: none. Owned */
    json_t *disks;    /* the targets of its inline iscsi volumes: "rw IQN", "ro IQN"; NULL: none. Owned */
    uint64_t controller; /* digest of its controller's uid; 0: none */
    struct sched_resources requests;
    int64_t score_cpu_milli; /* with a small amount for what asks for none */
    int64_t score_memory;
};

struct sched_node {
    char *name;
    size_t place;   /* among the model's nodes */
    json_t *labels; /* NULL: none. Owned, as are the next two */
    json_t *taints;
    json_t *allocatable_json;
    json_t *told;          /* what it can, for needs_unmet; owned */
    json_t *ingress_ports; /* of network_ingress_ports; owned */
    bool unschedulable;
    bool unreachable; /* from this node; the model's owner keeps it up to date */
    struct sched_resources allocatable;
    int64_t allocatable_pods;
    struct sched_resources requested;
    int64_t score_cpu_milli, score_memory;
    int64_t pod_count;
    json_t *ports;              /* "protocol address port" to how many pods; owned */
    json_t *disks;              /* likewise */
    struct sched_image *images; /* images.h; owned */
    size_t image_count;
};

struct sched_model {
    struct sched_node **nodes; /* by name */
    size_t node_count, node_cap;
    struct sched_pod **buckets; /* pods that are on a node, also on one that is not known */
    size_t bucket_count, pod_count;
    int priority_floor; /* none of them has less */
    void *index;        /* index.h */
    struct sched_domain_cache *domains;
    struct sched_pod *nominated; /* pods that wait for others to leave the node that they name; few */
    json_t *namespaces;          /* name to labels; owned */
    json_t *budgets;             /* namespace to name to PodDisruptionBudget; owned */
    json_t *images;              /* images.h: how many nodes have each; owned */
    json_t *preference;          /* node name to reputation score; NULL: all are equal. Owned */
};

void sched_model_init(struct sched_model *m);
void sched_model_free(struct sched_model *m);

/* True when something changed that decides whether a pod fits. */
bool sched_model_set_node(struct sched_model *m, const json_t *node);
void sched_model_remove_node(struct sched_model *m, const char *name);
/* labels may be NULL. True when they are others than before. */
bool sched_model_set_namespace(struct sched_model *m, const char *name, json_t *labels);
void sched_model_remove_namespace(struct sched_model *m, const char *name);
void sched_model_set_budget(struct sched_model *m, json_t *budget);
void sched_model_remove_budget(struct sched_model *m, const json_t *budget);
struct sched_node *sched_model_node(const struct sched_model *m, const char *name);

/* Puts a pod on the node that it names, in place of what was known of it. */
void sched_model_set_pod(struct sched_model *m, const json_t *pod);
/* Puts a pod on a node that it is about to be bound to, and takes it off again if the binding failed and
 * nothing else was learned of the pod meanwhile. */
void sched_model_assume(struct sched_model *m, const json_t *pod, const char *node);
void sched_model_unassume(struct sched_model *m, const char *key, const char *uid);
/* False when the pod was not known. */
bool sched_model_remove_pod(struct sched_model *m, const char *key);
/* Keeps room on a node for a pod that waits for others to leave it; node NULL or empty: no longer. */
void sched_model_nominate(struct sched_model *m, const json_t *pod, const char *node);
void sched_model_denominate(struct sched_model *m, const char *key);
struct sched_pod *sched_model_pod(const struct sched_model *m, const char *key);

/* Calls fn for each pod until it returns false. */
void sched_model_each_pod(const struct sched_model *m, bool (*fn)(void *arg, const struct sched_pod *pod),
                          void *arg);

/* A copy of a node to try things on: what is accounted there does not change the model. */
struct sched_node *sched_node_trial(const struct sched_node *node);
void sched_node_free(struct sched_node *node);
/* Adds (sign 1) or takes away (-1) what a pod uses on its node. */
void sched_node_account(struct sched_node *node, const struct sched_pod *pod, int sign);

/* A pod in the model's form; free it with sched_pod_free. */
struct sched_pod *sched_pod_new(const json_t *pod);
void sched_pod_free(struct sched_pod *pod);

/* What a pod asks for: the sum of its containers, at least the most of an init container, or what it says for
 * itself as a whole; plus overhead. While it is resized, the largest of its sizes. */
void sched_requests(const json_t *object, struct sched_resources *out, int64_t *score_cpu_milli,
                    int64_t *score_memory);
void sched_resources_free(struct sched_resources *r);
uint64_t sched_digest(const char *text);
/* That of a longer text, from the digest of its beginning. */
uint64_t sched_digest_more(uint64_t digest, const char *text);

#endif
