/* See survey.h. */
#include "health/survey.h"

#include "base/clock.h"
#include "base/clock_agreed.h"
#include "base/disk_space.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "cluster/committee_settings.h"
#include "cluster/ca_rotation.h"
#include "cluster/nodes.h"
#include "context/pod_range_settings.h"
#include "codec/json.h"
#include "context/feature_level.h"
#include "context/object_bytes.h"
#include "context/partition_advice.h"
#include "context/partition_state.h"
#include "health/ingresses.h"
#include "health/late.h"
#include "health/unsafe_settings.h"
#include "ledger/quorum.h"
#include "ledger/readiness.h"
#include "manifest/manifest_failures.h"
#include "object/storage.h"
#include "pki/own_cert.h"
#include "quarantine/quarantine.h"
#include "volume/local/image_health.h"

#include <glob.h>
#include <sys/stat.h>

#define FREE_MIN_PERCENT 10          /* unused images have gone at 15, and pods go at 5 */
#define CLONE_US INT64_C(3600000000) /* the refused machine stops within seconds */
#define CLOCK_WRONG_US INT64_C(10000000)
#define MANIFEST_US INT64_C(30000000) /* until then, its namespace or definition may still come */
#define SEALED_MAX 65536              /* no certificate, but many a release of Helm, is larger */

/* ---- objects ---- */

struct round {
    struct api_server *server;
    const struct problem_judge *judge;
    const char *namespace;
    json_t *problems;
    int64_t now_us;
    int all, well;
};

/* Most of a pod is its spec and its managed fields. NULL: it has to be read whole. */
static json_t *parse_without_spec(const struct state_object *state)
{
    static const char mark[] = ",\"status\":{";
    const uint8_t *at = memmem(state->content, state->content_len, mark, strlen(mark));
    buf_auto struct buf tail = BUF_INIT;
    if (!at)
        return NULL;
    buf_append(&tail, at, state->content_len - (size_t)(at - state->content));
    tail.data[0] = '{'; /* which makes JSON only of a member of the object itself */
    json_auto_t *end = json_parse_stored(tail.data, tail.len, NULL);
    json_t *object =
        end ? json_parse_beginning(state->content, state->content_len, "metadata", "managedFields", NULL)
            : NULL;
    json_object_update(object, end);
    return object;
}

static void look_at(void *arg, const struct state_object *state)
{
    struct round *round = arg;
    if ((*round->namespace && *state->key.namespace && strcmp(round->namespace, state->key.namespace) != 0) ||
        (round->judge->name && strcmp(round->judge->name, state->key.name) != 0) ||
        (state->encoding == TX_CONTENT_SEALED && state->content_len > SEALED_MAX))
        return;
    json_auto_t *object = round->judge->by_status ? parse_without_spec(state) : NULL;
    if (!object)
        object = object_parse(round->server, state, NULL);
    round->all++;
    round->well += object && round->judge->judge(round->problems, object, round->now_us);
}

struct ingress_round {
    struct api_server *server;
    const char *namespace;
    json_t *problems, *namespaces, *index;
    const struct problem_ingress_source *source;
};

static void note_namespace(void *arg, const struct state_object *state)
{
    struct ingress_round *round = arg;
    if (!*round->namespace || !strcmp(round->namespace, state->key.namespace))
        json_object_set_new(round->namespaces, state->key.namespace, json_true());
}

/* An object of the round's source, or without one an Ingress. */
static void look_at_ingress_part(void *arg, const struct state_object *state)
{
    struct ingress_round *round = arg;
    if (*state->key.namespace && !json_object_get(round->namespaces, state->key.namespace))
        return;
    json_auto_t *object = object_parse(round->server, state, NULL);
    if (object && round->source->add)
        round->source->add(round->index, object);
    else if (object)
        problem_judge_ingress(round->problems, object, round->index);
}

