/* What a server does on behalf of an agent: requests to other nodes, and API requests with wider rights. */
#include "agents_fixture.h"

#include "helpers/agent_replicas.h"
#include "helpers/move.h"

static const struct client_resource snapshots = {"katena.io", "v1alpha1", "claimsnapshots"};

/* Takes the question. An accepted request has to reach the node, and a refused one must not. */
static int relay(struct agent *a, const char *node, const char *service, json_t *question)
{
    int before = relayed.count;
    json_auto_t *request =
        json_pack("{ss ss ss so}", "op", "rpc", "node", node, "service", service, "question", question);
    flow_auto_fd int fd = mux_open(a->mux, request, false);
    int rc = mux_read_reply(fd, AGENT_PATIENCE_S, NULL, &err);
    assert_stream_has(fd, rc ? "" : node);
    assert_int_equal(relayed.count, before + !rc);
    return rc;
}

#define assert_relayed(a, node, service, ...) assert_int_equal(relay(a, node, service, jq(__VA_ARGS__)), 0)
#define assert_forbidden(a, node, service, ...) \
    assert_int_equal(relay(a, node, service, jq(__VA_ARGS__)), ERR_FORBIDDEN)
#define assert_passed_on(member, ...) assert_json(json_at(relayed.last, "question", member), __VA_ARGS__)

/* Gives an agent the permission for replicas, and connects it when the server knows that. */
static struct agent *connect_with_replicas(const char *name)
{
    struct agent *before = agent_connect(name);
    label_node(name, AGENT_ALLOW_REPLICAS);
    await(before->ended);
    return agent_connect(name);
}

/* Each Move has the name of its pod. */
static void add_move(const char *pod, const char *from, const char *to)
{
    add_pod(pod, from);
    admin_patch(&api, "pods/status", pod, "{'status':{'phase':'Running'}}");
    admin_create(&api, "moves", "{'metadata':{'name':'%s'},'spec':{'pod':'%s','mode':'Restart'}}", pod, pod);
    admin_patch(&api, "moves/status", pod,
                "{'status':{'phase':'Preparing','mode':'Restart','podUID':'%s','from':'%s','to':'%s'}}",
                admin_uid(&api, "pods", pod), from, to);
}

static void end_move(const char *name, const char *phase)
{
    admin_patch(&api, "moves/status", name, "{'status':{'phase':'%s'}}", phase);
}

/* ---- requests to other nodes ---- */

static void test_only_listed_services_are_relayed_and_in_the_name_of_the_agent(void **state)
{
    (void)state;
    static const char *const of_servers[] = {AGENT_WAKE_SERVICE, AGENT_BACKUP_CHUNKS, AGENT_BACKUP_NOW,
                                             AGENT_REPLICAS_CHECK, "image-blobs"};
    agent_connect("shed");
    struct agent *barn = agent_connect("barn");
    for (size_t i = 0; i < sizeof(of_servers) / sizeof(*of_servers); i++) {
        assert_relayed(barn, "node", of_servers[i], "{'agent':'shed','forAgent':false}");
        assert_passed_on("agent", "'barn'");
        assert_passed_on("forAgent", "true");
        assert_int_equal(relay(barn, "shed", of_servers[i], jq("{}")), ERR_NOT_FOUND);
    }
    assert_int_equal(relay(barn, "node", REPLICATION_LISTING_SERVICE, jq("{}")), ERR_METHOD);
    assert_int_equal(relay(barn, "node", AGENT_REPLICAS_BLOBS, jq("{}")), ERR_METHOD);
    assert_int_equal(relay(barn, "node", AGENT_WAKE_SERVICE, jq("[]")), ERR_BAD_REQUEST);

    assert_relayed(barn, "node", "blobs", "{'shelf':'update'}");
    assert_int_equal(relay(barn, "shed", "blobs", jq("{'shelf':'update'}")), ERR_NOT_FOUND);
    assert_forbidden(barn, "node", "blobs", "{'shelf':'backup'}");
}

