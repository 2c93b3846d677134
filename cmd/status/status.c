/* katena status: asks a server, or another one if that is down, or else reads the data directory. */
#include "status/status.h"

#include "backup.h"
#include "commands.h"
#include "output.h"
#include "progress.h"
#include "settings.h"
#include "subcommand.h"

#include "base/clock.h"
#include "base/mem.h"
#include "cluster/backups.h"
#include "codec/json.h"
#include "health/summary_plan.h"
#include "node/node.h"
#include "node/node_record.h"
#include "pki/remote_kubeconfig.h"

#include <string.h>
#include <unistd.h>

const struct help status_help = {
    .name = "status",
    .summary = "Show whether the cluster is healthy and its data is safe",
    .description =
        "Show whether the servers and agents are there, whether there is a majority, how old the "
        "backup is, what would be lost if a node died now, what is wrong, and what to run next. If "
        "the local server is down, another one is asked.",
    .usage = HELP_LIST({"[OPTION...]", NULL}),
    .options = HELP_LIST(HELP_JSON, HELP_CONNECTION),
    .notes =
        "The exit status is 0 if the cluster is healthy, 1 if there is a problem, and 3 if that cannot be "
        "told because no server answers or a permission is missing.",
};

#define FIRST_TIMEOUT_S 15L
#define TIMEOUT_S 40L
#define OTHERS_MAX 5 /* servers that are tried */
#define UNKNOWN_STATUS 3
#define READ_LOG "journalctl -u katena -n 50"

/* ---- asking a server ---- */

static json_t *get(struct remote *remote, const char *part, const char *path, json_t *failures)
{
    json_t *response = NULL;
    struct err err;
    progress_show("Asking for the %s", part);
    if (remote_ask(remote, "GET", path, NULL, TIMEOUT_S, &response, &err))
        json_object_set_new(failures, part, output_string(err.message));
    return response;
}

/* NULL: the server does not answer. */
static json_t *ask_server(struct remote *remote, struct err *err)
{
    json_auto_t *failures = json_object(), *nodes = NULL;
    progress_show("Asking %s", remote->config.server);
    int rc = remote_ask(remote, "GET", "/katena/v1/nodes", NULL, FIRST_TIMEOUT_S, &nodes, err);
    if (rc && rc != ERR_FORBIDDEN)
        return NULL;
    if (rc)
        json_object_set_new(failures, "nodes", output_string(err->message));
    json_auto_t *partition = get(remote, "majority", "/katena/v1/partition", failures),
                *backups = get(remote, "backup", BACKUPS_PATH "?check=true", failures),
                *claims = get(remote, "claims", "/katena/v1/ui/claims", failures),
                *troubles = get(remote, "problems", "/katena/v1/ui/troubles", failures),
                *diagnosis = get(remote, "diagnosis", "/katena/v1/ui/diagnosis", failures);
    return summary_plan(&(struct summary_facts){nodes, partition, backups, troubles, claims, diagnosis,
                                                failures, clock_wall_us()});
}

static json_t *ask_other_servers(const char *data_dir, const char *own_name)
{
    mem_auto char *kubeconfig = mem_printf("%s/kubeconfig", data_dir);
    json_auto_t *servers = remote_servers_nodes(data_dir);
    json_t *status = NULL, *url;
    const char *name;
    struct remote remote;
    struct err err;
    int tried = 0;
    json_object_foreach(servers, name, url)
    {
        if (status || !strcmp(name, own_name) || tried++ >= OTHERS_MAX ||
            remote_open_at(&remote, kubeconfig, json_string_value(url), &err))
            continue;
        status = ask_server(&remote, &err);
        remote_close(&remote);
    }
    return status;
}

/* ---- without an answer ---- */

static json_t *status_without_server(const char *reason, const char *message, const char *next)
{
    json_t *status = summary_plan(&(struct summary_facts){0});
    summary_add_problem(status, reason, message, next);
    json_set_str(status, "state", "Unreachable");
    return status;
}

static json_t *status_without_access(void)
{
    json_t *status = status_without_server("Unauthorized", "The server does not accept these credentials",
                                           "katena kubeconfig, on a server");
    json_set_str(status, "state", "Unknown");
    return status;
}

static void set_detail(json_t *status, const struct err *why)
{
    mem_auto char *line = mem_strndup(why->message, strcspn(why->message, "\n"));
    json_object_set_new(json_array_get(json_at(status, "problems"), 0), "detail", output_string(line));
}

