/* Findings from references, statuses, the hops of a request, recorded failures and logs, without any change.
 */
#include "shop.h"

#define POD_SPEC "spec.template.spec."
#define APP POD_SPEC "containers[app]."
#define expect_field(path) assert_string_equal(first("field", "path"), path)
#define expect_part(text, part) assert_non_null(strstr(text, part))
#define expect_note(part) (expect(""), assert_true(has_note(part)))
#define note() json_or_empty_(json_array_get(json_at(result, "notes"), 0))

static bool has_note(const char *part)
{
    json_each (text, json_at(result, "notes"))
        if (strstr(json_or_empty_(text), part))
            return true;
    return false;
}

static void define(const char *kind, const char *group)
{
    json_object_set_new(facts.kinds, kind, jq("{'group':'%s','namespaced':true,'custom':true}", group));
    list_of(kind);
}

/* Every five seconds, up to now. */
static void logs(const char *text, int times)
{
    json_t *log = json_array();
    while (times--)
        json_array_append_new(log,
                              json_pack("{ss sI ss}", "container", "app", "time",
                                        (json_int_t)(facts.now_us - 5 * SECOND_US * times), "text", text));
    json_object_set_new(json_at(facts.pods, "Pod/web"), "log", log);
}

/* For the last minute. */
static void fails(const char *log, const char *subject, const char *details)
{
    json_t *entry = jq("{%s}", details);
    json_set_int(entry, "first", facts.now_us - MINUTE_US);
    json_set_int(entry, "last", facts.now_us);
    json_set_int(entry, "count", 12);
    json_object_set_new(json_at(facts.pods, "Pod/web"), log, json_pack("{so}", subject, entry));
}

/* ---- references ---- */

static void test_a_route_is_followed_to_the_port(void **state)
{
    (void)state;
    define("HTTPRoute", "gateway.networking.k8s.io");
    put("Ingress", "web", NULL);
    put("HTTPRoute", "web",
        "{'spec':{'rules':[{'backendRefs':[{'name':'old','weight':0},{'name':'wbe','port':80}]}]}}");
    expect("MissingObject Service");
    expect_field("spec.rules[0].backendRefs[1]");
    assert_string_equal(first("hint"), "Service shop/web has a similar name");
    put("HTTPRoute", "web", "{'spec':{'rules':[{'backendRefs':[{'name':'web','port':80}]}]}}");
    expect("");
    observe("Pod/web", jq("{'listening':{},'listeningUDP':{'8080':true}}"));
    expect("PortMismatch Service");
    expect_field("spec.ports[port=80].protocol");
    assert_string_equal(first("symptom", "object", "kind"), "HTTPRoute");
}

static void test_a_reference_to_another_group_is_not_confused(void **state)
{
    (void)state;
    define("IngressRoute", "traefik.io");
    define("Service.serving.example", "serving.example");
    put("Service.serving.example", "fn", "{}");
    put("IngressRoute", "web",
        "{'spec':{'routes':[{'services':[{'name':'api@internal'},{'name':'fn','group':'serving.example'},{'"
        "name':'x','group':'unknown.example'}]}]}}");
    expect("");
    put("Service.serving.example", "fn", NULL);
    expect("MissingObject Service.serving.example");
}

static void test_conventions_give_way_to_the_controller(void **state)
{
    (void)state;
    define("Database", "db.example");
    list_of("Secret");
    put("Database", "main", "{'spec':{'users':[{'passwordSecretRef':{'name':'login','key':'pw'}}]}}");
    expect_note("spec.users[0].passwordSecretRef");
    put("Secret", "login", "{'data':{'password':'x'}}");
    expect_note("has no key pw");
    put("Database", "main", "{'status':{'conditions':[{'type':'Ready','status':'True'}]}}");
    expect("");
    put("Database", "main",
        "{'status':{'conditions':[{'type':'Ready','status':'False','message':'cannot read login'}]}}");
    expect("MissingKey Secret");
    json_object_del(facts.objects, "Secret");
    expect("ConditionFalse Database");
}

static void test_a_template_is_checked_before_it_has_pods(void **state)
{
    (void)state;
    put("CronJob", "report",
        "{'spec':{'jobTemplate':{'spec':{'template':{'spec':{'volumes':[{'name':'v','configMap':{'name':'"
        "gone'}}]}}}}}}");
    expect("MissingObject ConfigMap");
    expect_field("spec.jobTemplate.spec.template.spec.volumes[v].configMap");
    put("CronJob", "report", "{'spec':{'suspend':true}}");
    expect("");
    expect_part(note(), "is suspended");
}

static void test_a_selector_without_pods(void **state)
{
    (void)state;
    put("NetworkPolicy", "p", "{'spec':{'podSelector':{'matchLabels':{'name':'web'}}}}");
    expect_note("Deployment shop/web has the pod labels app=web");
}

static void test_settings_that_do_not_arrive(void **state)
{
    (void)state;
    change("jane", US("11:00:00"), "ConfigMap", "settings", "{'data':{'mode':'new'}}");
    put("Pod", "web",
        "{'status':{'containerStatuses':[{'name':'app','ready':true,'state':{'running':{'startedAt':'2026-01-"
        "01T10:00:00Z'}}}]}}");
    expect("");
    expect_part(note(), "runs with the old value");
    assert_string_equal(found("Deployment"), "");
    expect_part(note(), "runs with the old value");
    change("jane", US("11:10:00"), "ConfigMap", "settings", "{'data':{'mode':'good'}}");
    assert_string_equal(found("Deployment"), "");
    assert_string_equal(note(), "");
    put("Pod", "web",
        "{'spec':{'containers':[{'name':'app','env':[{'name':'A','value':'$$(B) "
        "$(date)'},{'name':'B','value':'$(A) $(C)'},{'name':'C'}]}]}}");
    expect_note(APP "env[B]");
    logs("error: cannot parse $(C)", 4);
    expect("BadPodSpec Deployment");
    expect_field(APP "env[B]");
    put("Pod", "web",
        "{'spec':{'volumes':[{'name':'v','configMap':{'name':'settings'}}],'containers':[{'name':'app','"
        "volumeMounts':[{'name':'v','subPath':'mdoe'}]}]}}");
    expect_note("has no key mdoe");
    logs("read error: Is a directory", 4);
    expect("MissingKey ConfigMap");
}

/* ---- conditions and Events ---- */

