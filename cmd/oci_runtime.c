/* katena oci-runtime: what containerd calls instead of runc, where runc alone does not do; not for users. */
#include "commands.h"

#include "base/err.h"
#include "base/file.h"
#include "base/mem.h"
#include "cri/oci_runtime.h"

#include <stdio.h>

/* A container may be older than the key (pki/pki_bundle.c). */
static int read_keys(struct buf *keys, const char *path, struct err *err)
{
    mem_auto char *former = mem_printf("%s.former", path);
    if (file_read(keys, path, err))
        return err->code;
    if (keys->len != ENCRYPTED_ENV_KEY_SIZE)
        return err_set(err, ERR_CORRUPT, "%s is damaged", path);
    file_read(keys, former, NULL);
    return 0;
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
    if (sealed && read_keys(&keys, argv[2], &err))
        err_wrap(&err, "cannot read the key of encrypted variables");
    else
        oci_runtime_exec(argv[1], &keys, argv + 2, &err);
    mem_auto char *message = mem_printf("katena oci-runtime: %s", err.message);
    oci_runtime_log_error(argv + 3, message);
    fprintf(stderr, "%s\n", message);
    return 1;
}
