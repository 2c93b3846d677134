/* Where a pod runs after a live migration, and with what state, also when something fails on the way. */
#include "migration_fixture.h"

#define ROUNDS 16 /* of syncs on both nodes, which is enough for any migration */
#define DAY_US (86400 * MOVE_SECOND)

static char move_name[16]; /* of the newest */

/* Creates a Move, and does what its controller does. */
static void create_move(struct host *from, struct host *to, const char *mode, const char *connections)
{
    snprintf(move_name, sizeof(move_name), "move-%d", ++world.moves);
    admin_create(&api, "moves",
                 "{'metadata':{'name':'%s'},'spec':{'pod':'web','mode':'%s','connections':'%s',"
                 "'timeoutSeconds':3600}}",
                 move_name, mode, connections);
    admin_patch(&api, "moves/status", move_name,
                "{'status':{'phase':'Pending','mode':'%s','podUID':'%s','from':'%s','to':'%s'}}", mode,
                kube_uid(world.pod), from->name, to->name);
    admin_patch(&api, "pods/status", "web",
                "{'status':{'conditions':[{'type':'" MOVE_CONDITION
                "','status':'True','message':'%s (%s)'}]}}",
                move_name, admin_uid(&api, "moves", move_name));
}

static void migrate(const char *mode)
{
    create_move(&barn, &shed, mode, "Close");
}

static void run_until(struct host *h, enum move_state state)
{
    for (int i = 0; host_state(h) != state; i++) {
        if (i == 2 * ROUNDS)
            fail_msg("%s is %s, not %s: %s", h->name, move_state_name(host_state(h)), move_state_name(state),
                     admin_read(&api, "moves", move_name, "status", "reason"));
        host_sync(i % 2 ? &shed : &barn);
    }
}

/* Until both nodes are at rest, or will not get there. */
static void run_on_both(void)
{
    for (int i = 0, quiet = 0; i < ROUNDS && quiet < 2; i++) {
        host_sync(&barn);
        host_sync(&shed);
        quiet = move_at_rest(host_state(&barn)) && move_at_rest(host_state(&shed)) ? quiet + 1 : 0;
    }
}

static void let_time_out(struct host *h)
{
    json_set_int(pod_on(h)->move->record, "deadline", clock_wall_us() - 1);
}

static bool exists(const struct host *h, const char *dir, const char *name)
{
    mem_auto char *path = mem_printf("%s/%s/%s", h->dir.path, dir, name);
    return !access(path, F_OK);
}

static bool pod_has_file(const struct host *h, const char *name)
{
    mem_auto char *dir = mem_printf("pods/%s", kube_uid(world.pod));
    return exists(h, dir, name);
}

/* The pod runs on that node and is bound to it, with the state that the mode transfers. */
static void assert_runs_on(struct host *h, const char *mode)
{
    struct host *other = h == &barn ? &shed : &barn;
    bool files = strcmp(mode, "Restart") != 0;
    for (int i = 0; i < 2; i++) {
        const char *name = i ? "app" : "side";
        const struct run *r = run_on(h, name);
        mem_auto char *memory = mem_printf("memory of %s", name);
        assert_true(run_executes(r));
        assert_string_equal(r->memory, strcmp(mode, "Memory") ? "" : memory);
        assert_string_equal(read_text(r->upper, "file"), files ? name : "");
        assert_null(run_on(other, name));
    }
    mem_auto char *data = volume_dir(h);
    if (files)
        assert_string_equal(read_text(data, "file"), "data");
    assert_false(h->network_shut);
    assert_false(pod_has_file(h, "move/memory") || pod_has_file(h, "move/ahead") ||
                 pod_has_file(h, "move/layers/app"));
    assert_false(pod_has_file(other, ""));
    assert_string_equal(admin_read(&api, "pods", "web", "spec", "nodeName"), h->name);
}

static void assert_arrives(struct host *h, const char *mode)
{
    run_on_both();
    assert_string_equal(admin_read(&api, "moves", move_name, "status", "reason"), "");
    assert_string_equal(admin_read(&api, "moves", move_name, "status", "phase"), "Succeeded");
    assert_runs_on(h, mode);
}

/* With mode Memory, its processes have never ended. */
static void assert_stays(const char *mode, const char *reason)
{
    run_on_both();
    assert_string_equal(admin_read(&api, "moves", move_name, "status", "phase"), "Failed");
    assert_contains(admin_read(&api, "moves", move_name, "status", "reason"), reason);
    assert_runs_on(&barn, mode);
}

static void assert_synced(const char *part)
{
    assert_contains(buf_str(&world.synced), part);
}

static int64_t move_count(const char *name)
{
    json_auto_t *move = admin_get(&api, "moves", move_name);
    return json_int_or(-1, move, "status", name);
}

/* ---- the modes ---- */

