/* The registered device plugins and the devices that they advertise; see devices.h. */
#include "kubelet/device/devices_internal.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/wakeups.h"
#include "codec/json.h"
#include "cri/grpc_server.h"
#include "object/names.h"
#include "volume/volume.h"

#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define API_VERSION "v1beta1"
/* A plugin may register before it listens. One that was restarted registers again. */
#define RETRY_US INT64_C(1000000)
#define RETRIES_MAX 10

static const struct plugin_method list_and_watch =
    PLUGIN_METHOD(DEVICES__PLUGIN "ListAndWatch", empty, devices, 0);

/* ---- what one offers ---- */

/* Takes health over. */
static void set_health(struct device_plugin *plugin, json_t *health)
{
    struct devices *d = plugin->devices;
    pthread_mutex_lock(&d->lock);
    bool same = plugin->health == health || json_equal(plugin->health, health);
    json_decref(plugin->health);
    plugin->health = health;
    pthread_mutex_unlock(&d->lock);
    if (!same)
        pool_schedule(d->kubelet->pool, &d->kubelet->node_task, 0);
}

static bool on_list(void *arg, const json_t *list)
{
    struct device_plugin *plugin = arg;
    size_t i;
    json_t *device;
    if (!list || plugin->replaced)
        return !plugin->replaced;
    json_t *health = json_object();
    json_array_foreach(json_object_get(list, "devices"), i, device)
    {
        json_object_set_new(health, json_str_or_empty(device, "id"),
                            json_boolean(!strcmp(json_str_or_empty(device, "health"), "Healthy")));
    }
    plugin->failures = 0;
    set_health(plugin, health);
    return true;
}

static int64_t listen_to(struct task *task)
{
    struct device_plugin *plugin = (struct device_plugin *)task;
    struct devices *d = plugin->devices;
    struct err err;
    pthread_mutex_lock(&d->lock);
    mem_auto char *socket = mem_strdup(plugin->socket);
    if (atomic_exchange(&plugin->replaced, false))
        plugin->failures = 0;
    pthread_mutex_unlock(&d->lock);
    if (!plugin_stream(d->kubelet->plugin_calls, socket, &list_and_watch, on_list, plugin, &err) ||
        d->kubelet->stopping)
        return POOL_NEVER;
    if (!plugin->failures++)
        log_warn("kubelet", "the device plugin of %s has disconnected: %s", plugin->resource, err.message);
    set_health(plugin, NULL);
    return plugin->failures < RETRIES_MAX ? clock_mono_us() + RETRY_US : POOL_NEVER;
}

void devices_count(struct devices *d, json_t *status)
{
    pthread_mutex_lock(&d->lock);
    for (const struct device_plugin *plugin = d->plugins; plugin; plugin = plugin->next) {
        const char *id;
        json_t *is_healthy;
        size_t healthy = 0;
        json_object_foreach(plugin->health, id, is_healthy) healthy += json_is_true(is_healthy);
        json_object_set_new(json_object_get(status, "capacity"), plugin->resource,
                            json_sprintf("%zu", json_object_size(plugin->health)));
        json_object_set_new(json_object_get(status, "allocatable"), plugin->resource,
                            json_sprintf("%zu", healthy));
    }
    pthread_mutex_unlock(&d->lock);
}

/* ---- registration ---- */

struct device_plugin *devices__plugin(const struct devices *d, const char *resource)
{
    struct device_plugin *plugin = d->plugins;
    while (plugin && strcmp(plugin->resource, resource) != 0)
        plugin = plugin->next;
    return plugin;
}

static struct device_plugin *ensure_plugin(struct devices *d, const char *resource)
{
    struct device_plugin *plugin = devices__plugin(d, resource);
    if (plugin)
        return plugin;
    plugin = mem_alloc(sizeof(*plugin));
    *plugin = (struct device_plugin){.devices = d, .next = d->plugins, .resource = mem_strdup(resource)};
    task_init(&plugin->task, listen_to, NULL);
    d->plugins = plugin;
    return plugin;
}

static bool is_extended(const char *resource)
{
    struct name_faults faults = {0};
    return strchr(resource, '/') && !strstr(resource, "kubernetes.io/") &&
           name_check_label_key(&faults, resource);
}

static int on_registration(const struct grpc_served *call)
{
    struct devices *d = call->arg;
    struct err *err = call->err;
    json_auto_t *request = plugin_message_read(&plugin__registration__descriptor, call->request, call->len);
    const char *resource = json_str_or_empty(request, "resource_name"),
               *endpoint = json_str_or_empty(request, "endpoint");
    if (strcmp(json_str_or_empty(request, "version"), API_VERSION) != 0)
        return err_set(err, ERR_INVALID, "only the API version " API_VERSION " is supported");
    if (!is_extended(resource))
        return err_set(err, ERR_INVALID, "the ResourceName \"%s\" is invalid", resource);
    if (!*endpoint || strstr(endpoint, "../"))
        return err_set(err, ERR_INVALID, "the endpoint \"%s\" is not in the directory of device plugins",
                       endpoint);
    pthread_mutex_lock(&d->lock);
    struct device_plugin *plugin = ensure_plugin(d, resource);
    free(plugin->socket);
    plugin->socket = mem_printf("%s" DEVICES_DIR "/%s", d->kubelet->plugin_dir, endpoint);
    plugin->replaced = true;
    int rc = devices__save(d, err);
    pthread_mutex_unlock(&d->lock);
    log_info("kubelet", "the plugin of %s has registered", resource);
    pool_schedule(d->kubelet->pool, &plugin->task, 0);
    return rc;
}

