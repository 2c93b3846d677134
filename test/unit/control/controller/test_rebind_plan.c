/* When a conversion or a swap waits, fails and goes on. test/integration/test_rebind.c runs whole ones. */
#include "json_text.h"

#include "client/kube.h"
#include "codec/json.h"
#include "controller/storage/rebind_plan.h"
#include "helpers/claim_refusals.h"
#include "object/storage.h"
#include "object/storage_rebind.h"
#include "object/storage_source.h"

static struct {
    json_t *volume, *claim, *other, *new_volume, *class, *snapshot, *pods, *failures;
    bool minority;
    const char *refusal;
    struct rebind_step step;
} t;

/* Takes the value. */
static void annotate(json_t *object, const char *name, json_t *value)
{
    buf_auto struct buf text = BUF_INIT;
    json_dump_buf(&text, value);
    json_set_str(json_object_ensure(json_at(object, "metadata"), "annotations"), name,
                 json_string_value(value) ?: buf_str(&text));
    json_decref(value);
}

static void replace(json_t **place, json_t *value)
{
    json_decref(*place);
    *place = value;
}

static json_t *volume(const char *name, const char *maker, const char *class, const char *claim)
{
    return jq(
        "{'metadata':{'name':'%s','annotations':{'" STORAGE_MADE_BY "':'%s'}},'spec':{"
        "'local':{'path':'/storage/%s_0'},"
        "'storageClassName':'%s','claimRef':{'namespace':'n','name':'%s','uid':'%s-uid'},'nodeAffinity':{"
        "'required':{'nodeSelectorTerms':[{'matchExpressions':[{'values':['a']}]}]}}}}",
        name, maker, name, class, claim, claim);
}

static json_t *claim(const char *name, const char *volume_name)
{
    return jq("{'metadata':{'namespace':'n','name':'%s','uid':'%s-uid'},"
              "'spec':{'accessModes':['ReadWriteOnce'],'volumeName':'%s'}}",
              name, name, volume_name);
}

static void set_pod(const char *uid, const char *metadata, const char *node, const char *phase)
{
    replace(&t.pods,
            jq("[{'metadata':{'name':'p','uid':'%s'%s},'spec':{'nodeName':'%s','volumes':[{'name':'v',"
               "'persistentVolumeClaim':{'claimName':'db'}}]},'status':{'phase':'%s'}}]",
               uid, metadata, node, phase));
}

#define STOPPED "'other':'convert-i-uid','pods':{'early':true}"

/* A conversion whose next step is the update of the claim. */
static int set_up(void **state)
{
    (void)state;
    t.volume = volume("old", STORAGE_LOCAL, "local-path", "db");
    annotate(t.volume, REBIND_RECORD, jq("{'id':'i','class':'kept'," STOPPED ",'volume':'new'}"));
    t.new_volume = volume("new", STORAGE_KEPT, "kept", "convert-i");
    annotate(t.new_volume, REBIND_RECORD, jq("{'id':'i','replaces':'old','claim':'db','uid':'db-uid'}"));
    annotate(t.new_volume, REBIND_CONVERTED_FROM, json_string("old"));
    t.claim = claim("db", "old");
    t.other = claim("convert-i", "new");
    t.class = jq("{'metadata':{'name':'kept'},'provisioner':'" STORAGE_KEPT "'}");
    t.snapshot = jq("{'status':{'readyToUse':true}}");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    json_t *const all[] = {t.volume, t.claim, t.other, t.new_volume, t.class, t.snapshot, t.pods, t.failures};
    for (size_t i = 0; i < sizeof(all) / sizeof(*all); i++)
        json_decref(all[i]);
    rebind_step_free(&t.step);
    memset(&t, 0, sizeof(t));
    return 0;
}

/* name: of the object that is written; "": none. */
static void expect(enum rebind_verb verb, const char *name)
{
    rebind_step_free(&t.step);
    t.step = rebind_decide(&(struct rebind_view){t.volume, t.claim, t.other, t.new_volume, t.class,
                                                 t.snapshot, t.pods, t.failures, !t.minority, t.refusal});
    assert_int_equal(t.step.verb, verb);
    assert_string_equal(kube_name(t.step.object), name);
}

static void expect_failure(const char *words)
{
    expect(REBIND_UPDATE, "old");
    assert_null(kube_annotation(t.step.object, REBIND_RECORD));
    assert_true(json_equal(json_at(t.step.object, "spec"), json_at(t.volume, "spec")));
    assert_non_null(strstr(kube_annotation(t.step.object, REBIND_ERROR) ?: "", words));
}

static void before_provisioning(void)
{
    annotate(t.volume, REBIND_RECORD, jq("{'id':'i','class':'kept'," STOPPED "}"));
    replace(&t.other, claim("convert-i", ""));
    replace(&t.new_volume, NULL);
}

