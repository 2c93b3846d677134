/* Routes the packets of pods from and to agents: agent, its server, perhaps another server, the other node.
 */
#include "agents/agents_internal.h"

#include "base/mem.h"
#include "client/agent_node.h"
#include "codec/json.h"
#include "peer/tunnel.h"

static void deliver_here(struct agents *a, const struct agent_packet *packet)
{
    pthread_rwlock_rdlock(&a->listener_lock);
    if (a->listener.packet)
        a->listener.packet(a->listener.arg, packet->from, packet->bytes, packet->len);
    pthread_rwlock_unlock(&a->listener_lock);
}

/* via: the server that has the receiver, or is it. */
static void route(struct agents *a, const struct agent_packet *packet, const char *via)
{
    struct api_server *server = a->server;
    buf_auto struct buf bytes = BUF_INIT;
    if (!strcmp(packet->to, server->node_name)) {
        deliver_here(a, packet);
        return;
    }
    agent_packet_encode(&bytes, packet);
    if (!strcmp(via, server->node_name)) {
        pthread_mutex_lock(&a->lock);
        struct agent_session *s = agents__find(a, packet->to);
        if (s)
            mux_send_packet(s->mux, bytes.data, bytes.len);
        pthread_mutex_unlock(&a->lock);
        return;
    }
    pthread_rwlock_rdlock(&server->peers_lock);
    if (server->peers && *via)
        tunnel_send_packet(server->peers, via, bytes.data, bytes.len);
    pthread_rwlock_unlock(&server->peers_lock);
}

/* The receiver checks the source address against the sender's name, so that is the session's. */
void agents__packet(void *session, const void *bytes, size_t len)
{
    const struct agent_session *s = session;
    struct agent_packet packet;
    if (!s->began || len > 2 * (size_t)UINT16_MAX || !agent_packet_decode(&packet, bytes, len))
        return;
    packet.from = s->name;
    mem_auto char *via = agents_server_of(s->agents, packet.to);
    route(s->agents, &packet, via ?: packet.to);
}

bool agents_send_packet(struct agents *a, const char *node, const void *bytes, size_t len)
{
    mem_auto char *via = agents_server_of(a, node);
    if (via)
        route(a, &(struct agent_packet){a->server->node_name, node, bytes, len}, via);
    return via != NULL;
}

bool agents_receive_packet(struct agents *a, const void *bytes, size_t len)
{
    struct agent_packet packet;
    if (!agent_packet_decode(&packet, bytes, len))
        return false;
    route(a, &packet, a->server->node_name);
    return true;
}

void agents_add_far(struct agents *a, json_t *far)
{
    const char *name;
    json_t *node;
    pthread_mutex_lock(&a->lock);
    json_object_foreach(a->nodes, name, node)
        json_object_set_new(far, name, json_boolean(kube_annotation(node, AGENT_SITE)));
    pthread_mutex_unlock(&a->lock);
}

void agents_listen(struct agents *a, const struct agents_listener *listener)
{
    pthread_rwlock_wrlock(&a->listener_lock);
    a->listener = listener ? *listener : (struct agents_listener){0};
    pthread_rwlock_unlock(&a->listener_lock);
    pthread_mutex_lock(&a->lock);
    bool any = json_object_size(a->nodes) > 0;
    pthread_mutex_unlock(&a->lock);
    if (any && listener) /* one may have come since the listener asked */
        listener->routes_changed(listener->arg);
}
