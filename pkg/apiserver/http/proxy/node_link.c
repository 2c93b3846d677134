/* See node_link.h. */
#include "http/proxy/node_link.h"

#include "base/mem.h"
#include "client/agent_node.h"
#include "client/kube.h"
#include "codec/json.h"
#include "http/http_internal.h"
#include "object/registry.h"
#include "peer/tunnel.h"
#include "pki/pki.h"
#include "pki/rotation.h"

#include <stdio.h>
#include <string.h>

#define ANNOTATION_API "katena.io/api-endpoint"
#define PROXY_USER "system:node-proxy"
#define CERTIFICATE_S 600 /* it serves for one handshake */

const char *node_link_ip(const json_t *node)
{
    size_t i;
    json_t *address;
    json_array_foreach(json_at(node, "status", "addresses"), i, address)
    {
        if (!strcmp(json_str_or_empty(address, "type"), "InternalIP"))
            return json_str_or_empty(address, "address");
    }
    return "";
}

int node_link_address(char out[NODE_LINK_ADDRESS_MAX], struct api_server *server, const char *node,
                      struct err *err)
{
    buf_auto struct buf text = BUF_INIT;
    int rc = api_read_object(server, registry_by_resource("", "v1", "nodes"), "", node, &text, err);
    if (rc)
        return rc;
    json_auto_t *object = json_parse(text.data, text.len, err);
    if (!object)
        return err->code;
    if (node_is_agent(object))
        return err_set(err, ERR_UNAVAILABLE, "node %s is an agent, and serves no API", node);
    const char *told = kube_annotation(object, ANNOTATION_API);
    int64_t port = json_int_or(0, object, "status", "daemonEndpoints", "kubeletEndpoint", "Port");
    if (told && strrchr(told, ':'))
        snprintf(out, NODE_LINK_ADDRESS_MAX, "%s", told);
    else if (*node_link_ip(object) && port > 0)
        snprintf(out, NODE_LINK_ADDRESS_MAX, "%s:%lld", node_link_ip(object), (long long)port);
    else
        return err_set(err, ERR_UNAVAILABLE, "node %s has not published the address of its API", node);
    return 0;
}

int node_link_certificate(struct api_server *server, char **cert, char **key, struct err *err)
{
    static const char *const groups[] = {"system:masters"};
    return pki_issue_client(server->pki, PROXY_USER, groups, 1, CERTIFICATE_S, cert, key, err);
}

int node_link_socket(struct api_server *server, const char *node)
{
    pthread_rwlock_rdlock(&server->peers_lock);
    int fd = server->peers ? tunnel_connect(server->peers, node) : -1;
    pthread_rwlock_unlock(&server->peers_lock);
    return fd < 0 ? 0 : fd;
}

int node_link_open(struct link **out, struct api_server *server, const char *node, const char *address,
                   struct err *err)
{
    mem_auto char *cert = NULL, *key = NULL;
    int rc = node_link_certificate(server, &cert, &key, err);
    if (rc)
        return rc;
    struct link_to to = {.address = address,
                         .fd = node_link_socket(server, node),
                         .tls = true,
                         .ca_pem = pki_trusted_cas(server->pki),
                         .server_name = node,
                         .cert_pem = cert,
                         .key_pem = key};
    return link_open(out, &to, NULL, err);
}
