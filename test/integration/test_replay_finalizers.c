/*
 * A replayed deletion waits for the finalizers and dependents that the other side has added, and its
 * Conflicts call nothing lost that is still there. The losing side writes first, since a node that has just
 * started estimates the fork by that time.
 *
 * Tier: full
 */
#include "crates.h"
#include "replay_controllers.h"

#define BACKUP "{'metadata':{'finalizers':['example.com/backup']}}"
#define FOREGROUND "{\"propagationPolicy\":\"Foreground\"}"
#define ORPHAN "{\"propagationPolicy\":\"Orphan\"}"

static void delete_and_reconcile(const char *resource, const char *namespace, const char *name,
                                 const char *options)
{
    api_do(&s.loser, 200, API_DELETE, resource, namespace, name, options);
    RECONCILE_UNTIL(&s.loser, !exists(&s.loser, resource, namespace, name))
}

static bool is_terminating(const char *resource, const char *namespace, const char *name)
{
    json_auto_t *object = api_ok(&s.winner, 200, API_GET, resource, namespace, name, NULL);
    return kube_deleting(object);
}

/* The only Conflict says that a change is kept for now. */
static void assert_kept_for_now(const char *name, const char *path)
{
    json_auto_t *list = await_conflicts(1);
    const json_t *conflict = json_array_get(list, 0);
    assert_text(name, conflict, "object", "name");
    assert_string_equal(json_str(conflict, "outcome"), "Merged");
    assert_int_equal(json_array_size(json_at(conflict, "losses")), 0);
    assert_non_null(strstr(json_str(conflict, "reason"), path));
}

/* ---- definitions ---- */

#define DEFINITION "crates.test.katena.io"

static int ask_crate(struct api_fixture *side, enum client_verb verb, const char *text)
{
    json_auto_t *body = text ? jq("%s", text) : NULL;
    const struct client_request request = {.verb = verb,
                                           .resource = {"test.katena.io", "v1", "crates"},
                                           .namespace = "default",
                                           .name = verb == CLIENT_CREATE ? NULL : "box",
                                           .body = body,
                                           .patch = CLIENT_PATCH_MERGE};
    return ask(side, request, NULL);
}

static void make_crate(struct api_fixture *side)
{
    json_auto_t *definition = crates_definition("", "");
    mem_auto char *text = json_dumps(definition, 0);
    api_do(side, 201, API_CREATE, CRD_RESOURCE, "", "", text);
    assert_int_equal(ask_crate(side, CLIENT_CREATE, "{'metadata':{'name':'box'}}"), 0);
}

static void test_a_definition_waits_for_its_objects(void **state)
{
    (void)state;
    cut(make_crate);
    delete_and_reconcile(CRD_RESOURCE, "", DEFINITION, NULL);
    assert_int_equal(ask_crate(&s.winner, CLIENT_PATCH, BACKUP), 0);
    heal();
    assert_true(is_terminating(CRD_RESOURCE, "", DEFINITION));
    assert_int_equal(ask_crate(&s.winner, CLIENT_PATCH, "{'metadata':{'finalizers':null}}"), 0);
    RECONCILE_UNTIL(&s.winner, !exists(&s.winner, CRD_RESOURCE, "", DEFINITION))
    end();
}

static void test_an_object_that_goes_with_its_definition_is_reported(void **state)
{
    (void)state;
    cut(make_crate);
    delete_and_reconcile(CRD_RESOURCE, "", DEFINITION, NULL);
    assert_int_equal(ask_crate(&s.winner, CLIENT_CREATE, "{'metadata':{'name':'new'}}"), 0);
    heal();
    json_auto_t *list = await_conflicts(1);
    assert_string_equal(json_str(json_array_get(list, 0), "reason"), "its definition was deleted");
    end();
}

/* ---- owners ---- */

static json_t *reference_to(struct api_fixture *side, const char *name)
{
    json_auto_t *owner = api_ok(side, 200, API_GET, "configmaps", "default", name, NULL);
    return jq("{'apiVersion':'v1','kind':'ConfigMap','name':'%s','uid':'%s','blockOwnerDeletion':true}", name,
              kube_uid(owner));
}

