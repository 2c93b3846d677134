/* See problem.h. */
#include "health/problem.h"

#include "base/mem.h"
#include "base/retention.h"
#include "base/timefmt.h"
#include "client/kube.h"
#include "codec/base64.h"
#include "codec/json.h"
#include "health/unsafe_settings.h"
#include "helpers/node_features.h"
#include "ingress/acme/record.h"
#include "ingress/claims.h"
#include "ingress/subject.h"
#include "helpers/reputation.h"
#include "codec/utf8.h"
#include "health/late.h"
#include "helpers/address_pool.h"
#include "helpers/network.h"
#include "helpers/objective.h"
#include "helpers/sleep.h"
#include "object/storage.h"
#include "object/storage_trash.h"
#include "client/agent_node.h"

#include <gnutls/x509.h>
#include <stdarg.h>
#include <stdio.h>
#include <math.h>

#define TEXT_MAX 400
#define MINUTE_US INT64_C(60000000)
#define STARTING_US (2 * MINUTE_US)
#define STALE_US (60 * MINUTE_US)
#define RESTARTS_MANY 3
#define RECOVERED_US (10 * MINUTE_US) /* as long as the kubelet remembers a crash */
#define CERTIFICATE_LAST_S (INT64_C(14) * 24 * 3600)
#define CERTIFICATE_LAST_PART 6 /* of a short life; they are commonly renewed in the last third */

static const char *const reason_names[PROBLEM_REASONS] = {
    [PROBLEM_NODE_AWAY] = "NodeAway",
    [PROBLEM_COMMITTEE_NO_QUORUM] = "CommitteeNoQuorum",
    [PROBLEM_NODE_CLONED] = "NodeCloned",
    [PROBLEM_CLUSTER_DIVERGED] = "ClusterDiverged",
    [PROBLEM_PATH_BROKEN] = "PathBroken",
    [PROBLEM_NETWORK_FAULT] = "NetworkFault",
    [PROBLEM_LINK_NOT_METERED] = "LinkNotMetered",
    [PROBLEM_NODE_PRESSURE] = "NodePressure",
    [PROBLEM_DISK_FILLS] = "DiskFills",
    [PROBLEM_DISK_FORGETS] = "DiskForgets",
    [PROBLEM_DISK_FAILING] = "DiskFailing",
    [PROBLEM_CLOCK_WRONG] = "ClockWrong",
    [PROBLEM_UNSAFE_SETTING] = "UnsafeSetting",
    [PROBLEM_BACKUP_LATE] = "BackupLate",
    [PROBLEM_BACKUP_INCOMPLETE] = "BackupIncomplete",
    [PROBLEM_VOLUME_NOT_KEPT] = "VolumeNotKept",
    [PROBLEM_TASK_LATE] = "TaskLate",
    [PROBLEM_QUARANTINED] = "Quarantined",
    [PROBLEM_UPDATE_FAILED] = "UpdateFailed",
    [PROBLEM_LINK_DOWN] = "LinkDown",
    [PROBLEM_LINK_NOT_ANCHORED] = "LinkNotAnchored",
    [PROBLEM_VOLUME_STALE] = "VolumeStale",
    [PROBLEM_VOLUME_RETAINED] = "VolumeRetained",
    [PROBLEM_OBJECTIVE_BREACHED] = "ObjectiveBreached",
    [PROBLEM_ERROR_BUDGET_BURNING] = "ErrorBudgetBurning",
    [PROBLEM_ACCOUNT_DRY] = "AccountDry",
    [PROBLEM_BILLING_STALLED] = "BillingStalled",
    [PROBLEM_CERTIFICATE_ENDS] = "CertificateEnds",
    [PROBLEM_CERTIFICATE_ORDER_FAILED] = "CertificateOrderFailed",
    [PROBLEM_KEY_ROTATION_STUCK] = "KeyRotationStuck",
    [PROBLEM_DNS_ZONE_FAILING] = "DNSZoneFailing",
    [PROBLEM_POD_RANGES_FULL] = "PodRangesFull",
    [PROBLEM_CONSISTENCY_SUSPENDED] = "ConsistencySuspended",
    [PROBLEM_POD_FAILING] = "PodFailing",
    [PROBLEM_INGRESS_UNAVAILABLE] = "IngressUnavailable",
    [PROBLEM_POD_WAITING] = "PodWaiting",
    [PROBLEM_WORKLOAD_SHORT] = "WorkloadShort",
    [PROBLEM_HOST_DEFECT] = "HostDefect",
    [PROBLEM_MANIFEST_FAILED] = "ManifestFailed",
    [PROBLEM_CANNOT_SLEEP] = "CannotSleep",
    [PROBLEM_LOAD_BALANCER_PENDING] = "LoadBalancerPending",
    [PROBLEM_ERROR_BUDGET_EXHAUSTED] = "ErrorBudgetExhausted",
    [PROBLEM_OBSERVATION_FAILING] = "ObservationFailing",
    [PROBLEM_JOB_FAILED] = "JobFailed",
    [PROBLEM_SUBSCRIPTION_FAILING] = "SubscriptionFailing",
    [PROBLEM_REPUTATION_STALE] = "ReputationStale",
    [PROBLEM_PROGRAM_REFUSED] = "ProgramRefused",
    [PROBLEM_VOLUME_LOST] = "VolumeLost",
    [PROBLEM_CONFLICT] = "Conflict",
};

