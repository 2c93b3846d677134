/* Volumes that a node makes: how they look, when their data goes, and whose group they have. */
#include "fake_client.h"
#include "json_text.h"
#include "scratch.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/tree_remove.h"
#include "codec/json.h"
#include "object/storage.h"
#include "reconcile/reconciler.h"
#include "volume/claim_volume.h"
#include "volume/cow/cow.h"
#include "volume/cow/subvolume.h"
#include "volume/fs_group.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/local_volumes.h"
#include "volume/local/size_limit.h"
#include "volume/drivers/nfs_volume.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#define CLAIM(more)                                                                                          \
    "{'metadata':{'name':'c','namespace':'n','uid':'u'},'spec':{'resources':{'requests':{'storage':'1Gi'}}," \
    "'accessModes':['ReadWriteOnce']" more "}}"

static json_t *make(const char *claim_text, const char *class_text, struct err *err)
{
    json_auto_t *claim = jq("%s", claim_text), *class = jq("%s", class_text);
    return local_volume_new(claim, class, "/data/storage", "node", err);
}

static void test_a_new_volume(void **state)
{
    (void)state;
    struct err err = {0};
    json_auto_t *volume = make(CLAIM(""), "{'reclaimPolicy':'Delete'}", &err);
    const char *path = json_str_or_empty(volume, "spec", "hostPath", "path");
    assert_memory_equal(path, "/data/storage/pvc-u-", strlen("/data/storage/pvc-u-"));
    assert_string_equal(path + strlen(path) - strlen("_n_c"), "_n_c");
    assert_string_equal(local_volume_path(volume), path);
    json_auto_t *other =
        make(CLAIM(""),
             "{'metadata':{'annotations':{'defaultVolumeType':'local'}},'parameters':{'nodePath':"
             "'/mnt'}}",
             &err);
    assert_memory_equal(json_str_or_empty(other, "spec", "local", "path"), "/mnt/pvc-u-",
                        strlen("/mnt/pvc-u-"));
    json_auto_t *claim = jq("%s", CLAIM("")), *class = json_object();
    json_object_set_new(json_object_get(claim, "metadata"), "name", json_sprintf("%0253d", 0));
    json_auto_t *longest = local_volume_new(claim, class, "", "node", &err);
    assert_true(local_volume_has_own_directory(longest));
    assert_true(strlen(local_volume_path(longest)) + strlen(LOCAL_BASELINE ".new") <= NAME_MAX);
}

static void test_only_its_own_directory(void **state)
{
    (void)state;
    struct err err = {0};
    json_auto_t *made = make(CLAIM(""), "{'reclaimPolicy':'Delete'}", &err);
    json_auto_t *other = jq("{'metadata':{'name':'etc'},'spec':{'hostPath':{'path':'/etc'}}}");
    json_auto_t *nameless = jq("{'spec':{'hostPath':{'path':'/srv/_data'}}}");
    assert_true(local_volume_has_own_directory(made));
    assert_false(local_volume_has_own_directory(other));
    assert_false(local_volume_has_own_directory(nameless));
}

/* "ext4", "btrfs", or "refused". */
static const char *format_at(uint32_t level, const char *mode, const char *class_text)
{
    struct err err = {0};
    json_auto_t *claim =
        jq("{'spec':{'accessModes':['%s'],'resources':{'requests':{'storage':'1Gi'}}}}", mode);
    json_auto_t *class = jq("%s", class_text),
                *volume = local_volume_new(claim, class, "/storage", "node", &err);
    assert_non_null(volume);
    return local_volume_fit_level(volume, class, level, &err) ? "refused"
           : storage_has_ext4(volume)                         ? "ext4"
                                                              : "btrfs";
}

