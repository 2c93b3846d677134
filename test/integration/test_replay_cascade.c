/*
 * What goes with a namespace, an owner or a definition that the other side deleted: told, where that side did
 * not know.
 *
 * Tier: full
 */
#include "helpers/namespace_deletion.h"
#include "client/kube.h"
#include "crates.h"
#include "replay_sides.h"
#include "merge/replayer_draft.h"
#include "request/authn.h"

static void make(struct api_fixture *f, const char *resource, const char *namespace, const char *text)
{
    json_auto_t *body = jq("%s", text);
    mem_auto char *json = json_dumps(body, 0);
    api_do(f, 201, API_CREATE, resource, namespace, "", json);
}

static void make_shop(struct api_fixture *f)
{
    make(f, "namespaces", "", "{'metadata':{'name':'shop'}}");
    make(f, "configmaps", "shop", "{'metadata':{'name':'old'},'data':{'a':'old'}}");
}

static void delete_shop(struct api_fixture *f)
{
    api_do(f, 200, API_DELETE, "namespaces", "", "shop", NULL);
}

static void assert_told(const json_t *conflict, const char *name, const char *reason)
{
    assert_text(name, conflict, "object", "name");
    assert_string_equal(json_str_or_empty(conflict, "reason"), reason);
}

/* Conflict and Event of what was in the namespace. */
static void assert_order_is_told(void)
{
    json_auto_t *list = await_conflicts(1);
    const json_t *conflict = json_array_get(list, 0);
    assert_told(conflict, "order", "its namespace was deleted");
    assert_text("kube-system", conflict, "metadata", "namespace");
    json_auto_t *events = api_ok(&s.winner, 200, API_LIST, "events", "kube-system", "", NULL);
    const json_t *event = json_array_get(json_object_get(events, "items"), 0);
    assert_int_equal(json_array_size(json_object_get(events, "items")), 1);
    assert_text("order", event, "involvedObject", "name");
    assert_text("shop", event, "involvedObject", "namespace");
}

static void test_the_loser_deleted_the_namespace(void **state)
{
    (void)state;
    cut(make_shop);
    delete_shop(&s.loser);
    make(&s.winner, "configmaps", "shop", "{'metadata':{'name':'order'},'data':{'a':'1'}}");
    make(&s.winner, "configmaps", "shop", "{'metadata':{'name':'gone'}}");
    api_do(&s.winner, 200, API_DELETE, "configmaps", "shop", "gone", NULL);
    heal();
    json_auto_t *shop = api_ok(&s.winner, 200, API_GET, "namespaces", "", "shop", NULL);
    assert_non_null(json_at(shop, "metadata", "deletionTimestamp"));
    assert_order_is_told();
    end();
}

static void test_the_winner_deleted_the_namespace(void **state)
{
    (void)state;
    cut(make_shop);
    make(&s.loser, "configmaps", "shop", "{'metadata':{'name':'order'},'data':{'a':'1'}}");
    delete_shop(&s.winner);
    heal();
    api_do(&s.winner, 404, API_GET, "configmaps", "shop", "order", NULL);
    assert_order_is_told();
    end();
}

static void test_nothing_was_written_meanwhile(void **state)
{
    (void)state;
    cut(make_shop);
    delete_shop(&s.loser);
    make(&s.winner, "configmaps", "default", "{'metadata':{'name':'other'}}");
    heal();
    assert_conflicts(0);
    end();
}

/* The winner's side, with what it has merged, loses against one that is still at the fork, and writes. */
static void abandon_merge(const char fork[64])
{
    api_fixture_close(&s.loser);
    api_fixture_stop(&s.winner);
    memcpy(s.loser.dir, s.winner.dir, sizeof(s.loser.dir));
    memcpy(s.origin, fork, sizeof(s.origin));
    copy_dir(s.winner.dir, fork);
    api_fixture_start(&s.loser);
    api_fixture_start(&s.winner);
    make(&s.winner, "configmaps", "default", "{'metadata':{'name':'other'}}");
}

