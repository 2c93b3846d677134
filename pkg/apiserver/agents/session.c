/* The connection of one agent, on a thread of its own: its messages, and the state that it gets. */
#include "agents/agents_internal.h"

#include "base/clock.h"
#include "base/clock_agreed.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/thread.h"
#include "client/agent_node.h"
#include "codec/json.h"
#include "codec/metered.h"
#include "context/agent_identity.h"
#include "context/partition.h"
#include "request/local.h"

#include <fcntl.h>
#include <math.h>
#include <sys/socket.h>
#include <unistd.h>

#define STREAMS_MAX 64
#define SESSIONS_MAX 4 /* of one agent; all but one are beginning or ending */
#define DOWNLOADS_MAX 4
#define PROBE_US INT64_C(10000000)
#define MAPPED_PREFIX "::ffff:"

_Static_assert(PARTITION_AVAILABLE == 0 && PARTITION_SAFE == 1 && PARTITION_STRICT == 2,
               "agents receive and store these numbers");

/* ---- the state ---- */

void agents__send_state(struct agent_session *s)
{
    struct partition_view view, other;
    json_t *policies = json_object(), *value;
    const char *namespace;
    api_partition_view(s->agents->server, NULL, &view);
    json_object_foreach(s->namespaces, namespace, value)
    {
        api_partition_view(s->agents->server, namespace, &other);
        if (other.policy != view.policy)
            json_set_int(policies, namespace, other.policy);
    }
    json_auto_t *state =
        json_pack("{si so si si sb sb sb sb}", "policy", (int)view.policy, "policies", policies, "members",
                  (int)view.members, "reachable", (int)view.reachable, "quorum", view.quorum, "majority",
                  view.majority, "byWitness", view.by_witness, "metered", s->metered);
    json_object_update(state, s->cluster);
    if (json_equal(state, s->state))
        return;
    json_decref(s->state);
    s->state = json_incref(state);
    json_auto_t *message = json_pack("{sO}", "state", state);
    mux_send(s->mux, message);
}

void agents__update_session(struct agent_session *s)
{
    const json_t *node = json_object_get(s->agents->nodes, s->name);
    pthread_mutex_lock(&s->lock);
    json_decref(s->cluster);
    s->cluster = json_incref(s->agents->cluster);
    s->metered = metered_link(node, s->agents->own_node);
    agents__send_state(s);
    pthread_mutex_unlock(&s->lock);
}

/* ---- messages ---- */

/* Idle metered links may have failed unnoticed, even a moment ago, so this waits for a new probe of them. */
static bool is_in_majority(struct api_server *server)
{
    struct partition_view view;
    int64_t began_us = clock_mono_us();
    while (!api_majority_is_current(server, clock_mono_us() - began_us)) {
        if (clock_mono_us() > began_us + PROBE_US)
            return false;
        usleep(GATE_POLL_US);
    }
    api_partition_view(server, NULL, &view);
    return view.majority;
}

/* versions: of the agent's pods, by UID. A missing pod whose version is final here was deleted. */
static bool knows_pods(const struct agent_session *s, json_t *versions)
{
    mem_auto char *selector = mem_printf("spec.nodeName=%s", s->name);
    json_auto_t *pods = NULL, *missing = json_copy(versions);
    const char *uid;
    json_t *version;
    if (client_list(s->agents->client, &kube_pods, NULL, NULL, selector, &pods, NULL))
        return false;
    for (size_t i = 0; i < json_array_size(pods); i++)
        json_object_del(missing, kube_uid(json_array_get(pods, i)));
    json_object_foreach(missing, uid, version)
    {
        json_auto_t *pod =
            json_pack("{s{ss ss}}", "metadata", "uid", uid, "resourceVersion", json_or_empty_(version));
        if (!client_is_final(s->agents->client, pod))
            return false;
    }
    return true;
}

/* An agent stops the pods that its server does not have. A server in a minority may lack pods that the agent
 * got from the other side. */
static int check_current(const struct agent_session *s, const json_t *hello, struct err *err)
{
    struct api_server *server = s->agents->server;
    if (api_partition_is_behind(server))
        return err_set(err, ERR_UNAVAILABLE, "it is catching up with the other servers");
    if (!strcmp(json_str_or_empty(hello, "previous"), server->node_name) ||
        knows_pods(s, json_at(hello, "pods")) || is_in_majority(server))
        return 0;
    return err_set(err, ERR_UNAVAILABLE,
                   "it is in a minority that does not know all pods of this agent. To give those up, stop "
                   "the agent, delete uplink/cache in its data directory, and start it");
}

