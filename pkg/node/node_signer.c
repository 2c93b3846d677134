/* Provides the cluster's CA as a signer to the controller of CertificateSigningRequests. */
#include "node/node_internal.h"

#include "base/clock.h"
#include "cluster/upgrade.h"
#include "context/cluster_keys.h"
#include "pki/csr.h"

static int issue(void *arg, const char *request, int64_t lifetime_s, struct buf *out, struct err *err)
{
    const struct node *node = arg;
    if (cluster_keys_distrusted(node->api))
        return err_set(err, ERR_CONFLICT,
                       "compromised keys are being replaced: create the request again later");
    return csr_issue(node->pki, request, clock_wall_us() / 1000000, lifetime_s, out, err);
}

/* Programs that serve these requests do. */
static bool confines_kubelets(void *arg)
{
    const struct node *node = arg;
    return upgrade_all_serve(node->api, "certificates.k8s.io", "certificatesigningrequests");
}

struct certificate_signer node_signer(struct node *node)
{
    return (struct certificate_signer){csr_subject, issue, confines_kubelets, node};
}
