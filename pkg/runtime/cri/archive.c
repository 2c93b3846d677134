/*
 * See archive.h. The record NAME.imported is JSON: the "digest" of the imported file, the "store" that it was
 * imported into, the "names" of its images, and a "stamp" of its inode, so that an unchanged file is not read
 * at each start.
 */
#include "cri/archive.h"

#include "base/file.h"
#include "base/hex.h"
#include "base/mem.h"
#include "codec/json.h"
#include "cri/archive_reader.h"
#include "cri/containerd.h"
#include "cri/image.h"
#include "cri/runtime.h"
#include "cri/store.h"
#include "pack/flow.h"

#include <fcntl.h>
#include <errno.h>
#include <linux/magic.h>
#include <poll.h>
#include <signal.h>
#include <sodium.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#define DIGEST_MAX (2 * crypto_generichash_BYTES + 1)
#define CHUNK ((size_t)128 * 1024)

bool archive_is_named(const char *name)
{
    static const char *const suffixes[] = {".tar", ".tar.gz", ".tgz", ".tar.zst", ".tzst"};
    size_t len = strlen(name);
    for (size_t i = 0; i < sizeof(suffixes) / sizeof(*suffixes); i++)
        if (len > strlen(suffixes[i]) && !strcmp(name + len - strlen(suffixes[i]), suffixes[i]))
            return true;
    return false;
}

/* Unlike the time of modification, that of the inode's change cannot be carried over by `cp -p`. */
static char *stamp_of(const struct stat *st)
{
    return mem_printf("%ju %jd %jd.%09ld", (uintmax_t)st->st_ino, (intmax_t)st->st_size,
                      (intmax_t)st->st_ctim.tv_sec, st->st_ctim.tv_nsec);
}

static json_t *read_record(const char *archive)
{
    mem_auto char *path = mem_printf("%s" ARCHIVE_RECORD_SUFFIX, archive);
    buf_auto struct buf text = BUF_INIT;
    return file_read(&text, path, NULL) ? NULL : json_parse(buf_str(&text), text.len, NULL);
}

static bool is_unchanged(const json_t *record, const struct stat *st)
{
    mem_auto char *stamp = stamp_of(st);
    return !strcmp(json_str_or_empty(record, "stamp"), stamp);
}

/* Releases before 0.3.0 leave an empty record, of which the date counts. */
static bool has_newer_empty_record(const char *archive, const struct stat *st)
{
    mem_auto char *path = mem_printf("%s" ARCHIVE_RECORD_SUFFIX, archive);
    struct stat record;
    return stat(path, &record) == 0 && record.st_size == 0 && record.st_mtime > st->st_ctime;
}

/* Releases up to 0.11.0 name the store by a directory ("INODE TIME"), which may have outlasted the images. */
static bool has_valid_older_record(const char *endpoint, const json_t *record, const struct stat *st)
{
    if (!strchr(json_str_or_empty(record, "store"), ' ') || !is_unchanged(record, st))
        return false;
    const json_t *names = json_object_get(record, "names");
    struct cri_runtime *rt = cri_connect(endpoint); /* which completes short names */
    bool present = false;
    for (size_t i = 0; !present && i < json_array_size(names); i++) {
        Cri__ImageStatusResponse *status = NULL;
        const char *name = json_or_empty_(json_array_get(names, i));
        present = !rt->ops->image_status(rt, name, &status, NULL) && status->image;
        cri_free(status);
    }
    cri_disconnect(rt);
    return present;
}

/* A record that cannot be written costs another import. */
static void write_record(const char *archive, const struct stat *st, const char *digest, const char *store,
                         json_t *names)
{
    mem_auto char *path = mem_printf("%s" ARCHIVE_RECORD_SUFFIX, archive), *stamp = stamp_of(st);
    json_auto_t *record =
        json_pack("{ss ss ss sO}", "digest", digest, "store", store, "stamp", stamp, "names", names);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, record);
    file_replace_durably(path, text.data, text.len, NULL);
}

