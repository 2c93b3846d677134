/* What a profile other than a node's changes: admission plugins, tokens, authorization, the bootstrap. */
#include "api_fixture.h"

#include "context/profile.h"
#include "request/authn.h"

#include <time.h>

#define POD(name, spec)                                     \
    "{\"metadata\":{\"name\":\"" name "\"},\"spec\":{" spec \
    "\"containers\":[{\"name\":\"c\",\"image\":\"i\"}]}}"
#define OWNED(name, owner_kind, blocks)                                     \
    "{\"metadata\":{\"name\":\"" name                                       \
    "\",\"ownerReferences\":[{\"apiVersion\":\"v1\",\"kind\":\"" owner_kind \
    "\",\"name\":\"o\",\"uid\":\"1\",\"blockOwnerDeletion\":" blocks "}]}}"

static struct api_profile profile;
static const char *const authenticated[] = {"system:authenticated"};
static const struct api_user ada = {.name = "ada", .uid = "", .groups = authenticated, .group_count = 1};

static int reset(void **state)
{
    (void)state;
    api_profile_set(NULL);
    profile = *api_profile();
    api_profile_set(&profile);
    return 0;
}

static bool creates_with(struct api_fixture *f, const char *resource, const char *body, const char *part)
{
    f->extra.dry_run = true;
    struct api_response *response =
        api_ask(f, API_CREATE, resource, api_kind(resource)->namespaced ? "default" : "", "", body);
    bool has = strstr(buf_str(&response->body), part);
    api_response_free(response);
    return has;
}

static void test_each_plugin_alone(void **state)
{
    (void)state;
    static const char claim[] =
        "{\"metadata\":{\"name\":\"c\"},\"spec\":{\"accessModes\":[\"ReadWriteOnce\"],"
        "\"resources\":{\"requests\":{\"storage\":\"1Gi\"}}}}";
    static const struct {
        unsigned plugin;
        const char *resource, *body, *effect;
    } cases[] = {
        {PLUGIN_SERVICE_ACCOUNT, "pods", POD("p", ""), "kube-api-access-"},
        {PLUGIN_TOLERATIONS, "pods", POD("p", ""), "tolerationSeconds"},
        {PLUGIN_PRIORITY, "pods", POD("p", "\"priorityClassName\":\"x\","), "no PriorityClass"},
        {PLUGIN_RUNTIME_CLASS, "pods", POD("p", "\"runtimeClassName\":\"x\","), "not found"},
        {PLUGIN_STORAGE_CLASS, "persistentvolumeclaims", claim, "local-path"},
        {PLUGIN_STORAGE_PROTECTION, "persistentvolumeclaims", claim, "pvc-protection"},
        {PLUGIN_NODE_TAINT, "nodes", "{\"metadata\":{\"name\":\"n\"}}", "not-ready"},
        {PLUGIN_POD_SECURITY, "namespaces",
         "{\"metadata\":{\"name\":\"n\",\"labels\":{\"pod-security.kubernetes.io/enforce\":\"x\"}}}",
         "Invalid"},
    };
    const size_t count = sizeof(cases) / sizeof(*cases);
    struct api_fixture f;
    api_fixture_open(&f);
    for (size_t off = 0; off < count; off++) {
        api_fixture_end(&f);
        profile.plugins = PLUGINS_DEFAULT & ~cases[off].plugin;
        api_fixture_serve(&f);
        for (size_t i = 0; i < count; i++)
            if (creates_with(&f, cases[i].resource, cases[i].body, cases[i].effect) != (i != off))
                fail_msg("case %zu, without the plugin of case %zu", i, off);
    }
    api_fixture_close(&f);
}

static void grant(struct api_fixture *f, const char *name, const char *verbs, const char *resource)
{
    const struct api_user before = f->user;
    mem_auto char *role = mem_printf("{\"metadata\":{\"name\":\"%s\"},\"rules\":[{\"apiGroups\":[\"\"],"
                                     "\"resources\":[\"%s\"],\"verbs\":[%s]}]}",
                                     name, resource, verbs);
    mem_auto char *binding =
        mem_printf("{\"metadata\":{\"name\":\"%s\"},\"roleRef\":{\"kind\":\"Role\","
                   "\"name\":\"%s\"},\"subjects\":[{\"kind\":\"User\",\"name\":\"ada\"}]}",
                   name, name);
    f->user = (struct api_user){.name = "admin", .uid = "", .groups = api_masters, .group_count = 2};
    api_do(f, 201, API_CREATE, "roles", "default", "", role);
    api_do(f, 201, API_CREATE, "rolebindings", "default", "", binding);
    f->user = before;
}

