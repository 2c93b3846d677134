/*
 * The settings that follow from the flags of kube-apiserver, on a node or in a stand-in for envtest
 * (envtest/control_plane.h). They belong to the process.
 *
 * Threads: any may read. Nothing here fails.
 */
#ifndef KATENA_CONTEXT_PROFILE_H
#define KATENA_CONTEXT_PROFILE_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

/* The admission plugins that can be on or off; admission/plugins.h has their names. */
enum api_plugin {
    PLUGIN_INGRESS_CLASS = 1 << 0,
    PLUGIN_STORAGE_CLASS = 1 << 1,
    PLUGIN_TOLERATIONS = 1 << 2,
    PLUGIN_LIMIT_RANGER = 1 << 3,
    PLUGIN_MUTATING_WEBHOOKS = 1 << 4,
    PLUGIN_OWNER_REFERENCES = 1 << 5,
    PLUGIN_CLAIM_RESIZE = 1 << 6,
    PLUGIN_POD_SECURITY = 1 << 7,
    PLUGIN_TOPOLOGY_LABELS = 1 << 8,
    PLUGIN_PRIORITY = 1 << 9,
    PLUGIN_QUOTA = 1 << 10,
    PLUGIN_RUNTIME_CLASS = 1 << 11,
    PLUGIN_SERVICE_ACCOUNT = 1 << 12,
    PLUGIN_STORAGE_PROTECTION = 1 << 13,
    PLUGIN_NODE_TAINT = 1 << 14,
    PLUGIN_POLICIES = 1 << 15,
    PLUGIN_VALIDATING_WEBHOOKS = 1 << 16,
    PLUGIN_MUTATING_POLICIES = 1 << 17,
    PLUGIN_TRUST_BUNDLE_ATTEST = 1 << 18,
    PLUGIN_EVENT_RATE = 1 << 19,
    PLUGIN_ALWAYS_PULL = 1 << 20,
    PLUGIN_DENY_EXTERNAL_IPS = 1 << 21,
};
#define PLUGINS_DEFAULT \
    (~(unsigned)(PLUGIN_OWNER_REFERENCES | PLUGIN_EVENT_RATE | PLUGIN_ALWAYS_PULL | PLUGIN_DENY_EXTERNAL_IPS))

/* The ClusterRoleBinding by which allows_all works. */
#define PROFILE_ALLOW_BINDING "katena:always-allow"

/* The lifetime that the token volume of a pod asks for. The odd number marks its tokens for the extension. */
#define API_POD_TOKEN_S 3607

struct api_profile {
    unsigned plugins;  /* of enum api_plugin: those that are on */
    json_t *admission; /* of admission/admission_config.h; may be NULL */
    /* Of service account tokens, NULL-terminated and not empty. New tokens have the first issuer, and all
     * audiences unless they name their own. */
    const char *const *issuers, *const *audiences;
    int64_t token_max_s;      /* their longest lifetime; 0: any */
    bool exact_token_expiry;  /* not even those of API_POD_TOKEN_S are extended */
    bool allows_all;          /* the bootstrap makes every user an administrator */
    bool has_ingress;         /* the built-in one, so a new cluster gets Traefik's definitions */
    bool has_runtime_classes; /* the bootstrap creates those of k3s */
    /* No kubelet will come, and Nodes are only objects. So there are no built-in StorageClasses, and no pod
     * is refused for what its Node lacks. */
    bool standalone;
    /* The events of a write are sent to all watches before a client's next write is answered. For that there
     * is only one HTTP thread, and it creates no blocks. Operators' tests rely on hearing of a namespace
     * before they hear of an object in it, which kube-apiserver achieves by being slower. */
    bool prompt_events;
    bool requires_tls_1_3;
    unsigned tls_suites_off; /* http/tls_suites.h */
};

/* The default one, unless another was set. */
const struct api_profile *api_profile(void);
/* While no server runs. The profile is borrowed until the next call; NULL: the default. */
void api_profile_set(const struct api_profile *profile);

static inline bool api_plugin_is_on(enum api_plugin plugin)
{
    return api_profile()->plugins & plugin;
}

bool api_profile_has_issuer(const char *issuer);
bool api_profile_has_audience(const char *audience);

#endif
