/* What is reported about objects that rely on a component of k3s, and what is not. */
#include "json_text.h"

#include "base/mem.h"
#include "codec/json.h"
#include "import/findings.h"
#include "import/plan.h"

#include <string.h>

#define DEPLOYMENTS "deployments.apps"
#define POLICIES "networkpolicies.networking.k8s.io"
#define CLASSES "storageclasses.storage.k8s.io"
#define POD(spec) "{'spec':{'template':{'spec':{" spec "}}}}"
#define RUNS(image) "'deployments.apps':[" POD("'containers':[{'image':'" image "'}]") "]"
#define TRAEFIK RUNS("registry.example/traefik:v3.3")
#define SYSTEM(name) "'metadata':{'namespace':'kube-system','name':'" name "'}"
#define ANNOTATED(annotations) "{'metadata':{'annotations':{" annotations "}}}"
#define STICKY ANNOTATED("'traefik.ingress.kubernetes.io/service.sticky.cookie':'true'")
#define OWN_HOST ANNOTATED("'traefik.ingress.kubernetes.io/service.passhostheader':'false'")
#define BY_LABEL "{'matchLabels':{'app.kubernetes.io/name':'traefik'}}"
#define PEER(direction, member, more)                                                                       \
    "{'metadata':{'namespace':'shop'},'spec':{'" direction "':[{'" member "':[{'namespaceSelector':{}" more \
    "}]}]}}"
#define AN_INGRESS "'ingresses.networking.k8s.io':[{'metadata':{'namespace':'shop'}}]"
#define NODE(role) \
    "'nodes':[{'metadata':{'name':'barn','labels':{'node-role.kubernetes.io/control-plane':'" role "'}}}]"
#define ON_SERVERS POD("'nodeSelector':{'node-role.kubernetes.io/control-plane':'true','place':'barn'}")
#define TERM(operator) \
    "{'matchExpressions':[{'key':'node-role.kubernetes.io/control-plane','operator':'" operator"'}]}"
#define AFFINITY(terms)                                                                                      \
    POD("'affinity':{'nodeAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':{'nodeSelectorTerms':" \
        "[" terms "]}}}")
#define LOCAL(parameters)         \
    "{'provisioner':'rancher.io/" \
    "local-path','volumeBindingMode':'WaitForFirstConsumer','parameters':{" parameters "}}"
#define PATHS(path)                                                                                        \
    "{" SYSTEM("local-path-config") ",'data':{'teardown':'#!/bin/sh\\nset -eu\\nrm -rf "                   \
                                    "$VOL_DIR','config.json':'{\\'nodePathMap\\':[{\\'node\\':\\'DEFAULT_" \
                                    "PATH_FOR_NON_LISTED_NODES\\',\\'paths\\':[\\'" path "\\']}]}'}}"
#define COREFILE(line, host)                                                              \
    "{" SYSTEM("coredns") ",'data':{'Corefile':'.:53 {\\n  errors\\n  cache 30\\n  " line \
                          "\\n}','NodeHosts':'192.0.2.1 " host "'}}"
#define CUSTOM(line) "{" SYSTEM("coredns-custom") ",'data':{'farm.server':'farm.test {\\n" line "\\n}'}}"
#define POOL "{'metadata':{'name':'lan'},'spec':{'addresses':['192.0.2.0/28']}}"
#define INGRESS(annotations) \
    "{'metadata':{'annotations':{" annotations "}},'spec':{'ingressClassName':'traefik'}}"
#define TLS_OPTIONS INGRESS("'traefik.ingress.kubernetes.io/router.tls.options':'mutual@file'")

