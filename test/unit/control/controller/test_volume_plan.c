/* What the binder does about claims and volumes. */
#include "json_text.h"

#include "codec/json.h"
#include "controller/storage/attachment_plan.h"
#include "controller/storage/volume_plan.h"

#define SPEC "'accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'1Gi'}}"
#define CLAIM(annotations, more)                                                                            \
    "{'metadata':{'name':'c','namespace':'n','uid':'u','annotations':{" annotations "}},'spec':{" SPEC more \
    "}}"
#define VOLUME(annotations, more, phase)                    \
    "{'metadata':{'name':'v','annotations':{" annotations   \
    "}},'spec':{'capacity':{'storage':'1Gi'},'accessModes'" \
    ":['ReadWriteOnce']" more "},'status':{'phase':'" phase "'}}"
#define BOUND "'pv.kubernetes.io/bind-completed':'yes'"
#define REF(uid) ",'claimRef':{'name':'c','namespace':'n','uid':'" uid "'}"

/* reason: of the news; "": none. */
static void expect_claim(const char *claim_text, const char *volume_text, const char *phase, bool has_volume,
                         const char *reason)
{
    json_auto_t *claim = jq("%s", claim_text), *volumes = jq("[%s]", volume_text);
    json_auto_t *classes =
        jq("[{'metadata':{'name':'wait'},'provisioner':'rancher.io/local-path','volumeBindingMode':"
           "'WaitForFirstConsumer'},{'metadata':{'name':'now'},'provisioner':'example.com/disk'},"
           "{'metadata':{'name':'local-now'},'provisioner':'rancher.io/local-path'},"
           "{'metadata':{'name':'none'},'provisioner':'kubernetes.io/no-provisioner'}]");
    struct claim_plan plan;
    claim_decide(&plan, claim, volumes, classes);
    assert_string_equal(plan.phase, phase);
    assert_int_equal(plan.volume != NULL, has_volume);
    assert_string_equal(plan.news.reason ? plan.news.reason : "", reason);
    free(plan.news.message);
}

static void test_new_claims(void **state)
{
    (void)state;
    expect_claim(CLAIM("", ""), VOLUME("", "", "Available"), "Bound", true, "");
    expect_claim(CLAIM("", ""), "", "Pending", false, "FailedBinding");
    expect_claim(CLAIM("", ",'storageClassName':'gone'"), "", "Pending", false, "ProvisioningFailed");
    expect_claim(CLAIM("", ",'storageClassName':'none'"), "", "Pending", false, "ProvisioningFailed");
    expect_claim(CLAIM("", ",'storageClassName':'now'"), "", "Pending", false, "ExternalProvisioning");
    expect_claim(CLAIM("", ",'storageClassName':'local-now'"), "", "Pending", false, "ProvisioningFailed");
    expect_claim(CLAIM("", ",'storageClassName':'wait'"),
                 VOLUME("", ",'storageClassName':'wait'", "Available"), "Pending", false,
                 "WaitForFirstConsumer");
    expect_claim(CLAIM("'volume.kubernetes.io/selected-node':'a'", ",'storageClassName':'wait'"), "",
                 "Pending", false, "");
}

static void test_claims_that_name_a_volume(void **state)
{
    (void)state;
    expect_claim(CLAIM("", ",'volumeName':'v'"), VOLUME("", "", "Available"), "Bound", true, "");
    expect_claim(CLAIM("", ",'volumeName':'v'"), "", "Pending", false, "");
    expect_claim(CLAIM("", ",'volumeName':'v'"), VOLUME("", REF("other"), "Bound"), "Pending", false,
                 "FailedBinding");
    expect_claim(
        CLAIM("", ",'volumeName':'v'"),
        "{'metadata':{'name':'v','labels':{'katena.io/left-by':'w'}},'spec':{" SPEC REF("other") "}}",
        "Pending", false, "WaitForRetainedVolume");
    expect_claim(CLAIM("", ",'volumeName':'v','volumeMode':'Block'"), VOLUME("", "", "Available"), "Pending",
                 false, "VolumeMismatch");
}

/* Two parts of a cut cluster may have given one volume to two claims: one of them has it. */
static void test_claims_that_had_a_volume(void **state)
{
    (void)state;
    expect_claim(CLAIM(BOUND, ",'volumeName':'v'"), VOLUME("", REF("u"), "Bound"), "Bound", true, "");
    expect_claim(CLAIM(BOUND, ",'volumeName':'v'"), VOLUME("", REF("other"), "Bound"), "Lost", false,
                 "ClaimMisbound");
    expect_claim(CLAIM(BOUND, ",'volumeName':'v'"), "", "Lost", false, "ClaimLost");
}