static void test_a_recreated_namespace_outlasts_a_second_merge(void **state)
{
    (void)state;
    static const char *const controllers[] = {"system:masters", CLIENT_CONTROLLERS};
    char fork[64];
    cut(make_shop);
    copy_dir(fork, s.origin);
    delete_shop(&s.loser);
    struct api_user admin = s.loser.user;
    s.loser.user =
        (struct api_user){.name = "controller", .uid = "", .groups = controllers, .group_count = 2};
    api_do(&s.loser, 200, API_DELETE_COLLECTION, "configmaps", "shop", "", NULL);
    api_do(&s.loser, 200, API_UPDATE, "namespaces/finalize", "", "shop",
           "{\"metadata\":{\"name\":\"shop\"}}");
    s.loser.user = admin;
    make_shop(&s.loser);
    json_auto_t *made = api_ok(&s.loser, 200, API_GET, "configmaps", "shop", "old", NULL);
    heal();
    abandon_merge(fork);
    heal();
    json_auto_t *kept = api_ok(&s.winner, 200, API_GET, "configmaps", "shop", "old", NULL);
    assert_text(json_str(made, "metadata", "uid"), kept, "metadata", "uid");
    assert_conflicts(0);
    end();
}

static void test_only_a_terminating_namespace_is_emptied(void **state)
{
    (void)state;
    cut(make_shop);
    struct client *client = api_local_client(s.winner.server, "admin", api_masters, 2);
    const struct client_request request = {.verb = CLIENT_DELETE_COLLECTION,
                                           .resource = kube_configmaps,
                                           .namespace = "shop",
                                           .field_manager = CLEARING_MANAGER};
    assert_int_equal(client_do(client, &request, NULL, NULL), ERR_CONFLICT);
    api_do(&s.winner, 200, API_GET, "configmaps", "shop", "old", NULL);
    delete_shop(&s.winner);
    assert_int_equal(client_do(client, &request, NULL, NULL), 0);
    api_do(&s.winner, 404, API_GET, "configmaps", "shop", "old", NULL);
    api_local_client_free(client);
    end();
}

/* ---- the propagation policy ---- */

static void make_jobs(struct api_fixture *f)
{
    static const char *const names[] = {"changed", "orphaning"};
    for (size_t i = 0; i < 2; i++) {
        mem_auto char *job = mem_printf("{'metadata':{'name':'%s'},'spec':{'template':{'spec':{"
                                        "'restartPolicy':'Never','containers':[{'name':'c','image':'i'}]}}}}",
                                        names[i]);
        make(f, "jobs", "default", job);
    }
}

static void test_a_job_that_the_loser_deleted_takes_its_pods_along(void **state)
{
    (void)state;
    static const char background[] = "{\"propagationPolicy\":\"Background\"}";
    cut(make_jobs);
    api_do(&s.loser, 200, API_DELETE, "jobs", "default", "changed", background);
    api_do(&s.loser, 200, API_DELETE, "jobs", "default", "orphaning", background);
    patch(&s.winner, "jobs", "changed", "{'metadata':{'labels':{'a':'1'}}}");
    api_do(&s.winner, 200, API_DELETE, "jobs", "default", "orphaning", NULL);
    heal();
    api_do(&s.winner, 404, API_GET, "jobs", "default", "changed", NULL);
    json_auto_t *held = get("jobs", "orphaning");
    assert_string_equal(json_string_value(json_array_get(json_at(held, "metadata", "finalizers"), 0)),
                        "orphan");
    end();
}

/* ---- service accounts ---- */

static void make_robot(struct api_fixture *f)
{
    make(f, "serviceaccounts", "default", "{'metadata':{'name':'robot'}}");
}

static void prepare_robot(struct api_fixture *f)
{
    make_config(f);
    make_robot(f);
    make(f, "clusterrolebindings", "",
         "{'metadata':{'name':'robot'},'roleRef':{'kind':'ClusterRole','name':'cluster-admin'},"
         "'subjects':[{'kind':'ServiceAccount','name':'robot','namespace':'default'}]}");
}

