/*
 * Evictions from unreachable nodes: what the API makes of them, and what a merge does.
 *
 * Tier: full
 */
#include "replay_sides.h"

#include "base/mem.h"
#include "helpers/partition/eviction.h"
#include "client/kube.h"

#define OWNER                                 \
    "'ownerReferences':[{'apiVersion':'apps/" \
    "v1','kind':'StatefulSet','name':'s','uid':'%s','controller':true}]"

typedef int deletion_fn(struct client *client, const json_t *pod, struct err *err);
typedef int return_fn(struct client *client, const json_t *pod, json_t **out, struct err *err);

static void create_pod(struct api_fixture *f, const char *node, const char *owner)
{
    char text[512];
    snprintf(text, sizeof(text),
             "{'metadata':{'name':'p'," OWNER "},'spec':{'nodeName':'%s','terminationGracePeriodSeconds':20,"
             "'containers':[{'name':'c','image':'i'}]}}",
             owner, node);
    create(f, "pods", text);
}

/* It runs on n1, which the node controller has found lost. */
static void make_pod(struct api_fixture *f)
{
    create(f, "serviceaccounts", "{'metadata':{'name':'default'}}");
    for (int i = 1; i <= 2; i++) {
        char node[200];
        snprintf(
            node, sizeof(node),
            "{\"metadata\":{\"name\":\"n%d\"},\"status\":{\"capacity\":{\"cpu\":\"4\",\"memory\":\"8Gi\","
            "\"pods\":\"10\"}}}",
            i);
        api_do(f, 201, API_CREATE, "nodes", "", "", node);
    }
    create_pod(f, "n1", "set");
    patch(f, "pods/status", "p",
          "{'status':{'phase':'Running','conditions':[{'type':'Ready','status':'False'},"
          "{'type':'ContainersReady','status':'True'}]}}");
}

static json_t *pod_at(struct api_fixture *f)
{
    return api_ok(f, 200, API_GET, "pods", "default", "p", NULL);
}

static void as_controller(struct api_fixture *f, deletion_fn *fn)
{
    struct client *manager =
        api_local_client(f->server, "system:kube-controller-manager", api_masters + 1, 1);
    json_auto_t *pod = pod_at(f);
    struct err err = {0};
    if (fn(client_as(manager, "node-controller"), pod, &err))
        fail_msg("%s", err.message);
    api_local_client_free(manager);
}

static struct client *kubelet_of(const char *user)
{
    static const char *const groups[] = {"system:nodes", "system:authenticated"};
    return api_local_client(s.winner.server, user, groups, 2);
}

static int as_node(const char *user, return_fn *fn, const json_t *pod)
{
    struct client *client = kubelet_of(user);
    int rc = fn(client, pod, NULL, NULL);
    api_local_client_free(client);
    return rc;
}

static bool has_record(const char *user, const json_t *pod)
{
    struct client *client = kubelet_of(user);
    json_auto_t *found = NULL;
    int rc = eviction_find_removed(client, kube_namespace(pod), kube_uid(pod), &found, NULL);
    api_local_client_free(client);
    assert_true(rc ? rc == ERR_NOT_FOUND : pod_evicted_as_unreachable(found));
    return !rc;
}

static bool is_evicted(void)
{
    json_auto_t *pod = pod_at(&s.winner);
    return pod_evicted_as_unreachable(pod);
}

static void assert_serves(const json_t *original)
{
    json_auto_t *pod = pod_at(&s.winner);
    assert_string_equal(kube_uid(pod), kube_uid(original));
    assert_text("n1", pod, "spec", "nodeName");
    assert_text("Running", pod, "status", "phase");
    assert_false(kube_deleting(pod));
    assert_null(kube_condition(pod, "DisruptionTarget"));
    assert_true(kube_pod_ready(pod));
}

static void assert_deleted_for_good(const json_t *original)
{
    assert_int_equal(as_node("system:node:n1", eviction_revoke, original), 0);
    json_auto_t *pod = pod_at(&s.winner);
    assert_true(deletion_is_irrevocable(pod));
}

