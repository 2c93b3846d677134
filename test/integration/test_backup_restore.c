/* `katena restore` of a whole node, from the backup that a running server has made. The node's volumes are in
 * "volumes", and it is restored into the data directory "new". */
#include "backup_node.h"

#include "backup/restore.h"
#include "base/architecture.h"
#include "base/rand.h"
#include "object/storage_rebind.h"
#include "object/storage_trash.h"
#include "volume/local/unrestored.h"

#include <fcntl.h>
#include <sched.h>
#include <sys/file.h>
#include <sys/mount.h>

#define LATEST RESTORED_NEWEST
#define MARKER "new/restoring.json"

static char data_dir[128], printed[2000];

struct command {
    int64_t at_us;
    const char *node; /* NULL: "node" */
    bool data_only, any_moment;
};

static int restore_with(struct command command)
{
    struct repository source = vault;
    uint8_t chain_id[HASH_SIZE];
    source.node = command.node ?: "node";
    struct restore r = {.vault = &source,
                        .data_dir = data_dir,
                        .at_us = command.at_us,
                        .joins = command.data_only,
                        .any_moment = command.any_moment,
                        .report = fmemopen(printed, sizeof(printed), "w")};
    *printed = '\0';
    int rc = restore_data(&r, &error);
    if (!rc && !r.joins)
        rc = restore_cluster(&r, chain_id, &error);
    rc = rc ?: restore_finish(&r, &error) ?: restore_check_complete(&r, &error);
    restore_free(&r);
    fclose(r.report);
    return rc;
}

static int restore(int64_t at_us)
{
    return restore_with((struct command){.at_us = at_us});
}

static int restore_data_only(int64_t at_us)
{
    return restore_with((struct command){at_us, .data_only = true});
}

static void put_in_data_dir(const char *name, const char *text)
{
    mem_auto char *path = mem_printf("%s/%s", n.api.dir, name);
    put_file(path, text);
}

static void lose_disk(void)
{
    remove_files("volumes/*");
    remove_files("new");
}

/* Two states are backed up, and the node is lost. */
static int64_t first_us;

static int set_up(void **state)
{
    int rc = backup_node_open(state);
    snprintf(data_dir, sizeof(data_dir), "%s/new", scratch.path);
    host.has_image = true;
    patch(&kube_nodes, "node", jq("{'status':{'nodeInfo':{'architecture':'" ARCHITECTURE "'}}}"));
    add_volume("db", "node", "first");
    set_price("first");
    put_in_data_dir("manifests/shop.yaml", "manifest");
    put_in_data_dir("image-pulls.json", "pulls");
    put_in_data_dir("node.json", "{\"chain\":\"aa\"}");
    start_backup();
    first_us = back_up_and_mark();
    put_file(DB_DIR "/rows", "second");
    set_price("second");
    return rc;
}

static void back_up_and_lose_node(void)
{
    ok(back_up());
    stop_backup();
    lose_disk();
}

static json_t *read_restored(const char *resource, const char *name)
{
    struct api_fixture restored = {0};
    snprintf(restored.dir, sizeof(restored.dir), "%.60s", data_dir);
    api_fixture_start(&restored);
    json_t *object = api_ok(&restored, 200, API_GET, resource, "shop", name, NULL);
    assert_memory_equal(pki_seal_key(restored.pki), pki_seal_key(n.api.pki), PKI_SEAL_KEY_SIZE);
    api_fixture_stop(&restored);
    return object;
}

