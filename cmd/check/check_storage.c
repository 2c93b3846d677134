/* See check_storage.h. */
#include "check_storage.h"

#include "base/buf.h"
#include "volume/drivers/host_program.h"

#include <unistd.h>

#define COUNT(array) (sizeof(array) / sizeof(*(array)))

enum { EXT4 = 1, SNAPSHOTS = 2, DRBD = 4, NFS = 8 };

static const struct {
    unsigned users;
    const char *name, *package;
} programs[] = {
    {EXT4, "mkfs.ext4", "e2fsprogs"},
    {DRBD, "drbdsetup", "drbd-utils"},
    {NFS, "ganesha.nfsd", "nfs-ganesha-vfs"},
};

static const struct {
    unsigned users;
    const char *name;
    const char *sign; /* exists if it is loaded or built in */
} modules[] = {
    {EXT4, "loop", "/sys/module/loop"},         {SNAPSHOTS, "dm-snapshot", "/sys/module/dm_snapshot"},
    {DRBD, "dm-delay", "/sys/module/dm_delay"}, {DRBD, "btrfs", "/sys/fs/btrfs"},
    {DRBD, "drbd", "/sys/module/drbd"},         {DRBD, "wireguard", "/sys/module/wireguard"},
    {NFS, "nfsv4", "/sys/module/nfsv4"},
};

static const struct {
    const char *name;
    unsigned needs;
} kinds[] = {
    {"the classes local-path and kept", 0},         {"classes with sizeLimit: Always", EXT4},
    {"classes with copyOnWrite", EXT4 | SNAPSHOTS}, {"the class mirrored", EXT4 | DRBD},
    {"ReadWriteMany claims", EXT4 | NFS},
};

static void list_item(struct buf *list, const char *prefix, const char *name)
{
    buf_printf(list, "%s%s%s", list->len ? ", " : "", prefix, name);
}

static bool has_module(size_t i)
{
    return access(modules[i].sign, F_OK) == 0 ||
           !host_program_run((const char *[]){"modprobe", "--dry-run", modules[i].name, NULL}, 0,
                             &(struct err){0});
}

static json_t *check_kind(const char *name, unsigned needs)
{
    buf_auto struct buf lacking = BUF_INIT, packages = BUF_INIT;
    for (size_t i = 0; i < COUNT(programs); i++) {
        if (!(programs[i].users & needs) || !host_program_check(programs[i].name, &(struct err){0}))
            continue;
        list_item(&lacking, "binary ", programs[i].name);
        list_item(&packages, "", programs[i].package);
    }
    size_t of_programs = lacking.len;
    for (size_t i = 0; i < COUNT(modules); i++)
        if ((modules[i].users & needs) && !has_module(i))
            list_item(&lacking, "module ", modules[i].name);
    if (!lacking.len)
        return json_pack("{so}", "message", json_sprintf("volumes for %s", name));
    if (lacking.len > of_programs)
        list_item(&packages, "", "the kernel's modules (on Ubuntu, linux-modules-extra)");
    return json_pack("{so so}", "message",
                     json_sprintf("volumes for %s: this host lacks %s", name, buf_str(&lacking)), "remedy",
                     json_sprintf("to use them, install %s", buf_str(&packages)));
}

json_t *check_storage(void)
{
    json_t *findings = json_array();
    for (size_t i = 0; i < COUNT(kinds); i++)
        json_array_append_new(findings, check_kind(kinds[i].name, kinds[i].needs));
    return findings;
}
