/* Where pods go, and the words when they go nowhere. */
#include "json_text.h"

#include "base/mem.h"
#include "codec/json.h"
#include "scheduler/decide_internal.h"
#include "scheduler/images.h"

static void add_node(struct sched_model *m, const char *name, const char *spec, const char *labels)
{
    json_auto_t *node =
        jq("{'metadata':{'name':'%s','labels':%s},'spec':%s,'status':{'allocatable':{'cpu':'4',"
           "'memory':'8Gi','pods':'110','ephemeral-storage':'100Gi'}}}",
           name, labels, spec);
    assert_true(sched_model_set_node(m, node));
    assert_false(sched_model_set_node(m, node));
}

/* A pod with this spec (its first container's resources apart), on a node or none. */
static json_t *pod_of(const char *name, const char *node, const char *cpu, const char *labels,
                      const char *extra)
{
    return jq(
        "{'metadata':{'name':'%s','namespace':'default','uid':'%s','labels':%s},'spec':{%s'nodeName':'%s',"
        "'containers':[{'name':'c','resources':{'requests':{'cpu':'%s'}}}]}}",
        name, name, labels, extra, node, cpu);
}

static void place(struct sched_model *m, const char *name, const char *node, const char *cpu,
                  const char *labels, const char *extra)
{
    json_auto_t *pod = pod_of(name, node, cpu, labels, extra);
    sched_model_set_pod(m, pod);
}

/* The node for a pod, or the message. The caller frees it. */
static char *decide(const struct sched_model *m, const json_t *pod)
{
    struct sched_decision decision;
    sched_decide(&decision, m, pod, NULL);
    free(decision.victims);
    return decision.node ? strdup(decision.node->name) : decision.message;
}

#define assert_decides(model, expected, cpu, labels, extra)        \
    do {                                                           \
        json_auto_t *pod_ = pod_of("new", "", cpu, labels, extra); \
        char *got_ = decide(model, pod_);                          \
        assert_string_equal(got_, expected);                       \
        free(got_);                                                \
    } while (0)

static void test_no_nodes(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    assert_decides(&m, "no nodes available to schedule pods", "1", "{}", "");
    sched_model_free(&m);
}

/* A pod goes where it is isolated as it says, and waits where that is nowhere. */
static void test_isolation_that_a_node_cannot_give(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "n1", "{}", "{}");
    assert_decides(&m,
                   "0/1 nodes are available: 1 node(s) didn't support AppArmor. no new claims to deallocate, "
                   "preemption: 0/1 nodes are available: 1 Preemption is not helpful for scheduling.",
                   "1", "{}", "'securityContext':{'appArmorProfile':{'type':'RuntimeDefault'}},");
    json_auto_t *node =
        jq("{'metadata':{'name':'n2'},'status':{'allocatable':{'cpu':'4','memory':'8Gi','pods':'110'}}}");
    assert_true(sched_model_set_node(&m, node));
    json_object_set_new(json_object_get(node, "status"), "declaredFeatures", jq("['AppArmor']"));
    assert_true(sched_model_set_node(&m, node));
    assert_decides(&m, "n2", "1", "{}", "'securityContext':{'appArmorProfile':{'type':'RuntimeDefault'}},");
    sched_model_free(&m);
}

static void test_reputation_is_a_weak_preference(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "bad", "{}", "{'host':'bad','ssd':'1'}");
    add_node(&m, "good", "{}", "{'host':'good'}");
    /* With so many pods, one more makes a difference of a few points only. */
    for (int i = 0; i < 41; i++) {
        mem_auto char *name = mem_printf("web-%d", i);
        place(&m, name, i % 2 ? "bad" : "good", "10m", "{'app':'web'}", "");
    }
    assert_decides(&m, "bad", "10m", "{}", "");
    m.preference = jq("{'bad':0,'good':1000}");
    assert_decides(&m, "good", "10m", "{}", "");
    assert_decides(
        &m, "bad", "10m", "{'app':'web'}",
        "'topologySpreadConstraints':[{'maxSkew':1,'topologyKey':'host','whenUnsatisfiable':'ScheduleAnyway',"
        "'labelSelector':{'matchLabels':{'app':'web'}}}],");
    assert_decides(&m, "bad", "10m", "{}",
                   "'affinity':{'nodeAffinity':{'preferredDuringSchedulingIgnoredDuringExecution':["
                   "{'weight':100,'preference':{'matchExpressions':[{'key':'host','operator':'Exists'}]}},"
                   "{'weight':1,'preference':{'matchExpressions':[{'key':'ssd','operator':'Exists'}]}}]}},");
    place(&m, "large", "good", "2", "{}", "");
    assert_decides(&m, "bad", "10m", "{}", "");
    sched_model_free(&m);
}

static void test_resources(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "n1", "{}", "{}");
    assert_decides(&m, "n1", "4", "{}", "");
    assert_decides(&m,
                   "0/1 nodes are available: 1 Insufficient cpu. no new claims to deallocate, preemption: "
                   "0/1 nodes are available: 1 Preemption is "
                   "not helpful for scheduling.",
                   "5", "{}", "");
    place(&m, "a", "n1", "3", "{}", "");
    assert_decides(&m,
                   "0/1 nodes are available: 1 Insufficient cpu. no new claims to deallocate, preemption: "
                   "0/1 nodes are available: 1 No preemption "
                   "victims found for incoming pod.",
                   "2", "{}", "");
    assert_decides(&m, "n1", "1", "{}", "");
    assert_true(sched_model_remove_pod(&m, "default/a"));
    assert_decides(&m, "n1", "2", "{}", "");
    assert_false(sched_model_remove_pod(&m, "default/a"));
    sched_model_free(&m);
}

