/*
 * A server that accepts agents, and the agent's end of the protocol of docs/internals/agents.md. The cluster
 * has the agents barn and shed, each with a pod, a Secret and a ConfigMap of its own name.
 *
 * One server cannot be in a minority or in a merge. So a test sets these in `situation`, and is linked with
 * --wrap for the four functions by which the server finds them out.
 */
#ifndef KATENA_TEST_AGENTS_FIXTURE_H
#define KATENA_TEST_AGENTS_FIXTURE_H

#include "api_admin.h"

#include "agents/agents.h"
#include "client/agent_node.h"
#include "context/agent_identity.h"
#include "context/partition.h"
#include "mux/mux.h"
#include "mux/reply.h"
#include "object/storage.h"

#include <sys/socket.h>

#define AGENT_ADDRESS "192.0.2.7"
#define AGENT_CONNECTIONS_MAX 16
#define AGENT_PATIENCE_S 60

static struct api_fixture api;
static struct agents *agents;
static struct client *agents_watcher;
static struct err err;

/* ---- partitions and merges ---- */

static struct situation {
    atomic_bool minority, by_witness, behind;
    atomic_bool probing;         /* idle links are being probed, so the majority is in doubt */
    atomic_bool probe_fails;     /* the next probe shows that this side is a minority */
    const char *_Atomic merging; /* the scope for which the merge gate is closed */
    atomic_bool others_merge;    /* the gate is closed only for GATE_DESTROY */
    atomic_int gate_refusals;
    const char *_Atomic strict; /* a namespace with that partition policy */
} situation;

void __real_api_partition_view(struct api_server *server, const char *namespace, struct partition_view *out);
void __wrap_api_partition_view(struct api_server *server, const char *namespace, struct partition_view *out);
bool __wrap_api_majority_is_current(struct api_server *server, int64_t age_us);
bool __wrap_api_partition_is_behind(struct api_server *server);
bool __wrap_merge_gate_is_open(struct client *client, enum gate_need need, const char *scope);

void __wrap_api_partition_view(struct api_server *server, const char *namespace, struct partition_view *out)
{
    const char *strict = situation.strict;
    __real_api_partition_view(server, namespace, out);
    out->majority &= !situation.minority;
    out->by_witness = situation.by_witness;
    if (strict && namespace && !strcmp(namespace, strict))
        out->policy = PARTITION_STRICT;
}

bool __wrap_api_majority_is_current(struct api_server *server, int64_t age_us)
{
    (void)server, (void)age_us;
    if (situation.probe_fails && !atomic_exchange(&situation.probing, false))
        situation.minority = true;
    else if (situation.probe_fails)
        return false;
    return !situation.probing;
}

bool __wrap_api_partition_is_behind(struct api_server *server)
{
    (void)server;
    return situation.behind;
}

bool __wrap_merge_gate_is_open(struct client *client, enum gate_need need, const char *scope)
{
    const char *merging = situation.merging;
    bool closed = (merging && !strcmp(scope, merging)) || (situation.others_merge && need == GATE_DESTROY);
    (void)client;
    situation.gate_refusals += closed;
    return !closed;
}

/* ---- what the server passes on to other nodes ---- */

static struct relay_log {
    pthread_mutex_t lock;
    json_t *last; /* {node, service, question} */
    atomic_int count;
} relayed = {.lock = PTHREAD_MUTEX_INITIALIZER};

/* A socket from which the text can be read. */
static inline int socket_with(const char *text)
{
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair) || write(pair[1], text, strlen(text)) < 0)
        abort();
    close(pair[1]);
    return pair[0];
}

/* Each service of each node responds with the node's name. */
static inline int relay_to_node(void *arg, const char *node, const char *service, const json_t *question,
                                int *fd, struct err *why)
{
    (void)arg, (void)why;
    pthread_mutex_lock(&relayed.lock);
    json_decref(relayed.last);
    relayed.last =
        json_pack("{ss ss so}", "node", node, "service", service, "question", json_deep_copy(question));
    relayed.count++;
    pthread_mutex_unlock(&relayed.lock);
    *fd = socket_with(node);
    return 0;
}