/* Only namespaces with an Ingress are read. Who may list one learns no more than a request to it shows. */
static void look_at_ingresses(const struct visible_objects *sight, const char *namespace, json_t *problems)
{
    json_auto_t *namespaces = json_object(), *index = json_object();
    struct ingress_round round = {sight->server, namespace, problems,
                                  namespaces,    index,     problem_ingress_sources};
    visible_objects_each(sight, "networking.k8s.io", "ingresses", note_namespace, &round);
    if (!json_object_size(namespaces))
        return;
    for (; round.source->resource; round.source++)
        visible_objects_each(&(struct visible_objects){sight->server, NULL}, round.source->group,
                             round.source->resource, look_at_ingress_part, &round);
    visible_objects_each(sight, "networking.k8s.io", "ingresses", look_at_ingress_part, &round);
}

void survey_objects(const struct visible_objects *sight, const char *namespace, json_t *problems,
                    json_t *counts)
{
    for (const struct problem_judge *judge = problem_judges; judge->resource; judge++) {
        struct round round = {sight->server, judge, namespace, problems, clock_wall_us(), 0, 0};
        visible_objects_each(sight, judge->group, judge->resource, look_at, &round);
        if (counts && round.all)
            json_object_set_new(counts, judge->resource,
                                json_pack("{s:i, s:i}", "all", round.all, "well", round.well));
    }
    look_at_ingresses(sight, namespace, problems);
}

/* ---- this node ---- */

#define glob_auto __attribute__((cleanup(globfree)))

static void find_files(glob_t *out, const struct api_server *server, const char *pattern)
{
    buf_auto struct buf path = BUF_INIT;
    for (const char *p = api_data_dir(server); p && *p; p++)
        buf_printf(&path, "%s%c", strchr("*?[\\", *p) ? "\\" : "", *p);
    buf_printf(&path, "/%s", pattern);
    glob(path.data, 0, NULL, out);
}

/* Beside the chains that were set aside as damaged, and named like them. */
void survey_note_damage(const char *data_dir, const char *what)
{
    mem_auto char *path = mem_printf("%s/chain.damaged.txt", data_dir);
    file_replace(path, what, strlen(what), NULL);
}

static void look_for_clone(const struct api_server *server, const json_t *node, json_t *problems)
{
    const char *name = json_str_or_empty(node, "name"), *seen = json_str(node, "clone", "lastSeen");
    if (!seen || clock_wall_us() - kube_time(seen) > CLONE_US)
        return;
    mem_auto char *detail = mem_printf("One was started from a clone of the other's disk or data directory. "
                                       "The machine at %s was refused at "
                                       "%s. Move its data directory away, and join it under another name.",
                                       json_str_or_empty(node, "clone", "address"), seen);
    json_set_str(problem_add(problems, PROBLEM_NODE_CLONED, name, detail,
                             "Two machines have the identity of node %s", name),
                 "node", api_node_name(server));
}

static void look_at_path(const struct api_server *server, const json_t *node, json_t *problems)
{
    const char *name = json_str_or_empty(node, "name");
    if (!json_bool_at(node, "unresponsive"))
        return;
    json_set_str(problem_add(problems, PROBLEM_PATH_BROKEN, name,
                             "A server in between is overloaded or drops messages. Open the peer port "
                             "between the two, or restart this server's direct peers.",
                             "Node %s has a path through other servers, but does not answer", name),
                 "node", api_node_name(server));
}

static void look_at_metering(const struct api_server *server, const json_t *node, json_t *problems)
{
    const char *name = json_str_or_empty(node, "name");
    if (strcmp(json_str_or_empty(node, "metered"), "Unsupported") != 0)
        return;
    json_set_str(
        problem_add(problems, PROBLEM_LINK_NOT_METERED, name,
                    "It carries the traffic of an unmetered link. Upgrade that node to 0.9.0 or later.",
                    "The link to node %s is marked as metered, which its release ignores", name),
        "node", api_node_name(server));
}

/* A peer's offset is from this host's clock, which may be the wrong one. */
static void look_at_clock(const json_t *node, json_t *problems)
{
    const char *name = json_str_or_empty(node, "name");
    int64_t off_us = json_int_or(0, node, "clockOffsetUs") + clock_host_us() - clock_wall_us();
    if (llabs(off_us) > CLOCK_WRONG_US && (json_bool_at(node, "self") || json_bool_at(node, "connected")))
        problem_of_clock(problems, name, off_us / 1000000);
}

