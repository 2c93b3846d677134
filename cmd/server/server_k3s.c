/* See server_k3s.h. docs/reference/k3s-options.md is generated from these tables. */
#include "server_k3s.h"

#include "component_flags.h"
#include "settings.h"

#include "base/mem.h"
#include "codec/json.h"

#include <stdio.h>
#include <string.h>

enum verdict { WORKS, ACCEPTED, REFUSED };

/* Of the rules for an option, the first that matches the value counts. A flag that is false has no effect. */
struct rule {
    const char *name;
    enum verdict verdict;
    bool is_flag;
    const char *note;
    const char *value;    /* NULL: any */
    const char *becomes;  /* katena's option, which gets the value */
    const char *disables; /* a built-in component */
};

/* clang-format off */
#define SAME(option) {.name = option}
#define FLAG .is_flag = true
#define NO_DATASTORE "the datastore is built in and replicated to every node; remove the option"
#define NO_CLOUD "there is no cloud controller manager; remove the option"
#define NO_PROVIDERS "there are no credential provider plugins; use imagePullSecrets"
#define NO_VPN "set up the VPN on the host, and name its interface with flannel-iface"
#define NO_FLANNEL "the pod network is built in; for another one, use `disable: network` and install a CNI plugin"
#define USE_BACKUP "backups are continuous; use `backup: DIR` or `backup: s3://BUCKET/PREFIX`, and backup-key"
#define USE_KEEP "backups are kept for a time, not by count; use backup-keep with a unit, such as 30d"
#define COMPONENT(option) {option, WORKS, .note = "each flag is judged by itself"}