/* The kubelet API responds with whose it is. */
static inline int relay_to_kubelet(struct api_server *server, const char *agent, const char *address, int *fd,
                                   struct err *why)
{
    (void)server, (void)why;
    mem_auto char *text = mem_printf("%s at %s", agent, address);
    *fd = socket_with(text);
    return 0;
}

/* ---- the agent's end ---- */

struct agent {
    struct mux *mux;
    pthread_t thread;
    atomic_bool ended;
    int pings;
    pthread_mutex_t lock; /* for the rest */
    json_t *messages;
    json_t *cache;      /* the objects of each feed, by their keys */
    struct buf packets; /* "FROM>TO:BYTES " for each */
};

static struct agent agent_connections[AGENT_CONNECTIONS_MAX];
static size_t agent_connection_count;

static inline void agent_on_message(void *arg, const json_t *message)
{
    struct agent *a = arg;
    char key[KUBE_KEY_MAX];
    json_t *copy = json_deep_copy(message);
    pthread_mutex_lock(&a->lock);
    json_array_append_new(a->messages, copy);
    json_t *feed = json_object_ensure(a->cache, json_str_or_empty(copy, "feed"));
    kube_key(key, json_at(copy, "object"));
    if (json_at(copy, "object"))
        json_object_set(feed, key, json_at(copy, "object"));
    else if (json_at(copy, "deleted"))
        json_object_del(feed, json_str(copy, "deleted"));
    else if (json_at(copy, "refused"))
        json_object_clear(feed);
    pthread_mutex_unlock(&a->lock);
}

static inline void agent_on_packet(void *arg, const void *bytes, size_t len)
{
    struct agent *a = arg;
    struct agent_packet p;
    if (!agent_packet_decode(&p, bytes, len))
        abort();
    pthread_mutex_lock(&a->lock);
    buf_printf(&a->packets, "%s>%s:%.*s ", p.from, p.to, (int)p.len, (const char *)p.bytes);
    pthread_mutex_unlock(&a->lock);
}

/* Responds to the server with its own request. */
static inline void agent_on_stream(void *arg, const json_t *request, int fd)
{
    (void)arg;
    mux_reply(fd, 0, request, NULL);
}

static inline void *agent_main(void *arg)
{
    struct agent *a = arg;
    mux_run(a->mux, &(struct err){0});
    a->ended = true;
    return NULL;
}

/* Connects with a certificate for the Node of that UID, and sends nothing. NULL: refused, as err says. */
static inline struct agent *agent_dial_as(const char *name, const char *uid)
{
    mem_auto char *user = mem_printf(AGENT_USER_PREFIX "%s", name);
    mem_auto char *own_group = mem_printf(AGENT_UID_GROUP_PREFIX "%s", uid);
    char *groups[] = {(char[]){AGENTS_GROUP}, own_group, (char[]){"system:authenticated"}};
    const struct api_identity who = {.name = user, .uid = (char[]){""}, .groups = groups, .group_count = 3};
    int fd;
    if (agents_accept(agents, &who, name, "::ffff:" AGENT_ADDRESS, -1, &fd, &err))
        return NULL;
    assert_true(agent_connection_count < AGENT_CONNECTIONS_MAX);
    struct agent *a = &agent_connections[agent_connection_count++];
    *a = (struct agent){.lock = PTHREAD_MUTEX_INITIALIZER, .messages = json_array(), .cache = json_object()};
    a->mux = mux_new(&(struct mux_options){.fd = fd,
                                           .dials = true,
                                           .tuning = {agent_heartbeat_us(false), 5 * AWAIT_US, false},
                                           .streams_max = 8,
                                           .arg = a,
                                           .message = agent_on_message,
                                           .packet = agent_on_packet,
                                           .serve = agent_on_stream});
    assert_int_equal(pthread_create(&a->thread, NULL, agent_main, a), 0);
    return a;
}

/* Tries again until the server is ready for it. */
static inline struct agent *agent_dial(const char *name)
{
    struct agent *a;
    const char *uid = admin_uid(&api, "nodes", name);
    await((a = agent_dial_as(name, uid)));
    return a;
}

