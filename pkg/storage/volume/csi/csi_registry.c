/*
 * Kubelet plugin registration, for volume and device drivers. Each driver's registrar creates a socket in
 * plugins_registry. The node asks it for the driver's identity and endpoint, and notifies it whether the
 * registration was accepted. A driver is unregistered when its socket disappears.
 */
#include "volume/csi/csi_internal.h"

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/worker.h"
#include "codec/json.h"
#include "helpers/csi.h"

#include <dirent.h>
#include <string.h>
#include <sys/stat.h>

#define REGISTRATION "/pluginregistration.Registration/"
#define REGISTRAR_TIMEOUT_S 10
/* A socket is there a moment before somebody listens, and stays when that one is killed. */
#define RETRY_MIN_US INT64_C(100000)
#define RETRY_MAX_US INT64_C(120000000)

static const struct plugin_method get_info =
    PLUGIN_METHOD(REGISTRATION "GetInfo", empty, info, REGISTRAR_TIMEOUT_S);
static const struct plugin_method notify =
    PLUGIN_METHOD(REGISTRATION "NotifyRegistrationStatus", verdict, empty, REGISTRAR_TIMEOUT_S);
static const struct plugin_method get_node =
    PLUGIN_METHOD(CSI__NODE "NodeGetInfo", empty, node_info, CSI__TIMEOUT_S);
static const struct plugin_method get_capabilities =
    PLUGIN_METHOD(CSI__NODE "NodeGetCapabilities", empty, node_capabilities, CSI__TIMEOUT_S);

/* One look at the registry. */
struct look {
    struct csi *csi;
    struct plugin_calls *calls;
    json_t *drivers; /* that are accepted, by the paths of their sockets */
    json_t *fresh;   /* that wait for the verdict, likewise */
    json_t *device_drivers;
    bool failed;
    int64_t period_s; /* after which a driver wants to be asked again; 0: none does */
};

json_t *csi__driver(struct csi *csi, const char *name, struct err *err)
{
    pthread_mutex_lock(&csi->lock);
    json_t *newest = plugin_newest_driver(csi->drivers, name);
    pthread_mutex_unlock(&csi->lock);
    if (!newest)
        err_set(err, ERR_UNAVAILABLE, "driver name %s not found in the list of registered CSI drivers", name);
    return newest;
}

int csi__call(struct csi *csi, const json_t *driver, const struct plugin_method *method,
              const json_t *request, struct err *err)
{
    int rc = plugin_call(csi->host->plugin_calls, json_str_or_empty(driver, "endpoint"), method, request,
                         NULL, err);
    return rc ? err_wrap(err, "%s", method->path + strlen(CSI__NODE)) : 0;
}

/* ---- one socket ---- */

/* Adds the answer to what is known of the driver. */
static int ask(struct look *look, json_t *driver, const struct plugin_method *method, struct err *err)
{
    json_auto_t *answer = NULL;
    int rc = plugin_call(look->calls, json_str_or_empty(driver, "endpoint"), method, NULL, &answer, err);
    json_object_update(driver, answer);
    return rc;
}

static int check_kind(const json_t *driver, struct err *err)
{
    size_t i;
    json_t *version;
    if (strcmp(json_str_or_empty(driver, "type"), "CSIPlugin") != 0)
        return err_set(err, ERR_INVALID, "no handler registered for plugin type: %s",
                       json_str_or_empty(driver, "type"));
    json_array_foreach(json_object_get(driver, "supported_versions"), i, version)
    {
        const char *text = json_or_empty_(version);
        if (!strncmp(text + (*text == 'v'), "1.", 2))
            return 0;
    }
    return err_set(err, ERR_INVALID, "the driver does not support version 1 of CSI");
}

/* refusal NULL: it is accepted. */
static void tell(struct look *look, const char *socket, const char *refusal)
{
    json_auto_t *verdict = json_pack("{sb ss*}", "plugin_registered", !refusal, "error", refusal);
    plugin_call(look->calls, socket, &notify, verdict, NULL, NULL);
    look->failed |= refusal != NULL;
    if (refusal)
        log_warn("kubelet", "the plugin at %s is refused: %s", socket, refusal);
    else
        log_info("kubelet", "the driver at %s has registered", socket);
}

static void meet_device_driver(struct look *look, const char *socket, json_t *driver)
{
    const char *refusal = look->csi->host->ops->refuse_device_driver(driver);
    if (!refusal)
        json_object_set(look->device_drivers, socket, driver);
    tell(look, socket, refusal);
}