const char *problem_reason_name(enum problem_reason reason)
{
    return reason_names[reason];
}

enum problem_reason problem_reason_named(const char *name)
{
    enum problem_reason reason = 0;
    while (reason < PROBLEM_REASONS && strcmp(reason_names[reason], name) != 0)
        reason++;
    return reason;
}

/* Others have chosen the text: it becomes one short line. */
static json_t *one_line(const char *text)
{
    buf_auto struct buf line = BUF_INIT;
    utf8_append_mended(&line, text, strnlen(text, TEXT_MAX));
    for (size_t i = 0; i < line.len; i++)
        if ((unsigned char)line.data[i] < ' ')
            line.data[i] = ' ';
    return json_string(buf_str(&line));
}

json_t *problem_add(json_t *problems, enum problem_reason reason, const char *subject, const char *detail,
                    const char *title_format, ...)
{
    mem_auto char *key = mem_printf("%s/%s", problem_reason_name(reason), subject);
    json_t *problem = json_object_get(problems, key);
    if (problem) {
        json_set_int(problem, "count", json_int_or(0, problem, "count") + 1);
        return problem;
    }
    char title[TEXT_MAX];
    va_list args;
    va_start(args, title_format);
    vsnprintf(title, sizeof(title), title_format, args);
    va_end(args);
    problem = json_pack("{s:s, s:b, s:i, s:o, s:o}", "reason", problem_reason_name(reason), "urgent",
                        reason < PROBLEM_POD_WAITING, "count", 1, "title", one_line(title), "detail",
                        one_line(detail));
    json_object_set_new_nocheck(problems, key, problem);
    return problem;
}

static void refer(json_t *problem, const json_t *object)
{
    if (!json_object_get(problem, "object"))
        json_object_set_new(problem, "object",
                            json_pack("{s:s, s:s, s:s, s:s}", "apiVersion",
                                      json_str_or_empty(object, "apiVersion"), "kind",
                                      json_str_or_empty(object, "kind"), "namespace", kube_namespace(object),
                                      "name", kube_name(object)));
}

json_t *problem_of_object(json_t *problems, enum problem_reason reason, const json_t *object,
                          const char *what, const char *detail)
{
    const json_t *owner = reason == PROBLEM_WORKLOAD_SHORT ? NULL : kube_controller(object);
    mem_auto char *subject =
        mem_printf("%s/%s/%s", json_str_or_empty(owner ?: object, "kind"), kube_namespace(object),
                   owner ? json_str_or_empty(owner, "name") : kube_name(object));
    char key[KUBE_KEY_MAX];
    kube_key(key, object);
    json_t *problem = problem_add(problems, reason, subject, detail, "%s %s %s",
                                  json_str_or_empty(object, "kind"), key, what);
    refer(problem, object);
    return problem;
}