static void test_an_agent_downloads_only_the_images_of_its_pods(void **state)
{
    (void)state;
    add_move("arriving", "shed", "barn");
    admin_create(&api, "pods",
                 "{'metadata':{'name':'static','annotations':{'kubernetes.io/config.mirror':'x'}},"
                 "'spec':{'nodeName':'barn','containers':[{'name':'c','image':'static:1'}]}}");
    struct agent *barn = agent_connect("barn");
    assert_relayed(barn, "node", "image-offer", "{'name':'docker.io/library/barn:1'}");
    assert_relayed(barn, "node", "image-offer", "{'imported':true}");
    assert_forbidden(barn, "node", "image-offer", "{'name':'docker.io/library/shed:1'}");
    assert_forbidden(barn, "node", "image-offer", "{'name':'docker.io/library/static:1'}");
    assert_relayed(barn, "node", "image-blobs", "{'images':{'docker.io/library/shed:1':true}}");
    assert_passed_on("images", "{'docker.io/library/barn:1':true,'docker.io/library/arriving:1':true}");
}

static void test_an_agent_fetches_only_copies_that_are_its_own_or_sent_to_it(void **state)
{
    (void)state;
    add_volume("own", STORAGE_KEPT, "barn", NULL);
    add_volume("foreign", STORAGE_KEPT, "node", NULL);
    add_volume("drained", STORAGE_KEPT, "node", jq("{'on':{},'last':true}"));
    struct agent *shed = connect_with_replicas("shed"), *barn = agent_connect("barn");
    assert_relayed(barn, "shed", "blobs", "{'shelf':'volume-own'}");
    assert_json(json_at(relayed.last, "service"), "'blobs'");
    assert_int_equal(relay(barn, "unknown", "blobs", jq("{'shelf':'volume-own'}")), ERR_NOT_FOUND);
    assert_forbidden(barn, "node", "blobs", "{'shelf':'volume-foreign'}");
    assert_forbidden(barn, "node", "blobs", "{'shelf':'volume-drained'}");
    assert_forbidden(barn, "node", REPLICATION_PACK_SERVICE, "{'volume':'drained'}");

    assert_relayed(shed, "node", "blobs", "{'shelf':'volume-foreign'}");
    assert_json(json_at(relayed.last, "service"), "'" AGENT_REPLICAS_BLOBS "'");
    assert_relayed(shed, "node", "blobs", "{'shelf':'volume-drained'}");
    assert_json(json_at(relayed.last, "service"), "'blobs'");
    assert_forbidden(shed, "node", "blobs", "{'shelf':'backup'}");
    assert_relayed(shed, "barn", REPLICATION_PACK_SERVICE, "{'volume':'drained'}");
    assert_forbidden(shed, "node", REPLICATION_PACK_SERVICE, "{'volume':'foreign'}");
}

static void test_only_the_primary_stores_and_deletes_replicas(void **state)
{
    (void)state;
    static const char *const stores[] = {AGENT_REPLICAS_STORE, KEPT_SERVICE};
    add_agent("silo");
    add_volume("own", STORAGE_KEPT, "barn", jq("{'on':{'shed':{}}}"));
    add_volume("local", STORAGE_LOCAL, "barn", NULL);
    add_volume("foreign", STORAGE_KEPT, "node", NULL);
    connect_with_replicas("shed");
    struct agent *barn = agent_connect("barn");
    for (size_t i = 0; i < 2; i++) {
        assert_relayed(barn, "node", stores[i], "{'volume':'own'}");
        assert_relayed(barn, "shed", stores[i], "{'volume':'own','holder':'node'}");
        assert_passed_on("holder", "'barn'");
        assert_forbidden(barn, "silo", stores[i], "{'volume':'own'}");
        assert_forbidden(barn, "shed", stores[i], "{'volume':'local'}");
        assert_forbidden(barn, "shed", stores[i], "{'volume':'foreign'}");
    }
    assert_relayed(barn, "silo", AGENT_REPLICAS_DELETE, "{'volume':'own'}");
    assert_forbidden(barn, "shed", AGENT_REPLICAS_DELETE, "{'volume':'own'}"); /* the volume lists that one */
    assert_forbidden(barn, "silo", AGENT_REPLICAS_DELETE, "{'volume':'foreign'}");
}