static void test_memory_moves_the_processes_there_and_back(void **state)
{
    (void)state;
    mem_auto char *shm = criu_shared_memory(barn.dir.path, "barn"),
                  *copy = criu_shared_memory(shed.dir.path, "shed");
    write_text(shm, "segment", "shared");
    pod_on(&barn)->containers[2]->restarts = 3;
    pod_lock(pod_on(&barn));
    pod_on(&barn)->containers[2]->ready = true;
    pod_unlock(pod_on(&barn));
    barn.connections = 2;
    migrate("Memory");
    run_until(&shed, MOVE_RESTORED);
    assert_true(barn.network_shut && shed.network_shut);
    assert_false(pod_executes(&barn) || pod_executes(&shed));
    assert_string_equal(admin_read(&api, "pods", "web", "spec", "nodeName"), "barn");
    assert_arrives(&shed, "Memory");
    assert_string_equal(read_text(copy, "segment"), "shared");
    assert_null(run_on(&shed, "init"));
    assert_int_equal(pod_on(&shed)->containers[2]->restarts, 3);
    pod_lock(pod_on(&shed));
    assert_true(pod_on(&shed)->containers[2]->ready);
    pod_unlock(pod_on(&shed));
    assert_true(world.runs[2].killed);
    assert_int_equal(move_count("closedConnections"), 2);

    create_move(&shed, &barn, "Memory", "Close");
    assert_arrives(&barn, "Memory");
}

static void test_files_are_on_the_disk_of_the_target_before_the_handover(void **state)
{
    (void)state;
    shed.image = "sha256:2";
    migrate("Files");
    run_until(&shed, MOVE_RESTORED);
    assert_synced("[barn]");
    assert_synced("[barn/moves]");
    assert_synced("[shed/moves]");
    assert_synced("/move/layers]");
    assert_synced("/data]");
    assert_arrives(&shed, "Files");
    assert_null(run_on(&shed, "init"));
}

static void test_restart_transfers_nothing_and_runs_the_init_containers(void **state)
{
    (void)state;
    migrate("Restart");
    assert_arrives(&shed, "Restart");
    mem_auto char *data = volume_dir(&shed);
    assert_string_equal(read_text(data, "file"), "");
    assert_non_null(run_on(&shed, "init"));
}

static void test_memory_is_copied_while_the_pod_runs_or_else_saved_in_full(void **state)
{
    (void)state;
    world.tracks_memory = true;
    migrate("Memory");
    run_until(&shed, MOVE_PRIMED);
    assert_true(pod_executes(&barn) && pod_has_file(&shed, "move/ahead/app/pages-1.img"));
    assert_arrives(&shed, "Memory");
    assert_true(move_count("bytesAhead") > 0);

    shed.fails = "criu_pre_copy";
    create_move(&shed, &barn, "Memory", "Close");
    assert_arrives(&barn, "Memory");
    shed.fails = NULL;
    barn.fails = "criu_checkpoint after pre-copy";
    migrate("Memory");
    assert_arrives(&shed, "Memory");
}

static pthread_t fetcher;

static void *fetch_at_shed(void *arg)
{
    for (int i = 0; i < 2; i++) /* the first learns that the source is saving */
        pod_take_turn(pod_on(&shed), false);
    return arg;
}

static void start_fetching(const char *dir)
{
    (void)dir;
    world.while_saving = NULL;
    assert_int_equal(pthread_create(&fetcher, NULL, fetch_at_shed, NULL), 0);
    await(pod_has_file(&shed, "move/memory/side/pages-1.img"));
    assert_int_equal(host_state(&shed), MOVE_READY);
}

static void test_the_target_fetches_while_the_source_saves(void **state)
{
    (void)state;
    migrate("Memory");
    run_until(&shed, MOVE_READY);
    world.while_saving = start_fetching;
    host_sync(&barn);
    pod_take_turn(pod_on(&barn), false);
    assert_null(world.while_saving);
    pthread_join(fetcher, NULL);
    assert_int_equal(host_state(&shed), MOVE_RESTORED);
    assert_arrives(&shed, "Memory");
}

/* ---- failures before the handover ---- */

static void test_after_a_failure_the_pod_goes_on_at_the_source(void **state)
{
    (void)state;
    static const struct {
        struct host *host;
        const char *fails, *reason;
    } cases[] = {{&shed, "pod_image_ensure", "container side"},
                 {&shed, "pod_prepare", "cannot be created"},
                 {&shed, "nft", "nft has failed"},
                 {&barn, "nft", "needs a working nft"},
                 {&barn, "mounts_tmpfs", "mount tmpfs"},
                 {&barn, "processes_freeze", "processes_freeze has failed"},
                 {&barn, "criu_checkpoint", "save container side"},
                 {&shed, "mounts_tmpfs", "mount tmpfs"},
                 {&shed, "start_container", "resume"},
                 {&shed, "criu_verify", "criu_verify has failed"},
                 {&shed, "apply_network_policies", "apply_network_policies has failed"}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        cases[i].host->fails = cases[i].fails;
        migrate("Memory");
        assert_stays("Memory", cases[i].reason);
        cases[i].host->fails = NULL;
    }
}

