/* What a subscription applies and deletes in its cluster, and what an export reveals to whom. */
#include "links_fixture.h"

#include "ledger/node_key.h"
#include "links/bundle.h"

#define LABELLED "{'resource':'configmaps','selector':{'matchLabels':{'to':'shops'}}}"
#define MANIFESTS "{'resource':'configmaps','names':['manifests'],'manifests':true}"

#define set_rules(rules) set_export(jq("{'resources':[" rules "]}"))

/* Takes a patch of the export's spec. */
static void set_export(json_t *spec)
{
    kind_set_auto const struct kind_set *kinds = client_kinds(office.reader);
    office.api.extra.kinds = kinds;
    json_decref(
        admin_ask(&office.api, API_PATCH, "linkexports", "shops/till", json_pack("{so}", "spec", spec)));
}

/* A ConfigMap of the office that the export selects. */
static void publish(const char *name, const char *value)
{
    admin_create(&office.api, "configmaps",
                 "{'metadata':{'namespace':'shops','name':'%s','labels':{'to':'shops'}},'data':{'v':'%s'}}",
                 name, value);
}

static void change_a(const char *value)
{
    admin_patch(&office.api, "configmaps", "shops/a", "{'data':{'v':'%s'}}", value);
}

/* Takes an array of objects, which become the ConfigMap of the rule MANIFESTS. */
static void publish_manifests(json_t *objects)
{
    buf_auto struct buf text = BUF_INIT;
    for (size_t i = 0; i < json_array_size(objects); i++) {
        buf_puts(&text, "\n---\n");
        json_dump_buf(&text, json_array_get(objects, i));
    }
    json_decref(objects);
    if (!admin_has(&office.api, "configmaps", "shops/manifests"))
        admin_create(&office.api, "configmaps", "{'metadata':{'namespace':'shops','name':'manifests'}}");
    json_decref(admin_ask(&office.api, API_PATCH, "configmaps", "shops/manifests",
                          json_pack("{s{ss}}", "data", "all.yaml", buf_str(&text))));
}

static const char *synced(const char *member)
{
    return site_condition(&shop, "linksubscriptions", "till", "Synced", member);
}

static void fetch(void)
{
    time_passes(30 * LINKS_SECOND_US);
    site_pass(&shop, "linksubscriptions", "till");
}

#define assert_fetch(reason)                                                                \
    do {                                                                                    \
        fetch();                                                                            \
        if (strcmp(synced("reason"), reason) != 0)                                          \
            fail_msg("%s: %s", synced("reason"), synced("message"));                        \
        assert_string_equal(synced("status"), strcmp(reason, "Synced") ? "False" : "True"); \
    } while (0)

/* "NAME=VALUE " for each of the shop's ConfigMaps that has a value. Valid until the next call. */
static const char *at_shop(void)
{
    static char text[256];
    json_auto_t *list = admin_ask(&shop.api, API_LIST, "configmaps", "", NULL);
    const json_t *config;
    size_t i, len = 0;
    *text = '\0';
    json_array_foreach(json_at(list, "items"), i, config)
    {
        if (json_at(config, "data", "v"))
            len += (size_t)snprintf(text + len, sizeof(text) - len, "%s=%s ", kube_name(config),
                                    json_str(config, "data", "v"));
    }
    return text;
}

static void grant(const char *verbs)
{
    admin_patch(&shop.api, "clusterroles", "deployer",
                "{'rules':[{'apiGroups':['*'],'resources':['*'],'verbs':[%s]}]}", verbs);
}

static void prepare_clusters(void)
{
    admin_create(&office.api, "namespaces", "{'metadata':{'name':'shops'}}");
    admin_create(&shop.api, "clusterroles", "{'metadata':{'name':'deployer'}}");
    admin_create(&shop.api, "clusterrolebindings",
                 "{'metadata':{'name':'deployer'},'roleRef':{'kind':'ClusterRole','name':'deployer'},"
                 "'subjects':[{'kind':'ServiceAccount','namespace':'default','name':'deployer'}]}");
}

