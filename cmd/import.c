/* katena import: takes over what another cluster has. */
#include "commands.h"
#include "output.h"
#include "progress.h"
#include "settings.h"
#include "subcommand.h"

#include "base/mem.h"
#include "import/import.h"

#include <signal.h>

#define ASK_TIMEOUT_S 120L

const struct help import_help = {
    .name = "import",
    .summary = "Import the objects and volumes of another cluster, such as k3s",
    .description = "Import the objects, Secrets and local-path volumes of a running cluster, such as k3s, "
                   "into the cluster of the local node. The source cluster is not changed.",
    .usage = HELP_LIST({"--from KUBECONFIG [OPTION...]", NULL}),
    .options = HELP_LIST(
        {"--from KUBECONFIG", "Kubeconfig of the source cluster, such as /etc/rancher/k3s/k3s.yaml."},
        {"--dry-run", "Only report what would be skipped or would behave differently."},
        {"--volumes-from DIR",
         "A copy or mount of the source cluster's storage directory, if that cluster runs on another host."},
        HELP_DATA_DIR, HELP_JSON),
};

enum { OPT_FROM = 256, OPT_DRY_RUN, OPT_VOLUMES };

static const struct option own_options[] = {
    {"from", required_argument, NULL, OPT_FROM},
    {"dry-run", no_argument, NULL, OPT_DRY_RUN},
    {"volumes-from", required_argument, NULL, OPT_VOLUMES},
    {0},
};

struct import_arguments {
    const char *from;
    struct import_options options;
};

static int take_option(void *arguments, int option)
{
    struct import_arguments *a = arguments;
    if (option == OPT_FROM)
        a->from = settings_path_argument(optarg);
    else if (option == OPT_VOLUMES)
        a->options.volumes_from = settings_path_argument(optarg);
    else
        a->options.dry_run = true;
    return -1;
}

static int ask(void *remote, const char *method, const char *path, const json_t *body, json_t **out,
               struct err *err)
{
    progress_show("Importing: %s %.*s", method, (int)strcspn(path, "?"), path);
    return remote_ask(remote, method, path, body, ASK_TIMEOUT_S, out, err);
}

/* Never by $KUBECONFIG, which is likely to be the other cluster's. */
static int run(const char *kubeconfig, const char *data_dir, struct import_options options, struct err *err)
{
    struct remote from = {0}, to = {0};
    mem_auto char *absolute = realpath(data_dir, NULL);
    options.from = (struct import_api){ask, &from};
    options.to = (struct import_api){ask, &to};
    options.data_dir = absolute;
    int rc = remote_open_options(&to, &(struct remote_options){.data_dir = data_dir}, err);
    if (!rc)
        rc = remote_open(&from, kubeconfig, true, err);
    from.any_cluster = true;
    if (!rc)
        rc = import_run(&options, err);
    remote_close(&from);
    remote_close(&to);
    return rc;
}

int cmd_import(int argc, char **argv)
{
    static const struct command_options options = {&import_help, "", own_options, take_option};
    struct import_arguments a = {0};
    struct remote_options here = {0};
    struct err err;
    int status = command_options_read(&options, &here, &a, argc, argv);
    if (status >= 0)
        return status;
    if (!a.from || here.kubeconfig || optind < argc)
        return help_exit(&import_help, false);
    signal(SIGPIPE, SIG_IGN);
    json_auto_t *result = json_pack("{sb s[]}", "dryRun", a.options.dry_run, "findings");
    a.options.result = result;
    a.options.report = progress_stream(output_is_json() ? stderr : stdout);
    int rc = run(a.from, here.data_dir ?: settings_data_dir(), a.options, &err);
    fclose(a.options.report);
    if (output_is_json() && (!rc || json_array_size(json_object_get(result, "findings"))))
        output_json(result);
    fflush(stdout);
    if (rc)
        output_error("%s", err.message);
    return rc ? 1 : 0;
}
