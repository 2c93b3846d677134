/*
 * See restore.h. The marker of an unfinished restore has as its members the paths that it may have written
 * to. The value is true, or the stream that was completely restored there, which a repeated restore does not
 * fetch again.
 */
#include "backup/restore_internal.h"

#include "backup/copy.h"
#include "backup/point.h"
#include "backup/volumes_plan.h"
#include "base/architecture.h"
#include "base/file.h"
#include "base/fingerprint.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "object/storage.h"
#include "pack/flow.h"
#include "pack/write_error.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/size_limit.h"
#include "volume/volume.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define MARK "%s/restoring.json"
#define RESERVED_BYTES (64 << 20)
#define OBJECT_COPIES 4 /* in the snapshot, the database and its indexes */

static const char *const of_a_node[] = {"chain", "pki", "node.json", NULL};

char *restore_path_beside(const struct restore *r, const json_t *volume)
{
    return mem_printf("%s/storage/" LOCAL_FROM_BACKUP "/%s", r->data_dir, kube_name(volume));
}

/* Other nodes may have newer copies of a kept volume, which its holder would replace by what it finds. In a
 * cluster that was restored they have none. */
static void put_beside(const struct restore *r, json_t *volume)
{
    mem_auto char *path = restore_path_beside(r, volume);
    fprintf(r->report, "%s is replicated. Its backup is restored to %s, and used unless a replica is newer\n",
            local_volume_path(volume), path);
    json_set_str(json_object_ensure(json_at(volume, "spec"), "local"), "path", path);
}

/* Gives the point the last copy of the data of a volume that has had none since a conversion or the trash. */
static int add_earlier_copy(const struct restore *r, json_t *point, const json_t *volume, struct err *err)
{
    json_auto_t *names = backup_names_of(volume), *copy = NULL;
    if (!names || json_at(point, "volumes", kube_name(volume)))
        return 0;
    int rc = point_find_copy(r->vault, r->at_us, json_at(r->moment.head, "restored"), names, POINTS_SEARCHED,
                             &copy, &(int64_t){0}, err);
    if (backup_copy_shares_namespace(copy, volume))
        json_object_set(json_object_ensure(point, "volumes"), kube_name(volume), copy);
    return rc;
}

/* Adds the node's volumes as they were at the moment to an array. *node is the caller's, if it had one. */
static int find_volumes(const struct restore *r, json_t *point, json_t *volumes, json_t **node,
                        struct err *err)
{
    size_t count;
    mem_auto struct state_object *all = moment_objects(&r->moment, &count);
    for (const struct state_object *o = all; o < all + count && !*o->key.group; o++) { /* nodes come first */
        if (!strcmp(o->key.resource, "nodes") && !strcmp(o->key.name, r->vault->node))
            *node = json_parse_stored(o->content, o->content_len, NULL);
        if (strcmp(o->key.resource, "persistentvolumes") != 0)
            continue;
        json_auto_t *volume = json_parse_stored(o->content, o->content_len, NULL);
        bool ours = json_at(point, "volumes", o->key.name) || local_volume_has_own_directory(volume);
        if (!ours || !backup_volume_is_on(volume, *node))
            continue;
        if (point && add_earlier_copy(r, point, volume, err))
            return err->code;
        bool only_copy = *r->data.follows && json_at(point, "volumes", o->key.name);
        if (r->joins && storage_is_kept(volume) && !only_copy)
            put_beside(r, volume);
        json_array_append(volumes, volume);
    }
    return 0;
}

/* ---- making room ---- */

bool restore_is_content(const char *name)
{
    return strcmp(name, ".") != 0 && strcmp(name, "..") != 0 && strcmp(name, "lost+found") != 0;
}

bool restore_is_free(const char *path)
{
    DIR *dir = opendir(path);
    if (!dir)
        return errno == ENOENT;
    bool empty = true;
    for (const struct dirent *entry; empty && (entry = readdir(dir));)
        empty = !restore_is_content(entry->d_name);
    closedir(dir);
    return empty;
}