static void write_as_robot(struct api_fixture *f, bool with_uid)
{
    struct api_user admin = f->user;
    json_auto_t *robot = api_ok(f, 200, API_GET, "serviceaccounts", "default", "robot", NULL);
    f->user = (struct api_user){.name = "system:serviceaccount:default:robot",
                                .uid = with_uid ? json_str(robot, "metadata", "uid") : ""};
    make(f, "configmaps", "default", "{'metadata':{'name':'late'}}");
    patch(f, "configmaps", "c", "{'data':{'a':'robot'}}");
    f->user = admin;
}

static void test_the_winner_deleted_the_account(void **state)
{
    (void)state;
    for (int round = 0; round < 3; round++) {
        bool recreated = round == 1, with_uid = round < 2;
        cut(prepare_robot);
        if (!with_uid)
            write_as_robot(&s.loser, false);
        api_do(&s.winner, 200, API_DELETE, "serviceaccounts", "default", "robot", NULL);
        if (recreated)
            make_robot(&s.winner);
        if (with_uid)
            write_as_robot(&s.loser, true);
        heal();
        api_do(&s.winner, 404, API_GET, "configmaps", "default", "late", NULL);
        json_auto_t *config = get("configmaps", "c"), *list = await_conflicts(2);
        assert_text("1", config, "data", "a");
        assert_string_equal(json_str(json_array_get(list, 0), "reason"), "its service account was deleted");
        end();
    }
}

static void prepare_robot_and_shop(struct api_fixture *f)
{
    prepare_robot(f);
    make_shop(f);
}

static void test_a_revoked_account_frees_no_name(void **state)
{
    (void)state;
    cut(prepare_robot_and_shop);
    json_auto_t *robot = get("serviceaccounts", "robot");
    api_do(&s.winner, 200, API_DELETE, "serviceaccounts", "default", "robot", NULL);
    patch(&s.winner, "configmaps", "c", "{'metadata':{'finalizers':['example.com/hold']}}");
    api_do(&s.winner, 200, API_DELETE, "configmaps", "default", "c", NULL);
    delete_shop(&s.winner);
    s.loser.user = (struct api_user){.name = "system:serviceaccount:default:robot",
                                     .uid = json_str(robot, "metadata", "uid")};
    api_do(&s.loser, 200, API_DELETE, "configmaps", "default", "c", NULL);
    make_config(&s.loser);
    delete_shop(&s.loser);
    api_do(&s.loser, 200, API_DELETE, "configmaps", "shop", "old", NULL);
    api_do(&s.loser, 200, API_UPDATE, "namespaces/finalize", "", "shop",
           "{\"metadata\":{\"name\":\"shop\"}}");
    make(&s.loser, "namespaces", "", "{'metadata':{'name':'shop'}}");
    heal();
    json_auto_t *config = get("configmaps", "c");
    assert_non_null(json_at(config, "metadata", "deletionTimestamp"));
    api_do(&s.winner, 200, API_GET, "configmaps", "shop", "old", NULL);
    end();
}

static void prepare_token(struct api_fixture *f)
{
    prepare_robot(f);
    make(f, "secrets", "default", "{'metadata':{'name':'token'}}");
    make(f, "pods", "default",
         "{'metadata':{'name':'token'},'spec':{'serviceAccountName':'robot',"
         "'containers':[{'name':'a','image':'i'}]}}");
}

/* Creates a ConfigMap with a token of the robot that is bound to an object. as NULL: nobody is impersonated.
 */
