/*
 * See flex_volume.h. A record has program, the driver's executable, with the capabilities that it reported.
 */
#include "volume/drivers/flex_volume.h"

#include "base/mem.h"
#include "base/mounts.h"
#include "base/wakeups.h"
#include "client/kube.h"
#include "codec/json.h"
#include "volume/claim_volume.h"
#include "volume/drivers/host_program.h"
#include "volume/volume_records.h"

#include <errno.h>
#include <string.h>
#include <unistd.h>

#define USUAL_PLACE "/usr/libexec/kubernetes/kubelet-plugins/volume/exec"
#define OWN_PLACE "volumeplugins" /* in the kubelet's directory */
#define KEY "kubernetes.io/"

static const json_t *settings_of(const struct volume_origin *source)
{
    return source->volume ? json_at(source->volume, "spec", "flexVolume")
                          : json_at(source->entry, "flexVolume");
}

static bool is_read_only(const struct volume_origin *source)
{
    return json_bool_at(settings_of(source), "readOnly") ||
           json_bool_at(source->entry, "persistentVolumeClaim", "readOnly");
}

/* ---- the driver ---- */

/* That of vendor/name is vendor~name/name. *out is the caller's, also after a failure. */
static int find_program(char **out, const char *plugin_dir, const char *driver, struct err *err)
{
    mem_auto char *folder = mem_strdup(driver);
    const char *slash = strrchr(driver, '/'), *name = slash ? slash + 1 : driver;
    if (!*name || *name == '.')
        return err_set(err, ERR_INVALID, "\"%s\" is not the name of a driver", driver);
    for (char *p = folder; (p = strchr(p, '/'));)
        *p = '~';
    *out = mem_printf("%s/" OWN_PLACE "/%s/%s", plugin_dir, folder, name);
    if (access(*out, X_OK) == 0)
        return 0;
    free(*out);
    *out = mem_printf(USUAL_PLACE "/%s/%s", folder, name);
    return access(*out, X_OK) == 0
               ? 0
               : err_set(err, ERR_UNAVAILABLE, "the driver %s is not on the node: install it as %s", driver,
                         *out);
}

/* Drivers that are written in Go begin the members of their answers with a capital, too. */
static json_t *member(const json_t *answer, const char *name)
{
    const char *key;
    json_t *value;
    json_object_foreach((json_t *)answer, key, value) if (!strcasecmp(key, name)) return value;
    return NULL;
}

/* argv: the program, the verb, its arguments. *capabilities, if asked for, are the caller's. */
static int call(const char **argv, int cancel_fd, json_t **capabilities, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    int rc = host_program_read(argv, cancel_fd, &text, err);
    json_auto_t *answer = json_loads(buf_str(&text), 0, NULL);
    const char *status = json_string_value(member(answer, "status"));
    if (!status)
        return rc ? err_wrap(err, "%s %s", argv[0], argv[1])
                  : err_set(err, ERR_INVALID, "%s %s: the response has no status", argv[0], argv[1]);
    if (strcmp(status, "Success") != 0)
        return err_set(err, ERR_UNAVAILABLE, "%s %s: %s %s", argv[0], argv[1], status,
                       json_or_empty_(member(answer, "message")));
    if (capabilities)
        *capabilities = json_incref(member(answer, "capabilities"));
    return rc;
}

/* What it does not deny, it has. */
static bool can(const json_t *capabilities, const char *name)
{
    return !json_is_false(member(capabilities, name));
}

/* ---- what it is told ---- */

/* The type keeps a pod from having just any Secret sent to a driver's server. */
static int add_secret(json_t *options, const struct volume_context *context, const json_t *settings,
                      struct err *err)
{
    const char *name = json_str(settings, "secretRef", "name"),
               *driver = json_str_or_empty(settings, "driver"),
               *namespace =
                   json_str(settings, "secretRef", "namespace") ?: kube_namespace(context->fields->pod),
               *key;
    json_auto_t *secret = NULL;
    json_t *value;
    if (!name)
        return 0;
    if (client_get(context->client, &kube_secrets, namespace, name, &secret, err))
        return err->code;
    if (strcmp(json_str_or_empty(secret, "type"), driver) != 0)
        return err_set(err, ERR_INVALID, "the Secret \"%s\" must have the type %s", name, driver);
    json_object_foreach(json_object_get(secret, "data"), key, value)
    {
        mem_auto char *option = mem_printf(KEY "secret/%s", key);
        json_object_set(options, option, value);
    }
    return 0;
}

