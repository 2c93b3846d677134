/* A claim that an undo brings back gets its own data, and never another's or an empty volume. The
 * controllers, the provisioner and the trash are real. */
#include "undo_fixture.h"

#include "base/file.h"
#include "cluster/volume_trash.h"
#include "object/storage.h"
#include "replication/retained_plan.h"
#include "volume/local/local_volume_plan.h"
#include "volume/local/local_volumes.h"
#include "volume/trash/trash.h"

#define SPEC "'accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'1Mi'}}"

static const struct client_resource volumes = {"", "v1", "persistentvolumes"};
static const struct client_resource quotas = {"", "v1", "resourcequotas"};

static struct trash *trash;
static struct local_volumes *provisioner;
static char volume_name[128]; /* of the claim "data" */

static void start_storage(void)
{
    trash =
        trash_start(&(struct trash_options){c.client, c.client, c.api.server->neighbours, c.api.dir, "node"});
    provisioner = local_volumes_start(&(struct local_volumes_options){
        .client = c.client, .data_dir = c.api.dir, .node_name = "node", .trash = trash});
}

static void stop_storage(void)
{
    local_volumes_stop(provisioner);
    trash_stop(trash);
}

static int open_all(void **state)
{
    int rc = cluster_open(state);
    start_storage();
    return rc;
}

static int close_all(void **state)
{
    stop_storage();
    return cluster_close(state);
}

static bool has_phase(const struct client_resource *resource, const char *name, const char *phase)
{
    json_auto_t *object = get(resource, resource == &claims ? ns : NULL, name);
    return !strcmp(json_str_or_empty(object, "status", "phase"), phase);
}

/* The file "rows" in the volume of the claim "data", once that is bound. */
static char *rows_path(void)
{
    eventually(has_phase(&claims, "data", "Bound"));
    json_auto_t *claim = get(&claims, ns, "data"),
                *volume = get(&volumes, NULL, json_str(claim, "spec", "volumeName"));
    snprintf(volume_name, sizeof(volume_name), "%s", kube_name(volume));
    return mem_printf("%s/rows", local_volume_path(volume));
}

/* Its file has the name of the namespace. */
static struct change provision(void)
{
    struct change change = user_creates(
        &claims, jq("{'metadata':{'name':'data','annotations':{'" STORAGE_SELECTED_NODE "':'node'}},"
                    "'spec':{'storageClassName':'local-path'," SPEC "}}"));
    mem_auto char *rows = rows_path();
    ok(file_replace(rows, ns, strlen(ns), &error));
    return change;
}

static void assert_data_is_back(void)
{
    mem_auto char *rows = rows_path();
    buf_auto struct buf text = BUF_INIT;
    ok(file_read(&text, rows, &error));
    assert_string_equal(buf_str(&text), ns);
}

static struct change delete_into_trash(void)
{
    struct change change = user_deletes(&claims, "data");
    eventually(!exists(&claims, ns, "data") && !exists(&volumes, NULL, volume_name));
    return change;
}

static struct change delete_and_retain(void)
{
    patch(&volumes, NULL, NULL, volume_name, jq("{'spec':{'persistentVolumeReclaimPolicy':'Retain'}}"));
    struct change change = user_deletes(&claims, "data");
    eventually(!exists(&claims, ns, "data") && has_phase(&volumes, volume_name, "Released"));
    return change;
}

static void assert_volume(const char *state)
{
    assert_string_equal(item_text("steps", "data", "volume"), state);
}

static json_t *stateful_set(void)
{
    return jq(
        "{'metadata':{'name':'db'},'spec':{'replicas':0,'selector':{'matchLabels':{'a':'b'}},"
        "'template':{'metadata':{'labels':{'a':'b'}},'spec':{'containers':[{'name':'c','image':'i'}]}}}}");
}

