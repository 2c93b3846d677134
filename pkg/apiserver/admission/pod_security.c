/*
 * See pod_security.h.
 *
 * A rule checks the security contexts of the pod and of its containers, or the spec itself, and records in an
 * offence who violates it and with which values. The detail message is built from that. The table at the end
 * defines the order of the rules.
 */
#include "admission/pod_security.h"

#include "base/mem.h"
#include "codec/json.h"
#include "helpers/node_features.h"
#include "helpers/node_features.h"

#include <stdio.h>
#include <string.h>

struct offence {
    bool pod;                /* the pod's own security context */
    json_t *containers;      /* names, in order */
    json_t *values;          /* texts; most rules sort them, and name each once */
    bool has_user, has_role; /* seLinuxOptions */
};

struct subject {
    const json_t *spec, *annotations;
    json_t *containers; /* of all sorts */
    struct offence offence;
};

static bool is_among(const char *text, const char *const *list)
{
    for (; *list; list++)
        if (!strcmp(text, *list))
            return true;
    return false;
}

static void add_value(json_t *values, const char *text)
{
    json_array_append_new(values, json_string(text));
}

static int compare_texts(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

/* Sorts a list of texts, and leaves each once. */
static void sort_unique(json_t *values)
{
    size_t count = json_array_size(values);
    if (count < 2)
        return;
    json_auto_t *unsorted = json_copy(values);
    mem_auto const char **texts = mem_calloc(count, sizeof(*texts));
    for (size_t i = 0; i < count; i++)
        texts[i] = json_string_value(json_array_get(unsorted, i));
    qsort(texts, count, sizeof(*texts), compare_texts);
    json_array_clear(values);
    for (size_t i = 0; i < count; i++)
        if (!i || strcmp(texts[i - 1], texts[i]) != 0)
            add_value(values, texts[i]);
}

/* ---- words ---- */

static const char *plural(const json_t *list, const char *one, const char *many)
{
    return json_array_size(list) == 1 ? one : many;
}

static void put_list(struct buf *out, const json_t *list, const char *quote)
{
    size_t i;
    const json_t *text;
    json_array_foreach(list, i, text)
        buf_printf(out, "%s%s%s%s", i ? ", " : "", quote, json_string_value(text), quote);
}

/* `container "a"`, `volumes "a", "b"`. */
static void put_named(struct buf *out, const json_t *names, const char *one, const char *many)
{
    buf_printf(out, "%s ", plural(names, one, many));
    put_list(out, names, "\"");
}

static void put_containers(struct buf *out, const struct offence *o)
{
    put_named(out, o->containers, "container", "containers");
}

/* `pod and container "a"`. */
static void put_setters(struct buf *out, const struct offence *o)
{
    bool any = json_array_size(o->containers) > 0;
    buf_puts(out, !o->pod ? "" : any ? "pod and " : "pod");
    if (any)
        put_containers(out, o);
}

/* ---- who breaks a rule ---- */

/* Judges one security context, which may be NULL, and notes the values that are wrong. */
typedef bool judge_fn(const json_t *context, struct offence *offence);

static bool offends(const struct offence *o)
{
    return o->pod || json_array_size(o->containers) > 0;
}

static bool judge_containers(struct subject *s, judge_fn *judge)
{
    size_t i;
    const json_t *container;
    json_array_foreach(s->containers, i, container)
    {
        if (judge(json_object_get(container, "securityContext"), &s->offence))
            json_array_append_new(s->offence.containers, json_string(json_str_or_empty(container, "name")));
    }
    sort_unique(s->offence.values);
    return offends(&s->offence);
}

static bool judge_all(struct subject *s, judge_fn *judge)
{
    s->offence.pod = judge(json_object_get(s->spec, "securityContext"), &s->offence);
    return judge_containers(s, judge);
}

/* A profile that is set has to be one that confines. */
static bool bad_profile(const json_t *context, const char *member, struct offence *o)
{
    static const char *const confining[] = {"RuntimeDefault", "Localhost", NULL};
    const json_t *profile = json_object_get(context, member);
    if (!profile || is_among(json_str_or_empty(profile, "type"), confining))
        return false;
    add_value(o->values, json_str_or_empty(profile, "type"));
    return true;
}

static bool bad_apparmor(const json_t *context, struct offence *o)
{
    return bad_profile(context, "appArmorProfile", o);
}

static bool bad_seccomp(const json_t *context, struct offence *o)
{
    return bad_profile(context, "seccompProfile", o);
}

static bool adds_other_than(const json_t *context, const char *const *allowed, struct offence *o)
{
    bool bad = false;
    size_t i;
    const json_t *value;
    json_array_foreach(json_at(context, "capabilities", "add"), i, value)
    {
        if (is_among(json_or_empty_(value), allowed))
            continue;
        add_value(o->values, json_or_empty_(value));
        bad = true;
    }
    return bad;
}

static bool adds_unusual(const json_t *context, struct offence *o)
{
    static const char *const usual[] = {"AUDIT_WRITE", "CHOWN",  "DAC_OVERRIDE",     "FOWNER",  "FSETID",
                                        "KILL",        "MKNOD",  "NET_BIND_SERVICE", "SETFCAP", "SETGID",
                                        "SETPCAP",     "SETUID", "SYS_CHROOT",       NULL};
    return adds_other_than(context, usual, o);
}

static bool adds_any(const json_t *context, struct offence *o)
{
    static const char *const allowed[] = {"NET_BIND_SERVICE", NULL};
    return adds_other_than(context, allowed, o);
}

static bool keeps_capabilities(const json_t *context, struct offence *o)
{
    (void)o;
    size_t i;
    const json_t *value;
    json_array_foreach(json_at(context, "capabilities", "drop"), i, value)
    {
        if (!strcmp(json_or_empty_(value), "ALL"))
            return false;
    }
    return true;
}

static bool is_privileged(const json_t *context, struct offence *o)
{
    (void)o;
    return json_is_true(json_object_get(context, "privileged"));
}

static bool is_host_process(const json_t *context, struct offence *o)
{
    (void)o;
    return json_is_true(json_at(context, "windowsOptions", "hostProcess"));
}

static bool unmasks_proc(const json_t *context, struct offence *o)
{
    const char *mount = json_str_or_empty(context, "procMount");
    if (!*mount || !strcmp(mount, "Default"))
        return false;
    add_value(o->values, mount);
    return true;
}

static bool bad_selinux(const json_t *context, struct offence *o)
{
    static const char *const types[] = {
        "", "container_t", "container_init_t", "container_kvm_t", "container_engine_t", NULL};
    const json_t *options = json_object_get(context, "seLinuxOptions");
    const char *type = json_str_or_empty(options, "type");
    bool bad_type = !is_among(type, types);
    bool user = *json_str_or_empty(options, "user"), role = *json_str_or_empty(options, "role");
    if (bad_type)
        add_value(o->values, type);
    o->has_user |= user;
    o->has_role |= role;
    return bad_type || user || role;
}

static bool may_escalate(const json_t *context, struct offence *o)
{
    (void)o;
    return !json_is_false(json_object_get(context, "allowPrivilegeEscalation"));
}

static bool wants_root(const json_t *context, struct offence *o)
{
    (void)o;
    return json_is_false(json_object_get(context, "runAsNonRoot"));
}

static bool leaves_root(const json_t *context, struct offence *o)
{
    (void)o;
    return !json_object_get(context, "runAsNonRoot");
}

static bool is_root(const json_t *context, struct offence *o)
{
    (void)o;
    const json_t *user = json_object_get(context, "runAsUser");
    return json_is_integer(user) && !json_integer_value(user);
}

static bool leaves_seccomp(const json_t *context, struct offence *o)
{
    (void)o;
    return !json_object_get(context, "seccompProfile");
}

/* ---- the rules: each returns its name when it is broken, and appends the detail ---- */

/* The kubelet obeys one for any container without the field, also for an ephemeral one that comes later. */
static json_t *bad_apparmor_annotations(const json_t *annotations)
{
    json_t *bad = json_array(), *value;
    const char *key;
    json_object_foreach((json_t *)annotations, key, value)
    {
        const char *profile = json_string_value(value) ?: "";
        if (!strncmp(key, NEEDS_APPARMOR_ANNOTATION, strlen(NEEDS_APPARMOR_ANNOTATION)) && *profile &&
            strcmp(profile, "runtime/default") != 0 &&
            strncmp(profile, "localhost/", strlen("localhost/")) != 0)
            json_array_append_new(bad, json_sprintf("%s=\"%s\"", key, profile));
    }
    sort_unique(bad);
    return bad;
}

static const char *check_apparmor(struct subject *s, struct buf *out)
{
    json_auto_t *annotations = bad_apparmor_annotations(s->annotations);
    bool by_fields = judge_all(s, bad_apparmor);
    if (!by_fields && !json_array_size(annotations))
        return NULL;
    put_setters(out, &s->offence);
    if (json_array_size(annotations))
        buf_printf(out, "%s%s", by_fields ? " and " : "", plural(annotations, "annotation", "annotations"));
    json_array_extend(s->offence.values, annotations);
    buf_puts(out, " must not set AppArmor profile type to ");
    put_list(out, s->offence.values, "\"");
    return plural(s->offence.values, "forbidden AppArmor profile", "forbidden AppArmor profiles");
}

static void put_capabilities(struct buf *out, const struct offence *o)
{
    put_containers(out, o);
    buf_puts(out, " must not include ");
    put_list(out, o->values, "\"");
    buf_puts(out, " in securityContext.capabilities.add");
}

static const char *check_capabilities(struct subject *s, struct buf *out)
{
    if (!judge_containers(s, adds_unusual))
        return NULL;
    put_capabilities(out, &s->offence);
    return "non-default capabilities";
}

static const char *check_host_namespaces(struct subject *s, struct buf *out)
{
    static const char *const members[] = {"hostNetwork", "hostPID", "hostIPC"};
    size_t len = out->len;
    for (size_t i = 0; i < sizeof(members) / sizeof(*members); i++)
        if (json_is_true(json_object_get(s->spec, members[i])))
            buf_printf(out, "%s%s=true", out->len > len ? ", " : "", members[i]);
    return out->len > len ? "host namespaces" : NULL;
}

static const char *check_host_path(struct subject *s, struct buf *out)
{
    size_t i;
    const json_t *volume;
    json_array_foreach(json_object_get(s->spec, "volumes"), i, volume)
    {
        if (json_object_get(volume, "hostPath"))
            json_array_append_new(s->offence.values, json_string(json_str_or_empty(volume, "name")));
    }
    if (!json_array_size(s->offence.values))
        return NULL;
    put_named(out, s->offence.values, "volume", "volumes");
    return "hostPath volumes";
}

/* `container "a" uses WHAT x`. */
static void put_users(struct buf *out, const struct offence *o, const char *one, const char *many,
                      const char *quote)
{
    put_containers(out, o);
    buf_printf(out, " %s %s ", plural(o->containers, "uses", "use"), plural(o->values, one, many));
    put_list(out, o->values, quote);
}

static const char *check_host_ports(struct subject *s, struct buf *out)
{
    size_t i, k;
    const json_t *container, *port;
    json_array_foreach(s->containers, i, container)
    {
        bool any = false;
        json_array_foreach(json_object_get(container, "ports"), k, port)
        {
            char text[24];
            snprintf(text, sizeof(text), "%lld", (long long)json_int_or(0, port, "hostPort"));
            if (!strcmp(text, "0"))
                continue;
            add_value(s->offence.values, text);
            any = true;
        }
        if (any)
            json_array_append_new(s->offence.containers, json_string(json_str_or_empty(container, "name")));
    }
    if (!offends(&s->offence))
        return NULL;
    sort_unique(s->offence.values);
    put_users(out, &s->offence, "hostPort", "hostPorts", "");
    return "hostPort";
}

/* A probe of another host reaches, from the node, what the pod could not. */
static const char *check_probe_hosts(struct subject *s, struct buf *out)
{
    static const char *const handlers[][2] = {{"livenessProbe", NULL},
                                              {"readinessProbe", NULL},
                                              {"startupProbe", NULL},
                                              {"lifecycle", "postStart"},
                                              {"lifecycle", "preStop"}};
    size_t i;
    const json_t *container;
    json_array_foreach(s->containers, i, container)
    {
        for (size_t k = 0; k < sizeof(handlers) / sizeof(*handlers); k++) {
            const json_t *handler = json_object_get(container, handlers[k][0]);
            handler = handlers[k][1] ? json_object_get(handler, handlers[k][1]) : handler;
            const char *hosts[] = {json_str_or_empty(handler, "httpGet", "host"),
                                   json_str_or_empty(handler, "tcpSocket", "host")};
            for (size_t h = 0; h < sizeof(hosts) / sizeof(*hosts); h++)
                if (*hosts[h]) {
                    add_value(s->offence.values, hosts[h]);
                    add_value(s->offence.containers, json_str_or_empty(container, "name"));
                }
        }
    }
    if (!offends(&s->offence))
        return NULL;
    sort_unique(s->offence.values);
    sort_unique(s->offence.containers);
    put_users(out, &s->offence, "probe or lifecycle host", "probe or lifecycle hosts", "\"");
    return "probe or lifecycle host";
}

static const char *check_privileged(struct subject *s, struct buf *out)
{
    if (!judge_containers(s, is_privileged))
        return NULL;
    put_containers(out, &s->offence);
    buf_puts(out, " must not set securityContext.privileged=true");
    return "privileged";
}

static const char *check_proc_mount(struct subject *s, struct buf *out)
{
    if (!judge_containers(s, unmasks_proc))
        return NULL;
    put_containers(out, &s->offence);
    buf_puts(out, " must not set securityContext.procMount to ");
    put_list(out, s->offence.values, "\"");
    return "procMount";
}

static const char *check_selinux(struct subject *s, struct buf *out)
{
    const struct offence *o = &s->offence;
    if (!judge_all(s, bad_selinux))
        return NULL;
    put_setters(out, o);
    buf_puts(out, " set forbidden securityContext.seLinuxOptions: ");
    size_t len = out->len;
    if (json_array_size(o->values))
        put_named(out, o->values, "type", "types");
    if (o->has_user)
        buf_printf(out, "%suser may not be set", out->len > len ? "; " : "");
    if (o->has_role)
        buf_printf(out, "%srole may not be set", out->len > len ? "; " : "");
    return "seLinuxOptions";
}

static const char *check_seccomp(struct subject *s, struct buf *out)
{
    if (!judge_all(s, bad_seccomp))
        return NULL;
    put_setters(out, &s->offence);
    buf_puts(out, " must not set securityContext.seccompProfile.type to ");
    put_list(out, s->offence.values, "\"");
    return "seccompProfile";
}

static const char *check_sysctls(struct subject *s, struct buf *out)
{
    size_t i;
    const json_t *sysctl;
    json_array_foreach(json_at(s->spec, "securityContext", "sysctls"), i, sysctl)
    {
        if (!needs_sysctl_safe(json_str_or_empty(sysctl, "name")))
            json_array_append_new(s->offence.values, json_string(json_str_or_empty(sysctl, "name")));
    }
    put_list(out, s->offence.values, "");
    return json_array_size(s->offence.values) ? "forbidden sysctls" : NULL;
}

static const char *check_host_process(struct subject *s, struct buf *out)
{
    if (!judge_all(s, is_host_process))
        return NULL;
    put_setters(out, &s->offence);
    buf_puts(out, " must not set securityContext.windowsOptions.hostProcess=true");
    return "hostProcess";
}

static const char *check_escalation(struct subject *s, struct buf *out)
{
    if (!judge_containers(s, may_escalate))
        return NULL;
    put_containers(out, &s->offence);
    buf_puts(out, " must set securityContext.allowPrivilegeEscalation=false");
    return "allowPrivilegeEscalation != false";
}

static const char *check_all_capabilities(struct subject *s, struct buf *out)
{
    bool keeps = judge_containers(s, keeps_capabilities);
    if (keeps) {
        put_containers(out, &s->offence);
        buf_puts(out, " must set securityContext.capabilities.drop=[\"ALL\"]");
    }
    json_array_clear(s->offence.containers);
    bool adds = judge_containers(s, adds_any);
    if (adds) {
        buf_puts(out, keeps ? "; " : "");
        put_capabilities(out, &s->offence);
    }
    return keeps || adds ? "unrestricted capabilities" : NULL;
}

static const char *check_volumes(struct subject *s, struct buf *out)
{
    static const char *const allowed[] = {"name",      "configMap", "csi",   "downwardAPI",
                                          "emptyDir",  "ephemeral", "image", "persistentVolumeClaim",
                                          "projected", "secret",    NULL};
    size_t i;
    json_t *volume, *source;
    const char *type;
    json_array_foreach(json_object_get(s->spec, "volumes"), i, volume)
    {
        json_object_foreach(volume, type, source)
        {
            if (is_among(type, allowed))
                continue;
            add_value(s->offence.values, type);
            json_array_append_new(s->offence.containers, json_string(json_str_or_empty(volume, "name")));
        }
    }
    if (!offends(&s->offence))
        return NULL;
    sort_unique(s->offence.values);
    put_named(out, s->offence.containers, "volume", "volumes");
    buf_printf(out, " %s ", plural(s->offence.containers, "uses", "use"));
    put_named(out, s->offence.values, "restricted volume type", "restricted volume types");
    return "restricted volume types";
}

static const char *check_non_root(struct subject *s, struct buf *out)
{
    if (judge_all(s, wants_root)) {
        put_setters(out, &s->offence);
        buf_puts(out, " must not set securityContext.runAsNonRoot=false");
        return "runAsNonRoot != true";
    }
    if (json_is_true(json_at(s->spec, "securityContext", "runAsNonRoot")) ||
        !judge_containers(s, leaves_root))
        return NULL;
    buf_puts(out, "pod or ");
    put_containers(out, &s->offence);
    buf_puts(out, " must set securityContext.runAsNonRoot=true");
    return "runAsNonRoot != true";
}

static const char *check_user(struct subject *s, struct buf *out)
{
    if (!judge_all(s, is_root))
        return NULL;
    put_setters(out, &s->offence);
    buf_puts(out, " must not set runAsUser=0");
    return "runAsUser=0";
}

static const char *check_confined(struct subject *s, struct buf *out)
{
    const char *bad = check_seccomp(s, out);
    if (bad || json_at(s->spec, "securityContext", "seccompProfile") || !judge_containers(s, leaves_seccomp))
        return bad;
    buf_puts(out, "pod or ");
    put_containers(out, &s->offence);
    buf_puts(out, " must set securityContext.seccompProfile.type to \"RuntimeDefault\" or \"Localhost\"");
    return "seccompProfile";
}

static const struct {
    const char *(*check)(struct subject *s, struct buf *out);
    bool baseline, restricted; /* a stricter rule may take the place of one of baseline */
} rules[] = {
    {check_apparmor, true, true},        {check_capabilities, true, false},
    {check_host_namespaces, true, true}, {check_host_path, true, false},
    {check_host_ports, true, true},      {check_probe_hosts, true, true},
    {check_privileged, true, true},      {check_proc_mount, true, false},
    {check_selinux, true, true},         {check_seccomp, true, false},
    {check_sysctls, true, true},         {check_host_process, true, true},
    {check_escalation, false, true},     {check_all_capabilities, false, true},
    {check_proc_mount, false, true},     {check_volumes, false, true},
    {check_non_root, false, true},       {check_user, false, true},
    {check_confined, false, true},
};

static const char *const level_names[] = {"privileged", "baseline", "restricted"};

bool pod_security_parse(const char *text, enum pod_security *out)
{
    for (size_t i = 0; i < sizeof(level_names) / sizeof(*level_names); i++)
        if (!strcmp(text, level_names[i])) {
            *out = (enum pod_security)i;
            return true;
        }
    return false;
}

bool pod_security_version_is_valid(const char *text)
{
    if (strncmp(text, "v1.", 3) != 0)
        return !strcmp(text, "latest");
    return text[3] && !text[3 + strspn(text + 3, "0123456789")];
}

const char *pod_security_name(enum pod_security level)
{
    return level_names[level];
}

static json_t *all_containers(const json_t *spec)
{
    static const char *const lists[] = {"initContainers", "containers", "ephemeralContainers"};
    json_t *all = json_array();
    for (size_t i = 0; i < sizeof(lists) / sizeof(*lists); i++)
        json_array_extend(all, json_object_get(spec, lists[i]));
    return all;
}

static void check_rule(struct buf *out, size_t rule, const json_t *pod, json_t *containers, bool detail)
{
    struct subject subject = {.spec = json_at(pod, "spec"),
                              .annotations = json_at(pod, "metadata", "annotations"),
                              .containers = containers,
                              .offence = {.containers = json_array(), .values = json_array()}};
    buf_auto struct buf text = BUF_INIT;
    const char *reason = rules[rule].check(&subject, &text);
    if (reason)
        buf_printf(out, "%s%s", out->len ? ", " : "", reason);
    if (reason && detail)
        buf_printf(out, " (%s)", buf_str(&text));
    json_decref(subject.offence.containers);
    json_decref(subject.offence.values);
}

void pod_security_check(struct buf *out, enum pod_security level, const json_t *pod, bool detail)
{
    json_auto_t *containers = all_containers(json_at(pod, "spec"));
    for (size_t i = 0; i < sizeof(rules) / sizeof(*rules); i++)
        if ((level == POD_SECURITY_BASELINE && rules[i].baseline) ||
            (level == POD_SECURITY_RESTRICTED && rules[i].restricted))
            check_rule(out, i, pod, containers, detail);
}
