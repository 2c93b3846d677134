// Summaries of configuration and storage.
import {Component, button, download, h, state} from '../parts.js';
import {labelSelector} from '../selectors.js';
import {bytes, labelChips, lines, link, related, tableSection, yesNo} from './common.js';

const decoded = base64 => Uint8Array.from(atob(base64 ?? ''), character => character.charCodeAt(0));

function utf8(content) {
  try {
    return new TextDecoder('utf-8', {fatal: true, ignoreBOM: true}).decode(content);
  } catch {
    return null;
  }
}

// It is not on the screen until the user asks for it.
class EncodedValue extends Component {
  render({name, content}, {shown}) {
    const text = utf8(content);
    return h('div', {role: 'group', 'aria-label': name},
      text !== null && [
        button(shown ? 'Hide' : 'Show', () => this.setState({shown: !shown}), 'quiet'),
        button('Copy', () => navigator.clipboard.writeText(text).then(() => 'Copied.'), 'quiet'),
      ],
      button('Download', () => download(name, [content]), 'quiet'),
      shown && h('pre', null, text));
  }
}

const encodedSection = (title, data = {}) => tableSection(title, ['Key', 'Size', 'Value'], Object.entries(data).map(([name, base64]) => {
  const content = decoded(base64);
  return [name, bytes(content.length), h(EncodedValue, {key: name, name, content})];
}));

const configMap = ({data = {}, binaryData, immutable}) => ({
  facts: {Keys: Object.keys({...data, ...binaryData}).length, Immutable: immutable && 'Yes'},
  sections: [
    tableSection('Data', ['Key', 'Value'], Object.entries(data).map(([key, text]) => [key, h('pre', null, text)])),
    encodedSection('Binary data', binaryData),
  ],
});

const secret = ({type, data = {}, immutable}) => ({
  facts: {Type: type, Keys: Object.keys(data).length, Immutable: immutable && 'Yes'},
  sections: encodedSection('Data', data),
});

const storageFacts = spec => ({
  'Storage class': link('storageclasses.storage.k8s.io', '', spec.storageClassName),
  'Access modes': lines(spec.accessModes),
  'Volume mode': spec.volumeMode,
});

function claim({metadata: {namespace, name}, spec, status}) {
  const uses = pod => pod.spec.volumes?.some(volume =>
    (volume.ephemeral ? `${pod.metadata.name}-${volume.name}` : volume.persistentVolumeClaim?.claimName) === name);
  return {
    facts: {
      Phase: state(status.phase),
      Requested: spec.resources?.requests?.storage,
      Capacity: status.capacity?.storage,
      ...storageFacts(spec),
      Volume: link('persistentvolumes', '', spec.volumeName),
    },
    sections: related('pods', {namespace}, pods => tableSection('Used by', ['Pod', 'Phase', 'Node'],
      pods.filter(uses).map(pod => [link('pods', namespace, pod.metadata.name), state(pod.status.phase), pod.spec.nodeName]))),
  };
}

const volume = ({spec, spec: {claimRef}, status}) => ({
  facts: {
    Phase: state(status.phase),
    Capacity: spec.capacity?.storage,
    Claim: claimRef && link('persistentvolumeclaims', claimRef.namespace, claimRef.name, `${claimRef.namespace}/${claimRef.name}`),
    'Reclaim policy': spec.persistentVolumeReclaimPolicy,
    ...storageFacts(spec),
    Driver: spec.csi?.driver,
    Server: spec.nfs?.server ?? spec.iscsi?.targetPortal,
    Path: (spec.local ?? spec.hostPath ?? spec.nfs)?.path,
    Nodes: lines(spec.nodeAffinity?.required?.nodeSelectorTerms.map(({matchExpressions = [], matchFields = []}) =>
      labelSelector({matchExpressions: [...matchExpressions, ...matchFields]}))),
  },
});

const storageClass = object => ({
  facts: {
    Provisioner: object.provisioner,
    Default: yesNo(object.metadata.annotations?.['storageclass.kubernetes.io/is-default-class'] === 'true'),
    'Reclaim policy': object.reclaimPolicy,
    Binding: object.volumeBindingMode,
    Expandable: yesNo(object.allowVolumeExpansion),
    Parameters: labelChips(object.parameters),
  },
});

export const DATA = {
  configmaps: configMap,
  secrets: secret,
  persistentvolumeclaims: claim,
  persistentvolumes: volume,
  'storageclasses.storage.k8s.io': storageClass,
};
