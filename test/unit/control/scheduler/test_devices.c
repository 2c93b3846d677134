/* Which devices the claims of a pod get, and on which node. */
#include "json_text.h"

#include "base/mem.h"
#include "codec/json.h"
#include "scheduler/decide.h"

#define SLICE(pool, generation, count, where, devices)                                    \
    "{'spec':{'driver':'d'," where ",'pool':{'name':'" pool "','generation':" #generation \
    ",'resourceSliceCount':" #count "},'devices':[" devices "]}}"
#define DEVICE(name, bus, memory)                         \
    "{'name':'" name "','attributes':{'bus':{'int':" #bus \
    "},'e/v':{'version':'1.10.0'}},'capacity':{'memory':{'value':'" memory "'}}}"
#define ON_N1                           \
    SLICE("p", 1, 1, "'nodeName':'n1'", \
          DEVICE("a", 1, "8Gi") "," DEVICE("b", 2, "1Gi") "," DEVICE("c", 2, "1Gi"))
#define ON_N2 SLICE("q", 1, 1, "'nodeName':'n2'", DEVICE("x", 3, "1Gi"))
#define WAY(count, expression) \
    "'deviceClassName':'any','count':" #count ",'selectors':[{'cel':{'expression':'" expression "'}}]"
#define REQUEST(name, count, expression) "{'name':'" name "','exactly':{" WAY(count, expression) "}}"
#define ONE(count, expression) "'requests':[" REQUEST("r", count, expression) "]"
#define LARGE "device.capacity.d.memory.isGreaterThan(quantity(\\'2Gi\\'))"
#define NONE "2 cannot allocate all claims"

/* The claim as it is to be, or why there is no node. taken: a device of n1 that another claim has. */
static json_t *allocate(const json_t *slices, const char *taken, const char *wanted)
{
    struct sched_model model;
    struct sched_decision decision;
    sched_model_init(&model);
    for (int i = 1; i <= 2; i++) {
        json_auto_t *node = jq("{'metadata':{'name':'n%d'},'status':{'allocatable':{'pods':'9'}}}", i);
        sched_model_set_node(&model, node);
    }
    json_auto_t *pod = jq("{'metadata':{'name':'p','namespace':'default','uid':'u'}}");
    json_auto_t *own = jq("[{'metadata':{'name':'c'},'spec':{'devices':{%s}}}]", wanted);
    json_auto_t *others =
        jq("[{'status':{'allocation':{'devices':{'results':[{'driver':'d','pool':'p','device':'%s'}]}}}}]",
           taken);
    json_auto_t *classes = jq("[{'metadata':{'name':'any'},'spec':{'config':[{'opaque':1}]}}]");
    struct sched_devices *devices = sched_devices_new(
        pod, &(struct sched_device_objects){own, others, classes, (json_t *)slices, .now_us = 0});
    sched_decide_with(&decision, &model, pod, NULL, devices);
    json_auto_t *claims = decision.node ? sched_devices_assign(devices, pod, decision.node)
                                        : json_pack("[s]", decision.message);
    free(decision.message);
    sched_devices_free(devices);
    sched_model_free(&model);
    return json_incref(json_array_get(claims, 0));
}

/* answer: the names of the devices, or a part of the refusal. */
static void expect(const char *offered, const char *taken, const char *wanted, const char *answer)
{
    json_auto_t *slices = jq("[%s]", offered), *claim = allocate(slices, taken, wanted);
    buf_auto struct buf names = BUF_INIT;
    for (size_t i = 0; i < json_array_size(dra_results(claim)); i++)
        buf_puts(&names, json_str_or_empty(json_array_get(dra_results(claim), i), "device"));
    if (!strchr(answer, ' ') || !strstr(json_or_empty_(claim), answer))
        assert_string_equal(json_string_value(claim) ?: buf_str(&names), answer);
}

