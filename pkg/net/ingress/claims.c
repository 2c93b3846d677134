/* See claims.h. The record has a text for each kind of claim, with sorted lines "NAMESPACE/INGRESS NAME". */
#include "ingress/claims.h"

#include "base/mem.h"
#include "codec/json.h"
#include "ingress/filter/filter.h"

#define BLOCKED_MAX 200
#define BLOCKED_PER_NAMESPACE 10

static const char *const members[CLAIM_KINDS] = {
    [CLAIM_HOST] = "hosts",
    [CLAIM_CERTIFICATE] = "certificates",
    [CLAIM_DEFAULT] = "defaultBackends",
    [CLAIM_PATH] = "paths",
};

void ingress_claims_parse(struct ingress_claims *out, const json_t *data)
{
    for (enum ingress_claim kind = 0; kind < CLAIM_KINDS; kind++) {
        mem_auto char *text = mem_strdup(json_str_or_empty(data, members[kind]));
        char *rest = NULL;
        out->of[kind] = json_object();
        for (char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
            const char *ingress = strsep(&line, " ");
            if (strchr(ingress, '/'))
                json_set_str(out->of[kind], line ?: "", ingress);
        }
    }
}

/* taken: {namespace: bytes}. Leaves out the lines with which a namespace has more than `share`. */
static void put_lines(struct buf *out, const json_t *claims, json_t *taken, int64_t share)
{
    size_t count;
    mem_auto const char **names = json_sorted_keys(claims, &count);
    for (size_t i = 0; i < count; i++) {
        const char *ingress = json_str_or_empty(claims, names[i]);
        mem_auto char *namespace = mem_strndup(ingress, strcspn(ingress, "/"));
        mem_auto char *line = mem_printf("%s%s%s\n", ingress, *names[i] ? " " : "", names[i]);
        const int64_t bytes = json_int_or(0, taken, namespace) + (int64_t)strlen(line);
        json_set_int(taken, namespace, bytes);
        if (bytes <= share)
            buf_puts(out, line);
    }
}

json_t *ingress_claims_print(const struct ingress_claims *claims)
{
    for (int64_t share = INGRESS_RECORD_BYTES;; share /= 2) {
        json_auto_t *data = json_object(), *taken = json_object();
        size_t total = 0;
        for (enum ingress_claim kind = 0; kind < CLAIM_KINDS; kind++) {
            buf_auto struct buf text = BUF_INIT;
            put_lines(&text, claims->of[kind], taken, share);
            total += text.len;
            if (text.len)
                json_set_str(data, members[kind], text.data);
        }
        if (total <= INGRESS_RECORD_BYTES)
            return total ? json_incref(data) : NULL;
    }
}

void ingress_claims_free(struct ingress_claims *claims)
{
    for (enum ingress_claim kind = 0; kind < CLAIM_KINDS; kind++)
        json_decref(claims->of[kind]);
}

json_t *ingress_blocked_print(const json_t *blocked)
{
    json_auto_t *counts = json_object();
    buf_auto struct buf text = BUF_INIT;
    size_t count, listed = 0;
    mem_auto const char **subjects = json_sorted_keys(blocked, &count);
    for (size_t i = 0; i < count && listed < BLOCKED_MAX; i++) {
        mem_auto char *namespace = mem_strndup(subjects[i], strcspn(subjects[i], "/"));
        const int64_t before = json_int_or(0, counts, namespace);
        if (before == BLOCKED_PER_NAMESPACE)
            continue;
        json_set_int(counts, namespace, before + 1);
        buf_printf(&text, "%s\n", subjects[i]);
        listed++;
    }
    return listed ? json_string(text.data) : NULL;
}

json_t *ingress_recorded_blocked(const json_t *data)
{
    return ingress_words(json_str_or_empty(data, INGRESS_RECORD_BLOCKED));
}
