/* The settings of the ingress for the whole cluster, which are in a ConfigMap. Pure. */
#ifndef KATENA_INGRESS_SETTINGS_H
#define KATENA_INGRESS_SETTINGS_H

#include <jansson.h>
#include <stdbool.h>

#define INGRESS_SETTINGS_NAMESPACE "kube-system"
#define INGRESS_SETTINGS_NAME "katena-ingress"
#define INGRESS_SETTINGS_KEY INGRESS_SETTINGS_NAMESPACE "/" INGRESS_SETTINGS_NAME

#define SETTING_ACCESS_LOG "access-log"                   /* a boolean */
#define SETTING_PROXY_PROTOCOL "proxy-protocol"           /* a boolean */
#define SETTING_SSL_REDIRECT "ssl-redirect"               /* a boolean */
#define SETTING_TRUSTED_PROXIES "trusted-proxies"         /* networks */
#define SETTING_DEFAULT_CERTIFICATE "default-certificate" /* the key of a Secret */
#define SETTING_SHARED_SERVICES "forward-auth-services"   /* keys, whose name may be an asterisk */
#define SETTING_SHARED_MIDDLEWARES "shared-middlewares"   /* likewise */
#define SETTING_ADMIN_NAMESPACES "admin-namespaces"       /* names */
#define SETTING_ACME_EMAIL "acme-email"
#define SETTING_ACME_SERVER "acme-server"

/* A new object with the valid settings, by their names. Appends a message to `problems` (may be NULL) for
 * each of the others, which then counts as not set. The ConfigMap may be NULL. */
json_t *ingress_settings_read(const json_t *configmap, json_t *problems);

/* Whether a setting with keys has that of an object. */
bool ingress_setting_lists(const json_t *settings, const char *setting, const char *namespace,
                           const char *name);

/* Whether the restrictions in a namespace also apply to the Ingresses of others. */
bool ingress_is_admin_namespace(const json_t *settings, const char *namespace);

#endif
