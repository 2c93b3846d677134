/* What an agent may read and write, and what a merge does with its writes. It acts on the losing side. */
#include "replay_sides.h"

#include "agents/agents.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "cluster/agent_list.h"
#include "context/feature_level.h"
#include "context/agent_identity.h"
#include "helpers/claim_refusals.h"
#include "helpers/move.h"
#include "helpers/node_features.h"
#include "helpers/partition/eviction.h"
#include "helpers/partition/unreachable.h"
#include "object/storage.h"
#include "request/authn.h"
#include "request/local.h"
#include "request/verbs.h"
#include "validator/registry.h"
#include "volume/local/local_volume_plan.h"

#define CONTAINERS "'containers':[{'name':'c','image':'i'}]"

static char uid_group[80];
static const char *const barn_groups[] = {AGENTS_GROUP, uid_group, "system:authenticated"};
static const struct api_user barn = {"system:node:barn", "", barn_groups, 3, NULL, NULL};
static const struct api_user server = {AGENT_REGISTRAR, "", api_masters, 2, NULL, NULL};
static const struct api_user admin = {"admin", "", api_masters, 2, NULL, NULL};
static struct api_fixture *side;
static struct err err;

/* In process, as from an agent's connection, and in the namespace "default". Takes the body. */
static json_t *ask(const struct api_user *user, int status, enum api_verb verb, const char *resource,
                   const char *name, json_t *body)
{
    mem_auto char *plural = mem_strndup(resource, strcspn(resource, "/"));
    buf_auto struct buf text = BUF_INIT;
    if (body)
        json_dump_buf(&text, body);
    json_decref(body);
    side->user = *user;
    side->extra.in_process = user != &admin;
    side->extra.content_type = verb == API_PATCH ? "application/merge-patch+json" : NULL;
    json_t *answer =
        api_ok(side, status, verb, resource, api_kind(plural)->namespaced ? "default" : "", name, text.data);
    side->user = admin;
    return answer;
}

#define reads(status, resource, name) json_decref(ask(&barn, status, API_GET, resource, name, NULL))
#define lists(status, resource) json_decref(ask(&barn, status, API_LIST, resource, "", NULL))
#define creates(user, status, resource, ...) \
    json_decref(ask(user, status, API_CREATE, resource, "", jq(__VA_ARGS__)))
#define patches(user, status, resource, name, ...) \
    json_decref(ask(user, status, API_PATCH, resource, name, jq(__VA_ARGS__)))
#define deletes(user, status, resource, name) \
    json_decref(ask(user, status, API_DELETE, resource, name, jq("{'gracePeriodSeconds':0}")))

static json_t *stored(const char *resource, const char *name)
{
    return ask(&admin, 200, API_GET, resource, name, NULL);
}

static void add_agent(const char *name, int index)
{
    creates(&server, 201, "nodes",
            "{'metadata':{'name':'%s','annotations':{'" AGENT_KEY "':'00','" AGENT_SERVER "':'node'}},"
            "'spec':{'podCIDRs':['10.42.%d.0/24','fd00:0:0:%d::/64']},'status':{'capacity':{'pods':'9'},"
            "'addresses':[{'type':'InternalIP','address':'192.0.2.%d'}]}}",
            name, index, index, index);
}

/* Makes the server a member, which has no Node. */
static void register_server(void)
{
    struct registry_validator self = {
        .name = "node", .addresses = {"192.0.2.50:6444"}, .address_count = 1, .program.level = PROGRAM_LEVEL};
    memcpy(self.key, ledger_node_public(side->ledger), TX_KEY_SIZE);
    assert_int_equal(ledger_ensure_registered(side->ledger, &self, &err), 0);
}

/* The pod, its Secret and its ConfigMap are named after the node. */
static void prepare(struct api_fixture *f)
{
    side = f;
    creates(&admin, 201, "serviceaccounts", "{'metadata':{'name':'default'}}");
    for (int i = 1; i <= 2; i++) {
        const char *name = i == 1 ? "barn" : "shed";
        add_agent(name, i);
        creates(&admin, 201, "secrets", "{'metadata':{'name':'%s'}}", name);
        creates(&admin, 201, "configmaps", "{'metadata':{'name':'%s'}}", name);
        creates(&admin, 201, "pods",
                "{'metadata':{'name':'%s'},'spec':{'nodeName':'%s'," CONTAINERS ",'volumes':["
                "{'name':'s','secret':{'secretName':'%s'}},{'name':'c','configMap':{'name':'%s'}}]}}",
                name, name, name, name);
    }
    json_auto_t *node = stored("nodes", "barn");
    snprintf(uid_group, sizeof(uid_group), AGENT_UID_GROUP_PREFIX "%s", kube_uid(node));
}

