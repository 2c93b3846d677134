/* From facts to findings, and to the changes behind them. */
#include "shop.h"

static void test_changes_and_starting_pods_are_no_problem(void **state)
{
    (void)state;
    change("bob", US("11:58:59"), "Deployment", "web", TEMPLATE(CONTAINER("'image':'v2'")));
    expect("");
    replace_pod();
    expect("");
    assert_int_equal(json_array_size(json_at(result, "notes")), 1);
    facts.now_us = US("12:05:00");
    expect("Unknown Pod");
}

static void test_one_cause_is_one_finding_from_ingress_to_change(void **state)
{
    (void)state;
    change("jane", US("11:58:00"), "ConfigMap", "settings", "{'data':{'mode':'bad'}}");
    change("bob", US("11:58:30"), "ConfigMap", "settings", "{'data':{'unused':'x'}}");
    change("bob", US("11:59:00"), "Deployment", "web",
           "{'spec':{'template':{'metadata':{'annotations':{'restartedAt':'now'}}}}}");
    replace_pod();
    crash();
    change("bob", US("11:59:30"), "ConfigMap", "settings", "{'data':{'mode':'worse'}}");
    expect("BadConfiguration ConfigMap jane");
    assert_string_equal(first("symptom", "message"), "Ingress shop/web cannot serve requests");
    assert_string_equal(first("since"), "2026-01-01T11:59:05Z");
    assert_string_equal(first("change", "undo"), "katena undo 0123456789ab");
}

/* As part of the run of the newest change. */
static void created(const char *resource, const char *name)
{
    json_t *newest = json_array_get(facts.changes, 0);
    json_set_str(newest, "run", "apply");
    if (!json_at(facts.creations, "apply"))
        json_object_set_new(facts.creations, "apply", json_array());
    json_array_append_new(
        json_at(facts.creations, "apply"),
        json_pack("{sO ss ss*}", "time", json_at(newest, "time"), "resource", resource, "name", name));
}

static void test_an_undo_names_what_it_deletes_and_spares_data(void **state)
{
    (void)state;
    change("jane", US("11:58:00"), "Service", "web", "{'spec':{'selector':{'app':'wbe'}}}");
    created("configmaps", "new");
    created("secrets", NULL);
    expect("SelectorMismatch Service jane");
    assert_string_equal(first("change", "undo"), "katena undo 0123456789ab");
    assert_string_equal(first("change", "undoDeletes"), "configmaps/new and 1 other object");
    facts.changes_since_us = US("11:57:00"); /* the run may have created more before */
    expect("SelectorMismatch Service jane");
    assert_string_equal(first("change", "undo"), "");
    facts.changes_since_us = 0;
    created("persistentvolumeclaims", "data");
    expect("SelectorMismatch Service jane");
    assert_string_equal(first("change", "undo"), "");
}

static void test_a_first_installation_is_not_undone(void **state)
{
    (void)state;
    change("jane", US("11:58:00"), "Ingress", "new",
           "{'spec':{'defaultBackend':{'service':{'name':'wbe','port':{'number':80}}}}}");
    created("ingresses", "new");
    expect("MissingObject Service jane");
    assert_string_equal(first("symptom", "message"),
                        "Ingress shop/new cannot serve requests at spec.defaultBackend.service");
    assert_string_equal(first("change", "undo"), "");
}

static void test_a_wrong_backend_is_named_by_its_field(void **state)
{
    (void)state;
    put("Ingress", "web",
        "{'spec':{'rules':[{'http':{'paths':[{'backend':{'service':{'name':'web','port':{'number':80}}}},"
        "{'backend':{'service':{'name':'wbe','port':{'number':80}}}}]}}]}}");
    expect("MissingObject Service");
    assert_string_equal(
        first("symptom", "message"),
        "Ingress shop/web cannot serve requests at spec.rules[0].http.paths[1].backend.service");
}

