/* A node deletes its replica of a volume only when no merge can bring the volume back. Each case makes single
 * passes over real files, and says what the node knows of the cluster. DRBD and WireGuard are replaced. */
#include "json_text.h"
#include "scratch.h"

#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "mirror/mirror_internal.h"
#include "replication/replication_internal.h"
#include "volume/cow/cow.h"
#include "volume/volume.h"

#define ok(call) assert_int_equal(call, 0)

static struct scratch dir;
static struct err error;
static bool merge_is_over;

/* During a merge, only what can be corrected later is allowed. */
static bool gate_is_open(struct client *client, enum gate_need need, const char *scope)
{
    (void)client;
    return merge_is_over || need != GATE_DESTROY || strcmp(scope, GATE_ALL) != 0;
}

static const struct client_partition_ops partition_ops = {.gate_is_open = gate_is_open};
static const struct client_ops client_ops = {.partition = &partition_ops};
static struct client watcher = {.ops = &client_ops};

static int set_up(void **state)
{
    (void)state;
    scratch_make_in_memory(&dir);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    scratch_remove(&dir);
    return 0;
}

/* ---- replicated volumes ---- */

struct knowledge {
    enum replication_role role;
    bool majority, merge_is_over;
    bool has_waited; /* the copy has been spare for more than an hour */
    const char *on;  /* the copies that the volume lists; NULL: there is no volume */
    bool is_barred;  /* this agent may not hold replicas */
    const char *holder, *live;
};

static json_t *volume_on(const char *node)
{
    json_t *volume = jq("{'metadata':{'name':'v'},'spec':{}}");
    local_volume_place(volume, node, "/v_0");
    return volume;
}

/* Whether the node "till" still has its copy after a pass. */
static bool keeps_copy(struct knowledge known)
{
    char node[] = "till", name[] = "v";
    struct replication keep = {.watcher = &watcher,
                               .role = known.role,
                               .blobs = blobs_new(dir.path, NULL),
                               .data_dir = dir.path,
                               .root = dir.path,
                               .node = node};
    struct kept kept = {.name = name, .spare_since_us = known.has_waited ? -3600 * REPLICATION_SECOND : 0};
    json_auto_t *volume = known.on ? volume_on(known.holder ?: "a") : NULL,
                *copies = jq("{'on':{%s}}", known.on ?: ""), *live = jq("{'%s':true}", known.live ?: "a"),
                *nodes = jq("{'till':{'metadata':{'annotations':{'" AGENT_KEY "':'00'},"
                            "'labels':{'" AGENT_ALLOW_REPLICAS "':'%s'}}}}",
                            known.is_barred ? "false" : "true");
    struct kept_pass pass = {
        .keep = &keep,
        .kept = &kept,
        .place = {.blobs = keep.blobs, .shelf = KEPT_SHELF "v"},
        .view = {volume, copies, .nodes = nodes, .live = live, .partition.majority = known.majority},
        .keeping.copies = 2,
        .due_us = INT64_MAX};
    struct blob blob;
    ok(blob_stage(keep.blobs, pass.place.shelf, "rows", 4, &blob, &error));
    ok(blob_commit(keep.blobs, pass.place.shelf, &blob, 1, &error));
    merge_is_over = known.merge_is_over;
    ok(kept_mind_copy(&pass, &error));
    bool stays = blob_has(keep.blobs, pass.place.shelf, &blob);
    blobs_free(keep.blobs);
    return stays;
}

static void test_an_agent_deletes_a_copy_only_in_the_majority_and_after_the_merge(void **state)
{
    (void)state;
    for (int majority = 0; majority <= 1; majority++)
        for (int merged = 0; merged <= 1; merged++)
            assert_int_equal(
                keeps_copy((struct knowledge){REPLICATION_AGENT, majority, merged, .has_waited = true}),
                !(majority && merged));
    assert_false(keeps_copy((struct knowledge){REPLICATION_SERVER, .has_waited = true}));
}

static void test_a_copy_stays_for_an_hour_and_while_the_volume_needs_it(void **state)
{
    (void)state;
    struct knowledge known = {REPLICATION_AGENT, true, true, .on = "'b':{},'c':{}"};
    assert_true(keeps_copy(known));
    known.has_waited = true;
    assert_false(keeps_copy(known));
    known.on = "'b':{}";
    assert_true(keeps_copy(known));
    known.on = "'b':{},'till':{'id':'1'}";
    known.live = "b";
    assert_true(keeps_copy(known));
}