static bool is_out_of_service(struct api_server *server, const char *name)
{
    struct partition_state state = api_partition_state(server);
    bool tainted = false;
    for (size_t i = 0; i < state.count; i++)
        tainted |= state.members[i].out_of_service && !strcmp(state.members[i].name, name);
    free(state.members);
    return tainted;
}

static char *describe_absence(struct api_server *server, const char *name)
{
    mem_auto char *command = partition_taint_command(server, name);
    struct buf text = BUF_INIT;
    struct partition_view view;
    api_partition_view(server, NULL, &view);
    buf_printf(&text,
               "%s cannot reach it. If it is still running, its changes are merged when it reconnects.",
               api_node_name(server));
    if (!partition_may_take_over(&view))
        buf_printf(&text, " This side is not the majority, so it %s.",
                   view.policy == PARTITION_STRICT ? "refuses writes and stops its stateful pods"
                                                   : "takes over no StatefulSets, Jobs, volumes or Leases");
    if (is_out_of_service(server, name))
        buf_puts(&text, " It is tainted as out of service.");
    else if (partition_may_take_over(&view) || !ledger_reach(api_ledger(server)).committee)
        buf_printf(&text, " If it is shut down, fail over its workloads with: %s", command);
    return buf_steal(&text);
}

static void look_at_committee(struct api_server *server, json_t *problems)
{
    mem_auto char *remedy = committee_settings_remedy(server);
    if (remedy)
        problem_add(problems, PROBLEM_COMMITTEE_NO_QUORUM, "committee", remedy,
                    "The committee has no quorum");
}

static void look_for_divergence(struct api_server *server, json_t *problems)
{
    const char *name = api_node_name(server);
    mem_auto char *detail = ledger_divergence(api_ledger(server));
    if (detail)
        json_set_str(problem_add(problems, PROBLEM_CLUSTER_DIVERGED, name, detail,
                                 "Node %s and another server have different histories", name),
                     "node", name);
}

static void look_at_members(struct api_server *server, json_t *problems)
{
    json_auto_t *list = nodes_list(server);
    const json_t *node;
    size_t i;
    json_array_foreach(json_object_get(list, "items"), i, node)
    {
        const char *name = json_str_or_empty(node, "name");
        look_for_clone(server, node, problems);
        look_at_metering(server, node, problems);
        look_at_path(server, node, problems);
        look_at_clock(node, problems);
        if (json_bool_at(node, "diskFailing"))
            problem_of_disk(problems, name,
                            "It is full, failing or stalled, so the node counts as down. See dmesg there.");
        if (json_bool_at(node, "live") || json_bool_at(node, "diskFailing") ||
            strcmp(json_str_or_empty(node, "phase"), "Acting") != 0)
            continue;
        mem_auto char *detail = describe_absence(server, name);
        json_t *problem = problem_add(problems, PROBLEM_NODE_AWAY, name, "", "Node %s is unreachable", name);
        json_set_str(problem, "detail", detail); /* also where its Node has shown it */
        json_set_int(problem, "count", 1);
    }
}

static void look_at_programs(struct api_server *server, json_t *problems)
{
    json_auto_t *refused = api_partition_refused(server);
    const json_t *user;
    size_t i;
    json_array_foreach(refused, i, user)
    {
        mem_auto char *subject = mem_printf("%s/%s", api_node_name(server), json_string_value(user));
        json_t *problem = problem_add(
            problems, PROBLEM_PROGRAM_REFUSED, subject,
            "This side of a partition is not the majority. `katena partition status` shows how to continue.",
            "Node %s refuses the requests of %s", api_node_name(server), json_string_value(user));
        json_set_str(problem, "node", api_node_name(server));
        json_set_str(problem, "user", json_string_value(user));
    }
    if (api_partition_consistency(server) == CONSISTENCY_SUSPENDED &&
        ledger_reach(api_ledger(server)).members > 1)
        problem_add(problems, PROBLEM_CONSISTENCY_SUSPENDED, "cluster",
                    "Programs read and write on every side of a partition, since " FEATURE_LEVEL_ADVICE ".",
                    "Consistency for programs is not in force");
}