static void test_init_containers_and_extended_resources(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "n1", "{}", "{}");
    json_auto_t *pod =
        jq("{'metadata':{'name':'p','namespace':'default'},'spec':{'initContainers':["
           "{'resources':{'requests':{'cpu':'2'}}},"
           "{'restartPolicy':'Always','resources':{'requests':{'cpu':'500m'}}},"
           "{'resources':{'requests':{'cpu':'3'}}}],"
           "'containers':[{'resources':{'requests':{'cpu':'1','memory':'1Gi','example.com/gpu':'2'}}}],"
           "'overhead':{'cpu':'100m'}}}");
    struct sched_resources r;
    int64_t cpu, memory;
    sched_requests(pod, &r, &cpu, &memory);
    assert_int_equal(r.cpu_milli, 3600); /* the last init container beside the sidecar, and the overhead */
    assert_int_equal(r.memory, 1LL << 30);
    assert_int_equal(json_int_or(0, r.extended, "example.com/gpu"), 2);
    sched_resources_free(&r);
    char *message = decide(&m, pod);
    assert_string_equal(message, "0/1 nodes are available: 1 Insufficient example.com/gpu. no new claims to "
                                 "deallocate, preemption: 0/1 nodes are "
                                 "available: 1 Preemption is not helpful for scheduling.");
    free(message);
    sched_model_free(&m);
}

static void test_reasons_are_counted_and_sorted(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "n1", "{'unschedulable':true}", "{}");
    add_node(&m, "n2", "{'taints':[{'key':'a','value':'b','effect':'NoSchedule'}]}", "{}");
    add_node(&m, "n3", "{}", "{}");
    add_node(&m, "n4", "{}", "{'disk':'ssd'}");
    place(&m, "a", "n4", "4", "{}", "");
    assert_decides(
        &m,
        "0/4 nodes are available: 1 Insufficient cpu, 1 node(s) didn't match Pod's node affinity/selector, "
        "1 node(s) had untolerated taint(s), 1 node(s) were unschedulable. no new claims to deallocate, "
        "preemption: 0/4 nodes are "
        "available: 1 No preemption victims found for incoming pod, 3 Preemption is not helpful for "
        "scheduling.",
        "1", "{}", "'nodeSelector':{'disk':'ssd'},");
    assert_decides(&m, "n2", "1", "{}",
                   "'tolerations':[{'key':'a','operator':'Exists'}],'affinity':{'nodeAffinity':{"
                   "'requiredDuringSchedulingIgnoredDuringExecution':{'nodeSelectorTerms':[{'matchFields':[{"
                   "'key':'metadata.name','operator':'In','values':['n2']}]}]}}},");
    sched_model_free(&m);
}

static void test_node_affinity_operators(void **state)
{
    (void)state;
    static const struct {
        const char *requirement;
        bool matches;
    } cases[] = {
        {"{'key':'disk','operator':'In','values':['ssd','hdd']}", true},
        {"{'key':'disk','operator':'NotIn','values':['ssd']}", false},
        {"{'key':'none','operator':'NotIn','values':['ssd']}", true},
        {"{'key':'disk','operator':'Exists'}", true},
        {"{'key':'disk','operator':'DoesNotExist'}", false},
        {"{'key':'size','operator':'Gt','values':['9']}", true},
        {"{'key':'size','operator':'Lt','values':['10']}", false},
        {"{'key':'disk','operator':'Gt','values':['9']}", false},
    };
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "n1", "{}", "{'disk':'ssd','size':'10'}");
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        json_auto_t *term = jq("{'matchExpressions':[%s]}", cases[i].requirement);
        assert_int_equal(sched_term_matches(m.nodes[0], term), cases[i].matches);
    }
    json_auto_t *empty = json_object();
    assert_false(sched_term_matches(m.nodes[0], empty));
    sched_model_free(&m);
}

static void test_host_ports(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "n1", "{}", "{}");
    json_auto_t *a =
        jq("{'metadata':{'name':'a','namespace':'default'},'spec':{'nodeName':'n1','containers':[{'ports':["
           "{'containerPort':80,'hostPort':80,'hostIP':'127.0.0.1'}]}]}}");
    sched_model_set_pod(&m, a);
    json_auto_t *b = jq("{'metadata':{'name':'b','namespace':'default'},'spec':{'containers':[{'ports':["
                        "{'containerPort':80,'hostPort':80}]}]}}");
    char *message = decide(&m, b);
    assert_string_equal(
        message, "0/1 nodes are available: 1 node(s) didn't have free ports for the requested pod ports. "
                 "no new claims to deallocate, preemption: 0/1 nodes are available: 1 No preemption victims "
                 "found for incoming pod.");
    free(message);
    json_t *port =
        json_array_get(json_object_get(json_array_get(json_at(b, "spec", "containers"), 0), "ports"), 0);
    json_set_str(port, "hostIP", "127.0.0.2");
    message = decide(&m, b);
    assert_string_equal(message, "n1");
    free(message);
    sched_model_free(&m);
}

