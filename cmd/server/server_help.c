/* The help of katena server. */
#include "commands.h"
#include "server.h"
#include "server_options.h"
#include "settings.h"

static const struct help_entry options[] = {
    HELP_GROUP("Common options"),
    {"--config FILE",
     "Configuration file with options as `name: value`; FILE.d/*.yaml is read too (default " SETTINGS_FILE
     ")."},
    HELP_DATA_DIR,
    {"--node-name NAME", "Name of the node (default: the host name)."},
    {"--node-ip ADDRESS[,ADDRESS]",
     "IP address of the node: IPv4, IPv6 or one of each (default: the addresses of the host)."},
    {"--join https://HOST:PORT",
     "Join the cluster that this node address belongs to. Separate several addresses by commas."},
    {"--token TOKEN",
     "A join token from `katena token create`, or the server token: a secret of your choice, with which the "
     "first node admits others. With --join it can also be set as $KATENA_TOKEN."},
    {"--tls-san NAME[,NAME...]",
     "Additional host names and IP addresses for the serving certificates of all nodes."},
    {"--write-kubeconfig-mode MODE",
     "Mode of that copy (default 0600). Without --write-kubeconfig, the copy is " SHARED_KUBECONFIG "."},
    {"--disable LIST",
     "Built-in components to disable, separated by commas: dns, ingress, loadbalancer, "
     "storage, metrics, network, policy, helm, image-sharing, multicast, tunnel, service-proxy, scheduler, "
     "graphs. Any other name disables a file of the manifests directory."},
    {"--backup DIR|URL", "Back up continuously to a directory, or to s3://BUCKET/PREFIX."},

    HELP_GROUP("Cluster options"),
    {"--token-file FILE", "Read the token from this file."},
    {"--agent-token TOKEN", "The agent token: a secret of your choice that admits agents, but no servers."},
    {"--agent-token-file FILE", "Read the agent token from this file."},
    {"--agent",
     "Run as `katena agent` does. In the configuration file, this makes the package's service an agent."},
    {"--control-plane-only", "Run without the kubelet and the service proxy. This does not require root."},
    {"--peer-port PORT", "Port on which this node accepts connections from other nodes (default 6444)."},
    {"--peer-address HOST[:PORT]", "Address at which other nodes reach the peer port, such as a forwarded "
                                   "port behind NAT (default: the advertised address). Can be repeated."},
    {"--retention DURATION", "How long the history of changes is kept, such as 7d (default 24h)."},
    {"--release-key KEY", "Public key for automatic upgrades. The node accepts releases that are signed with "
                          "it; see `katena help release`."},

    HELP_GROUP("API server options"),
    {"--bind-address ADDRESS", "IP address that the API server listens on (default 0.0.0.0)."},
    {"--https-listen-port PORT", "Port that the API server listens on (default 6443)."},
    {"--advertise-address ADDRESS", "IP address at which other nodes and pods reach this node."},
    {"--tls-cert-file FILE",
     "Your own serving certificate. It is used for clients that request one of its names by SNI."},
    {"--tls-private-key-file FILE", "Private key for --tls-cert-file."},
    {"--write-kubeconfig FILE", "Copy the administrator's kubeconfig to this file whenever the node starts."},
    {"--write-kubeconfig-group GROUP", "Group of that copy, by name or number."},
    {"--write-kubeconfig-name NAME",
     "Name of the cluster, user and context in the kubeconfig (default katena)."},
    {"--kube-apiserver-arg NAME=VALUE",
     "Set a flag of kube-apiserver, such as oidc-issuer-url or audit-log-path. Can be repeated."},

    HELP_GROUP("Network options"),
    {"--node-external-ip ADDRESS[,ADDRESS]",
     "External IP address of the node, such as the public address of a NAT router."},
    {"--vip ADDRESS[,ADDRESS]",
     "Virtual IP of the cluster: an unused address of the nodes' subnet, or one of each IP family. One live "
     "node holds it, and serves the API and Ingresses there."},
    {"--load-balancer-pool [NAME=]RANGE",
     "Unused addresses of the nodes' subnet, as FIRST-LAST or a CIDR, from which each Service of type "
     "LoadBalancer gets one. Can be repeated."},
    {"--flannel-backend NAME",
     "With wireguard-native, pod traffic between nodes is encrypted. Set it on all servers."},
    {"--flannel-iface NAME", "Network interface whose address is the default for --node-ip."},
    {"--cluster-cidr CIDR[,CIDR]",
     "IP range for pods (default 10.42.0.0/16, or the range of the existing cluster)."},
    {"--service-cidr CIDR[,CIDR]",
     "IP range for Services (default 10.43.0.0/16, or the range of the existing cluster)."},
    {"--service-node-port-range FIRST-LAST",
     "Range of node ports (default 30000-32767, or the range that the node had or received when it joined). "
     "To change it, set it on all nodes."},
    {"--cluster-domain DOMAIN",
     "DNS domain of a new cluster (default cluster.local, or the domain of the existing cluster)."},
    {"--cluster-dns ADDRESS[,ADDRESS...]",
     "IP address of the DNS server for pods (default: the tenth of the Service network). In that network, "
     "the built-in server answers at it unless a Service does."},
    {"--resolv-conf FILE",
     "Resolver configuration for pods and the cluster DNS (default: that of the host)."},
    {"--ingress-exclusive-hosts", "Reserve each host name for the namespace whose Ingress used it first."},

    HELP_GROUP("Kubelet options"),
    {"--node-label KEY=VALUE", "Label that the node gets once, also an existing node. Can be repeated."},
    {"--node-taint KEY[=VALUE]:EFFECT",
     "Taint that the node gets once, also an existing node. Can be repeated."},
    {"--hardware-labels", "Label the Node with its hardware, as Node Feature Discovery does."},
    {"--default-local-storage-path DIR", "Directory for new local-path volumes (default: storage in the data "
                                         "directory). Existing and replicated volumes stay where they are."},
    {"--kubelet-arg NAME=VALUE",
     "Set a flag of the kubelet, such as max-pods, or config for a KubeletConfiguration. Can be repeated."},
    {"--eviction-hard LIST",
     "Thresholds for node-pressure eviction, such as memory.available<200Mi,nodefs.available<2%."},
    {"--shutdown-grace-period DURATION",
     "Time that pods get to terminate in a graceful shutdown of the host (default 75s)."},
    {"--allowed-unsafe-sysctls LIST",
     "Unsafe sysctls that pods may set, such as net.core.somaxconn,kernel.msg*."},
    {"--protect-kernel-defaults",
     "Do not change kernel parameters such as kernel.panic and vm.overcommit_memory."},
    {"--checkpoint-limit SIZE",
     "Disk space on this node for the Work checkpoints of one namespace (default: 10% of the disk)."},
    {"--kubelet-port PORT",
     "Port of the kubelet API (default 10250; 0: none). If it is taken, the node runs without it."},
    {"--kubelet-root-dir DIR",
     "Directory in which CSI drivers and device plugins register (default: /var/lib/kubelet; with a "
     "non-default data directory, its subdirectory kubelet)."},
    {"--host-log-dir DIR", "Directory in which log shippers find pods/ and containers/, or none (default: "
                           "/var/log; with a non-default data directory, none)."},

    HELP_GROUP("Container runtime options"),
    {"--private-registry FILE", "Mirrors, rewrites, logins and TLS settings of registries (default: "
                                "registries.yaml in the directory of the configuration file)."},
    {"--disable-default-registry-endpoint",
     "Never contact a registry itself if that file has mirrors for it."},
    {"--container-runtime-endpoint PATH",
     "Use the container runtime at this CRI socket instead of starting containerd."},
    {"--selinux", "Confine containers with SELinux. Requires an SELinux policy for containers."},

    HELP_GROUP("Backup options"),
    {"--backup-keep DURATION", "How long backups are kept, with a unit, such as 7d (default 30d)."},
    {"--backup-data-every DURATION", "Interval between backups of volumes and images (default 15m)."},
    HELP_BACKUP_ACCESS,

    HELP_GROUP("Alert and log options"),
    {"--alerts URL|ADDRESS", "Alert receiver: a webhook URL or an email address. Can be repeated."},
    {"--alerts-smtp URL",
     "SMTP server for email alerts, as smtp[s]://[USER:PASSWORD@]HOST[:PORT] (default smtp://localhost)."},
    {"--alerts-from ADDRESS",
     "Sender address of email alerts (default: the SMTP user, or else the receiver)."},
    {"--alerts-ignore REASON[,REASON...]", "Do not send alerts with these reasons, such as JobFailed."},
    {"--alerts-after DURATION", "How long a problem must last before an alert is sent (default 1m)."},
    {"--log-format text|json", "Format of the log (default text)."},
    {"--debug", "Enable debug logging."},

    HELP_GROUP("Failover and consensus options"),
    {"--partition-policy Available|Safe|Strict",
     "What each side of a network partition may do (default Safe). Available: every side takes over all "
     "workloads. Safe: only the majority takes over StatefulSets, Jobs, volumes and Leases; this does not "
     "mean at most once, because the old pod keeps running. Strict: a minority also refuses writes, and "
     "stops those pods first. Applies only when the cluster is created."},
    {"--partition-witness IP[:PORT]|gateway|none",
     "Witness host for the policy Safe: exactly half of the nodes count as the majority while they reach it "
     "(default: gateway, the default gateway that all nodes share). Applies only when the cluster is "
     "created."},
    {"--node-monitor-grace-period DURATION",
     "How long a node may be unresponsive before it is marked as unreachable (default 10s)."},
    {"--" NOT_READY_TOLERATION " SECONDS",
     "How long pods stay on a node that is not ready before they are evicted (default 300)."},
    {"--" UNREACHABLE_TOLERATION " SECONDS",
     "How long pods stay on an unreachable node before they are evicted (default 300)."},
    {"--byzantine", "Tolerate Byzantine faults: a block is final with the votes of more than two thirds of "
                    "the nodes, instead of more than half. Applies only when the cluster is created."},
    {"--aggregate-votes",
     "Aggregate votes into one BLS signature when more than 32 nodes vote. Requires binaries that are built "
     "with BLS support. Applies only when the cluster is created."},

    HELP_GROUP("Recovery options"),
    {"--replace NAME", "With --join: replace a lost node, and take over its name, labels and volumes."},
    {"--any-moment",
     "With --join: join even if the cluster and this node's data were restored to different points in time."},
    {"--cluster-reset", "Make this stopped node the only member of its cluster, and exit. Use it for "
                        "disaster recovery after most nodes are permanently lost. All objects are kept; the "
                        "other nodes are removed and must join again."},
    {"--cleanup",
     "Stop the pods of a stopped node, remove its mounts and network configuration from the host, and exit."},
    {0},
};

const struct help server_help = {
    .name = "server",
    .summary = "Run a node: API server, scheduler, controllers and kubelet",
    .description =
        "Run a node: the API server, the scheduler, the controllers, and a kubelet with its own containerd.",
    .usage = HELP_LIST({"[OPTION...]", NULL}),
    .options = options,
    .notes = "Options can also be set in the configuration file, as `node-name: barn`, or in the "
             "environment, as KATENA_NODE_NAME=barn.",
};
