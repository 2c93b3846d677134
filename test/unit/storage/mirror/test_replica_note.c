/* A replica can write its note on a full disk, and never takes the files of another volume. */
#include "scratch.h"
#include "unit.h"

#include "base/file.h"
#include "codec/json.h"
#include "mirror/replica.h"
#include "pack/flow.h"
#include "volume/cow/cow.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>

#define ID "abcdefghijkl"
#define ok(call) assert_int_equal(call, 0)

static struct scratch dir;
static struct replica replica;
static struct err err;

static int begin(void **state)
{
    (void)state;
    scratch_make_in_memory(&dir);
    return replica_open(&replica, dir.path, "v", &err);
}

static int end(void **state)
{
    (void)state;
    replica_close(&replica);
    umount(dir.path);
    scratch_remove(&dir);
    return 0;
}

static void fill_disk(void)
{
    static const char block[4096];
    flow_auto_fd int fd = open(scratch_file(&dir, "filler"), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    while (write(fd, block, sizeof(block)) > 0)
        ;
    assert_int_not_equal(file_replace(scratch_file(&dir, "other"), "x", 1, &err), 0);
}

static void test_a_note_is_saved_on_a_full_disk(void **state)
{
    (void)state;
    if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) ||
        mount("tmpfs", dir.path, "tmpfs", 0, "size=64k"))
        skip();
    ok(replica_begin_note(&replica, ID, NULL, &err) ?: replica_reserve(&replica, &err));
    for (int epoch = 1; epoch <= 3; epoch++) {
        fill_disk();
        json_set_int(replica.note, "epoch", epoch);
        ok(replica_save(&replica, &err));
        json_auto_t *notes = replica_notes(dir.path);
        assert_int_equal(json_object_size(notes), 1);
        assert_int_equal(json_int_or(0, notes, "v", "epoch"), epoch);
    }
    ok(replica_delete(&replica, &err));
    ok(rmdir(scratch_file(&dir, REPLICA_NOTES)));
}

static void assert_refused_beside(const char *file)
{
    buf_auto struct buf text = BUF_INIT;
    ok(cow_create_file(file, &err) ?: file_replace(file, "rows", 4, &err));
    assert_int_equal(replica_create(&replica, ID, replica_size(0), NULL, &err), ERR_EXISTS);
    ok(file_read(&text, file, &err));
    assert_string_equal(buf_str(&text), "rows");
    ok(unlink(file));
}

static void test_the_id_of_another_image_is_refused(void **state)
{
    (void)state;
    struct replica other = {.root = dir.path, .volume = "other"};
    assert_refused_beside(scratch_file(&dir, COW_IMAGES "/" ID COW_IMAGE));
    assert_refused_beside(scratch_file(&dir, COW_IMAGES "/" ID COW_REPLICA));
    ok(replica_begin_note(&other, ID, NULL, &err));
    assert_refused_beside(other.metadata);
    replica_close(&other);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_a_note_is_saved_on_a_full_disk, begin, end),
    cmocka_unit_test_setup_teardown(test_the_id_of_another_image_is_refused, begin, end),
};
UNIT_MAIN(tests)
