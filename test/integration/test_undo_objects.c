/* What an undo takes back, and what it leaves alone. The controllers run. */
#include "undo_fixture.h"

static const struct client_resource services = {"", "v1", "services"};
static const struct client_resource definitions = {"apiextensions.k8s.io", "v1", "customresourcedefinitions"};

static bool is_gone(const struct client_resource *resource, const char *namespace, const char *name)
{
    json_auto_t *object = get(resource, namespace, name);
    return !object || kube_deleting(object);
}

/* ---- what one change is ---- */

static void test_an_edit_is_reverted_except_for_fields_that_were_changed_again(void **state)
{
    (void)state;
    user_creates(&configs, jq("{'metadata':{'name':'a'},'data':{'k':'old','other':'old'}}"));
    struct change edit = user_patches(&configs, "a", jq("{'data':{'k':'wrong','other':'wrong'}}"));
    user_patches(&configs, "a", jq("{'data':{'other':'later'}}"));
    json_t *request = plan(by_id(edit));
    assert_steps("revert a; ");
    assert_contains(item_text("steps", "a", "message"), "kept: data.other");
    assert_config("a", "wrong");

    ok(call(undo_apply, request));
    assert_false(is_complete());
    assert_int_equal(audited, 1);
    assert_config("a", "old");
    json_auto_t *object = get(&configs, ns, "a");
    assert_string_equal(json_str(object, "data", "other"), "later");
}

static void test_one_run_of_one_user_is_undone_together(void **state)
{
    (void)state;
    user_creates(&configs, config("edited", "old"));
    user_creates(&configs, config("pruned", "old"));
    session = ns;
    user_creates(&configs, config("added", "new"));
    user_sets("edited", "new");
    user_deletes(&configs, "pruned");
    become_admin("colleague");
    user_creates(&configs, config("by-colleague", "stays"));
    become_admin("admin");
    patch(&configs, NULL, ns, "added", jq("{'data':{'by-controller':'yes'}}"));
    session = "another run";
    user_creates(&configs, config("by-another-run", "stays"));

    undo(of_object("configmaps", "edited"));
    assert_steps("delete added; revert edited; create pruned; ");
    assert_true(is_complete());
    assert_config("added", NULL);
    assert_config("edited", "old");
    assert_config("pruned", "old");
}

static void test_the_last_change_is_an_undo_only_when_that_has_finished(void **state)
{
    (void)state;
    user_creates(&configs, config("earlier", "stays"));
    user_creates(&configs, config("a", "mine"));
    become_admin("colleague");
    user_creates(&configs, config("later", "stays"));
    become_admin("admin");
    undo(json_object());
    assert_steps("delete a; ");
    json_auto_t *receipt = json_pack("{sO}", "session", json_at(result, "session"));

    become_admin("colleague");
    ok(call(undo_plan, json_deep_copy(json_at(result, "request"))));
    assert_false(json_bool_at(result, "resumed"));
    ok(call(undo_finish, json_incref(receipt)));
    become_admin("admin");
    assert_int_equal(call(undo_finish, jq("{'session':'run'}")), ERR_BAD_REQUEST);
    undo(json_object());
    assert_true(json_bool_at(result, "resumed"));
    assert_config("a", NULL);

    finish();
    ok(call(undo_finish, json_incref(receipt)));
    undo(json_object());
    assert_steps("create a; ");
    assert_config("a", "mine");
}

static void test_a_namespace_goes_back_to_a_time(void **state)
{
    (void)state;
    json_t *before_creation = from_now();
    enter_namespace();
    json_set_str(before_creation, "namespace", ns);
    user_creates(&configs, config("edited", "old"));
    json_auto_t *target = from_now();
    user_sets("edited", "new");
    user_creates(&configs, config("added", "new"));
    create(&configs, ns, config("by-controller", "stays"));
    user_creates(RBAC("clusterroles"), named(ns));
    assert_int_equal(call(undo_plan, before_creation), ERR_BAD_REQUEST);

    /* "1h" is a later time when the command is repeated. */
    json_auto_t *repeated = from_now();
    json_object_set_new(repeated, "relative", json_true());
    undo(json_incref(target));
    assert_steps("delete added; revert edited; ");
    assert_config("edited", "old");

    undo(json_incref(repeated));
    assert_true(json_bool_at(result, "resumed"));
    assert_steps("");
    finish();
    undo(json_incref(repeated));
    assert_steps("create added; revert edited; ");
}