static void test_a_lost_node_comes_back_with_objects_keys_and_data(void **state)
{
    (void)state;
    mem_auto char *table = mem_printf("%300000s", "large files are stored apart");
    put_file(DB_DIR "/table", table);
    create(&secrets, jq("{'metadata':{'name':'db'},'data':{'password':'dGVh'}}"));
    json_auto_t *original = get(&secrets, "db");
    back_up_and_lose_node();

    ok(restore(LATEST));
    ok(restore_check_finished(data_dir, &error));
    assert_contains(printed, "volume of shop/db: restored to ");
    assert_file(DB_DIR "/rows", "second");
    assert_file(DB_DIR "/table", table);
    assert_file("new/images/restored-*.tar", IMAGE);
    assert_file("new/image-pulls.json", "pulls");
    assert_file("new/manifests/shop.yaml", "manifest");
    json_auto_t *secret = read_restored("secrets", "db");
    assert_string_equal(json_str_or_empty(secret, "data", "password"), "dGVh");
    assert_string_equal(kube_uid(secret), kube_uid(original));
}

static void add_annotated_volume(const char *name, const char *annotation, const char *value)
{
    mem_auto char *volume = mem_printf("pv-%s", name);
    add_volume(name, "node", "never copied");
    patch(&volumes, volume, jq("{'metadata':{'annotations':{'%s':'%s'}}}", annotation, value));
}

/* The number of copies that `katena backup list` shows for a claim. */
static size_t count_copies(const char *claim)
{
    json_auto_t *answer = NULL,
                *question = jq("{'action':'list','namespace':'shop','kind':'pvc','name':'%s'}", claim);
    ok(catalog_answer(&(struct catalog){.vault = &vault}, question, &answer, &error));
    return json_array_size(json_at(answer, "copies"));
}

static void test_copies_follow_the_data_through_conversions_and_the_trash(void **state)
{
    (void)state;
    add_volume("trashed", "node", "deleted");
    ok(back_up());
    destroy(&volumes, "pv-trashed");
    ok(back_up());
    stop_backup();
    destroy_all(&volumes);
    destroy_all(&claims);
    add_annotated_volume("converted", REBIND_CONVERTED_FROM, "pv-between,pv-db");
    add_annotated_volume("trashed", TRASH_RESTORED_FROM, "uid");
    add_annotated_volume("foreign", REBIND_CONVERTED_FROM, "pv-db");
    patch(&volumes, "pv-foreign", jq("{'spec':{'claimRef':{'namespace':'other'}}}"));
    add_volume("namesake", "node", "never copied");
    add_claim("db", "pv-namesake");
    patch(&volumes, "pv-namesake", jq("{'spec':{'claimRef':{'name':'db','uid':null}}}"));
    lose_disk();
    start_backup();
    refused(back_up(), "no current copy of 4 volumes");
    stop_backup();

    assert_int_equal(count_copies("converted"), 2);
    assert_int_equal(count_copies("trashed"), 1);
    assert_int_equal(count_copies("db"), 0);
    ok(restore(LATEST));
    assert_file("volumes/pv-converted_*/rows", "second");
    assert_file("volumes/pv-trashed_*/rows", "deleted");
    assert_int_equal(count_files("volumes/*/rows"), 2);
}

static void test_an_earlier_time_has_the_objects_and_the_copy_of_then(void **state)
{
    (void)state;
    add_volume("later", "node", "later");
    back_up_and_lose_node();
    refused(restore(1), "the oldest restore point");
    refused(restore_with((struct command){.at_us = LATEST, .node = "shed"}), "there is no backup of shed");
    assert_int_equal(count_files("new"), 0);

    ok(restore(first_us));
    assert_file("volumes/*/rows", "first");
    json_auto_t *prices = read_restored("configmaps", "prices");
    assert_string_equal(json_str_or_empty(prices, "data", "tea"), "first");
}

static void test_volumes_without_a_copy_are_empty_or_left_alone(void **state)
{
    (void)state;
    add_volume("cache", "node", "excluded");
    patch(&volumes, "pv-cache", jq("{'metadata':{'annotations':{'katena.io/backup':'false'}}}"));
    put_file("host/file", "of the host");
    create(&volumes, jq("{'metadata':{'name':'host'},'spec':{'hostPath':{'path':'%s/host'},"
                        "'capacity':{'storage':'1Mi'},'accessModes':['ReadWriteOnce']}}",
                        scratch.path));
    back_up_and_lose_node();
    ok(restore_data_only(LATEST));
    assert_contains(printed, "volume of shop/cache: EMPTY");
    assert_int_equal(count_files("volumes/pv-cache_shop_cache"), 1);
    assert_file("host/*", "of the host");
}

