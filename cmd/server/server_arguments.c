/* Parses the settings of katena server by the table of options, and checks how the options fit together. */
#include "commands.h"
#include "component_flags.h"
#include "server.h"
#include "server_options.h"
#include "server_unknown.h"
#include "settings.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/ports.h"
#include "codec/json.h"
#include "health/unsafe_settings.h"
#include "kubelet/eviction/pressure_plan.h"
#include "pki/own_cert.h"
#include "pki/server_token.h"

#include <string.h>

#define USAGE_STATUS 2

struct parsing {
    struct server_arguments *arguments;
    json_t *mistakes;
    size_t unreadable; /* those of the mistakes that are files or interfaces, which may be there later */
    bool runs_node;    /* a cleanup or a reset uses few values, so their syntax does not matter */
};

/* ---- each option ---- */

static int parse_value(const struct parsing *p, const struct server_option *option, const char *text,
                       struct err *err)
{
    if (option->shape == SHAPE_FLAG && !settings_means(text, true))
        return settings_means(text, false) ? 0 : err_set(err, ERR_INVALID, "takes true or false");
    if (p->runs_node && server_form_check(option, text, err))
        return err->code;
    const struct option_value value = {p->arguments, &p->arguments->node, option->name, text,
                                       (char *)p->arguments + option->offset};
    return option->parse ? option->parse(&value, err) : 0;
}

static void parse_values(struct parsing *p, const struct server_option *option, const json_t *values)
{
    const json_t *setting;
    size_t i;
    struct err err;
    json_array_foreach(values, i, setting)
    {
        if (!parse_value(p, option, json_str_or_empty(setting, "value"), &err))
            continue;
        settings_refuse(p->mistakes, setting, option->name, err.message);
        p->unreadable += err.code == ERR_IO;
    }
}

/* A file may spell out a default, such as `cluster-reset: false`. */
static bool is_flag_off(const struct parsing *p, const struct server_option *option)
{
    return option->shape == SHAPE_FLAG && !settings_is_on(p->arguments->settings, option->name);
}

static void parse_option(struct parsing *p, const char *name, const json_t *values)
{
    const struct server_option *option = server_option_find(name);
    const json_t *first = json_array_get(values, 0);
    bool on_command_line = !json_str(first, "where");
    bool has_flags = component_flags_are_in(name);
    if (option ? p->arguments->is_agent && !agent_takes_option(name) : !has_flags)
        server_judge_unknown(p->arguments, name, first, p->mistakes);
    else if (has_flags)
        p->unreadable += p->runs_node ? component_flags_parse(p->arguments, name, p->mistakes) : 0;
    else if (!on_command_line && option->traits & OPTION_COMMAND_LINE && !is_flag_off(p, option))
        settings_refuse(p->mistakes, first, name, "can be set only on the command line");
    else if (!on_command_line && json_array_size(values) > 1 &&
             (option->shape == SHAPE_WORD || option->shape == SHAPE_FLAG || option->shape == SHAPE_PATH))
        settings_refuse(p->mistakes, json_array_get(values, 1), name, "takes one value, not a list");
    else
        parse_values(p, option, values);
}

/* ---- options that depend on each other ---- */

static bool joins(const struct parsing *p)
{
    return settings_last(p->arguments->settings, "join");
}

static int check_reset(const struct parsing *p, struct err *err)
{
    if (p->arguments->cluster_reset && (p->arguments->cleanup || joins(p)))
        return err_set(err, ERR_INVALID, "--cluster-reset and --%s cannot be used together",
                       p->arguments->cleanup ? "cleanup" : "join");
    return 0;
}

static int check_agent_token(const struct parsing *p, struct err *err)
{
    const char *text = p->arguments->node.agent_token, *secret, *for_servers = NULL;
    if (!text)
        return 0;
    if (agent_token_parse(&secret, text, err))
        return err_wrap(err, "--agent-token");
    if (!secret)
        return err_set(err, ERR_INVALID, "--agent-token takes a secret of your choice, and not a join token");
    server_token_parse(&for_servers, p->arguments->node.token ?: "", NULL);
    if (for_servers && !strcmp(secret, for_servers))
        return err_set(
            err, ERR_INVALID,
            "--agent-token is the same as --token, so it could make a server: change or remove it");
    return 0;
}

