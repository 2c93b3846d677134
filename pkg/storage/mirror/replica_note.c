/*
 * The note of a replica; see replica.h. A takeover has to write it, also on a full disk. So each note has a
 * spare file of the same size, which is overwritten and then exchanged with it.
 */
#include "mirror/replica.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/rand.h"
#include "codec/json.h"
#include "pack/flow.h"
#include "volume/cow/cow.h"
#include "volume/volume.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define PORT_FIRST 7900
#define MINOR_FIRST 1000
#define MINOR_END (1 << 20)
#define NOTE_BLOCK 4096

/* A file that was opened as a note can become the spare while it is read. */
static pthread_mutex_t contents_lock = PTHREAD_MUTEX_INITIALIZER;

static char *note_path(const char *root, const char *volume)
{
    return mem_printf("%s/" REPLICA_NOTES "/%s", root, volume);
}

static char *spare_path(const struct replica *r)
{
    return mem_printf("%s/" REPLICA_NOTES "/.%s.spare", r->root, json_str_or_empty(r->note, "id"));
}

/* *out is NULL if there is none. */
static int read_note(const char *root, const char *volume, json_t **out, struct err *err)
{
    mem_auto char *path = note_path(root, volume);
    buf_auto struct buf text = BUF_INIT;
    *out = NULL;
    pthread_mutex_lock(&contents_lock);
    int rc = file_read(&text, path, err), why = errno;
    pthread_mutex_unlock(&contents_lock);
    if (rc)
        return why == ENOENT ? 0 : rc;
    json_auto_t *note = json_parse(buf_str(&text), text.len, NULL);
    if (strlen(json_str_or_empty(note, "id")) != COW_ID_LEN ||
        strcmp(json_str_or_empty(note, "volume"), volume) != 0)
        return err_set(err, ERR_IO, "%s is damaged", path);
    *out = json_incref(note);
    return 0;
}

json_t *replica_notes(const char *root)
{
    mem_auto char *path = note_path(root, "");
    json_t *notes = json_object(), *note;
    DIR *dir = opendir(path);
    for (const struct dirent *entry; dir && (entry = readdir(dir));)
        if (*entry->d_name != '.' && !read_note(root, entry->d_name, &note, &(struct err){0}) && note)
            json_object_set_new(notes, entry->d_name, note);
    if (dir)
        closedir(dir);
    return notes;
}

static void derive_names(struct replica *r)
{
    const char *id = json_str_or_empty(r->note, "id");
    int minor = (int)json_int_or(0, r->note, "minor");
    snprintf(r->resource.name, sizeof(r->resource.name), "katena-%s", id);
    snprintf(r->resource.minor, sizeof(r->resource.minor), "%d", minor);
    snprintf(r->resource.device, sizeof(r->resource.device), "/dev/drbd%d", minor);
    r->point = mem_printf("%s/" COW_IMAGES "/%s", r->root, id);
    r->link = mem_printf("%s/%s_%s", r->root, r->volume, id);
    r->image = mem_printf("%s" COW_REPLICA, r->point);
    r->metadata = mem_printf("%s.drbd", r->point);
}

int replica_open(struct replica *r, const char *root, const char *volume, struct err *err)
{
    *r = (struct replica){.root = root, .volume = volume};
    int rc = read_note(root, volume, &r->note, err);
    if (r->note)
        derive_names(r);
    return rc;
}

void replica_close(struct replica *r)
{
    json_decref(r->note);
    free(r->point);
    free(r->link);
    free(r->image);
    free(r->metadata);
    *r = (struct replica){.root = r->root, .volume = r->volume};
}

static int write_spare(const struct replica *r, const char *spare, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, r->note);
    while (text.len % NOTE_BLOCK)
        buf_putc(&text, ' ');
    if (access(spare, F_OK) != 0 && cow_create_file(spare, err))
        return err->code;
    flow_auto_fd int fd = open(spare, O_WRONLY | O_CLOEXEC);
    pthread_mutex_lock(&contents_lock);
    errno = ENOSPC; /* for a short write */
    bool written =
        fd >= 0 && write(fd, text.data, text.len) == (ssize_t)text.len && ftruncate(fd, (off_t)text.len) == 0;
    pthread_mutex_unlock(&contents_lock);
    return written && fsync(fd) == 0 ? 0 : err_set_errno(err, "write %s", spare);
}

int replica_reserve_note(const struct replica *r, struct err *err)
{
    mem_auto char *spare = spare_path(r);
    struct stat st;
    return stat(spare, &st) == 0 && st.st_size > 0 ? 0 : write_spare(r, spare, err);
}

int replica_save(const struct replica *r, struct err *err)
{
    mem_auto char *path = note_path(r->root, r->volume), *dir = note_path(r->root, ""),
                  *spare = spare_path(r);
    if (write_spare(r, spare, err))
        return err->code;
    bool placed = renameat2(AT_FDCWD, spare, AT_FDCWD, path, RENAME_EXCHANGE) == 0 ||
                  ((errno == ENOENT || errno == EINVAL) && rename(spare, path) == 0);
    return placed && flow_sync(dir) ? 0 : err_set_errno(err, "write %s", path);
}

int replica_remove_note(struct replica *r, struct err *err)
{
    mem_auto char *path = note_path(r->root, r->volume), *spare = spare_path(r);
    unlink(spare);
    if (unlink(path) != 0 && errno != ENOENT)
        return err_set_errno(err, "remove %s", path);
    replica_close(r);
    return 0;
}

/* The id comes from the volume's record, which another node has written. */
static bool is_id_in_use(const struct replica *r, json_t *notes, const char *id)
{
    const char *volume;
    json_t *note;
    json_object_foreach(notes, volume, note)
    {
        if (!strcmp(json_str(note, "id"), id))
            return true;
    }
    mem_auto char *image = mem_printf("%s/" COW_IMAGES "/%s" COW_IMAGE, r->root, id),
                  *replica = mem_printf("%s/" COW_IMAGES "/%s" COW_REPLICA, r->root, id);
    return access(image, F_OK) == 0 || access(replica, F_OK) == 0;
}

static bool is_taken(json_t *notes, const char *member, int64_t value)
{
    const char *volume;
    json_t *note;
    json_object_foreach(notes, volume, note)
    {
        if (json_int_or_(0, json_object_get(note, member)) == value)
            return true;
    }
    return false;
}

static int begin_note(struct replica *r, json_t *notes, const char *id, const char *source, struct err *err)
{
    mem_auto char *dir = note_path(r->root, "");
    int port = PORT_FIRST, minor;
    if (is_id_in_use(r, notes, id))
        return err_set(err, ERR_EXISTS, "another image on this node has the id %s", id);
    while (is_taken(notes, "port", port))
        port++;
    do
        minor = MINOR_FIRST + (int)rand_below(MINOR_END - MINOR_FIRST);
    while (is_taken(notes, "minor", minor));
    r->note = json_pack("{ss ss si si ss* sb sI}", "volume", r->volume, "id", id, "minor", minor, "port",
                        port, "source", source, "new", true, "verifiedAt", (json_int_t)time(NULL));
    derive_names(r);
    return volume_make_dirs(dir, 0700, err) ?: replica_save(r, err);
}

int replica_begin_note(struct replica *r, const char *id, const char *source, struct err *err)
{
    static pthread_mutex_t numbers_lock = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&numbers_lock);
    json_auto_t *notes = replica_notes(r->root);
    int rc = begin_note(r, notes, id, source, err);
    pthread_mutex_unlock(&numbers_lock);
    return rc;
}