static void test_conditions_and_phases(void **state)
{
    (void)state;
    static const struct {
        const char *status;
        bool failing;
    } cases[] = {
        {"'conditions':[{'type':'Synced','status':'False'}]", true},
        {"'conditions':[{'type':'Degraded','status':'True'}]", true},
        {"'listeners':[{'conditions':[{'type':'Conflicted','status':'True'}]}]", true},
        {"'state':'error'", true},
        {"'phase':'Failed'", false}, /* two hours ago */
        {"'conditions':[{'type':'Degraded','status':'False'},{'type':'Progressing','status':'False'}]",
         false},
        {"'conditions':[{'type':'NoErrors','status':'True'}]", false},
        {"'conditions':[{'type':'Ready','status':'False','reason':'Suspended'}]", false},
        {"'conditions':[{'type':'Ready','status':'False','observedGeneration':1}]", false},
        {"'conditions':[{'type':'Ready','status':'False','reason':'Progressing','lastTransitionTime':'2026-"
         "01-01T11:59:00Z'}]",
         false},
    };
    define("Thing", "example.com");
    put("Thing", "one", "{'metadata':{'generation':2}}");
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        json_object_set_new(json_at(list_of("Thing"), "one"), "status", jq("{%s}", cases[i].status));
        expect(cases[i].failing ? "ConditionFalse Thing" : "");
    }
}

static void test_an_event_counts_while_it_repeats(void **state)
{
    (void)state;
    put("Event", "e",
        "{'type':'Warning','reason':'FailedMount','involvedObject':{'uid':'Pod/"
        "web'},'count':9,'firstTimestamp':'2026-01-01T11:55:00Z','lastTimestamp':'2026-01-01T11:59:50Z'}");
    expect("WarningEvent Pod");
    facts.now_us = US("12:03:00");
    expect("");
    put("Event", "e",
        "{'involvedObject':{'uid':'Service/web'},'count':1,'source':{'component':'katena-proxy'}}");
    expect("WarningEvent Service");
    put("Event", "e", "{'message':'shop/one has the same path'}");
    change("bob", US("12:00:30"), "ConfigMap", "one", "{'metadata':{'namespace':'other'}}");
    expect("WarningEvent Service");
    change("jane", US("12:01:00"), "Service", "web", "{}");
    expect("");
}

static void test_a_volume_is_damaged_until_it_is_repaired(void **state)
{
    (void)state;
    put("PersistentVolumeClaim", "data", "{'status':{'phase':'Bound'}}");
    put("Event", "e",
        "{'type':'Warning','reason':'VolumeDamaged','involvedObject':{'uid':'PersistentVolumeClaim/data'},"
        "'message':'run e2fsck','count':1,'lastTimestamp':'2026-01-01T11:40:00Z'}");
    expect("VolumeUnavailable PersistentVolumeClaim");
    assert_string_equal(first("hint"), "run e2fsck");
    facts.now_us = US("12:20:00");
    expect("");
    facts.now_us = US("12:00:00");
    put("Event", "f",
        "{'type':'Normal','reason':'VolumeRepaired','involvedObject':{'uid':'PersistentVolumeClaim/data'},"
        "'count':1,'lastTimestamp':'2026-01-01T11:50:00Z'}");
    expect("");
}

static void test_only_the_last_helm_revision_counts(void **state)
{
    (void)state;
    put("Secret", "sh.helm.release.v1.shop.v1",
        "{'type':'helm.sh/"
        "release.v1','metadata':{'labels':{'name':'shop','version':'1','status':'failed'}}}");
    expect("ConditionFalse Secret");
    put("Secret", "sh.helm.release.v1.shop.v2", "{}");
    expect("");
}

static void test_what_may_be_intended_is_a_note_even_if_it_is_named(void **state)
{
    (void)state;
    put("Pod", "canary",
        "{'metadata':{'labels':{'app':'web'}},'spec':{'nodeName':'barn'},'status':{'conditions':[{'type':'"
        "Ready','status':'True'}]}}");
    put("Node", "barn", "{'spec':{'taints':[{'key':'gpu','effect':'NoSchedule'}]}}");
    put("DaemonSet", "web", "{'spec':{'template':{'spec':{}}}}");
    expect("");
    assert_int_equal(json_array_size(json_at(result, "notes")), 2);
    assert_string_equal(found("Service"), "");
    expect_part(note(), "matches both");
    assert_string_equal(found("DaemonSet"), "");
    expect_part(note(), "taint gpu");
}

/* ---- hops ---- */

static void test_each_pod_has_to_serve_the_port(void **state)
{
    (void)state;
    put("Pod", "worker",
        "{'metadata':{'labels':{'app':'web'}},'spec':{'nodeName':'barn'},'status':{'conditions':[{'type':'"
        "Ready','status':'True','lastTransitionTime':'2026-01-01T11:59:55Z'}]}}");
    observe("Pod/worker", jq("{'listening':{}}"));
    expect("");
    facts.now_us += MINUTE_US;
    expect("SelectorMismatch Service");
    expect_part(first("cause", "message"), "Pod shop/worker");
}

static void test_an_ip_block_is_compared_with_the_address(void **state)
{
    (void)state;
    put("Pod", "db",
        "{'spec':{'nodeName':'barn'},'status':{'podIPs':[{'ip':'10.42.0.9'}],'conditions':[{'type':'Ready','"
        "status':'True'}]}}");
    observe("Pod/web", jq("{'connecting':[{'ip':'10.42.0.9','port':5432}]}"));
    put("NetworkPolicy", "p",
        "{'spec':{'podSelector':{},'policyTypes':['Egress'],'egress':[{'to':[{'ipBlock':{'cidr':'10.0.0.0/"
        "8'}}]}]}}");
    expect("");
    put("NetworkPolicy", "p",
        "{'spec':{'egress':[{'to':[{'ipBlock':{'cidr':'10.0.0.0/8','except':['10.42.0.0/16']}}]}]}}");
    expect("BlockedByPolicy NetworkPolicy");
    expect_field("spec.egress[0].to");
}

static void test_names_that_have_failed(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"db", "MissingObject Service"},
        {"web", ""},
        {"web.shop.svc.cluster.lan", "NameNotResolved Deployment"},
        {"web-0.web", "NameNotResolved Service"},
        {"db.example", "NameNotResolved Pod"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        json_set_str(json_at(list_of("ConfigMap"), "settings", "data"), "mode", cases[i][0]);
        fails("failedNames", cases[i][0], "'denied':true");
        expect(cases[i][1]);
    }
    expect_field("data.mode");
    change("jane", US("09:59:00"), "ConfigMap", "settings", "{'data':{'mode':'bd'}}");
    fails("failedNames", "bd", "'denied':true");
    expect("MissingObject Service jane");
    facts.now_us += MINUTE_US;
    expect("");
    fails("failedNames", "telemetry.example", "'denied':true");
    expect("");
}

/* ---- refusals ---- */

