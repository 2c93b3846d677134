/* The flags that are implemented; see component_flags.h. */
#include "component_flags.h"

#include "admission/admission_config.h"
#include "admission/plugins.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "envtest/features.h"
#include "http/tls_suites.h"
#include "settings.h"

#include <fnmatch.h>
#include <string.h>

#define SECOND_US 1000000
#define TOKEN_LIFETIME_MIN_S 3600

typedef int item_parser(const struct option_value *value, const char *item, struct err *err);

static int for_each_item(const struct option_value *value, item_parser *parse, struct err *err)
{
    mem_auto char *items = mem_strdup(value->text);
    char *rest = NULL;
    for (const char *item = strtok_r(items, ", ", &rest); item; item = strtok_r(NULL, ", ", &rest))
        if (parse(value, item, err))
            return err->code;
    return 0;
}

int flag_parse_once(const struct option_value *value, struct err *err)
{
    const char **field = value->field;
    if (*field)
        return err_set(err, ERR_INVALID, "may be given only once");
    *field = value->text;
    return 0;
}

int flag_parse_adding(const struct option_value *value, struct err *err)
{
    const char **field = value->field;
    (void)err;
    *field = *field ? server_keep(value->arguments, mem_printf("%s,%s", *field, value->text)) : value->text;
    return 0;
}

/* ---- the kubelet and the controllers ---- */

int flag_parse_kubelet_setting(const struct option_value *value, struct err *err)
{
    return kubelet_settings_set(&value->node->kubelet, value->name, value->text, err);
}

static int parse_reservation(const struct option_value *value, const char *item, struct err *err)
{
    if (fnmatch("pid=*", item, 0) != 0)
        return kubelet_settings_set(&value->node->kubelet, value->name, item, err);
    component_flag_ignore(value, "pid", "use pod-max-pids, and pid.available in eviction-hard");
    return 0;
}

int flag_parse_reserved(const struct option_value *value, struct err *err)
{
    return for_each_item(value, parse_reservation, err);
}

int flag_parse_ended_pods(const struct option_value *value, struct err *err)
{
    char *end;
    long long count = strtoll(value->text, &end, 10);
    if (*end || end == value->text)
        return err_set(err, ERR_INVALID, "takes a number, not \"%s\"", value->text);
    value->node->ended_pods_max = count > 0 ? (size_t)count : SIZE_MAX;
    return 0;
}

/* ---- admission ---- */

static int parse_plugin(const struct option_value *value, const char *item, struct err *err)
{
    unsigned *plugins = &value->arguments->profile.plugins, bit;
    bool on = !strcmp(value->name, "enable-admission-plugins");
    if (on && (!strcmp(item, "ExtendedResourceToleration") || !strcmp(item, "NamespaceAutoProvision"))) {
        component_flag_ignore(value, item, "katena does not have this plugin");
        return 0;
    }
    if (admission_plugin_find(&bit, item, on, err))
        return err_wrap(err, "cannot be used");
    *plugins = on ? *plugins | bit : *plugins & ~bit;
    return 0;
}

int flag_parse_plugins(const struct option_value *value, struct err *err)
{
    return for_each_item(value, parse_plugin, err);
}

int flag_parse_admission_file(const struct option_value *value, struct err *err)
{
    struct api_profile *profile = &value->arguments->profile;
    json_decref(profile->admission);
    profile->admission = admission_config_read(value->text, err);
    return profile->admission ? 0 : err_wrap(err, "is unusable");
}

/* ---- TLS ---- */

/* The server ends TLS at an agent's port, so an agent can only ask for what each server does. */
static int check_on_agent(const struct option_value *value, bool restricts, struct err *err)
{
    return restricts && value->arguments->is_agent ? err_set(err, ERR_INVALID,
                                                             "cannot be used on an agent, whose port has the "
                                                             "TLS of its server: set it on the servers")
                                                   : 0;
}