/* Drivers go by the pod's name and account, so the volume's own options cannot say otherwise. */
static int put_options(struct buf *out, const struct volume_context *context,
                       const struct volume_origin *source, struct err *err)
{
    const json_t *pod = context->fields->pod, *settings = settings_of(source);
    int64_t group = json_int_or(-1, pod, "spec", "securityContext", "fsGroup");
    json_auto_t *options = json_pack(
        "{ss ss ss ss ss ss ss}", KEY "fsType", json_str_or_empty(settings, "fsType"), KEY "readwrite",
        is_read_only(source) ? "ro" : "rw", KEY "pvOrVolumeName",
        source->volume ? kube_name(source->volume) : json_str_or_empty(source->entry, "name"), KEY "pod.name",
        kube_name(pod), KEY "pod.namespace", kube_namespace(pod), KEY "pod.uid", kube_uid(pod),
        KEY "serviceAccount.name", json_str_or_empty(pod, "spec", "serviceAccountName"));
    if (group >= 0)
        json_object_set_new(options, KEY "mounterArgs.FsGroup", json_sprintf("%lld", (long long)group));
    if (add_secret(options, context, settings, err))
        return err->code;
    json_object_update_missing(options, json_object_get(settings, "options"));
    json_dump_buf(out, options);
    return 0;
}

/* ---- in and out ---- */

static int publish(const struct volume_context *context, const struct volume_origin *source,
                   const char *program, const char *path, struct err *err)
{
    const json_t *pod = context->fields->pod;
    json_auto_t *capabilities = NULL;
    buf_auto struct buf options = BUF_INIT;
    if (call((const char *[]){program, "init", NULL}, context->cancel_fd, &capabilities, err))
        return err->code;
    if (can(capabilities, "attach"))
        return err_set(err, ERR_INVALID,
                       "%s attaches its volumes, which katena supports only for CSI drivers", program);
    json_auto_t *record = json_pack("{s{ss ss ss} ss ss sO}", "pod", "uid", kube_uid(pod), "namespace",
                                    kube_namespace(pod), "name", kube_name(pod), "target_path", path,
                                    "program", program, "capabilities", capabilities);
    if (put_options(&options, context, source, err) || volume_records_keep(context->records, record, err))
        return err->code;
    const char *mount[] = {program, "mount", path, buf_str(&options), NULL};
    if (!mounts_has(path) &&
        (volume_make_dirs(path, 0750, err) || call(mount, context->cancel_fd, NULL, err)))
        return err->code;
    if (!is_read_only(source) && can(capabilities, "fsGroup") && claim_volume_set_group(pod, path, err))
        return err->code;
    json_object_set_new(record, "published", json_true());
    return volume_records_keep(context->records, record, err);
}

int flex_volume_setup(const struct volume_context *context, const struct volume_origin *source, char **path,
                      struct err *err)
{
    json_auto_t *records = volume_records_all(context->records);
    mem_auto char *program = NULL;
    *path = mem_printf("%s/flex/%s", context->pod_dir, json_str_or_empty(source->entry, "name"));
    if (json_bool_at(records, *path, "published"))
        return 0;
    if (!strcmp(json_str_or_empty(source->volume, "spec", "volumeMode"), "Block"))
        return err_set(err, ERR_INVALID, "a flexVolume is not a block device");
    return find_program(&program, context->records->host->plugin_dir,
                        json_str_or_empty(settings_of(source), "driver"), err)
               ?: publish(context, source, program, *path, err);
}

bool flex_volume_keeps_labels(struct volume_records *r, const char *path)
{
    json_auto_t *records = volume_records_all(r);
    return !can(json_at(records, path, "capabilities"), "selinuxRelabel");
}

/* Many a driver fails to unmount what it could not mount. That must not keep the pod. */
int flex_volume_release(struct volume_records *r, const json_t *record, struct err *err)
{
    const char *path = json_str_or_empty(record, "target_path");
    const char *unmount[] = {json_str_or_empty(record, "program"), "unmount", path, NULL};
    int rc = call(unmount, wakeups_stop_fd(r->host->wakeups), NULL, err);
    if (mounts_has(path))
        return rc ? rc : err_set(err, ERR_CONFLICT, "the driver has left %s mounted", path);
    if (rmdir(path) != 0 && errno != ENOENT && rc)
        return rc;
    volume_records_drop(r, record);
    return 0;
}
