/* See check_room.h. */
#include "check_room.h"

#include "base/disk_size.h"
#include "check_wear.h"
#include "output.h"

#include "base/clock.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "codec/json.h"
#include "pack/disk_reserve.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

#define DAY_US INT64_C(86400000000)
#define YEAR_DAYS 365
#define STALLED_US (DAY_US / 24)
#define SAMPLES 256
/* In the indexes, with their share of the pages. */
#define BLOCK_BYTES 400
#define TX_BYTES 80
/* However old: the segment of the log that is written, the next, one that is pruned in part; headers and ids.
 */
#define FLOOR_BYTES (INT64_C(52) << 20)

static long long mib(int64_t bytes)
{
    return (bytes + (1 << 20) - 1) >> 20;
}

/* Of the folders that match a pattern of the shell. */
static int64_t bytes_below(const char *dir, const char *folders)
{
    static const atomic_bool never;
    buf_auto struct buf pattern = BUF_INIT;
    glob_t found = {0};
    int64_t bytes = 0;
    for (; *dir; dir++)
        buf_printf(&pattern, "%s%c", strchr("*?[\\", *dir) ? "\\" : "", *dir);
    buf_printf(&pattern, "/%s", folders);
    glob(pattern.data, GLOB_NOSORT, NULL, &found);
    for (size_t i = 0; i < found.gl_pathc; i++)
        bytes += disk_size_below(found.gl_pathv[i], &never);
    globfree(&found);
    return bytes;
}

static const struct {
    const char *folder, *what, *bound;
} parts[] = {
    {"chain", "chain, indexes, Events",
     "changes are pruned after twice --retention, their headers and IDs later"},
    {"chain.*", "old chains",
     "remove them manually; of chains that fell too far behind, only the last is kept"},
    {"containerd", "images and containers",
     "by default, unused images go when less than 15 % of the disk is free"},
    {"pods-logs", "logs", "by default five files of 10 MiB for each of a container's last two runs"},
    {"pods", "pod directories", "removed with their pods"},
    {"images", "image archives", "remove them manually, including those of a restore"},
    {"storage", "volumes", "limited by the size of the claim, where that is enforced"},
    {"blobs/volume-*", "volume replicas", "the last two versions of each volume, compressed"},
    {"blobs/snapshots-*", "snapshots", "removed with their ClaimSnapshots"},
    {"blobs/work-*", "checkpoints", "removed with their Works"},
    {"blobs/image-*", "images in transfer", "removed when the transfer is complete"},
    {"blobs/update", "automatic upgrade", "the binaries of one release"},
};
#define PARTS (sizeof(parts) / sizeof(*parts))

static json_t *measure(const char *dir)
{
    json_t *usage = json_pack("{sI s[]}", "bytes", (json_int_t)bytes_below(dir, "."), "parts");
    for (size_t i = 0; i < PARTS; i++)
        json_array_append_new(json_at(usage, "parts"),
                              json_pack("{ss sI}", "path", parts[i].folder, "bytes",
                                        (json_int_t)bytes_below(dir, parts[i].folder)));
    return usage;
}

static void print_usage(const json_t *usage)
{
    int64_t rest = json_int_or(0, usage, "bytes");
    printf("\nThe node uses %lld MiB of disk space:\n", mib(rest));
    for (size_t i = 0; i < PARTS; i++) {
        int64_t bytes = json_int_or(0, json_array_get(json_at(usage, "parts"), i), "bytes");
        printf("%8lld %-24s %s\n", mib(bytes), parts[i].what, parts[i].bound);
        rest -= bytes;
    }
    printf("%8lld other\n", mib(rest > 0 ? rest : 0));
    if (json_at(usage, "storagePath"))
        printf("The volumes in %s use %lld MiB.\n", json_str_or_empty(usage, "storagePath", "path"),
               mib(json_int_or(0, usage, "storagePath", "bytes")));
    printf("Replicas, snapshots and other blobs do not grow over time, and never use the last %d %% of the "
           "disk.\n"
           "A running backup also needs temporary space for one image, the objects, or the recent changes to "
           "one pod's volumes.\n",
           DISK_RESERVE_SPARE_PERCENT);
}

/* What the last 24 hours have brought. */
struct day {
    int64_t blocks, changes;
    int64_t bytes; /* of the bodies, by some of them */
};

