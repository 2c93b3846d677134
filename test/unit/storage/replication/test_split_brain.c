/* Which replica stays: changed bytes in real folders, the decision, and what a kubelet reads of it. */
#include "unit.h"

#include "base/mem.h"
#include "codec/json.h"
#include "json_text.h"
#include "replication/split_brain_plan.h"
#include "replication/diff.h"
#include "replication/outage_plan.h"
#include "object/storage.h"
#include "scratch.h"
#include "volume/local/local_volume_plan.h"
#include "volume/replica_verdict.h"

#define sh(command) assert_int_equal(system("set -e; " command), 0)

static struct scratch dir;

static int enter(void **state)
{
    (void)state;
    scratch_make_in_memory(&dir);
    return chdir(dir.path);
}

static int leave(void **state)
{
    (void)state;
    scratch_remove(&dir);
    return 0;
}

static int64_t changed_since(const struct buf *baseline)
{
    int64_t changed;
    assert_int_equal(baseline_count(baseline, "a", &(struct progress){0}, &changed, NULL), 0);
    return changed;
}

static void only_written_bytes_count(void **state)
{
    (void)state;
    buf_auto struct buf baseline = BUF_INIT;
    sh("mkdir a; cd a; head -c 1M /dev/urandom >pages; head -c 1000 /dev/urandom >log; head -c 300k "
       "/dev/urandom >wal;"
       "echo old >gone; truncate -s 1M holes; touch -d 2020-01-01 *");
    assert_int_equal(baseline_make("a", &(struct progress){0}, &baseline, NULL), 0);
    assert_int_equal(changed_since(&baseline), 0);
    sh("cd a; mv wal wal2; rm gone; touch pages holes; truncate -s 1G sparse; ln -s / root");
    assert_in_range(changed_since(&baseline), 1, 513);
    sh("cd a; rm sparse root; echo order >>log");
    assert_int_equal(changed_since(&baseline), 6);
    sh("cd a; printf 12345678 | dd of=pages bs=1 seek=9000 conv=notrunc status=none");
    assert_int_equal(changed_since(&baseline), 6 + 4096);
    sh("cd a; mkdir d; head -c 5000 /dev/zero >d/new");
    assert_int_equal(changed_since(&baseline), 6 + 4096 + 5000);
    buf_clear(&baseline);
    assert_int_equal(baseline_count(&baseline, "a", &(struct progress){0}, &(int64_t){0}, NULL), ERR_CORRUPT);
}

static json_t *differences(void)
{
    buf_auto struct buf a = BUF_INIT, b = BUF_INIT;
    json_t *result = NULL;
    assert_int_equal(diff_list("a", &(struct progress){0}, sink_of_buf(&a), NULL), 0);
    assert_int_equal(diff_list("b", &(struct progress){0}, sink_of_buf(&b), NULL), 0);
    struct source_bytes left = {a.data, a.len}, right = {b.data, b.len};
    struct source current = source_of_bytes(&left), retained = source_of_bytes(&right);
    assert_int_equal(diff_compare(&current, &retained, &(struct progress){0}, &result, NULL), 0);
    return result;
}

static void a_diff_names_the_files_and_is_bounded(void **state)
{
    (void)state;
    static const char *const expected[][2] = {
        {"changed", "d/same-size"}, {"removed", "d-x"}, {"changed", "link"}, {"added", "odd\\xff\n"}};
    sh("mkdir -p a/d; echo 1 >a/d/same-size; echo t >a/d/touched; ln -s /etc a/link; cp -a a b; echo >a/d-x;"
       "echo 2 >b/d/same-size; touch -r a/d/same-size b/d/same-size; touch -d 2020-01-01 b/d/touched;"
       "ln -sfn /usr b/link; echo >'b/odd\xff\n'");
    json_auto_t *few = differences();
    assert_int_equal(json_array_size(json_at(few, "files")), 4);
    for (size_t i = 0; i < 4; i++) {
        assert_string_equal(json_str(json_array_get(json_at(few, "files"), i), "change"), expected[i][0]);
        assert_string_equal(json_str(json_array_get(json_at(few, "files"), i), "path"), expected[i][1]);
    }
    sh("cd b; seq 1100 | xargs touch");
    json_auto_t *many = differences();
    assert_int_equal(json_int_or(0, many, "added"), 1101);
    assert_int_equal(json_array_size(json_at(many, "files")), DIFF_FILES_MAX);
    assert_true(json_bool_at(many, "truncated"));
}

