/* Detects the host's runtimes other than runc: the handlers that a RuntimeClass may name. */
#include "cri/containerd_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/subprocess.h"
#include "cri/oci_runtime.h"

#include <dirent.h>
#include <string.h>
#include <unistd.h>

/* The handlers have the names that k3s, or else the programs' own manuals, give them. */
static const struct {
    const char *handler, *program;
    const char *shim; /* the type under which containerd finds the program; NULL: it takes runc's arguments */
} known[] = {
    {"crun", "crun", NULL},
    {"nvidia", "nvidia-container-runtime", NULL},
    {"nvidia-cdi", "nvidia-container-runtime.cdi", NULL},
    {"nvidia-experimental", "nvidia-container-runtime-experimental", NULL},
    {"kata", "containerd-shim-kata-v2", "io.containerd.kata.v2"},
    {"lunatic", "containerd-shim-lunatic-v1", "io.containerd.lunatic.v1"},
    {"runsc", "containerd-shim-runsc-v1", "io.containerd.runsc.v1"},
    {"slight", "containerd-shim-slight-v1", "io.containerd.slight.v1"},
    {"spin", "containerd-shim-spin-v2", "io.containerd.spin.v2"},
    {"wasmedge", "containerd-shim-wasmedge-v1", "io.containerd.wasmedge.v1"},
    {"wasmer", "containerd-shim-wasmer-v1", "io.containerd.wasmer.v1"},
    {"wasmtime", "containerd-shim-wasmtime-v1", "io.containerd.wasmtime.v1"},
    {"wws", "containerd-shim-wws-v1", "io.containerd.wws.v1"},
};

static char *find_program(const char *name)
{
    static const char *const places[] = {"/usr/local/nvidia/toolkit", "/usr/local/sbin", "/usr/local/bin",
                                         "/usr/sbin", "/usr/bin"};
    for (size_t i = 0; i < sizeof(places) / sizeof(*places); i++) {
        char *path = mem_printf("%s/%s", places[i], name);
        if (access(path, X_OK) == 0)
            return path;
        free(path);
    }
    return subprocess_find(name);
}

static bool is_free_name(const char *name)
{
    return !name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789-")] &&
           strcmp(name, OCI_RUNTIME_USUAL) != 0 && strcmp(name, OCI_RUNTIME_HANDLER) != 0;
}

static void add_own(json_t *handlers, const char *dir)
{
    struct dirent **entries = NULL;
    int count = scandir(dir, &entries, NULL, alphasort);
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        mem_auto char *path = mem_printf("%s/%s", dir, name);
        if (is_free_name(name) && access(path, X_OK) == 0)
            json_object_set_new(handlers, name, json_pack("{ss}", "program", path));
        else if (*name != '.')
            log_warn("containerd",
                     "%s is skipped: it is not an executable, or its name is not a valid handler name", path);
        free(entries[i]);
    }
    free(entries);
}

json_t *containerd__handlers(const char *data_dir)
{
    json_t *handlers = json_object();
    mem_auto char *own = mem_printf("%s/runtimes", data_dir);
    for (size_t i = 0; i < sizeof(known) / sizeof(*known); i++) {
        mem_auto char *path = find_program(known[i].program);
        if (path)
            json_object_set_new(handlers, known[i].handler,
                                json_pack("{ss ss*}", "program", path, "shim", known[i].shim));
    }
    add_own(handlers, own);
    return handlers;
}
