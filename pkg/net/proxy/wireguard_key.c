/* The node's WireGuard key; see wireguard.h. */
#include "proxy/wireguard.h"

#include "base/mem.h"
#include "base/rand.h"

#include <fcntl.h>
#include <sodium.h>
#include <sys/file.h>
#include <unistd.h>

#define HEX_SIZE (2 * WIREGUARD_KEY_SIZE + 1)

static bool read_or_make(uint8_t out[WIREGUARD_KEY_SIZE], int fd)
{
    if (pread(fd, out, WIREGUARD_KEY_SIZE, 0) == WIREGUARD_KEY_SIZE &&
        !sodium_is_zero(out, WIREGUARD_KEY_SIZE))
        return true;
    rand_bytes(out, WIREGUARD_KEY_SIZE);
    return pwrite(fd, out, WIREGUARD_KEY_SIZE, 0) == WIREGUARD_KEY_SIZE && !fsync(fd);
}

/* The lock is for the processes of one node, which start together. */
int wireguard_key_load(uint8_t out[WIREGUARD_KEY_SIZE], const char *data_dir, struct err *err)
{
    mem_auto char *path = mem_printf("%s/wireguard.key", data_dir);
    int fd = open(path, O_RDWR | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600);
    if (fd < 0)
        return err_set_errno(err, "open %s", path);
    int rc = !flock(fd, LOCK_EX) && read_or_make(out, fd) ? 0 : err_set_errno(err, "write %s", path);
    close(fd);
    return rc;
}

char *wireguard_key_public(const char *data_dir)
{
    uint8_t secret[WIREGUARD_KEY_SIZE], public[WIREGUARD_KEY_SIZE];
    struct err err;
    bool has = !wireguard_key_load(secret, data_dir, &err) && !crypto_scalarmult_base(public, secret);
    sodium_memzero(secret, sizeof(secret));
    return has ? sodium_bin2hex(mem_alloc(HEX_SIZE), HEX_SIZE, public, sizeof(public)) : NULL;
}