static bool is_almost_full(const char *path, struct statvfs *fs)
{
    return !statvfs(path, fs) && (disk_space_free(fs) < disk_space_share(fs, FREE_MIN_PERCENT) ||
                                  fs->f_favail < fs->f_files / 100 * FREE_MIN_PERCENT);
}

struct volume_round {
    struct api_server *server;
    json_t *dirs; /* as members */
    json_t *problems;
};

static void look_at_image(const struct volume_round *round, const json_t *volume)
{
    const json_t *ref = json_at(volume, "spec", "claimRef");
    mem_auto char *image = image_health_file(volume), *message = NULL;
    enum image_health health = ref && image ? image_health_of(volume, image, &message) : IMAGE_WELL;
    if (health == IMAGE_WELL)
        return;
    json_auto_t *claim =
        json_pack("{ss ss s{ss ss}}", "apiVersion", "v1", "kind", "PersistentVolumeClaim", "metadata",
                  "namespace", json_str_or_empty(ref, "namespace"), "name", json_str_or_empty(ref, "name"));
    mem_auto char *detail = mem_printf("%s.", message);
    json_t *problem =
        health == IMAGE_DAMAGED
            ? problem_of_object(round->problems, PROBLEM_VOLUME_LOST, claim, "is damaged", detail)
            : problem_of_object(round->problems, PROBLEM_DISK_FILLS, claim, "is almost full", detail);
    json_set_str(problem, "node", api_node_name(round->server));
}

/* Notes the directory in which this node has provisioned a volume. */
static void look_at_volume(void *arg, const struct state_object *state)
{
    const struct volume_round *round = arg;
    json_auto_t *volume = object_parse(round->server, state, NULL);
    const json_t *term =
        json_array_get(json_at(volume, "spec", "nodeAffinity", "required", "nodeSelectorTerms"), 0);
    const json_t *nodes = json_at(json_array_get(json_at(term, "matchExpressions"), 0), "values");
    const char *path =
        json_str(volume, "spec", "hostPath", "path") ?: json_str_or_empty(volume, "spec", "local", "path");
    const char *slash = strrchr(path, '/');
    if (!slash || !storage_is_built_in(kube_annotation(volume, STORAGE_MADE_BY)) ||
        strcmp(json_or_empty_(json_array_get(nodes, 0)), api_node_name(round->server)) != 0)
        return;
    json_object_setn_new(round->dirs, path, (size_t)(slash - path), json_true());
    look_at_image(round, volume);
}

/* --default-local-storage-path and the nodePath of a class may be on other disks. */
static void look_at_volume_disks(struct api_server *server, json_t *problems)
{
    json_auto_t *dirs = json_object();
    struct stat own = {0}, other;
    struct statvfs fs;
    const char *dir;
    json_t *unused;
    visible_objects_each(&(struct visible_objects){server, NULL}, "", "persistentvolumes", look_at_volume,
                         &(struct volume_round){server, dirs, problems});
    stat(api_data_dir(server), &own);
    json_object_foreach(dirs, dir, unused)
    {
        if (stat(dir, &other) != 0 || other.st_dev == own.st_dev || !is_almost_full(dir, &fs))
            continue;
        mem_auto char *subject = mem_printf("%s:%s", api_node_name(server), dir);
        mem_auto char *detail =
            mem_printf("%llu MiB and %llu inodes are free in %s.",
                       (unsigned long long)disk_space_free(&fs) >> 20, (unsigned long long)fs.f_favail, dir);
        json_set_str(problem_add(problems, PROBLEM_DISK_FILLS, subject, detail,
                                 "A disk with volumes of node %s is almost full", api_node_name(server)),
                     "node", api_node_name(server));
    }
}

