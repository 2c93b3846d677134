/* The passes of node a over a replicated volume that it holds: what starts one, and what it does. */
#include "unit.h"

#include "base/clock.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "helpers/node_features.h"
#include "fake_client.h"
#include "json_text.h"
#include "replication/replica_records.h"
#include "replication/replication_internal.h"
#include "scratch.h"
#include "sync_record.h"
#include "base/file.h"
#include "base/tree_remove.h"
#include "volume/local/kept_lineage.h"
#include "volume/claim_volume.h"
#include "volume/volume.h"

#include <sys/mount.h>

#define PATIENCE_US (20 * REPLICATION_SECOND)

static struct {
    struct scratch dir;
    struct fake_client *api;
    struct client_ops ops;
    struct replication_options options;
    struct replication *keep;
    _Atomic client_members_fn on_members; /* a pass sets it */
    void *_Atomic members_arg;
    atomic_bool reached, asked; /* node b */
} t;

static enum client_liveness liveness(struct client *client, const char *node)
{
    (void)client;
    if (!strcmp(node, "removed"))
        return CLIENT_LIVENESS_UNKNOWN;
    return t.reached ? CLIENT_LIVE : CLIENT_DOWN;
}

static void on_members(struct client *client, client_members_fn fn, void *arg)
{
    (void)client;
    t.members_arg = arg;
    t.on_members = fn;
}

static void members_changed(void)
{
    client_members_fn fn = t.on_members;
    fn(t.members_arg);
}

static int dial(void *arg, const char *node, const char *service, const json_t *question, int *fd,
                struct err *err)
{
    (void)arg;
    (void)question;
    *fd = -1;
    t.asked = !strcmp(node, "b") && !strcmp(service, KEPT_SERVICE);
    return err_set(err, ERR_UNAVAILABLE, "that it was asked is enough");
}

static int set_up(void **state)
{
    (void)state;
    memset(&t, 0, sizeof(t));
    scratch_make_in_memory(&t.dir);
    t.api = fake_client_new();
    t.ops = fake_ops;
    t.ops.liveness = liveness;
    t.ops.on_members = on_members;
    t.api->base.ops = &t.ops;
    struct peer_rpc *neighbours = peer_rpc_new("a", dial, NULL);
    t.options = (struct replication_options){&t.api->base, neighbours, blobs_new(t.dir.path, neighbours),
                                             t.dir.path, .node_name = "a"};
    t.keep = replication_start(&t.options);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    replication_interrupt(t.keep);
    replication_stop(t.keep);
    blobs_free(t.options.blobs);
    peer_rpc_free(t.options.neighbours);
    fake_client_free(t.api);
    scratch_remove(&t.dir);
    return 0;
}

static void make_volume(void)
{
    json_auto_t *node = jq("{'metadata':{'name':'b'},'status':{'declaredFeatures':['" NEEDS_COPIES "']}}");
    json_auto_t *claim = jq("{'metadata':{'namespace':'n','name':'c','uid':'u'},"
                            "'spec':{'resources':{'requests':{'storage':'1Gi'}}}}");
    json_auto_t *class = jq("{'provisioner':'" STORAGE_KEPT "'}");
    json_auto_t *volume = local_volume_new(claim, class, t.keep->root, "a", NULL);
    json_set_str(json_at(volume, "metadata", "annotations"), STORAGE_COPIES,
                 "{\"on\":{\"b\":{\"id\":\"old\",\"number\":1}}}");
    assert_int_equal(mkdir(t.keep->root, 0700), 0);
    assert_int_equal(mkdir(local_volume_path(volume), 0700), 0);
    assert_int_equal(client_create(&t.api->base, &kube_nodes, NULL, node, NULL, NULL), 0);
    assert_int_equal(client_create(&t.api->base, &keep_volumes, NULL, volume, NULL, NULL), 0);
    json_set_str(json_at(claim, "spec"), "volumeName", kube_name(volume));
    assert_int_equal(client_create(&t.api->base, &keep_claims, "n", claim, NULL, NULL), 0);
    struct local_volumes_copies hooks = replication_hooks(t.keep);
    hooks.on_volume(hooks.arg, CLIENT_ADDED, volume);
}

/* The watches have told what there is, and the pass for that is over. */
static bool rests(void)
{
    pthread_mutex_lock(&t.api->lock);
    bool told = t.api->watches && !t.api->events && !t.api->busy;
    pthread_mutex_unlock(&t.api->lock);
    pthread_mutex_lock(&t.keep->lock);
    bool passed = !(t.keep->volumes && t.keep->volumes->woken) && !json_object_size(t.keep->busy);
    pthread_mutex_unlock(&t.keep->lock);
    return told && passed && t.on_members;
}

