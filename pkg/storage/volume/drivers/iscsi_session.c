/*
 * See iscsi_session.h. The list of sessions is read from the kernel. A volume names its target, so there is
 * no discovery, which would create records for all targets of a portal.
 */
#include "volume/drivers/iscsi_session.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/subprocess.h"
#include "codec/json.h"
#include "volume/drivers/host_program.h"
#include "volume/drivers/scsi_device.h"
#include "volume/drivers/scsi_plan.h"

#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#define SESSIONS "/sys/class/iscsi_session"
#define CONNECTION "/sys/class/iscsi_connection/connection%s:0/%s"
/* With a tag, each interface has a record of its own. At the login the target tells the true one. */
#define GROUP_TAG "1"
/* No login at a boot, only the LUNs that are asked for, and a portal that is away holds nobody for minutes.
 */
#define SETTINGS                                                                         \
    "node.startup = manual\nnode.conn[0].startup = manual\nnode.session.scan = manual\n" \
    "node.session.initial_login_retry_max = 1\n"

#define ISCSIADM(cancel_fd, err, ...) \
    host_program_run((const char *[]){"iscsiadm", __VA_ARGS__, NULL}, cancel_fd, err)

int iscsi_check_host(struct err *err)
{
    mem_auto char *program = subprocess_find("iscsiadm");
    return program ? 0
                   : err_set(err, ERR_UNAVAILABLE,
                             "iscsiadm is not installed on the node: install the package open-iscsi there");
}

/* ---- what the kernel has ---- */

static bool file_says(const char *file, const char *text)
{
    buf_auto struct buf found = BUF_INIT;
    mem_auto char *line = mem_printf("%s\n", text);
    return !file_read(&found, file, NULL) && !strcmp(buf_str(&found), line);
}

/* Their numbers, as texts. The caller's. */
static json_t *sessions_of(const json_t *iscsi)
{
    json_auto_t *all = scsi_device_glob(SESSIONS "/session*");
    json_t *own = json_array(), *session;
    size_t i;
    json_array_foreach(all, i, session)
    {
        mem_auto char *file = mem_printf(SESSIONS "/%s/ifacename", json_string_value(session));
        if (file_says(file, json_str_or_empty(iscsi, "iface")))
            json_array_append_new(own, json_string(json_string_value(session) + strlen("session")));
    }
    return own;
}

static bool has_session(const json_t *iscsi, const json_t *portal)
{
    json_auto_t *sessions = sessions_of(iscsi);
    mem_auto char *number = mem_printf("%d", (int)json_int_or(0, portal, "port"));
    size_t i;
    json_t *session;
    json_array_foreach(sessions, i, session)
    {
        mem_auto char *host = mem_printf(CONNECTION, json_string_value(session), "persistent_address"),
                      *port = mem_printf(CONNECTION, json_string_value(session), "persistent_port");
        if (file_says(host, json_str(portal, "host")) && file_says(port, number))
            return true;
    }
    return false;
}

json_t *iscsi_paths(const json_t *iscsi)
{
    json_auto_t *sessions = sessions_of(iscsi);
    json_t *paths = json_array(), *session;
    size_t i;
    json_array_foreach(sessions, i, session)
    {
        json_auto_t *found = scsi_device_glob(SESSIONS "/session%s/device/target*/*:%d/block/*",
                                              json_string_value(session), (int)json_int_or(0, iscsi, "lun"));
        json_array_extend(paths, found);
    }
    return paths;
}

/* ---- what open-iscsi keeps ---- */

/* Where its records are, which depends on how it was built; NULL: it has no such interface. */
static const char *find_database(const json_t *iscsi)
{
    static const char *const places[] = {"/etc/iscsi", "/var/lib/iscsi"};
    for (size_t i = 0; i < sizeof(places) / sizeof(places[0]); i++) {
        mem_auto char *file = mem_printf("%s/ifaces/%s", places[i], json_str_or_empty(iscsi, "iface"));
        if (access(file, F_OK) == 0)
            return places[i];
    }
    return NULL;
}

static int set_iface(const char *iface, json_t *settings, int cancel_fd, struct err *err)
{
    const char *head[] = {"iscsiadm", "--mode=iface", "--interface", iface, "--op=update"}, *name;
    size_t count = sizeof(head) / sizeof(head[0]);
    mem_auto const char **argv = mem_calloc(count + 4 * json_object_size(settings) + 1, sizeof(*argv));
    json_t *value;
    memcpy(argv, head, sizeof(head));
    json_object_foreach(settings, name, value)
    {
        argv[count++] = "--name";
        argv[count++] = name;
        argv[count++] = "--value";
        argv[count++] = json_string_value(value);
    }
    return json_object_size(settings) ? host_program_run(argv, cancel_fd, err) : 0;
}

