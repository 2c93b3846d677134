/* The metadata of one file in a pack: in the stream, and on the disk. */
#include "pack/pack_internal.h"

#include "base/hex.h"
#include "base/mem.h"
#include "pack/write_error.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <sys/xattr.h>
#include <unistd.h>

const char *pack__descriptors = "/proc/self/fd/";
void (*pack__on_progress)(void);

void pack__progress(void)
{
    if (pack__on_progress)
        pack__on_progress();
}

struct fd_path pack__path(int fd)
{
    struct fd_path path;
    snprintf(path.text, sizeof(path.text), "%s%d", pack__descriptors, fd);
    return path;
}

bool pack__is_step(const char *name)
{
    return *name && !strchr(name, '/') && strcmp(name, ".") != 0 && strcmp(name, "..") != 0;
}

/* Kernels before 5.8 do not tell; there a mount is known by its device. */
static bool is_mount(int dir, int fd, const struct stat *st)
{
    struct statx x;
    struct stat above;
    if (statx(fd, "", AT_EMPTY_PATH, 0, &x) == 0 && x.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT)
        return x.stx_attributes & STATX_ATTR_MOUNT_ROOT;
    return S_ISDIR(st->st_mode) && (fstat(dir, &above) != 0 || above.st_dev != st->st_dev);
}

int pack__step(int dir, const char *name, struct stat *st)
{
    pack__progress();
    errno = EINVAL;
    int fd = pack__is_step(name) ? openat(dir, name, O_PATH | O_NOFOLLOW | O_CLOEXEC) : -1;
    if (fd >= 0 && fstat(fd, st) == 0) {
        if (!is_mount(dir, fd, st))
            return fd;
        errno = EXDEV;
    }
    flow_close(&fd);
    return -1;
}

static int is_listed(const struct dirent *entry)
{
    pack__progress();
    return pack__is_step(entry->d_name);
}

static int by_name(const struct dirent **a, const struct dirent **b)
{
    return strcmp((*a)->d_name, (*b)->d_name);
}

int pack__list(int dir, struct dirent ***names)
{
    return scandirat(dir, ".", names, is_listed, by_name);
}

/* ---- in the stream ---- */

void entry_put(struct buf *out, const struct entry *e)
{
    const uint64_t numbers[] = {e->kind, e->mode, e->owner, e->group, e->seconds, e->nanoseconds, e->size};
    for (size_t i = 0; i < sizeof(numbers) / sizeof(*numbers); i++)
        flow_put_number(out, numbers[i]);
    flow_put_text(out, e->name.data, e->name.len);
    flow_put_text(out, e->attributes.data, e->attributes.len);
    flow_put_text(out, e->text.data, e->text.len);
}

static bool is_sound(const struct entry *e)
{
    bool fits = e->kind == ENTRY_PLAIN || (e->kind == ENTRY_LINKED && !S_ISDIR(e->mode)) ||
                (e->kind == ENTRY_NOTED && S_ISREG(e->mode)) || (e->kind == ENTRY_OPAQUE && S_ISDIR(e->mode));
    return fits && e->mode <= UINT16_MAX && e->owner < UINT32_MAX && e->group < UINT32_MAX &&
           e->nanoseconds < 1000000000 && e->size <= INT64_MAX && strlen(buf_str(&e->name)) == e->name.len;
}

int entry_read(struct entry *e, struct source from, struct err *err)
{
    uint64_t *numbers[] = {&e->mode, &e->owner, &e->group, &e->seconds, &e->nanoseconds, &e->size};
    int rc = flow_read_number(from, &e->kind, err);
    if (rc || e->kind == ENTRY_END)
        return rc;
    for (size_t i = 0; !rc && i < sizeof(numbers) / sizeof(*numbers); i++)
        rc = flow_read_number(from, numbers[i], err);
    size_t text_max = e->kind == ENTRY_NOTED ? PACK_NOTE_MAX : (size_t)(PACK_DEPTH_MAX + 1) * (NAME_MAX + 1);
    rc = rc ?: flow_read_text(from, &e->name, NAME_MAX, err);
    rc = rc ?: flow_read_text(from, &e->attributes, PACK_ATTRIBUTES_MAX, err);
    rc = rc ?: flow_read_text(from, &e->text, text_max, err);
    return rc || is_sound(e) ? rc : err_set(err, ERR_CORRUPT, "the archive has a damaged entry");
}

void entry_free(struct entry *e)
{
    buf_free(&e->name);
    buf_free(&e->attributes);
    buf_free(&e->text);
}

bool entry_is_whiteout(const struct entry *e)
{
    return S_ISCHR(e->mode) && e->size == 0;
}

/* ---- on the disk ---- */

/* What an overlay notes for itself means nothing in another one. */
static int note_overlay(struct entry *e, const char *word, bool yes, struct err *err)
{
    if (!strcmp(word, "redirect") || !strcmp(word, "metacopy"))
        return err_set(err, ERR_INVALID, "a part of it is in a lower layer (%s of overlayfs)", word);
    if (!strcmp(word, "opaque") && yes && S_ISDIR(e->mode))
        e->kind = ENTRY_OPAQUE;
    return 0;
}