static void test_nothing_is_overwritten(void **state)
{
    static const char *const taken[] = {(DB_DIR "/rows"), DB_DIR,          "new/pki/ca.key",
                                        "new/chain/log",  "new/node.json", "new/manifests/own.yaml"};
    (void)state;
    back_up_and_lose_node();
    for (size_t i = 0; i < COUNT(taken); i++) {
        put_file(taken[i], "mine");
        refused(restore(LATEST), "a restore overwrites nothing");
        assert_file(taken[i], "mine");
        assert_int_equal(count_files(MARKER), 0);
        lose_disk();
    }

    put_file("new/image-pulls.json", "mine");
    put_file(DB_DIR "/lost+found/1", "mine");
    int lock = open("new", O_RDONLY | O_CLOEXEC);
    assert_int_equal(flock(lock, LOCK_EX), 0);
    refused(restore(LATEST), "another katena process");
    close(lock);
    ok(restore_data_only(LATEST));
    assert_file("new/image-pulls.json", "mine");
    assert_file(DB_DIR "/lost+found/1", "mine");
    assert_int_equal(count_files("new/pki") + count_files("new/chain"), 0);
    refused(restore_data_only(LATEST), "a restore overwrites nothing");
}

static void assert_left_out(int rc, const char *dir, const char *claim)
{
    mem_auto char *line = mem_printf("volume of %s: NOT RESTORED", claim);
    refused(rc, claim);
    assert_contains(printed, line);
    assert_int_equal(count_files(dir), 0);
    refused(unrestored_check(dir, &error), "has left out");
    ok(restore_check_finished(data_dir, &error));
}

/* ---- interruptions ---- */

static bool has_failed_check;

/* A power failure may come at any sync, and may leave any change that is not synced. */
static void check_marker(void)
{
    buf_auto struct buf text = BUF_INIT;
    const char *path;
    json_t *stream;
    if (file_read(&text, MARKER, NULL)) { /* a node would start */
        has_failed_check |= count_files(DB_DIR "/rows") && !(is_durable("volumes") && is_durable("new"));
        return;
    }
    json_auto_t *paths = json_parse(text.data, text.len, NULL);
    json_object_foreach(paths, path, stream) /* a repeated restore would skip these */
        has_failed_check |= json_is_string(stream) && !is_durable(path);
    has_failed_check |= count_files(DB_DIR "/rows") && !has_durable_entry("new", "restoring.json");
}

static void test_a_restore_is_finished_only_when_all_is_durable(void **state)
{
    (void)state;
    back_up_and_lose_node();
    sync_watch(".");
    syncs.before = check_marker;
    has_failed_check = false;
    ok(restore(LATEST));
    assert_false(has_failed_check);
    assert_true(is_durable("new") && is_durable("volumes"));
    assert_false(has_durable_entry("new", "restoring.json"));
}

static void test_a_failed_sync_fails_the_restore_and_a_repetition_finishes_it(void **state)
{
    (void)state;
    back_up_and_lose_node();
    for (int nth = 1;; nth++) {
        lose_disk();
        sync_watch(".");
        sync_fail(NULL, nth);
        int rc = restore_data_only(LATEST);
        if (!sync_has_failed()) {
            ok(rc);
            break;
        }
        sync_watch(NULL);
        if (strstr(printed, "NOT RESTORED")) {
            assert_contains(printed, strerror(EIO));
            assert_left_out(rc, DB_DIR, "shop/db");
            continue;
        }
        refused(rc, strerror(EIO));
        if (count_files(MARKER) || !count_files(DB_DIR "/rows"))
            ok(restore_data_only(LATEST));
        assert_file(DB_DIR "/rows", "second");
        assert_file("new/images/restored-*.tar", IMAGE);
        assert_file("new/manifests/shop.yaml", "manifest");
    }
}

