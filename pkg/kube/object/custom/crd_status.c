/* See crd_status.h. */
#include "object/custom/crd_status.h"

#include "base/mem.h"
#include "codec/json.h"
#include "object/condition.h"
#include "object/custom/crd.h"

#include <string.h>

struct judging {
    json_t *status;
    int64_t now_us;
    json_t *resources, *kinds; /* the names that others of the group have, as sets */
    const char *reason, *name; /* of the last conflict; NULL: there is none */
};

/* ---- conditions ---- */

static bool holds(const json_t *status, const char *type)
{
    return !strcmp(json_str_or_empty(condition_find(status, type), "status"), "True");
}

static void set_condition(struct judging *j, const char *type, bool is, const char *reason,
                          const char *message)
{
    condition_update(j->status, &(struct condition){type, is, reason, message}, j->now_us);
}

bool crd_status_established(const json_t *object)
{
    const json_t *status = json_object_get(object, "status");
    return holds(status, "Established") && *json_str_or_empty(status, "acceptedNames", "kind") &&
           *json_str_or_empty(status, "acceptedNames", "listKind");
}

bool crd_status_settled(const json_t *object)
{
    const json_t *status = json_object_get(object, "status");
    return holds(status, "Established") && holds(status, "NamesAccepted") &&
           json_equal(json_at(object, "spec", "names"), json_object_get(status, "acceptedNames"));
}

/* ---- names ---- */

static void collect_taken(struct judging *j, const json_t *spec, const struct kind_set *kinds)
{
    const char *group = json_str_or_empty(spec, "group"),
               *plural = json_str_or_empty(spec, "names", "plural");
    if (!strcmp(group, "katena.io")) /* any of its resources may hold the chain's own records */
        json_object_set_new(j->resources, plural, json_true());
    for (size_t i = 0; i < kind_set_count(kinds); i++) {
        const struct schema_kind *kind = kind_set_at(kinds, i);
        if (strcmp(kind->group, group) != 0 ||
            (kind->custom && (!kind->custom->crd->established || !strcmp(kind->plural, plural))))
            continue;
        json_object_set_new(j->resources, kind->plural, json_true());
        json_object_set_new(j->resources, kind->singular, json_true());
        for (const char *const *name = kind->short_names; name && *name; name++)
            json_object_set_new(j->resources, *name, json_true());
        json_object_set_new(j->kinds, kind->kind, json_true());
        json_object_set_new(j->kinds, kind->list_kind, json_true());
    }
}

/* The one among names (a text, or a list of them) that is taken; NULL: none. */
static const char *find_taken(const json_t *names, const json_t *taken)
{
    const char *found = json_object_get(taken, json_string_value(names)) ? json_string_value(names) : NULL;
    for (size_t i = 0; !found && i < json_array_size(names); i++)
        found = find_taken(json_array_get(names, i), taken);
    return found;
}

/* A name that is taken leaves the one that was accepted before. */
static void accept_name(struct judging *j, const json_t *wanted, const char *member, const json_t *taken,
                        const char *reason)
{
    json_t *accepted = json_object_ensure(j->status, "acceptedNames");
    const json_t *names = json_object_get(wanted, member);
    const char *conflict = find_taken(names, taken);
    if (conflict) {
        j->reason = reason;
        j->name = conflict;
    } else if (names) {
        json_object_set_new(accepted, member, json_deep_copy(names));
    } else {
        json_object_del(accepted, member);
    }
}

static void judge_names(struct judging *j, const json_t *wanted)
{
    accept_name(j, wanted, "plural", j->resources, "PluralConflict");
    accept_name(j, wanted, "singular", j->resources, "SingularConflict");
    accept_name(j, wanted, "shortNames", j->resources, "ShortNamesConflict");
    accept_name(j, wanted, "kind", j->kinds, "KindConflict");
    accept_name(j, wanted, "listKind", j->kinds, "ListKindConflict");
    accept_name(j, wanted, "categories", NULL, NULL);
    mem_auto char *message = j->reason ? mem_printf("\"%s\" is already in use", j->name) : NULL;
    set_condition(j, "NamesAccepted", !j->reason, j->reason ? j->reason : "NoConflicts",
                  message ? message : "no conflicts found");
    /* Once established it stays so, unless the other side of a partition gave its kind to an older one. */
    bool displaced = find_taken(json_at(j->status, "acceptedNames", "kind"), j->kinds) ||
                     find_taken(json_at(j->status, "acceptedNames", "listKind"), j->kinds);
    if (!j->reason || (holds(j->status, "Established") && !displaced))
        set_condition(j, "Established", true, "InitialNamesAccepted", "the initial names have been accepted");
    else
        set_condition(j, "Established", false, "NotAccepted", "not all names are accepted");
}

/* ---- approval ---- */

static bool is_in_domain(const char *group, const char *domain)
{
    size_t len = strlen(group), n = strlen(domain);
    return len >= n && !strcmp(group + len - n, domain) && (len == n || group[len - n - 1] == '.');
}

enum crd_approval crd_approval(const json_t *object)
{
    const char *group = json_str_or_empty(object, "spec", "group");
    const char *text = json_str_or_empty(object, "metadata", "annotations", CRD_APPROVAL);
    const char *host = strstr(text, "://");
    if (!is_in_domain(group, "k8s.io") && !is_in_domain(group, "kubernetes.io"))
        return CRD_UNPROTECTED;
    if (!*text)
        return CRD_APPROVAL_MISSING;
    if (!strncmp(text, "unapproved", strlen("unapproved")))
        return CRD_UNAPPROVED;
    return host && host > text && host[3] && host[3] != '/' ? CRD_APPROVED : CRD_APPROVAL_INVALID;
}

static void judge_approval(struct judging *j, const json_t *object)
{
    enum crd_approval approval = crd_approval(object);
    bool approved = approval == CRD_APPROVED;
    if (!approved && approval != CRD_UNAPPROVED)
        return;
    const char *text = json_str_or_empty(object, "metadata", "annotations", CRD_APPROVAL);
    mem_auto char *message = mem_printf(approved ? "approved in %s" : "not approved: \"%s\"", text);
    set_condition(j, "KubernetesAPIApprovalPolicyConformant", approved,
                  approved ? "ApprovedAnnotation" : "UnapprovedAnnotation", message);
}

bool crd_status_update(json_t *object, const struct kind_set *kinds, int64_t now_us)
{
    const json_t *before = json_object_ensure(object, "status");
    json_auto_t *resources = json_object(), *names = json_object();
    struct judging j = {.status = json_deep_copy(before), .resources = resources, .kinds = names};
    j.now_us = now_us;
    collect_taken(&j, json_object_get(object, "spec"), kinds);
    judge_names(&j, json_at(object, "spec", "names"));
    judge_approval(&j, object);
    if (json_at(object, "metadata", "deletionTimestamp"))
        set_condition(&j, "Terminating", true, "InstanceDeletionInProgress",
                      "CustomResource deletion is in progress");
    bool changed = !json_equal(before, j.status);
    json_object_set_new(object, "status", j.status);
    return changed;
}