static void test_a_deleted_namespace_comes_back_with_its_data(void **state)
{
    (void)state;
    provision();
    user_creates(&secrets, jq("{'metadata':{'name':'password'},'data':{'k':'dGVh'}}"));
    user_creates(APPS("statefulsets"), stateful_set());
    user_deletes(&kube_namespaces, ns);
    eventually(!exists(&kube_namespaces, NULL, ns) && !exists(&volumes, NULL, volume_name));

    undo(json_object());
    mem_auto char *steps =
                      mem_printf("create %s; create data; create password; create default; create db; ", ns),
                  *shown = json_dumps(result, 0);
    assert_steps(steps);
    assert_volume("trash");
    assert_true(is_complete());
    assert_null(strstr(shown, "dGVh"));
    assert_data_is_back();
    json_auto_t *password = get(&secrets, ns, "password");
    assert_string_equal(json_str_or_empty(password, "data", "k"), "dGVh");
}

static void test_the_plan_warns_before_it_deletes_a_claim_and_that_can_be_undone(void **state)
{
    (void)state;
    undo(by_id(provision()));
    assert_contains(item_text("steps", "data", "message"), "its volume and data are deleted too");
    finish();
    eventually(!exists(&claims, ns, "data") && !exists(&volumes, NULL, volume_name));
    undo(json_object());
    assert_data_is_back();
}

/* As a node does that has missed the deletion. */
static struct change delete_and_set_aside(void)
{
    struct change change = delete_and_retain();
    json_auto_t *volume = get(&volumes, NULL, volume_name),
                *why = jq("{'reason':'" RETAINED_CLAIM_DELETED "','reclaimPolicy':'Delete'}"), *own = NULL;
    retained_mark(volume, why, volume_name);
    json_auto_t *wanted = retained_claim(volume, "left");
    ok(client_create(c.client, &claims, ns, wanted, &own, &error));
    json_object_set_new(json_at(volume, "spec"), "claimRef", retained_claim_ref(own));
    json_object_del(json_at(volume, "metadata"), "resourceVersion");
    patch(&volumes, NULL, NULL, volume_name, json_incref(volume));
    return change;
}

static void test_data_that_a_node_has_retained_comes_back(void **state)
{
    (void)state;
    provision();
    undo(by_id(delete_and_set_aside()));
    assert_true(is_complete());
    assert_data_is_back();
    json_auto_t *volume = get(&volumes, NULL, volume_name);
    assert_false(retained_is(volume));
    assert_string_equal(json_str(volume, "spec", "persistentVolumeReclaimPolicy"), "Delete");
    eventually(!exists(&claims, ns, "left"));
}

static void test_retained_data_that_a_pod_uses_is_not_called_gone(void **state)
{
    (void)state;
    provision();
    struct change change = delete_and_set_aside();
    user_creates(&kube_pods,
                 jq("{'metadata':{'name':'reader'},'spec':{'containers':[{'name':'c','image':'i'}],"
                    "'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'left'}}]}}"));
    undo(by_id(change));
    assert_volume("retained");
    mem_auto char *advice = mem_printf("use, run `katena volume swap %s`", volume_name);
    assert_contains(item_text("steps", "data", "message"), advice);
    assert_false(is_complete());
    assert_true(exists(&claims, ns, "left"));
}

static void test_a_tenant_gets_a_retained_volume_back(void **state)
{
    (void)state;
    provision();
    grant(ALL_VERBS, "'persistentvolumeclaims'");
    become_tenant();
    undo(by_id(delete_and_retain()));
    assert_volume("released");
    assert_true(is_complete());
    assert_data_is_back();
}

static void give_volume_away(void)
{
    patch(&volumes, NULL, NULL, volume_name,
          jq("{'spec':{'claimRef':{'namespace':'default','name':'other','uid':'other'}}}"));
}

static void assert_volume_is_still_given_away(void)
{
    json_auto_t *volume = get(&volumes, NULL, volume_name);
    assert_string_equal(json_str_or_empty(volume, "spec", "claimRef", "uid"), "other");
    assert_false(is_complete());
}

static void test_a_volume_that_another_claim_has_got_is_not_taken(void **state)
{
    (void)state;
    provision();
    struct change change = delete_and_retain();
    after_write = give_volume_away;
    undo(by_id(change));
    assert_steps("create data (failed); ");
    assert_volume_is_still_given_away();

    undo(by_id(change));
    assert_volume("gone");
    assert_volume_is_still_given_away();
}

