/* What a server puts into its backup, and when `katena backup now` may report success. */
#include "backup_node.h"

#include "backup/changes.h"
#include "backup/key.h"
#include "codec/base64.h"
#include "ledger/restored.h"
#include "pki/rotation.h"
#include "validator/rotation.h"

#define LATEST INT64_MAX
#define POINT_FILES "target/node/points/*"

static bool is_late(void)
{
    json_auto_t *state = backup_state(n.backup);
    bool late = json_at(state, "late");
    assert_true(has_condition(&kube_nodes, "node", "BackupLate", late ? "True" : "False"));
    return late;
}

static void change_all(const char *text)
{
    set_price(text);
    put_file(DB_DIR "/rows", text);
}

static void assert_all(int64_t at_us, const char *text)
{
    assert_price(at_us, text);
    assert_copy("pv-db", at_us, text);
}

static void start_with_volume(void)
{
    add_volume("db", "node", "first");
    set_price("first");
    start_backup();
    ok(back_up());
}

static void test_each_backed_up_state_is_durable_and_can_be_read(void **state)
{
    (void)state;
    struct stat st;
    sync_watch("target");
    start_with_volume();
    int64_t first_us = back_up_and_mark();
    assert_int_equal(count_files(POINT_FILES), 1); /* nothing has changed */
    change_all("second");
    int64_t second_us = back_up_and_mark();
    assert_false(is_late());
    stop_backup();

    assert_true(is_durable("target"));
    assert_all(first_us, "first");
    assert_all(second_us, "second");
    mem_auto char *socket = mem_printf("%s/" BACKUP_SOCKET, n.api.dir);
    assert_int_equal(stat(socket, &st), 0);
    assert_int_equal(st.st_mode & ALLPERMS, 0600);
}

static void test_a_failing_target_is_reported_and_loses_no_change(void **state)
{
    static const struct target_fault faults[] = {{"get", "node/cluster"},        {"list", "node/points/"},
                                                 {"get", "node/points/*"},       {"list", "node/chunks/*"},
                                                 {"list", "node/damaged/"},      {"put", "node/chunks/*"},
                                                 {"put", "node/points/*"},       {"get", "node/runs/*"},
                                                 {"get", "node/damaged-runs/*"}, {"put", "node/objects/*"}};
    (void)state;
    start_with_volume();
    for (size_t i = 0; i < COUNT(faults); i++) {
        mem_auto char *text = mem_printf("%s %s", faults[i].call, faults[i].pattern);
        target_fault = &faults[i];
        change_all(text);
        if (!back_up())
            fail_msg("no failure of %s", text);
        assert_contains(error.message, TARGET_FAILURE);
        assert_true(is_late());
        target_fault = NULL;
        ok(back_up());
        assert_false(is_late());
        assert_all(LATEST, text);
    }
    target_fault = &faults[COUNT(faults) - 1];
    set_price("not flushed");
    assert_int_not_equal(backup_flush(n.backup, &error), 0);
}

static void test_an_incomplete_first_copy_of_the_objects_does_not_count(void **state)
{
    static const struct target_fault faults[] = {
        {"put", "node/cluster"}, {"list", "node/runs/"}, {"put", "node/objects/*"}, {"put", "node/runs/*"}};
    (void)state;
    set_price("first");
    for (size_t i = 0; i < COUNT(faults); i++) {
        target_fault = &faults[i];
        if (!n.backup)
            start_backup();
        refused(back_up(), TARGET_FAILURE);
        assert_int_equal(count_files("target/node/runs/*"), 0);
    }
    target_fault = NULL;
    ok(back_up());
    assert_price(LATEST, "first");
}

static void lose_chunks(void)
{
    tree_remove("target/node/chunks");
}

static void test_another_disk_gets_a_complete_backup(void **state)
{
    (void)state;
    start_with_volume();
    remove_files("target/node");
    ok(back_up());
    assert_all(LATEST, "first");

    /* In the middle of a round, it must not get a point whose data is on the other disk. */
    host.on_thaw = lose_chunks;
    change_all("second");
    refused(back_up(), "files disappeared");
    assert_int_equal(count_files(POINT_FILES), 1);
    host.on_thaw = NULL;
    ok(back_up());
    assert_all(LATEST, "second");
}

