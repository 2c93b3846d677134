/* Which directories are stale. The contents are those of real folders. */
#include "unit.h"

#include "base/mem.h"
#include "json_text.h"
#include "replication/replication_internal.h"
#include "scratch.h"

#define sh(command) assert_int_equal(system("set -e; " command), 0)
#define PATH "/a/v_0"

/* The state after the directory with this note was copied to node b. */
static json_t *copied(json_t *note, const char *run)
{
    json_t *copy = jq("{'id':'x','of':'" PATH "'}");
    kept_lineage_extend(note, run, copy);
    return json_pack("{s{so}}", "on", "b", copy);
}

static void an_image_lacks_later_copies(void **state)
{
    (void)state;
    json_auto_t *note = json_object(), *first = copied(note, "one"), *image = json_deep_copy(note);
    json_auto_t *same_run = copied(note, "one"), *next_run = copied(note, "two");
    assert_false(kept_lineage_is_stale(image, PATH, first));
    assert_true(kept_lineage_is_stale(image, PATH, same_run));
    assert_true(kept_lineage_is_stale(image, PATH, next_run));

    /* It does not catch up by making copies of its own. */
    for (int i = 0; i < 5; i++)
        json_decref(copied(image, "three"));
    assert_true(kept_lineage_is_stale(image, PATH, same_run));
    kept_lineage_adopt(image, same_run);
    assert_false(kept_lineage_is_stale(image, PATH, same_run));
}

static void a_merge_may_bring_back_any_earlier_copy(void **state)
{
    (void)state;
    json_auto_t *note = json_object(), *early = copied(note, "one");
    for (int i = 0; i < 1000; i++)
        json_decref(copied(note, i < 500 ? "one" : "two"));
    assert_false(kept_lineage_is_stale(note, PATH, early));
}

static void copies_and_notes_of_earlier_releases_are_accepted(void **state)
{
    (void)state;
    json_auto_t *note = json_object(), *traced = copied(note, "one"), *plain = jq("{'held':true}");
    json_auto_t *untraced = jq("{'on':{'b':{'id':'x','of':'" PATH "'}}}"), *none = jq("{'on':{}}");
    assert_false(kept_lineage_is_stale(plain, PATH, traced));
    assert_false(kept_lineage_is_stale(note, PATH, untraced));
    assert_false(kept_lineage_is_stale(NULL, PATH, none));
    assert_true(kept_lineage_is_stale(NULL, PATH, untraced));
}

static void a_stale_directory_is_not_taken_in_a_failover(void **state)
{
    (void)state;
    json_auto_t *note = json_object(), *first = copied(note, "one"), *image = json_deep_copy(note);
    json_auto_t *second = copied(note, "one"), *volume = jq("{'spec':{}}"), *live = jq("{'b':true}");
    local_volume_place(volume, "lost", "/lost/v_1");
    const struct kept_view view = {.volume = volume, .state = second, .live = live};
    assert_false(kept_lineage_is_stale(image, PATH, first));
    assert_true(kept_is_ahead(&view, PATH, note));
    assert_false(kept_is_ahead(&view, PATH, image));
}

static void restored_and_emptied_contents_are_noticed(void **state)
{
    (void)state;
    struct scratch dir;
    scratch_make_in_memory(&dir);
    assert_int_equal(chdir(dir.path), 0);
    mem_auto char *path = mem_printf("%s/pvc-lineage_0", dir.path);
    sh("mkdir -p old/d; echo january >old/d/orders; touch -d '1 day ago' old/d/orders old/d old; "
       "cp -a old pvc-lineage_0; echo february >>pvc-lineage_0/d/orders; cp -a pvc-lineage_0 new");
    json_auto_t *note = json_pack("{s{so}}", "lineage", "newest", kept_lineage_newest(path));
    assert_false(kept_lineage_is_reverted(note, path));

    sh("rm pvc-lineage_0/d/orders"); /* as a pod may */
    assert_false(kept_lineage_is_reverted(note, path));
    sh("cp -a old/. pvc-lineage_0");
    assert_true(kept_lineage_is_reverted(note, path));
    sh("rm -r pvc-lineage_0/d");
    assert_true(kept_lineage_is_reverted(note, path));
    sh("rmdir pvc-lineage_0; cp -a new pvc-lineage_0"); /* moved to another disk */
    assert_false(kept_lineage_is_reverted(note, path));

    /* The clock has gone back by a year since the copy. */
    json_t *newest = json_at(note, "lineage", "newest");
    json_set_int(newest, "modified", json_int_or(0, newest, "modified") + 31536000);
    json_set_int(newest, "changed", json_int_or(0, newest, "changed") + 31536000);
    assert_false(kept_lineage_is_reverted(note, path));
    scratch_remove(&dir);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(an_image_lacks_later_copies),
    cmocka_unit_test(a_merge_may_bring_back_any_earlier_copy),
    cmocka_unit_test(copies_and_notes_of_earlier_releases_are_accepted),
    cmocka_unit_test(a_stale_directory_is_not_taken_in_a_failover),
    cmocka_unit_test(restored_and_emptied_contents_are_noticed),
};
UNIT_MAIN(tests)
