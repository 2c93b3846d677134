/* What objects take of quotas, and how quotas refuse. */
#include "json_text.h"

#include "helpers/quota.h"
#include "codec/json.h"

#include <string.h>

#define NOW_US 1800000000000000LL /* 2027-01-15T08:00:00Z */

static void takes(const char *group, const char *resource, const char *object, const char *expected)
{
    json_auto_t *value = jq("%s", object), *wanted = jq("%s", expected);
    struct quota_object o = {group, resource, value, NOW_US};
    json_auto_t *usage = quota_usage(&o);
    if (!json_equal(usage, wanted))
        fail_msg("%s takes %s", object, json_dumps(usage, 0));
}

static void test_what_objects_take(void **state)
{
    (void)state;
    takes("batch", "jobs", "{}", "{'count/jobs.batch':1000}");
    takes("", "secrets", "{}", "{'count/secrets':1000,'secrets':1000}");
    takes("", "pods", "{'spec':{'containers':[{'name':'a'}]}}", "{'count/pods':1000,'pods':1000}");
    takes("", "pods",
          "{'spec':{'overhead':{'cpu':'100m'},'initContainers':[{'resources':{'requests':{'cpu':'2'}}}],"
          "'containers':[{'resources':{'requests':{'cpu':'1','example.com/gpu':'2'},'limits':{'memory':'1Ki',"
          "'example.com/gpu':'2'}}}]}}",
          "{'count/pods':1000,'pods':1000,'cpu':2100,'requests.cpu':2100,'limits.memory':1024000,"
          "'requests.example.com/gpu':2000}");
    takes("", "pods", "{'status':{'phase':'Succeeded'}}", "{'count/pods':1000}");
    takes("", "services", "{'spec':{'type':'LoadBalancer','ports':[{},{}]}}",
          "{'count/services':1000,'services':1000,'services.nodeports':2000,'services.loadbalancers':1000}");
    takes(
        "", "services",
        "{'spec':{'type':'LoadBalancer','allocateLoadBalancerNodePorts':false,'ports':[{},{'nodePort':1}]}}",
        "{'count/services':1000,'services':1000,'services.nodeports':1000,'services.loadbalancers':1000}");
    takes("", "persistentvolumeclaims",
          "{'spec':{'storageClassName':'gold','resources':{'requests':{'storage':'1Ki'}}}}",
          "{'count/persistentvolumeclaims':1000,'persistentvolumeclaims':1000,'requests.storage':1024000,"
          "'gold.storageclass.storage.k8s.io/persistentvolumeclaims':1000,"
          "'gold.storageclass.storage.k8s.io/requests.storage':1024000}");
}

/* A node that is lost cannot say that a pod has ended; another one takes its place all the same. */
static void test_pods_that_go_are_forgotten(void **state)
{
    (void)state;
    takes("", "pods",
          "{'metadata':{'deletionTimestamp':'2027-01-15T07:59:50Z','deletionGracePeriodSeconds':30}}",
          "{'count/pods':1000,'pods':1000}");
    takes("", "pods",
          "{'metadata':{'deletionTimestamp':'2027-01-15T07:59:20Z','deletionGracePeriodSeconds':30}}",
          "{'count/pods':1000}");
}

static void selects(bool expected, const char *spec, const char *pod)
{
    json_auto_t *quota = jq("{'spec':%s}", spec), *object = jq("%s", pod);
    struct quota_object o = {"", "pods", object, NOW_US};
    if (quota_selects(quota, &o) != expected)
        fail_msg("%s, %s", spec, pod);
}

static void test_scopes(void **state)
{
    (void)state;
    static const char high[] = "{'spec':{'priorityClassName':'high'},'status':{'qosClass':'BestEffort'}}";
    static const char brief[] = "{'spec':{'activeDeadlineSeconds':5},'status':{'qosClass':'Burstable'}}";
    selects(true, "{}", high);
    selects(true, "{'scopes':['BestEffort','NotTerminating']}", high);
    selects(false, "{'scopes':['BestEffort','NotTerminating']}", brief);
    selects(true, "{'scopes':['Terminating','NotBestEffort']}", brief);
    selects(true, "{'scopes':['PriorityClass']}", high);
    selects(false, "{'scopes':['PriorityClass']}", brief);
#define BY_CLASS(operator, values)                                                    \
    "{'scopeSelector':{'matchExpressions':[{'scopeName':'PriorityClass','operator':'" \
    operator"','values':" values "}]}}"
    selects(true, BY_CLASS("In", "['low','high']"), high);
    selects(false, BY_CLASS("In", "['low']"), high);
    selects(true, BY_CLASS("NotIn", "['high']"), brief);
    selects(true, BY_CLASS("DoesNotExist", "[]"), brief);
    selects(true, "{'scopes':['CrossNamespacePodAffinity']}",
            "{'spec':{'affinity':{'podAntiAffinity':{'preferredDuringSchedulingIgnoredDuringExecution':[{"
            "'podAffinityTerm':{'namespaces':['a']}}]}}}}");
    selects(false, "{'scopes':['CrossNamespacePodAffinity']}", high);
}

