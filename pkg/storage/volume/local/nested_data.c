/* See nested_data.h. */
#include "volume/local/nested_data.h"

#include "base/foreign_dir.h"
#include "base/mem.h"
#include "base/path_probe.h"
#include "client/kube.h"
#include "codec/json.h"
#include "volume/local/local_volume_plan.h"

#include <pthread.h>

struct nested_data {
    char *backup;
    pthread_mutex_t lock;
    json_t *parents; /* under lock: the directory that contains each volume, by its name */
};

struct nested_data *nested_data_new(const char *backup)
{
    struct nested_data *n = mem_alloc(sizeof(*n));
    *n = (struct nested_data){.backup = backup && *backup == '/' ? mem_strdup(backup) : NULL,
                              .parents = json_object()};
    pthread_mutex_init(&n->lock, NULL);
    return n;
}

void nested_data_free(struct nested_data *n)
{
    pthread_mutex_destroy(&n->lock);
    json_decref(n->parents);
    free(n->backup);
    free(n);
}

void nested_data_note(struct nested_data *n, const json_t *volume, bool is_here)
{
    mem_auto char *parent = is_here && *local_volume_path(volume) == '/' ? local_volume_parent(volume) : NULL;
    pthread_mutex_lock(&n->lock);
    if (parent)
        json_set_str(n->parents, kube_name(volume), parent);
    else
        json_object_del(n->parents, kube_name(volume));
    pthread_mutex_unlock(&n->lock);
}

int nested_data_check(struct nested_data *n, const json_t *volume, struct err *err)
{
    const char *path = local_volume_path(volume), *name;
    json_t *parent;
    if (n->backup && !path_responds(n->backup))
        return err_set(err, ERR_UNAVAILABLE,
                       "%s is not deleted while the backup's directory, which may be in it, does not respond",
                       path);
    if (n->backup && path_is_within(n->backup, path))
        return err_set(err, ERR_FORBIDDEN, "%s is not deleted, because the node's backup is in it", path);
    pthread_mutex_lock(&n->lock);
    json_auto_t *parents = json_deep_copy(n->parents);
    pthread_mutex_unlock(&n->lock);
    json_auto_t *checked = json_object(); /* most volumes have the same parent */
    json_object_foreach(parents, name, parent)
    {
        const char *dir = json_string_value(parent);
        if (!json_at(checked, dir) && path_is_within(dir, path))
            return err_set(err, ERR_FORBIDDEN, "%s is not deleted, because the volume %s is in it", path,
                           name);
        json_object_set_new(checked, dir, json_true());
    }
    return 0;
}