static void test_only_the_primary_and_a_lost_one_compare_replicas(void **state)
{
    (void)state;
    static const char *const services[] = {REPLICATION_REPLICAS_SERVICE, REPLICATION_BASELINE_SERVICE,
                                           REPLICATION_CHANGES_SERVICE};
    add_volume("own", STORAGE_KEPT, "barn", NULL);
    add_volume("lost", STORAGE_KEPT, "node", jq("{'on':{},'former':{'barn':'/data/lost'}}"));
    add_volume("foreign", STORAGE_KEPT, "node", jq("{'on':{'barn':{}}}"));
    agent_connect("shed");
    struct agent *barn = agent_connect("barn");
    for (size_t i = 0; i < 3; i++) {
        assert_relayed(barn, "shed", services[i], "{'volume':'own'}");
        assert_relayed(barn, "node", services[i], "{'volume':'lost','base':{'volume':'lost'}}");
        assert_forbidden(barn, "node", services[i], "{'volume':'foreign'}");
        assert_forbidden(barn, "node", services[i], "{'volume':'own','base':{'volume':'foreign'}}");
    }
}

/* It has the name of its claim and of its volume. */
static void add_snapshot(const char *name, const char *node)
{
    admin_create(&api, "persistentvolumeclaims",
                 "{'metadata':{'name':'%s'},'spec':{'accessModes':['ReadWriteOnce'],'resources':{'requests':"
                 "{'storage':'1Gi'}}}}",
                 name);
    admin_create(&api, "claimsnapshots", "{'metadata':{'name':'%s'},'spec':{'claim':'%s'}}", name, name);
    admin_patch(&api, "claimsnapshots/status", name, "{'status':{'node':'%s','volume':'%s'}}", node, name);
}

static void test_an_agent_fetches_only_a_snapshot_that_it_has_to_restore(void **state)
{
    (void)state;
    add_snapshot("wanted", "node");
    add_snapshot("other", "node");
    admin_create(&api, "persistentvolumeclaims",
                 "{'metadata':{'name':'restored','annotations':{'" STORAGE_SELECTED_NODE
                 "':'barn','" STORAGE_PROVISIONER "':'" STORAGE_LOCAL "'}},'spec':{'accessModes':"
                 "['ReadWriteOnce'],'resources':{'requests':{'storage':'1Gi'}},'dataSourceRef':{'apiGroup':"
                 "'katena.io','kind':'ClaimSnapshot','name':'wanted'}}}");
    agent_connect("shed");
    struct agent *barn = connect_with_replicas("barn");
    assert_relayed(barn, "shed", "blobs", "{'shelf':'snapshots-wanted'}");
    assert_forbidden(barn, "node", "blobs", "{'shelf':'snapshots-other'}");
    admin_patch(&api, "claimsnapshots/status", "wanted", "{'status':{'volume':null}}");
    assert_forbidden(barn, "node", "blobs", "{'shelf':'snapshots-'}");
}

