/*
 * Helm's records of a release. Helm can neither upgrade nor uninstall a release whose record has an object in
 * an API that the cluster does not serve: an old version that came from k3s, or a kind whose definition was
 * deleted.
 */
#ifndef KATENA_HELM_RECORD_H
#define KATENA_HELM_RECORD_H

#include "base/buf.h"
#include "client/client.h"

#define HELM_RECORD_PREFIX "sh.helm.release.v1." /* of their names, which go on with "RELEASE.vREVISION" */

/* The apiVersion in which such objects are served, which the caller frees; NULL: in none. */
typedef char *helm_served_fn(void *arg, const char *api_version, const char *kind);

/* Appends a record (base64, as a ConfigMap has it) with its objects in APIs that are served, and without
 * those that have none. False: there is nothing to change, or it cannot be read. Pure. */
bool helm_record_migrate(struct buf *out, const char *record, helm_served_fn *served, void *arg);

/* What the record in an object of "secrets" or "configmaps" says of its "chart" and that one's "version",
 * when it was "deployed", and its "hooks" as a set of "Kind/name"; the caller's. NULL: it cannot be read.
 * Pure. */
json_t *helm_record_summary(const char *resource, const json_t *holder);

/* Migrates the stored records of a HelmChart's release. Blocks. Failures are logged: Helm reports what
 * follows. */
void helm_records_migrate(struct client *client, const json_t *chart);

#endif