static void test_only_its_node_revokes_an_eviction(void **state)
{
    (void)state;
    cut(make_pod);
    json_auto_t *pod = pod_at(&s.winner);
    as_controller(&s.winner, eviction_request);
    patch(&s.winner, "pods", "p", "{'metadata':{'deletionTimestamp':null}}");
    patch(&s.winner, "pods/status", "p", "{'status':{'conditions':[{'type':'Ready','status':'True'}]}}");
    s.winner.extra.field_manager = EVICTION_MANAGER_REVOKE;
    patch(&s.winner, "pods/status", "p", "{'status':{'message':'m'}}");
    assert_int_equal(as_node("system:node:n2", eviction_revoke, pod), ERR_FORBIDDEN);
    assert_true(is_evicted());
    assert_int_equal(as_node("system:node:n1", eviction_revoke, pod), 0);
    assert_serves(pod);
    end();
}

static void test_a_pod_without_a_grace_period_is_not_removed(void **state)
{
    (void)state;
    cut(make_pod);
    api_do(&s.winner, 200, API_DELETE, "pods", "default", "p", "{\"gracePeriodSeconds\":0}");
    create(&s.winner, "pods",
           "{'metadata':{'name':'p'},'spec':{'nodeName':'n1','terminationGracePeriodSeconds':0,"
           "'containers':[{'name':'c','image':'i'}]}}");
    as_controller(&s.winner, eviction_request);
    assert_true(is_evicted());
    end();
}

static void delete_one(struct api_fixture *f)
{
    api_do(f, 200, API_DELETE, "pods", "default", "p", NULL);
}

static void delete_all(struct api_fixture *f)
{
    api_do(f, 200, API_DELETE_COLLECTION, "pods", "default", "", NULL);
}

static void drain(struct api_fixture *f)
{
    api_do(f, 201, API_CREATE, "pods/eviction", "default", "p",
           "{\"apiVersion\":\"policy/v1\",\"kind\":\"Eviction\",\"metadata\":{\"name\":\"p\"}}");
}

static void test_any_other_deletion_applies(void **state)
{
    (void)state;
    void (*const deletions[])(struct api_fixture * f) = {delete_one, delete_all, drain};
    for (size_t i = 0; i < sizeof(deletions) / sizeof(*deletions); i++) {
        cut(make_pod);
        json_auto_t *pod = pod_at(&s.winner);
        as_controller(&s.winner, eviction_request);
        deletions[i](&s.winner);
        assert_deleted_for_good(pod);
        as_controller(&s.winner, eviction_remove);
        assert_false(has_record("system:node:n1", pod));
        end();
    }
}

static void test_users_cannot_set_the_marker(void **state)
{
    (void)state;
    static const char marker[] =
        "{\"status\":{\"conditions\":[{\"type\":\"" EVICTION_CONDITION "\",\"status\":\"True\"}]}}";
    cut(make_pod);
    json_auto_t *pod = pod_at(&s.winner);
    patch(&s.winner, "pods/status", "p", marker);
    s.winner.extra.field_manager = EVICTION_MANAGER_EVICT;
    delete_one(&s.winner);
    s.winner.extra.content_type = "application/merge-patch+json";
    api_do(&s.winner, 403, API_PATCH, "pods/status", "default", "p", marker);
    assert_deleted_for_good(pod);
    end();
}

static void test_a_removed_pod_goes_with_its_namespace(void **state)
{
    (void)state;
    cut(make_pod);
    api_do(&s.winner, 201, API_CREATE, "namespaces", "", "", "{\"metadata\":{\"name\":\"shop\"}}");
    api_do(&s.winner, 201, API_CREATE, "serviceaccounts", "shop", "",
           "{\"metadata\":{\"name\":\"default\"}}");
    json_auto_t *pod = api_ok(&s.winner, 201, API_CREATE, "pods", "shop", "",
                              "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"nodeName\":\"n1\","
                              "\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}");
    struct client *client = api_local_client(s.winner.server, "admin", api_masters, 2);
    assert_int_equal(eviction_remove(client, pod, NULL), 0);
    api_local_client_free(client);
    assert_true(has_record("system:node:n1", pod));
    api_do(&s.winner, 200, API_DELETE, "namespaces", "", "shop", NULL);
    assert_false(has_record("system:node:n1", pod));
    end();
}

