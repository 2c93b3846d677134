/* What counts as a trouble, and who tells it when. */
#include "json_text.h"

#include "alert/alert_plan.h"
#include "alert/alerts.h"
#include "base/deadline.h"
#include "base/log.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "health/ingresses.h"
#include "health/late.h"
#include "health/problem.h"

#include <unistd.h>

#define MINUTE_US INT64_C(60000000)
#define DAY_S INT64_C(86400)

/* Takes the object. */
static bool judge(json_t *problems, const char *resource, json_t *object, int minute)
{
    const struct problem_judge *row = problem_judges;
    const char *name = json_str(object, "metadata", "name");
    while (strcmp(row->resource, resource) != 0 || (row->name && name && strcmp(row->name, name) != 0))
        row++;
    bool well = row->judge(problems, object, minute * MINUTE_US);
    json_decref(object);
    return well;
}

static json_t *crashed_pod(const char *name, int restarts)
{
    return jq("{'kind':'Pod','metadata':{'name':'%s','namespace':'shop','ownerReferences':"
              "[{'kind':'ReplicaSet','name':'web','controller':true}]},'status':{'phase':'Running',"
              "'conditions':[{'type':'Ready','status':'True'}],'containerStatuses':[{'restartCount':%d,"
              "'lastState':{'terminated':{'exitCode':1,'finishedAt':'1970-01-01T00:01:00Z'}}}]}}",
              name, restarts);
}

static void test_pods_fail_between_crashes_too(void **state)
{
    (void)state;
    json_auto_t *problems = json_object();
    assert_true(judge(problems, "pods", crashed_pod("once", 1), 2));
    assert_true(judge(problems, "pods", crashed_pod("long-ago", 9), 12));
    assert_false(judge(problems, "pods", crashed_pod("a", 3), 2));
    assert_false(judge(problems, "pods", crashed_pod("b", 3), 2));
    assert_int_equal(json_object_size(problems), 1);
    assert_int_equal(json_int_or(0, problems, "PodFailing/ReplicaSet/shop/web", "count"), 2);
}

static void test_backups_and_updates(void **state)
{
    (void)state;
    json_auto_t *problems = json_object();
    judge(problems, "nodes",
          jq("{'metadata':{'name':'barn'},'status':{'conditions':"
             "[{'type':'BackupLate','status':'True','message':'no\\ndisk'}]}}"),
          0);
    assert_string_equal(json_str_or_empty(problems, "BackupLate/barn", "detail"), "no disk");
    assert_true(
        judge(problems, "configmaps", jq("{'metadata':{'namespace':'shop'},'data':{'failed':'x'}}"), 0));
    assert_false(judge(problems, "configmaps",
                       jq("{'metadata':{'namespace':'kube-system'},'data':{'failed':'x'}}"), 0));
}

static void test_a_failed_order_of_a_certificate(void **state)
{
    (void)state;
    static const char record[] = "{'metadata':{'namespace':'%s','name':'katena-ingress-acme'},"
                                 "'data':{'failures':'{\\'shop/web\\':\\'why\\'}'}}";
    json_auto_t *problems = json_object();
    assert_true(judge(problems, "configmaps", jq(record, "shop"), 0));
    assert_false(judge(problems, "configmaps", jq(record, "kube-system"), 0));
    assert_string_equal(json_str_or_empty(problems, "CertificateOrderFailed/Ingress/shop/web", "detail"),
                        "why");
}

static void test_a_volume_that_is_not_kept(void **state)
{
    (void)state;
    static const char claim[] = "{'kind':'PersistentVolumeClaim','metadata':{'namespace':'shop','name':'db'},"
                                "'status':{'conditions':[{'type':'Kept','status':'%s','message':'why'}]}}";
    json_auto_t *problems = json_object();
    assert_true(judge(problems, "persistentvolumeclaims", jq(claim, "True"), 0));
    assert_false(judge(problems, "persistentvolumeclaims", jq(claim, "False"), 0));
    assert_string_equal(json_str_or_empty(problems, "VolumeNotKept/PersistentVolumeClaim/shop/db", "detail"),
                        "why");
}

static void test_a_volume_with_a_replica_is_not_called_unreplicated(void **state)
{
    (void)state;
    static const char claim[] = "{'kind':'PersistentVolumeClaim','metadata':{'namespace':'shop','name':'db'},"
                                "'status':{'conditions':[{'type':'Kept','status':'False','reason':'%s',"
                                "'message':'why'}]}}";
    static const char *const titles[][2] = {
        {"NoCopy", "PersistentVolumeClaim shop/db is not replicated"},
        {"NoSpace", "PersistentVolumeClaim shop/db cannot fail over"},
        {"NoEligibleNode", "PersistentVolumeClaim shop/db cannot fail over"},
    };
    for (size_t i = 0; i < sizeof titles / sizeof *titles; i++) {
        json_auto_t *problems = json_object();
        assert_false(judge(problems, "persistentvolumeclaims", jq(claim, titles[i][0]), 0));
        assert_string_equal(
            json_str_or_empty(problems, "VolumeNotKept/PersistentVolumeClaim/shop/db", "title"),
            titles[i][1]);
    }
}

