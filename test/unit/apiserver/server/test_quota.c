/* ResourceQuotas: what is made takes of them, together with its own write. The test counts in their place of
 * the controller. */
#include "api_fixture.h"
#include "json_text.h"
#include "admission/quotas.h"

#define QUOTAS "resourcequotas"

static char *text_of(json_t *value)
{
    char *text = json_dumps(value, 0);
    json_decref(value);
    return text;
}

static void make_quota(struct api_fixture *f, const char *name, const char *hard, const char *used)
{
    char *quota = text_of(jq("{'metadata':{'name':'%s'},'spec':{'hard':%s}}", name, hard));
    json_t *made = api_ok(f, 201, API_CREATE, QUOTAS, "default", "", quota);
    json_object_set_new(made, "status", jq("{'hard':%s,'used':%s}", hard, used));
    char *counted = text_of(made);
    api_do(f, 200, API_UPDATE, QUOTAS "/status", "default", name, counted);
    free(quota);
    free(counted);
}

static void expect_used(struct api_fixture *f, const char *name, const char *resource, const char *expected)
{
    json_t *quota = api_ok(f, 200, API_GET, QUOTAS, "default", name, NULL);
    assert_string_equal(json_str_or_empty(quota, "status", "used", resource), expected);
    json_decref(quota);
}

static void make_map(struct api_fixture *f, int status, const char *name)
{
    char *text = text_of(jq("{'metadata':{'name':'%s'}}", name));
    api_do(f, status, API_CREATE, "configmaps", "default", "", text);
    free(text);
}

static void test_the_last_one_is_refused(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    make_quota(&f, "q", "{'configmaps':'2','secrets':'0'}", "{'configmaps':'0','secrets':'0'}");
    f.extra.dry_run = true;
    make_map(&f, 201, "a");
    expect_used(&f, "q", "configmaps", "0");
    make_map(&f, 201, "a");
    make_map(&f, 409, "a");
    make_map(&f, 201, "b");
    expect_used(&f, "q", "configmaps", "2");
    api_fails(
        &f, 403,
        "configmaps \"c\" is forbidden: exceeded quota: q, requested: configmaps=1, used: configmaps=2, "
        "limited: configmaps=2",
        API_CREATE, "configmaps", "default", "", "{\"metadata\":{\"name\":\"c\"}}");
    /* What is there may change, and other kinds and namespaces are free. */
    api_do(&f, 200, API_UPDATE, "configmaps", "default", "a",
           "{\"metadata\":{\"name\":\"a\"},\"data\":{\"k\":\"v\"}}");
    api_do(&f, 201, API_CREATE, "serviceaccounts", "default", "", "{\"metadata\":{\"name\":\"c\"}}");
    api_do(&f, 201, API_CREATE, "configmaps", "kube-system", "", "{\"metadata\":{\"name\":\"c\"}}");
    api_fixture_close(&f);
}

static void test_all_quotas_count(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    make_quota(&f, "a", "{'configmaps':'5'}", "{'configmaps':'0'}");
    make_quota(&f, "b", "{'count/configmaps':'1'}", "{'count/configmaps':'0'}");
    make_map(&f, 201, "a");
    make_map(&f, 403, "b");
    expect_used(&f, "a", "configmaps", "1");
    expect_used(&f, "b", "count/configmaps", "1");
    api_fixture_close(&f);
}