/* The owners may be NULL. */
static void make_map(struct api_fixture *side, const char *name, const char *owner, const char *second_owner)
{
    json_auto_t *object = json_pack("{s{ss s[o* o*]}}", "metadata", "name", name, "ownerReferences",
                                    owner ? reference_to(side, owner) : NULL,
                                    second_owner ? reference_to(side, second_owner) : NULL);
    mem_auto char *text = json_dumps(object, 0);
    api_do(side, 201, API_CREATE, "configmaps", "default", "", text);
}

static void make_family(struct api_fixture *side)
{
    make_map(side, "owner", NULL, NULL);
    make_map(side, "child", "owner", NULL);
    make_map(side, "grandchild", "child", NULL);
}

static void test_a_foreground_deletion_waits_for_its_dependents(void **state)
{
    (void)state;
    static const char *const held[] = {"child", "grandchild", "new"};
    for (size_t i = 0; i < 6; i++) {
        cut(make_family);
        delete_and_reconcile("configmaps", "default", "owner", FOREGROUND);
        if (i % 2)
            make_map(&s.loser, "owner", NULL, NULL);
        if (i / 2 == 2)
            make_map(&s.winner, "new", "owner", NULL);
        patch(&s.winner, "configmaps", held[i / 2], BACKUP);
        heal();
        assert_true(is_terminating("configmaps", "default", "owner"));
        patch(&s.winner, "configmaps", held[i / 2], "{'metadata':{'finalizers':null}}");
        RECONCILE_UNTIL(&s.winner, !exists(&s.winner, "configmaps", "default", "owner"))
        end();
    }
}

static void test_a_foreground_deletion_ends_if_nothing_was_added(void **state)
{
    (void)state;
    cut(make_family);
    make_map(&s.winner, "other", NULL, NULL);
    delete_and_reconcile("configmaps", "default", "owner", FOREGROUND);
    heal();
    assert_false(exists(&s.winner, "configmaps", "default", "owner"));
    end();
}

static void test_an_orphan_deletion_releases_all_dependents(void **state)
{
    (void)state;
    for (int recreated = 0; recreated < 2; recreated++) {
        cut(make_family);
        delete_and_reconcile("configmaps", "default", "owner", ORPHAN);
        if (recreated)
            make_map(&s.loser, "owner", NULL, NULL);
        patch(&s.winner, "configmaps", "child", "{'data':{'a':'1'}}");
        make_map(&s.winner, "new", "owner", NULL);
        heal();
        assert_int_equal(is_terminating("configmaps", "default", "owner"), !recreated);
        RECONCILE_UNTIL(&s.winner, recreated || !exists(&s.winner, "configmaps", "default", "owner"))
        json_auto_t *child = get("configmaps", "child"), *added = get("configmaps", "new");
        assert_null(json_at(child, "metadata", "ownerReferences"));
        assert_null(json_at(added, "metadata", "ownerReferences"));
        assert_conflicts(0);
        end();
    }
}

static void test_dependents_wait_for_a_finalizer_further_down(void **state)
{
    (void)state;
    cut(make_family);
    api_do(&s.loser, 200, API_DELETE, "configmaps", "default", "owner", NULL);
    RECONCILE_UNTIL(&s.loser, !exists(&s.loser, "configmaps", "default", "grandchild"))
    patch(&s.winner, "configmaps", "child", BACKUP);
    heal();
    assert_false(is_terminating("configmaps", "default", "grandchild"));
    assert_conflicts(0);
    end();
}

/* ---- claims ---- */

#define CLAIM                                                                                   \
    "{'metadata':{'name':'data'},'spec':{'accessModes':['ReadWriteOnce'],'volumeName':'disk','" \
    "storageClassName':'',"                                                                     \
    "'resources':{'requests':{'storage':'1Gi'}}}}"

#define VOLUME                                                                                          \
    "{'metadata':{'name':'disk'},'spec':{'accessModes':['ReadWriteOnce'],'capacity':{'storage':'1Gi'}," \
    "'hostPath':{'path':'/disk'}}}"

static bool volume_is(struct api_fixture *side, const char *phase)
{
    json_auto_t *volume = api_ok(side, 200, API_GET, "persistentvolumes", "", "disk", NULL);
    return !strcmp(json_str_or_empty(volume, "status", "phase"), phase);
}

static bool claim_is_bound(struct api_fixture *side)
{
    json_auto_t *claim = api_ok(side, 200, API_GET, "persistentvolumeclaims", "default", "data", NULL);
    return !strcmp(json_str_or_empty(claim, "status", "phase"), "Bound");
}