static void test_a_pod_that_cannot_migrate_is_not_stopped(void **state)
{
    (void)state;
    shed.image = "sha256:2";
    migrate("Memory");
    assert_stays("Memory", "a different image");
    barn.connections = 1;
    create_move(&barn, &shed, "Files", "Refuse");
    assert_stays("Memory", "open connections");
    barn.free_percent = 6;
    migrate("Files");
    assert_stays("Memory", "not enough disk space");
    barn.free_percent = 50;
    shed.follow = shed.dir.path;
    migrate("Files");
    assert_stays("Memory", "on another node");
    shed.follow = NULL;

    migrate("Files");
    admin_patch(&api, "pods/status", "web", "{'status':{'phase':'Pending'}}");
    assert_stays("Memory", "is not running");
    admin_patch(&api, "pods/status", "web", "{'status':{'phase':'Running'}}");
    run_on(&barn, "app")->exited = true;
    migrate("Files");
    run_on_both();
    assert_contains(admin_read(&api, "moves", move_name, "status", "reason"), "app is not running");
    assert_true(run_executes(run_on(&barn, "side")));
}

static void test_a_pod_whose_sandbox_is_not_ready_is_not_saved(void **state)
{
    (void)state;
    migrate("Files");
    run_until(&shed, MOVE_READY);
    pod_on(&barn)->sandbox = POD_SANDBOX_NOT_READY;
    barn.has_sandbox = false;
    barn.fails = "pod_prepare";
    run_on_both();
    barn.has_sandbox = true;
    barn.fails = NULL;
    assert_stays("Memory", "the pod is not running");
}

/* The runtime may still be starting it, and without the order it would start the processes anew. */
static void test_a_restore_that_fails_keeps_its_order_for_the_runtime(void **state)
{
    (void)state;
    migrate("Memory");
    run_until(&shed, MOVE_RESTORED);
    struct kubelet_container *app = pod_on(&shed)->containers[2];
    mem_auto char *orders = mem_printf("%s/containerd/" CRIU_ORDERS, shed.dir.path);
    json_set_str(app->pod->move->record, "state", move_state_name(MOVE_RECEIVED));
    write_text(orders, app->now.id, "order");
    shed.fails = "start_container";
    assert_int_equal(migrator_start_container(app, &err), ERR_IO);
    assert_string_equal(read_text(orders, app->now.id), "order");
}

static void test_a_container_is_not_ended_while_its_layer_has_no_directory(void **state)
{
    (void)state;
    migrate("Files");
    run_until(&shed, MOVE_READY);
    barn.fails = "pod_end_container";
    run_until(&barn, MOVE_RETURNING);
    barn.fails = NULL;
    mem_auto char *dir = kubelet_pod_dir(pod_on(&barn)), *in_the_way = mem_printf("%s/move", dir);
    tree_remove(in_the_way);
    write_text(dir, "move", "");
    run_on_both();
    assert_true(run_executes(run_on(&barn, "app")));
    assert_int_equal(unlink(in_the_way), 0);
    assert_stays("Files", "pod_end_container has failed");
}

static void test_containers_that_were_ended_start_again_with_their_files(void **state)
{
    (void)state;
    shed.free_percent = 5;
    barn.fails = "nft"; /* which this mode does not need */
    migrate("Files");
    assert_stays("Files", "not enough disk space");
    shed.free_percent = 50;
    migrate("Files");
    run_until(&shed, MOVE_READY);
    shed.fails = "fsync";
    assert_stays("Files", "sync");
    shed.fails = NULL;

    migrate("Files");
    run_until(&barn, MOVE_SAVED);
    barn.fails = "remove_container";
    let_time_out(&barn);
    run_on_both();
    assert_int_equal(host_state(&barn), MOVE_RETURNING);
    barn.fails = NULL;
    assert_stays("Files", MOVE_LATE);
}

/* Its disk may still say that it is saving, since the return is not among the states that have to last. */
static void test_a_source_that_returns_twice_leaves_the_new_containers_alone(void **state)
{
    (void)state;
    migrate("Files");
    run_until(&barn, MOVE_SAVED);
    barn.fails = "fsync";
    let_time_out(&barn);
    assert_stays("Files", MOVE_LATE);
    const struct run *app = run_on(&barn, "app");
    barn.fails = NULL;
    host_restart(&barn);
    assert_int_equal(host_state(&barn), MOVE_SAVING);
    assert_stays("Files", MOVE_LATE);
    assert_ptr_equal(run_on(&barn, "app"), app);
}

