/* The command line of katena server. getopt would stop at the first mistake, and would let each new option
 * take an abbreviation away. */
#include "server.h"
#include "server_k3s.h"
#include "server_options.h"
#include "settings.h"

#include "base/mem.h"

#include <string.h>

/* What releases up to 0.5.0 accepted: any prefix of the name that has at least this length. Later options
 * cannot be abbreviated. */
static const struct {
    const char *name;
    size_t shortest;
} abbreviations[] = {
    /* clang-format off */
    {"advertise-address", 2}, {"aggregate-votes", 2}, {"alerts-after", 8}, {"alerts-from", 8},
    {"alerts-ignore", 8}, {"alerts-smtp", 8}, {"allowed-unsafe-sysctls", 3}, {"any-moment", 2},
    {"backup", 2}, {"backup-data-every", 8}, {"backup-keep", 10}, {"backup-key", 7},
    {"backup-s3-access-key", 11}, {"backup-s3-ca", 11}, {"backup-s3-endpoint", 8}, {"backup-s3-region", 11},
    {"backup-s3-secret-key", 11}, {"bind-address", 2}, {"byzantine", 2}, {"checkpoint-limit", 2},
    {"cleanup", 3}, {"cluster-cidr", 9}, {"cluster-dns", 9}, {"cluster-reset", 9}, {"config", 4},
    {"container-runtime-endpoint", 5}, {"control-plane-only", 5}, {"data-dir", 2}, {"debug", 2},
    {"default-not-ready-toleration-seconds", 9}, {"default-unreachable-toleration-seconds", 9},
    {"disable", 2}, {"eviction-hard", 1}, {"help", 2}, {"https-listen-port", 2},
    {"ingress-exclusive-hosts", 1}, {"join", 1}, {"kube-apiserver-arg", 5}, {"kubelet-root-dir", 5},
    {"log-format", 1}, {"node-external-ip", 6}, {"node-ip", 6}, {"node-monitor-grace-period", 6},
    {"node-name", 6}, {"partition-policy", 11}, {"partition-witness", 11}, {"peer-address", 6},
    {"peer-port", 6}, {"protect-kernel-defaults", 2}, {"release-key", 3}, {"replace", 3}, {"retention", 1},
    {"selinux", 3}, {"service-cidr", 1}, {"shutdown-grace-period", 2}, {"tls-cert-file", 5},
    {"tls-private-key-file", 5}, {"tls-san", 2}, {"token-file", 6}, {"write-kubeconfig-name", 1},
    /* clang-format on */
};

static const struct server_option *option_named(const char *name)
{
    const struct server_option *option = server_option_find(name);
    size_t len = strlen(name);
    for (size_t i = 0; !option && i < sizeof(abbreviations) / sizeof(*abbreviations); i++)
        if (len >= abbreviations[i].shortest && !strncmp(name, abbreviations[i].name, len))
            option = server_option_find(abbreviations[i].name);
    return option;
}

/* The full name for --NAME or -LETTER; NULL: there is no such option. */
static const char *resolve(const char *word, bool *is_flag)
{
    const char *name = word[1] == '-' ? word + 2 : word[1] && !word[2] ? k3s_option_of_letter(word[1]) : NULL;
    const struct server_option *option = name ? option_named(name) : NULL;
    if (!option)
        return name && k3s_has_option(name, is_flag) ? name : NULL;
    *is_flag = option->shape == SHAPE_FLAG;
    return option->name;
}

/* Reads the option that begins a list of words. Returns the number of its words. */
static int read_option(json_t *given, const char *command, char **words, json_t *mistakes)
{
    const char *equals = strchr(words[0], '=');
    mem_auto char *written = mem_strndup(words[0], strcspn(words[0], "="));
    bool is_flag;
    const char *name = resolve(written, &is_flag);
    if (!name) {
        settings_mistake(mistakes, "unrecognized option '%s'; `katena %s --help` lists the options", written,
                         command);
        return !equals && words[1] && *words[1] != '-' ? 2 : 1;
    }
    if (equals || is_flag) {
        settings_add(given, name, equals ? equals + 1 : "true", NULL);
        return 1;
    }
    if (!words[1]) {
        settings_mistake(mistakes, "option '--%s' requires an argument", name);
        return 1;
    }
    settings_add(given, name, words[1], NULL);
    return 2;
}

json_t *server_command_line_read(int argc, char **argv, json_t *mistakes)
{
    json_t *given = json_object();
    bool ended = false;
    for (int i = 1, words; i < argc; i += words) {
        words = 1;
        if (ended || *argv[i] != '-' || !argv[i][1])
            settings_mistake(mistakes, "unexpected argument \"%s\"", argv[i]);
        else if (!strcmp(argv[i], "--"))
            ended = true;
        else
            words = read_option(given, strcmp(argv[0], "agent") ? "server" : "agent", argv + i, mistakes);
    }
    if (!strcmp(argv[0], "agent"))
        settings_add(given, "agent", "true", NULL);
    return given;
}
