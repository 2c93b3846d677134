/* The settings of the stand-in for kube-apiserver, from its flags and its environment. Pure. */
#ifndef KATENA_ENVTEST_SETTINGS_H
#define KATENA_ENVTEST_SETTINGS_H

#include "pki/external.h"
#include "server/server.h"

#define ENVTEST_LIST_MAX 16

struct envtest_settings {
    json_t *texts;          /* owns all strings */
    struct api_options api; /* what flags set of it */
    struct pki_external files;
    const char *cert_dir, *etcd_url;
    /* NULL-terminated. */
    const char *issuers[ENVTEST_LIST_MAX + 1], *audiences[ENVTEST_LIST_MAX + 1];
    const char *public_keys[ENVTEST_LIST_MAX + 1];
    unsigned enabled_plugins, disabled_plugins; /* of enum api_plugin */
    unsigned authorizers;                       /* see settings.c */
    bool allows_all, requires_tls_1_3;
    json_t *controllers; /* see controllers.h */
};

/* The values of the variables; NULL: not set. */
struct envtest_environment {
    const char *controllers, *ignored_flags;
};

/* arguments are NULL-terminated, without the command's name. ERR_INVALID says what katena cannot provide. The
 * settings point into themselves, and have to be freed also after a failure. */
int envtest_settings_parse(struct envtest_settings *out, const char *const *arguments,
                           const struct envtest_environment *environment, struct err *err);
void envtest_settings_free(struct envtest_settings *settings);

#endif