/* a is the original; b has failed over from its copy 5, and c from copy 7, which is of b. */
static json_t *three_replicas(void)
{
    return jq("[{'node':'a','path':'/a/"
              "v_0','running':true,'note':{'held':true,'lineage':{'runs':[{'run':'r','serial':5}]}}},"
              "{'node':'b','path':'/b/v_x','running':true,'baseline':true,"
              "'note':{'held':true,'origin':{'id':'five','number':5,'of':'/a/v_0','run':'r','serial':5}}},"
              "{'node':'c','path':'/c/v_y','running':true,'baseline':true,"
              "'note':{'held':true,'origin':{'id':'seven','number':7,'of':'/b/v_x'}}}]");
}

static const char *winner_of(json_t *replicas, const int *changed, size_t holder, const char *beside)
{
    for (size_t i = 0; i < 3; i++)
        json_set_int(json_array_get(replicas, i), "changed", changed[i]);
    return json_str(split_brain_winner(replicas, json_array_get(replicas, holder), beside), "node");
}

static void the_fork_choice_does_not_pick_the_data(void **state)
{
    (void)state;
    json_auto_t *replicas = three_replicas();
    for (size_t holder = 0; holder < 3; holder++) {
        assert_ptr_equal(split_brain_base(replicas, NULL, json_array_get(replicas, holder)),
                         json_array_get(replicas, 1));
        assert_string_equal(winner_of(replicas, (int[]){900, 5, 5}, holder, NULL), "a");
        assert_string_equal(winner_of(replicas, (int[]){4, 5, 900}, holder, NULL), "c");
        assert_string_equal(winner_of(replicas, (int[]){5, 5, 5}, holder, NULL), "a");
        assert_string_equal(winner_of(replicas, (int[]){0, 0, 0}, holder, NULL), "a");
        assert_string_equal(winner_of(replicas, (int[]){4, 5, 5}, holder, NULL), "b");
        assert_string_equal(winner_of(replicas, (int[]){900, 5, 5}, holder, "b"), "b");
    }
    json_object_del(json_array_get(replicas, 0), "running");
    assert_string_equal(winner_of(replicas, (int[]){0, 0, 0}, 1, NULL), "b");
}

static void a_replica_without_the_common_copy_does_not_compete(void **state)
{
    (void)state;
    json_auto_t *replicas = three_replicas();
    json_t *original = json_array_get(replicas, 0), *twin = json_array_get(replicas, 1);
    json_set_int(json_array_get(json_at(original, "note", "lineage", "runs"), 0), "serial",
                 4); /* an older image */
    assert_false(split_brain_descends(original, twin));
    json_array_remove(replicas, 1);
    json_t *holder = json_array_get(replicas, 1);
    assert_null(split_brain_base(replicas, NULL, holder));
    assert_ptr_equal(split_brain_winner(replicas, holder, NULL), holder);
}

static void observe(json_t *replica, bool running, int64_t at_us)
{
    outage_observe(json_at(replica, "note"), running, &(struct outage_clock){at_us, at_us, "boot"});
}

/* The volume has failed over to b at 100, and from there to c at 200. Pods were last seen on a at `seen`. */
static json_t *after_outage(int64_t seen_us, int64_t back_us)
{
    json_t *replicas = three_replicas(), *a = json_array_get(replicas, 0);
    json_set_int(json_at(json_array_get(replicas, 1), "note", "origin"), "restored", 100);
    json_set_int(json_at(json_array_get(replicas, 2), "note"), "takeover", 200);
    observe(a, true, seen_us);
    observe(a, false, seen_us + 1);
    if (back_us)
        observe(a, true, back_us);
    return replicas;
}