/* Quotas are no business of who makes things, nor does he get a right to change them by that. */
static void test_rights(void **state)
{
    (void)state;
    static const char *const groups[] = {"system:authenticated"};
    struct api_fixture f;
    api_fixture_open(&f);
    const struct api_user admin = f.user;
    make_quota(&f, "q", "{'configmaps':'9'}", "{'configmaps':'0'}");
    api_do(
        &f, 201, API_CREATE, "roles", "default", "",
        "{\"metadata\":{\"name\":\"maker\"},\"rules\":[{\"apiGroups\":[\"\"],\"resources\":[\"configmaps\"],"
        "\"verbs\":[\"create\",\"patch\"]}]}");
    api_do(&f, 201, API_CREATE, "rolebindings", "default", "",
           "{\"metadata\":{\"name\":\"maker\"},\"roleRef\":{\"apiGroup\":\"rbac.authorization.k8s.io\","
           "\"kind\":\"Role\",\"name\":\"maker\"},\"subjects\":[{\"apiGroup\":\"rbac.authorization.k8s.io\","
           "\"kind\":\"User\",\"name\":\"ann\"}]}");
    f.user = (struct api_user){.name = "ann", .uid = "", .groups = groups, .group_count = 1};
    make_map(&f, 201, "a");
    f.extra.content_type = "application/apply-patch+yaml";
    f.extra.field_manager = "unit";
    api_do(&f, 201, API_PATCH, "configmaps", "default", "b",
           "{\"apiVersion\":\"v1\",\"kind\":\"ConfigMap\",\"metadata\":{\"name\":\"b\"}}");
    api_do(&f, 403, API_UPDATE, QUOTAS, "default", "q", "{\"metadata\":{\"name\":\"q\"}}");
    f.user = admin;
    expect_used(&f, "q", "configmaps", "2");
    api_fixture_close(&f);
}

static void put_service(struct api_fixture *f, int status, enum api_verb verb, const char *type)
{
    char *text = text_of(jq("{'metadata':{'name':'s'},'spec':{'type':'%s','ports':[{'port':80}]}}", type));
    api_do(f, status, verb, "services", "default", verb == API_CREATE ? "" : "s", text);
    free(text);
}

static void test_services_that_change(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    make_quota(&f, "q", "{'services.nodeports':'1','services.loadbalancers':'0'}",
               "{'services.nodeports':'0','services.loadbalancers':'0'}");
    put_service(&f, 201, API_CREATE, "ClusterIP");
    expect_used(&f, "q", "services.nodeports", "0");
    put_service(&f, 200, API_UPDATE, "NodePort");
    expect_used(&f, "q", "services.nodeports", "1");
    put_service(&f, 403, API_UPDATE, "LoadBalancer");
    put_service(&f, 200, API_UPDATE, "ClusterIP");
    expect_used(&f, "q", "services.nodeports", "0");
    api_fixture_close(&f);
}

static void test_claims(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    make_quota(&f, "q",
               "{'requests.storage':'2Gi','gold.storageclass.storage.k8s.io/requests.storage':'1Gi'}",
               "{'requests.storage':'0','gold.storageclass.storage.k8s.io/requests.storage':'0'}");
    static const char claim[] =
        "{\"metadata\":{\"generateName\":\"c\"},\"spec\":{\"storageClassName\":\"gold\","
        "\"accessModes\":[\"ReadWriteOnce\"],\"resources\":{\"requests\":{"
        "\"storage\":\"1Gi\"}}}}";
    api_do(&f, 201, API_CREATE, "persistentvolumeclaims", "default", "", claim);
    expect_used(&f, "q", "requests.storage", "1Gi");
    api_do(&f, 403, API_CREATE, "persistentvolumeclaims", "default", "", claim);
    api_fixture_close(&f);
}

struct maker {
    struct api_fixture f;
    int number, made, refused;
};

static void *make_many(void *arg)
{
    struct maker *m = arg;
    for (int i = 0; i < 10; i++) {
        mem_auto char *text = mem_printf("{\"metadata\":{\"name\":\"m%d-%d\"}}", m->number, i);
        struct api_response *response = api_ask(&m->f, API_CREATE, "configmaps", "default", "", text);
        m->made += response->status == 201;
        m->refused += response->status == 403;
        api_response_free(response);
    }
    json_decref(m->f.warnings);
    return NULL;
}

