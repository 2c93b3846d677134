/* See acl.h. The kernel stores an ACL as an extended attribute, with its entries sorted by tag. */
#include "base/acl.h"

#include <endian.h>
#include <errno.h>
#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <pthread.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/xattr.h>

#define ATTRIBUTE "system.posix_acl_access"
#define ENTRIES_MAX 500 /* what ext4 has room for */
#define NOBODY UINT32_MAX

struct list {
    struct posix_acl_xattr_header header;
    struct posix_acl_xattr_entry entries[ENTRIES_MAX + 2];
};

static uint64_t rank(unsigned tag, uint32_t id)
{
    return (uint64_t)tag << 32 | id;
}

/* Adds to the rights of an entry, which is made if it is missing. Returns how many there are then. */
static size_t grant(struct list *list, size_t count, unsigned tag, uint32_t id, unsigned rights)
{
    struct posix_acl_xattr_entry *at = list->entries, *end = at + count;
    while (at < end && rank(le16toh(at->e_tag), le32toh(at->e_id)) < rank(tag, id))
        at++;
    if (at == end || le16toh(at->e_tag) != tag || le32toh(at->e_id) != id) {
        memmove(at + 1, at, (size_t)(end - at) * sizeof(*at));
        *at = (struct posix_acl_xattr_entry){.e_tag = htole16((uint16_t)tag), .e_id = htole32(id)};
        count++;
    }
    at->e_perm |= htole16((uint16_t)(rights & S_IRWXO));
    return count;
}

static int extend(const char *dir, uint32_t user, struct err *err)
{
    struct list list = {.header = {htole32(POSIX_ACL_XATTR_VERSION)}};
    const size_t head = sizeof(list.header), each = sizeof(*list.entries);
    struct stat st;
    if (stat(dir, &st) != 0)
        return err_set_errno(err, "cannot stat %s", dir);
    if (st.st_mode & S_IXOTH)
        return 0;
    ssize_t len = getxattr(dir, ATTRIBUTE, &list, head + ENTRIES_MAX * each);
    if (len < 0 && errno != ENODATA)
        return err_set_errno(err, "cannot read the ACL of %s", dir);
    size_t count = len > 0 ? ((size_t)len - head) / each : 0;
    if (!count) {
        count = grant(&list, count, ACL_USER_OBJ, NOBODY, st.st_mode >> 6);
        count = grant(&list, count, ACL_GROUP_OBJ, NOBODY, st.st_mode >> 3);
        count = grant(&list, count, ACL_OTHER, NOBODY, st.st_mode);
    }
    count = grant(&list, count, ACL_USER, user, ACL_EXECUTE);
    count = grant(&list, count, ACL_MASK, NOBODY, st.st_mode >> 3 | ACL_EXECUTE);
    if (setxattr(dir, ATTRIBUTE, &list, head + count * each, 0) != 0)
        return err_set_errno(err, "cannot write the ACL of %s", dir);
    return 0;
}

int acl_let_pass(const char *dir, uint32_t user, struct err *err)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    pthread_mutex_lock(&lock);
    int rc = extend(dir, user, err);
    pthread_mutex_unlock(&lock);
    return rc;
}
