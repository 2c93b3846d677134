/* katena release: makes the key that updates are signed with, and signs them. It needs no node. */
#include "commands.h"
#include "output.h"
#include "upgrade.h"

#include "autoupgrade/release.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/mem.h"
#include "base/rand.h"
#include "codec/json.h"
#include "katena_version.h"

#include <ctype.h>
#include <unistd.h>

const struct help release_help = {
    .name = "release",
    .summary = "Sign binaries for automatic upgrades",
    .description = "Sign the binaries that `katena upgrade start` rolls out to the nodes.",
    .usage = HELP_LIST({"key KEYFILE", "Generate a private signing key unless KEYFILE exists, and print the "
                                       "public key for the option release-key of the nodes."},
                       {"sign KEYFILE VERSION DIR",
                        "Sign DIR/katena-amd64, DIR/katena-arm64 or both, and write DIR/release.json."}),
    .options = HELP_LIST(HELP_JSON),
};

static int read_key(struct buf *secret, const char *path, struct err *err)
{
    int rc = file_read(secret, path, err);
    return rc || secret->len == RELEASE_KEY_SIZE
               ? rc
               : err_set(err, ERR_INVALID, "%s is not a key from `katena release key`", path);
}

static int show_key(const char *path, struct err *err)
{
    buf_auto struct buf secret = BUF_INIT;
    uint8_t made[RELEASE_KEY_SIZE];
    char digits[RELEASE_KEY_MAX];
    rand_bytes(made, sizeof(made));
    if ((access(path, F_OK) != 0 && file_replace_durably(path, made, sizeof(made), err)) ||
        read_key(&secret, path, err))
        return err->code;
    release_public_key(digits, (const uint8_t *)secret.data);
    output_result(json_pack("{ss}", "publicKey", digits), "%s", digits);
    return 0;
}

static int add_program(json_t *programs, const char *dir, const char *architecture, struct err *err)
{
    mem_auto char *path = mem_printf(RELEASE_PROGRAM, dir, architecture);
    buf_auto struct buf bytes = BUF_INIT;
    if (access(path, F_OK) != 0)
        return 0;
    if (file_read(&bytes, path, err))
        return err->code;
    struct blob blob = blob_of(buf_str(&bytes), bytes.len);
    if (!output_is_json())
        printf("%s  %s\n", blob.digest, path);
    json_object_set_new(programs, architecture,
                        json_pack("{ss sI}", "digest", blob.digest, "size", (json_int_t)blob.size));
    return 0;
}

static int sign(const char *key_file, const char *version, const char *dir, struct err *err)
{
    buf_auto struct buf secret = BUF_INIT, text = BUF_INIT, file = BUF_INIT;
    mem_auto char *path = mem_printf(RELEASE_FILE, dir);
    json_auto_t *release =
        json_pack("{ss sI s{}}", "version", version, "signed", (json_int_t)clock_wall_us(), "programs");
    char signature[RELEASE_SIGNATURE_MAX];
    if (!release || !isdigit((unsigned char)*version))
        return err_set(err, ERR_INVALID, "the version must look like " KATENA_VERSION ", not \"%s\"",
                       version);
    int rc = read_key(&secret, key_file, err);
    for (size_t i = 0; !rc && i < RELEASE_ARCHITECTURES; i++)
        rc = add_program(json_at(release, "programs"), dir, release_architectures[i], err);
    if (rc || !json_object_size(json_at(release, "programs")))
        return rc ?: err_set(err, ERR_NOT_FOUND, "%s has neither katena-amd64 nor katena-arm64", dir);
    json_dump_buf(&text, release);
    release_sign(signature, text.data, (const uint8_t *)secret.data);
    json_auto_t *both = json_pack("{ss ss}", "release", text.data, "signature", signature);
    json_dump_buf(&file, both);
    rc = file_replace(path, file.data, file.len, err);
    if (!rc && output_is_json())
        output_json(release);
    return rc;
}

int cmd_release(int argc, char **argv)
{
    int status = output_take_format(&argc, argv);
    if (status >= 0)
        return status;
    bool asked = help_is_option(argv[argc - 1]);
    bool key = argc == 3 && !strcmp(argv[1], "key"), signs = argc == 5 && !strcmp(argv[1], "sign");
    struct err err;
    if (asked || (!key && !signs))
        return help_exit(&release_help, asked);
    int rc = key ? show_key(argv[2], &err) : sign(argv[2], argv[3], argv[4], &err);
    if (rc)
        output_error("%s", err.message);
    return rc ? 1 : 0;
}
