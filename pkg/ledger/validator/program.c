/* See program.h. */
#include "validator/program.h"

#include "base/mem.h"
#include "codec/json.h"

#include <stdio.h>
#include <string.h>

/* What release f193381 stores. This never changes: later kinds are told. */
static const char first_release[] =
    ":configmaps,endpoints,events,namespaces,nodes,pods,secrets,serviceaccounts,services "
    "apps:controllerrevisions,deployments,replicasets "
    "coordination.k8s.io:leases "
    "discovery.k8s.io:endpointslices "
    "katena.io:conflicts "
    "rbac.authorization.k8s.io:clusterrolebindings,clusterroles,rolebindings,roles "
    "scheduling.k8s.io:priorityclasses";

/* The resources of a group, which end at a space or the end; NULL: none. */
static const char *find_group(const char *kinds, const char *group)
{
    size_t len = strlen(group);
    for (const char *at = kinds; *at; at++) {
        if (!strncmp(at, group, len) && at[len] == ':')
            return at + len + 1;
        at = strchr(at, ' ');
        if (!at)
            return NULL;
    }
    return NULL;
}

static bool has_kind(const char *kinds, const char *group, const char *resource)
{
    size_t len = strlen(resource), part;
    for (const char *at = find_group(kinds, group); at; at += part + 1) {
        part = strcspn(at, ", ");
        if (part == len && !strncmp(at, resource, len))
            return true;
        if (at[part] != ',')
            return false;
    }
    return false;
}

bool program_serves(const char *kinds, const char *group, const char *resource)
{
    return has_kind(first_release, group, resource) || has_kind(kinds, group, resource);
}

size_t program_kind_count(const char *kinds)
{
    size_t count = *kinds != '\0';
    for (const char *at = kinds; *at; at++)
        count += *at == ',' || *at == ' ';
    return count;
}

void program_each_kind(const char *kinds, program_kind_fn fn, void *arg)
{
    mem_auto char *text = mem_strdup(kinds);
    char *groups = NULL, *resources = NULL;
    for (char *group = strtok_r(text, " ", &groups); group; group = strtok_r(NULL, " ", &groups)) {
        char *list = strchr(group, ':');
        if (!list)
            continue;
        *list++ = '\0';
        for (char *one = strtok_r(list, ",", &resources); one; one = strtok_r(NULL, ",", &resources))
            fn(arg, group, one);
    }
}

bool program_add_kind(struct program *program, const char *group, const char *resource)
{
    if (program_serves(program->kinds, group, resource))
        return true;
    size_t len = strlen(program->kinds), room = sizeof(program->kinds) - len;
    bool follows = find_group(program->kinds, group) != NULL;
    int added = follows ? snprintf(program->kinds + len, room, ",%s", resource)
                        : snprintf(program->kinds + len, room, "%s%s:%s", len ? " " : "", group, resource);
    if ((size_t)added < room)
        return true;
    program->kinds[len] = '\0';
    return false;
}

bool program_equal(const struct program *a, const struct program *b)
{
    return a->level == b->level && a->lowest_level == b->lowest_level && !strcmp(a->version, b->version) &&
           !strcmp(a->kinds, b->kinds);
}

void program_parse(struct program *out, const json_t *value)
{
    const char *kinds = json_str_or_empty(value, "kinds"), *version = json_str_or_empty(value, "version");
    int64_t level = json_int_or(0, value, "level"), lowest = json_int_or(0, value, "lowestLevel");
    memset(out, 0, sizeof(*out));
    if (level <= 0 || level > INT32_MAX || strlen(kinds) >= sizeof(out->kinds))
        return;
    out->level = (uint32_t)level;
    out->lowest_level = lowest > 0 && lowest <= level ? (uint32_t)lowest : 0;
    snprintf(out->version, sizeof(out->version), "%s", version);
    memcpy(out->kinds, kinds, strlen(kinds) + 1);
}

json_t *program_dump(const struct program *program)
{
    if (!program->level)
        return NULL;
    json_t *value = json_object();
    if (*program->kinds)
        json_set_str(value, "kinds", program->kinds);
    json_set_int(value, "level", program->level);
    if (program->lowest_level)
        json_set_int(value, "lowestLevel", program->lowest_level);
    json_set_str(value, "version", program->version);
    return value;
}
