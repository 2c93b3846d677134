/*
 * Finds settings that endanger data: amounts that are easily misread, and directories that belong to
 * something else. A new node refuses them. A node that has run before has to start after an upgrade too, so
 * it reports them, and deletes nothing because of them.
 */
#include "server.h"
#include "server_options.h"
#include "settings.h"

#include "base/file.h"
#include "base/foreign_dir.h"
#include "base/mem.h"
#include "base/path_probe.h"
#include "base/retention.h"
#include "codec/json.h"
#include "cri/external.h"
#include "health/unsafe_settings.h"
#include "kubelet/pod_origin.h"

#include <ctype.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#define HISTORY_OPTION "retention"
#define LOG_BYTES_MIN 1000
#define THRESHOLD_PERCENT_MAX 50
#define KEEPS_ALL "Until then, nothing is deleted for its age."

struct review {
    struct server_arguments *arguments;
    struct node_options *node;
    json_t *found; /* see unsafe_settings_set */
    bool has_run;
};

/* meanwhile: what a node that has run before does about it; may be NULL. */
__attribute__((format(printf, 5, 6))) static void report(struct review *r, const char *option,
                                                         const char *remedy, const char *meanwhile,
                                                         const char *format, ...)
{
    const json_t *values = json_object_get(r->arguments->settings, option);
    const char *where = json_str(json_array_get(values, json_array_size(values) - 1), "where");
    mem_auto char *text = NULL;
    va_list args;
    va_start(args, format);
    if (vasprintf(&text, format, args) < 0)
        abort();
    va_end(args);
    bool goes_on = r->has_run && meanwhile;
    mem_auto char *fault = mem_printf("%s%s%s.", where ?: "", where ? ": " : "", text);
    mem_auto char *advice = mem_printf("%s%s%s", remedy, goes_on ? " " : "", goes_on ? meanwhile : "");
    json_array_append_new(r->found, json_pack("{so so}", "message", json_string_nocheck(fault), "action",
                                              json_string_nocheck(advice)));
}

/* ---- amounts ---- */

static void review_unit(struct review *r, const char *option, int64_t used_us)
{
    const char *text = settings_last(r->arguments->settings, option);
    if (!text || !retention_lacks_unit(text))
        return;
    mem_auto char *remedy =
        mem_printf("Write %sd for days, %sh for hours, or %ss for seconds.", text, text, text);
    report(r, option, remedy, used_us == RETENTION_FOREVER_US ? KEEPS_ALL : NULL,
           "%s is %s, which has no unit: it takes a duration, not a count", option, text);
}

static void review_retention(struct review *r, const char *option, int64_t used_us)
{
    const char *text = settings_last(r->arguments->settings, option);
    int months = text ? retention_months(text) : 0;
    review_unit(r, option, used_us);
    if (!months)
        return;
    mem_auto char *remedy = mem_printf("Write %dd for months, or %ds for minutes.", months * 31, months * 60);
    report(r, option, remedy, KEEPS_ALL, "%s is %s, which means minutes and not months", option, text);
}

/* With a misspelt KATENA_BACKUP_KEEP, the default would prune the backup. */
static void warn_of_unknown_variables(struct review *r)
{
    static const char prefix[] = "KATENA_BACKUP_";
    for (char **variable = environ; *variable; variable++) {
        if (strncmp(*variable, prefix, strlen(prefix)) != 0)
            continue;
        int len = (int)strcspn(*variable, "=");
        mem_auto char *name =
            mem_printf("backup-%.*s", len - (int)strlen(prefix), *variable + strlen(prefix));
        for (char *c = name; *c; c++)
            *c = (char)(*c == '_' ? '-' : tolower((unsigned char)*c));
        const struct server_option *option = server_options;
        while (option->name && strcmp(option->name, name) != 0)
            option++;
        if (!option->name)
            settings_mistake(r->arguments->warnings, "$%.*s is ignored: there is no option %s", len,
                             *variable, name);
    }
}

/* Docker's "10m" is a hundredth of a byte here. */
static void review_log_size(struct review *r)
{
    int64_t *bytes = &r->node->kubelet.log_bytes;
    if (!*bytes || *bytes >= LOG_BYTES_MIN)
        return;
    report(r, "kubelet-arg", "Write a size such as 10Mi.", "Until then, logs are not rotated.",
           "container-log-max-size is less than 1k: a number alone means bytes, and m means thousandths");
    *bytes = INT64_MAX;
}