static bool asks_for_copy(void)
{
    return t.asked;
}

static void await(bool (*condition)(void))
{
    for (int64_t until_us = clock_mono_us() + PATIENCE_US; !condition(); usleep(5000))
        assert_true(clock_mono_us() < until_us);
}

/* One that was away for seconds is Ready all the while. */
static void a_node_that_is_back_gets_its_copy(void **state)
{
    (void)state;
    make_volume();
    await(rests);
    t.reached = true;
    members_changed();
    await(asks_for_copy);
}

static bool shows(const char *status, const char *reason)
{
    json_auto_t *claim = NULL;
    assert_int_equal(client_get(&t.api->base, &keep_claims, "n", "c", &claim, NULL), 0);
    return !strcmp(json_str_or_empty(kube_condition(claim, "Kept"), "reason"), reason) &&
           !strcmp(kube_condition_status(claim, "Kept"), status);
}

static bool is_kept(void)
{
    return shows("True", "Copied");
}

static bool is_overdue(void)
{
    return shows("False", "CheckOverdue");
}

static bool has_failed(void)
{
    return shows("False", "CopyFailed");
}

static void note_missed(void *missed, const struct deadline_state *state)
{
    *(bool *)missed |= state->overdue_us > 0;
}

static bool is_on_time(void)
{
    bool missed = false;
    deadlines_each(note_missed, &missed);
    return !missed;
}

/* The check hangs behind that of another volume. */
static void a_check_that_hangs_is_shown_by_another_thread(void **state)
{
    (void)state;
    struct deadline_monitor *monitor = deadline_monitor_start(NULL, NULL);
    make_volume();
    await(rests);
    replication_begin_turn(t.keep);
    t.reached = true;
    members_changed();
    await(is_kept);
    pthread_mutex_lock(&t.keep->lock);
    t.keep->volumes->check_limit_us = REPLICATION_SECOND / 10;
    pthread_mutex_unlock(&t.keep->lock);
    members_changed();
    await(is_overdue);
    replication_end_turn(t.keep);
    await(has_failed); /* since node b refuses it */
    assert_false(is_on_time());
    t.reached = false; /* without another node no check is owed */
    members_changed();
    await(is_on_time);
    deadline_monitor_stop(monitor);
}

/* ---- single steps of a pass ---- */

/* The node has not heard of this volume, so only the test works on it. */
static struct kept kept;
static struct kept_pass pass;
static struct err err;

/* The volume has one copy, on that node. */
static void begin_pass(const char *node)
{
    json_auto_t *claim = jq("{'metadata':{'namespace':'n','name':'c','uid':'u'},"
                            "'spec':{'resources':{'requests':{'storage':'1Gi'}}}}");
    json_auto_t *class = jq("{'provisioner':'" STORAGE_KEPT "'}");
    json_auto_t *volume = local_volume_new(claim, class, t.keep->root, "a", NULL);
    kept = (struct kept){.keep = t.keep, .name = mem_strdup(kube_name(volume)), .agents = json_object()};
    pass = (struct kept_pass){.keep = t.keep, .kept = &kept, .due_us = INT64_MAX};
    pass.view.state = jq("{'on':{'%s':{'id':'new','number':1,'run':'r','serial':2,'of':'%s'}}}", node,
                         local_volume_path(volume));
    pass.view.nodes = jq("{'barn':{'metadata':{'annotations':{'" AGENT_KEY "':'00'}}}}");
    pass.view.live = jq("{'a':true}");
    assert_int_equal(mkdir(t.keep->root, 0700), 0);
    assert_int_equal(mkdir(local_volume_path(volume), 0700), 0);
    assert_int_equal(client_create(&t.api->base, &keep_volumes, NULL, volume, &pass.view.volume, NULL), 0);
}

static void end_pass(void)
{
    json_t *const owned[] = {pass.view.volume, pass.view.state, pass.view.nodes, pass.view.live, kept.agents};
    for (size_t i = 0; i < sizeof(owned) / sizeof(*owned); i++)
        json_decref(owned[i]);
    free(kept.name);
}

static void an_agent_without_the_label_loses_its_replica_after_one_round_of_copying(void **state)
{
    (void)state;
    begin_pass("barn");
    kept.copied_us = 1;
    assert_int_equal(kept_reconcile_agents(&pass, &err), 0);
    assert_non_null(json_at(pass.view.state, "on", "barn"));
    assert_int_equal(kept.copied_us, 0);
    assert_int_equal(kept_reconcile_agents(&pass, &err), 0);
    assert_null(json_at(pass.view.state, "on", "barn"));
    end_pass();
}

