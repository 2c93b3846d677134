/* See migrator.h. Only a migrator sets pod->move. */
#include "kubelet/migrator.h"

bool migrator_unwatched(struct kubelet_pod *pod)
{
    return pod->kubelet->migrator && pod->kubelet->migrator->unwatched(pod);
}

enum move_verdict migrator_advance(struct kubelet_pod *pod, const json_t *object, bool deleted,
                                   int64_t *due_us)
{
    return pod->move ? pod->kubelet->migrator->advance(pod, object, deleted, due_us) : MOVE_RUN;
}

void migrator_notice(struct kubelet_pod *pod, const json_t *object, int64_t *due_us)
{
    if (pod->kubelet->migrator)
        pod->kubelet->migrator->notice(pod, object, due_us);
}

void migrator_release(struct kubelet_pod *pod)
{
    if (pod->move)
        pod->kubelet->migrator->release(pod);
}

const char *migrator_address(const struct kubelet_pod *pod)
{
    return pod->move ? pod->kubelet->migrator->address(pod) : NULL;
}

void migrator_notice_sandbox(struct kubelet_pod *pod)
{
    if (pod->kubelet->migrator)
        pod->kubelet->migrator->notice_sandbox(pod);
}

json_t *migrator_volumes_to_follow(const struct kubelet_pod *pod)
{
    return pod->move ? pod->kubelet->migrator->volumes_to_follow(pod) : NULL;
}

bool migrator_volumes_expected(const struct kubelet_pod *pod)
{
    return pod->move && pod->kubelet->migrator->volumes_expected(pod);
}

int migrator_start_container(struct kubelet_container *c, struct err *err)
{
    struct kubelet *k = c->pod->kubelet;
    return c->pod->move ? k->migrator->start_container(c, err)
                        : k->rt->ops->start_container(k->rt, c->now.id, err);
}

bool migrator_start_owed(const struct kubelet_container *c)
{
    return c->pod->move && c->pod->kubelet->migrator->start_owed(c);
}

bool migrator_has_moved(const struct kubelet_container *c, const char *id)
{
    return c->pod->move && c->pod->kubelet->migrator->has_moved(c, id);
}

bool migrator_restores(const struct kubelet_pod *pod)
{
    return pod->move && pod->kubelet->migrator->restores(pod);
}
