/* The table of kube-apiserver's flags, and their parsers. See settings.h. */
#include "envtest/settings.h"

#include "admission/allocate.h"
#include "admission/plugins.h"
#include "base/ip.h"
#include "envtest/controllers.h"
#include "envtest/features.h"
#include "envtest/flags.h"

#include <stdlib.h>
#include <string.h>

enum { AUTHORIZER_RBAC = 1, AUTHORIZER_NODE = 2, AUTHORIZER_ALLOW = 4 };

static const char *keep(json_t *texts, json_t *text)
{
    json_array_append_new(texts, text);
    return json_string_value(text);
}

/* ---- parsers ---- */

static int take_item(const struct flag_value *value, struct err *err)
{
    const char **list = value->field;
    size_t count = 0;
    while (list[count])
        count++;
    if (count == ENVTEST_LIST_MAX)
        return err_set(err, ERR_INVALID, "it may have at most %d values", ENVTEST_LIST_MAX);
    list[count] = *value->text ? value->text : NULL;
    return 0;
}

/* Into one text with commas. */
static int take_joined(const struct flag_value *value, struct err *err)
{
    const char **joined = value->field;
    (void)err;
    *joined = *joined ? keep(value->texts, json_sprintf("%s,%s", *joined, value->text)) : value->text;
    return 0;
}

static int take_checked(const struct flag_value *value, bool fits, const char *what, struct err *err)
{
    return fits ? flag_take_text(value, err)
                : err_set(err, ERR_INVALID, "\"%s\" is not %s", value->text, what);
}

static int take_address(const struct flag_value *value, struct err *err)
{
    return take_checked(value, ip_parse(&(struct ip){0}, value->text), "an IP address", err);
}

static int take_networks(const struct flag_value *value, struct err *err)
{
    return take_checked(value, ip_pair_parse_networks(&(struct ip_pair){0}, value->text),
                        "a CIDR, or one for each IP family", err);
}

static int take_port_range(const struct flag_value *value, struct err *err)
{
    return take_checked(value, allocate_range_parse(&(struct allocate_range){0}, value->text),
                        "a range such as 30000-32767", err);
}

static int take_seconds(const struct flag_value *value, struct err *err)
{
    return take_checked(value, toleration_seconds(value->text) >= 0, "a number of seconds", err);
}

static int take_port(const struct flag_value *value, struct err *err)
{
    char *end;
    long port = strtol(value->text, &end, 10);
    if (*end || port < 1 || port > UINT16_MAX)
        return err_set(err, ERR_INVALID, "\"%s\" is not a port from 1 to 65535", value->text);
    *(int *)value->field = (int)port;
    return 0;
}

static int take_tls_version(const struct flag_value *value, struct err *err)
{
    bool newest = *(bool *)value->field = !strcmp(value->text, "VersionTLS13");
    return newest || !strcmp(value->text, "VersionTLS12")
               ? 0
               : err_set(err, ERR_INVALID, "katena supports only VersionTLS12 and VersionTLS13");
}

static int take_plugin(const struct flag_value *value, bool on, struct err *err)
{
    unsigned bit;
    int rc = admission_plugin_find(&bit, value->text, on, err);
    *(unsigned *)value->field |= bit;
    return rc;
}

static int take_enabled_plugin(const struct flag_value *value, struct err *err)
{
    return take_plugin(value, true, err);
}

static int take_disabled_plugin(const struct flag_value *value, struct err *err)
{
    return take_plugin(value, false, err);
}

static int take_authorizer(const struct flag_value *value, struct err *err)
{
    unsigned bit = !strcmp(value->text, "RBAC")          ? AUTHORIZER_RBAC
                   : !strcmp(value->text, "Node")        ? AUTHORIZER_NODE
                   : !strcmp(value->text, "AlwaysAllow") ? AUTHORIZER_ALLOW
                                                         : 0;
    *(unsigned *)value->field |= bit;
    return bit ? 0
               : err_set(err, ERR_INVALID, "katena has the modes RBAC, Node and AlwaysAllow, but not %s",
                         value->text);
}

static int take_gate(const struct flag_value *value, struct err *err)
{
    return features_check_gate(value->text, err);
}

static int take_api(const struct flag_value *value, struct err *err)
{
    return features_check_api(value->text, err);
}

/* ---- the table ---- */

/* clang-format off */
#define INTO(parser, member) .take = (parser), .offset = offsetof(struct envtest_settings, member)
#define TEXT(member) INTO(flag_take_text, member)
#define LIST(parser, member) INTO(parser, member), .is_list = true
#define ONLY(value) .take = flag_take_only, .only = (value)
#define NO_EFFECT .take = NULL