/* Whether a pod with these members of its spec goes to the one node, which has a pod with those. */
static bool fits_beside(const char *there, const char *members, const char *refusal)
{
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "n1", "{}", "{}");
    json_auto_t *a = jq("{'metadata':{'name':'a','namespace':'default'},'spec':{'nodeName':'n1',%s}}", there);
    json_auto_t *b = jq("{'metadata':{'name':'b','namespace':'default'},'spec':{%s}}", members);
    sched_model_set_pod(&m, a);
    char *message = decide(&m, b);
    bool fits = !strcmp(message, "n1");
    assert_true(fits || strstr(message, refusal));
    free(message);
    sched_model_remove_pod(&m, "default/a");
    message = decide(&m, b);
    assert_string_equal(message, "n1");
    free(message);
    sched_model_free(&m);
    return fits;
}

static void test_host_ports_of_init_containers(void **state)
{
    (void)state;
    const char *app = "'containers':[{'ports':[{'hostPort':80}]}]",
               *sidecar = "'initContainers':[{'restartPolicy':'Always','ports':[{'hostPort':80}]}]",
               *init = "'initContainers':[{'ports':[{'hostPort':80}]}]";
    assert_false(fits_beside(sidecar, app, "free ports"));
    assert_false(fits_beside(app, sidecar, "free ports"));
    assert_true(fits_beside(init, app, "free ports"));
}

#define ISCSI(iqn, read_only) "'volumes':[{'iscsi':{'iqn':'" iqn "','readOnly':" read_only "}}]"

static void test_inline_disks(void **state)
{
    (void)state;
    const char *refusal = "1 node(s) had no available disk";
    assert_false(fits_beside(ISCSI("a", "false"), ISCSI("a", "false"), refusal));
    assert_false(fits_beside(ISCSI("a", "false"), ISCSI("a", "true"), refusal));
    assert_false(fits_beside(ISCSI("a", "true"), ISCSI("a", "false"), refusal));
    assert_true(fits_beside(ISCSI("a", "true"), ISCSI("a", "true"), refusal));
    assert_true(fits_beside(ISCSI("a", "false"), ISCSI("b", "false"), refusal));
}

#define TERM(app) "[{'topologyKey':'zone','labelSelector':{'matchLabels':{'app':'" app "'}}}]"
#define REQUIRED(kind, app) \
    "'affinity':{'" kind "':{'requiredDuringSchedulingIgnoredDuringExecution':" TERM(app) "}},"

static void three_zones(struct sched_model *m)
{
    sched_model_init(m);
    add_node(m, "n1", "{}", "{'zone':'a'}");
    add_node(m, "n2", "{}", "{'zone':'b'}");
    add_node(m, "n3", "{}", "{}");
}

static void test_pod_affinity(void **state)
{
    (void)state;
    struct sched_model m;
    three_zones(&m);
    place(&m, "db", "n2", "1", "{'app':'db'}", "");
    assert_decides(&m, "n2", "1", "{'app':'web'}", REQUIRED("podAffinity", "db"));
    assert_decides(&m,
                   "0/3 nodes are available: 3 node(s) didn't match pod affinity rules. no new claims to "
                   "deallocate, preemption: 0/3 nodes are "
                   "available: 3 Preemption is not helpful for scheduling.",
                   "1", "{'app':'web'}", REQUIRED("podAffinity", "cache"));
    /* The first of a group that wants to be together may go to any zone. */
    json_auto_t *first = pod_of("new", "", "1", "{'app':'cache'}", REQUIRED("podAffinity", "cache"));
    char *node = decide(&m, first);
    assert_true(!strcmp(node, "n1") || !strcmp(node, "n2"));
    free(node);
    sched_model_free(&m);
}

/* To be near others means near one that all terms select. */
static void test_pod_affinity_of_several_terms(void **state)
{
    (void)state;
    struct sched_model m;
    three_zones(&m);
    place(&m, "db", "n1", "1", "{'app':'db'}", "");
    place(&m, "old", "n1", "1", "{'tier':'data'}", "");
    place(&m, "both", "n2", "1", "{'app':'db','tier':'data'}", "");
    assert_decides(&m, "n2", "1", "{}",
                   "'affinity':{'podAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':["
                   "{'topologyKey':'zone','labelSelector':{'matchLabels':{'app':'db'}}},"
                   "{'topologyKey':'zone','labelSelector':{'matchLabels':{'tier':'data'}}}]}},");
    sched_model_free(&m);
}

