/* See path_link.h. */
#include "volume/local/path_link.h"

#include "base/buf.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "volume/local/local_volume_plan.h"
#include "volume/volume.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#define LINK_LENGTH_MAX 1024
#define LINK_DEPTH_MAX 16

/* ---- the pattern ---- */

static const char *map_value(const json_t *claim, const char *map, const char *key)
{
    if (strcmp(map, "Labels") != 0 && strcmp(map, "Annotations") != 0)
        return NULL;
    return (*map == 'L' ? kube_label(claim, key) : kube_annotation(claim, key)) ?: "";
}

/* Of what stands between the braces. NULL: it is not supported. */
static const char *evaluate(const char *action, const json_t *claim, const char *volume_name)
{
    char word[320], map[16];
    int end = 0;
    if (sscanf(action, " index .PVC.%15[A-Za-z] \"%319[^\"\\]\" %n", map, word, &end) == 2 && !action[end])
        return map_value(claim, map, word);
    if (sscanf(action, " .PVC.%15[A-Za-z].%319[A-Za-z0-9_] %n", map, word, &end) == 2 && !action[end])
        return map_value(claim, map, word);
    if (sscanf(action, " %319s %n", word, &end) != 1 || action[end])
        return NULL;
    return !strcmp(word, ".PVName")          ? volume_name
           : !strcmp(word, ".PVC.Name")      ? kube_name(claim)
           : !strcmp(word, ".PVC.Namespace") ? kube_namespace(claim)
           : !strcmp(word, ".PVC.UID")       ? kube_uid(claim)
                                             : NULL;
}

static int expand(struct buf *out, const char *pattern, const json_t *claim, const char *volume_name,
                  struct err *err)
{
    while (*pattern && out->len <= LINK_LENGTH_MAX) {
        if (strncmp(pattern, "{{", 2) != 0) {
            buf_putc(out, *pattern++);
            continue;
        }
        const char *end = strstr(pattern, "}}");
        mem_auto char *action = end ? mem_strndup(pattern + 2, (size_t)(end - pattern - 2)) : NULL;
        const char *value = action ? evaluate(action, claim, volume_name) : NULL;
        if (!value)
            return err_set(err, ERR_INVALID,
                           "pathPattern supports only .PVName, and the Name, Namespace, UID, Labels and "
                           "Annotations of .PVC");
        buf_puts(out, value);
        pattern = end + 2;
    }
    return out->len > LINK_LENGTH_MAX ? err_set(err, ERR_INVALID, "the path of pathPattern is too long") : 0;
}

/* The storage directory has the volumes and their files, and the directories of an import and a restore. */
static int check_path(const char *path, const char *volume_name, struct err *err)
{
    mem_auto char *copy = mem_strdup(path);
    char *rest = copy;
    for (int depth = 0; rest; depth++) {
        const char *part = strsep(&rest, "/");
        if (!*part || !strcmp(part, ".") || !strcmp(part, "..") || strlen(part) > NAME_MAX ||
            depth == LINK_DEPTH_MAX)
            return err_set(err, ERR_INVALID,
                           "pathPattern gives \"%s\", which is not a plain path below the storage directory",
                           path);
        bool own = !rest && !strncmp(part, volume_name, strlen(volume_name));
        if (!depth && !own && !fnmatch("@(.*|pvc-+([0-9a-f])-+([0-9a-f])-*|from-backup)", part, FNM_EXTMATCH))
            return err_set(err, ERR_INVALID, "pathPattern gives \"%s\", which begins with a reserved name",
                           path);
    }
    return 0;
}

int path_link_check(const char *pattern, struct err *err)
{
    buf_auto struct buf path = BUF_INIT;
    return expand(&path, pattern, NULL, "", err);
}

char *path_link_expand(const char *pattern, const json_t *claim, const char *volume_name, struct err *err)
{
    buf_auto struct buf path = BUF_INIT;
    if (expand(&path, pattern, claim, volume_name, err))
        return NULL;
    size_t len = path.len;
    while (len && path.data[len - 1] == '/')
        len--;
    char *plain = mem_strndup(buf_str(&path), len);
    if (!check_path(plain, volume_name, err))
        return plain;
    free(plain);
    return NULL;
}