static const struct example {
    const char *resource, *object, *cluster;
    const char *says; /* NULL: nothing. After a "!": the nodes record no Event for it */
} examples[] = {
    {"ingressroutes.traefik.io", "{'kind':'IngressRoute','spec':{'routes':[{'match':'Host(`a`)'}]}}", "",
     NULL},
    {"ingressroutes.traefik.io", "{'kind':'IngressRoute','spec':{'routes':[{'match':'Host(`a`,`b`)'}]}}", "",
     "!syntax: v2"},
    {"ingressroutes.traefik.io", "{'kind':'IngressRoute','spec':{'ingressClassName':'outer'}}", "",
     "not served"},
    {"ingressroutetcps.traefik.io", "{'kind':'IngressRouteTCP','spec':{'entryPoints':['mqtt']}}", "",
     "!entry points"},
    {"ingressroutetcps.traefik.io", "{'kind':'IngressRouteTCP','spec':{'entryPoints':['mqtt']}}",
     "'helmchartconfigs.helm.cattle.io':[{'metadata':{'namespace':'kube-system','name':'traefik'},"
     "'spec':{'valuesContent':'ports: {mqtt: {port: 1883, expose: true}}'}}]",
     NULL},
    {"traefikservices.traefik.io", "{'kind':'TraefikService','spec':{'mirroring':{}}}", "",
     "blocks the routes"},
    {"ingressroutes.traefik.io", "{}", RUNS("traefik/whoami"), "install Traefik"},
    {"ingressroutes.traefik.io", "{}", TRAEFIK, NULL},
    {"ingressroutes.traefik.io", "{}", "'helmcharts.helm.cattle.io':[{'spec':{'chart':'traefik'}}]", NULL},
    {"middlewares.traefik.containo.us", "{'kind':'Middleware','spec':{'redirectScheme':{'scheme':'https'}}}",
     "", NULL},
    {"middlewares.traefik.io", "{'kind':'Middleware','spec':{'digestAuth':{}}}", "",
     "blocks the paths that use it"},
    {"tlsoptions.traefik.io", "{'kind':'TLSOption','metadata':{'namespace':'edge','name':'default'}}", "",
     "admin-namespaces=edge"},
    {"middlewares.traefik.io", "{'kind':'Middleware','spec':{'errors':{}}}", "", "errors has no effect"},
    {"tlsstores.traefik.io", "{'kind':'TLSStore','spec':{'defaultCertificate':{}}}", "", "admin-namespaces"},
    {"ingressclasses.networking.k8s.io", "{'spec':{'controller':'traefik.io/ingress-controller'}}", "",
     "no controller"},
    {"httproutes.gateway.networking.k8s.io", "{'spec':{'parentRefs':[{'name':'traefik-gateway'}]}}", "",
     "a Gateway of the class katena"},
    {"gateways.gateway.networking.k8s.io", "{'spec':{'gatewayClassName':'cilium'}}", "", NULL},
    {"helmchartconfigs.helm.cattle.io", "{" SYSTEM("traefik") "}", "", "no HelmChart traefik"},
    {"helmchartconfigs.helm.cattle.io", "{" SYSTEM("traefik") "}",
     "'helmcharts.helm.cattle.io':[{" SYSTEM("traefik") "}]", NULL},
    {"services", STICKY, "", NULL},
    {"services", OWN_HOST, "", "service.passhostheader has no effect"},
    {"services", OWN_HOST, TRAEFIK, NULL},
    {"services", ANNOTATED("'traefik.ingress.kubernetes.io/service.serversscheme':'h2c'"), "", NULL},
    {"services", ANNOTATED("'konghq.com/plugins':'key'"), "", "!blocks the paths to it: konghq.com/plugins"},
    {"services", "{'spec':{'selector':{'app.kubernetes.io/name':'traefik'}}}", "", "selects nothing"},
    {"services", "{'spec':{'selector':{'app':'shop'}}}", "", NULL},
    {"podmonitors.monitoring.coreos.com", "{'spec':{'selector':" BY_LABEL "}}", "", "selects nothing"},
    {"services", "{'spec':{'selector':{'k8s-app':'kube-dns'},'ports':[{'targetPort':53}]}}", "",
     "no endpoints"},
    {"services", "{'spec':{'selector':{'k8s-app':'kube-dns'},'ports':[{'targetPort':9153}]}}", "", NULL},
    {"ingresses.networking.k8s.io", TLS_OPTIONS, "",
     "!blocks its paths: traefik.ingress.kubernetes.io/router.tls.options"},
    {"ingresses.networking.k8s.io", TLS_OPTIONS,
     "'ingressclasses.networking.k8s.io':[{'metadata':{'name':'traefik'}}]", NULL},
    {"ingresses.networking.k8s.io", INGRESS("'nginx.ingress.kubernetes.io/proxy-buffering':'on'"), "",
     "!proxy-buffering has no effect"},
    {"ingresses.networking.k8s.io", INGRESS("'haproxy.org/allow-list':'10.0.0.0/8','example.com/auth':'x'"),
     "", NULL},
    {"ingresses.networking.k8s.io", INGRESS("'nginx.ingress.kubernetes.io/auth-tls-secret':'ca'"), "", NULL},
    {"ingresses.networking.k8s.io", INGRESS("'nginx.ingress.kubernetes.io/auth-tls-secret':'other/ca'"), "",
     "!must name a Secret in the namespace of the Ingress"},
    {"ingresses.networking.k8s.io",
     INGRESS("'nginx.ingress.kubernetes.io/auth-tls-verify-client':'optional'"), "",
     "!supports only on and off"},
    {POLICIES, PEER("ingress", "from", ""), AN_INGRESS, "add a peer"},
    {POLICIES, PEER("ingress", "from", ""), "", NULL},
    {POLICIES, PEER("ingress", "from", ",'podSelector':" BY_LABEL), AN_INGRESS, NULL},
    {POLICIES, PEER("egress", "to", ",'podSelector':" BY_LABEL), "", "ipBlock"},
    {POLICIES, "{" SYSTEM("p") ",'spec':{'podSelector':" BY_LABEL "}}", "", "does not restrict"},
    {"configmaps", COREFILE("forward . /etc/resolv.conf", "barn"), NODE(""), NULL},
    {"configmaps", COREFILE("forward . 192.0.2.53", "barn"), NODE(""), "its Corefile"},
    {"configmaps", COREFILE("loop", "nas"), NODE(""), "its NodeHosts"},
    {"configmaps", CUSTOM("forward . 192.0.2.53"), "", NULL},
    {"configmaps", CUSTOM("file db.farm"), "", "!file"},
    {"configmaps", PATHS("/var/lib/rancher/k3s/storage"), "", NULL},
    {"configmaps", PATHS("/mnt/disk"), "", "default-local-storage-path"},
    {"configmaps", PATHS("/mnt/disk"), RUNS("rancher/local-path-provisioner:v0.0.31"), NULL},
    {"configmaps", "{" SYSTEM("local-path-config") ",'data':{'setup':'zfs create x'}}", "",
     "scripts are not run"},
    {CLASSES, LOCAL("'nodePath':'/mnt','pathPattern':'{{ .PVC.Name }}'"), "", NULL},
    {CLASSES, LOCAL("'pathPattern':'{{ .PVC.Name | lower }}'"), "", "pathPattern supports only"},
    {CLASSES, LOCAL("'nodeAffinityKey':'disk'"), "", "nodeAffinityKey"},
    {"helmcharts.helm.cattle.io", "{'spec':{'chart':'stable/shop'}}", "", "set repo"},
    {"helmcharts.helm.cattle.io", "{'spec':{'repo':'http://charts.ci.svc:8080/a'}}", "", "names of Services"},
    {"helmcharts.helm.cattle.io", "{'spec':{'jobImage':'helm'}}", "", "jobImage has no effect"},
    {"helmcharts.helm.cattle.io", "{'spec':{'repo':'https://charts.example/a.svc','helmVersion':'v3'}}", "",
     NULL},
    {"ipaddresspools.metallb.io", POOL, "", "load-balancer-pool, as in lan=192.0.2.0/28"},
    {"ipaddresspools.metallb.io", POOL, RUNS("registry.example/metallb/controller:v0.15"), NULL},
    {DEPLOYMENTS, POD("'containers':[{'image':'metallb/controller'}]"),
     "'nodes':[" ANNOTATED("'katena.io/load-balancer':''") "]", "!--disable loadbalancer"},
    {"nodes", ANNOTATED("'flannel.alpha.coreos.com/public-ip-overwrite':'192.0.2.1'"), "", "node-ip"},
    {"pods", ANNOTATED("'kubernetes.io/egress-bandwidth':'1M'"), "", "does not limit bandwidth"},
    {DEPLOYMENTS, ON_SERVERS, NODE(""), "by node-role.kubernetes.io/control-plane=true, which"},
    {DEPLOYMENTS, ON_SERVERS, NODE("true"), NULL},
    {DEPLOYMENTS, POD("'nodeSelector':{'node.kubernetes.io/instance-type':'k3s'}"), NODE("true"),
     "instance-type"},
    {DEPLOYMENTS, AFFINITY(TERM("DoesNotExist")), NODE("true"), "matches no node"},
    {DEPLOYMENTS, AFFINITY(TERM("DoesNotExist") "," TERM("Exists")), NODE("true"), NULL},
    {"cronjobs.batch",
     "{'spec':{'jobTemplate':" POD("'volumes':[{'hostPath':{'path':'/run/k3s/containerd'}}]") "}}", "",
     "belongs to k3s"},
    {DEPLOYMENTS, POD("'runtimeClassName':'nvidia'"), "", NULL},
    {"daemonsets.apps", POD("'volumes':[{'hostPath':{'path':'/run/k3s/containerd'}}]"), "", "belongs to k3s"},
    {"addons.k3s.cattle.io", "{'spec':{'source':'/srv/shop.yaml'}}", "", "copy /srv/shop.yaml"},
    {"etcdsnapshotfiles.k3s.cattle.io", "{}", "", "option backup"},
    {"secrets", "{" SYSTEM("s3") ",'type':'etcd.k3s.cattle.io/s3-config-secret'}", "", "option backup"},
    {"plans.upgrade.cattle.io", "{'spec':{'upgrade':{'image':'rancher/k3s-upgrade'}}}", "",
     "it upgrades k3s"},
    {"plans.upgrade.cattle.io", "{'spec':{'upgrade':{'image':'debian'}}}", "", NULL},
};