/* The directory's note says that it has an earlier copy than the volume lists. */
static void make_stale(void)
{
    json_auto_t *note = kept_note(pass.view.volume, NULL, true),
                *earlier = jq("{'on':{'b':{'run':'r','serial':1}}}");
    kept_lineage_adopt(note, earlier);
    assert_int_equal(kept_note_write(local_volume_path(pass.view.volume), note, &err), 0);
}

static bool is_stale(void)
{
    json_auto_t *note = kept_note_read(local_volume_path(pass.view.volume));
    return kept_lineage_is_stale(note, local_volume_path(pass.view.volume), pass.view.state);
}

static void a_stale_directory_is_reported_at_once_and_waits_for_the_newest_copy(void **state)
{
    (void)state;
    begin_pass("b");
    make_stale();
    assert_int_equal(kept_replace_stale(&pass, &err), ERR_UNAVAILABLE);
    assert_non_null(json_at(pass.view.state, "stale", "path"));
    assert_true(is_stale());
    end_pass();
}

static void a_stale_directory_is_used_if_the_node_with_the_newest_copy_was_removed(void **state)
{
    (void)state;
    begin_pass("removed");
    make_stale();
    assert_int_equal(kept_replace_stale(&pass, &err), 0);
    assert_false(is_stale());
    end_pass();
}

static void put_rows(const char *dir, const char *text)
{
    mem_auto char *rows = mem_printf("%s/rows", dir);
    assert_int_equal(file_replace(rows, text, strlen(text), &err), 0);
}

static bool has_rows(const char *dir, const char *text)
{
    mem_auto char *rows = mem_printf("%s/rows", dir);
    buf_auto struct buf bytes = BUF_INIT;
    return !file_read(&bytes, rows, NULL) && !strcmp(buf_str(&bytes), text);
}

/* The directory becomes the copy on node b. Its blobs are here already, so nothing is fetched. */
static void copy_to_b(const char *dir)
{
    struct copy_memory memory = {0};
    struct blob index;
    pass.place = (struct copy_place){.blobs = t.options.blobs, .shelf = "s", .stopping = &t.keep->stopping};
    assert_int_equal(copy_make(&pass.place, dir, &memory, 0, &index, &err), 0);
    assert_int_equal(copy_commit(&pass.place, &memory, &err), 0);
    copy_forget(&memory);
    mem_auto char *id = copy_id(&index);
    json_set_str(json_at(pass.view.state, "on", "b"), "id", id);
    json_object_set_new(pass.view.live, "b", json_true());
}

/* A stray is found by its note, and then gets a claim. */
static bool has_stale_stray_with(const char *text)
{
    json_auto_t *notes = kept_notes(t.keep->root, kept.name);
    const char *path;
    json_t *note;
    json_object_foreach(notes, path, note)
    {
        if (json_bool_at(note, "stale") && has_rows(path, text))
            return true;
    }
    return false;
}

static void a_stale_directory_is_restored_and_its_data_retained_whichever_sync_fails(void **state)
{
    (void)state;
    begin_pass("b");
    mem_auto char *path = mem_strdup(local_volume_path(pass.view.volume));
    put_rows(path, "newer");
    copy_to_b(path);
    for (int nth = 1, failed = true; failed; nth++) {
        assert_int_equal(tree_remove(t.keep->root) || mkdir(t.keep->root, 0700) || mkdir(path, 0700), 0);
        put_rows(path, "older");
        make_stale();
        sync_watch(t.keep->root);
        sync_fail(NULL, nth);
        int rc = kept_replace_stale(&pass, &err);
        failed = sync_has_failed();
        assert_int_equal(rc != 0, failed);
        if (failed)
            assert_non_null(strstr(err.message, strerror(EIO)));
        if (failed && is_stale())
            assert_int_equal(kept_replace_stale(&pass, &err), 0);
        assert_false(is_stale());
        assert_true(has_rows(path, "newer"));
        assert_true(has_stale_stray_with("older"));
    }
    assert_true(is_durable(t.keep->root));
    sync_watch(NULL);
    end_pass();
}

static bool is_mounted;

static void start_container(void)
{
    const char *path = local_volume_path(pass.view.volume);
    is_mounted = !mount(path, scratch_file(&t.dir, "container"), NULL, MS_BIND, NULL);
    syncs.before = NULL;
}