/* Agents behind one router have one site. Carrier-grade NAT gives many routers one address. */
static void find_site(struct agent_session *s, const json_t *hello)
{
    const char *gateway = json_str_or_empty(hello, "gateway");
    char router[AGENT_DIGEST_MAX];
    agent_digest(router, gateway, strlen(gateway));
    if (strcmp(s->address, json_str_or_empty(hello, "address")) != 0)
        snprintf(s->site, sizeof(s->site), "%s %s", s->address, router);
}

static void send_time(const struct agent_session *s, const json_t *clock)
{
    json_auto_t *reply = json_pack("{sI sI}", "time", (json_int_t)clock_wall_us(), "uptime",
                                   (json_int_t)json_int_or(-1, clock, "uptime"));
    mux_send(s->mux, reply);
}

/* With agents->lock. Small changes cause no write. */
static void note_host_clock(struct agent_session *s, const json_t *clock)
{
    long long ahead_s = json_int_or(0, clock, "hostAhead");
    long long recorded_s = strtoll(agents__annotation(s->agents, s->name, AGENT_CLOCK), NULL, 10);
    char text[sizeof(s->clock)] = "";
    if (fabs((double)ahead_s) > AGENT_CLOCK_WRONG_S)
        snprintf(text, sizeof(text), "%+lld",
                 fabs((double)ahead_s - (double)recorded_s) < AGENT_CLOCK_WRONG_S ? recorded_s : ahead_s);
    if (strcmp(text, s->clock) != 0)
        reconciler_wake(s->agents->reconciler); /* which polls until the value is recorded */
    memcpy(s->clock, text, sizeof(text));
}

static void on_hello(struct agent_session *s, const json_t *hello)
{
    struct agents *a = s->agents;
    struct err err;
    if (check_current(s, hello, &err)) {
        json_auto_t *refusal = json_pack("{ss}", "refused", err.message);
        mux_send(s->mux, refusal);
        mux_close(s->mux);
        return;
    }
    s->began = true;
    s->round_trip_us = json_int_or(0, hello, "roundTrip");
    if (json_at(hello, "clock"))
        send_time(s, json_at(hello, "clock"));
    pthread_mutex_lock(&a->lock);
    struct agent_session *earlier = agents__find(a, s->name);
    if (earlier) {
        earlier->greeted = false;
        mux_close(earlier->mux);
    }
    s->greeted = true;
    find_site(s, hello);
    snprintf(s->clock, sizeof(s->clock), "%s", agents__annotation(a, s->name, AGENT_CLOCK));
    agents__confirm(s);
    agents__update_session(s);
    pthread_mutex_unlock(&a->lock);
    log_info("agents", "%s connected from %s", s->name, s->address);
}

/* The timers change with a ping, by which the agent shows that it has changed its own. */
static void on_ping(struct agent_session *s, const json_t *ping)
{
    bool metered = json_bool_at(ping, "metered");
    mux_tune(s->mux, &(struct mux_tuning){agent_heartbeat_us(metered),
                                          agent_timeout_us(metered, s->round_trip_us), metered});
    const json_t *clock = json_at(ping, "clock");
    if (clock && fabs((double)json_int_or(0, clock, "time") - (double)clock_wall_us()) > CLOCK_AGREE_US)
        send_time(s, clock);
    pthread_mutex_lock(&s->agents->lock);
    note_host_clock(s, clock);
    agents__confirm(s);
    pthread_mutex_unlock(&s->agents->lock);
}

/* Unknown messages are those of later releases. */
static void on_message(void *arg, const json_t *message)
{
    struct agent_session *s = arg;
    if (!s->began)
        on_hello(s, json_at(message, "hello"));
    else if (json_at(message, "ping"))
        on_ping(s, message);
    else if (json_str(message, "subscribe"))
        agents__subscribe(s, json_str(message, "subscribe"), json_at(message, "have"));
    else if (json_str(message, "unsubscribe"))
        agents__unsubscribe(s, json_str(message, "unsubscribe"));
    else if (json_at(message, "recheck"))
        agents__recheck(s);
}

static int64_t on_tick(void *arg)
{
    struct agent_session *s = arg;
    if (s->began)
        return agents__tend_feeds(s);
    if (clock_mono_us() >= s->hello_due_us)
        mux_close(s->mux);
    return s->hello_due_us;
}