/* The old container has the only copy of its layer until that is packed. */
static void test_a_layer_that_does_not_fit_is_kept_until_there_is_space(void **state)
{
    (void)state;
    migrate("Files");
    run_until(&shed, MOVE_READY);
    barn.fails = "pod_end_container";
    run_until(&barn, MOVE_RETURNING);
    assert_true(run_executes(run_on(&barn, "app")));
    barn.fails = NULL;
    barn.free_percent = 5;
    run_on_both();
    assert_false(run_executes(run_on(&barn, "app")));
    assert_string_equal(read_text(run_on(&barn, "app")->upper, "file"), "app");
    barn.free_percent = 6;
    assert_stays("Files", "pod_end_container has failed");

    barn.free_percent = 50;
    barn.fills_up = true;
    migrate("Files");
    run_on_both();
    assert_string_equal(read_text(run_on(&barn, "app")->upper, "file"), "app");
    barn.fills_up = false;
    barn.free_percent = 50;
    assert_stays("Files", "not enough disk space");
}

static void test_deleting_the_move_before_the_handover_cancels_it(void **state)
{
    (void)state;
    static const enum move_state states[] = {MOVE_OFFERED, MOVE_AHEAD, MOVE_SAVED};
    world.tracks_memory = true;
    for (size_t i = 0; i < sizeof(states) / sizeof(*states); i++) {
        migrate("Memory");
        run_until(&barn, states[i]);
        admin_delete(&api, "moves", move_name);
        run_on_both();
        assert_runs_on(&barn, "Memory");
    }
    migrate("Memory");
    run_until(&barn, MOVE_SAVED);
    admin_patch(&api, "moves/status", move_name,
                "{'status':{'phase':'Failed','reason':'by its controller'}}");
    assert_stays("Memory", "by its controller");
    migrate("Memory");
    run_until(&barn, MOVE_SAVED);
    admin_patch(&api, "moves", move_name, "{'metadata':{'finalizers':['example.com/stay']}}");
    admin_delete(&api, "moves", move_name);
    assert_stays("Memory", "was cancelled");
    migrate("Memory");
    run_until(&barn, MOVE_SAVED);
    admin_delete(&api, "moves", move_name);
    admin_create(&api, "moves", "{'metadata':{'name':'%s'},'spec':{'pod':'web'}}", move_name);
    run_on_both();
    assert_runs_on(&barn, "Memory");
    admin_delete(&api, "moves", move_name);

    migrate("Memory");
    run_until(&barn, MOVE_GIVEN);
    admin_delete(&api, "moves", move_name);
    run_on_both();
    assert_runs_on(&shed, "Memory");
}

static void test_a_frozen_pod_resumes_only_after_criu_and_with_its_network_policies(void **state)
{
    (void)state;
    migrate("Memory");
    run_until(&barn, MOVE_SAVED);
    let_time_out(&barn);
    world.criu_busy = true;
    run_on_both();
    assert_false(pod_executes(&barn));
    world.criu_busy = false;
    barn.fails = "apply_network_policies";
    run_on_both();
    assert_true(barn.network_shut && !pod_executes(&barn));
    barn.fails = NULL;
    assert_stays("Memory", MOVE_LATE);

    world.tracks_memory = true;
    migrate("Memory");
    run_until(&barn, MOVE_AHEAD);
    run_on(&barn, "app")->frozen = world.criu_busy = true;
    host_restart(&barn);
    run_on_both();
    assert_true(run_on(&barn, "app")->frozen);
    world.criu_busy = false;
    assert_stays("Memory", "katena was restarted");
}

/* ---- the handover ---- */

static void test_after_a_kill_in_any_state_the_pod_runs_on_one_node(void **state)
{
    (void)state;
    static const struct {
        struct host *host;
        enum move_state state;
        struct host *killed;
    } cases[] = {{&barn, MOVE_OFFERED, &barn}, {&barn, MOVE_SAVED, &barn},    {&shed, MOVE_RESTORED, &barn},
                 {&shed, MOVE_READY, &shed},   {&shed, MOVE_RESTORED, &shed}, {&barn, MOVE_GIVEN, &shed}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        migrate("Memory");
        run_until(cases[i].host, cases[i].state);
        host_restart(cases[i].killed);
        assert_stays("Memory", "katena was restarted");
    }
    migrate("Memory");
    run_until(&barn, MOVE_GIVEN);
    host_restart(&barn);
    shed.fails = "processes_signal";
    run_until(&shed, MOVE_WAKING);
    run_on_both();
    assert_non_null(run_on(&barn, "app"));
    shed.fails = NULL;
    host_restart(&shed);
    assert_arrives(&shed, "Memory");
}

static void test_a_node_that_is_stopping_or_cannot_bind_the_pod_keeps_it(void **state)
{
    (void)state;
    for (int host_halts = 0; host_halts < 2; host_halts++) {
        migrate("Memory");
        run_until(&barn, MOVE_SAVED);
        barn.kubelet->stopping = !host_halts;
        barn.kubelet->halt_us[HALT_ORDINARY] = host_halts;
        assert_stays("Memory", "katena was stopped");
        host_restart(&barn);
    }
    migrate("Memory");
    run_until(&shed, MOVE_RESTORED);
    struct client *client = barn.kubelet->moves->client;
    barn.kubelet->moves->client = barn.kubelet->client; /* only MOVE_USER may give a pod another node */
    run_on_both();
    barn.kubelet->moves->client = client;
    assert_stays("Memory", "already assigned");
}