static void test_what_an_operator_owns_follows_its_owner_back_in_time(void **state)
{
    (void)state;
    user_creates(&configs, named("owner"));
    user_creates(&configs, owned_by(&configs, "owner", named("deleted")));
    json_t *target = from_now();
    user_creates(&configs, owned_by(&configs, "owner", named("by-person")));
    become_admin("system:serviceaccount:operators:db");
    struct change change = user_creates(&configs, owned_by(&configs, "owner", named("owned")));
    user_creates(&configs, named("not-owned"));
    user_deletes(&configs, "deleted");
    become_admin("admin");
    undo(target);
    assert_steps("delete by-person; create deleted; delete not-owned; ");
    undo(by_id(change));
    assert_steps("delete owned; ");
}

static void test_input_that_is_not_understood_undoes_nothing(void **state)
{
    (void)state;
    struct change change = user_creates(&configs, config("a", "stays"));
    become_admin("system:kube-controller-manager");
    struct change by_controller = user_sets("a", "by a controller");
    become_admin("admin");
    json_t *const inputs[] = {
        jq("{'id':'%s'}", change.id),
        jq("{'transaction':7}"),
        jq("{'transaction':'%s','dryRun':true}", change.id),
        jq("{'object':{'resource':'configmaps'}}"),
        jq("{'object':{'name':'a'}}"),
        jq("{'object':{'resource':'configmaps','namespace':'%s','name':'a'},'more':1}", ns),
        jq("{'namespace':'%s'}", ns),
        jq("{'namespace':'%s','to':'2020-01-01T00:00:00Z','kind':'Secret'}", "never"),
        jq("{'namespace':'','to':'2020-01-01T00:00:00Z'}"),
        jq("{'namespace':'a@1','to':'2020-01-01T00:00:00Z'}"),
        jq("{'namespace':'never','to':'noon'}"),
        jq("{'namespace':'never','to':'9000-01-01T00:00:00Z'}"),
        by_id(by_controller)};
    for (size_t i = 0; i < sizeof(inputs) / sizeof(*inputs); i++)
        if (call(undo_plan, inputs[i]) != ERR_BAD_REQUEST)
            fail_msg("input %zu is not refused", i);
    assert_int_equal(call(undo_recover, by_id(change)), ERR_BAD_REQUEST);
    assert_int_equal(call(undo_apply, by_id(change)), ERR_CONFLICT);
    assert_config("a", "by a controller");
}

/* ---- later changes ---- */

static void test_nothing_is_written_if_the_plan_is_out_of_date(void **state)
{
    (void)state;
    user_creates(&configs, config("edited", "old"));
    session = ns;
    struct change change = user_creates(&configs, config("added", "new"));
    user_sets("edited", "new");
    session = NULL;
    json_t *request = plan(by_id(change));
    user_patches(&configs, "edited", jq("{'data':{'other':'later'}}"));
    assert_int_equal(call(undo_apply, request), ERR_CONFLICT);
    assert_int_equal(audited, 0);

    request = plan(by_id(change));
    patch(&configs, NULL, ns, "edited", jq("{'data':{'by-controller':'yes'}}"));
    ok(call(undo_apply, request));
    assert_config("edited", "old");
}