/* Whoever writes nodefs.available<85% means the share that is used. Takes such thresholds out of the list. */
static void review_thresholds(struct review *r, const char *option, const char **thresholds)
{
    mem_auto char *items = mem_strdup(*thresholds ?: "");
    buf_auto struct buf kept = BUF_INIT;
    char *rest = NULL;
    for (const char *item = strtok_r(items, ", ", &rest); item; item = strtok_r(NULL, ", ", &rest)) {
        char *unit = NULL;
        double percent = strchr(item, '<') ? strtod(strchr(item, '<') + 1, &unit) : 0;
        if (!unit || *unit != '%' || percent <= THRESHOLD_PERCENT_MAX) {
            buf_printf(&kept, "%s,", item);
            continue;
        }
        mem_auto char *remedy =
            mem_printf("Write the share that has to stay free, such as %g%%.", 100 - percent);
        report(r, option, remedy, "Until then, that threshold is ignored.",
               "%s evicts pods, and deletes their ephemeral data, while more than half is free", item);
    }
    json_t *text = json_string_nocheck(buf_str(&kept));
    json_array_append_new(r->arguments->texts, text);
    *thresholds = *thresholds ? json_string_value(text) : NULL;
}

/* ---- directories ---- */

static bool has_file(const char *data_dir, const char *name)
{
    mem_auto char *path = mem_printf("%s/%s", data_dir, name);
    return !access(path, F_OK);
}

/* A join that has failed leaves only the node's key in chain. */
static bool has_run(const char *data_dir)
{
    return has_file(data_dir, "node.json") || has_file(data_dir, "agent-credentials.json") ||
           (has_file(data_dir, "chain") && has_file(data_dir, "pki"));
}

/* Its storage directory may be a link to another's. */
static bool find_foreign_data(struct foreign_dir *out, const char *data_dir)
{
    mem_auto char *storage = mem_printf("%s/storage", data_dir);
    return foreign_dir_around(out, data_dir) || foreign_dir_around(out, storage) ||
           foreign_dir_below(out, data_dir);
}

/* The uninstall script of the portable archive knows the first words. */
#define FOREIGN_DATA "cannot use the data directory %s: it overlaps with %s, which has the files of %s"
#define OWN_DATA_DIR "Set data-dir to a directory that only katena uses."

int server_check_data_dir(const char *data_dir, struct err *err)
{
    struct foreign_dir other;
    if (has_run(data_dir) || !find_foreign_data(&other, data_dir))
        return 0;
    return err_set(err, ERR_INVALID, FOREIGN_DATA ". " OWN_DATA_DIR, data_dir, other.path, other.owner);
}

static void review_data_dir(struct review *r)
{
    struct foreign_dir other;
    if (!find_foreign_data(&other, r->node->data_dir))
        return;
    if (!r->has_run)
        report(r, "data-dir", OWN_DATA_DIR, NULL, FOREIGN_DATA, r->node->data_dir, other.path, other.owner);
    else
        report(r, "data-dir",
               "Once those are unused, move them away by hand: an uninstall script may delete katena's too.",
               "Until then, imported volumes in there are not deleted.",
               "data-dir overlaps with %s, which has the files of %s", other.path, other.owner);
}

static void review_place(struct review *r, const char *option, const char *path)
{
    struct foreign_dir other;
    if (path && foreign_dir_around(&other, path))
        report(r, option, "Choose a directory outside of it.", NULL,
               "%s is in %s, which has the files of %s, and is deleted when that is uninstalled", option,
               other.path, other.owner);
}

/* The node removes what it does not know from these parts of its data directory. */
static bool is_in_managed_part(const struct review *r, const char *path)
{
    static const char *const parts[] = {"pods", "pods-logs", "containerd", "chain", "uplink", "blobs"};
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
        mem_auto char *part = mem_printf("%s/%s", r->node->data_dir, parts[i]);
        if (path_is_within(path, part))
            return true;
    }
    return false;
}

static void review_storage_path(struct review *r)
{
    static const char option[] = "default-local-storage-path";
    review_place(r, option, r->node->storage_path);
    if (!r->node->storage_path || !is_in_managed_part(r, r->node->storage_path))
        return;
    report(r, option, "Choose a directory outside of data-dir.", "Until then, the option is ignored.",
           "%s is in a part of data-dir that katena cleans up", option);
    r->node->storage_path = NULL;
}

/* A disk that is mounted in the data directory is not deleted with it. */
static bool is_on_another_disk(const char *path, const char *data_dir)
{
    struct stat inner, outer;
    return !stat(path, &inner) && !stat(data_dir, &outer) && inner.st_dev != outer.st_dev;
}

static void review_backup_dir(struct review *r)
{
    const char *dir = r->node->backup.target, *data_dir = r->node->data_dir;
    if (!dir || *dir != '/' || !path_responds(dir)) /* a file server that is off must not hold up the start */
        return;
    review_place(r, "backup", dir);
    if (path_is_within(dir, data_dir) && (!is_on_another_disk(dir, data_dir) || is_in_managed_part(r, dir)))
        report(r, "backup", "Choose a directory outside of it, on another disk.", NULL,
               "backup is in data-dir, and is deleted with it");
}

