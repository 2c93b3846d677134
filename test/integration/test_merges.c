/*
 * Helm releases and merge reports, over three real ledgers. The requests are those that Helm makes.
 *
 * Tier: full
 */
#include "api_cluster.h"
#include "json_text.h"

#include "base/hex.h"
#include "helpers/partition/eviction.h"
#include "client/kube.h"
#include "codec/base64.h"
#include "merge/replayer.h"
#include "merge/report/report.h"
#include "request/local.h"

#include <zlib.h>

enum { WINNER, THIRD, LOSER };

static struct cluster *cluster;
static struct api_fixture api[API_NODES];

static void await_rest(void)
{
    assert_true(cluster_wait(api_cluster_rests, cluster, api));
}

/* Members have the same keys for Secrets. */
static int setup(void **state)
{
    (void)state;
    cluster = cluster_new_bare(API_NODES);
    for (size_t i = 0; i < API_NODES; i++) {
        api[i] = (struct api_fixture){.ledger = cluster->nodes[i].ledger};
        snprintf(api[i].dir, sizeof(api[i].dir), "%s", cluster->nodes[i].dir.path);
        mem_auto char *copy = mem_printf("cp -a %s/pki %s", api[0].dir, api[i].dir);
        assert_true(i == 0 || system(copy) == 0);
        api_fixture_serve(&api[i]);
    }
    await_rest();
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    api_cluster_free(cluster, api);
    return 0;
}

static bool is_alone(struct cluster *c, void *arg)
{
    struct ledger_validator members[API_NODES];
    size_t live = 0, count = ledger_validators(c->nodes[*(size_t *)arg].ledger, members, API_NODES);
    for (size_t i = 0; i < count; i++)
        live += members[i].live;
    return live == 1;
}

static void isolate(size_t node)
{
    cluster_link_all(cluster, node, false);
    assert_true(cluster_wait(is_alone, cluster, &node));
    for (size_t i = 0; i < API_NODES; i++) /* a partition here may be over before a thread has woken */
        merges_observe(api[i].server);
}

static bool winner_is_final(struct cluster *c, void *arg)
{
    struct ledger_state state;
    (void)arg;
    ledger_state(c->nodes[WINNER].ledger, &state);
    return !state.pending && state.final_height == state.head_height;
}

/* ---- requests ---- */

static json_t *send_object(size_t node, int status, enum api_verb verb, const char *resource, json_t *object)
{
    json_auto_t *body = object;
    mem_auto char *text = json_dumps(body, 0);
    const char *namespace = api_kind(resource)->namespaced ? "default" : "";
    if (verb == API_PATCH)
        api[node].extra.content_type = "application/merge-patch+json";
    return api_ok(&api[node], status, verb, resource, namespace, verb == API_CREATE ? "" : kube_name(body),
                  text);
}

static void create(size_t node, const char *resource, json_t *object)
{
    json_decref(send_object(node, 201, API_CREATE, resource, object));
}

static void patch(size_t node, const char *resource, json_t *object)
{
    json_decref(send_object(node, 200, API_PATCH, resource, object));
}

static void delete (size_t node, const char *resource, const char *name)
{
    api_do(&api[node], 200, API_DELETE, resource, api_kind(resource)->namespaced ? "default" : "", name,
           NULL);
}

/* NULL: there is none. */
static json_t *get(size_t node, const char *resource, const char *name)
{
    const char *namespace = api_kind(resource)->namespaced ? "default" : "";
    struct api_response *response = api_ask(&api[node], API_GET, resource, namespace, name, NULL);
    json_t *object = response->status == 200 ? json_loads(buf_str(&response->body), 0, NULL) : NULL;
    api_response_free(response);
    return object;
}

static bool exists(const char *resource, const char *name)
{
    json_auto_t *object = get(WINNER, resource, name);
    return object && !kube_deleting(object);
}

static json_t *list(const char *resource)
{
    json_auto_t *all = api_ok(&api[WINNER], 200, API_LIST, resource, "", "", NULL);
    return json_incref(json_at(all, "items"));
}