/* A folder itself stays, with its limit and the links to it. False with errno. */
static bool move_contents(const char *path, int to)
{
    DIR *dir = opendir(path);
    if (!dir)
        return errno == ENOTDIR && !renameat(AT_FDCWD, path, to, strrchr(path, '/') + 1);
    bool moved = true;
    for (const struct dirent *entry; moved && (entry = readdir(dir));)
        moved = !restore_is_content(entry->d_name) || !renameat(dirfd(dir), entry->d_name, to, entry->d_name);
    closedir(dir);
    return moved;
}

/* What lies where an earlier attempt has written is never removed: somebody may have put the original data
 * back since, and the backup may no longer have what it gave then. */
static int set_aside(const struct restore *r, const char *path, struct err *err)
{
    mem_auto char *real = realpath(path, NULL), *aside = mem_printf("%s.before-restore-XXXXXX", real ?: path);
    flow_auto_fd int to = mkdtemp(aside) ? open(aside, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    int rc = to >= 0 && move_contents(path, to)
                 ? 0
                 : err_set_errno(err, "empty %s yourself, because its contents cannot be moved aside", path);
    if (to >= 0 && rmdir(aside) != 0)
        fprintf(r->report, "the previous contents of %s are now in %s: remove them unless you need them\n",
                path, aside);
    return rc;
}

static void add_paths(json_t *paths, const char *data_dir, const char *const *names)
{
    for (; *names; names++) {
        mem_auto char *path = mem_printf("%s/%s", data_dir, *names);
        json_object_set_new(paths, path, json_true());
    }
}

static int sync_all(const char *data_dir, struct err *err)
{
    flow_auto_fd int fd = open(data_dir, O_RDONLY | O_CLOEXEC);
    return fd < 0 || syncfs(fd) != 0 ? err_set_errno(err, "cannot write %s", data_dir) : 0;
}

/* All that is written to, with the stream of each volume as in the mark; the caller's. */
static json_t *find_places(const struct restore *r, const json_t *volumes, const json_t *point)
{
    json_t *paths = json_object(), *volume;
    size_t i;
    add_paths(paths, r->data_dir, of_a_node);
    add_paths(paths, r->data_dir, point_folders);
    json_array_foreach(volumes, i, volume)
    {
        size_limit_open(volume,
                        &(struct err){0}); /* an image, if there is one, looks empty until it is mounted */
        json_object_set(paths, local_volume_path(volume),
                        json_at(point, "volumes", kube_name(volume), "pack") ?: json_true());
    }
    return paths;
}

static int take_data_dir(struct restore *r, struct err *err)
{
    if (access(r->data_dir, F_OK) != 0 && volume_make_dirs(r->data_dir, 0700, err))
        return err->code;
    r->lock = open(r->data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (r->lock >= 0 && !flock(r->lock, LOCK_EX | LOCK_NB))
        return 0;
    return errno == EWOULDBLOCK
               ? err_set(err, ERR_CONFLICT,
                         "another katena process is using %s, and a restore overwrites nothing", r->data_dir)
               : err_set_errno(err, "cannot open %s", r->data_dir);
}

static int save_mark(const struct restore *r, struct err *err)
{
    mem_auto char *mark = mem_printf(MARK, r->data_dir);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, r->paths);
    return file_replace_durably(mark, text.data, text.len, NULL)
               ? write_error_set(err, "cannot write %s", mark)
               : 0;
}

/* What an earlier restore has written: one that is unfinished, or one of another moment for a node that has
 * not joined since. The caller's; NULL: there was none. */
static json_t *find_earlier(const struct restore *r)
{
    mem_auto char *mark = mem_printf(MARK, r->data_dir), *record = mem_printf("%s/node.json", r->data_dir);
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *restored = NULL;
    if (!file_read(&text, mark, NULL))
        return json_parse(buf_str(&text), text.len, NULL);
    if (!access(record, F_OK) || restored_load(&restored, r->data_dir, NULL) ||
        json_int_or(RESTORED_NEWEST, restored, "data", "at") == r->at_us)
        return NULL;
    json_t *paths = json_incref(json_at(restored, "paths")), *each;
    const char *path;
    json_object_foreach(paths, path, each) json_object_set_new(paths, path, json_true());
    return paths;
}

bool restore_has_arrived(const struct restore *r, const char *path, const json_t *stream)
{
    return json_is_string(stream) && json_equal(json_object_get(r->paths, path), stream) &&
           !restore_is_free(path);
}

int restore_note_arrival(struct restore *r, const char *path, const char *stream, struct err *err)
{
    json_set_str(r->paths, path, stream);
    return save_mark(r, err);
}

static int take_places(struct restore *r, const json_t *volumes, const json_t *point, struct err *err)
{
    json_auto_t *paths = find_places(r, volumes, point);
    const char *path;
    json_t *stream;
    r->paths = find_earlier(r) ?: json_object();
    json_object_foreach(paths, path, stream)
    {
        if (!json_object_get(r->paths, path) && !restore_is_free(path))
            return err_set(err, ERR_EXISTS,
                           "%s is not empty, and a restore overwrites nothing: stop katena, run `katena "
                           "server --cleanup`, and move it away, or the whole data directory",
                           path);
    }
    json_object_foreach(paths, path, stream)
    {
        if (!restore_has_arrived(r, path, stream))
            json_object_set_new(r->paths, path, json_true());
    }
    int rc = save_mark(r, err);
    json_object_foreach(paths, path, stream)
    {
        if (!rc && !restore_has_arrived(r, path, stream) && !restore_is_free(path))
            rc = set_aside(r, path, err);
    }
    return rc ? rc : sync_all(r->data_dir, err);
}

/* ---- data ---- */

static int write_image(const struct restore *r, const char *path, const json_t *image, struct err *err)
{
    flow_auto_fd int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0 || ftruncate(fd, json_int_or(0, image, "size")) != 0)
        return write_error_set(err, "cannot write %s", path);
    int rc = copy_file_back(r->vault, json_str_or_empty(image, "file"), fd, err);
    return rc || !fsync(fd) ? rc : write_error_set(err, "cannot write %s", path);
}

