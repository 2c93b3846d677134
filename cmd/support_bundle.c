/* katena support-bundle: one archive for whoever is asked for help. It is wanted most when the node is down,
 * so what cannot be had is noted, and the rest is taken. */
#include "commands.h"
#include "output.h"
#include "progress.h"
#include "settings.h"
#include "subcommand.h"
#include "support_hide.h"

#include "base/child.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/subprocess.h"
#include "base/tree_remove.h"
#include "codec/json.h"
#include "codec/json_indent.h"

#include <stdio.h>
#include <time.h>
#include <unistd.h>

#define TIMEOUT_S INT64_C(60)
#define ANSWER_MAX ((size_t)128 << 20)
#define COUNT(array) (sizeof(array) / sizeof(*(array)))

const struct help support_bundle_help = {
    .name = "support-bundle",
    .summary = "Collect diagnostics into an archive, with secrets redacted",
    .description = "Collect the configuration, logs and state of the local node and its cluster into an "
                   "archive for troubleshooting. Secrets are redacted.",
    .usage = HELP_LIST({"[OPTION...]", NULL}),
    .options = HELP_LIST({"-o, --output FILE", "Name of the archive (default katena-support-TIME.tar.gz)."},
                         HELP_DATA_DIR),
};

static const char *const questions[][2] = {
    {"troubles.json", "/katena/v1/ui/troubles"},
    {"chain.json", "/katena/v1/ui/chain"},
    {"status.json", "/katena/v1/status"},
    {"upgrade.json", "/katena/v1/upgrade"},
    {"metrics.txt", "/metrics"},
    {"nodes.json", "/api/v1/nodes"},
    {"pods.json", "/api/v1/pods"},
    {"events.json", "/api/v1/events"},
    {"services.json", "/api/v1/services"},
    {"claims.json", "/api/v1/persistentvolumeclaims"},
    {"volumes.json", "/api/v1/persistentvolumes"},
    {"deployments.json", "/apis/apps/v1/deployments"},
    {"statefulsets.json", "/apis/apps/v1/statefulsets"},
    {"daemonsets.json", "/apis/apps/v1/daemonsets"},
    {"jobs.json", "/apis/batch/v1/jobs"},
};

/* For the shell: $0 is this program, and $1 the data directory. */
static const char *const scripts[][2] = {
    {"host.txt",
     "\"$0\" version; date -u; uname -a; cat /etc/os-release /proc/loadavg /proc/meminfo; df -hT \"$1\""},
    {"check.txt", "\"$0\" check --data-dir \"$1\""},
    {"network.txt", "ip address; ip route; ip -6 route; nft list ruleset"},
    {"changes.txt", "\"$0\" chain log --all --without-content --oneline --limit 1000 --data-dir \"$1\""},
    {"katena.log", "if [ -d /run/openrc ]; then tail -n 10000 /var/log/katena.log; "
                   "else journalctl --unit katena --lines 10000 --output cat --no-pager; fi"},
};

struct bundle {
    const char *output, *data_dir;
    char *dir;
    json_t *secrets;
    struct buf missing;
};

static void note_missing(struct bundle *bundle, const char *what, const struct err *err)
{
    buf_printf(&bundle->missing, "%s: %s\n", what, err->message);
}

static void put_text(struct bundle *bundle, const char *name, struct buf *text)
{
    mem_auto char *path = mem_printf("%s/%s", bundle->dir, name);
    struct err err;
    hide_noted(text, bundle->secrets);
    if (file_replace(path, buf_str(text), text->len, &err))
        note_missing(bundle, name, &err);
}

static void put_value(struct bundle *bundle, const char *name, const json_t *value)
{
    buf_auto struct buf compact = BUF_INIT, text = BUF_INIT;
    json_dump_buf(&compact, value);
    json_indent_put(&text, &(struct json_indent){0}, compact.data, compact.len);
    put_text(bundle, name, &text);
}

static void put_settings(struct bundle *bundle)
{
    json_auto_t *settings = json_object(), *mistakes = json_array();
    struct err err;
    settings_read_files(settings, NULL, mistakes);
    for (size_t i = 0; i < json_array_size(mistakes); i++) {
        err_set(&err, ERR_INVALID, "%s", json_string_value(json_array_get(mistakes, i)));
        note_missing(bundle, "configuration.json", &err);
    }
    hide_settings(settings, bundle->secrets);
    put_value(bundle, "configuration.json", settings);
}

