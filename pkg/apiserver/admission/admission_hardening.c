/* The plugins AlwaysPullImages and DenyServiceExternalIPs, which are off by default. */
#include "admission/admission.h"
#include "admission/plugins.h"

#include "codec/json_texts.h"
#include "context/profile.h"

/* Of the container with that name in a list; "": there is none. */
static const char *image_in(const json_t *containers, const char *name)
{
    for (size_t i = 0; i < json_array_size(containers); i++)
        if (!strcmp(json_str_or_empty(json_array_get(containers, i), "name"), name))
            return json_str_or_empty(json_array_get(containers, i), "image");
    return "";
}

/* The policy of a container cannot change. So an older one can get another image only if it always pulls. */
int admission_always_pull(struct api_call *call, json_t *pod)
{
    static const char *const lists[] = {"initContainers", "containers", "ephemeralContainers"};
    json_t *item;
    size_t i;
    if (!api_plugin_is_on(PLUGIN_ALWAYS_PULL))
        return 0;
    for (size_t k = 0; k < sizeof(lists) / sizeof(*lists); k++) {
        const json_t *live = json_at(call->live, "spec", lists[k]);
        json_array_foreach(json_at(pod, "spec", lists[k]), i, item)
        {
            if (strcmp(json_str_or_empty(item, "image"), image_in(live, json_str_or_empty(item, "name"))) !=
                0)
                json_set_str(item, "imagePullPolicy", "Always");
        }
    }
    json_array_foreach(call->live ? NULL : json_at(pod, "spec", "volumes"), i, item)
    {
        if (json_at(item, "image"))
            json_set_str(json_at(item, "image"), "pullPolicy", "Always");
    }
    return 0;
}

int admission_external_ips(struct api_call *call, json_t *service)
{
    const json_t *addresses = json_at(service, "spec", "externalIPs");
    for (size_t i = 0; api_plugin_is_on(PLUGIN_DENY_EXTERNAL_IPS) && i < json_array_size(addresses); i++)
        if (!json_has_text(json_at(call->live, "spec", "externalIPs"),
                           json_or_empty_(json_array_get(addresses, i))))
            return call_forbidden(call, admission_name(service),
                                  "the admission plugin DenyServiceExternalIPs allows no new external IP");
    return 0;
}
