/* The backup service of a running cluster: listing, restoring a claim or a file, and the volumes of an agent.
 * The agent "till" has its real service in this process, and only its connection is replaced. */
#include "backup_node.h"

#include "client/agent_node.h"
#include "cluster/backups.h"
#include "helpers/agent_protocol.h"
#include "http/paths/http_peer_rpc.h"
#include "volume/cow/cow.h"

#include <sys/mount.h>
#include <sys/socket.h>

#define LATEST INT64_MAX
#define SOURCE "'source':{'backup':'%s','backup-key':'%s'}"
#define RESTORED_DIR "storage/restored_*"

static json_t *answer; /* to the last question */

static struct {
    struct peer_rpc *rpc;
    struct backup_service *service;
    char storage[128];
    atomic_bool was_sent_key; /* that of the backup */
    json_t *readable;         /* not NULL: gets the chunks that it may read while it copies */
} agent;

/* The agents "stalls-N" accept a request, and send nothing. These are their ends of the connections. */
#define STALLING 4
static atomic_int stalled[STALLING], stalled_count;

/* Takes the question. */
static int ask(const char *node, json_t *question)
{
    buf_auto struct buf text = BUF_INIT;
    int rc = backups_ask(n.api.server, node, question, &text, &error);
    json_decref(question);
    json_decref(answer);
    answer = rc ? NULL : json_parse(buf_str(&text), text.len, NULL);
    return rc;
}

static const json_t *first_of(const json_t *array)
{
    return json_array_get(array, 0);
}

/* A request for the claim `to`, with the copy that the claim "db" had at a time. Takes `more`. */
static json_t *request(const char *action, const char *to, int64_t at_us, json_t *more)
{
    ok(ask("node", at_time(jq("{'action':'objects','namespace':'shop','kind':'pvc','name':'db'}"), at_us)));
    json_t *question = json_deep_copy(first_of(json_at(answer, "volumes")));
    assert_non_null(json_at(question, "copy"));
    json_set_str(question, "action", action);
    json_set_str(question, "claim", to);
    json_object_update_new(question, more);
    return question;
}

static int restore_claim(const char *node, const char *to, int64_t at_us)
{
    return ask(node, request("volume", to, at_us, NULL));
}

/* Takes the options. */
static int restore_rows(const char *node, int64_t at_us, json_t *more)
{
    json_set_str(more, "path", "rows");
    return ask(node, request("file", "db", at_us, more));
}

/* Backs up two states of the claim "db", and returns a time between them. */
static int64_t back_up_twice(const char *node)
{
    add_volume("db", node, "first");
    start_backup();
    int64_t first_us = back_up_and_mark();
    put_file(DB_DIR "/rows", "second");
    ok(ask("node", jq("{'action':'now'}")));
    return first_us;
}

/* ---- the agent's connection ---- */

static int dial_server(void *arg, const char *node, const char *service, const json_t *question, int *fd,
                       struct err *err)
{
    json_auto_t *named = json_deep_copy(question);
    (void)arg, (void)node;
    json_set_str(named, "agent", "till");
    return peer_rpc_answer(n.setup.rpc, service, named, fd, err);
}

/* NOLINTBEGIN(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp): the linker's names */
typeof(http_peer_rpc_dial) __wrap_http_peer_rpc_dial;

int __wrap_http_peer_rpc_dial(void *server, const char *node, const char *service, const json_t *question,
                              int *fd, struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    (void)server;
    json_dump_buf(&text, question);
    if (strstr(buf_str(&text), BACKUP_TEST_KEY))
        agent.was_sent_key = true;
    int ends[2];
    if (!strncmp(node, "stalls-", strlen("stalls-")) &&
        !socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends)) {
        stalled[node[strlen("stalls-")] - '0'] = ends[1];
        stalled_count++;
        *fd = ends[0];
        return 0;
    }
    if (agent.readable && backup_relay_list(agent.rpc, question, agent.readable, err))
        return err->code;
    return !strcmp(node, "till") ? peer_rpc_answer(agent.rpc, service, question, fd, err)
                                 : err_set(err, ERR_UNAVAILABLE, "node %s is unreachable", node);
}
/* NOLINTEND(bugprone-reserved-identifier,cert-dcl37-c,cert-dcl51-cpp) */

static json_t *list_servers(void *arg)
{
    (void)arg;
    return json_pack("{sb}", "node", true);
}

