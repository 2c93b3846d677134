/* See spool.h. */
#include "backup/spool.h"

#include "base/mem.h"
#include "pack/disk_reserve.h"

#include <fcntl.h>
#include <unistd.h>

#define ROOM_LEFT (128u << 20)

void spool_free(struct spool *spool)
{
    if (spool->file)
        fclose(spool->file);
    spool->file = NULL;
}

static FILE *open_nameless(const char *dir)
{
    mem_auto char *path = mem_printf("%s/.spool-XXXXXX", dir);
    int fd = mkostemp(path, O_CLOEXEC);
    if (fd < 0)
        return NULL;
    unlink(path);
    return fdopen(fd, "w+");
}

static int too_full(const char *dir, struct err *err)
{
    return err_set(err, ERR_UNAVAILABLE, "the disk of %s is too full for a temporary copy", dir);
}

int spool_check_room(const char *dir, uint64_t bytes, struct err *err)
{
    return disk_reserve_lacking(dir, ROOM_LEFT + bytes) ? too_full(dir, err) : 0;
}

/* Also on a disk that is nearly full: objects and volumes are to be had nowhere else. */
int spool_add(struct spool *spool, const void *bytes, size_t len, struct err *err)
{
    if (disk_reserve_lacking_urgently(spool->dir, ROOM_LEFT + len, 0))
        return too_full(spool->dir, err);
    if (!spool->file)
        spool->file = open_nameless(spool->dir);
    if (!spool->file || fwrite(&len, sizeof(len), 1, spool->file) != 1 ||
        fwrite(bytes, 1, len, spool->file) != len || fflush(spool->file))
        return err_set_errno(err, "cannot write to %s", spool->dir);
    return 0;
}

int spool_read(struct spool *spool, piece_fn fn, void *arg, struct err *err)
{
    int rc = 0;
    if (!spool->file)
        return 0;
    rewind(spool->file);
    for (size_t len; !rc && fread(&len, sizeof(len), 1, spool->file) == 1;) {
        mem_auto void *piece = mem_alloc(len + 1);
        rc = fread(piece, 1, len, spool->file) == len
                 ? fn(arg, piece, len, err)
                 : err_set(err, ERR_IO, "a file in %s is truncated", spool->dir);
    }
    return !rc && ferror(spool->file) ? err_set_errno(err, "cannot read from %s", spool->dir) : rc;
}