/* Returns false, for a judge to pass on. */
static bool unwell(json_t *problems, enum problem_reason reason, const json_t *object, const char *what,
                   const char *detail)
{
    problem_of_object(problems, reason, object, what, detail);
    return false;
}

/* The message of a condition that has this status; else NULL. */
static const char *condition_says(const json_t *object, const char *type, const char *status)
{
    return strcmp(kube_condition_status(object, type), status) != 0
               ? NULL
               : json_str_or_empty(kube_condition(object, type), "message");
}

/* ---- nodes ---- */

json_t *problem_of_disk(json_t *problems, const char *node, const char *detail)
{
    json_t *problem = problem_add(problems, PROBLEM_DISK_FAILING, node, detail,
                                  "The disk of node %s takes no writes", node);
    json_set_int(problem, "count", 1);
    return problem;
}

json_t *problem_of_network(json_t *problems, const char *node, const char *detail)
{
    return problem_add(problems, PROBLEM_NETWORK_FAULT, node, detail, "The network of node %s has a fault",
                       node);
}

json_t *problem_of_clock(json_t *problems, const char *node, long long ahead_s)
{
    mem_auto char *detail = mem_printf("It is %.0f s %s. katena goes by the cluster's time, but the pods "
                                       "there do not. Set the clock, and run NTP.",
                                       fabs((double)ahead_s), ahead_s > 0 ? "ahead" : "behind");
    return problem_add(problems, PROBLEM_CLOCK_WRONG, node, detail, "The clock of node %s is wrong", node);
}

static bool judge_node(json_t *problems, const json_t *node, int64_t now_us)
{
    static const struct {
        const char *type, *status, *what;
        enum problem_reason reason;
    } signs[] = {
        {"Ready", "Unknown", "is unreachable", PROBLEM_NODE_AWAY},
        {"Ready", "False", "is not ready", PROBLEM_NODE_AWAY},
        {"DiskPressure", "True", "is evicting pods because its disk is full", PROBLEM_NODE_PRESSURE},
        {"MemoryPressure", "True", "is low on memory", PROBLEM_NODE_PRESSURE},
        {"PIDPressure", "True", "has too many processes", PROBLEM_NODE_PRESSURE},
        {"BackupLate", "True", "has an overdue backup", PROBLEM_BACKUP_LATE},
        {"BackupDamaged", "True", "has damaged restore points", PROBLEM_BACKUP_INCOMPLETE},
        {UNSAFE_SETTINGS_CONDITION, "True", "has a setting that endangers data", PROBLEM_UNSAFE_SETTING},
        {NODE_HOST_DEFECT, "True", "runs on a host with a defect", PROBLEM_HOST_DEFECT},
    };
    (void)now_us;
    for (size_t i = 0; i < sizeof(signs) / sizeof(*signs); i++) {
        const char *says = condition_says(node, signs[i].type, signs[i].status);
        const char *reason = json_str_or_empty(kube_condition(node, signs[i].type), "reason");
        if (says && !strcmp(reason, NODE_DISK_FAILING))
            refer(problem_of_disk(problems, kube_name(node), says), node);
        else if (says)
            refer(problem_add(problems, signs[i].reason, kube_name(node), says, "Node %s %s", kube_name(node),
                              signs[i].what),
                  node);
    }
    const char *network = condition_says(node, NETWORK_FAULT, "True");
    if (network && condition_says(node, "Ready", "True")) /* a node that is away cannot take it back */
        refer(problem_of_network(problems, kube_name(node), network), node);
    const char *clock = kube_annotation(node, AGENT_CLOCK);
    if (clock && kube_annotation(node, AGENT_SERVER))
        refer(problem_of_clock(problems, kube_name(node), strtoll(clock, NULL, 10)), node);
    late_judge_node(problems, node);
    return condition_says(node, "Ready", "True");
}