static int set_up(void **state)
{
    (void)state;
    cut(prepare);
    side = &s.loser;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    end();
    return 0;
}

static void allow(const char *label)
{
    patches(&admin, 200, "nodes", "barn", "{'metadata':{'labels':{'%s':'true'}}}", label);
}

static void bind_cluster_admin(const char *group)
{
    creates(&admin, 201, "clusterrolebindings",
            "{'metadata':{'name':'wide'},'roleRef':{'kind':'ClusterRole','name':'cluster-admin'},"
            "'subjects':[{'kind':'Group','name':'%s'}]}",
            group);
}

static void test_it_reads_what_its_pods_need_whatever_is_bound(void **state)
{
    (void)state;
    static const char *const resources[] = {"secrets", "configmaps", "pods", "nodes"};
    for (size_t i = 0; i < 8; i++) {
        if (i == 4)
            bind_cluster_admin(AGENTS_GROUP);
        reads(200, resources[i % 4], "barn");
        reads(403, resources[i % 4], "shed");
        lists(403, resources[i % 4]);
    }
    lists(200, "services");
    lists(403, "deployments");
    side->extra.field_selector = "spec.nodeName=barn";
    lists(200, "pods");
    side->extra.field_selector = "metadata.name=barn";
    json_decref(ask(&barn, 403, API_WATCH, "secrets", "", NULL));
    patches(&barn, 403, "secrets", "barn", "{'data':{'a':''}}");
    deletes(&barn, 403, "nodes", "barn");
    deletes(&barn, 403, "pods", "shed");
    deletes(&barn, 200, "pods", "barn");
    reads(404, "pods", "barn");
    reads(403, "secrets", "barn");
}

static void test_ingress_certificates_need_the_label(void **state)
{
    (void)state;
    creates(&admin, 201, "secrets", "{'metadata':{'name':'tls'},'data':{'tls.crt':'eA=='}}");
    creates(&admin, 201, "secrets", "{'metadata':{'name':'unused'},'data':{'tls.crt':'eA=='}}");
    creates(&admin, 201, "ingresses",
            "{'metadata':{'name':'web'},'spec':{'tls':[{'secretName':'tls'},{'secretName':'shed'}],"
            "'defaultBackend':{'service':{'name':'unused','port':{'number':80}}}}}");
    reads(403, "secrets", "tls");
    lists(403, "ingresses");
    allow(AGENT_ALLOW_INGRESS);
    reads(200, "secrets", "tls");
    lists(200, "ingresses");
    reads(403, "secrets", "shed");
    reads(403, "secrets", "unused");
}

static void test_it_reads_client_cas_only_without_private_data(void **state)
{
    static const char *const cases[][2] = {
        {"public", "'ca.crl'"}, {"signing", "'tls.key'"}, {"login", "'token'"}};
    (void)state;
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        creates(&admin, 201, "secrets", "{'metadata':{'name':'%s'},'data':{'ca.crt':'eA==',%s:'eA=='}}",
                cases[i][0], cases[i][1]);
        creates(&admin, 201, "ingresses",
                "{'metadata':{'name':'%s','annotations':{'nginx.ingress.kubernetes.io/"
                "auth-tls-secret':'default/%s'}},"
                "'spec':{'defaultBackend':{'service':{'name':'web','port':{'number':80}}}}}",
                cases[i][0], cases[i][0]);
    }
    creates(&admin, 201, "secrets", "{'metadata':{'name':'unused'},'data':{'ca.crt':'eA=='}}");
    creates(&admin, 201, "helmchartconfigs", "{'metadata':{'name':'traefik'}}");
    reads(403, "secrets", "public");
    allow(AGENT_ALLOW_INGRESS);
    reads(200, "secrets", "public");
    reads(403, "secrets", "signing");
    reads(403, "secrets", "login");
    reads(403, "secrets", "unused");
    reads(403, "helmchartconfigs", "traefik"); /* only that of kube-system */
    lists(403, "helmchartconfigs");
}