/* The container would go on writing to a directory that is no longer the volume. */
static void a_stale_directory_stays_if_a_container_mounts_it_during_the_restore(void **state)
{
    (void)state;
    begin_pass("b");
    mem_auto char *path = mem_strdup(local_volume_path(pass.view.volume));
    put_rows(path, "newer");
    copy_to_b(path);
    put_rows(path, "older");
    make_stale();
    assert_int_equal(volume_make_dirs(scratch_file(&t.dir, "pods/uid/volumes/" CLAIM_VOLUME_DIR), 0700, &err),
                     0);
    assert_int_equal(symlink(path, scratch_file(&t.dir, "pods/uid/volumes/" CLAIM_VOLUME_DIR "/data")), 0);
    assert_int_equal(mkdir(scratch_file(&t.dir, "container"), 0700), 0);
    sync_watch(t.keep->root);
    syncs.before = start_container;
    int rc = kept_replace_stale(&pass, &err);
    assert_null(syncs.before);
    sync_watch(NULL);
    if (is_mounted) {
        umount2(scratch_file(&t.dir, "container"), MNT_DETACH);
        assert_int_equal(rc, ERR_CONFLICT);
        assert_true(has_rows(path, "older"));
    } else {
        fprintf(stderr, "SKIPPED: mounting is not allowed here\n");
    }
    end_pass();
}

/* Without its note nobody would look at the directory again. No merge has undone the failover that the Event
 * reports. */
static void a_stray_that_cannot_be_set_aside_keeps_its_note_and_the_events(void **state)
{
    (void)state;
    begin_pass("b");
    mem_auto char *stray = kept_new_path(&pass);
    json_auto_t *note = kept_note(pass.view.volume, NULL, false),
                *event = jq("{'metadata':{'namespace':'n','name':'e'},'reason':'VolumeRestored',"
                            "'involvedObject':{'uid':'u'},'source':{'host':'a'}}");
    assert_int_equal(client_create(&t.api->base, &kube_events, "n", event, NULL, NULL), 0);
    assert_int_equal(mkdir(stray, 0700), 0);
    assert_int_equal(kept_note_write(stray, note, &err), 0);
    assert_int_equal(client_delete(&t.api->base, &keep_volumes, NULL, kept.name, NULL, NULL), 0);
    kept.stray_since_us = clock_mono_us() - PATIENCE_US;
    assert_int_equal(kept_mind_strays(&pass, &err), ERR_CONFLICT);
    json_auto_t *left = kept_note_read(stray), *stored = NULL;
    assert_non_null(left);
    assert_int_equal(client_get(&t.api->base, &kube_events, "n", "e", &stored, NULL), 0);
    end_pass();
}

static void an_interrupted_removal_of_a_stray_is_completed(void **state)
{
    (void)state;
    begin_pass("b");
    mem_auto char *stray = kept_new_path(&pass), *doomed = kept_unfinished_path(&pass);
    json_auto_t *note = kept_note(pass.view.volume, NULL, false);
    assert_int_equal(mkdir(doomed, 0700), 0);
    put_rows(doomed, "left");
    assert_int_equal(kept_note_write(stray, note, &err), 0);
    kept.stray_since_us = clock_mono_us() - PATIENCE_US;
    assert_int_equal(kept_mind_strays(&pass, &err), 0);
    assert_null(kept_note_read(stray));
    assert_int_equal(access(doomed, F_OK), -1);
    end_pass();
}

/* A failure removes the directory, so it must not be one of the user's. */
static void a_replica_is_not_extracted_into_an_existing_directory(void **state)
{
    (void)state;
    mem_auto char *record = mem_printf("{\"id\":\"%064d-1\"}", 0);
    assert_int_equal(mkdir(scratch_file(&t.dir, "replicas"), 0700), 0);
    assert_int_equal(
        file_replace(scratch_file(&t.dir, "replicas/" KEPT_SHELF "v"), record, strlen(record), &err), 0);
    assert_int_equal(mkdir(scratch_file(&t.dir, "home"), 0700), 0);
    assert_int_equal(mkdir(scratch_file(&t.dir, "home/mine"), 0700), 0);
    assert_int_not_equal(replica_records_extract(t.dir.path, "v", scratch_file(&t.dir, "home"), &err), 0);
    assert_non_null(strstr(err.message, "File exists"));
    assert_int_equal(access(scratch_file(&t.dir, "home/mine"), F_OK), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
static const struct CMUnitTest tests[] = {
    TEST(a_node_that_is_back_gets_its_copy),
    TEST(a_check_that_hangs_is_shown_by_another_thread),
    TEST(an_agent_without_the_label_loses_its_replica_after_one_round_of_copying),
    TEST(a_stale_directory_is_reported_at_once_and_waits_for_the_newest_copy),
    TEST(a_stale_directory_is_used_if_the_node_with_the_newest_copy_was_removed),
    TEST(a_stale_directory_is_restored_and_its_data_retained_whichever_sync_fails),
    TEST(a_stale_directory_stays_if_a_container_mounts_it_during_the_restore),
    TEST(a_stray_that_cannot_be_set_aside_keeps_its_note_and_the_events),
    TEST(an_interrupted_removal_of_a_stray_is_completed),
    TEST(a_replica_is_not_extracted_into_an_existing_directory),
};
UNIT_MAIN(tests)