static const struct rule rules[] = {
    SAME("config"), SAME("debug"), SAME("data-dir"), SAME("bind-address"), SAME("https-listen-port"),
    SAME("advertise-address"), SAME("tls-san"), SAME("cluster-cidr"), SAME("service-cidr"), SAME("cluster-dns"),
    SAME("write-kubeconfig"), SAME("write-kubeconfig-mode"), SAME("write-kubeconfig-group"),
    SAME("write-kubeconfig-name"), SAME("node-name"), SAME("node-ip"),
    SAME("node-external-ip"), SAME("flannel-iface"), SAME("container-runtime-endpoint"), SAME("selinux"),
    SAME("protect-kernel-defaults"),
    SAME("node-taint"), SAME("default-local-storage-path"), SAME("cluster-domain"),
    SAME("service-node-port-range"), SAME("resolv-conf"), SAME("private-registry"),
    SAME("disable-default-registry-endpoint"),

    /* Joining */
    {"cluster-reset", WORKS, .note = "only on the command line, since a file or a variable would repeat it at each start"},
    {"token", WORKS, .note = "a secret of your choice, also as K10HASH::server:SECRET. Without server it begins a cluster"},
    {"token-file", WORKS, .note = "as token"},
    {"server", WORKS, .note = "the same as join", .becomes = "join"},
    {"cluster-init", ACCEPTED, .note = "every cluster can take more nodes", FLAG},
    {"agent-token", WORKS, .note = "a secret of your choice, also as K10HASH::node:SECRET"},
    {"agent-token-file", WORKS, .note = "as agent-token"},
    {"node-label", WORKS, .note = "on an agent, only with the server token or a token that has these labels"},
    {"lb-server-port", REFUSED, .note = "nodes need no load balancer to reach each other; their port is peer-port"},

    /* Components */
    {"disable", WORKS, .note = "for this node only: set it on the agents too"},
    {"disable-agent", WORKS, .note = "the same as control-plane-only", FLAG, .becomes = "control-plane-only"},
    {"disable-network-policy", WORKS, .note = "adds policy to disable, which agents need too", FLAG, .disables = "policy"},
    {"disable-helm-controller", WORKS, .note = "adds helm to disable", FLAG, .disables = "helm"},
    {"disable-cloud-controller", ACCEPTED, .note = "there is no cloud controller manager", FLAG},
    {"disable-kube-proxy", WORKS, .note = "adds service-proxy to disable, which agents need too", FLAG, .disables = "service-proxy"},
    {"disable-scheduler", WORKS, .note = "adds scheduler to disable", FLAG, .disables = "scheduler"},
    {"disable-apiserver", REFUSED, .note = "every node needs its own API server; for a node without pods, use control-plane-only", FLAG},
    {"disable-controller-manager", REFUSED, .note = "every node needs the controllers to keep working in a partition; remove the option", FLAG},
    {"disable-etcd", REFUSED, .note = "every node keeps a replica of the datastore, from which it serves the API; remove the option", FLAG},
    COMPONENT("kube-apiserver-arg"), COMPONENT("kubelet-arg"), COMPONENT("kube-controller-manager-arg"),
    COMPONENT("kube-controller-arg"), COMPONENT("kube-scheduler-arg"), COMPONENT("kube-proxy-arg"),
    {"kube-cloud-controller-manager-arg", REFUSED, .note = NO_CLOUD},
    {"kube-cloud-controller-arg", REFUSED, .note = NO_CLOUD},
    {"helm-job-image", ACCEPTED, .note = "HelmCharts are installed without Jobs"},
    {"helm-controller-arg", REFUSED, .note = "the Helm controller takes no arguments; remove the option"},
    {"servicelb-namespace", ACCEPTED, .note = "the load balancer needs no pods"},

    /* The API server and networking */
    {"advertise-port", REFUSED, .note = "the API server advertises the port that it listens on; use https-listen-port"},
    {"tls-san-security", ACCEPTED, .note = "clients cannot add names to the certificate", FLAG, .value = "true"},
    {"tls-san-security", REFUSED, .note = "list the names of the certificate in tls-san", FLAG, .value = "false"},
    {"secrets-encryption", ACCEPTED, .note = "Secrets are always encrypted at rest", FLAG},
    {"secrets-encryption-provider", REFUSED, .note = "Secrets are always encrypted with XChaCha20-Poly1305; remove the option"},
    {"egress-selector-mode", ACCEPTED, .note = "agents are always reached through their own connections"},
    {"flannel-backend", WORKS, .note = "wireguard-native encrypts pod traffic; none adds network to disable, which agents need too; vxlan and host-gw are the default, which routes directly where that works"},
    {"flannel-ipv6-masq", ACCEPTED, .note = "traffic that leaves the cluster is masqueraded in both families", FLAG},
    {"flannel-external-ip", REFUSED, .note = "set peer-address to the address at which other nodes reach this one", FLAG},
    {"flannel-conf", REFUSED, .note = NO_FLANNEL},
    {"flannel-cni-conf", REFUSED, .note = NO_FLANNEL},
    {"vpn-auth", REFUSED, .note = NO_VPN},
    {"vpn-auth-file", REFUSED, .note = NO_VPN},

    /* The node and its runtime */
    {"with-node-id", REFUSED, .note = "give each node its own node-name", FLAG},
    {"node-internal-dns", REFUSED, .note = "use node-ip, and tls-san for a name in the certificate"},
    {"node-external-dns", REFUSED, .note = "use node-external-ip, and tls-san for a name in the certificate"},
    {"docker", REFUSED, .note = "run cri-dockerd yourself, and set container-runtime-endpoint", FLAG},
    {"default-runtime", REFUSED, .note = "give pods a runtimeClassName"},
    {"image-service-endpoint", REFUSED, .note = "images are pulled through container-runtime-endpoint"},
    {"snapshotter", REFUSED, .note = "remove the option, or run your own containerd and set container-runtime-endpoint"},
    {"nonroot-devices", REFUSED, .note = "run your own containerd with that setting, and set container-runtime-endpoint", FLAG},
    {"rootless", REFUSED, .note = "pods require root; control-plane-only runs a node without it", FLAG},
    {"prefer-bundled-bin", ACCEPTED, .note = "the service proxy does not use the iptables of the host", FLAG},
    {"pause-image", ACCEPTED, .note = "the node builds its own sandbox image"},
    {"system-default-registry", ACCEPTED, .note = "built-in components need no images"},
    {"embedded-registry", ACCEPTED, .note = "nodes share their images unless image-sharing is disabled", FLAG},
    {"airgap-extra-registry", REFUSED, .note = "tag the images in the archive with all of their names"},
    {"image-credential-provider-bin-dir", REFUSED, .note = NO_PROVIDERS},
    {"image-credential-provider-config", REFUSED, .note = NO_PROVIDERS},

    /* The datastore and its snapshots */
    {"datastore-endpoint", REFUSED, .note = NO_DATASTORE},
    {"datastore-cafile", REFUSED, .note = NO_DATASTORE},
    {"datastore-certfile", REFUSED, .note = NO_DATASTORE},
    {"datastore-keyfile", REFUSED, .note = NO_DATASTORE},
    {"kine-tls", REFUSED, .note = NO_DATASTORE, FLAG},
    {"etcd-arg", REFUSED, .note = NO_DATASTORE},
    {"etcd-expose-metrics", ACCEPTED, .note = "there is no etcd; the metrics of the datastore are at /metrics of the API server", FLAG},
    {"cluster-reset-restore-path", REFUSED, .note = "use `katena restore`; snapshots of etcd cannot be read"},
    {"etcd-disable-snapshots", ACCEPTED, .note = "there are no backups unless backup is set", FLAG},
    {"etcd-snapshot-dir", REFUSED, .note = USE_BACKUP},
    {"etcd-snapshot-name", REFUSED, .note = USE_BACKUP},
    {"etcd-snapshot-schedule-cron", REFUSED, .note = USE_BACKUP},
    {"etcd-snapshot-reconcile-interval", REFUSED, .note = USE_BACKUP},
    {"etcd-snapshot-restrictions", REFUSED, .note = USE_BACKUP},
    {"etcd-snapshot-compress", REFUSED, .note = USE_BACKUP, FLAG},
    {"etcd-snapshot-retention", REFUSED, .note = USE_KEEP},
    {"etcd-s3", REFUSED, .note = USE_BACKUP, FLAG},
    {"etcd-s3-bucket", REFUSED, .note = USE_BACKUP},
    {"etcd-s3-folder", REFUSED, .note = USE_BACKUP},
    {"etcd-s3-retention", REFUSED, .note = USE_KEEP},
    {"etcd-s3-endpoint", REFUSED, .note = "use backup-s3-endpoint, which takes a URL"},
    {"etcd-s3-endpoint-ca", REFUSED, .note = "use backup-s3-ca"},
    {"etcd-s3-skip-ssl-verify", REFUSED, .note = "put the certificate of the server into backup-s3-ca", FLAG},
    {"etcd-s3-insecure", REFUSED, .note = "begin backup-s3-endpoint with http://", FLAG},
    {"etcd-s3-region", REFUSED, .note = "use backup-s3-region"},
    {"etcd-s3-access-key", REFUSED, .note = "use backup-s3-access-key"},
    {"etcd-s3-secret-key", REFUSED, .note = "use backup-s3-secret-key"},
    {"etcd-s3-session-token", REFUSED, .note = "use a permanent key in backup-s3-access-key and backup-s3-secret-key"},
    {"etcd-s3-config-secret", REFUSED, .note = "put the backup-s3 options into the configuration file"},
    {"etcd-s3-bucket-lookup-type", REFUSED, .note = "use backup-s3-endpoint, and remove this option"},
    {"etcd-s3-proxy", REFUSED, .note = "backups have no proxy setting of their own; remove the option"},
    {"etcd-s3-timeout", REFUSED, .note = "the timeouts of backups are fixed; remove the option"},

    /* The log and diagnostics */
    {"v", ACCEPTED, .note = "it is the default", .value = "0"},
    {"v", REFUSED, .note = "use debug"},
    {"vmodule", REFUSED, .note = "use debug"},
    {"log", REFUSED, .note = "the log goes to standard error; redirect that, or read it with journalctl"},
    {"alsologtostderr", ACCEPTED, .note = "the log goes to standard error", FLAG},
    {"supervisor-metrics", ACCEPTED, .note = "the API server always serves /metrics", FLAG},
    {"enable-pprof", REFUSED, .note = "katena is not written in Go; use perf", FLAG},
    {0},
};