static void start_agent(bool has_volumes)
{
    const struct backup_setup setup = {.client = n.system,
                                       .rpc = agent.rpc,
                                       .servers = list_servers,
                                       .data_dir = scratch.path,
                                       .node_name = "till",
                                       .runtime = "containerd.sock"};
    backup_service_stop(agent.service);
    agent.service = backup_service_start(&setup, NULL, has_volumes, agent.storage);
}

static int set_up_agent(void **state)
{
    int rc = backup_node_open(state);
    add_node("till", "'" AGENT_KEY "':'00','" AGENT_SERVER "':'node'");
    snprintf(agent.storage, sizeof(agent.storage), "%s/till", scratch.path);
    agent.rpc = peer_rpc_new("till", dial_server, NULL);
    start_agent(true);
    return rc;
}

static int tear_down(void **state)
{
    backup_service_stop(agent.service);
    stop_backup();
    peer_rpc_free(agent.rpc);
    memset(&agent, 0, sizeof(agent));
    json_decref(answer);
    answer = NULL;
    return backup_node_close(state);
}

/* ---- listing ---- */

static void assert_names(const char *list, const char *member, const char *expected)
{
    buf_auto struct buf text = BUF_INIT;
    for (size_t i = 0; i < json_array_size(json_at(answer, list)); i++)
        buf_printf(&text, "%s ", json_str_or_empty(json_array_get(json_at(answer, list), i), member));
    assert_string_equal(buf_str(&text), expected);
}

static void test_a_list_shows_objects_copies_and_files(void **state)
{
    (void)state;
    set_price("1");
    put_file(DB_DIR "/conf/site.ini", "ini");
    int64_t first_us = back_up_twice("node");
    ok(ask("node", jq("{'action':'list'}")));
    assert_names("namespaces", "name", "default kube-node-lease kube-public kube-system shop ");
    assert_names("volumes", "node", "node ");
    ok(ask("node", jq("{'action':'list','namespace':'shop'}")));
    assert_names("objects", "name", "prices db ");

    json_auto_t *of_claim = jq("{'action':'list','namespace':'shop','kind':'pvc','name':'db','path':'conf'}");
    ok(ask("node", json_deep_copy(of_claim)));
    assert_names("files", "path", "conf/site.ini ");
    assert_int_equal(json_array_size(json_at(answer, "copies")), 2);
    ok(ask("node", at_time(json_deep_copy(of_claim), first_us)));
    assert_int_equal(json_array_size(json_at(answer, "copies")), 1);

    refused(ask("node", jq("{'action':'list','kind':'teapots','name':'a'}")), "no kind");
    refused(ask("node", jq("{'action':'list','namespace':'never'}")), "has no namespaces");
    refused(ask("node", jq("{'action':'list','at':'noon'}")), "RFC 3339");
    refused(ask("node", jq("{'action':'list','node':'../target/node'}")), "not a valid node name");
    refused(ask("node", jq("{'action':'list','node':'node/../node'}")), "not a valid node name");
    refused(ask("node", jq("{'action':'list','node':'..'}")), "not a valid node name");
    refused(ask("node", jq("{'action':'erase'}")), "unknown action");
    ok(ask("node", jq("{'action':'state'}")));
    assert_string_equal(json_str_or_empty(answer, "keep"), "30d");
}

static void test_a_deleted_namespace_is_read_as_it_was_before(void **state)
{
    (void)state;
    create(&secrets, jq("{'metadata':{'name':'db'},'data':{'password':'dGVh'}}"));
    back_up_twice("node");
    ok(client_delete(n.writer, &kube_namespaces, NULL, "shop", NULL, &error));
    destroy(&secrets, "db");
    destroy(&claims, "db");
    destroy(&volumes, "pv-db");
    int64_t late_us = back_up_and_mark();

    ok(ask("node", jq("{'action':'objects','namespace':'shop'}")));
    assert_true(json_bool_at(answer, "deleted"));
    assert_string_equal(
        json_str_or_empty(first_of(json_at(answer, "objects", "secrets")), "data", "password"), "dGVh");
    unpack(json_at(first_of(json_at(answer, "volumes")), "copy"));
    assert_file("unpacked/rows", "second");
    refused(ask("node", at_time(jq("{'action':'objects','namespace':'shop'}"), late_us)), "being deleted");
}

