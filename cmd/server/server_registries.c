/* Finds and reads the registries.yaml of katena server. */
#include "server_options.h"
#include "settings.h"

#include "base/log.h"
#include "base/mem.h"
#include "cri/registries.h"

#include <errno.h>
#include <libgen.h>
#include <string.h>
#include <unistd.h>

#define K3S_FILE "/etc/rancher/k3s/" REGISTRIES_FILE

/* In the directory of the configuration file. The caller frees it. */
static char *usual_path(const json_t *settings)
{
    const char *named = settings_last(settings, "config") ?: getenv("KATENA_CONFIG");
    mem_auto char *config = settings_path(named && *named ? named : SETTINGS_FILE);
    return mem_printf("%s/" REGISTRIES_FILE, dirname(config));
}

/* NULL: there is none. A default need not exist, even if it is spelled out. Any other name may be a typo. */
static const char *choose_file(const char *named, const char *usual)
{
    const char *path = named ?: usual;
    bool is_default = !strcmp(path, usual) || !strcmp(path, K3S_FILE);
    return is_default && access(path, F_OK) != 0 && (!named || errno == ENOENT) ? NULL : path;
}

void server_take_registries(struct server_arguments *a, json_t *mistakes)
{
    mem_auto char *usual = usual_path(a->settings);
    const char *path = choose_file(a->registries_file, usual);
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