/* Whether something other than a node of katena listens at that socket. */
static bool has_other_listener(const char *dir, const char *name)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct ucred peer;
    socklen_t len = sizeof(peer);
    snprintf(address.sun_path, sizeof(address.sun_path), "%s/%s", dir, name);
    int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return false;
    bool listens = !connect(fd, (struct sockaddr *)&address, sizeof(address)) &&
                   !getsockopt(fd, SOL_SOCKET, SO_PEERCRED, &peer, &len);
    close(fd);
    if (!listens)
        return false;
    mem_auto char *path = mem_printf("/proc/%d/comm", peer.pid);
    buf_auto struct buf command = BUF_INIT;
    return !file_read(&command, path, NULL) && !strstr(buf_str(&command), "katena");
}

/* The files of a kubelet that has stopped for good do no harm, and drivers expect that directory. */
static void review_kubelet_dir(struct review *r)
{
    struct node_options *node = r->node;
    struct foreign_dir other;
    if (!node->plugin_dir || node->control_plane_only || !foreign_dir_around(&other, node->plugin_dir) ||
        !has_other_listener(node->plugin_dir, "device-plugins/kubelet.sock"))
        return;
    report(r, "kubelet-root-dir", "Stop that kubelet, or choose another directory.",
           "Until then, the option is ignored.", "another kubelet is running in kubelet-root-dir %s",
           node->plugin_dir);
    node->plugin_dir = NULL;
}

static bool is_same_dir(const char *a, const char *b)
{
    return path_is_within(a, b) && path_is_within(b, a);
}

/* The mount outlives a reload or a restart. It then looks like pods-logs itself, whatever it hides. */
static bool logs_hide_managed_part(const struct review *r, const char *mount)
{
    const char *dir = r->node->host_log_dir, *data_dir = r->node->data_dir;
    mem_auto char *logs = mem_printf("%s/pods-logs", data_dir);
    if (is_same_dir(mount, logs))
        return is_same_dir(dir, data_dir) || is_in_managed_part(r, dir);
    return is_in_managed_part(r, mount);
}

/* The logs are mounted over its subdirectory pods. */
static void review_log_dir(struct review *r)
{
    struct node_options *node = r->node;
    if (!node->host_log_dir || *node->host_log_dir != '/')
        return;
    mem_auto char *mount = mem_printf("%s/pods", node->host_log_dir);
    mem_auto char *of_drivers = node->plugin_dir ? mem_printf("%s/pods", node->plugin_dir) : NULL;
    if (!logs_hide_managed_part(r, mount) && !(of_drivers && path_is_within(of_drivers, mount)))
        return;
    report(r, "host-log-dir", "Choose another directory, such as /var/log.", "Until then, it counts as none.",
           "host-log-dir would hide the volumes of pods in %s", mount);
    node->host_log_dir = "none";
}

/* ---- the container runtime ---- */

/* A kubelet removes the pods that it does not know, so the other one would remove this node's. */
static void review_runtime(struct review *r)
{
    const char *endpoint = r->node->container_runtime_endpoint;
    if (!endpoint || r->node->control_plane_only ||
        !pod_origin_has_others(r->node->data_dir, cri_endpoint_path(endpoint)))
        return;
    report(r, "container-runtime-endpoint",
           "Choose another runtime, or stop that kubelet and remove its pods with crictl.",
           "Until then, katena leaves those pods alone.",
           "the runtime at %s has running pods of another kubelet", endpoint);
}

void server_review_unsafe(struct server_arguments *arguments, json_t *mistakes)
{
    struct review r = {arguments, &arguments->node, json_array(), has_run(arguments->node.data_dir)};
    review_data_dir(&r);
    review_storage_path(&r);
    review_kubelet_dir(&r);
    review_log_dir(&r);
    review_log_size(&r);
    review_thresholds(&r, "eviction-hard", &arguments->node.eviction);
    review_thresholds(&r, "kubelet-arg", &arguments->node.kubelet.soft_thresholds);
    review_runtime(&r);
    if (!arguments->is_agent) {
        warn_of_unknown_variables(&r);
        review_backup_dir(&r);
        review_retention(&r, "backup-keep", arguments->node.backup.keep_us);
        review_retention(&r, HISTORY_OPTION, arguments->node.retention_us);
    }
    const json_t *each;
    size_t i;
    json_array_foreach(r.found, i, each)
        settings_mistake(r.has_run ? arguments->warnings : mistakes, "%s %s", json_str(each, "message"),
                         json_str(each, "action"));
    unsafe_settings_set(r.found);
}