static void test_a_refused_call_leads_to_the_closest_binding(void **state)
{
    (void)state;
    put("Pod", "web", "{'spec':{'serviceAccountName':'reader'}}");
    put("Role", "r", "{'rules':[{'apiGroups':[''],'resources':['pods'],'verbs':['list']}]}");
    put("RoleBinding", "b",
        "{'roleRef':{'kind':'Role','name':'r'},'subjects':[{'kind':'ServiceAccount','name':'reader','"
        "namespace':'default'}]}");
    fails("calls", "call", "'verb':'list','resource':'pods','namespace':'shop'");
    expect("Forbidden ServiceAccount");
    expect_field("subjects[0]");
    put("RoleBinding", "b", "{'subjects':[{'kind':'ServiceAccount','name':'reader'}]}");
    fails("calls", "call", "'verb':'watch','resource':'pods','namespace':'shop'");
    expect("Forbidden ServiceAccount");
    expect_field("rules[0].verbs");
    fails("calls", "call", "'verb':'list','resource':'pods'");
    expect("Forbidden ServiceAccount");
    expect_part(first("hint"), "ClusterRoleBinding");
}

static void test_a_budget_matters_when_a_pod_has_to_go(void **state)
{
    (void)state;
    put("PodDisruptionBudget", "b",
        "{'spec':{'minAvailable':1,'selector':{}},'status':{'expectedPods':1,'desiredHealthy':1}}");
    expect("");
    fails("evictions", "eviction", "");
    expect("EvictionBlocked PodDisruptionBudget");
    put("PodDisruptionBudget", "b", "{'status':{'expectedPods':2}}");
    expect("");
}

/* ---- logs ---- */

static void test_a_logged_error_leads_to_its_field(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"mkdir /var/run: read-only file system", APP "securityContext.readOnlyRootFilesystem"},
        {"can't create '/conf/x': Read-only file system", APP "volumeMounts[conf].mountPath"},
        {"/bin/sh: /conf/mode: Permission denied", POD_SPEC "volumes[conf].configMap.defaultMode"},
        {"open /data/db: permission denied", POD_SPEC "securityContext.fsGroup"},
        {"open /database: permission denied", APP "securityContext.runAsUser"},
        {"open /etc/mode: no such file or directory", APP "volumeMounts[conf].mountPath"},
        {"dial tcp [::1]:5432: connection refused", APP "env[HOST]"},
        {"KeyError: 'API_URL'", APP "env"},
        {"error: unknown flag --fast", APP "args[0]"},
        {"password authentication failed", "data.pw"},
        {"invalid host $HOST", APP "args[1]"},
        {"it went wrong", ""},
    };
    put("Secret", "login", "{'data':{'pw':'x'},'finalNewline':{'pw':true}}");
    put("Pod", "web",
        "{'spec':{'volumes':[{'name':'conf','configMap':{'name':'settings'}},{'name':'data'}],"
        "'containers':[{'name':'app','args':['--fast=1','$HOST'],'env':[{'name':'HOST','value':'localhost'}],"
        "'envFrom':[{'secretRef':{'name':'login'}}],'securityContext':{'readOnlyRootFilesystem':true,'"
        "runAsUser':7},"
        "'volumeMounts':[{'name':'conf','mountPath':'/conf/'},{'name':'data','mountPath':'/data'}]}]}}");
    replace_pod();
    crash();
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        logs(cases[i][0], 1);
        expect(*cases[i][1] ? "LoggedError Pod" : "Unknown Pod");
        expect_field(cases[i][1]);
    }
}

static void test_a_ready_pod_has_to_keep_logging_an_error(void **state)
{
    (void)state;
    logs("dial tcp 192.0.2.7:25: connection refused", 1);
    expect("");
    logs("dial tcp 192.0.2.7:25: connection refused", 4);
    expect("LoggedError Pod");
    facts.now_us += MINUTE_US;
    expect("");
    logs("level=info peer gone: connection refused", 4);
    expect("");
    logs("[error] open() \"/www/favicon.ico\" failed (2: No such file or directory)", 4);
    expect("");
    expect_part(note(), "favicon");
    put("Pod", "web", "{'spec':{'securityContext':{'runAsUser':7}}}");
    logs("mkdir /cache: permission denied", 1);
    facts.now_us += MINUTE_US;
    expect("LoggedError Pod"); /* unless it has fallen silent */
}

/* ---- what is a finding only where something fails ---- */

#define FOR_GPU TEMPLATE("'nodeSelector':{'gpu':'yes'}")
#define OF_CHART "'metadata':{'labels':{'app.kubernetes.io/managed-by':'Helm'}}"
#define PORT(number, target) "{'port':" #number ",'targetPort':" #target ",'protocol':'TCP'}"

static void route_to(const char *service, int port)
{
    json_auto_t *backend = jq("{'name':'%s','port':{'number':%d}}", service, port);
    json_object_set(json_at(list_of("Ingress"), "web", "spec", "defaultBackend"), "service", backend);
}

static void test_a_daemon_set_without_nodes(void **state)
{
    (void)state;
    put("DaemonSet", "web", "{'status':{'observedGeneration':1}}");
    put("DaemonSet", "web", TEMPLATE("'volumes':[{'name':'v','configMap':{'name':'of-the-driver'}}]"));
    put("DaemonSet", "web", "{'spec':{'template':{'metadata':{'labels':{'app':'gpu'}}}}}");
    put("DaemonSet", "web", FOR_GPU);
    put("Service", "gpu", "{'spec':{'selector':{'app':'gpu'},'ports':[" PORT(80, 80) "]}}");
    expect_note("match no node");
    assert_string_equal(found("DaemonSet"), "");
    change("bob", US("11:00:00"), "DaemonSet", "web", TEMPLATE("'nodeSelector':{'gpu':'large'}"));
    expect_note("match no node");
    route_to("gpu", 80);
    expect("Unschedulable DaemonSet");
    assert_false(has_note("match no node"));
    route_to("web", 80);
    put("Node", "barn", "{'metadata':{'labels':{'gpu':'large'}}}");
    change("jane", US("11:30:00"), "DaemonSet", "web", FOR_GPU);
    expect("Unschedulable DaemonSet jane");
}

static void test_references_that_nothing_needs(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"RoleBinding", "{'subjects':[{'kind':'ServiceAccount','name':'prometheus'}]}"},
        {"RoleBinding", "{'roleRef':{'kind':'Role','name':'gone'}}"},
        {"ServiceAccount", "{'imagePullSecrets':[{'name':'gone'}]}"},
        {"StatefulSet", "{'spec':{'serviceName':'gone'}}"},
        {"Deployment", TEMPLATE("'imagePullSecrets':[{'name':'gone'}]")},
        {"Pod",
         "{'spec':{'nodeName':'barn','serviceAccountName':'gone'},'status':{" READY("True", "10:00:00") "}}"},
        {"MutatingWebhookConfiguration",
         "{'webhooks':[{'failurePolicy':'Ignore','clientConfig':{'service':{'name':'gone'}}}]}"},
    };
    list_of("ServiceAccount"), list_of("Role"), list_of("Secret");
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        put(cases[i][0], "other", cases[i][1]);
        expect_note("does not exist");
        put(cases[i][0], "other", NULL);
    }
    put("Deployment", "web", TEMPLATE("'imagePullSecrets':[{'name':'gone'}],'serviceAccountName':'gone'"));
    expect("MissingObject ServiceAccount"); /* its next pod will be refused */
}