static void test_selectors(void **state)
{
    (void)state;
    expect(ON_N1 "," ON_N2, "", ONE(1, LARGE), "a");
    expect(ON_N1 "," ON_N2, "", ONE(1, "cel.bind(d, device.attributes[device.driver], d.bus == 3)"), "x");
    expect(ON_N2, "", ONE(1, "device.attributes.e.v.isGreaterThan(semver(\\'1.9.0\\'))"), "x");
    expect(ON_N2, "", ONE(1, "has(device.attributes.unknown.bus)"), NONE);
    expect(ON_N2, "", ONE(1, "device.attributes.d.colour == 1"), "no such key: colour");
    expect(ON_N2, "", ONE(1, "device.attributes.d.bus"), "could not be converted to bool");
    expect(ON_N2, "", "'requests':[{'name':'r','exactly':{'deviceClassName':'no'}}]",
           "device class no does not exist");
}

static void test_no_device_is_given_twice(void **state)
{
    (void)state;
    expect(ON_N1, "a", ONE(1, "true"), "b");
    expect(ON_N1 "," ON_N2, "a", ONE(3, "true"), NONE);
    expect(ON_N1, "", ONE(0, "true"), "abc");
    expect(ON_N1, "b", ONE(0, "true"), NONE);
    expect(ON_N1, "b", "'requests':[{'name':'r','exactly':{'adminAccess':true," WAY(0, "true") "}}]", "abc");
}

static void test_picks_are_taken_back(void **state)
{
    (void)state;
    expect(ON_N1, "", "'requests':[" REQUEST("r", 1, "true") "," REQUEST("s", 1, LARGE) "]", "ba");
    expect(ON_N1, "", ONE(2, "true") ",'constraints':[{'matchAttribute':'d/bus'}]", "bc");
    expect(ON_N1, "", ONE(1, "true") ",'constraints':[{'matchAttribute':'e/bus'}]", NONE);
}

static void test_only_whole_pools_count(void **state)
{
    (void)state;
    expect(ON_N1 "," SLICE("p", 2, 1, "'allNodes':true", "{'name':'z'}"), "", ONE(0, "true"), "z");
    expect(ON_N1 "," SLICE("p", 2, 2, "'allNodes':true", "{'name':'z'}"), "", ONE(1, "true"), NONE);
    expect(SLICE("p", 1, 1, "'allNodes':true", "{'name':'z'},{'name':'z'}"), "", ONE(2, "true"), NONE);
}

#define EITHER(first)                                                                                \
    "'requests':[{'name':'r','firstAvailable':[{'name':'one'," WAY(1, first) "},{'name':'two'," WAY( \
        1, "true") "}]}]"

static void test_alternatives(void **state)
{
    (void)state;
    expect(ON_N1 "," ON_N2, "", EITHER(LARGE), "a");
    expect(ON_N1 "," ON_N2, "", EITHER("device.attributes.d.bus == 3"), "x");
    json_auto_t *slices = jq("[" ON_N2 "]");
    json_auto_t *claim =
        allocate(slices, "",
                 EITHER(LARGE) ",'config':[{'requests':['r/one'],'opaque':2},{'requests':['r'],'opaque':3}]");
    json_auto_t *status =
        jq("{'reservedFor':[{'resource':'pods','name':'p','uid':'u'}],'allocation':{'devices':{"
           "'results':[{'request':'r/two','driver':'d','pool':'q','device':'x'}],'config':["
           "{'source':'FromClass','requests':['r/two'],'opaque':1},"
           "{'source':'FromClaim','requests':['r'],'opaque':3}]},'nodeSelector':{'nodeSelectorTerms':["
           "{'matchFields':[{'key':'metadata.name','operator':'In','values':['n2']}]}]}}}");
    assert_true(json_equal(json_at(claim, "status"), status));
}

static void test_the_search_has_an_end(void **state)
{
    (void)state;
    json_auto_t *slices = jq("[" ON_N1 "]");
    for (int i = 0; i < 28; i++)
        json_array_append_new(json_at(json_array_get(slices, 0), "spec", "devices"), jq("{'name':'d%d'}", i));
    json_auto_t *why =
        allocate(slices, "", "'requests':[" REQUEST("r", 16, "true") "," REQUEST("s", 16, "true") "]");
    assert_non_null(strstr(json_or_empty_(why), "1 timed out trying to allocate devices"));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_selectors),
    cmocka_unit_test(test_no_device_is_given_twice),
    cmocka_unit_test(test_picks_are_taken_back),
    cmocka_unit_test(test_only_whole_pools_count),
    cmocka_unit_test(test_alternatives),
    cmocka_unit_test(test_the_search_has_an_end),
};

UNIT_MAIN(tests)
