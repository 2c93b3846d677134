/* The volume trash with the API, the binder and the provisioner: deleting, restoring, and crashes in between.
 */
#include "controllers_fixture.h"

#include "base/file.h"
#include "cluster/volume_trash.h"
#include "object/storage.h"
#include "pack/disk_reclaim.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/local_volumes.h"
#include "volume/local/size_limit.h"
#include "volume/trash/trash.h"
#include "volume/trash/trash_store.h"
#include "volume/volume.h"

#include <errno.h>

static const struct client_resource claims = {"", "v1", "persistentvolumeclaims"};
static const struct client_resource volumes = {"", "v1", "persistentvolumes"};
static const struct client_resource classes = {"storage.k8s.io", "v1", "storageclasses"};

#define SPEC "'accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'1Gi'}}"

static struct trash *trash;
static struct local_volumes *provisioner;
static char *records;
static struct err error;

static void start_node(void)
{
    trash =
        trash_start(&(struct trash_options){c.client, c.client, c.api.server->neighbours, c.api.dir, "node"});
    provisioner = local_volumes_start(&(struct local_volumes_options){
        .client = c.client, .data_dir = c.api.dir, .node_name = "node", .trash = trash});
}

static void stop_node(void)
{
    local_volumes_stop(provisioner);
    trash_stop(trash);
    provisioner = NULL;
    trash = NULL;
}

static int set_up(void **state)
{
    cluster_open(state);
    records = mem_printf("%s/volume-trash", c.api.dir);
    start_node();
    return 0;
}

static int tear_down(void **state)
{
    stop_node();
    free(records);
    return cluster_close(state);
}

static bool is_bound(const char *name)
{
    json_auto_t *claim = get(&claims, "default", name);
    return !strcmp(json_str_or_empty(claim, "status", "phase"), "Bound");
}

static json_t *volume_of(const char *name)
{
    eventually(is_bound(name));
    json_auto_t *claim = get(&claims, "default", name);
    return get(&volumes, NULL, json_str(claim, "spec", "volumeName"));
}

static const char *claim_name(const json_t *volume)
{
    return json_str(volume, "spec", "claimRef", "name");
}

/* Its file "rows" has the volume's name. */
static json_t *provision(const char *name, const char *class)
{
    create(&claims, "default",
           jq("{'metadata':{'name':'%s','annotations':{'" STORAGE_SELECTED_NODE "':'node'}},"
              "'spec':{'storageClassName':'%s'," SPEC "}}",
              name, class));
    json_t *volume = volume_of(name);
    mem_auto char *rows = mem_printf("%s/rows", local_volume_path(volume));
    assert_int_equal(file_replace(rows, kube_name(volume), strlen(kube_name(volume)), &error), 0);
    return volume;
}

static void assert_rows(const char *dir, const json_t *volume)
{
    mem_auto char *rows = mem_printf("%s/rows", dir);
    buf_auto struct buf text = BUF_INIT;
    assert_int_equal(file_read(&text, rows, &error), 0);
    assert_string_equal(buf_str(&text), kube_name(volume));
}

static void delete_claim(const json_t *volume)
{
    delete (&claims, "default", claim_name(volume), NULL);
    eventually(!exists(&volumes, NULL, kube_name(volume)));
    assert_int_not_equal(access(local_volume_path(volume), F_OK), 0);
}

static json_t *claim_for(const json_t *volume, const char *name)
{
    if (!exists(&claims, "default", name))
        create(&claims, "default",
               jq("{'metadata':{'name':'%s'},'spec':{'volumeName':'%s'," SPEC "}}", name, kube_name(volume)));
    return get(&claims, "default", name);
}

static int check(const json_t *volume)
{
    return volume_trash_check(c.api.server, volume, &error);
}

static int restore_as(const json_t *volume, const char *name)
{
    json_auto_t *claim = claim_for(volume, name);
    return volume_trash_restore(c.api.server, volume, claim, &error);
}