static void test_a_closed_port_matters_if_it_is_used(void **state)
{
    (void)state;
    observe("Pod/web", jq("{'listening':{'8080':true,'7000':true}}"));
    change("bob", US("11:00:00"), "Service", "web",
           "{'spec':{'ports':[" PORT(80, 8080) "," PORT(90, 9090) "]}}");
    expect_note("refuses connections on port 90");
    assert_string_equal(found("Service"), "");
    route_to("web", 90);
    expect("PortMismatch Service bob");
    route_to("web", 80);
    change("bob", US("11:10:00"), "Service", "web",
           "{'spec':{'ports':[" PORT(80, 8080) "," PORT(90, 7000) "]}}");
    change("jane", US("11:20:00"), "Service", "web",
           "{'spec':{'ports':[" PORT(80, 8080) "," PORT(90, 7001) "]}}");
    expect("PortMismatch Service jane");
}

static void test_a_service_that_serves_nothing(void **state)
{
    (void)state;
    put("Ingress", "web", NULL);
    put("Service", "metrics",
        "{" OF_CHART ",'spec':{'selector':{'app':'web'},'ports':[" PORT(90, 9090) "]}}");
    expect_note("target port 9090");
    put("Service", "web", NULL);
    expect("PortMismatch Service"); /* no Service leads to the port that the pod has opened */
    observe("Pod/web", jq("{'listening':{}}"));
    expect_note("listens on no port");
    put("Service", "metrics", "{'spec':{'type':'NodePort'}}");
    expect("PortMismatch Service");
}

static void test_a_service_without_endpoints(void **state)
{
    (void)state;
    static const char *const services[] = {
        "{'spec':{'selector':{'role':'replica'},'ports':[" PORT(80, 80) "]}}",
        "{" OF_CHART ",'spec':{'selector':{'app':'web','role':'replica'},'ports':[" PORT(80, 80) "]}}",
        "{'spec':{'ports':[" PORT(80, 80) "]}}",
        "{'spec':{'type':'ExternalName','externalName':'192.0.2.7'}}",
    };
    list_of("EndpointSlice");
    for (size_t i = 0; i < sizeof(services) / sizeof(*services); i++) {
        put("Service", "other", NULL);
        put("Service", "other", services[i]);
        route_to("web", 80);
        expect_note("Service shop/other");
        route_to("other", 80);
        assert_string_not_equal(found(NULL), "");
    }
}

static void test_an_expired_certificate_matters_if_it_is_used(void **state)
{
    (void)state;
    put("Secret", "old", "{'certificate':{'until':1}}");
    expect_note("expired");
    put("Pod", "web", "{'spec':{'volumes':[{'name':'v','secret':{'secretName':'old'}}]}}");
    expect("CertificateExpired Secret");
}

static void test_a_rollout_may_be_held_on_purpose(void **state)
{
    (void)state;
    put("StatefulSet", "db",
        "{'spec':{'replicas':1,'updateStrategy':{'type':'OnDelete'}},'status':{'readyReplicas':1}}");
    expect_note("OnDelete");
    put("Deployment", "web", "{'spec':{'paused':true},'status':{'replicas':1}}");
    expect_note("is paused");
    put("Pod", "web", NULL);
    put("Deployment", "web", "{'status':{'replicas':0}}");
    expect("Suspended Deployment");
}

static void test_a_cron_job_may_skip_a_run(void **state)
{
    (void)state;
    put("CronJob", "web", "{'status':{'active':[{'name':'now'}]}}");
    put("Job", "earlier",
        "{'metadata':{" OWNER("CronJob") "},'status':{'completionTime':" AT("10:10:00") "}}");
    put("Job", "now", "{'metadata':{" OWNER("CronJob") ",'creationTimestamp':" AT("11:50:00") "}}");
    put("Event", "e",
        "{'reason':'JobAlreadyActive','involvedObject':{'uid':'CronJob/web'},'lastTimestamp':" AT(
            "11:55:00") "}");
    expect_note("skips runs");
    facts.now_us = US("12:30:00");
    expect("Suspended CronJob");
}

static void test_conditions_of_what_works(void **state)
{
    (void)state;
    put("HorizontalPodAutoscaler", "web",
        "{'status':{'conditions':[{'type':'ScalingLimited','status':'True','reason':'TooManyReplicas'}]}}");
    expect_note("TooManyReplicas");
    define("GatewayClass", "gateway.networking.k8s.io");
    put("GatewayClass", "other", "{'status':{'conditions':[{'type':'Accepted','status':'Unknown'}]}}");
    expect_note("Accepted=Unknown");
    put("Gateway", "front", "{'spec':{'gatewayClassName':'other'}}");
    expect("ConditionFalse GatewayClass");
}

static void test_an_ingress_controller_need_not_publish_an_address(void **state)
{
    (void)state;
    json_object_set_new(json_object_ensure(json_object_ensure(facts.objects, "IngressClass"), ""), "other",
                        jq("{'kind':'IngressClass','metadata':{'name':'other','uid':'other','labels':{'app."
                           "kubernetes.io/name':'proxy'}},'spec':{'controller':'example.com/proxy'}}"));
    put("Ingress", "web", "{'spec':{'ingressClassName':'other'}}");
    expect("IngressRefused Ingress");
    put("Pod", "web", "{'metadata':{'labels':{'app.kubernetes.io/name':'proxy'}}}");
    expect_note("has no address");
    put("Ingress", "served",
        "{'spec':{'ingressClassName':'other'},'status':{'loadBalancer':{'ingress':[{}]}}}");
    expect("IngressRefused Ingress");
}

static void test_a_cordon_evicts_nothing(void **state)
{
    (void)state;
    put("PodDisruptionBudget", "b",
        "{'spec':{'minAvailable':1,'selector':{}},'status':{'expectedPods':1,'desiredHealthy':1}}");
    put("Node", "barn", "{'spec':{'unschedulable':true}}");
    expect_note("cannot be evicted");
}

static void test_a_pod_that_works(void **state)
{
    (void)state;
    put("PersistentVolumeClaim", "data", "{}");
    put("Pod", "web", "{'spec':{'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'data'}}]}}");
    expect_note("no container mounts");
    observe("Pod/web", jq("{'memory':{'risingSince':%lld,'risingFrom':100000000,'last':300000000}}",
                          (long long)US("11:50:00")));
    expect_note("leak");
    put("Pod", "web", "{'spec':{" CONTAINER("'resources':{'limits':{'memory':'400Mi','cpu':'1'}}") "}}");
    expect("MemoryLeak Pod");
    observe("Pod/web", jq("{'cpu':{'now':850000000}}"));
    expect_note("CPU limit");
    observe("Pod/web", jq("{'cpu':{'now':850000000},'throttled':40}"));
    expect("CPUThrottled Pod");
}