static void test_a_claim_whose_data_is_gone_stays_pending(void **state)
{
    (void)state;
    provision();
    user_creates(APPS("statefulsets"), stateful_set());
    struct change change = delete_into_trash();
    json_t *request = plan(by_id(change));
    json_decref(volume_trash_purge(c.api.server, NULL));
    assert_int_equal(call(undo_apply, request), ERR_CONFLICT);

    undo(by_id(change));
    assert_volume("gone");
    assert_false(is_complete() || json_bool_at(result, "recovering"));
    json_auto_t *claim = get(&claims, ns, "data");
    assert_string_equal(json_str_or_empty(claim, "spec", "volumeName"), volume_name);
}

static void test_data_whose_volume_object_was_deleted_is_not_called_gone(void **state)
{
    (void)state;
    provision();
    struct change claim = delete_and_retain(), volume = user_deletes(&volumes, volume_name);
    eventually(!exists(&volumes, NULL, volume_name));
    undo(by_id(claim));
    assert_volume("deleted");
    assert_false(is_complete());
    undo(by_id(volume));
    undo(by_id(claim));
    assert_true(is_complete());
    assert_data_is_back();
}

static void test_an_undo_is_repeated_when_the_node_of_the_volume_is_back(void **state)
{
    (void)state;
    provision();
    user_creates(APPS("statefulsets"), stateful_set());
    struct change change = delete_into_trash();
    stop_storage();
    waits = false;
    undo(by_id(change));
    start_storage();
    assert_steps("create data (failed); ");
    assert_volume("unknown");
    assert_false(is_complete() || json_bool_at(result, "recovering"));

    waits = true;
    grant(READ, "'*'");
    become_tenant();
    assert_int_equal(call(undo_plan, by_id(change)), ERR_FORBIDDEN);
    become_admin("admin");
    undo(by_id(change));
    assert_steps("bind data; ");
    assert_data_is_back();
}

static void test_a_volume_that_is_about_to_be_deleted_is_not_bound_again(void **state)
{
    (void)state;
    provision();
    stop_storage();
    struct change change = user_deletes(&claims, "data");
    eventually(!exists(&claims, ns, "data") && has_phase(&volumes, volume_name, "Released"));
    waits = false;
    json_decref(plan(by_id(change)));
    assert_volume("unknown");

    patch(&volumes, NULL, NULL, volume_name, jq("{'spec':{'persistentVolumeReclaimPolicy':'Retain'}}"));
    delete (&volumes, NULL, volume_name, NULL);
    json_decref(plan(by_id(change)));
    start_storage();
    assert_volume("unknown");
    assert_false(is_complete());
}

static bool has_quota_status(void)
{
    json_auto_t *quota = get(&quotas, ns, "none");
    return json_at(quota, "status", "used");
}

static void test_no_workload_is_created_while_its_claim_is_refused(void **state)
{
    (void)state;
    provision();
    user_creates(APPS("statefulsets"), stateful_set());
    session = ns;
    user_deletes(APPS("statefulsets"), "db");
    struct change change = delete_into_trash();
    create(&quotas, ns, jq("{'metadata':{'name':'none'},'spec':{'hard':{'persistentvolumeclaims':'0'}}}"));
    eventually(has_quota_status());
    undo(by_id(change));
    assert_steps("create data (failed); create db (failed); ");
    assert_contains(item_text("steps", "data", "error"), "quota");
    assert_false(exists(APPS("statefulsets"), ns, "db") || exists(&volumes, NULL, volume_name));

    delete (&quotas, ns, "none", NULL);
    undo(by_id(change));
    assert_steps("create data; create db; ");
    assert_data_is_back();
}

