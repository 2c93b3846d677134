/* A copy-on-write volume "v" in a scratch directory, and random changes to its files. It takes root. */
#ifndef KATENA_TEST_RANDOM_EDITS_H
#define KATENA_TEST_RANDOM_EDITS_H

#include "unit.h"

#include "base/mem.h"
#include "pack/pack.h"
#include "scratch.h"
#include "volume/cow/cow.h"
#include "volume/cow/subvolume.h"

#include <fcntl.h>
#include <linux/fs.h>
#include <sched.h>
#include <sodium.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>

#define EDITED_BYTES (6 << 20)

/* Skips the test where there can be none. */
static inline void edited_volume_make(struct scratch *scratch)
{
    struct err err;
    if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL))
        skip();
    scratch_make(scratch);
    if (cow_make(scratch_file(scratch, "v"), COW_BTRFS, 0, &err))
        fail_msg("%s", err.message);
    assert_int_equal(chdir(scratch->path), 0);
}

static inline void edited_volume_remove(struct scratch *scratch)
{
    assert_int_equal(cow_remove(scratch_file(scratch, "v"), &(struct err){0}), 0);
    scratch_remove(scratch);
}

static inline void edit_write(int fd, off_t at, size_t len, bool zeros)
{
    uint8_t seed[randombytes_SEEDBYTES] = {0};
    long drawn = random();
    mem_auto char *data = mem_zalloc(len);
    memcpy(seed, &drawn, sizeof(drawn));
    if (!zeros)
        randombytes_buf_deterministic(data, len, seed);
    assert_int_equal(pwrite(fd, data, len, at), len);
}

static inline void edit_mapped(int fd, off_t at)
{
    off_t size = lseek(fd, 0, SEEK_END);
    if (at >= size)
        return;
    char *map = mmap(NULL, (size_t)size, PROT_WRITE, MAP_SHARED, fd, 0);
    assert_true(map != MAP_FAILED);
    map[at]++;
    munmap(map, (size_t)size);
}

/* One of every way in which a file's contents can change. The third file is overwritten in place. */
static inline void edit_randomly(void)
{
    static const char *const names[] = {"v/a", "v/b", "v/in-place"};
    size_t which = (size_t)random() % 3, len = 1 + (size_t)random() % (random() % 2 ? 9000 : 3 * PACK_PIECE);
    off_t at = random() % EDITED_BYTES, block = 64 << 10;
    flow_auto_fd int fd = open(names[which], O_RDWR | O_CREAT, 0600),
                     other = open(names[0], O_RDWR | O_CREAT, 0600);
    if (which == 2 && !lseek(fd, 0, SEEK_END))
        ioctl(fd, FS_IOC_SETFLAGS, &(int){FS_NOCOW_FL});
    switch (random() % 10) {
    case 0:
        assert_int_equal(ftruncate(fd, at), 0);
        break;
    case 1:
        assert_int_equal(fallocate(fd, FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, at, (off_t)len), 0);
        break;
    case 2:
        assert_int_equal(fallocate(fd, 0, at, (off_t)len), 0);
        break;
    case 3: /* it fails beyond the end of the source */
        ioctl(fd, FICLONERANGE,
              &(struct file_clone_range){other, (uint64_t)(random() % 40 * block), (uint64_t)block,
                                         (uint64_t)(at / block * block)});
        break;
    case 4:
        edit_mapped(fd, at);
        break;
    case 5:
        edit_write(fd, at, len, true);
        break;
    default:
        edit_write(fd, at, len, false);
    }
}

/* What this process and its ended children have read so far. */
static inline long long bytes_read(void)
{
    char line[64] = "";
    FILE *io = fopen("/proc/self/io", "re");
    assert_non_null(fgets(line, sizeof(line), io));
    fclose(io);
    return strtoll(line + strlen("rchar: "), NULL, 10);
}

#endif