static void test_a_change_that_has_worked_is_not_blamed(void **state)
{
    (void)state;
    change("bob", US("11:55:00"), "Deployment", "web", TEMPLATE(CONTAINER("'image':'v2'")));
    put("Pod", "web", "{'metadata':{'creationTimestamp':" AT("11:55:00") "}}");
    crash();
    expect("Unknown Pod");
    replace_pod();
    expect("BadPodSpec Deployment bob");
    put("ReplicaSet", "web", TEMPLATE(CONTAINER("'image':'v2'")));
    put("Pod", "sibling",
        "{'metadata':{'creationTimestamp':" AT("11:55:00") "," OWNER(
            "ReplicaSet") "},'spec':{'nodeName':'barn'},'status':{" READY("True", "11:55:01") "}}");
    expect("Unknown Pod");
    change("jane", US("11:55:00.5"), "Deployment", "web", TEMPLATE(CONTAINER("'image':'v3'")));
    expect("BadPodSpec Deployment jane");
}

static void test_a_mistake_that_was_undone_is_not_blamed(void **state)
{
    (void)state;
    change("jane", US("11:57:00"), "ConfigMap", "settings", "{'data':{'mode':'bad'}}");
    change("bob", US("11:58:00"), "ConfigMap", "settings", "{'data':{'mode':'good'}}");
    crash();
    expect("Unknown Pod");
    change("jane", US("11:59:00"), "ConfigMap", "settings", "{'data':{'mode':'bad'}}");
    expect("BadConfiguration ConfigMap jane");
}

static void test_what_cannot_be_read_is_not_missing(void **state)
{
    (void)state;
    change("jane", US("11:00:00"), "ConfigMap", "settings", NULL);
    expect("MissingObject ConfigMap jane");
    assert_string_equal(first("severity"), "warning");
    json_object_del(facts.objects, "ConfigMap");
    json_object_del(facts.objects, "Node");
    expect("");
    json_object_del(facts.objects, "Pod");
    expect("");
}

static void test_a_selector_concerns_the_workload_that_it_has_lost(void **state)
{
    (void)state;
    change("jane", US("11:59:58"), "Service", "web", "{'spec':{'selector':{'app':'wbe'}}}");
    expect("");
    facts.now_us += MINUTE_US;
    put("Service", "other", "{'spec':{'selector':{'app':'webs'}}}");
    put("Service", "headless", "{'spec':{'clusterIP':'None','selector':{'app':'other'}}}");
    expect("SelectorMismatch Service jane, SelectorMismatch Service");
    assert_string_equal(found("Deployment"), "SelectorMismatch Service jane");
}

static void test_ports_are_compared_with_sockets(void **state)
{
    (void)state;
    put("Service", "web",
        "{'spec':{'ports':[{'port':80,'targetPort':8080,'protocol':'TCP'},{'port':443,'targetPort':8443,'"
        "protocol':'TCP'}]}}");
    expect("");
    change("jane", US("11:00:00"), "Service", "web",
           "{'spec':{'ports':[{'port':80,'targetPort':6060,'protocol':'TCP'}]}}");
    expect("PortMismatch Service jane");
    assert_non_null(strstr(first("cause", "message"), "only on localhost"));
    json_object_clear(facts.pods);
    expect("");
}

static void test_the_policy_change_that_closed_the_way(void **state)
{
    (void)state;
    change("bob", US("11:00:00"), "NetworkPolicy", "allow",
           "{'spec':{'podSelector':{},'policyTypes':['Ingress'],'ingress':[{'ports':[{'port':8000,'endPort':"
           "8100}]}]}}");
    change("bob", US("11:01:00"), "NetworkPolicy", "deny", DENY_ALL);
    expect("");
    change("jane", US("11:02:00"), "NetworkPolicy", "allow", NULL);
    change("bob", US("11:03:00"), "NetworkPolicy", "deny-too", DENY_ALL);
    expect("BlockedByPolicy NetworkPolicy jane");
}

static void test_a_dependency_that_broke_first_is_the_cause(void **state)
{
    (void)state;
    put("Pod", "web",
        "{'spec':{" CONTAINER("'args':['postgres://me:pw@db.shop.svc:5432/x','--at=noon:30']") "}}");
    put("Service", "db", "{'spec':{'ports':[{'port':5432}]}}");
    crash();
    expect("Unknown Pod");
    change("jane", US("11:58:00"), "Service", "db", NULL);
    expect("MissingObject Service jane");
    json_set_int(json_array_get(facts.changes, 0), "time", US("11:59:50"));
    expect("Unknown Pod");
}

