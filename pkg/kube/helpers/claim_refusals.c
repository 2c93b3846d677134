/* See claim_refusals.h. */
#include "helpers/claim_refusals.h"

#include "base/buf.h"
#include "base/mem.h"
#include "client/kube.h"
#include "codec/json.h"
#include "object/storage.h"

#include <string.h>

bool claim_is_refused_by(const json_t *claim, const char *node)
{
    const char *names = kube_annotation(claim, CLAIM_REFUSED_BY);
    if (!names)
        return false;
    mem_auto char *all = mem_printf(",%s,", names), *one = mem_printf(",%s,", node);
    return strstr(all, one);
}

static json_t *patch_of(const json_t *claim, const char *node, bool refuses)
{
    mem_auto char *before = mem_strdup(kube_annotation(claim, CLAIM_REFUSED_BY) ?: "");
    buf_auto struct buf names = BUF_INIT;
    for (char *rest = before, *name; (name = strsep(&rest, ","));)
        if (*name && strcmp(name, node) != 0)
            buf_printf(&names, ",%s", name);
    if (refuses)
        buf_printf(&names, ",%s", node);
    json_t *annotations = json_pack("{ss?}", CLAIM_REFUSED_BY, names.len ? buf_str(&names) + 1 : NULL);
    if (refuses)
        json_object_set_new(annotations, STORAGE_SELECTED_NODE, json_null());
    return json_pack("{s{ss ss so}}", "metadata", "uid", kube_uid(claim), "resourceVersion",
                     json_str_or_empty(claim, "metadata", "resourceVersion"), "annotations", annotations);
}

json_t *claim_refusal_patch(const json_t *claim, const char *node)
{
    return patch_of(claim, node, true);
}

json_t *claim_withdrawal_patch(const json_t *claim, const char *node)
{
    return patch_of(claim, node, false);
}