static int tear_down(void **state)
{
    static const char *const resources[] = {"linksubscriptions", "linkexports", "configmaps", "secrets",
                                            "serviceaccounts"};
    for (size_t i = 0; i < sizeof(resources) / sizeof(*resources); i++) {
        admin_delete_all(&shop.api, resources[i], "");
        admin_delete_all(&office.api, resources[i], "");
        admin_delete_all(&office.api, resources[i], "shops/");
    }
    return links_tear_down(state);
}

/* The shop has applied an export of the ConfigMaps a and b. */
static int set_up(void **state)
{
    links_set_up(state);
    if (!admin_has(&office.api, "namespaces", "shops"))
        prepare_clusters();
    admin_create(
        &office.api, "linkexports",
        "{'metadata':{'namespace':'shops','name':'till'},'spec':{'links':['shop'],'resources':[" LABELLED
        "]}}");
    publish("a", "1");
    publish("b", "1");
    admin_create(&shop.api, "serviceaccounts", "{'metadata':{'name':'deployer'}}");
    grant("'get','create','patch','delete'");
    admin_create(&shop.api, "linksubscriptions",
                 "{'metadata':{'name':'till'},'spec':{'link':'office','export':'shops/till',"
                 "'serviceAccountName':'deployer'}}");
    assert_fetch("Synced");
    assert_string_equal(at_shop(), "a=1 b=1 ");
    return 0;
}

/* ---- applying and pruning ---- */

static void test_the_shop_follows_the_export(void **state)
{
    (void)state;
    assert_string_equal(admin_read(&shop.api, "configmaps", "a", "metadata", "annotations", BUNDLE_OWNER),
                        "default/till");
    uint64_t heights[] = {site_height(&office), site_height(&shop)};
    assert_fetch("Synced");
    assert_true(json_bool_at(wire.response, "unchanged"));
    assert_int_equal(site_height(&office), heights[0]);
    assert_int_equal(site_height(&shop), heights[1]);

    change_a("2");
    publish("c", "1");
    admin_delete(&office.api, "configmaps", "shops/b");
    assert_fetch("Synced");
    assert_string_equal(at_shop(), "a=2 c=1 ");
    json_auto_t *subscription = admin_get(&shop.api, "linksubscriptions", "till");
    assert_json(json_at(subscription, "status", "objects"),
                "[{'kind':'ConfigMap','namespace':'default','name':'a'},"
                "{'kind':'ConfigMap','namespace':'default','name':'c'}]");

    admin_patch(&shop.api, "configmaps", "a", "{'data':{'v':'edited'}}");
    assert_fetch("Synced");
    assert_string_equal(at_shop(), "a=edited c=1 ");
    time_passes(HOUR_US);
    assert_fetch("Synced");
    assert_string_equal(at_shop(), "a=2 c=1 ");

    admin_patch(&shop.api, "linksubscriptions", "till", "{'spec':{'prune':false}}");
    admin_delete(&office.api, "configmaps", "shops/c");
    assert_fetch("Synced");
    assert_string_equal(at_shop(), "a=2 c=1 ");
}

static void test_only_annotated_objects_are_changed_or_deleted(void **state)
{
    (void)state;
#define OWNER "{'metadata':{'annotations':{'" BUNDLE_OWNER "':%s}}}"
    admin_create(&shop.api, "configmaps", "{'metadata':{'name':'c'},'data':{'v':'local'}}");
    publish("c", "1");
    publish("d", "1");
    admin_delete(&office.api, "configmaps", "shops/b");
    assert_fetch("ApplyFailed");
    assert_contains(synced("message"), "exists already");
    assert_string_equal(at_shop(), "a=1 b=1 c=local d=1 ");
    admin_patch(&shop.api, "configmaps", "c", OWNER, "'default/till'");
    assert_fetch("Synced");
    assert_string_equal(at_shop(), "a=1 c=1 d=1 ");

    admin_patch(&shop.api, "configmaps", "c", OWNER, "null");
    admin_patch(&shop.api, "configmaps", "d", OWNER, "'default/other'");
    admin_delete(&office.api, "configmaps", "shops/c");
    admin_delete(&office.api, "configmaps", "shops/d");
    assert_fetch("Synced");
    assert_string_equal(at_shop(), "a=1 c=1 d=1 ");
}