static void test_a_removed_pod_takes_the_place_of_its_twin(void **state)
{
    (void)state;
    cut(make_pod);
    json_auto_t *pod = pod_at(&s.winner);
    as_controller(&s.winner, eviction_remove);
    assert_true(has_record("system:node:n1", pod));
    assert_false(has_record("system:node:n2", pod));
    create_pod(&s.winner, "n2", "another-set");
    assert_int_equal(as_node("system:node:n1", eviction_restore, pod), ERR_GONE);
    api_do(&s.winner, 200, API_DELETE, "pods", "default", "p", "{\"gracePeriodSeconds\":0}");
    create_pod(&s.winner, "n2", "set");
    create(&s.winner, "resourcequotas", "{'metadata':{'name':'q'},'spec':{'hard':{'pods':'0'}}}");
    assert_int_equal(as_node("system:node:n1", eviction_revoke, pod), ERR_NOT_FOUND);
    assert_int_equal(as_node("system:node:n2", eviction_restore, pod), ERR_FORBIDDEN);
    assert_int_equal(as_node("system:node:n1", eviction_restore, pod), 0);
    assert_serves(pod);
    assert_false(has_record("system:node:n1", pod));
    end();
}

static void test_a_pod_that_never_reached_its_node_leaves_no_record(void **state)
{
    (void)state;
    cut(make_pod);
    s.winner.extra.content_type = "application/merge-patch+json";
    api_do(&s.winner, 200, API_PATCH, "nodes/status", "", "n1",
           "{\"status\":{\"conditions\":[{\"type\":\"Ready\",\"status\":\"Unknown\","
           "\"lastTransitionTime\":\"2020-01-01T00:00:00Z\"}]}}");
    patch(&s.winner, "pods/status", "p", "{'status':{'startTime':'2020-01-01T00:00:00Z'}}");
    json_auto_t *started = pod_at(&s.winner);
    as_controller(&s.winner, eviction_remove);
    assert_true(has_record("system:node:n1", started));
    create_pod(&s.winner, "n1", "set");
    json_auto_t *late = pod_at(&s.winner);
    as_controller(&s.winner, eviction_remove);
    assert_false(has_record("system:node:n1", late));
    end();
}

static void test_a_removed_pod_that_a_finalizer_holds(void **state)
{
    (void)state;
    cut(make_pod);
    patch(&s.winner, "pods", "p", "{'metadata':{'finalizers':['example.com/count']}}");
    as_controller(&s.winner, eviction_remove);
    as_controller(&s.winner, eviction_remove);
    json_auto_t *pod = pod_at(&s.winner);
    assert_text("Failed", pod, "status", "phase");
    assert_int_equal(as_node("system:node:n1", eviction_revoke, pod), 0);
    assert_serves(pod);
    assert_false(has_record("system:node:n1", pod));
    end();
}

static void test_evictions_of_earlier_releases_are_recognised(void **state)
{
    (void)state;
    cut(make_pod);
    json_auto_t *pod = pod_at(&s.winner);
    json_array_append_new(
        json_at(pod, "status", "conditions"),
        jq("{'type':'DisruptionTarget','status':'True','reason':'DeletionByTaintManager'}"));
    json_set_str(json_at(pod, "metadata"), "deletionTimestamp", "2026-01-01T00:00:00Z");
    json_set_int(json_at(pod, "metadata"), "deletionGracePeriodSeconds", 20);
    assert_true(pod_evicted_as_unreachable(pod));
    json_set_int(json_at(pod, "metadata"), "deletionGracePeriodSeconds", 5);
    assert_false(pod_evicted_as_unreachable(pod)); /* a user has deleted it too */
    json_set_int(json_at(pod, "metadata"), "deletionGracePeriodSeconds", 20);
    json_set_str(kube_condition(pod, "Ready"), "status", "True");
    assert_false(pod_evicted_as_unreachable(pod)); /* its node was not lost */
    end();
}

/* ---- merges ---- */

