/* katena oci-runtime: what containerd calls instead of runc, where runc alone does not do; not for users. */
#include "commands.h"

#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "cri/oci_runtime.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>

/* A container may be older than the key (pki/pki_bundle.c). */
static bool read_keys(struct buf *keys, const char *path)
{
    mem_auto char *former = mem_printf("%s.former", path);
    if (file_read(keys, path, NULL) || keys->len != ENCRYPTED_ENV_KEY_SIZE)
        return false;
    file_read(keys, former, NULL);
    return true;
}

int cmd_oci_runtime(int argc, char **argv)
{
    if (argc < 4) {
        fputs(
            "usage: katena oci-runtime RUNC SEAL-KEY-FILE ARGUMENT...\n"
            "containerd calls this wrapper instead of runc. It manages the streams of processes that have a\n"
            "stdin and, if SEAL-KEY-FILE is not empty, decrypts the environment variables that katena "
            "encrypted.\n",
            stderr);
        return 2;
    }
    buf_auto struct buf keys = BUF_INIT;
    struct err err;
    bool sealed = *argv[2];
    if (sealed && !read_keys(&keys, argv[2])) {
        fprintf(stderr, "katena oci-runtime: cannot read %s: %s\n", argv[2], strerror(errno));
        return 1;
    }
    oci_runtime_exec(argv[1], &keys, argv + 2, &err);
    fprintf(stderr, "katena oci-runtime: %s\n", err.message);
    return 1;
}