static const struct grpc_server_method registration[] = {{"/v1beta1.Registration/Register", on_registration},
                                                         {0}};

static int64_t take_connections(struct task *task)
{
    const struct device_listener *listener = (struct device_listener *)task;
    struct devices *d = listener->devices;
    const struct grpc_server server = {listener->methods, d, wakeups_stop_fd(d->kubelet->wakeups)};
    for (int fd; !d->kubelet->stopping && (fd = accept4(listener->fd, NULL, NULL, SOCK_CLOEXEC)) >= 0;
         close(fd))
        grpc_server_serve(&server, fd);
    return POOL_NEVER;
}

/* ---- beginning and end ---- */

static void listener_init(struct device_listener *listener, struct devices *d,
                          const struct grpc_server_method *methods)
{
    *listener = (struct device_listener){.devices = d, .methods = methods, .fd = -1};
    task_init(&listener->task, take_connections, NULL);
}

static void listener_free(struct device_listener *listener)
{
    pool_cancel(listener->devices->kubelet->pool, &listener->task);
    if (listener->fd >= 0)
        close(listener->fd);
}

static char *saved_path(const struct devices *d)
{
    return mem_printf("%s/devices.json", d->kubelet->data_dir);
}

int devices__save(const struct devices *d, struct err *err)
{
    mem_auto char *path = saved_path(d);
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *saved = json_pack("{s[] sO}", "resources", "grants", d->grants);
    for (const struct device_plugin *plugin = d->plugins; plugin; plugin = plugin->next)
        json_array_append_new(json_object_get(saved, "resources"), json_string(plugin->resource));
    json_dump_buf(&text, saved);
    return file_replace(path, text.data, text.len, err);
}

/* A pod that the runtime does not have holds nothing. */
struct devices *devices_new(struct kubelet *k)
{
    struct devices *d = mem_alloc(sizeof(*d));
    size_t i;
    json_t *item;
    *d = (struct devices){.kubelet = k, .grants = json_array()};
    pthread_mutex_init(&d->choosing, NULL);
    pthread_mutex_init(&d->lock, NULL);
    listener_init(&d->registration, d, registration);
    listener_init(&d->reports, d, devices__reports);
    mem_auto char *path = saved_path(d);
    json_auto_t *saved = json_load_file(path, 0, NULL);
    json_array_foreach(json_object_get(saved, "resources"), i, item) ensure_plugin(d, json_or_empty_(item));
    kubelet_lock(k);
    json_array_foreach(json_object_get(saved, "grants"), i, item)
    {
        if (kubelet_pod_find(k, json_str_or_empty(item, "pod")))
            json_array_append(d->grants, item);
    }
    kubelet_unlock(k);
    return d;
}

/* By this, plugins see that they have to register again. */
static void remove_sockets(const char *path)
{
    DIR *dir = opendir(path);
    struct stat st;
    if (!dir)
        return;
    for (struct dirent *entry; (entry = readdir(dir));)
        if (fstatat(dirfd(dir), entry->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 && S_ISSOCK(st.st_mode))
            unlinkat(dirfd(dir), entry->d_name, 0);
    closedir(dir);
}

static void listener_start(struct device_listener *listener, const char *below)
{
    struct kubelet *k = listener->devices->kubelet;
    mem_auto char *dir = mem_printf("%s%s", k->plugin_dir, below),
                  *socket = mem_printf("%s/kubelet.sock", dir);
    struct err err;
    remove_sockets(dir);
    if (volume_make_dirs(dir, 0750, &err) || grpc_server_listen(&listener->fd, socket, &err) ||
        wakeups_on_connection(k->wakeups, listener->fd, &listener->task, &err))
        log_warn("kubelet", "cannot listen for plugins: %s", err.message);
}

void devices_start(struct devices *d)
{
    listener_start(&d->registration, DEVICES_DIR);
    listener_start(&d->reports, "/pod-resources");
}

void devices_free(struct devices *d)
{
    if (!d)
        return;
    listener_free(&d->registration);
    listener_free(&d->reports);
    for (struct device_plugin *plugin; (plugin = d->plugins); free(plugin)) {
        d->plugins = plugin->next;
        pool_cancel(d->kubelet->pool, &plugin->task);
        json_decref(plugin->health);
        free(plugin->socket);
        free(plugin->resource);
    }
    json_decref(d->grants);
    pthread_mutex_destroy(&d->choosing);
    pthread_mutex_destroy(&d->lock);
    free(d);
}