/* A write to the status drops some of the metadata before admission sees it. */
static void assert_status_keeps_metadata(const char *resource, const char *text)
{
    struct client *agent = api_local_client(side->server, barn.name, barn.groups, barn.group_count);
    json_auto_t *before = stored(resource, "barn"), *change = jq("%s", text);
    client_patch(agent, &(struct client_resource){"", "v1", resource}, "status", kube_namespace(before),
                 "barn", CLIENT_PATCH_MERGE, change, NULL, &err);
    api_local_client_free(agent);
    json_auto_t *after = stored(resource, "barn");
    assert_true(json_equal(json_at(before, "metadata"), json_at(after, "metadata")));
}

static void test_it_cannot_attract_pods(void **state)
{
    (void)state;
    static const char *const refused[] = {
        "{'metadata':{'labels':{'site':''}}}",
        "{'metadata':{'labels':{'topology.kubernetes.io/zone':'a'}}}",
        "{'metadata':{'labels':{'kubernetes.io/hostname':'shed'}}}",
        "{'metadata':{'labels':{'kubernetes.io/arch':'arm64'}}}",
        "{'metadata':{'labels':{'feature.node.kubernetes.io/gpu':'true'}}}",
        "{'metadata':{'labels':{'katena.io/allow-ingress':'true'}}}",
        "{'metadata':{'annotations':{'katena.io/agent-key':null}}}",
        "{'metadata':{'annotations':{'katena.io/autonomous':'true'}}}",
        "{'metadata':{'annotations':{'katena.io/ingress-ports':'80'}}}",
        "{'metadata':{'annotations':{'katena.io/load-balancer':'api=443'}}}",
        "{'metadata':{'finalizers':['example.com/stay']}}",
    };
    patches(&barn, 200, "nodes", "barn", "{'metadata':{'labels':{'kubernetes.io/arch':'amd64'}}}");
    for (size_t i = 0; i < sizeof(refused) / sizeof(*refused); i++) {
        patches(&barn, 403, "nodes", "barn", "%s", refused[i]);
        assert_status_keeps_metadata("nodes", refused[i]);
    }
    patches(&admin, 200, "nodes", "barn", "{'spec':{'unschedulable':true}}");
    patches(&barn, 403, "nodes", "barn", "{'spec':{'unschedulable':false}}");
    patches(&barn, 403, "nodes", "barn", "{'spec':{'taints':null}}");
    patches(&barn, 403, "nodes/status", "shed", "{'status':{'capacity':{'pods':'0'}}}");
    creates(&barn, 403, "nodes", "{'metadata':{'name':'barn'}}");
    allow(AGENT_ALLOW_HARDWARE_LABELS);
    patches(&barn, 200, "nodes", "barn", "%s", refused[4]);
    patches(&admin, 403, "nodes", "barn", "{'metadata':{'annotations':{'" AGENT_KEY "':'11'}}}");
    creates(&admin, 403, "nodes", "{'metadata':{'name':'silo','annotations':{'" AGENT_KEY "':'11'}}}");
}

static void claims(int status, const char *address)
{
    patches(&barn, status, "nodes/status", "barn",
            "{'status':{'addresses':[{'type':'InternalIP','address':'%s'}]}}", address);
}