static void write_with_token(struct api_fixture *f, const char *kind, const struct api_user *as,
                             const char *name)
{
    struct api_user admin = f->user;
    struct api_identity robot;
    json_auto_t *asked =
        jq("{'spec':{'boundObjectRef':{'apiVersion':'v1','kind':'%s','name':'token'}}}", kind);
    mem_auto char *body = json_dumps(asked, 0), *config = mem_printf("{'metadata':{'name':'%s'}}", name);
    json_auto_t *token = api_ok(f, 201, API_CREATE, "serviceaccounts/token", "default", "robot", body);
    assert_int_equal(
        api_authn_token(f->server, json_str(token, "status", "token"), NULL, 0, time(NULL), &robot, NULL), 0);
    f->user = as ? *as : api_identity_user(&robot);
    f->user.token = api_identity_user(&robot).token;
    make(f, "configmaps", "default", config);
    f->user = admin;
    api_identity_free(&robot);
}

/* A pod may have been evicted only because its node was unreachable. */
static void test_the_winner_deleted_what_a_token_is_bound_to(void **state)
{
    (void)state;
    cut(prepare_token);
    api_do(&s.winner, 200, API_DELETE, "secrets", "default", "token", NULL);
    api_do(&s.winner, 200, API_DELETE, "pods", "default", "token", NULL);
    make(&s.winner, "secrets", "default", "{'metadata':{'name':'token'}}");
    write_with_token(&s.loser, "Secret", NULL, "by-secret");
    write_with_token(&s.loser, "Pod", NULL, "by-pod");
    heal();
    api_do(&s.winner, 404, API_GET, "configmaps", "default", "by-secret", NULL);
    json_decref(get("configmaps", "by-pod"));
    json_auto_t *list = await_conflicts(1);
    assert_told(json_array_get(list, 0), "by-secret", "the Secret of its token was deleted");
    end();
}

static void test_impersonation_does_not_outlast_the_account(void **state)
{
    (void)state;
    cut(prepare_token);
    const struct api_user admin = s.loser.user;
    api_do(&s.winner, 200, API_DELETE, "serviceaccounts", "default", "robot", NULL);
    write_with_token(&s.loser, "Pod", &admin, "as-admin");
    heal();
    json_auto_t *list = await_conflicts(1);
    assert_told(json_array_get(list, 0), "as-admin", "its service account was deleted");
    api_do(&s.winner, 404, API_GET, "configmaps", "default", "as-admin", NULL);
    end();
}

/* The deletion comes back as it is, before the patch is merged. */
static void test_the_loser_deleted_the_account_after_its_writes(void **state)
{
    (void)state;
    cut(prepare_robot);
    patch(&s.winner, "configmaps", "c", "{'data':{'b':'winner'}}");
    write_as_robot(&s.loser, true);
    api_do(&s.loser, 200, API_DELETE, "serviceaccounts", "default", "robot", NULL);
    heal();
    json_auto_t *config = get("configmaps", "c");
    assert_text("robot", config, "data", "a");
    json_decref(get("configmaps", "late"));
    assert_conflicts(0);
    end();
}

/* ---- what Events show ---- */

static void test_an_event_shows_no_values(void **state)
{
    (void)state;
    json_auto_t *conflict = jq("{'outcome':'Lost','user':'u','verb':'patch','reason':'X is invalid: hush',"
                               "'losses':[{'path':'.spec.hosts[=hush].a','winner':'hush','loser':'hush'}]}");
    json_auto_t *event = orphan_event(conflict, conflict, api_kind("configmaps"), "node");
    assert_null(strstr(json_str(event, "message"), "hush"));
    assert_non_null(
        strstr(json_str(event, "message"), "X is invalid; an item of .spec.hosts keeps its value"));
}

/* ---- owners ---- */

static char owned[256];

static void make_owner(struct api_fixture *f)
{
    make(f, "configmaps", "default", "{'metadata':{'name':'owner'}}");
    json_auto_t *owner = api_ok(f, 200, API_GET, "configmaps", "default", "owner", NULL);
    snprintf(owned, sizeof(owned),
             "'ownerReferences':[{'apiVersion':'v1','kind':'ConfigMap','name':'owner','uid':'%s'}]",
             json_str_or_empty(owner, "metadata", "uid"));
    mem_auto char *text = mem_printf("{'metadata':{'name':'old',%s}}", owned);
    make(f, "configmaps", "default", text);
}