static void assert_restores(const json_t *old)
{
    assert_int_equal(check(old), 0);
    assert_int_equal(restore_as(old, claim_name(old)), 0);
    json_auto_t *volume = volume_of(claim_name(old));
    assert_rows(local_volume_path(volume), old);
    assert_true(trash_store_has_data(volume));
}

static bool is_empty(void)
{
    mem_auto char *data = mem_printf("%s/storage/.trash", c.api.dir);
    return access(data, F_OK) != 0 && (rmdir(records) == 0 || errno == ENOENT);
}

static void create_class(const char *annotations, const char *parameters)
{
    create(&classes, NULL,
           jq("{'metadata':{'name':'own','annotations':{%s}},'parameters':{%s},"
              "'provisioner':'" STORAGE_LOCAL "','volumeBindingMode':'WaitForFirstConsumer'}",
              annotations, parameters));
}

static void set_retention(const char *value)
{
    patch(&kube_namespaces, NULL, NULL, "kube-system",
          jq("{'metadata':{'annotations':{'katena.io/trash-retention':%s}}}", value));
}

static void test_delete_and_restore(void **state)
{
    (void)state;
    json_auto_t *volume = provision("db", "local-path");
    assert_int_equal(check(volume), ERR_UNAVAILABLE);
    delete_claim(volume);
    stop_node();
    assert_int_equal(check(volume), ERR_UNAVAILABLE);
    start_node();
    assert_restores(volume);
    assert_restores(volume);
    assert_int_equal(restore_as(volume, "other"), ERR_CONFLICT);
    assert_true(is_empty());

    delete_claim(volume);
    assert_restores(volume); /* by its first uid */
    delete_claim(volume);
    json_decref(volume_trash_purge(c.api.server, NULL));
    assert_true(is_empty());
    assert_int_equal(check(volume), ERR_GONE);
    assert_int_equal(restore_as(volume, "db"), ERR_GONE);
    assert_int_equal(count(&volumes, NULL), 0);
}

static void assert_bypasses(json_t *volume)
{
    delete_claim(volume);
    assert_int_equal(check(volume), ERR_GONE);
    assert_true(is_empty());
    json_decref(volume);
}

static void test_deleting_at_once(void **state)
{
    (void)state;
    json_t *volume = provision("annotated", "local-path");
    patch(&claims, NULL, "default", "annotated",
          jq("{'metadata':{'annotations':{'katena.io/trash':'false'}}}"));
    assert_bypasses(volume);

    volume = provision("class-annotated-later", "kept");
    patch(&classes, NULL, NULL, "kept", jq("{'metadata':{'annotations':{'katena.io/trash':'false'}}}"));
    assert_bypasses(volume);

    create_class("'katena.io/trash':'false'", "");
    volume = provision("class-deleted-first", "own");
    delete (&classes, NULL, "own", NULL);
    assert_bypasses(volume);

    volume = provision("ephemeral", "local-path");
    create(&kube_pods, "default",
           jq("{'metadata':{'name':'p'},'spec':{'containers':[{'name':'c','image':'i'}]}}"));
    json_auto_t *pod = get(&kube_pods, "default", "p");
    patch(&claims, NULL, "default", "ephemeral",
          json_pack("{s{s[o]}}", "metadata", "ownerReferences", kube_controller_ref("v1", "Pod", pod)));
    assert_bypasses(volume);

    set_retention("null");
    assert_bypasses(provision("earlier-cluster", "local-path"));
}

static void test_expiry(void **state)
{
    (void)state;
    json_auto_t *stays = provision("stays", "local-path"), *expires = provision("expires", "local-path");
    delete_claim(stays);
    set_retention("'200ms'");
    delete_claim(expires);
    eventually(has_event("VolumePurged", "has expired"));
    assert_int_equal(check(expires), ERR_GONE);
    assert_restores(stays);
}

