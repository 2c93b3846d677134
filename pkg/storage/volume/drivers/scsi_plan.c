/* See scsi_plan.h. */
#include "volume/drivers/scsi_plan.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "helpers/csi.h"

#include <ctype.h>
#include <stdlib.h>
#include <string.h>

#define ISCSI_PORT 3260
#define NAME_MAX_BYTES 223 /* RFC 7143, 4.2.7.1 */
#define VALUE_MAX 255      /* in a record of open-iscsi */
#define LUN_MAX 255
#define IFACE_PREFIX "katena-"
#define IFACE_DIGITS 16
#define CHAP_KEY "node.session.auth."

/* Letters, digits and these others; it begins with none that would make it an option or a hidden file. */
static bool is_word(const char *text, const char *others)
{
    for (const char *p = text; *p; p++)
        if (!isalnum((unsigned char)*p) && !strchr(others, *p))
            return false;
    return *text && *text != '-' && *text != '.' && strlen(text) <= NAME_MAX_BYTES;
}

static int check_word(const char *text, const char *others, const char *what, struct err *err)
{
    return is_word(text, others) ? 0 : err_set(err, ERR_INVALID, "\"%s\" is not %s", text, what);
}

static int check_lun(int64_t lun, struct err *err)
{
    return lun >= 0 && lun <= LUN_MAX ? 0 : err_set(err, ERR_INVALID, "lun must be from 0 to %d", LUN_MAX);
}

/* ---- iscsi ---- */

/* HOST, HOST:PORT, [ADDRESS] or [ADDRESS]:PORT; an address of IPv6 without a port needs no brackets. */
static int add_portal(json_t *portals, const char *text, struct err *err)
{
    bool bracketed = *text == '[' && strchr(text, ']'), bare = strchr(text, ':') != strrchr(text, ':');
    size_t len = strcspn(text + bracketed, bracketed ? "]" : bare ? "" : ":");
    mem_auto char *host = mem_strndup(text + bracketed, len);
    char *rest = (char *)text + len + (bracketed ? 2 : 0);
    long port = *rest == ':' ? strtol(rest + 1, &rest, 10) : ISCSI_PORT;
    if (*rest || port < 1 || port > UINT16_MAX || !is_word(host, ".-_:%"))
        return err_set(err, ERR_INVALID, "\"%s\" is not a portal: write HOST or HOST:PORT", text);
    json_array_append_new(portals, json_pack("{ss si}", "host", host, "port", (int)port));
    return 0;
}

static int read_portals(json_t *portals, const json_t *settings, struct err *err)
{
    const json_t *further = json_object_get(settings, "portals");
    int rc = add_portal(portals, json_str_or_empty(settings, "targetPortal"), err);
    for (size_t i = 0; !rc && i < json_array_size(further); i++)
        rc = add_portal(portals, json_or_empty_(json_array_get(further, i)), err);
    return rc;
}

/* A session serves only volumes that would have logged in just so: knowing a target's name must not be enough
 * to use the session of somebody who has its password. */
static char *iface_name(const json_t *iscsi, const char *node)
{
    const json_t *first = json_array_get(json_object_get(iscsi, "portals"), 0);
    mem_auto char *all = mem_printf(
        "%s %s %d %s %s %s %s/%s", node, json_str(first, "host"), (int)json_int_or(0, first, "port"),
        json_str(iscsi, "iqn"), json_str(iscsi, "base"), json_str_or_empty(iscsi, "initiator"),
        json_str_or_empty(iscsi, "secret", "namespace"), json_str_or_empty(iscsi, "secret", "name"));
    char *name = csi_digest(IFACE_PREFIX, all);
    name[strlen(IFACE_PREFIX) + IFACE_DIGITS] = '\0';
    return name;
}