/* The original has changed most. */
static char survivor(json_t *replicas, size_t holder, int changed_elsewhere)
{
    for (size_t i = 0; i < 3; i++)
        json_set_int(json_array_get(replicas, i), "changed", i ? changed_elsewhere : 900);
    split_brain_mark_superseded(replicas, json_array_get(replicas, 1));
    char node = *json_str(split_brain_winner(replicas, json_array_get(replicas, holder), NULL), "node");
    json_decref(replicas);
    return node;
}

static void a_node_that_was_down_displaces_no_replica_that_has_served(void **state)
{
    (void)state;
    for (size_t holder = 0; holder < 3; holder++) {
        assert_int_equal(survivor(after_outage(50, 0), holder, 5), 'b');
        assert_int_equal(survivor(after_outage(50, 300), holder, 5), 'b'); /* its pod has started again */
        assert_int_equal(survivor(after_outage(50, 300), holder, 0), 'b');
        assert_int_equal(survivor(after_outage(50, 80), holder, 5), 'a'); /* before the failovers */
        assert_int_equal(survivor(after_outage(250, 0), holder, 5), 'a'); /* it has run through both */
    }
}

static void an_outage_counts_after_a_second_failover(void **state)
{
    (void)state;
    json_auto_t *replicas = after_outage(50, 150), *base = json_incref(json_array_get(replicas, 1));
    json_array_remove(replicas, 1);
    split_brain_mark_superseded(replicas, base);
    assert_true(json_bool_at(json_array_get(replicas, 0), "superseded"));
    assert_false(json_bool_at(json_array_get(replicas, 1), "superseded"));
}

static void a_replica_that_was_never_used_gives_way_to_uncopied_writes(void **state)
{
    (void)state;
    json_t *replicas = after_outage(50, 0);
    for (size_t i = 1; i < 3; i++)
        json_object_del(json_array_get(replicas, i), "running");
    assert_int_equal(survivor(replicas, 2, 0), 'a');
}

static void an_outage_outlasts_a_clock_that_stood_still_and_many_restarts(void **state)
{
    (void)state;
    json_auto_t *note = json_object();
    assert_false(outage_covers(note, 100));
    outage_observe(note, true, &(struct outage_clock){50, 50, "first"});
    outage_observe(note, false, &(struct outage_clock){51, 1, "second"});
    outage_observe(note, true, &(struct outage_clock){52, 2, "second"});
    outage_observe(note, true, &(struct outage_clock){510, 10, "second"});
    assert_true(outage_covers(note, 501));
    assert_false(outage_covers(note, 503));
    for (int i = 0; i < 1000; i++)
        outage_observe(note, i % 2, &(struct outage_clock){600 + i, 100 + i, "second"});
    assert_true(outage_covers(note, 100));
    assert_in_range(json_array_size(json_at(note, "service", "outages")), 1, 16);
}

static void store(struct kept_view *v)
{
    mem_auto char *text = json_dumps(v->state, 0);
    json_set_str(json_at(v->volume, "metadata", "annotations"), STORAGE_COPIES, text);
}

