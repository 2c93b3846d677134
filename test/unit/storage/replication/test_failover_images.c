/*
 * A failover makes an image that holds the copy, however full the volume was.
 *
 * Tier: full
 */
#include "image_host.h"
#include "json_text.h"

#include "replication/replication_internal.h"

#include <dirent.h>
#include <sys/xattr.h>

#define CAPACITY_MIB 32
#define sh(command) assert_int_equal(system("set -e; " command), 0)

static struct host h;

static int tear_down(void **state)
{
    (void)state;
    assert_int_equal(chdir("/"), 0);
    if (h.volume)
        host_remove(&h);
    h = (struct host){0};
    return 0;
}

/* The working directory then has the image "v". */
static void make(void)
{
    host_make(&h, (off_t)1 << 30, COW_EXT4, CAPACITY_MIB * MIB);
    assert_int_equal(chdir(h.disk), 0);
}

/* Returns the size of the new image. */
static uint64_t fail_over(const char *source)
{
    atomic_bool stopping = false;
    struct replication keep = {.data_dir = h.disk, .root = h.disk};
    struct kept kept = {.name = (char[]){"pv"}};
    struct kept_pass pass = {
        .keep = &keep,
        .kept = &kept,
        .place = {.blobs = blobs_new(h.disk, NULL), .shelf = KEPT_SHELF "pv", .stopping = &stopping}};
    struct copy_memory memory = {0};
    struct err err = {0};
    struct blob index;
    assert_int_equal(copy_make(&pass.place, source, &memory, 0, &index, NULL), 0);
    assert_int_equal(copy_commit(&pass.place, &memory, NULL), 0);
    mem_auto char *id = copy_id(&index), *path = mem_printf("%s/pv_new", h.disk),
                  *compare = mem_printf("diff -r %s pv_new/", source);
    json_auto_t *sources = jq("['b']"),
                *copies = jq("{'on':{'b':{'id':'%s','bytes':%ju}}}", id, (uintmax_t)memory.bytes),
                *volume = jq("{'metadata':{'name':'pv','annotations':{'" LOCAL_COPY_ON_WRITE
                             "':'true','" STORAGE_IMAGE_FORMAT "':'ext4'}},"
                             "'spec':{'capacity':{'storage':'%dMi'}}}",
                             CAPACITY_MIB);
    pass.view = (struct kept_view){.volume = volume, .state = copies};
    copy_forget(&memory);
    int rc = kept_restore(&pass, sources, path, &(const json_t *){0}, &err);
    blobs_free(pass.place.blobs);
    if (rc)
        fail_msg("%s", err.message);
    assert_true(cow_is_ext4(path));
    assert_int_equal(system(compare), 0);
    mem_auto char *image = cow_image_of(path);
    uint64_t bytes = allocated(&(struct host){.image = image});
    assert_int_equal(cow_remove(path, &err), 0);
    return bytes;
}

static void test_a_full_image(void **state)
{
    (void)state;
    make();
    sh("cd v; ! yes | split -a 5 -b 300000 2>/dev/null");
    assert_in_range(fail_over("v/"), allocated(&h) - MIB, allocated(&h) + MIB);
}

/* Each file takes two blocks. */
static void test_a_directory_whose_files_take_more_than_their_size(void **state)
{
    (void)state;
    make();
    sh("mkdir plain; cd plain; yes | head -c 30M | split -a 5 -b 4200");
    fail_over("plain");
}

static void test_a_directory_with_more_files_than_the_image_has_inodes(void **state)
{
    (void)state;
    make();
    sh("mkdir plain; cd plain; seq 10000 | xargs touch");
    fail_over("plain");
}

/* These attributes do not fit into an inode, so each takes a block. */
static void test_a_directory_with_large_attributes(void **state)
{
    (void)state;
    make();
    sh("mkdir plain; cd plain; yes | head -c 28M | split -a 5 -b 4096");
    DIR *dir = opendir("plain");
    for (const struct dirent *entry; (entry = readdir(dir));) {
        mem_auto char *path = mem_printf("plain/%s", entry->d_name),
                      *value = mem_printf("%200s", entry->d_name);
        assert_int_equal(setxattr(path, "trusted.note", value, strlen(value), 0), 0);
    }
    closedir(dir);
    fail_over("plain");
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

static const struct CMUnitTest tests[] = {
    TEST(test_a_full_image),
    TEST(test_a_directory_whose_files_take_more_than_their_size),
    TEST(test_a_directory_with_more_files_than_the_image_has_inodes),
    TEST(test_a_directory_with_large_attributes),
};
UNIT_MAIN(tests)
