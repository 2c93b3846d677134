/* See controllers.h. */
#include "envtest/controllers.h"

#include "base/buf.h"
#include "controller/selection.h"
#include "envtest/flags.h"

#include <string.h>

/* In Kubernetes, kube-apiserver or etcd does their work. */
#define ALWAYS "customresourcedefinition,event-ttl,flowschema,ip-address"
#define GARBAGE_COLLECTION "garbage,namespace"

/* With the scheduler first; NULL after the last. */
static const char *name_at(size_t index)
{
    return index ? manager_controller_name(index - 1) : ENVTEST_SCHEDULER;
}

static int refuse(const char *name, struct err *err)
{
    buf_auto struct buf known = BUF_INIT;
    for (size_t i = 0; name_at(i); i++)
        buf_printf(&known, ", %s", name_at(i));
    return err_set(err, ERR_INVALID,
                   "$" ENVTEST_CONTROLLERS_VARIABLE " names the unknown controller \"%s\"; use gc, all%s",
                   name, buf_str(&known));
}

static int add(json_t *chosen, const char *list, struct err *err)
{
    json_auto_t *names = flags_split(list);
    for (size_t i = 0; i < json_array_size(names); i++) {
        const char *name = json_string_value(json_array_get(names, i));
        bool known = !strcmp(name, "gc") && !add(chosen, GARBAGE_COLLECTION, err);
        for (size_t k = 0; name_at(k); k++)
            if (!strcmp(name, "all") || !strcmp(name, name_at(k)))
                known = !json_object_set_new(chosen, name_at(k), json_true());
        if (!known)
            return refuse(name, err);
    }
    return 0;
}

json_t *envtest_controllers(const char *wanted, struct err *err)
{
    json_auto_t *chosen = json_object();
    return add(chosen, ALWAYS, err) || add(chosen, wanted, err) ? NULL : json_incref(chosen);
}
