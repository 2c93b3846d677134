/* Custom resources as their clients see them. No controller runs here. */
#include "api_fixture.h"
#include "crates.h"
#include "http_fixture.h"
#include "https_server.h"

#include "base/mem.h"
#include "base/url.h"
#include "codec/base64.h"
#include "lock/lock.h"
#include "object/custom/jsonpath.h"
#include "object/kind_set_internal.h"
#include "validator/program.h"
#include "validator/upgrade.h"

#include <semaphore.h>

#define DEFINITIONS "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
#define DEFINITION DEFINITIONS "/crates.test.katena.io"
#define V1 "/apis/test.katena.io/v1/namespaces/default/crates"
#define V2 "/apis/test.katena.io/v2/namespaces/default/crates"
#define MERGE "Content-Type: application/merge-patch+json\r\n"
#define OPERATIONS "Content-Type: application/json-patch+json\r\n"
#define APPLY "Content-Type: application/apply-patch+yaml\r\n"
#define PROPERTIES                                                                                 \
    "'spec':{'type':'object','properties':{'size':{'type':'integer'},'color':{'type':'string'}}}," \
    "'status':{'type':'object','default':{'ready':0},'properties':{'ready':{'type':'integer'}}}"
#define MORE                                                                                              \
    "'subresources':{'status':{},'scale':{'specReplicasPath':'.spec.size','statusReplicasPath':'.status." \
    "ready'}},"                                                                                           \
    "'selectableFields':[{'jsonPath':'.spec.color'}],"                                                    \
    "'additionalPrinterColumns':[{'name':'Size','type':'integer','jsonPath':'.spec.size'}]"
#define SPEC_OF_V1 "/spec/versions/0/schema/openAPIV3Schema/properties/spec/properties"

static struct http_fixture f;
static json_t *last; /* answer */

/* body may be NULL, and goes over. */
static void ask(int status, const char *method, const char *path, const char *headers, json_t *body)
{
    mem_auto char *text = json_dumps(body, 0);
    json_decref(body);
    json_decref(last);
    last = NULL;
    last = http_json(&f, status, method, path, headers, text);
}

static void get(int status, const char *path)
{
    ask(status, "GET", path, NULL, NULL);
}

/* Of the last answer, by a JSONPath; text NULL: nothing is there. */
static void expect(const char *path, const char *text)
{
    const json_t *value = jsonpath_first(last, path);
    json_auto_t *wanted = text ? jq("%s", text) : NULL;
    if (value != wanted && !json_equal(value, wanted))
        fail_msg("%s is not %s in %.2000s", path, text ? text : "missing", json_dumps(last, 0));
}

static void redefine(int status, const char *path, const char *value)
{
    ask(status, "PATCH", DEFINITION, OPERATIONS, jq("[{'op':'add','path':'%s','value':%s}]", path, value));
}

static void send_get(struct http_client *c, const char *path)
{
    mem_auto char *request = mem_printf("GET %s HTTP/1.1\r\nHost: localhost\r\n\r\n", path);
    http_connect(c, &f, f.admin);
    assert_true(http_send_text(c, request));
}

static void watch_begin(struct http_client *c, const char *path)
{
    send_get(c, path);
    assert_true(http_receive_head(c));
}

/* The next event becomes the last answer. */
static void watch_next(struct http_client *c, const char *type)
{
    while (!strchr(buf_str(&c->body), '\n'))
        assert_true(http_chunk(c, &c->body));
    size_t len = strcspn(c->body.data, "\n") + 1;
    json_decref(last);
    last = json_loadb(c->body.data, len, 0, NULL);
    buf_consume(&c->body, len);
    expect(".type", type);
}

static int setup(void **state)
{
    (void)state;
    http_fixture_open(&f);
    ask(201, "POST", DEFINITIONS, NULL, crates_definition(PROPERTIES, MORE));
    ask(201, "POST", V1, NULL,
        jq("{'metadata':{'name':'a'},'spec':{'size':3,'odd':1},'status':{'ready':7}}"));
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    json_decref(last);
    last = NULL;
    http_fixture_close(&f);
    return 0;
}