static void test_a_refused_secret_stops_the_workloads_only_if_an_operator_owns_it(void **state)
{
    for (int owned = 0; owned <= 1; owned++) {
        undo_begin(state);
        user_creates(&configs, named("operator"));
        user_creates(&secrets, owned ? owned_by(&configs, "operator", named("password")) : named("password"));
        user_creates(APPS("statefulsets"), stateful_set());
        session = ns;
        user_deletes(APPS("statefulsets"), "db");
        struct change change = user_deletes(&secrets, "password");
        create(&quotas, ns, jq("{'metadata':{'name':'none'},'spec':{'hard':{'secrets':'0'}}}"));
        eventually(has_quota_status());
        undo(by_id(change));
        assert_contains(item_text("steps", "password", "error"), "quota");
        assert_int_equal(exists(APPS("statefulsets"), ns, "db"), !owned);
        assert_false(json_bool_at(result, "recovering"));
    }
}

static void test_a_claim_that_was_never_bound_lacks_no_data(void **state)
{
    (void)state;
    user_creates(&claims, jq("{'metadata':{'name':'data'},'spec':{'volumeName':'none'," SPEC "}}"));
    struct change change = user_deletes(&claims, "data");
    eventually(!exists(&claims, ns, "data"));
    undo(by_id(change));
    assert_steps("create data; ");
    assert_true(is_complete());
}

static void test_an_owned_claim_is_never_left_to_its_controller(void **state)
{
    (void)state;
    provision();
    user_creates(&configs, named("owner"));
    patch(&claims, NULL, ns, "data", owned_by(&configs, "owner", named("data")));
    grant(ALL_VERBS, "'configmaps'");
    become_tenant();
    struct change change = user_deletes(&configs, "owner");
    eventually(!exists(&claims, ns, "data") && !exists(&volumes, NULL, volume_name));
    assert_int_equal(call(undo_plan, by_id(change)), ERR_FORBIDDEN);

    grant(ALL_VERBS, "'persistentvolumeclaims'");
    undo(by_id(change));
    assert_data_is_back();
}

/* ---- a claim whose name is taken ---- */

static char first_volume[128];

/* As a StatefulSet or an operator does. */
static void create_empty_successor(void)
{
    snprintf(first_volume, sizeof(first_volume), "%s", volume_name);
    user_creates(&claims, jq("{'metadata':{'name':'data','annotations':{'" STORAGE_SELECTED_NODE "':'node'}},"
                             "'spec':{'storageClassName':'local-path'," SPEC "}}"));
    free(rows_path());
}

static void assert_data_is_in_second_claim(void)
{
    const char *name = item_text("steps", "data", "restoredAs");
    buf_auto struct buf text = BUF_INIT;
    eventually(has_phase(&claims, name, "Bound"));
    json_auto_t *claim = get(&claims, ns, name), *volume = get(&volumes, NULL, first_volume);
    mem_auto char *rows = mem_printf("%s/rows", local_volume_path(volume));
    assert_string_equal(json_str_or_empty(claim, "spec", "volumeName"), first_volume);
    assert_string_equal(kube_annotation(claim, STORAGE_RESTORED_FOR), "data");
    ok(file_read(&text, rows, &error));
    assert_string_equal(buf_str(&text), ns);
    assert_false(is_complete());
}

static void become_operator(void)
{
    become_admin("system:serviceaccount:operators:db");
}

static void test_a_second_claim_gets_the_data_if_the_name_is_taken(void **state)
{
    for (int retained = 0; retained <= 1; retained++) {
        undo_begin(state);
        provision();
        (retained ? delete_and_retain : delete_into_trash)();
        become_operator();
        create_empty_successor();
        become_admin("admin");
        undo(of_object("persistentvolumeclaims", "data"));
        assert_steps("conflict data; ");
        assert_contains(item_text("steps", "data", "note"), "katena volume swap");
        assert_data_is_in_second_claim();
        finish();

        json_decref(plan(of_object("persistentvolumeclaims", "data")));
        assert_volume("restored");
        assert_false(json_bool_at(result, "writes"));
    }
}

