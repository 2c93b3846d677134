/* Folders there and back, on real file systems in a mount namespace of the test's own. */
#include "unit.h"

#include "base/mem.h"
#include "pack/pack_internal.h"
#include "scratch.h"
#include "pack/disk_reserve.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/xattr.h>

#define LIST(dir) "$(cd " dir " && find . -printf '%p %y %m %U %G %T@ %l %n\\n' | sort)"

static struct scratch scratch;
static struct buf packed;

#define sh(command) assert_int_equal(system("set -e; " command), 0)

static int begin(void **state)
{
    (void)state;
    scratch_make(&scratch);
    return chdir(scratch.path) || system("mkdir a b outside && echo safe >outside/file");
}

static int end(void **state)
{
    (void)state;
    int touched =
        system("[ \"$(ls outside) $(cat outside/file) $(stat -c %h outside/file)\" = 'file safe 1' ]");
    buf_free(&packed);
    scratch_remove(&scratch);
    return touched;
}

static void need_mounts(void)
{
    if (unshare(CLONE_NEWNS) != 0 || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0)
        skip();
}

static int pack(const char *folder, struct pack_options options)
{
    buf_clear(&packed);
    return pack_folder(folder, sink_of_buf(&packed), &options, NULL);
}

static int unpack(struct pack_options options)
{
    struct source_bytes bytes = {packed.data, packed.len};
    int rc = pack_unpack("b", source_of_bytes(&bytes), &options, NULL);
    assert_true(rc || !bytes.len);
    return rc;
}

static void all_of_a_folder_comes_back(void **state)
{
    (void)state;
    need_mounts();
    sh("cd a; mkdir -p d/e empty; seq 100000 >d/e/text; head -c 300000 /dev/urandom >noise; : >\"$(printf "
       "'\\377 x')\"; "
       "ln d/e/text twin; ln -s ../outside/file link; mkfifo pipe; mknod null c 1 3; "
       "truncate -s 5G sparse; echo end >>sparse; chown -h 70:71 . link noise d; chmod 4750 noise; chmod "
       "1070 d");
    static const uint32_t capability[5] = {0x02000001, 1 << 10};
    assert_int_equal(setxattr("a/noise", "security.capability", capability, sizeof(capability), 0), 0);
    assert_int_equal(pack("a", (struct pack_options){.compress = true}), 0);
    assert_in_range(packed.len, 300000, 700000);
    assert_int_equal(unpack((struct pack_options){0}), 0);
    sh("[ \"" LIST("a") "\" = \"" LIST("b") "\" ]; cmp a/noise b/noise; cmp a/twin b/d/e/text; "
                                            "[ $(tail -c 4 b/sparse) = end ]; [ $(stat -c %b b/sparse) -lt "
                                            "99 ]; [ $(stat -c %t.%T b/null) = 1.3 ]");
    assert_int_equal(getxattr("b/noise", "security.capability", NULL, 0), sizeof(capability));
    assert_int_equal(unpack((struct pack_options){.max_bytes = 500000}), ERR_TOO_LARGE);
}

static void a_layer_is_laid_over_a_root(void **state)
{
    (void)state;
    need_mounts();
    sh("mount -t tmpfs none a; cd a; mkdir -p low/anew low/stays up work up2 work2 root; "
       "touch low/anew/old low/stays/old low/gone low/gone2; "
       "mount -t overlay -o lowerdir=low,upperdir=up,workdir=work none root; "
       "mount -t overlay -o lowerdir=low,upperdir=up2,workdir=work2 none ../b; "
       "cd root; rm -r anew gone gone2; mkdir anew; touch anew/new stays/new");
    assert_int_equal(pack("a/up", (struct pack_options){.layer = true}), 0);
    assert_int_equal(unpack((struct pack_options){.layer = true}), 0);
    sh("[ \"$(echo b/* b/*/*)\" = 'b/anew b/stays b/anew/new b/stays/new b/stays/old' ]; umount b a/root a");
}

static void mounts_are_not_entered(void **state)
{
    (void)state;
    need_mounts();
    sh("mkdir a/m b/n; mount --bind outside a/m; mount --bind outside b/n; touch a/n");
    assert_int_equal(pack("a", (struct pack_options){0}), 0);
    assert_null(memmem(packed.data, packed.len, "safe", 4));
    assert_int_equal(unpack((struct pack_options){0}), ERR_CONFLICT);
    sh("umount a/m b/n");
}

static void links_that_are_there_are_replaced(void **state)
{
    (void)state;
    sh("mkdir a/d; echo x | tee a/d/file a/f >a/h; ln -s ../outside b/d; ln -s ../outside/file b/f; ln "
       "outside/file b/h");
    assert_int_equal(pack("a", (struct pack_options){0}), 0);
    assert_int_equal(unpack((struct pack_options){0}), 0);
    sh("diff -r a b");
}

static void put(enum entry_kind kind, mode_t type, const char *name, const char *text)
{
    entry_auto struct entry e = {.kind = kind, .mode = type | 0700, .owner = getuid(), .group = getgid()};
    buf_puts(&e.name, name);
    buf_puts(&e.text, text);
    entry_put(&packed, &e);
}

static int unpack_forged(enum entry_kind kind, const char *name, const char *text)
{
    buf_clear(&packed);
    buf_puts(&packed, PACK_MAGIC);
    put(ENTRY_PLAIN, S_IFDIR, "", "");
    put(ENTRY_PLAIN, S_IFLNK, "out", "../outside");
    put(kind, S_IFIFO, name, text);
    flow_put_number(&packed, ENTRY_END);
    return unpack((struct pack_options){0});
}