static void test_a_node_without_a_backup_reads_one_only_with_its_key(void **state)
{
    (void)state;
    back_up_twice("node");
    stop_backup();
    options = (struct backup_options){0};
    start_backup();
    refused(ask("node", jq("{'action':'now'}")), "no backup configured");
    refused(ask("node", jq("{'action':'list'}")), "no backup configured");
    refused(ask("node", jq("{'action':'list'," SOURCE "}", target_path, "none")), "another backup-key");
    ok(ask("node", jq("{'action':'list'," SOURCE "}", target_path, BACKUP_TEST_KEY)));
    assert_names("volumes", "claim", "db ");
}

/* ---- claims ---- */

static void test_a_claim_gets_its_volume_only_when_the_data_is_durable(void **state)
{
    (void)state;
    int64_t first_us = back_up_twice("node");
    add_claim("old", "restored");
    json_auto_t *question = request("volume", "old", first_us, NULL);
    for (int nth = 1;; nth++) {
        remove_files("storage");
        assert_int_equal(mkdir("storage", 0700), 0);
        sync_watch("storage");
        sync_fail(NULL, nth);
        int rc = ask("node", json_incref(question));
        if (!sync_has_failed()) {
            ok(rc);
            break;
        }
        refused(rc, strerror(EIO));
        assert_false(exists(&volumes, "restored"));
    }
    json_auto_t *claim = get(&claims, "old"), *volume = get(&volumes, "restored");
    mem_auto char *marker = mem_printf("restored_%s.restoring", kube_uid(claim));
    assert_string_equal(json_str_or_empty(volume, "spec", "claimRef", "uid"), kube_uid(claim));
    assert_file(RESTORED_DIR "/rows", "first");
    assert_true(is_durable("storage"));
    assert_false(has_durable_entry("storage", marker));
    assert_file(DB_DIR "/rows", "second");
}

static char *marker_name;
static bool had_data_without_marker;

/* At the first sync after the data was unpacked. */
static void check_marker(void)
{
    if (!count_files(RESTORED_DIR "/rows"))
        return;
    had_data_without_marker = !has_durable_entry("storage", marker_name);
    syncs.before = NULL;
}

static void test_only_an_unfinished_directory_is_emptied(void **state)
{
    (void)state;
    back_up_twice("node");
    add_claim("old", "restored");
    json_auto_t *claim = get(&claims, "old");
    mem_auto char *name = marker_name = mem_printf("restored_%s.restoring", kube_uid(claim)),
                  *marker = mem_printf("storage/%s", name),
                  *file = mem_printf("storage/restored_%s/written", kube_uid(claim));
    put_file("storage/other/written", "by another pod");
    put_file(file, "by an interrupted restore");
    sync_watch("storage");
    put_file(marker, "");
    had_data_without_marker = true;
    syncs.before = check_marker;
    ok(restore_claim("node", "old", LATEST));
    assert_false(had_data_without_marker);
    assert_file(RESTORED_DIR "/*", "second");
    assert_file("storage/other/written", "by another pod");

    destroy(&volumes, "restored");
    put_file(file, "by a pod");
    ok(restore_claim("node", "old", LATEST));
    assert_true(exists(&volumes, "restored"));
    assert_file(file, "by a pod");
}

static void test_the_data_of_an_existing_claim_is_never_replaced(void **state)
{
    (void)state;
    int64_t first_us = back_up_twice("node");
    ok(restore_claim("node", "db", first_us));
    add_claim("thief", "pv-db");
    refused(restore_claim("node", "thief", first_us), "belongs to another claim");
    refused(ask("node", request("file", "thief", first_us, jq("{'path':'rows','overwrite':true}"))),
            "belongs to another claim");
    add_claim("unbound", "");
    refused(restore_claim("node", "unbound", first_us), "names no volume");
    add_claim("going", "restored");
    ok(client_delete(n.writer, &claims, "shop", "going", NULL, &error));
    refused(restore_claim("node", "going", first_us), "is being deleted");
    refused(restore_claim("node", "missing", first_us), "not found");
    add_claim("old", "restored");
    ok(ask("node", request("volume", "old", first_us, jq("{'dryRun':true}"))));
    refused(ask("node", request("volume", "old", first_us, jq("{'dryRun':true,'copy':{'pack':'0'}}"))),
            "cannot read the backup");
    assert_false(exists(&volumes, "restored"));
    assert_int_equal(count_files("storage"), 0);
    assert_file(DB_DIR "/*", "second");
}

static void test_a_restore_that_would_fill_the_disk_leaves_nothing(void **state)
{
    (void)state;
    back_up_twice("node");
    add_claim("old", "restored");
    host.disk_is_full = true;
    refused(restore_claim("node", "old", LATEST), "less than 6%");
    assert_false(exists(&volumes, "restored"));
    assert_int_equal(count_files("storage/*"), 0);
    refused(restore_rows("node", LATEST, jq("{'as':'copy'}")), "less than 6%");
    assert_file(DB_DIR "/*", "second");
}