static void make_dependent(struct api_fixture *f)
{
    mem_auto char *text = mem_printf("{'metadata':{'name':'new',%s},'data':{'a':'1'}}", owned);
    make(f, "configmaps", "default", text);
}

static void assert_dependent_is_told(void)
{
    json_auto_t *list = await_conflicts(1);
    assert_told(json_array_get(list, 0), "new", "its owner was deleted");
}

static void test_the_loser_deleted_the_owner(void **state)
{
    (void)state;
    cut(make_owner);
    api_do(&s.loser, 200, API_DELETE, "configmaps", "default", "owner", NULL);
    make_dependent(&s.winner);
    heal();
    api_do(&s.winner, 404, API_GET, "configmaps", "default", "owner", NULL);
    assert_dependent_is_told();
    end();
}

static void test_the_winner_deleted_the_owner(void **state)
{
    (void)state;
    cut(make_owner);
    make_dependent(&s.loser);
    api_do(&s.winner, 200, API_DELETE, "configmaps", "default", "owner", NULL);
    heal();
    api_do(&s.winner, 404, API_GET, "configmaps", "default", "new", NULL);
    assert_dependent_is_told();
    end();
}

/* An owner and its dependent that were made on one side come back together. */
static void test_both_come_back(void **state)
{
    (void)state;
    cut(NULL);
    make_owner(&s.loser);
    make(&s.winner, "configmaps", "default", "{'metadata':{'name':'other'}}");
    heal();
    json_decref(get("configmaps", "old"));
    assert_conflicts(0);
    end();
}

static void make_event_owner(struct api_fixture *f)
{
    make(f, "events", "default",
         "{'metadata':{'name':'owner'},'involvedObject':{'kind':'Pod','namespace':'default','name':'p'}}");
    json_auto_t *owner = api_ok(f, 200, API_GET, "events", "default", "owner", NULL);
    snprintf(owned, sizeof(owned),
             "'ownerReferences':[{'apiVersion':'events.k8s.io/v1','kind':'Event','name':'owner','uid':'%s'}]",
             json_str_or_empty(owner, "metadata", "uid"));
}

/* An owner lives, also when another group names it than the one that stores it. */
static void test_an_owner_is_named_by_another_group(void **state)
{
    (void)state;
    cut(make_event_owner);
    make_dependent(&s.loser);
    make(&s.winner, "configmaps", "default", "{'metadata':{'name':'other'}}");
    heal();
    json_decref(get("configmaps", "new"));
    assert_conflicts(0);
    end();
}

/* ---- custom objects stay ---- */

#define DEFINITION "crates.test.katena.io"

/* The answer is the caller's. */
static json_t *ask_crate(struct api_fixture *f, enum client_verb verb, const char *text)
{
    struct client *client = api_local_client(f->server, "admin", (const char *const[]){"system:masters"}, 1);
    json_auto_t *body = text ? jq("%s", text) : NULL;
    struct client_request request = {.verb = verb,
                                     .resource = {"test.katena.io", "v1", "crates"},
                                     .namespace = "default",
                                     .name = verb == CLIENT_CREATE ? NULL : "box",
                                     .body = body,
                                     .patch = CLIENT_PATCH_MERGE};
    json_t *answer = NULL;
    struct err err;
    if (client_do(client, &request, &answer, &err))
        fail_msg("%s", err.message);
    api_local_client_free(client);
    return answer;
}

static void define_crates(struct api_fixture *f)
{
    json_auto_t *definition = crates_definition("'size':{'type':'integer'},'color':{'type':'string'}", "");
    mem_auto char *text = json_dumps(definition, 0);
    api_do(f, 201, API_CREATE, CRD_RESOURCE, "", "", text);
}

static void make_crate(struct api_fixture *f)
{
    define_crates(f);
    json_decref(ask_crate(f, CLIENT_CREATE, "{'metadata':{'name':'box'},'size':1}"));
}

