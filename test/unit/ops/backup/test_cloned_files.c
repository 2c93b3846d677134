/* Backups of volumes whose files are far larger than their disk, on a real btrfs. */
#include "cloned_files.h"

#include "backup/copy.h"

static struct repository vault;
static struct err err;

static int back_up(bool of_snapshot)
{
    json_auto_t *stored = json_object(), *files = NULL, *index = NULL, *copy = NULL;
    struct chunks to = {.vault = &vault, .stored = stored};
    return of_snapshot ? copy_snapshot(&to, cloned_volume_snapshot(), &files, &index, &copy, &err)
                       : copy_folder(&to, "v", &index, &copy, &err);
}

static int stop_at_zero(void *countdown, struct err *why)
{
    return --*(int *)countdown > 0 ? 0 : err_set(why, ERR_UNAVAILABLE, "stopped");
}

static void a_huge_file_is_refused_or_can_be_stopped(void **state)
{
    int countdown;
    (void)state;
    cloned_volume_make();
    repository_open(&vault, &(struct backup_options){.target = cloned_scratch.path, .key_bytes = {1}}, "node",
                    NULL);
    cloned_file_make("v/big", 32 * GIB, true);
    assert_int_equal(back_up(false), ERR_TOO_LARGE);

    assert_int_equal(truncate("v/big", 16 * GIB), 0);
    pack_limits.memory_bytes = 4 << 20;
    assert_int_equal(back_up(true), ERR_TOO_LARGE);
    assert_non_null(strstr(err.message, "of this node's memory"));
    pack_limits.memory_bytes = 0;

    vault.on_access = stop_at_zero;
    vault.on_access_arg = &countdown;
    for (int of_snapshot = 0; of_snapshot < 2; of_snapshot++) {
        countdown = 8; /* storing its few chunks takes fewer */
        assert_int_equal(back_up(of_snapshot), ERR_UNAVAILABLE);
    }
    repository_close(&vault);
}

static const struct CMUnitTest tests[] = {CLONED_TEST(a_huge_file_is_refused_or_can_be_stopped)};
UNIT_MAIN(tests)
