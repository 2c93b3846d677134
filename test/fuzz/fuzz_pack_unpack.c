/* Whatever is unpacked makes nothing beside its folder. Root does it as nobody, for the host's sake. */
#include "base/mem.h"
#include "base/tree_remove.h"
#include "pack/pack.h"

#include <sys/fsuid.h>
#include <unistd.h>

#define NOBODY 65534

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char around[] = "/tmp/katena-fuzz-XXXXXX";
    setfsuid(NOBODY);
    mem_auto char *folder = mkdtemp(around) ? mem_printf("%s/folder", around) : NULL;
    if (!folder || mkdir(folder, 0700) != 0)
        abort();
    struct source_bytes bytes = {(const char *)data, size};
    struct pack_options options = {.layer = size % 2, .max_bytes = 1 << 20};
    struct err err;
    pack_unpack(folder, source_of_bytes(&bytes), &options, &err);
    setfsuid(geteuid());
    if (tree_remove(folder) == 0 && rmdir(around) != 0)
        abort();
    return 0;
}