static int digest_file(char out[DIGEST_MAX], const char *path, int cancel_fd, struct err *err)
{
    flow_auto_fd int fd = open(path, O_RDONLY | O_CLOEXEC);
    mem_auto unsigned char *chunk = mem_alloc(CHUNK);
    unsigned char digest[crypto_generichash_BYTES];
    crypto_generichash_state hash;
    crypto_generichash_init(&hash, NULL, 0, sizeof(digest));
    ssize_t n = -1;
    struct pollfd cancelled = {.fd = cancel_fd ?: -1, .events = POLLIN};
    while (fd >= 0 && (n = read(fd, chunk, CHUNK)) > 0) {
        if (poll(&cancelled, 1, 0) > 0)
            return err_set(err, ERR_UNAVAILABLE, "the import was cancelled");
        crypto_generichash_update(&hash, chunk, (size_t)n);
    }
    if (n < 0)
        return err_set_errno(err, "read");
    crypto_generichash_final(&hash, digest, sizeof(digest));
    hex_encode(out, digest, sizeof(digest));
    return 0;
}

/* The kernel grants a read lease only on a file that nobody has open for writing. The lease would bring SIGIO
 * if somebody opened the file just then, so it gets a signal that is ignored. */
bool archive_is_being_written(const char *path)
{
    flow_auto_fd int fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || fcntl(fd, F_SETSIG, SIGURG) != 0)
        return false;
    if (fcntl(fd, F_SETLEASE, F_RDLCK) == 0) {
        fcntl(fd, F_SETLEASE, F_UNLCK);
        return false;
    }
    /* Network file systems refuse for other reasons, too. */
    struct statfs fs;
    return errno == EAGAIN && fstatfs(fd, &fs) == 0 && fs.f_type != NFS_SUPER_MAGIC &&
           fs.f_type != SMB2_SUPER_MAGIC && fs.f_type != CIFS_SUPER_MAGIC;
}

static int import_file(const struct archive_target *to, const char *path, json_t *names, struct err *err)
{
    struct archive_reader *reader = archive_reader_open(path, err);
    int rc = reader ? containerd_import_from(to->endpoint, reader, to->cancel_fd, names, err) : err->code;
    archive_reader_close(reader);
    return rc;
}

int archive_import_if_new(const struct archive_target *to, const char *path, bool *imported, struct err *err)
{
    struct stat st;
    char digest[DIGEST_MAX] = "";
    *imported = false;
    if (stat(path, &st) != 0)
        return err_set_errno(err, "open");
    if (!S_ISREG(st.st_mode))
        return err_set(err, ERR_CORRUPT, "it is not a regular file");
    json_auto_t *record = read_record(path);
    mem_auto char *identity = NULL;
    if (store_identity(to->endpoint, &identity, err))
        return err->code;
    bool same_store = !strcmp(json_str_or_empty(record, "store"), identity);
    if (same_store && is_unchanged(record, &st))
        return 0;
    int rc = digest_file(digest, path, to->cancel_fd, err);
    if (rc)
        return rc;
    bool known = (same_store && !strcmp(json_str_or_empty(record, "digest"), digest)) ||
                 has_valid_older_record(to->endpoint, record, &st) || has_newer_empty_record(path, &st);
    json_auto_t *names = known ? image_archive_names(path) : json_array();
    rc = known ? 0 : import_file(to, path, names, err);
    *imported = !known && !rc;
    if (!rc)
        write_record(path, &st, digest, identity, names);
    return rc;
}

char *archive_stamp(const char *path)
{
    struct stat st = {0};
    stat(path, &st);
    return stamp_of(&st);
}

json_t *archive_image_names(const char *path)
{
    struct stat st;
    json_auto_t *record = read_record(path);
    if (stat(path, &st) == 0 && is_unchanged(record, &st))
        return json_incref(json_array_ensure(record, "names"));
    return image_archive_names(path);
}
