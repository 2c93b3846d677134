/* Relays an agent's node-to-node requests (blob/peer_rpc.h). The table at the end says which it may make. */
#include "agents/agents_internal.h"

#include "admission/agent_relations.h"
#include "agents/upgrade_plan.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "codec/json.h"
#include "codec/metered.h"
#include "context/agent_identity.h"
#include "helpers/agent_replicas.h"
#include "helpers/move.h"
#include "image/image_name.h"
#include "ledger/metered.h"
#include "replication/kept_plan.h"
#include "replication/kept_rights_plan.h"
#include "volume/local/local_volume_plan.h"

/* A rule may change the service and the question, which is a copy. */
struct relayed {
    const struct agent_session *session;
    struct agent_view view;
    const char *node, *service;
    json_t *question;
};

static bool always(struct relayed *r)
{
    (void)r;
    return true;
}

/* NULL: the text does not begin so. */
static const char *after(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) ? NULL : text + strlen(prefix);
}

/* ---- images and binaries ---- */

static void add_images(json_t *images, const json_t *pod)
{
    static const char *const lists[] = {"containers", "initContainers", "ephemeralContainers", "volumes"};
    for (size_t k = 0; k < sizeof(lists) / sizeof(*lists); k++) {
        size_t i;
        const json_t *item;
        json_array_foreach(json_at(pod, "spec", lists[k]), i, item)
        {
            const char *image = json_str(item, "image") ?: json_str(item, "image", "reference");
            mem_auto char *used = image ? image_name_full(image) : NULL;
            if (used)
                json_object_set_new(images, used, json_true());
        }
    }
}

/* The full names of its pods' images, as members of a new object. It chooses those of static pods itself. */
static json_t *images_of(const struct relayed *r)
{
    mem_auto char *selector = mem_printf("spec.nodeName=%s", r->session->name);
    json_auto_t *pods = agent_arriving_pods(&r->view, NULL), *bound = NULL;
    json_t *images = json_object(), *pod;
    size_t i;
    client_list(r->session->agents->client, &kube_pods, NULL, NULL, selector, &bound, &(struct err){0});
    json_array_extend(pods, bound);
    json_array_foreach(pods, i, pod)
    {
        if (!kube_annotation(pod, "kubernetes.io/config.mirror"))
            add_images(images, pod);
    }
    return images;
}

static bool runs_image(struct relayed *r)
{
    if (json_bool_at(r->question, "imported"))
        return true;
    json_auto_t *images = images_of(r);
    return json_bool_at(images, json_str_or_empty(r->question, "name"));
}

/* The server that has the layers checks them against these. */
static bool name_images(struct relayed *r)
{
    json_object_set_new(r->question, "images", images_of(r));
    return true;
}

static bool fetches_binary(struct relayed *r)
{
    return !strcmp(json_str_or_empty(r->question, "shelf"), ORDER_SHELF);
}

/* ---- volumes ---- */

static json_t *read_volume(const struct relayed *r, const char *name)
{
    return agent_read(&r->view, (struct resource_key){"", "persistentvolumes", "", name ?: ""});
}

/* From the primary it gets only the copy that it is being sent. */
static bool fetches_copy(struct relayed *r)
{
    const char *name = after(json_str_or_empty(r->question, "shelf"), KEPT_SHELF);
    json_auto_t *volume = read_volume(r, name);
    if (local_volume_is_here(volume, r->session->name) || agent_may_take_volume(&r->view, volume))
        return true;
    if (!name || !node_is_allowed(r->view.node, AGENT_ALLOW_REPLICAS))
        return false;
    r->service = AGENT_REPLICAS_BLOBS;
    return true;
}

static bool fetches_snapshot(struct relayed *r)
{
    const char *volume = after(json_str_or_empty(r->question, "shelf"), SNAPSHOT_SHELF);
    return volume && *volume && agent_restores_from(&r->view, volume);
}

static bool is_primary(struct relayed *r)
{
    json_auto_t *volume = read_volume(r, json_str(r->question, "volume"));
    return kept_is_managed(volume) && local_volume_is_here(volume, r->session->name);
}

static bool sends_copy(struct relayed *r)
{
    json_auto_t *agent = agent_find_in(r->view.server, r->view.snapshot, r->node);
    json_set_str(r->question, "holder", r->session->name);
    return is_primary(r) && node_is_allowed(agent, AGENT_ALLOW_REPLICAS);
}

static bool withdraws_copy(struct relayed *r)
{
    json_auto_t *volume = read_volume(r, json_str(r->question, "volume")), *state = kept_state(volume);
    return is_primary(r) && !json_at(state, "on", r->node);
}

static bool compares_replicas(struct relayed *r)
{
    const json_t *name = json_at(r->question, "volume"), *base = json_at(r->question, "base");
    json_auto_t *volume = read_volume(r, json_string_value(name)), *state = kept_state(volume);
    return (is_primary(r) || kept_awaits_comparison(state, r->session->name)) &&
           (!base || json_equal(json_at(base, "volume"), name));
}

static bool takes_volume(struct relayed *r)
{
    json_auto_t *volume = read_volume(r, json_str(r->question, "volume"));
    return agent_may_take_volume(&r->view, volume);
}

/* ---- migrations ---- */