static void test_terms_select_namespaces(void **state)
{
    (void)state;
    static const struct {
        const char *where;
        bool near;
    } cases[] = {
        {"", false},
        {"'namespaces':['other'],", true},
        {"'namespaces':['third'],", false},
        {"'namespaceSelector':{},", true},
        {"'namespaceSelector':{'matchLabels':{'team':'a'}},", true},
        {"'namespaceSelector':{'matchLabels':{'team':'b'}},", false},
        {"'namespaces':['other'],'namespaceSelector':{'matchLabels':{'team':'b'}},", true},
    };
    struct sched_model m;
    three_zones(&m);
    json_auto_t *labels = jq("{'team':'a'}");
    assert_true(sched_model_set_namespace(&m, "other", labels));
    assert_false(sched_model_set_namespace(&m, "other", labels));
    json_auto_t *db =
        jq("{'metadata':{'name':'db','namespace':'other','labels':{'app':'db'}},'spec':{'nodeName':'n2'}}");
    sched_model_set_pod(&m, db);
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        mem_auto char *affinity =
            mem_printf("'affinity':{'podAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':[{%s"
                       "'topologyKey':'zone','labelSelector':{'matchLabels':{'app':'db'}}}]}},",
                       cases[i].where);
        json_auto_t *pod = pod_of("new", "", "1", "{}", affinity);
        char *got = decide(&m, pod);
        assert_int_equal(!strcmp(got, "n2"), cases[i].near);
        free(got);
    }
    sched_model_free(&m);
}

static void test_pod_anti_affinity(void **state)
{
    (void)state;
    struct sched_model m;
    three_zones(&m);
    add_node(&m, "n4", "{'unschedulable':true}", "{}");
    place(&m, "w1", "n1", "1", "{'app':'web'}", REQUIRED("podAntiAffinity", "web"));
    place(&m, "fill", "n3", "4", "{}", "");
    assert_decides(&m, "n2", "1", "{'app':'web'}", REQUIRED("podAntiAffinity", "web"));
    /* It also holds against a pod that asks for nothing itself. */
    place(&m, "fill2", "n2", "4", "{}", "");
    assert_decides(
        &m,
        "0/4 nodes are available: 1 node(s) didn't satisfy existing pods anti-affinity rules, 1 node(s) were "
        "unschedulable, 2 Insufficient cpu. no new claims to deallocate, preemption: 0/4 nodes are "
        "available: 1 Preemption is not helpful "
        "for scheduling, 3 No preemption victims found for incoming pod.",
        "1", "{'app':'web'}", "");
    sched_model_free(&m);
}

static void test_topology_spread(void **state)
{
    (void)state;
    struct sched_model m;
    three_zones(&m);
    static const char spread[] =
        "'topologySpreadConstraints':[{'maxSkew':1,'topologyKey':'zone','whenUnsatisfiable':"
        "'DoNotSchedule','labelSelector':{'matchLabels':{'app':'web'}}}],";
    place(&m, "w1", "n1", "100m", "{'app':'web'}", "");
    assert_decides(&m, "n2", "100m", "{'app':'web'}", spread);
    place(&m, "fill", "n2", "4", "{}", "");
    assert_decides(
        &m,
        "0/3 nodes are available: 1 Insufficient cpu, 1 node(s) didn't match pod topology spread "
        "constraints, 1 node(s) didn't match pod topology spread constraints (missing required label). "
        "no new claims to deallocate, preemption: 0/3 nodes are available: 1 Preemption is not helpful for "
        "scheduling, 2 No preemption "
        "victims found for incoming pod.",
        "100m", "{'app':'web'}", spread);
    sched_model_free(&m);
}

#define SPREAD(extra)                                                                              \
    "'topologySpreadConstraints':[{" extra "'maxSkew':1,'topologyKey':'zone','whenUnsatisfiable':" \
    "'DoNotSchedule','labelSelector':{'matchLabels':{'app':'web'}}}],"

/* Which nodes count as places to spread over. */
static void test_spread_policies(void **state)
{
    (void)state;
    static const struct {
        const char *spec;
        bool fits;
    } cases[] = {
        {SPREAD(""), false}, /* the zone of the tainted node has none */
        {SPREAD("'nodeTaintsPolicy':'Honor',"), true},
        {SPREAD("'nodeTaintsPolicy':'Honor','minDomains':2,"), true},
        {SPREAD("'nodeTaintsPolicy':'Honor','minDomains':3,"), false},
        {"'nodeSelector':{'disk':'ssd'}," SPREAD(""), true},
        {"'nodeSelector':{'disk':'ssd'}," SPREAD("'nodeAffinityPolicy':'Ignore',"), false},
    };
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "n1", "{}", "{'zone':'a','disk':'ssd'}");
    add_node(&m, "n2", "{}", "{'zone':'b','disk':'ssd'}");
    add_node(&m, "n3", "{'taints':[{'key':'k','effect':'NoSchedule'}]}", "{'zone':'c'}");
    place(&m, "w1", "n1", "100m", "{'app':'web'}", "");
    place(&m, "w2", "n2", "100m", "{'app':'web'}", "");
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        json_auto_t *pod = pod_of("new", "", "100m", "{'app':'web'}", cases[i].spec);
        char *got = decide(&m, pod);
        assert_int_equal(got[0] == 'n', cases[i].fits);
        free(got);
    }
    /* Who is leaving does not count. */
    json_auto_t *leaving = pod_of("w1", "n1", "100m", "{'app':'web'}", "");
    json_set_str(json_object_get(leaving, "metadata"), "deletionTimestamp", "2026-01-01T00:00:00Z");
    sched_model_set_pod(&m, leaving);
    assert_decides(&m, "n1", "100m", "{'app':'web'}", SPREAD(""));
    sched_model_free(&m);
}

