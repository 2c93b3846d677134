/* See host_local.h. */
#include "cri/host_local.h"

#include "base/file.h"
#include "base/ip.h"
#include "base/mem.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/file.h>
#include <unistd.h>

#define NETWORK_DIR "%s/cni/networks/katena"
#define ID_LEN 64

/* The caller's; NULL: the file cannot be read. */
static char *read_owner(const char *data_dir, const char *address)
{
    mem_auto char *path = mem_printf(NETWORK_DIR "/%s", data_dir, address);
    buf_auto struct buf text = BUF_INIT;
    if (file_read(&text, path, NULL))
        return NULL;
    return mem_strndup(buf_str(&text), strspn(buf_str(&text), "0123456789abcdef") == ID_LEN ? ID_LEN : 0);
}

json_t *host_local_reservations(const char *data_dir)
{
    mem_auto char *path = mem_printf(NETWORK_DIR, data_dir);
    json_t *owners = json_object();
    DIR *dir = opendir(path);
    for (const struct dirent *entry; dir && (entry = readdir(dir));) {
        mem_auto char *owner =
            ip_parse(&(struct ip){0}, entry->d_name) ? read_owner(data_dir, entry->d_name) : NULL;
        if (owner)
            json_object_set_new(owners, entry->d_name, json_string(owner));
    }
    if (dir)
        closedir(dir);
    return owners;
}

/* The plugin holds the lock while it creates and writes a file, or removes one. */
bool host_local_free(const char *data_dir, const char *address, const char *owner)
{
    mem_auto char *lock_path = mem_printf(NETWORK_DIR "/lock", data_dir),
                  *path = mem_printf(NETWORK_DIR "/%s", data_dir, address),
                  *lent = mem_printf("%s/cni/lent/%s", data_dir, address);
    int lock = open(lock_path, O_RDONLY | O_CREAT | O_CLOEXEC, 0640);
    if (lock < 0)
        return false;
    mem_auto char *now = TEMP_FAILURE_RETRY(flock(lock, LOCK_EX)) ? NULL : read_owner(data_dir, address);
    bool freed = now && !strcmp(now, owner) && access(lent, F_OK) != 0 && !unlink(path);
    flock(lock, LOCK_UN); /* a child that is about to start another program may have a copy */
    close(lock);
    return freed;
}