static void check_pulls(void)
{
    has_failed_check |= count_files(DB_DIR "/rows") && !is_durable("new/image-pulls.json");
}

/* A repeated restore keeps the file that it finds, and without its records private images would be public. */
static void test_the_records_of_image_pulls_are_durable_at_once(void **state)
{
    (void)state;
    back_up_and_lose_node();
    sync_watch(".");
    sync_fail("syncfs", 2);
    syncs.before = check_pulls;
    has_failed_check = false;
    refused(restore(LATEST), "shop/db");
    assert_false(has_failed_check);
}

/* It stops after the volume and the image. */
static void interrupt_restore(int64_t at_us)
{
    sync_watch(".");
    sync_fail("syncfs", 3);
    refused(restore(at_us), "manifests");
    sync_watch(NULL);
    refused(restore_check_finished(data_dir, &error), "is not finished");
}

static void test_a_repeated_restore_fetches_only_what_is_missing(void **state)
{
    (void)state;
    back_up_and_lose_node();
    interrupt_restore(LATEST);
    remove_files(DB_DIR "/rows");
    interrupt_restore(LATEST);
    assert_file(DB_DIR "/rows", "second");

    put_file(DB_DIR "/rows", "not fetched again");
    ok(restore(LATEST));
    assert_file("volumes/*/rows", "not fetched again");
}

static void test_what_an_earlier_attempt_has_left_is_moved_aside_first(void **state)
{
    (void)state;
    back_up_and_lose_node();
    interrupt_restore(LATEST);
    put_file(DB_DIR "/original", "put back by hand");

    sync_watch(".");
    sync_fail("fsync", 1);
    refused(restore(first_us), "restoring.json");
    assert_file(DB_DIR "/original", "put back by hand");
    sync_fail("syncfs", 1);
    refused(restore(first_us), strerror(EIO));
    assert_int_equal(count_files(DB_DIR "/*"), 0);
    assert_true(is_durable(MARKER));
    assert_contains(printed, "the previous contents of");
    ok(restore(first_us));
    assert_file(DB_DIR "/*", "first");
    assert_file(DB_DIR ".before-restore-*/rows", "second");
    assert_file(DB_DIR ".before-restore-*/original", "put back by hand");
    assert_file("new/manifests.before-restore-*/shop.yaml", "manifest");
}

static void remove_stream(const char *stream)
{
    mem_auto char *pattern = mem_printf("target/node/chunks/?/%.40s", stream);
    remove_files(pattern);
}

static void test_a_lost_image_is_skipped_and_a_lost_volume_is_left_out(void **state)
{
    (void)state;
    json_auto_t *point = NULL;
    back_up_and_lose_node();
    ok(point_load(&vault, LATEST, &point, &(int64_t){0}, &error));
    remove_stream(json_str(point, "images", "sha256:1", "file"));
    ok(restore_data_only(LATEST));
    assert_contains(printed, "image " IMAGE ": SKIPPED");
    assert_contains(printed, "is missing");
    assert_int_equal(count_files("new/images/*"), 0);

    lose_disk();
    remove_stream(json_str(point, "volumes", "pv-db", "pack"));
    assert_left_out(restore(LATEST), DB_DIR, "shop/db");
    assert_file("new/manifests/shop.yaml", "manifest");
    json_decref(read_restored("configmaps", "prices"));
}

static void put_noise(const char *path, size_t len)
{
    mem_auto char *noise = mem_alloc(len);
    rand_bytes(noise, len);
    ok(file_replace(path, noise, len, &error));
}

