/* katena: finds the subcommand and runs it. */
#include "commands.h"
#include "output.h"
#include "progress.h"
#include "server/server_k3s.h"

#include "base/fatal_signal.h"
#include "base/portable.h"

#include <stdio.h>
#include <string.h>

#define SUMMARY_COLUMN 18

static int cmd_help(int argc, char **argv);

static const struct help help_help = {
    .name = "help",
    .summary = "Show the help of a command",
    .description = "Show the help of a command, or list all commands.",
    .usage = HELP_LIST({"[COMMAND]", NULL}),
};

const struct command commands[] = {
    {cmd_server, .help = &server_help},
    {cmd_agent, .help = &agent_help},
    {cmd_check, .help = &check_help},
    {cmd_diagnose, .help = &diagnose_help},
    {cmd_observations, .help = &observations_help},
    {cmd_capacity, .help = &capacity_help},
    {cmd_usage, .help = &usage_help},
    {cmd_kubectl, .help = &kubectl_help},
    {cmd_ui, .help = &ui_help},
    {cmd_demo, .help = &demo_help},
    {cmd_token, .help = &token_help},
    {cmd_node, .help = &node_help},
    {cmd_committee, .help = &committee_help},
    {cmd_partition, .help = &partition_help},
    {cmd_pod_range, .help = &pod_range_help},
    {cmd_link, .help = &link_help},
    {cmd_upgrade, .help = &upgrade_help},
    {cmd_release, .help = &release_help},
    {cmd_backup, .help = &backup_help},
    {cmd_restore, .help = &restore_help},
    {cmd_import, .help = &import_help},
    {cmd_move, .help = &move_help},
    {cmd_volume, .help = &volume_help},
    {cmd_image, .help = &image_help},
    {cmd_ctr, .help = &ctr_help},
    {cmd_crictl, .help = &crictl_help},
    {cmd_undo, .help = &undo_help},
    {cmd_wait, .help = &wait_help},
    {cmd_kubeconfig, .help = &kubeconfig_help},
    {cmd_certificate, .help = &certificate_help},
    {cmd_key, .help = &key_help},
    {cmd_lock, .help = &lock_help},
    {cmd_unlock, .help = &unlock_help},
    {cmd_apply, .help = &apply_help},
    {cmd_approve, .help = &approve_help},
    {cmd_manifest, .help = &manifest_help},
    {cmd_get, .help = &get_help},
    {cmd_diff, .help = &diff_help},
    {cmd_chain, .help = &chain_help},
    {cmd_support_bundle, .help = &support_bundle_help},
    {cmd_envtest, .help = &envtest_help},
    {cmd_completion, .help = &completion_help},
    {cmd_version, .help = &version_help},
    {cmd_help, .help = &help_help},
    {cmd_complete, .internal_name = "__complete"},
    {cmd_oci_runtime, .internal_name = "oci-runtime"},
    {cmd_leader_guard, .internal_name = "leader-guard"},
    {cmd_fencing_watchdog, .internal_name = "fencing-watchdog"},
    {cmd_dns_server, .internal_name = "dns-server"},
    {cmd_stored_objects, .internal_name = "stored-objects"},
    {cmd_scrub, .internal_name = "scrub"},
    {cmd_mdns_reply, .internal_name = "mdns-reply"},
    {cmd_beacon_parser, .internal_name = "beacon-parser"},
    {cmd_packet_parser, .internal_name = "packet-parser"},
    {cmd_backup_folder, .internal_name = "backup-folder"},
    {cmd_takes_port, .internal_name = "takes-port"},
    {cmd_server_options, .internal_name = "server-options"},
    {cmd_envtest_etcd, .internal_name = "envtest-etcd"},
    {cmd_envtest_apiserver, .internal_name = "envtest-apiserver"},
    {cmd_libraries, .internal_name = "libraries"},
    {0},
};

const struct command *command_find(const char *name)
{
    for (const struct command *command = commands; command->run; command++)
        if (!strcmp(name, command->help ? command->help->name : command->internal_name))
            return command;
    return NULL;
}

static void print_usage(FILE *out)
{
    fputs("katena is a Kubernetes control plane that keeps accepting writes without a quorum.\n", out);
    help_print_title(out, "Usage");
    fputs("  katena COMMAND [OPTION...]\n", out);
    help_print_title(out, "Commands");
    for (const struct command *command = commands; command->run; command++)
        if (command->help)
            help_print_entry(out, command->help->name, command->help->summary, SUMMARY_COLUMN);
    fputs("\nRun `katena help COMMAND` to see the options of a command.\n"
          "On a terminal, commands show colour and progress. Set NO_COLOR=1 to turn colour off.\n",
          out);
}

static int refuse_command(const char *name)
{
    const char *advice = k3s_command_advice(name);
    if (advice)
        output_error("\"%s\" is a command of k3s: %s", name, advice);
    else
        output_error("unknown command \"%s\"\nRun 'katena --help' for usage.", name);
    return 2;
}

static int cmd_help(int argc, char **argv)
{
    if (argc < 2 || *argv[1] == '-') {
        print_usage(stdout);
        return 0;
    }
    const struct command *command = command_find(argv[1]);
    return command && command->help ? help_exit(command->help, true) : refuse_command(argv[1]);
}

int main(int argc, char **argv)
{
    if (argc < 2) {
        print_usage(stderr);
        return 2;
    }
    const char *name = help_is_option(argv[1]) ? "help" : !strcmp(argv[1], "--version") ? "version" : argv[1];
    const struct command *command = command_find(name);
    if (!command)
        return refuse_command(name);
    fatal_signal_log();
    portable_set_environment();
    int status = command->run(argc - 1, argv + 1);
    progress_end();
    return status;
}