static void test_owner_references(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    grant(&f, "write", "\"create\",\"update\"", "configmaps");
    f.user = ada;
    api_do(&f, 201, API_CREATE, "configmaps", "default", "", OWNED("early", "Secret", "true"));
    api_fixture_end(&f);
    profile.plugins |= PLUGIN_OWNER_REFERENCES;
    api_fixture_serve(&f);
    api_do(&f, 201, API_CREATE, "configmaps", "default", "", OWNED("by-admin", "Unknown", "true"));
    f.user = ada;
    api_do(&f, 200, API_UPDATE, "configmaps", "default", "early", OWNED("early", "Secret", "true"));
    assert_true(creates_with(&f, "configmaps", OWNED("c", "Secret", "true"), "can't set finalizers on"));
    assert_true(creates_with(&f, "configmaps", OWNED("c", "Unknown", "true"), "cannot find RESTMapping"));
    api_do(&f, 201, API_CREATE, "configmaps", "default", "", OWNED("c", "Secret", "false"));
    grant(&f, "finalize", "\"update\"", "secrets/finalizers");
    api_fails(&f, 403, "configmaps \"c\" is forbidden: cannot set an ownerRef on a resource you can't delete",
              API_UPDATE, "configmaps", "default", "c", OWNED("c", "Secret", "true"));
    grant(&f, "delete", "\"delete\"", "configmaps");
    api_do(&f, 200, API_UPDATE, "configmaps", "default", "c", OWNED("c", "Secret", "true"));
    api_fixture_close(&f);
}

static int authenticate(struct api_fixture *f, const json_t *request)
{
    struct api_identity who = {0};
    struct err err;
    int rc =
        api_authn_token(f->server, json_str(request, "status", "token"), NULL, 0, time(NULL) + 1, &who, &err);
    api_identity_free(&who);
    return rc;
}

static void test_issuers_and_audiences(void **state)
{
    (void)state;
    struct api_fixture f;
    profile.issuers = (const char *const[]){"https://old/", NULL};
    profile.audiences = (const char *const[]){"a", "b", NULL};
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "serviceaccounts", "default", "", "{\"metadata\":{\"name\":\"s\"}}");
    json_auto_t *request = api_ok(&f, 201, API_CREATE, "serviceaccounts/token", "default", "s", "{}");
    assert_int_equal(json_array_size(json_at(request, "spec", "audiences")), 2);
    profile.issuers = (const char *const[]){"https://new/", "https://old/", NULL};
    profile.audiences = (const char *const[]){"c", "b", NULL};
    assert_int_equal(authenticate(&f, request), 0);
    profile.audiences = (const char *const[]){"c", NULL};
    assert_int_equal(authenticate(&f, request), ERR_UNAUTHORIZED);
    profile.issuers = (const char *const[]){"https://new/", NULL};
    profile.audiences = (const char *const[]){"a", NULL};
    assert_int_equal(authenticate(&f, request), ERR_UNAUTHORIZED);
    api_fixture_close(&f);
}

static void test_allows_all(void **state)
{
    (void)state;
    struct api_fixture f;
    profile.allows_all = true;
    api_fixture_open(&f);
    f.user = ada;
    api_do(&f, 201, API_CREATE, "pods", "default", "", POD("p", ""));
    api_fixture_close(&f);
}

static void test_standalone(void **state)
{
    (void)state;
    static const char too_large[] =
        "{\"metadata\":{\"name\":\"p\"},\"spec\":{\"nodeName\":\"n\",\"containers\":[{\"name\":\"c\","
        "\"image\":\"i\",\"resources\":{\"requests\":{\"ephemeral-storage\":\"2\"}}}]}}";
    for (int standalone = 0; standalone < 2; standalone++) {
        struct api_fixture f;
        profile.standalone = standalone;
        api_fixture_open(&f);
        api_do(&f, standalone ? 404 : 200, API_GET, "storageclasses", "", "local-path", NULL);
        json_auto_t *node =
            api_ok(&f, 201, API_CREATE, "nodes", "", "",
                   "{\"metadata\":{\"name\":\"n\"},\"status\":{\"allocatable\":{\"ephemeral-storage\":\"1\"},"
                   "\"conditions\":[{\"type\":\"Ready\",\"status\":\"True\"}]}}");
        assert_int_equal(json_array_size(json_at(node, "spec", "taints")), standalone);
        assert_true(creates_with(&f, "pods", too_large, standalone ? "Pending" : "OutOfephemeral-storage"));
        api_fixture_close(&f);
    }
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test_setup(test_each_plugin_alone, reset),
    cmocka_unit_test_setup(test_owner_references, reset),
    cmocka_unit_test_setup(test_issuers_and_audiences, reset),
    cmocka_unit_test_setup(test_allows_all, reset),
    cmocka_unit_test_setup(test_standalone, reset),
};
UNIT_MAIN(tests)