static void test_only_the_nodes_of_a_move_ask_each_other_for_the_pod(void **state)
{
    (void)state;
    static const char *const data[] = {MOVE_SERVICE_FOLDERS, MOVE_SERVICE_STREAM};
    add_agent("silo");
    add_move("web", "barn", "shed");
    mem_auto char *uid = mem_strdup(admin_uid(&api, "pods", "web"));
    struct agent *source = agent_connect("barn"), *target = agent_connect("shed"),
                 *other = agent_connect("silo");
    assert_relayed(source, "shed", MOVE_SERVICE_STATE, "{'uid':'%s','offer':{}}", uid);
    assert_relayed(target, "barn", MOVE_SERVICE_STATE, "{'uid':'%s'}", uid);
    assert_forbidden(target, "barn", MOVE_SERVICE_STATE, "{'uid':'%s','offer':{}}", uid);
    assert_forbidden(source, "silo", MOVE_SERVICE_STATE, "{'uid':'%s'}", uid);
    assert_forbidden(other, "shed", MOVE_SERVICE_STATE, "{'uid':'%s'}", uid);
    admin_patch(&api, "moves/status", "web", "{'status':{'podUID':null}}");
    assert_forbidden(source, "shed", MOVE_SERVICE_STATE, "{}");
    admin_patch(&api, "moves/status", "web", "{'status':{'podUID':'%s'}}", uid);
    for (size_t i = 0; i < 2; i++) {
        assert_relayed(target, "barn", data[i], "{'uid':'%s'}", uid);
        assert_forbidden(source, "shed", data[i], "{'uid':'%s'}", uid);
        assert_forbidden(other, "barn", data[i], "{'uid':'%s'}", uid);
        assert_forbidden(target, "barn", data[i], "{'uid':'%s'}", admin_uid(&api, "pods", "barn"));
    }
    end_move("web", "Failed");
    assert_relayed(target, "barn", MOVE_SERVICE_STATE, "{'uid':'%s'}", uid);
    assert_forbidden(target, "barn", MOVE_SERVICE_STREAM, "{'uid':'%s'}", uid);
}

static void test_a_download_over_a_limited_link_counts_for_the_server(void **state)
{
    (void)state;
#define LIMIT "{'metadata':{'annotations':{'katena.io/bandwidth-limit':%s}}}"
#define assert_counts_for(source, node)                                                \
    assert_relayed(barn, source, "blobs", "{'shelf':'volume-own','bulkFor':'other'}"); \
    assert_passed_on("bulkFor", "'" node "'")
    add_volume("own", STORAGE_KEPT, "barn", NULL);
    admin_create(&api, "nodes", "{'metadata':{'name':'node'}}");
    agent_connect("shed");
    struct agent *barn = agent_connect("barn");
    admin_patch(&api, "nodes", "node", LIMIT, "'256k'");
    assert_counts_for("shed", "barn");
    label_node("node", "katena.io/metered");
    assert_counts_for("shed", "node");
    assert_counts_for("node", "barn");
    admin_patch(&api, "nodes", "node", LIMIT, "null");
    assert_counts_for("shed", "barn");
    admin_patch(&api, "nodes", "shed", LIMIT, "'256k'");
    assert_counts_for("shed", "node");

    assert_relayed(barn, "node", "image-blobs", "{}");
    assert_passed_on("bulkFor", "'barn'");
    assert_relayed(barn, "node", AGENT_BACKUP_CHUNKS, "{'bulkFor':'other'}");
    assert_passed_on("bulkFor", "'barn'");
}

/* ---- API requests with wider rights ---- */

/* Takes the body. */
static int send_body(struct agent *a, struct client_request request, json_t *body)
{
    json_auto_t *owned = body;
    request.body = owned;
    return agent_do(a, request, NULL);
}

static void test_an_agent_writes_only_its_own_progress_into_an_upgrade_order(void **state)
{
    (void)state;
    static const char *const others[][2] = {{"kube-system", "coredns-custom"}, {"default", "katena-update"}};
#define CONFIG "{'metadata':{'namespace':'%s','name':'%s'},'data':{%s}}"
    struct agent *barn = agent_connect("barn");
    struct client_request update = {CLIENT_UPDATE, kube_configmaps, NULL, "kube-system",
                                    .name = "katena-update"};
    admin_create(&api, "configmaps", CONFIG, update.namespace, update.name, "'version':'9'");
    json_auto_t *report =
        jq(CONFIG, update.namespace, update.name, "'version':'6','agent.barn':'done','agent.shed':'done'");
    assert_int_equal(send_body(barn, update, json_incref(report)), 0);
    json_auto_t *order = admin_get(&api, "configmaps", "kube-system/katena-update");
    assert_json(json_at(order, "data"), "{'version':'9','agent.barn':'done'}");

    struct client_request request = update;
    request.verb = CLIENT_PATCH;
    request.patch = CLIENT_PATCH_MERGE;
    assert_int_equal(send_body(barn, request, json_incref(report)), ERR_FORBIDDEN);
    request = update;
    request.resource = kube_secrets;
    assert_int_equal(send_body(barn, request, json_incref(report)), ERR_FORBIDDEN);
    request = update;
    request.subresource = "status";
    assert_int_not_equal(send_body(barn, request, json_incref(report)), 0);
    for (size_t i = 0; i < 2; i++) {
        update.namespace = others[i][0];
        update.name = others[i][1];
        assert_int_equal(send_body(barn, update, jq(CONFIG, update.namespace, update.name, "")),
                         ERR_FORBIDDEN);
    }
}