/* Leaves the marker of an interrupted restore of the claim "old". Returns the path of its directory, which
 * the caller frees. */
static char *interrupt_restore(void)
{
    back_up_twice("node");
    add_claim("old", "restored");
    json_auto_t *claim = get(&claims, "old");
    char *dir = mem_printf("storage/restored_%s", kube_uid(claim));
    mem_auto char *marker = mem_printf("%s.restoring", dir);
    put_file(marker, "");
    return dir;
}

/* Without its marker, the next attempt would take the directory for complete. */
static void test_a_directory_that_a_failed_restore_cannot_remove_stays_unfinished(void **state)
{
    (void)state;
    mem_auto char *dir = interrupt_restore(), *busy = mem_printf("%s/busy", dir);
    ok(volume_make_dirs(busy, 0700, &error));
    if (mount("tmpfs", busy, "tmpfs", 0, "size=4k") != 0) {
        fprintf(stderr, "SKIPPED: mounting is not allowed here\n");
        return;
    }
    int rc = restore_claim("node", "old", LATEST);
    umount2(busy, MNT_DETACH);
    refused(rc, strerror(EBUSY));
    ok(restore_claim("node", "old", LATEST));
    assert_file(RESTORED_DIR "/*", "second");
}

/* Nothing but the link leads to the image, which would take its space for ever. */
static void test_an_image_that_a_failed_restore_cannot_remove_keeps_its_link(void **state)
{
    (void)state;
    mem_auto char *dir = interrupt_restore(),
                  *point = mem_printf("%s/" COW_IMAGES "/%0*d", n.storage, COW_ID_LEN, 0),
                  *data = cow_data_in(point);
    assert_int_equal(symlink(data, dir), 0);
    put_file("storage/" COW_IMAGES, "no path leads through a file");
    refused(restore_claim("node", "old", LATEST), strerror(ENOTDIR));
    assert_int_equal(lstat(dir, &(struct stat){0}), 0);
    assert_file(RESTORED_DIR ".restoring", "");
}

/* ---- files ---- */

static void test_a_file_is_restored_durably_and_the_old_one_is_kept(void **state)
{
    (void)state;
    int64_t first_us = back_up_twice("node");
    refused(restore_rows("node", first_us, json_object()), "--overwrite");
    ok(restore_rows("node", first_us, jq("{'overwrite':true,'dryRun':true}")));
    sync_watch("volumes");
    sync_fail("syncfs", 1);
    refused(restore_rows("node", first_us, jq("{'overwrite':true}")), strerror(EIO));
    assert_file(DB_DIR "/*", "second");
    sync_fail("syncfs", 2);
    refused(restore_rows("node", first_us, jq("{'as':'copy'}")), strerror(EIO));

    ok(restore_rows("node", first_us, jq("{'overwrite':true}")));
    assert_file(DB_DIR "/rows", "first");
    assert_file(DB_DIR "/rows.before-restore-*", "second");
    assert_true(is_durable("volumes"));
    assert_int_equal(count_files(DB_DIR "/.katena-restore"), 0);

    add_node("shed", "");
    add_volume("far", "shed", "on another node");
    refused(ask("node", request("file", "far", first_us, jq("{'path':'rows','overwrite':true}"))),
            "is not on node node");
    assert_file("volumes/pv-far*/*", "on another node");
}

static void write_same_file(void)
{
    file_replace(DB_DIR "/copy", "by a pod", 8, NULL);
}

static void test_a_file_that_a_pod_creates_meanwhile_is_not_replaced(void **state)
{
    (void)state;
    back_up_twice("node");
    sync_watch("volumes");
    syncs.before = write_same_file;
    refused(restore_rows("node", LATEST, jq("{'as':'copy'}")), strerror(EEXIST));
    assert_file(DB_DIR "/copy*", "by a pod");
}

/* ---- agents ---- */

static void test_the_volume_of_an_agent_is_restored_there_without_the_key(void **state)
{
    (void)state;
    mem_auto char *table = mem_printf("%300000s", "large files are stored apart");
    put_file(DB_DIR "/table", table);
    int64_t first_us = back_up_twice("till");
    assert_copy("pv-db", LATEST, "second");
    add_claim("old", "restored");
    json_t *source = jq("{" SOURCE "}", target_path, BACKUP_TEST_KEY);
    ok(ask("till", request("volume", "old", first_us, source)));
    assert_file("till/restored_*/rows", "first");
    assert_file("till/restored_*/table", table);
    assert_true(exists(&volumes, "restored"));
    ok(restore_rows("till", first_us, jq("{'as':'copy'}")));
    assert_file(DB_DIR "/copy", "first");
    assert_false(agent.was_sent_key);
}