static void test_nothing_of_an_eviction_is_replayed(void **state)
{
    (void)state;
    cut(make_pod);
    patch(&s.loser, "pods", "p", "{'metadata':{'finalizers':['example.com/count']}}");
    as_controller(&s.loser, eviction_request);
    as_controller(&s.loser, eviction_remove);
    patch(&s.loser, "pods", "p", "{'metadata':{'finalizers':null}}");
    s.loser.user.name = "system:kube-controller-manager";
    create(&s.loser, "events",
           "{'metadata':{'name':'e'},'involvedObject':{'kind':'Pod','namespace':'default','name':'p'},"
           "'reason':'TaintManagerEviction'}");
    bring();
    assert_int_equal(s.dropped, 4);
    json_auto_t *pod = pod_at(&s.winner);
    assert_false(kube_deleting(pod));
    assert_true(kube_has_finalizer(pod, "example.com/count"));
    assert_false(has_record("system:node:n1", pod));
    assert_conflicts(0);
    end();
}

static void create_owned(struct api_fixture *f, const char *name, const char *finalizers, const json_t *owner)
{
    char text[400];
    snprintf(text, sizeof(text),
             "{'metadata':{'name':'%s','finalizers':[%s],'ownerReferences':[{'apiVersion':'v1','kind':'%s',"
             "'name':'%s','uid':'%s'}]}}",
             name, finalizers, json_str(owner, "kind"), kube_name(owner), kube_uid(owner));
    create(f, "configmaps", text);
}

static void make_dependents(struct api_fixture *f)
{
    char status[200];
    make_pod(f);
    json_auto_t *pod = pod_at(f);
    create_owned(f, "child", "", pod);
    json_auto_t *child = api_ok(f, 200, API_GET, "configmaps", "default", "child", NULL);
    create_owned(f, "grandchild", "'example.com/hold'", child);
    create(f, "resourceclaims",
           "{'metadata':{'name':'gpu'},'spec':{'devices':{'requests':[{'name':'r','exactly':{"
           "'deviceClassName':'gpu'}}]}}}");
    snprintf(status, sizeof(status),
             "{'status':{'allocation':{},'reservedFor':[{'resource':'pods','name':'p','uid':'%s'}]}}",
             kube_uid(pod));
    patch(f, "resourceclaims/status", "gpu", status);
}

static void test_what_a_removed_pod_owns_goes_only_with_the_pod(void **state)
{
    static const char *const groups[] = {"system:masters", CLIENT_CONTROLLERS};
    (void)state;
    for (int by_user = 0; by_user < 2; by_user++) {
        cut(make_dependents);
        if (by_user)
            api_do(&s.loser, 200, API_DELETE, "pods", "default", "p", "{\"gracePeriodSeconds\":0}");
        else
            as_controller(&s.loser, eviction_remove);
        struct api_user admin = s.loser.user;
        s.loser.user =
            (struct api_user){.name = "system:serviceaccount:kube-system:generic-garbage-collector",
                              .uid = "",
                              .groups = groups,
                              .group_count = 2};
        api_do(&s.loser, 200, API_DELETE, "configmaps", "default", "child", NULL);
        api_do(&s.loser, 200, API_DELETE, "configmaps", "default", "grandchild", NULL);
        patch(&s.loser, "resourceclaims/status", "gpu", "{'status':{'allocation':null,'reservedFor':null}}");
        s.loser.user = admin;
        patch(&s.loser, "configmaps", "grandchild", "{'metadata':{'finalizers':null}}");
        heal();
        api_do(&s.winner, by_user ? 404 : 200, API_GET, "configmaps", "default", "child", NULL);
        api_do(&s.winner, by_user ? 404 : 200, API_GET, "configmaps", "default", "grandchild", NULL);
        json_auto_t *claim = get("resourceclaims", "gpu");
        assert_int_equal(json_array_size(json_at(claim, "status", "reservedFor")), !by_user);
        assert_conflicts(0);
        end();
    }
}

static void make_unbound_pod(struct api_fixture *f)
{
    make_pod(f);
    create(f, "pods", "{'metadata':{'name':'q'},'spec':{'containers':[{'name':'c','image':'i'}]}}");
}

static void bind_to(struct api_fixture *f, const char *node)
{
    mem_auto char *binding = mem_printf("{\"metadata\":{\"name\":\"q\"},\"target\":{\"name\":\"%s\"}}", node);
    api_do(f, 201, API_CREATE, "pods/binding", "default", "q", binding);
}

