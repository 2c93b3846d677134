/* Preloaded under qemu-user, which backs a mapping with anonymous memory first, and so is refused the store's
 * 64 GiB of address space. */
#include <dlfcn.h>
#include <stddef.h>

int mdb_env_set_mapsize(void *env, size_t size);

int mdb_env_set_mapsize(void *env, size_t size)
{
    const size_t most = (size_t)1 << 30;
    int (*real)(void *, size_t) = dlsym(RTLD_NEXT, "mdb_env_set_mapsize");
    return real(env, size < most ? size : most);
}
