/* See check_room.h. */
#include "check_room.h"

#include "base/clock.h"
#include "base/mem.h"
#include "blockstore/blockstore.h"
#include "kubelet/disk_usage.h"
#include "pack/room.h"

#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

#define DAY_US INT64_C(86400000000)
#define YEAR_DAYS 365
/* What stays in the indexes when a block's body is pruned, with its share of their pages. */
#define BLOCK_BYTES 400
#define TX_BYTES 80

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
        bytes += disk_usage_below(found.gl_pathv[i], &never);
    globfree(&found);
    return bytes;
}

static void print_kept(const char *dir)
{
    static const struct {
        const char *folder, *what, *bound;
    } parts[] = {
        {"chain", "chain, indexes, Events", "changes go after twice --retention"},
        {"containerd", "images and containers", "unused images go when less than 15 % is free"},
        {"pods-logs", "logs", "five files of 10 MiB for each container"},
        {"pods", "pods' own files", "they go with their pods"},
        {"images", "archives of images", "yours to remove, also those of a restore"},
        {"storage", "volumes", "what pods write; the claim's size where that is enforced"},
        {"blobs/volume-*", "copies of kept volumes", "the last two of each, compressed"},
        {"blobs/snapshots-*", "snapshots", "they go with their ClaimSnapshots"},
        {"blobs/work-*", "checkpoints", "they go with their Works"},
        {"blobs/image-*", "images on their way", "they go when the image is there"},
        {"blobs/update", "an update", "the programs of one release"},
    };
    int64_t rest = bytes_below(dir, ".");
    printf("\nThe node keeps %lld MiB:\n", mib(rest));
    for (size_t i = 0; i < sizeof(parts) / sizeof(*parts); i++) {
        int64_t bytes = bytes_below(dir, parts[i].folder);
        printf("%8lld %-24s %s\n", mib(bytes), parts[i].what, parts[i].bound);
        rest -= bytes;
    }
    printf("%8lld all else\n", mib(rest > 0 ? rest : 0));
    printf("Copies, snapshots and other blobs do not grow with time, and take nothing of the last %d %% of "
           "the disk.\n"
           "While a backup sends, it also holds one image, the objects, or what has just changed in a pod's "
           "volumes.\n",
           ROOM_SPARE_PERCENT);
}

static void print_year(struct blockstore *store, const char *dir)
{
    struct blockstore_head head;
    struct blockstore_stats stats;
    struct block_header header;
    struct statvfs fs;
    struct err err;
    long long blocks = 0, changes = 0;
    const int64_t yesterday_us = clock_wall_us() - DAY_US;
    if (blockstore_head(store, &head, &err) || blockstore_stats(store, &stats, &err) || statvfs(dir, &fs)) {
        puts("What a year will add cannot be told: see `katena chain status`.");
        return;
    }
    for (uint64_t height = head.header.height;
         height && !blockstore_header_at(store, height, &header, &err) && header.time_us > yesterday_us;
         height--) {
        blocks++;
        changes += header.tx_count;
    }
    long long year = mib(YEAR_DAYS * (blocks * BLOCK_BYTES + changes * TX_BYTES));
    long long room = (long long)((uint64_t)fs.f_bavail * fs.f_frsize >> 20);
    printf("The last 24 hours had %lld changes in %lld blocks. A year of such days adds about %lld MiB to "
           "the indexes.\n",
           changes, blocks, year);
    if (year > room)
        printf("That is more than the %lld MiB that are free: `katena chain log` shows who writes.\n", room);
    if (stats.final_height + (uint64_t)blocks < head.header.height)
        puts("Blocks that are not final take more, and some are older than a day: see `katena node list`.");
}

void check_room(const char *data_dir)
{
    mem_auto char *dir = mem_printf("%s/chain", data_dir);
    struct blockstore *store;
    struct err err;
    print_kept(data_dir);
    int rc = blockstore_open(&store, &(struct blockstore_options){.dir = dir, .read_only = true}, &err);
    if (!rc) {
        print_year(store, dir);
        blockstore_close(store);
    } else if (rc != ERR_NOT_FOUND) {
        printf("What a year will add cannot be told: %s\n", err.message);
    }
}
