/* katena server: runs a node until SIGINT or SIGTERM, or until another program takes over. */
#include "commands.h"
#include "output.h"
#include "kubelet/eviction/pressure_plan.h"
#include "quarantine/quarantine.h"
#include "server.h"
#include "settings.h"

#include "autoupgrade/binaries.h"
#include "autoupgrade/release.h"
#include "base/child.h"
#include "base/deferred.h"
#include "base/err.h"
#include "base/hex.h"
#include "base/ip.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/mem_tune.h"
#include "base/timefmt.h"
#include "base/trim.h"
#include "cluster/witness_probe.h"
#include "helpers/partition/partition_rule.h"
#include "node/host_tuning.h"
#include "node/node.h"
#include "object/quantity.h"
#include "pki/join_token.h"
#include "pki/own_cert.h"

#include <errno.h>
#include <getopt.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TLS_SAN_MAX 32
#define PEER_ADDRESSES_MAX 8
#define TOKEN_TEXT_MAX 256
#define TOKEN_FILE_MAX 4096
/* Of a node that was removed from its cluster: there is no use in starting it again. */
#define REMOVED_STATUS 3
#define RETENTION_MIN_US 1000000
#define GRACE_MIN_US 1000000

enum {
    OPT_DATA_DIR = 256,
    OPT_CONFIG,
    OPT_BIND_ADDRESS,
    OPT_PORT,
    OPT_ADVERTISE_ADDRESS,
    OPT_NODE_IP,
    OPT_NODE_EXTERNAL_IP,
    OPT_NODE_NAME,
    OPT_TLS_SAN,
    OPT_TLS_CERT,
    OPT_TLS_KEY,
    OPT_API_ARG,
    OPT_KUBECONFIG,
    OPT_CLUSTER_CIDR,
    OPT_SERVICE_CIDR,
    OPT_CLUSTER_DNS,
    OPT_DISABLE,
    OPT_RUNTIME_ENDPOINT,
    OPT_SYSCTLS,
    OPT_SELINUX,
    OPT_EXCLUSIVE_HOSTS,
    OPT_PROTECT_KERNEL,
    OPT_EVICTION,
    OPT_CHECKPOINT_LIMIT,
    OPT_PLUGIN_DIR,
    OPT_CONTROL_PLANE_ONLY,
    OPT_JOIN,
    OPT_TOKEN,
    OPT_TOKEN_FILE,
    OPT_REPLACE,
    OPT_ANY_MOMENT,
    OPT_PEER_PORT,
    OPT_PEER_ADDRESS,
    OPT_RETENTION,
    OPT_RELEASE_KEY,
    OPT_BACKUP,
    OPT_GRACE,
    OPT_NOT_READY_TOLERATION,
    OPT_UNREACHABLE_TOLERATION,
    OPT_SHUTDOWN_GRACE,
    OPT_PARTITION_POLICY,
    OPT_PARTITION_WITNESS,
    OPT_BYZANTINE,
    OPT_AGGREGATE_VOTES,
    OPT_CLUSTER_RESET,
    OPT_CLEANUP,
    OPT_ALERTS,
    OPT_ALERTS_SMTP,
    OPT_ALERTS_AFTER,
    OPT_ALERTS_FROM,
    OPT_ALERTS_IGNORE,
    OPT_LOG_FORMAT,
    OPT_DEBUG,
    OPT_HELP,
};

