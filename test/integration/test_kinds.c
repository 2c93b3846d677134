/* The controllers follow the kinds that are served: they work for objects of new ones as for any. */
#include "controllers_fixture.h"
#include "crates.h"

#include "object/kinds.h"

static const struct client_resource crates = {"test.katena.io", "v1", "crates"};

static void serve(const struct kind_set *set)
{
    kinds_publish(api_server_kinds(c.api.server), set);
}

static void create_crate(const char *namespace, const char *name)
{
    create(&crates, namespace, jq("{'metadata':{'name':'%s'}}", name));
}

/* A ConfigMap that belongs to a crate, or the other way round. */
static void create_owned(const struct client_resource *resource, const char *name, const char *api_version,
                         const char *kind, const struct client_resource *owners, const char *owner)
{
    json_auto_t *object = get(owners, "default", owner);
    create(
        resource, "default",
        jq("{'metadata':{'name':'%s','ownerReferences':[{'apiVersion':'%s','kind':'%s','name':'%s','uid':'%s'"
           "}]}}",
           name, api_version, kind, owner, kube_uid(object)));
}

static void test_garbage_of_a_new_kind_is_collected(void **state)
{
    (void)state;
    serve(crates_set());
    create_crate("default", "box");
    create_owned(&kube_configmaps, "label", "test.katena.io/v1", "Crate", &crates, "box");
    create_owned(&crates, "inner", "v1", "ConfigMap", &kube_configmaps, "label");
    delete (&crates, "default", "box", NULL);
    eventually(!exists(&kube_configmaps, "default", "label"));
    eventually(!exists(&crates, "default", "inner"));
}

static void test_a_namespace_loses_objects_of_a_new_kind(void **state)
{
    (void)state;
    serve(crates_set());
    create(&kube_namespaces, NULL, jq("{'apiVersion':'v1','kind':'Namespace','metadata':{'name':'store'}}"));
    create_crate("store", "box");
    delete (&kube_namespaces, NULL, "store", NULL);
    eventually(!exists(&kube_namespaces, NULL, "store"));
    assert_int_equal(count(&crates, NULL), 0);
}

/* What is not served any more is not gone: whatever belongs to it stays, and is looked after when it is back.
 */
static void test_kinds_that_go_take_nothing_along(void **state)
{
    (void)state;
    serve(crates_set());
    create_crate("default", "box");
    create_owned(&kube_configmaps, "label", "test.katena.io/v1", "Crate", &crates, "box");
    assert_true(manager_settle(c.manager, 20000));
    serve(kind_set_hold(kind_set_built_in()));
    patch(&kube_configmaps, NULL, "default", "label", jq("{'data':{'touched':'yes'}}"));
    assert_true(manager_settle(c.manager, 20000));
    assert_true(exists(&kube_configmaps, "default", "label"));
    serve(crates_set());
    assert_true(manager_settle(c.manager, 20000));
    assert_true(exists(&crates, "default", "box"));
    delete (&crates, "default", "box", NULL);
    eventually(!exists(&kube_configmaps, "default", "label"));
}

/* A reference may be there before the kind that it names: on a node that hears of both, for one. */
static void test_owners_are_looked_for_once_their_kind_is_served(void **state)
{
    (void)state;
    create(
        &kube_configmaps, "default",
        jq("{'metadata':{'name':'label','ownerReferences':[{'apiVersion':'test.katena.io/v1','kind':'Crate',"
           "'name':'lost','uid':'none'}]}}"));
    assert_true(manager_settle(c.manager, 20000));
    assert_true(exists(&kube_configmaps, "default", "label"));
    serve(crates_set());
    eventually(!exists(&kube_configmaps, "default", "label"));
}

