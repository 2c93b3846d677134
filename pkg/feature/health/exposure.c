/* See exposure.h. */
#include "health/exposure.h"

#include "admission/kubelets.h"
#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "context/object_bytes.h"
#include "health/visible_objects.h"
#include "ingress/secret_sources.h"
#include "validator/registry.h"

#include <string.h>

struct search {
    struct api_server *server;
    struct history *history;
    const char *node;
    bool was_server, was_agent, had_ingress, had_replicas, incomplete;
    json_t *secrets;    /* NAMESPACE/NAME -> its item in the report */
    json_t *pods;       /* of the node: namespace -> UID -> the newest version */
    json_t *volumes;    /* NAMESPACE/NAME of a claim -> UID -> a PersistentVolume that was bound to it */
    json_t *mounted;    /* those of the pods' claims, by UID */
    json_t *of_ingress; /* NAMESPACE/NAME of the Secrets with its keys and passwords */
    size_t deleted_count, pod_count, volume_count;
};

static bool is(const struct resource_key *key, const char *group, const char *resource)
{
    return !strcmp(key->resource, resource) && !strcmp(key->group, group);
}

/* ---- the present objects, and then their earlier versions, newest first ---- */

static bool has_room(struct search *s, size_t *count)
{
    s->incomplete |= *count >= EXPOSURE_ITEMS_MAX;
    return (*count)++ < EXPOSURE_ITEMS_MAX;
}

static void note_secret(struct search *s, const struct resource_key *key, bool deleted)
{
    mem_auto char *name = mem_printf("%s/%s", key->namespace, key->name);
    if (!json_at(s->secrets, name) && (!deleted || has_room(s, &s->deleted_count)))
        json_object_set_new(
            s->secrets, name,
            json_pack("{ss ss sb}", "namespace", key->namespace, "name", key->name, "deleted", deleted));
}

static void note_pod(struct search *s, json_t *pod)
{
    if (strcmp(json_str_or_empty(pod, "spec", "nodeName"), s->node) != 0 ||
        json_at(s->pods, kube_namespace(pod), kube_uid(pod)) || !has_room(s, &s->pod_count))
        return;
    history_strip(pod, false);
    json_object_set(json_object_ensure(s->pods, kube_namespace(pod)), kube_uid(pod), pod);
}

static void note_volume(struct search *s, json_t *volume)
{
    const json_t *ref = json_at(volume, "spec", "claimRef");
    mem_auto char *claim =
        mem_printf("%s/%s", json_str_or_empty(ref, "namespace"), json_str_or_empty(ref, "name"));
    if (!ref || json_at(s->volumes, claim, kube_uid(volume)) || !has_room(s, &s->volume_count))
        return;
    history_strip(volume, false);
    json_object_set(json_object_ensure(s->volumes, claim), kube_uid(volume), volume);
}

/* CAs are public. */
static bool is_source(const struct ingress_secret_source *source, const struct resource_key *key)
{
    return source->use != INGRESS_SECRET_CAS && is(key, source->group, source->resource) &&
           (!source->name ||
            (!strcmp(key->namespace, source->namespace) && !strcmp(key->name, source->name)));
}

static bool names_ingress_secrets(const struct resource_key *key)
{
    for (const struct ingress_secret_source *source = ingress_secret_sources; source->resource; source++)
        if (is_source(source, key))
            return true;
    return false;
}

static void note_ingress_secrets(struct search *s, const struct resource_key *key, const json_t *object)
{
    for (const struct ingress_secret_source *source = ingress_secret_sources; source->resource; source++)
        if (is_source(source, key))
            source->add(s->of_ingress, object);
}

/* secret: NULL for an earlier version. */
static void note_acme(struct search *s, const struct resource_key *key, const json_t *secret)
{
    mem_auto char *name = mem_printf("%s/%s", key->namespace, key->name);
    if (json_at(s->secrets, name) && ingress_secret_is_from_acme(key->name, secret))
        json_object_set_new(s->of_ingress, name, json_true());
}

/* Returns whether note_object needs the content. */
static bool note_key(struct search *s, const struct resource_key *key, bool in_history)
{
    bool own = !strcmp(key->name, s->node), secret = is(key, "", "secrets");
    s->was_server |= own && registry_is_key(key);
    if (secret)
        note_secret(s, key, in_history);
    if (secret && in_history)
        note_acme(s, key, NULL);
    return !s->was_server &&
           ((own && is(key, "", "nodes")) || is(key, "", "pods") || (secret && !in_history) ||
            is(key, "", "persistentvolumes") || names_ingress_secrets(key));
}