static bool judge_update(json_t *problems, const json_t *map, int64_t now_us)
{
    const char *failed = json_str(map, "data", "failed") ?: json_str_or_empty(map, "data", "agentFailed");
    (void)now_us;
    if (!*failed || strcmp(kube_namespace(map), "kube-system") != 0)
        return true;
    refer(problem_add(problems, PROBLEM_UPDATE_FAILED, "", failed,
                      "The automatic upgrade of katena has failed"),
          map);
    return false;
}

/* Releases up to 0.11.0 have stored such values. */
static bool judge_trash_retention(json_t *problems, const json_t *namespace, int64_t now_us)
{
    (void)now_us;
    const char *text = kube_annotation(namespace, TRASH_RETENTION) ?: "";
    if (retention_months(text))
        return unwell(problems, PROBLEM_UNSAFE_SETTING, namespace,
                      "has a " TRASH_RETENTION " in m, which means minutes and not months",
                      "Write it in days, such as 31d, or in seconds, such as 60s.");
    return !retention_lacks_unit(text) ||
           unwell(problems, PROBLEM_UNSAFE_SETTING, namespace, "has a " TRASH_RETENTION " without a unit",
                  "Add d for days, h for hours, or s for seconds.");
}

/* ---- ServiceObjectives and Oracles ---- */

/* A small cluster is no problem, although it has fewer witnesses than were asked for. */
static bool judge_witnesses(json_t *problems, const json_t *object, int64_t now_us)
{
    const char *failure = condition_says(object, "Witnessed", "False"),
               *degraded = condition_says(object, "Degraded", "True");
    (void)now_us;
    if (failure)
        return unwell(problems, PROBLEM_OBSERVATION_FAILING, object, "is not being observed",
                      degraded ?: failure);
    if (degraded &&
        !strcmp(json_str_or_empty(kube_condition(object, "Degraded"), "reason"), "WitnessMissing"))
        return unwell(problems, PROBLEM_OBSERVATION_FAILING, object, "is missing a witness", degraded);
    return true;
}

static bool judge_objective(json_t *problems, const json_t *objective, int64_t now_us)
{
    bool well = judge_witnesses(problems, objective, now_us);
    if (objective_is_breached(objective))
        well = unwell(problems, PROBLEM_OBJECTIVE_BREACHED, objective, "is breached",
                      "Its witnesses have found the Service down or too slow.");
    if (condition_says(objective, OBJECTIVE_BURNING, "True"))
        well = unwell(problems, PROBLEM_ERROR_BUDGET_BURNING, objective, "uses up its error budget too fast",
                      "So many probes fail that the budget will not last for the window.");
    if (condition_says(objective, "WithinBudget", "False"))
        well = unwell(problems, PROBLEM_ERROR_BUDGET_EXHAUSTED, objective, "has no error budget left",
                      "More probes have failed than spec.availability allows.");
    return well;
}

/* ---- pods ---- */

bool problem_ended_with_sandbox(const json_t *pod, const json_t *end)
{
    const char *reason = json_str_or_empty(end, "reason");
    int64_t changed_us =
        kube_time(json_str(kube_condition(pod, "PodReadyToStartContainers"), "lastTransitionTime"));
    return !strcmp(reason, "Unknown") || !strcmp(reason, "ContainerStatusUnknown") ||
           (kube_time(json_str(end, "startedAt")) > 0 && changed_us > kube_time(json_str(end, "startedAt")) &&
            changed_us >= kube_time(json_str(end, "finishedAt")) && !kube_pod_terminal(pod));
}

