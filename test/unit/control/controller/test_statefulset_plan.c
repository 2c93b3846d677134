/* Which pods a StatefulSet makes and removes, and in which order. */
#include "json_text.h"
#include "unit.h"

#include "base/buf.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "controller/apps/statefulset_plan.h"
#include "helpers/partition/eviction.h"

#include <stdlib.h>
#include <string.h>

#define NOW 1000000000000 /* 1970-01-12T13:46:40Z */
#define READY_SINCE "1970-01-12T13:46:30Z"

#define ROLLING(rolling) "'updateStrategy':{'type':'RollingUpdate','rollingUpdate':{" rolling "}}"
#define PARALLEL "'podManagementPolicy':'Parallel',"

static json_t *revision_of(const char *name)
{
    return jq("{'metadata':{'name':'%s'},'data':{'spec':{'template':{'$patch':'replace','metadata':{'labels':"
              "{'app':'web'}},'spec':{'containers':[{'name':'c','image':'%s'}]}}}}}",
              name, name);
}

static json_t *set_of(int replicas, const char *spec)
{
    return jq(
        "{'metadata':{'name':'web','namespace':'n','uid':'u1','generation':2},'spec':{'replicas':%d,%s}}",
        replicas, spec);
}

/* "2=old!": number 2 of the old revision. Behind that, ! is not ready, - being deleted, x failed, ? on a node
 * that cannot be reached. */
static json_t *pod_of(const char *text)
{
    const char *mark = text + strcspn(text, "!-x?");
    mem_auto char *hash = mem_strndup(strchr(text, '=') + 1, (size_t)(mark - strchr(text, '=') - 1));
    json_t *pod = jq("{'metadata':{'name':'web-%d','labels':{'controller-revision-hash':'%s',"
                     "'statefulset.kubernetes.io/pod-name':'web-%d'}},'status':{'phase':'%s','conditions':["
                     "{'type':'Ready','status':'%s','lastTransitionTime':'" READY_SINCE
                     "'}]},'spec':{'nodeName':'%s'}}",
                     atoi(text), hash, atoi(text), *mark == 'x' ? "Failed" : "Running",
                     *mark == '!' || *mark == 'x' ? "False" : "True", *mark == '?' ? "away" : "here");
    if (*mark == '-')
        json_set_str(json_object_get(pod, "metadata"), "deletionTimestamp", READY_SINCE);
    return pod;
}

static json_t *pods_of(const char *texts)
{
    json_t *pods = json_array();
    mem_auto char *copy = mem_strdup(texts);
    char *save = NULL;
    for (char *text = strtok_r(copy, " ", &save); text; text = strtok_r(NULL, " ", &save))
        json_array_append_new(pods, pod_of(text));
    return pods;
}

struct world {
    json_t *set, *pods, *current, *update, *away;
};

static struct world world_begin(int replicas, const char *spec, const char *pods)
{
    return (struct world){set_of(replicas, spec), pods_of(pods), revision_of("old"), revision_of("new"),
                          jq("{'away':true}")};
}

static struct statefulset_view view_of(const struct world *w)
{
    return (struct statefulset_view){w->set, w->pods, w->current, w->update, w->away, NOW};
}

static void world_end(struct world *w)
{
    json_decref(w->set);
    json_decref(w->pods);
    json_decref(w->current);
    json_decref(w->update);
    json_decref(w->away);
}

/* The plan as "+1 +2 -0": pods 1 and 2 are made, and 0 is removed. */
static void check(int replicas, const char *spec, const char *pods, const char *expected)
{
    struct world w = world_begin(replicas, spec, pods);
    struct statefulset_view view = view_of(&w);
    struct statefulset_plan plan;
    struct buf text buf_auto = BUF_INIT;
    size_t i;
    json_t *item;
    statefulset_plan(&plan, &view);
    json_array_foreach(plan.create, i, item)
        buf_printf(&text, "%s+%d", text.len ? " " : "", (int)json_integer_value(item));
    json_array_foreach(plan.remove, i, item)
        buf_printf(&text, "%s-%d", text.len ? " " : "", (int)statefulset_number(w.set, item));
    if (strcmp(buf_str(&text), expected) != 0)
        fail_msg("%d of {%s} with %s: want \"%s\", got \"%s\"", replicas, spec, pods, expected,
                 buf_str(&text));
    statefulset_plan_free(&plan);
    world_end(&w);
}