static void test_requests(void **state)
{
    (void)state;
    expect(".spec", "{'size':3}");
    expect(".status", "{'ready':0}");
    ask(200, "PATCH", V2 "/a/status", MERGE,
        jq("{'metadata':{'labels':{'x':'y'}},'spec':{'size':9},'status':{'ready':2}}"));
    expect(".apiVersion", "'test.katena.io/v2'");
    expect(".metadata.labels", NULL);
    expect(".metadata.generation", "1");
    ask(422, "PATCH", V1 "/a/status", MERGE, jq("{'status':{'ready':'yes'}}"));
    ask(200, "PATCH", V2 "/a/scale", MERGE, jq("{'spec':{'replicas':4}}"));
    expect(".status.replicas", "2");
    ask(200, "GET", V1, "Accept: application/json;as=Table;v=v1;g=meta.k8s.io\r\n", NULL);
    expect(".rows[0].cells", "['a',4]");
    expect(".rows[0].object.metadata.generation", "2");
    ask(415, "PATCH", V1 "/a", "Content-Type: application/strategic-merge-patch+json\r\n", jq("{}"));
    ask(422, "PUT", V1 "/a", NULL, jq("{'metadata':{'name':'a'}}"));
    ask(400, "POST", V1 "?fieldValidation=Strict", NULL, jq("{'metadata':{'name':'b'},'odd':1}"));
    ask(500, "PATCH", V1 "/a?fieldManager=m", APPLY,
        jq("{'apiVersion':'test.katena.io/v1','kind':'Crate','odd':1}"));
    assert_non_null(strstr(json_str(last, "message"), ".odd: field not declared in schema"));
    ask(200, "DELETE", DEFINITION, NULL, NULL);
    ask(403, "POST", V1, NULL, jq("{'metadata':{'name':'b'}}"));
}

static void test_replicas_have_one_owner_in_all_versions(void **state)
{
    (void)state;
    redefine(200, "/spec/versions/1/schema/openAPIV3Schema/properties/spec/properties/count",
             "{'type':'integer'}");
    redefine(200, "/spec/versions/1/subresources/scale/specReplicasPath", "'.spec.count'");
    ask(201, "PATCH", V1 "/b?fieldManager=app", APPLY,
        jq("{'apiVersion':'test.katena.io/"
           "v1','kind':'Crate','metadata':{'name':'b'},'spec':{'size':1,'color':'red'}}"));
    ask(200, "PATCH", V2 "/b/scale?fieldManager=hpa", MERGE, jq("{'spec':{'replicas':4}}"));
    get(200, V2 "/b");
    expect(".metadata.managedFields[0].fieldsV1", "{'f:spec':{'f:color':{}}}");
    expect(".metadata.managedFields[1]",
           "{'manager':'hpa','operation':'Update','apiVersion':'test.katena.io/v2','subresource':'scale',"
           "'fieldsType':'FieldsV1','fieldsV1':{'f:spec':{'f:count':{}}}}");
}

static void test_stored_objects_follow_the_schema(void **state)
{
    (void)state;
    struct http_client watch;
    watch_begin(&watch, V1 "?watch=1");
    watch_next(&watch, "'ADDED'");
    redefine(200, SPEC_OF_V1, "{'color':{'type':'string','default':'red'}}");
    assert_false(http_chunk(&watch, &watch.body));
    http_disconnect(&watch);
    get(200, V1 "/a");
    expect(".spec", "{'color':'red'}");
    get(200, V2 "?fieldSelector=spec.color=red");
    expect(".items[0].spec", "{'color':'red'}");
    get(400, V2 "?fieldSelector=spec.size=3");
    watch_begin(&watch, V2 "?watch=1&fieldSelector=spec.color=red");
    watch_next(&watch, "'ADDED'");
    ask(200, "PATCH", V1 "/a", MERGE, jq("{'spec':{'color':'blue'}}"));
    ask(200, "PATCH", V1 "/a", MERGE, jq("{'spec':{'color':'green'}}"));
    ask(200, "PATCH", V1 "/a", MERGE, jq("{'spec':{'color':null}}"));
    watch_next(&watch, "'DELETED'");
    expect(".object.spec.color", "'red'");
    watch_next(&watch, "'ADDED'");
    http_disconnect(&watch);
}