static inline void agent_send_takes(struct agent *a, json_t *message)
{
    mux_send(a->mux, message);
    json_decref(message);
}
#define agent_send(a, ...) agent_send_takes(a, jq(__VA_ARGS__))

/* How many messages with that member it has received in a feed; feed "": outside of feeds. */
static inline size_t agent_count(struct agent *a, const char *feed, const char *member)
{
    size_t count = 0;
    pthread_mutex_lock(&a->lock);
    for (size_t i = 0; i < json_array_size(a->messages); i++) {
        const json_t *message = json_array_get(a->messages, i);
        count += json_at(message, member) && !strcmp(json_str_or_empty(message, "feed"), feed);
    }
    pthread_mutex_unlock(&a->lock);
    return count;
}

/* That member of the last message that has it, valid until the test ends; NULL: there is none. */
static inline const json_t *agent_last(struct agent *a, const char *member)
{
    const json_t *value = NULL;
    pthread_mutex_lock(&a->lock);
    for (size_t i = json_array_size(a->messages); !value && i-- > 0;)
        value = json_at(json_array_get(a->messages, i), member);
    pthread_mutex_unlock(&a->lock);
    return value;
}

/* Returns when the server has handled the agent's messages so far, and its own have arrived. The ping has a
 * wrong time, to which the server responds. It also asks for the long timeout of a metered link. */
static inline void agent_ping(struct agent *a)
{
    agent_send(a, "{'ping':true,'metered':true,'clock':{'time':0,'uptime':%d}}", ++a->pings);
    await(json_integer_value(agent_last(a, "uptime")) == a->pings || a->ended);
    assert_false(a->ended);
}

/* Takes the hello. Returns whether the server has accepted it. */
static inline bool agent_greet(struct agent *a, json_t *hello)
{
    agent_send_takes(a, json_pack("{so}", "hello", hello));
    await(agent_last(a, "state") || a->ended);
    return agent_last(a, "state") != NULL;
}

static inline struct agent *agent_connect(const char *name)
{
    struct agent *a = agent_dial(name);
    assert_true(agent_greet(a, jq("{'address':'" AGENT_ADDRESS "'}")));
    agent_ping(a);
    return a;
}

/* Takes the request. Returns the server's error; the result, if it is wanted, is the caller's. */
static inline int agent_ask(struct agent *a, json_t *request, json_t **result)
{
    flow_auto_fd int fd = mux_open(a->mux, request, false);
    json_decref(request);
    assert_true(fd >= 0);
    return mux_read_reply(fd, AGENT_PATIENCE_S, result, &err);
}

static inline int agent_do(struct agent *a, struct client_request request, json_t **result)
{
    return agent_ask(a, agent_api_encode(&request), result);
}

/* Reads a stream to its end. */
static inline void assert_stream_has(int fd, const char *expected)
{
    char text[64] = "";
    assert_true(recv(fd, text, sizeof(text) - 1, MSG_WAITALL) >= 0);
    assert_string_equal(text, expected);
}

/* ---- the cluster ---- */

static atomic_bool agents_hold_start; /* the server does not finish reading its members meanwhile */

static inline json_t *agents_server_urls(void *arg)
{
    (void)arg;
    while (agents_hold_start)
        usleep(1000);
    return json_pack("{ss}", "node", "https://192.0.2.50:6443");
}

static inline json_t *agents_pins(void *arg)
{
    (void)arg;
    return json_string("pins");
}

static inline void agents_begin(void)
{
    agents = agents_new(api.server, relay_to_node, relay_to_kubelet);
    agents_start(agents, &(struct agents_options){agents_watcher, agents_server_urls, .pins = agents_pins});
}

/* Writes to a Node as servers do, who alone may change an agent's registration. Takes the body. */
static inline void agents_register(enum api_verb verb, const char *name, json_t *body)
{
    const struct api_user admin = api.user;
    api.user.name = AGENT_REGISTRAR;
    api.extra.in_process = true;
    json_decref(admin_ask(&api, verb, "nodes", name, body));
    api.user = admin;
}