static void act_as(size_t node, const char *user, const char *agent)
{
    api[node].user.name = user;
    api[node].user_agent = agent;
}

static void heal(void)
{
    create(WINNER, "configmaps", jq("{'metadata':{'generateName':'winner-'}}"));
    assert_true(cluster_wait(winner_is_final, cluster, NULL));
    cluster_link_all(cluster, LOSER, true);
    await_rest();
}

static json_t *owned_pod(const char *name, const char *kind, const json_t *owner, const char *node)
{
    return jq("{'metadata':{'name':'%s','ownerReferences':[{'apiVersion':'%s','kind':'%s','name':'%s',"
              "'uid':'%s','controller':true}]},'spec':{'nodeName':'%s','automountServiceAccountToken':false,"
              "'containers':[{'name':'c','image':'i'}]}}",
              name, json_str(owner, "apiVersion"), kind, kube_name(owner), kube_uid(owner), node);
}

/* ---- Helm ---- */

#define OF_RELEASE \
    "'annotations':{'meta.helm.sh/release-name':'app','meta.helm.sh/release-namespace':'default'}"
#define CLAIM_SPEC "'spec':{'accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'1Mi'}}}"
#define JOB_SPEC \
    "'spec':{'template':{'spec':{'restartPolicy':'Never','containers':[{'name':'c','image':'i'}]}}}"

static json_t *record(size_t node, int revision, const char *status)
{
    json_auto_t *release =
        jq("{'chart':{'metadata':{'name':'app','version':'%zu.0.0'}},'info':{'status':'%s',"
           "'last_deployed':'2026-01-01T00:00:0%zuZ'},"
           "'hooks':[{'kind':'Job','name':'migrate'}]}",
           node, status, node);
    mem_auto char *text = json_dumps(release, 0);
    buf_auto struct buf once = BUF_INIT, twice = BUF_INIT;
    uint8_t packed[512];
    z_stream z = {.next_in = (uint8_t *)text,
                  .avail_in = (uInt)strlen(text),
                  .next_out = packed,
                  .avail_out = sizeof(packed)};
    assert_int_equal(deflateInit2(&z, 1, Z_DEFLATED, MAX_WBITS + 16, 8, Z_DEFAULT_STRATEGY), Z_OK);
    assert_int_equal(deflate(&z, Z_FINISH), Z_STREAM_END);
    base64_encode(&once, packed, z.total_out);
    deflateEnd(&z);
    base64_encode(&twice, once.data, once.len);
    return jq(
        "{'metadata':{'name':'sh.helm.release.v1.app.v%d','labels':{'status':'%s'}},'data':{'release':'%s'}}",
        revision, status, twice.data);
}

static void run_begin(size_t node, int revision)
{
    act_as(node, "admin", "Helm/3.19");
    create(node, "secrets", record(node, revision, "pending-upgrade"));
}

static void run_end(size_t node, int revision)
{
    act_as(node, "admin", "Helm/3.19");
    if (revision > 1)
        json_decref(send_object(node, 200, API_UPDATE, "secrets", record(node, revision - 1, "superseded")));
    json_decref(send_object(node, 200, API_UPDATE, "secrets", record(node, revision, "deployed")));
    act_as(node, "admin", NULL);
}

static void upgrade(size_t node, int revision)
{
    run_begin(node, revision);
    api[node].extra.field_manager = "helm";
    if (revision == 1)
        create(node, "configmaps", jq("{'metadata':{'name':'app'," OF_RELEASE "},'data':{'%zu':'1'}}", node));
    else
        patch(node, "configmaps", jq("{'metadata':{'name':'app'},'data':{'%zu':'%d'}}", node, revision));
    run_end(node, revision);
}

static void assert_json(const json_t *value, const char *expected)
{
    json_auto_t *wanted = jq("%s", expected);
    if (!json_equal(value, wanted))
        fail_msg("%s is not %s", json_dumps(value, JSON_ENCODE_ANY), expected);
}

static void assert_installed(const char *data)
{
    json_auto_t *app = get(WINNER, "configmaps", "app");
    assert_json(json_at(app, "data"), data);
}