static void test_a_restored_node_makes_its_data_the_newest_copy(void **state)
{
    (void)state;
    start_with_volume();
    int64_t first_us = clock_wall_us();
    add_volume("later", "node", "second");
    int64_t second_us = back_up_and_mark();
    destroy(&volumes, "pv-later");
    json_auto_t *restored = jq("{'data':{'at':%jd,'time':%jd}}", (intmax_t)first_us, (intmax_t)second_us);
    mem_auto char *record = mem_printf("%s/restored.json", n.api.dir);
    ok(restored_save(restored, n.api.dir, &error) ?: back_up());
    remove_files(record);
    assert_copy("pv-db", LATEST, "first");
    assert_copy("pv-later", LATEST, NULL);
    assert_copy("pv-later", second_us, "second");
}

static void test_damage_is_repaired_or_reported(void **state)
{
    (void)state;
    glob_t parts = {0};
    json_auto_t *point = NULL;
    start_with_volume();
    ok(point_load(&vault, LATEST, &point, &(int64_t){0}, &error));
    change_all("second");
    ok(back_up());
    const char *old = json_str(point, "volumes", "pv-db", "pack");
    mem_auto char *chunk = mem_printf("target/node/chunks/%.1s/%s", old, old);
    put_file(chunk, "damaged");
    assert_int_equal(glob("target/node/objects/*/*1", 0, NULL, &parts), 0);
    put_file(parts.gl_pathv[0], "damaged");
    globfree(&parts);

    ok(back_up());
    assert_all(LATEST, "second");
    assert_true(has_condition(&kube_nodes, "node", "BackupDamaged", "True"));

    stop_backup();
    options.target = NULL;
    assert_true(backup_concerns(&options, n.api.dir));
    start_backup();
    assert_true(has_condition(&kube_nodes, "node", "BackupDamaged", NULL));
    assert_true(has_condition(&kube_nodes, "node", "BackupLate", NULL));
    assert_false(backup_concerns(&options, n.api.dir));
}

/* ---- pruning, and who may write ---- */

static void restart_keeping(int64_t keep_us)
{
    stop_backup();
    options.keep_us = keep_us;
    start_backup();
}

static void test_copies_stay_for_backup_keep_and_the_newest_two_always(void **state)
{
    static const struct target_fault faults[] = {
        {"remove", "node/runs/*"}, {"list", "node/changes/"}, {"remove", "node/points/*"}};
    (void)state;
    start_with_volume();
    int64_t first_us = clock_wall_us();
    change_all("second");
    ok(back_up());
    restart_keeping(options.keep_us);
    change_all("third");
    int64_t third_us = back_up_and_mark();
    assert_all(first_us, "first");

    restart_keeping(0);
    change_all("fourth");
    for (size_t i = 0; i < COUNT(faults); i++) {
        target_fault = &faults[i];
        refused(back_up(), TARGET_FAILURE);
    }
    target_fault = NULL;
    ok(back_up());
    assert_copy("pv-db", first_us, NULL);
    assert_all(third_us, "third");
    assert_all(LATEST, "fourth");
    assert_int_equal(count_files("target/node/runs/*"), 2);
}

static void test_the_backup_of_another_cluster_is_neither_written_nor_pruned(void **state)
{
    (void)state;
    ok(repository_claim(&vault, "another", &error));
    for (int64_t time_us = 1; time_us < 500; time_us += 100)
        ok(repository_put(&vault, repository_numbered(POINTS, time_us).text, "{}", 2, &error));
    options.keep_us = 1;
    add_volume("db", "node", "first");
    start_backup();
    refused(back_up(), "belongs to another cluster");
    stop_backup();
    assert_int_equal(count_files(POINT_FILES), 5);
    assert_int_equal(count_files("target/node/*"), 2);

    options.key_bytes[0] ^= 1;
    start_backup();
    refused(back_up(), "another backup-key");
    stop_backup();
    assert_int_equal(count_files("target/node/*"), 2);
}

/* The generations of the keys that a compromise has asked for, and that the node has. A real rotation needs
 * a restart of the whole node. */
