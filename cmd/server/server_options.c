/* The table of katena server's options, and their parsers. See server_options.h. */
#include "server_options.h"

#include "commands.h"
#include "component_flags.h"
#include "server_k3s.h"
#include "settings.h"

#include "admission/allocate.h"
#include "autoupgrade/release.h"
#include "base/retention.h"
#include "dns/resolver.h"
#include "object/names.h"
#include "base/buf.h"
#include "base/hex.h"
#include "base/ip.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "base/trim.h"
#include "cluster/witness_probe.h"
#include "helpers/address_pool.h"
#include "helpers/cluster_addresses.h"
#include "helpers/partition/partition_rule.h"
#include "kubelet/eviction/pressure_plan.h"
#include "object/quantity.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define TOKEN_FILE_MAX 4096
#define DURATION_MIN_US 1000000

/* ---- parsers for any member of a type ---- */

static int parse_text(const struct option_value *value, struct err *err)
{
    (void)err;
    *(const char **)value->field = value->text;
    return 0;
}

static int parse_flag(const struct option_value *value, struct err *err)
{
    (void)err;
    *(bool *)value->field = true;
    return 0;
}

static int parse_port(const struct option_value *value, struct err *err)
{
    char *end;
    long port = strtol(value->text, &end, 10);
    if (*end || end == value->text || port < 1 || port > UINT16_MAX)
        return err_set(err, ERR_INVALID, "takes a port from 1 to 65535, not \"%s\"", value->text);
    *(int *)value->field = (int)port;
    return 0;
}

static int parse_duration(const struct option_value *value, struct err *err)
{
    int64_t *us = value->field;
    if (timefmt_duration(value->text, us) && *us >= DURATION_MIN_US)
        return 0;
    return err_set(err, ERR_INVALID,
                   "takes a duration of at least one second, such as 40s, 24h or 7d, not \"%s\"",
                   value->text);
}

static int parse_retention(const struct option_value *value, struct err *err)
{
    int rc = parse_duration(value, err);
    if (!rc)
        retention_parse(value->text, value->field);
    return rc;
}

/* The list has space for max items and a NULL. */
static int append(const char **list, size_t max, const char *text, struct err *err)
{
    size_t count = 0;
    while (list[count])
        count++;
    if (count == max)
        return err_set(err, ERR_INVALID, "may be given at most %zu times", max);
    list[count] = text;
    return 0;
}

/* ---- parsers of single options ---- */

static int parse_tls_san(const struct option_value *value, struct err *err)
{
    return append(value->arguments->tls_san, TLS_SAN_MAX, value->text, err);
}

static int parse_vip(const struct option_value *value, struct err *err)
{
    struct ip_pair vips;
    value->node->vips = value->text;
    ip_pair_parse(&vips, value->text);
    for (size_t i = 0; i < vips.count; i++)
        if (!cluster_address_can_float(&vips.items[i]))
            return err_set(err, ERR_INVALID, "takes a unicast address of the nodes' subnet, not \"%s\"",
                           value->text);
    return 0;
}

static int parse_pool(const struct option_value *value, struct err *err)
{
    struct address_range range;
    if (!address_range_parse(&range, value->text))
        return err_set(
            err, ERR_INVALID,
            "takes unicast addresses as FIRST-LAST or as a CIDR, optionally after NAME=, not \"%s\"",
            value->text);
    value->node->pools = value->arguments->pools;
    return append(value->arguments->pools, POOLS_MAX, value->text, err);
}

static int parse_peer_address(const struct option_value *value, struct err *err)
{
    return append(value->arguments->peer_addresses, PEER_ADDRESSES_MAX, value->text, err);
}

static int parse_partition_policy(const struct option_value *value, struct err *err)
{
    enum partition_policy policy;
    value->node->partition_policy = value->text;
    if (partition_policy_parse(&policy, value->text))
        return 0;
    return err_set(err, ERR_INVALID, "takes Available, Safe or Strict, not \"%s\"", value->text);
}

static int parse_partition_witness(const struct option_value *value, struct err *err)
{
    value->node->partition_witness = value->text;
    return witness_check(value->text, err) ? err_wrap(err, "is invalid") : 0;
}