static void test_a_server_may_start_in_spite_of_an_error(void **state)
{
    (void)state;
    put("Pod", "web",
        "{'spec':{'securityContext':{'runAsUser':7}},'status':{'containerStatuses':[{'name':'app','ready':"
        "true,"
        "'state':{'running':{'startedAt':" AT("11:59:59") "}}}]}}");
    logs("chown /cache: operation not permitted", 1);
    facts.now_us += MINUTE_US;
    expect_note("nothing since");
    logs("open /cache/page: permission denied", 1);
    facts.now_us += MINUTE_US;
    expect("LoggedError Pod");
}

static void test_a_second_container_may_still_be_working(void **state)
{
    (void)state;
    put("Pod", "web",
        "{'status':{" READY("False",
                            "11:55:00") ",'containerStatuses':[{'name':'first','state':{'terminated':{"
                                        "'exitCode':0}}},{'name':'app','state':{'running':{}}}]}}");
    expect("BadPodSpec Pod");
    observe("Pod/web", jq("{'cpu':{'now':900000000}}"));
    expect_note("keeps running");
    facts.now_us = US("13:00:00");
    expect_note("keeps running");
}

/* ---- causes are checked, or stated as guesses ---- */

#define is_guess() json_bool_at(json_array_get(json_at(result, "findings"), 0), "guessed")
#define SCRIPT_MOUNT "'volumeMounts':[{'name':'v','mountPath':'/s'}]"
#define SCRIPT_VOLUME(more) "'volumes':[{'name':'v','configMap':{'name':'script'" more "}}]"

struct explanation {
    const char *spec, *line;
    const char *cause, *field; /* a part of the message; the whole path */
    bool guessed;
};

static void expect_explained(const struct explanation *e)
{
    json_object_set_new(json_at(list_of("Pod"), "web"), "spec", jq("{'nodeName':'barn',%s}", e->spec));
    replace_pod();
    crash();
    logs(e->line, 1);
    found(NULL);
    if (!strstr(first("cause", "message"), e->cause) || is_guess() != e->guessed)
        fail_msg("%s: %s", e->line, first("cause", "message"));
    expect_field(e->field);
    assert_int_equal(strstr(first("cause", "message"), "a guess") != NULL, e->guessed);
}

#define expect_all_explained(cases)                               \
    for (size_t i = 0; i < sizeof(cases) / sizeof(*(cases)); i++) \
    expect_explained(&(cases)[i])

static void test_a_missing_file_is_looked_up_in_its_volume(void **state)
{
    (void)state;
#define RUNS(command) \
    SCRIPT_VOLUME(",'defaultMode':493") "," CONTAINER("'command':[" command "]," SCRIPT_MOUNT)
    static const struct explanation cases[] = {
        {RUNS("'/s/dos.sh'"), "exec /s/dos.sh: no such file or directory", "CRLF", "data.dos.sh", false},
        {RUNS("'sh','-c','cd /; sh /s/dos.sh'"), "/s/dos.sh: set: line 2: illegal option -", "CRLF",
         "data.dos.sh", false},
        {RUNS("'sh','/s/dos.sh'"), "bye", "CRLF", "data.dos.sh", true},
        {RUNS("'sh','/s/dos.sh'"), "write /x: read-only file system", "read-only", "", false},
        {RUNS("'python','/s/dos.py'"), "bye", "status 1", "", false},
        {RUNS("'/init'"), "sh: /s/dos.py: not found", "CRLF", "data.dos.py", false},
        {RUNS("'/s/bash.sh'"), "exec /s/bash.sh: no such file or directory", "interpreter /bin/bash",
         "data.bash.sh", false},
        {RUNS("'/s/bash.sh'"), "/s/bash.sh: line 2: curl: not found", "a command that it runs", APP "image",
         false},
        {RUNS("'/s/bash.sh'"), "/s/bash.sh: line 2: ./serve: No such file or directory",
         "an error about bash.sh", "data.bash.sh", false},
        {RUNS("'/s/plain'"), "exec /s/plain: exec format error", "does not begin with #!", "data.plain",
         false},
        {RUNS("'/app'"), "open /s/plain: no such file or directory", "status 1", "", false},
        {RUNS("'/app'"), "open /s/other: no such file or directory", "lacks", APP "volumeMounts[v].mountPath",
         false},
        {RUNS("'/app'"), "exec /app: no such file or directory", "interpreter", APP "image", true},
        {SCRIPT_VOLUME(",'items':[{'key':'plain','path':'p'}]") "," CONTAINER(SCRIPT_MOUNT),
         "open /s/plain: no such file or directory", "items", POD_SPEC "volumes[v].configMap.items", false},
        {"'volumes':[{'name':'v','hostPath':{}}]," CONTAINER(SCRIPT_MOUNT),
         "open /s/x: no such file or directory", "lacks", APP "volumeMounts[v].mountPath", true},
        {RUNS("'/app'"), "read /s: is a directory", "directory", APP "volumeMounts[v].subPath", false},
        {RUNS("'/app'"), "read /s/plain: is a directory", "status 1", "", false},
    };
    put("ConfigMap", "script",
        "{'data':{'dos.sh':'#!/bin/sh\\r\\nset -e\\r\\n','dos.py':'#!/usr/bin/python3\\r\\n',"
        "'bash.sh':'#!/bin/bash -e\\ncurl\\n','plain':'echo'}}");
    expect_all_explained(cases);
}

static void test_a_denied_access_is_compared_with_the_mode(void **state)
{
    (void)state;
#define AS_USER "'securityContext':{'runAsUser':7},"
    static const struct explanation cases[] = {
        {SCRIPT_VOLUME("") "," CONTAINER("'command':['/s/x']," SCRIPT_MOUNT), "exec /s/x: permission denied",
         "0644", POD_SPEC "volumes[v].configMap.defaultMode", false},
        {AS_USER SCRIPT_VOLUME(",'defaultMode':256") "," CONTAINER(SCRIPT_MOUNT),
         "open /s/x: permission denied", "0400", POD_SPEC "volumes[v].configMap.defaultMode", false},
        {AS_USER SCRIPT_VOLUME(",'defaultMode':493") "," CONTAINER(SCRIPT_MOUNT),
         "open /s/x: permission denied", "always read-only", APP "volumeMounts[v].mountPath", true},
        {AS_USER "'volumes':[{'name':'v','persistentVolumeClaim':{}}]," CONTAINER(SCRIPT_MOUNT),
         "open /s/x: permission denied", "fsGroup", POD_SPEC "securityContext.fsGroup", true},
        {AS_USER "'volumes':[{'name':'v','emptyDir':{}}]," CONTAINER(SCRIPT_MOUNT),
         "open /s/x: permission denied", "lacks a permission", POD_SPEC "securityContext.runAsUser", false},
        {AS_USER CONTAINER("'image':'a'"), "listen tcp :80: bind: permission denied", "below 1024",
         POD_SPEC "securityContext.runAsUser", false},
        {AS_USER CONTAINER("'image':'a'"), "listen tcp :8080: bind: permission denied", "lacks a permission",
         POD_SPEC "securityContext.runAsUser", false},
        {CONTAINER("'securityContext':{'privileged':true}"), "sysctl: read-only file system", "read-only", "",
         false},
        {CONTAINER("'securityContext':{'readOnlyRootFilesystem':true}"),
         "attempt to write a readonly database", "root file system",
         APP "securityContext.readOnlyRootFilesystem", true},
    };
    put("ConfigMap", "script", "{'data':{'x':'#!/bin/sh\\n'}}");
    expect_all_explained(cases);
}

