/* The options --kubelet-arg, --node-label and --node-taint. See server_options.h. */
#include "server_options.h"

#include "base/mem.h"

#include <string.h>

/* Flags of the kubelet that are options of katena server. */
static const struct {
    const char *flag, *option;
} aliases[] = {
    {"allowed-unsafe-sysctls", "allowed-unsafe-sysctls"},
    {"cluster-dns", "cluster-dns"},
    {"eviction-hard", "eviction-hard"},
    {"node-ip", "node-ip"},
    {"resolv-conf", "resolv-conf"},
    {"root-dir", "kubelet-root-dir"},
    {"shutdown-grace-period", "shutdown-grace-period"},
};

static int set_flag(const struct option_value *value, const char *flag, const char *text, struct err *err)
{
    for (size_t i = 0; i < sizeof(aliases) / sizeof(*aliases); i++)
        if (!strcmp(aliases[i].flag, flag))
            return server_parse_as(aliases[i].option, value, text, err);
    return kubelet_settings_set(&value->node->kubelet, flag, text, err);
}

int server_parse_kubelet_arg(const struct option_value *value, struct err *err)
{
    const char *start = value->text + strspn(value->text, "-"), *equals = strchr(start, '=');
    if (!equals)
        return err_set(err, ERR_INVALID, "takes NAME=VALUE, not \"%s\"", value->text);
    mem_auto char *flag = mem_strndup(start, (size_t)(equals - start));
    struct err why;
    return set_flag(value, flag, equals + 1, &why) ? err_set(err, ERR_INVALID, "%s %s", flag, why.message)
                                                   : 0;
}

int server_parse_node_labels(const struct option_value *value, struct err *err)
{
    value->node->registration.labels = value->text;
    return registration_check_labels(value->text, err);
}

int server_parse_node_taints(const struct option_value *value, struct err *err)
{
    value->node->registration.taints = value->text;
    return registration_check_taints(value->text, err);
}