static inline void add_agent(const char *name)
{
    agents_register(API_CREATE, "",
                    jq("{'metadata':{'name':'%s','annotations':{'" AGENT_KEY "':'00'}},'status':{'capacity':"
                       "{'pods':'9'},'conditions':[{'type':'Ready','status':'True'}],"
                       "'declaredFeatures':['AgentVolumeCopies','Moves']}}",
                       name));
}

static inline void label_node(const char *name, const char *label)
{
    admin_patch(&api, "nodes", name, "{'metadata':{'labels':{'%s':'true'}}}", label);
}

/* The pod has the image NAME:1, and mounts the Secret and the ConfigMap of its name. */
static inline void add_pod(const char *name, const char *node)
{
    admin_create(&api, "secrets", "{'metadata':{'name':'%s'},'data':{'key':'MQ=='}}", name);
    admin_create(&api, "configmaps", "{'metadata':{'name':'%s'}}", name);
    admin_create(&api, "pods",
                 "{'metadata':{'name':'%1$s'},'spec':{'nodeName':'%2$s','containers':[{'name':'c','image':"
                 "'%1$s:1','env':[{'name':'PASSWORD','value':'private'}]}],'volumes':[{'name':'s','secret':"
                 "{'secretName':'%1$s'}},{'name':'c','configMap':{'name':'%1$s'}}]}}",
                 name, node);
}

/* A volume of a built-in provisioner on a node. Takes the state of its replication, which may be NULL. */
static inline json_t *volume_on(const char *name, const char *provisioner, const char *node, json_t *copies)
{
    json_t *volume =
        jq("{'metadata':{'name':'%1$s','annotations':{'" STORAGE_MADE_BY "':'%2$s'}},'spec':{'capacity':"
           "{'storage':'1Gi'},'accessModes':['ReadWriteOnce'],'local':{'path':'/data/%1$s'},'claimRef':"
           "{'namespace':'default','name':'%1$s'},'nodeAffinity':{'required':{'nodeSelectorTerms':[{"
           "'matchExpressions':[{'key':'kubernetes.io/hostname','operator':'In','values':['%3$s']}]}]}}}}",
           name, provisioner, node);
    mem_auto char *text = copies ? json_dumps(copies, JSON_COMPACT) : NULL;
    if (text)
        json_set_str(json_at(volume, "metadata", "annotations"), STORAGE_COPIES, text);
    json_decref(copies);
    return volume;
}
#define add_volume(...) admin_add(&api, "persistentvolumes", volume_on(__VA_ARGS__))

static inline int agents_open_server(void **state)
{
    (void)state;
    admin_open(&api);
    peer_rpc_fall_back(api.server->neighbours, relay_to_node, NULL);
    admin_create(&api, "serviceaccounts", "{'metadata':{'name':'default'}}");
    return 0;
}

static inline int agents_close_server(void **state)
{
    (void)state;
    api_fixture_close(&api);
    return 0;
}

static inline int agents_set_up(void **state)
{
    (void)state;
    add_agent("barn");
    add_agent("shed");
    add_pod("barn", "barn");
    add_pod("shed", "shed");
    agents_watcher = api_local_client(api.server, "system:admin", api_masters, 2);
    agents_begin();
    return 0;
}

static inline int agents_tear_down(void **state)
{
    static const char *const made[] = {"moves",
                                       "pods",
                                       "secrets",
                                       "configmaps",
                                       "ingresses",
                                       "claimsnapshots",
                                       "persistentvolumeclaims",
                                       "persistentvolumes",
                                       "nodes"};
    (void)state;
    agents_hold_start = false;
    agents_stop(agents);
    agents_free(agents);
    while (agent_connection_count) {
        struct agent *a = &agent_connections[--agent_connection_count];
        pthread_join(a->thread, NULL);
        mux_free(a->mux);
        json_decref(a->messages);
        json_decref(a->cache);
        buf_free(&a->packets);
    }
    json_decref(relayed.last);
    relayed.last = NULL;
    api_local_client_free(agents_watcher);
    situation = (struct situation){0};
    for (size_t i = 0; i < sizeof(made) / sizeof(*made); i++)
        admin_delete_all(&api, made[i], "");
    return 0;
}

#define AGENTS_CASE(test) cmocka_unit_test_setup_teardown(test, agents_set_up, agents_tear_down)

#endif