/* Why a container fails, the caller's; NULL: it does not. One that runs between two crashes still does. */
static char *container_fault(const json_t *pod, const json_t *status, int64_t now_us)
{
    const char *name = json_str_or_empty(status, "name");
    const char *waits = json_str_or_empty(status, "state", "waiting", "reason");
    const json_t *end = json_at(status, "state", "terminated") ?: json_at(status, "lastState", "terminated");
    long long restarts = json_int_or(0, status, "restartCount"), code = json_int_or(0, end, "exitCode");
    bool lately = now_us - kube_time(json_str_or_empty(end, "finishedAt")) < RECOVERED_US;
    if (!strcmp(waits, "CrashLoopBackOff") ||
        (restarts >= RESTARTS_MANY && code && lately && !problem_ended_with_sandbox(pod, end)))
        return mem_printf("Container %s exited with status %lld (%s). Restarts so far: %lld.", name, code,
                          json_str(end, "reason") ?: "no reason is known", restarts);
    if (strstr(waits, "Err") || strstr(waits, "BackOff") || strstr(waits, "Invalid"))
        return mem_printf("Container %s: %s", name, json_str(status, "state", "waiting", "message") ?: waits);
    return NULL;
}

static char *first_fault(const json_t *pod, const char *list, int64_t now_us)
{
    const json_t *statuses = json_at(pod, "status", list);
    char *fault = NULL;
    for (size_t i = 0; !fault && i < json_array_size(statuses); i++)
        fault = container_fault(pod, json_array_get(statuses, i), now_us);
    return fault;
}

static bool judge_pod(json_t *problems, const json_t *pod, int64_t now_us)
{
    if (!strcmp(json_str_or_empty(pod, "status", "phase"), "Failed") && !kube_controller(pod) &&
        !kube_deleting(pod))
        return unwell(problems, PROBLEM_JOB_FAILED, pod, "has failed",
                      json_str_or_empty(pod, "status", "message"));
    if (!kube_pod_active(pod) || sleep_pod_is_asleep(pod))
        return true;
    mem_auto char *fault =
        first_fault(pod, "initContainerStatuses", now_us) ?: first_fault(pod, "containerStatuses", now_us);
    if (fault)
        return unwell(problems, PROBLEM_POD_FAILING, pod, "keeps failing", fault);
    if (kube_pod_ready(pod))
        return true;
    const char *unplaced = condition_says(pod, "PodScheduled", "False");
    if (unplaced)
        return unwell(problems, PROBLEM_POD_WAITING, pod, "cannot be scheduled", unplaced);
    if (now_us - kube_created(pod) < STARTING_US)
        return false;
    return unwell(problems, PROBLEM_POD_WAITING, pod, "is not ready",
                  condition_says(pod, "Ready", "False") ?: "");
}

/* ---- what owns pods, and what they need ---- */

/* Pods that are there speak for themselves. */
static bool judge_workload(json_t *problems, const json_t *set, int64_t now_us)
{
    const json_t *status = json_object_get(set, "status");
    int64_t wanted = json_int_or(json_int_or(0, status, "desiredNumberScheduled"), set, "spec", "replicas");
    int64_t made = json_int_or(json_int_or(0, status, "currentNumberScheduled"), status, "replicas");
    int64_t ready = json_int_or(json_int_or(0, status, "numberReady"), status, "readyReplicas");
    const char *refused = condition_says(set, "ReplicaFailure", "True");
    if (refused || (made < wanted && made == ready && now_us - kube_created(set) >= STARTING_US))
        return unwell(problems, PROBLEM_WORKLOAD_SHORT, set, "has too few pods",
                      refused ?: "See its Events for the reason.");
    if (!strcmp(sleep_reason(set), SLEEP_REFUSED) || !strcmp(sleep_reason(set), SLEEP_NODE_UNABLE) ||
        !strcmp(sleep_reason(set), SLEEP_UNTRACKED))
        problem_of_object(problems, PROBLEM_CANNOT_SLEEP, set, "cannot scale to zero",
                          condition_says(set, SLEEP_CONDITION, "False") ?: "");
    return ready >= wanted;
}

static bool judge_account(json_t *problems, const json_t *account, int64_t now_us)
{
    const char *dry = condition_says(account, "Funded", "False");
    (void)now_us;
    return !dry || unwell(problems, PROBLEM_ACCOUNT_DRY, account, "has run dry", dry);
}

