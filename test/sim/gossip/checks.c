/* Conditions that the runs wait for. */
#include "world.h"

bool is_counted(const struct server *s)
{
    return s->core && s->conduct == HONEST;
}

struct server *any_server(void)
{
    for (;;) {
        struct server *s = &world.servers[draw(world.settings.servers)];
        if (is_counted(s))
            return s;
    }
}

bool views_are_right(void)
{
    each_server (s) {
        each_server (other) {
            bool reachable = other != s && other->core && other->side == s->side;
            if (is_counted(s) && other->conduct == HONEST && s->sees[other->id] != reachable)
                return false;
        }
    }
    return true;
}

bool writes_are_answered(void)
{
    for (const struct write *write = world.writes; write; write = write->next)
        if (!write->answered_us)
            return false;
    return true;
}

bool chains_agree(void)
{
    uint64_t final = world.finals.len / HASH_SIZE;
    const struct server *one = NULL;
    each_server (s) {
        if (is_counted(s) &&
            (s->store.final_height != final || s->store.count != final + 1 || consensus_pending(s->core)))
            return false;
        one = is_counted(s) ? s : one;
    }
    for (const struct write *write = world.writes; one && write; write = write->next)
        if (height_of(one, write) > final)
            return false;
    return writes_are_answered();
}

void begin_settled(struct settings settings)
{
    world_begin(settings);
    world_await(views_are_right, 30, "all servers find each other");
    server_write(any_server());
    world_run(20 * SECOND);
    world_await(chains_agree, 60, "the first write is final");
    world.false_deaths = 0;
}

double heal(void)
{
    each_server (s) {
        s->side = 0;
        if (!s->core)
            server_start(s);
    }
    double connected_s = world_await(views_are_right, 15, "the healed cluster is connected");
    return connected_s + world_await(chains_agree, 30, "the healed cluster agrees");
}