/* Applies what the node's monitor would write, and returns the number of conditions written. */
static size_t publish_deadlines(json_t *node)
{
    json_auto_t *late = late_tasks(), *changes = late_condition_changes(node, late, 0);
    if (json_array_size(changes))
        json_object_set(json_object_ensure(node, "status"), "conditions", changes);
    return json_array_size(changes);
}

static void test_a_late_task_is_a_condition_a_problem_and_a_metric(void **state)
{
    (void)state;
    json_auto_t *node = jq("{'metadata':{'name':'barn'}}"), *problems = json_object(), *own = json_object();
    struct deadline *deadline = deadline_new("ImageGC", NULL, NULL, NULL);
    buf_auto struct buf before = BUF_INIT, after = BUF_INIT;
    assert_int_equal(publish_deadlines(node), 0);
    late_metrics(&before);
    assert_non_null(strstr(buf_str(&before), "\nkatena_task_overdue_seconds{task=\"ImageGC\"} 0\n"));

    deadline_set(deadline, 0);
    assert_int_equal(publish_deadlines(node), 1);
    assert_int_equal(publish_deadlines(node), 0);
    assert_string_equal(kube_condition_status(node, "ImageGCOnTime"), "False");
    judge(problems, "nodes", json_incref(node), 0);
    assert_non_null(json_object_get(problems, "TaskLate/barn/ImageGC"));
    late_judge_self(own, "barn");
    assert_string_equal(json_str_or_empty(own, "TaskLate/barn/ImageGC", "node"), "barn");
    late_metrics(&after);
    assert_string_not_equal(buf_str(&before), buf_str(&after));

    deadline_free(deadline);
    assert_int_equal(publish_deadlines(node), 1);
    assert_int_equal(publish_deadlines(node), 0);
    assert_string_equal(kube_condition_status(node, "ImageGCOnTime"), "True");
}

static bool ends(int days, int today)
{
    json_auto_t *problems = json_object();
    return problem_of_certificate(problems, "x", &(struct problem_lifetime){0, days * DAY_S},
                                  today * DAY_S * 1000000);
}

static void test_certificates(void **state)
{
    (void)state;
    assert_false(ends(365, 350));
    assert_true(ends(365, 352));
    assert_false(ends(7, 5));
    assert_true(ends(7, 6));
    assert_true(ends(7, 100));
}

static uint64_t ignored;

/* Nodes a, b and c, of which those in `telling` have alerts. Returns who sends in ten minutes, and when:
 * "b2". */
static const char *run(const char *telling, json_t *found, json_t *told)
{
    static char sent[64];
    json_auto_t *members = jq("{'a':true,'b':true,'c':true}"), *memories = json_object();
    *sent = '\0';
    for (int minute = 0; minute < 10; minute++) {
        json_auto_t *known = json_copy(told); /* none hears of another in the same minute */
        for (const char *node = telling; *node; node++) {
            const char self[] = {*node, '\0'}, *id;
            json_auto_t *plan = alert_plan(
                &(struct alert_facts){self, members, found, known, MINUTE_US, minute * MINUTE_US, ignored},
                json_object_ensure(memories, self));
            json_t *entry;
            if (plan)
                snprintf(sent + strlen(sent), sizeof(sent) - strlen(sent), "%s%d", self, minute);
            json_object_foreach(json_object_get(plan, "record"), id, entry) json_is_null(entry)
                ? json_object_del(told, id)
                : json_object_set(told, id, entry);
        }
    }
    return sent;
}

static void test_one_node_tells(void **state)
{
    (void)state;
    json_auto_t *found = json_object(), *none = json_object(), *told = json_object();
    problem_add(found, PROBLEM_POD_FAILING, "x", "", "fails");
    assert_string_equal(run("abc", found, told), "a1");
    assert_string_equal(run("abc", found, told), ""); /* all have started again */
    assert_string_equal(run("bc", none, told), "b2");
    assert_int_equal(json_object_size(told), 0);
}

