/* Which connections of agents a server accepts, how it records them, and what it responds and routes. */
#include "agents_fixture.h"

#include "audit/audit.h"

#define NEVER_FINAL "9000000000000000000" /* a resourceVersion that the chain has not reached */

static const char *annotation(const char *node, const char *name)
{
    return admin_read(&api, "nodes", node, "metadata", "annotations", name);
}

static void record_server(const char *node, const char *server)
{
    agents_register(API_PATCH, node, jq("{'metadata':{'annotations':{'" AGENT_SERVER "':'%s'}}}", server));
}

/* server NULL: the node is not known as an agent. */
static bool is_routed_through(const char *node, const char *server)
{
    mem_auto char *found = agents_server_of(agents, node);
    return found && server ? !strcmp(found, server) : found == server;
}

/* ---- accepting ---- */

static void test_an_agent_learns_the_cluster_and_its_changes(void **state)
{
    (void)state;
    struct agent *barn = agent_connect("barn");
    const json_t *cluster = agent_last(barn, "state");
    assert_json(json_at(cluster, "server"), "'node'");
    assert_json(json_at(cluster, "serviceCIDR"), "'" API_SERVICE_CIDR "'");
    assert_json(json_at(cluster, "urls"), "{'node':'https://192.0.2.50:6443'}");
    assert_json(json_at(cluster, "live"), "{'node':true}");
    assert_json(json_at(cluster, "majority"), "true");
    assert_json(json_at(cluster, "metered"), "false");

    label_node("barn", "katena.io/metered");
    await(json_bool_at(agent_last(barn, "state"), "metered"));
    assert_int_equal(agent_count(barn, "", "state"), 2);
    situation.minority = true;
    admin_create(&api, "nodes", "{'metadata':{'name':'node'}}");
    await(!json_bool_at(agent_last(barn, "state"), "majority"));
}

static void test_removing_an_agent_ends_its_connection_and_its_certificate(void **state)
{
    (void)state;
    struct agent *barn = agent_connect("barn"), *shed = agent_connect("shed");
    mem_auto char *uid = mem_strdup(admin_uid(&api, "nodes", "barn"));
    assert_null(agent_dial_as("shed", uid));
    admin_delete(&api, "nodes", "barn");
    await(barn->ended);
    assert_null(agent_dial_as("barn", uid));
    assert_true(is_routed_through("barn", NULL));

    add_agent("barn");
    barn = agent_connect("barn");
    assert_null(agent_dial_as("barn", uid));
    assert_int_equal(err.code, ERR_UNAVAILABLE);
    admin_patch(&api, "nodes", "barn", "{'metadata':{'finalizers':['example.com/stay']}}");
    admin_delete(&api, "nodes", "barn");
    await(barn->ended);
    agent_ping(shed);
}

static void test_only_the_permission_for_replicas_makes_an_agent_reconnect(void **state)
{
    (void)state;
    struct agent *barn = agent_connect("barn"), *shed = agent_connect("shed");
    label_node("shed", AGENT_ALLOW_INGRESS);
    admin_create(&api, "nodes", "{'metadata':{'name':'server'}}");
    label_node("barn", AGENT_ALLOW_REPLICAS);
    await(barn->ended);
    agent_ping(shed);
    assert_null(agent_dial_as("server", admin_uid(&api, "nodes", "server")));
}

static void test_a_server_accepts_only_between_its_start_and_its_stop(void **state)
{
    (void)state;
    struct agent *barn = agent_connect("barn");
    agents_stop(agents);
    await(barn->ended);
    struct agent *late = agent_dial_as("barn", admin_uid(&api, "nodes", "barn"));
    assert_null(late);
    agents_free(agents);

    agents_hold_start = true;
    agents_begin();
    await(!is_routed_through("barn", NULL));
    assert_null(agent_dial_as("barn", admin_uid(&api, "nodes", "barn")));
    agents_hold_start = false;
    agent_connect("barn");
}