static int put_answer(struct bundle *bundle, struct remote *remote, const char *name, const char *path,
                      struct err *err)
{
    https_answer_auto struct https_answer answer = {0};
    const struct https_request request = {
        .url = path, .timeout_ms = TIMEOUT_S * 1000, .answer_max = ANSWER_MAX};
    progress_show("Collecting %s", name);
    int rc = remote_do(remote, request, &answer, err);
    if (rc)
        return rc;
    if (!strstr(name, ".json")) {
        put_text(bundle, name, &answer.body);
        return 0;
    }
    json_auto_t *value = json_parse_stored(buf_str(&answer.body), answer.body.len, err);
    if (!value)
        return ERR_CORRUPT;
    hide_fields(value);
    put_value(bundle, name, value);
    return 0;
}

/* Secrets are read in order to hide them where a message repeats one. */
static int put_cluster(struct bundle *bundle, const struct remote_options *where, struct err *err)
{
    json_auto_t *secrets = NULL;
    struct remote remote;
    int rc = remote_open_options(&remote, where, err);
    if (rc)
        return rc;
    rc = remote_ask(&remote, "GET", "/api/v1/secrets?fieldSelector=type!%3Dhelm.sh/release.v1", NULL,
                    TIMEOUT_S, &secrets, err);
    hide_note_secrets(secrets, bundle->secrets);
    for (size_t i = 0; !rc && i < COUNT(questions); i++)
        if (put_answer(bundle, &remote, questions[i][0], questions[i][1], err))
            note_missing(bundle, questions[i][0], err);
    remote_close(&remote);
    return rc;
}

static int run_script(const char *script, const char *first, const char *second, struct buf *out,
                      struct err *err)
{
    const char *const argv[] = {"/bin/sh", "-c", script, first, second, NULL};
    return subprocess_run(&(struct subprocess_call){.argv = argv, .timeout_us = 5 * TIMEOUT_S * 1000000}, out,
                          err);
}

static void put_host(struct bundle *bundle)
{
    struct err err;
    for (size_t i = 0; i < COUNT(scripts); i++) {
        mem_auto char *script = mem_printf("exec 2>&1; %s; true", scripts[i][1]);
        buf_auto struct buf text = BUF_INIT;
        progress_show("Collecting %s", scripts[i][0]);
        if (run_script(script, child_program(), bundle->data_dir, &text, &err))
            note_missing(bundle, scripts[i][0], &err);
        put_text(bundle, scripts[i][0], &text);
    }
}

static int write_bundle(struct bundle *bundle, const struct remote_options *where, struct err *err)
{
    mem_auto char *dir = mem_printf("%s/katena-support.XXXXXX", getenv("TMPDIR") ?: "/tmp");
    json_auto_t *secrets = json_object();
    if (access(bundle->output, F_OK) == 0)
        return err_set(err, ERR_EXISTS, "%s already exists: specify another file with -o", bundle->output);
    if (!mkdtemp(dir))
        return err_set_errno(err, "cannot create %s", dir);
    bundle->dir = dir;
    bundle->secrets = secrets;
    put_settings(bundle);
    if (put_cluster(bundle, where, err))
        note_missing(bundle, "the cluster", err);
    put_host(bundle);
    progress_end();
    if (bundle->missing.len) {
        put_text(bundle, "missing.txt", &bundle->missing);
        fprintf(stderr,
                "These parts could not be collected:\n"
                "%s",
                buf_str(&bundle->missing));
    }
    buf_free(&bundle->missing);
    int rc = run_script("set -C; umask 077; tar -cz -C \"$0\" --transform 's,^\\.,katena-support,' . >\"$1\"",
                        dir, bundle->output, NULL, err);
    tree_remove(dir);
    return rc;
}

static int take_output(void *bundle, int option)
{
    (void)option;
    ((struct bundle *)bundle)->output = optarg;
    return -1;
}

int cmd_support_bundle(int argc, char **argv)
{
    static const struct option table[] = {{"output", required_argument, NULL, 'o'}, {0}};
    static const struct command_options options = {&support_bundle_help, "o:", table, take_output};
    struct remote_options where = {0};
    char name[64];
    struct bundle bundle = {.output = name};
    struct err err;
    time_t now = time(NULL);
    strftime(name, sizeof(name), "katena-support-%Y%m%d-%H%M%S.tar.gz", gmtime_r(&now, &(struct tm){0}));
    int status = command_options_read(&options, &where, &bundle, argc, argv);
    if (status >= 0)
        return status;
    if (optind < argc) {
        output_error("unexpected argument \"%s\"", argv[optind]);
        return 2;
    }
    bundle.data_dir = where.data_dir ?: settings_data_dir();
    if (!where.kubeconfig) /* $KUBECONFIG may lead to another cluster */
        where.data_dir = bundle.data_dir;
    if (write_bundle(&bundle, &where, &err)) {
        output_error("%s", err.message);
        return 1;
    }
    printf("Wrote %s. It contains names, addresses and log messages: review it before you share it.\n",
           bundle.output);
    return 0;
}