static void assert_one_conflict(const char *part)
{
    json_auto_t *all = list("conflicts");
    if (json_array_size(all) != 1 || !strstr(json_str_or_empty(json_array_get(all, 0), "reason"), part))
        fail_msg("not one Conflict with \"%s\": %s", part, json_dumps(all, 0));
}

/* It deletes the claim "old", creates the claim "new", and runs a hook; controllers follow. */
static void upgrade_with_volumes(size_t node)
{
    run_begin(node, 2);
    json_auto_t *job = send_object(
        node, 201, API_CREATE, "jobs",
        jq("{'metadata':{'name':'migrate','annotations':{'helm.sh/hook':'pre-upgrade'}}," JOB_SPEC "}"));
    create(node, "persistentvolumeclaims", jq("{'metadata':{'name':'new'," OF_RELEASE "}," CLAIM_SPEC "}"));
    delete (node, "persistentvolumeclaims", "old");
    act_as(node, "system:kube-controller-manager", NULL);
    create(node, "pods", owned_pod("migrate-1", "Job", job, ""));
    delete (node, "persistentvolumes", "old");
    run_end(node, 2);
}

static void test_a_lost_release_takes_no_volume_and_leaves_no_hook(void **state)
{
    (void)state;
    upgrade(WINNER, 1);
    create(WINNER, "serviceaccounts", jq("{'metadata':{'name':'default'}}"));
    json_auto_t *claim = send_object(WINNER, 201, API_CREATE, "persistentvolumeclaims",
                                     jq("{'metadata':{'name':'old'," OF_RELEASE "}," CLAIM_SPEC "}"));
    create(
        WINNER, "persistentvolumes",
        jq("{'metadata':{'name':'old'},'spec':{'accessModes':['ReadWriteOnce'],'capacity':{'storage':'1Mi'},"
           "'hostPath':{'path':'/data'},'claimRef':{'namespace':'default','name':'old','uid':'%s'}}}",
           kube_uid(claim)));
    await_rest();
    isolate(LOSER);
    upgrade(WINNER, 2);
    upgrade_with_volumes(LOSER);
    heal();
    assert_installed("{'0':'2'}");
    assert_true(exists("persistentvolumeclaims", "old") && exists("persistentvolumes", "old"));
    assert_true(exists("persistentvolumeclaims", "new"));
    assert_false(exists("jobs", "migrate") || exists("pods", "migrate-1"));
    assert_one_conflict("PersistentVolumeClaim new");
}

/* The node that restarts has forgotten where the branches forked. */
static void test_a_pending_upgrade_loses_to_an_uninstall_after_a_restart(void **state)
{
    (void)state;
    upgrade(WINNER, 1);
    await_rest();
    isolate(LOSER);
    delete (WINNER, "configmaps", "app");
    delete (WINNER, "secrets", "sh.helm.release.v1.app.v1");
    run_begin(LOSER, 2);
    create(LOSER, "configmaps", jq("{'metadata':{'name':'extra'," OF_RELEASE "}}"));
    replayer_stop(api[LOSER].server);
    assert_true(cluster_wait(winner_is_final, cluster, NULL));
    cluster_link_all(cluster, LOSER, true);
    assert_true(cluster_wait(cluster_agrees, cluster, NULL));
    api_fixture_end(&api[LOSER]);
    cluster_close(&cluster->nodes[LOSER]);
    cluster_open(&cluster->nodes[LOSER]);
    cluster_link_all(cluster, LOSER, true);
    api[LOSER].ledger = cluster->nodes[LOSER].ledger;
    api_fixture_serve(&api[LOSER]);
    await_rest();
    assert_false(exists("configmaps", "extra") || exists("secrets", "sh.helm.release.v1.app.v2"));
    assert_one_conflict(
        "the uninstall on the side that prevailed is kept; revision 2 (pending-upgrade, chart app-2");
}