static json_t *list(void *objects, const char *resource)
{
    return json_incref(json_object_get(objects, resource));
}

/* In an import, on a node, and in the check by which a node rules objects out. */
static void test_examples(void **state)
{
    (void)state;
    for (const struct example *e = examples; e < examples + sizeof(examples) / sizeof(*e); e++) {
        json_auto_t *object = jq("%s", e->object), *objects = jq("{%s}", e->cluster), *cache = json_object();
        struct findings_cluster import = {list, objects, cache, objects}, node = {list, objects, cache, NULL};
        findings_auto struct findings reported = findings_of(e->resource, object, &import),
                                      recorded = findings_of(e->resource, object, &node),
                                      possible = findings_of(e->resource, object, NULL);
        mem_auto char *said = json_dumps(reported.messages, 0);
        if (json_array_size(reported.messages) != !!e->says ||
            (e->says && !strstr(said, e->says + strspn(e->says, "!"))))
            fail_msg("%s %s: %s", e->resource, e->object, said);
        bool watched = e->says && *e->says != '!';
        assert_int_equal(json_array_size(recorded.events), watched);
        if (watched)
            assert_true(json_equal(recorded.events, reported.events) && json_array_size(possible.events) &&
                        findings_watched_in(e->resource));
    }
}

static void test_the_events_of_an_object_are_limited(void **state)
{
    (void)state;
    json_auto_t *pod = jq("{'spec':{'volumes':[]}}");
    for (int i = 0; i < 50; i++)
        json_array_append_new(json_at(pod, "spec", "volumes"), jq("{'hostPath':{'path':'/run/k3s/%d'}}", i));
    findings_auto struct findings found = findings_of("pods", pod, NULL);
    assert_int_equal(json_array_size(found.messages), 50);
    assert_int_equal(json_array_size(found.events), 5);
}

static void test_what_is_left_behind(void **state)
{
    (void)state;
    json_auto_t *plan = jq("{'spec':{'upgrade':{'image':'rancher/k3s-upgrade:v1'}}}");
    json_auto_t *own = jq("{%s}", SYSTEM("shop")), *packaged = jq("{%s}", SYSTEM("coredns"));
    json_auto_t *worker = jq("{'metadata':{'labels':{'node-role.kubernetes.io/worker':'true'}}}");
    assert_non_null(import_leaves("plans.upgrade.cattle.io", plan, NULL));
    assert_non_null(import_leaves("addons.k3s.cattle.io", own, NULL));
    assert_false(import_is_stock("addons.k3s.cattle.io", own, NULL));
    assert_true(import_is_stock("addons.k3s.cattle.io", packaged, NULL));
    assert_non_null(strstr(import_leaves("nodes", worker, NULL), "apply its labels"));
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_examples),
    cmocka_unit_test(test_the_events_of_an_object_are_limited),
    cmocka_unit_test(test_what_is_left_behind),
};
UNIT_MAIN(tests)