static void test_objects_are_written_with_the_rights_of_the_service_account(void **state)
{
    (void)state;
    grant("'get'");
    change_a("2");
    assert_fetch("ApplyFailed");
    assert_string_equal(at_shop(), "a=1 b=1 ");
    grant("'get','create','patch'");
    admin_delete(&office.api, "configmaps", "shops/b");
    assert_fetch("ApplyFailed");
    assert_string_equal(at_shop(), "a=2 b=1 ");
    grant("'get','create','patch','delete'");
    assert_fetch("Synced");
    assert_string_equal(at_shop(), "a=2 ");

    admin_delete(&shop.api, "serviceaccounts", "deployer");
    change_a("3");
    assert_fetch("NotFound");
    assert_string_equal(at_shop(), "a=2 ");
}

#define DEFINITION                                                                                     \
    "{'apiVersion':'apiextensions.k8s.io/v1','kind':'CustomResourceDefinition','metadata':{'name':"    \
    "'namespaces.example.com'},'spec':{'group':'example.com','scope':'Namespaced','names':{'plural':"  \
    "'namespaces','kind':'Namespace'},'versions':[{'name':'v1','served':true,'storage':true,'schema':" \
    "{'openAPIV3Schema':{'type':'object'}}}]}}"

static void test_what_holds_other_data_is_never_deleted(void **state)
{
    (void)state;
    static const char *const kept[][2] = {{"namespaces", "store"},
                                          {"customresourcedefinitions", "namespaces.example.com"},
                                          {"persistentvolumeclaims", "store/data"},
                                          {"persistentvolumes", "data"}};
    publish_manifests(
        jq("[{'apiVersion':'v1','kind':'Secret','metadata':{'namespace':'store','name':'key'}},"
           "{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'namespace':'store','name':'data'},"
           "'spec':{'accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'1Gi'}}}},"
           "{'apiVersion':'v1','kind':'PersistentVolume','metadata':{'name':'data'},'spec':{'accessModes':"
           "['ReadWriteOnce'],'capacity':{'storage':'1Gi'},'hostPath':{'path':'/data'}}},"
           "{'apiVersion':'v1','kind':'Namespace','metadata':{'name':'store'}}," DEFINITION "]"));
    set_rules(LABELLED "," MANIFESTS);
    assert_fetch("Synced");
    assert_true(admin_has(&shop.api, "secrets", "store/key"));

    set_rules(LABELLED);
    assert_fetch("Synced");
    assert_false(admin_has(&shop.api, "secrets", "store/key"));
    for (size_t i = 0; i < sizeof(kept) / sizeof(*kept); i++) {
        json_auto_t *object = admin_get(&shop.api, kept[i][0], kept[i][1]);
        assert_true(object && !kube_deleting(object));
    }
}

static void test_an_object_that_cannot_be_applied_prevents_pruning(void **state)
{
    (void)state;
    publish_manifests(jq("[{'apiVersion':'example.com/v1','kind':'Unknown','metadata':{'name':'u'}}]"));
    set_rules(LABELLED "," MANIFESTS);
    admin_delete(&office.api, "configmaps", "shops/b");
    assert_fetch("ApplyFailed");
    assert_string_equal(at_shop(), "a=1 b=1 ");

    publish_manifests(
        jq("[{'apiVersion':'v1','kind':'ConfigMap','metadata':{'namespace':'default','name':'a'}}]"));
    assert_fetch("ApplyFailed");
    assert_contains(synced("message"), "twice");
    assert_string_equal(at_shop(), "a=1 b=1 ");

    set_rules(LABELLED);
    assert_fetch("Synced");
    assert_string_equal(at_shop(), "a=1 ");
}

