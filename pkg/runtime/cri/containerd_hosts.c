/* Keeps the hosts.toml files that are generated from registries.yaml up to date. */
#include "cri/containerd_internal.h"

#include "base/mem.h"
#include "cri/registries_render.h"
#include "cri/registry_hosts.h"

#include <dirent.h>
#include <unistd.h>

static void remove_others(const char *root, const json_t *files)
{
    DIR *dir = opendir(root);
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        mem_auto char *path = mem_printf("%s/%s", root, entry->d_name);
        if (*entry->d_name != '.' && !json_object_get(files, entry->d_name))
            containerd__remove_tree(path);
    }
    if (dir)
        closedir(dir);
}

int containerd__write_hosts(const struct containerd_options *options, struct err *err)
{
    mem_auto char *root = mem_printf("%s" REGISTRY_HOSTS_GENERATED, options->data_dir);
    json_auto_t *files = registries_render_hosts(options->registries);
    const char *name;
    json_t *text;
    json_object_foreach(files, name, text)
    {
        mem_auto char *dir = mem_printf("%s/%s", root, name), *path = mem_printf("%s/hosts.toml", dir);
        if (containerd__make_dirs(dir, err) ||
            containerd__write_file(path, json_string_value(text), 0644, err))
            return err->code;
    }
    remove_others(root, files);
    return 0;
}