static void expect_volume(const char *volume_text, const char *claim_text, const char *phase,
                          enum volume_step step, const char *reason)
{
    json_auto_t *volume = jq("%s", volume_text), *claim = *claim_text ? jq("%s", claim_text) : NULL;
    struct volume_plan plan;
    volume_decide(&plan, volume, claim);
    assert_string_equal(plan.phase ? plan.phase : "", phase);
    assert_int_equal(plan.step, step);
    assert_string_equal(plan.news.reason ? plan.news.reason : "", reason);
    free(plan.news.message);
}

#define LOCAL "'pv.kubernetes.io/provisioned-by':'rancher.io/local-path'"
#define CSI ",'csi':{'driver':'a.io'}"
#define DELETE ",'persistentVolumeReclaimPolicy':'Delete'"

static void test_volumes_by_their_claim(void **state)
{
    (void)state;
    expect_volume(VOLUME("", "", "Pending"), "", "Available", VOLUME_LEAVE, "");
    expect_volume(VOLUME("", REF("u"), "Pending"), CLAIM("", ""), "", VOLUME_LEAVE, "");
    expect_volume(VOLUME("", REF("u"), "Pending"), CLAIM("", ",'volumeName':'v'"), "Bound", VOLUME_LEAVE, "");
    expect_volume(VOLUME("", REF("u"), "Bound"), "", "Released", VOLUME_LEAVE, "");
    expect_volume(VOLUME("", REF("before"), "Bound"), CLAIM("", ",'volumeName':'v'"), "Released",
                  VOLUME_LEAVE, "");
    expect_volume(VOLUME("", REF("u") DELETE, "Bound"), "", "Failed", VOLUME_LEAVE, "VolumeFailedDelete");
}

/* Data goes only with a claim that was deleted. */
static void test_data_is_kept(void **state)
{
    (void)state;
    expect_volume(VOLUME(LOCAL ",'katena.io/claim-deleted':'u'", REF("u") DELETE, "Bound"), "", "Released",
                  VOLUME_LEAVE, "");
    expect_volume(VOLUME(LOCAL, REF("u") DELETE, "Bound"), "", "Released", VOLUME_LEAVE, "VolumeKept");
    /* A driver deletes those that it has not made, too; but none that was shown as Failed. */
    expect_volume(VOLUME("'katena.io/claim-deleted':'u'", REF("u") DELETE CSI, "Bound"), "", "Released",
                  VOLUME_LEAVE, "");
    expect_volume(VOLUME("", REF("u") DELETE CSI, "Bound"), "", "Released", VOLUME_SAVE, "VolumeKept");
    expect_volume(VOLUME("'katena.io/claim-deleted':'u'", REF("u") DELETE CSI, "Failed"), "", "Failed",
                  VOLUME_LEAVE, "VolumeFailedDelete");
    /* One claim got two volumes, in two parts of a cut cluster. */
    expect_volume(VOLUME(LOCAL, REF("u") DELETE, "Bound"), CLAIM("", ",'volumeName':'w'"), "Released",
                  VOLUME_SAVE, "VolumeKept");
    expect_volume(VOLUME("'pv.kubernetes.io/bound-by-controller':'yes'", REF("u"), "Bound"),
                  CLAIM("", ",'volumeName':'w'"), "Released", VOLUME_SAVE, "VolumeKept");
    expect_volume(VOLUME("'pv.kubernetes.io/bound-by-controller':'yes'", REF("u"), "Available"),
                  CLAIM("", ",'volumeName':'w'"), "", VOLUME_FREE, "");
}

static void test_when_a_volume_is_detached(void **state)
{
    (void)state;
    json_auto_t *attached = jq("{'spec':{'csi':{'driver':'a.io','volumeHandle':'h'}}}"), *idle = jq("{}");
    json_auto_t *busy = jq("{'status':{'volumesInUse':['kubernetes.io/csi/a.io^h']}}");
    assert_true(attachment_may_detach(attached, idle, false));
    assert_true(attachment_may_detach(attached, NULL, true));
    assert_false(attachment_may_detach(attached, idle, true));
    assert_false(attachment_may_detach(attached, busy, false));
    json_object_set_new(busy, "spec", jq("{'taints':[{'key':'node.kubernetes.io/out-of-service'}]}"));
    assert_true(attachment_may_detach(attached, busy, true));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_when_a_volume_is_detached), cmocka_unit_test(test_new_claims),
    cmocka_unit_test(test_claims_that_name_a_volume), cmocka_unit_test(test_claims_that_had_a_volume),
    cmocka_unit_test(test_volumes_by_their_claim),    cmocka_unit_test(test_data_is_kept),
};
UNIT_MAIN(tests)
