// Summaries of Services, Ingresses and network policies.
import {empty, h, linkTo, section, state} from '../parts.js';
import {labelSelector} from '../selectors.js';
import {chips, labelChips, lines, link, listSection, related, tableSection} from './common.js';

const ENDPOINTS_MAX = 100;

const balancerAddresses = status => status.loadBalancer?.ingress?.map(({ip, hostname}) => ip ?? hostname) ?? [];

function endpoints(slices) {
  const all = slices.flatMap(slice => slice.endpoints ?? []);
  const title = all.length > ENDPOINTS_MAX ? `The first ${ENDPOINTS_MAX} of ${all.length} endpoints` : 'Endpoints';
  const rows = all.slice(0, ENDPOINTS_MAX).map(({addresses, conditions, targetRef, nodeName}) =>
    [lines(addresses), state(conditions?.ready === false ? 'NotReady' : 'Ready'), targetRef && linkTo(targetRef), nodeName]);
  return tableSection(title, ['Address', 'State', 'Target', 'Node'], rows) || section(title, empty('No endpoints.'));
}

function service({metadata: {namespace, name}, spec, status}) {
  const external = [...balancerAddresses(status), ...(spec.externalIPs ?? [])];
  return {
    facts: {
      Type: spec.type,
      'Cluster IP': lines(spec.clusterIPs),
      'External address': external.length ? lines(external) : spec.type === 'LoadBalancer' && state('Pending'),
      'External name': spec.externalName,
      'DNS name': `${name}.${namespace}.svc`,
      Selector: labelChips(spec.selector),
    },
    abovePods: [
      tableSection('Ports', ['Port', 'Name', 'Target port', 'Node port'],
        spec.ports?.map(({port, protocol, name, targetPort, nodePort}) => [`${port}/${protocol}`, name, targetPort, nodePort])),
      !spec.externalName && related('endpointslices.discovery.k8s.io', {namespace, labels: `kubernetes.io/service-name=${name}`}, endpoints),
    ],
  };
}

function ingress({metadata: {namespace}, spec, status}) {
  const backend = ({service, resource}) =>
    (service ? [link('services', namespace, service.name), `:${service.port?.name ?? service.port?.number}`] : resource?.name);
  const site = (host = '*') => {
    const secure = spec.tls?.some(({hosts = []}) => hosts.includes(host) || hosts.includes(host.replace(/^[^.]*/, '*')));
    return /^[a-z0-9.-]+$/.test(host) ? h('a', {href: `${secure ? 'https' : 'http'}://${host}/`, target: '_blank', rel: 'noreferrer'}, host) : host;
  };
  return {
    facts: {
      Hosts: lines([...new Set(spec.rules?.map(rule => rule.host))].map(site)),
      Class: spec.ingressClassName,
      Address: lines(balancerAddresses(status)),
      'Default backend': spec.defaultBackend && backend(spec.defaultBackend),
    },
    sections: [
      tableSection('Rules', ['Host', 'Path', 'Match', 'Service'], spec.rules?.flatMap(({host, http}) =>
        (http?.paths ?? []).map(rule => [host ?? '*', rule.path, rule.pathType, backend(rule.backend)]))),
      tableSection('TLS', ['Hosts', 'Secret'], spec.tls?.map(({hosts, secretName}) => [lines(hosts), link('secrets', namespace, secretName)])),
    ],
  };
}

const selected = (what, selector) => (labelSelector(selector) ? `${what} with ${labelSelector(selector)}` : `all ${what}`);

function peer({ipBlock, podSelector, namespaceSelector}) {
  if (ipBlock) return ipBlock.except ? `${ipBlock.cidr} except ${ipBlock.except.join(', ')}` : ipBlock.cidr;
  return `${selected('pods', podSelector)} in ${namespaceSelector ? selected('namespaces', namespaceSelector) : 'this namespace'}`;
}

function networkPolicy({metadata: {namespace}, spec}) {
  const portRange = ({port = 'all', endPort, protocol}) => `${port}${endPort ? `–${endPort}` : ''}/${protocol}`;
  const row = ({from, to, ports}) => [(from ?? to)?.length ? lines((from ?? to).map(peer)) : 'anywhere', ports?.map(portRange).join(', ') || 'all'];
  const direction = type => {
    const title = `Allowed ${type.toLowerCase()}`;
    return tableSection(title, [type === 'Ingress' ? 'From' : 'To', 'Ports'], spec[type.toLowerCase()]?.map(row)) ||
      section(title, empty('This policy allows none.'));
  };
  return {
    facts: {'Applies to': selected('pods', spec.podSelector), Restricts: chips(spec.policyTypes)},
    sections: [spec.policyTypes?.map(direction), listSection('Pods', 'pods', {namespace, labels: labelSelector(spec.podSelector)})],
  };
}

function dnsZone({spec, status}) {
  const tone = record => (record.message ? (record.addresses ? 'warn' : 'bad') : record.state === 'Pending' ? 'warn' : 'good');
  const records = (title, list) => tableSection(title, ['Name', 'Namespace', 'Addresses', 'State', 'Problem'],
    list?.map(record => [record.name, record.namespace, lines(record.addresses), state(record.state, tone(record)), record.message]));
  return {
    facts: {
      Zone: spec.zone,
      Domain: spec.domain,
      Server: `${spec.server}, port ${spec.port}`,
      Key: spec.tsig && [`${spec.tsig.keyName} (${spec.tsig.algorithm}) in `, link('secrets', 'kube-system', spec.tsig.secretName)],
      'Cluster name': spec.clusterName,
      'Open to': selected('namespaces', spec.namespaceSelector),
      'Published hosts': String(status.published ?? 0),
    },
    sections: [records('Hosts', status.records), records('Nodes', status.nodes)],
  };
}

export const NETWORK = {
  services: service,
  'dnszones.katena.io': dnsZone,
  'endpointslices.discovery.k8s.io': slice => ({
    facts: {'Address type': slice.addressType, Ports: chips(slice.ports?.map(({port = 'all', protocol}) => `${port}/${protocol}`))},
    sections: endpoints([slice]),
  }),
  'ingresses.networking.k8s.io': ingress,
  'networkpolicies.networking.k8s.io': networkPolicy,
};