static void test_a_state_that_is_not_on_the_disk_does_not_count(void **state)
{
    (void)state;
    barn.fails = "fsync";
    migrate("Memory");
    run_on_both();
    barn.fails = NULL;
    shed.fails = "fsync";
    run_on_both();
    assert_int_equal(host_state(&barn), MOVE_OFFERED);
    assert_null(pod_on(&shed));
    shed.fails = NULL;

    run_until(&shed, MOVE_RESTORED);
    barn.fails = "fsync";
    assert_stays("Memory", "node barn");
    barn.fails = NULL;
    migrate("Memory");
    run_until(&barn, MOVE_GIVEN);
    shed.fails = "fsync";
    assert_stays("Memory", "node shed");
}

static void test_in_a_partition_the_pod_stays_before_the_handover_and_waits_after_it(void **state)
{
    (void)state;
    migrate("Memory");
    run_until(&shed, MOVE_RESTORED);
    host_sync(&barn);
    pod_on(&barn)->move->heard_us -= MOVE_SECOND;
    shed.unreachable = true;
    run_on_both();
    assert_true(pod_executes(&barn));
    shed.unreachable = false;
    assert_stays("Memory", "did not respond during the handover");

    migrate("Memory");
    run_until(&barn, MOVE_GIVEN);
    shed.unreachable = true;
    let_time_out(&barn);
    let_time_out(&shed);
    run_on_both();
    assert_false(pod_executes(&barn) || pod_executes(&shed));
    shed.unreachable = false;
    assert_arrives(&shed, "Memory");
}

static void test_the_target_takes_the_pod_only_if_its_processes_still_exist(void **state)
{
    (void)state;
    migrate("Memory");
    run_until(&barn, MOVE_GIVEN);
    run_on(&shed, "app")->exited = true;
    assert_stays("Memory", "container app");
}

static void test_a_merge_that_binds_the_pod_to_its_old_node_is_undone(void **state)
{
    (void)state;
    migrate("Memory");
    run_until(&shed, MOVE_HERE);
    barn.fails = "pod_remove_all";
    run_on_both();
    assert_int_equal(host_state(&barn), MOVE_CLEARING);
    barn.fails = NULL;
    assert_arrives(&shed, "Memory");
    host_restart(&barn);
    host_restart(&shed);
    host_sync(&shed);
    assert_int_equal(move_bind(pod_on(&shed), "barn", &err), 0);
    assert_arrives(&shed, "Memory");
}

/* As in Kubernetes, a binding does not need the Node. */
static void test_a_pod_can_be_bound_anew_to_a_node_that_is_not_registered(void **state)
{
    (void)state;
    migrate("Files");
    run_until(&barn, MOVE_OFFERED);
    assert_int_equal(move_bind(pod_on(&barn), "silo", &err), 0);
    assert_string_equal(admin_read(&api, "pods", "web", "spec", "nodeName"), "silo");
}

static void test_a_pod_that_is_deleted_meanwhile_leaves_nothing(void **state)
{
    (void)state;
    migrate("Files");
    run_until(&shed, MOVE_RESTORED);
    barn.free_percent = 1;
    json_decref(admin_ask(&api, API_DELETE, "pods", "web", NULL));
    run_on_both();
    assert_false(pod_has_file(&barn, "") || pod_has_file(&shed, ""));
    assert_contains(admin_read(&api, "moves", move_name, "status", "reason"), "the pod was deleted");
}

static void test_a_layer_is_kept_until_its_container_has_started(void **state)
{
    (void)state;
    shed.fails = "start_container";
    migrate("Files");
    run_until(&shed, MOVE_HERE);
    assert_false(pod_executes(&shed));
    shed.fails = NULL;
    assert_arrives(&shed, "Files");
}

static void test_a_move_ends_only_when_its_replicated_volume_has_followed(void **state)
{
    (void)state;
    mem_auto char *volume = mem_printf("%s/volume-1", barn.dir.path);
    write_text(volume, "file", "data");
    shed.follow = volume;
    migrate("Files");
    run_on_both();
    assert_string_equal(admin_read(&api, "pods", "web", "metadata", "annotations", MOVE_BRINGS), "volume-1");
    assert_string_not_equal(admin_read(&api, "moves", move_name, "status", "phase"), "Succeeded");
    assert_true(migrator_volumes_expected(pod_on(&shed)));
    shed.follow = NULL;
    assert_arrives(&shed, "Files");
}

/* ---- requests of the other node ---- */