/* The first line that is not blank. */
static int read_token_file(char out[TOKEN_TEXT_SIZE], const struct option_value *value, struct err *err)
{
    char text[TOKEN_FILE_MAX] = "", *rest = text;
    FILE *file = fopen(value->text, "re");
    if (!file)
        return err_set_errno(err, "is unusable: cannot read a token from %s", value->text);
    const char *line = fread(text, 1, sizeof(text) - 1, file) ? trim_next_line(&rest, NULL) : NULL;
    fclose(file);
    if (!line)
        return err_set(err, ERR_IO, "is unusable: cannot read a token from %s: it is empty", value->text);
    snprintf(out, TOKEN_TEXT_SIZE, "%s", line);
    return 0;
}

static int parse_token_file(const struct option_value *value, struct err *err)
{
    int rc = read_token_file(value->arguments->token, value, err);
    if (!rc)
        value->node->token = value->arguments->token;
    return rc;
}

static int parse_agent_token_file(const struct option_value *value, struct err *err)
{
    int rc = read_token_file(value->arguments->agent_token, value, err);
    if (!rc)
        value->node->agent_token = value->arguments->agent_token;
    return rc;
}

static int parse_release_key(const struct option_value *value, struct err *err)
{
    uint8_t key[RELEASE_KEY_SIZE];
    value->node->release_key = value->text;
    if (hex_decode(key, sizeof(key), value->text))
        return 0;
    return err_set(err, ERR_INVALID, "takes the 64 hexadecimal digits that `katena release key` prints");
}

static int parse_cluster_dns(const struct option_value *value, struct err *err)
{
    struct ip address;
    char one[IP_TEXT_MAX];
    value->node->cluster_dns = value->text;
    for (const char *p = value->text; p; p = strchr(p, ',') ? strchr(p, ',') + 1 : NULL) {
        snprintf(one, sizeof(one), "%.*s", (int)strcspn(p, ","), p);
        if (strcspn(p, ",") >= sizeof(one) || !ip_parse(&address, one))
            return err_set(err, ERR_INVALID, "takes IP addresses, such as 10.43.0.10, not \"%s\"",
                           value->text);
    }
    return 0;
}

static int parse_flannel_backend(const struct option_value *value, struct err *err)
{
    value->node->wireguard = !strcmp(value->text, "wireguard-native");
    if (!strcmp(value->text, "none"))
        value->node->disabled |= node_part_named("network");
    else if (!value->node->wireguard && strcmp(value->text, "vxlan") != 0 &&
             strcmp(value->text, "host-gw") != 0)
        return err_set(err, ERR_INVALID, "takes wireguard-native, vxlan, host-gw or none, not \"%s\"",
                       value->text);
    return 0;
}

static int parse_cluster_domain(const struct option_value *value, struct err *err)
{
    struct name_faults faults = {.count = 0};
    value->node->cluster_domain = value->text;
    if (strlen(value->text) <= CLUSTER_DOMAIN_MAX && name_check_dns_subdomain(&faults, value->text))
        return 0;
    return err_set(err, ERR_INVALID, "takes a domain of up to %d characters in lower case, not \"%s\"",
                   CLUSTER_DOMAIN_MAX, value->text);
}

static int parse_port_range(const struct option_value *value, struct err *err)
{
    struct allocate_range range;
    value->node->node_port_range = value->text;
    if (strlen(value->text) <= strlen("65535-65535") && allocate_range_parse(&range, value->text))
        return 0;
    return err_set(err, ERR_INVALID, "takes a range such as 30000-32767, not \"%s\"", value->text);
}

static int parse_resolv_conf(const struct option_value *value, struct err *err)
{
    value->node->resolv_conf = value->text;
    return access(value->text, R_OK) == 0 ? 0
                                          : err_set_errno(err, "is unusable: cannot read %s", value->text);
}

static int parse_storage_path(const struct option_value *value, struct err *err)
{
    value->node->storage_path = value->text;
    if (*value->text == '/' && value->text[1] && !strstr(value->text, "/.."))
        return 0;
    return err_set(err, ERR_INVALID, "takes the absolute path of a directory, not \"%s\"", value->text);
}