static void test_many_at_once(void **state)
{
    (void)state;
    enum { MAKERS = 6 };
    struct api_fixture f;
    api_fixture_open(&f);
    make_quota(&f, "q", "{'configmaps':'37'}", "{'configmaps':'0'}");
    struct maker makers[MAKERS];
    pthread_t threads[MAKERS];
    for (int i = 0; i < MAKERS; i++) {
        makers[i] = (struct maker){.f = f, .number = i};
        makers[i].f.warnings = NULL;
        assert_int_equal(pthread_create(&threads[i], NULL, make_many, &makers[i]), 0);
    }
    int made = 0, refused = 0;
    for (int i = 0; i < MAKERS; i++) {
        pthread_join(threads[i], NULL);
        made += makers[i].made;
        refused += makers[i].refused;
    }
    assert_int_equal(made, 37);
    assert_int_equal(refused, 23);
    expect_used(&f, "q", "configmaps", "37");
    api_fixture_close(&f);
}

static void resize(struct api_fixture *f, int status, const char *why, const char *name,
                   const char *resources)
{
    mem_auto char *text = text_of(
        jq("{'metadata':{'name':'p'},'spec':{'containers':[{'name':'%s','image':'other','resources':{%s}}]}}",
           name, resources));
    json_auto_t *answer = api_ok(f, status, API_UPDATE, "pods/resize", "default", "p", text);
    if (!strstr(json_str_or_empty(answer, "message"), why))
        fail_msg("%s", json_str_or_empty(answer, "message"));
    if (status == 200)
        assert_string_equal(json_str(json_array_get(json_at(answer, "spec", "containers"), 0), "image"), "i");
}

static void make_object(struct api_fixture *f, const char *resource, json_t *object)
{
    mem_auto char *text = text_of(object);
    api_do(f, 201, API_CREATE, resource, "default", "", text);
}

/* By somebody who may do nothing else. */
static void test_resizing(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    make_quota(&f, "q", "{'cpu':'3'}", "{'cpu':'0'}");
    make_object(&f, "pods",
                jq("{'metadata':{'name':'p'},'spec':{'containers':[{'name':'c','image':'i','resources':{'"
                   "requests':{'cpu':'1'}}}]}}"));
    make_object(&f, "limitranges",
                jq("{'metadata':{'name':'l'},'spec':{'limits':[{'type':'Container','min':{'cpu':'1'}}]}}"));
    make_object(&f, "roles",
                jq("{'metadata':{'name':'r'},'rules':[{'apiGroups':[''],'resources':['pods/"
                   "resize'],'verbs':['update']}]}"));
    make_object(&f, "rolebindings",
                jq("{'metadata':{'name':'r'},'roleRef':{'kind':'Role','name':'r'},'subjects':[{'kind':'User',"
                   "'name':'jane'}]}"));
    resize(&f, 403, "exceeded quota: q, requested: cpu=3", "c", "'requests':{'cpu':'4'}");
    resize(&f, 403, "minimum cpu usage per Container is 1", "c", "'requests':{'cpu':'10m'}");
    resize(&f, 422, "may not be renamed", "d", "'requests':{'cpu':'1'}");
    resize(&f, 422, "requests cannot be removed", "c", "'requests':{'memory':'1Gi'}");
    resize(&f, 422, "QOS Class may not change", "c", "'limits':{'cpu':'1','memory':'1Gi'}");
    resize(&f, 422, "only cpu and memory", "c", "'requests':{'cpu':'1','ephemeral-storage':'1Gi'}");
    const struct api_user admin = f.user;
    f.user = (struct api_user){.name = "jane", .uid = ""};
    resize(&f, 200, "", "c", "'requests':{'cpu':'3'}");
    f.user = admin;
    expect_used(&f, "q", "cpu", "3");
    api_fixture_close(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_resizing),
    cmocka_unit_test(test_the_last_one_is_refused),
    cmocka_unit_test(test_all_quotas_count),
    cmocka_unit_test(test_rights),
    cmocka_unit_test(test_services_that_change),
    cmocka_unit_test(test_many_at_once),
    cmocka_unit_test(test_claims),
};

UNIT_MAIN(tests)
