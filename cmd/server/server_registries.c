/* Finds and reads the registries.yaml of katena server. */
#include "server_options.h"
#include "settings.h"

#include "base/log.h"
#include "base/mem.h"
#include "cri/registries.h"

#include <libgen.h>
#include <unistd.h>

#define K3S_FILE "/etc/rancher/k3s/" REGISTRIES_FILE

/* In the directory of the configuration file. The caller frees it. */
static char *usual_path(const json_t *settings)
{
    const char *named = settings_last(settings, "config") ?: getenv("KATENA_CONFIG");
    mem_auto char *config = settings_path(named && *named ? named : SETTINGS_FILE);
    return mem_printf("%s/" REGISTRIES_FILE, dirname(config));
}

void server_take_registries(struct server_arguments *a, json_t *mistakes)
{
    mem_auto char *usual = usual_path(a->settings);
    const char *path = a->registries_file ?: access(usual, F_OK) == 0 ? usual : NULL;
    if (a->node.control_plane_only)
        return;
    if (path && a->node.container_runtime_endpoint)
        log_warn("server", "%s has no effect with --container-runtime-endpoint: configure that runtime",
                 path);
    else if (path)
        a->node.registries = a->registries = registries_read(path, a->no_default_endpoint, mistakes);
    else if (access(K3S_FILE, F_OK) == 0)
        log_warn("server", K3S_FILE " is not read: copy it to %s, or name it with --private-registry", usual);
}
