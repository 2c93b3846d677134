/* See selinux.h. A label is user:role:type:level. */
#include "volume/selinux.h"

#include "base/buf.h"
#include "base/file.h"
#include "base/mem.h"
#include "codec/json.h"
#include "codec/json_texts.h"

#include <fcntl.h>
#include <string.h>
#include <sys/xattr.h>
#include <unistd.h>

#define KERNEL "/sys/fs/selinux"
#define ATTRIBUTE "security.selinux"
#define LABEL_MAX 4096
#define WAY_OUT ", or run without --selinux"

/* ---- the host ---- */

static char *setting_in(const char *file, const char *name)
{
    buf_auto struct buf text = BUF_INIT;
    return file_read(&text, file, NULL) ? NULL : selinux_setting(buf_str(&text), name);
}

static bool is_in_policy(const char *label)
{
    int fd = open(KERNEL "/context", O_RDWR | O_CLOEXEC);
    bool valid = fd >= 0 && write(fd, label, strlen(label) + 1) >= 0;
    if (fd >= 0)
        close(fd);
    return valid;
}

/* name: "process" or "file". *out is the caller's, also after a failure. */
static int read_label(char **out, const char *name, struct err *err)
{
    mem_auto char *policy = setting_in("/etc/selinux/config", "SELINUXTYPE");
    mem_auto char *file = mem_printf("/etc/selinux/%s/contexts/lxc_contexts", policy ?: "targeted");
    *out = setting_in("/usr/share/containers/selinux/contexts", name) ?: setting_in(file, name);
    if (*out && is_in_policy(*out))
        return 0;
    return err_set(err, ERR_INVALID, "the SELinux policy lacks %s: install a policy for containers" WAY_OUT,
                   *out ?: file);
}

int selinux_file_label(char **out, struct err *err)
{
    mem_auto char *process = NULL, *file = NULL;
    if (access(KERNEL "/enforce", F_OK) != 0)
        return err_set(err, ERR_INVALID, "SELinux is not enabled on this host: enable it" WAY_OUT);
    if (read_label(&process, "process", err) || read_label(&file, "file", err))
        return err->code;
    *out = mem_strdup(file);
    return 0;
}

bool selinux_can_relabel(const char *path)
{
    char label[LABEL_MAX];
    ssize_t len = getxattr(path, ATTRIBUTE, label, sizeof(label));
    return len > 0 && setxattr(path, ATTRIBUTE, label, (size_t)len, 0) == 0;
}

/* ---- pure ---- */

char *selinux_setting(const char *text, const char *name)
{
    mem_auto char *copy = mem_strdup(text);
    for (char *rest = copy, *line; (line = strsep(&rest, "\n"));) {
        char *words = NULL;
        const char *key = strtok_r(line, " \t=", &words);
        const char *value = key && !strcmp(key, name) ? strtok_r(NULL, " \t=\"", &words) : NULL;
        if (value)
            return mem_strdup(value);
    }
    return NULL;
}

const json_t *selinux_options(const json_t *pod, const json_t *container)
{
    return json_at(container, "securityContext", "seLinuxOptions")
               ?: json_at(pod, "spec", "securityContext", "seLinuxOptions");
}

static bool mounts(const json_t *container, const char *name)
{
    const json_t *list = json_object_get(container, "volumeMounts");
    for (size_t i = 0; i < json_array_size(list); i++)
        if (!strcmp(json_str_or_empty(json_array_get(list, i), "name"), name))
            return true;
    return false;
}

static bool same_files(const json_t *a, const json_t *b)
{
    return !strcmp(json_str_or_empty(a, "user"), json_str_or_empty(b, "user")) &&
           !strcmp(json_str_or_empty(a, "level"), json_str_or_empty(b, "level"));
}

/* Those of the containers that mount the volume; NULL: they would not all give its files the same label. */
static const json_t *common_options(const json_t *pod, const char *name)
{
    static const char *const lists[] = {"initContainers", "containers"};
    const json_t *common = NULL;
    for (size_t l = 0; l < sizeof(lists) / sizeof(lists[0]); l++) {
        size_t i;
        json_t *container;
        json_array_foreach(json_at(pod, "spec", lists[l]), i, container)
        {
            const json_t *options = selinux_options(pod, container);
            if (!mounts(container, name))
                continue;
            if (!options || (common && !same_files(common, options)))
                return NULL;
            common = options;
        }
    }
    return common;
}

/* As in Kubernetes 1.35, only for a volume that no second pod can have, which might need another label. */
char *selinux_mount_option(const char *file_label, const json_t *pod, const char *name, const json_t *volume)
{
    const json_t *options = common_options(pod, name);
    const char *level = json_str_or_empty(options, "level"), *user = json_str_or_empty(options, "user");
    if (!*level || !json_has_text(json_at(volume, "spec", "accessModes"), "ReadWriteOncePod") ||
        !strcmp(json_str_or_empty(pod, "spec", "securityContext", "seLinuxChangePolicy"), "Recursive"))
        return NULL;
    if (strchr(level, '"') || strchr(user, '"')) /* it would end the option; the runtime refuses the label */
        return NULL;
    mem_auto char *copy = mem_strdup(file_label);
    char *rest = copy;
    const char *usual = strsep(&rest, ":"), *role = strsep(&rest, ":"), *type = strsep(&rest, ":");
    return type ? mem_printf("context=\"%s:%s:%s:%s\"", *user ? user : usual, role, type, level) : NULL;
}