/* The archive fits only by itself, and would come first by its name. */
static void test_a_volume_that_does_not_fit_is_left_out_and_the_others_come_back(void **state)
{
    (void)state;
    add_volume("archive", "node", "large");
    add_volume("logs", "node", "small");
    put_noise("volumes/pv-archive_shop_archive/table", 3500 << 10);
    put_noise(DB_DIR "/table", 1 << 20);
    back_up_and_lose_node();
    if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) ||
        mount("tmpfs", "volumes", "tmpfs", 0, "size=4m"))
        skip();
    assert_left_out(restore(LATEST), "volumes/pv-archive_shop_archive", "shop/archive");
    assert_contains(printed, strerror(ENOSPC));
    assert_file(DB_DIR "/rows", "second");
    assert_file("volumes/pv-logs_shop_logs/rows", "small");
    json_decref(read_restored("configmaps", "prices"));
    assert_int_equal(umount("volumes"), 0);
}

static void test_an_image_that_does_not_fit_is_skipped(void **state)
{
    (void)state;
    back_up_and_lose_node();
    assert_int_equal(mkdir("new", 0700) || mkdir("new/images", 0700), 0);
    if (unshare(CLONE_NEWNS) || mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) ||
        mount("tmpfs", "new/images", "tmpfs", 0, "nr_blocks=1"))
        skip();
    put_file("new/images/filler", "takes the block");
    ok(restore(LATEST));
    assert_contains(printed, "image " IMAGE ": SKIPPED");
    assert_int_equal(count_files("new/images/*.tar"), 0);
    assert_file(DB_DIR "/rows", "second");
    assert_int_equal(umount("new/images"), 0);
}

/* The directory of a static volume stays, and so does one that somebody creates. */
static void test_the_copy_of_a_volume_that_was_left_out_is_not_replaced(void **state)
{
    (void)state;
    add_volume("logs", "node", "early");
    ok(back_up());
    remove_files(DB_DIR "/rows");
    ok(unrestored_mark(DB_DIR "/", "it is damaged", &error));
    put_file("volumes/pv-logs_shop_logs/rows", "late");
    back_up();
    assert_copy("pv-db", LATEST, "second");
    assert_copy("pv-logs", LATEST, "late");
}

static void test_a_backup_cannot_write_files_outside_of_pki(void **state)
{
    static const char *const names[] = {"pki/../escaped", "escaped"};
    (void)state;
    numbers_auto struct numbers runs = {0};
    back_up_and_lose_node();
    ok(repository_numbers(&vault, RUN_HEADS, &runs, &error));
    for (size_t i = 0; i < COUNT(names); i++) {
        json_auto_t *head = NULL;
        ok(run_head_at(&vault, LATEST, &head, &error));
        json_object_set_new(head, "files", jq("{'%s':'dGVh'}", names[i]));
        ok(repository_put_json(&vault, repository_numbered(RUN_HEADS, runs.at[0]).text, head, &error));
        refused(restore(LATEST), "unexpected file");
        assert_int_equal(count_files("new/escaped"), 0);
    }
}

/* ---- several nodes ---- */

#define SHED_DIR "volumes/pv-logs_shop_logs"
#define KEPT_DIR "volumes/pv-kept_shop_kept"

/* A second server backs up the same cluster. Returns a time between its two copies. */
static int64_t back_up_shed(void)
{
    stop_backup();
    patch(&volumes, "pv-db", jq("{'metadata':{'annotations':{'katena.io/backup':'false'}}}"));
    add_node("shed", "");
    add_volume("logs", "shed", "early");
    add_volume("kept", "shed", "replica");
    patch(&volumes, "pv-kept", jq("{'metadata':{'annotations':{'" STORAGE_MADE_BY "':'" STORAGE_KEPT "'}}}"));
    n.setup.node_name = "shed";
    start_backup();
    int64_t early_us = back_up_and_mark();
    put_file(SHED_DIR "/rows", "late");
    back_up_and_lose_node();
    return early_us;
}

