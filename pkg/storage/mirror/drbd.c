/* See drbd.h. */
#include "mirror/drbd.h"

#include "base/file.h"
#include "base/mem.h"
#include "base/subprocess.h"
#include "pack/flow.h"
#include "volume/drivers/host_program.h"
#include "volume/local/loop_image.h"

#include <endian.h>
#include <fcntl.h>
#include <glob.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#define MODULE "/sys/module/drbd/"
/* The kernel runs this for its handlers. Status 0 permits a resync, and leaves a fenced primary suspended. */
#define HELPER "/bin/true"

/* Every block is read after each boot, so this has to be cheap on a small board. */
#define VERIFY_OPTION "--verify-alg=crc32c"
/* The defaults of a resync suit a link of a few MB/s. It slows down to c-min-rate while pods write. */
#define RATE_OPTIONS "--resync-rate=50M", "--c-fill-target=4M", "--c-min-rate=5M", "--c-max-rate=1G"
#define SECTOR 512

#define RUN(err, ...) host_program_run((const char *[]){__VA_ARGS__, NULL}, 0, err)

/* The beginning of external metadata in the format v08; big-endian. */
struct superblock {
    uint64_t sectors, current_uuid, bitmap_uuid, history_uuids[2], device_uuid, reserved;
    uint32_t flags, magic;
};
#define FLAG_CONSISTENT 1U
#define MAGIC_CLEAN 0x8374026bU
#define MAGIC_UNCLEAN 0x8374026cU /* the activity log has not been applied */

bool drbd_is_installed(void)
{
    mem_auto char *program = subprocess_find("drbdsetup");
    return program && !RUN(&(struct err){0}, "modprobe", "--dry-run", "--all", "drbd", "wireguard", "btrfs");
}

static bool has_other_value(const char *path, const char *beginning)
{
    buf_auto struct buf text = BUF_INIT;
    return !file_read(&text, path, NULL) && strncmp(buf_str(&text), beginning, strlen(beginning)) != 0;
}

/* The helper is one for the whole host. */
static int set_helper(struct err *err)
{
    glob_t found = {0};
    bool is_used = glob("/etc/drbd.d/*.res", 0, NULL, &found) == 0;
    globfree(&found);
    if (is_used)
        return err_set(err, ERR_UNAVAILABLE, "the host has DRBD resources of its own in /etc/drbd.d");
    flow_auto_fd int fd = open(MODULE "parameters/usermode_helper", O_WRONLY | O_CLOEXEC);
    return fd < 0 || write(fd, HELPER, strlen(HELPER)) < 0 ? err_set_errno(err, "set DRBD's usermode_helper")
                                                           : 0;
}

int drbd_load(struct err *err)
{
    mem_auto char *program = subprocess_find("drbdsetup");
    if (access(MODULE, F_OK) != 0 && RUN(err, "modprobe", "drbd"))
        return err_set(err, ERR_UNAVAILABLE, "the kernel has no module drbd, or modprobe cannot load it");
    if (!program)
        return err_set(err, ERR_UNAVAILABLE, "drbdsetup is missing: install drbd-utils");
    if (has_other_value(MODULE "version", "8.4."))
        return err_set(err, ERR_UNAVAILABLE, "the module drbd is not of version 8.4, which comes with Linux");
    return has_other_value(MODULE "parameters/usermode_helper", HELPER "\n") ? set_helper(err) : 0;
}

/* All are listed, because an unknown name is an error like any other. */
int drbd_read(const struct drbd_resource *r, struct drbd_status *out, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    int rc = host_program_read((const char *[]){"drbdsetup", "events2", "all", "--now", "--statistics", NULL},
                               0, &text, err);
    *out = drbd_status_parse(buf_str(&text), r->name);
    return rc;
}

int drbd_create_metadata(const struct drbd_resource *r, const char *metadata, struct err *err)
{
    mem_auto char *device = NULL;
    flow_auto_fd int held = loop_image_attach(metadata, &device, err);
    return held < 0 ? err->code
                    : RUN(err, "drbdmeta", "--force", r->minor, "v08", device, "flex-external", "create-md");
}