static void test_migration_to_another_storage_version(void **state)
{
    (void)state;
    json_auto_t *first = json_incref(json_at(last, "metadata", "resourceVersion"));
    ask(200, "PATCH", V2 "/a", MERGE, jq("{}"));
    assert_true(json_equal(first, json_at(last, "metadata", "resourceVersion")));
    ask(200, "PATCH", DEFINITION, OPERATIONS,
        jq("[{'op':'add','path':'/spec/versions/0/storage','value':false},{'op':'add','path':'/spec/versions/"
           "1/storage','value':true}]"));
    expect(".status.storedVersions", "['v1','v2']");
    ask(200, "PATCH", V2 "/a", MERGE, jq("{}"));
    assert_false(json_equal(first, json_at(last, "metadata", "resourceVersion")));
    ask(422, "PATCH", DEFINITION, OPERATIONS, jq("[{'op':'remove','path':'/spec/versions/0'}]"));
    ask(200, "PATCH", DEFINITION "/status", MERGE, jq("{'status':{'storedVersions':['v2']}}"));
    ask(200, "PATCH", DEFINITION "/status", MERGE, jq("{'status':{'storedVersions':[]}}"));
    expect(".status.storedVersions", "['v2']");
    ask(200, "PATCH", DEFINITION, OPERATIONS, jq("[{'op':'remove','path':'/spec/versions/0'}]"));
    get(404, V1 "/a");
    get(200, V2 "/a");
    redefine(422, "/spec/scope", "'Cluster'");
}

static void test_only_served_versions_are_published(void **state)
{
    (void)state;
    redefine(200, "/spec/versions/0/served", "false");
    get(404, V1);
    ask(201, "POST", V2, NULL, jq("{'metadata':{'name':'b'}}"));
    get(200, "/apis/test.katena.io");
    expect(".versions", "[{'groupVersion':'test.katena.io/v2','version':'v2'}]");
    get(200, "/openapi/v2");
    expect(".definitions['io.katena.test.v1.Crate']", NULL);
    expect(".definitions['io.katena.test.v2.Crate'].properties.spec.properties.size", "{'type':'integer'}");
    expect(".definitions['io.katena.test.v2.CrateList'].properties.items.items.$ref",
           "'#/definitions/io.katena.test.v2.Crate'");
}

/* ---- a webhook, for which the colors of v2 are those of v1 with a capital letter ---- */

/* A set has all definitions of its time, and the OpenAPI documents that were made of them. */
static void test_a_watch_keeps_no_set_of_kinds(void **state)
{
    (void)state;
    kind_set_auto const struct kind_set *kinds = kinds_now(f.server->kinds);
    get(200, V1);
    struct api_request request = {
        .user = {.name = "admin", .uid = "", .groups = api_masters, .group_count = 2},
        .verb = API_WATCH,
        .kinds = kinds,
        .kind = kind_set_by_resource(kinds, "test.katena.io", "v1", "crates"),
        .subresource = "",
        .namespace = "default",
        .resource_version = json_str(last, "metadata", "resourceVersion"),
        .name = ""};
    struct api_response *response = api_run(f.server, &request);
    assert_int_equal(response->status, 200);
    redefine(200, SPEC_OF_V1 "/weight", "{'type':'integer'}");
    for (int i = 0; i < 60000 && atomic_load(&kinds->references) > 1; i++)
        usleep(1000);
    assert_int_equal(atomic_load(&kinds->references), 1);
    api_response_free(response);
}

static sem_t set_ended;

static void *note_set(const struct kind_set *set)
{
    (void)set;
    return &set_ended;
}

static void post_ended(void *ended)
{
    sem_post(ended);
}