static const struct flag table[] = {
    /* Serving and storage */
    {"bind-address", INTO(take_address, api.bind_address)},
    {"advertise-address", INTO(take_address, api.advertise_address)},
    {"secure-port", INTO(take_port, api.port)},
    {"cert-dir", TEXT(cert_dir)},
    {"tls-cert-file", TEXT(files.cert)},
    {"tls-private-key-file", TEXT(files.key)},
    {"tls-min-version", INTO(take_tls_version, requires_tls_1_3)},
    {"etcd-servers", TEXT(etcd_url)},
    {"service-cluster-ip-range", INTO(take_networks, api.service_cidr)},
    {"service-node-port-range", INTO(take_port_range, api.node_port_range)},

    /* Authentication and authorization */
    {"client-ca-file", TEXT(files.client_ca)},
    {"token-auth-file", TEXT(api.authn.token_file)},
    {"service-account-issuer", INTO(take_item, issuers)},
    {"service-account-key-file", INTO(take_item, public_keys)},
    {"service-account-signing-key-file", TEXT(files.token_key)},
    {"api-audiences", LIST(take_item, audiences)},
    {"oidc-ca-file", TEXT(api.authn.oidc.ca_file)},
    {"oidc-client-id", TEXT(api.authn.oidc.client_id)},
    {"oidc-groups-claim", TEXT(api.authn.oidc.groups_claim)},
    {"oidc-groups-prefix", TEXT(api.authn.oidc.groups_prefix)},
    {"oidc-issuer-url", TEXT(api.authn.oidc.issuer_url)},
    {"oidc-required-claim", LIST(take_joined, api.authn.oidc.required_claims)},
    {"oidc-signing-algs", LIST(take_joined, api.authn.oidc.signing_algs)},
    {"oidc-username-claim", TEXT(api.authn.oidc.username_claim)},
    {"oidc-username-prefix", TEXT(api.authn.oidc.username_prefix)},
    {"authorization-mode", LIST(take_authorizer, authorizers)},

    /* Admission and features */
    {"enable-admission-plugins", LIST(take_enabled_plugin, enabled_plugins)},
    {"disable-admission-plugins", LIST(take_disabled_plugin, disabled_plugins)},
    {"default-not-ready-toleration-seconds", INTO(take_seconds, api.tolerations.not_ready)},
    {"default-unreachable-toleration-seconds", INTO(take_seconds, api.tolerations.unreachable)},
    {"feature-gates", take_gate, .is_list = true},
    {"runtime-config", take_api, .is_list = true},

    /* The audit log */
    {"audit-policy-file", TEXT(api.audit.policy_file)},
    {"audit-log-path", TEXT(api.audit.path)},
    {"audit-log-maxage", TEXT(api.audit.max_age)},
    {"audit-log-maxbackup", TEXT(api.audit.max_backup)},
    {"audit-log-maxsize", TEXT(api.audit.max_size)},

    /* What is fixed in katena */
    {"allow-privileged", ONLY("true")},
    {"anonymous-auth", ONLY("true")},
    {"audit-log-format", ONLY("json")},
    {"audit-log-mode", ONLY("blocking")},
    {"audit-log-version", ONLY("audit.k8s.io/v1")},
    {"enable-aggregator-routing", ONLY("true")},
    {"enable-bootstrap-token-auth", ONLY("true")},
    {"enable-priority-and-fairness", ONLY("true")},
    {"insecure-port", ONLY("0")},
    {"profiling", ONLY("false")},
    {"service-account-lookup", ONLY("true")},

    /* The server's own log, and how it uses etcd */
    {"v", NO_EFFECT},
    {"vmodule", NO_EFFECT},
    {"logging-format", NO_EFFECT},
    {"log-flush-frequency", NO_EFFECT},
    {"storage-backend", NO_EFFECT},
    {"storage-media-type", NO_EFFECT},
    {"watch-cache", NO_EFFECT},
    {"watch-cache-sizes", NO_EFFECT},
    {0},
};
/* clang-format on */

/* ---- the flags together ---- */

static int check_together(const struct envtest_settings *s, struct err *err)
{
    if (!s->etcd_url || strchr(s->etcd_url, ','))
        return err_set(err, ERR_INVALID, "--etcd-servers has to name one server");
    if (!s->files.cert != !s->files.key || (!s->files.cert && !s->cert_dir))
        return err_set(err, ERR_INVALID,
                       "set --cert-dir, or both --tls-cert-file and --tls-private-key-file");
    if (s->enabled_plugins & s->disabled_plugins)
        return err_set(err, ERR_INVALID,
                       "--enable-admission-plugins and --disable-admission-plugins name the same plugin");
    if (s->authorizers == AUTHORIZER_NODE)
        return err_set(err, ERR_INVALID, "--authorization-mode: katena cannot run Node without RBAC");
    return 0;
}

/* Those of kube-apiserver. */
static void set_defaults(struct envtest_settings *s)
{
    if (!s->files.cert) {
        s->files.cert = keep(s->texts, json_sprintf("%s/apiserver.crt", s->cert_dir));
        s->files.key = keep(s->texts, json_sprintf("%s/apiserver.key", s->cert_dir));
    }
    if (!s->api.advertise_address)
        s->api.advertise_address = ip_is_any(s->api.bind_address) ? "127.0.0.1" : s->api.bind_address;
    if (!*s->issuers)
        *s->issuers = API_TOKEN_ISSUER;
    if (!*s->audiences)
        memcpy(s->audiences, s->issuers, sizeof(s->audiences));
    s->allows_all = !s->authorizers || s->authorizers & AUTHORIZER_ALLOW;
}

int envtest_settings_parse(struct envtest_settings *out, const char *const *arguments,
                           const struct envtest_environment *environment, struct err *err)
{
    *out = (struct envtest_settings){
        .texts = json_array(),
        .api = {.bind_address = "0.0.0.0", .port = 6443, .service_cidr = "10.0.0.0/24"},
        .files.token_public_keys = out->public_keys};
    const struct flags flags = {table, out, out->texts, environment->ignored_flags};
    if (flags_parse(&flags, arguments, err) || check_together(out, err))
        return err->code;
    set_defaults(out);
    out->controllers = envtest_controllers(environment->controllers, err);
    return out->controllers ? 0 : err->code;
}

void envtest_settings_free(struct envtest_settings *settings)
{
    json_decref(settings->texts);
    json_decref(settings->controllers);
}
