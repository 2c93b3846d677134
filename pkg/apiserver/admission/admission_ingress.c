/* An Ingress that names no class gets the default one (DefaultIngressClass). */
#include "admission/admission.h"

#include "client/kube.h"
#include "object/registry.h"

int admission_ingress(struct api_call *call, json_t *ingress)
{
    if (json_at(ingress, "spec", "ingressClassName") ||
        kube_annotation(ingress, "kubernetes.io/ingress.class"))
        return 0;
    json_auto_t *classes = NULL;
    int rc = call_find_all(call, registry_by_resource("networking.k8s.io", "v1", "ingressclasses"), &classes);
    const json_t *class, *newest = NULL; /* of equally old ones the first, which is by name */
    size_t i;
    json_array_foreach(classes, i, class)
    {
        const char *marked = kube_annotation(class, "ingressclass.kubernetes.io/is-default-class");
        if (marked && !strcmp(marked, "true") && (!newest || kube_created(class) > kube_created(newest)))
            newest = class;
    }
    if (newest)
        json_set_str(json_object_ensure(ingress, "spec"), "ingressClassName", kube_name(newest));
    return rc;
}