static void test_a_watch_over_http_keeps_no_set_of_kinds(void **state)
{
    (void)state;
    static const struct kind_set_product witness = {note_set, post_ended};
    struct http_client custom, built_in;
    sem_init(&set_ended, 0, 0);
    const struct kind_set *kinds = kinds_now(f.server->kinds);
    kind_set_product(kinds, &witness);
    kind_set_release(kinds);
    watch_begin(&custom, V2 "?watch=1");
    watch_begin(&built_in, DEFINITIONS "?watch=1");
    watch_next(&custom, "'ADDED'");
    watch_next(&built_in, "'ADDED'");
    ask(201, "POST", DEFINITIONS, NULL,
        jq("{'metadata':{'name':'jars.test.katena.io'},'spec':{'group':'test.katena.io','scope':'Cluster',"
           "'names':{'plural':'jars','kind':'Jar'},'versions':[{'name':'v1','served':true,'storage':true,"
           "'schema':{'openAPIV3Schema':{'type':'object'}}}]}}"));
    get(200, "/apis/test.katena.io/v1/jars");
    assert_int_equal(sem_timedwait(&set_ended, &(struct timespec){.tv_sec = time(NULL) + 20}), 0);
    ask(200, "DELETE", V1 "/a", NULL, NULL);
    watch_next(&custom, "'DELETED'");
    expect(".object.apiVersion", "'test.katena.io/v2'");
    watch_next(&built_in, "'ADDED'");
    http_disconnect(&custom);
    http_disconnect(&built_in);
}

static struct https_server converter;
static sem_t held, released;

static void convert_crate(json_t *crate, const char *api_version)
{
    mem_auto char *color = mem_strdup(json_str(crate, "spec", "color"));
    json_set_str(crate, "apiVersion", api_version);
    json_set_int(json_at(crate, "metadata"), "generation", 99); /* which is not its to change */
    json_t *spec = json_at(crate, "spec");
    const char *from = strstr(api_version, "/v2") ? "width" : "breadth";
    if (!json_object_set(spec, *from == 'w' ? "breadth" : "width", json_at(spec, from)))
        json_object_del(spec, from);
    if (!color)
        return;
    if (!strcmp(color, "renamed"))
        json_set_str(json_at(crate, "metadata"), "name", "other");
    if (!strcmp(color, "slow")) {
        sem_post(&held);
        sem_wait(&released);
    }
    color[0] ^= 'a' ^ 'A';
    json_set_str(json_at(crate, "spec"), "color", color);
}

/* As a webhook of admission: what is Red becomes Pink. */
static json_t *admit(const json_t *request)
{
    static const char patch[] = "[{\"op\":\"test\",\"path\":\"/spec/color\",\"value\":\"Red\"},"
                                "{\"op\":\"add\",\"path\":\"/spec/color\",\"value\":\"Pink\"}]";
    buf_auto struct buf text = BUF_INIT;
    base64_encode(&text, patch, strlen(patch));
    return json_pack("{s:s,s:b,s:s,s:s}", "uid", json_str(request, "uid"), "allowed", true, "patchType",
                     "JSONPatch", "patch", buf_str(&text));
}

static int convert(struct MHD_Connection *connection, const char *path, const struct buf *body,
                   struct buf *out)
{
    (void)connection, (void)path;
    json_auto_t *review = json_loadb(body->data, body->len, 0, NULL);
    json_t *request = json_object_get(review, "request"), *objects = json_object_get(request, "objects");
    if (!strcmp(json_str_or_empty(json_array_get(objects, 0), "spec", "color"), "none")) {
        buf_puts(out, "out of paint\n");
        return 503;
    }
    for (size_t i = 0; i < json_array_size(objects); i++)
        convert_crate(json_array_get(objects, i), json_str(request, "desiredAPIVersion"));
    json_object_set_new(review, "response",
                        !objects ? admit(request)
                                 : json_pack("{s:s,s:O,s:{s:s}}", "uid", json_str(request, "uid"),
                                             "convertedObjects", objects, "result", "status", "Success"));
    json_dump_buf(out, review);
    return 200;
}

static void converter_start(void)
{
    buf_auto struct buf ca = BUF_INIT;
    converter.answer = convert;
    https_server_start(&converter, f.pki);
    base64_encode(&ca, pki_ca_cert(f.pki), strlen(pki_ca_cert(f.pki)));
    mem_auto char *conversion =
        mem_printf("{'strategy':'Webhook','webhook':{'conversionReviewVersions':['v1'],"
                   "'clientConfig':{'url':'https://127.0.0.1:%d/','caBundle':'%s'}}}",
                   converter.port, buf_str(&ca));
    redefine(200, "/spec/conversion", conversion);
}