#define BACKUP_OPTION(name, member) {name, required_argument, NULL, OPT_BACKUP},
static const struct option long_options[] = {
    {"config", required_argument, NULL, OPT_CONFIG},
    {"data-dir", required_argument, NULL, OPT_DATA_DIR},
    {"bind-address", required_argument, NULL, OPT_BIND_ADDRESS},
    {"https-listen-port", required_argument, NULL, OPT_PORT},
    {"advertise-address", required_argument, NULL, OPT_ADVERTISE_ADDRESS},
    {"node-ip", required_argument, NULL, OPT_NODE_IP},
    {"node-external-ip", required_argument, NULL, OPT_NODE_EXTERNAL_IP},
    {"node-name", required_argument, NULL, OPT_NODE_NAME},
    {"tls-san", required_argument, NULL, OPT_TLS_SAN},
    {"tls-cert-file", required_argument, NULL, OPT_TLS_CERT},
    {"tls-private-key-file", required_argument, NULL, OPT_TLS_KEY},
    {"kube-apiserver-arg", required_argument, NULL, OPT_API_ARG},
    /* Of options with the same code, getopt takes the first for an abbreviation: --write-k is the name. */
    {"write-kubeconfig-name", required_argument, NULL, OPT_KUBECONFIG},
    {"write-kubeconfig", required_argument, NULL, OPT_KUBECONFIG},
    {"cluster-cidr", required_argument, NULL, OPT_CLUSTER_CIDR},
    {"service-cidr", required_argument, NULL, OPT_SERVICE_CIDR},
    {"cluster-dns", required_argument, NULL, OPT_CLUSTER_DNS},
    {"disable", required_argument, NULL, OPT_DISABLE},
    {"container-runtime-endpoint", required_argument, NULL, OPT_RUNTIME_ENDPOINT},
    {"allowed-unsafe-sysctls", required_argument, NULL, OPT_SYSCTLS},
    {"selinux", no_argument, NULL, OPT_SELINUX},
    {"ingress-exclusive-hosts", no_argument, NULL, OPT_EXCLUSIVE_HOSTS},
    {"protect-kernel-defaults", no_argument, NULL, OPT_PROTECT_KERNEL},
    {"eviction-hard", required_argument, NULL, OPT_EVICTION},
    {"checkpoint-limit", required_argument, NULL, OPT_CHECKPOINT_LIMIT},
    {"kubelet-root-dir", required_argument, NULL, OPT_PLUGIN_DIR},
    {"control-plane-only", no_argument, NULL, OPT_CONTROL_PLANE_ONLY},
    {"join", required_argument, NULL, OPT_JOIN},
    {"token", required_argument, NULL, OPT_TOKEN},
    {"token-file", required_argument, NULL, OPT_TOKEN_FILE},
    {"replace", required_argument, NULL, OPT_REPLACE},
    {"any-moment", no_argument, NULL, OPT_ANY_MOMENT},
    {"peer-port", required_argument, NULL, OPT_PEER_PORT},
    {"peer-address", required_argument, NULL, OPT_PEER_ADDRESS},
    {"release-key", required_argument, NULL, OPT_RELEASE_KEY},
    {"retention", required_argument, NULL, OPT_RETENTION},
    {"node-monitor-grace-period", required_argument, NULL, OPT_GRACE},
    {NOT_READY_TOLERATION, required_argument, NULL, OPT_NOT_READY_TOLERATION},
    {UNREACHABLE_TOLERATION, required_argument, NULL, OPT_UNREACHABLE_TOLERATION},
    {"shutdown-grace-period", required_argument, NULL, OPT_SHUTDOWN_GRACE},
    {"partition-policy", required_argument, NULL, OPT_PARTITION_POLICY},
    {"partition-witness", required_argument, NULL, OPT_PARTITION_WITNESS},
    {"byzantine", no_argument, NULL, OPT_BYZANTINE},
    {"aggregate-votes", no_argument, NULL, OPT_AGGREGATE_VOTES},
    {"cluster-reset", no_argument, NULL, OPT_CLUSTER_RESET},
    {"cleanup", no_argument, NULL, OPT_CLEANUP},
    {"alerts", required_argument, NULL, OPT_ALERTS},
    {"alerts-smtp", required_argument, NULL, OPT_ALERTS_SMTP},
    {"alerts-after", required_argument, NULL, OPT_ALERTS_AFTER},
    {"alerts-from", required_argument, NULL, OPT_ALERTS_FROM},
    {"alerts-ignore", required_argument, NULL, OPT_ALERTS_IGNORE},
    {"log-format", required_argument, NULL, OPT_LOG_FORMAT},
    {"debug", no_argument, NULL, OPT_DEBUG},
    {"help", no_argument, NULL, OPT_HELP},
    BACKUP_OPTIONS(BACKUP_OPTION){NULL, 0, NULL, 0},
};