static void test_edits_follow_a_release_that_both_sides_installed(void **state)
{
    (void)state;
    isolate(LOSER);
    upgrade(WINNER, 1);
    upgrade(LOSER, 1);
    patch(LOSER, "configmaps", jq("{'metadata':{'name':'app'},'data':{'own':'edit'}}"));
    heal();
    assert_installed("{'0':'1','own':'edit'}");
    assert_one_conflict("helm upgrade --install app CHART --version 2.0.0 -n default");
}

static void test_the_record_that_lost_is_kept_with_its_conflict(void **state)
{
    (void)state;
    char release[64];
    upgrade(WINNER, 1);
    await_rest();
    isolate(LOSER);
    upgrade(WINNER, 2);
    upgrade(LOSER, 2);
    upgrade(LOSER, 3);
    heal();
    assert_one_conflict("helm get values ");
    json_auto_t *all = list("conflicts"), *lost = record(LOSER, 3, "deployed");
    const json_t *conflict = json_array_get(all, 0);
    const char *command = strstr(json_str(conflict, "reason"), "helm get values ");
    assert_int_equal(sscanf(command, "helm get values %63s --revision 1", release), 1);
    mem_auto char *name = mem_printf("sh.helm.release.v1.%s.v1", release);
    json_auto_t *copy = get(WINNER, "secrets", name);
    assert_true(json_equal(json_at(copy, "data"), json_at(lost, "data")));
    assert_null(json_at(copy, "metadata", "labels"));
    assert_string_equal(
        json_str_or_empty(json_array_get(json_at(copy, "metadata", "ownerReferences"), 0), "uid"),
        kube_uid(conflict));
}

static void test_a_run_that_goes_on_does_not_overwrite_the_revision_that_stays(void **state)
{
    (void)state;
    upgrade(WINNER, 1);
    await_rest();
    isolate(LOSER);
    upgrade(WINNER, 2);
    run_begin(LOSER, 2);
    heal();
    json_decref(send_object(LOSER, 409, API_UPDATE, "secrets", record(LOSER, 2, "deployed")));
    json_decref(send_object(LOSER, 409, API_UPDATE, "secrets", record(WINNER, 1, "deployed")));
    upgrade(WINNER, 3);
}

/* It waits for a pre-upgrade hook during the heal, and then goes on. */
static void test_a_run_that_goes_on_does_not_change_the_objects_that_stay(void **state)
{
    (void)state;
    upgrade(WINNER, 1);
    await_rest();
    isolate(LOSER);
    upgrade(WINNER, 2);
    run_begin(LOSER, 2);
    heal();
    json_decref(
        send_object(LOSER, 409, API_PATCH, "configmaps", jq("{'metadata':{'name':'app'},'data':{'2':'2'}}")));
    json_decref(send_object(LOSER, 409, API_CREATE, "configmaps",
                            jq("{'metadata':{'name':'extra'," OF_RELEASE "}}")));
    api_do(&api[LOSER], 409, API_DELETE, "configmaps", "default", "app", NULL);
    create(LOSER, "configmaps", jq("{'metadata':{'name':'unrelated'}}"));
    act_as(LOSER, "admin", "kubectl/1.35");
    patch(LOSER, "configmaps", jq("{'metadata':{'name':'app'},'data':{'own':'edit'}}"));
    await_rest();
    upgrade(WINNER, 3);
    assert_installed("{'0':'3','own':'edit'}");
}

static void test_a_fork_in_the_middle_of_a_run_loses_nothing(void **state)
{
    (void)state;
    upgrade(WINNER, 1);
    await_rest();
    run_begin(LOSER, 2);
    await_rest();
    isolate(LOSER);
    create(WINNER, "configmaps", jq("{'metadata':{'name':'unrelated'}}"));
    api[LOSER].extra.field_manager = "helm";
    patch(LOSER, "configmaps", jq("{'metadata':{'name':'app'},'data':{'2':'2'}}"));
    json_decref(send_object(LOSER, 200, API_UPDATE, "secrets", record(LOSER, 1, "superseded")));
    heal();
    assert_installed("{'0':'1','2':'2'}");
}