static void lock_crate(void)
{
    const struct lock_authorization authorization = {.action = LOCK_CREATE,
                                                     .policy = {.threshold = 1, .key_count = 1}};
    buf_auto struct buf bytes = BUF_INIT, text = BUF_INIT, path = BUF_INIT;
    struct tx *tx = upgrade_tx(PROGRAM_LEVEL_LOCKS, 0, NULL);
    struct err err;
    assert_int_equal(ledger_encode(f.ledger, tx, &err) ?: ledger_submit_wait(f.ledger, tx, NULL, &err), 0);
    lock_authorization_encode(&bytes, &authorization);
    base64_encode(&text, bytes.data, bytes.len);
    buf_puts(&path, V1 "/a?lock=");
    url_put_encoded(&path, text.data);
    ask(200, "PATCH", path.data, MERGE, jq("{'spec':{'color':'red'}}"));
}

static void test_a_webhook_does_not_convert_what_is_locked(void **state)
{
    (void)state;
    converter_start();
    lock_crate();
    ask(200, "PATCH", DEFINITION, OPERATIONS,
        jq("[{'op':'add','path':'/spec/versions/0/storage','value':false},"
           "{'op':'add','path':'/spec/versions/1/storage','value':true}]"));
    ask(403, "PATCH", V2 "/a", MERGE, jq("{}"));
    ask(403, "PATCH", V2 "/a/scale", MERGE, jq("{'spec':{'replicas':9}}"));
    ask(200, "PATCH", V2 "/a/status", MERGE, jq("{'status':{'ready':2}}"));
    expect(".spec.color", "'Red'");
    json_auto_t *version = json_incref(json_at(last, "metadata", "resourceVersion"));
    ask(200, "PATCH", V2 "/a/status", MERGE, jq("{'status':{'ready':2}}"));
    assert_true(json_equal(version, json_at(last, "metadata", "resourceVersion")));
    get(200, V2 "/a?lock=show");
    expect(".object.spec.color", "'red'");
    expect(".object.status.ready", "2");
    https_server_stop(&converter);
}

static void test_a_webhook_converts(void **state)
{
    (void)state;
    struct http_client watch;
    converter_start();
    watch_begin(&watch, V2 "?watch=1&fieldSelector=spec.color=Red");
    ask(201, "POST", V2, NULL, jq("{'metadata':{'generateName':'b'},'spec':{'color':'Red'}}"));
    expect(".spec.color", "'Red'");
    expect(".metadata.generation", "1");
    ask(200, "PATCH", V2 "/a?fieldManager=m", APPLY,
        jq("{'apiVersion':'test.katena.io/"
           "v2','kind':'Crate','metadata':{'name':'a'},'spec':{'color':'Blue'}}"));
    get(200, V1 "/a");
    expect(".spec", "{'size':3,'color':'blue'}");
    get(200, V2 "/a");
    expect(".spec", "{'size':3,'color':'Blue'}");
    get(200, V2 "?fieldSelector=spec.color=Red");
    expect(".items[0].spec.color", "'Red'");
    ask(200, "DELETE", V2 "?fieldSelector=spec.color=Red", NULL, NULL);
    get(200, V2);
    expect(".items[-1].spec.color", "'Blue'");
    watch_next(&watch, "'ADDED'");
    watch_next(&watch, "'DELETED'");

    ask(200, "PATCH", V1 "/a", MERGE, jq("{'spec':{'color':'renamed'}}"));
    watch_next(&watch, "'ERROR'");
    http_disconnect(&watch);
    get(500, V2);
    assert_non_null(strstr(json_str(last, "message"), "must have the same name: a != other"));
    ask(500, "POST", V2, NULL, jq("{'metadata':{'name':'c'},'spec':{'color':'none'}}"));
    assert_non_null(strstr(json_str(last, "message"), "status 503: out of paint"));
    https_server_stop(&converter);
    get(500, V2 "/a");
    ask(500, "POST", V2, NULL, jq("{'metadata':{'name':'c'}}"));
    get(200, V1);
    expect(".items[-1].metadata.name", "'a'");
}

