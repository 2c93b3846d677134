/* The facts with which each test begins: it is 12:00, and a shop has worked since 10:00. */
#ifndef KATENA_TEST_SHOP_H
#define KATENA_TEST_SHOP_H

#include "json_text.h"

#include "diagnosis/core/graph.h"

#define AT(clock) "'2026-01-01T" clock "Z'"
#define US(clock) kube_time("2026-01-01T" clock "Z")
#define READY(status, clock) \
    "'conditions':[{'type':'Ready','status':'" status "','lastTransitionTime':" AT(clock) "}]"
#define CONTAINER(more) "'containers':[{'name':'app'," more "}]"
#define TEMPLATE(spec) "{'spec':{'template':{'spec':{" spec "}}}}"
#define USES_MODE \
    CONTAINER("'env':[{'name':'M','valueFrom':{'configMapKeyRef':{'name':'settings','key':'mode'}}}]")
#define OWNER(kind) \
    "'ownerReferences':[{'kind':'" kind "','name':'web','uid':'" kind "/web','controller':true}]"
#define DENY_ALL "{'spec':{'podSelector':{},'policyTypes':['Ingress']}}"

static struct diagnosis_facts facts;
static json_t *result;

static const char *namespace_of(const char *kind)
{
    return !strcmp(kind, "Node") || !strcmp(kind, "PersistentVolume") || !strcmp(kind, "Namespace") ? ""
                                                                                                    : "shop";
}

/* A kind is built in unless a test has defined it before. */
static json_t *list_of(const char *kind)
{
    if (!json_at(facts.kinds, kind))
        json_object_set_new(facts.kinds, kind, json_pack("{sb}", "namespaced", *namespace_of(kind)));
    return json_object_ensure(json_object_ensure(facts.objects, kind), namespace_of(kind));
}

/* Merges into an object, which is created if need be; NULL deletes it. */
static void put(const char *kind, const char *name, const char *patch)
{
    json_auto_t *object = json_deep_copy(json_at(list_of(kind), name))
                              ?: jq("{'kind':'%s','metadata':{'name':'%s','namespace':'%s','uid':'%s/"
                                    "%s','creationTimestamp':" AT("10:00:00") "}}",
                                    kind, name, namespace_of(kind), kind, name);
    json_auto_t *more = jq("%s", patch ?: "{}");
    json_object_update_recursive(object, more);
    json_object_set(list_of(kind), name, object);
    if (!patch)
        json_object_del(list_of(kind), name);
}

static void change(const char *user, int64_t time_us, const char *kind, const char *name, const char *patch)
{
    json_t *before = json_incref(json_at(list_of(kind), name));
    put(kind, name, patch);
    json_array_insert_new(facts.changes, 0,
                          json_pack("{ss sI ss ss so* sO*}", "id", "0123456789abcdef", "time",
                                    (json_int_t)time_us, "user", user, "summary", "values", "before", before,
                                    "after", json_at(list_of(kind), name)));
}

static void observe(const char *uid, json_t *observed)
{
    json_object_set_new(facts.pods, uid, observed);
}

static int set_up(void **state)
{
    (void)state;
    facts = (struct diagnosis_facts){
        US("12:00:00"), json_object(),   json_array(), json_object(), json_object(), json_object(), 0,
        json_object(),  "cluster.local", json_array()};
    put("Node", "barn", "{'status':{" READY("True", "10:00:00") "}}");
    put("ConfigMap", "settings", "{'data':{'mode':'good'}}");
    put("Deployment", "web",
        "{'spec':{'replicas':1,'template':{'metadata':{'labels':{'app':'web'}},'spec':{" USES_MODE "}}}}");
    put("ReplicaSet", "web", "{'metadata':{" OWNER("Deployment") "}}");
    put("Pod", "web",
        "{'metadata':{'labels':{'app':'web'}," OWNER("ReplicaSet") "},'spec':{'nodeName':'barn'," USES_MODE
                                                                   "},'status':{'phase':'Running'," READY(
                                                                       "True", "10:00:01") "}}");
    put("Service", "web",
        "{'spec':{'selector':{'app':'web'},'ports':[{'port':80,'targetPort':8080,'protocol':'TCP'}]}}");
    put("Ingress", "web", "{'spec':{'defaultBackend':{'service':{'name':'web','port':{'number':80}}}}}");
    observe("Pod/web", jq("{'listening':{'8080':true,'6060':false}}"));
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    json_decrefp(&result);
    json_decref(facts.objects);
    json_decref(facts.changes);
    json_decref(facts.creations);
    json_decref(facts.kinds);
    json_decref(facts.pods);
    json_decref(facts.nodes);
    json_decref(facts.trash);
    return 0;
}

/* "REASON KIND-OF-THE-CAUSE [USER]" for each finding about the object "web" of a kind; NULL: about all. */
static const char *found(const char *kind)
{
    buf_auto struct buf text = BUF_INIT;
    json_decref(result);
    result = kind ? diagnosis_of_object(&facts, json_at(list_of(kind), "web"))
                  : diagnosis_of_namespace(&facts, "");
    json_each (finding, json_at(result, "findings"))
        buf_printf(&text, "%s%s %s%s%s", text.len ? ", " : "", json_str(finding, "reason"),
                   json_str(finding, "cause", "object", "kind"), json_at(finding, "change") ? " " : "",
                   json_str_or_empty(finding, "change", "user"));
    json_set_str(result, "text", buf_str(&text));
    return json_str(result, "text");
}
#define expect(text) assert_string_equal(found(NULL), text)
#define first(...) json_str_or_empty(json_array_get(json_at(result, "findings"), 0), __VA_ARGS__)

static void replace_pod(void)
{
    put("Pod", "web",
        "{'metadata':{'creationTimestamp':" AT("11:59:00") "},'status':{" READY("False", "11:59:00") "}}");
}

static void crash(void)
{
    put("Pod", "web",
        "{'status':{" READY("False", "11:59:05") ",'containerStatuses':[{'name':'app','restartCount':3,"
                                                 "'lastState':{'terminated':{'exitCode':1,'finishedAt':" AT(
                                                     "11:59:05") "}}}]}}");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

#endif
