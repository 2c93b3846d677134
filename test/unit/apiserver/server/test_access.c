/* Who may do what; Secrets at rest; reviews; tokens; external kubelets. */
#include "api_admin.h"

#include "base/file.h"
#include "pki/pod_key.h"
#include "request/authn_options.h"

#include <sys/stat.h>

static const char *const authenticated[] = {"system:authenticated"};

static void become(struct api_fixture *f, const char *user)
{
    f->user = (struct api_user){.name = user, .uid = "", .groups = authenticated, .group_count = 1};
}

static void become_admin(struct api_fixture *f)
{
    f->user = (struct api_user){.name = "admin", .uid = "", .groups = api_masters, .group_count = 2};
}

static void test_forbidden_texts(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    become(&f, "jane");
    api_fails(
        &f, 403,
        "pods is forbidden: User \"jane\" cannot list resource \"pods\" in API group \"\" in the namespace "
        "\"default\"",
        API_LIST, "pods", "default", "", NULL);
    api_fails(&f, 403,
              "deployments.apps is forbidden: User \"jane\" cannot list resource \"deployments\" in API "
              "group \"apps\" "
              "at the cluster scope",
              API_LIST, "deployments", "", "", NULL);
    api_fails(&f, 403,
              "pods \"a\" is forbidden: User \"jane\" cannot get resource \"pods\" in API group \"\" in the "
              "namespace "
              "\"default\"",
              API_GET, "pods", "default", "a", NULL);
    api_fails(&f, 403,
              "pods \"a\" is forbidden: User \"jane\" cannot create resource \"pods/eviction\" in API group "
              "\"\" in "
              "the namespace \"default\"",
              API_CREATE, "pods/eviction", "default", "a", "{}");
    api_fails(&f, 403,
              "namespaces \"x\" is forbidden: User \"jane\" cannot get resource \"namespaces\" in API group "
              "\"\" in the "
              "namespace \"x\"",
              API_GET, "namespaces", "", "x", NULL);
    api_fixture_close(&f);
}

/* A right to one name is good for a list or watch that can show only that one, and not for a deletion. */
static void test_one_name_by_selector(void **state)
{
    (void)state;
    static const struct {
        const char *selector;
        enum api_verb verb;
        int status;
    } cases[] = {{"metadata.name=one", API_LIST, 200},
                 {"metadata.name=one,metadata.namespace=default", API_LIST, 200},
                 {"type=Opaque,metadata.name==one", API_LIST, 200},
                 {"metadata.name=two", API_LIST, 403},
                 {"metadata.name!=one", API_LIST, 403},
                 {"type=Opaque", API_LIST, 403},
                 {"metadata.name=one", API_DELETE_COLLECTION, 403}};
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(
        &f, 201, API_CREATE, "roles", "default", "",
        "{\"metadata\":{\"name\":\"one\"},\"rules\":[{\"verbs\":[\"*\"],\"apiGroups\":[\"\"],\"resources\":["
        "\"secrets\"],\"resourceNames\":[\"one\"]}]}");
    api_do(
        &f, 201, API_CREATE, "rolebindings", "default", "",
        "{\"metadata\":{\"name\":\"one\"},\"roleRef\":{\"apiGroup\":\"rbac.authorization.k8s.io\",\"kind\":"
        "\"Role\",\"name\":\"one\"},\"subjects\":[{\"kind\":\"User\",\"name\":\"jane\",\"apiGroup\":"
        "\"rbac.authorization.k8s.io\"}]}");
    become(&f, "jane");
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        f.extra.field_selector = cases[i].selector;
        struct api_response *response = api_ask(&f, cases[i].verb, "secrets", "default", "", NULL);
        assert_int_equal(response->status, cases[i].status);
        api_response_free(response);
    }
    become_admin(&f);
    api_fixture_close(&f);
}

static void test_role_binding_grants(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(
        &f, 201, API_CREATE, "rolebindings", "default", "",
        "{\"metadata\":{\"name\":\"b\"},\"roleRef\":{\"apiGroup\":\"rbac.authorization.k8s.io\",\"kind\":"
        "\"ClusterRole\",\"name\":\"edit\"},\"subjects\":[{\"kind\":\"User\",\"name\":\"jane\",\"apiGroup\":"
        "\"rbac.authorization.k8s.io\"}]}");
    become(&f, "jane");
    api_do(&f, 201, API_CREATE, "configmaps", "default", "", "{\"metadata\":{\"name\":\"a\"}}");
    api_do(&f, 200, API_LIST, "pods", "default", "", NULL);
    api_do(&f, 403, API_CREATE, "configmaps", "kube-system", "", "{\"metadata\":{\"name\":\"a\"}}");
    api_do(&f, 403, API_CREATE, "rolebindings", "default", "",
           "{\"metadata\":{\"name\":\"c\"},\"roleRef\":{\"apiGroup\":\"rbac.authorization.k8s.io\",\"kind\":"
           "\"ClusterRole\",\"name\":\"cluster-admin\"}}");
    api_fixture_close(&f);
}