static void test_a_read_has_the_defaults_of_the_stored_version(void **state)
{
    (void)state;
    redefine(200, "/spec/versions/1/schema/openAPIV3Schema/properties/spec/properties",
             "{'size':{'type':'integer','default':5},'lid':{'type':'boolean','default':true}}");
    for (int webhook = 0; webhook < 2; webhook++) {
        if (webhook)
            converter_start();
        get(200, V2 "/a");
        expect(".spec", "{'size':3}");
        ask(200, "PUT", V2 "/a", NULL, json_incref(last));
        expect(".metadata.generation", "1");
        ask(201, "POST", V2, NULL, jq("{'metadata':{'generateName':'b'},'spec':{}}"));
        expect(".spec", "{'size':5}");
    }
    https_server_stop(&converter);
}

static void test_admission_gets_the_version_that_it_asks_for(void **state)
{
    (void)state;
    converter_start();
    mem_auto char *config = json_dumps(json_at(last, "spec", "conversion", "webhook", "clientConfig"), 0);
    ask(201, "POST", "/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations", NULL,
        jq("{'metadata':{'name':'m'},'webhooks':[{'name':'m.test.katena.io','clientConfig':%s,"
           "'sideEffects':'None','admissionReviewVersions':['v1'],'rules':[{'operations':['*'],"
           "'apiGroups':['test.katena.io'],'apiVersions':['v2'],'resources':['crates']}]}]}",
           config));
    ask(200, "PATCH", V1 "/a", MERGE, jq("{'spec':{'color':'red'}}"));
    expect(".spec.color", "'pink'");
    https_server_stop(&converter);
}

static void test_a_slow_webhook_holds_up_nobody_else(void **state)
{
    (void)state;
    static const char *const paths[] = {V2 "/a", V2, V2 "?watch=1"};
    struct http_client waiting[12];
    size_t count = sizeof(waiting) / sizeof(*waiting);
    sem_init(&held, 0, 0);
    sem_init(&released, 0, 0);
    converter_start();
    ask(200, "PATCH", V1 "/a", MERGE, jq("{'spec':{'color':'slow'}}"));
    for (size_t i = 0; i < count; i++) {
        send_get(&waiting[i], paths[i % 3]);
        sem_wait(&held);
    }
    get(504, V2 "/a?timeout=100ms");
    get(504, V2 "?timeout=100ms");
    ask(200, "DELETE", V1 "/a", NULL, NULL);
    for (size_t i = 1; i < count; i++)
        http_disconnect(&waiting[i]);
    for (size_t i = 0; i < count + 2; i++)
        sem_post(&released);
    assert_true(http_receive(&waiting[0]));
    assert_non_null(strstr(buf_str(&waiting[0].body), "Slow"));
    http_disconnect(&waiting[0]);
    https_server_stop(&converter);
}

static void apply_as(int status, const char *manager, int version, const char *spec)
{
    mem_auto char *path = mem_printf("%s/a?fieldManager=%s", version == 1 ? V1 : V2, manager);
    ask(status, "PATCH", path, APPLY,
        jq("{'apiVersion':'test.katena.io/"
           "v%d','kind':'Crate','metadata':{'name':'a','labels':{'a':'b'}},'spec':{%s}}",
           version, spec));
}

static void test_owners_follow_a_field_into_another_version(void **state)
{
    (void)state;
    redefine(200, SPEC_OF_V1 "/width", "{'type':'integer'}");
    redefine(200, "/spec/versions/1/schema/openAPIV3Schema/properties/spec/properties/breadth",
             "{'type':'integer'}");
    converter_start();
    apply_as(200, "old", 1, "'width':1");
    apply_as(409, "new", 2, "'breadth':2");
    expect(".details.causes[0].field", "'.spec.width'");
    apply_as(200, "new", 2, "'breadth':1");
    apply_as(200, "new", 2, "");
    expect(".spec", "{'size':3,'breadth':1}");
    apply_as(200, "old", 2, "");
    expect(".spec", "{'size':3}");
    expect(".metadata.labels", "{'a':'b'}");
    apply_as(200, "old", 1, "'width':1");
    ask(200, "PATCH", V2 "/a", MERGE, jq("{'spec':{'breadth':5}}"));
    apply_as(409, "other", 1, "'width':1");
    expect(".details.causes[0].field", "'.spec.breadth'");
    expect(".details.causes[1]", NULL);
    https_server_stop(&converter);
    ask(200, "PATCH", V1 "/a", MERGE, jq("{'spec':{'width':6}}"));
}