static void test_a_word_is_a_host_only_if_the_pod_tries_to_resolve_it(void **state)
{
    (void)state;
    put("Pod", "web", "{'spec':{" CONTAINER("'args':['redis:7']") "}}");
    crash();
    observe("Pod/web", jq("{'log':[{'time':1,'text':'redis has failed'}]}"));
    expect("Unknown Pod");
    observe("Pod/web", jq("{'log':[{'time':1,'text':'lookup redis: no such host'}]}"));
    expect("MissingObject Service");
    put("Service", "redis", "{'spec':{'selector':{'app':'redis'},'ports':[{'port':7}]}}");
    put("Pod", "redis",
        "{'metadata':{'labels':{'app':'redis'},'creationTimestamp':" AT(
            "11:59:00") "},'spec':{'nodeName':'barn'}}");
    expect(""); /* it is starting */
}

static void test_of_all_keys_the_most_relevant_is_blamed(void **state)
{
    (void)state;
    put("Pod", "web", "{'spec':{" CONTAINER("'envFrom':[{'configMapRef':{'name':'settings'}}]") "}}");
    change("jane", US("11:58:00"), "ConfigMap", "settings", "{'data':{'mode':'bad'}}");
    change("bob", US("11:58:30"), "ConfigMap", "settings", "{'data':{'color':'x'}}");
    crash();
    expect("BadConfiguration ConfigMap jane");
    observe("Pod/web", jq("{'log':[{'time':1,'text':'invalid COLOR'}]}"));
    expect("BadConfiguration ConfigMap bob");
    put("Pod", "web",
        "{'spec':{" CONTAINER("'readinessProbe':{},'envFrom':[{'configMapRef':{'name':'settings'}}]") "}}");
    put("Pod", "web",
        "{'status':{'containerStatuses':[{'name':'app','started':true,'state':{'running':{'startedAt':" AT(
            "10:00:00") "}}}]}}");
    expect("Unknown Pod"); /* it still has the old variables */
}

static void test_a_certificate_that_ran_out_is_nobodys_change(void **state)
{
    (void)state;
    change("bob", US("11:58:00"), "Secret", "tls", "{'data':{'tls.crt':'a'},'certificate':{}}");
    change("bob", US("11:58:00"), "Ingress", "web",
           "{'spec':{'tls':[{'secretName':'tls','hosts':['a.example']}]}}");
    put("Secret", "tls", "{'certificate':{'names':['*.example']}}");
    expect("");
    json_set_int(json_at(list_of("Secret"), "tls", "certificate"), "until", US("11:59:00") / SECOND_US);
    expect("CertificateExpired Secret");
    assert_string_equal(found("Deployment"), "CertificateExpired Secret");
    change("jane", US("11:59:30"), "Secret", "tls", "{'data':{'tls.crt':'b'}}");
    expect("CertificateExpired Secret jane");
}

static void test_a_node_explains_its_pods(void **state)
{
    (void)state;
    change("bob", US("11:59:00"), "Node", "barn", "{'metadata':{'labels':{'rack':'7'}}}");
    put("Node", "barn", "{'status':{" READY("Unknown", "11:59:01") "}}");
    crash();
    expect("NodeDown Node");
}

static void test_a_node_holds_up_the_deletion_of_a_namespace(void **state)
{
    (void)state;
    put("Node", "barn", "{'status':{" READY("Unknown", "11:50:00") "}}");
    put("Namespace", "shop", "{'metadata':{'deletionTimestamp':" AT("11:55:00") "}}");
    expect("NodeDown Node");
    const json_t *affected = json_at(json_array_get(json_at(result, "findings"), 0), "affected");
    assert_string_equal(json_str_or_empty(json_array_get(affected, 0), "message"),
                        "Pod shop/web is on that node, and keeps its namespace from being deleted");
}

static void test_the_deletion_of_a_node_is_not_undone(void **state)
{
    (void)state;
    put("Deployment", "web", "{'spec':{'template':{'spec':{'nodeName':'barn'}}}}");
    change("jane", US("11:58:00"), "Node", "barn", NULL);
    expect("MissingObject Node jane");
    assert_string_equal(first("change", "undo"), "");
}