static void the_verdict_is_in_the_volume(void **state)
{
    (void)state;
    json_auto_t *replicas = three_replicas(),
                *volume = jq("{'metadata':{'name':'v','annotations':{}},'spec':{}}");
    json_auto_t *copies =
        jq("{'on':{'d':{'id':'of-b','number':9}},'from':{'id':'five','path':'/a/v_0','lost':true}}");
    json_t *original = json_array_get(replicas, 0), *twin = json_array_get(replicas, 1);
    struct kept_view v = {.volume = volume, .state = copies};
    local_volume_place(volume, "b", "/b/v_x");
    store(&v);
    assert_true(kept_is_undecided(&v, "/a/v_0", json_at(original, "note")));
    assert_int_equal(replica_verdict(volume, "a"), REPLICA_UNDECIDED);

    split_brain_record(&v, replicas, original, twin);
    store(&v);
    assert_string_equal(local_volume_path(volume), "/a/v_0");
    assert_int_equal(replica_verdict(volume, "a"), REPLICA_STAYS);
    assert_int_equal(replica_verdict(volume, "b"), REPLICA_SET_ASIDE);
    assert_false(kept_is_undecided(&v, "/b/v_x", json_at(twin, "note")));
    assert_int_equal(kept_last_number(&v), 9);
    assert_false(kept_is_spare(&v, "/b/v_x", json_at(twin, "note"), "of-b"));
    assert_true(kept_is_spare(&v, "/b/v_x", json_at(twin, "note"), "five"));
}

static void the_losers_copies_serve_a_failover_until_the_winner_has_its_own(void **state)
{
    (void)state;
    json_auto_t *replicas = three_replicas(), *nodes = jq("{'a':{},'d':{},'e':{}}"),
                *volume = jq("{'metadata':{'name':'v','annotations':{}},'spec':{}}");
    json_auto_t *copy = jq("{'id':'of-b','number':9,'of':'/b/v_x'}"), *live = jq("{'d':true,'e':true}");
    json_auto_t *copies = json_pack("{s{sO sO sO} s{}}", "on", "a", copy, "d", copy, "e", copy, "from");
    json_auto_t *uncompared = json_deep_copy(copies);
    json_t *original = json_array_get(replicas, 0), *twin = json_array_get(replicas, 1);
    struct kept_view v = {.volume = volume, .state = copies, .nodes = nodes, .live = live};
    local_volume_place(volume, "b", "/b/v_x");
    split_brain_record(&v, replicas, original, twin);
    kept_note_copies(&v, NULL, copy, 2); /* the winner has reached no node */
    json_auto_t *sources = kept_sources(&v), *before = kept_condition(&v, NULL);
    assert_int_equal(json_array_size(sources), 2);
    assert_string_equal(json_str(before, "reason"), "NoCopy");
    assert_false(kept_is_spare(&v, "/b/v_x", json_at(twin, "note"), "of-b"));

    json_auto_t *own = jq("{'id':'of-a','of':'/a/v_0'}"), *one = jq("['d']");
    kept_note_copies(&v, one, own, 2);
    json_auto_t *after = kept_condition(&v, NULL);
    assert_string_equal(json_str(after, "status"), "True");
    assert_int_equal(json_object_size(json_at(copies, "on")), 1);
    assert_int_equal(kept_last_number(&v), 10);

    v.state = uncompared;
    local_volume_place(volume, "b", "/b/v_x");
    split_brain_record(&v, replicas, original, NULL);
    assert_false(kept_is_spare(&v, "/b/v_x", json_at(twin, "note"), "of-b"));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(only_written_bytes_count, enter, leave),
    cmocka_unit_test_setup_teardown(a_diff_names_the_files_and_is_bounded, enter, leave),
    cmocka_unit_test(the_fork_choice_does_not_pick_the_data),
    cmocka_unit_test(a_replica_without_the_common_copy_does_not_compete),
    cmocka_unit_test(a_node_that_was_down_displaces_no_replica_that_has_served),
    cmocka_unit_test(an_outage_counts_after_a_second_failover),
    cmocka_unit_test(a_replica_that_was_never_used_gives_way_to_uncopied_writes),
    cmocka_unit_test(an_outage_outlasts_a_clock_that_stood_still_and_many_restarts),
    cmocka_unit_test(the_verdict_is_in_the_volume),
    cmocka_unit_test(the_losers_copies_serve_a_failover_until_the_winner_has_its_own),
};
UNIT_MAIN(tests)