static const struct {
    const char *variable, *option;
} variables[] = {
    {"K3S_URL", "server"}, {"K3S_TOKEN", "token"}, {"K3S_TOKEN_FILE", "token-file"},
    {"K3S_AGENT_TOKEN", "agent-token"}, {"K3S_AGENT_TOKEN_FILE", "agent-token-file"},
    {"K3S_CLUSTER_INIT", "cluster-init"}, {"K3S_CLUSTER_RESET", "cluster-reset"}, {"K3S_DEBUG", "debug"},
    {"K3S_KUBECONFIG_OUTPUT", "write-kubeconfig"}, {"K3S_KUBECONFIG_MODE", "write-kubeconfig-mode"},
    {"K3S_KUBECONFIG_GROUP", "write-kubeconfig-group"}, {"K3S_KUBECONFIG_NAME", "write-kubeconfig-name"},
    {"K3S_NODE_NAME", "node-name"}, {"K3S_SELINUX", "selinux"}, {"K3S_RESOLV_CONF", "resolv-conf"},
    {"K3S_LB_SERVER_PORT", "lb-server-port"}, {"K3S_SYSTEM_DEFAULT_REGISTRY", "system-default-registry"},
    {"K3S_VPN_AUTH", "vpn-auth"}, {"K3S_VPN_AUTH_FILE", "vpn-auth-file"},
    {"K3S_DATASTORE_ENDPOINT", "datastore-endpoint"}, {"K3S_DATASTORE_CAFILE", "datastore-cafile"},
    {"K3S_DATASTORE_CERTFILE", "datastore-certfile"}, {"K3S_DATASTORE_KEYFILE", "datastore-keyfile"},
};