static json_t *await_report(size_t sides)
{
    for (int i = 0; i < 6000; i++) {
        json_auto_t *all = list("mergereports");
        assert_true(json_array_size(all) <= 1);
        if (json_array_size(json_at(json_array_get(all, 0), "sides")) == sides)
            return json_incref(json_array_get(all, 0));
        usleep(10000);
    }
    fail_msg("no report of %zu sides", sides);
    return NULL;
}

static void test_of_two_sides_that_lost_one_release_stays(void **state)
{
    (void)state;
    upgrade(WINNER, 1);
    await_rest();
    isolate(LOSER);
    isolate(THIRD);
    upgrade(THIRD, 2);
    upgrade(LOSER, 2);
    for (int i = 0; i < 10; i++) /* the longest branch prevails */
        create(WINNER, "configmaps", jq("{'metadata':{'generateName':'winner-'}}"));
    cluster_link_all(cluster, WINNER, true);
    cluster_link_all(cluster, LOSER, true);
    await_rest();
    json_auto_t *app = get(WINNER, "configmaps", "app");
    json_auto_t *stays = get(WINNER, "secrets", "sh.helm.release.v1.app.v2");
    size_t node = json_at(app, "data", "1") ? THIRD : LOSER;
    json_auto_t *expected = record(node, 2, "deployed");
    assert_installed(node == THIRD ? "{'0':'1','1':'2'}" : "{'0':'1','2':'2'}");
    assert_true(json_equal(json_at(stays, "data"), json_at(expected, "data")));
    assert_one_conflict("Helm release default/app");
    json_decref(await_report(3));
}

/* ---- reports ---- */

static void run_pod(size_t node, json_t *pod)
{
    json_auto_t *made = send_object(node, 201, API_CREATE, "pods", pod);
    api[node].extra.content_type = "application/merge-patch+json";
    api_do(&api[node], 200, API_PATCH, "pods/status", "default", kube_name(made),
           "{\"status\":{\"phase\":\"Running\"}}");
}

static void run_on_both_sides(const json_t *job, const json_t *cron)
{
    for (size_t node = WINNER; node <= LOSER; node += LOSER) {
        char name[16], host[16];
        snprintf(name, sizeof(name), "job-%zu", node);
        snprintf(host, sizeof(host), "node-%zu", node);
        act_as(node, "system:kube-controller-manager", NULL);
        run_pod(node, owned_pod(name, "Job", job, host));
        create(node, "jobs",
               jq("{'metadata':{'name':'cron-1','ownerReferences':[{'apiVersion':'batch/v1','kind':'CronJob',"
                  "'name':'cron','uid':'%s','controller':true}]}," JOB_SPEC "}",
                  kube_uid(cron)));
        act_as(node, "admin", NULL);
        create(node, "leases",
               jq("{'metadata':{'name':'leader'},'spec':{'holderIdentity':'%s','leaseDurationSeconds':600}}",
                  host));
    }
}

