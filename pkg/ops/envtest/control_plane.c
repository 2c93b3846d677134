/* See control_plane.h. */
#include "envtest/control_plane.h"

#include "aggregator/aggregator.h"
#include "base/clock.h"
#include "base/mem.h"
#include "context/profile.h"
#include "controller/selection.h"
#include "envtest/controllers.h"
#include "features/features.h"
#include "pki/csr.h"
#include "pki/pki_clock.h"
#include "scheduler/scheduler.h"

#include <gnutls/gnutls.h>

#define NODE_NAME "envtest"

struct control_plane {
    const struct envtest_settings *settings;
    const char *data_dir;
    struct api_profile profile;
    struct pki *pki;
    struct ledger *ledger;
    struct api_server *api;
    struct client *controller_client, *scheduler_client;
    struct manager *manager;
    struct scheduler *scheduler;
};

static int start_api(struct control_plane *plane, struct err *err)
{
    struct api_options options = plane->settings->api;
    const char *const addresses[] = {options.advertise_address, NULL};
    const struct pki_options pki = {plane->data_dir, NODE_NAME, addresses};
    if (pki_open_external(&plane->pki, &pki, &plane->settings->files, err) ||
        ledger_open(&plane->ledger, &(struct ledger_options){.data_dir = plane->data_dir}, err))
        return err->code;
    options.ledger = plane->ledger;
    options.pki = plane->pki;
    options.data_dir = plane->data_dir;
    options.node_name = NODE_NAME;
    options.aggregates = true;
    options.extensions = api_features;
    return api_server_start(&plane->api, &options, err);
}

/* An earlier start with the same data may have had AlwaysAllow. */
static int withdraw_allow_all(struct control_plane *plane, struct err *err)
{
    static const struct client_resource bindings = {"rbac.authorization.k8s.io", "v1", "clusterrolebindings"};
    struct client *client =
        api_local_client(plane->api, "system:apiserver", (const char *[]){"system:masters"}, 1);
    int rc = client_delete(client, &bindings, NULL, PROFILE_ALLOW_BINDING, NULL, err);
    api_local_client_free(client);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

static int get_metrics(void *arg, const char *path, json_t **out, struct err *err)
{
    return api_http_metrics(arg, path, out, err);
}

static int issue_certificate(void *pki, const char *request, int64_t lifetime_s, struct buf *out,
                             struct err *err)
{
    return csr_issue(pki, request, clock_wall_us() / 1000000, lifetime_s, out, err);
}

static bool confines_kubelets(void *pki)
{
    (void)pki;
    return true;
}

static int start_controllers(struct control_plane *plane, struct err *err)
{
    static const char *const groups[] = {"system:authenticated"};
    const json_t *chosen = plane->settings->controllers;
    plane->controller_client = api_local_client(plane->api, "system:kube-controller-manager", groups, 1);
    const struct manager_options options = {
        .client = plane->controller_client,
        .ca_pem = pki_serving_cert(plane->pki), /* envtest keeps its issuer to itself */
        .metrics = {get_metrics, plane->api},
        .signer = {csr_subject, issue_certificate, confines_kubelets, plane->pki},
        .other_servers = aggregator_other_servers(plane->api)};
    plane->manager = manager_start_selected(&options, chosen);
    if (!json_object_get(chosen, ENVTEST_SCHEDULER))
        return 0;
    plane->scheduler_client = api_local_client(plane->api, "system:kube-scheduler", groups, 1);
    return scheduler_start(&plane->scheduler, plane->scheduler_client, err);
}

int control_plane_start(struct control_plane **out, const struct envtest_settings *settings,
                        const char *data_dir, struct err *err)
{
    struct control_plane *plane = mem_alloc(sizeof(*plane));
    *plane = (struct control_plane){
        .settings = settings,
        .data_dir = data_dir,
        .profile = {.plugins = (PLUGINS_DEFAULT | settings->enabled_plugins) & ~settings->disabled_plugins,
                    .issuers = settings->issuers,
                    .audiences = settings->audiences,
                    .allows_all = settings->allows_all,
                    .requires_tls_1_3 = settings->requires_tls_1_3,
                    .standalone = true,
                    .prompt_events = true}};
    api_profile_set(&plane->profile);
    pki_clock_install(); /* envtest uses a certificate in its first second, and time() lags by up to a tick */
    int rc = start_api(plane, err);
    if (!rc && !settings->allows_all)
        rc = withdraw_allow_all(plane, err);
    if (!rc)
        rc = start_controllers(plane, err);
    if (rc)
        control_plane_stop(plane);
    else
        *out = plane;
    return rc;
}

void control_plane_stop(struct control_plane *plane)
{
    if (plane->api)
        api_server_end_waits(plane->api);
    manager_stop(plane->manager);
    if (plane->scheduler)
        scheduler_stop(plane->scheduler);
    if (plane->scheduler_client)
        api_local_client_free(plane->scheduler_client);
    if (plane->controller_client)
        api_local_client_free(plane->controller_client);
    api_server_stop(plane->api);
    if (plane->ledger)
        ledger_close(plane->ledger);
    pki_close(plane->pki);
    api_profile_set(NULL);
    free(plane);
}