static void test_node_path_and_path_pattern(void **state)
{
    (void)state;
    mem_auto char *parameters = mem_printf("'nodePath':'%s/disk','pathPattern':'shop/db'", c.api.dir);
    mem_auto char *link = mem_printf("%s/disk/shop/db", c.api.dir);
    create_class("", parameters);
    json_auto_t *first = provision("first", "own");
    delete_claim(first);
    assert_int_not_equal(lstat(link, &(struct stat){0}), 0);
    assert_restores(first);
    assert_rows(link, first);

    delete_claim(first);
    json_auto_t *second = provision("second", "own");
    assert_restores(first);
    assert_rows(link, second);
    eventually(has_event("PathTaken", "shop/db"));
}

static uint64_t lacks_while_present(const struct disk_demand *demand)
{
    return access(demand->arg, F_OK) == 0;
}

static void test_the_order_survives_a_restart(void **state)
{
    (void)state;
    json_auto_t *all = json_array();
    for (char name[] = "a"; *name <= 'e'; ++*name) {
        json_t *volume = provision(name, "local-path");
        json_array_append_new(all, volume);
        delete_claim(volume);
    }
    json_auto_t *listed = volume_trash_list(c.api.server, NULL);
    const char *third = json_str(json_array_get(json_at(listed, "items"), 2), "path");
    stop_node();
    start_node();
    assert_int_equal(disk_reclaim(&(struct disk_demand){"/proc", lacks_while_present, third}), 1);
    mem_auto char *file = mem_printf("%s/growing", c.api.dir);
    assert_int_equal(file_replace(file, "", 0, &error), 0);
    assert_int_equal(disk_reclaim(&(struct disk_demand){file, lacks_while_present, third}), 0);
    for (size_t i = 0; i < json_array_size(all); i++)
        assert_int_equal(check(json_array_get(all, i)), i <= 2 ? ERR_GONE : 0);
}

/* ---- crashes ---- */

/* The store syncs after each step, and returns at the first failure. So a failed sync leaves what a crash
 * there would. */
