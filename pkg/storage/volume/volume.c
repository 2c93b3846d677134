/* See volume.h. */
#include "volume/volume.h"

#include "base/buf.h"
#include "base/mem.h"
#include "base/mounts.h"
#include "base/tree_remove.h"
#include "cgroup/huge_pages.h"
#include "cgroup/pod_cgroup.h"
#include "client/kube.h"
#include "codec/json.h"
#include "cri/runtime.h"
#include "object/quantity.h"
#include "object/storage.h"
#include "volume/claim_volume.h"
#include "volume/sub_path.h"
#include "volume/volume_source.h"
#include "base/metric.h"
#include "base/clock.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <linux/magic.h>
#include <unistd.h>

#define SMALL_VOLUMES_BYTES ((size_t)256 << 10)

enum volume_kind {
    EMPTY_DIR,
    CONFIG_MAP,
    SECRET,
    PROJECTED,
    DOWNWARD,
    CLAIM,
    OWN_CLAIM,
    CSI,
    NFS,
    ISCSI,
    FC,
    FLEX,
    HOST_PATH,
    IMAGE,
    UNKNOWN
};

static const struct {
    const char *member;
    const char *directory; /* as Kubernetes names them */
    const char *plugin;    /* in metrics */
} kinds[] = {
    [EMPTY_DIR] = {"emptyDir", "kubernetes.io~empty-dir", "kubernetes.io/empty-dir"},
    [CONFIG_MAP] = {"configMap", "kubernetes.io~configmap", "kubernetes.io/configmap"},
    [SECRET] = {"secret", "kubernetes.io~secret", "kubernetes.io/secret"},
    [PROJECTED] = {"projected", "kubernetes.io~projected", "kubernetes.io/projected"},
    [DOWNWARD] = {"downwardAPI", "kubernetes.io~downward-api", "kubernetes.io/downward-api"},
    [CLAIM] = {"persistentVolumeClaim", CLAIM_VOLUME_DIR, "katena.io/claim"},
    [OWN_CLAIM] = {"ephemeral", CLAIM_VOLUME_DIR, "katena.io/claim"},
    [CSI] = {"csi", CLAIM_VOLUME_DIR, "kubernetes.io/csi"},
    [NFS] = {"nfs", CLAIM_VOLUME_DIR, "kubernetes.io/nfs"},
    [ISCSI] = {"iscsi", CLAIM_VOLUME_DIR, "kubernetes.io/iscsi"},
    [FC] = {"fc", CLAIM_VOLUME_DIR, "kubernetes.io/fc"},
    [FLEX] = {"flexVolume", CLAIM_VOLUME_DIR, "kubernetes.io/flexvolume"},
    [HOST_PATH] = {"hostPath", NULL, "kubernetes.io/host-path"},
    [IMAGE] = {"image", NULL, NULL},
};

static struct metric durations =
    METRIC("storage_operation_duration_seconds", "histogram", "migrated operation_name status volume_plugin",
           "Duration of setting up or updating a volume of a pod.");

static enum volume_kind kind_of(const json_t *volume)
{
    for (int kind = 0; kind < UNKNOWN; kind++)
        if (json_object_get(volume, kinds[kind].member))
            return (enum volume_kind)kind;
    return UNKNOWN;
}

/* From below: each mkdir locks the directory above, also when it has nothing to do. */
int volume_make_dirs(const char *path, unsigned mode, struct err *err)
{
    const char *slash = strrchr(path, '/');
    int rc = mkdir(path, mode);
    if (rc != 0 && errno == ENOENT && slash && slash > path) {
        char *parent mem_auto = mem_strndup(path, (size_t)(slash - path));
        rc = volume_make_dirs(parent, 0755, err);
        if (rc)
            return rc;
        rc = mkdir(path, mode);
    }
    if (rc != 0)
        return errno == EEXIST ? 0 : err_set_errno(err, "mkdir %s", path);
    return chmod(path, mode) == 0 ? 0 : err_set_errno(err, "chmod %s", path); /* whatever the umask says */
}

static bool is_tmpfs(const char *path)
{
    struct statfs fs;
    return statfs(path, &fs) == 0 && fs.f_type == TMPFS_MAGIC;
}