static void test_a_new_connection_replaces_the_old_one_and_their_number_is_limited(void **state)
{
    (void)state;
    struct agent *first = agent_connect("barn"), *second = agent_dial("barn");
    agent_dial("barn");
    agent_dial("barn");
    assert_null(agent_dial_as("barn", admin_uid(&api, "nodes", "barn")));
    assert_int_equal(err.code, ERR_TOO_MANY);
    assert_non_null(agent_dial_as("shed", admin_uid(&api, "nodes", "shed")));

    json_auto_t *request = jq("{'op':'usage'}"), *echo = NULL;
    flow_auto_fd int fd = -1;
    agent_ping(first);
    assert_int_equal(agents_open(agents, "shed", request, false, &fd, &err), ERR_UNAVAILABLE);
    assert_true(agent_greet(second, jq("{}")));
    await(first->ended);
    assert_int_equal(agents_open(agents, "barn", request, false, &fd, &err), 0);
    assert_int_equal(mux_read_reply(fd, AGENT_PATIENCE_S, &echo, &err), 0);
    assert_true(json_equal(echo, request));
}

/* Takes the hello. */
static void assert_refused(json_t *hello, const char *reason)
{
    struct agent *barn = agent_dial("barn");
    assert_false(agent_greet(barn, hello));
    assert_contains(json_or_empty_(agent_last(barn, "refused")), reason);
}

/* The agent would stop the pods that such a server does not have. */
static void test_a_server_that_may_lack_pods_of_the_agent_refuses_it(void **state)
{
    (void)state;
    json_auto_t *unknown = jq("{'previous':'other','pods':{'unknown':'" NEVER_FINAL "'}}");
    assert_true(agent_greet(agent_dial("barn"), json_incref(unknown)));
    situation.behind = true;
    assert_refused(jq("{'previous':'node'}"), "catching up");
    situation.behind = false;

    situation.probing = situation.probe_fails = true;
    assert_refused(json_incref(unknown), "in a minority");
    assert_refused(jq("{'pods':{'%s':'" NEVER_FINAL "'}}", admin_uid(&api, "pods", "shed")), "in a minority");

    json_set_str(unknown, "previous", "node");
    assert_true(agent_greet(agent_dial("barn"), json_incref(unknown)));
    assert_true(agent_greet(agent_dial("barn"),
                            jq("{'pods':{'%s':'" NEVER_FINAL "'}}", admin_uid(&api, "pods", "barn"))));
    json_auto_t *pod = admin_get(&api, "pods", "shed");
    await(api_is_final(api.server, pod));
    const char *final = json_str(pod, "metadata", "resourceVersion");
    assert_true(agent_greet(agent_dial("barn"), jq("{'pods':{'deleted':'%s'}}", final)));
}

/* ---- presence ---- */

static void test_a_node_names_the_server_for_as_long_as_it_has_the_connection(void **state)
{
    (void)state;
    add_agent("silo");
    record_server("silo", "other");
    await(is_routed_through("silo", "other"));
    assert_true(is_routed_through("barn", ""));
    struct agent *shed = agent_connect("shed"), *barn = agent_connect("barn");
    assert_true(is_routed_through("barn", "node"));
    await(!strcmp(annotation("shed", AGENT_SERVER), "node") &&
          !strcmp(annotation("barn", AGENT_SERVER), "node"));
    assert_string_equal(annotation("barn", AGENT_SITE), "");
    mem_auto char *version = mem_strdup(admin_read(&api, "nodes", "shed", "metadata", "resourceVersion"));

    mux_close(barn->mux);
    await(!*annotation("barn", AGENT_SERVER));
    agent_ping(shed);
    assert_string_equal(admin_read(&api, "nodes", "shed", "metadata", "resourceVersion"), version);
    assert_string_equal(annotation("silo", AGENT_SERVER), "other");
}

/* A server whose connection is dead must not undo a failover. */
static void test_a_server_takes_an_agent_back_only_after_it_has_responded(void **state)
{
    (void)state;
    record_server("barn", "node");
    await(is_routed_through("barn", "node"));
    struct agent *barn = agent_connect("barn");
    size_t polls = agent_count(barn, "", "poll");
    record_server("barn", "other");
    await(agent_count(barn, "", "poll") > polls);
    assert_string_equal(annotation("barn", AGENT_SERVER), "other");
    assert_true(is_routed_through("barn", "other"));
    await((agent_ping(barn), !strcmp(annotation("barn", AGENT_SERVER), "node")));
}