static void test_objects_that_were_changed_or_replaced_later_stay(void **state)
{
    (void)state;
    user_creates(&configs, config("name-taken", "old"));
    session = ns;
    struct change change = user_creates(&configs, config("changed", "new"));
    user_creates(&configs, config("replaced", "new"));
    user_creates(&configs, config("referred-to", "new"));
    user_creates(&configs, config("untouched", "new"));
    user_creates(&services, jq("{'metadata':{'name':'web'},'spec':{'type':'ExternalName',"
                               "'externalName':'referred-to'}}"));
    user_deletes(&configs, "name-taken");
    session = NULL;
    user_sets("changed", "later");
    user_deletes(&configs, "replaced");
    user_creates(&configs, config("replaced", "new"));
    user_creates(&configs, config("name-taken", "later"));
    user_patches(&services, "web", jq("{'metadata':{'labels':{'changed':'later'}}}"));

    undo(by_id(change));
    assert_steps("conflict changed; conflict name-taken; conflict referred-to; delete untouched; "
                 "conflict web; ");
    assert_false(is_complete());
    assert_config("changed", "later");
    assert_config("replaced", "new");
    assert_config("referred-to", "new");
    assert_config("name-taken", "later");
}

static void race_with_undo(void)
{
    user_deletes(&configs, "added");
    user_creates(&configs, config("added", "a successor"));
    user_creates(&configs, config("deleted", "a successor"));
    user_sets("edited", "meanwhile");
    user_patches(&configs, "extended", jq("{'data':{'other':'meanwhile'}}"));
}

static void test_what_is_written_during_an_undo_is_not_overwritten(void **state)
{
    (void)state;
    user_creates(&configs, config("deleted", "old"));
    user_creates(&configs, config("edited", "old"));
    user_creates(&configs, config("extended", "old"));
    session = ns;
    struct change change = user_creates(&configs, config("added", "new"));
    user_deletes(&configs, "deleted");
    user_sets("edited", "new");
    user_sets("extended", "new");
    user_creates(&(struct client_resource){"", "v1", "limitranges"}, named("goes-first"));
    session = NULL;

    after_write = race_with_undo;
    undo(by_id(change));
    assert_steps("delete added (failed); create deleted (failed); revert edited (failed); revert extended; "
                 "delete goes-first; ");
    assert_false(is_complete());
    assert_config("added", "a successor");
    assert_config("deleted", "a successor");
    assert_config("edited", "meanwhile");
    assert_config("extended", "old");
}

static void test_an_object_that_an_undo_has_brought_back_counts_as_the_original(void **state)
{
    (void)state;
    struct change first = user_creates(&configs, config("a", "same"));
    user_deletes(&configs, "a");
    struct change second = user_creates(&configs, config("a", "same"));
    undo(by_id(user_deletes(&configs, "a")));
    undo(by_id(first));
    assert_config("a", "same");
    undo(by_id(second));
    assert_config("a", NULL);
}

static void test_a_replacement_by_the_same_run_is_reverted_except_for_a_job(void **state)
{
#define JOB                                                                                    \
    "{'metadata':{'name':'job'},'spec':{'suspend':true,'backoffLimit':%d,'template':{'spec':{" \
    "'restartPolicy':'Never','containers':[{'name':'c','image':'i'}]}}}}"
    static const struct client_resource jobs = {"batch", "v1", "jobs"};
    (void)state;
    user_creates(&configs, config("a", "old"));
    user_creates(&jobs, jq(JOB, 1));
    session = ns;
    user_deletes(&configs, "a");
    user_creates(&configs, config("a", "new"));
    user_writes(API_DELETE, &jobs, "job", jq("{'propagationPolicy':'Background'}"));
    undo(by_id(user_creates(&jobs, jq(JOB, 2))));
    assert_steps("revert a; conflict job; ");
    assert_contains(item_text("steps", "job", "message"), "another object has its name");
    assert_config("a", "old");
}

static void test_a_deletion_is_awaited(void **state)
{
    (void)state;
    user_creates(&configs, jq("{'metadata':{'name':'a','finalizers':['example.com/x']},'data':{'k':'old'}}"));
    struct change change = user_deletes(&configs, "a");
    json_t *request = plan(by_id(change));
    assert_steps("wait a; ");
    assert_false(is_complete() || json_bool_at(result, "writes"));
    assert_int_equal(call(undo_apply, request), ERR_CONFLICT);

    user_patches(&configs, "a", jq("{'metadata':{'finalizers':null}}"));
    undo(json_object());
    assert_string_equal(json_str(result, "change", "transaction"), change.id);
    assert_config("a", "old");
}

