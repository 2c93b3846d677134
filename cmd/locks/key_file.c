/* See key_file.h. */
#include "key_file.h"

#include "base/mem.h"
#include "base/mkdirs.h"

#include <errno.h>
#include <fcntl.h>
#include <libgen.h>
#include <pwd.h>
#include <sodium.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#define PEM_BEGIN "-----BEGIN PRIVATE KEY-----"
#define PEM_END "-----END PRIVATE KEY-----"
#define FILE_MAX 4096

/* RFC 8410, section 7. The seed follows. */
static const uint8_t der_prefix[] = {0x30, 0x2e, 0x02, 0x01, 0x00, 0x30, 0x05, 0x06,
                                     0x03, 0x2b, 0x65, 0x70, 0x04, 0x22, 0x04, 0x20};
#define DER_SIZE (sizeof(der_prefix) + crypto_sign_SEEDBYTES)

void user_key_wipe(struct user_key *key)
{
    sodium_memzero(key, sizeof(*key));
}

char *key_file_directory(void)
{
    const char *config = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME");
    if (config && *config)
        return mem_printf("%s/katena/keys", config);
    const struct passwd *user = home && *home ? NULL : getpwuid(getuid());
    return mem_printf("%s/.config/katena/keys", user ? user->pw_dir : home ?: "");
}

static bool is_path(const char *word)
{
    return !*word || strpbrk(word, "/.");
}

char *key_file_path(const char *word)
{
    mem_auto char *directory = key_file_directory();
    return is_path(word) ? mem_strdup(word) : mem_printf("%s/%s" KEY_FILE_SUFFIX, directory, word);
}

static void sync_parent(const char *path)
{
    mem_auto char *copy = mem_strdup(path);
    int fd = open(dirname(copy), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return;
    fsync(fd);
    close(fd);
}

static bool write_key(int fd, const struct user_key *key)
{
    uint8_t der[DER_SIZE];
    char text[2 * DER_SIZE];
    crypto_sign_ed25519_sk_to_seed(mempcpy(der, der_prefix, sizeof(der_prefix)), key->secret);
    sodium_bin2base64(text, sizeof(text), der, sizeof(der), sodium_base64_VARIANT_ORIGINAL);
    bool written = dprintf(fd, PEM_BEGIN "\n%s\n" PEM_END "\n", text) > 0 && !fsync(fd);
    sodium_memzero(der, sizeof(der));
    sodium_memzero(text, sizeof(text));
    return written;
}

int key_file_create(struct user_key *out, const char *word, struct err *err)
{
    mem_auto char *path = key_file_path(word);
    if (sodium_init() < 0 || crypto_sign_keypair(out->public_key, out->secret))
        return err_set(err, ERR_INTERNAL, "cannot generate a key");
    if (!is_path(word))
        mkdirs_above(path, 0700, NULL); /* a failure shows when the file is created */
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0 && errno == EEXIST)
        return err_set(err, ERR_EXISTS, "%s already exists, and a key is never overwritten", path);
    if (fd < 0)
        return err_set_errno(err, "cannot create %s", path);
    int rc = write_key(fd, out) ? 0 : err_set_errno(err, "cannot write %s", path);
    close(fd);
    if (rc)
        unlink(path);
    sync_parent(path);
    return rc;
}

static bool parse_key(struct user_key *out, const char *text)
{
    const char *begin = strstr(text, PEM_BEGIN);
    uint8_t der[DER_SIZE];
    size_t len;
    if (!begin)
        return false;
    begin += strlen(PEM_BEGIN);
    bool valid = !sodium_base642bin(der, sizeof(der), begin, strcspn(begin, "-"), "\r\n", &len, NULL,
                                    sodium_base64_VARIANT_ORIGINAL) &&
                 len == sizeof(der) && !memcmp(der, der_prefix, sizeof(der_prefix)) &&
                 !crypto_sign_seed_keypair(out->public_key, out->secret, der + sizeof(der_prefix));
    sodium_memzero(der, sizeof(der));
    return valid;
}

int key_file_read(struct user_key *out, const char *word, struct err *err)
{
    mem_auto char *path = key_file_path(word);
    char text[FILE_MAX] = "";
    struct stat status;
    if (!strncmp(word, "did:", strlen("did:")))
        return err_set(err, ERR_BAD_REQUEST, "signing needs the name or the file of a key, not its DID");
    FILE *file = fopen(path, "re");
    if (!file && errno == ENOENT)
        return err_set(err, ERR_NOT_FOUND, "there is no key %s: see `katena key list`", path);
    if (!file)
        return err_set_errno(err, "cannot read %s", path);
    bool is_private = !fstat(fileno(file), &status) && !(status.st_mode & (S_IRWXG | S_IRWXO));
    bool valid = fread(text, 1, sizeof(text) - 1, file) && parse_key(out, text);
    fclose(file);
    sodium_memzero(text, sizeof(text));
    if (!valid)
        return err_set(err, ERR_BAD_REQUEST, "%s is not an unencrypted Ed25519 private key in PEM format",
                       path);
    return is_private ? 0
                      : err_set(err, ERR_FORBIDDEN, "other users can access %s: run chmod 600 on it", path);
}

int key_file_public(uint8_t out[TX_KEY_SIZE], const char *word, struct err *err)
{
    user_key_auto struct user_key key = {0};
    if (!strncmp(word, "did:", strlen("did:")))
        return did_parse(out, word)
                   ? 0
                   : err_set(err, ERR_BAD_REQUEST, "%s is not the did:key of an Ed25519 key", word);
    int rc = key_file_read(&key, word, err);
    memcpy(out, key.public_key, TX_KEY_SIZE);
    return rc;
}