/* namespace: of the pod. */
static int add_secret(json_t *iscsi, const json_t *settings, const char *namespace, struct err *err)
{
    const char *name = json_str_or_empty(settings, "secretRef", "name"),
               *named = json_str_or_empty(settings, "secretRef", "namespace");
    if (!json_bool_at(settings, "chapAuthSession"))
        return 0;
    if (!*name)
        return err_set(err, ERR_INVALID, "chapAuthSession requires a secretRef");
    json_object_set_new(iscsi, "secret",
                        json_pack("{ss ss}", "namespace", *named ? named : namespace, "name", name));
    return 0;
}

static int plan_iscsi(json_t *disk, const json_t *settings, const json_t *pod, const char *node,
                      struct err *err)
{
    const char *iqn = json_str_or_empty(settings, "iqn"), *initiator = json_str(settings, "initiatorName"),
               *base = json_str(settings, "iscsiInterface") ?: "default";
    int64_t lun = json_int_or(0, settings, "lun");
    json_t *iscsi =
        json_pack("{ss sI ss ss*}", "iqn", iqn, "lun", (json_int_t)lun, "base", base, "initiator", initiator);
    json_t *portals = json_array_ensure(iscsi, "portals");
    json_object_set_new(disk, "iscsi", iscsi);
    if (check_word(iqn, ".-_:", "the name of a target", err) ||
        check_word(base, ".-_:", "the name of an interface", err) ||
        (initiator && check_word(initiator, ".-_:", "the name of an initiator", err)) ||
        check_lun(lun, err) || read_portals(portals, settings, err) ||
        add_secret(iscsi, settings, kube_namespace(pod), err))
        return err->code;
    mem_auto char *iface = iface_name(iscsi, node);
    const json_t *first = json_array_get(portals, 0);
    json_set_str(iscsi, "iface", iface);
    json_object_set_new(disk, "name",
                        json_sprintf("kubernetes.io/iscsi/%s:%d:%s:%d", json_str(first, "host"),
                                     (int)json_int_or(0, first, "port"), iqn, (int)lun));
    return 0;
}

/* ---- fc ---- */

/* As udev writes it: the names of ports in small letters, and no blanks in an id. */
static char *udev_name(const char *text, bool port)
{
    char *name = mem_strdup(text);
    for (char *p = name; *p; p++)
        *p = *p == ' ' ? '_' : port ? (char)tolower((unsigned char)*p) : *p;
    return name;
}

static int plan_fc(json_t *disk, const json_t *settings, struct err *err)
{
    const json_t *ports = json_object_get(settings, "targetWWNs"), *ids = json_object_get(settings, "wwids");
    bool by_port = json_array_size(ports) > 0;
    int64_t lun = json_int_or(-1, settings, "lun");
    if (by_port == (json_array_size(ids) > 0))
        return err_set(err, ERR_INVALID, "fc takes either targetWWNs and lun, or wwids");
    if (by_port && check_lun(lun, err))
        return err->code;
    size_t i;
    json_t *item;
    json_array_foreach(by_port ? ports : ids, i, item)
    {
        mem_auto char *name = udev_name(json_or_empty_(item), by_port);
        if (check_word(name, by_port ? "" : ".-_:+=@#", by_port ? "a WWN" : "a WWID", err))
            return err->code;
        json_array_append_new(json_array_ensure(disk, "links"),
                              by_port ? json_sprintf("by-path/*fc-0x%s-lun-%d", name, (int)lun)
                                      : json_sprintf("by-id/scsi-%s", name));
        if (i == 0)
            json_object_set_new(disk, "name",
                                by_port ? json_sprintf("kubernetes.io/fc/%s:%d", name, (int)lun)
                                        : json_sprintf("kubernetes.io/fc/%s", name));
    }
    return 0;
}

/* ---- who may have it ---- */

