/* What `katena status` makes of the responses of a server. */
#include "unit.h"

#include "client/kube.h"
#include "codec/json.h"
#include "health/summary_plan.h"
#include "json_text.h"

#define ONE_SERVER "{'items':[{'name':'a','self':true}]}"
#define TROUBLE(reason, urgent, title) \
    "{'reason':'" reason "','urgent':" urgent ",'title':'" title "','object':{'namespace':'shop'}}"
#define FINDING(symptom, cause)                    \
    "{'reason':'R','symptom':{'message':'" symptom \
    "','object':{'namespace':'shop'}},'cause':{'message':'" cause "','object':{'namespace':'shop'}}}"

/* The members are the responses by name. */
static json_t *summarize(const char *responses)
{
    json_auto_t *r = jq("{%s}", responses);
    return summary_plan(&(struct summary_facts){json_at(r, "nodes"), json_at(r, "partition"),
                                                json_at(r, "backups"), json_at(r, "troubles"),
                                                json_at(r, "claims"), json_at(r, "diagnosis"),
                                                json_at(r, "failures"), kube_time("2027-01-01T12:00:00Z")});
}

static void assert_member(const json_t *actual, const char *expected)
{
    json_auto_t *wanted = jq("%s", expected);
    if (!json_equal(actual, wanted))
        fail_msg("%s", json_dumps(actual, JSON_ENCODE_ANY) ?: "it is missing");
}

static void test_absent_nodes_are_problems_once(void **state)
{
    (void)state;
    json_auto_t *status = summarize(
        "'nodes':{'items':[{'name':'a','self':true},{'name':'b'}],'agents':[{'name':'c'},{'name':'d','live':"
        "true}]},"
        "'partition':{'majority':false,'quorum':false},"
        "'troubles':{'troubles':[" TROUBLE(
            "NodeAway", "true", "Node b is unreachable") "]},"
                                                         "'diagnosis':{'findings':[" FINDING(
                                                             "Node b is unreachable: it is down", "") "]}");
    assert_string_equal(json_str(status, "state"), "Degraded");
    assert_member(json_at(status, "agents"), "{'all':2,'up':1,'down':['c']}");
    assert_int_equal(json_array_size(json_at(status, "problems")), 3);
    assert_member(json_at(status, "next"), "['katena partition status','katena node list']");
}

static void test_a_finding_replaces_the_symptom(void **state)
{
    (void)state;
    json_auto_t *status = summarize("'troubles':{'troubles':[" TROUBLE(
        "PodFailing", "true", "Pod keeps failing") "]},"
                                                   "'diagnosis':{'findings':[" FINDING("web is down",
                                                                                       "no Secret") "]}");
    assert_member(json_at(status, "problems"),
                  "[{'reason':'R','message':'web is down','detail':'Cause: no Secret',"
                  "'next':'katena diagnose -n shop'}]");
}

static void test_only_a_diagnosis_makes_a_symptom_harmless(void **state)
{
    (void)state;
#define OLD_JOB "'troubles':{'troubles':[" TROUBLE("JobFailed", "false", "Job has failed") "]}"
    json_auto_t *diagnosed = summarize(OLD_JOB ",'diagnosis':{'findings':[]}"), *alone = summarize(OLD_JOB);
    assert_string_equal(json_str(diagnosed, "state"), "Healthy");
    assert_int_equal(json_array_size(json_at(diagnosed, "warnings")), 1);
    assert_string_equal(json_str(alone, "state"), "Degraded");
}

static void test_a_repaired_volume_is_only_a_warning(void **state)
{
    (void)state;
    json_auto_t *status =
        summarize("'troubles':{'troubles':[" TROUBLE("VolumeStale", "true", "It had stale data") "]}");
    assert_string_equal(json_str(status, "state"), "Healthy");
    assert_int_equal(json_array_size(json_at(status, "warnings")), 1);
}

static void test_a_missing_response_is_never_healthy(void **state)
{
    (void)state;
    json_auto_t *status = summarize("'nodes':" ONE_SERVER ",'failures':{'backup':'forbidden'}");
    assert_string_equal(json_str(status, "state"), "Unknown");
    assert_null(json_at(status, "backup"));
}