static void redefine(struct api_fixture *f, const char *path, const char *value)
{
    mem_auto char *text = mem_printf("[{\"op\":\"add\",\"path\":\"%s\",\"value\":%s}]", path, value);
    f->extra.content_type = "application/json-patch+json";
    api_do(f, 200, API_PATCH, CRD_RESOURCE, "", DEFINITION, text);
}

static void test_one_side_made_the_schema_stricter(void **state)
{
    (void)state;
    for (int wins = 0; wins < 2; wins++) {
        cut(make_crate);
        struct api_fixture *strict = wins ? &s.winner : &s.loser, *other = wins ? &s.loser : &s.winner;
        redefine(strict, "/spec/versions/0/schema/openAPIV3Schema/properties/size/maximum", "5");
        json_decref(ask_crate(strict, CLIENT_PATCH, "{'color':'red'}"));
        json_decref(ask_crate(other, CLIENT_PATCH, "{'size':9}"));
        heal();
        json_auto_t *list = await_conflicts(1), *box = ask_crate(&s.winner, CLIENT_GET, NULL);
        assert_told(json_array_get(list, 0), "box",
                    "it is kept, but its schema would refuse it now: size: Invalid value: 9: size in body "
                    "should be less than or equal to 5");
        assert_int_equal(json_int_or(0, box, "size"), 9);
        assert_string_equal(json_str_or_empty(box, "color"), "red");
        end();
    }
}

static void test_one_side_deleted_the_definition(void **state)
{
    (void)state;
    for (int wins = 0; wins < 2; wins++) {
        cut(define_crates);
        struct api_fixture *deleter = wins ? &s.winner : &s.loser, *other = wins ? &s.loser : &s.winner;
        api_do(deleter, 200, API_DELETE, CRD_RESOURCE, "", DEFINITION, NULL);
        redefine(deleter, "/metadata/finalizers", "[]");
        json_decref(ask_crate(other, CLIENT_CREATE, "{'metadata':{'name':'box'}}"));
        heal();
        json_auto_t *list = await_conflicts(1);
        assert_told(
            json_array_get(list, 0), "box",
            "its definition was deleted; it is kept, and is served when the definition is created again");
        define_crates(&s.winner);
        json_decref(ask_crate(&s.winner, CLIENT_GET, NULL));
        end();
    }
}

/* Another node of the losing side was faster. */
static void test_nothing_is_cleared_out_of_a_definition_that_has_its_name_already(void **state)
{
    (void)state;
    struct block *block;
    struct err err;
    cut(NULL);
    define_crates(&s.loser);
    assert_int_equal(blockstore_block_at(ledger_store(s.loser.ledger), s.fork + 1, &block, &err), 0);
    bring();
    json_decref(ask_crate(&s.winner, CLIENT_CREATE, "{'metadata':{'name':'box'}}"));
    struct draft *draft = draft_open(s.winner.server);
    assert_int_equal(orphan_free_name(s.winner.server, s.conflicts, draft, block->txs[0], s.fork_rv), 0);
    draft_close(draft);
    block_free(block);
    assert_conflicts(0);
    json_decref(ask_crate(&s.winner, CLIENT_GET, NULL));
    end();
}

static void test_both_sides_defined_the_kind_of_an_owner(void **state)
{
    (void)state;
    cut(make_shop);
    json_auto_t *older = crates_definition("", "");
    json_set_str(json_at(older, "metadata"), "name", "boxes.test.katena.io");
    json_set_str(json_at(older, "spec", "names"), "plural", "boxes");
    mem_auto char *text = json_dumps(older, 0);
    api_do(&s.winner, 201, API_CREATE, CRD_RESOURCE, "", "", text);
    make_crate(&s.loser);
    json_auto_t *box = ask_crate(&s.loser, CLIENT_GET, NULL);
    mem_auto char *label = mem_printf("{'metadata':{'name':'label','ownerReferences':[{'kind':'Crate',"
                                      "'apiVersion':'test.katena.io/v1','name':'box','uid':'%s'}]}}",
                                      json_str_or_empty(box, "metadata", "uid"));
    make(&s.loser, "configmaps", "default", label);
    heal();
    json_decref(get("configmaps", "label"));
    end();
}