static int parse_kubelet_port(const struct option_value *value, struct err *err)
{
    value->node->kubelet_port = 0;
    return strcmp(value->text, "0") != 0 ? parse_port(value, err) : 0;
}

static int parse_host_log_dir(const struct option_value *value, struct err *err)
{
    value->node->host_log_dir = value->text;
    if (!strcmp(value->text, "none") || (*value->text == '/' && value->text[strlen(value->text) - 1] != '/'))
        return 0;
    return err_set(err, ERR_INVALID, "takes an absolute path without a trailing slash, or none");
}

static int parse_plugin_dir(const struct option_value *value, struct err *err)
{
    value->node->plugin_dir = value->text;
    if (*value->text == '/' && value->text[strlen(value->text) - 1] != '/')
        return 0;
    return err_set(err, ERR_INVALID, "takes an absolute path without a trailing slash");
}

static int parse_eviction(const struct option_value *value, struct err *err)
{
    struct pressure_threshold thresholds[PRESSURE_SIGNALS];
    value->node->eviction = value->text;
    return pressure_parse(thresholds, value->text, err) ? err_wrap(err, "is invalid") : 0;
}

static int parse_checkpoint_limit(const struct option_value *value, struct err *err)
{
    if (quantity_value(value->text, &value->node->checkpoint_limit) && value->node->checkpoint_limit > 0)
        return 0;
    return err_set(err, ERR_INVALID, "takes a size above 0, such as 2Gi, not \"%s\"", value->text);
}

static int parse_toleration(const struct option_value *value, struct err *err)
{
    if (toleration_seconds(value->text) < 0)
        return err_set(err, ERR_INVALID, "takes a number of seconds, such as 60, not \"%s\"", value->text);
    return parse_text(value, err);
}

static int parse_alerts(const struct option_value *value, struct err *err)
{
    return alert_options_take(&value->node->alerts, value->name, value->text, err);
}

static int parse_log_format(const struct option_value *value, struct err *err)
{
    if (log_set_format(value->text))
        return 0;
    return err_set(err, ERR_INVALID, "takes text or json, not \"%s\"", value->text);
}

static int parse_debug(const struct option_value *value, struct err *err)
{
    (void)value;
    (void)err;
    log_set_level(LOG_LEVEL_DEBUG);
    return 0;
}

/* ---- the table ---- */

/* clang-format off */
/* A member of struct server_arguments. It does not compile unless the member has this type. */
#define FIELD(type, member) \
    .offset = _Generic(((struct server_arguments *)0)->member, type: offsetof(struct server_arguments, member))
#define TEXT(member) parse_text, FIELD(const char *, member)
#define PATH(member) TEXT(member), .shape = SHAPE_PATH, .syntax = &syntax_path
#define FLAG(member) parse_flag, FIELD(bool, member), .shape = SHAPE_FLAG
#define PORT(member) parse_port, FIELD(int, member)
#define DURATION(member) parse_duration, FIELD(int64_t, member)
#define PUBLIC .traits = OPTION_PUBLIC
#define LASTING .traits = (OPTION_PUBLIC | OPTION_LASTING)
#define COMMAND_LINE .traits = OPTION_COMMAND_LINE