static void test_an_agent_may_read_only_its_own_chunks_and_replaces_lost_ones(void **state)
{
    (void)state;
    json_auto_t *point = NULL, *readable = json_object();
    add_volume("private", "node", "of the server");
    back_up_twice("till");
    agent.readable = readable;
    ok(back_up());
    agent.readable = NULL;
    ok(point_load(&vault, LATEST, &point, &(int64_t){0}, &error));
    assert_non_null(json_at(readable, json_str(point, "volumes", "pv-db", "pack")));
    assert_null(json_at(readable, json_str(point, "volumes", "pv-private", "pack")));

    remove_files("target/node/chunks");
    ok(back_up());
    assert_copy("pv-db", LATEST, "second");
}

static void test_a_failure_on_an_agent_is_not_acknowledged(void **state)
{
    (void)state;
    back_up_twice("till");
    add_claim("old", "restored");
    refused(restore_rows("till", LATEST, json_object()), "--overwrite");
    host.disk_is_full = true;
    refused(restore_claim("till", "old", LATEST), "less than 6%");
    host.disk_is_full = false;
    json_t *of_replica = request("volume", "old", LATEST, NULL);
    json_t *annotations = json_at(of_replica, "volume", "metadata", "annotations");
    json_set_str(annotations, STORAGE_MADE_BY, STORAGE_KEPT);
    refused(ask("till", json_incref(of_replica)), "cannot have replicated volumes");
    json_set_str(annotations, STORAGE_MADE_BY, STORAGE_MIRRORED);
    refused(ask("node", of_replica), "lacks DRBD");
    start_agent(false);
    refused(restore_claim("till", "old", LATEST), "storage disabled");
    assert_false(exists(&volumes, "restored"));

    put_file(DB_DIR "/rows", "third");
    host.freeze_fails = true;
    refused(back_up(), "agent till: cannot freeze");
    assert_copy("pv-db", LATEST, "second");
}

static void test_an_agent_without_a_connection_keeps_its_last_copy(void **state)
{
    static const struct target_fault full = {"put", "node/chunks/*"};
    (void)state;
    options.keep_us = 1;
    back_up_twice("till");
    put_file(DB_DIR "/rows", "third");
    target_fault = &full;
    refused(back_up(), TARGET_FAILURE);
    target_fault = NULL;
    patch(&kube_nodes, "till", jq("{'metadata':{'annotations':{'" AGENT_SERVER "':null}}}"));
    refused(back_up(), "agent till is not connected");
    assert_copy("pv-db", LATEST, "second");

    patch(&volumes, "pv-db", jq("{'metadata':{'annotations':{'katena.io/backup':'false'}}}"));
    ok(back_up());
    assert_copy("pv-db", LATEST, NULL);
}

static int ask_for_copy(void)
{
    json_auto_t *question = json_object();
    json_decref(answer);
    answer = NULL;
    return peer_rpc_ask_json(agent.rpc, "node", AGENT_BACKUP_NOW, question, 60, &answer, &error);
}

static void test_an_agent_learns_whether_its_requested_copy_is_stored(void **state)
{
    static const struct target_fault faults[] = {{"put", "node/points/*"}, {"put", "node/chunks/*"}};
    (void)state;
    options.keep_us = 0;
    int64_t first_us = back_up_twice("till");
    put_file(DB_DIR "/rows", "drained");
    target_fault = &faults[0];
    refused(ask_for_copy(), TARGET_FAILURE);
    put_file(DB_DIR "/rows", "drained again");
    target_fault = &faults[1];
    ok(ask_for_copy());
    assert_contains(json_str_or_empty(answer, "shop/db"), TARGET_FAILURE);
    target_fault = NULL;
    ok(ask_for_copy());
    assert_string_equal(json_str(answer, "shop/db"), "");
    assert_copy("pv-db", LATEST, "drained again");

    put_file(DB_DIR "/rows", "shut down");
    backup_service_finish(agent.service, clock_mono_us() + PATIENCE_US);
    assert_copy("pv-db", LATEST, "shut down");

    assert_copy("pv-db", first_us, "first"); /* its requests prune nothing */

    int more = 0;
    while (more < 10 && !ask_for_copy())
        more++;
    assert_contains(error.message, "too many backups");
}

