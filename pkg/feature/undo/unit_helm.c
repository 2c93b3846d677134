/*
 * See unit.h: the writes of one Helm revision. Helm sends no session header, but each of its runs begins with
 * a write of the release's records: it creates one, marks one as uninstalling, or adds a test result. What
 * Helm writes for the release as the same user until the next such write belongs to that run.
 */
#include "undo/unit.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "helm/record.h"

#include <string.h>

struct run {
    struct write_log *log;
    char *namespace, *release;
    struct write *first;
    struct write *last_record; /* hooks have no release annotation, and come before this */
    struct write *end;         /* the first write of the next run, or the end of the log */
    bool uninstalls;
};

char *unit_release_of_record(const struct resource_key *key)
{
    if (strncmp(key->name, HELM_RECORD_PREFIX, strlen(HELM_RECORD_PREFIX)) != 0 || *key->group)
        return NULL;
    const char *name = key->name + strlen(HELM_RECORD_PREFIX), *revision = strrchr(name, '.');
    return revision ? mem_strndup(name, (size_t)(revision - name)) : NULL;
}

static bool is_record(const struct run *run, const struct write *write)
{
    mem_auto char *release = unit_release_of_record(&write->key);
    return release && !strcmp(release, run->release) && !strcmp(write->key.namespace, run->namespace);
}

/* Helm's field manager is the name of its binary or its user agent; Flux's is helm-controller. */
static bool is_by_helm(const struct write *write)
{
    return !*write->session && strcasestr(write->manager, "helm");
}

static int read_object(struct write_log *log, const struct write *write, json_t **out, struct err *err)
{
    return (write->deletes || write->removes ? write_log_before : write_log_after)(log, write, out, err);
}

/* Leaves run->release NULL if the write belongs to no release. */
static int find_release(struct run *run, const struct write *anchor, struct err *err)
{
    json_auto_t *object = NULL;
    const struct write *record = anchor;
    int rc = read_object(run->log, anchor, &object, err);
    run->release = unit_release_of_record(&anchor->key)
                       ?: mem_strdup(kube_annotation(object, "meta.helm.sh/release-name"));
    while (!run->release && kube_annotation(object, "helm.sh/hook") && record > run->log->writes) {
        record--;
        if (!strcmp(record->user, anchor->user))
            run->release = unit_release_of_record(&record->key);
    }
    run->namespace =
        mem_strdup(kube_annotation(object, "meta.helm.sh/release-namespace") ?: record->key.namespace);
    return rc;
}

static bool has_status(const json_t *record, const char *status)
{
    return !strcmp(kube_label(record, "status") ?: "", status);
}

/* Leaves run->first NULL if the run began before the log. */
static int find_bounds(struct run *run, const struct write *anchor, struct err *err)
{
    struct write *write;
    run->end = run->log->writes + run->log->count;
    write_log_each(run->log, write)
    {
        json_auto_t *before = NULL, *record = NULL;
        if (!is_by_helm(write) || !is_record(run, write))
            continue;
        int rc = write->creates || write->removes ? 0 : write_log_before(run->log, write, &before, err) ?: write_log_after(run->log, write, &record, err);
        if (rc)
            return rc;
        bool uninstalls = has_status(record, "uninstalling");
        bool tests = has_status(before, "deployed") && has_status(record, "deployed");
        bool continues = run->uninstalls && write->older >= run->first && is_by_helm(write->older);
        bool begins = write->creates || tests || (uninstalls && !continues);
        if (begins && write > anchor) {
            run->end = write;
            break;
        }
        if (begins) {
            run->first = write;
            run->uninstalls = uninstalls;
        }
        if (!write->removes)
            run->last_record = write;
    }
    return 0;
}

static int select_member(const struct run *run, struct write *write, struct err *err)
{
    json_auto_t *object = NULL;
    if (is_record(run, write)) {
        /* The next upgrade prunes old records before it creates its own. */
        write->selected |= !write->removes || run->uninstalls;
        return 0;
    }
    int rc = read_object(run->log, write, &object, err);
    const char *release = kube_annotation(object, "meta.helm.sh/release-name"),
               *namespace = kube_annotation(object, "meta.helm.sh/release-namespace");
    if (release && namespace)
        write->selected |= !strcmp(release, run->release) && !strcmp(namespace, run->namespace);
    else if (kube_annotation(object, "helm.sh/hook") && write < run->last_record)
        write->selected |= !*write->key.namespace || !strcmp(write->key.namespace, run->namespace);
    return rc;
}

int unit_select_helm(struct write_log *log, const struct write *anchor, struct err *err)
{
    struct run run = {.log = log};
    int rc = is_by_helm(anchor) ? find_release(&run, anchor, err) : 0;
    if (!rc && run.release)
        rc = find_bounds(&run, anchor, err);
    for (struct write *write = run.first; !rc && write && write < run.end; write++)
        if (is_by_helm(write) && !strcmp(write->user, anchor->user))
            rc = select_member(&run, write, err);
    free(run.release);
    free(run.namespace);
    return rc;
}