static void test_pods_come_one_after_the_other(void **state)
{
    (void)state;
    check(3, ROLLING(""), "", "+0");
    check(3, ROLLING(""), "0=new!", "");
    check(3, ROLLING(""), "0=new", "+1");
    check(3, ROLLING(""), "0=new 2=new", "+1");
    check(3, ROLLING("") ",'minReadySeconds':11", "0=new", "");
    check(3, ROLLING("") ",'minReadySeconds':10", "0=new", "+1");
    check(2, ROLLING("") ",'ordinals':{'start':5}", "", "+5");
    check(2, ROLLING("") ",'ordinals':{'start':5}", "5=new", "+6");
    check(0, ROLLING(""), "", "");
}

static void test_pods_come_at_once(void **state)
{
    (void)state;
    check(3, PARALLEL ROLLING(""), "", "+0 +1 +2");
    check(4, PARALLEL ROLLING(""), "1=new! 2=new-", "+0 +3");
}

/* As long as there is an object of its name, a pod may run somewhere. */
static void test_no_pod_is_made_twice(void **state)
{
    (void)state;
    check(1, ROLLING(""), "0=new-", "");
    check(1, PARALLEL ROLLING(""), "0=new-", "");
    check(1, ROLLING(""), "0=newx", "-0");
    check(2, PARALLEL ROLLING(""), "0=newx", "+1 -0");
}

static void test_the_last_goes_first(void **state)
{
    (void)state;
    check(1, ROLLING(""), "0=new 1=new 2=new", "-2");
    check(1, ROLLING(""), "0=new 1=new 2=new-", "");
    check(1, ROLLING(""), "0=new! 1=new 2=new", "");
    check(1, ROLLING(""), "0=new 1=new 2=new!", "-2");
    check(1, ROLLING(""), "0=new 1=new! 2=new", "-2");
    check(1, PARALLEL ROLLING(""), "0=new! 1=new 2=new", "-2 -1");
    check(2, ROLLING("") ",'ordinals':{'start':1}", "0=new 1=new 2=new", "-0");
}

static void test_old_pods_are_replaced_from_the_last_to_the_partition(void **state)
{
    (void)state;
    check(3, ROLLING(""), "0=old 1=old 2=old", "-2");
    check(3, ROLLING(""), "0=old 1=old 2=new!", "");
    check(3, ROLLING(""), "0=old 1=old 2=new", "-1");
    check(3, ROLLING("'partition':2"), "0=old 1=old 2=new", "");
    check(3, ROLLING("'partition':1"), "0=old 1=old 2=new", "-1");
    check(3, ROLLING("'partition':6") ",'ordinals':{'start':5}", "5=old 6=old 7=old", "");
    check(3, ROLLING("'partition':1") ",'ordinals':{'start':5}", "5=old 6=old 7=new", "-6");
    check(3, "'updateStrategy':{'type':'OnDelete'}", "0=old 1=old 2=old", "");
}

static void test_several_old_pods_may_go_at_once(void **state)
{
    (void)state;
    check(4, ROLLING("'maxUnavailable':2"), "0=old 1=old 2=old 3=old", "-3 -2");
    check(4, ROLLING("'maxUnavailable':'30%'"), "0=old 1=old 2=old 3=old", "-3 -2");
    check(4, PARALLEL ROLLING("'maxUnavailable':2"), "0=old 1=old 2=old 3=new!", "-2");
    check(4, PARALLEL ROLLING("'maxUnavailable':2"), "0=old 1=old 2=new- 3=new!", "");
    check(4, PARALLEL ROLLING("'maxUnavailable':2"), "0=old 1=old 2=old", "+3 -2");
}