static void test_no_escalation(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "clusterroles", "", "",
           "{\"metadata\":{\"name\":\"author\"},\"rules\":[{\"apiGroups\":[\"rbac.authorization.k8s.io\"],"
           "\"resources\":[\"roles\",\"rolebindings\"],\"verbs\":[\"create\"]},{\"apiGroups\":[\"\"],"
           "\"resources\":["
           "\"pods\"],\"verbs\":[\"get\"]}]}");
    api_do(&f, 201, API_CREATE, "clusterrolebindings", "", "",
           "{\"metadata\":{\"name\":\"author\"},\"roleRef\":{\"apiGroup\":\"rbac.authorization.k8s.io\","
           "\"kind\":"
           "\"ClusterRole\",\"name\":\"author\"},\"subjects\":[{\"kind\":\"User\",\"name\":\"jane\","
           "\"apiGroup\":"
           "\"rbac.authorization.k8s.io\"}]}");
    become(&f, "jane");
    api_do(&f, 201, API_CREATE, "roles", "default", "",
           "{\"metadata\":{\"name\":\"mine\"},\"rules\":[{\"apiGroups\":[\"\"],\"resources\":[\"pods\"],"
           "\"verbs\":["
           "\"get\"]}]}");
    api_fails(
        &f, 403,
        "roles.rbac.authorization.k8s.io \"more\" is forbidden: user \"jane\" "
        "(groups=[\"system:authenticated\"]) "
        "is attempting to grant RBAC permissions not currently held:\n"
        "{APIGroups:[\"\"], Resources:[\"secrets\"], Verbs:[\"get\"]}",
        API_CREATE, "roles", "default", "",
        "{\"metadata\":{\"name\":\"more\"},\"rules\":[{\"apiGroups\":[\"\"],\"resources\":[\"secrets\"],"
        "\"verbs\":[\"get\"]}]}");
    api_fixture_close(&f);
}

static void patch_a(struct api_fixture *f, int status, const char *resource, const char *patch)
{
    f->extra.content_type = "application/merge-patch+json";
    api_do(f, status, API_PATCH, resource, "default", "a", patch);
}

/* As the garbage collector, which may change any object and holds few rights. */
static void test_finalizers_grant_nothing(void **state)
{
    (void)state;
    static const char *const resources[] = {"roles", "rolebindings"};
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "roles", "default", "",
           "{\"metadata\":{\"name\":\"a\",\"finalizers\":[\"a.io/b\"]},"
           "\"rules\":[{\"apiGroups\":[\"\"],\"resources\":[\"pods\"],\"verbs\":[\"create\"]}]}");
    api_do(&f, 201, API_CREATE, "rolebindings", "default", "",
           "{\"metadata\":{\"name\":\"a\",\"finalizers\":[\"a.io/b\"]},"
           "\"roleRef\":{\"kind\":\"Role\",\"name\":\"a\"},\"subjects\":[{\"kind\":\"User\",\"name\":"
           "\"jane\"}]}");
    for (size_t i = 0; i < 2; i++)
        api_do(&f, 200, API_DELETE, resources[i], "default", "a", NULL);
    become(&f, "system:serviceaccount:kube-system:generic-garbage-collector");
    patch_a(&f, 403, "roles", "{\"metadata\":{\"labels\":{\"a\":\"b\"}}}");
    patch_a(&f, 403, "roles",
            "{\"rules\":[{\"apiGroups\":[\"\"],\"resources\":[\"secrets\"],\"verbs\":[\"create\"]}]}");
    patch_a(&f, 403, "rolebindings", "{\"subjects\":[{\"kind\":\"User\",\"name\":\"joe\"}]}");
    for (size_t i = 0; i < 2; i++) {
        patch_a(&f, 200, resources[i], "{\"metadata\":{\"finalizers\":null}}");
        api_do(&f, 404, API_GET, resources[i], "default", "a", NULL);
    }
    api_fixture_close(&f);
}