static bool is_between(const json_t *move, const char *from, const char *to)
{
    return !strcmp(json_str_or_empty(move, "status", "from"), from) &&
           !strcmp(json_str_or_empty(move, "status", "to"), to);
}

static json_t *read_move(const struct relayed *r)
{
    const char *uid = json_str_or_empty(r->question, "uid");
    return *uid ? agent_latest_move(&r->view, NULL, uid) : NULL;
}

/* Also after the Move has ended, since the other node may have ended it. */
static bool is_party(struct relayed *r)
{
    json_auto_t *move = read_move(r);
    return is_between(move, r->session->name, r->node) ||
           (is_between(move, r->node, r->session->name) && !json_at(r->question, "offer"));
}

static bool is_target(struct relayed *r)
{
    json_auto_t *move = read_move(r);
    return is_between(move, r->node, r->session->name) && !move_ended(move);
}

/* ---- relaying ---- */

static const struct rule {
    const char *service;
    bool (*allows)(struct relayed *r);
    bool of_agents; /* it may be asked of another agent, too */
} rules[] = {
    {"image-offer", runs_image, false},
    {"image-blobs", name_images, false},
    {"blobs", fetches_binary, false},
    {"blobs", fetches_copy, true},
    {"blobs", fetches_snapshot, true},
    {AGENT_WAKE_SERVICE, always, false},
    {AGENT_BACKUP_CHUNKS, always, false},
    {AGENT_BACKUP_NOW, always, false},
    {AGENT_REPLICAS_CHECK, always, false},
    {AGENT_REPLICAS_STORE, sends_copy, true},
    {AGENT_REPLICAS_DELETE, withdraws_copy, true},
    {KEPT_SERVICE, sends_copy, true},
    {REPLICATION_REPLICAS_SERVICE, compares_replicas, true},
    {REPLICATION_BASELINE_SERVICE, compares_replicas, true},
    {REPLICATION_CHANGES_SERVICE, compares_replicas, true},
    {REPLICATION_PACK_SERVICE, takes_volume, true},
    {MOVE_SERVICE_STATE, is_party, true},
    {MOVE_SERVICE_FOLDERS, is_target, true},
    {MOVE_SERVICE_STREAM, is_target, true},
};

static bool has_rule(const char *service)
{
    for (size_t i = 0; i < sizeof(rules) / sizeof(*rules); i++)
        if (!strcmp(rules[i].service, service))
            return true;
    return false;
}

/* NULL: none allows it. */
static const struct rule *find_rule(struct relayed *r)
{
    struct api_server *server = r->session->agents->server;
    const struct state_store_ops *ops = ledger_store_ops(server->ledger);
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(server->ledger));
    json_auto_t *node = agent_find_in(server, snapshot, r->session->name);
    const struct rule *found = NULL;
    r->view = (struct agent_view){server, snapshot, node};
    for (size_t i = 0; node && !found && i < sizeof(rules) / sizeof(*rules); i++)
        if (!strcmp(rules[i].service, r->service) && rules[i].allows(r))
            found = &rules[i];
    ops->snapshot_end(snapshot);
    return found;
}

bool agents__is_download(const json_t *request)
{
    const char *service = json_str_or_empty(request, "service");
    return !strcmp(service, "blobs") || !strcmp(service, "image-blobs");
}

/* Whose bandwidth limit the source applies: this server's, if the download crosses a link that it limits. */
static const char *limited_node(const struct agent_session *s, const char *source)
{
    const struct api_server *server = s->agents->server;
    json_auto_t *self = ledger_read_node(server->ledger, server->node_name, false);
    json_auto_t *other = ledger_read_node(server->ledger, source, false);
    bool relays = strcmp(source, server->node_name) != 0;
    return relays && metered_link(self, other) && (metered_limit(self) || metered_limit(other))
               ? server->node_name
               : s->name;
}

int agents__open_service(const struct agent_session *s, const json_t *request, int *fd, struct err *err)
{
    struct api_server *server = s->agents->server;
    json_auto_t *question = json_copy(json_at(request, "question"));
    struct relayed r = {.session = s,
                        .node = json_str_or_empty(request, "node"),
                        .service = json_str_or_empty(request, "service"),
                        .question = question};
    if (!json_is_object(question))
        return err_set(err, ERR_BAD_REQUEST, "the question is not an object");
    const struct rule *rule = find_rule(&r);
    pthread_mutex_lock(&s->agents->lock);
    bool is_server = json_at(s->agents->cluster, "live", r.node),
         is_agent = json_at(s->agents->nodes, r.node);
    pthread_mutex_unlock(&s->agents->lock);
    if (!rule) /* callers take ERR_METHOD for a service that does not exist, and go on without it */
        return err_set(err, has_rule(r.service) ? ERR_FORBIDDEN : ERR_METHOD,
                       "agents may not make this request to \"%.40s\"", r.service);
    if (!is_server && !(is_agent && rule->of_agents))
        return err_set(err, ERR_NOT_FOUND, "agents download only from servers");
    json_object_set_new(question, "forAgent", json_true());
    json_set_str(question, "agent", s->name);
    if (agents__is_download(request) || json_at(question, "bulkFor"))
        json_set_str(question, "bulkFor", limited_node(s, r.node));
    return strcmp(r.node, server->node_name)
               ? s->agents->dial(server, r.node, r.service, question, fd, err)
               : peer_rpc_answer(server->neighbours, r.service, question, fd, err);
}