int drbd_attach(const struct drbd_resource *r, const char *data, const char *metadata, struct err *err)
{
    mem_auto char *disk = NULL, *meta_disk = NULL;
    flow_auto_fd int held = loop_image_attach(data, &disk, err);
    flow_auto_fd int meta_held = held < 0 ? -1 : loop_image_attach(metadata, &meta_disk, err);
    if (meta_held < 0 || RUN(err, "drbdsetup", "new-resource", r->name) ||
        RUN(err, "drbdsetup", "new-minor", r->name, r->minor, "0") ||
        RUN(err, "drbdmeta", r->minor, "v08", meta_disk, "flex-external", "apply-al"))
        return err->code;
    return RUN(err, "drbdsetup", "attach", r->minor, disk, meta_disk, "flexible", "--on-io-error=detach",
               "--fencing=resource-and-stonith", RATE_OPTIONS);
}

int drbd_set_rates(const struct drbd_resource *r, struct err *err)
{
    return RUN(err, "drbdsetup", "disk-options", r->minor, RATE_OPTIONS);
}

int drbd_down(const struct drbd_resource *r, struct err *err)
{
    return RUN(err, "drbdsetup", "down", r->name);
}

/* DRBD then has begun a new generation of the data, and keeps the previous one as the bitmap UUID until a
 * resync ends. drbdmeta would need a loop device to tell. */
int drbd_has_written_alone(const char *metadata, bool *out, struct err *err)
{
    struct superblock head;
    flow_auto_fd int fd = open(metadata, O_RDONLY | O_CLOEXEC);
    ssize_t len = fd < 0 ? -1 : read(fd, &head, sizeof(head));
    if (len < 0)
        return err_set_errno(err, "read %s", metadata);
    bool is_valid =
        len == sizeof(head) && (be32toh(head.magic) == MAGIC_CLEAN || be32toh(head.magic) == MAGIC_UNCLEAN);
    *out = !is_valid || (head.bitmap_uuid && be32toh(head.flags) & FLAG_CONSISTENT);
    return 0;
}

/* A peer is lost after 5 s of silence, or when a write has waited 10 s for its disk. Timeouts are in tenths
 * of a second. With checksums, a resync sends and writes only blocks that differ. A new pair of sockets
 * would by default be watched for a whole ping-timeout, in which the peer has begun its next attempt. */
int drbd_connect(const struct drbd_resource *r, const char *local, const char *remote, const char *secret,
                 bool discards, bool verifies, struct err *err)
{
    mem_auto char *secret_option = mem_printf("--shared-secret=%s", secret);
    return RUN(err, "drbdsetup", "connect", r->name, local, remote, "--protocol=C", "--ping-int=2",
               "--ping-timeout=30", "--connect-int=2", "--socket-check-timeout=5", "--timeout=50",
               "--ko-count=2", "--csums-alg=sha256", "--cram-hmac-alg=sha256", secret_option,
               discards ? "--discard-my-data=yes" : "--discard-my-data=no", verifies ? VERIFY_OPTION : NULL);
}

int drbd_disconnect(const char *local, const char *remote, struct err *err)
{
    return RUN(err, "drbdsetup", "disconnect", local, remote, "--force=yes");
}

int drbd_promote(const struct drbd_resource *r, struct err *err)
{
    return RUN(err, "drbdsetup", "primary", r->minor, "--force=yes");
}

int drbd_demote(const struct drbd_resource *r, struct err *err)
{
    return RUN(err, "drbdsetup", "secondary", r->minor);
}

int drbd_resume(const struct drbd_resource *r, struct err *err)
{
    return RUN(err, "drbdsetup", "resume-io", r->minor);
}

int drbd_detach(const struct drbd_resource *r, struct err *err)
{
    return RUN(err, "drbdsetup", "detach", r->minor, "--force=yes");
}

/* The peer adopts the algorithm, if the connection began without one. */
int drbd_verify(const struct drbd_resource *r, const char *local, const char *remote, uint64_t start,
                uint64_t end, struct err *err)
{
    mem_auto char *first = mem_printf("--start=%" PRIu64, start / SECTOR),
                  *last = mem_printf("--stop=%" PRIu64, end / SECTOR);
    return drbd_set_rates(r, err) ?: RUN(err, "drbdsetup", "net-options", local, remote, VERIFY_OPTION)
               ?: RUN(err, "drbdsetup", "verify", r->minor, first, last);
}

int drbd_invalidate(const struct drbd_resource *r, struct err *err)
{
    return RUN(err, "drbdsetup", "invalidate", r->minor);
}

/* The new space is zeros on both nodes. A resync of it would make the secondary inconsistent meanwhile. */
int drbd_resize(const struct drbd_resource *r, bool is_alone, struct err *err)
{
    return RUN(err, "drbdsetup", "resize", r->minor, "--assume-clean=yes",
               is_alone ? "--assume-peer-has-space=yes" : "--assume-peer-has-space=no");
}