static void respond_as_0_11_0(json_t *response)
{
    uint8_t secret_key[NODE_KEY_SIZE];
    mem_auto char *path = mem_printf("%s/chain/node.key", office.api.dir);
    json_t *proof = json_at(response, "proof");
    json_object_del(json_at(proof, "statement"), "empty");
    if (proof && !node_key_load(secret_key, path, NULL))
        statement_sign(proof, secret_key);
}

static void respond_as_0_10_0(json_t *response)
{
    respond_as_0_11_0(response);
    json_object_del(response, "empty");
}

static void deny_empty(json_t *response)
{
    json_set_str(response, "empty", "");
}

static void test_nothing_is_deleted_while_a_rule_selects_nothing(void **state)
{
    (void)state;
    admin_delete(&office.api, "configmaps", "shops/a");
    admin_delete(&office.api, "configmaps", "shops/b");
    wire.alter = respond_as_0_10_0;
    assert_fetch("ApplyFailed");
    assert_fetch("ApplyFailed");
    wire.alter = NULL;
    assert_fetch("ApplyFailed");
    assert_contains(synced("message"), "the rule for configmaps has no objects");
    assert_string_equal(at_shop(), "a=1 b=1 ");

    publish("c", "1");
    set_rules(LABELLED ",{'resource':'secrets'}");
    assert_fetch("ApplyFailed");
    assert_fetch("ApplyFailed");
    assert_string_equal(at_shop(), "a=1 b=1 c=1 ");
    set_rules(LABELLED ",{'resource':'secrets','allowEmpty':true}");
    assert_fetch("Synced");
    assert_string_equal(at_shop(), "c=1 ");
}

static void test_one_node_cannot_deny_that_a_rule_selects_nothing(void **state)
{
    (void)state;
    admin_delete(&office.api, "configmaps", "shops/a");
    set_rules(LABELLED ",{'resource':'secrets'}");
    wire.alter = deny_empty;
    for (int i = 0; i < 2; i++) { /* with the content, and without */
        assert_fetch("ApplyFailed");
        assert_string_equal(at_shop(), "a=1 b=1 ");
    }
}

static void test_0_11_0_reports_that_a_rule_selects_nothing(void **state)
{
    (void)state;
    admin_delete(&office.api, "configmaps", "shops/a");
    set_rules(LABELLED ",{'resource':'secrets'}");
    wire.alter = respond_as_0_11_0;
    assert_fetch("ApplyFailed");
    assert_string_equal(json_str(wire.response, "empty"), "the rule for secrets"); /* which 0.11.0 reads */
    assert_fetch("ApplyFailed");
    assert_true(json_bool_at(wire.response, "unchanged"));
    assert_string_equal(at_shop(), "a=1 b=1 ");
    set_rules(LABELLED);
    assert_fetch("Synced");
    assert_string_equal(at_shop(), "b=1 ");
}

static bool office_serves_definition(void)
{
    kind_set_auto const struct kind_set *kinds = client_kinds(office.reader);
    return kind_set_by_resource(kind_set_served(kinds), "example.com", NULL, "namespaces") != NULL;
}