/* Unlike in Kubernetes, a writer holds an inline volume, too, and one that may also be ReadOnlyMany. */
static void plan_access(struct scsi_plan *out, const struct volume_origin *source, const json_t *settings)
{
    const json_t *modes = json_at(source->volume, "spec", "accessModes");
    bool read_only = json_bool_at(settings, "readOnly");
    out->writes = !read_only && !json_bool_at(source->entry, "persistentVolumeClaim", "readOnly");
    out->waits = !csi_lists(modes, "ReadWriteMany");
    out->holds = out->waits && (out->writes || (source->volume && !csi_lists(modes, "ReadOnlyMany")));
    /* The kernel has a file system in one mode at a time, and a writer may come to this node, too. */
    out->mount_read_only = read_only || (!out->writes && !out->holds);
}

int scsi_plan(struct scsi_plan *out, const struct volume_origin *source, const json_t *pod, const char *node,
              struct err *err)
{
    const json_t *holder = source->volume ? json_object_get(source->volume, "spec") : source->entry;
    const json_t *iscsi = json_object_get(holder, "iscsi"),
                 *settings = iscsi ?: json_object_get(holder, "fc");
    json_auto_t *disk = json_object();
    int rc = iscsi ? plan_iscsi(disk, settings, pod, node, err) : plan_fc(disk, settings, err);
    if (rc)
        return rc;
    *out = (struct scsi_plan){.disk = json_incref(disk),
                              .fs_type = json_str_or_empty(settings, "fsType"),
                              .block = !strcmp(json_str_or_empty(holder, "volumeMode"), "Block")};
    plan_access(out, source, settings);
    return 0;
}

const char *scsi_holder(const json_t *disk, const json_t *nodes, const char *node)
{
    size_t i;
    json_t *other;
    json_array_foreach(nodes, i, other)
    {
        if (strcmp(kube_name(other), node) != 0 && !csi_node_given_up(other) &&
            csi_lists(json_at(other, "status", "volumesInUse"), json_str(disk, "name")))
            return kube_name(other);
    }
    return NULL;
}

/* ---- the texts of open-iscsi ---- */

/* Its records are lines, of whose values it cuts the blanks off. */
static bool fits_record(const struct buf *value)
{
    for (size_t i = 0; i < value->len; i++)
        if (iscntrl((unsigned char)value->data[i]))
            return false;
    return value->len <= VALUE_MAX && value->data[0] != ' ' && value->data[value->len - 1] != ' ';
}

int scsi_put_chap(struct buf *out, const json_t *secret, struct err *err)
{
    static const struct {
        const char *key;
        bool needed;
    } keys[] = {{CHAP_KEY "username", true},
                {CHAP_KEY "password", true},
                {CHAP_KEY "username_in", false},
                {CHAP_KEY "password_in", false}};
    buf_puts(out, CHAP_KEY "authmethod = CHAP\n");
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        buf_auto struct buf value = BUF_INIT;
        if (!base64_decode(&value, json_str_or_empty(secret, "data", keys[i].key)) || !value.len) {
            if (keys[i].needed)
                return err_set(err, ERR_INVALID, "the Secret \"%s\" lacks %s", kube_name(secret),
                               keys[i].key);
            continue;
        }
        if (!fits_record(&value))
            return err_set(err, ERR_INVALID,
                           "%s of the Secret \"%s\" must be at most %d bytes, with no line break and no "
                           "leading or trailing space",
                           keys[i].key, kube_name(secret), VALUE_MAX);
        buf_printf(out, "%s = %s\n", keys[i].key, buf_str(&value));
    }
    return 0;
}

json_t *scsi_iface_settings(const char *shown)
{
    json_t *settings = json_object();
    mem_auto char *text = mem_strdup(shown);
    for (char *rest = text, *line; (line = strsep(&rest, "\n"));) {
        char *value = strstr(line, " = ");
        if (*line == '#' || !value)
            continue;
        *value = '\0';
        value += strlen(" = ");
        if (strcmp(value, "<empty>") != 0 && strcmp(line, "iface.iscsi_ifacename") != 0)
            json_set_str(settings, line, value);
    }
    return settings;
}