static bool judge_price_list(json_t *problems, const json_t *list, int64_t now_us)
{
    const char *stalled = condition_says(list, "Settling", "False");
    (void)now_us;
    return !stalled || unwell(problems, PROBLEM_BILLING_STALLED, list, "is not being charged", stalled);
}

static bool judge_job(json_t *problems, const json_t *job, int64_t now_us)
{
    const char *failed = condition_says(job, "Failed", "True");
    (void)now_us;
    return !failed || unwell(problems, PROBLEM_JOB_FAILED, job, "has failed", failed);
}

static bool judge_reputation(json_t *problems, const json_t *reputation, int64_t now_us)
{
    int64_t updated_us = kube_time(json_str(reputation, "status", "updateTime")) ?: kube_created(reputation);
    return now_us - updated_us < reputation_interval_s(reputation) * 1000000 + 5 * MINUTE_US ||
           unwell(problems, PROBLEM_REPUTATION_STALE, reputation, "is not updated",
                  "Only the majority of the nodes writes scores. See `katena partition status`, and the logs "
                  "of the nodes.");
}

static bool judge_claim(json_t *problems, const json_t *claim, int64_t now_us)
{
    const char *not_kept =
        condition_says(claim, "Kept", "False") ?: condition_says(claim, STORAGE_MIRRORED_CONDITION, "False");
    const char *not_saved = condition_says(claim, "BackedUp", "False");
    bool has_replica = storage_cannot_fail_over(kube_condition(claim, "Kept"));
    (void)now_us;
    if (!strcmp(json_str_or_empty(claim, "status", "phase"), "Lost"))
        return unwell(problems, PROBLEM_VOLUME_LOST, claim, "has lost its volume", "");
    if (not_kept)
        problem_of_object(problems, PROBLEM_VOLUME_NOT_KEPT, claim,
                          has_replica ? "cannot fail over" : "is not replicated", not_kept);
    if (not_saved)
        problem_of_object(problems, PROBLEM_BACKUP_INCOMPLETE, claim, "is not backed up", not_saved);
    return !not_kept && !not_saved;
}

/* One that has a copy and is not ready has been damaged. */
static bool judge_snapshot(json_t *problems, const json_t *snapshot, int64_t now_us)
{
    (void)now_us;
    return !json_at(snapshot, "status", "copy") || json_bool_at(snapshot, "status", "readyToUse") ||
           unwell(problems, PROBLEM_VOLUME_LOST, snapshot, "cannot be restored",
                  json_str_or_empty(snapshot, "status", "message"));
}

static bool judge_service(json_t *problems, const json_t *service, int64_t now_us)
{
    (void)now_us;
    if (strcmp(json_str_or_empty(service, "spec", "type"), "LoadBalancer") != 0 || kube_deleting(service) ||
        json_array_size(json_at(service, "status", "loadBalancer", "ingress")))
        return true;
    return unwell(problems, PROBLEM_LOAD_BALANCER_PENDING, service, "has no load balancer address",
                  condition_says(service, NETWORK_BALANCED, "False") ?: condition_says(service, ADDRESS_POOL_CONDITION, "False")
                      ?: "No load balancer has assigned an address to it.");
}

static bool judge_dns_zone(json_t *problems, const json_t *zone, int64_t now_us)
{
    const char *failure = condition_says(zone, "Ready", "False");
    (void)now_us;
    return !failure || unwell(problems, PROBLEM_DNS_ZONE_FAILING, zone, "cannot be updated", failure);
}