/* The agent deletes the data of the snapshots that the list omits. */
static void test_the_list_of_snapshots_has_all_of_the_agent_or_fails(void **state)
{
    (void)state;
    const struct client_request list = {CLIENT_LIST, .resource = snapshots};
    json_auto_t *result = NULL;
    add_snapshot("a", "shed");
    add_snapshot("b", "barn");
    add_snapshot("c", "node");
    struct agent *barn = agent_connect("barn");
    assert_int_equal(agent_do(barn, list, &result), 0);
    assert_int_equal(json_array_size(json_at(result, "items")), 1);
    assert_string_equal(kube_name(json_array_get(json_at(result, "items"), 0)), "b");
    json_auto_t *role = admin_get(&api, "clusterroles", "system:katena:snapshots:agents");
    admin_patch(&api, "clusterroles", kube_name(role), "{'rules':[]}");
    assert_int_equal(agent_do(barn, list, NULL), ERR_FORBIDDEN);
    json_decref(admin_ask(&api, API_PATCH, "clusterroles", kube_name(role),
                          json_pack("{sO}", "rules", json_at(role, "rules"))));
}

static int report(struct agent *a, enum client_patch type, const char *uid, const char *status)
{
    return send_body(
        a, (struct client_request){CLIENT_PATCH, kube_moves, "status", "default", "web", .patch = type},
        jq("{'metadata':{'uid':'%s','labels':{'a':'b'}},'status':%s}", uid, status));
}

static void test_only_the_nodes_of_a_move_read_it_and_report_its_progress(void **state)
{
    (void)state;
    const struct client_request get = {CLIENT_GET, kube_moves, NULL, "default", .name = "web"};
    add_agent("silo");
    add_move("web", "barn", "shed");
    mem_auto char *uid = mem_strdup(admin_uid(&api, "moves", "web"));
    struct agent *source = agent_connect("barn"), *target = agent_connect("shed"),
                 *other = agent_connect("silo");
    assert_int_equal(agent_do(source, get, NULL), 0);
    assert_int_equal(agent_do(other, get, NULL), ERR_FORBIDDEN);
    assert_int_equal(report(other, CLIENT_PATCH_MERGE, uid, "{'phase':'Failed'}"), ERR_FORBIDDEN);
    assert_int_equal(report(source, CLIENT_PATCH_MERGE, "earlier", "{'phase':'Failed'}"), ERR_CONFLICT);
    assert_int_equal(report(source, CLIENT_PATCH_STRATEGIC, uid, "{'phase':'Failed'}"), ERR_CONFLICT);
    assert_int_equal(report(source, CLIENT_PATCH_MERGE, uid, "null"), ERR_CONFLICT);
    mem_auto char *oversized = mem_printf("{'reason':'%40000s'}", "");
    assert_int_equal(report(source, CLIENT_PATCH_MERGE, uid, oversized), ERR_FORBIDDEN);

    assert_int_equal(report(target, CLIENT_PATCH_MERGE, uid,
                            "{'phase':'Succeeded','podUID':'x','from':'silo','to':'silo','mode':'Memory'}"),
                     0);
    assert_int_equal(report(source, CLIENT_PATCH_MERGE, uid, "{'phase':'Failed'}"), ERR_CONFLICT);
    json_auto_t *move = NULL;
    assert_int_equal(agent_do(target, get, &move), 0);
    assert_json(json_at(move, "status"),
                "{'phase':'Succeeded','mode':'Restart','podUID':'%s','from':'barn','to':'shed'}",
                admin_uid(&api, "pods", "web"));
    assert_null(kube_label(move, "a"));
}