static void test_other_logged_errors_are_compared_with_the_pod(void **state)
{
    (void)state;
#define LINKS "'enableServiceLinks':true," CONTAINER("'image':'a'")
    static const struct explanation cases[] = {
        {LINKS, "invalid port tcp://10.43.0.5:80", "NAME_PORT", POD_SPEC "enableServiceLinks", false},
        {LINKS, "invalid URL tcp://broker:1883", "status 1", "", false},
        {CONTAINER("'image':'a'"), "dial 127.0.0.1:5432: connection refused", "nothing listens", "", false},
        {CONTAINER("'image':'a'"), "dial 127.0.0.1:6060: connection refused", "cannot connect to a server",
         "", false},
        {CONTAINER("'image':'a'"), "connection refused, client: 127.0.0.1, upstream: 192.0.2.7:80",
         "cannot connect to a server", "", false},
        {"'hostNetwork':true," CONTAINER("'image':'a'"), "dial 127.0.0.1:5432: connection refused",
         "its node", "", false},
        {"'initContainers':[{'name':'setup'}]," CONTAINER("'image':'a'"), "bind: address already in use",
         "already in use", "", false},
        {"'volumes':[{'name':'v','emptyDir':{}}]," CONTAINER(SCRIPT_MOUNT),
         "inotify_add_watch: no space left on device", "inotify", "", false},
        {CONTAINER("'envFrom':[{'secretRef':{'name':'login'}}]"), "authentication failed", "newline",
         "data.pw", true},
        {CONTAINER("'envFrom':[{'secretRef':{'name':'extra','optional':true}}]"), "API_URL is not set",
         "optional", APP "envFrom[0].secretRef", true},
        {"'containers':[{'name':'app'},{'name':'other','env':[{'name':'API_URL'}]}]", "API_URL is not set",
         "not set", APP "env", false},
        {CONTAINER("'env':[{'name':'A','value':'$(HOSTNAME)'}]"), "bye", "not expanded", APP "env[A]", true},
        {CONTAINER("'env':[{'name':'A','value':'$(HOSTNAME)'}]"), "out of memory", "out of memory", "",
         false},
    };
    put("Secret", "login", "{'data':{'pw':'x'},'finalNewline':{'pw':true}}");
    put("Service", "web", "{'spec':{'clusterIPs':['10.43.0.5']}}");
    expect_all_explained(cases);
}

static void test_a_broken_dependency_is_a_guess_unless_it_is_logged(void **state)
{
    (void)state;
#define CALLS_DB CONTAINER("'args':['--db=db:5432']")
#define MOUNTS_TLS "'volumes':[{'name':'v','secret':{'secretName':'tls'}}]," CONTAINER("'image':'a'")
    static const struct explanation cases[] = {
        {CALLS_DB, "bye", "matches no pod", "spec.selector", true},
        {CALLS_DB, "dial 192.0.2.7:25: connection refused", "matches no pod", "spec.selector", true},
        {CALLS_DB, "dial 10.43.0.9:5432: connection refused", "matches no pod", "spec.selector", false},
        {MOUNTS_TLS, "bye", "expired", "", true},
        {MOUNTS_TLS, "x509: certificate has expired", "expired", "", false},
    };
    put("Service", "db",
        "{'spec':{'clusterIP':'10.43.0.9','selector':{'role':'db'},'ports':[{'port':5432}]}}");
    put("Secret", "tls", "{'certificate':{'until':1}}");
    expect_all_explained(cases);
}

static void test_a_full_volume_is_not_a_lack_of_memory(void **state)
{
    (void)state;
    put("Node", "barn", "{'status':{'conditions':[{'type':'MemoryPressure','status':'True'}]}}");
    logs("write /data/x: no space left on device", 1);
    expect("MemoryPressure Node, VolumeFull Pod");
}

static void test_an_exit_is_compared_with_the_events_of_its_container(void **state)
{
    (void)state;
#define EVENT(reason, more) \
    "{'reason':'" reason "','involvedObject':{'uid':'Pod/web'},'lastTimestamp':" AT("11:50:00") "," more "}"
    put("Pod", "web", "{'spec':{" CONTAINER("'livenessProbe':{'exec':{}}") "}}");
    crash();
    json_t *end = json_at(json_array_get(json_at(list_of("Pod"), "web", "status", "containerStatuses"), 0),
                          "lastState", "terminated");
    json_set_str(end, "startedAt", "2026-01-01T11:59:04Z");
    put("Event", "hook", EVENT("FailedPostStartHook", "'message':'of another container'"));
    put("Event", "kill", EVENT("Killing", "'message':'Container app failed liveness probe'"));
    expect("Unknown Pod");
    expect_part(first("cause", "message"), "exits with status 1");
    json_set_int(end, "exitCode", 137);
    expect("Unknown Pod");
    expect_part(first("cause", "message"), "liveness probe");
    put("Event", "kill", "{'message':'Container proxy failed liveness probe'}");
    expect("Unknown Pod");
    expect_part(first("cause", "message"), "exits with status 137");
    json_set_int(end, "exitCode", 127);
    expect("CannotStart Pod");
    assert_true(is_guess());
    logs("app: error while loading shared libraries: libssl.so.3: cannot open shared object file: No such "
         "file or directory",
         1);
    expect("LoggedError Pod");
    expect_part(first("cause", "message"), "library");
    assert_false(is_guess());
}

static void test_a_missing_pull_secret_is_compared_with_the_error(void **state)
{
    (void)state;
#define PULL(message)                                                                                    \
    "{'status':{" READY("False", "11:59:00") ",'containerStatuses':[{'name':'app','state':{'waiting':{'" \
                                             "reason':'ErrImagePull','message':'" message "'}}}]}}"
    list_of("Secret");
    put("Pod", "web", "{'spec':{'imagePullSecrets':[{'name':'gone'}]}}");
    put("Pod", "web", PULL("401 Unauthorized"));
    expect("MissingObject Secret");
    assert_false(is_guess());
    put("Pod", "web", PULL("shop:2: not found"));
    expect("MissingObject Secret");
    assert_true(is_guess());
    put("Pod", "web", PULL("lookup registry.example: no such host"));
    expect("ImagePullFailed Pod");
}