static void test_a_report_tells_what_was_lost_and_what_ran_twice(void **state)
{
    (void)state;
    create(WINNER, "serviceaccounts", jq("{'metadata':{'name':'default'}}"));
    create(WINNER, "secrets", jq("{'metadata':{'name':'s'},'stringData':{'a':'old'}}"));
    json_auto_t *job =
        send_object(WINNER, 201, API_CREATE, "jobs", jq("{'metadata':{'name':'job'}," JOB_SPEC "}"));
    json_auto_t *cron = send_object(
        WINNER, 201, API_CREATE, "cronjobs",
        jq("{'metadata':{'name':'cron'},'spec':{'schedule':'* * * * *','jobTemplate':{" JOB_SPEC "}}}"));
    await_rest();
    isolate(LOSER);
    run_on_both_sides(job, cron);
    patch(WINNER, "secrets", jq("{'metadata':{'name':'s'},'stringData':{'a':'winner'}}"));
    act_as(LOSER, "alice", NULL);
    patch(LOSER, "secrets", jq("{'metadata':{'name':'s'},'stringData':{'a':'first'}}"));
    patch(LOSER, "secrets", jq("{'metadata':{'name':'s'},'stringData':{'a':'second'}}"));
    create(LOSER, "configmaps", jq("{'metadata':{'name':'new'}}"));
    heal();
    json_auto_t *report = await_report(2);
    assert_json(json_at(report, "sides"), "[{'nodes':['node-0','node-1'],'prevailed':true,'byWitness':false},"
                                          "{'nodes':['node-2'],'prevailed':false,'byWitness':false}]");
    assert_json(
        json_at(report, "ranTwice"),
        "[{'what':'Lease','namespace':'default','name':'leader','instances':['node-2','node-0'],'count':2},"
        "{'what':'CronJob','namespace':'default','name':'cron','instances':['cron-1'],'count':1},"
        "{'what':'Job','namespace':'default','name':'job',"
        "'instances':['job-2 on node-2','job-0 on node-0'],'count':2}]");
    const json_t *writes = json_array_get(json_at(report, "writes"), 0),
                 *steps = json_at(writes, "notReplayed");
    assert_json(json_array_get(json_at(writes, "merged"), 0),
                "{'kind':'ConfigMap','namespace':'default','count':1}");
    assert_int_equal(json_array_size(steps), 2);
    assert_string_equal(json_str_or_empty(json_array_get(steps, 0), "outcome"), "Lost");
    assert_string_equal(json_str_or_empty(json_array_get(steps, 0), "user"), "alice");
    assert_string_equal(json_str_or_empty(json_array_get(steps, 1), "outcome"), "Superseded");
    assert_null(json_at(report, "incomplete"));
}

static void test_a_report_survives_a_restart_after_the_replay(void **state)
{
    (void)state;
    isolate(LOSER);
    create(LOSER, "configmaps", jq("{'metadata':{'name':'new'}}"));
    create(WINNER, "configmaps", jq("{'metadata':{'name':'other'}}"));
    assert_true(cluster_wait(winner_is_final, cluster, NULL));
    cluster_link_all(cluster, LOSER, true);
    for (int i = 0; !exists("configmaps", "new"); i++) {
        assert_true(i < 60000);
        usleep(1000);
    }
    api_fixture_end(&api[LOSER]);
    api_fixture_serve(&api[LOSER]);
    json_auto_t *report = await_report(2);
    assert_json(json_at(json_array_get(json_at(report, "writes"), 0), "merged"),
                "[{'kind':'ConfigMap','namespace':'default','count':1}]");
}

static void give_up_pod(const char *name, int (*how)(struct client *, const json_t *, struct err *))
{
    struct client *manager =
        api_local_client(api[WINNER].server, "system:kube-controller-manager", api_masters + 1, 1);
    json_auto_t *pod = get(WINNER, "pods", name);
    assert_int_equal(how(manager, pod, NULL), 0);
    api_local_client_free(manager);
}

/* As under Strict: a replica is evicted, and the pod of a StatefulSet is removed when it has been fenced. */
static void test_a_side_that_wrote_nothing_reports_what_ran_twice(void **state)
{
    (void)state;
    json_auto_t *web = jq("{'apiVersion':'apps/v1','metadata':{'name':'web','uid':'1'}}");
    json_auto_t *db = jq("{'apiVersion':'apps/v1','metadata':{'name':'db','uid':'2'}}");
    create(WINNER, "serviceaccounts", jq("{'metadata':{'name':'default'}}"));
    run_pod(WINNER, owned_pod("web-a", "ReplicaSet", web, "node-2"));
    run_pod(WINNER, owned_pod("db-0", "StatefulSet", db, "node-2"));
    await_rest();
    isolate(LOSER);
    give_up_pod("web-a", eviction_request);
    give_up_pod("db-0", eviction_remove);
    run_pod(WINNER, owned_pod("web-b", "ReplicaSet", web, "node-0"));
    run_pod(WINNER, owned_pod("db-0", "StatefulSet", db, "node-0"));
    sleep(10); /* a shorter partition is not reported */
    heal();
    json_auto_t *report = await_report(2);
    assert_json(json_at(report, "sides"), "[{'nodes':['node-0','node-1'],'prevailed':true,'byWitness':false},"
                                          "{'nodes':['node-2'],'prevailed':false,'byWitness':false}]");
    assert_json(json_at(report, "ranTwice"), "[{'what':'Replicas','namespace':'default','name':'web',"
                                             "'instances':['web-a on node-2','web-b on node-0'],'count':2}]");
}