const struct server_option server_options[] = {
    {"config", COMMAND_LINE},
    {"data-dir", PATH(node.data_dir), LASTING},
    {"node-name", TEXT(node.name), .syntax = &syntax_name, LASTING},
    {"disable", .shape = SHAPE_REPEATED, PUBLIC}, /* server_take_disabled reads it */
    {"agent", FLAG(node.agent), LASTING},
    {"control-plane-only", FLAG(node.control_plane_only), PUBLIC},

    /* The API server */
    {"bind-address", TEXT(node.bind_address), .syntax = &syntax_socket_address, PUBLIC},
    {"https-listen-port", PORT(node.port), PUBLIC},
    {"advertise-address", TEXT(node.advertise_address), .syntax = &syntax_address, PUBLIC},
    {"tls-san", parse_tls_san, .shape = SHAPE_REPEATED, .syntax = &syntax_certificate_name, PUBLIC},
    {"tls-cert-file", PATH(node.tls_cert_file)},
    {"tls-private-key-file", PATH(node.tls_key_file)},
    {"kube-apiserver-arg", .shape = SHAPE_ARGUMENTS},
    {"write-kubeconfig", PATH(kubeconfig.path), PUBLIC},
    {"write-kubeconfig-mode", server_parse_kubeconfig_mode, PUBLIC},
    {"write-kubeconfig-group", server_parse_kubeconfig_group, PUBLIC},
    {"write-kubeconfig-name", TEXT(node.kubeconfig_name), .syntax = &syntax_kubeconfig_name, PUBLIC},

    /* Networking */
    {"node-ip", TEXT(node.node_ips), .shape = SHAPE_PAIR, .syntax = &syntax_address_pair, PUBLIC},
    {"node-external-ip", TEXT(node.external_ips), .shape = SHAPE_PAIR, .syntax = &syntax_address_pair, PUBLIC},
    {"vip", parse_vip, .shape = SHAPE_PAIR, .syntax = &syntax_address_pair, PUBLIC},
    {ADDRESS_POOL_OPTION, parse_pool, .shape = SHAPE_REPEATED, PUBLIC},
    {"flannel-iface", TEXT(interface), .syntax = &syntax_name, PUBLIC},
    {"flannel-backend", parse_flannel_backend, PUBLIC},
    {"cluster-cidr", TEXT(node.cluster_cidr), .shape = SHAPE_PAIR, .syntax = &syntax_pod_networks, LASTING},
    {"service-cidr", TEXT(node.service_cidr), .shape = SHAPE_PAIR, .syntax = &syntax_service_networks, LASTING},
    {"cluster-domain", parse_cluster_domain, LASTING},
    {"service-node-port-range", parse_port_range, PUBLIC},
    {"resolv-conf", parse_resolv_conf, .shape = SHAPE_PATH, PUBLIC},
    {"cluster-dns", parse_cluster_dns, .shape = SHAPE_ADDING, PUBLIC},
    {"ingress-exclusive-hosts", FLAG(node.ingress_exclusive_hosts)},

    /* The kubelet */
    {"default-local-storage-path", parse_storage_path, .shape = SHAPE_PATH, PUBLIC},
    {"node-label", server_parse_node_labels, FIELD(const char *, node.registration.labels), .shape = SHAPE_ADDING, PUBLIC},
    {"node-taint", server_parse_node_taints, FIELD(const char *, node.registration.taints), .shape = SHAPE_ADDING, PUBLIC},
    {"hardware-labels", FLAG(node.hardware_labels), PUBLIC},
    {"kubelet-arg", .shape = SHAPE_ARGUMENTS},
    {"allowed-unsafe-sysctls", TEXT(node.unsafe_sysctls), .shape = SHAPE_LIST, .syntax = &syntax_sysctl, PUBLIC},
    {"protect-kernel-defaults", FLAG(protect_kernel_defaults)},
    {"eviction-hard", parse_eviction, .shape = SHAPE_LIST, PUBLIC},
    {"checkpoint-limit", .parse = parse_checkpoint_limit},
    {"kubelet-root-dir", parse_plugin_dir, .shape = SHAPE_PATH, PUBLIC},
    {"kubelet-port", parse_kubelet_port, .offset = offsetof(struct server_arguments, node.kubelet_port), PUBLIC},
    {"host-log-dir", parse_host_log_dir, .shape = SHAPE_PATH, PUBLIC},
    {"shutdown-grace-period", DURATION(node.shutdown_grace_us)},

    /* The container runtime */
    {"container-runtime-endpoint", TEXT(node.container_runtime_endpoint), .shape = SHAPE_PATH,
     .syntax = &syntax_socket_path, PUBLIC},
    {"private-registry", TEXT(registries_file), .shape = SHAPE_PATH, .syntax = &syntax_path, PUBLIC},
    {"disable-default-registry-endpoint", FLAG(no_default_endpoint), PUBLIC},
    {"selinux", FLAG(node.selinux), PUBLIC},

    /* Joining */
    {"join", TEXT(node.join), .shape = SHAPE_LIST, .syntax = &syntax_servers, PUBLIC},
    {"token", TEXT(node.token)},
    {"token-file", parse_token_file, .shape = SHAPE_PATH, .syntax = &syntax_path},
    {"agent-token", TEXT(node.agent_token)},
    {"agent-token-file", parse_agent_token_file, .shape = SHAPE_PATH, .syntax = &syntax_path},
    {"replace", TEXT(replaced), PUBLIC},
    {"any-moment", FLAG(node.any_moment)},
    {"peer-port", PORT(node.peer_port), PUBLIC},
    {"peer-address", parse_peer_address, .shape = SHAPE_REPEATED, .syntax = &syntax_host_and_port, PUBLIC},

    /* Consensus, partitions and lost nodes */
    {"retention", parse_retention, FIELD(int64_t, node.retention_us), PUBLIC},
    {"byzantine", FLAG(node.byzantine), PUBLIC},
    {"aggregate-votes", FLAG(node.aggregates), PUBLIC},
    {"partition-policy", parse_partition_policy, PUBLIC},
    {"partition-witness", parse_partition_witness, PUBLIC},
    {"node-monitor-grace-period", DURATION(node.node_monitor_grace_us), PUBLIC},
    {NOT_READY_TOLERATION, parse_toleration, FIELD(const char *, node.tolerations.not_ready), PUBLIC},
    {UNREACHABLE_TOLERATION, parse_toleration, FIELD(const char *, node.tolerations.unreachable), PUBLIC},

    /* Backups: server_take_backup reads these */
    {"backup", .shape = SHAPE_PATH},
    {"backup-key", .shape = SHAPE_WORD},
    {"backup-keep", .shape = SHAPE_WORD},
    {"backup-data-every", .shape = SHAPE_WORD},
    {"backup-s3-endpoint", .shape = SHAPE_WORD},
    {"backup-s3-region", .shape = SHAPE_WORD},
    {"backup-s3-access-key", .shape = SHAPE_WORD},
    {"backup-s3-secret-key", .shape = SHAPE_WORD},
    {"backup-s3-ca", .shape = SHAPE_PATH, .syntax = &syntax_path},

    /* Upgrades, alerts and the log */
    {"release-key", .parse = parse_release_key},
    {"alerts", parse_alerts, .shape = SHAPE_RECEIVERS},
    {"alerts-smtp", .parse = parse_alerts},
    {"alerts-from", .parse = parse_alerts},
    {"alerts-after", parse_alerts, PUBLIC},
    {"alerts-ignore", parse_alerts, .shape = SHAPE_ADDING, PUBLIC},
    {"log-format", parse_log_format, PUBLIC},
    {"debug", parse_debug, .shape = SHAPE_FLAG, PUBLIC},

    /* Instead of running a node */
    {"cluster-reset", FLAG(cluster_reset), COMMAND_LINE},
    {"cleanup", FLAG(cleanup), COMMAND_LINE},
    {"help", .shape = SHAPE_FLAG, COMMAND_LINE},
    {0},
};
/* clang-format on */