/* ---- beginning and end ---- */

static void session_free(struct agent_session *s)
{
    mux_free(s->mux);
    sem_destroy(&s->downloads);
    api_local_client_free(s->client);
    api_identity_free(&s->who);
    json_decref(s->cluster);
    json_decref(s->namespaces);
    json_decref(s->state);
    free(s->name);
    free(s->address);
    free(s);
}

static void *session_main(void *arg)
{
    struct agent_session *s = arg;
    struct agents *a = s->agents;
    struct err why;
    mux_run(s->mux, &why);
    if (s->began)
        log_info("agents", "%s disconnected: %s", s->name, why.message);
    pthread_mutex_lock(&a->lock);
    s->greeted = false;
    pthread_mutex_unlock(&a->lock);
    reconciler_wake(a->reconciler);
    agents__unsubscribe(s, NULL);
    mux_await_streams(s->mux); /* until then it counts for SESSIONS_MAX */
    pthread_mutex_lock(&a->lock);
    struct agent_session **at = &a->sessions;
    while (*at != s)
        at = &(*at)->next;
    *at = s->next;
    pthread_mutex_unlock(&a->lock);
    session_free(s);
    pthread_mutex_lock(&a->lock);
    a->threads--;
    pthread_cond_broadcast(&a->ended);
    pthread_mutex_unlock(&a->lock);
    return NULL;
}

static struct agent_session *session_new(struct agents *a, const struct api_identity *who, const char *name,
                                         const char *address, int fd)
{
    struct agent_session *s = mem_alloc(sizeof(*s));
    bool mapped = !strncmp(address, MAPPED_PREFIX, strlen(MAPPED_PREFIX));
    *s = (struct agent_session){.agents = a,
                                .name = mem_strdup(name),
                                .address = mem_strdup(address + (mapped ? strlen(MAPPED_PREFIX) : 0)),
                                .hello_due_us = clock_mono_us() + AGENT_HELLO_TIMEOUT_US,
                                .lock = PTHREAD_MUTEX_INITIALIZER,
                                .namespaces = json_object()};
    sem_init(&s->downloads, 0, DOWNLOADS_MAX);
    s->who = (struct api_identity){.name = mem_strdup(who->name), .uid = mem_strdup(who->uid)};
    for (size_t i = 0; i < who->group_count; i++)
        api_identity_add_group(&s->who, who->groups[i]);
    s->client = api_local_client(a->server, who->name, (const char *const *)who->groups, who->group_count);
    s->mux =
        mux_new(&(struct mux_options){.fd = fd,
                                      .tuning = {agent_heartbeat_us(false), AGENT_HELLO_TIMEOUT_US, false},
                                      .streams_max = STREAMS_MAX,
                                      .arg = s,
                                      .message = on_message,
                                      .packet = agents__packet,
                                      .tick = on_tick,
                                      .serve = agents__serve});
    return s;
}

/* With agents->lock. */
static int start_session(struct agents *a, struct agent_session *s, struct err *err)
{
    const struct api_user user = api_identity_user(&s->who);
    unsigned others = 0;
    for (const struct agent_session *other = a->sessions; other; other = other->next)
        others += !strcmp(other->name, s->name);
    if (!a->accepts || !a->cluster ||
        strcmp(kube_uid(json_object_get(a->nodes, s->name)), agent_uid(&user)) != 0)
        return err_set(err, ERR_UNAVAILABLE, "this server is not ready for agent %s yet", s->name);
    if (others >= SESSIONS_MAX)
        return err_set(err, ERR_TOO_MANY, "agent %s has too many connections", s->name);
    if (thread_start(NULL, THREAD("agent-session"), session_main, s, err))
        return err->code;
    s->next = a->sessions;
    a->sessions = s;
    a->threads++;
    return 0;
}

int agents_accept(struct agents *a, const struct api_identity *who, const char *name, const char *address,
                  int tcp_fd, int *fd, struct err *err)
{
    int pair[2];
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, pair))
        return err_set_errno(err, "accept agent %s", name);
    struct agent_session *s = session_new(a, who, name, address, pair[0]);
    mux_set_transport(s->mux, fcntl(tcp_fd, F_DUPFD_CLOEXEC, 0));
    pthread_mutex_lock(&a->lock);
    int rc = start_session(a, s, err);
    pthread_mutex_unlock(&a->lock);
    if (rc) {
        session_free(s);
        close(pair[1]);
    }
    *fd = rc ? -1 : pair[1];
    return rc;
}
