/* One pull by the runtime, with the rewrites of registries.yaml, which containerd cannot apply itself. */
#include "image/images_internal.h"

#include "base/mem.h"
#include "cri/registries.h"
#include "cri/store.h"

static int rename_pulled(struct images *images, const struct image_wish *wish, const char *alias,
                         const char *pulled, struct err *err)
{
    const char *endpoint = images->endpoint;
    mem_auto char *digest = store_digest(endpoint, pulled, err);
    if (!digest)
        return err->code;
    mem_auto char *by_digest = mem_printf("%s@%s", wish->repository, digest);
    mem_auto char *alias_by_digest = mem_printf("%s@%s", alias, digest);
    int rc = store_tag(endpoint, pulled, by_digest, err) ?: store_tag(endpoint, pulled, wish->name, err);
    store_untag(endpoint, pulled, NULL);
    store_untag(endpoint, alias_by_digest, NULL);
    if (rc)
        return rc;
    json_auto_t *listed = image_await(images, by_digest, digest, err);
    json_auto_t *renamed = listed ? image_await(images, wish->name, digest, err) : NULL;
    return renamed ? 0 : err->code;
}

static int pull_by_alias(struct images *images, const struct image_wish *wish, const char *alias,
                         const struct cri_login *login, struct err *err)
{
    mem_auto char *name = mem_printf("%s%s", alias, wish->name + strlen(wish->repository));
    keyed_mutex_lock(&images->fetching, alias); /* several images may be rewritten to one */
    int rc = images->rt->ops->pull_image(images->rt, name, login, err)
                 ?: rename_pulled(images, wish, alias, name, err);
    keyed_mutex_unlock(&images->fetching, alias);
    return rc ? err_wrap(err, "from the mirrors, as %s", strchr(name, '/') + 1) : 0;
}

int image_registry_pull(struct images *images, const struct image_wish *wish, const struct cri_login *login,
                        struct err *err)
{
    struct registry_route route = registries_route(images->registries, wish->repository);
    mem_auto char *alias = route.alias;
    struct err of_mirrors = {0};
    if (registries_is_alias(wish->repository))
        return err_set(err, ERR_INVALID, "the name of this registry is reserved");
    if (alias && !pull_by_alias(images, wish, alias, login, &of_mirrors))
        return 0;
    if (route.direct && !images->rt->ops->pull_image(images->rt, wish->written, login, err))
        return 0;
    if (!alias && route.direct)
        return err->code;
    /* Like containerd, it reports the first error: the answer of a mirror that denies access stands. */
    return alias ? err_set(err, of_mirrors.code, "%s", of_mirrors.message)
                 : err_set(err, ERR_UNAVAILABLE,
                           "its registry " IMAGE_NO_ENDPOINT " in " REGISTRIES_FILE
                           ", and the default endpoint is disabled");
}
