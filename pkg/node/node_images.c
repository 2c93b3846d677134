/* Air-gapped image import: archives in <data-dir>/images are imported at startup, as in k3s. */
#include "node/node_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/subprocess.h"
#include "cri/archive.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

static void import_file(const char *endpoint, const char *store, const char *dir, const char *name)
{
    mem_auto char *path = mem_printf("%s/%s", dir, name);
    struct err err;
    bool imported;
    if (!archive_is_named(name))
        log_warn("node", "%s is not imported: the names of image archives must end in " ARCHIVE_SUFFIXES,
                 path);
    else if (archive_import_if_new(endpoint, store, path, &imported, &err))
        log_warn("node", "image archive %s is skipped: %s", path, err.message);
    else if (imported)
        log_info("node", "imported %s", path);
}

static int is_of_user(const struct dirent *entry)
{
    return strcmp(entry->d_name, ".") != 0 && strcmp(entry->d_name, "..") != 0 &&
           fnmatch("*" ARCHIVE_RECORD_SUFFIX, entry->d_name, 0) != 0;
}

/* The pods of `katena demo` may come to any node. */
static void link_sample(const char *dir)
{
    mem_auto char *sample = subprocess_find_data("sample.tar"),
                  *link = mem_printf("%s/katena-sample.tar", dir);
    if (!sample)
        return;
    mkdir(dir, 0700);
    if (symlink(sample, link) != 0 && errno != EEXIST)
        log_warn("node", "cannot create %s: %s", link, strerror(errno));
}

void node_import_images(const char *endpoint, const char *data_dir)
{
    mem_auto char *dir = mem_printf("%s/images", data_dir);
    mem_auto char *own = mem_printf("%s/containerd/root", data_dir);
    const char *store =
        access(own, F_OK) == 0 ? own : data_dir; /* where another runtime has its own is unknown */
    struct dirent **entries = NULL;
    link_sample(dir);
    int count = scandir(dir, &entries, is_of_user, alphasort);
    for (int i = 0; i < count; i++) {
        import_file(endpoint, store, dir, entries[i]->d_name);
        free(entries[i]);
    }
    free(entries);
}
