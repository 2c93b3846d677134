/* What a pod's variables, arguments and volumes may expand to. */
#include "json_text.h"

#include "base/mem.h"
#include "client/kube.h"
#include "fake_client.h"
#include "kubelet/container/pod_env.h"
#include "volume/volume_source.h"

static struct fake_client *client;
static json_t *pod;

static void add_config(const char *name, size_t len)
{
    mem_auto char *text = mem_zalloc(len + 1);
    memset(text, 'x', len);
    json_auto_t *map = jq("{'metadata':{'name':'%s','namespace':'n'},'data':{}}", name);
    json_set_str(json_at(map, "data"), "k", text);
    assert_int_equal(client_create(&client->base, &kube_configmaps, "n", map, NULL, NULL), 0);
}

static int setup(void **state)
{
    (void)state;
    client = fake_client_new();
    pod = jq("{'metadata':{'name':'p','namespace':'n'}}");
    add_config("large", 1000000);
    add_config("medium", 100000);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    json_decref(pod);
    fake_client_free(client);
    return 0;
}

/* Takes the container over. complaint NULL: it is accepted. */
static void expect_env(json_t *container, const char *complaint)
{
    json_auto_t *env = NULL;
    struct err err = {0};
    int rc = pod_env(&env, &client->base, &(struct fields_context){.pod = pod}, container, &err);
    json_decref(container);
    assert_int_equal(rc, complaint ? ERR_TOO_LARGE : 0);
    if (complaint && !strstr(err.message, complaint))
        fail_msg("%s", err.message);
}

static json_t *with_prefixes(int count)
{
    json_t *container = json_object();
    for (int i = 0; i < count; i++)
        json_array_append_new(json_array_ensure(container, "envFrom"),
                              jq("{'prefix':'p%d','configMapRef':{'name':'medium'}}", i));
    return container;
}

static void test_variables(void **state)
{
    (void)state;
    json_t *chain = jq("{'env':[{'name':'V0','value':'xxxxxxxx'}]}");
    for (int i = 1; i < 40; i++)
        json_array_append_new(json_at(chain, "env"),
                              jq("{'name':'V%d','value':'$(V%d)$(V%d)'}", i, i - 1, i - 1));
    expect_env(chain, "environment variable V14 is longer than 128 KiB");
    expect_env(jq("{'envFrom':[{'configMapRef':{'name':'large'}}]}"), "environment variable k is longer");
    expect_env(jq("{'envFrom':[{'configMapRef':{'name':'large'}}],'env':[{'name':'k','value':'short'}]}"),
               NULL);
    expect_env(with_prefixes(20), NULL);
    expect_env(with_prefixes(3000), "the environment variables take more than 2 MiB");
}

static void test_arguments(void **state)
{
    (void)state;
    json_t *one = with_prefixes(1), *many = with_prefixes(1);
    json_object_set_new(one, "command", jq("['$(p0k)$(p0k)']"));
    expect_env(one, "an item of command or args is longer than 128 KiB");
    for (int i = 0; i < 3000; i++)
        json_array_append_new(json_array_ensure(many, "args"), json_string("$(p0k)"));
    expect_env(many, "command and args take more than 2 MiB");
}

static void test_service_links(void **state)
{
    (void)state;
    json_auto_t *service = jq("{'metadata':{'name':'s','namespace':'n'},'spec':{'clusterIP':'10.0.0.1'}}");
    for (int i = 1; i < 20000; i++)
        json_array_append_new(json_array_ensure(json_at(service, "spec"), "ports"), jq("{'port':%d}", i));
    assert_int_equal(client_create(&client->base, &kube_services, "n", service, NULL, NULL), 0);
    expect_env(json_object(), "set enableServiceLinks: false");
    json_object_set_new(pod, "spec", jq("{'enableServiceLinks':false}"));
    expect_env(json_object(), NULL);
}

/* used: by the pod's other volumes. */
static int add_items(int count, size_t used)
{
    const struct volume_context context = {.client = &client->base,
                                           .fields = &(struct fields_context){.pod = pod}};
    json_auto_t *source = jq("{'name':'large','items':[]}");
    struct payload payload = {.bytes = used};
    struct err err = {0};
    for (int i = 0; i < count; i++)
        json_array_append_new(json_at(source, "items"), jq("{'key':'k','path':'f%d'}", i));
    int rc = volume_source_add(&payload, &context, "configMap", source, 0644, &err);
    assert_true(payload.bytes <= PAYLOAD_BYTES_MAX);
    payload_free(&payload);
    return rc;
}

static void test_volumes(void **state)
{
    (void)state;
    assert_int_equal(add_items(3000, 0), ERR_TOO_LARGE);
    assert_int_equal(add_items(20, 0), 0);
    assert_int_equal(add_items(20, PAYLOAD_BYTES_MAX - 10000000), ERR_TOO_LARGE);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup_teardown(test_variables, setup, teardown),
    cmocka_unit_test_setup_teardown(test_arguments, setup, teardown),
    cmocka_unit_test_setup_teardown(test_service_links, setup, teardown),
    cmocka_unit_test_setup_teardown(test_volumes, setup, teardown),
};

UNIT_MAIN(tests)