static void test_ext4_waits_for_its_feature_level(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        {"ReadWriteOnce", "{'parameters':{'copyOnWrite':'true'}}", "btrfs"},
        {"ReadWriteOnce", "{'provisioner':'" STORAGE_MIRRORED "'}", "btrfs"},
        {"ReadWriteMany", "{}", "btrfs"},
        {"ReadWriteMany", "{'parameters':{'sizeLimit':'Always'}}", "refused"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        assert_string_equal(format_at(STORAGE_COW_LEVEL - 1, cases[i][0], cases[i][1]), "refused");
        assert_string_equal(format_at(STORAGE_COW_LEVEL, cases[i][0], cases[i][1]), cases[i][2]);
        assert_string_equal(format_at(STORAGE_EXT4_LEVEL, cases[i][0], cases[i][1]), "ext4");
    }
}

static void test_what_cannot_be_made(void **state)
{
    (void)state;
    struct err err = {0};
    assert_null(make(CLAIM(",'volumeMode':'Block'"), "{}", &err));
    assert_string_equal(err.message, "rancher.io/local-path does not support block volume provisioning");
    assert_null(make(CLAIM(""), "{'parameters':{'nodePath':'here'}}", &err));
    assert_null(make(CLAIM(""), "{'parameters':{'nodeAffinityKey':'x'}}", &err));
    assert_string_equal(err.message,
                        "the parameter \"nodeAffinityKey\" of the StorageClass is not supported");
}

/* status and metadata are set in a volume that the node has made. */
static void expect_end(const char *phase, const char *annotation, const char *deleted, const char *node,
                       enum local_volume_end expected)
{
    struct err err = {0};
    json_auto_t *volume = make(CLAIM(""), "{'reclaimPolicy':'Delete'}", &err);
    json_t *metadata = json_object_get(volume, "metadata");
    json_object_set_new(volume, "status", json_pack("{ss}", "phase", phase));
    json_set_str(json_object_get(metadata, "annotations"), "katena.io/claim-deleted", annotation);
    if (*deleted)
        json_set_str(metadata, "deletionTimestamp", deleted);
    assert_int_equal(local_volume_end(volume, NULL, node), expected);
}

static void test_when_data_goes(void **state)
{
    (void)state;
    expect_end("Bound", "u", "", "node", LOCAL_VOLUME_STAYS);
    expect_end("Released", "u", "", "node", LOCAL_VOLUME_REMOVE);
    expect_end("Released", "another", "", "node", LOCAL_VOLUME_STAYS);
    expect_end("Released", "u", "", "elsewhere", LOCAL_VOLUME_STAYS);
    expect_end("Released", "", "2026-01-01T00:00:00Z", "node", LOCAL_VOLUME_REMOVE);
}

static mode_t mode_of(const char *dir, const char *name)
{
    struct stat st;
    mem_auto char *path = mem_printf("%s/%s", dir, name);
    assert_int_equal(stat(path, &st), 0);
    return st.st_mode & 07777;
}