static char *describe_damage(struct api_server *server, const char *path)
{
    const struct state_store_ops *ops = ledger_store_ops(api_ledger(server));
    struct state_snapshot *snapshot = ops->snapshot_begin(ledger_store(api_ledger(server)));
    struct err lost;
    int rc = blockstore_verify_range(snapshot, "", 0, &lost);
    ops->snapshot_end(snapshot);
    return rc ? mem_printf("%s, and there is no intact copy. Replace the disk, and restore a backup with "
                           "`katena restore`.",
                           lost.message)
              : mem_printf("It returned different data than was written. Replace it, then move %s out of the "
                           "data directory: it may contain changes that only this node had.",
                           path);
}

static void look_at_disk(struct api_server *server, json_t *problems)
{
    const char *name = api_node_name(server);
    glob_auto glob_t damaged = {0};
    struct statvfs fs;
    if (is_almost_full(api_data_dir(server), &fs)) {
        mem_auto char *detail =
            mem_printf("%llu MiB and %llu inodes are free. `katena check` shows what uses the space.",
                       (unsigned long long)disk_space_free(&fs) >> 20, (unsigned long long)fs.f_favail);
        json_set_str(problem_add(problems, PROBLEM_DISK_FILLS, name, detail,
                                 "The disk of node %s is almost full", name),
                     "node", name);
    }
    if (blockstore_has_failed(ledger_store(api_ledger(server))))
        problem_of_disk(problems, name, "A write has failed. See dmesg there.");
    find_files(&damaged, server, "chain.damaged*");
    if (damaged.gl_pathc) {
        mem_auto char *detail = describe_damage(server, damaged.gl_pathv[0]);
        json_set_str(problem_add(problems, PROBLEM_DISK_FORGETS, name, detail,
                                 "The disk of node %s corrupts data", name),
                     "node", name);
    }
}

static const char *const certificates[] = {"ca", "serving", "peer", "tls-cert-file", NULL};

static bool read_certificate(struct problem_lifetime *out, const struct api_server *server, const char *name)
{
    if (!strcmp(name, "tls-cert-file"))
        return own_cert_lifetime(api_pki(server), &out->from_s, &out->until_s);
    mem_auto char *path = mem_printf("%s/pki/%s.crt", api_data_dir(server), name);
    buf_auto struct buf pem = BUF_INIT;
    return !file_read(&pem, path, NULL) && problem_lifetime_read(out, buf_str(&pem));
}

static void look_at_certificates(struct api_server *server, json_t *problems)
{
    struct problem_lifetime lifetime;
    for (const char *const *name = certificates; *name; name++) {
        mem_auto char *subject = mem_printf("\"%s\" of node %s", *name, api_node_name(server));
        json_t *problem = read_certificate(&lifetime, server, *name)
                              ? problem_of_certificate(problems, subject, &lifetime, clock_wall_us())
                              : NULL;
        if (problem)
            json_set_str(problem, "node", api_node_name(server));
    }
}

static void look_at_pod_ranges(struct api_server *server, json_t *problems)
{
    json_auto_t *status = pod_ranges_shortage(server);
    if (!status)
        return;
    long long left = json_int_or(0, status, "free");
    mem_auto char *detail = mem_printf(
        "Free pod CIDRs: %lld. Nodes without one: %lld. Add a range with: katena pod-range add CIDR", left,
        (long long)json_int_or(0, status, "waiting"));
    problem_add(problems, PROBLEM_POD_RANGES_FULL, "cluster", detail, "The pod ranges are %s",
                left ? "almost full" : "full");
}

static void look_at_key_rotation(struct api_server *server, json_t *problems)
{
    json_auto_t *status = ca_rotation_status(server);
    int64_t start_us;
    if (json_bool_at(status, "complete") ||
        !timefmt_parse(json_str_or_empty(status, "startTime"), &start_us) ||
        clock_wall_us() - start_us < CA_ROTATION_LATE_US)
        return;
    mem_auto char *detail = mem_printf("Current step: %s. See `katena node list`, and the nodes' logs.",
                                       json_str_or_empty(status, "step"));
    json_set_str(problem_add(problems, PROBLEM_KEY_ROTATION_STUCK, api_node_name(server), detail,
                             "The rotation of the cluster's keys is not complete on node %s",
                             api_node_name(server)),
                 "node", api_node_name(server));
}

