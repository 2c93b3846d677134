/* The claims of a StatefulSet's pods, and what becomes of them. */
#include "json_text.h"
#include "unit.h"

#include "base/buf.h"
#include "client/kube.h"
#include "codec/json.h"
#include "controller/apps/statefulset_claims.h"

static json_t *set_of(const char *deleted, const char *scaled)
{
    return jq("{'metadata':{'name':'web','namespace':'n','uid':'s'},'spec':{'selector':{'matchLabels':{'app':"
              "'web'}},'persistentVolumeClaimRetentionPolicy':{'whenDeleted':'%s','whenScaled':'%s'},"
              "'volumeClaimTemplates':[{'metadata':{'name':'data','labels':{'a':'b'}},'spec':{'accessModes':["
              "'ReadWriteOnce']},'status':{'phase':'Pending'}}]}}",
              deleted, scaled);
}

static void test_each_pod_has_its_claims(void **state)
{
    (void)state;
    json_auto_t *set = set_of("Retain", "Retain"), *claims = statefulset_claims(set, 2);
    json_auto_t *expected = jq(
        "[{'apiVersion':'v1','kind':'PersistentVolumeClaim','metadata':{'name':'data-web-2','namespace':'n',"
        "'labels':{'a':'b','app':'web'}},'spec':{'accessModes':['ReadWriteOnce']}}]");
    assert_true(json_equal(claims, expected));
    json_auto_t *pod =
        jq("{'spec':{'volumes':[{'name':'data','emptyDir':{}},{'name':'tmp','emptyDir':{}}]}}");
    json_auto_t *mounted =
        jq("{'spec':{'volumes':[{'name':'tmp','emptyDir':{}},{'name':'data','persistentVolumeClaim':"
           "{'claimName':'data-web-2'}}]}}");
    statefulset_mount(set, 2, pod);
    assert_true(json_equal(pod, mounted));
}

/* Owners are one letter each: the set, the pod, another one. */
static void check_owners(const char *deleted, const char *scaled, bool surplus, const char *owners,
                         const char *expected)
{
    json_auto_t *set = set_of(deleted, scaled), *set_reference = jq("{'uid':'s','controller':true}");
    json_auto_t *pod_reference = jq("{'uid':'p','controller':true}"), *references = json_array();
    for (const char *owner = owners; *owner; owner++)
        json_array_append_new(references, jq("{'uid':'%c','controller':true}", *owner));
    json_auto_t *claim = json_pack("{s{sO}}", "metadata", "ownerReferences", references);
    json_auto_t *found = statefulset_claim_owners(set, claim, set_reference, pod_reference, surplus);
    struct buf text buf_auto = BUF_INIT;
    size_t i;
    json_t *owner;
    json_array_foreach(found, i, owner) buf_puts(&text, json_str(owner, "uid"));
    assert_string_equal(buf_str(&text), expected);
}

static void test_claims_go_with_their_owners(void **state)
{
    (void)state;
    check_owners("Retain", "Retain", false, "", "");
    check_owners("Retain", "Retain", true, "sp", "");
    check_owners("Delete", "Retain", false, "", "s");
    check_owners("Delete", "Retain", true, "", "s");
    check_owners("Retain", "Delete", false, "p", "");
    check_owners("Retain", "Delete", true, "", "p");
    check_owners("Delete", "Delete", false, "p", "s");
    check_owners("Delete", "Delete", true, "s", "p");
    check_owners("Delete", "Delete", true, "x", "x");
}

static void test_a_claim_that_goes_is_not_used(void **state)
{
    (void)state;
    static const struct {
        const char *metadata;
        bool goes;
    } cases[] = {
        {"{}", false},
        {"{'deletionTimestamp':'2026-01-01T00:00:00Z'}", true},
        {"{'ownerReferences':[{'kind':'Pod','name':'web-2','controller':true}]}", true},
        {"{'ownerReferences':[{'kind':'StatefulSet','name':'web','controller':true}]}", false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        json_auto_t *claim = jq("{'metadata':%s}", cases[i].metadata);
        assert_int_equal(statefulset_claim_goes(claim, "web-2"), cases[i].goes);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_each_pod_has_its_claims),
    cmocka_unit_test(test_claims_go_with_their_owners),
    cmocka_unit_test(test_a_claim_that_goes_is_not_used),
};
UNIT_MAIN(tests)
