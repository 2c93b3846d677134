/* katena agent: `katena server --agent` under the name that k3s has for it, and the status of a running one.
 */
#include "commands.h"
#include "output.h"
#include "server.h"
#include "settings.h"
#include "volume.h"

#include "codec/json.h"

#include <getopt.h>
#include <string.h>

/* An agent takes these options, and no others. */
static const struct help_entry options[] = {
    HELP_GROUP("Common options"),
    {"--server URL[,URL...]",
     "Servers to connect to, as https://HOST:6443. The agent learns the others by itself."},
    {"--token TOKEN",
     "Token for the first start: from `katena token create --agent`, or the servers' --agent-token."},
    {"--token-file FILE", "File that contains the token."},
    {"--config FILE", "Configuration file with options as `name: value` (default " SETTINGS_FILE ")."},
    HELP_DATA_DIR,
    {"--node-name NAME", "Name of the node (default: the host name)."},
    {"--node-label KEY=VALUE", "Label that the Node gets when it joins. A token for agents has to allow it."},
    {"--node-taint KEY=VALUE:EFFECT", "Taint that the Node gets when it joins."},
    {"--node-ip ADDRESS[,ADDRESS]", "IP address of the node (default: the addresses of the host)."},
    {"--disable NAME[,NAME...]", "Components not to run, as for `katena server`."},

    HELP_GROUP("Network options"),
    {"--node-external-ip ADDRESS[,ADDRESS]", "External IP address of the node."},
    {"--flannel-iface NAME", "Network interface whose address is the default for --node-ip."},
    {"--resolv-conf FILE", "Resolver configuration for names outside the cluster."},
    {"--cluster-dns ADDRESS", "IP address of the DNS server for pods."},
    {"--ingress-exclusive-hosts", "Let each Ingress host belong to one namespace. Set it as on the servers."},

    HELP_GROUP("Kubelet options"),
    {"--default-local-storage-path DIR", "Directory for new local volumes."},
    {"--hardware-labels", "Label the Node with its hardware, if an administrator has allowed that."},
    {"--kubelet-arg NAME=VALUE", "Setting of the kubelet. Can be repeated."},
    {"--allowed-unsafe-sysctls NAME[,NAME...]", "Unsafe sysctls that pods may set."},
    {"--protect-kernel-defaults", "Do not change kernel settings."},
    {"--eviction-hard THRESHOLDS", "Thresholds at which pods are evicted."},
    {"--kubelet-port PORT", "Port of the kubelet API (default 10250; 0: none)."},
    {"--kubelet-root-dir DIR", "Directory in which plugins register with the kubelet."},
    {"--host-log-dir DIR", "Directory for links to the logs of pods, or none."},
    {"--shutdown-grace-period DURATION", "Time that pods get to terminate when the host shuts down."},

    HELP_GROUP("Container runtime options"),
    {"--container-runtime-endpoint FILE",
     "Socket of a CRI runtime to use in place of the built-in containerd."},
    {"--private-registry FILE", "Configuration of registries and their mirrors."},
    {"--disable-default-registry-endpoint", "Do not fall back to a registry whose mirrors fail."},
    {"--selinux", "Give containers SELinux labels."},

    HELP_GROUP("Maintenance options"),
    {"--release-key KEY", "Public key that signs automatic upgrades."},
    {"--log-format text|json", "Format of the log."},
    {"--debug", "Log more."},
    {"--cleanup", "Stop the pods of a stopped agent, remove its network rules and mounts, and exit."},
    {0},
};

const struct help agent_help = {
    .name = "agent",
    .summary = "Run a node that only runs pods",
    .description =
        "Run an agent: a node that runs pods, the service proxy and DNS. It does not vote, holds none of the "
        "cluster's keys, and only dials out. Without a server it keeps its pods running.",
    .usage = HELP_LIST(
        {"[OPTION...]", "Run the agent."},
        {"status [--data-dir DIR] [-o json]",
         "Show the server that the agent on this host is connected to. Exits with 1 if there is none."},
        {"replicas [VOLUME NEW-DIR] [--data-dir DIR] [-o json]",
         "List the replicas of volumes on this agent, or extract the files of one. Needs no server."}),
    .options = options,
    .notes =
        "Options can also be set in the configuration file, or in the environment, as K3S_URL, K3S_TOKEN or "
        "KATENA_NODE_NAME.",
};

bool agent_takes_option(const char *name)
{
    for (const struct help_entry *option = options; option->term; option++) {
        const char *term = option->term + strspn(option->term, "-");
        if (strcspn(term, " ") == strlen(name) && !strncmp(term, name, strlen(name)))
            return true;
    }
    return !strcmp(name, "join") || !strcmp(name, "agent") || !strcmp(name, "flannel-backend");
}

static int show_status(int argc, char **argv)
{
    static const struct option known[] = {
        {"data-dir", required_argument, NULL, 'd'}, {"help", no_argument, NULL, 'h'}, {0}};
    const char *data_dir = NULL;
    int exit_status = output_take_format(&argc, argv), letter;
    if (exit_status >= 0)
        return exit_status;
    while ((letter = getopt_long(argc, argv, "d:h", known, NULL)) == 'd')
        data_dir = settings_path_argument(optarg);
    if (letter != -1 || optind < argc)
        return help_exit(&agent_help, letter == 'h');
    data_dir = data_dir ?: settings_data_dir();
    json_auto_t *status = node_agent_status(data_dir);
    const char *server = json_str(status, "server");
    json_object_set_new(status, "connected", json_boolean(server));
    if (!status)
        output_error("no agent is running in %s, or you are not root", data_dir);
    else if (server)
        output_result(json_incref(status), "connected to server %s at %s", server,
                      json_str_or_empty(status, "url"));
    else
        output_result(json_incref(status), "not connected: %s", json_str_or_empty(status, "error"));
    return server ? 0 : 1;
}

int cmd_agent(int argc, char **argv)
{
    if (argc > 1 && !strcmp(argv[1], "replicas"))
        return volume_agent_replicas(argc - 1, argv + 1);
    return argc > 1 && !strcmp(argv[1], "status") ? show_status(argc - 1, argv + 1) : cmd_server(argc, argv);
}