static void test_one_side_made_a_policy(void **state)
{
    (void)state;
    for (int wins = 0; wins < 2; wins++) {
        cut(make_shop);
        struct api_fixture *strict = wins ? &s.winner : &s.loser, *other = wins ? &s.loser : &s.winner;
        make(strict, "validatingadmissionpolicies", "",
             "{'metadata':{'name':'p'},'spec':{'matchConstraints':{'resourceRules':[{'apiGroups':[''],"
             "'apiVersions':['v1'],'resources':['configmaps'],'operations':['*']}]},"
             "'validations':[{'expression':'!has(object.data)','message':'no data'}]}}");
        make(strict, "validatingadmissionpolicybindings", "",
             "{'metadata':{'name':'b'},'spec':{'policyName':'p','validationActions':['Deny']}}");
        make(other, "configmaps", "default", "{'metadata':{'name':'full'},'data':{'a':'1'}}");
        make(other, "configmaps", "default", "{'metadata':{'name':'mended'},'data':{'a':'1'}}");
        patch(other, "configmaps", "mended", "{'data':null}");
        heal();
        json_auto_t *list = await_conflicts(1);
        assert_told(json_array_get(list, 0), "full",
                    "it is kept, but would be refused now: configmaps \"full\" is forbidden: "
                    "ValidatingAdmissionPolicy 'p' with binding 'b' denied request: no data");
        json_decref(get("configmaps", "full"));
        end();
    }
}

static void test_both_sides_took_the_last_of_a_quota(void **state)
{
    (void)state;
    cut(make_shop);
    make(&s.winner, "resourcequotas", "shop", "{'metadata':{'name':'q'},'spec':{'hard':{'configmaps':'2'}}}");
    make(&s.winner, "configmaps", "shop", "{'metadata':{'name':'here'}}");
    make(&s.loser, "configmaps", "shop", "{'metadata':{'name':'there'}}");
    heal();
    json_auto_t *list = await_conflicts(1);
    assert_told(json_array_get(list, 0), "there",
                "it is kept, but would be refused now: exceeded quota: q, limited: configmaps=2");
    api_do(&s.winner, 200, API_GET, "configmaps", "shop", "there", NULL);
    end();
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_one_side_made_a_policy),
    cmocka_unit_test(test_both_sides_took_the_last_of_a_quota),
    cmocka_unit_test(test_the_loser_deleted_the_namespace),
    cmocka_unit_test(test_the_winner_deleted_the_namespace),
    cmocka_unit_test(test_nothing_was_written_meanwhile),
    cmocka_unit_test(test_a_recreated_namespace_outlasts_a_second_merge),
    cmocka_unit_test(test_only_a_terminating_namespace_is_emptied),
    cmocka_unit_test(test_a_job_that_the_loser_deleted_takes_its_pods_along),
    cmocka_unit_test(test_the_winner_deleted_the_account),
    cmocka_unit_test(test_the_winner_deleted_what_a_token_is_bound_to),
    cmocka_unit_test(test_impersonation_does_not_outlast_the_account),
    cmocka_unit_test(test_the_loser_deleted_the_account_after_its_writes),
    cmocka_unit_test(test_a_revoked_account_frees_no_name),
    cmocka_unit_test(test_an_event_shows_no_values),
    cmocka_unit_test(test_the_loser_deleted_the_owner),
    cmocka_unit_test(test_the_winner_deleted_the_owner),
    cmocka_unit_test(test_both_come_back),
    cmocka_unit_test(test_an_owner_is_named_by_another_group),
    cmocka_unit_test(test_one_side_made_the_schema_stricter),
    cmocka_unit_test(test_one_side_deleted_the_definition),
    cmocka_unit_test(test_nothing_is_cleared_out_of_a_definition_that_has_its_name_already),
    cmocka_unit_test(test_both_sides_defined_the_kind_of_an_owner),
};

UNIT_MAIN(tests)