static const struct {
    const char *name, *advice;
} commands[] = {
    {"etcd-snapshot", "use `katena backup` and `katena restore`"},
    {"secrets-encrypt", "Secrets are always encrypted; `katena node rotate-sealing-key` rotates the key"},
    {"certificate", "nodes renew their certificates by themselves"},
    {"check-config", "use `katena check`"},
};
/* clang-format on */

/* ---- options ---- */

static bool matches(const struct rule *rule, const char *text)
{
    if (!rule->value)
        return true;
    if (rule->is_flag)
        return settings_means(text, settings_means(rule->value, true));
    return !strcmp(rule->value, text);
}

/* text NULL: the first rule of the option. */
static const struct rule *rule_for(const char *name, const char *text)
{
    for (const struct rule *rule = rules; rule->name; rule++)
        if (!strcmp(rule->name, name) && (!text || matches(rule, text)))
            return rule;
    return NULL;
}

bool k3s_has_option(const char *name, bool *is_flag)
{
    const struct rule *rule = rule_for(name, NULL);
    *is_flag = rule && rule->is_flag;
    return rule;
}

const char *k3s_option_at(size_t index)
{
    return rules[index].name;
}

const char *k3s_option_of_letter(char letter)
{
    static const char letters[] = "cdiostv";
    static const char *const names[] = {"config", "data-dir", "node-ip", "write-kubeconfig",
                                        "server", "token",    "v"};
    const char *found = letter ? strchr(letters, letter) : NULL;
    return found ? names[found - letters] : NULL;
}

void k3s_read_variables(json_t *settings)
{
    for (size_t i = 0; i < sizeof(variables) / sizeof(*variables); i++) {
        const char *text = getenv(variables[i].variable);
        mem_auto char *where = mem_printf("$%s", variables[i].variable);
        if (text && *text)
            settings_add(settings, variables[i].option, text, where);
    }
}

static bool is_malformed_flag(const struct rule *rule, const char *text)
{
    return rule->is_flag && !settings_means(text, true) && !settings_means(text, false);
}

/* implied collects the values that the option gives to others. */
static void translate_option(json_t *out, json_t *implied, const char *name, json_t *values)
{
    json_t *setting;
    size_t i;
    json_array_foreach(values, i, setting)
    {
        const char *text = json_str_or_empty(setting, "value");
        const struct rule *rule = rule_for(name, text);
        bool is_off = rule && rule->is_flag && !rule->value && settings_means(text, false);
        if (!rule || is_malformed_flag(rule, text) || (rule->verdict == REFUSED && !is_off))
            json_array_append(json_array_ensure(out, name), setting);
        else if (rule->disables && !is_off)
            settings_add(implied, "disable", rule->disables, json_str(setting, "where"));
    }
}

json_t *k3s_translate(json_t *settings)
{
    json_auto_t *implied = json_object();
    json_t *out = json_object(), *values;
    const char *name;
    json_object_foreach(settings, name, values)
    {
        const struct rule *rule =
            server_option_find(name) || component_flags_are_in(name) ? NULL : rule_for(name, NULL);
        if (!rule || rule->becomes) /* settings are in the order of their sources, so the last one counts */
            json_object_set_new(out, rule ? rule->becomes : name, json_copy(values));
        else
            translate_option(out, implied, name, values);
    }
    json_object_foreach(implied, name, values) json_array_extend(json_array_ensure(out, name), values);
    return out;
}

const char *k3s_refusal(const char *name, const char *text)
{
    const struct rule *rule = rule_for(name, text) ?: rule_for(name, NULL);
    if (!rule)
        return NULL;
    return is_malformed_flag(rule, text) ? "it takes true or false" : rule->note;
}

const char *k3s_command_advice(const char *name)
{
    for (size_t i = 0; i < sizeof(commands) / sizeof(*commands); i++)
        if (!strcmp(commands[i].name, name))
            return commands[i].advice;
    return NULL;
}

/* ---- the reference ---- */

static const char *variable_of(const char *option)
{
    for (size_t i = 0; i < sizeof(variables) / sizeof(*variables); i++)
        if (!strcmp(variables[i].option, option))
            return variables[i].variable;
    return "";
}

void k3s_print_rules(void)
{
    static const char *const verdicts[] = {"works", "accepted", "refused"};
    for (const struct rule *rule = rules; rule->name; rule++) {
        bool own = server_option_find(rule->name);
        if (own && rule != rule_for(rule->name, NULL))
            continue;
        printf("%s\t%s\t%s\t%s\t%s\n", rule->name, rule->value && !own ? rule->value : "",
               variable_of(rule->name), verdicts[own ? WORKS : rule->verdict],
               rule->note && (!own || rule->verdict == WORKS) ? rule->note : "");
    }
}