#define PREFERRED(kind, app)                                                                    \
    "'affinity':{'" kind "':{'preferredDuringSchedulingIgnoredDuringExecution':[{'weight':10,'" \
    "podAffinityTerm':{'topologyKey':'zone','labelSelector':{'matchLabels':{'app':'" app "'}}}}]}},"

static void test_preferences_among_pods(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "n1", "{}", "{'zone':'a'}");
    add_node(&m, "n2", "{}", "{'zone':'b'}");
    place(&m, "db", "n2", "1", "{'app':'db'}", "");
    assert_decides(&m, "n1", "1", "{}", ""); /* the emptier one */
    assert_decides(&m, "n2", "1", "{}", PREFERRED("podAffinity", "db"));
    place(&m, "fill", "n1", "2", "{}", "");
    assert_decides(&m, "n2", "1", "{}", "");
    assert_decides(&m, "n1", "1", "{}", PREFERRED("podAntiAffinity", "db"));
    /* The wishes of those that are there count as much. */
    place(&m, "db", "n2", "1", "{'app':'db'}", PREFERRED("podAntiAffinity", "web"));
    assert_decides(&m, "n1", "1", "{'app':'web'}", "");
    place(&m, "fill", "n1", "2", "{}", PREFERRED("podAffinity", "api"));
    assert_decides(&m, "n1", "1", "{'app':'api'}", "");
    sched_model_free(&m);
}

static void test_spreads_over_zones_where_it_can(void **state)
{
    (void)state;
    static const char anyway[] = "'topologySpreadConstraints':[{'maxSkew':1,'topologyKey':'zone',"
                                 "'whenUnsatisfiable':'ScheduleAnyway','labelSelector':{'matchLabels':{'app':"
                                 "'web'}}}],";
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "n1", "{}", "{'zone':'a'}");
    add_node(&m, "n2", "{}", "{'zone':'b'}");
    add_node(&m, "n3", "{}", "{'zone':'b'}");
    place(&m, "w1", "n2", "100m", "{'app':'web'}", "");
    place(&m, "fill", "n1", "2", "{}", "");
    assert_decides(&m, "n3", "100m", "{}", "");
    assert_decides(&m, "n1", "100m", "{'app':'web'}", anyway);
    place(&m, "full", "n1", "2", "{}", "");
    assert_decides(&m, "n3", "100m", "{'app':'web'}", anyway);
    sched_model_free(&m);
}

/* A pod of some priority. */
static json_t *ranked(const char *name, const char *node, const char *cpu, int priority, const char *extra)
{
    mem_auto char *spec = mem_printf("'priority':%d,%s", priority, extra);
    return pod_of(name, node, cpu, "{'app':'web'}", spec);
}

static void place_ranked(struct sched_model *m, const char *name, const char *node, const char *cpu,
                         int priority)
{
    json_auto_t *pod = ranked(name, node, cpu, priority, "");
    sched_model_set_pod(m, pod);
}

/* "n1: a b" for the node and the pods that have to leave it, else the message. */
static char *preempt(const struct sched_model *m, const json_t *pod)
{
    struct sched_decision d;
    sched_decide(&d, m, pod, NULL);
    assert_null(d.node);
    if (!d.victim_count)
        return d.message;
    struct buf text = BUF_INIT;
    buf_printf(&text, "%s:", d.nominated);
    for (size_t i = 0; i < d.victim_count; i++)
        buf_printf(&text, " %s", strchr(d.victims[i]->key, '/') + 1);
    free(d.message);
    free(d.victims);
    return buf_steal(&text);
}

#define assert_preempts(model, expected, cpu, priority, extra)       \
    do {                                                             \
        json_auto_t *pod_ = ranked("new", "", cpu, priority, extra); \
        char *got_ = preempt(model, pod_);                           \
        assert_string_equal(got_, expected);                         \
        free(got_);                                                  \
    } while (0)

static void test_preemption_takes_the_least(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "n1", "{}", "{}");
    add_node(&m, "n2", "{}", "{}");
    place_ranked(&m, "a", "n1", "1", 5);
    place_ranked(&m, "b", "n1", "1", 1);
    place_ranked(&m, "c", "n1", "2", 2);
    place_ranked(&m, "d", "n2", "4", 3);
    assert_preempts(&m, "n1: b", "1", 10, "");   /* who matters less goes, … */
    assert_preempts(&m, "n1: c", "2", 10, "");   /* … and no more than have to */
    assert_preempts(&m, "n1: c b", "3", 10, ""); /* the most important victim decides */
    assert_preempts(&m, "n2: d", "4", 10, "");
    assert_preempts(&m, "n1: b", "1", 2, "");
    assert_preempts(&m,
                    "0/2 nodes are available: 2 Insufficient cpu. no new claims to deallocate, preemption: "
                    "0/2 nodes are available: 1 Insufficient cpu, 1 No preemption victims found for incoming "
                    "pod.",
                    "2", 2, "");
    assert_preempts(&m,
                    "0/2 nodes are available: 2 Insufficient cpu. no new claims to deallocate, preemption: "
                    "not eligible due to preemptionPolicy=Never.",
                    "1", 10, "'preemptionPolicy':'Never',");
    sched_model_free(&m);
}