static int mount_tmpfs(const char *path, const char *options, struct err *err)
{
    if (is_tmpfs(path))
        return 0;
    if (!mounts_tmpfs(path, 0, options))
        return err_set_errno(err, "mount tmpfs at %s", path);
    return 0;
}

static char *volume_path(const char *pod_dir, enum volume_kind kind, const json_t *volume)
{
    if (kind == HOST_PATH)
        return mem_strdup(json_str_or_empty(volume, "hostPath", "path"));
    if (kind == IMAGE)
        return mem_printf("%s/" VOLUME_IMAGES "/%s", pod_dir, json_str_or_empty(volume, "name"));
    return mem_printf("%s/volumes/%s/%s", pod_dir, kinds[kind].directory, json_str_or_empty(volume, "name"));
}

char *volume_empty_dir(const char *pod_dir, const json_t *volume)
{
    return kind_of(volume) == EMPTY_DIR ? volume_path(pod_dir, EMPTY_DIR, volume) : NULL;
}

static bool is_linked(enum volume_kind kind)
{
    return kinds[kind].directory && !strcmp(kinds[kind].directory, CLAIM_VOLUME_DIR);
}

/* Where its contents are. */
static char *contents_path(const char *pod_dir, enum volume_kind kind, const json_t *volume)
{
    char *path = volume_path(pod_dir, kind, volume);
    if (!is_linked(kind))
        return path;
    char *target = claim_volume_path(path);
    free(path);
    return target;
}

static int64_t fs_group(const json_t *pod)
{
    return json_int_or(-1, pod, "spec", "securityContext", "fsGroup");
}

/* The pages are charged to the container that touches them. */
static int mount_huge_pages(const json_t *pod, const char *medium, const char *path, const char *options,
                            struct err *err)
{
    int64_t page;
    if (huge_pages_of_medium(&page, pod, medium, err))
        return err->code;
    char *all mem_auto = mem_printf("%s,pagesize=%lld", options, (long long)page);
    if (!mounts_has(path) && mount("nodev", path, "hugetlbfs", 0, all) != 0)
        return err_set_errno(err, "mount hugetlbfs at %s", path);
    return 0;
}

/* The least of its sizeLimit, the pod's limit with its overhead, and the node's memory; 0: none is known. */
static int64_t size_in_memory(const struct fields_context *fields, int64_t size_limit)
{
    int64_t limit = pod_memory_limit(fields->pod);
    int64_t overhead =
        limit ? pod_resource_milli(json_at(fields->pod, "spec"), "overhead", "memory") / 1000 : 0;
    const int64_t bounds[] = {limit + overhead, fields->node_memory_bytes};
    int64_t size = size_limit;
    for (size_t i = 0; i < sizeof(bounds) / sizeof(*bounds); i++)
        if (bounds[i] > 0 && (!size || bounds[i] < size))
            size = bounds[i];
    return size;
}

/* It grows with a pod that is resized. If that shrinks, its cgroup is the bound. */
static int mount_memory(const char *path, const char *options, int64_t size, struct err *err)
{
    struct statfs fs;
    mem_auto char *new_size = mem_printf("size=%lld", (long long)size);
    bool is_small = is_tmpfs(path) && !statfs(path, &fs) && (int64_t)fs.f_blocks * fs.f_bsize < size;
    if (is_small && mounts_has(path) && !mounts_tmpfs(path, MS_REMOUNT, new_size))
        return err_set_errno(err, "resize tmpfs at %s", path);
    return mount_tmpfs(path, options, err);
}