static void meet(struct look *look, const char *socket, int64_t since_ns)
{
    json_auto_t *driver = NULL;
    struct err err;
    if (plugin_call(look->calls, socket, &get_info, NULL, &driver, &err)) {
        log_debug("kubelet", "%s: %s", socket, err.message);
        look->failed = true;
        return;
    }
    json_set_int(driver, "since", since_ns);
    if (!*json_str_or_empty(driver, "endpoint"))
        json_set_str(driver, "endpoint", socket);
    if (!strcmp(json_str_or_empty(driver, "type"), look->csi->host->ops->device_driver_type))
        meet_device_driver(look, socket, driver);
    else if (check_kind(driver, &err) || ask(look, driver, &get_node, &err) ||
             ask(look, driver, &get_capabilities, &err))
        tell(look, socket, err.message);
    else
        json_object_set(look->fresh, socket, driver);
}

/* How many volumes a node takes may change, for a driver that says so. */
static void keep(struct look *look, const char *socket, const json_t *known)
{
    json_auto_t *driver = json_deep_copy(known), *wishes = NULL;
    struct err err;
    look->failed |=
        csi_read_wishes(look->csi->host->client, json_str_or_empty(driver, "name"), &wishes, &err) != 0;
    int64_t period_s = json_int_or(0, wishes, "nodeAllocatableUpdatePeriodSeconds");
    if (period_s)
        look->failed |= ask(look, driver, &get_node, &err) != 0;
    if (period_s && period_s < INT32_MAX && (!look->period_s || period_s < look->period_s))
        look->period_s = period_s;
    json_object_set(look->drivers, socket, driver);
}

static void look_at(struct look *look, const char *socket)
{
    struct stat st;
    if (stat(socket, &st) != 0 || !S_ISSOCK(st.st_mode))
        return;
    int64_t since_ns = st.st_ctim.tv_sec * INT64_C(1000000000) + st.st_ctim.tv_nsec;
    const json_t *known = json_object_get(look->csi->drivers, socket); /* which only this task changes */
    if (known && json_int_or(0, known, "since") == since_ns) {
        keep(look, socket, known);
        return;
    }
    if (json_int_or(-1, look->csi->device_drivers, socket, "since") == since_ns) {
        json_object_set(look->device_drivers, socket, json_at(look->csi->device_drivers, socket));
        return;
    }
    if (clock_wall_us() - since_ns / 1000 < 10 * RETRY_MIN_US && clock_wall_us() > since_ns / 1000)
        look->csi->registry_pause_us = 0; /* a new one does not wait as long as a dead one */
    meet(look, socket, since_ns);
}

/* ---- all ---- */

static int admit(struct look *look, json_t *more, struct err *err)
{
    json_auto_t *all = json_copy(look->drivers);
    const char *socket;
    json_t *driver;
    json_object_update(all, more);
    int rc = csi__announce(look->csi->host, all, err);
    if (rc)
        return rc;
    json_object_update(look->drivers, more);
    json_object_foreach(more, socket, driver) tell(look, socket, NULL);
    return 0;
}

/* All at once, so that a restart writes nothing; else one by one, so that a bad one keeps no other out. */
static void admit_fresh(struct look *look)
{
    struct err err;
    const char *socket;
    json_t *driver;
    if (!admit(look, look->fresh, &err))
        return;
    look->failed = true;
    log_warn("kubelet", "CSI drivers: %s", err.message);
    json_object_foreach(look->fresh, socket, driver)
    {
        json_auto_t *one = json_pack("{sO}", socket, driver);
        if (admit(look, one, &err))
            tell(look, socket, err.message);
    }
}

int64_t csi__look_for_drivers(struct task *task)
{
    struct csi *csi = (struct csi *)((char *)task - offsetof(struct csi, registry_task));
    struct look look = {.csi = csi,
                        .calls = csi->host->plugin_calls,
                        .drivers = json_object(),
                        .fresh = json_object(),
                        .device_drivers = json_object()};
    mem_auto char *dir = mem_printf("%s/" CSI__REGISTRY, csi->host->plugin_dir);
    DIR *d = opendir(dir);
    for (struct dirent *entry; d && (entry = readdir(d));) {
        mem_auto char *socket = mem_printf("%s/%s", dir, entry->d_name);
        if (*entry->d_name != '.')
            look_at(&look, socket);
    }
    if (d)
        closedir(d);
    json_decref(csi->device_drivers);
    csi->device_drivers = look.device_drivers;
    csi->host->ops->set_device_drivers(csi->host->arg, look.device_drivers);
    if (!*csi->host->stopping)
        admit_fresh(&look);
    bool came = json_object_size(look.fresh);
    json_decref(look.fresh);
    pthread_mutex_lock(&csi->lock);
    json_decref(csi->drivers);
    csi->drivers = look.drivers;
    pthread_mutex_unlock(&csi->lock);
    if (came)
        csi__driver_came(csi);
    csi->registry_pause_us =
        look.failed ? worker_backoff(csi->registry_pause_us, RETRY_MIN_US, RETRY_MAX_US) : 0;
    if (look.failed)
        return clock_mono_us() + csi->registry_pause_us;
    return look.period_s ? clock_mono_us() + look.period_s * 1000000 : POOL_NEVER;
}
