/* See external.h. */
#include "cri/external.h"

#include "codec/json.h"
#include "cri/external.pb-c.h"
#include "cri/grpc.h"
#include "cri/runtime.h"

#define SERVICE "/runtime.v1.RuntimeService/"
#define SCHEME "unix://"
#define TIMEOUT_MS 30000
#define PEEK_TIMEOUT_MS 3000

const char *cri_endpoint_path(const char *endpoint)
{
    return strncmp(endpoint, SCHEME, strlen(SCHEME)) != 0 ? endpoint : endpoint + strlen(SCHEME);
}

/* containerd 1 has no RuntimeConfig, but shows its configuration in a verbose status. */
static bool status_names_systemd(struct grpc_channel *channel)
{
    Cri__StatusRequest request = CRI__STATUS_REQUEST__INIT;
    External__VerboseStatusResponse *status = NULL;
    json_auto_t *config = NULL;
    request.verbose = true;
    if (grpc_call(channel, SERVICE "Status", &request.base, &external__verbose_status_response__descriptor,
                  TIMEOUT_MS, (ProtobufCMessage **)&status, NULL))
        return false;
    for (size_t i = 0; !config && i < status->n_info; i++)
        if (!strcmp(status->info[i]->key, "config"))
            config = json_parse(status->info[i]->value, strlen(status->info[i]->value), NULL);
    cri_free(status);
    const char *usual = json_str_or_empty(config, "containerd", "defaultRuntimeName");
    return json_bool_at(config, "systemdCgroup") ||
           json_bool_at(config, "containerd", "runtimes", usual, "options", "SystemdCgroup");
}

static bool has_systemd_driver(struct grpc_channel *channel)
{
    const Cri__Empty request = CRI__EMPTY__INIT;
    External__RuntimeConfigResponse *config = NULL;
    if (grpc_call(channel, SERVICE "RuntimeConfig", &request.base,
                  &external__runtime_config_response__descriptor, TIMEOUT_MS, (ProtobufCMessage **)&config,
                  NULL))
        return status_names_systemd(channel);
    bool systemd =
        config->linux_config && config->linux_config->cgroup_driver == EXTERNAL__CGROUP_DRIVER__SYSTEMD;
    cri_free(config);
    return systemd;
}

int cri_check_cgroup_driver(const char *socket_path, bool *systemd, struct err *err)
{
    const Cri__VersionRequest request = CRI__VERSION_REQUEST__INIT;
    Cri__VersionResponse *version = NULL;
    struct grpc_channel *channel = grpc_open(socket_path);
    int rc = grpc_call(channel, SERVICE "Version", &request.base, &cri__version_response__descriptor,
                       TIMEOUT_MS, (ProtobufCMessage **)&version, err);
    *systemd = !rc && has_systemd_driver(channel);
    if (*systemd && strcmp(version->runtime_name, "containerd") != 0)
        rc = err_set(
            err, ERR_INVALID,
            "the runtime at %s has the systemd cgroup driver, which katena supports only with containerd: "
            "set cgroup_manager = \"cgroupfs\" and conmon_cgroup = \"pod\" in CRI-O",
            socket_path);
    cri_free(version);
    grpc_close(channel);
    return rc;
}

Cri__ListPodSandboxResponse *cri_peek_sandboxes(const char *socket_path)
{
    const Cri__ListPodSandboxRequest request = CRI__LIST_POD_SANDBOX_REQUEST__INIT;
    Cri__ListPodSandboxResponse *list = NULL;
    struct grpc_channel *channel = grpc_open(socket_path);
    int rc = grpc_call(channel, SERVICE "ListPodSandbox", &request.base,
                       &cri__list_pod_sandbox_response__descriptor, PEEK_TIMEOUT_MS,
                       (ProtobufCMessage **)&list, NULL);
    grpc_close(channel);
    return rc ? NULL : list;
}
