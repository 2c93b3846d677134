/* Texts with U+0000 on their way into containers: a file has it, a process cannot. Also bytes that are not
 * UTF-8. */
#include "unit.h"

#include "base/mem.h"
#include "client/kube.h"
#include "fake_client.h"
#include "kubelet/kubelet_internal.h"
#include "kubelet/container/pod_env.h"
#include "volume/volume_source.h"

static json_t *parse(const char *text)
{
    json_t *value = json_parse(text, strlen(text), NULL);
    assert_non_null(value);
    return value;
}

/* A client that knows the ConfigMap c with the text "a", NUL, "b", the Secret nul with the same, and the
 * Secret latin with "caf\351". */
static struct fake_client *client_new(void)
{
    struct fake_client *client = fake_client_new();
    json_auto_t *map =
        parse("{\"metadata\":{\"name\":\"c\",\"namespace\":\"n\"},\"data\":{\"f\":\"a\\u0000b\"}}");
    assert_int_equal(client_create(&client->base, &kube_configmaps, "n", map, NULL, NULL), 0);
    json_auto_t *nul = parse("{\"metadata\":{\"name\":\"nul\"},\"data\":{\"f\":\"YQBi\"}}");
    json_auto_t *latin = parse("{\"metadata\":{\"name\":\"latin\"},\"data\":{\"f\":\"Y2Fm6Q==\"}}");
    assert_int_equal(client_create(&client->base, &kube_secrets, "n", nul, NULL, NULL), 0);
    assert_int_equal(client_create(&client->base, &kube_secrets, "n", latin, NULL, NULL), 0);
    return client;
}

static void test_files_have_it(void **state)
{
    (void)state;
    struct fake_client *client = client_new();
    json_auto_t *pod =
        parse("{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\",\"annotations\":{\"x\":\"c\\u0000d\"}}}");
    json_auto_t *map = parse("{\"name\":\"c\"}");
    json_auto_t *fields =
        parse("{\"items\":[{\"path\":\"x\",\"fieldRef\":{\"fieldPath\":\"metadata.annotations['x']\"}}]}");
    const struct fields_context context = {.pod = pod};
    const struct volume_context volumes = {.client = &client->base, .fields = &context};
    struct payload payload = {0};
    struct err err = {0};
    assert_int_equal(volume_source_add(&payload, &volumes, "configMap", map, 0644, &err), 0);
    assert_int_equal(volume_source_add(&payload, &volumes, "downwardAPI", fields, 0644, &err), 0);
    assert_int_equal(payload.count, 2);
    assert_int_equal(payload.files[0].len, 3);
    assert_memory_equal(payload.files[0].data, "a\0b", 3);
    assert_int_equal(payload.files[1].len, 3);
    assert_memory_equal(payload.files[1].data, "c\0d", 3);
    payload_free(&payload);
    fake_client_free(client);
}

static void expect_refused(const char *container_text, const char *message)
{
    struct fake_client *client = client_new();
    json_auto_t *pod = parse("{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\"}}");
    json_auto_t *container = parse(container_text);
    const struct fields_context context = {.pod = pod};
    json_t *env = NULL;
    struct err err = {0};
    assert_int_equal(pod_env(&env, &client->base, &context, container, &err), ERR_INVALID);
    assert_string_equal(err.message, message);
    assert_null(env);
    fake_client_free(client);
}

static void test_processes_do_not(void **state)
{
    (void)state;
    expect_refused("{\"envFrom\":[{\"configMapRef\":{\"name\":\"c\"}}]}",
                   "environment variable f has a NUL byte, which cannot be passed to a process");
    expect_refused(
        "{\"env\":[{\"name\":\"E\",\"valueFrom\":{\"configMapKeyRef\":{\"name\":\"c\",\"key\":\"f\"}}}]}",
        "environment variable E has a NUL byte, which cannot be passed to a process");
    expect_refused("{\"env\":[{\"name\":\"E\",\"value\":\"x\\u0000\"}]}",
                   "environment variable E has a NUL byte, which cannot be passed to a process");
    expect_refused("{\"envFrom\":[{\"secretRef\":{\"name\":\"nul\"}}]}",
                   "environment variable f has a NUL byte, which cannot be passed to a process");
    expect_refused("{\"args\":[\"x\\u0000\"]}",
                   "an argument has a NUL byte, which cannot be passed to a process");
}

static void test_variables_become_utf8(void **state)
{
    (void)state;
    struct fake_client *client = client_new();
    json_auto_t *pod = parse("{\"metadata\":{\"name\":\"p\",\"namespace\":\"n\"}}"), *env = NULL;
    json_auto_t *container =
        parse("{\"envFrom\":[{\"secretRef\":{\"name\":\"latin\"}}],\"env\":["
              "{\"name\":\"E\",\"valueFrom\":{\"secretKeyRef\":{\"name\":\"latin\",\"key\":\"f\"}}}]}");
    struct err err;
    assert_int_equal(pod_env(&env, &client->base, &(struct fields_context){.pod = pod}, container, &err), 0);
    assert_string_equal(json_str(env, "f"), "caf\uFFFD");
    assert_string_equal(json_str(env, "E"), "caf\uFFFD");
    fake_client_free(client);
}

static void test_output_of_probes_goes_on_behind_it(void **state)
{
    (void)state;
    uint8_t said[] = {'a', 0, 'b'};
    Cri__ExecSyncResponse response = CRI__EXEC_SYNC_RESPONSE__INIT;
    response.stdout = (ProtobufCBinaryData){sizeof(said), said};
    mem_auto char *text = probe_output(&response);
    assert_string_equal(text, "a\uFFFDb");
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_files_have_it),
    cmocka_unit_test(test_processes_do_not),
    cmocka_unit_test(test_variables_become_utf8),
    cmocka_unit_test(test_output_of_probes_goes_on_behind_it),
};

UNIT_MAIN(tests)
