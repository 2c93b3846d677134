/* See release.h. */
#include "helm/release.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/no_proxy.h"
#include "base/subprocess.h"
#include "base/tree_remove.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helm/helm.h"
#include "pki/pki.h"

#include <sys/stat.h>

#define RUNS_MAX 4 /* history, repository, repair, upgrade */

struct release {
    const char *program, *dir, *name;
    const struct helm_input *in;
    int64_t timeout_us; /* of one run */
    int cancel_fd;
    struct err *err;
};

/* Of ours it gets only what the way to a repository takes. */
static json_t *environment(const struct release *r)
{
    static const char *const passed[] = {"HTTP_PROXY",  "HTTPS_PROXY",  "http_proxy",
                                         "https_proxy", "SSL_CERT_DIR", "SSL_CERT_FILE"};
    const json_t *chart = r->in->chart;
    json_t *all =
        json_pack("[s+ s+ s s s s+ s+]", "HOME=", r->dir, "TMPDIR=", r->dir, "KUBECONFIG=kubeconfig",
                  "HELM_REPOSITORY_CONFIG=" HELM_REPOSITORIES, "HELM_REGISTRY_CONFIG=" HELM_REGISTRIES,
                  "HELM_NAMESPACE=", json_str(chart, "spec", "targetNamespace") ?: kube_namespace(chart),
                  "HELM_DRIVER=", json_str_or_empty(chart, "spec", "driver"));
    for (size_t i = 0; i < sizeof(passed) / sizeof(*passed); i++)
        if (getenv(passed[i]))
            json_array_append_new(all, json_sprintf("%s=%s", passed[i], getenv(passed[i])));
    return all;
}

static const char **vector(const json_t *texts)
{
    const char **all = mem_calloc(json_array_size(texts) + 1, sizeof(char *));
    for (size_t i = 0; i < json_array_size(texts); i++)
        all[i] = json_string_value(json_array_get(texts, i));
    return all;
}

/* Takes the arguments. */
static int run(const struct release *r, json_t *arguments, struct buf *out)
{
    json_auto_t *words = arguments, *variables = environment(r);
    json_array_insert_new(words, 0, json_string_nocheck(r->program));
    mem_auto const char **argv = vector(words), **own = vector(variables);
    mem_auto char **env = no_proxy_environment((char *const *)(uintptr_t)own);
    const struct subprocess_call call = {.argv = argv,
                                         .env = (const char *const *)env,
                                         .dir = r->dir,
                                         .timeout_us = r->timeout_us,
                                         .cancel_fd = r->cancel_fd};
    return subprocess_run(&call, out, r->err);
}

static int uninstall(const struct release *r)
{
    mem_auto char *timeout = mem_printf("--timeout=%llds", (long long)(helm_step_us(r->in->chart) / 1000000));
    return run(r, json_pack("[ssss]", "uninstall", "--ignore-not-found", timeout, r->name), NULL);
}

/* *out stays NULL if there is no release. */
static int read_history(const struct release *r, json_t **out)
{
    buf_auto struct buf text = BUF_INIT;
    int rc = run(r, json_pack("[ssss]", "history", "--max=10", "--output=json", r->name), &text);
    if (rc)
        return strstr(r->err->message, "release: not found") ? 0 : rc;
    *out = json_parse(buf_str(&text), text.len, NULL);
    return 0;
}

static int repair(const struct release *r, const json_t *last)
{
    switch (helm_repair(r->in, json_str_or_empty(last, "status"))) {
    case HELM_UNINSTALL:
        return uninstall(r);
    case HELM_ROLL_BACK:
        return run(r, json_pack("[sss]", "rollback", "--no-hooks", r->name), NULL);
    case HELM_LEAVE:
        return err_set(r->err, ERR_CONFLICT,
                       "the failed release is left unchanged because of failurePolicy: %s",
                       json_str_or_empty(last, "description"));
    default:
        return 0;
    }
}

static int write_file(const struct release *r, const char *name, const char *bytes, size_t len)
{
    mem_auto char *path = mem_printf("%s/%s", r->dir, name);
    return file_replace(path, bytes, len, r->err);
}

static int prepare_chart(const struct release *r, const struct helm_plan *plan)
{
    const char *name;
    const json_t *bytes;
    buf_auto struct buf said = BUF_INIT;
    int rc = 0;
    json_object_foreach(plan->files, name, bytes) rc =
        rc ?: write_file(r, name, json_string_value(bytes), json_string_length(bytes));
    if (!rc && json_at(plan->files, HELM_REPOSITORIES))
        rc = run(r, json_pack("[ss]", "repo", "update"), &said);
    const char *why = strstr(buf_str(&said), "\n\t"); /* which it does not say among its errors */
    if (rc && why)
        return err_set(r->err, rc, "%.*s", (int)strcspn(why + 2, "\n"), why + 2);
    return rc;
}

/* Creates the objects that are missing, as an upgrade would. But it does not render the chart, which may draw
 * new passwords each time. */
static int apply_again(const struct release *r, int64_t revision)
{
    mem_auto char *number = mem_printf("%lld", (long long)revision);
    return run(r, json_pack("[ssss]", "rollback", "--no-hooks", r->name, number), NULL);
}

static int install(const struct release *r, const struct helm_plan *plan)
{
    json_auto_t *history = NULL;
    int rc = read_history(r, &history);
    if (rc)
        return rc;
    const int64_t matching = helm_matching_revision(plan, history);
    if (matching)
        return apply_again(r, matching);
    const json_t *last = json_array_get(history, json_array_size(history) - 1);
    return prepare_chart(r, plan) ?: repair(r, last) ?: run(r, json_copy(plan->arguments), NULL);
}

static int prepare(const struct release *r)
{
    static const char *const groups[] = {"system:masters"};
    buf_auto struct buf kubeconfig = BUF_INIT;
    if (tree_remove(r->dir) != 0 || mkdir(r->dir, 0700) != 0)
        return err_set_errno(r->err, "cannot create %s", r->dir);
    int rc = pki_user_kubeconfig(r->in->data_dir, HELM_USER, groups, 1, RUNS_MAX * (r->timeout_us / 1000000),
                                 &kubeconfig, r->err);
    return rc ?: write_file(r, "kubeconfig", kubeconfig.data, kubeconfig.len);
}

int helm_release(const char *program, const struct helm_input *in, const struct helm_plan *plan,
                 int cancel_fd, struct err *err)
{
    mem_auto char *dir = file_run_dir(in->data_dir, "helm");
    const struct release r = {.program = program,
                              .dir = dir,
                              .name = kube_name(in->chart),
                              .in = in,
                              .timeout_us = HELM_STEPS * helm_timeout_us(in->chart),
                              .cancel_fd = cancel_fd,
                              .err = err};
    int rc = prepare(&r) ?: plan ? install(&r, plan) : uninstall(&r);
    tree_remove(dir);
    return rc;
}