static void test_owners_follow_what_becomes_atomic(void **state)
{
    (void)state;
    redefine(200, "/spec/versions/0/schema/openAPIV3Schema/properties/spec/x-kubernetes-map-type",
             "'atomic'");
    apply_as(409, "other", 1, "'color':'red'");
    expect(".details.causes[0].field", "'.spec'");
}

static void test_a_definition_comes_back_with_its_scope(void **state)
{
    (void)state;
    ask(200, "DELETE", DEFINITION, NULL, NULL);
    redefine(200, "/metadata/finalizers", "[]");
    json_t *other = crates_definition(PROPERTIES, "");
    json_set_str(json_at(other, "spec"), "scope", "Cluster");
    ask(422, "POST", DEFINITIONS, NULL, other);
    expect(".details.causes[0].field", "'spec.scope'");
    ask(201, "POST", DEFINITIONS, NULL, crates_definition(PROPERTIES, ""));
    get(200, V1 "/a");
}

#define ADMISSION "admissionregistration.k8s.io"

static void test_names_of_built_in_kinds_bring_no_exemption(void **state)
{
    (void)state;
    json_t *definition = crates_definition("", "");
    json_object_set_new(
        definition, "metadata",
        jq("{'name':'events." ADMISSION "','annotations':{'" CRD_APPROVAL "':'unapproved'}}"));
    json_set_str(json_at(definition, "spec"), "group", ADMISSION);
    json_set_str(json_at(definition, "spec", "names"), "plural", "events");
    ask(201, "POST", DEFINITIONS, NULL, definition);
    const char *none = "{'count/events." ADMISSION "':'0'}",
               *path = "/apis/" ADMISSION "/v1/namespaces/default/events";
    ask(201, "POST", "/api/v1/namespaces/default/resourcequotas", NULL,
        jq("{'metadata':{'name':'q'},'spec':{'hard':%s}}", none));
    ask(200, "PATCH", "/api/v1/namespaces/default/resourcequotas/q/status", MERGE,
        jq("{'status':{'hard':%s,'used':%s}}", none, none));
    ask(403, "POST", path, NULL, jq("{'metadata':{'name':'e'}}"));
    ask(201, "POST", "/apis/" ADMISSION "/v1/validatingwebhookconfigurations", NULL,
        jq("{'metadata':{'name':'v'},'webhooks':[{'name':'v.test.katena.io','sideEffects':'None',"
           "'clientConfig':{'service':{'namespace':'default','name':'none'}},'admissionReviewVersions':['v1']"
           ","
           "'rules':[{'operations':['*'],'apiGroups':['" ADMISSION
           "'],'apiVersions':['*'],'resources':['*']}]}]}"));
    ask(500, "POST", path, NULL, jq("{'metadata':{'name':'e'}}"));
}

#define CRATES_TEST(test) cmocka_unit_test_setup_teardown(test, setup, teardown)

static const struct CMUnitTest tests[] = {
    CRATES_TEST(test_requests),
    CRATES_TEST(test_owners_follow_a_field_into_another_version),
    CRATES_TEST(test_replicas_have_one_owner_in_all_versions),
    CRATES_TEST(test_owners_follow_what_becomes_atomic),
    CRATES_TEST(test_a_definition_comes_back_with_its_scope),
    CRATES_TEST(test_names_of_built_in_kinds_bring_no_exemption),
    CRATES_TEST(test_stored_objects_follow_the_schema),
    CRATES_TEST(test_migration_to_another_storage_version),
    CRATES_TEST(test_only_served_versions_are_published),
    CRATES_TEST(test_a_watch_keeps_no_set_of_kinds),
    CRATES_TEST(test_a_watch_over_http_keeps_no_set_of_kinds),
    CRATES_TEST(test_a_webhook_converts),
    CRATES_TEST(test_a_webhook_does_not_convert_what_is_locked),
    CRATES_TEST(test_a_read_has_the_defaults_of_the_stored_version),
    CRATES_TEST(test_admission_gets_the_version_that_it_asks_for),
    CRATES_TEST(test_a_slow_webhook_holds_up_nobody_else),
};

UNIT_MAIN(tests)
