/* What is decided about networks, promises and Works; and the files of a pod that does not play along. */
#include "json_text.h"
#include "unit.h"

#include "base/tree_remove.h"
#include "leader_election/folder.h"
#include "leader_election/guard.h"
#include "leader_election/plan.h"
#include "codec/json_texts.h"

#include <fcntl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#define START_S 1000000

static json_t *network, *pods, *nodes;

/* Pod a is on node a, and was ready first. */
static int setup(void **state)
{
    (void)state;
    network = jq("{'spec':{'minMembers':2,'maxMembers':3,'churnWindowSeconds':600}}");
    pods = json_array();
    nodes = json_object();
    for (char name[] = "d"; *name >= 'a'; name[0]--) {
        json_object_set_new(nodes, name, jq("{'live':true,'serves':true,'votes':true}"));
        json_array_append_new(
            pods, jq("{'metadata':{'name':'%s','uid':'%s'},'spec':{'nodeName':'%s','volumes':[{'name':'v','"
                     "emptyDir':{}}],"
                     "'containers':[{'volumeMounts':[{'name':'v','mountPath':'" COMPONENT_PATH "'}]}]},"
                     "'status':{'conditions':[{'type':'Ready','status':'True','lastTransitionTime':'2026-01-"
                     "01T00:00:0%dZ'}]}}",
                     name, name, name, *name - 'a'));
    }
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    json_decref(network);
    json_decref(pods);
    json_decref(nodes);
    return 0;
}

static struct plan_time at(int second)
{
    return (struct plan_time){(START_S + second) * SECOND_US, INT64_MAX};
}

static void set(const char *node, const char *what, bool value)
{
    json_object_set_new(json_at(nodes, node), what, json_boolean(value));
}

/* Returns when it wants to look again. */
static int64_t expect_members(int second, const char *names, int term)
{
    struct plan_time time = at(second);
    buf_auto struct buf got = BUF_INIT;
    json_t *status = network_plan(network, pods, nodes, &time);
    json_object_set_new(network, "status", status);
    for (size_t i = 0; i < json_array_size(json_at(status, "members")); i++)
        buf_puts(&got, json_str_or_empty(json_array_get(json_at(status, "members"), i), "pod"));
    assert_string_equal(buf_str(&got), names);
    assert_int_equal(json_int_or(0, status, "term"), term);
    json_auto_t *again = network_plan(network, pods, nodes, &time);
    assert_true(json_equal(again, status));
    return time.due_us;
}

static void test_who_leads(void **state)
{
    (void)state;
    assert_int_equal(expect_members(0, "abc", 1), INT64_MAX);
    set("a", "live", false);
    set("a", "maybeLive", true);
    expect_members(1, "abc", 1);
    set("a", "maybeLive", false);
    expect_members(2, "bcd", 2);
    assert_int_equal(network_size(network), 3);
    set("a", "live", true);
    assert_int_equal(expect_members(10, "bcd", 2), at(602).now_us);
    json_array_remove(pods, 2);
    expect_members(602, "cda", 3);
    assert_int_equal(network_size(network), 2);
}

static void test_a_member_that_flaps_waits_longer(void **state)
{
    (void)state;
    json_array_remove(pods, 0);
    expect_members(0, "abc", 1);
    for (int i = 0; i < 3; i++) {
        json_object_set_new(json_at(json_array_get(pods, 2), "status"), "containerStatuses",
                            jq("[{'restartCount':%d}]", i + 1));
        assert_int_equal(expect_members(10 * i, "bc", 2), at(10 * i + (1 << i)).now_us);
        expect_members(10 * i + (1 << i), "bca", 2);
    }
}

static bool holds(json_t *highest, int term, const char *leader)
{
    json_auto_t *seen = jq("{'status':{'term':%d,'members':[{'uid':'%s'}]}}", term, leader);
    return network_term_holds(highest, seen);
}

static void test_terms_of_both_sides_are_used_up(void **state)
{
    (void)state;
    json_auto_t *highest = json_object();
    assert_true(holds(highest, 8, "a"));
    assert_false(holds(highest, 8, "b"));
    assert_false(holds(highest, 7, "a"));
    assert_true(holds(highest, 9, "b"));
}

static bool grants(json_t *promises, int second, const char *asker, int number, const char *claims)
{
    json_auto_t *question = jq("{'asker':'%s','number':%d,'claims':{%s}}", asker, number, claims),
                *granted = jq("{%s}", claims);
    promises_grant(promises, question, granted, at(second).now_us);
    return json_object_size(granted) > 0;
}