static void test_a_node_shows_nat_and_a_wrong_clock(void **state)
{
    (void)state;
    struct agent *shed = agent_dial("shed");
    assert_true(agent_greet(shed, jq("{'address':'10.0.0.2','gateway':'router','clock':{'uptime':77}}")));
    assert_json(agent_last(shed, "uptime"), "77");
    await(*annotation("shed", AGENT_SITE));
    assert_memory_equal(annotation("shed", AGENT_SITE), AGENT_ADDRESS " ", sizeof(AGENT_ADDRESS));

    record_server("barn", "node");
    await(is_routed_through("barn", "node"));
    struct agent *barn = agent_connect("barn");
    size_t polls = agent_count(barn, "", "poll");
    agents_check_clocks(agents);
    await(agent_count(barn, "", "poll") > polls);
    await((agent_send(barn, "{'ping':true,'metered':true,'clock':{'hostAhead':3600}}"),
           !strcmp(annotation("barn", AGENT_CLOCK), "+3600")));

    json_auto_t *far = json_object();
    await((agents_add_far(agents, far), json_bool_at(far, "shed")));
    assert_json(far, "{'barn':false,'shed':true}");
}

/* ---- requests ---- */

static int read_secret(struct agent *a, const char *name, json_t **out)
{
    return agent_do(a, (struct client_request){CLIENT_GET, kube_secrets, NULL, "default", .name = name}, out);
}

static void test_requests_run_with_the_rights_and_the_rate_limit_of_the_agent(void **state)
{
    (void)state;
    json_auto_t *secret = NULL;
    struct agent *barn = agent_dial("barn");
    assert_int_equal(read_secret(barn, "barn", NULL), ERR_IO); /* before its hello */
    assert_true(agent_greet(barn, jq("{}")));
    assert_int_equal(read_secret(barn, "barn", &secret), 0);
    assert_json(json_at(secret, "data"), "{'key':'MQ=='}");
    assert_int_equal(read_secret(barn, "shed", NULL), ERR_FORBIDDEN);
    assert_int_equal(read_secret(barn, "barn/..", NULL), ERR_BAD_REQUEST);
    assert_int_equal(agent_ask(barn, jq("{'op':'later'}"), NULL), ERR_METHOD);

    json_auto_t *request = jq("{'op':'" AGENT_KUBELET_OP "','agent':'shed'}");
    flow_auto_fd int fd = mux_open(barn->mux, request, true);
    assert_int_equal(mux_read_reply(fd, AGENT_PATIENCE_S, NULL, &err), 0);
    assert_stream_has(fd, "barn at " AGENT_ADDRESS);

    assert_int_equal(agents_charge(agents, "barn", 64 << 20, false, &err), 0);
    assert_int_equal(read_secret(barn, "barn", NULL), ERR_TOO_MANY);
    assert_int_equal(read_secret(agent_connect("barn"), "barn", NULL), ERR_TOO_MANY);
    assert_int_equal(read_secret(agent_connect("shed"), "shed", NULL), 0);
}

/* "VERB RESOURCE/NAME CODE" for each event. The caller frees it. */
static char *summarize_audit_log(const char *path)
{
    struct buf summary = BUF_INIT;
    FILE *log = fopen(path, "re");
    assert_non_null(log);
    for (json_t *event; (event = json_loadf(log, JSON_DISABLE_EOF_CHECK, NULL)); json_decref(event)) {
        assert_json(json_at(event, "user", "username"), "'system:node:barn'");
        assert_json(json_at(event, "sourceIPs"), "['" AGENT_ADDRESS "']");
        assert_json(json_at(event, "level"), "'Metadata'");
        buf_printf(&summary, "%s %s/%s %d\n", json_str(event, "verb"),
                   json_str(event, "objectRef", "resource"), json_str(event, "objectRef", "name"),
                   (int)json_int_or(0, event, "responseStatus", "code"));
    }
    fclose(log);
    return summary.data;
}

