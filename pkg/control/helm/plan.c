/* See plan.h. User input is always passed as the value of an option or after "--"; secrets go into files. */
#include "helm/plan.h"

#include "base/hex.h"
#include "base/mem.h"
#include "cel/duration.h"
#include "client/kube.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "codec/utf8.h"
#include "object/condition.h"

#include <strings.h>

#define STATIC_URL "https://%{KUBERNETES_API}%/static/"
#define CA_FILE "ca.crt"
#define CERT_FILE "tls.crt" /* also the keys in a Secret */
#define KEY_FILE "tls.key"
#define TIMEOUT_US INT64_C(300000000)
#define TIMEOUT_MIN_US INT64_C(1000000)
#define TIMEOUT_MAX_US (TIMEOUT_MIN_US * 3600 * 24 * 7)
#define SECRET_VALUES_MAX ((size_t)8 << 20) /* one key may be named any number of times */
#define FILE_BYTES 4096                     /* of a file beside its contents */

struct planning {
    struct helm_plan *plan;
    const struct helm_input *in;
    const json_t *spec;
    struct buf identity;  /* what the digest is of */
    struct buf contents;  /* what the description is of */
    size_t secret_values; /* bytes so far */
    struct err *err;
};

#define add_argument(p, ...) json_array_append_new((p)->plan->arguments, json_sprintf(__VA_ARGS__))

static void add_file(struct planning *p, const char *name, const struct buf *bytes)
{
    json_object_set_new(p->plan->files, name, json_stringn_nocheck(buf_str(bytes), bytes->len));
}

/* The HelmChartConfig has the last word. */
static const json_t *setting(const struct helm_input *in, const char *name)
{
    return json_at(in->config, "spec", name) ?: json_at(in->chart, "spec", name);
}

/* What a reference names; none names nothing. */
static int get(struct planning *p, const struct client_resource *resource, const json_t *reference,
               json_t **out)
{
    const char *name = json_str(reference, "name");
    return name ? p->in->get(p->in->arg, resource, name, out, p->err) : 0;
}

static int member(struct planning *p, struct buf *out, const json_t *secret, const char *key)
{
    const char *text = json_str(secret, "data", key);
    return text && base64_decode(out, text)
               ? 0
               : err_set(p->err, ERR_NOT_FOUND, "Secret %s has no key %s", kube_name(secret), key);
}

/* ---- values ---- */

/* Empties text. */
static void add_values_file(struct planning *p, struct buf *text)
{
    mem_auto char *name = mem_printf("values-%zu.yaml", json_object_size(p->plan->files));
    if (!text->len)
        return;
    add_file(p, name, text);
    buf_printf(&p->contents, "%zu:", text->len);
    buf_append(&p->contents, text->data, text->len);
    add_argument(p, "--values=%s", name);
    buf_clear(text);
}

static int add_secret_values(struct planning *p, const json_t *reference)
{
    json_auto_t *secret = NULL;
    buf_auto struct buf text = BUF_INIT;
    const json_t *keys = json_at(reference, "keys");
    bool optional = json_bool_at(reference, "ignoreUpdates");
    int rc = get(p, &kube_secrets, reference, &secret);
    if (rc)
        return rc == ERR_NOT_FOUND && optional ? 0 : rc;
    if (!optional)
        buf_puts(&p->identity, json_str_or_empty(secret, "metadata", "resourceVersion"));
    for (size_t i = 0; i < json_array_size(keys); i++) {
        if (member(p, &text, secret, json_or_empty_(json_array_get(keys, i))) && !optional)
            return ERR_NOT_FOUND;
        p->secret_values += FILE_BYTES + text.len;
        if (p->secret_values > SECRET_VALUES_MAX)
            return err_set(p->err, ERR_TOO_LARGE, "the values from valuesSecrets take more than %zu MiB",
                           SECRET_VALUES_MAX >> 20);
        add_values_file(p, &text);
    }
    return 0;
}

static int add_values(struct planning *p, const json_t *spec)
{
    const json_t *secrets = json_at(spec, "valuesSecrets");
    buf_auto struct buf text = BUF_INIT;
    int rc = 0;
    json_put_identity(&p->identity, spec);
    json_put_identity(&p->contents, spec);
    buf_puts(&text, json_str_or_empty(spec, "valuesContent"));
    add_values_file(p, &text);
    if (json_object_size(json_at(spec, "values")))
        json_dump_buf(&text, json_at(spec, "values"));
    add_values_file(p, &text);
    for (size_t i = 0; !rc && i < json_array_size(secrets); i++)
        rc = add_secret_values(p, json_array_get(secrets, i));
    return rc;
}

