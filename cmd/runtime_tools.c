/* katena ctr and katena crictl: these tools, pointed at the runtime of this host's node. */
#include "runtime_tools.h"

#include "commands.h"
#include "output.h"
#include "settings.h"

#include "base/mem.h"
#include "base/subprocess.h"
#include "cri/containerd.h"
#include "cri/external.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

const struct help ctr_help = {
    .name = "ctr",
    .summary = "Run ctr against the containerd of the local node",
    .description = "Run containerd's ctr with the socket of the local node and the namespace k8s.io, unless "
                   "$CONTAINERD_ADDRESS and $CONTAINERD_NAMESPACE name others. All arguments are passed to "
                   "ctr. $KATENA_DATA_DIR selects another data directory.",
    .usage = HELP_LIST({"[ARGUMENT...]", NULL}),
};

const struct help crictl_help = {
    .name = "crictl",
    .summary = "Run crictl against the container runtime of the local node",
    .description = "Run crictl with the socket of the local node, unless $CONTAINER_RUNTIME_ENDPOINT names "
                   "another. crictl has to be installed. All arguments are passed to it. $KATENA_DATA_DIR "
                   "selects another data directory.",
    .usage = HELP_LIST({"[ARGUMENT...]", NULL}),
};

char *runtime_tools_socket(const char *data_dir)
{
    json_auto_t *settings = json_object(), *mistakes = json_array();
    data_dir = data_dir ?: settings_data_dir();
    mem_auto char *absolute = realpath(data_dir, NULL);
    settings_read_files(settings, NULL, mistakes); /* the server reports them */
    settings_read_variable(settings, "container-runtime-endpoint");
    const char *endpoint = settings_last(settings, "container-runtime-endpoint");
    return endpoint ? mem_strdup(cri_endpoint_path(endpoint)) : containerd_socket(absolute ?: data_dir);
}

/* program is NULL if it was not found. */
static int run_tool(const char *program, char **argv, const char *package)
{
    if (!program) {
        output_error("%s was not found: install %s", argv[0], package);
        return 1;
    }
    execv(program, argv);
    output_error("cannot start %s: %s", program, strerror(errno));
    return 1;
}

int cmd_ctr(int argc, char **argv)
{
    mem_auto char *socket = runtime_tools_socket(NULL);
    (void)argc;
    setenv("CONTAINERD_ADDRESS", socket, 0);
    setenv("CONTAINERD_NAMESPACE", "k8s.io", 0);
    mem_auto char *program = containerd_find_ctr(getenv("CONTAINERD_ADDRESS") ?: socket);
    return run_tool(program, argv, "containerd");
}

int cmd_crictl(int argc, char **argv)
{
    mem_auto char *socket = runtime_tools_socket(NULL), *url = mem_printf("unix://%s", socket);
    (void)argc;
    setenv("CONTAINER_RUNTIME_ENDPOINT", url, 0);
    setenv("IMAGE_SERVICE_ENDPOINT", getenv("CONTAINER_RUNTIME_ENDPOINT") ?: url, 0);
    mem_auto char *program = subprocess_find(argv[0]);
    return run_tool(program, argv, "cri-tools");
}