/* The restore may take only seconds, so the trouble lasts for a while after it. */
static bool judge_volume(json_t *problems, const json_t *volume, int64_t now_us)
{
    const char *text = kube_annotation(volume, STORAGE_COPIES) ?: "";
    json_auto_t *state = json_parse(text, strlen(text), NULL);
    const json_t *stale = json_at(state, "stale"), *claim = json_at(volume, "spec", "claimRef");
    if (storage_awaits_decision(volume)) {
        refer(problem_add(
                  problems, PROBLEM_VOLUME_RETAINED, kube_name(volume),
                  "It holds data that a merge would have deleted or replaced. See `katena volume list`, "
                  "then `diff`, `swap` or `discard`.",
                  "The retained volume of %s/%s waits for a decision", json_str_or_empty(claim, "namespace"),
                  json_str_or_empty(claim, "name")),
              volume);
        return false;
    }
    if (!stale ||
        (!json_at(stale, "path") && now_us - kube_time(json_str_or_empty(stale, "time")) > STALE_US))
        return true;
    refer(problem_add(problems, PROBLEM_VOLUME_STALE, kube_name(volume),
                      "Its disk is an older image, or the directory was restored or emptied. The claim's "
                      "Events show which data the volume has.",
                      "Node %s had stale data for the claim %s/%s", json_str_or_empty(stale, "node"),
                      json_str_or_empty(claim, "namespace"), json_str_or_empty(claim, "name")),
          volume);
    return false;
}

static bool judge_conflict(json_t *problems, const json_t *conflict, int64_t now_us)
{
    (void)now_us;
    if (!strncmp(kube_name(conflict), STORAGE_CONFLICT_PREFIX, strlen(STORAGE_CONFLICT_PREFIX)))
        return false; /* its volume is the trouble */
    refer(problem_add(problems, PROBLEM_CONFLICT, kube_namespace(conflict),
                      "Two sides of a network partition changed the same object.",
                      "A change of %s %s was lost in a merge", json_str_or_empty(conflict, "object", "kind"),
                      json_str_or_empty(conflict, "object", "name")),
          conflict);
    return false;
}

/* ---- certificates ---- */

bool problem_lifetime_read(struct problem_lifetime *out, const char *pem)
{
    const gnutls_datum_t text = {(unsigned char *)(uintptr_t)pem, (unsigned)strlen(pem)};
    gnutls_x509_crt_t cert;
    if (gnutls_x509_crt_init(&cert) < 0)
        return false;
    bool read = gnutls_x509_crt_import(cert, &text, GNUTLS_X509_FMT_PEM) >= 0;
    if (read)
        *out = (struct problem_lifetime){gnutls_x509_crt_get_activation_time(cert),
                                         gnutls_x509_crt_get_expiration_time(cert)};
    gnutls_x509_crt_deinit(cert);
    return read && out->until_s > 0 && out->until_s <= TIMEFMT_LAST_S;
}

json_t *problem_of_certificate(json_t *problems, const char *subject, const struct problem_lifetime *lifetime,
                               int64_t now_us)
{
    int64_t left_s = lifetime->until_s - now_us / 1000000;
    char end[TIMEFMT_MAX];
    if (left_s > CERTIFICATE_LAST_S ||
        left_s > (lifetime->until_s - lifetime->from_s) / CERTIFICATE_LAST_PART)
        return NULL;
    timefmt_seconds(end, lifetime->until_s);
    return problem_add(problems, PROBLEM_CERTIFICATE_ENDS, subject, "Clients reject an expired certificate.",
                       "The certificate %s %s on %.10s", subject, left_s > 0 ? "expires" : "expired", end);
}

static bool unwell_if_false(json_t *problems, enum problem_reason reason, const json_t *object,
                            const char *type, const char *what)
{
    return strcmp(kube_condition_status(object, type), "False") != 0 ||
           unwell(problems, reason, object, what, json_str_or_empty(kube_condition(object, type), "message"));
}

static bool judge_link(json_t *problems, const json_t *link, int64_t now_us)
{
    (void)now_us;
    bool connected = unwell_if_false(problems, PROBLEM_LINK_DOWN, link, "Connected", "is down");
    return unwell_if_false(problems, PROBLEM_LINK_NOT_ANCHORED, link, "Anchored",
                           "cannot anchor the other cluster") &&
           unwell_if_false(problems, PROBLEM_LINK_NOT_ANCHORED, link, "AnchoredByPeer",
                           "does not anchor this cluster") &&
           connected;
}