static struct day last_day(struct blockstore *store, uint64_t head)
{
    const int64_t yesterday_us = clock_wall_us() - DAY_US;
    struct day day = {0};
    struct block_header header;
    for (uint64_t height = head;
         height && !blockstore_header_at(store, height, &header, NULL) && header.time_us > yesterday_us;
         height--) {
        day.blocks++;
        day.changes += header.tx_count;
    }
    int64_t read = 0;
    struct block *block;
    for (int64_t back = 0;
         back < day.blocks && !blockstore_block_at(store, head - (uint64_t)back, &block, NULL);
         back += day.blocks / SAMPLES + 1, read++) {
        day.bytes += (int64_t)block->encoded_len;
        block_free(block);
    }
    day.bytes = read ? day.bytes / read * day.blocks : 0;
    return day;
}

/* What the chain's files grow by in a year of such days. */
static int64_t year_adds(const struct day *day, const struct blockstore_stats *stats, int64_t retention_us,
                         bool stalled)
{
    int64_t indexes = day->blocks * BLOCK_BYTES + day->changes * TX_BYTES;
    if (stalled) /* nothing goes, and what undoes a block is about as large as that */
        return YEAR_DAYS * (2 * day->bytes + indexes);
    double days = 2 * (double)retention_us / DAY_US;
    int64_t bound = (int64_t)(days * ((double)day->bytes + 1.25 * (double)indexes)) + FLOOR_BYTES;
    int64_t left = bound - (int64_t)stats->log_bytes, unbounded = YEAR_DAYS * (day->bytes + indexes);
    return left < 0 ? 0 : left < unbounded ? left : unbounded;
}

/* Whether a block has been waiting to be final for long. */
static bool is_stalled(struct blockstore *store, const struct blockstore_stats *stats)
{
    struct block_header header;
    return !blockstore_header_at(store, stats->final_height + 1, &header, NULL) &&
           header.time_us < clock_wall_us() - STALLED_US;
}

static json_t *forecast(struct blockstore *store, const char *dir, int64_t retention_us)
{
    struct blockstore_head head;
    struct blockstore_stats stats;
    struct statvfs fs;
    if (blockstore_head(store, &head, NULL) || blockstore_stats(store, &stats, NULL) || statvfs(dir, &fs))
        return json_pack("{ss}", "error", "see `katena chain status`.");
    struct day day = last_day(store, head.header.height);
    bool stalled = is_stalled(store, &stats);
    return json_pack("{sI sI sI sb sI}", "changesLastDay", (json_int_t)day.changes, "blocksLastDay",
                     (json_int_t)day.blocks, "bytesPerYear",
                     (json_int_t)year_adds(&day, &stats, retention_us, stalled), "pruningStalled", stalled,
                     "freeBytes", (json_int_t)fs.f_bavail * (json_int_t)fs.f_frsize);
}

static void print_forecast(const json_t *growth)
{
    long long year = mib(json_int_or(0, growth, "bytesPerYear")),
              room = json_int_or(0, growth, "freeBytes") >> 20;
    if (json_at(growth, "error")) {
        printf("The growth per year cannot be estimated: %s\n", json_str_or_empty(growth, "error"));
        return;
    }
    printf("The last 24 hours had %lld changes in %lld blocks. At this rate, the chain and its indexes grow "
           "by about %lld MiB in a year.\n",
           (long long)json_int_or(0, growth, "changesLastDay"),
           (long long)json_int_or(0, growth, "blocksLastDay"), year);
    if (json_bool_at(growth, "pruningStalled"))
        puts("Nothing is pruned while blocks do not become final: see `katena node list`.");
    if (year > room)
        printf("That is more than the %lld MiB of free disk space. `katena chain log --all` shows who is "
               "writing.\n",
               room);
}

json_t *check_room(const char *data_dir, const char *storage_path, int64_t retention_us)
{
    mem_auto char *dir = mem_printf("%s/chain", data_dir);
    struct blockstore *store;
    struct err err;
    json_t *usage = measure(data_dir);
    if (storage_path)
        json_object_set_new(usage, "storagePath",
                            json_pack("{so sI}", "path", output_string(storage_path), "bytes",
                                      (json_int_t)bytes_below(storage_path, "pvc-*")));
    int rc = blockstore_open(&store, &(struct blockstore_options){.dir = dir, .read_only = true}, &err);
    if (!rc) {
        json_object_set_new(usage, "growth", forecast(store, dir, retention_us ? retention_us : DAY_US));
        json_object_set_new(usage, "writes", check_wear(store, dir));
        blockstore_close(store);
    } else if (rc != ERR_NOT_FOUND) {
        json_object_set_new(usage, "growth", json_pack("{so}", "error", output_string(err.message)));
    }
    return usage;
}

void check_room_print(const json_t *usage)
{
    print_usage(usage);
    if (json_at(usage, "growth"))
        print_forecast(json_at(usage, "growth"));
    if (json_at(usage, "writes"))
        check_wear_print(json_at(usage, "writes"));
}