/* Takes the question. */
static int ask(struct host *h, const char *service, json_t *question)
{
    json_auto_t *owned = question;
    struct peer_rpc_call *call = NULL;
    char byte;
    int rc = peer_rpc_ask(h == &barn ? shed.rpc : barn.rpc, h->name, service, owned, 60, &call, &err);
    if (!rc)
        rc = peer_rpc_source(call).read(peer_rpc_source(call).arg, &byte, 1, &err);
    peer_rpc_hang_up(call);
    return rc;
}

static int offer(struct host *h, const char *uid, const char *move, int attempt)
{
    return ask(
        h, MOVE_SERVICE_STATE,
        jq("{'uid':'%s','offer':{'namespace':'default','move':'%s','attempt':%d}}", uid, move, attempt));
}

static void test_a_node_acts_only_on_a_move_that_names_it(void **state)
{
    (void)state;
    mem_auto char *uid = mem_strdup(kube_uid(world.pod));
    create_move(&shed, &barn, "Memory", "Close");
    run_on_both();
    assert_false(exists(&barn, "moves", uid));
    assert_int_equal(offer(&shed, uid, move_name, 1), ERR_UNAVAILABLE);
    assert_int_equal(offer(&barn, uid, move_name, 1), ERR_UNAVAILABLE); /* it has the pod already */
    admin_delete(&api, "moves", move_name);

    migrate("Memory");
    assert_int_equal(offer(&shed, "../pods", move_name, 1), ERR_BAD_REQUEST);
    assert_int_equal(offer(&shed, "", move_name, 1), ERR_BAD_REQUEST);
    assert_int_equal(offer(&shed, "other", move_name, 1), ERR_UNAVAILABLE);
    assert_int_equal(offer(&shed, uid, "missing", 1), ERR_UNAVAILABLE);
    kubelet_lock(shed.kubelet);
    shed.kubelet->synced = false;
    kubelet_unlock(shed.kubelet);
    assert_int_equal(offer(&shed, uid, move_name, 1), ERR_UNAVAILABLE);
    kubelet_lock(shed.kubelet);
    shed.kubelet->synced = true;
    kubelet_unlock(shed.kubelet);
    shed.kubelet->stopping = true;
    assert_int_equal(offer(&shed, uid, move_name, 1), ERR_UNAVAILABLE);
    shed.kubelet->stopping = false;
    assert_false(exists(&shed, "moves", ""));
}

static void test_the_saved_state_is_served_only_during_its_attempt(void **state)
{
    (void)state;
    static const char *const services[] = {MOVE_SERVICE_FOLDERS, MOVE_SERVICE_STREAM};
#define QUESTION(state, attempt) \
    jq("{'uid':'%s','state':'%s','attempt':%d}", kube_uid(world.pod), state, attempt)
    migrate("Memory");
    run_until(&barn, MOVE_SAVED);
    assert_int_equal(ask(&barn, MOVE_SERVICE_FOLDERS, QUESTION("Ahead", 1)), ERR_GONE);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(ask(&barn, services[i], QUESTION("Saved", 1)), 0);
        assert_int_equal(ask(&barn, services[i], QUESTION("Saved", 2)), ERR_GONE);
    }
    host_sync(&shed);
    let_time_out(&barn);
    run_until(&barn, MOVE_HERE);
    for (size_t i = 0; i < 2; i++)
        assert_int_equal(ask(&barn, services[i], QUESTION("Here", 1)), ERR_GONE);
    assert_stays("Memory", MOVE_LATE);
}

static const char *sent_name;
static uint64_t sent_part, sent_number;

/* Stands in for a source that sends one part, and then a record: of another attempt, or with sent_number of
 * this one, before the save has ended. */
static int send_wrong_stream(void *arg, const json_t *question, struct sink answer, struct err *why)
{
    buf_auto struct buf head = BUF_INIT;
    json_auto_t *record =
        sent_number ? json_pack("{ss sO}", "state", "Saving", "attempt", json_at(question, "attempt"))
                    : json_pack("{ss si}", "state", "Saved", "attempt", 99);
    (void)arg;
    flow_put_number(&head, sent_part);
    if (sent_part == MOVE_PART_GROWTH) {
        flow_put_text(&head, sent_name, strlen(sent_name));
        flow_put_number(&head, sent_number);
    }
    return answer.write(answer.arg, head.data, head.len, why) ?: peer_rpc_write_json(answer, record, why);
}

static void test_the_target_refuses_data_that_does_not_belong_to_the_pod(void **state)
{
    (void)state;
    static const struct {
        uint64_t part, number;
        const char *name, *reason;
    } cases[] = {{MOVE_PART_GROWTH, 0, "../../../../outside", "does not belong to the pod"},
                 {MOVE_PART_GROWTH, 1, "app", "does not belong to the pod"},
                 {99, 0, "", "does not understand"},
                 {MOVE_PART_REST, 0, "", "has not saved the pod"},
                 {MOVE_PART_REST, 1, "", "has not saved the pod"}};
    peer_rpc_withdraw(barn.rpc, MOVE_SERVICE_STREAM);
    peer_rpc_serve(barn.rpc, MOVE_SERVICE_STREAM, send_wrong_stream, NULL);
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        sent_part = cases[i].part;
        sent_number = cases[i].number;
        sent_name = cases[i].name;
        migrate("Files");
        assert_stays("Files", cases[i].reason);
    }
    assert_false(exists(&shed, "", "outside"));
}

