/* See nft.h. Each run creates and frees a context: runs are rare, and keeping one would waste memory. */
#include "proxy/nft.h"

#include "base/mem.h"
#include "codec/json.h"
#include "proxy/nft_foreign.h"

#include <arpa/inet.h>
#include <assert.h>
#include <dlfcn.h>
#include <linux/netfilter/nf_tables.h>
#include <linux/netfilter/nfnetlink.h>
#include <linux/netlink.h>
#include <nftables/libnftables.h>
#include <sys/socket.h>
#include <unistd.h>

static _Thread_local uint32_t own_changes;

struct mnl_socket;
ssize_t mnl_socket_recvfrom(const struct mnl_socket *socket, void *messages, size_t size);

/* libnftables receives all that the kernel says through this function of libmnl. The binary exports it, so
 * the dynamic linker takes this definition instead. */
ssize_t mnl_socket_recvfrom(const struct mnl_socket *socket, void *messages, size_t size)
{
    static _Thread_local typeof(mnl_socket_recvfrom) *original;
    if (!original) {
        void *library = dlopen("libmnl.so.0", RTLD_LAZY | RTLD_NOLOAD);
        assert(library);
        original = dlsym(library, "mnl_socket_recvfrom");
    }
    ssize_t len = original(socket, messages, size);
    if (len > 0)
        nft_foreign_hide(messages, (size_t)len);
    return len;
}

static int open_kernel(void)
{
    return socket(AF_NETLINK, SOCK_RAW | SOCK_CLOEXEC, NETLINK_NETFILTER);
}

/* The kernel counts the transactions that have changed something. 0: it does not tell. */
static uint32_t generation(int fd)
{
    struct {
        struct nlmsghdr head;
        struct nfgenmsg message;
        struct nlattr attribute; /* this and the next are the answer's */
        uint32_t id;
    } m = {.head = {.nlmsg_len = NLMSG_LENGTH(sizeof(m.message)),
                    .nlmsg_type = NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_GETGEN,
                    .nlmsg_flags = NLM_F_REQUEST}};
    bool told = fd >= 0 && send(fd, &m, m.head.nlmsg_len, 0) > 0 &&
                recv(fd, &m, sizeof(m), MSG_DONTWAIT) == sizeof(m) &&
                m.head.nlmsg_type == (NFNL_SUBSYS_NFTABLES << 8 | NFT_MSG_NEWGEN) &&
                m.attribute.nla_type == NFTA_GEN_ID;
    return told ? ntohl(m.id) : 0;
}

uint32_t nft_changes_of_others(void)
{
    int fd = open_kernel();
    uint32_t all = generation(fd);
    if (fd >= 0)
        close(fd);
    return all ? all - own_changes : 0;
}

static int run(struct nft_ctx *ctx, const char *commands, struct err *err)
{
    nft_ctx_buffer_output(ctx);
    nft_ctx_buffer_error(ctx);
    if (!nft_run_cmd_from_buffer(ctx, commands))
        return 0;
    return err_set(err, ERR_IO, "nftables: %.1500s", nft_ctx_get_error_buffer(ctx));
}

int nft_run(const char *commands, struct err *err)
{
    struct nft_ctx *ctx = nft_ctx_new(NFT_CTX_DEFAULT);
    if (!ctx)
        return err_set(err, ERR_IO, "cannot create an nftables context");
    int fd = open_kernel();
    uint32_t before = generation(fd);
    int rc = run(ctx, commands, err);
    own_changes += !rc && before && generation(fd) == before + 1;
    if (fd >= 0)
        close(fd);
    nft_ctx_free(ctx);
    return rc;
}

int nft_list(json_t **out, const char *command, struct err *err)
{
    struct nft_ctx *ctx = nft_ctx_new(NFT_CTX_DEFAULT);
    if (!ctx)
        return err_set(err, ERR_IO, "cannot create an nftables context");
    nft_ctx_output_set_flags(ctx, NFT_CTX_OUTPUT_JSON);
    int rc = run(ctx, command, err);
    if (!rc) {
        json_auto_t *answer = json_loads(nft_ctx_get_output_buffer(ctx), 0, NULL);
        *out = json_incref(json_object_get(answer, "nftables"));
        if (!*out)
            rc = err_set(err, ERR_IO, "nftables: no response to \"%s\"", command);
    }
    nft_ctx_free(ctx);
    return rc;
}

json_t *nft_table_handles(void)
{
    json_auto_t *items = NULL;
    if (nft_list(&items, "list tables", NULL))
        return NULL;
    json_t *handles = json_object();
    for (size_t i = 0; i < json_array_size(items); i++) {
        const json_t *table = json_at(json_array_get(items, i), "table");
        mem_auto char *name =
            mem_printf("%s %s", json_str_or_empty(table, "family"), json_str_or_empty(table, "name"));
        if (table)
            json_object_set(handles, name, json_at(table, "handle"));
    }
    return handles;
}