static void test_a_change_that_the_api_cannot_reverse_stays(void **state)
{
    (void)state;
    user_creates(&configs, config("a", "old"));
    undo(by_id(user_patches(&configs, "a", jq("{'immutable':true}"))));
    assert_steps("conflict a; ");
    assert_false(is_complete());

    user_creates(&secrets, jq("{'metadata':{'name':'token'},'type':'bootstrap.kubernetes.io/token'}"));
    undo(by_id(user_deletes(&secrets, "token")));
    assert_steps("lost token; ");
    assert_false(is_complete());
    assert_int_equal(audited, 0);
}

/* ---- namespaces, definitions and owners ---- */

static void test_a_created_namespace_goes_with_its_own_objects_in_one_write(void **state)
{
    (void)state;
    choose_namespace();
    session = ns;
    struct change change = user_creates(&kube_namespaces, named(ns));
    user_creates(&configs, config("own", "new"));
    session = NULL;
    user_sets("own", "changed");
    user_sets("own", "new");
    undo(by_id(change));
    assert_true(is_gone(&kube_namespaces, NULL, ns));
    assert_int_equal(audited, 1);
}

static void test_a_created_namespace_is_deleted_unless_it_has_later_objects(void **state)
{
    (void)state;
    user_creates(&configs, config("elsewhere", "stays"));
    choose_namespace();
    session = ns;
    struct change change = user_creates(&kube_namespaces, named(ns));
    user_creates(&configs, config("own", "new"));
    session = NULL;
    user_creates(&configs, config("later", "stays"));
    undo(by_id(change));
    assert_string_equal(item_text("steps", ns, "action"), "conflict");
    assert_false(is_gone(&kube_namespaces, NULL, ns));
    assert_config("later", "stays");
    finish();

    user_deletes(&configs, "later");
    create(&configs, ns, config("by-controller", "goes"));
    user_creates(&configs, owned_by(&configs, "by-controller", config("owned", "goes")));
    user_creates(&configs, jq("{'metadata':{'name':'terminating','finalizers':['example.com/x']}}"));
    user_deletes(&configs, "terminating");
    user_creates(RBAC("clusterroles"), named(ns));
    undo(by_id(change));
    assert_true(is_complete());
    assert_true(is_gone(&kube_namespaces, NULL, ns));
}

static bool is_served(const struct client_resource *resource)
{
    const struct kind_set *kinds = client_kinds(c.client);
    bool served = kind_set_by_resource(kind_set_served(kinds), resource->group, "v1", resource->resource);
    kind_set_release(kinds);
    return served;
}

static void test_a_definition_comes_back_with_its_objects_and_stays_for_them(void **state)
{
    static const struct client_resource teas = {"example.com", "v1", "teas"};
    (void)state;
    struct change creation = user_creates(
        &definitions, jq("{'metadata':{'name':'teas.example.com'},'spec':{'group':'example.com',"
                         "'scope':'Namespaced','names':{'plural':'teas','kind':'Tea'},'versions':[{"
                         "'name':'v1','served':true,'storage':true,'schema':{'openAPIV3Schema':{"
                         "'type':'object','x-kubernetes-preserve-unknown-fields':true}}}]}}"));
    eventually(is_served(&teas));
    user_creates(&configs, named("owner"));
    user_creates(&teas,
                 owned_by(&configs, "owner",
                          jq("{'apiVersion':'example.com/v1','kind':'Tea','metadata':{'name':'owned'}}")));
    undo(by_id(creation));
    assert_steps("conflict teas.example.com; ");
    user_creates(&teas, jq("{'apiVersion':'example.com/v1','kind':'Tea','metadata':{'name':'green'}}"));
    undo(by_id(user_creates(&teas, jq("{'apiVersion':'example.com/v1','kind':'Tea',"
                                      "'metadata':{'name':'black'}}"))));
    assert_false(exists(&teas, ns, "black"));
    undo(by_id(creation));
    assert_steps("conflict teas.example.com; ");

    struct change deletion = user_deletes(&definitions, "teas.example.com");
    eventually(!exists(&definitions, NULL, "teas.example.com") && !is_served(&teas));
    undo(by_id(deletion));
    assert_steps("create teas.example.com; create green; ");
    assert_true(exists(&teas, ns, "green"));
}