static void test_an_agent_without_the_permission_deletes_its_copy_unless_the_holder_is_lost(void **state)
{
    (void)state;
    struct knowledge known = {REPLICATION_AGENT, true, true, .on = "", .is_barred = true};
    assert_false(keeps_copy(known));
    known.live = "till";
    assert_true(keeps_copy(known));
    known.holder = "till";
    assert_true(keeps_copy(known));
}

/* ---- mirrored volumes ---- */

static bool is_attached, cannot_detach;

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
typeof(mirror_prepare_host) __wrap_mirror_prepare_host;
typeof(mirror_update_network) __wrap_mirror_update_network;
typeof(drbd_read) __wrap_drbd_read;
typeof(drbd_down) __wrap_drbd_down;

int __wrap_mirror_prepare_host(struct mirror_node *n, struct err *err)
{
    (void)n, (void)err;
    return 0;
}

int __wrap_mirror_update_network(struct mirror_node *n, bool is_needed, struct err *err)
{
    (void)n, (void)is_needed, (void)err;
    return 0;
}

int __wrap_drbd_read(const struct drbd_resource *r, struct drbd_status *out, struct err *err)
{
    (void)r, (void)err;
    *out = (struct drbd_status){.disk = is_attached ? DRBD_UP_TO_DATE : DRBD_NO_DISK};
    return 0;
}

int __wrap_drbd_down(const struct drbd_resource *r, struct err *err)
{
    (void)r;
    is_attached = cannot_detach;
    return cannot_detach ? err_set(err, ERR_IO, "the device is busy") : 0;
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static void make_replica(struct replica *replica)
{
    json_auto_t *note = jq("{'volume':'v','id':'%0*d','whole':true}", COW_ID_LEN, 1);
    ok(volume_make_dirs(scratch_file(&dir, REPLICA_NOTES), 0700, &error));
    ok(volume_make_dirs(scratch_file(&dir, COW_IMAGES), 0700, &error));
    ok(replica_save(&(struct replica){dir.path, "v", .note = note}, &error));
    ok(replica_open(replica, dir.path, "v", &error));
    ok(file_replace(replica->image, "rows", 4, &error) ?: file_replace(replica->metadata, "", 0, &error));
    is_attached = true;
}

/* Whether a secondary still has its image after a pass in which no record names it. */
static bool keeps_image(bool has_volume, bool majority, bool committed)
{
    char name[] = "b";
    struct mirror_node node = {.watcher = &watcher, .root = dir.path, .name = name};
    json_auto_t *volume = has_volume ? volume_on("a") : NULL;
    struct mirror_pass pass = {&node, &(struct mirror_volume){0}, volume, .partition.majority = majority,
                               .committed = committed};
    make_replica(&pass.replica);
    mem_auto char *image = mem_strdup(pass.replica.image);
    assert_int_equal(mirror_reconcile(&pass, &error), cannot_detach ? ERR_IO : 0);
    replica_close(&pass.replica);
    return !access(image, F_OK);
}

static void test_a_mirrored_replica_ends_only_by_a_commit_of_the_majority(void **state)
{
    (void)state;
    merge_is_over = true;
    assert_true(keeps_image(true, false, true) && is_attached);
    assert_true(keeps_image(true, true, false) && is_attached);
    assert_true(keeps_image(false, false, false) && is_attached);
    assert_false(keeps_image(true, true, true) || is_attached);
    assert_false(keeps_image(false, true, false) || is_attached);
}

static void test_a_mirrored_replica_stays_during_a_merge_and_while_it_is_attached(void **state)
{
    (void)state;
    merge_is_over = false;
    assert_true(keeps_image(true, true, true));
    merge_is_over = cannot_detach = true;
    assert_true(keeps_image(true, true, true));
    cannot_detach = false;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static const struct CMUnitTest tests[] = {
    TEST(test_an_agent_deletes_a_copy_only_in_the_majority_and_after_the_merge),
    TEST(test_a_copy_stays_for_an_hour_and_while_the_volume_needs_it),
    TEST(test_an_agent_without_the_permission_deletes_its_copy_unless_the_holder_is_lost),
    TEST(test_a_mirrored_replica_ends_only_by_a_commit_of_the_majority),
    TEST(test_a_mirrored_replica_stays_during_a_merge_and_while_it_is_attached),
};
UNIT_MAIN(tests)