static void test_the_undo_of_an_empty_successor_names_the_first_deletion(void **state)
{
    (void)state;
    provision();
    struct change first = delete_into_trash();
    create_empty_successor();
    delete_into_trash();
    json_decref(plan(of_object("persistentvolumeclaims", "data")));
    mem_auto char *advice = mem_printf("katena undo %.12s", first.id);
    assert_contains(item_text("steps", "data", "message"), advice);
    undo(by_id(first));
    assert_data_is_back();
}

/* ---- operators ---- */

/* The operator deletes the claim, and a StatefulSet that belongs to another object of its kind. */
static struct change delete_with_finalizer(void)
{
    provision();
    user_creates(&configs, jq("{'metadata':{'name':'main','finalizers':['example.com/cleanup']}}"));
    user_creates(&configs, named("db"));
    user_creates(&secrets, named("password"));
    user_creates(&secrets, named("unrelated"));
    user_creates(APPS("statefulsets"), stateful_set());
    struct change change = user_deletes(&configs, "main");
    become_admin("colleague");
    user_deletes(&secrets, "unrelated");
    become_operator();
    user_deletes(APPS("statefulsets"), "db");
    user_deletes(&secrets, "password");
    delete_into_trash();
    user_patches(&configs, "main", jq("{'metadata':{'finalizers':null}}"));
    become_admin("admin");
    return change;
}

static void assert_only_dependents_are_back(void)
{
    assert_true(exists(&claims, ns, "data") && exists(&secrets, ns, "password"));
    assert_false(exists(&configs, ns, "main"));
}

static void test_what_a_finalizer_has_deleted_comes_back_first(void **state)
{
    (void)state;
    delete_with_finalizer();
    after_write = assert_only_dependents_are_back;
    undo(json_object());
    assert_steps("create main; create data; create password; ");
    assert_true(is_complete());
    assert_data_is_back();
}

static void test_a_claim_that_is_deleted_again_fails_the_undo(void **state)
{
    (void)state;
    json_t *request = plan(by_id(delete_with_finalizer()));
    ok(call(undo_apply, json_incref(request)));
    assert_data_is_back();
    ok(call(undo_recover, json_incref(request)));
    assert_true(json_bool_at(result, "recovered"));
    become_operator();
    delete_into_trash();
    become_admin("admin");
    ok(call(undo_recover, request));
    assert_false(json_bool_at(result, "recovered"));
    assert_listed("workloads", "state", "failed data; ");
}

static const struct CMUnitTest tests[] = {
    UNDO_TEST(test_a_deleted_namespace_comes_back_with_its_data),
    UNDO_TEST(test_the_plan_warns_before_it_deletes_a_claim_and_that_can_be_undone),
    UNDO_TEST(test_a_tenant_gets_a_retained_volume_back),
    UNDO_TEST(test_data_that_a_node_has_retained_comes_back),
    UNDO_TEST(test_retained_data_that_a_pod_uses_is_not_called_gone),
    UNDO_TEST(test_a_volume_that_another_claim_has_got_is_not_taken),
    UNDO_TEST(test_a_claim_whose_data_is_gone_stays_pending),
    UNDO_TEST(test_data_whose_volume_object_was_deleted_is_not_called_gone),
    UNDO_TEST(test_an_undo_is_repeated_when_the_node_of_the_volume_is_back),
    UNDO_TEST(test_a_volume_that_is_about_to_be_deleted_is_not_bound_again),
    UNDO_TEST(test_no_workload_is_created_while_its_claim_is_refused),
    UNDO_TEST(test_a_refused_secret_stops_the_workloads_only_if_an_operator_owns_it),
    UNDO_TEST(test_a_claim_that_was_never_bound_lacks_no_data),
    UNDO_TEST(test_an_owned_claim_is_never_left_to_its_controller),
    UNDO_TEST(test_a_second_claim_gets_the_data_if_the_name_is_taken),
    UNDO_TEST(test_the_undo_of_an_empty_successor_names_the_first_deletion),
    UNDO_TEST(test_what_a_finalizer_has_deleted_comes_back_first),
    UNDO_TEST(test_a_claim_that_is_deleted_again_fails_the_undo),
};
UNDO_MAIN(tests, open_all, close_all)