const struct server_option *server_option_find(const char *name)
{
    for (const struct server_option *option = server_options; option->name; option++)
        if (!strcmp(option->name, name))
            return option;
    return NULL;
}

int server_parse_as(const char *name, const struct option_value *value, const char *text, struct err *err)
{
    const struct server_option *option = server_option_find(name);
    const struct option_value same = {value->arguments, value->node, option->name, text,
                                      (char *)value->arguments + option->offset};
    if (option->shape == SHAPE_FLAG && !settings_means(text, true))
        return settings_means(text, false) ? 0 : err_set(err, ERR_INVALID, "takes true or false");
    return server_form_check(option, text, err) ?: option->parse(&same, err);
}

const char *server_keep(struct server_arguments *arguments, char *text)
{
    json_t *kept = json_string_nocheck(text);
    free(text);
    json_array_append_new(arguments->texts, kept);
    return json_string_value(kept);
}

int cmd_server_options(int argc, char **argv)
{
    if (argc > 1 && !strcmp(argv[1], "k3s")) {
        k3s_print_rules();
        return 0;
    }
    if (argc > 1 && !strcmp(argv[1], "components")) {
        component_flags_print();
        return 0;
    }
    for (const struct server_option *option = server_options; option->name; option++)
        puts(option->name);
    return 0;
}
