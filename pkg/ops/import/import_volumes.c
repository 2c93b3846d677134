/*
 * Copies the directories of local-path volumes into this node's storage. Their pods belong to another
 * runtime, and cannot be frozen: a copy is valid if nothing changed while it was made.
 */
#include "import/import_internal.h"

#include "base/foreign_dir.h"
#include "base/mem.h"
#include "base/thread.h"
#include "base/tree_remove.h"
#include "base/tree_walk.h"
#include "client/kube.h"
#include "codec/json.h"
#include "pack/pack.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/path_link.h"
#include "volume/volume.h"

#include <assert.h>
#include <fcntl.h>
#include <pthread.h>
#include <unistd.h>

#define TRIES 5
#define K3S_STORAGE "/var/lib/rancher/k3s/storage"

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

static const json_t *source_object(const struct import *im, const char *resource, const char *namespace,
                                   const char *name)
{
    const json_t *each;
    size_t i;
    json_array_foreach(json_at(im->source, resource), i, each)
    {
        if (!strcmp(kube_name(each), name) && !strcmp(kube_namespace(each), namespace))
            return each;
    }
    return NULL;
}

/* The end of a volume's path that the pathPattern of its class has given it; the caller's. NULL: none. */
static char *patterned_path(const struct import *im, const json_t *volume)
{
    const json_t *ref = json_at(volume, "spec", "claimRef");
    const json_t *class = source_object(im, "storageclasses.storage.k8s.io", "",
                                        json_str_or_empty(volume, "spec", "storageClassName"));
    const json_t *claim = source_object(im, "persistentvolumeclaims", json_str_or_empty(ref, "namespace"),
                                        json_str_or_empty(ref, "name"));
    json_auto_t *deleted = json_pack("{sO*}", "metadata", ref);
    const char *pattern = json_str(class, "parameters", "pathPattern"), *old = local_volume_path(volume);
    struct err err;
    char *end = pattern ? path_link_expand(pattern, claim ?: deleted, kube_name(volume), &err) : NULL;
    if (end && strlen(old) > strlen(end) && old[strlen(old) - strlen(end) - 1] == '/' &&
        !strcmp(old + strlen(old) - strlen(end), end))
        return end;
    free(end);
    return NULL;
}

/* The directory with its data on this host; the caller's. A pattern can give any path, so that one has to be
 * in k3s' storage or in the one that the user has named. */
static char *find_data(const struct import *im, const json_t *volume, const char *link, struct err *err)
{
    const char *old = local_volume_path(volume), *root = im->options->volumes_from
                                                             ?: link ? K3S_STORAGE
                                                                     : NULL;
    mem_auto char *named = root ? mem_printf("%s/%s", root, link ?: strrchr(old, '/') + 1) : mem_strdup(old);
    mem_auto char *real_root = link ? realpath(root, NULL) : NULL;
    char *from = realpath(named, NULL);
    if (!from) {
        err_set_errno(err, "copy or mount the storage of %s, and pass it with --volumes-from: %s",
                      import_volume_node(volume), named);
        return NULL;
    }
    if (!link ||
        (real_root && !strncmp(from, real_root, strlen(real_root)) && from[strlen(real_root)] == '/'))
        return from;
    free(from);
    err_set(err, ERR_INVALID, "%s leads out of %s", named, root);
    return NULL;
}

/* The target exists, so nothing is copied. A new volume must not get the directory that the source cluster
 * uses: deleting its claim here would delete the data there. */
static int keep_existing(struct import *im, struct item *item, const char *to, const char *link,
                         struct err *err)
{
    json_auto_t *here = NULL;
    struct foreign_dir other;
    int rc = import_request(im, "GET", item, item->wanted, "", &here, err);
    if (rc && rc != ERR_NOT_FOUND)
        return rc;
    mem_auto char *from = find_data(im, item->object, link, &(struct err){0});
    if (rc && ((from && path_is_within(to, from)) || foreign_dir_around(&other, to)))
        return err_set(err, ERR_INVALID,
                       "%s is the source cluster's own directory: give katena a data-dir that does not "
                       "contain that cluster's volumes",
                       to);
    mem_auto char *text = mem_printf("its data is not copied, because %s already exists", to);
    import_tell(im, "differs", item, text);
    return 0;
}

/* A copy is noted in staged, with the path that it is to get. */
static int bring(struct import *im, struct item *item, const char *node, json_t *staged, struct err *err)
{
    const struct import_options *o = im->options;
    const char *old = local_volume_path(item->object);
    bool plain = local_volume_has_own_directory(item->object);
    mem_auto char *link = patterned_path(im, item->object);
    /* Or whoever may write volumes there would get any folder of this host. */
    if (!plain && !link)
        return err_set(err, ERR_INVALID, "%s is not named after its volume, as local-path would name it",
                       old);
    mem_auto char *name =
        plain ? mem_strdup(strrchr(old, '/') + 1) : mem_printf("%s_data", kube_name(item->object));
    mem_auto char *to = mem_printf("%s/storage/%s", o->data_dir, name);
    bool elsewhere = json_is_false(json_at(im->nodes, node));
    import_volume_place(item->wanted, elsewhere ? node : own_node(im), to, elsewhere);
    if (link && strcmp(link, name) != 0)
        json_set_str(json_at(item->wanted, "metadata", "annotations"), PATH_LINK, link);
    if (elsewhere)
        import_tell(im, "differs", item, "its pods wait until the import is also run on its own node");
    if (elsewhere)
        return 0;
    if (!access(to, F_OK))
        return keep_existing(im, item, to, link, err);
    mem_auto char *from = find_data(im, item->object, link, err),
                  *beside = mem_printf("%s/storage/.import/%s", o->data_dir, name);
    if (!from)
        return err->code;
    import_tell(im, "data", item, from);
    if (o->dry_run)
        return 0;
    json_set_str(staged, beside, to);
    return copy_at_rest(from, beside, err);
}

/* A volume works without its link. */
static void link_volumes(struct import *im)
{
    struct err err;
    for (struct item *item = im->items; item < im->items + im->count; item++)
        if (!strcmp(item->resource, "persistentvolumes") && !access(local_volume_path(item->wanted), F_OK) &&
            path_link_make(item->wanted, &err))
            import_tell(im, "differs", item, err.message);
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
    if (!im->failed && !im->options->dry_run)
        link_volumes(im);
}