struct arguments {
    int argc;
    char **argv;
    json_t *settings; /* has the texts of all that follows */
    struct node_options node;
    const char *tls_san[TLS_SAN_MAX + 1];
    size_t tls_san_count;
    const char *peer_addresses[PEER_ADDRESSES_MAX + 1];
    size_t peer_address_count;
    const char *replaced;
    char token[TOKEN_TEXT_MAX];
    bool cleanup, cluster_reset;
    bool protect_kernel_defaults;
};

static int parse_port(int *out, const char *name, const char *text)
{
    char *end;
    long port = strtol(text, &end, 10);
    if (*end || end == text || port < 1 || port > 65535) {
        output_error("%s takes a port from 1 to 65535, not \"%s\"", name, text);
        return 2;
    }
    *out = (int)port;
    return -1;
}

static int parse_partition_policy(struct node_options *node, const char *text)
{
    enum partition_policy policy;
    node->partition_policy = text;
    if (partition_policy_parse(&policy, text))
        return -1;
    output_error("--partition-policy takes Available, Safe or Strict, not \"%s\"", text);
    return 2;
}

static int parse_partition_witness(struct node_options *node, const char *text)
{
    struct err err;
    node->partition_witness = text;
    if (!witness_check(text, &err))
        return -1;
    output_error("--partition-witness: %s", err.message);
    return 2;
}

/* Adds to a list of options that may be repeated. */
static int add_option(const char **list, size_t *count, size_t max, const char *name, const char *text)
{
    if (*count == max) {
        output_error("%s may be given at most %zu times", name, max);
        return 2;
    }
    list[(*count)++] = text;
    return -1;
}

/* The first line of a file that is not blank. */
static int read_token_file(struct arguments *arguments, const char *path)
{
    char text[TOKEN_FILE_MAX] = "", *rest = text;
    FILE *file = fopen(path, "re");
    const char *line = file && fread(text, 1, sizeof(text) - 1, file) ? trim_next_line(&rest, NULL) : NULL;
    if (file)
        fclose(file);
    if (!line) {
        output_error("cannot read a token from %s: %s", path, file ? "it is empty" : strerror(errno));
        return 1;
    }
    snprintf(arguments->token, sizeof(arguments->token), "%s", line);
    arguments->node.token = arguments->token;
    return -1;
}

static int parse_retention(struct node_options *node, const char *text)
{
    if (timefmt_duration(text, &node->retention_us) && node->retention_us >= RETENTION_MIN_US)
        return -1;
    output_error("--retention takes a duration of at least one second, such as 24h or 7d, not \"%s\"", text);
    return 2;
}

static int parse_release_key(struct node_options *node, const char *text)
{
    uint8_t key[RELEASE_KEY_SIZE];
    node->release_key = text;
    if (hex_decode(key, sizeof(key), text))
        return -1;
    output_error("--release-key takes the 64 hexadecimal digits that `katena release key` prints");
    return 2;
}

static int parse_grace(int64_t *out_us, const char *name, const char *text)
{
    if (timefmt_duration(text, out_us) && *out_us >= GRACE_MIN_US)
        return -1;
    output_error("%s takes a duration of at least one second, such as 40s, not \"%s\"", name, text);
    return 2;
}

static int parse_cluster_dns(struct node_options *node, const char *text)
{
    struct ip address;
    char one[IP_TEXT_MAX];
    node->cluster_dns = text;
    for (const char *p = text; p; p = strchr(p, ',') ? strchr(p, ',') + 1 : NULL) {
        snprintf(one, sizeof(one), "%.*s", (int)strcspn(p, ","), p);
        if (strcspn(p, ",") < sizeof(one) && ip_parse(&address, one))
            continue;
        output_error("--cluster-dns takes IP addresses, such as 10.43.0.10, not \"%s\"", text);
        return 2;
    }
    return -1;
}

