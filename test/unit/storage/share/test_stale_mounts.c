/* Which NFS mounts of shared volumes are aborted. The mount table is a file with lines as Linux 6.1 prints
 * them, and umount2 is watched. vm/shared has the real NFS client. */
#include "unit.h"

#include "fake_client.h"
#include "json_text.h"
#include "scratch.h"

#include "object/storage.h"
#include "reconcile/reconciler.h"
#include "share/stale_mounts.h"
#include "volume/drivers/nfs_volume.h"
#include "volume/local/local_volume_plan.h"

#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/syscall.h>

static const struct client_resource resource = {"", "v1", "persistentvolumes"};
static struct scratch dir;
static struct fake_client *api;
static json_t *watched;
static int forced;

int umount2(const char *point, int flags)
{
    forced += (flags & MNT_FORCE) != 0;
    return (int)syscall(SYS_umount2, point, flags);
}

static int begin(void **state)
{
    (void)state;
    scratch_make(&dir);
    api = fake_client_new();
    watched = json_array();
    return chdir(dir.path);
}

static int end(void **state)
{
    (void)state;
    json_decref(watched);
    fake_client_free(api);
    scratch_remove(&dir);
    return 0;
}

/* The volume is on a node, and its export on another or the same. pods are members of the export's. */
static void place(const char *node, const char *exporter, const char *address, const char *pods)
{
    json_auto_t *volume = jq("{'metadata':{'name':'pv','annotations':{}},'spec':{}}");
    json_auto_t *export =
        jq("{'node':'%s','path':'/s/pv_0','address':'%s','port':20490,'pods':{%s}}", exporter, address, pods);
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, export);
    json_set_str(json_at(volume, "metadata", "annotations"), STORAGE_SHARE, buf_str(&text));
    local_volume_place(volume, node, "/s/pv_0");
    client_delete(&api->base, &resource, NULL, "pv", NULL, NULL);
    assert_int_equal(client_create(&api->base, &resource, NULL, volume, NULL, NULL), 0);
    json_array_clear(watched);
    json_array_append(watched, volume);
}

/* The setup leaves its note, and ends because no export lists the pod. */
static void add_mount(const char *uid, const char *address, bool shared)
{
    json_auto_t *pod = jq("{'metadata':{'uid':'%s'}}", uid), *volume = jq("{'metadata':{'name':'pv'}}");
    mem_auto char *pod_dir = mem_printf("%s/pods/%s", dir.path, uid), *path = NULL,
                  *point = mem_printf("%s/nfs/data", pod_dir);
    const struct volume_context context = {.fields = &(struct fields_context){.pod = pod},
                                           .pod_dir = pod_dir};
    struct err err;
    if (shared)
        assert_int_equal(nfs_volume_setup_shared(&context, "data", volume, &path, &err), ERR_UNAVAILABLE);
    assert_int_equal(volume_make_dirs(point, 0700, &err), 0);
    FILE *table = fopen("table", "ae");
    assert_non_null(table);
    fprintf(table,
            "%s:/ %s nfs4 rw,nosuid,nodev,relatime,vers=4.1,hard,proto=tcp,port=20490,timeo=600,sec=sys,"
            "clientaddr=10.0.0.9,local_lock=none,addr=%s 0 0\n",
            address, point, address);
    fclose(table);
}

static int64_t due_us;

static int aborts(void)
{
    forced = 0;
    due_us = stale_mounts_abort(&api->base, dir.path, "table", watched);
    return forced;
}

static void test_a_stopping_pod_waits_until_its_volume_has_moved(void **state)
{
    (void)state;
    add_mount("u", "10.0.0.1", true);
    place("a", "a", "10.0.0.1", "'u':'10.0.0.9'");
    nfs_volume_note_stopping("pods/u");
    assert_int_equal(aborts(), 0);
    assert_int_equal(due_us, RECONCILE_NEVER);
    json_array_clear(watched); /* the watch is behind */
    assert_int_equal(aborts(), 0);

    place("b", "a", "10.0.0.1", "'u':'10.0.0.9'");
    assert_int_equal(aborts(), 1);
    add_mount("new", "10.0.0.2", true);
    place("b", "b", "10.0.0.2", "'u':'10.0.0.9','new':'10.0.0.9'");
    assert_int_equal(aborts(), 1);
    assert_int_not_equal(due_us, RECONCILE_NEVER);
    nfs_volume_note_stopped("pods/u");
    assert_int_equal(aborts(), 0);
    assert_int_equal(due_us, RECONCILE_NEVER);
}

static void test_no_other_pod_of_the_same_server_is_hit(void **state)
{
    (void)state;
    add_mount("forced", "fd00::1", true);
    add_mount("other", "fd00::1", true);
    place("a", "a", "fd00:0::1", "'other':'fd00::9'");
    nfs_volume_note_stopping("pods/forced");
    assert_int_equal(aborts(), 0);
    place("b", "a", "fd00:0::1", "'other':'fd00::9'");
    assert_int_equal(aborts(), 0);
    assert_int_not_equal(due_us, RECONCILE_NEVER);
    nfs_volume_note_stopping("pods/other");
    assert_int_equal(aborts(), 2);
    place("a", "a", "fd00:0::1", "'other':'fd00::9'");
    assert_int_equal(aborts(), 0);
}

static void test_the_server_of_a_user_is_never_given_up(void **state)
{
    (void)state;
    add_mount("u", "10.0.0.1", false);
    nfs_volume_note_stopping("pods/u");
    assert_int_equal(aborts(), 0);
    add_mount("v", "10.0.0.2", true); /* its volume is gone */
    nfs_volume_note_stopping("pods/v");
    assert_int_equal(aborts(), 1);
}

static void test_an_aborted_mount_stays_for_the_next_abort(void **state)
{
    (void)state;
    struct err err;
    assert_int_equal(mkdir("point", 0700), 0);
    if (mount("tmpfs", "point", "tmpfs", 0, "size=4k") != 0) {
        fprintf(stderr, "SKIPPED: mounting is not allowed here\n");
        return;
    }
    int rc = nfs_volume_abort("point", &err);
    assert_int_equal(umount2("point", 0), 0);
    assert_int_equal(rc, 0);
    assert_int_equal(nfs_volume_abort("point", &err), 0);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_a_stopping_pod_waits_until_its_volume_has_moved, begin, end),
    cmocka_unit_test_setup_teardown(test_no_other_pod_of_the_same_server_is_hit, begin, end),
    cmocka_unit_test_setup_teardown(test_the_server_of_a_user_is_never_given_up, begin, end),
    cmocka_unit_test_setup_teardown(test_an_aborted_mount_stays_for_the_next_abort, begin, end),
};
UNIT_MAIN(tests)