static void test_a_reboot_is_no_crash(void **state)
{
    (void)state;
    crash();
    json_t *status = json_at(list_of("Pod"), "web", "status");
    json_t *end = json_at(json_array_get(json_at(status, "containerStatuses"), 0), "lastState", "terminated");
    json_t *sandbox =
        jq("{'type':'PodReadyToStartContainers','status':'True','lastTransitionTime':" AT("11:58:00") "}");
    json_object_update_new(end, jq("{'startedAt':" AT("11:59:00") "}"));
    json_array_append_new(json_at(status, "conditions"), sandbox);
    expect("Unknown Pod");
    json_object_update_new(sandbox, jq("{'lastTransitionTime':" AT("11:59:30") "}"));
    expect("");
}

static void test_a_lost_container_has_not_crashed(void **state)
{
    (void)state;
    crash();
    json_t *pod = json_at(list_of("Pod"), "web");
    json_set_str(
        json_at(json_array_get(json_at(pod, "status", "containerStatuses"), 0), "lastState", "terminated"),
        "reason", "ContainerStatusUnknown");
    json_set_str(json_at(pod, "status"), "podIP", "10.42.0.2");
    json_array_append_new(json_at(pod, "status", "conditions"),
                          jq("{'type':'PodReadyToStartContainers','status':'False'}"));
    put("Event", "e",
        "{'type':'Warning','reason':'FailedMount','message':'no disk','involvedObject':{'uid':'Pod/web'},"
        "'firstTimestamp':" AT("11:59:10") ",'lastTimestamp':" AT("11:59:10") "}");
    expect("VolumeUnavailable Pod");
}

static void test_a_busy_pod_is_noisy_only_beyond_its_baseline_on_a_full_node(void **state)
{
    (void)state;
    put("Pod", "miner", "{'spec':{'nodeName':'barn'},'status':{" READY("True", "10:00:00") "}}");
    observe("Pod/miner", jq("{'cpu':{'now':1900000000}}"));
    json_object_set_new(facts.nodes, "barn", jq("{'cpu':{'now':2000000000},'cpuCapacity':4000000000}"));
    expect("");
    json_set_int(json_at(facts.nodes, "barn"), "cpuCapacity", 2000000000);
    assert_string_equal(found("Deployment"), "NoisyNeighbor Pod");
    json_set_int(json_at(facts.pods, "Pod/miner", "cpu"), "usualMax", 1800000000);
    expect("");
    json_object_del(json_at(facts.pods, "Pod/miner", "cpu"), "usualMax");
    put("Job", "web", "{}");
    put("Pod", "miner", "{'metadata':{" OWNER("Job") "}}");
    expect(""); /* a Job is meant to use what is idle */
}

static void test_a_later_success_ends_a_failed_job(void **state)
{
    (void)state;
    put("CronJob", "web", "{'spec':{'jobTemplate':" TEMPLATE("") "}}");
    put("Job", "web",
        "{'metadata':{" OWNER("CronJob") "},'status':{'conditions':[{'type':'Failed','status':'True','reason'"
                                         ":'DeadlineExceeded'}]}}");
    expect("DeadlineExceeded Job");
    put("CronJob", "web", "{'status':{'lastSuccessfulTime':" AT("11:00:00") "}}");
    expect("");
}

static void test_a_job_proves_only_the_changes_before_its_start(void **state)
{
    (void)state;
    put("CronJob", "web", "{'spec':{'jobTemplate':" TEMPLATE(CONTAINER("'image':'v1'")) "}}");
    put("Job", "earlier", "{'metadata':{" OWNER("CronJob") ",'creationTimestamp':" AT("11:00:00") "}}");
    put("Job", "earlier", "{'status':{'conditions':[{'type':'Complete','status':'True'}]}}");
    change("jane", US("11:10:00"), "CronJob", "web",
           "{'spec':{'jobTemplate':" TEMPLATE(CONTAINER("'image':'v2'")) "}}");
    put("CronJob", "web", "{'status':{'lastSuccessfulTime':" AT("11:30:00") "}}");
    put("Job", "web", "{'metadata':{" OWNER("CronJob") ",'creationTimestamp':" AT("11:59:00") "}}");
    put("Pod", "web", "{'metadata':{" OWNER("Job") "}}");
    replace_pod();
    crash();
    assert_string_equal(found("CronJob"), "BadPodSpec CronJob jane");
    put("Job", "earlier", "{'metadata':{'creationTimestamp':" AT("11:20:00") "}}");
    assert_string_equal(found("CronJob"), "Unknown Pod");
}