static void test_the_audit_log_has_requests_and_the_secrets_of_feeds(void **state)
{
    (void)state;
    mem_auto char *policy = mem_printf("%s/policy.json", api.dir),
                  *path = mem_printf("%s/audit.log", api.dir);
    json_auto_t *rules = jq("{'apiVersion':'audit.k8s.io/v1','kind':'Policy','rules':["
                            "{'level':'None','resources':[{'resources':['nodes']}]},"
                            "{'level':'Metadata','verbs':['list'],'omitStages':['ResponseComplete']},"
                            "{'level':'RequestResponse'}]}");
    assert_int_equal(json_dump_file(rules, policy, 0), 0);
    assert_int_equal(
        audit_open(&api.server->audit, &(struct audit_options){.policy_file = policy, .path = path}, &err),
        0);

    struct agent *barn = agent_connect("barn");
    read_secret(barn, "shed", NULL);
    assert_int_equal(agent_do(barn, (struct client_request){CLIENT_GET, kube_nodes, .name = "barn"}, NULL),
                     0);
    assert_int_equal(agent_do(barn, (struct client_request){CLIENT_LIST, .resource = kube_services}, NULL),
                     0);
    json_auto_t *event =
        jq("{'metadata':{'name':'e'},'involvedObject':{'namespace':'default'},'source':{'host':'barn'}}");
    agent_do(barn, (struct client_request){CLIENT_CREATE, kube_events, NULL, "default", .body = event}, NULL);
    agent_send(barn, "{'subscribe':'configmaps/default/barn'}");
    agent_send(barn, "{'subscribe':'secrets/default/barn'}");
    await(agent_count(barn, "configmaps/default/barn", "synced") &&
          agent_count(barn, "secrets/default/barn", "synced"));
    mem_auto char *summary = summarize_audit_log(path);
    assert_string_equal(summary, "get secrets/shed 403\ncreate events/e 201\nget secrets/barn 200\n");
    audit_close(api.server->audit);
    api.server->audit = NULL;
}

/* Takes the question. */
static bool confirms(struct agent *a, json_t *question)
{
    json_auto_t *answer = NULL;
    assert_int_equal(agent_ask(a, question, &answer), 0);
    assert_true(json_is_boolean(answer));
    return json_is_true(answer);
}

/* An agent asks these before it deletes data. */
static void test_a_server_confirms_only_what_is_certain(void **state)
{
    (void)state;
    struct agent *barn = agent_connect("barn");
    const char *version = admin_read(&api, "pods", "barn", "metadata", "resourceVersion");
    await(confirms(barn, jq("{'op':'final','metadata':{'resourceVersion':'%s'}}", version)));
    assert_false(confirms(barn, jq("{'op':'final','metadata':{'resourceVersion':'" NEVER_FINAL "'}}")));
    assert_false(confirms(barn, jq("{'op':'createdOnThisSide','metadata':{'uid':'unknown'}}")));

    assert_true(confirms(barn, jq("{'op':'majority'}")));
    situation.probing = true;
    assert_false(confirms(barn, jq("{'op':'majority'}")));
    situation.probing = false;
    situation.minority = true;
    assert_false(confirms(barn, jq("{'op':'majority'}")));

    assert_true(confirms(barn, jq("{'op':'settled','destroys':true}")));
    situation.others_merge = true;
    assert_false(confirms(barn, jq("{'op':'settled','destroys':true}")));
    situation.merging = "shop";
    assert_true(confirms(barn, jq("{'op':'settled'}")));
    assert_false(confirms(barn, jq("{'op':'settled','scope':'shop'}")));
    situation.merging = GATE_LOCAL;
    assert_false(confirms(barn, jq("{'op':'settled'}")));
}

static void assert_contact(struct agent *a, bool majority, bool has_age)
{
    json_auto_t *contact = NULL;
    assert_int_equal(agent_ask(a, jq("{'op':'majority','ageUs':1}"), &contact), 0);
    assert_int_equal(json_bool_at(contact, "majority"), majority);
    assert_int_equal(json_at(contact, "ageUs") != NULL, has_age);
}

/* Without that confirmation the agent stops its pods before they can be replaced. */
static void test_contact_is_confirmed_only_while_the_majority_has_the_agent_as_reachable(void **state)
{
    (void)state;
    struct agent *barn = agent_connect("barn");
    await(!strcmp(annotation("barn", AGENT_SERVER), "node"));
    assert_contact(barn, true, true);
    situation.probing = true;
    assert_contact(barn, false, true);
    situation.probing = false;
    situation.minority = true;
    assert_contact(barn, false, false);
    situation.minority = false;
    situation.by_witness = true;
    assert_contact(barn, true, false);
    situation.by_witness = false;

#define TAINTS "{'spec':{'taints':[{'key':'other','effect':'NoSchedule'}%s]}}"
    admin_patch(&api, "nodes", "barn", TAINTS,
                ",{'key':'node.kubernetes.io/unreachable','effect':'NoExecute'}");
    assert_contact(barn, true, false);
    admin_patch(&api, "nodes", "barn", TAINTS, "");
    assert_contact(barn, true, true);

    record_server("barn", "other");
    assert_contact(barn, true, false);
}

/* ---- packets ---- */