static void test_it_claims_no_addresses_of_others(void **state)
{
    (void)state;
    static const char *const foreign[] = {"192.0.2.2",     "::ffff:192.0.2.2", "10.42.9.1",   "10.43.0.1",
                                          "fd00:0:0:2::5", "192.0.2.100",      "192.0.2.205", "192.0.2.50",
                                          "169.254.7.7",   "ff05::1"};
    json_decref(api_ok(side, 201, API_CREATE, "configmaps", "kube-system", "",
                       "{\"metadata\":{\"name\":\"katena-addresses\"},\"data\":{\"node\":"
                       "\"vip: 192.0.2.100\\nload-balancer-pool: 192.0.2.200-192.0.2.209\\n\"}}"));
    register_server();
    for (size_t i = 0; i < sizeof(foreign) / sizeof(*foreign); i++) {
        claims(403, foreign[i]);
        patches(&barn, 403, "pods/status", "barn", "{'status':{'podIP':'%s'}}", foreign[i]);
        patches(&barn, 403, "pods/status", "barn", "{'status':{'podIPs':[{'ip':'%s'}]}}", foreign[i]);
    }
    patches(&barn, 200, "pods/status", "barn",
            "{'status':{'podIP':'10.42.1.5','podIPs':[{'ip':'10.42.1.5'},{'ip':'fd00:0:0:1::5'}]}}");
    /* What comes of a patch of 0.11.0 after a new sandbox. */
    patches(&barn, 200, "pods/status", "barn",
            "{'status':{'podIP':'10.42.1.6','podIPs':[{'ip':'10.42.1.6'},{'ip':'10.42.1.5'}]}}");
    json_auto_t *pod = stored("pods", "barn");
    assert_int_equal(json_array_size(json_at(pod, "status", "podIPs")), 1);
    claims(200, "192.0.2.9");
    claims(403, "192.0.2.1"); /* the endpoint of the API */
    patches(&server, 200, "nodes", "shed",
            "{'metadata':{'annotations':{'" AGENT_SITE "':'198.51.100.1 a'}}}");
    claims(200, "192.0.2.2");
    claims(200, "127.0.0.9");
    creates(&admin, 201, "pods",
            "{'metadata':{'name':'host'},'spec':{'nodeName':'barn','hostNetwork':true," CONTAINERS "}}");
    patches(&barn, 403, "pods/status", "host", "{'status':{'podIP':'127.0.0.9'}}");
}

static void test_it_writes_only_its_own_pods_and_events(void **state)
{
    (void)state;
    json_auto_t *node = stored("nodes", "barn");
    json_auto_t *mirror =
        jq("{'metadata':{'name':'static','annotations':{'kubernetes.io/config.mirror':'x'},'ownerReferences':"
           "[{'apiVersion':'v1','kind':'Node','name':'barn','uid':'%s','controller':true}]},"
           "'spec':{'nodeName':'barn'," CONTAINERS "}}",
           kube_uid(node));
    json_decref(ask(&barn, 403, API_CREATE, "pods", "", json_incref(mirror)));
    allow(AGENT_ALLOW_STATIC_PODS);
    json_decref(ask(&barn, 201, API_CREATE, "pods", "", json_incref(mirror)));
    json_object_set_new(json_at(mirror, "spec"), "imagePullSecrets", jq("[{'name':'shed'}]"));
    json_decref(ask(&barn, 403, API_CREATE, "pods", "", json_incref(mirror)));
    json_decref(ask(&barn, 403, API_UPDATE, "pods/status", "shed", stored("pods", "shed")));
    assert_status_keeps_metadata("pods", "{'metadata':{'finalizers':['example.com/stay']}}");

#define EVENT "{'metadata':{'name':'%s'},'involvedObject':{'namespace':'default'},'source':{'host':'%s'}}"
    creates(&barn, 201, "events", EVENT, "own", "barn");
    creates(&barn, 403, "events", EVENT, "other", "shed");
    creates(&admin, 201, "events", EVENT, "other", "shed");
    patches(&barn, 200, "events", "own", "{'count':2,'lastTimestamp':'2200-01-01T00:00:00Z'}");
    json_auto_t *event = stored("events", "own");
    assert_in_range(kube_time(json_str(event, "lastTimestamp")), 1, kube_time("2199-01-01T00:00:00Z"));
    patches(&barn, 403, "events", "own", "{'metadata':{'finalizers':['example.com/stay']}}");
    patches(&barn, 403, "events", "own", "{'series':{'lastObservedTime':'2200-01-01T00:00:00.000000Z'}}");
    json_decref(ask(&barn, 403, API_PATCH, "events", "own",
                    json_pack("{so}", "message", json_sprintf("%20000s", "long"))));
    patches(&barn, 403, "events", "other", "{'source':{'host':'barn'}}");
}