static void test_dependents_come_back_with_their_owner(void **state)
{
    (void)state;
    user_creates(&configs, config("owner", "old"));
    user_creates(&configs, config("unrelated", "old"));
    user_creates(&secrets, owned_by(&configs, "owner", named("password")));
    json_auto_t *old = get(&configs, ns, "owner");
    struct change change = user_deletes(&configs, "owner");
    delete (&configs, ns, "unrelated", NULL);
    eventually(!exists(&secrets, ns, "password"));

    undo(by_id(change));
    assert_steps("create owner; create password; ");
    json_auto_t *owner = get(&configs, ns, "owner"), *password = get(&secrets, ns, "password");
    assert_string_not_equal(kube_uid(owner), kube_uid(old));
    assert_true(kube_controlled_by(password, kube_uid(owner)));
}

/* The garbage collector would delete it again. */
static void test_an_object_comes_back_without_an_owner_that_is_gone(void **state)
{
    static const char *const owners[] = {"gone", "replaced", "terminating", "alive"};
    (void)state;
    struct change change;
    for (size_t i = 0; i < 4; i++) {
        session = NULL;
        user_creates(&configs, named(owners[i]));
        user_creates(&secrets, owned_by(&configs, owners[i], named(owners[i])));
        session = ns;
        change = user_deletes(&secrets, owners[i]);
    }
    session = NULL;
    user_patches(&configs, "terminating", jq("{'metadata':{'finalizers':['example.com/x']}}"));
    for (size_t i = 0; i < 3; i++)
        user_deletes(&configs, owners[i]);
    user_creates(&configs, named("replaced"));
    undo(by_id(change));
    for (size_t i = 0; i < 4; i++) {
        json_auto_t *secret = get(&secrets, ns, owners[i]);
        assert_non_null(secret);
        assert_int_equal(kube_controller(secret) != NULL, i == 3);
    }
}

static void test_a_service_keeps_its_address_unless_another_has_got_it(void **state)
{
#define SERVICE "{'metadata':{'name':'%s'},'spec':{'clusterIP':'10.43.7.7','ports':[{'port':80}]}}"
    (void)state;
    user_creates(&services, jq(SERVICE, "web"));
    undo(by_id(user_deletes(&services, "web")));
    json_auto_t *same = get(&services, ns, "web");
    assert_string_equal(json_str(same, "spec", "clusterIP"), "10.43.7.7");

    struct change change = user_deletes(&services, "web");
    user_creates(&services, jq(SERVICE, "other"));
    undo(by_id(change));
    assert_steps("create web; ");
    assert_contains(item_text("steps", "web", "note"), "cluster IP was taken");
}

/* ---- Helm ---- */

#define RECORD(revision) "sh.helm.release.v1.app.v" #revision

static json_t *record(const char *name, const char *status)
{
    return jq("{'metadata':{'name':'%s','labels':{'status':'%s'}}}", name, status);
}

static json_t *of_release(const char *release, const char *namespace, const char *name)
{
    return jq("{'metadata':{'name':'%s','annotations':{'meta.helm.sh/release-name':'%s',"
              "'meta.helm.sh/release-namespace':'%s'}},'data':{'k':'1'}}",
              name, release, namespace);
}

static json_t *hook(const char *name)
{
    return jq("{'metadata':{'name':'%s','annotations':{'helm.sh/hook':'pre-upgrade'}}}", name);
}

static struct change helm_install(void)
{
    manager = "helm";
    user_creates(&secrets, record(RECORD(1), "pending-install"));
    struct change change = user_creates(&configs, of_release("app", ns, "settings"));
    user_patches(&secrets, RECORD(1), record(RECORD(1), "deployed"));
    return change;
}