static void look_at_quarantine(struct api_server *server, json_t *problems)
{
    json_auto_t *entries = quarantine_list();
    const json_t *entry;
    size_t i;
    json_array_foreach(entries, i, entry)
    {
        const char *resource = json_str_or_empty(entry, "resource"), *key = json_str_or_empty(entry, "key");
        mem_auto char *subject = mem_printf("%s/%s/%s", api_node_name(server), resource, key);
        json_set_str(problem_add(problems, PROBLEM_QUARANTINED, subject, json_str_or_empty(entry, "message"),
                                 "Node %s has quarantined %s %s", api_node_name(server),
                                 *resource ? resource : "the file", key),
                     "node", api_node_name(server));
    }
}

static void look_at_manifests(const struct api_server *server, json_t *problems)
{
    json_auto_t *failures = manifest_failures();
    const char *node = api_node_name(server), *file;
    json_t *failure;
    json_object_foreach(failures, file, failure)
    {
        if (clock_mono_us() - json_int_or(0, failure, "since") > MANIFEST_US)
            json_set_str(problem_add(problems, PROBLEM_MANIFEST_FAILED, node,
                                     json_str_or_empty(failure, "message"),
                                     "Node %s cannot apply the manifest %s", node, file),
                         "node", node);
    }
}

void survey_node(struct api_server *server, json_t *problems)
{
    look_at_committee(server, problems);
    look_for_divergence(server, problems);
    look_at_members(server, problems);
    look_at_programs(server, problems);
    look_at_disk(server, problems);
    look_at_volume_disks(server, problems);
    look_at_pod_ranges(server, problems);
    look_at_certificates(server, problems);
    look_at_key_rotation(server, problems);
    look_at_quarantine(server, problems);
    look_at_manifests(server, problems);
    unsafe_settings_judge_self(problems, api_node_name(server));
    late_judge_self(problems, api_node_name(server));
}

/* ---- metrics ---- */

static void put_head(struct buf *out, const char *name, const char *help)
{
    buf_printf(out, "# HELP %s %s\n# TYPE %s gauge\n", name, help, name);
}

void survey_node_metrics(struct api_server *server, struct buf *out)
{
    struct problem_lifetime lifetime;
    struct statvfs fs;
    if (!statvfs(api_data_dir(server), &fs)) {
        put_head(out, "katena_disk_size_bytes", "Size of the file system of the data directory.");
        buf_printf(out, "katena_disk_size_bytes %llu\n", (unsigned long long)disk_space_whole(&fs));
        put_head(out, "katena_disk_free_bytes", "Free space on that file system.");
        buf_printf(out, "katena_disk_free_bytes %llu\n", (unsigned long long)disk_space_free(&fs));
    }
    late_metrics(out);
    put_head(out, "katena_certificate_end_time_seconds",
             "When a certificate of the node expires, in Unix time.");
    for (const char *const *name = certificates; *name; name++)
        if (read_certificate(&lifetime, server, *name))
            buf_printf(out, "katena_certificate_end_time_seconds{certificate=\"%s\"} %lld\n", *name,
                       (long long)lifetime.until_s);
}

void survey_problem_metrics(struct api_server *server, struct buf *out)
{
    json_auto_t *problems = json_object();
    survey_objects(&(struct visible_objects){server, NULL}, "", problems, NULL);
    survey_node(server, problems);
    put_head(out, "katena_troubles", "Current problems by reason, as this node sees them.");
    for (enum problem_reason reason = 0; reason < PROBLEM_REASONS; reason++) {
        const char *name = problem_reason_name(reason), *key;
        const json_t *problem;
        int count = 0;
        json_object_foreach(problems, key, problem) count +=
            !strcmp(json_str_or_empty(problem, "reason"), name);
        buf_printf(out, "katena_troubles{reason=\"%s\"} %d\n", name, count);
    }
}
