/* What the files of katena server share. */
#ifndef KATENA_CMD_SERVER_H
#define KATENA_CMD_SERVER_H

#include "node/node.h"

#include <jansson.h>

struct server_arguments;

/* server_replace.c. Takes the sockets that the program before has left into the options. */
void server_inherit(struct node_options *options);
/* What lies there now: a program that takes over the API's port, one that listens itself, or none that runs
 * with these arguments and the configuration (which is logged). */
enum server_next { SERVER_NEXT_NONE, SERVER_NEXT_LISTENS, SERVER_NEXT_TAKES_PORT };
enum server_next server_find_next(int argc, char **argv);
/* Runs it in place of this one, with the same arguments and the sockets of the options, after the node has
 * stopped. Returns the exit status when that fails. */
int server_replace(int argc, char **argv, const struct node_options *options);

/* Does not return when an update has brought a program that is to run this command instead. Before the
 * settings are taken, since that one may know more of them. */
void server_launch(const json_t *settings, int argc, char **argv);
bool server_on_trial(const char *data_dir);

/* server_command_line.c. What the command line sets (settings.h), the caller's. */
json_t *server_command_line_read(int argc, char **argv, json_t *mistakes);

/* server_settings.c. What files, environment and command line set, the caller's, also after mistakes. */
json_t *server_settings_read(int argc, char **argv, json_t *mistakes);
/* The same for a command line that has been read. */
json_t *server_settings_complete(json_t *given, json_t *mistakes);
/* What becomes of the next program when the settings are others now. */
enum server_next server_settings_allow(enum server_next next, const struct node *node,
                                       const struct server_arguments *running, const json_t *now);

/* How the run of a node has ended. */
struct server_result {
    int status;   /* of the process */
    bool ran;     /* a start has succeeded */
    bool replace; /* another program is to follow, with the sockets of the options */
};
typedef struct server_result server_run_fn(struct server_arguments *arguments);
/* server_supervisor.c. Calls run_node in a process of its own, beside the kubelet's, until it ends in order.
 * The caller has no threads, and has blocked the signals, which are passed on. */
struct server_result server_supervise(struct server_arguments *arguments, const sigset_t *signals,
                                      server_run_fn *run_node);
/* From run_node. Otherwise the supervisor, if there is one, would carry the reload out after the next crash.
 */
void server_report_refused_reload(const struct server_arguments *arguments);

/* server.c. Reads the options as a node would, and has them used. Returns the exit status. */
int server_with_options(int argc, char **argv, int (*use)(const struct node_options *options));

/* server_unsafe.c. Refuses a directory that has no node of katena, and overlaps with the data of k3s or the
 * like. */
int server_check_data_dir(const char *data_dir, struct err *err);

/* agent.c. Whether an option of katena server applies to agents. */
bool agent_takes_option(const char *name);

/* backup.c. The options of the backup, whose texts are those of the settings. */
int server_take_backup(struct backup_options *out, const json_t *settings, struct err *err);

/* The help of the options that both a node and a restore need for a backup. */
/* clang-format off */
#define HELP_BACKUP_ACCESS \
    {"--backup-key KEY", "Encryption key of the backup, from `katena backup key`; or none for no encryption."}, \
    {"--backup-s3-endpoint URL", "URL of the S3 server."}, \
    {"--backup-s3-region NAME", "S3 region (default us-east-1)."}, \
    {"--backup-s3-access-key ID", "S3 access key ID."}, \
    {"--backup-s3-secret-key SECRET", "S3 secret access key. Put keys in the configuration file, because other " \
                                      "users can read the command line."}, \
    {"--backup-s3-ca FILE", "CA bundle for verifying the S3 server (default: the CAs of the host)."}
/* clang-format on */

/* --cluster-reset: returns the exit status. */
int server_cluster_reset(const char *data_dir);

/* server_log.c. Under OpenRC, rotates the node's log if it is too large: once, or regularly on a thread of
 * its own. Elsewhere they do nothing, and the worker is NULL. */
void server_log_limit(void);
struct worker *server_log_start(void);
void server_log_stop(struct worker *worker);

#endif