/* A template that never worked must not stop the next one, where pods do not wait for each other. */
static void test_old_pods_that_fail_go_in_any_case(void **state)
{
    (void)state;
    check(3, PARALLEL ROLLING(""), "0=old! 1=old! 2=old!", "-2 -1 -0");
    check(3, PARALLEL ROLLING(""), "0=old! 1=old 2=old", "-0");
    check(3, ROLLING(""), "0=old! 1=old 2=old", "");
}

/* It may run well there, and the other side may be about to go on behind it. */
static void test_pods_that_cannot_be_seen_are_left_alone(void **state)
{
    (void)state;
    check(3, ROLLING(""), "0=new 1=new?", "");
    check(3, ROLLING(""), "0=old? 1=old 2=old", "");
    check(3, PARALLEL ROLLING(""), "0=old? 1=old? 2=old", "");
    check(3, PARALLEL ROLLING("'maxUnavailable':3"), "0=old? 1=old? 2=old", "-2");
    check(3, PARALLEL ROLLING(""), "0=new? 1=new", "+2");
}

static void test_a_pod_has_a_name_of_its_own(void **state)
{
    (void)state;
    struct world w = world_begin(3, ROLLING("'partition':1") ",'serviceName':'s'", "");
    struct statefulset_view view = view_of(&w);
    json_auto_t *old = statefulset_pod(&view, 0, jq("{'uid':'u1'}"));
    json_auto_t *new = statefulset_pod(&view, 1, jq("{'uid':'u1'}"));
    json_auto_t *expected =
        jq("{'apiVersion':'v1','kind':'Pod','metadata':{'name':'web-1','generateName':'web-','namespace':'n',"
           "'ownerReferences':[{'uid':'u1'}],'labels':{'app':'web','apps.kubernetes.io/pod-index':'1',"
           "'statefulset.kubernetes.io/pod-name':'web-1','controller-revision-hash':'new'}},"
           "'spec':{'containers':[{'name':'c','image':'new'}],'hostname':'web-1','subdomain':'s'}}");
    assert_true(json_equal(new, expected));
    assert_string_equal(kube_name(old), "web-0");
    assert_string_equal(kube_label(old, REVISION_HASH_LABEL), "old");
    world_end(&w);
}

static void test_whose_a_pod_is(void **state)
{
    (void)state;
    static const struct {
        const char *name;
        int number;
    } cases[] = {{"web-0", 0}, {"web-12", 12}, {"web-012", -1}, {"web-", -1},
                 {"web", -1},  {"web-1x", -1}, {"web-a-1", -1}, {"webs-1", -1}};
    json_auto_t *set = set_of(1, ROLLING(""));
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        json_auto_t *pod = jq("{'metadata':{'name':'%s'}}", cases[i].name);
        assert_int_equal(statefulset_number(set, pod), cases[i].number);
    }
}

static void check_status(const char *pods, const char *expected)
{
    struct world w = world_begin(3, ROLLING("") ",'minReadySeconds':10", pods);
    struct statefulset_view view = view_of(&w);
    int64_t due_us;
    json_auto_t *status = statefulset_status(&view, &due_us), *wanted = jq("%s", expected);
    mem_auto char *text = json_dumps(status, JSON_COMPACT);
    if (!kube_equal(status, wanted))
        fail_msg("%s: %s", pods, text);
    world_end(&w);
}

static void test_status(void **state)
{
    (void)state;
    check_status("0=old 1=old! 2=new-",
                 "{'observedGeneration':2,'replicas':3,'readyReplicas':2,'availableReplicas':2,"
                 "'currentReplicas':2,'currentRevision':'old','updateRevision':'new'}");
    check_status("0=new 1=new 2=new",
                 "{'observedGeneration':2,'replicas':3,'readyReplicas':3,'availableReplicas':3,"
                 "'currentReplicas':3,'updatedReplicas':3,'currentRevision':'new','updateRevision':'new'}");
}