/* The work of others goes on while kinds come and go. */
static void test_work_goes_on_meanwhile(void **state)
{
    (void)state;
    for (int i = 0; i < 30; i++) {
        char name[16];
        snprintf(name, sizeof(name), "part-%d", i);
        serve(i % 2 ? kind_set_hold(kind_set_built_in()) : crates_set());
        create(&kube_namespaces, NULL,
               jq("{'apiVersion':'v1','kind':'Namespace','metadata':{'name':'%s'}}", name));
    }
    for (int i = 0; i < 30; i++) {
        char name[16];
        snprintf(name, sizeof(name), "part-%d", i);
        eventually(exists(&kube_serviceaccounts, name, "default"));
    }
}

/* Their watches are still being listed then, and AddressSanitizer sees what a late callback reads. */
static void test_the_controllers_stop_right_after_their_start(void **state)
{
    (void)state;
    for (int i = 0; i < 40; i++) {
        manager_stop(c.manager);
        start_manager();
        usleep((useconds_t)i * 200);
    }
    create(&kube_namespaces, NULL, jq("{'metadata':{'name':'late'}}"));
    eventually(exists(&kube_serviceaccounts, "late", "default"));
}

/* ---- by their definitions ---- */

static const struct client_resource definitions = {CRD_GROUP, "v1", CRD_RESOURCE};
#define DEFINITION "crates.test.katena.io"

static bool has_condition(const char *name, const char *type)
{
    json_auto_t *definition = get(&definitions, NULL, name);
    return !strcmp(kube_condition_status(definition, type), "True");
}

static void test_a_definition_takes_its_objects_and_theirs_along(void **state)
{
    (void)state;
    create(&definitions, NULL, crates_definition("", ""));
    create_crate("kube-system", "plain");
    create(&crates, "default", jq("{'metadata':{'name':'box','finalizers':['hold']}}"));
    create_owned(&kube_configmaps, "label", "test.katena.io/v2", "Crate", &crates, "box");
    delete (&definitions, NULL, DEFINITION, NULL);
    eventually(!exists(&crates, "kube-system", "plain") && has_condition(DEFINITION, "Terminating"));
    patch(&crates, NULL, "default", "box", jq("{'metadata':{'finalizers':null}}"));
    eventually(!exists(&definitions, NULL, DEFINITION));
    eventually(!exists(&kube_configmaps, "default", "label"));
}

static void test_objects_without_a_definition_go_with_their_namespace(void **state)
{
    (void)state;
    create(&definitions, NULL, crates_definition("", ""));
    create(&kube_namespaces, NULL, jq("{'metadata':{'name':'store'}}"));
    create(&crates, "store", jq("{'metadata':{'name':'box','finalizers':['hold']}}"));
    delete (&definitions, NULL, DEFINITION, NULL);
    patch(&definitions, NULL, NULL, DEFINITION, jq("{'metadata':{'finalizers':null}}"));
    delete (&kube_namespaces, NULL, "store", NULL);
    eventually(!exists(&kube_namespaces, NULL, "store"));
}

static json_t *definition_named(const char *group, const char *plural)
{
    json_t *definition = crates_definition("", "");
    json_object_set_new(json_at(definition, "metadata"), "name", json_sprintf("%s.%s", plural, group));
    json_set_str(json_at(definition, "spec"), "group", group);
    json_set_str(json_at(definition, "spec", "names"), "plural", plural);
    return definition;
}

static void test_a_name_is_given_when_it_is_free(void **state)
{
    (void)state;
    create(&definitions, NULL, crates_definition("", ""));
    create(&definitions, NULL, definition_named("test.katena.io", "boxes"));
    assert_true(has_condition(DEFINITION, "Established"));
    assert_false(has_condition("boxes.test.katena.io", "Established"));
    delete (&definitions, NULL, DEFINITION, NULL);
    eventually(has_condition("boxes.test.katena.io", "Established"));
}

static void test_a_built_in_resource_is_nobodys_to_define(void **state)
{
    (void)state;
    const struct client_resource conflicts = {"katena.io", "v1alpha1", "conflicts"};
    create(&conflicts, "default", jq("{'metadata':{'name':'kept'}}"));
    create(&definitions, NULL, definition_named("katena.io", "conflicts"));
    assert_false(has_condition("conflicts.katena.io", "NamesAccepted"));
    delete (&definitions, NULL, "conflicts.katena.io", NULL);
    eventually(!exists(&definitions, NULL, "conflicts.katena.io"));
    assert_true(exists(&conflicts, "default", "kept"));
}

