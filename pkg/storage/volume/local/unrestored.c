/* See unrestored.h. */
#include "volume/local/unrestored.h"

#include "base/file.h"
#include "base/mem.h"
#include "volume/volume.h"

#include <libgen.h>
#include <string.h>
#include <unistd.h>

/* The path of a static volume may end with slashes. */
static char *marker_of(const char *path)
{
    size_t len = strlen(path);
    while (len && path[len - 1] == '/')
        len--;
    return mem_printf("%.*s.unrestored", (int)len, path);
}

int unrestored_mark(const char *path, const char *why, struct err *err)
{
    mem_auto char *marker = marker_of(path), *held = mem_strdup(marker), *text = mem_printf("%s\n", why);
    const char *parent = dirname(held);
    int rc = access(parent, F_OK) == 0 ? 0 : volume_make_dirs(parent, 0755, err);
    return rc ?: file_replace_durably(marker, text, strlen(text), err);
}

void unrestored_clear(const char *path)
{
    mem_auto char *marker = marker_of(path);
    unlink(marker);
}

int unrestored_check(const char *path, struct err *err)
{
    mem_auto char *marker = marker_of(path);
    if (access(marker, F_OK) != 0)
        return 0;
    return err_set(
        err, ERR_UNAVAILABLE,
        "`katena restore` has left out the volume's data: delete the claim and restore it from the "
        "backup, or put the data in place and remove %s",
        marker);
}
