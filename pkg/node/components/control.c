/* Connects the controller manager, alerts, auto-deploying manifests and automatic upgrades. */
#include "node/components/components.h"

#include "aggregator/aggregator.h"
#include "autoupgrade/updater.h"
#include "base/clock.h"
#include "base/mem.h"
#include "cluster/upgrade.h"
#include "codec/json.h"
#include "context/cluster_keys.h"
#include "controller/manager.h"
#include "import/reporter.h"
#include "manifest/manifest.h"
#include "pki/csr.h"
#include "pki/rotation.h"
#include "server/server.h"

#include <string.h>

/* ---- controllers ---- */

struct controllers {
    struct findings_reporter *findings;
    struct manager *manager;
};

static int issue(void *arg, const char *request, int64_t lifetime_s, struct buf *out, struct err *err)
{
    const struct node_env *env = arg;
    if (cluster_keys_distrusted(env->api))
        return err_set(err, ERR_CONFLICT,
                       "compromised keys are being replaced: create the request again later");
    return csr_issue(env->pki, request, clock_wall_us() / 1000000, lifetime_s, out, err);
}

/* Programs that serve these requests do. */
static bool confines_kubelets(void *arg)
{
    const struct node_env *env = arg;
    return upgrade_all_serve(env->api, "certificates.k8s.io", "certificatesigningrequests");
}

static int get_metrics(void *api, const char *path, json_t **out, struct err *err)
{
    return api_http_metrics(api, path, out, err);
}

static void *start_controllers(const struct node_env *env)
{
    struct manager_options manager = {.client = env->reader,
                                      .ca_pem = pki_trusted_cas(env->pki),
                                      .token_prefix =
                                          pki_generation(env->pki) ? pki_token_prefix(env->pki) : NULL,
                                      .metrics = {get_metrics, env->api},
                                      .signer = {csr_subject, issue, confines_kubelets, node_env_as_arg(env)},
                                      .other_servers = aggregator_other_servers(env->api),
                                      .node_name = env->runs_pods ? env->node_name : NULL,
                                      .node_grace_us = env->options->node_monitor_grace_us,
                                      .ended_pods_max = env->options->ended_pods_max};
    struct controllers *c = mem_alloc(sizeof(*c));
    c->findings = findings_reporter_start(env->reader);
    c->manager = manager_start(&manager);
    return c;
}

static void stop_controllers(void *state)
{
    struct controllers *c = state;
    findings_reporter_stop(c->findings);
    manager_stop(c->manager);
    free(c);
}

const struct node_component controllers_component = {.start = start_controllers, .stop = stop_controllers};

/* ---- alerts ---- */

static void *start_alerts(const struct node_env *env)
{
    return alerts_start(env->api, &env->options->alerts);
}

static void stop_alerts(void *state)
{
    alerts_stop(state);
}

const struct node_component alerts_component = {.start = start_alerts, .stop = stop_alerts};

/* ---- manifests ---- */

static json_t *other_live_servers(void *arg)
{
    const struct node_env *env = arg;
    json_auto_t *servers = node_env_servers(env);
    json_t *names = json_array(), *live;
    const char *name;
    json_object_foreach(servers, name, live)
    {
        if (json_is_true(live) && strcmp(name, env->node_name) != 0)
            json_array_append_new(names, json_string(name));
    }
    return names;
}

/* Files may have objects of any kind, so it acts as an administrator. */
static void *start_manifests(const struct node_env *env)
{
    return manifests_start(&(struct manifests_options){
        .client = node_env_client(env, "system:katena:manifests", RIGHTS_OF_ADMIN),
        .data_dir = env->data_dir,
        .node_name = env->node_name,
        .disabled = env->options->disabled_manifests,
        .rpc = env->rpc,
        .servers = other_live_servers,
        .servers_arg = node_env_as_arg(env)});
}

static void stop_manifests(void *state)
{
    manifests_stop(state);
}

const struct node_component manifests_component = {.start = start_manifests, .stop = stop_manifests};

/* ---- upgrades ---- */

static void *start_updates(const struct node_env *env)
{
    if (!env->options->release_key)
        return NULL;
    return updater_start(
        &(struct updater_options){.client = node_env_client(env, "system:katena:update", RIGHTS_OF_ADMIN),
                                  .blobs = env->blobs,
                                  .data_dir = env->data_dir,
                                  .node_name = env->node_name,
                                  .release_key = env->options->release_key,
                                  .is_agent = env->on_agent});
}

static void stop_updates(void *state)
{
    updater_stop(state);
}

const struct node_component updates_component = {.start = start_updates, .stop = stop_updates};