/* What --disable takes. */
static const struct {
    const char *name;
    const char *in_k3s;
    enum node_part part;
} parts[] = {
    {"dns", "coredns", NODE_DNS},
    {"ingress", "traefik", NODE_INGRESS},
    {"loadbalancer", "servicelb", NODE_LOAD_BALANCER},
    {"storage", "local-storage", NODE_STORAGE},
    {"metrics", "metrics-server", NODE_METRICS},
    {"network", "flannel", NODE_NETWORK},
    {"policy", "network-policy", NODE_POLICY},
    {"helm", "helm-controller", NODE_HELM},
    {"image-sharing", "embedded-registry", NODE_IMAGE_SHARING},
    {"multicast", "multicast", NODE_MULTICAST},
    {"tunnel", "tunnel", NODE_TUNNEL},
};

static int parse_disable(struct node_options *node, const char *name)
{
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
        if (!strcmp(parts[i].name, name) || !strcmp(parts[i].in_k3s, name)) {
            node->disabled |= parts[i].part;
            return -1;
        }
    }
    fprintf(stderr, "katena: --disable: unknown component \"%s\"; the components are:", name);
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++)
        fprintf(stderr, " %s", parts[i].name);
    fputc('\n', stderr);
    return 2;
}

/* What has to do with other nodes. Returns -1 to go on, else the exit status; -2 for none of these options.
 */
static int parse_network_option(struct arguments *arguments, int option)
{
    struct node_options *node = &arguments->node;
    switch (option) {
    case OPT_NODE_IP:
        node->node_ips = optarg;
        return -1;
    case OPT_NODE_EXTERNAL_IP:
        node->external_ips = optarg;
        return -1;
    case OPT_JOIN:
        node->join = optarg;
        return -1;
    case OPT_TOKEN:
        node->token = optarg;
        return -1;
    case OPT_REPLACE:
        arguments->replaced = optarg;
        return -1;
    case OPT_ANY_MOMENT:
        node->any_moment = true;
        return -1;
    case OPT_TOKEN_FILE:
        return read_token_file(arguments, optarg);
    case OPT_PEER_PORT:
        return parse_port(&node->peer_port, "--peer-port", optarg);
    case OPT_PEER_ADDRESS:
        return add_option(arguments->peer_addresses, &arguments->peer_address_count, PEER_ADDRESSES_MAX,
                          "--peer-address", optarg);
    case OPT_RELEASE_KEY:
        return parse_release_key(node, optarg);
    case OPT_RETENTION:
        return parse_retention(node, optarg);
    case OPT_GRACE:
        return parse_grace(&node->node_monitor_grace_us, "--node-monitor-grace-period", optarg);
    case OPT_NOT_READY_TOLERATION:
        return server_take_toleration(&node->tolerations.not_ready, NOT_READY_TOLERATION, optarg);
    case OPT_UNREACHABLE_TOLERATION:
        return server_take_toleration(&node->tolerations.unreachable, UNREACHABLE_TOLERATION, optarg);
    case OPT_SHUTDOWN_GRACE:
        return parse_grace(&node->shutdown_grace_us, "--shutdown-grace-period", optarg);
    case OPT_TLS_CERT:
        node->tls_cert_file = optarg;
        return -1;
    case OPT_TLS_KEY:
        node->tls_key_file = optarg;
        return -1;
    case OPT_PARTITION_POLICY:
        return parse_partition_policy(node, optarg);
    case OPT_PARTITION_WITNESS:
        return parse_partition_witness(node, optarg);
    case OPT_BYZANTINE:
        node->byzantine = true;
        return -1;
    case OPT_AGGREGATE_VOTES:
        node->aggregates = true;
        return -1;
    default:
        return -2;
    }
}

static bool own_cert_fits(const struct node_options *node)
{
    struct err err;
    if (!node->tls_cert_file != !node->tls_key_file)
        err_set(&err, ERR_INVALID, "--tls-cert-file and --tls-private-key-file must be set together");
    else if (!node->tls_cert_file || !own_cert_check(node->tls_cert_file, node->tls_key_file, &err))
        return true;
    output_error("%s", err.message);
    return false;
}

static int parse_checkpoint_limit(struct node_options *node, const char *text)
{
    if (quantity_value(text, &node->checkpoint_limit) && node->checkpoint_limit > 0)
        return -1;
    output_error("--checkpoint-limit takes a size above 0, such as 2Gi, not \"%s\"", text);
    return 2;
}