/* Pods whose budgets allow it go first, though they matter more. */
static void test_preemption_keeps_to_budgets(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "n1", "{}", "{}");
    place_ranked(&m, "a", "n1", "2", 1);
    place_ranked(&m, "b", "n1", "2", 5);
    json_auto_t *budget =
        jq("{'metadata':{'name':'x','namespace':'default','uid':'u'},'spec':{'selector':{}},"
           "'status':{'disruptionsAllowed':1}}");
    sched_model_set_budget(&m, budget);
    assert_preempts(&m, "n1: b", "2", 10, ""); /* it takes the one disruption, and a would be one too many */
    add_node(&m, "n2", "{}", "{}");
    place_ranked(&m, "c", "n2", "4", 7);
    assert_preempts(&m, "n2: c", "4", 10, ""); /* one victim that may go, not two of which one may not */
    sched_model_remove_budget(&m, budget);
    assert_preempts(&m, "n1: a", "2", 10, "");
    assert_preempts(&m, "n1: b a", "4", 10, "");
    sched_model_free(&m);
}

/* What counts among pods is counted anew as some are thought away. */
static void test_preemption_of_who_is_in_the_way(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "n1", "{}", "{'zone':'a'}");
    add_node(&m, "n2", "{}", "{'zone':'b'}");
    place_ranked(&m, "a", "n1", "1", 1);
    place_ranked(&m, "b", "n1", "1", 2);
    place_ranked(&m, "c", "n2", "1", 3);
    assert_preempts(&m, "n1: b a", "1", 10, REQUIRED("podAntiAffinity", "web"));
    place_ranked(&m, "c", "n2", "1", 2);
    assert_preempts(&m, "n2: c", "1", 10, REQUIRED("podAntiAffinity", "web"));
    sched_model_free(&m);
}

static void test_room_is_kept_for_the_nominated(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "n1", "{}", "{}");
    json_auto_t *chosen = ranked("chosen", "", "3", 10, "");
    sched_model_nominate(&m, chosen, "n1");
    assert_preempts(&m,
                    "0/1 nodes are available: 1 Insufficient cpu. no new claims to deallocate, preemption: "
                    "0/1 nodes are available: 1 No preemption victims found for incoming pod.",
                    "2", 0, "");
    assert_decides(&m, "n1", "1", "{}", "");
    assert_decides(&m, "n1", "2", "{}", "'priority':11,");
    char *own = decide(&m, chosen);
    assert_string_equal(own, "n1");
    free(own);
    sched_model_denominate(&m, "default/chosen");
    assert_decides(&m, "n1", "2", "{}", "");
    sched_model_free(&m);
}

/* Others are not driven out while the first ones are still leaving. */
static void test_waits_for_victims_to_leave(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "n1", "{}", "{}");
    json_auto_t *victim = ranked("a", "n1", "3", 1, "");
    json_set_str(json_object_get(victim, "metadata"), "deletionTimestamp", "2026-01-01T00:00:00Z");
    json_object_set_new(victim, "status",
                        jq("{'conditions':[{'type':'DisruptionTarget','reason':'PreemptionByScheduler'}]}"));
    sched_model_set_pod(&m, victim);
    json_auto_t *pod = ranked("new", "", "2", 10, "");
    json_object_set_new(pod, "status", jq("{'nominatedNodeName':'n1'}"));
    struct sched_decision d;
    sched_decide(&d, &m, pod, NULL);
    assert_null(d.nominated);
    assert_string_equal(d.message,
                        "0/1 nodes are available: 1 Insufficient cpu. no new claims to deallocate, "
                        "preemption: not eligible due to a terminating pod on the nominated node.");
    free(d.message);
    sched_model_free(&m);
}

static void test_scores(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "busy", "{}", "{}");
    add_node(&m, "free", "{}", "{'disk':'ssd'}");
    place(&m, "a", "busy", "3", "{}", "");
    assert_decides(&m, "free", "500m", "{}", "");
    add_node(&m, "soft", "{'taints':[{'key':'x','effect':'PreferNoSchedule'}]}", "{}");
    place(&m, "b", "free", "1", "{}", "");
    assert_decides(&m, "free", "500m", "{}", ""); /* the emptiest one asks not to be used */
    sched_model_remove_node(&m, "soft");
    place(&m, "c", "free", "1500m", "{}", "");
    place(&m, "a", "busy", "2", "{}", "");
    assert_decides(
        &m, "free", "500m", "{}",
        "'affinity':{'nodeAffinity':{'preferredDuringSchedulingIgnoredDuringExecution':[{'weight':1,"
        "'preference':{'matchExpressions':[{'key':'disk','operator':'Exists'}]}}]}},");
    sched_model_free(&m);
}

/* The pods of one controller spread over equal nodes, and the same question has the same answer. */
static void test_spreads_and_repeats(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    add_node(&m, "n1", "{}", "{}");
    add_node(&m, "n2", "{}", "{}");
    add_node(&m, "n3", "{}", "{}");
    int on[3] = {0};
    for (int i = 0; i < 9; i++) {
        json_auto_t *pod =
            jq("{'metadata':{'name':'p%d','namespace':'default','uid':'u%d','ownerReferences':[{"
               "'controller':true,'uid':'rs'}]},'spec':{'containers':[{}]}}",
               i, i);
        char *first = decide(&m, pod), *second = decide(&m, pod);
        assert_string_equal(first, second);
        on[first[1] - '1']++;
        sched_model_assume(&m, pod, first);
        free(first);
        free(second);
    }
    assert_true(on[0] == 3 && on[1] == 3 && on[2] == 3);
    sched_model_unassume(&m, "default/p0", "another uid");
    assert_non_null(sched_model_pod(&m, "default/p0"));
    sched_model_unassume(&m, "default/p0", "u0");
    assert_null(sched_model_pod(&m, "default/p0"));
    sched_model_free(&m);
}