static atomic_bool is_paused;

static void pause_copy(void)
{
    host.on_thaw = NULL;
    is_paused = true;
    while (is_paused)
        usleep(2000);
}

static void resume_copy(void)
{
    is_paused = false;
}

static void *ask_in_thread(void *result)
{
    *(int *)result = ask_for_copy();
    return NULL;
}

/* The final round freezes the server's own volume after it has found the agent's copy running. */
static void test_a_request_passes_to_the_final_round_and_gets_a_new_copy(void **state)
{
    (void)state;
    pthread_t thread;
    int rc;
    add_volume("own", "node", "first");
    back_up_twice("till");
    put_file(DB_DIR "/rows", "third");
    host.on_thaw = pause_copy;
    assert_int_equal(pthread_create(&thread, NULL, ask_in_thread, &rc), 0);
    eventually(is_paused);
    put_file(DB_DIR "/rows", "the last");
    put_file("volumes/pv-own_shop_own/rows", "the last");
    host.on_freeze = resume_copy;
    backup_finish(n.backup, clock_mono_us() + PATIENCE_US);
    resume_copy();
    pthread_join(thread, NULL);
    ok(rc);
    assert_string_equal(json_str(answer, "shop/db"), "");
    assert_copy("pv-db", LATEST, "the last");
}

static void test_agents_that_stall_hold_up_no_other(void **state)
{
    (void)state;
    json_auto_t *till = get(&kube_nodes, "till");
    pthread_t thread;
    int rc;
    for (int i = 0; i < STALLING; i++) {
        mem_auto char *name = mem_printf("stalls-%d", i), *claim = mem_printf("a%d", i);
        create(&kube_nodes,
               json_pack("{s{ss s{ss} sO}}", "metadata", "name", name, "labels", "kubernetes.io/hostname",
                         name, "annotations", json_at(till, "metadata", "annotations")));
        add_volume(claim, name, "never sent");
    }
    add_volume("db", "till", "first");
    start_backup();
    assert_int_equal(pthread_create(&thread, NULL, back_up_in_thread, &rc), 0);
    eventually(stalled_count == STALLING && count_files("target/node/chunks/*"));
    for (int i = 0; i < STALLING; i++)
        close(stalled[i]);
    pthread_join(thread, NULL);
    assert_int_not_equal(rc, 0);
    assert_copy("pv-db", LATEST, "first");
}

#define SERVER_TEST(name) cmocka_unit_test_setup_teardown(name, backup_node_open, tear_down)
#define AGENT_TEST(name) cmocka_unit_test_setup_teardown(name, set_up_agent, tear_down)

static const struct CMUnitTest tests[] = {
    SERVER_TEST(test_a_list_shows_objects_copies_and_files),
    SERVER_TEST(test_a_deleted_namespace_is_read_as_it_was_before),
    SERVER_TEST(test_a_node_without_a_backup_reads_one_only_with_its_key),
    SERVER_TEST(test_a_claim_gets_its_volume_only_when_the_data_is_durable),
    SERVER_TEST(test_only_an_unfinished_directory_is_emptied),
    SERVER_TEST(test_the_data_of_an_existing_claim_is_never_replaced),
    SERVER_TEST(test_a_restore_that_would_fill_the_disk_leaves_nothing),
    SERVER_TEST(test_a_directory_that_a_failed_restore_cannot_remove_stays_unfinished),
    SERVER_TEST(test_an_image_that_a_failed_restore_cannot_remove_keeps_its_link),
    SERVER_TEST(test_a_file_is_restored_durably_and_the_old_one_is_kept),
    SERVER_TEST(test_a_file_that_a_pod_creates_meanwhile_is_not_replaced),
    AGENT_TEST(test_the_volume_of_an_agent_is_restored_there_without_the_key),
    AGENT_TEST(test_an_agent_may_read_only_its_own_chunks_and_replaces_lost_ones),
    AGENT_TEST(test_a_failure_on_an_agent_is_not_acknowledged),
    AGENT_TEST(test_an_agent_without_a_connection_keeps_its_last_copy),
    AGENT_TEST(test_an_agent_learns_whether_its_requested_copy_is_stored),
    AGENT_TEST(test_a_request_passes_to_the_final_round_and_gets_a_new_copy),
    AGENT_TEST(test_agents_that_stall_hold_up_no_other),
};
NODE_MAIN(tests)