static int mount_medium(const struct fields_context *fields, const json_t *source, const char *path,
                        struct err *err)
{
    const char *medium = json_str_or_empty(source, "medium"), *limit = json_str(source, "sizeLimit");
    bool is_memory = !strcmp(medium, "Memory");
    int64_t group = fs_group(fields->pod), size = 0;
    buf_auto struct buf options = BUF_INIT;
    if (!limit || !quantity_value(limit, &size) || size < 0)
        size = 0;
    if (is_memory)
        size = size_in_memory(fields, size);
    /* As in Kubernetes, a tmpfs has the sticky bit. */
    buf_printf(&options, "mode=%o", 0777 | (is_memory ? S_ISVTX : 0) | (group >= 0 ? S_ISGID : 0));
    if (group >= 0)
        buf_printf(&options, ",gid=%lld", (long long)group);
    if (size)
        buf_printf(&options, ",size=%lld", (long long)size);
    if (is_memory)
        return mount_memory(path, buf_str(&options), size, err);
    if (strncmp(medium, HUGE_PAGES_MEDIUM, strlen(HUGE_PAGES_MEDIUM)) == 0)
        return mount_huge_pages(fields->pod, medium, path, buf_str(&options), err);
    return *medium ? err_set(err, ERR_INVALID, "unknown storage medium \"%s\"", medium) : 0;
}

/* It appears with its mode and group, so what is different later is the pod's own doing, and stays. No
 * volume's name has a dot. */
static int make_empty_dir(const char *path, int64_t group, struct err *err)
{
    mem_auto char *fresh = mem_printf("%s.new", path);
    if (!access(path, F_OK))
        return 0;
    int rc = volume_make_dirs(fresh, 0777, err);
    if (!rc && ((group >= 0 && chown(fresh, (uid_t)-1, (gid_t)group)) ||
                chmod(fresh, 0777 | (group >= 0 ? S_ISGID : 0)) || rename(fresh, path)))
        rc = err_set_errno(err, "create %s", path);
    return rc;
}

static int setup_empty_dir(const struct volume_context *context, const json_t *volume, const char *path,
                           struct err *err)
{
    return make_empty_dir(path, fs_group(context->fields->pod), err)
               ?: mount_medium(context->fields, json_object_get(volume, "emptyDir"), path, err);
}

/* Secrets, tokens and what is mixed with them stay in memory. *used: bytes of the pod's payloads. */
static int setup_payload(const struct volume_context *context, enum volume_kind kind, const json_t *volume,
                         const char *path, size_t *used, struct err *err)
{
    struct payload payload = {.group = fs_group(context->fields->pod),
                              .in_memory = kind == SECRET || kind == PROJECTED,
                              .bytes = *used};
    int rc = volume_make_dirs(path, 0755, err);
    if (rc == 0 && payload.in_memory)
        rc = mount_tmpfs(path, "mode=0755,size=16m", err);
    if (rc == 0 && kind == PROJECTED) {
        /* It also holds the pod's certificates: up to 32 chains of 100 KiB. */
        char *tokens mem_auto = mem_printf("%s/tokens", context->pod_dir);
        rc = volume_make_dirs(tokens, 0700, err);
        if (rc == 0)
            rc = mount_tmpfs(tokens, "mode=0700,size=8m", err);
    }
    if (rc == 0)
        rc = volume_source_add(&payload, context, kinds[kind].member,
                               json_object_get(volume, kinds[kind].member), 0644, err);
    /* Whoever is in the volume's group may read, whatever mode was asked for. */
    for (size_t i = 0; payload.group >= 0 && i < payload.count; i++)
        payload.files[i].mode |= 0440;
    if (rc == 0)
        rc = payload_write(path, &payload, err);
    if (rc == 0)
        *used = payload.bytes;
    /* Further large volumes fail early, and a token is still renewed. */
    if (rc == ERR_TOO_LARGE && *used < PAYLOAD_BYTES_MAX - SMALL_VOLUMES_BYTES)
        *used = PAYLOAD_BYTES_MAX - SMALL_VOLUMES_BYTES;
    payload_free(&payload);
    return rc;
}

