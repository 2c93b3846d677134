/* Connections between servers; see world.h. */
#include "world.h"

#include <sys/param.h>

#define SITE_SIZE 4
#define HANDSHAKE_DELAYS 10
#define FRAME_OVERHEAD 135 /* WebSocket, TLS, TCP and IP, and the acknowledgement */

static int end_of(const struct connection *c, const struct server *server)
{
    return c->end[1] == server;
}

static struct connection *find(const struct server *from, const struct server *to)
{
    for (uint32_t i = 0; i < from->connection_count; i++)
        if (from->connections[i]->end[0] == to || from->connections[i]->end[1] == to)
            return from->connections[i];
    return NULL;
}

static bool can_connect(const struct server *from, const struct server *to)
{
    uint32_t public = world.settings.public_servers;
    bool behind_nat = public && to->id >= public && from->id / SITE_SIZE != to->id / SITE_SIZE;
    return to->core && from->side == to->side && !behind_nat && !from->banned[to->id] &&
           !to->banned[from->id] && !find(from, to) && !find(to, from) &&
           MAX(from->connection_count, to->connection_count) < GOSSIP_LINKS_MAX;
}

void network_dial(struct server *from, struct server *to)
{
    if (!can_connect(from, to))
        return;
    struct connection c = {.end = {from, to},
                           .delay_us = world.settings.wide_area ? MS + draw(79 * MS) : 100 + draw(1900)};
    schedule(from, world.now_us + HANDSHAKE_DELAYS * c.delay_us,
             (struct event){.type = CONNECTED, .connection = arena_dup(&world.arena, &c, sizeof(c))});
}

static void transmit(struct connection *c, int to, struct event event)
{
    int64_t at_us = world.now_us + (world.settings.wide_area && draw(100) < 2 ? draw(800 * MS) : c->delay_us);
    c->arrival_us[to] = MAX(c->arrival_us[to], at_us);
    event.connection = c;
    schedule(c->end[to], c->arrival_us[to], event);
}

bool network_send(struct server *from, const struct server *to, const void *bytes, size_t len)
{
    struct connection *c = find(from, to);
    if (!c)
        return false;
    world.frames++;
    world.bytes += len + FRAME_OVERHEAD;
    if (!c->broken)
        transmit(c, end_of(c, to), (struct event){.type = FRAME, .bytes = mem_dup(bytes, len), .len = len});
    return true;
}

static void close_end(struct connection *c, int end)
{
    struct server *s = c->end[end];
    c->open[end] = false;
    for (uint32_t i = 0; i < s->connection_count; i++)
        if (s->connections[i] == c)
            s->connections[i] = s->connections[--s->connection_count];
    if (s->core)
        server_link(s, c->end[!end], false);
}

void network_close(struct server *from, const struct server *to)
{
    struct connection *c = find(from, to);
    if (!c)
        return;
    if (!c->broken)
        transmit(c, end_of(c, to), (struct event){.type = CLOSED});
    close_end(c, end_of(c, from));
}

static void fall_silent(struct connection *c)
{
    for (int end = 0; end < 2 && !c->broken; end++)
        schedule(c->end[end], world.now_us + 2 * SECOND + draw(SECOND),
                 (struct event){.type = CLOSED, .connection = c});
    c->broken = true;
}

void network_partition(void)
{
    each_server (s) {
        for (uint32_t i = 0; i < s->connection_count; i++)
            if (s->connections[i]->end[0]->side != s->connections[i]->end[1]->side)
                fall_silent(s->connections[i]);
    }
}

void network_crashed(struct server *server, bool silently)
{
    while (server->connection_count) {
        struct connection *c = server->connections[0];
        if (silently)
            fall_silent(c);
        network_close(server, c->end[!end_of(c, server)]);
    }
}

static void establish(struct connection *c)
{
    for (int end = 0; end < 2; end++) {
        c->open[end] = true;
        c->end[end]->connections[c->end[end]->connection_count++] = c;
    }
    for (int end = 0; end < 2; end++)
        server_link(c->end[end], c->end[!end], true);
}

static void read_later(const struct event *frame)
{
    struct server *s = frame->server;
    struct event read = *frame;
    read.type = FRAME_READ;
    read.bytes = mem_dup(frame->bytes, frame->len);
    s->busy_until_us = MAX(s->busy_until_us, world.now_us) + 25 * MS + 15 * (int64_t)frame->len;
    schedule(s, s->busy_until_us, read);
}

void network_event(const struct event *event)
{
    struct connection *c = event->connection;
    int end = end_of(c, event->server);
    if (event->type == CONNECTED && can_connect(c->end[0], c->end[1]))
        establish(c);
    else if (event->type == FRAME && world.settings.starved)
        read_later(event);
    else if ((event->type == FRAME || event->type == FRAME_READ) && c->open[end])
        server_receive(event->server, c->end[!end], event->bytes, event->len);
    else if (event->type == CLOSED && c->open[end])
        close_end(c, end);
}