static const char needle[] = "cGx1dG9uaXVtLXBhc3N3b3Jk"; /* base64 of a password */
static int needle_hits;

static int search_file(const char *path, const struct stat *st, int type, struct FTW *ftw)
{
    (void)ftw;
    if (type != FTW_F)
        return 0;
    FILE *file = fopen(path, "rb");
    assert_non_null(file);
    char *bytes = mem_alloc((size_t)st->st_size + 1);
    size_t len = fread(bytes, 1, (size_t)st->st_size, file);
    fclose(file);
    needle_hits += memmem(bytes, len, needle, sizeof(needle) - 1) != NULL;
    free(bytes);
    return 0;
}

static void test_secrets_are_sealed(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    char body[256];
    snprintf(body, sizeof(body), "{\"metadata\":{\"name\":\"s\"},\"data\":{\"password\":\"%s\"}}", needle);
    api_do(&f, 201, API_CREATE, "secrets", "default", "", body);
    f.extra.content_type = "application/merge-patch+json";
    snprintf(body, sizeof(body), "{\"data\":{\"second\":\"%s\"}}", needle);
    api_do(&f, 200, API_PATCH, "secrets", "default", "s", body);
    api_fixture_stop(&f);
    needle_hits = 0;
    nftw(f.dir, search_file, 16, FTW_PHYS);
    assert_int_equal(needle_hits, 0);
    api_fixture_start(&f);
    json_t *secret = api_ok(&f, 200, API_GET, "secrets", "default", "s", NULL);
    assert_string_equal(json_str(secret, "data", "password"), needle);
    assert_string_equal(json_str(secret, "data", "second"), needle);
    json_decref(secret);
    /* The search does find what is in the clear. */
    snprintf(body, sizeof(body), "{\"metadata\":{\"name\":\"c\"},\"data\":{\"password\":\"%s\"}}", needle);
    api_do(&f, 201, API_CREATE, "configmaps", "default", "", body);
    nftw(f.dir, search_file, 16, FTW_PHYS);
    assert_true(needle_hits > 0);
    api_fixture_close(&f);
}

static void test_access_reviews(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    json_t *review =
        api_ok(&f, 201, API_CREATE, "subjectaccessreviews", "", "",
               "{\"spec\":{\"user\":\"jane\",\"resourceAttributes\":{\"verb\":\"get\",\"resource\":\"pods\","
               "\"namespace\":\"default\"}}}");
    assert_true(json_is_false(json_at(review, "status", "allowed")));
    json_decref(review);
    review =
        api_ok(&f, 201, API_CREATE, "subjectaccessreviews", "", "",
               "{\"spec\":{\"groups\":[\"system:masters\"],\"user\":\"x\",\"resourceAttributes\":{\"verb\":"
               "\"get\",\"resource\":\"pods\"}}}");
    assert_true(json_is_true(json_at(review, "status", "allowed")));
    json_decref(review);
    become(&f, "jane");
    review = api_ok(&f, 201, API_CREATE, "selfsubjectreviews", "", "", "{}");
    assert_string_equal(json_str(review, "status", "userInfo", "username"), "jane");
    json_decref(review);
    review = api_ok(&f, 201, API_CREATE, "selfsubjectrulesreviews", "", "",
                    "{\"spec\":{\"namespace\":\"default\"}}");
    assert_true(json_array_size(json_at(review, "status", "resourceRules")) > 0);
    assert_true(json_array_size(json_at(review, "status", "nonResourceRules")) > 0);
    json_decref(review);
    review = api_ok(&f, 201, API_CREATE, "selfsubjectaccessreviews", "", "",
                    "{\"spec\":{\"nonResourceAttributes\":{\"verb\":\"get\",\"path\":\"/version\"}}}");
    assert_true(json_is_true(json_at(review, "status", "allowed")));
    json_decref(review);
    api_do(&f, 422, API_CREATE, "selfsubjectaccessreviews", "", "", "{\"spec\":{}}");
    become_admin(&f);
    api_fixture_close(&f);
}