/* Numbers, true, false and null keep their type. A comma is part of a text, unless that is a list: {a,b}. */
static void add_set(struct planning *p, const char *key, const json_t *value)
{
    const char *text = json_string_value(value);
    buf_auto struct buf escaped = BUF_INIT;
    if (!text) {
        add_argument(p, "--set=%s=%lld", key, (long long)json_integer_value(value));
        return;
    }
    bool typed = !strcasecmp(text, "true") || !strcasecmp(text, "false") || !strcasecmp(text, "null");
    bool list = *text == '{' && text[strlen(text) - 1] == '}';
    for (const char *c = text; *c; c++) {
        if (*c == '\\' && c[1])
            buf_putc(&escaped, *c++);
        else if (*c == ',' && !list)
            buf_putc(&escaped, '\\');
        buf_putc(&escaped, *c);
    }
    add_argument(p, "--set%s=%s=%s", typed ? "" : "-string", key, buf_str(&escaped));
}

static void add_options(struct planning *p)
{
    static const char *const switches[][2] = {{"createNamespace", "create-namespace"},
                                              {"forceConflicts", "force-conflicts"},
                                              {"insecureSkipTLSVerify", "insecure-skip-tls-verify"},
                                              {"plainHTTP", "plain-http"},
                                              {"takeOwnership", "take-ownership"}};
    static const char *const texts[][2] = {
        {"serverSide", "server-side"}, {"timeout", "timeout"}, {"version", "version"}};
    size_t count;
    mem_auto const char **keys = json_sorted_keys(json_at(p->spec, "set"), &count);
    for (size_t i = 0; i < count; i++)
        add_set(p, keys[i], json_at(p->spec, "set", keys[i]));
    for (size_t i = 0; i < sizeof(switches) / sizeof(*switches); i++)
        if (json_is_true(setting(p->in, switches[i][0])))
            add_argument(p, "--%s", switches[i][1]);
    for (size_t i = 0; i < sizeof(texts) / sizeof(*texts); i++)
        if (setting(p->in, texts[i][0]))
            add_argument(p, "--%s=%s", texts[i][1], json_or_empty_(setting(p->in, texts[i][0])));
}

/* ---- where the chart is from ---- */

static int add_authorities(struct planning *p)
{
    json_auto_t *map = NULL;
    buf_auto struct buf text = BUF_INIT;
    const char *key;
    const json_t *value;
    int rc = get(p, &kube_configmaps, json_at(p->spec, "repoCAConfigMap"), &map);
    buf_puts(&text, json_str_or_empty(p->spec, "repoCA"));
    json_object_foreach(json_at(map, "data"), key, value) buf_printf(&text, "\n%s", json_or_empty_(value));
    json_object_foreach(json_at(map, "binaryData"), key, value)
    {
        buf_putc(&text, '\n');
        base64_decode(&text, json_or_empty_(value));
    }
    if (text.len) {
        add_file(p, CA_FILE, &text);
        add_argument(p, "--ca-file=" CA_FILE);
    }
    return rc;
}

static int add_registries(struct planning *p)
{
    json_auto_t *secret = NULL;
    buf_auto struct buf text = BUF_INIT;
    int rc = get(p, &kube_secrets, json_at(p->spec, "dockerRegistrySecret"), &secret);
    if (!secret)
        return rc;
    if (json_at(secret, "data", ".dockercfg") && !json_at(secret, "data", ".dockerconfigjson")) {
        buf_puts(&text, "{\"auths\":");
        rc = member(p, &text, secret, ".dockercfg");
        buf_putc(&text, '}');
    } else {
        rc = member(p, &text, secret, ".dockerconfigjson");
    }
    add_file(p, HELM_REGISTRIES, &text);
    return rc;
}

static int add_client_certificate(struct planning *p, const json_t *secret)
{
    buf_auto struct buf certificate = BUF_INIT, key = BUF_INIT;
    int rc = member(p, &certificate, secret, CERT_FILE) ?: member(p, &key, secret, KEY_FILE);
    add_file(p, CERT_FILE, &certificate);
    add_file(p, KEY_FILE, &key);
    return rc;
}