/* Without the label of SELinux, which is the host's to give. */
static int read_attributes(struct entry *e, const char *path, bool layer, struct err *err)
{
    ssize_t all = listxattr(path, NULL, 0);
    if (all == 0 || (all < 0 && errno == ENOTSUP))
        return 0;
    mem_auto char *names = mem_alloc(XATTR_LIST_MAX), *value = mem_alloc(XATTR_SIZE_MAX);
    all = listxattr(path, names, XATTR_LIST_MAX);
    int rc = all < 0 ? err_set_errno(err, "list attributes") : 0;
    for (const char *name = names; !rc && name < names + all; name += strlen(name) + 1) {
        ssize_t len = getxattr(path, name, value, XATTR_SIZE_MAX);
        if (len < 0) {
            rc = errno == ENODATA ? 0 : err_set_errno(err, "read attribute %s", name);
        } else if (layer && !strncmp(name, PACK_OVERLAY, strlen(PACK_OVERLAY))) {
            rc = note_overlay(e, name + strlen(PACK_OVERLAY), len == 1 && *value == 'y', err);
        } else if (strcmp(name, "security.selinux") != 0) {
            flow_put_text(&e->attributes, name, strlen(name));
            flow_put_text(&e->attributes, value, (size_t)len);
        }
        if (e->attributes.len > PACK_ATTRIBUTES_MAX)
            rc = err_set(err, ERR_TOO_LARGE, "more than %zu bytes of attributes", PACK_ATTRIBUTES_MAX);
    }
    return rc;
}

int entry_describe(struct entry *e, int fd, const struct stat *st, bool layer, struct err *err)
{
    e->kind = ENTRY_PLAIN;
    e->mode = st->st_mode;
    e->owner = st->st_uid;
    e->group = st->st_gid;
    e->seconds = (uint64_t)st->st_mtim.tv_sec;
    e->nanoseconds = (uint64_t)st->st_mtim.tv_nsec;
    e->size = S_ISREG(st->st_mode) ? (uint64_t)st->st_size : st->st_rdev;
    if (S_ISLNK(st->st_mode)) {
        char target[PATH_MAX];
        ssize_t len = readlinkat(fd, "", target, sizeof(target));
        if (len < 0)
            return err_set_errno(err, "read link");
        buf_append(&e->text, target, (size_t)len);
    }
    struct fd_path path = pack__path(fd);
    return read_attributes(e, path.text, layer, err);
}

void entry_put_escaped(struct buf *out, const char *text)
{
    for (; *text; text++)
        buf_printf(out, strchr("\n\r\\=", *text) ? "\\%03o" : "%c", *text);
}

static void put_unstored(struct buf *out, const char *name, const struct buf *value)
{
    mem_auto char *digits = mem_alloc(2 * value->len + 1);
    hex_encode(digits, (const uint8_t *)buf_str(value), value->len);
    entry_put_escaped(out, name);
    buf_printf(out, "=0x%s\n", digits);
}

/* ext4 has one block for all attributes of a file, and XFS 64 KiB for each. */
static bool exceeds_file_system(int error)
{
    return error == ENOSPC || error == E2BIG || error == ERANGE || error == ENOTSUP;
}

/* of_users: those in the namespace "user"; otherwise all others. */
static int write_attributes(const struct entry *e, const char *path, bool of_users, struct buf *unstored,
                            struct err *err)
{
    struct source_bytes left = {e->attributes.data, e->attributes.len};
    buf_auto struct buf name = BUF_INIT, value = BUF_INIT;
    while (left.len) {
        int rc = flow_read_text(source_of_bytes(&left), &name, XATTR_NAME_MAX, err);
        rc = rc ?: flow_read_text(source_of_bytes(&left), &value, XATTR_SIZE_MAX, err);
        if (rc)
            return rc;
        bool is_users = strncmp(buf_str(&name), "user.", strlen("user.")) == 0;
        if (is_users != of_users || setxattr(path, buf_str(&name), buf_str(&value), value.len, 0) == 0)
            continue;
        if (!unstored || !exceeds_file_system(errno))
            return write_error_set(err, "set attribute %s", buf_str(&name));
        put_unstored(unstored, buf_str(&name), &value);
    }
    return 0;
}

/* The owner comes first, as a new one ends set-user-ID and capabilities. ACLs get their space before the
 * attributes of users. */
int entry_apply(const struct entry *e, int fd, struct buf *unstored, struct err *err)
{
    struct fd_path path = pack__path(fd);
    const struct timespec times[] = {{.tv_nsec = UTIME_OMIT}, {(time_t)e->seconds, (long)e->nanoseconds}};
    if (fchownat(fd, "", (uid_t)e->owner, (gid_t)e->group, AT_EMPTY_PATH) != 0)
        return write_error_set(err, "set owner");
    int rc = write_attributes(e, path.text, false, NULL, err)
                 ?: write_attributes(e, path.text, true, unstored, err);
    if (!rc && !S_ISLNK(e->mode) && chmod(path.text, e->mode & ALLPERMS) != 0)
        rc = err_set_errno(err, "set mode");
    if (!rc && utimensat(AT_FDCWD, path.text, times, 0) != 0)
        rc = err_set_errno(err, "set time");
    return rc;
}