static void test_the_records_of_the_chain_are_nobodys_to_define(void **state)
{
    (void)state;
    create(&definitions, NULL, definition_named("katena.io", "upgrades"));
    assert_false(has_condition("upgrades.katena.io", "Established"));
    kind_set_auto const struct kind_set *kinds = client_kinds(c.client);
    assert_null(kind_set_by_resource(kinds, "katena.io", NULL, "upgrades"));
    delete (&definitions, NULL, "upgrades.katena.io", NULL);
    eventually(!exists(&definitions, NULL, "upgrades.katena.io"));
}

static void test_a_status_takes_no_built_in_kind(void **state)
{
    (void)state;
    const char *name = "crates.networking.k8s.io";
    json_t *definition = definition_named("networking.k8s.io", "crates");
    json_set_str(json_object_ensure(json_at(definition, "metadata"), "annotations"), CRD_APPROVAL,
                 "unapproved");
    json_set_str(json_at(definition, "spec", "names"), "kind", "Ingress");
    json_auto_t *names = json_deep_copy(json_at(definition, "spec", "names"));
    create(&definitions, NULL, definition);
    json_t *claim = jq("{'status':{'conditions':[{'type':'NamesAccepted','status':'True'},"
                       "{'type':'Established','status':'True'}]}}");
    json_object_set(json_at(claim, "status"), "acceptedNames", names);
    patch(&definitions, "status", NULL, name, claim);
    kind_set_auto const struct kind_set *kinds = client_kinds(c.client);
    assert_null(kind_set_by_kind(kinds, "networking.k8s.io", "v1", "Ingress")->custom);
    eventually(!has_condition(name, "Established"));
}

static void test_an_owner_lives_though_its_kind_is_anothers(void **state)
{
    (void)state;
    serve(crates_set());
    create_crate("default", "box");
    create_owned(&kube_configmaps, "label", "test.katena.io/v1", "Crate", &crates, "box");
    json_auto_t *older = definition_named("test.katena.io", "boxes"), *younger = crates_definition("", "");
    crd_status_update(older, kind_set_built_in(), 0);
    struct crd *both[] = {crd_new(older, true), crd_new(younger, false)};
    serve(kind_set_new(both, 2));
    crd_release(both[0]);
    crd_release(both[1]);
    assert_true(manager_settle(c.manager, 20000));
    assert_true(exists(&kube_configmaps, "default", "label"));
    delete (&crates, "default", "box", NULL);
    eventually(!exists(&kube_configmaps, "default", "label"));
}

static const struct CMUnitTest tests[] = {
    CLUSTER_TEST(test_garbage_of_a_new_kind_is_collected),
    CLUSTER_TEST(test_a_namespace_loses_objects_of_a_new_kind),
    CLUSTER_TEST(test_kinds_that_go_take_nothing_along),
    CLUSTER_TEST(test_owners_are_looked_for_once_their_kind_is_served),
    CLUSTER_TEST(test_work_goes_on_meanwhile),
    CLUSTER_TEST(test_the_controllers_stop_right_after_their_start),
    CLUSTER_TEST(test_a_definition_takes_its_objects_and_theirs_along),
    CLUSTER_TEST(test_objects_without_a_definition_go_with_their_namespace),
    CLUSTER_TEST(test_a_name_is_given_when_it_is_free),
    CLUSTER_TEST(test_a_built_in_resource_is_nobodys_to_define),
    CLUSTER_TEST(test_the_records_of_the_chain_are_nobodys_to_define),
    CLUSTER_TEST(test_a_status_takes_no_built_in_kind),
    CLUSTER_TEST(test_an_owner_lives_though_its_kind_is_anothers),
};

UNIT_MAIN(tests)
