/* katena upgrade: what the programs of the nodes can, and the end of an upgrade. */
#include "commands.h"
#include "output.h"
#include "subcommand.h"
#include "upgrade.h"

#include "codec/json.h"

#include <stdio.h>
#include <string.h>

const struct help upgrade_help = {
    .name = "upgrade",
    .summary = "Run a rolling upgrade of the nodes, and show its status",
    .description = "Upgrade the nodes of a cluster to a later release, one node at a time.",
    .usage = HELP_LIST(
        {"start DIR", "Roll out the signed release in DIR to all nodes. Run this on a node."},
        {"stop", "Stop the rollout. Nodes that are already upgraded keep the new release."},
        {"status", "Show the release and feature level of each node, and what the upgrade is waiting for."},
        {"finish", "Finish the upgrade by raising the feature level of the cluster. Afterwards no node can "
                   "run a release with a lower level. This cannot be undone. A cluster in which no earlier "
                   "release has run does not need it."}),
    .options = HELP_LIST(
        {"--window HH:MM-HH:MM", "For start: the maintenance window in which a node may begin, in its local "
                                 "time (default: any time)."},
        {"--trial DURATION",
         "For start: how long a node must run the new release before the next node begins (default 1m)."},
        {"--timeout DURATION",
         "For start: how much longer than the trial a node may take before it rolls back (default 5m)."},
        HELP_JSON, HELP_CONNECTION),
};

#define PATH "/katena/v1/upgrade"

enum { OPT_WINDOW = 256, OPT_TRIAL, OPT_TIMEOUT };

static const struct option own_options[] = {

    {"window", required_argument, NULL, OPT_WINDOW},
    {"trial", required_argument, NULL, OPT_TRIAL},
    {"timeout", required_argument, NULL, OPT_TIMEOUT},
    {0},
};

static void print_names(const json_t *names, const char *none)
{
    size_t i;
    const json_t *name;
    json_array_foreach(names, i, name) printf("%s%s", i ? ", " : "", json_or_empty_(name));
    if (!json_array_size(names))
        fputs(none, stdout);
}

/* A node tells about its program when it has joined. */
static const char *program_of(const json_t *node)
{
    if (json_int_or(0, node, "level"))
        return json_str_or_empty(node, "version");
    return strcmp(json_str_or_empty(node, "phase"), "Joining") ? "0.1.0" : "(joining)";
}

static void print_node(const json_t *node)
{
    printf("%-20s  %-5s  %-13s  %5lld  ", json_str_or_empty(node, "name"), json_str_or_empty(node, "state"),
           program_of(node), (long long)json_int_or(0, node, "level"));
    print_names(json_object_get(node, "lacks"), "-");
    putchar('\n');
}

static bool programs_differ(const json_t *nodes)
{
    for (size_t i = 1; i < json_array_size(nodes); i++)
        if (strcmp(program_of(json_array_get(nodes, i)), program_of(json_array_get(nodes, 0))) != 0)
            return true;
    return false;
}

/* Finishing cannot be undone, so it is advised only after an update that all nodes have taken. */
static void print_verdict(const json_t *status)
{
    const json_t *waits = json_at(status, "waitsFor"), *nodes = json_at(status, "nodes");
    const json_t *update = json_at(status, "update");
    bool open = json_int_or(0, status, "level") < json_int_or(0, status, "next");
    if (json_array_size(waits)) {
        fputs("\nThe upgrade is in progress. It is waiting for ", stdout);
        print_names(waits, "");
        puts(": upgrade katena there. Until the upgrade is finished, nodes can be rolled back to an earlier "
             "release.");
    } else if (update && !upgrade_order_done(update, nodes)) {
        puts("\nNot all nodes have been upgraded.");
    } else if (programs_differ(nodes)) {
        puts("\nThe nodes run different releases.");
    } else if (!open) {
        puts("\nThe upgrade is finished.");
    } else if (json_int_or(0, status, "available") == json_int_or(0, status, "next")) {
        printf(
            "\nAll nodes run %s, and no action is needed. Nodes of earlier releases can still join, until a "
            "feature needs a higher level.\n",
            program_of(json_array_get(nodes, 0)));
    } else if (update) {
        puts("\nAll nodes have been upgraded. `katena upgrade finish` ends the upgrade, which cannot be "
             "undone; until then, nodes can be rolled back to the previous release.");
    } else {
        printf("\nAll nodes run %s, and no action is needed. Nodes of earlier releases can still join, so "
               "features that they do not support stay disabled.\n"
               "`katena help upgrade` explains how to enable them permanently.\n",
               program_of(json_array_get(nodes, 0)));
    }
}

static int show_status(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    json_auto_t *status = NULL;
    size_t i;
    const json_t *node;
    (void)arguments;
    if (word)
        return err_set(err, ERR_INVALID, "unexpected argument \"%s\"", word);
    int code = remote_ask(remote, "GET", PATH, NULL, UPGRADE_TIMEOUT_S, &status, err);
    if (code)
        return code;
    json_object_set_new(status, "update", upgrade_order(remote));
    if (output_is_json()) {
        output_json(status);
        return 0;
    }
    output_colored(COLOR_BOLD, "%-20s  %-5s  %-13s  %5s %s\n", "NAME", "STATE", "VERSION", "LEVEL",
                   "UNSUPPORTED KINDS");
    json_array_foreach(json_object_get(status, "nodes"), i, node) print_node(node);
    print_verdict(status);
    if (json_at(status, "update"))
        upgrade_print_order(json_at(status, "update"), json_at(status, "nodes"));
    return 0;
}

static int finish(struct remote *remote, const void *arguments, const char *word, struct err *err)
{
    json_auto_t *nothing = json_object();
    (void)arguments;
    if (word)
        return err_set(err, ERR_INVALID, "unexpected argument \"%s\"", word);
    int code =
        upgrade_check_no_trial(remote, err)
            ?: remote_ask(remote, "POST", PATH "?action=finish", nothing, UPGRADE_TIMEOUT_S, NULL, err);
    if (!code)
        output_result(
            json_pack("{sb}", "finished", true),
            "The upgrade is finished. Releases with a lower feature level are refused from now on.");
    return code;
}

static int take_option(void *arguments, int option)
{
    struct upgrade_arguments *a = arguments;
    *(option == OPT_WINDOW ? &a->window : option == OPT_TRIAL ? &a->trial : &a->timeout) = optarg;
    return -1;
}

int cmd_upgrade(int argc, char **argv)
{
    static const struct subcommands all = {
        .options = {&upgrade_help, "", own_options, take_option},
        .words_max = 1,
        .list = {
            {"start", upgrade_start}, {"stop", upgrade_stop}, {"status", show_status}, {"finish", finish}}};
    struct upgrade_arguments a = {0};
    return subcommand_run(&all, &a.remote, &a, argc, argv);
}