static int check_eviction(const char *text)
{
    struct pressure_threshold thresholds[PRESSURE_KINDS];
    struct err err;
    if (!pressure_parse(thresholds, text, &err))
        return -1;
    output_error("--eviction-hard: %s", err.message);
    return 2;
}

/* Returns -1 to go on, else the exit status. */
static int parse_option(struct arguments *arguments, int option)
{
    struct node_options *node = &arguments->node;
    switch (option) {
    case OPT_DATA_DIR:
        node->data_dir = optarg;
        return -1;
    case OPT_BIND_ADDRESS:
        node->bind_address = optarg;
        return -1;
    case OPT_PORT:
        return parse_port(&node->port, "--https-listen-port", optarg);
    case OPT_ADVERTISE_ADDRESS:
        node->advertise_address = optarg;
        return -1;
    case OPT_NODE_NAME:
        node->name = optarg;
        return -1;
    case OPT_API_ARG:
        return server_take_api_arg(&arguments->node, optarg);
    case OPT_TLS_SAN:
        return add_option(arguments->tls_san, &arguments->tls_san_count, TLS_SAN_MAX, "--tls-san", optarg);
    case OPT_CLUSTER_CIDR:
        node->cluster_cidr = optarg;
        return -1;
    case OPT_SERVICE_CIDR:
        node->service_cidr = optarg;
        return -1;
    case OPT_CLUSTER_DNS:
        return parse_cluster_dns(node, optarg);
    case OPT_DISABLE:
        return parse_disable(node, optarg);
    case OPT_RUNTIME_ENDPOINT:
        node->container_runtime_endpoint = optarg;
        return -1;
    case OPT_PLUGIN_DIR:
        node->plugin_dir = optarg;
        if (*optarg == '/' && optarg[strlen(optarg) - 1] != '/')
            return -1;
        output_error("--kubelet-root-dir takes an absolute path without a trailing slash");
        return 2;
    case OPT_EVICTION:
        node->eviction = optarg;
        return check_eviction(optarg);
    case OPT_EXCLUSIVE_HOSTS:
        node->ingress_exclusive_hosts = true;
        return -1;
    case OPT_CHECKPOINT_LIMIT:
        return parse_checkpoint_limit(node, optarg);
    case OPT_SELINUX:
        node->selinux = true;
        return -1;
    case OPT_PROTECT_KERNEL:
        arguments->protect_kernel_defaults = true;
        return -1;
    case OPT_SYSCTLS:
        node->unsafe_sysctls = optarg;
        return -1;
    case OPT_CONTROL_PLANE_ONLY:
        node->control_plane_only = true;
        return -1;
    case OPT_CLUSTER_RESET:
        arguments->cluster_reset = true;
        return -1;
    case OPT_CLEANUP:
        arguments->cleanup = true;
        return -1;
    case OPT_DEBUG:
        log_set_level(LOG_LEVEL_DEBUG);
        return -1;
    case OPT_HELP:
        return help_exit(&server_help, true);
    default: /* --config, which has been read; those of the backup and the kubeconfig, which are read later */
        return -1;
    }
}

static int take_alerts(struct node_options *node, const char *name)
{
    struct err err;
    if (!alert_options_take(&node->alerts, name, optarg, &err))
        return -1;
    output_error("--%s %s", name, err.message);
    return 2;
}

/* Whom the node tells what, and how. Returns as parse_option does. */
static int parse_telling_option(struct arguments *arguments, int option)
{
    switch (option) {
    case OPT_ALERTS:
        return take_alerts(&arguments->node, "alerts");
    case OPT_ALERTS_SMTP:
        return take_alerts(&arguments->node, "alerts-smtp");
    case OPT_ALERTS_AFTER:
        return take_alerts(&arguments->node, "alerts-after");
    case OPT_ALERTS_FROM:
        return take_alerts(&arguments->node, "alerts-from");
    case OPT_ALERTS_IGNORE:
        return take_alerts(&arguments->node, "alerts-ignore");
    case OPT_LOG_FORMAT:
        if (log_set_format(optarg))
            return -1;
        output_error("--log-format takes text or json, not \"%s\"", optarg);
        return 2;
    default:
        return parse_option(arguments, option);
    }
}