static void test_a_pod_that_both_sides_bound_has_the_status_of_its_node(void **state)
{
    (void)state;
    cut(make_unbound_pod);
    bind_to(&s.winner, "n1");
    bind_to(&s.loser, "n2");
    patch(&s.loser, "pods/status", "q", "{'status':{'phase':'Failed'}}");
    bring();
    json_auto_t *pod = get("pods", "q");
    assert_text("n1", pod, "spec", "nodeName");
    assert_text("Pending", pod, "status", "phase");
    end();
}

static void test_a_deletion_on_the_losing_side_applies(void **state)
{
    (void)state;
    for (int evicting = 1; evicting <= 3; evicting++) {
        cut(make_pod);
        json_auto_t *pod = pod_at(&s.winner);
        if (evicting & 1)
            as_controller(&s.winner, eviction_request);
        if (evicting & 2)
            as_controller(&s.loser, eviction_request);
        delete_one(&s.loser);
        bring();
        assert_deleted_for_good(pod);
        assert_conflicts(0);
        end();
    }
}

static void test_a_forced_deletion_on_the_losing_side_applies(void **state)
{
    (void)state;
    cut(make_pod);
    as_controller(&s.winner, eviction_request);
    api_do(&s.loser, 200, API_DELETE, "pods", "default", "p", "{\"gracePeriodSeconds\":0}");
    bring();
    api_do(&s.winner, 404, API_GET, "pods", "default", "p", NULL);
    assert_conflicts(0);
    end();
}

/* The pod's node is on neither side. */
static void test_a_deletion_on_the_losing_side_applies_to_a_removed_pod(void **state)
{
    (void)state;
    void (*const deletions[])(struct api_fixture * f) = {delete_one, delete_all, drain, NULL};
    for (size_t i = 0; i < sizeof(deletions) / sizeof(*deletions); i++) {
        cut(make_pod);
        json_auto_t *pod = pod_at(&s.winner);
        as_controller(&s.winner, eviction_remove);
        create_pod(&s.winner, "n2", "set");
        as_controller(&s.loser, eviction_request);
        if (deletions[i])
            deletions[i](&s.loser);
        heal();
        assert_int_equal(has_record("system:node:n1", pod), !deletions[i]);
        json_auto_t *twin = pod_at(&s.winner);
        assert_false(kube_deleting(twin));
        end();
    }
}

static void test_autonomy_is_true_or_false(void **state)
{
    (void)state;
    cut(NULL);
    api_do(&s.winner, 422, API_CREATE, "nodes", "", "",
           "{\"metadata\":{\"name\":\"n\",\"annotations\":{\"katena.io/autonomous\":\"yes\"}}}");
    api_do(&s.winner, 201, API_CREATE, "nodes", "", "",
           "{\"metadata\":{\"name\":\"n\",\"annotations\":{\"katena.io/autonomous\":\"true\"}}}");
    end();
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_only_its_node_revokes_an_eviction),
    cmocka_unit_test(test_a_pod_without_a_grace_period_is_not_removed),
    cmocka_unit_test(test_any_other_deletion_applies),
    cmocka_unit_test(test_users_cannot_set_the_marker),
    cmocka_unit_test(test_a_removed_pod_goes_with_its_namespace),
    cmocka_unit_test(test_a_removed_pod_takes_the_place_of_its_twin),
    cmocka_unit_test(test_a_pod_that_never_reached_its_node_leaves_no_record),
    cmocka_unit_test(test_a_removed_pod_that_a_finalizer_holds),
    cmocka_unit_test(test_evictions_of_earlier_releases_are_recognised),
    cmocka_unit_test(test_nothing_of_an_eviction_is_replayed),
    cmocka_unit_test(test_what_a_removed_pod_owns_goes_only_with_the_pod),
    cmocka_unit_test(test_a_pod_that_both_sides_bound_has_the_status_of_its_node),
    cmocka_unit_test(test_a_deletion_on_the_losing_side_applies),
    cmocka_unit_test(test_a_forced_deletion_on_the_losing_side_applies),
    cmocka_unit_test(test_a_deletion_on_the_losing_side_applies_to_a_removed_pod),
    cmocka_unit_test(test_autonomy_is_true_or_false),
};
UNIT_MAIN(tests)