/* The name of a file of the plan; empty when there is none such. */
static const char *file_if_there(const struct planning *p, const char *name)
{
    return json_at(p->plan->files, name) ? name : "";
}

static int add_repository(struct planning *p)
{
    json_auto_t *secret = NULL;
    buf_auto struct buf user = BUF_INIT, password = BUF_INIT, text = BUF_INIT;
    int rc = get(p, &kube_secrets, json_at(p->spec, "authSecret"), &secret);
    const bool has_certificate = json_at(secret, "data", CERT_FILE) || json_at(secret, "data", KEY_FILE);
    if (has_certificate)
        rc = add_client_certificate(p, secret);
    if (secret && (!has_certificate || json_at(secret, "data", "username")))
        rc = rc ?: member(p, &user, secret, "username") ?: member(p, &password, secret, "password");
    if (rc)
        return rc;
    json_auto_t *all = json_pack("{s[{ss sO ss ss ss ss ss sb sb}]}", "repositories", "name", "repo", "url",
                                 json_at(p->spec, "repo"), "username", buf_str(&user), "password",
                                 buf_str(&password), "caFile", file_if_there(p, CA_FILE), "certFile",
                                 file_if_there(p, CERT_FILE), "keyFile", file_if_there(p, KEY_FILE),
                                 "insecure_skip_tls_verify", json_bool_at(p->spec, "insecureSkipTLSVerify"),
                                 "pass_credentials_all", json_bool_at(p->spec, "authPassCredentials"));
    if (!all)
        return err_set(p->err, ERR_INVALID, "the credentials in Secret %s are not UTF-8", kube_name(secret));
    json_dump_buf(&text, all);
    add_file(p, HELM_REPOSITORIES, &text);
    return 0;
}

/* path: the rest of a URL, so it is percent-encoded and may have a query. */
static int add_static_chart(struct planning *p, const char *path)
{
    buf_auto struct buf file = BUF_INIT;
    buf_putc(&file, '/');
    for (const char *at = path; *at && !strchr("?#", *at); at++) {
        uint8_t c = (uint8_t)*at, decoded;
        if (c == '%' && at[1] && hex_decode(&decoded, 1, (char[]){at[1], at[2], '\0'})) {
            c = decoded;
            at += 2;
        }
        buf_putc(&file, (char)c);
    }
    if (strlen(file.data) != file.len || strstr(file.data, "/../") || !utf8_is_valid(file.data, file.len))
        return err_set(p->err, ERR_INVALID, "chart does not refer to a file in the directory static");
    add_argument(p, "%s/static%s", p->in->data_dir, file.data);
    return 0;
}

static int add_chart(struct planning *p)
{
    const char *chart = json_str_or_empty(p->spec, "chart"), *repo = json_str(p->spec, "repo");
    const char *content = json_str(p->spec, "chartContent"), *slash = strrchr(chart, '/');
    buf_auto struct buf archive = BUF_INIT;
    add_argument(p, "--");
    add_argument(p, "%s", kube_name(p->in->chart));
    if (content) {
        if (!base64_decode(&archive, content))
            return err_set(p->err, ERR_INVALID, "chartContent is not base64");
        add_file(p, "chart.tgz", &archive);
        add_argument(p, "./chart.tgz");
    } else if (!strncmp(chart, STATIC_URL, strlen(STATIC_URL))) {
        return add_static_chart(p, chart + strlen(STATIC_URL));
    } else if (!repo || strstr(chart, "://")) {
        add_argument(p, "%s", chart);
    } else {
        add_argument(p, "repo/%s", slash ? slash + 1 : chart);
        return add_repository(p);
    }
    return 0;
}

