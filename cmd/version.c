/* katena version */
#include "commands.h"
#include "output.h"

#include "katena_commit.h"

#include "base/mem.h"
#include "katena_version.h"

#include <time.h>

#define KUBERNETES_VERSION "v" KUBERNETES_RELEASE

const struct help version_help = {
    .name = "version",
    .summary = "Print the version",
    .description =
        "Print the release and the commit of this binary, and the Kubernetes API version that it serves.",
    .usage = HELP_LIST({"[OPTION...]", NULL}),
    .options = HELP_LIST(HELP_JSON),
};

/* Scripts take the second word as the version, and hack/package the last three as the commit and its time. */
int cmd_version(int argc, char **argv)
{
    char when[32];
    int status = output_take_format(&argc, argv);
    if (status >= 0)
        return status;
    if (help_is_option(argv[argc - 1]))
        return help_exit(&version_help, true);
    strftime(when, sizeof(when), "%FT%TZ", gmtime_r(&(time_t){KATENA_COMMIT_TIME_S}, &(struct tm){0}));
    const char *commit = *KATENA_COMMIT ? KATENA_COMMIT : NULL;
    mem_auto char *origin = commit ? mem_printf(", commit %s of %s", commit, when) : NULL;
    output_result(json_pack("{ss ss ss* ss*}", "version", KATENA_VERSION, "kubernetesVersion",
                            KUBERNETES_VERSION, "commit", commit, "commitTime", commit ? when : NULL),
                  "katena %s (Kubernetes API " KUBERNETES_VERSION ")%s", KATENA_VERSION, origin ?: "");
    return 0;
}
