/*
 * Copies the directories of local-path volumes into this node's storage. Their pods belong to another
 * runtime, and cannot be frozen: a copy is valid if nothing changed while it was made.
 */
#include "import/import_internal.h"

#include "base/mem.h"
#include "base/thread.h"
#include "base/tree_remove.h"
#include "base/tree_walk.h"
#include "client/kube.h"
#include "codec/json.h"
#include "pack/pack.h"
#include "volume/local/local_volume_plan.h"
#include "volume/volume.h"

#include <assert.h>
#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>

#define TRIES 5

struct stamp {
    dev_t device;
    uint64_t sum;
};

static enum tree_step add_stamp(void *arg, int dir, const char *name, const struct stat *st)
{
    struct stamp *stamp = arg;
    (void)dir, (void)name;
    stamp->sum = stamp->sum * 31 + (uint64_t)st->st_ctime * 1000000000 + (uint64_t)st->st_ctim.tv_nsec +
                 (uint64_t)st->st_size;
    return st->st_dev == stamp->device ? TREE_GO_ON : TREE_SKIP;
}

/* Another one after any change. What is written out first shows the next write to a mapped page, too. */
static uint64_t stamp_of(const char *folder)
{
    flow_auto_fd int fd = open(folder, O_RDONLY | O_CLOEXEC);
    struct stat st;
    syncfs(fd);
    if (fd < 0 || fstat(fd, &st) != 0)
        return 0;
    struct stamp stamp = {.device = st.st_dev};
    add_stamp(&stamp, fd, ".", &st);
    tree_walk(fd, add_stamp, &stamp);
    return stamp.sum;
}

struct packer {
    const char *folder;
    int fd;
    struct err err;
};

static void *pack(void *arg)
{
    struct packer *p = arg;
    p->err.code = pack_folder(p->folder, sink_of_fd(&p->fd), NULL, &p->err);
    close(p->fd);
    return NULL;
}

static int copy_once(const char *from, const char *to, struct err *err)
{
    int ends[2];
    pthread_t thread;
    if (tree_remove(to) != 0 || volume_make_dirs(to, 0700, err) || pipe2(ends, O_CLOEXEC) != 0)
        return err_set_errno(err, "cannot create %s", to);
    struct packer packer = {.folder = from, .fd = ends[1]};
    int rc = thread_start(&thread, THREAD("import-pack"), pack, &packer, err);
    if (rc) {
        close(ends[0]);
        close(ends[1]);
        return rc;
    }
    rc = pack_unpack(to, source_of_fd(&ends[0]), &(struct pack_options){.durable = true}, err);
    close(ends[0]);
    pthread_join(thread, NULL);
    if (rc == ERR_CORRUPT && packer.err.code)
        *err = packer.err;
    return rc;
}

static int copy_at_rest(char *from, const char *to, struct err *err)
{
    for (int tries = 0; tries < TRIES; tries++) {
        uint64_t before = stamp_of(from);
        int rc = copy_once(from, to, err);
        if (rc || stamp_of(from) == before)
            return rc;
    }
    return err_set(err, ERR_CONFLICT, "%s keeps changing: stop the pod that writes to it", from);
}

static const char *own_node(const struct import *im)
{
    const char *name;
    json_t *here;
    json_object_foreach(im->nodes, name, here)
    {
        if (json_is_true(here))
            return name;
    }
    return "";
}

/* A copy is noted in staged, with the path that it is to get. */
static int bring(struct import *im, struct item *item, const char *node, json_t *staged, struct err *err)
{
    const struct import_options *o = im->options;
    const char *old = local_volume_path(item->object);
    /* Or whoever may write volumes there would get any folder of this host. */
    if (!local_volume_has_own_directory(item->object))
        return err_set(err, ERR_INVALID, "%s is not named after its volume, as local-path would name it",
                       old);
    const char *name = strrchr(old, '/') + 1;
    mem_auto char *to = mem_printf("%s/storage/%s", o->data_dir, name);
    bool elsewhere = json_is_false(json_at(im->nodes, node));
    import_volume_place(item->wanted, elsewhere ? node : own_node(im), to, elsewhere);
    if (elsewhere)
        import_tell(im, "differs", item, "its pods wait until the import is also run on its own node");
    if (elsewhere || !access(to, F_OK))
        return 0;
    mem_auto char *named = o->volumes_from ? mem_printf("%s/%s", o->volumes_from, name) : mem_strdup(old);
    mem_auto char *from = realpath(named, NULL),
                  *beside = mem_printf("%s/storage/.import/%s", o->data_dir, name);
    if (!from)
        return err_set_errno(err, "copy or mount the storage of %s, and pass it with --volumes-from: %s",
                             node, named);
    import_tell(im, "data", item, from);
    if (o->dry_run)
        return 0;
    json_set_str(staged, beside, to);
    return copy_at_rest(from, beside, err);
}

void import_volumes(struct import *im)
{
    json_auto_t *staged = json_object();
    mem_auto char *storage = mem_printf("%s/storage", im->options->data_dir);
    struct err err;
    const char *beside;
    json_t *to;
    for (struct item *item = im->items; item < im->items + im->count; item++) {
        const char *node =
            strcmp(item->resource, "persistentvolumes") != 0 ? NULL : import_volume_node(item->object);
        if (node && bring(im, item, node, staged, &err))
            import_failed(im, item, &err);
    }
    json_object_foreach(staged, beside, to)
    {
        if (!im->failed && (rename(beside, json_or_empty_(to)) != 0 || !flow_sync(storage))) {
            err_set_errno(&err, "cannot create %s", json_or_empty_(to));
            import_failed(im, &(struct item){.resource = "persistentvolumes"}, &err);
        }
        tree_remove(beside);
    }
}