static void test_a_node_promises_to_one_at_a_time(void **state)
{
    (void)state;
    json_auto_t *promises = json_object();
    assert_true(grants(promises, 0, "x", 1, "'n':'a 1'"));
    assert_true(grants(promises, 1, "x", 3, "'n':'a 1'"));
    grants(promises, 1, "x", 2, ""); /* was overtaken */
    assert_false(grants(promises, 4, "y", 9, "'n':'b 2'"));
    assert_true(grants(promises, 6, "y", 10, "'n':'b 2'"));
    assert_false(grants(promises, 6, "x", 4, "'n':'a 3'"));
    grants(promises, 6, "y", 11, "");
    assert_true(grants(promises, 6, "x", 5, "'n':'a 3'"));
    set("a", "live", false);
    assert_true(lease_has_majority(nodes));
    set("b", "live", false);
    assert_false(lease_has_majority(nodes));
}

/* Of each the first letter of its phase, and its member. */
static void expect_works(json_t *works, int second, const char *expected)
{
    struct plan_time time = at(second);
    json_auto_t *statuses = work_plan(works, network, nodes, &time);
    buf_auto struct buf got = BUF_INIT;
    for (size_t i = 0; i < json_array_size(works); i++) {
        json_t *status = json_array_get(statuses, i);
        json_object_set(json_array_get(works, i), "status", status);
        buf_printf(&got, "%.1s%s", json_str_or_empty(status, "phase"),
                   json_str_or_empty(status, "component"));
    }
    assert_string_equal(buf_str(&got), expected);
}

static void test_who_works(void **state)
{
    (void)state;
    json_auto_t *works = json_array();
    for (int i = 0; i < 4; i++)
        json_array_append_new(
            works,
            jq("{'spec':{'retries':1,'deadlineSeconds':%d},'status':{'phase':'Pending'}}", i == 1 ? 60 : 0));
    expect_works(works, 0, "PPPP");
    expect_members(0, "abc", 1);
    expect_works(works, 0, "AaAbAcP");
    set("a", "live", false);
    expect_members(1, "bcd", 2);
    expect_works(works, 1, "AdAbAcP");
    set("d", "live", false);
    expect_members(2, "bc", 2);
    expect_works(works, 2, "FdAbAcP");
    expect_works(works, 60, "FdFbAcAb");
    json_object_update_new(json_at(json_array_get(works, 2), "status"),
                           jq("{'checkpoints':[{}],'copies':['c','d']}"));
    set("c", "live", false);
    expect_members(61, "b", 2);
    expect_works(works, 61, "FdFbAcAb");
    set("d", "live", true);
    expect_works(works, 62, "FdFbPcAb");
}

static void test_no_link_leads_out_of_a_folder(void **state)
{
    (void)state;
    char path[] = "/tmp/katena-folder-XXXXXX";
    assert_non_null(mkdtemp(path));
    flow_auto_fd int host = folder_open(AT_FDCWD, path), volume = folder_make(host, "volume");
    close(folder_create(host, "secret", "kept", 4));
    assert_int_equal(symlinkat("../secret", volume, "file") | symlinkat("..", volume, "up") |
                         mkfifoat(volume, "pipe", 0600),
                     0);
    assert_int_equal(folder_open_file(volume, "file"), -1);
    assert_int_equal(folder_open_file(volume, "pipe"), -1);
    assert_int_equal(folder_make(volume, "up"), -1);

    /* And a guard whose deadline has passed writes, though katena is still there. */
    flow_auto_fd int file = folder_create(volume, "file", "true", 4);
    int line[2];
    assert_int_equal(pipe(line), 0);
    assert_int_equal(write(line[1], &(int64_t){1}, sizeof(int64_t)), sizeof(int64_t));
    assert_int_equal(guard_run(line[0], file, "false", &(struct buf)BUF_INIT), 0);
    assert_true(folder_says(volume, "file", "false"));
    close(line[0]);
    close(line[1]);

    folder_remove(host, "volume");
    json_auto_t *left = folder_names(host);
    assert_int_equal(json_array_size(left), 1);
    assert_true(folder_says(host, "secret", "kept"));
    tree_remove(path);
}