static const char *image_label(const char *id, const json_t *image)
{
    return json_object_iter_key(json_object_iter(json_at(image, "names"))) ?: id;
}

/* As an archive that the node imports at its start. */
static int bring_image(struct restore *r, const char *id, const json_t *image, struct err *err)
{
    char name[FINGERPRINT_MAX];
    fingerprint(name, id, strlen(id));
    mem_auto char *dir = mem_printf("%s/images", r->data_dir),
                  *path = mem_printf("%s/restored-%.16s.tar", dir, name);
    int rc = !mkdir(dir, 0700) || errno == EEXIST ? 0 : write_error_set(err, "cannot create %s", dir);
    if (!rc && !restore_has_arrived(r, path, json_at(image, "file")))
        rc = write_image(r, path, image, err)
                 ?: restore_note_arrival(r, path, json_str_or_empty(image, "file"), err);
    bool lost = rc == ERR_CORRUPT || rc == ERR_NOT_FOUND || rc == ERR_TOO_LARGE; /* a registry may have it */
    if (rc)
        unlink(path);
    fprintf(r->report, "image %s%s%s\n", image_label(id, image), rc ? ": SKIPPED, " : "",
            rc ? err->message : "");
    return lost ? 0 : rc;
}

static int bring_images(struct restore *r, json_t *images, const json_t *node, struct err *err)
{
    const char *architecture = json_str(node, "status", "nodeInfo", "architecture") ?: ARCHITECTURE, *id;
    json_t *image;
    json_object_foreach(images, id, image)
    {
        if (strcmp(architecture, ARCHITECTURE) != 0)
            fprintf(r->report, "image %s: SKIPPED, it is for %s, and has to be pulled or imported for %s\n",
                    image_label(id, image), architecture, ARCHITECTURE);
        else if (bring_image(r, id, image, err))
            return err->code;
    }
    return 0;
}