static void test_group_of_a_volume(void **state)
{
    (void)state;
    struct err err = {0};
    char dir[] = "/tmp/katena-unit-XXXXXX";
    assert_non_null(mkdtemp(dir));
    mem_auto char *volume = mem_printf("%s/volume", dir), *sub = mem_printf("%s/volume/sub", dir);
    mem_auto char *file = mem_printf("%s/volume/sub/file", dir), *outside = mem_printf("%s/outside", dir);
    mem_auto char *link = mem_printf("%s/volume/link", dir);
    assert_int_equal(mkdir(volume, 0700) | mkdir(sub, 0700), 0);
    close(open(file, O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
    close(open(outside, O_CREAT | O_WRONLY | O_CLOEXEC, 0600));
    assert_int_equal(symlink(outside, link), 0);
    assert_int_equal(fs_group_set(volume, getgid(), false, &err), 0);
    assert_int_equal(mode_of(dir, "volume"), 02770);
    assert_int_equal(mode_of(dir, "volume/sub"), 02770);
    assert_int_equal(mode_of(dir, "volume/sub/file"), 0660);
    assert_int_equal(mode_of(dir, "outside"), 0600);
    assert_int_equal(chmod(file, 0600), 0);
    assert_int_equal(fs_group_set(volume, getgid(), true, &err), 0);
    assert_int_equal(mode_of(dir, "volume/sub/file"), 0600);
    assert_int_equal(tree_remove(dir), 0);
}

static void test_group_of_a_deep_volume(void **state)
{
    (void)state;
    char dir[] = "/tmp/katena-unit-XXXXXX";
    buf_auto struct buf below = BUF_INIT;
    assert_non_null(mkdtemp(dir));
    for (int i = 0; i < 300; i++) {
        buf_puts(&below, "/d");
        mem_auto char *path = mem_printf("%s%s", dir, below.data);
        assert_int_equal(mkdir(path, 0700), 0);
    }
    assert_int_equal(fs_group_set(dir, getgid(), false, NULL), 0);
    assert_int_equal(mode_of(dir, below.data), 02770);
    assert_int_equal(tree_remove(dir), 0);
}

static void test_who_uses_a_directory(void **state)
{
    (void)state;
    struct err err = {0};
    char dir[] = "/tmp/katena-unit-XXXXXX";
    assert_non_null(mkdtemp(dir));
    assert_false(claim_volume_used(dir, "/data/one"));
    mem_auto char *links = mem_printf("%s/pods/uid/volumes/" CLAIM_VOLUME_DIR, dir);
    mem_auto char *link = mem_printf("%s/data", links);
    assert_int_equal(volume_make_dirs(links, 0700, &err), 0);
    assert_int_equal(symlink("/data/one", link), 0);
    assert_true(claim_volume_used(dir, "/data/one"));
    assert_false(claim_volume_used(dir, "/data/two"));
    assert_int_equal(tree_remove(dir), 0);
}

/* Not every kernel has NFS, so a script stands in for mount.nfs. */
static void expect_nfs(const char *script, const char *spec, const char *message)
{
    struct err err = {0};
    char dir[] = "/tmp/katena-unit-XXXXXX";
    assert_non_null(mkdtemp(dir));
    mem_auto char *program = mem_printf("%s/mount.nfs", dir), *path = NULL;
    json_auto_t *holder = jq("%s", spec);
    assert_int_equal(file_replace(program, script, strlen(script), &err), 0);
    assert_int_equal(chmod(program, 0700), 0);
    setenv("PATH", dir, 1);
    assert_int_not_equal(nfs_volume_setup(&(struct volume_context){.pod_dir = dir}, "v", holder,
                                          json_object_get(holder, "mountOptions"), &path, &err),
                         0);
    assert_string_equal(err.message, message);
    assert_int_equal(tree_remove(dir), 0);
}

static void test_what_is_asked_of_nfs(void **state)
{
    (void)state;
    const char *complains = "#!/bin/sh\necho \"$1 ${2##*/} $3 $4\" >&2; exit 32";
    expect_nfs(complains, "{'nfs':{'server':'::1','path':'/a','readOnly':true},'mountOptions':['vers=4']}",
               "[::1]:/a v -o rw,vers=4,ro");
    expect_nfs(complains, "{'nfs':{'server':'-f','path':'/a'}}", "\"-f\" is not the name of a server");
    expect_nfs("#!/bin/sh\n", "{'nfs':{'server':'localhost','path':'/a'}}",
               "localhost:/a is not mounted yet");
}

static void test_which_volumes_a_node_enlarges(void **state)
{
    (void)state;
    struct err err = {0};
    json_auto_t *claim = jq(CLAIM("")), *volume = make(CLAIM(""), "{}", &err);
    assert_false(local_volume_grows(volume, claim, "node"));
    json_set_str(json_at(volume, "metadata", "annotations"), "katena.io/size-limit", "btrfs");
    assert_true(local_volume_grows(volume, claim, "node"));
    assert_false(local_volume_grows(volume, claim, "other"));
    assert_null(make(CLAIM(""), "{'parameters':{'sizeLimit':'1Gi'}}", &err));
}

/* An image with its final name would be mounted, and never be formatted again. */
static void test_an_image_that_cannot_be_formatted_does_not_get_its_name(void **state)
{
    (void)state;
    static const char script[] = "#!/bin/sh\necho no luck >&2; exit 1";
    struct scratch dir;
    struct err err = {0};
    scratch_make(&dir);
    mem_auto char *program = mem_printf("%s/mkfs.btrfs", dir.path), *path = mem_printf("%s/volume", dir.path);
    mem_auto char *point = mem_printf("%s/" COW_IMAGES "/%0*d", dir.path, COW_ID_LEN, 0);
    mem_auto char *data = cow_data_in(point);
    assert_int_equal(file_replace(program, script, strlen(script), &err), 0);
    assert_int_equal(chmod(program, 0700), 0);
    setenv("PATH", dir.path, 1);
    assert_int_equal(symlink(data, path), 0);
    assert_int_not_equal(cow_make(path, COW_BTRFS, 1 << 20, &err), 0);
    assert_non_null(strstr(err.message, "no luck"));
    mem_auto char *image = cow_image_of(path);
    assert_int_not_equal(access(image, F_OK), 0);
    scratch_remove(&dir);
}

static void test_a_subvolume_without_a_parent_reports_the_cause(void **state)
{
    (void)state;
    struct err err = {0};
    assert_int_not_equal(subvolume_create("/dev/null/parent/volume", &err), 0);
    assert_non_null(strstr(err.message, strerror(ENOTDIR)));
}

static int fill_with_rows(void *arg, const json_t *claim, const char *folder, struct err *err)
{
    (void)arg, (void)claim;
    mem_auto char *rows = mem_printf("%s/rows", folder);
    return file_replace(rows, "1", 1, err);
}

/* The caller owns the list. */
static json_t *await_volumes(struct client *client)
{
    for (int64_t until_us = clock_mono_us() + INT64_C(60000000);; usleep(1000)) {
        json_auto_t *items = NULL;
        client_list(client, &(struct client_resource){"", "v1", "persistentvolumes"}, NULL, NULL, NULL,
                    &items, NULL);
        if (json_array_size(items))
            return json_incref(items);
        assert_true(clock_mono_us() < until_us);
    }
}

static void test_a_volume_from_a_snapshot_has_its_data_when_it_appears(void **state)
{
    (void)state;
    static const struct client_resource classes = {"storage.k8s.io", "v1", "storageclasses"},
                                        claims = {"", "v1", "persistentvolumeclaims"};
    struct scratch dir;
    struct fake_client *api = fake_client_new();
    json_auto_t *class =
        jq("{'metadata':{'name':'s'},'provisioner':'" STORAGE_LOCAL "','parameters':{'sizeLimit':'Never'}}");
    json_auto_t *claim =
        jq(CLAIM(",'storageClassName':'s','dataSourceRef':{'apiGroup':'" STORAGE_SNAPSHOT_GROUP
                 "','kind':'ClaimSnapshot','name':'before'}"));
    json_object_set_new(
        json_at(claim, "metadata"), "annotations",
        jq("{'" STORAGE_SELECTED_NODE "':'node','" STORAGE_PROVISIONER "':'" STORAGE_LOCAL "'}"));
    scratch_make_in_memory(&dir);
    assert_int_equal(client_create(&api->base, &classes, NULL, class, NULL, NULL), 0);
    assert_int_equal(client_create(&api->base, &claims, "n", claim, NULL, NULL), 0);
    struct local_volumes *provisioner = local_volumes_start(&(struct local_volumes_options){
        .client = &api->base, .data_dir = dir.path, .node_name = "node", .copies.fill = fill_with_rows});
    json_auto_t *volumes = await_volumes(&api->base);
    local_volumes_stop(provisioner);
    mem_auto char *rows = mem_printf("%s/rows", local_volume_path(json_array_get(volumes, 0)));
    assert_int_equal(access(rows, F_OK), 0);
    fake_client_free(api);
    scratch_remove(&dir);
}

static void test_an_image_is_not_deleted_while_its_mount_is_busy(void **state)
{
    (void)state;
    struct scratch dir;
    struct err err = {0};
    scratch_make_in_memory(&dir);
    json_auto_t *claim = jq(CLAIM("")), *class = json_object();
    json_auto_t *volume = local_volume_new(claim, class, dir.path, "node", &err);
    json_set_str(json_at(volume, "metadata", "annotations"), STORAGE_LIMITED_BY, "image");
    mem_auto char *image = size_limit_image_file(volume),
                  *point = mem_strndup(image, strlen(image) - strlen(".img"));
    assert_int_equal(file_replace(image, "data", 4, &err), 0);
    assert_int_equal(mkdir(point, 0700), 0);
    if (mount("tmpfs", point, "tmpfs", 0, "size=4k") == 0) {
        int user = open(point, O_RDONLY | O_CLOEXEC);
        bool kept = size_limit_end(volume, &err) && access(image, F_OK) == 0;
        close(user);
        umount2(point, MNT_DETACH);
        assert_true(kept);
    } else {
        fprintf(stderr, "SKIPPED: mounting is not allowed here\n");
    }
    assert_int_equal(size_limit_end(volume, &err), 0);
    assert_int_not_equal(access(image, F_OK), 0);
    scratch_remove(&dir);
}

/* The Event NotCopyOnWrite refers to the log for the cause. */
static void test_the_log_says_why_a_volume_is_a_plain_directory(void **state)
{
    (void)state;
    struct scratch dir;
    struct err err = {0};
    buf_auto struct buf text = BUF_INIT;
    json_auto_t *volume = jq("{'metadata':{'name':'v','annotations':{'" LOCAL_COPY_ON_WRITE "':'true'}}}");
    scratch_make_in_memory(&dir);
    mem_auto char *log = mem_printf("%s/log", dir.path), *path = mem_printf("%s/v", dir.path);
    int usual = dup(STDERR_FILENO), file = open(log, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    dup2(file, STDERR_FILENO);
    int rc = cow_make_directory(volume, path, UINT64_C(1) << 60, &err);
    dup2(usual, STDERR_FILENO);
    close(usual);
    close(file);
    assert_int_equal(rc, 0);
    assert_int_equal(rmdir(path), 0);
    assert_int_equal(file_read(&text, log, &err), 0);
    assert_non_null(strstr(buf_str(&text), "volume v is not copy-on-write: "));
    scratch_remove(&dir);
}

/* ---- a released volume whose claim was deleted ---- */

static struct {
    struct scratch dir;
    struct fake_client *api;
    struct client_ops ops;
    json_t *claim, *volume;
    const char *unreadable;  /* the resource whose next read fails; may be NULL */
    const char *backup;      /* may be NULL */
    atomic_bool was_read;    /* the volume */
    atomic_bool was_refused; /* its removal, says an Event */
} released;

static const struct client_resource volume_resource = {"", "v1", "persistentvolumes"},
                                    claim_resource = {"", "v1", "persistentvolumeclaims"};

static int request_of_provisioner(struct client *client, const struct client_request *r, json_t **out,
                                  struct err *err)
{
    const char *read = r->verb == CLIENT_GET ? r->resource.resource : "";
    if (!strcmp(read, volume_resource.resource))
        released.was_read = true;
    if (r->verb == CLIENT_CREATE && !strcmp(json_str_or_empty(r->body, "reason"), "VolumeFailedDelete"))
        released.was_refused = true;
    if (!*read || !released.unreadable || strcmp(read, released.unreadable) != 0)
        return fake_request(client, r, out, err);
    released.unreadable = NULL;
    return err_set(err, ERR_UNAVAILABLE, "the server does not respond");
}

static int release_volume(void **state)
{
    (void)state;
    json_auto_t *class = jq("{'reclaimPolicy':'Delete'}");
    memset(&released, 0, sizeof(released));
    scratch_make_in_memory(&released.dir);
    released.api = fake_client_new();
    released.ops = fake_ops;
    released.ops.request = request_of_provisioner;
    released.api->base.ops = &released.ops;
    released.claim = jq(CLAIM(""));
    json_t *volume = released.volume =
        local_volume_new(released.claim, class, released.dir.path, "node", NULL);
    json_object_set_new(volume, "status", jq("{'phase':'Released'}"));
    json_set_str(json_at(volume, "metadata", "annotations"), STORAGE_GIVEN_UP, "u");
    return mkdir(local_volume_path(volume), 0700) ||
           client_create(&released.api->base, &volume_resource, NULL, volume, NULL, NULL);
}

static int forget_volume(void **state)
{
    (void)state;
    json_decref(released.claim);
    json_decref(released.volume);
    fake_client_free(released.api);
    scratch_remove(&released.dir);
    return 0;
}

static bool volume_was_read(void)
{
    return released.was_read;
}

static bool removal_was_refused(void)
{
    return released.was_refused;
}

static bool data_is_gone(void)
{
    return access(local_volume_path(released.volume), F_OK) != 0;
}

static bool volume_exists(void)
{
    json_auto_t *volume = NULL;
    return !client_get(&released.api->base, &volume_resource, NULL, kube_name(released.volume), &volume,
                       NULL);
}

/* The pass in which the condition becomes true is finished. */
static void run_provisioner_until(bool (*condition)(void))
{
    struct local_volumes *provisioner =
        local_volumes_start(&(struct local_volumes_options){.client = &released.api->base,
                                                            .data_dir = released.dir.path,
                                                            .backup = released.backup,
                                                            .node_name = "node"});
    for (int64_t until_us = clock_mono_us() + INT64_C(20000000); !condition() && clock_mono_us() < until_us;)
        usleep(1000);
    bool is_met = condition();
    local_volumes_stop(provisioner);
    assert_true(is_met);
}

static void test_a_removal_is_retried_if_the_volume_cannot_be_read(void **state)
{
    (void)state;
    released.unreadable = volume_resource.resource;
    run_provisioner_until(data_is_gone);
    assert_false(volume_exists());
}

static void test_a_removal_is_retried_if_the_claim_cannot_be_read(void **state)
{
    (void)state;
    released.unreadable = claim_resource.resource;
    run_provisioner_until(data_is_gone);
    assert_false(volume_exists());
}

/* A merge has undone the deletion. */
static void test_data_stays_if_its_claim_is_back(void **state)
{
    (void)state;
    assert_int_equal(client_create(&released.api->base, &claim_resource, "n", released.claim, NULL, NULL), 0);
    run_provisioner_until(volume_was_read);
    assert_false(data_is_gone());
}

static void test_data_stays_while_the_backup_or_another_volume_is_in_it(void **state)
{
    (void)state;
    mem_auto char *inside = mem_printf("%s/inside", local_volume_path(released.volume));
    released.backup = inside;
    run_provisioner_until(removal_was_refused);
    assert_false(data_is_gone());

    json_auto_t *inner = jq("{'metadata':{'name':'inner'},'spec':{}}");
    local_volume_place(inner, "node", inside);
    assert_int_equal(client_create(&released.api->base, &volume_resource, NULL, inner, NULL, NULL), 0);
    released.backup = NULL;
    released.was_refused = false;
    run_provisioner_until(removal_was_refused);
    assert_false(data_is_gone());

    assert_int_equal(client_delete(&released.api->base, &volume_resource, NULL, "inner", NULL, NULL), 0);
    run_provisioner_until(data_is_gone);
}

static client_watch_fn on_volume;

static void pass_on_all_but_synced(void *arg, enum client_event event, const json_t *volume)
{
    if (event != CLIENT_SYNCED)
        on_volume(arg, event, volume);
}

static struct client_watch *start_unfinished_list(struct client *client,
                                                  const struct client_resource *resource,
                                                  const char *namespace, const char *selector,
                                                  client_watch_fn fn, void *arg)
{
    if (!strcmp(resource->resource, volume_resource.resource)) {
        on_volume = fn;
        fn = pass_on_all_but_synced;
    }
    return fake_watch_start(client, resource, namespace, selector, fn, arg);
}

/* A key that is postponed returns to the queue. */
static bool a_key_had_its_turn(void)
{
    static const char series[] = "workqueue_work_duration_seconds_count{name=\"local-volumes\"} ";
    buf_auto struct buf text = BUF_INIT;
    reconcile_metrics_put(&text);
    const char *line = strstr(buf_str(&text), series);
    return line && strtol(line + strlen(series), NULL, 10) > 0;
}

/* The rest of the list may have a volume that is in a released one, or that has a claim on the disk's space.
 */
static void test_nothing_is_done_until_all_volumes_are_listed(void **state)
{
    (void)state;
    released.ops.watch_start = start_unfinished_list;
    run_provisioner_until(a_key_had_its_turn);
    assert_false(volume_was_read());
    assert_false(data_is_gone());

    released.ops.watch_start = fake_watch_start;
    run_provisioner_until(data_is_gone);
}

static void test_a_volume_stays_while_a_pod_uses_its_data(void **state)
{
    (void)state;
    const char *link = scratch_file(&released.dir, "pods/uid/volumes/" CLAIM_VOLUME_DIR "/data");
    assert_int_equal(
        volume_make_dirs(scratch_file(&released.dir, "pods/uid/volumes/" CLAIM_VOLUME_DIR), 0700, NULL), 0);
    assert_int_equal(symlink(local_volume_path(released.volume), link), 0);
    run_provisioner_until(volume_was_read);
    assert_false(data_is_gone());
    assert_true(volume_exists());
}

#define RELEASED_TEST(name) cmocka_unit_test_setup_teardown(name, release_volume, forget_volume)

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_what_is_asked_of_nfs),
    cmocka_unit_test(test_which_volumes_a_node_enlarges),
    cmocka_unit_test(test_only_its_own_directory),
    cmocka_unit_test(test_a_new_volume),
    cmocka_unit_test(test_what_cannot_be_made),
    cmocka_unit_test(test_ext4_waits_for_its_feature_level),
    cmocka_unit_test(test_when_data_goes),
    cmocka_unit_test(test_group_of_a_volume),
    cmocka_unit_test(test_group_of_a_deep_volume),
    cmocka_unit_test(test_who_uses_a_directory),
    cmocka_unit_test(test_an_image_that_cannot_be_formatted_does_not_get_its_name),
    cmocka_unit_test(test_a_subvolume_without_a_parent_reports_the_cause),
    cmocka_unit_test(test_a_volume_from_a_snapshot_has_its_data_when_it_appears),
    cmocka_unit_test(test_an_image_is_not_deleted_while_its_mount_is_busy),
    cmocka_unit_test(test_the_log_says_why_a_volume_is_a_plain_directory),
    RELEASED_TEST(test_a_removal_is_retried_if_the_volume_cannot_be_read),
    RELEASED_TEST(test_a_removal_is_retried_if_the_claim_cannot_be_read),
    RELEASED_TEST(test_data_stays_if_its_claim_is_back),
    RELEASED_TEST(test_data_stays_while_the_backup_or_another_volume_is_in_it),
    RELEASED_TEST(test_nothing_is_done_until_all_volumes_are_listed),
    RELEASED_TEST(test_a_volume_stays_while_a_pod_uses_its_data),
};
UNIT_MAIN(tests)
