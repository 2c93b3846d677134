/* Time series of resource usage, the queries that select them, and their JSON forms. No I/O; any thread. */
#ifndef KATENA_USAGE_SERIES_H
#define KATENA_USAGE_SERIES_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* The last hour is kept as it was sampled, and the last day as averages. */
#define USAGE_FINE_STEP_S 10
#define USAGE_FINE_SPAN_S 3600
#define USAGE_COARSE_STEP_S 300
#define USAGE_COARSE_SPAN_S 86400

enum usage_metric {
    USAGE_CPU,       /* nanocores: 1e9 is one busy CPU */
    USAGE_MEMORY,    /* bytes of the working set */
    USAGE_DISK_USED, /* bytes, of the file system with the data directory; only nodes have it */
    USAGE_DISK_READ, /* this and the following are bytes per second */
    USAGE_DISK_WRITE,
    USAGE_NETWORK_RECEIVE, /* pods in the host's network have neither */
    USAGE_NETWORK_TRANSMIT,
    USAGE_METRICS
};

/* Point i is at start_s + i * step_s, in Unix time. */
struct usage_window {
    int64_t start_s, step_s;
    size_t points;
};

/* The last span_s seconds, at most a day, in the finest step that is kept for so long. The newest point may
 * not have been sampled yet. */
struct usage_window usage_window_last(int64_t span_s, int64_t now_s);

enum usage_subject {
    USAGE_OF_NODES,  /* a series for each node */
    USAGE_OF_PODS,   /* a series for each pod with a sample in the window, also if it has ended */
    USAGE_OF_POD_SUM /* for each node, the sum of these pods */
};

/* The strings are borrowed. NULL selects all. */
struct usage_query {
    enum usage_subject subject;
    struct usage_window window;
    const char *node;
    const char *namespace, *pod;
    const char *owner;    /* the pod's controller, or the controller of that: "Deployment/web" */
    int64_t not_before_s; /* leaves out the pods that were first sampled earlier */
};

struct usage_series {
    char *node;
    char *namespace, *pod, *uid;  /* "" for a node or a sum */
    float *values[USAGE_METRICS]; /* one for each point of the window; NAN: nothing was measured */
};

/* Copies the strings. All values are NAN. */
struct usage_series usage_series_new(const char *node, const char *namespace, const char *pod,
                                     const char *uid, size_t points);
void usage_series_free(struct usage_series *series);

enum usage_node_state {
    USAGE_NODE_OK,
    USAGE_NODE_UNREACHABLE,
    USAGE_NODE_UNSUPPORTED /* an earlier release, Kubernetes' kubelet, or the sampler is disabled */
};

struct usage_source {
    char *node;
    enum usage_node_state state;
    /* The rest is 0 unless it has answered. */
    int64_t since_s;           /* its first sample */
    bool truncated;            /* pods of the window may be missing, because there were too many */
    int64_t cpu, memory, disk; /* its capacity, in the units of the series */
};

struct usage_result {
    struct usage_series *series;
    size_t count;
    struct usage_source *sources; /* each selected Node, by name */
    size_t source_count;
};

void usage_result_add(struct usage_result *result, struct usage_series series); /* takes it over */
void usage_result_free(struct usage_result *result);

/* An object's controller as a query's owner, the caller's; NULL: it has none. */
char *usage_owner_of(const json_t *object);

/* A sum is only NAN if both are. */
float usage_add(float a, float b);

/* {node, namespace, pod, uid, cpu: [integer or null, …], …}, the caller's. */
json_t *usage_series_to_json(const struct usage_series *series, size_t points);
struct usage_series usage_series_from_json(const json_t *json, size_t points);

/* {node, state, since, truncated, capacity}. Reading leaves the node and the state as they are. */
json_t *usage_source_to_json(const struct usage_source *source);
void usage_source_from_json(struct usage_source *source, const json_t *json);

json_t *usage_query_to_json(const struct usage_query *query);
/* *out borrows from json. False: no node keeps such a subject or window. */
bool usage_query_from_json(struct usage_query *out, const json_t *json);

#endif