static void make_claim(struct api_fixture *side)
{
    create(side, "serviceaccounts", "{'metadata':{'name':'default'}}");
    make(side, "persistentvolumes", "", VOLUME);
    create(side, "persistentvolumeclaims", CLAIM);
    RECONCILE_UNTIL(side, volume_is(side, "Bound") && claim_is_bound(side))
}

static void test_a_claim_keeps_its_volume_while_it_is_held(void **state)
{
    (void)state;
    enum { NOTHING, FINALIZER, POD, POD_AND_NEW_CLAIM, CASES };
    for (int added = NOTHING; added < CASES; added++) {
        cut(make_claim);
        api_do(&s.loser, 200, API_DELETE, "persistentvolumeclaims", "default", "data", NULL);
        RECONCILE_UNTIL(&s.loser, volume_is(&s.loser, "Released"))
        if (added == POD_AND_NEW_CLAIM)
            create(&s.loser, "persistentvolumeclaims", CLAIM);
        if (added == FINALIZER)
            patch(&s.winner, "persistentvolumeclaims", "data",
                  "{'metadata':{'finalizers':['kubernetes.io/pvc-protection','example.com/backup']}}");
        if (added >= POD)
            create(&s.winner, "pods",
                   "{'metadata':{'name':'p'},'spec':{'nodeName':'a','containers':[{'name':'c','image':'i'}],"
                   "'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'data'}}]}}");
        heal();
        assert_true(volume_is(&s.winner, added ? "Bound" : "Released"));
        assert_true(added ? is_terminating("persistentvolumeclaims", "default", "data")
                          : !exists(&s.winner, "persistentvolumeclaims", "default", "data"));
        end();
    }
}

static void make_mounted_claim(struct api_fixture *side)
{
    make_claim(side);
    create(side, "pods",
           "{'metadata':{'name':'p'},'spec':{'nodeName':'a','containers':[{'name':'c','image':'i'}],"
           "'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'data'}}]}}");
}

/* As the trash does for an undo. The old claim goes only when the new one takes its name, because the removal
 * of its pod is not replayed. */
static void test_a_volume_that_was_created_again_follows_its_claim(void **state)
{
    (void)state;
    cut(make_mounted_claim);
    api_do(&s.loser, 200, API_DELETE, "persistentvolumeclaims", "default", "data", NULL);
    act_as(ACCOUNT "pod-garbage-collector");
    api_do(&s.loser, 200, API_DELETE, "pods", "default", "p", "{\"gracePeriodSeconds\":0}");
    RECONCILE_UNTIL(&s.loser, volume_is(&s.loser, "Released"))
    act_as("system:kube-local-volumes");
    api_do(&s.loser, 200, API_DELETE, "persistentvolumes", "", "disk", NULL);
    RECONCILE_UNTIL(&s.loser, !exists(&s.loser, "persistentvolumes", "", "disk"))
    act_as("alice");
    create(&s.loser, "persistentvolumeclaims", CLAIM);
    act_as("system:kube-local-volumes");
    make(&s.loser, "persistentvolumes", "", VOLUME);
    RECONCILE_UNTIL(&s.loser, volume_is(&s.loser, "Bound") && claim_is_bound(&s.loser))
    heal();
    json_auto_t *claim = get("persistentvolumeclaims", "data");
    json_auto_t *volume = api_ok(&s.winner, 200, API_GET, "persistentvolumes", "", "disk", NULL);
    assert_false(kube_deleting(claim));
    assert_string_equal(json_str_or_empty(volume, "spec", "claimRef", "uid"), kube_uid(claim));
    assert_conflicts(0);
    end();
}

/* ---- what is reported ---- */

static void make_shop(struct api_fixture *side)
{
    make_family(side);
    make(side, "namespaces", "", "{'metadata':{'name':'shop'}}");
    make(side, "configmaps", "shop", "{'metadata':{'name':'child'}}");
}

enum way { DIRECT, COLLECTION, OWNER, NAMESPACE, NAMESPACE_BY_WINNER, WAYS };

