/* See disk_size.h. */
#include "base/disk_size.h"

#include "base/tree_walk.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

struct tally {
    dev_t device;
    int64_t bytes;
    const atomic_bool *stop;
};

static enum tree_step add_entry(void *arg, int dir, const char *name, const struct stat *st)
{
    struct tally *tally = arg;
    (void)dir, (void)name;
    if (st->st_dev != tally->device)
        return TREE_SKIP;
    int64_t links = S_ISDIR(st->st_mode) || !st->st_nlink ? 1 : (int64_t)st->st_nlink;
    tally->bytes += (st->st_blocks * INT64_C(512) + links - 1) / links;
    return *tally->stop ? TREE_STOP : TREE_GO_ON;
}

int64_t disk_size_below(const char *dir, const atomic_bool *stop)
{
    struct stat st;
    struct tally tally = {0};
    int top = open(dir, O_PATH | O_NOFOLLOW | O_CLOEXEC);
    if (top < 0)
        return 0;
    if (fstat(top, &st) == 0) {
        tally = (struct tally){st.st_dev, st.st_blocks * INT64_C(512), stop};
        tree_walk(top, add_entry, &tally);
    }
    close(top);
    return tally.bytes;
}

void disk_size_text(char out[32], int64_t bytes)
{
    static const char *const units[] = {"", "Ki", "Mi", "Gi", "Ti"};
    size_t unit = 0;
    for (; bytes && bytes % 1024 == 0 && unit < 4; unit++)
        bytes /= 1024;
    snprintf(out, 32, "%" PRId64 "%s", bytes, units[unit]);
}