/* Also on a node that has joined: its start checks the token, and a reload must not end in that. */
static int check_token(const struct parsing *p, struct err *err)
{
    const char *text = p->arguments->node.token, *secret;
    if (!text || server_token_parse(&secret, text, err))
        return text ? err->code : 0;
    /* It would begin a cluster of its own, which no other lets in later. */
    if (!secret && !joins(p) && !p->arguments->node.agent)
        return err_set(err, ERR_INVALID,
                       "a token requires --join: specify a node of the cluster with --join "
                       "https://HOST:6443. The first node takes no token from `katena token create`");
    return 0;
}

static int take_replaced(const struct parsing *p, struct err *err)
{
    struct node_options *node = &p->arguments->node;
    const char *name = p->arguments->replaced;
    if (!name)
        return 0;
    if (!joins(p) || (node->name && strcmp(node->name, name) != 0))
        return err_set(err, ERR_INVALID,
                       "--replace requires --join, and cannot be combined with a different --node-name");
    node->name = name;
    node->replaces = true;
    return 0;
}

static int take_interface(const struct parsing *p, struct err *err)
{
    const char *command = p->arguments->argv[0];
    if (!p->runs_node || !p->arguments->interface)
        return 0;
    bool starts = (!strcmp(command, "server") || !strcmp(command, "agent")) && !json_array_size(p->mistakes);
    return starts ? server_await_interface(p->arguments, err) : server_take_interface(p->arguments, err);
}

/* It may name the data of k3s itself. */
static int check_k3s_data_dir(const struct parsing *p, struct err *err)
{
    const char *dir = getenv("K3S_DATA_DIR");
    if (dir && *dir && !settings_last(p->arguments->settings, "data-dir"))
        return err_set(err, ERR_INVALID,
                       "$K3S_DATA_DIR cannot be used: set data-dir to a directory that k3s does not use");
    return 0;
}

static int take_backup(const struct parsing *p, struct err *err)
{
    return server_take_backup(&p->arguments->node.backup, p->arguments->settings, err);
}

static int check_soft_eviction(const struct parsing *p, struct err *err)
{
    const struct kubelet_settings *kubelet = &p->arguments->node.kubelet;
    struct pressure_soft soft;
    return pressure_soft_parse(&soft, kubelet->soft_thresholds, kubelet->soft_periods, err)
               ? err_wrap(err, "--kubelet-arg eviction-soft")
               : 0;
}

static int check_own_cert(const struct parsing *p, struct err *err)
{
    const struct node_options *node = &p->arguments->node;
    if (!p->runs_node || (!node->tls_cert_file && !node->tls_key_file))
        return 0;
    if (!node->tls_cert_file || !node->tls_key_file)
        return err_set(err, ERR_INVALID, "--tls-cert-file and --tls-private-key-file must be set together");
    return own_cert_check(node->tls_cert_file, node->tls_key_file, err);
}

static int check_kubelet_args(const struct parsing *p, struct err *err)
{
    return kubelet_settings_check(&p->arguments->node.kubelet, err) ? err_wrap(err, "--kubelet-arg") : 0;
}

static int check_authentication(const struct parsing *p, struct err *err)
{
    return p->runs_node ? authn_options_check(&p->arguments->node.authn, err) : 0;
}

/* Kubernetes also starts with only a part of the options, and logs nothing. */
static int take_audit(const struct parsing *p, struct err *err)
{
    struct audit_options *audit = &p->arguments->node.audit;
    if (audit->policy_file && *audit->policy_file && audit->path && *audit->path)
        return p->runs_node ? audit_check(audit, err) : 0;
    if (audit->policy_file || audit->path || audit->max_size || audit->max_backup || audit->max_age)
        settings_mistake(p->arguments->warnings,
                         "there is no audit log: it requires both audit-policy-file and audit-log-path");
    *audit = (struct audit_options){0};
    return 0;
}