/* ---- the link ---- */

/* The way from the storage directory to a link. */
struct walk {
    char *root, *parts;
    int dirs[LINK_DEPTH_MAX];
    const char *names[LINK_DEPTH_MAX]; /* each is in the directory of the same index; the last is the link */
    size_t count;
    struct buf target;
};

static void walk_free(struct walk *w)
{
    for (size_t i = 0; i < w->count; i++)
        close(w->dirs[i]);
    free(w->root);
    free(w->parts);
    buf_free(&w->target);
}

static int walk(struct walk *w, const json_t *volume, bool creates, struct err *err)
{
    const char *path = local_volume_path(volume), *link = kube_annotation(volume, PATH_LINK);
    const char *last = strrchr(path, '/');
    if (check_path(link, kube_name(volume), err))
        return ERR_INVALID;
    w->root = mem_strndup(path, (size_t)(last - path) + 1);
    w->parts = mem_strdup(link);
    if (creates && volume_make_dirs(w->root, 0755, err))
        return ERR_IO;
    char *rest = w->parts;
    for (int dir = open(w->root, O_RDONLY | O_DIRECTORY | O_CLOEXEC); dir >= 0;) {
        const char *name = strsep(&rest, "/");
        w->dirs[w->count] = dir;
        w->names[w->count++] = name;
        buf_puts(&w->target, rest ? "../" : last + 1);
        if (!rest)
            return 0;
        if (creates && (mkdirat(dir, name, 0755) == 0 ? fsync(dir) != 0 : errno != EEXIST))
            break;
        dir = openat(dir, name, O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC);
    }
    err_set_errno(err, "open the directories of %s%s", w->root, link);
    return ERR_IO;
}

static bool is_linked(const struct walk *w)
{
    char target[PATH_MAX];
    ssize_t len = readlinkat(w->dirs[w->count - 1], w->names[w->count - 1], target, sizeof(target));
    return len == (ssize_t)w->target.len && !memcmp(target, buf_str(&w->target), w->target.len);
}

static bool has_link(const json_t *volume)
{
    return kube_annotation(volume, PATH_LINK) && local_volume_has_own_directory(volume);
}

/* A link whose volume is gone, or is on another node by now. A volume in an image is itself a link. */
static bool is_dangling(int dir, const char *name)
{
    char target[PATH_MAX] = "";
    return readlinkat(dir, name, target, sizeof(target) - 1) > 0 &&
           faccessat(dir, target, F_OK, AT_SYMLINK_NOFOLLOW) != 0 && errno == ENOENT;
}

int path_link_make(const json_t *volume, struct err *err)
{
    __attribute__((cleanup(walk_free))) struct walk w = {.target = BUF_INIT};
    if (!has_link(volume))
        return 0;
    int rc = walk(&w, volume, true, err);
    if (rc || is_linked(&w))
        return rc;
    int dir = w.dirs[w.count - 1];
    const char *name = w.names[w.count - 1], *link = kube_annotation(volume, PATH_LINK);
    if (is_dangling(dir, name))
        unlinkat(dir, name, 0);
    if (symlinkat(buf_str(&w.target), dir, name) == 0 && fsync(dir) == 0)
        return 0;
    if (errno != EEXIST)
        return err_set_errno(err, "link %s%s", w.root, link);
    return err_set(
        err, ERR_INVALID,
        "%s%s has other data: to use that, bind the claim to a PersistentVolume for it; for an empty "
        "volume, rename that path",
        w.root, link);
}

void path_link_remove(const json_t *volume)
{
    __attribute__((cleanup(walk_free))) struct walk w = {.target = BUF_INIT};
    struct err err;
    if (!has_link(volume) || walk(&w, volume, false, &err) || !is_linked(&w))
        return;
    for (size_t i = w.count; i-- > 0;)
        if (unlinkat(w.dirs[i], w.names[i], i == w.count - 1 ? 0 : AT_REMOVEDIR) != 0)
            return;
}