static int restore_shed(int64_t at_us, bool any_moment)
{
    return restore_with((struct command){at_us, "shed", .data_only = true, .any_moment = any_moment});
}

static void test_other_nodes_are_restored_to_the_time_of_the_cluster(void **state)
{
    (void)state;
    int64_t early_us = back_up_shed();
    ok(restore(early_us));
    assert_int_equal(count_files(SHED_DIR), 0);
    lose_disk();

    refused(restore_shed(clock_wall_us(), false), "--at");
    ok(restore_shed(LATEST, false));
    assert_contains(printed, "uses the same restore point");
    assert_file(SHED_DIR "/rows", "early");
    assert_file(KEPT_DIR "/rows", "replica");

    lose_disk();
    ok(restore_shed(LATEST, true));
    assert_file(SHED_DIR "/rows", "late");
}

static void test_a_restored_cluster_has_no_replicas_to_wait_for(void **state)
{
    (void)state;
    back_up_shed();
    ok(restore(LATEST));
    lose_disk();
    ok(restore_shed(LATEST, false));
    assert_file(KEPT_DIR "/rows", "replica");
    lose_disk();
    ok(restore_with((struct command){.at_us = LATEST, .node = "shed"}));
    assert_file(KEPT_DIR "/rows", "replica");
}

static void test_a_node_that_rejoins_does_not_replace_newer_replicas(void **state)
{
    (void)state;
    int64_t early_us = back_up_shed();
    ok(restore_shed(LATEST, false));
    assert_file(SHED_DIR "/rows", "late");
    assert_file("new/storage/from-backup/pv-kept/rows", "replica");
    assert_int_equal(count_files(KEPT_DIR), 0);

    /* Until it has joined, it can be restored to another time. */
    ok(restore_shed(early_us, false));
    assert_file(SHED_DIR "/rows", "early");
    assert_file(SHED_DIR ".before-restore-*/rows", "late");
    put_file("new/node.json", "{}");
    refused(restore_shed(LATEST, false), "a restore overwrites nothing");
    assert_file(SHED_DIR "/rows", "early");
}

#define RESTORE_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, backup_node_close)

static const struct CMUnitTest tests[] = {
    RESTORE_TEST(test_a_lost_node_comes_back_with_objects_keys_and_data),
    RESTORE_TEST(test_copies_follow_the_data_through_conversions_and_the_trash),
    RESTORE_TEST(test_an_earlier_time_has_the_objects_and_the_copy_of_then),
    RESTORE_TEST(test_volumes_without_a_copy_are_empty_or_left_alone),
    RESTORE_TEST(test_nothing_is_overwritten),
    RESTORE_TEST(test_a_restore_is_finished_only_when_all_is_durable),
    RESTORE_TEST(test_a_failed_sync_fails_the_restore_and_a_repetition_finishes_it),
    RESTORE_TEST(test_the_records_of_image_pulls_are_durable_at_once),
    RESTORE_TEST(test_a_repeated_restore_fetches_only_what_is_missing),
    RESTORE_TEST(test_what_an_earlier_attempt_has_left_is_moved_aside_first),
    RESTORE_TEST(test_a_lost_image_is_skipped_and_a_lost_volume_is_left_out),
    RESTORE_TEST(test_a_volume_that_does_not_fit_is_left_out_and_the_others_come_back),
    RESTORE_TEST(test_an_image_that_does_not_fit_is_skipped),
    RESTORE_TEST(test_the_copy_of_a_volume_that_was_left_out_is_not_replaced),
    RESTORE_TEST(test_a_backup_cannot_write_files_outside_of_pki),
    RESTORE_TEST(test_other_nodes_are_restored_to_the_time_of_the_cluster),
    RESTORE_TEST(test_a_restored_cluster_has_no_replicas_to_wait_for),
    RESTORE_TEST(test_a_node_that_rejoins_does_not_replace_newer_replicas),
};
NODE_MAIN(tests)