static void test_the_backup_is_as_old_as_its_oldest_part(void **state)
{
    (void)state;
#define COPY(node, time) "{'node':'" node "','target':'/b','lastCopy':'2027-01-01T" time "Z'}"
    json_auto_t *status = summarize("'backups':{'items':[" COPY("a", "11:59:00") "," COPY(
        "b", "11:00:00") ",{'node':'c'},{'node':'d','error':'down'}]}");
    assert_member(json_at(status, "backup"), "{'on':['a','b'],'without':['c'],'late':[],'unknown':['d'],"
                                             "'lastCopy':'2027-01-01T11:00:00Z','ageSeconds':3600}");
    json_auto_t *partial =
        summarize("'backups':{'items':[" COPY("a", "11:59:00") ",{'node':'b','target':'/b'}]}");
    assert_null(json_at(partial, "backup", "ageSeconds"));
}

static void test_the_worst_losses_come_first(void **state)
{
    (void)state;
#define CLAIM(name, loses) "{'claim':'" name "','ifNodeDies':{'loses':'" loses "'}}"
    json_auto_t *status =
        summarize("'nodes':" ONE_SERVER ",'backups':{'items':[{'node':'a'}]},'claims':{'items':[" CLAIM(
            "kept", "SinceCopy") "," CLAIM("mirrored", "Nothing") "," CLAIM("local", "Everything") "]}");
    const json_t *losses = json_at(status, "ifNodeDies");
    assert_int_equal(json_array_size(losses), 3);
    assert_non_null(strstr(json_str(json_array_get(losses, 0), "message"), "all objects"));
    assert_string_equal(json_str(json_array_get(losses, 1), "claim"), "local");
    assert_string_equal(json_str(json_array_get(losses, 2), "claim"), "kept");
}

static void test_a_backup_that_cannot_be_read_is_not_called_missing(void **state)
{
    (void)state;
    json_auto_t *status =
        summarize("'nodes':" ONE_SERVER
                  ",'backups':{'items':[{'node':'a','error':'it is starting'}]},'claims':{'items':[]}");
    assert_string_equal(json_str(json_array_get(json_at(status, "ifNodeDies"), 0), "loses"), "Unknown");
}

static void test_only_a_copy_in_the_target_limits_a_loss(void **state)
{
    (void)state;
#define BACKED_UP(name) "{'claim':'" name "','volume':'" name "','ifNodeDies':{'loses':'SinceBackup'}}"
#define CLAIMS "'claims':{'items':[" BACKED_UP("old") "," BACKED_UP("new") "]}"
    json_auto_t *status =
        summarize(CLAIMS ",'backups':{'items':[{'node':'a','target':'/b','volumes':['old']}]}");
    const json_t *losses = json_at(status, "ifNodeDies");
    assert_string_equal(json_str(json_array_get(losses, 0), "claim"), "new");
    assert_string_equal(json_str(json_array_get(losses, 0), "loses"), "Everything");
    assert_string_equal(json_str(json_array_get(losses, 1), "loses"), "SinceBackup");
    assert_string_equal(json_str(status, "state"), "Healthy");

    json_auto_t *emptied =
        summarize(CLAIMS ",'backups':{'items':[{'node':'a','target':'/b','volumes':[],'unusable':'gone'}]}");
    assert_string_equal(json_str(json_array_get(json_at(emptied, "ifNodeDies"), 1), "loses"), "Everything");
    assert_member(json_at(emptied, "next"), "['katena backup now']");
    assert_string_equal(json_str(emptied, "state"), "Degraded");
}

static void test_a_load_balancer_without_an_address_is_a_problem(void **state)
{
    (void)state;
    json_auto_t *status =
        summarize("'troubles':{'troubles':[" TROUBLE("LoadBalancerPending", "false", "It has none") "]}");
    assert_string_equal(json_str(status, "state"), "Degraded");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_backup_that_cannot_be_read_is_not_called_missing),
    cmocka_unit_test(test_only_a_copy_in_the_target_limits_a_loss),
    cmocka_unit_test(test_a_load_balancer_without_an_address_is_a_problem),
    cmocka_unit_test(test_absent_nodes_are_problems_once),
    cmocka_unit_test(test_a_finding_replaces_the_symptom),
    cmocka_unit_test(test_only_a_diagnosis_makes_a_symptom_harmless),
    cmocka_unit_test(test_a_repaired_volume_is_only_a_warning),
    cmocka_unit_test(test_a_missing_response_is_never_healthy),
    cmocka_unit_test(test_the_backup_is_as_old_as_its_oldest_part),
    cmocka_unit_test(test_the_worst_losses_come_first),
};
UNIT_MAIN(tests)