static void test_a_change_comes_with_what_is_wrong_with_it(void **state)
{
    (void)state;
    put("Pod", "web", "{'spec':{" RUNS("'/s/run'") "}}");
    put("ConfigMap", "script", "{'data':{'run':'#!/bin/sh\\n'}}");
    change("jane", US("11:58:00"), "ConfigMap", "script", "{'data':{'run':'#!/bin/sh\\r\\n'}}");
    replace_pod();
    crash();
    expect("BadConfiguration ConfigMap jane");
    expect_part(first("hint"), "CRLF");
}

/* ---- the volume trash ---- */

static json_t *recreate_claim(void)
{
    json_t *entry = jq("{'namespace':'shop','claim':'data','volume':'old','node':'barn','deleted':" AT(
        "11:00:05") ",'expires':'2026-01-02T11:00:05Z'}");
    json_array_append_new(facts.trash, entry);
    put("PersistentVolume", "new", "{}");
    put("PersistentVolumeClaim", "data",
        "{'metadata':{'creationTimestamp':" AT("11:00:00") "," OWNER(
            "Deployment") "},'spec':{'volumeName':'new'},'status':{'phase':'Bound'}}");
    put("Pod", "web",
        "{'spec':{'volumes':[{'name':'v','persistentVolumeClaim':{'claimName':'data'}}]," CONTAINER(
            SCRIPT_MOUNT) "}}");
    return entry;
}

static void test_a_new_claim_whose_data_is_in_the_trash(void **state)
{
    (void)state;
    json_t *entry = recreate_claim();
    put("PersistentVolumeClaim", "data",
        "{'metadata':{'annotations':{'pv.kubernetes.io/bind-completed':'yes',"
        "'pv.kubernetes.io/bound-by-controller':'yes'}}}");
    expect("DataInTrash PersistentVolumeClaim");
    assert_string_equal(first("symptom", "message"), "Deployment shop/web probably runs on an empty volume");
    expect_part(first("cause", "message"), "node barn until 2026-01-02T11:00:05Z");
    expect_part(first("hint"), "katena volume trash restore old");
    expect_part(first("hint"), "katena volume trash purge old");
    assert_string_equal(found("Deployment"), "DataInTrash PersistentVolumeClaim");
    json_set_str(entry, "namespace", "other");
    expect("");
    json_set_str(entry, "namespace", "shop");
    json_object_set_new(entry, "purging", json_true());
    expect("");
}

static void test_restored_data_that_is_not_in_use_yet(void **state)
{
    (void)state;
    recreate_claim();
    json_array_clear(facts.trash);
    put("PersistentVolume", "old", "{'metadata':{'annotations':{'katena.io/restored-from-trash':'uid'}}}");
    put("PersistentVolumeClaim", "second",
        "{'metadata':{'annotations':{'katena.io/restored-for':'data'}},'spec':{'volumeName':'old'},"
        "'status':{'phase':'Bound'}}");
    expect("DataInTrash PersistentVolumeClaim");
    expect_part(first("hint"), "katena volume swap shop/second");
    put("PersistentVolumeClaim", "second", "{'metadata':{'annotations':{'katena.io/former-volume':'new'}}}");
    expect("");
}

static void test_a_claim_that_has_its_data_or_needs_none(void **state)
{
    (void)state;
    static const char *const cases[][3] = {
        {"PersistentVolumeClaim", "data", "{'metadata':{" OWNER("Pod") "}}"},
        {"PersistentVolumeClaim", "data", "{'metadata':{'deletionTimestamp':" AT("11:59:59") "}}"},
        {"PersistentVolumeClaim", "data", "{'metadata':{'annotations':{'katena.io/former-volume':'old'}}}"},
        {"PersistentVolumeClaim", "data", "{'spec':{'dataSource':{'kind':'ClaimSnapshot','name':'night'}}}"},
        {"PersistentVolumeClaim", "data", "{'spec':{'volumeName':'old'}}"},
        {"PersistentVolumeClaim", "data",
         "{'metadata':{'annotations':{'pv.kubernetes.io/bind-completed':'yes'}}}"},
        {"PersistentVolume", "new", "{'metadata':{'annotations':{'katena.io/restored-from-trash':'uid'}}}"},
        {"PersistentVolume", "new", "{'metadata':{'annotations':{'katena.io/converted-from':'old'}}}"},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(*cases); i++) {
        recreate_claim();
        put("Pod", "web", "{'spec':{'volumes':[]}}");
        expect("DataInTrash PersistentVolumeClaim");
        put(cases[i][0], cases[i][1], cases[i][2]);
        expect("");
        put(cases[i][0], cases[i][1], NULL);
    }
}

static void test_what_charts_leave_unused(void **state)
{
    (void)state;
    put("Ingress", "web", NULL);
    put("Pod", "web", "{'spec':{" CONTAINER("'ports':[{'containerPort':8080},{'containerPort':9000}]") "}}");
    observe("Pod/web", jq("{'listening':{'9000':true}}"));
    expect_note("target port 8080"); /* a feature that is turned off */
    observe("Pod/web", jq("{'listening':{'9000':true,'80':true}}"));
    expect("PortMismatch Service");
    observe("Pod/web", jq("{'listening':{'9000':true,'8080':false}}"));
    expect("PortMismatch Service");
    observe("Pod/web", jq("{'listening':{'8080':true}}"));
    put("Deployment", "web",
        TEMPLATE("'volumes':[{'name':'v','configMap':{'name':'setting','optional':true}}]"));
    expect_note("similar name");
    put("Deployment", "web", "{" OF_CHART "}");
    expect("");
    assert_string_equal(note(), "");
}

/* ---- kinds of reported faults ---- */

static void logs_next(const char *text)
{
    json_array_append_new(
        json_at(facts.pods, "Pod/web", "log"),
        json_pack("{ss sI ss}", "container", "app", "time", (json_int_t)facts.now_us, "text", text));
}

static void test_the_place_of_an_error_is_not_its_subject(void **state)
{
    (void)state;
    static const struct explanation cases[] = {
        {RUNS("'/app'"), "open() \"/s/types\" failed (2: No such file or directory) in /s/conf:1", "hides",
         APP "volumeMounts[v].mountPath", false},
        {RUNS("'/app'"), "fopen(/s/types): No such file or directory in /s/conf on line 4", "hides",
         APP "volumeMounts[v].mountPath", false},
    };
    put("ConfigMap", "script", "{'data':{'conf':''}}");
    expect_all_explained(cases);
}