static void test_an_export_that_lacks_a_source_changes_nothing(void **state)
{
    (void)state;
    change_a("2");
    admin_create(&office.api, "configmaps", "{'metadata':{'name':'elsewhere'}}");
    set_rules("{'resource':'configmaps','names':['a','elsewhere']}");
    assert_fetch("Invalid");
    assert_contains(synced("message"), "configmaps/elsewhere");
    assert_string_equal(at_shop(), "a=1 b=1 ");

    admin_create(&office.api, "customresourcedefinitions", DEFINITION);
    admin_patch(&office.api, "customresourcedefinitions/status", "namespaces.example.com",
                "{'status':{'acceptedNames':{'plural':'namespaces','singular':'namespace','kind':'Namespace',"
                "'listKind':'NamespaceList'},'conditions':[{'type':'NamesAccepted','status':'True'},"
                "{'type':'Established','status':'True'}]}}");
    await(office_serves_definition());
    set_rules(LABELLED ",{'group':'example.com','resource':'namespaces','allowEmpty':true}");
    assert_fetch("Synced");
    admin_patch(&office.api, "customresourcedefinitions", "namespaces.example.com",
                "{'metadata':{'finalizers':['example.com/stay']}}");
    admin_delete(&office.api, "customresourcedefinitions", "namespaces.example.com");
    assert_fetch("Invalid");
    assert_contains(synced("message"), "namespaces.example.com");

    publish_manifests(jq("[{'kind':'Nameless'}]"));
    publish("z", "1");
    set_rules(LABELLED "," MANIFESTS);
    assert_fetch("Invalid");
    assert_string_equal(at_shop(), "a=2 b=1 ");
}

static void test_deleting_the_export_the_link_or_the_subscription_deletes_no_object(void **state)
{
    (void)state;
    clusters_are_spent = true;
    admin_delete(&office.api, "namespaces", "shops");
    admin_delete(&office.api, "configmaps", "shops/b");
    assert_fetch("NotFound");
    admin_delete(&office.api, "linkexports", "shops/till");
    assert_fetch("NotFound");
    admin_patch(&shop.api, "clusterlinks", "office", "{'spec':{'url':null}}");
    assert_fetch("Invalid");
    admin_delete(&shop.api, "clusterlinks", "office");
    assert_fetch("NotFound");
    admin_delete(&shop.api, "linksubscriptions", "till");
    assert_string_equal(at_shop(), "a=1 b=1 ");
}

/* ---- who gets what ---- */

static void test_an_export_has_only_its_objects_and_is_only_for_its_links(void **state)
{
    (void)state;
    admin_create(&office.api, "configmaps",
                 "{'metadata':{'name':'c','labels':{'to':'shops'}},'data':{'v':'1'}}");
    admin_create(&office.api, "configmaps", "{'metadata':{'namespace':'shops','name':'d'},'data':{'v':'1'}}");
    admin_create(&office.api, "secrets",
                 "{'metadata':{'namespace':'shops','name':'s','labels':{'to':'shops'}}}");
    assert_fetch("Synced");
    assert_true(json_bool_at(wire.response, "unchanged"));

#define FOR_ALL \
    "{'metadata':{'namespace':'%s','name':'%s'},'spec':{'links':['*'],'resources':[" LABELLED "]}}"
    admin_create(&office.api, "configmaps", "{'metadata':{'namespace':'shops','name':'till'}}");
    admin_create(&office.api, "linkexports", FOR_ALL, "default", "till");
    admin_create(&office.api, "linkexports", FOR_ALL, "shops", "other");
    set_export(jq("{'links':['other']}"));
    assert_fetch("NotFound");
    change_a("2");
    assert_fetch("NotFound");
    assert_null(json_at(wire.response, "content"));
    set_export(jq("{'links':['*']}"));
    admin_delete(&office.api, "namespaces", "kube-node-lease");
    assert_fetch("Synced");
    assert_string_equal(at_shop(), "a=2 b=1 ");

    set_rules("{'resource':'configmaps','names':['d']},{'resource':'secrets'}");
    assert_fetch("Synced");
    assert_string_equal(at_shop(), "d=1 ");
    assert_true(admin_has(&shop.api, "secrets", "s"));
}

/* ---- an office that is dishonest, or has no quorum ---- */

static json_t *earlier_response;

static void replay(json_t *response)
{
    json_auto_t *now = json_incref(json_at(response, "now"));
    json_object_update(response, earlier_response);
    json_object_set(response, "now", now);
}