static void check_surplus(int limit, const char *expected)
{
    struct world w = world_begin(3, ROLLING(""), "0=live");
    struct revision_plan history = {.current = w.update, .old = json_array()};
    struct statefulset_view view = view_of(&w);
    static const char *const names[] = {"a", "live", "b", "c"};
    struct buf text buf_auto = BUF_INIT;
    size_t i;
    json_t *revision;
    for (i = 0; i < 4; i++)
        json_array_append_new(history.old, revision_of(names[i]));
    json_array_append(history.old, w.current);
    json_set_int(json_object_get(w.set, "spec"), "revisionHistoryLimit", limit);
    json_auto_t *surplus = statefulset_surplus(&view, &history);
    json_array_foreach(surplus, i, revision) buf_puts(&text, kube_name(revision));
    assert_string_equal(buf_str(&text), expected);
    json_decref(history.old);
    world_end(&w);
}

static void test_revisions_in_use_are_no_history(void **state)
{
    (void)state;
    check_surplus(0, "abc");
    check_surplus(1, "ab");
    check_surplus(3, "");
    check_surplus(-1, "");
}

static struct statefulset_plan plan_with_conditions(struct world *w, json_t *conditions)
{
    struct statefulset_plan plan;
    json_object_set_new(json_at(json_array_get(w->pods, 0), "status"), "conditions", conditions);
    statefulset_plan(&plan, &(struct statefulset_view){w->set, w->pods, w->current, w->update, w->away, NOW});
    return plan;
}

static void test_a_pod_whose_node_has_just_returned_waits_for_its_turn(void **state)
{
    (void)state;
    struct world w = world_begin(2, PARALLEL ROLLING(""), "0=old 1=old");
    struct statefulset_plan plan = plan_with_conditions(
        &w, jq("[{'type':'Ready','status':'False'},{'type':'ContainersReady','status':'True'}]"));
    assert_int_equal(json_array_size(plan.remove), 0);
    statefulset_plan_free(&plan);
    world_end(&w);
}

static void test_an_evicted_pod_asks_for_a_replacement(void **state)
{
    (void)state;
    struct world w = world_begin(2, ROLLING(""), "0=new- 1=new-");
    struct statefulset_plan plan =
        plan_with_conditions(&w, jq("[{'type':'" EVICTION_CONDITION "','status':'True'}]"));
    assert_int_equal(json_array_size(plan.evicted), 1);
    assert_string_equal(kube_name(json_array_get(plan.evicted, 0)), "web-0");
    statefulset_plan_free(&plan);
    world_end(&w);
}

static void test_which_pods_can_have_a_twin(void **state)
{
    (void)state;
    json_auto_t *plain = jq("{}"), *ephemeral = jq("{'spec':{'volumes':[{'ephemeral':{}}]}}");
    json_auto_t *shared = jq("[{'spec':{'accessModes':['ReadWriteMany']}}]");
    json_auto_t *exclusive = jq("[{'spec':{'accessModes':['ReadWriteOnce']}}]");
    assert_true(statefulset_can_have_twin(plain, NULL));
    assert_true(statefulset_can_have_twin(plain, shared));
    assert_false(statefulset_can_have_twin(plain, exclusive));
    assert_false(statefulset_can_have_twin(ephemeral, NULL));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_pods_come_one_after_the_other),
    cmocka_unit_test(test_pods_come_at_once),
    cmocka_unit_test(test_no_pod_is_made_twice),
    cmocka_unit_test(test_the_last_goes_first),
    cmocka_unit_test(test_old_pods_are_replaced_from_the_last_to_the_partition),
    cmocka_unit_test(test_several_old_pods_may_go_at_once),
    cmocka_unit_test(test_old_pods_that_fail_go_in_any_case),
    cmocka_unit_test(test_pods_that_cannot_be_seen_are_left_alone),
    cmocka_unit_test(test_a_pod_has_a_name_of_its_own),
    cmocka_unit_test(test_whose_a_pod_is),
    cmocka_unit_test(test_status),
    cmocka_unit_test(test_revisions_in_use_are_no_history),
    cmocka_unit_test(test_a_pod_whose_node_has_just_returned_waits_for_its_turn),
    cmocka_unit_test(test_an_evicted_pod_asks_for_a_replacement),
    cmocka_unit_test(test_which_pods_can_have_a_twin),
};
UNIT_MAIN(tests)