static void test_every_reason_is_alerted_unless_it_is_ignored(void **state)
{
    (void)state;
    for (enum problem_reason reason = 0; reason < PROBLEM_REASONS; reason++) {
        json_auto_t *found = json_object(), *none = json_object(), *told = json_object();
        struct alert_options options = {0};
        assert_int_equal(alert_options_take(&options, "alerts-ignore", problem_reason_name(reason), NULL), 0);
        problem_add(found, reason, "x", "", "wrong");
        ignored = options.ignored;
        assert_string_equal(run("a", found, told), "");
        ignored = 0;
        assert_string_equal(run("a", found, told), "a1");
        ignored = options.ignored; /* a node that ignores it does not call it resolved */
        assert_string_equal(run("a", found, told), "");
        ignored = 0;
        assert_string_equal(run("a", none, told), "a1");
    }
    assert_int_equal(alert_options_take(&(struct alert_options){0}, "alerts-ignore", "JobFailed,Rain", NULL),
                     ERR_INVALID);
}

static void test_scores_that_are_not_updated(void **state)
{
    (void)state;
    static const char reputation[] =
        "{'kind':'Reputation','metadata':{'name':'default'},'status':{'updateTime':'1970-01-01T01:00:00Z'}}";
    json_auto_t *problems = json_object();
    assert_true(judge(problems, "reputations", jq(reputation), 124));
    assert_false(judge(problems, "reputations", jq(reputation), 126));
    assert_non_null(strstr(json_object_iter_key(json_object_iter(problems)), "ReputationStale/"));
}

static void test_a_load_balancer_without_an_address(void **state)
{
    (void)state;
    static const char service[] = "{'kind':'Service','metadata':{'namespace':'shop','name':'web'},"
                                  "'spec':{'type':'%s'},'status':{'loadBalancer':{'ingress':[%s]}}}";
    json_auto_t *problems = json_object();
    assert_true(judge(problems, "services", jq(service, "NodePort", ""), 0));
    assert_true(judge(problems, "services", jq(service, "LoadBalancer", "{'ip':'192.0.2.1'}"), 0));
    assert_false(judge(problems, "services", jq(service, "LoadBalancer", ""), 0));
    assert_non_null(json_object_get(problems, "LoadBalancerPending/Service/shop/web"));
}

/* Takes the object. */
static void index_add(json_t *index, const char *resource, json_t *object)
{
    const struct problem_ingress_source *source = problem_ingress_sources;
    while (strcmp(source->resource, resource) != 0)
        source++;
    source->add(index, object);
    json_decref(object);
}

static bool is_served(const json_t *index, const char *class, const char *port, const char *address)
{
    json_auto_t *problems = json_object();
    json_auto_t *ingress =
        jq("{'kind':'Ingress','metadata':{'namespace':'shop','name':'web'},'spec':{'ingressClassName':'%s',"
           "'rules':[{'http':{'paths':[{'backend':{'service':{'name':'web','port':{%s}}}}]}}]},"
           "'status':{'loadBalancer':{'ingress':[%s]}}}",
           class, port, address);
    bool well = problem_judge_ingress(problems, ingress, index);
    assert_int_equal(!json_object_get(problems, "IngressUnavailable/Ingress/shop/web"), well);
    return well;
}

static void test_an_ingress_that_answers_503(void **state)
{
    (void)state;
    static const char slice[] =
        "{'metadata':{'namespace':'shop','labels':{'kubernetes.io/service-name':'web'}},"
        "'ports':[{'name':'http'}],'endpoints':[{'conditions':{'ready':%s}}]}";
    json_auto_t *index = json_object();
    index_add(index, "nodes", jq("{'metadata':{'annotations':{'katena.io/ingress-ports':'80,443'}}}"));
    assert_false(is_served(index, "katena", "'number':80", "{}"));
    index_add(
        index, "services",
        jq("{'metadata':{'namespace':'shop','name':'web'},'spec':{'ports':[{'name':'http','port':80}]}}"));
    index_add(index, "endpointslices", jq(slice, "false"));
    assert_false(is_served(index, "katena", "'number':80", "{}"));
    assert_false(is_served(index, "nginx", "'number':80", "{}"));
    index_add(index, "endpointslices", jq(slice, "true"));
    assert_true(is_served(index, "katena", "'number':80", "{}"));
    assert_true(is_served(index, "katena", "'name':'http'", "{}"));
    assert_false(is_served(index, "katena", "'number':81", "{}"));
    assert_false(is_served(index, "katena", "'number':80", "")); /* closed */
    assert_true(is_served(index, "nginx", "'number':80", ""));
    index_add(index, "services",
              jq("{'metadata':{'namespace':'shop','name':'web','annotations':{'konghq.com/plugins':'key'}},"
                 "'spec':{'ports':[{'name':'http','port':80}]}}"));
    assert_false(is_served(index, "katena", "'number':80", "{}"));
    assert_true(is_served(index, "nginx", "'number':80", "{}"));
}

