/* katena kubectl and katena demo: the kubectl that comes with the package, pointed at this host's node. */
#include "commands.h"
#include "output.h"
#include "progress.h"
#include "settings.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/no_proxy.h"
#include "base/subprocess.h"
#include "client/kubeconfig.h"
#include "https/https.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#define STEP_TIMEOUT_US INT64_C(300000000)
#define TRIES 60 /* one a second */
#define PAGE_TIMEOUT_MS 2000
#define PAGE_MAX 65536
#define WORDS_MAX 8

const struct help kubectl_help = {
    .name = "kubectl",
    .summary = "Run kubectl against the local node",
    .description = "Run kubectl with the administrator's kubeconfig of the local node, or with $KUBECONFIG "
                   "if that is set. All arguments are passed to kubectl; `katena kubectl --help` lists them.",
    .usage = HELP_LIST({"[ARGUMENT...]", NULL}),
};

const struct help demo_help = {
    .name = "demo",
    .summary = "Deploy a sample application and send it an HTTP request",
    .description = "Deploy a sample application on the local node, and send it an HTTP request.",
    .usage = HELP_LIST({"[--delete]", NULL}),
    .options = HELP_LIST({"--delete", "Delete the sample application and its namespace, katena-demo."}),
};

static char *find_kubectl(void)
{
    char *program = subprocess_find("kubectl");
    if (!program)
        output_error("kubectl was not found: install katena's package, or put kubectl on the PATH");
    return program;
}

/* With bind-address, the kubeconfig does not name the loopback, which alone kubectl reaches without a proxy.
 */
static void bypass_proxy(const char *path)
{
    buf_auto struct buf text = BUF_INIT;
    struct kubeconfig config = {0};
    struct err err;
    if (!file_read(&text, path, NULL) &&
        !kubeconfig_read(&config, &(struct kubeconfig_source){path, buf_str(&text), text.len}, 1, &err)) {
        mem_auto char *host = https_url_host(config.server),
                      *bare = host ? mem_strndup(host + (*host == '['), strcspn(host + (*host == '['), "]"))
                                   : NULL;
        no_proxy_set(bare);
    }
    kubeconfig_free(&config);
}

/* False, with errno: it cannot be read. */
static bool use_own_kubeconfig(void)
{
    static char path[PATH_MAX];
    if (!*path)
        snprintf(path, sizeof(path), "%s/kubeconfig", settings_data_dir());
    bypass_proxy(path);
    return access(path, R_OK) == 0 && setenv("KUBECONFIG", path, 1) == 0;
}

int cmd_kubectl(int argc, char **argv)
{
    mem_auto char *program = find_kubectl();
    (void)argc;
    if (!program)
        return 1;
    if (!*(getenv("KUBECONFIG") ?: "") && !use_own_kubeconfig() && isatty(STDERR_FILENO))
        output_error("cannot use the node's kubeconfig: %s", strerror(errno));
    mem_auto char **env = no_proxy_environment(environ);
    execve(program, argv, env);
    output_error("cannot start %s: %s", program, strerror(errno));
    return 1;
}

/* ---- the demo ---- */

struct demo {
    const char *program;
    struct buf output; /* of the last command */
    struct err err;
};

static int run(struct demo *d, bool shown, const char *const *words)
{
    const char *argv[WORDS_MAX] = {d->program, "--namespace=katena-demo"};
    buf_auto struct buf line = BUF_INIT;
    for (size_t i = 0; words[i]; i++) {
        argv[i + 2] = words[i];
        buf_printf(&line, " %s", words[i]);
    }
    if (shown)
        printf("$ katena kubectl -n katena-demo%s\n", buf_str(&line));
    fflush(stdout);
    buf_clear(&d->output);
    progress_show("Running kubectl%s", buf_str(&line));
    mem_auto char **env = no_proxy_environment(environ);
    const struct subprocess_call call = {
        .argv = argv, .env = (const char *const *)env, .timeout_us = STEP_TIMEOUT_US};
    int rc = subprocess_run(&call, &d->output, &d->err);
    progress_end();
    if (shown)
        puts(buf_str(&d->output));
    return rc;
}
#define show(d, ...) run(d, true, (const char *const[]){__VA_ARGS__, NULL})
#define ask(d, ...) run(d, false, (const char *const[]){__VA_ARGS__, NULL})

/* It may have been installed a moment ago. */
static int await_node(struct demo *d)
{
    for (int tries = 0; tries < TRIES; tries++) {
        bool readable = use_own_kubeconfig();
        if (!readable && errno != ENOENT)
            return err_set_errno(&d->err, "cannot read the node's kubeconfig, which requires root");
        if (readable && !ask(d, "get", "--raw=/readyz"))
            return 0;
        if (!tries)
            fputs("Waiting for the node.\n", stderr);
        sleep(1);
    }
    return err_set(&d->err, ERR_UNAVAILABLE,
                   "the node does not respond: see `katena check` and `journalctl -u katena`");
}

static int fetch_page(struct demo *d)
{
    int rc = ask(d, "get", "service/hello", "--output=jsonpath={.spec.clusterIP}");
    if (rc)
        return rc;
    const char *address = buf_str(&d->output);
    mem_auto char *url = mem_printf(strchr(address, ':') ? "http://[%s]/" : "http://%s/", address);
    printf("$ curl %s\n", url);
    const struct https_request request = {.url = url, .timeout_ms = PAGE_TIMEOUT_MS, .answer_max = PAGE_MAX};
    https_answer_auto struct https_answer answer = {.status = 0};
    struct https_client *client = NULL;
    progress_show("Waiting for the Service");
    rc = https_open(&client, &(struct https_options){.plain_too = true}, &d->err);
    for (int tries = 1; client && (rc = https_do(client, &request, &answer, &d->err)) && tries < TRIES;
         tries++)
        sleep(1);
    https_close(client);
    progress_end();
    fputs(buf_str(&answer.body), stdout);
    return rc ? err_wrap(&d->err, "the Service does not respond") : 0;
}

static int deploy(struct demo *d)
{
    mem_auto char *sample = subprocess_find_data("sample.yaml");
    if (!sample)
        return err_set(
            &d->err, ERR_NOT_FOUND,
            "the sample application is part of the package; in a source checkout, use ./hack/run instead");
    int rc = await_node(d);
    if (!rc && ask(d, "get", "namespace/katena-demo"))
        rc = show(d, "create", "namespace", "katena-demo");
    rc = rc ?: show(d, "apply", "-f", sample);
    rc = rc ?: show(d, "rollout", "status", "deployment/hello", "--timeout=3m");
    rc = rc ?: show(d, "get", "pods,services");
    rc = rc ?: fetch_page(d);
    if (!rc)
        puts("\nTo remove the sample application, run `katena demo --delete`.");
    return rc;
}

int cmd_demo(int argc, char **argv)
{
    bool deletes = argc == 2 && !strcmp(argv[1], "--delete");
    if (argc > 1 && !deletes)
        return help_exit(&demo_help, help_is_option(argv[1]));
    mem_auto char *program = find_kubectl();
    if (!program)
        return 1;
    struct demo d = {.program = program};
    int rc = deletes ? await_node(&d) ?: show(&d, "delete", "namespace/katena-demo", "--ignore-not-found")
                     : deploy(&d);
    buf_free(&d.output);
    fflush(stdout);
    if (rc)
        output_error("%s", d.err.message);
    return rc ? 1 : 0;
}