static const char *explain_record(const struct node_record *record)
{
    return record->removed    ? "was removed from its cluster"
           : record->damaged  ? "does not answer, and has found its datastore damaged"
           : record->outdated ? "does not answer, and has to fetch the datastore from another server"
                              : "does not answer";
}

static void add_stored_backup(json_t *status, const char *data_dir, const char *name)
{
    int64_t copied_us;
    struct err err;
    int rc = backup_last_copy(data_dir, name, &copied_us, &err);
    if (!rc)
        json_object_set_new(status, "backup",
                            json_pack("{s[s] so sI}", "on", name, "lastCopy", output_time(copied_us),
                                      "ageSeconds", (json_int_t)((clock_wall_us() - copied_us) / 1000000)));
    else
        json_object_set_new(json_at(status, "unknown"), "backup", output_string(err.message));
}

static json_t *describe_stopped_server(const char *data_dir, const struct node_record *record)
{
    mem_auto char *message = mem_printf("This server, %s, %s", record->name, explain_record(record));
    if (record->removed)
        return status_without_server("LocalNodeDown", message, "katena status, on a server of that cluster");
    json_t *status = ask_other_servers(data_dir, record->name);
    if (status) {
        summary_add_problem(status, "LocalNodeDown", message, READ_LOG);
        return status;
    }
    mem_auto char *alone = mem_printf("%s%s", message, record->peer_count ? ". No other server answers" : "");
    status = status_without_server("LocalNodeDown", alone, READ_LOG);
    json_array_append_new(json_at(status, "next"), json_string("katena check"));
    add_stored_backup(status, data_dir, record->name);
    return status;
}

static json_t *describe_agent(const char *data_dir)
{
    json_t *agent = node_agent_status(data_dir), *status = summary_plan(&(struct summary_facts){0});
    mem_auto char *message = mem_printf("This agent is not connected: %s", json_str_or_empty(agent, "error"));
    if (!agent)
        summary_add_problem(status, "LocalNodeDown", "This agent is not running", READ_LOG);
    else if (!json_str(agent, "server"))
        summary_add_problem(status, "NotConnected", message, "katena check");
    json_object_set_new(status, "agent", agent ?: json_object());
    return status;
}

static bool is_agent(const char *data_dir)
{
    mem_auto char *uplink = mem_printf("%s/uplink", data_dir);
    return !access(uplink, F_OK);
}

/* A kubeconfig from elsewhere may be of another cluster than the local node's. */
static bool is_local(const struct remote *remote, const char *data_dir)
{
    mem_auto char *own = mem_printf("%s/kubeconfig", data_dir);
    struct remote local;
    if (remote_open_at(&local, own, NULL, &(struct err){0}))
        return false;
    bool same = !strcmp(local.config.ca_data ?: "", remote->config.ca_data ?: "-");
    remote_close(&local);
    return same;
}

static json_t *find_status(const struct remote_options *options)
{
    struct remote remote = {0};
    struct node_record record;
    struct err err;
    mem_auto char *kubeconfig = options->data_dir ? NULL : remote_kubeconfig(options->kubeconfig);
    int rc = remote_open_options(&remote, options, &err);
    mem_auto char *data_dir = remote_data_dir(&remote, options);
    json_t *status = rc ? NULL : ask_server(&remote, &err);
    bool asks_here = !kubeconfig || (!rc && !status && is_local(&remote, data_dir));
    remote_close(&remote);
    if (status || (!kubeconfig && is_agent(data_dir)))
        return status ?: describe_agent(data_dir);
    bool has_record = !node_record_load(&record, data_dir, &(struct err){0}) && *record.name;
    status = err.code == ERR_UNAUTHORIZED ? status_without_access()
             : asks_here && has_record
                 ? describe_stopped_server(data_dir, &record)
                 : status_without_server("NoServer", "No server answers", "katena help status");
    node_record_free(&record);
    set_detail(status, &err);
    return status;
}

int cmd_status(int argc, char **argv)
{
    static const struct option none[] = {{0}};
    static const struct command_options options = {&status_help, "", none, NULL};
    struct remote_options remote = {0};
    int code = command_options_read(&options, &remote, NULL, argc, argv);
    if (code >= 0)
        return code;
    if (optind < argc)
        return help_exit(&status_help, false);
    json_auto_t *status = find_status(&remote);
    const char *state = json_str_or_empty(status, "state");
    progress_end();
    if (output_is_json())
        output_json(status);
    else
        status_screen_print(status);
    return !strcmp(state, "Healthy") ? 0 : !strcmp(state, "Degraded") ? 1 : UNKNOWN_STATUS;
}
