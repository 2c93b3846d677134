/* ResourceQuotas, from what is there to what controllers may make. */
#include "controllers_fixture.h"

static const struct client_resource quotas = {"", "v1", "resourcequotas"};

static void create_quota(const char *hard)
{
    create(&quotas, "default",
           jq("{'apiVersion':'v1','kind':'ResourceQuota','metadata':{'name':'q'},'spec':{'hard':%s}}", hard));
}

static bool uses(const char *resource, const char *amount)
{
    json_auto_t *quota = get(&quotas, "default", "q");
    return !strcmp(json_str_or_empty(quota, "status", "used", resource), amount);
}

static void create_set(int replicas)
{
    create(
        APPS("replicasets"), "default",
        jq("{'apiVersion':'apps/v1','kind':'ReplicaSet','metadata':{'name':'web'},'spec':{'replicas':%d,"
           "'selector':{'matchLabels':{'app':'web'}},'template':{'metadata':{'labels':{'app':'web'}},'spec':"
           "{'containers':[{'name':'c','image':'i','resources':{'requests':{'cpu':'10m'}}}]}}}}",
           replicas));
}

static void test_counts_what_is_there(void **state)
{
    (void)state;
    create_set(3);
    eventually(count(&kube_pods, "default") == 3);
    create_quota("{'pods':'10','requests.cpu':'1','count/replicasets.apps':'2','secrets':'5'}");
    eventually(uses("pods", "3"));
    assert_true(uses("requests.cpu", "30m"));
    assert_true(uses("count/replicasets.apps", "1"));
    assert_true(uses("secrets", "0"));
    delete (APPS("replicasets"), "default", "web", "Background");
    eventually(uses("pods", "0") && uses("count/replicasets.apps", "0"));
}

static void test_a_set_makes_what_it_may(void **state)
{
    (void)state;
    create_quota("{'pods':'4'}");
    eventually(uses("pods", "0"));
    create_set(6);
    eventually(count(&kube_pods, "default") == 4 && uses("pods", "4"));
    eventually(has_event("FailedCreate", "is forbidden: exceeded quota: q, requested: pods=1, used: pods=4, "
                                         "limited: pods=4"));
    patch(&quotas, NULL, "default", "q", jq("{'spec':{'hard':{'pods':'6'}}}"));
    eventually(count(&kube_pods, "default") == 6 && uses("pods", "6"));
}

static void test_a_job_makes_what_it_may(void **state)
{
    (void)state;
    static const struct client_resource jobs = {"batch", "v1", "jobs"};
    create_quota("{'pods':'1'}");
    eventually(uses("pods", "0"));
    create(&jobs, "default",
           jq("{'metadata':{'name':'work'},'spec':{'parallelism':2,'completions':2,'template':{'spec':{"
              "'restartPolicy':'Never','containers':[{'name':'c','image':'i'}]}}}}"));
    eventually(has_event("FailedCreate", "exceeded quota: q"));
    json_auto_t *pods = list(&kube_pods, "default", NULL);
    assert_int_equal(json_array_size(pods), 1);
    /* The first one ends, and lets the next one begin. */
    patch(&kube_pods, "status", "default", kube_name(json_array_get(pods, 0)),
          jq("{'status':{'phase':'Succeeded'}}"));
    eventually(count(&kube_pods, "default") == 2);
    assert_true(uses("pods", "1"));
}

/* As after a partition, or where a node of an older program made something. */
static void test_corrects_what_is_wrong(void **state)
{
    (void)state;
    create(&kube_configmaps, "default", jq("{'metadata':{'name':'a'}}"));
    create_quota("{'configmaps':'1'}");
    eventually(uses("configmaps", "2")); /* with kube-root-ca.crt */
    patch(&quotas, "status", "default", "q", jq("{'status':{'used':{'configmaps':'0'}}}"));
    eventually(uses("configmaps", "2"));
    json_auto_t *map = jq("{'metadata':{'name':'b'}}");
    assert_int_equal(client_create(c.client, &kube_configmaps, "default", map, NULL, NULL), ERR_FORBIDDEN);
}

static void test_a_deadline_takes_a_pod_into_another_quota(void **state)
{
    (void)state;
    static const char *const names[] = {"a", "b"};
    create(&quotas, "default",
           jq("{'metadata':{'name':'q'},'spec':{'hard':{'pods':'1'},'scopes':['Terminating']}}"));
    eventually(uses("pods", "0"));
    json_auto_t *deadline = jq("{'spec':{'activeDeadlineSeconds':3600}}");
    for (size_t i = 0; i < 2; i++) {
        create(&kube_pods, "default",
               jq("{'metadata':{'name':'%s'},'spec':{'containers':[{'name':'c','image':'i'}]}}", names[i]));
        int rc = client_patch(c.client, &kube_pods, NULL, "default", names[i], CLIENT_PATCH_MERGE, deadline,
                              NULL, NULL);
        assert_int_equal(rc, i ? ERR_FORBIDDEN : 0);
        assert_true(uses("pods", "1"));
    }
}

static const struct CMUnitTest tests[] = {
    CLUSTER_TEST(test_counts_what_is_there),
    CLUSTER_TEST(test_a_set_makes_what_it_may),
    CLUSTER_TEST(test_a_job_makes_what_it_may),
    CLUSTER_TEST(test_corrects_what_is_wrong),
    CLUSTER_TEST(test_a_deadline_takes_a_pod_into_another_quota),
};

UNIT_MAIN(tests)