static _Thread_local int syncs_until_crash;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
int __real_fsync(int fd);
int __wrap_fsync(int fd);
int __wrap_fsync(int fd)
{
    if (!syncs_until_crash || --syncs_until_crash)
        return __real_fsync(fd);
    errno = EIO;
    return -1;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

/* With a second part to move, as a volume in an image has. */
static json_t *provision_in_two_parts(int number)
{
    mem_auto char *name = mem_printf("db-%d", number);
    json_auto_t *plain = provision(name, "local-path");
    patch(&volumes, NULL, NULL, kube_name(plain),
          jq("{'metadata':{'annotations':{'" STORAGE_LIMITED_BY "':'image'}}}"));
    json_t *volume = volume_of(name);
    mem_auto char *image = size_limit_image_file(volume);
    assert_int_equal(file_replace(image, "", 0, &error), 0);
    return volume;
}

/* Returns whether it came to the crash. */
static bool crash_in(int (*operation)(const char *, struct trash_entry *, struct err *),
                     struct trash_entry *entry, int step)
{
    syncs_until_crash = step;
    bool crashed = operation(records, entry, &error) != 0;
    assert_int_equal(crashed, !syncs_until_crash);
    assert_true(crashed || step > 1);
    syncs_until_crash = 0;
    return crashed;
}

static void test_a_crash_while_moving_to_the_trash(void **state)
{
    (void)state;
    for (int step = 1, crashed = true; crashed; step++) {
        json_auto_t *volume = provision_in_two_parts(step), *record = trash_volume_record(volume);
        stop_node();
        struct trash_entry entry = {.id = "0123456789", .volume = record, .retention_us = INT64_MAX};
        crashed = crash_in(trash_store_add, &entry, step);
        start_node();
        eventually(trash_store_has_data(volume) && is_empty()); /* nobody has deleted the volume */
        assert_rows(local_volume_path(volume), volume);
        delete_claim(volume);
        assert_restores(volume);
        assert_true(is_empty());
    }
}

static struct trash_entry *stop_with_entry(const json_t *volume)
{
    delete_claim(volume);
    stop_node();
    return trash_store_load(records);
}

static void test_a_crash_while_restoring(void **state)
{
    (void)state;
    for (int step = 1, crashed = true; crashed; step++) {
        json_auto_t *volume = provision_in_two_parts(step);
        struct trash_entry *entry = stop_with_entry(volume);
        crashed = crash_in(trash_store_take_out, entry, step);
        trash_entry_free(entry);
        start_node();
        assert_restores(volume);
        assert_true(is_empty());
    }
}

static void test_a_crash_after_the_volume_is_created(void **state)
{
    (void)state;
    json_auto_t *volume = provision("db", "local-path");
    struct trash_entry *entry = stop_with_entry(volume);
    json_auto_t *claim = claim_for(volume, "db");
    assert_int_equal(trash_store_take_out(records, entry, &error), 0);
    create(&volumes, NULL, trash_restored_volume(entry, claim));
    trash_entry_free(entry);
    start_node();
    json_decref(volume_trash_purge(c.api.server, NULL));
    assert_true(is_empty());
    assert_restores(volume);
}

static void test_a_crash_while_purging(void **state)
{
    (void)state;
    for (int step = 1, crashed = true; crashed; step++) {
        json_auto_t *volume = provision_in_two_parts(step);
        struct trash_entry *entry = stop_with_entry(volume);
        crashed = crash_in(trash_store_purge, entry, step);
        trash_entry_free(entry);
        start_node();
        assert_int_equal(check(volume), ERR_GONE);
        eventually(is_empty());
    }
}

static void test_a_volume_that_is_created_late_gets_its_data(void **state)
{
    (void)state;
    json_auto_t *volume = provision("db", "local-path");
    struct trash_entry *entry = stop_with_entry(volume);
    json_auto_t *claim = claim_for(volume, "db"), *late = trash_restored_volume(entry, claim);
    trash_entry_free(entry);
    start_node();
    create(&volumes, NULL, json_deep_copy(late));
    eventually(trash_store_has_data(late));
    assert_rows(local_volume_path(late), volume);
}

static void test_data_returns_only_to_a_volume_that_stays(void **state)
{
    (void)state;
    json_auto_t *volume = provision("db", "local-path"), *terminating = json_deep_copy(volume);
    json_set_str(json_at(terminating, "metadata"), "deletionTimestamp", "2026-01-01T00:00:00Z");
    delete_claim(volume);
    assert_int_equal(trash_return_data(trash, terminating, &error), 0);
    assert_false(trash_store_has_data(volume));
    assert_int_equal(trash_return_data(trash, volume, &error), 0);
    assert_rows(local_volume_path(volume), volume);
    assert_true(is_empty());
}

static void assert_purge_fails(const char *words)
{
    json_auto_t *answer = volume_trash_purge(c.api.server, NULL);
    const json_t *failure = json_array_get(json_at(answer, "failures"), 0);
    assert_non_null(strstr(json_str_or_empty(failure, "message"), words));
}

static void test_a_blocked_restore_keeps_its_data_and_fails_alone(void **state)
{
    (void)state;
    json_auto_t *volume = provision("db", "local-path"), *other = provision("other", "local-path");
    struct trash_entry *entry = stop_with_entry(volume);
    json_auto_t *claim = claim_for(volume, "db"), *late = trash_restored_volume(entry, claim);
    mem_auto char *obstacle = mem_printf("%s/obstacle", local_volume_path(late));
    assert_int_equal(mkdir(local_volume_path(late), 0700) || mkdir(obstacle, 0700), 0);
    assert_int_equal(trash_store_take_out(records, entry, &error), ERR_IO);
    trash_entry_free(entry);
    create(&volumes, NULL, json_deep_copy(late));
    start_node();
    assert_int_not_equal(restore_as(volume, "db"), 0);
    delete_claim(other);
    json_auto_t *listed = volume_trash_list(c.api.server, NULL);
    assert_int_equal(json_array_size(json_at(listed, "items")), 1);
    assert_restores(other);
    assert_purge_fails("is not finished");
    assert_int_equal(rmdir(obstacle), 0);
    assert_restores(volume);
}

/* What is left of the volume cannot be restored, but takes space. */
static void test_a_purge_fails_until_all_data_is_deleted(void **state)
{
    (void)state;
    json_auto_t *volume = provision_in_two_parts(1);
    struct trash_entry *entry = stop_with_entry(volume);
    json_auto_t *stored = trash_stored_volume(entry);
    mem_auto char *image = size_limit_image_file(stored);
    trash_entry_free(entry);
    assert_int_equal(unlink(image) || mkdir(image, 0700), 0);
    start_node();
    assert_purge_fails(strerror(EISDIR));
    json_auto_t *listed = volume_trash_list(c.api.server, NULL);
    assert_true(json_bool_at(json_array_get(json_at(listed, "items"), 0), "purging"));
    assert_int_equal(check(volume), ERR_GONE);
    assert_purge_fails(strerror(EISDIR));
    assert_int_equal(rmdir(image), 0);
    json_decref(volume_trash_purge(c.api.server, NULL));
    assert_true(is_empty());
}

static void test_an_unmounted_disk(void **state)
{
    (void)state;
    json_auto_t *volume = provision("db", "local-path");
    mem_auto char *disk = local_volume_parent(volume), *away = mem_printf("%s.away", disk);
    delete_claim(volume);
    assert_int_equal(rename(disk, away) || mkdir(disk, 0700), 0);
    disk_reclaim(&(struct disk_demand){disk, lacks_while_present, disk});
    assert_int_equal(check(volume), ERR_UNAVAILABLE);
    assert_int_equal(rename(away, disk), 0);
    assert_restores(volume);

    delete_claim(volume);
    assert_int_equal(rename(disk, away), 0);
    json_decref(volume_trash_purge(c.api.server, NULL));
    assert_int_equal(check(volume), ERR_GONE);
}

static int refuse(void *arg, const json_t *volume, struct err *err)
{
    (void)arg;
    return err_set(err, ERR_CONFLICT, "%s was retained", kube_name(volume));
}

static void test_a_volume_retained_while_it_is_measured_stays(void **state)
{
    (void)state;
    json_auto_t *volume = provision("db", "local-path");
    atomic_bool stop = false;
    const struct trash_caller caller = {&stop, refuse, NULL};
    assert_int_equal(trash_offer(trash, volume, &caller, &error), ERR_CONFLICT);
    assert_rows(local_volume_path(volume), volume);
}

static void test_a_retention_needs_a_unit(void **state)
{
    (void)state;
    json_auto_t *change = jq("{'metadata':{'annotations':{'katena.io/trash-retention':'7'}}}");
    assert_int_equal(client_patch(c.client, &kube_namespaces, NULL, NULL, "kube-system", CLIENT_PATCH_MERGE,
                                  change, NULL, &error),
                     ERR_INVALID);
    assert_non_null(strstr(error.message, "must have a unit"));
}

/* ---- a data directory that is also that of k3s ---- */

static void set_k3s_files(bool present)
{
    static const char *const names[] = {"server", "server/tls", "agent", "agent/containerd"};
    for (size_t i = 0; i < 4; i++) {
        mem_auto char *path = mem_printf("%s/%s", c.api.dir, names[present ? i : 3 - i]);
        assert_int_equal(present ? mkdir(path, 0700) : rmdir(path), 0);
    }
}

/* As `katena import` of 0.11.0 has left it. */
static json_t *import_volume(void)
{
    mem_auto char *path = mem_printf("%s/storage/pvc-0c1d_default_db", c.api.dir);
    mem_auto char *rows = mem_printf("%s/rows", path);
    assert_int_equal(volume_make_dirs(path, 0700, &error), 0);
    assert_int_equal(file_replace(rows, "pvc-0c1d", strlen("pvc-0c1d"), &error), 0);
    create(&volumes, NULL,
           jq("{'metadata':{'name':'pvc-0c1d','annotations':{'" STORAGE_MADE_BY "':'" STORAGE_LOCAL "'},"
              "'finalizers':['" STORAGE_DATA_FINALIZER "']},'spec':{'accessModes':['ReadWriteOnce'],"
              "'capacity':{'storage':'1Gi'},'storageClassName':'local-path','local':{'path':'%s'},"
              "'persistentVolumeReclaimPolicy':'Delete','nodeAffinity':{'required':{'nodeSelectorTerms':[{"
              "'matchExpressions':[{'key':'kubernetes.io/hostname','operator':'In','values':['node']}]}]}}}}",
              path));
    create(&claims, "default", jq("{'metadata':{'name':'db'},'spec':{'volumeName':'pvc-0c1d'," SPEC "}}"));
    return volume_of("db");
}

static void test_volumes_of_k3s_are_not_deleted(void **state)
{
    (void)state;
    set_k3s_files(true);
    json_auto_t *imported = import_volume(), *own = provision("own", "local-path");
    delete_claim(own);
    delete (&claims, "default", "db", NULL);
    eventually(has_event("VolumeFailedDelete", "has the files of k3s") ||
               !exists(&volumes, NULL, "pvc-0c1d"));
    assert_rows(local_volume_path(imported), imported);

    patch(&volumes, NULL, NULL, "pvc-0c1d", jq("{'spec':{'persistentVolumeReclaimPolicy':'Retain'}}"));
    delete (&volumes, NULL, "pvc-0c1d", NULL);
    eventually(!exists(&volumes, NULL, "pvc-0c1d"));
    assert_rows(local_volume_path(imported), imported);
}

static bool is_purged(const json_t *volume)
{
    return check(volume) == ERR_GONE;
}

/* Entries expire in their order, so the second shows that the first was due. */
static void test_volumes_of_k3s_do_not_expire(void **state)
{
    (void)state;
    json_auto_t *imported = import_volume(), *own = provision("own", "local-path");
    delete_claim(imported);
    delete_claim(own);
    stop_node();
    for (struct trash_entry *entry = trash_store_load(records), *next; entry; entry = next) {
        next = entry->next;
        assert_int_equal(trash_store_revert(records, entry, &error), 0);
        entry->retention_us = 1;
        assert_int_equal(trash_store_add(records, entry, &error), 0);
        trash_entry_free(entry);
    }
    set_k3s_files(true);
    start_node();
    eventually(is_purged(own));
    assert_false(is_purged(imported));

    stop_node();
    set_k3s_files(false);
    start_node();
    eventually(is_purged(imported));
}

#define TRASH_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static const struct CMUnitTest tests[] = {
    TRASH_TEST(test_delete_and_restore),
    TRASH_TEST(test_deleting_at_once),
    TRASH_TEST(test_expiry),
    TRASH_TEST(test_node_path_and_path_pattern),
    TRASH_TEST(test_the_order_survives_a_restart),
    TRASH_TEST(test_a_crash_while_moving_to_the_trash),
    TRASH_TEST(test_a_crash_while_restoring),
    TRASH_TEST(test_a_crash_after_the_volume_is_created),
    TRASH_TEST(test_a_crash_while_purging),
    TRASH_TEST(test_a_volume_that_is_created_late_gets_its_data),
    TRASH_TEST(test_data_returns_only_to_a_volume_that_stays),
    TRASH_TEST(test_a_blocked_restore_keeps_its_data_and_fails_alone),
    TRASH_TEST(test_a_purge_fails_until_all_data_is_deleted),
    TRASH_TEST(test_an_unmounted_disk),
    TRASH_TEST(test_a_retention_needs_a_unit),
    TRASH_TEST(test_volumes_of_k3s_are_not_deleted),
    TRASH_TEST(test_volumes_of_k3s_do_not_expire),
    TRASH_TEST(test_a_volume_retained_while_it_is_measured_stays),
};
UNIT_MAIN(tests)