int helm_plan_make(struct helm_plan *plan, const struct helm_input *in, struct err *err)
{
    /* Without --reset-values, taking away the last value would leave all as they were. */
    *plan = (struct helm_plan){.files = json_object(),
                               .arguments = json_pack("[sss]", "upgrade", "--install", "--reset-values")};
    struct planning p = {.plan = plan, .in = in, .spec = json_at(in->chart, "spec"), .err = err};
    add_options(&p);
    int rc = add_values(&p, p.spec) ?: add_values(&p, json_at(in->config, "spec"));
    char contents[FINGERPRINT_MAX];
    fingerprint(plan->digest, buf_str(&p.identity), p.identity.len);
    fingerprint(contents, buf_str(&p.contents), p.contents.len);
    snprintf(plan->description, sizeof(plan->description), HELM_DESCRIPTION "%s", contents);
    json_array_insert_new(plan->arguments, 3, json_sprintf("--description=%s", plan->description));
    buf_free(&p.identity);
    buf_free(&p.contents);
    return rc ?: add_authorities(&p) ?: add_registries(&p) ?: add_chart(&p);
}

void helm_plan_free(struct helm_plan *plan)
{
    json_decref(plan->files);
    json_decref(plan->arguments);
}

/* ---- the release ---- */

int64_t helm_step_us(const json_t *chart)
{
    int64_t nanos;
    if (!cel_duration_parse(&nanos, json_str_or_empty(chart, "spec", "timeout")) ||
        nanos / 1000 < TIMEOUT_MIN_US)
        return TIMEOUT_US;
    return nanos / 1000 < TIMEOUT_MAX_US ? nanos / 1000 : TIMEOUT_MAX_US;
}

int64_t helm_timeout_us(const json_t *chart)
{
    const int64_t us = helm_step_us(chart);
    return us > TIMEOUT_US ? us : TIMEOUT_US;
}

static bool is_unfinished_rollback(const json_t *revision)
{
    const char *state = json_str_or_empty(revision, "status");
    const bool is_rollback =
        !strncmp(json_str_or_empty(revision, "description"), "Rollback ", strlen("Rollback "));
    return is_rollback && (!strcmp(state, "failed") || !strcmp(state, "pending-rollback"));
}

int64_t helm_matching_revision(const struct helm_plan *plan, const json_t *history)
{
    size_t i = json_array_size(history);
    while (i && is_unfinished_rollback(json_array_get(history, i - 1)))
        i--;
    const json_t *last = json_array_get(history, i - 1);
    const char *state = json_str_or_empty(last, "status");
    if (strcmp(state, "deployed") != 0 && strcmp(state, "superseded") != 0)
        return 0;
    const char *description = json_str_or_empty(last, "description");
    while (i--) {
        const json_t *earlier = json_array_get(history, i);
        mem_auto char *rollback =
            mem_printf("Rollback to %lld", (long long)json_int_or(0, earlier, "revision"));
        if (!strcmp(description, rollback))
            description = json_str_or_empty(earlier, "description");
    }
    return strcmp(description, plan->description) ? 0 : json_int_or(0, last, "revision");
}

/* Helm also calls a release failed when it was ended in the middle, as by a restart of the node. That is no
 * reason to uninstall it, with the claims of its volumes. */
enum helm_repair helm_repair(const struct helm_input *in, const char *state)
{
    const char *policy = json_or_empty_(setting(in, "failurePolicy"));
    /* What it was to take over would go with it. Helm refuses to go on, which the status tells. */
    if (!strcmp(state, "pending-install") && json_is_true(setting(in, "takeOwnership")))
        return HELM_GO_ON;
    if (!strcmp(state, "pending-install") || !strcmp(state, "uninstalling"))
        return HELM_UNINSTALL;
    if (!strcmp(state, "pending-upgrade") || !strcmp(state, "pending-rollback"))
        return HELM_ROLL_BACK;
    if (strcmp(state, "failed") != 0 || strcmp(kube_condition_status(in->chart, "Failed"), "True") != 0)
        return HELM_GO_ON;
    return !strcmp(policy, "abort") ? HELM_LEAVE : !strcmp(policy, "reinstall") ? HELM_UNINSTALL : HELM_GO_ON;
}

json_t *helm_status(const json_t *chart, const char *node, const char *reason, const char *message,
                    const char *digest, int64_t now_us)
{
    bool ready = !strcmp(reason, HELM_DEPLOYED), failed = !ready && strcmp(reason, HELM_AT_WORK) != 0;
    return json_pack(
        "{ss ss* s[oo]}", "node", node, "digest", digest, "conditions",
        condition_new_observed(chart, &(struct condition){"Ready", ready, reason, message}, now_us),
        condition_new_observed(chart, &(struct condition){"Failed", failed, reason, failed ? message : ""},
                               now_us));
}