static void empty_content(json_t *response)
{
    json_set_str(response, "content", "{}");
}

static void empty_content_and_digest(json_t *response)
{
    empty_content(response);
    json_set_str(json_at(response, "proof", "statement"), "digest",
                 statement_digest(json_at(response, "content")).text);
}

static void claim_unchanged(json_t *response)
{
    json_object_del(response, "content");
    json_object_set_new(response, "unchanged", json_true());
}

static void test_only_a_proven_and_current_export_is_applied(void **state)
{
    (void)state;
    static void (*const forgeries[])(json_t *) = {replay, empty_content, empty_content_and_digest,
                                                  claim_unchanged};
    time_passes(HOUR_US);
    assert_fetch("Synced");
    json_auto_t *earlier = json_incref(wire.response);
    earlier_response = earlier;
    change_a("2");
    for (size_t i = 0; i < sizeof(forgeries) / sizeof(*forgeries); i++) {
        wire.alter = forgeries[i];
        time_passes(HOUR_US);
        assert_fetch("InvalidProof");
        assert_string_equal(at_shop(), i ? "a=2 b=1 " : "a=1 b=1 ");
        wire.alter = NULL;
        assert_fetch("Synced");
    }
}

static void test_an_office_that_was_rolled_back_is_followed_only_after_it_is_accepted(void **state)
{
    (void)state;
    struct scratch old_disk = office_copy_disk();
    publish("c", "1");
    assert_fetch("Synced");
    office_restart_from(&old_disk);
    for (int i = 0; i < 2; i++) { /* the second time, its chain is the longer one */
        change_a(i ? "3" : "2");
        assert_fetch("HistoryRewritten");
        assert_null(json_at(wire.response, "content"));
    }
    assert_string_equal(at_shop(), "a=1 b=1 c=1 ");
    shop_accepts_office();
    assert_fetch("Synced");
    assert_string_equal(at_shop(), "a=3 b=1 ");
}

static void lose_quorum(json_t *response)
{
    (void)response;
    shop.lacks_quorum = true;
}

static void stop_pruning(json_t *response)
{
    (void)response;
    admin_patch(&shop.api, "linksubscriptions", "till", "{'spec':{'prune':false}}");
}

static void test_an_export_is_applied_only_with_both_quorums_and_by_the_current_spec(void **state)
{
    (void)state;
    change_a("2");
    admin_delete(&office.api, "configmaps", "shops/b");
    office.lacks_quorum = true;
    assert_fetch("Synced");
    assert_fetch("Synced");
    assert_fetch("Unavailable");
    office.lacks_quorum = false;

    uint64_t height = site_height(&shop);
    wire.alter = lose_quorum;
    fetch();
    assert_int_equal(site_height(&shop), height);
    shop.lacks_quorum = false;
    assert_string_equal(at_shop(), "a=1 b=1 ");
    wire.alter = stop_pruning;
    fetch();
    assert_string_equal(at_shop(), "a=1 b=1 ");
    wire.alter = NULL;
    assert_fetch("Synced");
    assert_string_equal(at_shop(), "a=2 b=1 ");

    admin_patch(&shop.api, "linksubscriptions", "till", "{'metadata':{'finalizers':['example.com/stay']}}");
    admin_delete(&shop.api, "linksubscriptions", "till");
    change_a("3");
    fetch();
    assert_string_equal(at_shop(), "a=2 b=1 ");
    admin_patch(&shop.api, "linksubscriptions", "till", "{'metadata':{'finalizers':null}}");
}

static void test_applying_stops_when_the_quorum_is_lost(void **state)
{
    (void)state;
    publish("c", "1");
    publish("d", "1");
    admin_delete(&office.api, "configmaps", "shops/b");
    shop_loses_quorum_with = "c";
    fetch();
    shop_loses_quorum_with = NULL;
    assert_string_equal(at_shop(), "a=1 b=1 c=1 ");
    admin_delete(&office.api, "configmaps", "shops/c"); /* the shop has recorded that it made this one */
    assert_fetch("Synced");
    assert_string_equal(at_shop(), "a=1 d=1 ");
}

