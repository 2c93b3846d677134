/* The requests of `helm install` and `helm upgrade` for a chart with a Deployment and a ConfigMap. See
 * world.h. */
#include "world.h"

#include "json_text.h"

#include "base/mem.h"
#include "client/kube.h"
#include "codec/base64.h"
#include "codec/json.h"

#include <sys/param.h>

#define RECORD_NAME "sh.helm.release.v1.%s.v%d"

struct helm_run {
    struct sim_node *node;
    const struct workload *w;
};

json_t *helm_annotations(const struct workload *w)
{
    return jq("{'meta.helm.sh/release-name':'%s', 'meta.helm.sh/release-namespace':'%s'}", w->name,
              w->space->name);
}

static bool helm_write(const struct helm_run *run, enum api_verb verb, const char *resource, json_t *body)
{
    mem_auto char *name = verb == API_CREATE ? NULL : mem_strdup(kube_name(body));
    return user_write(run->node, run->w->space,
                      (struct question){verb, resource, .name = name, .body = body, .agent = "helm"});
}

/* Helm reads a release that is not compressed, too. */
static bool write_record(const struct helm_run *run, enum api_verb verb, int revision, int version,
                         const char *status)
{
    buf_auto struct buf text = BUF_INIT, encoded = BUF_INIT;
    json_auto_t *release = jq("{'name':'%s', 'version':%d, 'info':{'status':'%s'}, 'config':{'version':%d},"
                              "'chart':{'metadata':{'name':'app', 'version':'1.0.0'}}}",
                              run->w->name, revision, status, version);
    json_dump_buf(&text, release);
    base64_encode(&encoded, text.data, text.len);
    return helm_write(run, verb, "secrets",
                      jq("{'metadata':{'name':'" RECORD_NAME
                         "', 'labels':{'owner':'helm', 'name':'%s', 'version':'%d',"
                         "'status':'%s', '" HELM_VERSION_LABEL
                         "':'%d'}}, 'type':'helm.sh/release.v1', 'stringData':{'release':'%s'}}",
                         run->w->name, revision, run->w->name, revision, status, version, buf_str(&encoded)));
}

static void write_objects(const struct helm_run *run, enum api_verb verb, int version)
{
    struct workload rendered = *run->w;
    rendered.version = version;
    json_t *config = jq("{'metadata':{'name':'%s'}, 'data':{'version':'%d'}}", rendered.name, version);
    json_object_set_new(json_at(config, "metadata"), "annotations", helm_annotations(&rendered));
    helm_write(run, verb, "configmaps", config);
    helm_write(run, verb, "deployments", workload_manifest(&rendered));
}

json_t *helm_records(struct sim_node *node, const struct workload *w)
{
    json_t *records = user_list(node, "secrets", w->space->name);
    for (size_t i = json_array_size(records); i-- > 0;)
        if (strcmp(kube_label(json_array_get(records, i), "owner") ?: "", "helm") != 0)
            json_array_remove(records, i);
    return records;
}

bool helm_deploy(struct sim_node *node, const struct workload *w, int version)
{
    const struct helm_run run = {node, w};
    json_auto_t *records = helm_records(node, w);
    int last = 0, last_version = 0;
    for (size_t i = 0; i < json_array_size(records); i++) {
        const json_t *record = json_array_get(records, i);
        last = MAX(last, atoi(kube_label(record, "version")));
        if (last == atoi(kube_label(record, "version")))
            last_version = atoi(kube_label(record, HELM_VERSION_LABEL));
    }
    if (!write_record(&run, API_CREATE, last + 1, version, last ? "pending-upgrade" : "pending-install"))
        return false;
    write_objects(&run, last ? API_PATCH : API_CREATE, version);
    if (last)
        write_record(&run, API_UPDATE, last, last_version, "superseded");
    return write_record(&run, API_UPDATE, last + 1, version, "deployed");
}