static _Atomic uint32_t declared, installed;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
typeof(rotation_compromised) __wrap_rotation_compromised;
typeof(pki_compromised_generation) __wrap_pki_compromised_generation;

uint32_t __wrap_rotation_compromised(const struct state_store_ops *ops, struct state_snapshot *snapshot,
                                     const uint8_t chain_id[TX_ID_SIZE])
{
    (void)ops, (void)snapshot, (void)chain_id;
    return declared;
}

uint32_t __wrap_pki_compromised_generation(const struct pki *pki)
{
    (void)pki;
    return installed;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void test_after_a_compromise_only_a_new_key_is_accepted(void **state)
{
    (void)state;
    start_with_volume();
    declared = 1;
    change_all("after the theft");
    refused(back_up(), "compromised");
    installed = 1;
    refused(back_up(), "compromised");
    declared = 0; /* as on a node that has joined later */
    refused(back_up(), "compromised");
    assert_true(is_late());
    stop_backup();
    assert_all(LATEST, "first");

    remove_files("target/node");
    assert_false(backup_key_make(options.key_bytes, "elsewhere"));
    assert_int_equal(backup_key_check(&n.setup, &error), ERR_FORBIDDEN);
    assert_true(backup_key_make(options.key_bytes, n.api.dir));
    repository_close(&vault);
    repository_open(&vault, &options, "node", NULL);
    declared = 1;
    start_backup();
    ok(back_up());
    assert_all(LATEST, "after the theft");

    declared = 2;
    refused(back_up(), "compromised");
    declared = installed = 0;
}

/* ---- volumes and images ---- */

static void add_pod(const char *name, const char *claim, const char *env)
{
    if (!exists(&kube_serviceaccounts, "default"))
        create(&kube_serviceaccounts, jq("{'metadata':{'name':'default'}}"));
    create(&kube_pods, jq("{'metadata':{'name':'%s'},'spec':{'nodeName':'node','containers':[{'name':'c',"
                          "'image':'i','env':[%s]}],'volumes':[{'name':'v','persistentVolumeClaim':{"
                          "'claimName':'%s'}}]}}",
                          name, env, claim));
    patch(&kube_pods, name,
          jq("{'status':{'phase':'Running','containerStatuses':[{'name':'c','image':'i','imageID':'i',"
             "'ready':true,'restartCount':0,'containerID':'containerd://1','state':{'running':{}}}]}}"));
}

static void write_before_freeze(void)
{
    file_replace(DB_DIR "/rows", "frozen", 6, NULL);
}

static void write_after_thaw(void)
{
    file_replace(DB_DIR "/rows", "thawed", 6, NULL);
}

static void test_a_changed_volume_is_copied_while_its_pods_are_frozen(void **state)
{
    (void)state;
    add_pod("db", "db", "");
    add_pod("unrelated", "other", "");
    start_with_volume();
    ok(back_up());
    assert_int_equal(host.frozen_pods, 1);

    put_file(DB_DIR "/rows", "running");
    host.freeze_fails = true;
    refused(back_up(), "cannot freeze");
    assert_copy("pv-db", LATEST, "first");

    host.freeze_fails = false;
    host.on_freeze = write_before_freeze;
    host.on_thaw = write_after_thaw;
    ok(back_up());
    assert_copy("pv-db", LATEST, "frozen");
}

static void test_a_backup_command_replaces_the_freeze_unless_it_fails(void **state)
{
    (void)state;
    add_pod("db", "db", "{'name':'KATENA_BACKUP_COMMAND','value':'dump'}");
    start_with_volume();
    assert_copy("pv-db", LATEST, "first");
    assert_file("unpacked/command", "dump");
    assert_int_equal(host.frozen_pods, 0);

    host.exit_code = 3;
    put_file(DB_DIR "/rows", "second");
    refused(back_up(), "exited with status 3");
    assert_int_equal(host.frozen_pods, 1);
    assert_copy("pv-db", LATEST, "second");
}

static void test_an_image_is_exported_once_and_only_whole(void **state)
{
    (void)state;
    json_auto_t *point = NULL;
    host.has_image = host.export_fails = true;
    start_backup();
    refused(back_up(), "image " IMAGE ": ctr has failed");
    host.export_fails = false;
    host.disk_is_full = true;
    refused(back_up(), "too full");
    ok(point_load(&vault, LATEST, &point, &(int64_t){0}, &error));
    assert_int_equal(json_object_size(json_at(point, "images")), 0);

    host.disk_is_full = false;
    ok(back_up() ?: back_up());
    assert_int_equal(host.exports, 2);
    mem_auto char *archive = mem_printf("%s/.backup-image.tar", n.api.dir);
    assert_int_equal(count_files(archive), 0);
}

static void assert_gap(const char *claim, const char *reason)
{
    json_auto_t *object = get(&claims, claim);
    assert_string_equal(json_str_or_empty(kube_condition(object, "BackedUp"), "reason"), reason);
}

static void test_volumes_without_a_copy_fail_the_backup(void **state)
{
    (void)state;
    json_auto_t *gaps = json_array();
    add_node("shed", "");
    add_volume("elsewhere", "shed", "");
    add_volume("lost", "gone", "");
    add_volume("absent", "node", "");
    add_volume("db", "node", "first");
    remove_files("volumes/pv-absent*");
    start_backup();
    refused(backup_now(n.api.dir, NULL, NULL, gaps, &error), "no current copy of 3 volumes");
    assert_int_equal(json_array_size(gaps), 3);
    assert_gap("elsewhere", "NodeWithoutBackup");
    assert_gap("lost", "NoNode");
    assert_gap("absent", "NoCopy");
    assert_gap("db", "");
    assert_copy("pv-db", LATEST, "first");

    for (size_t i = 0; i < json_array_size(gaps); i++)
        patch(&volumes, json_str(json_array_get(gaps, i), "volume"),
              jq("{'metadata':{'annotations':{'katena.io/backup':'false'}}}"));
    ok(back_up());
    assert_gap("lost", "");
}

static bool has_copy_for(const char *claim)
{
    json_auto_t *point = NULL;
    point_load(&vault, LATEST, &point, &(int64_t){0}, &error);
    return !strcmp(json_str_or_empty(point, "volumes", "pv-clone", "claim"), claim);
}

/* After a first round, the next regular one is not due within the test's patience. */
static void test_a_claim_that_gets_data_starts_a_round(void **state)
{
    (void)state;
    start_with_volume();
    add_volume("clone", "node", "cloned");
    eventually(has_copy_for("shop/clone"));
    patch(&volumes, "pv-clone", jq("{'spec':{'claimRef':{'name':'swapped','uid':'another'}}}"));
    eventually(has_copy_for("shop/swapped"));
}

static void test_a_volume_that_has_disappeared_fails_the_backup(void **state)
{
    (void)state;
    start_with_volume();
    remove_files(DB_DIR);
    refused(back_up(), "shop/db keeps its last copy");
    assert_true(is_late());
    assert_copy("pv-db", LATEST, "first");
    patch(&volumes, "pv-db", jq("{'status':{'phase':'Released'}}"));
    ok(back_up());
}

static void test_a_shutdown_makes_a_final_copy(void **state)
{
    (void)state;
    options.keep_us = 0;
    start_with_volume();
    change_all("second");
    ok(back_up());
    change_all("last");
    backup_finish(n.backup, clock_mono_us() + PATIENCE_US);
    assert_int_equal(count_files(POINT_FILES), 3); /* it has no time for pruning */
    assert_all(LATEST, "last");
    refused(back_up(), "stopped before its backup was complete");
}

static void test_a_shutdown_does_not_wait_for_pruning(void **state)
{
    static const struct target_fault slow = {"remove", "node/chunks/*"};
    (void)state;
    json_auto_t *stored = json_object();
    pthread_t thread;
    int rc;
    options.keep_us = 0;
    start_with_volume();
    for (int64_t i = 0; i < 2 * PATIENCE_US / 1000000; i++)
        ok(chunks_put(&(struct chunks){.vault = &vault, .stored = stored}, &i, sizeof(i), &error));
    target_is_slow = true;
    target_fault = &slow;
    assert_int_equal(pthread_create(&thread, NULL, back_up_in_thread, &rc), 0);
    eventually(slow_calls);
    change_all("last");
    backup_finish(n.backup, clock_mono_us() + PATIENCE_US);
    target_fault = NULL;
    assert_all(LATEST, "last");
    pthread_join(thread, NULL);
    assert_int_not_equal(rc, 0);
    assert_false(is_late());
}

/* ---- the history ---- */

static bool add_change(void *text, const struct history_entry *entry)
{
    const struct state_object *old = &entry->replaced[0];
    json_auto_t *before = old->content ? json_parse_stored(old->content, old->content_len, NULL) : NULL;
    buf_printf(text, "%s %s %s (%s); ", entry->tx->user, entry->tx->verb, entry->tx->outputs[0].key.name,
               json_str_or_empty(before, "data", "tea"));
    return true;
}

/* Newest first. Only irreversible changes are copied, so they may take further rounds. */
static bool has_history(const char *expected)
{
    buf_auto struct buf cluster = BUF_INIT, text = BUF_INIT;
    ok(back_up() ?: repository_get(&vault, REPOSITORY_CLUSTER, &cluster, &error));
    for (int64_t until_us = LATEST; until_us > 0;) {
        buf_auto struct buf file = BUF_INIT;
        json_auto_t *answer = NULL, *question = jq("{'action':'changes','cluster':'%s','until':%jd}",
                                                   buf_str(&cluster), (intmax_t)until_us);
        ok(catalog_answer(&(struct catalog){&vault, n.api.server}, question, &answer, &error));
        assert_true(base64_decode(&file, json_str_or_empty(answer, "file")));
        ok(changes_visit(&file, add_change, &text, &error));
        until_us = json_int_or(0, answer, "time") - 1;
    }
    return !strcmp(buf_str(&text), expected);
}

static void test_the_history_has_each_change_of_a_user_once_and_no_secret(void **state)
{
#define EARLIER "anna patch prices (); anna create prices (); "
    static const struct target_fault full = {"put", "node/changes/*"};
    (void)state;
    n.writer = n.person;
    set_price("1");
    target_fault = &full;
    start_backup();
    eventually(back_up());
    assert_contains(error.message, TARGET_FAILURE);
    target_fault = NULL;
    eventually(has_history(EARLIER));
    stop_backup();
    set_price("2");
    create(&secrets, jq("{'metadata':{'name':'db'},'stringData':{'tea':'secret'}}"));
    destroy(&secrets, "db");
    start_backup();
    eventually(has_history("anna delete db (); anna create db (); anna patch prices (1); " EARLIER));

    json_auto_t *answer = NULL, *question = jq("{'action':'changes','cluster':'another'}");
    ok(catalog_answer(&(struct catalog){.vault = &vault}, question, &answer, &error));
    assert_null(json_at(answer, "file"));
}

static const struct CMUnitTest tests[] = {
    NODE_TEST(test_each_backed_up_state_is_durable_and_can_be_read),
    NODE_TEST(test_a_failing_target_is_reported_and_loses_no_change),
    NODE_TEST(test_an_incomplete_first_copy_of_the_objects_does_not_count),
    NODE_TEST(test_another_disk_gets_a_complete_backup),
    NODE_TEST(test_a_restored_node_makes_its_data_the_newest_copy),
    NODE_TEST(test_damage_is_repaired_or_reported),
    NODE_TEST(test_copies_stay_for_backup_keep_and_the_newest_two_always),
    NODE_TEST(test_the_backup_of_another_cluster_is_neither_written_nor_pruned),
    NODE_TEST(test_after_a_compromise_only_a_new_key_is_accepted),
    NODE_TEST(test_a_changed_volume_is_copied_while_its_pods_are_frozen),
    NODE_TEST(test_a_backup_command_replaces_the_freeze_unless_it_fails),
    NODE_TEST(test_an_image_is_exported_once_and_only_whole),
    NODE_TEST(test_volumes_without_a_copy_fail_the_backup),
    NODE_TEST(test_a_volume_that_has_disappeared_fails_the_backup),
    NODE_TEST(test_a_claim_that_gets_data_starts_a_round),
    NODE_TEST(test_a_shutdown_makes_a_final_copy),
    NODE_TEST(test_a_shutdown_does_not_wait_for_pruning),
    NODE_TEST(test_the_history_has_each_change_of_a_user_once_and_no_secret),
};
NODE_MAIN(tests)
