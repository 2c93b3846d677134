/* See forced_removal.h. */
#include "cluster/forced_removal.h"

#include "cluster/nodes.h"
#include "context/feature_level.h"
#include "codec/json.h"
#include "validator/program.h"

#include <string.h>

#define WAY_OUT "If the missing nodes are permanently gone, run: katena server --cluster-reset"

/* How things stand with all but the one. */
struct rest {
    int64_t voters, present;
    int64_t level;          /* the lowest of their programs */
    const char *earlier;    /* who has that */
    const char *unsure;     /* one that leaves, or that joins and is away: it may know of other voters */
    const json_t *changing; /* an unreachable one whose seat is changing */
};

static void count_in(struct rest *rest, const json_t *node)
{
    const char *name = json_str_or_empty(node, "name");
    bool votes = json_bool_at(node, "acting"), live = json_bool_at(node, "live");
    int64_t level = json_int_or(0, node, "program", "level");
    if (nodes_has_seat(node, SEAT_STANDBY))
        return;
    rest->voters += votes;
    rest->present += votes && live;
    if (nodes_is_leaving(node) || nodes_has_seat(node, SEAT_DEMOTING) || (!votes && !live))
        rest->unsure = name;
    if (!live && (nodes_has_seat(node, SEAT_DEMOTING) || nodes_has_seat(node, SEAT_PROMOTING)))
        rest->changing = node;
    if (votes && (!rest->earlier || level < rest->level)) { /* who joins has not said it yet */
        rest->earlier = name;
        rest->level = level;
    }
}

static int check_rest(struct api_server *server, const struct rest *rest, const char *name, struct err *err)
{
    if (ledger_is_byzantine(server->ledger))
        return err_set(err, ERR_CONFLICT,
                       "in a Byzantine fault tolerant cluster, only a quorum can remove a node. " WAY_OUT);
    if (2 * rest->present <= rest->voters)
        return err_set(
            err, ERR_CONFLICT,
            "only %lld of the %lld other voting nodes are reachable, too few to remove \"%s\". " WAY_OUT,
            (long long)rest->present, (long long)rest->voters, name);
    const char *changing = json_str(rest->changing, "name");
    if (changing && nodes_has_seat(rest->changing, SEAT_DEMOTING))
        return err_set(err, ERR_CONFLICT,
                       "\"%s\" is losing its seat, so remove it first: katena node remove --force %s",
                       changing, changing);
    if (changing)
        return err_set(err, ERR_CONFLICT,
                       "\"%s\" is gaining a seat and is unreachable: start it first. " WAY_OUT, changing);
    if (rest->unsure)
        return err_set(err, ERR_CONFLICT, "\"%s\" is leaving, or is joining and unreachable. " WAY_OUT,
                       rest->unsure);
    if (rest->level < PROGRAM_LEVEL_LOST)
        return err_set(err, ERR_CONFLICT, "a release before 0.2.0 runs on %s: upgrade it first",
                       rest->earlier);
    return 0;
}

int lost_remove(struct api_server *server, const char *name, struct err *err)
{
    json_auto_t *list = nodes_list(server), *status = nodes_status(server);
    const json_t *node, *lost = NULL;
    struct rest rest = {0};
    size_t i;
    json_array_foreach(json_at(list, "items"), i, node)
    {
        if (!strcmp(json_str_or_empty(node, "name"), name))
            lost = node;
        else
            count_in(&rest, node);
    }
    if (nodes_is_running(lost))
        return err_set(err, ERR_CONFLICT, "\"%s\" is running: stop it first", name);
    if (!json_bool_at(lost, "acting") || rest.present >= json_int_or(0, status, "quorum"))
        return nodes_remove(server, name, err);
    int code = check_rest(server, &rest, name, err);
    if (!code && ledger_level(server->ledger) < PROGRAM_LEVEL_LOST)
        code = feature_level_raise(server, (uint32_t)rest.level, err);
    return code ?: ledger_lose_validator(server->ledger, name, err);
}
