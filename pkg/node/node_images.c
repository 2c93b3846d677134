/* Puts the image of `katena demo` into <data-dir>/images, from where the kubelet imports it. */
#include "node/node_internal.h"

#include "base/log.h"
#include "base/mem.h"
#include "base/subprocess.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

void node_link_sample_image(const char *data_dir)
{
    mem_auto char *sample = subprocess_find_data("sample.tar"), *dir = mem_printf("%s/images", data_dir);
    mem_auto char *link = mem_printf("%s/katena-sample.tar", dir);
    if (!sample)
        return;
    mkdir(dir, 0700);
    if (symlink(sample, link) != 0 && errno != EEXIST)
        log_warn("node", "cannot create %s: %s", link, strerror(errno));
}