static void test_the_claim_changes_in_one_update(void **state)
{
    (void)state;
    annotate(t.claim, STORAGE_PROVISIONER, json_string(STORAGE_LOCAL));
    expect(REBIND_UPDATE, "db");
    assert_string_equal(json_str(t.step.object, "spec", "volumeName"), "new");
    assert_string_equal(storage_class(t.step.object), "kept");
    assert_string_equal(kube_annotation(t.step.object, STORAGE_PROVISIONER), STORAGE_KEPT);
    assert_null(kube_annotation(t.step.object, STORAGE_SELECTED_NODE));
}

static void test_the_new_volume_names_the_earlier_ones_first(void **state)
{
    (void)state;
    json_object_del(json_at(t.new_volume, "metadata", "annotations"), REBIND_CONVERTED_FROM);
    annotate(t.volume, REBIND_CONVERTED_FROM, json_sprintf("older,%600s", "oldest"));
    expect(REBIND_UPDATE, "new");
    assert_string_equal(kube_annotation(t.step.object, REBIND_CONVERTED_FROM), "old,older");
}

static void test_the_snapshot_waits_for_the_pods(void **state)
{
    (void)state;
    before_provisioning();
    replace(&t.snapshot, NULL);
    set_pod("early", "", "a", "Pending");
    expect(REBIND_DELETE, "p");
    set_pod("early", ",'deletionTimestamp':'2026-01-01T00:00:00Z'", "a", "Running");
    expect(REBIND_WAIT, "");
    set_pod("early", "", "", "Pending");
    expect(REBIND_CREATE, "convert-i");
    set_pod("early", "", "a", "Succeeded");
    expect(REBIND_CREATE, "convert-i");
    set_pod("late", "", "a", "Pending");
    expect(REBIND_CREATE, "convert-i");
    assert_int_equal(t.step.kind, REBIND_SNAPSHOT);
    set_pod("late", "", "a", "Running");
    expect_failure("has started");
}

static void test_failures_of_the_copy(void **state)
{
    (void)state;
    before_provisioning();
    replace(&t.snapshot, jq("{'status':{'readyToUse':false,'message':'" SOURCE_NOT_TAKEN "'}}"));
    expect(REBIND_WAIT, "");
    replace(&t.snapshot, jq("{'status':{'readyToUse':true}}"));
    expect(REBIND_UPDATE, "convert-i");
    assert_string_equal(kube_annotation(t.step.object, STORAGE_SELECTED_NODE), "a");
    annotate(t.other, STORAGE_SELECTED_NODE, json_string("a"));
    expect(REBIND_WAIT, "");
    annotate(t.other, STORAGE_SELECTED_NODE, json_string("b"));
    expect_failure("has moved");
    replace(&t.snapshot, jq("{'status':{'readyToUse':false,'message':'Input/output error'}}"));
    expect_failure("Input/output error");
    json_set_str(json_at(t.volume, "spec", "local"), "path", "/srv/old");
    expect_failure("its directory");
}

#define FAILURE(message, first, last, count)                             \
    "{'message':'" message "','firstTimestamp':'2026-01-01T00:00:" first \
    "Z','lastTimestamp':'2026-01-01T00:00:" last "Z','count':" #count "}"

static void test_only_a_lasting_failure_of_the_provisioner_ends_it(void **state)
{
    (void)state;
    before_provisioning();
    annotate(t.other, STORAGE_SELECTED_NODE, json_string("a"));
    replace(&t.failures, jq("[" FAILURE("busy", "10", "13", 6) "]"));
    expect(REBIND_WAIT, "");
    replace(&t.failures, jq("[" FAILURE("No space", "40", "40", 1) "," FAILURE("busy", "10", "10", 1) "]"));
    expect_failure("No space");
    replace(&t.failures, jq("[" FAILURE("busy", "10", "10", 20) "]"));
    expect_failure("busy");
    annotate(t.other, CLAIM_REFUSED_BY, json_string("a"));
    replace(&t.failures, jq("[]"));
    expect(REBIND_WAIT, "");
    replace(&t.failures, jq("[" FAILURE("no DRBD", "10", "10", 1) "]"));
    expect_failure("no DRBD");
}

static void test_a_mirrored_volume_needs_its_replica(void **state)
{
    (void)state;
    annotate(t.new_volume, STORAGE_MADE_BY, json_string(STORAGE_MIRRORED));
    expect(REBIND_WAIT, "");
    annotate(t.new_volume, STORAGE_MIRROR, jq("{'replicas':{'a':{'problem':'the data does not fit'}}}"));
    expect_failure("the data does not fit");
    annotate(t.new_volume, STORAGE_MIRROR, jq("{'id':'m'}"));
    expect(REBIND_WAIT, "");
    annotate(t.new_volume, STORAGE_MIRROR, jq("{'id':'m','started':true}"));
    expect(REBIND_UPDATE, "db");
}

static void set_kept(json_t *claim, const char *status, const char *reason)
{
    json_object_set_new(claim, "status",
                        jq("{'conditions':[{'type':'Kept','status':'%s','reason':'%s'}]}", status, reason));
}