static int take_option(void *arguments, int option)
{
    int status = parse_network_option(arguments, option);
    return status == -2 ? parse_telling_option(arguments, option) : status;
}

static void free_arguments(struct arguments *arguments)
{
    json_decref(arguments->settings);
}
#define arguments_auto __attribute__((cleanup(free_arguments)))

static int take_replaced(struct node_options *node, const char *name, struct err *err)
{
    if (!name)
        return 0;
    if (!node->join || (node->name && strcmp(node->name, name) != 0))
        return err_set(err, ERR_INVALID,
                       "--replace requires --join, and cannot be combined with a different --node-name");
    node->name = name;
    node->replaces = true;
    return 0;
}

/* Also on a node that has joined: its start checks the token, and a reload must not end in that. */
static int check_token(const char *text, struct err *err)
{
    struct join_token token;
    int rc = text ? join_token_parse(&token, text, err) : 0;
    explicit_bzero(&token, sizeof(token));
    return rc;
}

static int parse_arguments(struct arguments *arguments, int argc, char **argv)
{
    *arguments =
        (struct arguments){.argc = argc,
                           .argv = argv,
                           .settings = server_settings_read(long_options, argc, argv),
                           .node = {.data_dir = DEFAULT_DATA_DIR, .bind_address = "0.0.0.0", .port = 6443}};
    if (!arguments->settings)
        return 2;
    server_launch(arguments->settings, argc, argv);
    int status = server_settings_take(arguments->settings, long_options, take_option, arguments);
    if (status >= 0)
        return status;
    if (arguments->cluster_reset && (arguments->cleanup || arguments->node.join)) {
        output_error("--cluster-reset and --%s cannot be used together",
                     arguments->cleanup ? "cleanup" : "join");
        return 2;
    }
    /* It would begin a cluster of its own, which no other lets in later. */
    if (arguments->node.token && !arguments->node.join) {
        output_error("a token requires --join: specify a node of the cluster with --join https://HOST:6443");
        return 2;
    }
    struct err err;
    if (check_token(arguments->node.token, &err) ||
        take_replaced(&arguments->node, arguments->replaced, &err) ||
        server_take_backup(&arguments->node.backup, arguments->settings, &err)) {
        output_error("%s", err.message);
        return 2;
    }
    if (!arguments->cleanup && !arguments->cluster_reset && !own_cert_fits(&arguments->node))
        return 2;
    arguments->node.kubeconfig_name = settings_last(arguments->settings, "write-kubeconfig-name");
    arguments->node.tls_san = arguments->tls_san;
    arguments->node.peer_addresses = arguments->peer_addresses;
    return -1;
}

int server_with_options(int argc, char **argv, int (*use)(const struct node_options *options))
{
    arguments_auto struct arguments arguments;
    int status = parse_arguments(&arguments, argc, argv);
    return status >= 0 ? status : use(&arguments.node);
}

static int report(const struct err *err)
{
    output_error("%s", err->message);
    return 1;
}

/* Blocks the signals that end a node in every thread, so that only run_once sees them. */
static void block_signals(sigset_t *ending)
{
    sigemptyset(ending);
    sigaddset(ending, SIGINT);
    sigaddset(ending, SIGTERM);
    sigaddset(ending, SIGUSR2);
    sigaddset(ending, SIGPWR);
    pthread_sigmask(SIG_BLOCK, ending, NULL);
    signal(SIGPIPE, SIG_IGN);
}

/* The node asks for its end in the same way as a user does. */
static void on_ended(void *arg)
{
    (void)arg;
    kill(getpid(), SIGTERM);
}

/* What comes after a node. */
struct ending {
    enum node_outcome outcome;
    enum server_next next; /* another program */
    bool at_once;          /* the same node again, for which requests wait */
    bool with_host;        /* that is switched off */
};

static enum server_next find_next(const struct arguments *arguments)
{
    enum server_next next = server_find_next(arguments->argc, arguments->argv);
    json_auto_t *now = next ? server_settings_read(long_options, arguments->argc, arguments->argv) : NULL;
    next = now ? server_settings_allow(next, arguments->settings, now) : SERVER_NEXT_NONE;
    if (!next)
        binaries_withdraw(arguments->node.data_dir,
                          "does not run on this host, or not with this configuration");
    return next;
}

