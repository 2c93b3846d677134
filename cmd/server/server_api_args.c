/* --kube-apiserver-arg NAME=VALUE, as k3s has it: those of kube-apiserver's options that mean something here.
 */
#include "server_options.h"

#include "base/buf.h"
#include "base/mem.h"

#include <string.h>

#define PORT_RANGE "service-node-port-range"

int server_parse_toleration(const struct option_value *value, struct err *err)
{
    if (toleration_seconds(value->text) < 0)
        return err_set(err, ERR_INVALID, "takes a number of seconds, such as 60, not \"%s\"", value->text);
    *(const char **)value->field = value->text;
    return 0;
}

int server_parse_api_arg(const struct option_value *value, struct err *err)
{
    struct node_options *node = value->node;
    const char *text = value->text;
    struct oidc_options *oidc = &node->authn.oidc;
    const struct {
        const char *name, **value;
    } known[] = {
        {"audit-log-maxage", &node->audit.max_age},
        {"audit-log-maxbackup", &node->audit.max_backup},
        {"audit-log-maxsize", &node->audit.max_size},
        {"audit-log-path", &node->audit.path},
        {"audit-policy-file", &node->audit.policy_file},
        {NOT_READY_TOLERATION, &node->tolerations.not_ready},
        {UNREACHABLE_TOLERATION, &node->tolerations.unreachable},
        {"oidc-ca-file", &oidc->ca_file},
        {"oidc-client-id", &oidc->client_id},
        {"oidc-groups-claim", &oidc->groups_claim},
        {"oidc-groups-prefix", &oidc->groups_prefix},
        {"oidc-issuer-url", &oidc->issuer_url},
        {"oidc-required-claim", &oidc->required_claims},
        {"oidc-signing-algs", &oidc->signing_algs},
        {"oidc-username-claim", &oidc->username_claim},
        {"oidc-username-prefix", &oidc->username_prefix},
        {"token-auth-file", &node->authn.token_file},
    };
    const char *name = text + strspn(text, "-");
    size_t len = strcspn(name, "="), count = sizeof(known) / sizeof(*known);
    if (!strncmp(name, PORT_RANGE "=", strlen(PORT_RANGE "=")))
        return server_parse_as(PORT_RANGE, value, name + len + 1, err) ? err_wrap(err, PORT_RANGE) : 0;
    for (size_t i = 0; name[len] && i < count; i++) {
        if (strlen(known[i].name) != len || strncmp(known[i].name, name, len) != 0)
            continue;
        if (known[i].value == &node->tolerations.not_ready ||
            known[i].value == &node->tolerations.unreachable)
            return server_parse_toleration(
                       &(struct option_value){.text = name + len + 1, .field = known[i].value}, err)
                       ? err_wrap(err, "%s", known[i].name)
                       : 0;
        if (*known[i].value &&
            (known[i].value == &oidc->required_claims || known[i].value == &oidc->signing_algs)) {
            static char *lists[sizeof(known) / sizeof(*known)]; /* for as long as the process lives */
            char *longer = mem_printf("%s,%s", *known[i].value, name + len + 1);
            if (lists[i] == *known[i].value)
                free(lists[i]);
            *known[i].value = lists[i] = longer;
            return 0;
        }
        if (*known[i].value)
            return err_set(err, ERR_INVALID, "%s may be given only once", known[i].name);
        *known[i].value = name + len + 1;
        return 0;
    }
    buf_auto struct buf names = BUF_INIT;
    for (size_t i = 0; i < count; i++)
        buf_printf(&names, " %s", known[i].name);
    return err_set(err, ERR_INVALID, "takes NAME=VALUE with one of these names, not \"%s\":%s " PORT_RANGE,
                   text, buf_str(&names));
}