static void test_node_that_comes_later_knows_its_pods(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    for (int i = 0; i < 200; i++) {
        char name[16];
        snprintf(name, sizeof(name), "p%d", i);
        place(&m, name, "n1", "10m", "{}", "");
    }
    add_node(&m, "n1", "{}", "{}");
    assert_int_equal(m.nodes[0]->pod_count, 200);
    assert_int_equal(m.nodes[0]->requested.cpu_milli, 2000);
    assert_decides(&m,
                   "0/1 nodes are available: 1 Too many pods. no new claims to deallocate, preemption: 0/1 "
                   "nodes are available: 1 No preemption "
                   "victims found for incoming pod.",
                   "10m", "{}", "");
    sched_model_free(&m);
}

/* Only some nodes are compared, but none is overlooked. */
static void test_large_cluster(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    for (int i = 0; i < 300; i++) {
        mem_auto char *name = mem_printf("n%03d", i),
                      *labels = mem_printf("{'own':'%s','zone':'%d'}", name, i / 100);
        add_node(&m, name, "{}", labels);
    }
    for (int i = 0; i < 300; i++) {
        const char *name = m.nodes[i]->name;
        mem_auto char *selector = mem_printf("'nodeSelector':{'own':'%s'},", name);
        assert_decides(&m, name, "1", "{}", selector);
    }
    assert_decides(
        &m,
        "0/300 nodes are available: 300 Insufficient cpu. no new claims to deallocate, preemption: "
        "0/300 nodes are available: 300 Preemption is not helpful for scheduling.",
        "5", "{}", "");
    for (int i = 0; i < 30; i++) { /* every zone is among those that are compared */
        mem_auto char *name = mem_printf("p%d", i);
        json_auto_t *pod = pod_of(
            name, "", "1", "{}",
            "'affinity':{'nodeAffinity':{'preferredDuringSchedulingIgnoredDuringExecution':[{'weight':1,"
            "'preference':{'matchExpressions':[{'key':'zone','operator':'In','values':['1']}]}}]}},");
        mem_auto char *node = decide(&m, pod);
        assert_memory_equal(node, "n1", 2);
    }
    sched_model_free(&m);
}

static void count_visit(void *count, struct sched_pod *pod)
{
    (void)pod;
    ++*(size_t *)count;
}

static size_t visited(struct sched_found *found)
{
    size_t count = 0;
    sched_found_visit(found, count_visit, &count);
    return count;
}

static size_t looked_at(const struct sched_model *m, const char *selector, const char *namespace)
{
    struct sched_found found = {0};
    json_auto_t *value = jq("%s", selector);
    for (int again = 0; again < 5; again++)
        sched_find_selected(&found, m, value, namespace, namespace ? strlen(namespace) : 0);
    return visited(&found);
}

#define APART_FROM(selector)                                                                                 \
    "'affinity':{'podAntiAffinity':{'requiredDuringSchedulingIgnoredDuringExecution':[{'topologyKey':'zone'" \
    ","                                                                                                      \
    "'labelSelector':" selector "}]}},"

static void test_only_pods_that_may_matter_are_looked_at(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    for (int i = 0; i < 100; i++) {
        mem_auto char *name = mem_printf("p%d", i), *labels = mem_printf("{'tier':'web','app':'%d'}", i / 10);
        place(&m, name, "n1", "1m", labels,
              i == 50  ? APART_FROM("{}")
              : i < 50 ? ""
              : i < 55 ? APART_FROM("{'matchLabels':{'app':'5'}}")
                       : APART_FROM("{'matchLabels':{'app':'6'}}"));
    }
    assert_int_equal(looked_at(&m, "{'matchLabels':{'tier':'web','app':'3'}}", "default"), 10);
    assert_int_equal(
        looked_at(&m, "{'matchExpressions':[{'key':'app','operator':'In','values':['1','2']}]}", NULL), 20);
    assert_int_equal(
        looked_at(&m, "{'matchExpressions':[{'key':'app','operator':'NotIn','values':['1']}]}", NULL), 100);
    assert_int_equal(looked_at(&m, "{}", "default"), 100);
    assert_int_equal(looked_at(&m, "{'matchLabels':{'tier':'web'}}", "other"), 0);
    place(&m, "p30", "n1", "1m", "{'app':'other'}", "");
    sched_model_remove_pod(&m, "default/p31");
    assert_int_equal(looked_at(&m, "{'matchLabels':{'app':'3'}}", "default"), 8);
    struct sched_found found = {0};
    sched_find_concerned(&found, &m, sched_model_pod(&m, "default/p59")->labels);
    assert_int_equal(visited(&found), 5);
    sched_model_free(&m);
}

