/*
 * Copies of snapshots, on a real btrfs.
 *
 * Tier: full
 */
#include "unit.h"

#include "random_edits.h"
#include "replication/copy.h"
#include "seed.h"

static struct scratch scratch;
static const atomic_bool never;
static const struct copy_place place = {.stopping = &never};
static struct err err;

/* Returns how many bytes it has read. */
static long long copy_and_compare(struct copy_memory *memory)
{
    struct volume_snapshot snapshot = {0};
    struct copy_memory none = {0};
    struct blob changed, whole;
    assert_int_equal(volume_snapshot_prepare(&snapshot, "v", "test", &err), 0);
    assert_int_equal(volume_snapshot_take(&snapshot, &err), 0);
    assert_int_equal(volume_snapshot_open(&snapshot, &err), 0);
    long long before = bytes_read();
    assert_int_equal(copy_make_of_snapshot(&place, &snapshot, memory, &changed, &err), 0);
    long long read = bytes_read() - before;
    assert_int_equal(copy_make(&place, "v", &none, 0, &whole, &err), 0);
    assert_string_equal(changed.digest, whole.digest);
    copy_forget(&none);
    volume_snapshot_delete(&snapshot);
    return read;
}

static bool is_current(const struct copy_memory *memory)
{
    struct volume_version version;
    struct blob index;
    assert_int_equal(volume_flush("v", NULL, &version, &err), 0);
    return copy_is_current(memory, &version, &index);
}

static void only_changes_are_read_and_none_is_missed(void **state)
{
    struct copy_memory memory = {0};
    (void)state;
    edited_volume_make(&scratch);
    flow_auto_fd int fd = open("v/a", O_RDWR | O_CREAT, 0600);
    edit_write(fd, 0, EDITED_BYTES, false);
    assert_true(copy_and_compare(&memory) >= EDITED_BYTES);
    assert_true(is_current(&memory));
    long long overhead = copy_and_compare(&memory); /* the child reads its libraries */
    assert_true(overhead < EDITED_BYTES / 2);
    edit_mapped(fd, 1000000);
    assert_false(is_current(&memory));
    assert_in_range(copy_and_compare(&memory) - overhead, PACK_PIECE / 2, 3 * PACK_PIECE / 2);

    srandom((unsigned)seed_draw());
    for (int round = 0; round < 40; round++) {
        for (long edits = 1 + random() % 4; edits > 0; edits--)
            edit_randomly();
        copy_and_compare(&memory);
    }
    copy_forget(&memory);
    edited_volume_remove(&scratch);
}

static const struct CMUnitTest tests[] = {cmocka_unit_test(only_changes_are_read_and_none_is_missed)};

UNIT_MAIN(tests)