/* ---- records ---- */

static void write_record(const char *uid, const char *pod, int age_days)
{
    mem_auto char *dir = mem_printf("%s/moves", barn.dir.path);
    json_auto_t *record = jq("{'state':'Away','namespace':'default','pod':'%s','deadline':%lld}", pod,
                             (long long)(clock_wall_us() - age_days * DAY_US));
    mem_auto char *text = json_dumps(record, 0);
    write_text(dir, uid, text);
}

static void test_a_record_is_deleted_a_week_after_its_pod_and_not_during_a_merge(void **state)
{
    (void)state;
    write_record(kube_uid(world.pod), "web", 8);
    write_record("recent", "deleted", 6);
    write_record("deleted", "deleted", 8);
    write_record("replaced", "web", 8);
    host_restart(&barn);
    world.merging = true;
    for (world.closed_gate = GATE_ACT; world.closed_gate <= GATE_DESTROY; world.closed_gate++)
        move_records_sweep(barn.kubelet->moves);
    world.merging = false;
    struct client *client = barn.kubelet->client;
    barn.kubelet->client = api_local_client(api.server, "without rights", NULL, 0);
    move_records_sweep(barn.kubelet->moves);
    api_local_client_free(barn.kubelet->client);
    barn.kubelet->client = client;
    assert_true(exists(&barn, "moves", "deleted") && exists(&barn, "moves", "replaced"));

    move_records_sweep(barn.kubelet->moves);
    assert_false(exists(&barn, "moves", "deleted") || exists(&barn, "moves", "replaced"));
    assert_true(exists(&barn, "moves", "recent") && exists(&barn, "moves", kube_uid(world.pod)));
}

/* Without its record, the node might start a pod that it has given away. */
static void test_a_node_does_not_start_with_a_damaged_record(void **state)
{
    (void)state;
    static const char *const texts[] = {"{\"sta", "{\"state\":\"Unknown\"}"};
    mem_auto char *dir = mem_printf("%s/moves", barn.dir.path);
    write_text(dir, "unfinished.new", texts[0]);
    host_restart(&barn);
    for (size_t i = 0; i < 2; i++) {
        write_text(dir, "damaged", texts[i]);
        host_kill(&barn);
        assert_int_equal(host_start(&barn), ERR_CORRUPT);
    }
}

/* ---- addresses ---- */

/* Whether barn still lends the pod's address after it has looked at its loans, as it does for a new one. */
static bool is_lent(void)
{
    struct kubelet_pod another = {.namespace = (char[]){"default"},
                                  .name = (char[]){"a"},
                                  .uid = (char[]){"a"},
                                  .ip = (char[]){"10.42.1.6"}};
    assert_int_equal(lent_ips_grant(barn.kubelet->moves->lent_ips, &another, &err), 0);
    bool listed =
        strstr(admin_read(&api, "nodes", "barn", "metadata", "annotations", NETWORK_LENT), POD_ADDRESS "=");
    assert_int_equal(exists(&barn, "cni/networks/katena", POD_ADDRESS), listed);
    return listed;
}

static void set_pod_status(const char *phase, const char *address)
{
    admin_patch(&api, "pods/status", "web", "{'status':{'phase':'%s','podIP':'%s','podIPs':[{'ip':'%s'}]}}",
                phase, address, address);
}

static void test_a_pod_keeps_only_the_address_that_it_has(void **state)
{
    (void)state;
    set_pod_status("Running", "10.42.1.77");
    create_move(&barn, &shed, "Memory", "Keep");
    assert_stays("Memory", "differs from the one in its status");
    set_pod_status("Running", POD_ADDRESS);
    barn.connections = 2;
    create_move(&barn, &shed, "Memory", "Keep");
    assert_arrives(&shed, "Memory");
    assert_string_equal(shed.address, POD_ADDRESS);
    assert_string_equal(barn.address, "");
    assert_string_equal(admin_read(&api, "pods", "web", "status", "podIP"), POD_ADDRESS);
    assert_int_equal(move_count("keptConnections"), 2);
    assert_synced("[barn/cni/lent]");

    mem_auto char *taken = mem_printf("%s/cni/networks", barn.dir.path);
    tree_remove(taken);
    host_restart(&barn);
    assert_true(is_lent());
    create_move(&shed, &barn, "Memory", "Keep");
    assert_arrives(&barn, "Memory");
    assert_false(exists(&shed, "cni", "lent"));
}