int flag_parse_cipher_suites(const struct option_value *value, struct err *err)
{
    unsigned *off = &value->arguments->profile.tls_suites_off, named;
    if (!*value->text)
        return 0;
    if (tls_suites_parse(&named, value->text, err))
        return err->code;
    *off |= TLS_SUITES_ALL & ~named;
    if (*off == TLS_SUITES_ALL)
        return err_set(err, ERR_INVALID,
                       "leaves no suite that katena has: these have ECDHE, and AES-GCM or ChaCha20");
    return check_on_agent(value, *off, err);
}

int flag_parse_tls_version(const struct option_value *value, struct err *err)
{
    bool is_newest = !strcmp(value->text, "VersionTLS13");
    value->arguments->profile.requires_tls_1_3 |= is_newest;
    if (!strcmp(value->text, "VersionTLS10") || !strcmp(value->text, "VersionTLS11"))
        component_flag_ignore(value, value->text, "the oldest version is TLS 1.2");
    else if (*value->text && !is_newest && strcmp(value->text, "VersionTLS12") != 0)
        return err_set(err, ERR_INVALID, "takes VersionTLS12 or VersionTLS13, not \"%s\"", value->text);
    return check_on_agent(value, is_newest, err);
}

/* ---- tokens ---- */

int flag_parse_token_lifetime(const struct option_value *value, struct err *err)
{
    int64_t us;
    if (!timefmt_duration(value->text, &us) || us / SECOND_US < TOKEN_LIFETIME_MIN_S)
        return err_set(err, ERR_INVALID, "takes a duration of at least 1h, not \"%s\"", value->text);
    value->arguments->profile.token_max_s = us / SECOND_US;
    return 0;
}

int flag_parse_token_extension(const struct option_value *value, struct err *err)
{
    bool is_off = value->arguments->profile.exact_token_expiry = settings_means(value->text, false);
    return is_off || !*value->text || settings_means(value->text, true)
               ? 0
               : err_set(err, ERR_INVALID, "takes true or false, not \"%s\"", value->text);
}

/* The list keeps its default last, unless that is named. */
static int add_name(const char *list[TOKEN_NAMES_MAX + 1], const char *name, struct err *err)
{
    size_t count = 0;
    for (; list[count]; count++)
        if (!strcmp(list[count], name))
            return 0;
    if (!*name || count == TOKEN_NAMES_MAX)
        return err_set(err, ERR_INVALID, "takes up to %d names, of which none is empty", TOKEN_NAMES_MAX - 1);
    list[count] = list[count - 1];
    list[count - 1] = name;
    return 0;
}

static int parse_audience(const struct option_value *value, const char *item, struct err *err)
{
    return add_name(value->arguments->audiences, server_keep(value->arguments, mem_strdup(item)), err);
}

int flag_parse_audiences(const struct option_value *value, struct err *err)
{
    return for_each_item(value, parse_audience, err);
}

int flag_parse_issuer(const struct option_value *value, struct err *err)
{
    return add_name(value->arguments->issuers, value->text, err);
}

/* ---- feature gates and APIs ---- */

static int parse_gate(const struct option_value *value, const char *item, struct err *err)
{
    struct err why;
    if (fnmatch("?*=true", item, FNM_CASEFOLD) != 0 && fnmatch("?*=false", item, FNM_CASEFOLD) != 0)
        return err_set(err, ERR_INVALID, "takes NAME=true or NAME=false, not \"%s\"", item);
    if (features_check_gate(item, &why))
        component_flag_ignore(value, item, why.message);
    return 0;
}

int flag_parse_gates(const struct option_value *value, struct err *err)
{
    return for_each_item(value, parse_gate, err);
}

static int parse_api(const struct option_value *value, const char *item, struct err *err)
{
    if (!features_check_api(item, err))
        return 0;
    if (!fnmatch("*=false", item, FNM_CASEFOLD))
        return err_wrap(err, "cannot be used");
    component_flag_ignore(value, item, err->message);
    return 0;
}

int flag_parse_apis(const struct option_value *value, struct err *err)
{
    return for_each_item(value, parse_api, err);
}