static void test_it_provisions_only_what_waits_for_it(void **state)
{
    (void)state;
    json_auto_t *class = stored("storageclasses", STORAGE_LOCAL_CLASS), *volume = NULL;
    for (int own = 0; own < 2; own++) {
        const char *node = own ? "barn" : "shed";
        creates(&admin, 201, "persistentvolumeclaims",
                "{'metadata':{'name':'%s','annotations':{'" STORAGE_SELECTED_NODE
                "':'%s','" STORAGE_PROVISIONER "':'" STORAGE_LOCAL
                "'}},'spec':{'accessModes':['ReadWriteOnce'],"
                "'resources':{'requests':{'storage':'1Gi'}}}}",
                node, node);
        reads(own ? 200 : 403, "persistentvolumeclaims", node);
        json_auto_t *claim = stored("persistentvolumeclaims", node);
        json_decref(volume);
        volume = local_volume_new(claim, class, "/data", "barn", &err);
        json_decref(ask(&barn, own ? 201 : 403, API_CREATE, "persistentvolumes", "", json_incref(volume)));
    }
    patches(&barn, 403, "persistentvolumes", kube_name(volume), "{'spec':{'claimRef':null}}");
    patches(&barn, 403, "persistentvolumes", kube_name(volume),
            "{'metadata':{'finalizers':['example.com/stay']}}");
    json_t *second = json_deep_copy(volume);
    json_object_set_new(json_at(second, "metadata"), "name", json_sprintf("%s0", kube_name(volume)));
    json_decref(ask(&barn, 403, API_CREATE, "persistentvolumes", "", second));
    json_decref(ask(&barn, 200, API_UPDATE, "persistentvolumes", kube_name(volume),
                    stored("persistentvolumes", kube_name(volume))));
    deletes(&admin, 200, "persistentvolumes", kube_name(volume));
    json_object_set_new(json_at(volume, "spec"), "csi", jq("{'driver':'d','volumeHandle':'h'}"));
    json_decref(ask(&barn, 403, API_CREATE, "persistentvolumes", "", json_incref(volume)));
    json_auto_t *refusal = ask(&admin, 403, API_CREATE, "claimsnapshots", "",
                               jq("{'metadata':{'name':'s'},'spec':{'claim':'barn'}}"));
    assert_non_null(strstr(json_str(refusal, "message"), "on the agent barn"));
}

#define annotates(status, name, members) \
    patches(&barn, status, "persistentvolumeclaims", name, "{'metadata':{'annotations':{" members "}}}")
#define UNSELECTED "'" STORAGE_SELECTED_NODE "':null,"
#define REFUSED_BY(names) "'" CLAIM_REFUSED_BY "':" names

static void test_it_gives_back_only_a_claim_that_waits_for_it(void **state)
{
    (void)state;
    for (int own = 0; own < 2; own++)
        creates(&admin, 201, "persistentvolumeclaims",
                "{'metadata':{'name':'%s','annotations':{'" STORAGE_SELECTED_NODE
                "':'%s','" STORAGE_PROVISIONER "':'" STORAGE_LOCAL
                "'}},'spec':{'accessModes':['ReadWriteOnce'],"
                "'resources':{'requests':{'storage':'1Gi'}}}}",
                own ? "barn" : "shed", own ? "barn" : "shed");
    annotates(403, "shed", UNSELECTED REFUSED_BY("'barn'"));
    annotates(403, "barn", UNSELECTED REFUSED_BY("'shed,barn'"));
    annotates(403, "barn", UNSELECTED REFUSED_BY("'barn'") ",'other':'x'");
    annotates(403, "barn", "'" STORAGE_SELECTED_NODE "':'shed'");
    annotates(200, "barn", UNSELECTED REFUSED_BY("'barn'"));
    reads(200, "persistentvolumeclaims", "barn");
    annotates(403, "barn", "'" STORAGE_SELECTED_NODE "':'barn'," REFUSED_BY("null"));
    annotates(200, "barn", REFUSED_BY("null"));
    reads(403, "persistentvolumeclaims", "barn");
}

static void test_a_pod_gives_it_no_secret_of_another_namespace(void **state)
{
    (void)state;
    json_decref(
        api_ok(side, 201, API_CREATE, "secrets", "kube-system", "", "{\"metadata\":{\"name\":\"barn\"}}"));
    side->user = barn;
    side->extra.in_process = true;
    json_decref(api_ok(side, 403, API_GET, "secrets", "kube-system", "barn", NULL));
}