static void test_a_claim_between_two_classes_has_both(void **state)
{
    (void)state;
    static const char *const classes[] = {"gold", "silver", "lead"};
    json_auto_t *claim = jq("{'spec':{'volumeAttributesClassName':'silver'},"
                            "'status':{'currentVolumeAttributesClassName':'gold'}}");
    struct quota_object o = {"", "persistentvolumeclaims", claim, NOW_US};
    for (size_t i = 0; i < 3; i++) {
        json_auto_t *quota = jq("{'spec':{'scopeSelector':{'matchExpressions':[{'scopeName':"
                                "'VolumeAttributesClass','operator':'In','values':['%s']}]}}}",
                                classes[i]);
        assert_int_equal(quota_selects(quota, &o), i < 2);
    }
}

static json_t *quota_of(const char *hard, const char *used)
{
    return jq("{'metadata':{'name':'q'},'spec':{'hard':%s},'status':{'hard':%s,'used':%s}}", hard, hard,
              used);
}

static void verdict(enum quota_verdict expected, json_t *quota, const char *pod, const char *text)
{
    json_auto_t *object = jq("%s", pod);
    struct quota_object o = {"", "pods", object, NOW_US};
    buf_auto struct buf why = BUF_INIT;
    assert_int_equal(quota_take(quota, &o, NULL, &why), expected);
    assert_string_equal(buf_str(&why), text);
}

static void test_taking(void **state)
{
    (void)state;
    static const char pod[] =
        "{'spec':{'containers':[{'name':'c','resources':{'requests':{'cpu':'300m','memory':'1Mi'}}}]}}";
    json_auto_t *quota = quota_of("{'pods':'2','requests.cpu':'500m','requests.memory':'1Gi','secrets':'1'}",
                                  "{'pods':'0','requests.cpu':'0','requests.memory':'0','secrets':'1'}");
    verdict(QUOTA_TAKEN, quota, pod, "");
    assert_string_equal(json_str(quota, "status", "used", "pods"), "1");
    assert_string_equal(json_str(quota, "status", "used", "requests.cpu"), "300m");
    assert_string_equal(json_str(quota, "status", "used", "requests.memory"), "1Mi");
    assert_string_equal(json_str(quota, "status", "used", "secrets"), "1");
    verdict(QUOTA_REFUSED, quota, pod,
            "exceeded quota: q, requested: requests.cpu=300m, used: requests.cpu=300m, limited: "
            "requests.cpu=500m");
    verdict(QUOTA_REFUSED, quota, "{'spec':{'containers':[{'name':'b'},{'name':'a'}]}}",
            "failed quota: q: must specify requests.cpu for: a,b; requests.memory for: a,b");
    json_auto_t *other = quota_of("{'secrets':'1'}", "{'secrets':'1'}");
    verdict(QUOTA_FREE, other, pod, "");
}

/* A text may have a quota and, right behind it, what it is for. */
static void test_what_is_not_counted_yet(void **state)
{
    (void)state;
    static const char pod[] = "{'spec':{'containers':[{'name':'c'}]}}";
    json_auto_t *fresh = jq("{'metadata':{'name':'q'},'spec':{'hard':{'pods':'0'}},'status':{}}");
    verdict(QUOTA_FREE, fresh, pod, "");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_what_objects_take),
    cmocka_unit_test(test_pods_that_go_are_forgotten),
    cmocka_unit_test(test_scopes),
    cmocka_unit_test(test_a_claim_between_two_classes_has_both),
    cmocka_unit_test(test_taking),
    cmocka_unit_test(test_what_is_not_counted_yet),
};

UNIT_MAIN(tests)