static void a_forged_pack_stays_in_its_folder(void **state)
{
    (void)state;
    const char *paths[] = {
        "../outside/file", "out/file", scratch_file(&scratch, "outside/file"), "..", ".", ""};
    assert_int_equal(unpack_forged(ENTRY_PLAIN, "x", ""), 0);
    assert_int_equal(unpack_forged(ENTRY_LINKED, "y", "x"), 0);
    for (size_t i = 0; i < sizeof(paths) / sizeof(*paths); i++) {
        assert_int_equal(unpack_forged(ENTRY_PLAIN, paths[i], ""), ERR_CORRUPT);
        assert_int_equal(unpack_forged(ENTRY_LINKED, "y", paths[i]), ERR_IO);
    }
}

static void half_a_pack_and_endless_depth_are_refused(void **state)
{
    (void)state;
    sh("echo text >a/file");
    assert_int_equal(pack("a", (struct pack_options){0}), 0);
    while (packed.len-- > 1)
        assert_int_equal(unpack((struct pack_options){0}), ERR_CORRUPT);
    sh("mkdir -p a/$(yes d/ | head -257 | tr -d '\\n')");
    assert_int_equal(pack("a", (struct pack_options){0}), ERR_TOO_LARGE);
    assert_int_equal(pack("a/d", (struct pack_options){0}), 0);
    assert_int_equal(unpack((struct pack_options){0}), 0);
}

static void room_is_reserved_once(void **state)
{
    (void)state;
    const uint64_t mib = 1 << 20;
    struct disk_reserve first = {0}, second = {0};
    assert_int_equal(mount("tmpfs", "a", "tmpfs", 0, "size=100m"), 0);
    assert_int_equal(disk_reserve_take(&first, "a", 60 * mib), 0);
    assert_int_equal(disk_reserve_take(&second, "a", 60 * mib), 26 * mib);
    assert_int_equal(disk_reserve_lacking("a", 35 * mib), mib);
    assert_int_equal(disk_reserve_lacking_urgently("a", 95 * mib, 5), 0);
    disk_reserve_give_back(&first, 26 * mib);
    assert_int_equal(disk_reserve_take(&second, "a", 60 * mib), 0);
    disk_reserve_give_back(&first, DISK_RESERVE_ALL);
    disk_reserve_give_back(&second, DISK_RESERVE_ALL);
    assert_int_equal(disk_reserve_lacking("a", 95 * mib), mib);
    assert_int_equal(umount("a"), 0);
}

static int carry_range(uint64_t from, uint64_t to)
{
    flow_auto_fd int source = open("a/grows", O_RDONLY), target = open("b/grows", O_WRONLY | O_CREAT, 0600);
    buf_clear(&packed);
    assert_int_equal(pack_range(source, from, to, sink_of_buf(&packed), NULL), 0);
    struct source_bytes bytes = {packed.data, packed.len};
    int rc = pack_unpack_range(target, source_of_bytes(&bytes), &(struct pack_options){0}, NULL);
    assert_true(rc || !bytes.len);
    return rc;
}

static bool is_large(void *arg, const struct stat *st)
{
    (void)arg;
    return st->st_size > 1000;
}

static void a_file_travels_while_it_grows(void **state)
{
    (void)state;
    sh("head -c 300000 /dev/urandom >a/grows; echo small >a/rest; yes | head -c 2000000 >b/grows");
    assert_int_equal(carry_range(0, PACK_PIECE), 0);
    sh("head -c 600000 /dev/zero >>a/grows; yes | head -c 100001 >>a/grows");
    assert_int_equal(carry_range(2 * PACK_PIECE, 1000001), ERR_CORRUPT);
    assert_int_equal(carry_range(PACK_PIECE, 1000001), 0);
    assert_int_equal(pack("a", (struct pack_options){.leaves_out = is_large}), 0);
    assert_in_range(packed.len, 1, 1000);
    assert_int_equal(unpack((struct pack_options){0}), 0);
    sh("diff -r a b");
}

/* ramfs has no attributes at all. */
static void attributes_that_cannot_be_stored_are_set_aside(void **state)
{
    (void)state;
    need_mounts();
    sh("mkdir a/d; echo rows >'a/d/x=y'; echo earlier >a/" PACK_UNRESTORED_ATTRIBUTES
       "; mount -t ramfs none b");
    assert_int_equal(setxattr("a/d/x=y", "user.stream", "\0\377", 2, 0), 0);
    assert_int_equal(pack("a", (struct pack_options){0}), 0);
    assert_int_equal(unpack((struct pack_options){0}), 0);
    sh("diff -r a/d b/d; printf '%s\\n' earlier '# file: ./d/x\\075y' user.stream=0x00ff '' | cmp "
       "b/" PACK_UNRESTORED_ATTRIBUTES);

    sh("ln -sf ../outside/file a/" PACK_UNRESTORED_ATTRIBUTES);
    assert_int_equal(pack("a", (struct pack_options){0}), 0);
    assert_int_equal(unpack((struct pack_options){0}), ERR_CONFLICT);

    assert_int_equal(setxattr("a/d", "trusted.mark", "y", 1, 0), 0);
    assert_int_equal(pack("a", (struct pack_options){0}), 0);
    assert_int_equal(unpack((struct pack_options){0}), ERR_IO);
    sh("umount b");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, begin, end)
static const struct CMUnitTest tests[] = {
    TEST(all_of_a_folder_comes_back),
    TEST(attributes_that_cannot_be_stored_are_set_aside),
    TEST(a_layer_is_laid_over_a_root),
    TEST(a_file_travels_while_it_grows),
    TEST(room_is_reserved_once),
    TEST(mounts_are_not_entered),
    TEST(links_that_are_there_are_replaced),
    TEST(a_forged_pack_stays_in_its_folder),
    TEST(half_a_pack_and_endless_depth_are_refused),
};
UNIT_MAIN(tests)