/* Who asks a question of any length gets no answer of that length. */
static void test_reviews_have_bounds(void **state)
{
    (void)state;
    struct api_fixture f;
    buf_auto struct buf body = BUF_INIT;
    api_fixture_open(&f);
    buf_puts(&body, "{\"spec\":{\"resourceAttributes\":{\"labelSelector\":{\"requirements\":[{}");
    for (int i = 0; i < 1000; i++)
        buf_puts(&body, ",{}");
    buf_puts(&body, "]}}}}");
    api_fails(
        &f, 422,
        "SelfSubjectAccessReview.authorization.k8s.io \"\" is invalid: "
        "spec.resourceAttributes.labelSelector.requirements: Too many: 1001: must have at most 1000 items",
        API_CREATE, "selfsubjectaccessreviews", "", "", buf_str(&body));
    api_fixture_close(&f);
}

static void test_tokens(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 404, API_CREATE, "serviceaccounts/token", "default", "robot", "{\"spec\":{}}");
    api_do(&f, 201, API_CREATE, "serviceaccounts", "default", "", "{\"metadata\":{\"name\":\"robot\"}}");
    json_t *request = api_ok(&f, 201, API_CREATE, "serviceaccounts/token", "default", "robot",
                             "{\"spec\":{\"expirationSeconds\":1200}}");
    const char *token = json_str(request, "status", "token");
    assert_non_null(token);
    mem_auto char *body = mem_printf("{\"spec\":{\"token\":\"%s\"}}", token);
    json_t *review = api_ok(&f, 201, API_CREATE, "tokenreviews", "", "", body);
    assert_true(json_is_true(json_at(review, "status", "authenticated")));
    assert_string_equal(json_str(review, "status", "user", "username"),
                        "system:serviceaccount:default:robot");
    json_decref(review);
    json_decref(request);
    api_do(&f, 200, API_DELETE, "serviceaccounts", "default", "robot", NULL);
    review = api_ok(&f, 201, API_CREATE, "tokenreviews", "", "", body);
    assert_false(json_is_true(json_at(review, "status", "authenticated")));
    json_decref(review);
    api_do(&f, 201, API_CREATE, "serviceaccounts", "default", "", "{\"metadata\":{\"name\":\"robot\"}}");
    api_do(&f, 422, API_CREATE, "serviceaccounts/token", "default", "robot",
           "{\"spec\":{\"expirationSeconds\":5}}");
    api_fixture_close(&f);
}

/* Who reviews a token learns which of their own names it was made for, not which they asked for. */
static void test_audiences(void **state)
{
    (void)state;
    struct api_fixture f;
    api_fixture_open(&f);
    api_do(&f, 201, API_CREATE, "serviceaccounts", "default", "", "{\"metadata\":{\"name\":\"robot\"}}");
    api_fails(
        &f, 422,
        "TokenRequest.authentication.k8s.io \"robot\" is invalid: metadata.name: Invalid value: \"other\": "
        "must match the service account name if specified",
        API_CREATE, "serviceaccounts/token", "default", "robot", "{\"metadata\":{\"name\":\"other\"}}");
    json_t *request = api_ok(&f, 201, API_CREATE, "serviceaccounts/token", "default", "robot",
                             "{\"spec\":{\"audiences\":[\"vault\",\"registry\"]}}");
    assert_non_null(json_str(request, "metadata", "uid"));
    static const struct {
        const char *asked, *found;
    } cases[] = {{"[\"vault\",\"mail\"]", "[\"vault\"]"}, {"[\"mail\"]", NULL}, {"[]", NULL}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        mem_auto char *body = mem_printf("{\"spec\":{\"token\":\"%s\",\"audiences\":%s}}",
                                         json_str(request, "status", "token"), cases[i].asked);
        json_t *review = api_ok(&f, 201, API_CREATE, "tokenreviews", "", "", body);
        const json_t *found = json_at(review, "status", "audiences");
        assert_int_equal(json_is_true(json_at(review, "status", "authenticated")), cases[i].found != NULL);
        assert_int_equal(found != NULL, cases[i].found != NULL);
        char *text = found ? json_dumps(found, JSON_COMPACT) : NULL;
        assert_true(!text || !strcmp(text, cases[i].found));
        free(text);
        json_decref(review);
    }
    json_decref(request);
    api_fails(&f, 400, "token is required for TokenReview in authentication", API_CREATE, "tokenreviews", "",
              "", "{\"spec\":{}}");
    api_fixture_close(&f);
}