static void test_it_restores_only_recorded_pods(void **state)
{
    (void)state;
    struct client *agent = api_local_client(side->server, barn.name, barn.groups, barn.group_count);
    struct client *controller = api_local_client(side->server, admin.name, admin.groups, admin.group_count);
    json_auto_t *own = stored("pods", "barn"), *foreign = stored("pods", "shed"), *restored = NULL;
    assert_int_equal(eviction_revoke(agent, foreign, NULL, &err), ERR_FORBIDDEN);
    assert_int_equal(eviction_remove(controller, own, &err), 0);
    json_object_set(json_at(own, "spec"), "volumes", json_at(foreign, "spec", "volumes"));
    json_set_str(json_at(own, "status"), "phase", "Succeeded");
    assert_int_equal(eviction_restore(agent, own, &restored, &err), 0);
    assert_string_equal(kube_uid(restored), kube_uid(own));
    reads(403, "secrets", "shed");
    deletes(&admin, 200, "pods", "barn");
    assert_int_equal(eviction_restore(agent, own, NULL, &err), ERR_GONE);
    api_local_client_free(agent);
    api_local_client_free(controller);
}

static void test_controllers_know_that_it_is_no_member(void **state)
{
    (void)state;
    struct client *client = api_local_client(side->server, admin.name, admin.groups, admin.group_count);
    json_auto_t *away = NULL;
    bool doubtful;
    assert_int_equal(client_liveness(client, "barn"), CLIENT_LIVE);
    assert_int_equal(client_liveness(client, "silo"), CLIENT_LIVENESS_UNKNOWN);
    patches(&server, 200, "nodes", "barn", "{'metadata':{'annotations':{'" AGENT_SERVER "':'gone'}}}");
    assert_int_equal(client_liveness(client, "barn"), CLIENT_DOWN);
    assert_int_equal(unreachable_find(client, &away, &doubtful, &err), 0);
    assert_true(json_at(away, "barn") && !doubtful);
    api_local_client_free(client);

    patches(&barn, 200, "nodes/status", "barn",
            "{'status':{'declaredFeatures':['" MOVE_FEATURE "','" NEEDS_COPIES "']}}");
    json_auto_t *node = stored("nodes", "barn"), *summary = needs_told(node);
    assert_false(needs_copies_met(node) || needs_copies_met(summary));
    assert_int_equal(move_check_target(NULL, NULL, node, MOVE_MEMORY, &err), ERR_INVALID);
    assert_non_null(strstr(err.message, "is an agent"));
}

static json_t *token_for(int status, const char *name)
{
    json_auto_t *pod = stored("pods", name);
    return ask(&barn, status, API_CREATE, "serviceaccounts/token", "default",
               jq("{'spec':{'boundObjectRef':{'apiVersion':'v1','kind':'Pod','name':'%s','uid':'%s'}}}", name,
                  kube_uid(pod)));
}

static int authenticate(const json_t *token, struct api_identity *out)
{
    return api_authn_token(side->server, json_str(token, "status", "token"), NULL, 0, time(NULL), out, &err);
}

static void test_removal_ends_certificate_and_tokens(void **state)
{
    (void)state;
    struct api_identity pod;
    json_decref(token_for(403, "shed"));
    json_auto_t *token = token_for(201, "barn");
    assert_int_equal(authenticate(token, &pod), 0);
    api_identity_free(&pod);
    deletes(&admin, 200, "nodes", "barn");
    assert_int_equal(authenticate(token, &pod), ERR_UNAUTHORIZED);
    lists(403, "services");
    add_agent("barn", 1);
    reads(403, "secrets", "barn");
}

static void test_the_chain_refuses_a_write_after_the_removal(void **state)
{
    (void)state;
    patches(&barn, 200, "pods/status", "barn", "{'status':{'message':'late'}}");
    side = &s.winner;
    deletes(&admin, 200, "nodes", "barn");
    bring();
    assert_int_equal(s.as_is, 0);
}

/* The request was authorized just before the removal. */
static void assert_commit_is_refused(void)
{
    struct api_request request = {.user = barn};
    struct api_call call = {.server = side->server, .request = &request};
    int rc = commit_end(&call, tx_new());
    ledger_store_ops(side->ledger)->snapshot_end(call.snapshot);
    assert_int_equal(rc, ERR_FORBIDDEN);
    assert_non_null(strstr(call.err.message, "was removed from the cluster"));
}

static void test_a_write_in_progress_is_refused_after_the_removal(void **state)
{
    (void)state;
    deletes(&admin, 200, "nodes", "barn");
    assert_commit_is_refused();
    add_agent("barn", 1); /* another machine joins under the name */
    assert_commit_is_refused();
}

