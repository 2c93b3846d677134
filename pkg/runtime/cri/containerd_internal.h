/* Shared by the files of the containerd supervisor. */
#ifndef KATENA_CRI_CONTAINERD_INTERNAL_H
#define KATENA_CRI_CONTAINERD_INTERNAL_H

#include "cri/containerd.h"

#include <jansson.h>
#include <stdbool.h>
#include <sys/types.h>

#define CONTAINERD__RESULTS "/var/lib/cni" /* where libcni notes what they did; no setting moves it */
#define CONTAINERD__TASKS \
    "io.containerd.runtime.v2.task/k8s.io" /* in the state: a bundle for each container */
#define CONTAINERD__LOG_BYTES (4 << 20)

struct containerd__paths {
    char *dir;     /* <data-dir>/containerd */
    char *config;  /* <dir>/config.toml */
    char *pid;     /* <dir>/containerd.pid */
    char *inputs;  /* <dir>/containerd.inputs: see containerd_inputs.c */
    char *log;     /* <dir>/containerd.log */
    char *bridge;  /* <dir>/bridge: the name, for the cleanup */
    char *socket;  /* <dir>/containerd.sock, or below /run when that is too long for a socket address */
    char *state;   /* <dir>/state */
    char *runc;    /* <dir>/katena-runc: what stands in front of runc, … */
    char *sealed;  /* … and where variables are sealed */
    char *results; /* <data-dir>/cni/results: see containerd_results.c */
    char *run;     /* the directory in /run made for the socket; NULL: none */
};

void containerd__paths_init(struct containerd__paths *paths, const char *data_dir);
void containerd__paths_free(struct containerd__paths *paths);

/* Writes config.toml and the CNI configuration; *changed says whether config.toml differs from before. */
int containerd__write_config(const struct containerd__paths *paths, const struct containerd_options *options,
                             bool *changed, struct err *err);

const char *containerd__snapshotter(const struct containerd__paths *paths); /* that config.toml names */

/* containerd_layers.c. Syncs the layers that are new, and records that. */
int containerd__record_layers(const struct containerd__paths *paths, struct err *err);
/* Unless containers run, unpacks the layers again that are not recorded. After a failure, none may be
 * recorded. */
int containerd__repair_layers(const struct containerd__paths *paths, struct err *err);
/* An inotify descriptor that can be read when there may be new layers, or -1. The caller closes it. */
int containerd__watch_layers(const struct containerd__paths *paths);
/* Syncs the file system of a directory. */
int containerd__sync(const char *dir, struct err *err);

/* containerd_hosts.c */
int containerd__write_hosts(const struct containerd_options *options, struct err *err);

/* Whether config.toml is what that would write. */
bool containerd__is_configured(const struct containerd__paths *paths,
                               const struct containerd_options *options);

/* The process that listens on a socket, if it is root's; otherwise 0. */
pid_t containerd__listener(const char *endpoint);

/* The containerd with this node's configuration that serves the socket, or else the one in the PID file,
 * which may be starting; 0: none. */
pid_t containerd__running_pid(const struct containerd__paths *paths);

/* Starts containerd in a session of its own, and writes its pid file. */
int containerd__spawn(const struct containerd__paths *paths, pid_t *pid, struct err *err);

/* containerd_inputs.c: records what a containerd that is started reads once; whether that is the same now. */
void containerd__record_inputs(const struct containerd__paths *paths);
bool containerd__has_same_inputs(const struct containerd__paths *paths);

/* Ends a process: SIGTERM, then SIGKILL when it has not ended after the grace. */
void containerd__end_process(pid_t pid, int grace_ms);

/* Puts the state directory into memory, before containerd is started. */
void containerd__prepare_state(const struct containerd__paths *paths);

/* containerd records the path of the shim that started a container, and loses the running container if that
 * file is gone at its next start. This deletes the records of other installations, which may be removed at
 * any time, so that it uses its own shim. Before containerd is started. */
void containerd__forget_other_shims(const struct containerd__paths *paths);

/* containerd_handlers.c: by their names, each with its "program" and, if that is one, the type of its "shim".
 * The caller's. */
json_t *containerd__handlers(const char *data_dir);

/* containerd_results.c: a place for libcni's notes where CONTAINERD__RESULTS cannot be written to. */
int containerd__prepare_results(const char *data_dir, struct err *err);
void containerd__release_results(const char *data_dir);
char *containerd__own_results(const char *data_dir); /* the caller frees */
/* Calls fn for the notes, of all runtimes of the host, whose names (NETWORK-SANDBOX-INTERFACE) match. */
void containerd__each_note(const struct containerd__paths *paths, const char *pattern,
                           void (*fn)(const char *path, const json_t *note, const void *arg),
                           const void *arg);
const char *containerd__noted_network(const json_t *note); /* the path of the namespace; "": none */

/* host_ports.c: takes the rules and the notes of the pods on a bridge away. */
void containerd__close_ports(const struct containerd__paths *paths, const char *bridge);
/* Removes the rules of one pod; false: that has failed. */
bool containerd__close_noted_ports(const char *path, const json_t *note);

/* For a host that has no such directory: what is beside it (NULL: the host has it), and, in the process that
 * becomes containerd, mounts of its own in which it is there. That one makes system calls only. */
char **containerd__list_cover(void);
void containerd__free_cover(char **names);
bool containerd__cover(char *const *names, const char *own);

/* Whether containers run that belong to the containerd with this socket. */
bool containerd__has_shims(const char *socket);

/* Removes what is below a path and itself, without leaving its file system. */
void containerd__remove_tree(const char *path);

/* No bridge of that name is no error. */
void containerd__remove_bridge(const char *name);

/* Small files and processes. mode is that of the file; the directories are made. */
int containerd__write_file(const char *path, const char *text, int mode, struct err *err);
int containerd__make_dirs(const char *path, struct err *err);
char *containerd__read_file(const char *path); /* NULL when it cannot be read; the caller frees */
int containerd__run(const char *const *argv, struct err *err);

const char *containerd__find_runc(void);

#endif