static void test_a_promise_ends_with_its_process(void **state)
{
    (void)state;
    json_auto_t *promises = json_object(), *granted = jq("{'n':'a 1'}"), *none = json_object();
    json_auto_t *question = jq("{'process':'p','asker':'x','number':1,'claims':{'n':'a 1'}}");
    json_auto_t *releases =
        jq("[{'process':'before','ended':{'n':'a 1'}},{'ended':{'n':'a 1'}},"
           "{'process':'p','ended':{'n':'c 0','m':'a 1'}},{'process':'p','ended':{'n':'a 1'}}]");
    promises_grant(promises, question, granted, at(0).now_us);
    for (size_t i = 0; i < json_array_size(releases); i++) {
        assert_false(grants(promises, 1, "y", 1, "'n':'b 2'"));
        promises_grant(promises, json_array_get(releases, i), none, at(1).now_us);
    }
    assert_true(grants(promises, 1, "y", 2, "'n':'b 2'"));
}

/* how: what the node does with its end of the line; -1: nothing. */
static bool sends_release(int how, int64_t until_us, int file_flags)
{
    buf_auto struct buf entrusted = BUF_INIT, sent = BUF_INIT;
    int line[2];
    assert_int_equal(socketpair(AF_UNIX, SOCK_SEQPACKET, 0, line), 0);
    flow_auto_fd int node = line[0], own = line[1], file = open("/dev/null", file_flags);
    buf_puts(&entrusted, "it has stepped down");
    assert_true(guard_extend(&(struct guard){.fd = node}, until_us));
    guard_set_release(&(struct guard){.fd = node}, &entrusted);
    if (how >= 0)
        shutdown(node, how);
    guard_run(own, file, "false", &sent);
    return !strcmp(buf_str(&sent), buf_str(&entrusted));
}

static void test_no_release_while_the_pod_may_lead(void **state)
{
    (void)state;
    assert_true(sends_release(SHUT_RDWR, INT64_MAX, O_WRONLY));
    assert_false(sends_release(SHUT_RDWR, INT64_MAX, O_RDONLY));
    assert_false(sends_release(SHUT_WR, INT64_MAX, O_WRONLY));
    assert_false(sends_release(-1, 1, O_WRONLY));
}

static void test_a_node_that_lags_keeps_all_checkpoints(void **state)
{
    (void)state;
    json_auto_t *first = jq("{'metadata':{'resourceVersion':'9'},'status':{'checkpoints':['a']}}");
    json_auto_t *second = jq("{'metadata':{'resourceVersion':'10'},'status':{'checkpoints':['b']}}");
    json_auto_t *announced = json_object(), *third = jq("['c']");
    assert_null(work_checkpoints_needed(first, NULL));
    work_announce(announced, first, json_at(second, "status", "checkpoints"));
    work_announce(announced, second, third);
    assert_null(work_checkpoints_needed(first, announced));
    json_auto_t *needed = work_checkpoints_needed(second, announced);
    assert_false(json_has_text(needed, "a"));
    assert_true(json_has_text(needed, "b") && json_has_text(needed, "c"));
}

#define NETWORK_TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

static void test_a_new_committee_only_renews(void **state)
{
    (void)state;
    json_auto_t *promises = json_pack("{s{ss} s{ss}}", "same", "holder", "a 1", "other", "holder", "a 1");
    json_auto_t *granted = json_pack("{ss ss ss}", "same", "a 1", "other", "b 2", "new", "c 1");
    promises_withhold(promises, granted, 0, 1);
    promises_withhold(promises, granted, 1, 1 + PROMISE_US);
    assert_int_equal(json_object_size(granted), 3);
    promises_withhold(promises, granted, 1, PROMISE_US);
    assert_int_equal(json_object_size(granted), 1);
    assert_non_null(json_object_get(granted, "same"));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_a_new_committee_only_renews),
    NETWORK_TEST(test_who_leads),
    NETWORK_TEST(test_a_member_that_flaps_waits_longer),
    cmocka_unit_test(test_terms_of_both_sides_are_used_up),
    NETWORK_TEST(test_a_node_promises_to_one_at_a_time),
    NETWORK_TEST(test_a_promise_ends_with_its_process),
    cmocka_unit_test(test_no_release_while_the_pod_may_lead),
    NETWORK_TEST(test_who_works),
    cmocka_unit_test(test_a_node_that_lags_keeps_all_checkpoints),
    cmocka_unit_test(test_no_link_leads_out_of_a_folder),
};

UNIT_MAIN(tests)
