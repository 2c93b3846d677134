/* katena: finds the subcommand and runs it. */
#include "commands.h"

#include <stdio.h>
#include <string.h>

static const struct command {
    const char *name;
    int (*run)(int argc, char **argv);
    const char *summary;
} commands[] = {
    {"server", cmd_server, "run a node: API server, scheduler, controllers, kubelet"},
    {"check", cmd_check, "tell what this host lacks for a node, and how to mend it"},
    {"capacity", cmd_capacity, "tell whether a node may fail, and whether a manifest fits"},
    {"kubectl", cmd_kubectl, "run kubectl against this host's node"},
    {"ui", cmd_ui, "print a link that signs you in to the page of a node"},
    {"demo", cmd_demo, "deploy a sample application, and fetch a page from it"},
    {"token", cmd_token, "make tokens with which nodes join the cluster"},
    {"node", cmd_node, "list and remove nodes, renew their keys"},
    {"partition", cmd_partition, "see and change the partition policy and the witness"},
    {"upgrade", cmd_upgrade, "update the programs of the nodes, and see how far that is"},
    {"release", cmd_release, "sign programs that nodes are to be updated to"},
    {"backup", cmd_backup, "see and check what the backup has, and bring it up to date"},
    {"restore", cmd_restore, "bring a node back from its backup"},
    {"import", cmd_import, "take over the objects and volumes of another cluster, such as one of k3s"},
    {"move", cmd_move, "move a running pod to another node"},
    {"volume", cmd_volume, "list volumes; compare, swap or discard data that was retained after a partition"},
    {"wait", cmd_wait, "wait until a change is irreversible"},
    {"kubeconfig", cmd_kubeconfig, "print the administrator's kubeconfig, or make one for a user"},
    {"manifest", cmd_manifest, "delete what a file of the manifests folder has made"},
    {"chain", cmd_chain, "read, verify and prove the history of the cluster"},
    {"support-bundle", cmd_support_bundle, "write an archive for whoever helps you, without secrets"},
    {"version", cmd_version, "print the version"},
    {"oci-runtime", cmd_oci_runtime, NULL}, /* for containerd, not for users */
    {"leader-guard", cmd_leader_guard, NULL},
    {"fencing-watchdog", cmd_fencing_watchdog, NULL},
    {"backup-folder", cmd_backup_folder, NULL},
    {"takes-port", cmd_takes_port, NULL},
    {"libraries", cmd_libraries, NULL},
};

static void print_usage(FILE *out)
{
    fputs("katena is a Kubernetes control plane with no quorum to lose.\n\n"
          "Usage:\n  katena COMMAND [OPTION...]\n\nCommands:\n",
          out);
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++)
        if (commands[i].summary)
            fprintf(out, "  %-15s %s\n", commands[i].name, commands[i].summary);
    fputs("\n`katena COMMAND --help` tells the options of a command.\n", out);
}

int main(int argc, char **argv)
{
    if (argc < 2) {
        print_usage(stderr);
        return 2;
    }
    const char *name = argv[1];
    if (!strcmp(name, "help") || !strcmp(name, "--help") || !strcmp(name, "-h")) {
        print_usage(stdout);
        return 0;
    }
    if (!strcmp(name, "--version"))
        name = "version";
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++)
        if (!strcmp(name, commands[i].name))
            return commands[i].run(argc - 1, argv + 1);
    fprintf(stderr, "katena: unknown command \"%s\"\nRun 'katena --help' for usage.\n", name);
    return 2;
}