static void write_and_merge(bool removed)
{
    struct api_identity pod;
    json_auto_t *token = token_for(201, "barn");
    assert_int_equal(authenticate(token, &pod), 0);
    const struct api_user account = api_identity_user(&pod);
    bind_cluster_admin("system:serviceaccounts");
    creates(&account, 201, "configmaps", "{'metadata':{'name':'late'}}");
    api_identity_free(&pod);
    patches(&barn, 200, "pods/status", "barn", "{'status':{'message':'late'}}");
    side = &s.winner;
    patches(&admin, 200, "pods", "barn", "{'metadata':{'labels':{'a':'b'}}}");
    if (removed) {
        deletes(&admin, 200, "nodes", "barn");
        add_agent("barn", 1);
    }
    heal();
    json_auto_t *merged = stored("pods", "barn");
    assert_string_equal(json_str_or_empty(merged, "status", "message"), removed ? "" : "late");
    json_decref(ask(&admin, removed ? 404 : 200, API_GET, "configmaps", "late", NULL));
}

static void test_a_merge_keeps_its_writes(void **state)
{
    (void)state;
    write_and_merge(false);
}

static void test_a_merge_drops_them_after_its_removal(void **state)
{
    (void)state;
    write_and_merge(true);
}

static void test_a_removal_on_the_losing_side_stays(void **state)
{
    (void)state;
    deletes(&admin, 200, "nodes", "barn");
    side = &s.winner;
    claims(200, "192.0.2.9");
    heal();
    reads(403, "secrets", "barn");
}

static void test_a_planted_annotation_makes_no_agent(void **state)
{
    (void)state;
#define UNREGISTER "{'metadata':{'annotations':{'" AGENT_KEY "':null,'" AGENT_SERVER "':null}}}"
    assert_int_equal(feature_level_raise(side->server, PROGRAM_LEVEL_AGENTS, &err), ERR_CONFLICT);
    assert_non_null(strstr(err.message, "kubectl annotate node barn katena.io/agent-"));
    patches(&admin, 200, "nodes", "barn", UNREGISTER);
    patches(&admin, 200, "nodes", "shed", UNREGISTER);
    assert_int_equal(feature_level_raise(side->server, PROGRAM_LEVEL_AGENTS, &err), 0);

    register_server();
    const char *member = side->server->node_name;
    json_auto_t *list = json_object();
    add_agent("silo", 3);
    add_agent(member, 4);
    agent_list_add(side->server, list);
    assert_int_equal(json_array_size(json_at(list, "agents")), 1);
    assert_null(agent_find(side->server, member));
    patches(&admin, 200, "nodes", member, UNREGISTER);
    patches(&admin, 403, "nodes", "silo", UNREGISTER);
}

static void test_its_requests_are_limited(void **state)
{
    (void)state;
    struct agents *agents = side->server->agents;
    assert_int_equal(agents_charge(agents, "barn", 64 << 20, false, &err), 0);
    assert_int_equal(agents_charge(agents, "barn", 0, true, &err), ERR_TOO_MANY);
    assert_int_equal(agents_charge(agents, "shed", 0, false, &err), 0);
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
static const struct CMUnitTest tests[] = {
    CASE(test_it_reads_what_its_pods_need_whatever_is_bound),
    CASE(test_ingress_certificates_need_the_label),
    CASE(test_it_reads_client_cas_only_without_private_data),
    CASE(test_it_cannot_attract_pods),
    CASE(test_it_claims_no_addresses_of_others),
    CASE(test_it_writes_only_its_own_pods_and_events),
    CASE(test_it_provisions_only_what_waits_for_it),
    CASE(test_it_restores_only_recorded_pods),
    CASE(test_it_gives_back_only_a_claim_that_waits_for_it),
    CASE(test_a_pod_gives_it_no_secret_of_another_namespace),
    CASE(test_controllers_know_that_it_is_no_member),
    CASE(test_removal_ends_certificate_and_tokens),
    CASE(test_the_chain_refuses_a_write_after_the_removal),
    CASE(test_a_write_in_progress_is_refused_after_the_removal),
    CASE(test_a_merge_keeps_its_writes),
    CASE(test_a_merge_drops_them_after_its_removal),
    CASE(test_a_removal_on_the_losing_side_stays),
    CASE(test_a_planted_annotation_makes_no_agent),
    CASE(test_its_requests_are_limited),
};
UNIT_MAIN(tests)