static void lend(const char *uid)
{
    mem_auto char *copy = mem_strdup(uid);
    struct kubelet_pod pod = {
        .namespace = (char[]){"default"}, .name = (char[]){"web"}, .uid = copy, .ip = (char[]){POD_ADDRESS}};
    assert_int_equal(lent_ips_grant(barn.kubelet->moves->lent_ips, &pod, &err), 0);
}

static void test_an_address_is_taken_back_only_when_it_is_certain_to_be_free(void **state)
{
    (void)state;
#define SHED_READY(status)                    \
    admin_patch(&api, "nodes/status", "shed", \
                "{'status':{'conditions':[{'type':'Ready','status':'" status "'}]}}")
    lend("of an earlier pod");
    assert_false(is_lent());
    lend(kube_uid(world.pod));
    admin_patch(&api, "pods/status", "web", "{'status':{'podIP':null,'podIPs':null}}");
    assert_true(is_lent());
    set_pod_status("Running", "10.42.2.9");
    assert_false(is_lent());
    set_pod_status("Running", POD_ADDRESS);
    lend(kube_uid(world.pod));

    set_pod_status("Succeeded", POD_ADDRESS);
    world.merging = true;
    world.closed_gate = GATE_DESTROY;
    assert_true(is_lent());
    world.merging = false;
    SHED_READY("Unknown");
    assert_true(is_lent());
    SHED_READY("True");
    assert_false(is_lent());
    admin_delete(&api, "pods", "web");
    lend(kube_uid(world.pod));
    assert_false(is_lent());
}

static void test_a_restart_removes_an_address_that_the_node_still_lists(void **state)
{
    (void)state;
#define LISTED admin_read(&api, "nodes", "barn", "metadata", "annotations", NETWORK_LENT)
    lend(kube_uid(world.pod));
    set_pod_status("Succeeded", POD_ADDRESS);
    barn.kubelet->node_name[0] = 'y'; /* there is no such Node, so the update fails */
    assert_int_equal(lent_ips_grant(barn.kubelet->moves->lent_ips, pod_on(&barn), &err), ERR_NOT_FOUND);
    assert_contains(LISTED, POD_ADDRESS);
    host_restart(&barn);
    await(!*LISTED);
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, migration_set_up, migration_tear_down)
static const struct CMUnitTest tests[] = {
    CASE(test_memory_moves_the_processes_there_and_back),
    CASE(test_files_are_on_the_disk_of_the_target_before_the_handover),
    CASE(test_restart_transfers_nothing_and_runs_the_init_containers),
    CASE(test_memory_is_copied_while_the_pod_runs_or_else_saved_in_full),
    CASE(test_the_target_fetches_while_the_source_saves),
    CASE(test_after_a_failure_the_pod_goes_on_at_the_source),
    CASE(test_a_pod_that_cannot_migrate_is_not_stopped),
    CASE(test_a_pod_whose_sandbox_is_not_ready_is_not_saved),
    CASE(test_a_restore_that_fails_keeps_its_order_for_the_runtime),
    CASE(test_a_container_is_not_ended_while_its_layer_has_no_directory),
    CASE(test_containers_that_were_ended_start_again_with_their_files),
    CASE(test_a_source_that_returns_twice_leaves_the_new_containers_alone),
    CASE(test_a_layer_that_does_not_fit_is_kept_until_there_is_space),
    CASE(test_deleting_the_move_before_the_handover_cancels_it),
    CASE(test_a_frozen_pod_resumes_only_after_criu_and_with_its_network_policies),
    CASE(test_after_a_kill_in_any_state_the_pod_runs_on_one_node),
    CASE(test_a_node_that_is_stopping_or_cannot_bind_the_pod_keeps_it),
    CASE(test_a_state_that_is_not_on_the_disk_does_not_count),
    CASE(test_in_a_partition_the_pod_stays_before_the_handover_and_waits_after_it),
    CASE(test_the_target_takes_the_pod_only_if_its_processes_still_exist),
    CASE(test_a_merge_that_binds_the_pod_to_its_old_node_is_undone),
    CASE(test_a_pod_can_be_bound_anew_to_a_node_that_is_not_registered),
    CASE(test_a_pod_that_is_deleted_meanwhile_leaves_nothing),
    CASE(test_a_layer_is_kept_until_its_container_has_started),
    CASE(test_a_move_ends_only_when_its_replicated_volume_has_followed),
    CASE(test_a_node_acts_only_on_a_move_that_names_it),
    CASE(test_the_saved_state_is_served_only_during_its_attempt),
    CASE(test_the_target_refuses_data_that_does_not_belong_to_the_pod),
    CASE(test_a_record_is_deleted_a_week_after_its_pod_and_not_during_a_merge),
    CASE(test_a_node_does_not_start_with_a_damaged_record),
    CASE(test_a_pod_keeps_only_the_address_that_it_has),
    CASE(test_an_address_is_taken_back_only_when_it_is_certain_to_be_free),
    CASE(test_a_restart_removes_an_address_that_the_node_still_lists),
};
SHARED_MAIN(tests, migration_open_cluster, migration_close_cluster)