static void test_topology_follows_the_nodes(void **state)
{
    (void)state;
    struct sched_model m;
    sched_model_init(&m);
    place(&m, "loner", "n2", "0", "{}", APART_FROM("{}"));
    add_node(&m, "n2", "{}", "{'zone':'a'}");
    add_node(&m, "n3", "{}", "{'zone':'b'}");
    assert_decides(&m, "n3", "1", "{}", "");
    add_node(&m, "n1", "{}", "{'zone':'a'}");
    assert_decides(&m, "n3", "1", "{}", "");
    add_node(&m, "n2", "{}", "{'zone':'b'}");
    assert_decides(&m, "n1", "1", "{}", "");
    sched_model_remove_node(&m, "n2");
    sched_model_remove_node(&m, "n1");
    assert_decides(&m, "n3", "1", "{}", "");
    sched_model_free(&m);
}

static void tell_images(struct sched_model *m, const char *name, const char *images)
{
    json_auto_t *node =
        jq("{'metadata':{'name':'%s'},'status':{'allocatable':{'pods':'110'},'images':%s}}", name, images);
    sched_model_set_node(m, node);
}

static int64_t image_score(const struct sched_model *m, const char *name, const char *spec)
{
    json_auto_t *pod = jq("{'spec':%s}", spec);
    const struct sched_node *node = sched_model_node(m, name);
    int64_t score = 0;
    sched_images_score(m, pod, &node, &score, 1);
    return score;
}

static void test_images_that_a_node_has(void **state)
{
    (void)state;
    const char *large = "[{'names':['r:5000/big@sha256:0','r:5000/big:latest'],'sizeBytes':1048576000},"
                        "{'names':['small:1','small:1'],'sizeBytes':41943040}]";
    const char *big = "{'containers':[{'image':'r:5000/big'}]}";
    struct sched_model m;
    sched_model_init(&m);
    tell_images(&m, "n1", "[]");
    tell_images(&m, "n2", large);
    assert_int_equal(image_score(&m, "n1", big), 0);
    assert_int_equal(image_score(&m, "n2", big), 48); /* half of the nodes: (500 - 23) / (1000 - 23) */
    assert_int_equal(image_score(&m, "n2", "{'containers':[{'image':'r:5000/big:2'}]}"), 0);
    assert_int_equal(image_score(&m, "n2", "{'containers':[{'image':'small:1'}]}"), 0);
    assert_int_equal(
        image_score(&m, "n2",
                    "{'initContainers':[{'image':'r:5000/big@sha256:0'}],'containers':[{'image':'other'}]}"),
        24);
    for (int i = 0; i < 8; i++) {
        json_auto_t *pod = jq("{'metadata':{'name':'p','uid':'%d'},'spec':%s}", i, big);
        mem_auto char *node = decide(&m, pod);
        assert_string_equal(node, "n2");
    }
    tell_images(&m, "n1", large);
    assert_int_equal(image_score(&m, "n2", big), 100);
    tell_images(&m, "n2", "[{'names':['r:5000/big:latest'],'sizeBytes':9223372036854775807}]");
    assert_int_equal(image_score(&m, "n2", big), 100);
    tell_images(&m, "n2", "[]");
    assert_int_equal(image_score(&m, "n1", big), 48);
    sched_model_remove_node(&m, "n1");
    assert_int_equal(json_object_size(m.images), 0);
    sched_model_free(&m);
}

static const struct CMUnitTest tests[] = {
    cmocka_unit_test(test_no_nodes),
    cmocka_unit_test(test_isolation_that_a_node_cannot_give),
    cmocka_unit_test(test_resources),
    cmocka_unit_test(test_reputation_is_a_weak_preference),
    cmocka_unit_test(test_init_containers_and_extended_resources),
    cmocka_unit_test(test_reasons_are_counted_and_sorted),
    cmocka_unit_test(test_node_affinity_operators),
    cmocka_unit_test(test_host_ports),
    cmocka_unit_test(test_host_ports_of_init_containers),
    cmocka_unit_test(test_inline_disks),
    cmocka_unit_test(test_pod_affinity),
    cmocka_unit_test(test_pod_affinity_of_several_terms),
    cmocka_unit_test(test_terms_select_namespaces),
    cmocka_unit_test(test_spread_policies),
    cmocka_unit_test(test_preferences_among_pods),
    cmocka_unit_test(test_spreads_over_zones_where_it_can),
    cmocka_unit_test(test_preemption_takes_the_least),
    cmocka_unit_test(test_preemption_keeps_to_budgets),
    cmocka_unit_test(test_preemption_of_who_is_in_the_way),
    cmocka_unit_test(test_room_is_kept_for_the_nominated),
    cmocka_unit_test(test_waits_for_victims_to_leave),
    cmocka_unit_test(test_pod_anti_affinity),
    cmocka_unit_test(test_topology_spread),
    cmocka_unit_test(test_scores),
    cmocka_unit_test(test_images_that_a_node_has),
    cmocka_unit_test(test_spreads_and_repeats),
    cmocka_unit_test(test_node_that_comes_later_knows_its_pods),
    cmocka_unit_test(test_large_cluster),
    cmocka_unit_test(test_only_pods_that_may_matter_are_looked_at),
    cmocka_unit_test(test_topology_follows_the_nodes),
};
UNIT_MAIN(tests)