static void test_the_output_of_a_crash_is_its_last_error(void **state)
{
    (void)state;
    crash();
    logs("FATAL: lock file exists", 1);
    logs_next("shutting down");
    expect("Unknown Pod");
    assert_string_equal(first("output"), "FATAL: lock file exists");
}

static void fail_readiness(const char *message)
{
    put("Pod", "web", "{'spec':{" CONTAINER("'readinessProbe':{'exec':{}}") "}}");
    put("Pod", "web",
        "{'status':{" READY("False", "11:59:00") ",'containerStatuses':[{'name':'app','started':true,'state':"
                                                 "{'running':{'startedAt':" AT("11:00:00") "}}}]}}");
    put("Event", "e", EVENT("Unhealthy", "'type':'Warning'"));
    json_set_str(json_at(list_of("Event"), "e"), "message", message);
}

static void test_an_error_that_has_passed_does_not_explain_a_probe(void **state)
{
    (void)state;
    fail_readiness("Readiness probe failed: too many clients");
    logs("dial 127.0.0.1:6379: connection refused", 1);
    expect("LoggedError Pod");
    logs_next("connected");
    expect("Unknown Pod");
    expect_part(first("output"), "too many clients");
}

static void test_a_new_pod_may_wait_for_the_old_one(void **state)
{
    (void)state;
    fail_readiness("Readiness probe failed: ");
    put("Deployment", "web", "{'status':{'replicas':2,'readyReplicas':1}}");
    expect("Unknown Pod");
    assert_string_equal(first("hint"), "");
    logs("waiting for leadership", 1);
    assert_string_equal(found("Deployment"), "Unknown Pod");
    expect_part(first("hint"), "Recreate");
}

static void test_a_starved_pod_explains_its_closed_port(void **state)
{
    (void)state;
    put("Pod", "web", "{'spec':{" CONTAINER("'resources':{'limits':{'cpu':'10m'}}") "}}");
    observe("Pod/web", jq("{'listening':{},'cpu':{'now':10000000},'throttled':90}"));
    expect("CPUThrottled Pod");
    assert_string_equal(first("symptom", "object", "kind"), "Ingress");
}

static void test_a_job_may_complete_on_a_full_volume(void **state)
{
    (void)state;
    put("CronJob", "web", "{'status':{'lastSuccessfulTime':" AT("11:59:59") "}}");
    put("Job", "web", "{'metadata':{" OWNER("CronJob") "},'status':{'completionTime':" AT("11:59:59") "}}");
    put("Job", "web", "{'status':{'conditions':[{'type':'Complete','status':'True'}]}}");
    put("Pod", "web", "{'metadata':{" OWNER("Job") "},'status':{'phase':'Succeeded'}}");
    logs("dial 192.0.2.7:25: connection refused", 1);
    expect("");
    logs("write /data/dump: No space left on device", 1);
    expect("VolumeFull Pod");
    put("CronJob", "web", "{'status':{'lastSuccessfulTime':" AT("12:00:00") "}}");
    expect("");
}

static void test_a_client_may_ask_for_a_file_that_is_not_there(void **state)
{
    (void)state;
    put("ConfigMap", "script", "{'data':{'index.html':''}}");
    put("Pod", "web", "{'spec':{" RUNS("'/app'") "}}");
    logs("[error] open() \"/s/favicon.ico\" failed (2: No such file or directory), request: \"GET "
         "/favicon.ico\"",
         4);
    expect_note("favicon");
    logs("open /s/settings: no such file or directory", 4);
    expect("LoggedError Pod");
    put("Pod", "web", "{'spec':{'volumes':[{'name':'v','emptyDir':{}}]}}");
    expect_note("keeps logging errors");
}

static const struct CMUnitTest tests[] = {
    TEST(test_a_route_is_followed_to_the_port),
    TEST(test_a_reference_to_another_group_is_not_confused),
    TEST(test_conventions_give_way_to_the_controller),
    TEST(test_a_template_is_checked_before_it_has_pods),
    TEST(test_a_selector_without_pods),
    TEST(test_settings_that_do_not_arrive),
    TEST(test_conditions_and_phases),
    TEST(test_an_event_counts_while_it_repeats),
    TEST(test_a_volume_is_damaged_until_it_is_repaired),
    TEST(test_only_the_last_helm_revision_counts),
    TEST(test_what_may_be_intended_is_a_note_even_if_it_is_named),
    TEST(test_each_pod_has_to_serve_the_port),
    TEST(test_an_ip_block_is_compared_with_the_address),
    TEST(test_names_that_have_failed),
    TEST(test_a_refused_call_leads_to_the_closest_binding),
    TEST(test_a_budget_matters_when_a_pod_has_to_go),
    TEST(test_a_logged_error_leads_to_its_field),
    TEST(test_a_ready_pod_has_to_keep_logging_an_error),
    TEST(test_a_daemon_set_without_nodes),
    TEST(test_references_that_nothing_needs),
    TEST(test_a_closed_port_matters_if_it_is_used),
    TEST(test_a_service_that_serves_nothing),
    TEST(test_a_service_without_endpoints),
    TEST(test_an_expired_certificate_matters_if_it_is_used),
    TEST(test_a_rollout_may_be_held_on_purpose),
    TEST(test_a_cron_job_may_skip_a_run),
    TEST(test_conditions_of_what_works),
    TEST(test_an_ingress_controller_need_not_publish_an_address),
    TEST(test_a_cordon_evicts_nothing),
    TEST(test_a_pod_that_works),
    TEST(test_a_server_may_start_in_spite_of_an_error),
    TEST(test_a_second_container_may_still_be_working),
    TEST(test_a_missing_file_is_looked_up_in_its_volume),
    TEST(test_a_denied_access_is_compared_with_the_mode),
    TEST(test_other_logged_errors_are_compared_with_the_pod),
    TEST(test_a_broken_dependency_is_a_guess_unless_it_is_logged),
    TEST(test_a_full_volume_is_not_a_lack_of_memory),
    TEST(test_an_exit_is_compared_with_the_events_of_its_container),
    TEST(test_a_missing_pull_secret_is_compared_with_the_error),
    TEST(test_a_change_comes_with_what_is_wrong_with_it),
    TEST(test_a_new_claim_whose_data_is_in_the_trash),
    TEST(test_restored_data_that_is_not_in_use_yet),
    TEST(test_a_claim_that_has_its_data_or_needs_none),
    TEST(test_what_charts_leave_unused),
    TEST(test_the_place_of_an_error_is_not_its_subject),
    TEST(test_the_output_of_a_crash_is_its_last_error),
    TEST(test_an_error_that_has_passed_does_not_explain_a_probe),
    TEST(test_a_new_pod_may_wait_for_the_old_one),
    TEST(test_a_starved_pod_explains_its_closed_port),
    TEST(test_a_job_may_complete_on_a_full_volume),
    TEST(test_a_client_may_ask_for_a_file_that_is_not_there),
};
UNIT_MAIN(tests)