int volume_setup_host_path(const json_t *volume, const char *path, struct err *err)
{
    const char *type = json_str_or_empty(volume, "hostPath", "type");
    struct stat st;
    if (strcmp(type, "DirectoryOrCreate") == 0)
        return volume_make_dirs(path, 0755, err);
    if (strcmp(type, "FileOrCreate") == 0) {
        int fd = open(path, O_RDONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
        if (fd < 0 && errno != EEXIST)
            return err_set_errno(err, "create %s", path);
        if (fd >= 0) {
            fchmod(fd, 0644);
            close(fd);
        }
        return 0;
    }
    if (*type == '\0')
        return 0; /* the runtime makes a directory when there is nothing */
    bool there = stat(path, &st) == 0;
    bool fits = there && ((strcmp(type, "Directory") == 0 && S_ISDIR(st.st_mode)) ||
                          (strcmp(type, "File") == 0 && S_ISREG(st.st_mode)) ||
                          (strcmp(type, "Socket") == 0 && S_ISSOCK(st.st_mode)) ||
                          (strcmp(type, "CharDevice") == 0 && S_ISCHR(st.st_mode)) ||
                          (strcmp(type, "BlockDevice") == 0 && S_ISBLK(st.st_mode)));
    return fits ? 0
                : err_set(err, ERR_INVALID, "hostPath type check failed: %s is not a %s", path,
                          strcmp(type, "CharDevice") == 0    ? "character device"
                          : strcmp(type, "BlockDevice") == 0 ? "block device"
                          : strcmp(type, "Directory") == 0   ? "directory"
                          : strcmp(type, "Socket") == 0      ? "socket file"
                                                             : "file");
}

static int refuse_unknown(const json_t *volume, struct err *err)
{
    const char *member, *kind = "this kind";
    json_t *source;
    json_object_foreach((json_t *)volume, member, source) kind = json_is_object(source) ? member : kind;
    return err_set(err, ERR_INVALID, "volumes of the kind %s are not supported; %s", kind,
                   strcmp(kind, "gitRepo") == 0 ? "let an init container clone into an emptyDir"
                                                : "use a CSI driver for that storage");
}

static int setup_one(const struct volume_context *context, const json_t *volume, size_t *used,
                     struct err *err)
{
    enum volume_kind kind = kind_of(volume);
    if (kind == UNKNOWN)
        return refuse_unknown(volume, err);
    if (kind == IMAGE)
        return 0; /* with the first container that has it */
    char *path mem_auto = volume_path(context->pod_dir, kind, volume);
    if (kind == EMPTY_DIR)
        return setup_empty_dir(context, volume, path, err);
    if (is_linked(kind))
        return claim_volume_setup(context, volume, path, err);
    if (kind == HOST_PATH)
        return volume_setup_host_path(volume, path, err);
    return setup_payload(context, kind, volume, path, used, err);
}

static bool names(const json_t *list, const json_t *volume)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (json_equal(json_at(json_array_get(list, i), "name"), json_at(volume, "name")))
            return true;
    return false;
}

/* Kubernetes leaves a volume alone that no container has, and charts have such ones of Secrets that do not
 * exist. A claim is always waited for, since its node was chosen by it. */
static bool is_needed(const json_t *pod, const json_t *volume)
{
    static const char *const lists[] = {"containers", "initContainers", "ephemeralContainers"};
    for (size_t k = 0; k < sizeof(lists) / sizeof(*lists); k++) {
        const json_t *containers = json_at(pod, "spec", lists[k]);
        for (size_t i = 0; i < json_array_size(containers); i++)
            if (names(json_at(json_array_get(containers, i), "volumeMounts"), volume))
                return true;
    }
    return json_at(volume, "persistentVolumeClaim") || json_at(volume, "ephemeral");
}

static bool has_payload(enum volume_kind kind)
{
    return kind == CONFIG_MAP || kind == SECRET || kind == PROJECTED || kind == DOWNWARD;
}

bool volume_all_intact(const json_t *pod, const char *pod_dir)
{
    size_t i;
    json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        enum volume_kind kind = kind_of(volume);
        if ((kind != EMPTY_DIR && !has_payload(kind)) || !is_needed(pod, volume))
            continue;
        mem_auto char *path = volume_path(pod_dir, kind, volume);
        bool is_mounted = *json_str_or_empty(volume, "emptyDir", "medium");
        if (has_payload(kind) ? !payload_is_intact(path)
            : is_mounted      ? !mounts_has(path)
                              : access(path, F_OK))
            return false;
    }
    return true;
}

const char *volume_plugin(const json_t *volume)
{
    enum volume_kind kind = kind_of(volume);
    return kind == UNKNOWN ? NULL : kinds[kind].plugin;
}