static void test_output_is_safe_and_stays_out_of_alerts(void **state)
{
    (void)state;
    change("jane", US("11:59:00"), "ConfigMap", "settings", "{'data':{'mode':'bad'}}");
    crash();
    observe("Pod/web", jq("{'log':[{'container':'app','time':1,'text':'a\\u001b[2J\\u202eb'}]}"));
    expect("BadConfiguration ConfigMap jane");
    assert_string_equal(first("output"), "a [2J b");
    json_auto_t *finding = diagnosis_for_alert(&facts, json_at(list_of("Pod"), "web"), "PodFailing");
    assert_string_equal(json_str_or_empty(finding, "change", "user"), "jane");
    assert_null(json_at(finding, "output") ?: json_at(finding, "change", "summary"));
}

static void test_cycles_end(void **state)
{
    (void)state;
    put("Deployment", "web", "{'metadata':{" OWNER("ReplicaSet") "}}");
    put("Pod", "web", "{'spec':{" CONTAINER("'args':['http://db']") "}}");
    crash();
    json_object_set(list_of("Pod"), "db", json_at(list_of("Pod"), "web"));
    put("Pod", "db",
        "{'metadata':{'name':'db','uid':'db','labels':{'app':'db'}},'spec':{" CONTAINER(
            "'args':['http://web']") "}}");
    put("Service", "db", "{'spec':{'selector':{'app':'db'},'ports':[{'port':80}]}}");
    expect("Unknown Pod");
}

static void test_too_much_work_gives_a_note_and_no_false_finding(void **state)
{
    (void)state;
    for (int i = 0; i < 2500; i++) {
        char name[16];
        snprintf(name, sizeof(name), "more-%d", i);
        put("Pod", name, "{'status':{'phase':'Succeeded'}}");
        put("Service", name, "{'spec':{'selector':{'app':'web'}}}");
    }
    expect("");
    assert_non_null(strstr(json_or_empty_(json_array_get(json_at(result, "notes"), 0)), "too many objects"));
}

static const struct CMUnitTest tests[] = {
    TEST(test_changes_and_starting_pods_are_no_problem),
    TEST(test_one_cause_is_one_finding_from_ingress_to_change),
    TEST(test_a_change_that_has_worked_is_not_blamed),
    TEST(test_a_mistake_that_was_undone_is_not_blamed),
    TEST(test_an_undo_names_what_it_deletes_and_spares_data),
    TEST(test_a_first_installation_is_not_undone),
    TEST(test_a_wrong_backend_is_named_by_its_field),
    TEST(test_what_cannot_be_read_is_not_missing),
    TEST(test_a_selector_concerns_the_workload_that_it_has_lost),
    TEST(test_ports_are_compared_with_sockets),
    TEST(test_the_policy_change_that_closed_the_way),
    TEST(test_a_dependency_that_broke_first_is_the_cause),
    TEST(test_a_word_is_a_host_only_if_the_pod_tries_to_resolve_it),
    TEST(test_of_all_keys_the_most_relevant_is_blamed),
    TEST(test_a_certificate_that_ran_out_is_nobodys_change),
    TEST(test_a_node_explains_its_pods),
    TEST(test_a_node_holds_up_the_deletion_of_a_namespace),
    TEST(test_the_deletion_of_a_node_is_not_undone),
    TEST(test_a_reboot_is_no_crash),
    TEST(test_a_lost_container_has_not_crashed),
    TEST(test_a_busy_pod_is_noisy_only_beyond_its_baseline_on_a_full_node),
    TEST(test_a_later_success_ends_a_failed_job),
    TEST(test_a_job_proves_only_the_changes_before_its_start),
    TEST(test_output_is_safe_and_stays_out_of_alerts),
    TEST(test_cycles_end),
    TEST(test_too_much_work_gives_a_note_and_no_false_finding),
};
UNIT_MAIN(tests)