static void note_object(struct search *s, const struct resource_key *key, json_t *object)
{
    if (is(key, "", "pods")) {
        note_pod(s, object);
    } else if (is(key, "", "persistentvolumes")) {
        note_volume(s, object);
    } else if (is(key, "", "secrets")) {
        note_acme(s, key, object);
    } else if (!is(key, "", "nodes")) {
        note_ingress_secrets(s, key, object);
    } else if (node_is_agent(object)) {
        s->was_agent = true;
        s->had_ingress |= node_is_allowed(object, AGENT_ALLOW_INGRESS);
        s->had_replicas |= node_is_allowed(object, AGENT_ALLOW_REPLICAS);
    }
}

static void look_at_present(void *arg, const struct state_object *state)
{
    struct search *s = arg;
    json_auto_t *object = note_key(s, &state->key, false) ? object_parse(s->server, state, NULL) : NULL;
    if (object)
        note_object(s, &state->key, object);
}

/* Each version is either present or was replaced. A pod's last one names all Secrets that it ever needed. */
static bool look_at_past(void *arg, const struct history_entry *entry)
{
    struct search *s = arg;
    for (size_t i = 0; i < entry->tx->output_count; i++) {
        const struct tx_output *output = &entry->tx->outputs[i];
        json_auto_t *before = NULL;
        struct err err;
        if (!note_key(s, &output->key, true) || (is(&output->key, "", "pods") && output->op == TX_OUTPUT_PUT))
            continue;
        s->incomplete |= history_before(s->history, entry, i, &before, &err) != 0;
        if (before)
            note_object(s, &output->key, before);
    }
    return true;
}

static void gather(struct search *s, json_t *report)
{
    static const char *const resources[][2] = {{REGISTRY_GROUP, REGISTRY_VALIDATORS},
                                               {"", "nodes"},
                                               {"", "secrets"},
                                               {"", "pods"},
                                               {"", "persistentvolumes"}};
    const struct visible_objects all = {s->server, NULL};
    json_t *warnings = json_at(report, "warnings");
    struct err err;
    for (size_t i = 0; i < sizeof(resources) / sizeof(*resources); i++)
        visible_objects_each(&all, resources[i][0], resources[i][1], look_at_present, s);
    for (const struct ingress_secret_source *source = ingress_secret_sources; source->resource; source++)
        visible_objects_each(&all, source->group, source->resource, look_at_present, s);
    if (history_walk(s->history, HISTORY_ALL, look_at_past, s, &err))
        json_array_append_new(
            warnings,
            json_sprintf("Secrets and pods that were deleted earlier are not known: %s", err.message));
    if (s->incomplete)
        json_array_append_new(warnings, json_string("the list of Secrets is incomplete: deleted Secrets, "
                                                    "pods or volumes are too many, or cannot be read"));
}

/* ---- the report ---- */

static json_t *sorted_values(const json_t *object)
{
    size_t count;
    mem_auto const char **names = json_sorted_keys(object, &count);
    json_t *values = json_array();
    for (size_t i = 0; i < count; i++)
        json_array_append(values, json_at(object, names[i]));
    return values;
}

static void note_needs(struct search *s, const json_t *pod, json_t *accounts)
{
    const json_t *volume;
    size_t i;
    json_array_foreach(json_at(pod, "spec", "volumes"), i, volume)
    {
        mem_auto char *claim =
            json_at(volume, "ephemeral")
                ? mem_printf("%s/%s-%s", kube_namespace(pod), kube_name(pod),
                             json_str_or_empty(volume, "name"))
                : mem_printf("%s/%s", kube_namespace(pod),
                             json_str_or_empty(volume, "persistentVolumeClaim", "claimName"));
        json_object_update(s->mounted, json_at(s->volumes, claim));
    }
    const char *account = json_str(pod, "spec", "serviceAccountName");
    mem_auto char *name = account ? mem_printf("%s/%s", kube_namespace(pod), account) : NULL;
    if (name)
        json_set_str(accounts, name, name);
}

static bool agent_could_read(const struct search *s, const json_t *secret)
{
    const char *namespace = json_str(secret, "namespace"), *name = json_str(secret, "name"), *key;
    json_t *object;
    bool found = false;
    json_object_foreach(json_at(s->pods, namespace), key, object) found =
        found || kubelet_pod_needs(object, "secrets", name);
    json_object_foreach(s->mounted, key, object) found =
        found || kubelet_volume_needs(object, namespace, name);
    return found;
}