static bool is_removed(struct cluster *c, void *path)
{
    (void)c;
    return access(path, F_OK) != 0;
}

/* Restarts a node with this journal, and waits until it is done with it. */
static void report_journal(size_t node, json_t *journal)
{
    char chain[2 * TX_ID_SIZE + 1];
    mem_auto char *path = mem_printf("%s/merge.json", api[node].server->data_dir);
    hex_encode(chain, ledger_chain_id(api[node].ledger), TX_ID_SIZE);
    json_set_str(journal, "chain", chain);
    api_fixture_end(&api[node]);
    assert_int_equal(json_dump_file(journal, path, 0), 0);
    api_fixture_serve(&api[node]);
    for (int i = 0; !cluster_wait(is_removed, cluster, path); i++)
        assert_true(i < 3);
}

/* The journal of a node that has rolled back a write of node `writer`, which was out of reach. */
static json_t *journal_of(const char *side, size_t writer, int64_t fork_us, int64_t end_us)
{
    char key[2 * TX_KEY_SIZE + 1];
    hex_encode(key, cluster->nodes[writer].key, TX_KEY_SIZE);
    return jq("{'side':%s,'others':{'node-%zu':true},'signers':{'%s':true},'fork':%jd,'start':%jd,"
              "'apartUntil':%jd,'end':%jd}",
              side, writer, key, (intmax_t)fork_us, (intmax_t)fork_us, (intmax_t)end_us, (intmax_t)end_us);
}

static void test_following_another_branch_for_a_moment_is_no_loss(void **state)
{
    (void)state;
    isolate(LOSER);
    int64_t fork_us = ledger_clock_us(api[WINNER].ledger);
    create(WINNER, "configmaps", jq("{'metadata':{'name':'new'}}"));
    assert_true(cluster_wait(winner_is_final, cluster, NULL));
    int64_t end_us = ledger_clock_us(api[WINNER].ledger);
    heal();
    json_auto_t *won = journal_of("{'node-0':true,'node-1':true}", LOSER, fork_us, end_us);
    report_journal(WINNER, won);
    json_auto_t *reports = list("mergereports");
    assert_int_equal(json_array_size(reports), 0);

    json_auto_t *lost = journal_of("{'node-2':true}", THIRD, fork_us, end_us);
    report_journal(LOSER, lost);
    json_auto_t *report = await_report(2);
    assert_json(json_at(json_array_get(json_at(report, "sides"), 1), "nodes"), "['node-2']");
}

static void test_a_report_that_is_refused_is_given_up(void **state)
{
    (void)state;
    json_auto_t *journal = jq("{'reports':{'merge-1':{'writes':[{'node':false}]}}}");
    report_journal(LOSER, journal);
    json_auto_t *reports = list("mergereports");
    assert_int_equal(json_array_size(reports), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

static const struct CMUnitTest tests[] = {
    TEST(test_a_lost_release_takes_no_volume_and_leaves_no_hook),
    TEST(test_a_pending_upgrade_loses_to_an_uninstall_after_a_restart),
    TEST(test_edits_follow_a_release_that_both_sides_installed),
    TEST(test_the_record_that_lost_is_kept_with_its_conflict),
    TEST(test_a_run_that_goes_on_does_not_overwrite_the_revision_that_stays),
    TEST(test_a_run_that_goes_on_does_not_change_the_objects_that_stay),
    TEST(test_a_fork_in_the_middle_of_a_run_loses_nothing),
    TEST(test_of_two_sides_that_lost_one_release_stays),
    TEST(test_a_report_tells_what_was_lost_and_what_ran_twice),
    TEST(test_a_report_survives_a_restart_after_the_replay),
    TEST(test_a_side_that_wrote_nothing_reports_what_ran_twice),
    TEST(test_following_another_branch_for_a_moment_is_no_loss),
    TEST(test_a_report_that_is_refused_is_given_up),
};

UNIT_MAIN(tests)