/* If only the field were left out, the next one would become the user's name. */
static void test_a_token_file_must_be_utf8(void **state)
{
    (void)state;
    static const char *const lines[] = {"secret,ren\xc3\xa9,1,dev\n", "secret,ren\xe9,1,dev\n"};
    struct scratch dir;
    struct err err;
    scratch_make_in_memory(&dir);
    const struct authn_options options = {.token_file = scratch_file(&dir, "tokens.csv")};
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(file_replace(options.token_file, lines[i], strlen(lines[i]), &err), 0);
        assert_int_equal(authn_options_check(&options, &err), i ? ERR_BAD_REQUEST : 0);
    }
    assert_contains(err.message, "line 1");
    scratch_remove(&dir);
}

/* ---- external kubelets ---- */

#define POD_ON_BARN "'nodeName':'barn','containers':[{'name':'c','image':'i'}]"

/* The group of kubelets is bound to cluster-admin, so only node authorization and admission refuse. */
static void open_with_kubelet(struct api_fixture *f)
{
    admin_open(f);
    admin_create(f, "nodes", "{'metadata':{'name':'barn'}}");
    admin_create(f, "serviceaccounts",
                 "{'metadata':{'name':'default'},'automountServiceAccountToken':false}");
    admin_create(f, "clusterrolebindings",
                 "{'metadata':{'name':'wide'},'roleRef':{'kind':'ClusterRole','name':'cluster-admin'},"
                 "'subjects':[{'kind':'Group','name':'system:nodes'}]}");
}

/* Takes the body, which may be NULL. A refusal must have the reason in its message. */
static void kubelet_asks(struct api_fixture *f, int status, const char *reason, enum api_verb verb,
                         const char *resource, const char *namespace, const char *name, json_t *body)
{
    static const char *const groups[] = {"system:nodes", "system:authenticated"};
    mem_auto char *text = body ? json_dumps(body, JSON_COMPACT) : NULL;
    json_decref(body);
    f->user = (struct api_user){.name = "system:node:barn", .uid = "", .groups = groups, .group_count = 2};
    f->extra.content_type = verb == API_PATCH ? "application/merge-patch+json" : NULL;
    json_auto_t *answer = api_ok(f, status, verb, resource, namespace, name, text);
    assert_contains(json_str_or_empty(answer, "message"), reason);
    become_admin(f);
}

/* The object does not exist, so a kubelet that may read it gets 404. */
static void assert_kubelet_reaches(struct api_fixture *f, bool reaches, const char *resource,
                                   const char *namespace, const char *name)
{
    kubelet_asks(f, reaches ? 404 : 403, reaches ? "not found" : "no relationship found between node 'barn'",
                 API_GET, resource, namespace, name, NULL);
}

static void test_a_kubelet_reads_what_its_pods_need_and_what_is_bound_to_its_user(void **state)
{
    (void)state;
    struct api_fixture f;
    open_with_kubelet(&f);
#define SIZE "'accessModes':['ReadWriteOnce'],'resources':{'requests':{'storage':'1Gi'}}"
    admin_create(&f, "persistentvolumes",
                 "{'metadata':{'name':'disk'},'spec':{'capacity':{'storage':'1Gi'},'accessModes':"
                 "['ReadWriteOnce'],'claimRef':{'namespace':'default','name':'data'},'csi':{'driver':'d',"
                 "'volumeHandle':'h','nodeStageSecretRef':{'namespace':'kube-system','name':'login'}}}}");
    admin_create(&f, "persistentvolumeclaims",
                 "{'metadata':{'name':'data'},'spec':{'volumeName':'disk'," SIZE "}}");
    admin_create(
        &f, "pods",
        "{'metadata':{'name':'web'},'spec':{" POD_ON_BARN ",'volumes':["
        "{'name':'data','persistentVolumeClaim':{'claimName':'data'}},{'name':'empty','emptyDir':{}},"
        "{'name':'scratch','ephemeral':{'volumeClaimTemplate':{'spec':{" SIZE "}}}}]}}");
    assert_kubelet_reaches(&f, true, "persistentvolumeclaims", "default", "web-scratch");
    assert_kubelet_reaches(&f, false, "persistentvolumeclaims", "default", "web-empty");
    assert_kubelet_reaches(&f, true, "secrets", "kube-system", "login");
    assert_kubelet_reaches(&f, false, "secrets", "kube-system", "other");
    assert_kubelet_reaches(&f, false, "secrets", "default", "login");

    admin_create(&f, "rolebindings",
                 "{'metadata':{'name':'more'},'roleRef':{'kind':'ClusterRole','name':'edit'},"
                 "'subjects':[{'kind':'User','name':'system:node:barn'}]}");
    assert_kubelet_reaches(&f, true, "secrets", "default", "login");
    assert_kubelet_reaches(&f, false, "secrets", "kube-system", "other");
    api_fixture_close(&f);
}