static void test_only_the_witness_ends_it(void **state)
{
    (void)state;
    json_auto_t *found = json_object(), *none = json_object(), *told = json_object();
    json_set_str(problem_add(found, PROBLEM_DISK_FILLS, "c", "", "fills"), "node", "c");
    problem_add(found, PROBLEM_NODE_AWAY, "d", "", "away");
    assert_string_equal(run("c", found, told), "c1c3");
    assert_string_equal(run("ab", none, told), "");
    assert_string_equal(run("abc", none, told), "c1");
    json_set_str(told, "of-a-removed-node", "{\"title\":\"t\",\"node\":\"d\"}");
    json_set_str(told, "of-a-user", "nonsense");
    assert_string_equal(run("abc", none, told), "a1");
}

static void test_what_flickers_is_not_told(void **state)
{
    (void)state;
    json_auto_t *found = json_object(), *none = json_object(), *since = json_object();
    problem_add(found, PROBLEM_NODE_AWAY, "b", "", "away");
    for (int i = 0; i < 6; i++)
        assert_null(alert_plan(
            &(struct alert_facts){"a", none, i % 2 ? found : none, none, MINUTE_US, i * MINUTE_US, 0},
            since));
}

static void test_many_pods_hide_no_node(void **state)
{
    (void)state;
    json_auto_t *found = json_object(), *told = json_object();
    for (int i = 0; i < ALERT_TOLD_MAX + 9; i++) {
        mem_auto char *name = mem_printf("%d", i);
        json_object_set_new(problem_add(found, PROBLEM_POD_FAILING, name, "", "fails"), "object",
                            jq("{'namespace':'shop'}"));
    }
    problem_add(found, PROBLEM_NODE_AWAY, "d", "", "away");
    assert_string_equal(run("a", found, told), "a1");
    assert_int_equal(json_object_size(told), ALERT_TOLD_MAX + 1);
    json_object_set_new(problem_add(found, PROBLEM_VOLUME_LOST, "db", "", "lost"), "object",
                        jq("{'namespace':'shop'}"));
    assert_string_equal(run("a", found, told), "a1");
    assert_int_equal(json_object_size(told), ALERT_TOLD_MAX + 2);
}

static void test_any_line_of_the_log_is_json(void **state)
{
    (void)state;
    static const char wanted[] = "\"\\ \xc3\xa4 ? ??? 000";
    int ends_of_pipe[2], before = dup(STDERR_FILENO);
    char line[8192];
    assert_int_equal(pipe(ends_of_pipe), 0);
    dup2(ends_of_pipe[1], STDERR_FILENO);
    log_set_format("json");
    log_warn("test", "\"\\\n\xc3\xa4 \xc3 \xed\xa0\x80 %05000d", 0);
    dup2(before, STDERR_FILENO);
    json_auto_t *value = json_loadb(line, (size_t)read(ends_of_pipe[0], line, sizeof(line)), 0, NULL);
    assert_int_equal(strncmp(json_str_or_empty(value, "msg"), wanted, strlen(wanted)), 0);
}

static void test_a_trash_retention_without_a_unit(void **state)
{
    (void)state;
    const struct problem_judge *row = problem_judges;
    json_auto_t *problems = json_object();
    json_auto_t *namespace = json_pack("{ss s{ss s{ss}}}", "kind", "Namespace", "metadata", "name",
                                       "kube-system", "annotations", "katena.io/trash-retention", "0");
    while (strcmp(row->resource, "namespaces") != 0)
        row++;
    assert_true(row->judge(problems, namespace, 0));
    json_set_str(json_at(namespace, "metadata", "annotations"), "katena.io/trash-retention", "7");
    assert_false(row->judge(problems, namespace, 0));
    assert_non_null(json_object_get(problems, "UnsafeSetting/Namespace//kube-system"));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_trash_retention_without_a_unit),
    cmocka_unit_test(test_pods_fail_between_crashes_too),
    cmocka_unit_test(test_backups_and_updates),
    cmocka_unit_test(test_a_failed_order_of_a_certificate),
    cmocka_unit_test(test_a_volume_that_is_not_kept),
    cmocka_unit_test(test_a_volume_with_a_replica_is_not_called_unreplicated),
    cmocka_unit_test(test_a_late_task_is_a_condition_a_problem_and_a_metric),
    cmocka_unit_test(test_certificates),
    cmocka_unit_test(test_one_node_tells),
    cmocka_unit_test(test_every_reason_is_alerted_unless_it_is_ignored),
    cmocka_unit_test(test_a_load_balancer_without_an_address),
    cmocka_unit_test(test_scores_that_are_not_updated),
    cmocka_unit_test(test_an_ingress_that_answers_503),
    cmocka_unit_test(test_only_the_witness_ends_it),
    cmocka_unit_test(test_what_flickers_is_not_told),
    cmocka_unit_test(test_many_pods_hide_no_node),
    cmocka_unit_test(test_any_line_of_the_log_is_json),
};
UNIT_MAIN(tests)