static struct ending await_end(struct node *node, const struct arguments *arguments, const sigset_t *signals)
{
    for (;;) {
        int caught = node_await(node, signals);
        struct ending end = {.outcome = caught ? node_outcome(node) : NODE_AGAIN, .at_once = !caught};
        if (caught == SIGUSR2 && end.outcome == NODE_RUNS) {
            end.next = find_next(arguments);
            if (end.next == SERVER_NEXT_NONE)
                continue;
        }
        if (end.outcome == NODE_RUNS)
            log_info("server", "%s: stopping", end.next ? "reload requested" : strsignal(caught));
        end.with_host =
            caught == SIGPWR || (caught == SIGTERM && end.outcome == NODE_RUNS && node_host_goes_down());
        return end;
    }
}

/* The cluster runs its pods elsewhere. Those of an earlier start may still be running. */
static int stop_workloads(const struct node_options *options)
{
    struct err err;
    if (node_stop_workloads(options, &err))
        report(&err);
    return REMOVED_STATUS;
}

/* Runs a node to its end. */
static int run_once(struct arguments *arguments, const sigset_t *signals, struct ending *end)
{
    struct node_options *options = &arguments->node;
    struct err err;
    struct node *node = NULL;
    const struct timespec at_once = {0};
    *end = (struct ending){.outcome = NODE_RUNS, .next = SERVER_NEXT_NONE};
    int rc = node_start(&node, options, &err);
    options->listen_fd = options->dns_fd = 0;
    if (rc) {
        if (err.code == ERR_EXPIRED && sigtimedwait(signals, NULL, &at_once) > 0) { /* see on_ended */
            end->outcome = NODE_AGAIN;
            return 0;
        }
        report(&err);
        return err.code == ERR_GONE ? stop_workloads(options) : 1;
    }
    server_copy_kubeconfig(node_kubeconfig(node), settings_last(arguments->settings, "write-kubeconfig"));
    log_info("server", "ready; export KUBECONFIG=%s", node_kubeconfig(node));
    *end = await_end(node, arguments, signals);
    if (end->next == SERVER_NEXT_TAKES_PORT || end->at_once)
        node_stop_for_next(node, options);
    else if (end->with_host || end->outcome == NODE_REMOVED)
        node_shut_down(node);
    else
        node_stop(node);
    return end->outcome == NODE_REMOVED ? stop_workloads(options) : 0;
}

/* A node that has to fetch its chain anew, or to renew its certificates, is stopped and started; its pods do
 * not notice. */
static int run_until_signal(struct arguments *arguments)
{
    struct node_options *options = &arguments->node;
    sigset_t signals;
    struct ending end;
    block_signals(&signals);
    options->ended = on_ended;
    server_inherit(options);
    int status;
    quarantine_open(options->data_dir);
    do
        status = run_once(arguments, &signals, &end);
    while (end.outcome == NODE_AGAIN);
    quarantine_close();
    bool goes_back = status && server_on_trial(options->data_dir);
    return end.next || goes_back ? server_replace(arguments->argc, arguments->argv, options) : status;
}

int cmd_server(int argc, char **argv)
{
    mem_tune();
    child_program();
    arguments_auto struct arguments arguments;
    int status = parse_arguments(&arguments, argc, argv);
    if (status >= 0)
        return status;
    if (arguments.cluster_reset)
        return server_cluster_reset(arguments.node.data_dir);
    struct err err;
    if (arguments.cleanup)
        return node_cleanup(arguments.node.data_dir, &err) ? report(&err) : 0;
    if (!arguments.node.control_plane_only && geteuid() != 0) {
        output_error("running pods requires root. Run as root, or with --control-plane-only.");
        return 1;
    }
    if (deferred_check(deferred_functions, &err))
        return report(&err);
    if (!arguments.node.control_plane_only)
        host_tuning_apply(arguments.protect_kernel_defaults);
    return run_until_signal(&arguments);
}