static json_t *mirror_pod(struct api_fixture *f, const char *volume)
{
    return jq(
        "{'metadata':{'name':'static','annotations':{'kubernetes.io/config.mirror':'x'},"
        "'ownerReferences':[{'apiVersion':'v1','kind':'Node','name':'barn','uid':'%s','controller':true}]},"
        "'spec':{" POD_ON_BARN ",'volumes':[{'name':'v',%s}]}}",
        admin_uid(f, "nodes", "barn"), volume);
}

static void test_a_kubelet_takes_no_pod_cidr_and_its_mirror_pods_reference_nothing(void **state)
{
    (void)state;
    struct api_fixture f;
    open_with_kubelet(&f);
    kubelet_asks(&f, 200, "", API_PATCH, "nodes", "", "barn", jq("{'metadata':{'labels':{'a':'b'}}}"));
    kubelet_asks(&f, 403, "modify podCIDR", API_PATCH, "nodes", "", "barn",
                 jq("{'spec':{'podCIDR':'10.42.7.0/24','podCIDRs':['10.42.7.0/24']}}"));
    kubelet_asks(&f, 403, "reference endpoints", API_CREATE, "pods", "default", "",
                 mirror_pod(&f, "'glusterfs':{'endpoints':'e','path':'p'}"));
    kubelet_asks(&f, 403, "reference csidrivers", API_CREATE, "pods", "default", "",
                 mirror_pod(&f, "'csi':{'driver':'d'}"));
    kubelet_asks(&f, 201, "", API_CREATE, "pods", "default", "", mirror_pod(&f, "'emptyDir':{}"));
    api_fixture_close(&f);
}

static void test_a_kubelet_cannot_change_its_request_for_a_pod_certificate(void **state)
{
    (void)state;
    struct api_fixture f;
    buf_auto struct buf key = BUF_INIT, stub = BUF_INIT;
    open_with_kubelet(&f);
    admin_create(&f, "pods",
                 "{'metadata':{'name':'web'},'spec':{" POD_ON_BARN ",'volumes':[{'name':'v','projected':"
                 "{'sources':[{'podCertificate':{'signerName':'a.io/s','keyType':'ED25519',"
                 "'credentialBundlePath':'bundle'}}]}}]}}");
    assert_int_equal(pod_key_make("ED25519", &key, &stub, &(struct err){0}), 0);
    kubelet_asks(
        &f, 201, "", API_CREATE, "podcertificaterequests", "default", "",
        jq("{'metadata':{'name':'r'},'spec':{'signerName':'a.io/s','podName':'web','podUID':'%s',"
           "'serviceAccountName':'default','serviceAccountUID':'%s','nodeName':'barn','nodeUID':'%s',"
           "'stubPKCS10Request':'%s'}}",
           admin_uid(&f, "pods", "web"), admin_uid(&f, "serviceaccounts", "default"),
           admin_uid(&f, "nodes", "barn"), buf_str(&stub)));
    kubelet_asks(&f, 403, "not allowed to modify", API_PATCH, "podcertificaterequests", "default", "r",
                 jq("{'metadata':{'labels':{'a':'b'}}}"));
    kubelet_asks(&f, 403, "not allowed to modify", API_DELETE, "podcertificaterequests", "default", "r",
                 NULL);
    api_fixture_close(&f);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_one_name_by_selector),
    cmocka_unit_test(test_forbidden_texts),
    cmocka_unit_test(test_role_binding_grants),
    cmocka_unit_test(test_no_escalation),
    cmocka_unit_test(test_finalizers_grant_nothing),
    cmocka_unit_test(test_secrets_are_sealed),
    cmocka_unit_test(test_access_reviews),
    cmocka_unit_test(test_reviews_have_bounds),
    cmocka_unit_test(test_tokens),
    cmocka_unit_test(test_audiences),
    cmocka_unit_test(test_a_token_file_must_be_utf8),
    cmocka_unit_test(test_a_kubelet_reads_what_its_pods_need_and_what_is_bound_to_its_user),
    cmocka_unit_test(test_a_kubelet_takes_no_pod_cidr_and_its_mirror_pods_reference_nothing),
    cmocka_unit_test(test_a_kubelet_cannot_change_its_request_for_a_pod_certificate),
};

UNIT_MAIN(tests)
