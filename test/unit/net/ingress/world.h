/* A world of objects and its plan, for the tests of the planner. */
#ifndef KATENA_TEST_INGRESS_WORLD_H
#define KATENA_TEST_INGRESS_WORLD_H

#include "json_text.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "ingress/haproxy_config.h"
#include "ingress/mirror.h"

#define WEB "{'service':{'name':'web','port':{'number':80}}}"
#define SAFE "{'service':{'name':'web','port':{'name':'https'}}}"
#define RULE(path, backend)                  \
    "'rules':[{'host':'h','http':{'paths':[" \
    "{'path':'" path "','pathType':'Prefix','backend':" backend "}]}}]"

static struct ingress_world world;
static struct ingress_plan plan;

static inline void put(enum ingress_kind kind, json_t *object)
{
    char key[KUBE_KEY_MAX];
    kube_key(key, object);
    json_object_set_new(world.objects[kind], key, object);
    ingress_plan_free(&plan);
    ingress_plan_make(&plan, &world);
}

static inline void put_in(const char *namespace, const char *name, int year, const char *annotations,
                          const char *spec)
{
    put(INGRESS_INGRESSES, jq("{'metadata':{'namespace':'%s','name':'%s','creationTimestamp':'%d','"
                              "annotations':{%s}},'spec':{%s}}",
                              namespace, name, year, annotations, spec));
}

static inline void put_ingress(const char *name, int year, const char *annotations, const char *spec)
{
    put_in("n", name, year, annotations, spec);
}

static inline void assert_json(const json_t *got, const char *wanted)
{
    json_auto_t *value = jq("%s", wanted);
    mem_auto char *a = json_dumps(got, JSON_SORT_KEYS), *b = json_dumps(value, JSON_SORT_KEYS);
    assert_string_equal(a ?: "", b);
}

static inline const char *backend_of(const char *route)
{
    return json_str_or_empty(plan.routes, route, "backend");
}

static inline void assert_certificates(const char *wanted)
{
    json_auto_t *files = haproxy_config_files(&(struct haproxy_setup){.plan = &plan}, "admin");
    assert_string_equal(strchr(json_str(files, "certificates.list"), '\n') + 1, wanted);
}

static inline size_t count_faults(const char *ingress, const char *reason)
{
    size_t count = 0, i;
    const json_t *fault;
    json_array_foreach(plan.faults, i, fault) count +=
        !strcmp(json_str(fault, "ingress"), ingress) && !strcmp(json_str(fault, "reason"), reason);
    return count;
}

/* Here a Secret is what is read from it. */
static inline const json_t *as_read(void *arg, const json_t *secret)
{
    (void)arg;
    return secret;
}

static inline void put_secret(const char *namespace, const char *name, int bytes, const char *names)
{
    json_t *secret = jq("{'metadata':{'namespace':'%s','name':'%s'},'names':[%s]}", namespace, name, names);
    json_object_set_new(secret, "pem", json_sprintf("%0*d", bytes, 0));
    put(INGRESS_SECRETS, secret);
}

static inline const char *first_fault(const char *member)
{
    return json_str_or_empty(json_array_get(plan.faults, 0), member);
}

static inline int begin(void **state)
{
    (void)state;
    world = (struct ingress_world){.certificate = as_read, .users = as_read, .client_ca = as_read};
    for (int kind = 0; kind < INGRESS_KINDS; kind++)
        world.objects[kind] = json_object();
    put(INGRESS_SERVICES,
        jq("{'metadata':{'namespace':'n','name':'web'},'spec':{'ipFamilies':['IPv6','IPv4'],"
           "'ports':[{'name':'http','port':80},{'name':'https','port':8443}]}}"));
    return 0;
}

static inline int end(void **state)
{
    (void)state;
    ingress_plan_free(&plan);
    plan = (struct ingress_plan){.routes = NULL};
    ingress_world_free(&world);
    return 0;
}

#define CASE(test) cmocka_unit_test_setup_teardown(test, begin, end)
#define NGINX "'nginx.ingress.kubernetes.io/"

#endif