static int sign(const json_t *statement)
{
    json_auto_t *signatures = NULL;
    return peer_rpc_ask_json(api_peer_rpc(office.api.server), "node", LINKS_SIGN_SERVICE, statement, 60,
                             &signatures, &err);
}

static void test_a_node_signs_only_the_export_that_it_has_itself(void **state)
{
    (void)state;
    json_auto_t *statement = json_deep_copy(json_at(wire.response, "proof", "statement"));
    json_auto_t *forged = json_deep_copy(statement);
    assert_int_equal(sign(statement), 0);
    json_set_str(forged, "hash", office.links->chain.text);
    assert_int_equal(sign(forged), ERR_CONFLICT);
    json_object_update(forged, statement);
    json_set_str(forged, "digest", office.links->chain.text);
    assert_int_equal(sign(forged), ERR_CONFLICT);
    json_object_update(forged, statement);
    json_set_str(forged, "holder", office.links->chain.text);
    assert_int_equal(sign(forged), ERR_NOT_FOUND);

    change_a("2");
    await(site_is_final(&office));
    assert_int_equal(sign(statement), ERR_CONFLICT);
}

static atomic_bool has_server_of_0_11_0;

typeof(ledger_level) __real_ledger_level, __wrap_ledger_level;
uint32_t __wrap_ledger_level(const struct ledger *ledger)
{
    return has_server_of_0_11_0 ? 8 : __real_ledger_level(ledger);
}

static void test_a_node_signs_no_denial_of_an_empty_rule(void **state)
{
    (void)state;
    set_rules(LABELLED ",{'resource':'secrets'}");
    time_passes(HOUR_US);
    assert_fetch("Synced");
    json_auto_t *statement = json_deep_copy(json_at(wire.response, "proof", "statement"));
    assert_int_equal(sign(statement), 0);
    json_set_str(statement, "empty", "");
    assert_int_equal(sign(statement), ERR_CONFLICT);
    json_object_del(statement, "empty");
    assert_int_equal(sign(statement), ERR_CONFLICT);
    has_server_of_0_11_0 = true;
    assert_int_equal(sign(statement), 0);
    has_server_of_0_11_0 = false;
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, set_up, tear_down)
static const struct CMUnitTest tests[] = {
    CASE(test_the_shop_follows_the_export),
    CASE(test_only_annotated_objects_are_changed_or_deleted),
    CASE(test_objects_are_written_with_the_rights_of_the_service_account),
    CASE(test_what_holds_other_data_is_never_deleted),
    CASE(test_an_object_that_cannot_be_applied_prevents_pruning),
    CASE(test_nothing_is_deleted_while_a_rule_selects_nothing),
    CASE(test_one_node_cannot_deny_that_a_rule_selects_nothing),
    CASE(test_0_11_0_reports_that_a_rule_selects_nothing),
    CASE(test_an_export_that_lacks_a_source_changes_nothing),
    CASE(test_an_export_has_only_its_objects_and_is_only_for_its_links),
    CASE(test_only_a_proven_and_current_export_is_applied),
    CASE(test_an_office_that_was_rolled_back_is_followed_only_after_it_is_accepted),
    CASE(test_an_export_is_applied_only_with_both_quorums_and_by_the_current_spec),
    CASE(test_applying_stops_when_the_quorum_is_lost),
    CASE(test_a_node_signs_only_the_export_that_it_has_itself),
    CASE(test_a_node_signs_no_denial_of_an_empty_rule),
    CASE(test_deleting_the_export_the_link_or_the_subscription_deletes_no_object),
};
SHARED_MAIN(tests, NULL, links_close_clusters)
