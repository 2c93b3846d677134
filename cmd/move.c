/* katena move: makes a Move, and tells how it goes. */
#include "commands.h"
#include "output.h"
#include "progress.h"
#include "subcommand.h"

#include "base/clock.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helpers/move.h"

#include <ctype.h>
#include <stdio.h>
#include <unistd.h>

const struct help move_help = {
    .name = "move",
    .summary = "Live-migrate a running pod to another node",
    .description = "Live-migrate a running pod to another node. The command creates a Move object and waits "
                   "for its result.",
    .usage = HELP_LIST({"pod/POD [OPTION...]", NULL}),
    .options =
        HELP_LIST({"--to NODE", "Target node (default: the best node on which the pod fits)."},
                  {"--mode memory|files|restart",
                   "What is migrated: the memory and files of the pod, only its files, or nothing (default: "
                   "memory where that is possible, otherwise files)."},
                  {"--connections close|keep|refuse",
                   "What happens to open TCP connections: close them (default), keep them together with the "
                   "pod's IP address, or refuse to migrate a pod that has any."},
                  {"--timeout DURATION",
                   "Cancel the migration after this time, and leave the pod on its node (default 2m)."},
                  {"--dry-run", "Only check whether the pod can be migrated."}, HELP_NAMESPACE("pod"),
                  {"-o, --output json", "Print the Move object as JSON when the migration has ended."},
                  HELP_CONNECTION),
};

#define LOOK_US 100000
#define ASK_TIMEOUT_S 60L
#define OVERTIME_US INT64_C(60000000)

enum { OPT_TO = 256, OPT_MODE, OPT_CONNECTIONS, OPT_TIMEOUT, OPT_DRY_RUN };

static const struct option own_options[] = {
    {"to", required_argument, NULL, OPT_TO},
    {"mode", required_argument, NULL, OPT_MODE},
    {"connections", required_argument, NULL, OPT_CONNECTIONS},
    {"timeout", required_argument, NULL, OPT_TIMEOUT},
    {"dry-run", no_argument, NULL, OPT_DRY_RUN},
    {"namespace", required_argument, NULL, 'n'},
    {0},
};

struct arguments {
    struct remote_options remote;
    const char *namespace;
    json_t *spec;
    bool dry_run;
};

static int take_option(void *arguments, int option)
{
    struct arguments *a = arguments;
    int64_t timeout_us;
    switch (option) {
    case OPT_TO:
        json_set_str(a->spec, "node", optarg);
        return -1;
    case OPT_MODE:
    case OPT_CONNECTIONS: /* the API says which there are */
        *optarg = (char)toupper((unsigned char)*optarg);
        json_set_str(a->spec, option == OPT_MODE ? "mode" : "connections", optarg);
        return -1;
    case OPT_DRY_RUN:
        a->dry_run = true;
        return -1;
    case 'n':
        a->namespace = optarg;
        return -1;
    default: /* --timeout */
        if (!timefmt_duration(optarg, &timeout_us)) {
            output_error("--timeout takes a duration such as 2m, not \"%s\"", optarg);
            return 2;
        }
        json_set_int(a->spec, "timeoutSeconds", timeout_us / 1000000);
        return -1;
    }
}

static double seconds(const json_t *status, const char *member)
{
    return (double)json_int_or(0, status, member) / 1000;
}