/* One side changes the ConfigMap "child", and the other deletes it. */
static void change_and_delete(enum way way, const char *text)
{
    struct api_fixture *writer = way == NAMESPACE_BY_WINNER ? &s.loser : &s.winner;
    json_auto_t *body = jq("%s", text);
    mem_auto char *json = json_dumps(body, 0);
    if (way == DIRECT)
        api_do(&s.loser, 200, API_DELETE, "configmaps", "shop", "child", NULL);
    else if (way == COLLECTION)
        api_do(&s.loser, 200, API_DELETE_COLLECTION, "configmaps", "shop", "", NULL);
    else if (way == OWNER)
        api_do(&s.loser, 200, API_DELETE, "configmaps", "default", "owner", NULL);
    else if (way == NAMESPACE)
        api_do(&s.loser, 200, API_DELETE, "namespaces", "", "shop", NULL);
    writer->extra.content_type = "application/merge-patch+json";
    api_do(writer, 200, API_PATCH, "configmaps", way == OWNER ? "default" : "shop", "child", json);
    if (way == NAMESPACE_BY_WINNER)
        api_do(&s.winner, 200, API_DELETE, "namespaces", "", "shop", NULL);
}

static void test_a_finalizer_is_not_reported_as_lost(void **state)
{
    (void)state;
    for (enum way way = DIRECT; way < WAYS; way++) {
        cut(make_shop);
        change_and_delete(way, BACKUP);
        heal();
        assert_conflicts(0);
        end();
    }
}

static void test_a_change_that_a_finalizer_holds_is_not_lost_yet(void **state)
{
    (void)state;
    for (enum way way = DIRECT; way < WAYS; way++) {
        cut(make_shop);
        change_and_delete(way, "{'metadata':{'finalizers':['example.com/backup']},'data':{'a':'1'}}");
        heal();
        assert_kept_for_now("child", ".data.a");
        end();
    }
}

static void test_the_dependents_of_an_owner_that_waits_are_not_lost_yet(void **state)
{
    (void)state;
    cut(make_shop);
    change_and_delete(OWNER, "{'data':{'a':'1'}}");
    patch(&s.winner, "configmaps", "owner", BACKUP);
    heal();
    assert_kept_for_now("child", "its owner was deleted");
    end();
}

static void test_a_dependent_that_stays_is_not_reported(void **state)
{
    (void)state;
    cut(make_family);
    api_do(&s.loser, 200, API_DELETE, "configmaps", "default", "owner", NULL);
    make_map(&s.winner, "other", NULL, NULL);
    make_map(&s.winner, "shared", "owner", "other");
    make_map(&s.winner, "released", "owner", NULL);
    patch(&s.winner, "configmaps", "released", "{'metadata':{'ownerReferences':null}}");
    heal();
    assert_conflicts(0);
    end();
}

static void test_a_deletion_by_both_sides_is_not_reported(void **state)
{
    (void)state;
    cut(make_shop);
    json_auto_t *child = get("configmaps", "child");
    mem_auto char *strict = mem_printf("{\"preconditions\":{\"resourceVersion\":\"%s\"}}",
                                       json_str(child, "metadata", "resourceVersion"));
    api_do(&s.loser, 200, API_DELETE, "configmaps", "default", "child", strict);
    api_do(&s.winner, 200, API_DELETE, "configmaps", "default", "child", FOREGROUND);
    heal();
    assert_conflicts(0);
    end();
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_definition_waits_for_its_objects),
    cmocka_unit_test(test_an_object_that_goes_with_its_definition_is_reported),
    cmocka_unit_test(test_a_foreground_deletion_waits_for_its_dependents),
    cmocka_unit_test(test_a_foreground_deletion_ends_if_nothing_was_added),
    cmocka_unit_test(test_an_orphan_deletion_releases_all_dependents),
    cmocka_unit_test(test_dependents_wait_for_a_finalizer_further_down),
    cmocka_unit_test(test_a_claim_keeps_its_volume_while_it_is_held),
    cmocka_unit_test(test_a_volume_that_was_created_again_follows_its_claim),
    cmocka_unit_test(test_a_finalizer_is_not_reported_as_lost),
    cmocka_unit_test(test_a_change_that_a_finalizer_holds_is_not_lost_yet),
    cmocka_unit_test(test_the_dependents_of_an_owner_that_waits_are_not_lost_yet),
    cmocka_unit_test(test_a_dependent_that_stays_is_not_reported),
    cmocka_unit_test(test_a_deletion_by_both_sides_is_not_reported),
};

UNIT_MAIN(tests)