static bool judge_subscription(json_t *problems, const json_t *subscription, int64_t now_us)
{
    (void)now_us;
    return unwell_if_false(problems, PROBLEM_SUBSCRIPTION_FAILING, subscription, "Synced", "is not in sync");
}

static bool judge_secret(json_t *problems, const json_t *secret, int64_t now_us)
{
    buf_auto struct buf pem = BUF_INIT;
    struct problem_lifetime lifetime;
    if (!base64_decode(&pem, json_str_or_empty(secret, "data", "tls.crt")) || !pem.len ||
        !problem_lifetime_read(&lifetime, buf_str(&pem)))
        return true;
    mem_auto char *subject = mem_printf("in Secret %s/%s", kube_namespace(secret), kube_name(secret));
    json_t *problem = problem_of_certificate(problems, subject, &lifetime, now_us);
    if (problem)
        refer(problem, secret);
    return !problem;
}

static bool judge_orders(json_t *problems, const json_t *record, int64_t now_us)
{
    json_auto_t *failures = strcmp(kube_namespace(record), ACME_NAMESPACE) ? NULL : acme_failures(record);
    const json_t *message;
    const char *key;
    (void)now_us;
    json_object_foreach(failures, key, message)
    {
        json_auto_t *ingress = ingress_subject_reference(key, NULL);
        problem_of_object(problems, PROBLEM_CERTIFICATE_ORDER_FAILED, ingress, "gets no certificate by ACME",
                          json_or_empty_(message));
    }
    return !json_object_size(failures);
}

static bool judge_ingress_routes(json_t *problems, const json_t *record, int64_t now_us)
{
    json_auto_t *blocked = strcmp(kube_namespace(record), INGRESS_RECORD_NAMESPACE)
                               ? NULL
                               : ingress_recorded_blocked(json_at(record, "data"));
    (void)now_us;
    for (size_t i = 0; i < json_array_size(blocked); i++) {
        json_auto_t *route = ingress_subject_reference(json_or_empty_(json_array_get(blocked, i)), NULL);
        problem_of_object(problems, PROBLEM_INGRESS_UNAVAILABLE, route, "has routes that are not served",
                          "See its Events, or the conditions in its status, for the reason.");
    }
    return !json_array_size(blocked);
}

const struct problem_judge problem_judges[] = {
    {"", "nodes", NULL, judge_node, true},
    {"", "namespaces", TRASH_RETENTION_NAMESPACE, judge_trash_retention, false},
    {"", "configmaps", "katena-update", judge_update, false},
    {"", "configmaps", ACME_RECORD_NAME, judge_orders, false},
    {"", "configmaps", INGRESS_RECORD_NAME, judge_ingress_routes, false},
    {"", "secrets", NULL, judge_secret, false},
    {"katena.io", "conflicts", NULL, judge_conflict, false},
    {"", "persistentvolumeclaims", NULL, judge_claim, true},
    {"katena.io", "claimsnapshots", NULL, judge_snapshot, true},
    {"", "services", NULL, judge_service, false},
    {"katena.io", "dnszones", NULL, judge_dns_zone, true},
    {"katena.io", "serviceobjectives", NULL, judge_objective, true},
    {"katena.io", "oracles", NULL, judge_witnesses, true},
    {"katena.io", "accounts", NULL, judge_account, true},
    {"katena.io", "pricelists", "default", judge_price_list, true},
    {"", "persistentvolumes", NULL, judge_volume, false},
    {"apps", "deployments", NULL, judge_workload, false},
    {"apps", "statefulsets", NULL, judge_workload, false},
    {"apps", "daemonsets", NULL, judge_workload, false},
    {"batch", "jobs", NULL, judge_job, true},
    {"katena.io", "clusterlinks", NULL, judge_link, false},
    {"katena.io", "linksubscriptions", NULL, judge_subscription, false},
    {"katena.io", "reputations", NULL, judge_reputation, false},
    {"", "pods", NULL, judge_pod, true},
    {0},
};