static int setup_timed(const struct volume_context *context, const json_t *volume, size_t *used,
                       struct err *err)
{
    int64_t began_us = clock_mono_us();
    int rc = setup_one(context, volume, used, err);
    const char *plugin = volume_plugin(volume);
    if (plugin)
        metric_observe(&durations,
                       METRIC_LABELS("false", "volume_mount", rc ? "fail-unknown" : "success", plugin),
                       clock_mono_us() - began_us);
    return rc;
}

void volume_put_metrics(struct buf *out)
{
    metric_put_recorded(out, &durations);
}

static bool has_earlier_files(const char *pod_dir, const json_t *volume)
{
    mem_auto char *path = has_payload(kind_of(volume)) ? volume_path(pod_dir, kind_of(volume), volume) : NULL;
    return path && payload_is_intact(path);
}

int volume_setup_all(const struct volume_context *context, const char **failed, struct err *err)
{
    size_t i, used = 0;
    json_t *volume;
    int rc = 0;
    bool is_usable = true;
    *context->due_us = 0;
    json_array_foreach(json_at(context->fields->pod, "spec", "volumes"), i, volume)
    {
        struct err own;
        /* The others go on: a token must not run out because a driver is away. */
        int code = setup_timed(context, volume, &used, &own);
        if (!code || !is_needed(context->fields->pod, volume))
            continue;
        is_usable &= has_earlier_files(context->pod_dir, volume);
        if (!rc)
            *failed = json_str_or_empty(volume, "name");
        rc = rc ?: err_set(err, code, "%s", own.message);
    }
    if (context->is_usable)
        *context->is_usable = is_usable;
    return rc;
}

int volume_teardown_all(const char *pod_dir, struct err *err)
{
    mounts_detach_below(pod_dir);
    if (tree_remove(pod_dir) != 0)
        return err_set_errno(err, "remove %s", pod_dir);
    return 0;
}

static int teardown_below(const char *pod_dir, const char *parent, const char *name, struct err *err)
{
    mem_auto char *path = mem_printf("%s/%s%s", pod_dir, parent, name);
    if (access(path, F_OK))
        return 0;
    umount2(path, MNT_DETACH | UMOUNT_NOFOLLOW);
    return volume_teardown_all(path, err);
}

/* A subPath keeps its volume mounted. */
int volume_teardown_own(const char *pod_dir, struct err *err)
{
    int rc =
        teardown_below(pod_dir, "", "volume-subpaths", err) ?: teardown_below(pod_dir, "", "tokens", err);
    for (int kind = 0; !rc && kind < UNKNOWN; kind++)
        if (kinds[kind].directory && !is_linked((enum volume_kind)kind))
            rc = teardown_below(pod_dir, "volumes/", kinds[kind].directory, err);
    return rc;
}

const json_t *volume_named(const json_t *pod, const char *name)
{
    size_t i;
    json_t *volume;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        if (strcmp(json_str_or_empty(volume, "name"), name) == 0)
            return volume;
    }
    return NULL;
}