static void test_one_helm_revision_is_undone(void **state)
{
    (void)state;
    struct change install = helm_install();
    user_creates(&secrets, record(RECORD(2), "pending-upgrade"));
    struct change upgrade = user_creates(&configs, hook("hook"));
    user_sets("settings", "2");
    user_creates(&configs, of_release("other", ns, "of-another-release"));
    user_creates(&configs, of_release("app", "default", "of-another-namespace"));
    become_admin("colleague");
    user_creates(&configs, of_release("app", ns, "by-colleague"));
    become_admin("admin");
    manager = NULL;
    user_creates(&configs, of_release("app", ns, "by-kubectl"));
    manager = "helm";
    user_patches(&secrets, RECORD(1), record(RECORD(1), "superseded"));
    user_patches(&secrets, RECORD(2), record(RECORD(2), "deployed"));
    user_creates(&configs, hook("later-hook"));

    undo(by_id(install));
    assert_steps("conflict settings; conflict " RECORD(1) "; ");
    undo(by_id(upgrade));
    assert_steps("delete hook; revert settings; revert " RECORD(1) "; delete " RECORD(2) "; ");
    assert_config("settings", "1");
}

static void test_the_records_of_a_release_with_a_later_revision_stay(void **state)
{
    (void)state;
    helm_install();
    struct change upgrade = user_creates(&secrets, record(RECORD(2), "deployed"));
    user_patches(&secrets, RECORD(1), record(RECORD(1), "superseded"));
    user_creates(&secrets, record(RECORD(3), "deployed"));
    user_patches(&secrets, RECORD(2), record(RECORD(2), "superseded"));
    undo(by_id(upgrade));
    assert_steps("conflict " RECORD(1) "; conflict " RECORD(2) "; ");
    assert_int_equal(audited, 0);
}

static void test_a_helm_uninstall_is_undone_with_its_records(void **state)
{
    (void)state;
    helm_install();
    user_patches(&secrets, RECORD(1), record(RECORD(1), "uninstalling"));
    user_deletes(&configs, "settings");
    user_deletes(&secrets, RECORD(1));
    undo(json_object());
    assert_steps("create settings; create " RECORD(1) "; ");
    json_auto_t *restored = get(&secrets, ns, RECORD(1));
    assert_string_equal(kube_label(restored, "status"), "deployed");
}

static const struct CMUnitTest tests[] = {
    UNDO_TEST(test_an_edit_is_reverted_except_for_fields_that_were_changed_again),
    UNDO_TEST(test_one_run_of_one_user_is_undone_together),
    UNDO_TEST(test_the_last_change_is_an_undo_only_when_that_has_finished),
    UNDO_TEST(test_a_namespace_goes_back_to_a_time),
    UNDO_TEST(test_what_an_operator_owns_follows_its_owner_back_in_time),
    UNDO_TEST(test_input_that_is_not_understood_undoes_nothing),
    UNDO_TEST(test_nothing_is_written_if_the_plan_is_out_of_date),
    UNDO_TEST(test_objects_that_were_changed_or_replaced_later_stay),
    UNDO_TEST(test_what_is_written_during_an_undo_is_not_overwritten),
    UNDO_TEST(test_an_object_that_an_undo_has_brought_back_counts_as_the_original),
    UNDO_TEST(test_a_replacement_by_the_same_run_is_reverted_except_for_a_job),
    UNDO_TEST(test_a_deletion_is_awaited),
    UNDO_TEST(test_a_change_that_the_api_cannot_reverse_stays),
    UNDO_TEST(test_a_created_namespace_goes_with_its_own_objects_in_one_write),
    UNDO_TEST(test_a_created_namespace_is_deleted_unless_it_has_later_objects),
    UNDO_TEST(test_a_definition_comes_back_with_its_objects_and_stays_for_them),
    UNDO_TEST(test_dependents_come_back_with_their_owner),
    UNDO_TEST(test_an_object_comes_back_without_an_owner_that_is_gone),
    UNDO_TEST(test_a_service_keeps_its_address_unless_another_has_got_it),
    UNDO_TEST(test_one_helm_revision_is_undone),
    UNDO_TEST(test_the_records_of_a_release_with_a_later_revision_stay),
    UNDO_TEST(test_a_helm_uninstall_is_undone_with_its_records),
};
UNDO_MAIN(tests, cluster_open, cluster_close)