/* They run after all options are parsed, also if some were refused. Their errors are whole sentences. */
static int (*const final_steps[])(const struct parsing *p, struct err *err) = {
    check_reset,       check_token,        take_replaced,        take_backup,
    check_own_cert,    check_k3s_data_dir, check_soft_eviction,  check_kubelet_args,
    check_agent_token, take_interface,     check_authentication, take_audit,
};

static void set_profile(struct server_arguments *arguments)
{
    arguments->profile.issuers = arguments->issuers;
    arguments->profile.audiences = arguments->audiences;
    arguments->profile.has_ingress = !(arguments->node.disabled & NODE_INGRESS);
    api_profile_set(&arguments->profile);
}

static void parse_all(struct parsing *p)
{
    const char *name;
    json_t *values;
    struct err err;
    json_object_foreach(p->arguments->settings, name, values) parse_option(p, name, values);
    server_take_disabled(p->arguments, p->mistakes);
    set_profile(p->arguments);
    for (size_t i = 0; i < sizeof(final_steps) / sizeof(*final_steps); i++) {
        int rc = final_steps[i](p, &err);
        if (rc)
            settings_mistake(p->mistakes, "%s", err.message);
        p->unreadable += rc == ERR_IO;
    }
    if (p->runs_node) {
        server_take_registries(p->arguments, p->mistakes);
        server_review_unsafe(p->arguments, p->mistakes);
    } else if (server_check_data_dir(p->arguments->node.data_dir, &err)) {
        settings_mistake(p->mistakes, "%s", err.message);
    }
}

int server_arguments_parse(struct server_arguments *arguments, int argc, char **argv)
{
    json_auto_t *mistakes = json_array();
    json_t *settings = server_settings_read(argc, argv, mistakes);
    *arguments = (struct server_arguments){.argc = argc,
                                           .argv = argv,
                                           .settings = settings,
                                           .texts = json_array(),
                                           .warnings = json_array(),
                                           .is_agent = settings_is_on(settings, "agent"),
                                           .profile = *api_profile(),
                                           .issuers = {*api_profile()->issuers},
                                           .audiences = {*api_profile()->audiences},
                                           .node = {.data_dir = DEFAULT_DATA_DIR,
                                                    .bind_address = DEFAULT_BIND_ADDRESS,
                                                    .port = DEFAULT_API_PORT,
                                                    .kubelet_port = PORT_KUBELET,
                                                    .tls_san = arguments->tls_san,
                                                    .peer_addresses = arguments->peer_addresses}};
    if (settings_last(settings, "help"))
        return settings_print_mistakes(mistakes)
                   ? USAGE_STATUS
                   : help_exit(arguments->is_agent ? &agent_help : &server_help, true);
    if (!json_array_size(mistakes))
        server_launch(settings, argc, argv);
    struct parsing p = {arguments, mistakes,
                        .runs_node = !settings_is_on(settings, "cleanup") &&
                                     !settings_is_on(settings, "cluster-reset")};
    parse_all(&p);
    if (!settings_print_mistakes(mistakes))
        return -1;
    return json_array_size(mistakes) == p.unreadable ? 1 : USAGE_STATUS;
}

void server_arguments_warn(const struct server_arguments *arguments)
{
    for (size_t i = 0; i < json_array_size(arguments->warnings); i++)
        log_warn("server", "%s", json_string_value(json_array_get(arguments->warnings, i)));
}

void server_arguments_free(struct server_arguments *arguments)
{
    api_profile_set(NULL);
    unsafe_settings_set(NULL);
    json_decref(arguments->profile.admission);
    json_decref(arguments->texts);
    json_decref(arguments->warnings);
    json_decref(arguments->settings);
    json_decref(arguments->registries);
    json_decref(arguments->node.disabled_manifests);
}