static struct agent own_pods = {.lock = PTHREAD_MUTEX_INITIALIZER}; /* collects the server's own packets */
static atomic_int route_changes;

static void on_own_packet(void *arg, const char *node, const void *bytes, size_t len)
{
    buf_auto struct buf packet = BUF_INIT;
    agent_packet_encode(&packet, &(struct agent_packet){node, "node", bytes, len});
    agent_on_packet(arg, packet.data, packet.len);
}

static void on_routes_changed(void *arg)
{
    (void)arg;
    route_changes++;
}

/* through NULL: it comes from another server. */
static void send_packet(struct agent *through, const char *from, const char *to, const char *text)
{
    buf_auto struct buf packet = BUF_INIT;
    agent_packet_encode(&packet, &(struct agent_packet){from, to, text, strlen(text)});
    if (through)
        mux_send_packet(through->mux, packet.data, packet.len);
    else
        assert_true(agents_receive_packet(agents, packet.data, packet.len));
}

static void assert_packets(struct agent *receiver, const char *expected)
{
    agent_ping(&agent_connections[0]); /* which has sent them */
    if (receiver->mux)
        agent_ping(receiver);
    pthread_mutex_lock(&receiver->lock);
    mem_auto char *packets = mem_strdup(buf_str(&receiver->packets));
    buf_free(&receiver->packets);
    pthread_mutex_unlock(&receiver->lock);
    assert_string_equal(packets, expected);
}

static void test_packets_carry_the_name_of_the_agent_that_sent_them(void **state)
{
    (void)state;
    struct agent *barn = agent_dial("barn"), *shed = agent_connect("shed");
    agents_listen(agents, &(struct agents_listener){&own_pods, on_own_packet, on_routes_changed});
    send_packet(barn, "barn", "shed", "before the hello");
    assert_true(agent_greet(barn, jq("{}")));
    mem_auto char *oversized = mem_printf("%*s", 2 * UINT16_MAX, "");
    send_packet(barn, "barn", "shed", oversized);
    agent_ping(barn);
    mux_send_packet(barn->mux, "malformed", 9);
    send_packet(barn, "node", "shed", "1");
    send_packet(barn, "shed", "node", "2");
    send_packet(barn, "barn", "unknown", "3");
    assert_packets(shed, "barn>shed:1 ");
    assert_packets(&own_pods, "barn>node:2 ");

    assert_true(agents_send_packet(agents, "barn", "4", 1));
    assert_false(agents_send_packet(agents, "other", "5", 1));
    send_packet(NULL, "other", "barn", "6");
    assert_false(agents_receive_packet(agents, "\x45 an IP packet", 14));
    assert_packets(barn, "node>barn:4 other>barn:6 ");

    int changes = route_changes;
    add_agent("silo");
    await(route_changes > changes);
    agents_listen(agents, NULL);
    send_packet(barn, "barn", "node", "7");
    assert_packets(&own_pods, "");
}

static const struct CMUnitTest tests[] = {
    AGENTS_CASE(test_an_agent_learns_the_cluster_and_its_changes),
    AGENTS_CASE(test_removing_an_agent_ends_its_connection_and_its_certificate),
    AGENTS_CASE(test_only_the_permission_for_replicas_makes_an_agent_reconnect),
    AGENTS_CASE(test_a_server_accepts_only_between_its_start_and_its_stop),
    AGENTS_CASE(test_a_new_connection_replaces_the_old_one_and_their_number_is_limited),
    AGENTS_CASE(test_a_server_that_may_lack_pods_of_the_agent_refuses_it),
    AGENTS_CASE(test_a_node_names_the_server_for_as_long_as_it_has_the_connection),
    AGENTS_CASE(test_a_server_takes_an_agent_back_only_after_it_has_responded),
    AGENTS_CASE(test_a_node_shows_nat_and_a_wrong_clock),
    AGENTS_CASE(test_requests_run_with_the_rights_and_the_rate_limit_of_the_agent),
    AGENTS_CASE(test_the_audit_log_has_requests_and_the_secrets_of_feeds),
    AGENTS_CASE(test_a_server_confirms_only_what_is_certain),
    AGENTS_CASE(test_contact_is_confirmed_only_while_the_majority_has_the_agent_as_reachable),
    AGENTS_CASE(test_packets_carry_the_name_of_the_agent_that_sent_them),
};
SHARED_MAIN(tests, agents_open_server, agents_close_server)