static int make_iface(const json_t *iscsi, int cancel_fd, struct err *err)
{
    const char *iface = json_str(iscsi, "iface"), *base = json_str(iscsi, "base");
    const char *show[] = {"iscsiadm", "--mode=iface", "--interface", base, NULL};
    buf_auto struct buf shown = BUF_INIT;
    if (strcmp(base, "default") != 0 && host_program_read(show, cancel_fd, &shown, err))
        return err_wrap(err, "iscsiInterface \"%s\"", base);
    json_auto_t *settings = scsi_iface_settings(buf_str(&shown));
    if (json_str(iscsi, "initiator"))
        json_set_str(settings, "iface.initiatorname", json_str(iscsi, "initiator"));
    return ISCSIADM(cancel_fd, err, "--mode=iface", "--interface", iface, "--op=new")
               ?: set_iface(iface, settings, cancel_fd, err);
}

/* iscsiadm takes a password only as an argument, which every user of the host can read. Its records are for
 * root alone, and of two lines with one name the later counts. */
static int add_to_record(const json_t *iscsi, const json_t *portal, const struct buf *lines, struct err *err)
{
    mem_auto char *file =
        mem_printf("%s/nodes/%s/%s,%d," GROUP_TAG "/%s", find_database(iscsi) ?: "", json_str(iscsi, "iqn"),
                   json_str(portal, "host"), (int)json_int_or(0, portal, "port"), json_str(iscsi, "iface"));
    int fd = open(file, O_WRONLY | O_APPEND | O_CLOEXEC);
    int rc = fd >= 0 && write(fd, lines->data, lines->len) == (ssize_t)lines->len
                 ? 0
                 : err_set_errno(err, "write open-iscsi's record %s", file);
    if (fd >= 0)
        close(fd);
    return rc;
}

/* ---- in and out ---- */

static int log_in_at(const json_t *iscsi, const json_t *portal, const struct buf *lines, int cancel_fd,
                     struct err *err)
{
    const char *host = json_str(portal, "host"), *iqn = json_str(iscsi, "iqn"),
               *iface = json_str(iscsi, "iface");
    mem_auto char *place = mem_printf(strchr(host, ':') ? "[%s]:%d," GROUP_TAG : "%s:%d," GROUP_TAG, host,
                                      (int)json_int_or(0, portal, "port"));
    const char *argv[] = {"iscsiadm", "--mode=node", "--targetname", iqn,        "--portal",
                          place,      "--interface", iface,          "--op=new", NULL};
    if (host_program_run(argv, cancel_fd, err) || add_to_record(iscsi, portal, lines, err))
        return err->code;
    argv[sizeof(argv) / sizeof(argv[0]) - 2] = "--login";
    return host_program_run(argv, cancel_fd, err);
}

int iscsi_log_in(const json_t *iscsi, const json_t *secret, int cancel_fd, struct err *err)
{
    json_auto_t *before = sessions_of(iscsi);
    buf_auto struct buf lines = BUF_INIT;
    buf_puts(&lines, SETTINGS);
    if ((secret && scsi_put_chap(&lines, secret, err)) ||
        (!json_array_size(before) && make_iface(iscsi, cancel_fd, err)))
        return err->code;
    size_t i;
    json_t *item;
    int rc = 0;
    json_array_foreach(json_object_get(iscsi, "portals"), i, item)
    {
        struct err own;
        if (!has_session(iscsi, item) && log_in_at(iscsi, item, &lines, cancel_fd, &own) && !rc)
            rc = err_set(err, ERR_UNAVAILABLE, "%s", own.message);
    }
    json_auto_t *sessions = sessions_of(iscsi);
    json_array_foreach(sessions, i, item)
    {
        json_auto_t *host = scsi_device_glob(SESSIONS "/session%s/device/..", json_string_value(item));
        scsi_device_scan(json_or_empty_(json_array_get(host, 0)), (int)json_int_or(0, iscsi, "lun"));
    }
    return json_array_size(sessions) ? 0 : rc;
}

int iscsi_log_out(const json_t *iscsi, int cancel_fd, struct err *err)
{
    const char *iface = json_str_or_empty(iscsi, "iface"), *iqn = json_str_or_empty(iscsi, "iqn");
    json_auto_t *sessions = sessions_of(iscsi);
    size_t i;
    json_t *session;
    json_array_foreach(sessions, i, session)
    {
        if (ISCSIADM(cancel_fd, err, "--mode=session", "--sid", json_string_value(session), "--logout"))
            return err->code;
    }
    const char *database = find_database(iscsi);
    if (!database)
        return 0;
    json_auto_t *records = scsi_device_glob("%s/nodes/%s/*/%s", database, iqn, iface);
    if (json_array_size(records) &&
        ISCSIADM(cancel_fd, err, "--mode=node", "--targetname", iqn, "--interface", iface, "--op=delete"))
        return err->code;
    return ISCSIADM(cancel_fd, err, "--mode=iface", "--interface", iface, "--op=delete");
}
