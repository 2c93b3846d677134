/* See check_wear.h. */
#include "check_wear.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "blockstore/wear.h"
#include "codec/json.h"

#include <stdio.h>
#include <sys/stat.h>
#include <sys/sysinfo.h>
#include <sys/sysmacros.h>

#define DAY_S 86400
#define SECTOR_BYTES 512
#define MIB 1048576.0

/* Since the boot; -1 if the file system names no block device, as tmpfs and Btrfs. */
static int64_t device_bytes(const char *dir)
{
    buf_auto struct buf text = BUF_INIT;
    struct stat st;
    long long sectors;
    if (stat(dir, &st) < 0)
        return -1;
    mem_auto char *path = mem_printf("/sys/dev/block/%u:%u/stat", major(st.st_dev), minor(st.st_dev));
    if (file_read(&text, path, NULL) || sscanf(buf_str(&text), "%*s %*s %*s %*s %*s %*s %lld", &sectors) != 1)
        return -1;
    return sectors * SECTOR_BYTES;
}

json_t *check_wear(struct blockstore *store, const char *dir)
{
    json_t *writes = json_object();
    struct sysinfo host;
    int64_t bytes = device_bytes(dir), yesterday_us = clock_wall_us() - DAY_S * INT64_C(1000000);
    json_set_int(writes, "datastoreBytesLastDay", blockstore_estimate_writes(store, yesterday_us));
    if (bytes >= 0 && sysinfo(&host) == 0 && host.uptime > 0) {
        json_set_int(writes, "deviceBytesPerDay", (int64_t)((double)bytes * DAY_S / (double)host.uptime));
        json_set_int(writes, "uptimeSeconds", host.uptime);
    }
    return writes;
}

void check_wear_print(const json_t *writes)
{
    printf("The datastore writes about %.1f MiB per day, estimated from the blocks of the last 24 hours.\n",
           (double)json_int_or(0, writes, "datastoreBytesLastDay") / MIB);
    double per_day = (double)json_int_or(0, writes, "deviceBytesPerDay") / MIB,
           uptime_s = (double)json_int_or(0, writes, "uptimeSeconds");
    /* The boot and the first pulls would dominate a rate from less than a day. */
    if (uptime_s >= DAY_S)
        printf("All processes together write %.1f MiB per day to its file system, measured over the %.1f "
               "hours since boot.\n",
               per_day, uptime_s / 3600);
    else if (uptime_s > 0)
        printf(
            "All processes together have written %.1f MiB to its file system in the %.1f hours since boot.\n",
            per_day * uptime_s / DAY_S, uptime_s / 3600);
}