/* uid NULL: that of the pod. */
static int bind_to(struct agent *a, const char *pod, const char *uid, const char *node)
{
    return send_body(a, (struct client_request){CLIENT_CREATE, kube_pods, "binding", "default", .name = pod},
                     jq("{'metadata':{'name':'%s','uid':'%s','annotations':{'" MOVE_BRINGS
                        "':'data','a':'b'}},"
                        "'target':{'name':'%s'}}",
                        pod, uid ?: admin_uid(&api, "pods", pod), node));
}

static void test_an_agent_binds_only_a_pod_that_it_is_migrating(void **state)
{
    (void)state;
    add_agent("silo");
    add_move("web", "barn", "shed");
    struct agent *source = agent_connect("barn"), *target = agent_connect("shed"),
                 *other = agent_connect("silo");
    assert_int_equal(bind_to(target, "barn", NULL, "shed"), ERR_FORBIDDEN);
    assert_int_equal(bind_to(source, "missing", NULL, "shed"), ERR_FORBIDDEN);
    assert_int_equal(bind_to(other, "web", NULL, "silo"), ERR_FORBIDDEN);
    assert_int_equal(bind_to(source, "web", NULL, "silo"), ERR_FORBIDDEN);
    assert_int_equal(bind_to(source, "web", "earlier", "shed"), ERR_FORBIDDEN);

    assert_int_equal(bind_to(source, "web", NULL, "shed"), 0);
    json_auto_t *pod = admin_get(&api, "pods", "web");
    assert_json(json_at(pod, "spec", "nodeName"), "'shed'");
    assert_json(json_at(pod, "metadata", "annotations"), "{'" MOVE_BRINGS "':'data'}");
    assert_int_equal(bind_to(target, "web", NULL, "barn"), ERR_FORBIDDEN);

    end_move("web", "Failed");
    assert_int_equal(bind_to(source, "web", NULL, "shed"), ERR_FORBIDDEN);
    assert_int_equal(bind_to(source, "web", NULL, "barn"), 0);
    assert_int_equal(bind_to(target, "web", NULL, "shed"), ERR_FORBIDDEN);
    assert_string_equal(admin_read(&api, "pods", "web", "spec", "nodeName"), "barn");
}

static const struct CMUnitTest tests[] = {
    AGENTS_CASE(test_only_listed_services_are_relayed_and_in_the_name_of_the_agent),
    AGENTS_CASE(test_an_agent_downloads_only_the_images_of_its_pods),
    AGENTS_CASE(test_an_agent_fetches_only_copies_that_are_its_own_or_sent_to_it),
    AGENTS_CASE(test_only_the_primary_stores_and_deletes_replicas),
    AGENTS_CASE(test_only_the_primary_and_a_lost_one_compare_replicas),
    AGENTS_CASE(test_an_agent_fetches_only_a_snapshot_that_it_has_to_restore),
    AGENTS_CASE(test_only_the_nodes_of_a_move_ask_each_other_for_the_pod),
    AGENTS_CASE(test_a_download_over_a_limited_link_counts_for_the_server),
    AGENTS_CASE(test_an_agent_writes_only_its_own_progress_into_an_upgrade_order),
    AGENTS_CASE(test_the_list_of_snapshots_has_all_of_the_agent_or_fails),
    AGENTS_CASE(test_only_the_nodes_of_a_move_read_it_and_report_its_progress),
    AGENTS_CASE(test_an_agent_binds_only_a_pod_that_it_is_migrating),
};
SHARED_MAIN(tests, agents_open_server, agents_close_server)
