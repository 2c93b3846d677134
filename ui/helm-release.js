// Reads the Secrets in which Helm stores each revision of a release. Whoever may write Secrets has chosen their contents.
import {ask, kinds, pathOf} from './api.js';
import {Component, h} from './parts.js';

const UNPACKED_MAX = 32 << 20;

async function gunzip(bytes) {
  let size = 0;
  const chunks = [];
  await new Blob([bytes]).stream().pipeThrough(new DecompressionStream('gzip')).pipeTo(new WritableStream({write(chunk) {
    if ((size += chunk.length) > UNPACKED_MAX) throw new Error(`it is larger than ${UNPACKED_MAX >> 20} MiB`);
    chunks.push(chunk);
  }}));
  return new Blob(chunks).text();
}

const text = value => (typeof value === 'string' ? value : '');

// Helm encodes gzipped JSON in base64, and the API does so again.
async function readRelease({namespace, name}) {
  const {data} = await ask(pathOf(kinds.get('secrets'), namespace, name));
  try {
    const {chart, info, config, manifest} = JSON.parse(await gunzip(Uint8Array.from(atob(atob(data.release)), c => c.charCodeAt(0))));
    return {
      chart: `${text(chart.metadata.name)} ${text(chart.metadata.version)}`,
      appVersion: text(chart.metadata.appVersion),
      description: text(info.description),
      notes: text(info.notes),
      values: config ?? {},
      defaults: chart.values ?? {},
      manifest: text(manifest),
    };
  } catch (error) {
    throw new Error(`The Secret ${name} is not a readable Helm release: ${error.message}`);
  }
}

class Release extends Component {
  componentDidMount() {
    readRelease(this.props.secret).then(release => this.setState({release}), error => this.setState({error}));
  }

  render({show}, {release, error}) {
    return h('div.release', null, release ? show(release) : h('span.muted', null, error?.message ?? '…'));
  }
}
export const withRelease = ({secret}, show) => h(Release, {key: secret.uid + secret.resourceVersion, secret, show});

// A source for live(). It has only the metadata, because each Secret contains a whole chart.
export const revisionSource = (namespace, name) =>
  ({kind: kinds.get('secrets'), namespace, labels: `owner=helm,version,status,${name ? `name=${name}` : 'name'}`, table: true});

// The newest first.
export const revisionsOf = rows => rows.map(({metadata: secret}) => {
  const {name, version, status} = secret.labels;
  return {secret, namespace: secret.namespace, name, number: Number(version), status, time: secret.creationTimestamp};
}).filter(({number}) => number > 0).sort((a, b) => b.number - a.number);
