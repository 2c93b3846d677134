/* Backups of snapshots, on a real btrfs. */
#include "unit.h"

#include "backup/copy.h"
#include "codec/json.h"
#include "random_edits.h"
#include "seed.h"

static struct scratch scratch;
static struct repository vault;
static struct err err;

/* Returns how many bytes it has read. */
static long long copy_and_compare(struct chunks *to, json_t **files)
{
    struct volume_snapshot snapshot = {0};
    json_auto_t *index = NULL, *changed = NULL, *no_index = NULL, *whole = NULL;
    assert_int_equal(volume_snapshot_prepare(&snapshot, "v", "test", &err), 0);
    assert_int_equal(volume_snapshot_take(&snapshot, &err), 0);
    assert_int_equal(volume_snapshot_open(&snapshot, &err), 0);
    long long before = bytes_read();
    assert_int_equal(copy_snapshot(to, &snapshot, files, &index, &changed, &err), 0);
    long long read = bytes_read() - before;
    size_t stored = json_object_size(to->stored);
    assert_int_equal(copy_folder(to, "v", &no_index, &whole, &err), 0);
    assert_string_equal(json_str(changed, "pack"), json_str(whole, "pack"));
    assert_int_equal(json_object_size(to->stored), stored);
    volume_snapshot_delete(&snapshot);
    return read;
}

static void only_changes_are_read_and_none_is_missed(void **state)
{
    json_auto_t *stored = json_object(), *files = NULL;
    struct chunks to = {.vault = &vault, .stored = stored};
    (void)state;
    edited_volume_make(&scratch);
    repository_open(&vault, &(struct backup_options){.target = scratch.path, .key_bytes = {1}}, "node", NULL);
    flow_auto_fd int fd = open("v/a", O_RDWR | O_CREAT, 0600);
    edit_write(fd, 0, EDITED_BYTES, false);
    assert_true(copy_and_compare(&to, &files) >= EDITED_BYTES);
    edit_mapped(fd, 3000000);
    assert_in_range(copy_and_compare(&to, &files), PACK_PIECE, EDITED_BYTES / 2);
    json_object_clear(stored); /* as if they were damaged */
    assert_true(copy_and_compare(&to, &files) >= EDITED_BYTES);

    srandom((unsigned)seed_draw());
    for (int round = 0; round < 40; round++) {
        for (long edits = 1 + random() % 4; edits > 0; edits--)
            edit_randomly();
        copy_and_compare(&to, &files);
    }
    repository_close(&vault);
    edited_volume_remove(&scratch);
}

static const struct CMUnitTest tests[] = {cmocka_unit_test(only_changes_are_read_and_none_is_missed)};

UNIT_MAIN(tests)