static void print_result(const json_t *move)
{
    const json_t *status = json_at(move, "status");
    long long closed = json_int_or(0, status, "closedConnections");
    printf("%s moved from %s to %s in mode %s\n", json_str_or_empty(move, "spec", "pod"),
           json_str_or_empty(status, "from"), json_str_or_empty(status, "to"),
           json_str_or_empty(status, "mode"));
    if (json_at(status, "bytesAhead"))
        printf("pre-copy            %.1f MiB\n", (double)json_int_or(0, status, "bytesAhead") / (1 << 20));
    printf("saved    %6.2f s\n", seconds(status, "savedMillis"));
    printf("sent     %6.2f s   %.1f MiB\n", seconds(status, "sentMillis"),
           (double)json_int_or(0, status, "bytes") / (1 << 20));
    printf("resumed  %6.2f s\n", seconds(status, "resumedMillis"));
    printf("downtime %6.2f s\n", seconds(status, "awayMillis"));
    if (move_keeps_address(move))
        printf("The pod has kept its IP address. Open connections kept: %lld\n",
               (long long)json_int_or(0, status, "keptConnections"));
    if (closed)
        printf("%lld open %s closed\n", closed, closed == 1 ? "connection was" : "connections were");
}

static int follow(struct remote *remote, const char *moves, const json_t *made, struct err *err)
{
    mem_auto char *path = mem_printf("%s/%s", moves, kube_name(made));
    int64_t until_us = clock_mono_us() + move_timeout_us(made) + OVERTIME_US;
    for (; clock_mono_us() < until_us; usleep(LOOK_US)) {
        json_auto_t *move = NULL;
        if (remote_ask(remote, "GET", path, NULL, ASK_TIMEOUT_S, &move, err))
            return err_wrap(err, "cannot get the status of the Move %s", kube_name(made));
        const char *phase = json_str(move, "status", "phase") ?: "Pending";
        progress_show("Migrating %s: %s", json_str_or_empty(move, "spec", "pod"), phase);
        if (move_ended(move) && output_is_json())
            output_json(move);
        if (!strcmp(phase, "Failed"))
            return err_set(err, ERR_CONFLICT, "the pod was not moved: %s",
                           json_str_or_empty(move, "status", "reason"));
        if (move_ended(move)) {
            progress_end();
            if (!output_is_json())
                print_result(move);
            return 0;
        }
    }
    return err_set(err, ERR_TIMEOUT, "the Move %s is waiting for a node that does not respond",
                   kube_name(made));
}

static int run(const struct arguments *a, const char *pod, struct err *err)
{
    struct remote remote;
    json_set_str(a->spec, "pod", pod);
    json_auto_t *made = NULL,
                *move = json_pack("{ss ss s{ss+} sO}", "apiVersion", "katena.io/v1alpha1", "kind", "Move",
                                  "metadata", "generateName", pod, "-", "spec", a->spec);
    if (remote_open_options(&remote, &a->remote, err))
        return err->code;
    mem_auto char *namespace = remote_segment(remote_namespace(&remote, a->namespace));
    mem_auto char *moves = mem_printf("/apis/katena.io/v1alpha1/namespaces/%s/moves", namespace);
    mem_auto char *path = mem_printf("%s%s", moves, a->dry_run ? "?dryRun=All" : "");
    int rc = remote_ask(&remote, "POST", path, move, ASK_TIMEOUT_S, &made, err);
    if (!rc && a->dry_run)
        output_result(json_incref(made), "%s can be moved if a node has enough capacity (dry run)", pod);
    else if (!rc)
        rc = follow(&remote, moves, made, err);
    remote_close(&remote);
    return rc;
}

int cmd_move(int argc, char **argv)
{
    static const struct command_options options = {&move_help, "n:", own_options, take_option};
    json_auto_t *spec = json_object();
    struct arguments a = {.spec = spec};
    struct err err;
    int status = command_options_read(&options, &a.remote, &a, argc, argv);
    if (status >= 0)
        return status;
    const char *pod = optind + 1 == argc ? argv[optind] : "";
    if (!strncmp(pod, "pod/", strlen("pod/")) || !strncmp(pod, "pods/", strlen("pods/")))
        pod = strchr(pod, '/') + 1;
    if (!*pod || strchr(pod, '/'))
        return help_exit(&move_help, false);
    if (!run(&a, pod, &err))
        return 0;
    output_error("%s", err.message);
    return 1;
}