static void narrow_to_agent(struct search *s, json_t *report)
{
    json_auto_t *accounts = json_object();
    const char *name, *uid;
    json_t *pods, *object;
    void *next;
    json_object_foreach(s->pods, name, pods)
    {
        json_object_foreach(pods, uid, object) note_needs(s, object, accounts);
    }
    json_object_foreach_safe(s->secrets, next, name, object)
    {
        if (!(s->had_ingress && json_at(s->of_ingress, name)) && !agent_could_read(s, object))
            json_object_del(s->secrets, name);
    }
    json_object_set_new(report, "serviceAccounts", sorted_values(accounts));
    if (s->had_replicas) /* a volume does not list an agent that has taken a copy without confirming it */
        json_array_append_new(
            json_at(report, "warnings"),
            json_string(
                "this agent was allowed to hold replicas, so it may have the data of any replicated volume"));
}

static void add_credential(json_t *list, const char *name, const char *remedy)
{
    json_array_append_new(list, json_pack("{ss ss}", "name", name, "remedy", remedy));
}

static void add_link(void *list, const struct state_object *link)
{
    mem_auto char *name = mem_printf("ClusterLink %s", link->key.name);
    add_credential(list, name,
                   "the other cluster trusts the stolen key until you run `katena link accept` there, with "
                   "the new identity from `katena link identity`");
}

static void add_zone(void *list, const struct state_object *zone)
{
    mem_auto char *name = mem_printf("DNSZone %s", zone->key.name);
    add_credential(list, name, "replace its TSIG key at the name server and in its Secret");
}

/* The cluster does not know a node's configuration, so this names all that it may contain. */
static json_t *other_credentials(struct api_server *server, bool of_agent)
{
    json_t *list = json_array();
    add_credential(list, "registries.yaml", "change the passwords and client certificates of the registries");
    add_credential(list, "token",
                   of_agent ? "`katena node remove --compromised` deletes the one with which it joined; "
                              "delete any other that was on the host"
                            : "never use the former server token or agent token again");
    if (of_agent)
        return list;
    add_credential(list, "backup-key",
                   "the thief can read all earlier backups. Backups resume with a key from `katena backup "
                   "key` and an empty location");
    add_credential(list, "backup-s3-secret-key", "revoke it at the provider, since it can delete backups");
    add_credential(list, "alerts, alerts-smtp", "replace the webhook URLs and the SMTP password");
    add_credential(list, "token-auth-file",
                   "its tokens still open the API: replace them on all servers, and reload");
    add_credential(list, "tls-private-key-file", "have your CA revoke and replace the certificate");
    visible_objects_each(&(struct visible_objects){server, NULL}, REGISTRY_GROUP, "clusterlinks", add_link,
                         list);
    visible_objects_each(&(struct visible_objects){server, NULL}, REGISTRY_GROUP, "dnszones", add_zone, list);
    return list;
}

int exposure_report(struct api_server *server, const struct api_user *user, const char *node,
                    int64_t since_us, json_t **out, struct err *err)
{
    if (!visible_objects_may(&(struct visible_objects){server, user}, "list",
                             &(struct resource_key){"*", "*", "", ""}))
        return err_set(err, ERR_FORBIDDEN,
                       "forbidden: this report needs the permission to list all resources");
    if (history_check_time(since_us, err))
        return err->code;
    json_auto_t *report = json_pack("{ss s[]}", "node", node, "warnings");
    if (!report || !*node)
        return err_set(err, ERR_BAD_REQUEST, "specify the name of a node");
    history_auto struct history *history = history_open(server);
    json_auto_t *secrets = json_object(), *pods = json_object(), *volumes = json_object(),
                *mounted = json_object(), *of_ingress = json_object();
    struct search s = {server,
                       history,
                       node,
                       .secrets = secrets,
                       .pods = pods,
                       .volumes = volumes,
                       .mounted = mounted,
                       .of_ingress = of_ingress};
    gather(&s, report);
    bool agent = s.was_agent && !s.was_server;
    if (agent)
        narrow_to_agent(&s, report);
    else if (!s.was_server)
        json_array_append_new(
            json_at(report, "warnings"),
            json_sprintf(
                "neither the cluster nor its history has a node \"%s\": this report assumes a server", node));
    json_set_str(report, "role", agent ? "agent" : "server");
    json_object_set_new(report, "secrets", sorted_values(secrets));
    json_object_set_new(report, "credentials", other_credentials(server, agent));
    if (since_us)
        exposure_add_changes(report, server, history, since_us);
    *out = json_incref(report);
    return 0;
}