static void test_replicas_are_given_up_only_for_new_ones(void **state)
{
    (void)state;
    annotate(t.volume, STORAGE_MADE_BY, json_string(STORAGE_KEPT));
    set_kept(t.claim, "False", "NoCopy");
    expect(REBIND_UPDATE, "db");
    set_kept(t.claim, "True", "Copied");
    set_kept(t.other, "False", "NoCopy");
    expect(REBIND_WAIT, "");
    set_kept(t.claim, "False", "NoEligibleNode");
    expect(REBIND_WAIT, "");
    set_kept(t.other, "False", "CopyFailed");
    expect(REBIND_UPDATE, "db");
    set_kept(t.other, "False", "NoCopy");
    annotate(t.new_volume, STORAGE_COPIES, jq("{'on':{'b':{'id':'c'}}}"));
    expect(REBIND_UPDATE, "db");
}

static void test_objects_that_go_meanwhile(void **state)
{
    (void)state;
    replace(&t.class, NULL);
    expect_failure("does not exist");
    json_set_str(json_at(t.claim, "metadata"), "deletionTimestamp", "2026-01-01T00:00:00Z");
    expect_failure("being deleted");
    replace(&t.other, NULL);
    expect_failure("was deleted");
    annotate(t.volume, REBIND_RECORD, json_string("true"));
    expect_failure("is not a request");
}

static void test_a_pod_that_would_take_its_claim_along_is_not_stopped(void **state)
{
    (void)state;
    t.pods = jq("[{'metadata':{'name':'p','uid':'early'},'spec':{'nodeName':'a','volumes':["
                "{'name':'v','ephemeral':{}},{'name':'w','persistentVolumeClaim':{'claimName':'db'}}]}}]");
    expect(REBIND_DELETE, "p");
    json_set_str(json_at(t.claim, "metadata"), "name", "p-v");
    expect_failure("p-v is an ephemeral volume");
    json_set_str(json_at(t.claim, "metadata"), "name", "db");
    json_set_str(json_at(t.other, "metadata"), "name", "p-v");
    annotate(t.volume, REBIND_RECORD, jq("{'id':'i','claim':'p-v'," STOPPED ",'volume':'new'}"));
    expect_failure("p-v is an ephemeral volume");
}

static void test_a_minority_neither_begins_nor_gives_up(void **state)
{
    (void)state;
    t.minority = true;
    expect(REBIND_WAIT, "");
    annotate(t.volume, REBIND_RECORD, jq("{'id':'i','class':'kept'}"));
    expect_failure("majority");
}

static void test_nothing_fails_after_the_update(void **state)
{
    (void)state;
    t.refusal = "exceeded quota";
    expect_failure("exceeded quota");
    replace(&t.claim, claim("db", "new"));
    replace(&t.class, NULL);
    json_set_str(json_at(t.volume, "spec"), "persistentVolumeReclaimPolicy", "Retain");
    expect(REBIND_UPDATE, "new");
    assert_true(storage_is_for(t.step.object, t.claim));
    assert_string_equal(json_str(t.step.object, "spec", "persistentVolumeReclaimPolicy"), "Retain");
    replace(&t.new_volume, json_incref(t.step.object));
    replace(&t.claim, NULL);
    expect(REBIND_UPDATE, "old");
    assert_string_equal(json_str(t.step.object, "spec", "claimRef", "name"), "db");
    assert_string_equal(json_str(t.step.object, "spec", "claimRef", "uid"), "convert-i-uid");
    assert_string_equal(kube_annotation(t.step.object, STORAGE_GIVEN_UP), "convert-i-uid");
}

static void test_what_a_swap_refuses(void **state)
{
    (void)state;
    annotate(t.volume, REBIND_RECORD, jq("{'id':'j','claim':'convert-i'}"));
    expect_failure("is being converted or swapped");
    replace(&t.new_volume,
            volume("new", STORAGE_KEPT, "kept", "foreign")); /* any claim can name any volume */
    expect_failure("is not bound");
    replace(&t.new_volume, volume("new", "example.com/disk", "disk", "convert-i"));
    expect_failure("built-in");
    json_object_set_new(json_at(t.other, "spec"), "accessModes", jq("['ReadWriteMany']"));
    expect_failure("access modes");
    replace(&t.other, claim("db", "old"));
    expect_failure("no other claim");
}

#define PLAN_TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

static const struct CMUnitTest tests[] = {
    PLAN_TEST(test_the_claim_changes_in_one_update),
    PLAN_TEST(test_the_new_volume_names_the_earlier_ones_first),
    PLAN_TEST(test_the_snapshot_waits_for_the_pods),
    PLAN_TEST(test_failures_of_the_copy),
    PLAN_TEST(test_only_a_lasting_failure_of_the_provisioner_ends_it),
    PLAN_TEST(test_a_mirrored_volume_needs_its_replica),
    PLAN_TEST(test_replicas_are_given_up_only_for_new_ones),
    PLAN_TEST(test_objects_that_go_meanwhile),
    PLAN_TEST(test_a_pod_that_would_take_its_claim_along_is_not_stopped),
    PLAN_TEST(test_a_minority_neither_begins_nor_gives_up),
    PLAN_TEST(test_nothing_fails_after_the_update),
    PLAN_TEST(test_what_a_swap_refuses),
};
UNIT_MAIN(tests)