/* place: where a part of a volume is to be mounted for the container. */
static int add_mount(struct pod_mounts *mounts, const json_t *pod, const json_t *mount, const char *pod_dir,
                     const char *place, const json_t *env, struct err *err)
{
    const char *name = json_str_or_empty(mount, "name");
    const json_t *volume = volume_named(pod, name);
    enum volume_kind kind = volume ? kind_of(volume) : UNKNOWN;
    if (kind == UNKNOWN)
        return err_set(err, ERR_INVALID, "volume \"%s\" does not exist", name);
    char *path = contents_path(pod_dir, kind, volume);
    if (!path)
        return err_set(err, ERR_INVALID, "volume \"%s\" does not exist", name);
    if ((kind == CLAIM || kind == OWN_CLAIM) && claim_volume_is_device(path)) {
        free(path);
        return err_set(err, ERR_INVALID, "volume \"%s\" is a block device, but is specified in volumeMounts",
                       name);
    }
    struct buf sub buf_auto = BUF_INIT;
    const char *expression = json_str(mount, "subPathExpr");
    if (!expression)
        buf_puts(&sub, json_str_or_empty(mount, "subPath"));
    if ((expression && !fields_expand(&sub, expression, env)) || sub.len >= PATH_MAX) {
        free(path);
        return err_set(err, ERR_TOO_LARGE, "the subPath of volume \"%s\" is longer than a path can be", name);
    }
    if (sub.len > 0) {
        int rc = payload_path_valid(sub.data) ? sub_path_mount(path, sub.data, place, err)
                                              : err_set(err, ERR_INVALID, "invalid subPath \"%s\"", sub.data);
        free(path);
        if (rc)
            return rc;
        path = mem_strdup(place);
    }
    bool writable = kind == EMPTY_DIR || kind == HOST_PATH || is_linked(kind);
    bool read_only =
        json_bool_at(mount, "readOnly") || !writable || json_bool_at(volume, kinds[kind].member, "readOnly");
    mem_auto char *inside = storage_mount_path(mount);
    pod_mounts_add(mounts, path, inside, read_only);
    mounts->items[mounts->count - 1].is_payload = has_payload(kind) && !sub.len;
    mounts->items[mounts->count - 1].unmapped = kind == IMAGE;
    mounts->items[mounts->count - 1].relabel =
        is_linked(kind) ? claim_volume_relabels(pod_dir, name) : kind != HOST_PATH && kind != IMAGE;
    const char *recursive = json_str_or_empty(mount, "recursiveReadOnly");
    mounts->items[mounts->count - 1].read_only_tree =
        strcmp(recursive, "Enabled") == 0 || strcmp(recursive, "IfPossible") == 0;
    const char *propagation = json_str_or_empty(mount, "mountPropagation");
    if (strcmp(propagation, "HostToContainer") == 0)
        mounts->items[mounts->count - 1].propagation = CRI__MOUNT_PROPAGATION__PROPAGATION_HOST_TO_CONTAINER;
    else if (strcmp(propagation, "Bidirectional") == 0)
        mounts->items[mounts->count - 1].propagation = CRI__MOUNT_PROPAGATION__PROPAGATION_BIDIRECTIONAL;
    free(path);
    return 0;
}

static int add_devices(struct pod_mounts *mounts, const json_t *pod, const json_t *container,
                       const char *pod_dir, struct err *err)
{
    size_t i;
    json_t *device;
    json_array_foreach(json_object_get(container, "volumeDevices"), i, device)
    {
        const char *name = json_str_or_empty(device, "name");
        const json_t *volume = volume_named(pod, name);
        mem_auto char *path = contents_path(pod_dir, CLAIM, volume);
        if (!path || !claim_volume_is_device(path))
            return err_set(err, ERR_INVALID,
                           "volume \"%s\" is specified in volumeDevices, but is not a block device", name);
        bool read_only =
            json_bool_at(volume, "persistentVolumeClaim", "readOnly") || claim_volume_is_read_only(path);
        pod_mounts_add_device(mounts, path, json_str_or_empty(device, "devicePath"), read_only ? "r" : "mrw");
    }
    return 0;
}

int volume_mounts(struct pod_mounts *mounts, const json_t *pod, const json_t *container, const char *pod_dir,
                  const json_t *env, struct err *err)
{
    size_t i;
    json_t *mount;
    json_array_foreach(json_object_get(container, "volumeMounts"), i, mount)
    {
        char *place mem_auto =
            mem_printf("%s/volume-subpaths/%s/%zu", pod_dir, json_str_or_empty(container, "name"), i);
        int rc = add_mount(mounts, pod, mount, pod_dir, place, env, err);
        if (rc)
            return rc;
    }
    return pod_mounts_make_nested_points(mounts, err) ?: add_devices(mounts, pod, container, pod_dir, err);
}

static bool source_is(const json_t *holder, bool secret, const char *name)
{
    const json_t *source = json_object_get(holder, secret ? "secret" : "configMap");
    const char *of = source ? json_str(source, secret ? "secretName" : "name") : NULL;
    if (source && !of)
        of = json_str(source, "name");
    return of && strcmp(of, name) == 0;
}

bool volume_uses(const json_t *pod, bool secret, const char *name)
{
    size_t i, j;
    json_t *volume, *part;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        if (source_is(volume, secret, name))
            return true;
        json_array_foreach(json_at(volume, "projected", "sources"), j, part)
        {
            if (source_is(part, secret, name))
                return true;
        }
    }
    return false;
}