/* Without these records, a private image would count as imported, and be any pod's. */
static int bring_pulls(const struct restore *r, struct err *err)
{
    const char *text = json_str(r->moment.head, "files", "image-pulls.json");
    mem_auto char *path = mem_printf("%s/image-pulls.json", r->data_dir);
    buf_auto struct buf bytes = BUF_INIT;
    if (!text || !access(path, F_OK))
        return 0;
    if (!base64_decode(&bytes, text))
        return err_set(err, ERR_CORRUPT, "image-pulls.json of the backup cannot be read");
    return file_replace_durably(path, buf_str(&bytes), bytes.len, err);
}

static int bring_folder(const struct restore *r, const char *name, const json_t *copy, struct err *err)
{
    mem_auto char *path = mem_printf("%s/%s", r->data_dir, name);
    return copy ? volume_make_dirs(path, 0700, err) ?: copy_folder_back(r->vault, copy, path, err) : 0;
}

/* Until the descriptor is closed, volumes and images cannot take the space that the node needs to start. */
static int reserve_space(const struct restore *r)
{
    size_t count;
    mem_auto struct state_object *all = moment_objects(&r->moment, &count);
    off_t bytes = RESERVED_BYTES;
    for (size_t i = 0; i < count; i++)
        bytes += OBJECT_COPIES * (off_t)all[i].content_len;
    int fd = open(r->data_dir, O_TMPFILE | O_WRONLY | O_CLOEXEC, 0600);
    if (fd < 0 || fallocate(fd, 0, 0, bytes) == 0)
        return fd;
    close(fd);
    return -1;
}

static int bring_large_data(struct restore *r, const json_t *volumes, const json_t *point, const json_t *node,
                            struct err *err)
{
    flow_auto_fd int reserved __attribute__((unused)) = reserve_space(r);
    return restore_volumes(r, volumes, json_at(point, "volumes"), err)
               ?: bring_images(r, json_at(point, "images"), node, err);
}

int restore_data(struct restore *r, struct err *err)
{
    json_auto_t *point = NULL;
    int64_t point_us;
    r->lock = -1;
    r->left_out = json_array();
    if (restore_choose_moment(r, err) || moment_load(&r->moment, r->vault, r->at_us, err) ||
        point_load_restored(r->vault, r->at_us, json_at(r->moment.head, "restored"), &point, &point_us,
                            err) ||
        restore_check_moment(r, point_us, err))
        return err->code;
    r->vault->patient = r->report;
    json_auto_t *node = NULL, *volumes = json_array();
    int rc = find_volumes(r, point, volumes, &node, err) ?: take_data_dir(r, err);
    rc = rc ?: take_places(r, volumes, point, err) ?: bring_pulls(r, err);
    rc = rc ?: bring_large_data(r, volumes, point, node, err);
    for (const char *const *name = point_folders; *name && !rc; name++)
        rc = bring_folder(r, *name, json_at(point, "folders", *name), err);
    return rc;
}

int restore_finish(struct restore *r, struct err *err)
{
    mem_auto char *mark = mem_printf(MARK, r->data_dir);
    int rc = restore_remember(r, err) ?: sync_all(r->data_dir, err);
    if (!rc && unlink(mark) != 0)
        rc = err_set_errno(err, "cannot remove %s", mark);
    return rc ? rc : sync_all(r->data_dir, err);
}

void restore_free(struct restore *r)
{
    moment_free(&r->moment);
    json_decref(r->cluster);
    json_decref(r->paths);
    json_decref(r->left_out);
    flow_close(&r->lock);
}

int restore_check_finished(const char *data_dir, struct err *err)
{
    mem_auto char *mark = mem_printf(MARK, data_dir);
    return access(mark, F_OK) != 0
               ? 0
               : err_set(err, ERR_CONFLICT,
                         "a restore into %s is not finished: wait for it, or run `katena restore` again",
                         data_dir);
}
